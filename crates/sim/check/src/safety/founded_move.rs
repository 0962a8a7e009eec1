//! S38: a node changes its master only for a reason.
//!
//! A node that follows another one by itself may have any of the reasons of the rule book, whichever it names. An
//! operator's command and a replica migration have no other event, so the node is believed if it names one of those.

use litemap::LiteMap;
use rcsim_observe::reason::ReconfigureCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Change, NodeIx};

use crate::facts::own_role::master_of;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S38",
    name: "new master only for a reason",
    kind: FindingKind::Safety,
    sentence: "Apart from CLUSTER REPLICATE and replica migration, a node becomes a replica of another node only if \
        that node has taken the last slot of its shard, or is the master of its master. In versions that keep shards \
        together, a shard without slots may also follow a master without slots.",
    rules: &["SO-9", "SO-10", "SO-14", "MIG-6", "DV-22"],
    cost: Cost::PerEvent,
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Reason(EventKind::Reconfigured)],
    events: &[
        EventKind::Started,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::RoleSeen,
        EventKind::SlotsMoved,
    ],
    examines: Examines::Events(&[EventKind::Reconfigured]),
    scope: Scope::SingleNodes,
    effect: "a node followed another master without a reason",
    evidence: Evidence::Last(&[&[EventKind::Reconfigured]]),
    section: "Saved changes and promotions",
    manual: MANUAL,
};

const MANUAL: &str = "\
A node becomes a replica of another node by itself only if that node has taken the last slot of its shard
([SO-9](../rules/13-slot-ownership.md#SO-9), [MIG-6](../rules/14-migration-and-redirection.md#MIG-6)), or is the master of its
master ([SO-10](../rules/13-slot-ownership.md#SO-10)). In Valkey, a shard without slots may also follow a master without
slots ([DV-22](../rules/20-later-versions.md#DV-22)). A node is believed if it names CLUSTER REPLICATE as its reason, and
[S23](#S23) judges replica migration.

A server binary shows only the net changes of an iteration of its event loop, which may hide the reason. If rcsim sees no
reason there, S38 is not judged.";

/// What has happened to a node's shard since the node got its role.
#[derive(Clone, Copy, Default)]
struct Shard {
    /// The node's master; `None` for a master, and if it is unknown.
    master: Option<NodeIx>,
    /// The last node that has taken slots from the shard.
    taker: Option<NodeIx>,
}

/// A node's change of master. A master that becomes a replica was the master of its own shard.
#[derive(Clone, Copy)]
struct Move {
    old_master: NodeIx,
    new_master: NodeIx,
    taker: Option<NodeIx>,
}

#[derive(Clone, Default)]
pub(crate) struct FoundedMove {
    shards: LiteMap<Place, Shard>,
}

impl Invariant for FoundedMove {
    fn begin(&mut self, scene: Scene<'_>) {
        for (place, node) in scene.all_running() {
            self.shards.insert(place, Shard { master: master_of(node), taker: None });
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        let shard = self.shards.entry(place).or_default();
        match record.event {
            Event::Started { .. } => *shard = Shard { master: master_of(node), taker: None },
            Event::Promoted { .. } => *shard = Shard::default(),
            // A node that reads its own old heartbeat takes its role from it (PK-7).
            Event::RoleSeen { node: subject, master, .. } if subject == node.me() => shard.master = master,
            Event::SlotsMoved { from: Some(from), to, .. }
                if from == node.me() || Some(from) == shard.master =>
            {
                shard.taker = to;
            }
            Event::Reconfigured { master: new_master, was_master, cause } => {
                let old_master = if was_master { Some(node.me()) } else { shard.master };
                let is_believed = matches!(cause, ReconfigureCause::Command | ReconfigureCause::Migration);
                if !is_believed && let Some(old_master) = old_master {
                    judge(place, node, Move { old_master, new_master, taker: shard.taker }, scene, findings);
                }
                *shard = Shard { master: Some(new_master), taker: None };
            }
            _ => (),
        }
    }
}

fn judge(place: Place, node: &dyn NodeView, change: Move, scene: Scene<'_>, findings: &mut dyn Findings) {
    if has_reason(node, change, scene) {
        return;
    }
    let name = scene.place_name(place);
    let master = scene.name(change.new_master);
    if node.is_binary() {
        let reason = format!("rcsim could not see why {name} became a replica of {master}");
        return findings.not_judged(&DESCRIPTION, reason);
    }
    let text = format!(
        "{name} became a replica of {master}, which has not taken the last slot of its shard, and is not the master of \
         its master."
    );
    findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text));
}

fn has_reason(node: &dyn NodeView, change: Move, scene: Scene<'_>) -> bool {
    let Move { old_master, new_master, taker } = change;
    let is_empty = |master| scene.turn.slots(node, master).is_empty();
    let has_lost_last_slot = taker == Some(new_master) && is_empty(old_master);
    let unites =
        node.series().has(Change::ShardsStayTogether) && is_empty(old_master) && is_empty(new_master);
    has_lost_last_slot || unites || may_be_sub_replica(node, change, scene)
}

/// The view is that after the turn, so the old master's role is unknown if it changes later in the turn.
fn may_be_sub_replica(node: &dyn NodeView, change: Move, scene: Scene<'_>) -> bool {
    let Move { old_master, new_master, .. } = change;
    let changes_role = |event: &Event| match *event {
        Event::RoleSeen { node, .. } | Event::NodeRemoved { node, .. } => node == old_master,
        Event::SlotsMoved { to, .. } => to == Some(old_master),
        _ => false,
    };
    let follows_new_master = node.peer(old_master).is_some_and(|seen| seen.master == Some(new_master));
    old_master != node.me() && (follows_new_master || scene.turn.later().any(changes_role))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// The node at this place follows n2, and names this cause. Returns the violations.
    fn follow_second(bench: &mut CheckBench, place: u32, cause: ReconfigureCause) -> usize {
        let view = &mut bench.world.places[place as usize].node;
        let was_master = master_of(view).is_none();
        view.follow(node(place), node(1));
        bench.event(place, Event::Reconfigured { master: node(1), was_master, cause });
        bench.broken("S38")
    }

    #[test]
    fn so_9_a_shard_follows_only_the_node_that_has_taken_its_last_slot() {
        for place in [0, 3] {
            for (taker, is_last, broken) in [(1, true, 0), (2, true, 1), (1, false, 1)] {
                let mut bench = CheckBench::new(3, 1);
                if is_last {
                    bench.world.places[place as usize].node.move_slots(0, taker, Epoch(9));
                }
                bench.event(place, moved(0, taker, 9, false));
                let found = follow_second(&mut bench, place, ReconfigureCause::SlotsTaken);
                assert_eq!(found, broken, "{place} {taker} {is_last}");
            }
        }
    }

    #[test]
    fn so_10_a_sub_replica_follows_only_the_master_of_its_master() {
        for (grandmaster, broken) in [(1, 0), (2, 1)] {
            let mut bench = CheckBench::new(3, 1);
            bench.world.places[3].node.unassign(node(0));
            bench.world.places[3].node.follow(node(0), node(grandmaster));
            assert_eq!(follow_second(&mut bench, 3, ReconfigureCause::SubReplica), broken, "{grandmaster}");
        }
    }

    #[test]
    fn dv_22_a_master_that_had_no_slots_follows_only_an_empty_master_in_valkey() {
        for (version, is_empty, broken) in
            [(Version::Valkey81, true, 0), (Version::Valkey81, false, 1), (Version::Redis70, true, 1)]
        {
            let mut bench = CheckBench::of_version(3, 1, version);
            bench.world.places[0].node.release_slots();
            if is_empty {
                bench.world.places[0].node.unassign(node(1));
            }
            let found = follow_second(&mut bench, 0, ReconfigureCause::SlotsTaken);
            assert_eq!(found, broken, "{version} {is_empty}");
        }
    }

    #[test]
    fn cm_21_a_command_needs_no_other_reason() {
        assert_eq!(follow_second(&mut CheckBench::new(3, 1), 3, ReconfigureCause::Command), 0);
    }

    #[test]
    fn a_binary_without_a_visible_reason_is_not_judged() {
        let mut bench = CheckBench::new(3, 1);
        bench.run_binary(3);
        assert_eq!(follow_second(&mut bench, 3, ReconfigureCause::SlotsTaken), 0);
        assert!(bench.checks.not_judged("", &bench.world).iter().any(|it| it.id == "S38"));
    }
}
