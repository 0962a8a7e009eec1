//! Finds elections that compete for the same votes.

use std::collections::VecDeque;

use rcsim_observe::impact::CompetingElections;
use rcsim_observe::{Place, WorldView};
use rcsim_protocol::{Epoch, NodeIx};

/// The random part of the election delay, in ns. Elections within this time could have begun together.
const RANDOM_DELAY_NS: u64 = 500_000_000;
/// Fewer elections collide so rarely that they count only if they did.
const SEVERAL: usize = 3;

#[derive(Clone, Debug, Default)]
pub(super) struct ElectionLog {
    /// The latest election of each shard within the random delay: its start, the failed master, and its epoch.
    recent: VecDeque<(u64, NodeIx, Epoch)>,
    largest: Option<CompetingElections>,
}

impl ElectionLog {
    pub(super) fn note_start(&mut self, candidate: Place, epoch: Epoch, view: &dyn WorldView) {
        let Some(master) = view.node(candidate).and_then(|node| node.peer(node.me())?.master) else { return };
        let now_ns = view.now_ns();
        self.recent.retain(|(at_ns, other, _)| now_ns <= at_ns + RANDOM_DELAY_NS && *other != master);
        let collides = self.recent.iter().any(|(.., other)| *other == epoch);
        self.recent.push_back((now_ns, master, epoch));
        let shards = self.recent.len() as u64;
        if (collides || self.recent.len() >= SEVERAL) && self.largest.is_none_or(|it| it.shards < shards) {
            self.largest = Some(CompetingElections::new(shards, self.recent[0].0, now_ns));
        }
    }

    pub(super) fn largest(&self) -> Option<CompetingElections> {
        self.largest
    }
}
