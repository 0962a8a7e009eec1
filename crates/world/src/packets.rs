//! The messages of the cluster bus, recorded one by one if an observer asks for them.
//!
//! A run has thousands of them a second, and few readers want to see them: nothing is noted unless
//! [`World::watch_packets`] was called. Never: changes a run.

use std::sync::Arc;

use rcsim_devices::{ConnId, End, Sent};
use rcsim_engine::Schedule;
use rcsim_observe::{Packet, Place};
use rcsim_protocol::bus::Message;

use crate::payload::Payload;
use crate::world::World;
use crate::world_event::WorldEvent;

impl World {
    /// From now on the messages of the cluster bus are noted.
    pub fn watch_packets(&mut self) {
        self.journal.packets.get_or_insert_default();
    }

    /// The messages that were sent since the last call, in order.
    pub fn take_packets(&mut self) -> Vec<Packet> {
        self.journal.packets.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Sends a message of the bus, and notes it with what the network says of it.
    #[inline(never)]
    pub(crate) fn transmit_noted(
        &mut self,
        conn: ConnId,
        from: End,
        message: Arc<Message>,
        schedule: &mut Schedule<WorldEvent>,
    ) -> Sent {
        let place = |end| Some(Place(self.role_of(self.network.host_of(conn, end)?).node()? as u32));
        let (places, kind, payload) =
            (place(from).zip(place(from.other())), message.kind(), Payload::Bus(message));
        let sent = self.network.send(conn, from, payload.len(), payload.class(), payload, schedule);
        let arrives_ns = match sent {
            Sent::InTransit(at) => Some(at.0),
            Sent::Held | Sent::Dropped => None,
            Sent::NotOpen => return sent,
        };
        let packet =
            places.map(|(from, to)| Packet { sent_ns: schedule.now().0, arrives_ns, from, to, kind });
        self.journal.packets.get_or_insert_default().extend(packet);
        sent
    }
}
