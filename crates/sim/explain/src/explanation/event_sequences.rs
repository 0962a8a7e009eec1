//! The typical sequence of events before each kind of event: how far did it come, and what would have been needed?

use rcsim_observe::{Event, EventKind, Place, Record};

use crate::causality::{role_of, stops_process};
use crate::node_states::RecordedRun;

/// A sequence of steps that leads to some kinds of events.
struct EventSequence {
    to: &'static [EventKind],
    steps: &'static [EventKind],
    /// What must happen first, for users.
    needs: &'static str,
}

use EventKind as K;

/// Kinds that are not listed depend only on the timeline or a timer.
const SEQUENCES: &[EventSequence] = &[
    EventSequence {
        // FD-6, EL-6 to EL-18, MF-2 to MF-8.
        to: &[
            K::Promoted,
            K::ElectionWon,
            K::VoteReceived,
            K::ElectionStarted,
            K::ElectionScheduled,
            K::RankWorsened,
            K::ElectionHastened,
            K::CannotFailover,
        ],
        steps: &[
            K::Pfail,
            K::Fail,
            K::FailReceived,
            K::ManualFailoverRequested,
            K::ManualFailoverOffset,
            K::ManualFailoverCaughtUp,
            K::ElectionScheduled,
            K::ElectionStarted,
            K::VoteReceived,
            K::ElectionWon,
        ],
        needs: "a replica first has to mark its master as failed, or an operator has to tell it to take over",
    },
    EventSequence {
        to: &[
            K::ManualFailoverPaused,
            K::ManualFailoverOffset,
            K::ManualFailoverCaughtUp,
            K::ManualFailoverEnded,
            K::ManualFailoverTimedOut,
        ],
        steps: &[
            K::ManualFailoverRequested,
            K::ManualFailoverPaused,
            K::ManualFailoverOffset,
            K::ManualFailoverCaughtUp,
        ],
        needs: "an operator first has to ask for a manual failover",
    },
    EventSequence {
        to: &[K::VoteGranted, K::VoteDenied, K::VoteSent],
        steps: &[K::VoteDenied, K::VoteGranted],
        needs: "a replica first has to ask this node for its vote",
    },
    EventSequence {
        to: &[K::Fail, K::FailReceived, K::FailQuorumMissing, K::FailureReport, K::StateFail],
        steps: &[K::Pfail, K::FailureReport, K::FailQuorumMissing, K::Fail, K::FailReceived],
        needs: "a node first has to be silent for the node timeout",
    },
    EventSequence {
        to: &[K::PfailCleared, K::FailCleared, K::FailureReportWithdrawn],
        steps: &[K::Pfail, K::FailureReport, K::Fail, K::FailReceived],
        needs: "a node first has to be suspected or marked as failed",
    },
    EventSequence {
        to: &[K::StateOk, K::StateHeld],
        steps: &[K::StateFail, K::StateHeld, K::Started],
        needs: "the node first has to report the cluster as down",
    },
    EventSequence {
        to: &[K::Reconfigured, K::RoleSeen, K::MigrationDeclined],
        steps: &[K::MigrationDeclined, K::RoleSeen, K::SlotsMoved],
        needs: "slots first have to move, a master has to lose its last replica, or an operator has to ask for it",
    },
    EventSequence {
        to: &[K::SlotsMoved, K::KeysDropped, K::ConfigEpochChanged, K::EpochCollision, K::StaleClaim],
        steps: &[
            K::StaleClaim,
            K::RoleSeen,
            K::ElectionStarted,
            K::ElectionWon,
            K::SlotOpened,
            K::SlotsMoved,
        ],
        needs: "a master first has to win an election, or an operator has to move slots",
    },
    EventSequence {
        to: &[K::SlotClosed, K::KeysMigrated, K::MigrateFailed, K::KeyArrived],
        steps: &[K::SlotOpened, K::MigrateFailed, K::KeysMigrated],
        needs: "an operator first has to start a slot migration with CLUSTER SETSLOT",
    },
    EventSequence {
        to: &[
            K::ReplicationUp,
            K::ReplicationDown,
            K::SyncAborted,
            K::StreamMark,
            K::FullResync,
            K::PartialResync,
            K::ReplicaDropped,
        ],
        steps: &[K::Started, K::Reconfigured, K::ReplicationDown, K::SyncAborted, K::ReplicationUp],
        needs: "a replica first has to follow a master",
    },
    EventSequence {
        to: &[
            K::NodeAdded,
            K::HandshakeCompleted,
            K::NodeRemoved,
            K::GossipBanned,
            K::AddressChanged,
            K::IdMismatch,
            K::LinkUp,
            K::LinkDown,
            K::PacketIgnored,
        ],
        steps: &[
            K::LinkDown,
            K::GossipBanned,
            K::IdMismatch,
            K::NodeAdded,
            K::NodeRemoved,
            K::HandshakeCompleted,
        ],
        needs: "an operator first has to bring nodes together with CLUSTER MEET",
    },
    EventSequence {
        to: &[K::Started, K::Resumed, K::LoadingStarted, K::DataLoaded, K::DataDamaged, K::Exited],
        steps: &[
            K::Crashed,
            K::PoweredOff,
            K::Paused,
            K::Exited,
            K::Started,
            K::LoadingStarted,
            K::DataDamaged,
            K::AofError,
            K::ShutdownWaits,
        ],
        needs: "the process first has to end or be paused",
    },
    EventSequence {
        to: &[K::KeyEvicted],
        steps: &[K::MaxmemoryReached],
        needs: "memory use first has to exceed maxmemory",
    },
    EventSequence {
        to: &[
            K::AofErrorOver,
            K::AofError,
            K::ShutdownCancelled,
            K::AofRewritten,
            K::RdbSaved,
            K::ConfigSaved,
        ],
        steps: &[K::AofWriteDelayed, K::AofError, K::AofRewriteFailed, K::RdbSaveFailed, K::ShutdownWaits],
        needs: "a disk has to fail first, or a command has to request it",
    },
];

/// The events with this name, in order of time.
pub(super) fn occurrences(
    run: RecordedRun<'_>,
    wanted: &str,
    place: Option<Place>,
    until_ns: u64,
) -> Vec<usize> {
    let is_it = |record: &Record| (place.is_none() || record.place == place) && record.event.name() == wanted;
    Vec::from_iter((0..run.count_until(until_ns)).filter(|index| is_it(&run.records[*index])))
}

/// The last step towards an event with this name.
pub(super) fn last_step_towards(
    run: RecordedRun<'_>,
    wanted: &str,
    place: Option<Place>,
    until_ns: u64,
) -> Option<usize> {
    let steps = sequence(wanted).map(|sequence| sequence.steps).unwrap_or_default();
    (0..run.count_until(until_ns)).rfind(|index| {
        let record = &run.records[*index];
        (place.is_none() || record.place == place)
            && steps.contains(&record.event.kind())
            && leads_on(run, *index, steps)
    })
}

/// What interrupted a sequence after a record: the end of the process, or a clock jump away from the scheduled time.
pub(super) fn broken_off(run: RecordedRun<'_>, reached: usize, until_ns: u64) -> Option<usize> {
    let place = run.records[reached].place;
    let end = run.records.partition_point(|record| record.at_ns <= until_ns);
    let breaks = |event: &Event| stops_process(event) || matches!(event, Event::ClockJumped { .. });
    let later = run.records[reached + 1..end].iter();
    let found = later.enumerate().find(|(_, record)| record.place == place && breaks(&record.event));
    found.map(|(index, _)| reached + 1 + index)
}

/// What would have been needed first.
pub(super) fn needs(wanted: &str) -> &'static str {
    sequence(wanted).map_or("only a timeline entry or a timer causes it", |sequence| sequence.needs)
}

fn sequence(wanted: &str) -> Option<&'static EventSequence> {
    SEQUENCES.iter().find(|sequence| sequence.to.iter().any(|kind| kind.name() == wanted))
}

/// Whether an event is a step towards a new master. The failure of another replica's master does not count (EL-2),
/// nor does an event at a node that already is a master.
fn leads_on(run: RecordedRun<'_>, record: usize, steps: &[EventKind]) -> bool {
    let Record { place: Some(place), event, .. } = &run.records[record] else { return true };
    match event {
        Event::Pfail { subject } | Event::Fail { subject, .. } | Event::FailReceived { subject, .. }
            if steps.contains(&K::ElectionStarted) =>
        {
            role_of(run, *place, record).master() == Some(*subject)
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_has_one_way_at_most_and_no_step_leads_to_itself_alone() {
        for kind in EventKind::ALL {
            let event_sequences = SEQUENCES.iter().filter(|sequence| sequence.to.contains(kind)).count();
            assert!(event_sequences <= 1, "{} has {event_sequences} ways", kind.name());
        }
        for sequence in SEQUENCES {
            assert!(
                sequence.steps.iter().any(|step| !sequence.to.contains(step)) || sequence.to.len() > 1,
                "{}",
                sequence.needs
            );
        }
    }
}
