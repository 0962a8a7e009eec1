//! Defines libc's `getrandom`. A definition in the executable takes precedence.

use std::ffi::{c_uint, c_void};

pub(super) fn replace() {
    // Its callers refer to it weakly or by name, which would not keep it in the executable.
    std::hint::black_box(getrandom as *const ());
}

/// # Safety
/// As for getrandom(2): `buffer` must be valid for writes of `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
    // SAFETY: both get the caller's arguments, and the system call is the one behind libc's function.
    unsafe {
        match super::fill_seeded(buffer.cast(), length) {
            true => length as isize,
            false => libc::syscall(libc::SYS_getrandom, buffer, length, flags) as isize,
        }
    }
}
