//! Measures what a run cost its users ([`Impact`]).
//!
//! | Module | Contents |
//! |---|---|
//! | `service_log` | notes during the run which master serves which slots, and whether clients can reach it |
//! | `downtime` | finds the periods in that log in which slots were down |
//! | `requests` | counts the requests, in all and over time |
//! | `faults` | divides the cost among the faults |

mod downtime;
mod faults;
mod requests;
mod service_log;

use rcsim_check::SlotService;
use rcsim_observe::impact::Impact;
use rcsim_observe::summary::Failover;
use rcsim_observe::{Event, EventKind, Fact, Loss, Observable, Operation, Record, WorldView};
use rcsim_scenario::{Entry, Scenario};
use rcsim_world::World;

use crate::judge::Judge;
use faults::{Costs, FaultLog};
use requests::RequestLog;
use service_log::ServiceLog;

/// Follows a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct ImpactMeter {
    service: ServiceLog,
    faults: FaultLog,
    healed_ns: Option<u64>,
    clients_stopped_ns: Option<u64>,
}

/// The results of a run that its cost is computed from.
pub(crate) struct Results<'a> {
    pub(crate) operations: &'a [Operation],
    pub(crate) losses: &'a [Loss],
    pub(crate) failovers: &'a [Failover],
}

impl ImpactMeter {
    /// Starts at time 0.
    pub(crate) fn new(scenario: &Scenario, service: &SlotService, view: &dyn WorldView) -> ImpactMeter {
        ImpactMeter { service: ServiceLog::new(scenario, service, view), ..ImpactMeter::default() }
    }

    /// Handles a record that `service` has already seen.
    pub(crate) fn observe(
        &mut self,
        record: &Record,
        timeline: &[Entry],
        service: &SlotService,
        view: &dyn WorldView,
    ) {
        if let Some(place) = record.place {
            if matches!(record.event, Event::Exited { .. } | Event::Crashed | Event::PoweredOff) {
                self.faults.note_process_end(record.at_ns);
            }
            return self.service.look_at(place, service, view);
        }
        if record.event == Event::Healed {
            self.healed_ns = Some(record.at_ns);
        }
        if let Some(has_cuts) = self.faults.observe(record, timeline) {
            self.service.look_at_network(has_cuts, view);
        }
    }

    /// Notes that no requests are due from now on.
    pub(crate) fn stop_clients(&mut self, now_ns: u64) {
        self.clients_stopped_ns = Some(now_ns);
    }

    /// The cost of the run up to `end_ns`, which is the present time.
    pub(crate) fn measure(&self, results: &Results<'_>, judge: &Judge, world: &World, end_ns: u64) -> Impact {
        let view = world.at(end_ns);
        let obstacle = |needs: &[Observable]| match view.has_real_members() {
            true => Some("real servers are members of the cluster".to_owned()),
            false => judge.blind_spots().obstacle(needs, None, &view),
        };
        let why_downtime_is_unknown = obstacle(&[Fact::ClusterState, Fact::NodeTable].map(Observable::Fact));
        let downtimes = why_downtime_is_unknown
            .is_none()
            .then(|| downtime::find(&self.service, &view.blocked_periods(), end_ns));
        let clients_end_ns = self.clients_stopped_ns.unwrap_or(end_ns);
        let overdue = world.at(clients_end_ns).overdue_requests();
        let requests = RequestLog::new(results.operations, &overdue, &world.scenario().clients);
        let (interval_ns, intervals) = match world.scenario().clients.is_empty() {
            true => (0, Vec::new()),
            false => requests.intervals(clients_end_ns),
        };
        Impact {
            faults: self.faults.divide(&Costs::new(downtimes.as_deref(), &requests, results), end_ns),
            downtimes: downtimes.unwrap_or_default(),
            why_downtime_is_unknown,
            why_losses_are_unknown: obstacle(&[
                Observable::Fact(Fact::Keys),
                Observable::Event(EventKind::KeyEvicted),
            ]),
            healed_ns: self.healed_ns,
            requests: requests.total(),
            slow_requests: requests.slow_count(),
            interval_ns,
            intervals,
        }
    }
}

#[cfg(test)]
mod tests;
