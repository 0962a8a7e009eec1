//! Asks the processor for the memory that the next bus messages need, while it works on the present one.
//!
//! In a large cluster nearly none of it is in a cache, and each address is only known when the one before was read. So a
//! message passes stages while it moves to the front of the queue. No run depends on this; decision 010 has the figures.

use rcsim_devices::{ConnId, End};
use rcsim_engine::Schedule;
use rcsim_node::{Effect, LinkId, prefetch_fields, prefetch_value};
use rcsim_protocol::bus::Message;

use crate::host::Host;
use crate::payload::Payload;
use crate::sockets::SocketUse;
use crate::world::World;
use crate::world_event::WorldEvent;

/// A cluster with fewer nodes fits into the caches.
const MIN_NODES: usize = 128;
/// The number of events before a message when its first stage begins.
const LOOKAHEAD: usize = 4;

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
    #[inline(never)]
    pub(crate) fn prefetch_arrivals(&self, schedule: &Schedule<WorldEvent>) {
        if let Some(event) = schedule.ahead(LOOKAHEAD) {
            prefetch_value(event);
        }
        if let Some((conn, _, message)) = bus_message(schedule.ahead(3)) {
            self.network.prefetch(conn);
            prefetch_value(message);
        }
        if let Some((conn, end, _)) = bus_message(schedule.ahead(1))
            && let Some((host, _)) = self.receiver(conn, end)
            && let Some(process) = &host.process
        {
            prefetch_value(&host.chance);
            prefetch_fields(&process.sockets, &process.unaccepted);
            process.node.prefetch_tables();
        }
        if let Some((conn, end, message)) = bus_message(schedule.ahead(0))
            && let Some((Host { process: Some(process), .. }, link)) = self.receiver(conn, end)
        {
            process.sockets.prefetch(link);
            process.node.prefetch(link, message);
        }
    }

    /// Asks for the connections of all messages that a process is about to send.
    pub(crate) fn prefetch_sends(&self, place: usize, effects: &[Effect]) {
        let Some(process) = &self.hosts[place].process else { return };
        let links = effects.iter().filter_map(|effect| match effect {
            Effect::Send(link, _) => Some(*link),
            _ => None,
        });
        links.clone().for_each(|link| process.sockets.prefetch(link));
        links.filter_map(|link| process.sockets.link(link)).for_each(|(conn, _)| self.network.prefetch(conn));
    }

    #[inline(always)]
    fn receiver(&self, conn: ConnId, end: End) -> Option<(&Host, LinkId)> {
        let (host, label) = self.network.receiver(conn, end)?;
        let SocketUse::Link(link) = SocketUse::of(label)? else { return None };
        Some((self.hosts.get(self.role_of(host).node()?)?, link))
    }
}

#[inline(always)]
fn bus_message(event: Option<&Option<WorldEvent>>) -> Option<(ConnId, End, &Message)> {
    let Some(WorldEvent::Network(event)) = event? else { return None };
    let (conn, end, Payload::Bus(message)) = event.message()? else { return None };
    Some((conn, end, message))
}
