//! The hub: [`Node`] owns the parts. Its event loop is in `turn`.

use std::net::IpAddr;
use std::sync::Arc;

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::bus::Message;
use rcsim_protocol::{
    Behaviour, Change, NodeFlags, NodeIx, Registry, ReplicationId, Rule, Settings, Version,
};

use crate::cluster::Cluster;
use crate::cluster::link::LinkId;
use crate::context::{Clock, Context};
use crate::cron::Timer;
use crate::data::Data;
use crate::event_loop::EventLoop;
use crate::input::ConnectionId;
use crate::migration::SlotMigrations;
use crate::prefetch::prefetch_value;
use crate::server::Server;
use crate::server::scripts::StackStore;

/// One server process of a Redis or Valkey cluster.
///
/// # Contract
///
/// * A node performs no I/O and does nothing between two calls. Time, random numbers and interned names come from the
///   [`Context`], so the same state, input and context always give the same effects. A clone is a fork of the process.
/// * The caller delivers one input at a time, and applies its [`Effect`](crate::Effect)s in order before the next.
///   It also delivers [`Input::Cron`](crate::Input::Cron) every [`Node::timer_period_ms`].
/// * [`Node::handle`] runs a whole turn of the event loop. For a turn with several inputs, call [`Node::take_in`] for
///   each, and then [`Node::end_turn`]. Socket writes come last in a turn, after nodes.conf and the AOF.
/// * Some effects block the process, such as a disk request with [`DiskWaiter::Process`](crate::DiskWaiter::Process).
///   The caller must then hold back the later effects and all inputs until the blocking effect is done.
/// * After [`Effect::Exit`](crate::Effect::Exit) the node ignores all inputs. A restart is a new [`Node::boot`] from
///   the files on the disk.
// The fields that every heartbeat reads come first, so that one prefetch covers them.
#[derive(Clone, Debug)]
#[repr(C)]
pub struct Node {
    pub(crate) event_loop: EventLoop,
    pub(crate) cluster: Cluster,
    /// The server version, and the safeguards that are switched off.
    behaviour: Behaviour,
    pub(crate) settings: Arc<Settings>,
    pub(crate) timer: Timer,
    pub(crate) data: Data,
    pub(crate) server: Server,
    pub(crate) migrations: SlotMigrations,
    /// The start time of the process, in Unix ms.
    pub(crate) started_ms: i64,
}

impl Node {
    /// A node that knows only itself.
    pub(crate) fn new(
        settings: Settings,
        behaviour: Behaviour,
        me: NodeIx,
        flags: NodeFlags,
        replication_id: ReplicationId,
        clock: Clock,
    ) -> Node {
        let hash_seed = xxhash_rust::xxh3::xxh3_64_with_seed(&clock.now_ms.to_le_bytes(), me.0.into());
        let settings = Arc::new(settings);
        Node {
            cluster: Cluster::new(Arc::clone(&settings), behaviour, clock.now_ms, me, flags),
            data: Data::new(Arc::clone(&settings), behaviour, clock.now_s(), replication_id, hash_seed),
            server: Server::new(Arc::clone(&settings), behaviour),
            migrations: SlotMigrations::new(Arc::clone(&settings), behaviour),
            settings,
            behaviour,
            event_loop: EventLoop::new(clock),
            started_ms: clock.now_ms,
            timer: Timer::default(),
        }
    }

    /// Accepts a bus connection from a peer and returns the link's ID. `remote` and `local` are the socket's IPs (HS-4,
    /// HS-10).
    pub fn accept_link(&mut self, remote: IpAddr, local: IpAddr, now_ms: i64) -> LinkId {
        self.cluster.accept_link(remote, local, now_ms)
    }

    /// Records how many bytes wait in a link's send buffer. The cron compares them with the limit (LK-9).
    pub fn note_unsent(&mut self, link: LinkId, bytes: u64) {
        self.cluster.note_unsent(link, bytes);
    }

    /// Counts the send buffers of all links towards `maxmemory`, and returns their memory in bytes (LK-9).
    pub fn charge_link_memory(&mut self) -> u64 {
        let bytes = self.cluster.link_memory();
        if self.data.set_link_memory(bytes) {
            self.wake();
        }
        bytes
    }

    /// Prefetches the fields that [`Node::prefetch`] reads, as an earlier stage of prefetching.
    #[inline(always)]
    pub fn prefetch_tables(&self) {
        prefetch_value(&self.event_loop);
        self.cluster.prefetch_tables();
    }

    /// Prefetches the memory that this message will need. It affects only the CPU cache.
    #[inline]
    pub fn prefetch(&self, link: LinkId, message: &Message) {
        self.cluster.prefetch(link, message);
        self.data.replication().prefetch_offset();
    }

    /// Sets the cached time, in Unix ms (CK-2).
    #[inline]
    pub(crate) fn set_cached_ms(&mut self, cached_ms: i64, cx: &mut Context<'_>) {
        self.event_loop.clock.cached_ms = cached_ms;
        cx.clock.cached_ms = cached_ms;
    }

    /// Sets the Unix time in ms by which keys expire from now on, whatever the host's clock shows.
    pub fn set_key_clock(&mut self, unix_ms: i64) {
        self.event_loop.clock.key_clock_ms = std::num::NonZeroI64::new(unix_ms);
    }

    /// Sets the settings of all parts; returns the old ones.
    pub(crate) fn set_settings(&mut self, settings: Settings) -> Arc<Settings> {
        let settings = Arc::new(settings);
        self.cluster.set_settings(&settings);
        self.data.set_settings(&settings);
        self.server.set_settings(&settings);
        self.migrations.set_settings(&settings);
        std::mem::replace(&mut self.settings, settings)
    }

    /// Ends the process.
    pub(crate) fn exit(&mut self, why: ExitCause, cx: &mut Context<'_>) {
        self.event_loop.exit(why, cx);
    }

    /// The node's current and cached time.
    pub(crate) fn clock(&self) -> Clock {
        self.event_loop.clock
    }

    /// Whether a MIGRATE (MG-1) or a script (CM-32) is paused midway. No other command may touch the data meanwhile.
    #[inline]
    pub(crate) fn is_suspended(&self) -> bool {
        self.server.is_suspended(&self.data)
    }

    /// Whether the process has ended.
    #[inline]
    pub(crate) fn has_exited(&self) -> bool {
        self.event_loop.has_exited()
    }

    /// Provides storage for the stacks of paused scripts, so that long scripts resume instead of being replayed.
    pub fn use_stack_store(&mut self, store: StackStore) {
        self.server.use_stack_store(store);
    }

    /// The client whose script makes the node answer BUSY. Until the script ends the node must get no input from its
    /// master, from its children or from a slot migration, and must not learn that this client has left.
    #[inline]
    pub fn busy_script_client(&self) -> Option<ConnectionId> {
        self.server.busy_script_client()
    }

    /// Whether a forked child is producing a snapshot for a diskless sync.
    pub fn has_streaming_child(&self) -> bool {
        self.data.has_streaming_child()
    }

    /// Whether the node accepts no bus connections yet, because it is loading its data at startup (BT-3). New links and
    /// their messages must wait.
    #[inline]
    pub fn defers_bus_connections(&self) -> bool {
        self.data.persistence().is_starting()
    }

    /// This node's interned ID.
    #[inline]
    pub fn me(&self) -> NodeIx {
        self.cluster.me()
    }

    /// The current settings.
    #[inline]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Whether a safeguard is active. A run can switch safeguards off to show what they prevent.
    #[inline]
    pub(crate) fn keeps(&self, rule: Rule) -> bool {
        self.behaviour.keeps(rule)
    }

    /// The Redis or Valkey version that this node runs.
    pub(crate) fn version(&self) -> Version {
        self.behaviour.version
    }

    /// Whether this node's version has the given change from Redis 7.0.15.
    #[inline]
    pub(crate) fn has(&self, change: Change) -> bool {
        self.behaviour.has(change)
    }

    /// Compares the caches, counters and indexes of all parts with a recount, in builds with debug assertions. It may be
    /// called between any two inputs. Returns the number of items recounted, as a measure of its cost.
    ///
    /// # Panics
    /// If one of them is wrong.
    pub fn assert_bookkeeping(&self, registry: &Registry) -> usize {
        if !cfg!(debug_assertions) || self.has_exited() {
            return 0;
        }
        self.cluster.assert_bookkeeping(registry)
            + self.data.assert_bookkeeping()
            + self.server.assert_bookkeeping(&self.data)
    }
}
