//! Cluster work that is deferred to the end of the event loop's turn, as in Redis' `beforeSleep`.
//!
//! Rules: BS-1 … BS-5, LP-5, DV-44. A turn works on a snapshot of the flags. So an election that starts here sends its
//! vote requests before its epoch is saved (LP-5).

use rcsim_protocol::{Change, NodeIx};

use crate::cluster::{Cluster, ClusterHost};
use crate::context::Context;

/// Flags for the work that is deferred to the end of the turn (BS-1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Deferred {
    pub(crate) handle_failover: bool,
    pub(crate) handle_manual_failover: bool,
    pub(crate) update_state: bool,
    pub(crate) save: bool,
    pub(crate) fsync: bool,
    /// Broadcast a PONG with my new role or config epoch (DV-44).
    announce: bool,
    /// My master, if gossip has changed its address and replication must reconnect (DV-13).
    pub(super) moved_master: Option<NodeIx>,
}

impl Deferred {
    /// Whether any work is deferred. Runs after every input, so it avoids branches.
    #[inline]
    pub(crate) fn any(&self) -> bool {
        let Deferred {
            handle_failover,
            handle_manual_failover,
            update_state,
            save,
            fsync,
            announce,
            moved_master,
        } = *self;
        handle_failover
            | handle_manual_failover
            | update_state
            | save
            | fsync
            | announce
            | moved_master.is_some()
    }

    /// Schedules a write of nodes.conf, without fsync.
    pub(crate) fn save(&mut self) {
        self.save = true;
    }

    /// Schedules a write of nodes.conf, with fsync.
    pub(crate) fn save_durably(&mut self) {
        self.save = true;
        self.fsync = true;
    }
}

impl Cluster {
    /// Schedules a PONG to all nodes about my new role or config epoch, in versions that send one (DV-44).
    pub(super) fn schedule_announcement(&mut self) {
        self.deferred.announce = self.has(Change::RolesAreAnnounced);
    }

    /// Forgets the deferred work, which a server without cluster mode never does.
    pub(crate) fn drop_deferred_work(&mut self) {
        self.deferred = Deferred::default();
    }

    /// Runs the deferred work. nodes.conf is saved after the failover steps and before the PONG broadcast.
    #[inline(never)]
    pub(crate) fn run_deferred_before_sleep_work(
        &mut self,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        // An election that this update ends is scheduled again in the same turn (DV-137).
        if self.deferred.update_state && self.has(Change::RefusalsAreSent) {
            self.update_state(cx);
        }
        let mut due = std::mem::take(&mut self.deferred);
        if let Some(master) = due.moved_master {
            self.reconnect_replication_if_my_master(master, host, cx);
        }
        if due.update_state && self.has(Change::StateComesFirst) {
            due.update_state = false;
            self.update_state(cx);
        }
        if due.handle_manual_failover {
            if !self.am_master() {
                self.handle_manual_failover(host.data(), cx);
                self.handle_replica_failover(host, cx);
            }
        } else if due.handle_failover {
            self.handle_replica_failover(host, cx);
        }
        if due.update_state {
            self.update_state(cx);
        }
        if due.save {
            self.save_config(due.fsync, cx);
        }
        if due.announce {
            self.broadcast_pong(host.data(), cx);
        }
    }
}
