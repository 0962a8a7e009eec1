//! What all runs of one combination say together.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::impact::KeyCount;
use rcsim_observe::summary::Availability;
use rcsim_protocol::SharedSort;
use rcsim_report::unjudged::id_ranges;
use rcsim_runner::KnownWeaknesses;
use rcsim_scenario::Span;

use super::cost::{FaultCost, FaultGrade};
use super::measure::{Measure, mean};
use super::{Compared, Comparison, RunFigures, SERVER_PATH, Variant};
use crate::binary_record::BinaryRecord;
use crate::judged::catalogue_order;

const INCONCLUSIVE: &str = "is inconclusive";
/// If the values of a combination are longer, in characters, all combinations are named by numbers.
const LONGEST_NAME: usize = 26;

/// A combination with its runs.
#[derive(Clone, Debug)]
pub(super) struct Column<'a> {
    /// Its place among all combinations.
    pub(super) index: usize,
    pub(super) variant: &'a Variant,
    /// Its values, or its number if they are too long or not unique.
    pub(super) name: String,
    /// By seed.
    pub(super) runs: BTreeMap<u64, &'a RunFigures>,
    /// The end of its runs, unless the comparison gives all combinations the same.
    pub(super) until: Option<Span>,
    known_weaknesses: KnownWeaknesses,
}

/// How values are spread: the 5th, 25th, 50th, 75th and 95th percentile.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Percentiles {
    pub(super) low: u64,
    pub(super) quarter: u64,
    pub(super) median: u64,
    pub(super) three_quarters: u64,
    pub(super) high: u64,
}

impl Percentiles {
    /// By nearest rank; `None` without values.
    pub(super) fn of(values: impl IntoIterator<Item = u64>) -> Option<Percentiles> {
        let mut values: Vec<u64> = values.into_iter().collect();
        values.shared_sort();
        let at = |percent: usize| values.get((values.len() * percent).div_ceil(100).checked_sub(1)?).copied();
        Some(Percentiles {
            low: at(5)?,
            quarter: at(25)?,
            median: at(50)?,
            three_quarters: at(75)?,
            high: at(95)?,
        })
    }
}

/// A fault with its executions in the runs of each combination.
#[derive(Clone, Debug)]
pub(super) struct Fault {
    pub(super) id: String,
    /// What it does if that is the same in all runs, and otherwise its id.
    pub(super) title: String,
    /// In the order of the columns.
    pub(super) executions: Vec<Vec<FaultCost>>,
}

impl Fault {
    /// The faults of all runs, in the order of their first executions.
    pub(super) fn all_of(columns: &[Column<'_>]) -> Vec<Fault> {
        let mut faults = Vec::new();
        let mut indexes = BTreeMap::new();
        for (position, column) in columns.iter().enumerate() {
            for cost in column.runs.values().flat_map(|run| run.faults()) {
                let title = cost.says.as_ref().unwrap_or(&cost.id);
                let index = *indexes.entry(cost.id.clone()).or_insert(faults.len());
                if index == faults.len() {
                    let executions = vec![Vec::new(); columns.len()];
                    faults.push(Fault { id: cost.id.clone(), title: title.clone(), executions });
                } else if faults[index].title != *title {
                    faults[index].title.clone_from(&cost.id);
                }
                faults[index].executions[position].push(cost);
            }
        }
        let titles: Vec<String> = faults.iter().map(|fault| fault.title.clone()).collect();
        let is_ambiguous =
            |fault: &&mut Fault| titles.iter().filter(|title| **title == fault.title).count() > 1;
        for fault in faults.iter_mut().filter(is_ambiguous) {
            fault.title = format!("{} ({})", fault.title, fault.id);
        }
        faults
    }

    /// Whether anybody noticed it in any run.
    pub(super) fn has_cost(&self) -> bool {
        let has_cost = |it: &FaultCost| {
            it.outcome != FaultGrade::StayedUp
                || it.not_served > Some(0)
                || it.lost.max(it.lost_keys) > Some(0)
        };
        self.executions.iter().flatten().any(has_cost)
    }
}

/// A reason why runs did not pass.
#[derive(Clone, Debug)]
pub(super) struct Problem {
    /// A predicate: `violates S11`.
    pub(super) says: String,
    pub(super) runs: usize,
    pub(super) first_seed: u64,
}

impl Column<'_> {
    pub(super) fn has_bulk(&self) -> bool {
        self.variant.scenario.data.is_some()
    }

    /// A clause for each kind of warning in its runs.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut counts = BTreeMap::new();
        for kind in self.runs.values().flat_map(|run| &run.cost).flat_map(|cost| &cost.warnings) {
            *counts.entry(kind.clause()).or_insert(0) += 1;
        }
        let all = self.runs.len();
        counts
            .iter()
            .map(|(clause, count)| format!("with {}, {clause} in {count} of {all} runs", self.name))
            .collect()
    }

    /// Whether every run shows this figure.
    pub(super) fn always_shows(&self, measure: Measure) -> bool {
        self.runs.values().all(|run| measure.of(run).is_some())
    }

    /// The lost or evicted keys of all runs; `None` if no run shows them.
    pub(super) fn keys(&self, measure: Measure) -> Option<KeyCount> {
        self.runs.values().filter_map(|run| measure.keys_of(run)).reduce(|mut sum, count| {
            sum += count;
            sum
        })
    }

    /// Their mean: `610,000 keys (579.5MB)`.
    pub(super) fn keys_per_run(&self, measure: Measure) -> Option<String> {
        let KeyCount { keys, bytes, .. } = self.keys(measure)?;
        let runs = self.values(measure).len() as u64;
        Some(match bytes {
            0 if keys != runs => format!("{} keys", measure.says(self.mean(measure)?)),
            _ => rcsim_report::answer::keys_in_words(KeyCount::new(keys.div_ceil(runs), bytes / runs)),
        })
    }

    pub(super) fn sum(&self, of: impl Fn(&RunFigures) -> u64) -> u64 {
        self.runs.values().map(|run| of(run)).sum()
    }

    /// The figure of each run that shows it.
    pub(super) fn values(&self, measure: Measure) -> Vec<u64> {
        self.runs.values().filter_map(|run| measure.of(run)).collect()
    }

    pub(super) fn mean(&self, measure: Measure) -> Option<f64> {
        mean(&self.values(measure))
    }

    /// Whether some run was without writes for longer than it was down.
    pub(super) fn refuses_writes(&self) -> bool {
        self.runs.values().any(|run| Measure::NoWrites.of(run) > Measure::Down.of(run))
    }

    /// The number of runs that met all expectations, violated no invariant, and were conclusive.
    pub(super) fn passed(&self) -> usize {
        self.runs.values().filter(|run| self.problems_of(run).is_empty()).count()
    }

    /// Whether it has runs, and all passed.
    pub(super) fn passes(&self) -> bool {
        !self.runs.is_empty() && self.passed() == self.runs.len()
    }

    /// The reasons why runs did not pass, the most frequent first.
    pub(super) fn problems(&self) -> Vec<Problem> {
        let mut problems: BTreeMap<String, Problem> = BTreeMap::new();
        for (seed, run) in &self.runs {
            for kind in self.problems_of(run) {
                // The reason for an inconclusive run has times and names, which differ from seed to seed.
                let reason = if kind == INCONCLUSIVE {
                    run.cost.as_ref().and_then(|cost| cost.inconclusive.as_ref())
                } else {
                    None
                };
                let says = reason.map_or_else(|| kind.clone(), |reason| format!("{kind} ({reason})"));
                problems.entry(kind).or_insert(Problem { says, runs: 0, first_seed: *seed }).runs += 1;
            }
        }
        let mut problems: Vec<Problem> = problems.into_values().collect();
        problems.shared_sort_by_key(|problem| std::cmp::Reverse(problem.runs));
        problems
    }

    fn problems_of(&self, run: &RunFigures) -> Vec<String> {
        let has = |name: &String| format!("has the finding {name}");
        let mut problems: Vec<String> = match &run.cost {
            Some(cost) => cost
                .problems
                .iter()
                .cloned()
                .chain(cost.inconclusive.as_ref().map(|_| INCONCLUSIVE.to_owned()))
                .collect(),
            None => run.findings.iter().map(has).collect(),
        };
        if self.known_weaknesses == KnownWeaknesses::Fail {
            problems.extend(run.known_weaknesses.iter().map(has));
        }
        problems
    }

    /// The sum over all runs for each client.
    pub(super) fn clients(&self) -> Vec<Availability> {
        let mut sums: Vec<Availability> = Vec::new();
        for run in self.runs.values() {
            for client in &run.clients {
                match sums.iter_mut().find(|sum| sum.client == client.client) {
                    Some(sum) => {
                        sum.answered += client.answered;
                        sum.operations += client.operations;
                    }
                    None => sums.push(client.clone()),
                }
            }
        }
        sums
    }

    /// The findings that count, each with the seeds that have it.
    pub(super) fn findings(&self) -> BTreeMap<&str, Vec<u64>> {
        let mut found = self.seeds_of(|run| run.findings.iter());
        if self.known_weaknesses == KnownWeaknesses::Fail {
            found.extend(self.seeds_of(|run| run.known_weaknesses.iter()));
        }
        found
    }

    /// The known weaknesses that do not count, each with the seeds that have it.
    pub(super) fn known_weaknesses(&self) -> BTreeMap<&str, Vec<u64>> {
        match self.known_weaknesses {
            KnownWeaknesses::Fail => BTreeMap::new(),
            KnownWeaknesses::Allow => self.seeds_of(|run| run.known_weaknesses.iter()),
        }
    }

    fn seeds_of<'r, I: Iterator<Item = &'r String>>(
        &'r self,
        names: impl Fn(&'r RunFigures) -> I,
    ) -> BTreeMap<&'r str, Vec<u64>> {
        let mut seeds: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
        for (seed, run) in &self.runs {
            for name in names(run) {
                seeds.entry(name).or_default().push(*seed);
            }
        }
        seeds
    }
}

impl Column<'_> {
    /// The ids of the invariants and expectations that some run could not judge.
    pub(super) fn unjudged(&self) -> Vec<&str> {
        unjudged_in(&mut self.runs.values().copied())
    }
}

fn unjudged_in<'a>(runs: &mut dyn Iterator<Item = &'a RunFigures>) -> Vec<&'a str> {
    let ids: BTreeSet<_> = runs.flat_map(|run| &run.unjudged).map(|id| catalogue_order(id)).collect();
    ids.into_iter().map(|(.., id)| id).collect()
}

impl Comparison {
    /// The combinations with their runs, in order.
    pub(super) fn columns<'a>(&'a self, runs: &'a Compared) -> Vec<Column<'a>> {
        let of = |index| runs.iter().filter(move |((variant, _), _)| *variant == index);
        let names = self.names();
        let column = |(index, variant): (usize, &'a Variant)| Column {
            index,
            variant,
            name: names.as_ref().map_or_else(|| format!("#{}", index + 1), |names| names[index].clone()),
            runs: of(index).map(|((_, seed), run)| (*seed, run)).collect(),
            until: (self.until.is_none() && !variant.scenario.draws_everything())
                .then_some(variant.scenario.until),
            known_weaknesses: self.known_weaknesses,
        };
        self.variants.iter().enumerate().map(column).collect()
    }

    /// Whether the combinations are named by numbers.
    pub(super) fn is_numbered(&self) -> bool {
        self.names().is_none()
    }

    /// Short and unique names from the values, with keys where there is room.
    fn names(&self) -> Option<Vec<String>> {
        let names = |has_keys| self.variants.iter().map(|variant| variant.name(has_keys)).collect::<Vec<_>>();
        [true, false].map(names).into_iter().find(|names| {
            names.iter().collect::<BTreeSet<_>>().len() == names.len()
                && names.iter().all(|name| name.chars().count() <= LONGEST_NAME)
        })
    }

    /// Whether any variant runs a server binary.
    pub(super) fn has_binaries(&self) -> bool {
        self.variants.iter().any(|variant| !variant.binaries.is_empty())
    }

    /// A line for each different choice of servers: releases, hashes, and the checks that were not judged. If only the
    /// model runs, there is a line for those checks at most.
    pub(super) fn describe_servers(&self, runs: &Compared) -> Vec<String> {
        if !self.has_binaries() {
            let line = "Not all was judged in some runs (`rcsim run` says what and why).".to_owned();
            return runs.values().any(|run| !run.unjudged.is_empty()).then_some(line).into_iter().collect();
        }
        let mut lines = Vec::new();
        for column in &self.columns(runs) {
            let variant = column.variant;
            let varied = variant.values.iter().filter(|(path, _)| path.starts_with(SERVER_PATH));
            let label = varied.map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(", ");
            let mut line = if label.is_empty() { "servers: ".to_owned() } else { format!("{label}: ") };
            line.push_str(&BinaryRecord::describe(&variant.binaries));
            if variant.binaries.is_empty() {
                line.push_str(&format!(" of {} (cluster.version)", variant.scenario.cluster.version));
            }
            let unjudged = column.unjudged();
            if !unjudged.is_empty() {
                line.push_str(&format!("; not judged: {}", id_ranges(&mut unjudged.into_iter())));
            }
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        lines
    }

    /// The names of all clients, in the order of the scenario.
    pub(super) fn clients(&self) -> Vec<&str> {
        let mut names: Vec<&str> = Vec::new();
        for client in self.variants.iter().flat_map(|variant| &variant.scenario.clients) {
            if !names.contains(&&*client.name) {
                names.push(&client.name);
            }
        }
        names
    }
}

impl Variant {
    /// A value such as `2` or `yes` says nothing without its key.
    fn name(&self, has_keys: bool) -> String {
        let part = |(key, value): (&str, &str)| {
            let is_bare = value.parse::<u64>().is_ok() || ["yes", "no", "true", "false"].contains(&value);
            let value = if value.is_empty() { "\"\"" } else { value };
            if has_keys && is_bare { format!("{key}={value}") } else { value.to_owned() }
        };
        self.short().map(part).collect::<Vec<_>>().join(" / ")
    }

    /// The names of what is varied, in the order of the values in its name.
    pub(super) fn keys(&self) -> String {
        self.short().map(|(key, _)| key).collect::<Vec<_>>().join(" / ")
    }

    /// Its values with their keys: `version=redis-8 replicas=2`.
    pub(super) fn settings(&self) -> String {
        self.short().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" ")
    }

    /// What is varied, with the last name of its path, and its value here.
    pub(super) fn short(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values.iter().map(|(path, value)| match path.starts_with(SERVER_PATH) {
            true => (&**path, &**value),
            false => (path.rsplit('.').next().unwrap_or(path), &**value),
        })
    }
}

/// A part of a whole in percent, with two decimals, rounded down: 100 only if it is all.
pub(super) fn share(part: u64, whole: u64) -> String {
    if whole == 0 {
        return "–".to_owned();
    }
    let hundredths = u128::from(part) * 10_000 / u128::from(whole);
    format!("{}.{:02} %", hundredths / 100, hundredths % 100)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_is_all_only_if_it_is() {
        assert_eq!(share(99_999, 100_000), "99.99 %");
        assert_eq!(share(3, 3), "100.00 %");
        assert_eq!(share(0, 0), "–");
    }
}
