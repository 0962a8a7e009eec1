//! The user's own programs: adds `-- PROGRAM` to a scenario, and decides whether a file may run its own.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use rcsim_observe::{Event, Summary};
use rcsim_runner::{Keep, Options};
use rcsim_scenario::{ActionKind, Extension, Plan, PlannedAction, Scenario, Span, Variable};
use serde_json::{Value, json};

use crate::arguments::{ProgramArguments, ScenarioArguments, ServerArguments};
use crate::exit::CommandError;
use crate::source::{self, ScenarioSource, ShownWarnings};
use crate::terminal::Terminal;
use crate::{interrupt, servers};

/// The host of the program on the command line, and the id of its entry.
const HOST: &str = "app";

/// The default faults outlast a failover, so that no master comes back empty. In ms.
const FAULT_MS: [u64; 2] = [6_000, 12_000];
/// They are far enough apart for a full sync.
const GAP_MS: u64 = 30_000;
const LATEST_FIRST_FAULT_MS: u64 = 8_000;

/// Like [`source::find`], but a program without a scenario gets random faults. A first run without any tells how long the
/// program takes.
pub(crate) fn find_source(
    name: Option<&str>,
    (common, servers, program): (&ScenarioArguments, &ServerArguments, &ProgramArguments),
    terminal: &Terminal,
) -> Result<ScenarioSource, CommandError> {
    if name.is_some() || program.words.is_empty() {
        return source::find(name);
    }
    let as_source =
        |json: &Value| ScenarioSource { name: "built in".to_owned(), text: json.to_string(), imported: None };
    let mut json =
        json!({ "name": "no faults", "cluster": { "settings": { "cluster-node-timeout": "2s" } } });
    let mut common = common.clone();
    common.set.retain(|(path, _)| path.split('.').next() != Some("nemesis"));
    let (calm, _) = scenario(&as_source(&json), &common, program, terminal)?;
    let (options, interrupted) = (Options { keep: Keep::Story, ..Options::seeded(1) }, interrupt::flag());
    let go_on = || !interrupted.load(Ordering::Relaxed);
    let (run, _) = rcsim_runner::run_with_servers(
        &calm,
        &options,
        &servers::for_scenario(servers, &calm)?,
        &go_on,
        &mut (),
    )?;
    if run.expectations.iter().any(|expectation| expectation.held == Some(false)) {
        terminal.warning("the program fails even without faults, so it gets none");
    } else {
        let ended = run.programs.iter().find(|it| it.terminal == HOST).and_then(|it| it.ended);
        add_faults(
            &mut json,
            ended.map_or(calm.until, |end| Span::from_nanos(end.at_ns)),
            &used_masters(&run),
        );
    }
    Ok(as_source(&json))
}

/// The masters that got writes in a run without faults, or else all masters.
fn used_masters(run: &Summary) -> Vec<String> {
    let writes = run.records.iter().filter(|record| matches!(record.event, Event::KeysChanged { .. }));
    let written = BTreeSet::from_iter(writes.filter_map(|record| Some(record.place?.index())));
    let masters = run.nodes.iter().enumerate().filter(|(_, node)| node.master.is_none());
    masters
        .filter(|(index, _)| written.is_empty() || written.contains(index))
        .map(|(_, node)| node.name.clone())
        .collect()
}

/// Adds a nemesis whose faults begin while a program of this duration runs, one at a time.
fn add_faults(scenario: &mut Value, duration: Span, masters: &[String]) {
    // Rounded, so that a small change of the program keeps the faults of each seed.
    let from_us = (1_u64 << (duration.as_nanos() / 2_000).max(1).ilog2()).min(LATEST_FIRST_FAULT_MS * 1_000);
    let further_faults = duration.as_millis() / GAP_MS;
    let to_ms = (2 * from_us).div_ceil(1_000) + further_faults * GAP_MS + FAULT_MS[1];
    let time = |ms| Span::from_millis(ms).to_string();
    scenario["name"] = "faults that the cluster survives".into();
    scenario["until"] = time(to_ms.next_multiple_of(GAP_MS) + GAP_MS).into();
    scenario["nemesis"] = json!({
        "from": Span::from_nanos(from_us * 1_000).to_string(),
        "to": time(to_ms),
        "faults": { "crash": 1, "power-off": 1, "stop": 1, "pause": 1, "partition": 1 },
        "gap": ([GAP_MS; 2].map(time)),
        "length": FAULT_MS.map(time),
        // Few faults must not be wasted on nodes that the program does not use.
        "nodes": if further_faults < 3 { json!(masters) } else { json!("all") },
    });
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
    let (mut common, mut has_foreign_variables) = (common.clone(), false);
    if !program.words.is_empty() {
        rcsim_driver::check_program(&program.words)
            .map_err(|error| CommandError::from_lines(&error.to_string()))?;
        // The user's `--set` can change the program's entry, and a new timeline does not remove it.
        let position =
            common.set.iter().rposition(|(path, _)| path == "timeline").map_or(0, |index| index + 1);
        let replaced = entry_on_host(source).filter(|_| position == 0);
        // A variable such as NODE_OPTIONS can run code too.
        let is_passed = |it: &Variable| it.value.is_none() && program.variables.contains(&it.name);
        has_foreign_variables =
            replaced.as_ref().is_some_and(|(_, variables)| !variables.iter().all(is_passed));
        common.set.splice(position..position, overrides(program, replaced));
    }
    let (scenario, seed) =
        source::with_programs(source, &common, &rcsim_runner::vocabulary(), shown, terminal)?;
    let count = scenario.timeline.iter().filter(|entry| entry.action.kind() == ActionKind::Exec).count();
    if !program.allow_exec && (has_foreign_variables || count > usize::from(!program.words.is_empty())) {
        return Err(not_allowed(&source.name));
    }
    Ok((scenario, seed))
}

/// The error for a file or a folder whose scenario has `exec`.
pub(crate) fn not_allowed(name: &str) -> CommandError {
    CommandError::Message(format!(
        "{name} has \"exec\" entries, which run programs of this machine; if you trust them, give --allow-exec to \
         `rcsim run`, `explore`, `shrink`, `compare` or `explain`"
    ))
}

/// The id and the variables of the first `exec` that a file has for the program's host, as one that rcsim has saved does.
fn entry_on_host(source: &ScenarioSource) -> Option<(String, Vec<Variable>)> {
    let scenario = crate::source::diagnosed(source, &rcsim_runner::vocabulary(), &[]).0?;
    Plan::of(&scenario).iter().find_map(|entry| match &entry.action {
        PlannedAction::Extension(Extension::Exec { terminal, variables, .. }) if terminal == HOST => {
            Some((entry.id.clone(), variables.clone()))
        }
        _ => None,
    })
}

/// The values of `--set` that put the program into the `replaced` entry, or into a new one.
fn overrides(program: &ProgramArguments, replaced: Option<(String, Vec<Variable>)>) -> Vec<(String, String)> {
    let own =
        replaced.iter().flat_map(|(_, variables)| variables).map(|it| (it.name.clone(), json!(it.value)));
    let variables =
        Value::from_iter(own.chain(program.variables.iter().map(|name| (name.clone(), Value::Null))));
    let changes = match replaced {
        Some((id, _)) => vec![(format!("{id}.exec"), json!(program.words)), (format!("{id}.env"), variables)],
        None => vec![(
            "+".to_owned(),
            json!({ "id": HOST, "at": "0s", "exec": program.words, "as": HOST, "env": variables }),
        )],
    };
    changes.into_iter().map(|(path, value)| (format!("timeline.{path}"), value.to_string())).collect()
}
