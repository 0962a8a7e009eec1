//! The results of a run by cause and by test: for the terminal, as a page, as JSON, and as checks for JUnit.

mod causes;
mod page;
mod text;

use rcsim_report::checks::{self, FailedCheck};
use serde_json::{Value, json};

use crate::finding::StoryLine;
use crate::{Finding, Results, Test, TestOutcome, TestResult, Workload};

const NOTHING_TESTED: &str =
    "no fault was tested, because no chosen workload works in healthy; --expect cannot excuse that";
const CHECK_THE_ADAPTER: &str =
    "check the adapter first, because no fault had happened; -vv shows its requests and answers";

/// Results with what a reader needs beside them.
pub struct Report<'a> {
    /// The results.
    pub results: &'a Results,
    /// The servers, in a few words.
    pub servers: &'a str,
    /// The command that repeats a test.
    pub command: &'a dyn Fn(&Test) -> String,
}

/// What a run comes to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Every test passed, or failed as expected.
    Passed,
    /// None failed, but some were not judged. Those that an expected failure of `healthy` has skipped count only if
    /// nothing else was judged.
    Inconclusive,
    /// A test failed that was not expected to.
    Failed,
}

impl Report<'_> {
    /// What the run comes to.
    pub fn verdict(&self) -> Verdict {
        let is_open = |it: &TestResult| it.outcome() == TestOutcome::NotJudged && !it.is_expected;
        match self.with(TestOutcome::Failed).next() {
            Some(_) => Verdict::Failed,
            None if self.results.missing > 0 || self.results.tests.iter().any(is_open) => {
                Verdict::Inconclusive
            }
            None if self.has_tested_nothing() => Verdict::Inconclusive,
            None => Verdict::Passed,
        }
    }

    /// The report as one JSON object.
    pub fn json(&self) -> Value {
        let greeting = &self.results.greeting;
        let test = |result: &TestResult| {
            let findings = result.findings.iter().map(|it| {
                json!({ "check": it.check.name(), "fails": it.is_failure, "text": it.text, "advice": self.advice(result, it).unwrap_or_default() })
            });
            json!({
                "situation": result.test.situation_name(),
                "workload": result.test.workload.name(),
                "seed": result.seed,
                "outcome": result.outcome().name(),
                "findings": findings.collect::<Value>(),
                "not_judged": result.obstacle,
                "story": story(result, false),
                "command": (self.command)(&result.test),
            })
        };
        json!({
            "format": 1,
            "client": greeting.client,
            "version": greeting.version,
            "options": greeting.options,
            "servers": self.servers,
            "verdict": self.verdict().name(),
            "missing": self.results.missing,
            "causes": self.causes().iter().map(|it| self.cause_json(it)).collect::<Value>(),
            "tests": self.results.tests.iter().map(test).collect::<Value>(),
        })
    }

    /// A check for each test. An expected failure is skipped.
    pub fn checks(&self) -> Vec<checks::Check> {
        let check = |result: &TestResult| {
            let outcome = result.outcome();
            let summary = summary(result);
            let traceback = result.failures().next().map(|it| it.traceback.clone()).unwrap_or_default();
            let details =
                [story(result, false), traceback, vec![(self.command)(&result.test)]].concat().join("\n");
            let failure = match result.failures().next() {
                Some(first) if outcome == TestOutcome::Failed => Some(FailedCheck {
                    kind: first.check.name().to_owned(),
                    message: summary.clone(),
                    details,
                }),
                _ => None,
            };
            let skipped = match outcome {
                TestOutcome::Expected => Some(format!("expected failure: {summary}")),
                _ => {
                    if outcome == TestOutcome::NotJudged {
                        result.obstacle.clone()
                    } else {
                        None
                    }
                }
            };
            let warning = (outcome == TestOutcome::Remark).then_some(summary);
            checks::Check { name: title(result), failure, skipped, warning, ..checks::Check::default() }
        };
        self.results.tests.iter().map(check).collect()
    }

    /// The client with its version.
    pub fn client(&self) -> String {
        format!("{} {}", self.results.greeting.client, self.results.greeting.version)
    }

    /// What usually helps. The advice for a check would mislead if the client stopped working before any fault.
    fn advice(&self, result: &TestResult, finding: &Finding) -> Option<&str> {
        let greeting = &self.results.greeting;
        match finding.is_failure && result.is_before_fault && !result.has_reached_end() {
            true => Some(CHECK_THE_ADAPTER),
            false => greeting
                .remedy(result, finding)
                .or(finding.has_advice.then(|| greeting.advice(finding.check))),
        }
    }

    /// Whether expected failures of `healthy` have skipped tests, and no other test was judged.
    fn has_tested_nothing(&self) -> bool {
        let skips_others = |it: &TestResult| {
            it.test.is_baseline() && it.outcome() == TestOutcome::Expected && !it.has_reached_end()
        };
        self.with(TestOutcome::NotJudged).any(|it| it.is_expected)
            && self.results.tests.iter().all(|it| it.outcome() == TestOutcome::NotJudged || skips_others(it))
    }

    fn with(&self, outcome: TestOutcome) -> impl Iterator<Item = &TestResult> {
        self.results.tests.iter().filter(move |result| result.outcome() == outcome)
    }

    /// The workloads that have a test.
    fn columns(&self) -> Vec<Workload> {
        Workload::all()
            .filter(|workload| self.results.tests.iter().any(|it| it.test.workload == *workload))
            .collect()
    }

    /// Each situation with the index of its test in each column. Random combinations share no rows, so they have none.
    fn rows(&self, columns: &[Workload]) -> Vec<(String, Vec<Option<usize>>)> {
        let mut rows = Vec::<(String, Vec<Option<usize>>)>::new();
        for (index, result) in self.results.tests.iter().enumerate().filter(|(_, it)| it.seed.is_none()) {
            let Some(column) = columns.iter().position(|it| *it == result.test.workload) else { continue };
            let name = result.test.situation_name();
            if rows.last().is_none_or(|(last, _)| *last != name) {
                rows.push((name, vec![None; columns.len()]));
            }
            rows.last_mut().expect("its row").1[column] = Some(index);
        }
        rows
    }

    /// The lines with which every report ends: the verdict, and what it leaves open.
    fn conclusion(&self) -> Vec<String> {
        let kinds = [
            (TestOutcome::Failed, "failed"),
            (TestOutcome::Expected, "failed as expected"),
            (TestOutcome::NotJudged, "not judged"),
            (TestOutcome::Remark, "passed with a remark"),
            (TestOutcome::Passed, "passed"),
        ];
        let counts = kinds.map(|(outcome, words)| (self.with(outcome).count(), words));
        let counts =
            counts.into_iter().chain([(self.results.missing, "not run")]).filter(|(count, _)| *count > 0);
        let counts: Vec<String> = counts.map(|(count, words)| format!("{count} {words}")).collect();
        let lacking = Workload::all().filter(|it| !self.results.greeting.workloads.contains(it));
        let is_cured = |it: &&TestResult| {
            it.is_expected && matches!(it.outcome(), TestOutcome::Passed | TestOutcome::Remark)
        };
        let lists = [
            ("not tested, because the adapter lacks them", lacking.map(|it| it.name().to_owned()).collect()),
            ("expected to fail, but passed", self.results.tests.iter().filter(is_cured).map(title).collect()),
        ];
        let lists = lists.into_iter().filter(|(_, list): &(_, Vec<String>)| !list.is_empty());
        let verdict = format!("verdict: {}: {}: {}", self.verdict().name(), self.client(), counts.join(", "));
        let cause = self.has_tested_nothing().then(|| NOTHING_TESTED.to_owned());
        lists
            .map(|(what, list)| format!("{what}: {}", some_of(&list)))
            .chain(cause)
            .chain([verdict])
            .collect()
    }
}

impl Verdict {
    fn name(self) -> &'static str {
        match self {
            Verdict::Passed => "passed",
            Verdict::Inconclusive => "inconclusive",
            Verdict::Failed => "failed",
        }
    }
}

fn title(result: &TestResult) -> String {
    format!("{}{}", result.test.name(), result.seed.map_or(String::new(), |seed| format!(" (seed {seed})")))
}

/// The findings of a test in a line.
fn summary(result: &TestResult) -> String {
    result
        .findings
        .iter()
        .map(|it| format!("{}: {}", it.check.name(), it.text))
        .collect::<Vec<_>>()
        .join("; ")
}

fn story(result: &TestResult, has_details: bool) -> Vec<String> {
    let line =
        |line: &StoryLine| format!("{:2}.{:02}s  {}", line.at_ms / 1000, line.at_ms % 1000 / 10, line.text);
    result.story.iter().filter(|line| has_details || !line.is_detail).map(line).collect()
}

/// The beginning of a long list.
fn some_of(names: &[String]) -> String {
    const SHOWN: usize = 9;
    match names.len().saturating_sub(SHOWN) {
        0 => names.join(", "),
        more => format!("{} and {more} more", names[..SHOWN].join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use rcsim_gateway::Situation;
    use rcsim_report::Plain;

    use super::*;
    use crate::sign::Trouble;
    use crate::{Check, Greeting};

    fn passed(situation: &str, workload: Workload) -> TestResult {
        let situations = vec![Situation::named(situation).expect("a situation")];
        TestResult { obstacle: None, ..TestResult::not_judged(Test { situations, workload }, String::new()) }
    }

    fn failed(situation: &str) -> TestResult {
        let findings = vec![Finding::failure(Check::Recovers, "it hangs".to_owned())];
        TestResult { findings, ..passed(situation, Workload::Scripts) }
    }

    /// The verdict, and the report as text, page and JSON.
    fn reported(tests: &[TestResult]) -> (Verdict, [String; 3]) {
        let greeting = Greeting::parse(
            r#"{"client": "c", "version": "1", "workloads": ["scripts", "scans"],
                "advice": {"recovers in seed-moves, dead-seed": "keep the seeds"}}"#,
        );
        let results = Results { greeting: greeting.expect("a greeting"), tests: tests.to_vec(), missing: 0 };
        let report = Report { results: &results, servers: "the model", command: &|_| String::new() };
        (report.verdict(), [report.text(None, 200, &Plain), report.page(), report.json().to_string()])
    }

    #[test]
    fn an_expected_failure_of_healthy_excuses_skipped_tests_only_if_another_test_was_judged() {
        let broken = TestResult { is_expected: true, ..failed("healthy") };
        let obstacle = Some("skipped".to_owned());
        let skipped = TestResult { is_expected: true, obstacle, ..passed("takeover", Workload::Scripts) };
        let tests = [broken, skipped, passed("takeover", Workload::Scans)];
        let (verdict, [text, page, _]) = reported(&tests[..2]);
        assert_eq!(verdict, Verdict::Inconclusive);
        assert!(text.contains(NOTHING_TESTED) && page.contains(NOTHING_TESTED), "{text}");
        for count in [1, 3] {
            let (verdict, [text, ..]) = reported(&tests[..count]);
            assert!(verdict == Verdict::Passed && !text.contains(NOTHING_TESTED), "{text}");
        }
    }

    fn failed_with(situation: &str, workload: Workload, error: &str) -> TestResult {
        let trouble = Trouble::error("GET", error);
        let findings = vec![Finding::failure(Check::Recovers, trouble.to_string()).caused_by(trouble)];
        TestResult { findings, ..passed(situation, workload) }
    }

    #[test]
    fn each_error_is_shown_once_and_none_hides_another_of_its_check() {
        let (_, [text, ..]) = reported(&[
            failed_with("takeover", Workload::Scripts, "AskError: 1 localhost:7000"),
            failed_with("rollout", Workload::Scripts, "ClusterDownError: down"),
            failed_with("ipv6", Workload::Scans, "AskError: 2 :7001"),
        ]);
        assert_eq!(["AskError", "ClusterDownError"].map(|it| text.matches(it).count()), [1, 1], "{text}");
        assert!(text.contains("also in ipv6; also with scans"), "{text}");
    }

    #[test]
    fn advice_for_some_situations_is_given_in_no_other() {
        for (situation, fits) in [("dead-seed", true), ("takeover", false)] {
            for report in reported(&[failed_with(situation, Workload::Scripts, "refused")]).1 {
                assert_eq!(report.contains("keep the seeds"), fits, "{report}");
            }
        }
    }

    #[test]
    fn a_situation_to_which_several_seeds_have_shrunk_is_named_once() {
        let tests = ["takeover", "rollout", "takeover", "rollout"].map(failed);
        let (_, [text, ..]) = reported(&tests);
        assert!(text.contains("also in rollout\n"), "{text}");
        let (_, [text, ..]) = reported(&["takeover"; 2].map(failed));
        assert!(!text.contains("also in"), "{text}");
    }

    #[test]
    fn a_failure_in_healthy_keeps_its_advice_if_the_client_worked_to_the_end() {
        for check in [Check::NoLeak, Check::RightReplies] {
            let findings = vec![Finding::failure(check, "it is wrong".to_owned())];
            for report in reported(&[TestResult { findings, is_before_fault: true, ..failed("healthy") }]).1 {
                assert!(
                    report.contains(check.usual_advice()) && !report.contains(CHECK_THE_ADAPTER),
                    "{report}"
                );
            }
        }
    }

    #[test]
    fn a_failure_before_any_fault_points_to_the_adapter() {
        for is_before_fault in [true, false] {
            for report in reported(&[TestResult { is_before_fault, ..failed("takeover") }]).1 {
                assert_eq!(report.contains(CHECK_THE_ADAPTER), is_before_fault, "{report}");
                assert_eq!(report.contains(Check::Recovers.usual_advice()), !is_before_fault, "{report}");
            }
        }
    }

    #[test]
    fn a_finding_with_an_unusual_cause_gets_no_advice() {
        let findings =
            vec![Finding::failure(Check::Subscriptions, "it is undone".to_owned()).without_advice()];
        for report in reported(&[TestResult { findings, ..failed("takeover") }]).1 {
            assert!(!report.contains("usually helps") && !report.contains("ping on"), "{report}");
        }
    }
}
