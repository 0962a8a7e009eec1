//! Finds scenarios: files, standard input, or embedded scenarios.

mod conversion;
mod other_files;

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};

use rcsim_lab::exercise::{self, Answer};
use rcsim_lab::lesson;
use rcsim_scenario::{
    Diagnostic, Diagnostics, PublishedPort, Scenario, ScenarioFiles, Severity, Span, TextRange, Vocabulary,
    code, read_limited,
};

use crate::exit::CommandError;
use crate::input::arguments::{ComposeFileArguments, ScenarioArguments};
use crate::input::placeholders::{self, Placeholders};
use crate::input::{compose, text};
use crate::library;
use crate::output::terminal::Terminal;
use crate::output::used_files;
pub(crate) use conversion::{has_services, of_compose_file, of_fuzzer_file};
pub(crate) use other_files::is_redis_conf;

/// The seed for scenarios without one.
const DEFAULT_SEED: u64 = 1;
/// An error proposes at most this many names.
const MOST_SUGGESTIONS: usize = 3;

/// The text of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ScenarioSource {
    /// Its name in diagnostics and reports.
    pub(crate) name: String,
    pub(crate) text: String,
    /// What became of a file of another format; its text is that of a scenario.
    pub(crate) imported: Option<ImportedFile>,
    /// Values of `--set` that rcsim has chosen for a program. The user's own come after them.
    pub(crate) defaults: Vec<(String, String)>,
    /// Whether the command runs it with server binaries.
    pub(crate) has_binaries: bool,
}

/// What a scenario does not say of the file that it was made of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ImportedFile {
    /// The command that creates the cluster with Docker, if nothing in a compose file does.
    pub(crate) creation: Option<String>,
    /// The conditions that the import assumes and cannot check.
    pub(crate) conditions: Vec<String>,
    pub(crate) is_compose: bool,
    /// The ports of `localhost` that lead to nodes, each after the name of its node.
    pub(crate) local_ports: Vec<(String, PublishedPort)>,
    /// When a program of the command line starts.
    pub(crate) program_start: Span,
    pub(crate) placeholders: Placeholders,
}

impl ScenarioSource {
    /// Whether it is built into the command.
    pub(crate) fn is_embedded(&self) -> bool {
        library::find(&self.name).is_some_and(|embedded| embedded.text == self.text)
    }

    /// The file that it is from, if there is one.
    pub(crate) fn file(&self) -> Option<String> {
        Path::new(&self.name).is_file().then(|| self.name.clone())
    }
}

/// Finds a scenario by name: a file, also without `.json`, `-` for standard input, or an embedded scenario. Without a
/// name, the default scenario. Files are read only once, because a pipe cannot be read again.
pub(crate) fn find(name: Option<&str>) -> Result<ScenarioSource, CommandError> {
    let wanted = name.unwrap_or(library::DEFAULT);
    if wanted == "-" {
        return standard_input();
    }
    let path = Path::new(wanted);
    if name.is_some() && path.exists() && !path.is_dir() {
        return read(path);
    }
    if let Some((name, text)) = exercise::built_in(wanted) {
        return Ok(ScenarioSource {
            name: name.to_owned(),
            text: text.to_owned(),
            imported: None,
            defaults: Vec::new(),
            has_binaries: false,
        });
    }
    if library::find(wanted).is_none() {
        if compose::is_project(path) {
            return Ok(ScenarioSource {
                name: wanted.to_owned(),
                text: String::new(),
                imported: None,
                defaults: Vec::new(),
                has_binaries: false,
            });
        }
        let with_extension = format!("{wanted}.json");
        if Path::new(&with_extension).is_file() {
            return read(Path::new(&with_extension));
        }
    }
    let found = built_in(wanted).filter(|found| !path.is_dir() || found.name == wanted);
    found.map(|found| embedded(found.name)).ok_or_else(|| CommandError::Message(not_found(wanted)))
}

/// The embedded scenario with this name, in any case, and without its folder if that is unambiguous. `hello.json` is
/// not one: whoever types that means a file.
pub(crate) fn built_in(name: &str) -> Option<library::Embedded> {
    let is_meant = |known: &&library::Embedded| {
        [known.name, known.name.rsplit('/').next().unwrap_or_default()]
            .iter()
            .any(|it| it.eq_ignore_ascii_case(name))
    };
    let meant: Vec<&library::Embedded> = library::ALL.iter().filter(is_meant).collect();
    library::find(name).or(if meant.len() == 1 { meant.first().map(|found| **found) } else { None })
}

/// An embedded scenario that the command itself names, even if a file has the same name.
pub(crate) fn embedded(name: &str) -> ScenarioSource {
    let found = library::find(name).expect("the command names only embedded scenarios");
    ScenarioSource {
        name: found.name.to_owned(),
        text: found.text.to_owned(),
        imported: None,
        defaults: Vec::new(),
        has_binaries: false,
    }
}

/// A file, or `-` for standard input.
pub(crate) fn find_file(path: &Path) -> Result<ScenarioSource, CommandError> {
    if path == Path::new("-") { standard_input() } else { read(path) }
}

fn standard_input() -> Result<ScenarioSource, CommandError> {
    used_files::protect_standard_input()?;
    let read = read_limited(std::io::stdin()).map_err(|error| error.to_string());
    let text = read.and_then(|bytes| text::exact(&bytes));
    let text = text.map_err(|error| CommandError::Message(format!("cannot read standard input: {error}")))?;
    Ok(ScenarioSource {
        name: "<stdin>".to_owned(),
        text,
        imported: None,
        defaults: Vec::new(),
        has_binaries: false,
    })
}

/// The name for a command that repeats the run. The pipe of a process substitution, `<(…)`, no longer exists then, so
/// standard input is used instead.
pub(crate) fn to_repeat(name: &str) -> &str {
    if is_passing(name) { "-" } else { name }
}

/// Whether the file is a pipe of this process, such as `/dev/fd/63`.
fn is_passing(name: &str) -> bool {
    ["/dev/fd/", "/proc/self/fd/"].iter().any(|folder| name.starts_with(folder)) || name == "/dev/stdin"
}

/// Reads a file.
pub(crate) fn read(path: &Path) -> Result<ScenarioSource, CommandError> {
    let name = path.display().to_string();
    let name = if is_passing(&name) { "<pipe>".to_owned() } else { name };
    match text_of(path) {
        Ok(text) => used_files::protect(path, "an input").map(|()| ScenarioSource {
            name,
            text,
            imported: None,
            defaults: Vec::new(),
            has_binaries: false,
        }),
        Err(error) => Err(CommandError::Message(format!("cannot read {name}: {error}"))),
    }
}

/// Reads the text of a file, in any encoding that editors use.
fn text_of(path: &Path) -> Result<String, String> {
    if path.is_dir() {
        return Err("it is a folder; name a file in it".to_owned());
    }
    let bytes = File::open(path).and_then(read_limited).map_err(|error| error.to_string())?;
    text::exact(&bytes)
}

/// The error for a file or a folder whose scenario has `exec`.
pub(crate) fn exec_not_allowed(name: &str) -> CommandError {
    CommandError::Message(format!(
        "{name} has \"exec\" entries, which run programs of this machine; if you trust them, give --allow-exec to \
         `rcsim run`, `explore`, `shrink`, `compare` or `explain`"
    ))
}

fn not_found(wanted: &str) -> String {
    if Path::new(wanted).is_dir() {
        return format!("{wanted} is a folder; name one scenario file");
    }
    let similar = wanted.parse().map_or_else(|_| library::resembling(wanted), numbered);
    let hint = match similar.as_slice() {
        [] => "`rcsim list scenarios` lists the built-in scenarios".to_owned(),
        names if names.len() > MOST_SUGGESTIONS => {
            format!(
                "did you mean {}? `rcsim list scenarios` lists all",
                names[..MOST_SUGGESTIONS].join(" or ")
            )
        }
        names => format!("did you mean {}?", names.join(" or ")),
    };
    format!("there is no file {wanted}, and no built-in scenario of that name; {hint}")
}

/// The names of the lesson and of the exercise with this number.
fn numbered(number: u32) -> Vec<&'static str> {
    let lesson = library::ALL.iter().map(|it| it.name).find(|name| lesson::number_of(name) == Some(number));
    lesson.into_iter().chain(exercise::numbered(number)).collect()
}

/// The scenario with the options of the command line applied, and its seed. Prints diagnostics.
pub(crate) fn scenario(
    source: &ScenarioSource,
    arguments: &ScenarioArguments,
    terminal: &Terminal,
) -> Result<(Scenario, u64), CommandError> {
    scenario_with(source, arguments, &rcsim_runner::vocabulary(), terminal)
}

/// The same with another vocabulary.
pub(crate) fn scenario_with(
    source: &ScenarioSource,
    arguments: &ScenarioArguments,
    vocabulary: &Vocabulary<'_>,
    terminal: &Terminal,
) -> Result<(Scenario, u64), CommandError> {
    let (scenario, seed) = without_programs(source, arguments, vocabulary, terminal)?;
    Ok((drawn(scenario, seed), seed))
}

/// If the nemesis draws everything, the scenario of this seed. Commands need the names of its nodes before it runs.
fn drawn(scenario: Scenario, seed: u64) -> Scenario {
    match scenario.draws_everything() {
        true => Scenario { seed: Some(seed), ..rcsim_runner::plan(&scenario, seed) },
        false => scenario,
    }
}

/// Like [`scenario`], but a nemesis that draws everything is kept, so that each seed gets its own scenario.
pub(crate) fn for_many_seeds(
    source: &ScenarioSource,
    arguments: &ScenarioArguments,
    terminal: &Terminal,
) -> Result<(Scenario, u64), CommandError> {
    without_programs(source, arguments, &rcsim_runner::vocabulary(), terminal)
}

/// The JSON pointer and the message of each warning that was printed.
pub(crate) type ShownWarnings = BTreeSet<(String, String)>;

fn without_programs(
    source: &ScenarioSource,
    arguments: &ScenarioArguments,
    vocabulary: &Vocabulary<'_>,
    terminal: &Terminal,
) -> Result<(Scenario, u64), CommandError> {
    let (scenario, seed) = with_programs(source, arguments, vocabulary, &mut ShownWarnings::new(), terminal)?;
    if scenario.runs_programs() { Err(exec_not_allowed(&source.name)) } else { Ok((scenario, seed)) }
}

/// Like [`for_many_seeds`], but the scenario may have `exec`. The caller must check that the user allows it.
pub(crate) fn with_programs(
    source: &ScenarioSource,
    arguments: &ScenarioArguments,
    vocabulary: &Vocabulary<'_>,
    shown: &mut ShownWarnings,
    terminal: &Terminal,
) -> Result<(Scenario, u64), CommandError> {
    let overrides: Vec<(&str, &str)> =
        arguments.set.iter().map(|(path, value)| (path.as_str(), value.as_str())).collect();
    let source = &readable(source.clone(), &arguments.compose, terminal)?;
    let (scenario, mut diagnostics) = diagnosed(source, vocabulary, &overrides);
    diagnostics.retain(|it| {
        it.severity == Severity::Error || shown.insert((it.pointer.clone(), it.message.clone()))
    });
    show(&diagnostics, terminal);
    let mut scenario = scenario.ok_or(CommandError::AlreadyPrinted)?;
    apply_switches(&mut scenario, arguments);
    rcsim_runner::Steering::check(&scenario).map_err(CommandError::Message)?;
    let vocabulary = &Vocabulary { has_binaries: source.has_binaries, ..*vocabulary };
    placeholders::apply(&mut scenario, source, arguments, vocabulary, shown, terminal)?;
    crate::input::secrets::hide(&scenario);
    let seed = arguments.seed.or(scenario.seed).unwrap_or(DEFAULT_SEED);
    Ok((scenario, seed))
}

/// Applies `--without` and `--include-bug`.
pub(crate) fn apply_switches(scenario: &mut Scenario, arguments: &ScenarioArguments) {
    scenario.cluster.without = scenario.cluster.without.union(arguments.without.iter().copied().collect());
    arguments.include_bug.iter().for_each(|name| scenario.include_bug(name));
}

/// Reads a scenario. If rcsim has drawn it, its odd settings and sizes are on purpose, and only what a user has changed
/// gets a warning.
pub(crate) fn diagnosed(
    source: &ScenarioSource,
    vocabulary: &Vocabulary<'_>,
    overrides: &[(&str, &str)],
) -> (Option<Scenario>, Diagnostics) {
    let vocabulary = &Vocabulary { has_binaries: source.has_binaries, ..*vocabulary };
    let files = FilesBeside(Path::new(&source.name).with_file_name(""));
    let (scenario, mut diagnostics) =
        rcsim_scenario::check_with_files(&source.text, &source.name, vocabulary, overrides, Some(&files));
    if let Some(error) = diagnostics.last().filter(|it| it.code == code::SYNTAX)
        && let Some(help) = other_files::help(source)
    {
        error.help(help);
    }
    if let Some(Err(message)) = scenario.as_ref().map(rcsim_runner::Steering::check) {
        let start = diagnostics.text_of(0).find("\"include-bugs\"").unwrap_or(0);
        diagnostics.error(code::UNKNOWN_FINDING, TextRange { source: 0, start, end: start }, message);
        rcsim_scenario::passwords::hide(&mut diagnostics, &[]);
        return (None, diagnostics);
    }
    if scenario.as_ref().is_some_and(|it| !it.timeline.is_empty() && it.has_only_drawn_entries()) {
        let is_drawn = |it: &&Diagnostic| {
            ![code::SLIP, code::STAND_IN].contains(&it.code) && diagnostics.position(it).0 == source.name
        };
        let drawn: Vec<Diagnostic> = diagnostics.iter().filter(is_drawn).cloned().collect();
        diagnostics.retain(|it| !drawn.contains(it));
    }
    (scenario, diagnostics)
}

/// The machine's files, from the folder of a scenario.
struct FilesBeside(PathBuf);

impl ScenarioFiles for FilesBeside {
    fn is_saved(&self, scenario: &str) -> bool {
        rcsim_explore::folder::is_scenario_of_sweep(Path::new(scenario))
    }

    fn read(&self, path: &Path) -> Result<String, String> {
        let path = self.0.join(path);
        let text = text_of(&path)?;
        used_files::protect(&path, "an input").map_err(|_| "this command would also write it".to_owned())?;
        Ok(text)
    }

    fn names(&self, folder: &Path) -> Vec<String> {
        let entries = self.0.join(folder).join(".").read_dir().into_iter().flatten().flatten();
        entries.filter_map(|entry| entry.file_name().into_string().ok()).collect()
    }

    fn identity(&self, path: &Path) -> Option<PathBuf> {
        self.0.join(path).canonicalize().ok().filter(|path| !path.is_dir())
    }
}

/// The scenario as a sweep runs it with this seed. With `swarm`, only some kinds of faults are used.
pub(crate) fn varied(scenario: Scenario, seed: u64, swarm: bool) -> Result<Scenario, CommandError> {
    match swarm {
        true => {
            rcsim_explore::swarmed(&scenario, seed).map_err(|error| CommandError::Message(error.to_string()))
        }
        false => Ok(scenario),
    }
}

/// Converts the source to the text of a scenario if it is a file of another format.
pub(crate) fn readable(
    source: ScenarioSource,
    arguments: &ComposeFileArguments,
    terminal: &Terminal,
) -> Result<ScenarioSource, CommandError> {
    if let Some(answer) = Answer::saved(&source.text) {
        let scenario = answer.and_then(|it| it.to_scenario());
        let scenario = scenario.map_err(|why| CommandError::Message(format!("{}: {why}", source.name)))?;
        return Ok(ScenarioSource { text: scenario.to_json(), ..source });
    }
    let source = match source.imported {
        None => conversion::converted(&source, arguments, terminal).unwrap_or(Ok(source))?,
        Some(_) => source,
    };
    conversion::warn_of_compose_options(&source, arguments, terminal);
    Ok(source)
}

/// Prints diagnostics; warnings only if notes are enabled, or if another release runs than the one that was named.
pub(crate) fn show(diagnostics: &Diagnostics, terminal: &Terminal) {
    let has_stand_in = diagnostics.iter().any(|it| it.code == code::STAND_IN);
    if terminal.level.is_some() || diagnostics.has_errors() || has_stand_in {
        terminal.diagnostics(diagnostics);
    }
    if let Some(error) = diagnostics.iter().find(|it| it.severity == Severity::Error) {
        terminal.note(&format!("`rcsim lookup {}` explains this error code", error.code.id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_not_found_is_answered_with_what_was_probably_meant() {
        assert!(not_found("kill-a-master.json").ends_with("did you mean lessons/kill-a-master?"));
        assert!(not_found("nothing-like-it").contains("rcsim list scenarios"));
        assert!(not_found(env!("CARGO_MANIFEST_DIR")).contains("is a folder"));
    }

    #[test]
    fn a_misspelt_bug_to_include_is_an_error_of_the_file() {
        let text = r#"{ "name": "x", "nemesis": { "faults": "everything" }, "include-bugs": ["tied-sor"] }"#;
        let source = ScenarioSource {
            name: "x".to_owned(),
            text: text.to_owned(),
            imported: None,
            defaults: Vec::new(),
            has_binaries: false,
        };
        let (scenario, errors) = diagnosed(&source, &rcsim_runner::vocabulary(), &[]);
        assert!(scenario.is_none() && errors.to_string().contains("did you mean tied-sort?"), "{errors}");
    }

    #[test]
    fn a_pipe_is_not_there_for_the_next_command() {
        assert_eq!(["/dev/fd/63", "-", "my.json"].map(to_repeat), ["-", "-", "my.json"]);
    }

    #[test]
    fn without_a_name_the_default_scenario_is_meant() {
        assert_eq!(find(None).map(|source| source.name), Ok(library::DEFAULT.to_owned()));
    }
}
