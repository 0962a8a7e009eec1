//! Asks a test's [`ElectionHooks`](rcsim_protocol::ElectionHooks) for the decisions that they replace. Without hooks, each
//! function returns the stock decision and takes no random number.

use core::time::Duration;

use rcsim_observe::reason::VoteDenied;
use rcsim_protocol::bus::Header;
use rcsim_protocol::election_hooks::{Candidate, Electorate, Random, VoteRequest};
use rcsim_protocol::{NodeIx, Offset};

use crate::cluster::Cluster;
use crate::context::Context;

/// A longer delay counts as this one, so that it can be added to a time.
const LONGEST_DELAY: Duration = Duration::from_secs(365 * 24 * 3600);

/// A replica's election delay in ms, given the one that the real server has chosen.
pub(super) fn delay_ms(
    stock_ms: i64,
    rank: u32,
    offset: Offset,
    timeout_ms: i64,
    cx: &mut Context<'_>,
) -> i64 {
    let Some(hooks) = cx.hooks else { return stock_ms };
    let candidate = Candidate {
        rank,
        offset,
        node_timeout: Duration::from_millis(timeout_ms.unsigned_abs()),
        stock_delay: Duration::from_millis(stock_ms.unsigned_abs()),
    };
    let delay = hooks.decide_delay(&candidate, &mut Random::new(&mut |bound| cx.chance.below(bound)));
    delay.min(LONGEST_DELAY).as_millis() as i64
}

/// The number of votes that a candidate needs (EL-11).
pub(super) fn needed_votes(electorate: &Electorate, cx: &mut Context<'_>) -> u32 {
    let Some(hooks) = cx.hooks else { return electorate.stock_quorum };
    hooks.decide_quorum(electorate, &mut Random::new(&mut |bound| cx.chance.below(bound)))
}

impl Cluster {
    /// My answer to a vote request, given that of the real server: the master to replace, or the reason for a refusal.
    pub(super) fn hooked_vote(
        &self,
        stock: Result<NodeIx, VoteDenied>,
        candidate: NodeIx,
        request: &Header,
        cx: &mut Context<'_>,
    ) -> Result<NodeIx, VoteDenied> {
        let Some(hooks) = cx.hooks else { return stock };
        // No decision can make a voter of another node, or elect a node that replaces nobody.
        let Some(master) = self.view.peer(candidate).master else { return stock };
        if matches!(stock, Err(VoteDenied::NoVoter | VoteDenied::RequesterIsMaster)) {
            return stock;
        }

        let replicas = &self.view.peer(master).details().replicas;
        let offsets = replicas.iter().map(|replica| self.view.peer(*replica).repl_offset);
        let facts = VoteRequest {
            epoch: request.current_epoch,
            current_epoch: self.current_epoch,
            last_vote_epoch: self.last_vote_epoch,
            offset: request.offset,
            best_offset: offsets.fold(request.offset, Offset::max),
            has_master_failed: self.has_failed(master),
            is_forced: request.force_ack,
            stock_grants: stock.is_ok(),
        };
        if hooks.decide_vote(&facts, &mut Random::new(&mut |bound| cx.chance.below(bound))) {
            Ok(master)
        } else {
            stock.and(Err(VoteDenied::Hook))
        }
    }
}
