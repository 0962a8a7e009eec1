//! Causes of loading, saving and logging data, and of evictions.

use rcsim_observe::{ActionKind, Event};

use super::past::Past;

pub(super) fn causes(event: &Event, past: &Past<'_>) -> Vec<usize> {
    let last = |is_it: fn(&Event) -> bool| past.last_here(is_it);
    let started = |event: &Event| matches!(event, Event::LoadingStarted { .. } | Event::Started { .. });
    let cause = match event {
        Event::LoadingStarted { .. } => last(|event| matches!(event, Event::Started { .. })),
        // The files were left by the previous process and its disk.
        Event::DataLoaded { .. } | Event::DataDamaged { .. } => {
            return past.last_here(started).into_iter().chain(past.left_behind()).collect();
        }
        Event::RdbSaveFailed | Event::AofRewriteFailed | Event::AofWriteDelayed { .. } | Event::AofError => {
            past.struck_by(ActionKind::Disk)
        }
        Event::AofErrorOver => last(|event| matches!(event, Event::AofError)),
        Event::ShutdownWaits => past.struck(),
        Event::ShutdownCancelled => last(|event| matches!(event, Event::ShutdownWaits)),
        Event::KeyEvicted { .. } => last(|event| matches!(event, Event::MaxmemoryReached { .. })),
        Event::MaxmemoryReached { .. } => None,
        // Both are started by timers, or by a command that has its own record.
        Event::RdbSaved { .. } | Event::AofRewritten { .. } => None,
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    };
    cause.into_iter().collect()
}
