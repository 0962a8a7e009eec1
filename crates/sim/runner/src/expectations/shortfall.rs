//! Says what happened instead of what an expectation asked for, with its number.

use rcsim_observe::Shortfall;
use rcsim_protocol::phrases::{agreeing, counted_with_commas, length, rounded, with_commas};
use rcsim_scenario::{Anchor, Count, Edge, Expectation, FaultRef, LostWrites, Ratio, Span, State, Target};

use super::outages::OutageLimit;
use super::time_limit::{Delay, Lateness};
use super::{TrackedExpectation, sentence};

/// The number that an expectation about operations has counted, or the time of one about outages, in ns.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tally {
    pub(super) number: u64,
    /// The number of all operations that could have counted.
    pub(super) out_of: u64,
}

impl Tally {
    pub(super) const fn of(number: u64) -> Tally {
        Tally { number, out_of: 0 }
    }
}

/// A shortfall that has no size.
pub(super) fn plain(happened: String, expected: String) -> Shortfall {
    Shortfall { happened, expected, size: 0, is_open: false }
}

/// The shortfall of an expectation that was missed. `seen` is the result of its evaluation.
pub(super) fn of(item: &TrackedExpectation, seen: &str) -> Shortfall {
    let mut shortfall = of_any_time(item, seen);
    if let Some(at_ns) = item.checked_ns
        && item.lateness.is_none()
    {
        shortfall.happened = format!("at {}, {}", rounded(at_ns), shortfall.happened);
    }
    shortfall
}

fn of_any_time(item: &TrackedExpectation, seen: &str) -> Shortfall {
    let spec = &item.spec;
    let number = item.tally.number;
    if let Some(wanted) = spec.lost_writes() {
        return of_count(
            lost_writes(wanted, number - item.lost_data_keys, item.lost_data_keys),
            wanted.count,
            number,
        );
    }
    if let Some((event, count)) = spec.events() {
        let subject = sentence::event(&event);
        if item.seen == 0 && count.at_least == 1 {
            return plain(format!("{subject} never happened"), "the scenario expects it".to_owned());
        }
        let happened = match item.seen {
            0 => format!("{subject} never happened"),
            times => format!("{subject} happened {}", sentence::often(times)),
        };
        return of_count(happened, count, item.seen);
    }
    if let Some(limit) = OutageLimit::of(spec) {
        return of_outages(limit, number, seen);
    }
    let expects = format!("the scenario expects that {}", sentence::of(spec));
    match spec {
        Expectation::Eventually { state, node, within, of } => {
            let limit = Limit { state: *state, node: node.as_ref(), within: *within, anchor: of.as_ref() };
            match &item.lateness {
                Some(lateness) => limit.shortfall(lateness, item.checked_ns, expects),
                None => plain("the run ended before the time limit had begun".to_owned(), expects),
            }
        }
        Expectation::Answered { client, count } => {
            of_count(operations(number, "operation", client.as_deref(), "answered"), *count, number)
        }
        Expectation::StaleReads { client, count } => {
            of_count(operations(number, "read", client.as_deref(), "stale"), *count, number)
        }
        Expectation::Availability { client, at_least } => {
            availability(item.tally, client.as_deref(), *at_least)
        }
        Expectation::ServedAgain { within, .. } => {
            Shortfall { size: number, ..plain(seen.to_owned(), format!("the scenario allows {within}")) }
        }
        Expectation::Finding(id) => plain(format!("{id} did not occur"), expects),
        Expectation::Now { .. } | Expectation::Owner { .. } | Expectation::Role { .. }
            if item.checked_ns.is_none() =>
        {
            plain(format!("at the end, {seen}"), expects)
        }
        _ => plain(seen.to_owned(), expects),
    }
}

fn of_outages(limit: OutageLimit, time_ns: u64, seen: &str) -> Shortfall {
    match limit.bounds.at_most.filter(|most| time_ns > most.as_nanos()) {
        Some(most) => {
            // A narrow miss needs more digits, or it would read like the limit itself.
            let is_narrow = rounded(time_ns) == rounded(most.as_nanos());
            let time = if is_narrow { length(time_ns) } else { seen.to_owned() };
            let happened = format!("{} was {time}", limit.subject());
            Shortfall { size: time_ns, ..plain(happened, format!("the scenario allows {most}")) }
        }
        None => plain(
            format!("{} was {seen}", limit.subject()),
            format!("the scenario expects {}", limit.range()),
        ),
    }
}

fn of_count(happened: String, count: Count, number: u64) -> Shortfall {
    let least = with_commas(count.at_least);
    let (expected, size) = match count.at_most {
        Some(0) => ("the scenario allows none".to_owned(), number),
        Some(most) if most == count.at_least => {
            (format!("the scenario expects {least}"), number.abs_diff(most))
        }
        Some(most) if number > most => (format!("the scenario allows {}", with_commas(most)), number - most),
        _ => (format!("the scenario expects at least {least}"), count.at_least.saturating_sub(number)),
    };
    Shortfall { size, ..plain(happened, expected) }
}

fn lost_writes(wanted: LostWrites, number: u64, data_keys: u64) -> String {
    if data_keys > 0 {
        let keys = counted_with_commas(data_keys, "key");
        return match number {
            0 => format!("{keys} of the data set {} lost", agreeing(data_keys as usize, "was", "were")),
            _ => format!(
                "{keys} of the data set and {} were lost",
                counted_with_commas(number, "acknowledged write")
            ),
        };
    }
    let writes = match number {
        0 => "no acknowledged write was".to_owned(),
        1 => "1 acknowledged write was".to_owned(),
        _ => format!("{} acknowledged writes were", with_commas(number)),
    };
    format!("{writes} lost{}", sentence::loss_conditions(wanted))
}

/// `11 reads of app were stale`.
fn operations(number: u64, noun: &str, client: Option<&str>, state: &str) -> String {
    let was = agreeing(number as usize, "was", "were");
    format!("{}{} {was} {state}", counted_with_commas(number, noun), of_client(client))
}

fn of_client(client: Option<&str>) -> String {
    client.map(|name| format!(" of {name}")).unwrap_or_default()
}

fn availability(tally: Tally, client: Option<&str>, at_least: Ratio) -> Shortfall {
    let expected = format!("the scenario expects at least {}", percent(at_least));
    let millionths = (u128::from(tally.number) * 1_000_000 / u128::from(tally.out_of)) as u64;
    // The share is rounded as in the row `requests`, unless it would then seem to reach the expected one.
    let nearest = (millionths + 500) / 1000;
    let seems_enough = nearest * u64::from(at_least.denominator) >= 1000 * u64::from(at_least.numerator);
    let tenths = if seems_enough { millionths / 1000 } else { nearest };
    let happened = format!(
        "{}.{}% of {}{} were answered",
        tenths / 10,
        tenths % 10,
        counted_with_commas(tally.out_of, "operation"),
        of_client(client)
    );
    Shortfall { size: 1_000_000 - millionths, ..plain(happened, expected) }
}

/// A ratio as users write it, such as `99.9%`, or as a fraction if that needs more than four decimals.
fn percent(ratio: Ratio) -> String {
    let scaled = u128::from(ratio.numerator) * 1_000_000;
    let denominator = u128::from(ratio.denominator);
    if !scaled.is_multiple_of(denominator) {
        return ratio.to_string();
    }
    let millionths = scaled / denominator;
    let digits = format!("{}.{:04}", millionths / 10_000, millionths % 10_000);
    format!("{}%", digits.trim_end_matches('0').trim_end_matches('.'))
}

/// The parts of an `eventually`.
struct Limit<'a> {
    state: State,
    node: Option<&'a Target>,
    within: Span,
    anchor: Option<&'a Anchor>,
}

impl Limit<'_> {
    fn shortfall(&self, lateness: &Lateness, checked_ns: Option<u64>, expects: String) -> Shortfall {
        let Lateness { start_ns, ref delay, .. } = *lateness;
        let within_ns = self.within.as_nanos();
        let start = match checked_ns {
            Some(at_ns) if at_ns == start_ns => format!("the check at {}", rounded(at_ns)),
            _ => self.start(start_ns),
        };
        match delay {
            Delay::Reached { at_ns } => {
                let took_ns = at_ns - start_ns;
                // A narrow miss needs more digits, or it would read like the limit itself.
                let is_narrow = rounded(took_ns) == rounded(within_ns);
                let took = if is_narrow { length(took_ns) } else { rounded(took_ns) };
                let happened = format!("it took {took} after {start} until {}", self.reached());
                Shortfall { size: took_ns, ..plain(happened, format!("the scenario allows {}", self.within)) }
            }
            Delay::Open { checked_ns, why } => {
                let happened = format!("even {} after {start}, {why}", rounded(checked_ns - start_ns));
                Shortfall { size: u64::MAX, ..plain(happened, expects) }
            }
            Delay::Relapsed { at_ns, why } => {
                let after = rounded(at_ns - start_ns);
                let happened = format!("{} in time, and then, {after} after {start}, {why}", self.reached());
                plain(happened, "the scenario expects that state to last".to_owned())
            }
        }
    }

    /// The event with which the time limit began.
    fn start(&self, at_ns: u64) -> String {
        let Some(anchor) = self.anchor else {
            return format!("the last fault had ended at {}", rounded(at_ns));
        };
        let fault = match &anchor.fault {
            FaultRef::Kind(kind) => format!("a {}", kind.word()),
            FaultRef::Id(id) => id.clone(),
        };
        if anchor.edge == Edge::End { format!("the end of {fault}") } else { fault }
    }

    /// The state in the past tense.
    fn reached(&self) -> String {
        let nodes = self.node.map_or("every node".to_owned(), Target::to_string);
        match self.state {
            State::ClusterOk => format!("{nodes} reported the cluster as up"),
            State::ClusterFail => format!("{nodes} reported the cluster as down"),
            State::Converged => "the views agreed".to_owned(),
            State::ReplicasAttached if self.node.is_some() => format!("{nodes} had a replication link"),
            State::ReplicasAttached => "every replica had a replication link".to_owned(),
            State::SlotsCovered => "every slot was served".to_owned(),
            State::EpochsDistinct => "all masters had different config epochs".to_owned(),
        }
    }
}
