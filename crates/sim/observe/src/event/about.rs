//! The subject and the reason of an event, without knowing its type.

use rcsim_protocol::NodeIx;

use super::{Event, EventKind};
use crate::reason::{
    AddressSource, Arrival, BindCause, CannotFailover, CloseCause, DamageCause, DataSource, Departure,
    EpochCause, ExitCause, FailCleared, Ignored, LinkDown, ManualFailoverKind, MigrateStage, NoMigration,
    OpenCause, PromotionCause, ReconfigureCause, ReplicaDropped, ReplicationDown, SlotMigrationFailure,
    SlotMigrationStage, StateCause, StateHold, VoteDenied,
};

/// One row for each event that is about another node than the one where it happened: the field with that node, and
/// its role.
macro_rules! about {
    ($($variant:ident.$field:ident: $role:literal,)+) => {
        impl Event {
            /// The other node that the event is about: the one that was marked FAIL, the candidate that got a vote.
            pub fn about(&self) -> Option<NodeIx> {
                match self {
                    $(Event::$variant { $field, .. } => Option::from(*$field),)+
                    _ => None,
                }
            }
        }

        impl EventKind {
            /// The role of the node that such events are about; `None` if they are about the node where they happen.
            pub const fn about(self) -> Option<&'static str> {
                match self {
                    $(EventKind::$variant => Some($role),)+
                    _ => None,
                }
            }
        }
    };
}

about! {
    NodeAdded.node: "the newcomer",
    HandshakeCompleted.node: "the newcomer",
    NodeRemoved.node: "the node that was taken out",
    GossipBanned.node: "the banned node",
    IdMismatch.expected: "the node that was expected",
    AddressChanged.node: "the node with the new address",
    LinkUp.peer: "the peer",
    LinkDown.peer: "the peer",
    PacketIgnored.sender: "the sender of the packet",
    Pfail.subject: "the silent node",
    PfailCleared.subject: "the node that answered again",
    FailureReport.subject: "the silent node",
    FailureReportWithdrawn.subject: "the node that answered again",
    FailQuorumMissing.subject: "the silent node",
    Fail.subject: "the failed node",
    FailReceived.subject: "the failed node",
    FailCleared.subject: "the node that is taken for alive again",
    EpochCollision.other: "the other master",
    SlotsMoved.to: "the new owner",
    StaleClaim.sender: "the node that claims the slot",
    VoteGranted.candidate: "the candidate",
    VoteDenied.candidate: "the candidate",
    VoteReceived.from: "the voter",
    Promoted.old_master: "the master that is replaced",
    Reconfigured.master: "the new master",
    RoleSeen.node: "the node with the new role",
    ManualFailoverPaused.replica: "the replica that asked",
    MigrationDeclined.orphan: "the orphaned master",
    ReplicationUp.master: "the master",
    SlotOpened.other: "the other end of the move",
    SlotClosed.other: "the other end of the move",
    HandedOver.replica: "the replica that takes over",
    SlotMigration.other: "the other end of the move",
    SlotMigrationFailed.other: "the other end of the move",
    ReplicationError.master: "the master",
}

/// One row per event that has a reason: the field with it, and its type.
macro_rules! reasons {
    ($($variant:ident.$field:ident: $reason:ident,)+) => {
        impl Event {
            /// The word of its reason.
            pub const fn reason(&self) -> Option<&'static str> {
                match self {
                    $(Event::$variant { $field, .. } => Some($field.word()),)+
                    _ => None,
                }
            }
        }

        impl EventKind {
            /// The words of all reasons that such events can have; none if they have no reason.
            pub const fn reasons(self) -> &'static [&'static str] {
                match self {
                    $(EventKind::$variant => $reason::WORDS,)+
                    _ => &[],
                }
            }
        }
    };
}

reasons! {
    NodeAdded.how: Arrival,
    NodeRemoved.why: Departure,
    AddressChanged.source: AddressSource,
    LinkDown.why: LinkDown,
    PacketIgnored.why: Ignored,
    FailCleared.why: FailCleared,
    StateFail.cause: StateCause,
    StateHeld.why: StateHold,
    ConfigEpochChanged.cause: EpochCause,
    SlotsMoved.cause: BindCause,
    CannotFailover.why: CannotFailover,
    VoteDenied.why: VoteDenied,
    Promoted.cause: PromotionCause,
    Reconfigured.cause: ReconfigureCause,
    ManualFailoverRequested.kind: ManualFailoverKind,
    MigrationDeclined.why: NoMigration,
    ReplicationDown.why: ReplicationDown,
    ReplicaDropped.why: ReplicaDropped,
    SyncAborted.why: ReplicationDown,
    DataLoaded.from: DataSource,
    DataDamaged.why: DamageCause,
    Exited.why: ExitCause,
    SlotOpened.cause: OpenCause,
    SlotClosed.cause: CloseCause,
    MigrateFailed.stage: MigrateStage,
    SlotMigration.stage: SlotMigrationStage,
    SlotMigrationFailed.why: SlotMigrationFailure,
}

impl EventKind {
    /// The kind with this name.
    pub fn named(name: &str) -> Option<EventKind> {
        EventKind::ALL.iter().copied().find(|kind| kind.name() == name)
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Epoch;

    use super::*;

    #[test]
    fn an_event_names_its_subject_and_reason() {
        let why = VoteDenied::OldEpoch { request: Epoch(6), current: Epoch(7) };
        let event = Event::VoteDenied { candidate: NodeIx(4), why };
        assert_eq!((event.about(), event.reason()), (Some(NodeIx(4)), Some("old-epoch")));
        assert!(event.kind().reasons().contains(&"old-epoch"));
        let cause = PromotionCause::Reset;
        let event = Event::Promoted { cause, old_master: None, epoch: Epoch(1), slots: 0 };
        assert_eq!((event.about(), event.reason()), (None, Some("reset")));
        assert_eq!((Event::StateOk.about(), Event::StateOk.reason()), (None, None));
    }

    #[test]
    fn the_kind_of_an_event_is_found_by_its_name() {
        assert!(EventKind::ALL.iter().all(|kind| EventKind::named(kind.name()) == Some(*kind)));
        assert_eq!(EventKind::named("fails"), None);
        assert_eq!(EventKind::named(EventKind::Judged.name()), None, "nothing can wait for the judgement");
    }
}
