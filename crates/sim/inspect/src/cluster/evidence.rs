//! The observations of one run of the process, from which the parts derive their events.

use std::net::SocketAddr;

use rcsim_observe::{Event, EventKind};
use rcsim_process_api::SocketId;
use rcsim_protocol::bus::{Body, Message};
use rcsim_protocol::{Card, Change, NodeIx, Registry, Series, Settings};

use super::command::ClusterCommand;
use super::statement::Statement;
use super::table::{Entry, NodeTable};

/// Something that the server did.
#[derive(Clone, Debug)]
pub(super) enum Observation {
    /// The server began to connect to a bus port.
    Connecting(SocketId, SocketAddr),
    /// The server read the last byte of a packet.
    Read(Packet),
    /// The server wrote the last byte of a packet.
    Sent(Packet),
    /// The server filled the send buffer of a bus connection.
    Filled(SocketId),
    /// The server closed a bus connection.
    Closed(SocketId, Ending),
    Logged(Statement),
    /// The server opened nodes.conf, or a temporary file for it.
    ConfigOpened,
    /// The server finished writing nodes.conf.
    ConfigSaved {
        is_synced: bool,
    },
}

/// The state of a bus connection when the server closed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// Nothing was wrong with the connection.
    Intact,
    /// The connection could not be opened.
    NeverConnected,
    /// The other end had closed or reset it, or it had timed out.
    Broken,
    /// The server had read bytes that are no packet.
    Garbled,
}

/// A packet on a bus connection.
#[derive(Clone, Debug)]
pub(super) struct Packet {
    pub socket: SocketId,
    /// The node in the table to which the connection belongs.
    pub peer: Option<NodeIx>,
    pub message: Message,
}

impl Packet {
    pub(super) fn sender(&self) -> NodeIx {
        self.message.header.sender
    }

    /// The nodes that the gossip section describes.
    pub(super) fn gossip<'a>(&'a self, registry: &'a Registry) -> impl Iterator<Item = Card> + 'a {
        let entries = self.message.heartbeat().into_iter().flat_map(|heartbeat| heartbeat.gossip.iter());
        entries.map(|entry| registry.card_of(entry.card))
    }

    /// Whether the packet is a PONG on a connection that the server opened.
    pub(super) fn is_answer(&self) -> bool {
        matches!((&self.message.body, self.socket), (Body::Pong(_), SocketId::Opened(_)))
    }
}

/// Everything that is known about one run of the process.
#[derive(Clone, Copy)]
pub(super) struct Evidence<'a> {
    /// The node table before the run.
    pub before: &'a NodeTable,
    /// The node table after the run.
    pub after: &'a NodeTable,
    /// The observations, in the order in which they were made.
    pub observations: &'a [Observation],
    /// The commands of the current iteration of the event loop, which may span several runs.
    pub commands: &'a [ClusterCommand],
    /// The server's wall clock, in Unix ms.
    pub now_ms: i64,
    /// Whether rcsim could decode all packets of this process. If not, the lack of a packet proves nothing.
    pub has_all_packets: bool,
    pub settings: &'a Settings,
    pub series: Series,
    pub registry: &'a Registry,
}

impl<'a> Evidence<'a> {
    /// The packets that the server read.
    pub(super) fn packets(&self) -> impl DoubleEndedIterator<Item = &'a Packet> + use<'a> {
        self.observations
            .iter()
            .filter_map(|it| if let Observation::Read(packet) = it { Some(packet) } else { None })
    }

    /// The PINGs, PONGs and MEETs that the server read.
    pub(super) fn heartbeats(&self) -> impl DoubleEndedIterator<Item = &'a Packet> + use<'a> {
        self.packets().filter(|packet| packet.message.heartbeat().is_some())
    }

    pub(super) fn statements(&self) -> impl DoubleEndedIterator<Item = &'a Statement> + use<'a> {
        self.observations
            .iter()
            .filter_map(|it| if let Observation::Logged(said) = it { Some(said) } else { None })
    }

    pub(super) fn has_command(&self, command: &ClusterCommand) -> bool {
        self.commands.contains(command)
    }

    /// Whether a node's entry satisfied the condition before or after the run.
    pub(super) fn was_or_is(&self, node: NodeIx, condition: impl Fn(&Entry) -> bool) -> bool {
        self.before.get(node).is_some_and(&condition) || self.after.get(node).is_some_and(&condition)
    }

    /// Whether a node was in the table before or after the run.
    pub(super) fn knows(&self, node: NodeIx) -> bool {
        self.was_or_is(node, |_| true)
    }

    pub(super) fn has(&self, change: Change) -> bool {
        self.series.has(change)
    }
}

/// Collects derived events.
#[derive(Clone, Debug, Default)]
pub(super) struct EventSink {
    pub events: Vec<Event>,
    /// The kinds of the events that have a field which the evidence does not settle.
    pub guessed: Vec<EventKind>,
}

impl EventSink {
    pub(super) fn emit(&mut self, event: Event) {
        self.events.push(event);
    }

    /// Emits an event, and notes if one of its fields is a guess.
    pub(super) fn emit_or_guess(&mut self, event: Event, is_certain: bool) {
        if !is_certain {
            self.guessed.push(event.kind());
        }
        self.emit(event);
    }
}
