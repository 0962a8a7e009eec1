//! Finds the refusals that concern an event, which answer "why not?".

use std::collections::BTreeSet;

use rcsim_observe::reason::{Ignored, VoteDenied};
use rcsim_observe::{Event, EventKind, Place, Record};
use rcsim_protocol::{Gather, NodeIx};

use crate::causality::{self, Role, role_of};
use crate::node_states::RecordedRun;
use EventKind as K;

/// The steps of a replica that wants to become master.
const CANDIDACY: &[EventKind] =
    &[K::ElectionScheduled, K::ElectionStarted, K::VoteReceived, K::ElectionWon, K::Promoted];
/// For other events: the refusals that can prevent them at the same node.
const PREVENTED_BY: &[(&[EventKind], &[EventKind])] = &[
    (&[K::Fail, K::FailReceived, K::StateFail], &[K::FailQuorumMissing]),
    (&[K::StateOk], &[K::StateHeld]),
    (&[K::VoteGranted, K::VoteSent], &[K::VoteDenied, K::VoteGranted]),
    (&[K::Reconfigured], &[K::MigrationDeclined]),
    (&[K::SlotsMoved], &[K::StaleClaim, K::SlotMigrationFailed]),
    (&[K::SlotMigration], &[K::SlotMigrationFailed]),
    (&[K::ManualFailoverOffset, K::ManualFailoverCaughtUp], &[K::ManualFailoverTimedOut]),
    (&[K::ManualFailoverPaused], &[K::PacketIgnored]),
    (&[K::ReplicationUp], &[K::SyncAborted]),
    (&[K::KeysMigrated, K::KeyArrived, K::SlotClosed], &[K::MigrateFailed]),
    (&[K::NodeAdded, K::HandshakeCompleted], &[K::GossipBanned]),
    (&[K::Exited], &[K::ShutdownCancelled]),
];
/// Refusals within this time are reported as one, in ns.
const TOGETHER_NS: u64 = 1_000_000_000;

/// The refusals in a period that concern one of these places; all places if the list is empty.
pub(super) fn before(run: RecordedRun<'_>, places: &[Place], from_ns: u64, to_ns: u64) -> Vec<usize> {
    let voteless = without_any_voter(run, to_ns);
    let concerns = |record: &Record| {
        let about = about(&record.event).and_then(|node| run.place_of(node));
        places.is_empty() || [record.place, about].into_iter().flatten().any(|place| places.contains(&place))
    };
    let is_told = |index: usize, record: &Record| match record.event {
        Event::VoteDenied { why: VoteDenied::NoVoter, .. } => voteless.contains(&index),
        _ => is_refusal(&record.event),
    };
    let records = run.records.iter().enumerate().take_while(|(_, record)| record.at_ns <= to_ns);
    records
        .filter(|(index, record)| record.at_ns >= from_ns && is_told(*index, record) && concerns(record))
        .map(|(index, _)| index)
        .collect()
}

/// Whether the event with this name is a step of a replica towards its promotion.
pub(super) fn is_candidacy(name: &str) -> bool {
    CANDIDACY.iter().any(|kind| kind.name() == name)
}

/// The refusals in a period that can prevent or delay an event with this name at a place; `None`: at any place.
pub(super) fn on_the_way_to(
    run: RecordedRun<'_>,
    name: &str,
    place: Option<Place>,
    from_ns: u64,
    to_ns: u64,
) -> Vec<usize> {
    let mut refusals = before(run, place.as_slice(), from_ns, to_ns);
    let is_meant = |other: Option<Place>| place.is_none() || other == place;
    if is_candidacy(name) {
        refusals.retain(|index| {
            hindered_candidate(run, *index).is_some_and(|candidate| is_meant(Some(candidate)))
        });
    } else {
        let kinds = PREVENTED_BY.iter().find(|(events, _)| events.iter().any(|kind| kind.name() == name));
        let kinds = kinds.map(|(_, refusals)| *refusals).unwrap_or_default();
        refusals.retain(|index| {
            kinds.contains(&run.records[*index].event.kind()) && is_meant(run.records[*index].place)
        });
    }
    refusals
}

/// The replica whose promotion a refusal prevents or delays.
fn hindered_candidate(run: RecordedRun<'_>, refusal: usize) -> Option<Place> {
    let Record { place, ref event, .. } = run.records[refusal];
    match *event {
        Event::VoteDenied { candidate, .. } | Event::VoteGranted { candidate, .. } => run.place_of(candidate),
        Event::FailQuorumMissing { subject, .. } => {
            place.filter(|place| role_of(run, *place, refusal).master() == Some(subject))
        }
        Event::CannotFailover { .. }
        | Event::RankWorsened { .. }
        | Event::ManualFailoverTimedOut
        | Event::PacketIgnored { why: Ignored::InvalidVote, .. } => place,
        _ => None,
    }
}

/// The refusals of nodes without a vote, if no voter replied: then they are the reason.
fn without_any_voter(run: RecordedRun<'_>, to_ns: u64) -> BTreeSet<usize> {
    let end = run.records.partition_point(|record| record.at_ns <= to_ns);
    let is_start = |record: &Record| matches!(record.event, Event::ElectionStarted { .. });
    let starts = (0..end).filter(|index| is_start(&run.records[*index]));
    let answers = starts.flat_map(|start| {
        let place = run.records[start].place;
        let later = run.records[start + 1..end].iter();
        let next = later.clone().position(|record| record.place == place && is_start(record));
        causality::refusals(run, start, next.map_or(end, |next| start + 1 + next))
    });
    answers.gather()
}

/// The places of the replicas of these nodes, and those of these nodes that are replicas themselves.
pub(super) fn replicas(run: RecordedRun<'_>, places: &[Place], record: usize) -> Vec<Place> {
    let all = (0..).map(Place).zip(causality::roles_at(run, record));
    let is_meant = |place: Place, role: Role| {
        let master = role.master().and_then(|master| run.place_of(master));
        let is_replica = matches!(role, Role::Replica(_));
        (is_replica && places.contains(&place)) || master.is_some_and(|master| places.contains(&master))
    };
    all.filter(|(place, role)| is_meant(*place, *role)).map(|(place, _)| place).collect()
}

/// These places and those of the masters of their nodes.
pub(super) fn with_masters(run: RecordedRun<'_>, places: &[Place], record: usize) -> Vec<Place> {
    let masters = places.iter().filter_map(|place| role_of(run, *place, record).master());
    let masters = masters.filter_map(|master| run.place_of(master));
    Vec::from_iter(places.iter().copied().chain(masters).gather::<BTreeSet<_>>())
}

/// The last of these refusals, together with adjacent ones of the same kind.
pub(super) fn latest(run: RecordedRun<'_>, refusals: &[usize]) -> Vec<usize> {
    let Some(last) = refusals.last().map(|last| &run.records[*last]) else { return Vec::new() };
    let is_same = |record: &Record| {
        record.event.kind() == last.event.kind() && last.at_ns - record.at_ns <= TOGETHER_NS
    };
    refusals.iter().copied().filter(|index| is_same(&run.records[*index])).collect()
}

/// The priority of a refusal in a list that must be shortened: one that ends an attempt comes before one that repeats.
pub(super) fn weight(event: &Event) -> u8 {
    match event {
        Event::CannotFailover { why } if !why.is_lost_election() => 3,
        Event::VoteDenied { .. }
        | Event::ManualFailoverTimedOut
        | Event::SyncAborted { .. }
        | Event::MigrateFailed { .. } => 3,
        Event::CannotFailover { .. }
        | Event::VoteGranted { .. }
        | Event::PacketIgnored { .. }
        | Event::MigrationDeclined { .. }
        | Event::ReplicaDropped { .. }
        | Event::ShutdownCancelled => 2,
        _ => 1,
    }
}

/// The node that was refused, if it is not the one that reported it.
fn about(event: &Event) -> Option<NodeIx> {
    match event {
        Event::VoteDenied { candidate, .. } | Event::VoteGranted { candidate, .. } => Some(*candidate),
        Event::FailQuorumMissing { subject, .. } => Some(*subject),
        Event::StaleClaim { sender, .. } | Event::PacketIgnored { sender, .. } => Some(*sender),
        Event::MigrationDeclined { orphan, .. } => *orphan,
        Event::GossipBanned { node } => Some(*node),
        _ => None,
    }
}

fn is_refusal(event: &Event) -> bool {
    match event {
        Event::CannotFailover { why } => !why.is_waiting(),
        Event::VoteGranted { answered, .. } => !answered,
        Event::PacketIgnored { why, .. } => matches!(why, Ignored::InvalidVote | Ignored::NotMyReplica),
        Event::VoteDenied { .. }
        | Event::FailQuorumMissing { .. }
        | Event::StateHeld { .. }
        | Event::RankWorsened { .. }
        | Event::ElectionHastened { .. }
        | Event::StaleClaim { .. }
        | Event::MigrationDeclined { .. }
        | Event::GossipBanned { .. }
        | Event::ManualFailoverTimedOut
        | Event::SyncAborted { .. }
        | Event::ReplicaDropped { .. }
        | Event::MigrateFailed { .. }
        | Event::SlotMigrationFailed { .. }
        | Event::ShutdownCancelled => true,
        _ => false,
    }
}
