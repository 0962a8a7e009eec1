//! The log messages that state a decision of the cluster protocol, or the cause of an exit.

use rcsim_formats::logs::message;
use rcsim_formats::logs::pattern::{Captures, captures, in_common_words, number};
use rcsim_observe::reason::{
    CannotFailover, EpochCause, ExitCause, FailCleared, ManualFailoverKind, ReconfigureCause, VoteDenied,
};
use rcsim_protocol::{Epoch, NodeId, NodeIx, Offset, Registry, Slot};

/// The meaning of a log message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Statement {
    /// The server has loaded or created its node ID.
    Identity,
    Pfail(NodeIx),
    Report {
        reporter: NodeIx,
        subject: NodeIx,
    },
    ReportWithdrawn {
        reporter: NodeIx,
        subject: NodeIx,
    },
    QuorumReached(NodeIx),
    FailReceived {
        from: NodeIx,
        subject: NodeIx,
    },
    FailCleared(NodeIx, FailCleared),
    State {
        is_ok: bool,
    },
    ConfigEpoch(Epoch, EpochCause),
    EpochCollision {
        other: NodeIx,
        new_epoch: Epoch,
    },
    StaleClaim {
        sender: NodeIx,
        owner: NodeIx,
    },
    /// The server executes a SETSLOT NODE.
    SlotAssigned(Slot, NodeIx),
    DataTooOld,
    /// Any other reason why a replica has not replaced its master.
    CannotFailover(CannotFailover),
    ElectionScheduled {
        delay_ms: i64,
        rank: u32,
        offset: Offset,
    },
    /// The election was moved. The rank is `None` if only the rank of the failed master changed (DV-17).
    ElectionMoved {
        rank: Option<u32>,
        added_ms: i64,
    },
    /// The replica no longer waits for the time of its election (DV-18).
    ElectionDueNow,
    /// The replica gives up its election, and may schedule the next one at once (DV-19).
    ElectionReset,
    /// The replica does that because too many voters have refused (DV-137).
    ElectionRefused,
    ElectionStarted(Epoch),
    ElectionWon,
    /// The epoch is the voter's `currentEpoch`.
    VoteGranted(NodeIx, Epoch),
    VoteDenied(NodeIx, VoteDenied),
    Reconfigured(ReconfigureCause),
    ManualFailoverRequested(ManualFailoverKind),
    ManualFailoverPaused(NodeIx),
    ManualFailoverOffset(Offset),
    ManualFailoverCaughtUp,
    ManualFailoverTimedOut,
    /// The text is the replica's node ID or its client address.
    HandedOver(String),
    SendBufferExceeded,
    /// The server is about to exit with an error.
    Fatal(ExitCause),
}

use Statement as S;

type Reader = fn(Captures<'_>, &Registry) -> Option<Statement>;

/// Most lines of a log begin with one of these, and are not compared with the patterns.
const ROUTINE: [&str; 5] = ["Connection with Node", "Accept", "Client closed", "DB ", "Connecting to"];

/// The first pattern that matches counts.
#[rustfmt::skip]
const PATTERNS: &[(&str, Reader)] = &[
    (message::ID_LOADED, |_, _| Some(S::Identity)),
    (message::ID_CREATED, |_, _| Some(S::Identity)),

    (message::PFAIL, |[id, ..], ids| node(id, ids).map(S::Pfail)),
    (message::FAILURE_REPORTED, |[by, id, _], ids| Some(S::Report { reporter: node(by, ids)?, subject: node(id, ids)? })),
    ("Node {} reported node {} is back online", |[by, id, _], ids| Some(S::ReportWithdrawn { reporter: node(by, ids)?, subject: node(id, ids)? })),
    (message::MARKED_AS_FAILING, |[id, ..], ids| node(id, ids).map(S::QuorumReached)),
    (message::FAIL_RECEIVED_ABOUT, |[by, id, _], ids| Some(S::FailReceived { from: node(by, ids)?, subject: node(id, ids)? })),
    (message::FAIL_CLEARED_UNSERVED, |[id, ..], ids| Some(S::FailCleared(node(id, ids)?, FailCleared::NobodyServesItsSlots))),
    (message::FAIL_CLEARED_SLOTLESS, |[id, ..], ids| Some(S::FailCleared(node(id, ids)?, FailCleared::MasterWithoutSlots))),
    (message::FAIL_CLEARED_REPLICA, |[id, ..], ids| Some(S::FailCleared(node(id, ids)?, FailCleared::ReplicaReachable))),
    (message::STATE_ANY, |[state, ..], _| Some(S::State { is_ok: state.starts_with("ok") })),

    ("configEpoch set to {} after successful failover", |[new, ..], _| config_epoch(new, EpochCause::Election)),
    (message::EPOCH_SET, |[new, ..], _| config_epoch(new, EpochCause::Command)),
    ("configEpoch set to {} via CLUSTER RESET", |[new, ..], _| config_epoch(new, EpochCause::Reset)),
    ("New configEpoch set to {}", |[new, ..], _| config_epoch(new, EpochCause::Bump)),
    ("configEpoch collision with node {} set to {}", |[id, new, _], ids| Some(S::EpochCollision { other: node(id, ids)?, new_epoch: epoch(new)? })),
    ("Node {} has old slots configuration{} about {}", |[id, _, owner], ids| Some(S::StaleClaim { sender: node(id, ids)?, owner: node(owner, ids)? })),
    ("Assigning slot {} to node {}", |[slot, id, _], ids| Some(S::SlotAssigned(Slot::new(number(slot)?.try_into().ok()?)?, node(id, ids)?))),

    (message::DATA_TOO_OLD, |_, _| Some(S::DataTooOld)),
    ("Currently unable to failover: Waiting the delay", |_, _| Some(S::CannotFailover(CannotFailover::WaitingDelay))),
    ("Currently unable to failover: Replication offset is 0", |_, _| Some(S::CannotFailover(CannotFailover::NoData))),
    ("Failover election for epoch {}cannot reach quorum", |_, _| Some(S::ElectionRefused)),
    (message::WAITING_FOR_VOTES, |_, _| Some(S::CannotFailover(CannotFailover::WaitingVotes))),
    (message::ELECTION_EXPIRED, |_, _| Some(S::CannotFailover(CannotFailover::Expired))),
    (message::ELECTION_DELAYED_FOR, |[delay, rank, offset], _| Some(S::ElectionScheduled { delay_ms: signed(delay)?, rank: count(rank)?, offset: Offset(signed(offset)?) })),
    ("Replica rank updated to #{}added {}", |[rank, added, _], _| Some(S::ElectionMoved { rank: Some(count(rank)?), added_ms: signed(added)? })),
    ("Failed master rank updated{}added {}", |[_, added, _], _| Some(S::ElectionMoved { rank: None, added_ms: signed(added)? })),
    ("Myself become the best ranked replica", |_, _| Some(S::ElectionDueNow)),
    ("Failover election in progress{}Resetting", |_, _| Some(S::ElectionReset)),
    (message::ELECTION_STARTED, |[text, ..], _| epoch(text).map(S::ElectionStarted)),
    (message::ELECTION_WON, |_, _| Some(S::ElectionWon)),
    (message::VOTE_GRANTED, |[id, text, _], ids| Some(S::VoteGranted(node(id, ids)?, epoch(text)?))),
    (message::VOTE_DENIED, |[rest, ..], ids| Some(S::VoteDenied(node(rest, ids)?, denial(rest)?))),

    (message::RECONFIGURED, |_, _| Some(S::Reconfigured(ReconfigureCause::SlotsTaken))),
    (message::LAST_SLOT_LOST, |_, _| Some(S::Reconfigured(ReconfigureCause::SlotsTaken))),
    (message::SUB_REPLICA, |_, _| Some(S::Reconfigured(ReconfigureCause::SubReplica))),
    (message::MIGRATING, |_, _| Some(S::Reconfigured(ReconfigureCause::Migration))),

    (message::MANUAL_FAILOVER, |_, _| Some(S::ManualFailoverRequested(ManualFailoverKind::Default))),
    (message::FORCED_FAILOVER, |_, _| Some(S::ManualFailoverRequested(ManualFailoverKind::Force))),
    (message::HANDOVER, |_, _| Some(S::ManualFailoverRequested(ManualFailoverKind::HandOver))),
    (message::TAKEOVER, |_, _| Some(S::ManualFailoverRequested(ManualFailoverKind::Takeover))),
    (message::FAILOVER_REQUESTED_BY, |[id, ..], ids| node(id, ids).map(S::ManualFailoverPaused)),
    ("Received replication offset for paused{}: {}", |[_, offset, _], _| Some(S::ManualFailoverOffset(Offset(signed(offset)?)))),
    ("All master replication stream processed", |_, _| Some(S::ManualFailoverCaughtUp)),
    (message::FAILOVER_TIMED_OUT, |_, _| Some(S::ManualFailoverTimedOut)),
    (message::HANDOVER_AT_SHUTDOWN, |[name, ..], _| Some(S::HandedOver(name.to_owned()))),
    ("Freeing cluster link({}exceeding send buffer", |_, _| Some(S::SendBufferExceeded)),

    ("Configured to not listen anywhere", |_, _| Some(S::Fatal(ExitCause::UnusablePort))),
    (message::CONFIG_NOT_SAVED, |_, _| Some(S::Fatal(ExitCause::ConfigNotSaved))),
    (message::CONFIG_CORRUPT, |_, _| Some(S::Fatal(ExitCause::ConfigCorrupt))),
    (message::AOF_NOT_WRITTEN, |_, _| Some(S::Fatal(ExitCause::AofNotWritten))),
    (message::AOF_NOT_SYNCED, |_, _| Some(S::Fatal(ExitCause::AofNotWritten))),
    (message::AOF_NOT_OPENED, |_, _| Some(S::Fatal(ExitCause::AofNotWritten))),
    ("Aborting {} startup because of ACL errors", |_, _| Some(S::Fatal(ExitCause::UsersCorrupt))),
    ("Critical error while loading ACLs", |_, _| Some(S::Fatal(ExitCause::UsersCorrupt))),
    ("FATAL AOF MANIFEST", |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
    (message::LOAD_FAILED, |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
    ("Fatal error: the truncated file", |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
    ("Terminating server after rdb file reading failure", |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
    (message::AOF_FILE_BAD_FORMAT, |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
    (message::AOF_FILE_ENDS_EARLY, |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
    ("Unknown command {} reading the append only file", |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
    ("Error reading the RDB {}AOF loading aborted", |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
    ("The AOF file {} doesn't exist", |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
    ("Unable to obtain the AOF file", |_, _| Some(S::Fatal(ExitCause::DataCorrupt))),
];

impl Statement {
    /// The meaning of a message; `None` if it is of no interest here, or unknown.
    pub(super) fn parse(text: &str, registry: &Registry) -> Option<Statement> {
        if ROUTINE.iter().any(|start| text.starts_with(start)) {
            return None;
        }
        let text = in_common_words(text);
        let text = text.trim_start_matches(['*', ' ']).trim_start_matches("WARNING: ");
        PATTERNS.iter().find_map(|(pattern, read)| read(captures(pattern, text)?, registry))
    }
}

/// The reason in a message about a denied vote.
fn denial(text: &str) -> Option<VoteDenied> {
    let find = |pattern| captures(pattern, text);
    if let Some([_, request, current]) = find("{}reqEpoch ({}) < curEpoch({}") {
        return Some(VoteDenied::OldEpoch { request: epoch(request)?, current: epoch(current)? });
    }
    if let Some([_, voted, _]) = find("{}already voted for epoch {}") {
        return Some(VoteDenied::AlreadyVoted { epoch: epoch(voted)? });
    }
    if let Some([_, wait, _]) = find("{}can't vote about this master before {}") {
        return Some(VoteDenied::TooSoon { wait_ms: signed(wait)? });
    }
    if let Some((_, claim)) = text.split_once(": slot ") {
        let [slot, owner, rest] = captures("{} epoch ({}) > {}", claim)?;
        let slot = Slot::new(number(slot)?.try_into().ok()?)?;
        return Some(VoteDenied::SlotEpoch {
            slot,
            owner: epoch(owner)?,
            request: epoch(rest.split_once('(')?.1)?,
        });
    }
    let plain = [
        ("it is a master", VoteDenied::RequesterIsMaster),
        ("I don't know its master", VoteDenied::UnknownMaster),
        ("its master is up", VoteDenied::MasterUp),
        ("not safe to vote", VoteDenied::Starting),
    ];
    plain.into_iter().find(|(words, _)| text.contains(words)).map(|(_, why)| why)
}

/// The node whose ID is at the beginning of a text.
fn node(text: &str, registry: &Registry) -> Option<NodeIx> {
    registry.find(&NodeId::from_bytes(*text.as_bytes().first_chunk()?))
}

fn config_epoch(text: &str, cause: EpochCause) -> Option<Statement> {
    Some(S::ConfigEpoch(epoch(text)?, cause))
}

fn epoch(text: &str) -> Option<Epoch> {
    text.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok().map(Epoch)
}

fn count(text: &str) -> Option<u32> {
    number(text)?.try_into().ok()
}

fn signed(text: &str) -> Option<i64> {
    text.strip_prefix('-').map_or_else(|| number(text), |digits| Some(-number(digits)?))
}
