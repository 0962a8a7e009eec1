//! Finds the timeline entries behind an event: faults of processes and of the network, and commands.

use rcsim_observe::{ActionKind, ActionSubject, Event, Harm, Place};
use rcsim_protocol::NodeIx;

use super::past::Past;
use super::{Execution, Silence, ends_process, starts_process, stops_process};

/// A fault that ended longer ago than this does not explain why a node is silent, in ns.
const FORGOTTEN_NS: u64 = 60_000_000_000;

impl Past<'_> {
    /// The last command of an operator that may have concerned the place of the effect.
    pub(super) fn command_here(&self) -> Option<usize> {
        let asked = self.last(|record| matches!(record.event, Event::ProgramAsked { .. }));
        // `lose-write` names only the master, and promotes its replica at the same instant.
        let takeover = self
            .executions()
            .find(|it| it.kind == ActionKind::LoseWrite && it.start_ns() == self.effect().at_ns);
        asked
            .max(takeover.map(|it| it.record))
            .max(self.last_entry_here(|kind| kind.subject() == ActionSubject::Command))
            .or_else(|| self.command())
    }

    /// The last command of an operator at any place.
    pub(super) fn command(&self) -> Option<usize> {
        let sent = self.executions().find(|it| it.kind.subject() == ActionSubject::Command);
        self.last(|record| matches!(record.event, Event::ProgramAsked { .. })).max(sent.map(|it| it.record))
    }

    /// The last timeline entry that affected the place of the effect.
    pub(super) fn struck(&self) -> Option<usize> {
        self.last_entry_here(|_| true)
    }

    /// The last entry of this kind that affected the place of the effect.
    pub(super) fn struck_by(&self, kind: ActionKind) -> Option<usize> {
        self.last_entry_here(|other| other == kind)
    }

    /// The last network fault that affected the place of the effect.
    pub(super) fn network_fault(&self) -> Option<usize> {
        self.last_entry_here(ActionKind::is_network_fault)
    }

    fn last_entry_here(&self, is_meant: impl Fn(ActionKind) -> bool) -> Option<usize> {
        let here = self.effect().place?;
        self.executions().find(|it| is_meant(it.kind) && it.hits(here)).map(|it| it.record)
    }

    /// The latest first.
    fn executions(&self) -> impl Iterator<Item = Execution<'_>> {
        (0..self.number()).rev().filter_map(|index| Execution::of(self.run, index))
    }

    /// The causes for the present state of the files at this place: how the previous process ended, and disk faults
    /// during its time.
    pub(super) fn left_behind(&self) -> Vec<usize> {
        let Some(end) = self.last_here(ends_process) else { return Vec::new() };
        let life = Past::before(self.run, end);
        let began = life.last_here(|event| matches!(event, Event::Started { .. }));
        let disk = life.struck_by(ActionKind::Disk).filter(|disk| Some(*disk) > began);
        // A file that was truncated at a load is continued.
        let cut = life.last_here(|event| matches!(event, Event::DataLoaded { cut, .. } if *cut > 0));
        let cut = cut.filter(|cut| Some(*cut) > began);
        disk.into_iter().chain(cut).chain([self.cause_of_end(end)]).collect()
    }

    /// The last end of the process at the place of the effect: the entry that caused it, or the event itself if the
    /// process exited.
    pub(super) fn last_end_here(&self) -> Option<usize> {
        self.last_here(ends_process).map(|end| self.cause_of_end(end))
    }

    /// Why the node does not respond to this place: its process is gone or stopped, a fault separates the two, or one
    /// of them restarted with a different address or id.
    pub(super) fn silence(&self, node: NodeIx) -> Option<usize> {
        let last_life = self.last_of(node, |event| stops_process(event) || starts_process(event));
        if let Some(end) = last_life.filter(|last| stops_process(&self.record(*last).event)) {
            return Some(self.cause_of_end(end));
        }
        let (separating_fault, is_open) =
            self.last_fault(self.effect().at_ns, &|it| self.separates(it, node));
        if is_open {
            return separating_fault;
        }
        let restarted =
            |event: &Event| starts_process(event) || matches!(event, Event::IdentityChanged { .. });
        separating_fault.max(self.last_of(node, restarted)).max(self.last_here(restarted))
    }

    /// What began the silence for which the effect, a PFAIL, suspects the node.
    pub(super) fn first_silence(&self, node: NodeIx) -> Option<usize> {
        match Silence::behind_suspicion(self.run, self.number()) {
            Some(silence) => silence.beginning(self.run).filter(|it| *it < self.number()),
            None => self.silence(node),
        }
    }

    /// Why the node responds again.
    pub(super) fn reconnection(&self, node: NodeIx) -> Option<usize> {
        let back = self.last_of(node, starts_process).max(self.last_here(starts_process));
        let healed = self.last(|record| match record.event {
            Event::Healed => true,
            Event::FaultEnded { fault } => {
                let has_ended = |it: Execution<'_>| it.number == fault && it.end_ns() == record.at_ns;
                // A fault that ends as it begins has separated nobody.
                Execution::last(self.run, record.at_ns.saturating_sub(1), &has_ended)
                    .is_some_and(|it| self.separates(it, node))
            }
            _ => false,
        });
        // If there was no fault, an operator connected the two nodes.
        back.max(healed).or_else(|| self.command())
    }

    /// The timeline entry that ended a process, or the event itself if the process exited.
    pub(super) fn cause_of_end(&self, end: usize) -> usize {
        let past = Past::before(self.run, end);
        past.struck()
            .filter(|cause_of_end| self.record(*cause_of_end).at_ns == self.record(end).at_ns)
            .unwrap_or(end)
    }

    /// The last network fault between any two of these places that was active or had ended recently.
    pub(super) fn between(&self, places: &[Place], now_ns: u64) -> Option<usize> {
        let names: Vec<String> = places.iter().map(|place| self.run.names.place(*place)).collect();
        let separates = |it: Execution<'_>| {
            names.iter().any(|one| names.iter().any(|other| one < other && it.separates(one, other)))
        };
        self.last_fault(now_ns, &separates).0
    }

    /// The last of these faults that is active, or else the last one that ended recently; and whether it is active.
    fn last_fault(&self, now_ns: u64, is_meant: &dyn Fn(Execution<'_>) -> bool) -> (Option<usize>, bool) {
        let lasting = |until_ns| {
            self.executions().find(|it| is_meant(*it) && it.end_ns() >= until_ns).map(|it| it.record)
        };
        let active = lasting(now_ns);
        (active.or_else(|| lasting(now_ns.saturating_sub(FORGOTTEN_NS))), active.is_some())
    }

    fn separates(&self, fault: Execution<'_>, node: NodeIx) -> bool {
        let Some((here, there)) = self.effect().place.zip(self.place_of(node)) else { return false };
        match fault.kind.harm() {
            Some(Harm::DelaysProcess | Harm::ImpairsProcess) => fault.hits(here) || fault.hits(there),
            // The end of a process has its own event.
            _ => fault.separates(&self.run.names.place(here), &self.run.names.place(there)),
        }
    }
}
