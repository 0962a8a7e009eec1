//! Writes and reads the gossip section of heartbeats.
//!
//! Every PING, PONG and MEET describes a few other nodes as its sender sees them. That is how a node learns of new
//! members, of PONGs that others have received, and of their suspicions. For the protocol, read
//! `process_gossip_entry` first; most of the rest only makes the common case fast.
//!
//! Rules: GS-1 … GS-14. This is the hot path. An entry about a healthy node reads or writes only that node's status
//! byte (`view/pulses`); other entries need the full record. Failure reports go on to `failure`.

use rcsim_observe::Event;
use rcsim_observe::reason::{AddressSource, Arrival, LinkDown};
use rcsim_protocol::bus::{Gossip, GossipEntries};
use rcsim_protocol::{Card, Change, NodeFlags, NodeIx, Registry, Rule};

use super::link::LinkId;
use crate::cluster::{Cluster, DataView};
use crate::context::{Clock, Context};
use crate::drafts::{Drafts, Mentions};

/// How far in the future a gossiped PONG time may lie, in ms (GS-9).
const FUTURE_TOLERANCE_MS: i64 = 500;
/// A node with one of these flags is never mentioned in gossip (FD-16).
const UNSPEAKABLE: NodeFlags = NodeFlags(NodeFlags::HANDSHAKE.0 | NodeFlags::NOADDR.0);
/// The flags of a node that is suspected or has failed.
pub(super) const SILENT: NodeFlags = NodeFlags(NodeFlags::PFAIL.0 | NodeFlags::FAIL.0);

impl Cluster {
    /// Writes the gossip section of a heartbeat for `link`: randomly picked nodes, then all PFAIL nodes (GS-1 … GS-7).
    #[inline(never)]
    pub(super) fn write_gossip(&mut self, gossip: &mut Gossip, link: LinkId, cx: &mut Context<'_>) {
        let to = self.has(Change::NoGossipAboutReceiver).then(|| self.links.get(link)?.node).flatten();
        let Drafts { mentions, drawn, .. } = &mut cx.effects.drafts;
        self.view.begin_gossip_section(gossip, mentions);
        if let Some(to) = to.filter(|to| self.view.knows(*to)) {
            // Marking the receiver as already mentioned keeps it out of the section.
            mentions.add(to);
        }
        let known = self.view.len() as usize;
        // `fresh` counts the nodes that could still be mentioned. It starts without the sender and the receiver (GS-1).
        let mut fresh = known.saturating_sub(2);
        // Gossip covers 10 % of the nodes, unless `cluster-message-gossip-perc` is set (DV-53).
        let percent = self.heartbeats.gossip_percent;
        let share = if self.keeps(Rule::GossipGrows) { self.view.len() * percent / 100 } else { 0 };
        let wanted = (share as usize).max(3).min(fresh);
        // Picks can repeat or hit a node that is not eligible, so their number is limited instead of their success (GS-2).
        let mut draws = 3 * wanted;
        if drawn.len() < wanted {
            drawn.resize(wanted, 0);
        }
        while draws > 0 && fresh > 0 && gossip.len() < wanted {
            let batch = &mut drawn[..draws.min(wanted - gossip.len())];
            cx.chance.pick_gossip_candidates(&self.view, link, draws == 3 * wanted, batch);
            draws -= batch.len();
            let mut left = &*batch;
            let mut is_prefetched = false;
            while fresh > 0 && !left.is_empty() {
                // Each pick uses up at most one candidate, so taking `fresh` picks at once cannot overshoot.
                let next = &left[..left.len().min(fresh)];
                let before = gossip.len();
                let taken = self.view.add_gossip_entries_fast(next, gossip, mentions);
                fresh -= gossip.len() - before;
                left = &left[taken..];
                if let Some(&node) = next.get(taken) {
                    if !std::mem::replace(&mut is_prefetched, true) {
                        self.view.prefetch_slow_picks(left);
                    }
                    fresh -=
                        usize::from(self.add_gossip_entry_slow(NodeIx(node), gossip, mentions, cx.registry));
                    left = &left[1..];
                }
            }
        }
        // Suspicions go into every heartbeat, because a majority of reports must arrive before they expire (GS-4).
        if self.pfail_count > 0 && self.keeps(Rule::PfailIsGossiped) {
            self.append_pfail(gossip, drawn, cx.registry);
        }
    }

    /// Adds the gossip entry of a picked node that the fast path could not handle, if the node is eligible. Returns whether
    /// the pick used up a candidate (GS-2).
    #[inline(never)]
    fn add_gossip_entry_slow(
        &mut self,
        node: NodeIx,
        gossip: &mut Gossip,
        mentions: &mut Mentions,
        registry: &mut Registry,
    ) -> bool {
        if node == self.me() {
            self.view.skip_myself_on_fast_path();
            return false;
        }
        let flags = self.view.flags(node);
        let entry = match self.view.gossip_entry_if_eligible(node, registry) {
            Some(entry) => Some(entry),
            None if !flags.any(NodeFlags::PFAIL) => return true,
            // A PFAIL node is skipped here, because `append_pfail` adds it afterwards.
            None if self.keeps(Rule::PfailIsGossiped) || flags.any(UNSPEAKABLE) => return false,
            None => None,
        };
        // Picking a node that is already in the section does not use up a candidate.
        let is_new = mentions.add(node);
        if is_new {
            gossip.push(entry.unwrap_or_else(|| self.view.entry(node, registry.card(self.view.card(node)))));
        }
        is_new
    }

    /// Appends gossip entries for PFAIL nodes, at most as many as the last cron run counted (GS-4). `nodes` is
    /// scratch space.
    #[inline(never)]
    fn append_pfail(&mut self, gossip: &mut Gossip, nodes: &mut Vec<u32>, registry: &mut Registry) {
        // Listing the nodes first takes no branch for each, and lets their records load together.
        nodes.resize(nodes.len().max(self.view.order().len()), 0);
        let mut count = 0;
        for &node in self.view.order() {
            nodes[count] = node.0;
            count +=
                usize::from(self.view.flags(node) & (NodeFlags::PFAIL | UNSPEAKABLE) == NodeFlags::PFAIL);
        }
        let suspected = nodes[..count.min(self.pfail_count as usize)].iter().copied().map(NodeIx);
        suspected.clone().for_each(|node| self.view.prefetch_peer(node));
        for node in suspected {
            let card = self.view.cached_card(node, registry);
            gossip.push(self.view.entry(node, card));
        }
    }

    /// Applies a heartbeat's gossip section. `sender` is `None` for a MEET from an unknown node (HS-5).
    #[inline(never)]
    pub(super) fn process_gossip(
        &mut self,
        sender: Option<NodeIx>,
        gossip: &Gossip,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        // Nearly all entries only bring a newer PONG time of a healthy node. The view takes those in one tight loop, which
        // stops at the first entry that needs more.
        let mut entries = gossip.iter();
        self.view.adopt_gossiped_pong_times(
            &mut entries,
            self.max_credible_pong_ms(cx.clock),
            self.ignored_gossip_subject(),
        );
        if entries.clone().next().is_some() {
            self.process_remaining_gossip(sender, entries, data, cx);
        }
    }

    /// Applies the remaining gossip entries, starting with the first that needs the slow path.
    #[inline(never)]
    fn process_remaining_gossip(
        &mut self,
        sender: Option<NodeIx>,
        mut entries: GossipEntries<'_>,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        // Only a master's gossip changes failure reports (GS-8). Some versions check the role later, in `failure` (DV-5).
        let all_are_heard = self.has(Change::ReportsComeFromVoters) || !self.keeps(Rule::MastersReport);
        let reporter = sender.filter(|sender| all_are_heard || self.counts_as_reporter(*sender));
        self.view.prefetch_subjects(reporter, entries.clone(), cx.registry);
        while let Some(entry) = entries.next() {
            let card = cx.registry.card_of(entry.card);
            // Gossip carries times in whole seconds (GS-7).
            let pong_received = i64::from(entry.pong_received) * 1000;
            let is_old =
                !card.flags.any(SILENT) && self.view.is_redundant_pong(card.node, entry.pong_received);
            if !is_old && self.ignored_gossip_subject() != Some(card.node) {
                self.process_gossip_entry(sender, reporter, card, pong_received, data, cx);
            }
            self.view.adopt_gossiped_pong_times(
                &mut entries,
                self.max_credible_pong_ms(cx.clock),
                self.ignored_gossip_subject(),
            );
        }
    }

    /// Returns the node whose gossip entries are ignored: myself in some versions, otherwise none.
    fn ignored_gossip_subject(&self) -> Option<NodeIx> {
        self.has(Change::NoGossipAboutReceiver).then_some(self.me())
    }

    /// Returns the latest gossiped PONG time that is believed, in Unix ms; later times lie too far in the future (GS-9).
    fn max_credible_pong_ms(&self, clock: Clock) -> i64 {
        if self.keeps(Rule::NoPongOfTheFuture) {
            self.cached_clock(clock).cached_ms + FUTURE_TOLERANCE_MS
        } else {
            i64::MAX
        }
    }

    /// Takes a gossiped PONG time as my own if it is newer and not in the future (GS-9).
    fn adopt_gossiped_pong_time(&mut self, node: NodeIx, pong_received: i64, clock: Clock) {
        let latest = self.max_credible_pong_ms(clock);
        if pong_received > self.view.pong_received(node) && pong_received <= latest {
            self.view.set_pong_received(node, pong_received);
        }
    }

    /// Applies one gossip entry: adds an unknown node, or updates the failure report, the PONG time and the address of a
    /// known one (GS-8 … GS-11). `reporter` is the sender if its gossip may change failure reports.
    fn process_gossip_entry(
        &mut self,
        sender: Option<NodeIx>,
        reporter: Option<NodeIx>,
        card: Card,
        pong_received: i64,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        let Card { node, flags, .. } = card;
        if !self.view.knows(node) {
            // Only a known sender may introduce nodes (GS-11).
            if sender.is_some() {
                self.add_node_from_gossip(card, cx);
            }
            return;
        }
        let silent = flags.any(SILENT);
        if let Some(reporter) = reporter
            && node != self.me()
        {
            if silent {
                self.add_failure_report(node, reporter, data, cx);
            } else {
                self.remove_failure_report(node, reporter, cx);
            }
        }
        // Another node's PONG saves me a PING, but only if nobody doubts the node: a pending PING or a live failure report
        // keeps the gossiped time from being adopted (GS-9), and in some versions my own flags do (DV-101).
        let needs_own_pong = self.has(Change::SilentNodesNeedOwnPong)
            && self.view.flags(node).any(SILENT | NodeFlags::MEET | NodeFlags::HANDSHAKE);
        if !silent
            && !needs_own_pong
            && self.view.peer(node).ping_sent() == 0
            && (self.count_failure_reports(node, cx.clock) == 0 || !self.keeps(Rule::NoPongOfTheReported))
        {
            self.adopt_gossiped_pong_time(node, pong_received, cx.clock);
        }
        if self.view.flags(node).any(SILENT) && !silent && !flags.any(NodeFlags::NOADDR) {
            self.adopt_address(card, cx);
        }
    }

    /// Takes the gossiped address of a node that I cannot reach but the sender can (GS-10). If the node is my master,
    /// only some versions reconnect replication (DV-13).
    fn adopt_address(&mut self, card: Card, cx: &mut Context<'_>) {
        let mine = cx.registry.address_of(self.view.address(card.node));
        let theirs = cx.registry.address_of(card.address);
        if mine.same_place(&theirs) {
            return;
        }
        self.free_outbound_link(card.node, LinkDown::AddressChanged, cx);
        self.view.set_address(card.node, card.address);
        self.view.set_flags(card.node, NodeFlags::NOADDR, false);
        let source = AddressSource::Gossip;
        cx.emit(Event::AddressChanged { node: card.node, address: card.address, source });
        if self.has(Change::GossipMovesReplication) && self.my_master() == Some(card.node) {
            self.deferred.moved_master = Some(card.node);
        }
        if self.has(Change::GossipedAddressIsSaved) {
            self.defer_save_and_state_update();
        }
    }

    /// Adds an unknown node from gossip, with its real ID and flags, unless it is banned (GS-11 … GS-14).
    fn add_node_from_gossip(&mut self, card: Card, cx: &mut Context<'_>) {
        if card.flags.any(NodeFlags::NOADDR) {
            return;
        }
        if self.is_banned(cx.registry.id(card.node), cx.clock) && self.keeps(Rule::ForgottenStayAway) {
            cx.emit(Event::GossipBanned { node: card.node });
            return;
        }
        if !self.keeps(Rule::StrangersAreNotMet) {
            let address = cx.registry.address_of(card.address);
            return self.start_handshake(address, cx);
        }
        self.view.insert(card.node, card.flags, card.address, cx.now_ms);
        self.note_creation_time(card.node, cx.now_ms);
        self.assign_provisional_shard(card.node, cx.registry);
        cx.emit(Event::NodeAdded { node: card.node, how: Arrival::Gossip });
    }
}
