//! The scenario's timeline: decides when each entry runs, and keeps the ledger of what each entry did.
//!
//! The entries themselves are carried out by `faults` and `terminals`, which borrow a [`ClusterContext`] for that.

mod ledger;
mod readers;
mod replay;
mod triggers;

use rcsim_observe::{Event, Place};
use rcsim_scenario::Edge;

use crate::event::Schedule;
use crate::host::{HostHandle, Hosts, record_event};
use crate::io::{EntryEdge, Io};
use crate::view::Members;
pub(crate) use ledger::{ExecutionId, Ledger};
pub use readers::only_reads;
pub(crate) use replay::Replay;
pub use replay::{FixedTargets, ReplayChange};
pub(crate) use triggers::{TriggerEvent, Triggers};

/// The resources needed to act on the cluster from outside: the nodes' hosts, the network, and the timeline's
/// bookkeeping. Faults, programs, real servers and the initial setup borrow it.
pub(crate) struct ClusterContext<'a> {
    pub(crate) hosts: &'a mut Hosts,
    pub(crate) io: &'a mut Io,
    pub(crate) triggers: &'a mut Triggers,
    pub(crate) ledger: &'a mut Ledger,
    pub(crate) schedule: &'a mut Schedule,
}

impl ClusterContext<'_> {
    /// Borrows one host, in order to start, signal or otherwise change its process.
    pub(crate) fn host(&mut self, place: Place) -> HostHandle<'_> {
        self.hosts.borrow_host(place, self.io, self.triggers, self.schedule)
    }

    pub(crate) fn members(&self) -> Members<'_> {
        Members::new(self.hosts.as_read_only_list(), self.io)
    }

    /// Records an event, and triggers the timeline entries that wait for it.
    pub(crate) fn record(&mut self, place: Option<Place>, event: Event) {
        record_event(place, event, self.hosts.as_read_only_list(), self.io, self.triggers, self.schedule);
    }

    /// Records in the ledger and the journal that a timeline entry starts now.
    pub(crate) fn record_entry_start(&mut self, entry: usize) -> ExecutionId {
        let execution = self.ledger.record_start(entry, self.schedule.now());
        if self.io.plan[entry].checks().is_none() {
            self.io.requests.note_fault(entry, self.ledger.fault_number(entry));
        }
        self.record_entry_start_or_end(entry, Edge::Begin, |fault| Event::FaultStarted { fault });
        execution
    }

    /// Records in the ledger and the journal that a fault or program ends now.
    pub(crate) fn record_entry_end(&mut self, execution: ExecutionId) {
        let entry = execution.entry;
        self.ledger.record_end(execution, self.schedule.now());
        self.io.release_requests(entry, self.schedule);
        self.triggers.on_entry_end(entry, &self.io.plan, self.schedule);
        self.record_entry_start_or_end(entry, Edge::End, |fault| Event::FaultEnded { fault });
    }

    fn record_entry_start_or_end(&mut self, entry: usize, edge: Edge, event: fn(u32) -> Event) {
        self.io.journal.entry_edges.push(EntryEdge {
            entry: entry as u32,
            edge,
            at_ns: self.schedule.now().0,
        });
        // A `check` entry is not a fault, so it has no fault events.
        if self.io.plan[entry].checks().is_none() {
            self.record(None, event(self.ledger.fault_number(entry)));
        }
    }
}
