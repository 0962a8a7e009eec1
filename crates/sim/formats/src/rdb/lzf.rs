//! LZF, the compression of long strings in snapshots and DUMP payloads.
//!
//! Compressed data is a sequence of three kinds of instructions:
//!
//! | bits | output |
//! |---|---|
//! | `000nnnnn`, then n + 1 bytes | these bytes (literals) |
//! | `nnnddddd dddddddd`, n from 1 to 6 | n + 2 bytes, copied from d + 1 bytes before the end of the output |
//! | `111ddddd nnnnnnnn dddddddd` | n + 9 bytes, copied likewise |
//!
//! A copy may overlap its own output. Many sequences give the same string, and real servers choose other ones.

use std::ops::Range;

/// The limits of one instruction, in bytes.
const MAX_LITERALS: usize = 32;
const MAX_DISTANCE: usize = 1 << 13;
const MIN_COPY: usize = 3;
const MAX_COPY: usize = 255 + 9;

/// The number of equal bytes by which a repeat is recognised.
const SEED: usize = size_of::<u32>();

/// A part of the input that also occurs `distance` bytes earlier.
struct Repeat {
    span: Range<usize>,
    distance: usize,
}

/// Compresses a string, in linear time. The result is longer than the input if too little repeats.
pub(super) fn compress(input: &[u8]) -> Vec<u8> {
    let mut seeds = Seeds::for_length(input.len());
    let mut out = Vec::new();
    let mut done = 0;
    while let Some(repeat) = seeds.next_repeat(input, done) {
        write_literals(&mut out, &input[done..repeat.span.start]);
        write_copies(&mut out, &repeat);
        done = repeat.span.end;
    }
    write_literals(&mut out, &input[done..]);
    out
}

/// Where groups of [`SEED`] bytes were last seen, by their hash. An entry is only a guess, to be checked.
struct Seeds(Vec<usize>);

impl Seeds {
    /// The table grows with the input, so that short strings stay cheap.
    fn for_length(length: usize) -> Seeds {
        Seeds(vec![0; length.min(MAX_DISTANCE)])
    }

    /// Finds the first seed from `done` on that was seen before, and widens it in both directions while the bytes agree.
    fn next_repeat(&mut self, input: &[u8], done: usize) -> Option<Repeat> {
        (done..).zip(input[done..].windows(SEED)).find_map(|(at, seed)| {
            let earlier = std::mem::replace(self.entry(seed), at);
            let distance = at - earlier;
            ((1..=MAX_DISTANCE).contains(&distance) && input[earlier..].starts_with(seed)).then(|| {
                let repeats = |index: &usize| input[*index] == input[index - distance];
                let before = (done.max(distance)..at).rev().take_while(repeats).count();
                let after = (at..input.len()).take_while(repeats).count();
                Repeat { span: at - before..at + after, distance }
            })
        })
    }

    fn entry(&mut self, seed: &[u8]) -> &mut usize {
        let number = u32::from_le_bytes(seed.try_into().expect("a seed has four bytes"));
        // Fibonacci hashing: the product is a fraction of 2^32, which is then scaled to the table.
        let index = (u64::from(number.wrapping_mul(0x9e37_79b9)) * self.0.len() as u64) >> 32;
        &mut self.0[index as usize]
    }
}

fn write_literals(out: &mut Vec<u8>, bytes: &[u8]) {
    for chunk in bytes.chunks(MAX_LITERALS) {
        out.push(chunk.len() as u8 - 1);
        out.extend_from_slice(chunk);
    }
}

fn write_copies(out: &mut Vec<u8>, repeat: &Repeat) {
    let [high, low] = (repeat.distance as u16 - 1).to_be_bytes();
    let mut left = repeat.span.len();
    while left > 0 {
        // The rest must be long enough for another copy.
        let length = if left <= MAX_COPY { left } else { MAX_COPY.min(left - MIN_COPY) };
        match length.checked_sub(9) {
            None => out.extend([(length as u8 - 2) << 5 | high, low]),
            Some(more) => out.extend([0b111 << 5 | high, more as u8, low]),
        }
        left -= length;
    }
}

/// No input grows by a greater factor: three bytes stand for at most 264.
pub(super) const MOST_GROWTH: u64 = 88;

/// Decompresses LZF data; `None` unless the result has exactly `length` bytes.
pub fn expand(input: &[u8], length: usize) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    let mut rest = input;
    while let Some((&control, behind)) = rest.split_first() {
        rest = behind;
        if usize::from(control) < MAX_LITERALS {
            let (run, behind) = rest.split_at_checked(usize::from(control) + 1)?;
            out.extend_from_slice(run);
            rest = behind;
        } else {
            let mut count = usize::from(control >> 5);
            if count == 7 {
                let (&more, behind) = rest.split_first()?;
                count += usize::from(more);
                rest = behind;
            }
            let (&low, behind) = rest.split_first()?;
            rest = behind;
            let from = out.len().checked_sub(((usize::from(control) & 0x1f) << 8 | usize::from(low)) + 1)?;
            for index in from..from + count + 2 {
                out.push(out[index]);
            }
        }
        if out.len() > length {
            return None;
        }
    }
    (out.len() == length).then_some(out)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn round_trip(input: &[u8]) -> usize {
        let packed = compress(input);
        assert!(expand(&packed, input.len()).as_deref() == Some(input), "{} bytes", input.len());
        packed.len()
    }

    #[test]
    fn a_run_of_any_length_takes_three_bytes_for_each_longest_copy() {
        for length in 0..3 * MAX_COPY {
            assert!(round_trip(&vec![b'x'; length]) <= 5 + 3 * (length / MAX_COPY), "{length}");
        }
    }

    #[test]
    fn a_repeat_is_used_up_to_the_greatest_distance() {
        let text = b"a sentence that occurs twice";
        let [within, beyond] = [MAX_DISTANCE, MAX_DISTANCE + 1]
            .map(|distance| round_trip(&[text, &vec![0; distance - text.len()][..], text].concat()));
        assert_eq!(beyond - within, 1 + text.len() - 3, "literals instead of one copy");
    }

    proptest! {
        #[test]
        fn what_is_compressed_expands_again(
            words in prop::collection::vec(prop::collection::vec(any::<u8>(), 1..50), 1..9),
            order in prop::collection::vec(any::<prop::sample::Index>(), 0..300),
        ) {
            round_trip(&order.iter().flat_map(|index| index.get(&words).clone()).collect::<Vec<u8>>());
        }
    }
}
