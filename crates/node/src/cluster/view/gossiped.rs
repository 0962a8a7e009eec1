//! What heartbeats take from the table: which nodes to mention, and the entry about a node.
//!
//! Rules: GS-2, GS-7, ND-20. Keeps: an entry about a healthy node reads nothing but its pulse.

use rcsim_protocol::bus::GossipEntry;
use rcsim_protocol::{Card, CardIx, NodeIx, Registry};

use super::{NodeRow, PLAIN, Peer, View};
use crate::cluster::gossip::{GossipSection, SILENT};
use crate::context::Chance;

impl View {
    /// What gossip says of a node in the table.
    pub(crate) fn card(&self, node: NodeIx) -> Card {
        let NodeRow { address, flags, .. } = self.rows[node.index()];
        Card { node, address, flags }
    }

    /// Puts the first of the drawn nodes into a section, each unless it is mentioned there already or is myself. Returns how
    /// many it took: the next one, if there is any, needs a second look. Nothing but the pulse is read while the card is the
    /// node's usual one and no PING is pending. This runs a hundred times for each heartbeat of a large cluster, so the loop
    /// has a function of its own, for its registers.
    #[inline(never)]
    pub(crate) fn mention_plain(&mut self, drawn: &[u32], section: &mut GossipSection) -> usize {
        let (pulses, peers) = (self.pulses.telling(), &self.peers);
        let (mentioned, mut places) = (&mut self.mentioned[..], section.free_places());
        let mut left = drawn.iter();
        while let Some(node) = left.as_slice().first().map(|node| NodeIx(*node)) {
            match pulses.get(node) {
                Some(_) if mention(mentioned, node) => {}
                Some((pong_received, pending)) => {
                    let ping_sent = if pending { ping_second(peers, node) } else { 0 };
                    let Some(place) = places.next() else { break };
                    *place = GossipEntry { card: CardIx::usual(node), ping_sent, pong_received };
                }
                None if node == self.me => {}
                None => break,
            }
            left.next();
        }
        let free = places.len();
        section.set_free(free);
        drawn.len() - left.len()
    }

    /// Takes the PONG times of these entries that are younger than mine and not later than `latest` ms (GS-9). Returns the
    /// first entry that needs a second look, as those about `unheard` do.
    #[inline(never)]
    pub(crate) fn adopt_pongs<'a>(
        &mut self,
        section: &mut std::slice::Iter<'a, GossipEntry>,
        latest: i64,
        unheard: Option<NodeIx>,
        registry: &Registry,
    ) -> Option<&'a GossipEntry> {
        let (unheard, mut pulses) = (unheard.unwrap_or(NodeIx(u32::MAX)), self.pulses.adopting(latest));
        section.find(|entry| {
            let node = entry.card.usual_of().or_else(|| {
                let card = registry.card_of(entry.card);
                (!card.flags.any(SILENT)).then_some(card.node)
            });
            node.is_none_or(|node| node == unheard || !pulses.adopt(node, entry.pong_received))
        })
    }

    /// What a heartbeat says of a node that may be gossiped about: not myself, not PFAIL, past its handshake, with an
    /// address, and with a link or slots (GS-2).
    pub(crate) fn special_entry(&mut self, node: NodeIx, registry: &mut Registry) -> Option<GossipEntry> {
        let special = self.pulses.get(node).special();
        let card = if special { self.special_card(node, registry) } else { Some(CardIx::usual(node)) };
        card.map(|card| self.entry(node, card))
    }

    /// What a heartbeat says of a node with this card (GS-7: in whole seconds).
    #[inline]
    pub(crate) fn entry(&self, node: NodeIx, card: CardIx) -> GossipEntry {
        let ping_sent = if self.pulses.get(node).pending() { self.peer(node).ping_sent() } else { 0 };
        let pong_received = seconds(self.pulses.time(node));
        GossipEntry { card, ping_sent: seconds(ping_sent), pong_received }
    }

    fn special_card(&mut self, node: NodeIx, registry: &mut Registry) -> Option<CardIx> {
        let row = &self.rows[node.index()];
        if !row.is(PLAIN) {
            return None;
        }
        let card = row.card.unwrap_or_else(|| registry.card(self.card(node)));
        self.rows[node.index()].card = Some(card);
        self.pulses.mark_special(node, card != CardIx::usual(node));
        Some(card)
    }

    /// The card of the node is another one now.
    pub(super) fn forget_card(&mut self, node: NodeIx) {
        self.rows[node.index()].card = None;
        self.pulses.mark_special(node, true);
    }

    /// A node of the table, all equally likely, myself included.
    pub(crate) fn draw(&self, chance: &mut dyn Chance) -> NodeIx {
        let rows = self.pulses.len() as u32;
        if rows > 2 * self.len() {
            return self.order[chance.below(self.len()) as usize];
        }
        // Few ids are strangers: drawing among all ids until one is known touches nothing but its pulse.
        loop {
            let node = NodeIx(chance.below(rows));
            if self.pulses.knows(node) {
                return node;
            }
        }
    }

    /// Fills `nodes` with nodes of the table, each drawn like one of [`View::draw`].
    pub(crate) fn draw_many(&self, nodes: &mut [u32], chance: &mut dyn Chance) {
        let rows = self.pulses.len() as u32;
        if rows > 2 * self.len() {
            return nodes.fill_with(|| self.draw(chance).0);
        }
        chance.fill_below(rows, nodes);
        if rows == self.len() {
            return;
        }
        for node in nodes.iter_mut().filter(|node| !self.pulses.knows(NodeIx(**node))) {
            *node = self.draw(chance).0;
        }
    }

    /// A new packet is under construction: it mentions no node yet.
    pub(crate) fn begin_packet(&mut self) {
        self.mentioned.clear();
        match self.pulses.len().div_ceil(64) {
            1 => self.mentioned.push(0),
            words => self.mentioned.resize(words, 0),
        }
    }

    /// Notes that the packet mentions the node; says whether it did already (ND-20).
    pub(crate) fn mention(&mut self, node: NodeIx) -> bool {
        mention(&mut self.mentioned, node)
    }
}

/// The second of the pending PING to a node.
#[inline]
fn ping_second(peers: &[Option<Peer>], node: NodeIx) -> u32 {
    seconds(peers.get(node.index()).and_then(Option::as_ref).map_or(0, Peer::ping_sent))
}

#[inline]
fn mention(mentioned: &mut [u64], node: NodeIx) -> bool {
    let (word, bit) = (&mut mentioned[node.index() / 64], 1 << (node.index() % 64));
    let before = *word & bit != 0;
    *word |= bit;
    before
}

/// A time in ms as the wire has it (GS-7).
fn seconds(time: i64) -> u32 {
    (time / 1000) as u32
}
