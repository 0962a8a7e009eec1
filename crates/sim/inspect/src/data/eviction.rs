//! The keys that a server evicts.
//!
//! INFO only counts evictions. To name the keys, this module keeps the set of all key names while the server is near
//! `maxmemory`, and compares it with a snapshot after each run in which a key has vanished.

use std::collections::BTreeSet;
use std::sync::Arc;

use rcsim_observe::Event;
use rcsim_process_api::BinaryProcess;
use rcsim_protocol::settings::MaxmemoryPolicy;
use rcsim_protocol::{Command, Reply};

use super::info::{KeyTotals, RemovalCounts, query_number};
use super::snapshots::Keys;
use super::state::DataState;
use crate::CommandKeys;
use crate::context::Context;

/// The time between two looks at a server's memory, in ns.
const CHECK_PERIOD_NS: u64 = 1_000_000_000;
/// A server that is not tracked has at least half of `maxmemory` free. Its memory is checked again when clients have sent
/// this fraction of `maxmemory`.
const CHECK_FRACTION: u64 = 64;

type KeyName = Arc<[u8]>;

#[derive(Clone, Debug, Default)]
pub(super) struct Evictions {
    tracked: Option<TrackedKeys>,
    counts: RemovalCounts,
    next_check_ns: u64,
    was_master: bool,
    /// The bytes that clients have sent since the last look at the memory.
    received_bytes: u64,
    has_reported_limit: bool,
    has_missed_eviction: bool,
}

/// The keys of a server that may evict at any moment.
#[derive(Clone, Debug)]
struct TrackedKeys {
    /// The keys at the end of the last run.
    present: BTreeSet<KeyName>,
    /// The keys of the writes since then.
    written: BTreeSet<KeyName>,
    /// The keys that had a TTL in the last snapshot, each with its end in Unix ms.
    deadlines: Vec<(i64, KeyName)>,
}

impl Evictions {
    /// Starts to track the keys, because a command that may lower `maxmemory` is about to be executed.
    pub(super) fn track(&mut self, state: &DataState, process: &dyn BinaryProcess) {
        if self.tracked.is_none() {
            self.tracked = state.keys(process).map(TrackedKeys::of);
        }
    }

    #[inline]
    pub(super) fn count_received(&mut self, bytes: usize) {
        self.received_bytes += bytes as u64;
    }

    #[inline]
    pub(super) fn note_answer(&mut self, command: &Command, reply: &Reply, cx: &mut Context<'_>) {
        match reply {
            Reply::Error(text) if text.starts_with("OOM") => self.report_limit(cx),
            Reply::Error(_) => {}
            _ => self.note_writes([command], cx.command_keys),
        }
    }

    /// Notes commands that the server has executed, or may have.
    #[inline]
    pub(super) fn note_writes<'a>(
        &mut self,
        commands: impl IntoIterator<Item = &'a Command>,
        table: CommandKeys,
    ) {
        if let Some(tracked) = &mut self.tracked {
            let writes = commands.into_iter().filter(|command| (table.may_change_keys)(command));
            tracked.written.extend(writes.filter_map(table.keys_of).flatten().map(KeyName::from));
        }
    }

    /// Reports the evictions of a run.
    #[inline]
    pub(super) fn end_run(&mut self, state: &DataState, cx: &mut Context<'_>) {
        if cx.settings.maxmemory > 0 {
            self.follow_memory(state, cx);
        } else {
            self.tracked = None;
        }
    }

    fn follow_memory(&mut self, state: &DataState, cx: &mut Context<'_>) {
        let is_check_due = cx.clock.monotonic_ns >= self.next_check_ns
            || self.received_bytes > cx.settings.maxmemory / CHECK_FRACTION
            || self.was_master != cx.cluster.is_master;
        if self.tracked.is_some() || is_check_due {
            self.report_evictions(state, cx);
        }
        if !is_check_due {
            return;
        }
        (self.next_check_ns, self.received_bytes) = (cx.clock.monotonic_ns + CHECK_PERIOD_NS, 0);
        self.was_master = cx.cluster.is_master;
        let may_evict = cx.settings.maxmemory_policy != MaxmemoryPolicy::NoEviction
            && (cx.cluster.is_master || !cx.settings.replica_ignore_maxmemory);
        let is_near_limit = |used| used >= cx.settings.maxmemory / 2;
        if may_evict && query_number(cx.process, "memory", "used_memory").is_none_or(is_near_limit) {
            self.track(state, cx.process);
        } else {
            self.tracked = None;
        }
    }

    fn report_evictions(&mut self, state: &DataState, cx: &mut Context<'_>) {
        let (Some(counts), Some(totals)) = (RemovalCounts::query(cx.process), KeyTotals::query(cx.process))
        else {
            self.has_missed_eviction = true;
            return;
        };
        let before = std::mem::replace(&mut self.counts, counts);
        // CONFIG RESETSTAT sets the counters back.
        let evicted =
            counts.evicted_keys.checked_sub(before.evicted_keys).unwrap_or(counts.evicted_keys) as usize;
        let have_keys_expired = counts.expired_keys != before.expired_keys;
        let mut named = Vec::new();
        if let Some(mut tracked) = self.tracked.take() {
            self.tracked =
                if evicted == 0 && !have_keys_expired && tracked.expected_len() as u64 == totals.keys {
                    tracked.present.extend(std::mem::take(&mut tracked.written));
                    Some(tracked)
                } else {
                    state.keys(cx.process).map(|keys| {
                        let expired_before_ms = have_keys_expired.then_some(cx.clock.wall_ns / 1_000_000);
                        named = tracked.find_evicted(evicted, keys, expired_before_ms);
                        TrackedKeys::of(keys)
                    })
                };
        }
        if evicted > 0 {
            self.report_limit(cx);
        }
        self.has_missed_eviction |= named.len() < evicted;
        named.into_iter().for_each(|key| cx.emit(Event::KeyEvicted { key }));
    }

    fn report_limit(&mut self, cx: &mut Context<'_>) {
        if !std::mem::replace(&mut self.has_reported_limit, true) {
            let evicts = cx.settings.maxmemory_policy != MaxmemoryPolicy::NoEviction;
            cx.emit(Event::MaxmemoryReached { limit: cx.settings.maxmemory, evicts });
        }
    }

    /// Whether the server may have evicted a key that was not reported.
    pub(super) fn has_missed_eviction(&self) -> bool {
        self.has_missed_eviction
    }
}

impl TrackedKeys {
    fn of(keys: &Keys) -> TrackedKeys {
        TrackedKeys {
            present: keys.entries.keys().cloned().collect(),
            written: BTreeSet::new(),
            deadlines: keys
                .entries
                .iter()
                .filter_map(|(key, it)| Some((it.expires_at_ms?, key.clone())))
                .collect(),
        }
    }

    /// The number of keys if each write has created or kept its keys.
    fn expected_len(&self) -> usize {
        self.present.len() + self.written.difference(&self.present).count()
    }

    /// The `count` evicted keys, or fewer if other keys have vanished too and cannot be told from them.
    fn find_evicted(&self, count: usize, keys: &Keys, expired_before_ms: Option<i64>) -> Vec<KeyName> {
        let has_expired = |key: &KeyName| {
            let is_over = |(at_ms, other): &(i64, KeyName)| {
                expired_before_ms.is_some_and(|now| *at_ms <= now) && other == key
            };
            self.deadlines.iter().any(is_over)
        };
        let is_gone = |key: &&KeyName| !keys.entries.contains_key(*key);
        let untouched = self.present.difference(&self.written).filter(is_gone).cloned();
        let (overdue, unexplained): (Vec<_>, Vec<_>) = untouched.partition(has_expired);
        // The server evicts before a command, which may create the same key again.
        let touched = self.written.intersection(&self.present).cloned();
        let (written_and_gone, rewritten) = touched.partition(|key| is_gone(&key));
        let short_lived = self.written.difference(&self.present).filter(is_gone).cloned().collect();
        let mut evicted = Vec::new();
        for candidates in [unexplained, written_and_gone, overdue, rewritten, short_lived] {
            if evicted.len() + candidates.len() > count {
                break;
            }
            evicted.extend(candidates);
        }
        evicted
    }
}
