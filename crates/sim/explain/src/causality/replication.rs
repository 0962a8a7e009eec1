//! Causes of changes in the replication between masters and replicas.

use rcsim_observe::reason::{ReplicaDropped, ReplicationDown};
use rcsim_observe::{ActionKind, Event};

use super::past::Past;

pub(super) fn causes(event: &Event, past: &Past<'_>) -> Vec<usize> {
    let cause = match event {
        Event::ReplicationUp { .. } => past.last_here(asks_for_the_stream),
        Event::ReplicationDown { why } | Event::SyncAborted { why, .. } => stream_lost(*why, past),
        Event::FullResync { .. } | Event::PartialResync { .. } => follower(asks_for_the_stream, past),
        Event::ReplicaDropped { why, .. } => replica_dropped(*why, past),
        Event::StreamMark { .. } => past.last_here(|event| {
            matches!(
                event,
                Event::KeysDropped { .. }
                    | Event::ReplicationUp { .. }
                    | Event::DataLoaded { .. }
                    | Event::Promoted { .. }
            )
        }),
        Event::KeysDropped { .. } => {
            let moved = past.last_here(|event| matches!(event, Event::SlotsMoved { .. }));
            let now_ns = past.effect().at_ns;
            // A reset deletes them without moving any slot.
            moved.filter(|moved| past.record(*moved).at_ns == now_ns).or_else(|| past.command_here())
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    };
    cause.into_iter().collect()
}

/// Whether a replica requests the stream from its master after this event.
fn asks_for_the_stream(event: &Event) -> bool {
    matches!(
        event,
        Event::Reconfigured { .. }
            | Event::ReplicationDown { .. }
            | Event::SyncAborted { .. }
            | Event::Started { .. }
    )
}

/// The last matching event at any replica of this master, because the master's event does not name the replica.
fn follower(is_it: fn(&Event) -> bool, past: &Past<'_>) -> Option<usize> {
    past.last(|record| {
        let is_replica_of_mine = || {
            let at_that_time = record.place.and_then(|place| past.master_of(place));
            at_that_time.is_some_and(|master| past.is_here(master))
        };
        is_it(&record.event) && record.place != past.effect().place && is_replica_of_mine()
    })
}

/// Why a replica lost its replication stream.
fn stream_lost(why: ReplicationDown, past: &Past<'_>) -> Option<usize> {
    match why {
        ReplicationDown::Repointed => past.last_here(|event| {
            matches!(
                event,
                Event::Reconfigured { .. }
                    | Event::ElectionWon { .. }
                    | Event::ManualFailoverRequested { .. }
            )
        }),
        ReplicationDown::ConnectFailed
        | ReplicationDown::Lost
        | ReplicationDown::Timeout
        | ReplicationDown::Refused => {
            let master = past.master()?;
            // A master that becomes a replica closes the connections of its replicas (RP-25).
            let closes =
                |event: &Event| matches!(event, Event::Reconfigured { .. } | Event::ReplicaDropped { .. });
            past.silence(master).max(past.last_of(master, closes))
        }
        ReplicationDown::NotKept => past.struck_by(ActionKind::Disk),
        ReplicationDown::Unreadable => {
            // Either end may have got another version.
            let started =
                past.master().and_then(|it| past.last_of(it, |event| matches!(event, Event::Started { .. })));
            past.struck_by(ActionKind::Restart).max(started)
        }
    }
}

fn replica_dropped(why: ReplicaDropped, past: &Past<'_>) -> Option<usize> {
    match why {
        ReplicaDropped::Silent | ReplicaDropped::OutputLimit => past.network_fault().or_else(|| {
            follower(|event| matches!(event, Event::Paused | Event::PoweredOff | Event::Crashed), past)
        }),
        ReplicaDropped::Answered => past.command(),
        ReplicaDropped::NoSnapshot => past.last_here(|event| matches!(event, Event::RdbSaveFailed)),
    }
}
