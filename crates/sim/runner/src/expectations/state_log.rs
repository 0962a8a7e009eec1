//! Records the periods in which a state of the cluster did not hold, so that deadlines can be judged after the run.

use rcsim_observe::impact::{Downtime, ShardDowntime};
use rcsim_observe::{Event, Record, WorldView};
use rcsim_protocol::{SharedSort, SlotSet};
use rcsim_scenario::{State, Target};
use rcsim_world::World;

use super::instant;

/// In a larger cluster it costs too much to look for a missing state after each event, so nobody learns when it came.
const MOST_NODES_FOLLOWED: u32 = 100;

/// The end of an [`Absence`] that lasts to the end of the run.
pub(super) const OPEN: u64 = u64::MAX;

/// A period in which a state did not hold. Times are in ns.
#[derive(Clone, Debug)]
pub(super) struct Absence {
    pub(super) from_ns: u64,
    pub(super) until_ns: u64,
    /// Why the state did not hold at the start of the period.
    pub(super) first_why: String,
    /// Why it did not hold at the last look.
    pub(super) last_why: String,
    /// Whether the state came at `until_ns`, and not at some time before.
    pub(super) has_exact_end: bool,
}

/// The history of one state in the eyes of some nodes, from the first expectation about it on.
#[derive(Clone, Debug)]
pub(super) struct StateLog {
    state: State,
    node: Option<Target>,
    is_followed: bool,
    absences: Vec<Absence>,
}

impl StateLog {
    pub(super) fn new(state: State, node: Option<Target>, world: &World, now_ns: u64) -> StateLog {
        let is_followed = world.at(now_ns).place_count() <= MOST_NODES_FOLLOWED;
        let mut log = StateLog { state, node, is_followed, absences: Vec::new() };
        log.look(world, now_ns);
        log
    }

    pub(super) fn is_about(&self, state: State, node: Option<&Target>) -> bool {
        self.state == state && self.node.as_ref() == node
    }

    pub(super) fn absences(&self) -> &[Absence] {
        &self.absences
    }

    /// Why the state did not hold at the last look; `None` if it did.
    pub(super) fn why_absent(&self) -> Option<&str> {
        self.absences.last().filter(|last| last.until_ns == OPEN).map(|last| last.last_why.as_str())
    }

    /// Whether the state has been missing without a break since before this time.
    pub(super) fn is_absent_since_before(&self, at_ns: u64) -> bool {
        self.absences.last().is_some_and(|last| last.until_ns == OPEN && last.from_ns < at_ns)
    }

    pub(super) fn observe(&mut self, record: &Record, world: &World) {
        if may_change_a_state(&record.event) && (self.is_followed || self.why_absent().is_none()) {
            self.look(world, record.at_ns);
        }
    }

    pub(super) fn look(&mut self, world: &World, now_ns: u64) {
        let open = self.absences.last_mut().filter(|last| last.until_ns == OPEN);
        match (instant::holds_now(self.state, self.node.as_ref(), world, now_ns), open) {
            (Ok(()), None) => {}
            // The steps of one instant count together.
            (Ok(()), Some(open)) if open.from_ns == now_ns => _ = self.absences.pop(),
            (Ok(()), Some(open)) => open.until_ns = now_ns,
            (Err(why), Some(open)) => open.last_why = why,
            (Err(why), None) => self.absences.push(Absence {
                from_ns: now_ns,
                until_ns: OPEN,
                first_why: why.clone(),
                last_why: why,
                has_exact_end: self.is_followed,
            }),
        }
    }
}

/// The outages of the report, as the absences of the state `slots-covered`, joined with `further` ones.
pub(super) fn absences_of_service(downtimes: &[Downtime], further: &[Absence]) -> Vec<Absence> {
    let mut all = Vec::from_iter(downtimes.iter().map(absence_of).chain(further.iter().cloned()));
    all.shared_sort_by_key(|it| it.from_ns);
    all.dedup_by(|later, earlier| {
        let overlaps = later.from_ns <= earlier.until_ns;
        if overlaps && later.until_ns > earlier.until_ns {
            (earlier.until_ns, earlier.has_exact_end) = (later.until_ns, later.has_exact_end);
            earlier.last_why.clone_from(&later.last_why);
        }
        overlaps
    });
    all
}

fn absence_of(downtime: &Downtime) -> Absence {
    let first_why = unserved_at(downtime, downtime.from_ns);
    Absence {
        from_ns: downtime.from_ns,
        until_ns: if downtime.has_ended { downtime.until_ns } else { OPEN },
        last_why: if downtime.has_ended {
            first_why.clone()
        } else {
            unserved_at(downtime, downtime.until_ns)
        },
        first_why,
        has_exact_end: true,
    }
}

/// The slots that an outage includes at a time, in words.
pub(super) fn unserved_at(downtime: &Downtime, at_ns: u64) -> String {
    let is_down = |it: &&ShardDowntime| it.from_ns <= at_ns && it.until_ns.is_none_or(|ns| at_ns < ns);
    let slots = downtime.shards.iter().filter(is_down).fold(SlotSet::empty(), |all, it| all.union(&it.slots));
    format!("{} slots are not served", slots.len())
}

fn may_change_a_state(event: &Event) -> bool {
    matches!(
        event,
        Event::StateFail { .. }
            | Event::StateOk
            | Event::Pfail { .. }
            | Event::PfailCleared { .. }
            | Event::Fail { .. }
            | Event::FailReceived { .. }
            | Event::FailCleared { .. }
            | Event::SlotsMoved { .. }
            | Event::RoleSeen { .. }
            | Event::Promoted { .. }
            | Event::Reconfigured { .. }
            | Event::ReplicationUp { .. }
            | Event::ReplicationDown { .. }
            | Event::NodeAdded { .. }
            | Event::NodeRemoved { .. }
            | Event::HandshakeCompleted { .. }
            | Event::ConfigEpochChanged { .. }
            | Event::DataLoaded { .. }
            | Event::Started { .. }
            | Event::Resumed
            | Event::Paused
            | Event::Crashed
            | Event::PoweredOff
            | Event::Exited { .. }
    )
}
