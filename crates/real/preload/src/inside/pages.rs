//! The size of pages, and changes to those that are read-only.

use super::linux::{self, system_call};
use super::{Global, processor};

/// The size of a page, in bytes: 4, 16 or 64 KiB.
static SIZE: Global<u64> = Global::new(0);

pub(super) fn set_size(bytes: u64) {
    SIZE.set(bytes);
}

pub(super) fn size() -> u64 {
    SIZE.get()
}

/// Makes the pages of some bytes writable, and returns whether Linux allows that.
///
/// # Safety
/// No code in these pages may run from now on.
pub(super) unsafe fn unprotect(address: u64, length: usize) -> bool {
    const READ_AND_WRITE: u64 = 3;
    // SAFETY: the caller vouches for the pages.
    unsafe { protect(address, length, READ_AND_WRITE) }
}

/// Overwrites instructions, and returns whether Linux allows that.
///
/// # Safety
/// They must be instructions of the program, not of a library, and the program must expect the change.
pub(super) unsafe fn write_code<const N: usize>(address: u64, code: [u8; N]) -> bool {
    const READ_AND_EXECUTE: u64 = 5;
    // SAFETY: the program does not run until its pages are executable again.
    unsafe {
        if !unprotect(address, N) {
            return false;
        }
        (address as *mut [u8; N]).write(code);
        processor::publish_code(address, N);
        protect(address, N, READ_AND_EXECUTE)
    }
}

/// # Safety
/// The pages must need no other access.
unsafe fn protect(address: u64, length: usize, access: u64) -> bool {
    let offset = address % size();
    // SAFETY: the caller vouches for the pages.
    unsafe { system_call(linux::MPROTECT, [address - offset, offset + length as u64, access]) == 0 }
}
