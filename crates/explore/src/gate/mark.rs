//! What a run shows, as a set of marks.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use rcsim_observe::{BinaryReport, Finding, FindingFacts, FindingKind, Summary, Verdict};
use rcsim_report::crash_in;
use rcsim_runner::REPLY_ID;
use rcsim_scenario::Scenario;
use serde_json::{Value, json};

use super::setbacks;
use crate::compare::RunFigures;
use crate::outcome::{GroupedFinding, RunConclusion, SeedResult, Weight};
use crate::shrink::{has_only_drawn_entries, is_drawn_expectation};
use crate::signature::{Cause, signature_title};

/// An outage counts as longer if it exceeds one and a half times the other build's by this, in µs. Election delays
/// alone vary by half a second.
const OUTAGE_MARGIN_US: u64 = 1_000_000;
/// The invariant that a crash violates.
const NO_CRASH: &str = "S21";
/// Two marks as earlier releases stored them, each with the word that selects it and its present name.
const RENAMED: [(&str, &str, &str); 2] = [
    ("transaction: EXEC ran other commands than the client sent", "transaction", "S30: violated"),
    ("reply-type: a blocking command returned the wrong type", "reply-type", "S31: violated"),
];

/// One of the two builds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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

    pub(super) fn from_json(value: &Value) -> Option<Side> {
        Side::BOTH.into_iter().find(|side| *value == side.word())
    }
}

/// The kinds of marks, the gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Crash,
    /// A violated invariant that no known weakness explains.
    Finding,
    Expectation,
    /// A second or later unexplained violation of one invariant. The first may be one that the base shares.
    Repeat,
    /// A finding that a known weakness explains, or that the scenario expects.
    Weakness,
    Loss,
    Damage,
    Outage,
    /// More of a [setback](super::setbacks) than the other run has.
    Setback,
    Exemption,
    Unjudged,
    Inconclusive,
    /// A kind of first difference. It belongs to a pair, and is neither good nor bad.
    Difference,
}

impl Kind {
    const WORDS: [(Kind, &str); 13] = [
        (Kind::Crash, "crash"),
        (Kind::Finding, "finding"),
        (Kind::Expectation, "expectation"),
        (Kind::Repeat, "repeat"),
        (Kind::Weakness, "weakness"),
        (Kind::Loss, "loss"),
        (Kind::Damage, "damage"),
        (Kind::Outage, "outage"),
        (Kind::Setback, "setback"),
        (Kind::Exemption, "exemption"),
        (Kind::Unjudged, "unjudged"),
        (Kind::Inconclusive, "inconclusive"),
        (Kind::Difference, "difference"),
    ];
}

/// Something bad that a run can show, without the details that differ from run to run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    pub(super) kind: Kind,
    /// A fixed key, which the files of a gate store: a signature, an id, or the name of a setback.
    pub(super) name: String,
}

impl Mark {
    pub(super) fn new(kind: Kind, name: impl Into<String>) -> Mark {
        Mark { kind, name: name.into() }
    }

    /// The kind in a word, such as `crash` or `loss`.
    pub fn kind(&self) -> &'static str {
        Kind::WORDS.iter().find(|(kind, _)| *kind == self.kind).map_or("", |(_, word)| word)
    }

    /// The mark for a heading, without the placeholders of a finding's text.
    pub fn title(&self) -> String {
        match self.kind {
            Kind::Crash | Kind::Finding | Kind::Expectation | Kind::Weakness => signature_title(&self.name),
            _ => self.to_string(),
        }
    }

    /// Whether the report of a single run does not show it.
    pub fn needs_a_gate(&self) -> bool {
        self.kind == Kind::Difference || self.name == setbacks::SURPLUS_REPLIES
    }

    /// Whether faults can cause it in a correct server. It then says little about a patch, except in a cut plan.
    pub(super) fn is_cost(&self) -> bool {
        self.tier() > 1 && self.kind != Kind::Inconclusive
    }

    /// Whether it is a finding that cannot say where the data differ.
    pub(super) fn is_unlocated(&self) -> bool {
        rcsim_runner::is_unlocated(&self.name)
    }

    /// Whether it is a failure that a sound server never shows.
    pub(super) fn is_grave(&self) -> bool {
        self.tier() == 0
    }

    /// Whether a run has it only in comparison with another.
    pub(super) const fn is_relative(&self) -> bool {
        matches!(self.kind, Kind::Outage | Kind::Setback)
    }

    /// Whether one run with it is reason to doubt a patch. A known crash may be a new one in the same place, and a run that
    /// exceeds its limits may be a livelock.
    pub(super) fn is_alarming(&self) -> bool {
        match self.kind {
            Kind::Weakness => self.id() == NO_CRASH,
            Kind::Inconclusive => self.name == Verdict::Unknown.name(),
            _ => self.is_grave(),
        }
    }

    /// Whether a run with it does not pass.
    pub(super) fn fails_a_run(&self) -> bool {
        self.is_grave() || self.kind == Kind::Inconclusive
    }

    /// A mark of a lower tier can cause or prevent those of higher tiers, because it changes the course of the run.
    pub(super) fn tier(&self) -> u8 {
        match self.kind {
            Kind::Crash | Kind::Finding | Kind::Expectation | Kind::Repeat => 0,
            Kind::Weakness => 1,
            Kind::Setback => 3 + u8::from(setbacks::is_minor(&self.name)),
            _ => 2,
        }
    }

    /// Whether a user means this mark by `S11`, `L4 as EL-05` or the name of a loss's cause.
    pub(super) fn is_named(&self, name: &str) -> bool {
        self.name == name
            || self.to_string() == name
            || RENAMED.iter().any(|(old, word, new)| self.name == *new && [*old, *word].contains(&name))
            || self.id().split('/').any(|part| part == name || part == without_numbers(name))
    }

    /// The invariant or expectation of a finding.
    pub(super) fn id(&self) -> &str {
        self.name.split([':', ' ']).next().unwrap_or_default()
    }

    /// Whether both may be the same failure. One bug can fail an invariant in other words with each seed.
    pub(super) fn resembles(&self, other: &Mark) -> bool {
        self == other || (self.is_grave() && self.kind == other.kind && self.id() == other.id())
    }

    pub(super) fn of_finding(found: &GroupedFinding, plan: &Scenario) -> Mark {
        let id = id_across_plans(&found.signature.id, plan);
        let text = match &found.signature.cause {
            Cause::Weakness(name) => return Mark::new(Kind::Weakness, format!("{id} as {name}")),
            Cause::Case(text) => text,
        };
        let is_crash = crash_in(text).is_some();
        let kind = match (found.weight, found.kind) {
            (Weight::KnownWeakness | Weight::Expected, _) => Kind::Weakness,
            (Weight::Counts, FindingKind::Expectation) => Kind::Expectation,
            (Weight::Counts, _) if is_crash => Kind::Crash,
            (Weight::Counts, _) => Kind::Finding,
        };
        Mark::new(kind, format!("{id}: {}", if is_crash { without_places(text) } else { text.clone() }))
    }

    /// The mark of a wrong reply or output. All such findings have one ID and often one signature, so without the entry,
    /// one that the base shares would hide the others.
    fn of_reply(entry: &str) -> Mark {
        Mark::new(Kind::Expectation, format!("{REPLY_ID}/{entry}: another reply than expected"))
    }

    /// The marks of the second and later violations of each invariant among these findings.
    pub(super) fn of_repeats(findings: &[GroupedFinding]) -> Vec<Mark> {
        let mut violations: BTreeMap<&str, u64> = BTreeMap::new();
        for found in
            findings.iter().filter(|it| it.weight == Weight::Counts && it.kind != FindingKind::Expectation)
        {
            *violations.entry(&found.signature.id).or_default() += found.times;
        }
        let repeat =
            |id, nth| Mark::new(Kind::Repeat, format!("{id}/{nth}: violated {nth} times or more in one run"));
        violations.into_iter().flat_map(|(id, times)| (2..=times).map(move |nth| repeat(id, nth))).collect()
    }

    pub(super) fn to_json(&self) -> Value {
        json!([self.kind(), self.name])
    }

    pub(super) fn from_json(value: &Value) -> Option<Mark> {
        let (kind, _) = Kind::WORDS.into_iter().find(|(_, word)| value[0] == *word)?;
        let name = value[1].as_str()?;
        Some(Mark::new(kind, RENAMED.iter().find(|(old, ..)| *old == name).map_or(name, |(.., new)| new)))
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        match self.kind {
            Kind::Crash
            | Kind::Finding
            | Kind::Expectation
            | Kind::Repeat
            | Kind::Weakness
            | Kind::Difference
            | Kind::Damage => f.write_str(name),
            Kind::Loss => write!(f, "lost writes ({name})"),
            Kind::Outage => f.write_str("a much longer outage after the loss of a master"),
            Kind::Setback => write!(f, "more {name}"),
            Kind::Exemption => write!(f, "the exemption {name}"),
            Kind::Unjudged => write!(f, "{name} not judged"),
            Kind::Inconclusive => write!(f, "a run without a verdict ({name})"),
        }
    }
}

/// An ID without the position of a drawn entry, which differs from plan to plan: `nemesis-move-slot`.
fn id_across_plans(id: &str, plan: &Scenario) -> String {
    let entry = rcsim_runner::entry_of_check(plan, id).map_or(id, |entry| &entry.id);
    if plan.origin_of(entry).is_drawn() { without_numbers(id) } else { id.to_owned() }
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

/// What one run shows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Shown {
    pub(super) fingerprint: String,
    /// Its marks; those of findings with their text.
    pub(super) marks: BTreeMap<Mark, String>,
    /// The invariants and expectations that are unjudged because the build does not show what they need.
    pub(super) unobserved: BTreeSet<String>,
    /// The longest time from the loss of a master until all slots were served, in µs; `u64::MAX` for never.
    pub(super) outage_us: u64,
    /// The number of each setback that it has had.
    pub(super) setbacks: BTreeMap<String, u64>,
    /// Not stored: a pair takes it out when it corrects the setbacks.
    pub(super) commands: setbacks::Commands,
    /// Why the run has no result: a binary cannot be simulated, or rcsim panicked.
    pub(super) error: Option<String>,
}

impl Shown {
    /// The marks that only the summary has.
    pub(super) fn of_summary(run: &Summary, report: &BinaryReport, plan: &Scenario) -> Shown {
        let figures = RunFigures::of(run, report);
        let losses = run.losses.iter().map(|loss| Mark::new(Kind::Loss, loss.cause.word()));
        let unjudged = figures.unjudged.iter().map(|id| Mark::new(Kind::Unjudged, id_across_plans(id, plan)));
        let of_reply = |it: &Finding| {
            Some((Mark::of_reply(FindingFacts::of(run, it)?.entry.as_ref()?), it.text.clone()))
        };
        let replies = run.findings.iter().filter_map(of_reply).filter(|_| !has_only_drawn_entries(plan));
        let unobserved = report.unjudged_invariants.iter().chain(&report.unjudged_expectations);
        let reasons = unobserved
            .map(|it| (Mark::new(Kind::Unjudged, id_across_plans(&it.id, plan)), it.reason.clone()));
        Shown {
            unobserved: reasons.clone().map(|(mark, _)| mark.name).collect(),
            marks: losses
                .chain(unjudged)
                .map(|mark| (mark, String::new()))
                .chain(replies)
                .chain(reasons)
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
        let mut marks: Vec<Mark> = exemptions.map(|name| Mark::new(Kind::Exemption, name)).collect();
        marks.extend(Mark::of_repeats(&result.findings));
        marks.extend(result.damage.at_the_end().map(|damage| Mark::new(Kind::Damage, damage)));
        if matches!(verdict, Verdict::Vacuous | Verdict::Unknown) {
            marks.push(Mark::new(Kind::Inconclusive, verdict.name()));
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
        match mark.kind {
            Kind::Outage | Kind::Setback => self.exceeds(&Shown::default(), mark),
            _ => self.marks.keys().any(|own| own.resembles(mark)),
        }
    }

    /// Whether it has clearly more of an outage or a setback than `other`.
    pub(super) fn exceeds(&self, other: &Shown, mark: &Mark) -> bool {
        match mark.kind {
            Kind::Outage => {
                let longer_us = other.outage_us.saturating_add(other.outage_us / 2);
                self.outage_us > longer_us.saturating_add(OUTAGE_MARGIN_US)
            }
            _ => setbacks::are_more(&mark.name, self.count_of(mark), other.count_of(mark)),
        }
    }

    pub(super) fn count_of(&self, setback: &Mark) -> u64 {
        self.setbacks.get(&setback.name).copied().unwrap_or(0)
    }

    /// Its marks, its outage and its setbacks.
    pub(super) fn candidates(&self) -> impl Iterator<Item = Mark> {
        let setbacks = self.setbacks.keys().map(|name| Mark::new(Kind::Setback, name));
        self.marks.keys().cloned().chain([Mark::new(Kind::Outage, "")]).chain(setbacks)
    }

    /// Like [`Shown::has_like`], but two crashes in different places are different bugs.
    pub(super) fn has_same(&self, mark: &Mark) -> bool {
        if mark.kind == Kind::Crash { self.marks.contains_key(mark) } else { self.has_like(mark) }
    }

    /// Whether the mark repeats a violation that this run does not have at all. The first violation is then the difference.
    pub(super) fn lacks_first_of(&self, mark: &Mark) -> bool {
        let invariant = mark.id().split('/').next();
        mark.kind == Kind::Repeat && !self.grave_marks().any(|own| Some(own.id()) == invariant)
    }

    /// The marks of what rcsim could not observe. In older folders, `unobserved` also has invariants that a fault kept
    /// from being judged; those folders store no reasons.
    pub(super) fn blind_spots(&self) -> impl Iterator<Item = &Mark> {
        let explained = self.marks.iter().filter(|(_, reason)| !reason.is_empty()).map(|(mark, _)| mark);
        explained.filter(|mark| mark.kind == Kind::Unjudged && self.unobserved.contains(&mark.name))
    }

    pub(super) fn grave_marks(&self) -> impl Iterator<Item = &Mark> {
        self.marks.keys().take_while(|mark| mark.is_grave())
    }

    pub(super) fn alarming_marks(&self) -> impl Iterator<Item = &Mark> {
        self.marks.keys().filter(|mark| mark.is_alarming())
    }

    pub(super) fn to_json(&self) -> Value {
        let marks: Vec<Value> = self.marks.iter().map(|(mark, text)| json!([mark.to_json(), text])).collect();
        json!({ "fingerprint": self.fingerprint, "marks": marks, "unobserved": self.unobserved, "outage_us": self.outage_us, "setbacks": self.setbacks, "error": self.error })
    }

    pub(super) fn from_json(value: &Value) -> Option<Shown> {
        let mark = |entry: &Value| Some((Mark::from_json(&entry[0])?, entry[1].as_str()?.to_owned()));
        let count = |(name, count): (&String, &Value)| Some((name.clone(), count.as_u64()?));
        Some(Shown {
            fingerprint: value["fingerprint"].as_str()?.to_owned(),
            marks: value["marks"].as_array()?.iter().map(mark).collect::<Option<_>>()?,
            outage_us: value["outage_us"].as_u64()?,
            // The folders of earlier releases have neither of these.
            unobserved: crate::outcome::texts(&value["unobserved"]).collect(),
            setbacks: value["setbacks"]
                .as_object()
                .into_iter()
                .flatten()
                .map(count)
                .collect::<Option<_>>()?,
            commands: setbacks::Commands::default(),
            error: value["error"].as_str().map(str::to_owned),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_impossible_reply_is_the_mark_of_its_invariant() {
        let stored = json!(["finding", "transaction: EXEC ran other commands than the client sent"]);
        let mark = Mark::from_json(&stored).expect("it is a mark");
        assert_eq!(mark, Mark::new(Kind::Finding, "S30: violated"));
        assert_eq!(["transaction", "S30", "reply-type"].map(|name| mark.is_named(name)), [true, true, false]);
    }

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
        for id in ["nemesis-7-mine", "expect-2"] {
            assert_eq!(id_across_plans(id, &plan), id);
        }
    }
}
