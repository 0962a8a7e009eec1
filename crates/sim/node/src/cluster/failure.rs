//! Failure detection: PFAIL is one node's suspicion, FAIL is the verdict of a majority of masters.
//!
//! Gossip from a master that flags a node becomes a *failure report* about that node. Once I suspect the node myself and
//! the reports make a majority, `mark_failing_if_needed` sets FAIL and tells everyone. The failed master's
//! replicas then begin an `election`.
//!
//! Rules: FD-1 … FD-17, GS-8, DV-5, DV-32, DV-33, DV-39. The cron sets PFAIL (CR-6.6); only this file sets FAIL. A
//! failure report older than twice the node timeout never counts.

use rcsim_observe::Event;
use rcsim_observe::reason::{FailCleared, Ignored};
use rcsim_protocol::bus::Body;
use rcsim_protocol::{Change, NodeFlags, NodeIx, Rule};

use crate::cluster::{Cluster, DataView};
use crate::context::{Clock, Context};

/// A failure report expires after this many node timeouts (FD-4); the FAIL flag of a master with slots stays at least
/// as long (FD-14).
const VALIDITY: i64 = 2;

impl Cluster {
    /// Records a master's failure report about `subject` (GS-8), and checks the quorum for FAIL (FD-6). Some versions
    /// also check the quorum when a non-voting node reports, but do not store that report (DV-5).
    pub(super) fn add_failure_report(
        &mut self,
        subject: NodeIx,
        reporter: NodeIx,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        // Some versions keep no reports about a node that is already FAIL, and round the time of the others up to the next
        // second (DV-33).
        if self.has(Change::ReportsEndOnSeconds) && self.has_failed(subject) {
            return;
        }
        let time = match self.has(Change::ReportsEndOnSeconds) {
            true => (cx.now_ms / 1000 + 1) * 1000,
            false => cx.now_ms,
        };
        if self.has(Change::ReportsComeFromVoters)
            && self.keeps(Rule::MastersReport)
            && !self.counts_as_reporter(reporter)
        {
            return self.mark_failing_if_needed(subject, data, cx);
        }
        if self.view.add_report(subject, reporter, time) {
            cx.emit(Event::FailureReport { subject, reporter });
        }
        self.mark_failing_if_needed(subject, data, cx);
    }

    /// Removes a master's failure report, because its gossip no longer flags `subject` (GS-8, FD-4).
    pub(super) fn remove_failure_report(&mut self, subject: NodeIx, reporter: NodeIx, cx: &mut Context<'_>) {
        if self.keeps(Rule::ReportsAreWithdrawn) && self.view.remove_report(subject, reporter) {
            // The count is not needed, but counting drops the expired reports, which a real server also does here (FD-4).
            self.count_failure_reports(subject, cx.clock);
            cx.emit(Event::FailureReportWithdrawn { subject, reporter });
        }
    }

    /// Counts the failure reports about a node. First drops expired reports (FD-4), and in Valkey 8.1 also reports from
    /// nodes that no longer vote (DV-5).
    pub(super) fn count_failure_reports(&mut self, subject: NodeIx, clock: Clock) -> u32 {
        // Versions that round the time of a report drop it already when it has exactly the maximum age (DV-33).
        let max_age = VALIDITY * self.node_timeout() - i64::from(self.has(Change::ReportsEndOnSeconds));
        if self.keeps(Rule::ReportsExpire) {
            self.view.expire_reports(subject, clock.now_ms - max_age);
        }
        if self.has(Change::DemotedReportersAreDropped) && self.keeps(Rule::MastersReport) {
            self.view.remove_reports_of_demoted(subject);
        }
        self.view.reports().count(subject)
    }

    /// Returns whether a node's failure reports count: it must be a master, and in some versions own slots (DV-5).
    pub(super) fn counts_as_reporter(&self, node: NodeIx) -> bool {
        self.is_master(node) && (self.view.has_slots(node) || !self.has(Change::ReportsComeFromVoters))
    }

    /// Checks the FAIL quorum right after I set PFAIL, in versions that do not wait for the next gossip (DV-32).
    pub(super) fn check_fail_quorum_after_pfail(
        &mut self,
        subject: NodeIx,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        let is_voter = self.am_master() && self.slot_count(self.me()) > 0;
        // In Redis a master without slots does this too, and its own report is the quorum (FD-7).
        let is_quorum_alone = self.size == 1 && self.counts_as_reporter(self.me());
        if (is_quorum_alone && self.has(Change::OnlyVoterFailsAlone))
            || (is_voter && self.has(Change::EveryVoterCountsAtOnce))
        {
            self.mark_failing_if_needed(subject, data, cx);
        }
    }

    /// Turns PFAIL into FAIL if a majority reports the node. In Redis any master's report counts, although the quorum
    /// is based only on masters with slots (FD-6, FD-7).
    fn mark_failing_if_needed(&mut self, subject: NodeIx, data: &impl DataView, cx: &mut Context<'_>) {
        let flags = self.view.flags(subject);
        // The reports of others never suffice: I must have lost contact with the node myself.
        if !flags.any(NodeFlags::PFAIL) || flags.any(NodeFlags::FAIL) {
            return;
        }
        let reports = self.count_failure_reports(subject, cx.clock);
        let own_vote = self.counts_as_reporter(self.me());
        let have = reports + u32::from(own_vote);
        let needed = self.quorum(Rule::MajorityFails);
        if have < needed {
            cx.emit(Event::FailQuorumMissing { subject, have, needed });
            return;
        }
        self.set_fail(subject, cx);
        cx.emit(Event::Fail { subject, reports, own_vote, needed });
        // Receivers set FAIL without a quorum of their own, so the verdict spreads faster than by gossip.
        if self.keeps(Rule::FailIsTold) {
            self.broadcast(Body::Fail(subject), false, data, cx);
        }
    }

    /// Replaces a node's PFAIL flag with FAIL, because of my own quorum or a FAIL message.
    pub(super) fn set_fail(&mut self, subject: NodeIx, cx: &mut Context<'_>) {
        if self.has(Change::FailStartsElection) && self.my_master() == Some(subject) {
            self.deferred.handle_failover = true;
        }
        // At first, Valkey never cleared this flag, not even when I switched to another master (DV-18, DV-142).
        if self.has(Change::BestReplicaStandsNow) && self.my_master() == Some(subject) {
            self.view.set_flags(self.me(), NodeFlags::MASTER_FAILED, true);
        }
        self.view.set_flags(subject, NodeFlags::PFAIL, false);
        self.view.set_flags(subject, NodeFlags::FAIL, true);
        self.view.peer_mut(subject).details_mut().fail_time = cx.now_ms;
        self.deferred.save();
        self.deferred.update_state = true;
    }

    /// Handles a FAIL message. Any known sender is believed, and the message is not forwarded (PK-19).
    pub(super) fn process_fail_message(
        &mut self,
        subject: NodeIx,
        from: NodeIx,
        cx: &mut Context<'_>,
    ) -> Result<(), Ignored> {
        if !self.view.knows(subject) {
            return Err(Ignored::UnknownSubject);
        }
        if subject != self.me() && !self.has_failed(subject) {
            self.set_fail(subject, cx);
            cx.emit(Event::FailReceived { subject, from });
        }
        Ok(())
    }

    /// Whether a node's FAIL flag is so young that it would stay even if that master had answered (FD-14).
    pub(super) fn has_failed_recently(&self, node: NodeIx, clock: Clock) -> bool {
        clock.now_ms - self.view.peer(node).details().fail_time <= VALIDITY * self.node_timeout()
    }

    /// Clears the FAIL flag of a node that has sent a PONG, unless it is a master with slots that failed only recently
    /// (FD-14).
    pub(super) fn clear_fail_if_needed(&mut self, node: NodeIx, cx: &mut Context<'_>) {
        let why = if !self.keeps(Rule::FailEnds) {
            return;
        } else if !self.is_master(node) {
            FailCleared::ReplicaReachable
        } else if self.slot_count(node) == 0 {
            FailCleared::MasterWithoutSlots
        } else if !self.has_failed_recently(node, cx.clock) || !self.keeps(Rule::FailOfOwnerLasts) {
            // The node still owns its slots although its replicas have had time to take over, so it may serve them again.
            FailCleared::NobodyServesItsSlots
        } else {
            return;
        };
        self.view.set_flags(node, NodeFlags::FAIL, false);
        if self.has(Change::BestReplicaStandsNow) && self.my_master() == Some(node) {
            // At first, Valkey cleared this flag on the master's record instead of its own (DV-18, DV-142).
            let record = if self.has(Change::MasterFailedEnds) { self.me() } else { node };
            self.view.set_flags(record, NodeFlags::MASTER_FAILED, false);
        }
        self.deferred.save();
        self.deferred.update_state = true;
        cx.emit(Event::FailCleared { subject: node, why });
    }
}
