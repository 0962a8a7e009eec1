//! Faults on the connections of real clients: `kill-connections`, `truncate-replies`, `split-replies` and
//! `drop-connections`.
//!
//! The last two belong to a node's place and not to its process, so they outlast a restart.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{EventKind, Place};
use rcsim_report::Symbol;

use crate::Gateway;
use crate::client_connection::ClientConnection;
use crate::client_log::client_line;
use crate::control::Started;

const NO_CONNECTION: &str = "nothing has changed: no client is connected there";

/// The faults that last until `heal` or `reset`.
#[derive(Debug, Default)]
pub(crate) struct ConnectionFaults {
    /// Whether connections may still wait for the output that breaks them.
    is_truncating: bool,
    splitting: BTreeSet<Place>,
    /// The number of commands that a new connection to the node gets answered.
    dropping: BTreeMap<Place, u64>,
    /// The ids of the `heal` entries that act in their own time: those of the scenario, and orders with a `when`.
    awaited_heals: BTreeSet<String>,
    /// How often these have acted.
    heals: usize,
    /// How often any entry had started when `heals` was counted.
    entry_starts: u64,
}

impl ConnectionFaults {
    pub(crate) fn await_heal(&mut self, id: String) {
        self.awaited_heals.insert(id);
    }
}

impl Gateway {
    /// Closes the connections of real clients to some nodes, whatever they are used for.
    pub(crate) fn kill_connections(&mut self, nodes: &[Place], resets: bool) -> Started {
        let killed = self.connections_to(nodes);
        if killed.is_empty() {
            return Started::with_remark(NO_CONNECTION.to_owned());
        }
        for connection in killed {
            if resets {
                self.change_client(connection, &ClientConnection::end_with_reset);
            }
            self.take_connection(
                connection,
                if resets { "kill-connections rst" } else { "kill-connections" },
            );
        }
        Started::default()
    }

    /// The open connections to some nodes will break in the middle of their next output.
    pub(crate) fn truncate_replies(&mut self, nodes: &[Place]) -> Started {
        let connections = self.connections_to(nodes);
        self.connection_faults.is_truncating = true;
        if connections.is_empty() {
            return Started::with_remark(NO_CONNECTION.to_owned());
        }
        connections.into_iter().for_each(|it| self.change_client(it, &ClientConnection::truncate_output));
        let what = format!("will get half of the next reply on each connection to {}", self.names_of(nodes));
        self.tell(Symbol::Fault, what, "truncate-replies");
        Started::default()
    }

    /// From now on, all that some nodes send to real clients arrives in pieces.
    pub(crate) fn split_replies(&mut self, nodes: &[Place]) -> Started {
        if nodes.is_empty() {
            return Started::without_target();
        }
        for connection in self.connections_to(nodes) {
            self.change_client(connection, &ClientConnection::split_output);
        }
        let what = format!("get the replies of {} in pieces", self.names_of(nodes));
        self.tell(Symbol::Fault, what, "split-replies");
        self.connection_faults.splitting.extend(nodes);
        Started::default()
    }

    /// From now on, some nodes close each new connection after a number of commands.
    pub(crate) fn drop_connections(&mut self, nodes: &[Place], count: u64) -> Started {
        if nodes.is_empty() {
            return Started::without_target();
        }
        let when = match count {
            0 => "at once".to_owned(),
            1 => "after 1 command".to_owned(),
            _ => format!("after {count} commands"),
        };
        let what = format!("will lose each new connection to {} {when}", self.names_of(nodes));
        self.tell(Symbol::Fault, what, "drop-connections");
        self.connection_faults.dropping.extend(nodes.iter().map(|node| (*node, count)));
        Started::default()
    }

    /// Applies the faults of its node to a connection that has just been accepted.
    pub(crate) fn apply_connection_faults(&mut self, connection: u32, node: Place) {
        if self.connection_faults.splitting.contains(&node) {
            self.change_client(connection, &ClientConnection::split_output);
        }
        match self.connection_faults.dropping.get(&node).copied() {
            Some(0) => self.drop_connection(connection),
            Some(count) => self.change_client(connection, &|client| client.limit_commands(count)),
            None => {}
        }
    }

    /// Closes a connection that has had all the commands that `drop-connections` allows.
    pub(crate) fn drop_connection(&mut self, connection: u32) {
        self.exposure.note_disturbance(self.simulation.now().as_nanos());
        self.take_connection(connection, "drop-connections");
    }

    /// Whether a `heal` has anything to end at the gateway.
    pub(crate) fn has_connection_faults(&self) -> bool {
        !(self.connection_faults.splitting.is_empty() && self.connection_faults.dropping.is_empty())
            || self.connection_faults.is_truncating
            || self.mapped_addresses.is_some()
    }

    /// Ends the lasting faults, also for the connections that are open.
    pub(crate) fn heal_connections(&mut self) {
        let faults = &mut self.connection_faults;
        faults.is_truncating = false;
        let splitting = std::mem::take(&mut faults.splitting);
        let dropping = std::mem::take(&mut faults.dropping);
        if !splitting.is_empty() {
            self.tell(Symbol::Up, "get whole replies again".to_owned(), "heal");
        }
        if !dropping.is_empty() {
            self.tell(Symbol::Up, "keep their new connections again".to_owned(), "heal");
        }
        self.clients.end_faults();
        self.announce_ipv4();
    }

    /// Ends the lasting faults if an awaited `heal` has acted since the last call. One with `every` does so repeatedly.
    pub(crate) fn follow_awaited_heals(&mut self) {
        let faults = &mut self.connection_faults;
        if faults.awaited_heals.is_empty() {
            return;
        }
        let starts = self.simulation.event_counts().get(EventKind::FaultStarted.name()).copied().unwrap_or(0);
        if std::mem::replace(&mut faults.entry_starts, starts) == starts {
            return;
        }
        let awaited = self.simulation.faults().into_iter().filter(|it| faults.awaited_heals.contains(&it.id));
        let heals: usize = awaited.map(|it| it.executions.len()).sum();
        if std::mem::replace(&mut faults.heals, heals) < heals {
            self.heal_connections();
        }
    }

    fn names_of(&self, nodes: &[Place]) -> String {
        nodes.iter().map(|node| self.name_of(*node)).collect::<Vec<_>>().join(", ")
    }

    fn connections_to(&self, nodes: &[Place]) -> Vec<u32> {
        let connections = self.clients.of_nodes().map(|(connection, _)| connection);
        connections.filter(|it| nodes.contains(&self.client_log.place_of(*it))).collect()
    }

    fn change_client(&mut self, connection: u32, change: &dyn Fn(&mut ClientConnection)) {
        if let Some(token) = self.clients.token_of(connection) {
            self.clients.change(token, change);
        }
    }

    fn take_connection(&mut self, connection: u32, order: &str) {
        let what = format!("lose a connection to {}", self.client_log.node_of(connection));
        self.tell(Symbol::Fault, what, order);
        self.disconnect(connection);
    }

    /// Adds a line about the real clients to the story.
    pub(crate) fn tell(&mut self, symbol: Symbol, what: String, order: &str) {
        let now_ns = self.simulation.now().as_nanos();
        self.client_log.add_line(client_line(now_ns, symbol, what, order.to_owned()));
    }
}
