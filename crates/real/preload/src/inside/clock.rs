//! Reads the virtual clocks, and lets virtual time pass in loops that never block.
//!
//! Computing takes no virtual time, so a loop that waits for the clock would never end. Real processor time differs
//! from run to run; the number of clock reads does not. The main thread is therefore charged for them in two ways:
//!
//! * Each batch of reads within one iteration of the event loop costs about as much as the commands that make them.
//! * A series of monotonic reads from the same stack frame is a loop that watches its time limit, as a script does.
//!
//! Both prices rise as the loop continues, so that an endless loop reaches any time limit quickly.
//!
//! A user's program reads clocks in loops that do real work, where those prices would cause false timeouts. Each of its
//! reads instead shows a slightly later time than the last, and the thread waits whenever that has added up.

use super::baton::with_mailbox;
use super::{Global, forward, queries, threads, user_program};
use crate::channel::request;

const BATCH: u64 = 4096;
const FIRST_BATCH_NS: u64 = 1_000_000;
const FREE_REPEATS: u64 = 32;
/// Each further repeat costs this much more than the one before.
const REPEAT_STEP_NS: u64 = 8_000;
const HIGHEST_PRICE_NS: u64 = 50_000_000;

/// Two reads of the wall clock differ by at least this, which a `double` with the seconds since 1970 can still show.
const TICK_NS: u64 = 250;
/// Runtimes read the monotonic clock whenever they compile or collect garbage, which one more print changes. So such a read
/// takes only 1 ns, until the process has had to wait this many times in a row.
const WAITS_WITH_SHORT_TICKS: u64 = 2;
/// The most that its clocks are ahead. No message is that fast, so times on different hosts keep their order.
const LONGEST_LEAD_NS: u64 = 16_000;
/// After this many waits in a row, each is longer by [`LONGEST_LEAD_NS`].
const WAITS_PER_STEP: u64 = 512;

/// The monotonic time that a user's program has seen last.
static LAST_SHOWN_NS: Global<u64> = Global::new(0);
static WAITS_IN_A_ROW: Global<u64> = Global::new(0);
static READS: Global<u64> = Global::new(0);
static REPEATS: Global<u64> = Global::new(0);
static LAST_FRAME: Global<usize> = Global::new(0);

pub(super) const REALTIME: i32 = 0;
pub(super) const MONOTONIC: i32 = 1;
const MONOTONIC_RAW: i32 = 4;
const REALTIME_COARSE: i32 = 5;
const MONOTONIC_COARSE: i32 = 6;
const BOOTTIME: i32 = 7;

/// The time of a clock in ns; `None` for clocks that the driver answers. `frame` is an address on the caller's stack.
pub(super) fn read(clock: i32, frame: usize) -> Option<i64> {
    let is_wall = matches!(clock, REALTIME | REALTIME_COARSE);
    let mut lead_ns = 0;
    match clock {
        REALTIME | MONOTONIC | MONOTONIC_RAW | BOOTTIME | REALTIME_COARSE | MONOTONIC_COARSE
            if user_program::is_running() =>
        {
            lead_ns = tick(is_wall)
        }
        REALTIME => charge(None),
        MONOTONIC | MONOTONIC_RAW | BOOTTIME => charge(Some(frame)),
        // The allocator reads the coarse clock, at moments that depend on addresses and on queries.
        REALTIME_COARSE | MONOTONIC_COARSE => {}
        _ => return None,
    }
    Some(
        with_mailbox(|mailbox| if is_wall { mailbox.wall_ns } else { mailbox.monotonic_ns as i64 })
            + lead_ns as i64,
    )
}

/// Advances the clocks of a user's program, and returns how far they are ahead of virtual time.
fn tick(is_wall: bool) -> u64 {
    let now = || with_mailbox(|mailbox| mailbox.monotonic_ns);
    if LAST_SHOWN_NS.get() < now() {
        WAITS_IN_A_ROW.set(0);
    } else if LAST_SHOWN_NS.get() - now() >= LONGEST_LEAD_NS {
        let waits = WAITS_IN_A_ROW.get() + 1;
        forward::request(
            request::COMPUTE,
            (LONGEST_LEAD_NS * (1 + waits / WAITS_PER_STEP)).min(HIGHEST_PRICE_NS),
        );
        WAITS_IN_A_ROW.set(waits);
    }
    let tick_ns = if is_wall || WAITS_IN_A_ROW.get() >= WAITS_WITH_SHORT_TICKS { TICK_NS } else { 1 };
    LAST_SHOWN_NS.set(now().max(LAST_SHOWN_NS.get() + tick_ns));
    LAST_SHOWN_NS.get() - now()
}

/// Resets the prices, because the thread is about to wait.
pub(super) fn end_iteration() {
    READS.set(0);
    end_series();
}

/// Ends a series of reads, because the thread has done something else.
pub(super) fn end_series() {
    LAST_FRAME.set(0);
}

fn charge(frame: Option<usize>) {
    if threads::current() != threads::MAIN || queries::is_running() {
        return;
    }
    let is_repeat = frame == Some(LAST_FRAME.replace(frame.unwrap_or(0)));
    REPEATS.set(if is_repeat { REPEATS.get() + 1 } else { 0 });
    READS.set(READS.get() + 1);
    let mut price = REPEATS.get().saturating_sub(FREE_REPEATS) * REPEAT_STEP_NS;
    if READS.get().is_multiple_of(BATCH) {
        price += FIRST_BATCH_NS + READS.get() / BATCH * FIRST_BATCH_NS / 8;
    }
    if price > 0 {
        forward::request(request::COMPUTE, price.min(HIGHEST_PRICE_NS));
    }
}
