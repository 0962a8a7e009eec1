//! L6: every replica replicates a running master with slots directly, and a replaced master becomes a replica of its
//! successor.
//!
//! Left out: replicas of a dead master without a successor (see L4), and masters that never had slots, or whose last
//! slots a command has deleted.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::{BindCause, CannotFailover, Departure, ReconfigureCause};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Change, NodeFlags, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::group::groups;
use crate::facts::own_role::master_of;
use crate::known;
use crate::liveness::once::convergence_bound;
use crate::liveness::settled::SettledState;
use crate::safety::cycles::cause_of_circle;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L6",
    name: "roles settle",
    kind: FindingKind::Liveness,
    sentence: "Every replica directly replicates a live master with slots, and a master that has lost or given \
        away its last slot has become a replica, within the limit of L1 + a cron period, \
        and of L4 if Valkey must replace a dead master without slots.",
    rules: &["SO-9", "SO-10", "PK-14", "MIG-6"],
    weaknesses: &[
        known::SUB_REPLICA,
        known::CIRCLE,
        known::VANISHED_MASTER,
        known::EMPTIED_MASTER,
        known::BACK_TO_THE_DEAD,
        known::FORGOTTEN,
        known::ASSIGNED_BY_HAND,
        known::TORN_FILE,
        known::LYING_DISK,
        known::UNSYNCED_PROMOTION,
    ],
    cost: Cost::PerQuietTime,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::Promoted),
        Observable::Event(EventKind::Reconfigured),
    ],
    events: &[
        EventKind::CannotFailover,
        EventKind::SlotsMoved,
        EventKind::Reconfigured,
        EventKind::Promoted,
        EventKind::NodeRemoved,
    ],
};

/// Roles that have to settle.
#[derive(Clone, Default)]
pub(crate) struct Roles {
    /// Nodes that lost their own slots to another node.
    dispossessed: LiteMap<NodeIx, NewOwner>,
    /// Replicas of a replica that were not redirected by a change of the slot map, although they should have been
    /// (SO-10).
    left_behind: BTreeSet<Place>,
    /// Replicas whose last move was up to a master that had been replaced already (DV-10).
    sent_back: BTreeSet<Place>,
    /// Replicas that a command attached to a master that was replaced, had no slots in their view, or had only the
    /// slots that this command gave it, until they see that master claim slots.
    joined_slotless: BTreeSet<Place>,
    /// Masters that have just given their last slots by command to a dead node without slots, and that node.
    gave_to_dead: LiteMap<Place, NodeIx>,
    /// Pairs of a replica and its master, where the replica last saw the master lose slots through a claim.
    saw_claim: BTreeSet<(Place, NodeIx)>,
    /// Replicas that a setting or the age of their data keeps from an election.
    may_not_stand: BTreeSet<Place>,
    /// Nodes that have moved to another shard. A node that was down then still has their old shard ID (DV-22).
    moved: BTreeSet<NodeIx>,
}

/// The node that took the last slots of a master.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NewOwner {
    /// It has exactly these slots, and is followed regardless of the settings (SO-9).
    OfAll,
    /// It has other slots as well, or may seem to belong to another shard.
    OfMore,
}

/// A problem with a node's role, and the weakness that explains it.
type RoleProblem = (String, Option<&'static str>);

impl SettledState for Roles {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::CannotFailover { why: CannotFailover::DataAge { .. } | CannotFailover::NoFailover } => {
                self.may_not_stand.insert(place);
            }
            Event::CannotFailover { .. } => _ = self.may_not_stand.remove(&place),
            // It has been a replica since it lost its slots, or an operator wants it to be an empty master.
            Event::Promoted { .. } | Event::NodeRemoved { why: Departure::Reset, .. } => {
                scene.facts.identity(place).into_iter().for_each(|me| _ = self.dispossessed.remove(&me));
            }
            Event::Reconfigured { master, cause, .. } => self.note_new_master(place, master, cause, scene),
            Event::SlotsMoved { from, to, cause, count, .. } => {
                self.note_replica_view(place, from, to, cause, scene);
                if let Some(me) = scene.facts.identity(place).filter(|me| Some(*me) == from) {
                    self.note_own_loss((place, me), to, cause, count, scene);
                }
            }
            _ => (),
        }
    }

    fn bound_ns(&self, facts: &Facts) -> u64 {
        convergence_bound(facts) + facts.timing.cron_ns
    }

    /// The election that replaces a dead master without slots (DV-20) takes as long as any other.
    fn extension_ns(&self, scene: Scene<'_>) -> Option<u64> {
        let may_be_elected = |(place, node): &(Place, &dyn NodeView)| {
            let master = master_of(*node);
            let dead =
                master.filter(|master| scene.find_running(*master).is_none()).and_then(|it| node.peer(it));
            node.version().has(Change::SlotlessMasterReplaced)
                && !self.may_not_stand.contains(place)
                && dead.is_some_and(|seen| seen.slots.is_empty())
        };
        let candidates = scene.all_running().filter(may_be_elected).count() as u64;
        (candidates > 0).then(|| scene.facts.timing.failover(candidates, candidates - 1))
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for group in groups(scene) {
            for (place, node) in &group.members {
                if let Some((what, known_as)) = self.problem(*place, *node, scene) {
                    let text = format!("{place} {what}.", place = scene.place_name(*place));
                    findings
                        .report(scene, Violation::new(&DESCRIPTION, vec![*place], text).known_as(known_as));
                }
            }
        }
    }
}

impl Roles {
    fn note_new_master(&mut self, place: Place, master: NodeIx, cause: ReconfigureCause, scene: Scene<'_>) {
        self.may_not_stand.remove(&place);
        self.sent_back.remove(&place);
        self.joined_slotless.remove(&place);
        self.left_behind.remove(&place);
        self.saw_claim.retain(|(replica, _)| *replica != place);
        if matches!(cause, ReconfigureCause::Command | ReconfigureCause::Migration) {
            self.moved.extend(scene.facts.identity(place));
        }
        let seen = scene.world.node(place).and_then(|node| node.peer(master));
        let is_replaced = scene.find_running(master).is_none()
            && scene
                .world
                .place_of(master)
                .is_some_and(|home| !scene.facts.claims.true_owners().contains(&home));
        let is_slotless = is_replaced || seen.is_some_and(|seen| seen.slots.is_empty());
        if self.gave_to_dead.remove(&place) == Some(master)
            || cause == ReconfigureCause::Command && is_slotless
        {
            self.joined_slotless.insert(place);
        }
        if cause == ReconfigureCause::SubReplica && is_sent_back(place, master, scene) {
            self.sent_back.insert(place);
        }
    }

    /// Notes what a change of its slot table means for a replica.
    fn note_replica_view(
        &mut self,
        place: Place,
        from: Option<NodeIx>,
        to: Option<NodeIx>,
        cause: BindCause,
        scene: Scene<'_>,
    ) {
        let Some(node) = scene.world.node(place) else { return };
        if is_claim(cause) && follows_a_replica(node) {
            self.left_behind.insert(place);
        }
        let Some(master) = master_of(node) else { return };
        if from == Some(master) && is_claim(cause) {
            self.saw_claim.insert((place, master));
        } else if from == Some(master) {
            self.saw_claim.remove(&(place, master));
        } else if to == Some(master) && is_claim(cause) {
            self.joined_slotless.remove(&place);
        }
    }

    /// Notes that a master has lost `count` of its own slots, or has given them away.
    fn note_own_loss(
        &mut self,
        (place, me): (Place, NodeIx),
        to: Option<NodeIx>,
        cause: BindCause,
        count: u32,
        scene: Scene<'_>,
    ) {
        let node = scene.world.node(place);
        let is_given = cause == BindCause::Command && node.is_some_and(must_follow_receiver);
        let Some(to) = to.filter(|_| is_claim(cause) || is_given) else {
            self.dispossessed.remove(&me);
            return;
        };
        let has_only_those =
            node.and_then(|node| node.peer(to)).is_some_and(|seen| u32::from(seen.slots.len()) == count);
        if is_given && has_only_those && scene.find_running(to).is_none() {
            self.gave_to_dead.insert(place, to);
        }
        let goes_by_shard = node.is_some_and(|node| node.version().has(Change::ShardsStayTogether));
        let is_stranger = goes_by_shard
            && (self.may_have_other_shard_id(place, to, scene)
                || !scene.facts.moves.lineage(to).contains(&me));
        let owner = if is_stranger { NewOwner::OfMore } else { NewOwner::of(place, to, count, scene) };
        self.dispossessed.insert(me, owner);
    }

    fn problem(&self, place: Place, node: &dyn NodeView, scene: Scene<'_>) -> Option<RoleProblem> {
        let myself = node.peer(node.me())?;
        if myself.flags.any(NodeFlags::SLAVE) {
            return match myself.master {
                Some(master) => self.replica_problem(place, node, master, scene),
                None => Some(("is a replica without a master".to_owned(), None)),
            };
        }
        let heir = *self.dispossessed.get(&node.me()).filter(|_| myself.slots.is_empty())?;
        let may_stay = !node.settings().cluster_allow_replica_migration && heir == NewOwner::OfMore;
        let known_as = may_stay.then_some(known::EMPTIED_MASTER);
        Some(("lost its slots and has not become a replica".to_owned(), known_as))
    }

    /// Whether a replica cannot replace a dead master without slots. Valkey can, by an ordinary election (DV-20).
    fn is_stranded(&self, place: Place, replica: &dyn NodeView, master: NodeIx, scene: Scene<'_>) -> bool {
        let has_failed = replica.peer(master).is_some_and(|seen| seen.flags.any(NodeFlags::FAIL));
        let owners = scene.facts.claims.true_owners();
        let is_voter = |owner: &&Place| scene.running(**owner).is_some() && scene.connected(place, **owner);
        !replica.version().has(Change::SlotlessMasterReplaced)
            || self.may_not_stand.contains(&place)
            || !has_failed
            || owners.iter().filter(is_voter).count() <= owners.len() / 2
    }

    /// The known weakness by which a replica has not followed the successor of its dead master.
    fn why_not_followed(
        &self,
        place: Place,
        replica: &dyn NodeView,
        master: NodeIx,
        scene: Scene<'_>,
    ) -> Option<&'static str> {
        let is_forgotten =
            |heir| replica.peer(heir).is_none() && scene.facts.unowned.has_forgotten(place, heir);
        // Only a claim that takes the master's last slot makes a replica follow (SO-14).
        let had_no_slots = replica.peer(master).is_some_and(|seen| seen.slots.is_empty())
            && !self.saw_claim.contains(&(place, master));
        let is_unaccepted = |slot| scene.facts.unaccepted.named_owners(slot).contains(&master);
        if replica.peer(master).is_some_and(|seen| seen.slots.iter().any(is_unaccepted)) {
            Some(known::ASSIGNED_BY_HAND)
        } else if self.sent_back.contains(&place) {
            Some(known::BACK_TO_THE_DEAD)
        } else if self.ignores_successor(place, replica, master, scene) {
            Some(known::EMPTIED_MASTER)
        } else if scene.facts.moves.heirs(master).any(is_forgotten) {
            Some(known::FORGOTTEN)
        } else {
            (had_no_slots && self.is_stranded(place, replica, master, scene))
                .then_some(known::VANISHED_MASTER)
        }
    }

    /// Whether a replica may follow only nodes of its shard, and its master's successor came from another one (DV-22).
    fn ignores_successor(
        &self,
        place: Place,
        replica: &dyn NodeView,
        master: NodeIx,
        scene: Scene<'_>,
    ) -> bool {
        replica.version().has(Change::ShardsStayTogether)
            && !replica.settings().cluster_allow_replica_migration
            && scene.facts.moves.heirs(master).any(|heir| self.may_have_other_shard_id(place, heir, scene))
    }

    /// Whether a view may have another shard ID for a node of its own shard: that node has moved, or one of the two ran a version
    /// without shard IDs, for which each node invents one (DV-1).
    fn may_have_other_shard_id(&self, view: Place, node: NodeIx, scene: Scene<'_>) -> bool {
        let mut places = scene.world.place_of(node).into_iter().chain([view]);
        self.moved.contains(&node)
            || places.any(|place| scene.facts.servers.ever_lacked(place, Change::ShardIds))
    }

    fn replica_problem(
        &self,
        place: Place,
        replica: &dyn NodeView,
        master: NodeIx,
        scene: Scene<'_>,
    ) -> Option<RoleProblem> {
        let name = scene.name(master);
        if let Some((home, leader)) = scene.find_running(master) {
            let is_replica = leader.peer(master).is_some_and(|itself| itself.flags.any(NodeFlags::SLAVE));
            let has_lost_promotion =
                || scene.facts.tears.lost_promotion(home).filter(|_| !self.left_behind.contains(&place));
            let known_as = cause_of_circle(replica.me(), scene).or_else(has_lost_promotion).or_else(|| {
                scene
                    .past_weakness_at(place, known::SUB_REPLICA)
                    .filter(|_| !self.left_behind.contains(&place))
            });
            return is_replica.then(|| (format!("replicates {name}, which is a replica itself"), known_as));
        }
        let claims = &scene.facts.claims;
        let last = scene.world.place_of(master).and_then(|home| Some((home, claims.of(home)?)));
        match last {
            Some((home, claim))
                if claim.node == master && claim.owns_slots() && !self.joined_slotless.contains(&place) =>
            {
                // A successor that died before it was heard has replaced the master only on its own disk. And no
                // claim takes a slot without an owner from the master, which L11 reports.
                let is_unheard = replica.peer(master).is_some_and(|seen| {
                    let successor = seen.slots.iter().next().map(|slot| claims.owner_of(slot));
                    successor.is_some_and(|claim| {
                        claim.is_none_or(|(successor, _)| scene.running(successor).is_none())
                    })
                });
                let replaced = !claims.true_owners().contains(&home) && home != place && !is_unheard;
                let known_as = self.why_not_followed(place, replica, master, scene);
                replaced.then(|| (format!("replicates {name}, which is dead and was replaced"), known_as))
            }
            _ => {
                // If the master had slots in this view, this is a dead shard, which L4 covers.
                let owned_nothing = replica.peer(master).is_none_or(|seen| seen.slots.is_empty());
                let known_as =
                    self.is_stranded(place, replica, master, scene).then_some(known::VANISHED_MASTER);
                owned_nothing.then(|| (format!("replicates {name}, which is gone"), known_as))
            }
        }
    }
}

fn is_claim(cause: BindCause) -> bool {
    matches!(cause, BindCause::Claim | BindCause::Update)
}

/// Whether a master that has just given slots away by command must become a replica of their receiver (MIG-6).
fn must_follow_receiver(node: &dyn NodeView) -> bool {
    node.settings().cluster_allow_replica_migration
        && !node.has_guessed(EventKind::SlotsMoved)
        && node.peer(node.me()).is_some_and(|myself| myself.slots.is_empty())
}

/// Whether a replica that moves up on a mere heartbeat has moved to a master that owns no slot any more.
fn is_sent_back(place: Place, master: NodeIx, scene: Scene<'_>) -> bool {
    scene.world.node(place).is_some_and(|node| node.version().has(Change::SubReplicaMovesAtOnce))
        && scene.world.place_of(master).is_some_and(|home| !scene.facts.claims.true_owners().contains(&home))
}

impl NewOwner {
    /// Classifies the node that has just taken slots from the node at a place.
    fn of(place: Place, to: NodeIx, count: u32, scene: Scene<'_>) -> NewOwner {
        let seen = scene.world.node(place).and_then(|node| node.peer(to)).map(|seen| seen.slots.len());
        let claims = scene.world.place_of(to).and_then(|home| scene.facts.claims.of(home));
        let has_only_those = |slots: Option<u16>| slots.map(u32::from) == Some(count);
        let of_all = has_only_those(seen) && has_only_those(claims.map(|claim| claim.slots.len()));
        if of_all { NewOwner::OfAll } else { NewOwner::OfMore }
    }
}

/// Whether the master of a replica is itself a replica of a third node, in its view.
fn follows_a_replica(node: &dyn NodeView) -> bool {
    let master = master_of(node);
    let leader = master.and_then(|master| node.peer(master)?.master);
    leader.is_some_and(|leader| leader != node.me())
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Epoch;

    use super::*;
    use crate::testing::{CheckBench, SECOND, moved, node};

    #[test]
    fn so_9_settled_roles_are_fine() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(60 * SECOND);
        assert!(!bench.unjudged("L6"));
        assert_eq!(bench.broken("L6"), 0);
    }

    #[test]
    fn so_10_a_replica_of_a_replica_is_known() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[4].node.follow(node(4), node(3));
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L6"), [Some(known::SUB_REPLICA)]);
    }

    #[test]
    fn so_9_a_replaced_master_does_not_stay_a_master() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[0].node.move_slots(0, 3, Epoch(9));
        bench.event(0, moved(0, 3, 9, false));
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L6"), [None]);
    }

    #[test]
    fn a_replica_of_a_dead_master_waits_until_it_is_replaced() {
        let mut bench = CheckBench::new(3, 6);
        bench.crash(0);
        bench.advance(60 * SECOND);
        assert_eq!(bench.broken("L6"), 0);
        bench.world.take_over(3, 0, Epoch(9));
        bench.event(3, crate::testing::promoted(rcsim_observe::reason::PromotionCause::Election, 0, 9));
        bench.advance(120 * SECOND);
        assert_eq!(bench.known("L6"), [None]);
    }

    #[test]
    fn a_replica_of_a_vanished_id_is_known() {
        let mut bench = CheckBench::new(3, 1);
        bench.world.places[3].node.follow(node(3), NodeIx(99));
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("L6"), [Some(known::VANISHED_MASTER)]);
    }
}
