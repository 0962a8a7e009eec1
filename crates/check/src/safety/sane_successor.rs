//! S11: an elected master has the data of its shard, and the data is not too old.
//!
//! Every data set has a lineage, which is copied from master to replica. A node that was never a master or a
//! synchronised replica, or that lost its data, has none. The winner of an election must have a lineage that its old
//! master had while it was a master. Not observed: the age of the data if the connection to the master is open but
//! nothing arrives.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::PromotionCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::settings::DisklessLoad;
use rcsim_protocol::{NodeFlags, NodeIx, Settings};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::own_role::master_of;
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S11",
    name: "sane successor",
    kind: FindingKind::Safety,
    sentence: "An elected replica once had the data of the master that it replaces, and its replication \
        link has not been down for longer than cluster-replica-validity-factor allows.",
    rules: &["EL-3", "EL-4", "EL-5"],
    weaknesses: &[
        known::FOREIGN_CANDIDATE,
        known::EMPTY_CANDIDATE,
        known::EMPTY_FILE,
        known::CLOCK_JUMP,
        known::UNSYNCED_SUCCESSOR,
    ],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::Replication),
        Observable::Reason(EventKind::Promoted),
        Observable::Event(EventKind::ReplicationUp),
        Observable::Event(EventKind::ReplicationDown),
    ],
    events: &[
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::ReplicationUp,
        EventKind::ReplicationDown,
        EventKind::SyncAborted,
        EventKind::Started,
        EventKind::DataLoaded,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
    ],
};

/// Ages are counted in whole seconds, with an error of one second at each end (CK-5).
const GRANULARITY_MS: u64 = 2_000;

/// The origin of data: a number for each new data set.
type Lineage = u32;

/// The lineage of each node's data, and since when it has not been updated.
#[derive(Clone, Default)]
pub(crate) struct SaneSuccessor {
    lineages: Lineage,
    has: LiteMap<Place, Lineage>,
    /// The lineage of a process that ended; the data may be on its disk.
    had: LiteMap<Place, Lineage>,
    /// The lineages that a node had while it was a master.
    as_master: LiteMap<NodeIx, BTreeSet<Lineage>>,
    /// Replicas with a new master that have not received its data yet (RP-27), with the weakness that lets
    /// their version stand nevertheless.
    moved: LiteMap<Place, &'static str>,
    /// Replicas that deleted their data for a synchronisation that then broke off.
    emptied: BTreeSet<Place>,
    /// Since when a place has had no replication stream, in ns.
    lost_ns: LiteMap<Place, u64>,
}

impl Invariant for SaneSuccessor {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn begin(&mut self, scene: Scene<'_>) {
        let (masters, replicas): (Vec<Place>, Vec<Place>) =
            scene.facts.places().partition(|place| is_master(*place, scene));
        for place in masters {
            self.leads(place, scene);
        }
        for place in replicas {
            let Some(node) = scene.world.node(place) else { continue };
            let Some(master) = master_of(node) else { continue };
            let lineage = match scene.find_running(master) {
                Some(_) => self.of_master(master, scene).filter(|_| node.replication_up()),
                // A recorded state: the replica synchronised before its master went down.
                None => Some(self.of_absent_master(master)),
            };
            if let Some(lineage) = lineage {
                self.has.insert(place, lineage);
            }
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::Promoted { cause, old_master, .. } => {
                if let (PromotionCause::Election, Some(old_master)) = (cause, old_master) {
                    self.judge_winner(place, old_master, scene, findings);
                }
                self.leads(place, scene);
            }
            Event::Reconfigured { .. } => _ = self.moved.insert(place, moved_candidate(place, scene)),
            Event::ReplicationUp { master, .. } => {
                self.moved.remove(&place);
                self.emptied.remove(&place);
                self.lost_ns.remove(&place);
                if let Some(lineage) = self.of_master(master, scene) {
                    self.has.insert(place, lineage);
                }
            }
            Event::ReplicationDown { .. } => {
                self.lost_ns.entry(place).or_insert(record.at_ns);
            }
            Event::SyncAborted { received, .. } => {
                let node = scene.world.node(place);
                let direct =
                    |node: &dyn NodeView| node.settings().repl_diskless_load != DisklessLoad::Disabled;
                if received > 0 && node.is_some_and(direct) {
                    self.has.remove(&place);
                    self.emptied.insert(place);
                }
            }
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                self.lost_ns.entry(place).or_insert(record.at_ns);
                self.emptied.remove(&place);
                if let Some(lineage) = self.has.remove(&place) {
                    self.had.insert(place, lineage);
                }
            }
            Event::Started { .. } if is_master(place, scene) && !is_loading(place, scene) => {
                self.leads(place, scene);
            }
            Event::DataLoaded { keys: 1.., .. } => {
                if let Some(lineage) = self.had.remove(&place) {
                    self.has.insert(place, lineage);
                }
                if is_master(place, scene) {
                    self.leads(place, scene);
                }
            }
            _ => (),
        }
    }
}

impl SaneSuccessor {
    /// Notes that a master has data, even if empty, which its replicas copy.
    fn leads(&mut self, place: Place, scene: Scene<'_>) {
        let lineage = *self.has.entry(place).or_insert_with(|| {
            self.lineages += 1;
            self.lineages
        });
        if let Some(node) = scene.world.node(place) {
            self.as_master.entry(node.me()).or_default().insert(lineage);
        }
    }

    /// The lineage that a master had before the run began.
    fn of_absent_master(&mut self, master: NodeIx) -> Lineage {
        let lineages = self.as_master.entry(master).or_default();
        if lineages.is_empty() {
            self.lineages += 1;
            lineages.insert(self.lineages);
        }
        *lineages.first().expect("it has a lineage by now")
    }

    /// The lineage of a master, or the one that it had when it died, because sent data may arrive later.
    fn of_master(&self, master: NodeIx, scene: Scene<'_>) -> Option<Lineage> {
        let place = scene.world.place_of(master)?;
        self.has.get(&place).or_else(|| self.had.get(&place)).copied()
    }

    /// Whether a lineage is that of a node which started without nodes.conf on the host of this master, or was reset to
    /// a new ID there. Replication follows an address, not an id.
    fn is_of_new_identity(&self, lineage: Lineage, master: NodeIx, scene: Scene<'_>) -> bool {
        let host = scene.world.place_of(master);
        host.is_some_and(|host| scene.facts.identity(host) != Some(master))
            && self
                .as_master
                .iter()
                .any(|(node, lineages)| lineages.contains(&lineage) && scene.world.place_of(*node) == host)
    }

    fn judge_winner(&self, place: Place, old_master: NodeIx, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(node) = scene.world.node(place) else { return };
        let master = scene.name(old_master);
        let places = scene.places_of([old_master]).into_iter().chain([place]).collect();
        let report = |findings: &mut dyn Findings, text: String, known_as| {
            findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
        };
        let factor = node.settings().cluster_replica_validity_factor;
        let of_shard = |lineage: &Lineage| {
            self.as_master.get(&old_master).is_some_and(|lineages| lineages.contains(lineage))
        };
        match self.has.get(&place) {
            None => {
                let text = format!(
                    "{place} was elected to replace {master}, but never had that master's data, or has \
                     lost it.",
                    place = scene.place_name(place)
                );
                let may_stand = factor == 0 || self.emptied.contains(&place);
                return report(findings, text, may_stand.then_some(known::EMPTY_CANDIDATE));
            }
            Some(lineage) if !of_shard(lineage) && self.is_of_new_identity(*lineage, old_master, scene) => {
                let text = format!(
                    "{place} was elected to replace {master}, but has the data of a new node at that \
                     master's address.",
                    place = scene.place_name(place)
                );
                return report(findings, text, Some(known::EMPTY_FILE));
            }
            Some(lineage) if !of_shard(lineage) => {
                let text = format!(
                    "{place} was elected to replace {master}, but has the data of another shard.",
                    place = scene.place_name(place)
                );
                return report(findings, text, self.moved.get(&place).copied());
            }
            Some(_) => (),
        }
        let allowed_ms = allowed_age_ms(node.settings());
        let Some((lost_ns, allowed_ms)) = self.lost_ns.get(&place).copied().zip(allowed_ms) else { return };
        let age_ms = (scene.now_ns - lost_ns) / 1_000_000;
        if age_ms > allowed_ms {
            let text = format!(
                "{place} was elected to replace {master}, but its data is {age_ms} ms old; the limit is \
                 {allowed_ms} ms.",
                place = scene.place_name(place)
            );
            // By its own clock the data is younger by the amount that the clock was set back (EL-3).
            let set_back_ms = scene.facts.disturbances.set_back_ms(place, lost_ns);
            let seemed_young = age_ms.saturating_sub(set_back_ms) <= allowed_ms;
            report(findings, text, seemed_young.then_some(known::CLOCK_JUMP));
        }
    }
}

/// The weakness by which a replica that is sent to another shard now can be promoted without the data of that shard.
pub(super) fn moved_candidate(place: Place, scene: Scene<'_>) -> &'static str {
    scene.weakness_at(place, known::FOREIGN_CANDIDATE).unwrap_or(known::UNSYNCED_SUCCESSOR)
}

/// The maximum age of a candidate's data, including clock errors; `None` without a limit (EL-5).
fn allowed_age_ms(settings: &Settings) -> Option<u64> {
    let factor = u64::try_from(settings.cluster_replica_validity_factor).ok().filter(|factor| *factor > 0)?;
    let period_ms = 1_000 * u64::try_from(settings.repl_ping_replica_period).ok()?;
    let timeout_ms = u64::try_from(settings.cluster_node_timeout).ok()?;
    Some(period_ms + timeout_ms * (factor + 1) + GRANULARITY_MS)
}

/// Whether a node has not loaded its data yet.
fn is_loading(place: Place, scene: Scene<'_>) -> bool {
    scene.world.node(place).is_some_and(NodeView::is_loading)
}

fn is_master(place: Place, scene: Scene<'_>) -> bool {
    let me = |node: &dyn NodeView| node.peer(node.me());
    scene.world.node(place).and_then(me).is_some_and(|me| me.flags.any(NodeFlags::MASTER))
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::{DataSource, ReconfigureCause, ReplicationDown};
    use rcsim_protocol::Offset;

    use super::*;
    use crate::testing::{CheckBench, SECOND, node, promoted};

    fn elected(bench: &mut CheckBench, winner: u32, old_master: u32) {
        bench.event(winner, promoted(PromotionCause::Election, old_master, 9));
    }

    fn synced(bench: &mut CheckBench, place: u32, master: u32) {
        let offset = Offset::ZERO;
        bench.event(place, Event::ReplicationUp { master: node(master), full: true, offset });
    }

    fn moved(factor: i32) -> CheckBench {
        let mut bench = CheckBench::new(3, 6);
        bench.world.places[4].node.settings.cluster_replica_validity_factor = factor;
        bench.world.places[4].node.follow(node(4), node(0));
        let cause = ReconfigureCause::Command;
        bench.event(4, Event::Reconfigured { master: node(0), was_master: false, cause });
        bench
    }

    #[test]
    fn a_replica_of_the_shard_may_win_and_its_siblings_after_it() {
        let mut bench = moved(10);
        bench.crash(0);
        elected(&mut bench, 3, 0);
        bench.crash(3);
        elected(&mut bench, 6, 3);
        assert_eq!(bench.broken("S11"), 0);
    }

    #[test]
    fn rp_27_a_replica_that_came_from_another_shard_must_have_been_synchronised() {
        let mut bench = moved(10);
        elected(&mut bench, 4, 0);
        assert_eq!(bench.known("S11"), [Some(known::FOREIGN_CANDIDATE)]);
        let mut bench = moved(10);
        synced(&mut bench, 4, 0);
        elected(&mut bench, 4, 0);
        assert_eq!(bench.broken("S11"), 0);
    }

    #[test]
    fn el_4_a_restarted_replica_has_nothing_until_it_was_synchronised_or_loaded() {
        let restarted = |factor| {
            let mut bench = moved(factor);
            synced(&mut bench, 4, 0);
            bench.crash(4);
            bench.restart(4);
            bench
        };
        let mut bench = restarted(0);
        elected(&mut bench, 4, 0);
        assert_eq!(bench.known("S11"), [Some(known::EMPTY_CANDIDATE)]);
        let mut bench = restarted(10);
        elected(&mut bench, 4, 0);
        assert_eq!(bench.known("S11"), [None]);
        let mut bench = restarted(0);
        bench.event(4, Event::DataLoaded { from: DataSource::Log, keys: 3, cut: 0 });
        elected(&mut bench, 4, 0);
        assert_eq!(bench.broken("S11"), 0);
    }

    #[test]
    fn a_master_that_started_empty_gives_what_it_has_to_its_replicas() {
        let mut bench = moved(10);
        bench.crash(0);
        bench.restart(0);
        elected(&mut bench, 3, 0);
        synced(&mut bench, 6, 0);
        elected(&mut bench, 6, 0);
        assert_eq!(bench.broken("S11"), 0);
    }

    #[test]
    fn what_a_master_sent_counts_also_if_it_died_meanwhile() {
        let mut bench = moved(10);
        bench.crash(4);
        bench.restart(4);
        bench.crash(0);
        synced(&mut bench, 4, 0);
        elected(&mut bench, 4, 0);
        assert_eq!(bench.broken("S11"), 0);
    }

    #[test]
    fn el_5_data_must_not_be_older_than_the_factor_allows() {
        let run = |seconds: u64, factor| {
            let mut bench = moved(factor);
            synced(&mut bench, 4, 0);
            bench.event(4, Event::ReplicationDown { why: ReplicationDown::Lost });
            bench.advance(seconds * SECOND);
            elected(&mut bench, 4, 0);
            bench.known("S11")
        };
        assert_eq!(run(66, 10), [None; 0]);
        assert_eq!(run(68, 10), [None]);
        assert_eq!(run(600, 0), [None; 0]);
    }
}
