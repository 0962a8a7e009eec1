//! A replica's connections to its master.
//!
//! The main connection is the one that the server opens with PING. Redis 8 and Valkey may receive the snapshot on a second
//! connection. A partial resync is complete when the server has read `+CONTINUE`; the end of a full sync is seen in INFO.

use litemap::LiteMap;
use rcsim_formats::logs::message;
use rcsim_observe::Event;
use rcsim_observe::reason::ReplicationDown;
use rcsim_process_api::SocketId;
use rcsim_protocol::Offset;
use rcsim_protocol::resp::{CommandDecoder, CommandLimits};

use super::state::DataState;
use super::sync_reply::{SyncReply, SyncReplyParser};
use crate::context::Context;

/// The first bytes on the main connection.
const PING: &[u8] = b"*1\r\n$4\r\nPING\r\n";

/// Parts of the log lines that explain why a replica closes its link.
const LOGGED_CAUSES: [(&str, ReplicationDown); 11] = [
    (message::CONNECT_TIMEOUT, ReplicationDown::Timeout),
    ("timeout: no data nor PING received", ReplicationDown::Timeout),
    (message::TRANSFER_TIMEOUT, ReplicationDown::Timeout),
    (message::TEMP_NOT_WRITTEN_FILE, ReplicationDown::NotKept),
    (message::TEMP_NOT_OPENED, ReplicationDown::NotKept),
    ("Failed trying to sync the temp DB", ReplicationDown::NotKept),
    (message::TEMP_NOT_RENAMED, ReplicationDown::NotKept),
    (message::RDB_TOO_NEW, ReplicationDown::Unreadable),
    (message::RDB_WRONG_SIGNATURE, ReplicationDown::Unreadable),
    (message::BAD_PROTOCOL, ReplicationDown::Refused),
    ("aborted replication with an error", ReplicationDown::Refused),
];

/// The beginnings of the log lines that quote an error reply in the handshake.
const LOGGED_REFUSALS: [&str; 3] = ["Error reply to PING", "Unable to AUTH to", "Unexpected reply to PSYNC"];

#[derive(Clone, Debug, Default)]
pub(super) struct MasterLink {
    main: Option<MainConnection>,
    /// The connections that were opened during a full sync; one of them may carry the snapshot.
    others: LiteMap<SocketId, Download>,
    /// The link has come up since the last call of `take_came_up`.
    has_come_up: bool,
    /// When the link came up or the server last read from it, in Unix ms.
    pub(super) heard_ms: Option<i64>,
    /// The master's last error reply in the present attempt to connect, and in the previous one.
    pub(super) refusals: [Option<Box<str>>; 2],
}

#[derive(Clone, Debug)]
struct MainConnection {
    socket: SocketId,
    /// The host and port of the master when the connection was opened.
    master: Option<(String, u16)>,
    stage: Stage,
    download: Download,
    /// The offset after which the stream continues, according to PSYNC or the master's reply.
    start: Option<Offset>,
    requests: CommandDecoder,
    logged_cause: Option<ReplicationDown>,
    has_logged_success: bool,
    /// The server has read or logged something since INFO was last asked.
    has_news: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Handshake,
    FullSync,
    Up,
}

/// The master's bytes on one connection.
#[derive(Clone, Debug, Default)]
struct Download {
    parser: SyncReplyParser,
    /// The decisive lines, each with the number of bytes up to its end.
    replies: Vec<(SyncReply, u64)>,
    read_bytes: u64,
}

impl Download {
    fn receive(&mut self, bytes: &[u8]) {
        self.parser.feed(bytes, |reply, end| self.replies.push((reply, end)));
    }

    fn read_replies(&self) -> impl Iterator<Item = SyncReply> {
        self.replies.iter().filter(|(_, end)| *end <= self.read_bytes).map(|(reply, _)| *reply)
    }

    fn snapshot_offset(&self) -> Option<Offset> {
        self.read_replies().find_map(|reply| match reply {
            SyncReply::Snapshot(offset) => Some(offset),
            _ => None,
        })
    }

    fn snapshot_bytes(&self) -> u64 {
        let header = self.replies.iter().find(|(reply, _)| *reply == SyncReply::SnapshotHeader);
        header.map_or(0, |(_, end)| self.read_bytes.saturating_sub(*end))
    }
}

impl MasterLink {
    pub(super) fn is_up(&self) -> bool {
        self.is_at(Stage::Up)
    }

    pub(super) fn is_in_full_sync(&self) -> bool {
        self.is_at(Stage::FullSync)
    }

    /// Whether the link is in its handshake or in a full sync.
    pub(super) fn is_connecting(&self) -> bool {
        self.main.is_some() && !self.is_up()
    }

    fn is_at(&self, stage: Stage) -> bool {
        self.main.as_ref().is_some_and(|main| main.stage == stage)
    }

    pub(super) fn take_came_up(&mut self) -> bool {
        std::mem::take(&mut self.has_come_up)
    }

    /// Handles bytes that the server writes to a connection that it has opened.
    pub(super) fn send(&mut self, socket: SocketId, bytes: &[u8], state: &DataState, cx: &mut Context<'_>) {
        // A forked child keeps a connection open that the server has closed, so the next one may begin first.
        // That holds in a full sync too: the connection for the snapshot never sends PING.
        if let Some(main) = self.main.as_ref().filter(|main| main.socket != socket)
            && bytes.eq_ignore_ascii_case(PING)
        {
            self.close(main.socket, state, cx);
        }
        match &mut self.main {
            Some(main) if main.socket == socket => main.note_requests(bytes),
            Some(main) if main.stage == Stage::FullSync => _ = self.others.entry(socket).or_default(),
            None if bytes.eq_ignore_ascii_case(PING) => {
                let master = state.replication(cx.process).and_then(|info| info.master.clone());
                self.main = Some(MainConnection::new(socket, master));
            }
            _ => {}
        }
    }

    pub(super) fn receive(&mut self, socket: SocketId, bytes: &[u8]) {
        if let Some(main) = self.main.as_mut().filter(|main| main.socket == socket) {
            main.download.receive(bytes);
        } else if let Some(download) = self.others.get_mut(&socket) {
            download.receive(bytes);
        }
    }

    pub(super) fn read(&mut self, socket: SocketId, count: u64, cx: &mut Context<'_>) {
        let Some(main) = &mut self.main else { return };
        main.has_news = true;
        if let Some(download) = self.others.get_mut(&socket) {
            download.read_bytes += count;
        }
        if main.socket != socket {
            return;
        }
        main.download.read_bytes += count;
        let first_reply = main.download.read_replies().next();
        match (main.stage, first_reply) {
            (Stage::Handshake, Some(SyncReply::Continue)) => self.come_up(cx),
            (Stage::Handshake, Some(_)) => main.stage = Stage::FullSync,
            (Stage::Up, _) if count > 0 => self.heard_ms = Some(cx.clock.wall_ns / 1_000_000),
            _ => {}
        }
    }

    pub(super) fn read_log(&mut self, text: &str) {
        if text.contains("onnecting to MASTER") || text.contains("onnecting to PRIMARY") {
            self.refusals = [None, self.refusals[0].take()];
        } else if LOGGED_REFUSALS.iter().any(|start| text.starts_with(start)) {
            self.refusals[0] = text.split_once(": ").map(|(_, error)| error.trim_matches(['\'', '-']).into());
        }
        let Some(main) = &mut self.main else { return };
        main.has_news = true;
        main.has_logged_success |= text.ends_with("REPLICA sync: Finished with success");
        let cause = LOGGED_CAUSES.iter().find(|(part, _)| text.contains(part));
        main.logged_cause = main.logged_cause.or(cause.map(|(_, cause)| *cause));
    }

    pub(super) fn close(&mut self, socket: SocketId, state: &DataState, cx: &mut Context<'_>) {
        let Some(main) = self.main.as_ref().filter(|main| main.socket == socket) else { return };
        // If the master died right after the snapshot, the link was up for less than one run, and INFO never showed it.
        if main.stage == Stage::FullSync && main.has_logged_success {
            self.come_up(cx);
        }
        let Some(main) = self.main.take() else { return };
        let others = std::mem::take(&mut self.others);
        let why = match state.replication(cx.process) {
            Some(info) if info.master != main.master => ReplicationDown::Repointed,
            _ => main.logged_cause.unwrap_or(ReplicationDown::Lost),
        };
        match main.stage {
            Stage::Handshake => {}
            Stage::FullSync => {
                let received = others.values().chain([&main.download]).map(Download::snapshot_bytes).sum();
                cx.emit(Event::SyncAborted { why, received });
            }
            Stage::Up => cx.emit(Event::ReplicationDown { why }),
        }
    }

    /// Asks INFO whether a full sync is complete.
    #[inline]
    pub(super) fn end_run(&mut self, state: &DataState, cx: &mut Context<'_>) {
        let Some(main) = self.main.as_mut().filter(|main| main.stage == Stage::FullSync) else { return };
        if std::mem::take(&mut main.has_news)
            && state.replication(cx.process).map_or(main.has_logged_success, |info| info.is_link_up)
        {
            self.come_up(cx);
        }
    }

    fn come_up(&mut self, cx: &mut Context<'_>) {
        let Some(main) = &mut self.main else { return };
        let full = std::mem::replace(&mut main.stage, Stage::Up) == Stage::FullSync;
        let others = std::mem::take(&mut self.others);
        let of_snapshot = others.values().chain([&main.download]).find_map(Download::snapshot_offset);
        main.logged_cause = None;
        (self.has_come_up, self.refusals) = (true, [None, None]);
        self.heard_ms = Some(cx.clock.wall_ns / 1_000_000);
        if let Some(master) = cx.cluster.master {
            cx.emit(Event::ReplicationUp {
                master,
                full,
                offset: of_snapshot.or(main.start).unwrap_or_default(),
            });
        }
    }
}

impl MainConnection {
    fn new(socket: SocketId, master: Option<(String, u16)>) -> MainConnection {
        MainConnection {
            socket,
            master,
            stage: Stage::Handshake,
            download: Download::default(),
            start: None,
            requests: CommandDecoder::default(),
            logged_cause: None,
            has_logged_success: false,
            has_news: false,
        }
    }

    /// Looks for PSYNC and SYNC among the replica's commands.
    fn note_requests(&mut self, bytes: &[u8]) {
        if self.stage != Stage::Handshake {
            return;
        }
        self.requests.feed(bytes);
        while let Ok(Some(command)) = self.requests.decode(&CommandLimits::default()) {
            self.start = super::replicas::requested_offset(&command).or(self.start);
            // After most error replies to PSYNC a replica asks for a full sync the old way (RP-10).
            if command.is(0, "sync") {
                self.stage = Stage::FullSync;
            }
        }
    }
}
