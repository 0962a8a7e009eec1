//! Valkey's CLUSTER MIGRATESLOTS, GETSLOTMIGRATIONS and CANCELSLOTMIGRATIONS, and the internal CLUSTER SYNCSLOTS.
//!
//! Rules: DV-58, DV-59, DV-61. The texts were compared with a running Valkey 9.1.2.

use rcsim_observe::reason::{SlotMark, SlotMigrationFailure};
use rcsim_protocol::{Change, Command, NodeId, NodeIx, Reply, Slot, SlotSet};

use super::{AskedSlots, Job, JobEnd, MigrationParts, SlotMigrations};
use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::slot_channel::SlotChannel;
use crate::input::ConnectionId;
use crate::text::arguments::{ReplyResult, argument_for_error, integer, parse_slot_argument, syntax_error};

/// The SYNCSLOTS messages that only the peer of a migration may send.
const STEPS: [&str; 6] =
    ["snapshot-eof", "request-pause", "paused", "request-failover", "failover-granted", "ack"];

/// The parsed arguments of CLUSTER SYNCSLOTS ESTABLISH.
pub(super) struct Establish {
    pub(super) name: NodeId,
    /// This node's role in the migration, and the peer. `None` on a replica.
    pub(super) peer: Option<(SlotMark, NodeIx)>,
    pub(super) asked: AskedSlots,
}

impl SlotMigrations {
    /// Runs CLUSTER MIGRATESLOTS. The OK reply means only that the export has started.
    pub(crate) fn cluster_migrateslots(
        &mut self,
        command: &Command,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        self.check_migration_allowed(parts.cluster)?;
        let mut moves: Vec<(AskedSlots, NodeIx)> = Vec::new();
        let mut index = 2;
        while index < command.len() {
            if !command.is(index, "slotsrange") {
                return Err(syntax_error());
            }
            let (asked, owner, next) = self.parse_slot_ranges(command, index + 1, parts.cluster)?;
            self.check_slots_exportable(&asked, owner, &moves, parts.cluster)?;
            let target = self.parse_target_node(command, next, parts.cluster, cx)?;
            moves.push((asked, target));
            index = next + 2;
        }
        for (asked, target) in moves {
            self.begin_export(asked, target, parts, cx);
        }
        Ok(Reply::ok())
    }

    pub(crate) fn cluster_cancelslotmigrations(
        &mut self,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        let cancelled = self.cancel_exports(parts, cx);
        if cancelled { Ok(Reply::ok()) } else { Err(Reply::err("No migrations ongoing")) }
    }

    pub(crate) fn cluster_getslotmigrations(&self, cluster: &Cluster, cx: &Context<'_>) -> ReplyResult {
        let shown = |job: &Job| self.build_job_entry(job, cluster, cx);
        Ok(Reply::Array(self.jobs.iter().map(shown).collect()))
    }

    /// Runs CLUSTER SYNCSLOTS ESTABLISH from a peer. The later SYNCSLOTS messages arrive as a stream, without replies.
    pub(crate) fn cluster_syncslots(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        if !command.is(2, "establish") {
            if !STEPS.iter().any(|step| command.is(2, step)) {
                return Some(syntax_error());
            }
            // A simulated peer sends these steps as a stream, so this client is no such peer, and its steps are out of turn.
            if let Some(job) =
                self.running_jobs(|job| job.channel() == Some(SlotChannel::Accepted(connection))).pop()
            {
                let message = "Unexpected state machine transition".to_owned();
                self.fail_job_with_message(&job, SlotMigrationFailure::ConnectionLost, message, parts, cx);
                return None;
            }
            let word = argument_for_error(command, 2).to_uppercase();
            let text = format!("CLUSTER SYNCSLOTS {word} should only be used by slot migration clients");
            return Some(Reply::err(text));
        }
        let read = self.check_migration_allowed(parts.cluster);
        let read = read.and_then(|()| self.parse_establish_command(command, false, parts.cluster, cx));
        Some(match read {
            Ok(Establish { name, peer: Some((SlotMark::Importing, source)), asked }) => {
                parts.data.replicate_command(command.clone());
                self.begin_import(connection, name, source, asked, parts.data, cx);
                Reply::ok()
            }
            Ok(_) if self.is_busy_with_a_task() => Reply::err("Another ASM task is already in progress"),
            Ok(Establish { name, peer: Some((SlotMark::Migrating, target)), asked }) => {
                self.begin_requested_export(connection, name, target, asked, parts, cx);
                Reply::ok()
            }
            Ok(_) => syntax_error(),
            Err(error) => error,
        })
    }

    /// Refuses an atomic slot migration on a replica, and while SETSLOT has a slot importing or migrating.
    fn check_migration_allowed(&self, cluster: &Cluster) -> Result<(), Reply> {
        let refusal = if !cluster.am_master() {
            "Slot migration can only be used on primary nodes."
        } else if !cluster.importing().is_empty() {
            "Slots are being manually imported"
        } else if !cluster.migrating().is_empty() {
            "Slots are being manually migrated"
        } else {
            return Ok(());
        };
        Err(Reply::err(refusal))
    }

    /// Parses slot ranges from the argument `from` up to the first non-number. Returns the slots, their single owner,
    /// and the index of the next argument.
    fn parse_slot_ranges(
        &self,
        command: &Command,
        from: usize,
        cluster: &Cluster,
    ) -> Result<(AskedSlots, NodeIx, usize), Reply> {
        let mut asked = AskedSlots { slots: SlotSet::empty(), ranges: Vec::new() };
        let mut owner = None;
        let mut index = from;
        while index < command.len() && integer(command, index).is_some() {
            let first = parse_slot_argument(command, index)?;
            if index + 1 == command.len() {
                return Err(Reply::err("No end slot for final slot range"));
            }
            let last = parse_slot_argument(command, index + 1)?;
            if first > last {
                let text = format!("Start slot number {first} is greater than end slot number {last}.");
                return Err(Reply::err(text));
            }
            let range = SlotSet::range(first, last);
            for slot in range.iter() {
                let unserved = || Reply::err(format_args!("Slot {slot} has no node served."));
                let served_by = cluster.owner_of(slot).ok_or_else(unserved)?;
                if *owner.get_or_insert(served_by) != served_by {
                    return Err(Reply::err("Requested slots span multiple shards"));
                }
            }
            let overlaps = |(start, end): &&(Slot, Slot)| last >= *start && first <= *end;
            if let Some((start, end)) = asked.ranges.iter().find(overlaps) {
                let text = format!("Slot range {first}-{last} overlaps with previous range {start}-{end}.");
                return Err(Reply::err(text));
            }
            asked.ranges.push((first, last));
            asked.slots = asked.slots.union(&range);
            index += 2;
        }
        let owner = owner.ok_or_else(|| Reply::err("No slot ranges specified"))?;
        Ok((asked, owner, index))
    }

    /// Refuses to export slots that this node does not own, or that are already in another export (DV-61).
    fn check_slots_exportable(
        &self,
        asked: &AskedSlots,
        owner: NodeIx,
        others: &[(AskedSlots, NodeIx)],
        cluster: &Cluster,
    ) -> Result<(), Reply> {
        if owner != cluster.me() {
            return Err(Reply::err("Slots are not served by this node."));
        }
        if let Some(slot) = asked.slots.iter().find(|slot| self.is_slot_migrating(*slot, SlotMark::Migrating))
        {
            return Err(Reply::err(format_args!("I am already migrating slot {slot}.")));
        }
        let overlaps = |other: &AskedSlots| !other.slots.intersection(&asked.slots).is_empty();
        if others.iter().any(|(other, _)| overlaps(other)) {
            return Err(Reply::err("Slot ranges in migrations overlap"));
        }
        Ok(())
    }

    /// Parses `NODE id` at this argument index into the target node.
    fn parse_target_node(
        &self,
        command: &Command,
        index: usize,
        cluster: &Cluster,
        cx: &Context<'_>,
    ) -> Result<NodeIx, Reply> {
        if index + 1 >= command.len() || !command.is(index, "node") {
            return Err(syntax_error());
        }
        let name = argument_for_error(command, index + 1);
        if command.word(index + 1).is_none_or(|word| word.len() != 40) {
            return Err(Reply::err(format_args!("Invalid node name: {name}")));
        }
        let unknown = || Reply::err(format_args!("Unknown node name: {name}"));
        let target = cluster.find_node_argument(command, index + 1, cx).ok_or_else(unknown)?;
        if target == cluster.me() {
            return Err(Reply::err("Target node can not be this node."));
        }
        Ok(target)
    }

    /// Parses and checks SYNCSLOTS ESTABLISH. A replica gets the command from its master (`is_watched`), and does not
    /// check the source.
    pub(super) fn parse_establish_command(
        &self,
        command: &Command,
        is_watched: bool,
        cluster: &Cluster,
        cx: &Context<'_>,
    ) -> Result<Establish, Reply> {
        let (opener, mine) = match self.behaviour.has(Change::TargetsFetchSlots) {
            true => ("target", SlotMark::Migrating),
            false => ("source", SlotMark::Importing),
        };
        let mut name = None;
        let mut peer = None;
        let mut asked = None;
        let mut index = 3;
        while index < command.len() {
            if command.is(index, "slotsrange") && asked.is_none() {
                let (slots, owner, next) = self.parse_slot_ranges(command, index + 1, cluster)?;
                let mark = peer.map_or(SlotMark::Importing, |(mark, _)| mark);
                if slots.slots.iter().any(|slot| self.is_slot_migrating(slot, mark)) {
                    let text = "Slot is already being imported on the target by a different migration";
                    return Err(Reply::err(text));
                }
                (asked, index) = (Some((slots, owner)), next);
                continue;
            }
            let id = command.word(index + 1).and_then(|word| std::str::from_utf8(word).ok()?.parse().ok());
            let id: NodeId = id.ok_or_else(syntax_error)?;
            if command.is(index, "name") && name.is_none() {
                name = Some(id);
            } else if command.is(index, opener) && peer.is_none() {
                let unknown = || Reply::err("Target node does not know the source node");
                let node = cx.registry.find(&id).filter(|node| cluster.knows(*node));
                peer = if is_watched { None } else { Some((mine, node.ok_or_else(unknown)?)) };
            } else {
                return Err(syntax_error());
            }
            index += 2;
        }
        let (Some(name), Some((asked, owner))) = (name, asked) else { return Err(syntax_error()) };
        if peer.is_some_and(|(_, peer)| peer == cluster.me()) {
            return Err(Reply::err("Source node is target node itself"));
        }
        let source = peer.map(|(mark, peer)| if mark == SlotMark::Importing { peer } else { cluster.me() });
        if source.is_some_and(|source| source != owner) {
            return Err(Reply::err("Target node does not agree about current slot ownership"));
        }
        Ok(Establish { name, peer, asked })
    }

    /// Builds one entry of CLUSTER GETSLOTMIGRATIONS. A replica omits the source and target nodes.
    fn build_job_entry(&self, job: &Job, cluster: &Cluster, cx: &Context<'_>) -> Reply {
        let ranges: Vec<String> = job.ranges.iter().map(|(first, last)| format!("{first}-{last}")).collect();
        let other = cx.registry.id(job.peer()).to_string();
        let me = cx.registry.id(cluster.me()).to_string();
        let (operation, nodes) = match job.end {
            JobEnd::Export { .. } => ("EXPORT", Some((other, me))),
            JobEnd::Import { .. } => ("IMPORT", Some((me, other))),
            JobEnd::Watched => ("IMPORT", None),
        };
        let mut pairs = vec![
            ("name", Reply::bulk(job.name.to_string())),
            ("operation", Reply::bulk(operation)),
            ("slot_ranges", Reply::bulk(ranges.join(" "))),
        ];
        if let Some((target, source)) = nodes {
            pairs.extend([("target_node", Reply::bulk(target)), ("source_node", Reply::bulk(source))]);
        }
        pairs.extend([
            ("create_time", Reply::Integer(job.created_ms / 1000)),
            ("last_update_time", Reply::Integer(job.updated_s)),
            ("last_ack_time", Reply::Integer(job.heard_s)),
            ("state", Reply::bulk(job.stage.word())),
            ("message", Reply::bulk(job.message.clone())),
            ("cow_size", Reply::Integer(0)),
        ]);
        if self.behaviour.has(Change::ExportsTellTheirRest) {
            pairs.push(("remaining_repl_size", Reply::Integer(0)));
        }
        Reply::Map(pairs.into_iter().map(|(name, value)| (Reply::bulk(name), value)).collect())
    }
}
