//! Finds the file of a user's program, and starts it with a small environment.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{self, Path, PathBuf};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{env, fmt};

use rcsim_process_api::{
    BinaryError, BinaryProcess, Dependency, HostFiles, Invocation, Launch, Launcher, LeftFiles,
    OutputWatcher, Reporters, Tuning,
};

use super::branches::Trunks;
use super::dependencies::Project;
use super::executable::Executable;
use super::kernel::{TEMPORARY_DIRECTORY, USER_NAME};
use super::machine_files::{MachineFiles, lock};
use super::runnable;
use super::server::Server;
use crate::needs_serve;

/// The variables that a program inherits, because its runtime finds code with them.
const SEARCH_PATHS: [&str; 14] = [
    "CLASSPATH",
    "GEM_HOME",
    "GEM_PATH",
    "HOME",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "NODENV_VERSION",
    "NODE_PATH",
    "PYENV_VERSION",
    "PYTHONHOME",
    "PYTHONPATH",
    "PYTHONUSERBASE",
    "RBENV_VERSION",
    "VIRTUAL_ENV",
];

const DEFAULT_VARIABLES: [(&str, &str); 7] = [
    // Go would interrupt threads between system calls, and ask name servers itself.
    ("GODEBUG", "asyncpreemptoff=1,netdns=cgo"),
    ("LANG", "C.UTF-8"),
    // Nothing that is written outlives the process.
    ("PYTHONDONTWRITEBYTECODE", "1"),
    // Each line gets its own time in the story, and a crash loses none.
    ("PYTHONUNBUFFERED", "1"),
    ("TMPDIR", TEMPORARY_DIRECTORY),
    ("USER", USER_NAME),
    // npm would ask its registry for a newer release of itself.
    ("npm_config_update_notifier", "false"),
];

/// Linux follows this many `#!` lines, and reads this many bytes of each.
pub(super) const MOST_INTERPRETERS: usize = 4;
pub(super) const LONGEST_FIRST_LINE: u64 = 256;
/// PATH is padded to a multiple of this many bytes.
const PATH_ROOM: usize = 2048;

#[derive(Clone, Default)]
pub(crate) struct Programs {
    files: Arc<MachineFiles>,
    /// The file that each name of a program or an interpreter first stood for.
    commands: Arc<Mutex<BTreeMap<String, PathBuf>>>,
    collector: Arc<Mutex<Option<Sender<LeftFiles>>>>,
    trunks: Option<Arc<Trunks>>,
    watcher: Option<OutputWatcher>,
    reporters: Option<Arc<Reporters>>,
}

/// What a user's program needs beyond its [`Launch`].
#[derive(Clone)]
pub(super) struct Surroundings {
    /// The path of the executable, without links.
    pub(super) executable: String,
    pub(super) directory: String,
    pub(super) variables: BTreeMap<String, OsString>,
    pub(super) files: Arc<MachineFiles>,
    /// The disk that an earlier program has left for this one.
    pub(super) earlier_files: Option<Arc<dyn HostFiles>>,
    pub(super) reporters: Option<Arc<Reporters>>,
    commands: Arc<Mutex<BTreeMap<String, PathBuf>>>,
}

impl Surroundings {
    /// Notes a subprocess that was found in PATH, because another PATH may lead to another file.
    pub(super) fn note_command(&self, path: &str) {
        let name = path.rsplit('/').next().unwrap_or_default();
        if search(name).is_ok_and(|found| found == Path::new(path)) {
            lock(&self.commands).entry(name.to_owned()).or_insert_with(|| path.into());
        }
    }
}

/// A command line whose program is no script.
struct Command {
    executable: Executable,
    /// Absolute, but with its links, by which Python finds a virtual environment.
    path: PathBuf,
    arguments: Vec<String>,
    /// The scripts that have led to the program, and the program: each name with its file.
    chain: Vec<(String, PathBuf)>,
}

fn environment(given: Vec<(String, Option<String>)>) -> Result<BTreeMap<String, OsString>, BinaryError> {
    let mut all = BTreeMap::new();
    all.extend(DEFAULT_VARIABLES.map(|(name, value)| (name.to_owned(), value.into())));
    all.extend(SEARCH_PATHS.iter().filter_map(|&name| Some((name.to_owned(), env::var_os(name)?))));
    // The length of PATH differs between terminals, and would move the program's heap.
    let mut path = env::var_os("PATH").unwrap_or_else(|| "/usr/local/bin:/usr/bin:/bin".into());
    path.push(":/rcsim-padding");
    path.push("/".repeat(path.len().next_multiple_of(PATH_ROOM) - path.len()));
    all.insert("PATH".to_owned(), path);
    for (name, value) in given {
        let value = value.map(OsString::from).or_else(|| env::var_os(&name)).ok_or_else(|| {
            BinaryError::Unsupported(format!(
                "the program inherits the variable {name}, which is not set; export it"
            ))
        })?;
        all.insert(name, value);
    }
    match runnable::LOADER_HOOKS.into_iter().find(|name| all.contains_key(*name)) {
        Some(name) => Err(needs_serve(&format!(
            "the program cannot have {name}, because rcsim must load its own library first"
        ))),
        None => Ok(all),
    }
}

impl Programs {
    pub(super) fn start_anew(&self, invocation: Invocation) -> Result<Server, BinaryError> {
        let Invocation { host_name, ip, words, variables, seed, keeps_inputs, files: earlier_files } =
            invocation;
        let Command { executable, path, arguments, chain } = Command::find(&words)?;
        for (name, file) in chain {
            self.files.note_loaded(&without_links(&file)?);
            lock(&self.commands).entry(name).or_insert(file);
        }
        let mut surroundings = Surroundings {
            executable: without_links(&path)?,
            directory: without_links(Path::new("."))?,
            variables: environment(variables)?,
            files: Arc::clone(&self.files),
            earlier_files,
            reporters: self.reporters.clone(),
            commands: Arc::clone(&self.commands),
        };
        surroundings.load_reporter(&arguments);
        let launch = Launch {
            host_name,
            ip,
            arguments,
            seed,
            tuning: Tuning::default(),
            keeps_inputs,
            reports_steps: false,
        };
        Server::start_in(Some(surroundings), &Arc::new(executable), &path.to_string_lossy(), launch)
    }

    pub(super) fn watcher(&self) -> Option<OutputWatcher> {
        self.watcher.clone()
    }
}

impl Launcher for Programs {
    fn start(&self, invocation: Invocation) -> Result<Box<dyn BinaryProcess>, BinaryError> {
        let collector = lock(&self.collector).clone();
        if collector.is_none()
            && let Some(process) = self.trunks.as_ref().and_then(|trunks| trunks.start(self, &invocation))
        {
            return Ok(process);
        }
        Ok(Box::new(self.start_anew(invocation)?.watched_by(self.watcher()).sending_files_to(collector)))
    }

    fn with_branches(&self) -> Arc<dyn Launcher> {
        Arc::new(Programs { trunks: Some(Arc::default()), ..self.clone() })
    }

    fn with_watcher(&self, watcher: OutputWatcher) -> Arc<dyn Launcher> {
        Arc::new(Programs { watcher: Some(watcher), ..self.clone() })
    }

    fn with_reporters(&self, reporters: Reporters) -> Arc<dyn Launcher> {
        Arc::new(Programs { reporters: Some(Arc::new(reporters)), ..self.clone() })
    }

    fn keep_compiled_files(&self) -> bool {
        self.files.compiled.keep()
    }

    fn time_to_first_connection(&self) -> Option<Duration> {
        self.trunks.as_ref()?.time_to_first_connection()
    }

    fn send_files_to(&self, collector: Option<Sender<LeftFiles>>) {
        *lock(&self.collector) = collector;
    }

    fn announce_file(&self, path: &str) {
        self.files.announce(path);
    }

    fn dependencies(&self) -> Vec<Dependency> {
        let mut all = Project::of(&self.files).dependencies();
        all.extend(lock(&self.commands).keys().cloned().map(Dependency::Command));
        all
    }

    fn digest(&self, dependency: &Dependency) -> u64 {
        let project = Project::of(&self.files);
        match dependency {
            Dependency::Path(path) => project.path_digest(path),
            Dependency::Folder(path) => project.folder_digest(path),
            Dependency::Variable(name) => project.variable_digest(name),
            Dependency::Command(name) => {
                let known = lock(&self.commands).get(name).cloned();
                let found = known.or_else(|| search(name).ok());
                found.map_or(0, |path| project.command_digest(&path))
            }
        }
    }
}

/// Leaves out the contents of files.
impl fmt::Debug for Programs {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Programs").finish_non_exhaustive()
    }
}

pub(crate) fn check(words: &[String]) -> Result<(), BinaryError> {
    Command::find(words).map(drop)
}

impl Command {
    fn find(words: &[String]) -> Result<Self, BinaryError> {
        let (mut name, mut arguments) =
            words.split_first().map(|(name, rest)| (name.clone(), rest.to_vec())).unwrap_or_default();
        let mut chain = Vec::new();
        for _ in 0..=MOST_INTERPRETERS {
            let path = search(&name)?;
            chain.push((name.clone(), path.clone()));
            let refuse = |reason: &str| needs_serve(&format!("cannot run {}: {reason}", path.display()));
            let Some((interpreter, options)) = read_interpreter(&path) else {
                let executable = runnable::open(&path, &name).map_err(|reason| refuse(&reason))?;
                return Ok(Self { executable, path, arguments, chain });
            };
            arguments = [options, vec![path.display().to_string()], arguments].concat();
            name = interpreter;
        }
        Err(BinaryError::Unsupported(format!(
            "cannot run {name}: its `#!` lines form a loop; name the interpreter"
        )))
    }
}

/// The file that a shell would run.
fn search(name: &str) -> Result<PathBuf, BinaryError> {
    let (found, problem) = if name.contains('/') {
        (Some(PathBuf::from(name)).filter(|path| path.is_file()), "there is no such file")
    } else {
        let is_executable =
            |path: &PathBuf| path.metadata().is_ok_and(|it| it.is_file() && it.mode() & 0o111 != 0);
        let folders = env::var_os("PATH").unwrap_or_default();
        (env::split_paths(&folders).map(|folder| folder.join(name)).find(is_executable), "it is not in PATH")
    };
    found.and_then(|path| path::absolute(path).ok()).ok_or_else(|| {
        BinaryError::Unsupported(format!(
            "cannot run {name:?}: {problem}; give the path of the program, or its interpreter first"
        ))
    })
}

/// The program in a script's `#!` line, and its options.
fn read_interpreter(path: &Path) -> Option<(String, Vec<String>)> {
    let mut bytes = Vec::new();
    File::open(path).ok()?.take(LONGEST_FIRST_LINE).read_to_end(&mut bytes).ok()?;
    let text = String::from_utf8_lossy(bytes.strip_prefix(b"#!")?);
    let words = text.lines().next()?.split_whitespace();
    let mut words = words.skip_while(|word| word.ends_with("/env") || *word == "-S").map(str::to_owned);
    Some((words.next()?, words.collect()))
}

fn without_links(path: &Path) -> Result<String, BinaryError> {
    let found = path
        .canonicalize()
        .map_err(|error| BinaryError::System(format!("cannot find {}: {error}", path.display())))?;
    Ok(found.display().to_string())
}
