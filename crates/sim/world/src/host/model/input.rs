//! Converts network input and console input to inputs of the node.
//!
//! Rules: BT-3.

use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_devices::{ConnId, End, HostIx, What};
use rcsim_node::replication::Feed;
use rcsim_node::{BusInput, ClientInput, Effect, Input, MasterInput};
use rcsim_observe::{MessageReceipt, MessageStep, NodeView};
use rcsim_protocol::Epoch;
use rcsim_protocol::bus::Message;

use super::{InboxItem, ModelProcess};
use crate::host::{HostContext, Socket};
use crate::io::{SocketUse, ephemeral_port};
use crate::payload::Payload;

impl ModelProcess {
    /// Reads network input now if the process is waiting for input; otherwise queues the input in the inbox.
    #[inline(never)]
    pub(super) fn read_or_queue_input(
        &mut self,
        socket: Socket,
        what: What<Payload>,
        cx: &mut HostContext<'_>,
    ) {
        if let What::Message(Payload::Pipeline(commands)) = what {
            // All commands of a pipeline are read in one iteration of the event loop.
            let can_read = self.try_start_reading(cx);
            for command in commands {
                self.queue_input(socket, What::Message(Payload::Command(command)), cx);
            }
            if can_read {
                self.run_event_loop(cx);
            }
        } else if self.is_blocked_on_socket(socket, cx) {
            self.continue_blocking_migrate(what, cx);
        } else if self.try_start_reading(cx) {
            self.read_input(socket.conn, socket.end, SocketUse::from_label(socket.label), what, cx);
        } else {
            self.queue_input(socket, what, cx);
        }
    }

    fn queue_input(&mut self, socket: Socket, what: What<Payload>, cx: &mut HostContext<'_>) {
        cx.machine.inputs_while_paused += u64::from(cx.machine.is_paused());
        self.inbox.push_back(InboxItem { socket, what });
    }

    /// Converts network input to an input of the node, and passes it on. `purpose` is the socket's current purpose.
    pub(super) fn read_input(
        &mut self,
        conn: ConnId,
        end: End,
        purpose: Option<SocketUse>,
        what: What<Payload>,
        cx: &mut HostContext<'_>,
    ) {
        if self.must_wait_for_loading(conn, &what) || self.must_wait_for_script(purpose, &what) {
            let label = purpose.map(SocketUse::to_label).unwrap_or_default();
            return self.backlog.push_back(InboxItem { socket: Socket { conn, end, label }, what });
        }
        if let What::Accepted { port, from } = what {
            return self.accept_connection(conn, end, port, from, cx);
        }
        let Some(purpose) = purpose else { return };
        let input = match (purpose, what) {
            (SocketUse::Link(link), What::Connected) => {
                self.send_queued_messages(link, cx);
                Input::Bus(link, BusInput::Connected { local: cx.own_ip() })
            }
            (SocketUse::Link(link), What::Message(Payload::Bus(message))) => {
                Input::Bus(link, BusInput::Received(message))
            }
            (SocketUse::Link(link), What::Closed(_) | What::ConnectFailed(_)) => {
                self.remove_link(link);
                Input::Bus(link, BusInput::Closed)
            }
            (SocketUse::Client(client), What::Message(Payload::Command(command))) => {
                Input::Client(client, ClientInput::Command(command))
            }
            (SocketUse::Client(client), What::Message(Payload::Feed(Feed::Stream(chunk)))) => {
                Input::Client(client, ClientInput::Stream(chunk))
            }
            (SocketUse::Client(client), What::Message(Payload::EndOfInput)) => {
                Input::Client(client, ClientInput::EndOfInput)
            }
            (SocketUse::Client(client), What::Closed(_) | What::ConnectFailed(_)) => {
                self.sockets.clients.remove(&client);
                self.sockets.of_applications.remove(&client);
                Input::Client(client, ClientInput::Closed)
            }
            (SocketUse::Slots(connection), what) => {
                let Some(input) = self.read_slot_connection(connection, what) else { return };
                Input::SlotConnection(connection, input)
            }
            (SocketUse::Master, What::Connected) => Input::Master(MasterInput::Connected),
            (SocketUse::Master, What::Message(Payload::Reply(reply))) => {
                Input::Master(MasterInput::Reply(reply))
            }
            (SocketUse::Master, What::Message(Payload::Feed(feed))) => Input::Master(MasterInput::Feed(feed)),
            (SocketUse::Master, What::Closed(_) | What::ConnectFailed(_)) => {
                self.sockets.master = None;
                Input::Master(MasterInput::Closed)
            }
            (SocketUse::Target(target), What::Closed(_) | What::ConnectFailed(_)) => {
                self.sockets.targets.remove(&target);
                return;
            }
            _ => return,
        };
        self.handle_new_input(input, cx);
    }

    /// While a node loads its data it accepts no cluster bus connections: they wait in the kernel's backlog, with all
    /// their input (BT-3).
    fn must_wait_for_loading(&self, conn: ConnId, what: &What<Payload>) -> bool {
        self.node.defers_bus_connections()
            && (matches!(what, What::Accepted { port, .. } if *port == self.bus_port)
                || self.backlog.iter().any(|other| other.socket.conn == conn))
    }

    /// Accepts the cluster bus connections that waited while the node was loading, before any later input.
    pub(super) fn accept_backlog_after_loading(&mut self, cx: &mut HostContext<'_>) {
        if self.backlog.is_empty() || self.node.defers_bus_connections() {
            return;
        }
        self.move_backlog_to_inbox();
        if self.can_take_input(cx) {
            self.unblock_and_continue(cx);
        }
    }

    /// Moves the postponed input to the front of the inbox.
    pub(super) fn move_backlog_to_inbox(&mut self) {
        if !self.backlog.is_empty() {
            self.backlog.append(&mut self.inbox);
            self.inbox = std::mem::take(&mut self.backlog);
        }
    }

    /// Accepts a connection on the cluster bus port or the client port.
    fn accept_connection(
        &mut self,
        conn: ConnId,
        end: End,
        port: u16,
        from: HostIx,
        cx: &mut HostContext<'_>,
    ) {
        let remote = cx.io.addresses.ip(from);
        if port == self.bus_port {
            let link = self.node.accept_link(remote, cx.own_ip(), cx.machine.clock.wall_ms(cx.now()));
            self.sockets.set_link(link, conn, end);
            return cx.io.network.set_label(conn, end, SocketUse::Link(link).to_label());
        }
        let client = self.sockets.add_client(conn);
        if cx.io.directory.applications().contains(&from)
            || cx.io.directory.host_of_real_clients() == Some(from)
        {
            self.sockets.of_applications.insert(client);
        }
        cx.io.network.set_label(conn, end, SocketUse::Client(client).to_label());
        let remote = SocketAddr::new(remote, ephemeral_port(conn));
        self.handle_new_input(Input::Client(client, ClientInput::Opened { remote }), cx);
        if cx.io.directory.role(from).has_no_client_history() {
            self.node.record_writes_of_client(client);
        }
        if let Some(stacks) = cx.io.directory.script_stacks_of_real_clients(from) {
            self.node.use_stack_store(stacks);
            self.node.note_unsent_to_client(client, 0);
        }
    }

    /// Passes the queued console input to the node, for as long as the process is not blocked.
    pub(super) fn read_console_input(&mut self, cx: &mut HostContext<'_>) {
        while self.can_take_input(cx)
            && let Some((connection, input)) = self.console_input.pop_front()
        {
            let is_new = matches!(input, ClientInput::Opened { .. });
            self.handle_new_input(Input::Client(connection, input), cx);
            // Writes from the console appear in no client history, so the node reports them as events.
            if is_new {
                self.node.record_writes_of_client(connection);
            }
        }
    }

    /// Passes an input to the node and applies its effects. Outside an event loop iteration, the node also does its
    /// end-of-iteration work (beforeSleep).
    pub(super) fn pass_to_node(&mut self, input: Input, cx: &mut HostContext<'_>) {
        if !cx.machine.has_process() {
            return;
        }
        let watched = match &input {
            Input::Bus(_, BusInput::Received(message)) if cx.io.journal.messages.is_some() => {
                Some((message.clone(), self.node.observed().current_epoch()))
            }
            _ => None,
        };
        let ends_turn = self.event_loop.is_between_iterations();
        Self::call_node(&mut self.node, cx, |node, out| match ends_turn {
            true => node.handle(input, out),
            false => node.take_in(input, out),
        });
        if let Some((message, old_epoch)) = watched {
            self.record_receipt(message, old_epoch, cx);
        }
        self.apply_pending_effects(cx);
    }

    /// Records what a bus message has changed, while its effects are still pending.
    #[cold]
    fn record_receipt(&self, message: Arc<Message>, old_epoch: Epoch, cx: &mut HostContext<'_>) {
        let events = Vec::from_iter(cx.io.effects.as_slice().iter().filter_map(|effect| match effect {
            Effect::Event(event) => Some(event.clone()),
            _ => None,
        }));
        if !events.is_empty() || cx.io.journal.packets.is_some() {
            let epochs = [old_epoch, self.node.observed().current_epoch()];
            let receipt = MessageReceipt { at_ns: cx.now().0, place: cx.place(), message, events, epochs };
            cx.io.journal.messages.get_or_insert_default().push(MessageStep::Read(receipt));
        }
    }
}
