//! Decodes the replies of a binary to one client, and decides whose fault a reply is that cannot be decoded.
//!
//! Invalid RESP is a bug of the server, and becomes a finding (S21). Anything else is a limit of rcsim, and ends the run.

use rcsim_observe::Event;
use rcsim_protocol::resp::ReplyDecoder;
use rcsim_protocol::{Command, Reply};

/// The replies on one connection.
#[derive(Clone, Debug, Default)]
pub(super) struct Replies {
    decoder: ReplyDecoder,
    /// Whether the client has asked for a snapshot, which a correct server does not send as RESP.
    expects_snapshot: bool,
}

/// Why a reply cannot be decoded.
#[derive(Clone, Debug)]
pub(super) enum Unreadable {
    /// The server has violated RESP.
    Invalid,
    /// The server may be right; the text is the reason.
    Unsupported(String),
}

impl Replies {
    /// Notes a command that the client has sent.
    pub(super) fn note_command(&mut self, command: &Command) {
        self.expects_snapshot |= command.is(0, "sync")
            || command.is(0, "psync")
            || command.is(0, "cluster") && command.is(1, "syncslots");
    }

    pub(super) fn feed(&mut self, bytes: &[u8]) {
        self.decoder.feed(bytes);
    }

    /// The next reply; `None` if it is incomplete.
    pub(super) fn decode(&mut self) -> Result<Option<Reply>, Unreadable> {
        self.decoder.decode().map_err(|error| match error.is_invalid_resp() {
            true if self.expects_snapshot => Unreadable::Unsupported("a snapshot is not RESP".to_owned()),
            true => Unreadable::Invalid,
            false => Unreadable::Unsupported(error.to_string()),
        })
    }

    /// The event to record after [`Unreadable::Invalid`].
    pub(super) fn invalid_reply_event(&self, client: &str) -> Event {
        // Reports put the excerpt between backticks.
        let excerpt = self.decoder.refused_bytes().escape_ascii().to_string().replace('`', "\\x60");
        Event::InvalidReply { client: client.into(), excerpt: excerpt.into() }
    }
}
