//! S20: in a default manual failover, the replica reaches the offset of the paused master.
//!
//! This is checked when the replica requests votes and when it is promoted: it must have the offset that its master
//! had when it paused its clients, and the master must not have continued. Writes that the master acknowledges later,
//! before it learns of its successor, are covered by S10 (b). A violation names the master first.

use std::collections::VecDeque;

use litemap::LiteMap;
use rcsim_observe::reason::{ManualFailoverKind, PromotionCause};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::Offset;

use crate::facts::own_role::master_of;
use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S20",
    name: "manual failover gate",
    kind: FindingKind::Safety,
    sentence: "In a CLUSTER FAILOVER without FORCE or TAKEOVER, the replica asks for votes only at the \
        offset that its paused master announced. The master then accepts no write until it becomes a \
        replica or its pause times out.",
    rules: &["MF-8", "MF-9", "MF-12", "MF-13"],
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
        EventKind::KeysDropped,
        EventKind::SlotMigration,
        EventKind::SlotMigrationFailed,
        EventKind::ElectionStarted,
        EventKind::Promoted,
    ],
    examines: Examines::Events(&[EventKind::ManualFailoverPaused]),
    scope: Scope::AllMembers,
    effect: "a manual failover went ahead without its safeguards",
    evidence: Evidence::Last(&[
        &[EventKind::ElectionStarted, EventKind::Promoted],
        &[EventKind::ManualFailoverTimedOut, EventKind::ManualFailoverPaused],
    ]),
    section: "Failure detection, manual failover and crashes",
    manual: MANUAL,
};

const MANUAL: &str = "\
In a manual failover without FORCE or TAKEOVER, the master pauses its clients and announces its replication offset. It
then acknowledges no write until it is demoted or the failover times out. The replica asks for votes only when it has
reached that offset. If both offsets are 0, it must actually have the master's keys
([W-X-26](known-weaknesses.md#W-X-26)).

A PING at offset 0 is not a write. A paused master may also propagate the deletion of a lost slot, or a step of an
atomic slot migration (`own-commands`). In Valkey, the paused target of such a migration passes its source's SELECT on
to its replicas (`imported-select`).";

/// The detail of a violation in which one of the nodes is not at the announced offset.
pub(crate) struct Mismatch {
    pub(crate) announced: Offset,
    pub(crate) reached: Offset,
    /// The master's pauses, promotions, deletions of slots and steps of slot migrations, each with its offset
    /// afterwards; newest first.
    pub(crate) landmarks: VecDeque<(Record, Offset)>,
    /// The pause or promotion at which the master had the announced offset.
    pub(crate) source: Option<Record>,
}

/// The detail of a violation in which both are at offset 0 with different data: the announcement of that offset.
pub(crate) struct Unsynced(pub(crate) Record);

/// A default manual failover.
#[derive(Clone)]
struct Handover {
    master: Place,
    /// The replica's record of the offset that its master announced, and that offset.
    announced: Option<(Record, Offset)>,
}

#[derive(Clone, Default)]
pub(crate) struct ManualGate {
    /// The manual failovers in progress, by the replica that got the command.
    handovers: LiteMap<Place, Handover>,
    landmarks: LiteMap<Place, VecDeque<(Record, Offset)>>,
}

impl Invariant for ManualGate {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        let violation = match record.event {
            Event::ManualFailoverRequested { kind } => {
                let master = master_of(node).and_then(|master| scene.world.place_of(master));
                return match master {
                    Some(master) if kind == ManualFailoverKind::Default => {
                        self.handovers.insert(place, Handover { master, announced: None });
                    }
                    _ => _ = self.handovers.remove(&place),
                };
            }
            Event::ManualFailoverOffset { offset } => {
                self.handovers.entry(place).and_modify(|it| it.announced = Some((record.clone(), offset)));
                None
            }
            Event::ElectionStarted { manual, .. } => {
                manual.then(|| self.judge_request(place, node, scene)).flatten()
            }
            Event::Promoted { cause, .. } => {
                self.note_landmark(place, record, node.offset());
                match self.handovers.remove(&place) {
                    Some(handover) if cause == PromotionCause::ManualFailover => {
                        self.judge_promotion(place, &handover, scene)
                    }
                    _ => None,
                }
            }
            _ => return self.note_landmark(place, record, node.offset()),
        };
        violation.into_iter().for_each(|violation| findings.report(scene, violation));
    }
}

impl ManualGate {
    fn note_landmark(&mut self, place: Place, record: &Record, offset: Offset) {
        self.landmarks.entry(place).or_default().push_front((record.clone(), offset));
    }

    fn judge_request(&self, place: Place, node: &dyn NodeView, scene: Scene<'_>) -> Option<Violation> {
        let handover = self.handovers.get(&place)?;
        let name = scene.place_name(place);
        let Some((record, announced)) = &handover.announced else {
            let text = format!("{name} asks for votes before its master announced an offset.");
            let case = "N asks for votes before its master announced an offset.";
            return Some(Violation::new(&DESCRIPTION, vec![handover.master, place], text).in_case(case));
        };
        let reached = without_first_ping(node.announced_offset(), *announced);
        if reached == *announced {
            return (reached == Offset::ZERO).then(|| judge_keys(handover.master, place, record, scene))?;
        }
        let text = format!(
            "{name} asks for votes at offset {reached}, but its paused master announced offset {announced}."
        );
        let case = "N asks for votes at offset #, but its paused master announced offset #.";
        self.mismatch(place, handover, reached, (text, case), scene)
    }

    fn judge_promotion(&self, place: Place, handover: &Handover, scene: Scene<'_>) -> Option<Violation> {
        // The offset of a master that a rival has replaced grows with that rival's writes.
        scene.facts.claims.of(handover.master).filter(|claim| claim.is_master)?;
        let announced = handover.announced.as_ref()?.1;
        let reached = without_first_ping(scene.world.node(handover.master)?.offset(), announced);
        let text = format!(
            "{} took over at the announced offset {announced}, but its master kept writing up to offset {reached}.",
            scene.place_name(place)
        );
        let case = "N took over at the announced offset #, but its master kept writing up to offset #.";
        (reached > announced).then(|| self.mismatch(place, handover, reached, (text, case), scene))?
    }

    fn mismatch(
        &self,
        place: Place,
        handover: &Handover,
        reached: Offset,
        (text, case): Clause,
        scene: Scene<'_>,
    ) -> Option<Violation> {
        let (announcement, announced) = handover.announced.as_ref()?;
        let landmarks = self.landmarks.get(&handover.master).cloned().unwrap_or_default();
        let is_pause = |record: &Record| matches!(record.event, Event::ManualFailoverPaused { .. });
        let earlier = || landmarks.iter().filter(|(record, _)| record.at_ns <= announcement.at_ns);
        let exact = earlier().find(|(record, offset)| {
            offset == announced && (is_pause(record) || matches!(record.event, Event::Promoted { .. }))
        });
        // A command of the master itself may have moved the offset between the pause and the announcement.
        let source =
            exact.or_else(|| earlier().find(|(record, offset)| is_pause(record) && offset < announced));
        let source = source.map(|(record, _)| record.clone());
        let mut violation = Violation::new(&DESCRIPTION, vec![handover.master, place], text).in_case(case);
        if let Some(pause) = source.as_ref().filter(|it| is_pause(it) && reached > *announced) {
            // The pause is set for twice the timeout (MF-11).
            let end_ns = pause.at_ns + 2 * scene.facts.timing.manual_failover_ns;
            violation = violation.early(pause.at_ns, end_ns.saturating_sub(scene.now_ns));
        }
        Some(violation.with(Mismatch { announced: *announced, reached, landmarks, source }))
    }
}

/// Takes back the PING with which a paused master of Valkey 9.1 leaves offset 0 (DV-37). No write is as short.
fn without_first_ping(offset: Offset, announced: Offset) -> Offset {
    const PING: Offset = Offset(b"*1\r\n$4\r\nPING\r\n".len() as i64);
    if (announced, offset) == (Offset::ZERO, PING) { Offset::ZERO } else { offset }
}

/// A master that has had no replica since its start is at offset 0 whatever data it has (RP-2), and so is a replica that
/// has not synchronised.
fn judge_keys(master: Place, replica: Place, announcement: &Record, scene: Scene<'_>) -> Option<Violation> {
    let keys =
        |node: &dyn NodeView| node.slots_with_keys().into_iter().map(|slot| node.key_count(slot)).sum();
    let mine: usize = keys(scene.world.node(replica).filter(|replica| !replica.replication_up())?);
    let theirs: usize = keys(scene.running(master)?);
    let text = format!(
        "{} asks for votes before it has synchronised: it has {mine} keys and its master {} has {theirs}, but both \
         are at offset 0.",
        scene.place_name(replica),
        scene.place_name(master)
    );
    let case = "N asks for votes before it has synchronised: it has # keys and its master N has #, but \
                 both are at offset #.";
    (mine != theirs).then(|| {
        Violation::new(&DESCRIPTION, vec![master, replica], text)
            .in_case(case)
            .with(Unsynced(announcement.clone()))
    })
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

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
    fn w_x_14_the_pause_is_remembered_however_many_slots_are_emptied_after_it() {
        let mut bench = announced(ManualFailoverKind::Default);
        (0..100).for_each(|_| bench.event(0, Event::KeysDropped { keys: 1 }));
        bench.advance(5 * SECOND);
        bench.event(0, Event::ManualFailoverTimedOut);
        bench.world.places[0].node.offset = Offset(60);
        bench.promote(PromotionCause::ManualFailover, 3, 0, 9);
        assert_eq!(bench.known("S20"), [Some("X-14")]);
    }
}
