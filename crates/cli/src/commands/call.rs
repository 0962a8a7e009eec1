//! `rcsim cli`: runs a scenario up to a given time, and then `redis-cli`.

use std::io::IsTerminal;

use rcsim_observe::summary::ProgramRun;
use rcsim_scenario::CommandLine;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::CallArguments;
use crate::input::{servers, source};
use crate::interrupt;
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;

/// Runs the scenario and the program, and prints the program's output. The exit code is that of the program.
pub(crate) fn call(arguments: &CallArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = source::find(Some(&arguments.scenario))?;
    let (scenario, seed) = source::for_many_seeds(&source, &arguments.common, terminal)?;
    let (servers, scenario) = servers::with_plan(&arguments.servers, scenario, seed)?;
    let line = CommandLine::from_words(&arguments.words);
    if let Some(name) = line.nodes().find(|name| !is_node(&scenario, name)) {
        return Err(CommandError::Message(format!("there is no node \"{name}\" in {}", source.name)));
    }
    // Like redis-cli, which also looks where its output goes.
    let line = if std::io::stdout().is_terminal() { line.at_terminal() } else { line };
    let at = arguments.at.unwrap_or(scenario.until);
    let run = interrupt::promptly(|go_on| {
        let _spinner = Spinner::new("simulating", terminal);
        rcsim_runner::call_program_with_servers(&scenario, seed, &servers, at, line, arguments.limit, go_on)
    })?;
    show(&run, terminal)?;
    let shown = run.shown();
    let is_local = |line: &str| line.starts_with("Could not connect to ") && line.contains(" at 127.0.0.1:");
    if shown.lines().next().is_some_and(is_local) {
        let name = &scenario.cluster.members()[0].name;
        terminal.note(&format!(
            "redis-cli runs on its own simulated host; name the node to connect to: -h {name}"
        ));
    }
    match run.ended {
        Some(end) => Ok(Exit::Program(end.status)),
        None if interrupt::was_pressed() => {
            terminal.interrupted("redis-cli did not finish; its output so far is above");
            Ok(Exit::Interrupted)
        }
        None => {
            terminal.note(&format!(
                "still running after {}; raise --limit to give it more time",
                arguments.limit
            ));
            Ok(Exit::Judged(rcsim_observe::Verdict::Unknown))
        }
    }
}

fn is_node(scenario: &rcsim_scenario::Scenario, name: &str) -> bool {
    scenario.cluster.members().iter().any(|member| member.name == name)
}

/// Prints standard output and standard error of the program to those of this process, in order.
fn show(run: &ProgramRun, terminal: &Terminal) -> Result<(), CommandError> {
    for said in &run.output {
        terminal.program(&said.text, said.is_error)?;
    }
    Ok(())
}
