//! LZF compression of strings in RDB files. The output equals the server's byte for byte. The hash table is reused
//! between strings without being cleared.

use litemap::LiteMap;

/// The width in bits of the hash that indexes three-byte sequences.
const HASH_BITS: u32 = 16;
/// The maximum distance of a back-reference, in bytes.
const REACH: usize = 1 << 13;
/// The maximum length of a back-reference, in bytes.
const LONGEST_COPY: usize = (1 << 8) + (1 << 3);
/// The most literal bytes in one run.
const LONGEST_RUN: usize = 32;

/// Up to this many bytes in all are compressed without the hash table. Clearing its 512 KiB takes longer than compressing a
/// small snapshot.
const FEW_BYTES: u64 = 512;

/// An LZF compressor. It is reused for many strings, so that its hash table is allocated once.
pub(super) struct Compressor {
    /// For each hash, the last position of such three bytes, counted across all strings so far.
    seen: Vec<u64>,
    /// The same for the first [`FEW_BYTES`], while `seen` is empty.
    first_seen: LiteMap<u32, u64>,
    /// The total length of all earlier strings; smaller positions in `seen` are outdated.
    before: u64,
    out: Vec<u8>,
}

impl Compressor {
    pub(super) fn new() -> Compressor {
        Compressor { seen: Vec::new(), first_seen: LiteMap::new(), before: 1, out: Vec::new() }
    }

    /// Compresses a string; `None` unless that saves at least four bytes.
    pub(super) fn compress(&mut self, input: &[u8]) -> Option<&[u8]> {
        let limit = input.len().checked_sub(4).filter(|limit| *limit > 0)?;
        if self.before + input.len() as u64 > FEW_BYTES {
            self.seen.resize(1 << HASH_BITS, 0);
        }
        self.out.clear();
        let fits = self.run(input, limit);
        self.before += input.len() as u64;
        (fits && !self.out.is_empty()).then_some(self.out.as_slice())
    }

    /// Fills `out`; false if it gets longer than `limit`.
    fn run(&mut self, input: &[u8], limit: usize) -> bool {
        let mut at = 0;
        let mut literals = LiteralRun::begin(&mut self.out);
        while at + 2 < input.len() {
            let seen = self.index_position(input, at);
            if let Some(from) = seen.filter(|from| can_refer_back(input, *from, at)) {
                if self.out.len() - usize::from(literals.is_empty()) + 4 >= limit {
                    return false;
                }
                literals.end(&mut self.out);
                let length = match_length(input, from, at);
                write_back_reference(&mut self.out, at - from - 1, length - 2);
                literals = LiteralRun::begin(&mut self.out);
                at += length;
                if at + 2 >= input.len() {
                    break;
                }
                // After a back-reference, only its last two positions are added to the hash table.
                self.index_position(input, at - 2);
                self.index_position(input, at - 1);
            } else {
                if self.out.len() >= limit {
                    return false;
                }
                literals.push(&mut self.out, input[at]);
                at += 1;
            }
        }
        if self.out.len() + 3 > limit {
            return false;
        }
        for byte in &input[at..] {
            literals.push(&mut self.out, *byte);
        }
        literals.end(&mut self.out);
        true
    }

    /// Adds the three bytes at `at` to the hash table, and returns the previous position with the same hash.
    fn index_position(&mut self, input: &[u8], at: usize) -> Option<usize> {
        let value = u32::from_be_bytes([0, input[at], input[at + 1], input[at + 2]]);
        let hash = (value >> (24 - HASH_BITS)).wrapping_sub(value.wrapping_mul(5)) & ((1 << HASH_BITS) - 1);
        let position = self.before + at as u64;
        let old = match self.seen.get_mut(hash as usize) {
            Some(entry) => std::mem::replace(entry, position),
            None => self.first_seen.insert(hash, position)?,
        };
        old.checked_sub(self.before).map(|old| old as usize)
    }
}

/// Whether the bytes at `at` can refer back to `from`. The server never refers to position 0, so neither does this.
fn can_refer_back(input: &[u8], from: usize, at: usize) -> bool {
    from > 0 && from < at && at - from - 1 < REACH && input[from..from + 3] == input[at..at + 3]
}

/// The length of the match between `from` and `at`; the caller has compared the first three bytes.
fn match_length(input: &[u8], from: usize, at: usize) -> usize {
    let most = (input.len() - at - 2).min(LONGEST_COPY);
    // The server's matches may be up to 19 bytes long whenever more than 16 bytes remain.
    let most = if most > 16 { most.max(19) } else { most.max(3) };
    (3..most).find(|index| input[from + index] != input[at + index]).unwrap_or(most)
}

fn write_back_reference(out: &mut Vec<u8>, back: usize, length: usize) {
    let (high, low) = ((back >> 8) as u8, back as u8);
    if length < 7 {
        out.push(high | (length as u8) << 5);
    } else {
        out.extend([high | 7 << 5, (length - 7) as u8]);
    }
    out.push(low);
}

/// A run of literal bytes in the output, preceded by a length byte.
struct LiteralRun {
    head: usize,
    length: usize,
}

impl LiteralRun {
    fn begin(out: &mut Vec<u8>) -> LiteralRun {
        out.push(0);
        LiteralRun { head: out.len() - 1, length: 0 }
    }

    fn is_empty(&self) -> bool {
        self.length == 0
    }

    fn push(&mut self, out: &mut Vec<u8>, byte: u8) {
        out.push(byte);
        self.length += 1;
        if self.length == LONGEST_RUN {
            out[self.head] = (LONGEST_RUN - 1) as u8;
            *self = LiteralRun::begin(out);
        }
    }

    /// Ends the run: fills in its length byte, or removes that byte if the run is empty.
    fn end(self, out: &mut Vec<u8>) {
        match self.length {
            0 => out.truncate(self.head),
            length => out[self.head] = (length - 1) as u8,
        }
    }
}

/// Decompresses LZF data; `None` unless the result has exactly `length` bytes.
pub(super) fn expand(input: &[u8], length: usize) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    let mut rest = input;
    while let Some((&control, behind)) = rest.split_first() {
        rest = behind;
        if usize::from(control) < LONGEST_RUN {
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
