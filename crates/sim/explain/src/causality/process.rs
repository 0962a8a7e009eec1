//! Causes of the start and end of processes, and of the timeline's actions.

use rcsim_observe::reason::ExitCause;
use rcsim_observe::{ActionKind, Event};
use rcsim_protocol::Epoch;

use super::Execution;
use super::past::Past;

pub(super) fn causes(event: &Event, past: &Past<'_>) -> Vec<usize> {
    let cause = match event {
        Event::Crashed => {
            past.last_here(|it| matches!(it, Event::ProbeFailed { restarts: true, .. })).max(past.struck())
        }
        Event::PoweredOff | Event::Paused | Event::Resumed | Event::ClockJumped { .. } => past.struck(),
        // The start has two causes: the timeline entry, and the previous end of the process.
        Event::Started { .. } => return past.struck().into_iter().chain(past.last_end_here()).collect(),
        Event::ContainerRestarted { .. } => past.last_end_here(),
        Event::Exited { why } => return exited(*why, past),
        Event::ConfigSaved { .. } => past.last_here(is_worth_saving),
        Event::VoteSent { epoch } | Event::VoteUnsaved { epoch } => return vote_sent(*epoch, past),
        Event::FaultEnded { fault } | Event::ProgramEnded { fault, .. } => {
            let end_ns = Some(past.effect().at_ns);
            let has_ended = |it: Execution<'_>| {
                it.number == *fault && it.record < past.number() && it.facts.end_ns == end_ns
            };
            Execution::last(past.run, past.effect().at_ns, &has_ended).map(|it| it.record)
        }
        Event::ProgramAsked { fault } => {
            past.last(|record| record.event == Event::FaultStarted { fault: *fault })
        }
        Event::ProbeFailed { .. } | Event::ProbeRejected { .. } => past
            .last_here(|event| {
                matches!(event, Event::LoadingStarted { .. } | Event::StateFail { .. } | Event::Paused)
            })
            .max(past.struck()),
        Event::ZoneAtRisk { .. } | Event::ZoneRiskEnded { .. } => {
            past.last(|record| matches!(record.event, Event::Promoted { .. } | Event::Reconfigured { .. }))
        }
        Event::ReplicationError { slot, .. } => past.last(|record| match record.event {
            Event::KeyArrived { slot: arrived } => slot.is_none_or(|slot| slot == arrived),
            Event::ReplicationUp { .. } => record.place == past.effect().place,
            _ => false,
        }),
        Event::FaultStarted { .. } | Event::Healed | Event::InvalidReply { .. } | Event::Judged { .. } => {
            None
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    };
    cause.into_iter().collect()
}

/// Two votes in the same epoch are two causes, because that must not happen (S1).
fn vote_sent(epoch: Epoch, past: &Past<'_>) -> Vec<usize> {
    let granted = past.all(|record| {
        record.place == past.effect().place
            && matches!(record.event, Event::VoteGranted { epoch: other, .. } if other == epoch)
    });
    // A vote may be sent before the event for it is recorded.
    let asked =
        |event: &Event| matches!(event, Event::ElectionStarted { epoch: other, .. } if *other == epoch);
    if granted.is_empty() { past.last_elsewhere(asked).into_iter().collect() } else { granted }
}

fn exited(why: ExitCause, past: &Past<'_>) -> Vec<usize> {
    let last = |is_it: fn(&Event) -> bool| past.last_here(is_it);
    let cause = match why {
        ExitCause::ConfigNotSaved => past.struck_by(ActionKind::Disk),
        // The file is damaged because of the previous process, a power loss, or the disk.
        ExitCause::ConfigCorrupt => {
            return past.struck_by(ActionKind::Restart).into_iter().chain(past.left_behind()).collect();
        }
        ExitCause::DataCorrupt => last(|event| matches!(event, Event::DataDamaged { .. })),
        ExitCause::AofNotWritten | ExitCause::ReplicaCannotPersist => {
            last(|event| matches!(event, Event::AofError)).max(past.struck_by(ActionKind::Disk))
        }
        ExitCause::UsersCorrupt => None,
        ExitCause::UnusablePort => past.struck_by(ActionKind::Restart),
        ExitCause::Shutdown => {
            last(|event| matches!(event, Event::ShutdownWaits | Event::ProbeFailed { restarts: true, .. }))
                .max(past.struck())
        }
        ExitCause::WaitInTransaction | ExitCause::DebugCommand | ExitCause::StartScript => {
            past.command_here()
        }
        // The cause is unknown; the node's last event shows the state in which it died.
        ExitCause::Assertion | ExitCause::Signal | ExitCause::Watchdog | ExitCause::ErrorStatus => {
            last(|_| true)
        }
        ExitCause::ReplicaWithSlots => {
            last(|event| matches!(event, Event::SlotsMoved { .. } | Event::RoleSeen { .. }))
        }
        ExitCause::DeletionWhilePaused => last(|event| matches!(event, Event::SlotsMoved { .. })),
        ExitCause::ImportIntoUsedSlot => last(|event| matches!(event, Event::SlotMigration { .. })),
        ExitCause::ImportFailedWhilePaused => {
            last(|event| matches!(event, Event::SlotMigrationFailed { .. }))
        }
        ExitCause::ReplicaWithoutMaster => {
            last(|event| matches!(event, Event::NodeRemoved { .. } | Event::RoleSeen { .. }))
        }
    };
    cause.into_iter().collect()
}

/// Whether an event changes something that nodes.conf stores.
fn is_worth_saving(event: &Event) -> bool {
    matches!(
        event,
        Event::VoteGranted { .. }
            | Event::ConfigEpochChanged { .. }
            | Event::Promoted { .. }
            | Event::Reconfigured { .. }
            | Event::SlotsMoved { .. }
            | Event::RoleSeen { .. }
            | Event::NodeAdded { .. }
            | Event::HandshakeCompleted { .. }
            | Event::NodeRemoved { .. }
            | Event::AddressChanged { .. }
            | Event::Fail { .. }
            | Event::FailReceived { .. }
            | Event::FailCleared { .. }
            | Event::Pfail { .. }
            | Event::PfailCleared { .. }
            | Event::Started { .. }
    )
}
