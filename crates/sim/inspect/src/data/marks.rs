//! Chooses the offsets at which a node reports the digest of its data (`stream-mark`).
//!
//! A digest costs a snapshot, so marks are rare. Each node marks the end of the first iteration of its event loop in which
//! its offset has passed a threshold. A replica usually reads the bytes of one iteration of its master at once, so both
//! mark the same offset. The thresholds get sparser as the stream grows.

use rcsim_protocol::Offset;

/// The least distance between two thresholds, in bytes.
const SMALLEST_STEP: u64 = 4096;
/// The number of thresholds between an offset and its double.
const STEPS_PER_DOUBLING: u64 = 4;

#[derive(Clone, Debug, Default)]
pub(super) struct MarkSchedule {
    /// The offset when it was last queried.
    known_offset: u64,
    /// The bytes on replication connections since then; the offset has grown by no more.
    bytes: u64,
}

impl MarkSchedule {
    /// Counts bytes that the server has sent to a replica, or has read from its master.
    #[inline]
    pub(super) fn count(&mut self, bytes: u64) {
        self.bytes += bytes;
    }

    /// Whether the offset may have passed the next threshold.
    #[inline]
    pub(super) fn is_query_due(&self) -> bool {
        self.known_offset + self.bytes >= threshold_after(self.known_offset)
    }

    /// Notes the present offset; returns whether it has passed a threshold.
    pub(super) fn advance(&mut self, offset: Offset) -> bool {
        let threshold = threshold_after(self.known_offset);
        *self = MarkSchedule { known_offset: offset.0.unsigned_abs(), bytes: 0 };
        self.known_offset >= threshold
    }
}

fn threshold_after(offset: u64) -> u64 {
    let step = ((1 << offset.max(1).ilog2()) / STEPS_PER_DOUBLING).max(SMALLEST_STEP);
    (offset / step + 1) * step
}
