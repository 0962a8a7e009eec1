//! The majority that failure detection and elections need.

use rcsim_observe::{NodeView, Place};
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::facts::group::in_contact_with;
use crate::scene::Scene;

/// Whether the node at a place is in contact with a majority of the masters with slots. Masters that exist only in its
/// table count as absent: a node that was down from the start, or whose host has a new id. So do masters that it
/// has forgotten or that have forgotten it, because nodes ignore the reports and votes of unknown senders (HS-12),
/// and masters that have forgotten the node that a report or a vote would be about.
pub(crate) fn reaches_majority(place: Place, subject: NodeIx, scene: Scene<'_>) -> bool {
    reaches_majority_with(place, subject, scene, |_| true)
}

/// Whether a replica reaches a majority of masters that have marked its master FAIL, or can still gather the reports for that.
pub(crate) fn reaches_enough_voters(replica: Place, master: NodeIx, scene: Scene<'_>) -> bool {
    reaches_majority_with(replica, master, scene, |voter| {
        let seen = scene.running(voter).and_then(|view| view.peer(master));
        seen.is_some_and(|seen| seen.flags.any(NodeFlags::FAIL)) || reaches_majority(voter, master, scene)
    })
}

/// Whether a majority of the true owners runs, and exchanges packets with a place.
pub(crate) fn is_connected_to_majority(place: Place, scene: Scene<'_>) -> bool {
    let owners = scene.facts.claims.true_owners();
    let reached = owners.iter().filter(|it| scene.running(**it).is_some() && scene.connected(place, **it));
    reached.count() > owners.len() / 2
}

/// Whether a node reaches a majority of the masters in its own table, which may be outdated. Only those that pass a test count.
pub(crate) fn reaches_own_majority(
    place: Place,
    scene: Scene<'_>,
    counts: &dyn Fn(&dyn NodeView) -> bool,
) -> bool {
    let Some(view) = scene.running(place) else { return false };
    let running = listed_masters(view).filter_map(|master| scene.find_running(master));
    let allies = running.filter(|(other, node)| scene.connected(place, *other) && counts(*node));
    allies.count() > view.slot_owner_flags().len() / 2
}

fn listed_masters(view: &dyn NodeView) -> impl Iterator<Item = NodeIx> {
    view.table().into_iter().filter(|node| view.peer(*node).is_some_and(|seen| !seen.slots.is_empty()))
}

fn reaches_majority_with(
    place: Place,
    subject: NodeIx,
    scene: Scene<'_>,
    counts: impl Fn(Place) -> bool,
) -> bool {
    let Some(view) = scene.running(place) else { return false };
    let masters = scene.facts.claims.true_owners();
    let cluster = in_contact_with(place, scene);
    let is_known = |master: Place| {
        scene.running(master).is_some_and(|it| {
            view.peer(it.me()).is_some() && it.peer(view.me()).is_some() && it.peer(subject).is_some()
        })
    };
    let reached = masters.iter().filter(|master| {
        cluster.binary_search(master).is_ok() && scene.connected(place, **master) && is_known(**master)
    });
    reached.filter(|master| counts(**master)).count() > masters.len().max(view.slot_owner_flags().len()) / 2
}
