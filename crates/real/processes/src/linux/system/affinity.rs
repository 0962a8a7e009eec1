//! Keeps a thread and the servers that it runs on one core.
//!
//! Waking a process on another core takes several times as long as an iteration of its event loop. The core is not
//! chosen here: the thread is released at intervals, and is pinned again wherever Linux has woken it. Several threads or
//! several instances of rcsim thus spread over the cores without knowing of each other.
//!
//! Both sides also use the policy SCHED_BATCH, under which a woken task does not preempt the one that woke it. That one
//! is about to sleep, and would otherwise need another turn on the core just for that.

use std::cell::RefCell;
use std::mem::zeroed;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Weak};

use libc::{SCHED_BATCH, SCHED_OTHER, cpu_set_t};
use rcsim_preload::channel::SLOTS;

use super::family::ProcessId;

/// The number of round trips between two releases of a thread.
const RELEASE_INTERVAL: u32 = 8192;

/// The cores of one server's processes.
#[derive(Debug)]
pub(super) struct Placement {
    cores: [Option<usize>; SLOTS],
    /// Keeps the thread that ran the server last pinned.
    pin: Option<Arc<Pin>>,
}

impl Default for Placement {
    fn default() -> Self {
        Self { cores: [None; SLOTS], pin: None }
    }
}

impl Placement {
    /// Pins the calling thread, and moves a process to the same core. If Linux refuses, the run is merely slower.
    pub(super) fn share_core_with(&mut self, slot: usize, process_id: ProcessId) {
        // The thread-local variable is gone while the thread ends.
        let core = THREAD.try_with(|thread| thread.borrow_mut().choose_core(&mut self.pin)).ok().flatten();
        let Some(core) = core.filter(|&core| self.cores[slot] != Some(core)) else {
            return;
        };
        set_affinity(process_id.get(), &only(core));
        if self.cores[slot].replace(core).is_none() {
            change_policy(process_id.get(), SCHED_OTHER, SCHED_BATCH);
        }
    }

    /// Lets go of the thread, because the processes will rest.
    pub(super) fn release_thread(&mut self) {
        self.pin = None;
    }

    /// Notes that the process in a slot has ended.
    pub(super) fn forget(&mut self, slot: usize) {
        self.cores[slot] = None;
    }
}

/// Restores the affinity and the policy of a thread when the last server that it has run is dropped.
#[derive(Debug)]
struct Pin {
    /// 0 after the thread has ended.
    thread_id: AtomicI32,
    original: cpu_set_t,
    has_changed_policy: bool,
}

impl Drop for Pin {
    fn drop(&mut self) {
        let id = *self.thread_id.get_mut();
        if id != 0 {
            set_affinity(id, &self.original);
            if self.has_changed_policy {
                change_policy(id, SCHED_BATCH, SCHED_OTHER);
            }
        }
    }
}

#[derive(Default)]
struct Thread {
    pin: Weak<Pin>,
    core: Option<usize>,
    round_trips: u32,
}

thread_local! {
    static THREAD: RefCell<Thread> = RefCell::default();
}

impl Thread {
    /// The core for the next round trip. `held` becomes the pin of this thread.
    fn choose_core(&mut self, held: &mut Option<Arc<Pin>>) -> Option<usize> {
        if held.as_ref().is_none_or(|held| Arc::as_ptr(held) != self.pin.as_ptr()) {
            *held = self.pin.upgrade().or_else(|| self.create_pin());
        }
        let pin = held.as_ref()?;
        self.round_trips = self.round_trips.wrapping_add(1);
        if self.core.is_none() {
            // SAFETY: the call has no arguments.
            self.core = usize::try_from(unsafe { libc::sched_getcpu() }).ok();
            set_affinity(0, &only(self.core?));
        } else if self.round_trips.is_multiple_of(RELEASE_INTERVAL) {
            set_affinity(0, &pin.original);
            return self.core.take();
        }
        self.core
    }

    fn create_pin(&mut self) -> Option<Arc<Pin>> {
        // SAFETY: zeros are an empty set, and the size is that of the set. `gettid` has no arguments.
        let (original, thread_id) = unsafe {
            let mut set: cpu_set_t = zeroed();
            let is_known = libc::sched_getaffinity(0, size_of::<cpu_set_t>(), &raw mut set) == 0;
            (is_known.then_some(set)?, libc::syscall(libc::SYS_gettid) as i32)
        };
        let has_changed_policy = change_policy(0, SCHED_OTHER, SCHED_BATCH);
        let pin = Arc::new(Pin { thread_id: thread_id.into(), original, has_changed_policy });
        (self.pin, self.core) = (Arc::downgrade(&pin), None);
        Some(pin)
    }
}

impl Drop for Thread {
    fn drop(&mut self) {
        if let Some(pin) = self.pin.upgrade() {
            pin.thread_id.store(0, Ordering::Relaxed);
        }
    }
}

fn only(core: usize) -> cpu_set_t {
    // SAFETY: zeros are an empty set, and `CPU_SET` checks its index.
    unsafe {
        let mut set = zeroed();
        libc::CPU_SET(core, &mut set);
        set
    }
}

fn set_affinity(id: i32, set: &cpu_set_t) {
    // SAFETY: the size is that of the set.
    unsafe { libc::sched_setaffinity(id, size_of::<cpu_set_t>(), set) };
}

/// Replaces one scheduling policy with another, and returns whether the task had the first and now has the second.
fn change_policy(id: i32, from: i32, to: i32) -> bool {
    let parameters = libc::sched_param { sched_priority: 0 };
    // SAFETY: the pointer is valid.
    unsafe {
        libc::sched_getscheduler(id) == from && libc::sched_setscheduler(id, to, &raw const parameters) == 0
    }
}
