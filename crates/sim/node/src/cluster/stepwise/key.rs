//! The key of a node's state: two nodes with equal keys react equally to every sequence of inputs.
//!
//! A key that omits something that a decision reads would make the search skip states. So the structs are taken apart
//! without `..`, and a new field does not compile until it is either in the key or excused here.

use std::fmt::Debug;

use rcsim_protocol::{AddressIx, Epoch, NodeId, NodeIx, Slot};

use super::Stepwise;
use crate::cluster::Cluster;
use crate::cluster::bare_host::BareHost;
use crate::cluster::election::Candidacy;

/// One value in a key. Values that name a node have variants of their own, so that the caller can rename nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KeyPart {
    /// A value that names no node.
    Number(i64),
    /// A value that is usually empty or constant, in its debug format.
    Text(String),
    /// A node, or none.
    Member(Option<NodeIx>),
    /// A shard ID, or none.
    Shard(Option<NodeId>),
    /// A node's address.
    Address(AddressIx),
    /// A node's config epoch.
    ConfigEpoch(Epoch),
    /// The ranges of a set of slots, each with its first and last slot.
    Slots(Vec<(Slot, Slot)>),
}

impl KeyPart {
    pub(crate) fn text(value: impl Debug) -> KeyPart {
        KeyPart::Text(format!("{value:?}"))
    }
}

/// The key of a node's state.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StateKey {
    /// The state outside of the node table.
    pub own: Vec<KeyPart>,
    /// The record of each node, by node index.
    pub records: Vec<Vec<KeyPart>>,
}

impl Stepwise {
    /// The key of this state. It is comparable among nodes with the same version, rules and settings.
    pub fn key(&self) -> StateKey {
        let Cluster {
            current_epoch,
            last_vote_epoch,
            candidacy: Candidacy { time, votes, sent, rank, failed_rank, epoch, has_own_delay: _ },
            deferred,
            pfail_count,
            state_ok,
            size,
            first_state_update,
            is_silent_after_start,
            last_minority,
            cron_iteration,
            manual_failover,
            banned,
            lost_slots,
            secret,
            links,
            view,
            slots,
            shards,
            // Constant during a search.
            behaviour: _,
            settings: _,
            heartbeats: _,
            names: _,
            debug: _,
            // Caches of values that are in the key or constant.
            announced: _,
            orphans: _,
            coverage: _,
            saved_lines: _,
            // Read only by CLUSTER INFO and CLUSTER SLOT-STATS.
            counts: _,
            slot_usage: _,
            // These only suppress repeated events that give a reason for waiting.
            told_cannot_failover: _,
            told_no_migration: _,
            told_hold: _,
        } = &self.cluster;
        // Every turn empties `actions`.
        let BareHost { offset, master_silence_s, is_replicating, key_counts, actions: _ } = &self.host;
        let numbers = [
            current_epoch.0 as i64,
            last_vote_epoch.0 as i64,
            *time,
            i64::from(*votes),
            i64::from(*sent),
            i64::from(*rank),
            i64::from(*failed_rank),
            epoch.0 as i64,
            i64::from(*pfail_count),
            i64::from(*state_ok),
            i64::from(*size),
            first_state_update.unwrap_or(-1),
            i64::from(*is_silent_after_start),
            *last_minority,
            *cron_iteration as i64,
            offset.0,
            *master_silence_s,
            i64::from(*is_replicating),
        ];
        let mut own: Vec<KeyPart> = numbers.into_iter().map(KeyPart::Number).collect();
        // The owners in the slot table agree with the slots in the records.
        own.extend([KeyPart::Member(Some(view.me())), KeyPart::Slots(slots.abandoned.runs())]);
        own.extend([KeyPart::Shard(*secret), KeyPart::text(deferred)]);
        own.push(KeyPart::text((manual_failover, banned, lost_slots, key_counts)));
        own.push(KeyPart::text((&slots.migrating, &slots.importing)));
        let record = |node: &NodeIx| {
            let mut parts = view.record_key(*node, links);
            // The order of a shard's members is read only by CLUSTER SHARDS.
            parts.push(KeyPart::Shard(shards.of(*node)));
            parts
        };
        // No node joins or leaves, so the table stays sorted by index.
        StateKey { own, records: view.order().iter().map(record).collect() }
    }
}
