//! Replication: the replication stream, its ID and offsets, and the links that carry it.
//!
//! | file | what is in it |
//! |---|---|
//! | `backlog` | the tail of the stream, for replicas that reconnect or are slow |
//! | `pieces` | the data that a master sends to a replica |
//! | `master` | the master's side: PSYNC, propagation, pings, timeouts (RP-2 … RP-7, RP-14 … RP-17, RP-22, RP-23) |
//! | `full_sync` | the master's snapshots, and the replicas that share one (RP-18 … RP-20) |
//! | `identity` | the version and node ID that newer replicas announce (DV-23, DV-50) |
//! | `sync_options` | the REPLCONF options about the snapshot, and SYNC (RP-33) |
//! | `output` | writes to replica sockets, and output buffer limits (RP-20, RP-22) |
//! | `replica` | the replica's side: the link and its handshake (RP-8 … RP-15) |
//! | `apply` | applying the master's commands on a replica (RP-4) |
//! | `load` | loading the master's snapshot (RP-21) |
//! | `snapshot_file` | parsing the RDB file that a real master sends |
//! | `received` | storing the received snapshot on disk (RP-21, CF-40) |
//! | `mark` | digests of the data at replication offsets, for the checkers |
//! | `roles` | promotion and demotion (RP-25 … RP-31) |
//! | `info` | INFO replication and ROLE (CM-27, CM-28) |
//! | `replica_buffer` | the writes that a replica buffers during a full sync (DV-29) |
//! | `position` | the replication ID and offset in an RDB file (RB-4) |
//! | `formed` | links that are already up when a run begins |
//!
//! The stream holds real commands with their RESP length, so an equal ID and offset mean equal data. A snapshot is a
//! clone that shares the values; its size, and so the duration of a full sync, is as in Redis.

mod apply;
mod backlog;
mod formed;
mod full_sync;
mod identity;
mod info;
mod link_statistics;
mod load;
mod mark;
mod master;
mod output;
mod pieces;
mod position;
mod received;
mod replica;
mod replica_buffer;
mod roles;
mod snapshot_file;
mod sync_options;

use litemap::LiteMap;
use rcsim_protocol::{Command, Offset, ReplicationId};

pub(crate) use backlog::Backlog;
pub use load::{is_newline, newline};
pub(crate) use master::AttachedReplica;
pub use output::SOCKET_ROOM;
pub use pieces::{BulkPiece, Feed, Snapshot, StreamChunk};
pub(crate) use replica::MasterLink;

use crate::data::keyspace::DatabaseId;
use crate::input::ConnectionId;
use full_sync::FullSync;
use link_statistics::LinkStatistics;
use load::Incoming;

/// The replication state of a node.
#[derive(Clone, Debug)]
pub struct Replication {
    /// The replication ID (`master_replid`, RP-1).
    pub(crate) id: ReplicationId,
    /// The previous replication ID, and the first offset that no longer belongs to it (`master_replid2`, RP-1).
    pub(crate) previous: Option<(ReplicationId, Offset)>,
    /// The replication offset: the bytes of the stream that this node has produced or applied.
    pub(crate) offset: Offset,
    /// The replication backlog; `None` before the first replica (RP-2).
    pub(crate) backlog: Option<Backlog>,
    /// The replicas that are connected to this node.
    pub(crate) replicas: LiteMap<ConnectionId, AttachedReplica>,
    /// The state of the replication link to this node's master.
    pub(crate) link: MasterLink,
    /// The replication ID and offset to offer in the next PSYNC: Redis' "cached master" (RP-13, RP-27).
    pub(crate) cached: Option<(ReplicationId, Offset)>,
    /// The Unix time in seconds at which the replication link went down; 0 if it was never up since the start or the
    /// last promotion (EL-4).
    pub(crate) down_since_s: i64,
    /// The Unix time in seconds at which data last arrived from the master.
    pub(crate) last_io_s: i64,
    /// The master's last error reply in the present attempt to connect, and in the previous one. Only observers read them.
    pub(crate) refusals: [Option<Box<str>>; 2],
    /// The next command must be preceded by SELECT (RP-3).
    needs_select: bool,
    /// The database that the stream has selected at `offset` (DV-57).
    database: DatabaseId,
    /// See [`Replication::replicated_bytes`].
    replicated_bytes: u64,
    /// The number of replication cron runs so far.
    cron_loops: u64,
    /// The Unix time in seconds at which the last replica left (RP-7).
    no_replicas_since_s: i64,
    /// The number of replicas within `min-replicas-max-lag` at the last count (RP-23).
    good_replicas: usize,
    /// There is output to write to replicas at the end of the turn.
    has_output: bool,
    /// The snapshot that a child is producing for a full sync.
    full_sync: Option<FullSync>,
    /// An RDB file was written for a full sync, and `rdb-del-sync-files` has not been applied to it yet (CF-40).
    made_file: bool,
    /// The value of `made_file` at the end of the last save. Only observers read it.
    pub(crate) has_saved_over_file: bool,
    /// The snapshot that this replica is receiving.
    incoming: Option<Incoming>,
    /// The commands of a replicated transaction whose EXEC has not arrived yet (RP-4).
    transaction: Vec<Command>,
    /// A client sent WAIT, so REPLCONF GETACK is sent at the end of the turn (RP-24).
    pub(crate) asks_for_acks: bool,
    /// This replica's data differ from its master's stream, through a local or a skipped write (RP-5).
    pub(crate) strayed: bool,
    /// The number of children forked so far for full syncs and slot exports.
    pub(in crate::data) children: u32,
    loads: u32,
    link_statistics: LinkStatistics,
}

impl Replication {
    /// Whether replication has no work pending for the timer or the end of a turn.
    pub(super) fn is_idle(&self) -> bool {
        self.full_sync.is_none() && !self.has_output && !self.asks_for_acks
    }

    /// The state of a node that has just started, without any replication history (AO-17).
    pub(crate) fn new(id: ReplicationId) -> Replication {
        Replication {
            id,
            previous: None,
            offset: Offset::ZERO,
            backlog: None,
            replicas: LiteMap::new(),
            link: MasterLink::Off,
            cached: None,
            down_since_s: 0,
            last_io_s: 0,
            refusals: [None, None],
            needs_select: true,
            database: DatabaseId::FIRST,
            replicated_bytes: 0,
            cron_loops: 0,
            no_replicas_since_s: 0,
            good_replicas: 0,
            has_output: false,
            full_sync: None,
            made_file: false,
            has_saved_over_file: false,
            incoming: None,
            transaction: Vec::new(),
            asks_for_acks: false,
            strayed: false,
            children: 0,
            loads: 0,
            link_statistics: LinkStatistics::default(),
        }
    }

    /// The state of a long-running node at this replication ID and offset, after `cron_loops` runs of the replication
    /// cron.
    pub(crate) fn formed(id: ReplicationId, offset: Offset, now_s: i64, cron_loops: u64) -> Replication {
        let backlog = Some(Backlog::starting_at(offset));
        Replication {
            offset,
            backlog,
            last_io_s: now_s,
            needs_select: false,
            cron_loops,
            ..Replication::new(id)
        }
    }

    /// Whether a child is producing a snapshot for a full sync.
    pub(crate) fn has_full_sync_child(&self) -> bool {
        self.full_sync.is_some()
    }

    /// Records that a save has replaced the RDB file (CF-40).
    pub(in crate::data) fn note_new_rdb_file(&mut self) {
        self.has_saved_over_file = self.made_file;
    }

    /// Counts the online replicas that have acknowledged this offset (RP-24).
    pub(crate) fn acknowledged(&self, offset: Offset) -> i64 {
        let has = |replica: &&AttachedReplica| replica.is_online() && replica.ack >= offset;
        self.replicas.values().filter(has).count() as i64
    }

    /// The seconds since the master was last heard, or since the replication link went down (EL-3).
    pub(crate) fn master_silence_s(&self, cached_s: i64) -> i64 {
        cached_s - if self.link.is_up() { self.last_io_s } else { self.down_since_s }
    }

    /// Returns the number of items recounted. `good_replicas` is no cache: it lags as on a real server (RP-23).
    pub(super) fn assert_bookkeeping(&self) -> usize {
        self.backlog.as_ref().map_or(0, |backlog| backlog.assert_bookkeeping(self.offset))
    }
}
