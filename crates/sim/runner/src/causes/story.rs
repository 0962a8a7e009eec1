//! The story of a harm. It tells the user's run, so that its times agree with `-v`, but only what the reduced run has too.

use std::rc::Rc;

use rcsim_observe::impact::Executed;
use rcsim_observe::{Event, EventKind, Place, Record, Summary};

use crate::story::StoryFilter;

/// An event of a node, as far as it is the same with another seed.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Likeness {
    kind: EventKind,
    place: Option<Place>,
    about: Option<Place>,
    reason: Option<&'static str>,
}

/// Such an event with its time.
#[derive(Clone, Copy)]
pub(super) struct Sighting {
    at_ns: u64,
    likeness: Likeness,
}

pub(super) fn sightings(run: &Summary) -> Rc<[Sighting]> {
    run.records.iter().map(|it| Sighting { at_ns: it.at_ns, likeness: likeness(it, run) }).collect()
}

fn likeness(record: &Record, run: &Summary) -> Likeness {
    // Which node is the first to notice a failure, and whose votes count, is chance.
    let is_anywhere =
        matches!(record.event, Event::Pfail { .. } | Event::Fail { .. } | Event::VoteGranted { .. });
    Likeness {
        kind: record.event.kind(),
        place: if is_anywhere { None } else { record.place },
        about: record.event.about().and_then(|node| run.names.nodes.get(node.index())?.1),
        reason: record.event.reason(),
    }
}

/// The records of these executions up to `until_ns`, and the records since then that have a twin within `slack_ns`.
pub(super) fn common_records(
    run: &Summary,
    executions: &[Executed],
    witness: &[Sighting],
    until_ns: u64,
    slack_ns: u64,
) -> Vec<Record> {
    let facts = || executions.iter().map(|it| (it.fault as u32, &run.faults[it.fault].executions[it.round]));
    let from_ns = facts().map(|(_, it)| it.start_ns).min().unwrap_or(0);
    let mut is_taken = vec![false; witness.len()];
    let mut story = StoryFilter::default();

    let is_common = |record: &&Record| match record.event {
        Event::FaultStarted { fault } => {
            facts().any(|(number, it)| number == fault && it.start_ns == record.at_ns)
        }
        Event::FaultEnded { fault } => {
            facts().any(|(number, it)| number == fault && it.end_ns == Some(record.at_ns))
        }
        _ if !story.keeps(record) => false,
        _ => {
            let wanted = likeness(record, run);
            let first =
                witness.partition_point(|it| it.at_ns < record.at_ns.saturating_sub(slack_ns).max(from_ns));
            let mut near =
                (first..witness.len()).take_while(|it| witness[*it].at_ns <= record.at_ns + slack_ns);
            let twin = near.find(|it| !is_taken[*it] && witness[*it].likeness == wanted);
            twin.inspect(|it| is_taken[*it] = true).is_some()
        }
    };
    run.records
        .iter()
        .filter(|it| (from_ns..=until_ns).contains(&it.at_ns))
        .filter(is_common)
        .cloned()
        .collect()
}
