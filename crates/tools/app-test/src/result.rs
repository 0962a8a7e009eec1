//! The result of an injection, and its form in a file.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::judge::RAN_TWICE;

/// By the index of the injection.
pub type Results = BTreeMap<usize, InjectionResult>;

/// What has come of an injection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InjectionResult {
    /// The application has met the fault, and passed without harm.
    Passed,
    /// It has passed, but the fault did not come or did not reach it.
    NotMet,
    /// It has failed, or the record shows harm.
    Failed(Box<Failure>),
    /// The run could not be judged, for this reason.
    Error(String),
}

/// The kinds of failure, the gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    /// The record shows a mistake, or the command has failed although Redis gave it nothing to cope with.
    WrongResult,
    /// The application does not work again after the cluster has recovered.
    NeverRecovers,
    /// Only a person can tell whether it has handled an error correctly.
    Review,
    /// Its test runner has ended it before the fault was over, so its recovery was not tested.
    CutShort,
    /// It has ended with the error that it got.
    GaveUp,
    /// It needs something that Redis does not guarantee.
    Depends,
    /// It also fails without faults with some seeds, so no fault is blamed.
    Flaky,
    /// It has a weakness that most clients have unless they are configured.
    Advice,
}

/// A run that has failed, or whose record shows harm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The same for the failures of one check, or with the same harm.
    pub(crate) group: String,
    /// The recorded facts that join its group with those of other tests or keys in one finding.
    pub(crate) cause: Option<String>,
    /// The line that accepts it.
    pub id: String,
    /// The part of its ID after the outcome, without the request that a flaky failure has nothing to do with.
    pub(crate) subject: String,
    /// What has failed in it, in words that are the same for all seeds. It is empty if the finding is not about that.
    pub(crate) checks: Vec<String>,
    /// The IDs that it may have had in earlier searches and versions, and that are at least as grave.
    pub(crate) former_ids: Vec<String>,
    /// Its kind.
    pub outcome: Outcome,
    /// The name of the rule that has decided that. Results of rcsim 0.5 have none.
    pub(crate) rule: Option<String>,
    /// The words after "depends" or "gave up".
    pub(crate) occasion: String,
    /// What the record shows, if the finding is about that and not about the command's failure.
    pub(crate) harm: Option<String>,
    /// Whether the command has printed the failure that `line` quotes.
    pub(crate) has_quote: bool,
    /// Whether the command has passed, so that only the record shows the harm.
    pub(crate) has_passed: bool,
    pub(crate) test: Option<String>,
    /// That test with its file and its suites. Earlier versions have not stored it.
    pub(crate) full_test: Option<String>,
    /// The application's own message, or else the harm.
    pub line: String,
    pub(crate) place: Option<String>,
    /// The requests around the fault, as lines.
    pub(crate) requests: Vec<String>,
    /// The recorded facts behind the outcome, as a sentence.
    pub(crate) evidence: Option<String>,
    /// The text of the scenario that repeats it.
    pub scenario: String,
    /// Whether it comes from a run that went on after a failed test, although the others of its search did not.
    pub needs_whole_run: bool,
    /// Only in results of rcsim 0.5: whether that is a control run, which loses no write.
    pub(crate) keeps_writes: bool,
    /// Only in results of rcsim 0.5: whether no control run has shown that a loss is the cause.
    pub(crate) is_unchecked: bool,
    /// Whether a second run has had the same outcome; `None` if there was none.
    pub repeats: Option<bool>,
}

impl Outcome {
    pub(crate) const ALL: [Outcome; 8] = {
        use Outcome::*;
        [WrongResult, NeverRecovers, Review, CutShort, GaveUp, Depends, Flaky, Advice]
    };

    /// Whether it is a certain bug.
    pub fn is_bug(self) -> bool {
        self <= Outcome::NeverRecovers
    }

    /// Whether a correct program has it too, so that it fails a search only on request.
    pub(crate) fn is_harmless(self) -> bool {
        matches!(self, Outcome::GaveUp | Outcome::Advice)
    }

    /// Its word in JSON, which never changes.
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Outcome::WrongResult => "wrong-result",
            Outcome::NeverRecovers => "never-recovers",
            Outcome::Review => "review",
            Outcome::CutShort => "cut-short",
            Outcome::Advice => "advice",
            Outcome::GaveUp => "gave-up",
            Outcome::Depends => "depends",
            Outcome::Flaky => "flaky",
        }
    }

    /// The beginning of a finding's ID.
    pub(crate) fn title(self, occasion: &str) -> String {
        format!("{} {occasion}", self.word().replace('-', " ")).trim_end().to_owned()
    }
}

impl InjectionResult {
    /// Its failure, if it has one.
    pub fn failure(&self) -> Option<&Failure> {
        if let InjectionResult::Failed(failure) = self { Some(failure) } else { None }
    }

    /// Whether a fault has affected the command, and it has still come to its checks. They have then passed, or they have
    /// failed with no failed request to blame. After any other failure, the rest of the command is untested.
    pub(crate) fn has_reached_end(&self) -> bool {
        let has_result =
            |it: &Failure| it.has_passed || matches!(it.outcome, Outcome::WrongResult | Outcome::Depends);
        *self == InjectionResult::Passed || self.failure().is_some_and(has_result)
    }

    /// Whether another run has the same outcome. Its message may have random parts.
    pub(crate) fn is_like(&self, other: &InjectionResult) -> bool {
        self.word() == other.word()
    }

    pub(crate) fn note_repetition(&mut self, again: &InjectionResult) {
        let repeats = self.is_like(again);
        if let InjectionResult::Failed(failure) = self {
            failure.repeats = Some(repeats);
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
            InjectionResult::Failed(failure) => failure.to_json(),
            InjectionResult::Error(reason) => json!({ "outcome": self.word(), "message": reason }),
            _ => json!({ "outcome": self.word() }),
        }
    }

    /// `None` if it is invalid.
    pub fn from_json(json: &Value) -> Option<InjectionResult> {
        if let Some(outcome) = Outcome::ALL.into_iter().find(|it| json["outcome"] == it.word()) {
            return Some(InjectionResult::Failed(Box::new(Failure::from_json(outcome, json)?)));
        }
        let error = json["message"].as_str().map(|reason| InjectionResult::Error(reason.to_owned()));
        let mut others = [InjectionResult::Passed, InjectionResult::NotMet].into_iter().chain(error);
        others.find(|it| json["outcome"] == it.word())
    }
}

impl Failure {
    /// Whether it is about harm that later tests might have undone. None can undo that a write has run twice.
    pub(crate) fn may_be_unfinished_work(&self) -> bool {
        self.harm.is_some() && self.rule.as_deref() != Some(RAN_TWICE)
    }

    /// The longest name that is known of its test.
    pub(crate) fn test_name(&self) -> Option<&str> {
        self.full_test.as_deref().or(self.test.as_deref())
    }

    fn to_json(&self) -> Value {
        json!({
            "outcome": self.outcome.word(),
            "rule": self.rule,
            "id": self.id,
            "former_ids": self.former_ids,
            "group": self.group,
            "cause": self.cause,
            "subject": self.subject,
            "checks": self.checks,
            "full_test": self.full_test,
            "occasion": self.occasion,
            "harm": self.harm,
            "has_quote": self.has_quote,
            "has_passed": self.has_passed,
            "test": self.test,
            "message": self.line,
            "place": self.place,
            "requests": self.requests,
            "evidence": self.evidence,
            "scenario": self.scenario,
            "repeats": self.repeats,
            "needs_whole_run": self.needs_whole_run,
            "keeps_writes": self.keeps_writes,
            "unchecked": self.is_unchecked,
        })
    }

    fn from_json(outcome: Outcome, json: &Value) -> Option<Failure> {
        let text = |key: &str| json[key].as_str().map(str::to_owned);
        Some(Failure {
            group: text("group")?,
            cause: text("cause"),
            id: text("id")?,
            subject: text("subject").unwrap_or_default(),
            checks: texts(&json["checks"]).unwrap_or_default(),
            full_test: text("full_test"),
            former_ids: texts(&json["former_ids"]).unwrap_or_default(),
            outcome,
            rule: text("rule"),
            occasion: text("occasion")?,
            harm: text("harm"),
            has_quote: json["has_quote"] != false,
            // Results up to rcsim 0.7 only say whether the command has printed a failure.
            has_passed: json["has_passed"].as_bool().unwrap_or(json["has_quote"] == false),
            test: text("test"),
            line: text("message")?,
            place: text("place"),
            requests: texts(&json["requests"])?,
            evidence: text("evidence"),
            scenario: text("scenario")?,
            needs_whole_run: json["needs_whole_run"] == true,
            keeps_writes: json["keeps_writes"] == true,
            is_unchecked: json["unchecked"] == true,
            repeats: json["repeats"].as_bool(),
        })
    }
}

pub(crate) fn texts(list: &Value) -> Option<Vec<String>> {
    list.as_array()?.iter().map(|it| it.as_str().map(str::to_owned)).collect()
}
