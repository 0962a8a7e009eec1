//! Keeps the real clock and the real network from the threads of a case, and the network from all threads that they start.

#[cfg(all(
    feature = "isolation",
    target_os = "linux",
    target_env = "gnu",
    target_pointer_width = "64",
    not(target_feature = "crt-static")
))]
#[expect(unsafe_code, reason = "it defines functions of libc")]
mod hooks;

use std::cell::{Cell, RefCell};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::time::UNIX_EPOCH;

use crate::problem::Problem;
use crate::trial::not_judged;

thread_local! {
    /// It has no destructor, so even an allocator may reach it through the clock.
    static ACCESS: Cell<Access> = const { Cell::new(Access::Machine) };
    static ISOLATION: RefCell<Option<Arc<Isolation>>> = const { RefCell::new(None) };
}

/// What a thread sees of the machine.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    /// The real clock and the real network.
    Machine,
    /// Only the real clock, for a thread that the user's code has started. Virtual time does not wait for such a thread,
    /// and the kernel compares the deadlines of its waits with the real clock.
    #[allow(dead_code, reason = "only the hooks notice a new thread, and not every build has them")]
    Clock,
    /// Neither of them.
    Nothing,
}

/// What the threads of one case see in place of the machine.
#[derive(Default)]
#[allow(dead_code, reason = "only the hooks read the clock, and not every build has them")]
pub(crate) struct Isolation {
    start_unix_ns: i64,
    /// The real monotonic clock at its first reading, so that an `Instant` from before the case stays in the past.
    start_monotonic_ns: OnceLock<i64>,
    elapsed_ns: AtomicU64,
    /// How often the clock was read since it last moved.
    readings: AtomicU32,
    /// The first real address or name that was asked for.
    refused: OnceLock<String>,
}

/// While it lives, the thread sees the machine. The driver of server binaries needs that.
pub(crate) struct Suspension {
    earlier: Access,
}

impl Isolation {
    pub(crate) fn new(start_unix_ms: i64) -> Arc<Isolation> {
        Arc::new(Isolation { start_unix_ns: start_unix_ms * 1_000_000, ..Isolation::default() })
    }

    pub(crate) fn isolate_thread(self: &Arc<Isolation>) {
        ISOLATION.set(Some(Arc::clone(self)));
        set_isolated(true);
    }

    pub(crate) fn advance_to(&self, elapsed_ns: u64) {
        if self.elapsed_ns.fetch_max(elapsed_ns, Relaxed) < elapsed_ns {
            self.readings.store(0, Relaxed);
        }
    }

    pub(crate) fn check(&self) -> Result<(), Problem> {
        let Some(address) = self.refused.get() else { return Ok(()) };
        Err(not_judged(format_args!(
            "the code tried to reach {address} on the real network, which rcsim refused; give it a connection of \
             `rcsim_tokio`, or run an ordinary test with `rcsim test --` as cargo's runner"
        )))
    }
}

impl Suspension {
    pub(crate) fn begin() -> Suspension {
        Suspension { earlier: ACCESS.replace(Access::Machine) }
    }
}

impl Drop for Suspension {
    fn drop(&mut self) {
        ACCESS.set(self.earlier);
    }
}

pub(crate) fn set_isolated(is_isolated: bool) {
    ACCESS.set(if is_isolated { Access::Nothing } else { Access::Machine });
}

/// What a report has to admit if this build lacks the hooks, or the linker has passed them over.
pub(crate) fn caveat() -> Option<&'static str> {
    let probe = || {
        Isolation::new(0).isolate_thread();
        UNIX_EPOCH.elapsed().is_ok_and(|it| it.is_zero())
    };
    let works = std::thread::scope(|scope| scope.spawn(probe).join().unwrap_or(false));
    (!works).then_some(
        "`std::time` and sockets were real, so code that uses them is not judged; \
         that needs the feature `isolation`, on 64-bit Linux with a shared glibc",
    )
}
