//! Manual failover: a replica replaces its master on an operator's command.
//!
//! Rules: MF-1 … MF-18, PK-9.4, PK-23, CR-9. The command is in `commands`, and leads to a normal election without delay
//! (EL-6). Paused clients are released when the failover ends, whether it succeeded or not (MF-3).

use rcsim_observe::Event;
use rcsim_observe::reason::Ignored;
use rcsim_protocol::{NodeIx, Offset, Rule};

use super::link::LinkId;
use crate::cluster::{Cluster, ClusterHost, DataView};
use crate::context::Context;

/// The state of a manual failover (CS-12).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ManualFailover {
    /// `mf_end`: the deadline of the manual failover, in Unix ms; 0 if none is in progress.
    pub(crate) end: i64,
    /// `mf_slave`: on the master, the replica that requested the failover.
    pub(crate) replica: Option<NodeIx>,
    /// `mf_master_offset`: on the replica, the paused master's offset.
    master_offset: Option<Offset>,
    /// `mf_can_start`: on the replica, whether the election may start.
    ready: bool,
}

impl ManualFailover {
    /// Whether a manual failover is in progress.
    pub(crate) fn in_progress(&self) -> bool {
        self.end != 0
    }

    /// Whether the replica may start the election of a manual failover now (EL-1).
    pub(crate) fn can_start(&self) -> bool {
        self.in_progress() && self.ready
    }
}

impl Cluster {
    /// Starts a manual failover on the replica (MF-2). With `force` it does not wait for the master's offset (MF-5).
    pub(super) fn begin_manual_failover(
        &mut self,
        force: bool,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        self.reset_manual_failover(host, cx);
        self.manual_failover.end = cx.now_ms + self.settings.cluster_manual_failover_timeout;
        self.manual_failover.ready = force || !self.keeps(Rule::OffsetIsReached);
        if self.manual_failover.ready {
            // An earlier election must not delay this one (DV-48).
            self.reset_election_time();
        }
    }

    /// Ends the manual failover, and resumes the client writes that it paused (MF-3).
    pub(super) fn reset_manual_failover(&mut self, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        let before = std::mem::take(&mut self.manual_failover);
        if before.replica.is_some() && self.keeps(Rule::PauseEnds) {
            host.resume_writes();
        }
        if before.in_progress() {
            cx.emit(Event::ManualFailoverEnded);
        }
    }

    /// Aborts the manual failover if its deadline has passed (CR-9).
    #[cold]
    pub(super) fn expire_manual_failover(&mut self, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        if self.manual_failover.end < cx.now_ms && self.keeps(Rule::ManualFailoverEnds) {
            cx.emit(Event::ManualFailoverTimedOut);
            self.reset_manual_failover(host, cx);
        }
    }

    /// Handles MFSTART from my replica: pauses client writes, and sends the replica my final offset (PK-23).
    pub(super) fn process_mfstart(
        &mut self,
        replica: NodeIx,
        link: LinkId,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> Result<(), Ignored> {
        if self.view.peer(replica).master != Some(self.me()) {
            return Err(Ignored::NotMyReplica);
        }
        self.reset_manual_failover(host, cx);
        self.manual_failover.end = cx.now_ms + self.settings.cluster_manual_failover_timeout;
        self.manual_failover.replica = Some(replica);
        if self.keeps(Rule::WritersArePaused) {
            // The pause lasts twice as long as the failover's timeout (MF-11).
            host.pause_writes(cx.now_ms + 2 * self.settings.cluster_manual_failover_timeout);
        }
        cx.emit(Event::ManualFailoverPaused { replica });
        self.send_untracked_ping(link, host.data(), cx);
        Ok(())
    }

    /// Records the offset that my paused master has sent (PK-9.4). Only the first offset counts.
    pub(super) fn learn_paused_master_offset(&mut self, offset: Offset, cx: &mut Context<'_>) {
        let counts = offset != Offset::ZERO || self.keeps(Rule::ZeroIsAnOffset);
        if self.manual_failover.in_progress() && self.manual_failover.master_offset.is_none() && counts {
            self.manual_failover.master_offset = Some(offset);
            self.deferred.handle_manual_failover = true;
            cx.emit(Event::ManualFailoverOffset { offset });
        }
    }

    /// Allows the election once my offset has reached my paused master's (MF-8); otherwise checks again in the next
    /// turn.
    pub(super) fn handle_manual_failover(&mut self, data: &impl DataView, cx: &mut Context<'_>) {
        let state = self.manual_failover;
        let Some(offset) = state.master_offset else {
            return;
        };
        if !state.in_progress() || state.ready {
            return;
        }
        if offset == data.replica_offset() {
            self.manual_failover.ready = true;
            // An earlier election must not delay this one (DV-48).
            self.reset_election_time();
            self.deferred.handle_failover = true;
            cx.emit(Event::ManualFailoverCaughtUp { offset });
        } else {
            self.deferred.handle_manual_failover = true;
        }
    }
}
