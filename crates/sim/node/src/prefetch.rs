//! Prefetches memory into the CPU cache. It affects only speed, never the result of a run.

use prefetch_index::prefetch_index;

/// Bytes of a cache line on most processors.
const LINE: usize = 64;

/// Prefetches all bytes of a value, but not the memory that it points to.
#[inline(always)]
pub fn prefetch_value<T>(value: &T) {
    prefetch_fields(value, value);
}

/// Prefetches the fields of a `repr(C)` struct from `first` to `last`.
#[inline(always)]
pub fn prefetch_fields<A, B>(first: &A, last: &B) {
    let begin = std::ptr::from_ref(first).addr();
    prefetch_bytes(begin, std::ptr::from_ref(last).addr() + size_of::<B>() - begin);
}

/// Prefetches all items of a slice.
#[inline]
pub(crate) fn prefetch_all<T>(items: &[T]) {
    prefetch_bytes(items.as_ptr().addr(), size_of_val(items));
}

#[inline(always)]
fn prefetch_bytes(address: usize, bytes: usize) {
    // `prefetch_index` allows an index out of bounds, so an offset from any byte slice reaches any address.
    static BYTE: [u8; 1] = [0];
    let index = address.wrapping_sub(BYTE.as_ptr().addr());
    (0..bytes.div_ceil(LINE))
        .for_each(|line| prefetch_index(BYTE.as_slice(), index.wrapping_add(line * LINE)));
    // The range may start in the middle of a cache line, and so reach into one more line.
    prefetch_index(BYTE.as_slice(), index.wrapping_add(bytes.saturating_sub(1)));
}
