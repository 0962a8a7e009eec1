//! The properties of the real kernel that a simulated process cannot be shielded from.

use std::io::Write;

use crate::linux::processor::REAL_COUNTER;

/// The size of a page, in bytes: 4, 16 or 64 KiB.
pub(in crate::linux) fn page_size() -> u64 {
    // SAFETY: the call takes no pointer, and changes nothing.
    unsafe { libc::sysconf(libc::_SC_PAGESIZE) as u64 }
}

/// Whether the library can make the processor's counter virtual.
pub(in crate::linux) fn can_trap_counter() -> bool {
    let mut mode = 0_i32;
    // SAFETY: the call writes one `int`.
    unsafe { libc::prctl(libc::PR_GET_TSC, &raw mut mode, 0, 0, 0) == 0 }
}

/// Nothing tells whether a process has read a counter that is not trapped.
pub(super) fn warn_of_real_counter() {
    if !can_trap_counter() {
        // A closed pipe must not end the run.
        let _ = writeln!(
            std::io::stderr(),
            "warning: {REAL_COUNTER}; code that reads it sees real time, and its runs may not repeat"
        );
    }
}
