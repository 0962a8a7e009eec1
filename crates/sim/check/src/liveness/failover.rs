//! L4: the slots of a failed master get a new owner.
//!
//! A case starts when a master with slots stops responding. It ends when other nodes claim all its slots, or the master is
//! back. A failover is required if one of its replicas runs and reaches a majority of the masters with slots. A replica that
//! is blocked by an age which its data cannot have is reported at once.

use litemap::LiteMap;
use rcsim_observe::reason::CannotFailover;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx, Slot, SlotSet};

use crate::facts::Facts;
use crate::facts::own_role::{is_master, is_told_not_to_elect, master_of};
use crate::facts::quorum::reaches_enough_voters;
use crate::invariant::once::Once;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

mod link_ages;

use link_ages::LinkAges;
pub(crate) use link_ages::Refusal;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L4",
    name: "failover",
    kind: FindingKind::Liveness,
    sentence: "A replica takes over the slots of a failed master in time, if an eligible replica and a \
        majority of the masters with slots are up. The limit is that of L3 + 1 s + 1 s per rank + one election \
        retry (4 node timeouts, at least 4 s) per failed shard, and one more retry.",
    rules: &["EL-1", "EL-6", "EL-8", "EL-11", "EL-14", "EL-24"],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::Replication),
        Observable::Event(EventKind::Promoted),
        Observable::Event(EventKind::CannotFailover),
    ],
    events: &[
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::Paused,
        EventKind::Started,
        EventKind::Resumed,
        EventKind::Promoted,
        EventKind::CannotFailover,
        EventKind::ElectionStarted,
        EventKind::ReplicationUp,
        EventKind::ReplicationDown,
        EventKind::Reconfigured,
        EventKind::ClockJumped,
        EventKind::NodeAdded,
    ],
    examines: Examines::Events(&[EventKind::ElectionWon]),
    scope: Scope::AllMembers,
    effect: "no replica took over in time",
    evidence: Evidence::NoSuccessor,
    section: "Recovery after a failure",
    manual: MANUAL,
};

const MANUAL: &str = "\
If a master is flagged FAIL, it has an eligible replica, and a majority of the masters with slots is up, all its slots
get a new owner. The limit is **that of L3, plus the election delay, plus the election rounds**. The delay is 1 s, plus
1 s times the replica's rank. rcsim allows one round for each failed shard and one extra, each of four node timeouts but
at least 4 s.

A replica must not consider its data too old if `cluster-replica-validity-factor` is 0. Nor may it if its replication
link came up or went down within the [allowed age](../rules/10-election.md#EL-5) plus one node timeout
([EL-3](../rules/10-election.md#EL-3)), unless it has since restarted or got another master. A link that is up at time 0
counts as having come up when it last delivered data, which for a binary is during
[the warm-up](../reference/programs/simulated-machine.md#time-0). A missing failover counts as a known weakness only if every replica has an
obstacle, such as old data ([W-EL-11](known-weaknesses.md#W-EL-11)) or a missed epoch of its master
([W-EL-05](known-weaknesses.md#W-EL-05)).

No failover is required if the cluster has only two masters with slots ([FD-17](../rules/07-failure-detection.md#FD-17)),
or if after CLUSTER FORGET too few masters know the replica or can mark its master FAIL. A replica that joins the
cluster after its master has failed never learns the slots, and is exempt (`late-replica`).";

/// Data ages are measured in whole seconds; the error in ms (EL-3).
const ROUNDING_MS: i64 = 2000;

/// The detail of a missing failover.
#[derive(Clone)]
pub(crate) struct Vacancy {
    pub(crate) master: NodeIx,
    pub(crate) place: Place,
    /// When the master failed, in ns.
    pub(crate) failed_ns: u64,
    /// The replicas that could have replaced it.
    pub(crate) candidates: Vec<Candidate>,
}

#[derive(Clone)]
pub(crate) struct Candidate {
    pub(crate) place: Place,
    /// Set if it considers its data too old.
    pub(crate) refusal: Option<Refusal>,
    /// How much younger than the limit its data was then, at least, in ns.
    pub(crate) premature_ns: u64,
    /// Until when the replica certainly got the master's stream, in ns; `None` if its link was down when the master failed.
    fed_ns: Option<u64>,
}

#[derive(Clone)]
struct FailedMaster {
    place: Place,
    epoch: Epoch,
    /// The master's slots that no other node has taken.
    slots: SlotSet,
    since_ns: u64,
    /// Since when faults may have held up its replication stream, in ns. A replica can take a silent link for up.
    silent_since_ns: u64,
    /// When a node last added the master or a replica of it to its table, in ns. It could neither report nor vote before.
    introduced_ns: u64,
    /// The replicas whose replication link was up when it failed.
    linked: Vec<Place>,
    once: Once,
}

#[derive(Clone, Default)]
pub(crate) struct FailoverInTime {
    cases: LiteMap<NodeIx, FailedMaster>,
    link_ages: LinkAges,
}

impl Invariant for FailoverInTime {
    fn begin(&mut self, scene: Scene<'_>) {
        self.link_ages.begin(scene);
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        self.link_ages.observe(place, record, scene);
        match record.event {
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } | Event::Paused => {
                self.open(place, scene)
            }
            Event::Started { node, .. } => {
                self.cases.remove(&node);
                self.cases.iter_mut().for_each(|(_, case)| case.linked.retain(|it| *it != place));
            }
            Event::Resumed => self.cases.retain(|master, _| Some(*master) != scene.facts.identity(place)),
            Event::NodeAdded { node, .. } => {
                let master = scene.find_running(node).and_then(|(_, it)| master_of(it)).unwrap_or(node);
                self.cases.entry(master).and_modify(|case| case.introduced_ns = record.at_ns);
            }
            Event::Promoted { .. } => self.close_replaced(scene),
            Event::CannotFailover { why: CannotFailover::DataAge { limit_ms, .. } } => {
                self.judge_refusal(place, limit_ms, scene, findings);
            }
            _ => (),
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        self.cases.values().filter_map(|case| case.due_ns(self.cases.len(), facts)).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.close_replaced(scene);
        let shards = self.cases.len();
        for (master, case) in self.cases.iter_mut() {
            if case.due_ns(shards, scene.facts).is_some_and(|due_ns| due_ns <= scene.now_ns) {
                case.once.close(case.start_ns(scene.facts));
                case.judge(*master, &self.link_ages, scene, findings);
            }
        }
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        self.cases.values().any(|case| case.once.is_open(case.start_ns(facts)))
    }
}

impl FailoverInTime {
    fn open(&mut self, place: Place, scene: Scene<'_>) {
        let Some(claim) = scene.facts.claims.of(place).filter(|claim| claim.owns_slots()) else { return };
        let linked = replicas(claim.node, scene).filter(|(_, node)| node.replication_up());
        let case = FailedMaster {
            place,
            epoch: claim.epoch,
            slots: claim.slots.clone(),
            since_ns: scene.now_ns,
            silent_since_ns: scene.facts.disturbances.troubled_since_ns(scene.now_ns),
            introduced_ns: 0,
            linked: linked.map(|(place, _)| place).collect(),
            once: Once::default(),
        };
        self.cases.entry(claim.node).or_insert(case);
        self.close_replaced(scene);
    }

    fn close_replaced(&mut self, scene: Scene<'_>) {
        for (master, case) in self.cases.iter_mut() {
            case.slots = untaken(*master, case.epoch, &case.slots, scene);
        }
        self.cases.retain(|_, case| !case.slots.is_empty());
    }

    /// Checks that a replica which considers its data too old has not been in sync more recently than it allows.
    fn judge_refusal(&self, place: Place, limit_ms: i64, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(settings) = scene.world.node(place).map(NodeView::settings) else { return };
        let has_no_limit = settings.cluster_replica_validity_factor == 0;
        let (objection, case) = match self.link_ages.greatest_age_ms(place, scene) {
            _ if has_no_limit => (
                "cluster-replica-validity-factor 0 allows any age".to_owned(),
                "cluster-replica-validity-factor # allows any age",
            ),
            // The time that detecting the failure takes does not count (EL-3).
            Some(age_ms) if age_ms - settings.cluster_node_timeout + ROUNDING_MS < limit_ms => (
                format!("its replication link was up {age_ms} ms ago, and one node timeout does not count"),
                "its replication link was up # ms ago, and one node timeout does not count",
            ),
            _ => return,
        };
        let text = format!(
            "{} starts no election because it takes its data for older than {limit_ms} ms, but {objection}.",
            scene.place_name(place)
        );
        let case = format!("N starts no election because it takes its data for older than # ms, but {case}.");
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case(case));
    }
}

impl FailedMaster {
    fn start_ns(&self, facts: &Facts) -> u64 {
        self.since_ns.max(self.introduced_ns).max(facts.disturbances.disturbed_ns())
    }

    fn due_ns(&self, failed_shards: usize, facts: &Facts) -> Option<u64> {
        let ranks = self.linked.len().saturating_sub(1) as u64;
        self.once.due_ns(facts, self.start_ns(facts), facts.timing.failover(failed_shards as u64, ranks))
    }

    fn judge(&self, master: NodeIx, link_ages: &LinkAges, scene: Scene<'_>, findings: &mut dyn Findings) {
        let able = replicas(master, scene).filter(|(place, _)| reaches_enough_voters(*place, master, scene));
        let candidate = |(place, node)| {
            let fed_ns = self.linked.contains(&place).then_some(self.silent_since_ns);
            Candidate::new(place, node, fed_ns, link_ages.refusal(place).cloned())
        };
        let candidates: Vec<_> = able.map(candidate).collect();
        let (why, case) = match candidates.iter().find(|it| it.refusal.is_none() || it.premature_ns > 0) {
            Some(able) => (
                format!("{} could have replaced it", scene.place_name(able.place)),
                "N could have replaced it",
            ),
            None if candidates.is_empty() => return,
            None => (
                "its replicas cannot start an election, because their data is too old".to_owned(),
                "its replicas cannot start an election, because their data is too old",
            ),
        };
        let name = scene.place_name(self.place);
        let text = format!("{name} failed and no replica has taken its slots in time; {why}.");
        let case = format!("N failed and no replica has taken its slots in time; {case}.");
        let places: Vec<_> = candidates.iter().map(|it| it.place).chain([self.place]).collect();
        let vacancy = Vacancy { master, place: self.place, failed_ns: self.since_ns, candidates };
        let epoch = self.epoch;
        findings.report_slots(scene, self.slots.clone(), &|slot: Slot| {
            let persists = move |scene: Scene<'_>| {
                !untaken(master, epoch, &SlotSet::range(slot, slot), scene).is_empty()
            };
            let violation = Violation::new(&DESCRIPTION, places.clone(), text.clone()).in_case(&case);
            violation.overdue(self.start_ns(scene.facts), persists).with(vacancy.clone())
        });
    }
}

impl Candidate {
    fn new(place: Place, node: &dyn NodeView, fed_ns: Option<u64>, refusal: Option<Refusal>) -> Candidate {
        let premature_ms = refusal.as_ref().zip(fed_ns).map_or(0, |(refusal, fed_ns)| {
            let passed_ms = (refusal.record.at_ns.saturating_sub(fed_ns) / 1_000_000).cast_signed();
            // The age counts from the master's last data, which may be one replication PING before its failure (EL-3).
            let idle_ms = node.settings().repl_ping_replica_period.saturating_mul(1000);
            refusal.limit_ms - passed_ms - idle_ms - ROUNDING_MS
        });
        let premature_ns = premature_ms.max(0).unsigned_abs().saturating_mul(1_000_000);
        Candidate { place, refusal, premature_ns, fed_ns }
    }

    /// The candidate as it is now. A violation is examined again when its explanation ends, and by then the candidate may
    /// have found its data too old. The cluster has been undisturbed since `quiet_since_ns`.
    pub(crate) fn at_present(&self, node: &dyn NodeView, quiet_since_ns: u64, scene: Scene<'_>) -> Candidate {
        let refusal = self.refusal.clone().or_else(|| Refusal::since(self.place, quiet_since_ns, scene));
        Candidate::new(self.place, node, self.fed_ns, refusal)
    }
}

/// Returns those of a master's slots that no other node claims with at least its epoch.
fn untaken(master: NodeIx, epoch: Epoch, slots: &SlotSet, scene: Scene<'_>) -> SlotSet {
    let rivals =
        scene.facts.claims.owning().filter(|(_, claim)| claim.node != master && claim.epoch >= epoch);
    rivals
        .filter(|(_, claim)| !claim.slots.is_disjoint(slots))
        .fold(slots.clone(), |left, (_, claim)| left.without(&claim.slots))
}

/// The running replicas of a master that may start an election.
fn replicas(master: NodeIx, scene: Scene<'_>) -> impl Iterator<Item = (Place, &dyn NodeView)> {
    scene.all_running().filter(move |(_, node)| {
        master_of(*node) == Some(master) && !is_master(*node) && !is_told_not_to_elect(*node)
    })
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    fn data_age(limit_ms: i64) -> Event {
        Event::CannotFailover { why: CannotFailover::DataAge { age_ms: 1 << 40, limit_ms } }
    }

    #[test]
    fn el_18_a_new_owner_in_time() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.advance(9 * SECOND);
        assert!(bench.unjudged("L4"));
        bench.promote(PromotionCause::Election, 3, 0, 9);
        assert_eq!(bench.broken_after(120 * SECOND, "L4"), 0);
        assert!(!bench.unjudged("L4"));
    }

    #[test]
    fn el_6_no_new_owner_is_found_at_the_bound() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        assert_eq!(bench.broken_after(58 * SECOND, "L4"), 0);
        assert_eq!(bench.known_after(SECOND, "L4"), [None]);
    }

    #[test]
    fn without_replica_or_majority_nothing_is_promised() {
        let mut bench = CheckBench::new(3, 0);
        bench.crash(0);
        assert_eq!(bench.broken_after(300 * SECOND, "L4"), 0);

        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.crash(1);
        assert_eq!(bench.broken_after(300 * SECOND, "L4"), 0);
    }

    #[test]
    fn every_slot_needs_a_new_owner() {
        let mut bench = CheckBench::new(3, 3);
        let first = Slot::new(0).expect("a slot");
        bench.crash(0);
        bench.world.places[1].node.peer_mut(node(1)).slots.insert(first);
        bench.event(1, moved(0, 1, 2, false));
        assert_eq!(bench.known_after(300 * SECOND, "L4"), [None]);
    }

    #[test]
    fn a_restarted_replica_that_does_not_refuse_has_to_take_over() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(3);
        bench.crash(0);
        bench.restart(3);
        assert_eq!(bench.known_after(300 * SECOND, "L4"), [None]);
    }

    #[test]
    fn el_4_old_data_does_not_matter_while_no_majority_could_vote() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.crash(1);
        bench.advance(60 * SECOND);
        bench.event(3, data_age(50_000));
        assert_eq!(bench.broken_after(300 * SECOND, "L4"), 0);
    }

    #[test]
    fn el_5_a_replica_that_was_connected_may_not_call_its_data_old_at_once() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.advance(9 * SECOND);
        bench.event(3, data_age(60_000));
        assert_eq!(bench.known("L4"), [None], "the refusal");
        assert_eq!(bench.known_after(300 * SECOND, "L4"), [None, None], "and the missing failover");
    }

    #[test]
    fn el_5_data_cannot_be_older_than_the_last_sync() {
        for (passed_s, broken) in [(10, 1), (62, 1), (64, 0)] {
            let mut bench = CheckBench::new(3, 3);
            bench.advance(passed_s * SECOND);
            bench.event(3, data_age(60_000));
            assert_eq!(bench.broken("L4"), broken, "{passed_s}");
        }
    }

    #[test]
    fn el_3_the_age_counts_from_the_last_data_before_time_0() {
        for (heard_ms, passed_s, broken) in [(0, 56, 1), (-8_000, 56, 0), (-8_000, 54, 1)] {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[3].node.master_heard_ms = Some(heard_ms);
            bench.checks = crate::Checks::new(crate::Setup::default());
            bench.checks.tick(&bench.world);
            bench.advance(passed_s * SECOND);
            bench.event(3, data_age(60_000));
            assert_eq!(bench.broken("L4"), broken, "{heard_ms} {passed_s}");
        }
    }

    #[test]
    fn el_3_the_age_counts_from_the_loss_of_the_link() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(100 * SECOND);
        bench.event(3, Event::ReplicationDown { why: ReplicationDown::Lost });
        bench.advance(10 * SECOND);
        bench.event(3, data_age(60_000));
        assert_eq!(bench.broken("L4"), 1);
    }
}
