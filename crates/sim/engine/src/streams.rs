//! Random number streams, each identified by a purpose and names.
//!
//! A stream is ChaCha8 with a key that is derived only from (seed, purpose, names). It does not depend on other
//! streams, so removing a client or a fault from a scenario leaves all other random numbers unchanged. Shrinking and
//! the comparison of runs rely on this.
//!
//! **The key** (part of the format): `text` = `"rcsim-stream-1"`, the seed, the purpose, the number of names,
//! the names; integers as 8 bytes little-endian, strings after their length. The first 16 bytes of the key
//! are XXH3-128 of `text` with hash seed 0, the last 16 the same with hash seed 1, both little-endian.
//!
//! An [`Oracle`] returns random numbers by position instead of in sequence: the number for (link, message) does not
//! depend on other calls. It hashes the position with a key from its ChaCha8 stream. This takes 3 ns and needs no
//! state, while seeking in a ChaCha8 generator takes 70 ns.
//!
//! [`Stream::fill_below`] makes more than four small numbers from one draw, by SplitMix64.
//!
//! Random numbers are `u32` and `u64`, never `usize` or floats. The algorithms are implemented here, because those of
//! libraries may change.

use rand::SeedableRng;
use rand::rand_core::block::Generator;
use rand_chacha::ChaCha8Core;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128_with_seed};

/// The seed of a run, from which all streams are derived.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Streams {
    seed: u64,
}

impl Streams {
    /// Creates the streams for this seed.
    pub const fn new(seed: u64) -> Self {
        Self { seed }
    }

    /// The seed.
    pub const fn seed(self) -> u64 {
        self.seed
    }

    /// The stream for this purpose and these names, from its start.
    pub fn stream(&self, purpose: &str, names: &[&str]) -> Stream {
        Stream { generator: ChaCha8Core::from_seed(self.key(purpose, names)), words: [0; WORDS], used: WORDS }
    }

    /// The oracle for this purpose and these names.
    pub fn oracle(&self, purpose: &str, names: &[&str]) -> Oracle {
        Oracle { key: self.stream(purpose, names).next_u64() }
    }

    fn key(&self, purpose: &str, names: &[&str]) -> [u8; 32] {
        let mut text = b"rcsim-stream-1".to_vec();
        text.extend(self.seed.to_le_bytes());
        add(&mut text, purpose);
        text.extend((names.len() as u64).to_le_bytes());
        names.iter().for_each(|name| add(&mut text, name));
        let mut key = [0; 32];
        key[..16].copy_from_slice(&xxh3_128_with_seed(&text, 0).to_le_bytes());
        key[16..].copy_from_slice(&xxh3_128_with_seed(&text, 1).to_le_bytes());
        key
    }
}

/// Adds a string to the text of a key, preceded by its length.
fn add(text: &mut Vec<u8>, name: &str) {
    text.extend((name.len() as u64).to_le_bytes());
    text.extend(name.as_bytes());
}

/// A stream of random numbers. A clone continues from the same position.
#[derive(Clone, Debug)]
pub struct Stream {
    generator: ChaCha8Core,
    /// The last output of the generator. `ChaCha8Rng` gives the same numbers, but takes longer to hand one out than to
    /// make it.
    words: [u32; WORDS],
    used: usize,
}

/// The generator makes this many words at once.
const WORDS: usize = 64;

impl Stream {
    /// The next 64 random bits.
    #[inline]
    pub fn next_u64(&mut self) -> u64 {
        if self.used > WORDS - 2 {
            self.generate();
        }
        let at = self.used.min(WORDS - 2);
        self.used = at + 2;
        u64::from(self.words[at]) | u64::from(self.words[at + 1]) << 32
    }

    #[cold]
    fn generate(&mut self) {
        self.generator.generate(&mut self.words);
        self.used = 0;
    }

    /// A uniform number in `0..bound` (Lemire's multiplication with rejection).
    ///
    /// # Panics
    /// If `bound` is 0.
    #[inline]
    pub fn below(&mut self, bound: u32) -> u32 {
        assert!(bound > 0, "a draw below 0 has no answer");
        loop {
            if let Some(number) = lemire(self.next_u64() as u32, bound) {
                return number;
            }
        }
    }

    /// Fills `numbers` with uniform numbers in `0..bound`. Faster than single calls: with a small bound it takes one
    /// draw from the stream, however many numbers there are.
    ///
    /// # Panics
    /// If `bound` is 0.
    #[inline]
    pub fn fill_below(&mut self, bound: u32, numbers: &mut [u32]) {
        if (1..=4).contains(&numbers.len()) && (1..=SMALL).contains(&bound) {
            let bits = self.next_u64();
            return self.fill_from(bits, bound, numbers);
        }
        self.fill_many_below(bound, numbers);
    }

    #[inline(never)]
    fn fill_many_below(&mut self, bound: u32, numbers: &mut [u32]) {
        assert!(bound > 0, "a draw below 0 has no answer");
        if bound > SMALL {
            return numbers.fill_with(|| self.below(bound));
        }
        let mut spread = SplitMix(self.next_u64());
        let (fours, rest) = numbers.as_chunks_mut::<4>();
        fours.fill_with(|| spread.four_below(bound));
        rest.iter_mut().zip(spread.four_below(bound)).for_each(|(place, number)| *place = number);
    }

    /// Fills up to four numbers from 16 of these bits each, or from new bits where those are rejected.
    #[inline]
    fn fill_from(&mut self, mut bits: u64, bound: u32, numbers: &mut [u32]) {
        for number in numbers {
            let product = u32::from(bits as u16) * bound;
            // The threshold is always below the bound, so this check usually avoids the division.
            *number = if product & 0xffff >= bound { product >> 16 } else { self.if_fair(product, bound) };
            bits >>= 16;
        }
    }

    /// The number for a product of 16 random bits and the bound, or a new one if they must be rejected.
    #[cold]
    fn if_fair(&mut self, product: u32, bound: u32) -> u32 {
        if product & 0xffff >= 0x1_0000 % bound { product >> 16 } else { self.below(bound) }
    }

    /// A uniform number in `0..bound`.
    ///
    /// # Panics
    /// If `bound` is 0.
    #[inline]
    pub fn below_u64(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "a draw below 0 has no answer");
        loop {
            let product = u128::from(self.next_u64()) * u128::from(bound);
            let low = product as u64;
            if low >= bound || low >= bound.wrapping_neg() % bound {
                return (product >> 64) as u64;
            }
        }
    }

    /// Returns true with a probability of `numerator` / `denominator`, and always if the numerator is not smaller.
    ///
    /// # Panics
    /// If `denominator` is 0.
    pub fn chance(&mut self, numerator: u32, denominator: u32) -> bool {
        self.below(denominator) < numerator
    }

    /// A uniform number from `low` to `high`, both included.
    ///
    /// # Panics
    /// If `low` is above `high`.
    #[inline]
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        assert!(low <= high, "no number lies between {low} and {high}");
        match (high - low).checked_add(1) {
            Some(count) => low + self.below_u64(count),
            None => self.next_u64(),
        }
    }

    /// Shuffles the items (Fisher-Yates from the end).
    ///
    /// # Panics
    /// If there are 2^32 items or more.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        let count = u32::try_from(items.len()).expect("a shuffle takes fewer than 2^32 items");
        for last in (1..count).rev() {
            items.swap(last as usize, self.below(last + 1) as usize);
        }
    }

    /// A random item; `None` if there are none.
    ///
    /// # Panics
    /// If there are 2^32 items or more.
    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        let count = u32::try_from(items.len()).expect("a pick takes fewer than 2^32 items");
        (count > 0).then(|| &items[self.below(count) as usize])
    }
}

/// The number below `bound` for 32 random bits; `None` if they must be rejected to keep the distribution uniform.
#[inline]
fn lemire(bits: u32, bound: u32) -> Option<u32> {
    let product = u64::from(bits) * u64::from(bound);
    let low = product as u32;
    // The threshold is always below the bound, so this check usually avoids the division.
    let fair = low >= bound || low >= bound.wrapping_neg() % bound;
    fair.then_some((product >> 32) as u32)
}

/// Up to this bound, 16 random bits are used for a number; at most one of four is rejected.
const SMALL: u32 = 1 << 14;

/// SplitMix64 (Steele, Lea and Flood), which makes many random numbers of one, faster than ChaCha8.
struct SplitMix(u64);

impl SplitMix {
    #[inline]
    fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let bits = (self.0 ^ self.0 >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let bits = (bits ^ bits >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
        bits ^ bits >> 31
    }

    /// Four uniform numbers below a bound up to [`SMALL`]: the digits of one number below its fourth power.
    #[inline(always)]
    fn four_below(&mut self, bound: u32) -> [u32; 4] {
        let power = u64::from(bound).pow(4);
        loop {
            let mut rest = self.next_u64();
            let digits = [(); 4].map(|()| {
                let product = u128::from(rest) * u128::from(bound);
                rest = product as u64;
                (product >> 64) as u32
            });
            if rest >= power || rest >= power.wrapping_neg() % power {
                return digits;
            }
        }
    }
}

/// Random numbers by position: a pure function of (key, stream, index).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Oracle {
    key: u64,
}

impl Oracle {
    /// 64 random bits for position `index` of stream `stream`: XXH3-64 of both, little-endian, with the key.
    #[inline]
    pub fn draw(&self, stream: u64, index: u64) -> u64 {
        let position = (u128::from(index) << 64) | u128::from(stream);
        xxh3_64_with_seed(&position.to_le_bytes(), self.key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn first(seed: u64, purpose: &str, names: &[&str]) -> u64 {
        Streams::new(seed).stream(purpose, names).next_u64()
    }

    #[test]
    fn many_draws_at_once_are_uniform() {
        for bound in [1, 3, 200, SMALL, SMALL + 1] {
            let mut numbers = [0; 1_000];
            Streams::new(7).stream("fill", &[]).fill_below(bound, &mut numbers);
            assert!(numbers.iter().all(|number| *number < bound));
            let sum: u64 = numbers.iter().map(|number| u64::from(*number)).sum();
            let mean = u64::from(bound - 1) * 500;
            assert!(sum.abs_diff(mean) <= mean / 10 + 40, "bound {bound}: sum {sum}, expected about {mean}");
        }
    }

    #[test]
    fn a_stream_is_chacha8_also_beyond_its_buffer() {
        let streams = Streams::new(5);
        let mut stream = streams.stream("a", &[]);
        let mut library = rand_chacha::ChaCha8Rng::from_seed(streams.key("a", &[]));
        (0..3 * WORDS).for_each(|_| assert_eq!(stream.next_u64(), rand::Rng::next_u64(&mut library)));
    }

    #[test]
    fn neighbours_among_many_draws_are_independent() {
        let mut stream = Streams::new(5).stream("a", &[]);
        // By place in the list, how often each pair of a number and the next one came.
        let mut pairs = [[0u32; 25]; 10];
        for _ in 0..25_000 {
            let mut numbers = [0; 11];
            stream.fill_below(5, &mut numbers);
            (0..10).for_each(|place| pairs[place][(numbers[place] * 5 + numbers[place + 1]) as usize] += 1);
        }
        // Four standard deviations.
        assert!(pairs.as_flattened().iter().all(|count| count.abs_diff(1_000) < 124), "{pairs:?}");
    }

    /// If this value changes, every seed gives a different run.
    #[test]
    fn keys_are_stable() {
        assert_eq!(first(42, "gossip", &["n1"]), 18_331_281_691_377_913_183);
        assert_eq!(Streams::new(42).oracle("latency", &[]).draw(7, 9), 7_590_397_992_668_105_780);
    }

    #[test]
    fn keys_are_unambiguous() {
        let draws = [
            first(1, "a", &["bc"]),
            first(1, "ab", &["c"]),
            first(1, "a", &["b", "c"]),
            first(1, "a", &["bc", ""]),
            first(1, "", &["a", "bc"]),
            first(2, "a", &["bc"]),
        ];
        let distinct: std::collections::BTreeSet<u64> = draws.into();
        assert_eq!(distinct.len(), draws.len());
    }

    #[test]
    fn streams_do_not_feel_each_other() {
        let streams = Streams::new(9);
        let alone = streams.stream("client", &["c1"]).next_u64();
        let mut other = streams.stream("client", &["c2"]);
        (0..100).for_each(|_| assert_ne!(other.next_u64(), alone));
        assert_eq!(streams.stream("client", &["c1"]).next_u64(), alone);
    }

    /// 6 does not divide 2^32, but each number must appear with the expected frequency, within five standard
    /// deviations.
    #[test]
    fn small_draws_are_even() {
        let mut stream = Streams::new(3).stream("dice", &[]);
        let mut faces = [0u32; 6];
        (0..60_000).for_each(|_| faces[stream.below(6) as usize] += 1);
        assert!(faces.iter().all(|count| (9_545..=10_455).contains(count)), "{faces:?}");
        let hits = (0..60_000).filter(|_| stream.chance(1, 3)).count();
        assert!((19_423..=20_577).contains(&hits), "{hits}");
    }

    #[test]
    fn oracle_bits_are_even_over_neighbouring_positions() {
        let oracle = Streams::new(3).oracle("latency", &["x"]);
        let mut ones = [0u32; 64];
        for index in 0..10_000 {
            let bits = oracle.draw(5, index);
            ones.iter_mut().enumerate().for_each(|(bit, count)| *count += (bits >> bit & 1) as u32);
        }
        assert!(ones.iter().all(|count| (4_700..=5_300).contains(count)), "{ones:?}");
    }

    proptest! {
        #[test]
        fn draws_keep_their_bounds(seed: u64, bound in 1u32.., wide in 1u64.., low: u64, more: u64) {
            let mut stream = Streams::new(seed).stream("bounds", &[]);
            let high = low.saturating_add(more);
            for _ in 0..20 {
                prop_assert!(stream.below(bound) < bound);
                prop_assert!(stream.below_u64(wide) < wide);
                prop_assert!((low..=high).contains(&stream.between(low, high)));
                prop_assert!(stream.chance(bound, bound) && !stream.chance(0, bound));
            }
        }

        #[test]
        fn a_shuffle_keeps_every_item(seed: u64, count in 0u32..50) {
            let mut stream = Streams::new(seed).stream("shuffle", &[]);
            let mut items: Vec<u32> = (0..count).collect();
            stream.shuffle(&mut items);
            prop_assert_eq!(stream.pick(&items).is_none(), count == 0);
            items.sort_unstable();
            prop_assert!(items.into_iter().eq(0..count));
        }
    }
}
