//! Tracks the keys that an older replica has refused (W-X-39), until it copies all data again.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::{Event, Loss, Place, Record, WorldView};

use crate::facts::refused_keys::Refusal;
use crate::ledger::can_read_keys;

/// A key that a replica lacks.
#[derive(Clone, Copy, Debug)]
struct Gap {
    /// When the replica last refused the key, in ns.
    refused_ns: u64,
    /// When a full sync brought the key, in ns.
    filled_ns: Option<u64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct RefusedKeys {
    gaps: BTreeMap<Place, BTreeMap<Arc<str>, Gap>>,
}

impl RefusedKeys {
    pub(super) fn note(&mut self, record: &Record) {
        let (Event::ReplicationUp { full: true, .. }, Some(place)) = (&record.event, record.place) else {
            return;
        };
        for gap in self.gaps.get_mut(&place).into_iter().flat_map(BTreeMap::values_mut) {
            gap.filled_ns.get_or_insert(record.at_ns);
        }
    }

    /// The event does not name the key that has arrived, but only such a key is at both ends of the migration.
    pub(super) fn note_refusal(&mut self, refusal: Refusal, written: &[Arc<str>], world: &dyn WorldView) {
        let may_have = |place: Place, key: &str| {
            !can_read_keys(place, world) || world.stored_value(place, key.as_bytes()).is_some()
        };
        let arrived =
            written.iter().filter(|key| may_have(refusal.target, key) && may_have(refusal.source, key));
        let gap = Gap { refused_ns: world.now_ns(), filled_ns: None };
        self.gaps.entry(refusal.replica).or_default().extend(arrived.map(|key| (Arc::clone(key), gap)));
    }

    /// Whether a node still lacks a key that contained a write which was acknowledged at this time.
    pub(super) fn contained(&self, place: Place, key: &str, acknowledged_ns: u64) -> bool {
        self.gap(place, key).is_some_and(|gap| gap.filled_ns.is_none() && acknowledged_ns <= gap.refused_ns)
    }

    /// Whether a write is missing on a node that had refused its key. A later INCR of such a key is lost too.
    pub(super) fn explains(&self, loss: &Loss) -> bool {
        self.gap(loss.owner, &loss.key).is_some_and(|gap| {
            gap.refused_ns <= loss.noticed_ns
                && gap.filled_ns.is_none_or(|filled_ns| loss.noticed_ns < filled_ns)
        })
    }

    fn gap(&self, place: Place, key: &str) -> Option<&Gap> {
        self.gaps.get(&place)?.get(key)
    }
}
