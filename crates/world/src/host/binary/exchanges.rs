//! Pairs the commands on a binary's console connections with their replies, in a run that keeps them.

use std::collections::{BTreeMap, VecDeque};

use rcsim_binary::SocketId;
use rcsim_observe::binaries::Exchange;
use rcsim_protocol::{Command, Reply};

use crate::host::HostContext;
use crate::io::host_of;

/// After these commands, a connection no longer gets exactly one reply for each command.
const UNPAIRING: [&str; 7] =
    ["monitor", "subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe"];

/// The commands of one process that wait for their reply.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenExchanges(BTreeMap<SocketId, Waiting>);

#[derive(Clone, Debug, Default)]
struct Waiting {
    /// Indexes into the run's exchanges, the oldest first.
    indexes: VecDeque<usize>,
    /// Whether the connection's later commands are left out.
    is_unpaired: bool,
}

impl OpenExchanges {
    pub(super) fn note_commands(&mut self, socket: SocketId, commands: &[Command], cx: &mut HostContext<'_>) {
        let (SocketId::Accepted(connection), Some(_)) = (socket, cx.io.binaries.exchanges()) else { return };
        let node = cx.io.directory.name(host_of(cx.place())).to_owned();
        let (now_ns, history) = (cx.now().0, cx.schedule.fingerprint().finish().0);
        let (waiting, Some(exchanges)) = (self.0.entry(socket).or_default(), cx.io.binaries.exchanges())
        else {
            return;
        };
        for command in commands {
            waiting.is_unpaired |= command.is(0, "client") && command.is(1, "reply");
            if !waiting.is_unpaired {
                waiting.indexes.push_back(exchanges.len());
                exchanges.push(Exchange::new(node.clone(), connection, now_ns, history, command.clone()));
            }
            waiting.is_unpaired |= UNPAIRING.iter().any(|name| command.is(0, name));
        }
    }

    pub(super) fn note_reply(&mut self, socket: SocketId, reply: &Reply, cx: &mut HostContext<'_>) {
        let now_ns = cx.now().0;
        if !matches!(reply, Reply::Push(_))
            && let Some(index) = self.0.get_mut(&socket).and_then(|waiting| waiting.indexes.pop_front())
            && let Some(exchanges) = cx.io.binaries.exchanges()
        {
            exchanges[index].reply = Some((now_ns, reply.clone()));
        }
    }
}
