//! S20: in a default manual failover, the replica reaches the offset of the paused master.
//!
//! This is checked when the replica requests votes and when it is promoted: it must have the offset that its master
//! had when it paused its clients, and the master must not have continued. Writes that the master acknowledges later,
//! before it learns of its successor, are covered by S10 (b). A master that has given up continues, and its replica
//! may not have noticed (W-X-14). Equal offsets prove nothing if both are 0 (W-X-26), or if the announcement is left
//! over from the master's own manual failover (W-X-33).

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::{Departure, ManualFailoverKind, PromotionCause};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Change, NodeIx, Offset};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::own_role::master_of;
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S20",
    name: "manual failover gate",
    kind: FindingKind::Safety,
    sentence: "In a CLUSTER FAILOVER without FORCE or TAKEOVER, the replica asks for votes only at the \
        offset that its paused master announced. The master then accepts no write until it becomes a \
        replica or its pause times out.",
    rules: &["MF-8", "MF-9", "MF-12", "MF-13"],
    weaknesses: &[known::MASTER_GAVE_UP, known::EMPTY_HANDOVER, known::STALE_PAUSE, known::CLOCK_JUMP],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::Replication),
        Observable::Reason(EventKind::ManualFailoverRequested),
        Observable::Event(EventKind::ManualFailoverOffset),
        Observable::Event(EventKind::ElectionStarted),
    ],
    events: &[
        EventKind::ManualFailoverRequested,
        EventKind::ManualFailoverPaused,
        EventKind::ManualFailoverOffset,
        EventKind::ManualFailoverTimedOut,
        EventKind::KeysDropped,
        EventKind::SlotMigration,
        EventKind::SlotMigrationFailed,
        EventKind::NodeRemoved,
        EventKind::Started,
        EventKind::Reconfigured,
        EventKind::ElectionStarted,
        EventKind::Promoted,
    ],
};

/// A default manual failover, by the replica that got the command.
#[derive(Clone, Copy)]
struct RequestedFailover {
    master: Option<NodeIx>,
    /// The offset that the paused master announced.
    announced: Option<Offset>,
    /// The master has propagated commands of its own since the request, so a higher offset does not prove a write: the
    /// deletion of a lost slot's keys (DV-105), or in Redis the state of an atomic slot migration.
    has_own_commands: bool,
    /// The master has given up the pause that it announced, even if it has paused again for another request.
    is_outdated: bool,
}

/// Manual failovers in progress.
#[derive(Clone, Default)]
pub(crate) struct ManualGate {
    asked: LiteMap<Place, RequestedFailover>,
    /// Nodes that gave up their last manual failover.
    gave_up: BTreeSet<Place>,
    /// The offset at which each master paused last.
    paused_at: LiteMap<Place, Offset>,
    /// When a master gave up its pause at an offset, in ns. A slow packet can announce that offset during a later pause.
    given_up_ns: LiteMap<(Place, Offset), u64>,
    /// The offset at which an operator last promoted each node, if the node announced that with the PAUSED bit (EL-18).
    promoted_at: LiteMap<Place, Offset>,
}

impl Invariant for ManualGate {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        if let Event::Promoted { cause: PromotionCause::ManualFailover | PromotionCause::Takeover, .. } =
            record.event
            && scene.facts.servers.has(place, known::STALE_PAUSE)
        {
            scene.world.node(place).and_then(|node| self.promoted_at.insert(place, node.offset()));
        }
        let has = |change| scene.world.node(place).is_some_and(|node| node.version().has(change));
        match record.event {
            Event::ManualFailoverRequested { kind: ManualFailoverKind::Default } => {
                let master = scene.world.node(place).and_then(master_of);
                // A repeated request can be answered by a PING that the master sent for the first one.
                let first = self.asked.get(&place).filter(|_| !self.gave_up.contains(&place));
                let has_own_commands = first.is_some_and(|it| it.master == master && it.has_own_commands);
                self.asked.insert(
                    place,
                    RequestedFailover { master, announced: None, has_own_commands, is_outdated: false },
                );
            }
            Event::ManualFailoverRequested { .. } => _ = self.asked.remove(&place),
            Event::ManualFailoverPaused { .. } => {
                self.gave_up.remove(&place);
                scene.world.node(place).and_then(|node| self.paused_at.insert(place, node.offset()));
            }
            Event::ManualFailoverTimedOut => self.note_give_up(place, scene),
            // A restart or a demotion ends the pause, but not the failover that a replica is still in.
            Event::Started { .. } | Event::Reconfigured { was_master: true, .. } => {
                // The new process may have another ID.
                let mut masters = self.asked.values().filter_map(|asked| scene.world.place_of(asked.master?));
                if masters.any(|master| master == place) {
                    self.note_give_up(place, scene);
                }
            }
            // CLUSTER RESET ends the pause (CM-22).
            Event::NodeRemoved { why: Departure::Reset, .. } => self.note_give_up(place, scene),
            Event::KeysDropped { .. } if has(Change::LostKeysArePropagated) => {
                self.note_own_commands(place, scene);
            }
            Event::SlotMigration { .. } | Event::SlotMigrationFailed { .. }
                if has(Change::TargetsFetchSlots) =>
            {
                self.note_own_commands(place, scene);
            }
            Event::ManualFailoverOffset { offset } => self.note_announcement(place, offset, scene),
            Event::ElectionStarted { manual: true, .. } => self.judge_request(place, scene, findings),
            Event::Promoted { cause: PromotionCause::ManualFailover, .. } => {
                self.judge_promotion(place, scene, findings);
                self.asked.remove(&place);
            }
            Event::Promoted { .. } => _ = self.asked.remove(&place),
            _ => (),
        }
    }
}

impl ManualGate {
    fn note_give_up(&mut self, master: Place, scene: Scene<'_>) {
        self.gave_up.insert(master);
        self.paused_at.get(&master).and_then(|at| self.given_up_ns.insert((master, *at), scene.now_ns));
        for (_, asked) in self.asked.iter_mut().filter(|(_, asked)| asked.announced.is_some()) {
            asked.is_outdated |= asked.master.and_then(|node| scene.world.place_of(node)) == Some(master);
        }
    }

    fn note_announcement(&mut self, replica: Place, offset: Offset, scene: Scene<'_>) {
        let Some(asked) = self.asked.get_mut(&replica) else { return };
        let master = asked.master.and_then(|master| scene.world.place_of(master));
        asked.announced = Some(offset);
        let may_be_under_way = |at_ns: &u64| {
            !scene.facts.is_calm(scene.now_ns) || scene.now_ns <= at_ns + scene.facts.timing.round_trip_ns
        };
        asked.is_outdated = master.is_some_and(|master| {
            let is_of_last_pause = self.paused_at.get(&master) == Some(&offset);
            self.gave_up.contains(&master)
                || !is_of_last_pause && self.given_up_ns.get(&(master, offset)).is_some_and(may_be_under_way)
        });
    }

    fn note_own_commands(&mut self, master: Place, scene: Scene<'_>) {
        let of_master =
            self.asked.iter_mut().filter(|(_, asked)| asked.master == scene.facts.identity(master));
        of_master.for_each(|(_, asked)| asked.has_own_commands = true);
    }

    fn judge_request(&self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(asked) = self.asked.get(&place) else { return };
        let Some(stands_at) =
            scene.world.node(place).map(|node| asked.without_first_ping(node.announced_offset()))
        else {
            return;
        };
        let text = match asked.announced {
            Some(Offset::ZERO) if stands_at == Offset::ZERO => {
                return judge_keys(place, *asked, scene, findings);
            }
            Some(announced) if announced == stands_at || announced < stands_at && asked.has_own_commands => {
                return;
            }
            Some(announced) => {
                format!(
                    "{place} asks for votes at offset {stands_at}, but its paused master announced \
                     offset {announced}.",
                    place = scene.place_name(place)
                )
            }
            None => format!(
                "{place} asks for votes before its master announced an offset.",
                place = scene.place_name(place)
            ),
        };
        self.report(place, *asked, text, scene, findings);
    }

    fn judge_promotion(&self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(asked) = self.asked.get(&place) else { return };
        let master = asked.master.and_then(|master| scene.world.place_of(master));
        // The offset of a master that a rival has replaced grows with that rival's writes.
        let went_to = master
            .filter(|master| scene.facts.claims.of(*master).is_some_and(|claim| claim.is_master))
            .and_then(|master| scene.world.node(master))
            .map(|node| asked.without_first_ping(node.offset()));
        let Some((announced, went_to)) = asked.announced.zip(went_to) else { return };
        if went_to > announced && !asked.has_own_commands {
            let text = format!(
                "{place} took over at the announced offset {announced}, but its master kept writing up \
                 to offset {went_to}.",
                place = scene.place_name(place)
            );
            self.report(place, *asked, text, scene, findings);
        }
    }

    fn report(
        &self,
        place: Place,
        asked: RequestedFailover,
        text: String,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let master = asked.master.and_then(|master| scene.world.place_of(master));
        let gave_up = asked.is_outdated || master.is_some_and(|master| self.gave_up.contains(&master));
        let promoted_at = master.and_then(|master| self.promoted_at.get(&master).copied());
        let is_stale = promoted_at.is_some() && promoted_at == asked.announced;
        // The pause ends at once if the cached time is still from before a jump back (CK-2).
        let jumped = master.is_some_and(|master| {
            scene.world.node(master).is_some_and(|it| !it.version().has(Change::TimeIsCachedEachTurn))
                && scene.facts.disturbances.jumped(&[master], scene.now_ns, 0)
        });
        let known_as = gave_up
            .then_some(known::MASTER_GAVE_UP)
            .or(is_stale.then_some(known::STALE_PAUSE))
            .or(jumped.then_some(known::CLOCK_JUMP));
        let places = master.into_iter().chain([place]).collect();
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }
}

impl RequestedFailover {
    /// Takes back the PING with which a paused master of Valkey 9.1 leaves offset 0 (DV-37). No write is as short.
    fn without_first_ping(&self, offset: Offset) -> Offset {
        const PING: Offset = Offset(b"*1\r\n$4\r\nPING\r\n".len() as i64);
        if self.announced == Some(Offset::ZERO) && offset == PING { Offset::ZERO } else { offset }
    }
}

/// A master that has had no replica since its start is at offset 0 whatever data it has (RP-2), and so is a replica that
/// has not synchronised.
fn judge_keys(place: Place, asked: RequestedFailover, scene: Scene<'_>, findings: &mut dyn Findings) {
    let Some((home, master)) = asked.master.and_then(|master| scene.find_running(master)) else { return };
    let Some(replica) = scene.world.node(place).filter(|replica| !replica.replication_up()) else { return };
    let keys =
        |node: &dyn NodeView| node.slots_with_keys().into_iter().map(|slot| node.key_count(slot)).sum();
    let (mine, theirs): (usize, usize) = (keys(replica), keys(master));
    if mine != theirs {
        let text = format!(
            "{} asks for votes before it has synchronised: it has {mine} keys and its master {} has {theirs}, but both \
             are at offset 0.",
            scene.place_name(place),
            scene.place_name(home)
        );
        let (places, known_as) = (vec![home, place], Some(known::EMPTY_HANDOVER));
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::{SlotMark, SlotMigrationStage};
    use rcsim_protocol::{Epoch, Version};

    use super::*;
    use crate::testing::{CheckBench, moved_slots, node, promoted};

    const ASKS: Event = Event::ElectionStarted { epoch: Epoch(9), manual: true };

    /// The fourth node was told to replace the first, which announced offset 50.
    fn announced(kind: ManualFailoverKind) -> CheckBench {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, Event::ManualFailoverRequested { kind });
        bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
        bench.event(3, Event::ManualFailoverOffset { offset: Offset(50) });
        bench.world.places[0].node.offset = Offset(50);
        bench.world.places[3].node.offset = Offset(50);
        bench
    }

    #[test]
    fn mf_8_votes_are_asked_for_at_the_offset_of_the_paused_master() {
        for (stands_at, kind, expected) in [
            (50, ManualFailoverKind::Default, 0),
            (49, ManualFailoverKind::Default, 1),
            (51, ManualFailoverKind::Default, 1),
            (49, ManualFailoverKind::Force, 0),
        ] {
            let mut bench = announced(kind);
            bench.world.places[3].node.offset = Offset(stands_at);
            bench.event(3, ASKS);
            assert_eq!(bench.broken("S20"), expected, "{stands_at}");
        }
    }

    #[test]
    fn mf_8_and_not_before_it_was_announced() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, Event::ManualFailoverRequested { kind: ManualFailoverKind::Default });
        bench.event(3, ASKS);
        assert_eq!(bench.known("S20"), [None]);
    }

    #[test]
    fn x_33_an_offset_may_be_left_over_from_the_promotion_of_the_master() {
        for (version, promoted_at, known_as) in [
            (Version::Redis70, 50, Some(known::STALE_PAUSE)),
            (Version::Redis70, 49, None),
            (Version::Valkey91, 50, None),
        ] {
            let mut bench = CheckBench::of_version(3, 3, version);
            bench.world.places[0].node.offset = Offset(promoted_at);
            bench.event(0, promoted(PromotionCause::Takeover, 4, 8));
            bench.event(3, Event::ManualFailoverRequested { kind: ManualFailoverKind::Default });
            bench.event(3, Event::ManualFailoverOffset { offset: Offset(50) });
            bench.world.places[0].node.offset = Offset(60);
            bench.event(3, promoted(PromotionCause::ManualFailover, 0, 9));
            assert_eq!(bench.known("S20"), [known_as], "{version:?} {promoted_at}");
        }
    }

    #[test]
    fn a_paused_redis_master_tells_its_replicas_of_a_slot_migration() {
        for (version, broken) in [(Version::Redis8, 0), (Version::Valkey91, 1)] {
            let mut bench = CheckBench::of_version(3, 3, version);
            bench.event(3, Event::ManualFailoverRequested { kind: ManualFailoverKind::Default });
            bench.event(3, Event::ManualFailoverOffset { offset: Offset(50) });
            let (mark, stage) = (SlotMark::Migrating, SlotMigrationStage::Started);
            let slots = moved_slots([0]);
            bench.event(0, Event::SlotMigration { mark, other: node(1), slots, count: 1, first: 0, stage });
            bench.world.places[0].node.offset = Offset(264);
            bench.event(3, promoted(PromotionCause::ManualFailover, 0, 9));
            assert_eq!(bench.broken("S20"), broken, "{version:?}");
        }
    }

    #[test]
    fn mf_13_a_master_that_went_on_is_known_if_it_had_given_up() {
        for (gave_up, went_to, expected) in
            [(false, 50, vec![]), (false, 51, vec![None]), (true, 51, vec![Some(known::MASTER_GAVE_UP)])]
        {
            let mut bench = announced(ManualFailoverKind::Default);
            bench.event(3, ASKS);
            if gave_up {
                bench.event(0, Event::ManualFailoverTimedOut);
            }
            bench.world.places[0].node.offset = Offset(went_to);
            bench.event(3, promoted(PromotionCause::ManualFailover, 0, 9));
            assert_eq!(bench.known("S20"), expected);
        }
    }
}
