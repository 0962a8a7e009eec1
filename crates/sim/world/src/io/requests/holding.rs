//! Passes requests and replies on, and holds them back while the fault that one has triggered is put in place.
//!
//! To its sender that looks like a slow network. All requests of the host wait, so that none overtakes the fault.

use std::mem::take;

use rcsim_devices::{ConnId, End, What};
use rcsim_observe::{Place, RequestEnd};
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{RequestMoment, Span};

use super::waiters::{Passing, shows_no_write};
use super::{Hit, Requests, completed, replies_of};
use crate::event::{Schedule, WorldEvent};
use crate::io::{Io, host_of};
use crate::payload::Payload;

/// A replica that is further behind loses earlier writes too.
const LONGEST_CATCH_UP: Span = Span::from_millis(200);

/// The calls of a sender.
impl Io {
    /// Sends commands as one message, unless one of them triggers an entry.
    pub(crate) fn send_commands(&mut self, conn: ConnId, commands: Vec<Command>, schedule: &mut Schedule) {
        if !self.requests.waiters.is_empty() {
            self.let_replicas_catch_up(conn, &commands, schedule);
        }
        let Some(connection) = self.requests.connections.get_mut(&conn) else {
            return self.send(conn, End::Opener, Payload::Pipeline(commands.into()), schedule);
        };
        let sender = &mut self.requests.senders[connection.sender];
        connection.unsent.reserve(commands.len());
        for command in commands {
            let sent = sender.note_command(&command, (connection.number, connection.node), schedule.now().0);
            connection.unsent.push_back((command, sent));
        }
        if let Some(numbers) = sender.take_overdue(schedule.now().0) {
            let index = connection.sender;
            for other in self.requests.connections.values().filter(|it| it.sender == index && !it.is_closed) {
                let recent = other.open_requests().rev().take_while(|(.., it)| it.number >= numbers.start);
                for (command, queued, sent) in recent.filter(|(.., it)| it.number < numbers.end) {
                    sender.note_overdue(sent.number, (command, queued));
                }
            }
        }
        self.pass_commands(conn, true, schedule);
    }

    /// Holds back a write that is to be lost, until the earlier ones have reached the replicas. If they were lost with it,
    /// the loss of a SET would hide that of its DEL.
    #[cold]
    fn let_replicas_catch_up(&mut self, conn: ConnId, commands: &[Command], schedule: &mut Schedule) {
        let Requests { senders, connections, waiters, .. } = &mut self.requests;
        let Some(connection) = connections.get_mut(&conn).filter(|it| it.unsent.is_empty()) else { return };
        let queued = connection.conversation.transaction().unwrap_or_default();
        let sender = &senders[connection.sender];
        let Some(node) = connection.node else {
            return;
        };
        if !waiters.may_lose(sender, commands, queued) {
            return;
        }
        let network = &self.network;
        let port = self.addresses.client_address(node).port();
        let to_nodes = network.ends_of(host_of(node)).into_iter().filter(|(link, end)| {
            network.port_of(*link) == Some(port)
                && network
                    .host_of(*link, end.other())
                    .is_some_and(|peer| self.directory.place_of(peer).is_some())
        });
        let arrivals = to_nodes.filter_map(|(link, end)| network.last_arrival(link, end));
        let now = schedule.now();
        if let Some(at) = arrivals.filter(|at| now < *at && *at <= now + LONGEST_CATCH_UP).max() {
            connection.held_until = at;
            schedule.at(at, WorldEvent::PassCommands(conn));
        }
    }

    /// Half-closes a connection after its commands.
    pub(crate) fn end_commands(&mut self, conn: ConnId, schedule: &mut Schedule) {
        self.requests.note_close_by_sender(conn, schedule.now().0);
        match self.requests.connections.get_mut(&conn).filter(|it| !it.unsent.is_empty()) {
            Some(connection) => connection.has_unsent_end = true,
            None => self.send(conn, End::Opener, Payload::EndOfInput, schedule),
        }
    }

    /// Call this before the sender closes a connection. What it has written is still sent.
    pub(crate) fn abandon_requests(&mut self, conn: ConnId, schedule: &mut Schedule) {
        self.pass_commands(conn, false, schedule);
        self.requests.close(conn, RequestEnd::Abandoned, schedule.now().0);
    }

    /// Sends the commands up to the first that has to wait.
    pub(crate) fn pass_commands(&mut self, conn: ConnId, may_wait: bool, schedule: &mut Schedule) {
        let Requests { senders, connections, waiters, .. } = &mut self.requests;
        let Some(connection) = connections.get_mut(&conn).filter(|it| !it.is_reset) else { return };
        let sender = &mut senders[connection.sender];
        let node = connection.node;
        let is_binary = node.is_none_or(|node| self.binaries.binary_of(node).is_some());
        let mut batch = Vec::with_capacity(connection.unsent.len());
        while let Some((command, sent)) = connection.unsent.front()
            && !(may_wait
                && (schedule.now() < connection.held_until || waiters.holds_requests_of(sender.host())))
        {
            let transaction = connection.conversation.transaction();
            let queued = if command.is(0, "EXEC") { transaction } else { None };
            let number = sent.number;
            let request = (command, queued.unwrap_or_default());
            let is_only_queued = transaction.is_some() && queued.is_none();
            if may_wait && !waiters.is_empty() && !is_only_queued && !connection.has_triggered {
                let passing = Passing {
                    moment: RequestMoment::Before,
                    conn,
                    node,
                    sender,
                    number,
                    request,
                    reply: None,
                };
                // The commands before it in a pipeline run first.
                if !connection.conversation.waiting().is_empty() && waiters.would_trigger(passing) {
                    break;
                }
                schedule_entries(waiters.count(passing), node, schedule);
                connection.has_triggered = true;
                continue;
            }
            let hides_changes = is_binary || connection.silent_write.is_some();
            sender.note_departure(number, request, is_only_queued, hides_changes);
            if !connection.conversation.ask(command, *sent) && sender.note_silence(*sent, command) {
                connection.silent_write.get_or_insert(number);
            }
            connection.has_triggered = false;
            batch.extend(connection.unsent.pop_front().map(|(command, _)| command));
        }
        let ends = connection.unsent.is_empty() && take(&mut connection.has_unsent_end);
        if !batch.is_empty() {
            self.send(conn, End::Opener, Payload::Pipeline(batch.into()), schedule);
        }
        if ends {
            self.send(conn, End::Opener, Payload::EndOfInput, schedule);
        }
    }
}

/// The calls of the timeline and its faults.
impl Io {
    /// Lets an entry wait for its request from now on, if it has one.
    pub(crate) fn await_request(&mut self, entry: usize) {
        self.requests.waiters.add(entry, &self.plan[entry]);
    }

    pub(crate) fn cancel_optional_waiters(&mut self) {
        self.requests.waiters.retain(&|entry| self.plan[entry].must_fire);
    }

    /// The fault of an entry is in place: sends what was held back for it.
    pub(crate) fn release_requests(&mut self, entry: usize, schedule: &mut Schedule) {
        if self.requests.waiters.release(entry) {
            self.pass_all(schedule);
        }
    }

    /// An entry has paused the process that has its request or reply. Only what that process would send keeps waiting.
    pub(crate) fn hold_during_pause(&mut self, entry: usize, schedule: &mut Schedule) {
        if self.requests.hit(entry).is_some_and(|hit| hit.moment == RequestMoment::BeforeReply) {
            self.requests.waiters.hold_only_reply(entry);
            self.pass_all(schedule);
        }
    }

    fn pass_all(&mut self, schedule: &mut Schedule) {
        for conn in Vec::from_iter(self.requests.connections.keys().copied()) {
            if !self.requests.waiters.holds_replies_on(conn) {
                self.release_replies(conn, schedule);
            }
            self.pass_commands(conn, true, schedule);
        }
    }

    pub(crate) fn release_replies(&mut self, conn: ConnId, schedule: &mut Schedule) {
        let held = self.requests.connections.get_mut(&conn).map(|it| take(&mut it.held_replies));
        if let Some(replies) = held.filter(|replies| !replies.is_empty()) {
            self.send(conn, End::Acceptor, Payload::Replies(replies.into()), schedule);
        }
    }

    /// Resets the connection of a request, and drops what is held back. Returns whether its sender still had it.
    pub(crate) fn reset_connection(&mut self, hit: &Hit, schedule: &mut Schedule) -> bool {
        let connection = self.requests.connections.get_mut(&hit.conn);
        let Some(connection) = connection.filter(|it| !it.is_closed && !it.is_reset) else { return false };
        if !take(&mut connection.held_replies).is_empty() {
            self.requests.senders[connection.sender].note_lost_reply(hit.number);
        }
        // Before its first request, the node may not have accepted the connection yet.
        connection.is_reset = [End::Acceptor, End::Opener]
            .into_iter()
            .any(|end| self.network.reset_after_sent(hit.conn, end, schedule));
        connection.is_reset
    }
}

impl Requests {
    /// The request that has triggered an entry.
    pub(crate) fn hit(&self, entry: usize) -> Option<&Hit> {
        self.waiters.hit(entry)
    }

    /// Marks that request in the record.
    pub(crate) fn note_fault(&mut self, entry: usize, fault: u32) {
        if let Some(&Hit { host, number, .. }) = self.waiters.hit(entry) {
            self.sender_mut(host).into_iter().for_each(|sender| sender.note_fault(number, fault));
        }
    }

    /// Notes a reply that a node has made. Returns it, unless it is held back or dropped.
    #[inline(never)]
    pub(in crate::io) fn pass_reply(
        &mut self,
        conn: ConnId,
        reply: Reply,
        schedule: &mut Schedule,
    ) -> Option<Reply> {
        let Some(connection) = self.connections.get_mut(&conn) else { return Some(reply) };
        let meaning = connection.conversation.answer(&reply);
        let node = connection.node;
        if let Some(asked) = completed(&meaning) {
            let sender = &mut self.senders[connection.sender];
            let number = asked.note.number;
            sender.note_reply(
                number,
                &reply,
                connection.is_unchanged || shows_no_write(&asked.command, &reply),
            );
            let replies = connection.conversation.reply_count();
            while connection.changes.front().is_some_and(|(earlier_replies, _)| *earlier_replies < replies) {
                let ttl = connection.changes.pop_front().and_then(|(_, ttl)| ttl);
                if connection.silent_write.is_none_or(|first| number < first) {
                    sender.note_change(number, ttl);
                }
            }
            if !self.waiters.is_empty() && !connection.is_closed && !connection.is_reset {
                let moment = RequestMoment::BeforeReply;
                let request = (&asked.command, &asked.queued[..]);
                let passing = Passing { moment, conn, node, sender, number, request, reply: Some(&reply) };
                schedule_entries(self.waiters.count(passing), node, schedule);
            }
            if !connection.unsent.is_empty() && connection.conversation.waiting().is_empty() {
                schedule.after(Span::ZERO, WorldEvent::PassCommands(conn));
            }
        }
        if !connection.is_closed {
            connection.unread.push_back(meaning);
        }
        if !connection.is_reset && self.waiters.holds_replies_on(conn) {
            connection.held_replies.push(reply);
            return None;
        }
        (!connection.is_reset).then_some(reply)
    }

    /// Notes what reaches the sender's host. Returns the entries that must act before the sender reads it.
    pub(crate) fn note_arrival(
        &mut self,
        conn: ConnId,
        what: &What<Payload>,
        schedule: &mut Schedule,
    ) -> Vec<usize> {
        let (What::Message(payload), Some(connection)) = (what, self.connections.get_mut(&conn)) else {
            return Vec::new();
        };
        let replies = replies_of(payload);
        let mut due = Vec::new();
        let sender = &self.senders[connection.sender];
        let node = connection.node;
        for (reply, index) in replies.iter().zip(connection.arrived..) {
            if self.waiters.is_empty() {
                break;
            }
            let Some(asked) = connection.unread.get(index).and_then(completed) else { continue };
            let moment = RequestMoment::After;
            let number = asked.note.number;
            let request = (&asked.command, &asked.queued[..]);
            due.extend(self.waiters.count(Passing {
                moment,
                conn,
                node,
                sender,
                number,
                request,
                reply: Some(reply),
            }));
        }
        connection.arrived += replies.len();
        schedule_entries(due.extract_if(.., |(_, delay)| *delay > Span::ZERO).collect(), node, schedule);
        due.into_iter().map(|(entry, _)| entry).collect()
    }
}

fn schedule_entries(due: Vec<(usize, Span)>, node: Option<Place>, schedule: &mut Schedule) {
    for (entry, delay) in due {
        schedule.after(
            delay,
            WorldEvent::ExecuteEntry { entry: entry as u32, trigger_host: node.map(host_of), round: 0 },
        );
    }
}
