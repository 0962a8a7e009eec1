//! The events and facts of the cluster protocol that a server does not show, or shows only under some conditions.

use rcsim_observe::{BlindSpot, EventKind, Fact};

const NOT_SHOWN: &str = "the server neither logs nor sends it";
const NO_TABLE: &str =
    "the server's node table is malformed, or the binary does not export the function that describes it";
const OTHER_WORDING: &str = "the server's log has a wording that rcsim does not know";
const QUIET_LOG: &str = "CONFIG SET has raised the server's log level above verbose";
const STATE_NOT_LOGGED: &str = "the server has not logged a change of its state";
const UNREADABLE_PACKETS: &str = "the server sends or reads bus packets that rcsim cannot decode";

/// No server shows these.
pub(super) const ALWAYS: &[BlindSpot] = &[
    BlindSpot::event(EventKind::PacketIgnored, NOT_SHOWN),
    BlindSpot::event(EventKind::StateHeld, NOT_SHOWN),
    BlindSpot::event(EventKind::MigrationDeclined, NOT_SHOWN),
];

/// Without the query, the table is only known as of the last write of nodes.conf.
pub(super) const WITHOUT_TABLE_QUERY: &[BlindSpot] = &[
    BlindSpot::fact(Fact::NodeTable, NO_TABLE),
    BlindSpot::fact(Fact::WriteAcceptance, NO_TABLE),
    BlindSpot::fact(Fact::Bans, NO_TABLE),
    BlindSpot::event(EventKind::NodeAdded, NO_TABLE),
    BlindSpot::event(EventKind::HandshakeCompleted, NO_TABLE),
    BlindSpot::event(EventKind::NodeRemoved, NO_TABLE),
    BlindSpot::event(EventKind::GossipBanned, NO_TABLE),
    BlindSpot::event(EventKind::IdMismatch, NO_TABLE),
    BlindSpot::event(EventKind::AddressChanged, NO_TABLE),
    BlindSpot::event(EventKind::LinkUp, NO_TABLE),
    BlindSpot::event(EventKind::LinkDown, NO_TABLE),
    BlindSpot::event(EventKind::Pfail, NO_TABLE),
    BlindSpot::event(EventKind::PfailCleared, NO_TABLE),
    BlindSpot::event(EventKind::FailQuorumMissing, NO_TABLE),
    BlindSpot::reason(EventKind::StateFail, NO_TABLE),
    BlindSpot::reason(EventKind::SlotsMoved, NO_TABLE),
    BlindSpot::reason(EventKind::SlotOpened, NO_TABLE),
    BlindSpot::reason(EventKind::SlotClosed, NO_TABLE),
];

pub(super) const WITHOUT_LOG: &[BlindSpot] = &shown_by_log(OTHER_WORDING);
pub(super) const WITH_QUIET_LOG: &[BlindSpot] = &shown_by_log(QUIET_LOG);

/// The events and facts that only the log shows.
const fn shown_by_log(cause: &'static str) -> [BlindSpot; 17] {
    [
        BlindSpot::fact(Fact::Candidacy, cause),
        BlindSpot::fact(Fact::FailureReports, cause),
        BlindSpot::event(EventKind::FailureReportWithdrawn, cause),
        BlindSpot::event(EventKind::StaleClaim, cause),
        BlindSpot::event(EventKind::CannotFailover, cause),
        BlindSpot::event(EventKind::ElectionScheduled, cause),
        BlindSpot::event(EventKind::RankWorsened, cause),
        BlindSpot::event(EventKind::ElectionHastened, cause),
        BlindSpot::event(EventKind::VoteDenied, cause),
        BlindSpot::event(EventKind::ManualFailoverRequested, cause),
        BlindSpot::event(EventKind::ManualFailoverPaused, cause),
        BlindSpot::event(EventKind::ManualFailoverOffset, cause),
        BlindSpot::event(EventKind::ManualFailoverCaughtUp, cause),
        BlindSpot::event(EventKind::ManualFailoverTimedOut, cause),
        BlindSpot::event(EventKind::ManualFailoverEnded, cause),
        BlindSpot::event(EventKind::HandedOver, cause),
        BlindSpot::reason(EventKind::Reconfigured, cause),
    ]
}

/// The headers of packets show a change of the state only with the next heartbeat.
pub(super) const WITHOUT_LOGGED_STATE: &[BlindSpot] = &[
    BlindSpot::fact(Fact::ClusterState, STATE_NOT_LOGGED),
    BlindSpot::fact(Fact::WriteAcceptance, STATE_NOT_LOGGED),
];

/// The events and facts that only packets show.
pub(super) const WITHOUT_PACKETS: &[BlindSpot] = &[
    BlindSpot::fact(Fact::Epochs, UNREADABLE_PACKETS),
    BlindSpot::fact(Fact::FailureReports, UNREADABLE_PACKETS),
    BlindSpot::event(EventKind::HandshakeCompleted, UNREADABLE_PACKETS),
    BlindSpot::event(EventKind::IdMismatch, UNREADABLE_PACKETS),
    BlindSpot::event(EventKind::LinkUp, UNREADABLE_PACKETS),
    BlindSpot::event(EventKind::FailureReport, UNREADABLE_PACKETS),
    BlindSpot::event(EventKind::VoteReceived, UNREADABLE_PACKETS),
    BlindSpot::event(EventKind::VoteSent, UNREADABLE_PACKETS),
    BlindSpot::event(EventKind::VoteUnsaved, UNREADABLE_PACKETS),
    BlindSpot::event(EventKind::NodeAdded, UNREADABLE_PACKETS),
    BlindSpot::event(EventKind::NodeRemoved, UNREADABLE_PACKETS),
    BlindSpot::reason(EventKind::SlotsMoved, UNREADABLE_PACKETS),
];
