//! Decides when a thread of a user's program loses the processor, and how late its timers fire.
//!
//! A seed should fail in the same way after one more print, in another folder, or without compiled modules. These change
//! the number of calls, so only calls on the network use random numbers and virtual time, until a thread spins.

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use xxhash_rust::xxh3::xxh3_64;

use super::Kernel;
use super::call::Call;
use super::call_trace::path_argument;
use super::descriptors::Object;
use crate::linux::processor::abi;

/// One in this many counted calls ends the time slice of its thread. With a fixed count, a loop could always be stopped
/// while it holds the same lock.
const CALLS_PER_SLICE: u32 = 64;
/// The price of a slice. It rises by the step with each further one that the thread uses up without waiting.
const SLICE_NS: u64 = 64_000;
const SLICE_STEP_NS: u64 = 1000;
const LONGEST_SLICE_NS: u64 = 10_000_000;
/// A thread that makes more calls without waiting, apart from those on files, may be polling until another one has run.
const FREE_CALLS_OF_THREAD: u64 = 512;
/// After this many calls of any kind without a moment at which all threads wait, each is counted.
const FREE_CALLS: u64 = 100_000;
/// After this many calls of `epoll_wait` in a row with a timeout of 0, each waits. A program polls in this way between
/// pieces of real work, where long waits would cause false timeouts.
const FREE_BUSY_POLLS: u64 = 128;
const BUSY_POLL_NS: u64 = 20_000;
/// Timers fire between one and two times this late, as on Linux. Shorter ones are exact.
const TIMER_SLACK_NS: u64 = 50_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Subject {
    Network,
    /// Files and output.
    File,
    Other,
}

#[derive(Clone)]
pub(super) struct Pacing {
    seed: u64,
    for_network: ChaCha8Rng,
    for_spinning: ChaCha8Rng,
    calls: u64,
}

#[derive(Clone, Default)]
pub(super) struct ThreadPace {
    /// Both since the thread last waited.
    calls: u64,
    slices: u64,
    busy_polls: u64,
    last_deadline_ns: u64,
    expired_timers: u64,
}

impl ThreadPace {
    pub(super) fn note_poll(&mut self, is_busy: bool) {
        self.busy_polls = if is_busy { self.busy_polls + 1 } else { 0 };
    }

    pub(super) fn busy_poll_ns(&self) -> u64 {
        if self.busy_polls > FREE_BUSY_POLLS { BUSY_POLL_NS } else { 0 }
    }

    pub(super) fn note_wait(&mut self) {
        (self.calls, self.slices) = (0, 0);
    }
}

impl Pacing {
    pub(super) fn new(seed: u64) -> Self {
        let [for_network, for_spinning] = [1, 2].map(|stream| {
            let mut random = ChaCha8Rng::seed_from_u64(seed);
            random.set_stream(stream);
            random
        });
        Self { seed, for_network, for_spinning, calls: 0 }
    }

    pub(super) fn note_that_all_wait(&mut self) {
        self.calls = 0;
    }

    /// The time in ns for which a thread loses the processor before its call, if it does.
    pub(super) fn pick_delay(&mut self, thread: &mut ThreadPace, subject: Subject) -> Option<u64> {
        self.calls += 1;
        thread.calls += u64::from(subject != Subject::File);
        let random = match subject {
            Subject::Network => &mut self.for_network,
            Subject::Other if thread.calls > FREE_CALLS_OF_THREAD => &mut self.for_spinning,
            _ if self.calls > FREE_CALLS => &mut self.for_spinning,
            _ => return None,
        };
        random.next_u32().is_multiple_of(CALLS_PER_SLICE).then(|| {
            thread.slices += 1;
            (SLICE_NS + thread.slices * SLICE_STEP_NS).min(LONGEST_SLICE_NS)
        })
    }

    /// A wait that ends early, as when a helper thread wakes the event loop, does not change the slack of later ones.
    pub(super) fn pick_deadline(&self, id: i32, thread: &mut ThreadPace, now: u64, timeout_ns: u64) -> u64 {
        if timeout_ns < TIMER_SLACK_NS {
            return now + timeout_ns;
        }
        thread.expired_timers += u64::from(thread.last_deadline_ns <= now);
        let hash =
            xxh3_64([self.seed, id as u64, thread.expired_timers].map(u64::to_le_bytes).as_flattened());
        thread.last_deadline_ns = (now + TIMER_SLACK_NS + hash % TIMER_SLACK_NS).saturating_add(timeout_ns);
        thread.last_deadline_ns
    }
}

impl Kernel {
    /// Whether the other threads run before a call. An event loop polls until the garbage collector's have done their part.
    pub(super) fn yields_before(&self, call: &Call<'_>) -> bool {
        self.is_user_program()
            && matches!(call.number, abi::SYS_epoll_wait | libc::SYS_epoll_pwait)
            && call.int(3) == 0
    }

    pub(super) fn is_remote(&self, descriptor: i32) -> bool {
        self.handle(descriptor).is_ok_and(|handle| self.remote_connection(handle).is_some())
    }

    // The constants of `libc` have the names of the calls.
    #[allow(non_upper_case_globals)]
    pub(super) fn subject_of(&self, call: &Call<'_>) -> Subject {
        use libc::*;
        match call.number {
            SYS_read | SYS_write | SYS_recvfrom | SYS_sendto => {
                match self.handle(call.int(0)).map(|handle| &self.open_files[handle].object) {
                    Ok(Object::File(_) | Object::Pseudo(_) | Object::Log | Object::ErrorLog) => Subject::File,
                    _ if self.is_remote(call.int(0)) => Subject::Network,
                    _ => Subject::Other,
                }
            }
            SYS_close | SYS_fstat | SYS_statx | SYS_lseek | SYS_pread64 | SYS_pwrite64 | SYS_getdents64
            | SYS_getcwd | SYS_ioctl | SYS_fcntl | SYS_faccessat2 => Subject::File,
            number if path_argument(number).is_some() => Subject::File,
            _ => Subject::Other,
        }
    }
}
