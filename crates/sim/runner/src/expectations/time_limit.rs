//! `eventually`: a state must be reached within a time limit, and then last until the next timeline entry acts.

use rcsim_observe::{Event, Record, WorldView};
use rcsim_scenario::{Expectation, State};
use rcsim_world::{World, holds};

use crate::expectations::instant;

/// In a larger cluster it costs too much to check a state after each event, so nobody learns how late it came.
const MOST_NODES_FOLLOWED: u32 = 100;

/// The time limit of an expectation. It starts again each time its reference event happens.
#[derive(Clone, Debug, Default)]
pub(super) struct TimeLimit {
    due_ns: Vec<u64>,
    /// The state was reached in time and must last.
    kept: bool,
    met: u32,
    failed: Option<(u64, String)>,
    /// The last deadline that was met, or the first that was missed, in ns.
    deadline_ns: u64,
    /// At that deadline the nodes reported the cluster as up, although some slots were not served.
    is_outage_unnoticed: bool,
    delay: Option<Delay>,
}

/// What became of a state that missed its time limit. Times are in ns.
#[derive(Clone, Debug)]
pub(super) enum Delay {
    /// It was still missing when it was last checked.
    Open { checked_ns: u64, why: String },
    /// It was reached too late.
    Reached { at_ns: u64 },
    /// It was reached in time, and ended again.
    Relapsed { at_ns: u64, why: String },
}

impl TimeLimit {
    /// Starts the time limit: the state must be reached by `due_ns`.
    pub(super) fn arm(&mut self, due_ns: u64) {
        self.due_ns.push(due_ns);
    }

    /// Cancels the time limit, because its reference event no longer counts.
    pub(super) fn disarm(&mut self) {
        self.due_ns.clear();
    }

    /// A timeline entry acts, so the state no longer has to last.
    pub(super) fn released(&mut self) {
        self.kept = false;
    }

    /// The next deadline.
    pub(super) fn next_due_ns(&self) -> Option<u64> {
        self.due_ns.iter().copied().min()
    }

    /// Evaluates the expectation at its deadline.
    pub(super) fn tick(&mut self, spec: &Expectation, world: &World, now_ns: u64) {
        let due = self.due_ns.len();
        self.due_ns.retain(|due_ns| *due_ns > now_ns);
        if self.due_ns.len() == due {
            return;
        }
        let state = instant::state(spec, world, now_ns);
        if self.failed.is_none() {
            self.deadline_ns = now_ns;
            self.is_outage_unnoticed =
                matches!(spec, Expectation::Eventually { state: State::ClusterOk, .. })
                    && holds(State::SlotsCovered, None, &world.at(now_ns)).is_err();
        }
        match state {
            Ok(()) => {
                self.met += 1;
                self.kept = true;
            }
            Err(why) => self.fail(now_ns, why.clone(), Delay::Open { checked_ns: now_ns, why }),
        }
    }

    /// Checks whether a record ended a state that must last, or brought one that is overdue.
    pub(super) fn observe(&mut self, record: &Record, spec: &Expectation, world: &World) {
        let at_ns = record.at_ns;
        if self.is_followed(world) && may_begin_a_state(&record.event) {
            self.follow(spec, world, at_ns);
        }
        if !self.kept || !may_end_a_state(&record.event) {
            return;
        }
        let Err(why) = instant::state(spec, world, at_ns) else { return };
        self.kept = false;
        if self.is_outage_unnoticed {
            let seen =
                format!("slots were still down at the deadline, and the nodes noticed that later: {why}");
            self.fail(at_ns, seen, Delay::Open { checked_ns: at_ns, why });
        } else {
            self.fail(
                at_ns,
                format!("it was reached, but did not last: {why}"),
                Delay::Relapsed { at_ns, why },
            );
        }
    }

    /// Looks at an overdue state for the last time.
    pub(super) fn close(&mut self, spec: &Expectation, world: &World, now_ns: u64) {
        if self.is_followed(world)
            && let Err(why) = instant::state(spec, world, now_ns)
        {
            self.delay = Some(Delay::Open { checked_ns: now_ns, why });
        }
    }

    /// The first deadline that was missed, in ns, and what became of its state.
    pub(super) fn delay(&self) -> Option<(u64, &Delay)> {
        Some((self.deadline_ns, self.delay.as_ref()?))
    }

    /// Only the first failure counts.
    fn fail(&mut self, at_ns: u64, seen: String, delay: Delay) {
        if self.failed.is_none() {
            self.failed = Some((at_ns, seen));
            self.delay = Some(delay);
        }
    }

    fn is_followed(&self, world: &World) -> bool {
        matches!(self.delay, Some(Delay::Open { .. })) && world.at(0).place_count() <= MOST_NODES_FOLLOWED
    }

    fn follow(&mut self, spec: &Expectation, world: &World, at_ns: u64) {
        // The few nodes that run in a broken cluster agree with each other for a moment, which is no recovery.
        let wants_outage = matches!(spec, Expectation::Eventually { state: State::ClusterFail, .. });
        let is_meaningful = || wants_outage || holds(State::SlotsCovered, None, &world.at(at_ns)).is_ok();
        if instant::state(spec, world, at_ns).is_ok() && is_meaningful() {
            self.delay = Some(Delay::Reached { at_ns });
        }
    }

    /// The result; `None` if it was never evaluated.
    pub(super) fn outcome(&self) -> Option<Result<String, (u64, String)>> {
        match (&self.failed, self.met) {
            (Some(failed), _) => Some(Err(failed.clone())),
            (None, 0) => None,
            (None, 1) => Some(Ok("in time".to_owned())),
            (None, times) => Some(Ok(format!("in time, {times} times"))),
        }
    }
}

fn may_begin_a_state(event: &Event) -> bool {
    may_end_a_state(event)
        || matches!(
            event,
            Event::PfailCleared { .. }
                | Event::FailCleared { .. }
                | Event::HandshakeCompleted { .. }
                | Event::ReplicationUp { .. }
                | Event::DataLoaded { .. }
                | Event::Started { .. }
                | Event::Resumed
                | Event::Paused
                | Event::Crashed
                | Event::PoweredOff
                | Event::Exited { .. }
        )
}

fn may_end_a_state(event: &Event) -> bool {
    matches!(
        event,
        Event::StateFail { .. }
            | Event::StateOk
            | Event::Pfail { .. }
            | Event::Fail { .. }
            | Event::FailReceived { .. }
            | Event::SlotsMoved { .. }
            | Event::RoleSeen { .. }
            | Event::Promoted { .. }
            | Event::Reconfigured { .. }
            | Event::ReplicationDown { .. }
            | Event::NodeAdded { .. }
            | Event::NodeRemoved { .. }
            | Event::ConfigEpochChanged { .. }
    )
}
