//! `rollout`: one timeline entry that restarts nodes one after the other. It is read as the entries of its steps.

use rcsim_protocol::Version;

use super::{DiskContents, Script, Span, Target};
use crate::json::Json;
use crate::keys::{KeyValue, object, optional, required, with_default, words};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{ObjectSpec, ValueKind};

object! {
    /// Restarts nodes one at a time, as a StatefulSet or a maintenance window does.
    pub struct Rollout = "rollout" {
        /// They can be `all`, named nodes or a zone.
        pub nodes: Target = required("rollout", r#""all""#),
        /// Which node goes first.
        pub order: RolloutOrder = with_default("order", r#""ordinal""#, r#""failover-first""#),
        /// A script that runs before each node gets its SIGTERM. In it, `redis-cli` talks to that node, and `$NODE` is
        /// its name.
        pub pre_stop: Option<Script> = optional("pre-stop", r#""redis-cli save""#),
        /// How long the `pre-stop` script may take before it is killed, and then again the shutdown.
        pub grace: Span = with_default("grace", r#""30s""#, r#""10s""#),
        /// The downtime of each node, from the exit of the old process to the start of the new one.
        pub away: Span = with_default("away", r#""5s""#, r#""20s""#),
        /// The files that each new process finds.
        pub disk: DiskContents = with_default("disk", r#""kept""#, r#""empty""#),
        /// Where it listens.
        pub address: RolloutAddress = with_default("address", r#""same""#, r#""new""#),
        /// The server version to start; by default the same as before.
        pub version: Option<Version> = optional("version", r#""valkey-9.1""#),
        /// Changed settings for the new processes.
        pub settings: Vec<(String, String)> = with_default("settings", "{}", r#"{ "appendonly": "yes" }"#),
        /// What must be true after a restart before the next node is stopped. If it never is, the rollout stalls.
        pub ready: Readiness = with_default("ready", r#""cluster-ok""#, r#""synced""#),
        /// An extra wait after a node is ready, like `minReadySeconds`.
        pub min_ready: Span = with_default("min-ready", r#""0s""#, r#""10s""#),
    }
}

/// The keys of `rollout`, as a variant of a timeline entry.
pub(crate) const ROLLOUT: ObjectSpec = Rollout::OBJECT;

words! {
    /// The order of a rollout.
    RolloutOrder {
        /// the last node first, as in a StatefulSet
        Ordinal = "ordinal",
        /// in the order that `rollout` lists them
        Listed = "listed",
        /// the nodes that are replicas at time 0, then the masters
        ReplicasFirst = "replicas-first",
        /// like `replicas-first`, but a node that is a master when its turn comes first hands over to a replica with
        /// CLUSTER FAILOVER
        FailoverFirst = "failover-first",
    }
}

words! {
    /// The addresses after a rollout.
    RolloutAddress {
        /// at its previous address
        Same = "same",
        /// at an address that has not been used in this run
        New = "new",
        /// at the old address of the node that restarted before it; the first node gets a new one
        Reused = "reused",
    }
}

words! {
    /// A state that lets a rollout continue.
    ReadyState {
        /// the node has `cluster_state:ok`
        ClusterOk = "cluster-ok",
        /// the node's process has started
        Started = "started",
        /// like `cluster-ok`, and a replica has also finished syncing
        Synced = "synced",
        /// `synced` holds on all nodes, they agree on roles and slots, and no node is suspected
        Healthy = "healthy",
    }
}

object! {
    /// A script that decides whether a restarted node is ready.
    pub struct ReadinessProbe = "readiness probe" {
        /// The script, which must exit with 0. In it, `redis-cli` talks to that node, and `$NODE` is its name.
        pub script: Script = required("sh", r#""redis-cli ping | grep -q PONG""#),
        /// The pause before each attempt.
        pub every: Span = with_default("every", r#""5s""#, r#""1s""#),
        /// How long an attempt may take before it counts as failed.
        pub timeout: Span = with_default("timeout", r#""1s""#, r#""5s""#),
    }
}

/// The condition that gates the next node of a rollout.
pub enum Readiness {
    /// A state of the node or of the cluster.
    State(ReadyState),
    /// A script.
    Probe(ReadinessProbe),
}

impl KeyValue for Readiness {
    const KIND: ValueKind = ValueKind::Or(&ReadyState::KIND, &ReadinessProbe::KIND);

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Readiness> {
        match node.text() {
            Some(word) => ReadyState::from_word(word).map(Readiness::State),
            None => ReadinessProbe::read(node, kind, reading).map(Readiness::Probe),
        }
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        match self {
            Readiness::State(state) => state.write(kind),
            Readiness::Probe(probe) => probe.write(kind),
        }
    }
}
