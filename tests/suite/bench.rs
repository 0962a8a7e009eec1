//! A few nodes on a bench: no engine, no network, no disk that could fail. Some are real, the others puppets.
//!
//! A real node gets inputs and its effects are told, line by line. A puppet is what the real ones are told of it: it
//! answers PING and MEET at once, sends what the story makes it send, and can be silent or dead. Messages arrive at
//! once and in order; an fsync answers at once.

mod formation;
mod links;
mod telling;

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use rcsim_node::exchange::{Exchange, Exchanged, TargetId};
use rcsim_node::{
    BusInput, Chance, ClientInput, ClientOutput, ConnectionId, Context, DiskAnswer, DiskRequest, Effect,
    Effects, Input, LinkId, MasterInput, Node,
};
use rcsim_observe::{Names, NodeView, Place};
use rcsim_protocol::bus::{Body, Header, Message};
use rcsim_protocol::{AddressIx, Command, NodeAddress, NodeId, NodeIx, Registry, Reply};

use crate::random::Random;

/// A realistic Unix time (CK-6).
const START_MS: i64 = 1_795_348_832_000;
/// The operator's connection to each node.
const OPERATOR: ConnectionId = ConnectionId(1);
/// Replicas come to their masters on connections with numbers from here on.
const REPLICAS: u32 = 100;
/// Connections that nodes opened to each other for keys that leave: from this number on, a hundred for each node.
const TARGETS: u32 = 10_000;
const PORT: u16 = 6379;

/// What a puppet does with what it gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mood {
    /// It answers PING and MEET.
    Answers,
    /// Connections to it hang, messages vanish.
    Silent,
    /// Its process is gone: connections are reset and refused.
    Dead,
}

/// Someone on the bench. Of a real node, `header` is only what a puppet in its place would say.
pub(crate) struct Party {
    pub(crate) name: String,
    pub(crate) mood: Mood,
    /// What its messages say of it.
    pub(crate) header: Header,
    address: NodeAddress,
    /// The same, as gossip tells it.
    pub(crate) place: AddressIx,
    node: Option<Node>,
    dice: Random,
}

/// The bench.
pub(crate) struct NodeBench {
    pub(crate) parties: Vec<Party>,
    pub(crate) registry: Registry,
    pub(crate) now_ms: i64,
    /// The link of one party to where it ends: a party, and the link's name there if that is a real node.
    ends: BTreeMap<(usize, LinkId), (usize, Option<LinkId>)>,
    /// Where messages of a party arrive at another: on the inbound and on the outbound link there.
    inbound: BTreeMap<(usize, usize), LinkId>,
    outbound: BTreeMap<(usize, usize), LinkId>,
    /// Links that are being opened, by the party they lead to.
    dialled: BTreeMap<(usize, LinkId), usize>,
    in_flight: VecDeque<(usize, LinkId, Arc<Message>)>,
    /// The targets of the nodes' MIGRATE connections.
    targets: BTreeMap<(usize, TargetId), usize>,
    /// Replies that clients have not been told of yet.
    heard: BTreeMap<(usize, ConnectionId), Vec<Reply>>,
    /// What was told since the last call of [`NodeBench::told`].
    lines: Vec<String>,
    /// Whether real replicas hear what real masters write.
    pub(crate) streams: bool,
}

impl Chance for Random {
    fn below(&mut self, bound: u32) -> u32 {
        self.index(bound as usize) as u32
    }

    fn bits(&mut self) -> u64 {
        self.next_u64()
    }
}

impl NodeBench {
    /// An empty one.
    pub(crate) fn new() -> NodeBench {
        NodeBench {
            parties: Vec::new(),
            registry: Registry::new(),
            now_ms: START_MS,
            ends: BTreeMap::new(),
            inbound: BTreeMap::new(),
            outbound: BTreeMap::new(),
            dialled: BTreeMap::new(),
            in_flight: VecDeque::new(),
            targets: BTreeMap::new(),
            heard: BTreeMap::new(),
            lines: Vec::new(),
            streams: false,
        }
    }

    // ---- what a story can do ------------------------------------------------------------------------------------

    /// The party of this name.
    pub(crate) fn party(&self, name: &str) -> usize {
        let found = self.parties.iter().position(|party| party.name == name);
        found.unwrap_or_else(|| panic!("there is no {name} on the bench"))
    }

    /// Lets time pass: every 100 ms each real node has its timer (LP-7).
    pub(crate) fn wait(&mut self, ms: i64) {
        for _ in 0..ms / 100 {
            self.now_ms += 100;
            for party in 0..self.parties.len() {
                if self.parties[party].node.is_some() {
                    self.input(party, Input::Cron);
                }
            }
        }
        self.now_ms += ms % 100;
    }

    /// A puppet sends a message to one real node or to all: an answer on their own links, anything else on its own.
    pub(crate) fn say(&mut self, from: usize, to: Option<usize>, header: Header, body: Body) {
        let message = Arc::new(Message { header, body });
        let answer = matches!(message.body, Body::Pong(_));
        let real = |party: &usize| self.parties[*party].node.is_some() && to.is_none_or(|to| to == *party);
        for to in (0..self.parties.len()).filter(real).collect::<Vec<_>>() {
            let link = match answer {
                true => self.outbound.get(&(to, from)).copied(),
                false => Some(self.link_from(from, to)),
            };
            if let Some(link) = link {
                self.in_flight.push_back((to, link, Arc::clone(&message)));
            }
        }
        self.settle();
    }

    /// The operator asks a real node.
    pub(crate) fn ask(&mut self, party: usize, command: &str) {
        let remote = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 40_000);
        self.input(party, Input::Client(OPERATOR, ClientInput::Opened { remote }));
        self.input(party, Input::Client(OPERATOR, ClientInput::Command(Command::new(command.split(' ')))));
        self.input(party, Input::Client(OPERATOR, ClientInput::Closed));
    }

    /// A client connects to a real node.
    pub(crate) fn open(&mut self, party: usize, connection: u32) {
        let remote = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 40_000 + connection as u16);
        self.input(party, Input::Client(ConnectionId(connection), ClientInput::Opened { remote }));
    }

    /// Sends a client command and returns the immediate reply.
    pub(crate) fn say_as_client(&mut self, party: usize, connection: u32, command: &Command) -> Vec<Reply> {
        let connection = ConnectionId(connection);
        self.input(party, Input::Client(connection, ClientInput::Command(command.clone())));
        self.heard.remove(&(party, connection)).unwrap_or_default()
    }

    /// What a node wants said to another one, and what that answers.
    fn exchange(&mut self, party: usize, exchange: Exchange) {
        let connection = TARGETS + 100 * party as u32 + exchange.target.0;
        if let Some((host, _)) = exchange.open {
            let to = self.party_at(host.parse().expect("an address")).expect("a party has this address");
            self.targets.insert((party, exchange.target), to);
            self.open(to, connection);
        }
        let to = self.targets[&(party, exchange.target)];
        let commands = exchange.commands.iter();
        let replies = commands.flat_map(|command| self.say_as_client(to, connection, command)).collect();
        self.hand(party, Input::Exchanged(Exchanged { replies, failure: None }));
    }

    /// A client is gone.
    pub(crate) fn hang_up(&mut self, party: usize, connection: u32) {
        self.input(party, Input::Client(ConnectionId(connection), ClientInput::Closed));
    }

    /// The id of a party.
    pub(crate) fn id_of(&self, party: usize) -> NodeId {
        self.registry.id(self.parties[party].header.sender)
    }

    /// The process of a puppet dies: every connection with it is reset.
    pub(crate) fn kill(&mut self, party: usize) {
        self.parties[party].mood = Mood::Dead;
        let id = self.parties[party].header.sender;
        for real in 0..self.parties.len() {
            let links = [self.outbound.remove(&(real, party)), self.inbound.remove(&(real, party))];
            for link in links.into_iter().flatten() {
                self.ends.remove(&(real, link));
                self.input(real, Input::Bus(link, BusInput::Closed));
            }
            let dialled = self.dialled.iter().filter(|(from, to)| from.0 == real && **to == party);
            for (real, link) in dialled.map(|(from, _)| *from).collect::<Vec<_>>() {
                self.dialled.remove(&(real, link));
                self.input(real, Input::Bus(link, BusInput::Closed));
            }
            let node = self.parties[real].node.as_ref();
            if node
                .is_some_and(|node| node.observed().peer(node.me()).is_some_and(|me| me.master == Some(id)))
            {
                self.input(real, Input::Master(MasterInput::Closed));
            }
        }
    }

    /// Everything that was told since the last call.
    pub(crate) fn told(&mut self) -> Vec<String> {
        std::mem::take(&mut self.lines)
    }

    /// A real node.
    pub(crate) fn node(&self, party: usize) -> &Node {
        self.parties[party]
            .node
            .as_ref()
            .unwrap_or_else(|| panic!("{} is a puppet", self.parties[party].name))
    }

    /// The names of all nodes, for texts.
    pub(crate) fn names(&self) -> Names {
        let place = |node| self.parties.iter().position(|party| party.header.sender == node);
        let entry = |index| {
            let node = NodeIx(index);
            (self.registry.id(node), place(node).map(|place| Place(place as u32)))
        };
        Names {
            nodes: (0..self.registry.node_count()).map(entry).collect(),
            places: self.parties.iter().map(|party| party.name.clone()).collect(),
            clients: Vec::new(),
            ..Names::default()
        }
    }

    // ---- inputs and effects -------------------------------------------------------------------------------------

    /// Lets something be done with what a node is lent; returns the effects as well.
    fn lend<R>(&mut self, party: usize, work: impl FnOnce(&mut Context<'_>) -> R) -> (R, Vec<Effect>) {
        let mut effects = Effects::new();
        let result = work(&mut Context::new(
            self.now_ms,
            &mut self.registry,
            &mut self.parties[party].dice,
            &mut effects,
        ));
        (result, effects.drain().collect())
    }

    /// Hands one input to a real node, tells and applies its effects, and lets everything that follows arrive.
    fn input(&mut self, party: usize, input: Input) {
        self.hand(party, input);
        self.settle();
    }

    fn hand(&mut self, party: usize, input: Input) {
        let Some(mut node) = self.parties[party].node.take() else { return };
        let ((), effects) = self.lend(party, |out| node.handle(input, out));
        self.parties[party].node = Some(node);
        self.apply(party, effects);
    }

    fn settle(&mut self) {
        while let Some((to, link, message)) = self.in_flight.pop_front() {
            self.hand(to, Input::Bus(link, BusInput::Received(message)));
        }
    }

    fn apply(&mut self, party: usize, effects: Vec<Effect>) {
        for effect in &effects {
            if let Effect::Connect(link, to) = effect
                && let Some(to) = self.party_at(to.ip())
            {
                self.dialled.insert((party, *link), to);
            }
        }
        self.tell(party, &effects);
        for effect in effects {
            match effect {
                Effect::Send(link, message) => self.deliver(party, link, message),
                Effect::Connect(link, to) => self.connect(party, link, to),
                Effect::Close(link) => self.close(party, link),
                Effect::Exchange(exchange) => self.exchange(party, exchange),
                Effect::Client(connection, ClientOutput::Reply(reply)) => {
                    self.heard.entry((party, connection)).or_default().push(reply);
                }
                Effect::Disk(DiskRequest { job, .. }) => {
                    self.hand(party, Input::Disk(DiskAnswer { job, result: Ok(()) }));
                }
                Effect::Client(ConnectionId(number), ClientOutput::Feed(feed)) if self.streams => {
                    if let Some(replica) = number.checked_sub(REPLICAS) {
                        self.hand(replica as usize, Input::Master(MasterInput::Feed(feed)));
                    }
                }
                _ => {}
            }
        }
    }
}

/// The reply to the operator among some effects.
fn reply(effect: &Effect) -> Option<&Reply> {
    match effect {
        Effect::Client(OPERATOR, ClientOutput::Reply(reply)) => Some(reply),
        _ => None,
    }
}
