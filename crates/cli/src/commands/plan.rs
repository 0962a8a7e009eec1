//! `rcsim plan`: prints the random faults for a seed as a scenario.

use rcsim_scenario::Scenario;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{BuildArguments, PlanArguments, ProgramArguments};
use crate::input::servers::OpenBuilds;
use crate::input::{programs, source};
use crate::output::terminal::Terminal;

/// Prints the scenario with the faults of its nemesis in the timeline, and with its seed.
pub(crate) fn plan(arguments: &PlanArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = programs::find_source(
        arguments.scenario.as_deref(),
        (&arguments.common, &arguments.servers, &arguments.program),
        terminal,
    )?;
    // Printing an `exec` does not run it.
    let program = ProgramArguments { allow_exec: true, ..arguments.program.clone() };
    let (scenario, seed) = programs::scenario(&source, &arguments.common, &program, terminal)?;
    let scenario = source::varied(scenario, seed, arguments.swarm)?;
    if scenario.nemesis.is_none() {
        terminal.note("this scenario has no nemesis (random faults), so the plan is the same for every seed");
    }
    let out = arguments.out.open()?;
    let names = BuildArguments { servers: arguments.servers.clone(), baseline: arguments.baseline.clone() };
    let (builds, _) = OpenBuilds::open(&names)?.with_plan(scenario.clone(), seed)?;
    let plan = rcsim_runner::plan_for(&scenario, seed, &builds.patched)?;
    let text = Scenario { seed: Some(seed), ..plan }.to_json();
    let text = format!("{}\n", text.trim_end());
    match out {
        None => terminal.scenario(&text)?,
        Some(out) => out.write_scenario(&text)?,
    }
    Ok(Exit::Done)
}
