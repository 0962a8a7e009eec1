//! The connections of an atomic slot migration, from the source master to the target master (DV-58).

use rcsim_devices::{End, What};
use rcsim_node::replication::Feed;
use rcsim_node::{SlotConnectionId, SlotConnectionInput, SlotConnectionOutput};

use super::ModelProcess;
use crate::host::HostContext;
use crate::io::SocketUse;
use crate::payload::Payload;

impl ModelProcess {
    /// Opens, writes to or closes the source master's connection of a slot migration.
    pub(super) fn apply_slot_connection_output(
        &mut self,
        connection: SlotConnectionId,
        output: SlotConnectionOutput,
        cx: &mut HostContext<'_>,
    ) {
        let payload = match output {
            SlotConnectionOutput::Connect(to) => {
                // If no host has this address, the node gives up after `repl-timeout`.
                if let Some(conn) = cx.connect(to, SocketUse::Slots(connection)) {
                    self.sockets.slot_connections.insert(connection, conn);
                }
                return;
            }
            SlotConnectionOutput::Close => {
                if let Some(conn) = self.sockets.slot_connections.remove(&connection) {
                    cx.close(conn, End::Opener);
                }
                return;
            }
            SlotConnectionOutput::Command(command) => Payload::Command(command),
            SlotConnectionOutput::Stream(chunk) => Payload::Feed(Feed::Stream(chunk)),
        };
        if let Some(&conn) = self.sockets.slot_connections.get(&connection) {
            cx.send(conn, End::Opener, payload);
        }
    }

    /// Converts network input on a slot migration's connection to an input for the source master.
    pub(super) fn read_slot_connection(
        &mut self,
        connection: SlotConnectionId,
        what: What<Payload>,
    ) -> Option<SlotConnectionInput> {
        match what {
            What::Connected => Some(SlotConnectionInput::Connected),
            What::Message(Payload::Reply(reply)) => Some(SlotConnectionInput::Reply(reply)),
            What::Message(Payload::Feed(Feed::Stream(chunk))) => Some(SlotConnectionInput::Stream(chunk)),
            What::Message(_) | What::Accepted { .. } => None,
            What::Closed(_) | What::ConnectFailed(_) => {
                self.sockets.slot_connections.remove(&connection);
                Some(SlotConnectionInput::Closed)
            }
        }
    }
}
