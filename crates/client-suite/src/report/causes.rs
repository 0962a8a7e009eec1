//! Groups findings by their cause, as far as that shows from outside: the library's error, or else its behaviour.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Report, some_of, title};
use crate::sign::{Sign, signature};
use crate::{Check, Finding, TestResult, Workload};

/// Findings with one cause. They all fail their tests, or are all remarks.
pub(super) struct Cause<'a> {
    pub(super) example: &'a TestResult,
    pub(super) finding: &'a Finding,
    /// The tests by their index, with the example.
    tests: BTreeMap<usize, &'a TestResult>,
    checks: BTreeSet<Check>,
}

/// What the findings of one cause have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key<'a> {
    /// One error often fails several checks.
    Error(&'a str),
    /// Libraries have other code for shard channels, and a client that sends commands also gets redirects.
    LostChannel {
        is_sharded: bool,
        sends_commands: bool,
    },
    Text(Check, String),
    Behaviour(Check, &'a Sign),
    /// The adapter knows the option that these situations need.
    Remedy(&'a str),
}

impl Report<'_> {
    /// The causes of the unexpected failures, then those of the remarks; each with the most frequent first.
    pub(super) fn causes(&self) -> Vec<Cause<'_>> {
        let mut causes = BTreeMap::new();
        for (index, result) in self.results.tests.iter().enumerate() {
            for finding in result.findings.iter().filter(|it| !(it.is_failure && result.is_expected)) {
                let new = Cause { example: result, finding, tests: BTreeMap::new(), checks: BTreeSet::new() };
                let cause = causes.entry((finding.is_failure, self.key(result, finding))).or_insert(new);
                cause.tests.insert(index, result);
                cause.checks.insert(finding.check);
                if cause.tests.len() == 1 && finding.has_advice && !cause.finding.has_advice {
                    cause.finding = finding;
                }
            }
        }
        let mut causes: Vec<Cause<'_>> = causes.into_values().collect();
        causes.sort_by_key(|cause| (!cause.finding.is_failure, Reverse(cause.tests.len())));
        causes
    }

    pub(super) fn cause_json(&self, cause: &Cause<'_>) -> Value {
        json!({
            "fails": cause.finding.is_failure,
            "checks": cause.checks.iter().map(|it| it.name()).collect::<Value>(),
            "text": cause.finding.text,
            "traceback": cause.finding.traceback,
            "advice": self.advice(cause.example, cause.finding),
            "command": (self.command)(&cause.example.test),
            "tests": cause.tests.keys().copied().collect::<Value>(),
        })
    }

    fn key<'a>(&'a self, result: &TestResult, finding: &'a Finding) -> Key<'a> {
        let greeting = &self.results.greeting;
        let workload = result.test.workload;
        if let Some(remedy) = greeting.remedy(result, finding) {
            return Key::Remedy(remedy);
        }
        match &finding.sign {
            Sign::Error(signature) => Key::Error(signature),
            Sign::NoMessages => Key::LostChannel {
                is_sharded: workload.has_shard_channels(&greeting.workloads),
                sends_commands: workload == Workload::Mixed,
            },
            Sign::Unusual => Key::Text(finding.check, signature(&finding.text)),
            sign => Key::Behaviour(finding.check, sign),
        }
    }
}

impl Cause<'_> {
    /// As in `failed recovers, redirects, in 9 tests`.
    pub(super) fn heading(&self) -> String {
        let checks: Vec<&str> = self.checks.iter().map(|it| it.name()).collect();
        let weight = if self.finding.is_failure { "failed" } else { "remark on" };
        let tests = rcsim_protocol::phrases::counted(self.tests.len(), "test");
        format!("{weight} {}, in {tests}", checks.join(", "))
    }

    pub(super) fn example_line(&self) -> String {
        format!("{}: {}", title(self.example), self.finding.text)
    }

    /// The situations and workloads beside those of the example.
    pub(super) fn reach(&self) -> Option<String> {
        let others = |word: &str, name: &dyn Fn(&TestResult) -> String| {
            let mut seen = BTreeSet::from([name(self.example)]);
            let names: Vec<String> =
                self.tests.values().map(|it| name(it)).filter(|it| seen.insert(it.clone())).collect();
            (!names.is_empty()).then(|| format!("also {word} {}", some_of(&names)))
        };
        let situations = others("in", &|it| it.test.situation_name());
        let workloads = others("with", &|it| it.test.workload.name().to_owned());
        situations.into_iter().chain(workloads).reduce(|first, second| format!("{first}; {second}"))
    }
}
