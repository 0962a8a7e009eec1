//! Statistics: what a node counts of its work, since it started or since CONFIG RESETSTAT.
//!
//! Each event adds to its number when it happens; INFO formats them only when it is asked for. Rules:
//! CM-27. Never: decides anything.

use litemap::LiteMap;
use rcsim_protocol::{Command, Reply, RespVersion};

use super::latency::Durations;

/// Samples that the rate of commands is an average of; one is taken with each timer.
const SAMPLES: usize = 16;

/// What a node has counted.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stats {
    pub(crate) connections: u64,
    /// Connections that came although there were too many.
    pub(crate) rejected_connections: u64,
    /// Commands that ran.
    pub(crate) commands: u64,
    /// How often each of them ran or did not, in the order in which they came first. There are few, so looking through
    /// them is cheap.
    calls: Vec<(&'static str, Calls)>,
    /// Of those commands that took any time.
    durations: LiteMap<&'static str, Durations>,
    /// Commands that came in, and replies, with their bytes.
    pub(crate) inputs: u64,
    pub(crate) input_bytes: u64,
    pub(crate) outputs: u64,
    pub(crate) output_bytes: u64,
    samples: Samples,
    /// Errors that were replied, and by their code.
    pub(crate) error_replies: u64,
    errors: LiteMap<Box<str>, u64>,
}

/// What became of one command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Calls {
    /// It ran.
    pub(crate) calls: u64,
    /// It was refused before.
    pub(crate) rejected: u64,
    /// It ran, and replied an error.
    pub(crate) failed: u64,
}

/// The counts that have a rate, at one timer.
#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    /// 0: it was not taken yet.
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
    /// A command ran.
    pub(crate) fn called(&mut self, name: &'static str, failed: bool) {
        self.commands += 1;
        let calls = self.calls_of(name);
        calls.calls += 1;
        calls.failed += u64::from(failed);
    }

    /// Counts a command that took this many µs.
    pub(crate) fn took(&mut self, name: &'static str, micros: u64) {
        self.durations.entry(name).or_default().add(micros);
    }

    /// How long a command took; calls that took no time are not among these.
    pub(crate) fn durations(&self, name: &str) -> Durations {
        self.durations.get(name).cloned().unwrap_or_default()
    }

    /// A command was refused.
    pub(crate) fn rejected(&mut self, name: &'static str) {
        self.calls_of(name).rejected += 1;
    }

    fn calls_of(&mut self, name: &'static str) -> &mut Calls {
        // The name of a command nearly always is at the same place: that is quicker to see than its letters.
        let same_place = self.calls.iter().position(|(known, _)| std::ptr::eq(*known, name));
        let known = same_place.or_else(|| self.calls.iter().position(|(known, _)| *known == name));
        let index = known.unwrap_or_else(|| {
            self.calls.push((name, Calls::default()));
            self.calls.len() - 1
        });
        &mut self.calls[index].1
    }

    /// What became of the commands that came, in the order of their names.
    pub(crate) fn calls(&self) -> Vec<(&'static str, Calls)> {
        let mut calls = self.calls.clone();
        calls.sort_by_key(|(name, _)| *name);
        calls
    }

    /// Something is replied; errors are counted by the word that they begin with.
    pub(crate) fn replied(&mut self, reply: &Reply, version: RespVersion) {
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

    /// The codes of errors that were replied, in order, and how often each was.
    pub(crate) fn errors(&self) -> impl Iterator<Item = (&str, u64)> {
        self.errors.iter().map(|(code, count)| (&**code, *count))
    }

    /// A command came in.
    pub(crate) fn received(&mut self, command: &Command) {
        self.inputs += 1;
        self.input_bytes += command.resp_len();
    }

    /// Notes how much there was since the last sample.
    pub(crate) fn sample(&mut self, now_ms: i64) {
        let Stats { commands, input_bytes, output_bytes, .. } = *self;
        let Samples { ring, oldest } = &mut self.samples;
        ring[*oldest] = Sample { at_ms: now_ms, commands, input_bytes, output_bytes };
        *oldest = if *oldest == SAMPLES { 0 } else { *oldest + 1 };
    }

    /// Commands in a second, of late.
    pub(crate) fn commands_per_second(&self) -> u64 {
        self.samples.per_second(|sample| sample.commands)
    }

    /// Bytes of commands in a second, of late.
    pub(crate) fn input_per_second(&self) -> u64 {
        self.samples.per_second(|sample| sample.input_bytes)
    }

    /// Bytes of replies in a second, of late.
    pub(crate) fn output_per_second(&self) -> u64 {
        self.samples.per_second(|sample| sample.output_bytes)
    }
}

impl Samples {
    /// The average of how much a count grew in a second from each sample to the next.
    fn per_second(&self, count: fn(&Sample) -> u64) -> u64 {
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
            (0..5).for_each(|_| stats.called("get", false));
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
            stats.replied(&Reply::error(text), RespVersion::Resp2);
        }
        stats.replied(&Reply::ok(), RespVersion::Resp2);
        assert_eq!(stats.errors().collect::<Vec<_>>(), [("ERR", 1), ("MOVED", 2)]);
        assert_eq!(stats.error_replies, 3);
    }
}
