//! Follows which nodes belong to the cluster and which should be running, to find those that are missing at the end.

use std::collections::BTreeSet;

use rcsim_observe::reason::{Departure, ExitCause};
use rcsim_observe::{Event, NodeView, Place, RunHarm, WorldView};
use rcsim_world::World;

/// What the nodes have been through.
#[derive(Clone, Debug, Default)]
pub(super) struct MemberLog {
    /// The nodes that have known another node, unless an operator has reset them since.
    members: BTreeSet<Place>,
    /// The nodes whose last process has ended although nobody told it to.
    failed: BTreeSet<Place>,
}

impl MemberLog {
    pub(super) fn new(view: &dyn WorldView) -> MemberLog {
        let mut log = MemberLog::default();
        // A node knows its peers from the start, or after a handshake.
        let knows_others = |(_, node): &(Place, &dyn NodeView)| node.table().len() > 1;
        log.members.extend(running(view).filter(knows_others).map(|(place, _)| place));
        log
    }

    pub(super) fn note(&mut self, place: Place, event: &Event) {
        match event {
            Event::HandshakeCompleted { .. } => _ = self.members.insert(place),
            Event::NodeRemoved { why: Departure::Reset, .. } => _ = self.members.remove(&place),
            Event::Exited { why: ExitCause::Shutdown | ExitCause::DebugCommand, .. } => {}
            Event::Exited { .. } => _ = self.failed.insert(place),
            Event::Started { .. } => _ = self.failed.remove(&place),
            _ => {}
        }
    }

    /// The nodes that do not run, that no other node knows, or that lack their replication link.
    pub(super) fn harms(&self, world: &World, view: &dyn WorldView) -> Vec<RunHarm> {
        // A node whose script before its start never ends is as good as stopped.
        let waits = |place: Place| {
            world.programs().iter().any(|it| it.ended.is_none() && it.terminal == world.place_name(place))
        };
        let down = (0..view.place_count()).map(Place).filter(|place| view.node(*place).is_none());
        let stopped = down.filter(|place| self.failed.contains(place) || waits(*place));
        let lone = running(view).filter(|(place, node)| self.is_lone(*place, *node, view));
        let unlinked = running(view).filter(|(_, node)| is_unlinked(*node, view));
        let harm =
            |kind: fn(Vec<Place>) -> RunHarm, places: Vec<Place>| (!places.is_empty()).then(|| kind(places));
        let all = [
            harm(RunHarm::StoppedNode, stopped.collect()),
            harm(RunHarm::LoneNode, lone.map(|(place, _)| place).collect()),
            harm(RunHarm::UnlinkedReplica, unlinked.map(|(place, _)| place).collect()),
        ];
        all.into_iter().flatten().collect()
    }

    /// The last member that runs is not alone by its own fault.
    fn is_lone(&self, place: Place, node: &dyn NodeView, view: &dyn WorldView) -> bool {
        let mut others =
            running(view).filter(|(other, _)| *other != place && self.members.contains(other)).peekable();
        self.members.contains(&place)
            && others.peek().is_some()
            && others.all(|(_, other)| other.peer(node.me()).is_none())
    }
}

fn running(view: &dyn WorldView) -> impl Iterator<Item = (Place, &dyn NodeView)> {
    (0..view.place_count()).map(Place).filter_map(|place| Some((place, view.node(place)?)))
}

/// A replica of a dead master has nobody to link to. What follows from that is an outage, and no harm of its own.
fn is_unlinked(node: &dyn NodeView, view: &dyn WorldView) -> bool {
    let master = node.peer(node.me()).and_then(|me| me.master);
    let is_running =
        |master| view.place_of(master).and_then(|it| view.node(it)).is_some_and(|it| it.me() == master);
    master.is_some_and(is_running) && !node.replication_up()
}
