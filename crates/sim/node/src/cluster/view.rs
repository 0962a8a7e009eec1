//! The node table: this node's record of every node that it knows, including itself.
//!
//! A record is split by how often it is accessed. The pulse is one byte with all that gossip about a healthy node needs
//! (`pulses`). The `NodeRow` has the address and flags, and the [`Peer`] has the rest. Any change that makes a node's
//! gossip entry unusual also marks its pulse, so the fast path reads nothing else.
//!
//! Rules: ND-1 … ND-23. Each node has its own table order: shuffled at the start, with later nodes appended (ND-23).

mod bookkeeping;
mod gossiped;
mod key;
mod peer;
mod pulses;
mod queries;
mod reports;

use std::sync::Arc;

use prefetch_index::prefetch_index;
use rcsim_protocol::{AddressIx, CardIx, NodeFlags, NodeIx, SlotSet};

use super::link::LinkId;
pub use peer::{Peer, PeerDetails};
use pulses::Pulses;
use reports::Reports;

/// The address and flags of a node in the table.
#[derive(Clone, Copy, Debug)]
struct NodeRow {
    /// The node's interned address (ND-15).
    address: AddressIx,
    /// The node's flags (FL-1 …).
    flags: NodeFlags,
    marks: u8,
    /// The cached gossip card, which interns the node's ID, address and flags; cleared when they change.
    card: Option<CardIx>,
}

/// Mark: I have an outbound link to the node (ND-17).
const LINK: u8 = 1;
/// Mark: the node owns slots.
const SLOTS: u8 = 2;
/// Mark: the node may be picked for gossip. It is not myself, not PFAIL and not in handshake, has an address, and has a
/// link or slots (GS-2).
const PLAIN: u8 = 4;
/// Mark: the node needs work from the cron, because it lacks a link or an address, is in handshake, or is PFAIL (CR-3).
const UNSETTLED: u8 = 8;

impl NodeRow {
    /// The row of a node that is not in the table.
    const UNKNOWN: NodeRow =
        NodeRow { address: AddressIx::BLANK, flags: NodeFlags::NONE, marks: 0, card: None };

    fn is(&self, mark: u8) -> bool {
        self.marks & mark != 0
    }

    fn mark(&mut self, mark: u8, on: bool) {
        if on { self.marks |= mark } else { self.marks &= !mark }
    }
}

/// The node table.
///
/// The fields that every heartbeat reads come first, to share cache lines.
#[derive(Clone, Debug)]
#[repr(C)]
pub struct View {
    me: NodeIx,
    /// Whether any node has ever announced a hostname. If none has, heartbeats skip the hostname comparison.
    has_hostnames: bool,
    order: Vec<NodeIx>,
    rows: Vec<NodeRow>,
    peers: Vec<Option<Peer>>,
    pulses: Pulses,
    /// Each node's inbound link, by node index (ND-18).
    inbound: Vec<Option<LinkId>>,
    topology: u64,
    /// The number of nodes that have the mark `UNSETTLED`.
    unsettled: u32,
    reports: Reports,
    /// The nodes that have lost the master flag or their last slot at some time after a report of theirs.
    demoted_reporters: Vec<NodeIx>,
}

impl View {
    /// A table with only myself in it.
    pub(crate) fn new(me: NodeIx, flags: NodeFlags, address: AddressIx, now_ms: i64) -> View {
        let mut view = View {
            me,
            order: Vec::new(),
            pulses: Pulses::new(now_ms),
            rows: Vec::new(),
            peers: Vec::new(),
            inbound: Vec::new(),
            topology: 0,
            has_hostnames: false,
            unsettled: 0,
            reports: Reports::default(),
            demoted_reporters: Vec::new(),
        };
        view.insert(me, flags, address, now_ms);
        view
    }

    /// Reserves exactly the capacity for this many nodes, so that a large table wastes no memory.
    pub(crate) fn reserve(&mut self, nodes: usize) {
        self.pulses.reserve(nodes);
        self.rows.reserve_exact(nodes.saturating_sub(self.rows.len()));
        self.peers.reserve_exact(nodes.saturating_sub(self.peers.len()));
        self.inbound.reserve_exact(nodes.saturating_sub(self.inbound.len()));
    }

    /// This node's interned ID.
    pub fn me(&self) -> NodeIx {
        self.me
    }

    /// How many nodes are in the table, myself included.
    pub fn len(&self) -> u32 {
        self.order.len() as u32
    }

    /// Always false, because the table contains this node.
    pub fn is_empty(&self) -> bool {
        false
    }

    /// All nodes, in the table's order.
    pub(crate) fn order(&self) -> &[NodeIx] {
        &self.order
    }

    /// Whether any node lacks a link or an address, is in handshake, or is PFAIL.
    #[inline]
    pub(crate) fn has_nodes_needing_cron(&self) -> bool {
        self.unsettled > 0
    }

    /// The nodes that lack a link or an address, are in handshake, or are PFAIL (CR-3). Ordered by index, starting
    /// after my own.
    pub(crate) fn nodes_needing_cron(&self) -> Vec<NodeIx> {
        let mut nodes = Vec::with_capacity(self.unsettled as usize);
        let unsettled = (0..).map(NodeIx).zip(&self.rows).filter(|(_, row)| row.is(UNSETTLED));
        nodes.extend(unsettled.map(|(node, _)| node).take(self.unsettled as usize));
        let ahead = nodes.partition_point(|node| *node < self.me);
        nodes.rotate_left(ahead);
        nodes
    }

    /// A quick check whether [`View::find_due_nodes`] could find any node.
    #[inline]
    pub(crate) fn may_have_due_nodes(&self, stale_before: i64) -> bool {
        self.pulses.may_have_due_nodes(self.me, stale_before)
    }

    /// Fills the empty list `found` with the nodes that the cron must check: flagged or reported nodes, and nodes with
    /// a pending PING or a last PONG before `stale_before` (CR-6). Ordered by index, starting after my own.
    pub(crate) fn find_due_nodes(&mut self, stale_before: i64, found: &mut Vec<NodeIx>) {
        self.pulses.find_due_nodes(self.me, stale_before, found);
    }

    /// All nodes except myself, in table order. Returns a copy, so that the caller can change the table while
    /// iterating.
    pub(crate) fn others(&self) -> Vec<NodeIx> {
        self.order.iter().copied().filter(|node| *node != self.me).collect()
    }

    /// Shuffles the table order; `below(n)` must return a random number below `n` (ND-23).
    pub(crate) fn shuffle(&mut self, mut below: impl FnMut(u32) -> u32) {
        for last in (1..self.order.len()).rev() {
            self.order.swap(last, below(last as u32 + 1) as usize);
        }
    }

    /// My link to a node, if the node is known and has one.
    pub fn outbound_link(&self, node: NodeIx) -> Option<LinkId> {
        self.get(node)?.link()
    }

    /// Lets `reorder` change the table order.
    pub(crate) fn reorder(&mut self, reorder: impl FnOnce(&mut [NodeIx])) {
        reorder(&mut self.order);
    }

    /// A counter that grows with every change of flags, roles, replicas or slots. Caches use it to detect that they are
    /// stale.
    pub(crate) fn topology_version(&self) -> u64 {
        self.topology
    }

    /// Increments the topology counter after a change of roles, replicas or slots.
    pub(crate) fn increment_topology_version(&mut self) {
        self.topology += 1;
    }

    /// Whether the node is in the table.
    #[inline]
    pub fn knows(&self, node: NodeIx) -> bool {
        self.pulses.knows(node)
    }

    /// The record of a node, if it is in the table.
    pub(crate) fn get(&self, node: NodeIx) -> Option<&Peer> {
        self.peers.get(node.index())?.as_ref()
    }

    /// The record of a node. Panics if the node is not in the table.
    #[inline]
    pub(crate) fn peer(&self, node: NodeIx) -> &Peer {
        self.get(node).unwrap_or_else(|| not_in_table(node))
    }

    /// The mutable record of a node. Panics if the node is not in the table.
    pub(crate) fn peer_mut(&mut self, node: NodeIx) -> &mut Peer {
        let record = self.peers.get_mut(node.index()).and_then(Option::as_mut);
        record.unwrap_or_else(|| not_in_table(node))
    }

    /// Whether I have an outbound link to a node, connected or not (ND-17).
    pub(crate) fn has_link(&self, node: NodeIx) -> bool {
        self.rows[node.index()].is(LINK)
    }

    /// Whether a node in the table owns slots.
    pub(crate) fn has_slots(&self, node: NodeIx) -> bool {
        self.rows[node.index()].is(SLOTS)
    }

    /// The nodes with slots and their flags, ordered by index.
    #[inline]
    pub(crate) fn slot_owners(&self) -> impl Iterator<Item = (NodeIx, NodeFlags)> {
        (0..)
            .map(NodeIx)
            .zip(&self.rows)
            .filter(|(_, row)| row.is(SLOTS))
            .map(|(node, row)| (node, row.flags))
    }

    /// One more than the highest node index that was ever in the table.
    pub(crate) fn index_limit(&self) -> usize {
        self.rows.len()
    }

    /// Prefetches a node's row and its `Peer` into the CPU cache.
    #[inline]
    pub(crate) fn prefetch_record(&self, node: NodeIx) {
        prefetch_index(&self.rows, node.index());
        self.prefetch_peer(node);
    }

    /// Prefetches only a node's `Peer` into the CPU cache.
    #[inline]
    pub(crate) fn prefetch_peer(&self, node: NodeIx) {
        prefetch_index(&self.peers, node.index());
    }

    /// Prefetches the time of a node's last PONG into the CPU cache.
    #[inline]
    pub(crate) fn prefetch_time(&self, node: NodeIx) {
        self.pulses.prefetch_time(node);
    }

    /// Prefetches the status bytes of all nodes, which gossip reads and writes.
    #[inline]
    pub(crate) fn prefetch_pulses(&self) {
        self.pulses.prefetch();
    }

    /// Prefetches the records of these nodes into the CPU cache.
    pub(crate) fn prefetch_records(&self, nodes: &[NodeIx]) {
        nodes.iter().for_each(|node| self.prefetch_record(*node));
    }

    /// The flags of a node in the table.
    pub(crate) fn flags(&self, node: NodeIx) -> NodeFlags {
        self.rows[node.index()].flags
    }

    /// Sets or clears flags.
    pub(crate) fn set_flags(&mut self, node: NodeIx, flags: NodeFlags, on: bool) {
        let row = &mut self.rows[node.index()];
        let before = row.flags;
        row.flags.set(flags, on);
        if row.flags != before {
            if !on && flags.any(NodeFlags::MASTER) {
                self.note_demotion(node);
            }
            self.invalidate_cached_gossip_entry(node);
            self.increment_topology_version();
            self.refresh_cached_node_bits(node);
        }
    }

    /// The address of a node in the table.
    pub(crate) fn address(&self, node: NodeIx) -> AddressIx {
        self.rows[node.index()].address
    }

    /// Gives a node another address.
    pub(crate) fn set_address(&mut self, node: NodeIx, address: AddressIx) {
        self.rows[node.index()].address = address;
        self.invalidate_cached_gossip_entry(node);
    }

    /// When the last PONG of a node came, in ms.
    pub(crate) fn pong_received(&self, node: NodeIx) -> i64 {
        self.pulses.time(node)
    }

    /// Notes when the last PONG of a node came, in ms.
    pub(crate) fn set_pong_received(&mut self, node: NodeIx, time: i64) {
        self.pulses.set_time(node, time);
        self.pulses.set_ping(node, self.peer(node).ping_sent);
    }

    /// Records a node's PONG at this time, in Unix ms, and clears the pending PING.
    #[inline]
    pub(crate) fn record_pong(&mut self, node: NodeIx, time: i64) {
        self.peer_mut(node).ping_sent = 0;
        self.pulses.set_time(node, time);
    }

    /// Records the time of the pending PING to a node, in Unix ms; 0 clears it.
    pub(crate) fn set_ping_sent(&mut self, node: NodeIx, time: i64) {
        self.peer_mut(node).ping_sent = time;
        self.pulses.set_ping(node, time);
    }

    /// Sets or clears the outbound link to a node.
    pub(crate) fn set_link(&mut self, node: NodeIx, link: Option<LinkId>) {
        self.peer_mut(node).link = link;
        self.rows[node.index()].mark(LINK, link.is_some());
        self.refresh_cached_node_bits(node);
    }

    /// The link that a node has opened to me (ND-18).
    pub(crate) fn inbound_link(&self, node: NodeIx) -> Option<LinkId> {
        self.inbound[node.index()]
    }

    /// The healthy nodes that have not opened a link to me (DV-9), ordered by index.
    pub(crate) fn nodes_without_inbound_link(&self) -> Vec<NodeIx> {
        let excused = NodeFlags::MYSELF
            | NodeFlags::HANDSHAKE
            | NodeFlags::MEET
            | NodeFlags::NOADDR
            | NodeFlags::PFAIL
            | NodeFlags::FAIL;
        let places = self.inbound.iter().enumerate().filter(|(_, link)| link.is_none());
        let nodes = places.map(|(place, _)| NodeIx(place as u32));
        nodes.filter(|node| self.knows(*node) && !self.flags(*node).any(excused)).collect()
    }

    /// Sets or clears the inbound link from a node.
    pub(crate) fn set_inbound_link(&mut self, node: NodeIx, link: Option<LinkId>) {
        self.inbound[node.index()] = link;
    }

    /// Replaces the slots of a node.
    pub(crate) fn set_slots(&mut self, node: NodeIx, slots: SlotSet) {
        if slots.is_empty() {
            self.note_demotion(node);
        }
        self.rows[node.index()].mark(SLOTS, !slots.is_empty());
        self.peer_mut(node).slots = slots;
        self.increment_topology_version();
        self.refresh_cached_node_bits(node);
    }

    /// Sets or clears a node's announced hostname (PK-18), and returns whether it has changed.
    #[inline]
    pub(crate) fn set_hostname(&mut self, node: NodeIx, hostname: &Option<Arc<str>>) -> bool {
        self.has_hostnames |= hostname.is_some();
        self.has_hostnames && self.update_hostname(node, hostname)
    }

    #[inline(never)]
    fn update_hostname(&mut self, node: NodeIx, hostname: &Option<Arc<str>>) -> bool {
        let is_new = self.get(node).is_some_and(|peer| peer.details().hostname != *hostname);
        if is_new {
            self.peer_mut(node).details_mut().hostname.clone_from(hostname);
        }
        is_new
    }

    /// The failure reports about all nodes.
    #[inline]
    pub(crate) fn reports(&self) -> &Reports {
        &self.reports
    }

    /// Adds or refreshes a failure report with this time in Unix ms; returns whether it is new.
    #[inline]
    pub(crate) fn add_report(&mut self, subject: NodeIx, reporter: NodeIx, time: i64) -> bool {
        self.edit_reports(subject, |reports| reports.insert(subject, reporter, time))
    }

    /// Removes a failure report; returns whether it existed.
    #[inline]
    pub(crate) fn remove_report(&mut self, subject: NodeIx, reporter: NodeIx) -> bool {
        self.edit_reports(subject, |reports| reports.remove(subject, reporter))
    }

    /// Removes the reports about a node from before this time, in Unix ms.
    #[inline]
    pub(crate) fn expire_reports(&mut self, subject: NodeIx, before_ms: i64) {
        self.edit_reports(subject, |reports| reports.expire(subject, before_ms));
    }

    /// Removes the reports about a node from reporters that are no longer masters with slots.
    pub(crate) fn remove_reports_of_demoted(&mut self, subject: NodeIx) {
        for index in 0..self.demoted_reporters.len() {
            let reporter = self.demoted_reporters[index];
            if !(self.flags(reporter).any(NodeFlags::MASTER) && self.has_slots(reporter)) {
                self.remove_report(subject, reporter);
            }
        }
    }

    fn note_demotion(&mut self, node: NodeIx) {
        if self.reports.has_reported(node) && !self.demoted_reporters.contains(&node) {
            self.demoted_reporters.push(node);
        }
    }

    #[inline]
    fn edit_reports<T>(&mut self, subject: NodeIx, change: impl FnOnce(&mut Reports) -> T) -> T {
        let was_reported = self.reports.count(subject) > 0;
        let result = change(&mut self.reports);
        if was_reported != (self.reports.count(subject) > 0) {
            self.refresh_cached_node_bits(subject);
        }
        result
    }

    /// Adds a node to the table. Panics if it is already there.
    pub(crate) fn insert(&mut self, node: NodeIx, flags: NodeFlags, address: AddressIx, now_ms: i64) {
        assert!(!self.knows(node), "{node:?} is in the table already");
        if self.rows.len() <= node.index() {
            self.rows.resize(node.index() + 1, NodeRow::UNKNOWN);
            self.peers.resize(node.index() + 1, None);
            self.inbound.resize(node.index() + 1, None);
        }
        self.pulses.add_node(node);
        self.rows[node.index()] = NodeRow { address, flags, marks: 0, card: None };
        self.peers[node.index()] = Some(Peer::new());
        if flags.any(NodeFlags::HANDSHAKE) {
            self.peer_mut(node).details_mut().ctime = now_ms;
        }
        self.order.push(node);
        self.increment_topology_version();
        self.refresh_cached_node_bits(node);
    }

    /// Removes a node and returns its record. The other nodes keep their order.
    pub(crate) fn remove(&mut self, node: NodeIx) -> Peer {
        let peer = self.peers[node.index()].take().unwrap_or_else(|| not_in_table(node));
        self.clear_entry(node);
        self.recount_nodes_needing_cron();
        self.order.retain(|other| *other != node);
        self.increment_topology_version();
        peer
    }

    /// Changes a record's node ID, for example when a handshake has found the real ID (HS-6). Its position in the order
    /// stays.
    pub(crate) fn rename(&mut self, from: NodeIx, to: NodeIx) {
        let pong_received = self.pong_received(from);
        let row = self.rows[from.index()];
        self.insert(to, row.flags, row.address, 0);
        self.order.pop();
        self.peers.swap(from.index(), to.index());
        self.peers[from.index()] = None;
        self.inbound.swap(from.index(), to.index());
        self.set_pong_received(to, pong_received);
        self.rows[to.index()] = row;
        for (reporter, time) in self.reports.take(from) {
            self.reports.insert(to, reporter, time);
        }
        self.clear_entry(from);
        for node in self.order.iter_mut().filter(|node| **node == from) {
            *node = to;
        }
        if self.me == from {
            self.me = to;
        }
        for peer in self.peers.iter_mut().flatten() {
            if peer.master == Some(from) {
                peer.master = Some(to);
            }
            if peer.details().replicas.contains(&from) {
                let replicas = peer.details_mut().replicas.iter_mut();
                replicas.filter(|replica| **replica == from).for_each(|replica| *replica = to);
            }
        }
        self.invalidate_cached_gossip_entry(to);
        self.recount_nodes_needing_cron();
        self.refresh_cached_node_bits(to);
    }

    /// Resets the row, pulse, inbound link and reports of a node that has left the table.
    fn clear_entry(&mut self, node: NodeIx) {
        self.reports.take(node);
        self.note_demotion(node);
        self.pulses.remove_node(node);
        self.rows[node.index()] = NodeRow::UNKNOWN;
        self.inbound[node.index()] = None;
    }

    /// Recomputes a node's marks and pulse after its flags, link, slots or failure reports have changed.
    fn refresh_cached_node_bits(&mut self, node: NodeIx) {
        let row = &self.rows[node.index()];
        let flags = row.flags;
        let other = node != self.me;
        let has_link = row.is(LINK);
        let care = NodeFlags::PFAIL | NodeFlags::HANDSHAKE | NodeFlags::NOADDR;
        let unsettled = other && (flags.any(care) || !has_link);
        let watched =
            unsettled || flags.any(care | NodeFlags::FAIL | NodeFlags::MEET) || self.reports.count(node) > 0;
        let plain = other && !flags.any(care) && (has_link || row.is(SLOTS));
        if row.is(PLAIN) != plain {
            self.pulses.mark_slow_path(node);
        }
        self.pulses.mark_watched(node, watched, self.peer(node).ping_sent);
        let row = &mut self.rows[node.index()];
        self.unsettled = self.unsettled + u32::from(unsettled) - u32::from(row.is(UNSETTLED));
        row.mark(UNSETTLED, unsettled);
        row.mark(PLAIN, plain);
    }

    /// Recounts the unsettled nodes after a record was removed or renamed.
    fn recount_nodes_needing_cron(&mut self) {
        self.unsettled = self.rows.iter().filter(|row| row.is(UNSETTLED)).count() as u32;
    }
}

#[cold]
fn not_in_table(node: NodeIx) -> ! {
    panic!("{node:?} is not in the table")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_as_small_as_large_clusters_need_it() {
        assert_eq!((size_of::<NodeRow>(), size_of::<Option<Peer>>()), (16, 64));
    }
}
