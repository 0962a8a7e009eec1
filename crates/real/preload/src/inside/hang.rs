//! Finds the function in which a hung server loops, and its callers.
//!
//! The watchdog interrupts the server at an instruction that depends on real time, often inside a function that the loop
//! calls. So the server then runs on, one step at a time, and the stack is taken where it is shallowest. That is
//! in the function which never returns, whatever the first instruction was, if the loop comes round within [`STEPS`].

use core::ffi::c_void;
use core::ptr::null_mut;

use super::baton::{self, with_mailbox};
use super::debugging::{self, _Unwind_Backtrace, _Unwind_GetIP, _Unwind_GetRegionStart, CONTINUE, STOP};
use super::linux::{self, Context, SignalInfo, system_call};
use super::{Global, processor};
use crate::channel::HANG_TRACED;

const STEPS: u32 = 100_000;
/// The most functions in a stack.
const FRAMES: usize = 64;

static STEPS_LEFT: Global<u32> = Global::new(0);
static HIGHEST_STACK_POINTER: Global<u64> = Global::new(0);
static IS_UNWINDING: Global<bool> = Global::new(false);

/// Makes the interrupted code raise SIGTRAP after each step. The same signal again says that no further step will come.
pub(super) extern "C" fn start_stepping(_: i32, _: *mut SignalInfo, context: *mut Context) {
    if STEPS_LEFT.get() == 0 {
        STEPS_LEFT.set(STEPS);
        // SAFETY: the process is about to be ended, and Linux passes a valid context.
        unsafe {
            baton::reclaim_mailbox();
            take_stack();
            processor::trap_after_step(&mut *context);
        }
    } else if !is_unwinding() {
        finish();
    }
}

/// Returns whether a signal was such a step. The last step ends the process.
pub(super) fn handle_step(signal: i32, context: &mut Context) -> bool {
    const SIGTRAP: i32 = 5;
    if signal != SIGTRAP || STEPS_LEFT.get() == 0 {
        return false;
    }
    if context.registers[Context::STACK_POINTER] > HIGHEST_STACK_POINTER.get() {
        HIGHEST_STACK_POINTER.set(context.registers[Context::STACK_POINTER]);
        take_stack();
    }
    STEPS_LEFT.set(STEPS_LEFT.get() - 1);
    if STEPS_LEFT.get() == 0 {
        finish();
    }
    processor::trap_after_step(context);
    true
}

fn finish() {
    // SAFETY: the argument is a number.
    unsafe { system_call(linux::EXIT_GROUP, [HANG_TRACED as u64]) };
}

/// Whether a system call comes from the unwinder, which wakes a futex at its first use. The driver must not see that.
pub(super) fn is_unwinding() -> bool {
    IS_UNWINDING.get()
}

fn take_stack() {
    IS_UNWINDING.set(true);
    with_mailbox(|mailbox| mailbox.text.clear());
    // SAFETY: `append_function` ignores its second argument.
    unsafe { _Unwind_Backtrace(append_function, null_mut()) };
    IS_UNWINDING.set(false);
}

/// Leaves out the frames of libraries.
unsafe extern "C" fn append_function(frame: *mut c_void, _: *mut c_void) -> i32 {
    // SAFETY: the unwinder passes a valid frame.
    let (address, function) = unsafe { (_Unwind_GetIP(frame), _Unwind_GetRegionStart(frame)) };
    let (base, end) = debugging::program();
    with_mailbox(|mailbox| {
        if address != 0 && (base..end).contains(&function) {
            mailbox.text.push(&(function - base).to_ne_bytes());
        }
        if mailbox.text.length < FRAMES * size_of::<usize>() { CONTINUE } else { STOP }
    })
}
