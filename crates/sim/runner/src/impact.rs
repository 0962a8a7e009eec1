//! Measures what a run cost its users ([`Impact`]).
//!
//! | Module | Contents |
//! |---|---|
//! | `service_log` | notes during the run which master has which slots, and whether clients can reach it |
//! | `downtime` | finds the periods in which slots served no reads or no writes |
//! | `requests` | counts the requests, in all and over time |
//! | `faults` | divides the cost among the faults |
//! | `operations` | collects the commands and programs that failed |
//! | `elections` | finds elections that compete for the same votes |
//! | `end_state` | finds open slots, and the clients that still fail |

mod downtime;
mod elections;
mod end_state;
mod faults;
mod members;
mod operations;
mod requests;
mod service_log;

use rcsim_check::{LostKeys, SlotService};
use rcsim_observe::impact::{
    Downtime, Evictions, FailedOperation, Impact, KeyCount, OpenSlot, Refusals, Requests,
};
use rcsim_observe::summary::Failover;
use rcsim_observe::{
    ClientFailure, Event, EventKind, Fact, FaultLedger, Loss, Observable, Place, Record, RunHarm, WorldView,
};
use rcsim_protocol::{NodeFlags, NodeIx, Offset, Slot, SlotSet};
use rcsim_scenario::{DataSpec, Entry, Scenario};
use rcsim_world::{At, CommandResult, Tally, World};

use crate::judge::Judge;
use elections::ElectionLog;
pub(crate) use end_state::open_slots;
use faults::{Costs, FaultLog};
use members::MemberLog;
use operations::OperationLog;
use requests::RequestLog;
use service_log::ServiceLog;

/// Follows a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct ImpactMeter {
    service: ServiceLog,
    faults: FaultLog,
    operations: OperationLog,
    members: MemberLog,
    elections: ElectionLog,
    evictions: Option<Evictions>,
    fullest_sync_percent: u64,
    healed_ns: Option<u64>,
    healed_faults: Vec<usize>,
    clients_stopped_ns: Option<u64>,
}

/// The results of a run that its cost is computed from.
pub(crate) struct Results<'a> {
    pub(crate) operations: &'a rcsim_check::OperationLog,
    pub(crate) client_failures: &'a [ClientFailure],
    pub(crate) losses: &'a [Loss],
    pub(crate) lost_keys: Option<&'a LostKeys>,
    pub(crate) faults: &'a [FaultLedger],
    pub(crate) failovers: &'a [Failover],
    pub(crate) applications: &'a [Tally],
}

impl ImpactMeter {
    /// Starts at time 0.
    pub(crate) fn new(service: &SlotService, view: At<'_>) -> ImpactMeter {
        ImpactMeter {
            service: ServiceLog::new(service, view),
            members: MemberLog::new(&view),
            ..ImpactMeter::default()
        }
    }

    /// Handles a record; `view` is the world after it.
    pub(crate) fn observe(&mut self, record: &Record, timeline: &[Entry], at: At<'_>) {
        let view = &at;
        if let Some(place) = record.place {
            self.members.note(place, &record.event);
            match &record.event {
                Event::Exited { .. } | Event::Crashed | Event::PoweredOff => {
                    self.faults.note_process_end(record.at_ns)
                }
                Event::KeyEvicted { key } => self.note_eviction(key, place, view),
                Event::ReplicationUp { master, full: true, offset } => {
                    self.note_full_sync(*master, *offset, view)
                }
                event => self.operations.note_event(place, event, view),
            }
            if let Event::ElectionStarted { epoch, .. } = record.event {
                self.elections.note_start(place, epoch, view);
            }
            if SlotService::concerned_node(record, view).is_some() {
                self.service.look_at(place, at);
            }
        } else if let Some(has_cuts) = self.faults.observe(record, timeline) {
            self.service.look_at_network(has_cuts, at);
        }
    }

    /// What the master has written since the snapshot had to wait in the replica's output buffer.
    fn note_full_sync(&mut self, master: NodeIx, snapshot: Offset, view: &dyn WorldView) {
        let Some(master) = view.place_of(master).and_then(|place| view.node(place)) else { return };
        let limit = master.settings().client_output_buffer_limit.replica;
        let written = u64::try_from(master.offset().0 - snapshot.0).unwrap_or(0);
        if let Some(bytes) = [limit.hard, limit.soft].into_iter().filter(|bytes| *bytes > 0).min() {
            self.fullest_sync_percent = self.fullest_sync_percent.max(written.saturating_mul(100) / bytes);
        }
    }

    fn note_eviction(&mut self, key: &[u8], place: Place, view: &dyn WorldView) {
        let Some(master) = view.node(place).filter(|node| !node.replication_up()) else { return };
        if !master.peer(master.me()).is_some_and(|me| me.flags.any(NodeFlags::MASTER)) {
            return;
        }
        let settings = master.settings();
        let now_ns = view.now_ns();
        let evictions = self.evictions.get_or_insert_with(|| Evictions {
            count: 0,
            bytes: 0,
            masters: Vec::new(),
            first_ns: now_ns,
            last_ns: now_ns,
            limit: settings.maxmemory,
            policy: settings.maxmemory_policy,
        });
        let KeyCount { keys, bytes, .. } = KeyCount::of(key);
        evictions.count += keys;
        evictions.bytes += bytes;
        evictions.last_ns = now_ns;
        if let Err(index) = evictions.masters.binary_search(&place) {
            evictions.masters.insert(index, place);
        }
    }

    /// Handles the replies to commands of the timeline.
    pub(crate) fn note_results(&mut self, results: &[CommandResult], timeline: &[Entry]) {
        results.iter().for_each(|result| self.operations.note_result(result, timeline));
    }

    /// Notes that the active faults are about to be ended, because the scenario is over.
    pub(crate) fn note_final_heal(&mut self, now_ns: u64) {
        if self.healed_ns.is_none() {
            (self.healed_ns, self.healed_faults) = (Some(now_ns), self.faults.active());
        }
    }

    /// The slots for which no master would accept a write now.
    pub(crate) fn unwritable_slots(&self, view: At<'_>) -> SlotSet {
        let accepts =
            |place| view.refusals(place).last().is_none_or(|(_, refusals)| refusals.write.is_none());
        let offers = self.service.offers().filter(|(place, _)| accepts(*place));
        offers.fold(SlotSet::range(Slot::FIRST, Slot::LAST), |rest, (_, slots)| rest.without(&slots))
    }

    /// Every failure of a command or a program up to `end_ns`, in order of time.
    pub(crate) fn failed_operations(&self, world: &World, end_ns: u64) -> Vec<FailedOperation> {
        self.operations.all(world.programs(), world.plan(), end_ns)
    }

    /// What is wrong with the nodes now.
    pub(crate) fn harms_of_nodes(&self, world: &World, view: &dyn WorldView) -> Vec<RunHarm> {
        self.members.harms(world, view)
    }

    /// When the clients stopped, in ns; `None` while they run.
    pub(crate) fn clients_stopped_ns(&self) -> Option<u64> {
        self.clients_stopped_ns
    }

    /// Notes that no requests are due from now on.
    pub(crate) fn stop_clients(&mut self, now_ns: u64) {
        self.clients_stopped_ns = Some(now_ns);
    }

    /// The cost of the run up to `end_ns`, which is the present time.
    pub(crate) fn measure(&self, results: &Results<'_>, judge: &Judge, world: &World, end_ns: u64) -> Impact {
        let view = world.at(end_ns);

        let why_downtime_is_unknown = obstacle(
            &[Fact::ClusterState, Fact::NodeTable, Fact::Refusals].map(Observable::Fact),
            judge,
            &view,
        );
        let find_downtimes = |refusal: fn(Refusals) -> _| {
            why_downtime_is_unknown.is_none().then(|| downtime::find(&self.service, view, refusal, end_ns))
        };
        let downtimes = find_downtimes(|it| it.read);
        let write_downtimes = find_downtimes(|it| it.write);
        let clients_end_ns = self.clients_stopped_ns.unwrap_or(end_ns);
        let overdue = world.at(clients_end_ns).overdue_requests();
        let Scenario { clients, .. } = world.scenario();
        let requests = RequestLog::new(
            results.operations,
            &overdue,
            results.applications,
            clients,
            self.healed_ns.unwrap_or(u64::MAX),
        );
        let mut requests_by_client = requests.by_client();
        requests_by_client.extend(results.applications.iter().map(Tally::requests));
        let open_slots = open_slots(&view);
        let shards = self.slot_groups(&open_slots);
        let (interval_ns, intervals) = match clients.is_empty() {
            true => (0, Vec::new()),
            false => requests.intervals(clients_end_ns),
        };
        let recovered_ns = last_recovery_ns(write_downtimes.as_deref().unwrap_or_default(), clients_end_ns);

        Impact {
            faults: self.faults.divide(
                results.faults,
                &Costs::new(downtimes.as_deref(), write_downtimes.as_deref(), &requests, results),
                end_ns,
            ),
            downtimes: downtimes.unwrap_or_default(),
            write_downtimes: write_downtimes.unwrap_or_default(),
            why_downtime_is_unknown,
            why_losses_are_unknown: why_losses_are_unknown(judge, &view),
            healed_ns: self.healed_ns,
            healed_faults: self.healed_faults.clone(),
            requests: total(&requests_by_client),
            requests_by_client,
            slow_requests: requests.slow_count(),
            interval_ns,
            intervals,
            evictions: self.evictions.clone(),
            open_slots,
            failed_operations: operations::without_repetitions(self.failed_operations(world, end_ns)),
            failing_clients: end_state::failing_clients(results, &shards, recovered_ns..clients_end_ns),
            data_losses: results.lost_keys.map(|it| it.data.clone()).unwrap_or_default(),
            lost_client_keys: results.lost_keys.map(|it| it.of_clients),
            has_data_set: results.lost_keys.is_some() && judge.ledger().has_data_set(),
            has_background_writes: world.scenario().data.as_ref().is_some_and(has_writes),
            has_client_writes: judge.ledger().has_client_writes(),
            fullest_sync_percent: self.fullest_sync_percent,
            competing_elections: self.elections.largest(),
            // Further runs fill in the rest.
            ..Impact::default()
        }
    }

    /// The slots that fail or recover together: each half-moved slot, and those of each shard.
    fn slot_groups(&self, open_slots: &[OpenSlot]) -> Vec<SlotSet> {
        let half_moved = open_slots.iter().map(|open| SlotSet::range(open.slot, open.slot));
        half_moved.chain(self.service.offers().map(|(_, slots)| slots)).collect()
    }
}

/// When the last downtime that began before `before_ns` ended; 0 if none did.
fn last_recovery_ns(downtimes: &[Downtime], before_ns: u64) -> u64 {
    let ended = downtimes.iter().filter(|it| it.has_ended && it.from_ns < before_ns);
    ended.map(|it| it.until_ns.min(before_ns)).max().unwrap_or(0)
}

fn total(all: &[Requests]) -> Requests {
    let mut total = Requests::default();
    all.iter().for_each(|requests| total += *requests);
    total
}

/// Why the run cannot show all of these facts and events; `None` if it can.
fn obstacle(needs: &[Observable], judge: &Judge, view: &dyn WorldView) -> Option<String> {
    if view.has_real_members() {
        return Some("real servers are members of the cluster".to_owned());
    }
    judge.blind_spots().obstacle(needs, None, view)
}

fn why_losses_are_unknown(judge: &Judge, view: &dyn WorldView) -> Option<String> {
    obstacle(&[Observable::Fact(Fact::Keys), Observable::Event(EventKind::KeyEvicted)], judge, view)
        .or_else(|| judge.ledger().why_application_losses_are_unknown().map(str::to_owned))
}

/// Whether any shard of a data set gets writes in the background.
fn has_writes(data: &DataSpec) -> bool {
    data.shards.iter().map(|it| it.writes).chain([data.writes]).flatten().any(|rate| rate.0 > 0)
}

#[cfg(test)]
mod tests;
