//! `rollout`: one timeline entry that restarts nodes one after the other. It is read as the entries of its steps.

use rcsim_protocol::Version;

use super::{DiskContents, Script, Span, Target};
use crate::json::Json;
use crate::keys::{KeyValue, object, optional, required, with_default, words};
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{ObjectSpec, ValueKind};

object! {
    /// Nodes restart one after the other, as in a StatefulSet or a maintenance window.
    pub(crate) struct Rollout = "rollout" {
        /// The nodes: `all`, names, or a zone.
        pub(crate) nodes: Target = required("rollout", r#""all""#),
        /// Which node comes next.
        pub(crate) order: RolloutOrder = with_default("order", r#""ordinal""#, r#""failover-first""#),
        /// A script that runs before each node gets its SIGTERM. In it `redis-cli` talks to that node, and `$NODE` is its name.
        pub(crate) pre_stop: Option<Script> = optional("pre-stop", r#""redis-cli save""#),
        /// How long the `pre-stop` script may take, and then the shutdown, before they are killed.
        pub(crate) grace: Span = with_default("grace", r#""30s""#, r#""10s""#),
        /// The time from the end of a process to the start of the next one.
        pub(crate) away: Span = with_default("away", r#""5s""#, r#""20s""#),
        /// What each new process finds on its disk.
        pub(crate) disk: DiskContents = with_default("disk", r#""kept""#, r#""empty""#),
        /// Where each new process listens.
        pub(crate) address: RolloutAddress = with_default("address", r#""same""#, r#""new""#),
        /// The server version of the new processes. Without it, as before.
        pub(crate) version: Option<Version> = optional("version", r#""valkey-9.1""#),
        /// Settings that change for the new processes.
        pub(crate) settings: Vec<(String, String)> = with_default("settings", "{}", r#"{ "appendonly": "yes" }"#),
        /// What must hold after a restart, before the next node is stopped. If it never does, the rollout stalls.
        pub(crate) ready: Readiness = with_default("ready", r#""cluster-ok""#, r#""synced""#),
        /// A further wait after a node is ready, as `minReadySeconds`.
        pub(crate) min_ready: Span = with_default("min-ready", r#""0s""#, r#""10s""#),
    }
}

/// The keys of `rollout`, as a variant of a timeline entry.
pub(crate) const ROLLOUT: ObjectSpec = Rollout::OBJECT;

words! {
    /// The order of a rollout.
    RolloutOrder {
        /// the last node first, as in a StatefulSet
        Ordinal = "ordinal",
        /// as `rollout` lists them
        Listed = "listed",
        /// the nodes that are replicas at time 0, then the masters
        ReplicasFirst = "replicas-first",
        /// as `replicas-first`, and a node that is a master at its turn first hands over to a replica with CLUSTER FAILOVER
        FailoverFirst = "failover-first",
    }
}

words! {
    /// The addresses after a rollout.
    RolloutAddress {
        /// where its last process listened
        Same = "same",
        /// at an address that is new in this run
        New = "new",
        /// at the old address of the node before it; the first node gets a new one
        Reused = "reused",
    }
}

words! {
    /// A state that lets a rollout continue.
    ReadyState {
        /// the node has `cluster_state:ok`
        ClusterOk = "cluster-ok",
        /// its process has started
        Started = "started",
        /// as `cluster-ok`, and if the node is a replica, it has finished syncing
        Synced = "synced",
        /// as `synced` on all nodes, and all agree on roles and slots and suspect no node
        Healthy = "healthy",
    }
}

object! {
    /// A script that decides whether a restarted node is ready.
    pub(crate) struct ReadinessProbe = "readiness probe" {
        /// The node is ready when this exits with 0. In it `redis-cli` talks to that node, and `$NODE` is its name.
        pub(crate) script: Script = required("sh", r#""redis-cli ping | grep -q PONG""#),
        /// The pause before each attempt.
        pub(crate) every: Span = with_default("every", r#""5s""#, r#""1s""#),
        /// An attempt that takes longer has failed.
        pub(crate) timeout: Span = with_default("timeout", r#""1s""#, r#""5s""#),
    }
}

/// The condition that gates the next node of a rollout.
pub(crate) enum Readiness {
    State(ReadyState),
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
