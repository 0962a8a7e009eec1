//! `longest-outage` and `time-down`, which read the outages that the report shows.

use rcsim_observe::impact::Downtime;
use rcsim_protocol::phrases::rounded;
use rcsim_scenario::{Expectation, SpanBounds};

use super::evaluation::Answer;
use super::{Miss, RunEnd};

/// The parts of either expectation.
#[derive(Clone, Copy)]
pub(super) struct OutageLimit {
    pub(super) bounds: SpanBounds,
    /// Whether it is about the sum of all outages, instead of the longest.
    pub(super) is_total: bool,
    pub(super) counts_writes: bool,
    /// Whether the scenario asks for that in so many words.
    names_writes: bool,
}

impl OutageLimit {
    pub(super) fn of(spec: &Expectation) -> Option<OutageLimit> {
        let (limits, is_total, writes) = match *spec {
            Expectation::LongestOutage { limits, writes } => (limits, false, writes),
            Expectation::TimeDown { limits, writes } => (limits, true, writes),
            _ => return None,
        };
        let counts_writes = limits.counts_writes(writes);
        Some(OutageLimit { bounds: limits.0, is_total, counts_writes, names_writes: writes == Some(true) })
    }

    /// What it limits, in words.
    pub(super) const fn subject(self) -> &'static str {
        match (self.is_total, self.names_writes) {
            (false, false) => "the longest outage",
            (false, true) => "the longest time without writes",
            (true, false) => "the total time down",
            (true, true) => "the total time without writes",
        }
    }

    /// Its limits in words: `at most 20s`.
    pub(super) fn range(self) -> String {
        match (self.bounds.at_least, self.bounds.at_most) {
            (Some(least), Some(most)) => format!("{least} to {most}"),
            (Some(least), None) => format!("at least {least}"),
            (None, most) => format!("at most {}", most.unwrap_or_default()),
        }
    }

    /// The time that it limits, in ns, and its result. `checked_ns` is the time of its `check`, if it has one.
    pub(super) fn judge(self, checked_ns: Option<u64>, end: &RunEnd<'_>) -> (u64, Answer) {
        let downtimes = self.downtimes(end);
        let until_ns = checked_ns.unwrap_or(end.now_ns);
        let time_ns = self.time_ns(downtimes, until_ns);
        let is_open = checked_ns.is_none() && downtimes.last().is_some_and(|it: &Downtime| !it.has_ended);
        let seen = if is_open { format!("{} so far", rounded(time_ns)) } else { rounded(time_ns) };
        let is_only_of_writes = time_ns > self.time_ns(&end.impact.downtimes, until_ns) && !self.names_writes;
        let seen = if is_only_of_writes { format!("{seen}, counting the time without writes") } else { seen };
        let is_too_long = self.bounds.at_most.is_some_and(|most| time_ns > most.as_nanos());
        let is_too_short = self.bounds.at_least.is_some_and(|least| time_ns < least.as_nanos());
        let answer = if is_too_long || (is_too_short && !is_open) {
            Answer::Missed(Miss::Broken, seen)
        } else if is_open && (is_too_short || self.bounds.at_most.is_some()) {
            Answer::CutShort(format!("the last outage had not ended when the run did, with {seen}"))
        } else {
            Answer::Held(seen)
        };
        (time_ns, answer)
    }

    /// The moment at which an outage has used up the allowed time and still continues, in ns.
    pub(super) fn exceeded_ns(self, end: &RunEnd<'_>) -> Option<u64> {
        let mut left_ns = self.bounds.at_most?.as_nanos();
        for outage in self.downtimes(end) {
            if outage.length_ns() > left_ns {
                return Some(outage.from_ns + left_ns);
            }
            if self.is_total {
                left_ns -= outage.length_ns();
            }
        }
        None
    }

    fn time_ns(self, downtimes: &[Downtime], until_ns: u64) -> u64 {
        let lengths = downtimes.iter().map(|it| it.until_ns.min(until_ns).saturating_sub(it.from_ns));
        if self.is_total { lengths.sum() } else { lengths.max().unwrap_or(0) }
    }

    fn downtimes<'a>(self, end: &RunEnd<'a>) -> &'a [Downtime] {
        if self.counts_writes { &end.impact.write_downtimes } else { &end.impact.downtimes }
    }
}
