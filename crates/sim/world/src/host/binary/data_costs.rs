//! The virtual time that a binary needs to save and to load keys (`process` in a scenario).
//!
//! A binary computes in no virtual time, so the cost is charged in one of two ways. A high cost per key becomes the
//! server's own delay setting, with which the server sleeps after each key. That is exact, but each sleep is a
//! simulation event. A low cost per key is therefore added to the reads and writes of RDB and append-only files.

use rcsim_engine::Span;
use rcsim_protocol::Settings;
use rcsim_scenario::ProcessSpec;

use crate::host::costs::{LOAD_NS_PER_BYTE, SAVE_NS_PER_BYTE, key_delay_ns};

/// From this cost per key on, the server sleeps after each key.
const SLEEP_THRESHOLD_NS: u64 = 10_000;
/// In an RDB file: the opcodes that select database 0 and announce its number of keys.
const KEY_COUNT_PREFIX: &[u8] = b"\xfe\x00\xfb";
/// The number of keys is searched in this many bytes at the start of an RDB file.
const HEADER_BYTES: usize = 4096;

/// The command line arguments that make the server sleep for high costs per key.
pub(super) fn delay_arguments(process: &ProcessSpec, settings: &Settings) -> Vec<String> {
    let save_ns = process.save_per_key.as_nanos();
    let load_ns = process.load_per_key.as_nanos();
    let micros = |cost_ns: u64, setting| ((cost_ns + key_delay_ns(setting)) / 1000).min(i32::MAX as u64);
    let mut arguments = Vec::new();
    if save_ns >= SLEEP_THRESHOLD_NS {
        arguments.push(("--rdb-key-save-delay", micros(save_ns, settings.rdb_key_save_delay)));
    }
    if load_ns >= SLEEP_THRESHOLD_NS {
        arguments.push(("--key-load-delay", micros(load_ns, settings.key_load_delay)));
        // A few slow keys stand for a large data set, during which a real server keeps answering with LOADING.
        arguments.push(("--loading-process-events-interval-bytes", 1024));
    }
    arguments.into_iter().flat_map(|(name, value)| [name.to_owned(), value.to_string()]).collect()
}

/// The time to produce the `written` bytes of `file`. The first write of an RDB file pays for all its keys.
pub(super) fn save_duration(file: &[u8], written: &[u8], process: &ProcessSpec) -> Span {
    if !is_rdb(file) {
        return Span::ZERO;
    }
    let keys = if written.len() == file.len() { announced_key_count(file) } else { 0 };
    Span(keys * charged_ns(process.save_per_key.as_nanos()) + written.len() as u64 * SAVE_NS_PER_BYTE)
}

/// The time to load the bytes that were `read` from `file`.
pub(super) fn load_duration(file: &[u8], read: &[u8], process: &ProcessSpec) -> Span {
    let per_key_ns = charged_ns(process.load_per_key.as_nanos());
    let length = read.len() as u64;
    let keys_ns = if is_rdb(file) {
        (announced_key_count(file) * per_key_ns).saturating_mul(length) / file.len() as u64
    } else if matches!(file.first(), Some(b'*' | b'#')) {
        // Each command of an append-only file begins with a line that starts with an asterisk.
        read.windows(2).filter(|pair| pair == b"\n*").count() as u64 * per_key_ns
    } else {
        return Span::ZERO;
    };
    Span(keys_ns + length * LOAD_NS_PER_BYTE)
}

/// The part of a cost per key for which the server does not sleep itself.
fn charged_ns(per_key_ns: u64) -> u64 {
    if per_key_ns < SLEEP_THRESHOLD_NS { per_key_ns } else { 0 }
}

fn is_rdb(file: &[u8]) -> bool {
    file.starts_with(b"REDIS") || file.starts_with(b"VALKEY")
}

/// The number of keys that the header of an RDB file announces; 0 if the header has no such number.
fn announced_key_count(file: &[u8]) -> u64 {
    let mut windows = file.windows(KEY_COUNT_PREFIX.len()).take(HEADER_BYTES);
    let Some(start) = windows.position(|window| window == KEY_COUNT_PREFIX) else { return 0 };
    match file[start + KEY_COUNT_PREFIX.len()..] {
        [short @ ..0x40, ..] => short.into(),
        [high @ 0x40..0x80, low, ..] => u16::from_be_bytes([high & 0x3f, low]).into(),
        [0x80, a, b, c, d, ..] => u32::from_be_bytes([a, b, c, d]).into(),
        _ => 0,
    }
}
