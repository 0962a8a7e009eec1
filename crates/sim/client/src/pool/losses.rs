//! The end of connections: timeouts, further dials, and nodes that have left the slot map.

use std::net::SocketAddr;

use super::{Connection, ConnectionTarget, Lane, Outage, Pool, Purpose, Request, State};
use crate::exchange::{ClientEffects, ConnectionEnd};
use crate::policy::{Connections, RefreshWhileDown};

/// Something in the pool whose time has come.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Overdue {
    /// This connection has timed out, or its node has left the slot map.
    Connection(u32),
    /// This request has waited too long for a free connection.
    Request(Request),
    /// The attempts to reach this node again call for a new slot map.
    Refresh(SocketAddr),
}

/// A connection that has ended.
#[derive(Clone, Debug)]
pub(crate) struct LostConnection {
    pub(crate) peer: ConnectionTarget,
    /// The text for reports.
    pub(crate) why: &'static str,
    /// Whether its node has left the slot map.
    pub(crate) is_removed: bool,
    /// Whether it was the last of several dials for one request, all of which have failed.
    pub(crate) was_last_dial: bool,
    /// Its requests, oldest first, apart from those that wait for its replacement.
    pub(crate) requests: Vec<Request>,
}

impl Pool {
    /// Makes the dials that are due, and returns the next thing that the client must handle.
    #[inline]
    pub(crate) fn overdue(&mut self, now_ns: u64, effects: &mut impl ClientEffects) -> Option<Overdue> {
        if self.deadline_ns.is_none_or(|deadline| deadline > now_ns) {
            return None;
        }
        self.find_overdue(now_ns, effects)
    }

    /// Handles the end of a connection, and replaces it if the policy says so. Without `end`, the client has closed it.
    pub(crate) fn lose(
        &mut self,
        conn: u32,
        end: Option<ConnectionEnd>,
        now_ns: u64,
        draw: &mut dyn FnMut(u32) -> u32,
    ) -> Option<LostConnection> {
        let mut lost = self.take(self.index(conn)?);
        let is_removed = lost.removed_ns.is_some();
        let why = match end {
            Some(end) => end.reason(),
            None if is_removed => "the node left the slot map",
            None if lost.state == State::Open => "no answer in time",
            None => "no connection in time",
        };
        let mut was_last_dial = false;
        if let Some(pause_ns) = self.pause_before_redial(&lost, draw) {
            let before = lost.outage.unwrap_or(Outage { failures: 0, why, refreshed_ns: now_ns });
            let index = self.add(lost.endpoint, now_ns + pause_ns);
            self.connections[index].outage = Some(Outage { failures: before.failures + 1, why, ..before });
            if self.policy.queues_per_node() || lost.peer.lane == Lane::Pooled {
                self.connections[index].waiting = std::mem::take(&mut lost.waiting);
            }
            self.look_again_at(now_ns + pause_ns);
        } else if lost.outage.is_some() && lost.peer.lane == Lane::Pooled {
            let failed_dials = &mut self.endpoints[lost.endpoint].failed_dials;
            *failed_dials = Some((failed_dials.map_or(1, |(count, _)| count + 1), why));
            was_last_dial = matches!(lost.state, State::Dialling(_));
        }
        Some(LostConnection {
            peer: lost.peer,
            why,
            is_removed,
            was_last_dial,
            requests: lost.into_requests(),
        })
    }

    /// Removes a connection whose password was refused, without a replacement.
    pub(crate) fn give_up(&mut self, conn: u32) -> Option<(ConnectionTarget, Vec<Request>)> {
        let connection = self.take(self.index(conn)?);
        Some((connection.peer, connection.into_requests()))
    }

    /// Schedules the end of the connections whose nodes have left the slot map.
    pub(crate) fn remove_nodes(&mut self, is_gone: &dyn Fn(ConnectionTarget) -> bool, now_ns: u64) {
        let after_ns = self.policy.removal.map(|removal| removal.after_ns);
        for index in 0..self.connections.len() {
            let connection = &mut self.connections[index];
            let after_ns = match connection.peer.lane {
                Lane::Shared | Lane::Blocking => after_ns,
                Lane::Probe => Some(0),
                // A request keeps a connection of its own until it has a reply or times out.
                Lane::Pooled | Lane::Map => None,
            };
            if let Some(after_ns) = after_ns
                && connection.removed_ns.is_none()
                && is_gone(connection.peer)
            {
                connection.removed_ns = Some(now_ns + after_ns);
                self.endpoints[connection.endpoint].usable.retain(|number| *number != connection.number);
                self.look_again_at(now_ns + after_ns);
            }
        }
    }

    #[inline(never)]
    fn find_overdue(&mut self, now_ns: u64, effects: &mut dyn ClientEffects) -> Option<Overdue> {
        for index in 0..self.connections.len() {
            let connection = &self.connections[index];
            if connection.deadline_ns().is_none_or(|deadline_ns| deadline_ns > now_ns) {
                continue;
            }
            if !matches!(connection.state, State::Resting(_)) || connection.removed_ns.is_some() {
                return Some(Overdue::Connection(connection.number));
            }
            self.dial(index, now_ns, effects);
            if self.dial_refreshes_map(index, now_ns) {
                return Some(Overdue::Refresh(self.connections[index].peer.address));
            }
        }
        for endpoint in &mut self.endpoints {
            if endpoint.line.front().is_some_and(|(_, deadline_ns)| *deadline_ns <= now_ns) {
                return endpoint.line.pop_front().map(|(request, _)| Overdue::Request(request));
            }
        }
        let of_lines = self.endpoints.iter().filter_map(|endpoint| Some(endpoint.line.front()?.1));
        self.deadline_ns = self.connections.iter().filter_map(Connection::deadline_ns).chain(of_lines).min();
        None
    }

    /// `None` if the connection is not replaced.
    fn pause_before_redial(&self, lost: &Connection, draw: &mut dyn FnMut(u32) -> u32) -> Option<u64> {
        let failures = lost.outage.map_or(0, |outage| outage.failures);
        match (self.policy.connections, lost.peer.lane) {
            _ if lost.removed_ns.is_some() => None,
            (Connections::Kept(reconnection), Lane::Shared) => {
                Some(reconnection.pauses.pause_ns(failures, draw))
            }
            (Connections::Pooled(limits), Lane::Probe) => {
                limits.redials.map(|redials| redials.probe_pause_ns)
            }
            (Connections::Pooled(limits), Lane::Pooled) if matches!(lost.state, State::Dialling(_)) => {
                limits.redials.filter(|redials| failures + 1 < redials.dials).map(|redials| redials.pause_ns)
            }
            _ => None,
        }
    }

    fn dial_refreshes_map(&mut self, index: usize, now_ns: u64) -> bool {
        let Connections::Kept(reconnection) = self.policy.connections else { return false };
        let Some(outage) = &mut self.connections[index].outage else { return false };
        let refreshes = match reconnection.refresh {
            RefreshWhileDown::Never => false,
            RefreshWhileDown::FromAttempt(first) => outage.failures >= first,
            RefreshWhileDown::Every(every_ns) => outage.refreshed_ns + every_ns <= now_ns,
        };
        if refreshes {
            outage.refreshed_ns = now_ns;
        }
        refreshes
    }
}

impl Connection {
    fn deadline_ns(&self) -> Option<u64> {
        let own_ns = match self.state {
            State::Resting(at_ns) | State::Dialling(at_ns) => Some(at_ns),
            State::Authenticating | State::Open => self.pending.front().map(|(_, deadline_ns)| *deadline_ns),
        };
        own_ns.into_iter().chain(self.removed_ns).min()
    }

    fn into_requests(self) -> Vec<Request> {
        let sent = self.pending.into_iter().filter_map(|(purpose, _)| match purpose {
            Purpose::Request(request) => Some(request),
            Purpose::AuthCommand | Purpose::Prefix => None,
        });
        let mut requests: Vec<Request> = sent.chain(self.waiting).collect();
        // The commands of one operation are adjacent.
        requests.dedup();
        requests
    }
}
