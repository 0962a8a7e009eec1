//! The console connections of a binary that stay open for later entries of the timeline.
//!
//! A run only checks that their replies are valid RESP.

use std::collections::BTreeMap;

use rcsim_observe::Event;
use rcsim_process_api::{Input, SocketId};
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::Session;

use super::replies::{Replies, Unreadable};

/// The sessions of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct Sessions {
    /// The name and the replies of each open connection.
    open: BTreeMap<SocketId, (String, Replies)>,
    /// The commands that wait until the server listens, each list with its session.
    pub(super) queued: Vec<(Session, Vec<Command>)>,
}

impl Sessions {
    /// The connection of this name, if it is open.
    pub(super) fn socket_of(&self, name: &str) -> Option<SocketId> {
        self.open.iter().find(|(_, (other, _))| other == name).map(|(socket, _)| *socket)
    }

    /// The input that writes the commands to a connection; without any, it closes the connection.
    pub(super) fn write(&mut self, socket: SocketId, name: String, commands: &[Command]) -> Input {
        if commands.is_empty() {
            self.forget(socket);
            return Input::EndOfStream(socket);
        }
        let (_, replies) = self.open.entry(socket).or_insert((name, Replies::default()));
        let mut bytes = Vec::new();
        for command in commands {
            command.write_resp(&mut bytes);
            replies.note_command(command);
        }
        Input::Data(socket, bytes)
    }

    /// Checks the bytes that the server has written, if they are for a session, and passes each reply to `take`. After
    /// bytes that cannot be decoded the session has ended; the error has the event if they are invalid.
    pub(super) fn check_replies(
        &mut self,
        socket: SocketId,
        bytes: &[u8],
        take: &mut dyn FnMut(&Reply),
    ) -> Result<(), Option<Event>> {
        let Some((name, replies)) = self.open.get_mut(&socket) else { return Ok(()) };
        replies.feed(bytes);
        let event = loop {
            match replies.decode() {
                Ok(Some(reply)) => take(&reply),
                Ok(None) => return Ok(()),
                Err(Unreadable::Invalid) => {
                    break Some(replies.invalid_reply_event(&format!("the session {name}")));
                }
                Err(Unreadable::Unsupported(_)) => break None,
            }
        };
        self.forget(socket);
        Err(event)
    }

    pub(super) fn forget(&mut self, socket: SocketId) {
        self.open.remove(&socket);
    }
}
