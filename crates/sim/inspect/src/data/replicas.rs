//! A master's connections to its replicas: the client connections on which PSYNC or SYNC has arrived.

use litemap::LiteMap;
use rcsim_formats::logs::message;
use rcsim_observe::Event;
use rcsim_observe::reason::ReplicaDropped;
use rcsim_process_api::SocketId;
use rcsim_protocol::{Command, Offset};

use super::sync_reply::{SyncReply, SyncReplyParser};
use crate::context::Context;

/// Parts of the log lines with which a master announces that it closes a replica's connection.
const LOGGED_CAUSES: [(&str, ReplicaDropped); 5] = [
    (message::REPLICA_TIMEOUT, ReplicaDropped::Silent),
    ("Replica generated a reply to command", ReplicaDropped::Answered),
    (message::SYNC_FAILED_IN_CHILD, ReplicaDropped::NoSnapshot),
    (message::SYNC_SAVE_FAILED, ReplicaDropped::NoSnapshot),
    ("for overcoming of output buffer limits", ReplicaDropped::OutputLimit),
];

/// A part of the line that follows the close when the cron finds a client over its output limit.
const CLOSED_BY_CRON: &str = " closed for overcoming of output buffer limits";

#[derive(Clone, Debug, Default)]
pub(super) struct Replicas {
    connections: LiteMap<SocketId, Replica>,
    /// The logged reasons for which the server is about to close connections.
    logged_causes: Vec<ReplicaDropped>,
    /// The offset of the last replica whose connection was closed before any reason was logged.
    closed_silently: Option<Offset>,
    /// The offset of a snapshot that the server has just announced.
    snapshot: Option<Offset>,
}

#[derive(Clone, Debug, Default)]
struct Replica {
    parser: SyncReplyParser,
    /// The highest offset that the replica is known to have been sent: by its PSYNC, its snapshot or its last ACK.
    offset: Offset,
}

impl Replicas {
    /// Handles a command that has arrived on a client connection.
    #[inline]
    pub(super) fn receive(&mut self, socket: SocketId, command: &Command) {
        if command.is(0, "psync") || command.is(0, "sync") {
            self.connections.entry(socket).or_default().offset =
                requested_offset(command).unwrap_or_default();
        } else if command.is(0, "replconf")
            && command.is(1, "ack")
            && let Some((replica, offset)) = self.connections.get_mut(&socket).zip(number(command, 2))
        {
            replica.offset = Offset(offset);
        }
    }

    /// Handles bytes that the server writes to a client connection; returns whether the client is a replica.
    pub(super) fn send(&mut self, socket: SocketId, bytes: &[u8], cx: &mut Context<'_>) -> bool {
        let Some(Replica { parser, offset }) = self.connections.get_mut(&socket) else { return false };
        parser.feed(bytes, |reply, _| match reply {
            SyncReply::Continue => cx.emit(Event::PartialResync { offset: *offset }),
            SyncReply::Snapshot(at) => {
                (*offset, self.snapshot) = (at, Some(at));
                cx.emit(Event::FullResync { offset: at });
            }
            SyncReply::SecondConnection | SyncReply::SnapshotHeader => {}
        });
        true
    }

    pub(super) fn read_log(&mut self, text: &str, cx: &mut Context<'_>) {
        // Other clients have output limits too. The first flag of a replica is S.
        let is_of_replica = || text.contains(" flags=S");
        if text.contains(CLOSED_BY_CRON) {
            if is_of_replica()
                && let Some(offset) = self.closed_silently.take()
            {
                cx.emit(Event::ReplicaDropped { why: ReplicaDropped::OutputLimit, offset });
            }
            return;
        }
        if self.connections.is_empty() {
            return;
        }
        let Some((_, cause)) = LOGGED_CAUSES.iter().find(|(part, _)| text.contains(part)) else { return };
        if *cause != ReplicaDropped::OutputLimit || is_of_replica() {
            self.logged_causes.push(*cause);
        }
    }

    pub(super) fn close(&mut self, socket: SocketId, cx: &mut Context<'_>) {
        if let Some(Replica { offset, .. }) = self.connections.remove(&socket) {
            match self.logged_causes.pop() {
                Some(why) => cx.emit(Event::ReplicaDropped { why, offset }),
                None => self.closed_silently = Some(offset),
            }
        }
        if self.connections.is_empty() {
            self.logged_causes.clear();
        }
    }

    /// The offset of a snapshot that was announced since the last call.
    pub(super) fn take_snapshot_offset(&mut self) -> Option<Offset> {
        self.snapshot.take()
    }
}

/// The offset that the sender of a PSYNC has reached; PSYNC names the next byte.
pub(super) fn requested_offset(command: &Command) -> Option<Offset> {
    let next = number(command, 2).filter(|next| command.is(0, "psync") && *next > 0)?;
    Some(Offset(next - 1))
}

fn number(command: &Command, index: usize) -> Option<i64> {
    std::str::from_utf8(command.word(index)?).ok()?.parse().ok()
}
