//! L8: an orphaned master gets a replica from a master with replicas to spare, and no replica migrates twice in a
//! row.
//!
//! The checker asks whether any replica had to migrate: a replica of a master with the most replicas, more than the
//! migration barrier, which sees an orphaned master and itself as the selected replica (RM-2, RM-4, RM-5). Each
//! replica decides by its own view, so that view is checked; whether the master is really orphaned is checked against
//! the true state. Left out: replicas whose settings forbid migration, replicas that see the cluster down or are
//! loading, and masters that are not a target in any view (RM-3).

use litemap::LiteMap;
use rcsim_observe::reason::ReconfigureCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, PeerView, Place, Record};
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::facts::Facts;
use crate::facts::failure_flags::{ORPHANED_FOR_NS, SILENT};
use crate::facts::group::{ClusterGroup, groups};
use crate::facts::own_role::{has_spare_replica, is_master_with_slots, master_of};
use crate::invariant::once::{settling, state_ok_bound};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, InvariantInfo, Scene, Scope, SettledState, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L8",
    name: "orphans are adopted",
    kind: FindingKind::Liveness,
    sentence: "A master with slots whose replicas have all failed gets one by replica migration, if \
        another master has more than cluster-migration-barrier. The limit is that of L2 + 5 s + 2 cron \
        periods + one heartbeat round. No replica migrates twice in a row.",
    rules: &["RM-1", "RM-2", "RM-3", "RM-4", "RM-5", "RM-6", "CR-10"],
    cost: Cost::PerQuietTime,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::ClusterState),
        Observable::Reason(EventKind::Reconfigured),
    ],
    events: &[EventKind::Promoted, EventKind::Reconfigured, EventKind::Started, EventKind::ReplicationUp],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "no spare replica moved to a master without replicas in time",
    evidence: Evidence::Last(&[
        &[EventKind::Promoted, EventKind::Reconfigured],
        &[EventKind::MigrationDeclined],
    ]),
    section: "Recovery after a failure",
    manual: MANUAL,
};

const MANUAL: &str = "\
A master with slots whose replicas have all failed gets one from another master, if some master has more than
`cluster-migration-barrier`. The limit is **that of L2, plus 5 s, two cron periods and one heartbeat round**. A replica
has to migrate if its own view selects it ([RM-5](../rules/12-replica-migration.md#RM-5)), but never migrates if its master
has failed or has no address. No replica migrates twice in a row, unless another replica of its new master has come back
or joined it (`spare-again`).";

/// The cron skips masters with these flags when it counts replicas (CR-6). The migration skips none (RM-5).
const SKIPPED: NodeFlags = NodeFlags(NodeFlags::FAIL.0 | NodeFlags::NOADDR.0 | NodeFlags::HANDSHAKE.0);

/// The detail of a violation. Its first place is the replica that decides.
pub(crate) enum Misadoption {
    /// An orphaned master gets no replica, and this one is selected to migrate.
    Missing { candidate: NodeIx },
    /// The replica has migrated again. Each move has its time in ns, and its target.
    Repeated { moves: [(u64, NodeIx); 2] },
}

#[derive(Clone, Default)]
pub(crate) struct Adoption {
    /// Promoted masters that have had no replica since, with the time of the promotion and the nodes that knew
    /// their master then. For these nodes they are a target (RM-3).
    promoted: LiteMap<NodeIx, (u64, Vec<NodeIx>)>,
    /// For each replica whose last change of master was a migration: its time in ns, and its target.
    moved: LiteMap<NodeIx, (u64, NodeIx)>,
}

impl SettledState for Adoption {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        let Some(me) = scene.facts.identity(place) else { return };
        match record.event {
            Event::Promoted { old_master: Some(_), .. } => {
                let nodes = scene.all_running().map(|(_, node)| node);
                let witnesses = nodes.filter(|node| node.peer(me).is_some_and(|seen| seen.master.is_some()));
                self.promoted.insert(me, (record.at_ns, witnesses.map(|node| node.me()).collect()));
            }
            Event::Reconfigured { master, cause, .. } => {
                self.promoted.remove(&master);
                self.promoted.remove(&me);
                if cause != ReconfigureCause::Migration {
                    self.moved.remove(&me);
                } else if let Some(first) = self.moved.insert(me, (record.at_ns, master)) {
                    let text =
                        format!("{} migrates to a master without replicas again.", scene.place_name(place));
                    let case = "N migrates to a master without replicas again.";
                    let detail = Misadoption::Repeated { moves: [first, (record.at_ns, master)] };
                    findings.report(
                        scene,
                        Violation::new(&DESCRIPTION, vec![place], text).in_case(case).with(detail),
                    );
                }
            }
            // This replica may have followed the master since before its demotion, and so was never reconfigured.
            Event::ReplicationUp { master, .. } => _ = self.promoted.remove(&master),
            Event::Started { .. } => _ = self.moved.remove(&me),
            _ => (),
        }
    }

    fn bound_ns(&self, facts: &Facts) -> u64 {
        state_ok_bound(facts) + ORPHANED_FOR_NS + 2 * facts.timing.cron_ns + facts.timing.heartbeats()
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for group in groups(scene) {
            let orphans = orphans(&group);
            if orphans.is_empty() {
                continue;
            }
            for (place, node) in &group.members {
                if let Some(violation) = self.judge_replica(*place, *node, &orphans, scene) {
                    findings.report(scene, violation);
                }
            }
        }
    }
}

impl Adoption {
    /// The violation if a spare replica sees one of the orphaned masters, and no replica will migrate there.
    fn judge_replica(
        &self,
        place: Place,
        node: &dyn NodeView,
        orphans: &[(Place, NodeIx)],
        scene: Scene<'_>,
    ) -> Option<Violation> {
        let sight = MigrationView::of(node, |master| self.is_target(place, node, master, scene))?;
        let (home, orphan) =
            *orphans.iter().find(|it| sight.target == Some(it.1) && sight.may_leave(node))?;
        let candidates = sight.candidates.iter().copied().chain([node.me()]);
        let candidate = candidates.min_by_key(|replica| scene.world.id(*replica))?;
        let name = scene.place_name(place);
        // A running candidate decides by its own view, but the replica of a failed master never migrates (CR-6).
        let master = node.peer(candidate).and_then(|seen| node.peer(seen.master?));
        let (what, case) = if candidate == node.me() {
            (
                format!("{name}, which should migrate to it, does not"),
                "N, which should migrate to it, does not",
            )
        } else if scene.find_running(candidate).is_none()
            || master.is_some_and(|it| it.flags.any(NodeFlags::FAIL))
        {
            let candidate = scene.name(candidate);
            (
                format!(
                    "{name} expects {candidate} to migrate to it, but that replica or its master is down"
                ),
                "N expects N to migrate to it, but that replica or its master is down",
            )
        } else {
            return None;
        };
        let text = format!("{} has slots and no replica, and {what}.", scene.place_name(home));
        let case = format!("N has slots and no replica, and {case}.");
        let persists =
            move |scene: Scene<'_>| scene.all_running().all(|(_, it)| master_of(it) != Some(orphan));
        let violation = Violation::new(&DESCRIPTION, vec![place, home], text).in_case(case);
        Some(violation.with(Misadoption::Missing { candidate }).overdue(settling(scene.facts), persists))
    }

    /// Whether replicas may migrate to this master. A promoted master counts for every node that was running and knew
    /// its master at the time (RM-3).
    fn is_target(&self, place: Place, node: &dyn NodeView, master: NodeIx, scene: Scene<'_>) -> bool {
        let flagged = node.peer(master).is_some_and(|seen| seen.flags.any(NodeFlags::MIGRATE_TO));
        let awake_since = scene.facts.awake_since(place);
        flagged
            || self
                .promoted
                .get(&master)
                .is_some_and(|(at_ns, witnesses)| awake_since <= *at_ns && witnesses.contains(&node.me()))
    }
}

/// The masters of a group that have slots but no running replica, according to the nodes themselves.
fn orphans(group: &ClusterGroup<'_>) -> Vec<(Place, NodeIx)> {
    let followed: Vec<NodeIx> = group.members.iter().filter_map(|(_, node)| master_of(*node)).collect();
    let is_orphan = |(_, node): &&(Place, &dyn NodeView)| {
        node.peer(node.me()).is_some_and(|me| is_master_with_slots(&me)) && !followed.contains(&node.me())
    };
    group.members.iter().filter(is_orphan).map(|(place, node)| (*place, node.me())).collect()
}

/// What a replica sees of the masters and their replicas (CR-6, RM-2, RM-4, RM-5).
struct MigrationView {
    target: Option<NodeIx>,
    /// All replicas of the masters with the most replicas, including dead ones and those of failed masters.
    candidates: Vec<NodeIx>,
    /// Whether the replica's own master is one of these, with at least two.
    has_most_replicas: bool,
    /// How many replicas of its master appear to be alive, including itself.
    working: i64,
}

impl MigrationView {
    /// `None` if the node does not migrate.
    fn of(node: &dyn NodeView, is_target: impl Fn(NodeIx) -> bool) -> Option<MigrationView> {
        let my_master = node.peer(node.me()).filter(|me| me.flags.any(NodeFlags::SLAVE))?.master?;
        if !node.settings().cluster_allow_replica_migration
            || !node.state_ok()
            || node.is_loading()
            || !has_spare_replica(node)
        {
            return None;
        }
        let peers: Vec<(NodeIx, PeerView)> =
            node.table().into_iter().filter_map(|it| Some((it, node.peer(it)?))).collect();
        let replicas =
            |master: NodeIx| node.replicas_of(master).into_iter().filter_map(|it| Some((it, node.peer(it)?)));
        let alive = |master| replicas(master).filter(|(_, peer)| !peer.flags.any(NodeFlags::FAIL)).count();
        let masters: Vec<(NodeIx, &PeerView, usize)> = peers
            .iter()
            .filter(|(_, peer)| peer.flags.any(NodeFlags::MASTER))
            .map(|(master, peer)| (*master, peer, alive(*master)))
            .collect();
        let counted = || masters.iter().filter(|(_, peer, _)| !peer.flags.any(SKIPPED));
        let most = counted().map(|(_, _, alive)| *alive).max().unwrap_or(0);
        let is_orphaned = |(master, peer, alive): &&(NodeIx, &PeerView, usize)| {
            *alive == 0 && !peer.flags.any(NodeFlags::FAIL) && !peer.slots.is_empty() && is_target(*master)
        };
        let fullest = masters.iter().filter(|(_, _, alive)| *alive == most);
        let candidates = fullest.flat_map(|(master, ..)| replicas(*master)).map(|(replica, _)| replica);
        Some(MigrationView {
            target: masters.iter().find(is_orphaned).map(|(master, ..)| *master),
            candidates: candidates.collect(),
            has_most_replicas: most >= 2
                && counted().any(|(master, _, alive)| (*master, *alive) == (my_master, most)),
            working: replicas(my_master).filter(|(_, peer)| !peer.flags.any(SILENT)).count() as i64,
        })
    }

    fn may_leave(&self, node: &dyn NodeView) -> bool {
        self.has_most_replicas && self.working > i64::from(node.settings().cluster_migration_barrier)
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    /// Three masters with two replicas each. Both replicas of the first one are dead, and all nodes know it.
    fn deserted() -> CheckBench {
        let mut bench = CheckBench::new(3, 6);
        for replica in [3, 6] {
            bench.crash(replica);
            bench.world.everywhere(|view| view.flag(node(replica), NodeFlags::FAIL));
        }
        for master in 0..3 {
            bench.world.everywhere(|view| view.flag(node(master), NodeFlags::MIGRATE_TO));
        }
        bench
    }

    /// The replica selected to migrate, by id, among the replicas of the other two masters.
    fn candidate(bench: &CheckBench) -> u32 {
        let id = |replica: &u32| WorldView::id(&bench.world, node(*replica));
        [4, 5, 7, 8].into_iter().min_by_key(id).expect("there are four")
    }

    #[test]
    fn rm_6_an_orphan_is_adopted_by_the_candidate() {
        let mut bench = deserted();
        assert_eq!(bench.known_after(120 * SECOND, "L8"), [None]);
        let mut bench = deserted();
        let mover = candidate(&bench);
        bench.world.everywhere(|view| view.follow(node(mover), node(0)));
        bench.event(mover, repointed(0, ReconfigureCause::Migration));
        assert_eq!(bench.broken_after(120 * SECOND, "L8"), 0);
        assert!(!bench.unjudged("L8"));
    }

    #[test]
    fn rm_2_migration_respects_the_barrier_and_the_settings() {
        for change in [
            (|view| view.settings.cluster_migration_barrier = 2) as fn(&mut FakeNode),
            |view| view.settings.cluster_allow_replica_migration = false,
            |view| view.state_ok = false,
        ] {
            let mut bench = deserted();
            bench.world.everywhere(change);
            assert_eq!(bench.broken_after(120 * SECOND, "L8"), 0);
        }
    }

    #[test]
    fn rm_3_only_promoted_masters_and_those_that_had_a_replica_are_orphaned() {
        let end = |was_promoted: bool| {
            let mut bench = deserted();
            bench.world.everywhere(|view| {
                view.peer_mut(node(0)).flags.set(NodeFlags::MIGRATE_TO, false);
            });
            if was_promoted {
                bench.world.everywhere(|view| view.peer_mut(node(0)).master = Some(node(3)));
                bench.event(0, promoted(PromotionCause::Election, 3, 9));
                bench.world.everywhere(|view| view.peer_mut(node(0)).master = None);
            }
            bench.advance(150 * SECOND);
            bench.known("L8")
        };
        assert_eq!(end(true), [None]);
        assert_eq!(end(false), [None; 0]);
    }
}
