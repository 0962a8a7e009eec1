//! The fast path for routine heartbeats, whose header has no news. It skips the steps of `packet` that would change
//! nothing.
//!
//! The result must equal that of the full processing; `tests/fast_path.rs` compares the two. A new step that reads the
//! header needs a condition in [`Cluster::is_routine_heartbeat`].

use rcsim_protocol::bus::{Header, Message, MessageKind};
use rcsim_protocol::{NodeFlags, Registry, Rule};

use super::debug::PacketFilter;
use super::link::LinkId;
use crate::cluster::{Cluster, DataView};
use crate::context::Context;

/// The flags of the sender's record that must match its header for the fast path.
const TELLING: NodeFlags = NodeFlags(
    NodeFlags::MASTER.0
        | NodeFlags::SLAVE.0
        | NodeFlags::NOFAILOVER.0
        | NodeFlags::HANDSHAKE.0
        | NodeFlags::MEET.0,
);

impl Cluster {
    /// Processes a heartbeat on the fast path if its header has no news. Returns false, and changes nothing, if the
    /// message needs [`Cluster::process_packet`].
    #[inline(always)]
    pub(crate) fn try_fast_path(
        &mut self,
        link: LinkId,
        message: &Message,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) -> bool {
        match message.heartbeat() {
            Some(heartbeat) if self.is_routine_heartbeat(link, message, cx.registry) => {
                self.process_routine_header(link, message, data, cx);
                self.process_heartbeat_body(message.header.sender, heartbeat, data, cx);
                true
            }
            _ => false,
        }
    }

    /// Whether a message is a PING or PONG whose link, epochs, role, slots and address all match my record of its
    /// sender.
    #[inline(always)]
    fn is_routine_heartbeat(&self, link: LinkId, message: &Message, registry: &Registry) -> bool {
        // The other header fields are either ignored in heartbeats or handled by the fast path too.
        let Header {
            sender,
            address,
            current_epoch,
            config_epoch,
            ref slots,
            master,
            flags,
            paused,
            is_short,
            ..
        } = message.header;
        let (Some(link), Some(peer)) = (self.links.get(link), self.view.get(sender)) else { return false };
        let (role, owner) = match master {
            None if config_epoch != self.config_epoch() => (NodeFlags::MASTER, Some(peer)),
            None if !self.am_master() => (NodeFlags::MASTER, Some(peer)),
            Some(master) if peer.master == Some(master) && self.keeps(Rule::OnlyMastersClaim) => {
                (NodeFlags::SLAVE, self.view.get(master))
            }
            _ => return false,
        };
        let has_place = match message.kind() {
            MessageKind::Ping => registry.is_same_place(self.view.address(sender), address, link.remote()),
            kind => kind == MessageKind::Pong,
        };
        has_place
            && link.node == Some(sender)
            && !(is_short | paused)
            && self.debug.filter == PacketFilter::Off
            && current_epoch <= self.current_epoch
            && !self.raises_config_epoch(peer, &message.header)
            && self.view.flags(sender) & TELLING == role | flags & NodeFlags::NOFAILOVER
            && owner.is_some_and(|owner| owner.slots.shares_bits_with(slots))
    }

    /// Processes the header of a heartbeat for which [`Cluster::is_routine_heartbeat`] is true.
    #[inline(always)]
    fn process_routine_header(
        &mut self,
        link: LinkId,
        message: &Message,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        let header = &message.header;
        let sender = message.header.sender;
        self.count_received(message);
        let peer = self.view.peer_mut(sender);
        (peer.data_received, peer.repl_offset) = (cx.now_ms, header.offset);
        self.learn_link_capabilities(link, header);
        self.learn_capabilities(link, sender, header);
        if message.kind() == MessageKind::Ping {
            self.discover_own_ip(link, message, cx);
            self.send_pong(link, data, cx);
        } else if self.links.get(link).is_some_and(|link| !link.inbound) {
            self.process_pong(sender, cx);
        }
    }
}
