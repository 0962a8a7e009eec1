//! Sentences for changes in the node tables and for links.

use rcsim_observe::reason::{Departure, LinkDown};
use rcsim_observe::{Event, Names};
use rcsim_protocol::NodeIx;

use super::{Interest, Sentence, Symbol, say};
use crate::reason_text;

pub(super) fn membership(event: &Event, names: &Names) -> Sentence {
    use Interest::{Detail, Story, Trace};
    use Symbol::{Down, Rest, Up};
    let n = |node: &NodeIx| names.node(*node);
    match event {
        Event::NodeAdded { node, how } => {
            say(Rest, Detail, "learns", format!("of {}", n(node)), reason_text::arrival(*how))
        }
        Event::HandshakeCompleted { node, .. } => {
            say(Up, Story, "completes", format!("the handshake with {}", n(node)), "")
        }
        Event::NodeRemoved { node, why } => {
            let interest = match why {
                Departure::Forget | Departure::Reset => Story,
                Departure::HandshakeTimeout => Detail,
                Departure::AlreadyKnown => Trace,
            };
            say(
                Down,
                interest,
                "removes",
                format!("{} from its node table", n(node)),
                reason_text::departure(*why),
            )
        }
        Event::GossipBanned { node } => {
            let why = "CLUSTER FORGET banned it for 60 s";
            say(Rest, Detail, "ignores", format!("gossip about {}", n(node)), why)
        }
        Event::IdMismatch { expected, got } => {
            let why = format!("it no longer has an address for {}", n(expected));
            say(Rest, Story, "finds", format!("{} at the address of {}", n(got), n(expected)), why)
        }
        Event::AddressChanged { node, source, .. } => {
            let rest = format!("a new address for {}", n(node));
            say(Rest, Story, "learns", rest, reason_text::address_source(*source))
        }
        Event::IdentityChanged { node } => {
            let id = names.nodes.get(node.index()).map(|(id, _)| id.short()).unwrap_or_default();
            say(Rest, Story, "takes", format!("a new node ID, {id}…"), "CLUSTER RESET HARD")
        }
        Event::LinkUp { peer } => say(Rest, Trace, "opens", format!("a cluster bus link to {}", n(peer)), ""),
        Event::LinkDown { peer, why } => {
            let rare = matches!(why, LinkDown::SendBufferLimit | LinkDown::IdMismatch | LinkDown::BadFraming);
            let interest = if rare { Detail } else { Trace };
            say(
                Rest,
                interest,
                "loses",
                format!("a cluster bus link with {}", n(peer)),
                reason_text::link_down(*why),
            )
        }
        Event::PacketIgnored { kind, sender, why } => {
            let rest = format!("a packet from {} ({kind})", n(sender));
            say(Rest, Trace, "ignores", rest, reason_text::ignored(*why))
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}
