//! The subcommands of CLUSTER. Their rows in the command table are in `commands/cluster.rs`.
//!
//! | file | content |
//! |---|---|
//! | `info`, `nodes`, `slots` | the commands that show the cluster state (CM-4 … CM-12) |
//! | `assignment` | ADDSLOTS, DELSLOTS and their variants (CM-13 … CM-17) |
//! | `setslot` | SETSLOT (MIG-1 … MIG-9) |
//! | `membership` | MEET, FORGET, REPLICATE, RESET (CM-18 … CM-22) |
//! | `failover` | FAILOVER (MF-1 … MF-6) |
//! | `epochs` | config epochs and SAVECONFIG (CM-23 … CM-25) |
//! | `slot_stats` | SLOT-STATS (DV-30) |
//! | `streamed` | SETSLOT and FAILOVER from the replication link (DV-23, DV-50) |
//! | `help` | HELP |
//!
//! The command table checks each subcommand's arity. It has no upper limits, so MEET, RESET and FAILOVER check theirs
//! here.

mod assignment;
mod epochs;
mod failover;
mod help;
mod info;
mod membership;
mod nodes;
mod setslot;
mod slot_stats;
mod slots;
mod streamed;

pub(crate) use slot_stats::SlotUsage;

use rcsim_observe::reason::LinkDown;
use rcsim_protocol::{Change, Command, NodeId, NodeIx, Reply};

use crate::cluster::{Cluster, ClusterHost};
use crate::context::Context;
use crate::text::arguments::{ReplyResult, argument_for_error, subcommand_syntax_error};

impl Cluster {
    /// Runs a CLUSTER subcommand. The caller has checked its arity, and that this version has it.
    pub(crate) fn run_command(
        &mut self,
        command: &Command,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        match command.word(1).unwrap_or_default().to_ascii_lowercase().as_slice() {
            b"addslots" => self.addslots_command(command, cx),
            b"addslotsrange" => self.addslotsrange_command(command, cx),
            b"bumpepoch" => self.bumpepoch_command(cx),
            b"count-failure-reports" => self.count_failure_reports_command(command, cx),
            b"countkeysinslot" => self.countkeysinslot_command(command, host.data()),
            b"delslots" => self.delslots_command(command, cx),
            b"delslotsrange" => self.delslotsrange_command(command, cx),
            b"failover" => self.failover_command(command, host, cx),
            b"flushslots" => self.flushslots_command(host.data(), cx),
            b"forget" => self.forget_command(command, cx),
            b"getkeysinslot" => self.getkeysinslot_command(command, host.data()),
            b"help" => self.help_command(),
            b"info" => Ok(Reply::verbatim(self.format_info(host.count_slot_migrations()))),
            b"keyslot" => info::keyslot_command(command),
            b"links" => self.links_command(cx),
            b"meet" => self.meet_command(command, cx),
            b"myid" => self.myid_command(cx),
            b"myshardid" => self.myshardid_command(),
            b"nodes" => self.nodes_command(cx),
            b"replicas" | b"slaves" => self.replicas_command(command, cx),
            b"replicate" if command.len() > 3 => self.replicate_no_one_command(command, host, cx),
            b"replicate" => self.replicate_command(command, host, cx),
            b"reset" => self.reset_command(command, host, cx),
            b"saveconfig" => self.saveconfig_command(cx),
            b"set-config-epoch" => self.set_config_epoch_command(command, cx),
            b"shards" => self.shards_command(host.data(), cx),
            b"slot-stats" => self.slot_stats_command(command, host.data()),
            b"slots" => self.slots_command(host.data(), cx),
            _ => Err(subcommand_syntax_error(command, "CLUSTER")),
        }
    }

    /// Looks up the node whose ID is the argument at `index`; `None` if my table has no such node.
    pub(crate) fn find_node_argument(
        &self,
        command: &Command,
        index: usize,
        cx: &Context<'_>,
    ) -> Option<NodeIx> {
        let id: NodeId = std::str::from_utf8(command.word(index)?).ok()?.parse().ok()?;
        cx.registry.find(&id).filter(|node| self.view.knows(*node))
    }

    fn require_node_argument(
        &self,
        command: &Command,
        index: usize,
        cx: &Context<'_>,
    ) -> Result<NodeIx, Reply> {
        let unknown = || Reply::err(format_args!("Unknown node {}", argument_for_error(command, index)));
        self.find_node_argument(command, index, cx).ok_or_else(unknown)
    }

    /// DEBUG CLUSTERLINK KILL: closes the outbound link to a node, the inbound link, or both (CM-37).
    pub(crate) fn kill_links(&mut self, command: &Command, cx: &mut Context<'_>) -> Result<(), Reply> {
        let node = self.require_node_argument(command, 4, cx)?;
        if node == self.me() && self.has(Change::DebugStopsReconnects) {
            return Err(Reply::err("Cannot free cluster link(s) to myself"));
        }
        let to = self.view.peer(node).link();
        let from = self.view.inbound_link(node);
        let doomed = if command.is(3, "to") {
            [to, None]
        } else if command.is(3, "from") {
            [None, from]
        } else if command.is(3, "all") {
            [to, from]
        } else {
            return Err(Reply::err(format_args!("Unknown direction {}", argument_for_error(command, 3))));
        };
        for link in doomed.into_iter().flatten() {
            self.free_link(link, LinkDown::Killed, cx);
        }
        Ok(())
    }

    /// Schedules a write of nodes.conf and an update of the cluster state (BS-6).
    pub(super) fn defer_save_and_state_update(&mut self) {
        self.deferred.save();
        self.deferred.update_state = true;
    }
}

/// Returns the error reply if the command has more than `limit` words.
fn check_max_arguments(command: &Command, limit: usize) -> Result<(), Reply> {
    if command.len() > limit { Err(subcommand_syntax_error(command, "CLUSTER")) } else { Ok(()) }
}
