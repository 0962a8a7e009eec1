//! Decodes the bytes that a real master sends to a simulated replica: the handshake replies, a snapshot in a full sync, and
//! the replication stream.
//!
//! Rules: RP-8 … RP-10, RP-18, RP-20. A snapshot is passed on only when it is complete. While it arrives, the replica
//! gets a keepalive for each read, so that it does not time out.

use std::sync::Arc;

use rcsim_node::replication::{Feed, StreamChunk};
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};
use rcsim_protocol::{Command, Reply};

use super::decoder::Decoded;
use crate::payload::Payload;

/// The length of the EOF mark that delimits a snapshot in a diskless sync.
const EOF_MARK_LEN: usize = 40;

/// The decoder for one replication link from a real master.
#[derive(Clone, Debug, Default)]
pub(crate) struct MasterStream {
    unread: Vec<u8>,
    /// Whether bytes have arrived since the last keepalive was passed to the replica.
    has_new_bytes: bool,
    stage: StreamStage,
}

/// The part of the replication protocol that the master sends next.
#[derive(Clone, Debug, Default)]
enum StreamStage {
    /// A one-line reply to a command of the replication handshake.
    #[default]
    Reply,
    /// The header line of a snapshot, with the snapshot's length or its EOF mark.
    SnapshotHeader,
    /// A snapshot of this length.
    File(usize),
    /// A snapshot that ends with this EOF mark. The master sends nothing more until the replica has acknowledged it.
    Marked(Vec<u8>),
    /// The commands of the replication stream.
    Stream(Box<CommandDecoder>),
}

impl MasterStream {
    pub(super) fn append_bytes(&mut self, bytes: &[u8]) {
        match &mut self.stage {
            StreamStage::Stream(commands) => commands.feed(bytes),
            _ => self.unread.extend_from_slice(bytes),
        }
        self.has_new_bytes = true;
    }

    /// Decodes the next message for the replica; `None` if it is incomplete.
    pub(super) fn decode_next(&mut self) -> Result<Option<Decoded>, String> {
        let keepalive = || Ok(Some(Decoded::Message(Payload::Feed(Feed::KeepAlive))));
        match &mut self.stage {
            StreamStage::Reply | StreamStage::SnapshotHeader if self.unread.first() == Some(&b'\n') => {
                self.unread.remove(0);
                keepalive()
            }
            StreamStage::Reply if self.unread.first() != Some(&b'$') => self.decode_handshake_reply(),
            StreamStage::Reply | StreamStage::SnapshotHeader => self.decode_snapshot_header(),
            StreamStage::File(length) if self.unread.len() >= *length => {
                let rest = self.unread.split_off(*length);
                Ok(Some(self.consume_snapshot_bytes(&rest, false)))
            }
            StreamStage::Marked(mark) if self.unread.ends_with(mark) => {
                self.unread.truncate(self.unread.len() - EOF_MARK_LEN);
                Ok(Some(self.consume_snapshot_bytes(&[], true)))
            }
            StreamStage::File(_) | StreamStage::Marked(_) if std::mem::take(&mut self.has_new_bytes) => {
                keepalive()
            }
            StreamStage::File(_) | StreamStage::Marked(_) => Ok(None),
            StreamStage::Stream(decoder) => decode_commands(decoder),
        }
    }

    fn take_line(&mut self) -> Option<Vec<u8>> {
        let end = self.unread.windows(2).position(|pair| pair == b"\r\n")? + 2;
        let rest = self.unread.split_off(end);
        Some(std::mem::replace(&mut self.unread, rest))
    }

    fn decode_handshake_reply(&mut self) -> Result<Option<Decoded>, String> {
        let Some(line) = self.take_line() else { return Ok(None) };
        let mut decoder = ReplyDecoder::default();
        decoder.feed(&line);
        let reply = decoder.decode().map_err(|error| error.to_string())?;
        let Some(reply) = reply else {
            return Err("a reply of the handshake has more than one line".to_owned());
        };
        match &reply {
            Reply::Simple(text) if text.starts_with("FULLRESYNC") => self.stage = StreamStage::SnapshotHeader,
            Reply::Simple(text) if text.starts_with("CONTINUE") => self.begin_replication_stream(&[]),
            _ => {}
        }
        Ok(Some(Decoded::Message(Payload::Reply(reply))))
    }

    fn decode_snapshot_header(&mut self) -> Result<Option<Decoded>, String> {
        let Some(line) = self.take_line() else { return Ok(None) };
        let text = String::from_utf8_lossy(&line);
        let text = text.trim_end();
        self.stage = match (text.strip_prefix("$EOF:"), text.strip_prefix('$').map(str::parse)) {
            (Some(mark), _) if mark.len() == EOF_MARK_LEN => StreamStage::Marked(mark.as_bytes().to_vec()),
            (None, Some(Ok(length))) => StreamStage::File(length),
            _ => return Err(format!("instead of a snapshot it sent {text:?}")),
        };
        self.decode_next()
    }

    /// Takes the buffered bytes as a complete snapshot. `rest` is the start of the replication stream that followed it.
    fn consume_snapshot_bytes(&mut self, rest: &[u8], streamed: bool) -> Decoded {
        let file = std::mem::take(&mut self.unread);
        self.begin_replication_stream(rest);
        Decoded::Snapshot { file, streamed }
    }

    fn begin_replication_stream(&mut self, rest: &[u8]) {
        let mut decoder = CommandDecoder::default();
        decoder.feed(&std::mem::take(&mut self.unread));
        decoder.feed(rest);
        self.stage = StreamStage::Stream(Box::new(decoder));
    }
}

/// Decodes all complete commands into one chunk of the replication stream.
fn decode_commands(decoder: &mut CommandDecoder) -> Result<Option<Decoded>, String> {
    let mut commands: Vec<Command> = Vec::new();
    while let Some(command) = decoder.decode(&CommandLimits::default()).map_err(|error| error.to_string())? {
        commands.push(command);
    }
    if commands.is_empty() {
        return Ok(None);
    }
    let bytes = commands.iter().map(Command::resp_len).sum();
    Ok(Some(Decoded::Message(Payload::Feed(Feed::Stream(Arc::new(StreamChunk { commands, bytes }))))))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Describes the messages that the replica gets if the bytes arrive in pieces of this size.
    fn decode_in_pieces(bytes: &[u8], size: usize) -> Vec<String> {
        let mut stream = MasterStream::default();
        let mut received = Vec::new();
        for piece in bytes.chunks(size) {
            stream.append_bytes(piece);
            while let Some(decoded) = stream.decode_next().expect("a master sends this") {
                received.push(match decoded {
                    Decoded::Message(Payload::Reply(reply)) => reply.to_string(),
                    Decoded::Message(Payload::Feed(Feed::Stream(chunk))) => {
                        format!("{} commands, {} bytes", chunk.commands.len(), chunk.bytes)
                    }
                    Decoded::Message(_) => continue,
                    Decoded::Snapshot { file, streamed } => format!("{file:?} {streamed}"),
                });
            }
        }
        received
    }

    const PING: &str = "*1\r\n$4\r\nPING\r\n";

    #[test]
    fn rp_18_a_snapshot_follows_its_length_and_is_followed_by_the_stream() {
        let sent = format!("+PONG\r\n+OK\r\n+FULLRESYNC {} 7\r\n\n\n$3\r\nabc{PING}{PING}", "0".repeat(40));
        let all = decode_in_pieces(sent.as_bytes(), sent.len());
        assert_eq!(all[3..], ["[97, 98, 99] false", "2 commands, 28 bytes"]);
        let pieces = decode_in_pieces(sent.as_bytes(), 1);
        assert_eq!(pieces[3..], ["[97, 98, 99] false", "1 commands, 14 bytes", "1 commands, 14 bytes"]);
        assert_eq!(pieces[..3], all[..3]);
    }

    #[test]
    fn rp_20_a_snapshot_without_a_length_ends_with_its_mark() {
        let mark = "m".repeat(EOF_MARK_LEN);
        let sent = format!("+FULLRESYNC {} 7\r\n$EOF:{mark}\r\nabc{mark}", "0".repeat(40));
        for size in [1, 7, 1000] {
            assert_eq!(
                decode_in_pieces(sent.as_bytes(), size)[1..],
                ["[97, 98, 99] true"],
                "in pieces of {size}"
            );
        }
    }

    #[test]
    fn rp_17_after_continue_the_stream_starts_at_once() {
        let sent = format!("+CONTINUE {}\r\n{PING}", "0".repeat(40));
        assert_eq!(decode_in_pieces(sent.as_bytes(), sent.len())[1..], ["1 commands, 14 bytes"]);
    }

    #[test]
    fn a_bad_snapshot_header_is_quoted_in_the_error() {
        let mut stream = MasterStream::default();
        stream.append_bytes(b"+FULLRESYNC 0 7\r\nHTTP/1.1 400\r\n");
        assert!(stream.decode_next().is_ok());
        assert_eq!(
            stream.decode_next().err().as_deref(),
            Some("instead of a snapshot it sent \"HTTP/1.1 400\"")
        );
    }
}
