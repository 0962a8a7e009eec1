//! `rcsim diff`: compares two runs.

use rcsim_explore::difference::part_until;
use rcsim_report::{Difference, Interest};
use rcsim_scenario::Span;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{DiffArguments, RunArguments, ScenarioArguments, ServerArguments, TableFormat};
use crate::input::source::ScenarioSource;
use crate::input::{servers, source};
use crate::output::progress::Spinner;
use crate::output::reproduction;
use crate::output::terminal::{Ansi, Terminal};

/// Executes both runs and prints the difference.
pub(crate) fn diff(arguments: &DiffArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let others = ScenarioArguments {
        seed: arguments.other_seed.or(arguments.common.seed),
        set: [arguments.common.set.as_slice(), &arguments.other_set].concat(),
        without: [arguments.common.without.as_slice(), &arguments.other_without].concat(),
        ..arguments.common.clone()
    };
    let other = arguments.other.as_ref().unwrap_or(&arguments.scenario);
    let run = |name: &str, source: &ScenarioSource, common: &ScenarioArguments, chosen: &ServerArguments| {
        let (scenario, seed) = source::for_many_seeds(source, common, terminal)?;
        // Both sides get the plan that is drawn for the servers of the first.
        let planner = scenario.draws_everything().then_some(&arguments.servers);
        let (servers, scenario) = servers::with_plan(planner.unwrap_or(chosen), scenario, seed)?;
        let planner = planner.filter(|planner| planner.choices != chosen.choices);
        let again = RunArguments {
            scenario: Some(name.to_owned()),
            common: common.clone(),
            servers: chosen.clone(),
            until: arguments.until,
            ..RunArguments::default()
        };
        Ok::<_, CommandError>((
            if planner.is_some() { servers::for_scenario(chosen, &scenario)? } else { servers },
            scenario,
            seed,
            reproduction::of_planned_run(&again, planner, seed),
        ))
    };
    let one_source = source::find(Some(&arguments.scenario))?;
    // A pipe can only be read once.
    let other_source =
        if *other == arguments.scenario { one_source.clone() } else { source::find(Some(other))? };
    let (one_servers, one, one_seed, one_command) =
        run(&arguments.scenario, &one_source, &arguments.common, &arguments.servers)?;
    let (other_servers, other, other_seed, other_command) =
        run(other, &other_source, &others, &arguments.servers.replaced_by(&arguments.other_servers))?;
    let sides = [(&one, one_seed, &one_servers), (&other, other_seed, &other_servers)];
    let spinner = Spinner::new("simulating both runs", terminal);
    let parted = part_until(sides, arguments.until.map(Span::as_nanos))?;
    let states = parted.states(sides);
    drop(spinner);
    let difference = Difference {
        runs: [(&one_command, &parted.runs[0]), (&other_command, &parted.runs[1])],
        common: parted.common,
        divergences: &parted.divergences,
        states: states.each_ref().map(Option::as_ref),
    };
    match arguments.format {
        TableFormat::Json => terminal.exact(&format!("{}\n", difference.to_json()))?,
        TableFormat::Human => {
            terminal.result(&difference.human(terminal.level > Some(Interest::Story), &Ansi))?;
        }
    }
    Ok(Exit::Done)
}
