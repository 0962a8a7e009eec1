//! The three decisions of an election that a Rust test can replace, and the facts that its code gets for each.

use core::time::Duration;
use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use crate::{Epoch, Offset};

type Hook<Facts, Decision> = Option<Arc<dyn Fn(&Facts, &mut Random<'_>) -> Decision + Send + Sync>>;

/// Your own variant of the election. A decision without a hook stays that of the real server.
///
/// A hook must depend only on its arguments, or a seed no longer repeats its run.
#[derive(Clone, Default)]
#[must_use]
pub struct ElectionHooks {
    delay: Hook<Candidate, Duration>,
    quorum: Hook<Electorate, u32>,
    vote: Hook<VoteRequest, bool>,
}

/// What a replica knows when its master has been marked FAIL.
#[derive(Clone, Copy, Debug)]
pub struct Candidate {
    /// The number of its master's other replicas that go first, because they have more data.
    pub rank: u32,
    /// Its replication offset.
    pub offset: Offset,
    /// Its `cluster-node-timeout`.
    pub node_timeout: Duration,
    /// The delay that the real server would choose, with its random part.
    pub stock_delay: Duration,
}

/// What a candidate knows when it counts its votes.
#[derive(Clone, Copy, Debug)]
pub struct Electorate {
    /// The number of masters with slots, including the failed ones.
    pub masters: u32,
    /// The number of votes that the real server would need.
    pub stock_quorum: u32,
}

/// What a master with slots knows when a replica asks for its vote.
#[derive(Clone, Copy, Debug)]
pub struct VoteRequest {
    /// The epoch of the election.
    pub epoch: Epoch,
    /// The greatest epoch that the voter has heard of.
    pub current_epoch: Epoch,
    /// The epoch of the voter's last vote.
    pub last_vote_epoch: Epoch,
    /// The candidate's replication offset.
    pub offset: Offset,
    /// The greatest offset that the voter has heard from any replica of the candidate's master.
    pub best_offset: Offset,
    /// Whether the voter has marked the candidate's master FAIL.
    pub has_master_failed: bool,
    /// Whether the candidate asks to be elected even if its master is up, as in a manual failover.
    pub is_forced: bool,
    /// Whether the real server would grant the vote.
    pub stock_grants: bool,
}

/// The random numbers of the node that decides. They come from the seed of the run.
pub struct Random<'a>(&'a mut dyn FnMut(u32) -> u32);

/// Which decisions have a hook.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplacedDecisions {
    /// A candidate's delay.
    pub delay: bool,
    /// The number of votes that a candidate needs.
    pub quorum: bool,
    /// A voter's decision.
    pub vote: bool,
}

impl ElectionHooks {
    /// The stock election, to which you add hooks.
    pub fn new() -> ElectionHooks {
        ElectionHooks::default()
    }

    /// Decides how long a replica waits before it asks for votes, in whole milliseconds. It is asked again for each new
    /// election, but not in a manual failover. If its rank changes while it waits, the start moves as in the real server.
    pub fn delay(
        self,
        hook: impl Fn(&Candidate, &mut Random<'_>) -> Duration + Send + Sync + 'static,
    ) -> ElectionHooks {
        ElectionHooks { delay: Some(Arc::new(hook)), ..self }
    }

    /// Decides how many votes a candidate needs. The majority for marking a node FAIL does not change.
    pub fn quorum(
        self,
        hook: impl Fn(&Electorate, &mut Random<'_>) -> u32 + Send + Sync + 'static,
    ) -> ElectionHooks {
        ElectionHooks { quorum: Some(Arc::new(hook)), ..self }
    }

    /// Decides whether a master grants its vote.
    pub fn vote(
        self,
        hook: impl Fn(&VoteRequest, &mut Random<'_>) -> bool + Send + Sync + 'static,
    ) -> ElectionHooks {
        ElectionHooks { vote: Some(Arc::new(hook)), ..self }
    }

    /// Which decisions have a hook.
    pub fn replaced(&self) -> ReplacedDecisions {
        ReplacedDecisions {
            delay: self.delay.is_some(),
            quorum: self.quorum.is_some(),
            vote: self.vote.is_some(),
        }
    }

    /// The delay of this candidate.
    pub fn decide_delay(&self, candidate: &Candidate, random: &mut Random<'_>) -> Duration {
        self.delay.as_ref().map_or(candidate.stock_delay, |hook| hook(candidate, random))
    }

    /// The number of votes that a candidate needs.
    pub fn decide_quorum(&self, electorate: &Electorate, random: &mut Random<'_>) -> u32 {
        self.quorum.as_ref().map_or(electorate.stock_quorum, |hook| hook(electorate, random))
    }

    /// Whether this request gets the vote.
    pub fn decide_vote(&self, request: &VoteRequest, random: &mut Random<'_>) -> bool {
        self.vote.as_ref().map_or(request.stock_grants, |hook| hook(request, random))
    }
}

impl<'a> Random<'a> {
    /// `below` returns a random number below its argument.
    pub fn new(below: &'a mut dyn FnMut(u32) -> u32) -> Random<'a> {
        Random(below)
    }

    /// A random number from 0 to `bound - 1`; 0 if `bound` is 0.
    pub fn below(&mut self, bound: u32) -> u32 {
        (self.0)(bound.max(1))
    }
}

/// Code cannot be compared, so hooks are equal only to their own copies.
impl PartialEq for ElectionHooks {
    fn eq(&self, other: &ElectionHooks) -> bool {
        is_same(&self.delay, &other.delay)
            && is_same(&self.quorum, &other.quorum)
            && is_same(&self.vote, &other.vote)
    }
}

impl Eq for ElectionHooks {}

// Hooks have no state that a panic could leave half changed, and a scenario should stay usable in `catch_unwind`.
impl UnwindSafe for ElectionHooks {}
impl RefUnwindSafe for ElectionHooks {}

impl fmt::Debug for ElectionHooks {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("ElectionHooks").field(&self.replaced()).finish()
    }
}

fn is_same<Facts, Decision>(one: &Hook<Facts, Decision>, other: &Hook<Facts, Decision>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => Arc::ptr_eq(one, other),
        _ => one.is_none() && other.is_none(),
    }
}
