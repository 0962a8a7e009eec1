//! The periodic timer of a process (serverCron), and its jitter.
//!
//! Rules: LP-7, LK-9.

use rcsim_engine::Span;
use rcsim_node::{Input, Node};

use super::ModelProcess;
use crate::event::Wakeup;
use crate::host::HostContext;

/// The least that a serverCron tick is late, in µs: the duration of the event loop iteration itself.
const JITTER_MIN_US: u64 = 150;
/// The most that a serverCron tick is late, in µs: the event loop rounds its sleep up to whole ms. Idle real servers
/// tick every 100.14 to 101.14 ms, evenly distributed (traced in clusters of 12 and 48 nodes, 550 ticks each).
const JITTER_MAX_US: u64 = 1_150;

impl ModelProcess {
    /// Runs serverCron now, or marks it as due if the process is blocked, busy or paused.
    #[inline(always)]
    pub(super) fn on_cron_due(&mut self, cx: &mut HostContext<'_>) {
        if self.is_idle(cx) && !self.watches_link_queues() && cx.io.allows_fast_paths() {
            self.run_loop_iteration_for_input(cx, Node::handle_cron);
            self.schedule_next_cron(cx);
        } else if self.try_start_reading(cx) {
            self.run_cron(cx);
        } else {
            self.is_cron_due = true;
            return;
        }
        if !self.console_input.is_empty() {
            self.read_console_input(cx);
        }
    }

    /// Runs serverCron and schedules its next tick.
    #[inline(never)]
    pub(super) fn run_cron(&mut self, cx: &mut HostContext<'_>) {
        let watches_links = self.watches_link_queues();
        if watches_links {
            self.measure_link_queues(cx);
        }
        self.handle_new_input(Input::Cron, cx);
        if watches_links {
            // The cron may have closed a link, which frees its messages.
            self.node.charge_link_memory();
        }
        self.schedule_next_cron(cx);
    }

    /// Schedules the next serverCron tick, one period plus a random jitter after this tick has finished (LP-7).
    #[inline(always)]
    fn schedule_next_cron(&self, cx: &mut HostContext<'_>) {
        if cx.machine.has_process() {
            let jitter_us = cx.machine.timer_jitter.between(JITTER_MIN_US, JITTER_MAX_US);
            cx.wake_after(Span((self.node.timer_period_ms() * 1000 + jitter_us) * 1000), Wakeup::Cron);
        }
    }
}
