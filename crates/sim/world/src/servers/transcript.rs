//! All that the servers of a run send, write and log, for the comparison with another run.

use std::collections::BTreeMap;

use rcsim_engine::{Fingerprinter, Nanos, Span};
use rcsim_observe::Place;
use rcsim_protocol::Reply;
use rcsim_protocol::bus::MessageKind;

/// The outputs of a run's servers.
#[derive(Clone, Debug, Default)]
pub struct Transcript {
    outputs: Vec<ServerOutput>,
    forks: Forks,
    /// The digest of the last claim that a node has sent to a peer.
    claims: BTreeMap<(Place, String), u128>,
}

/// The memory in bytes with which a node has forked at a time.
pub(super) type Forks = BTreeMap<(Place, Nanos), u64>;

/// One thing that a server did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerOutput {
    /// The virtual time in ns; negative during the warm-up.
    pub at_ns: i64,
    /// The node.
    pub place: Place,
    /// What the server did.
    pub act: Act,
}

/// The kinds of [`ServerOutput`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// A write to the log.
    Log(Vec<u8>),
    /// A packet on the cluster bus.
    Packet {
        /// `None` for a type that rcsim does not know.
        kind: Option<MessageKind>,
        /// The receiver.
        to: String,
        /// The size in bytes.
        length: usize,
        /// The digest of all its bytes.
        digest: u128,
        /// The sender's config epoch, and a digest of that, its slots, master, address and flags. `None` if the
        /// receiver was last sent the same.
        new_claim: Option<(u64, u128)>,
    },
    /// Bytes for another server: its name, the connection's port, and the bytes.
    Send(String, u16, Vec<u8>),
    /// A reply or a published message, except a binary's reply to a `command` entry.
    Reply(Reply),
    /// The end of a connection.
    Close,
    /// A write to the file with this path.
    Write(String, Vec<u8>),
    /// Another system call that changes a file, and the path.
    File(&'static str, String),
}

impl Transcript {
    /// The outputs in order of time.
    pub fn outputs(&self) -> &[ServerOutput] {
        &self.outputs
    }

    pub(super) fn forks(&self) -> &Forks {
        &self.forks
    }

    pub(super) fn add_fork(&mut self, place: Place, now: Nanos, memory: u64) {
        self.forks.insert((place, now), memory);
    }

    pub(crate) fn add(&mut self, place: Place, now: Nanos, act: Act) {
        self.outputs.push(ServerOutput { at_ns: now.0 as i64, place, act });
    }

    /// The offsets are those of the header (WR-2).
    pub(crate) fn describe_packet(
        &mut self,
        from: Place,
        to: String,
        kind: Option<MessageKind>,
        packet: &[u8],
    ) -> Act {
        let is_heartbeat = matches!(kind, Some(MessageKind::Ping | MessageKind::Pong));
        let header = if is_heartbeat { packet.get(24..2252) } else { None };
        let claim = header.and_then(|header| {
            let epoch = header.first_chunk()?;
            Some((u64::from_be_bytes(*epoch), digest(&[epoch, &header[16..]])))
        });
        let new_claim = claim.filter(|(_, it)| self.claims.insert((from, to.clone()), *it) != Some(*it));
        Act::Packet { kind, to, length: packet.len(), digest: digest(&[packet]), new_claim }
    }

    pub(crate) fn shift_time_back(&mut self, by: Span) {
        // An output at the very end of the warm-up is still before time 0.
        self.outputs.iter_mut().for_each(|output| output.at_ns -= by.0 as i64 + 1);
    }
}

fn digest(parts: &[&[u8]]) -> u128 {
    let mut digest = Fingerprinter::new();
    parts.iter().for_each(|part| digest.mix_bytes(part));
    digest.finish().0
}
