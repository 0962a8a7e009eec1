//! Applies the effects that a node returns.
//!
//! Rules: LK-4, LK-7. Effects are applied in order. An effect that blocks the process, such as a disk write, delays all
//! later effects and all further input (see `holds`).

use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::sync::Arc;

use rcsim_devices::{ConnId, End};
use rcsim_engine::Span;
use rcsim_node::replication::Feed;
use rcsim_node::{ClientInput, ClientOutput, ConnectionId, Effect, LinkId, WrittenKey};
use rcsim_observe::circumstances::BlockCause;
use rcsim_observe::{Event, RecordedWrite};
use rcsim_protocol::bus::{Body, Message, codec};
use rcsim_protocol::{Epoch, Registry, Reply};
use rcsim_scenario::Wire;

use super::differences::note_untimed_work;
use super::{Hold, ModelProcess};
use crate::event::{FinishedWork, Wakeup};
use crate::host::HostContext;
use crate::host::console::is_console_connection;
use crate::host::costs::disk_duration;
use crate::host::prefetch::MIN_NODES_FOR_PREFETCH;
use crate::io::SocketUse;
use crate::payload::Payload;

impl ModelProcess {
    /// Applies the effects that the last call of the node has produced.
    #[inline(always)]
    pub(super) fn apply_pending_effects(&mut self, cx: &mut HostContext<'_>) {
        if !cx.io.effects.as_slice().is_empty() {
            self.drain_effect_buffer(cx);
        }
    }

    #[inline(never)]
    fn drain_effect_buffer(&mut self, cx: &mut HostContext<'_>) {
        match cx.io.effects.take_only() {
            Some(effect) => self.apply_effects(std::iter::once(effect), cx),
            None => self.apply_multiple_effects(cx),
        }
    }

    #[inline(never)]
    fn apply_multiple_effects(&mut self, cx: &mut HostContext<'_>) {
        let mut effects = cx.io.effects.lend();
        if cx.io.directory.node_count() as usize >= MIN_NODES_FOR_PREFETCH {
            self.prefetch_links_of_sends(&effects, cx);
        }
        self.apply_effects(effects.drain(..), cx);
        cx.io.effects.give_back(effects);
    }

    /// Prefetches the connections on which these effects will send messages into the CPU cache.
    fn prefetch_links_of_sends(&self, effects: &[Effect], cx: &HostContext<'_>) {
        let links = effects.iter().filter_map(|effect| match effect {
            Effect::Send(link, _) => Some(*link),
            _ => None,
        });
        links.clone().for_each(|link| self.sockets.prefetch_link(link));
        let connections = links.filter_map(|link| self.sockets.link_connection(link));
        connections.for_each(|(conn, _)| cx.io.network.prefetch(conn));
    }

    /// Applies effects in order, until one of them ends or blocks the process.
    #[inline(always)]
    pub(super) fn apply_effects(
        &mut self,
        mut effects: impl Iterator<Item = Effect>,
        cx: &mut HostContext<'_>,
    ) {
        let mut next = effects.next();
        while let Some(effect) = next {
            match effect {
                Effect::Connect(link, to) => {
                    cx.io.flush_replies(cx.schedule);
                    next = self.open_links((link, to), &mut effects, cx);
                    continue;
                }
                Effect::Client(client, ClientOutput::Reply(reply)) => self.send_reply(client, reply, cx),
                Effect::Send(link, message) => {
                    cx.io.flush_replies(cx.schedule);
                    self.send_on_link(link, message, cx);
                }
                Effect::Client(client, ClientOutput::Feed(feed)) => {
                    cx.io.flush_replies(cx.schedule);
                    self.send_to_replica(client, feed, cx);
                }
                effect => {
                    if self.apply_effect(effect, &mut effects, cx).is_break() {
                        return;
                    }
                }
            }
            next = effects.next();
        }
        cx.io.flush_replies(cx.schedule);
    }

    /// Applies one effect. An effect that blocks the process queues the `remaining` effects and returns `Break`.
    #[inline(never)]
    fn apply_effect(
        &mut self,
        effect: Effect,
        remaining: &mut dyn Iterator<Item = Effect>,
        cx: &mut HostContext<'_>,
    ) -> ControlFlow<()> {
        cx.io.flush_replies(cx.schedule);
        match effect {
            Effect::Event(event) => {
                self.note_difference_of_event(&event, cx);
                self.record(event, cx);
            }
            Effect::KeyWritten(client, write) => self.record_key_write(client, *write, cx),
            Effect::Send(link, message) => self.send_on_link(link, message, cx),
            Effect::Connect(..) => unreachable!("links are opened together"),
            Effect::Close(link) => {
                if let Some((conn, end)) = self.remove_link(link) {
                    cx.close(conn, end);
                }
            }
            Effect::Client(client, output) => self.apply_client_output(client, output, cx),
            Effect::ConnectMaster(to) => self.connect_to_master(to, cx),
            Effect::CloseMaster => {
                if let Some(conn) = self.sockets.master.take() {
                    cx.close(conn, End::Opener);
                }
            }
            Effect::SendMaster(command) => {
                if let Some(conn) = self.sockets.master {
                    cx.send(conn, End::Opener, Payload::Command(command));
                }
            }
            Effect::Disk(request) => {
                if !self.start_disk_request(request, cx) {
                    self.defer_effects(remaining.collect());
                    return ControlFlow::Break(());
                }
            }
            Effect::Exchange(exchange) => {
                self.start_blocking_migrate(exchange, remaining.collect(), cx);
                return ControlFlow::Break(());
            }
            Effect::SlotConnection(connection, output) => {
                self.apply_slot_connection_output(connection, output, cx)
            }
            Effect::CloseTarget(target) => {
                if let Some(conn) = self.sockets.targets.remove(&target) {
                    cx.close(conn, End::Opener);
                }
            }
            Effect::Bulk(task, bulk) => {
                let duration = self.bulk_duration(task, bulk, cx);
                if duration > Span::ZERO {
                    self.block_for_bulk(task, duration, remaining.collect(), cx);
                    return ControlFlow::Break(());
                }
                note_untimed_work(task, bulk, cx);
            }
            Effect::KillChild => self.cancel_disk_tasks_of_child(),
            Effect::Fork { memory } => {
                self.fork_child(memory, remaining.collect(), cx);
                return ControlFlow::Break(());
            }
            Effect::Sleep { micros } => {
                cx.machine.long_blocks.begin(BlockCause::Command);
                self.block_process_for(Hold::Blocked(remaining.collect()), Span::from_micros(micros), cx);
                return ControlFlow::Break(());
            }
            Effect::ContinueScript => {
                self.continue_script(remaining.collect(), cx);
                return ControlFlow::Break(());
            }
            Effect::BusyScript { micros } => {
                cx.wake_after(Span::from_micros(micros), Wakeup::Work(FinishedWork::Script));
            }
            Effect::SettingWithoutEffect(name) if cx.io.journal.settings_without_effect.contains(&name) => {}
            Effect::SettingWithoutEffect(name) => cx.io.journal.settings_without_effect.push(name),
            Effect::Reconfiguration(what) => cx.io.journal.reconfigurations.push((cx.place(), what)),
            Effect::ConfigRewritten(settings) => cx.set_settings(*settings),
            Effect::MoveClientPort { from, to } => {
                cx.set_listening(from, false);
                cx.set_listening(to, true);
            }
            Effect::Child { child, work } => {
                cx.wake_after(
                    self.snapshot_duration(work, cx),
                    Wakeup::Work(FinishedWork::Child(child, work)),
                );
            }
            Effect::Load { load, work, old_keys } => {
                let duration =
                    self.load_duration(work, old_keys, cx).max(disk_duration(work.bytes, &cx.io.scenario));
                cx.wake_after(duration, Wakeup::Work(FinishedWork::Load(load)));
                cx.machine.loads.add(cx.schedule.now(), duration);
                self.begin_newlines(work.bytes, duration, cx);
            }
            Effect::Exit(_) => {
                cx.machine.keys_at_exit = Arc::new(self.node.observed().saved_keys());
                cx.kill_process();
                return ControlFlow::Break(());
            }
        }
        ControlFlow::Continue(())
    }

    // ---- the cluster bus --------------------------------------------------------------------------------------

    /// Removes a link from the socket table and drops its unsent messages (LK-7). Returns the link's connection.
    pub(super) fn remove_link(&mut self, link: LinkId) -> Option<(ConnId, End)> {
        self.unsent_messages.remove(&link);
        self.sockets.remove_link(link)
    }

    #[inline(never)]
    fn send_on_link(&mut self, link: LinkId, message: Arc<Message>, cx: &mut HostContext<'_>) {
        let is_checked = cx.io.scenario.wire != Wire::Fast;
        let message =
            if is_checked { round_trip_through_codec(&message, &mut cx.io.registry) } else { message };
        cx.io.journal.bus_message_count += 1;
        let socket = match self.event_loop.is_between_iterations() {
            true => self.sockets.mark_link_written(link, self.event_loop.iteration_number()),
            false => self.sockets.link_connection(link),
        };
        let Some((conn, end)) = socket else { return };
        if matches!(message.body, Body::AuthAck) {
            self.record_vote_sent(message.header.current_epoch, cx);
        }
        let published =
            matches!(message.body, Body::Publish(..) | Body::PublishShard(..)).then(|| message.wire_len());
        if cx.io.network.is_open(conn, end) {
            cx.send(conn, end, Payload::Bus(message));
        } else {
            self.queue_message_if_connecting(link, message);
        }
        if let Some(bytes) = published {
            self.note_published(bytes, cx);
        }
    }

    /// Keeps a message until its link has connected (LK-4). A message for a broken link is dropped.
    #[cold]
    fn queue_message_if_connecting(&mut self, link: LinkId, message: Arc<Message>) {
        if self.sockets.is_connecting(link) {
            self.unsent_messages.entry(link).or_default().push(message);
        }
    }

    /// Sends the messages that were queued while a link was connecting (LK-4).
    pub(super) fn send_queued_messages(&mut self, link: LinkId, cx: &mut HostContext<'_>) {
        let Some((conn, end)) = self.sockets.link_connection(link) else { return };
        self.sockets.set_connecting(link, false);
        for message in self.unsent_messages.remove(&link).unwrap_or_default() {
            cx.send(conn, end, Payload::Bus(message));
        }
    }

    #[cold]
    fn record_vote_sent(&self, epoch: Epoch, cx: &mut HostContext<'_>) {
        if self.event_loop.is_writing_before_save() {
            self.record(Event::VoteUnsaved { epoch }, cx);
        }
        self.record(Event::VoteSent { epoch }, cx);
    }

    // ---- clients and replication ------------------------------------------------------------------------------

    #[inline(never)]
    fn send_reply(&mut self, client: ConnectionId, reply: Reply, cx: &mut HostContext<'_>) {
        if is_console_connection(client) {
            if !cx.skip_login_reply(client) && cx.answer_console(client, reply) {
                self.console_input.push_back((client, ClientInput::Closed));
            }
        } else if let Some(&conn) = self.sockets.clients.get(&client) {
            cx.io.send_reply(conn, reply, cx.schedule);
        }
    }

    /// Adds a write of a real client, an operator or a program to the journal. Nodes report none of simulated clients.
    fn record_key_write(&self, client: ConnectionId, written: WrittenKey, cx: &mut HostContext<'_>) {
        if cx.io.directory.only_serves(cx.place()) {
            return;
        }
        if let Some(&conn) = self.sockets.clients.get(&client) {
            let now_ns = cx.now().0;
            cx.io.requests.note_change(conn, &written, now_ns);
        }
        let real_clients = cx.io.directory.host_of_real_clients();
        let opener =
            self.sockets.clients.get(&client).and_then(|conn| cx.io.network.receiver(*conn, End::Opener));
        let connection = match opener.map(|(host, label)| (host, SocketUse::from_label(label))) {
            Some((host, Some(SocketUse::ClientSide(number)))) if Some(host) == real_clients => Some(number),
            Some((_, Some(SocketUse::Application(stream)))) => Some(stream.0),
            // The application has closed the connection. No reply arrives on a connection with this number.
            _ if self.sockets.of_applications.contains(&client) => Some(u32::MAX),
            _ => self.sockets.clients.get(&client).and_then(|conn| cx.io.directory.own_connection(*conn)),
        };
        let recorded =
            RecordedWrite { write: written.write, place: cx.place(), at_ns: cx.now().0, connection };
        cx.io.journal.key_writes.push((cx.io.journal.records.len(), recorded));
    }

    #[inline(never)]
    fn send_to_replica(&self, replica: ConnectionId, feed: Feed, cx: &mut HostContext<'_>) {
        if let Some(&conn) = self.sockets.clients.get(&replica) {
            cx.send(conn, End::Acceptor, Payload::Feed(feed));
        }
    }

    fn apply_client_output(&mut self, client: ConnectionId, output: ClientOutput, cx: &mut HostContext<'_>) {
        match output {
            ClientOutput::Reply(reply) => self.send_reply(client, reply, cx),
            ClientOutput::Feed(feed) => self.send_to_replica(client, feed, cx),
            ClientOutput::TellWhenWritable => {
                if self.sockets.clients.contains_key(&client) {
                    cx.wake_after(Span::ZERO, Wakeup::Work(FinishedWork::Socket(client)));
                }
            }
            ClientOutput::Close => {
                self.sessions.retain(|(session, _)| *session != client);
                self.sockets.of_applications.remove(&client);
                if let Some(conn) = self.sockets.clients.remove(&client) {
                    cx.io.end_replies(conn, cx.schedule);
                    cx.close(conn, End::Acceptor);
                }
            }
        }
    }

    fn connect_to_master(&mut self, to: SocketAddr, cx: &mut HostContext<'_>) {
        let Some(conn) = cx.connect(to, SocketUse::Master) else { return };
        let before = self.sockets.master.replace(conn);
        let place = cx.place();
        assert!(before.is_none(), "{place} has to close its connection to a master before it opens one");
    }
}

/// Encodes and decodes a message, and panics if that changes it. Scenarios turn this on with `"wire": "checked"`.
#[inline(never)]
fn round_trip_through_codec(message: &Message, registry: &mut Registry) -> Arc<Message> {
    let bytes = codec::encode(message, registry);
    let decoded = codec::decode(&bytes, registry)
        .unwrap_or_else(|error| panic!("a node sent a message that cannot be decoded: {error}: {message:?}"));
    assert_eq!(*message, decoded, "the codec changed a message");
    Arc::new(decoded)
}
