//! Goes through the script of a container without a cluster, to see which servers it starts and how it creates the
//! cluster. No time passes: every server answers at once, as a healthy one would.

use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, ready};
use std::net::{IpAddr, Ipv4Addr};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

use litemap::LiteMap;
use rcsim_protocol::version::ServerFamily;
use rcsim_scenario::{CliCall, PretendedCluster, ServerCall, StartingServers, is_local};
use rcsim_shell::{
    Call, DETACHED, Dialect, Ending, Folder, Interpreter, Machine, RunningCall, STAYS, Signal,
};

use super::Surroundings;
use super::mounts::Mount;
use super::script;
use super::system::ImageSystem;

/// The number of times that a script is gone through, each time with the files and folders that it missed before.
const MOST_ROUNDS: usize = 200;
/// The program that runs before a script. Its call gives access to the files that the script writes.
const FIRST_PROGRAM: &str = "rcsim-begin";
/// The working directory of the official images and of terminals.
pub(super) const DATA: &str = "/data";

/// The container of a script.
#[derive(Clone)]
pub(super) struct Stage<'s> {
    pub(super) system: &'s ImageSystem,
    pub(super) mounts: &'s [Mount],
    pub(super) folder: &'s str,
    pub(super) environment: Vec<(String, String)>,
    pub(super) network: StageNetwork,
}

/// The network of a script.
#[derive(Clone, Default)]
pub(super) struct StageNetwork {
    pub(super) own: Option<IpAddr>,
    pub(super) hosts: Arc<BTreeMap<String, IpAddr>>,
    /// Whether only the script's own servers listen at `localhost`.
    pub(super) is_private: bool,
}

/// What a script did.
#[derive(Clone, Debug, Default)]
pub(super) struct Rehearsal {
    /// The nodes and other servers that it started, without sentinels.
    pub(super) servers: Vec<StartedServer>,
    /// The different calls of redis-cli.
    pub(super) calls: Vec<CliCall>,
    /// For how long it slept; if it does not end, until its last new call.
    pub(super) slept_ms: u64,
    /// The files of the container that it read.
    pub(super) files: BTreeMap<String, String>,
    /// The files of the container that only its servers read.
    pub(super) server_files: BTreeMap<String, String>,
    /// The folders of the container that it found.
    pub(super) found_folders: Vec<String>,
    /// The files that it looked for in vain.
    pub(super) missing_files: BTreeSet<String>,
    /// The programs that it looked for in vain.
    pub(super) lacking: BTreeSet<String>,
    /// The files and folders that it made.
    pub(super) written: BTreeMap<String, String>,
    pub(super) made_folders: Vec<String>,
    /// What it printed on standard error.
    pub(super) errors: String,
    /// Its end; `None` if it waits for ever.
    pub(super) ending: Option<Ending>,
    /// Whether a server still ran at its end.
    pub(super) has_running_servers: bool,
    /// Whether it got an answer that may differ from the cluster's.
    pub(super) has_guessed: bool,
}

/// A server as it is started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct StartedServer {
    pub(super) argv: Vec<String>,
    pub(super) folder: String,
    /// The files and folders that were made before.
    pub(super) files: BTreeMap<String, String>,
    pub(super) folders: Vec<String>,
    /// Whether it follows a server with the same port that the script has stopped.
    pub(super) is_restart: bool,
    /// Whether the script continues while it runs.
    pub(super) is_in_background: bool,
}

impl Rehearsal {
    /// The reason why the script is not simulated.
    pub(super) fn refusal(&self) -> Option<&str> {
        match &self.ending {
            Some(Ending::Refused(why) | Ending::OverLimit(why)) => Some(why),
            _ => None,
        }
    }

    /// The exit status, if the script ends.
    pub(super) fn status(&self) -> Option<i32> {
        match self.ending {
            Some(Ending::Exited(status)) => Some(status),
            _ => None,
        }
    }

    pub(super) fn forms_a_cluster(&self) -> bool {
        self.calls.iter().any(CliCall::forms_a_cluster)
    }

    /// The command lines of its servers and of the calls that do more than wait.
    pub(super) fn deeds(&self) -> Vec<&[String]> {
        let calls = self.calls.iter().filter(|call| !call.is_ping()).map(|call| call.words.as_slice());
        self.servers.iter().map(|server| server.argv.as_slice()).chain(calls).collect()
    }
}

#[derive(Default)]
struct Notes {
    rehearsal: Rehearsal,
    wanted_files: BTreeSet<String>,
    wanted_folders: BTreeSet<String>,
    read_by_script: BTreeSet<String>,
    known_calls: BTreeSet<Vec<String>>,
    slept_ms: u64,
    cluster: PretendedCluster,
    /// The servers by their port: the process ID and command line of those that run.
    servers: LiteMap<u16, Option<(u32, Vec<String>)>>,
    first_call: Option<Call>,
}

/// The files and folders of the container that are loaded so far.
#[derive(Clone, Default)]
struct Loaded {
    files: BTreeMap<String, Option<String>>,
    folders: BTreeMap<String, Folder>,
}

#[derive(Clone)]
struct RehearsedHost {
    notes: Arc<Mutex<Notes>>,
    starting: Arc<StartingServers>,
    loaded: Arc<Loaded>,
    system: Arc<ImageSystem>,
    network: StageNetwork,
    /// The answer for a folder that is not loaded.
    other_folder: Folder,
}

/// Goes through the script of a container. The files and folders that it looks for are loaded.
pub(super) fn rehearse(text: &str, stage: &Stage<'_>, surroundings: &dyn Surroundings) -> Rehearsal {
    let other_folder = if stage.system.official.is_some() { Folder::Missing } else { Folder::Unknown };
    let mut host = RehearsedHost::new(stage.system.clone(), stage.network.clone(), other_folder.clone());
    for _ in 0..MOST_ROUNDS {
        let notes = host.play(text, stage.folder, &stage.environment);
        let loaded = Arc::make_mut(&mut host.loaded);
        let mut has_news = false;
        for path in notes.wanted_files {
            let text = stage.system.read(stage.mounts, &path, surroundings);
            has_news |= text.is_some();
            loaded.files.insert(path, text);
        }
        for path in notes.wanted_folders {
            let folder = stage.system.folder(stage.mounts, &path, surroundings);
            has_news |= folder != other_folder;
            loaded.folders.insert(path, folder);
        }
        if has_news {
            continue;
        }
        let mut rehearsal = notes.rehearsal;
        for (path, text) in std::mem::take(&mut loaded.files) {
            match (text, notes.read_by_script.contains(&path)) {
                (Some(text), true) => _ = rehearsal.files.insert(path, text),
                (Some(text), false) => _ = rehearsal.server_files.insert(path, text),
                (None, true) => _ = rehearsal.missing_files.insert(path),
                (None, false) => (),
            }
        }
        let found =
            loaded.folders.iter().filter(|(_, it)| matches!(it, Folder::Listed(_) | Folder::Unlisted));
        rehearsal.found_folders = found.map(|(path, _)| path.clone()).collect();
        return rehearsal;
    }
    let why = format!("the script reads more than {MOST_ROUNDS} files and folders, which is the limit");
    Rehearsal { ending: Some(Ending::OverLimit(why)), ..Rehearsal::default() }
}

/// Goes through a script of the scenario as a terminal runs it: without the files and variables of a container.
pub(super) fn replay_in(text: &str, network: StageNetwork) -> Rehearsal {
    RehearsedHost::new(ImageSystem::default(), network, Folder::Unknown).play(text, DATA, &[]).rehearsal
}

impl RehearsedHost {
    fn new(system: ImageSystem, network: StageNetwork, other_folder: Folder) -> RehearsedHost {
        let notes = Arc::default();
        let starting = Arc::default();
        let loaded = Arc::default();
        RehearsedHost { notes, starting, loaded, system: Arc::new(system), network, other_folder }
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn play(&self, text: &str, folder: &str, environment: &[(String, String)]) -> Notes {
        let host = RehearsedHost { notes: Arc::default(), starting: Arc::default(), ..self.clone() };
        let notes = Arc::downgrade(&host.notes);
        let err = Arc::new(move |text: &str| {
            if let Some(notes) = notes.upgrade() {
                notes.lock().unwrap_or_else(PoisonError::into_inner).rehearsal.errors.push_str(text);
            }
        });
        let mut shell = Interpreter::new(Arc::new(host.clone()), Arc::new(|_| ()), err, false).hurried();
        shell.set_folder(folder);
        environment.iter().for_each(|(name, value)| shell.export(name, value));
        let text = script::with_prefix(&format!("{FIRST_PROGRAM}; "), text);
        let ending = pin!(shell.execute(&text)).poll(&mut Context::from_waker(Waker::noop()));
        let mut notes = std::mem::take(&mut *host.notes());
        let rehearsal = &mut notes.rehearsal;
        if let Poll::Ready(ending) = ending {
            if ending != Ending::Unfinished {
                rehearsal.slept_ms = notes.slept_ms;
            }
            rehearsal.ending = Some(ending);
        }
        if let Some(call) = &notes.first_call {
            (rehearsal.written, rehearsal.made_folders) = (call.written(), call.made_folders());
        }
        rehearsal.has_running_servers = notes.servers.values().any(Option::is_some);
        notes
    }

    fn file(&self, path: &str) -> Option<String> {
        let known = self.loaded.files.get(path).cloned();
        if known.is_none() {
            self.notes().wanted_files.insert(path.to_owned());
        }
        known.flatten()
    }

    fn start_server(&self, call: &Call) -> i32 {
        let server = match ServerCall::of(call, &|path| self.file(path)) {
            Ok(server) => server,
            Err(status) => return status,
        };
        let is_in_background = server.is_daemon || !call.is_foreground;
        let files = call.written();
        let folders = call.made_folders();
        let mut notes = self.notes();
        let before = notes.servers.get(&server.port).cloned();
        if let Some(Some(_)) = before {
            // The port is taken. Another server is still recorded, so that the conflict is reported.
            if !server.is_sentinel && notes.rehearsal.servers.iter().all(|other| other.argv != server.argv) {
                let argv = server.argv.clone();
                let folder = call.folder().to_owned();
                notes.rehearsal.servers.push(StartedServer {
                    argv,
                    folder,
                    files,
                    folders,
                    is_restart: false,
                    is_in_background,
                });
            }
            return i32::from(!server.is_daemon);
        }
        notes.servers.insert(server.port, Some((call.process(), server.argv.clone())));
        let argv = server.argv.clone();
        let folder = call.folder().to_owned();
        let is_restart = before == Some(None);
        let is_repeated =
            is_restart && notes.rehearsal.servers.iter().any(|it| it.is_restart && it.argv == argv);
        if !server.is_sentinel && !is_repeated {
            notes.rehearsal.servers.push(StartedServer {
                argv,
                folder,
                files,
                folders,
                is_restart,
                is_in_background,
            });
        }
        drop(notes);
        self.starting.add(&server, call);
        if server.is_daemon { DETACHED } else { STAYS }
    }

    fn run_tool(&self, call: &Call) -> i32 {
        self.starting.write_files();
        let known = CliCall::of(call);
        if known.words.last().is_some_and(|word| word.eq_ignore_ascii_case("monitor")) {
            call.refuse("MONITOR is not simulated");
        }
        if known.is_trib() && self.system.may_have_trib_stub {
            call.refuse("since Redis 5 redis-trib.rb only prints a hint, and this copy may be that new; call redis-cli --cluster instead");
        }
        let mut notes = self.notes();
        let (host, port) = known.target();
        let is_here = is_local(&host) || self.address(&host) == self.network.own;
        let is_down = match notes.servers.get(&port) {
            Some(server) => server.is_none(),
            None => self.network.is_private && !known.has_option(&["--cluster"]),
        };
        let answer = match is_here && is_down {
            true => None,
            false => Some(notes.cluster.answer(&known)),
        };
        if is_here && known.has_word("shutdown") && notes.servers.contains_key(&port) {
            notes.servers.insert(port, None);
        }
        notes.rehearsal.has_guessed |= known.has_uncertain_answer();
        if notes.known_calls.insert(known.words.clone()) {
            notes.rehearsal.slept_ms = notes.slept_ms;
            notes.rehearsal.calls.push(known);
        }
        drop(notes);
        match &answer {
            Some(text) => (call.out)(text),
            None => (call.err)(&format!("Could not connect to Redis at {host}:{port}: Connection refused\n")),
        }
        i32::from(answer.is_none())
    }
}

impl Machine for RehearsedHost {
    fn has(&self, program: &str) -> bool {
        let is_simulated = ServerCall::is_program(program) || ServerFamily::of_tool(program).is_some();
        [FIRST_PROGRAM, "await"].contains(&program) || (is_simulated && !self.system.lacks(program))
    }

    fn run(&self, call: Call) -> RunningCall<'_> {
        let status = match call.words[0].rsplit('/').next().unwrap_or_default() {
            FIRST_PROGRAM => {
                self.notes().first_call = Some(call.clone());
                0
            }
            "await" => 0,
            program if ServerCall::is_program(program) => self.start_server(&call),
            _ => self.run_tool(&call),
        };
        Box::pin(ready(status))
    }

    fn sleep(&self, span_ns: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        self.starting.write_files();
        let mut notes = self.notes();
        notes.slept_ms = notes.slept_ms.saturating_add(span_ns / 1_000_000);
        Box::pin(ready(()))
    }

    fn now_ms(&self) -> Pin<Box<dyn Future<Output = u64> + Send + '_>> {
        Box::pin(ready(self.notes().slept_ms))
    }

    fn read(&self, path: &str) -> Option<String> {
        self.notes().read_by_script.insert(path.to_owned());
        self.file(path)
    }

    fn address(&self, name: &str) -> Option<IpAddr> {
        match name {
            "" => self.network.own,
            "localhost" => Some(Ipv4Addr::LOCALHOST.into()),
            name => self.network.hosts.get(name).copied().or_else(|| name.parse().ok()),
        }
    }

    fn beside(&self) -> Arc<dyn Machine> {
        Arc::new(self.clone())
    }

    fn sh(&self) -> Dialect {
        self.system.sh.unwrap_or(Dialect::Generic)
    }

    fn lacks(&self, program: &str) -> bool {
        let lacks = self.system.lacks(program);
        if lacks {
            self.notes().rehearsal.lacking.insert(program.to_owned());
        }
        lacks
    }

    fn folder(&self, path: &str) -> Folder {
        self.loaded.folders.get(path).cloned().unwrap_or_else(|| {
            self.notes().wanted_folders.insert(path.to_owned());
            self.other_folder.clone()
        })
    }

    fn signal(&self, process: u32, _: Signal) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        for (_, server) in self.notes().servers.iter_mut() {
            server.take_if(|(other, _)| *other == process);
        }
        Box::pin(ready(()))
    }

    fn is_running(&self, process: u32) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        Box::pin(ready(self.notes().servers.values().flatten().any(|(other, _)| *other == process)))
    }
}
