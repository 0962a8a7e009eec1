//! Tracks vote requests and those that were refused because the voter had already voted: the evidence for W-EL-06,
//! W-EL-07 and W-X-21.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_protocol::{Change, Epoch, Gather, NodeIx, Version};

use crate::known;

#[derive(Clone, Copy)]
struct VoteRequest {
    at_ns: u64,
    outvoted: bool,
    version: Version,
}

/// The vote requests, by candidate and epoch.
#[derive(Clone, Default)]
pub(super) struct VoteRequests(LiteMap<(NodeIx, Epoch), VoteRequest>);

impl VoteRequests {
    pub(super) fn note(&mut self, candidate: NodeIx, epoch: Epoch, at_ns: u64, version: Version) {
        self.0.insert((candidate, epoch), VoteRequest { at_ns, outvoted: false, version });
    }

    /// Notes that a voter refused the candidate's last request because it had already voted.
    pub(super) fn note_refusal(&mut self, candidate: NodeIx) {
        if let Some((_, last)) = self.0.iter_mut().rfind(|((node, _), _)| *node == candidate) {
            last.outvoted = true;
        }
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// The known weakness by which the candidates of a shard were not elected since a time: in each election of
    /// those that can win, another candidate got the votes.
    pub(super) fn collision(
        &self,
        is_mine: impl Fn(NodeIx) -> bool,
        can_win: impl Fn(NodeIx) -> bool,
        since_ns: u64,
    ) -> Option<&'static str> {
        let all = || self.0.iter().filter(|(_, request)| request.at_ns >= since_ns);
        let mine: Vec<_> = all().filter(|((candidate, _), _)| is_mine(*candidate)).collect();
        let mut hopeful = mine.iter().filter(|((candidate, _), _)| can_win(*candidate)).peekable();
        if hopeful.peek().is_none() || hopeful.any(|(_, request)| !request.outvoted) {
            return None;
        }
        // A candidate that asks slightly later uses the next epoch, and gets the votes of the nodes that it reaches
        // first.
        let meets = |epoch: Epoch| mine.iter().any(|((_, mine), _)| mine.0.abs_diff(epoch.0) <= 1);
        if all().any(|((candidate, epoch), _)| !is_mine(*candidate) && meets(*epoch)) {
            return Some(known::SHARDS_COLLIDE);
        }
        let candidates: BTreeSet<NodeIx> = mine.iter().map(|((candidate, _), _)| *candidate).gather();
        let ranks_differ = mine.iter().all(|(_, request)| request.version.has(Change::SmallerIdBreaksTies));
        (candidates.len() > 1).then_some(if ranks_differ {
            known::RANK_ONLY_DELAYS
        } else {
            known::SIBLINGS_COLLIDE
        })
    }
}
