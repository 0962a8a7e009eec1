//! Redis' CLUSTER MIGRATION command: starts an import on the target, and lists or cancels jobs.
//!
//! Rules: DV-60, DV-61. The texts were compared with a running Redis 8.6.3, except the errors for a replica, for
//! unassigned slots and for open slots.

use rcsim_observe::reason::SlotMark;
use rcsim_protocol::{Command, NodeId, NodeIx, Reply, SharedSort, Slot, SlotSet};

use super::{AskedSlots, Job, JobEnd, MigrationParts, SlotMigrations};
use crate::cluster::Cluster;
use crate::context::Context;
use crate::text::arguments::{ReplyResult, parse_slot_argument, syntax_error, wrong_arity};

const NAME: &str = "cluster|migration";

/// The jobs that CLUSTER MIGRATION STATUS or CANCEL selects.
enum Chosen {
    All,
    /// The job with this name; `None` if the name is malformed, which matches no job.
    One(Option<NodeId>),
}

impl SlotMigrations {
    pub(crate) fn cluster_migration(
        &mut self,
        command: &Command,
        parts: &mut MigrationParts<'_>,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        if command.is(2, "import") {
            let (asked, source) = self.parse_import_command(command, parts.cluster)?;
            let name = self.begin_import_from_source(asked, source, parts, cx);
            return Ok(Reply::bulk(name.to_string()));
        }
        let chosen = match command.len() {
            4 if command.is(3, "all") => Chosen::All,
            5 if command.is(3, "id") => {
                Chosen::One(command.word(4).and_then(|word| std::str::from_utf8(word).ok()?.parse().ok()))
            }
            _ => return Err(syntax_error()),
        };
        if command.is(2, "status") {
            let jobs = self.jobs.iter().filter(|job| chosen.has(job.name));
            Ok(Reply::Array(jobs.map(|job| self.build_status_entry(job, parts.cluster, cx)).collect()))
        } else if command.is(2, "cancel") {
            Ok(Reply::Integer(self.cancel_migrations(|job| chosen.has(job.name), parts, cx) as i64))
        } else {
            Err(syntax_error())
        }
    }

    /// Parses CLUSTER MIGRATION IMPORT into the slots and their current owner.
    fn parse_import_command(
        &self,
        command: &Command,
        cluster: &Cluster,
    ) -> Result<(AskedSlots, NodeIx), Reply> {
        if command.len() < 5 || command.len().is_multiple_of(2) {
            return Err(wrong_arity(NAME));
        }
        let parse_range =
            |index| Ok((parse_slot_argument(command, index)?, parse_slot_argument(command, index + 1)?));
        let mut ranges = (3..command.len()).step_by(2).map(parse_range).collect::<Result<Vec<_>, Reply>>()?;
        ranges.shared_sort_by_key(|(first, _)| *first);
        let mut slots = SlotSet::empty();
        for (first, last) in ranges {
            if first > last {
                let text = format!("start slot number {first} is greater than end slot number {last}");
                return Err(Reply::err(text));
            }
            let range = SlotSet::range(first, last);
            if let Some(slot) = range.intersection(&slots).iter().next() {
                return Err(Reply::err(format_args!("Slot {slot} specified multiple times")));
            }
            slots = slots.union(&range);
        }
        // DV-60: the task has the ranges in order, and adjacent ones joined.
        let asked = AskedSlots { ranges: slots.runs(), slots };
        let source = self.find_import_source(&asked, cluster)?;
        Ok((asked, source))
    }

    /// Returns the one other master that owns all requested slots, or the error that prevents the import.
    fn find_import_source(&self, asked: &AskedSlots, cluster: &Cluster) -> Result<NodeIx, Reply> {
        if !cluster.am_master() {
            return Err(Reply::err("slot migration not allowed on replica."));
        }
        if !cluster.importing().is_empty() || !cluster.migrating().is_empty() {
            return Err(Reply::err("all slot states must be STABLE to start a slot migration task."));
        }
        let comes = |(first, last): &&(Slot, Slot)| {
            SlotSet::range(*first, *last).iter().any(|slot| self.is_slot_migrating(slot, SlotMark::Importing))
        };
        if let Some((first, last)) = asked.ranges.iter().find(comes) {
            let text = format!("overlapping import exists for slot range: {first}-{last}");
            return Err(Reply::err(text));
        }
        let mut source = None;
        for slot in asked.slots.iter() {
            let unowned = || Reply::err(format_args!("slot has no owner: {slot}"));
            let owner = cluster.owner_of(slot).ok_or_else(unowned)?;
            if *source.get_or_insert(owner) != owner {
                return Err(Reply::err("slots belong to different source nodes"));
            }
        }
        match source {
            Some(source) if source != cluster.me() && self.is_busy_with_a_task() => {
                Err(Reply::err("another ASM task is already in progress"))
            }
            Some(source) if source != cluster.me() => Ok(source),
            _ => Err(Reply::err("this node is already the owner of the slot range")),
        }
    }

    /// Builds one entry of CLUSTER MIGRATION STATUS. On a replica, the source is empty.
    fn build_status_entry(&self, job: &Job, cluster: &Cluster, cx: &Context<'_>) -> Reply {
        let ranges: Vec<String> = job.ranges.iter().map(|(first, last)| format!("{first}-{last}")).collect();
        let other = cx.registry.id(job.peer()).to_string();
        let me = cx.registry.id(cluster.me()).to_string();
        let (operation, source, target) = match job.end {
            JobEnd::Export { .. } => ("migrate", me, other),
            JobEnd::Import { .. } => ("import", other, me),
            JobEnd::Watched => ("import", String::new(), other),
        };
        let now_ms = cx.clock.cached_ms;
        let paused_ms = job.paused_ms.map_or(0, |since| job.ended_ms.unwrap_or(now_ms) - since);
        let pairs = [
            ("id", Reply::bulk(job.name.to_string())),
            ("slots", Reply::bulk(ranges.join(" "))),
            ("source", Reply::bulk(source)),
            ("dest", Reply::bulk(target)),
            ("operation", Reply::bulk(operation)),
            ("state", Reply::bulk(job.stage.redis_name())),
            ("last_error", Reply::bulk(job.message.clone())),
            ("retries", Reply::Integer(job.retries.into())),
            ("create_time", Reply::Integer(job.created_ms)),
            ("start_time", Reply::Integer(job.started_ms)),
            ("end_time", Reply::Integer(job.ended_ms.unwrap_or(-1))),
            ("write_pause_ms", Reply::Integer(paused_ms)),
        ];
        Reply::Map(pairs.into_iter().map(|(name, value)| (Reply::bulk(name), value)).collect())
    }
}

impl Chosen {
    fn has(&self, name: NodeId) -> bool {
        match self {
            Chosen::All => true,
            Chosen::One(chosen) => *chosen == Some(name),
        }
    }
}
