//! The bad things that a run can show, and how grave each is.

mod stored;

use std::collections::BTreeMap;
use std::fmt;

use rcsim_observe::{FindingKind, Verdict};
use rcsim_report::crash_in;
use rcsim_runner::REPLY_ID;
use rcsim_scenario::Scenario;
use serde::Deserialize;

use super::setbacks::Setback;
use crate::outcome::{GroupedFinding, Weight};
use crate::signature::{Cause, Signature, signature_title};
#[cfg(test)]
pub(super) use stored::Kind;

/// The invariant that a crash violates.
const NO_CRASH: &str = "S21";

/// One of the two builds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Side {
    /// The build with the patch.
    Patched,
    /// The build without it.
    Base,
}

impl Side {
    /// Both builds, the patched one first.
    pub const BOTH: [Side; 2] = [Side::Patched, Side::Base];

    /// The word in reports and files.
    pub const fn word(self) -> &'static str {
        match self {
            Side::Patched => "patched",
            Side::Base => "base",
        }
    }

    pub(super) const fn other(self) -> Side {
        match self {
            Side::Patched => Side::Base,
            Side::Base => Side::Patched,
        }
    }
}

/// Something bad that a run can show, without the details that differ from run to run. The gravest come first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "(String, String)")]
pub enum Mark {
    /// A crash that no known weakness explains.
    Crash(Signature),
    /// Any other such violation of an invariant.
    Finding {
        /// The invariant and its case.
        signature: Signature,
        /// Whether data differ, and the finding cannot say where.
        is_unlocated: bool,
    },
    /// An unmet expectation.
    Expectation(Signature),
    /// A second or later unexplained violation of one invariant. The first may be one that the base shares.
    Repeat {
        /// The ID of the invariant.
        invariant: String,
        /// The number of the violation, from 2.
        nth: u64,
    },
    /// A finding that a known weakness explains, or that the scenario expects.
    Weakness(Signature),
    /// Lost writes with this cause.
    Loss(String),
    /// This damage at the end of the run.
    Damage(String),
    /// A much longer outage than the other run has.
    Outage,
    /// More of a setback than the other run has.
    Setback(Setback),
    /// The exemption with this name.
    Exemption(String),
    /// The invariant or expectation with this ID was not judged.
    Unjudged(String),
    /// A verdict that is neither a pass nor a failure.
    Inconclusive(Verdict),
    /// A kind of first difference. It belongs to a pair, and is neither good nor bad.
    Difference(String),
}

/// A mark of an earlier tier can cause or prevent those of later tiers, because it changes the course of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tier {
    Failure,
    Weakness,
    Harm,
    Setback,
    MinorSetback,
}

impl Mark {
    /// The mark for a heading, without the placeholders of a finding's text.
    pub fn title(&self) -> String {
        self.signature().map_or_else(|| self.to_string(), |it| signature_title(&it.to_string()))
    }

    /// Whether the report of a single run does not show it.
    pub fn needs_a_gate(&self) -> bool {
        matches!(self, Mark::Difference(_) | Mark::Setback(Setback::SurplusReplies))
    }

    /// Whether faults can cause it in a correct server. It then says little about a patch, except in a cut plan.
    pub(super) fn is_cost(&self) -> bool {
        self.tier() >= Tier::Harm && !matches!(self, Mark::Inconclusive(_))
    }

    /// Whether it is a finding that cannot say where the data differ.
    pub(super) const fn is_unlocated(&self) -> bool {
        matches!(self, Mark::Finding { is_unlocated: true, .. })
    }

    /// Whether it is a failure that a sound server never shows.
    pub(super) fn is_grave(&self) -> bool {
        self.tier() == Tier::Failure
    }

    /// Whether a run has it only in comparison with another.
    pub(super) const fn is_relative(&self) -> bool {
        matches!(self, Mark::Outage | Mark::Setback(_))
    }

    /// Whether it is the cause or the number of lost writes.
    pub(super) const fn is_loss(&self) -> bool {
        matches!(self, Mark::Loss(_) | Mark::Setback(Setback::LostWrites))
    }

    /// Whether one run with it is reason to doubt a patch. A known crash may be a new one in the same place, and a run that
    /// exceeds its limits may be a livelock.
    pub(super) fn is_alarming(&self) -> bool {
        match self {
            Mark::Weakness(signature) => signature.id == NO_CRASH,
            Mark::Inconclusive(verdict) => *verdict == Verdict::Unknown,
            _ => self.is_grave(),
        }
    }

    /// Whether a run with it does not pass.
    pub(super) fn fails_a_run(&self) -> bool {
        self.is_grave() || matches!(self, Mark::Inconclusive(_))
    }

    pub(super) const fn tier(&self) -> Tier {
        match self {
            Mark::Crash(_) | Mark::Finding { .. } | Mark::Expectation(_) | Mark::Repeat { .. } => {
                Tier::Failure
            }
            Mark::Weakness(_) => Tier::Weakness,
            Mark::Setback(setback) if setback.is_minor() => Tier::MinorSetback,
            Mark::Setback(_) => Tier::Setback,
            _ => Tier::Harm,
        }
    }

    /// The ID of the invariant or expectation that it violates.
    pub(super) fn violated(&self) -> Option<&str> {
        match self {
            Mark::Repeat { invariant, .. } => Some(invariant),
            _ => self.signature().map(|it| it.id.as_str()),
        }
    }

    /// Whether both may be the same failure. One bug can fail an invariant in other words with each seed.
    pub(super) fn resembles(&self, other: &Mark) -> bool {
        match (self, other) {
            (Mark::Crash(own), Mark::Crash(its))
            | (Mark::Finding { signature: own, .. }, Mark::Finding { signature: its, .. })
            | (Mark::Expectation(own), Mark::Expectation(its)) => own.id == its.id,
            _ => self == other,
        }
    }

    pub(super) fn of_finding(found: &GroupedFinding, plan: &Scenario) -> Mark {
        let id = id_across_plans(&found.signature.id, plan);
        let Cause::Case(case) = &found.signature.cause else {
            return Mark::Weakness(Signature { id, cause: found.signature.cause.clone() });
        };
        let is_crash = crash_in(case).is_some();
        let signature =
            Signature { id, cause: Cause::Case(if is_crash { without_places(case) } else { case.clone() }) };
        match (found.weight, found.kind) {
            (Weight::KnownWeakness | Weight::Expected, _) => Mark::Weakness(signature),
            (Weight::Counts, FindingKind::Expectation) => Mark::Expectation(signature),
            (Weight::Counts, _) if is_crash => Mark::Crash(signature),
            (Weight::Counts, _) => Mark::of_violation(signature),
        }
    }

    /// The mark of a wrong reply or output. All such findings have one ID and often one signature, so without the entry,
    /// one that the base shares would hide the others.
    pub(super) fn of_reply(entry: &str) -> Mark {
        let cause = Cause::Case("another reply than expected".to_owned());
        Mark::Expectation(Signature { id: format!("{REPLY_ID}/{entry}"), cause })
    }

    /// The marks of the second and later violations of each invariant among these findings.
    pub(super) fn of_repeats(findings: &[GroupedFinding]) -> Vec<Mark> {
        let mut violations: BTreeMap<&str, u64> = BTreeMap::new();
        for found in
            findings.iter().filter(|it| it.weight == Weight::Counts && it.kind != FindingKind::Expectation)
        {
            *violations.entry(&found.signature.id).or_default() += found.times;
        }
        let repeat = |id: &str, nth| Mark::Repeat { invariant: id.to_owned(), nth };
        violations.into_iter().flat_map(|(id, times)| (2..=times).map(move |nth| repeat(id, nth))).collect()
    }

    fn of_violation(signature: Signature) -> Mark {
        let is_unlocated = matches!(&signature.cause, Cause::Case(case) if rcsim_runner::is_unlocated(case));
        Mark::Finding { signature, is_unlocated }
    }

    const fn signature(&self) -> Option<&Signature> {
        match self {
            Mark::Crash(it)
            | Mark::Finding { signature: it, .. }
            | Mark::Expectation(it)
            | Mark::Weakness(it) => Some(it),
            _ => None,
        }
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.name();
        match self {
            Mark::Loss(_) => write!(f, "lost writes ({name})"),
            Mark::Outage => f.write_str("a much longer outage after the loss of a master"),
            Mark::Setback(_) => write!(f, "more {name}"),
            Mark::Exemption(_) => write!(f, "the exemption {name}"),
            Mark::Unjudged(_) => write!(f, "{name} not judged"),
            Mark::Inconclusive(_) => write!(f, "a run without a verdict ({name})"),
            _ => f.write_str(&name),
        }
    }
}

/// An ID without the position of a drawn entry, which differs from plan to plan: `nemesis-move-slot`.
pub(super) fn id_across_plans(id: &str, plan: &Scenario) -> String {
    let entry = rcsim_runner::entry_of_check(plan, id).or_else(|| plan.entry(id));
    if entry.is_some_and(|entry| entry.origin.is_drawn()) { without_numbers(id) } else { id.to_owned() }
}

fn without_numbers(id: &str) -> String {
    id.split('-').filter(|part| part.parse::<u64>().is_err()).collect::<Vec<_>>().join("-")
}

/// A crash's signature without line numbers and offsets, which every patch shifts.
fn without_places(text: &str) -> String {
    let plain = |word: &str| {
        let word = word.trim_end_matches('.');
        let is_line = |(_, line): &(&str, &str)| line.split(':').all(|number| number.parse::<u64>().is_ok());
        let before = word.split_once(':').filter(is_line).or(word.split_once("+0x"));
        before.map_or(word, |(before, _)| if before.is_empty() { "#" } else { before }).to_owned()
    };
    text.split(' ').map(plain).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crash_is_the_same_when_a_patch_shifts_its_line_or_its_offset() {
        for (text, plain) in [
            (
                "N crashed: assertion 'a == 0' at cluster.c:5011.",
                "N crashed: assertion 'a == 0' at cluster.c",
            ),
            ("N crashed: overflow at db.c:7:12.", "N crashed: overflow at db.c"),
            ("N crashed: SIGSEGV in +0xca408.", "N crashed: SIGSEGV in #"),
            ("N crashed: SIGSEGV in clusterCron.", "N crashed: SIGSEGV in clusterCron"),
        ] {
            assert_eq!(without_places(text), plain);
        }
    }

    #[test]
    fn only_a_drawn_entry_loses_the_numbers_of_its_id() {
        let mut plan = rcsim_runner::plan(&crate::testing::with_nemesis(), 1);
        let drawn = plan.timeline.last().expect("the nemesis acts").id.clone();
        assert!(!id_across_plans(&drawn, &plan).contains(|it: char| it.is_ascii_digit()), "{drawn}");
        plan.timeline[0].id = "nemesis-7-mine".to_owned();
        plan.timeline[0].origin = Default::default();
        for id in ["nemesis-7-mine", "expect-2"] {
            assert_eq!(id_across_plans(id, &plan), id);
        }
    }
}
