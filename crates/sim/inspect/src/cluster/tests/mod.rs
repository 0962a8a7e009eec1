//! Runs the inspector on a fake process whose outputs and node table each test writes.

mod elections;
mod failures;
mod membership;
mod process;
mod slots;

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use rcsim_observe::{Event, EventKind, NodeView, Observable};
use rcsim_process_api::{
    BinaryError, BinaryProcess, Clock, FileAnswer, FileId, FileRequest, Input, OpenMode, Output, Query,
    RequestId, SocketId, Task, Wait,
};
use rcsim_protocol::bus::codec::encode;
use rcsim_protocol::bus::{Body, GossipEntry, Header, Heartbeat, Message};
use rcsim_protocol::{
    AddressIx, Card, Epoch, NodeFlags, NodeId, NodeIx, Registry, Settings, Slot, SlotSet, Version,
};

use crate::{CommandKeys, InspectedServer, Start, Step};

const A: NodeIx = NodeIx(0);
const B: NodeIx = NodeIx(1);
const C: NodeIx = NodeIx(2);
const D: NodeIx = NodeIx(3);
const E: NodeIx = NodeIx(4);
const F: NodeIx = NodeIx(5);

/// Three masters, and D as a replica of A. Each line is: node, flags, master, config epoch, slots.
const CLUSTER: [&str; 4] =
    ["A master - 1 0-99", "B master - 2 100-199", "C master - 3 200-16383", "D slave A 1"];
const TIMEOUT_MS: u64 = 1000;

#[derive(Debug, Default)]
struct Script {
    outputs: Vec<Output>,
    table: Option<String>,
    is_blocked: bool,
    query_count: u32,
}

#[derive(Clone, Debug, Default)]
struct FakeProcess(Arc<Mutex<Script>>);

impl FakeProcess {
    fn script(&self) -> MutexGuard<'_, Script> {
        self.0.lock().expect("no test panics while it holds the lock")
    }
}

impl BinaryProcess for FakeProcess {
    fn push(&mut self, _: Input) {}

    fn run(&mut self, _: Clock, outputs: &mut Vec<Output>) -> Result<Wait, BinaryError> {
        let mut script = self.script();
        outputs.append(&mut script.outputs);
        Ok(Wait { until_ns: None, is_polling: !std::mem::take(&mut script.is_blocked) })
    }

    fn query(&self, query: Query<'_>) -> Option<Vec<u8>> {
        let mut script = self.script();
        matches!(query, Query::NodeTable | Query::NodeFlags).then(|| script.query_count += 1)?;
        script.table.clone().map(String::into_bytes)
    }

    fn unread_bytes(&self, _: SocketId) -> u64 {
        0
    }

    fn replay(&self) -> Box<dyn BinaryProcess> {
        Box::new(self.clone())
    }

    fn real_process_id(&self) -> u32 {
        0
    }
}

struct Bench {
    process: FakeProcess,
    server: InspectedServer,
    registry: Registry,
    me: NodeIx,
    lines: Vec<String>,
    now_ms: u64,
}

impl Bench {
    /// A process that has not run yet.
    fn new(me: NodeIx) -> Bench {
        Bench::of_version(me, Version::Redis70)
    }

    fn of_version(me: NodeIx, version: Version) -> Bench {
        let mut registry = Registry::new();
        (0..6).for_each(|node| _ = registry.node(id(NodeIx(node)).parse::<NodeId>().expect("40 digits")));
        let mut settings = Settings::of(version);
        settings.cluster_node_timeout = TIMEOUT_MS.cast_signed();
        let process = FakeProcess::default();
        let command_keys =
            CommandKeys { keys_of: rcsim_node::keys_of, may_change_keys: rcsim_node::may_change_keys };
        let server = InspectedServer::new(
            Box::new(process.clone()),
            Start { settings, series: version.into(), command_keys },
        );
        Bench { process, server, registry, me, lines: CLUSTER.map(str::to_owned).into(), now_ms: 1_000_000 }
    }

    /// A member of [`CLUSTER`] with a working link to every other member.
    fn member(me: NodeIx) -> Bench {
        Bench::member_of_version(me, Version::Redis70)
    }

    fn member_of_version(me: NodeIx, version: Version) -> Bench {
        let mut bench = Bench::of_version(me, version);
        bench.set(&[]).log(&format!("Node configuration loaded, I'm {}", id(me))).run();
        bench.log("Cluster state changed: ok");
        for peer in [A, B, C, D].into_iter().filter(|peer| *peer != me) {
            let answer = bench.heartbeat(peer, &[]);
            bench.connect(peer).read(peer, &answer);
        }
        bench.run();
        bench
    }

    /// Replaces or adds lines of the node table. A line with only the node removes it.
    fn set(&mut self, lines: &[&str]) -> &mut Bench {
        for line in lines {
            self.lines.retain(|old| old[..1] != line[..1]);
            self.lines.extend((line.len() > 1).then(|| (*line).to_owned()));
        }
        self.process.script().table = Some(self.table_text());
        self
    }

    fn table_text(&self) -> String {
        let line = |line: &String| {
            let words: Vec<&str> = line.split(' ').collect();
            let node = node_named(words[0]);
            let myself = if node == self.me { "myself," } else { "" };
            let master = if words[2] == "-" { "-".to_owned() } else { id(node_named(words[2])) };
            let ip =
                if words[1].contains("noaddr") { String::new() } else { bus_address(node).ip().to_string() };
            let flags = words[1];
            let epoch = words[3];
            let slots = words[4..].join(" ");
            format!("{} {ip}:6379@16379 {myself}{flags} {master} 0 0 {epoch} connected {slots}\n", id(node))
        };
        self.lines.iter().map(line).collect()
    }

    fn output(&mut self, output: Output) -> &mut Bench {
        self.process.script().outputs.push(output);
        self
    }

    /// Logs a message in which `<A>` to `<F>` stand for node IDs.
    fn log(&mut self, message: &str) -> &mut Bench {
        let message = ["A", "B", "C", "D", "E", "F"]
            .iter()
            .fold(message.to_owned(), |text, name| text.replace(&format!("<{name}>"), &id(node_named(name))));
        self.output(Output::Log(format!("7:M 01 Jan 2024 00:00:00.000 * {message}\n").into_bytes()))
    }

    fn connect(&mut self, peer: NodeIx) -> &mut Bench {
        self.output(Output::Connect(link(peer), bus_address(peer))).run();
        self.server.push(Input::Connected { socket: link(peer), local: bus_address(self.me) });
        self
    }

    /// The server reads a packet on its link to `peer`, first the length and then the rest.
    fn read(&mut self, peer: NodeIx, message: &Message) -> &mut Bench {
        let bytes = encode(message, &self.registry);
        self.output(Output::Read(link(peer), 8)).output(Output::Read(link(peer), bytes.len() as u64 - 8));
        self.server.push(Input::Data(link(peer), bytes));
        self
    }

    fn send(&mut self, peer: NodeIx, message: &Message) -> &mut Bench {
        let bytes = encode(message, &self.registry);
        self.output(Output::Send(link(peer), bytes))
    }

    /// The server reads a command from a new client.
    fn command(&mut self, line: &str) -> &mut Bench {
        let socket = SocketId::Accepted(self.now_ms as u32);
        let mut bytes = Vec::new();
        rcsim_protocol::Command::new(line.split(' ')).write_resp(&mut bytes);
        let local = SocketAddr::new(bus_address(self.me).ip(), 6379);
        self.server.push(Input::Accepted { socket, local, remote: bus_address(F) });
        self.output(Output::Read(socket, bytes.len() as u64));
        self.server.push(Input::Data(socket, bytes));
        self
    }

    /// The main thread blocks in a file request, which then succeeds.
    fn file(&mut self, request: FileRequest, answer: FileAnswer) -> Vec<Event> {
        self.output(Output::File(RequestId(1), Task::MainThread, request)).process.script().is_blocked = true;
        let events = self.run();
        self.server.push(Input::FileAnswer(RequestId(1), Ok(answer)));
        events
    }

    /// The server opens a file and writes its table to it, and then makes these requests before it closes the file.
    fn save(&mut self, name: &str, last_vote: u64, requests: &[FileRequest]) -> Vec<Event> {
        let file = FileId(1);
        let path = format!("/data/{name}");
        let bytes =
            format!("{}vars currentEpoch 9 lastVoteEpoch {last_vote}\n", self.table_text()).into_bytes();
        let mut events =
            self.file(FileRequest::Open { path, mode: OpenMode::default() }, FileAnswer::Opened(file));
        let write = FileRequest::Write { file, offset: Some(0), bytes };
        let close = FileRequest::Close { file };
        for request in [&[write], requests, &[close]].concat() {
            events.extend(self.file(request, FileAnswer::Done));
        }
        events
    }

    /// A message with the header that the table implies for its sender.
    fn message(&self, sender: NodeIx, current_epoch: u64, body: Body) -> Message {
        let table = super::NodeTable::parse(self.table_text().as_bytes(), &mut self.registry.clone());
        let mut header =
            Header { current_epoch: Epoch(current_epoch), is_short: false, ..Header::short(sender) };
        if let Some(entry) = table.as_ref().and_then(|table| table.get(sender)) {
            (header.config_epoch, header.master) = (entry.config_epoch, entry.master);
            header.slots = entry.slots.clone();
        }
        Message { header, body }
    }

    /// A PONG that reports these nodes as silent.
    fn heartbeat(&mut self, sender: NodeIx, silent: &[NodeIx]) -> Message {
        let entries = silent.iter().map(|&node| {
            let card = Card { node, address: AddressIx::BLANK, flags: NodeFlags::MASTER | NodeFlags::PFAIL };
            GossipEntry { card: self.registry.card(card), ping_sent: 0, pong_received: 0 }
        });
        let heartbeat = Heartbeat { gossip: entries.collect(), ..Heartbeat::default() };
        self.message(sender, 3, Body::Pong(heartbeat))
    }

    fn read_heartbeat(&mut self, sender: NodeIx, silent: &[NodeIx]) -> &mut Bench {
        let message = self.heartbeat(sender, silent);
        self.read(sender, &message)
    }

    fn wait(&mut self, ms: u64) -> &mut Bench {
        self.now_ms += ms;
        self
    }

    fn run(&mut self) -> Vec<Event> {
        let now_ns = self.now_ms * 1_000_000;
        let mut steps = Vec::new();
        let clock = Clock { monotonic_ns: now_ns, wall_ns: now_ns.cast_signed() };
        self.server.run(clock, &mut self.registry, &mut steps).expect("the fake does not fail");
        steps
            .into_iter()
            .filter_map(|step| if let Step::Event(event) = step { Some(event) } else { None })
            .collect()
    }

    fn view(&self) -> &dyn NodeView {
        self.server.node_view().expect("the server has started")
    }

    fn is_blind_to(&self, needed: Observable) -> bool {
        self.view().blind_spots().iter().any(|spot| spot.hides(needed))
    }
}

fn id(node: NodeIx) -> String {
    char::from(b'a' + node.0 as u8).to_string().repeat(40)
}

fn node_named(name: &str) -> NodeIx {
    NodeIx(u32::from(name.as_bytes()[0] - b'A'))
}

/// E and F share an address, so one of them can be the temporary ID of the other.
fn bus_address(node: NodeIx) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, 1 + node.0.min(4) as u8], 16379))
}

fn link(peer: NodeIx) -> SocketId {
    SocketId::Opened(peer.0)
}

fn slot_range(first: u16, last: u16) -> SlotSet {
    (first..=last).filter_map(Slot::new).collect()
}

fn kinds(events: &[Event]) -> Vec<EventKind> {
    events.iter().map(Event::kind).collect()
}
