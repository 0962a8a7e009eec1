//! Atomic slot migrations, read from the log.
//!
//! Valkey describes the job in each line: `Slot migration {name: …, operation: export, target_node_id: …, slots: 0-9} …`.
//! Redis describes a task once, `Import task ID created: src=…, dest=…, slots=0-9`, and then refers to it by its ID.

use std::collections::BTreeMap;

use rcsim_observe::reason::{SlotMark, SlotMigrationFailure, SlotMigrationStage};
use rcsim_observe::{Event, MovedSlots};
use rcsim_protocol::{NodeIx, Slot, SlotSet};

use crate::context::Context;

/// Parts of the servers' error messages, in lower case; the first match counts.
const FAILURES: [(&str, SlotMigrationFailure); 17] = [
    ("cancel", SlotMigrationFailure::Cancelled),
    ("unpaused before migration completed", SlotMigrationFailure::Unconfirmed),
    ("write pause timeout", SlotMigrationFailure::Unconfirmed),
    ("unpaused before failover", SlotMigrationFailure::PauseOver),
    ("unable to connect", SlotMigrationFailure::ConnectFailed),
    ("failed to connect", SlotMigrationFailure::ConnectFailed),
    ("during handshake", SlotMigrationFailure::Refused),
    ("failed to auth", SlotMigrationFailure::Refused),
    ("error reply", SlotMigrationFailure::Refused),
    ("no longer owned", SlotMigrationFailure::OwnerChanged),
    ("slots configuration updated", SlotMigrationFailure::OwnerChanged),
    ("failover occurred", SlotMigrationFailure::RoleChanged),
    ("switching to replica", SlotMigrationFailure::RoleChanged),
    ("flush", SlotMigrationFailure::Flushed),
    ("oom", SlotMigrationFailure::OutOfMemory),
    ("timed out", SlotMigrationFailure::Silent),
    ("timeout", SlotMigrationFailure::Silent),
];

#[derive(Clone, Debug, Default)]
pub(super) struct SlotMigrations {
    /// All jobs so far, by name.
    jobs: BTreeMap<String, Job>,
    /// The server has accepted a command that starts a migration.
    was_asked_to_migrate: bool,
}

#[derive(Clone, Debug)]
struct Job {
    mark: SlotMark,
    other: NodeIx,
    slots: SlotSet,
    is_running: bool,
}

/// The news in one log line.
enum Change {
    Stage(SlotMigrationStage),
    Failure(SlotMigrationFailure),
}

impl SlotMigrations {
    /// Notes that the server has accepted CLUSTER MIGRATESLOTS or CLUSTER MIGRATION IMPORT.
    pub(super) fn expect_job(&mut self) {
        self.was_asked_to_migrate = true;
    }

    /// Whether the server migrates slots, and logs that in unknown words.
    pub(super) fn has_missed_job(&self) -> bool {
        self.was_asked_to_migrate && self.jobs.is_empty()
    }

    pub(super) fn read_log(&mut self, text: &str, cx: &mut Context<'_>) {
        let news = match text.split_once("{name: ") {
            Some((_, description)) => self.read_valkey_line(description, cx),
            None => self.read_redis_line(text, cx),
        };
        if let Some((name, change)) = news
            && let Some(job) = self.jobs.get_mut(name)
        {
            job.report(change, cx);
        }
    }

    fn read_valkey_line<'a>(&mut self, text: &'a str, cx: &mut Context<'_>) -> Option<(&'a str, Change)> {
        let (description, news) = text.split_once('}')?;
        let name = description.split(',').next()?;
        if !self.jobs.contains_key(name) {
            let is_export = field(description, "operation: ")? == "export";
            let other = field(description, "_node_id: ").unwrap_or_default();
            let mut job = Job::new(is_export, other, field(description, "slots: ")?, cx)?;
            job.report(Change::Stage(SlotMigrationStage::Started), cx);
            self.jobs.insert(name.to_owned(), job);
        }
        if let Some(result) = news.strip_prefix(" finished. State: ") {
            let success =
                result.starts_with("success").then_some(Change::Stage(SlotMigrationStage::Succeeded));
            return Some((name, success.unwrap_or_else(|| Change::Failure(failure(result)))));
        }
        let stage = match news.split_once(" -> ")?.1 {
            "replicating" => SlotMigrationStage::Streaming,
            "failover-paused" => SlotMigrationStage::Paused,
            "failover-granted" => SlotMigrationStage::Granted,
            _ => return None,
        };
        (self.jobs[name].mark == SlotMark::Migrating).then_some((name, Change::Stage(stage)))
    }

    fn read_redis_line<'a>(&mut self, text: &'a str, cx: &mut Context<'_>) -> Option<(&'a str, Change)> {
        let (is_export, rest) = match text.strip_prefix("Migrate task ") {
            Some(rest) => (true, rest),
            None => (false, text.strip_prefix("Import task ")?),
        };
        let (name, news) = rest.split_once(' ')?;
        let change = match news.split(' ').next()? {
            "created:" => {
                let other = field(news, if is_export { "dest=" } else { "src=" })?;
                self.jobs.insert(name.to_owned(), Job::new(is_export, other, field(news, "slots=")?, cx)?);
                Change::Stage(SlotMigrationStage::Started)
            }
            // A failed task is retried.
            "started" => Change::Stage(SlotMigrationStage::Started),
            "preparing" => Change::Stage(SlotMigrationStage::Paused),
            "completed" => Change::Stage(SlotMigrationStage::Succeeded),
            "failed:" => Change::Failure(failure(news.split_once("err=")?.1.split(" (state").next()?)),
            _ => return None,
        };
        Some((name, change))
    }
}

impl Job {
    /// A replica of the target does not log the source; its events name its master.
    fn new(is_export: bool, other: &str, ranges: &str, cx: &mut Context<'_>) -> Option<Job> {
        let other = cx.cluster.master.or_else(|| Some(cx.registry.node(other.parse().ok()?)))?;
        let mut slots = SlotSet::empty();
        for range in ranges.split(' ') {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            slots.insert_range(Slot::new(first.parse().ok()?)?, Slot::new(last.parse().ok()?)?);
        }
        let mark = if is_export { SlotMark::Migrating } else { SlotMark::Importing };
        Some(Job { mark, other, slots, is_running: false })
    }

    fn report(&mut self, change: Change, cx: &mut Context<'_>) {
        let starts = matches!(change, Change::Stage(SlotMigrationStage::Started));
        if starts == self.is_running {
            return;
        }
        self.is_running =
            !matches!(change, Change::Failure(_) | Change::Stage(SlotMigrationStage::Succeeded));
        let mark = self.mark;
        let other = self.other;
        let slots = MovedSlots(self.slots.clone());
        let count = self.slots.len().into();
        let first = self.slots.iter().next().map_or(0, Slot::number);
        cx.emit(match change {
            Change::Stage(stage) => Event::SlotMigration { mark, other, slots, count, first, stage },
            Change::Failure(why) => Event::SlotMigrationFailed { mark, other, slots, count, first, why },
        });
    }
}

/// The text between a label and the next comma.
fn field<'a>(text: &'a str, label: &str) -> Option<&'a str> {
    text.split_once(label)?.1.split(',').next()
}

/// The reason in an error message. Every failure closes the connection, so that is the reason if none other is known.
fn failure(message: &str) -> SlotMigrationFailure {
    let message = message.to_ascii_lowercase();
    let known = FAILURES.iter().find(|(part, _)| message.contains(part));
    known.map_or(SlotMigrationFailure::ConnectionLost, |(_, why)| *why)
}
