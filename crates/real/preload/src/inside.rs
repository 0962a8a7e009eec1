//! The code that runs inside a server.
//!
//! A seccomp filter turns each system call into SIGSYS (`trap`), whose handler sends it to the driver (`forward`).
//! Frequent calls, and functions that make no system call, are replaced in the C library instead (`exports`).
//! All that depends on the processor is in `processor`, which has the same items for each.
//!
//! A process has one real thread. The threads of the server are stacks between which the library switches (`threads`),
//! so nothing here needs a lock, and no state depends on the scheduler of Linux.
//!
//! The library shares its address space with the server. So every SAFETY comment below this module assumes that the
//! server has not overwritten the library's variables, its stacks or the channel. If it has, the process may do anything
//! to itself, but not to the machine: the filter limits even the library's own system calls, and the driver trusts
//! nothing in the channel.

mod baton;
mod branch;
mod clock;
mod counters;
pub mod debugging;
pub mod exports;
mod forward;
mod hang;
mod inputs;
mod linux;
mod memory;
pub mod names;
mod openssl;
mod pages;
#[cfg_attr(target_arch = "aarch64", path = "inside/processor/aarch64.rs")]
#[cfg_attr(target_arch = "x86_64", path = "inside/processor/x86_64.rs")]
mod processor;
mod queries;
mod query_heap;
mod real_clocks;
mod sanitizer;
mod shortcuts;
pub mod start;
mod subprocesses;
mod threads;
mod trap;
mod unix_messages;
mod user_program;

use core::cell::Cell;
use core::ops::Deref;

/// A global variable of the library.
struct Global<T>(Cell<T>);

// SAFETY: the process has one real thread.
unsafe impl<T> Sync for Global<T> {}

impl<T> Global<T> {
    const fn new(value: T) -> Self {
        Self(Cell::new(value))
    }
}

impl<T> Deref for Global<T> {
    type Target = Cell<T>;

    fn deref(&self) -> &Cell<T> {
        &self.0
    }
}

/// Writes the digits of a number to the end of a buffer, and returns them.
fn decimal(mut number: u32, buffer: &mut [u8; 10]) -> &[u8] {
    let mut start = buffer.len();
    loop {
        start -= 1;
        buffer[start] = b'0' + (number % 10) as u8;
        number /= 10;
        if number == 0 {
            return &buffer[start..];
        }
    }
}

#[cfg(preloaded)]
#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    linux::fail("the preloaded library has panicked")
}
