//! Decides whether the command in a stored sweep still repeats its runs. Since the sweep began, its scenario file may
//! have been edited or left on another machine, and a built-in scenario may have changed with the version.

use std::path::Path;

use clap::Parser;
use rcsim_explore::SweepDefinition;
use rcsim_scenario::Scenario;

use crate::input::arguments::{Arguments, CliCommand};
use crate::input::source;
use crate::output::reproduction;

/// The words of the command that runs one seed of the sweep in this folder. They are the stored ones if those give the
/// same scenario here, because the user knows that file. Otherwise they name the folder's copy of the scenario.
pub(crate) fn that_repeats(sweep: &SweepDefinition, folder: &Path) -> Vec<String> {
    if scenario_of(&sweep.command).is_some_and(|it| it.to_json() == sweep.scenario.to_json()) {
        sweep.command.clone()
    } else {
        reproduction::of_stored_scenario(sweep, folder)
    }
}

/// The scenario that a `rcsim run` would read. It is `None` if that would take more than reading a scenario's text,
/// such as waiting for a pipe, importing a project or starting a program. Nothing is printed.
fn scenario_of(command: &[String]) -> Option<Scenario> {
    let CliCommand::Run(run) = Arguments::try_parse_from(command).ok()?.command? else { return None };
    let name = run.scenario.as_deref()?;
    let is_stream = name == "-" || Path::new(name).metadata().is_ok_and(|it| !it.is_file() && !it.is_dir());
    if is_stream || !run.program.words.is_empty() {
        return None;
    }
    let text = source::find(Some(name)).ok()?;
    let overrides =
        Vec::from_iter(run.common.set.iter().map(|(path, value)| (path.as_str(), value.as_str())));
    let mut scenario = source::diagnosed(&text, &rcsim_runner::vocabulary(), &overrides).0?;
    source::apply_switches(&mut scenario, &run.common);
    Some(scenario)
}
