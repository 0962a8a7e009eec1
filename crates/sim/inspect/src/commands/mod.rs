//! Follows the commands and replies on the client connections of a server.
//!
//! A command passes three points: it arrives, the server reads it, and the server writes its reply. The server executes
//! it between the last two, and only the reply shows whether it had an effect.

mod connection;

use std::collections::BTreeMap;

use rcsim_process_api::SocketId;
use rcsim_protocol::settings::RenamedCommands;
use rcsim_protocol::{Command, Reply, Settings};

use crate::Start;
use connection::Connection;

/// A command that has passed one of its points.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Progress<'a> {
    /// The server has read a CLUSTER, DEBUG or SHUTDOWN command, a CLIENT PAUSE whose reply will not be seen, or the EXEC
    /// of a transaction with this command.
    AdministrationRead(&'a Command),
    /// The server has answered a command. The commands of a transaction are answered with its EXEC.
    Answered {
        command: &'a Command,
        reply: &'a Reply,
        /// Whether the command may write keys, and appears in no client history.
        is_recorded_write: bool,
    },
}

/// The client connections of one process. Commands have their usual names, whatever `rename-command` says.
#[derive(Clone, Debug)]
pub(crate) struct ClientConnections {
    connections: BTreeMap<SocketId, Connection>,
    renamed: RenamedCommands,
    may_change_keys: fn(&Command) -> bool,
    /// The number of unanswered commands that may write keys, on connections whose writes are recorded.
    unanswered_writes: usize,
    /// A recorded write was sent on a connection whose replies cannot be matched with its commands.
    has_missed_write: bool,
}

impl ClientConnections {
    pub(crate) fn new(start: &Start) -> ClientConnections {
        ClientConnections {
            connections: BTreeMap::new(),
            renamed: start.settings.rename_command.clone(),
            may_change_keys: start.command_keys.may_change_keys,
            unanswered_writes: 0,
            has_missed_write: false,
        }
    }

    /// Marks a connection whose writes appear in no client history.
    pub(crate) fn record_writes_of(&mut self, socket: SocketId) {
        self.connections.entry(socket).or_default().is_recorded = true;
    }

    /// Decodes bytes that have arrived, and calls `on_arrival` for each complete command.
    pub(crate) fn receive(&mut self, socket: SocketId, bytes: &[u8], mut on_arrival: impl FnMut(&Command)) {
        let connection = self.connections.entry(socket).or_default();
        connection.feed(bytes);
        while let Some(command) = connection.decode(&self.renamed) {
            on_arrival(&command);
            let is_write =
                connection.is_recorded && (command.is(0, "exec") || (self.may_change_keys)(&command));
            if connection.enqueue(command, is_write) {
                self.unanswered_writes += usize::from(is_write);
            } else {
                self.has_missed_write |= is_write;
            }
        }
    }

    /// Notes that the server has read `count` bytes.
    pub(crate) fn read(&mut self, socket: SocketId, count: u64, on_progress: impl FnMut(Progress<'_>)) {
        if let Some(connection) = self.connections.get_mut(&socket) {
            connection.read(count, on_progress);
        }
    }

    /// Decodes replies that the server has written.
    pub(crate) fn send(&mut self, socket: SocketId, bytes: &[u8], on_progress: impl FnMut(Progress<'_>)) {
        if let Some(connection) = self.connections.get_mut(&socket) {
            self.unanswered_writes -= connection.send(bytes, on_progress);
        }
    }

    pub(crate) fn close(&mut self, socket: SocketId) {
        if let Some(connection) = self.connections.remove(&socket) {
            self.unanswered_writes -= connection.unanswered_writes();
        }
    }

    /// The commands that the server may have executed without having answered them.
    pub(crate) fn commands_in_progress(&self) -> impl Iterator<Item = &Command> {
        self.connections.values().flat_map(Connection::commands_in_progress)
    }

    /// The only command in progress on a connection, if it is a recorded write. Its reply is not recorded any more.
    pub(crate) fn take_sole_write(&mut self, socket: SocketId) -> Option<Command> {
        let command = self.connections.get_mut(&socket)?.take_sole_write()?;
        self.unanswered_writes -= 1;
        Some(command)
    }

    /// Whether a command that may write keys is unanswered on a connection whose writes are recorded.
    pub(crate) fn has_unanswered_write(&self) -> bool {
        self.unanswered_writes > 0
    }

    /// Whether the result of a recorded write is unknown, because its connection had switched replies off or subscribed.
    pub(crate) fn has_missed_write(&self) -> bool {
        self.has_missed_write
    }
}

/// Applies a CONFIG SET that the server has accepted. Directives and values that rcsim does not know are skipped: no
/// checker depends on them.
pub(crate) fn apply_config_set(command: &Command, settings: &mut Settings) {
    let words: Vec<_> = command.words().skip(2).map(String::from_utf8_lossy).collect();
    for [name, value] in words.as_chunks::<2>().0 {
        let _ = settings.set(name, value);
    }
}
