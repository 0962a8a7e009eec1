//! Asks the processor for the memory that the next bus messages need, while it works on the present one.
//!
//! In a large cluster nearly none of it is in a cache, and each address is only known when the one before was read. So a
//! message passes stages while it moves to the front of the queue. No run depends on this; decision 010 has the figures.

use prefetch_index::prefetch_index;
use rcsim_devices::{ConnId, End};
use rcsim_engine::Schedule;
use rcsim_node::{Effect, LinkId};
use rcsim_protocol::bus::Message;

use crate::host::RunningProcess;
use crate::payload::Payload;
use crate::sockets::SocketUse;
use crate::world::World;
use crate::world_event::WorldEvent;

/// A cluster with fewer nodes fits into the caches.
const MIN_NODES: usize = 128;
/// The number of events before a message when its connection and its header are asked for.
const LOOKAHEAD: usize = 3;

impl World {
    /// Whether the cluster is large enough for prefetching.
    #[inline]
    pub(crate) fn prefetches(&self) -> bool {
        self.hosts.len() >= MIN_NODES
    }

    /// Lets the queue show the next messages, once the hosts are there.
    pub(crate) fn start_prefetching(&self, schedule: &mut Schedule<WorldEvent>) {
        if self.prefetches() {
            schedule.set_lookahead(LOOKAHEAD);
        }
    }

    /// Moves each of the next messages one stage on.
    pub(crate) fn prefetch_arrivals(&self, schedule: &Schedule<WorldEvent>) {
        if let Some((conn, _, message)) = bus_message(schedule.ahead(LOOKAHEAD)) {
            self.network.prefetch(conn);
            prefetch_index(std::slice::from_ref(message), 0);
            prefetch_index(std::slice::from_ref(&message.header), 0);
            prefetch_index(std::slice::from_ref(message), 1);
        }
        if let Some((conn, end, _)) = bus_message(schedule.ahead(1))
            && let Some((process, _)) = self.receiver(conn, end)
        {
            prefetch_index(std::slice::from_ref(&process.sockets), 0);
            prefetch_index(std::slice::from_ref(&process.turns), 0);
            prefetch_index(std::slice::from_ref(&process.hold), 0);
            process.node.prefetch_tables();
        }
        if let Some((conn, end, message)) = bus_message(schedule.ahead(0))
            && let Some((process, link)) = self.receiver(conn, end)
        {
            process.sockets.prefetch(link);
            process.node.prefetch(link, message);
        }
    }

    /// Asks for the connections of all messages that a process is about to send.
    pub(crate) fn prefetch_sends(&self, place: usize, effects: &[Effect]) {
        let Some(process) = &self.hosts[place].process else { return };
        for effect in effects {
            if let Effect::Send(link, _) = effect
                && let Some((conn, _)) = process.sockets.link(*link)
            {
                self.network.prefetch(conn);
            }
        }
    }

    fn receiver(&self, conn: ConnId, end: End) -> Option<(&RunningProcess, LinkId)> {
        let (host, label) = self.network.receiver(conn, end)?;
        let SocketUse::Link(link) = SocketUse::of(label)? else { return None };
        Some((self.hosts[self.role_of(host).node()?].process.as_deref()?, link))
    }
}

fn bus_message(event: Option<&WorldEvent>) -> Option<(ConnId, End, &Message)> {
    let WorldEvent::Network(event) = event? else { return None };
    let (conn, end, Payload::Bus(message)) = event.message()? else { return None };
    Some((conn, end, message))
}
