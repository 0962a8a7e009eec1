//! S23: a replica migrates only if it is spare, chosen, and has waited.
//!
//! The replica is judged by its own node table and its own clock. It must have left enough working replicas behind
//! (RM-2), none of which has a smaller node ID (RM-5). A real server keeps the time at which it first saw a master
//! orphaned even if that master has had a replica since (RM-6), so the wait is measured from the first time at which the
//! replica was spare and its table showed that master without a working replica.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::outcome::Subject;
use rcsim_observe::reason::ReconfigureCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{NodeFlags, NodeIx, SharedSort};

use crate::facts::failure_flags::{ORPHANED_FOR_NS, SILENT};
use crate::facts::own_role::{has_spare_replica, master_of};
use crate::facts::time_limits::CRON_NS;
use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S23",
    name: "orderly replica migration",
    kind: FindingKind::Safety,
    sentence: "A replica migrates only to a master that has had no working replica for 5 s. It leaves at \
        least cluster-migration-barrier working replicas behind, and none with a smaller node ID. It does not \
        migrate to a failed master, or if cluster-allow-replica-migration is off.",
    rules: &["RM-2", "RM-4", "RM-5", "RM-6"],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Reason(EventKind::Reconfigured),
        Observable::Event(EventKind::Fail),
        Observable::Event(EventKind::FailReceived),
    ],
    events: &[
        EventKind::Started,
        EventKind::Reconfigured,
        EventKind::Fail,
        EventKind::FailReceived,
        EventKind::FailCleared,
        EventKind::IdMismatch,
        EventKind::RoleSeen,
        EventKind::SlotsMoved,
        EventKind::NodeAdded,
        EventKind::NodeRemoved,
        EventKind::ClockJumped,
    ],
    examines: Examines::OwnCount(Subject::Events),
    scope: Scope::AllMembers,
    effect: "a replica migrated to another master when it should have stayed",
    evidence: Evidence::Last(&[&[EventKind::Reconfigured], &[EventKind::Fail, EventKind::FailReceived]]),
    section: "Waiting before acting",
    manual: MANUAL,
};

const MANUAL: &str = "\
A replica migrates only to a master that has had no working replica for 5 s. It leaves at least
`cluster-migration-barrier` working replicas behind, none of them with a smaller node ID
([RM-2](../rules/12-replica-migration.md#RM-2), [RM-5](../rules/12-replica-migration.md#RM-5),
[RM-6](../rules/12-replica-migration.md#RM-6)). It never migrates to a master that it has flagged FAIL
([RM-4](../rules/12-replica-migration.md#RM-4)), or if `cluster-allow-replica-migration` is off.";

/// The history of one process's node table.
#[derive(Clone, Default)]
struct TableHistory {
    /// The node's own master.
    master: Option<NodeIx>,
    /// The earliest reading of the node's clock since it first saw a master orphaned, in ns.
    orphaned_ns: BTreeMap<NodeIx, i64>,
}

#[derive(Clone, Default)]
pub(crate) struct ReplicaMigration {
    tables: LiteMap<Place, TableHistory>,
    migrations: u64,
}

impl Invariant for ReplicaMigration {
    fn examined(&self) -> u64 {
        self.migrations
    }

    fn begin(&mut self, scene: Scene<'_>) {
        // A server binary has run before time 0, and may have been waiting since.
        for (place, node) in scene.all_running() {
            let since_ns = scene.local_ns(place) - ORPHANED_FOR_NS.cast_signed();
            let table = self.tables.entry(place).or_default();
            table.master = master_of(node);
            table.note_orphans(node, since_ns);
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        let table = self.tables.entry(place).or_default();
        let local_ns = scene.local_ns(place);
        match record.event {
            Event::Started { .. } => {
                *table = TableHistory { master: master_of(node), ..TableHistory::default() }
            }
            Event::ClockJumped { .. } => {
                table.orphaned_ns.values_mut().for_each(|it| *it = local_ns.min(*it))
            }
            Event::Reconfigured { master, cause, .. } => {
                self.migrations += u64::from(cause == ReconfigureCause::Migration);
                if cause == ReconfigureCause::Migration
                    && let Some((why, case)) = forbidden_target(node, master, scene)
                        .or_else(|| table.short_wait(master, local_ns))
                        .or_else(|| table.wrong_choice(node, scene))
                {
                    let text =
                        format!("{} migrated to {} {why}.", scene.place_name(place), scene.name(master));
                    let case = format!("N migrated to N {case}.");
                    findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case(case));
                }
                table.master = Some(master);
            }
            _ => (),
        }
        table.note_orphans(node, local_ns);
    }
}

impl TableHistory {
    fn note_orphans(&mut self, node: &dyn NodeView, local_ns: i64) {
        if !has_spare_replica(node) {
            return;
        }
        let peers = || node.table().into_iter().filter_map(|peer| Some((peer, node.peer(peer)?)));
        let working = peers().filter(|(_, seen)| !seen.flags.any(NodeFlags::FAIL));
        let mut followed: Vec<NodeIx> = working.filter_map(|(_, seen)| seen.master).collect();
        followed.shared_sort();
        for (master, _) in peers().filter(|(_, seen)| seen.flags.any(NodeFlags::MASTER)) {
            if followed.binary_search(&master).is_err() {
                self.orphaned_ns.entry(master).or_insert(local_ns);
            }
        }
    }

    fn short_wait(&self, orphan: NodeIx, local_ns: i64) -> Option<Clause> {
        let waited_ns = self.orphaned_ns.get(&orphan).map_or(0, |since_ns| local_ns - since_ns);
        (waited_ns < (ORPHANED_FOR_NS - CRON_NS).cast_signed()).then(|| {
            (
                format!("only {} ms after that master had lost its last replica", waited_ns / 1_000_000),
                "only # ms after that master had lost its last replica",
            )
        })
    }

    fn wrong_choice(&self, node: &dyn NodeView, scene: Scene<'_>) -> Option<Clause> {
        let old_master = self.master?;
        // A node that changed later in the turn may or may not have counted. A binary's events have no certain order.
        let mut changed: Vec<NodeIx> = scene.turn.later().filter_map(changed_node).collect();
        if node.is_binary() {
            changed.extend(scene.turn.earlier().filter_map(changed_node));
        }
        let is_working_sibling = |peer: &NodeIx| {
            node.peer(*peer).is_some_and(|seen| seen.master == Some(old_master) && !seen.flags.any(SILENT))
                && !changed.contains(peer)
        };
        let left: Vec<NodeIx> = node.table().into_iter().filter(is_working_sibling).collect();
        let name = scene.name(old_master);
        let barrier = node.settings().cluster_migration_barrier;
        let count = left.len() + changed.len();
        if (count as i64) < i64::from(barrier) {
            return Some((
                format!(
                    "although {name} keeps only {count} working replicas, and cluster-migration-barrier is {barrier}"
                ),
                "although N keeps only # working replicas, and cluster-migration-barrier is #",
            ));
        }
        let chosen = left.into_iter().find(|peer| scene.world.id(*peer) < scene.world.id(node.me()))?;
        Some((
            format!("although {}, another replica of {name}, has a smaller node ID", scene.name(chosen)),
            "although N, another replica of N, has a smaller node ID",
        ))
    }
}

/// Why the replica may not migrate to this master at all (CR-10, RM-4).
fn forbidden_target(node: &dyn NodeView, orphan: NodeIx, scene: Scene<'_>) -> Option<Clause> {
    let mut events = scene.turn.earlier().chain(scene.turn.later());
    let has_just_changed = events.any(|event| changed_node(event) == Some(orphan));
    let has_failed = node.peer(orphan).is_some_and(|seen| seen.flags.any(NodeFlags::FAIL));
    let why = if !node.settings().cluster_allow_replica_migration {
        "although cluster-allow-replica-migration is off"
    } else if has_failed && !has_just_changed {
        "although it had flagged that master as FAIL"
    } else {
        return None;
    };
    Some((why.to_owned(), why))
}

/// The node whose role or failure flags an event has changed.
fn changed_node(event: &Event) -> Option<NodeIx> {
    match *event {
        Event::Pfail { subject }
        | Event::PfailCleared { subject }
        | Event::Fail { subject, .. }
        | Event::FailReceived { subject, .. }
        | Event::FailCleared { subject, .. } => Some(subject),
        Event::RoleSeen { node, .. } | Event::NodeRemoved { node, .. } => Some(node),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// The replicas of node 1 fail, and one of the two replicas of node 0 migrates there. Returns the findings.
    fn migrate(is_smallest: bool, waited_ms: u64, barrier: i32) -> Vec<String> {
        migrate_after(is_smallest, waited_ms, &|view| view.settings.cluster_migration_barrier = barrier as _)
    }

    fn migrate_after(is_smallest: bool, waited_ms: u64, prepare: &dyn Fn(&mut FakeNode)) -> Vec<String> {
        let mut bench = CheckBench::new(3, 6);
        let mut siblings = [3, 6];
        siblings.sort_by_key(|place| WorldView::id(&bench.world, node(*place)));
        let mover = siblings[usize::from(!is_smallest)];
        // Neither an unrelated change nor a small step of the clock shortens the wait.
        bench.event(mover, role_seen(5, Some(2)));
        bench.event(mover, Event::ClockJumped { by_ms: 1 });
        bench.advance(60_000 * MS);
        [4, 7]
            .into_iter()
            .for_each(|it| bench.world.places[mover as usize].node.flag(node(it), NodeFlags::FAIL));
        bench.event(mover, Event::FailReceived { subject: node(4), from: node(0) });
        bench.advance(waited_ms * MS);
        let view = &mut bench.world.places[mover as usize].node;
        prepare(view);
        view.follow(node(mover), node(1));
        let cause = ReconfigureCause::Migration;
        bench.event(mover, Event::Reconfigured { master: node(1), was_master: false, cause });
        bench.findings.into_iter().filter(|it| it.id == "S23").map(|it| it.text).collect()
    }

    #[test]
    fn rm_6_the_chosen_replica_migrates_after_five_seconds() {
        assert_eq!(migrate(true, 5100, 1), [""; 0]);
        assert!(migrate(true, 4000, 1)[0].contains("only 4000 ms"));
    }

    #[test]
    fn rm_2_the_barrier_is_kept() {
        assert!(migrate(true, 5100, 2)[0].contains("keeps only 1 working"));
    }

    #[test]
    fn rm_4_neither_a_failed_master_nor_a_forbidden_migration_is_allowed() {
        let to_failed = migrate_after(true, 5100, &|view| view.flag(node(1), NodeFlags::FAIL));
        assert!(to_failed[0].contains("flagged that master as FAIL"));
        let forbidden =
            migrate_after(true, 5100, &|view| view.settings.cluster_allow_replica_migration = false);
        assert!(forbidden[0].contains("is off"));
    }

    #[test]
    fn rm_5_only_the_smallest_id_migrates() {
        assert!(migrate(false, 5100, 1)[0].contains("smaller node ID"));
    }
}
