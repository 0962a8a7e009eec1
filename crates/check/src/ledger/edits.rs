//! The last change of each key by a command of an operator or a program.
//!
//! Simulated nodes name the keys. A server binary shows only their slot, so there the change stands for each key of it.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::Record;
use rcsim_protocol::Slot;

#[derive(Clone, Debug, Default)]
pub(super) struct Edits {
    /// The keys of the command whose event comes next.
    announced: Vec<Arc<[u8]>>,
    by_key: BTreeMap<Arc<[u8]>, Edit>,
    by_slot: BTreeMap<Slot, Edit>,
}

#[derive(Clone, Debug)]
struct Edit {
    record: Arc<Record>,
    /// Whether it or an earlier one has set a TTL, which deletes later writes too.
    has_set_ttl: bool,
}

impl Edits {
    /// Notes a key that the next `keys-changed` event is about.
    pub(super) fn announce(&mut self, key: &Arc<[u8]>) {
        self.announced.push(Arc::clone(key));
    }

    /// Notes a `keys-changed` event.
    pub(super) fn note(&mut self, slot: Slot, has_ttl: bool, record: &Record, is_binary: bool) {
        let edit = |before: Option<&Edit>| Edit {
            record: Arc::new(record.clone()),
            has_set_ttl: has_ttl || before.is_some_and(|it| it.has_set_ttl),
        };
        if is_binary {
            self.by_slot.insert(slot, edit(self.by_slot.get(&slot)));
        }
        for key in self.announced.drain(..) {
            let edit = edit(self.by_key.get(&key));
            self.by_key.insert(key, edit);
        }
    }

    /// The edit that may have removed a write which the key had at this time.
    pub(super) fn since(&self, key: &[u8], slot: Slot, since_ns: u64) -> Option<&Arc<Record>> {
        let mut edits = self.by_key.get(key).into_iter().chain(self.by_slot.get(&slot));
        edits.find(|edit| edit.has_set_ttl || edit.record.at_ns >= since_ns).map(|edit| &edit.record)
    }
}
