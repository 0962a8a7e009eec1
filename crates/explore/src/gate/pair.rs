//! How the two runs of a pair differ, and how often each build shows a mark.

use std::fmt;

use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::counted;
use rcsim_report::time::stamp;
use serde_json::{Value, json};

use super::mark::{Kind, Mark, Shown, Side};
use super::replies::ReplyComparison;
use super::setbacks::{self, DOWNTIME};

/// The runs of both builds with one plan and one seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pair {
    pub(super) patched: Shown,
    pub(super) base: Shown,
    pub(super) replies: ReplyComparison,
}

impl Pair {
    pub(super) fn new(mut patched: Shown, mut base: Shown) -> Pair {
        let [of_patched, of_base] = [&mut patched, &mut base].map(|run| std::mem::take(&mut run.exchanges));
        setbacks::drop_shared(&mut patched.omissions, &mut base.omissions);
        if [&patched, &base].iter().any(|run| !run.setbacks.contains_key(DOWNTIME)) {
            patched.setbacks.remove(DOWNTIME);
            base.setbacks.remove(DOWNTIME);
        }
        Pair { patched, base, replies: ReplyComparison::of(&of_patched, &of_base) }
    }

    pub(super) const fn of(&self, side: Side) -> &Shown {
        match side {
            Side::Patched => &self.patched,
            Side::Base => &self.base,
        }
    }

    /// Whether both runs have a result.
    pub(super) const fn is_compared(&self) -> bool {
        self.patched.error.is_none() && self.base.error.is_none()
    }

    /// A fingerprint leaves out the replies to `command` entries, from which some marks and setbacks come.
    pub(super) fn is_identical(&self) -> bool {
        let Pair { patched, base, replies } = self;
        patched.fingerprint == base.fingerprint
            && replies.changed.is_none()
            && patched.setbacks == base.setbacks
            && patched.marks.keys().eq(base.marks.keys())
    }

    /// Whether at least one of the runs has a verdict.
    pub(super) fn has_verdict(&self) -> bool {
        [&self.patched, &self.base]
            .iter()
            .any(|run| run.marks.keys().all(|mark| mark.kind != Kind::Inconclusive))
    }

    /// Whether only this side has the mark.
    pub(super) fn has_alone(&self, side: Side, mark: &Mark) -> bool {
        let (this, other) = (self.of(side), self.of(side.other()));
        let is_alone = match mark.kind {
            Kind::Outage | Kind::Setback => this.exceeds(other, mark),
            _ if other.lacks_first_of(mark) => false,
            _ if this.marks.contains_key(mark) => !other.marks.contains_key(mark),
            _ => this.has_like(mark) && !other.has_like(mark),
        };
        is_alone && self.is_compared()
    }

    /// Whether the pair is evidence against this side: it has the mark alone, and the other run had its chance to show
    /// it. A run that crashed early loses no writes later, and a run that did not judge an invariant has no finding.
    pub(super) fn accuses(&self, side: Side, mark: &Mark) -> bool {
        let other = side.other();
        let is_blind_to = |one: &Mark, finding: &Mark| {
            one.kind == Kind::Unjudged && finding.tier() < one.tier() && one.name == finding.id()
        };
        let hides = |own: &Mark| {
            let is_in_the_way =
                is_blind_to(own, mark) || (own.tier() < mark.tier() && !is_blind_to(mark, own));
            is_in_the_way && !self.of(side).has_like(own)
        };
        self.has_alone(side, mark) && !self.of(other).marks.keys().any(hides) && !self.is_trade(side, mark)
    }

    /// Whether the mark is a setback that may be the price of something that only the other build suffers, as the full sync
    /// after a failover that the other build did not manage. A run that was cut short had no time for setbacks either.
    fn is_trade(&self, side: Side, mark: &Mark) -> bool {
        let other = self.of(side.other());
        let is_harm = |own: &&Mark| matches!(own.kind, Kind::Loss | Kind::Damage | Kind::Inconclusive);
        let relative = other.relative_marks().filter(|own| setbacks::may_cost(&own.name, &mark.name));
        let mut harms = other.marks.keys().filter(is_harm).cloned().chain(relative);
        mark.kind == Kind::Setback && harms.any(|own| self.has_alone(side.other(), &own))
    }

    /// Whether this side alone has `cause`, and `mark` is that or may be its consequence. A setback may be meant, so it
    /// must not hide a loss or an outage.
    pub(super) fn may_follow(&self, side: Side, cause: &Mark, mark: &Mark) -> bool {
        let is_in_reach = if cause.kind == Kind::Setback {
            mark.kind == Kind::Setback
        } else {
            cause.tier() <= mark.tier()
        };
        is_in_reach && self.of(side).has_same(cause) && self.has_alone(side, cause)
    }

    /// The marks of which the pair accuses this side, the gravest first. The first that a trial confirms is reported, so a
    /// finding that says where the data differ comes before one that cannot.
    pub(super) fn suspects(&self, side: Side) -> Vec<Mark> {
        let run = self.of(side);
        let mut marks: Vec<Mark> = run.marks.keys().cloned().chain(run.relative_marks()).collect();
        let has_better = |mark: &Mark| {
            mark.is_unlocated() && run.marks.keys().any(|own| own.resembles(mark) && !own.is_unlocated())
        };
        marks.shared_sort_by_key(|mark| (mark.kind, has_better(mark), mark.clone()));
        marks.retain(|mark| self.accuses(side, mark));
        marks
    }

    /// The text of this side's finding, or both sides' outages or setbacks.
    pub(super) fn example(&self, side: Side, mark: &Mark) -> String {
        let length = |side| match self.of(side).outage_us {
            u64::MAX => "never".to_owned(),
            micros => format!("after {} ms", micros / 1_000),
        };
        match mark.kind {
            Kind::Outage => format!(
                "all slots were served again: {} with the patch, {} with the base",
                length(Side::Patched),
                length(Side::Base)
            ),
            Kind::Setback => {
                let [patched, base] = Side::BOTH.map(|side| self.of(side).count_of(mark));
                let first = self.of(side).omissions.iter().find(|(name, ..)| *name == mark.name);
                let first = first.map(|(_, text, at_ns)| format!("; at {}, {text}", stamp(*at_ns, 2)));
                let first = first.unwrap_or_default();
                format!("{}: {patched} with the patch, {base} with the base{first}", mark.name)
            }
            _ => self.of(side).marks.get(mark).cloned().unwrap_or_default(),
        }
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({ "patched": self.patched.to_json(), "base": self.base.to_json(), "replies": self.replies.to_json() })
    }

    pub(crate) fn from_json(value: &Value) -> Option<Pair> {
        Some(Pair {
            patched: Shown::from_json(&value["patched"])?,
            base: Shown::from_json(&value["base"])?,
            replies: ReplyComparison::from_json(&value["replies"])?,
        })
    }
}

/// How often each build showed a mark in some pairs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// The number of pairs.
    pub pairs: u64,
    /// The patched build's runs with the mark.
    pub patched: u64,
    /// The base's runs with the mark.
    pub base: u64,
}

impl Counts {
    pub(super) fn add(&mut self, pair: &Pair, mark: &Mark) {
        let shows = |side| {
            let has_it = !mark.is_relative() && pair.of(side).has_same(mark);
            u64::from(has_it || pair.has_alone(side, mark))
        };
        self.pairs += 1;
        self.patched += shows(Side::Patched);
        self.base += shows(Side::Base);
    }

    pub(super) const fn of(self, side: Side) -> u64 {
        match side {
            Side::Patched => self.patched,
            Side::Base => self.base,
        }
    }

    pub(super) fn to_json(self) -> Value {
        json!({ "pairs": self.pairs, "patched": self.patched, "base": self.base })
    }

    pub(super) fn from_json(value: &Value) -> Option<Counts> {
        let number = |key: &str| value[key].as_u64();
        Some(Counts { pairs: number("pairs")?, patched: number("patched")?, base: number("base")? })
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let runs = counted(self.pairs as usize, "run");
        write!(f, "{} of {runs} with the patch, {} with the base", self.patched, self.base)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setback_of_the_base_excuses_only_what_can_be_the_price_of_avoiding_it() {
        let with = |name: &str| Shown { setbacks: [(name.to_owned(), 1)].into(), ..Shown::default() };
        for (of_patched, of_base, is_accused) in [
            ("full syncs", "late or missing fsyncs of the AOF", true),
            ("full syncs", "changes of slots that nodes.conf missed", true),
            ("full syncs", "blocking commands with a timeout that got no reply", true),
            ("full syncs", "replies without a command", true),
            ("full syncs", "exits of a server", false),
            ("broken replication links", "full syncs", false),
            ("broken replication links", "manual failovers that timed out", false),
            ("manual failovers that timed out", "broken replication links", true),
        ] {
            let (pair, mark) =
                (Pair::new(with(of_patched), with(of_base)), Mark::new(Kind::Setback, of_patched));
            assert_eq!(pair.accuses(Side::Patched, &mark), is_accused, "{of_patched}, {of_base}");
        }
    }

    #[test]
    fn downtime_and_failures_of_the_base_excuse_a_setback_but_no_loss_and_no_finding() {
        let with = |counts: [(&str, u64); 2]| Shown {
            setbacks: counts.map(|(name, count)| (name.to_owned(), count)).into(),
            ..Shown::default()
        };
        let harms = [Mark::new(Kind::Loss, "unknown"), Mark::new(Kind::Finding, "S14: a")];
        for name in [DOWNTIME, "failed migrations", "full syncs that failed"] {
            let (patched, base) =
                (with([(DOWNTIME, 0), ("full syncs", 1)]), with([(DOWNTIME, 0), (name, 5_000)]));
            let marks = harms.clone().map(|mark| (mark, String::new())).into();
            let pair = Pair::new(Shown { marks, ..patched }, base);
            assert!(!pair.accuses(Side::Patched, &Mark::new(Kind::Setback, "full syncs")), "{name}");
            assert!(harms.iter().all(|harm| pair.accuses(Side::Patched, harm)), "{name}");
        }
    }

    #[test]
    fn the_example_of_an_omission_is_the_first_that_the_other_run_lacks_even_after_a_resume() {
        let name = "changes of role without a broadcast";
        let with = |texts: &[&str], at_ns| Shown {
            setbacks: [(name.to_owned(), texts.len() as u64)].into(),
            omissions: texts.iter().map(|text| (name.to_owned(), (*text).to_owned(), at_ns)).collect(),
            ..Shown::default()
        };
        let pair = Pair::new(with(&["shared", "new", "later"], 0), with(&["shared"], 7));
        let example = pair.example(Side::Patched, &Mark::new(Kind::Setback, name));
        assert_eq!(example, format!("{name}: 3 with the patch, 1 with the base; at T+00.000s, new"));
        assert_eq!(Pair::from_json(&pair.to_json()), Some(pair));
    }

    #[test]
    fn downtime_counts_beyond_its_margin_and_only_if_both_runs_know_theirs() {
        let with = |ms: Option<u64>| Shown {
            setbacks: ms.map(|ms| (DOWNTIME.to_owned(), ms)).into_iter().collect(),
            ..Shown::default()
        };
        for (of_base, is_accused) in
            [(Some(0), true), (Some(1_999), true), (Some(2_000), false), (None, false)]
        {
            let pair = Pair::new(with(Some(4_000)), with(of_base));
            assert_eq!(
                pair.accuses(Side::Patched, &Mark::new(Kind::Setback, DOWNTIME)),
                is_accused,
                "{of_base:?}"
            );
        }
    }

    #[test]
    fn runs_with_one_fingerprint_are_not_identical_if_their_marks_or_setbacks_differ() {
        let setbacks = [("replies without a command".to_owned(), 1)].into();
        let marks = [(Mark::new(Kind::Finding, "S31: violated"), String::new())].into();
        for run in [Shown { setbacks, ..Shown::default() }, Shown { marks, ..Shown::default() }] {
            assert!(Pair::new(run.clone(), run.clone()).is_identical());
            assert!(!Pair::new(run, Shown::default()).is_identical());
        }
    }

    #[test]
    fn a_finding_that_says_where_the_data_differ_is_tried_first() {
        let names = ["S14: a; rcsim cannot tell in which slots.", "S14: a; they differ."];
        let [unlocated, located] = names.map(|name| Mark::new(Kind::Finding, name));
        let marks = [&unlocated, &located].map(|mark| (mark.clone(), String::new())).into();
        let pair = Pair::new(Shown { marks, ..Shown::default() }, Shown::default());
        assert_eq!(pair.suspects(Side::Patched), [located, unlocated]);
    }
}
