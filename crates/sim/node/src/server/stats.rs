//! The counters of INFO, since the start of the process or the last CONFIG RESETSTAT.
//!
//! Counters are incremented as events happen, and formatted only by INFO. Rules: CM-27.

use litemap::LiteMap;
use rcsim_protocol::{Command, Reply, RespVersion, SharedSort};

use super::latency::Durations;

/// The number of samples in the moving average of each rate; one sample is taken per cron tick.
const SAMPLES: usize = 16;

/// The server's counters for INFO.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stats {
    pub(crate) connections: u64,
    /// Connections rejected because of `maxclients`.
    pub(crate) rejected_connections: u64,
    /// `total_commands_processed`.
    pub(crate) commands: u64,
    /// The counters of each command, in order of first use. The list is short, so a linear search is cheap.
    calls: Vec<(&'static str, Calls)>,
    /// The durations of the commands that took any virtual time, by command name.
    durations: LiteMap<&'static str, Durations>,
    /// The number of commands received and of replies sent, each with its total bytes.
    pub(crate) inputs: u64,
    pub(crate) input_bytes: u64,
    pub(crate) outputs: u64,
    pub(crate) output_bytes: u64,
    samples: Samples,
    /// The number of error replies; `errors` counts them by error code.
    pub(crate) error_replies: u64,
    errors: LiteMap<Box<str>, u64>,
}

/// The `commandstats` counters of one command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Calls {
    /// The number of calls that were executed.
    pub(crate) calls: u64,
    /// The number of calls that were rejected before execution.
    pub(crate) rejected: u64,
    /// The number of executed calls that returned an error.
    pub(crate) failed: u64,
}

/// The counters from which rates are computed, at one cron tick.
#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    /// The time of the sample; 0 for an unused entry of the ring.
    at_ms: i64,
    commands: u64,
    input_bytes: u64,
    output_bytes: u64,
}

/// The last samples, as a ring. Rates are computed only when INFO asks.
#[derive(Clone, Debug, Default)]
struct Samples {
    ring: [Sample; SAMPLES + 1],
    oldest: usize,
}

impl Stats {
    /// Counts an executed command.
    pub(crate) fn count_call(&mut self, name: &'static str, failed: bool) {
        self.commands += 1;
        let calls = self.counters_mut(name);
        calls.calls += 1;
        calls.failed += u64::from(failed);
    }

    /// Records a command's duration in µs.
    pub(crate) fn record_duration(&mut self, name: &'static str, micros: u64) {
        self.durations.entry(name).or_default().add(micros);
    }

    /// The recorded durations of a command; calls that took no time are not included.
    pub(crate) fn durations(&self, name: &str) -> Durations {
        self.durations.get(name).cloned().unwrap_or_default()
    }

    /// Counts a command that was rejected before execution.
    pub(crate) fn count_rejection(&mut self, name: &'static str) {
        self.counters_mut(name).rejected += 1;
    }

    fn counters_mut(&mut self, name: &'static str) -> &mut Calls {
        // A command name is nearly always the same static string, so compare pointers before comparing text.
        let same_place = self.calls.iter().position(|(known, _)| std::ptr::eq(*known, name));
        let known = same_place.or_else(|| self.calls.iter().position(|(known, _)| *known == name));
        let index = known.unwrap_or_else(|| {
            self.calls.push((name, Calls::default()));
            self.calls.len() - 1
        });
        &mut self.calls[index].1
    }

    /// The counters of all commands seen so far, sorted by name.
    pub(crate) fn calls(&self) -> Vec<(&'static str, Calls)> {
        let mut calls = self.calls.clone();
        calls.shared_sort_by_key(|(name, _)| *name);
        calls
    }

    /// Counts a reply. An error is also counted under its code, which is its first word.
    pub(crate) fn count_reply(&mut self, reply: &Reply, version: RespVersion) {
        self.outputs += 1;
        self.output_bytes += reply.resp_len(version);
        let Reply::Error(text) = reply else { return };
        self.error_replies += 1;
        let code = text.split(' ').next().unwrap_or_default();
        match self.errors.get_mut(code) {
            Some(count) => *count += 1,
            None => {
                self.errors.insert(code.into(), 1);
            }
        }
    }

    /// Each error code that was sent, in sorted order, with its count.
    pub(crate) fn errors(&self) -> impl Iterator<Item = (&str, u64)> {
        self.errors.iter().map(|(code, count)| (&**code, *count))
    }

    /// Counts a received command and its bytes.
    pub(crate) fn count_received(&mut self, command: &Command) {
        self.inputs += 1;
        self.input_bytes += command.resp_len();
    }

    /// Samples the counters for the `instantaneous_*` rates.
    pub(crate) fn sample(&mut self, now_ms: i64) {
        let Stats { commands, input_bytes, output_bytes, .. } = *self;
        let Samples { ring, oldest } = &mut self.samples;
        ring[*oldest] = Sample { at_ms: now_ms, commands, input_bytes, output_bytes };
        *oldest = if *oldest == SAMPLES { 0 } else { *oldest + 1 };
    }

    /// `instantaneous_ops_per_sec`.
    pub(crate) fn commands_per_second(&self) -> u64 {
        self.samples.average_per_second(|sample| sample.commands)
    }

    /// The recent rate of received bytes per second.
    pub(crate) fn input_per_second(&self) -> u64 {
        self.samples.average_per_second(|sample| sample.input_bytes)
    }

    /// The recent rate of sent bytes per second.
    pub(crate) fn output_per_second(&self) -> u64 {
        self.samples.average_per_second(|sample| sample.output_bytes)
    }
}

impl Samples {
    /// A counter's growth per second, averaged over the intervals between samples.
    fn average_per_second(&self, count: fn(&Sample) -> u64) -> u64 {
        let sample = |age: usize| &self.ring[(self.oldest + age) % self.ring.len()];
        let pairs = (0..SAMPLES).map(|age| (sample(age), sample(age + 1)));
        let rates = pairs
            .filter(|(first, next)| first.at_ms != 0 && next.at_ms > first.at_ms)
            .map(|(first, next)| (count(next) - count(first)) * 1000 / (next.at_ms - first.at_ms) as u64);
        rates.sum::<u64>() / SAMPLES as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_is_an_average_of_the_last_samples() {
        let mut stats = Stats::default();
        stats.sample(1_000_000);
        for tick in 1..=40 {
            (0..5).for_each(|_| stats.count_call("get", false));
            stats.sample(1_000_000 + tick * 100);
        }
        assert_eq!(stats.commands_per_second(), 50);
        (41..=60).for_each(|tick| stats.sample(1_000_000 + tick * 100));
        assert_eq!(stats.commands_per_second(), 0);
    }

    #[test]
    fn errors_are_counted_by_their_code() {
        let mut stats = Stats::default();
        for text in ["MOVED 1 10.0.0.1:6379", "ERR no", "MOVED 2 10.0.0.1:6379"] {
            stats.count_reply(&Reply::error(text), RespVersion::Resp2);
        }
        stats.count_reply(&Reply::ok(), RespVersion::Resp2);
        assert_eq!(stats.errors().collect::<Vec<_>>(), [("ERR", 1), ("MOVED", 2)]);
        assert_eq!(stats.error_replies, 3);
    }
}
