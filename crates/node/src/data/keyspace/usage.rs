//! How keys are used: when last, and about how often.
//!
//! Rules: EV-4, EV-5. OBJECT tells both, and eviction compares them. A frequency is a logarithm: it grows by chance,
//! ever more rarely, and falls with every few minutes without use. Never: decides what is evicted.

use super::{KeyEntry, Keyspace, StoredKey};
use crate::data::chance::Chooser;

/// The frequency of a key that is new.
pub(super) const NEW: u8 = 5;

/// How frequencies change, under a policy that looks at them (EV-5).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FrequencyRules {
    /// `lfu-log-factor`.
    pub(crate) log_factor: u32,
    /// `lfu-decay-time`, in minutes; 0: a frequency never falls.
    pub(crate) decay_min: u32,
}

/// What a use is entered with.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct UseClock {
    /// The time, in seconds.
    pub(super) now_s: i64,
    /// `None`: frequencies are left alone.
    rules: Option<FrequencyRules>,
    /// What is read is not used (DV-75).
    is_stopped: bool,
    /// Decides by which uses frequencies grow.
    chooser: Chooser,
}

impl UseClock {
    /// The minute in which keys are used now.
    pub(super) fn minute(self) -> u32 {
        (self.now_s / 60) as u32
    }
}

impl FrequencyRules {
    /// What is left of a frequency that was counted in an earlier minute.
    fn decayed(self, record: &StoredKey, minute: u32) -> u8 {
        let periods = minute.saturating_sub(record.counted_min).checked_div(self.decay_min).unwrap_or(0);
        record.frequency.saturating_sub(u8::try_from(periods).unwrap_or(u8::MAX))
    }

    /// The greater a frequency is, the less likely is one more use to count.
    fn rarity(self, frequency: u8) -> u64 {
        u64::from(frequency.saturating_sub(NEW)) * u64::from(self.log_factor) + 1
    }
}

impl Keyspace {
    /// Looks up a key and records the access for LRU and LFU.
    pub(crate) fn get_to_use(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let record = self.entries.get_mut(key)?;
        if self.use_clock.is_stopped {
            return Some(&record.entry);
        }
        record.used_s = self.use_clock.now_s;
        if let Some(rules) = self.use_clock.rules {
            let minute = self.use_clock.minute();
            let frequency = rules.decayed(record, minute);
            let counts = frequency < u8::MAX && self.use_clock.chooser.below(rules.rarity(frequency)) == 0;
            (record.frequency, record.counted_min) = (frequency + u8::from(counts), minute);
        }
        Some(&record.entry)
    }

    /// Keys are used at this time from now on, in seconds, and how often is counted by these rules, if at all.
    pub(crate) fn set_use_clock(&mut self, now_s: i64, rules: Option<FrequencyRules>) {
        (self.use_clock.now_s, self.use_clock.rules) = (now_s, rules);
    }

    /// What is read from now on is not used, or is again (DV-75).
    pub(crate) fn leave_untouched(&mut self, on: bool) {
        self.use_clock.is_stopped = on;
    }

    /// Decides which of the next uses count.
    pub(crate) fn seed_uses(&mut self, seed: u64) {
        self.use_clock.chooser.seed(seed);
    }

    /// For how many seconds a key has not been used.
    pub(crate) fn idle_s(&self, key: &[u8]) -> Option<i64> {
        self.entries.get(key).map(|record| (self.use_clock.now_s - record.used_s).max(0))
    }

    /// A key has not been used for `idle_s` seconds.
    pub(crate) fn set_idle_s(&mut self, key: &[u8], idle_s: i64) {
        if let Some(record) = self.entries.get_mut(key) {
            record.used_s = self.use_clock.now_s.saturating_sub(idle_s);
        }
    }

    /// About how often a key is used, by these rules.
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
