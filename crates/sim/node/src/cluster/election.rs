//! The candidate's side of an election: when a replica asks for votes, and when it has won.
//!
//! A replica whose master is flagged FAIL waits for a delay that grows with its rank, so that the replica with the most
//! data usually asks first. It then raises the epoch and asks every node for a `vote`. With the votes of a majority of the
//! masters it goes on to its `promotion`. `advance_election` takes whichever step is due.
//!
//! Rules: EL-1 … EL-5, EL-8 … EL-13, EL-21 … EL-24, PK-22, DV-19, DV-20, DV-38, DV-48, DV-139, DV-141; the start time is computed in
//! `election_delay`. Two traps of Redis are kept: the election state survives a win, a demotion and a change of master
//! (EL-21), and repeated votes of one voter all count (PK-22).

use rcsim_observe::Event;
use rcsim_observe::reason::{CannotFailover, Ignored, PromotionCause};
use rcsim_protocol::bus::{Body, Header};
use rcsim_protocol::election_hooks::Electorate;
use rcsim_protocol::settings::NoFailover;
use rcsim_protocol::{Change, Epoch, NodeIx, Offset, Rule};

use super::refusals::Ballot;
use crate::cluster::{Cluster, ClusterHost, DataView, hooks};
use crate::context::{Clock, Context};

/// A candidate waits at least this long for votes, in ms (EL-1).
const MIN_AUTH_TIMEOUT_MS: i64 = 2000;

/// The state of this replica's current or last election (CS-9, CS-10).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Candidacy {
    /// `failover_auth_time`: when the election starts or started, in ms.
    pub(crate) time: i64,
    /// `failover_auth_count`: the number of votes received so far.
    pub(crate) votes: u32,
    /// `failover_auth_sent`: whether the vote request has been sent.
    pub(crate) sent: bool,
    /// `failover_auth_rank`: my rank among my master's replicas, where 0 has the most data (EL-10).
    pub(crate) rank: u32,
    /// My master's rank among all failed masters (DV-17).
    pub(crate) failed_rank: u32,
    /// `failover_auth_epoch`: the epoch of the election.
    pub(crate) epoch: Epoch,
    /// Whether a hook has changed the delay, which the best replica may then not skip.
    pub(crate) has_own_delay: bool,
}

impl Cluster {
    /// Advances the election if my master has failed or a manual failover is ready. Runs every 100 ms, and when a vote
    /// or an offset arrives.
    #[inline]
    pub(super) fn handle_replica_failover(&mut self, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        self.deferred.handle_failover = false;
        let manual = self.manual_failover.can_start();
        if let Some(master) = self.master_needing_failover(manual) {
            self.advance_election(master, manual, host, cx);
        }
    }

    /// Takes the next step of the election, or emits the reason why there is none. The checks are in the order of the
    /// rule book, because the first that fails is the reported reason (EL-2 … EL-11).
    #[inline(never)]
    fn advance_election(
        &mut self,
        master: NodeIx,
        manual: bool,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        let no_failover = if manual { NoFailover::No } else { self.settings.cluster_replica_no_failover };
        if no_failover == NoFailover::Yes {
            return self.emit_cannot_failover(CannotFailover::NoFailover, cx);
        }
        if self.slot_count(master) == 0 && !self.has(Change::SlotlessMasterReplaced) {
            return self.emit_cannot_failover(CannotFailover::MasterWithoutSlots, cx);
        }
        if let Some(why) = self.check_data_age(host.data(), cx.clock)
            && !manual
        {
            return self.emit_cannot_failover(why, cx);
        }
        if no_failover == NoFailover::IfEmpty && host.data().replica_offset() == Offset::ZERO {
            return self.emit_cannot_failover(CannotFailover::NoData, cx);
        }
        // There is no state for "no election". The start time of the last one, at first 0, is simply long ago (EL-6).
        let mut auth_age = cx.now_ms - self.candidacy.time;
        if auth_age > self.retry_time() {
            let at_once = self.schedule_election(master, host.data(), cx);
            let is_prompt = self.manual_failover.in_progress() && self.has(Change::ManualElectionIsPrompt);
            if !at_once && !is_prompt {
                return;
            }
            auth_age = 0;
        }
        // While I wait, another replica may announce more data than I have, and must then get its turn first (EL-7).
        let waits = !self.candidacy.sent && !self.manual_failover.in_progress();
        if waits && self.keeps(Rule::RankIsKeptUpToDate) {
            self.adjust_election_time(master, host.data(), cx);
        }
        if cx.now_ms < self.candidacy.time {
            self.emit_cannot_failover(CannotFailover::WaitingDelay, cx);
        } else if self.keeps(Rule::CandidacyExpires) && auth_age > self.auth_timeout() {
            self.emit_cannot_failover(CannotFailover::Expired, cx);
        } else if !self.candidacy.sent {
            self.ask_for_votes(master, manual, host.data(), cx);
        } else {
            self.check_votes(manual, host, cx);
        }
    }

    fn check_votes(&mut self, manual: bool, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        let electorate = Electorate { masters: self.size, stock_quorum: self.quorum(Rule::MajorityElects) };
        let needed = hooks::needed_votes(&electorate, cx);
        if self.candidacy.votes >= needed {
            self.win_election(needed, manual, host, cx);
        } else {
            self.emit_cannot_failover(CannotFailover::WaitingVotes, cx);
        }
    }

    /// Takes the election's epoch and promotes this replica, after a majority has voted for it (EL-11, EL-18).
    fn win_election(&mut self, needed: u32, manual: bool, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        let epoch = self.candidacy.epoch;
        let votes = self.candidacy.votes;
        cx.emit(Event::ElectionWon { epoch, votes, needed });
        // The higher config epoch is what makes every node prefer my claim to that of the old master (EL-20).
        if self.config_epoch() < epoch && self.keeps(Rule::WinnerTakesElectedEpoch) {
            self.set_config_epoch(epoch, rcsim_observe::reason::EpochCause::Election, cx);
        }
        let cause = if manual { PromotionCause::ManualFailover } else { PromotionCause::Election };
        self.promote(cause, host, cx);
    }

    /// Returns how long a candidate waits for votes, in ms (EL-1).
    pub(super) fn auth_timeout(&self) -> i64 {
        (2 * self.node_timeout()).max(MIN_AUTH_TIMEOUT_MS)
    }

    /// Returns the time from the start of an election until the next may be scheduled, in ms (EL-1).
    pub(super) fn retry_time(&self) -> i64 {
        if self.keeps(Rule::ElectionsArePaced) { 2 * self.auth_timeout() } else { self.auth_timeout() }
    }

    /// Returns my master if it is flagged FAIL or a manual failover is ready (EL-2).
    #[inline]
    fn master_needing_failover(&mut self, manual: bool) -> Option<NodeIx> {
        let master = self.my_master()?;
        if self.am_master() {
            return None;
        }
        if !self.has_failed(master) && !manual {
            self.told_cannot_failover = None;
            return None;
        }
        Some(master)
    }

    /// Returns the time since my master was last heard, in ms. One node timeout is deducted if the time exceeds it, because
    /// a master must be silent that long before it can be flagged FAIL (EL-3).
    pub(super) fn data_age(&self, data: &impl DataView, clock: Clock) -> i64 {
        let age = data.master_silence_s(clock) * 1000;
        if age > self.node_timeout() { age - self.node_timeout() } else { age }
    }

    /// Returns the reason for not starting an election if my data is older than `cluster-replica-validity-factor`
    /// allows (EL-5).
    fn check_data_age(&self, data: &impl DataView, clock: Clock) -> Option<CannotFailover> {
        let factor = i64::from(self.settings.cluster_replica_validity_factor);
        let limit_ms = self.settings.repl_ping_replica_period * 1000 + self.node_timeout() * factor;
        let age_ms = self.data_age(data, clock);
        let too_old = self.keeps(Rule::DataAge) && factor != 0 && age_ms > limit_ms;
        too_old.then_some(CannotFailover::DataAge { age_ms, limit_ms })
    }

    /// Takes a new epoch and asks all nodes for a vote (EL-9).
    fn ask_for_votes(&mut self, master: NodeIx, manual: bool, data: &impl DataView, cx: &mut Context<'_>) {
        // A master votes once in each epoch, so only a new epoch can bring new votes.
        if self.keeps(Rule::ElectionTakesNewEpoch) {
            self.current_epoch = self.current_epoch.next();
        }
        self.candidacy.epoch = self.current_epoch;
        cx.emit(Event::ElectionStarted { epoch: self.current_epoch, manual });
        // The best replica may be faster than the FAIL message to the voters (DV-38).
        let is_fresh = !self.has(Change::OnlyFreshFailForces) || self.has_failed_recently(master, cx.clock);
        let force_ack =
            self.manual_failover.in_progress() || (is_fresh && self.is_best_candidate(master, data));
        if self.has(Change::VotesCountOnce) {
            self.view.clear_ballots();
        }
        self.broadcast(Body::AuthRequest, force_ack, data, cx);
        self.candidacy.sent = true;
        if self.keeps(Rule::CandidacyIsSaved) {
            self.deferred.save_durably();
        }
        self.deferred.update_state = true;
    }

    /// Counts a vote if it comes from a master with slots and is not from an older epoch. Duplicates count again
    /// (PK-22), except in later versions (DV-137).
    pub(super) fn count_vote(
        &mut self,
        sender: NodeIx,
        header: &Header,
        cx: &mut Context<'_>,
    ) -> Result<(), Ignored> {
        let voter = self.is_master(sender) && self.slot_count(sender) > 0;
        let in_time = header.current_epoch >= self.candidacy.epoch;
        let of_voters = self.keeps(Rule::VotesComeFromVoters);
        let of_now = self.keeps(Rule::VotesAreOfThisElection);
        if (of_voters && !voter) || (of_now && !in_time) {
            return Err(Ignored::InvalidVote);
        }
        if self.has(Change::VotesCountOnce) {
            if !self.candidacy.is_waiting_for_votes() || self.view.ballot_of(sender) != Ballot::Open {
                return Err(Ignored::InvalidVote);
            }
            self.view.peer_mut(sender).details_mut().ballot = Ballot::Granted;
        }
        self.candidacy.votes += 1;
        // The votes are compared with the quorum at the end of this turn, without waiting for the cron (EL-12).
        self.deferred.handle_failover = true;
        let votes = self.candidacy.votes;
        let epoch = self.candidacy.epoch;
        cx.emit(Event::VoteReceived { from: sender, votes, epoch });
        Ok(())
    }

    /// Clears the election's start time in versions that do so; the next election is then scheduled anew (DV-19).
    pub(super) fn reset_election_time(&mut self) {
        if self.has(Change::StaleElectionsEnd) {
            self.candidacy.time = 0;
        }
    }

    /// Emits the reason not to start an election, if it differs from the last one (EL-13).
    pub(super) fn emit_cannot_failover(&mut self, why: CannotFailover, cx: &mut Context<'_>) {
        let kind = Some(std::mem::discriminant(&why));
        if self.told_cannot_failover != kind {
            self.told_cannot_failover = kind;
            cx.emit(Event::CannotFailover { why });
        }
    }
}
