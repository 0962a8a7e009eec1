//! SET-CONFIG-EPOCH, BUMPEPOCH, SAVECONFIG.
//!
//! Rules: CM-23 … CM-25, EP-3.

use rcsim_observe::reason::EpochCause;
use rcsim_protocol::{Command, Epoch, Reply, Rule};

use crate::cluster::Cluster;
use crate::context::Context;
use crate::text::arguments::{ReplyResult, required_integer};

impl Cluster {
    /// CLUSTER SET-CONFIG-EPOCH: sets the first config epoch, while the node knows no other node (CM-23).
    pub(super) fn set_config_epoch_command(
        &mut self,
        command: &Command,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        let epoch = required_integer(command, 2)?;
        let Ok(epoch) = u64::try_from(epoch) else {
            return Err(Reply::err(format_args!("Invalid config epoch specified: {epoch}")));
        };
        if self.view.len() > 1 {
            let text = "The user can assign a config epoch only when the node does not know any other node.";
            return Err(Reply::err(text));
        }
        if self.config_epoch() != Epoch::ZERO {
            return Err(Reply::err("Node config epoch is already non-zero"));
        }
        self.set_config_epoch(Epoch(epoch), EpochCause::Command, cx);
        if self.keeps(Rule::AssignedEpochCounts) {
            self.current_epoch = self.current_epoch.max(Epoch(epoch));
        }
        self.defer_save_and_state_update();
        Ok(Reply::ok())
    }

    /// CLUSTER BUMPEPOCH: takes a new config epoch without an election (CM-24).
    pub(super) fn bumpepoch_command(&mut self, cx: &mut Context<'_>) -> ReplyResult {
        let word = if self.bump_config_epoch(cx) { "BUMPED" } else { "STILL" };
        Ok(Reply::simple(format!("{word} {}", self.config_epoch())))
    }

    /// CLUSTER SAVECONFIG in a transaction or a script, which cannot wait for the disk: unlike in Redis, a disk error then
    /// ends the process (CM-25).
    pub(super) fn saveconfig_command(&mut self, cx: &mut Context<'_>) -> ReplyResult {
        self.save_config(true, cx);
        Ok(Reply::ok())
    }
}
