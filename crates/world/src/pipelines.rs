//! Pipelines of external clients: many commands in one message, and their replies in one.
//!
//! A real server reads all that a client has sent, and writes all its replies at once. An event for each command and
//! each reply would cost more than the command itself.

use rcsim_devices::{ConnId, End, Label, What};
use rcsim_engine::Schedule;
use rcsim_observe::{Event, Record};
use rcsim_protocol::{Command, Reply};

use crate::host_role::HostRole;
use crate::payload::Payload;
use crate::turn::InboxItem;
use crate::world::World;
use crate::world_event::WorldEvent;

/// Replies to one connection that follow each other among the effects of a turn, and were not sent yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct GatheredReplies {
    /// `None` while there are none.
    conn: Option<ConnId>,
    replies: Vec<Reply>,
}

impl World {
    /// A pipeline arrived for a process, which reads all its commands in one turn.
    pub(crate) fn arrive_pipeline(
        &mut self,
        place: usize,
        (conn, end, label): (ConnId, End, Label),
        commands: Vec<Command>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        let is_polling = self.is_polling(place, schedule);
        let items = commands.into_iter().map(|command| What::Message(Payload::Command(command)));
        self.hosts[place].keep_unread(items.map(|what| InboxItem { conn, end, label, what }));
        if is_polling {
            self.run_turns(place, schedule);
        }
    }

    /// Whether the next command of a pipeline may run before observers have seen the last one, which made the records
    /// from `first_record` on. It may if that one only wrote keys, as nearly every command of a benchmark does.
    pub(crate) fn pipeline_goes_on(&self, place: usize, conn: ConnId, first_record: usize) -> bool {
        let next = self.hosts[place].process.as_ref().and_then(|process| process.inbox.front());
        let is_write = |record: &Record| matches!(record.event, Event::KeysChanged { slot: Some(_), .. });
        next.is_some_and(|next| next.conn == conn)
            && self.is_of_external_client(conn)
            && self.journal.fresh[first_record..].iter().all(is_write)
    }

    /// Sends a reply. One to an external client waits for [`World::send_gathered_replies`].
    #[inline]
    pub(crate) fn send_reply(&mut self, conn: ConnId, reply: Reply, schedule: &mut Schedule<WorldEvent>) {
        if self.gathered.conn != Some(conn) {
            self.send_gathered_replies(schedule);
            if !self.is_of_external_client(conn) {
                self.transmit(conn, End::Acceptor, Payload::Reply(reply), schedule);
                return;
            }
            self.gathered.conn = Some(conn);
        }
        self.gathered.replies.push(reply);
    }

    /// Sends the replies that were gathered, as one message. Due before every other effect, and after the last.
    #[inline]
    pub(crate) fn send_gathered_replies(&mut self, schedule: &mut Schedule<WorldEvent>) {
        if let Some(conn) = self.gathered.conn {
            self.send_replies(conn, schedule);
        }
    }

    #[inline(never)]
    fn send_replies(&mut self, conn: ConnId, schedule: &mut Schedule<WorldEvent>) {
        self.gathered.conn = None;
        let replies = self.gathered.replies.drain(..).collect();
        self.transmit(conn, End::Acceptor, Payload::Replies(replies), schedule);
    }

    fn is_of_external_client(&self, conn: ConnId) -> bool {
        !self.terminals.is_empty()
            && matches!(
                self.network.host_of(conn, End::Opener).map(|host| self.role_of(host)),
                Some(HostRole::Terminal(terminal)) if self.terminals[terminal].external_client.is_some()
            )
    }
}
