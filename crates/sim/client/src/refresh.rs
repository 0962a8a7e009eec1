//! Decides when to fetch a new slot map, and from which node.
//!
//! Redirections and errors trigger a refresh in the background, at most once per pause. It asks the nodes of the
//! present map first, starting with a random one, then the seed nodes. Without a map it asks the seed nodes in their
//! order. If a node does not reply, it tries the next.

use std::net::SocketAddr;

use crate::policy::Policy;

/// The minimum pause after a round in which no node had a map, in ns.
const ROUND_NS: u64 = 500_000_000;

/// The state of the background refresh.
#[derive(Clone, Debug, Default)]
pub(crate) struct Refresh {
    /// The minimum time between two maps, in ns.
    pause_ns: u64,
    /// The interval of periodic refreshes, in ns.
    every_ns: Option<u64>,
    /// Whether a refresh that is wanted before `not_before_ns` is dropped.
    drops_early: bool,
    /// Whether a round begins with the first node, instead of a random one.
    is_in_order: bool,
    /// When the next periodic refresh is due, in ns.
    periodic_ns: Option<u64>,
    wanted: bool,
    under_way: bool,
    not_before_ns: u64,
    /// Index of the first node in this round.
    first: usize,
    /// The number of nodes that failed in this round.
    failed: usize,
    /// The node with which a round does not begin.
    avoided: Option<SocketAddr>,
}

impl Refresh {
    pub(crate) fn new(policy: &Policy) -> Refresh {
        Refresh {
            pause_ns: policy.refresh_pause_ns,
            every_ns: policy.refresh_every_ns,
            drops_early: policy.drops_early_refreshes,
            is_in_order: policy.asks_nodes_in_order,
            ..Refresh::default()
        }
    }

    /// Requests a new map.
    pub(crate) fn want(&mut self, now_ns: u64) {
        self.wanted |= !self.drops_early || self.not_before_ns <= now_ns;
    }

    /// Whether a refresh has been requested, and has not ended.
    pub(crate) fn is_wanted(&self) -> bool {
        self.wanted
    }

    /// Notes a node that has failed, so that another one is asked first.
    pub(crate) fn avoid(&mut self, node: SocketAddr) {
        self.avoided = Some(node);
    }

    /// When to ask a node, in ns; `None` if no new map is wanted.
    #[inline]
    pub(crate) fn due_ns(&self) -> Option<u64> {
        match (self.under_way, self.wanted) {
            (true, _) => None,
            (false, true) => Some(self.not_before_ns.min(self.periodic_ns.unwrap_or(u64::MAX))),
            (false, false) => self.periodic_ns,
        }
    }

    /// The node to ask now. `known` are the nodes of the present map. `None` if there is no node at all.
    pub(crate) fn begin(
        &mut self,
        known: &[SocketAddr],
        seeds: &[SocketAddr],
        draw: &mut dyn FnMut(u32) -> u32,
    ) -> Option<SocketAddr> {
        if self.failed == 0 {
            self.first =
                if known.is_empty() || self.is_in_order { 0 } else { draw(known.len() as u32) as usize };
            self.first +=
                usize::from(self.avoided.is_some() && known.get(self.first).copied() == self.avoided);
        }
        let others = seeds.iter().filter(|seed| !known.contains(seed));
        let candidates: Vec<SocketAddr> = known.iter().chain(others).copied().collect();
        if candidates.is_empty() {
            (self.wanted, self.periodic_ns) = (false, None);
            return None;
        }
        self.under_way = true;
        Some(candidates[(self.first + self.failed) % candidates.len()])
    }

    /// Notes that the node has no map or did not reply; `nodes` is the number of candidates. Returns whether all of
    /// them have failed.
    pub(crate) fn failed(&mut self, now_ns: u64, nodes: usize) -> bool {
        (self.under_way, self.wanted, self.periodic_ns) = (false, true, None);
        self.failed += 1;
        if self.failed >= nodes {
            self.failed = 0;
            self.not_before_ns = now_ns + ROUND_NS;
        } else {
            self.not_before_ns = self.not_before_ns.min(now_ns);
        }
        self.failed == 0
    }

    /// Notes that a map arrived.
    pub(crate) fn succeeded(&mut self, now_ns: u64) {
        *self = Refresh {
            not_before_ns: now_ns + self.pause_ns,
            periodic_ns: self.every_ns.map(|every| now_ns + every),
            wanted: false,
            under_way: false,
            failed: 0,
            ..*self
        };
    }
}
