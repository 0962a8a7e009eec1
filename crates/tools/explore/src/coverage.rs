//! Coverage: which events happened in a run, and in which state of the node.
//!
//! Events are counted together with their reason, if any (`vote-denied/too-soon`). A *situation* is such an event
//! together with the [`CoverageState`] of its node directly after it. If a sweep finds no new situations any more, it
//! has seen what its scenario can show.

mod reason;
mod state;

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{Record, WorldView, event_names};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::stored::INVALID;
pub use state::CoverageState;

/// The coverage of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub struct Coverage {
    event_counts: BTreeMap<String, Seen>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Vec<Value>")]
struct Seen {
    times: u64,
    states: BTreeSet<CoverageState>,
}

impl rcsim_observe::Observer for Coverage {
    fn record(&mut self, record: &Record, view: &dyn WorldView) {
        self.observe(record, view);
    }
}

impl Coverage {
    /// Adds a record; `view` is the world directly after the event.
    pub fn observe(&mut self, record: &Record, view: &dyn WorldView) {
        let name = record.event.name();
        let state = CoverageState::of(record.place, view);
        let with_reason = reason::of(&record.event).map(|reason| [name, "/", &reason].concat());
        let name = with_reason.as_deref().unwrap_or(name);
        let seen = match self.event_counts.get_mut(name) {
            Some(seen) => seen,
            None => self.event_counts.entry(name.to_owned()).or_default(),
        };
        seen.times += 1;
        seen.states.insert(state);
    }

    /// The events with the states in which they happened.
    pub fn situations(&self) -> impl Iterator<Item = (&str, CoverageState)> {
        self.event_counts
            .iter()
            .flat_map(|(name, seen)| seen.states.iter().map(|state| (name.as_str(), *state)))
    }

    /// A JSON object: `"pfail": [3, "M+", "R+"]`, the number of events and the states.
    pub(crate) fn to_json(&self) -> Value {
        let row = |seen: &Seen| -> Value {
            let states = seen.states.iter().map(|state| Value::from(state.code()));
            std::iter::once(Value::from(seen.times)).chain(states).collect()
        };
        Value::Object(
            self.event_counts.iter().map(|(name, seen)| (name.clone(), row(seen))).collect::<Map<_, _>>(),
        )
    }
}

/// The coverage of many runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CoverageTotals {
    event_counts: BTreeMap<String, SeenInAll>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct SeenInAll {
    times: u64,
    runs: Runs,
    states: BTreeMap<CoverageState, Runs>,
}

/// The runs in which something was seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Runs {
    /// Their number.
    pub count: u64,
    /// The smallest seed among them.
    pub first_seed: u64,
}

impl Runs {
    pub(crate) fn one(seed: u64) -> Runs {
        Runs { count: 1, first_seed: seed }
    }

    pub(crate) fn add(&mut self, seed: u64) {
        self.count += 1;
        self.first_seed = self.first_seed.min(seed);
    }
}

impl CoverageTotals {
    /// Adds the run with this seed. The order does not matter.
    pub(crate) fn add(&mut self, seed: u64, coverage: &Coverage) {
        for (name, seen) in &coverage.event_counts {
            let all = self.event_counts.entry(name.clone()).or_insert_with(|| SeenInAll {
                times: 0,
                runs: Runs { count: 0, first_seed: seed },
                states: BTreeMap::new(),
            });
            all.times += seen.times;
            all.runs.add(seed);
            for state in &seen.states {
                all.states.entry(*state).and_modify(|runs| runs.add(seed)).or_insert(Runs::one(seed));
            }
        }
    }

    /// The events with their numbers and runs.
    pub fn event_counts(&self) -> impl Iterator<Item = (&str, u64, Runs)> {
        self.event_counts.iter().map(|(name, seen)| (name.as_str(), seen.times, seen.runs))
    }

    /// The situations with their runs.
    pub fn situations(&self) -> impl Iterator<Item = (&str, CoverageState, Runs)> {
        self.event_counts
            .iter()
            .flat_map(|(name, seen)| seen.states.iter().map(|(state, runs)| (name.as_str(), *state, *runs)))
    }

    /// The names of the events that happened, without reasons.
    pub fn events(&self) -> BTreeSet<&str> {
        self.event_counts
            .keys()
            .map(|name| name.split_once('/').map_or(name.as_str(), |(event, _)| event))
            .collect()
    }

    /// The events that never happened, in the order of their declaration.
    pub fn never(&self) -> Vec<&'static str> {
        let seen = self.events();
        event_names().iter().copied().filter(|name| !seen.contains(name)).collect()
    }

    /// The greatest seed that showed a situation which no smaller seed had shown.
    pub fn last_new(&self) -> Option<u64> {
        self.situations().map(|(_, _, runs)| runs.first_seed).max()
    }
}

impl TryFrom<Vec<Value>> for Seen {
    type Error = &'static str;

    /// Reads a row of [`Coverage::to_json`], which has the number of events and then the codes of the states.
    fn try_from(row: Vec<Value>) -> Result<Seen, &'static str> {
        let (times, states) = row.split_first().ok_or(INVALID)?;
        let states: Option<_> = states.iter().map(|code| CoverageState::from_code(code.as_str()?)).collect();
        Ok(Seen { times: times.as_u64().ok_or(INVALID)?, states: states.ok_or(INVALID)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    fn totals(seeds: &[u64]) -> CoverageTotals {
        let mut totals = CoverageTotals::default();
        for seed in seeds {
            totals.add(*seed, &testing::failing_outcome(*seed).coverage);
        }
        totals
    }

    #[test]
    fn the_order_of_adding_does_not_matter() {
        assert_eq!(totals(&[1, 2, 3, 4]), totals(&[3, 1, 4, 2]));
    }

    #[test]
    fn what_never_happened_and_what_was_new_last_are_told() {
        let totals = totals(&[4, 1, 2]);
        assert!(totals.never().contains(&"healed") && !totals.never().contains(&"vote-denied"));
        assert_eq!(
            totals.last_new(),
            Some(4),
            "only the fourth run saw the refused vote in a cluster that is down"
        );
        let denied: Vec<_> =
            totals.event_counts().filter(|(name, ..)| name.starts_with("vote-denied")).collect();
        assert_eq!(denied, [("vote-denied/too-soon", 3, Runs { count: 3, first_seed: 1 })]);
    }

    #[test]
    fn an_object_reads_back() {
        let coverage = testing::failing_outcome(4).coverage;
        assert_eq!(crate::stored::decode::<Coverage>(&coverage.to_json()), Some(coverage));
    }
}
