//! The cursors of SCAN, HSCAN, SSCAN and ZSCAN.
//!
//! Each real process hashes with its own seed. A cursor that is a third through the table of one process therefore
//! skips a random third of the names on another, and returns the rest, including those that the client has seen. The
//! model has no such order, so a cursor names its process, and another process starts over without that share.

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::KeyContext;

/// Cursors stay small, because some clients keep them in floating point numbers.
const PROCESS_BITS: u32 = 12;
const SHARE_BITS: u32 = 6;
const SHARES: u64 = 1 << SHARE_BITS;

#[derive(Clone, Copy)]
pub(super) struct ScanCursor {
    /// Where the scan continues; 0 at its start.
    pub(super) position: u64,
    /// The share of the names that the scan leaves out, in 64ths.
    skipped: u64,
    is_foreign: bool,
    seed: u64,
}

impl ScanCursor {
    pub(super) fn decode(cursor: u64, cx: &KeyContext<'_>) -> ScanCursor {
        let shared = cx.settings.get("hash-seed").filter(|seed| !seed.is_empty());
        let seed = shared.map_or(cx.hash_seed, |seed| xxh3_64(seed.as_bytes()));
        ScanCursor {
            position: cursor >> (PROCESS_BITS + SHARE_BITS),
            skipped: (cursor >> PROCESS_BITS) % SHARES,
            is_foreign: cursor != 0 && !(cursor ^ seed).is_multiple_of(1 << PROCESS_BITS),
            seed,
        }
    }

    /// The cursor with which the scan continues at a position; 0 ends it.
    pub(super) fn encode(self, position: u64) -> u64 {
        if position == 0 {
            return 0;
        }
        (position << SHARE_BITS | self.skipped) << PROCESS_BITS | (self.seed % (1 << PROCESS_BITS))
    }

    /// Whether another process has issued it.
    pub(super) fn is_foreign(self) -> bool {
        self.is_foreign
    }

    /// Takes over a scan that had `left` of `all` names to go. The share grows each time, so that a scan ends even if
    /// each of its calls goes to another node.
    pub(super) fn take_over(&mut self, left: usize, all: usize) {
        let all = all.max(1) as u64;
        self.skipped = SHARES - (SHARES - self.skipped) * (left as u64).min(all - 1) / all;
    }

    /// The cursor for a table that the scan has not begun.
    pub(super) fn in_next_table(self) -> ScanCursor {
        ScanCursor { skipped: 0, ..self }
    }

    pub(super) fn skips(self, name: &[u8]) -> bool {
        self.skipped > 0 && xxh3_64_with_seed(name, self.seed) % SHARES < self.skipped
    }
}
