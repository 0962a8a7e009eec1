//! Commands and programs of the operator that failed, and slots that they left open.

use std::ops::Range;

use rcsim_observe::impact::{FailedOperation, OperationFailure};
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{Event, EventKind, Place, Record};
use rcsim_report::time::rounded;
use rcsim_report::{failed_operations, reason_text};

use super::quotes::few_nodes;
use super::{Cause, Incident, Measure, Severity, links, refusals, silence};
use crate::causality::Execution;
use crate::explanation::obstacles::Obstacles;
use crate::node_states::RecordedRun;

/// How redis-cli and the servers mark a line as an error.
const ERROR_MARKS: [&str; 6] = ["ERR", "rror", "[WARNING]", "failed", "Could not", "NOAUTH"];
/// The most characters of a program's output that are quoted.
const LONGEST_QUOTE: usize = 160;
/// A program ends within this time after the reply that stops it, in ns.
const LAST_REPLY_NS: u64 = 100_000_000;

pub(super) fn incidents(run: RecordedRun<'_>) -> Vec<Incident> {
    [failed_entry(run), manual_failover(run), atomic_migration(run)].into_iter().flatten().collect()
}

/// The first command or program that failed, or else a slot that was left open.
fn failed_entry(run: RecordedRun<'_>) -> Option<Incident> {
    let Some(operation) = run.summary.impact.failed_operations.iter().find(|it| it.entry.is_some()) else {
        let (effect, opened) = open_slot(run)?;
        let causes = vec![Cause::new("a move began and did not end".to_owned(), [opened])];
        let incident = Incident::new(
            Severity::Disturbance,
            run.records[opened].at_ns,
            run.sim_ns,
            effect,
            Measure::OpenSlots,
        );
        return Some(Incident { causes, ..incident });
    };
    let entry = Execution::last(run, operation.at_ns, &|it| operation.entry.as_ref() == Some(&it.ledger.id))?;
    let open = open_slot(run)
        .filter(|(_, opened)| (entry.record..run.count_until(operation.at_ns)).contains(opened));
    let severity = if open.is_some() { Severity::Stuck } else { Severity::Interruption };
    let mut incident = Incident::new(
        severity,
        operation.at_ns,
        operation.at_ns,
        failed_operations::in_words(operation, &run),
        Measure::Failure(entry.ledger.id.clone()),
    );
    incident.causes = if entry.is_program() {
        why_program_failed(run, operation, entry)
    } else {
        why_command_failed(run, operation).into_iter().collect()
    };
    incident.records.push(entry.record);
    if let Some((remark, opened)) = open {
        incident.details.push(remark);
        incident.records.push(opened);
    }
    Some(incident)
}

/// The first slot that is open at the end, in words, and the record that opened it.
fn open_slot(run: RecordedRun<'_>) -> Option<(String, usize)> {
    let (open, others) = run.summary.impact.open_slots.split_first()?;
    let more =
        if others.is_empty() { String::new() } else { format!(", one of {} open slots", others.len() + 1) };
    let places = [&open.migrating[..], &open.importing[..]].concat();
    let opened = run.last_at(
        *places.first()?,
        0..run.records.len(),
        |it| matches!(it, Event::SlotOpened { slot, .. } if *slot == open.slot),
    )?;
    Some((
        format!("slot {} is still open on {} at the end{more}", open.slot, few_nodes(run, &places)),
        opened,
    ))
}

/// The state of the node that got the command. The effect has its error.
fn why_command_failed(run: RecordedRun<'_>, operation: &FailedOperation) -> Option<Cause> {
    let name = operation.node.as_ref()?;
    let at_ns = operation.at_ns;
    let place = Place(run.names.places.iter().position(|it| it == name)? as u32);
    if operation.failure == OperationFailure::NoReply {
        return silence::of(run, place, "", at_ns..=at_ns)
            .or_else(|| silence::stopped(run, place, run.sim_ns));
    }
    let master = links::master_of(run, place, at_ns);
    let role = match (master, run.states.at(place, at_ns)?) {
        (Some(master), _) => format!("a replica of {}", run.names.place(master)),
        (None, state) if !state.is_master => "a replica".to_owned(),
        (None, state) => format!("a master {} slots", if state.has_slots { "with" } else { "without" }),
    };
    let trouble =
        silence::of(run, place, "", at_ns..=at_ns).or_else(|| silence::of(run, master?, name, at_ns..=at_ns));
    Some(Cause::new(format!("{name} refused it while it was {role}"), []).join("; ", trouble))
}

/// The MIGRATE or the refusal that ended the program, and its own words.
fn why_program_failed(run: RecordedRun<'_>, operation: &FailedOperation, entry: Execution<'_>) -> Vec<Cause> {
    let is_it = |it: &&ProgramRun| it.id == entry.ledger.id && it.started_ns <= operation.at_ns;
    let Some(program) = run.summary.programs.iter().rfind(is_it) else { return Vec::new() };
    let at_ns = operation.at_ns;
    if operation.failure == OperationFailure::Killed {
        let kills = |it: Execution<'_>| {
            it.kind.is_fault() && it.start_ns() == at_ns && it.targets().contains(&program.terminal)
        };
        return Execution::last(run, at_ns, &kills).map(Execution::cause).into_iter().collect();
    }
    let shown = program.shown();
    let mut lines = shown.lines().map(|line| line.trim().trim_matches('.')).filter(|line| !line.is_empty());
    let is_error = |line: &&str| ERROR_MARKS.iter().any(|mark| line.contains(mark));
    let error = lines.clone().rfind(is_error).or_else(|| lines.next_back());
    let printed = error.map(|line| {
        Cause::new(format!("it printed \"{}\"", line.chars().take(LONGEST_QUOTE).collect::<String>()), [])
    });
    let during = entry.record..run.count_until(at_ns);
    let mut last = run.count_until(at_ns.saturating_sub(LAST_REPLY_NS)).max(entry.record)..during.end;
    let met = last.find_map(|it| failed_migrate(run, it, program)).or_else(|| {
        error.filter(|line| line.contains("CLUSTERDOWN")).and_then(|_| down_party(run, during, at_ns))
    });
    met.into_iter().chain(printed).collect()
}

/// The failure of a MIGRATE in this record, with the program's timeout and the state of the target.
fn failed_migrate(run: RecordedRun<'_>, record: usize, program: &ProgramRun) -> Option<Cause> {
    let Record { at_ns, place: Some(source), event: Event::MigrateFailed { slot, timed_out, .. } } =
        run.records[record]
    else {
        return None;
    };
    let opened = run.last_at(
        source,
        0..record,
        |it| matches!(it, Event::SlotOpened { slot: open, .. } if *open == slot),
    )?;
    let Event::SlotOpened { other, .. } = run.records[opened].event else { return None };
    let how =
        match (timed_out, program.line.split_whitespace().skip_while(|it| *it != "--cluster-timeout").nth(1))
        {
            (true, Some(limit)) => format!("timed out (--cluster-timeout {limit})"),
            (true, None) => "timed out".to_owned(),
            (false, _) => "failed".to_owned(),
        };
    let name = run.names.place(source);
    let target = run.place_of(other)?;
    let text = format!("a MIGRATE of slot {slot} from {name} to {} {how}", run.names.place(target));
    Some(Cause::new(text, [record]).join("; ", silence::of(run, target, &name, at_ns..=at_ns)))
}

/// Why a node that opened a slot among these records saw the cluster as down at a time.
fn down_party(run: RecordedRun<'_>, during: Range<usize>, at_ns: u64) -> Option<Cause> {
    let opened = run.records[during].iter().rev().filter(|it| matches!(it.event, Event::SlotOpened { .. }));
    // The last two are the source and the target.
    opened.take(2).find_map(|record| refusals::cluster_down(run, record.place?, at_ns))
}

/// A CLUSTER FAILOVER that was answered with OK, and timed out.
fn manual_failover(run: RecordedRun<'_>) -> Option<Incident> {
    let (replica, asked, ended) = run.records.iter().enumerate().rev().find_map(|(index, record)| {
        let place = record.place?;
        if !matches!(record.event, Event::ManualFailoverRequested { .. }) {
            return None;
        }
        let ends = |event: &Event| matches!(event, Event::ManualFailoverTimedOut | Event::Promoted { .. });
        let ended = run.first_at(place, index..run.records.len(), ends)?;
        (run.records[ended].event == Event::ManualFailoverTimedOut).then_some((place, index, ended))
    })?;
    let name = run.names.place(replica);
    let from_ns = run.records[asked].at_ns;
    let until_ns = run.records[ended].at_ns;
    let effect = format!("the manual failover of {name} timed out after {}", rounded(until_ns - from_ns));
    let master = links::master_of(run, replica, from_ns)?;
    let causes = Obstacles::during(run, replica, master, from_ns, until_ns).into_iter().collect();
    let measure = Measure::Events(replica, EventKind::ManualFailoverTimedOut);
    let incident = Incident::new(Severity::Stuck, from_ns, until_ns, effect, measure);
    Some(Incident { places: vec![replica], causes, records: vec![ended], ..incident })
}

fn atomic_migration(run: RecordedRun<'_>) -> Option<Incident> {
    run.records.iter().enumerate().find_map(|(index, record)| {
        let Event::SlotMigrationFailed { other, why, .. } = record.event else { return None };
        let ends: [Place; 2] = [record.place?, run.place_of(other)?];
        let at_ns: u64 = record.at_ns;
        let effect =
            format!("the slot migration between {} failed at {}", few_nodes(run, &ends), run.time(at_ns));
        let behind = silence::of(run, ends[1], &run.names.place(ends[0]), at_ns..=at_ns);
        let causes =
            vec![Cause::new(reason_text::slot_migration(why).to_owned(), [index]).join("; ", behind)];
        Some(Incident {
            causes,
            ..Incident::new(
                Severity::Interruption,
                at_ns,
                at_ns,
                effect,
                Measure::Events(ends[0], record.event.kind()),
            )
        })
    })
}
