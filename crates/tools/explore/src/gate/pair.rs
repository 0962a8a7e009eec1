//! How the two runs of a pair differ, and how often each build shows a mark.

use std::{fmt, mem};

use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::counted;
use rcsim_report::difference::Divergence;
use serde::Deserialize;
use serde_json::{Value, json};

use super::cut::Cut;
use super::mark::{Mark, Side};
use super::setbacks::Setback;
use super::shown::Shown;
use crate::difference::ReplyComparison;
use crate::stored::{INVALID, OrDefault};

/// The runs of both builds with one plan and one seed.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "StoredPair")]
pub struct Pair {
    pub(super) patched: Shown,
    pub(super) base: Shown,
    pub(super) replies: ReplyComparison,
    pub(super) differences: Vec<Divergence>,
    /// The plan as cut after the divergence, and its runs; `None` if no random entry comes later.
    pub(super) cut: Option<Box<(Cut, Pair)>>,
}

impl Pair {
    pub(super) fn new(mut patched: Shown, mut base: Shown) -> Pair {
        if [&patched, &base].iter().any(|run| !run.setbacks.contains_key(&Setback::Downtime)) {
            patched.setbacks.remove(&Setback::Downtime);
            base.setbacks.remove(&Setback::Downtime);
        }
        let of_patched = mem::take(&mut patched.commands);
        let of_base = mem::take(&mut base.commands);
        of_patched.discount(&of_base, &mut patched.setbacks);
        of_base.discount(&of_patched, &mut base.setbacks);
        Pair { patched, base, replies: ReplyComparison::default(), differences: Vec::new(), cut: None }
    }

    /// The runs of the whole plan, and those of the cut one.
    pub(super) fn runs(&self, side: Side) -> impl Iterator<Item = &Shown> {
        [self.of(side)].into_iter().chain(self.cut.as_ref().map(|cut| cut.1.of(side)))
    }

    /// The cut, if it decides about this mark: about every cost, and about whatever only one of its runs shows.
    pub(super) fn cut_for(&self, mark: &Mark) -> Option<&(Cut, Pair)> {
        let differs = |pair: &Pair| Side::BOTH.iter().any(|side| pair.has_alone(*side, mark));
        self.cut.as_deref().filter(|(_, pair)| mark.is_cost() || differs(pair))
    }

    /// The pair that decides about this mark.
    pub(super) fn judging(&self, mark: &Mark) -> &Pair {
        self.cut_for(mark).map_or(self, |(_, pair)| pair)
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

    pub(super) fn is_identical(&self) -> bool {
        let Pair { patched, base, differences, .. } = self;
        differences.is_empty()
            && patched.setbacks == base.setbacks
            && patched.marks.keys().eq(base.marks.keys())
    }

    /// Whether at least one of the runs has a verdict.
    pub(super) fn has_verdict(&self) -> bool {
        [&self.patched, &self.base]
            .iter()
            .any(|run| run.marks.keys().all(|mark| !matches!(mark, Mark::Inconclusive(_))))
    }

    /// Whether the mark only says that rcsim cannot observe something in the patched build, which may well be correct.
    pub(super) fn is_blind_spot(&self, mark: &Mark) -> bool {
        matches!(mark, Mark::Unjudged(id) if self.judging(mark).patched.blind_spots().any(|spot| spot == id))
    }

    /// Whether only this side has the mark.
    pub(super) fn has_alone(&self, side: Side, mark: &Mark) -> bool {
        let this = self.judging(mark).of(side);
        let other = self.judging(mark).of(side.other());
        let is_alone = match mark {
            Mark::Outage | Mark::Setback(_) => this.exceeds(other, mark),
            _ if other.lacks_first_of(mark) => false,
            _ if this.marks.contains_key(mark) => !other.marks.contains_key(mark),
            _ => this.has_like(mark) && !other.has_like(mark),
        };
        is_alone && self.is_compared()
    }

    /// Whether this side alone has `cause`, and `mark` is that or may be its consequence.
    pub(super) fn may_follow(&self, side: Side, cause: &Mark, mark: &Mark) -> bool {
        cause.tier() <= mark.tier()
            && self.judging(cause).of(side).has_same(cause)
            && self.has_alone(side, cause)
            && (!self.is_blind_spot(cause) || matches!(mark, Mark::Unjudged(_) | Mark::Inconclusive(_)))
    }

    /// The marks of which the pair accuses this side, the gravest first. The first that a trial confirms is reported, so a
    /// finding that says where the data differ comes before one that cannot.
    pub(super) fn suspects(&self, side: Side) -> Vec<Mark> {
        let run = self.of(side);
        let mut marks: Vec<Mark> = self.runs(side).flat_map(Shown::candidates).collect();
        let has_better = |mark: &Mark| {
            mark.is_unlocated() && run.marks.keys().any(|own| own.resembles(mark) && !own.is_unlocated())
        };
        // Stored trials have tested their marks in the order of their names.
        marks.shared_sort_by_key(|mark| {
            let (kind, name) = mark.spelling();
            (kind, has_better(mark), name)
        });
        marks.dedup();
        marks.retain(|mark| self.accuses(side, mark));
        marks
    }

    /// The text of this side's finding, or both sides' outages or setbacks.
    pub(super) fn example(&self, side: Side, mark: &Mark) -> String {
        let pair = self.judging(mark);
        let length = |side| match pair.of(side).outage_us {
            u64::MAX => "never".to_owned(),
            micros => format!("after {} ms", micros / 1_000),
        };
        match mark {
            Mark::Outage => format!(
                "all slots were served again: {} with the patch, {} with the base",
                length(Side::Patched),
                length(Side::Base)
            ),
            Mark::Setback(setback) => {
                let [patched, base] = Side::BOTH.map(|side| pair.of(side).count_of(setback));
                format!("{}: {patched} with the patch, {base} with the base", setback.key())
            }
            _ => pair.of(side).marks.get(mark).cloned().unwrap_or_default(),
        }
    }

    pub(crate) fn to_json(&self) -> Value {
        let differences: Value =
            self.differences.iter().map(|it| it.to_json(Side::BOTH.map(Side::word))).collect();
        let cut = self.cut.as_deref().map(|(cut, pair)| json!([cut.kept, cut.until_ns, pair.to_json()]));
        json!({ "patched": self.patched.to_json(), "base": self.base.to_json(), "replies": self.replies.to_json(), "differences": differences, "cut": cut })
    }
}

/// How often each build showed a mark in some pairs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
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
            let has_it = !mark.is_relative() && pair.judging(mark).of(side).has_same(mark);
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
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let runs = counted(self.pairs as usize, "run");
        write!(f, "{} of {runs} with the patch, {} with the base", self.patched, self.base)
    }
}

/// The stored form of a [`Pair`]. Earlier releases wrote only some of these keys.
#[derive(Deserialize)]
struct StoredPair {
    patched: Shown,
    base: Shown,
    replies: OrDefault<ReplyComparison>,
    /// The kept entries, the end in ns, and the runs of the cut plan.
    cut: Option<(Vec<usize>, u64, Box<Pair>)>,
    differences: Option<Vec<Value>>,
}

impl TryFrom<StoredPair> for Pair {
    type Error = &'static str;

    fn try_from(stored: StoredPair) -> Result<Pair, &'static str> {
        let mut pair = Pair::new(stored.patched, stored.base);
        pair.replies = stored.replies.0;
        if let Some((kept, until_ns, runs)) = stored.cut {
            pair.cut = Some(Box::new((Cut { kept, until_ns }, *runs)));
        }
        pair.differences = match (stored.differences, &pair.replies.changed) {
            (Some(all), _) => all
                .iter()
                .map(|it| Divergence::from_json(it, Side::BOTH.map(Side::word)).ok_or(INVALID))
                .collect::<Result<_, _>>()?,
            // Earlier releases stored only replies and fingerprints.
            (None, Some(reply)) => vec![reply.to_divergence()],
            (None, None) if pair.patched.fingerprint == pair.base.fingerprint => Vec::new(),
            (None, None) => vec![Divergence {
                subject: "fingerprint".to_owned(),
                only_in: None,
                at_ns: 0,
                lines: Default::default(),
            }],
        };
        Ok(pair)
    }
}

#[cfg(test)]
mod tests {
    use super::super::mark::Kind;
    use super::*;

    #[test]
    fn only_the_cut_plan_decides_about_costs_but_either_about_crashes() {
        let with = |crash: &str, setback: &str| {
            let marks = [(Mark::new(Kind::Crash, crash), String::new())].into();
            Pair::new(
                Shown { marks, setbacks: [(setback.into(), 1)].into(), ..Shown::default() },
                Shown::default(),
            )
        };
        let cut =
            Some(Box::new((Cut { kept: vec![2], until_ns: 7 }, with("S21: early", "failed migrations"))));
        let pair = Pair { cut, ..with("S21: late", "full syncs") };
        let suspects = Vec::from_iter(pair.suspects(Side::Patched).into_iter().map(|it| it.name()));
        assert_eq!(suspects, ["S21: early", "S21: late", "failed migrations"]);
        assert_eq!(crate::stored::decode::<Pair>(&pair.to_json()), Some(pair));
    }

    #[test]
    fn only_a_known_weakness_is_excused_where_the_base_could_not_be_observed() {
        for (kind, name, unobserved, is_accused) in [
            (Kind::Weakness, "S19 as FD-01", "S19", false),
            (Kind::Weakness, "S19 as FD-01", "S2", true),
            (Kind::Finding, "S19: violated", "S19", true),
        ] {
            let mark = Mark::new(kind, name);
            let unjudged = (Mark::new(Kind::Unjudged, "S19"), String::new());
            let pair = Pair::new(
                Shown { marks: [(mark.clone(), String::new()), unjudged.clone()].into(), ..Shown::default() },
                Shown {
                    marks: [unjudged].into(),
                    unobserved: [unobserved.to_owned()].into(),
                    ..Shown::default()
                },
            );
            assert_eq!(pair.accuses(Side::Patched, &mark), is_accused, "{name} without {unobserved}");
            assert_eq!(crate::stored::decode::<Pair>(&pair.to_json()), Some(pair));
        }
    }

    #[test]
    fn downtime_counts_beyond_its_margin_and_only_if_both_runs_know_theirs() {
        let with = |ms: Option<u64>| Shown {
            setbacks: ms.map(|ms| (Setback::Downtime, ms)).into_iter().collect(),
            ..Shown::default()
        };
        for (of_base, is_accused) in
            [(Some(0), true), (Some(1_999), true), (Some(2_000), false), (None, false)]
        {
            let pair = Pair::new(with(Some(4_000)), with(of_base));
            assert_eq!(
                pair.accuses(Side::Patched, &Mark::Setback(Setback::Downtime)),
                is_accused,
                "{of_base:?}"
            );
        }
    }

    #[test]
    fn runs_with_one_fingerprint_are_not_identical_if_their_marks_or_setbacks_differ() {
        let setbacks = [("replies without a command".into(), 1)].into();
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
