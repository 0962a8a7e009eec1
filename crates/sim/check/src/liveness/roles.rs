//! L6: every replica replicates a running master with slots directly, and a replaced master becomes a replica of its
//! successor.
//!
//! Left out: replicas of a dead master without a successor (see L4), and masters that never had slots, or whose last
//! slots a command has deleted.

use std::collections::BTreeSet;

use rcsim_observe::reason::{BindCause, Departure};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::facts::Facts;
use crate::facts::group::groups;
use crate::invariant::once::{convergence_bound, settling};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, InvariantInfo, Scene, Scope, SettledState, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L6",
    name: "roles settle",
    kind: FindingKind::Liveness,
    sentence: "Every replica directly replicates a live master with slots, and a master that has lost or given \
        away its last slot has become a replica, within the limit of L1 + a cron period. With \
        cluster-allow-replica-migration no, a master that gives its last slot away may stay a master.",
    rules: &["SO-9", "SO-10", "PK-14", "MIG-6"],
    cost: Cost::PerQuietTime,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::Promoted),
        Observable::Event(EventKind::Reconfigured),
    ],
    events: &[EventKind::SlotsMoved, EventKind::Promoted, EventKind::NodeRemoved],
    examines: Examines::Replicas,
    scope: Scope::AllMembers,
    effect: "the roles of masters and replicas did not settle in time",
    evidence: Evidence::LastOfShard(&[
        &[EventKind::Reconfigured, EventKind::Promoted, EventKind::SlotsMoved],
        &[EventKind::Started],
    ]),
    section: "Recovery after a failure",
    manual: MANUAL,
};

const MANUAL: &str = "\
Within **the limit of L1 plus one cron period**, every replica directly replicates a running master with slots. A
replaced master becomes a replica of its successor. A master that gives away its last slot with CLUSTER SETSLOT becomes
a replica too, unless `cluster-allow-replica-migration` is off. Replicas of a dead master without a successor fall under
[L4](#L4) instead.

A Valkey replica that can replace its dead master without slots also gets the time of a failover
(`election-without-slots`). No replica has to follow a successor that does not answer either (`silent-successor`).";

/// What is wrong with the role of a node: the detail of a violation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum WrongRole {
    /// The node is a master that has lost its last slot.
    Emptied,
    /// The node is a replica without a master.
    Masterless,
    /// The node's master is a replica.
    FollowsReplica(NodeIx),
    /// The node's master is dead, and other nodes claim all its slots.
    FollowsReplaced(NodeIx),
    /// The node's master is dead and had no slots, or its host has a new node ID.
    FollowsGone(NodeIx),
}

#[derive(Clone, Default)]
pub(crate) struct Roles {
    /// Nodes whose last loss of slots obliges them to follow the new owner, if they have none left.
    dispossessed: BTreeSet<NodeIx>,
}

impl SettledState for Roles {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some((_, node)) = scene.node_of(record) else { return };
        let must_follow = match record.event {
            // The node has been a replica since it lost its slots, or an operator wants it to be an empty master.
            Event::Promoted { .. } | Event::NodeRemoved { why: Departure::Reset, .. } => false,
            Event::SlotsMoved { from, to, cause, .. } if from == Some(node.me()) => {
                let is_given = cause == BindCause::Command && must_follow_receiver(node);
                to.is_some() && (is_given || matches!(cause, BindCause::Claim | BindCause::Update))
            }
            _ => return,
        };
        _ = if must_follow {
            self.dispossessed.insert(node.me())
        } else {
            self.dispossessed.remove(&node.me())
        };
    }

    fn bound_ns(&self, facts: &Facts) -> u64 {
        convergence_bound(facts) + facts.timing.cron_ns
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (place, node) in groups(scene).into_iter().flat_map(|group| group.members) {
            let is_dispossessed = self.dispossessed.contains(&node.me());
            let Some(role) = WrongRole::of(place, is_dispossessed, scene) else { continue };
            let text = format!("{} {}.", scene.place_name(place), role.describe(scene));
            let persists = move |scene: Scene<'_>| WrongRole::of(place, is_dispossessed, scene) == Some(role);
            let violation = Violation::new(&DESCRIPTION, vec![place], text).in_case(role.case()).with(role);
            findings.report(scene, violation.overdue(settling(scene.facts), persists));
        }
    }
}

impl WrongRole {
    fn of(place: Place, is_dispossessed: bool, scene: Scene<'_>) -> Option<WrongRole> {
        let node = scene.running(place)?;
        let claims = &scene.facts.claims;
        let myself = node.peer(node.me())?;
        if !myself.flags.any(NodeFlags::SLAVE) {
            return (is_dispossessed && myself.slots.is_empty()).then_some(WrongRole::Emptied);
        }
        let Some(master) = myself.master else { return Some(WrongRole::Masterless) };
        if let Some((_, leader)) = scene.find_running(master) {
            return leader
                .peer(master)?
                .flags
                .any(NodeFlags::SLAVE)
                .then_some(WrongRole::FollowsReplica(master));
        }
        let has_claim =
            |home: &Place| claims.of(*home).is_some_and(|it| it.node == master && it.owns_slots());
        match scene.world.place_of(master).filter(has_claim) {
            Some(home) => {
                (!claims.true_owners().contains(&home)).then_some(WrongRole::FollowsReplaced(master))
            }
            // If the master has slots in this view, this is a dead shard, which L4 covers.
            None => node
                .peer(master)
                .is_none_or(|it| it.slots.is_empty())
                .then_some(WrongRole::FollowsGone(master)),
        }
    }

    fn describe(self, scene: Scene<'_>) -> String {
        let (master, what) = match self {
            WrongRole::Emptied => return "lost its slots and has not become a replica".to_owned(),
            WrongRole::Masterless => return "is a replica without a master".to_owned(),
            WrongRole::FollowsReplica(master) => (master, "a replica itself"),
            WrongRole::FollowsReplaced(master) => (master, "dead and was replaced"),
            WrongRole::FollowsGone(master) => (master, "gone"),
        };
        format!("replicates {}, which is {what}", scene.name(master))
    }

    fn case(self) -> &'static str {
        match self {
            WrongRole::Emptied => "N lost its slots and has not become a replica.",
            WrongRole::Masterless => "N is a replica without a master.",
            WrongRole::FollowsReplica(_) => "N replicates N, which is a replica itself.",
            WrongRole::FollowsReplaced(_) => "N replicates N, which is dead and was replaced.",
            WrongRole::FollowsGone(_) => "N replicates N, which is gone.",
        }
    }
}

/// Whether a master that has just given slots away by command must become a replica of their receiver (MIG-6).
fn must_follow_receiver(node: &dyn NodeView) -> bool {
    node.settings().cluster_allow_replica_migration
        && !node.has_guessed(EventKind::SlotsMoved)
        && node.peer(node.me()).is_some_and(|myself| myself.slots.is_empty())
}

#[cfg(test)]
mod tests {

    use crate::testing::*;

    #[test]
    fn so_9_settled_roles_are_fine() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(60 * SECOND);
        assert!(!bench.unjudged("L6"));
        assert_eq!(bench.broken("L6"), 0);
    }

    #[test]
    fn so_9_a_replaced_master_does_not_stay_a_master() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[0].node.move_slots(0, 3, Epoch(9));
        bench.event(0, moved(0, 3, 9, false));
        assert_eq!(bench.known_after(60 * SECOND, "L6"), [None]);
    }

    #[test]
    fn a_replica_of_a_dead_master_waits_until_it_is_replaced() {
        let mut bench = CheckBench::new(3, 6);
        bench.crash(0);
        assert_eq!(bench.broken_after(60 * SECOND, "L6"), 0);
        bench.promote(PromotionCause::Election, 3, 0, 9);
        assert_eq!(bench.known_after(120 * SECOND, "L6"), [None]);
    }
}
