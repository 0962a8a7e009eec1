//! The results of the reruns, as remarks and as JSON.

use rcsim_observe::ActionKind;
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted, enumerated};
use serde_json::{Value, json};

use super::trials::Odds;
use super::{Experiments, RerunOutcome, Single};
use crate::explanation::cause::Cause;
use crate::explanation::worst::quotes::few;

/// The most entries of which a remark tells that they add to the harm.
const REDUCTIONS_SHOWN: usize = 3;

impl Experiments<'_> {
    /// The results as remarks. An entry that matters is described, unless `told` names it.
    pub(in crate::explanation) fn remarks(&self, told: &Cause) -> Vec<String> {
        let mut results = Vec::from_iter(self.necessary(told));
        results.extend(self.joint_result());
        results.extend(self.reductions(told));
        if self.joint.is_none() || !self.needs_no_entry() {
            results.extend(self.unneeded());
        }
        let seeds = self.odds.map(|odds| format!(" with {} seeds", odds.seeds + 1)).unwrap_or_default();
        let tested =
            (!results.is_empty()).then(|| format!("tested by reruns{seeds}: {}", results.join("; ")));
        let untried = self.ids(&|single| single.outcome == RerunOutcome::NotTried).map(|ids| {
            format!(
                "not tested: {}, beyond the budget of {} (--reruns)",
                few(&ids),
                counted(self.budget, "rerun")
            )
        });
        [tested, self.odds.and_then(|odds| self.race(odds)), self.doubts(), untried]
            .into_iter()
            .flatten()
            .collect()
    }

    /// One object for each suspect, and one for the rerun without several.
    pub(in crate::explanation) fn to_json(&self) -> Vec<Value> {
        let object = |set: &[usize], outcome: RerunOutcome| {
            let harm = match outcome {
                RerunOutcome::Gone => "gone",
                RerunOutcome::Smaller(_) => "smaller",
                RerunOutcome::Remains | RerunOutcome::Luck => "remains",
                RerunOutcome::NotJudged | RerunOutcome::Unconfirmed(_) => "not-judged",
                RerunOutcome::NotTried => "not-tried",
            };
            let entries = set.iter().flat_map(|index| &self.singles[*index].suspect.entries);
            json!({ "without": Vec::from_iter(entries), "harm": harm })
        };
        let singles = self.singles.iter().enumerate().map(|(index, single)| object(&[index], single.outcome));
        singles.chain(self.joint.iter().map(|joint| object(&joint.members, joint.outcome))).collect()
    }

    fn necessary(&self, told: &Cause) -> Option<String> {
        let gone = self.singles.iter().filter(|single| single.outcome == RerunOutcome::Gone);
        let needed = Vec::from_iter(gone.map(|single| single.described(told)));
        (!needed.is_empty())
            .then(|| format!("this does not happen without {}", needed.join(", nor without ")))
    }

    fn joint_result(&self) -> Option<String> {
        let joint = self.joint.as_ref()?;
        let ids = Vec::from_iter(joint.members.iter().map(|index| self.singles[*index].id()));
        let all = if ids.len() == 2 { "both" } else { "all" };
        let condition = format!("if {} are {all} left out", few(&ids));
        Some(match joint.outcome {
            RerunOutcome::Gone => format!("this does not happen {condition}"),
            RerunOutcome::Smaller(left) => {
                let from = self.measure.in_words(self.amount);
                format!("it shrinks from {from} to {} {condition}", self.measure.in_words(left))
            }
            RerunOutcome::Remains => format!("it still happens {condition}"),
            RerunOutcome::Luck => format!("it still happens with other seeds {condition}"),
            RerunOutcome::Unconfirmed(0) => format!("with this seed, it does not happen {condition}"),
            RerunOutcome::Unconfirmed(_) => format!("with this seed, it shrinks {condition}"),
            RerunOutcome::NotJudged | RerunOutcome::NotTried => format!("it cannot be judged {condition}"),
        })
    }

    fn reductions(&self, told: &Cause) -> Option<String> {
        let mut smaller = Vec::new();
        for single in &self.singles {
            if let RerunOutcome::Smaller(left) = single.outcome {
                smaller.push((left, single.described(told)));
            }
        }
        smaller.shared_sort_by_key(|(left, _)| *left);
        smaller.truncate(REDUCTIONS_SHOWN);
        let rests = smaller
            .iter()
            .map(|(left, entry)| format!("to {} without {entry}", self.measure.in_words(*left)));
        let rests = enumerated(&Vec::from_iter(rests), "and");
        (!smaller.is_empty())
            .then(|| format!("it shrinks from {} {rests}", self.measure.in_words(self.amount)))
    }

    /// The entries that the harm does not need, and those of which that cannot be told.
    fn unneeded(&self) -> Vec<String> {
        let clause = |start: &str, is_meant: fn(RerunOutcome) -> bool| {
            // A node stays down without its restart, so the same harm then says nothing about that restart.
            let ids =
                self.ids(&|single| is_meant(single.outcome) && single.last.kind != ActionKind::Restart)?;
            let any = if ids.len() > 1 { "any one of " } else { "" };
            Some(format!("{start} without {any}{}", few(&ids)))
        };
        let remains = clause("it still happens", |outcome| {
            matches!(outcome, RerunOutcome::Remains | RerunOutcome::Luck)
        });
        let unjudged = clause("it cannot be judged", |outcome| outcome == RerunOutcome::NotJudged);
        remains.into_iter().chain(unjudged).collect()
    }

    fn race(&self, odds: Odds) -> Option<String> {
        if odds.hits == odds.seeds {
            return None;
        }
        let what = if odds.has_random_targets {
            "the rest depends on the seed, which also picks the targets"
        } else if odds.is_lost_to_failover {
            "the rest is a race between the restart and the failover"
        } else {
            "the rest is a race"
        };
        let hits = if odds.hits == 0 { "none".to_owned() } else { odds.hits.to_string() };
        Some(format!(
            "{what}: with the same timeline, {hits} of {} other seeds end like this one",
            odds.seeds
        ))
    }

    fn doubts(&self) -> Option<String> {
        let ids = self.ids(&|single| matches!(single.outcome, RerunOutcome::Unconfirmed(_)))?;
        let any = if ids.len() > 1 { "any one of " } else { "" };
        let why = match self.odds {
            Some(odds) if odds.hits < odds.seeds => "too few other seeds have it",
            _ => "too few other seeds were tried (--reruns)",
        };
        Some(format!(
            "not confirmed: with this seed it is gone or smaller without {any}{}, but {why}",
            few(&ids)
        ))
    }

    /// The ids of some suspects; `None` if there are none.
    fn ids(&self, is_meant: &dyn Fn(&Single<'_>) -> bool) -> Option<Vec<String>> {
        let ids = Vec::from_iter(self.singles.iter().filter(|single| is_meant(single)).map(Single::id));
        if ids.is_empty() { None } else { Some(ids) }
    }
}

impl Single<'_> {
    fn id(&self) -> String {
        self.last.ledger.id.clone()
    }

    fn described(&self, told: &Cause) -> String {
        if told.names(self.last) { self.id() } else { format!("{} ({})", self.id(), self.last.with_values()) }
    }
}
