//! The node table's side of gossip: picks random nodes and builds their entries.
//!
//! Rules: GS-2, GS-7, ND-20. An entry about a healthy node reads only that node's pulse.

use prefetch_index::prefetch_index;
use rcsim_protocol::bus::{Gossip, GossipEntries, GossipEntry};
use rcsim_protocol::{Card, CardIx, NodeIx, Registry};

use super::pulses::seconds;
use super::{NodeRow, PLAIN, Peer, View};
use crate::context::Chance;
use crate::drafts::Mentions;

/// With this many nodes on the slow path, their records no longer stay in the CPU cache.
const MANY_SLOW: u32 = 24;

impl View {
    /// A node's gossip card: its ID, address and flags.
    pub(crate) fn card(&self, node: NodeIx) -> Card {
        let NodeRow { address, flags, .. } = self.rows[node.index()];
        Card { node, address, flags }
    }

    /// Starts a new gossip section, which will leave out myself.
    #[inline]
    pub(crate) fn begin_gossip_section(&self, gossip: &mut Gossip, mentions: &mut Mentions) {
        gossip.restart(self.pulses.origin());
        mentions.restart(self.pulses.len());
        mentions.add(self.me);
    }

    /// Fast path: adds entries for the picked nodes, skipping duplicates, and stops at the first node that needs the
    /// slow path. Returns the number of picks handled.
    #[inline(always)]
    pub(crate) fn add_gossip_entries_fast(
        &self,
        drawn: &[u32],
        gossip: &mut Gossip,
        mentions: &mut Mentions,
    ) -> usize {
        let short_entry = self.pulses.compact_gossip_entries();
        let mut mention = mentions.adder(self.pulses.len());
        let mut taken = 0;
        let entries = drawn.iter().map_while(|&node| {
            let entry = short_entry(NodeIx(node))?;
            taken += 1;
            Some((entry, mention(NodeIx(node))))
        });
        gossip.push_short(drawn.len(), entries);
        taken
    }

    /// Prefetches what the slow path will read about these picks.
    #[inline(never)]
    pub(crate) fn prefetch_slow_picks(&self, drawn: &[u32]) {
        if self.pulses.marked() >= MANY_SLOW {
            let short_entry = self.pulses.compact_gossip_entries();
            for node in drawn.iter().map(|it| NodeIx(*it)).filter(|it| short_entry(*it).is_none()) {
                self.prefetch_record(node);
                self.prefetch_time(node);
            }
        }
    }

    /// Prefetches what the slow path will read for these received entries.
    pub(crate) fn prefetch_subjects(
        &self,
        reporter: Option<NodeIx>,
        entries: GossipEntries<'_>,
        registry: &Registry,
    ) {
        if self.pulses.marked() >= MANY_SLOW && !self.reports.is_empty() {
            let nodes =
                entries.map(|it| it.card.usual_of().unwrap_or_else(|| registry.card_of(it.card).node));
            for node in nodes.filter(|it| self.knows(*it) && self.pulses.may_be_pending(*it)) {
                prefetch_index(&self.rows, node.index());
                self.reports.prefetch_subject(node);
            }
            reporter.into_iter().for_each(|it| self.reports.prefetch_row(it));
        }
    }

    /// Lets future gossip picks of myself take the fast path, where they are skipped as duplicates.
    pub(crate) fn skip_myself_on_fast_path(&mut self) {
        self.pulses.mark_fast_path(self.me, || 0);
    }

    /// Adopts newer PONG times from gossip entries, up to `latest` in Unix ms (GS-9). Stops at the first entry that
    /// needs the slow path.
    #[inline(always)]
    pub(crate) fn adopt_gossiped_pong_times(
        &mut self,
        entries: &mut GossipEntries<'_>,
        latest: i64,
        unheard: Option<NodeIx>,
    ) {
        self.pulses.adopt_pong_times(entries, latest, unheard);
    }

    /// Whether a gossip entry about a healthy node with this PONG time, in Unix seconds, would change nothing.
    #[inline]
    pub(crate) fn is_redundant_pong(&self, node: NodeIx, pong_received: u32) -> bool {
        self.pulses.is_redundant_pong(node, pong_received)
    }

    /// Builds a node's gossip entry on the slow path; `None` if the node may not be picked for gossip (GS-2).
    pub(crate) fn gossip_entry_if_eligible(
        &mut self,
        node: NodeIx,
        registry: &mut Registry,
    ) -> Option<GossipEntry> {
        self.cached_gossip_entry_if_eligible(node, registry).map(|card| self.entry(node, card))
    }

    /// Builds a node's gossip entry with its PING and PONG times, in whole seconds (GS-7).
    #[inline]
    pub(crate) fn entry(&self, node: NodeIx, card: CardIx) -> GossipEntry {
        let ping_sent = if self.pulses.may_be_pending(node) { self.peer(node).ping_sent() } else { 0 };
        let pong_received = seconds(self.pulses.time(node));
        GossipEntry { card, ping_sent: seconds(ping_sent), pong_received }
    }

    /// A node's interned gossip card.
    #[inline]
    pub(crate) fn cached_card(&mut self, node: NodeIx, registry: &mut Registry) -> CardIx {
        let card = self.card(node);
        *self.rows[node.index()].card.get_or_insert_with(|| registry.card(card))
    }

    fn cached_gossip_entry_if_eligible(&mut self, node: NodeIx, registry: &mut Registry) -> Option<CardIx> {
        if !self.rows[node.index()].is(PLAIN) {
            return None;
        }
        let card = self.cached_card(node, registry);
        if card == CardIx::usual(node) {
            self.pulses.mark_fast_path(node, || self.peers[node.index()].as_ref().map_or(0, Peer::ping_sent));
        }
        Some(card)
    }

    /// Invalidates a node's cached gossip card after its address or flags have changed.
    pub(super) fn invalidate_cached_gossip_entry(&mut self, node: NodeIx) {
        self.rows[node.index()].card = None;
        self.pulses.mark_slow_path(node);
    }

    /// Picks a node from the table uniformly at random; it may be myself.
    pub(crate) fn pick_random_node(&self, chance: &mut (impl Chance + ?Sized)) -> NodeIx {
        let rows = self.pulses.len() as u32;
        if rows > 2 * self.len() {
            return self.order[chance.below(self.len()) as usize];
        }
        // Most indices belong to known nodes, so retrying until one is known is cheap: it reads only pulses.
        loop {
            let node = NodeIx(chance.below(rows));
            if self.pulses.knows(node) {
                return node;
            }
        }
    }

    /// Fills `nodes` with the indices of uniformly random nodes from the table.
    #[inline(always)]
    pub(crate) fn pick_random_nodes(&self, nodes: &mut [u32], chance: &mut (impl Chance + ?Sized)) {
        match self.pulses.len() == self.order.len() {
            true => chance.fill_below(self.len(), nodes),
            false => self.pick_random_nodes_sparse(nodes, chance),
        }
    }

    #[inline(never)]
    fn pick_random_nodes_sparse(&self, nodes: &mut [u32], chance: &mut (impl Chance + ?Sized)) {
        let rows = self.pulses.len() as u32;
        if rows > 2 * self.len() {
            return nodes.fill_with(|| self.pick_random_node(chance).0);
        }
        chance.fill_below(rows, nodes);
        for node in nodes.iter_mut().filter(|node| !self.pulses.knows(NodeIx(**node))) {
            *node = self.pick_random_node(chance).0;
        }
    }
}
