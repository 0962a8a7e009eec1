//! Explains a promotion by comparing the winner with the other replicas of the same master.

use rcsim_observe::reason::{CannotFailover, PromotionCause};
use rcsim_observe::{Event, Place};
use rcsim_protocol::NodeIx;
use rcsim_report::candidacy::Candidacy;

use super::attempt::Attempt;
use super::{Obstacle, Obstacles, Replica};
use crate::causality::role_of;
use crate::node_states::RecordedRun;

/// The last promotion of another replica of the master that this replica had at that time.
pub(super) fn last_promotion(replica: Replica<'_>) -> Option<usize> {
    let Replica { run, place, end, .. } = replica;
    (0..end).rfind(|index| {
        let took_slots =
            matches!(run.records[*index].event, Event::Promoted { slots: 1.., old_master: Some(_), .. });
        took_slots
            && run.records[*index].place != Some(place)
            && role_of(run, place, *index).master() == old_master(run, *index)
    })
}

/// The master that a promotion replaced.
pub(super) fn old_master(run: RecordedRun<'_>, promotion: usize) -> Option<NodeIx> {
    if let Event::Promoted { old_master, .. } = run.records[promotion].event { old_master } else { None }
}

/// Another replica was promoted.
pub(super) fn explain<'a>(
    replica: Replica<'a>,
    promotion: usize,
    attempt: Option<&Attempt>,
    found: &mut Obstacles<'a>,
) {
    let run = replica.run;
    let record = &replica.run.records[promotion];
    let (Some(winner), &Event::Promoted { cause, old_master: Some(master), .. }) =
        (record.place, &record.event)
    else {
        return;
    };
    found.add(replica, Obstacle::Rival { winner, master, promotion, cause }, [promotion]);
    if cause != PromotionCause::Election {
        return;
    }
    let own = attempt.and_then(|attempt| last_candidacy(run, replica.place, attempt.first, promotion));
    match (last_candidacy(run, winner, 0, promotion), own) {
        (Some(winner), Some(own)) => found.add(replica, Obstacle::Outranked { master, winner, own }, []),
        _ => {
            found.add(replica, Obstacle::Unscheduled, []);
            found.cite(replica, super::down(run, replica.place, record.at_ns).as_slice());
            found.records.extend(super::fault_between(
                run,
                promotion,
                &[replica.place, winner],
                record.at_ns,
            ));
        }
    }
}

/// Why this replica won an election, and not the next one. `None` if no other replica had scheduled one, or if
/// the winner was refused and stood again while the other one waited: then their delays do not explain the result.
pub(in crate::explanation) fn why_elected(run: RecordedRun<'_>, promotion: usize) -> Option<String> {
    let record = &run.records[promotion];
    let Event::Promoted { cause: PromotionCause::Election, old_master: Some(master), .. } = record.event
    else {
        return None;
    };
    let winner = last_candidacy(run, record.place?, 0, promotion)?;
    let others = (0..run.nodes.len() as u32).map(Place).filter(|place| *place != winner.place);
    let rivals =
        others.filter(|place| role_of(run, *place, promotion).master() == Some(master)).filter_map(|place| {
            let attempt =
                Attempt::last(run, place, promotion).filter(|attempt| attempt.master == Some(master))?;
            let is_current =
                attempt.closed.is_none_or(|closed| run.records[closed].at_ns as i64 >= winner.scheduled_ns());
            if is_current { last_candidacy(run, place, attempt.first, promotion) } else { None }
        });
    let next = rivals.min_by_key(|rival| rival.due_ns)?;
    let refusal = run.last_at(winner.place, 0..promotion, |event| {
        matches!(event, Event::CannotFailover { why: CannotFailover::Refused })
    });
    if refusal.is_some_and(|refusal| run.records[refusal].at_ns as i64 >= next.scheduled_ns()) {
        return None;
    }
    Some(winner.why_ahead_of(&next, &run.names_at(record.at_ns).node(master), &run.names))
}

fn last_candidacy(run: RecordedRun<'_>, place: Place, from: usize, end: usize) -> Option<Candidacy> {
    candidacy(
        run,
        run.last_at(place, from..end, |event| matches!(event, Event::ElectionScheduled { .. }))?,
        end,
    )
}

/// The candidacy that begins with this record, as of the record `end`.
pub(super) fn candidacy(run: RecordedRun<'_>, scheduled: usize, end: usize) -> Option<Candidacy> {
    let record = &run.records[scheduled];
    let began = |node: usize| {
        run.names.began_ns.get(&NodeIx(node as u32)).is_none_or(|began_ns| *began_ns <= record.at_ns)
    };
    let mut ids = run.names.nodes.iter().enumerate().filter(|(_, (_, place))| *place == record.place);
    // The first id of a formed cluster has no start of its own: `began_ns` has its first restart.
    let first = ids.next()?;
    let (_, (id, _)) = ids.rfind(|(node, _)| began(*node)).unwrap_or(first);
    let ids_break_ties = run.states.at(record.place?, record.at_ns).is_some_and(|state| state.ids_break_ties);
    let mut candidacy = Candidacy::of(record, *id, ids_break_ties)?;
    run.records[scheduled..end]
        .iter()
        .filter(|later| later.place == record.place)
        .for_each(|later| candidacy.update(later));
    Some(candidacy)
}
