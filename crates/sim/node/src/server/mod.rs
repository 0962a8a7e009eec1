//! The server: client connections, the checks before each command, and the commands about the server itself.
//!
//! | file | what is in it |
//! |---|---|
//! | `acl` | ACL users and their permissions |
//! | `clients` | the state of each connection; subscriptions, client pauses, blocked clients |
//! | `commands` | the steps before and after each command, transactions, and the server's own commands |
//! | `scripts` | EVAL and SCRIPT, FCALL and FUNCTION |
//! | `redirect` | MOVED, ASK, TRYAGAIN and CLUSTERDOWN |
//! | `shutdown` | the state of a shutdown |
//! | `stats` | the counters of INFO |
//! | `hot_keys` | the cost of commands by key, for HOTKEYS |
//! | `key_events` | keyspace notifications |
//! | `tracking`, `invalidations` | CLIENT TRACKING: the tracking table, and sending invalidations |
//! | `latency`, `slow_log` | command durations: the latency monitor and the slow log |
//!
//! Other folders change its state only through the `pub(crate)` methods of [`Server`]. It never calls a command's
//! handler, which may need the whole node; the node's own `commands` folder does that.

pub(crate) mod acl;
pub(crate) mod clients;
pub(crate) mod commands;
mod hot_keys;
mod invalidations;
mod key_events;
mod key_writes;
mod latency;
mod redirect;
pub(crate) mod scripts;
pub(crate) mod shutdown;
mod slot_traffic;
mod slow_log;
mod stats;
pub(crate) mod tracking;

use litemap::LiteMap;
use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_protocol::settings::UserLines;
use rcsim_protocol::{Behaviour, Change, Command, Rule, Settings, Version};

use crate::cluster::Cluster;
use crate::command_table::Declaration;
use crate::context::Clock;
use crate::data::Data;
use crate::input::ConnectionId;
use crate::migration::SlotMigrations;
use crate::server::clients::Paused;
use acl::Acl;
use clients::Clients;
use commands::transactions::RunningTransaction;
use latency::EventSamples;
use scripts::Scripts;
use shutdown::Shutdown;
use slow_log::SlowLog;
use stats::Stats;
use tracking::Tracking;

/// Whether the process was started with a redis.conf, and whether CONFIG REWRITE can write it (CF-38).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ConfigFileAccess {
    /// The process was started without a config file.
    #[default]
    None,
    /// CONFIG REWRITE can write the config file.
    Writable,
    /// The config file is read-only, so CONFIG REWRITE fails.
    ReadOnly,
}

/// The parts of the node below the server, lent to it for one step. Even a reply needs them: it may close the client, and
/// the client may be a replica or the peer of a slot migration.
pub(crate) struct LowerParts<'a> {
    pub(crate) data: &'a mut Data,
    pub(crate) cluster: &'a Cluster,
    pub(crate) migrations: &'a mut SlotMigrations,
}

/// A client's command, with its row in the command table.
#[derive(Clone, Copy)]
pub(crate) struct SentCommand<'a> {
    pub(crate) connection: ConnectionId,
    pub(crate) declaration: &'static Declaration,
    pub(crate) command: &'a Command,
}

/// The client-facing state of a node: connections, users, scripts and statistics.
#[derive(Clone, Debug)]
pub(crate) struct Server {
    settings: Arc<Settings>,
    /// The server version, and the safeguards that are switched off.
    behaviour: Behaviour,
    acl: Acl,
    /// The error in the ACL users found at startup, if any; the process exits because of it.
    users_error: Option<String>,
    /// The contents of the ACL file (`aclfile`).
    acl_file: Vec<u8>,
    /// The clients whose ACL SAVE or CLUSTER SAVECONFIG waits for the disk, in the order of their requests.
    file_savers: Vec<ConnectionId>,
    clients: Clients,
    /// The transaction that EXEC is executing.
    transaction: Option<RunningTransaction>,
    scripts: Scripts,
    tracking: Tracking,
    stats: Stats,
    slow_log: SlowLog,
    large_requests: SlowLog,
    large_replies: SlowLog,
    /// The samples of the latency monitor, by event.
    latencies: LiteMap<&'static str, EventSamples>,
    /// MONITOR lines that have not been sent yet.
    monitored: Vec<String>,
    /// An upper estimate of their bytes.
    monitored_bytes: u64,
    /// The virtual time that the current command has taken (DEBUG SLEEP or a script), in µs.
    slept_us: u64,
    slot_traffic: slot_traffic::SlotTraffic,
    /// The tracking session of HOTKEYS, if there is one.
    hot_keys: Option<Box<hot_keys::HotKeys>>,
    /// `used_memory_peak`: the highest memory use seen at a cron tick, in bytes.
    peak_memory: u64,
    /// The shutdown in progress, if any.
    shutdown: Option<Shutdown>,
    /// SIGTERM has arrived, and no cron tick has handled it yet.
    has_pending_sigterm: bool,
    /// Whether CONFIG REWRITE has a config file to write.
    config_file: ConfigFileAccess,
}

impl Server {
    /// Creates the server state of a process that has just started.
    pub(crate) fn new(settings: Arc<Settings>, behaviour: Behaviour) -> Server {
        let version = behaviour.version;
        let acl = Acl::new(&settings, version);
        let users_error = acl.as_ref().err().cloned();
        let without_users = || Settings { user: UserLines::default(), ..Settings::clone(&settings) };
        let acl =
            acl.or_else(|_| Acl::new(&without_users(), version)).expect("there is nothing to misunderstand");
        Server {
            acl,
            users_error,
            acl_file: Vec::new(),
            file_savers: Vec::new(),
            settings,
            behaviour,
            clients: Clients::default(),
            transaction: None,
            scripts: Scripts::default(),
            tracking: Tracking::default(),
            stats: Stats::default(),
            slow_log: SlowLog::default(),
            large_requests: SlowLog::default(),
            large_replies: SlowLog::default(),
            latencies: LiteMap::new(),
            monitored: Vec::new(),
            monitored_bytes: 0,
            slept_us: 0,
            slot_traffic: slot_traffic::SlotTraffic::default(),
            hot_keys: None,
            peak_memory: 0,
            shutdown: None,
            has_pending_sigterm: false,
            config_file: ConfigFileAccess::None,
        }
    }

    /// Sets whether the process has a redis.conf, and whether it is writable.
    pub(crate) fn set_config_file(&mut self, file: ConfigFileAccess) {
        self.config_file = file;
    }

    /// Whether a replica can log in with this `masteruser` and `masterauth`. It gives up if its AUTH gets an error, as it
    /// does from a server without a password (RP-9).
    pub(crate) fn admits(&self, user: &str, password: &str) -> bool {
        match (user, password) {
            (_, "") => self.acl.needs_no_authentication(),
            ("", _) => !self.acl.has_no_password() && self.acl.authenticates(b"default", password.as_bytes()),
            _ => self.acl.authenticates(user.as_bytes(), password.as_bytes()),
        }
    }

    /// Loads the ACL file at startup, if `aclfile` is set. Users in redis.conf are then an error.
    pub(crate) fn load_acl_file_at_startup(&mut self, text: Option<&Vec<u8>>) {
        if !self.settings.aclfile.is_empty() {
            self.acl_file = text.cloned().unwrap_or_default();
            let taken = self.acl.load_file(&self.acl_file, &self.settings);
            let twice = || "users stand in redis.conf and in an ACL file: use one of them".to_owned();
            let has_both = !self.settings.user.0.is_empty();
            self.users_error = self.users_error.take().or(taken.err()).or_else(|| has_both.then(twice));
        }
    }

    /// The error in the ACL users found at startup, if any.
    pub(crate) fn acl_load_error(&self) -> Option<&str> {
        self.users_error.as_deref()
    }

    /// Registers a new client connection.
    pub(crate) fn open(
        &mut self,
        connection: ConnectionId,
        remote: SocketAddr,
        authenticated: bool,
        clock: Clock,
    ) {
        self.clients.open(connection, remote, authenticated, clock.cached_ms);
    }

    /// The number of connected clients.
    pub(crate) fn client_count(&self) -> usize {
        self.clients.len()
    }

    /// The kind of commands that are paused: writes or all; `None` if clients are not paused.
    pub(crate) fn paused(&self) -> Option<Paused> {
        self.clients.paused()
    }

    /// Whether the server has no work for cron ticks or for the end of an event loop turn.
    pub(crate) fn is_idle(&self) -> bool {
        !(self.has_pending_sigterm || self.has_waiting_clients() || self.has_waiting_script())
            && self.shutdown.is_none()
            && self.paused().is_none()
            && self.tracking.clients == 0
            && self.settings.timeout == 0
    }

    /// Samples the command counters and the memory peak for INFO; called on each cron tick.
    pub(crate) fn sample(&mut self, now_ms: i64, memory: u64) {
        self.stats.sample(now_ms);
        self.peak_memory = self.peak_memory.max(memory);
    }

    /// Replaces the settings; the node does this for all its parts at once.
    pub(crate) fn set_settings(&mut self, settings: &Arc<Settings>) {
        self.settings = Arc::clone(settings);
    }

    /// Whether a MIGRATE (MG-1) or a script (CM-32) is suspended midway. No other command may touch the data then.
    #[inline]
    pub(crate) fn is_suspended(&self, data: &Data) -> bool {
        data.migration().is_running() || self.has_waiting_script()
    }

    /// Whether the safeguard `rule` is switched on.
    #[inline]
    fn keeps(&self, rule: Rule) -> bool {
        self.behaviour.keeps(rule)
    }

    /// Whether the server version has this change from Redis 7.0.15.
    #[inline]
    fn has(&self, change: Change) -> bool {
        self.behaviour.has(change)
    }

    fn version(&self) -> Version {
        self.behaviour.version
    }

    /// Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self, data: &Data) -> usize {
        self.acl.assert_bookkeeping();
        let watches = self.clients.watched_keys();
        data.assert_client_counts(&watches, self.tracking.clients);
        watches.len() + self.clients.assert_bookkeeping() + self.tracking.assert_bookkeeping(&self.clients)
    }
}
