//! Holds, which stop a process for a while, and how it continues afterwards.
//!
//! Rules: LP-1. After a hold the process first completes what it was doing. Everything that arrived meanwhile
//! belongs to its next turns.

use rcsim_devices::What;
use rcsim_engine::{Nanos, Schedule, Span};

use crate::host::Hold;
use crate::payload::Payload;
use crate::world::World;
use crate::world_event::WorldEvent;

impl World {
    /// Passes a reply to a process that is blocked on another node. The process continues if that was the last reply.
    pub(crate) fn continue_exchange(
        &mut self,
        place: usize,
        what: What<Payload>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        self.arrive_in_exchange(place, what, schedule);
        if self.hosts[place].is_free() {
            self.continue_held_turn(place, schedule);
            self.run_turns(place, schedule);
        }
    }

    /// Holds a process.
    pub(crate) fn hold(&mut self, place: usize, hold: Hold, now: Nanos) {
        self.hosts[place].holds += 1;
        let process = self.process_of(place);
        process.hold = hold;
        process.held_since = now;
    }

    /// Ends the present hold of a process after `span`.
    pub(crate) fn ready_after(&mut self, place: usize, span: Span, schedule: &mut Schedule<WorldEvent>) {
        let host = &self.hosts[place];
        schedule.after(
            span,
            WorldEvent::Ready { place: place as u32, incarnation: host.incarnation, hold: host.holds },
        );
    }

    /// Ends a hold of a process.
    pub(crate) fn release(
        &mut self,
        place: usize,
        incarnation: u32,
        hold: u32,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        let host = &mut self.hosts[place];
        if host.incarnation != incarnation || host.holds != hold {
            return;
        }
        let Some(process) = &mut host.process else { return };
        if host.paused {
            process.hold_over = true;
            return;
        }
        self.continue_process(place, schedule);
    }

    /// Continues a process after SIGCONT. If its disk has not answered yet, it still waits for that.
    pub(crate) fn wake_process(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        let Some(process) = &mut self.hosts[place].process else { return };
        let over = std::mem::take(&mut process.hold_over);
        self.wake_disk_tasks(place, schedule);
        self.read_inbox_in_exchange(place, schedule);
        let Some(process) = self.hosts[place].process.as_deref_mut() else { return };
        let was_polling = matches!(process.hold, Hold::None);
        if was_polling {
            // SIGCONT ends `poll` without a look at the sockets (LP-11).
            process.turns.continue_with_timer();
        }
        if over || was_polling {
            self.continue_process(place, schedule);
        }
    }

    /// Continues a process: first with what it was doing, then with its next turns.
    pub(crate) fn continue_process(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        self.hosts[place].end_hold(schedule.now());
        match std::mem::take(&mut self.process_of(place).hold) {
            Hold::None | Hold::Turn => {}
            Hold::Blocked(rest) => {
                self.continue_held_turn(place, schedule);
                self.apply(place, rest.into_iter(), schedule);
            }
            Hold::Exchange(wait) => {
                self.process_of(place).hold = Hold::Exchange(wait);
                self.exchange_times_out(place, schedule);
                self.continue_held_turn(place, schedule);
            }
            Hold::Disk(wait) => {
                self.process_of(place).turns.held_until(schedule.now());
                self.end_disk_wait(place, *wait, schedule);
            }
        }
        self.run_turns(place, schedule);
    }

    /// Continues the turn in which a process was held.
    fn continue_held_turn(&mut self, place: usize, schedule: &Schedule<WorldEvent>) {
        if let Some(process) = &mut self.hosts[place].process
            && process.turns.are_over()
        {
            process.turns.held_until(schedule.now());
            process.turns.continue_with_timer();
        }
    }
}
