//! Explains a missing majority of the masters: for marking a master FAIL (FD-6), or in an election (EL-11).

use rcsim_observe::reason::StateCause;
use rcsim_observe::{Event, Place};
use rcsim_protocol::NodeIx;

use super::attempt::Attempt;
use super::{Obstacle, Obstacles, Replica, down, fault_between};
use crate::causality;
use crate::node_states::{Electorate, RecordedRun};

/// A vote request is answered within this time if nothing disturbs it, in ns.
const ANSWER_NS: u64 = 100_000_000;

/// The replica suspected its master, and never had the FAIL flag on it.
pub(super) fn explain_missing_fail<'a>(replica: Replica<'a>, attempt: &Attempt, found: &mut Obstacles<'a>) {
    let Replica { run, place, .. } = replica;
    let Some(master) = attempt.master else { return };
    let end = attempt.end(replica.end);
    let first_ns = run.records[attempt.first].at_ns;
    let end_ns = attempt.end_ns(replica);
    let places = (0..run.nodes.len() as u32).map(Place);
    let marked = places
        .filter_map(|place| open_flag(run, place, master, end))
        .find(|flag| matches!(run.records[*flag].event, Event::Fail { .. }));
    match marked.and_then(|marked| Some((marked, run.records[marked].place?))) {
        Some((marked, _)) if replica.has_had_fail_flag(master, marked) => {}
        Some((marked, by)) => {
            found.add(replica, Obstacle::FailUnheard { master, marked }, [marked]);
            found.records.extend(fault_between(run, end, &[place, by], end_ns));
        }
        None => found.add(replica, Obstacle::NeverMarked(master), []),
    }
    let electorates = run.states.electorates(place, first_ns, end_ns);
    if let Some(electorate) = electorates.iter().rfind(|electorate| electorate.lacks_majority()) {
        return explain_minority(replica, electorate, found);
    }
    let present = electorates.last().into_iter().flat_map(|electorate| &electorate.voters);
    let has_never_suspected = |voter: &NodeIx| {
        let suspects = |event: &Event| flag_subject(event) == Some(master);
        run.place_of(*voter).is_some_and(|voter| {
            open_flag(run, voter, master, attempt.first).is_none()
                && run.last_at(voter, attempt.first..end, suspects).is_none()
        })
    };
    let trusting =
        present.filter(|(voter, absence)| absence.is_none() && *voter != master).map(|(voter, _)| *voter);
    let trusting: Vec<NodeIx> = trusting.filter(has_never_suspected).collect();
    if !trusting.is_empty() {
        found.add(replica, Obstacle::TrustedBy { master, voters: trusting }, []);
    }
    let is_count =
        |event: &Event| matches!(event, Event::FailQuorumMissing { subject, .. } if *subject == master);
    let is_minority =
        |event: &Event| matches!(event, Event::StateFail { cause: StateCause::Minority { .. } });
    let last = |is_it: &dyn Fn(&Event) -> bool| run.last_at(place, attempt.first..end, is_it);
    found.cite(replica, last(&is_count).or_else(|| last(&is_minority)).as_slice());
}

/// The replica asked for votes with the record `started`, and was not promoted.
pub(super) fn explain_election<'a>(
    replica: Replica<'a>,
    attempt: &Attempt,
    started: usize,
    found: &mut Obstacles<'a>,
) {
    let Replica { run, place, .. } = replica;
    let Event::ElectionStarted { epoch, .. } = run.records[started].event else { return };
    let at_ns = run.records[started].at_ns;
    let end = attempt.end(replica.end);
    let refused = causality::refusals(run, started, replica.end);
    let counted: Vec<NodeIx> = run.records[started..end]
        .iter()
        .filter_map(|record| match record.event {
            Event::VoteReceived { from, .. } if record.place == Some(place) => Some(from),
            _ => None,
        })
        .collect();
    let electorate = run.states.electorates(place, at_ns, at_ns).pop();
    let votes = counted.len();
    let needed = electorate.map(Electorate::needed);
    found.add(
        replica,
        Obstacle::FewVotes { started, epoch, votes, needed, refusals: refused.clone() },
        [started],
    );
    found.records.extend(&refused);
    let Some(electorate) = electorate else { return };
    if electorate.lacks_majority() {
        return explain_minority(replica, electorate, found);
    }
    let has_refused =
        |voter: NodeIx| refused.iter().any(|refusal| run.records[*refusal].place == run.place_of(voter));
    let silent = electorate.voters.iter().map(|(voter, _)| *voter);
    let silent: Vec<NodeIx> = silent
        .filter(|it| Some(*it) != attempt.master && !counted.contains(it) && !has_refused(*it))
        .collect();
    if !silent.is_empty() && votes < electorate.needed() {
        let faults = causes_of_silence(replica, &silent, attempt.end_ns(replica).min(at_ns + ANSWER_NS));
        found.add(replica, Obstacle::SilentVoters { electorate, voters: silent }, faults);
    }
}

/// The replica could not reach a majority of the masters.
fn explain_minority<'a>(replica: Replica<'a>, electorate: &'a Electorate, found: &mut Obstacles<'a>) {
    let faults = causes_of_silence(replica, &electorate.absent(), electorate.at_ns);
    found.add(replica, Obstacle::NoMajority(electorate), faults);
}

/// The process ends and network faults that kept these nodes from answering the replica at a time.
fn causes_of_silence(replica: Replica<'_>, silent: &[NodeIx], at_ns: u64) -> Vec<usize> {
    let run = replica.run;
    let cause = |there: Place| {
        down(run, there, at_ns)
            .map(|end| causality::cause_of_end(run, end))
            .or_else(|| fault_between(run, run.count_until(at_ns), &[replica.place, there], at_ns))
    };
    silent.iter().filter_map(|node| cause(run.place_of(*node)?)).collect()
}

/// The last PFAIL or FAIL of a node at a place before a record, unless it was cleared.
fn open_flag(run: RecordedRun<'_>, place: Place, node: NodeIx, before: usize) -> Option<usize> {
    let clears = |event: &Event| matches!(event, Event::PfailCleared { subject } | Event::FailCleared { subject, .. } if *subject == node);
    let last = run.last_at(place, 0..before, |event| flag_subject(event) == Some(node) || clears(event))?;
    (!clears(&run.records[last].event)).then_some(last)
}

fn flag_subject(event: &Event) -> Option<NodeIx> {
    match event {
        Event::Pfail { subject } | Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
            Some(*subject)
        }
        _ => None,
    }
}
