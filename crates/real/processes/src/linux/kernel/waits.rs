//! Clocks, sleeps and futexes.

use super::Kernel;
use super::call::{Blocker, Call, CallResult, SECOND_NS, Stop, fail, field, timespec_ns, word};

impl Kernel {
    /// The clocks of processor time show the monotonic time, so that a loop which waits for them ends.
    fn read_clock(&self, clock: i32) -> u64 {
        let is_wall = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE);
        if is_wall { self.clock.wall_ns as u64 } else { self.now() }
    }

    pub(super) fn clock_gettime(&mut self, clock: i32, address: u64) -> CallResult {
        // Negative numbers are the clocks of threads and processes.
        if clock > libc::CLOCK_TAI {
            return fail(libc::EINVAL);
        }
        let ns = self.read_clock(clock);
        self.stores.put_words(address, [ns / SECOND_NS, ns % SECOND_NS]);
        Ok(0)
    }

    pub(super) fn gettimeofday(&mut self, address: u64, zone: u64) -> CallResult {
        let ns = self.read_clock(libc::CLOCK_REALTIME);
        self.stores.put_words(address, [ns / SECOND_NS, ns % SECOND_NS / 1000]);
        self.stores.put_words(zone, [0]);
        Ok(0)
    }

    pub(super) fn time(&mut self, address: u64) -> CallResult {
        let seconds = self.read_clock(libc::CLOCK_REALTIME) / SECOND_NS;
        self.stores.put_words(address, [seconds]);
        Ok(seconds as i64)
    }

    pub(super) fn sleep(&mut self, blocker: Blocker, duration_ns: Option<u64>) -> CallResult {
        self.block_for(blocker, duration_ns).map(|()| 0)
    }

    /// Sleeps until a clock that shows `start_ns` now shows `time`.
    pub(super) fn nanosleep(&mut self, time: &[u8], start_ns: u64) -> CallResult {
        if (word(time, 0) as i64) < 0 || word(time, 1) >= SECOND_NS {
            return fail(libc::EINVAL);
        }
        self.sleep(Blocker::Sleep, timespec_ns(time).map(|end| end.saturating_sub(start_ns)))
    }

    pub(super) fn clock_nanosleep(&mut self, call: &Call<'_>) -> CallResult {
        let start = if call.int(1) & libc::TIMER_ABSTIME == 0 { 0 } else { self.read_clock(call.int(0)) };
        self.nanosleep(call.inputs[0], start)
    }

    pub(super) fn store_remaining_sleep(&mut self, call: &Call<'_>, deadline: u64) {
        let address = match call.number {
            libc::SYS_nanosleep => call.arguments[1],
            libc::SYS_clock_nanosleep => call.arguments[3],
            _ => 0,
        };
        let ns = deadline.saturating_sub(self.now());
        self.stores.put_words(address, [ns / SECOND_NS, ns % SECOND_NS]);
    }

    /// Waiting is never executed again: the scheduler ends it.
    pub(super) fn futex(&mut self, call: &Call<'_>) -> CallResult {
        let slot = self.threads.current().slot;
        let address = call.arguments[0];
        let start = match call.int(1) & !libc::FUTEX_PRIVATE_FLAG {
            libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
                return Ok(self.threads.wake_futex(slot, address, call.int(2) as usize) as i64);
            }
            libc::FUTEX_WAIT => 0,
            libc::FUTEX_WAIT_BITSET => self.now(),
            operation if operation == libc::FUTEX_WAIT_BITSET | libc::FUTEX_CLOCK_REALTIME => {
                self.read_clock(libc::CLOCK_REALTIME)
            }
            operation => return Err(Stop::unsimulated(format!("futex (operation {operation})"))),
        };
        if i32::from_ne_bytes(field(call.inputs[0], 0)) != call.int(2) {
            return fail(libc::EAGAIN);
        }
        let blocker = self.threads.futex_blocker(address);
        self.block_for(blocker, timespec_ns(call.inputs[1]).map(|end| end.saturating_sub(start)))?;
        fail(libc::ETIMEDOUT)
    }
}

/// Whether the timeout of a call is a time of day.
pub(super) fn waits_for_wall_clock(call: &Call<'_>) -> bool {
    match call.number {
        libc::SYS_futex => call.int(1) & libc::FUTEX_CLOCK_REALTIME != 0,
        libc::SYS_clock_nanosleep => {
            call.int(0) == libc::CLOCK_REALTIME && call.int(1) & libc::TIMER_ABSTIME != 0
        }
        _ => false,
    }
}
