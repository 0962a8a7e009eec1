//! The threads of the server, as stacks on the one real thread.
//!
//! The C library still creates the stack and the thread-local storage of each thread; only `clone` is replaced.

use super::linux::{self, Context, system_call};
use super::processor::{self, storage, switch_stack};
use super::{Global, memory, user_program};
use crate::channel::{STACK_LIMIT, THREADS};

struct Thread {
    /// Saved while the thread does not run.
    stack_pointer: Global<u64>,
    /// The base of the thread-local storage.
    storage: Global<u64>,
    /// The word that is cleared when the thread ends; `pthread_join` waits for that.
    id_address: Global<u64>,
    /// The lowest address of its stack for signals, which only a user's program has: a goroutine's stack is too small.
    signal_stack: Global<u64>,
    /// The state of `sigaltstack`, saved while the thread does not run.
    signal_stack_state: Global<[u64; 3]>,
}

static TABLE: [Thread; THREADS] = [const {
    Thread {
        stack_pointer: Global::new(0),
        storage: Global::new(0),
        id_address: Global::new(0),
        signal_stack: Global::new(0),
        signal_stack_state: Global::new([0; _]),
    }
}; THREADS];
static CURRENT: Global<usize> = Global::new(MAIN);

/// The index of the main thread.
pub(super) const MAIN: usize = 0;

pub(super) fn register_main() {
    TABLE[MAIN].storage.set(storage());
    if user_program::is_running() {
        prepare_signal_stack(&TABLE[MAIN]);
        // SAFETY: the state describes an unused mapping.
        unsafe { system_call(linux::SIGALTSTACK, [TABLE[MAIN].signal_stack_state.as_ptr() as u64]) };
    }
}

fn prepare_signal_stack(thread: &Thread) {
    /// Allows a handler to switch to another thread.
    const SS_AUTODISARM: u64 = 1 << 31;
    if thread.signal_stack.get() == 0 {
        thread.signal_stack.set(memory::map_stack() - STACK_LIMIT);
    }
    thread.signal_stack_state.set([thread.signal_stack.get(), SS_AUTODISARM, STACK_LIMIT]);
}

/// The current thread's stack for signals, as a `stack_t`.
pub(super) fn signal_stack() -> [u64; 3] {
    [TABLE[current()].signal_stack.get(), 0, STACK_LIMIT]
}

pub(super) fn current() -> usize {
    CURRENT.get()
}

/// Registers a thread that will continue after the call of `clone`.
///
/// # Safety
/// The arguments must be valid for `clone`, and the context must be that of its signal.
pub(super) unsafe fn create(
    index: usize,
    &[_, stack, _, id_address, storage, _]: &[u64; 6],
    context: &Context,
) {
    let thread = &TABLE[index];
    // SAFETY: the stack belongs to the new thread.
    thread.stack_pointer.set(unsafe { processor::prepare_thread(stack, context) });
    thread.storage.set(storage);
    thread.id_address.set(id_address);
    if user_program::is_running() {
        prepare_signal_stack(thread);
    }
}

/// Marks the current thread as ended. No other thread runs before its `exit` has reached the driver.
pub(super) fn clear_id() {
    // SAFETY: the address is null, or `clone` was given it for this purpose.
    if let Some(id) = unsafe { (TABLE[current()].id_address.get() as *mut u32).as_mut() } {
        *id = 0;
    }
}

/// Continues another thread, and returns when some thread switches back.
pub(super) fn switch_to(index: usize) {
    let previous = CURRENT.replace(index);
    use_storage_of(index);
    if user_program::is_running() {
        let states = [index, previous].map(|index| TABLE[index].signal_stack_state.as_ptr() as u64);
        // SAFETY: both pointers are those of a `stack_t`.
        unsafe { system_call(linux::SIGALTSTACK, states) };
    }
    // SAFETY: the driver names only threads that were created and have not ended.
    unsafe { switch_stack(TABLE[previous].stack_pointer.as_ptr(), TABLE[index].stack_pointer.get()) };
}

pub(super) fn use_storage_of(index: usize) {
    let base = TABLE[index].storage.get();
    if base != storage() {
        // SAFETY: the C library has prepared this storage, and the library itself has no thread-local variables.
        unsafe { processor::set_storage(base) };
    }
}
