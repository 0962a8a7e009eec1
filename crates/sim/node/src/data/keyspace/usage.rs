//! The LRU and LFU data of keys: last access time and access frequency.
//!
//! Rules: EV-4, EV-5. OBJECT reports both, and eviction compares them. The LFU counter is logarithmic: an access
//! increments it with a probability that falls as it grows, and it decays while the key is not used.

use super::{KeyEntry, Keyspace, StoredKey};
use crate::data::chance::Chooser;

/// The initial LFU counter of a new key.
pub(super) const NEW: u8 = 5;

/// The settings for LFU counters (EV-5).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FrequencyRules {
    /// `lfu-log-factor`.
    pub(crate) log_factor: u32,
    /// `lfu-decay-time`, in minutes; 0 means no decay.
    pub(crate) decay_min: u32,
}

/// The current time and the settings with which key accesses are recorded.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct UseClock {
    /// The current time, in Unix seconds.
    pub(super) now_s: i64,
    /// The LFU settings; `None` if the eviction policy is not LFU.
    rules: Option<FrequencyRules>,
    /// CLIENT NO-TOUCH: reads do not update LRU or LFU data (DV-75).
    is_stopped: bool,
    /// The random generator that decides whether an access increments the LFU counter.
    chooser: Chooser,
}

impl UseClock {
    /// The current time in minutes, the unit of LFU decay.
    pub(super) fn minute(self) -> u32 {
        (self.now_s / 60) as u32
    }
}

impl FrequencyRules {
    /// A key's LFU counter after the decay since its last update.
    fn decayed(self, record: &StoredKey, minute: u32) -> u8 {
        let periods = minute.saturating_sub(record.counted_min).checked_div(self.decay_min).unwrap_or(0);
        record.frequency.saturating_sub(u8::try_from(periods).unwrap_or(u8::MAX))
    }

    /// An access increments this LFU counter with a probability of one in the returned number.
    fn increment_odds(self, frequency: u8) -> u64 {
        u64::from(frequency.saturating_sub(NEW)) * u64::from(self.log_factor) + 1
    }
}

impl Keyspace {
    /// Looks up a key and records the access for LRU and LFU.
    pub(crate) fn get_and_touch(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let record = self.entries.get_mut(key)?;
        if self.use_clock.is_stopped {
            return Some(&record.entry);
        }
        record.used_s = self.use_clock.now_s;
        if let Some(rules) = self.use_clock.rules {
            let minute = self.use_clock.minute();
            let frequency = rules.decayed(record, minute);
            let counts =
                frequency < u8::MAX && self.use_clock.chooser.below(rules.increment_odds(frequency)) == 0;
            (record.frequency, record.counted_min) = (frequency + u8::from(counts), minute);
        }
        Some(&record.entry)
    }

    /// Sets the time (Unix seconds) and the LFU settings for the following key accesses.
    pub(crate) fn set_access_clock(&mut self, now_s: i64, rules: Option<FrequencyRules>) {
        (self.use_clock.now_s, self.use_clock.rules) = (now_s, rules);
    }

    /// Switches CLIENT NO-TOUCH mode on or off for the following reads (DV-75).
    pub(crate) fn leave_untouched(&mut self, on: bool) {
        self.use_clock.is_stopped = on;
    }

    /// Seeds the random increments of LFU counters.
    pub(crate) fn seed_lfu(&mut self, seed: u64) {
        self.use_clock.chooser.seed(seed);
    }

    /// For how many seconds a key has not been used.
    pub(crate) fn idle_s(&self, key: &[u8]) -> Option<i64> {
        self.entries.get(key).map(|record| (self.use_clock.now_s - record.used_s).max(0))
    }

    /// Sets a key's idle time, as RESTORE IDLETIME does.
    pub(crate) fn set_idle_s(&mut self, key: &[u8], idle_s: i64) {
        if let Some(record) = self.entries.get_mut(key) {
            record.used_s = self.use_clock.now_s.saturating_sub(idle_s);
        }
    }

    /// A key's LFU counter, after decay.
    pub(crate) fn frequency(&self, key: &[u8], rules: FrequencyRules) -> Option<u8> {
        self.entries.get(key).map(|record| rules.decayed(record, self.use_clock.minute()))
    }

    /// Sets the LFU counter of a key.
    pub(crate) fn set_frequency(&mut self, key: &[u8], frequency: u8) {
        let minute = self.use_clock.minute();
        if let Some(record) = self.entries.get_mut(key) {
            (record.frequency, record.counted_min) = (frequency, minute);
        }
    }
}
