//! The report as JSON, and as the checks of a CI service.

use rcsim_observe::Verdict;
use rcsim_report::checks::{Check, FailedCheck};
use serde_json::{Value, json};

use super::{Finding, Report};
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
            })
        };
        let run = |(index, faults): (usize, &Vec<(crate::fault::Fault, usize)>)| {
            let faults = faults
                .iter()
                .map(|(fault, kind)| json!({ "fault": fault.word(), "kind": self.outline.kinds[*kind] }));
            let result = self.results.get(&index);
            let (outcome, finding) =
                (result.map(InjectionResult::word), result.and_then(|it| Some(&it.failure()?.id)));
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
            "requests": self.outline.requests,
            "kinds": self.outline.kinds,
            "findings": Value::from_iter(self.findings.iter().map(finding)),
            "runs": Value::from_iter(self.outline.injections.iter().enumerate().map(run)),
            "not_tried": self.outline.not_tried,
            "not_judged": self.outline.not_judged,
        })
    }

    /// One check for each finding, and one for the whole search unless a finding has decided it.
    pub fn checks(&self) -> Vec<Check> {
        let check = |finding: &Finding<'_>| {
            let (kind, details) =
                (finding.failure.outcome.word().to_owned(), self.details(finding, true).join("\n"));
            let failure =
                (!finding.is_accepted).then(|| FailedCheck { kind, message: finding.title(), details });
            let skipped = finding.is_accepted.then(|| "accepted".to_owned());
            Check { name: finding.failure.id.clone(), failure, skipped, ..Check::default() }
        };
        let mut checks = Vec::from_iter(self.findings.iter().map(check));
        let ((verdict, message), details) =
            (self.verdict(), [vec![self.head()], self.notes()].concat().join("\n"));
        if verdict == Verdict::Unknown || self.new_findings().next().is_none() {
            let output = Some(details.clone());
            let failure = (verdict != Verdict::Passed).then(|| FailedCheck {
                kind: verdict.name().to_owned(),
                message,
                details,
            });
            checks.push(Check {
                name: "a fault at each kind of request".to_owned(),
                failure,
                output,
                ..Check::default()
            });
        }
        checks
    }
}
