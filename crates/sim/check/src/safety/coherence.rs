//! S7: in every view, the slot table and the slots of each node agree, and only masters own slots.
//!
//! At an event, the nodes that it names are checked in the view of the place where it happened. At the end of a run
//! every view is checked completely.

use crate::facts::own_role::is_replica;
use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Change, NodeFlags, NodeIx, Slot, SlotSet};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S7",
    name: "table coherence",
    kind: FindingKind::Safety,
    sentence: "On every node, the slot map agrees with the slots listed for each node, and only masters own slots. \
        A promoted replica has no master any more. A master that becomes a replica closes its open slots, in versions where they do not belong to the shard. In \
        versions that know shards, slots do not lose their owner when that master begins to follow its own replica.",
    rules: &["ND-5", "ND-7", "PK-14", "DV-8"],
    cost: Cost::PerChange,
    needs: &[Observable::Fact(Fact::NodeTable)],
    events: &[
        EventKind::SlotsMoved,
        EventKind::RoleSeen,
        EventKind::Reconfigured,
        EventKind::Promoted,
        EventKind::Started,
    ],
    examines: Examines::Nodes,
    scope: Scope::SingleNodes,
    effect: "a node's slot map contradicted its node table",
    evidence: Evidence::Last(&[&[
        EventKind::RoleSeen,
        EventKind::SlotsMoved,
        EventKind::Reconfigured,
        EventKind::Promoted,
        EventKind::Started,
    ]]),
    section: "Slot ownership",
    manual: MANUAL,
};

const MANUAL: &str = "\
On every node, the table of slot owners agrees with the slot bitmaps of the members, and only masters own slots. A node
that sees a replica become a master no longer lists a master for it ([ND-7](../rules/02-view.md#ND-7)). A Redis
master that becomes a replica closes its open slots; in Valkey they belong to the shard
([DV-12](../rules/20-later-versions.md#DV-12)).

In versions with shard IDs, slots do not lose their owner when it begins to follow its own replica
([DV-8](../rules/20-later-versions.md#DV-8)). This is checked only while the observing node is certain to know the shard
IDs of both. It must not have added a node or seen either of them change its role, and neither may have moved to another
master or removed a node.";

#[derive(Clone, Default)]
pub(crate) struct Coherence;

/// The detail of a violation in which this node owns slots without being a master.
pub(crate) struct OwnerIsNoMaster(pub(crate) NodeIx);

impl Invariant for Coherence {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, view)) = scene.node_of(record) else { return };
        if let Event::Reconfigured { was_master: true, .. } = record.event {
            judge_open_slots(place, view, scene, findings);
        }
        match record.event {
            Event::Promoted { .. } => judge_promoted(place, view, view.me(), scene, findings),
            Event::RoleSeen { node, is_master: true, was_master: false, .. } => {
                judge_promoted(place, view, node, scene, findings);
            }
            _ => (),
        }
        if let Event::SlotsMoved { from: Some(owner), to: None, cause: BindCause::OwnerDemoted, .. } =
            record.event
        {
            judge_release(place, view, owner, scene, findings);
        }
        let concerned = match record.event {
            Event::SlotsMoved { from, to, .. } => [from, to],
            Event::RoleSeen { node, .. } => [Some(node), None],
            Event::Reconfigured { master, .. } => [Some(view.me()), Some(master)],
            Event::Promoted { old_master, .. } => [Some(view.me()), old_master],
            _ => [Some(view.me()), None],
        };
        // The view is that after the turn, so a node is checked at its last change of role.
        let changes_again =
            |owner| scene.turn.later().any(|it| matches!(it, Event::RoleSeen { node, .. } if *node == owner));
        let wrong =
            concerned.into_iter().flatten().filter_map(|it| Some((it, wrong_owner(place, view, it, scene)?)));
        wrong.filter(|(owner, _)| !changes_again(*owner)).for_each(|(_, it)| findings.report(scene, it));
        if let Event::SlotsMoved { slots, .. } = &record.event {
            judge_slots(place, view, slots.0.clone(), scene, findings);
        }
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (place, view) in scene.facts.places().filter_map(|place| Some((place, scene.world.node(place)?)))
        {
            let table = view.table();
            let wrong = table.iter().filter_map(|owner| wrong_owner(place, view, *owner, scene));
            wrong.for_each(|violation| findings.report(scene, violation));
            // If all slots of the nodes are in the table and the numbers are equal, both agree.
            let owned = |owner: &NodeIx| view.peer(*owner).map_or(0, |seen| u32::from(seen.slots.len()));
            if table.iter().map(owned).sum::<u32>() != u32::from(view.assigned_slots()) {
                judge_slots(place, view, SlotSet::range(Slot::FIRST, Slot::LAST), scene, findings);
            }
        }
    }
}

/// A master closes its open slots when it becomes a replica, unless they belong to the shard (DV-12).
fn judge_open_slots(place: Place, node: &dyn NodeView, scene: Scene<'_>, findings: &mut dyn Findings) {
    if !is_replica(node) || node.series().has(Change::OpenSlotsFollowShards) {
        return;
    }
    if let Some((slot, _)) = node.migrating().into_iter().chain(node.importing()).next() {
        let name = scene.place_name(place);
        let text = format!("{name} became a replica, but still marks slot {slot} as migrating or importing.");
        let case = "N became a replica, but still marks slot # as migrating or importing.";
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case(case));
    }
}

/// A promotion removes the node's master (PK-14). Other entries are left out, because a damaged nodes.conf can give a master
/// a master.
fn judge_promoted(
    place: Place,
    view: &dyn NodeView,
    promoted: NodeIx,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let seen = view.peer(promoted).filter(|seen| seen.flags.any(NodeFlags::MASTER));
    let Some(master) = seen.and_then(|seen| seen.master) else { return };
    let what = (
        format!(
            "{} has become a master, but still has the master {}",
            scene.name(promoted),
            scene.name(master)
        ),
        "N has become a master, but still has the master N",
    );
    findings.report(scene, violation(place, &what, scene));
}

/// A failover within a shard leaves the slots with the demoted master or its successor (DV-8).
fn judge_release(
    place: Place,
    view: &dyn NodeView,
    owner: NodeIx,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let master_of = |node| view.peer(node).and_then(|seen| seen.master);
    let Some(successor) = master_of(owner).filter(|it| master_of(*it) == Some(owner)) else { return };
    if view.series().has(Change::SuccessorIsKnown) && has_one_shard_id(place, [owner, successor], scene) {
        let owner = scene.name(owner);
        let successor = scene.name(successor);
        let what = (
            format!(
                "the slots of {owner} lost their owner when it became a replica of its own replica {successor}"
            ),
            "the slots of N lost their owner when it became a replica of its own replica N",
        );
        findings.report(scene, violation(place, &what, scene));
    }
}

/// Whether a view certainly has the same shard ID for a master and its replica. It invents an ID for a node that it adds
/// or that sends none, and learns a changed one only from a later heartbeat (DV-1).
fn has_one_shard_id(place: Place, pair: [NodeIx; 2], scene: Scene<'_>) -> bool {
    let homes = scene.places_of(pair);
    let may_change_an_id = |record: &Record| match record.event {
        Event::NodeAdded { .. } => record.place == Some(place),
        Event::NodeRemoved { .. } | Event::Reconfigured { was_master: false, .. } => {
            record.place.is_some_and(|it| homes.contains(&it))
        }
        Event::RoleSeen { node, .. } => {
            record.place == Some(place) && pair.contains(&node) && record.at_ns < scene.now_ns
        }
        _ => false,
    };
    let sends_ids =
        |it: Place| [0, scene.now_ns].into_iter().all(|at_ns| scene.had_change(it, at_ns, Change::ShardIds));
    scene.facts.places().all(sends_ids) && !scene.facts.journal.since(0).any(may_change_an_id)
}

/// Checks that a node with slots is a master, and that the slot map gives them to it.
fn wrong_owner(place: Place, view: &dyn NodeView, owner: NodeIx, scene: Scene<'_>) -> Option<Violation> {
    let seen = view.peer(owner).filter(|seen| !seen.slots.is_empty())?;
    if seen.flags.any(NodeFlags::SLAVE) || !seen.flags.any(NodeFlags::MASTER) {
        let what = (
            format!("{} owns {} slots but is not a master", scene.name(owner), seen.slots.len()),
            "N owns # slots but is not a master",
        );
        return Some(violation(place, &what, scene).with(OwnerIsNoMaster(owner)));
    }
    let stray = view.stray_slot(&seen.slots, owner)?;
    let what = (
        format!("slot {stray} is listed for {}, but the slot map disagrees", scene.name(owner)),
        "slot # is listed for N, but the slot map disagrees",
    );
    Some(violation(place, &what, scene).of_slot(stray))
}

/// Checks that these slots are listed for the owners that the slot map gives them.
fn judge_slots(
    place: Place,
    view: &dyn NodeView,
    mut slots: SlotSet,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    while let Some((slot, owner)) = { slots.iter().find_map(|slot| Some((slot, view.owner(slot)?))) } {
        let what = match view.peer(owner) {
            Some(seen) if seen.slots.contains(slot) => {
                slots = slots.without(&seen.slots);
                continue;
            }
            Some(_) => (
                format!("slot {slot} is not listed for its owner {}", scene.name(owner)),
                "slot # is not listed for its owner N",
            ),
            None => (
                format!("slot {slot} belongs to {}, which is not in the node table", scene.name(owner)),
                "slot # belongs to N, which is not in the node table",
            ),
        };
        return findings.report(scene, violation(place, &what, scene).of_slot(slot));
    }
}

fn violation(place: Place, (what, case): &Clause, scene: Scene<'_>) -> Violation {
    Violation::new(&DESCRIPTION, vec![place], format!("In the view of {}, {what}.", scene.place_name(place)))
        .in_case(format!("In the view of N, {case}."))
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::Arrival;
    use rcsim_protocol::Version;

    use super::*;
    use crate::testing::{CheckBench, moved, node, role_seen};

    #[test]
    fn nd_5_a_healthy_view_is_coherent() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(0, role_seen(3, Some(0)));
        bench.finish();
        assert_eq!(bench.broken("S7"), 0);
    }

    #[test]
    fn pk_14_a_replica_owns_nothing() {
        let mut bench = CheckBench::new(3, 3);
        let seen = bench.world.places[2].node.peers.get_mut(&node(0)).expect("a peer");
        seen.flags = NodeFlags::SLAVE;
        bench.event(2, role_seen(0, Some(3)));
        assert_eq!(bench.broken("S7"), 1);
    }

    #[test]
    fn nd_7_a_promoted_replica_has_no_master() {
        for (master, broken) in [(None, 0), (Some(node(0)), 1)] {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[2].node.lead(node(3));
            bench.world.places[2].node.peer_mut(node(3)).master = master;
            bench.event(2, role_seen(3, None));
            assert_eq!(bench.broken("S7"), broken, "{master:?}");
        }
    }

    #[test]
    fn dv_8_a_failover_within_a_known_shard_unassigns_no_slots() {
        for (version, successor, is_new, broken) in [
            (Version::Valkey81, 3, false, 1),
            (Version::Valkey81, 3, true, 0),
            (Version::Valkey81, 1, false, 0),
            (Version::Redis70, 3, false, 0),
        ] {
            let mut bench = CheckBench::of_version(3, 3, version);
            if is_new {
                bench.event(2, Event::NodeAdded { node: node(0), how: Arrival::Gossip });
            }
            let view = &mut bench.world.places[2].node;
            view.move_slots(0, 1, rcsim_protocol::Epoch(9));
            view.follow(node(0), node(successor));
            let mut release = moved(0, 0, 0, false);
            if let Event::SlotsMoved { to, cause, .. } = &mut release {
                (*to, *cause) = (None, BindCause::OwnerDemoted);
            }
            bench.event(2, release);
            assert_eq!(bench.broken("S7"), broken, "{version} {successor} {is_new}");
        }
    }

    #[test]
    fn nd_5_table_and_sets_agree() {
        let mut bench = CheckBench::new(3, 0);
        let slots = bench.world.places[2].node.peers[&node(0)].slots.clone();
        bench.world.places[2].node.peers.get_mut(&node(1)).expect("a peer").slots = slots;
        bench.finish();
        assert_eq!(bench.broken("S7"), 1);
    }
}
