//! A process that exchanges commands with another node over a blocking socket, as MIGRATE does (MG-1, MG-8).
//!
//! Meanwhile everything else that arrives waits in its inbox. The timeout starts again with each reply.

use std::collections::VecDeque;
use std::net::SocketAddr;

use rcsim_devices::{ConnId, End, What};
use rcsim_engine::{Schedule, Span};
use rcsim_node::exchange::{Exchange, ExchangeFailure, ExchangeStage, Exchanged, TargetId};
use rcsim_node::{Effect, Input};
use rcsim_protocol::{Command, Reply};

use crate::host::Hold;
use crate::payload::Payload;
use crate::sockets::SocketUse;
use crate::world::World;
use crate::world_event::WorldEvent;

/// A process that is blocked on another node.
#[derive(Clone, Debug)]
pub(crate) struct ExchangeWait {
    target: TargetId,
    /// `None` if there is no host at the address: the exchange then runs into its timeout.
    conn: Option<ConnId>,
    commands: Vec<Command>,
    is_sent: bool,
    replies: Vec<Reply>,
    timeout: Span,
    /// The effects to apply afterwards.
    pub(crate) rest: VecDeque<Effect>,
}

impl World {
    /// Blocks the process and connects to the other node; `rest` are the effects to apply afterwards.
    pub(crate) fn start_exchange(
        &mut self,
        place: usize,
        exchange: Exchange,
        rest: VecDeque<Effect>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        let Exchange { target, open, commands, timeout_ms } = exchange;
        let is_open = open.is_none();
        let across = open.and_then(|(host, port)| self.registry.ip_of_name(&host).zip(port));
        let is_unknown = !is_open && across.is_none();
        let conn = if is_open {
            self.process_of(place).sockets.targets.get(&target).copied()
        } else {
            let there =
                across.and_then(|(ip, port)| self.destination_of_node(place, SocketAddr::new(ip, port)));
            there.map(|(across, port)| {
                let conn = self.network.connect(self.hosts[place].ix, across, port, schedule);
                self.process_of(place).sockets.targets.insert(target, conn);
                self.network.set_label(conn, End::Opener, SocketUse::Target(target).label());
                conn
            })
        };
        let timeout = Span::from_millis(timeout_ms);
        let wait =
            ExchangeWait { target, conn, commands, is_sent: false, replies: Vec::new(), timeout, rest };
        self.hold(place, Hold::Exchange(Box::new(wait)), schedule.now());
        match conn {
            _ if is_unknown => {
                return self.end_exchange(place, Some((ExchangeStage::Connect, false)), schedule);
            }
            Some(_) if is_open => self.send_exchange(place, schedule),
            None if is_open => return self.end_exchange(place, Some((ExchangeStage::Read, false)), schedule),
            _ => self.ready_after(place, timeout, schedule),
        }
        self.read_inbox_in_exchange(place, schedule);
    }

    /// Handles replies to the exchange that are already in the inbox: they may have arrived while the process was
    /// held or paused.
    pub(crate) fn read_inbox_in_exchange(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        while let Some(process) = self.hosts[place].process.as_deref_mut()
            && let Hold::Exchange(wait) = &process.hold
            && let conn = wait.conn
            && let Some(index) =
                process.inbox.iter().position(|it| Some(it.conn) == conn && it.end == End::Opener)
            && let Some(unread) = process.inbox.remove(index)
        {
            process.turns.taken_out(index);
            self.arrive_in_exchange(place, unread.what, schedule);
        }
    }

    /// Whether the process is blocked on this connection.
    pub(crate) fn is_awaited(&self, place: usize, conn: ConnId, end: End) -> bool {
        let host = &self.hosts[place];
        let awaited = host.process.as_ref().and_then(|process| match &process.hold {
            Hold::Exchange(wait) => wait.conn,
            _ => None,
        });
        !host.paused && end == End::Opener && awaited == Some(conn)
    }

    /// Handles a reply, or a change of the connection.
    pub(crate) fn arrive_in_exchange(
        &mut self,
        place: usize,
        what: What<Payload>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        match what {
            What::Connected => self.send_exchange(place, schedule),
            What::Message(Payload::Reply(reply)) => {
                let Some(wait) = self.exchange_of(place) else { return };
                wait.replies.push(reply);
                if wait.replies.len() == wait.commands.len() {
                    return self.end_exchange(place, None, schedule);
                }
                self.restart_exchange_timeout(place, schedule);
            }
            What::ConnectFailed(_) => self.end_exchange(place, Some((ExchangeStage::Write, false)), schedule),
            What::Closed(_) => self.end_exchange(place, Some((ExchangeStage::Read, false)), schedule),
            What::Message(_) | What::Accepted { .. } => {}
        }
    }

    /// Ends the exchange with a timeout.
    pub(crate) fn exchange_times_out(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        let Some(wait) = self.exchange_of(place) else { return };
        let stage = if wait.is_sent { ExchangeStage::Read } else { ExchangeStage::Connect };
        self.end_exchange(place, Some((stage, true)), schedule);
    }

    fn exchange_of(&mut self, place: usize) -> Option<&mut ExchangeWait> {
        match &mut self.process_of(place).hold {
            Hold::Exchange(wait) => Some(wait),
            _ => None,
        }
    }

    fn send_exchange(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        let Some(wait) = self.exchange_of(place) else { return };
        wait.is_sent = true;
        let (conn, commands) = (wait.conn, wait.commands.clone());
        for command in commands {
            if let Some(conn) = conn {
                self.transmit(conn, End::Opener, Payload::Command(command), schedule);
            }
        }
        self.restart_exchange_timeout(place, schedule);
    }

    /// Starts the timeout again.
    fn restart_exchange_timeout(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        self.hosts[place].holds += 1;
        let timeout = self.exchange_of(place).map_or(Span::ZERO, |wait| wait.timeout);
        self.ready_after(place, timeout, schedule);
    }

    /// Passes the result to the process and unblocks it.
    fn end_exchange(
        &mut self,
        place: usize,
        failure: Option<(ExchangeStage, bool)>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        self.hosts[place].end_hold(schedule.now());
        let Hold::Exchange(wait) = std::mem::take(&mut self.process_of(place).hold) else {
            panic!("place {place} is in no exchange");
        };
        let failure = failure.map(|(stage, timed_out)| ExchangeFailure { stage, timed_out });
        if failure.is_some_and(|failure| !failure.timed_out) {
            self.process_of(place).sockets.targets.remove(&wait.target);
        }
        self.handle_input(place, Input::Exchanged(Exchanged { replies: wait.replies, failure }), schedule);
        if self.hosts[place].process.is_none() {
            return;
        }
        if matches!(self.process_of(place).hold, Hold::None) {
            self.apply(place, wait.rest.into_iter(), schedule);
        } else {
            self.defer_effects(place, wait.rest);
        }
    }

    /// Closes a connection to another node.
    pub(crate) fn close_target(
        &mut self,
        place: usize,
        target: TargetId,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        if let Some(conn) = self.process_of(place).sockets.targets.remove(&target) {
            self.network.close(conn, End::Opener, schedule);
        }
    }
}
