//! A table of numbers in which each column takes only as many bits as its range needs.

use std::ops::Range;

/// Rows of `N` numbers. Zero stands for "none" in many columns, so it does not widen a range.
#[derive(Debug)]
pub(crate) struct PackedRows<const N: usize> {
    len: usize,
    /// For each column, one less than its smallest number other than zero.
    bases: [u64; N],
    /// The bits of a cell in each column.
    widths: [u8; N],
    /// The cells, column after column.
    words: Box<[u64]>,
}

impl<const N: usize> PackedRows<N> {
    pub(crate) fn of(rows: &[[u64; N]]) -> PackedRows<N> {
        let mut bases = [u64::MAX; N];
        let mut widths = [0; N];
        for column in 0..N {
            let mut greatest = 0;
            for row in rows {
                bases[column] = bases[column].min(row[column].wrapping_sub(1));
                greatest = row[column].max(greatest);
            }
            widths[column] = (u64::BITS - greatest.saturating_sub(bases[column]).leading_zeros()) as u8;
        }
        let bits = rows.len() * widths.iter().map(|width| usize::from(*width)).sum::<usize>();
        // Each cell is read from two words, also the last one.
        let mut words = vec![0; bits / 64 + 2];
        let mut at = 0;
        for column in (0..N).filter(|column| widths[*column] > 0) {
            for row in rows {
                let cell = u128::from(row[column].saturating_sub(bases[column])) << (at % 64);
                words[at / 64] |= cell as u64;
                words[at / 64 + 1] |= (cell >> 64) as u64;
                at += usize::from(widths[column]);
            }
        }
        PackedRows { len: rows.len(), bases, widths, words: words.into() }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn row(&self, index: usize) -> [u64; N] {
        let mut row = [0; N];
        let mut start = 0;
        for (column, width) in self.widths.iter().enumerate().filter(|(_, width)| **width > 0) {
            row[column] = self.cell(column, start, index);
            start += self.len * usize::from(*width);
        }
        row
    }

    /// One column of some rows. That is several times faster than reading the whole rows.
    pub(crate) fn column(&self, column: usize, rows: Range<usize>) -> impl Iterator<Item = u64> {
        let start = self.len * self.widths[..column].iter().map(|width| usize::from(*width)).sum::<usize>();
        rows.map(move |index| self.cell(column, start, index))
    }

    /// The first number of a row.
    #[inline(always)]
    pub(crate) fn first_of(&self, index: usize) -> u64 {
        self.cell(0, 0, index)
    }

    /// `start` is the first bit of the column.
    #[inline(always)]
    fn cell(&self, column: usize, start: usize, index: usize) -> u64 {
        let width = self.widths[column];
        let at = start + index * usize::from(width);
        let both = u128::from(self.words[at / 64 + 1]) << 64 | u128::from(self.words[at / 64]);
        match (both >> (at % 64) & ((1 << width) - 1)) as u64 {
            0 => 0,
            cell => self.bases[column] + cell,
        }
    }

    #[cfg(test)]
    pub(crate) fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.words)
    }
}

/// The cell for an optional number.
pub(crate) fn to_cell(number: Option<u32>) -> u64 {
    number.map_or(0, |number| u64::from(number) + 1)
}

pub(crate) fn from_cell(cell: u64) -> Option<u32> {
    cell.checked_sub(1).map(|number| number as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_of_every_width_come_back() {
        for shift in 0..64 {
            let row = |n: u64| [n, 0, (u64::MAX >> shift) / n, u64::MAX, n % 2 * (u64::MAX - n), 0];
            let rows: Vec<_> = (1..70).map(row).collect();
            let packed = PackedRows::of(&rows);
            for column in 0..6 {
                assert!(packed.column(column, 5..rows.len()).eq(rows[5..].iter().map(|row| row[column])));
            }
            assert!((0..rows.len()).map(|index| packed.row(index)).eq(rows));
        }
    }
}
