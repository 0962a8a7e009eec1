//! Random choices of commands. They derive from a seed that is drawn before the command runs, so that data commands
//! need no random source of their own.

/// A seeded pseudo-random number generator (xorshift).
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::data) struct Chooser(u64);

impl Chooser {
    pub(in crate::data) fn seed(&mut self, seed: u64) {
        self.0 = seed;
    }

    /// Returns a random number below `bound`.
    pub(in crate::data) fn below(&mut self, bound: u64) -> u64 {
        // Xorshift never leaves the state zero.
        self.0 = self.0.max(1);
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % bound
    }
}
