//! Asks the processor for memory that is needed soon. No run depends on it.

use prefetch_index::prefetch_index;

/// Bytes of a cache line on most processors.
const LINE: usize = 64;

/// Asks for the line in which a value begins.
#[inline]
pub(crate) fn prefetch_value<T>(value: &T) {
    prefetch_index(std::slice::from_ref(value), 0);
}

/// Asks for all items, each of which is at most as large as a cache line.
#[inline]
pub(crate) fn prefetch_all<T>(items: &[T]) {
    let step = LINE / size_of::<T>();
    // One more, because the items need not begin where a line does.
    (0..items.len() / step + 1).for_each(|line| prefetch_index(items, line * step));
}
