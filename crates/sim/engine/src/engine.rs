//! The main loop: the [`Engine`] pops an event, and its [`EventHandler`] handles it and schedules new ones.
//!
//! Invariants: virtual time never decreases; each event is handled exactly once, at its time, in the order of (time,
//! sequence); time and sequence of each event are part of the fingerprint. The engine owns the world and the
//! [`Schedule`]; a handler gets both. They are plain data, so a clone is a snapshot or a fork.

use crate::fingerprint::{Fingerprint, Fingerprinter};
use crate::limits::{RunLimits, StopReason};
use crate::queue::EventQueue;
use crate::time::{Nanos, Span};

/// The simulated world, which handles the events.
pub trait EventHandler {
    /// The type of the events.
    type Event;

    /// Handles an event at its time, and schedules the events that follow from it.
    fn handle(&mut self, now: Nanos, event: Self::Event, schedule: &mut Schedule<Self::Event>);
}

/// The future events, the virtual time and the fingerprint.
#[derive(Clone, Debug)]
pub struct Schedule<E> {
    queue: EventQueue<E>,
    now: Nanos,
    stopped: bool,
    fingerprint: Fingerprinter,
}

impl<E> Schedule<E> {
    fn new() -> Self {
        Self { queue: EventQueue::new(), now: Nanos::ZERO, stopped: false, fingerprint: Fingerprinter::new() }
    }

    /// The virtual time.
    #[inline]
    pub fn now(&self) -> Nanos {
        self.now
    }

    /// Schedules an event, after all events that are already scheduled for the same time.
    ///
    /// # Panics
    /// If `at` is in the past.
    #[inline(always)]
    pub fn at(&mut self, at: Nanos, event: E) {
        if at < self.now {
            too_late(at, self.now);
        }
        self.queue.push(at, event);
    }

    /// Schedules an event after `span`.
    #[inline(always)]
    pub fn after(&mut self, span: Span, event: E) {
        self.queue.push(self.now + span, event);
    }

    /// Lets [`Schedule::ahead`] see this far.
    pub fn set_lookahead(&mut self, distance: usize) {
        self.queue.set_lookahead(distance);
    }

    /// The slot of the event that probably comes after `distance` others: a guess, only good for prefetching.
    #[inline]
    pub fn ahead(&self, distance: usize) -> Option<&Option<E>> {
        self.queue.ahead(distance)
    }

    /// Ends the run after the present handler. Scheduled events are kept.
    pub fn stop(&mut self) {
        self.stopped = true;
    }

    /// The running fingerprint, to which handlers add what happened.
    #[inline]
    pub fn fingerprint(&mut self) -> &mut Fingerprinter {
        &mut self.fingerprint
    }

    /// The number of scheduled events.
    pub fn pending(&self) -> usize {
        self.queue.len()
    }
}

#[cold]
fn too_late(at: Nanos, now: Nanos) -> ! {
    panic!("an event was scheduled for {at:#}, but it is already {now:#}")
}

/// A running simulation.
#[derive(Clone, Debug)]
pub struct Engine<W: EventHandler> {
    world: W,
    schedule: Schedule<W::Event>,
    handled: u64,
}

impl<W: EventHandler> Engine<W> {
    /// Creates an engine at time zero without events. Use [`Engine::parts`] to schedule the first ones.
    pub fn new(world: W) -> Self {
        Self { world, schedule: Schedule::new(), handled: 0 }
    }

    /// The world, read-only.
    pub fn world(&self) -> &W {
        &self.world
    }

    /// The world and its schedule, for changes between two events.
    pub fn parts(&mut self) -> (&mut W, &mut Schedule<W::Event>) {
        (&mut self.world, &mut self.schedule)
    }

    /// Ends the run and gives the world back.
    pub fn into_world(self) -> W {
        self.world
    }

    /// The virtual time.
    pub fn now(&self) -> Nanos {
        self.schedule.now
    }

    /// The number of events handled since the start.
    pub fn handled(&self) -> u64 {
        self.handled
    }

    /// The number of scheduled events.
    pub fn pending(&self) -> usize {
        self.schedule.pending()
    }

    /// The time of the next event.
    #[inline]
    pub fn next_at(&self) -> Option<Nanos> {
        self.schedule.queue.peek_time()
    }

    /// The scheduled events, in no particular order.
    pub fn upcoming(&self) -> impl Iterator<Item = (Nanos, u64, &W::Event)> {
        self.schedule.queue.pending()
    }

    /// The fingerprint of the run so far.
    pub fn fingerprint(&self) -> Fingerprint {
        self.schedule.fingerprint.finish()
    }

    /// Makes the present moment time zero, and the number of handled events zero. Scheduled events keep their order and
    /// their distance from now. The world must shift the times that it stores itself.
    pub fn restart_time(&mut self) {
        let Schedule { queue, now, .. } = &mut self.schedule;
        let mut old = std::mem::take(queue);
        while let Some((at, _, event)) = old.pop() {
            queue.push(Nanos::ZERO + (at - *now), event);
        }
        (*now, self.handled) = (Nanos::ZERO, 0);
    }

    /// Handles one event and returns its time; `None` if there is none.
    #[inline(always)]
    pub fn step(&mut self) -> Option<Nanos> {
        let (at, sequence, event) = self.schedule.queue.pop()?;
        self.schedule.now = at;
        self.schedule.fingerprint.mix(&[at.0, sequence]);
        self.handled += 1;
        self.world.handle(at, event, &mut self.schedule);
        Some(at)
    }

    /// Handles all events up to and including `until`. The time is then `until`, unless the world stopped the run.
    pub fn run_until(&mut self, until: Nanos) -> StopReason {
        self.run(RunLimits::until(until))
    }

    /// Handles events until a limit is reached, the queue is empty or the world stops the run. The next call
    /// continues.
    pub fn run(&mut self, limits: RunLimits) -> StopReason {
        self.schedule.stopped = false;
        loop {
            match self.next_at() {
                Some(at) if at > limits.until => {
                    return self.rest_until(limits.until, StopReason::TimeReached);
                }
                None if limits.until == Nanos::MAX => return StopReason::Idle,
                None => return self.rest_until(limits.until, StopReason::Idle),
                Some(_) if self.handled >= limits.events => return StopReason::EventsExhausted,
                Some(_) => self.step(),
            };
            if self.schedule.stopped {
                return StopReason::Stopped;
            }
        }
    }

    fn rest_until(&mut self, until: Nanos, outcome: StopReason) -> StopReason {
        self.schedule.now = self.schedule.now.max(until);
        outcome
    }
}
