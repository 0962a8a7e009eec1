//! The process's end of the channel: access to the mailbox, and passing the baton.

use core::ptr::null_mut;
use core::sync::atomic::Ordering;

use super::Global;
use super::linux::{self, system_call};
use crate::channel::{BATON, Batons, CHANNEL_DESCRIPTOR, Channel, Mailbox, query};

/// CLONE_PARENT, CLONE_PARENT_SETTID and SIGCHLD. The child becomes a child of the driver, which can thus check its ID,
/// and reap it even after the server has been killed.
pub(super) const FORK_FLAGS: u64 = 0x8000 | 0x10_0000 | 17;

static CHANNEL: Global<*mut Channel> = Global::new(null_mut());
static SLOT: Global<usize> = Global::new(0);
static IS_LENT: Global<bool> = Global::new(false);
static DRIVER_ID: Global<u64> = Global::new(0);

/// Maps the channel. A new server holds the baton.
pub(super) fn connect() {
    const READ_AND_WRITE: u64 = 3;
    const MAP_SHARED: u64 = 1;
    let arguments = [0, size_of::<Channel>() as u64, READ_AND_WRITE, MAP_SHARED, CHANNEL_DESCRIPTOR as u64];
    // SAFETY: the kernel chooses a free address.
    let address = unsafe { system_call(linux::MMAP, arguments) };
    if address < 0 {
        linux::fail(super::memory::NO_MEMORY);
    }
    CHANNEL.set(address as *mut Channel);
    SLOT.set(with_mailbox(|mailbox| mailbox.setup.slot));
    DRIVER_ID.set(with_mailbox(|mailbox| mailbox.setup.driver_id));
}

/// Leaves the simulation: from now on, all calls go to Linux.
pub(super) fn disconnect() {
    CHANNEL.set(null_mut());
}

pub(super) fn is_connected() -> bool {
    !CHANNEL.get().is_null()
}

/// Lends the mailbox.
///
/// # Panics
/// `action` passes the baton, or calls this function.
pub(super) fn with_mailbox<T>(action: impl FnOnce(&mut Mailbox) -> T) -> T {
    assert!(!IS_LENT.replace(true), "the mailbox is lent twice");
    // SAFETY: the channel stays mapped, and the others leave it alone while this process holds the baton. Code of this
    // process runs only then, unless the server has overwritten a futex word. `IS_LENT` excludes a second reference.
    let result = action(unsafe { &mut (*CHANNEL.get()).mailbox });
    IS_LENT.set(false);
    result
}

/// Takes the mailbox from an action that a real signal has interrupted, as after an invalid pointer in a call.
///
/// # Safety
/// If there is such an action, the process must be about to crash or to be ended.
pub(super) unsafe fn reclaim_mailbox() {
    IS_LENT.set(false);
}

fn batons() -> &'static Batons {
    // SAFETY: the channel stays mapped, and this part of it consists of atomics.
    unsafe { &(*CHANNEL.get()).batons }
}

/// Passes the baton to the driver, and waits until it comes back.
pub(super) fn pass() {
    wake_driver();
    wait();
}

fn wake_driver() {
    const FUTEX_WAKE: u64 = 1;
    assert!(!IS_LENT.get(), "the baton is passed while the mailbox is lent");
    let word = &batons().driver;
    word.store(BATON, Ordering::Release);
    // SAFETY: the address is that of a futex word.
    unsafe { system_call(linux::FUTEX, [word.as_ptr() as u64, FUTEX_WAKE, 1]) };
}

fn wait() {
    const FUTEX_WAIT: u64 = 0;
    let word = &batons().processes[SLOT.get()];
    loop {
        while word.swap(0, Ordering::Acquire) != BATON {
            // SAFETY: the address is that of a futex word.
            unsafe { system_call(linux::FUTEX, [word.as_ptr() as u64, FUTEX_WAIT, 0]) };
        }
        if with_mailbox(|mailbox| mailbox.order.query) != query::BRANCH {
            return;
        }
        if !super::branch::fork(&batons().claimed_ids[query::SNAPSHOT_SLOT]) {
            wake_driver();
        }
    }
}

/// Forks into a free slot. Returns `false` in the parent, and `true` in the child once that has got the baton.
pub(super) fn fork(slot: usize) -> bool {
    let real_id = batons().claimed_ids[slot].as_ptr() as u64;
    // SAFETY: the child gets a copy of the memory, and Linux writes its ID to an atomic.
    let result = unsafe { system_call(linux::CLONE, [FORK_FLAGS, 0, real_id]) };
    if result < 0 {
        linux::fail(
            "the machine refuses it a fork; raise `ulimit -u` or the container's limit of processes, free some memory, or \
             use fewer --jobs",
        );
    }
    if result == 0 {
        SLOT.set(slot);
        die_with_driver();
        wait();
    }
    result == 0
}

pub(super) fn die_with_driver() {
    const SIGKILL: u64 = 9;
    linux::set_attribute(linux::PR_SET_PDEATHSIG, SIGKILL);
    // SAFETY: the call has no arguments.
    if unsafe { system_call(linux::GETPPID, []) } as u64 != DRIVER_ID.get() {
        linux::fail("rcsim has ended");
    }
}
