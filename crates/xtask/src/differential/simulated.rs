//! The simulated node without a world: this module answers its effects. Its disk never fails.
//!
//! It is a master with all slots, and the only node of its cluster, or it has no cluster mode.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use rcsim_engine::{Stream, Streams};
use rcsim_node::boot::FormedMember;
use rcsim_node::exchange::{ExchangeFailure, ExchangeStage, Exchanged};
use rcsim_node::replication::Feed;
use rcsim_node::{
    Boot, Chance, ClientInput, ClientOutput, ConnectionId, Context, DiskAnswer, Effect, Effects, Files,
    Formed, Input, LongRunning, MasterInput, Node, Standalone,
};
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::resp::RespVersion;
use rcsim_protocol::{
    Allowance, Behaviour, Command, Epoch, NodeAddress, NodeId, Offset, Registry, ReplicationId, Reply,
    Settings, Slot, SlotSet, Version,
};

use super::real::ServerProgram;

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const PORT: u16 = 6379;
const TICK_MS: i64 = 100;

/// The random numbers of the node.
struct SeededDice(Stream);

impl Chance for SeededDice {
    fn below(&mut self, bound: u32) -> u32 {
        self.0.below(bound)
    }

    fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }
}

/// A node and the other ends of its connections.
pub(super) struct Simulated {
    node: Node,
    pub(super) registry: Registry,
    dice: SeededDice,
    now_ms: i64,
    next_tick_ms: i64,
    /// The version that each connection speaks.
    versions: BTreeMap<u32, RespVersion>,
    closed: Vec<u32>,
    /// The replies to the last inputs, in order.
    said: Vec<(u32, Reply)>,
    /// Commands for its replica.
    pub(super) streamed: Vec<Command>,
    /// Why the process has ended, if it has.
    pub(super) ended: Option<ExitCause>,
}

impl Simulated {
    pub(super) fn new(program: &ServerProgram, now_ms: i64) -> Simulated {
        let mut registry = Registry::new();
        let mut dice = SeededDice(Streams::new(1).stream("node", &[]));
        let mut effects = Effects::new();
        let cx = &mut Context::new(now_ms, &mut registry, &mut dice, &mut effects);
        let node = match program.is_standalone {
            true => standalone_server(program.version, cx),
            false => master_with_all_slots(program.version, cx),
        };
        Simulated {
            node,
            registry,
            dice,
            now_ms,
            next_tick_ms: now_ms + TICK_MS,
            versions: BTreeMap::new(),
            closed: Vec::new(),
            said: Vec::new(),
            streamed: Vec::new(),
            ended: None,
        }
    }

    /// A client connects.
    pub(super) fn open(&mut self, connection: u32) {
        self.versions.insert(connection, RespVersion::Resp2);
        let remote = SocketAddr::new(LOCALHOST, 40_000 + connection as u16);
        self.input(Input::Client(ConnectionId(connection), ClientInput::Opened { remote }));
    }

    /// Sends a command on a connection, and returns all replies, each with its connection.
    pub(super) fn say(&mut self, connection: u32, command: &Command, now_ms: i64) -> Vec<(u32, Reply)> {
        self.advance(now_ms);
        self.input(Input::Client(ConnectionId(connection), ClientInput::Command(command.clone())));
        let said = std::mem::take(&mut self.said);
        let told = said.into_iter().map(|(to, reply)| {
            self.note_version(connection, command, &reply);
            (to, reply.as_received(self.versions.get(&to).copied().unwrap_or_default()))
        });
        told.collect()
    }

    /// Lets time pass.
    pub(super) fn advance(&mut self, now_ms: i64) {
        while self.next_tick_ms <= now_ms {
            self.now_ms = self.next_tick_ms;
            self.next_tick_ms += TICK_MS;
            self.input(Input::Cron);
        }
        self.now_ms = self.now_ms.max(now_ms);
    }

    /// The connections that it has closed since the last call.
    pub(super) fn closed(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.closed)
    }

    /// HELLO changes the version before it is answered, RESET sets it back.
    fn note_version(&mut self, connection: u32, command: &Command, reply: &Reply) {
        let asked = command.word(1).map(String::from_utf8_lossy);
        let version = match reply {
            Reply::Map(_) if command.is(0, "hello") && asked.as_deref() == Some("3") => RespVersion::Resp3,
            Reply::Map(_) if command.is(0, "hello") && asked.as_deref() == Some("2") => RespVersion::Resp2,
            // A transaction in which HELLO was queued.
            Reply::Array(parts) if command.is(0, "exec") => {
                match parts.iter().filter_map(said_version).next_back() {
                    Some(version) => version,
                    None => return,
                }
            }
            Reply::Simple(text) if command.is(0, "reset") && text == "RESET" => RespVersion::Resp2,
            _ => return,
        };
        self.versions.insert(connection, version);
    }

    /// Discards all replies so far.
    pub(super) fn forget(&mut self) {
        self.said.clear();
    }

    /// Handles an input, and all inputs that result from it.
    pub(super) fn input(&mut self, input: Input) {
        let mut inputs = vec![input];
        while let Some(input) = inputs.pop() {
            if self.ended.is_some() {
                return;
            }
            inputs.extend(self.let_act(|node, out| node.handle(input, out)));
        }
    }

    /// Calls the node, and returns the answers to its effects.
    fn let_act(&mut self, act: impl FnOnce(&mut Node, &mut Context<'_>)) -> Vec<Input> {
        let mut effects = Effects::new();
        let now_ms = self.now_ms;
        let registry = &mut self.registry;
        let chance = &mut self.dice;
        act(&mut self.node, &mut Context::new(now_ms, registry, chance, &mut effects));
        let drained: Vec<Effect> = effects.drain().collect();
        drained.into_iter().filter_map(|effect| self.apply(effect)).collect()
    }

    /// The answer to an effect. There is no other server, so every MIGRATE fails to connect.
    fn apply(&mut self, effect: Effect) -> Option<Input> {
        match effect {
            Effect::Client(ConnectionId(to), ClientOutput::Reply(reply)) => self.said.push((to, reply)),
            Effect::Client(_, ClientOutput::Feed(Feed::Stream(chunk))) => {
                self.streamed.extend(chunk.commands.iter().cloned());
            }
            Effect::Client(ConnectionId(from), ClientOutput::Close) => self.closed.push(from),
            Effect::Disk(request) => {
                return Some(Input::Disk(DiskAnswer { job: request.job, result: Ok(()) }));
            }
            Effect::ConnectMaster(_) => return Some(Input::Master(MasterInput::Connected)),
            Effect::Load { load, .. } => return Some(Input::Loaded { load }),
            Effect::Exit(why) => self.ended = Some(why),
            Effect::Child { child, work } => return Some(Input::Child { child, work }),
            Effect::ContinueScript | Effect::BusyScript { .. } => return Some(Input::Script),
            Effect::Exchange(exchange) => {
                let is_host = |host: &str| host.parse::<std::net::IpAddr>().is_ok();
                let is_found = exchange.open.is_none_or(|(host, port)| is_host(&host) && port.is_some());
                let stage = if is_found { ExchangeStage::Write } else { ExchangeStage::Connect };
                let failure = Some(ExchangeFailure { stage, timed_out: false });
                return Some(Input::Exchanged(Exchanged { replies: Vec::new(), failure }));
            }
            _ => {}
        }
        None
    }
}

fn settings_of(version: Version) -> Settings {
    Settings {
        save: Vec::new(),
        repl_diskless_sync_delay: 0,
        enable_debug_command: Allowance::Yes,
        ..Settings::of(version)
    }
}

fn master_with_all_slots(version: Version, cx: &mut Context<'_>) -> Node {
    let me = cx.registry.node(NodeId::from_random([7; 3]));
    let address = NodeAddress::new(LOCALHOST, PORT);
    let member = FormedMember {
        id: me,
        address,
        master: None,
        names: None,
        version,
        shard: NodeId::from_random([8; 3]),
        config_epoch: Epoch(0),
        slots: SlotSet::range(Slot::FIRST, Slot::LAST),
        pong_age_ms: 0,
    };
    let has_databases = version.has(rcsim_protocol::Change::DatabasesAreCounted);
    let cluster_databases = if has_databases { super::DATABASES } else { 1 };
    let process = LongRunning {
        behaviour: Behaviour { version, ..Behaviour::default() },
        settings: Settings { cluster_databases, ..settings_of(version) },
        port: address.port,
        cport: address.cport,
        offset: Offset(0),
        replication_id: ReplicationId([7; 5]),
    };
    Node::formed(Formed { process, me, table: vec![member].into(), current_epoch: Epoch(0) }, cx)
}

fn standalone_server(version: Version, cx: &mut Context<'_>) -> Node {
    let boot = Boot {
        settings: settings_of(version),
        port: PORT,
        cport: 0,
        config: None,
        files: Files::default(),
        key_clock_ms: None,
        behaviour: Behaviour { version, ..Behaviour::default() },
    };
    // Without slots, a command that still asks the cluster would get CLUSTERDOWN.
    Node::boot_standalone(boot, Standalone { id: NodeId::from_random([7; 3]), has_all_slots: false }, cx)
}

/// The version in a reply to HELLO.
fn said_version(reply: &Reply) -> Option<RespVersion> {
    let Reply::Map(fields) = reply else { return None };
    let version =
        fields.iter().find(|(name, _)| *name == Reply::bulk("proto")).map(|(_, version)| version)?;
    Some(if *version == Reply::Integer(3) { RespVersion::Resp3 } else { RespVersion::Resp2 })
}
