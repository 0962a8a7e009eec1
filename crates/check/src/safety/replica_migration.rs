//! S23: a replica migrates only if it is spare, chosen, and has waited.
//!
//! The replica is judged by its own node table, right after the move. It must have left enough working replicas behind
//! (RM-2), none of which has a smaller node ID (RM-5). A real server keeps the time at which it first saw a master
//! orphaned even if that master has had a replica since (RM-6), so the wait is measured from the first event that can
//! have orphaned the master in that table.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_observe::reason::ReconfigureCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Gather, NodeFlags, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::own_role::master_of;
use crate::facts::time_limits::{CRON_NS, SECOND_NS};
use crate::invariant::Invariant;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S23",
    name: "orderly replica migration",
    kind: FindingKind::Safety,
    sentence: "A replica migrates only to a master that has had no working replica for 5 s. It leaves at \
        least cluster-migration-barrier working replicas behind, and none with a smaller node ID.",
    rules: &["RM-2", "RM-5", "RM-6"],
    weaknesses: &[],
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
        EventKind::IdMismatch,
        EventKind::RoleSeen,
        EventKind::SlotsMoved,
        EventKind::NodeAdded,
        EventKind::NodeRemoved,
        EventKind::ClockJumped,
    ],
};

/// How long a master must have been orphaned (RM-6), in ns.
pub(crate) const ORPHANED_FOR_NS: u64 = 5 * SECOND_NS;

/// The history of one process's node table. Times are in ns of that node's clock.
#[derive(Clone, Default)]
struct TableHistory {
    /// The node's own master.
    master: Option<NodeIx>,
    /// The first change that can have orphaned any master.
    first_change_ns: Option<i64>,
    /// For each master, the first FAIL of one of its replicas, or the start if it had no working replica then.
    orphaned_ns: BTreeMap<NodeIx, i64>,
    has_clock_jumped: bool,
}

/// The facts that a migration is judged by.
#[derive(Clone, Default)]
pub(crate) struct ReplicaMigration {
    tables: LiteMap<Place, TableHistory>,
}

impl Invariant for ReplicaMigration {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn begin(&mut self, scene: Scene<'_>) {
        // A server binary has run before time 0, and may have been waiting since.
        for (place, node) in scene.all_running() {
            let since_ns = scene.local_ns(place) - ORPHANED_FOR_NS.cast_signed();
            self.tables.insert(place, TableHistory::at_start(node, since_ns));
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        let (table, local_ns) = (self.tables.entry(place).or_default(), scene.local_ns(place));
        match record.event {
            Event::Started { .. } => *table = TableHistory::at_start(node, local_ns),
            Event::ClockJumped { .. } => table.has_clock_jumped = true,
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
                if let Some(master) = node.peer(subject).and_then(|seen| seen.master) {
                    table.orphaned_ns.entry(master).or_insert(local_ns);
                }
            }
            // A master can become a target of migrations with its first slot (RM-3).
            Event::SlotsMoved { to, .. } => {
                to.into_iter().for_each(|to| _ = table.orphaned_ns.entry(to).or_insert(local_ns))
            }
            Event::Reconfigured { master, cause, .. } => {
                if cause == ReconfigureCause::Migration
                    && let Some(why) =
                        table.short_wait(master, local_ns).or_else(|| table.wrong_choice(place, node, scene))
                {
                    let text =
                        format!("{} migrated to {} {why}.", scene.place_name(place), scene.name(master));
                    let places = vec![place];
                    findings.report(scene, Violation::new(&DESCRIPTION, places, text));
                }
                table.master = Some(master);
                table.first_change_ns.get_or_insert(local_ns);
            }
            _ => _ = table.first_change_ns.get_or_insert(local_ns),
        }
    }
}

impl TableHistory {
    /// A master that has no working replica in nodes.conf is orphaned from the start.
    fn at_start(node: &dyn NodeView, local_ns: i64) -> TableHistory {
        let table = node.table();
        let working =
            table.iter().filter_map(|peer| node.peer(*peer)).filter(|it| !it.flags.any(NodeFlags::FAIL));
        let followed: BTreeSet<NodeIx> = working.filter_map(|seen| seen.master).gather();
        let is_master =
            |peer: &NodeIx| node.peer(*peer).is_some_and(|seen| seen.flags.any(NodeFlags::MASTER));
        let alone = table.into_iter().filter(|peer| !followed.contains(peer) && is_master(peer));
        TableHistory {
            master: master_of(node),
            orphaned_ns: alone.map(|peer| (peer, local_ns)).gather(),
            ..TableHistory::default()
        }
    }

    fn short_wait(&self, orphan: NodeIx, local_ns: i64) -> Option<String> {
        let since_ns =
            self.orphaned_ns.get(&orphan).copied().into_iter().chain(self.first_change_ns).min()?;
        let waited_ns = local_ns - since_ns;
        (!self.has_clock_jumped && waited_ns < (ORPHANED_FOR_NS - CRON_NS).cast_signed())
            .then(|| format!("only {} ms after that master had lost its last replica", waited_ns / 1_000_000))
    }

    fn wrong_choice(&self, place: Place, node: &dyn NodeView, scene: Scene<'_>) -> Option<String> {
        // A process that catches up reads many packets in one iteration, so its table is no longer that of the move.
        let resumed_ns = scene.facts.awake_since(place).max(scene.without_cron_until_ns(place));
        let old_master = self.master.filter(|_| resumed_ns + CRON_NS < scene.now_ns)?;
        let is_working_sibling = |peer: &NodeIx| {
            node.peer(*peer).is_some_and(|seen| {
                seen.master == Some(old_master) && !seen.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL)
            })
        };
        let left: Vec<NodeIx> = node.table().into_iter().filter(is_working_sibling).collect();
        let (name, barrier) = (scene.name(old_master), node.settings().cluster_migration_barrier);
        if (left.len() as i64) < i64::from(barrier) {
            let count = left.len();
            return Some(format!(
                "although {name} keeps only {count} working replicas, and cluster-migration-barrier is {barrier}"
            ));
        }
        let chosen = left.into_iter().find(|peer| scene.world.id(*peer) < scene.world.id(node.me()))?;
        Some(format!("although {}, another replica of {name}, has a smaller node ID", scene.name(chosen)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, MS, node};

    /// The replicas of node 1 fail, and one of the two replicas of node 0 migrates there. Returns the findings.
    fn migrate(is_smallest: bool, waited_ms: u64, barrier: i32) -> Vec<String> {
        let mut bench = CheckBench::new(3, 6);
        let mut siblings = [3, 6];
        siblings.sort_by_key(|place| rcsim_observe::WorldView::id(&bench.world, node(*place)));
        let mover = siblings[usize::from(!is_smallest)];
        bench.advance(60_000 * MS);
        bench.event(mover, Event::FailReceived { subject: node(4), from: node(0) });
        bench.advance(waited_ms * MS);
        let view = &mut bench.world.places[mover as usize].node;
        view.settings.cluster_migration_barrier = barrier as _;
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
    fn rm_5_only_the_smallest_id_migrates() {
        assert!(migrate(false, 5100, 1)[0].contains("smaller node ID"));
    }
}
