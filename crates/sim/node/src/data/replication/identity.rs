//! The version and node ID that newer replicas announce with REPLCONF, and the master's decisions that depend on them.
//!
//! Rules: DV-23, DV-50. Two CLUSTER commands are replicated only to replicas that understand them: SETSLOT, and the
//! FAILOVER by which a master that shuts down hands over.

use rcsim_protocol::{Change, Command, NodeId, Version};

use super::{AttachedReplica, Replication};
use crate::data::Data;
use crate::input::ConnectionId;

/// A server's major and minor version number.
type Release = (u32, u32);

/// The version and node ID that a replica announced with REPLCONF.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ReplicaIdentity {
    /// The replica's server version; zeros if it announced none.
    release: Release,
    /// The replica's cluster node ID.
    node: Option<NodeId>,
}

impl ReplicaIdentity {
    /// Parses one REPLCONF option and its value; returns whether it was the version or the node ID.
    pub(super) fn parse_replconf_option(&mut self, command: &Command, index: usize) -> bool {
        let text =
            command.word(index + 1).and_then(|word| std::str::from_utf8(word).ok()).unwrap_or_default();
        if command.is(index, "version") {
            self.release = parse_version(text);
        } else if command.is(index, "set-cluster-node-id") {
            self.node = text.parse().ok();
        } else {
            return false;
        }
        true
    }
}

fn parse_version(text: &str) -> Release {
    let mut numbers = text.split('.').map(|number| number.parse().unwrap_or(0));
    (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0))
}

impl Data {
    /// The first version whose replicas apply a replicated CLUSTER SETSLOT (DV-23).
    pub(crate) const SETSLOT_ON_REPLICAS: Release = (8, 0);
    /// The first Valkey version that can read Valkey's own RDB format (DV-68).
    const READS_NEW_SNAPSHOTS: Release = (9, 0);
    /// The first version whose replicas take over when their master shuts down and asks them to (DV-50).
    const TAKES_OVER: Release = (9, 0);

    /// The version whose RDB format the next full sync uses: an older format if any waiting replica needs it (DV-68).
    pub(super) fn rdb_format_for_replicas(&self) -> Version {
        let version = self.behaviour.version;
        let waiting = self.replication.replicas.values().filter(|replica| replica.waits_for_snapshot());
        let oldest = waiting.filter_map(|replica| self.release_that_limits_format(replica)).min();
        oldest.map_or(version, |release| version.format_for_replica(release))
    }

    /// The release for which a replica's snapshot must be readable. Valkey 9.0 sends `redis-cli --rdb` the new format; 9.1 treats the
    /// tool as an old replica (RP-33).
    fn release_that_limits_format(&self, replica: &AttachedReplica) -> Option<Release> {
        let gets_own =
            replica.sync_options.only_snapshot && !self.behaviour.has(Change::RdbToolGetsOldFormat);
        (!gets_own).then_some(replica.identity.release)
    }

    /// Whether a client waits for a snapshot in the old RDB format, which cannot hold this node's hash field TTLs
    /// (RP-33).
    pub(super) fn is_rdb_format_too_old_for(&self, replica: &AttachedReplica) -> bool {
        let is_old = self.behaviour.has(Change::RdbToolGetsOldFormat)
            && replica.identity.release < Data::READS_NEW_SNAPSHOTS;
        let has_keys = replica.sync_options.only_functions.is_none();
        is_old && has_keys && replica.waits_for_snapshot() && self.keyspace.has_expiring_fields()
    }

    /// Sends a command that changes no keys to the replicas, but not to the AOF. A replica sends nothing, because
    /// its stream is a copy of its master's (RP-5).
    pub(crate) fn replicate_command(&mut self, command: Command) {
        if !self.is_replicating() {
            self.append_to_stream_with_select(command, self.replication.database);
        }
    }

    /// The REPLCONF commands by which newer replicas announce their version and node ID to the master.
    pub(super) fn build_identity_replconfs(&self, me: NodeId) -> impl Iterator<Item = Command> {
        let version = Command::new(["REPLCONF", "version", self.behaviour.version.numbers().0]);
        let node = Command::new(["REPLCONF", "set-cluster-node-id", &me.to_string()]);
        let tells = [
            (self.behaviour.has(Change::SetslotReplicatesFirst), version),
            (self.behaviour.has(Change::MasterHandsOver), node),
        ];
        tells.into_iter().filter(|(is_told, _)| *is_told).map(|(_, command)| command)
    }

    /// Sets the version and node ID of a replica that is already connected when a run begins.
    pub(crate) fn set_replica_identity(&mut self, connection: ConnectionId, node: NodeId, version: Version) {
        let tells = |change| version.has(change);
        if let Some(replica) = self.replication.replicas.get_mut(&connection) {
            replica.identity = ReplicaIdentity {
                release: if tells(Change::SetslotReplicatesFirst) {
                    parse_version(version.numbers().0)
                } else {
                    (0, 0)
                },
                node: tells(Change::MasterHandsOver).then_some(node),
            };
        }
    }
}

impl Replication {
    /// Counts the online replicas whose version is at least `first`.
    pub(crate) fn count_replicas_from_version(&self, first: Release) -> usize {
        let counts = |replica: &&AttachedReplica| replica.is_online() && replica.identity.release >= first;
        self.replicas.values().filter(counts).count()
    }

    /// Picks a fully caught-up replica to take over at shutdown. `None` if any replica is too old to understand the
    /// request (DV-50).
    pub(crate) fn pick_replica_to_take_over(&self, may_take_over: &dyn Fn(NodeId) -> bool) -> Option<NodeId> {
        let attached = self.replicas.values().filter(|replica| replica.is_attached());
        if attached.clone().any(|replica| replica.identity.release < Data::TAKES_OVER) {
            return None;
        }
        let has_all = |replica: &&AttachedReplica| replica.is_online() && replica.ack == self.offset;
        attached.filter(has_all).filter_map(|replica| replica.identity.node).find(|id| may_take_over(*id))
    }
}
