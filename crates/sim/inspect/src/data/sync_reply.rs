//! The start of a master's bytes on a replication connection: replies to the handshake, and the header of a snapshot.

use rcsim_protocol::Offset;

/// A line that decides how a synchronisation continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyncReply {
    /// `+CONTINUE`: the stream follows.
    Continue,
    /// `+FULLRESYNC`, or `$ENDOFF` on the second connection of Valkey: a snapshot at this offset follows.
    Snapshot(Offset),
    /// `+RDBCHANNELSYNC`, `+DUALCHANNELSYNC` and the like: the snapshot comes on a second connection.
    SecondConnection,
    /// The last line before the bytes of the snapshot.
    SnapshotHeader,
}

/// Splits a master's bytes into lines, until a snapshot or the stream begins.
#[derive(Clone, Debug, Default)]
pub(super) struct SyncReplyParser {
    line: Vec<u8>,
    parsed_bytes: u64,
    is_done: bool,
}

impl SyncReplyParser {
    /// Calls `on_reply` for each decisive line, with the number of bytes up to its end.
    pub(super) fn feed(&mut self, bytes: &[u8], mut on_reply: impl FnMut(SyncReply, u64)) {
        let mut pieces = bytes.split_inclusive(|byte| *byte == b'\n');
        while !self.is_done
            && let Some(piece) = pieces.next()
        {
            self.line.extend_from_slice(piece);
            self.parsed_bytes += piece.len() as u64;
            if !piece.ends_with(b"\n") {
                return;
            }
            if let Some(reply) = parse(&String::from_utf8_lossy(&std::mem::take(&mut self.line))) {
                self.is_done = !matches!(reply, SyncReply::Snapshot(_));
                on_reply(reply, self.parsed_bytes);
            }
        }
    }
}

fn parse(line: &str) -> Option<SyncReply> {
    let mut words = line.split_ascii_whitespace();
    let snapshot_at = |offset: &str| Some(SyncReply::Snapshot(Offset(offset.parse().ok()?)));
    match words.next()? {
        "+CONTINUE" => Some(SyncReply::Continue),
        "+FULLRESYNC" => snapshot_at(words.nth(1)?),
        word if word.starts_with('+') && word.ends_with("SYNC") => Some(SyncReply::SecondConnection),
        word => match word.strip_prefix("$ENDOFF:") {
            Some(offset) => snapshot_at(offset),
            None => word.starts_with('$').then_some(SyncReply::SnapshotHeader),
        },
    }
}
