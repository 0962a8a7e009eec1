//! Decodes commands from the byte stream of a client.
//!
//! It treats invalid input as 7.0.15 does: a count or a length ends with CR, and the byte after it is ignored, as are the
//! two bytes after a word; a zero byte hides the end of a line. It never panics, and never buffers more than
//! `client-query-buffer-limit`.

use thiserror::Error;

use super::incoming::ReceiveBuffer;
use super::line::{UnbalancedQuotes, command_of_line};
use super::{LONGEST_LINE, number};
use crate::command::{BorrowedWords, Command, CommandBuilder};
use crate::reply::Reply;

/// Words longer than this get their room before they arrive.
const LONG_WORD: u64 = 64 * 1024;
/// The most room that a word gets in advance: its length is only a claim of the client.
const MOST_RESERVED: u64 = 16 * 1024 * 1024;

/// The limits for commands of a client, which may change between commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommandLimits {
    /// `proto-max-bulk-len`, bytes of one word.
    pub bulk: u64,
    /// `client-query-buffer-limit`, bytes of all commands that were received and not answered yet.
    pub buffer: u64,
    /// Whether the client is authenticated. Otherwise it may send at most 10 words of 16 KiB.
    pub authenticated: bool,
}

impl Default for CommandLimits {
    /// The defaults of the settings: words of 512 MiB, 1 GiB together, no password.
    fn default() -> CommandLimits {
        CommandLimits { bulk: 512 * 1024 * 1024, buffer: 1024 * 1024 * 1024, authenticated: true }
    }
}

/// Why the bytes of a client are no valid command. It gets [`ProtocolError::reply`], and its connection is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ProtocolError {
    /// An inline command that is too long.
    #[error("too big inline request")]
    LongInline,
    /// See [`command_of_line`].
    #[error("unbalanced quotes in request")]
    UnbalancedQuotes,
    /// The line with the number of words is too long.
    #[error("too big mbulk count string")]
    LongCount,
    /// The number of words is invalid, or above 2³¹ - 1.
    #[error("invalid multibulk length")]
    Count,
    /// Too many words before authentication.
    #[error("unauthenticated multibulk length")]
    UnauthenticatedCount,
    /// The line with the length of a word is too long.
    #[error("too big bulk count string")]
    LongLength,
    /// An unexpected byte instead of the length of a word.
    #[error("expected '$', got '{}'", char::from(*.0))]
    NoBulk(u8),
    /// The length of a word is no number, negative, or above `proto-max-bulk-len`.
    #[error("invalid bulk length")]
    Length,
    /// A word that is too long before authentication.
    #[error("unauthenticated bulk length")]
    UnauthenticatedLength,
    /// More than `client-query-buffer-limit`; this one is closed without an answer.
    #[error("more than client-query-buffer-limit")]
    BufferLimit,
}

impl ProtocolError {
    /// The reply to the client, if any.
    pub fn reply(self) -> Option<Reply> {
        let is_told = self != ProtocolError::BufferLimit;
        is_told.then(|| Reply::err(format_args!("Protocol error: {self}")))
    }
}

/// The commands of one connection.
#[derive(Clone, Debug, Default)]
pub struct CommandDecoder {
    incoming: ReceiveBuffer,
    /// The received words of an incomplete multibulk command.
    draft: CommandBuilder,
    /// The number of words that are still missing.
    missing: u32,
    /// The length of the next one, once it is known.
    length: Option<u64>,
    /// After an error nothing else is read.
    broken: Option<ProtocolError>,
}

impl CommandDecoder {
    /// Adds received bytes.
    pub fn feed(&mut self, bytes: &[u8]) {
        if self.broken.is_none() {
            self.incoming.feed(bytes);
        }
    }

    /// Takes a newline between two commands, if one comes next. [`CommandDecoder::decode`] would skip it.
    pub fn take_newline(&mut self) -> bool {
        let is_next = self.missing == 0 && self.incoming.rest().starts_with(b"\n");
        if is_next {
            self.incoming.advance(1);
        }
        is_next
    }

    /// The bytes that it holds or has reserved for incomplete commands.
    pub fn footprint(&self) -> usize {
        self.incoming.capacity() + self.draft.size()
    }

    /// The next command, or none if more bytes are needed.
    ///
    /// # Errors
    /// The bytes are no valid command. Every later call returns the same error.
    pub fn decode(&mut self, limits: &CommandLimits) -> Result<Option<Command>, ProtocolError> {
        if let Some(error) = self.broken {
            return Err(error);
        }
        if self.missing == 0
            && let Some((command, length)) = complete_command(self.incoming.rest(), limits)
        {
            self.incoming.advance(length);
            return Ok(Some(command));
        }
        let decoded = self.next(limits);
        if let Err(error) = decoded {
            *self = CommandDecoder { broken: Some(error), ..CommandDecoder::default() };
        }
        decoded
    }

    fn next(&mut self, limits: &CommandLimits) -> Result<Option<Command>, ProtocolError> {
        while self.missing == 0 {
            match self.incoming.rest().first() {
                None => return Ok(None),
                Some(b'*') => match self.count(limits)? {
                    Some(count) => self.missing = count,
                    None => return self.wait(limits),
                },
                Some(_) => {
                    let Some(length) = self.line(b'\n', ProtocolError::LongInline)? else {
                        return self.wait(limits);
                    };
                    let line = &self.incoming.rest()[..length];
                    let command = command_of_line(line.strip_suffix(b"\r").unwrap_or(line))
                        .map_err(|UnbalancedQuotes| ProtocolError::UnbalancedQuotes)?;
                    self.incoming.advance(length + 1);
                    if command.is_some() {
                        return Ok(command);
                    }
                }
            }
        }
        loop {
            let Some(length) = self.length(limits)? else { return self.wait(limits) };
            // On a 32-bit machine some lengths do not fit; such a word is never complete.
            let behind = usize::try_from(length).ok().and_then(|length| length.checked_add(2));
            let Some(bytes) = behind.and_then(|behind| self.incoming.rest().get(..behind)) else {
                return self.wait(limits);
            };
            within_limit(self.draft.size() + bytes.len(), limits)?;
            let word = &bytes[..bytes.len() - 2];
            let behind = bytes.len();
            self.missing -= 1;
            // The last word, often a long value, goes into the command without a copy in between.
            let command = match self.missing {
                0 => Some(std::mem::take(&mut self.draft).finish_with(word)),
                _ => {
                    self.draft.push_word(word);
                    None
                }
            };
            self.incoming.advance(behind);
            self.length = None;
            if command.is_some() {
                return Ok(command);
            }
        }
    }

    /// The number of words of the next command; `None` if it has no words, or more bytes are needed.
    fn count(&mut self, limits: &CommandLimits) -> Result<Option<u32>, ProtocolError> {
        let Some((count, behind)) = self.headline(ProtocolError::LongCount)? else { return Ok(None) };
        let count = count.filter(|count| *count <= i64::from(i32::MAX)).ok_or(ProtocolError::Count)?;
        if count > 10 && !limits.authenticated {
            return Err(ProtocolError::UnauthenticatedCount);
        }
        self.incoming.advance(behind);
        Ok(Some(u32::try_from(count).unwrap_or(0)))
    }

    /// The length of the next word; `None` if more bytes are needed.
    fn length(&mut self, limits: &CommandLimits) -> Result<Option<u64>, ProtocolError> {
        if self.length.is_some() {
            return Ok(self.length);
        }
        let Some((length, behind)) = self.headline(ProtocolError::LongLength)? else { return Ok(None) };
        let first = self.incoming.rest()[0];
        if first != b'$' {
            return Err(ProtocolError::NoBulk(first));
        }
        let length = length.and_then(|length| u64::try_from(length).ok());
        let length = length.filter(|length| *length <= limits.bulk).ok_or(ProtocolError::Length)?;
        if length > 16 * 1024 && !limits.authenticated {
            return Err(ProtocolError::UnauthenticatedLength);
        }
        self.incoming.advance(behind);
        if length > LONG_WORD {
            self.incoming.reserve(length.min(MOST_RESERVED) as usize + 2);
        }
        self.length = Some(length);
        Ok(self.length)
    }

    /// Finds a line with a letter and a number: returns the number, if it is valid, and the length of the line. `None` if
    /// more bytes are needed.
    fn headline(&mut self, too_long: ProtocolError) -> Result<Option<(Option<i64>, usize)>, ProtocolError> {
        let end = self.line(b'\r', too_long)?;
        let rest = self.incoming.rest();
        let end = end.filter(|end| rest.len() >= end + 2);
        Ok(end.map(|end| (number(rest.get(1..end).unwrap_or_default()), end + 2)))
    }

    /// The distance to this end of a line, if it was received.
    fn line(&mut self, end: u8, too_long: ProtocolError) -> Result<Option<usize>, ProtocolError> {
        let found = self.incoming.find([end, 0]);
        let rest = self.incoming.rest();
        // A zero byte ends the search, as it does in C.
        let found = found.filter(|at| rest[*at] == end);
        if found.is_none() && rest.len() > LONGEST_LINE { Err(too_long) } else { Ok(found) }
    }

    /// The result while more bytes are needed: an error if the limit is reached.
    fn wait(&self, limits: &CommandLimits) -> Result<Option<Command>, ProtocolError> {
        within_limit(self.incoming.rest().len() + self.draft.size(), limits)?;
        Ok(None)
    }
}

/// The usual case: the bytes begin with a whole, well-formed command far from all limits. Returns it and its length.
fn complete_command(bytes: &[u8], limits: &CommandLimits) -> Option<(Command, usize)> {
    let (count, mut rest) = short_headline(b'*', bytes)?;
    if !limits.authenticated {
        return None;
    }
    let mut words = BorrowedWords::new();
    for _ in 0..count {
        let (length, word) = short_headline(b'$', rest)?;
        rest = word.get(length + 2..)?;
        words.push(&word[..length]);
    }
    let length = bytes.len() - rest.len();
    // A word counts less than twice its bytes towards the limit of the buffer.
    (2 * length as u64 <= limits.bulk.min(limits.buffer)).then(|| (Command::from_slices(&words), length))
}

/// The number of a line such as `$12`, from 1 to 9,999, and what is behind the line.
fn short_headline(kind: u8, bytes: &[u8]) -> Option<(usize, &[u8])> {
    let mut rest = bytes.strip_prefix(&[kind])?;
    let mut number = 0;
    while let [digit @ b'0'..=b'9', behind @ ..] = rest {
        (number, rest) = (number * 10 + usize::from(digit - b'0'), behind);
        if !(1..10_000).contains(&number) {
            return None;
        }
    }
    if number == 0 {
        return None;
    }
    Some((number, rest.strip_prefix(b"\r\n")?))
}

/// Checks the number of buffered bytes, which is limited to half the maximum size of a command.
fn within_limit(held: usize, limits: &CommandLimits) -> Result<(), ProtocolError> {
    let limit = limits.buffer.min(u64::from(u32::MAX / 2));
    if held as u64 > limit { Err(ProtocolError::BufferLimit) } else { Ok(()) }
}
