//! Routes the inputs of client connections to the parts, and answers the world's questions about a client.

use crate::commands::dispatch;
use crate::context::Context;
use crate::data::slot_channel::SlotChannel;
use crate::input::{ClientInput, ConnectionId};
use crate::node::Node;

impl Node {
    /// Emits an event for every later write of this client, which has just connected. Meant for clients whose writes
    /// are recorded nowhere else.
    pub fn record_writes_of_client(&mut self, connection: ConnectionId) {
        self.server.record_writes_of(connection);
    }

    /// Records the bytes that a real client's socket has not accepted yet. Returns true if they exceed the client's
    /// output buffer limit, so that the caller must close the connection.
    pub fn note_unsent_to_client(&mut self, connection: ConnectionId, bytes: u64) -> bool {
        self.server.note_unsent_to_client(connection, bytes, &self.data, self.clock())
    }

    /// Records the bytes that an application's socket has not accepted yet. Its next reply is checked against the limit.
    pub fn note_unsent_to_application(&mut self, connection: ConnectionId, bytes: u64) {
        self.server.note_unsent_to_application(connection, bytes);
    }

    /// Whether a client waits for the reply to a command, so that its further commands are only queued.
    pub fn is_client_blocked(&self, connection: ConnectionId) -> bool {
        self.server.is_client_blocked(connection)
    }

    /// Handles an input on a client connection.
    pub(crate) fn handle_client_input(
        &mut self,
        connection: ConnectionId,
        input: ClientInput,
        cx: &mut Context<'_>,
    ) {
        match input {
            ClientInput::Opened { remote } => {
                self.server.accept_client(connection, remote, &self.cluster, cx)
            }
            ClientInput::Closed => {
                let (server, parts) = &mut self.split_server();
                server.clean_up_closed_client(connection, parts, cx);
            }
            ClientInput::EndOfInput => {
                self.with_server(|server, parts| server.drop_client(connection, parts, cx))
            }
            ClientInput::Stream(chunk) => {
                let (migrations, parts) = &mut self.split_takeover();
                migrations.receive(SlotChannel::Accepted(connection), &chunk, parts, cx);
            }
            ClientInput::Writable { room } => self.data.handle_writable_socket(connection, room, cx),
            ClientInput::Command(command) => dispatch::receive_command(self, connection, command, cx),
        }
    }
}
