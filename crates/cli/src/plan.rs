//! `rcsim plan`: prints the random faults for a seed as a scenario.

use crate::arguments::PlanArguments;
use crate::exit::{CommandError, Exit};
use crate::terminal::Terminal;
use crate::{servers, source};

/// Prints the scenario with the faults of its nemesis in the timeline.
pub(crate) fn plan(arguments: &PlanArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = source::find(Some(&arguments.scenario))?;
    let (scenario, seed) = source::for_many_seeds(&source, &arguments.common, terminal)?;
    let scenario = source::varied(scenario, seed, arguments.swarm)?;
    if scenario.nemesis.is_none() {
        terminal.note("this scenario has no nemesis (random faults), so the plan is the same for every seed");
    }
    let (servers, _) = servers::with_plan(&arguments.servers, scenario.clone(), seed)?;
    let text = rcsim_runner::plan_for(&scenario, seed, &servers)?.to_json();
    terminal.exact(&format!("{}\n", text.trim_end()))?;
    Ok(Exit::Done)
}
