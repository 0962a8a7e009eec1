//! The virtual time that the work of a server takes: an event loop iteration, a fork, saving and loading data.
//!
//! Rules: RP-18 … RP-22. The rates were measured with Redis 7.0.15 and 1.5 million short strings on a machine of 2026.
//! The model and the binaries pay the same.

use rcsim_engine::Span;
use rcsim_scenario::{Bandwidth, ProcessSpec, Scenario};

/// The time for which one event loop iteration keeps a process busy. On real Redis 7.0.15, a vote that arrives 25 to
/// 60 µs after a PUBLISH is handled in the same iteration.
pub(super) const ITERATION_DURATION: Span = Span::from_micros(50);
/// The time to produce one byte of a snapshot, on top of a time per key. 1.9 s were measured for 1.5 million keys.
pub(super) const SAVE_NS_PER_BYTE: u64 = 5;
/// The time to load one byte of a snapshot, on top of a time per key. 2.4 s were measured for 1.5 million keys.
pub(super) const LOAD_NS_PER_BYTE: u64 = 5;
/// The duration of a fork without any data. A fork takes longer with more memory: 12.4 ms were measured for 429 MB.
const FORK_BASE_DURATION: Span = Span::from_micros(100);
/// Longer work counts as this many ns, which no run reaches, so that sums do not overflow.
const LONGEST_NS: u64 = 1 << 60;

/// The time for which a fork blocks a process with `memory` bytes, because the kernel copies its page tables.
pub(super) fn fork_duration(memory: u64, process: &ProcessSpec) -> Span {
    let per_gib = u128::from(process.fork_per_gib.as_nanos());
    FORK_BASE_DURATION + Span(((u128::from(memory) * per_gib) >> 30) as u64)
}

/// The time for `count` things that take `each_ns`.
pub(super) fn times(count: u64, each_ns: u64) -> Span {
    Span(count.saturating_mul(each_ns).min(LONGEST_NS))
}

/// The time for these bytes at a rate of the scenario's `data`, or without one at `ns_per_byte`.
pub(super) fn bytes_duration(bytes: u64, rate: Option<Bandwidth>, ns_per_byte: u64) -> Span {
    let at_rate = |rate: Bandwidth| u128::from(bytes) * 1_000_000_000 / u128::from(rate.0);
    rate.map_or(times(bytes, ns_per_byte), |rate| Span(at_rate(rate).min(LONGEST_NS.into()) as u64))
}

/// The least time in which the disk writes or reads these bytes.
pub(super) fn disk_duration(bytes: u64, scenario: &Scenario) -> Span {
    bytes_duration(bytes, scenario.data.as_ref().and_then(|data| data.rates.disk), 0)
}

/// Converts `rdb-key-save-delay` or `key-load-delay` to ns per key. A value of -N means 1 µs every N keys (CF-41).
pub(super) fn key_delay_ns(setting: i32) -> u64 {
    match setting {
        micros @ 0.. => u64::from(micros.unsigned_abs()) * 1000,
        every => 1000 / u64::from(every.unsigned_abs()),
    }
}
