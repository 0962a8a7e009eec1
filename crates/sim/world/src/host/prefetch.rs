//! Prefetches the memory that the next cluster bus messages will need, while the current event is handled.
//!
//! In a large cluster hardly any of this memory is in a CPU cache, and each pointer is only known once the previous
//! one has been read. So a message is prefetched in stages while it moves to the front of the event queue. Prefetching
//! never changes a run; see decision 010.

use rcsim_devices::{ConnId, End};
use rcsim_node::{LinkId, prefetch_value};
use rcsim_protocol::bus::Message;

use super::{Host, HostProcess, Hosts};
use crate::event::{Schedule, WorldEvent};
use crate::io::{Io, SocketUse};
use crate::payload::Payload;

/// Smaller clusters fit into the CPU caches and need no prefetching.
pub(super) const MIN_NODES_FOR_PREFETCH: usize = 128;
/// Prefetching for a message begins this many events before the message is due.
const LOOKAHEAD: usize = 4;

impl Hosts {
    #[inline]
    pub(crate) fn needs_prefetching(&self) -> bool {
        self.hosts.len() >= MIN_NODES_FOR_PREFETCH
    }

    /// Makes the event queue expose its next events if the cluster is large. Call this after adding all hosts.
    pub(crate) fn start_prefetching(&self, schedule: &mut Schedule) {
        if self.needs_prefetching() {
            schedule.set_lookahead(LOOKAHEAD);
        }
    }

    /// Runs the next prefetch stage for each of the messages at the front of the event queue.
    #[inline(never)]
    pub(crate) fn prefetch_next_messages(&self, io: &Io, schedule: &Schedule) {
        if let Some(event) = schedule.ahead(LOOKAHEAD) {
            prefetch_value(event);
        }
        if let Some((conn, _, message)) = as_bus_message(schedule.ahead(3)) {
            io.network.prefetch(conn);
            prefetch_value(message);
        }
        if let Some((conn, end, _)) = as_bus_message(schedule.ahead(1))
            && let Some((Host { process: HostProcess::Model(process), machine }, _)) =
                self.receiving_link(conn, end, io)
        {
            prefetch_value(&machine.random);
            process.prefetch_tables();
        }
        if let Some((conn, end, message)) = as_bus_message(schedule.ahead(0))
            && let Some((Host { process: HostProcess::Model(process), .. }, link)) =
                self.receiving_link(conn, end, io)
        {
            process.prefetch_link(link, message);
        }
    }

    #[inline(always)]
    fn receiving_link(&self, conn: ConnId, end: End, io: &Io) -> Option<(&Host, LinkId)> {
        let (host, label) = io.network.receiver(conn, end)?;
        let SocketUse::Link(link) = SocketUse::from_label(label)? else { return None };
        Some((self.hosts.get(host.0 as usize)?, link))
    }
}

#[inline(always)]
fn as_bus_message(event: Option<&Option<WorldEvent>>) -> Option<(ConnId, End, &Message)> {
    let Some(WorldEvent::Network(event)) = event? else { return None };
    let (conn, end, Payload::Bus(message)) = event.message()? else { return None };
    Some((conn, end, message))
}
