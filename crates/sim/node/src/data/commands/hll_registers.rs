//! The HyperLogLog format: 16384 registers, each with the longest run of zero bits seen in a hash.
//!
//! The string has a 16-byte header, followed by 6 bits per register (dense) or run-length encoded registers (sparse).
//! Unlike in Redis, the sparse encoding here never depends on the order of insertions.

use std::f64::consts::LN_2;
use std::iter::successors;

use crate::data::keyspace::StringValue;

/// With this seed, elements fall into the same registers as on a real server.
const HASH_SEED: u64 = 0xadc8_3b19;
/// Later terms of the estimator's series are too small to change a double.
const TERMS: i32 = 64;
/// The number of registers.
const COUNT: usize = 1 << INDEX_BITS;
const INDEX_BITS: u32 = 14;
/// The number of hash bits that are not used for the register index.
const RUN_BITS: usize = 50;
const HEAD: usize = 16;
const MAGIC: &[u8] = b"HYLL";
const DENSE: u8 = 0;
const SPARSE: u8 = 1;
const DENSE_LEN: usize = HEAD + COUNT * 6 / 8;
/// The largest register value that the sparse encoding can hold.
const GREATEST_SPARSE: u8 = 32;
/// The bit in the last header byte that marks the cached cardinality as stale.
const STALE: u8 = 0x80;

/// For more elements than this, decoding all registers is faster than a search of the runs for each.
const FEW_ELEMENTS: usize = 16;

/// A value, and the number of registers in a row that have it.
type Run = (u8, usize);

/// How to add elements to an encoded HyperLogLog.
pub(super) enum Addition {
    /// By [`add_to_dense`], because a register grows.
    InPlace,
    /// By storing this sparse string, in which so many elements have changed a register.
    Replace(Vec<u8>, usize),
    /// No register grows.
    Nothing,
    /// By way of [`Registers`].
    Decode,
}

/// A decoded HyperLogLog.
#[derive(Clone)]
pub(super) struct Registers {
    values: Vec<u8>,
    /// The cached cardinality from the header.
    cached: [u8; 8],
    is_dense: bool,
}

/// Why a string is not a valid HyperLogLog.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BadRegisters {
    /// The header or the length is wrong.
    OtherString,
    /// The sparse runs do not add up to the number of registers.
    Corrupted,
}

impl Default for Registers {
    fn default() -> Registers {
        Registers { values: vec![0; COUNT], cached: [0; 8], is_dense: false }
    }
}

impl Registers {
    pub(super) fn read(bytes: &[u8]) -> Result<Registers, BadRegisters> {
        let (cached, is_dense) = read_header(bytes)?;
        let values = if is_dense { read_dense(&bytes[HEAD..]) } else { expand(&read_runs(&bytes[HEAD..])?) };
        Ok(Registers { values, cached, is_dense })
    }

    /// Encodes the HyperLogLog as a string; `longest` is `hll-sparse-max-bytes`.
    pub(super) fn write(&mut self, longest: usize) -> Vec<u8> {
        let runs = if self.is_dense {
            None
        } else {
            let runs = self.values.chunk_by(|one, other| one == other).map(|run| (run[0], run.len()));
            encode_sparse(&runs.collect::<Vec<_>>()).filter(|runs| runs.len() <= longest)
        };
        self.is_dense = runs.is_none();
        let mut bytes = MAGIC.to_vec();
        bytes.extend([if self.is_dense { DENSE } else { SPARSE }, 0, 0, 0]);
        bytes.extend(self.cached);
        bytes.extend(runs.unwrap_or_else(|| encode_dense(&self.values)));
        bytes
    }

    /// Adds an element; returns whether a register changed.
    pub(super) fn add(&mut self, element: &[u8]) -> bool {
        let (index, run) = locate(element);
        let register = &mut self.values[index];
        let grows = run > *register;
        *register = run.max(*register);
        if grows {
            self.invalidate_cached_count();
        }
        grows
    }

    /// Merges another HyperLogLog into this one.
    pub(super) fn merge(&mut self, other: &Registers) {
        self.values.iter_mut().zip(&other.values).for_each(|(mine, theirs)| *mine = *theirs.max(mine));
        self.is_dense |= other.is_dense;
    }

    pub(super) fn invalidate_cached_count(&mut self) {
        self.cached[7] |= STALE;
    }

    pub(super) fn cache_count(&mut self, count: u64) {
        self.cached = count.to_le_bytes();
    }

    /// Estimates the cardinality with Otmar Ertl's improved estimator: m / (2 ln 2) divided by the mean of 2^-value over
    /// the m registers. Empty and saturated registers only bound their true value, so σ and τ stand in for them.
    pub(super) fn count(&self) -> u64 {
        let mut shares = [0.0; 64];
        self.values.iter().for_each(|value| shares[usize::from(*value)] += 1.0 / COUNT as f64);
        let term = |value: usize| match value {
            0 => sigma(shares[0]),
            1..=RUN_BITS => libm::ldexp(shares[value], -(value as i32)),
            _ => libm::ldexp(tau(1.0 - shares[value]), -(RUN_BITS as i32)),
        };
        // Adding the smallest terms first loses least to rounding.
        let mean: f64 = (0..=RUN_BITS + 1).rev().map(term).sum();
        (COUNT as f64 / (2.0 * LN_2) / mean).round() as u64
    }
}

/// The cached cardinality, and whether the encoding is dense.
fn read_header(bytes: &[u8]) -> Result<([u8; 8], bool), BadRegisters> {
    let [_, _, _, _, encoding, _, _, _, cached @ ..] =
        *bytes.first_chunk::<HEAD>().ok_or(BadRegisters::OtherString)?;
    let is_valid =
        bytes.starts_with(MAGIC) && (encoding == SPARSE || encoding == DENSE && bytes.len() == DENSE_LEN);
    if is_valid { Ok((cached, encoding == DENSE)) } else { Err(BadRegisters::OtherString) }
}

/// The cached cardinality of a valid string, unless it is stale.
pub(super) fn cached_count(bytes: &[u8]) -> Result<Option<u64>, BadRegisters> {
    let (cached, is_dense) = read_header(bytes)?;
    if !is_dense {
        read_runs(&bytes[HEAD..])?;
    }
    Ok((cached[7] & STALE == 0).then(|| u64::from_le_bytes(cached)))
}

/// The register of an element, and the least value that it has afterwards.
fn locate(element: &[u8]) -> (usize, u8) {
    let hash = murmur2::murmur64a(element, HASH_SEED);
    (hash as usize & (COUNT - 1), (hash >> INDEX_BITS | 1 << RUN_BITS).trailing_zeros() as u8 + 1)
}

/// Finds the cheapest way to add elements; `longest` is `hll-sparse-max-bytes`.
pub(super) fn plan_addition(
    bytes: &[u8],
    elements: &[&[u8]],
    longest: usize,
) -> Result<Addition, BadRegisters> {
    let mut registers = elements.iter().map(|element| locate(element));
    if read_header(bytes)?.1 {
        let grows = registers.any(|(index, value)| value > dense_register(&bytes[HEAD..], index));
        return Ok(if grows { Addition::InPlace } else { Addition::Nothing });
    }
    if elements.len() > FEW_ELEMENTS {
        return Ok(Addition::Decode);
    }
    let mut runs = read_runs(&bytes[HEAD..])?;
    let changes = registers.filter(|(index, value)| raise(&mut runs, *index, *value)).count();
    if changes == 0 {
        return Ok(Addition::Nothing);
    }
    Ok(encode_sparse(&runs).filter(|body| body.len() <= longest).map_or(Addition::Decode, |body| {
        Addition::Replace([&bytes[..HEAD - 1], &[bytes[HEAD - 1] | STALE], &body].concat(), changes)
    }))
}

/// Raises one register to a value; returns whether it was lower.
fn raise(runs: &mut Vec<Run>, mut index: usize, value: u8) -> bool {
    let mut at = 0;
    while index >= runs[at].1 {
        (index, at) = (index - runs[at].1, at + 1);
    }
    let (old, len) = runs[at];
    if old < value {
        runs.splice(
            at..=at,
            [(old, index), (value, 1), (old, len - index - 1)].into_iter().filter(|it| it.1 > 0),
        );
    }
    old < value
}

/// Adds an element to a dense string; returns whether a register changed.
pub(super) fn add_to_dense(string: &mut StringValue, element: &[u8]) -> bool {
    let (index, value) = locate(element);
    let old = dense_register(&string[HEAD..], index);
    if old < value {
        // Four registers fill three bytes.
        let at = HEAD + index / 4 * 3;
        let four = u32::from_le_bytes([string[at], string[at + 1], string[at + 2], 0]);
        string.write(at, &(four ^ u32::from(old ^ value) << (index % 4 * 6)).to_le_bytes()[..3]);
        string.write(HEAD - 1, &[string[HEAD - 1] | STALE]);
    }
    old < value
}

/// σ(x) = x + Σ x^(2^k) · 2^(k-1), for k from 1. At x = 1 it diverges, and the partial sum makes the estimate 0.
fn sigma(x: f64) -> f64 {
    let powers = successors(Some(x * x), |power| Some(power * power));
    x + (1..=TERMS).zip(powers).map(|(k, power)| libm::ldexp(power, k - 1)).sum::<f64>()
}

/// τ(x) = Σ x^(2^-k) · (1 - x^(2^-k)) · 2^-k, for k from 1.
fn tau(x: f64) -> f64 {
    let roots = successors(Some(x.sqrt()), |root| Some(root.sqrt()));
    (1..=TERMS).zip(roots).map(|(k, root)| libm::ldexp(root * (1.0 - root), -k)).sum()
}

fn encode_dense(values: &[u8]) -> Vec<u8> {
    let mut bytes = vec![0; COUNT * 6 / 8];
    for (index, value) in values.iter().enumerate() {
        let byte = index * 6 / 8;
        let shift = index * 6 % 8;
        bytes[byte] |= value << shift;
        if shift > 2 {
            bytes[byte + 1] |= value >> (8 - shift);
        }
    }
    bytes
}

fn read_dense(bytes: &[u8]) -> Vec<u8> {
    (0..COUNT).map(|index| dense_register(bytes, index)).collect()
}

fn dense_register(bytes: &[u8], index: usize) -> u8 {
    let byte = index * 6 / 8;
    let shift = index * 6 % 8;
    let next = bytes.get(byte + 1).copied().unwrap_or(0);
    ((u16::from(next) << 8 | u16::from(bytes[byte])) >> shift) as u8 & 0x3f
}

/// Encodes the registers in the sparse format: one byte for up to four equal values or up to 64 zeros, two bytes for more
/// zeros. `None` if a value is too large for this format.
fn encode_sparse(runs: &[Run]) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(2 * runs.len());
    for same in runs.chunk_by(|one, other| one.0 == other.0) {
        let len: usize = same.iter().map(|run| run.1).sum();
        match same[0].0 {
            0 if len <= 64 => bytes.push(len as u8 - 1),
            0 => bytes.extend(((len as u16 - 1) | 0x4000).to_be_bytes()),
            value @ 1..=GREATEST_SPARSE => {
                bytes.extend(
                    (0..len).step_by(4).map(|done| 0x80 | (value - 1) << 2 | ((len - done).min(4) as u8 - 1)),
                );
            }
            _ => return None,
        }
    }
    Some(bytes)
}

fn expand(runs: &[Run]) -> Vec<u8> {
    let mut values = Vec::with_capacity(COUNT);
    runs.iter().for_each(|(value, len)| values.resize(values.len() + len, *value));
    values
}

fn read_runs(mut bytes: &[u8]) -> Result<Vec<Run>, BadRegisters> {
    let mut runs = Vec::with_capacity(bytes.len().min(COUNT) + 2);
    let mut left = COUNT;
    while let [first, rest @ ..] = bytes {
        bytes = rest;
        let (value, len) = match first >> 6 {
            0 => (0, usize::from(*first) + 1),
            1 => {
                let (second, rest) = rest.split_first().ok_or(BadRegisters::Corrupted)?;
                bytes = rest;
                (0, (usize::from(first & 0x3f) << 8 | usize::from(*second)) + 1)
            }
            _ => ((first >> 2 & 0x1f) + 1, usize::from(first & 3) + 1),
        };
        left = left.checked_sub(len).ok_or(BadRegisters::Corrupted)?;
        runs.push((value, len));
    }
    if left == 0 { Ok(runs) } else { Err(BadRegisters::Corrupted) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_hold_the_same_registers_and_count_the_same() {
        let mut few = Registers::default();
        assert_eq!(few.count(), 0);
        let added = (0..1000).filter(|number: &u32| few.add(number.to_string().as_bytes())).count();
        assert!(added > 900, "{added}");
        let sparse = few.write(3000);
        let wide = few.clone().write(0);
        assert_eq!(wide.len(), DENSE_LEN);
        for bytes in [&sparse, &wide] {
            let read = Registers::read(bytes).expect("it was just written");
            assert_eq!((&read.values, cached_count(bytes)), (&few.values, Ok(None)));
            assert!((980..1020).contains(&read.count()), "{}", read.count());
        }
        assert_eq!(Registers::read(b"HYLL").err(), Some(BadRegisters::OtherString));
        assert_eq!(Registers::read(&sparse[..sparse.len() - 1]).err(), Some(BadRegisters::Corrupted));
    }
}
