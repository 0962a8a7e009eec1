//! Compose projects on the user's machine: which files a command line means, and access to them.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use rcsim_import::compose::{ComposeOptions, ComposeProject, Imported, MAIN_FILES, Surroundings};
use rcsim_report::shell;
use rcsim_scenario::Diagnostics;

use crate::input::arguments::{CliCommand, ComposeFileArguments, ImportKind, listed_values};
use crate::output::used_files;

/// Maximum size of a file that a project names or mounts, in MiB.
const LARGEST_MIB: u64 = 4;

/// Fills in the scenario of a command that names its compose files only with `-f` or `COMPOSE_FILE`.
pub(crate) fn complete(command: &mut CliCommand) {
    record_password_uses(command);
    let (scenario, compose) = match command {
        CliCommand::Run(run) if run.scenario.is_none() && run.common.compose.files.is_empty() => {
            return run.scenario =
                (has_file_variable() && run.program.words.is_empty()).then(|| ".".to_owned());
        }
        CliCommand::Run(run) => (&mut run.scenario, &mut run.common.compose),
        CliCommand::Explore(explore) => (&mut explore.scenario, &mut explore.common.compose),
        CliCommand::Test(test) => (&mut test.scenario, &mut test.common.compose),
        CliCommand::Lab(lab) => (&mut lab.scenario, &mut lab.common.compose),
        CliCommand::Serve(serve) => (&mut serve.scenario, &mut serve.common.compose),
        CliCommand::Import { what: ImportKind::Compose(import) } => (&mut import.file, &mut import.compose),
        _ => return,
    };
    if scenario.is_none() {
        *scenario = compose.files.first().cloned();
        // A single file stays, because with `-f` its override file is not read.
        if compose.files.len() > 1 {
            compose.files.remove(0);
        }
    }
}

/// Tells the import which passwords the rest of the command needs as they are.
fn record_password_uses(command: &mut CliCommand) {
    let needs_passwords = matches!(command, CliCommand::Serve(_) | CliCommand::Cli(_));
    let mut changes = Vec::new();
    let common = match command {
        CliCommand::Run(arguments) => &mut arguments.common,
        CliCommand::Explore(arguments) => &mut arguments.common,
        CliCommand::Test(arguments) => {
            arguments.common.compose.real_time_variables =
                arguments.real_time.then(|| arguments.program.variables.clone());
            &mut arguments.common
        }
        CliCommand::Shrink(arguments) => &mut arguments.common,
        CliCommand::Pin(arguments) => &mut arguments.common,
        CliCommand::Explain(arguments) => &mut arguments.common,
        CliCommand::Diff(arguments) => {
            changes.extend(arguments.other_set.iter().map(|(path, value)| format!("{path}={value}")));
            &mut arguments.common
        }
        CliCommand::Lab(arguments) => &mut arguments.common,
        CliCommand::Serve(arguments) => &mut arguments.common,
        CliCommand::Plan(arguments) => &mut arguments.common,
        CliCommand::Cli(arguments) => &mut arguments.common,
        CliCommand::Compare(arguments) => {
            for (path, values) in &arguments.vary {
                changes.extend(listed_values(values).iter().map(|value| format!("{path}={value}")));
            }
            &mut arguments.common
        }
        _ => return,
    };
    changes.extend(common.set.iter().map(|(path, value)| format!("{path}={value}")));
    common.compose.needs_passwords = needs_passwords;
    common.compose.changes = changes;
}

/// Whether `docker compose up` would find a project in this folder.
pub(crate) fn is_project(folder: &Path) -> bool {
    let names_files =
        || fs::read_to_string(folder.join(".env")).is_ok_and(|text| text.contains("COMPOSE_FILE"));
    folder.is_dir()
        && (MAIN_FILES.iter().any(|name| folder.join(name).exists()) || has_file_variable() || names_files())
}

fn has_file_variable() -> bool {
    std::env::var_os("COMPOSE_FILE").is_some_and(|files| !files.is_empty())
}

/// Imports the project of a file or a folder, with the files of `-f`.
pub(crate) fn import(
    name: &String,
    text: &str,
    arguments: &ComposeFileArguments,
) -> (Option<Imported>, Diagnostics) {
    let named = Path::new(name);
    let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let folder = if named.is_dir() { named } else { named.parent().unwrap_or(named) };
    let folder = absolute(&folder.join("."));
    let first = Some(name).filter(|name| !named.is_dir() && arguments.files.first() != Some(name));
    let files = first.into_iter().chain(&arguments.files);
    let project = if !arguments.files.is_empty() {
        let files = files.clone();
        ComposeProject::of_files(
            files.map(|file| absolute(Path::new(file)).to_string_lossy().into_owned()).collect(),
        )
    } else if named.is_dir() {
        ComposeProject::default()
    } else {
        ComposeProject::of_file(&with_slashes(named), text)
    };
    let options = ComposeOptions {
        profiles: arguments.profile.clone(),
        create: arguments.create,
        cluster: arguments.cluster.clone(),
        has_standalone_servers: arguments.needs_standalone_servers,
    };
    let project = if arguments.has_real_passwords() { project.with_real_passwords() } else { project };
    let (mut imported, diagnostics) =
        project.with_changes(arguments.changes.clone()).import(&ComposeFolder(folder), &options);
    if let Some(creation) = imported.as_mut().and_then(|it| it.creation.as_mut())
        && !arguments.files.is_empty()
    {
        let options: String = files.map(|file| format!(" -f {}", shell::quoted(file))).collect();
        *creation = creation.replace("docker compose exec", &format!("docker compose{options} exec"));
    }
    (imported, diagnostics)
}

fn with_slashes(path: &Path) -> String {
    path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/")
}

/// The folder of a compose file, with the environment of this process.
struct ComposeFolder(PathBuf);

impl Surroundings for ComposeFolder {
    fn read(&self, path: &str) -> Result<String, String> {
        let path = self.0.join(path);
        let kind = fs::metadata(&path).map_err(|error| error.to_string())?;
        // Reading a pipe or a device may never end.
        if !kind.is_file() && path != Path::new("/dev/null") {
            return Err(if kind.is_dir() { "it is a folder" } else { "it is not a regular file" }.to_owned());
        }
        used_files::protect(&path, "a file of the compose project")
            .map_err(|_| "it is also an output of this command; choose another name for the output")?;
        let mut bytes = Vec::new();
        let read =
            File::open(path).and_then(|file| file.take((LARGEST_MIB << 20) + 1).read_to_end(&mut bytes));
        if read.map_err(|error| error.to_string())? as u64 > LARGEST_MIB << 20 {
            return Err(format!("it is too large: the limit is {LARGEST_MIB} MiB"));
        }
        // Other encodings are accepted, because invalid characters in comments do no harm.
        match String::from_utf8_lossy(&bytes) {
            text if text.contains('\0') => {
                Err("it is not UTF-8, which programs in containers expect; save it as UTF-8".to_owned())
            }
            text => Ok(text.into_owned()),
        }
    }

    fn exists(&self, path: &str) -> bool {
        self.0.join(path).exists()
    }

    #[cfg(unix)]
    fn is_executable(&self, path: &str) -> bool {
        use std::os::unix::fs::PermissionsExt;
        fs::metadata(self.0.join(path)).is_ok_and(|file| file.permissions().mode() & 0o111 != 0)
    }

    fn folder(&self) -> Option<String> {
        Some(with_slashes(&self.0).trim_end_matches('/').to_owned())
    }

    fn link(&self, path: &str) -> Option<String> {
        fs::read_link(self.0.join(path)).ok().map(|target| with_slashes(&target))
    }

    fn list(&self, path: &str) -> Option<Vec<String>> {
        let entries = fs::read_dir(self.0.join(path)).ok()?;
        Some(entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok()).collect())
    }

    fn variable(&self, name: &str) -> Option<String> {
        std::env::var(name).ok()
    }
}
