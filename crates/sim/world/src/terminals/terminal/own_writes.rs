//! Pairs the commands of a test's own client with their replies, so that its acknowledged writes can be judged.

use litemap::LiteMap;
use rcsim_devices::ConnId;
use rcsim_observe::{Place, Receipt};
use rcsim_protocol::conversation::{Conversation, Paired};
use rcsim_protocol::{Command, Reply};

use crate::io::Io;

/// The followed connections of a terminal, by the program's own number for each.
#[derive(Clone, Debug, Default)]
pub(super) struct OwnWrites(LiteMap<u32, FollowedConnection>);

#[derive(Clone, Debug)]
struct FollowedConnection {
    /// Its number among the connections of all applications and own clients.
    id: u32,
    node: Place,
    /// Each command has the time at which it was sent, in ns.
    conversation: Conversation<u64>,
}

impl OwnWrites {
    /// Begins to follow a new connection.
    pub(super) fn open(&mut self, number: u32, conn: ConnId, node: Place, io: &mut Io) {
        let id = io.directory.add_own_connection(conn);
        self.0.insert(number, FollowedConnection { id, node, conversation: Conversation::default() });
    }

    pub(super) fn note_command(&mut self, number: u32, command: &Command, now_ns: u64) {
        if let Some(connection) = self.0.get_mut(&number) {
            connection.conversation.ask(command, now_ns);
        }
    }

    /// The receipt for a reply that has just arrived; `None` unless it completes a command of a followed connection.
    pub(super) fn receipt(&mut self, number: u32, reply: &Reply, now_ns: u64) -> Option<Receipt> {
        let FollowedConnection { id, node, conversation } = self.0.get_mut(&number)?;
        let earlier_replies = conversation.reply_count();
        let Paired::Complete(request) = conversation.answer(reply) else { return None };
        Some(Receipt {
            client: Receipt::OWN_CLIENT,
            connection: *id,
            earlier_replies,
            node: *node,
            sent_ns: request.note,
            received_ns: now_ns,
            replicas: Receipt::confirmation(&request.command, reply),
        })
    }

    pub(super) fn close(&mut self, number: u32, conn: ConnId, io: &mut Io) {
        if self.0.remove(&number).is_some() {
            io.directory.remove_own_connection(conn);
        }
    }
}
