//! The results of a run that concern its server binaries. They travel beside the [`Summary`](crate::Summary).

use rcsim_protocol::{Command, Reply, Version};

use crate::record::Place;

/// The binaries of a run, their crashes, and the checks that they made impossible. It is empty for a run of the model.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BinaryReport {
    /// Each binary that ran, once.
    pub binaries: Vec<UsedBinary>,
    /// The invariants that could not be judged, or not on all nodes, in the order of the catalogue.
    pub unjudged_invariants: Vec<Unjudged>,
    /// The expectations that could not be judged, in the order of the scenario.
    pub unjudged_expectations: Vec<Unjudged>,
    /// The crashes, in order of time.
    pub crashes: Vec<Crash>,
    /// Other facts that a reader needs to interpret the run, each as a sentence.
    pub notes: Vec<String>,
    /// The log and the files of each node that ran a binary, if the run was asked to keep them.
    pub files: Vec<NodeFiles>,
    /// The commands of `command` entries with their replies, in the order of sending. Only a gate keeps them.
    pub exchanges: Vec<Exchange>,
    /// The node and the time in ns of each reply that came on such a connection while no command was waiting for one.
    pub surplus_replies: Vec<(String, u64)>,
    /// How often a binary left writes to its AOF without an fsync: for longer than `appendfsync` allows, when it closed
    /// the file, or when it shut down. A file counts once until its next fsync.
    pub missed_fsyncs: u64,
    /// The changes that a binary did not save or announce in time, in order of time. Unchanged servers have some too.
    pub omissions: Vec<Omission>,
}

impl BinaryReport {
    /// Whether only the model ran.
    pub fn is_empty(&self) -> bool {
        self.binaries.is_empty()
    }
}

/// A change that a binary did not write to nodes.conf within 300 ms, or did not tell its peers within 10 ms.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Omission {
    /// The node's name in the scenario.
    pub node: String,
    /// The virtual time at which it was noticed, in ns.
    pub at_ns: u64,
    /// What has changed, and what the node omitted.
    pub kind: OmissionKind,
    /// The details, as a clause that follows the node's name.
    pub text: String,
}

impl Omission {
    /// Creates the entry.
    pub fn new(node: String, at_ns: u64, kind: OmissionKind, text: String) -> Omission {
        Omission { node, at_ns, kind, text }
    }
}

/// The kinds of [`Omission`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OmissionKind {
    /// nodes.conf has another set of nodes than the node table.
    UnsavedMember,
    /// It has a node's old address, or an old field beside it, such as the hostname or the shard ID.
    UnsavedAddress,
    /// It has a node's old master, or old flags other than PFAIL.
    UnsavedRole,
    /// It has a node's old config epoch.
    UnsavedEpoch,
    /// It has a node's old slots, or the old open slots.
    UnsavedSlots,
    /// The node has changed its role or its master without a broadcast.
    UnannouncedRole,
    /// A master has changed its config epoch without a broadcast.
    UnannouncedEpoch,
}

/// A binary, and the nodes that ran it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UsedBinary {
    /// The path as the user gave it.
    pub path: String,
    /// `Redis` or `Valkey`.
    pub product: String,
    /// The release, such as `7.4.7`.
    pub release: String,
    /// The SHA-256 hash of the file, in hexadecimal digits.
    pub sha256: String,
    /// The simulated version whose time limits and known weaknesses apply.
    pub judged_as: Version,
    /// The nodes that ran it at some time, in ascending order. An upgraded node appears with both of its binaries.
    pub places: Vec<Place>,
}

impl UsedBinary {
    /// A binary that no node has run yet.
    pub fn new(path: &str, product: &str, release: &str, sha256: &str, judged_as: Version) -> UsedBinary {
        UsedBinary {
            path: path.to_owned(),
            product: product.to_owned(),
            release: release.to_owned(),
            sha256: sha256.to_owned(),
            judged_as,
            places: Vec::new(),
        }
    }
}

/// The log and the disk of a node at the end of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeFiles {
    /// The node's name in the scenario.
    pub node: String,
    /// The standard output and standard error of all its processes.
    pub log: Vec<u8>,
    /// Each file on its disk: the path relative to the data directory, and the contents.
    pub files: Vec<(String, Vec<u8>)>,
}

impl NodeFiles {
    /// Creates the entry.
    pub fn new(node: String, log: Vec<u8>, files: Vec<(String, Vec<u8>)>) -> NodeFiles {
        NodeFiles { node, log, files }
    }
}

/// A command that a binary got from a `command` entry, and its reply.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Exchange {
    /// The node's name in the scenario.
    pub node: String,
    /// The number of the connection, which no other connection of the run has.
    pub connection: u32,
    /// The virtual time at which the command was sent, in ns.
    pub sent_ns: u64,
    /// The run's fingerprint at that time.
    pub history: u128,
    /// The command.
    pub command: Command,
    /// The time of the reply in ns, and the reply; `None` if there was none.
    pub reply: Option<(u64, Reply)>,
}

impl Exchange {
    /// A command that has no reply yet.
    pub fn new(node: String, connection: u32, sent_ns: u64, history: u128, command: Command) -> Exchange {
        Exchange { node, connection, sent_ns, history, command, reply: None }
    }
}

/// An invariant or an expectation that has neither passed nor failed, for example because the run ended too
/// early, or because a binary does not show what it needs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Unjudged {
    /// The id, as in [`Finding::id`](crate::Finding::id): `S19` or `expect-3`.
    pub id: String,
    /// The name of the invariant, or the expectation as a sentence.
    pub title: String,
    /// Why it was not judged, as a clause.
    pub reason: String,
    /// If the run ended before the invariant's time limit: by how much, in virtual ns.
    pub missing_ns: Option<u64>,
}

impl Unjudged {
    /// Creates the entry.
    pub fn new(id: impl Into<String>, title: impl Into<String>, reason: impl Into<String>) -> Unjudged {
        Unjudged { id: id.into(), title: title.into(), reason: reason.into(), missing_ns: None }
    }

    /// Notes that the run ended this long before the invariant's time limit.
    #[must_use]
    pub fn missing(self, missing_ns: u64) -> Unjudged {
        Unjudged { missing_ns: Some(missing_ns), ..self }
    }
}

/// The death of a binary by an assertion, a signal or the watchdog.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Crash {
    /// The time in virtual ns; the finding for this crash has the same time and place.
    pub at_ns: u64,
    /// The node.
    pub place: Place,
    /// The server's own report.
    pub report: CrashReport,
}

impl Crash {
    /// Creates the entry.
    pub fn new(at_ns: u64, place: Place, report: CrashReport) -> Crash {
        Crash { at_ns, place, report }
    }
}

/// The report that a crashing server writes to its log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CrashReport {
    /// The cause and its place in the server's code: `assertion 'myself->numslots == 0' at cluster.c:5011`, or
    /// `SIGSEGV in clusterProcessPacket`. It contains no address, time or node ID, so it is equal for all seeds that hit
    /// one bug.
    pub signature: String,
    /// The names of the functions on the stack of the crashed thread, innermost first, as far as the server knows them.
    pub stack: Vec<String>,
    /// The beginning of the report, line by line. The server's dumps of clients, settings and memory are left out,
    /// because they may contain passwords.
    pub lines: Vec<String>,
}

impl CrashReport {
    /// A report that consists of its signature.
    pub fn new(signature: impl Into<String>) -> CrashReport {
        CrashReport { signature: signature.into(), stack: Vec::new(), lines: Vec::new() }
    }
}
