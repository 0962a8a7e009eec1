//! Recognises the lost writes that a known weakness of real servers explains, although no fault, setting or command does.

mod refused_imports;
mod refused_keys;
mod stolen_slots;

use std::sync::Arc;

use rcsim_observe::{Loss, Place, Record, WorldView};

use crate::facts::refused_keys::Refusal;
use crate::known;
use refused_imports::RefusedImports;
use refused_keys::RefusedKeys;
use stolen_slots::StolenSlots;

/// The evidence for each of these weaknesses.
#[derive(Clone, Debug, Default)]
pub(super) struct LossWeaknesses {
    refused_imports: RefusedImports,
    refused_keys: RefusedKeys,
    stolen_slots: StolenSlots,
}

impl LossWeaknesses {
    pub(super) fn note(&mut self, record: &Record, world: &dyn WorldView) {
        self.refused_imports.note(record, world);
        self.refused_keys.note(record);
        self.stolen_slots.note(record, world);
    }

    /// Notes which of the `written` keys of its slot a replica has refused.
    pub(super) fn note_refusal(&mut self, refusal: Refusal, written: &[Arc<str>], world: &dyn WorldView) {
        self.refused_keys.note_refusal(refusal, written, world);
    }

    /// Whether a weakness has kept a write from a node. Then no later failover lost the write, and the remedies for a failover
    /// would not have helped.
    pub(super) fn has_kept_from(&self, place: Place, key: &str, acknowledged_ns: u64) -> bool {
        self.refused_keys.contained(place, key, acknowledged_ns)
    }

    /// The weakness that explains a loss.
    pub(super) fn explain(&self, loss: &Loss) -> Option<&'static str> {
        if self.refused_imports.explains(loss) {
            Some(known::REFUSED_IMPORT)
        } else if self.refused_keys.explains(loss) {
            Some(known::REFUSED_KEYS)
        } else {
            self.stolen_slots.explains(loss).then_some(known::STALE_MARK)
        }
    }
}
