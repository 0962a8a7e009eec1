//! The output of a run: events, client operations, replies and warnings.
//!
//! Each list keeps its items only until the caller of the world takes them; the world has no history. Recording the
//! optional details (packets, messages and fsyncs) never changes a run.

use std::collections::BTreeSet;

use rcsim_observe::audit::AuditReport;
use rcsim_observe::circumstances::{KnownDifference, LinkBacklog};
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{
    Event, Fsync, MessageStep, Operation, Packet, Place, Receipt, Reconfiguration, Record, RecordedWrite,
    Redirection,
};
use rcsim_protocol::Reply;
use rcsim_scenario::Edge;

use super::coverage::Coverage;
use super::{ApplicationHost, HostEvent};
use crate::event::Schedule;

/// A Redis command that a timeline entry sent to a node, and its reply.
#[derive(Clone, Debug)]
pub struct CommandResult {
    /// Index of the entry in the timeline.
    pub entry: u32,
    /// The name of the node that got the command.
    pub node: String,
    /// The virtual time in ns at which the command was sent.
    pub at_ns: u64,
    /// The reply; `None` if the node was down or never answered.
    pub reply: Option<Reply>,
}

/// The start or the end of one execution of a timeline entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryEdge {
    /// Index of the entry in the timeline.
    pub entry: u32,
    /// Whether the execution starts or ends.
    pub edge: Edge,
    /// The virtual time in ns.
    pub at_ns: u64,
}

/// The commands that can change a node's role, slots, settings, connections or files, or block its event loop.
const ADMINISTRATION: &str = "ACL BGREWRITEAOF BGSAVE CLIENT CLUSTER CONFIG DEBUG FAILOVER FLUSHALL FLUSHDB MIGRATE \
    MODULE PSYNC REPLCONF REPLICAOF SAVE SHUTDOWN SLAVEOF SYNC";

/// The subcommands of CLUSTER that change nothing.
const CLUSTER_QUERIES: &str = "COUNT-FAILURE-REPORTS COUNTKEYSINSLOT GETKEYSINSLOT HELP INFO KEYSLOT LINKS MYID \
    MYSHARDID NODES REPLICAS SHARDS SLAVES SLOT-STATS SLOTS";

/// Whether a command with these first two words does more than read the state of a node, or use keys as any client does.
pub fn is_administration(name: &[u8], subcommand: &[u8]) -> bool {
    let is_one_of =
        |given: &[u8], words: &str| words.split(' ').any(|word| word.as_bytes().eq_ignore_ascii_case(given));
    let is_query = is_one_of(name, "CLUSTER") && is_one_of(subcommand, CLUSTER_QUERIES)
        || is_one_of(name, "CONFIG") && is_one_of(subcommand, "GET")
        || is_one_of(name, "CLIENT") && !is_one_of(subcommand, "IMPORT-SOURCE KILL PAUSE UNPAUSE")
        || is_one_of(name, "DEBUG") && is_one_of(subcommand, "DIGEST");
    !is_query && is_one_of(name, ADMINISTRATION)
}

/// The output that the caller of the world has not taken yet, and the totals of the run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Journal {
    pub(crate) records: Vec<Record>,
    /// The client operations that have finished.
    pub(crate) operations: Vec<Operation>,
    /// The writes of clients without a history, each with the length of `records` at that moment.
    pub(crate) key_writes: Vec<(usize, RecordedWrite)>,
    /// The replies that have reached applications.
    pub(crate) receipts: Vec<Receipt>,
    pub(crate) reconfigurations: Vec<(Place, Reconfiguration)>,
    /// The MOVED and ASK replies that have reached simulated clients, each after its sender.
    pub(crate) redirections: Vec<(Place, Redirection)>,
    /// The input of the applications that a Rust test runs.
    pub(crate) host_events: Vec<(ApplicationHost, HostEvent)>,
    pub(crate) command_results: Vec<CommandResult>,
    /// The results that a fault in several steps waits for, after its entry's index. They are not for the caller.
    pub(crate) awaited_results: Vec<(u32, Option<CommandResult>)>,
    pub(crate) entry_edges: Vec<EntryEdge>,
    /// When redis-cli or a script last sent a command that [can change a node](is_administration), in ns.
    pub(crate) administered_ns: Option<u64>,
    /// Timeline indexes of the `check` entries whose expectations have to be evaluated now.
    pub(crate) due_checks: Vec<u32>,
    /// Warnings about things that the simulation cannot do with a real server, one line each.
    pub(crate) real_server_warnings: Vec<String>,
    /// The cluster bus messages that were sent; `None` unless the caller asked for them.
    pub(crate) packets: Option<Vec<Packet>>,
    /// What nodes did with bus messages; `None` unless the caller asked for it.
    pub(crate) messages: Option<Vec<MessageStep>>,
    /// The fsyncs that have completed; `None` unless the caller asked for them.
    pub(crate) fsyncs: Option<Vec<Fsync>>,
    /// The number of events of each kind since the start of the run.
    pub(crate) coverage: Coverage,
    /// The number of cluster bus messages sent since the start of the run.
    pub(crate) bus_message_count: u64,
    /// The bytes of those messages that were written to a connection.
    pub(crate) bus_byte_count: u64,
    /// Every program that has started at a terminal, with its output.
    pub(crate) programs: Vec<ProgramRun>,
    /// The nodes that programs have tried to connect to, after the program's index.
    pub(crate) dialed_nodes: BTreeSet<(usize, Place)>,
    /// What audits have reported, after the program's index. The event of its next command or its exit follows.
    pub(crate) audit_reports: Vec<(usize, AuditReport)>,
    /// Settings that CONFIG SET has changed but the simulation ignores, without duplicates.
    pub(crate) settings_without_effect: Vec<&'static str>,
    /// The periods in which bus messages have piled up in a node, since the start of the run.
    pub(crate) link_backlogs: Vec<LinkBacklog>,
    /// The known differences from real servers that simulated nodes have touched, each at most once.
    pub(crate) differences: Vec<KnownDifference>,
}

impl Journal {
    /// Stores an event, counts it, and adds it to the run's fingerprint.
    pub(crate) fn record(&mut self, place: Option<Place>, event: Event, schedule: &mut Schedule) {
        self.coverage.count(event.kind());
        let record = Record { at_ns: schedule.now().0, place, event };
        let fingerprint = schedule.fingerprint();
        record.words(&mut |word| fingerprint.mix(&[word]));
        self.records.push(record);
    }

    /// Whether anything waits that the checkers must see before the next event.
    #[inline]
    pub(crate) fn has_entry_results(&self) -> bool {
        !self.records.is_empty()
            || !self.entry_edges.is_empty()
            || !self.command_results.is_empty()
            || !self.receipts.is_empty()
            || !self.reconfigurations.is_empty()
    }
}
