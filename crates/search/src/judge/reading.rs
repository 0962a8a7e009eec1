//! The outcome of a failed run as far as its own record shows it, and its words in a finding.

use rcsim_observe::program_failure::ProgramFailure;
use rcsim_report::escape::in_line;
use rcsim_report::secrets::Secrets;
use rcsim_scenario::Scenario;

use super::dependence::{Dependence, ON_TIMING, evidence_line};
use super::evidence::Evidence;
use super::losses::Loss;
use super::{Ending, LONGEST_ID_MESSAGE, Observed, names_timeout};
use crate::fault::{COLUMNS, Fault};
use crate::kinds::Call;
use crate::pattern;
use crate::result::{Failure, Outcome};

const REQUEST_LINES: usize = 6;
/// In characters.
const LONGEST_LINE: usize = 200;
/// The wire cannot tell a timeout from a `finally` block that closes the client.
const GIVEN_UP: &str = "was given up before the failure; unless a teardown did that, a timeout was swallowed";

/// What the end of a TTL in the record means.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Expiry {
    Excuses,
    /// A control run has postponed it, or has not confirmed it as the cause.
    IsIgnored,
}

pub(super) struct Reading<'a> {
    pub(super) run: &'a Observed,
    /// The first of the injection.
    fault: Fault,
    pub(super) evidence: Evidence<'a>,
    first: ProgramFailure,
    /// A failure that is reported in place of the first, because that one only gave up.
    later: Option<ProgramFailure>,
    outcome: Outcome,
    occasion: String,
    dependence: Option<Dependence<'a>>,
}

impl<'a> Reading<'a> {
    pub(super) fn new(
        (run, fault): (&'a Observed, Fault),
        evidence: Evidence<'a>,
        failures: &[ProgramFailure],
        expiry: Expiry,
    ) -> Reading<'a> {
        let (first, hangs) = (failures.first().cloned().unwrap_or_default(), run.ending == Ending::Hangs);
        let trouble = |failure: &ProgramFailure| evidence.fatal_trouble(failure).filter(|_| !hangs);
        let fatal = trouble(&first);
        let dependence = fatal.is_none().then(|| Dependence::of(run, &evidence, &first, expiry)).flatten();
        let (outcome, occasion) = match (fatal, &dependence) {
            (Some(trouble), _) => (Outcome::GaveUp, trouble.occasion(evidence.is_node_down())),
            (_, Some(dependence)) => (Outcome::Depends, dependence.occasion.to_owned()),
            _ if hangs => (Outcome::NeverRecovers, String::new()),
            _ if names_timeout(&first) && evidence.is_only_delayed() && !evidence.has_run_twice() => {
                (Outcome::GaveUp, "on a late reply".to_owned())
            }
            _ => (Outcome::WrongResult, String::new()),
        };
        // A later failure may only follow from what the first has left behind, but it must not hide behind it.
        let is_unexplained = |it: &&ProgramFailure| trouble(it).is_none() && !names_timeout(it);
        let later =
            failures.iter().skip(1).find(is_unexplained).filter(|_| outcome == Outcome::GaveUp).cloned();
        let occasion =
            if later.is_some() { "in one test, and then another failed".to_owned() } else { occasion };
        Reading { run, fault, evidence, first, later, outcome, occasion, dependence }
    }

    /// What it seems to depend on, if a control run can check that.
    pub(super) fn loss(&self) -> Option<&Loss<'a>> {
        self.dependence.as_ref()?.loss.as_ref()
    }

    /// The request that shows what it seems to depend on.
    pub(super) fn witness(&self) -> Option<&Call<'a>> {
        self.dependence.as_ref()?.witness.as_ref()
    }

    /// Whether the first failure is at the same place, with the same words apart from numbers.
    pub(super) fn fails_like(&self, other: &Reading<'_>) -> bool {
        let [own, other] =
            [&self.first, &other.first].map(|it| (&it.test, &it.place, pattern::of_message(&it.line)));
        own == other
    }

    /// Whether another run fails at its place, or may. A failure elsewhere is that of a later check.
    pub(super) fn may_recur_in(&self, run: &Observed) -> bool {
        run.failures().is_some_and(|(_, all)| {
            all.is_empty()
                || all.iter().any(|it| {
                    it.place.is_none() || self.first.place.is_none() || it.place == self.first.place
                })
        })
    }

    /// The requests around the fault.
    pub(super) fn requests(&self) -> Vec<String> {
        rcsim_report::requests::around_fault(&self.run.summary, REQUEST_LINES)
    }

    /// The evidence for the outcome, as a line.
    pub(super) fn remark(&self) -> Option<String> {
        let given_up = || self.evidence.given_up().filter(|_| self.outcome == Outcome::WrongResult);
        let remark = match &self.dependence {
            Some(dependence) => (dependence.witness.as_ref(), dependence.evidence),
            None => (Some(given_up()?), GIVEN_UP),
        };
        Some(evidence_line(remark, &Secrets::of(&self.run.summary)))
    }

    pub(super) fn failure(&self, scenario: &Scenario) -> Failure {
        self.failure_with((self.outcome, &self.occasion), self.remark(), scenario)
    }

    /// The same if further evidence has shown that it depends on timing.
    pub(super) fn failure_of_timing(&self, scenario: &Scenario, evidence: &str) -> Failure {
        let remark = evidence_line((None, evidence), &Secrets::default());
        self.failure_with((Outcome::Depends, ON_TIMING), Some(remark), scenario)
    }

    fn failure_with(
        &self,
        (outcome, occasion): (Outcome, &str),
        remark: Option<String>,
        scenario: &Scenario,
    ) -> Failure {
        let failure = self.later.as_ref().unwrap_or(&self.first);
        let secrets = Secrets::of(&self.run.summary);
        let shown = |text: &str| String::from_iter(secrets.masked(text).chars().take(LONGEST_LINE));
        let (line, test) = (shown(&failure.line), failure.test.as_deref().map(shown));
        let title = outcome.title(occasion);
        let (id, group) = if self.run.ending == Ending::Hangs {
            (format!("{title}: {}", COLUMNS[self.fault.column()].replace("- ", "")), None)
        } else if outcome != Outcome::GaveUp || self.later.is_some() {
            let has_ignored_error = outcome.is_bug()
                && test.is_some()
                && !self.evidence.has_run_twice()
                && self.evidence.has_failed_request();
            id_and_group(title, (test.as_deref(), &line), failure, has_ignored_error)
        } else {
            (title, None)
        };
        let id = Vec::from_iter(id.trim_end_matches('*').split_whitespace()).join(" ");
        Failure {
            group: group.unwrap_or_else(|| id.clone()),
            id: in_line(&id).into_owned(),
            outcome,
            occasion: occasion.to_owned(),
            test,
            line,
            place: failure.place.clone(),
            requests: self.requests().into_iter().chain(remark).collect(),
            scenario: scenario.to_json(),
            keeps_writes: false,
            is_unchecked: false,
            repeats: None,
        }
    }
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
