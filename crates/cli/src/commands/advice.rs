//! Tries advice by reading the scenario again with the very `--set` options that the report prints.

use rcsim_observe::Summary;
use rcsim_runner::{Options, Servers};

use crate::input::arguments::ScenarioArguments;
use crate::input::source::{self, ScenarioSource};
use crate::output::terminal::Terminal;

/// A terminal shows this text meanwhile.
pub(crate) const PROGRESS: &str = "trying changes";

/// Adds the tried changes to a finished run of this source, if it has failed or lost anything.
pub(crate) fn add(
    run: &mut Summary,
    source: &ScenarioSource,
    common: &ScenarioArguments,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) {
    // The source alone lacks a program from the command line.
    if !run.applications.is_empty() {
        return;
    }
    let changed = |overrides: &[(String, String)]| {
        let mut common = common.clone();
        common
            .set
            .extend(overrides.iter().map(|(path, value)| (rcsim_scenario::whole_path(path), value.clone())));
        source::for_many_seeds(source, &common, &Terminal::silent()).ok().map(|(scenario, _)| scenario)
    };
    rcsim_runner::try_advice(run, &changed, options, servers, go_on);
}
