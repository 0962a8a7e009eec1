//! Runs two scenarios and finds the first difference.

use rcsim_observe::{Summary, WorldSnapshot};
use rcsim_report::common_events;
use rcsim_runner::{Keep, Options, ServerError, Servers, run_with_servers, snapshot_at_with_servers};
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
}

/// Runs both scenarios.
///
/// # Errors
/// The server binaries cannot run a scenario.
pub fn part(sides: [SeededScenario<'_>; 2]) -> Result<RunPair, ServerError> {
    let [one, other] = sides.map(|(scenario, seed, servers)| {
        run_with_servers(scenario, &options(seed), servers, &|| true, &mut ())
    });
    let runs = [one?.0, other?.0];
    let common = common_events(&runs[0], &runs[1]);
    Ok(RunPair { runs, common })
}

impl RunPair {
    /// The states after the first event that differs; `None` for a run without such an event. This repeats both runs
    /// up to that point.
    pub fn states(&self, sides: [SeededScenario<'_>; 2]) -> [Option<WorldSnapshot>; 2] {
        match self.runs[0].fingerprint == self.runs[1].fingerprint {
            true => [None, None],
            false => [0, 1].map(|side| {
                let (scenario, seed, servers) = sides[side];
                let last = self.runs[side].event_records().len().checked_sub(1)?;
                snapshot_at_with_servers(scenario, &options(seed), servers, self.common.min(last)).ok()?
            }),
        }
    }
}

fn options(seed: u64) -> Options {
    Options { keep: Keep::All, ..Options::seeded(seed) }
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
