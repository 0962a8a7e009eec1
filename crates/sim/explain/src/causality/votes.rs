//! The refused votes of an election.

use rcsim_observe::reason::VoteDenied;
use rcsim_observe::{Event, Record};

use super::role::{Role, role_of};
use crate::node_states::RecordedRun;

/// The refusals of a vote request up to a record (`until`), in order. Replicas and masters without slots receive the
/// request but have no vote. Their refusals only count if no voter replied, because that is the reason then.
pub(crate) fn refusals(run: RecordedRun<'_>, started: usize, until: usize) -> Vec<usize> {
    let asker = run.records[started].place;
    let is_asker = |candidate: rcsim_protocol::NodeIx| {
        asker.is_some() && run.names.nodes.get(candidate.index()).is_some_and(|(_, place)| *place == asker)
    };
    let mut refused = Vec::new();
    let mut voteless = Vec::new();
    let mut granted = false;
    for (index, Record { event, .. }) in run.records[..until].iter().enumerate().skip(started) {
        match event {
            Event::VoteDenied { candidate, why } if is_asker(*candidate) => match why {
                VoteDenied::NoVoter => voteless.push(index),
                _ => refused.push(index),
            },
            Event::VoteGranted { candidate, .. } if is_asker(*candidate) => granted = true,
            _ => {}
        }
    }
    if granted || !refused.is_empty() {
        return refused;
    }
    let is_master = |index: &usize| {
        let place = run.records[*index].place;
        place.is_some_and(|place| role_of(run, place, *index) == Role::Master)
    };
    let masters: Vec<usize> = voteless.iter().copied().filter(is_master).collect();
    if masters.is_empty() { voteless } else { masters }
}
