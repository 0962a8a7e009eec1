//! Seeded random numbers for tests, shared with `#[path]`. Tests rely on what their seeds draw, so the algorithm must
//! not change.

/// The state of SplitMix64; any number is a seed.
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ mixed >> 31
    }

    /// A number below `count`.
    pub(crate) fn index(&mut self, count: usize) -> usize {
        (self.next_u64() % count as u64) as usize
    }
}
