//! What a run shows, as a set of marks.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{BinaryReport, Finding, Summary, Verdict};
use rcsim_runner::REPLY_ID;
use rcsim_scenario::Scenario;
use serde::Deserialize;
use serde_json::{Value, json};

use super::mark::{Mark, id_across_plans};
use super::setbacks::{self, Setback};
use crate::compare::RunFigures;
use crate::outcome::{RunConclusion, SeedResult};
use crate::shrink::is_drawn_expectation;
use crate::stored::OrDefault;

/// An outage counts as longer if it exceeds one and a half times the other build's by this, in µs. Election delays
/// alone vary by half a second.
const OUTAGE_MARGIN_US: u64 = 1_000_000;

/// What one run shows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "StoredShown")]
pub(super) struct Shown {
    pub(super) fingerprint: String,
    /// Its marks; those of findings with their text.
    pub(super) marks: BTreeMap<Mark, String>,
    /// The invariants and expectations that are unjudged because the build does not show what they need.
    pub(super) unobserved: BTreeSet<String>,
    /// The longest time from the loss of a master until all slots were served, in µs; `u64::MAX` for never.
    pub(super) outage_us: u64,
    /// The number of each setback that it has had.
    pub(super) setbacks: BTreeMap<Setback, u64>,
    /// Not stored: a pair takes it out when it corrects the setbacks.
    pub(super) commands: setbacks::Commands,
    /// Why the run has no result: a binary cannot be simulated, or rcsim panicked.
    pub(super) error: Option<String>,
}

impl Shown {
    /// The marks that only the summary has.
    pub(super) fn of_summary(run: &Summary, report: &BinaryReport, plan: &Scenario) -> Shown {
        let figures = RunFigures::of(run, report);
        let losses = run.losses.iter().map(|loss| Mark::Loss(loss.cause.word().to_owned()));
        let unjudged = figures.unjudged.iter().map(|id| Mark::Unjudged(id_across_plans(id, plan)));
        let of_reply = |it: &Finding| Some((Mark::of_reply(it.facts.entry.as_ref()?), it.text.clone()));
        let findings = if plan.has_only_drawn_entries() { &[] } else { &run.findings[..] };
        let replies = findings.iter().filter_map(of_reply);
        let unobserved = report.unjudged_invariants.iter().chain(&report.unjudged_expectations);
        let reasons = unobserved.map(|it| (id_across_plans(&it.id, plan), it.reason.clone()));
        Shown {
            unobserved: reasons.clone().map(|(id, _)| id).collect(),
            marks: losses
                .chain(unjudged)
                .map(|mark| (mark, String::new()))
                .chain(replies)
                .chain(reasons.map(|(id, reason)| (Mark::Unjudged(id), reason)))
                .collect(),
            commands: setbacks::Commands::of(&report.exchanges),
            outage_us: figures.failovers.iter().map(|it| it.served.unwrap_or(u64::MAX)).max().unwrap_or(0),
            setbacks: setbacks::count(run, &figures, report),
            ..Shown::default()
        }
    }

    /// Adds the marks of the run's result.
    pub(super) fn with_result(mut self, result: &SeedResult, plan: &Scenario) -> Shown {
        let RunConclusion::Judged(verdict) = result.ended else {
            let message = result.findings.first().map_or("", |found| &found.example);
            return Shown::of_error(format!("rcsim panicked: {message}"));
        };
        // After a failed drill, the later ones start from a cluster that is already wrong.
        let (drawn, others): (Vec<_>, Vec<_>) =
            result.findings.iter().partition(|found| is_drawn_expectation(found, plan));
        let others = others.into_iter().filter(|found| found.signature.id != REPLY_ID);
        for found in others.chain(drawn.into_iter().min_by_key(|found| found.at_ns)) {
            self.marks.entry(Mark::of_finding(found, plan)).or_insert_with(|| found.example.clone());
        }
        let exemptions = result.judgement.iter().flat_map(|it| it.exemptions.keys());
        let mut marks: Vec<Mark> = exemptions.map(|name| Mark::Exemption(name.clone())).collect();
        marks.extend(Mark::of_repeats(&result.findings));
        marks.extend(result.damage.at_the_end().map(|damage| Mark::Damage(damage.to_owned())));
        if matches!(verdict, Verdict::Vacuous | Verdict::Unknown) {
            marks.push(Mark::Inconclusive(verdict));
        }
        self.marks.extend(marks.into_iter().map(|mark| (mark, String::new())));
        Shown { fingerprint: result.fingerprint.clone(), ..self }
    }

    pub(super) fn of_error(error: String) -> Shown {
        Shown { error: Some(error), ..Shown::default() }
    }

    /// Whether it has the mark, or one that resembles it. For an outage or a setback, whether another run could have
    /// clearly less.
    pub(super) fn has_like(&self, mark: &Mark) -> bool {
        match mark {
            Mark::Outage | Mark::Setback(_) => self.exceeds(&Shown::default(), mark),
            _ => self.marks.keys().any(|own| own.resembles(mark)),
        }
    }

    /// Whether it has clearly more of an outage or a setback than `other`.
    pub(super) fn exceeds(&self, other: &Shown, mark: &Mark) -> bool {
        match mark {
            Mark::Outage => {
                let longer_us = other.outage_us.saturating_add(other.outage_us / 2);
                self.outage_us > longer_us.saturating_add(OUTAGE_MARGIN_US)
            }
            Mark::Setback(setback) => setback.are_more(self.count_of(setback), other.count_of(setback)),
            _ => false,
        }
    }

    pub(super) fn count_of(&self, setback: &Setback) -> u64 {
        self.setbacks.get(setback).copied().unwrap_or(0)
    }

    /// Its marks, its outage and its setbacks.
    pub(super) fn candidates(&self) -> impl Iterator<Item = Mark> {
        let setbacks = self.setbacks.keys().cloned().map(Mark::Setback);
        self.marks.keys().cloned().chain([Mark::Outage]).chain(setbacks)
    }

    /// Like [`Shown::has_like`], but two crashes in different places are different bugs.
    pub(super) fn has_same(&self, mark: &Mark) -> bool {
        if matches!(mark, Mark::Crash(_)) { self.marks.contains_key(mark) } else { self.has_like(mark) }
    }

    /// Whether the mark repeats a violation that this run does not have at all. The first violation is then the difference.
    pub(super) fn lacks_first_of(&self, mark: &Mark) -> bool {
        matches!(mark, Mark::Repeat { .. })
            && !self.grave_marks().any(|own| own.violated() == mark.violated())
    }

    /// The IDs of what rcsim could not observe. In older folders, `unobserved` also has invariants that a fault kept
    /// from being judged; those folders store no reasons.
    pub(super) fn blind_spots(&self) -> impl Iterator<Item = &str> {
        self.marks.iter().filter_map(|(mark, reason)| match mark {
            Mark::Unjudged(id) if !reason.is_empty() && self.unobserved.contains(id) => Some(id.as_str()),
            _ => None,
        })
    }

    pub(super) fn grave_marks(&self) -> impl Iterator<Item = &Mark> {
        self.marks.keys().take_while(|mark| mark.is_grave())
    }

    pub(super) fn alarming_marks(&self) -> impl Iterator<Item = &Mark> {
        self.marks.keys().filter(|mark| mark.is_alarming())
    }

    pub(super) fn to_json(&self) -> Value {
        let marks: Vec<Value> = self.marks.iter().map(|(mark, text)| json!([mark.to_json(), text])).collect();
        let setbacks: BTreeMap<&str, u64> =
            self.setbacks.iter().map(|(it, count)| (it.key(), *count)).collect();
        json!({ "fingerprint": self.fingerprint, "marks": marks, "unobserved": self.unobserved, "outage_us": self.outage_us, "setbacks": setbacks, "error": self.error })
    }
}

/// The stored form of [`Shown`]. The folders of earlier releases have neither `unobserved` nor `setbacks`.
#[derive(Deserialize)]
struct StoredShown {
    fingerprint: String,
    marks: Vec<(Mark, String)>,
    outage_us: u64,
    unobserved: OrDefault<Vec<String>>,
    setbacks: OrDefault<BTreeMap<String, u64>>,
    error: Option<String>,
}

impl From<StoredShown> for Shown {
    fn from(stored: StoredShown) -> Shown {
        Shown {
            fingerprint: stored.fingerprint,
            marks: stored.marks.into_iter().collect(),
            outage_us: stored.outage_us,
            unobserved: stored.unobserved.0.into_iter().collect(),
            setbacks: stored
                .setbacks
                .0
                .iter()
                .map(|(key, count)| (Setback::from(key.as_str()), *count))
                .collect(),
            commands: setbacks::Commands::default(),
            error: stored.error,
        }
    }
}
