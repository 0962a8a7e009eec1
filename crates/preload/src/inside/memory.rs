//! Places anonymous mappings at fixed addresses.
//!
//! Addresses reach the behaviour of a server, for example through tables that hash pointers. The addresses that Linux
//! would choose depend on its version, on the loaded libraries and on the stack limit.

use super::Global;
use super::linux::{self, system_call};

pub(super) const MAP_ANONYMOUS: u64 = 0x20;

/// The next free address. Linux maps nothing here by itself, and addresses are never used twice.
static NEXT: Global<u64> = Global::new(0x2000_0000_0000);

/// An anonymous `mmap`.
///
/// # Safety
/// The arguments must be valid for `mmap`.
pub(super) unsafe fn map(mut arguments: [u64; 6]) -> i64 {
    const HUGE_PAGE: u64 = 2 << 20;
    let [address, length, ..] = arguments;
    if address == 0 {
        arguments[0] = NEXT.get();
    }
    // SAFETY: the caller vouches for the arguments; without MAP_FIXED the address is only a hint.
    let result = unsafe { system_call(linux::MMAP, arguments) };
    if address == 0 && result > 0 {
        NEXT.set(NEXT.get() + length.next_multiple_of(HUGE_PAGE));
    }
    result
}

/// Maps a stack for the library, and returns its top.
pub(super) fn map_stack() -> u64 {
    const SIZE: u64 = 8 << 20;
    const READ_AND_WRITE: u64 = 3;
    const MAP_PRIVATE: u64 = 2;
    const MAP_STACK: u64 = 0x2_0000;
    // SAFETY: the mapping is new.
    match unsafe { map([0, SIZE, READ_AND_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, u64::MAX, 0]) } {
        ..0 => linux::fail("cannot map a stack"),
        bottom => bottom as u64 + SIZE,
    }
}
