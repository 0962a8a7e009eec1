//! Causes of the steps of a manual failover (MF-2 to MF-8).

use rcsim_observe::Event;
use rcsim_observe::reason::ManualFailoverKind;

use super::past::Past;

pub(super) fn causes(event: &Event, past: &Past<'_>) -> Vec<usize> {
    let cause = match event {
        Event::ManualFailoverRequested { kind: ManualFailoverKind::HandOver } => {
            past.last(|record| matches!(record.event, Event::HandedOver { replica } if past.is_here(replica)))
        }
        Event::ManualFailoverRequested { .. } => past.command_here(),
        Event::ManualFailoverPaused { replica } => {
            past.last_of(*replica, |event| matches!(event, Event::ManualFailoverRequested { .. }))
        }
        Event::ManualFailoverOffset { .. } => {
            let pause = past.last(
                |record| matches!(record.event, Event::ManualFailoverPaused { replica } if past.is_here(replica)),
            );
            // The master need not have paused for this replica (W-X-33).
            pause.or_else(|| past.last_here(|event| matches!(event, Event::ManualFailoverRequested { .. })))
        }
        Event::ManualFailoverCaughtUp { .. } => {
            past.last_here(|event| matches!(event, Event::ManualFailoverOffset { .. }))
        }
        Event::ManualFailoverTimedOut => past.last_here(|event| {
            matches!(event, Event::ManualFailoverPaused { .. } | Event::ManualFailoverRequested { .. })
        }),
        Event::ManualFailoverEnded => past.last_here(|event| {
            matches!(
                event,
                Event::Promoted { .. }
                    | Event::Reconfigured { .. }
                    | Event::ManualFailoverTimedOut
                    | Event::ManualFailoverPaused { .. }
                    | Event::ManualFailoverRequested { .. }
            )
        }),
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    };
    cause.into_iter().collect()
}
