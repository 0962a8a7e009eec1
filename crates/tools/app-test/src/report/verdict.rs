//! The verdict of a search, and the findings that count for it.

use std::collections::BTreeSet;

use rcsim_observe::Verdict;
use rcsim_protocol::phrases::counted;

use super::{Cell, Finding, Report};
use crate::{Accepted, Failure, InjectionResult, Outcome};

/// The outcomes that fail a search, as `--fail-on` chooses them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailOn {
    /// The two that are bugs.
    Wrong,
    /// Those, and findings for review.
    Review,
    /// Every finding.
    Any,
}

impl FailOn {
    /// The strictest last.
    pub const ALL: [FailOn; 3] = [FailOn::Wrong, FailOn::Review, FailOn::Any];

    /// Its word on the command line and in JSON.
    pub const fn word(self) -> &'static str {
        match self {
            FailOn::Wrong => "wrong",
            FailOn::Review => "review",
            FailOn::Any => "any",
        }
    }

    fn includes(self, outcome: Outcome) -> bool {
        match self {
            FailOn::Wrong => outcome.is_bug(),
            FailOn::Review => outcome <= Outcome::Review,
            FailOn::Any => true,
        }
    }
}

impl Report<'_> {
    /// The verdict, and the words that give its reason.
    pub fn verdict(&self) -> (Verdict, String) {
        let (verdict, reason) = match self.fail_on {
            Some(fail_on) => self.chosen_verdict(fail_on),
            None => self.verdict_of_finished_runs(),
        };
        let reason = if verdict == Verdict::Violated { reason } else { reason + &self.remarks() };
        match self.due.saturating_sub(self.results.len()) {
            0 => (verdict, reason),
            _ if self.fail_on.is_some() => (verdict, format!("{reason}; {}", self.extent())),
            missing => (verdict, format!("{reason}; {missing} of {} runs were not made", self.due)),
        }
    }

    /// Whether a finding keeps the search from passing.
    pub(super) fn counts(&self, finding: &Finding<'_>) -> bool {
        let outcome = finding.failure.outcome;
        !finding.is_accepted && self.fail_on.map_or(!outcome.is_harmless(), |it| it.includes(outcome))
    }

    /// What a reader must know even of a search that passes, each after a semicolon.
    fn remarks(&self) -> String {
        let runs = |outcome| self.failures().iter().filter(|it| it.outcome == outcome).count();
        let share = |count: usize| format!("{count} of {}", counted(self.results.len(), "run"));
        let mut remarks = String::new();
        if let count @ 1.. = runs(Outcome::CutShort) {
            remarks += &format!("; a test ended before the fault did in {}", share(count));
        }
        if let count @ 1.. = runs(Outcome::GaveUp) {
            remarks += &format!("; it gave up in {}", share(count));
        }
        if self.new_findings().any(|it| it.failure.outcome == Outcome::Advice) {
            remarks += "; there is advice on its client's settings";
        }
        remarks
    }

    fn chosen_verdict(&self, fail_on: FailOn) -> (Verdict, String) {
        let option = format!("--fail-on {}", fail_on.word());
        let counting = self.findings.iter().filter(|it| self.counts(it)).count();
        if self.new_findings().any(|it| it.failure.outcome.is_bug()) {
            self.verdict_of_finished_runs()
        } else if counting > 0 {
            (Verdict::Vacuous, format!("no certain bug, but {} for {option}", counted(counting, "finding")))
        } else if self.errors().next().is_some() {
            self.verdict_of_finished_runs()
        } else if self.results.is_empty() && self.due > 0 {
            (Verdict::Unknown, "no fault was tried".to_owned())
        } else if let Some(reason) = self.why_no_pass_is_earned() {
            (Verdict::Vacuous, reason)
        } else {
            let others = match self.findings.len() {
                0 => String::new(),
                count => format!(", only {}", counted(count, "lesser or accepted one")),
            };
            (Verdict::Passed, format!("no finding for {option}{others}"))
        }
    }

    /// What a search lacks although none of its findings counts. It holds with and without `--fail-on`.
    fn why_no_pass_is_earned(&self) -> Option<String> {
        // A repeat asks only about its one fault, to which giving up is a proper answer.
        let answers_repeat = |it: &Failure| {
            self.outline.is_repeat && !matches!(it.outcome, Outcome::Flaky | Outcome::CutShort)
        };
        let is_evidence =
            |it: &InjectionResult| it.has_reached_end() || it.failure().is_some_and(answers_repeat);
        let untested = self.outline.untested_servers.iter().find(|name| !self.accepted.covers_server(name));
        if self.results.values().all(|it| *it == InjectionResult::NotMet) {
            Some("the application met none of the faults".to_owned())
        } else if !self.results.values().any(is_evidence) {
            Some(
                "no run that a fault affected reached its end, so let a test retry until the fault is over"
                    .to_owned(),
            )
        } else {
            untested.map(|name| {
                format!(
                    "the program uses the standalone {name}, which got no fault, so test that code with --standalone \
                     alone, and accept `{}`",
                    Accepted::line_for_server(name)
                )
            })
        }
    }

    /// How much an unfinished search has tried.
    fn extent(&self) -> String {
        let injections = &self.outline.injections;
        let made = Vec::from_iter(self.results.keys().flat_map(|index| &injections[*index]));
        format!(
            "it made only {} of {}, with {} of {} at {} of {} of request",
            self.results.len(),
            counted(self.due, "run"),
            BTreeSet::from_iter(made.iter().map(|(fault, _)| fault)).len(),
            counted(BTreeSet::from_iter(injections.iter().flatten().map(|(fault, _)| fault)).len(), "fault"),
            BTreeSet::from_iter(made.iter().map(|(_, kind)| kind)).len(),
            counted(self.outline.kinds.len(), "kind"),
        )
    }

    fn verdict_of_finished_runs(&self) -> (Verdict, String) {
        let count = |has: &dyn Fn(&Failure) -> bool| self.new_findings().filter(|it| has(it.failure)).count();
        let bugs = count(&|it| it.outcome.is_bug() && it.repeats != Some(false));
        let unrepeatable = count(&|it| it.outcome.is_bug());
        let reviews = count(&|it| it.outcome == Outcome::Review);
        let flaky = count(&|it| it.outcome == Outcome::Flaky);
        let to_review = format!("{} to review", counted(reviews, "finding"));
        let errors = self.errors().count();
        if bugs > 0 {
            let others = if reviews > 0 { format!(", and {reviews} more to review") } else { String::new() };
            (Verdict::Violated, format!("there is a bug ({}){others}", counted(bugs, "finding")))
        } else if unrepeatable > 0 {
            (Verdict::Nondeterministic, format!("{} did not repeat", counted(unrepeatable, "failure")))
        } else if errors > 0 {
            (Verdict::Unknown, format!("{} could not be judged", counted(errors, "run")))
        } else if self.results.len() < self.due {
            let others = if reviews > 0 { format!(", but {to_review}") } else { String::new() };
            (Verdict::Unknown, format!("no bug so far{others}"))
        } else if reviews > 0 {
            (Verdict::Vacuous, format!("no certain bug, but {to_review}"))
        } else if flaky > 0 {
            (Verdict::Vacuous, format!("no bug and nothing to review, but {}", counted(flaky, "flaky check")))
        } else if count(&|it| it.outcome == Outcome::CutShort) > 0 {
            (Verdict::Vacuous, "no bug so far, but its recovery was not tested".to_owned())
        } else if count(&|it| it.outcome == Outcome::Depends) > 0 {
            let reason = "no bug and nothing to review, but it needs what Redis does not guarantee";
            (Verdict::Vacuous, reason.to_owned())
        } else {
            self.verdict_without_counting_findings()
        }
    }

    fn verdict_without_counting_findings(&self) -> (Verdict, String) {
        let met = self.results.values().filter(|it| **it != InjectionResult::NotMet).count();
        let (_, rows) = self.table();
        let untested = rows.iter().filter(|(_, cells)| cells.iter().min() == Some(&Cell::NotMet)).count();
        if let Some(reason) = self.why_no_pass_is_earned() {
            (Verdict::Vacuous, reason)
        } else if untested > 0 {
            (Verdict::Vacuous, format!("no fault reached {} of request", counted(untested, "kind")))
        } else if self.new_findings().next().is_some() {
            (Verdict::Passed, "no bug and nothing to review".to_owned())
        } else if !self.findings.is_empty() {
            (Verdict::Passed, format!("nothing but {}", counted(self.findings.len(), "accepted finding")))
        } else if self.outline.is_repeat {
            (Verdict::Passed, "it met the fault, and passed without harm".to_owned())
        } else {
            (Verdict::Passed, format!("it passed in all {} in which it met a fault", counted(met, "run")))
        }
    }
}
