//! What heartbeats take from the table: which nodes to mention, and the entry about a node.
//!
//! Rules: GS-2, GS-7, ND-20. Keeps: an entry about a healthy node reads nothing but its pulse.

use rcsim_protocol::bus::{Gossip, GossipEntries, GossipEntry};
use rcsim_protocol::{Card, CardIx, NodeIx, Registry};

use super::pulses::seconds;
use super::{NodeRow, PLAIN, Peer, View};
use crate::context::Chance;
use crate::drafts::Mentions;

impl View {
    /// What gossip says of a node in the table.
    pub(crate) fn card(&self, node: NodeIx) -> Card {
        let NodeRow { address, flags, .. } = self.rows[node.index()];
        Card { node, address, flags }
    }

    /// Begins a gossip section. It will not mention myself.
    #[inline]
    pub(crate) fn begin_gossip(&self, gossip: &mut Gossip, mentions: &mut Mentions) {
        gossip.restart(self.pulses.origin());
        mentions.restart(self.pulses.len());
        mentions.add(self.me);
    }

    /// Puts the first of the drawn nodes into a section, each unless it is mentioned there already. Returns how many it
    /// took: the next one, if there is any, needs a second look. Nothing but the pulse is read while the card is the
    /// node's usual one.
    #[inline(always)]
    pub(crate) fn mention_plain(&self, drawn: &[u32], gossip: &mut Gossip, mentions: &mut Mentions) -> usize {
        let (short_entry, mut mention, mut taken) =
            (self.pulses.short_entries(), mentions.adder(self.pulses.len()), 0);
        let entries = drawn.iter().map_while(|&node| {
            let entry = short_entry(NodeIx(node))?;
            taken += 1;
            Some((entry, mention(NodeIx(node))))
        });
        gossip.push_short(drawn.len(), entries);
        taken
    }

    /// I was drawn. As every section counts me as mentioned, that needs no second look from now on.
    pub(crate) fn pass_over_myself(&mut self) {
        self.pulses.mark_usual(self.me, || 0);
    }

    /// Takes the PONG times of the next entries that are younger than mine and not later than `latest` ms (GS-9), up to
    /// the first one that needs a second look.
    #[inline(always)]
    pub(crate) fn adopt_pongs(
        &mut self,
        entries: &mut GossipEntries<'_>,
        latest: i64,
        unheard: Option<NodeIx>,
    ) {
        self.pulses.adopt(entries, latest, unheard);
    }

    /// Whether it changes nothing to hear that a node answers, and did so last at `pong_received`, in s.
    #[inline]
    pub(crate) fn is_old_news(&self, node: NodeIx, pong_received: u32) -> bool {
        self.pulses.is_old_news(node, pong_received)
    }

    /// What a heartbeat says of a node that may be gossiped about: not myself, not PFAIL, past its handshake, with an
    /// address, and with a link or slots (GS-2).
    pub(crate) fn special_entry(&mut self, node: NodeIx, registry: &mut Registry) -> Option<GossipEntry> {
        self.special_card(node, registry).map(|card| self.entry(node, card))
    }

    /// What a heartbeat says of a node with this card (GS-7: in whole seconds).
    #[inline]
    pub(crate) fn entry(&self, node: NodeIx, card: CardIx) -> GossipEntry {
        let ping_sent = if self.pulses.may_be_pending(node) { self.peer(node).ping_sent() } else { 0 };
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
        if card == CardIx::usual(node) {
            self.pulses.mark_usual(node, || self.peers[node.index()].as_ref().map_or(0, Peer::ping_sent));
        }
        Some(card)
    }

    /// The card of the node is another one now.
    pub(super) fn forget_card(&mut self, node: NodeIx) {
        self.rows[node.index()].card = None;
        self.pulses.mark_special(node);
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
    #[inline(always)]
    pub(crate) fn draw_many(&self, nodes: &mut [u32], chance: &mut dyn Chance) {
        match self.pulses.len() == self.order.len() {
            true => chance.fill_below(self.len(), nodes),
            false => self.draw_among_strangers(nodes, chance),
        }
    }

    #[inline(never)]
    fn draw_among_strangers(&self, nodes: &mut [u32], chance: &mut dyn Chance) {
        let rows = self.pulses.len() as u32;
        if rows > 2 * self.len() {
            return nodes.fill_with(|| self.draw(chance).0);
        }
        chance.fill_below(rows, nodes);
        for node in nodes.iter_mut().filter(|node| !self.pulses.knows(NodeIx(**node))) {
            *node = self.draw(chance).0;
        }
    }
}
