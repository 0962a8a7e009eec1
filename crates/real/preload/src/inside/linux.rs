//! The parts of the Linux ABI that the library needs, and its only way to the real kernel.

pub(super) use super::processor::calls::*;
use super::processor::enter_kernel;
pub(super) use super::processor::{Context, permitted_address};

pub(super) const PR_SET_PDEATHSIG: u64 = 1;

pub(super) const ENOENT: i64 = 2;
pub(super) const EINTR: i64 = 4;
pub(super) const E2BIG: i64 = 7;
pub(super) const EAGAIN: i64 = 11;
pub(super) const ENOMEM: i64 = 12;
pub(super) const EEXIST: i64 = 17;
pub(super) const EINVAL: i64 = 22;

/// `siginfo_t`.
#[repr(C, align(8))]
pub(super) struct SignalInfo {
    pub(super) number: i32,
    pub(super) errno: i32,
    pub(super) code: i32,
    /// The second element is `si_pid`.
    pub(super) fields: [i32; 29],
}

/// Makes a real system call; missing arguments are 0. An error is a negative `errno`.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn system_call<const N: usize>(number: i64, arguments: [u64; N]) -> i64 {
    // SAFETY: the caller vouches for the arguments.
    unsafe { enter_kernel(number, &pad(arguments)) }
}

pub(super) fn pad<const N: usize>(arguments: [u64; N]) -> [u64; 6] {
    core::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0))
}

/// Sets an attribute of the process with `prctl`, and returns whether that worked.
pub(super) fn set_attribute(option: u64, value: u64) -> bool {
    // SAFETY: the options that the library uses take a number, or a string that they only read.
    unsafe { system_call(PRCTL, [option, value]) == 0 }
}

/// Ends the process; the driver shows the message.
pub(super) fn fail(message: &str) -> ! {
    loop {
        // SAFETY: the pointer and the length describe `message`.
        unsafe {
            system_call(WRITE, [2, message.as_ptr() as u64, message.len() as u64]);
            system_call(EXIT_GROUP, [127]);
        }
    }
}

/// The `errno` of the current thread.
pub(super) fn errno() -> *mut i32 {
    #[link(name = "c")]
    unsafe extern "C" {
        safe fn __errno_location() -> *mut i32;
    }
    __errno_location()
}
