//! CLUSTER FAILOVER, which tells a replica to replace its master.
//!
//! Rules: MF-1 … MF-6. The later steps are in `manual_failover` and `election`.

use rcsim_observe::Event;
use rcsim_observe::reason::{ManualFailoverKind, PromotionCause};
use rcsim_protocol::bus::Body;
use rcsim_protocol::{Change, Command, NodeIx, Reply};

use super::check_max_arguments;
use crate::cluster::{Cluster, ClusterHost};
use crate::context::Context;
use crate::text::arguments::{ReplyResult, syntax_error};

impl Cluster {
    /// Starts a manual failover. The reply OK does not mean that the failover succeeded (MF-2).
    pub(super) fn failover_command(
        &mut self,
        command: &Command,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        if !self.has(Change::MasterHandsOver) {
            check_max_arguments(command, 3)?;
        }
        let kind = parse_failover_kind(command)?;
        let master = self.master_to_replace(kind)?;
        self.begin_manual_failover(kind == ManualFailoverKind::Force, host, cx);
        cx.emit(Event::ManualFailoverRequested { kind });
        match kind {
            ManualFailoverKind::Default => {
                self.send_to(master, Body::MfStart, host.data(), cx);
            }
            ManualFailoverKind::Force | ManualFailoverKind::HandOver => {
                // Valkey starts the election in this turn; Redis waits for the next cron tick (DV-48).
                self.deferred.handle_failover |= self.has(Change::ManualElectionIsPrompt);
            }
            ManualFailoverKind::Takeover => {
                self.bump_config_epoch(cx);
                self.promote(PromotionCause::Takeover, host, cx);
            }
        }
        Ok(Reply::ok())
    }

    /// Returns my master, or the error reply if this kind of failover is not possible now (MF-1).
    fn master_to_replace(&self, kind: ManualFailoverKind) -> Result<NodeIx, Reply> {
        if self.am_master() {
            return Err(Reply::err("You should send CLUSTER FAILOVER to a replica"));
        }
        let unknown = || Reply::err("I'm a replica but my master is unknown to me");
        let master = self.my_master().ok_or_else(unknown)?;
        let reachable = !self.has_failed(master) && self.view.peer(master).link().is_some();
        if kind == ManualFailoverKind::Default && !reachable {
            return Err(Reply::err("Master is down or failed, please use CLUSTER FAILOVER FORCE"));
        }
        Ok(master)
    }
}

/// Parses the options of CLUSTER FAILOVER. In versions that take several, TAKEOVER wins over FORCE (DV-48).
fn parse_failover_kind(command: &Command) -> Result<ManualFailoverKind, Reply> {
    let count = |option| (2..command.len()).filter(|index| command.is(*index, option)).count();
    match (count("force"), count("takeover")) {
        (force, takeover) if 2 + force + takeover != command.len() => Err(syntax_error()),
        (0, 0) => Ok(ManualFailoverKind::Default),
        (_, 0) => Ok(ManualFailoverKind::Force),
        _ => Ok(ManualFailoverKind::Takeover),
    }
}
