//! What a real master sends to a simulated replica, taken apart: the replies of the handshake, a snapshot if one is due, and
//! the stream.
//!
//! Rules: RP-8 … RP-10, RP-18, RP-20. A snapshot is handed over as a whole; while it arrives, the replica gets a sign of life
//! for each read, so that it does not give up.

use std::sync::Arc;

use rcsim_node::replication::{Feed, StreamChunk};
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};
use rcsim_protocol::{Command, Reply};

use super::decoder::Decoded;
use crate::payload::Payload;

/// The length of the mark around a snapshot that comes without its length.
const MARK: usize = 40;

/// The bytes of one connection to a master.
#[derive(Clone, Debug, Default)]
pub(super) struct MasterStream {
    unread: Vec<u8>,
    /// Something came since the last sign of life.
    has_news: bool,
    stage: StreamStage,
}

/// What comes next.
#[derive(Clone, Debug, Default)]
enum StreamStage {
    /// A line that answers a command of the handshake.
    #[default]
    Reply,
    /// The line in front of a snapshot.
    Announcement,
    /// A snapshot of this length.
    File(usize),
    /// A snapshot that ends with this mark. The master sends nothing behind it until the replica has answered.
    Marked(Vec<u8>),
    /// The commands of the stream.
    Stream(Box<CommandDecoder>),
}

impl MasterStream {
    pub(super) fn feed(&mut self, bytes: &[u8]) {
        match &mut self.stage {
            StreamStage::Stream(commands) => commands.feed(bytes),
            _ => self.unread.extend_from_slice(bytes),
        }
        self.has_news = true;
    }

    /// The next message for the replica, if enough bytes are there.
    pub(super) fn next(&mut self) -> Result<Option<Decoded>, String> {
        let sign_of_life = || Ok(Some(Decoded::Message(Payload::Feed(Feed::KeepAlive))));
        match &mut self.stage {
            StreamStage::Reply | StreamStage::Announcement if self.unread.first() == Some(&b'\n') => {
                self.unread.remove(0);
                sign_of_life()
            }
            StreamStage::Reply if self.unread.first() != Some(&b'$') => self.reply(),
            StreamStage::Reply | StreamStage::Announcement => self.announcement(),
            StreamStage::File(length) if self.unread.len() >= *length => {
                let rest = self.unread.split_off(*length);
                Ok(Some(self.snapshot(&rest, false)))
            }
            StreamStage::Marked(mark) if self.unread.ends_with(mark) => {
                self.unread.truncate(self.unread.len() - MARK);
                Ok(Some(self.snapshot(&[], true)))
            }
            StreamStage::File(_) | StreamStage::Marked(_) if std::mem::take(&mut self.has_news) => {
                sign_of_life()
            }
            StreamStage::File(_) | StreamStage::Marked(_) => Ok(None),
            StreamStage::Stream(decoder) => commands(decoder),
        }
    }

    fn take_line(&mut self) -> Option<Vec<u8>> {
        let end = self.unread.windows(2).position(|pair| pair == b"\r\n")? + 2;
        let rest = self.unread.split_off(end);
        Some(std::mem::replace(&mut self.unread, rest))
    }

    fn reply(&mut self) -> Result<Option<Decoded>, String> {
        let Some(line) = self.take_line() else { return Ok(None) };
        let mut decoder = ReplyDecoder::default();
        decoder.feed(&line);
        let reply = decoder.decode().map_err(|error| error.to_string())?;
        let Some(reply) = reply else {
            return Err("a reply of the handshake has more than one line".to_owned());
        };
        match &reply {
            Reply::Simple(text) if text.starts_with("FULLRESYNC") => self.stage = StreamStage::Announcement,
            Reply::Simple(text) if text.starts_with("CONTINUE") => self.begin_stream(&[]),
            _ => {}
        }
        Ok(Some(Decoded::Message(Payload::Reply(reply))))
    }

    fn announcement(&mut self) -> Result<Option<Decoded>, String> {
        let Some(line) = self.take_line() else { return Ok(None) };
        let text = String::from_utf8_lossy(&line);
        let text = text.trim_end();
        self.stage = match (text.strip_prefix("$EOF:"), text.strip_prefix('$').map(str::parse)) {
            (Some(mark), _) if mark.len() == MARK => StreamStage::Marked(mark.as_bytes().to_vec()),
            (None, Some(Ok(length))) => StreamStage::File(length),
            _ => return Err(format!("instead of a snapshot it sent {text:?}")),
        };
        self.next()
    }

    /// The unread bytes are a snapshot; `rest` came behind it.
    fn snapshot(&mut self, rest: &[u8], streamed: bool) -> Decoded {
        let file = std::mem::take(&mut self.unread);
        self.begin_stream(rest);
        Decoded::Snapshot { file, streamed }
    }

    fn begin_stream(&mut self, rest: &[u8]) {
        let mut decoder = CommandDecoder::default();
        decoder.feed(&std::mem::take(&mut self.unread));
        decoder.feed(rest);
        self.stage = StreamStage::Stream(Box::new(decoder));
    }
}

/// All complete commands as one piece of the stream.
fn commands(decoder: &mut CommandDecoder) -> Result<Option<Decoded>, String> {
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

    /// What the replica gets, in short, if the bytes come in pieces of this size.
    fn received(bytes: &[u8], size: usize) -> Vec<String> {
        let (mut stream, mut received) = (MasterStream::default(), Vec::new());
        for piece in bytes.chunks(size) {
            stream.feed(piece);
            while let Some(decoded) = stream.next().expect("a master sends this") {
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
    fn rp_18_a_snapshot_comes_behind_its_length_and_the_stream_behind_it() {
        let sent = format!("+PONG\r\n+OK\r\n+FULLRESYNC {} 7\r\n\n\n$3\r\nabc{PING}{PING}", "0".repeat(40));
        let all = received(sent.as_bytes(), sent.len());
        assert_eq!(all[3..], ["[97, 98, 99] false", "2 commands, 28 bytes"]);
        let pieces = received(sent.as_bytes(), 1);
        assert_eq!(pieces[3..], ["[97, 98, 99] false", "1 commands, 14 bytes", "1 commands, 14 bytes"]);
        assert_eq!(pieces[..3], all[..3]);
    }

    #[test]
    fn rp_20_a_snapshot_without_a_length_ends_with_its_mark() {
        let mark = "m".repeat(MARK);
        let sent = format!("+FULLRESYNC {} 7\r\n$EOF:{mark}\r\nabc{mark}", "0".repeat(40));
        for size in [1, 7, 1000] {
            assert_eq!(received(sent.as_bytes(), size)[1..], ["[97, 98, 99] true"], "in pieces of {size}");
        }
    }

    #[test]
    fn rp_17_after_continue_the_stream_goes_on_at_once() {
        let sent = format!("+CONTINUE {}\r\n{PING}", "0".repeat(40));
        assert_eq!(received(sent.as_bytes(), sent.len())[1..], ["1 commands, 14 bytes"]);
    }

    #[test]
    fn what_is_no_snapshot_is_named() {
        let mut stream = MasterStream::default();
        stream.feed(b"+FULLRESYNC 0 7\r\nHTTP/1.1 400\r\n");
        assert!(stream.next().is_ok());
        assert_eq!(stream.next().err().as_deref(), Some("instead of a snapshot it sent \"HTTP/1.1 400\""));
    }
}
