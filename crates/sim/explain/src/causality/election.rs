//! Causes of elections, votes, role changes and replica migrations.

use rcsim_observe::Event;
use rcsim_observe::reason::{
    CannotFailover, NoMigration, PromotionCause, ReconfigureCause, SlotMigrationStage, VoteDenied,
};
use rcsim_protocol::{Epoch, NodeIx};

use super::failure::{fails, silent};
use super::manual_failover;
use super::past::Past;
use super::votes;

pub(super) fn causes(event: &Event, past: &Past<'_>) -> Vec<usize> {
    let all = |causes: &[Option<usize>]| causes.iter().copied().flatten().collect::<Vec<_>>();
    match event {
        Event::CannotFailover { why } => cannot_failover(*why, past),
        Event::ElectionScheduled { .. } => all(&[reason_to_stand(past)]),
        Event::RankWorsened { .. } | Event::ElectionHastened { .. } | Event::ElectionStarted { .. } => {
            all(&[scheduled(past)])
        }
        Event::VoteGranted { candidate, master, .. } => {
            all(&[asked(*candidate, past), past.last_here(|event| fails(event, *master))])
        }
        Event::VoteDenied { candidate, why } => all(&[asked(*candidate, past), objection(*why, past)]),
        Event::VoteReceived { from, epoch, .. } => {
            all(&[past.last_of(*from, |event| votes_in(event, *epoch))])
        }
        Event::ElectionWon { epoch, .. } => election_won(*epoch, past),
        Event::Promoted { cause, .. } => all(&[promotion(*cause, past)]),
        Event::Reconfigured { master, cause, .. } => all(&[reconfigured(*master, *cause, past)]),
        Event::RoleSeen { node, .. } => {
            all(&[past.last_of(*node, changes_role).or_else(|| past.introduced(*node))])
        }
        Event::MigrationDeclined { orphan, why } => all(&[declined(*orphan, *why, past)]),
        Event::SlotMigration { other, stage, .. } => all(&[slot_migration(*other, *stage, past)]),
        Event::SlotMigrationFailed { other, .. } => all(&[past.command_here().max(past.silence(*other))]),
        Event::HandedOver { .. } => all(&[past.command_here().max(past.struck())]),
        manual => manual_failover::causes(manual, past),
    }
}

/// What the other end of a move did before.
fn slot_migration(other: NodeIx, stage: SlotMigrationStage, past: &Past<'_>) -> Option<usize> {
    let step = past.last_of(other, |event| matches!(event, Event::SlotMigration { .. }));
    if stage == SlotMigrationStage::Started { past.command_here().or(step) } else { step }
}

fn scheduled(past: &Past<'_>) -> Option<usize> {
    past.last_here(|event| matches!(event, Event::ElectionScheduled { .. }))
}

/// The vote request to which the voter replies.
fn asked(candidate: NodeIx, past: &Past<'_>) -> Option<usize> {
    past.last_of(candidate, |event| matches!(event, Event::ElectionStarted { .. }))
}

fn votes_in(event: &Event, in_epoch: Epoch) -> bool {
    matches!(event, Event::VoteGranted { epoch, .. } if *epoch == in_epoch)
}

fn changes_role(event: &Event) -> bool {
    matches!(event, Event::Promoted { .. } | Event::Reconfigured { .. } | Event::Started { .. })
}

/// The event that marked the replica's master as failed.
fn master_failed(past: &Past<'_>) -> Option<usize> {
    let master = past.master();
    past.last_here(|event| match event {
        Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
            master.is_none_or(|master| master == *subject)
        }
        _ => false,
    })
}

/// Why a replica starts an election: its master has failed, an operator requested a failover, or the previous
/// election failed.
fn reason_to_stand(past: &Past<'_>) -> Option<usize> {
    let other = past.last_here(|event| {
        matches!(
            event,
            Event::ManualFailoverCaughtUp { .. }
                | Event::ManualFailoverRequested { .. }
                | Event::CannotFailover { why: CannotFailover::Expired | CannotFailover::Refused }
        )
    });
    master_failed(past).max(other)
}

fn cannot_failover(why: CannotFailover, past: &Past<'_>) -> Vec<usize> {
    let here = |is_it: fn(&Event) -> bool| past.last_here(is_it);
    let failed = master_failed(past);
    let reasons = match why {
        CannotFailover::DataAge { .. } => {
            // Its previous elections may have lasted until its data was too old.
            let tried =
                here(|event| matches!(event, Event::CannotFailover { why } if why.is_lost_election()));
            [without_stream(past), tried.filter(|tried| Some(*tried) > failed)]
        }
        CannotFailover::WaitingDelay => return scheduled(past).into_iter().collect(),
        CannotFailover::WaitingVotes => [here(|event| matches!(event, Event::ElectionStarted { .. })), None],
        CannotFailover::MasterWithoutSlots => {
            [here(|event| matches!(event, Event::SlotsMoved { .. } | Event::Reconfigured { .. })), None]
        }
        CannotFailover::NoFailover => [None, None],
        CannotFailover::NoData => [without_stream(past), None],
        CannotFailover::Expired | CannotFailover::Refused => return expired(past),
    };
    // Requests only count after the failure of the master.
    reasons.into_iter().flatten().chain(failed).collect()
}

/// Since when a replica has had no replication stream: the first interruption since it last had it, or its start.
fn without_stream(past: &Past<'_>) -> Option<usize> {
    let had = past.last_here(|event| matches!(event, Event::ReplicationUp { .. } | Event::Started { .. }));
    let lost = |event: &Event| matches!(event, Event::ReplicationDown { .. } | Event::SyncAborted { .. });
    let since = had.map_or(0, |had| had + 1);
    let here = past.effect().place;
    let later = past.run.records[since..past.number()].iter();
    let first = later.enumerate().find(|(_, record)| record.place == here && lost(&record.event));
    let is_start = had.is_some_and(|had| matches!(past.record(had).event, Event::Started { .. }));
    if is_start { had } else { first.map(|(index, _)| since + index) }
}

/// The failed election, the refused votes in it, and the masters that could not be reached.
fn expired(past: &Past<'_>) -> Vec<usize> {
    let Some(started) = past.last_here(|event| matches!(event, Event::ElectionStarted { .. })) else {
        return Vec::new();
    };
    let refused = votes::refusals(past.run, started, past.number());
    let own = past.master();
    let deaf = silent(past)
        .into_iter()
        .filter(|(node, _)| Some(*node) != own && !past.is_replica(*node))
        .map(|(_, sign)| sign);
    [started].into_iter().chain(refused).chain(deaf).collect()
}

/// The cause of a refused vote (EL-14).
fn objection(why: VoteDenied, past: &Past<'_>) -> Option<usize> {
    match why {
        VoteDenied::AlreadyVoted { epoch } => past.last_here(|event| votes_in(event, epoch)),
        VoteDenied::TooSoon { .. } => past.last_here(|event| matches!(event, Event::VoteGranted { .. })),
        VoteDenied::OldEpoch { current, .. } => past.last(|record| takes(&record.event, current)),
        VoteDenied::SlotEpoch { owner, .. } => past.last(|record| takes(&record.event, owner)),
        // The event by which it lost its slots, if it had any.
        VoteDenied::NoVoter => past.last_here(|event| match event {
            Event::SlotsMoved { from: Some(from), .. } => past.is_here(*from),
            _ => false,
        }),
        VoteDenied::Starting => past.last_here(|event| matches!(event, Event::Started { .. })),
        VoteDenied::RequesterIsMaster
        | VoteDenied::UnknownMaster
        | VoteDenied::MasterUp
        | VoteDenied::Hook => None,
    }
}

/// Whether an event created an epoch.
fn takes(event: &Event, new: Epoch) -> bool {
    match event {
        Event::ElectionStarted { epoch, .. }
        | Event::ConfigEpochChanged { epoch, .. }
        | Event::Promoted { epoch, .. } => *epoch == new,
        _ => false,
    }
}

/// The votes that were counted: those received, or if the run did not keep these events, those granted.
fn election_won(epoch: Epoch, past: &Past<'_>) -> Vec<usize> {
    let is_before =
        |event: &Event| matches!(event, Event::ElectionStarted { epoch: other, .. } if *other == epoch);
    let received = past.tellers(
        |event| match event {
            Event::VoteReceived { from, epoch: other, .. } if *other == epoch => Some(*from),
            _ => None,
        },
        is_before,
    );
    if !received.is_empty() {
        return received;
    }
    past.all(|record| matches!(record.event, Event::VoteGranted { candidate, epoch: other, .. } if other == epoch && past.is_here(candidate)))
}

fn promotion(cause: PromotionCause, past: &Past<'_>) -> Option<usize> {
    match cause {
        PromotionCause::Election | PromotionCause::ManualFailover => {
            past.last_here(|event| matches!(event, Event::ElectionWon { .. }))
        }
        PromotionCause::Takeover => {
            past.last_here(|event| matches!(event, Event::ManualFailoverRequested { .. }))
        }
        PromotionCause::Reset | PromotionCause::LeftMaster => past.command_here(),
        PromotionCause::Update => past.last_here(|event| matches!(event, Event::RoleSeen { .. })),
    }
}

fn reconfigured(master: NodeIx, cause: ReconfigureCause, past: &Past<'_>) -> Option<usize> {
    match cause {
        ReconfigureCause::SlotsTaken => {
            past.last_here(|event| matches!(event, Event::SlotsMoved { to, .. } if *to == Some(master)))
        }
        ReconfigureCause::SubReplica => past.last_here(|event| matches!(event, Event::RoleSeen { .. })),
        ReconfigureCause::Migration => {
            past.last_here(|event| matches!(event, Event::Fail { .. } | Event::FailReceived { .. }))
        }
        ReconfigureCause::Command => past.command_here(),
    }
}

/// Why a replica does not migrate to an orphaned master: how that master lost its replicas, or the cluster's state.
fn declined(orphan: Option<NodeIx>, why: NoMigration, past: &Past<'_>) -> Option<usize> {
    if why == NoMigration::ClusterDown {
        return past.last_here(|event| matches!(event, Event::StateFail { .. }));
    }
    let became = |event: &Event| match event {
        Event::RoleSeen { node, .. } => Some(*node) == orphan,
        Event::SlotsMoved { to, .. } => to.is_some() && *to == orphan,
        _ => false,
    };
    // Otherwise its replicas failed.
    past.last_here(became)
        .or_else(|| past.last_here(|event| matches!(event, Event::Fail { .. } | Event::FailReceived { .. })))
}
