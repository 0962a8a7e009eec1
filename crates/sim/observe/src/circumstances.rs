//! Causes that no event shows: what blocked a process, and the values that the scenario gave to faults, devices and clients.

use std::ops::Range;

use rcsim_protocol::passwords::Passwords;
use rcsim_protocol::{Epoch, NodeIx, Slot};

use crate::record::Place;

/// The circumstances of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Circumstances {
    /// The versions that the scenario gives its nodes, in words.
    pub versions: String,
    /// The profile of each client of the scenario, in words.
    pub profiles: Vec<String>,
    /// The blocks that clients could notice, by node and then in order of time.
    pub blocks: Vec<(Place, Block)>,
    /// The periods in which a node loaded a file or its master's snapshot, in ns, in the same order. It answered LOADING
    /// meanwhile, unless it kept its old data with `swapdb`.
    pub loads: Vec<(Place, Range<u64>)>,
    /// A run that keeps no records has none.
    pub values: Option<ScenarioValues>,
    /// The entries that wait for a request: the id, the requests in words, and the number of the match that triggers it.
    pub awaited_requests: Vec<(String, String, u32)>,
    /// The names of the variables that programs inherit. Reports mask their values.
    pub inherited_variables: Vec<String>,
    /// The passwords of the scenario. Reports mask them.
    pub passwords: Passwords,
    /// The bytes that all nodes have sent on the cluster bus, without the headers of TCP and IP.
    pub bus_bytes: u64,
    /// The current epoch of each node at the end, by place; `None` if it has no process.
    pub current_epochs: Vec<Option<Epoch>>,
    /// The slots that no running node claims at the end, although other nodes list this node as their owner. Each range of
    /// slots is represented by its first.
    pub listed_owners: Vec<(Slot, NodeIx)>,
    /// Where and when reads were stale. A run that keeps no records has none.
    pub stale_series: Vec<StaleSeries>,
    /// The periods in which bus messages piled up in a node's memory, in order of their start.
    pub link_backlogs: Vec<LinkBacklog>,
    /// The known differences from real servers that the run has touched, each at most once.
    pub differences: Vec<KnownDifference>,
}

/// A period in which a node kept at least [`LinkBacklog::SMALLEST`] bytes of bus messages that it could not send.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LinkBacklog {
    /// The node.
    pub node: Place,
    /// The receiver of its longest queue at the peak; `None` if no node has that address.
    pub peer: Option<Place>,
    /// The most memory that the messages took, in bytes.
    pub peak_bytes: u64,
    /// When they were first measured, in ns.
    pub from_ns: u64,
    /// When they were last measured, in ns.
    pub until_ns: u64,
}

impl LinkBacklog {
    /// Less memory is not recorded, in bytes.
    pub const SMALLEST: u64 = 1_000_000;
}

/// An item of `docs/reference/differences.md`, with the first occasion on which a run has touched it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum KnownDifference {
    /// A node deleted data of real size in no time, because their slots were not its own.
    InstantDeletion {
        /// The node.
        node: Place,
        /// The keys.
        keys: u64,
    },
    /// A node flushed data of real size without the wait that a real server imposes on the client.
    InstantFlush {
        /// The node.
        node: Place,
        /// The time that freeing them takes, in ns.
        needs_ns: u64,
    },
    /// A master fetched slots over a slow link.
    FetchOverSlowLink {
        /// The mean one-way latency, in ns.
        latency_ns: u64,
    },
    /// A node reached a `maxmemory` of which an empty real server needs a large part.
    TinyMaxmemory {
        /// The node.
        node: Place,
        /// The limit, in bytes.
        limit: u64,
    },
    /// Many nodes of a very large cluster were suspected, which keeps real nodes busy.
    ProcessorTime,
    /// A timeline entry expects the exact reply of a command whose output differs by design.
    ExpectedReply {
        /// The entry's id.
        entry: String,
        /// The command's name.
        command: String,
    },
}

/// Stale reads that one node has answered without a long break.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct StaleSeries {
    /// The node.
    pub node: Place,
    /// The number of reads.
    pub count: u64,
    /// When the oldest write that the first read missed was acknowledged, in ns.
    pub missed_ns: u64,
    /// When the first reply arrived, in ns.
    pub first_ns: u64,
    /// When the last one arrived, in ns.
    pub last_ns: u64,
}

/// A period in which a process was in one blocking call, or in several of one kind with hardly a break.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Block {
    /// What the process did.
    pub cause: BlockCause,
    /// Its start, in ns.
    pub from_ns: u64,
    /// Its end, or the end of the run, in ns.
    pub until_ns: u64,
    /// The number of calls. The steps of one operation, such as a flush, are one call.
    pub calls: u64,
    /// The longest of them, in ns.
    pub longest_ns: u64,
}

/// What keeps a process from reading its input.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum BlockCause {
    /// An fsync in the main thread.
    Fsync(ServerFile),
    /// A write or a rename in the main thread.
    Write(ServerFile),
    /// MIGRATE waits for its target; `None` if no node has that address.
    Migrate(Option<Place>),
    /// A fork.
    Fork,
    /// Sending or receiving ordinary keys of the scenario key `data`.
    Bulk,
    /// The whole MIGRATE of a big key, or its RESTORE at the target.
    BigKey {
        /// Its slot.
        slot: Slot,
        /// Its memory.
        bytes: u64,
    },
    /// A replica frees its old data before it loads its master's snapshot.
    Flush,
    /// FLUSHALL, FLUSHDB or CLUSTER FLUSHSLOT frees data of real size.
    FlushCommand,
    /// A replica frees its data, because a command such as CLUSTER RESET makes it an empty master.
    Reset,
    /// A snapshot in the main thread, as for SAVE.
    Save,
    /// The final snapshot of a shutdown.
    LastSave,
    /// A Lua script.
    Script,
    /// Another command that takes time, such as DEBUG SLEEP.
    Command,
    /// A fault slows down every iteration of the event loop.
    SlowLoop,
    /// A server binary does not show what it does.
    #[default]
    Unknown,
}

/// A file of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ServerFile {
    /// The cluster configuration.
    NodesConf,
    /// The append-only file.
    Aof,
    /// A snapshot, a directory, or any other file.
    Other,
}

/// Keys of a scenario, each with its value as text.
pub type KeyValues = Vec<(&'static str, String)>;

/// The values of a scenario that explanations quote.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ScenarioValues {
    /// The parameters of each entry in [`crate::Summary::faults`], apart from its targets.
    pub faults: Vec<KeyValues>,
    /// `disk.fsync`.
    pub fsync: String,
    /// The keys of `network` that do not have their defaults.
    pub network: KeyValues,
    /// `process.fork-per-gib`, in ns.
    pub fork_per_gib_ns: u64,
    /// `process.load-per-key`, in ns.
    pub load_per_key_ns: u64,
    /// The keys of the liveness probe; empty without one.
    pub probe: KeyValues,
    /// The zone of each node, by place.
    pub zones: Vec<Option<String>>,
    /// The clients, by number.
    pub clients: Vec<ClientValues>,
}

/// The behaviour of a client: that of its profile, unless the scenario overrides it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ClientValues {
    /// The profile's name.
    pub profile: &'static str,
    /// How long it waits for a reply, in ns; `None`: for ever.
    pub timeout_ns: Option<u64>,
    /// The most retries of one request.
    pub retries: u32,
    /// Whether it keeps refreshing its slot map for as long as a node refuses connections.
    pub refreshes_on_error: bool,
    /// Whether a request waits for the node to which it was routed first, and only a reconnect causes such a refresh.
    pub queues_per_node: bool,
    /// The interval of its periodic refreshes, in ns.
    pub refresh_every_ns: Option<u64>,
    /// The minimum time between two refreshes, in ns.
    pub refresh_pause_ns: u64,
    /// Whether it sends reads to replicas.
    pub reads_from_replicas: bool,
}
