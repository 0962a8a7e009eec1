//! The context that a node borrows for one input: the time, interned names, random numbers, and a list for its effects.

use std::num::NonZeroI64;

use rcsim_observe::Event;
use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{ElectionHooks, NodeAddress, NodeId, NodeIx, Registry};

use crate::cluster::link::LinkId;
use crate::cluster::view::View;
use crate::effect::{BulkTask, Effect, Effects};

/// The use of a random ID of the cluster protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdPurpose {
    /// This node's own ID.
    Myself,
    /// The ID of this node's new shard.
    Shard,
    /// The secret of the cluster (DV-2).
    Secret,
    /// The temporary ID of the node at this address, during its handshake.
    Handshake(NodeAddress),
}

/// A node's source of random numbers.
///
/// Each random choice of the cluster protocol has a method of its own. A simulation leaves these as they are; a
/// comparison with a real server overrides them with that server's choices.
pub trait Chance {
    /// A uniformly random number below `bound`, which must be at least 1.
    fn below(&mut self, bound: u32) -> u32;
    /// Fills `numbers` with uniformly random numbers below `bound`.
    fn fill_below(&mut self, bound: u32, numbers: &mut [u32]) {
        numbers.fill_with(|| self.below(bound));
    }
    /// 64 random bits.
    fn bits(&mut self) -> u64;

    /// 192 random bits, for an id.
    fn id_bits(&mut self) -> [u64; 3] {
        [self.bits(), self.bits(), self.bits()]
    }

    /// A new random ID.
    fn pick_id(&mut self, _: IdPurpose) -> NodeId {
        NodeId::from_random(self.id_bits())
    }

    /// One of the candidates for the random PING (CR-5).
    fn pick_ping_candidate(&mut self, table: &View) -> NodeIx {
        table.pick_random_node(self)
    }

    /// Fills `nodes` with the indices of candidates for the gossip section of a heartbeat on `link` (GS-2). `is_first` is
    /// false if the same heartbeat has had candidates before.
    fn pick_gossip_candidates(&mut self, table: &View, _link: LinkId, _is_first: bool, nodes: &mut [u32]) {
        table.pick_random_nodes(nodes, self);
    }

    /// The random part of an election delay whose other parts sum to `fixed_ms`; below `bound_ms` (EL-6).
    fn pick_election_jitter_ms(&mut self, _fixed_ms: i64, bound_ms: u32) -> u32 {
        self.below(bound_ms)
    }

    /// Decides the order in which the cron visits these nodes. A real server has the order of a hash table (ND-23).
    fn order_nodes(&mut self, _: &mut [NodeIx]) {}
}

/// A node's two clocks, as in Redis: the current time, and a cached time that lags behind it (CK-1 … CK-5).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Clock {
    /// The current Unix time in ms, read with each input.
    pub(crate) now_ms: i64,
    /// The Unix time in ms at the last cron tick or command (CK-2).
    pub(crate) cached_ms: i64,
    /// The Unix time in ms for all that applications compare with their own clock, if it is set from outside: TTLs, stream
    /// IDs, TIME and the timeouts of blocking reads. A real server has no such clock.
    pub(crate) key_clock_ms: Option<NonZeroI64>,
}

impl Clock {
    /// A clock whose cached time is up to date.
    #[inline]
    pub(crate) fn at(now_ms: i64) -> Clock {
        Clock { now_ms, cached_ms: now_ms, key_clock_ms: None }
    }

    /// The cached time for keys, in Unix ms.
    #[inline]
    pub(crate) fn key_ms(&self) -> i64 {
        self.key_ms_or(self.cached_ms)
    }

    /// The time for keys where the server reads this time of its own.
    #[inline]
    pub(crate) fn key_ms_or(&self, own_ms: i64) -> i64 {
        self.key_clock_ms.map_or(own_ms, NonZeroI64::get)
    }

    /// The cached time in whole seconds (CK-3).
    pub(crate) fn cached_s(&self) -> i64 {
        self.cached_ms / 1000
    }

    /// The current time in whole seconds (CK-4).
    pub(crate) fn now_s(&self) -> i64 {
        self.now_ms / 1000
    }
}

/// The usual size of a snapshot's pieces, in bytes. Even a slow link carries one within `repl-timeout`.
pub const SMALL_PIECE: u64 = 256 * 1024;

/// The environment that a node borrows while it handles one input.
pub struct Context<'a> {
    /// The host's wall clock, in Unix ms. It must be realistic, because a stored time of 0 means "long ago" (CK-6).
    pub now_ms: i64,
    /// The interned node IDs and addresses, shared by all nodes.
    pub registry: &'a mut Registry,
    /// The node's random numbers.
    pub chance: &'a mut dyn Chance,
    /// The list to which the node appends its effects.
    pub effects: &'a mut Effects,
    /// A test's variant of the election, if it has one.
    pub hooks: Option<&'a ElectionHooks>,
    /// A snapshot is produced and sent in pieces of at most this many bytes.
    pub snapshot_piece: u64,
    /// The node's own clocks, which it puts here with each input. Unlike `now_ms`, they ignore a script's TIME.
    pub(crate) clock: Clock,
}

impl<'a> Context<'a> {
    /// The context for one input, or for the start of a process.
    #[inline]
    pub fn new(
        now_ms: i64,
        registry: &'a mut Registry,
        chance: &'a mut dyn Chance,
        effects: &'a mut Effects,
    ) -> Self {
        Context {
            now_ms,
            registry,
            chance,
            effects,
            hooks: None,
            snapshot_piece: SMALL_PIECE,
            clock: Clock::at(now_ms),
        }
    }

    /// Blocks the process for work on bulk, if there is any.
    pub(crate) fn work_on_bulk(&mut self, task: BulkTask, weight: Weight) {
        if !weight.is_zero() {
            self.effects.push(Effect::Bulk(task, weight));
        }
    }

    /// Emits an event that records a decision or a refusal, for checkers and reports.
    pub(crate) fn emit(&mut self, event: Event) {
        self.effects.push(Effect::Event(event));
    }
}
