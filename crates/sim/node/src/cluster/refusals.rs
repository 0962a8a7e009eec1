//! Refused votes as messages: the voter says no, and a candidate that can no longer win starts again.
//!
//! Rule: DV-137. Without these messages, a candidate learns of a split vote only when its election times out.

use rcsim_observe::reason::{CannotFailover, VoteDenied};
use rcsim_protocol::bus::{Body, Header, Refusal};
use rcsim_protocol::{Change, NodeFlags, NodeIx, Rule};

use crate::cluster::Cluster;
use crate::cluster::election::Candidacy;
use crate::context::Context;

/// What a voter has answered in my present election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ballot {
    Open,
    Granted,
    Refused,
}

impl Cluster {
    /// The message that tells a candidate why I refuse, if both of us know that kind.
    pub(super) fn refusal_for(&self, candidate: NodeIx, request: &Header, why: VoteDenied) -> Option<Body> {
        let refusal = Refusal { epoch: request.current_epoch, reason: reason_on_the_wire(why)? };
        let is_understood =
            self.has(Change::RefusalsAreSent) && self.view.flags(candidate).any(NodeFlags::HEARS_REFUSALS);
        is_understood.then_some(Body::AuthNack(refusal))
    }

    /// Notes a voter's refusal of my present election. One that a new election would get again is not worth counting.
    pub(super) fn count_refusal(&mut self, voter: NodeIx, refusal: Refusal) {
        let is_for_me = self.candidacy.is_waiting_for_votes() && refusal.epoch == self.candidacy.epoch;
        let may_answer = self.is_master(voter)
            && self.slot_count(voter) > 0
            && self.view.ballot_of(voter) == Ballot::Open
            && !self.has_failed(voter);
        if self.has(Change::RefusalsAreSent) && is_for_me && may_answer && refusal.is_about_this_election() {
            self.view.peer_mut(voter).details_mut().ballot = Ballot::Refused;
            self.deferred.update_state = true;
        }
    }

    /// Ends my election if a voter has refused, and too few are left for a majority. The next one is scheduled at once.
    pub(super) fn abandon_lost_election(&mut self, cx: &mut Context<'_>) {
        if !self.has(Change::RefusalsAreSent) || !self.candidacy.is_waiting_for_votes() {
            return;
        }
        let mut refused = 0;
        let mut silent = 0;
        for (voter, flags) in self.view.slot_owners().filter(|(_, flags)| flags.any(NodeFlags::MASTER)) {
            refused += u32::from(self.view.ballot_of(voter) == Ballot::Refused);
            silent += u32::from(self.view.ballot_of(voter) == Ballot::Open && flags.any(NodeFlags::FAIL));
        }
        if refused > 0 && self.size.saturating_sub(refused + silent) < self.quorum(Rule::MajorityElects) {
            self.emit_cannot_failover(CannotFailover::Refused, cx);
            self.candidacy.time = 0;
            self.deferred.handle_failover = true;
        }
    }
}

impl Candidacy {
    /// Whether I have asked for votes, and have not ended that election since.
    pub(super) fn is_waiting_for_votes(&self) -> bool {
        self.time != 0 && self.sent
    }
}

/// `None` if the voter stays silent.
fn reason_on_the_wire(why: VoteDenied) -> Option<u8> {
    match why {
        VoteDenied::Starting => Some(Refusal::STARTING),
        VoteDenied::OldEpoch { .. } => Some(Refusal::OLD_EPOCH),
        VoteDenied::AlreadyVoted { .. } => Some(Refusal::ALREADY_VOTED),
        VoteDenied::RequesterIsMaster => Some(Refusal::REQUESTER_IS_MASTER),
        VoteDenied::UnknownMaster => Some(Refusal::UNKNOWN_MASTER),
        VoteDenied::MasterUp => Some(Refusal::MASTER_UP),
        VoteDenied::SlotEpoch { .. } => Some(Refusal::STALE_SLOTS),
        _ => None,
    }
}
