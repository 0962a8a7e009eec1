//! `eventually`: a state must be reached within a time limit, and then last until the next timeline entry acts.

use rcsim_observe::{Event, Record};
use rcsim_scenario::Expectation;
use rcsim_world::World;

use crate::expectations::instant;

/// The time limit of an expectation. It starts again each time its reference event happens.
#[derive(Clone, Debug, Default)]
pub(super) struct TimeLimit {
    due_ns: Vec<u64>,
    /// The state was reached in time and must last.
    kept: bool,
    met: u32,
    failed: Option<(u64, String)>,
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
        match instant::state(spec, world, now_ns) {
            Ok(()) => {
                self.met += 1;
                self.kept = true;
            }
            Err(why) => {
                self.failed.get_or_insert((now_ns, why));
            }
        }
    }

    /// Checks whether a record ended a state that must last.
    pub(super) fn observe(&mut self, record: &Record, spec: &Expectation, world: &World) {
        if !self.kept || !may_end_a_state(&record.event) {
            return;
        }
        if let Err(why) = instant::state(spec, world, record.at_ns) {
            self.kept = false;
            self.failed.get_or_insert((record.at_ns, format!("it was reached, but did not last: {why}")));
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
