//! Finds masters that serve less data than their shard had: a replica that was elected before it had synced, and a master
//! that restarted with older data or none.
//!
//! A server logs its number of keys only when it loads a snapshot, so a loss is never more than likely.

use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::counted_with_commas;

use crate::fault::Certainty;
use crate::incident::LoggedIncident;
use crate::reading::log::TimedStatement;
use crate::reading::said::{DataFile, IdOrigin, LogStatement};
use crate::reading::time::{clock, written};

/// A restarted master learns within this time that it has been replaced, and its replicas reconnect within it, in ms.
const REJOIN_MS: i64 = 60_000;
/// A restarted master waits two seconds before it reports the cluster as up. A node that does so sooner than this, in ms,
/// has not shown its role.
const BOOT_WAIT_MS: i64 = 1_000;

/// How data were lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossKind {
    /// A replica won an election without having received its master's data.
    UnsyncedSuccessor,
    /// A master restarted without data, and was not replaced.
    EmptyRestart,
    /// A master restarted from a snapshot that may lack writes, and was not replaced.
    RolledBack,
}

impl LossKind {
    /// The word in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            LossKind::UnsyncedSuccessor => "unsynced-successor",
            LossKind::EmptyRestart => "empty-restart",
            LossKind::RolledBack => "rolled-back",
        }
    }
}

/// A sign that data were lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedLoss {
    /// How.
    pub kind: LossKind,
    /// The master that lacks the data, as an index of [`LoggedIncident::members`].
    pub node: usize,
    /// Its election or its start, by the common clock.
    pub at_ms: i64,
    /// Likely or unsure.
    pub certainty: Certainty,
    /// The sentence.
    pub text: String,
    /// The evidence.
    pub because: Vec<String>,
    /// Where the data may still be.
    pub help: String,
}

/// All signs of lost data, in order.
pub(crate) fn all(incident: &LoggedIncident) -> Vec<LoggedLoss> {
    let mut losses = Vec::new();
    for (node, member) in incident.members.iter().enumerate() {
        for (index, moment) in member.moments().iter().enumerate() {
            let (before, after) = member.moments().split_at(index);
            let line = Line { incident, node, at_ms: moment.at_ms, before, after: &after[1..] };
            losses.extend(match moment.said {
                LogStatement::ElectionWon => line.unsynced_successor(),
                LogStatement::Identity(_, IdOrigin::Loaded) => line.restarted_master(),
                _ => None,
            });
        }
    }
    losses.shared_sort_by_key(|loss| loss.at_ms);
    losses
}

/// The number of keys in the full sync that ends after these statements. An earlier load, such as that of the process's
/// start, does not count.
pub(crate) fn keys_of_sync(before: &[TimedStatement]) -> Option<i64> {
    let is_outside = |said: &LogStatement| {
        begins_sync(said)
            || matches!(
                said,
                LogStatement::Connecting(_)
                    | LogStatement::Starting
                    | LogStatement::DataLoaded(..)
                    | LogStatement::Synced(true)
            )
    };
    before.iter().rev().take_while(|moment| !is_outside(&moment.said)).find_map(keys_loaded)
}

fn begins_sync(said: &LogStatement) -> bool {
    match said {
        LogStatement::MasterStream(_) => true,
        LogStatement::TwoChannels(replica) => replica.is_empty(),
        _ => false,
    }
}

fn keys_loaded(moment: &TimedStatement) -> Option<i64> {
    if let LogStatement::KeysLoaded(keys) = moment.said { Some(keys) } else { None }
}

fn data_file(moment: &TimedStatement) -> Option<DataFile> {
    if let LogStatement::DataLoaded(_, file) = moment.said { Some(file) } else { None }
}

fn keys_in_words(keys: i64) -> String {
    counted_with_commas(keys.unsigned_abs(), "key")
}

/// One statement of a node, between the others of its log.
struct Line<'a> {
    incident: &'a LoggedIncident,
    node: usize,
    at_ms: i64,
    before: &'a [TimedStatement],
    after: &'a [TimedStatement],
}

impl Line<'_> {
    fn name(&self) -> &str {
        &self.incident.members[self.node].name
    }

    /// The loss behind a won election, if the winner had no replication offset and had not finished its sync.
    fn unsynced_successor(&self) -> Option<LoggedLoss> {
        let earlier = self.before.iter().rev().take_while(|moment| moment.said != LogStatement::Starting);
        let term = earlier.clone().take_while(|moment| !moment.said.changes_role());
        let scheduled =
            term.clone().find(|moment| matches!(moment.said, LogStatement::ElectionScheduled(_)))?;
        if scheduled.said != LogStatement::ElectionScheduled(Some(0)) {
            return None;
        }
        let is_step = |said: &LogStatement| begins_sync(said) || matches!(said, LogStatement::Synced(_));
        let sync = term.clone().find(|moment| is_step(&moment.said));
        let mut because = vec![format!("its replication offset was 0 at {}", clock(scheduled.at_ms))];
        let when = match sync {
            // A replica of a master that has never been written to is in sync at offset 0.
            Some(step) if !begins_sync(&step.said) => return None,
            Some(step) => {
                because.push(format!("the full sync that began at {} had not finished", clock(step.at_ms)));
                "during a full sync"
            }
            None => {
                because.push("its log shows no finished sync with that master".to_owned());
                "before it had synced"
            }
        };
        // A replica that starts from its AOF has data, but no offset.
        let has_own_data = earlier.clone().any(|moment| data_file(moment).is_some());
        let effect = match has_own_data {
            true => "it may lack the writes since its own files were written",
            false => "the shard's keys are probably lost",
        };
        Some(LoggedLoss {
            kind: LossKind::UnsyncedSuccessor,
            node: self.node,
            at_ms: self.at_ms,
            certainty: if sync.is_some() && !has_own_data { Certainty::Likely } else { Certainty::Unsure },
            text: format!("{} won the election {when}, so {effect}", self.name()),
            because,
            help: "copy the old master's data files before it starts: once it rejoins, a full sync overwrites them"
                .to_owned(),
        })
    }

    /// The loss behind the start of a master that kept its slots.
    fn restarted_master(&self) -> Option<LoggedLoss> {
        let life = self.first_minute_as_master()?;
        let keys = life.iter().find_map(keys_loaded);
        let mut loss = match (life.iter().find_map(data_file), keys) {
            // The keys of an AOF's base file are only a part of its data.
            (Some(DataFile::Aof), _) | (None, Some(_)) => return None,
            (None, None) | (Some(DataFile::Snapshot), Some(0)) => self.empty_restart(life)?,
            (Some(DataFile::Snapshot), keys) => self.rollback(life, keys)?,
        };
        for (replica, synced_ms) in self.copies() {
            let name = &self.incident.members[replica].name;
            loss.because.push(format!(
                "its replica {name} replaced its own data with a copy at {}",
                clock(synced_ms)
            ));
        }
        Some(loss)
    }

    /// The statements of the new process in its first minute, unless it was a replica or became one.
    fn first_minute_as_master(&self) -> Option<&[TimedStatement]> {
        let count = self.after.iter().take_while(|moment| moment.said != LogStatement::Starting);
        let count = count.take_while(|moment| moment.at_ms - self.at_ms <= REJOIN_MS).count();
        let life = &self.after[..count];
        let follows =
            |said: &LogStatement| said.changes_role() || matches!(said, LogStatement::Connecting(_));
        let serves = |moment: &TimedStatement| match moment.said {
            LogStatement::ReplicaAsks(_) => true,
            LogStatement::StateOk => moment.at_ms - self.at_ms >= BOOT_WAIT_MS,
            _ => false,
        };
        (life.iter().any(serves) && !life.iter().any(|moment| follows(&moment.said))).then_some(life)
    }

    fn empty_restart(&self, life: &[TimedStatement]) -> Option<LoggedLoss> {
        let has_snapshot = life.iter().any(|moment| data_file(moment).is_some());
        if has_snapshot && !self.may_lack_writes(life) {
            return None;
        }
        let loaded = if has_snapshot {
            "it loaded a snapshot without keys"
        } else {
            "it logged no load of a data file"
        };
        let earlier = self.earlier_count(0);
        // An excerpt may have left out the load.
        let is_confirmed =
            earlier.is_some() || life.iter().any(|moment| moment.said.is_notice("other-history"));
        if !is_confirmed && self.incident.members[self.node].is_poorly_known() {
            return None;
        }
        let certainty = if is_confirmed { Certainty::Likely } else { Certainty::Unsure };
        let text =
            format!("{} restarted empty and stayed a master, so any keys that it had are lost", self.name());
        let because = [loaded.to_owned()].into_iter().chain(earlier).collect();
        Some(LoggedLoss { certainty, because, ..self.of_restart(LossKind::EmptyRestart, text) })
    }

    fn rollback(&self, life: &[TimedStatement], keys: Option<i64>) -> Option<LoggedLoss> {
        if !self.may_lack_writes(life) {
            return None;
        }
        let earlier = keys.and_then(|keys| self.earlier_count(keys));
        let certainty = if earlier.is_some() { Certainty::Likely } else { Certainty::Unsure };
        let mut because = Vec::from_iter(earlier);
        if self.has_crashed() {
            because.push("its previous process ended without a shutdown message".to_owned());
        }
        if was_behind_replica(life) {
            because.push("a replica was ahead of the snapshot, by writes or only by PINGs".to_owned());
        }
        let size = keys.map(|keys| format!(" with {}", keys_in_words(keys))).unwrap_or_default();
        let text = format!(
            "{} restarted from a snapshot{size} and stayed a master, so any later writes are lost",
            self.name()
        );
        Some(LoggedLoss { certainty, because, ..self.of_restart(LossKind::RolledBack, text) })
    }

    fn of_restart(&self, kind: LossKind, text: String) -> LoggedLoss {
        LoggedLoss {
            kind,
            node: self.node,
            at_ms: self.at_ms,
            certainty: Certainty::Unsure,
            text,
            because: Vec::new(),
            help: "only a backup, or a replica that has not synced since, may have them: copy its files before it reconnects"
                .to_owned(),
        }
    }

    /// Whether the snapshot may be older than the end of the previous process. A replica that continues its stream was not
    /// ahead of it.
    fn may_lack_writes(&self, life: &[TimedStatement]) -> bool {
        let is_continued = life.iter().any(|moment| matches!(moment.said, LogStatement::ReplicaContinues(_)));
        was_behind_replica(life) || self.has_crashed() && !is_continued
    }

    /// Whether the log has a previous process, which did not shut down.
    fn has_crashed(&self) -> bool {
        let started = self.before.iter().rposition(|moment| moment.said == LogStatement::Starting);
        let Some(started) = started else { return false };
        let has_lines =
            self.incident.members[self.node].last_line_before(self.before[started].at_ms).is_some();
        let mut previous =
            self.before[..started].iter().rev().take_while(|it| it.said != LogStatement::Starting);
        has_lines && !previous.any(|moment| moment.said == LogStatement::Exiting)
    }

    fn replicas(&self) -> impl Iterator<Item = usize> {
        (0..self.incident.members.len()).filter(|member| {
            self.incident.master_of(*member, self.at_ms) == Some(self.node)
                && !self.incident.is_master_guessed(*member, self.at_ms)
                && self.incident.is_master(*member, self.at_ms) == Some(false)
        })
    }

    /// The last number of keys that the node or one of its replicas had loaded before, in words, if it is above `keys`.
    fn earlier_count(&self, keys: i64) -> Option<String> {
        let last_load = |member: usize| {
            let mut earlier = self.incident.members[member].between(i64::MIN, self.at_ms - 1).iter().rev();
            earlier.find_map(|moment| Some((moment.at_ms, keys_loaded(moment)?, member)))
        };
        let (at_ms, count, member) = self.replicas().chain([self.node]).filter_map(last_load).max()?;
        let name = &self.incident.members[member].name;
        (count > keys).then(|| format!("{name} had loaded {} at {}", keys_in_words(count), written(at_ms)))
    }

    /// The replicas whose first sync after the restart was a full one, each with its time.
    fn copies(&self) -> impl Iterator<Item = (usize, i64)> {
        self.replicas().filter_map(|replica| {
            let mut later = self.incident.members[replica].between(self.at_ms, i64::MAX).iter();
            let next =
                later.find(|it| it.said.changes_role() || matches!(it.said, LogStatement::Synced(_)))?;
            (next.said == LogStatement::Synced(true)).then_some((replica, next.at_ms))
        })
    }
}

fn was_behind_replica(life: &[TimedStatement]) -> bool {
    life.iter().any(|moment| moment.said.is_notice("replica-ahead"))
}
