//! Pairs the commands on a binary's console connections with their replies.

use std::collections::BTreeMap;

use rcsim_observe::binaries::Exchange;
use rcsim_process_api::SocketId;
use rcsim_protocol::conversation::{Conversation, Paired};
use rcsim_protocol::{Command, Reply};

use crate::host::HostContext;
use crate::io::host_of;
use crate::servers::Act;

/// The commands of one process that wait for their reply.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenExchanges(BTreeMap<SocketId, Waiting>);

#[derive(Clone, Debug, Default)]
struct Waiting {
    /// The index of the connection's first exchange. The number of its socket would come again after a restart.
    number: Option<u32>,
    /// Each command has its index among the run's exchanges, unless it is left out.
    conversation: Conversation<Option<usize>>,
}

impl OpenExchanges {
    pub(super) fn note_commands(&mut self, socket: SocketId, commands: &[Command], cx: &mut HostContext<'_>) {
        let node = cx.io.directory.name(host_of(cx.place())).to_owned();
        let now_ns = cx.now().0;
        let history = cx.schedule.fingerprint().finish().0;
        let waiting = self.0.entry(socket).or_default();
        let exchanges = cx.io.binaries.exchanges_mut();
        for command in commands {
            waiting.conversation.ask(command, None);
            if !waiting.conversation.is_irregular()
                && let Some(asked) = waiting.conversation.waiting_mut().back_mut()
            {
                let connection = *waiting.number.get_or_insert(exchanges.len() as u32);
                asked.note = Some(exchanges.len());
                exchanges.push(Exchange::new(node.clone(), connection, now_ns, history, command.clone()));
            }
        }
    }

    pub(super) fn note_reply(&mut self, socket: SocketId, reply: &Reply, cx: &mut HostContext<'_>) {
        let waiting = match self.0.get_mut(&socket) {
            Some(waiting) if !matches!(reply, Reply::Push(_)) => waiting,
            _ => return cx.transcribe(|_| Act::Reply(reply.clone())),
        };
        let place = cx.place();
        let now = cx.now();
        let is_irregular = waiting.conversation.is_irregular();
        let index =
            if let Paired::Complete(asked) = waiting.conversation.answer(reply) { asked.note } else { None };
        match index {
            Some(index) => cx.io.binaries.exchanges_mut()[index].reply = Some((now.0, reply.clone())),
            None if is_irregular && is_message(reply) => cx.transcribe(|_| Act::Reply(reply.clone())),
            None if is_irregular => {}
            None => {
                cx.transcribe(|_| Act::Reply(reply.clone()));
                cx.io.binaries.note_surplus_reply(place, now);
            }
        }
    }
}

/// Whether a reply is a published message in RESP2.
fn is_message(reply: &Reply) -> bool {
    matches!(reply, Reply::Array(items) if matches!(items.first(), Some(Reply::Bulk(kind)) if kind.ends_with(b"message")))
}
