//! `rcsim doctor` and `rcsim import nodes`: the diagnosis of a real cluster, and its state as a scenario.

use std::path::Path;

use rcsim_doctor::{COLLECT_SCRIPT, ClusterState, Input, Layout, ShownRepairs, print_report, report_with};
use rcsim_report::Interest;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{DoctorArguments, NodesArguments, TableFormat};
use crate::input::source;
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;

/// The most nodes that a scenario can start from their own files.
const MOST_NODES: usize = 1_000;

/// Prints the diagnosis and the repairs, or the script that collects the input.
pub(crate) fn doctor(arguments: &DoctorArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if arguments.collect {
        terminal.exact(COLLECT_SCRIPT)?;
        return Ok(Exit::Done);
    }
    let mut clusters: Vec<ClusterState> =
        clusters(&arguments.files)?.into_iter().map(ClusterState::named_by_id).collect();
    clusters.iter_mut().for_each(|cluster| cluster.workers = rcsim_explore::ALL_CORES);
    let number = usize::from(arguments.repair.unwrap_or(1));
    let is_json = arguments.format == TableFormat::Json;
    let shows_all = arguments.all || (is_json && arguments.repair.is_none());
    let repairs = if shows_all { ShownRepairs::All } else { ShownRepairs::Only(number) };
    let is_short = matches!(terminal.level, None | Some(Interest::Story));
    let layout = Layout { width: terminal.screen_width(), repairs, is_short };
    // `result` would break a quoted part of a command that is wider than the terminal, and so change the command.
    let print = |text: &str| terminal.exact(&rcsim_report::escape::in_lines(text));
    let spinner = Spinner::new("trying repairs", terminal);
    // With --repair, the answer may turn out to be an error.
    if !is_json && arguments.repair.is_none() {
        let mut results = Vec::new();
        print_report(&clusters, layout, &mut |part| results.push(spinner.beside(|| print(part))));
        results.into_iter().collect::<Result<(), CommandError>>()?;
        return Ok(Exit::Done);
    }

    let (text, count) = if is_json {
        let (object, count) = rcsim_doctor::to_json(&clusters, repairs);
        (format!("{object}\n"), count)
    } else {
        report_with(&clusters, layout)
    };
    drop(spinner);
    if arguments.repair.is_some() && number > count {
        return Err(CommandError::Message(format!(
            "there is no repair {number}: doctor has {} for this input; leave out --repair",
            rcsim_protocol::phrases::counted(count, "repair")
        )));
    }
    if is_json {
        terminal.exact(&text)?;
    } else {
        print(&text)?;
    }
    Ok(Exit::Done)
}

/// Writes a scenario that begins in this state.
pub(crate) fn import(arguments: &NodesArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let out = arguments.out.open()?;
    let cluster = only_cluster(clusters(&arguments.files)?)?;
    let mut scenario = cluster.to_formed_scenario().unwrap_or_else(|| cluster.to_scenario());
    if scenario.cluster.nodes.len() > MOST_NODES {
        let count = scenario.cluster.nodes.len();
        return Err(CommandError::Message(format!(
            "the input lists {count} nodes; at most {MOST_NODES} can be imported, so leave out the lines of dead ones"
        )));
    }
    arguments.zones.apply(&mut scenario.cluster)?;
    cluster.notes().iter().for_each(|note| terminal.note(note));
    match out {
        None => terminal.exact(&scenario.to_json())?,
        Some(out) => out.write_scenario(&scenario.to_json())?,
    }
    Ok(Exit::Done)
}

/// The one cluster of an input.
pub(super) fn only_cluster(mut clusters: Vec<ClusterState>) -> Result<ClusterState, CommandError> {
    match clusters.len() {
        1 => Ok(clusters.remove(0)),
        count => Err(CommandError::Message(format!(
            "the input shows {count} clusters that have no node in common; give one at a time"
        ))),
    }
}

/// The clusters in all files. Each file may hold the output of one node or of several.
fn clusters(files: &[String]) -> Result<Vec<ClusterState>, CommandError> {
    let mut input = Input::default();
    for file in files {
        let source = source::find_file(Path::new(file))?;
        let added = input.add(&source.name, &source.text);
        added.map_err(|error| CommandError::Message(format!("{}: {error}", source.name)))?;
    }
    Ok(ClusterState::all_of(input))
}
