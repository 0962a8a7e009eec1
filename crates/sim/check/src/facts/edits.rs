//! How the commands of operators and programs have changed each key.
//!
//! Simulated nodes name the keys. A server binary shows only their slot, so there the change stands for each key of it.

use std::collections::BTreeMap;
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_observe::{Event, KeyWrite, Place, Record, RecordedWrite, WorldView};
use rcsim_protocol::Slot;

/// The commands that change only the TTL, unless they delete the key.
const TTL_COMMANDS: [&str; 6] = ["expire", "expireat", "getex", "persist", "pexpire", "pexpireat"];
/// A TTL is rounded to ms, and so is the clock that it is compared with.
const ROUNDING_NS: u64 = 2_000_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct Edits {
    /// The writes of the command whose event comes next.
    announced: Vec<KeyWrite>,
    by_key: BTreeMap<Arc<[u8]>, Edited>,
    by_slot: BTreeMap<Slot, Edited>,
}

#[derive(Clone, Debug, Default)]
struct Edited {
    /// The last change of the value at each place.
    changes: LiteMap<Place, Arc<Record>>,
    ttls: Vec<Ttl>,
}

#[derive(Clone, Debug)]
struct Ttl {
    set_by: Arc<Record>,
    /// The earliest and the latest time at which it ends, in ns, if the clocks are right.
    ends_ns: (u64, u64),
}

impl Edits {
    /// Notes a write that the next `keys-changed` event is about.
    pub(crate) fn announce(&mut self, recorded: &RecordedWrite) {
        self.announced.push(recorded.write.clone());
    }

    pub(crate) fn observe(&mut self, record: &Record, world: &dyn WorldView) {
        let (&Event::KeysChanged { slot: Some(slot), ends, .. }, Some(place)) = (&record.event, record.place)
        else {
            return;
        };
        let shared = || Arc::new(record.clone());
        if world.node(place).is_some_and(|node| node.is_binary()) {
            let edited = self.by_slot.entry(slot).or_default();
            edited.changes.insert(place, shared());
            edited.ttls.extend(ends.then(|| Ttl { set_by: shared(), ends_ns: (record.at_ns, u64::MAX) }));
        }
        for write in self.announced.drain(..) {
            let edited = self.by_key.entry(Arc::clone(&write.key)).or_default();
            if write.after.is_none() || !TTL_COMMANDS.contains(&write.command) {
                edited.changes.insert(place, shared());
            }
            edited
                .ttls
                .extend(ttl_end(&write, record.at_ns).map(|ends_ns| Ttl { set_by: shared(), ends_ns }));
        }
    }

    /// The last command at each place that has changed the value of a key.
    pub(crate) fn changes(&self, key: &[u8], slot: Slot) -> impl Iterator<Item = &Arc<Record>> {
        self.of(key, slot).flat_map(|edited| edited.changes.values())
    }

    /// The commands, newest first, whose TTL may have ended the key in a period, if clocks disagree by `skew_ns`.
    pub(crate) fn expiries(
        &self,
        key: &[u8],
        slot: Slot,
        from_ns: u64,
        to_ns: u64,
        skew_ns: u64,
    ) -> impl Iterator<Item = &Arc<Record>> {
        let skew_ns = skew_ns.saturating_add(ROUNDING_NS);
        let ttls = self.of(key, slot).flat_map(|edited| edited.ttls.iter().rev());
        ttls.filter(move |Ttl { ends_ns: (first_ns, last_ns), .. }| {
            first_ns.saturating_sub(skew_ns) <= to_ns && from_ns <= last_ns.saturating_add(skew_ns)
        })
        .map(|ttl| &ttl.set_by)
    }

    fn of<'a>(&'a self, key: &[u8], slot: Slot) -> impl Iterator<Item = &'a Edited> + use<'a> {
        self.by_key.get(key).into_iter().chain(self.by_slot.get(&slot))
    }
}

/// The earliest and the latest end of the TTL that a write at this time leaves, in ns.
fn ttl_end(write: &KeyWrite, at_ns: u64) -> Option<(u64, u64)> {
    let expires_ms = write.after.map(|state| state.expires_ms).filter(|ms| *ms != i64::MAX)?;
    let left_ms = u64::try_from(expires_ms.saturating_sub(write.clock_ms)).unwrap_or(0);
    let end_ns = at_ns.saturating_add(left_ms.saturating_mul(1_000_000));
    // Of the fields of a hash, only the first one to expire is known.
    Some((end_ns, if write.command.starts_with('h') { u64::MAX } else { end_ns }))
}
