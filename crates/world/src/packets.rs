//! The messages of the cluster bus, recorded one by one if an observer asks for them.
//!
//! A run has thousands of them a second, and few readers want to see them: nothing is noted unless
//! [`World::watch_packets`] was called. Never: changes a run.

use rcsim_devices::{ConnId, End, Sent};
use rcsim_engine::Nanos;
use rcsim_observe::{Packet, Place};

use crate::payload::Payload;
use crate::world::World;

impl World {
    /// From now on the messages of the cluster bus are noted.
    pub fn watch_packets(&mut self) {
        self.journal.packets.get_or_insert_default();
    }

    /// The messages that were sent since the last call, in order.
    pub fn take_packets(&mut self) -> Vec<Packet> {
        self.journal.packets.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// The packet that this payload becomes; `None` if packets are not watched, or if it is none of the cluster bus.
    #[inline]
    pub(crate) fn packet(&self, conn: ConnId, from: End, payload: &Payload, now: Nanos) -> Option<Packet> {
        self.journal.packets.as_ref()?;
        let Payload::Bus(message) = payload else { return None };
        let place = |end| Some(Place(self.role_of(self.network.host_of(conn, end)?).node()? as u32));
        let (from, to) = (place(from)?, place(from.other())?);
        Some(Packet { sent_ns: now.0, arrives_ns: None, from, to, kind: message.kind() })
    }

    /// Notes a packet with what the network says of it.
    pub(crate) fn note_packet(&mut self, packet: Packet, sent: Sent) {
        let arrives_ns = match sent {
            Sent::InTransit(at) => Some(at.0),
            Sent::Held | Sent::Dropped => None,
            Sent::NotOpen => return,
        };
        self.journal.packets.get_or_insert_default().push(Packet { arrives_ns, ..packet });
    }
}
