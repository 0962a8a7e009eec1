//! CLUSTER INFO, MYID, KEYSLOT, COUNT-FAILURE-REPORTS, COUNTKEYSINSLOT, GETKEYSINSLOT.
//!
//! Rules: CM-4, CM-5, CM-10, CM-12, CM-31, KS-1, KS-2.

use rcsim_protocol::bus::MessageKind;
use rcsim_protocol::{Change, Command, NodeFlags, Reply, Slot, key_slot};

use crate::cluster::view::View;
use crate::cluster::{Cluster, DataView};
use crate::context::Context;
use crate::text::arguments::{ReplyResult, required_integer};

impl Cluster {
    /// The fields of CLUSTER INFO, one per line (CM-4).
    pub(crate) fn format_info(&self, slot_migrations: usize) -> String {
        let assigned = self.slots.assigned();
        let (failed, suspected) = self.count_fail_and_pfail_slots();
        let counted = self.has(Change::FailedNodesAreCounted).then(|| failed_node_info_fields(&self.view));
        let lines = [
            ("state", if self.state_ok { "ok" } else { "fail" }.to_owned()),
            ("slots_assigned", assigned.to_string()),
            ("slots_ok", (assigned - failed - suspected).to_string()),
            ("slots_pfail", suspected.to_string()),
            ("slots_fail", failed.to_string()),
        ];
        let more = [
            ("known_nodes", self.view.len().to_string()),
            ("size", self.size.to_string()),
            ("current_epoch", self.current_epoch.to_string()),
            ("my_epoch", self.view.displayed_config_epoch(self.me()).to_string()),
        ];
        let lines = lines.into_iter().chain(counted.into_iter().flatten()).chain(more);
        let state: String = lines.map(|(name, value)| format!("cluster_{name}:{value}\r\n")).collect();
        let [sent, received] = self.counts.messages();
        let sent = message_count_info_lines("sent", &sent);
        let received = message_count_info_lines("received", &received);
        let bytes =
            if self.has(Change::BusBytesAreCounted) { self.bus_byte_info_lines() } else { String::new() };
        let dropped = self.counts.buffer_limit_exceeded;
        let links = format!("total_cluster_links_buffer_limit_exceeded:{dropped}\r\n");
        let tasks = if self.has(Change::TargetsFetchSlots) {
            slot_migration_info_lines(slot_migrations)
        } else {
            String::new()
        };
        state + &sent + &received + &bytes + &links + &tasks
    }

    pub(super) fn myid_command(&self, cx: &Context<'_>) -> ReplyResult {
        Ok(Reply::bulk(cx.registry.id(self.me()).as_bytes()))
    }

    pub(super) fn myshardid_command(&self) -> ReplyResult {
        let shard = self.shards.of(self.me());
        Ok(Reply::bulk(shard.expect("a version with this command has shard ids").as_bytes()))
    }

    /// CLUSTER COUNT-FAILURE-REPORTS: counts the other masters' reports about a node. My own PFAIL flag does not count.
    pub(super) fn count_failure_reports_command(
        &mut self,
        command: &Command,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        let node = self.require_node_argument(command, 2, cx)?;
        Ok(Reply::Integer(self.count_failure_reports(node, cx.clock).into()))
    }

    pub(super) fn countkeysinslot_command(&self, command: &Command, data: &impl DataView) -> ReplyResult {
        let slot = slot_number(required_integer(command, 2)?).ok_or_else(|| Reply::err("Invalid slot"))?;
        let count = if self.looks_empty(slot) { 0 } else { data.count_selected_keys_in_slot(slot) };
        Ok(Reply::Integer(count as i64))
    }

    pub(super) fn getkeysinslot_command(&self, command: &Command, data: &impl DataView) -> ReplyResult {
        let slot = required_integer(command, 2)?;
        let count = required_integer(command, 3)?;
        let invalid = || Reply::err("Invalid slot or number of keys");
        let slot = slot_number(slot).ok_or_else(invalid)?;
        let count = usize::try_from(count).map_err(|_| invalid())?;
        let count = if self.looks_empty(slot) { 0 } else { count };
        Ok(Reply::Array(data.keys_in_slot(slot).take(count).map(Reply::bulk).collect()))
    }

    /// Whether this version hides the keys of a slot, because my shard neither owns nor imports it (DV-120).
    pub(crate) fn looks_empty(&self, slot: Slot) -> bool {
        let is_mine = self.slots.owner(slot).is_some_and(|owner| self.shard_master() == Some(owner));
        self.has(Change::ForeignSlotsLookEmpty) && !is_mine && !self.slots.importing.contains_key(&slot)
    }

    /// The CLUSTER INFO lines that count bus bytes: in total, for pub/sub and for modules (DV-65).
    fn bus_byte_info_lines(&self) -> String {
        let [sent, received] = self.counts.bytes();
        let all = MessageKind::ALL;
        let pubsub = [MessageKind::Publish, MessageKind::PublishShard];
        let groups: [(&str, &[MessageKind]); 3] =
            [("", &all), ("pubsub_", &pubsub), ("module_", &[MessageKind::Module])];
        let lines = groups.into_iter().flat_map(|(name, kinds)| {
            [("sent", sent), ("received", received)].map(|(direction, bytes)| {
                let sum: u64 = kinds.iter().map(|kind| bytes[*kind as usize]).sum();
                format!("cluster_stats_{name}bytes_{direction}:{sum}\r\n")
            })
        });
        lines.collect()
    }

    /// Counts the slots whose owner is flagged FAIL, and the slots whose owner is only PFAIL (CM-5).
    fn count_fail_and_pfail_slots(&self) -> (u16, u16) {
        let count = |flag, but_not| {
            let owners = self.view.order().iter().map(|node| (*node, self.view.flags(*node)));
            let troubled = owners.filter(|(_, flags)| flags.any(flag) && !flags.any(but_not));
            troubled.map(|(node, _)| self.slot_count(node)).sum()
        };
        (count(NodeFlags::FAIL, NodeFlags::NONE), count(NodeFlags::PFAIL, NodeFlags::FAIL))
    }
}

/// The CLUSTER INFO lines about atomic slot migration (DV-65). Migrated keys are deleted at once, so all trim
/// counters are 0.
fn slot_migration_info_lines(running: usize) -> String {
    let trims = [
        "active_trim_running",
        "active_trim_current_job_keys",
        "active_trim_current_job_trimmed",
        "stats_active_trim_started",
        "stats_active_trim_completed",
        "stats_active_trim_cancelled",
    ];
    let tasks = [("active_tasks", running)];
    let lines = tasks.into_iter().chain(trims.map(|name| (name, 0)));
    lines.map(|(name, count)| format!("cluster_slot_migration_{name}:{count}\r\n")).collect()
}

pub(super) fn keyslot_command(command: &Command) -> ReplyResult {
    let slot = key_slot(command.word(2).unwrap_or_default());
    Ok(Reply::Integer(slot.number().into()))
}

/// The CLUSTER INFO fields that count PFAIL and FAIL nodes, in total and among the voting masters (DV-65).
fn failed_node_info_fields(view: &View) -> [(&'static str, String); 4] {
    let count = |flag, but_not, votes: bool| {
        let nodes = view.order().iter().filter(|node| {
            let flags = view.flags(**node);
            let is_voter = flags.any(NodeFlags::MASTER) && view.has_slots(**node);
            flags.any(flag) && !flags.any(but_not) && (is_voter || !votes)
        });
        nodes.count().to_string()
    };
    let pfail = NodeFlags::PFAIL;
    let fail = NodeFlags::FAIL;
    [
        ("nodes_pfail", count(pfail, fail, false)),
        ("nodes_fail", count(fail, NodeFlags::NONE, false)),
        ("voting_nodes_pfail", count(pfail, fail, true)),
        ("voting_nodes_fail", count(fail, NodeFlags::NONE, true)),
    ]
}

fn slot_number(number: i64) -> Option<Slot> {
    u16::try_from(number).ok().and_then(Slot::new)
}

/// The CLUSTER INFO lines that count messages: one for each kind with a nonzero count, then the total (CM-4).
fn message_count_info_lines(direction: &str, counts: &[u64; MessageKind::ALL.len()]) -> String {
    let counted = MessageKind::ALL.iter().zip(counts).filter(|(_, count)| **count > 0);
    let lines: String = counted
        .map(|(kind, count)| format!("cluster_stats_messages_{}_{direction}:{count}\r\n", kind.name()))
        .collect();
    let sum: u64 = counts.iter().sum();
    lines + &format!("cluster_stats_messages_{direction}:{sum}\r\n")
}
