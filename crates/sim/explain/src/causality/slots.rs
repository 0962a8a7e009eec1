//! Causes of config epochs and of changes of slot owners.

use rcsim_observe::Event;
use rcsim_observe::reason::{BindCause, EpochCause};
use rcsim_protocol::{Epoch, NodeIx};

use super::past::Past;

pub(super) fn causes(event: &Event, past: &Past<'_>) -> Vec<usize> {
    let all = |causes: &[Option<usize>]| causes.iter().copied().flatten().collect::<Vec<_>>();
    match event {
        Event::ConfigEpochChanged { cause, .. } => all(&[epoch(*cause, past)]),
        Event::EpochCollision { other, epoch } => all(&[
            past.last_here(|event| has_epoch(event, *epoch)),
            past.last_of(*other, |event| has_epoch(event, *epoch)),
        ]),
        Event::SlotsMoved { from, to, cause, .. } => all(&[moved(*from, *to, *cause, past)]),
        Event::StaleClaim { sender, owner, .. } => all(&[
            past.last_of(*sender, |event| matches!(event, Event::Started { .. } | Event::Resumed)),
            past.last_of(*owner, claims)
                .or_else(|| past.last_here(|event| matches!(event, Event::SlotsMoved { .. }))),
        ]),
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}

fn has_epoch(event: &Event, wanted: Epoch) -> bool {
    matches!(event, Event::ConfigEpochChanged { epoch, .. } | Event::Promoted { epoch, .. } if *epoch == wanted)
}

fn epoch(cause: EpochCause, past: &Past<'_>) -> Option<usize> {
    match cause {
        EpochCause::Election => past.last_here(|event| matches!(event, Event::ElectionWon { .. })),
        EpochCause::Collision => past.last_here(|event| matches!(event, Event::EpochCollision { .. })),
        EpochCause::Bump => past
            .last_here(|event| matches!(event, Event::ManualFailoverRequested { .. }))
            .max(past.command_here()),
        EpochCause::Command | EpochCause::Reset => past.command_here(),
        EpochCause::Update | EpochCause::LateMessage => {
            past.last(|record| matches!(record.event, Event::Promoted { .. }))
        }
    }
}

/// Whether a node starts to claim its slots with this event.
fn claims(event: &Event) -> bool {
    matches!(
        event,
        Event::Promoted { .. }
            | Event::ConfigEpochChanged { .. }
            | Event::SlotsMoved { cause: BindCause::Command | BindCause::KeysFound, .. }
            | Event::Started { .. }
    )
}

fn moved(from: Option<NodeIx>, to: Option<NodeIx>, cause: BindCause, past: &Past<'_>) -> Option<usize> {
    match cause {
        BindCause::Claim | BindCause::Update | BindCause::ReplicaClaim => to
            .and_then(|owner| past.last_of(owner, claims))
            // The new owner may have claimed the slots all along, and the old one released them or was forgotten.
            .or_else(|| from.and_then(|from| past.last_of(from, claims)))
            // Or the new owner has just been added here, with its slots.
            .or_else(|| to.and_then(|owner| past.introduced(owner)))
            .or_else(|| past.last_here(|event| matches!(event, Event::SlotsMoved { .. }))),
        BindCause::Promotion => past.last_here(|event| {
            matches!(event, Event::ElectionWon { .. } | Event::ManualFailoverRequested { .. })
        }),
        BindCause::Command => past.command_here(),
        BindCause::OwnerDemoted => {
            let seen =
                past.last_here(|event| matches!(event, Event::RoleSeen { node, .. } if Some(*node) == from));
            // The slot change is recorded before the role change.
            let became = |event: &Event| matches!(event, Event::Reconfigured { .. } | Event::Started { .. });
            seen.max(from.and_then(|from| past.last_of(from, became)))
        }
        BindCause::OwnerForgotten => {
            past.last_here(|event| matches!(event, Event::NodeRemoved { node, .. } if Some(*node) == from))
        }
        BindCause::Migration => past.last_here(|event| matches!(event, Event::SlotMigration { .. })),
        BindCause::Released => from.and_then(|from| past.last_of(from, claims)),
        BindCause::KeysFound => past.last_here(|event| matches!(event, Event::DataLoaded { .. })),
    }
}
