//! Passes input to a process and applies the effects that its node returns.
//!
//! Rules: LK-4, LK-7. Effects are applied in order. An effect that waits for the disk holds back the effects behind
//! it and all further input (see `holds`).

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use rcsim_devices::{ConnId, Delivery, End, HostIx, Sent, What};
use rcsim_engine::{Nanos, Schedule, Span};
use rcsim_node::replication::Feed;
use rcsim_node::{
    BusInput, ClientInput, ClientOutput, ConnectionId, Context, Effect, Input, LinkId, MasterInput, Node,
};
use rcsim_observe::{Event, Place};
use rcsim_protocol::Settings;
use rcsim_protocol::bus::{Body, Message};
use rcsim_protocol::settings::file;
use rcsim_scenario::Wire;

use crate::host::RunningProcess;
use crate::host_role::HostRole;
use crate::payload::Payload;
use crate::sockets::SocketUse;
use crate::turn::InboxItem;
use crate::world::World;
use crate::world_event::WorldEvent;

impl World {
    /// Something arrived for a process, which handles it now or finds it in its inbox later.
    pub(crate) fn arrive(&mut self, delivery: Delivery<Payload>, schedule: &mut Schedule<WorldEvent>) {
        let Delivery { host, conn, end, label, what } = delivery;
        let place = host.0 as usize;
        if let What::Message(payload) = &what {
            let [kind, epochs, shape] = payload.words();
            schedule.fingerprint().mix(&[place as u64, kind, epochs, shape]);
        }
        if let What::Message(Payload::Pipeline(commands)) = what {
            return self.arrive_pipeline(place, (conn, end, label), commands.into_vec(), schedule);
        }
        if self.is_awaited(place, conn, end) {
            return self.continue_exchange(place, what, schedule);
        }
        if self.is_polling(place, schedule) {
            return self.take(place, conn, end, SocketUse::of(label), what, schedule);
        }
        self.hosts[place].keep_unread(std::iter::once(InboxItem { conn, end, label, what }));
    }

    /// Converts what arrived into an input for the node. `meaning` is what the process uses this end of the
    /// connection for now.
    pub(crate) fn take(
        &mut self,
        place: usize,
        conn: ConnId,
        end: End,
        meaning: Option<SocketUse>,
        what: What<Payload>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        if self.stays_in_backlog(place, conn, &what) {
            let label = meaning.map(SocketUse::label).unwrap_or_default();
            return self.process_of(place).unaccepted.push_back(InboxItem { conn, end, label, what });
        }
        if let What::Accepted { port, from } = what {
            return self.accept(place, conn, end, port, from, schedule);
        }
        let Some(meaning) = meaning else { return };
        let local = self.hosts[place].ip;
        let input = match (meaning, what) {
            (SocketUse::Link(link), What::Connected) => {
                self.send_buffered(place, link, schedule);
                Input::Bus(link, BusInput::Connected { local })
            }
            (SocketUse::Link(link), What::Message(Payload::Bus(message))) => {
                Input::Bus(link, BusInput::Received(message))
            }
            (SocketUse::Link(link), What::Closed(_) | What::ConnectFailed(_)) => {
                let process = self.process_of(place);
                process.sockets.remove_link(link);
                process.forget_unsent(link);
                Input::Bus(link, BusInput::Closed)
            }
            (SocketUse::Client(client), What::Message(Payload::Command(command))) => {
                Input::Client(client, ClientInput::Command(command))
            }
            (SocketUse::Client(client), What::Message(Payload::Feed(Feed::Stream(chunk)))) => {
                Input::Client(client, ClientInput::Stream(chunk))
            }
            (SocketUse::Slots(export), what) => {
                let Some(input) = self.slot_connection_input(place, export, what) else { return };
                Input::SlotConnection(export, input)
            }
            (SocketUse::Client(client), What::Closed(_) | What::ConnectFailed(_)) => {
                self.process_of(place).sockets.clients.remove(&client);
                Input::Client(client, ClientInput::Closed)
            }
            (SocketUse::Master, What::Connected) => Input::Master(MasterInput::Connected),
            (SocketUse::Master, What::Message(payload)) => match payload {
                Payload::Reply(reply) => Input::Master(MasterInput::Reply(*reply)),
                Payload::Feed(feed) => Input::Master(MasterInput::Feed(feed)),
                Payload::Bus(_) | Payload::Command(_) | Payload::Pipeline(_) | Payload::Replies(_) => return,
            },
            (SocketUse::Master, What::Closed(_) | What::ConnectFailed(_)) => {
                self.process_of(place).sockets.master = None;
                Input::Master(MasterInput::Closed)
            }
            (SocketUse::Target(target), What::Closed(_) | What::ConnectFailed(_)) => {
                self.process_of(place).sockets.targets.remove(&target);
                return;
            }
            _ => return,
        };
        self.feed(place, input, schedule);
    }

    /// While a node loads its data it accepts no bus connections: they wait in the kernel's backlog with everything
    /// that arrives on them (BT-3).
    fn stays_in_backlog(&self, place: usize, conn: ConnId, what: &What<Payload>) -> bool {
        let host = &self.hosts[place];
        let Some(process) = &host.process else { return false };
        process.node.defers_bus_connections()
            && (matches!(what, What::Accepted { port, .. } if *port == host.address().cport)
                || process.unaccepted.iter().any(|other| other.conn == conn))
    }

    /// Accepts the bus connections from the backlog. They come before everything that arrived later.
    pub(crate) fn accept_waiting(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        let Some(process) = &mut self.hosts[place].process else { return };
        if process.unaccepted.is_empty() || process.node.defers_bus_connections() {
            return;
        }
        let mut waiting = std::mem::take(&mut process.unaccepted);
        waiting.append(&mut process.inbox);
        process.inbox = waiting;
        if self.hosts[place].is_free() {
            self.continue_process(place, schedule);
        }
    }

    pub(crate) fn process_of(&mut self, place: usize) -> &mut RunningProcess {
        let process = self.hosts[place].process.as_deref_mut();
        process.expect("only a running process is asked for")
    }

    /// Accepts a connection on one of the two ports.
    fn accept(
        &mut self,
        place: usize,
        conn: ConnId,
        end: End,
        port: u16,
        from: HostIx,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        let remote = self.ip_of_host(from);
        let host = &mut self.hosts[place];
        let (local, now_ms, cport) = (host.ip, host.clock.wall_ms(schedule.now()), host.address().cport);
        let process = self.process_of(place);
        if port == cport {
            let link = process.node.accept_link(remote, local, now_ms);
            process.sockets.set_link(link, conn, end);
            self.network.set_label(conn, end, SocketUse::Link(link).label());
        } else {
            let client = process.sockets.add_client(conn);
            self.network.set_label(conn, end, SocketUse::Client(client).label());
            let remote = SocketAddr::new(remote, ephemeral_port(conn));
            self.feed(place, Input::Client(client, ClientInput::Opened { remote }), schedule);
            if matches!(self.role_of(from), HostRole::Terminal(_)) {
                self.tell_writes_of(place, client);
            }
        }
    }

    /// The writes of operators and programs are in no client history, so the node reports them as events.
    pub(crate) fn tell_writes_of(&mut self, place: usize, client: ConnectionId) {
        if let Some(process) = &mut self.hosts[place].process {
            process.node.tell_writes_of(client);
        }
    }

    /// The IP address of any host: of a node, a client or a terminal.
    pub(crate) fn ip_of_host(&self, host: HostIx) -> IpAddr {
        match self.role_of(host) {
            HostRole::Node(place) => self.hosts[place].ip,
            HostRole::Client(client) => self.clients[client].ip,
            HostRole::Terminal(terminal) => self.terminals[terminal].ip,
        }
    }

    /// Passes an input to a process and applies the effects. Between two turns of the event loop the input is a turn
    /// of its own.
    #[inline(always)]
    pub(crate) fn handle_input(&mut self, place: usize, input: Input, schedule: &mut Schedule<WorldEvent>) {
        let Some(process) = &self.hosts[place].process else { return };
        let is_turn = process.turns.are_over();
        self.call_node(place, schedule.now(), |node, out| match is_turn {
            true => node.handle(input, out),
            false => node.take_in(input, out),
        });
        self.apply_effects(place, schedule);
    }

    /// Calls a running node with its context: time, random numbers and the buffer for effects.
    #[inline(always)]
    pub(crate) fn call_node(
        &mut self,
        place: usize,
        now: Nanos,
        step: impl FnOnce(&mut Node, &mut Context<'_>),
    ) {
        let host = &mut self.hosts[place];
        let process = host.process.as_mut().expect("only a running process takes a step");
        step(
            &mut process.node,
            &mut Context {
                now_ms: host.clock.wall_ms(now),
                registry: &mut self.registry,
                chance: &mut host.chance,
                effects: &mut self.effects,
            },
        );
    }

    /// Applies the effects of the last call.
    #[inline(always)]
    pub(crate) fn apply_effects(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        if !self.effects.as_slice().is_empty() {
            self.apply_new_effects(place, schedule);
        }
    }

    #[inline(never)]
    fn apply_new_effects(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        let mut effects = self.effects.lend();
        if effects.len() > 1 && self.prefetches() {
            self.prefetch_sends(place, &effects);
        }
        self.apply(place, effects.drain(..), schedule);
        self.effects.give_back(effects);
    }

    /// Applies effects in order, until one ends or holds the process.
    pub(crate) fn apply(
        &mut self,
        place: usize,
        mut effects: impl Iterator<Item = Effect>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        while let Some(effect) = effects.next() {
            if !matches!(effect, Effect::Client(_, ClientOutput::Reply(_))) {
                self.send_gathered_replies(schedule);
            }
            match effect {
                Effect::Event(event) => self.record(Some(Place(place as u32)), event, schedule),
                Effect::Send(link, message) => self.send_on_link(place, link, message, schedule),
                Effect::Connect(link, to) => self.open_link(place, link, to, schedule),
                Effect::Close(link) => self.close_link(place, link, schedule),
                Effect::Client(client, output) => self.answer(place, client, output, schedule),
                Effect::ConnectMaster(to) => self.open_master(place, to, schedule),
                Effect::CloseMaster => self.close_master(place, schedule),
                Effect::SendMaster(command) => {
                    if let Some(conn) = self.process_of(place).sockets.master {
                        self.transmit(conn, End::Opener, Payload::Command(command), schedule);
                    }
                }
                Effect::Disk(request) => {
                    if !self.start_disk_work(place, request, schedule) {
                        let rest: VecDeque<Effect> = effects.collect();
                        return self.defer_effects(place, rest);
                    }
                }
                Effect::Exchange(exchange) => {
                    let rest: VecDeque<Effect> = effects.collect();
                    return self.start_exchange(place, exchange, rest, schedule);
                }
                Effect::SlotConnection(export, output) => {
                    self.apply_slot_connection(place, export, output, schedule)
                }
                Effect::CloseTarget(target) => self.close_target(place, target, schedule),
                Effect::KillChild => self.kill_child(place),
                Effect::Fork { memory } => {
                    let rest: VecDeque<Effect> = effects.collect();
                    return self.fork_child(place, memory, rest, schedule);
                }
                Effect::Sleep { micros } => {
                    let rest: VecDeque<Effect> = effects.collect();
                    return self.block_process(place, Span::from_micros(micros), rest, schedule);
                }
                Effect::ConfigRewritten(settings) => self.hosts[place].settings = rewritten(&settings),
                Effect::Child { child, work } => self.child_works(place, child, work, schedule),
                Effect::Load { load, work, old_keys } => {
                    self.load_data(place, load, work, old_keys, schedule);
                }
                Effect::Exit(_) => return self.end_process(place, schedule),
            }
        }
        self.send_gathered_replies(schedule);
    }

    #[inline(always)]
    pub(crate) fn transmit(
        &mut self,
        conn: ConnId,
        end: End,
        payload: Payload,
        schedule: &mut Schedule<WorldEvent>,
    ) -> Sent {
        let (bytes, class) = (payload.len(), payload.class());
        let packet = self.packet(conn, end, &payload, schedule.now());
        let sent = self.network.send(conn, end, bytes, class, payload, schedule);
        if let Some(packet) = packet {
            self.note_packet(packet, sent);
        }
        sent
    }

    fn send_on_link(
        &mut self,
        place: usize,
        link: LinkId,
        message: Arc<Message>,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        let message = if self.scenario.wire == Wire::Fast { message } else { self.checked(message) };
        self.journal.messages += 1;
        let process = self.process_of(place);
        let leaves_early = process.turns.write_to_links_early();
        let socket = match process.turns.are_over() {
            true => process.sockets.write_in(link, process.turns.number()),
            false => process.sockets.link(link),
        };
        let Some((conn, end)) = socket else { return };
        if matches!(message.body, Body::AuthAck) {
            let epoch = message.header.current_epoch;
            if leaves_early {
                self.record(Some(Place(place as u32)), Event::VoteUnsaved { epoch }, schedule);
            }
            self.record(Some(Place(place as u32)), Event::VoteSent { epoch }, schedule);
        }
        if self.network.is_open(conn, end) {
            self.transmit(conn, end, Payload::Bus(message), schedule);
        } else if self.process_of(place).connecting.contains(&link) {
            self.process_of(place).unsent.push((link, Payload::Bus(message)));
        }
    }

    /// With `"wire": "checked"`, encodes and decodes the message, and compares.
    #[inline(never)]
    fn checked(&mut self, message: Arc<Message>) -> Arc<Message> {
        let bytes = rcsim_protocol::bus::codec::encode(&message, &self.registry);
        let decoded = rcsim_protocol::bus::codec::decode(&bytes, &mut self.registry);
        let decoded = decoded.unwrap_or_else(|error| {
            panic!("a node sent a message that cannot be decoded: {error}: {message:?}")
        });
        assert_eq!(*message, decoded, "the codec changed a message");
        Arc::new(decoded)
    }

    /// The link is established: sends the messages that waited for it (LK-4).
    fn send_buffered(&mut self, place: usize, link: LinkId, schedule: &mut Schedule<WorldEvent>) {
        let process = self.process_of(place);
        process.connecting.remove(&link);
        let Some((conn, end)) = process.sockets.link(link) else { return };
        let (mine, others) = std::mem::take(&mut process.unsent).into_iter().partition(|(to, _)| *to == link);
        process.unsent = others;
        let mine: Vec<(LinkId, Payload)> = mine;
        for (_, payload) in mine {
            self.transmit(conn, end, payload, schedule);
        }
    }

    fn open_link(&mut self, place: usize, link: LinkId, to: SocketAddr, schedule: &mut Schedule<WorldEvent>) {
        // There is no host at this address: the node closes the link after its timeout (CR-6.2).
        let Some((target, port)) = self.destination_of_node(place, to) else { return };
        let conn = self.network.connect(self.hosts[place].ix, target, port, schedule);
        let process = self.process_of(place);
        process.sockets.set_link(link, conn, End::Opener);
        process.connecting.insert(link);
        self.network.set_label(conn, End::Opener, SocketUse::Link(link).label());
    }

    fn close_link(&mut self, place: usize, link: LinkId, schedule: &mut Schedule<WorldEvent>) {
        let process = self.process_of(place);
        process.forget_unsent(link);
        if let Some((conn, end)) = process.sockets.remove_link(link) {
            self.network.close(conn, end, schedule);
        }
    }

    fn answer(
        &mut self,
        place: usize,
        client: ConnectionId,
        output: ClientOutput,
        schedule: &mut Schedule<WorldEvent>,
    ) {
        if let ClientOutput::Reply(reply) = &output
            && self.take_reply(place, client, reply)
        {
            return;
        }
        let process = self.process_of(place);
        let Some(&conn) = process.sockets.clients.get(&client) else { return };
        let payload = match output {
            ClientOutput::Reply(reply) => return self.send_reply(conn, reply, schedule),
            ClientOutput::Feed(feed) => Payload::Feed(feed),
            ClientOutput::TellWhenWritable => return self.ask_socket(place, client, schedule),
            ClientOutput::Close => {
                process.sockets.clients.remove(&client);
                return self.network.close(conn, End::Acceptor, schedule);
            }
        };
        self.transmit(conn, End::Acceptor, payload, schedule);
    }

    fn open_master(&mut self, place: usize, to: SocketAddr, schedule: &mut Schedule<WorldEvent>) {
        let Some((target, port)) = self.destination_of_node(place, to) else { return };
        let conn = self.network.connect(self.hosts[place].ix, target, port, schedule);
        let before = self.process_of(place).sockets.master.replace(conn);
        assert!(
            before.is_none(),
            "the node at place {place} has to close its connection to a master before it opens one"
        );
        self.network.set_label(conn, End::Opener, SocketUse::Master.label());
    }

    fn close_master(&mut self, place: usize, schedule: &mut Schedule<WorldEvent>) {
        if let Some(conn) = self.process_of(place).sockets.master.take() {
            self.network.close(conn, End::Opener, schedule);
        }
    }
}

/// The settings that the next process reads from the redis.conf that CONFIG REWRITE wrote (CF-38).
fn rewritten(settings: &Settings) -> Settings {
    let read = file::read(&file::text_of(settings));
    read.unwrap_or_else(|(line, error)| panic!("line {line} of a rewritten redis.conf is refused: {error}"))
}

/// The port of the client's end of a connection. The next connection in the same slot gets another one, as on Linux.
pub(crate) fn ephemeral_port(conn: ConnId) -> u16 {
    32_768 + (conn.place().wrapping_add(conn.generation().wrapping_mul(7_919)) % 28_000) as u16
}
