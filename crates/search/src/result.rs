//! The result of an injection, and its form in a file.

use std::collections::BTreeMap;

use serde_json::{Value, json};

/// By the index of the injection.
pub type Results = BTreeMap<usize, InjectionResult>;

/// What has come of an injection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InjectionResult {
    /// The application has met the fault, and passed.
    Passed,
    /// It has passed, but the fault did not come or did not reach it.
    NotMet,
    /// It has failed.
    Failed(Box<Failure>),
    /// The run could not be judged, for this reason.
    Error(String),
}

/// The kinds of failure, the gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    /// A check has failed, although Redis kept its guarantees.
    WrongResult,
    /// The application does not end.
    NeverRecovers,
    /// It needs something that Redis does not guarantee.
    Depends,
    /// It has ended with the error that it got.
    GaveUp,
}

/// A failed run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The same for the failures of one finding: those at one place, or of one test after a request has failed for good.
    pub(crate) group: String,
    /// The line that accepts it.
    pub id: String,
    /// Its kind.
    pub outcome: Outcome,
    /// The words after "depends" or "gave up".
    pub(crate) occasion: String,
    pub(crate) test: Option<String>,
    /// The application's own message.
    pub line: String,
    pub(crate) place: Option<String>,
    /// The requests around the fault, as lines. The last may be the evidence for the outcome.
    pub(crate) requests: Vec<String>,
    /// The text of the scenario that repeats it.
    pub scenario: String,
    /// Whether that is a control run, which differs from the injection in that it loses no write.
    pub(crate) keeps_writes: bool,
    /// Whether it seems to depend on a loss, and no control run has shown that.
    pub(crate) is_unchecked: bool,
    /// Whether a second run has failed in the same way; `None` if there was none.
    pub repeats: Option<bool>,
}

impl Outcome {
    pub(crate) const ALL: [Outcome; 4] =
        [Outcome::WrongResult, Outcome::NeverRecovers, Outcome::Depends, Outcome::GaveUp];

    /// Whether it fails the search. The others make it inconclusive.
    pub fn is_bug(self) -> bool {
        self <= Outcome::NeverRecovers
    }

    pub(crate) const fn word(self) -> &'static str {
        ["wrong-result", "never-recovers", "depends", "gave-up"][self as usize]
    }

    pub(crate) fn title(self, occasion: &str) -> String {
        format!("{} {occasion}", self.word().replace('-', " ")).trim_end().to_owned()
    }
}

impl InjectionResult {
    /// Its failure, if it has one.
    pub fn failure(&self) -> Option<&Failure> {
        if let InjectionResult::Failed(failure) = self { Some(failure) } else { None }
    }

    /// Notes the result of a second run. The message may have random parts.
    pub fn confirm(&mut self, again: &InjectionResult) {
        if let InjectionResult::Failed(failure) = self {
            failure.repeats = Some(
                again
                    .failure()
                    .is_some_and(|again| (again.outcome, &again.test) == (failure.outcome, &failure.test)),
            );
        }
    }

    pub(crate) fn word(&self) -> &'static str {
        match self {
            InjectionResult::Passed => "passed",
            InjectionResult::NotMet => "not-met",
            InjectionResult::Failed(failure) => failure.outcome.word(),
            InjectionResult::Error(_) => "not-judged",
        }
    }

    /// As a results file has it.
    pub fn to_json(&self) -> Value {
        match self {
            InjectionResult::Failed(failure) => {
                let Failure { group, id, occasion, test, line, place, requests, scenario, repeats, .. } =
                    &**failure;
                json!({
                    "outcome": self.word(), "id": id, "occasion": occasion, "test": test, "message": line, "place": place,
                    "group": group, "requests": requests, "scenario": scenario, "repeats": repeats,
                    "keeps_writes": failure.keeps_writes, "unchecked": failure.is_unchecked,
                })
            }
            InjectionResult::Error(reason) => json!({ "outcome": self.word(), "message": reason }),
            _ => json!({ "outcome": self.word() }),
        }
    }

    /// `None` if it is invalid.
    pub fn from_json(json: &Value) -> Option<InjectionResult> {
        let text = |key: &str| json[key].as_str().map(str::to_owned);
        let Some(outcome) = Outcome::ALL.into_iter().find(|it| json["outcome"] == it.word()) else {
            let others = [InjectionResult::Passed, InjectionResult::NotMet].into_iter();
            return others
                .chain(text("message").map(InjectionResult::Error))
                .find(|it| json["outcome"] == it.word());
        };
        Some(InjectionResult::Failed(Box::new(Failure {
            group: text("group")?,
            id: text("id")?,
            outcome,
            occasion: text("occasion")?,
            test: text("test"),
            line: text("message")?,
            place: text("place"),
            requests: texts(&json["requests"])?,
            scenario: text("scenario")?,
            keeps_writes: json["keeps_writes"] == true,
            is_unchecked: json["unchecked"] == true,
            repeats: json["repeats"].as_bool(),
        })))
    }
}

pub(crate) fn texts(list: &Value) -> Option<Vec<String>> {
    list.as_array()?.iter().map(|it| it.as_str().map(str::to_owned)).collect()
}
