//! The voter's side of an election: the checks before a master grants its vote.
//!
//! `check_vote_request` lists the checks, and `grant_vote` gives the vote. In most versions no message says
//! "refused", so the candidate learns of it only when its election times out; `refusals` has the exception.
//!
//! Rules: EL-14 … EL-17, DV-41 … DV-43. A master votes once per epoch, and syncs the vote to disk before sending it
//! (LP-4; the exception is LP-10). It ignores the candidate's offset, and the master named in the request (EL-15).

use rcsim_observe::Event;
use rcsim_observe::reason::VoteDenied;
use rcsim_protocol::bus::{Body, Header};
use rcsim_protocol::{Change, NodeIx, Rule};

use crate::cluster::{Cluster, DataView};
use crate::context::{Clock, Context};

impl Cluster {
    /// Handles a replica's vote request: grants the vote, or emits the reason for the refusal.
    pub(super) fn process_vote_request(
        &mut self,
        candidate: NodeIx,
        request: &Header,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        let stock = self.check_vote_request(candidate, request, cx.clock);
        match self.hooked_vote(stock, candidate, request, cx) {
            Ok(master) => self.grant_vote(candidate, master, request, data, cx),
            Err(why) => {
                cx.emit(Event::VoteDenied { candidate, why });
                // Some versions tell a candidate with an outdated claim who owns the slot now.
                if let VoteDenied::SlotEpoch { slot, .. } = why
                    && self.has(Change::RefusedLearnOwners)
                    && let Some(owner) = self.slots.owner(slot)
                {
                    self.send_update(candidate, owner, data, cx);
                }
                if let Some(refusal) = self.refusal_for(candidate, request, why) {
                    self.send_to(candidate, refusal, data, cx);
                }
            }
        }
    }

    /// Runs the voter's checks in Redis' order, and returns the master that the candidate may replace (EL-14).
    fn check_vote_request(
        &self,
        candidate: NodeIx,
        request: &Header,
        clock: Clock,
    ) -> Result<NodeIx, VoteDenied> {
        self.check_i_am_a_voter()?;
        self.check_request_epoch(request)?;
        let master = self.check_master_failed(candidate, request)?;
        self.check_no_recent_vote(master, clock)?;
        self.check_slot_claims(request)?;
        Ok(master)
    }

    /// Check 1: only masters with slots vote, and in some versions not right after their start (DV-42).
    fn check_i_am_a_voter(&self) -> Result<(), VoteDenied> {
        let voter = self.am_master() && self.slot_count(self.me()) > 0;
        if !voter && self.keeps(Rule::VotersHaveSlots) {
            return Err(VoteDenied::NoVoter);
        }
        if self.is_silent_after_start
            || (self.first_state_update.is_none() && self.has(Change::StartingMasterIsSilent))
        {
            return Err(VoteDenied::Starting);
        }
        Ok(())
    }

    /// Checks 2 and 3: the request's epoch is not older than mine, and I have not yet voted in it. Since any two majorities
    /// share a voter, this keeps two candidates from winning the same epoch.
    fn check_request_epoch(&self, request: &Header) -> Result<(), VoteDenied> {
        if self.keeps(Rule::NoVoteInThePast) && request.current_epoch < self.current_epoch {
            return Err(VoteDenied::OldEpoch { request: request.current_epoch, current: self.current_epoch });
        }
        // My epoch was already raised to that of the request, when the packet arrived.
        if self.keeps(Rule::OneVotePerEpoch) && self.last_vote_epoch == self.current_epoch {
            return Err(VoteDenied::AlreadyVoted { epoch: self.last_vote_epoch });
        }
        Ok(())
    }

    /// Check 4: the candidate is a replica, and its master is flagged FAIL or the request is forced. Returns that
    /// master.
    fn check_master_failed(&self, candidate: NodeIx, request: &Header) -> Result<NodeIx, VoteDenied> {
        if self.is_master(candidate) {
            return Err(VoteDenied::RequesterIsMaster);
        }
        let master = self.view.peer(candidate).master.ok_or(VoteDenied::UnknownMaster)?;
        let may_be_replaced =
            self.has_failed(master) || request.force_ack || !self.keeps(Rule::MasterHasFailed);
        if may_be_replaced { Ok(master) } else { Err(VoteDenied::MasterUp) }
    }

    /// Check 5: I have not voted for a replica of this master within two node timeouts, which gives the last winner time to
    /// announce itself. This applies to manual failovers too, but not in every version (DV-41).
    fn check_no_recent_vote(&self, master: NodeIx, clock: Clock) -> Result<(), VoteDenied> {
        let throttle = 2 * self.node_timeout();
        let age = clock.now_ms - self.view.peer(master).details().voted_time;
        let is_paced = self.keeps(Rule::OneVotePerShard) && !self.has(Change::ShardsVoteAnyTime);
        let too_soon = is_paced && age < throttle;
        if too_soon { Err(VoteDenied::TooSoon { wait_ms: throttle - age }) } else { Ok(()) }
    }

    /// Check 6: no slot that the candidate claims has an owner with a newer config epoch. Otherwise a replica with an
    /// outdated view could win, and take those slots back with its new epoch.
    fn check_slot_claims(&self, request: &Header) -> Result<(), VoteDenied> {
        if !self.keeps(Rule::NoVoteForOldClaims) {
            return Ok(());
        }
        for run in self.slots.runs(&self.slots.still_claimed(&request.slots)) {
            let owner = run.owner.map_or(request.config_epoch, |node| self.view.peer(node).config_epoch);
            if owner > request.config_epoch {
                return Err(VoteDenied::SlotEpoch { slot: run.first, owner, request: request.config_epoch });
            }
        }
        Ok(())
    }

    /// Records and sends my vote. The vote is spent even if I have no link to the candidate.
    fn grant_vote(
        &mut self,
        candidate: NodeIx,
        master: NodeIx,
        request: &Header,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        self.last_vote_epoch = self.current_epoch;
        self.view.peer_mut(master).details_mut().voted_time = cx.now_ms;
        let answered = self.send_to(candidate, Body::AuthAck, data, cx);
        // The save is deferred, but the vote leaves only after it (LP-4). A voter that forgot its vote in a crash could vote
        // twice in one epoch.
        if self.keeps(Rule::VoteIsDurable) {
            self.deferred.save_durably();
        } else {
            cx.effects.flush();
            self.deferred.save();
        }
        cx.emit(Event::VoteGranted {
            candidate,
            master,
            epoch: self.current_epoch,
            forced: request.force_ack,
            master_failed: self.has_failed(master),
            answered,
        });
    }
}
