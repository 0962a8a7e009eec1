//! Finds the executions of timeline entries: when they were active, and whom they hit.

use std::ops::RangeInclusive;

use rcsim_observe::{ActionKind, Event, FaultExecution, Place};

use crate::node_states::RecordedRun;

/// One execution of a timeline entry.
#[derive(Clone, Copy)]
pub(crate) struct Execution<'a> {
    pub(crate) run: RecordedRun<'a>,
    /// The record of its start.
    pub(crate) record: usize,
    pub(crate) number: u32,
    /// Its times and its hosts.
    pub(crate) facts: &'a FaultExecution,
    pub(crate) kind: ActionKind,
}

impl<'a> Execution<'a> {
    /// The one that begins with this record.
    pub(crate) fn of(run: RecordedRun<'a>, record: usize) -> Option<Execution<'a>> {
        let Event::FaultStarted { fault: number } = run.records[record].event else { return None };
        let ledger = run.summary.faults.get(number as usize)?;
        let facts = ledger.execution_at(run.records[record].at_ns)?;
        Some(Execution { run, record, number, facts, kind: ledger.kind? })
    }

    /// The last matching one that began up to a time.
    pub(crate) fn last(
        run: RecordedRun<'a>,
        until_ns: u64,
        is_it: &dyn Fn(Execution<'a>) -> bool,
    ) -> Option<Execution<'a>> {
        (0..run.count_until(until_ns))
            .rev()
            .filter_map(|index| Execution::of(run, index))
            .find(|it| is_it(*it))
    }

    /// The last matching one that was active at some time of a period, in ns.
    pub(crate) fn active(
        run: RecordedRun<'a>,
        period: RangeInclusive<u64>,
        is_it: &dyn Fn(Execution<'a>) -> bool,
    ) -> Option<Execution<'a>> {
        Execution::last(run, *period.end(), &|it| is_it(it) && it.end_ns() >= *period.start())
    }

    pub(crate) fn start_ns(self) -> u64 {
        self.run.records[self.record].at_ns
    }

    /// The end of a fault that lasts, or of a program.
    pub(crate) fn end_ns(self) -> u64 {
        self.facts.end_ns.unwrap_or(self.run.sim_ns)
    }

    pub(crate) fn hits(self, place: Place) -> bool {
        self.targets().contains(&self.run.names.place(place))
    }

    /// Whether it is a network fault between two hosts. A host on both sides is listed only on the first.
    pub(crate) fn separates(self, one: &str, other: &str) -> bool {
        let sides = self.sides();
        let side_of = |host: &str| sides.iter().position(|side| side.iter().any(|name| name == host));
        self.kind.is_network_fault()
            && side_of(one)
                .zip(side_of(other))
                .is_some_and(|(one, other)| one != other || sides.iter().any(|side| side.is_empty()))
    }

    pub(crate) fn is_program(self) -> bool {
        matches!(self.kind, ActionKind::Cli | ActionKind::Script)
    }

    pub(crate) fn targets(self) -> &'a [String] {
        &self.facts.targets
    }

    pub(crate) fn sides(self) -> &'a [Vec<String>] {
        &self.facts.sides
    }

    /// The restart that gave a node another address, if that was its last one.
    pub(crate) fn new_address(run: RecordedRun<'a>, place: Place, at_ns: u64) -> Option<Execution<'a>> {
        Execution::last(run, at_ns, &|it| it.kind == ActionKind::Restart && it.hits(place))
            .filter(|it| run.states.has_moved(place, it.start_ns()))
    }

    /// The entry that has told a node's process to shut down, up to a time.
    pub(crate) fn shutdown(run: RecordedRun<'a>, place: Place, at_ns: u64) -> Option<Execution<'a>> {
        let runs_on = |it: &Event| matches!(it, Event::Started { .. } | Event::ShutdownCancelled);
        Execution::last(run, at_ns, &|it| it.kind == ActionKind::Stop && it.hits(place))
            .filter(|it| run.last_at(place, it.record..run.count_until(at_ns), runs_on).is_none())
    }
}
