//! A server binary, and one process of it.

use std::fmt::Debug;
use std::net::{IpAddr, SocketAddr};

use crate::{
    Awaited, BinaryError, Coverage, FileAnswer, FileError, FileRequest, FilesRead, LeftFiles, Query,
    RequestId, SocketError, SocketId, Tuning,
};

/// The beginning of the last line in the log of a server that was ended, with SIGABRT, after the report of a sanitizer.
pub const SANITIZER_END: &str = "rcsim ends the server after this report";

/// The last line in the log of a server that has died of SIGSEGV without room on its stack for a signal handler.
pub const STACK_OVERFLOW: &str = "rcsim: the server's stack overflowed, so it could write no crash report";

/// In the log of a server that the watchdog has ended, this precedes the function that looped and its callers, which are
/// separated by ` < `.
pub const HANG_STACK: &str = "rcsim: the watchdog ends a loop in ";

/// An executable file of Redis or Valkey.
pub trait Binary: Debug + Send + Sync {
    /// The release and the hash of the file.
    fn identity(&self) -> &Identity;

    /// Creates a process. It executes no code of the server before the first call of [`BinaryProcess::run`].
    ///
    /// # Errors
    /// The operating system cannot start the process.
    fn start(&self, launch: Launch) -> Result<Box<dyn BinaryProcess>, BinaryError>;

    /// Whether it refuses to start a cluster bus without TLS, unless [`BUS_PROTECTION`] is switched off.
    fn protects_its_bus(&self) -> bool {
        false
    }

    /// The counters, if this is a build with `--coverage`.
    fn coverage(&self) -> Option<&dyn Coverage> {
        None
    }
}

/// The setting with which Redis refuses a cluster bus without TLS (DV-55).
pub const BUS_PROTECTION: &str = "cluster-bus-port-protected-mode";

/// Identifies a binary in reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The path as the user gave it.
    pub path: String,
    /// The first word that `--version` prints: `Redis` or `Valkey`.
    pub product: String,
    /// The release, such as `7.4.7`.
    pub release: String,
    /// The SHA-256 hash of the file, in hexadecimal digits.
    pub sha256: String,
}

/// Everything that a new process depends on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Launch {
    /// The name of the host.
    pub host_name: String,
    /// The IP address of the host.
    pub ip: IpAddr,
    /// The command line, without the program's name.
    pub arguments: Vec<String>,
    /// The seed of all random bytes that the process reads, and of its process ID.
    pub seed: u64,
    /// The settings of the kernel.
    pub tuning: Tuning,
    /// Whether to keep all inputs, which [`BinaryProcess::replay`] needs.
    pub keeps_inputs: bool,
    /// Whether the outputs include [`Output::Step`]. This does not change the run.
    pub reports_steps: bool,
}

/// A server process with its threads and forked children. It only runs inside [`BinaryProcess::run`], and dropping it
/// is SIGKILL for all of them.
pub trait BinaryProcess: Debug + Send + Sync {
    /// Passes an input to the kernel of the process. The server notices it in the next call of [`BinaryProcess::run`].
    fn push(&mut self, input: Input);

    /// Runs threads and children, one at a time, until all of them are blocked, and appends their outputs in order. No
    /// virtual time passes. The call is cheap if nothing can run.
    ///
    /// # Errors
    /// The process has left the simulation, and must be dropped.
    fn run(&mut self, clock: Clock, outputs: &mut Vec<Output>) -> Result<Wait, BinaryError>;

    /// Answers a query between two calls of [`BinaryProcess::run`]. `None` if this binary cannot answer it, or not yet.
    fn query(&self, query: Query<'_>) -> Option<Vec<u8>>;

    /// The number of bytes that have arrived on a connection and that the server has not read.
    fn unread_bytes(&self, socket: SocketId) -> u64;

    /// The number of connections that still fit into the queue of a listening port; `None` if there is no limit.
    fn backlog_room(&self, _port: u16) -> Option<u32> {
        None
    }

    /// What its threads wait for.
    fn awaited(&self) -> Awaited {
        Awaited::default()
    }

    /// The machine's files that it has read. A server reads none.
    fn files_read(&self) -> FilesRead {
        FilesRead::default()
    }

    /// The paths that [`HostFiles::written`](crate::HostFiles::written) would have now.
    fn written_paths(&self) -> Vec<String> {
        Vec::new()
    }

    /// A copy of a program's disk.
    ///
    /// # Errors
    /// The process has no disk of its own, or the machine lacks the memory.
    fn copy_files(&self) -> LeftFiles {
        Err(BinaryError::Unsupported("only a running program has files of its own".to_owned()))
    }

    /// Creates a second process in the same state, by replaying all inputs. If that is impossible, for example without
    /// [`Launch::keeps_inputs`], the new process fails in its first [`BinaryProcess::run`].
    fn replay(&self) -> Box<dyn BinaryProcess>;

    /// The real process ID, for attaching a debugger.
    fn real_process_id(&self) -> u32;
}

/// The clocks of a host at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clock {
    /// CLOCK_MONOTONIC in ns.
    pub monotonic_ns: u64,
    /// CLOCK_REALTIME in ns since 1970.
    pub wall_ns: i64,
}

/// The state of a process in which nothing can run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The monotonic time at which something can run again without new input.
    pub until_ns: Option<u64>,
    /// Whether the main thread is between two iterations of its event loop; otherwise it is blocked inside one.
    pub is_polling: bool,
}

/// The part of a process that makes a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Task {
    /// The thread that runs the event loop.
    MainThread,
    /// Another thread of the server.
    BackgroundThread,
    /// A forked child.
    Child,
}

/// Something that the host tells a process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// The TCP handshake of [`Output::Connect`] has completed.
    Connected {
        /// The connection.
        socket: SocketId,
        /// The address of this end.
        local: SocketAddr,
    },
    /// A connection has arrived on a listening port.
    Accepted {
        /// The new connection.
        socket: SocketId,
        /// The address of this end, with the listening port.
        local: SocketAddr,
        /// The address of the other end.
        remote: SocketAddr,
    },
    /// Bytes have arrived.
    Data(SocketId, Vec<u8>),
    /// The other end sends no more bytes (FIN).
    EndOfStream(SocketId),
    /// The connection could not be opened, or is broken.
    Failed(SocketId, SocketError),
    /// The send buffer has room for this many bytes.
    SendBufferRoom(SocketId, u64),
    /// The other end has answered an [`Output::KeepAliveProbe`].
    KeepAliveAnswer(SocketId),
    /// The answer to [`Output::File`].
    FileAnswer(RequestId, Result<FileAnswer, FileError>),
    /// The answer to [`Output::Resolve`]; `None` if the name is unknown.
    Resolved(RequestId, Option<IpAddr>),
    /// The answer to [`Output::Fork`]: parent and child continue.
    Forked(RequestId),
    /// From now on an iteration of the event loop takes this many ns: `epoll_wait` returns no earlier than that after
    /// its previous return.
    IterationDuration(u64),
    /// All host names with their addresses, for a program's `/etc/hosts`.
    HostNames(std::collections::BTreeMap<String, IpAddr>),
    /// SIGTERM.
    Terminate,
    /// SIGKILL for the forked children of the server.
    KillChildren,
    /// SIGCONT after a pause, which interrupts `epoll_wait`. A paused process is simply not run.
    Continue,
}

/// Something that a process does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Opens or closes a listening port.
    Listen {
        /// The port.
        port: u16,
        /// `false` if the port is closed again.
        is_open: bool,
    },
    /// Opens a connection.
    Connect(SocketId, SocketAddr),
    /// Writes bytes to an established connection.
    Send(SocketId, Vec<u8>),
    /// The process has written a whole send buffer since the last [`Input::SendBufferRoom`]. Further writes block until
    /// the next one.
    SendBufferFull(SocketId),
    /// The server has read this many of the bytes that had arrived.
    Read(SocketId, u64),
    /// Precedes the [`Output::Close`] of a connection that ends with RST instead of FIN.
    Reset(SocketId),
    /// Sends FIN, and continues to read. Only a program does this.
    EndWriting(SocketId),
    /// Probes a program's idle connection, which fails if several probes in a row get no answer.
    KeepAliveProbe(SocketId),
    /// Precedes the [`Output::Close`] of a program's connection whose probes got no answer.
    TimedOut(SocketId),
    /// The options of a program's connection have changed.
    Options(SocketId, crate::TcpOptions),
    /// Closes a connection.
    Close(SocketId),
    /// Uses the disk; the task is blocked until the answer.
    File(RequestId, Task, FileRequest),
    /// Looks up a host name; the task is blocked until the answer.
    Resolve(RequestId, String),
    /// Forks; the caller is blocked until the answer.
    Fork {
        /// The request.
        request: RequestId,
        /// The memory that the server has allocated, in bytes.
        memory: u64,
    },
    /// Writes to standard output, or to a server's standard error; not always whole lines.
    Log(Vec<u8>),
    /// Writes to a program's standard error.
    ErrorLog(Vec<u8>),
    /// A child of a program has crashed, or a worker has exited with a status other than 0.
    ChildFailed(Exit),
    /// A fact about a program for the report.
    Note(crate::Note),
    /// A step of the event loop that has no other output; only with [`Launch::reports_steps`].
    Step(LoopStep),
    /// The server has ended, and its children with it. This is the last output.
    Exit(Exit),
}

/// A step of a server's event loop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoopStep {
    /// The server has accepted a connection.
    Accepted(SocketId),
    /// The server has learned that a connection that it opened is established.
    Connected(SocketId),
    /// The server has learned that a connection has ended or failed.
    Lost(SocketId),
    /// The server has closed a connection. [`Output::Close`] follows when no forked child holds it either.
    Closed(SocketId),
    /// The server has read its memory use, as it does once in each cron tick that runs the cluster cron, and at
    /// intervals while it loads data.
    MemoryRead,
    /// The server has ended an iteration. [`BinaryProcess::run`] returns after this step, so that queries see the state
    /// between two iterations; the caller must run the process again at the same time.
    Polls,
}

/// The way in which a server ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// It exited with this status.
    Status(i32),
    /// It died of the signal with this number.
    Signal(i32),
    /// The watchdog ended it, because it used processor time without ever blocking.
    Spinning,
    /// The watchdog ended it, because its main thread waited for threads that nothing could wake.
    Deadlocked,
}
