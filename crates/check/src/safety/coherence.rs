//! S7: in every view, the slot table and the slots of each node agree, and only masters own slots.
//!
//! At an event, the nodes that it names are checked in the view of the place where it happened. At the end of a run
//! every view is checked completely. A view that was read from a torn nodes.conf can be wrong from the start, and
//! stays so until the next claim (NC-9). In later versions a demoted master can keep its slots in a view for a while
//! (DV-8).

use std::collections::BTreeSet;

use rcsim_observe::{
    Event, EventKind, Fact, FindingKind, MovedSlots, NodeView, Observable, PeerView, Place, Record,
};
use rcsim_protocol::{Change, NodeFlags, NodeIx, Slot, SlotSet};

use crate::catalogue::{Cost, InvariantInfo};
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S7",
    name: "table coherence",
    kind: FindingKind::Safety,
    sentence: "On every node, the slot map agrees with the slots listed for each node, and only masters own slots. \
        A master that becomes a replica closes its open slots, in versions where they do not belong to the shard.",
    rules: &["ND-5", "PK-14"],
    weaknesses: &[known::SLOTS_STAY_BEHIND, known::TORN_FILE, known::LYING_DISK],
    cost: Cost::PerChange,
    needs: &[Observable::Fact(Fact::NodeTable)],
    events: &[
        EventKind::SlotsMoved,
        EventKind::RoleSeen,
        EventKind::Reconfigured,
        EventKind::Promoted,
        EventKind::Started,
    ],
};

/// Checks single views.
#[derive(Clone, Default)]
pub(crate) struct Coherence {
    /// Places, each with a master that said there that it follows another node, and has not been a master there since.
    /// A restart changes nothing, for nodes.conf is saved like that.
    demoted: BTreeSet<(Place, NodeIx)>,
}

impl Invariant for Coherence {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        self.note_role(place, &record.event, scene);
        if let Event::Reconfigured { was_master: true, .. } = record.event {
            judge_open_slots(place, node, scene, findings);
        }
        let none = MovedSlots(SlotSet::empty());
        let (concerned, slots) = match record.event {
            Event::SlotsMoved { from, to, ref slots, .. } => ([from, to], slots),
            // The view is that after the whole turn. If the node was demoted again, that event follows.
            Event::RoleSeen { node: promoted, is_master: true, .. }
                if node.peer(promoted).is_some_and(|seen| seen.flags.any(NodeFlags::SLAVE)) =>
            {
                return;
            }
            Event::RoleSeen { node, .. } => ([Some(node), None], &none),
            Event::Reconfigured { master, .. } => ([Some(node.me()), Some(master)], &none),
            Event::Promoted { old_master, .. } => ([Some(node.me()), old_master], &none),
            _ => ([Some(node.me()), None], &none),
        };
        let wrong = concerned.into_iter().flatten().find_map(|owner| wrong_owner(node, owner, scene));
        let wrong_moved =
            || if have_one_owner(node, slots) { None } else { wrong_slot(node, slots.iter(), scene) };
        if let Some(wrong) = wrong.or_else(wrong_moved) {
            self.report(place, &wrong, scene, findings);
        }
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for place in scene.facts.places() {
            let Some(node) = scene.world.node(place) else { continue };
            let table = node.table();
            let wrong = table.iter().find_map(|owner| wrong_owner(node, *owner, scene));
            // If all slots of the nodes are in the table and the numbers are equal, both agree.
            let owned = |owner: &NodeIx| node.peer(*owner).map_or(0, |seen| u32::from(seen.slots.len()));
            let agrees = || table.iter().map(owned).sum::<u32>() == u32::from(node.assigned_slots());
            if let Some(wrong) =
                wrong.or_else(|| if agrees() { None } else { wrong_slot(node, Slot::all(), scene) })
            {
                self.report(place, &wrong, scene, findings);
            }
        }
    }
}

impl Coherence {
    fn note_role(&mut self, place: Place, event: &Event, scene: Scene<'_>) {
        match *event {
            Event::RoleSeen { node, is_master: false, was_master: true, .. }
                if scene.facts.servers.has(place, known::SLOTS_STAY_BEHIND) =>
            {
                self.demoted.insert((place, node));
            }
            Event::RoleSeen { node, is_master: true, .. } => {
                self.demoted.remove(&(place, node));
            }
            _ => {}
        }
    }

    fn report(&self, place: Place, problem: &ViewProblem, scene: Scene<'_>, findings: &mut dyn Findings) {
        let ViewProblem { owner, what, is_replica } = problem;
        let text = format!("In the view of {place}, {what}.", place = scene.place_name(place));
        let stays_behind = *is_replica && self.demoted.contains(&(place, *owner));
        let known_as =
            scene.facts.tears.wrong_owner(place, *owner).or(stays_behind.then_some(known::SLOTS_STAY_BEHIND));
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as));
    }
}

/// A master closes its open slots when it becomes a replica, unless they belong to the shard (DV-12).
fn judge_open_slots(place: Place, node: &dyn NodeView, scene: Scene<'_>, findings: &mut dyn Findings) {
    let is_replica = node.peer(node.me()).is_some_and(|myself| myself.flags.any(NodeFlags::SLAVE));
    if !is_replica || node.version().has(Change::OpenSlotsFollowShards) {
        return;
    }
    if let Some((slot, _)) = node.migrating().into_iter().chain(node.importing()).next() {
        let name = scene.place_name(place);
        let text = format!("{name} became a replica, but still marks slot {slot} as migrating or importing.");
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text));
    }
}

/// A problem with the slots of an owner in one view.
struct ViewProblem {
    owner: NodeIx,
    what: String,
    /// The owner is a replica.
    is_replica: bool,
}

/// Whether one node owns all these slots, in the table and in its set: then there is no need to look at each of them.
fn have_one_owner(view: &dyn NodeView, slots: &SlotSet) -> bool {
    let owner = slots.iter().next().and_then(|first| view.owner(first));
    owner.is_some_and(|owner| {
        let holds = |seen: PeerView| slots.without(&seen.slots).is_empty();
        view.stray_slot(slots, owner).is_none() && view.peer(owner).is_some_and(holds)
    })
}

/// The first problem with the owner of one of these slots. Adjacent slots usually have the same owner, which is looked up
/// once.
fn wrong_slot(
    view: &dyn NodeView,
    mut slots: impl Iterator<Item = Slot>,
    scene: Scene<'_>,
) -> Option<ViewProblem> {
    let mut last: Option<(NodeIx, Option<PeerView>)> = None;
    slots.find_map(|slot| {
        let owner = view.owner(slot)?;
        if last.as_ref().is_none_or(|(known, _)| *known != owner) {
            last = Some((owner, view.peer(owner)));
        }
        let seen = last.as_ref().and_then(|(_, seen)| seen.as_ref());
        judge(slot, owner, seen, scene)
    })
}

/// Checks the slots of one node in this view.
fn wrong_owner(view: &dyn NodeView, owner: NodeIx, scene: Scene<'_>) -> Option<ViewProblem> {
    let seen = view.peer(owner)?;
    if seen.slots.is_empty() {
        return None;
    }
    let name = || scene.name(owner);
    if seen.flags.any(NodeFlags::SLAVE) || !seen.flags.any(NodeFlags::MASTER) {
        let what = format!("{} owns {} slots but is not a master", name(), seen.slots.len());
        return Some(ViewProblem { owner, what, is_replica: seen.flags.any(NodeFlags::SLAVE) });
    }
    let stray = view.stray_slot(&seen.slots, owner)?;
    let what = format!("slot {stray} is listed for {}, but the slot map disagrees", name());
    Some(ViewProblem { owner, what, is_replica: false })
}

/// Checks whether this node can own the slot, as the view has it.
fn judge(slot: Slot, owner: NodeIx, seen: Option<&PeerView>, scene: Scene<'_>) -> Option<ViewProblem> {
    let what = match seen {
        None => format!("slot {slot} belongs to {}, which is not in the node table", scene.name(owner)),
        Some(seen) if !seen.slots.contains(slot) => {
            format!("slot {slot} is not listed for its owner {}", scene.name(owner))
        }
        Some(_) => return None,
    };
    Some(ViewProblem { owner, what, is_replica: false })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, node, role_seen};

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
    fn sl_10_a_node_that_is_promoted_and_demoted_in_one_turn_keeps_its_slots() {
        let mut bench = CheckBench::of_version(3, 3, rcsim_protocol::Version::Valkey90);
        bench.world.places[2].node.move_slots(0, 3, rcsim_protocol::Epoch(7));
        bench.world.places[2].node.follow(node(3), node(0));
        for (master, is_master) in [(None, true), (Some(node(0)), false)] {
            bench.event(2, Event::RoleSeen { node: node(3), master, is_master, was_master: !is_master });
        }
        assert_eq!(bench.known("S7"), [Some(known::SLOTS_STAY_BEHIND)]);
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
