//! The cluster protocol: this node's view of the cluster, and the messages that it exchanges with other nodes.
//!
//! | file | content |
//! |---|---|
//! | `host` | the traits through which the protocol reaches the rest of the node |
//! | `view`, `myself` | the node table; this node's own record |
//! | `link`, `message` | bus links; building and sending messages |
//! | `packet`, `routine` | the steps of processing a packet; the fast path for heartbeats without news |
//! | `handshake`, `gossip` | MEET and the handshake; the gossip section of heartbeats |
//! | `failure`, `state` | PFAIL and FAIL; `cluster_state` |
//! | `election`, `election_delay`, `vote` | the candidate; its delay and rank; the voter |
//! | `epoch`, `promotion` | config epochs outside of elections; role changes |
//! | `manual_failover`, `replica_migration` | CLUSTER FAILOVER; moving a spare replica to an orphaned master |
//! | `shards`, `extensions` | shard IDs; the heartbeat extensions of later versions |
//! | `slots`, `open_slots`, `migrated_slots` | slot owners; migrating and importing slots; the end of an atomic migration |
//! | `start`, `nodes_conf` | the start of a process; writing and parsing nodes.conf |
//! | `cron`, `before_sleep` | the work of every 100 ms; the work deferred to the end of a turn |
//! | `commands`, `debug` | the subcommands of CLUSTER; the DEBUG switches of the bus |
//! | `formed` | the node table of a cluster that is already running when the simulation begins |
//! | `standalone`, `bare_host` | the protocol without the rest of a node; its host |
//! | `stepwise` | the protocol with a stopped clock and comparable states, for the exhaustive search |
//! | `fake`, `tests` | a fake network; the unit tests that run on it |
//!
//! The protocol runs without a `Node`. A method that reads keys or offsets gets a [`DataView`], and a method that acts
//! on other parts gets a [`ClusterHost`]. In comments, "I" and "my" mean this node, as `myself` does in Redis.

mod bare_host;
mod before_sleep;
mod commands;
mod cron;
mod debug;
mod election;
mod election_delay;
mod epoch;
mod extensions;
mod failure;
#[cfg(test)]
pub(crate) mod fake;
pub(crate) mod formed;
mod gossip;
mod handshake;
mod hooks;
mod host;
pub(crate) mod link;
mod manual_failover;
mod message;
mod migrated_slots;
mod myself;
pub mod nodes_conf;
mod open_slots;
mod packet;
mod promotion;
mod refusals;
mod replica_migration;
mod routine;
mod shards;
mod slots;
pub mod standalone;
mod start;
mod state;
pub mod stepwise;
#[cfg(test)]
mod tests;
pub mod view;
mod vote;

use std::collections::BTreeMap;
use std::mem::Discriminant;
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_observe::reason::{CannotFailover, NoMigration, StateHold};
use rcsim_observe::{CandidacyView, PeerView};
use rcsim_protocol::bus::AnnouncedNames;
use rcsim_protocol::{
    AddressIx, Behaviour, Change, Epoch, NodeFlags, NodeId, NodeIx, Registry, Rule, RuleSet, Settings, Slot,
    SlotSet,
};

use crate::context::{Chance, Clock};
use before_sleep::Deferred;
pub(crate) use commands::SlotUsage;
use election::Candidacy;
pub(crate) use host::{ClusterHost, DataView, Resync};
use link::Links;
use manual_failover::ManualFailover;
use message::{HeartbeatSettings, MessageCounts};
use replica_migration::Orphans;
use shards::Shards;
use slots::SlotTable;
use view::View;

/// One node's cluster state, like `clusterState` in Redis (CS-1 … CS-16).
///
/// The fields that every heartbeat reads come first, up to `counts`, so that one prefetch covers them.
#[derive(Clone, Debug)]
#[repr(C)]
pub(crate) struct Cluster {
    /// The server version, and the safeguards that are switched off.
    behaviour: Behaviour,
    /// `currentEpoch` (CS-1).
    current_epoch: Epoch,
    /// The cached address for my headers; cleared when the settings change.
    announced: Option<AddressIx>,
    heartbeats: HeartbeatSettings,
    deferred: Deferred,
    /// The number of PFAIL nodes at the last cron run (CS-13).
    pfail_count: u32,
    debug: debug::DebugSwitches,
    /// The counters of CLUSTER SLOT-STATS, since each slot got its owner.
    slot_usage: BTreeMap<Slot, SlotUsage>,
    /// Whether `cluster_state` is ok on this node (CS-3).
    state_ok: bool,
    manual_failover: ManualFailover,
    links: Links,
    view: View,
    counts: MessageCounts,
    settings: Arc<Settings>,
    slots: SlotTable,
    /// `lastVoteEpoch` (CS-2).
    last_vote_epoch: Epoch,
    /// The number of masters with slots, as of the last state update (CS-4).
    size: u32,
    /// Forgotten node IDs, each with the end of its ban in Unix seconds (CS-8, GS-14).
    banned: LiteMap<NodeId, i64>,
    candidacy: Candidacy,
    /// The time of the first evaluation of the cluster state, in Unix ms (ST-2).
    first_state_update: Option<i64>,
    /// Whether the last state update has found this master still waiting after its start, in versions where it must not
    /// vote then (DV-42).
    is_silent_after_start: bool,
    /// The last time that this node reached only a minority of masters, in Unix ms; 0 if never (ST-7).
    last_minority: i64,
    /// The number of cluster cron runs so far (CR-1).
    cron_iteration: u64,
    /// The last emitted reason for not starting an election; avoids repeated events.
    told_cannot_failover: Option<Discriminant<CannotFailover>>,
    /// The last emitted reason for not migrating to an orphaned master; avoids repeated events.
    told_no_migration: Option<Discriminant<NoMigration>>,
    /// The last emitted reason why the cluster state stays fail; avoids repeated events.
    told_hold: Option<StateHold>,
    /// Cached counts of orphaned masters, valid until the topology changes.
    orphans: Orphans,
    /// Cached counts for the cluster state, valid until the topology changes.
    coverage: state::Coverage,
    /// The lines of the last nodes.conf, from which the next one is made.
    saved_lines: nodes_conf::SavedLines,
    /// Slots that my shard has lost in this turn. Clients are unsubscribed from the shard channels in these slots.
    lost_slots: Option<SlotSet>,
    /// The shard of each node, for versions that know shard ids (DV-1).
    shards: Shards,
    /// The secret of the cluster, for versions that have one (DV-2).
    secret: Option<NodeId>,
    /// My node name, client address and availability zone, if the settings have any (DV-109).
    names: Option<Arc<AnnouncedNames>>,
}

impl Cluster {
    /// The state of a node that knows only itself.
    pub(crate) fn new(
        settings: Arc<Settings>,
        behaviour: Behaviour,
        now_ms: i64,
        me: NodeIx,
        flags: NodeFlags,
    ) -> Cluster {
        Cluster {
            heartbeats: HeartbeatSettings::of(&settings),
            names: AnnouncedNames::from_settings(&settings, behaviour.version),
            settings,
            behaviour,
            view: View::new(me, flags | behaviour.version.announced_flags(), AddressIx::BLANK, now_ms),
            links: Links::default(),
            slots: SlotTable::new(),
            current_epoch: Epoch::ZERO,
            last_vote_epoch: Epoch::ZERO,
            state_ok: false,
            size: u32::from(!behaviour.has(Change::SizeStartsAtZero)),
            banned: LiteMap::new(),
            pfail_count: 0,
            candidacy: Candidacy::default(),
            manual_failover: ManualFailover::default(),
            counts: MessageCounts::default(),
            deferred: Deferred::default(),
            first_state_update: None,
            is_silent_after_start: false,
            last_minority: 0,
            cron_iteration: 0,
            told_cannot_failover: None,
            told_no_migration: None,
            told_hold: None,
            announced: None,
            orphans: Orphans::default(),
            coverage: state::Coverage::default(),
            saved_lines: nodes_conf::SavedLines::default(),
            lost_slots: None,
            shards: Shards::default(),
            secret: None,
            debug: debug::DebugSwitches::default(),
            slot_usage: BTreeMap::new(),
        }
    }

    /// Replaces this part's copy of the settings.
    pub(crate) fn set_settings(&mut self, settings: &Arc<Settings>) {
        self.settings = Arc::clone(settings);
        self.heartbeats = HeartbeatSettings::of(settings);
        self.names = AnnouncedNames::from_settings(settings, self.behaviour.version);
    }

    /// Whether a safeguard of the protocol is active. A run can switch safeguards off to show what they prevent.
    #[inline]
    fn keeps(&self, rule: Rule) -> bool {
        self.behaviour.keeps(rule)
    }

    /// Whether this node's version has the given change from Redis 7.0.15.
    #[inline]
    fn has(&self, change: Change) -> bool {
        self.behaviour.has(change)
    }

    /// The safeguards that this node runs without.
    pub(crate) fn missing_rules(&self) -> RuleSet {
        self.behaviour.without
    }

    /// This node's interned ID.
    pub(crate) fn me(&self) -> NodeIx {
        self.view.me()
    }

    /// When the ban of a forgotten id ends, in Unix seconds (GS-14, DV-3).
    pub(crate) fn ban_end_s(&self, id: NodeId) -> Option<i64> {
        self.banned.get(&id).copied()
    }

    /// Whether `cluster_state` is ok on this node (CS-3).
    pub(crate) fn is_up(&self) -> bool {
        self.state_ok
    }

    /// The number of masters with slots, as of the last state update (CS-4).
    pub(crate) fn size(&self) -> u32 {
        self.size
    }

    /// `currentEpoch` (CS-1).
    pub(crate) fn current_epoch(&self) -> Epoch {
        self.current_epoch
    }

    /// `lastVoteEpoch` (CS-2).
    pub(crate) fn last_vote_epoch(&self) -> Epoch {
        self.last_vote_epoch
    }

    /// All known nodes, including myself, in table order.
    pub(crate) fn nodes(&self) -> &[NodeIx] {
        self.view.order()
    }

    /// Whether the node is in the table.
    pub(crate) fn knows(&self, node: NodeIx) -> bool {
        self.view.knows(node)
    }

    /// The flags of a node in the table.
    pub(crate) fn flags(&self, node: NodeIx) -> NodeFlags {
        self.view.flags(node)
    }

    /// A known node's interned address, which the registry resolves.
    pub(crate) fn address(&self, node: NodeIx) -> AddressIx {
        self.view.address(node)
    }

    /// A copy of a node's record for observers; `None` if the node is unknown.
    pub(crate) fn peer_view(&self, node: NodeIx) -> Option<PeerView> {
        let peer = self.view.get(node)?;
        Some(PeerView {
            flags: self.view.flags(node),
            config_epoch: peer.config_epoch,
            slots: peer.slots.clone(),
            master: peer.master,
            address: self.view.address(node),
            link: peer.link().is_some(),
        })
    }

    /// The flags of each node with slots.
    pub(crate) fn slot_owner_flags(&self) -> Vec<NodeFlags> {
        let mut all = Vec::with_capacity(self.size as usize);
        all.extend(self.view.slot_owners().map(|(_, flags)| flags));
        all
    }

    pub(crate) fn visit_masters_with_slots(&self, visit: &mut dyn FnMut(NodeIx, Epoch, &SlotSet)) {
        for (node, _) in self.view.slot_owners().filter(|(_, flags)| flags.any(NodeFlags::MASTER)) {
            let peer = self.view.peer(node);
            visit(node, peer.config_epoch, &peer.slots);
        }
    }

    /// The nodes whose records name this master. Its own list may have a stale one too.
    pub(crate) fn nodes_following(&self, master: NodeIx) -> Vec<NodeIx> {
        let listed = self.view.get(master).into_iter().flat_map(|peer| &peer.details().replicas);
        listed
            .copied()
            .filter(|node| self.view.get(*node).is_some_and(|it| it.master == Some(master)))
            .collect()
    }

    /// When the oldest unanswered PING to a node was sent, in Unix ms (ND-8).
    pub(crate) fn ping_sent_ms(&self, node: NodeIx) -> Option<i64> {
        self.view.get(node).map(|peer| peer.ping_sent()).filter(|sent| *sent != 0)
    }

    /// When I read the last PONG of a node, in Unix ms (PK-13). A whole second is left out, because such a time may have
    /// come from gossip (GS-9).
    pub(crate) fn pong_read_ms(&self, node: NodeIx) -> Option<i64> {
        if !self.view.knows(node) {
            return None;
        }
        let received_ms = self.view.pong_received(node);
        (received_ms % 1000 != 0).then_some(received_ms)
    }

    /// When the last packet from a node arrived, in Unix ms (ND-10).
    pub(crate) fn data_received_ms(&self, node: NodeIx) -> Option<i64> {
        self.view.get(node).map(|peer| peer.data_received).filter(|received| *received != 0)
    }

    /// The masters that have sent a failure report about a node (ND-19).
    pub(crate) fn reporters(&self, node: NodeIx) -> Vec<NodeIx> {
        self.view.reports().about(node).map(|(reporter, _)| reporter).collect()
    }

    /// The state of my current or last election, for observers (CS-9, CS-10).
    pub(crate) fn candidacy_view(&self) -> Option<CandidacyView> {
        let Candidacy { time, votes, sent, rank, epoch, .. } = self.candidacy;
        (time != 0).then_some(CandidacyView { due_ms: time, rank, asked: sent, votes, epoch })
    }

    /// The owner of a slot.
    pub(crate) fn owner_of(&self, slot: Slot) -> Option<NodeIx> {
        self.slots.owner(slot)
    }

    /// The first of `slots` that `owner` does not own in my slot table.
    pub(crate) fn stray_slot(&self, slots: &SlotSet, owner: NodeIx) -> Option<Slot> {
        self.slots.first_not_owned_by(slots, owner)
    }

    /// Whether this node has slots.
    pub(crate) fn has_own_slots(&self) -> bool {
        self.view.has_slots(self.me())
    }

    /// How many slots have an owner.
    pub(crate) fn assigned_slots(&self) -> u16 {
        self.slots.assigned()
    }

    /// The migrating slots, each with its target (CS-6).
    pub(crate) fn migrating(&self) -> &BTreeMap<Slot, NodeIx> {
        &self.slots.migrating
    }

    /// The importing slots, each with its source (CS-6).
    pub(crate) fn importing(&self) -> &BTreeMap<Slot, NodeIx> {
        &self.slots.importing
    }

    /// Whether a manual failover is in progress, with this node as its master or its replica.
    pub(crate) fn is_in_manual_failover(&self) -> bool {
        self.manual_failover.in_progress()
    }

    /// Whether any work is deferred to the end of the turn.
    #[inline]
    pub(crate) fn has_deferred(&self) -> bool {
        self.deferred.any()
    }

    /// Whether the cluster has no work for the end of the turn.
    pub(crate) fn is_idle(&self) -> bool {
        !self.has_deferred() && self.lost_slots.is_none()
    }

    /// CONFIG RESETSTAT: resets the counters of SLOT-STATS, and in some versions those of CLUSTER INFO (DV-118).
    pub(crate) fn reset_statistics(&mut self) {
        self.slot_usage.clear();
        if self.has(Change::BusStatisticsAreReset) {
            self.counts = MessageCounts::default();
        }
    }

    /// Shuffles the node table, so that each node iterates over its peers in a different order (ND-23).
    pub(crate) fn shuffle(&mut self, chance: &mut dyn Chance) {
        self.view.shuffle(|bound| chance.below(bound));
    }

    /// Returns the number of items recounted. `size` and `pfail_count` are no caches: they lag as on a real server.
    pub(crate) fn assert_bookkeeping(&self, registry: &Registry) -> usize {
        self.view.assert_bookkeeping(registry);
        self.links.assert_bookkeeping(&self.view);
        self.shards.assert_bookkeeping();
        self.assert_cached_orphans();
        self.assert_cached_coverage();
        self.assert_cached_settings(registry);
        // Each node has a record and two links.
        3 * self.view.order().len() + self.slots.assert_bookkeeping(&self.view)
    }
}

impl Cluster {
    /// The node timeout in ms (CF-3).
    fn node_timeout(&self) -> i64 {
        self.settings.cluster_node_timeout
    }

    /// The clock with the time that this version has cached (CK-2, DV-124).
    #[inline]
    fn cached_clock(&self, clock: Clock) -> Clock {
        let is_fresh = self.has(Change::TimeIsCachedEachTurn);
        Clock { cached_ms: if is_fresh { clock.now_ms } else { clock.cached_ms }, ..clock }
    }

    /// Whether I am a master.
    pub(crate) fn am_master(&self) -> bool {
        self.view.flags(self.me()).any(NodeFlags::MASTER)
    }

    /// My master, if I am a replica and know it.
    pub(crate) fn my_master(&self) -> Option<NodeIx> {
        self.view.peer(self.me()).master
    }

    /// The master of my shard: myself, or my master if I am a replica (SO-1).
    fn shard_master(&self) -> Option<NodeIx> {
        if self.am_master() { Some(self.me()) } else { self.my_master() }
    }

    /// Whether the node is a master in my view.
    fn is_master(&self, node: NodeIx) -> bool {
        self.view.flags(node).any(NodeFlags::MASTER)
    }

    /// Whether the node is FAIL in my view.
    pub(crate) fn has_failed(&self, node: NodeIx) -> bool {
        self.view.flags(node).any(NodeFlags::FAIL)
    }

    /// My node table.
    pub(crate) fn view(&self) -> &View {
        &self.view
    }

    /// How many slots the node has in my view.
    fn slot_count(&self, node: NodeIx) -> u16 {
        self.view.peer(node).slots.len()
    }

    /// The number of votes or failure reports that make a majority of the masters with slots. If `rule` is switched
    /// off, half of them is enough (FD-6, EL-11, ST-5).
    fn quorum(&self, rule: Rule) -> u32 {
        if self.keeps(rule) { self.size / 2 + 1 } else { (self.size / 2).max(1) }
    }
}
