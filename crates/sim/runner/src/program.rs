//! Runs an additional program in a scenario.

use rcsim_engine::Nanos;
use rcsim_observe::summary::ProgramRun;
use rcsim_scenario::{Action, CommandLine, Entry, Scenario, Span, When};
use rcsim_world::{ServerError, Servers};

use crate::run::{check_servers, with_model};

/// The terminal for the program. If the scenario uses this name, a number is appended.
const TERMINAL: &str = "you";

/// The id of the program's timeline entry.
const ID: &str = "called";

/// Runs a scenario up to a time, starts `redis-cli` with these words, and continues until it ends, but no longer than
/// `limit` (then [`ProgramRun::ended`] is `None`). There are no checkers. `go_on` is called between events and can
/// abort the run.
pub fn call_program(
    scenario: &Scenario,
    seed: u64,
    at: Span,
    line: CommandLine,
    limit: Span,
    go_on: &dyn Fn() -> bool,
) -> ProgramRun {
    with_model(|servers| call_program_with_servers(scenario, seed, servers, at, line, limit, go_on))
}

/// Like [`call_program`], with server binaries.
///
/// # Errors
/// The scenario needs the model, or a binary cannot be simulated.
pub fn call_program_with_servers(
    scenario: &Scenario,
    seed: u64,
    servers: &Servers,
    at: Span,
    line: CommandLine,
    limit: Span,
    go_on: &dyn Fn() -> bool,
) -> Result<ProgramRun, ServerError> {
    let mut scenario = crate::plan_for(scenario, seed, servers)?;
    let action = Action::Cli {
        terminal: free_name(&scenario),
        line,
        typed: Vec::new(),
        exit: None,
        prints: Vec::new(),
    };
    scenario.timeline.push(Entry::new(ID.to_owned(), When::At(at), action).optional());
    let end_ns = at.as_nanos().saturating_add(limit.as_nanos());
    let mut engine = rcsim_world::start_with_servers(&scenario, seed, None, servers)?;
    engine.run_until(Nanos(at.as_nanos()));
    while engine.next_at().is_some_and(|next| next.0 <= end_ns) && go_on() {
        engine.step();
        engine.parts().0.take_records();
        if called(engine.world()).is_some_and(|run| run.ended.is_some()) {
            break;
        }
    }
    check_servers(engine.world())?;
    Ok(called(engine.world()).cloned().expect("a line that is typed at a free terminal begins at once"))
}

fn called(world: &rcsim_world::World) -> Option<&ProgramRun> {
    world.programs().iter().rev().find(|run| run.id == ID)
}

/// An unused name for the terminal.
fn free_name(scenario: &Scenario) -> String {
    let clients = scenario.clients.iter().map(|client| client.name.clone());
    let programs = scenario.timeline.iter().filter_map(|entry| entry.action.program());
    let terminals = programs.map(|program| program.terminal.to_owned());
    let nodes = scenario.cluster.members().into_iter().map(|member| member.name);
    let taken: Vec<String> = clients.chain(terminals).chain(nodes).collect();
    let numbered = (2..).map(|number| format!("{TERMINAL}-{number}"));
    let free = std::iter::once(TERMINAL.to_owned()).chain(numbered).find(|name| !taken.contains(name));
    free.expect("there are more numbers than names")
}
