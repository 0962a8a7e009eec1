//! The calls of a user's program that the library answers itself, or turns into simpler ones.

use super::forward::{self, Interruption, SEND_VECTORS};
use super::linux::{self, pad, system_call};
use super::unix_messages::{self, Message};
use super::{Global, memory, pages, subprocesses, threads};
use crate::channel::{CHANNEL_DESCRIPTOR, FILE_WINDOW};

static IS_RUNNING: Global<bool> = Global::new(false);

pub(super) fn begin() {
    const PRIVATE_AND_FIXED: u64 = 0x12;
    IS_RUNNING.set(true);
    // With a page in the way of `brk`, whose address is random in a container, `malloc` uses mappings that we place.
    // SAFETY: nothing lies just above the heap.
    unsafe {
        let end = (system_call(linux::BRK, []) as u64).next_multiple_of(pages::size());
        memory::map([end, pages::size(), 0, PRIVATE_AND_FIXED | memory::MAP_ANONYMOUS, u64::MAX, 0]);
    }
}

/// Whether this process is a user's program, and no server.
pub(super) fn is_running() -> bool {
    IS_RUNNING.get()
}

/// Makes a simulated system call.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn call(number: i64, arguments: [u64; 6], interruption: Interruption) -> i64 {
    let [descriptor, second, third, fourth, fifth, _] = arguments;
    // SAFETY: the caller vouches for the arguments, and each simpler call gets a part of the same memory.
    unsafe {
        let forward = |number, arguments| forward::call(number, arguments, interruption);
        let message = second as *mut Message;
        if let Some(result) = unix_messages::call(number, arguments, interruption) {
            return result;
        }
        match number {
            linux::MMAP if fourth & memory::MAP_SHARED != 0 => match forward(number, arguments) {
                error @ ..0 => error,
                window => {
                    let offset = window as u64 * FILE_WINDOW + arguments[5];
                    memory::map([arguments[0], second, third, fourth, CHANNEL_DESCRIPTOR as u64, offset])
                }
            },
            linux::MMAP => map_file(arguments),
            // Handlers run on the library's stack for signals, and Go must know that stack.
            linux::SIGALTSTACK => {
                if let Some(old) = (second as *mut [u64; 3]).as_mut() {
                    *old = threads::signal_stack();
                }
                0
            }
            linux::EXECVE if subprocesses::is_too_long(&arguments) => -linux::E2BIG,
            linux::EXIT_GROUP => {
                subprocesses::copy_frame_to_parent();
                forward(number, arguments)
            }
            linux::RT_SIGSUSPEND | linux::PPOLL | linux::EPOLL_PWAIT | linux::PSELECT => {
                forward(number, with_mask_by_value(number, arguments))
            }
            // Go calls the vDSO itself. Each reading must show a later time there too.
            linux::CLOCK_GETTIME => match super::clock::read(descriptor as i32, 0) {
                Some(ns) => {
                    *(second as *mut [i64; 2]) = [ns.div_euclid(1_000_000_000), ns.rem_euclid(1_000_000_000)];
                    0
                }
                None => forward(number, arguments),
            },
            // Without flags and an address these calls are plain writes and reads, which have shortcuts.
            linux::SENDTO if (fourth, fifth) == (0, 0) => forward(linux::WRITE, arguments),
            linux::RECVFROM if (fourth, fifth) == (0, 0) => forward(linux::READ, arguments),
            linux::READV => receive_into_vectors(&arguments, 0, interruption),
            linux::PREADV | linux::PWRITEV => for_each_vector(&arguments, &|address, length, done| {
                let number = if number == linux::PREADV { linux::PREAD } else { linux::PWRITE };
                forward(number, pad([descriptor, address, length, fourth + done]))
            }),
            linux::SENDMSG if (*message).control_length == 0 => {
                forward(SEND_VECTORS, pad([descriptor, (*message).vectors, (*message).vector_count, third]))
            }
            linux::RECVMSG => {
                ((*message).name_length, (*message).control_length, (*message).flags) = (0, 0, 0);
                let vectors = pad([descriptor, (*message).vectors, (*message).vector_count]);
                receive_into_vectors(&vectors, third, interruption)
            }
            _ => forward(number, arguments),
        }
    }
}

/// Fills the buffers of a `readv` or `recvmsg` with one `recvfrom` each. `vectors` has the arguments of a `readv`.
///
/// # Safety
/// The vectors, and the buffers that they describe, must be valid.
unsafe fn receive_into_vectors(vectors: &[u64; 6], flags: u64, interruption: Interruption) -> i64 {
    const MSG_PEEK: u64 = 2;
    const MSG_DONTWAIT: u64 = 0x40;
    const MSG_WAITALL: u64 = 0x100;
    let descriptor = vectors[0];
    // SAFETY: the caller vouches for the vectors, and each call gets one of their buffers.
    unsafe {
        for_each_vector(vectors, &|address, length, done| {
            // Once some bytes have arrived, the whole call may wait for more only with MSG_WAITALL.
            let flags = if done > 0 && flags & MSG_WAITALL == 0 { flags | MSG_DONTWAIT } else { flags };
            match done {
                // A second peek would return the same bytes again.
                1.. if flags & MSG_PEEK != 0 => 0,
                _ => forward::call(linux::RECVFROM, pad([descriptor, address, length, flags]), interruption),
            }
        })
    }
}

/// Moves the signal mask with which a call waits to argument 5. That is 0 only if there is none.
///
/// # Safety
/// The arguments must be valid for the call.
unsafe fn with_mask_by_value(number: i64, mut arguments: [u64; 6]) -> [u64; 6] {
    /// No mask can block this signal.
    const SIGKILL_BIT: u64 = 1 << 8;
    // SAFETY: the caller vouches for the pointers.
    let read = |address: u64| unsafe { (address as *const u64).as_ref().copied() };
    let address = match number {
        linux::RT_SIGSUSPEND => arguments[0],
        linux::PPOLL => core::mem::take(&mut arguments[3]),
        linux::EPOLL_PWAIT => core::mem::take(&mut arguments[4]),
        _ => read(arguments[5]).unwrap_or(0),
    };
    arguments[5] = read(address).map_or(0, |mask| mask | SIGKILL_BIT);
    arguments
}

/// Transfers one buffer after the other, until one is not filled. `transfer` gets its address, its length, and the bytes
/// so far.
///
/// # Safety
/// The arguments must be valid for `readv`.
unsafe fn for_each_vector(arguments: &[u64; 6], transfer: &dyn Fn(u64, u64, u64) -> i64) -> i64 {
    let mut done = 0;
    // SAFETY: the caller vouches for the arguments.
    for &[address, length] in unsafe { forward::vectors(arguments) } {
        let result = transfer(address, length, done as u64);
        if result < 0 && done == 0 {
            return result;
        }
        done += result.max(0);
        if result != length as i64 {
            break;
        }
    }
    done
}

/// A private mapping: maps anonymous memory and reads the file into it, so the process needs no real descriptor.
///
/// # Safety
/// The arguments must be valid for `mmap`.
unsafe fn map_file([address, length, access, flags, file, offset]: [u64; 6]) -> i64 {
    const READ_AND_WRITE: u64 = 3;
    /// A part that stays in the processor's cache while it is copied.
    const PART: u64 = 256 << 10;
    // SAFETY: the caller vouches for the address, and the other calls stay inside the new mapping.
    unsafe {
        let base = memory::map([address, length, READ_AND_WRITE, flags | memory::MAP_ANONYMOUS, u64::MAX, 0]);
        if base < 0 {
            return base;
        }
        let mut done = 0;
        let length = length.next_multiple_of(pages::size());
        while done < length {
            let arguments = pad([file, base as u64 + done, PART.min(length - done), offset + done]);
            match forward::call(linux::PREAD, arguments, Interruption::NONE) {
                0 => break,
                error @ ..0 => {
                    system_call(linux::MUNMAP, [base as u64, length]);
                    return error;
                }
                read => done += read as u64,
            }
        }
        system_call(linux::MPROTECT, [base as u64, length, access]);
        base
    }
}
