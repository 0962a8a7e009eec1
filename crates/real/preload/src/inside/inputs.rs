//! The memory that each system call reads. The library copies it into the channel, so the driver needs no access to the
//! process.

use core::ffi::CStr;
use core::slice;

use super::linux::*;
use super::{Global, processor};
use crate::channel::{LARGEST_TRANSFER, request};

/// The size of an `fd_set` in bytes.
const SET: usize = 128;

/// The memory behind up to two pointer arguments. A null pointer gives no bytes.
///
/// # Safety
/// The arguments must be valid for the call, and the result must not be used after the call.
pub(super) unsafe fn of_call(number: i64, arguments: &[u64; 6]) -> [&'static [u8]; 2] {
    const FUTEX_WAIT: u64 = 0;
    const FUTEX_WAIT_BITSET: u64 = 9;
    const PR_SET_NAME: u64 = 15;
    const FIONBIO: u64 = 0x5421;
    const TIME: u64 = 16;
    const NONE: &[u8] = &[];
    // SAFETY: the table below names only memory that Linux would read too.
    let sized = |index: usize, length: u64| unsafe { bytes(arguments[index], length) };
    let string = |index: usize| match arguments[index] {
        0 => NONE,
        // SAFETY: as above.
        address => unsafe { CStr::from_ptr(address as *const _) }.to_bytes(),
    };
    let [first, second, third, ..] = *arguments;
    match number {
        WRITE | PWRITE | request::SEND_MESSAGE => [sized(1, third), NONE],
        SENDTO => [sized(1, third), sized(4, u64::from(arguments[5] as u32).min(128))],
        RECVFROM if arguments[4] != 0 => [sized(5, 4), NONE],
        request::RECEIVE_MESSAGE => [sized(1, u64::from(third as u32) * 16), sized(4, 56)],
        GETSOCKOPT => [sized(4, 4), NONE],
        SENDFILE => [sized(2, 8), NONE],
        // The commands for record locks.
        FCNTL if matches!(second as u32, 5..=7 | 36..=38) => [sized(2, 32), NONE],
        CONNECT | BIND => [sized(1, u64::from(third as u32)), NONE],
        OPEN | STAT | LSTAT | ACCESS | TRUNCATE | CHDIR | MKDIR | RMDIR | UNLINK | CHMOD | READLINK
        | EXECVE => [string(0), NONE],
        OPENAT | MKDIRAT | NEWFSTATAT | UNLINKAT | FACCESSAT | READLINKAT | FCHMODAT => [string(1), NONE],
        RENAME | LINK | SYMLINK | request::RESOLVE => [string(0), string(1)],
        SYMLINKAT => [string(0), string(2)],
        UTIMENSAT => [string(1), sized(2, 2 * TIME)],
        RENAMEAT | LINKAT => [string(1), string(3)],
        ACCEPT | ACCEPT4 | GETSOCKNAME | GETPEERNAME => [sized(2, 4), NONE],
        SETSOCKOPT => [sized(3, u64::from(arguments[4] as u32)), NONE],
        IOCTL if second == FIONBIO => [sized(2, 4), NONE],
        EPOLL_CTL => [sized(3, processor::EPOLL_EVENT_SIZE), NONE],
        POLL => [sized(0, second * 8), NONE],
        PPOLL => [sized(0, second * 8), sized(2, TIME)],
        SELECT | PSELECT => {
            let length = (u64::from(first as u32).div_ceil(64) * 8).min(SET as u64);
            [join_sets([sized(1, length), sized(2, length)], length as usize), sized(4, TIME)]
        }
        FUTEX if matches!(second & 0x7f, FUTEX_WAIT | FUTEX_WAIT_BITSET) => [sized(0, 4), sized(3, TIME)],
        NANOSLEEP => [sized(0, TIME), NONE],
        CLOCK_NANOSLEEP => [sized(2, TIME), NONE],
        SETITIMER => [sized(1, 2 * TIME), NONE],
        TIMER_CREATE => [sized(1, 20), NONE],
        TIMER_SETTIME | TIMERFD_SETTIME => [sized(2, 2 * TIME), NONE],
        RT_SIGTIMEDWAIT => [sized(0, 8), sized(2, TIME)],
        SETRLIMIT => [sized(1, 16), NONE],
        PRLIMIT => [sized(2, 16), NONE],
        RT_SIGACTION => [sized(1, 32), NONE],
        RT_SIGPROCMASK => [sized(1, 8), NONE],
        PRCTL if first == PR_SET_NAME => [string(1), NONE],
        _ => [NONE, NONE],
    }
}

/// The sets of `select` for reading and for writing, with `length` bytes each. The result is valid until the next call.
fn join_sets(sets: [&[u8]; 2], length: usize) -> &'static [u8] {
    static JOINED: Global<[u8; 2 * SET]> = Global::new([0; _]);
    let mut joined = [0; _];
    for (index, set) in sets.into_iter().enumerate() {
        joined[index * length..][..set.len()].copy_from_slice(set);
    }
    JOINED.set(joined);
    // SAFETY: the caller copies the bytes before any other system call.
    unsafe { bytes(JOINED.as_ptr() as u64, 2 * length as u64) }
}

/// At most [`LARGEST_TRANSFER`] bytes at an address.
///
/// # Safety
/// The address must be 0, or valid for `length` bytes as long as the result is used.
pub(super) unsafe fn bytes(address: u64, length: u64) -> &'static [u8] {
    if address == 0 {
        return &[];
    }
    // SAFETY: the caller vouches for the memory.
    unsafe { slice::from_raw_parts(address as *const u8, LARGEST_TRANSFER.min(length as usize)) }
}
