//! The context that a node borrows for one input: the time, interned names, random numbers, and a list for its effects.

use rcsim_observe::Event;
use rcsim_protocol::{NodeAddress, NodeId, NodeIx, Registry};

use crate::cluster::link::LinkId;
use crate::cluster::view::View;
use crate::effect::{Effect, Effects};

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
}

impl Context<'_> {
    /// Emits an event that records a decision or a refusal, for checkers and reports.
    pub(crate) fn emit(&mut self, event: Event) {
        self.effects.push(Effect::Event(event));
    }
}
