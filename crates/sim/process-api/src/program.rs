//! A user's own program, which runs on the same kernel as a server.

use core::time::Duration;
use std::fmt::Debug;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::mpsc::Sender;

use crate::{BinaryError, BinaryProcess, HostFiles, LeftFiles, SocketId};

/// Starts programs of the real machine. A run that has no launcher executes none.
pub trait Launcher: Debug + Send + Sync {
    /// Creates a process. It has its own disk, and forks at no cost, so it asks its host for neither.
    ///
    /// # Errors
    /// The program is missing, or cannot be simulated.
    fn start(&self, invocation: Invocation) -> Result<Box<dyn BinaryProcess>, BinaryError>;

    /// Makes each process that starts from now on send its files when it is dropped; `None` ends that.
    fn send_files_to(&self, _collector: Option<Sender<LeftFiles>>) {}

    /// Makes programs see an empty file at this path, if it has none yet. The path is absolute, and has no links.
    /// Call it before the first program starts.
    fn announce_file(&self, _path: &str) {}

    /// A launcher that records the first run of a program, and forks later ones from it where their inputs first differ.
    /// The runs stay the same, but fail with an error if the program is nondeterministic.
    fn with_branches(&self) -> Arc<dyn Launcher>;

    /// A launcher for one run of one program, which the watcher can end.
    fn with_watcher(&self, watcher: OutputWatcher) -> Arc<dyn Launcher>;

    /// A launcher whose test runners load these modules. Each of their writes to `/dev/rcsim/report` becomes a
    /// [`Note::TestReport`]. Call it before [`Launcher::with_branches`].
    fn with_reporters(&self, reporters: Reporters) -> Arc<dyn Launcher>;

    /// Lets all later programs start with the files that a test runner with a reporter has compiled so far, and returns
    /// whether there are any. That changes their runs, so call [`Launcher::with_branches`] anew. Only the first call counts.
    fn keep_compiled_files(&self) -> bool {
        false
    }

    /// For a launcher with branches, the real time that the first program to open a connection has taken until then.
    fn time_to_first_connection(&self) -> Option<Duration> {
        None
    }

    /// What the programs that it has started depend on so far.
    fn dependencies(&self) -> Vec<Dependency>;

    /// A hash of a dependency as its programs see it.
    fn digest(&self, dependency: &Dependency) -> u64;
}

/// The sources of the modules that test runners load.
#[derive(Clone, Debug)]
pub struct Reporters {
    /// A CommonJS module for Jest and Mocha.
    pub node: String,
    /// A plugin for pytest.
    pub pytest: String,
}

/// Gets each write of a program, after the number of bytes in all earlier ones, and may get one again. Returns the status
/// with which the program is to end there.
pub type OutputWatcher = Arc<dyn Fn(usize, Written<'_>) -> Option<i32> + Send + Sync>;

/// A write that an [`OutputWatcher`] gets.
#[derive(Clone, Copy, Debug)]
pub enum Written<'a> {
    /// To standard output or error.
    Output(&'a [u8]),
    /// By a module of [`Launcher::with_reporters`].
    Report(&'a [u8]),
}

impl<'a> Written<'a> {
    /// What was written.
    pub const fn bytes(self) -> &'a [u8] {
        let (Written::Output(bytes) | Written::Report(bytes)) = self;
        bytes
    }
}

/// Something of the real machine that makes a program what it is. Paths near the working directory are relative to it, so
/// that two copies of a project agree.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dependency {
    /// The contents of a file, the target of a link, or that there is neither.
    Path(String),
    /// The names of the source files in a folder.
    Folder(String),
    /// The file that a command of this name starts.
    Command(String),
    /// An inherited variable with a search path.
    Variable(String),
}

/// Everything that a program's process depends on, besides the machine's files.
#[derive(Clone, Debug)]
pub struct Invocation {
    /// The name of the host.
    pub host_name: String,
    /// The IP address of the host.
    pub ip: IpAddr,
    /// The program and its arguments.
    pub words: Vec<String>,
    /// Environment variables. `None` stands for the value in rcsim's own environment.
    pub variables: Vec<(String, Option<String>)>,
    /// The seed of its random bytes, its process ID, and the delays of its threads.
    pub seed: u64,
    /// Whether to keep all inputs, which [`BinaryProcess::replay`] needs.
    pub keeps_inputs: bool,
    /// The files of an earlier program, if this one starts with them.
    pub files: Option<Arc<dyn HostFiles>>,
}

/// The machine's files that a program has read. They are an input of the run, like the seed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FilesRead {
    /// Their number.
    pub count: u32,
    /// A hash of the bytes that were read.
    pub digest: u64,
}

/// A fact about a program for the report. It does not change the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Note {
    /// It listens on this port, at any address.
    Listens(u16),
    /// This system call, or form of one, has failed with ENOSYS.
    UnknownCall(String),
    /// This option was accepted, and has no effect.
    IgnoredOption(String),
    /// A subprocess cannot be simulated.
    RefusedProgram {
        /// Its file.
        path: String,
        /// The cause and the next step.
        reason: String,
    },
    /// A module of [`Launcher::with_reporters`] has written this.
    TestReport(Vec<u8>),
    /// The program has started.
    Started {
        /// The working directory.
        directory: String,
        /// The value of HOME.
        home: Option<String>,
    },
    /// A process uses a connection to another host for the first time.
    UsesNetwork {
        /// The path of its executable.
        path: String,
        /// The length of that file in bytes.
        length: u64,
    },
}

/// What the threads of a blocked process wait for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Awaited {
    /// The connections on which a thread reads, writes or polls, in ascending order.
    pub sockets: Vec<SocketId>,
    /// Whether a thread sleeps, or waits with a timeout.
    pub has_timer: bool,
    /// Whether the main thread waits for a lock or for another thread.
    pub has_lock: bool,
    /// A connection that has ended, and that a thread still reads or writes in a loop.
    pub spins_on: Option<SocketId>,
}
