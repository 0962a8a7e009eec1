//! Gives the model the inputs of a real process, turn by turn, and compares what both do.

mod commands;
mod comparison;
mod description;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use rcsim_node::standalone::{Standalone, Step};
use rcsim_node::{BusInput, Context, Effects, LinkId};
use rcsim_process_api::SocketId;
use rcsim_protocol::bus::{Message, codec};
use rcsim_protocol::settings::Release;
use rcsim_protocol::settings::file::{ConfigReader, lines};
use rcsim_protocol::{Behaviour, NodeIx, Registry, Settings};

use super::choices::{Choices, CronGuess, PacketChoices};
use super::transcript::{ClientCommand, Event, Save, State, Transcript, Turn};
use super::{Counts, ProcessComparison, Stop};

/// The period of the cluster cron, in ms.
const CRON_MS: i64 = 100;
/// A process is replayed with at most this many orders of its simultaneous handshakes: enough for five of them.
const MOST_HANDSHAKE_ORDERS: usize = 120;

/// Compares the model of `behaviour` with one process of a server of this release, up to their first difference.
pub(super) fn compare(transcript: &Transcript, behaviour: Behaviour, release: Release) -> ProcessComparison {
    if transcript.turns.is_empty() {
        return ProcessComparison { host_name: transcript.host_name.clone(), ..ProcessComparison::default() };
    }
    let mut registry = Registry::new();
    let mut choices = PacketChoices::default();
    let mut sent = BTreeMap::new();
    for (socket, packets) in &transcript.sent {
        let decode = |bytes| codec::decode(bytes, &mut registry).ok();
        let messages: Vec<_> = packets.iter().map(|packet| &*packet.bytes).map(decode).collect();
        messages.iter().flatten().for_each(|message| choices.add(*socket, message, &registry));
        sent.insert(*socket, messages);
    }
    let server = Server { transcript, sent, behaviour, release };
    let replay_with = |handshake_order| {
        let choices = Choices::new(transcript, &choices, handshake_order);
        Replay::new(&server, choices, registry.clone()).take_all_turns()
    };
    let differs = |outcome: &ProcessComparison| matches!(outcome.stop, Some(Stop::Differs { .. }));
    let (first, handshake_orders) = replay_with(0);
    if !differs(&first) {
        return first;
    }
    let mut others = (1..handshake_orders.min(MOST_HANDSHAKE_ORDERS)).map(|order| replay_with(order).0);
    others.find(|outcome| !differs(outcome)).unwrap_or(first)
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
    counts: Counts,
}

impl<'a> Replay<'a> {
    fn new(server: &'a Server<'a>, choices: Choices<'a>, registry: Registry) -> Replay<'a> {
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
            choices,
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
            counts: Counts::default(),
        }
    }

    /// Takes the turns up to the first difference. Also returns how many orders of handshakes fit these turns.
    fn take_all_turns(mut self) -> (ProcessComparison, usize) {
        let transcript = self.server.transcript;
        let mut outcome =
            ProcessComparison { host_name: transcript.host_name.clone(), ..ProcessComparison::default() };
        for (index, turn) in transcript.turns.iter().enumerate() {
            if let Err(stop) = self.take_turn_with_any_guess(index) {
                outcome.at_ms = turn.times_ms[0] - transcript.turns[0].times_ms[0];
                outcome.stop = Some(stop.with_context(|| self.describe(index)));
                break;
            }
            self.counts.turns += 1;
        }
        (ProcessComparison { counts: self.counts, ..outcome }, self.choices.handshake_orders)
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
        if let Some(state) = turn.state.as_ref()
            && (turn.log.contains("Loading RDB produced by") || was_loading)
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
            // Commands that waited for replicas run newest first, and those that waited for a pause oldest first.
            let (acknowledged, paused): (Vec<_>, Vec<_>) = answered
                .into_iter()
                .partition(|(_, waiting)| waiting.command.is(1, "setslot") && self.has_replicas());
            for (_, command) in paused.into_iter().chain(acknowledged.into_iter().rev()) {
                self.run_command(command, now_ms)?;
            }
        }
        self.compare_turn(turn, index)
    }

    /// Whether the server's table has a replica of the server.
    fn has_replicas(&self) -> bool {
        let rows = || self.state.into_iter().flat_map(State::rows);
        rows().find(|row| row[2].contains("myself")).is_some_and(|me| rows().any(|row| row[3] == me[0]))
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
        let mut effects = Effects::new();
        let server = self.server;
        let cx = &mut Context::new(now_ms, &mut self.registry, &mut self.choices, &mut effects);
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
                commands::refuse_slot_migration(command)?;
                return self.step(now_ms, Step::MasterCommand(command));
            }
            Event::OtherCommand => {
                model.set_cached_ms(now_ms);
                return Ok(());
            }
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

    fn step(&mut self, now_ms: i64, step: Step<'_>) -> Result<(), Stop> {
        self.act(now_ms, |model, cx| model.take(step, cx))
    }

    /// Calls the model, and compares its effects with those of the server.
    fn act<T>(
        &mut self,
        now_ms: i64,
        act: impl FnOnce(&mut Standalone, &mut Context<'_>) -> T,
    ) -> Result<T, Stop> {
        let model = self.model.as_mut().expect("the model has booted");
        let mut effects = Effects::new();
        let cx = &mut Context::new(now_ms, &mut self.registry, &mut self.choices, &mut effects);
        let result = act(model, cx);
        let exit = model.exit_cause();
        effects.drain().try_for_each(|effect| self.apply(effect))?;
        match (self.choices.impossible.take(), exit) {
            (Some(text), _) => Err(Stop::differs("election", text)),
            (_, Some(why)) => Err(Stop::differs("exit", format!("only the model ends: {why:?}"))),
            _ => Ok(result),
        }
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
    if turn.connects.is_empty() {
        return Default::default();
    }
    state.rows().zip(order).filter_map(address).collect()
}

/// The open slots in a server's own line, as a snapshot lists them (DV-104).
fn open_slots_of(state: &State) -> String {
    let marks = state.rows().flatten().filter_map(|word| word.strip_prefix('[')?.strip_suffix(']'));
    marks.map(|mark| mark.replace('-', "") + ",").collect()
}
