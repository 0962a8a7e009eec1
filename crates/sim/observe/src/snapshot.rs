//! A snapshot of all processes and their views at one instant, as plain data.

use std::collections::BTreeMap;

use rcsim_protocol::{Epoch, Gather, NodeIx, Offset, Slot};

use crate::record::Place;
use crate::world_view::{NodeView, PeerView, Process, WorldView};

/// The world at one instant, without its data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorldSnapshot {
    /// Virtual time in nanoseconds since the start of the run.
    pub at_ns: u64,
    /// For each place, the state of the process, and that of the node if there is one.
    pub processes: Vec<(Process, Option<NodeState>)>,
}

/// The state and the view of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeState {
    /// Its own id.
    pub me: NodeIx,
    /// `currentEpoch`.
    pub current_epoch: Epoch,
    /// `lastVoteEpoch`.
    pub last_vote_epoch: Epoch,
    /// Whether the cluster is up in its view.
    pub state_ok: bool,
    /// Its replication offset.
    pub offset: Offset,
    /// The slots that it migrates to other nodes, each with the target.
    pub migrating: Vec<(Slot, NodeIx)>,
    /// The slots that it imports from other nodes, each with the source.
    pub importing: Vec<(Slot, NodeIx)>,
    /// What it knows about each node in its table, including itself.
    pub table: BTreeMap<NodeIx, PeerView>,
}

impl WorldSnapshot {
    /// The world as it is now.
    pub fn of(view: &dyn WorldView) -> WorldSnapshot {
        let places = (0..view.place_count()).map(Place);
        let process = |place| (view.process(place), view.node(place).map(NodeState::of));
        WorldSnapshot { at_ns: view.now_ns(), processes: places.map(process).collect() }
    }
}

impl NodeState {
    fn of(node: &dyn NodeView) -> NodeState {
        NodeState {
            me: node.me(),
            current_epoch: node.current_epoch(),
            last_vote_epoch: node.last_vote_epoch(),
            state_ok: node.state_ok(),
            offset: node.offset(),
            migrating: node.migrating(),
            importing: node.importing(),
            table: node.table().into_iter().filter_map(|peer| Some((peer, node.peer(peer)?))).gather(),
        }
    }
}
