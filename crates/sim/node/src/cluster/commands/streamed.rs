//! CLUSTER commands that come from my master over the replication link.
//!
//! Rules: DV-23, DV-50, DV-58. No client waits for a reply, so errors are dropped. Older versions ignore these
//! commands.

use rcsim_observe::Event;
use rcsim_observe::reason::ManualFailoverKind;
use rcsim_protocol::{Change, Command};

use crate::cluster::{Cluster, ClusterHost};
use crate::context::Context;

impl Cluster {
    /// Applies a CLUSTER SETSLOT or FAILOVER that came from my master over the replication link.
    pub(crate) fn apply_master_command(
        &mut self,
        command: &Command,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        if command.is(1, "setslot") && self.has(Change::SetslotReplicatesFirst) {
            self.apply_setslot_from_master(command, host, cx);
        } else if command.is(1, "failover") && self.has(Change::MasterHandsOver) {
            self.start_failover_for_master_shutdown(command, host, cx);
        }
    }

    /// Starts a forced failover if my master, which is shutting down, has named me as its successor (DV-50).
    fn start_failover_for_master_shutdown(
        &mut self,
        command: &Command,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        let is_meant = command.word(4) == Some(cx.registry.id(self.me()).as_bytes());
        if is_meant && !self.am_master() {
            self.begin_manual_failover(true, host, cx);
            cx.emit(Event::ManualFailoverRequested { kind: ManualFailoverKind::HandOver });
            self.deferred.handle_failover = true;
        }
    }
}
