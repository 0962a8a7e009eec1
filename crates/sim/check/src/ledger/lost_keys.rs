//! Counts the keys that are missing at the end of a run, whoever wrote them.

use std::collections::BTreeSet;

use rcsim_observe::WorldView;
use rcsim_observe::impact::DataLoss;
use rcsim_protocol::{Gather, key_slot};

use super::{Server, WriteLedger, open_towards, owner, places};

/// The keys that are missing.
#[derive(Clone, Debug)]
pub struct LostKeys {
    /// The missing keys of the data set, in order of time.
    pub data: Vec<DataLoss>,
    /// The number of those whose latest write, by a client or an application, is lost.
    pub of_clients: u64,
}

impl WriteLedger {
    /// After [`WriteLedger::count`]: the lost keys; `None` if the servers do not show them.
    pub fn lost_keys(&mut self, world: &dyn WorldView) -> Option<LostKeys> {
        let is_of_client = |key: &[u8]| {
            str::from_utf8(key)
                .ok()
                .and_then(|key| self.keys.get(key))
                .is_some_and(|held| held.may_have_changed())
        };
        let data = self.data_set.losses(&is_of_client, &self.history, world)?;
        let servers = Server::all(world);
        let is_absent = |(database, key): &(u32, &[u8])| {
            let slot = key_slot(key);
            let lacks = |place| world.key_state(place, *database, key).is_none();
            match owner(slot, &self.history, &servers) {
                Some(master) if open_towards(slot, master, world).is_none() => lacks(master),
                _ => places(world).all(lacks),
            }
        };
        let fates = self.fates();
        let latest = fates.iter().map(|(loss, _)| loss).filter(|loss| {
            !loss.is_removal && self.keys[&loss.key].would_exist_after(loss.acknowledged_ns, world.now_ns())
        });
        let keys: BTreeSet<(u32, &[u8])> = latest.map(|loss| (0, loss.key.as_bytes())).gather();
        let of_clients =
            keys.into_iter().chain(self.keys_with_lost_state(world)).filter(is_absent).count() as u64;
        Some(LostKeys { data, of_clients })
    }

    /// Whether there are keys that no client has written.
    pub fn has_data_set(&self) -> bool {
        !self.data_set.is_empty()
    }

    /// Whether a client or an application has written anything whose loss would be noticed.
    pub fn has_client_writes(&self) -> bool {
        self.has_client_writes
    }
}
