//! Eviction of keys when the data exceed `maxmemory`.
//!
//! Rules: EV-1 … EV-8. As in Redis, candidates are sampled at random, and a pool keeps the best of them from one
//! eviction to the next. Every eviction is propagated to the replicas and the AOF. Eviction takes no time here, so all
//! necessary keys are evicted at once, while Redis pauses every half millisecond to serve clients. Refusing a command
//! for lack of memory is the caller's job.

use rcsim_observe::Event;
use rcsim_protocol::settings::MaxmemoryPolicy;
use rcsim_protocol::{Command, Settings};

use super::keyspace::{Among, Bytes, DatabaseId, FrequencyRules, KeyChange};
use crate::command_table::CommandTable;
use crate::context::Context;
use crate::data::Data;

/// The size of the eviction candidate pool.
const POOL_SIZE: usize = 16;

/// The state that is kept from one eviction to the next.
#[derive(Clone, Debug, Default)]
pub(crate) struct Eviction {
    /// The best eviction candidates so far, best last. A candidate may have been changed or deleted since.
    pool: Vec<Candidate>,
    /// The database in which a random policy looks first; the databases take turns.
    next_database: DatabaseId,
    /// The `MaxmemoryReached` event has been emitted.
    is_limit_told: bool,
    /// The running command changed `maxmemory`, so eviction runs right after it (EV-7).
    pub(crate) is_due: bool,
    /// The memory of the messages that wait on bus links, in bytes (LK-9).
    link_memory: u64,
}

#[derive(Clone, Debug)]
struct Candidate {
    /// Keys with a higher score are evicted first.
    score: u64,
    database: DatabaseId,
    key: Bytes,
}

impl Eviction {
    /// Adds a candidate to the pool if there is room, or if it beats the worst candidate.
    fn add_candidate(&mut self, candidate: Candidate) {
        let place = self.pool.partition_point(|kept| kept.score < candidate.score);
        if self.pool.len() < POOL_SIZE {
            self.pool.insert(place, candidate);
        } else if place > 0 {
            self.pool.remove(0);
            self.pool.insert(place - 1, candidate);
        }
    }
}

/// The parameters of the LFU counter, if the policy is an LFU policy (EV-5).
pub(super) fn frequency_rules(settings: &Settings) -> Option<FrequencyRules> {
    let policy = settings.maxmemory_policy;
    matches!(policy, MaxmemoryPolicy::AllkeysLfu | MaxmemoryPolicy::VolatileLfu).then(|| FrequencyRules {
        log_factor: settings.lfu_log_factor.unsigned_abs(),
        decay_min: settings.lfu_decay_time.unsigned_abs(),
    })
}

fn evictable_keys(policy: MaxmemoryPolicy) -> Option<Among> {
    use MaxmemoryPolicy::{
        AllkeysLfu, AllkeysLrm, AllkeysLru, AllkeysRandom, NoEviction, VolatileLfu, VolatileLrm, VolatileLru,
        VolatileRandom, VolatileTtl,
    };
    match policy {
        NoEviction => None,
        AllkeysLru | AllkeysLrm | AllkeysLfu | AllkeysRandom => Some(Among::All),
        VolatileLru | VolatileLrm | VolatileLfu | VolatileRandom | VolatileTtl => Some(Among::Expiring),
    }
}

/// The policy that applies now: import mode evicts nothing (DV-131).
fn effective_policy(data: &Data) -> MaxmemoryPolicy {
    if data.is_in_import_mode() { MaxmemoryPolicy::NoEviction } else { data.settings.maxmemory_policy }
}

/// The memory that `maxmemory` limits. With data of real size that includes the backlog, but no output buffers beyond it.
fn counted_memory(data: &Data) -> u64 {
    let backlog = if data.keyspace.bulk().is_zero() { None } else { data.replication.backlog.as_ref() };
    data.allocated_memory() + backlog.map_or(0, |backlog| backlog.len().min(data.settings.repl_backlog_size))
}

impl Data {
    /// `used_memory`: the data, and the messages that wait on bus links.
    pub(crate) fn allocated_memory(&self) -> u64 {
        self.keyspace.memory() + self.eviction.link_memory
    }

    /// Sets the memory of the messages that wait on bus links. Returns whether it has changed.
    pub(crate) fn set_link_memory(&mut self, bytes: u64) -> bool {
        std::mem::replace(&mut self.eviction.link_memory, bytes) != bytes
    }

    /// Evicts keys after a command or transaction that changed `maxmemory` (EV-7).
    pub(crate) fn evict_if_over_maxmemory(&mut self, cx: &mut Context<'_>) {
        if std::mem::take(&mut self.eviction.is_due) && self.exceeds_maxmemory() {
            self.evict_keys(cx);
        }
    }

    /// Whether the data exceed `maxmemory` and the limit applies now. It does not apply while loading, during a client
    /// pause, or on a replica with `replica-ignore-maxmemory` (EV-1).
    pub(crate) fn exceeds_maxmemory(&self) -> bool {
        let limit = self.settings.maxmemory;
        limit != 0
            && counted_memory(self) > limit
            && !(self.is_replicating() && self.settings.replica_ignore_maxmemory)
            && !self.is_loading()
            && !self.is_paused
    }

    /// Whether the policy leaves a key that an eviction could delete.
    pub(crate) fn has_key_to_evict(&self) -> bool {
        evictable_keys(effective_policy(self)).is_some_and(|among| match among {
            Among::All => self.keyspace.total_keys() > 0,
            Among::Expiring => self.keyspace.total_expiring() > 0,
        })
    }

    /// Evicts keys until the data fit into `maxmemory`; returns false if that is impossible (EV-1 … EV-6).
    pub(crate) fn evict_keys(&mut self, cx: &mut Context<'_>) -> bool {
        let limit = self.settings.maxmemory;
        let policy = effective_policy(self);
        if !std::mem::replace(&mut self.eviction.is_limit_told, true) {
            cx.emit(Event::MaxmemoryReached { limit, evicts: policy != MaxmemoryPolicy::NoEviction });
        }
        while counted_memory(self) > limit {
            let Some(key) = self.pick_key_to_evict(policy, cx) else { return false };
            self.keyspace.remove_with_reason(KeyChange::Evicted, &key);
            self.counts.evicted_keys += 1;
            let name = if self.settings.lazyfree_lazy_eviction { "UNLINK" } else { "DEL" };
            self.propagate(Command::new([name.as_bytes(), &key]), cx);
            cx.emit(Event::KeyEvicted { key });
        }
        true
    }

    /// Whether a replica has the memory for a command from its master, or for a transaction (`None`). A replica that
    /// obeys `maxmemory` evicts keys itself and skips writes that do not fit, so its data diverge from the master's
    /// (EV-8).
    pub(super) fn has_memory_for_replicated_write(
        &mut self,
        command: Option<&Command>,
        cx: &mut Context<'_>,
    ) -> bool {
        let fits = !self.exceeds_maxmemory()
            || self.evict_keys(cx)
            || command
                .is_some_and(|command| !CommandTable::of(self.behaviour.version).may_need_memory(command));
        self.replication.strayed |= !fits;
        fits
    }

    /// Picks a key, and selects its database.
    fn pick_key_to_evict(&mut self, policy: MaxmemoryPolicy, cx: &mut Context<'_>) -> Option<Bytes> {
        let among = evictable_keys(policy)?;
        let mut below = |bound| cx.chance.below(bound);
        let mut databases = self.keyspace.database_ids();
        if matches!(policy, MaxmemoryPolicy::AllkeysRandom | MaxmemoryPolicy::VolatileRandom) {
            let passed = databases.partition_point(|database| *database < self.eviction.next_database);
            databases.rotate_left(passed);
            return databases.into_iter().find_map(|database| {
                self.select(database);
                self.eviction.next_database = DatabaseId(database.0 + 1);
                self.draw_candidates(among, 1, &mut below).pop()
            });
        }
        let samples = usize::try_from(self.settings.maxmemory_samples).unwrap_or(usize::MAX);
        loop {
            let mut has_drawn = false;
            for &database in &databases {
                self.select(database);
                for key in self.draw_candidates(among, samples, &mut below) {
                    let score = self.eviction_score(policy, &key);
                    self.eviction.add_candidate(Candidate { score, database, key });
                    has_drawn = true;
                }
            }
            if !has_drawn {
                return None;
            }
            while let Some(Candidate { database, key, .. }) = self.eviction.pool.pop() {
                self.select(database);
                let entry = self.keyspace.get(&key);
                let is_candidate =
                    entry.is_some_and(|entry| among == Among::All || entry.expires_at_ms.is_some());
                if is_candidate && !self.imports.hides(&key) {
                    return Some(key);
                }
            }
        }
    }

    /// Samples keys of the selected database; at least one, if there is any. The keys of a running slot import are
    /// never evicted (DV-58).
    fn draw_candidates(
        &mut self,
        among: Among,
        count: usize,
        below: &mut dyn FnMut(u32) -> u32,
    ) -> Vec<Bytes> {
        let has_any = match among {
            Among::All => self.keyspace.len() > self.imports.count_hidden(&self.keyspace),
            Among::Expiring => self.keyspace.expiring().any(|(_, key)| !self.imports.hides(key)),
        };
        let mut drawn = Vec::new();
        while has_any && drawn.is_empty() {
            drawn = self.keyspace.draw(among, count, below);
            drawn.retain(|key| !self.imports.hides(key));
        }
        drawn
    }

    /// The eviction score of a key: higher for a longer idle time (LRU), rarer use (LFU), or earlier expiry (EV-4,
    /// EV-5).
    fn eviction_score(&self, policy: MaxmemoryPolicy, key: &[u8]) -> u64 {
        if policy == MaxmemoryPolicy::VolatileTtl {
            let expires_at_ms = self.keyspace.get(key).and_then(|entry| entry.expires_at_ms);
            return u64::MAX - expires_at_ms.map_or(0, |at| at.max(0) as u64);
        }
        match frequency_rules(&self.settings) {
            Some(rules) => u64::from(u8::MAX - self.keyspace.frequency(key, rules).unwrap_or(0)),
            None => self.keyspace.idle_s(key).unwrap_or(0).max(0) as u64,
        }
    }

    /// Switches no-touch mode on or off: in that mode, reads do not update a key's LRU or LFU data (DV-75).
    pub(crate) fn leave_untouched(&mut self, on: bool) {
        self.keyspace.leave_untouched(on);
    }

    /// Under an LFU policy, draws the seed for the probabilistic counter increments of the next command (EV-5).
    pub(crate) fn seed_lfu_increments(&mut self, cx: &mut Context<'_>) {
        if frequency_rules(&self.settings).is_some() {
            self.keyspace.seed_lfu(cx.chance.bits());
        }
    }
}
