//! Pairs the commands on a binary's console connections with their replies.

use std::collections::{BTreeMap, VecDeque};

use rcsim_binary::SocketId;
use rcsim_observe::binaries::Exchange;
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
    /// Indexes into the run's exchanges, the oldest first.
    indexes: VecDeque<usize>,
    /// Whether the connection's later commands are left out.
    is_unpaired: bool,
}

impl OpenExchanges {
    pub(super) fn note_commands(&mut self, socket: SocketId, commands: &[Command], cx: &mut HostContext<'_>) {
        let node = cx.io.directory.name(host_of(cx.place())).to_owned();
        let (now_ns, history) = (cx.now().0, cx.schedule.fingerprint().finish().0);
        let (waiting, exchanges) = (self.0.entry(socket).or_default(), cx.io.binaries.exchanges_mut());
        for command in commands {
            waiting.is_unpaired |= ends_pairing(command);
            if !waiting.is_unpaired {
                let connection = *waiting.number.get_or_insert(exchanges.len() as u32);
                waiting.indexes.push_back(exchanges.len());
                exchanges.push(Exchange::new(node.clone(), connection, now_ns, history, command.clone()));
            }
        }
    }

    pub(super) fn note_reply(&mut self, socket: SocketId, reply: &Reply, cx: &mut HostContext<'_>) {
        let Some(waiting) = self.0.get_mut(&socket).filter(|_| !matches!(reply, Reply::Push(_))) else {
            return cx.transcribe(|_| Act::Reply(reply.clone()));
        };
        let (place, now) = (cx.place(), cx.now());
        match waiting.indexes.pop_front() {
            Some(index) => cx.io.binaries.exchanges_mut()[index].reply = Some((now.0, reply.clone())),
            None if waiting.is_unpaired && is_message(reply) => cx.transcribe(|_| Act::Reply(reply.clone())),
            None if waiting.is_unpaired => {}
            None => {
                cx.transcribe(|_| Act::Reply(reply.clone()));
                cx.io.binaries.note_surplus_reply(place, now);
            }
        }
    }
}

/// Whether it is a published message in RESP2.
fn is_message(reply: &Reply) -> bool {
    matches!(reply, Reply::Array(items) if matches!(items.first(), Some(Reply::Bulk(kind)) if kind.ends_with(b"message")))
}

/// Whether the connection may not get exactly one reply for each command from this one on.
fn ends_pairing(command: &Command) -> bool {
    let name = command.name().to_ascii_lowercase();
    name.ends_with(b"subscribe")
        || [&b"monitor"[..], b"replconf", b"sync", b"psync"].contains(&&*name)
        || (name == b"client" && command.is(1, "reply"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In RESP3, a subscription is confirmed by a push, so it would take the reply to the next command.
    #[test]
    fn pairing_ends_at_a_command_that_may_have_no_reply_of_its_own() {
        let ends = |line: &str| ends_pairing(&Command::new(line.split(' ')));
        assert!(["SUNSUBSCRIBE", "subscribe c", "CLIENT REPLY skip", "REPLCONF ACK 1"].into_iter().all(ends));
        assert!(!["CLIENT ID", "GET subscribe", "PUBLISH c m"].into_iter().any(ends));
    }
}
