//! Decides when the node table must be read again.
//!
//! Reading the table costs about as much as several idle turns of the server, so it is only read after a sign of a
//! change. A change without any sign is found by a periodic read.

use rcsim_process_api::{BinaryProcess, Clock, Query};
use rcsim_protocol::bus::{Body, Header};
use rcsim_protocol::{Card, NodeFlags, Registry};

use super::evidence::{Observation, Packet};
use super::links::Links;
use super::statement::Statement;
use super::table::{Entry, NodeTable, SILENT};

/// The longest time between two reads of the table, in ns.
const PERIOD_NS: u64 = 5_000_000_000;

/// The state of the last read.
#[derive(Clone, Debug, Default)]
pub(super) struct Refresh {
    /// The monotonic time of the next periodic read.
    due_ns: u64,
    /// The answer to [`Query::NodeFlags`] that matches the table, if the query was made.
    flags: Option<Vec<u8>>,
    has_handshakes: bool,
}

impl Refresh {
    pub(super) fn note_read(&mut self, table: &NodeTable, clock: Clock) {
        self.due_ns = clock.monotonic_ns + PERIOD_NS;
        self.has_handshakes = table.entries().any(Entry::is_in_handshake);
    }

    /// Whether an observation, or the time since the last read, calls for a new read.
    pub(super) fn has_sign(
        &mut self,
        table: &NodeTable,
        observations: &[Observation],
        clock: Clock,
        registry: &Registry,
    ) -> bool {
        // A handshake expires without a trace in the server's outputs, and the query for flags leaves it out.
        let has_sign = self.has_handshakes
            || clock.monotonic_ns >= self.due_ns
            || observations.iter().any(|observation| is_sign(observation, table, registry));
        if has_sign {
            self.flags = None;
        }
        has_sign
    }

    /// Whether a timer of the server may have set PFAIL, which leaves no trace in the server's outputs.
    /// The server is only asked while a node has not answered for half the node timeout, counting PINGs that may be stuck.
    pub(super) fn have_flags_changed(
        &mut self,
        table: &NodeTable,
        links: &Links,
        overdue_before_ms: i64,
        process: &dyn BinaryProcess,
    ) -> bool {
        let is_overdue = |(node, since_ms)| since_ms < overdue_before_ms && !table.is_flagged(node, SILENT);
        if !links.unanswered().chain(links.congested()).any(is_overdue) {
            return false;
        }
        let previous = std::mem::replace(&mut self.flags, process.query(Query::NodeFlags));
        previous.is_none() || previous != self.flags
    }
}

fn is_sign(observation: &Observation, table: &NodeTable, registry: &Registry) -> bool {
    match observation {
        Observation::Read(packet) => may_change_table(packet, table, registry),
        Observation::Sent(packet) => packet.gossip(registry).any(|card| contradicts(card, table)),
        Observation::Connecting(_, remote) => !table.peers().any(|entry| {
            let address = registry.address_of(entry.address);
            address.cport == remote.port()
                && address.ip.and_then(|host| registry.resolve(host)) == Some(remote.ip())
        }),
        Observation::Logged(statement) => {
            !matches!(statement, Statement::Report { .. } | Statement::ReportWithdrawn { .. })
        }
        Observation::ConfigOpened | Observation::ConfigSaved { .. } => true,
        Observation::Filled(_) | Observation::Closed(..) => false,
    }
}

fn may_change_table(packet: &Packet, table: &NodeTable, registry: &Registry) -> bool {
    match packet.message.body {
        Body::Meet(_) | Body::Fail(_) | Body::Update(_) => true,
        Body::Ping(_) | Body::Pong(_) => {
            let Some(sender) = table.get(packet.sender()) else { return packet.is_answer() };
            (packet.is_answer() && sender.flags.any(SILENT))
                || has_news(&packet.message.header, sender)
                || packet.gossip(registry).any(|card| may_add_or_move_node(card, table, registry))
        }
        _ => false,
    }
}

/// Whether a header describes its sender differently than the sender's entry does.
fn has_news(header: &Header, sender: &Entry) -> bool {
    header.master != sender.master
        || header.flags.any(NodeFlags::NOFAILOVER) != sender.flags.any(NodeFlags::NOFAILOVER)
        || (header.master.is_none()
            && (header.config_epoch > sender.config_epoch || header.slots != sender.slots))
}

/// Whether a gossip entry names an unknown node, or another address of a silent node.
fn may_add_or_move_node(card: Card, table: &NodeTable, registry: &Registry) -> bool {
    table.get(card.node).is_none_or(|entry| {
        entry.flags.any(SILENT)
            && !registry.address_of(entry.address).same_place(&registry.address_of(card.address))
    })
}

/// Whether a gossip entry that the server sent differs from the copy of its table.
fn contradicts(card: Card, table: &NodeTable) -> bool {
    let compared = SILENT | NodeFlags::MASTER | NodeFlags::SLAVE;
    table.get(card.node).is_none_or(|entry| entry.flags & compared != card.flags & compared)
}
