//! Finds why a node did not answer. The steps of an explanation and its first lines both use this search.

use std::ops::RangeInclusive;

use rcsim_observe::circumstances::BlockCause;
use rcsim_observe::{ActionKind, ActionSubject, Event, Harm, Place, Record};
use rcsim_report::blocks::BlockGroup;

use super::{Execution, cause_of_end};
use crate::node_states::RecordedRun;

/// A shorter load at startup delays nothing, in ns.
const SHORTEST_LOAD_NS: u64 = 1_000_000_000;

/// Why a node did not answer.
pub(crate) enum Silence<'a> {
    /// Its process had ended or was paused, with this record.
    Stopped(usize),
    /// It was loading its files, from this record on.
    Loading(usize),
    Blocked(BlockGroup),
    /// A network or clock fault was active, or a restart had changed its address.
    Entry(Execution<'a>),
}

impl<'a> Silence<'a> {
    /// Why a node did not answer a host in a period, in ns. A stop or a block counts if it covers a good part of the period,
    /// and a link that is merely degraded comes last.
    pub(crate) fn of(
        run: RecordedRun<'a>,
        place: Place,
        host: &str,
        period: RangeInclusive<u64>,
    ) -> Option<Silence<'a>> {
        let name = run.names.place(place);
        let from_ns = *period.start();
        let until_ns = *period.end();
        let stopped = |at_ns| down(run, place, at_ns).map(Silence::Stopped);
        let fault = |harm, period| {
            Execution::active(run, period, &|it| it.kind.harm() == Some(harm) && it.separates(&name, host))
                .map(Silence::Entry)
        };
        let blocks = BlockGroup::largest(&run, &|it| it == place, period.clone());
        stopped(from_ns)
            .or_else(|| Silence::loading(run, place, until_ns))
            .or_else(|| blocks.filter(|it| it.total_ns >= (until_ns - from_ns) / 3).map(Silence::Blocked))
            .or_else(|| fault(Harm::BlocksPackets, from_ns..=from_ns))
            .or_else(|| stopped(until_ns))
            .or_else(|| stopped(from_ns.midpoint(until_ns)))
            .or_else(|| fault(Harm::BlocksPackets, period.clone()))
            .or_else(|| fault(Harm::DegradesLinks, period))
    }

    /// Why a node flagged another one with this PFAIL record.
    pub(crate) fn behind_suspicion(run: RecordedRun<'a>, pfail: usize) -> Option<Silence<'a>> {
        let Record { at_ns, place: Some(observer), event: Event::Pfail { subject } } = run.records[pfail]
        else {
            return None;
        };
        let timeout_ms = run.states.at(observer, at_ns).map_or(0, |state| state.node_timeout_ms);
        let place = run.place_of(subject)?;
        let period = at_ns.saturating_sub(timeout_ms.saturating_mul(1_000_000))..=at_ns;
        let is_clock = |it: Execution<'_>| it.kind == ActionKind::Clock && it.hits(observer);
        Silence::of(run, place, &run.names.place(observer), period.clone())
            .or_else(|| Execution::new_address(run, place, at_ns).map(Silence::Entry))
            .or_else(|| Silence::of(run, observer, &run.names.place(place), period.clone()))
            .or_else(|| Execution::active(run, period, &is_clock).map(Silence::Entry))
    }

    /// That a node was loading its files at a time, if it was.
    pub(crate) fn loading(run: RecordedRun<'_>, place: Place, at_ns: u64) -> Option<Silence<'a>> {
        let began =
            run.last_at(place, 0..run.count_until(at_ns), |it| matches!(it, Event::LoadingStarted { .. }))?;
        let end_ns = end_of_load_ns(run, place, began);
        (end_ns >= at_ns.max(run.records[began].at_ns + SHORTEST_LOAD_NS)).then_some(Silence::Loading(began))
    }

    /// The record with which it began, if there is one.
    pub(crate) fn beginning(&self, run: RecordedRun<'_>) -> Option<usize> {
        let blocks = match self {
            Silence::Stopped(stop) => return Some(cause_of_end(run, *stop)),
            Silence::Loading(began) => return Some(*began),
            Silence::Entry(entry) => return Some(entry.record),
            Silence::Blocked(blocks) => blocks,
        };
        let place = blocks.places[0];
        let from_ns = blocks.from_ns;
        let fault =
            |kind| Execution::active(run, from_ns..=blocks.until_ns, &|it| it.kind == kind && it.hits(place));
        let entry = match blocks.cause {
            BlockCause::Migrate(target) => {
                if let Some(stop) = down(run, target?, from_ns.midpoint(blocks.until_ns)) {
                    return Some(cause_of_end(run, stop));
                }
                let [source, target] = [place, target?].map(|it| run.names.place(it));
                Execution::active(run, from_ns..=blocks.until_ns, &|it| it.separates(&source, &target))
            }
            BlockCause::Fsync(_) | BlockCause::Write(_) => fault(ActionKind::Disk),
            BlockCause::SlowLoop => fault(ActionKind::Slow),
            BlockCause::Script | BlockCause::Command | BlockCause::FlushCommand | BlockCause::Reset => {
                Execution::last(run, from_ns, &|it| match it.is_program() {
                    true => it.end_ns() >= from_ns,
                    false => it.kind.subject() == ActionSubject::Command && it.hits(place),
                })
            }
            _ => None,
        };
        entry.or_else(|| Execution::shutdown(run, place, from_ns)).map(|it| it.record)
    }
}

/// When the load that began with a record was finished or cut short.
fn end_of_load_ns(run: RecordedRun<'_>, place: Place, began: usize) -> u64 {
    let ends = |event: &Event| matches!(event, Event::DataLoaded { .. }) || stops_process(event);
    run.first_at(place, began..run.records.len(), ends).map_or(run.sim_ns, |it| run.records[it].at_ns)
}

/// The end or the pause of the process at a place, if it did not run at a time.
pub(crate) fn down(run: RecordedRun<'_>, place: Place, at_ns: u64) -> Option<usize> {
    run.last_at(place, 0..run.count_until(at_ns), |it| stops_process(it) || starts_process(it))
        .filter(|last| stops_process(&run.records[*last].event))
}

/// Whether a process stops responding with this event.
pub(crate) fn stops_process(event: &Event) -> bool {
    ends_process(event) || *event == Event::Paused
}

pub(crate) fn ends_process(event: &Event) -> bool {
    matches!(event, Event::Crashed | Event::PoweredOff | Event::Exited { .. })
}

/// Whether a process starts responding with this event.
pub(crate) fn starts_process(event: &Event) -> bool {
    matches!(event, Event::Started { .. } | Event::Resumed)
}
