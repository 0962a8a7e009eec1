//! Notices a server whose threads wait for each other forever.
//!
//! Such a server uses no processor time, so the watchdog of the real process does not see it.

use rcsim_preload::channel::request;
use rcsim_process_api::{Exit, Task};

use super::Kernel;
use super::call::{Blocker, Call};

/// A main thread that sleeps this often in a row, and for [`POLLING_NS`], polls a variable that nobody will change. A
/// delay after each key stays far below it, because the keys fill a buffer that is then written or read.
const POLLING_SLEEPS: u32 = 10_000;
const POLLING_NS: u64 = 10_000_000_000;

/// The sleeps of the main thread since any thread of the server last made another call.
#[derive(Clone, Default)]
pub(super) struct SleepsInARow {
    count: u32,
    since_ns: u64,
}

impl Kernel {
    /// Notes a call of the current thread.
    pub(super) fn count_sleeps(&mut self, call: &Call<'_>) {
        let thread = self.threads.current();
        match (thread.task(), call.number) {
            // The allocator's calls depend on the heap, which queries change.
            _ if thread.is_allocator() => {}
            (Task::Child, _) | (_, request::COMPUTE) => {}
            (Task::MainThread, libc::SYS_nanosleep | libc::SYS_clock_nanosleep) => {
                self.sleeps.count = self.sleeps.count.saturating_add(1);
            }
            _ => self.sleeps = SleepsInARow { count: 0, since_ns: self.now() },
        }
    }

    /// Ends the server if no thread can ever wake its main thread. No thread may be ready to run.
    pub(in crate::linux) fn end_if_deadlocked(&mut self) {
        // A user's program may wait for a signal or a child in this way.
        if !self.is_user_program() && self.is_deadlocked() {
            self.end_process(0, Exit::Deadlocked);
        }
    }

    fn is_deadlocked(&self) -> bool {
        let is_polling =
            self.sleeps.count >= POLLING_SLEEPS && self.now() - self.sleeps.since_ns >= POLLING_NS;
        let mut threads = self.threads.iter().filter(|it| it.task() != Task::Child).peekable();
        threads.peek().is_some()
            && threads.all(|thread| match thread.blocker() {
                Some((Blocker::Futex(..), until)) => until.is_none() || thread.is_allocator(),
                Some((Blocker::Sleep, _)) => is_polling && thread.task() == Task::MainThread,
                _ => false,
            })
    }
}
