//! `rcsim explore`: runs a scenario with many seeds; `rcsim merge`: merges the parts of a sweep.

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use rcsim_explore::human::SweepInfo;
use rcsim_explore::{
    Control, EarlierResults, Folder, Method, NoNemesis, Seeds, SweepDefinition, SweepStop, Swept, VERSION,
    human, json,
};
use rcsim_report::{Plain, shell};

use crate::arguments::{ExploreArguments, ExploreFormat, MergeArguments};
use crate::exit::{CommandError, Exit};
use crate::progress::ProgressDisplay;
use crate::terminal::{Ansi, Terminal};
use crate::{checks, exhaustive, interrupt, reproduction, source};

/// Runs or resumes a sweep, and prints the results.
pub(crate) fn explore(arguments: &ExploreArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if arguments.exhaustive {
        return exhaustive::search(arguments, terminal);
    }
    let (description, mut folder) = prepare(arguments, terminal)?;
    let sweep = description.sweep().map_err(because)?;
    let interrupted = interrupt::flag();
    let jobs = arguments.parallel.jobs();
    let budget = arguments.budget.map(|budget| Duration::from_nanos(budget.as_nanos()));
    let control = Control { jobs, budget, interrupted };
    let mut meter = ProgressDisplay::new(sweep.seeds.count(), terminal);
    let swept =
        sweep.run(&control, folder.as_mut(), &mut |progress| meter.show(progress)).map_err(because)?;
    meter.finish(&swept, jobs);
    let file = arguments.scenario.clone().filter(|name| Path::new(name).is_file());
    finish((&description, &swept), folder, (arguments.format, file), terminal)
}

/// Merges the parts of a sweep, and prints the results.
pub(crate) fn merge(arguments: &MergeArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if arguments.parts.first().is_some_and(|part| part.is_file()) {
        return crate::compare::merge(arguments, terminal);
    }
    let (folder, description, swept) =
        rcsim_explore::merge(&arguments.parts, &arguments.out).map_err(because)?;
    finish((&description, &swept), Some(folder), (arguments.format, None), terminal)
}

/// Completes the folder, prints the results, and returns the verdict. Annotations are about the file.
fn finish(
    (description, swept): (&SweepDefinition, &Swept),
    mut folder: Option<Folder>,
    (format, file): (ExploreFormat, Option<String>),
    terminal: &Terminal,
) -> Result<Exit, CommandError> {
    if let Some(folder) = &mut folder {
        let sweep = description.sweep().map_err(because)?;
        let path = folder.path().to_owned();
        let command = |seed| reproduction::of_seed(description, Some(&path), seed);
        let summary = json::to_json(description, swept, &command).to_string();
        let mut scenario_of = |seed| swept.grown.get(&seed).cloned().unwrap_or_else(|| sweep.resolved(seed));
        folder.finish(&mut scenario_of, &summary).map_err(because)?;
    }
    print((format, file), description, swept, folder.as_ref(), terminal)?;
    if swept.stop == SweepStop::Interrupted {
        terminal.interrupted(&match &folder {
            Some(folder) => {
                let path = folder.path().display().to_string();
                let again = shell::command(&["rcsim", "explore", "--resume", &path]);
                format!("every finished run is kept; to go on: {again}")
            }
            None => "the report has every finished run; with --out FOLDER the sweep could go on".to_owned(),
        });
    }
    Ok(if swept.stop == SweepStop::Interrupted { Exit::Interrupted } else { Exit::of(swept.ended()) })
}

/// The definition of the sweep and its folder, which is new or existing.
fn prepare(
    arguments: &ExploreArguments,
    terminal: &Terminal,
) -> Result<(SweepDefinition, Option<Folder>), CommandError> {
    if let Some(path) = &arguments.resume {
        let (folder, description) = Folder::open(path).map_err(because)?;
        if let Some(EarlierResults { version, path }) = folder.earlier() {
            terminal.note(&format!(
                "rcsim {version} began this sweep; runs of {VERSION} may differ, so every seed runs again; the old results are in {}",
                path.display()
            ));
        }
        return Ok((description, Some(folder)));
    }
    let source = source::find(arguments.scenario.as_deref())?;
    let (scenario, first) = source::scenario(&source, &arguments.common, terminal)?;
    let seeds = Seeds::new(first, arguments.seeds).map_err(because)?;
    let description = SweepDefinition {
        version: VERSION.to_owned(),
        command: reproduction::of_one_seed(arguments),
        scenario,
        seeds,
        shard: arguments.shard,
        method: match (arguments.swarm, arguments.guided) {
            (true, _) => Method::Swarm,
            (_, true) => Method::Guided,
            _ => Method::Plain,
        },
        known_weaknesses: arguments.known_weaknesses.into(),
    };
    // Check this before the folder is created.
    description.part().map_err(because)?;
    if description.method != Method::Plain && description.scenario.nemesis.is_none() {
        return Err(because(NoNemesis));
    }
    let folder = arguments.out.as_deref().map(|path| Folder::create(path, &description)).transpose();
    Ok((description, folder.map_err(because)?))
}

fn print(
    (format, file): (ExploreFormat, Option<String>),
    description: &SweepDefinition,
    swept: &Swept,
    folder: Option<&Folder>,
    terminal: &Terminal,
) -> Result<(), CommandError> {
    let command = |seed| reproduction::of_seed(description, folder.map(Folder::path), seed);
    if let Some(folder) = folder {
        terminal.note(&format!("results and failing scenarios are in {}", folder.path().display()));
    }
    let again = match folder {
        Some(folder) if swept.stop != SweepStop::Complete => {
            let path = folder.path().display().to_string();
            shell::command(&["rcsim", "explore", "--resume", &path])
        }
        _ => reproduction::of_sweep(description),
    };
    let about = SweepInfo { command: &command, again };
    match format {
        ExploreFormat::Json => terminal.exact(&format!("{}\n", json::to_json(description, swept, &command))),
        ExploreFormat::Human => {
            terminal.result(&human::human(description, swept, &about, terminal.level, &Ansi))
        }
        ExploreFormat::Junit | ExploreFormat::Github => {
            let report = human::human(description, swept, &about, None, &Plain);
            let checks = checks::of_sweep((description, swept), &command, file, &report);
            let is_junit = format == ExploreFormat::Junit;
            terminal.exact(&checks::written(is_junit, &description.scenario.name, &checks))
        }
    }
}

fn because(error: impl Error) -> CommandError {
    CommandError::Message(error.to_string())
}
