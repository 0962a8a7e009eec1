//! The user's own code in a run: a program of `exec`, or the host of a Rust test.
//!
//! Each also counts as a client, after those of the scenario, so its lost writes and failed requests are among theirs.

use crate::record::Place;
use crate::request::RequestLog;

/// What happened to the application on one host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Application {
    /// The name of its host.
    pub name: String,
    /// Its number among the clients, as in [`Loss::client`](crate::Loss::client).
    pub client: u32,
    /// Whether a fault hit its host, or made one of its requests fail, wait, be redirected or be lost. If not, the run
    /// shows nothing about its handling of faults.
    pub has_met_fault: bool,
    /// What each of its connections still waits for, the longest wait first.
    pub waiting: Vec<PendingRequest>,
    /// The lines that it has added to the story, each after its virtual time in ns.
    pub notes: Vec<(u64, String)>,
    /// For a program, the number of real files that it has read and a hash of their bytes. They are an input, like the seed.
    pub files_read: Option<(u32, u64)>,
    /// For a program, where it ran on the real machine.
    pub installation: Option<Installation>,
    /// The child processes that crashed or exited with an error: the time in ns, and the status as a shell shows it.
    pub failed_children: Vec<(u64, i32)>,
    /// The longest of its waits that a healthy node would have ended over a second ago, or whose node is out of reach.
    pub stuck_on: Option<PendingRequest>,
    /// Whether it is a program that waits for a lock, while none of its threads waits for a node or a timer.
    pub is_deadlocked: bool,
    /// The requests that got MOVED or ASK, and whose slot gave it no other reply afterwards.
    pub only_redirected: u64,
    /// What a program has asked for and rcsim does not provide, each once.
    pub gaps: Vec<Gap>,
    /// The paths of the files that a program has written, and that were not kept.
    pub discarded_files: Vec<String>,
    /// The names of the servers that it has connected to, and whose requests are missing from the record: standalone ones
    /// beside a cluster or another server.
    pub unrecorded_servers: Vec<String>,
    /// The record of its requests. Its type is internal.
    pub requests: RequestLog,
    /// The lines that the reporter of `rcsim test` has written in a test runner, each after its virtual time in ns.
    pub test_report: Vec<(u64, Vec<u8>)>,
}

/// A difference between the simulated machine and a real one that a program has met.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Gap {
    /// A system call, or one form of it, that has failed because it is not simulated.
    SystemCall(String),
    /// An option that was accepted, and has no effect.
    IgnoredOption(String),
    /// An address at which no simulated service listens.
    Service(std::net::SocketAddr),
    /// A host name that was not found.
    HostName(String),
    /// A program that could not be started.
    Program {
        /// Its file.
        path: String,
        /// The cause and the next step.
        reason: String,
    },
}

/// What has happened, and the next step if there is one.
impl std::fmt::Display for Gap {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Gap::SystemCall(name) => write!(f, "the system call {name} failed with ENOSYS"),
            Gap::IgnoredOption(name) => write!(f, "{name} had no effect"),
            Gap::Service(address) if is_local(address) && address.port() == 6379 => write!(
                f,
                "nothing listens at {address}; for one server there, use `rcsim test --standalone`, and for a cluster, \
                 add `--port 6379`"
            ),
            Gap::Service(address) if is_local(address) => write!(
                f,
                "nothing listens at {address}; if the cluster is expected there, add `--port {}`",
                address.port()
            ),
            Gap::Service(address) => write!(f, "nothing listens at {address}"),
            Gap::HostName(name) => write!(f, "the host {name:?} was not found"),
            Gap::Program { path, reason } => write!(f, "{path:?} was not started: {reason}"),
        }
    }
}

fn is_local(address: &std::net::SocketAddr) -> bool {
    address.ip().is_loopback() || address.ip().is_unspecified()
}

/// The paths that a program sees. They move objects in its memory, which can change a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Installation {
    /// The working directory.
    pub directory: String,
    /// The value of HOME.
    pub home: Option<String>,
    /// The executables that have used the network, each with its length in bytes.
    pub executables: Vec<(String, u64)>,
}

/// The oldest request on a connection that has no answer yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct PendingRequest {
    /// The node; `None` if no node has the address.
    pub node: Option<Place>,
    /// The answer that is missing.
    pub awaited: AwaitedAnswer,
    /// The start of the wait, in virtual ns.
    pub since_ns: u64,
}

/// What an application waits for.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum AwaitedAnswer {
    /// The node has not accepted the connection yet.
    Connection,
    /// The reply to the command with this name, in upper case.
    Reply(String),
    /// A Pub/Sub message.
    Message,
}

impl PendingRequest {
    /// Combines its parts.
    pub fn new(node: Option<Place>, awaited: AwaitedAnswer, since_ns: u64) -> PendingRequest {
        PendingRequest { node, awaited, since_ns }
    }

    /// The wait without its time: `the reply to BLPOP from n1`.
    pub fn in_words(&self, names: &crate::Names) -> String {
        let node = self.node.map_or("an address that no node has".to_owned(), |node| names.place(node));
        match &self.awaited {
            AwaitedAnswer::Connection => format!("a connection to {node}"),
            AwaitedAnswer::Reply(command) => format!("the reply to {command} from {node}"),
            AwaitedAnswer::Message => format!("a Pub/Sub message from {node}"),
        }
    }
}

/// A reply has reached an application. It acknowledges the writes of its command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// The application's number among the clients.
    pub client: u32,
    /// The number of the connection, as in [`RecordedWrite`](crate::RecordedWrite).
    pub connection: u32,
    /// The number of replies that the connection got before.
    pub earlier_replies: u64,
    /// The node that replied.
    pub node: Place,
    /// When the command was sent, in ns.
    pub sent_ns: u64,
    /// When the application got the reply, in ns.
    pub received_ns: u64,
    /// The reply, if the command was WAIT.
    pub replicas: Option<u32>,
}

impl Receipt {
    /// The client number of a Rust test's own programs and external clients.
    pub const OWN_CLIENT: u32 = u32::MAX;

    /// The number of replicas that a reply confirms; `None` unless it is that of WAIT.
    pub fn confirmation(command: &rcsim_protocol::Command, reply: &rcsim_protocol::Reply) -> Option<u32> {
        match reply {
            rcsim_protocol::Reply::Integer(count) if command.is(0, "WAIT") => u32::try_from(*count).ok(),
            _ => None,
        }
    }
}
