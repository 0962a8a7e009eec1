//! The story of a harm. It tells the user's run, so that its times agree with `-v`, but only what the reduced run has too.

use std::rc::Rc;

use rcsim_observe::impact::Executed;
use rcsim_observe::{Event, EventKind, Place, Record, Summary};

use super::roles::victims;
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

/// Adds the earlier promotions among those of `masters` that have given its role to a node which these executions hit.
pub(super) fn add_promotions(
    story: &mut Vec<Record>,
    run: &Summary,
    executions: &[Executed],
    masters: &[Place],
) {
    let facts = || executions.iter().map(|it| &run.faults[it.fault].executions[it.round]);
    let from_ns = facts().map(|it| it.start_ns).min().unwrap_or(0);
    let hit = Vec::from_iter(facts().flat_map(|it| victims(it, run)));
    for &master in masters {
        let is_promotion = |it: &&Record| {
            it.at_ns < from_ns && it.place == Some(master) && it.event.kind() == EventKind::Promoted
        };
        let Some(promotion) = run.records.iter().rfind(is_promotion) else { continue };
        let Event::Promoted { old_master, .. } = promotion.event else { continue };
        let old_master = old_master.and_then(|it| run.names.nodes.get(it.index())?.1);
        if hit.contains(&master) || old_master.is_some_and(|it| hit.contains(&it)) {
            story.insert(story.partition_point(|it| it.at_ns <= promotion.at_ns), promotion.clone());
        }
    }
}
