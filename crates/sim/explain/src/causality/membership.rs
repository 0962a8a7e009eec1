//! Causes of changes in the node tables and of links.

use rcsim_observe::Event;
use rcsim_observe::reason::{AddressSource, Arrival, Departure, Ignored, LinkDown};
use rcsim_protocol::NodeIx;

use super::past::Past;

pub(super) fn causes(event: &Event, past: &Past<'_>) -> Vec<usize> {
    let cause = match event {
        Event::NodeAdded { node, how } => return added(*node, *how, past),
        Event::HandshakeCompleted { temporary, .. } => adds_here(*temporary, past),
        Event::NodeRemoved { node, why } => return removed(*node, *why, past),
        Event::IdentityChanged { .. } => past.command_here(),
        Event::GossipBanned { node } => removes_here(*node, past),
        Event::IdMismatch { expected, got } => {
            let new_id =
                |event: &Event| matches!(event, Event::Started { .. } | Event::IdentityChanged { .. });
            past.last_of(*got, new_id).max(past.last_of(*expected, new_id))
        }
        Event::AddressChanged { node, source, .. } => address(*node, *source, past),
        Event::LinkDown { peer, why } => link_down(*peer, *why, past),
        Event::LinkUp { peer } => past.reconnection(*peer),
        Event::PacketIgnored { sender, why, .. } => ignored(*sender, *why, past),
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    };
    cause.into_iter().collect()
}

/// The event that added the node to the table at this place.
fn adds_here(node: NodeIx, past: &Past<'_>) -> Option<usize> {
    past.last_here(|event| matches!(event, Event::NodeAdded { node: other, .. } if *other == node))
}

/// The event that removed the node from the table at this place.
fn removes_here(node: NodeIx, past: &Past<'_>) -> Option<usize> {
    past.last_here(|event| matches!(event, Event::NodeRemoved { node: other, .. } if *other == node))
}

impl Past<'_> {
    /// The event by which the node at this place learned of another one.
    pub(super) fn introduced(&self, node: NodeIx) -> Option<usize> {
        self.last_here(|event| introduces(event, node))
    }
}

fn introduces(event: &Event, node: NodeIx) -> bool {
    matches!(event, Event::NodeAdded { node: other, .. } | Event::HandshakeCompleted { node: other, .. } if *other == node)
}

fn added(node: NodeIx, how: Arrival, past: &Past<'_>) -> Vec<usize> {
    let meets = |event: &Event| matches!(event, Event::NodeAdded { how: Arrival::Meet, .. });
    let cause = match how {
        Arrival::Meet => past.command_here(),
        Arrival::MetBy => past.last_of(node, meets).or_else(|| past.last_elsewhere(meets)),
        Arrival::Gossip => {
            // Another node knows it, from a handshake or because it was not told to forget it.
            let introduced = |event: &Event| match event {
                Event::HandshakeCompleted { node: other, .. } => *other == node,
                _ => false,
            };
            let source = match past.teller() {
                Some(teller) => past.last_of(teller, |event| introduces(event, node)),
                None => past.last_elsewhere(introduced),
            };
            // A teller that has always known the node has itself just been introduced, or else the node was removed.
            let is_explained = source.or(removes_here(node, past)).is_some();
            let source = if is_explained { source } else { past.teller().and_then(|it| past.introduced(it)) };
            return source.into_iter().chain(removes_here(node, past)).collect();
        }
    };
    cause.into_iter().collect()
}

fn removed(node: NodeIx, why: Departure, past: &Past<'_>) -> Vec<usize> {
    match why {
        Departure::Forget | Departure::Reset => past.command_here().into_iter().collect(),
        Departure::HandshakeTimeout => adds_here(node, past).into_iter().chain(past.silence(node)).collect(),
        Departure::AlreadyKnown => adds_here(node, past).into_iter().collect(),
    }
}

fn address(node: NodeIx, source: AddressSource, past: &Past<'_>) -> Option<usize> {
    let started = past.last_of(node, |event| matches!(event, Event::Started { .. }));
    match source {
        // A node learns its own address from a MEET (HS-10).
        AddressSource::Socket => {
            let meets = |event: &Event| matches!(event, Event::NodeAdded { how: Arrival::Meet, .. });
            past.last_elsewhere(meets).max(started)
        }
        AddressSource::Packet => started,
        AddressSource::Gossip => {
            let changes =
                |event: &Event| matches!(event, Event::AddressChanged { node: other, .. } if *other == node);
            past.teller()
                .map_or_else(|| past.last_elsewhere(changes), |it| past.last_of(it, changes))
                .or(started)
        }
    }
}

fn link_down(peer: NodeIx, why: LinkDown, past: &Past<'_>) -> Option<usize> {
    let here = |is_it: &dyn Fn(&Event) -> bool| past.last_here(is_it);
    match why {
        LinkDown::ConnectFailed
        | LinkDown::Broken
        | LinkDown::Stale
        | LinkDown::SendBufferLimit
        | LinkDown::MetAgain => past.silence(peer),
        LinkDown::AddressChanged => {
            here(&|event| matches!(event, Event::AddressChanged { node, .. } if *node == peer))
        }
        LinkDown::IdMismatch => {
            here(&|event| matches!(event, Event::IdMismatch { expected, .. } if *expected == peer))
        }
        LinkDown::PeerRemoved => removes_here(peer, past),
        LinkDown::Replaced => past.reconnection(peer),
        LinkDown::Killed => past.command_here(),
        LinkDown::BadFraming => past.last_of(peer, |event| matches!(event, Event::Started { .. })),
    }
}

fn ignored(sender: NodeIx, why: Ignored, past: &Past<'_>) -> Option<usize> {
    match why {
        Ignored::UnknownSender | Ignored::UnknownSubject => {
            past.last_here(|event| matches!(event, Event::NodeRemoved { .. }))
        }
        Ignored::Filtered => past.command_here(),
        Ignored::NotMyReplica => {
            past.last_of(sender, |event| matches!(event, Event::ManualFailoverRequested { .. }))
        }
        Ignored::InvalidVote => past.last_of(sender, |event| matches!(event, Event::VoteGranted { .. })),
        Ignored::OldUpdate | Ignored::UpdateAboutMyself => {
            past.last_of(sender, |event| matches!(event, Event::StaleClaim { .. }))
        }
    }
}
