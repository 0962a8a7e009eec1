//! The bytes that wait for a client or a real server. Large strings stay where they are instead of being copied into a common buffer.

use std::collections::VecDeque;
use std::io::{ErrorKind, Write};

use rcsim_protocol::{Reply, RespVersion};

/// A string of this length or more gets a buffer of its own.
const LARGE: usize = 64 * 1024;
/// A buffer that was larger than this is given back once it is empty.
const KEPT: usize = 1024 * 1024;

/// Encoded messages.
#[derive(Debug, Default)]
pub(crate) struct OutputBuffer {
    /// Full buffers, before `last`.
    first: VecDeque<Vec<u8>>,
    last: Vec<u8>,
    /// The number of bytes of the first buffer that are sent.
    sent: usize,
    length: usize,
}

impl OutputBuffer {
    /// The number of bytes that wait.
    pub(crate) fn len(&self) -> usize {
        self.length
    }

    /// Adds a reply.
    pub(crate) fn add(&mut self, reply: Reply, version: RespVersion) {
        if self.last.len() > KEPT {
            // One buffer for all unread replies would double its capacity again and again.
            self.last.shrink_to_fit();
            self.first.push_back(std::mem::take(&mut self.last));
        }
        let before = self.last.len();
        match reply {
            Reply::Bulk(bytes) if bytes.len() >= LARGE => {
                self.last.extend_from_slice(format!("${}\r\n", bytes.len()).as_bytes());
                self.length += self.last.len() - before + bytes.len() + 2;
                self.first.push_back(std::mem::take(&mut self.last));
                self.first.push_back(bytes);
                self.last.extend_from_slice(b"\r\n");
            }
            reply => {
                reply.write_resp(version, &mut self.last);
                self.length += self.last.len() - before;
            }
        }
    }

    /// Adds encoded bytes.
    pub(crate) fn add_bytes(&mut self, bytes: Vec<u8>) {
        self.length += bytes.len();
        if bytes.len() >= LARGE {
            self.first
                .extend([std::mem::take(&mut self.last), bytes].into_iter().filter(|it| !it.is_empty()));
        } else {
            self.last.extend_from_slice(&bytes);
        }
    }

    /// Writes as much as the socket takes. Returns `false` if the connection is over.
    pub(crate) fn send(&mut self, socket: &mut impl Write) -> bool {
        self.send_at_most(socket, self.length)
    }

    /// The same for only the next `most` bytes.
    pub(crate) fn send_at_most(&mut self, socket: &mut impl Write, most: usize) -> bool {
        let kept = self.length.saturating_sub(most);
        while self.length > kept {
            let buffer = self.first.front().unwrap_or(&self.last);
            let end = buffer.len().min(self.sent + self.length - kept);
            match socket.write(&buffer[self.sent..end]) {
                Ok(0) => return false,
                Ok(length) => {
                    self.sent += length;
                    self.length -= length;
                    if self.sent == buffer.len() {
                        self.sent = 0;
                        if self.first.pop_front().is_none() {
                            self.last.clear();
                        }
                    }
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                // The socket reports when it takes more.
                Err(error) => return error.kind() == ErrorKind::WouldBlock,
            }
        }
        if self.length == 0 {
            self.last.shrink_to(KEPT);
        } else if self.first.is_empty() && self.sent > self.length.max(LARGE) {
            // A buffer that is refilled between pieces never gets empty, and would keep all that it has sent.
            self.last.drain(..std::mem::take(&mut self.sent));
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes a few bytes at a time.
    struct SlowSocket(Vec<u8>);

    impl Write for SlowSocket {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            let length = bytes.len().min(50_000);
            self.0.extend_from_slice(&bytes[..length]);
            Ok(length)
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn large_and_small_replies_leave_in_their_order() {
        let replies = [1, LARGE, LARGE - 1, 3 * LARGE, 0].map(|length| Reply::Bulk(vec![b'x'; length]));
        let mut output = OutputBuffer::default();
        let mut expected = Vec::new();
        for reply in replies {
            reply.write_resp(RespVersion::Resp2, &mut expected);
            output.add(reply, RespVersion::Resp2);
        }
        assert_eq!(output.len(), expected.len());
        let mut socket = SlowSocket(Vec::new());
        assert!(output.send(&mut socket));
        assert!(socket.0 == expected && output.len() == 0);
        output.add(Reply::ok(), RespVersion::Resp2);
        assert!(output.send(&mut socket) && socket.0.ends_with(b"$0\r\n\r\n+OK\r\n"));
    }
}
