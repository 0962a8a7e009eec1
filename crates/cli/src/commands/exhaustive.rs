//! `rcsim explore --exhaustive`: goes through the orders of one election.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rcsim_explore::{Control, Exhaustive, Searched, Signature, SweepStop};
use rcsim_report::checks::CheckSummary;
use rcsim_report::{Plain, shell};
use rcsim_scenario::Scenario;

use crate::commands::explore::SweepOutput;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{ExploreArguments, ExploreFormat};
use crate::input::source;
use crate::interrupt;
use crate::output::checks;
use crate::output::destination::{Destination, OutputKind};
use crate::output::progress::Spinner;
use crate::output::terminal::{Ansi, Terminal};

/// Searches, and prints what was found.
pub(crate) fn search(arguments: &ExploreArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    check_arguments(arguments)?;
    let source = source::find(arguments.scenario.as_deref())?;
    let (scenario, seed) = source::scenario(&source, &arguments.common, terminal)?;
    let name = scenario.name.clone();
    if let Some(folder) = &arguments.out {
        make_empty_folder(folder)?;
    }
    let search = Exhaustive {
        // The faults of a nemesis become entries, so that each run is a complete scenario.
        scenario: rcsim_runner::plan(&Scenario { seed: Some(seed), ..scenario }, seed),
        known_weaknesses: arguments.known_weaknesses.into(),
        requires_judged: arguments.require_judged,
        runs: arguments.runs,
        depth: arguments.depth,
    };
    let control = Control {
        jobs: arguments.parallel.jobs(),
        budget: arguments.budget.map(|budget| Duration::from_nanos(budget.as_nanos())),
        interrupted: interrupt::flag(),
    };
    let pulse = Spinner::new("trying the message orders", terminal);
    let searched = search.run(&control, &mut |done, left| {
        pulse.update(format!("{done} runs done, {left} left so far"));
    });
    drop(pulse);
    let searched = searched.map_err(|error| CommandError::Message(error.to_string()))?;
    let files = match &arguments.out {
        Some(folder) => write(&searched, folder)?,
        None => BTreeMap::new(),
    };
    print(
        &searched,
        &name,
        &files,
        &SweepOutput { format: arguments.format, file: source.file(), terminal },
    )?;
    if searched.stop == SweepStop::Interrupted {
        terminal.interrupted("the report covers the runs that had finished");
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::of(searched.gravest))
}

/// Refuses the options that an exhaustive search cannot follow.
fn check_arguments(arguments: &ExploreArguments) -> Result<(), CommandError> {
    if !arguments.servers.choices.is_empty() {
        let why = "--exhaustive cannot run server binaries, because it delays single timers inside a node; leave out \
                   --server, or search with --seeds instead";
        return Err(CommandError::Message(why.to_owned()));
    }
    if arguments.scenario.is_none() && arguments.common.compose.files.is_empty() {
        let why = "--exhaustive needs a scenario with an election, such as library/two-candidates-three-voters; \
                   `rcsim model-check` searches without one";
        return Err(CommandError::Message(why.to_owned()));
    }
    Ok(())
}

/// Prints the report. `files` has the saved scenario of each finding.
fn print(
    searched: &Searched,
    name: &str,
    files: &BTreeMap<Signature, PathBuf>,
    output: &SweepOutput<'_>,
) -> Result<(), CommandError> {
    let SweepOutput { format, terminal, .. } = *output;
    let command = |signature: &Signature| {
        Some(shell::command(&["rcsim", "run", &files.get(signature)?.display().to_string()]))
    };
    match format {
        ExploreFormat::Json => terminal.exact(&format!("{}\n", searched.to_json(name)))?,
        ExploreFormat::Human => {
            terminal.result(&searched.human(name, &command, &Ansi))?;
            if files.is_empty() && !searched.findings.is_empty() {
                terminal.note("add --out FOLDER to save the simplest run of each finding as a scenario");
            }
        }
        ExploreFormat::Junit | ExploreFormat::Github => {
            let gravest = searched.gravest;
            let verdict = (gravest.exit_code() != 0).then(|| gravest.name());
            let line = searched.verdict(&Plain);
            let summary = CheckSummary {
                answer: vec![line.clone()],
                line,
                has_concerns: searched.unjudged.is_some(),
                report: searched.human(name, &command, &Plain),
            };
            let check = checks::of_run("every order".to_owned(), output.file.clone(), verdict, summary);
            let is_junit = format == ExploreFormat::Junit;
            terminal.exact(&checks::written(is_junit, name, &[check]))?;
        }
    }
    Ok(())
}

pub(crate) fn make_empty_folder(folder: &Path) -> Result<(), CommandError> {
    let made = fs::create_dir_all(folder).and_then(|()| fs::read_dir(folder));
    let problem = match made.map(|mut files| files.next().is_none()) {
        Ok(true) => return Ok(()),
        Ok(false) => "it is not empty; choose another folder".to_owned(),
        Err(error) => error.to_string(),
    };
    Err(CommandError::Message(format!("cannot write to the folder {}: {problem}", folder.display())))
}

/// Writes the shortest run for each finding, and returns the files.
fn write(searched: &Searched, folder: &Path) -> Result<BTreeMap<Signature, PathBuf>, CommandError> {
    let mut files = BTreeMap::new();
    for shortest in &searched.findings {
        let signature = &shortest.found.signature;
        let name = match signature.weakness() {
            Some(weakness) => format!("{}-as-{weakness}", signature.id),
            None => signature.id.clone(),
        };
        let paths = (1..).map(|number| match number {
            1 => folder.join(format!("{name}.json")),
            _ => folder.join(format!("{name}-{number}.json")),
        });
        let path = paths.into_iter().find(|path| !path.exists()).expect("there is always another number");
        Destination::open(&path, OutputKind::New)?.write_scenario(&shortest.scenario.to_json())?;
        files.insert(signature.clone(), path);
    }
    Ok(files)
}
