//! Follows the keys that no client has written: the scenario key `data`, and those of the timeline's commands and scripts.
//!
//! Such a key is lost if the master that serves its slot lacks it, or has a value that the timeline has since overwritten. If
//! no master serves it, or if the slot is half moved, it is lost only if no node or disk has a copy. A key that appears again
//! is no longer lost, and neither is one that was evicted or has expired. A command may delete the timeline's own keys, but a
//! flush of `data` is a loss.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_observe::impact::{DataLoss, KeyCount};
use rcsim_observe::{Event, NodeView, Place, Record, RecordedWrite, StoredData, WorldView};
use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Slot, key_slot};

use super::history::{History, own_slots};
use super::unserved::has_data_in_memory;
use super::{Server, open_towards, owner, places};
use crate::facts::own_role::master_of;

/// The number of a key's database, and its name.
type KeyName = (u32, Arc<[u8]>);

#[derive(Clone, Debug, Default)]
pub(super) struct DataSet {
    keys: BTreeMap<(Slot, KeyName), FollowedKey>,
    /// A node has run a server binary, which reports neither writes nor the states of keys.
    has_seen_binary: bool,
}

#[derive(Clone, Debug)]
struct FollowedKey {
    /// The last master that was seen with it.
    home: Place,
    /// When the key expires, in Unix ms.
    expires_ms: i64,
    is_evicted: bool,
    /// When a serving master was first found without it, and that master.
    missing: Option<(u64, Place)>,
    /// The digests of its overwritten values. Comparing with the latest one would not do, because a migration changes a TTL.
    overwritten: BTreeSet<u64>,
    /// The further slots whose keys a bulk key stands for, if not every slot has one.
    further_slots: Vec<Slot>,
}

impl FollowedKey {
    fn at(home: Place, expires_ms: i64) -> FollowedKey {
        FollowedKey {
            home,
            expires_ms,
            is_evicted: false,
            missing: None,
            overwritten: BTreeSet::new(),
            further_slots: Vec::new(),
        }
    }

    fn note_presence(&mut self, home: Place) {
        self.home = home;
        self.is_evicted = false;
        self.missing = None;
    }

    /// Whether a node has the key, and not with an overwritten value.
    fn is_current_at(&self, place: Place, (database, name): &KeyName, world: &dyn WorldView) -> bool {
        world.key_state(place, *database, name).is_some_and(|state| !self.overwritten.contains(&state.digest))
    }

    fn may_be_absent(&self, master: Place, world: &dyn WorldView) -> bool {
        self.is_evicted || [master, self.home].iter().any(|it| self.expires_ms <= world.key_clock_ms(*it))
    }
}

impl DataSet {
    /// Reads the bulk keys at time 0.
    pub(super) fn start(&mut self, world: &dyn WorldView) {
        for (place, node) in places(world).filter_map(|place| Some((place, world.node(place)?))) {
            self.has_seen_binary |= node.is_binary();
            if world.has_bulk() {
                self.follow_bulk(place, node, world);
            }
        }
    }

    fn follow_bulk(&mut self, place: Place, node: &dyn NodeView, world: &dyn WorldView) {
        // The last bulk key that stands for several keys.
        let mut last = None;
        for slot in own_slots(place, world).iter() {
            for key in node.keys_in_slot(slot, usize::MAX) {
                let name: (Slot, KeyName) = (slot, (0, key.into()));
                if KeyCount::of(&name.1.1).keys > 1 {
                    last = Some(name.clone());
                }
                self.keys.insert(name, FollowedKey::at(place, i64::MAX));
            }
            if let Some(key) =
                last.as_ref().filter(|name| name.0 != slot).and_then(|it| self.keys.get_mut(it))
            {
                key.further_slots.push(slot);
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub(super) fn note_write(&mut self, RecordedWrite { write, place, connection, .. }: &RecordedWrite) {
        if (connection.is_some() && self.keys.is_empty())
            || write.command == "migrate"
            || Weight::of_key(&write.key).is_some()
        {
            return;
        }
        let name = (key_slot(&write.key), (write.database, Arc::clone(&write.key)));
        // From an application's first write on, the key is followed as one of its own.
        match write.after {
            Some(state) if connection.is_none() => {
                let key = self.keys.entry(name).or_insert_with(|| FollowedKey::at(*place, state.expires_ms));
                key.note_presence(*place);
                key.expires_ms = state.expires_ms;
                key.overwritten.extend(write.before.map(|before| before.digest));
                key.overwritten.remove(&state.digest);
            }
            _ => _ = self.keys.remove(&name),
        }
    }

    /// Handles the records of one step. This only dates the losses; [`DataSet::losses`] looks at all keys.
    pub(super) fn observe(&mut self, step: &[Record], history: &History, world: &dyn WorldView) {
        let nodes = || step.iter().filter_map(|record| Some((record.place?, &record.event)));
        for (place, _) in nodes().filter(|(_, event)| matches!(event, Event::Started { .. })) {
            self.has_seen_binary |= world.node(place).is_some_and(|node| node.is_binary());
        }
        if self.keys.is_empty() || self.has_seen_binary {
            return;
        }
        let mut ranges = Vec::new();
        for (place, event) in nodes() {
            match event {
                Event::KeyEvicted { key } => self.note_eviction(key, place, world),
                Event::KeysChanged { slot: None, .. } => {
                    self.note_flush(place, world);
                    ranges.extend(own_slots(place, world).runs());
                }
                Event::Promoted { .. }
                | Event::Started { .. }
                | Event::DataLoaded { .. }
                | Event::KeysDropped { .. } => ranges.extend(own_slots(place, world).runs()),
                Event::SlotsMoved { from, to, slots, .. }
                    if [from, to].into_iter().flatten().any(|node| world.place_of(*node) == Some(place)) =>
                {
                    ranges.extend(slots.0.runs())
                }
                Event::SlotClosed { slot, .. } | Event::KeysChanged { slot: Some(slot), gone: 1.., .. } => {
                    ranges.push((*slot, *slot))
                }
                _ => {}
            }
        }
        if !ranges.is_empty() {
            let servers = Server::all(world);
            ranges.into_iter().for_each(|(first, last)| self.look_at(first, last, history, &servers, world));
        }
    }

    /// What a replica evicts is lost if it takes over.
    fn note_eviction(&mut self, name: &[u8], place: Place, world: &dyn WorldView) {
        if world.node(place).is_some_and(|node| master_of(node).is_none()) {
            let slot = key_slot(name);
            let named = self.keys_in(slot, slot).filter(|((_, (_, other)), _)| **other == *name);
            named.for_each(|(_, key)| key.is_evicted = true);
        }
    }

    fn note_flush(&mut self, place: Place, world: &dyn WorldView) {
        let slots = own_slots(place, world);
        self.keys.retain(|(slot, name), key| {
            let is_flushed = (key.home == place || slots.contains(*slot)) && !has_key(place, name, world);
            !is_flushed || key.missing.is_some() || Weight::of_key(&name.1).is_some()
        });
    }

    fn keys_in(
        &mut self,
        first: Slot,
        last: Slot,
    ) -> impl Iterator<Item = (&(Slot, KeyName), &mut FollowedKey)> {
        self.keys.range_mut((first, KeyName::default())..).take_while(move |((slot, _), _)| *slot <= last)
    }

    fn look_at(
        &mut self,
        first: Slot,
        last: Slot,
        history: &History,
        servers: &[Server<'_>],
        world: &dyn WorldView,
    ) {
        let mut known = None;
        for ((slot, name), key) in self.keys_in(first, last) {
            known = known
                .filter(|(other, _)| other == slot)
                .or_else(|| Some((*slot, owner(*slot, history, servers))));
            let Some((_, Some(master))) = known else { continue };
            if key.is_current_at(master, name, world) {
                key.note_presence(master);
                continue;
            }
            match open_towards(*slot, master, world) {
                Some(Some(target)) if key.is_current_at(target, name, world) => key.note_presence(target),
                Some(_) => {}
                None => _ = key.missing.get_or_insert((world.now_ns(), master)),
            }
        }
    }

    /// The keys that are lost now, without those that `is_of_client`; `None` if that cannot be told.
    pub(super) fn losses(
        &mut self,
        is_of_client: &dyn Fn(&[u8]) -> bool,
        history: &History,
        world: &dyn WorldView,
    ) -> Option<Vec<DataLoss>> {
        if self.has_seen_binary || world.has_real_members() {
            return None;
        }
        self.look_at(Slot::FIRST, Slot::LAST, history, &Server::all(world), world);
        let mut losses = BTreeMap::new();
        let mut disks = LiteMap::new();
        for ((slot, name), key) in &self.keys {
            let (at_ns, master) = key.missing.unwrap_or((world.now_ns(), key.home));
            let is_unserved = key.missing.is_none();
            if key.may_be_absent(master, world)
                || (is_unserved && (has_key(key.home, name, world) || has_copy(name, &mut disks, world)))
                || (name.0 == 0 && is_of_client(&name.1))
            {
                continue;
            }
            let undone_from = (!is_unserved && has_key(master, name, world)).then_some(key.home);
            let new = || DataLoss::new(at_ns, master, is_unserved);
            let loss = losses.entry((at_ns, master, is_unserved, undone_from)).or_insert_with(new);
            loss.undone_from = undone_from;
            loss.slots.insert(*slot);
            key.further_slots.iter().for_each(|slot| _ = loss.slots.insert(*slot));
            loss.count += KeyCount::of(&name.1);
        }
        Some(losses.into_values().collect())
    }
}

fn has_key(place: Place, (database, name): &KeyName, world: &dyn WorldView) -> bool {
    world.key_state(place, *database, name).is_some()
}

/// Whether a node has the key, or may load it from its disk. Only the first database of a disk can be read.
fn has_copy(name: &KeyName, disks: &mut LiteMap<Place, StoredData>, world: &dyn WorldView) -> bool {
    let is_on_disk = |place| {
        name.0 != 0 || disks.entry(place).or_insert_with(|| world.stored_data(place)).contains_key(&*name.1)
    };
    places(world).any(|place| has_key(place, name, world))
        || places(world).filter(|place| !has_data_in_memory(*place, world)).any(is_on_disk)
}
