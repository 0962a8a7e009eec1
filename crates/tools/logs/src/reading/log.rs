//! The log of one server, reduced to what tells of faults.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::SharedSort;

use super::id::LoggedId;
use super::line::{LogLine, LoggedRole};
use super::notice::Effect;
use super::said::{LogStatement, Trouble};
use super::steps::StepBack;
use super::zone::LogZone;

/// Lines that follow each other within this time count as one stretch of activity.
const STRETCH_MS: i64 = 1000;
/// The greatest number of stretches. Beyond it the older half is joined across longer gaps, or the log of a year would
/// not fit into memory.
const MOST_STRETCHES: usize = 1 << 18;
/// A server has taken on a new role within this time.
const ROLE_CHANGE_MS: i64 = 50;
/// A retry loop has at most this many different messages, and repeats them within this time.
const LOOP_MESSAGES: usize = 8;
const LOOP_MS: i64 = 120_000;
/// A log with fewer lines that does not begin with the start of a process is taken for an excerpt.
const EXCERPT_LINES: u64 = 500;
/// A fork is slow if it takes longer than this. Timestamps in whole seconds can show as much for a quick one.
const SLOW_FORK_MS: i64 = 1_000;

/// Something that a server said, and when, by its clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimedStatement {
    /// Ms since 1970.
    pub at_ms: i64,
    /// The time of its last repetition in a retry loop.
    pub last_ms: i64,
    /// The number of times that it was logged until then.
    pub count: u64,
    /// What it said.
    pub said: LogStatement,
}

impl TimedStatement {
    pub(crate) fn new(at_ms: i64, said: LogStatement) -> TimedStatement {
        TimedStatement { at_ms, last_ms: at_ms, count: 1, said }
    }
}

/// Lines of one kind that were not used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Unused {
    /// Their number.
    pub count: u64,
    /// The line number of the first one in its file.
    pub first_line: u64,
}

impl Unused {
    pub(crate) fn add(&mut self, count: u64, line: u64) {
        if self.count == 0 {
            self.first_line = line;
        }
        self.count += count;
    }
}

/// The log of one server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log {
    /// Its source: the file, and the name of the node within it if there are several.
    pub name: String,
    /// What it says, in order.
    pub moments: Vec<TimedStatement>,
    /// When it wrote anything at all: first and last line of each stretch.
    pub activity: Vec<(i64, i64)>,
    /// When a trouble of its disk was over, in order: the first success of each part of the log, and the first after each error.
    pub recoveries: Vec<(i64, Trouble)>,
    /// The troubles of which the last line so far shows a success.
    pub(crate) recovered: BTreeSet<Trouble>,
    /// The time of the last line so far, if that announces a fork.
    pub(crate) forking_since_ms: Option<i64>,
    /// When it became a master or a replica.
    pub roles: Vec<(i64, LoggedRole)>,
    /// Names and addresses of nodes.
    pub names: BTreeMap<LoggedId, String>,
    /// The offsets of its timestamps, if they have any.
    pub zone: Option<LogZone>,
    /// Where its timestamps go backwards.
    pub steps_back: Vec<StepBack>,
    /// The number of its lines.
    pub lines: u64,
    /// Warnings with an unknown meaning.
    pub unknown_warnings: Unused,
    /// Messages of a server that have no time.
    pub timeless: Unused,
    /// Lines of Redis Sentinel in the same file.
    pub sentinel: Unused,
    /// Whether it was pasted into a text, or lines are left out.
    pub is_pasted: bool,
    /// Whether it contradicts itself, as the lines of several nodes with the same pid do.
    pub is_mixed: bool,
    /// Other logs of the same file that may be of the same node.
    pub may_be: BTreeSet<String>,
}

impl Log {
    /// Whether the log ends before its process began to replicate: until then a replica marks its lines as a master's.
    pub fn hides_its_role(&self) -> bool {
        let fails = |said: &LogStatement| said.has_effect(Effect::StartFails);
        let statements = || self.moments.iter().map(|moment| &moment.said);
        !self.moments.is_empty()
            && self.roles.iter().all(|(_, role)| *role == LoggedRole::Master)
            && statements().all(|said| said.is_of_start() || fails(said))
            && (statements().any(fails)
                || self.activity.len() == 1 && self.last_ms() - self.first_ms() < STRETCH_MS)
    }

    /// A replica marks the lines of its start as a master's. Its first line as a replica shows that it never was one.
    fn drop_role_of_start(&mut self, now_ms: i64) {
        let Some(&(since_ms, LoggedRole::Master)) = self.roles.last() else { return };
        let is_loading =
            |said: &LogStatement| matches!(said, LogStatement::KeysLoaded(_) | LogStatement::DataLoaded(..));
        // Valkey evaluates the cluster state before it begins to replicate.
        let is_first_state = |moment: &TimedStatement| {
            moment.said == LogStatement::StateOk && now_ms - moment.at_ms < ROLE_CHANGE_MS
        };
        let start = self.moments.iter().rev().take_while(|moment| {
            moment.said.is_of_start() || is_loading(&moment.said) || is_first_state(moment)
        });
        let started_ms =
            start.filter(|moment| moment.said == LogStatement::Starting).map(|moment| moment.at_ms).next();
        if started_ms.is_some_and(|started_ms| started_ms <= since_ms) {
            self.roles.pop();
        }
    }

    /// Adds a line. Returns whether it is kept as a moment.
    pub(crate) fn add(&mut self, line: &LogLine<'_>, said: Option<LogStatement>) -> bool {
        self.lines += 1;
        match self.activity.last_mut() {
            Some((_, last)) if (*last..=*last + STRETCH_MS).contains(&line.at_ms) => *last = line.at_ms,
            _ => self.activity.push((line.at_ms, line.at_ms)),
        }
        if self.activity.len() > MOST_STRETCHES {
            join_older_half(&mut self.activity);
        }
        // The lines around a change of role still have the old one.
        let mut same_time = self
            .moments
            .iter()
            .rev()
            .take(LOOP_MESSAGES)
            .take_while(|moment| line.at_ms - moment.at_ms < ROLE_CHANGE_MS);
        let role = match &said {
            Some(LogStatement::ElectionWon) => LoggedRole::Master,
            Some(LogStatement::Reconfigured(_)) => LoggedRole::Replica,
            _ if same_time.any(|moment| {
                matches!(moment.said, LogStatement::ElectionWon | LogStatement::Reconfigured(_))
            }) =>
            {
                LoggedRole::Unknown
            }
            _ => line.role,
        };
        if role == LoggedRole::Replica && line.role == role {
            self.drop_role_of_start(line.at_ms);
        }
        let first = if role != line.role {
            self.roles.is_empty().then_some((line.at_ms - 1, line.role))
        } else {
            None
        };
        for (at_ms, role) in first.into_iter().chain([(line.at_ms, role)]) {
            let has_role = matches!(role, LoggedRole::Master | LoggedRole::Replica);
            if has_role && self.roles.last().is_none_or(|(_, last)| *last != role) {
                self.roles.push((at_ms, role));
            }
        }
        if let Some((id, address)) = LogStatement::unreachable_address(line.text) {
            self.names.entry(id).or_insert(address);
        }
        let slow_fork = self.time_fork(line);
        let Some(said) = said.or(slow_fork) else {
            self.note_recovery(line);
            return false;
        };
        for (id, name) in LogStatement::names(line.text) {
            self.names.entry(id).or_insert_with(|| name.to_owned());
        }
        self.note(line.at_ms, said)
    }

    /// A server logs nothing between announcing a child process and having started it. The child may.
    fn time_fork(&mut self, line: &LogLine<'_>) -> Option<LogStatement> {
        if line.role == LoggedRole::Child {
            return None;
        }
        let announced_ms = announces_fork(line.text).then_some(line.at_ms);
        let for_ms = line.at_ms - std::mem::replace(&mut self.forking_since_ms, announced_ms)?;
        (for_ms > SLOW_FORK_MS && line.text.contains("started by pid "))
            .then_some(LogStatement::SlowFork(for_ms))
    }

    /// Notes a line of the server or of its child, if it shows that a trouble is over.
    pub(crate) fn note_recovery(&mut self, line: &LogLine<'_>) {
        if let Some(trouble) = Trouble::ended_by(line.text).filter(|trouble| self.recovered.insert(*trouble))
        {
            self.recoveries.push((line.at_ms, trouble));
        }
    }

    /// Adds a statement. Returns whether it is kept as a moment: a replica that finds no master says so every second.
    pub(crate) fn note(&mut self, at_ms: i64, said: LogStatement) -> bool {
        let mut recovery_ms = None;
        if let LogStatement::Trouble(trouble, _) = said {
            self.recovered.remove(&trouble);
            // With coarse timestamps, a success before this error would seem to follow it.
            self.recoveries.pop_if(|(success_ms, ended)| *ended == trouble && *success_ms >= at_ms);
            recovery_ms = self.recoveries.last().map(|(at_ms, _)| *at_ms);
        }
        let recent = self.moments.iter_mut().rev().take(LOOP_MESSAGES);
        let recent = recent.take_while(|moment| Some(moment.last_ms) > recovery_ms);
        let mut in_loop = recent.take_while(|moment| is_retried(&moment.said));
        match in_loop.find(|moment| moment.said == said && (0..LOOP_MS).contains(&(at_ms - moment.last_ms))) {
            Some(same) => {
                (same.last_ms, same.count) = (at_ms, same.count + 1);
                false
            }
            None => {
                self.moments.push(TimedStatement::new(at_ms, said));
                true
            }
        }
    }

    /// When its first line was written.
    pub fn first_ms(&self) -> i64 {
        self.activity.iter().map(|(first, _)| *first).min().unwrap_or(0)
    }

    /// When its last line was written.
    pub fn last_ms(&self) -> i64 {
        self.activity.iter().map(|(_, last)| *last).max().unwrap_or(0)
    }

    /// Whether lines may be missing, so that its silence proves nothing.
    pub fn is_excerpt(&self) -> bool {
        let has_start = || self.moments.iter().any(|moment| moment.said.is_of_start());
        self.is_pasted || self.is_mixed || self.lines < EXCERPT_LINES && !has_start()
    }

    /// Moves all its times.
    pub fn shift(&mut self, by_ms: i64) {
        for moment in &mut self.moments {
            (moment.at_ms, moment.last_ms) = (moment.at_ms + by_ms, moment.last_ms + by_ms);
        }
        self.activity.iter_mut().for_each(|(from, to)| (*from, *to) = (*from + by_ms, *to + by_ms));
        self.recoveries.iter_mut().for_each(|(at_ms, _)| *at_ms += by_ms);
        self.roles.iter_mut().for_each(|(at_ms, _)| *at_ms += by_ms);
        for step in &mut self.steps_back {
            step.from_ms += by_ms;
            step.to_ms += by_ms;
        }
    }

    /// Adds another part of the same log, such as a rotated file. [`Log::sort`] must follow.
    pub fn append(&mut self, other: Log) {
        self.moments.extend(other.moments);
        self.activity.extend(other.activity);
        self.recoveries.extend(other.recoveries);
        self.roles.extend(other.roles);
        self.names.extend(other.names);
        let is_converted = [self.zone, other.zone].iter().flatten().any(|zone| zone.is_converted);
        self.zone = other.zone.or(self.zone);
        if let Some(zone) = &mut self.zone {
            zone.is_converted = is_converted;
        }
        self.steps_back.extend(other.steps_back);
        self.lines += other.lines;
        self.unknown_warnings.add(other.unknown_warnings.count, other.unknown_warnings.first_line);
        self.timeless.add(other.timeless.count, other.timeless.first_line);
        self.sentinel.add(other.sentinel.count, other.sentinel.first_line);
        self.is_pasted |= other.is_pasted;
        self.is_mixed |= other.is_mixed;
        self.may_be.extend(other.may_be);
    }

    /// Orders it by time, and drops lines that were given twice.
    pub fn sort(&mut self) {
        self.moments.shared_sort_by_key(|moment| moment.at_ms);
        let mut kept: Vec<TimedStatement> = Vec::new();
        for moment in std::mem::take(&mut self.moments) {
            let same_time = kept.iter().rev().take_while(|other| other.at_ms == moment.at_ms);
            if same_time.take(64).all(|other| other.said != moment.said) {
                kept.push(moment);
            }
        }
        self.moments = kept;
        self.activity.shared_sort();
        self.recoveries.shared_sort();
        self.roles.shared_sort_by_key(|(at_ms, _)| *at_ms);
        self.roles.dedup_by_key(|(_, role)| *role);
    }
}

fn announces_fork(text: &str) -> bool {
    ["Starting BGSAVE for SYNC", "Starting automatic rewriting"].iter().any(|start| text.starts_with(start))
        || ["seconds. Saving...", "on background rewrite"].iter().any(|end| text.trim_end().ends_with(end))
}

fn is_retried(said: &LogStatement) -> bool {
    matches!(
        said,
        LogStatement::Connecting(_)
            | LogStatement::Refused
            | LogStatement::AsksForStream
            | LogStatement::Notice(_)
            | LogStatement::Trouble(..)
            | LogStatement::Votes(..)
            | LogStatement::Reported(..)
    )
}

/// Joins the older half of some stretches across ever longer gaps, until an eighth of all is left of it.
fn join_older_half(activity: &mut Vec<(i64, i64)>) {
    let most = activity.len();
    let newer = activity.split_off(most / 2);
    let mut gap_ms = STRETCH_MS;
    while activity.len() > most / 8 {
        gap_ms = gap_ms.saturating_mul(2);
        activity.dedup_by(|next, last| {
            let is_close = next.0.abs_diff(last.1) <= gap_ms.unsigned_abs();
            if is_close {
                *last = (last.0.min(next.0), last.1.max(next.1));
            }
            is_close
        });
    }
    activity.extend(newer);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reading::time::WrittenTime;

    #[test]
    fn a_long_log_is_reduced_and_its_end_stays_exact() {
        let mut log = Log::default();
        let role = LoggedRole::Master;
        let text = "DB saved on disk";
        let count = 3 * MOST_STRETCHES as i64;
        for number in 0..count {
            let at_ms = number * 3_000;
            let time = WrittenTime::utc(at_ms);
            log.add(&LogLine { prefix: "", pid: 1, role, time, at_ms, is_warning: false, text }, None);
        }
        assert!(log.activity.len() <= MOST_STRETCHES);
        assert_eq!((log.first_ms(), log.last_ms()), (0, (count - 1) * 3_000));
        let last = &log.activity[log.activity.len() - 10_000..];
        assert!(last.windows(2).all(|pair| pair[1].0 - pair[0].1 == 3_000));
    }
}
