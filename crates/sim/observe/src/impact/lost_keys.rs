//! The keys that are missing at the end of a run.

use std::ops::AddAssign;

use rcsim_protocol::SlotSet;
use rcsim_protocol::bulk::Weight;

use crate::record::Place;

/// A number of real keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyCount {
    /// A bulk key counts as the keys that it stands for.
    pub keys: u64,
    /// The memory of those that belong to the scenario key `data`. Other keys are not weighed.
    pub bytes: u64,
}

impl KeyCount {
    /// So many keys with so much memory.
    pub const fn new(keys: u64, bytes: u64) -> KeyCount {
        KeyCount { keys, bytes }
    }

    /// What one key of a node stands for.
    pub fn of(key: &[u8]) -> KeyCount {
        Weight::of_key(key)
            .map_or(KeyCount { keys: 1, bytes: 0 }, |it| KeyCount { keys: it.keys, bytes: it.memory })
    }
}

impl AddAssign for KeyCount {
    fn add_assign(&mut self, other: KeyCount) {
        self.keys = self.keys.saturating_add(other.keys);
        self.bytes = self.bytes.saturating_add(other.bytes);
    }
}

/// Keys of the data set that went missing at one moment, and are still missing at the end. The *data set* is what no
/// client has written: the scenario key `data`, and the keys that commands and scripts of the timeline have created.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DataLoss {
    /// When the master of their slots was first found without them, in ns. If no master serves the slots and no copy is
    /// left, it is the end of the run.
    pub at_ns: u64,
    /// That master, or the last one that had them.
    pub master: Place,
    /// Whether no master served the slots, and no node or disk had a copy.
    pub is_unserved: bool,
    /// If the master has them with overwritten values: the last node that had their latest values.
    pub undone_from: Option<Place>,
    /// Their slots.
    pub slots: SlotSet,
    /// How many.
    pub count: KeyCount,
}

impl DataLoss {
    /// Whether a successor has the keys, and only their last writes never got across to it.
    pub fn is_lag_of_successor(&self) -> bool {
        self.undone_from.is_some_and(|writer| writer != self.master)
    }

    /// One that has no keys yet.
    pub fn new(at_ns: u64, master: Place, is_unserved: bool) -> DataLoss {
        DataLoss {
            at_ns,
            master,
            is_unserved,
            undone_from: None,
            slots: SlotSet::empty(),
            count: KeyCount::default(),
        }
    }
}
