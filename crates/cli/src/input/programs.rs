//! The user's own programs: adds `-- PROGRAM` to a scenario, and decides whether a file may run its own.

mod default_faults;
mod local_cluster;

use rcsim_scenario::{Action, ActionKind, Plan, Scenario, Span, Variable};
use serde_json::{Value, json};

use crate::exit::CommandError;
use crate::input::arguments::{
    ComposeFileArguments, ExploreArguments, ProgramArguments, ScenarioArguments, ServerArguments,
};
use crate::input::source::{self, ScenarioSource, ShownWarnings};
use crate::input::{placeholders, secrets};
use crate::output::terminal::Terminal;

/// The host of the program on the command line, and the id of its entry.
pub(crate) const HOST: &str = "app";

/// The options that decide how a program runs.
type RunOptions<'a> = (&'a ScenarioArguments, &'a ServerArguments, &'a ProgramArguments);

/// Like [`source::find`], but a program without a scenario gets random faults, and one beside a compose file waits for
/// the cluster.
pub(crate) fn find_source(
    name: Option<&str>,
    options @ (common, servers, program): RunOptions<'_>,
    terminal: &Terminal,
) -> Result<ScenarioSource, CommandError> {
    let find = || Ok(ScenarioSource { has_binaries: !servers.choices.is_empty(), ..source::find(name)? });
    if program.words.is_empty() {
        return find();
    }
    if name.is_none() {
        return default_faults::without_file(options, terminal);
    }
    let compose = ComposeFileArguments { needs_standalone_servers: true, ..common.compose.clone() };
    let mut source = source::readable(find()?, &compose, terminal)?;
    local_cluster::wait_for_compose(&mut source, common, &program.variables, terminal)?;
    if program.default_faults { default_faults::added_to(source, options, terminal) } else { Ok(source) }
}

/// The same for a sweep, which turns on `--default-faults` if the file has no faults.
pub(crate) fn find_source_with_faults(
    arguments: &mut ExploreArguments,
    terminal: &Terminal,
) -> Result<ScenarioSource, CommandError> {
    let options @ (common, _, program) = (&arguments.common, &arguments.servers, &arguments.program);
    let source = find_source(arguments.scenario_name(), options, terminal)?;
    if arguments.scenario_name().is_none()
        || program.words.is_empty()
        || program.default_faults
        || default_faults::has_faults(
            &scenario(&source, common, program, &quiet(terminal))?.0,
            start(&source),
        )
    {
        return Ok(source);
    }
    terminal.note(&format!("{} has no faults, so the program gets the default ones", source.name));
    let source = default_faults::added_to(source, options, terminal)?;
    arguments.program.default_faults = true;
    Ok(source)
}

/// A terminal for a first reading of a file, whose warnings the second one prints.
fn quiet(terminal: &Terminal) -> Terminal {
    let mut quiet = terminal.clone();
    quiet.level = None;
    quiet
}

fn start(source: &ScenarioSource) -> Span {
    source.imported.as_ref().map_or(Span::ZERO, |imported| imported.program_start)
}

/// Like [`source::for_many_seeds`], with the program of the command line.
pub(crate) fn scenario(
    source: &ScenarioSource,
    common: &ScenarioArguments,
    program: &ProgramArguments,
    terminal: &Terminal,
) -> Result<(Scenario, u64), CommandError> {
    variant(source, common, program, &mut ShownWarnings::new(), terminal)
}

/// The same for one of several variants of a file: a warning that they share is printed only once.
pub(crate) fn variant(
    source: &ScenarioSource,
    common: &ScenarioArguments,
    program: &ProgramArguments,
    shown: &mut ShownWarnings,
    terminal: &Terminal,
) -> Result<(Scenario, u64), CommandError> {
    let mut common = common.clone();
    let mut has_foreign_variables = false;
    if !program.words.is_empty() {
        // Elsewhere, the command that it advises would be refused too.
        if cfg!(target_os = "linux") {
            crate::input::build_tools::check(&program.words)
                .map_err(|text| CommandError::from_lines(&text))?;
        }
        rcsim_processes::check_program(&program.words)
            .map_err(|error| CommandError::from_lines(&error.to_string()))?;
        // The user's `--set` can change the program's entry, and a new timeline does not remove it.
        let position =
            common.set.iter().rposition(|(path, _)| path == "timeline").map_or(0, |index| index + 1);
        let replaced = if position == 0 { entry_on_host(source) } else { None };
        // A variable such as NODE_OPTIONS can run code too.
        let is_passed = |it: &Variable| {
            program.variables.contains(&it.name) && (it.value.is_none() || placeholders::has_placeholder(it))
        };
        has_foreign_variables =
            replaced.as_ref().is_some_and(|(_, variables)| !variables.iter().all(is_passed));
        common.set.splice(position..position, overrides(program, start(source), replaced));
        common.set.splice(0..0, source.defaults.clone());
        default_faults::apply_null(&mut common.set, source);
    }
    let (mut scenario, seed) =
        source::with_programs(source, &common, &rcsim_runner::vocabulary(), shown, terminal)?;
    let count = scenario.timeline.iter().filter(|entry| entry.action.kind() == ActionKind::Exec).count();
    if !program.allow_exec && (has_foreign_variables || count > usize::from(!program.words.is_empty())) {
        return Err(source::exec_not_allowed(&source.name));
    }
    secrets::require_passwords(&scenario)?;
    local_cluster::publish_ports(&mut scenario, source);
    if let Some(port) = program.port {
        local_cluster::move_to_localhost(&mut scenario, port, source)?;
    }
    Ok((scenario, seed))
}

/// The id and the variables of the first `exec` that a file has for the program's host, as one that rcsim has saved does.
fn entry_on_host(source: &ScenarioSource) -> Option<(String, Vec<Variable>)> {
    let scenario = crate::input::source::diagnosed(source, &rcsim_runner::vocabulary(), &[]).0?;
    Plan::of(&scenario).iter().find_map(|entry| match &entry.action {
        Action::Exec { terminal, variables, .. } if terminal == HOST => {
            Some((entry.id.clone(), variables.clone()))
        }
        _ => None,
    })
}

/// The command line of the program on the host that `-- PROGRAM` uses; empty if the scenario has none.
pub(crate) fn words_on_host(scenario: &Scenario) -> Vec<String> {
    for entry in Plan::of(scenario).iter() {
        if let Action::Exec { terminal, words, .. } = &entry.action
            && terminal == HOST
        {
            return words.clone();
        }
    }
    Vec::new()
}

/// The values of `--set` that put the program into the `replaced` entry, or into a new one.
fn overrides(
    program: &ProgramArguments,
    start: Span,
    replaced: Option<(String, Vec<Variable>)>,
) -> Vec<(String, String)> {
    let own = replaced.as_ref().map_or(&[][..], |(_, variables)| variables);
    // The nodes of a saved file have a placeholder, so the program needs it again instead of the real password.
    let saved = Vec::from_iter(own.iter().filter(|it| placeholders::has_placeholder(it)));
    let inherited = program.variables.iter().filter(|name| !saved.iter().any(|it| it.name == **name));
    let own = own.iter().map(|it| (it.name.clone(), json!(it.value)));
    let variables = Value::from_iter(own.chain(inherited.map(|name| (name.clone(), Value::Null))));
    let mut words = program.words.clone();
    placeholders::pass_in_words(&mut words, &placeholders::in_saved_variables(&saved));
    let changes = match replaced {
        Some((id, _)) => vec![(format!("{id}.exec"), json!(words)), (format!("{id}.env"), variables)],
        None => vec![(
            "+".to_owned(),
            json!({ "id": HOST, "at": start.to_string(), "exec": words, "as": HOST, "env": variables }),
        )],
    };
    changes.into_iter().map(|(path, value)| (format!("timeline.{path}"), value.to_string())).collect()
}
