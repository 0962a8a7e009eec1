//! Counts the events of each kind.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use rcsim_observe::EventKind;
use rcsim_protocol::Gather;

#[derive(Clone, Debug)]
pub(crate) struct Coverage {
    counts: [u64; EventKind::COUNT],
    total: u64,
    /// Made on request, because the library lends such a map.
    by_name: OnceLock<BTreeMap<&'static str, u64>>,
}

impl Default for Coverage {
    fn default() -> Coverage {
        Coverage { counts: [0; EventKind::COUNT], total: 0, by_name: OnceLock::new() }
    }
}

impl Coverage {
    #[inline]
    pub(super) fn count(&mut self, kind: EventKind) {
        self.counts[kind as usize] += 1;
        self.total += 1;
        if self.by_name.get().is_some() {
            self.by_name = OnceLock::new();
        }
    }

    /// The number of events of all kinds.
    pub(crate) fn total(&self) -> u64 {
        self.total
    }

    pub(crate) fn has(&self, kind: EventKind) -> bool {
        self.counts[kind as usize] > 0
    }

    /// The counts that are not zero.
    pub(crate) fn by_name(&self) -> &BTreeMap<&'static str, u64> {
        let seen = EventKind::ALL.iter().filter(|kind| self.has(**kind));
        self.by_name.get_or_init(|| seen.map(|kind| (kind.name(), self.counts[*kind as usize])).gather())
    }
}
