//! Whether a failure needs only that time passes, as that of a test with a deadline or of a rate limiter does.
//!
//! Every fault delays its request, if only by milliseconds. A control run has that delay and no other part of the fault.

use rcsim_protocol::conversation::may_block;
use rcsim_report::rounded;
use rcsim_scenario::{Action, Distribution, Entry, LONGEST_DELAY, RequestMoment, Span, Target};

use super::Control;
use super::attempts::{PROMPT_NS, earlier_attempts, is_unanswered};
use super::facts::Evidence;
use super::record::Record;
use crate::Ending;
use crate::fault::Fault;
use crate::kinds::Call;

/// What the control run adds for a request that was still waiting when the program ended, in ns.
const OPEN_END_NS: u64 = 1_000_000_000;

pub(super) fn failure_of_delay<'a>(record: &Record<'a>, control: Control<'_>) -> Option<Evidence<'a>> {
    if record.faults.iter().any(|fault| fault.is_pause()) {
        return Some(Evidence::saying("no request failed, and the application was only paused".to_owned()));
    }
    let hit = record.hit()?;
    if record.has(Fault::Killed) {
        return failure_of_downtime(record, hit, control);
    }
    // A blocking command is meant to take time, unless its node has stopped.
    let has_outage = record.faults.iter().any(|fault| fault.is_outage());
    let calls = record
        .attempts
        .recent()
        .filter(|call| has_outage || !may_block(call.command) || call.is_any(&["WAIT"]));
    let slowest = calls.max_by_key(|call| duration_ns(call, record)).unwrap_or(hit);
    let waited_ns = duration_ns(slowest, record);
    let is_open = is_unanswered(slowest.request) && waited_ns >= PROMPT_NS;
    let lost_ns = time_lost_ns(record);
    let delay_ns = lost_ns.max(waited_ns + if is_open { OPEN_END_NS } else { 0 });
    let result = match run_with_delay(record, hit, delay_ns, control) {
        Some(Ending::Passed) => return None,
        Some(_) => "the program also fails if its requests are only delayed that long",
        None => "no control run could show whether that is the cause",
    };
    if lost_ns > 2 * waited_ns {
        return Some(Evidence::saying(format!(
            "its requests came up to {} late; {result}",
            rounded(lost_ns)
        )));
    }
    let took = if is_open { "still waited after" } else { "took" };
    Some(Evidence::at(slowest, format!("{} {took} {}; {result}", record.name(slowest), rounded(waited_ns))))
}

/// A restart delays no request, so its control run pauses the application instead.
fn failure_of_downtime<'a>(
    record: &Record<'a>,
    hit: &Call<'_>,
    control: Control<'_>,
) -> Option<Evidence<'a>> {
    let sentence = match run_with_pause(record, hit, control) {
        Some(Ending::Passed) => return None,
        Some(_) => "the program also fails if it is only paused for as long as it was down",
        None => "no control run could show whether the time for which it was down is the cause",
    };
    Some(Evidence::saying(sentence.to_owned()))
}

/// How far the requests have fallen behind those without faults. Small delays add up, as with a redirect for each.
fn time_lost_ns(record: &Record<'_>) -> u64 {
    let calls = record.attempts.calls.iter().filter(|call| call.is_answered());
    let calm = record.calm().iter().filter(|call| call.is_answered());
    let same = calls.zip(calm).take_while(|(call, usual)| call.command.name() == usual.command.name());
    let lateness =
        same.filter_map(|(call, usual)| call.request.ended_ns?.checked_sub(usual.request.ended_ns?));
    lateness.max().unwrap_or(0)
}

/// From the first attempt at a request to the end of this one.
fn duration_ns(call: &Call<'_>, record: &Record<'_>) -> u64 {
    // Only the last attempt is followed back, so that a long chain of them is walked once.
    let first = if record.attempts.is_resent(call) { None } else { earlier_attempts(call).last() };
    let sent_ns = first.unwrap_or(call.request).sent_ns.max(record.attempts.start_ns);
    call.request.ended_ns.unwrap_or_else(|| record.end_ns(call.sender)).saturating_sub(sent_ns)
}

fn run_with_pause(record: &Record<'_>, hit: &Call<'_>, control: Control<'_>) -> Option<Ending> {
    let pause = Action::Pause { who: Target::Sender, length: Some(Span::from_secs(1)) };
    let mut scenario = record.scenario_without_faults();
    scenario.timeline.push(record.control_entry(&scenario, hit, RequestMoment::After, pause)?);
    Some(control(&scenario)?.ending)
}

fn run_with_delay(
    record: &Record<'_>,
    hit: &Call<'_>,
    delay_ns: u64,
    control: Control<'_>,
) -> Option<Ending> {
    let delay = Span::from_millis(delay_ns.div_ceil(1_000_000).max(1));
    if delay > LONGEST_DELAY {
        return None;
    }
    let slow_link = Action::Network {
        between: (Target::Sender, Target::All),
        latency: Some(Distribution::Constant(delay)),
        loss: None,
        drop: Vec::new(),
        refuse: false,
        reset: false,
        bandwidth: None,
        one_way: true,
        length: Some(delay),
    };
    let mut scenario = record.scenario_without_faults();
    let entry = record.control_entry(&scenario, hit, RequestMoment::Before, slow_link)?;
    scenario.timeline.push(Entry { must_fire: false, ..entry });
    Some(control(&scenario)?.ending)
}
