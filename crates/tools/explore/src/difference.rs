//! Runs two scenarios and finds their first real difference, for `rcsim diff` and for the gate.

mod comparison;
mod counters;
mod item;
mod replies;

pub(crate) use comparison::{Comparison, Recording};
pub use replies::ChangedReply;
pub(crate) use replies::ReplyComparison;

use rcsim_observe::{Summary, WorldSnapshot};
use rcsim_report::common_events;
use rcsim_report::difference::Divergence;
use rcsim_runner::{
    Keep, Options, ServerError, Servers, Transcript, run_with_transcript, snapshot_at_with_servers,
};
use rcsim_scenario::Scenario;

/// A scenario, its seed, and its servers.
pub type SeededScenario<'s> = (&'s Scenario, u64, &'s Servers);

/// Two runs with their first difference, for [`rcsim_report::Difference`].
#[derive(Clone, Debug)]
pub struct RunPair {
    /// The runs, with all their records.
    pub runs: [Summary; 2],
    /// The number of events that are the same at the start.
    pub common: usize,
    /// The first differences.
    pub divergences: Vec<Divergence>,
    diverges_ns: Option<u64>,
    until_ns: Option<u64>,
    /// That of the first run.
    transcript: Transcript,
}

/// Runs both scenarios.
///
/// # Errors
/// The server binaries cannot run a scenario.
pub fn part(sides: [SeededScenario<'_>; 2]) -> Result<RunPair, ServerError> {
    part_until(sides, None)
}

/// Like [`part`], but both runs end at `until_ns` if that is given.
///
/// # Errors
/// The server binaries cannot run a scenario.
pub fn part_until(sides: [SeededScenario<'_>; 2], until_ns: Option<u64>) -> Result<RunPair, ServerError> {
    let record = |(scenario, seed, servers): SeededScenario<'_>, other: &Transcript| {
        let servers = servers.clone().keeping_transcript(other);
        let run = run_with_transcript(scenario, &options(seed, until_ns), &servers, &|| true, &mut ());
        run.map(|((summary, report), transcript)| Recording { summary, report, transcript })
    };
    let one = record(sides[0], &Transcript::default())?;
    let other = record(sides[1], &one.transcript)?;
    let Comparison { differences: divergences, diverges_ns, .. } = Comparison::of([&one, &other]);
    let common = common_events(&one.summary, &other.summary);
    Ok(RunPair {
        runs: [one.summary, other.summary],
        common,
        divergences,
        diverges_ns,
        until_ns,
        transcript: one.transcript,
    })
}

impl RunPair {
    /// The states after the first event that differs from the divergence on. This repeats both runs up to that point.
    pub fn states(&self, sides: [SeededScenario<'_>; 2]) -> [Option<WorldSnapshot>; 2] {
        [0, 1].map(|side| {
            let (scenario, seed, servers) = sides[side];
            let records = &self.runs[side].records;
            let at_ns = self.diverges_ns?;
            let next = self.common.max(records.partition_point(|record| record.at_ns < at_ns));
            let servers = servers.clone().keeping_transcript(&self.transcript);
            snapshot_at_with_servers(
                scenario,
                &options(seed, self.until_ns),
                &servers,
                next.min(records.len().checked_sub(1)?),
            )
            .ok()?
        })
    }
}

fn options(seed: u64, until_ns: Option<u64>) -> Options {
    Options { keep: Keep::All, until_ns, ..Options::seeded(seed) }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::{Rule, RuleSet};

    use super::*;
    use crate::ablation::{trials, without};

    #[test]
    fn two_runs_part_where_a_rule_decides() {
        let faithful = &trials()[0].scenario;
        let hasty = without(faithful, RuleSet::from_iter([Rule::FixedDelay]));
        let model = Servers::default();
        let sides = [(&hasty, 1, &model), (faithful, 1, &model)];
        let parted = part(sides).expect("the model runs every scenario");
        assert!(parted.common > 0 && parted.common < parted.runs[1].records.len());
        assert!(parted.states(sides).iter().all(Option::is_some));
        assert_eq!(part([sides[0]; 2]).map(|same| same.states([sides[0]; 2])), Ok([None, None]));
    }
}
