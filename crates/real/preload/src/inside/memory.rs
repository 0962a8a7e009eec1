//! Places anonymous mappings at fixed addresses.
//!
//! Addresses reach the behaviour of a server, for example through tables that hash pointers. The addresses that Linux
//! would choose depend on its version, on the loaded libraries and on the stack limit.

use super::Global;
use super::linux::{self, system_call};
use crate::channel::{MEMORY, STACK_LIMIT};

pub(super) const MAP_SHARED: u64 = 1;
pub(super) const MAP_ANONYMOUS: u64 = 0x20;
pub(super) const NO_MEMORY: &str = "the machine refuses it more memory; raise `ulimit -v` and `ulimit -d` (AddressSanitizer needs \
    both unlimited), free some memory, or use fewer --jobs";

/// The next free address. Linux maps nothing here by itself, and addresses are never used twice.
static NEXT: Global<u64> = Global::new(super::processor::FIRST_MAPPING);

/// An `mmap` of memory. The simulated machine refuses only what exceeds its memory, so that a refusal of the real one
/// never reaches the server.
///
/// # Safety
/// The arguments must be valid for `mmap`.
pub(super) unsafe fn map(mut arguments: [u64; 6]) -> i64 {
    const HUGE_PAGE: u64 = 2 << 20;
    const PROT_WRITE: u64 = 2;
    const MAP_FIXED: u64 = 0x10;
    /// More than this does not fit between the addresses in use.
    const LARGEST_RESERVATION: u64 = 1 << 44;
    let [address, length, access, flags, ..] = arguments;
    // AddressSanitizer maps terabytes at fixed addresses, and touches little of them.
    if flags & MAP_FIXED == 0 && length > if access & PROT_WRITE == 0 { LARGEST_RESERVATION } else { MEMORY }
    {
        return -linux::ENOMEM;
    }
    if address == 0 {
        arguments[0] = NEXT.get();
    }
    // SAFETY: the caller vouches for the arguments; without MAP_FIXED the address is only a hint.
    let result = unsafe { system_call(linux::MMAP, arguments) };
    if result == -linux::ENOMEM {
        linux::fail(NO_MEMORY);
    }
    if address == 0 && result > 0 {
        NEXT.set(NEXT.get() + length.next_multiple_of(HUGE_PAGE));
    }
    result
}

/// Maps a stack for the library, and returns its top.
pub(super) fn map_stack() -> u64 {
    const READ_AND_WRITE: u64 = 3;
    const MAP_PRIVATE: u64 = 2;
    const MAP_STACK: u64 = 0x2_0000;
    // SAFETY: the mapping is new.
    match unsafe {
        map([0, STACK_LIMIT, READ_AND_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, u64::MAX, 0])
    } {
        ..0 => linux::fail("cannot map a stack"),
        bottom => bottom as u64 + STACK_LIMIT,
    }
}
