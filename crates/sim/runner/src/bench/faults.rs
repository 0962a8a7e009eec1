//! Runs with a fault and all checkers, for benchmarks.

use rcsim_observe::summary::Summary;
use rcsim_scenario::{Diagnostics, Scenario};
use rcsim_world::{ServerError, Servers};

use crate::judged_run::JudgedRun;
use crate::options::{Keep, Options};
use crate::run::check_servers;

/// What happens to a cluster after two seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BenchFault {
    /// Nothing, for comparison.
    Idle,
    /// One master crashes.
    OneMaster,
    /// A third of the masters crash.
    Third,
    /// A third of the masters are cut off for 12 s.
    Partition,
    /// One node after the other restarts.
    RollingRestart,
    /// redis-cli doubles the slots of one master.
    Rebalance,
}

impl BenchFault {
    /// All but [`BenchFault::Idle`].
    pub const ALL: [BenchFault; 5] =
        [Self::OneMaster, Self::Third, Self::Partition, Self::RollingRestart, Self::Rebalance];

    /// Its name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Idle => "idle",
            Self::OneMaster => "one-master",
            Self::Third => "third",
            Self::Partition => "partition",
            Self::RollingRestart => "rolling-restart",
            Self::Rebalance => "rebalance",
        }
    }

    /// The scenario for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// A scenario cannot have that many nodes.
    pub fn scenario(self, nodes: u32) -> Result<Scenario, Diagnostics> {
        let masters = nodes.max(2) / 2;
        let third: Vec<String> = (1..=(masters / 3).max(1)).map(|number| format!("n{number}")).collect();
        let action = match self {
            Self::Idle => None,
            Self::OneMaster => Some(r#""crash": "n1""#.to_owned()),
            Self::Third => Some(format!(r#""crash": {third:?}"#)),
            Self::Partition => Some(format!(r#""partition": [{third:?}, ["*"]], "for": "12s""#)),
            Self::RollingRestart => Some(r#""rollout": "all", "away": "1s""#.to_owned()),
            Self::Rebalance => {
                Some(r#""cli": "--cluster rebalance n1:6379 --cluster-weight {id-of:n1}=2""#.to_owned())
            }
        };
        let entry = action.map(|action| format!(r#"{{"at": "2s", {action}}}"#)).unwrap_or_default();
        let cluster =
            format!(r#""masters": {masters}, "replicas": 1, "settings": {{"cluster-node-timeout": "5s"}}"#);
        let text = format!(r#"{{"name": "bench", "cluster": {{{cluster}}}, "timeline": [{entry}]}}"#);
        rcsim_scenario::parse(&text, self.name(), &crate::vocabulary())
    }
}

/// Sets up, runs and judges exactly this many virtual seconds of a scenario, without waiting for its recovery.
///
/// # Errors
/// A binary cannot be simulated.
pub fn bench_scenario(
    scenario: &Scenario,
    seconds: u32,
    seed: u64,
    servers: &Servers,
) -> Result<Summary, ServerError> {
    let options = Options { keep: Keep::Nothing, ..Options::seeded(seed) };
    let mut run = JudgedRun::of_scenario(scenario, &options, servers, &mut ())?;
    run.advance(u64::from(seconds) * 1_000_000_000, &mut (), &mut |_| false);
    check_servers(run.world())?;
    Ok(run.finish())
}
