//! The gossip section: built for every heartbeat, folded from every heartbeat.
//!
//! Rules: GS-1 … GS-14. This is the hot path: an entry about a healthy node is made from its card and its pulse and
//! folded into a pulse; only what is out of the ordinary looks further. Never: marks FAIL itself (that is `failure`).

use rcsim_observe::Event;
use rcsim_observe::reason::{AddressSource, Arrival, LinkDown};
use rcsim_protocol::bus::GossipEntry;
use rcsim_protocol::{Card, CardIx, Change, NodeFlags, NodeIx, Registry, Rule};

use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::Data;

/// How far in the future a gossiped PONG time may lie, in ms (GS-9).
const FUTURE_TOLERANCE_MS: i64 = 500;
/// How many nodes are drawn at once.
const BATCH: usize = 32;
/// Flags of nodes that are never gossiped (FD-16).
const UNSPEAKABLE: NodeFlags = NodeFlags(NodeFlags::HANDSHAKE.0 | NodeFlags::NOADDR.0);
/// Flags that say that a node does not answer.
pub(super) const SILENT: NodeFlags = NodeFlags(NodeFlags::PFAIL.0 | NodeFlags::FAIL.0);

/// The random part of a gossip section while it is written.
pub(crate) struct GossipSection {
    /// A place for each entry that is wanted. Those behind `len` hold what an earlier heartbeat left there.
    places: Vec<GossipEntry>,
    len: usize,
}

impl GossipSection {
    fn new(mut places: Vec<GossipEntry>, wanted: u32) -> GossipSection {
        let blank = GossipEntry { card: CardIx::usual(NodeIx(0)), ping_sent: 0, pong_received: 0 };
        places.resize(wanted as usize, blank);
        GossipSection { places, len: 0 }
    }

    fn push(&mut self, entry: GossipEntry) {
        self.places[self.len] = entry;
        self.len += 1;
    }

    /// The places without an entry, to be filled from the first on.
    pub(crate) fn free_places(&mut self) -> std::slice::IterMut<'_, GossipEntry> {
        self.places[self.len..].iter_mut()
    }

    /// All places but the last `free` have their entry.
    pub(crate) fn set_free(&mut self, free: usize) {
        self.len = self.places.len() - free;
    }

    fn finish(mut self) -> Vec<GossipEntry> {
        self.places.truncate(self.len);
        self.places
    }
}

impl Cluster {
    /// What I say of others in a heartbeat: some at random, then all that I flag PFAIL (GS-1 … GS-7).
    pub(super) fn gossip_section(&mut self, to: Option<NodeIx>, out: &mut Context<'_>) -> Vec<GossipEntry> {
        self.view.begin_packet();
        if let Some(to) = to.filter(|to| self.has(Change::NoGossipAboutReceiver) && self.view.knows(*to)) {
            // It counts as one that is in the packet already.
            self.view.mention(to);
        }
        let known = self.view.len();
        let mut fresh = known.saturating_sub(2);
        // DV-53: a tenth unless the setting says otherwise.
        let percent = self.settings.cluster_message_gossip_perc;
        let share = if self.keeps(Rule::GossipGrows) { known * percent / 100 } else { 0 };
        let wanted = share.max(3).min(fresh);
        let mut section = GossipSection::new(out.effects.section(), wanted);
        let (mut draws, mut drawn) = (3 * wanted, [0; BATCH]);
        while draws > 0 && fresh > 0 && section.len < wanted as usize {
            let batch = draws.min(wanted - section.len as u32).min(BATCH as u32);
            draws -= batch;
            let drawn = &mut drawn[..batch as usize];
            self.view.draw_many(drawn, out.chance);
            fresh = self.gossip_about(drawn, fresh, &mut section, out.registry);
        }
        let mut section = section.finish();
        if self.pfail_count > 0 && self.keeps(Rule::PfailIsGossiped) {
            self.append_pfail(&mut section, out.registry);
        }
        section
    }

    /// Puts the drawn nodes into the packet that belong there; returns how many candidates are left of `fresh` (GS-2).
    fn gossip_about(
        &mut self,
        drawn: &[u32],
        mut fresh: u32,
        section: &mut GossipSection,
        registry: &mut Registry,
    ) -> u32 {
        let mut left = drawn;
        while fresh > 0 && !left.is_empty() {
            // As each is at most one candidate, the last candidate is not passed by.
            let (next, before) = (&left[..left.len().min(fresh as usize)], section.len);
            let taken = self.view.mention_plain(next, section);
            fresh -= (section.len - before) as u32;
            left = &left[taken..];
            if taken == next.len() {
                continue;
            }
            let node = NodeIx(left[0]);
            left = &left[1..];
            if let Some(entry) = self.view.special_entry(node, registry) {
                // One that is in the packet already may be drawn again, and costs nothing.
                if !self.view.mention(node) {
                    section.push(entry);
                    fresh -= 1;
                }
            } else if !self.view.flags(node).any(NodeFlags::PFAIL) {
                fresh -= 1;
            } else if !self.keeps(Rule::PfailIsGossiped)
                && !self.view.flags(node).any(UNSPEAKABLE)
                && !self.view.mention(node)
            {
                section.push(self.view.entry(node, registry.card(self.view.card(node))));
                fresh -= 1;
            }
        }
        fresh
    }

    /// Appends the nodes that I flag PFAIL, as many as the last cron pass counted (GS-4).
    fn append_pfail(&mut self, section: &mut Vec<GossipEntry>, registry: &mut Registry) {
        let mut left = self.pfail_count;
        for &node in self.view.order() {
            let flags = self.view.flags(node);
            if left > 0 && flags.any(NodeFlags::PFAIL) && !flags.any(UNSPEAKABLE) {
                section.push(self.view.entry(node, registry.card(self.view.card(node))));
                left -= 1;
            }
        }
    }

    /// Takes in what a heartbeat says of others. `sender` is `None` for a MEET of a stranger (HS-5).
    pub(super) fn process_gossip(
        &mut self,
        sender: Option<NodeIx>,
        section: &[GossipEntry],
        data: &Data,
        out: &mut Context<'_>,
    ) {
        let all_are_heard = self.has(Change::ReportsComeFromVoters) || !self.keeps(Rule::MastersReport);
        let reporter = sender.filter(|sender| all_are_heard || self.counts_as_reporter(*sender));
        let mut latest = self.latest_pong();
        let unheard = self.has(Change::NoGossipAboutReceiver).then_some(self.me());
        let mut section = section.iter();
        while let Some(entry) = self.view.adopt_pongs(&mut section, latest, unheard, out.registry) {
            let card = out.registry.card_of(entry.card);
            if unheard != Some(card.node) {
                let pong_received = i64::from(entry.pong_received) * 1000;
                self.process_watched_entry(sender, reporter, card, pong_received, data, out);
                latest = self.latest_pong();
            }
        }
    }

    /// No PONG time from gossip that is later than this is believed, in ms (GS-9).
    fn latest_pong(&self) -> i64 {
        if self.keeps(Rule::NoPongOfTheFuture) {
            self.clock.cached_ms + FUTURE_TOLERANCE_MS
        } else {
            i64::MAX
        }
    }

    /// A PONG that another node got counts as one of mine, to the second (GS-9).
    fn adopt_pong(&mut self, node: NodeIx, pong_received: i64) {
        let latest = self.latest_pong();
        if pong_received > self.view.pong_received(node) && pong_received <= latest {
            self.view.set_pong_received(node, pong_received);
        }
    }

    fn process_watched_entry(
        &mut self,
        sender: Option<NodeIx>,
        reporter: Option<NodeIx>,
        card: Card,
        pong_received: i64,
        data: &Data,
        out: &mut Context<'_>,
    ) {
        let Card { node, flags, .. } = card;
        if !self.view.knows(node) {
            if sender.is_some() {
                self.meet_by_gossip(card, out);
            }
            return;
        }
        let silent = flags.any(SILENT);
        if let Some(reporter) = reporter
            && node != self.me()
        {
            if silent {
                self.report_failure(node, reporter, data, out);
            } else {
                self.withdraw_report(node, reporter, out);
            }
        }
        // Expired reports do not stand in the way (FD-4).
        if !silent
            && self.view.peer(node).ping_sent() == 0
            && (self.live_reports(node) == 0 || !self.keeps(Rule::NoPongOfTheReported))
        {
            self.adopt_pong(node, pong_received);
        }
        if self.view.flags(node).any(SILENT) && !silent && !flags.any(NodeFlags::NOADDR) {
            self.adopt_address(card, out);
        }
    }

    /// A node that does not answer me answers others elsewhere (GS-10). Only some versions replicate from there
    /// if it is my master (DV-13).
    fn adopt_address(&mut self, card: Card, out: &mut Context<'_>) {
        let mine = out.registry.address_of(self.view.address(card.node));
        let theirs = out.registry.address_of(card.address);
        if mine.same_place(&theirs) {
            return;
        }
        self.free_outbound(card.node, LinkDown::AddressChanged, out);
        self.view.set_address(card.node, card.address);
        self.view.set_flags(card.node, NodeFlags::NOADDR, false);
        let source = AddressSource::Gossip;
        out.tell(Event::AddressChanged { node: card.node, address: card.address, source });
        if self.has(Change::GossipMovesReplication) && self.my_master() == Some(card.node) {
            self.deferred.moved_master = Some(card.node);
        }
    }

    /// A node that I did not know: taken in under its real id with all its flags, unless it is banned (GS-11 … GS-14).
    fn meet_by_gossip(&mut self, card: Card, out: &mut Context<'_>) {
        if card.flags.any(NodeFlags::NOADDR) {
            return;
        }
        if self.is_banned(out.registry.id(card.node)) && self.keeps(Rule::ForgottenStayAway) {
            out.tell(Event::GossipBanned { node: card.node });
            return;
        }
        if !self.keeps(Rule::StrangersAreNotMet) {
            let address = out.registry.address_of(card.address);
            return self.start_handshake(address, out);
        }
        self.view.insert(card.node, card.flags, card.address, out.now_ms);
        self.found_shard_of(card.node, out.registry);
        out.tell(Event::NodeAdded { node: card.node, how: Arrival::Gossip });
    }
}
