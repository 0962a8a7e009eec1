//! The cluster protocol without nodes: a network of members that tests can steer.
//!
//! Messages arrive in order and without delay, and every disk write succeeds. Cloning the network forks the run.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;

use rcsim_observe::Event;
use rcsim_protocol::bus::{Body, Message};
use rcsim_protocol::{
    Behaviour, Command, Epoch, NodeAddress, NodeFlags, NodeId, NodeIx, Offset, Registry, Settings, Slot,
    SlotSet, Version,
};

use super::Cluster;
pub(crate) use super::bare_host::{Action, BareHost};
use super::formed::{FORMED_FOR_MS, FormedMember, FormedTable};
use super::link::LinkId;
use crate::context::{Chance, Context};
use crate::effect::{Effect, Effects};
use crate::text::arguments::ReplyResult;

/// The Unix time in ms at which every test begins.
pub(crate) const START_MS: i64 = 1_795_000_000_000;
/// The node timeout of the fake network, in ms.
pub(crate) const TIMEOUT_MS: i64 = 3_000;
/// The replication offset of every member at the start.
pub(crate) const OFFSET: Offset = Offset(100);
/// The three masters, with config epochs 1 to 3.
pub(crate) const MASTERS: [NodeIx; 3] = [NodeIx(0), NodeIx(1), NodeIx(2)];
/// One replica of each master, in the same order.
pub(crate) const REPLICAS: [NodeIx; 3] = [NodeIx(3), NodeIx(4), NodeIx(5)];
/// The second replica of the first master.
pub(crate) const SIBLING: NodeIx = NodeIx(6);

/// Random numbers that repeat in every clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Counter(u64);

impl Chance for Counter {
    fn below(&mut self, bound: u32) -> u32 {
        (self.bits() % u64::from(bound)) as u32
    }

    fn bits(&mut self) -> u64 {
        self.0 += 1;
        rcsim_protocol::key_hash::mix(self.0)
    }
}

/// One member of the fake network.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) cluster: Cluster,
    pub(crate) host: BareHost,
    /// A stopped member runs no cron and refuses connections. Messages to it are lost.
    pub(crate) is_stopped: bool,
    /// All effects of the member so far.
    pub(crate) effects: Vec<Effect>,
}

/// One end of a link.
type End = (NodeIx, LinkId);

/// Seven members of a formed cluster, and the links between them.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    members: Vec<Member>,
    other_ends: BTreeMap<End, End>,
    /// Connects, messages and closes that have not arrived yet, each with its sender.
    in_flight: VecDeque<(NodeIx, Effect)>,
    chance: Counter,
    pub(crate) registry: Registry,
    pub(crate) now_ms: i64,
    /// Whether heartbeats may take the fast path; and the number of heartbeats that took it.
    pub(crate) has_fast_path: bool,
    pub(crate) fast_heartbeats: u32,
}

impl Network {
    /// A quiet cluster of this version with default settings, apart from the node timeout.
    pub(crate) fn new(version: Version) -> Network {
        Network::with_settings(version, |_| {})
    }

    /// A quiet cluster whose settings `configure` has changed.
    pub(crate) fn with_settings(version: Version, configure: impl FnOnce(&mut Settings)) -> Network {
        let mut settings = Settings { cluster_node_timeout: TIMEOUT_MS, ..Settings::default() };
        configure(&mut settings);
        let settings = Arc::new(settings);
        let mut registry = Registry::new();
        let mut chance = Counter::default();
        let table = formed_table(version, &mut registry);
        let effects = &mut Effects::new();
        let cx = &mut Context::new(START_MS, &mut registry, &mut chance, effects);
        let member = |me: NodeIx| {
            let behaviour = Behaviour { version, ..Behaviour::default() };
            let mut cluster = Cluster::new(Arc::clone(&settings), behaviour, START_MS, me, NodeFlags::MYSELF);
            cluster.add_members_of_running_cluster(&table, Epoch(3), OFFSET, cx);
            cluster.mark_long_running(START_MS - FORMED_FOR_MS, 0, cx);
            let host =
                BareHost { offset: OFFSET, is_replicating: !cluster.am_master(), ..BareHost::default() };
            Member { cluster, host, is_stopped: false, effects: Vec::new() }
        };
        let mut members: Vec<Member> = all_members().map(member).collect();
        let mut other_ends = BTreeMap::new();
        for (from, to) in all_members().flat_map(|from| all_members().map(move |to| (from, to))) {
            if from != to {
                let near =
                    members[from.index()].cluster.add_established_link(to, ip(to), ip(from), false, START_MS);
                let far =
                    members[to.index()].cluster.add_established_link(from, ip(from), ip(to), true, START_MS);
                other_ends.extend([((from, near), (to, far)), ((to, far), (from, near))]);
            }
        }
        let in_flight = VecDeque::new();
        Network {
            members,
            other_ends,
            in_flight,
            chance,
            registry,
            now_ms: START_MS,
            has_fast_path: true,
            fast_heartbeats: 0,
        }
    }

    /// Runs one turn of a member's event loop, including the deferred work. Returns the events of the turn.
    pub(crate) fn turn(
        &mut self,
        node: NodeIx,
        step: impl FnOnce(&mut Cluster, &mut BareHost, &mut Context<'_>),
    ) -> Vec<Event> {
        let Network { members, registry, chance, now_ms, in_flight, .. } = self;
        let Member { cluster, host, effects, .. } = &mut members[node.index()];
        let output = &mut Effects::new();
        let cx = &mut Context::new(*now_ms, registry, chance, output);
        step(cluster, host, cx);
        // LP-3: writing to a socket starts another turn.
        loop {
            cluster.run_deferred_before_sleep_work(host, cx);
            if !cx.effects.flush() {
                break;
            }
        }
        let new = cx.effects.as_slice();
        let is_for_link =
            |effect: &&Effect| matches!(effect, Effect::Connect(..) | Effect::Send(..) | Effect::Close(_));
        in_flight.extend(new.iter().filter(is_for_link).map(|effect| (node, effect.clone())));
        effects.extend_from_slice(new);
        events_in(new)
    }

    /// Runs a member's cron once, and returns its events.
    pub(crate) fn cron(&mut self, node: NodeIx) -> Vec<Event> {
        self.turn(node, |cluster, host, cx| cluster.cron(host, cx))
    }

    /// Runs a CLUSTER command on a member, such as `FAILOVER FORCE`.
    pub(crate) fn command(&mut self, node: NodeIx, line: &str) -> ReplyResult {
        let command = Command::new(["CLUSTER"].into_iter().chain(line.split(' ')));
        let mut reply = None;
        self.turn(node, |cluster, host, cx| reply = Some(cluster.run_command(&command, host, cx)));
        reply.expect("the turn has run")
    }

    /// Builds a message with the header that `from` would send now.
    pub(crate) fn message(&mut self, from: NodeIx, body: Body) -> Message {
        let mut header = None;
        self.turn(from, |cluster, host, cx| header = Some(cluster.build_header(host, cx)));
        Message { header: header.expect("the turn has run"), body }
    }

    /// Hands a message to a member, on the link that its sender has opened. Returns the receiver's events.
    pub(crate) fn send(&mut self, to: NodeIx, message: &Message) -> Vec<Event> {
        let link = self[to].cluster.view.inbound_link(message.header.sender);
        self.receive(to, link.expect("the sender has a link to the receiver"), message)
    }

    /// Hands a message to a member on one of its links. Returns the receiver's events.
    pub(crate) fn receive(&mut self, to: NodeIx, link: LinkId, message: &Message) -> Vec<Event> {
        let has_fast_path = self.has_fast_path;
        let mut was_fast = false;
        let events = self.turn(to, |cluster, host, cx| {
            was_fast = has_fast_path && cluster.try_fast_path(link, message, host, cx);
            if !was_fast {
                cluster.process_packet(link, message, host, cx);
            }
        });
        self.fast_heartbeats += u32::from(was_fast);
        events
    }

    /// Delivers everything that is in flight, and the answers, until the network is silent.
    pub(crate) fn deliver_all(&mut self) {
        while let Some((from, effect)) = self.in_flight.pop_front() {
            match effect {
                Effect::Connect(link, address) => self.connect((from, link), address.ip()),
                Effect::Send(link, message) => {
                    if let Some((to, link)) = self.running_end((from, link)) {
                        self.receive(to, link, &message);
                    }
                }
                Effect::Close(link) => {
                    if let Some((to, link)) = self.running_end((from, link)) {
                        self.turn(to, |cluster, _, cx| cluster.link_lost(link, cx));
                    }
                }
                other => panic!("{other:?} is not for a link"),
            }
        }
    }

    /// Lets time pass in steps of 100 ms. In each step every running member runs its cron, and all messages arrive.
    pub(crate) fn run_for(&mut self, ms: i64) {
        for _ in 0..ms / 100 {
            self.now_ms += 100;
            for node in all_members() {
                if !self[node].is_stopped {
                    self.cron(node);
                    self.deliver_all();
                }
            }
        }
        all_members().for_each(|node| _ = self[node].cluster.assert_bookkeeping(&self.registry));
    }

    /// All events of a member so far.
    pub(crate) fn events(&self, node: NodeIx) -> Vec<Event> {
        events_in(&self[node].effects)
    }

    fn running_end(&self, near: End) -> Option<End> {
        self.other_ends.get(&near).copied().filter(|(node, _)| !self[*node].is_stopped)
    }

    fn connect(&mut self, (from, near): End, target: IpAddr) {
        match all_members().find(|node| ip(*node) == target && !self[*node].is_stopped) {
            Some(to) => {
                let far = self.members[to.index()].cluster.accept_link(ip(from), target, self.now_ms);
                self.other_ends.extend([((from, near), (to, far)), ((to, far), (from, near))]);
                self.turn(from, |cluster, host, cx| cluster.link_connected(near, ip(from), host, cx))
            }
            None => self.turn(from, |cluster, _, cx| cluster.link_lost(near, cx)),
        };
    }
}

impl std::ops::Index<NodeIx> for Network {
    type Output = Member;

    fn index(&self, node: NodeIx) -> &Member {
        &self.members[node.index()]
    }
}

impl std::ops::IndexMut<NodeIx> for Network {
    fn index_mut(&mut self, node: NodeIx) -> &mut Member {
        &mut self.members[node.index()]
    }
}

/// Every version that rcsim models.
pub(crate) fn all_versions() -> impl Iterator<Item = Version> {
    Version::ALL.iter().map(|(version, ..)| *version)
}

/// The masters, their replicas, and the sibling.
pub(crate) fn all_members() -> impl Iterator<Item = NodeIx> {
    (0..=SIBLING.0).map(NodeIx)
}

/// The IP of a member.
pub(crate) fn ip(node: NodeIx) -> IpAddr {
    IpAddr::from([10, 0, 0, 1 + node.0 as u8])
}

/// The node table that all members share. Registers their IDs in an empty registry.
pub(crate) fn formed_table(version: Version, registry: &mut Registry) -> FormedTable {
    let member = |node: NodeIx| {
        let shard = node.0 % 3;
        let id = |number: u32| NodeId::from_random([number.into(), 0, 0]);
        let slot = |number: u32| Slot::new(number as u16).unwrap_or(Slot::LAST);
        let slots = SlotSet::range(slot(shard * 6_000), slot(shard * 6_000 + 5_999));
        let is_master = MASTERS.contains(&node);
        FormedMember {
            id: registry.node(id(1 + node.0)),
            address: NodeAddress::new(ip(node), 6379),
            master: (!is_master).then_some(NodeIx(shard)),
            names: None,
            version,
            shard: id(10 + shard),
            config_epoch: Epoch(1 + u64::from(shard)),
            slots: if is_master { slots } else { SlotSet::empty() },
            pong_age_ms: 100,
        }
    };
    all_members().map(member).collect::<Vec<_>>().into()
}

fn events_in(effects: &[Effect]) -> Vec<Event> {
    let event = |effect: &Effect| match effect {
        Effect::Event(event) => Some(event.clone()),
        _ => None,
    };
    effects.iter().filter_map(event).collect()
}
