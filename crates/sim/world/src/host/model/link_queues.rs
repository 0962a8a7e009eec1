//! Measures the messages that wait on bus links, for their limit and their memory.
//!
//! Rules: LK-9. Heartbeats never take much memory, because a silent link is closed. So a process without a limit measures
//! its links only after it has published a lot, and then in each cron run until they are empty again.

use rcsim_observe::circumstances::LinkBacklog;

use super::ModelProcess;
use crate::host::HostContext;

/// Bytes that the kernels on both sides of a link buffer when the receiver does not read. On real servers 2.5 to 3.0
/// MB were measured before the output buffer of a stopped node's peer began to grow.
const LINK_BUFFER_BYTES: u64 = 2_700_000;
/// The links are measured each time that so many bytes have been published on them.
const PUBLISHED_PER_MEASUREMENT: u32 = 256 * 1024;

/// What a process knows of the queues of its links.
#[derive(Clone, Debug, Default)]
pub(super) struct LinkQueues {
    /// The bytes that were published since the last measurement.
    published: u32,
    /// Whether messages were waiting at the last measurement.
    has_waiting: bool,
    /// The index in the journal of the backlog that has not ended.
    backlog: Option<u32>,
}

impl ModelProcess {
    /// Whether serverCron needs the present sizes of the send buffers.
    #[inline(always)]
    pub(super) fn watches_link_queues(&self) -> bool {
        self.link_queues.has_waiting || self.node.settings().cluster_link_sendbuf_limit > 0
    }

    /// Notes that a pub/sub message of this length was queued on a link.
    pub(super) fn note_published(&mut self, bytes: u32, cx: &mut HostContext<'_>) {
        self.link_queues.published = self.link_queues.published.saturating_add(bytes);
        if self.link_queues.published >= PUBLISHED_PER_MEASUREMENT {
            self.measure_link_queues(cx);
        }
    }

    /// Tells the node how many bytes wait in the send buffer of each link, and records a large backlog.
    #[inline(never)]
    pub(super) fn measure_link_queues(&mut self, cx: &mut HostContext<'_>) {
        let links: Vec<_> = self.sockets.links().collect();
        let mut longest = (0, None);
        for (link, conn, end) in links {
            let unread = cx.bytes_unread_by_peer(self, conn, end).saturating_sub(LINK_BUFFER_BYTES);
            let unsent = cx.io.network.send_buffer(cx.now(), conn, end);
            let held = self.unsent_messages.get(&link).into_iter().flatten();
            let until_connected: u64 = held.map(|message| u64::from(message.wire_len())).sum();
            let bytes = unsent + unread + until_connected + cx.io.real_hosts.unread_bytes(conn);
            self.node.note_unsent(link, bytes);
            if bytes > longest.0 {
                longest = (bytes, cx.io.node_at_end(conn, end.other()));
            }
        }
        let memory = self.node.charge_link_memory();
        self.link_queues.published = 0;
        self.link_queues.has_waiting = memory > 0;
        let now_ns = cx.now().0;
        let present = LinkBacklog {
            node: cx.place(),
            peer: longest.1,
            peak_bytes: memory,
            from_ns: now_ns,
            until_ns: now_ns,
        };
        self.link_queues.record(present, &mut cx.io.journal.link_backlogs);
    }
}

impl LinkQueues {
    /// Begins, extends or ends this process's backlog among those of the run.
    fn record(&mut self, present: LinkBacklog, all: &mut Vec<LinkBacklog>) {
        if present.peak_bytes < LinkBacklog::SMALLEST {
            self.backlog = None;
        } else if let Some(index) = self.backlog {
            let backlog = &mut all[index as usize];
            backlog.until_ns = present.until_ns;
            if present.peak_bytes > backlog.peak_bytes {
                *backlog = LinkBacklog { from_ns: backlog.from_ns, ..present };
            }
        } else {
            self.backlog = Some(all.len() as u32);
            all.push(present);
        }
    }
}
