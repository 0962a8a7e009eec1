//! `rcsim model-check`: checks a small election in every reachable state.

use std::time::Duration;

use rcsim_explore::Control;
use rcsim_explore::model_check::{ModelCheck, Setup};
use rcsim_protocol::Behaviour;
use rcsim_report::shell;

use crate::commands::exhaustive::make_empty_folder;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{ModelCheckArguments, TableFormat};
use crate::interrupt;
use crate::output::destination::{Destination, OutputKind};
use crate::output::progress::Spinner;
use crate::output::terminal::{Ansi, Terminal};

/// Searches, writes the counterexamples, and prints the result.
pub(crate) fn model_check(
    arguments: &ModelCheckArguments,
    terminal: &Terminal,
) -> Result<Exit, CommandError> {
    if let Some(folder) = &arguments.out {
        make_empty_folder(folder)?;
    }
    let (version, ref warning) = arguments.version;
    warning.iter().for_each(|warning| terminal.warning(warning));
    let ModelCheckArguments { voters, elections, crashes, heartbeats, max_states, .. } = *arguments;
    let behaviour = Behaviour { version, without: arguments.without.iter().copied().collect() };
    let setup = Setup {
        behaviour,
        voters,
        elections,
        crashes,
        heartbeats,
        queued_output: !arguments.no_queued_output,
    };
    let check = ModelCheck { setup, max_states, known_weaknesses: arguments.known_weaknesses.into() };
    let budget = arguments.budget.map(|budget| Duration::from_nanos(budget.as_nanos()));
    let control = Control { jobs: 1, budget, interrupted: interrupt::flag() };
    let spinner = Spinner::new("searching", terminal);
    let checked = check.run(&control, &mut |states| spinner.update(format!("{states} states so far")));
    drop(spinner);
    let path = |name: &str| arguments.out.as_ref().map(|folder| folder.join(format!("{name}.json")));
    for (name, replay) in checked.named_replays() {
        if let Some(path) = path(&name) {
            Destination::open(&path, OutputKind::New)?.write_scenario(&replay.scenario.to_json())?;
        }
    }
    if arguments.format == TableFormat::Json {
        terminal.exact(&format!("{}\n", checked.to_json()))?;
    } else {
        let command =
            |name: &str| Some(shell::command(&["rcsim", "run", &path(name)?.display().to_string()]));
        terminal.result(&checked.human(&command, &Ansi))?;
        if arguments.out.is_none() && !checked.replays.is_empty() {
            terminal.note("add --out FOLDER to keep the counterexamples as scenarios");
        }
    }
    if checked.is_interrupted {
        terminal.interrupted("the report covers the states that were visited");
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::Judged(checked.verdict()))
}
