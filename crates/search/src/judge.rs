//! The outcome of one injection.
//!
//! A failure is a wrong result unless the record of requests shows one of these, in this order:
//!
//! | Outcome | Evidence |
//! |---|---|
//! | gave up | A request got an error or no reply, and the failure names that error. Outside of a test, it was not sent again with success. A timeout names it only within 20 s. |
//! | depends | An acknowledged write was lost, under a fault that can replace a master, and a later request *saw* its key. |
//! | depends | A message was published on a channel whose subscriber was reconnecting, or did not arrive while the node of either was frozen. |
//! | depends | A request saw a key whose TTL had ended since the fault. After a pause, a key does not count if it was seen to last for ever, unless the exception is one for expiry. |
//! | depends | No request failed for good, and the only reply that differs from those without faults is a shorter TTL. |
//! | gave up | An outage only delayed requests, and the failure names a timeout. |
//! | depends | An outage only delayed requests, and one still waits or all keys and replies are those of the run without faults. |
//! | depends | No request failed for good, no key lost its TTL, and the failure also occurs if all applications are merely paused, or in real time cut off (`delays`). |
//! | depends | A node was down, and the failure also occurs, with a request still waiting, if it is frozen while the client retries (`deadlines`). |
//! | depends | A node was down, the client may still have been retrying, and the failure comes at the same time whether the node dies or is frozen. |
//!
//! A request *sees* a key if it may read it, once the replies about that key are no longer those of the run without faults.
//! The program may ignore what it sees, so a lost write or an expiry is then checked by further runs (`control`).
//! *Only delayed* means that none failed for good or was given up, and that there was no scan, subscription or WATCH. If a
//! write ran twice, a delay is an excuse only by a pause, and a missed message only under two faults. Each row has a twin in `tests` that stays a bug.

mod control;
mod deadlines;
mod delays;
mod dependence;
mod evidence;
mod expiries;
mod key_changes;
mod losses;
mod messages;
mod reading;
mod shorter_ttls;
#[cfg(test)]
pub(crate) mod tests;

use rcsim_observe::program_failure::{ProgramFailure, without_colours};
use rcsim_observe::summary::{ProgramRun, Said};
use rcsim_observe::{Application, Summary};
use rcsim_protocol::SharedSort;
use rcsim_scenario::{ActionKind, Extension, Plan, PlannedAction, Scenario};
use serde_json::Value;

use crate::Search;
use crate::errors::TIMEOUT_WORDS;
use crate::fault::Fault;
use crate::plan::append_entry;
use crate::result::InjectionResult;
use crate::suite::marks_failed_test;
use evidence::Evidence;
use reading::{Expiry, Reading};

/// In characters.
pub(crate) const LONGEST_ID_MESSAGE: usize = 100;
/// Latency alone varies by less, in ns.
const SHORTEST_DELAY_NS: u64 = 10_000_000;

/// Makes a further run of the user's code; `None` if it could not be judged.
pub type Rerun<'a> = &'a mut dyn FnMut(Scenario) -> Option<Observed>;

/// A finished run.
#[derive(Clone, Debug)]
pub struct Observed {
    /// Its summary, with the applications and their requests.
    pub summary: Summary,
    /// How the user's code has ended.
    pub ending: Ending,
    /// The acknowledged writes that are known to be lost: the key of each, and a time in ns during its request.
    pub lost_writes: Vec<(Vec<u8>, u64)>,
}

/// How the user's code has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// As it should.
    Passed,
    /// With this output, or this text of a panic or an error.
    Failed(String),
    /// It has not.
    Hangs,
}

impl Observed {
    /// Reads the ending from the programs and the expectations of a scenario.
    pub fn of_programs(scenario: &Scenario, summary: Summary) -> Observed {
        let plan = Plan::of(scenario);
        let mut endings = Vec::from_iter(plan.iter().filter_map(|entry| {
            let PlannedAction::Extension(Extension::Exec { exit, is_background, .. }) = entry.action else {
                return None;
            };
            let run = summary.programs.iter().rfind(|run| run.id == entry.id)?;
            match run.ended {
                Some(end) if end.status == i32::from(exit) => None,
                Some(end) => Some((end.at_ns, Ending::of_status(end.status, run.shown()))),
                None => (!is_background).then(|| (u64::MAX, Ending::of_unfinished(run.shown()))),
            }
        }));
        endings.shared_sort_by_key(|(at_ns, _)| *at_ns);
        let missed = summary.expectations.iter().find(|it| it.held == Some(false));
        let missed = missed.map(|it| Ending::Failed(format!("expected: {}; found: {}", it.text, it.seen)));
        let ending =
            endings.into_iter().map(|(_, ending)| ending).next().or(missed).unwrap_or(Ending::Passed);
        Observed::new(summary, ending)
    }

    /// Whether every fault has come, and an application has felt one. A restart need not have come yet.
    pub fn has_met_faults(&self) -> bool {
        let mut due = self
            .summary
            .faults
            .iter()
            .filter(|it| it.must_fire && it.action_kind() != Some(ActionKind::Restart));
        due.all(|fault| fault.fired())
            && self.summary.judgement().applications().iter().any(|it| it.has_met_fault)
    }

    /// Its output and the failures in it; `None` if it has passed.
    fn failures(&self) -> Option<(&str, Vec<ProgramFailure>)> {
        match &self.ending {
            Ending::Passed => None,
            Ending::Hangs => Some(("", vec![hang(&self.summary)])),
            Ending::Failed(output) => Some((output, ProgramFailure::all_in(output))),
        }
    }

    /// Takes the lost writes from the summary.
    pub fn new(summary: Summary, ending: Ending) -> Observed {
        let own = summary.losses.iter().filter(|loss| summary.judgement().application(loss.client).is_some());
        let lost_writes = own.map(|loss| (loss.key.as_bytes().to_vec(), loss.acknowledged_ns)).collect();
        Observed { summary, ending, lost_writes }
    }
}

impl Ending {
    /// That of a program that still runs. A failed test often leaves a connection open, which keeps Node.js alive.
    pub fn of_unfinished(output: String) -> Ending {
        let has_failed_test = ProgramFailure::all_in(&output).iter().any(|it| it.test.is_some());
        if has_failed_test { Ending::Failed(output) } else { Ending::Hangs }
    }

    /// That of a program with a wrong exit status.
    pub fn of_status(status: i32, output: String) -> Ending {
        Ending::Failed(if output.trim().is_empty() { format!("it exited with {status}") } else { output })
    }
}

impl Search {
    /// Judges the run of [`Search::scenario`]. A failure that seems to depend on a loss needs a `rerun` or more.
    pub fn judge(
        &self,
        index: usize,
        scenario: &Scenario,
        run: &Observed,
        rerun: Rerun<'_>,
    ) -> InjectionResult {
        let (without_faults, calm) = self.without_faults();
        let judge = Judge {
            faults: self.outline().injections[index].iter().map(|(fault, _)| *fault).collect(),
            calm,
            without_faults,
            can_pause: self.can_pause(),
            // The caller may have changed its length.
            keeping_writes: self.keeping_writes(index).map(|it| Scenario { until: scenario.until, ..it }),
        };
        judge.result(scenario, run, rerun)
    }
}

/// What is known of an injection before its run.
struct Judge<'a> {
    faults: Vec<Fault>,
    /// The applications of the run without faults.
    calm: &'a [Application],
    without_faults: &'a Scenario,
    can_pause: bool,
    /// The same fault, without its loss of writes.
    keeping_writes: Option<Scenario>,
}

impl Judge<'_> {
    fn result(&self, scenario: &Scenario, run: &Observed, rerun: Rerun<'_>) -> InjectionResult {
        if run.ending == Ending::Passed {
            return if run.has_met_faults() { InjectionResult::Passed } else { InjectionResult::NotMet };
        }
        let Some(seen) = self.read(run, Expiry::Excuses) else {
            return InjectionResult::Error("it failed before any fault".to_owned());
        };
        InjectionResult::Failed(Box::new(self.checked(&seen, scenario, rerun)))
    }

    /// Replaces the faults of a scenario by one.
    fn with_only(&self, mut scenario: Scenario, fault: Fault, entry: Value) -> Option<Scenario> {
        scenario.timeline.clone_from(&self.without_faults.timeline);
        append_entry(&mut scenario, fault.word(), entry).map(|()| scenario)
    }

    fn of_control(&self, fault: Fault) -> Judge<'_> {
        Judge { faults: vec![fault], keeping_writes: None, ..*self }
    }

    /// `None` if it has passed, or has failed before any fault.
    fn read<'a>(&'a self, run: &'a Observed, expiry: Expiry) -> Option<Reading<'a>> {
        let (summary, (output, failures)) = (&run.summary, run.failures()?);
        let started = self.faults.iter().copied().filter(|fault| has_come(*fault, summary)).collect();
        let first = failures.first().cloned().unwrap_or_default();
        let failed_ns =
            summary.programs.iter().rfind(|it| it.shown() == output).and_then(|it| time_of(&first, it));
        let mut evidence =
            Evidence::of(summary.judgement().applications(), self.calm, started, (output, first))?;
        evidence.failed_ns = failed_ns;
        Some(Reading::new((run, self.faults[0]), evidence, &failures, expiry))
    }
}

/// The second fault of a pair may never get its request.
fn has_come(fault: Fault, summary: &Summary) -> bool {
    let is_own = |id: &str| id.rsplit_once('-').is_some_and(|(word, _)| word == fault.word());
    !summary.faults.iter().any(|entry| is_own(&entry.id))
        || summary.faults.iter().any(|entry| is_own(&entry.id) && !entry.started_ns.is_empty())
}

/// When the first failure was printed, in ns. A test runner may print it long after it has occurred, so only its mark counts.
fn time_of(failure: &ProgramFailure, run: &ProgramRun) -> Option<u64> {
    let (mut ended_lines, mut line) = (0, String::new());
    let shows_it = |said: &&Said| {
        said.text.split_inclusive('\n').any(|part| {
            line.push_str(part);
            let is_shown = match failure.test {
                Some(_) => marks_failed_test(without_colours(&line).trim_end()),
                None => !failure.span.is_empty() && ended_lines >= failure.span.start,
            };
            if part.ends_with('\n') {
                (ended_lines, line) = (ended_lines + 1, String::new());
            }
            is_shown
        })
    };
    run.output.iter().find(shows_it).map(|said| said.at_ns)
}

fn names_timeout(failure: &ProgramFailure) -> bool {
    TIMEOUT_WORDS.iter().any(|word| failure.line.to_lowercase().contains(word))
}

fn hang(summary: &Summary) -> ProgramFailure {
    let mut failure = ProgramFailure::default();
    failure.line = match summary.judgement().applications().iter().flat_map(|it| &it.waiting).next() {
        Some(request) => format!("it still waits for {}", request.in_words(&summary.names)),
        None => "it does not end".to_owned(),
    };
    failure
}
