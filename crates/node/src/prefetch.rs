//! Asks the processor for memory that is needed soon. No run depends on it.

use prefetch_index::prefetch_index;

/// Bytes of a cache line on most processors.
const LINE: usize = 64;

/// Asks for all of a value, without what it points to.
#[inline(always)]
pub fn prefetch_value<T>(value: &T) {
    prefetch_fields(value, value);
}

/// Asks for two fields of a type with `repr(C)`, and for all that lie between them.
#[inline(always)]
pub fn prefetch_fields<A, B>(first: &A, last: &B) {
    let begin = std::ptr::from_ref(first).addr();
    prefetch_bytes(begin, std::ptr::from_ref(last).addr() + size_of::<B>() - begin);
}

/// Asks for all items.
#[inline]
pub(crate) fn prefetch_all<T>(items: &[T]) {
    prefetch_bytes(items.as_ptr().addr(), size_of_val(items));
}

#[inline(always)]
fn prefetch_bytes(address: usize, bytes: usize) {
    // The index may lie anywhere, so any slice of bytes leads to any address.
    static BYTE: [u8; 1] = [0];
    let index = address.wrapping_sub(BYTE.as_ptr().addr());
    (0..bytes.div_ceil(LINE))
        .for_each(|line| prefetch_index(BYTE.as_slice(), index.wrapping_add(line * LINE)));
    // They need not begin where a line does.
    prefetch_index(BYTE.as_slice(), index.wrapping_add(bytes.saturating_sub(1)));
}
