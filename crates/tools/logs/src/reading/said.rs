//! The log messages from which faults are inferred, in the wordings of Redis 3 to 8 and Valkey. Messages that are only
//! reported are in [`super::notice`].

use rcsim_formats::logs::message;
use rcsim_formats::logs::pattern::{Captures, captures, in_common_words, number, quotable, word};

use super::id::LoggedId;
use super::notice::{Effect, Notice};

/// The kind of a manual failover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Takeover {
    /// `CLUSTER FAILOVER`
    Agreed,
    /// `CLUSTER FAILOVER FORCE`
    Forced,
    /// `CLUSTER FAILOVER TAKEOVER`
    Taken,
}

impl Takeover {
    /// The words of the command.
    pub const fn command(self) -> &'static [&'static str] {
        match self {
            Takeover::Agreed => &["CLUSTER", "FAILOVER"],
            Takeover::Forced => &["CLUSTER", "FAILOVER", "FORCE"],
            Takeover::Taken => &["CLUSTER", "FAILOVER", "TAKEOVER"],
        }
    }
}

/// A failure of the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trouble {
    /// A snapshot could not be written.
    SaveFailed,
    /// The append-only file could not be written.
    AofFailed,
    /// An fsync of the append-only file returned an error.
    FsyncFailed,
    /// An fsync takes long.
    SlowDisk,
}

impl Trouble {
    /// The trouble whose end a message shows. Servers log no end of the other two.
    pub(crate) fn ended_by(text: &str) -> Option<Trouble> {
        const ENDS: [(&str, Trouble); 3] = [
            ("Background saving terminated with success", Trouble::SaveFailed),
            ("DB saved on disk", Trouble::SaveFailed),
            ("AOF write error looks solved", Trouble::AofFailed),
        ];
        ENDS.iter().find(|(start, _)| text.starts_with(start)).map(|(_, trouble)| *trouble)
    }
}

/// The origin of a node's ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdOrigin {
    /// nodes.conf
    Loaded,
    /// The process found no nodes.conf, and made a new ID.
    New,
    /// `CLUSTER RESET HARD`
    Reset,
}

/// The file from which a server loads its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataFile {
    /// dump.rdb
    Snapshot,
    /// The append-only file.
    Aof,
}

/// One thing that a server said.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogStatement {
    /// A process begins. A log has it once for each process, also if the server is too old to write it.
    Starting,
    /// Another line that a process writes only while it starts.
    StillStarting,
    /// Server and version: `redis 7.0.15`.
    Version(String),
    /// Its own ID.
    Identity(LoggedId, IdOrigin),
    /// Its port.
    Port(u16),
    /// It loaded its data from disk, in this many ms.
    DataLoaded(i64, DataFile),
    /// The number of keys in a snapshot that it loaded.
    KeysLoaded(i64),
    /// It was asked to end, by this signal or command.
    ShutdownRequested(&'static str),
    /// It ends.
    Exiting,
    /// It crashes, and writes a report.
    CrashReport,
    /// The cause of its crash or fatal error.
    Fatal(String),
    /// A node does not answer this one.
    Pfail(LoggedId),
    /// Another node, the first one, has lost the second one.
    Reported(LoggedId, LoggedId),
    /// The quorum for FAIL is reached.
    Fail(LoggedId),
    /// A node, the first one, says that the second one is FAIL.
    FailReceived(LoggedId, LoggedId),
    /// The FAIL flag of a node that answers again is cleared.
    FailCleared(LoggedId),
    /// The FAIL flag of a master that still has slots is cleared: twice the node timeout after FAIL, or later.
    FailExpired(LoggedId),
    /// `cluster_state:ok`
    StateOk,
    /// `cluster_state:fail`
    StateFail,
    /// It does not reach a majority of the masters.
    InMinority,
    /// A slot has no working master.
    SlotsUncovered,
    /// It plans an election, with its replication offset if the line has one.
    ElectionScheduled(Option<i64>),
    /// It asks for votes in this epoch.
    ElectionStarted(i64),
    /// It has this many votes, and needs so many.
    Votes(i64, i64),
    /// Its election is over without a majority.
    ElectionExpired,
    /// It won.
    ElectionWon,
    /// It is master now; its old one was this.
    OldMaster(LoggedId),
    /// It voted for this node in this epoch.
    VoteGranted(LoggedId, i64),
    /// It follows another master from now on.
    Reconfigured(LoggedId),
    /// Another node follows a master, the second one.
    ReplicaOf(LoggedId, LoggedId),
    /// A node has a new address.
    Moved(LoggedId, String),
    /// An operator wants it to take over.
    FailoverRequested(Takeover),
    /// A replica asks it to hand over.
    HandoverRequested(LoggedId),
    /// A manual failover is given up.
    FailoverTimedOut,
    /// The replication link to its master closed.
    MasterLost,
    /// Its master was silent for too long.
    MasterSilent,
    /// The connection of a replica closed.
    ReplicaLost(String),
    /// It connects to its master at this address.
    Connecting(String),
    /// Nothing listens there.
    Refused,
    /// It is in sync with its master; whether all data had to be sent.
    Synced(bool),
    /// The replication ID of its master, from which it got all data.
    MasterStream(String),
    /// Its own new replication ID.
    OwnStream(String),
    /// It asks its master for a resynchronisation.
    AsksForStream,
    /// It leaves its master for one without replicas.
    Migrating(LoggedId),
    /// A replica at this address asks for a resynchronisation.
    ReplicaAsks(String),
    /// That replica gets a partial resync.
    ReplicaContinues(String),
    /// That replica asks for a full sync.
    ReplicaNeedsAll(String),
    /// A full sync over two connections begins, with the replica at this address; it is empty in the replica's own log.
    TwoChannels(String),
    /// A script has run for this long, in ms.
    SlowScript(i64),
    /// It has started a child process, this many ms after the line that announced it.
    SlowFork(i64),
    /// Something is wrong with its disk, with the error if the line has one.
    Trouble(Trouble, String),
    /// Its own IP.
    OwnIp(String),
    /// A message that is reported as it stands.
    Notice(Notice),
}

use LogStatement as S;

type Reader = fn(Captures<'_>) -> Option<LogStatement>;

fn id(text: &str) -> LoggedId {
    LoggedId::leading(text)
}

fn version(server: &str, text: &str) -> Option<LogStatement> {
    Some(S::Version(format!("{server} {}", word(text))))
}

fn trouble(trouble: Trouble, error: &str) -> Option<LogStatement> {
    Some(S::Trouble(trouble, quotable(error)))
}

fn crashed_by(signal: &str) -> Option<LogStatement> {
    let signal = number(signal)?;
    let names = [(4, "SIGILL"), (6, "SIGABRT"), (8, "SIGFPE"), (11, "SIGSEGV")];
    let name = names.iter().find(|(number, _)| *number == signal);
    Some(S::Fatal(format!("signal {signal}{}", name.map_or(String::new(), |(_, name)| format!(" ({name})")))))
}

/// `1.234` seconds as ms.
fn loaded_in(seconds: &str, file: DataFile) -> Option<LogStatement> {
    let (whole, fraction) = seconds.split_once('.')?;
    Some(S::DataLoaded(number(whole)?.checked_mul(1000)?.checked_add(number(fraction)?)?, file))
}

/// Most lines of a long log begin with one of these or with a number, and are not compared with the patterns.
const ROUTINE: [&str; 10] = [
    "Background saving started",
    "Background saving terminated with success",
    "DB saved",
    "Fork CoW",
    "RDB: ",
    "BGSAVE done",
    "Accepted ",
    "Client closed",
    "DB 0: ",
    "Non blocking connect",
];

/// The first pattern that matches counts.
#[rustfmt::skip]
const PATTERNS: &[(&str, Reader)] = &[
    ("oO0OoO0OoO0Oo", |_| Some(S::Starting)),
    ("Redis version={},", |[text, ..]| version("redis", text)),
    ("Valkey version={},", |[text, ..]| version("valkey", text)),
    ("Server started, Redis version {}", |[text, ..]| version("redis", text)),
    ("Increased maximum number of open files", |_| Some(S::StillStarting)),
    ("Configuration loaded", |_| Some(S::StillStarting)),
    ("Warning: no config file", |_| Some(S::StillStarting)),
    ("monotonic clock", |_| Some(S::StillStarting)),
    ("Server initialized", |_| Some(S::StillStarting)),
    ("Running mode=cluster, port={}", |[port, ..]| number(port)?.try_into().ok().map(S::Port)),
    (message::ID_LOADED_AS, |[own, ..]| Some(S::Identity(id(own), IdOrigin::Loaded))),
    (message::ID_CREATED_AS, |[own, ..]| Some(S::Identity(id(own), IdOrigin::New))),
    ("Node hard reset, now I'm {}", |[own, ..]| Some(S::Identity(id(own), IdOrigin::Reset))),
    ("IP address for this node updated to {}", |[ip, ..]| Some(S::OwnIp(word(ip)))),
    ("DB loaded from disk: {}", |[seconds, ..]| loaded_in(seconds, DataFile::Snapshot)),
    ("DB loaded from append only file: {}", |[seconds, ..]| loaded_in(seconds, DataFile::Aof)),
    ("Done loading RDB, keys loaded: {}", |[keys, ..]| number(keys).map(S::KeysLoaded)),

    ("Received SIGTERM", |_| Some(S::ShutdownRequested("SIGTERM"))),
    ("Received SIGINT", |_| Some(S::ShutdownRequested("SIGINT"))),
    ("Received shutdown signal", |_| Some(S::ShutdownRequested("a signal"))),
    ("User requested shutdown", |_| Some(S::ShutdownRequested("SHUTDOWN or a signal"))),
    ("Redis is now ready to exit", |_| Some(S::Exiting)),
    ("Valkey is now ready to exit", |_| Some(S::Exiting)),
    ("=== {} BUG REPORT START", |_| Some(S::CrashReport)),
    ("=== ASSERTION FAILED", |_| Some(S::CrashReport)),
    ("==> {} is not true", |[check, ..]| Some(S::Fatal(format!("a failed assertion, {}", quotable(&check.replace('\'', "")))))),
    ("Redis {} crashed by signal: {}", |[_, signal, _]| crashed_by(signal)),
    ("valkey {} crashed by signal: {}", |[_, signal, _]| crashed_by(signal)),
    ("Valkey {} crashed by signal: {}", |[_, signal, _]| crashed_by(signal)),
    ("Guru Meditation: {}", |[why, ..]| Some(S::Fatal(format!("a panic, {}", quotable(why))))),
    ("Out Of Memory allocating {}", |[bytes, ..]| Some(S::Fatal(format!("out of memory when it asked for {} bytes", word(bytes))))),
    (message::CONFIG_NOT_SAVED, |_| Some(S::Fatal("it could not write nodes.conf".to_owned()))),
    (message::AOF_NOT_WRITTEN, |_| Some(S::Fatal("it could not write its AOF with appendfsync always".to_owned()))),
    (message::AOF_NOT_SYNCED, |_| Some(S::Fatal("an fsync of its AOF failed with appendfsync always".to_owned()))),
    ("FATAL: {}AOF can't be turned on", |_| Some(S::Fatal("it could not turn its AOF on again after a full sync".to_owned()))),
    ("Replica was unable to write command to disk", |_| Some(S::Fatal("it could not write a command of its master to disk".to_owned()))),

    (message::PFAIL, |[node, ..]| Some(S::Pfail(id(node)))),
    (message::FAILURE_REPORTED, |[by, node, _]| Some(S::Reported(id(by), id(node)))),
    (message::MARKED, |[node, ..]| Some(S::Fail(id(node)))),
    (message::FAIL_RECEIVED_ABOUT, |[by, node, _]| Some(S::FailReceived(id(by), id(node)))),
    (message::FAIL_RECEIVED, |[by, ..]| Some(S::FailReceived(id(by), LoggedId::UNKNOWN))),
    (message::FAIL_CLEARED_LATE, |[node, ..]| Some(S::FailExpired(id(node)))),
    (message::FAIL_CLEARED, |[node, ..]| Some(S::FailCleared(id(node)))),
    (message::STATE_OK, |_| Some(S::StateOk)),
    (message::STATE_FAIL, |_| Some(S::StateFail)),
    ("Cluster is currently down: I am part of a minority", |_| Some(S::InMinority)),
    ("Cluster is currently down: At least one hash slot", |_| Some(S::SlotsUncovered)),
    ("Address updated for node {}, now {}", |[node, address, _]| Some(S::Moved(id(node), word(address)))),

    (message::ELECTION_DELAYED_FOR, |[.., offset]| Some(S::ElectionScheduled(number(offset)))),
    (message::ELECTION_DELAYED, |_| Some(S::ElectionScheduled(None))),
    (message::ELECTION_STARTED, |[epoch, ..]| number(epoch).map(S::ElectionStarted)),
    ("Needed quorum: {}so far: {}", |[needed, got, _]| Some(S::Votes(number(got)?, number(needed)?))),
    (message::ELECTION_EXPIRED, |_| Some(S::ElectionExpired)),
    ("Failover election {}Resetting", |_| Some(S::ElectionExpired)),
    (message::ELECTION_WON, |_| Some(S::ElectionWon)),
    ("Setting myself to master{}old master is {}", |[_, old, _]| Some(S::OldMaster(id(old)))),
    (message::VOTE_GRANTED, |[node, epoch, _]| Some(S::VoteGranted(id(node), number(epoch)?))),
    (message::RECONFIGURED_TO, |[_, master, _]| Some(S::Reconfigured(id(master)))),
    (message::LAST_SLOT_LOST_TO, |[_, master, _]| Some(S::Reconfigured(id(master)))),
    (message::SUB_REPLICA_OF_GRANDMASTER, |[_, master, _]| Some(S::Reconfigured(id(master)))),
    (message::SUB_REPLICA_OF, |[_, master, _]| Some(S::Reconfigured(id(master)))),
    (message::MIGRATING_TO, |[master, ..]| Some(S::Migrating(id(master)))),
    ("A failover occurred in shard {}; node {} to node {}", |[_, old, new]| Some(S::ReplicaOf(id(old), id(new)))),
    ("Node {} is now a replica of node {}", |[node, master, _]| Some(S::ReplicaOf(id(node), id(master)))),
    (message::MANUAL_FAILOVER, |_| Some(S::FailoverRequested(Takeover::Agreed))),
    (message::FORCED_FAILOVER, |_| Some(S::FailoverRequested(Takeover::Forced))),
    (message::TAKEOVER, |_| Some(S::FailoverRequested(Takeover::Taken))),
    (message::FAILOVER_REQUESTED_BY, |[node, ..]| Some(S::HandoverRequested(id(node)))),
    (message::FAILOVER_TIMED_OUT, |_| Some(S::FailoverTimedOut)),

    ("Connecting to MASTER {}", |[address, ..]| Some(S::Connecting(word(address)))),
    ("Reconnecting to MASTER {}", |[address, ..]| Some(S::Connecting(word(address)))),
    ("Error condition on socket for SYNC: Connection refused", |_| Some(S::Refused)),
    ("Unable to connect to MASTER: Connection refused", |_| Some(S::Refused)),
    ("Connection with master lost", |_| Some(S::MasterLost)),
    ("MASTER timeout: no data nor PING", |_| Some(S::MasterSilent)),
    // The extra connection of a full sync ends with that sync.
    ("Connection with replica {} lost", |[address, ..]| (!address.contains("rdbchannel")).then(|| S::ReplicaLost(quotable(address)))),
    ("Trying a partial resynchronization", |_| Some(S::AsksForStream)),
    ("Partial resynchronization not possible", |_| Some(S::AsksForStream)),
    ("Replica {} asks for synchronization", |[address, ..]| Some(S::ReplicaAsks(word(address)))),
    ("Partial resynchronization request from {} accepted", |[address, ..]| Some(S::ReplicaContinues(word(address)))),
    ("Full resync requested by replica {}", |[address, ..]| Some(S::ReplicaNeedsAll(word(address)))),
    ("Replica {} is capable of {} channel", |[address, ..]| Some(S::TwoChannels(word(address)))),
    ("PSYNC is not possible, initialize RDB channel", |_| Some(S::TwoChannels(String::new()))),
    ("Full resync from master: {}:", |[stream, ..]| Some(S::MasterStream(word(stream)))),
    ("MASTER {} sync: Finished with success", |_| Some(S::Synced(true))),
    // In a full sync over two connections, this is only the start of the second one.
    ("MASTER {} accepted a Partial Resynchronization{}", |[_, rest, _]| (!rest.starts_with(',')).then_some(S::Synced(false))),
    ("Replication backlog created{}IDs are '{}'", |[_, stream, _]| Some(S::OwnStream(word(stream)))),
    ("Setting secondary replication ID{}New replication ID is {}", |[_, stream, _]| Some(S::OwnStream(word(stream)))),

    ("Slow script detected{} after {}", |[_, ms, _]| number(ms).filter(|ms| *ms < 1 << 40).map(S::SlowScript)),
    ("Lua slow script detected{} after {}", |[_, ms, _]| number(ms).filter(|ms| *ms < 1 << 40).map(S::SlowScript)),
    (message::AOF_SYNC_SLOW, |_| trouble(Trouble::SlowDisk, "")),
    ("Error writing to the AOF file: {}", |[error, ..]| trouble(Trouble::AofFailed, error)),
    ("Short write while writing to the AOF", |_| trouble(Trouble::AofFailed, "")),
    ("Fail to fsync the AOF file: {}", |[error, ..]| trouble(Trouble::FsyncFailed, error)),
    (message::BGSAVE_FAILED, |_| trouble(Trouble::SaveFailed, "")),
    (message::SAVE_FAILED, |_| trouble(Trouble::SaveFailed, "")),
    ("Write error {}saving DB{}: {}", |[.., error]| trouble(Trouble::SaveFailed, error)),
    ("Failed opening the {}RDB file{} for saving: {}", |[.., error]| trouble(Trouble::SaveFailed, error)),
    ("Failed opening .rdb for saving: {}", |[error, ..]| trouble(Trouble::SaveFailed, error)),
    ("Failed to fsync directory while saving DB: {}", |[error, ..]| trouble(Trouble::SaveFailed, error)),
    ("Error moving temp DB file{}): {}", |[_, error, _]| trouble(Trouble::SaveFailed, error)),
];

impl LogStatement {
    /// The meaning of a message; `None` if it is of no interest here, or unknown.
    pub fn parse(text: &str) -> Option<LogStatement> {
        if text.starts_with(|letter: char| letter.is_ascii_digit())
            || ROUTINE.iter().any(|start| text.starts_with(start))
        {
            return None;
        }
        let text = in_common_words(text);
        let text = text.trim_start_matches(['*', ' ']);
        let text = ["Dual channel replication: ", "Replica bio thread: "]
            .iter()
            .fold(text, |text, part| text.strip_prefix(part).unwrap_or(text));
        let mut matches = PATTERNS.iter().filter_map(|(pattern, read)| read(captures(pattern, text)?));
        matches.next().or_else(|| Notice::parse(text).map(S::Notice))
    }

    /// The addresses or names that follow the IDs of nodes: `id (name)`.
    pub fn names(text: &str) -> impl Iterator<Item = (LoggedId, &str)> {
        text.match_indices(" (").filter_map(|(position, _)| {
            let node = id(position.checked_sub(40).and_then(|start| text.get(start..position))?);
            let (name, _) = text[position + 2..].split_once(')')?;
            (node.is_whole() && !name.is_empty() && !name.contains(' ')).then_some((node, name))
        })
    }

    /// The ID and the client address of a node whose bus port refuses connections; servers log this at the level `verbose`.
    pub(crate) fn unreachable_address(text: &str) -> Option<(LoggedId, String)> {
        /// The default distance of the bus port from the client port.
        const BUS_PORT_OFFSET: u16 = 10_000;
        let (node, rest) = text.strip_prefix("Connection with Node ")?.split_once(" at ")?;
        let (ip, bus_port) = rest.split_once(" failed")?.0.rsplit_once(':')?;
        let port = bus_port.parse::<u16>().ok()?.checked_sub(BUS_PORT_OFFSET)?;
        Some((id(node), format!("{}:{port}", word(ip)))).filter(|(node, _)| node.is_whole())
    }

    /// The IDs of the other nodes in it.
    pub fn others(&self) -> impl Iterator<Item = LoggedId> + use<> {
        let mut copy = self.clone();
        let ids = copy.others_mut().map(|id| id.copied());
        ids.into_iter().flatten().filter(|id| *id != LoggedId::UNKNOWN)
    }

    /// The same, for editing.
    pub fn others_mut(&mut self) -> [Option<&mut LoggedId>; 2] {
        match self {
            S::Pfail(id)
            | S::Fail(id)
            | S::FailCleared(id)
            | S::FailExpired(id)
            | S::OldMaster(id)
            | S::VoteGranted(id, _)
            | S::Reconfigured(id)
            | S::Migrating(id)
            | S::ReplicaOf(id, _)
            | S::Moved(id, _)
            | S::HandoverRequested(id)
            | S::Notice(Notice { about: Some(id), .. }) => [Some(id), None],
            S::FailReceived(by, id) | S::Reported(by, id) => [Some(by), Some(id)],
            _ => [None, None],
        }
    }

    /// The node that is FAIL from now on.
    pub fn failed(&self) -> Option<LoggedId> {
        match self {
            S::Fail(id) | S::FailReceived(_, id) => Some(*id),
            _ => None,
        }
    }

    /// Whether only a process that starts writes it.
    pub(crate) fn is_of_start(&self) -> bool {
        match self {
            S::Starting | S::StillStarting | S::Version(_) | S::Port(_) => true,
            S::Identity(_, origin) => *origin != IdOrigin::Reset,
            _ => self.has_effect(Effect::Standalone),
        }
    }

    /// Whether it is a notice with this effect.
    pub fn has_effect(&self, effect: Effect) -> bool {
        matches!(self, S::Notice(notice) if notice.kind.effect == effect)
    }

    /// Whether it is a notice with this name in JSON.
    pub fn is_notice(&self, word: &str) -> bool {
        matches!(self, S::Notice(notice) if notice.kind.word == word)
    }

    /// Whether it turns a replica into a master, or a master into a replica.
    pub fn changes_role(&self) -> bool {
        matches!(self, S::Reconfigured(_) | S::ElectionWon | S::FailoverRequested(Takeover::Taken))
            || self.has_effect(Effect::ChangesRole)
    }
}
