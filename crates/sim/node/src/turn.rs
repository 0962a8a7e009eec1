//! The turns of a node's event loop: routes each input to its part, and ends the turn.
//!
//! Rules: LP-2, LP-10, CK-2. The work at the end of a turn is in `before_sleep`.

use std::sync::Arc;

use rcsim_protocol::bus::Message;
use rcsim_protocol::{Change, Command};

use crate::cluster::link::LinkId;
use crate::commands::{dispatch, migrate, scripts};
use crate::context::Context;
use crate::data::replication::Feed;
use crate::input::{BusInput, ClientInput, ConnectionId, Input, MasterInput};
use crate::node::Node;
use crate::rest::Rest;

impl Node {
    /// Runs a whole turn of the event loop for one input: [`Node::take_in`] followed by [`Node::end_turn`].
    pub fn handle(&mut self, input: Input, cx: &mut Context<'_>) {
        match input {
            // A disk answer resumes the interrupted turn, and starts no new one.
            Input::Disk(_) => self.take_in(input, cx),
            input => self.run_turn(cx, |node, cx| node.dispatch(input, cx)),
        }
    }

    /// A faster form of [`Node::handle`] for [`Input::Cron`].
    pub fn handle_cron(&mut self, cx: &mut Context<'_>) {
        self.run_turn(cx, Node::server_cron);
    }

    /// A faster form of [`Node::handle`] for [`BusInput::Received`].
    pub fn handle_message(&mut self, link: LinkId, message: Arc<Message>, cx: &mut Context<'_>) {
        self.run_turn(cx, |node, cx| node.receive_message(link, message, cx));
    }

    /// Runs one turn with a [`BusInput::Closed`] for each of these links.
    pub fn handle_closed_links(&mut self, links: &[LinkId], cx: &mut Context<'_>) {
        self.run_turn(cx, |node, cx| links.iter().for_each(|link| node.cluster.link_lost(*link, cx)));
    }

    /// A faster form of [`Node::handle`] for [`ClientInput::Command`].
    pub fn handle_command(&mut self, connection: ConnectionId, command: Command, cx: &mut Context<'_>) {
        self.run_turn(cx, |node, cx| {
            node.event_loop.rest = Rest::Awake;
            node.set_cached_ms(cx.now_ms, cx);
            dispatch::receive_command(node, connection, command, cx);
        });
    }

    /// A faster form of [`Node::handle`] for [`MasterInput::Feed`].
    pub fn handle_replication_feed(&mut self, feed: Feed, cx: &mut Context<'_>) {
        self.run_turn(cx, |node, cx| {
            node.event_loop.rest = Rest::Awake;
            node.set_cached_ms(cx.now_ms, cx);
            let (data, host) = &mut node.split_replica();
            data.handle_master_input(MasterInput::Feed(feed), host, cx);
        });
    }

    /// Handles one input without ending the turn. Immediate effects go to `cx.effects`; socket writes wait for
    /// [`Node::flush_writable_links`] or [`Node::end_turn`].
    pub fn take_in(&mut self, input: Input, cx: &mut Context<'_>) {
        if !self.has_exited() {
            self.event_loop.resume(cx);
            self.dispatch(input, cx);
            self.event_loop.hold_output(cx);
        }
    }

    /// Ends a turn of the event loop: runs the deferred work, writes nodes.conf and the AOF, and then writes to the
    /// sockets (LP-2).
    pub fn end_turn(&mut self, cx: &mut Context<'_>) {
        if !self.has_exited() {
            self.event_loop.resume(cx);
            self.close_turn(cx);
        }
    }

    /// Sends the turn's messages so far on the writable links, before nodes.conf is saved. Redis does this if earlier
    /// output was already waiting on a link (LP-10).
    pub fn flush_writable_links(&mut self, is_writable: &dyn Fn(LinkId) -> bool, cx: &mut Context<'_>) {
        if !self.has_exited() {
            self.event_loop.resume(cx);
            cx.effects.flush_links(is_writable);
            self.event_loop.hold_output(cx);
        }
    }

    /// Runs `step` as a whole turn, unless the process has ended.
    #[inline(always)]
    fn run_turn(&mut self, cx: &mut Context<'_>, step: impl FnOnce(&mut Self, &mut Context<'_>)) {
        if !self.has_exited() {
            self.event_loop.resume(cx);
            step(self, cx);
            self.close_turn(cx);
        }
    }

    /// Hands an input to the part that it concerns.
    #[inline(never)]
    fn dispatch(&mut self, input: Input, cx: &mut Context<'_>) {
        // Cron ticks, bus messages and lost links wake a resting node only if they affect the data or the clients.
        if !matches!(input, Input::Cron | Input::Bus(_, BusInput::Received(_) | BusInput::Closed)) {
            self.wake();
        }
        match input {
            Input::Cron => self.server_cron(cx),
            Input::Bus(link, BusInput::Received(message)) => self.receive_message(link, message, cx),
            Input::Bus(link, BusInput::Connected { local }) => {
                self.cluster.link_connected(link, local, &self.data, cx)
            }
            Input::Bus(link, BusInput::Closed) => self.cluster.link_lost(link, cx),
            Input::Client(connection, input) => {
                if matches!(input, ClientInput::Command(_) | ClientInput::Stream(_)) {
                    self.set_cached_ms(cx.now_ms, cx);
                }
                self.handle_client_input(connection, input, cx);
            }
            Input::Master(input) => {
                if matches!(input, MasterInput::Feed(_)) {
                    self.set_cached_ms(cx.now_ms, cx);
                }
                let (data, host) = &mut self.split_replica();
                data.handle_master_input(input, host, cx);
            }
            Input::SlotConnection(connection, input) => {
                self.set_cached_ms(cx.now_ms, cx);
                let (migrations, parts) = &mut self.split_takeover();
                migrations.handle_connection_input(connection, input, parts, cx);
            }
            Input::Exchanged(exchanged) => migrate::continue_migrate(self, exchanged, cx),
            Input::Script => scripts::continue_script(self, None, cx),
            Input::Disk(answer) => self.handle_disk_answer(answer, cx),
            Input::Child { child, work } => self.data.handle_child_progress(child, work, cx),
            Input::BulkWrites(writes) => {
                self.set_cached_ms(cx.now_ms, cx);
                if self.server.refusals(&self.data, &self.cluster).write.is_none()
                    && let Some(me) = self.cluster.peer_view(self.cluster.me())
                {
                    self.data.write_bulk(&writes, &me.slots, cx);
                }
            }
            Input::StreamingChildKilled => {
                let (data, host) = &mut self.split_replica();
                data.lose_streaming_child(host, cx);
            }
            Input::Loaded { load } => {
                self.set_cached_ms(cx.now_ms, cx);
                if !self.finish_startup_load(load, cx) {
                    let (data, host) = &mut self.split_replica();
                    data.finish_full_sync(load, host, cx);
                }
            }
        }
    }

    /// Processes a bus message, on the fast path if possible, and recycles its memory.
    #[inline(always)]
    fn receive_message(&mut self, link: LinkId, message: Arc<Message>, cx: &mut Context<'_>) {
        if self.has(Change::TimeIsCachedEachTurn) {
            self.set_cached_ms(cx.now_ms, cx);
        }
        if !self.cluster.try_fast_path(link, &message, &self.data, cx) {
            self.with_cluster(|cluster, host| cluster.process_packet(link, &message, host, cx));
        }
        cx.effects.drafts.recycle(message);
    }

    /// Ends the current turn. A resting node only has to release its socket writes.
    #[inline(always)]
    fn close_turn(&mut self, cx: &mut Context<'_>) {
        match self.can_skip_before_sleep() {
            true => _ = cx.effects.flush(),
            false => self.close_turn_with_before_sleep(cx),
        }
    }

    #[inline(never)]
    fn close_turn_with_before_sleep(&mut self, cx: &mut Context<'_>) {
        let has_ticked = self.event_loop.rest == Rest::Ticked;
        self.wake();
        if !self.has_exited() && !self.is_suspended() {
            self.run_before_sleep_and_write(cx);
        } else if !self.has_exited() && self.server.is_busy() {
            self.end_turn_during_busy_script(cx);
        }
        self.event_loop.hold_output(cx);
        if has_ticked && !self.has_exited() {
            self.event_loop.rest = self.decide_idle_state();
        }
    }
}
