//! `rcsim explore`: runs a scenario with many seeds; `rcsim merge`: merges the parts of a sweep.

use std::error::Error;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rcsim_explore::gate::Builds;
use rcsim_explore::human::SweepInfo;
use rcsim_explore::{
    Control, EarlierResults, Folder, FolderError, Method, NoNemesis, Seeds, SweepDefinition, SweepError,
    SweepStop, Swept, VERSION, human, json,
};
use rcsim_protocol::phrases::counted_with_commas;
use rcsim_report::secrets::outgoing;
use rcsim_report::shell;
use rcsim_runner::Servers;
use rcsim_scenario::{Scenario, Span};

use crate::commands::patch::{self, SweepCoverage};
use crate::commands::{exhaustive, gate};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{
    BuildArguments, ExploreArguments, ExploreFormat, MergeArguments, ServerArguments,
};
use crate::input::placeholders::Placeholders;
use crate::input::servers::OpenBuilds;
use crate::input::{program_inputs, programs, secrets, stored_command};
use crate::interrupt;
use crate::output::progress::{ProgressDisplay, Spinner};
use crate::output::sweep_page::SweepPage;
use crate::output::terminal::{Ansi, Terminal};
use crate::output::{checks, reproduction, used_files};

/// How the results of a sweep, a gate or an exhaustive search are printed.
pub(crate) struct SweepOutput<'a> {
    pub(crate) format: ExploreFormat,
    /// The file of the scenario, to which annotations refer.
    pub(crate) file: Option<String>,
    pub(crate) terminal: &'a Terminal,
}

/// Runs or resumes a sweep, and prints the results.
pub(crate) fn explore(arguments: &ExploreArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if arguments.exhaustive {
        return exhaustive::search(arguments, terminal);
    }
    arguments.out.iter().chain(&arguments.resume).try_for_each(|folder| used_files::protect_sweep(folder))?;
    let binaries = OpenBuilds::open(&arguments.builds())?;
    let mut coverage = SweepCoverage::check(arguments, binaries.measured())?;
    let page = SweepPage::open(arguments.html.as_deref(), arguments.baseline.is_some())?;
    let (description, builds, mut folder) = prepare(arguments, binaries, terminal)?;
    if let Some(folder) = folder.as_mut()
        && description.scenario.runs_programs()
    {
        folder.follow_program(program_inputs::launcher()).map_err(because)?;
        accept_program(folder, &description, terminal)?;
    }
    coverage.begin(folder.as_ref())?;
    let sweep = description.sweep().map_err(because)?;
    let interrupted = interrupt::flag();
    let jobs = arguments.parallel.jobs();
    let budget = arguments.budget.map(|budget| Duration::from_nanos(budget.as_nanos()));
    let control = Control { jobs, budget, interrupted };
    let file = arguments.scenario.clone().filter(|name| Path::new(name).is_file());
    let output = SweepOutput { format: arguments.format, file, terminal };
    if description.is_gate() {
        let mut gated = gate::run(arguments, &description, &builds, &control, folder.as_mut(), terminal)?;
        coverage.finish(&mut gated.swept, folder.as_ref())?;
        return gate::finish(
            &description,
            &gated,
            &arguments.builds(),
            Some(&builds.patched),
            folder,
            &output,
        );
    }
    let servers = builds.patched;
    let mut meter = ProgressDisplay::new(sweep.seeds.count(), terminal);
    let mut swept = match sweep.run(&servers, &control, folder.as_mut(), &mut |progress| meter.show(progress))
    {
        Err(SweepError::Run(run)) => {
            let folder = folder.as_ref().map(Folder::path);
            let again = reproduction::of_seed(&description, &arguments.servers, folder, run.seed);
            return Err(CommandError::from_lines(&format!("{run}\nto repeat it: {again}")));
        }
        swept => swept.map_err(because)?,
    };
    meter.finish(&swept, jobs);
    coverage.finish(&mut swept, folder.as_ref())?;
    let written =
        page.write(&description, &swept, &arguments.servers, Some(&servers), folder.as_ref(), terminal);
    finish(&description, &swept, &arguments.servers, Some(&servers), folder, &output)
        .and_then(|exit| written.map(|()| exit))
}

/// Merges the parts of a sweep, and prints the results.
pub(crate) fn merge(arguments: &MergeArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if rcsim_explore::injections::SearchFolder::file_in(&arguments.parts[0]).exists() {
        return crate::commands::test::merge(arguments, terminal);
    }
    if arguments.expect.is_some() || arguments.fail_on.is_some() {
        return Err(CommandError::Message(
            "--expect and --fail-on are for the folders of `rcsim test`; leave them out".to_owned(),
        ));
    }
    if arguments.parts.first().is_some_and(|part| part.is_file()) {
        if arguments.html.is_some() {
            let message = "--html is for sweeps; for the page of a comparison, merge without it, and then repeat \
                           `rcsim compare` with the merged file as --out and with --html";
            return Err(CommandError::Message(message.to_owned()));
        }
        return crate::commands::compare::merge(arguments, terminal);
    }
    arguments
        .parts
        .iter()
        .chain([&arguments.out])
        .try_for_each(|folder| used_files::protect_sweep(folder))?;
    let (_, first) = Folder::open_to_read(&arguments.parts[0]).map_err(because)?;
    let page = SweepPage::open(arguments.html.as_deref(), first.is_gate())?;
    let servers = ServerArguments { choices: arguments.servers.clone() };
    let mut builds = BuildArguments { servers, baseline: arguments.baseline.clone() };
    match arguments.servers.is_empty() {
        true => builds = BuildArguments::placeholders(&first.binaries, &first.baseline),
        false => check_same_binaries(&arguments.parts[0], &first, &OpenBuilds::open(&builds)?)?,
    }
    let runs_programs = first.scenario.runs_programs();
    if runs_programs {
        for path in &arguments.parts {
            accept_program(&Folder::open_to_read(path).map_err(because)?.0, &first, terminal)?;
        }
    }
    let (mut folder, mut description, mut swept) =
        rcsim_explore::merge(&arguments.parts, &arguments.out).map_err(because)?;
    description.command = stored_command::that_repeats(&description, folder.path());
    patch::merge(&arguments.parts, &folder, &mut swept)?;
    let is_current = description.version == VERSION;
    if !is_current {
        let version = &description.version;
        terminal
            .note(&format!("rcsim {version} made these runs; with {VERSION} the same seeds may give others"));
    }
    let output = SweepOutput { format: arguments.format, file: None, terminal };
    if description.is_gate() {
        let gated = rcsim_explore::gate::merge(&arguments.parts, &mut folder, swept).map_err(because)?;
        return gate::finish(&description, &gated, &builds, None, Some(folder), &output);
    }
    let model = (is_current && description.binaries.is_empty()).then(Servers::default);
    // A merge starts no program, so its page cannot repeat the run of one.
    let for_page = if runs_programs { None } else { model.as_ref() };
    let written = page.write(&description, &swept, &builds.servers, for_page, Some(&folder), terminal);
    finish(&description, &swept, &builds.servers, model.as_ref(), Some(folder), &output)
        .and_then(|exit| written.map(|()| exit))
}

fn accept_program(folder: &Folder, sweep: &SweepDefinition, terminal: &Terminal) -> Result<(), CommandError> {
    program_inputs::accept_stored(
        &folder.program().map_err(because)?,
        &sweep.scenario,
        folder.path(),
        terminal,
    )
}

/// Completes the folder, prints the results, and returns the verdict. `opened` are the servers that can
/// generate the plan of a seed again.
fn finish(
    description: &SweepDefinition,
    swept: &Swept,
    servers: &ServerArguments,
    opened: Option<&Servers>,
    mut folder: Option<Folder>,
    output: &SweepOutput<'_>,
) -> Result<Exit, CommandError> {
    if let Some(folder) = &mut folder {
        let sweep = description.sweep().map_err(because)?;
        let path = folder.path().to_owned();
        let command = |seed| reproduction::of_seed(description, servers, Some(&path), seed);
        let summary = json::to_json(description, swept, &command).to_string();
        folder.finish(&sweep, opened, &summary).map_err(because)?;
    }
    print(description, swept, servers, folder.as_ref(), output)?;
    if swept.stop == SweepStop::Interrupted {
        let resume =
            folder.map(|folder| reproduction::of_resuming(description, folder.path(), &servers.words()));
        return Ok(interrupted(resume, output.terminal));
    }
    Ok(Exit::of(swept.ended()))
}

/// Reports Ctrl-C. `resume` is the command that continues the sweep, if it has a folder.
pub(crate) fn interrupted(resume: Option<String>, terminal: &Terminal) -> Exit {
    terminal.interrupted(&match resume {
        Some(resume) => format!("the finished runs are saved; to resume: {resume}"),
        None => "the report covers the runs that had finished; use --out FOLDER next time, so that the sweep can resume".to_owned(),
    });
    Exit::Interrupted
}

/// The definition of the sweep, its servers, and its folder, which is new or existing.
fn prepare(
    arguments: &ExploreArguments,
    binaries: OpenBuilds,
    terminal: &Terminal,
) -> Result<(SweepDefinition, Builds, Option<Folder>), CommandError> {
    if let Some(path) = &arguments.resume {
        return resume(path, arguments, binaries, terminal);
    }
    let arguments = &mut arguments.clone();
    let source = programs::find_source_with_faults(arguments, terminal)?;
    let (scenario, first) = programs::scenario(&source, &arguments.common, &arguments.program, terminal)?;
    let builds = binaries.builds_for(&scenario)?;
    // Only a program that fails anyway is spared the default faults.
    let is_hopeless = (arguments.scenario_name().is_none() || arguments.program.default_faults)
        && scenario.runs_programs()
        && scenario.nemesis.is_none();
    let seeds = Seeds::new(first, if is_hopeless && arguments.shard.is_none() { 1 } else { arguments.seeds })
        .map_err(because)?;
    let (records, baseline) = binaries.records();
    let description = SweepDefinition {
        version: VERSION.to_owned(),
        command: reproduction::of_one_seed(arguments),
        scenario,
        seeds,
        shard: arguments.shard,
        method: if arguments.swarm { Method::Swarm } else { Method::Plain },
        known_weaknesses: arguments.known_weaknesses.into(),
        requires_judged: arguments.require_judged,
        requires_same: arguments.require_same,
        until_ns: arguments.until.map(Span::as_nanos),
        binaries: records,
        baseline,
    };
    // Check this before the folder is created.
    description.part().map_err(because)?;
    if arguments.swarm && description.scenario.nemesis.is_none() {
        return Err(because(NoNemesis));
    }
    match arguments.out.as_deref().map(|path| Folder::create(path, &description)).transpose() {
        Err(FolderError::Taken(path)) if arguments.resume_if_same => {
            let (_, stored) = Folder::open_to_read(&path).map_err(because)?;
            // An unfinished guided search of an earlier release starts again with plain seeds.
            let is_guided = stored.method == Method::Guided && description.method == Method::Plain;
            let method = if is_guided { Method::Guided } else { description.method };
            let given = SweepDefinition { method, ..description };
            check_same_sweep(&path, &stored, &given)?;
            check_same_binaries(&path, &stored, &binaries)?;
            let (folder, stored) = reopen(&path, Some(&given.scenario), terminal)?;
            // The stored command may name another file, which may have changed, and the stored scenario has no passwords.
            let scenario =
                if secrets::masks_program_of(&given.scenario) { given.scenario } else { stored.scenario };
            Ok((SweepDefinition { command: given.command, scenario, ..stored }, builds, Some(folder)))
        }
        folder => Ok((description, builds, folder.map_err(because)?)),
    }
}

/// The same for `--resume`.
fn resume(
    path: &Path,
    arguments: &ExploreArguments,
    binaries: OpenBuilds,
    terminal: &Terminal,
) -> Result<(SweepDefinition, Builds, Option<Folder>), CommandError> {
    // Check this before the folder is changed.
    let (_, stored) = Folder::open_to_read(path).map_err(because)?;
    check_same_binaries(path, &stored, &binaries)?;
    if stored.scenario.runs_programs() && !arguments.program.allow_exec {
        return Err(crate::input::source::exec_not_allowed(&format!("the sweep in {}", path.display())));
    }
    if secrets::require_passwords(&stored.scenario).is_err() {
        return Err(CommandError::Message(format!(
            "the sweep in {} has not stored the password of its program; repeat the command that began it, and add \
                 --resume-if-same",
            path.display()
        )));
    }
    secrets::hide_passwords(&stored.scenario, &stored.scenario.passwords(), Placeholders::new());
    secrets::hide(&stored.scenario);
    let builds = binaries.builds_for(&stored.scenario)?;
    let (folder, mut description) = reopen(path, None, terminal)?;
    description.command = stored_command::that_repeats(&description, path);
    Ok((description, builds, Some(folder)))
}

/// Opens a sweep to resume it. If it has to begin anew, it takes the `given` scenario.
fn reopen(
    path: &Path,
    given: Option<&Scenario>,
    terminal: &Terminal,
) -> Result<(Folder, SweepDefinition), CommandError> {
    let (folder, description) = Folder::open(path, given).map_err(because)?;
    if let Some(EarlierResults { version, is_guided, path }) = folder.earlier() {
        let why = match is_guided {
            true => "this sweep began with the guided search, which no longer exists, so it starts again with plain seeds".to_owned(),
            false => format!("rcsim {version} began this sweep; runs of {VERSION} may differ, so every seed runs again"),
        };
        terminal.note(&format!("{why}; the old results are in {}", path.display()));
    }
    Ok((folder, description))
}

/// Refuses to resume a sweep that makes other runs than the command asks for.
fn check_same_sweep(
    folder: &Path,
    stored: &SweepDefinition,
    given: &SweepDefinition,
) -> Result<(), CommandError> {
    // The texts may differ in their line breaks, because a mask is shorter than its password.
    let as_stored = |scenario: &Scenario| {
        let text = scenario.to_json();
        serde_json::from_str::<serde_json::Value>(&outgoing::definition(&text))
            .expect("it is written as JSON")
    };
    // Another version may have read the same file with other defaults. Its results are moved aside, and not continued.
    let has_other_scenario =
        stored.version == given.version && as_stored(&stored.scenario) != as_stored(&given.scenario);
    let parts = [
        (has_other_scenario, "the scenario"),
        (stored.seeds != given.seeds, "the seeds"),
        (stored.shard != given.shard, "--shard"),
        (stored.method != given.method, "--swarm"),
        (stored.known_weaknesses != given.known_weaknesses, "--known-weaknesses"),
        (stored.requires_judged != given.requires_judged, "--require-judged"),
        (stored.requires_same != given.requires_same, "--require-same"),
        (stored.until_ns != given.until_ns, "--until"),
    ];
    let different: Vec<&str> = parts.iter().filter(|(differs, _)| *differs).map(|(_, name)| *name).collect();
    if different.is_empty() {
        return Ok(());
    }
    Err(CommandError::Message(format!(
        "the sweep in {} (scenario \"{}\", {}) differs from this command in {}; choose another folder, or remove this one",
        folder.display(),
        stored.scenario.name,
        counted_with_commas(stored.seeds.count(), "seed"),
        different.join(" and ")
    )))
}

/// Refuses other servers than those that made the results in a folder.
fn check_same_binaries(
    folder: &Path,
    stored: &SweepDefinition,
    given: &OpenBuilds,
) -> Result<(), CommandError> {
    let (binaries, baseline) = given.records();
    if (&binaries, &baseline) == (&stored.binaries, &stored.baseline) {
        return Ok(());
    }
    let next_step = match BuildArguments::placeholders(&stored.binaries, &stored.baseline).words() {
        words if words.is_empty() => "leave out --server".to_owned(),
        words => format!("give {}", shell::command(&words)),
    };
    let given = SweepDefinition { binaries, baseline, ..stored.clone() }.servers_in_words();
    let folder = folder.display();
    let stored = stored.servers_in_words();
    Err(CommandError::Message(format!(
        "the sweep in {folder} was made with {stored}, and this command has {given}; {next_step}, or start a new sweep"
    )))
}

fn print(
    description: &SweepDefinition,
    swept: &Swept,
    servers: &ServerArguments,
    folder: Option<&Folder>,
    output: &SweepOutput<'_>,
) -> Result<(), CommandError> {
    let SweepOutput { format, ref file, terminal } = *output;
    let command = |seed| reproduction::of_seed(description, servers, folder.map(Folder::path), seed);
    if let Some(folder) = folder {
        terminal.note(&format!("results and failing scenarios are in {}", folder.path().display()));
    }
    let again = match folder {
        Some(folder) if swept.stop != SweepStop::Complete => {
            reproduction::of_resuming(description, folder.path(), &servers.words())
        }
        _ => reproduction::of_sweep(description, &servers.words()),
    };
    let width = if format == ExploreFormat::Human { terminal.report_width() } else { usize::MAX };
    let go_on = || !interrupt::flag().load(Ordering::Relaxed);
    // Another version may give other runs.
    let shows_cause =
        format == ExploreFormat::Human && terminal.level.is_some() && description.version == VERSION;
    let causes = match shows_cause && go_on() {
        true => Spinner::during("searching for causes", terminal, || {
            human::cause_rows(description, swept, false, &go_on)
        }),
        false => Vec::new(),
    };
    let about = SweepInfo { command: &command, again, width, causes: &causes };
    match format {
        ExploreFormat::Json => terminal.exact(&format!("{}\n", json::to_json(description, swept, &command))),
        ExploreFormat::Human => {
            terminal.result(&human::human(description, swept, &about, terminal.level, &Ansi))
        }
        ExploreFormat::Junit | ExploreFormat::Github => {
            let summary = human::check_summary(description, swept, &about);
            let mut checks = checks::of_sweep(description, swept, &command, file.clone(), summary);
            let is_junit = format == ExploreFormat::Junit;
            let unjudged = swept.tally.judgements.unjudged().into_iter();
            checks.extend(
                unjudged.map(|(ids, runs)| checks::skipped(ids, file.clone(), format!("not judged {runs}"))),
            );
            checks.extend(checks::of_patch(swept));
            terminal.exact(&checks::written(is_junit, &description.scenario.name, &checks))
        }
    }
}

pub(crate) fn because(error: impl Error) -> CommandError {
    CommandError::Message(error.to_string())
}
