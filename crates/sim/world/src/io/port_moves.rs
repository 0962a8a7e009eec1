//! The new addresses of nodes that real clients use. Such a node must stay on its machine, so it gets another port.
//!
//! The owner of the real sockets offers the ports in advance, because a rollout moves nodes while time passes.

use std::collections::VecDeque;

use litemap::LiteMap;
use rcsim_observe::Place;

/// The client ports that nodes can move to, and those that they have left.
#[derive(Clone, Debug, Default)]
pub(crate) struct PortMoves {
    pub(crate) offered: VecDeque<u16>,
    /// The previous port of each node that has moved.
    last_given_up: LiteMap<Place, u16>,
    /// Ports that were given up, each with the node that had it last.
    former: LiteMap<u16, Place>,
}

impl PortMoves {
    pub(crate) fn take_offered(&mut self) -> Option<u16> {
        self.offered.pop_front()
    }

    pub(crate) fn note_given_up(&mut self, place: Place, port: u16) {
        self.last_given_up.insert(place, port);
        self.former.insert(port, place);
    }

    pub(crate) fn last_given_up_by(&self, place: Place) -> Option<u16> {
        self.last_given_up.get(&place).copied()
    }

    pub(crate) fn former_owner_of(&self, port: u16) -> Option<Place> {
        self.former.get(&port).copied()
    }
}
