//! Starts a node: from its nodes.conf, as a new node, as a member of an already running cluster (`formed`,
//! `recorded`), or without cluster mode (`standalone`).
//!
//! Rules: BT-1, BT-4, BT-10, BT-11, NC-5, NC-10 … NC-15, HS-10, CK-6, CF-13, BS-6. The data set is loaded in
//! `data/persistence` (BT-7). A new node ID is synced to disk before anything else happens (NC-5).

mod formed;
mod recorded;
mod standalone;

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::nodes_conf::{CorruptConfig, SavedConfig};
use rcsim_protocol::settings::BUS_PORT_DISTANCE;
use rcsim_protocol::{Behaviour, Offset, ReplicationId, Settings};

use crate::cluster::Cluster;
use crate::cluster::nodes_conf;
use crate::context::Context;
use crate::data::persistence::{DataDamage, Files, Source};
use crate::node::Node;
use crate::server::ConfigFileAccess;

pub use crate::cluster::formed::{FormedMember, FormedTable};
pub use formed::Formed;
pub use recorded::Recorded;
pub use standalone::Standalone;

/// The settings and files with which a server process starts.
#[derive(Clone, Debug)]
pub struct Boot {
    /// The settings. [`Node::boot`] forces `cluster-enabled` on, and replaces `port` and `cluster-port` by the fields below.
    pub settings: Settings,
    /// The port for clients.
    pub port: u16,
    /// The port of the cluster bus.
    pub cport: u16,
    /// The content of nodes.conf; `None` if the file does not exist.
    pub config: Option<Vec<u8>>,
    /// The other files on the disk, such as the RDB file and the AOF.
    pub files: Files,
    /// The time by which keys expire, if it is set from outside: see [`Node::set_key_clock`].
    pub key_clock_ms: Option<i64>,
    /// The server version, and the safeguards that are switched off.
    pub behaviour: Behaviour,
}

/// A server process that is already running when the simulation begins; part of [`Formed`] and [`Recorded`].
#[derive(Clone, Debug)]
pub struct LongRunning {
    /// The settings. `cluster-enabled` is forced on, and `port` and `cluster-port` are replaced by the fields below.
    pub settings: Settings,
    /// The server version, and the safeguards that are switched off.
    pub behaviour: Behaviour,
    /// The port for clients.
    pub port: u16,
    /// The port of the cluster bus.
    pub cport: u16,
    /// The replication offset of the node's shard.
    pub offset: Offset,
    /// The replication ID of the node's shard.
    pub replication_id: ReplicationId,
}

/// Why a process does not start.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BootError {
    /// nodes.conf is corrupt: the process exits (NC-7) or crashes (NC-8).
    #[error(transparent)]
    CorruptConfig(#[from] CorruptConfig),
}

impl BootError {
    /// The exit cause that is reported for this error.
    pub fn cause(&self) -> ExitCause {
        match self {
            BootError::CorruptConfig(_) => ExitCause::ConfigCorrupt,
        }
    }
}

impl Node {
    /// Sets whether the process has a redis.conf, and whether CONFIG REWRITE can write it. The default is no file.
    pub fn started_from(&mut self, file: ConfigFileAccess) {
        self.server.set_config_file(file);
    }

    /// Starts a server process (BT-1). If nodes.conf is missing or empty, the node gets a new ID (NC-5).
    ///
    /// # Errors
    ///
    /// nodes.conf is corrupt.
    pub fn boot(boot: Boot, cx: &mut Context<'_>) -> Result<Node, BootError> {
        let settings = effective_settings(boot.settings, boot.port, boot.cport);
        let saved = nodes_conf::load(boot.config.as_deref(), boot.behaviour)?;
        let mut node = Node::from_config(settings, boot.behaviour, saved.as_ref(), cx);
        boot.key_clock_ms.into_iter().for_each(|unix_ms| node.set_key_clock(unix_ms));
        cx.clock = node.clock();
        node.cluster.start(saved.is_none(), cx);
        node.load_files(&boot.files, cx);
        Ok(node)
    }

    /// Loads the users, starts to load the data set, and ends the first turn.
    fn load_files(&mut self, files: &Files, cx: &mut Context<'_>) {
        self.server.load_acl_file_at_startup(files.get(&self.settings.aclfile));
        if let Some(found) = self.data.start_loading(files, self.cluster.am_master(), cx).transpose() {
            self.install_loaded_data(found, cx);
        }
        self.exit_if_users_invalid(cx);
        self.end_turn(cx);
    }

    /// Ends the process if redis.conf or the ACL file defines an invalid user (CM-36).
    fn exit_if_users_invalid(&mut self, cx: &mut Context<'_>) {
        if self.server.acl_load_error().is_some() && !self.has_exited() {
            self.exit(ExitCause::UsersCorrupt, cx);
        }
    }

    /// Finishes the startup once the data set is loaded. Returns false if `load` is not the startup load, but a
    /// replica's sync.
    pub(crate) fn finish_startup_load(&mut self, load: u32, cx: &mut Context<'_>) -> bool {
        let Some(source) = self.data.end_loading(load) else { return false };
        self.install_loaded_data(Ok(source), cx);
        if !self.has_exited() {
            // The cron did not run during loading, so it is due now.
            self.server_cron(cx);
        }
        true
    }

    /// Takes over the data found on disk and checks who owns their slots. Damaged data end the process (BT-1).
    fn install_loaded_data(&mut self, found: Result<Source, DataDamage>, cx: &mut Context<'_>) {
        let taken = found.and_then(|source| {
            self.data.suppress_key_events(true);
            let taken = self.data.install_loaded_data(source, self.cluster.am_master(), cx);
            self.data.suppress_key_events(false);
            taken?;
            match self.server.refresh_functions(&self.data) {
                // WebAssembly cannot run function libraries, so it keeps them unchecked.
                Err(error) if !cfg!(target_family = "wasm") => Err(DataDamage::Library(error.to_string())),
                _ => Ok(()),
            }
        });
        if let Err(damage) = taken {
            self.data.report_data_damage(damage, cx);
            return self.exit(ExitCause::DataCorrupt, cx);
        }
        if !self.settings.cluster_enabled {
            return;
        }
        let foreign = self.cluster.verify_slots_with_keys(&self.data, cx);
        self.data.delete_slots(&foreign, cx);
        self.migrations.track_loaded_imports(&self.cluster, &self.data, cx);
    }

    /// Builds a node from its nodes.conf (BT-10), or without that file a master with a new ID (NC-5). Replication is
    /// off until the first cron tick (CR-8).
    fn from_config(
        settings: Settings,
        behaviour: Behaviour,
        saved: Option<&SavedConfig>,
        cx: &mut Context<'_>,
    ) -> Node {
        let (me, flags) = Cluster::find_or_pick_identity(saved, cx);
        let replication_id = ReplicationId::from_random(cx.chance.id_bits());
        let mut node = Node::new(settings, behaviour, me, flags, replication_id, cx.clock);
        node.cluster.fill_table(saved, cx);
        node
    }
}

/// Returns the settings with cluster mode enabled and the given ports.
fn effective_settings(settings: Settings, port: u16, cport: u16) -> Settings {
    let is_derived = settings.cluster_port == 0 && cport == port.wrapping_add(BUS_PORT_DISTANCE);
    let cluster_port = if is_derived { 0 } else { cport };
    Settings { cluster_enabled: true, port, cluster_port, ..settings }
}
