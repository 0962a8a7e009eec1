//! Defines `CCRandomGenerateBytes` for `HashMap`, and `getentropy` for the crate `getrandom`.
//!
//! Only the executable gets these definitions. The system's libraries stay bound to their own, so `arc4random_buf` does
//! not come back here.

use std::ffi::{c_int, c_void};

pub(super) fn replace() {
    std::hint::black_box([generate_bytes as *const (), getentropy as *const ()]);
}

/// # Safety
/// `buffer` must be valid for writes of `length` bytes.
#[unsafe(export_name = "CCRandomGenerateBytes")]
unsafe extern "C" fn generate_bytes(buffer: *mut c_void, length: usize) -> c_int {
    // SAFETY: it has the same condition, and also returns 0 for success.
    unsafe { getentropy(buffer, length) }
}

/// # Safety
/// `buffer` must be valid for writes of `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn getentropy(buffer: *mut c_void, length: usize) -> c_int {
    // SAFETY: both have the same condition.
    unsafe {
        if !super::fill_seeded(buffer.cast(), length) {
            libc::arc4random_buf(buffer, length);
        }
    }
    0
}
