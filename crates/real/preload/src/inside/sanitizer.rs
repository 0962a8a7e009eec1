//! Gives AddressSanitizer and UBSan the few things that they need and that a server does not.
//!
//! They ask during queries too, and the answers depend on addresses, so the simulated kernel is the wrong place.

use core::ffi::CStr;
use core::ptr::copy_nonoverlapping;

use super::baton::with_mailbox;
use super::linux::{self, system_call};
use super::{Global, forward, pages, processor};
use crate::channel::{SANITIZER_OPTIONS, SANITIZER_PROGRAM, STACK_LIMIT, Sanitizers};

/// The descriptor of the file that is being read, which the driver never hears of.
const DESCRIPTOR: i32 = 0x4000_0001;

static SANITIZERS: Global<Sanitizers> = Global::new(Sanitizers::NONE);
/// The content of `/proc/self/maps`. The main stack is all that they need from it.
static MAPS: Global<[u8; 55]> = Global::new(*b"0000000000000-0000000000000 rw-p 0 00:00 0     [stack]\n");
static UNREAD: Global<&[u8]> = Global::new(&[]);

/// `last_string` is the address of the uppermost string on the main stack.
pub(super) fn prepare(last_string: u64) {
    SANITIZERS.set(with_mailbox(|mailbox| mailbox.setup.sanitizers));
    let top = last_string.next_multiple_of(pages::size());
    let mut maps = MAPS.get();
    for (digits, address) in maps.chunks_mut(14).zip([top - STACK_LIMIT, top]) {
        for (place, digit) in digits[..13].iter_mut().rev().enumerate() {
            *digit = b"0123456789abcdef"[(address >> (4 * place)) as usize % 16];
        }
    }
    MAPS.set(maps);
}

/// The result of a call that only a sanitizer makes, or of a write to the standard error, which has its reports.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn answer(number: i64, arguments: &[u64; 6]) -> Option<i64> {
    if SANITIZERS.get() == Sanitizers::NONE {
        return None;
    }
    let [first, second, third, fourth, ..] = *arguments;
    // SAFETY: the caller vouches for the paths and the buffers.
    unsafe {
        match (number, first as i32) {
            (linux::OPEN, _) => open(CStr::from_ptr(first as *const _)),
            (linux::OPENAT, _) => open(CStr::from_ptr(second as *const _)),
            (linux::READLINK, _) if CStr::from_ptr(first as *const _) == c"/proc/self/exe" => {
                Some(copy(SANITIZER_PROGRAM.as_bytes(), second, third) as i64)
            }
            (linux::READLINKAT, _) if CStr::from_ptr(second as *const _) == c"/proc/self/exe" => {
                Some(copy(SANITIZER_PROGRAM.as_bytes(), third, fourth) as i64)
            }
            (linux::READ, DESCRIPTOR) => {
                let length = copy(UNREAD.get(), second, third);
                UNREAD.set(&UNREAD.get()[length..]);
                Some(length as i64)
            }
            (linux::FSTAT | linux::NEWFSTATAT, DESCRIPTOR) => Some(-linux::EINVAL),
            (linux::CLOSE, DESCRIPTOR) => Some(0),
            // AddressSanitizer asks before each call of a function that does not return.
            (linux::SIGALTSTACK, _) if first == 0 && second != 0 => {
                const SS_DISABLE: u64 = 2;
                (second as *mut [u64; 3]).write([0, SS_DISABLE, 0]);
                Some(0)
            }
            (linux::WRITE, 2) => forward::append_without_waiting(arguments),
            _ => None,
        }
    }
}

/// Makes AddressSanitizer forget the variables on a stack whose functions will never return.
pub(super) fn forget_stack(top: u64) {
    const MADV_DONTNEED: u64 = 4;
    if SANITIZERS.get() == Sanitizers::ADDRESS {
        let shadow = (top - STACK_LIMIT) / 8 + processor::SHADOW_START;
        // SAFETY: this zeroes the bytes that describe the stack; each stands for 8 bytes of memory.
        unsafe { system_call(linux::MADVISE, [shadow, STACK_LIMIT / 8, MADV_DONTNEED]) };
    }
}

fn open(path: &CStr) -> Option<i64> {
    UNREAD.set(match path.to_bytes() {
        // SAFETY: nothing changes the text after `prepare`.
        b"/proc/self/maps" => unsafe { &*MAPS.as_ptr() },
        b"/proc/self/environ" => SANITIZER_OPTIONS.as_bytes(),
        b"/proc/self/cmdline" => return Some(-linux::ENOENT),
        _ => return None,
    });
    Some(DESCRIPTOR.into())
}

/// Copies as many bytes as fit, and returns their number.
///
/// # Safety
/// The buffer must have room for `capacity` bytes.
unsafe fn copy(bytes: &[u8], buffer: u64, capacity: u64) -> usize {
    let length = bytes.len().min(capacity as usize);
    // SAFETY: the caller vouches for the buffer.
    unsafe { copy_nonoverlapping(bytes.as_ptr(), buffer as *mut u8, length) };
    length
}
