//! The SLOWLOG and LATENCY commands.

use rcsim_protocol::{Command, Reply};

use crate::command_table::flags::Flags;
use crate::context::Clock;
use crate::server::slow_log::LoggedCall;
use crate::server::{SentCommand, Server};
use crate::text::arguments::{ReplyResult, integer, subcommand_syntax_error, text};

/// The number of entries that SLOWLOG GET shows by default.
const SHOWN: usize = 10;

pub(crate) const SLOWLOG_HELP: &[&str] = &[
    "SLOWLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "GET [<count>]",
    "    The slow commands, newest first: ten unless <count> is given; -1 sets no limit.",
    "    Each has an ID, its Unix time, the microseconds it took, its words, and who sent it.",
    "LEN",
    "    How many slow commands are on record.",
    "RESET",
    "    Forgets every recorded command.",
];

pub(crate) const LATENCY_HELP: &[&str] = &[
    "LATENCY <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "DOCTOR",
    "    Sums up the recorded spikes in prose.",
    "GRAPH <event>",
    "    Draws the spikes of one event as text.",
    "HISTORY <event>",
    "    When each spike of one event happened, and its milliseconds.",
    "LATEST",
    "    One row per event, with its newest and its worst spike.",
    "RESET [<event> ...]",
    "    Forgets the spikes of these events, or of every event if none is named.",
    "HISTOGRAM [COMMAND ...]",
    "    How many calls stayed within each duration, for these commands or for every one.",
];

/// Parses the number of entries that SLOWLOG GET or COMMANDLOG GET is to show; -1 means all.
pub(super) fn parse_entry_count(command: &Command, index: usize) -> Result<usize, Reply> {
    let count =
        integer(command, index).and_then(|it| if it == -1 { Some(usize::MAX) } else { it.try_into().ok() });
    count.ok_or_else(|| Reply::err("count should be greater than or equal to -1"))
}

impl Server {
    /// Records a command's duration in µs for INFO, the slow log and the latency monitor.
    pub(in crate::server) fn record_duration(&mut self, sent: SentCommand<'_>, micros: u64, clock: Clock) {
        let SentCommand { connection, declaration, command } = sent;
        let threshold = self.settings.slowlog_log_slower_than;
        let now_s = clock.cached_s();
        if micros > 0 {
            self.count_duration_for_slot(micros);
            self.count_duration_for_hot_keys(micros, clock);
            let ms = micros.div_ceil(1000) as i64;
            let limit_ms = self.settings.latency_monitor_threshold;
            self.stats.record_duration(declaration.name, micros);
            if limit_ms > 0 && ms >= limit_ms {
                let is_fast = declaration.flags.any(Flags::FAST);
                let event = if is_fast { "fast-command" } else { "command" };
                self.latencies.entry(event).or_default().add(now_s, ms);
            }
        }
        let is_slow = threshold >= 0 && micros.cast_signed() >= threshold;
        if is_slow && !declaration.flags.any(Flags::SKIP_SLOWLOG) && self.settings.slowlog_max_len > 0 {
            let session = self.clients.session(connection);
            let client = session.map(|session| (session.remote.to_string(), session.name.clone()));
            let (client, client_name) = client.unwrap_or_default();
            let most = self.settings.slowlog_max_len;
            self.slow_log.add(LoggedCall { command, client, client_name, at_s: now_s, amount: micros }, most);
        }
    }

    pub(crate) fn slowlog_get(&self, command: &Command) -> ReplyResult {
        let count = match command.len() {
            2 => SHOWN,
            3 => parse_entry_count(command, 2)?,
            _ => return Err(subcommand_syntax_error(command, "SLOWLOG")),
        };
        Ok(self.slow_log.show(count))
    }

    pub(crate) fn slowlog_len(&self) -> Reply {
        Reply::Integer(self.slow_log.len() as i64)
    }

    pub(crate) fn slowlog_reset(&mut self) -> Reply {
        self.slow_log.clear();
        Reply::ok()
    }

    /// LATENCY HISTOGRAM: for the named commands and their subcommands, or for all. Unknown names are ignored.
    pub(crate) fn latency_histogram(&self, command: &Command) -> ReplyResult {
        let is_named = |name: &str| {
            let container = name.split('|').next().unwrap_or_default();
            command.len() == 2
                || (2..command.len()).any(|index| command.is(index, name) || command.is(index, container))
        };
        let integers = |(end, count): (u64, u64)| {
            (Reply::Integer(end.cast_signed()), Reply::Integer(count.cast_signed()))
        };
        let shown = self.stats.calls().into_iter().filter(|(name, calls)| calls.calls > 0 && is_named(name));
        let histogram = shown.map(|(name, calls)| {
            let ranges = self.stats.durations(name).histogram(calls.calls);
            let fields = vec![
                (Reply::bulk("calls"), Reply::Integer(calls.calls.cast_signed())),
                (Reply::bulk("histogram_usec"), Reply::Map(ranges.into_iter().map(integers).collect())),
            ];
            (Reply::bulk(name), Reply::Map(fields))
        });
        Ok(Reply::Map(histogram.collect()))
    }

    pub(crate) fn latency_latest(&self) -> ReplyResult {
        let events = self.latencies.iter().filter_map(|(event, samples)| {
            let (at_s, ms) = *samples.samples.back()?;
            let times = [at_s, ms, samples.longest_ms].map(Reply::Integer);
            Some(Reply::Array([Reply::bulk(event)].into_iter().chain(times).collect()))
        });
        Ok(Reply::Array(events.collect()))
    }

    pub(crate) fn latency_history(&self, command: &Command) -> ReplyResult {
        let samples = self.latencies.get(text(command, 2).as_str()).into_iter();
        let pair = |(at_s, ms): &(i64, i64)| Reply::Array(vec![Reply::Integer(*at_s), Reply::Integer(*ms)]);
        Ok(Reply::Array(samples.flat_map(|event| event.samples.iter().map(pair)).collect()))
    }

    /// LATENCY RESET: deletes the samples of the named events, or of all, and returns the number of events.
    pub(crate) fn latency_reset(&mut self, command: &Command) -> ReplyResult {
        let before = self.latencies.len();
        let is_named =
            |event: &str| command.len() == 2 || command.words().skip(2).any(|it| it == event.as_bytes());
        self.latencies.retain(|event, _| !is_named(event));
        Ok(Reply::Integer((before - self.latencies.len()) as i64))
    }
}
