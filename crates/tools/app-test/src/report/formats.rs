//! The report as JSON, and as the checks of a CI service.

use rcsim_observe::Verdict;
use rcsim_report::checks::{Check, FailedCheck};
use serde_json::{Value, json};

use super::findings::FailedRun;
use super::text::Layout;
use super::{FailOn, Finding, Report};
use crate::InjectionResult;

impl Report<'_> {
    /// One object.
    pub fn to_json(&self) -> Value {
        let finding = |finding: &Finding<'_>| {
            let failure = finding.failure;
            json!({
                "id": failure.id, "outcome": failure.outcome.word(), "test": failure.test, "message": failure.line,
                "place": failure.place, "run": finding.index, "runs": finding.runs, "requests": failure.requests,
                "accepted": finding.is_accepted, "repeats": failure.repeats, "command": finding.command,
                "rule": failure.rule, "evidence": failure.evidence, "keeps_writes": failure.keeps_writes,
                "unchecked_runs": finding.unchecked_others + usize::from(failure.is_unchecked),
                "full_test": failure.full_test, "ids": finding.ids, "fails": self.counts(finding),
                "also": Value::from_iter(finding.others.iter().map(other_to_json)),
            })
        };
        let run = |(index, faults): (usize, &Vec<(crate::fault::Fault, usize)>)| {
            let faults = faults
                .iter()
                .map(|(fault, kind)| json!({ "fault": fault.word(), "kind": self.outline.kinds[*kind] }));
            let result = self.results.get(&index);
            let outcome = result.map(InjectionResult::word);
            let finding = result.and_then(|it| Some(&it.failure()?.id));
            let mut run =
                json!({ "faults": Value::from_iter(faults), "outcome": outcome, "finding": finding });
            if let Some(rule) = result.and_then(|it| it.failure()?.rule.as_deref()) {
                run["rule"] = rule.into();
            }
            run
        };
        let (verdict, reason) = self.verdict();
        json!({
            "format": 1,
            "verdict": verdict.name(),
            "exit": verdict.exit_code(),
            "reason": reason,
            "fail_on": self.fail_on.map(FailOn::word),
            "runs_due": self.due,
            "runs_made": self.results.len(),
            "warnings": self.warnings(),
            "requests": self.outline.requests,
            "conditions": self.outline.conditions,
            "kinds": self.outline.kinds,
            "findings": Value::from_iter(self.findings.iter().map(finding)),
            "runs": Value::from_iter(self.outline.injections.iter().enumerate().map(run)),
            "not_tried": self.outline.not_tried,
            "not_judged": self.outline.not_judged,
            "untested_servers": self.outline.untested_servers,
        })
    }

    /// One check for each finding, and one for the whole search unless a finding has decided it.
    pub fn checks(&self) -> Vec<Check> {
        let mut checks = Vec::from_iter(self.findings.iter().map(|finding| self.check_of(finding)));
        if self.verdict().0 == Verdict::Unknown || !self.findings.iter().any(|it| self.counts(it)) {
            checks.push(self.check_of_search());
        }
        checks
    }

    fn check_of(&self, finding: &Finding<'_>) -> Check {
        let mut check = Check { name: finding.failure.id.clone(), ..Check::default() };
        if self.counts(finding) {
            let kind = finding.failure.outcome.word().to_owned();
            let details = self.details(finding).join("\n");
            check.failure = Some(FailedCheck { kind, message: finding.title(), details });
        } else if finding.is_accepted {
            check.skipped = Some("accepted".to_owned());
        } else {
            check.skipped = Some(format!("left out by --fail-on: {}", finding.title()));
        }
        check
    }

    fn check_of_search(&self) -> Check {
        let (verdict, message) = self.verdict();
        let conditions = self.outline.conditions.clone();
        let details =
            [conditions, vec![self.head()], self.notes(Layout::FULL), self.warnings()].concat().join("\n");
        let mut check = Check {
            name: "a fault at each kind of request".to_owned(),
            output: Some(format!("{details}\n{}", self.verdict_line())),
            ..Check::default()
        };
        if verdict != Verdict::Passed {
            check.failure = Some(FailedCheck { kind: verdict.name().to_owned(), message, details });
        } else if self.results.len() < self.due {
            check.warning = Some(message);
        }
        check
    }
}

fn other_to_json(run: &FailedRun<'_>) -> Value {
    let failure = run.failure;
    json!({
        "id": failure.id, "test": failure.test, "full_test": failure.full_test, "message": failure.line,
        "place": failure.place, "run": run.index,
    })
}
