//! The writes of real clients and applications, of any type, and which of them are lost.
//!
//! Each write says what its key was before and after it. So the writes of a key form a tree, in which a write's parent
//! is the one that left the state which it found. The writes on the path to the present state at the slot's owner are
//! safe; all others are lost. A state that fits no write proves nothing, and counts as that of the last safe write.

use std::collections::BTreeMap;
use std::sync::Arc;

use indexmap::IndexMap;
use rcsim_observe::{
    Event, KeyState, KeyWrite, MissingWrite, Place, Receipt, Record, RecordedWrite, WorldView,
};
use rcsim_protocol::key_hash::KeyHash;
use rcsim_protocol::{Gather, SharedSort, Slot, key_slot};

use super::follow::{Missing, Symptom};
use super::history::{History, own_slots};
use super::hosts::Position;
use super::receipts::Receipts;
use super::trail::{self, Trail};
use super::{Server, WriteLedger, explained, open_towards_loaded, owner};

/// With more writes than this, the ledger keeps only their losses and begins anew.
const MOST_WRITES: usize = 1_000_000;

/// The writes of real clients, and of the operators and programs that may change the same keys.
#[derive(Clone, Debug, Default)]
pub(super) struct RealWrites {
    /// The writes of each key, by database.
    databases: BTreeMap<u32, IndexMap<Arc<[u8]>, KeyHistory, KeyHash>>,
    count: usize,
    /// The losses among the writes that are no longer followed.
    earlier_losses: Vec<MissingWrite>,
    /// The time in ns at which the ledger last began anew.
    forgotten_until_ns: Option<u64>,
    /// Why the last comparison left out a key that an application has written, as a clause for users.
    gap: Option<&'static str>,
    /// A node has run a server binary, whose writes and key states are not reported.
    has_seen_binary: bool,
}

/// The writes of one key, in the order of their execution; never empty.
#[derive(Clone, Debug)]
struct KeyHistory {
    slot: Slot,
    /// The state before all of them.
    initial: Option<KeyState>,
    versions: Vec<KeyVersion>,
}

/// There may be a million, so it has only those parts of a [`RecordedWrite`] and its [`Trail`] that nothing else gives.
#[derive(Clone, Debug)]
struct KeyVersion {
    place: Place,
    at_ns: u64,
    connection: Option<u32>,
    earlier_replies: u64,
    command: &'static str,
    after: Option<KeyState>,
    /// The index of the write that left the state which this one found; `None` for the state before all writes.
    parent: Option<u32>,
    /// A flush or an eviction may have removed the key after this write.
    may_be_deleted: bool,
    position: Option<Position>,
    /// The last look that found it, which all writes share. If earlier looks matter too, it is the result of all.
    seen: Option<Arc<trail::Sighting>>,
    do_earlier_looks_matter: bool,
    /// Whether the write was missing at the last comparison. Only the write of a real client has a `loss` then.
    is_missing: bool,
    loss: Option<Box<MissingWrite>>,
}

/// The state in which a node has a key.
#[derive(Clone, Copy)]
struct Sighting {
    state: Option<KeyState>,
    /// The Unix time in ms by which the node judges TTLs.
    clock_ms: i64,
    place: Place,
}

impl WriteLedger {
    /// Notes a write that may undo those of simulated clients, before the record of its command. Returns whether it may.
    pub fn announce_edit(&mut self, recorded: &RecordedWrite) -> bool {
        let RecordedWrite { write, connection, .. } = recorded;
        self.data_set.note_write(recorded);
        self.has_client_writes |= connection.is_some();
        let is_edit = write.database == 0 && (connection.is_none() || is_shared(&self.keys, &write.key));
        if is_edit {
            self.history.edits.announce(recorded);
        }
        is_edit
    }

    /// Adds a write of a real client, or of an operator or a program in a run with real clients.
    pub fn note_write(&mut self, recorded: RecordedWrite, world: &dyn WorldView) {
        if self.real.count >= MOST_WRITES {
            self.look_at_real_writes(world);
            let mut earlier_losses = self.missing_real_writes();
            earlier_losses.truncate(MOST_WRITES);
            self.real = RealWrites {
                earlier_losses,
                forgotten_until_ns: Some(recorded.at_ns),
                has_seen_binary: self.real.has_seen_binary,
                ..RealWrites::default()
            };
        }
        self.real.count += 1;
        if let Some(connection) = recorded.connection {
            self.confirmations.note_writer(connection);
            // Within one instant, a reply can be noted before its write.
            if self.receipts.has_connection(connection) {
                self.confirmations.note_acknowledged(None);
            }
        }
        self.history.hosts[recorded.place].disk.note_write(
            recorded.place,
            recorded.at_ns,
            recorded.at_ns,
            world,
        );
        let write = &recorded.write;
        let past = &self.history;
        let seen = Sighting { state: write.before, clock_ms: write.clock_ms, place: recorded.place };
        let keys = self.real.databases.entry(write.database).or_default();
        let new = || KeyHistory {
            slot: key_slot(&write.key),
            initial: write.before,
            versions: Vec::with_capacity(1),
        };
        let history = keys.entry(Arc::clone(&write.key)).or_insert_with(new);
        let slot = history.slot;
        let parent = history.find(seen, || past.serves_since(slot, seen.place));
        let trail = Trail::new(Some(recorded.place), recorded.at_ns, recorded.at_ns, None, past, world);
        history.versions.push(KeyVersion {
            place: recorded.place,
            at_ns: recorded.at_ns,
            connection: recorded.connection,
            earlier_replies: write.earlier_replies,
            command: write.command,
            after: write.after,
            parent: parent.map(|index| index as u32),
            may_be_deleted: false,
            position: trail.position,
            seen: None,
            do_earlier_looks_matter: false,
            is_missing: false,
            loss: None,
        });
    }

    /// Reads the settings of a node again, after a CONFIG SET.
    pub fn read_settings(&mut self, place: Place, world: &dyn WorldView) {
        self.history.read_settings(place, world);
    }

    /// Notes a reply that an application has got.
    pub fn note_receipt(&mut self, receipt: Receipt, world: &dyn WorldView) {
        self.real.has_seen_binary |= world.node(receipt.node).is_some_and(|node| node.is_binary());
        if self.receipts.needs_pruning(self.real.count + self.real.earlier_losses.len(), world.now_ns()) {
            let writes = self.real.versions().filter_map(|it| Some((it.connection?, it.earlier_replies)));
            let lost = self.real.earlier_losses.iter().map(|it| (it.connection, it.earlier_replies));
            self.receipts.prune(&writes.chain(lost).gather());
        }
        self.confirmations.note_reply(receipt.connection, receipt.replicas);
        self.receipts.add(receipt, &self.history, world);
    }

    /// Why applications may have lost more writes than the last count found, as a clause for users.
    pub fn why_application_losses_are_unknown(&self) -> Option<&'static str> {
        if self.receipts.is_empty() {
            None
        } else if self.real.has_seen_binary {
            Some("rcsim does not track the writes of applications in server binaries")
        } else if self.real.forgotten_until_ns.is_some() {
            Some("rcsim tracks only a million writes of applications at a time")
        } else {
            self.real.gap
        }
    }

    /// Compares the writes of real clients with the owners of their slots. Slots without an owner are left as they are.
    pub fn look_at_real_writes(&mut self, world: &dyn WorldView) {
        if self.real.count == 0 || world.has_real_members() {
            return;
        }
        let servers = Server::all(world);
        let past = &self.history;
        self.real.has_seen_binary |= servers.iter().any(|server| server.node.is_binary());
        if self.real.has_seen_binary {
            return;
        }
        let mut owners = BTreeMap::new();
        let receipts = &self.receipts;
        let gap = &mut self.real.gap;
        *gap = None;
        let mut looks = BTreeMap::new();
        let mut leave_out = |history: &KeyHistory, why| {
            let mut connections = history.versions.iter().filter_map(|version| version.connection);
            if connections.any(|connection| receipts.has_connection(connection)) {
                *gap = Some(why);
            }
        };
        for (database, keys) in &mut self.real.databases {
            for (key, history) in keys {
                // The writes of the scenario's clients are not among these, so their keys cannot be judged here.
                if is_shared(&self.keys, key) {
                    leave_out(history, "an application wrote keys of the scenario's clients");
                    continue;
                }
                let slot = history.slot;
                let find_owner =
                    || owner(slot, past, &servers).map(|it| (it, open_towards_loaded(slot, it, world)));
                let Some((owner, open)) = *owners.entry(slot).or_insert_with(find_owner) else {
                    leave_out(history, "an application wrote to slots that no master serves at the end");
                    continue;
                };
                let state_at = |place| world.key_state(place, *database, key);
                // If the owner does not have the key, it redirects the client with ASK (RD-8).
                let place = match open {
                    Some(Some(target)) if state_at(owner).is_none() && !past.was_replaced(slot, target) => {
                        target
                    }
                    Some(_) if state_at(owner).is_none() => {
                        leave_out(history, "an application wrote to a slot that is half moved at the end");
                        continue;
                    }
                    _ => owner,
                };
                let look =
                    looks.entry(place).or_insert_with(|| Arc::new(trail::Sighting::of(place, past, world)));
                Comparison { database: *database, key, place, past, receipts, world }
                    .mark_missing(history, look);
            }
        }
    }

    /// The writes of real clients that were missing at the last comparison, in the order of their execution.
    pub fn missing_real_writes(&self) -> Vec<MissingWrite> {
        let mut losses: Vec<MissingWrite> =
            self.real.versions().filter_map(|version| version.loss.as_deref().cloned()).collect();
        losses.shared_sort_by_key(|loss| (loss.executed_ns, loss.connection, loss.earlier_replies));
        [self.real.earlier_losses.clone(), losses].concat()
    }

    /// The keys that would exist now, had their latest acknowledged write not been lost; each with its database.
    pub(super) fn keys_with_lost_state(&self, world: &dyn WorldView) -> Vec<(u32, &[u8])> {
        let latest = self.real.databases.values().flat_map(IndexMap::values).filter_map(|history| {
            // A lost write that got no reply does not count.
            let is_acknowledged = |loss: &MissingWrite| self.receipts.loss_of(loss.clone()).is_some();
            history
                .versions
                .iter()
                .rev()
                .take_while(|it| it.is_missing)
                .find(|it| it.loss.as_deref().is_some_and(is_acknowledged))
        });
        let would_exist =
            |it: &&KeyVersion| it.after.is_some_and(|state| state.expires_ms > world.key_clock_ms(it.place));
        latest
            .filter(would_exist)
            .filter_map(|it| it.loss.as_deref())
            .map(|it| (it.database, &*it.key))
            .collect()
    }

    /// The time in ns before which writes of real clients are no longer followed, because there were too many.
    pub fn real_writes_forgotten_until_ns(&self) -> Option<u64> {
        self.real.forgotten_until_ns
    }
}

impl RealWrites {
    fn versions(&self) -> impl Iterator<Item = &KeyVersion> {
        self.databases.values().flat_map(IndexMap::values).flat_map(|it| &it.versions)
    }

    /// Notes the deletions that name no client's write: evictions and flushes.
    pub(super) fn note_deletion(&mut self, record: &Record, world: &dyn WorldView) {
        match (&record.event, record.place) {
            (Event::KeyEvicted { key }, _) => {
                self.databases
                    .values_mut()
                    .filter_map(|keys| keys.get_mut(key))
                    .for_each(KeyHistory::allow_deletion);
            }
            (Event::KeysChanged { slot: None, .. }, Some(place)) if self.count > 0 => {
                let slots = own_slots(place, world);
                let all = self.databases.values_mut().flat_map(IndexMap::values_mut);
                let is_here = |it: &&mut KeyHistory| slots.contains(it.slot) || it.was_last_written_at(place);
                all.filter(is_here).for_each(KeyHistory::allow_deletion);
            }
            _ => {}
        }
    }
}

/// The comparison of one key with the node at which a client would read it.
struct Comparison<'a> {
    database: u32,
    key: &'a Arc<[u8]>,
    place: Place,
    past: &'a History,
    receipts: &'a Receipts,
    world: &'a dyn WorldView,
}

impl Comparison<'_> {
    /// Marks the writes that did not lead to the key's present state, and finds the cause for those of real clients.
    fn mark_missing(self, history: &mut KeyHistory, look: &Arc<trail::Sighting>) {
        let Comparison { database, key, place, past, receipts, world } = self;
        let slot = history.slot;
        let state_at = |place| world.key_state(place, database, key);
        let seen = Sighting { state: state_at(place), clock_ms: world.key_clock_ms(place), place };
        let present = history.find(seen, || past.serves_since(slot, place));
        let symptom = if seen.state.is_some() { Symptom::OtherValue } else { Symptom::NoKey };
        history.mark_all_but_path_to(present, look, |version| {
            let connection = version.connection?;
            let mut trail = version.trail();
            if let Some(wait) = receipts.wait_after(connection, version.earlier_replies, version.at_ns) {
                trail.is_on_all_replicas = wait.is_on_all_replicas;
                trail.is_unconfirmed = wait.replicas == 0;
            }
            // A state does not tell which writes it contains.
            let is_at = &|place| world.node(place).map(|_| state_at(place).is_some());
            let write = Missing { trail, key: None, slot, home: place, symptom, ends_ns: None, is_at };
            let (fate, remedies) = explained(write, past, world);
            let recorded = version.recorded(database, key);
            Some(MissingWrite::new(&recorded, connection, (place, world.now_ns()), (fate.cause, remedies)))
        });
    }
}
impl KeyHistory {
    /// The index of the write that left this state; `None` for the state before all writes. `serves_since_ns` gives the
    /// time since which the node has served the slot.
    fn find(&self, seen: Sighting, serves_since_ns: impl FnOnce() -> u64) -> Option<usize> {
        let versions = &self.versions;
        let last = self.versions.last()?;
        if last.place == seen.place && last.after == seen.state {
            return Some(versions.len() - 1);
        }
        // Two nodes that both serve the slot may reach equal states, as a counter does. Each continues its own writes.
        let since_ns = serves_since_ns();
        let mut recent = versions.iter().enumerate().rev().take_while(|(_, it)| it.at_ns >= since_ns);
        let own = recent.find(|(_, version)| version.place == seen.place);
        if let Some((index, _)) = own.filter(|(_, version)| version.after == seen.state) {
            return Some(index);
        }
        let latest = versions.iter().rposition(|version| !version.is_missing);
        // The expiry of a field leaves a state that no write has made.
        let fits = |index: &usize| {
            let version = &versions[*index];
            let is_latest = Some(*index) == latest;
            let may_have_changed = version.may_be_deleted || has_expired(version.after, seen);
            version.after == seen.state || may_have_changed && (seen.state.is_none() || is_latest)
        };
        let is_initial = self.initial == seen.state || seen.state.is_none();
        match (0..versions.len()).rev().filter(|index| !versions[*index].is_missing).find(fits) {
            None if !is_initial => versions.iter().rposition(|it| it.after == seen.state).or(latest),
            found => found,
        }
    }

    /// Marks the writes on the path to `present` as found, and all others as missing.
    fn mark_all_but_path_to(
        &mut self,
        mut present: Option<usize>,
        look: &Arc<trail::Sighting>,
        loss: impl Fn(&KeyVersion) -> Option<MissingWrite>,
    ) {
        for (index, version) in self.versions.iter_mut().enumerate().rev() {
            if present == Some(index) {
                version.see(look);
                (version.is_missing, version.loss) = (false, None);
                present = version.parent.map(|index| index as usize);
            } else if !version.is_missing {
                (version.is_missing, version.loss) = (true, loss(version).map(Box::new));
            }
        }
    }

    fn allow_deletion(&mut self) {
        if let Some(latest) = self.versions.iter_mut().rfind(|version| !version.is_missing) {
            latest.may_be_deleted = true;
        }
    }

    fn was_last_written_at(&self, place: Place) -> bool {
        self.versions.last().is_some_and(|version| version.place == place)
    }
}

impl KeyVersion {
    /// Without the earlier state and the clock, which a loss does not have.
    fn recorded(&self, database: u32, key: &Arc<[u8]>) -> RecordedWrite {
        let KeyVersion { place, at_ns, connection, earlier_replies, command, after, .. } = *self;
        let key = Arc::clone(key);
        let write = KeyWrite { database, key, command, before: None, after, clock_ms: 0, earlier_replies };
        RecordedWrite { write, place, at_ns, connection }
    }

    fn trail(&self) -> Trail {
        let mut trail = Trail {
            by: Some(self.place),
            invoked_ns: self.at_ns,
            told_ns: self.at_ns,
            position: self.position,
            is_on_all_replicas: false,
            is_unconfirmed: false,
            seen: None,
        };
        match self.seen.as_deref() {
            Some(look) if !self.do_earlier_looks_matter => trail.see(*look),
            seen => trail.seen = seen.copied(),
        }
        trail
    }

    fn see(&mut self, look: &Arc<trail::Sighting>) {
        let earlier = self.seen.is_some().then(|| self.trail());
        (self.seen, self.do_earlier_looks_matter) = (Some(Arc::clone(look)), false);
        if let Some(mut whole) = earlier {
            whole.see(**look);
            if whole.seen != self.trail().seen {
                (self.seen, self.do_earlier_looks_matter) = (whole.seen.map(Arc::new), true);
            }
        }
    }
}

/// Whether the scenario's clients write this key.
fn is_shared(keys: &super::Keys, key: &[u8]) -> bool {
    str::from_utf8(key).is_ok_and(|key| keys.contains_key(key))
}

fn has_expired(state: Option<KeyState>, seen: Sighting) -> bool {
    state.is_some_and(|state| state.expires_ms <= seen.clock_ms)
}
