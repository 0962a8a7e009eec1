//! The connections through which slots move whole to another master (DV-58).

use std::net::SocketAddr;

use rcsim_devices::{End, What};
use rcsim_engine::Schedule;
use rcsim_node::replication::Feed;
use rcsim_node::{SlotConnectionId, SlotConnectionInput, SlotConnectionOutput};

use crate::payload::Payload;
use crate::sockets::SocketUse;
use crate::world::World;
use crate::world_event::WorldEvent;

impl World {
    /// Does what a source wants on such a connection.
    pub(crate) fn apply_slot_connection(
        &mut self,
        place: usize,
        connection: SlotConnectionId,
        output: SlotConnectionOutput,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        let payload = match output {
            SlotConnectionOutput::Connect(to) => {
                return self.open_slot_connection(place, connection, to, schedule);
            }
            SlotConnectionOutput::Close => {
                if let Some(conn) = self.process_of(place).sockets.slot_connections.remove(&connection) {
                    self.network.close(conn, End::Opener, schedule);
                }
                return;
            }
            SlotConnectionOutput::Command(command) => Payload::Command(command),
            SlotConnectionOutput::Stream(chunk) => Payload::Feed(Feed::Stream(chunk)),
        };
        if let Some(&conn) = self.process_of(place).sockets.slot_connections.get(&connection) {
            self.transmit(conn, End::Opener, payload, schedule);
        }
    }

    fn open_slot_connection(
        &mut self,
        place: usize,
        connection: SlotConnectionId,
        to: SocketAddr,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        // There is no host at this address: the node gives up after `repl-timeout`.
        let Some((target, port)) = self.destination_of_node(place, to) else { return };
        let conn = self.network.connect(self.hosts[place].ix, target, port, schedule);
        self.process_of(place).sockets.slot_connections.insert(connection, conn);
        self.network.set_label(conn, End::Opener, SocketUse::Slots(connection).label());
    }

    /// What arrived on such a connection, as an input for the source.
    pub(crate) fn slot_connection_input(
        &mut self,
        place: usize,
        connection: SlotConnectionId,
        what: What<Payload>,
    ) -> Option<SlotConnectionInput> {
        match what {
            What::Connected => Some(SlotConnectionInput::Connected),
            What::Message(Payload::Reply(reply)) => Some(SlotConnectionInput::Reply(reply)),
            What::Message(Payload::Feed(Feed::Stream(chunk))) => Some(SlotConnectionInput::Stream(chunk)),
            What::Message(_) | What::Accepted { .. } => None,
            What::Closed(_) | What::ConnectFailed(_) => {
                self.process_of(place).sockets.slot_connections.remove(&connection);
                Some(SlotConnectionInput::Closed)
            }
        }
    }
}
