//! Tracks the slots of which an older replica has refused keys (W-X-39), until it copies all data again.

use std::collections::BTreeMap;

use rcsim_observe::{Event, Loss, Place, Record, WorldView};
use rcsim_protocol::{Slot, key_slot};

use crate::facts::refused_keys::refusing_replicas;

/// The keys of one slot that one replica lacks.
#[derive(Clone, Copy, Debug)]
struct Gap {
    /// When the replica last refused a key, in ns.
    refused_ns: u64,
    /// When a full sync brought the keys, in ns.
    filled_ns: Option<u64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct RefusedKeys {
    gaps: BTreeMap<(Place, Slot), Gap>,
}

impl RefusedKeys {
    pub(super) fn note(&mut self, record: &Record, world: &dyn WorldView) {
        if let Some((slot, replicas)) = refusing_replicas(record, world) {
            let gap = Gap { refused_ns: record.at_ns, filled_ns: None };
            self.gaps.extend(replicas.into_iter().map(|place| ((place, slot), gap)));
        }
        if let Event::ReplicationUp { full: true, .. } = record.event {
            for (_, gap) in self.gaps.iter_mut().filter(|((place, _), _)| Some(*place) == record.place) {
                gap.filled_ns.get_or_insert(record.at_ns);
            }
        }
    }

    /// Whether a node still lacks the keys of a slot that contained a write which was acknowledged at this time.
    pub(super) fn contained(&self, place: Place, slot: Slot, acknowledged_ns: u64) -> bool {
        self.gaps
            .get(&(place, slot))
            .is_some_and(|gap| gap.filled_ns.is_none() && acknowledged_ns <= gap.refused_ns)
    }

    /// Whether a write is missing on a node that had refused its key, which has existed since `created_ns`. A later INCR of such
    /// a key is lost too.
    pub(super) fn explains(&self, loss: &Loss, created_ns: u64) -> bool {
        let gap = self.gaps.get(&(loss.owner, key_slot(loss.key.as_bytes())));
        gap.is_some_and(|gap| {
            created_ns <= gap.refused_ns && gap.filled_ns.is_none_or(|filled_ns| loss.noticed_ns < filled_ns)
        })
    }
}
