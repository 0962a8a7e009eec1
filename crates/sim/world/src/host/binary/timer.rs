//! The clocks of a binary, and the wakeups at which its timeouts expire.
//!
//! Rules: LP-7. Idle real servers tick every 100.14 to 101.14 ms. The binary itself rounds its sleep up to whole ms,
//! which causes most of this jitter; the host adds only the lateness of the kernel.

use rcsim_engine::Span;
use rcsim_process_api::Clock;

use crate::event::{BinaryWakeup, Wakeup};
use crate::host::HostContext;

/// CLOCK_MONOTONIC at virtual time 0. A real machine has been up for a while when a server starts.
const INITIAL_UPTIME: Span = Span::from_secs(3_600);
/// Sleeps of this length or more end late. Shorter sleeps stand for work, such as an event loop iteration.
const LONG_SLEEP: Span = Span::from_millis(1);
/// The least that a long sleep ends late.
const LATENESS_MIN: Span = Span::from_micros(100);
/// The most that a long sleep ends late.
const LATENESS_MAX: Span = Span::from_micros(200);

/// The next timeout of a binary. All times are readings of the binary's monotonic clock.
#[derive(Clone, Debug)]
pub(super) struct Timer {
    /// The monotonic clock at virtual time 0.
    uptime: Span,
    deadline_ns: Option<u64>,
    /// The times of the wakeups in the event queue, the latest first. The deadline moves a little with every input, and
    /// wakeups cannot be cancelled, so a new wakeup is scheduled only if all of these come too late.
    wakeups_ns: Vec<u64>,
}

impl Default for Timer {
    fn default() -> Timer {
        Timer { uptime: INITIAL_UPTIME, deadline_ns: None, wakeups_ns: Vec::new() }
    }
}

impl Timer {
    /// Reads both clocks. Clock faults affect only the wall clock, as they do for the model.
    pub(super) fn read_clocks(&self, cx: &HostContext<'_>) -> Clock {
        Clock { monotonic_ns: self.monotonic_ns(cx), wall_ns: cx.machine.clock.wall_ns(cx.now()) }
    }

    /// Replaces the deadline, and makes sure that a wakeup comes in time for it.
    pub(super) fn set_deadline(&mut self, deadline_ns: Option<u64>, cx: &mut HostContext<'_>) {
        self.deadline_ns = deadline_ns;
        let Some(deadline_ns) = deadline_ns else { return };
        let now_ns = self.monotonic_ns(cx);
        let sleep = Span(deadline_ns.saturating_sub(now_ns));
        let is_long = sleep >= LONG_SLEEP;
        let latest_ns = deadline_ns.saturating_add(if is_long { LATENESS_MAX.0 } else { 0 });
        if self.wakeups_ns.last().is_some_and(|next_ns| *next_ns <= latest_ns) {
            return;
        }
        let lateness_ns = match is_long {
            true => cx.machine.timer_jitter.between(LATENESS_MIN.0, LATENESS_MAX.0),
            false => 0,
        };
        let delay = sleep + Span(lateness_ns);
        self.wakeups_ns.push(now_ns.saturating_add(delay.0));
        cx.wake_after(delay, Wakeup::Binary(BinaryWakeup::Timer));
    }

    /// Handles a wakeup, and returns whether the deadline has passed. If not, another wakeup is scheduled.
    pub(super) fn has_expired_at_wakeup(&mut self, cx: &mut HostContext<'_>) -> bool {
        self.wakeups_ns.pop();
        let has_expired = self.deadline_ns.is_some_and(|deadline_ns| deadline_ns <= self.monotonic_ns(cx));
        if !has_expired {
            self.set_deadline(self.deadline_ns, cx);
        }
        has_expired
    }

    /// Keeps the monotonic clock running when virtual time is moved back by `by`.
    pub(super) fn shift_time_back(&mut self, by: Span) {
        self.uptime += by;
    }

    fn monotonic_ns(&self, cx: &HostContext<'_>) -> u64 {
        (cx.now() + self.uptime).0
    }
}
