//! The result of one run in a sweep, and its line in the results file.
//!
//! A line contains everything that is needed to resume, merge and report a sweep, so no run has to be repeated. The
//! keys and their order are a stable format, with the version in `"format"` of `sweep.json`.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{BinaryReport, Finding, FindingKind, Shortfall, Summary, Verdict};
use rcsim_report::failed_application::in_own_words;
use rcsim_report::secrets::Secrets;
use rcsim_report::verdict::names_to_accept;
use rcsim_report::verdict::{Warning, WarningKind, doubts_in_words};
use rcsim_runner::{Excuse, Options, excuse};
use rcsim_scenario::Scenario;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::coverage::Coverage;
use crate::damage::Damage;
use crate::gate::Pair;
use crate::judged::SeedJudgement;
use crate::signature::{BUG, Cause, Signature};
use crate::stored::{AsText, INVALID, OrDefault, decode_text};

/// The result of one run in a sweep.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "StoredSeedResult")]
pub struct SeedResult {
    /// Its seed.
    pub seed: u64,
    /// How it ended.
    pub ended: RunConclusion,
    /// Its fingerprint; empty after a panic.
    pub fingerprint: String,
    /// The virtual duration, in ns.
    pub sim_ns: u64,
    /// The number of events that the engine handled.
    pub events: u64,
    /// The findings, grouped and ordered by signature and weight.
    pub findings: Vec<GroupedFinding>,
    /// The coverage.
    pub coverage: Coverage,
    /// Damage that the verdict does not show.
    pub damage: Damage,
    /// What was not judged, and the exemptions; `None` after a panic, and for the results of earlier releases.
    pub judgement: Option<SeedJudgement>,
    /// The ids of the invariants and expectations that could not be judged with the server binaries.
    pub unjudged: Vec<String>,
    /// The notes of the [`BinaryReport`].
    pub notes: Vec<String>,
    /// What went wrong beside the verdict.
    pub warnings: BTreeSet<WarningKind>,
    /// Why it is inconclusive, unless a finding says that or only its records could.
    pub doubts: Option<String>,
    /// The names of its harms, and of the weaknesses that have left one.
    pub to_accept: Vec<String>,
    /// What the reruns for its assumptions have shown, one line for each.
    pub assumed: Vec<String>,
    /// In a gate, what this run and that of the base show.
    pub pair: Option<Box<Pair>>,
}

/// How a run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RunConclusion {
    /// It has a verdict.
    Judged(Verdict),
    /// rcsim panicked; the finding contains the message.
    Bug,
}

/// How a finding affects the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    /// It counts.
    Counts,
    /// It is a known weakness of Redis 7.0.15, which is allowed.
    KnownWeakness,
    /// The scenario expects or allows it.
    Expected,
}

/// The findings of a run with the same signature.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "StoredFinding")]
pub struct GroupedFinding {
    /// What makes them the same.
    pub signature: Signature,
    /// How they affect the verdict.
    pub weight: Weight,
    /// The kind of the violation.
    pub kind: FindingKind,
    /// Their number.
    pub times: u64,
    /// When the first one was found, in virtual ns.
    pub at_ns: u64,
    /// The text of the first one.
    pub example: String,
    /// How the first one missed its expectation; `None` for an invariant, and in the results of earlier releases.
    pub shortfall: Option<Shortfall>,
}

impl SeedResult {
    /// The result of a finished run.
    pub fn of(scenario: &Scenario, options: &Options, run: &Summary, coverage: Coverage) -> SeedResult {
        let mut groups: BTreeMap<(Signature, Weight), GroupedFinding> = BTreeMap::new();
        for finding in &run.findings {
            let signature = Signature::of(run, finding);
            let weight = match excuse(scenario, options, finding) {
                None => Weight::Counts,
                Some(Excuse::KnownWeakness) => Weight::KnownWeakness,
                Some(Excuse::Scenario) => Weight::Expected,
            };
            let group = groups.entry((signature.clone(), weight)).or_insert_with(|| GroupedFinding {
                signature,
                weight,
                kind: finding.kind,
                times: 0,
                at_ns: finding.at_ns,
                example: Secrets::of(run).masked(&finding.text),
                shortfall: masked_shortfall(run, finding),
            });
            group.times += 1;
        }
        SeedResult {
            seed: run.seed,
            ended: RunConclusion::Judged(run.verdict),
            fingerprint: run.fingerprint.clone(),
            sim_ns: run.sim_ns,
            events: run.events,
            findings: groups.into_values().collect(),
            coverage,
            damage: Damage::of(run),
            warnings: Warning::all_of(run).iter().map(|it| it.kind).collect(),
            judgement: Some(SeedJudgement::of(run)),
            doubts: doubts_in_words(run).map(|text| Secrets::of(run).masked(&text)),
            to_accept: names_to_accept(run).into_iter().map(str::to_owned).collect(),
            assumed: rcsim_report::answer::assumptions::lines(run),
            unjudged: Vec::new(),
            notes: Vec::new(),
            pair: None,
        }
    }

    /// Adds the limits of a run with server binaries.
    pub(crate) fn with_limits(self, report: BinaryReport) -> SeedResult {
        SeedResult { unjudged: unjudged_ids(&report).collect(), notes: report.notes, ..self }
    }

    /// The result of a run that ended in a panic.
    pub fn of_bug(seed: u64, message: &str) -> SeedResult {
        let found = GroupedFinding {
            signature: Signature::of_bug(message),
            weight: Weight::Counts,
            kind: FindingKind::Safety,
            times: 1,
            at_ns: 0,
            example: message.to_owned(),
            shortfall: None,
        };
        SeedResult { findings: vec![found], ..SeedResult::empty(seed, RunConclusion::Bug) }
    }

    /// The result of a run that did not come to its end.
    pub(crate) fn empty(seed: u64, ended: RunConclusion) -> SeedResult {
        SeedResult {
            seed,
            ended,
            fingerprint: String::new(),
            sim_ns: 0,
            events: 0,
            findings: Vec::new(),
            coverage: Coverage::default(),
            damage: Damage { are_losses_unknown: true, ..Damage::default() },
            warnings: BTreeSet::new(),
            judgement: None,
            doubts: None,
            to_accept: Vec::new(),
            assumed: Vec::new(),
            unjudged: Vec::new(),
            notes: Vec::new(),
            pair: None,
        }
    }

    /// Whether it did not pass.
    pub fn failed(&self) -> bool {
        self.ended != RunConclusion::Judged(Verdict::Passed)
    }

    /// The line for the results file, without the line feed.
    pub fn to_line(&self) -> String {
        let mut line = json!({
            "seed": self.seed.to_string(),
            "verdict": self.ended.name(),
            "fingerprint": self.fingerprint,
            "sim_ns": self.sim_ns,
            "events": self.events,
            "findings": self.findings.iter().map(GroupedFinding::to_json).collect::<Vec<_>>(),
            "coverage": self.coverage.to_json(),
            "damage": self.damage.to_json(),
        });
        if let Some(judgement) = &self.judgement {
            line["judgement"] = judgement.to_json();
        }
        if let Some(doubts) = &self.doubts {
            line["doubts"] = doubts.as_str().into();
        }
        for (key, texts) in [
            ("unjudged", &self.unjudged),
            ("notes", &self.notes),
            ("assumed", &self.assumed),
            ("to_accept", &self.to_accept),
        ] {
            if !texts.is_empty() {
                line[key] = json!(texts);
            }
        }
        if !self.warnings.is_empty() {
            line["warnings"] = self.warnings.iter().map(|it| it.name()).collect();
        }
        if let Some(pair) = &self.pair {
            line["pair"] = pair.to_json();
        }
        line.to_string()
    }

    /// Parses a line; `None` if it is invalid, for example incomplete.
    pub fn from_line(line: &str) -> Option<SeedResult> {
        decode_text(line)
    }
}

fn masked_shortfall(run: &Summary, finding: &Finding) -> Option<Shortfall> {
    let shortfall = finding.facts.shortfall.as_ref()?;
    let secrets = Secrets::of(run);
    // The report of a sweep has no other place for the words of a program.
    let happened = match in_own_words(run, finding) {
        Some(words) => format!("{words}; {}", secrets.masked(&shortfall.happened)),
        None => secrets.masked(&shortfall.happened),
    };
    Some(Shortfall { happened, expected: secrets.masked(&shortfall.expected), ..*shortfall })
}

/// The ids of all invariants and expectations that a run could not judge.
pub(crate) fn unjudged_ids(report: &BinaryReport) -> impl Iterator<Item = String> {
    report.unjudged_invariants.iter().chain(&report.unjudged_expectations).map(|it| it.id.clone())
}

impl RunConclusion {
    /// The word for readers.
    pub const fn word(self) -> &'static str {
        match self {
            RunConclusion::Judged(verdict) => rcsim_report::verdict_word(verdict),
            RunConclusion::Bug => BUG,
        }
    }

    /// The word in JSON and stored files.
    pub const fn name(self) -> &'static str {
        match self {
            RunConclusion::Judged(verdict) => verdict.name(),
            RunConclusion::Bug => BUG,
        }
    }

    /// The exit code of the command (`docs/reference/exit-codes.md`).
    pub const fn exit_code(self) -> u8 {
        match self {
            RunConclusion::Judged(verdict) => verdict.exit_code(),
            RunConclusion::Bug => 70,
        }
    }

    fn from_name(name: &str) -> Option<RunConclusion> {
        let verdicts = [
            Verdict::Passed,
            Verdict::Vacuous,
            Verdict::Unknown,
            Verdict::Liveness,
            Verdict::Violated,
            Verdict::Nondeterministic,
        ];
        verdicts
            .map(RunConclusion::Judged)
            .into_iter()
            .chain([RunConclusion::Bug])
            .find(|ended| ended.name() == name)
    }
}

impl Weight {
    const ALL: [Weight; 3] = [Weight::Counts, Weight::KnownWeakness, Weight::Expected];

    /// The word in files and reports.
    pub const fn name(self) -> &'static str {
        match self {
            Weight::Counts => "counts",
            Weight::KnownWeakness => "known-weakness",
            Weight::Expected => "expected",
        }
    }
}

impl GroupedFinding {
    /// Its id, and what has happened: `L4 as EL-05`, or `S1: n3 voted twice in epoch 7.`
    pub fn title(&self) -> String {
        match (&self.shortfall, self.signature.weakness()) {
            (_, Some(_)) => self.signature.to_string(),
            (Some(shortfall), None) => format!("{}: {}", self.signature.id, shortfall.clause()),
            (None, None) => format!("{}: {}", self.signature.id, self.example),
        }
    }

    fn to_json(&self) -> Value {
        let mut object = Map::new();
        object.insert("id".to_owned(), self.signature.id.clone().into());
        let (key, cause) = match &self.signature.cause {
            Cause::Weakness(name) => ("weakness", name),
            Cause::Case(text) => ("cause", text),
        };
        object.insert(key.to_owned(), cause.clone().into());
        object.insert("weight".to_owned(), self.weight.name().into());
        object.insert("kind".to_owned(), self.kind.name().into());
        object.insert("times".to_owned(), self.times.into());
        object.insert("at_ns".to_owned(), self.at_ns.into());
        object.insert("example".to_owned(), self.example.clone().into());
        if let Some(Shortfall { happened, expected, size, is_open }) = &self.shortfall {
            let size = size.to_string();
            let shortfall =
                json!({ "happened": happened, "expected": expected, "size": size, "open": is_open });
            object.insert("shortfall".to_owned(), shortfall);
        }
        Value::Object(object)
    }
}

/// A line of the results file.
#[derive(Deserialize)]
struct StoredSeedResult {
    seed: AsText<u64>,
    verdict: String,
    fingerprint: String,
    sim_ns: u64,
    events: u64,
    findings: Vec<GroupedFinding>,
    coverage: Coverage,
    damage: Option<Damage>,
    judgement: Option<SeedJudgement>,
    unjudged: OrDefault<Vec<String>>,
    notes: OrDefault<Vec<String>>,
    warnings: OrDefault<Vec<String>>,
    doubts: Option<String>,
    to_accept: OrDefault<Vec<String>>,
    assumed: OrDefault<Vec<String>>,
    pair: Option<Box<Pair>>,
}

impl TryFrom<StoredSeedResult> for SeedResult {
    type Error = &'static str;

    fn try_from(stored: StoredSeedResult) -> Result<SeedResult, &'static str> {
        Ok(SeedResult {
            seed: stored.seed.0,
            ended: RunConclusion::from_name(&stored.verdict).ok_or(INVALID)?,
            fingerprint: stored.fingerprint,
            sim_ns: stored.sim_ns,
            events: stored.events,
            findings: stored.findings,
            coverage: stored.coverage,
            damage: stored.damage.unwrap_or(Damage { are_losses_unknown: true, ..Damage::default() }),
            judgement: stored.judgement,
            unjudged: stored.unjudged.0,
            notes: stored.notes.0,
            warnings: stored.warnings.0.iter().filter_map(|name| WarningKind::named(name)).collect(),
            doubts: stored.doubts,
            to_accept: stored.to_accept.0,
            assumed: stored.assumed.0,
            pair: stored.pair,
        })
    }
}

/// A group of findings in such a line. It has either a `weakness` or a `cause`.
#[derive(Deserialize)]
struct StoredFinding {
    id: String,
    weakness: Option<String>,
    cause: Option<String>,
    weight: String,
    kind: String,
    times: u64,
    at_ns: u64,
    example: String,
    shortfall: Option<StoredShortfall>,
}

/// The stored form of a [`Shortfall`].
#[derive(Deserialize)]
struct StoredShortfall {
    happened: String,
    expected: String,
    size: AsText<u64>,
    open: bool,
}

impl TryFrom<StoredFinding> for GroupedFinding {
    type Error = &'static str;

    fn try_from(stored: StoredFinding) -> Result<GroupedFinding, &'static str> {
        let cause = match (stored.weakness, stored.cause) {
            (Some(name), None) => Cause::Weakness(name),
            (None, Some(cause)) => Cause::Case(cause),
            _ => return Err(INVALID),
        };
        let kinds = [FindingKind::Safety, FindingKind::Liveness, FindingKind::Expectation];
        Ok(GroupedFinding {
            signature: Signature { id: stored.id, cause },
            weight: Weight::ALL.into_iter().find(|known| known.name() == stored.weight).ok_or(INVALID)?,
            kind: kinds.into_iter().find(|known| known.name() == stored.kind).ok_or(INVALID)?,
            times: stored.times,
            at_ns: stored.at_ns,
            example: stored.example,
            shortfall: stored.shortfall.map(|it| Shortfall {
                happened: it.happened,
                expected: it.expected,
                size: it.size.0,
                is_open: it.open,
            }),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    #[test]
    fn a_line_reads_back_to_the_same_outcome() {
        let unjudged = vec!["S14".to_owned()];
        let notes = vec!["A note.".to_owned()];
        let exemptions = [("silent-owner".to_owned(), 2)].into();
        let judgement = Some(SeedJudgement { unjudged: unjudged.clone(), exemptions });
        let doubts = Some("a doubt".to_owned());
        let assumed = vec!["a value".to_owned()];
        let limited =
            SeedResult { judgement, unjudged, notes, doubts, assumed, ..testing::failing_outcome(4) };
        let panicked = SeedResult::of_bug(u64::MAX, "a state that cannot be");
        for outcome in [testing::failing_outcome(3), limited, panicked] {
            let line = outcome.to_line();
            assert!(!line.contains('\n'));
            assert_eq!(SeedResult::from_line(&line), Some(outcome));
            assert_eq!(SeedResult::from_line(&line[..line.len() / 2]), None, "a torn line is none");
        }
    }

    #[test]
    fn every_end_has_a_name_of_its_own() {
        for ended in [
            RunConclusion::Bug,
            RunConclusion::Judged(Verdict::Passed),
            RunConclusion::Judged(Verdict::Nondeterministic),
        ] {
            assert_eq!(RunConclusion::from_name(ended.name()), Some(ended));
        }
        assert!(
            RunConclusion::Bug > RunConclusion::Judged(Verdict::Nondeterministic),
            "the gravest of a sweep wins"
        );
    }
}
