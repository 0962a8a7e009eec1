//! The idempotency IDs that a stream remembers for each producer, so that a repeated XADD adds no second entry.
//!
//! Redis forgets old IDs in its cron. Here commands call [`Producers::forget_expired`] first. Rules: DV-93.

use std::collections::{BTreeMap, VecDeque};

use super::EntryId;
use crate::value::Bytes;

/// The limits for the idempotency IDs of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerLimits {
    /// The seconds for which an ID is remembered, counted from the time in its entry's ID.
    pub duration_s: u64,
    /// The maximum number of IDs for each producer.
    pub capacity: u64,
}

impl ProducerLimits {
    /// The defaults of `stream-idmp-duration` and `stream-idmp-maxsize`.
    pub const DEFAULT: ProducerLimits = ProducerLimits { duration_s: 100, capacity: 100 };
}

/// The idempotency state of a stream.
#[derive(Clone, Debug, Default)]
pub struct Producers {
    /// `None` until a command has given the stream the limits from the settings.
    limits: Option<ProducerLimits>,
    /// The idempotency IDs of each producer with their entries, oldest first.
    recent: BTreeMap<Bytes, VecDeque<(Bytes, EntryId)>>,
    /// The number of entries ever added with an idempotency ID.
    pub added: u64,
    /// The number of XADD commands ever recognised as repetitions.
    pub duplicates: u64,
}

impl Producers {
    /// The limits of this stream.
    pub fn limits(&self) -> ProducerLimits {
        self.limits.unwrap_or(ProducerLimits::DEFAULT)
    }

    /// Sets the limits of a stream that has none yet.
    pub fn initialize_limits(&mut self, limits: ProducerLimits) {
        self.limits.get_or_insert(limits);
    }

    /// Sets the limits; returns whether they changed, in which case all IDs are forgotten.
    pub fn set_limits(&mut self, limits: ProducerLimits) -> bool {
        let is_changed = self.limits() != limits;
        if is_changed {
            self.recent.clear();
        }
        self.limits = Some(limits);
        is_changed
    }

    /// Each producer with its idempotency IDs and their entries, oldest first.
    pub fn recent(&self) -> &BTreeMap<Bytes, VecDeque<(Bytes, EntryId)>> {
        &self.recent
    }

    /// The entry that a producer added with this idempotency ID.
    pub fn find(&self, producer: &[u8], idempotency_id: &[u8]) -> Option<EntryId> {
        self.recent
            .get(producer)?
            .iter()
            .find(|(known, _)| **known == *idempotency_id)
            .map(|(_, entry)| *entry)
    }

    /// Remembers an idempotency ID; a producer at its capacity forgets its oldest.
    pub fn remember(&mut self, producer: &[u8], idempotency_id: &[u8], entry: EntryId) {
        let capacity = self.limits().capacity;
        let ids = self.recent.entry(producer.into()).or_default();
        ids.push_back((idempotency_id.into(), entry));
        if ids.len() as u64 > capacity {
            ids.pop_front();
        }
        self.added += 1;
    }

    /// Forgets the IDs that are too old at this Unix time, and the producers that have none left.
    pub fn forget_expired(&mut self, now_ms: u64) {
        let newest_expired = now_ms.saturating_sub(self.limits().duration_s.saturating_mul(1000));
        self.recent.retain(|_, ids| {
            let expired = ids.iter().take_while(|(_, entry)| entry.ms <= newest_expired).count();
            ids.drain(..expired);
            !ids.is_empty()
        });
    }
}
