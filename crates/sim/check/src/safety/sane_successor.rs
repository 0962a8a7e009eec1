//! S11: an elected master has the data of its shard, and the data is not too old.
//!
//! Every data set has a lineage, which is copied from master to replica. A node that was never a master or a
//! synchronised replica, or that lost its data, has none. The successor must have a lineage that its old master had while
//! it was a master. Its data age from the loss of its link, or from the first PING that a silent link did not deliver.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::reason::{ManualFailoverKind, PromotionCause};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{NodeIx, Settings};

use crate::facts::own_role::{is_master, master_of};
use crate::facts::past_events::has_flushed_data;
use crate::facts::time_limits::SECOND_NS;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S11",
    name: "sane successor",
    kind: FindingKind::Safety,
    sentence: "A replica that replaces its master, except in a planned failover, once had that master's data. \
        It has not missed the master's writes and PINGs for longer than cluster-replica-validity-factor allows.",
    rules: &["EL-3", "EL-4", "EL-5"],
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
        EventKind::ClockJumped,
    ],
    examines: Examines::Events(&[EventKind::Promoted]),
    scope: Scope::AllMembers,
    effect: "a replica with missing or outdated data was elected",
    evidence: Evidence::Last(&[
        &[EventKind::Promoted],
        &[EventKind::ReplicationDown, EventKind::SyncAborted, EventKind::Reconfigured, EventKind::Started],
    ]),
    section: "Data",
    manual: MANUAL,
};

const MANUAL: &str = "\
A replica that replaces its master has completed at least one sync with it, and has not lost its data since. If
`cluster-replica-validity-factor` is above 0, that data is no older than the replication ping period plus (validity
factor + 1) node timeouts plus 2 s. Its age counts from the loss of the replication link, or from the first PING that a
silent link failed to deliver. Real servers start the count again when a silent link is closed
([W-X-40](known-weaknesses.md#W-X-40)).

CLUSTER FAILOVER FORCE and TAKEOVER do not look at the data, and are exempt (`forced-failover`). A plain CLUSTER
FAILOVER is checked by [S20](#S20).";

/// Ages are counted in whole seconds, with an error of one second at each end (CK-5).
const GRANULARITY_MS: u64 = 2_000;

/// The facts of a violation.
#[derive(Clone, Copy)]
pub(crate) struct Succession {
    pub(crate) successor: Place,
    pub(crate) old_master: NodeIx,
    pub(crate) data: SuccessorData,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SuccessorData {
    Missing,
    Foreign,
    Old,
}

/// The origin of data: a number for each new data set.
type Lineage = u32;

/// The lineage of each node's data, and since when it has not been updated.
#[derive(Clone, Default)]
pub(crate) struct SaneSuccessor {
    lineages: Lineage,
    has: BTreeMap<Place, Lineage>,
    /// The lineage of a process that ended; the data may be on its disk.
    had: BTreeMap<Place, Lineage>,
    /// The lineages that a node had while it was a master.
    as_master: BTreeMap<NodeIx, BTreeSet<Lineage>>,
    /// Since when a place has had no replication stream, in ns.
    lost_ns: BTreeMap<Place, u64>,
    /// A value of [`NodeView::master_heard_ms`] with its true time in ns, which a jump of the clock would falsify.
    heard: BTreeMap<Place, (i64, u64)>,
}

impl Invariant for SaneSuccessor {
    fn begin(&mut self, scene: Scene<'_>) {
        let (masters, replicas): (Vec<Place>, Vec<Place>) =
            scene.facts.places().partition(|place| scene.world.node(*place).is_some_and(is_master));
        for place in masters {
            self.leads(place, scene);
        }
        for place in replicas {
            let Some(node) = scene.world.node(place) else { continue };
            let Some(master) = master_of(node) else { continue };
            let lineage = match scene.find_running(master) {
                Some(_) => {
                    if node.replication_up() {
                        self.of_master(master, scene)
                    } else {
                        None
                    }
                }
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
        let node = scene.world.node(place);
        match record.event {
            Event::Promoted { cause, old_master, .. } => {
                if let Some(old_master) = old_master
                    && is_unplanned(cause, place, scene)
                {
                    self.judge_successor(place, old_master, scene, findings);
                }
                self.leads(place, scene);
            }
            // The data of a master are up to date until it is demoted.
            Event::Reconfigured { was_master: true, .. } => {
                self.lost_ns.insert(place, record.at_ns);
                self.heard
                    .extend(node.and_then(NodeView::master_heard_ms).map(|ms| (place, (ms, record.at_ns))));
            }
            Event::ClockJumped { by_ms } => _ = self.heard_ns(place, by_ms, scene),
            Event::ReplicationUp { master, .. } => {
                self.lost_ns.remove(&place);
                self.has.extend(self.of_master(master, scene).map(|lineage| (place, lineage)));
            }
            Event::ReplicationDown { .. } => _ = self.lost_ns.entry(place).or_insert(record.at_ns),
            Event::SyncAborted { .. } if has_flushed_data(record, scene.world) => _ = self.has.remove(&place),
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                self.lost_ns.entry(place).or_insert(record.at_ns);
                self.had.extend(self.has.remove(&place).map(|lineage| (place, lineage)));
            }
            Event::Started { .. } if node.is_some_and(|node| is_master(node) && !node.is_loading()) => {
                self.leads(place, scene);
            }
            Event::DataLoaded { keys: 1.., .. } => {
                self.has.extend(self.had.remove(&place).map(|lineage| (place, lineage)));
                if node.is_some_and(is_master) {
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

    /// When a replica last heard its master, in ns. Its clock has just jumped by `jump_ms`.
    fn heard_ns(&mut self, place: Place, jump_ms: i64, scene: Scene<'_>) -> Option<u64> {
        let heard_ms = scene.world.node(place)?.master_heard_ms()?;
        if self.heard.get(&place).is_none_or(|(known_ms, _)| *known_ms != heard_ms) {
            let at_ns = scene.world.virtual_ns(place, heard_ms.saturating_add(jump_ms));
            self.heard.insert(place, (heard_ms, at_ns.try_into().unwrap_or(0)));
        }
        Some(self.heard[&place].1)
    }

    /// Since when the data of a replica have aged, and by how much they are too old, in ns.
    fn excess_age(&mut self, place: Place, scene: Scene<'_>) -> Option<(u64, u64)> {
        let settings = scene.world.node(place)?.settings();
        // The time of the last delivery may be a second too early.
        let pause_ns =
            scene.facts.timing.second_ns.saturating_mul(settings.repl_ping_replica_period.unsigned_abs() + 1);
        let missed_ns = self.heard_ns(place, 0, scene).map(|heard_ns| heard_ns.saturating_add(pause_ns));
        let since_ns = missed_ns.into_iter().chain(self.lost_ns.get(&place).copied()).min()?;
        let due_ns = since_ns.saturating_add(allowed_age_ms(settings)?.saturating_mul(SECOND_NS / 1_000));
        (due_ns < scene.now_ns).then(|| (since_ns, scene.now_ns - due_ns))
    }

    fn judge_successor(
        &mut self,
        place: Place,
        old_master: NodeIx,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let violation = |data, flaw: &str| {
            let text =
                format!("{} replaced {}, but {flaw}.", scene.place_name(place), scene.name(old_master));
            let case = match data {
                SuccessorData::Missing => "N replaced N, but never had that master's data, or has lost it.",
                SuccessorData::Foreign => "N replaced N, but has the data of another master.",
                SuccessorData::Old => "N replaced N, but its data is # ms old; the limit is # ms.",
            };
            let places = scene.places_of([old_master]).into_iter().chain([place]).collect();
            Violation::new(&DESCRIPTION, places, text).in_case(case).with(Succession {
                successor: place,
                old_master,
                data,
            })
        };
        let violation = match self.has.get(&place) {
            None => violation(SuccessorData::Missing, "never had that master's data, or has lost it"),
            Some(lineage) if self.as_master.get(&old_master).is_none_or(|own| !own.contains(lineage)) => {
                violation(SuccessorData::Foreign, "has not copied its data")
            }
            Some(_) => {
                let Some((since_ns, by_ns)) = self.excess_age(place, scene) else { return };
                let [age_ms, limit_ms] =
                    [0, by_ns].map(|less_ns| (scene.now_ns - since_ns - less_ns) / 1_000_000);
                let flaw = format!("its data is {age_ms} ms old; the limit is {limit_ms} ms");
                violation(SuccessorData::Old, &flaw).late(since_ns, by_ns)
            }
        };
        findings.report(scene, violation);
    }
}

/// Whether a replica is promoted without waiting for its master's offset, which S20 checks.
fn is_unplanned(cause: PromotionCause, place: Place, scene: Scene<'_>) -> bool {
    let kind = |record: &Record| match record.event {
        Event::ManualFailoverRequested { kind } => Some(kind),
        _ => None,
    };
    match cause {
        PromotionCause::Election | PromotionCause::Takeover => true,
        PromotionCause::ManualFailover => {
            scene.records(place).find_map(kind) == Some(ManualFailoverKind::Force)
        }
        PromotionCause::Reset | PromotionCause::Update | PromotionCause::LeftMaster => false,
    }
}

/// The maximum age of a candidate's data, including clock errors; `None` without a limit (EL-5).
fn allowed_age_ms(settings: &Settings) -> Option<u64> {
    let factor = u64::try_from(settings.cluster_replica_validity_factor).ok().filter(|factor| *factor > 0)?;
    let period_ms = 1_000 * u64::try_from(settings.repl_ping_replica_period).ok()?;
    let timeout_ms = u64::try_from(settings.cluster_node_timeout).ok()?;
    Some(timeout_ms.saturating_mul(factor + 1).saturating_add(period_ms + GRANULARITY_MS))
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    fn elected(bench: &mut CheckBench, winner: u32, old_master: u32) -> usize {
        bench.event(winner, promoted(PromotionCause::Election, old_master, 9));
        bench.broken("S11")
    }

    #[test]
    fn a_replica_of_the_shard_may_win_and_its_siblings_after_it() {
        let mut bench = CheckBench::new(3, 6);
        assert_eq!([(3, 0), (6, 3), (4, 6)].map(|(winner, old)| elected(&mut bench, winner, old)), [0, 0, 1]);
    }

    #[test]
    fn el_4_a_restarted_replica_has_nothing_until_it_has_synced_or_loaded() {
        let up = full_sync(0, 0);
        let loaded = Event::DataLoaded { from: DataSource::Log, keys: 3, cut: 0 };
        for (event, broken) in [(Event::StateOk, 1), (up, 0), (loaded, 0)] {
            let mut bench = CheckBench::new(3, 3);
            bench.crash(3);
            bench.restart(3);
            // What the master has sent may arrive after its death.
            bench.crash(0);
            bench.event(3, event);
            assert_eq!(elected(&mut bench, 3, 0), broken);
        }
    }

    #[test]
    fn a_master_that_started_empty_gives_what_it_has_to_its_replicas() {
        let mut bench = CheckBench::new(3, 6);
        bench.crash(0);
        bench.restart(0);
        bench.event(6, full_sync(0, 0));
        assert_eq!([3, 6].map(|winner| elected(&mut bench, winner, 0)), [0, 0]);
    }

    #[test]
    fn el_5_data_age_from_the_loss_of_the_link_or_from_the_first_missed_ping() {
        let lost = Event::ReplicationDown { why: ReplicationDown::Lost };
        let cases = [(&lost, 66, 10, 0), (&lost, 68, 10, 1), (&lost, 600, 0, 0)];
        let silent = [(&Event::StateOk, 77, 10, 0), (&Event::StateOk, 79, 10, 1)];
        for (event, seconds, factor, broken) in cases.into_iter().chain(silent) {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[3].node.settings.cluster_replica_validity_factor = factor;
            bench.world.places[3].node.master_heard_ms = Some(0);
            bench.event(3, event.clone());
            bench.advance(seconds * SECOND);
            assert_eq!(elected(&mut bench, 3, 0), broken, "{seconds}");
        }
    }
}
