//! L4: the slots of a failed master get a new owner.
//!
//! A case starts when a master with slots stops responding. It includes the replicas that could take over: running,
//! connected to the master, allowed to start an election. It ends when another node claims the slots or the master is
//! back. If no such replica reaches a majority of the masters with slots, nothing is required. If all replicas are
//! blocked by the age of their data, the finding is a known weakness (W-EL-11). A replica that is blocked by an age
//! which its data cannot have is reported at once.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::{CannotFailover, VoteDenied};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Gather, NodeFlags, NodeIx, Slot};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::own_role::master_of;
use crate::facts::unowned::UnassignReason;
use crate::invariant::Invariant;
use crate::known;
use crate::liveness::once::Once;
use crate::liveness::quorum::reaches_enough_voters;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

mod link_ages;
mod requests;

use link_ages::LinkAges;
use requests::VoteRequests;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L4",
    name: "failover",
    kind: FindingKind::Liveness,
    sentence: "A replica takes over the slots of a failed master in time, if a connected replica and a \
        majority of the masters with slots are up. The limit is that of L3 + 1 s + 1 s per rank + one \
        election retry (4 node timeouts, at least 4 s) per failed shard, and one more retry.",
    rules: &["EL-1", "EL-6", "EL-8", "EL-11", "EL-14", "EL-24"],
    weaknesses: &[
        known::MISSED_EPOCH,
        known::SHARDS_COLLIDE,
        known::SIBLINGS_COLLIDE,
        known::RANK_ONLY_DELAYS,
        known::DATA_TOO_OLD,
        known::EMPTY_FILE,
        known::RELEASED_SLOTS,
        known::CLOCK_JUMP,
        known::STALE_VOTES,
    ],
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
        EventKind::VoteDenied,
        EventKind::ReplicationUp,
        EventKind::ReplicationDown,
        EventKind::Reconfigured,
        EventKind::ClockJumped,
        EventKind::NodeAdded,
    ],
};

/// Data ages are measured in whole seconds; the error in ms (EL-3).
const ROUNDING_MS: i64 = 2000;

/// A failed master and its possible successors.
#[derive(Clone)]
struct FailedMaster {
    place: Place,
    since_ns: u64,
    /// Since when faults may have held up its replication stream, in ns. A replica can take a silent link for up.
    silent_since_ns: u64,
    /// When a node last added the master or a candidate to its table, in ns. It could neither report nor vote before.
    introduced_ns: u64,
    first_slot: Slot,
    candidates: BTreeSet<NodeIx>,
    /// Replicas that consider their data too old, and since when, in ns.
    too_old: LiteMap<NodeIx, u64>,
    /// Candidates that consider their data too old after a jump of their clock (W-FD-07).
    aged_by_clock: BTreeSet<NodeIx>,
    once: Once,
}

/// Shards without a master.
#[derive(Clone, Default)]
pub(crate) struct FailoverInTime {
    cases: LiteMap<NodeIx, FailedMaster>,
    /// The vote requests since there have been cases.
    requests: VoteRequests,
    link_ages: LinkAges,
}

impl Invariant for FailoverInTime {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn begin(&mut self, scene: Scene<'_>) {
        self.link_ages.begin(scene);
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        self.link_ages.observe(place, &record.event, scene);
        match record.event {
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } | Event::Paused => {
                self.open(place, record.at_ns, scene);
            }
            Event::Started { node, .. } => {
                self.cases.remove(&node);
            }
            Event::NodeAdded { node, .. } => {
                let concerned = self
                    .cases
                    .iter_mut()
                    .filter(|(master, case)| **master == node || case.candidates.contains(&node));
                concerned.for_each(|(_, case)| case.introduced_ns = record.at_ns);
            }
            Event::Resumed => self.cases.retain(|_, case| case.place != place),
            Event::Promoted { .. } => self.cases.retain(|master, case| !is_replaced(*master, case, scene)),
            Event::CannotFailover { why: CannotFailover::DataAge { limit_ms, .. } } => {
                self.judge_refusal(place, limit_ms, scene, findings);
                self.data_age(place, limit_ms, record.at_ns, scene);
            }
            Event::ElectionStarted { epoch, .. } if !self.cases.is_empty() => {
                let me = scene.facts.identity(place);
                let version = scene.world.node(place).map(|node| node.version()).unwrap_or_default();
                me.into_iter().for_each(|me| self.requests.note(me, epoch, record.at_ns, version));
            }
            Event::VoteDenied {
                candidate,
                why:
                    VoteDenied::AlreadyVoted { .. } | VoteDenied::TooSoon { .. } | VoteDenied::OldEpoch { .. },
            } => self.requests.note_refusal(candidate),
            _ => (),
        }
        if self.cases.is_empty() {
            self.requests.clear();
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        self.cases.values().filter_map(|case| self.case_due_ns(case, facts)).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.cases.retain(|master, case| !is_replaced(*master, case, scene));
        let is_due =
            |case: &FailedMaster| self.case_due_ns(case, scene.facts).is_some_and(|due| due <= scene.now_ns);
        let due: Vec<NodeIx> =
            self.cases.iter().filter(|(_, case)| is_due(case)).map(|(master, _)| *master).collect();
        for master in due {
            let case = &self.cases[&master];
            self.judge_case(master, case, scene, findings);
            let start_ns = start(case, scene.facts);
            self.cases.entry(master).and_modify(|case| case.once.close(start_ns));
        }
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        self.cases.values().any(|case| case.once.is_open(start(case, facts)))
    }
}

fn start(case: &FailedMaster, facts: &Facts) -> u64 {
    case.since_ns.max(case.introduced_ns).max(facts.disturbances.disturbed_ns())
}

/// Whether another node now claims the slots of a failed master.
fn is_replaced(master: NodeIx, case: &FailedMaster, scene: Scene<'_>) -> bool {
    scene.facts.claims.owner_of(case.first_slot).is_some_and(|(_, claim)| claim.node != master)
}

impl FailoverInTime {
    fn open(&mut self, place: Place, at_ns: u64, scene: Scene<'_>) {
        let Some(claim) = scene.facts.claims.of(place).filter(|claim| claim.owns_slots()) else { return };
        let Some(first_slot) = claim.slots.iter().next() else { return };
        if scene.facts.claims.owner_of(first_slot).is_none_or(|(_, owner)| owner.node != claim.node) {
            return;
        }
        let candidates =
            scene.all_running().filter(|(_, node)| may_follow(*node, claim.node)).map(|(_, node)| node.me());
        let case = FailedMaster {
            place,
            since_ns: at_ns,
            silent_since_ns: scene.facts.disturbances.troubled_since_ns(at_ns),
            introduced_ns: 0,
            first_slot,
            candidates: candidates.gather(),
            too_old: LiteMap::new(),
            aged_by_clock: BTreeSet::new(),
            once: Once::default(),
        };
        let silent_since_ns = self.cases.entry(claim.node).or_insert(case).silent_since_ns;
        // The master may have been cut off before it failed.
        for (replica, limit_ms) in self.link_ages.too_old_since(silent_since_ns) {
            if scene.running(replica).and_then(master_of) == Some(claim.node) {
                self.data_age(replica, limit_ms, at_ns, scene);
            }
        }
    }

    /// Checks that a replica which considers its data too old has not been in sync more recently than it allows.
    fn judge_refusal(&self, place: Place, limit_ms: i64, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(settings) = scene.world.node(place).map(NodeView::settings) else { return };
        let has_no_limit = settings.cluster_replica_validity_factor == 0;
        let objection = match self.link_ages.greatest_age_ms(place, scene) {
            _ if has_no_limit => "cluster-replica-validity-factor 0 allows any age".to_owned(),
            // The time that detecting the failure takes does not count (EL-3).
            Some(age_ms) if age_ms - settings.cluster_node_timeout + ROUNDING_MS < limit_ms => {
                format!("its replication link was up {age_ms} ms ago, and one node timeout does not count")
            }
            _ => return,
        };
        let text = format!(
            "{} starts no election because it takes its data for older than {limit_ms} ms, but {objection}.",
            scene.place_name(place)
        );
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text));
    }

    /// Notes that a replica considers its data too old. This is accepted if enough time has passed since its master
    /// failed or was cut off, or if it was not connected then.
    fn data_age(&mut self, place: Place, limit_ms: i64, at_ns: u64, scene: Scene<'_>) {
        let Some(node) = scene.running(place) else { return };
        let Some(master) = master_of(node) else { return };
        let Some(case) = self.cases.get_mut(&master) else { return };
        let passed_ms = (at_ns.saturating_sub(case.silent_since_ns) / 1_000_000) as i64;
        // The age counts from the master's last data, which may be one replication PING before its failure (EL-3).
        let idle_ms = node.settings().repl_ping_replica_period.saturating_mul(1000);
        if !case.candidates.contains(&node.me()) || passed_ms + idle_ms + ROUNDING_MS >= limit_ms {
            case.candidates.remove(&node.me());
            case.too_old.entry(node.me()).or_insert(at_ns);
        } else if scene.facts.disturbances.jumped(&[place], at_ns, (passed_ms + idle_ms) as u64 * 1_000_000) {
            case.aged_by_clock.insert(node.me());
        }
    }

    fn case_due_ns(&self, case: &FailedMaster, facts: &Facts) -> Option<u64> {
        let ranks = case.candidates.len().saturating_sub(1) as u64;
        let bound_ns = facts.timing.failover(self.cases.len() as u64, ranks);
        case.once.due_ns(facts, start(case, facts), bound_ns)
    }

    fn judge_case(&self, master: NodeIx, case: &FailedMaster, scene: Scene<'_>, findings: &mut dyn Findings) {
        let able: Vec<(Place, &dyn NodeView)> = case
            .candidates
            .iter()
            .filter_map(|candidate| scene.find_running(*candidate))
            .filter(|(place, node)| {
                scene.facts.awake_since(*place) <= case.since_ns
                    && follows(*node, master)
                    && !node.settings().cluster_replica_no_failover
                    && reaches_enough_voters(*place, master, scene)
            })
            .collect();
        let could_stand = |node: &NodeIx| {
            let running = scene.find_running(*node);
            running.is_some_and(|(place, node)| {
                follows(node, master) && reaches_enough_voters(place, master, scene)
            })
        };
        let (known_as, why) = match able.first() {
            Some((place, _)) => (
                self.explain(master, case, &able, scene),
                format!("{place} could have replaced it", place = scene.place_name(*place)),
            ),
            None if case.too_old.keys().any(could_stand) => {
                let why = "its replicas cannot start an election, because their data is too old".to_owned();
                let known_as =
                    self.collision(master, case, scene).or_else(|| why_too_old(master, case, scene));
                let replicas = scene.places_of(case.too_old.keys().copied());
                (known_as.or_else(|| self.clock_jump(replicas, scene)), why)
            }
            None => return,
        };
        let text = format!(
            "{} failed and no replica has taken its slots in time; {why}.",
            scene.place_name(case.place)
        );
        let places = able.iter().map(|(place, _)| *place).chain([case.place]).collect();
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }

    /// The known weakness behind a missing failover.
    fn explain(
        &self,
        master: NodeIx,
        case: &FailedMaster,
        able: &[(Place, &dyn NodeView)],
        scene: Scene<'_>,
    ) -> Option<&'static str> {
        let owners = scene.facts.claims.true_owners();
        if able.iter().all(|(_, candidate)| has_missed_epoch(*candidate, master, scene)) {
            return Some(known::MISSED_EPOCH);
        }
        if able.iter().all(|(_, candidate)| case.aged_by_clock.contains(&candidate.me())) {
            return Some(known::CLOCK_JUMP);
        }
        // A winner whose epoch is too low is demoted again, and has not synced since (EL-4).
        let has_won_in_vain = |(place, _): &(Place, &dyn NodeView)| {
            scene.facts.counted_votes.has_outdated_win(*place)
                && scene.facts.disturbances.was_promoted_since(*place, case.since_ns)
        };
        if able.iter().all(has_won_in_vain) {
            return Some(known::STALE_VOTES);
        }
        // A replica does not stand for a master that has no slots in its view (EL-2).
        let has_released_slots = |(place, candidate): &(Place, &dyn NodeView)| {
            candidate.peer(master).is_some_and(|seen| seen.slots.is_empty())
                && scene.facts.unowned.why_unassigned(*place, case.first_slot)
                    == Some(UnassignReason::Released)
        };
        if able.iter().all(has_released_slots) {
            return Some(known::RELEASED_SLOTS);
        }
        // It is never marked FAIL: its address is unset since another node answered there, so no node pings it
        // (NC-5).
        let marks =
            |view: &dyn NodeView| view.peer(master).is_some_and(|seen| seen.flags.any(NodeFlags::FAIL));
        let marking_voters = owners.iter().filter(|owner| scene.running(**owner).is_some_and(marks)).count();
        let is_marked =
            marking_voters > owners.len() / 2 && able.iter().any(|(_, candidate)| marks(*candidate));
        if scene.facts.vanished.contains(&master) && !is_marked {
            return Some(known::EMPTY_FILE);
        }
        if let Some(collision) = self.collision(master, case, scene) {
            return Some(collision);
        }
        self.clock_jump(able.iter().map(|(place, _)| *place).collect(), scene)
    }

    /// The known weakness by which a clock of these replicas or of a voter has delayed the election.
    fn clock_jump(&self, replicas: Vec<Place>, scene: Scene<'_>) -> Option<&'static str> {
        let concerned = [replicas, scene.facts.claims.true_owners()].concat();
        let window_ns = scene.facts.timing.failover(self.cases.len() as u64, 0);
        scene.facts.disturbances.jumped(&concerned, scene.now_ns, window_ns).then_some(known::CLOCK_JUMP)
    }

    /// The known weakness by which its candidates lost votes, including candidates whose data has become too old
    /// meanwhile.
    fn collision(&self, master: NodeIx, case: &FailedMaster, scene: Scene<'_>) -> Option<&'static str> {
        let is_mine = |rival| case.candidates.contains(&rival) || case.too_old.contains_key(&rival);
        // A replica that some voters have forgotten cannot win, but it takes the votes of the others from its siblings.
        let can_win = |node| {
            scene.find_running(node).is_none_or(|(place, _)| reaches_enough_voters(place, master, scene))
        };
        // Since the last fault. If there was no request since, for example because the data became too old meanwhile,
        // since the start.
        let since_fault = self.requests.collision(is_mine, can_win, start(case, scene.facts));
        since_fault.or_else(|| self.requests.collision(is_mine, can_win, case.since_ns))
    }
}

/// The known weakness by which no replica was elected before its data became too old. The age itself explains only
/// replicas that never had a chance: they were disconnected when their master failed, as after a restart, or the quiet
/// period was too short.
fn why_too_old(master: NodeIx, case: &FailedMaster, scene: Scene<'_>) -> Option<&'static str> {
    let ranks = case.too_old.len().saturating_sub(1) as u64;
    let had_time = start(case, scene.facts) + scene.facts.timing.first_election(ranks);
    let mut had_a_chance = case.too_old.iter().filter(|(_, at_ns)| **at_ns > had_time).peekable();
    if had_a_chance.peek().is_none() {
        return Some(known::DATA_TOO_OLD);
    }
    let was_refused =
        |node| scene.find_running(node).is_some_and(|(_, it)| has_missed_epoch(it, master, scene));
    had_a_chance.all(|(node, _)| was_refused(*node)).then_some(known::MISSED_EPOCH)
}

/// Whether the voters that know a greater epoch of the master refuse a candidate, and the others are no majority. One
/// voter that answers with an UPDATE ends that (DV-43).
fn has_missed_epoch(candidate: &dyn NodeView, master: NodeIx, scene: Scene<'_>) -> bool {
    let epoch_of_master = |view: &dyn NodeView| view.peer(master).map(|seen| seen.config_epoch);
    let owners = scene.facts.claims.true_owners();
    let voters = owners.iter().filter_map(|owner| scene.running(*owner));
    let (willing, refusing): (Vec<_>, Vec<_>) =
        voters.partition(|voter| epoch_of_master(*voter) <= epoch_of_master(candidate));
    willing.len() <= owners.len() / 2
        && !refusing.is_empty()
        && refusing.iter().all(|voter| known::is_in(known::MISSED_EPOCH, voter.version()))
}

/// Whether a node is a connected replica of this master that may start an election.
fn may_follow(node: &dyn NodeView, master: NodeIx) -> bool {
    follows(node, master) && node.replication_up() && !node.settings().cluster_replica_no_failover
}

fn follows(node: &dyn NodeView, master: NodeIx) -> bool {
    node.peer(node.me())
        .is_some_and(|myself| myself.flags.any(NodeFlags::SLAVE) && myself.master == Some(master))
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::{PromotionCause, ReplicationDown};
    use rcsim_protocol::Epoch;

    use super::*;
    use crate::testing::{CheckBench, SECOND, node, promoted};

    fn data_age(limit_ms: i64) -> Event {
        Event::CannotFailover { why: CannotFailover::DataAge { age_ms: 1 << 40, limit_ms } }
    }

    #[test]
    fn el_18_a_new_owner_in_time() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.advance(9 * SECOND);
        assert!(bench.unjudged("L4"));
        bench.world.take_over(3, 0, Epoch(9));
        bench.event(3, promoted(PromotionCause::Election, 0, 9));
        bench.advance(120 * SECOND);
        assert_eq!(bench.broken("L4"), 0);
        assert!(!bench.unjudged("L4"));
    }

    #[test]
    fn el_6_no_new_owner_is_found_at_the_bound() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.advance(58 * SECOND);
        assert_eq!(bench.broken("L4"), 0);
        bench.advance(SECOND);
        assert_eq!(bench.known("L4"), [None]);
    }

    #[test]
    fn without_replica_or_majority_nothing_is_promised() {
        let mut bench = CheckBench::new(3, 0);
        bench.crash(0);
        bench.advance(300 * SECOND);
        assert_eq!(bench.broken("L4"), 0);

        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.crash(1);
        bench.advance(300 * SECOND);
        assert_eq!(bench.broken("L4"), 0);
    }

    #[test]
    fn el_4_a_restarted_replica_is_blocked_and_known() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(3);
        bench.crash(0);
        bench.restart(3);
        bench.event(3, data_age(60_000));
        bench.advance(300 * SECOND);
        assert_eq!(bench.known("L4"), [Some(known::DATA_TOO_OLD)]);
    }

    #[test]
    fn el_4_old_data_does_not_matter_while_no_majority_could_vote() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.crash(1);
        bench.advance(60 * SECOND);
        bench.event(3, data_age(50_000));
        bench.advance(300 * SECOND);
        assert_eq!(bench.broken("L4"), 0);
    }

    #[test]
    fn el_5_a_replica_that_was_connected_may_not_call_its_data_old_at_once() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.advance(9 * SECOND);
        bench.event(3, data_age(60_000));
        assert_eq!(bench.known("L4"), [None], "the refusal");
        bench.advance(300 * SECOND);
        assert_eq!(bench.known("L4"), [None, None], "and the missing failover");
    }

    #[test]
    fn el_17_and_24_candidates_that_take_each_others_votes_are_known() {
        let denied = |candidate| Event::VoteDenied {
            candidate: node(candidate),
            why: VoteDenied::AlreadyVoted { epoch: Epoch(7) },
        };
        // The nodes 5 and 10 replicate the first master, node 6 the second.
        for (rivals, expected) in [([5, 6], known::SHARDS_COLLIDE), ([5, 10], known::SIBLINGS_COLLIDE)] {
            let mut bench = CheckBench::new(5, 6);
            bench.crash(0);
            if rivals[1] == 6 {
                bench.crash(1);
            }
            bench.advance(9 * SECOND);
            for candidate in rivals {
                bench.event(candidate, Event::ElectionStarted { epoch: Epoch(7), manual: false });
                bench.event(2, denied(candidate));
            }
            bench.advance(300 * SECOND);
            assert!(bench.known("L4").iter().all(|known| *known == Some(expected)), "{rivals:?}");
            assert!(bench.broken("L4") > 0);
        }
    }

    #[test]
    fn el_5_data_that_became_too_old_in_collisions_are_known_by_those() {
        for (refused, expected) in [(true, Some(known::SIBLINGS_COLLIDE)), (false, None)] {
            let mut bench = CheckBench::new(5, 6);
            bench.crash(0);
            bench.advance(9 * SECOND);
            for candidate in [5, 10] {
                bench.event(candidate, Event::ElectionStarted { epoch: Epoch(7), manual: false });
                let denied = VoteDenied::AlreadyVoted { epoch: Epoch(7) };
                if refused {
                    bench.event(2, Event::VoteDenied { candidate: node(candidate), why: denied });
                }
            }
            bench.advance(45 * SECOND);
            bench.event(5, data_age(50_000));
            bench.event(10, data_age(50_000));
            bench.advance(300 * SECOND);
            assert_eq!(bench.known("L4"), [expected], "{refused}");
        }
    }

    #[test]
    fn nc_5_a_master_whose_place_is_another_node_now_is_never_missed() {
        let mut bench = CheckBench::new(3, 3);
        bench.crash(0);
        bench.rename(0, 20);
        bench.world.places[0].node.release_slots();
        bench.event(0, Event::Started { node: node(20), fresh: true });
        bench.advance(300 * SECOND);
        assert_eq!(bench.known("L4"), [Some(known::EMPTY_FILE)]);
    }

    #[test]
    fn el_14_6_a_missed_epoch_is_known() {
        let mut bench = CheckBench::new(3, 3);
        for voter in [1, 2] {
            bench.world.places[voter].node.peers.get_mut(&node(0)).expect("a peer").config_epoch = Epoch(8);
        }
        bench.crash(0);
        bench.advance(300 * SECOND);
        assert_eq!(bench.known("L4"), [Some(known::MISSED_EPOCH)]);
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
    fn el_3_the_age_counts_from_the_loss_of_the_link() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(100 * SECOND);
        bench.event(3, Event::ReplicationDown { why: ReplicationDown::Lost });
        bench.advance(10 * SECOND);
        bench.event(3, data_age(60_000));
        assert_eq!(bench.broken("L4"), 1);
    }
}
