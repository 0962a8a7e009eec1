//! What all runs of one combination say together.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::summary::Availability;
use rcsim_protocol::SharedSort;
use rcsim_report::unjudged::id_ranges;
use rcsim_runner::KnownWeaknesses;

use super::{Compared, Comparison, FailoverTimes, RunFigures, SERVER_PATH, Variant};
use crate::binary_record::BinaryRecord;
use crate::judged::catalogue_order;

/// A combination with its runs.
#[derive(Clone, Debug)]
pub(super) struct Column<'a> {
    /// Its place among all combinations.
    pub(super) index: usize,
    pub(super) variant: &'a Variant,
    /// By seed.
    pub(super) runs: BTreeMap<u64, &'a RunFigures>,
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

/// A stage of a failover.
#[derive(Clone, Copy, Debug)]
pub(super) struct FailoverStage {
    pub(super) name: &'static str,
    of: fn(&FailoverTimes) -> Option<u64>,
}

pub(super) const FAIL: FailoverStage = FailoverStage { name: "FAIL", of: |it| it.fail };
pub(super) const PROMOTED: FailoverStage = FailoverStage { name: "promoted", of: |it| it.promoted };
pub(super) const SERVED: FailoverStage = FailoverStage { name: "all slots served", of: |it| it.served };
/// In the order in which they happen.
pub(super) const STAGES: [FailoverStage; 3] = [FAIL, PROMOTED, SERVED];

impl Column<'_> {
    pub(super) fn sum(&self, of: impl Fn(&RunFigures) -> u64) -> u64 {
        self.runs.values().map(|run| of(run)).sum()
    }

    pub(super) fn failovers(&self) -> impl Iterator<Item = &FailoverTimes> {
        self.runs.values().flat_map(|run| &run.failovers)
    }

    /// How the times of a stage are spread, in microseconds, over all failovers that came so far.
    pub(super) fn spread(&self, stage: FailoverStage) -> Option<Percentiles> {
        Percentiles::of(self.failovers().filter_map(stage.of))
    }

    /// The failovers that did not come so far.
    pub(super) fn missed(&self, stage: FailoverStage) -> u64 {
        self.failovers().filter(|it| (stage.of)(it).is_none()).count() as u64
    }

    /// The median in microseconds if a stage that never came takes for ever; `None` for ever.
    pub(super) fn typical(&self, stage: FailoverStage) -> Option<u64> {
        let times = self.failovers().map(|it| (stage.of)(it).unwrap_or(u64::MAX));
        Percentiles::of(times).map(|spread| spread.median).filter(|median| *median < u64::MAX)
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

    /// What all clients together had answered.
    pub(super) fn answered(&self) -> (u64, u64) {
        let all = self.runs.values().flat_map(|run| &run.clients);
        all.fold((0, 0), |(answered, all), it| (answered + it.answered, all + it.operations))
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
        let column = |(index, variant)| Column {
            index,
            variant,
            runs: of(index).map(|((_, seed), run)| (*seed, run)).collect(),
            known_weaknesses: self.known_weaknesses,
        };
        self.variants.iter().enumerate().map(column).collect()
    }

    /// Whether any variant runs a server binary.
    pub(super) fn has_binaries(&self) -> bool {
        self.variants.iter().any(|variant| !variant.binaries.is_empty())
    }

    /// A line for each different choice of servers: releases, hashes, and the checks that were not judged. If only the
    /// model runs, there is a line for those checks at most.
    pub(super) fn describe_servers(&self, runs: &Compared) -> Vec<String> {
        if !self.has_binaries() {
            let ids = id_ranges(&mut unjudged_in(&mut runs.values()).into_iter());
            let line = format!("Not judged in some or all runs: {ids} (`rcsim run` says why).");
            return (!ids.is_empty()).then_some(line).into_iter().collect();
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

    #[test]
    fn percentiles_are_those_of_the_failovers_that_came_so_far() {
        let failovers = (0..=100).map(|ms| FailoverTimes { fail: Some(ms), ..Default::default() });
        let run = RunFigures { failovers: failovers.collect(), ..RunFigures::default() };
        let scenario = rcsim_scenario::Scenario::named("x");
        let variant = Variant { values: Vec::new(), scenario, binaries: Vec::new() };
        let column = Column {
            index: 0,
            variant: &variant,
            runs: BTreeMap::from([(1, &run)]),
            known_weaknesses: KnownWeaknesses::Allow,
        };
        let spread = Percentiles { low: 5, quarter: 25, median: 50, three_quarters: 75, high: 95 };
        assert_eq!(
            (column.spread(FAIL), column.missed(FAIL), column.typical(FAIL)),
            (Some(spread), 0, Some(50))
        );
        assert_eq!(
            (column.spread(PROMOTED), column.missed(PROMOTED), column.typical(PROMOTED)),
            (None, 101, None)
        );
    }
}
