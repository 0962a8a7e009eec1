//! What an audit has found. It states facts, and knows no weaknesses.

use rcsim_protocol::{Epoch, Slot};

use crate::record::Place;

/// The result of one half of an audit: before or after its restart.
#[derive(Clone, Debug)]
pub struct AuditReport {
    /// When the restart or reload began, in virtual ns; `None` in the first half.
    pub restart_ns: Option<u64>,
    /// The failed checks, in the order of their stages.
    pub flaws: Vec<Flaw>,
}

/// A failed check.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Flaw {
    /// Which one.
    pub check: AuditCheck,
    /// The node that it is about, and then those that list it or were compared with it.
    pub places: Vec<Place>,
    /// The first slot that differs.
    pub slot: Option<Slot>,
    /// The first key that differs.
    pub key: Option<Vec<u8>>,
    /// A clause for users, without passwords.
    pub text: String,
}

impl Flaw {
    /// A flaw without a slot or a key.
    pub fn new(check: AuditCheck, places: Vec<Place>, text: String) -> Flaw {
        Flaw { check, places, slot: None, key: None, text }
    }
}

/// The groups of checks. The last two mean something only in a cluster that passes the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuditStage {
    /// The cluster has settled.
    Settling,
    /// Its nodes work, and agree with each other.
    Consistency,
    /// The restart has changed nothing.
    Durability,
}

/// The checks of an audit, named after their failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AuditCheck {
    /// A node returns no valid CLUSTER NODES.
    NoTable,
    /// A table has an ID that no node has.
    UnknownNode,
    /// A node is listed as failed, suspected, disconnected, in a handshake or without an address.
    UnhealthyNode,
    /// Two tables disagree on a node's flags, master or slots.
    TablesDiffer,
    /// Two tables disagree on a node's config epoch, and this is the lowest.
    EpochsDiffer(Epoch),
    /// A replication link is down.
    LinkDown,
    /// A save, rewrite or load does not end.
    StuckPersistence,
    /// PING or DEBUG DIGEST fails.
    CommandFailed,
    /// Two nodes disagree on CLUSTER SLOTS.
    SlotsDiffer,
    /// CLUSTER SHARDS has fewer shards than there are masters with slots.
    MissingShards,
    /// CLUSTER SHARDS has this many more shards than there are masters.
    SurplusShards(usize),
    /// A replica has other keys than its master.
    KeysDiffer,
    /// A replica has other functions than its master.
    FunctionsDiffer,
    /// A replica has another replication ID than its master.
    ReplicationIdsDiffer,
    /// The AOF does not follow `appendonly`.
    WrongAofState,
    /// CONFIG REWRITE cannot write its file.
    RewriteFailed,
    /// A node has another ID, other flags, another master or other slots.
    TableChanged,
    /// A node has another config epoch.
    EpochChanged,
    /// A node has begun or ceased to replicate.
    RoleChanged,
    /// A master has other keys.
    KeysChanged,
    /// A master has lost all keys outside its slots, and its own are unchanged.
    ForeignKeysLost,
    /// A master has other functions.
    FunctionsChanged,
    /// A setting has changed despite CONFIG REWRITE.
    SettingChanged,
}

impl AuditCheck {
    /// The key by which sweeps group and store failed audits.
    pub const fn key(self) -> &'static str {
        self.row().0
    }

    /// The group that it belongs to.
    pub const fn stage(self) -> AuditStage {
        self.row().1
    }

    /// Whether the audit skips the later stages. Epochs alone do not keep it from comparing the nodes.
    pub const fn skips_later_stages(self) -> bool {
        matches!(self.stage(), AuditStage::Settling) && !matches!(self, AuditCheck::EpochsDiffer(_))
    }

    const fn row(self) -> (&'static str, AuditStage) {
        use AuditStage::{Consistency, Durability, Settling};
        match self {
            AuditCheck::NoTable => ("no-table", Settling),
            AuditCheck::UnknownNode => ("unknown-node", Settling),
            AuditCheck::UnhealthyNode => ("unhealthy-node", Settling),
            AuditCheck::TablesDiffer => ("tables-differ", Settling),
            AuditCheck::EpochsDiffer(_) => ("epochs-differ", Settling),
            AuditCheck::LinkDown => ("link-down", Settling),
            AuditCheck::StuckPersistence => ("stuck-persistence", Consistency),
            AuditCheck::CommandFailed => ("command-failed", Consistency),
            AuditCheck::SlotsDiffer => ("slots-differ", Consistency),
            AuditCheck::MissingShards => ("missing-shards", Consistency),
            AuditCheck::SurplusShards(_) => ("surplus-shards", Consistency),
            AuditCheck::KeysDiffer => ("keys-differ", Consistency),
            AuditCheck::FunctionsDiffer => ("functions-differ", Consistency),
            AuditCheck::ReplicationIdsDiffer => ("replication-ids-differ", Consistency),
            AuditCheck::WrongAofState => ("wrong-aof-state", Consistency),
            AuditCheck::RewriteFailed => ("rewrite-failed", Consistency),
            AuditCheck::TableChanged => ("table-changed", Durability),
            AuditCheck::EpochChanged => ("epoch-changed", Durability),
            AuditCheck::RoleChanged => ("role-changed", Durability),
            AuditCheck::KeysChanged => ("keys-changed", Durability),
            AuditCheck::ForeignKeysLost => ("foreign-keys-lost", Durability),
            AuditCheck::FunctionsChanged => ("functions-changed", Durability),
            AuditCheck::SettingChanged => ("setting-changed", Durability),
        }
    }
}
