//! Why a master served reads and refused writes.

use rcsim_observe::impact::{DownCause, DownPhase, Downtime, ShardDowntime};
use rcsim_observe::{ActionKind, Event, Place};
use rcsim_report::ending::slots_or_all;

use crate::node_states::RecordedRun;

/// The longest part of a period without writes, and the setting or the event behind it.
pub(super) fn clauses(run: RecordedRun<'_>, outage: &Downtime, shard: &ShardDowntime) -> Vec<String> {
    let Some(phase) = shard.phases(outage.until_ns).max_by_key(|it| it.ns.end - it.ns.start) else {
        return Vec::new();
    };
    let Some(master) = phase.master else { return Vec::new() };
    let refusal = rcsim_report::answer::past_tense(phase.cause, 1);
    let name = run.names.place(master);
    let slots = slots_or_all(phase.slots);
    let mut clauses = vec![format!("from {}, {name} {refusal} for {slots}", run.time(phase.ns.start))];

    let values = |names: &[&str]| {
        let settings = run.states.settings(master, phase.ns.start)?;
        let pairs = names.iter().filter_map(|name| Some(format!("{name} {}", settings.get(name)?)));
        Some(format!("it had {}", Vec::from_iter(pairs).join(" and ")))
    };
    clauses.extend(match phase.cause {
        DownCause::NoReplicas => values(&["min-replicas-to-write", "min-replicas-max-lag"]),
        DownCause::OutOfMemory => values(&["maxmemory", "maxmemory-policy"]),
        DownCause::DiskError => of_disk(run, master, &phase),
        _ => None,
    });
    clauses
}

/// A failed fsync in the background has no event. It is the only other reason for MISCONF.
fn of_disk(run: RecordedRun<'_>, master: Place, phase: &DownPhase<'_>) -> Option<String> {
    let is_of_files = |it: &Event| {
        matches!(
            it,
            Event::AofError
                | Event::AofErrorOver
                | Event::RdbSaveFailed
                | Event::RdbSaved { .. }
                | Event::Started { .. }
        )
    };
    let middle_ns = phase.ns.start.midpoint(phase.ns.end);
    match run.last_at(master, 0..run.count_until(middle_ns), is_of_files).map(|it| &run.records[it].event) {
        Some(Event::AofError) => return Some("it could not write its AOF".to_owned()),
        Some(Event::RdbSaveFailed) => return Some("its last snapshot had failed".to_owned()),
        _ => {}
    }

    let name = run.names.place(master);
    let faults =
        run.faults.iter().filter(|it| it.kind == Some(ActionKind::Disk)).flat_map(|it| &it.executions);
    let last = faults
        .filter(|it| it.targets.contains(&name) && it.start_ns <= phase.ns.start)
        .max_by_key(|it| it.start_ns)?;
    let has_aof = run.states.settings(master, phase.ns.start)?.appendonly;
    has_aof.then(|| match last.end_ns.filter(|end_ns| *end_ns < middle_ns) {
        Some(end_ns) => format!(
            "an fsync of its AOF had failed; the disk recovered at {}, but only a new write would cause another fsync (the \
             known weakness W-X-41)",
            run.time(end_ns)
        ),
        None => "an fsync of its AOF had failed".to_owned(),
    })
}
