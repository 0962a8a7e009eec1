//! Commands and programs of the operator that failed, and slots that they left open.

use rcsim_observe::Event;
use rcsim_observe::impact::{FailedOperation, HarmKind};
use rcsim_report::narration::named;
use rcsim_report::{failed_operations, reason_text};
use rcsim_runner::{FinishedRun, Harm};

use super::{Incident, Severity, row_lines};
use crate::explanation::obstacles::Obstacles;
use crate::node_states::RecordedRun;

/// How redis-cli and the servers mark a line as an error.
const ERROR_MARKS: [&str; 6] = ["ERR", "rror", "[WARNING]", "failed", "Could not", "NOAUTH"];
/// The most characters of a program's output that are quoted.
const LONGEST_QUOTE: usize = 160;

pub(super) fn incidents(finished: FinishedRun<'_>, run: RecordedRun<'_>) -> Vec<Incident> {
    [failed_entry(run), manual_failover(finished, run), atomic_migration(finished, run)]
        .into_iter()
        .flatten()
        .collect()
}

/// The first command or program that failed, or else a slot that was left open.
fn failed_entry(run: RecordedRun<'_>) -> Option<Incident> {
    let open = open_slot(run);
    let Some(operation) = run.summary.impact.failed_operations.iter().find(|it| it.entry.is_some()) else {
        let (effect, opened) = open?;
        let period = run.records[opened].at_ns..run.sim_ns;
        let incident =
            Incident::of_period(Severity::Disturbance, period, effect, |it| !it.impact.open_slots.is_empty());
        return Some(Incident { records: vec![opened], ..incident });
    };
    let open = open.filter(|(_, opened)| run.records[*opened].at_ns <= operation.at_ns);
    let severity = if open.is_some() { Severity::Stuck } else { Severity::Interruption };
    let original = operation.clone();
    let harm = Harm::new(HarmKind::Other("this".to_owned()), operation.at_ns, move |other| {
        other
            .impact
            .failed_operations
            .iter()
            .any(|it| it.entry == original.entry && it.failure == original.failure)
    });
    let effect = failed_operations::in_words(operation, &run);
    let incident = Incident::new(severity, 0, effect, vec![harm.of_entry(operation.entry.clone())]);
    Some(
        incident
            .with(last_error(run, operation))
            .with(row_lines(&run, "blocked"))
            .with(open.map(|(remark, _)| remark)),
    )
}

/// The first slot that is open at the end, in words, and the record that opened it.
fn open_slot(run: RecordedRun<'_>) -> Option<(String, usize)> {
    let (open, others) = run.summary.impact.open_slots.split_first()?;
    let more =
        if others.is_empty() { String::new() } else { format!(", one of {} open slots", others.len() + 1) };
    let places = [&open.migrating[..], &open.importing[..]].concat();
    let opens = |it: &Event| matches!(it, Event::SlotOpened { slot, .. } if *slot == open.slot);
    let opened = run.last_at(*places.first()?, 0..run.records.len(), opens)?;
    Some((
        format!("slot {} is still open on {} at the end{more}", open.slot, named(&places, &run.names)),
        opened,
    ))
}

/// The last error that a failed program printed, or else its last line.
fn last_error(run: RecordedRun<'_>, operation: &FailedOperation) -> Option<String> {
    let mut programs = run.summary.programs.iter();
    let shown = programs
        .rfind(|it| Some(&it.id) == operation.entry.as_ref() && it.started_ns <= operation.at_ns)?
        .shown();
    let mut lines = shown.lines().map(|line| line.trim().trim_matches('.')).filter(|line| !line.is_empty());
    let is_error = |line: &&str| ERROR_MARKS.iter().any(|mark| line.contains(mark));
    let line = lines.clone().rfind(is_error).or_else(|| lines.next_back())?;
    Some(format!("it printed \"{}\"", line.chars().take(LONGEST_QUOTE).collect::<String>()))
}

/// A CLUSTER FAILOVER that was answered with OK, and timed out.
fn manual_failover(finished: FinishedRun<'_>, run: RecordedRun<'_>) -> Option<Incident> {
    let (replica, asked, ended) = run.records.iter().enumerate().rev().find_map(|(index, record)| {
        let place = record.place?;
        if !matches!(record.event, Event::ManualFailoverRequested { .. }) {
            return None;
        }
        let ends = |event: &Event| matches!(event, Event::ManualFailoverTimedOut | Event::Promoted { .. });
        let ended = run.first_at(place, index..run.records.len(), ends)?;
        (run.records[ended].event == Event::ManualFailoverTimedOut).then_some((place, index, ended))
    })?;
    let until_ns = run.records[ended].at_ns;
    let effect =
        format!("the manual failover of {} timed out at {}", run.names.place(replica), run.time(until_ns));
    let obstacles = Obstacles::since(run, &[replica], run.records[asked].at_ns, until_ns - 1);
    Some(Incident::of_event(finished, Severity::Stuck, ended, effect).with(obstacles.clauses()))
}

fn atomic_migration(finished: FinishedRun<'_>, run: RecordedRun<'_>) -> Option<Incident> {
    run.records.iter().enumerate().find_map(|(index, record)| {
        let Event::SlotMigrationFailed { other, why, .. } = record.event else { return None };
        let ends = named(&[record.place?, run.place_of(other)?], &run.names);
        let effect = format!("the slot migration between {ends} failed at {}", run.time(record.at_ns));
        let incident = Incident::of_event(finished, Severity::Interruption, index, effect);
        Some(incident.with([reason_text::slot_migration(why).to_owned()]))
    })
}
