//! The outcome of one injection.
//!
//! A failure is a wrong result unless the record of requests shows one of these, in this order:
//!
//! | Outcome | Evidence |
//! |---|---|
//! | gave up | A request got an error or no reply, and the failure names that error. Outside of a test, it was not sent again with success. |
//! | depends | An acknowledged write was lost, under a fault that can replace a master, and a later request *saw* its key. |
//! | depends | A message was published on a channel whose subscriber was reconnecting. |
//! | depends | A request saw a key whose TTL had ended during a pause or an outage. After a pause, not if the key was written again and other work followed, unless the exception is one for expiry. |
//! | gave up | An outage only delayed requests, and the failure names a timeout. |
//! | depends | An outage only delayed requests, and one still waits or all keys and replies are those of the run without faults. |
//!
//! A request *sees* a key if it may read it, once the replies about that key are no longer those of the run without faults.
//! A clean-up sees nothing: if only deletions and listings have seen the keys, a second run decides (`clean_up`).
//! *Only delayed* means that none failed for good or was given up, and that there was no scan, subscription or WATCH. If a
//! write ran twice, only the first two rows apply. Each row has a twin in `tests` that stays a bug.

mod clean_up;
mod dependence;
mod evidence;
mod losses;
#[cfg(test)]
pub(crate) mod tests;

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_observe::{Application, Summary};
use rcsim_protocol::SharedSort;
use rcsim_report::escape::in_line;
use rcsim_report::secrets::Secrets;
use rcsim_scenario::{ActionKind, Extension, Plan, PlannedAction, Scenario};

use crate::errors::TIMEOUT_WORDS;
use crate::fault::{COLUMNS, Fault};
use crate::result::{Failure, InjectionResult, Outcome};
use crate::{Search, pattern};
use dependence::{Dependence, evidence_line};
use evidence::Evidence;

const REQUEST_LINES: usize = 6;
/// In characters.
const LONGEST_LINE: usize = 200;
pub(crate) const LONGEST_ID_MESSAGE: usize = 100;
/// The wire cannot tell a timeout from a `finally` block that closes the client.
const GIVEN_UP: &str = "was given up before the failure; unless a teardown did that, a timeout was swallowed";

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
                None => (!is_background).then_some((u64::MAX, Ending::Hangs)),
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
    /// That of a program with a wrong exit status.
    pub fn of_status(status: i32, output: String) -> Ending {
        Ending::Failed(if output.trim().is_empty() { format!("it exited with {status}") } else { output })
    }
}

impl Search {
    /// Judges the run of [`Search::scenario`]. Few failures need a `rerun`.
    pub fn judge(
        &self,
        index: usize,
        scenario: &Scenario,
        run: &Observed,
        rerun: Rerun<'_>,
    ) -> InjectionResult {
        let faults = Vec::from_iter(self.outline().injections[index].iter().map(|(fault, _)| *fault));
        judge(&faults, &self.applications, scenario, run, rerun)
    }
}

/// `calm` has the applications of the run without faults.
fn judge(
    faults: &[Fault],
    calm: &[Application],
    scenario: &Scenario,
    run: &Observed,
    rerun: Rerun<'_>,
) -> InjectionResult {
    let summary = &run.summary;
    let Some((output, failures)) = run.failures() else {
        return if run.has_met_faults() { InjectionResult::Passed } else { InjectionResult::NotMet };
    };
    let started = faults.iter().copied().filter(|fault| has_come(*fault, summary)).collect();
    let mut failure = failures.first().cloned().unwrap_or_default();
    let applications = summary.judgement().applications();
    let Some(evidence) = Evidence::of(applications, calm, started, (output, failure.clone())) else {
        return InjectionResult::Error("it failed before any fault".to_owned());
    };
    let hangs = run.ending == Ending::Hangs;
    let trouble = |failure: &ProgramFailure| evidence.fatal_trouble(failure).filter(|_| !hangs);
    let is_unexplained = |it: &&ProgramFailure| trouble(it).is_none() && !names_timeout(it);
    let (fatal, mut clean_up) = (trouble(&failure), None);
    let mut has_mattered = |reach: &_| {
        let found = evidence.harmless_clean_up(reach, (scenario, run), rerun);
        clean_up = clean_up.or(found);
        found.is_none()
    };
    let dependence =
        fatal.is_none().then(|| Dependence::of(run, &evidence, &failure, &mut has_mattered)).flatten();
    let (outcome, mut occasion) = match (fatal, &dependence) {
        (Some(trouble), _) => (Outcome::GaveUp, trouble.occasion(evidence.is_node_down())),
        (_, Some(dependence)) => (Outcome::Depends, dependence.occasion.to_owned()),
        _ if hangs => (Outcome::NeverRecovers, String::new()),
        _ if names_timeout(&failure) && evidence.is_only_delayed() && !evidence.has_run_twice() => {
            (Outcome::GaveUp, "on a late reply".to_owned())
        }
        _ => (Outcome::WrongResult, String::new()),
    };
    // A later failure may only follow from what the first has left behind, but it must not hide behind it.
    let later = failures.iter().skip(1).find(is_unexplained).filter(|_| outcome == Outcome::GaveUp);
    if let Some(later) = later {
        (failure, occasion) = (later.clone(), "in one test, and then another failed".to_owned());
    }
    let shown = |text: &str| String::from_iter(Secrets::of(summary).masked(text).chars().take(LONGEST_LINE));
    let (line, test) = (shown(&failure.line), failure.test.as_deref().map(shown));
    let (title, texts) = (outcome.title(&occasion), (test.as_deref(), &*line));
    let (id, group) = if hangs {
        (format!("{title}: {}", COLUMNS[faults[0].column()].replace("- ", "")), None)
    } else if outcome != Outcome::GaveUp || later.is_some() {
        let has_ignored_error =
            outcome.is_bug() && test.is_some() && !evidence.has_run_twice() && evidence.has_failed_request();
        id_and_group(title, texts, &failure, has_ignored_error)
    } else {
        (title, None)
    };
    let id = Vec::from_iter(id.trim_end_matches('*').split_whitespace()).join(" ");
    let mut requests = rcsim_report::requests::around_fault(summary, REQUEST_LINES);
    let remarks = [
        dependence.map(|it| (it.witness, it.evidence)),
        clean_up
            .map(|call| (Some(call), "did not find a key, but the failure stays if that key is put back")),
        evidence.given_up().filter(|_| outcome == Outcome::WrongResult).map(|call| (Some(call), GIVEN_UP)),
    ];
    requests.extend(remarks.into_iter().flatten().next().map(|it| evidence_line(it, &Secrets::of(summary))));
    InjectionResult::Failed(Box::new(Failure {
        group: group.unwrap_or_else(|| id.clone()),
        id: in_line(&id).into_owned(),
        outcome,
        occasion,
        test,
        line,
        place: failure.place,
        requests,
        scenario: scenario.to_json(),
        repeats: None,
    }))
}

/// Those of a failure that its own words identify. `test` and `line` are masked.
fn id_and_group(
    title: String,
    (test, line): (Option<&str>, &str),
    failure: &ProgramFailure,
    has_ignored_error: bool,
) -> (String, Option<String>) {
    let mut id = vec![title];
    // The cases of a parametrised test are one test.
    id.extend(test.and_then(|test| test.split('[').next()).map(str::to_owned));
    let cause = if has_ignored_error { Some("") } else { failure.place.as_deref() };
    let group = cause.map(|cause| format!("{}: {cause}", id.join(": ")));
    id.push(pattern::of_message(line).chars().take(LONGEST_ID_MESSAGE).collect());
    // A line number does not survive an edit, so only a failure without a message has it.
    let place = failure.place.as_ref().filter(|_| failure.exception() == Some(&failure.line));
    id.extend(place.and_then(|it| it.rsplit('/').next()).map(str::to_owned));
    (id.join(": "), group)
}

/// The second fault of a pair may never get its request.
fn has_come(fault: Fault, summary: &Summary) -> bool {
    let is_own = |id: &str| id.rsplit_once('-').is_some_and(|(word, _)| word == fault.word());
    !summary.faults.iter().any(|entry| is_own(&entry.id))
        || summary.faults.iter().any(|entry| is_own(&entry.id) && !entry.started_ns.is_empty())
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
