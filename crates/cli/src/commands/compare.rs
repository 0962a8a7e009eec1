//! `rcsim compare`: the same seeds with other settings, versions or server binaries, side by side.

use std::path::Path;

use rcsim_explore::compare::{Compared, Comparison, PageCommands, ResultsFile, Variant};
use rcsim_explore::{EarlierResults, RunConclusion, Seeds, VERSION};
use rcsim_observe::Verdict;
use rcsim_protocol::Version;
use rcsim_protocol::phrases::agreeing;
use rcsim_runner::Servers;
use rcsim_scenario::{Scenario, Span};

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{
    CompareArguments, ExploreFormat, MergeArguments, ServerArguments, ServerChoice, TableFormat,
    listed_values,
};
use crate::input::servers::OpenBinaries;
use crate::input::{program_inputs, programs, source};
use crate::interrupt;
use crate::output::destination::{Destination, OutputKind};
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;
use crate::output::{reproduction, used_files};

/// More combinations than this are a mistake, or take days.
const MOST_VARIANTS: usize = 200;

/// Runs every combination with the same seeds, and prints a table.
pub(crate) fn compare(arguments: &CompareArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let mut arguments = arguments.clone();
    let (whole, servers) = comparison(&mut arguments, terminal)?;
    let arguments = &arguments;
    let seeds = arguments.shard.map_or(Ok(whole.seeds), |shard| whole.seeds.of_shard(shard));
    let comparison = Comparison { seeds: seeds.map_err(|error| because(&error))?, ..whole.clone() };
    arguments.out.iter().try_for_each(|path| used_files::protect(path, "the file of results"))?;
    warn_of_unfit_values(arguments, &whole, terminal);
    let page = Destination::open_if_named(arguments.html.as_deref(), OutputKind::Page)?;
    let (mut file, mut done) = match &arguments.out {
        None => (None, Compared::new()),
        Some(path) => {
            let (file, done) = resume(path, &whole, comparison.seeds, terminal)?;
            (Some(file), done)
        }
    };
    let interrupted = interrupt::flag();
    let earlier = done.clone();
    let mut failure = None;
    let jobs = arguments.parallel.jobs();
    let all = comparison.seeds.count().saturating_mul(comparison.variants.len() as u64);
    let spinner = Spinner::new("comparing", terminal);
    let ran =
        comparison.run(&servers, whole.seeds.first(), jobs, interrupted, &earlier, &mut |run, figures| {
            if let Some(file) = &mut file {
                failure = failure.take().or(file.add(run, &figures).err());
            }
            done.insert(run, figures);
            spinner.update(format!("{} of {all} runs", done.len()));
        });
    drop(spinner);
    if let Err(run) = ran {
        let again = reproduction::of_compared(
            arguments,
            &comparison,
            &servers,
            &comparison.variants[run.variant],
            run.seed,
        );
        return Err(CommandError::from_lines(&format!("{run}\nto repeat it: {again}")));
    }
    if let Some(page) = page {
        let commands = PageCommands {
            again: reproduction::of_comparison(arguments, whole.seeds.first()),
            of_run: &|variant, seed| {
                reproduction::of_compared(arguments, &comparison, &servers, variant, seed)
            },
        };
        page.write(&comparison.page(&done, &commands))?;
    }
    print(&comparison, &done, arguments.format, terminal)?;
    if let Some(error) = failure {
        return Err(because(&error));
    }
    if (done.len() as u64) < all {
        let next = match arguments.out {
            Some(_) => "repeat the same command to resume",
            None => "use --out FILE next time, so that the command can resume",
        };
        terminal.interrupted(&format!("{} of {all} runs are in the table; {next}", done.len()));
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::Done)
}

/// Opens the file of results, and returns the runs that it already has for these seeds.
fn resume(
    path: &Path,
    whole: &Comparison,
    seeds: Seeds,
    terminal: &Terminal,
) -> Result<(ResultsFile, Compared), CommandError> {
    let (mut file, mut done) = ResultsFile::open(path, whole).map_err(|error| because(&error))?;
    if let Some(EarlierResults { version, path, .. }) = file.earlier() {
        terminal.note(&format!(
            "rcsim {version} began this comparison; runs of {VERSION} may differ, so every seed runs again; \
             the old results are in {}",
            path.display()
        ));
    }
    if let Some(variant) = whole.variants.iter().find(|it| it.scenario.runs_programs()) {
        file.follow_program(program_inputs::launcher()).map_err(|error| because(&error))?;
        program_inputs::accept_stored(file.program(), &variant.scenario, path, terminal)?;
    }
    done.retain(|(_, seed), _| seeds.contains(*seed));
    if !done.is_empty() {
        let runs_are = agreeing(done.len(), "run is", "runs are");
        terminal.note(&format!("resuming: {} {runs_are} already in {}", done.len(), path.display()));
    }
    Ok((file, done))
}

/// Merges the files of the parts of a comparison, and prints the table.
pub(crate) fn merge(arguments: &MergeArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let format = match arguments.format {
        ExploreFormat::Human => TableFormat::Human,
        ExploreFormat::Json => TableFormat::Json,
        ExploreFormat::Junit | ExploreFormat::Github => {
            let message = "a comparison has no verdict to report: use --format text or json";
            return Err(CommandError::Message(message.to_owned()));
        }
    };
    let (comparison, done, program) =
        rcsim_explore::compare::merge(&arguments.parts, &arguments.out).map_err(|error| because(&error))?;
    program_inputs::accept_stored(&program, &comparison.variants[0].scenario, &arguments.out, terminal)?;
    print(&comparison, &done, format, terminal)?;
    let all = comparison.seeds.count().saturating_mul(comparison.variants.len() as u64);
    if (done.len() as u64) < all {
        let count = done.len();
        let out = rcsim_report::shell::quoted(&arguments.out.display().to_string());
        terminal.note(&format!(
            "{count} of {all} runs are in the table; to add the rest, run rcsim compare without --shard \
             and with --out {out}"
        ));
        return Ok(Exit::of(RunConclusion::Judged(Verdict::Unknown)));
    }
    Ok(Exit::Done)
}

fn print(
    comparison: &Comparison,
    done: &Compared,
    format: TableFormat,
    terminal: &Terminal,
) -> Result<(), CommandError> {
    match format {
        TableFormat::Json => terminal.exact(&format!("{}\n", comparison.to_json(done)))?,
        TableFormat::Human if terminal.level.is_none() => {
            terminal.result(&comparison.conclusion(done, terminal.report_width()))?
        }
        TableFormat::Human => terminal.result(&comparison.human(done, terminal.report_width()))?,
    }
    Ok(())
}

fn because(error: &dyn std::error::Error) -> CommandError {
    CommandError::Message(error.to_string())
}

/// Every combination of the values that are varied, and the servers of each. The arguments get the options that all
/// combinations need for the same faults, so that the printed commands have them too.
fn comparison(
    arguments: &mut CompareArguments,
    terminal: &Terminal,
) -> Result<(Comparison, Vec<Servers>), CommandError> {
    let text = source::readable(
        programs::find_source(
            Some(&arguments.scenario),
            (&arguments.common, &arguments.servers, &arguments.program),
            terminal,
        )?,
        &arguments.common.compose,
        terminal,
    )?;
    let combinations = combinations(arguments)?;
    let mut first = 1;
    let mut warnings = source::ShownWarnings::new();
    let mut read_all = |arguments: &CompareArguments| {
        let mut scenarios = Vec::new();
        for values in &combinations {
            let (common, chosen) = arguments.of_variant(values);
            check_model_is_used(values, &chosen)?;
            let (scenario, seed) =
                programs::variant(&text, &common, &arguments.program, &mut warnings, terminal)?;
            first = seed;
            scenarios.push((scenario, chosen));
        }
        Ok::<_, CommandError>(scenarios)
    };
    let mut scenarios = read_all(arguments)?;
    if let Some(timeout) = common_timeout(&scenarios) {
        arguments.common.set.push(("nemesis.for-timeout".to_owned(), timeout.to_string()));
        scenarios = read_all(arguments)?;
    }
    let versions: Vec<Version> = scenarios.iter().flat_map(|(it, _)| Servers::versions_in(it)).collect();
    let mut variants = Vec::new();
    let mut servers = Vec::new();
    let mut binaries = OpenBinaries::default();
    for (mut values, (scenario, mut chosen)) in combinations.into_iter().zip(scenarios) {
        // A binary that no variant uses stays, and is refused.
        let own = Servers::versions_in(&scenario);
        let is_for_others = |version: Version| {
            let serves = |all: &[Version]| all.iter().any(|it| version.covers(*it));
            if versions.contains(&version) {
                !own.contains(&version)
            } else {
                serves(&versions) && !serves(&own)
            }
        };
        chosen.choices.retain(|it| {
            !it.nodes.as_deref().and_then(Version::typed_or_stand_in).is_some_and(is_for_others)
        });
        if chosen.choices.is_empty() {
            name_simulated_versions(&mut values);
        }
        binaries = binaries.reopen(&chosen)?;
        servers.push(binaries.servers_for(&scenario)?);
        variants.push(Variant { values, scenario, binaries: binaries.records() });
    }
    let seeds =
        Seeds::new(first, arguments.seeds).map_err(|error| CommandError::Message(error.to_string()))?;
    Ok((
        Comparison {
            variants,
            seeds,
            until: arguments.until,
            known_weaknesses: arguments.known_weaknesses.into(),
        },
        servers,
    ))
}

/// The longest node timeout, if the random faults of each combination would otherwise follow its own.
fn common_timeout(scenarios: &[(Scenario, ServerArguments)]) -> Option<Span> {
    let timeouts_ms = scenarios.iter().map(|(scenario, _)| {
        let nemesis =
            scenario.nemesis.as_ref().filter(|it| it.length.is_none() && it.for_timeout.is_none())?;
        (!scenario.draws_everything()).then(|| nemesis.times(scenario).timeout_ms)
    });
    let timeouts_ms: Vec<u64> = timeouts_ms.collect::<Option<_>>()?;
    let longest_ms = *timeouts_ms.iter().max()?;
    timeouts_ms.iter().any(|ms| *ms != longest_ms).then(|| Span::from_millis(longest_ms))
}

/// Every combination of the values of `--vary`, each as a list of paths with their values.
fn combinations(arguments: &CompareArguments) -> Result<Vec<Vec<(String, String)>>, CommandError> {
    let mut varied: Vec<(String, Vec<String>)> = Vec::new();
    for (path, values) in &arguments.vary {
        let values = listed_values(values);
        match varied.iter_mut().find(|(known, _)| known == path) {
            Some((_, known)) => known.extend(values),
            None => varied.push((path.clone(), values)),
        }
    }
    let count = varied.iter().fold(1_usize, |count, (_, values)| count.saturating_mul(values.len()));
    if count > MOST_VARIANTS {
        let message = format!("{count} combinations are too many: at most {MOST_VARIANTS} are compared");
        return Err(CommandError::Message(message));
    }
    let mut combinations: Vec<Vec<(String, String)>> = vec![Vec::new()];
    for (path, values) in &varied {
        let with = |known: &Vec<(String, String)>, value: &String| {
            known.iter().cloned().chain([(path.clone(), value.clone())]).collect()
        };
        combinations = combinations
            .iter()
            .flat_map(|known| values.iter().map(move |value| with(known, value)))
            .collect();
    }
    Ok(combinations)
}

/// A row must not carry the name of a release of which rcsim knows nothing.
fn name_simulated_versions(values: &mut [(String, String)]) {
    for (_, value) in values.iter_mut().filter(|(path, _)| path.ends_with(".version")) {
        if let Some(version) = Version::without_own_model(value.trim_matches('"')).filter(|it| !it.is_known())
        {
            version.name().clone_into(value);
        }
    }
}

/// Warns of varied values that change nothing, or that make the figures incomparable.
fn warn_of_unfit_values(arguments: &CompareArguments, comparison: &Comparison, terminal: &Terminal) {
    let is_drawn = comparison.variants.iter().map(|it| &it.scenario).all(Scenario::draws_everything);
    for (path, _) in &arguments.vary {
        if arguments.common.set.iter().any(|(other, _)| other == path) {
            terminal.warning(&format!("--set {path} has no effect with --vary {path}"));
        }
        let warning = match path.as_str() {
            "seed" => "has no effect, because all rows run the same seeds; use --seed and --seeds",
            "until" | "end" if arguments.until.is_some() => "has no effect with --until",
            "until" if is_drawn => "has no effect, because the nemesis picks the length of each run",
            "until" => "gives each row another period, so their figures cannot be ranked",
            _ => continue,
        };
        terminal.warning(&format!("--vary {path} {warning}"));
    }
}

/// Refuses the value `model` for nodes that a wider choice would give a binary, because the row would be named wrongly.
fn check_model_is_used(values: &[(String, String)], chosen: &ServerArguments) -> Result<(), CommandError> {
    let width = |choice: &ServerChoice| match choice.nodes.as_deref().map(Version::typed_or_stand_in) {
        None => 2,
        Some(Some(_)) => 1,
        Some(None) => 0,
    };
    for (path, value) in values {
        let Some(model) = ServerChoice::of_varied(path, value).filter(ServerChoice::is_model) else {
            continue;
        };
        let covers = |other: &&ServerChoice| other.nodes == model.nodes || width(other) > width(&model);
        if let Some(other) = chosen.choices.iter().find(covers) {
            return Err(CommandError::Message(format!(
                "--vary {path}=model cannot override --server {} for these nodes; instead name each node \
                 that runs that binary, as in --server n1=PATH",
                other.path
            )));
        }
    }
    Ok(())
}
