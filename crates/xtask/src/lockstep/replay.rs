//! Gives the model the inputs of a real process, turn by turn, and compares what both do.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use rcsim_binary::SocketId;
use rcsim_node::standalone::{Standalone, Step};
use rcsim_node::{BusInput, Context, DiskStep, Effect, Effects, LinkId};
use rcsim_protocol::bus::{Message, codec};
use rcsim_protocol::settings::Release;
use rcsim_protocol::settings::file::{ConfigReader, lines};
use rcsim_protocol::{Behaviour, Command, NodeIx, Registry, Reply, Settings};

use super::choices::{Choices, CronGuess, PacketChoices};
use super::transcript::{ClientCommand, Event, Save, State, Transcript, Turn};
use super::{Outcome, Stop, text};

/// The beginnings of errors with which a server refuses a command before the cluster protocol sees it.
const EARLY_REFUSALS: [&str; 10] = [
    "ERR wrong number of arguments",
    "ERR unknown subcommand",
    "ERR unknown command",
    "NOAUTH",
    "NOPERM",
    "LOADING",
    "BUSY",
    "MASTERDOWN",
    "NOREPLICAS",
    "READONLY",
];
/// The subcommands of atomic slot migration, which is no part of the protocol that runs alone.
const SLOT_MIGRATION: [&str; 6] =
    ["syncslots", "migrateslots", "cancelslotmigrations", "getslotmigrations", "migration", "flushslot"];
/// The period of the cluster cron, in ms.
const CRON_MS: i64 = 100;

/// Compares the model of `behaviour` with one process of a server of this release, up to their first difference.
pub(super) fn compare(transcript: &Transcript, behaviour: Behaviour, release: Release) -> Outcome {
    let mut outcome = Outcome { host_name: transcript.host_name.clone(), ..Outcome::default() };
    if transcript.turns.is_empty() {
        return outcome;
    }
    let (mut registry, mut choices, mut sent) = (Registry::new(), PacketChoices::default(), BTreeMap::new());
    for (socket, packets) in &transcript.sent {
        let decode = |bytes| codec::decode(bytes, &mut registry).ok();
        let messages: Vec<_> = packets.iter().map(|packet| &*packet.bytes).map(decode).collect();
        for (packet, message) in packets.iter().zip(messages.iter().flatten()) {
            choices.add(*socket, packet.turn, message, &registry);
        }
        sent.insert(*socket, messages);
    }
    let server = Server { transcript, sent, behaviour, release };
    let mut replay = Replay::new(&server, &choices, registry);
    for (index, turn) in transcript.turns.iter().enumerate() {
        if let Err(stop) = replay.take_turn_with_any_guess(index) {
            outcome.at_ms = turn.times_ms[0] - transcript.turns[0].times_ms[0];
            outcome.stop = Some(stop.with_context(|| replay.describe(index)));
            break;
        }
        outcome.turns += 1;
    }
    (outcome.packets, outcome.replies, outcome.saves) = replay.counts;
    outcome
}

/// The real side.
struct Server<'a> {
    transcript: &'a Transcript,
    /// The packets of the transcript; `None` for one that rcsim cannot read.
    sent: BTreeMap<SocketId, Vec<Option<Message>>>,
    behaviour: Behaviour,
    release: Release,
}

/// A bus link that both sides have.
#[derive(Clone, Debug)]
struct Link {
    id: LinkId,
    /// The numbers of packets, and of heartbeats among them, that the model has queued on it.
    packets: usize,
    heartbeats: usize,
    /// The first turn in which the model has queued a packet that the server never wrote.
    unwritten_since: Option<usize>,
    is_connected: bool,
}

/// The model, between two turns of the server.
#[derive(Clone)]
struct Replay<'a> {
    server: &'a Server<'a>,
    /// `None` before the first turn.
    model: Option<Standalone>,
    settings: Settings,
    registry: Registry,
    choices: Choices<'a>,
    links: BTreeMap<SocketId, Link>,
    /// The server's latest state.
    state: Option<&'a State>,
    has_loaded: bool,
    last_cron_ms: i64,
    /// Whether the server cron is loading a snapshot, and will run the cluster cron afterwards.
    has_interrupted_cron: bool,
    /// The commands that were read and that wait, each with the turn that answers it.
    waiting: Vec<(usize, &'a ClientCommand)>,
    /// The server's connects and closes of this turn that the model has not made yet.
    connects: Vec<(SocketId, SocketAddr)>,
    closes: Vec<SocketId>,
    /// The model's writes of nodes.conf in this turn.
    saves: Vec<Save>,
    /// The model's events of this turn.
    events: Vec<rcsim_observe::Event>,
    /// The numbers of compared packets, replies and saves.
    counts: (u64, u64, u64),
}

impl<'a> Replay<'a> {
    fn new(server: &'a Server<'a>, packets: &'a PacketChoices, registry: Registry) -> Replay<'a> {
        let mut settings = Settings::of_release(server.release);
        let mut reader = ConfigReader::default();
        for line in lines(&server.transcript.configuration) {
            // The server has started, so a line that rcsim refuses is no line about the cluster.
            _ = reader.split(line.text).and_then(|words| reader.take(&words, &mut settings));
        }
        Replay {
            server,
            model: None,
            settings,
            registry,
            choices: Choices::new(server.transcript, packets),
            links: BTreeMap::new(),
            state: None,
            has_loaded: false,
            last_cron_ms: 0,
            has_interrupted_cron: false,
            waiting: Vec::new(),
            connects: Vec::new(),
            closes: Vec::new(),
            saves: Vec::new(),
            events: Vec::new(),
            counts: (0, 0, 0),
        }
    }

    /// Takes a turn with the first guess about its cron that gives the server's result.
    fn take_turn_with_any_guess(&mut self, index: usize) -> Result<(), Stop> {
        let guesses = CronGuess::all(&self.server.transcript.turns[index], self.has_interrupted_cron);
        if guesses.len() > 1 {
            for guess in &guesses {
                let mut attempt = self.clone();
                if attempt.take_turn(index, *guess).is_ok() {
                    *self = attempt;
                    return Ok(());
                }
            }
        }
        self.take_turn(index, guesses[0])
    }

    fn take_turn(
        &mut self,
        index: usize,
        CronGuess { at_ms: cron_ms, pinged }: CronGuess,
    ) -> Result<(), Stop> {
        let turn = &self.server.transcript.turns[index];
        let was_loading = self.state.is_none_or(|state| state.is_loading);
        let is_loading = turn.state.as_ref().is_some_and(|state| state.is_loading);
        self.begin_turn(index)?;
        let mut now_ms = turn.times_ms[0];
        for (at_ms, event) in &turn.events {
            now_ms = *at_ms;
            self.take_event(event, index, now_ms)?;
        }
        // Only the server reads the snapshot, so the model gets the open slots that the server has afterwards.
        if let Some(state) =
            turn.state.as_ref().filter(|_| turn.log.contains("Loading RDB produced by") || was_loading)
        {
            self.step(now_ms, Step::SnapshotSlots(&open_slots_of(state)))?;
        }
        let has_tick = turn.tick_ms().is_some();
        self.has_interrupted_cron |= has_tick && is_loading && !was_loading;
        if !is_loading {
            // While it loads, a server reads its memory use without running its cron. The cron is then overdue.
            let is_due = !was_loading || (cron_ms - self.last_cron_ms).abs() >= CRON_MS;
            if !std::mem::replace(&mut self.has_loaded, true) {
                now_ms = *turn.times_ms.last().unwrap_or(&now_ms);
                self.step(now_ms, Step::Loaded)?;
            } else if std::mem::take(&mut self.has_interrupted_cron) || (is_due && has_tick) {
                (now_ms, self.last_cron_ms) = (cron_ms, cron_ms);
                self.choices.pinged = pinged.map(|id| self.registry.node(id));
                self.step(cron_ms, Step::Cron)?;
            }
            let next_save_ms = turn.saves.get(self.saves.len()).map(|save| save.at_ms);
            now_ms = next_save_ms.unwrap_or(now_ms);
            self.step(now_ms, Step::BeforeSleep)?;
            let answered: Vec<_> = self.waiting.extract_if(.., |(turn, _)| *turn <= index).collect();
            answered.into_iter().try_for_each(|(_, command)| self.run_command(command, now_ms))?;
        }
        self.compare_turn(turn, index)
    }

    /// Gives the model the facts and choices that the turn shows.
    fn begin_turn(&mut self, index: usize) -> Result<(), Stop> {
        let turn = &self.server.transcript.turns[index];
        (self.connects, self.closes) = (turn.connects.clone(), turn.closes.clone());
        self.saves.clear();
        self.events.clear();
        self.choices.turn = index;
        if !turn.resolved.is_empty() {
            let mut names = self.registry.host_names().clone();
            for (name, ip) in &turn.resolved {
                names.remove(name);
                names.extend(ip.map(|ip| (name.clone(), ip)));
            }
            self.registry.set_host_names(names);
        }
        if self.model.is_none() {
            self.boot(self.server.transcript.booted_ms)?;
        }
        let Some(after) = &turn.state else { return Ok(()) };
        let ids = after.rows().filter_map(|row| row[0].parse().ok());
        self.choices.order = ids.map(|id| self.registry.node(id)).collect();
        let model = self.model.as_mut().expect("the model has booted");
        let new = after.rows().zip(&self.choices.order).filter(|(_, node)| !model.knows(**node));
        let address = |row: &[&str]| row[1].split(',').next().unwrap_or_default().to_owned();
        self.choices.handshakes = new.map(|(row, node)| (address(&row), self.registry.id(*node))).collect();
        self.choices.bus_addresses = bus_addresses(turn, after, &self.choices.order);
        // The protocol acts on the replication state before it changes the master.
        let facts = self.state.filter(|before| before.master != after.master).unwrap_or(after);
        model.set_replication(facts.offset, facts.master_silence_s);
        after.key_counts.iter().for_each(|counts| model.set_key_counts(counts));
        self.state = Some(after);
        self.act(turn.times_ms[0], Standalone::reorder_table)
    }

    fn boot(&mut self, now_ms: i64) -> Result<(), Stop> {
        let (mut effects, server) = (Effects::new(), self.server);
        let cx = &mut Context {
            now_ms,
            registry: &mut self.registry,
            chance: &mut self.choices,
            effects: &mut effects,
        };
        let model = Standalone::boot(
            self.settings.clone(),
            server.behaviour,
            Some(&server.transcript.nodes_conf),
            cx,
        );
        self.model =
            Some(model.map_err(|error| Stop::differs("start", format!("only the model refuses: {error}")))?);
        effects.drain().try_for_each(|effect| self.apply(effect))
    }

    fn take_event(&mut self, event: &'a Event, index: usize, now_ms: i64) -> Result<(), Stop> {
        let model = self.model.as_mut().expect("the model has booted");
        let (socket, input) = match *event {
            Event::Accepted { socket, remote, local } => {
                let id = model.accept_link(remote, local, now_ms);
                self.add_link(socket, id, true);
                return Ok(());
            }
            Event::Connected { socket, local } => (socket, BusInput::Connected { local }),
            Event::Lost(socket) => (socket, BusInput::Closed),
            Event::Packet(socket, ref bytes) => match codec::decode(bytes, &mut self.registry) {
                Ok(message) => (socket, BusInput::Received(Arc::new(message))),
                Err(error) => {
                    return Err(Stop::differs("packets", format!("the model cannot read one: {error}")));
                }
            },
            Event::Command(command) => return self.read_command(command, index, now_ms),
            Event::MasterCommand(ref command) => {
                refuse_slot_migration(command)?;
                return self.step(now_ms, Step::MasterCommand(command));
            }
            Event::OtherCommand => return Ok(model.set_cached_ms(now_ms)),
            Event::MemoryRead => return Ok(()),
        };
        let Some(link) = self.links.get_mut(&socket) else {
            return Err(Stop::differs("links", format!("only the server still has {socket:?}")));
        };
        let id = link.id;
        link.is_connected = true;
        if matches!(input, BusInput::Closed) {
            self.links.remove(&socket);
            self.closes.retain(|closed| *closed != socket);
        }
        self.step(now_ms, Step::Bus(id, input))
    }

    /// A command that may be replicated can wait for replicas or for the end of a pause. It then runs when it is answered.
    fn read_command(&mut self, command: usize, index: usize, now_ms: i64) -> Result<(), Stop> {
        let recorded @ ClientCommand { command, reply } = &self.server.transcript.commands[command];
        let may_wait = command.is(0, "publish")
            || command.is(0, "spublish")
            || (command.is(1, "setslot")
                && self.server.behaviour.has(rcsim_protocol::Change::SetslotReplicatesFirst));
        match reply {
            Some((answered, _)) if may_wait && *answered > index => self.waiting.push((*answered, recorded)),
            None if may_wait && self.server.transcript.turns[index].saves.is_empty() => {}
            _ => self.run_command(recorded, now_ms)?,
        }
        Ok(())
    }

    fn run_command(
        &mut self,
        ClientCommand { command, reply }: &ClientCommand,
        now_ms: i64,
    ) -> Result<(), Stop> {
        let reply = reply.as_ref().map(|(_, reply)| reply);
        match reply {
            Some(Reply::Error(text))
                if !command.is(0, "cluster") || EARLY_REFUSALS.iter().any(|it| text.starts_with(it)) =>
            {
                return Ok(());
            }
            Some(Reply::Simple(text)) if text == "QUEUED" => {
                return Err(Stop::NotCompared("a transaction with a command for the cluster"));
            }
            None if command.len() < 2 => return Ok(()),
            _ => refuse_slot_migration(command)?,
        }
        if command.is(0, "config") && command.is(1, "set") {
            let words: Vec<_> = command.words().skip(2).map(String::from_utf8_lossy).collect();
            words.as_chunks::<2>().0.iter().for_each(|[name, value]| _ = self.settings.set(name, value));
            let settings = self.settings.clone();
            return self.step(now_ms, Step::Settings(&settings));
        }
        let own_reply = self.act(now_ms, |model, cx| model.run_command(command, cx))?;
        // The disk decides the reply to SAVECONFIG.
        let reply = reply.filter(|_| !command.is(1, "saveconfig"));
        let lines = |reply: Option<&Reply>| text::reply_lines(command, reply?);
        let (Some(model), Some(server)) = (lines(own_reply.as_ref()), lines(reply)) else { return Ok(()) };
        self.counts.1 += 1;
        self.compare_lines("reply", || format!("to {command}"), model, server)
    }

    fn step(&mut self, now_ms: i64, step: Step<'_>) -> Result<(), Stop> {
        self.act(now_ms, |model, cx| model.take(step, cx))
    }

    /// Calls the model, and compares its effects with those of the server.
    fn act<T>(
        &mut self,
        now_ms: i64,
        act: impl FnOnce(&mut Standalone, &mut Context<'_>) -> T,
    ) -> Result<T, Stop> {
        let (model, mut effects) = (self.model.as_mut().expect("the model has booted"), Effects::new());
        let cx = &mut Context {
            now_ms,
            registry: &mut self.registry,
            chance: &mut self.choices,
            effects: &mut effects,
        };
        let result = act(model, cx);
        let exit = model.exit_cause();
        effects.drain().try_for_each(|effect| self.apply(effect))?;
        match (self.choices.impossible.take(), exit) {
            (Some(text), _) => Err(Stop::differs("election", text)),
            (_, Some(why)) => Err(Stop::differs("exit", format!("only the model ends: {why:?}"))),
            _ => Ok(result),
        }
    }

    fn apply(&mut self, effect: Effect) -> Result<(), Stop> {
        let socket_of = |id| self.links.iter().find(|(_, link)| link.id == id).map(|(socket, _)| *socket);
        match effect {
            Effect::Connect(id, to) => {
                let position = self.connects.iter().position(|(_, address)| *address == to);
                let position = position
                    .ok_or_else(|| Stop::differs("links", format!("only the model connects to {to}")))?;
                let (socket, _) = self.connects.remove(position);
                self.add_link(socket, id, false);
            }
            Effect::Close(id) => {
                let socket = socket_of(id).expect("each link of the model has a socket");
                self.links.remove(&socket);
                let position = self.closes.iter().position(|closed| *closed == socket);
                self.closes
                    .remove(position.ok_or_else(|| {
                        Stop::differs("links", format!("only the model closes {socket:?}"))
                    })?);
            }
            Effect::Send(id, message) => {
                self.compare_packet(socket_of(id).expect("each link of the model has a socket"), &message)?;
            }
            Effect::Disk(request) => self.saves.push(save_of(&request.steps)),
            Effect::Event(event) => self.events.push(event),
            _ => {}
        }
        Ok(())
    }

    fn add_link(&mut self, socket: SocketId, id: LinkId, is_connected: bool) {
        self.links
            .insert(socket, Link { id, packets: 0, heartbeats: 0, unwritten_since: None, is_connected });
        self.choices.heartbeats.retain(|other, _| other.slot != id.slot);
        self.choices.heartbeats.insert(id, (socket, 0));
    }

    /// Compares a packet that the model queues with the packet that the server has written in its place.
    fn compare_packet(&mut self, socket: SocketId, message: &Message) -> Result<(), Stop> {
        let link = self.links.get_mut(&socket).expect("the link exists");
        let written = self.server.sent.get(&socket).and_then(|messages| messages.get(link.packets));
        link.packets += 1;
        link.heartbeats += usize::from(message.heartbeat().is_some());
        // A heartbeat of a node that knows no third node picks no gossip, and must count all the same.
        self.choices.heartbeats.insert(link.id, (socket, link.heartbeats));
        let Some(written) = written else {
            link.unwritten_since.get_or_insert(self.choices.turn);
            return Ok(());
        };
        let written =
            written.as_ref().ok_or_else(|| Stop::differs("packets", "the model cannot read one".into()))?;
        self.counts.0 += 1;
        let with_offset =
            rcsim_protocol::bus::Header { offset: written.header.offset, ..message.header.clone() };
        if with_offset == written.header && message.body == written.body {
            return Ok(());
        }
        let [model, server] = [message, written].map(|message| text::packet_lines(message, &self.registry));
        self.compare_lines("packet", || format!("{} on {socket:?}", message.kind()), model, server)
    }

    fn compare_turn(&mut self, turn: &Turn, index: usize) -> Result<(), Stop> {
        if let Some(state) = &turn.state {
            self.compare_state(state)?;
        }
        self.compare_saves(turn)?;
        if let Some((_, to)) = self.connects.first() {
            return Err(Stop::differs("links", format!("only the server connects to {to}")));
        }
        if let Some(socket) = self.closes.iter().find(|socket| self.links.contains_key(socket)) {
            return Err(Stop::differs("links", format!("only the server closes {socket:?}")));
        }
        for (socket, link) in &mut self.links {
            let next = self.server.transcript.sent.get(socket).and_then(|packets| packets.get(link.packets));
            if next.is_some_and(|packet| packet.turn <= index) {
                let kind = self.server.sent[socket][link.packets].as_ref().map(Message::kind);
                return Err(Stop::differs(
                    "packets",
                    format!("only the server sends {kind:?} on {socket:?}"),
                ));
            }
            // A server writes a queued packet in the first turn after the link has come up.
            match &mut link.unwritten_since {
                Some(since) if !link.is_connected => *since = index + 1,
                Some(since) if *since + 1 < index => {
                    return Err(Stop::differs("packets", format!("only the model sends one on {socket:?}")));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn compare_state(&self, state: &State) -> Result<(), Stop> {
        let model = self.model.as_ref().expect("the model has booted");
        let table = state.table.lines().map(str::to_owned).collect();
        self.compare_lines("node table", String::new, model.node_lines(&self.registry), table)?;
        let resolve = |host: &str| host.parse::<IpAddr>().ok().or(self.registry.ip_of_name(host));
        let master =
            state.master.as_ref().and_then(|(host, port)| Some(SocketAddr::new(resolve(host)?, *port)));
        if model.master_address() == master {
            return Ok(());
        }
        let text =
            format!("the model replicates {:?}, the server {:?}", model.master_address(), state.master);
        Err(Stop::differs("replication", text))
    }

    fn compare_saves(&mut self, turn: &Turn) -> Result<(), Stop> {
        let describe = |saves: &[Save]| {
            let kinds: Vec<_> = saves
                .iter()
                .map(|save| if save.is_synced { "with fsync" } else { "without fsync" })
                .collect();
            format!("[{}]", kinds.join(", "))
        };
        if !self.saves.iter().map(|save| save.is_synced).eq(turn.saves.iter().map(|save| save.is_synced)) {
            let text =
                format!("the model saves {}, the server {}", describe(&self.saves), describe(&turn.saves));
            return Err(Stop::differs("nodes.conf", text));
        }
        self.counts.2 += self.saves.len() as u64;
        self.saves.iter().zip(&turn.saves).try_for_each(|(model, server)| {
            let [model, server] = [model, server].map(|save| save.text.lines().map(str::to_owned).collect());
            self.compare_lines("nodes.conf", String::new, model, server)
        })
    }

    fn compare_lines(
        &self,
        subject: &'static str,
        title: impl FnOnce() -> String,
        model: Vec<String>,
        server: Vec<String>,
    ) -> Result<(), Stop> {
        text::difference(model, server, &self.registry)
            .map_or(Ok(()), |lines| Err(Stop::differs(subject, title() + &lines)))
    }

    /// The inputs of a turn, the model's events, and the server's log and table.
    fn describe(&self, index: usize) -> String {
        let (earlier, turn) = (&self.server.transcript.turns[..index], &self.server.transcript.turns[index]);
        let mut earlier_log: Vec<&str> =
            earlier.iter().rev().flat_map(|turn| turn.log.lines().rev()).take(8).collect();
        earlier_log.reverse();
        let mut registry = self.registry.clone();
        let mut text = format!("the turn, at {:?} ms:", turn.times_ms);
        for (_, event) in &turn.events {
            text += &match event {
                Event::Packet(socket, bytes) => {
                    let lines = codec::decode(bytes, &mut registry)
                        .map(|message| text::packet_lines(&message, &registry));
                    format!("\n  on {socket:?}: {}", lines.unwrap_or_default().join("; "))
                }
                Event::Command(index) => format!("\n  {}", self.server.transcript.commands[*index].command),
                Event::MasterCommand(command) => format!("\n  from the master: {command}"),
                Event::MemoryRead => "\n  cron".to_owned(),
                Event::OtherCommand => continue,
                other => format!("\n  {other:?}"),
            };
        }
        let list = |title: &str, lines: &str| {
            format!("\n{title}:") + &lines.lines().map(|line| format!("\n  {line}")).collect::<String>()
        };
        let events: String = self.events.iter().map(|event| format!("{event:?}\n")).collect();
        let table = turn.state.as_ref().map_or("", |state| &state.table);
        text + &list("the model's events", &events)
            + &list("the server's log", &turn.log)
            + &list("the server's table", table)
            + &list("its log before", &earlier_log.join("\n"))
    }
}

/// The bus address of each node whose address is known.
fn bus_addresses(turn: &Turn, state: &State, order: &[NodeIx]) -> Vec<(NodeIx, SocketAddr)> {
    let address = |(row, node): (Vec<&str>, &NodeIx)| {
        let (host, ports) = row[1].split(',').next()?.rsplit_once(':')?;
        let resolved = turn.resolved.iter().find(|(name, _)| name == host).and_then(|(_, ip)| *ip);
        Some((
            *node,
            SocketAddr::new(host.parse().ok().or(resolved)?, ports.split_once('@')?.1.parse().ok()?),
        ))
    };
    state.rows().zip(order).filter(|_| !turn.connects.is_empty()).filter_map(address).collect()
}

/// The open slots in a server's own line, as a snapshot lists them (DV-104).
fn open_slots_of(state: &State) -> String {
    let marks = state.rows().flatten().filter_map(|word| word.strip_prefix('[')?.strip_suffix(']'));
    marks.map(|mark| mark.replace('-', "") + ",").collect()
}

fn refuse_slot_migration(command: &Command) -> Result<(), Stop> {
    let is_migration = command.is(0, "cluster") && SLOT_MIGRATION.iter().any(|name| command.is(1, name));
    if is_migration { Err(Stop::NotCompared("an atomic slot migration")) } else { Ok(()) }
}

/// The write of nodes.conf that these steps of the model make.
fn save_of(steps: &[DiskStep]) -> Save {
    let content = steps.iter().find_map(|step| match step {
        DiskStep::WriteOver { content: bytes, .. } | DiskStep::Append { bytes, .. } => Some(bytes),
        _ => None,
    });
    let text = String::from_utf8_lossy(content.map_or(&[], |bytes| bytes)).into_owned();
    Save { at_ms: 0, text, is_synced: steps.iter().any(|step| matches!(step, DiskStep::Fsync { .. })) }
}
