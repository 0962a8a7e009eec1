//! Causes of migrating slots, and of keys that are migrated or deleted by a command.

use rcsim_observe::Event;
use rcsim_observe::reason::{CloseCause, OpenCause};
use rcsim_protocol::Slot;

use super::past::Past;

pub(super) fn causes(event: &Event, past: &Past<'_>) -> Vec<usize> {
    let cause = match event {
        Event::SlotOpened { cause: OpenCause::KeysFound, .. } => {
            past.last_here(|event| matches!(event, Event::DataLoaded { .. }))
        }
        Event::SlotOpened { cause: OpenCause::Command | OpenCause::Replicated, .. } => past.command_here(),
        Event::SlotOpened { cause: OpenCause::Failover, other, .. } => {
            past.last_of(*other, |event| matches!(event, Event::Promoted { .. }))
        }
        Event::SlotClosed { cause, .. } => closed(*cause, past),
        // A key arrives because of a command at the other end.
        Event::KeysMigrated { .. } | Event::KeyArrived { .. } | Event::KeysChanged { .. } => past.command(),
        Event::MigrateFailed { slot, .. } => {
            return past.command().into_iter().chain(silent_target(*slot, past)).collect();
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    };
    cause.into_iter().collect()
}

fn closed(cause: CloseCause, past: &Past<'_>) -> Option<usize> {
    match cause {
        CloseCause::Stable | CloseCause::Given | CloseCause::Assigned | CloseCause::Reset => {
            past.command_here()
        }
        CloseCause::Demoted | CloseCause::Elsewhere => {
            past.last_here(|event| matches!(event, Event::SlotsMoved { .. }))
        }
        CloseCause::Forgotten => past.last_here(|event| matches!(event, Event::NodeRemoved { .. })),
    }
}

/// Why the target of a migration does not respond.
fn silent_target(slot: Slot, past: &Past<'_>) -> Option<usize> {
    let opened =
        past.last_here(|event| matches!(event, Event::SlotOpened { slot: other, .. } if *other == slot))?;
    match past.record(opened).event {
        Event::SlotOpened { other, .. } => past.silence(other),
        _ => None,
    }
}
