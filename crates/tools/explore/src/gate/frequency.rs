//! Finds marks that one build shows clearly more often over all pairs: a one-sided sign test, with the Bonferroni
//! correction for the number of marks.

use super::mark::Side;
use super::pair::Counts;

/// The bound on the probability that chance makes any mark of a build look more frequent, in parts per million.
pub(super) const RISK_PPM: u64 = 1_000;

/// Whether a mark is clearly more frequent on `side`. `alone` and `opposite` count the pairs in which only this side
/// and only the other one has it; `marks` is the number of marks that are compared.
pub(super) fn is_more_frequent(side: Side, counts: Counts, alone: u64, opposite: u64, marks: usize) -> bool {
    // With enough pairs, the test would report the smallest shift of timing.
    let is_large = counts.of(side) * 4 >= counts.of(side.other()) * 5;
    is_large && alone > opposite && tail(alone, opposite) * marks as f64 <= RISK_PPM as f64 / 1e6
}

/// The probability of at least `heads` heads in `heads + tails` tosses of a fair coin; `heads` exceeds `tails`.
pub(crate) fn tail(heads: u64, tails: u64) -> f64 {
    // The terms are relative to the middle one, because a power of two would overflow.
    let tosses = heads + tails;
    let mut term = 1.0;
    let mut all = 0.0;
    let mut tail = 0.0;
    for count in tosses.div_ceil(2)..=tosses {
        all += if 2 * count == tosses { term } else { 2.0 * term };
        tail += if count >= heads { term } else { 0.0 };
        term *= (tosses - count) as f64 / (count + 1) as f64;
    }
    tail / all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tail_is_that_of_the_binomial_distribution() {
        for (heads, tails, expected) in
            [(1, 0, 0.5), (10, 0, 1.0 / 1024.0), (8, 2, 56.0 / 1024.0), (5100, 4900, 0.0233)]
        {
            assert!((tail(heads, tails) / expected - 1.0).abs() < 0.001, "{heads} to {tails}");
        }
    }

    #[test]
    fn more_marks_need_more_evidence_and_a_small_shift_is_none() {
        let counts = |patched, base| Counts { pairs: 100_000, patched, base };
        assert!(is_more_frequent(Side::Patched, counts(12, 0), 12, 0, 4));
        assert!(!is_more_frequent(Side::Patched, counts(12, 0), 12, 0, 5));
        assert!(!is_more_frequent(Side::Patched, counts(11_000, 10_000), 2_000, 1_000, 4));
    }
}
