//! Derives the events about nodes that enter the table, leave it, or change their address.

use litemap::LiteMap;
use rcsim_observe::Event;
use rcsim_observe::reason::{AddressSource, Arrival, Departure};
use rcsim_protocol::bus::Body;
use rcsim_protocol::{Change, NodeFlags, NodeId, NodeIx};

use super::command::ClusterCommand;
use super::evidence::{EventSink, Evidence, Packet};
use super::links::Links;
use super::table::Entry;

/// The nodes that one process has forgotten.
#[derive(Clone, Debug, Default)]
pub(super) struct Bans {
    /// For each forgotten ID, the end of its ban in Unix seconds. The server does not show its bans, so this is the time
    /// that the command or the packet asked for.
    ends_s: LiteMap<NodeId, i64>,
}

impl Bans {
    pub(super) fn end_s(&self, id: NodeId) -> Option<i64> {
        self.ends_s.get(&id).copied()
    }

    /// Follows the commands and packets of a run, and emits an event for gossip about a banned node that was not added.
    pub(super) fn observe(&mut self, evidence: &Evidence<'_>, sink: &mut EventSink) {
        let now_s = evidence.now_ms / 1000;
        let is_known = |id| evidence.registry.find(id).is_some_and(|node| evidence.after.knows(node));
        for command in evidence.commands {
            match command {
                ClusterCommand::Forget(id)
                    if !is_known(id)
                        && evidence.registry.find(id).is_some_and(|node| evidence.knows(node)) =>
                {
                    self.ends_s.insert(*id, now_s.saturating_add(evidence.settings.cluster_blacklist_ttl));
                }
                ClusterCommand::Reset
                    if evidence.has(Change::ResetLiftsBans) && evidence.after.peers().count() == 0 =>
                {
                    self.ends_s.clear();
                }
                _ => (),
            }
        }
        for packet in evidence.heartbeats().filter(|packet| evidence.knows(packet.sender())) {
            if !self.ends_s.is_empty() {
                self.emit_ignored_gossip(packet, evidence, sink);
            }
            let extensions = packet.message.heartbeat().and_then(|heartbeat| heartbeat.extensions.as_ref());
            for (id, seconds) in extensions.iter().flat_map(|extensions| &extensions.forgotten) {
                let was_removed = evidence.registry.find(id).is_some_and(|node| evidence.before.knows(node));
                if was_removed && !is_known(id) {
                    self.ends_s.insert(*id, now_s.saturating_add_unsigned(*seconds));
                }
            }
        }
    }

    fn emit_ignored_gossip(&mut self, packet: &Packet, evidence: &Evidence<'_>, sink: &mut EventSink) {
        self.ends_s.retain(|_, end_s| *end_s >= evidence.now_ms / 1000);
        for card in packet.gossip(evidence.registry) {
            if !evidence.knows(card.node) && self.ends_s.contains_key(&evidence.registry.id(card.node)) {
                sink.emit(Event::GossipBanned { node: card.node });
            }
        }
    }
}

/// Emits the events for new entries and new addresses. Returns the temporary IDs of the completed handshakes.
pub(super) fn emit_arrivals(evidence: &Evidence<'_>, links: &mut Links, sink: &mut EventSink) -> Vec<NodeIx> {
    let mut completed = Vec::new();
    // A server reads the gossip of a packet after it has added the sender.
    let mut gossiped = Vec::new();
    for entry in evidence.after.peers() {
        let node = entry.node;
        if let Some(before) = evidence.before.get(node) {
            emit_address_change(before, entry, evidence, sink);
        } else if entry.is_in_handshake() {
            if let Some(how) = cause_of_handshake(entry, evidence) {
                sink.emit(Event::NodeAdded { node, how });
            }
        } else if let Some(temporary) = find_temporary_id(node, evidence) {
            links.rename(temporary, node);
            completed.push(temporary);
            sink.emit(Event::HandshakeCompleted { temporary, node });
        } else if evidence.has_all_packets {
            gossiped.push(node);
        }
    }
    gossiped.into_iter().for_each(|node| sink.emit(Event::NodeAdded { node, how: Arrival::Gossip }));
    let before = evidence.before.myself();
    let myself = evidence.after.myself();
    let has_new_ip =
        evidence.registry.address_of(before.address).ip != evidence.registry.address_of(myself.address).ip;
    if has_new_ip && evidence.heartbeats().next().is_some() {
        let node = myself.node;
        let address = myself.address;
        sink.emit(Event::AddressChanged { node, address, source: AddressSource::Socket });
    }
    completed
}

/// Emits the events for entries that are gone, except the `completed` handshakes.
pub(super) fn emit_departures(
    evidence: &Evidence<'_>,
    completed: &[NodeIx],
    links: &mut Links,
    sink: &mut EventSink,
) {
    for entry in evidence.before.peers().filter(|entry| !evidence.after.knows(entry.node)) {
        let node = entry.node;
        let is_forgotten = evidence.has_command(&ClusterCommand::Forget(evidence.registry.id(node)));
        let why = if completed.contains(&node) {
            continue;
        } else if was_reset(evidence) {
            Departure::Reset
        } else if is_forgotten || !entry.is_in_handshake() {
            Departure::Forget
        } else if answers_of(evidence).any(|packet| packet.peer == Some(node)) {
            Departure::AlreadyKnown
        } else if evidence.has_all_packets {
            Departure::HandshakeTimeout
        } else {
            links.forget(node);
            continue;
        };
        links.forget(node);
        sink.emit(Event::NodeRemoved { node, why });
    }
}

/// Whether the server executed CLUSTER RESET.
pub(super) fn was_reset(evidence: &Evidence<'_>) -> bool {
    evidence.before.me() != evidence.after.me()
        || (evidence.has_command(&ClusterCommand::Reset)
            && evidence.before.peers().all(|entry| !evidence.after.knows(entry.node)))
}

fn answers_of<'a>(evidence: &Evidence<'a>) -> impl Iterator<Item = &'a Packet> + use<'a> {
    evidence.packets().filter(|packet| packet.is_answer())
}

/// The handshake entry that is gone, and on whose link `node` answered.
fn find_temporary_id(node: NodeIx, evidence: &Evidence<'_>) -> Option<NodeIx> {
    let mut answered_as =
        answers_of(evidence).filter(|packet| packet.sender() == node).filter_map(|packet| packet.peer);
    let has_ended = |peer: &NodeIx| {
        evidence.before.is_flagged(*peer, NodeFlags::HANDSHAKE) && !evidence.after.knows(*peer)
    };
    // Several handshakes with one address cannot be told apart by their connections.
    let twin_of = |peer: NodeIx| {
        // The entry for which the link was taken may be gone or have lost that address, by the answer on its real link.
        let entry = evidence.before.get(peer).filter(|it| !it.flags.any(NodeFlags::NOADDR));
        let address = entry.or_else(|| evidence.after.get(node))?.address;
        evidence.before.peers().filter(|it| it.address == address).map(|it| it.node).find(has_ended)
    };
    answered_as.find_map(|peer| Some(peer).filter(has_ended).or_else(|| twin_of(peer)))
}

fn cause_of_handshake(entry: &Entry, evidence: &Evidence<'_>) -> Option<Arrival> {
    let address = evidence.registry.address_of(entry.address);
    let is_commanded =
        evidence.has_command(&ClusterCommand::Meet { ip: address.ip_text(), port: address.port });
    let has_read_meet = evidence.packets().any(|packet| matches!(packet.message.body, Body::Meet(_)));
    if has_read_meet && !is_commanded {
        Some(Arrival::MetBy)
    } else {
        (is_commanded || evidence.has_all_packets).then_some(Arrival::Meet)
    }
}

fn emit_address_change(before: &Entry, after: &Entry, evidence: &Evidence<'_>, sink: &mut EventSink) {
    let node = after.node;
    if before.address == after.address {
        return;
    }
    if after.flags.any(NodeFlags::NOADDR) {
        // Two entries with one address cannot be told apart by their connections.
        let strangers = || answers_of(evidence).filter(|packet| packet.sender() != node);
        if let Some(answer) =
            strangers().find(|packet| packet.peer == Some(node)).or_else(|| strangers().next())
        {
            sink.emit(Event::IdMismatch { expected: node, got: answer.sender() });
        }
        return;
    }
    let has_spoken = evidence.heartbeats().any(|packet| packet.sender() == node);
    let source = if has_spoken { AddressSource::Packet } else { AddressSource::Gossip };
    sink.emit(Event::AddressChanged { node, address: after.address, source });
}
