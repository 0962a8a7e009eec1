//! Holds, the periods in which a process is blocked or busy, and how the process continues afterwards.
//!
//! Rules: LP-1. After a hold the process first completes the interrupted work. Input that arrived meanwhile belongs to
//! later iterations of its event loop.

use std::collections::VecDeque;

use rcsim_engine::{Nanos, Span};
use rcsim_node::Effect;

use super::ModelProcess;
use super::disk_work::DiskWait;
use super::exchange::ExchangeWait;
use crate::event::Wakeup;
use crate::host::machine::ProcessState;
use crate::host::{HostContext, ServerProcess};

/// The reason why a process cannot take input.
#[derive(Clone, Debug, Default)]
pub(super) enum Hold {
    /// The process can take input.
    #[default]
    None,
    /// The process is inside `write(2)` or `fsync(2)`.
    Disk(Box<DiskWait>),
    /// The process forks or sleeps; the queued effects are applied afterwards.
    Blocked(VecDeque<Effect>),
    /// The process waits for another node's replies, as in MIGRATE.
    Exchange(Box<ExchangeWait>),
    /// The process is busy with an iteration of its event loop.
    Busy,
}

impl ModelProcess {
    /// Whether the process is alive and neither paused, blocked nor busy.
    #[inline]
    pub(super) fn can_take_input(&self, cx: &HostContext<'_>) -> bool {
        cx.machine.state == ProcessState::Running && matches!(self.hold, Hold::None)
    }

    /// Blocks the process until further notice.
    pub(super) fn block_process(&mut self, hold: Hold, now: Nanos) {
        self.block_number += 1;
        self.hold = hold;
        self.blocked_at = now;
    }

    /// Blocks the process for `duration`.
    pub(super) fn block_process_for(&mut self, hold: Hold, duration: Span, cx: &mut HostContext<'_>) {
        self.block_process(hold, cx.now());
        self.schedule_unblock(duration, cx);
    }

    /// Schedules the wakeup that unblocks the process.
    pub(super) fn schedule_unblock(&self, delay: Span, cx: &mut HostContext<'_>) {
        cx.wake_after(delay, Wakeup::Unblock(self.block_number));
    }

    /// Unblocks the process and returns why it was blocked. A long block is recorded as a stall.
    pub(super) fn unblock_process(&mut self, cx: &mut HostContext<'_>) -> Hold {
        cx.machine.last_stall_end = cx.machine.stalled_until(self.blocked_since(), cx.now());
        cx.machine.long_blocks.note(self.blocked_since(), cx.schedule.now());
        std::mem::take(&mut self.hold)
    }

    /// Queues effects to be applied when the process's blocking call returns.
    pub(super) fn defer_effects(&mut self, effects: VecDeque<Effect>) {
        match &mut self.hold {
            Hold::Disk(wait) => wait.deferred.extend(effects),
            Hold::Blocked(deferred) => deferred.extend(effects),
            Hold::Exchange(wait) => wait.deferred.extend(effects),
            Hold::None | Hold::Busy => {}
        }
    }

    /// Applies effects now if the process can run, or queues them if it is blocked. A dead process drops them.
    pub(super) fn apply_or_defer_effects(&mut self, effects: VecDeque<Effect>, cx: &mut HostContext<'_>) {
        match self.hold {
            _ if !cx.machine.has_process() => {}
            Hold::None => self.apply_effects(effects.into_iter(), cx),
            _ => self.defer_effects(effects),
        }
    }

    /// Handles the wakeup that unblocks the process. A paused process continues only on SIGCONT.
    pub(super) fn on_unblock_due(&mut self, block_number: u32, cx: &mut HostContext<'_>) {
        if self.block_number != block_number {
            return;
        }
        if cx.machine.is_paused() {
            self.unblock_due_while_paused = true;
        } else {
            self.unblock_and_continue(cx);
        }
    }

    /// Continues the process after SIGCONT. If its blocking call has not returned yet, the process stays blocked.
    pub(super) fn continue_after_pause(&mut self, cx: &mut HostContext<'_>) {
        let is_unblock_due = std::mem::take(&mut self.unblock_due_while_paused);
        for number in std::mem::take(&mut self.due_disk_tasks) {
            self.advance_background_disk_task(number, cx);
        }
        self.read_queued_migrate_replies(cx);
        if !cx.machine.has_process() {
            return;
        }
        let was_polling = matches!(self.hold, Hold::None);
        if was_polling {
            // SIGCONT interrupts `poll` before it reports any socket, so the timer runs first (LP-11).
            self.event_loop.run_cron_before_next_read();
        }
        if is_unblock_due || was_polling {
            self.unblock_and_continue(cx);
        }
    }

    /// Unblocks the process: completes the interrupted work, and then runs the event loop.
    pub(super) fn unblock_and_continue(&mut self, cx: &mut HostContext<'_>) {
        match self.unblock_process(cx) {
            Hold::None | Hold::Busy => {}
            Hold::Blocked(deferred) => {
                self.resume_interrupted_iteration(cx.now());
                self.apply_effects(deferred.into_iter(), cx);
            }
            Hold::Exchange(wait) => {
                self.fail_migrate_with_timeout(*wait, cx);
                self.resume_interrupted_iteration(cx.now());
            }
            Hold::Disk(wait) => {
                self.event_loop.set_busy_until(cx.now());
                self.advance_blocking_disk_task(*wait, cx);
            }
        }
        self.notice_finished_work(cx);
        self.run_event_loop(cx);
    }

    /// Lets an event loop iteration with a single input end after a blocking call: a due serverCron comes next.
    pub(super) fn resume_interrupted_iteration(&mut self, now: Nanos) {
        if self.event_loop.is_between_iterations() {
            self.event_loop.set_busy_until(now);
            self.event_loop.run_cron_before_next_read();
        }
    }
}
