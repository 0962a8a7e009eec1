//! A scenario that continues from the state of a cluster: each node starts with its own view.

use std::net::{IpAddr, Ipv4Addr};

use litemap::LiteMap;
use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::settings::BUS_PORT_DISTANCE;
use rcsim_protocol::{Change, Epoch, NodeFlags, NodeId, Version};
use rcsim_scenario::{
    Action, Address, CommandLine, DiskContents, Entry, NodeOverride, Scenario, Span, Target, When,
};

use crate::case::{Case, cases, unseen_ends};
use crate::cluster_state::{ClusterState, KnownNode, Status};
use crate::view::{RecordedView, summary_line};

/// The time that a node has been down if the views do not show it.
const DOWN_FOR: Span = Span::from_secs(20);
const DEFAULT_PORT: u16 = 6379;
/// Addresses that a simulated host cannot have are replaced by some from 198.18.0.0/15, which is kept for tests.
const FIRST_STAND_IN: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 1);
/// The address of a line that leads to no node.
const NOWHERE: Ipv4Addr = Ipv4Addr::new(198, 19, 255, 254);

/// The address of a node in the simulation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Endpoint {
    pub(crate) ip: IpAddr,
    pub(crate) port: u16,
    pub(crate) cport: u16,
}

/// The real address of each node, or a stand-in if that is unknown, a host name, or in use by another node.
pub(crate) fn endpoints(state: &ClusterState) -> Vec<Endpoint> {
    let mut listeners: LiteMap<(&str, u16), usize> = LiteMap::new();
    for node in state.nodes.iter().filter(|node| node.status != Status::Replaced) {
        [node.port, node.cport]
            .iter()
            .for_each(|port| *listeners.entry((&node.host, *port)).or_default() += 1);
    }
    let endpoint = |(node, number): (&KnownNode, u32)| {
        let is_own = |port: &u16| *port != 0 && listeners.get(&(node.host.as_str(), *port)) == Some(&1);
        let is_usable = node.status != Status::Replaced && [node.port, node.cport].iter().all(is_own);
        match node.host.parse::<IpAddr>().ok().filter(|ip| is_usable && !ip.is_unspecified()) {
            Some(ip) => Endpoint { ip, port: node.port, cport: node.cport },
            None => Endpoint {
                ip: Ipv4Addr::from_bits(FIRST_STAND_IN.to_bits() + number).into(),
                port: DEFAULT_PORT,
                cport: DEFAULT_PORT + BUS_PORT_DISTANCE,
            },
        }
    };
    state.nodes.iter().zip(0..).map(endpoint).collect()
}

impl ClusterState {
    /// A scenario that begins in this state, in the most harmless case that fits the input. Its description names what
    /// it assumes.
    pub fn to_scenario(&self) -> Scenario {
        let case = &cases(self)[0];
        let mut scenario = Scenario { description: Some(assumptions(self, case)), ..scenario(self, case) };
        scenario.cluster.imported = Some(true);
        scenario.timeline.extend(final_check(self, scenario.until));
        scenario
    }
}

/// The time within which a cluster settles: several elections, each of which may be repeated (EL-6).
pub(crate) fn settling_time(state: &ClusterState) -> Span {
    Span::from_millis(state.timeout().as_millis().saturating_mul(8)).max(Span::from_secs(40))
}

/// A scenario that begins in one case.
pub(crate) fn scenario(state: &ClusterState, case: &Case) -> Scenario {
    let recorder = Recorder { state, case, endpoints: endpoints(state) };
    let mut scenario = Scenario::named("a recorded cluster");
    let cluster = &mut scenario.cluster;
    cluster.masters = u16::try_from(state.nodes.len()).unwrap_or(u16::MAX).max(1);
    (cluster.replicas, cluster.formed, cluster.version) = (0, false, case.version);
    cluster.assumed_version = state.version().is_none().then_some(case.version);
    if state.nodes.iter().zip(1..).any(|(node, number)| node.name != format!("n{number}")) {
        cluster.names = state.nodes.iter().map(|node| node.name.clone()).collect();
    }
    cluster.nodes = (0..state.nodes.len()).map(|node| recorder.spec(node)).collect();
    scenario.timeline = recorder.network_faults().into_iter().chain(recorder.restarts()).collect();
    scenario.until = settling_time(state);
    scenario
}

/// A run's verdict does not mention open slots, so redis-cli shows them at the end.
fn final_check(state: &ClusterState, until: Span) -> Option<Entry> {
    let node = state.open_slots.first()?.node;
    let line =
        CommandLine::new(&format!("--cluster check {}:{}", state.name(node), endpoints(state)[node].port))
            .ok()?;
    let action =
        Action::Cli { terminal: "cli".to_owned(), line, typed: Vec::new(), exit: None, prints: Vec::new() };
    Some(entry("open-slots".to_owned(), until - Span::from_secs(5), action))
}

pub(crate) fn assumptions(state: &ClusterState, case: &Case) -> String {
    let mut sentences = vec!["The state of a real cluster, without its keys.".to_owned()];
    if state.is_partial() {
        sentences.push("The input leaves out nodes, so this is not the whole cluster.".to_owned());
    }
    if state.version().is_none() {
        sentences.push(format!("The input does not show the version; {} is assumed.", case.version.name()));
    }
    if state.known_timeout().is_none() {
        sentences.push("The input does not show the node timeout; the default is assumed.".to_owned());
    }
    let silent = state.select(|node| node.status == Status::Silent);
    if !silent.is_empty() {
        let verb = rcsim_protocol::phrases::agreeing(silent.len(), "is", "are");
        sentences.push(format!(
            "{} {verb} assumed to be down, but may only be out of reach.",
            state.names(&silent)
        ));
    }
    for node in (0..state.nodes.len()).filter(|node| case.nodes[*node].is_stuck) {
        let name = state.name(node);
        sentences.push(format!(
            "{name} starts no election in the real cluster; a restart at time 0 has the same effect."
        ));
    }
    sentences.join(" ")
}

struct Recorder<'a> {
    state: &'a ClusterState,
    case: &'a Case,
    endpoints: Vec<Endpoint>,
}

impl Recorder<'_> {
    fn spec(&self, index: usize) -> NodeOverride {
        let node = &self.state.nodes[index];
        let endpoint = self.endpoints[index];
        let mut settings = self.state.settings(index).to_vec();
        if endpoint.port != DEFAULT_PORT {
            settings.push(("port".to_owned(), endpoint.port.to_string()));
        }
        if Some(endpoint.cport) != endpoint.port.checked_add(BUS_PORT_DISTANCE) {
            settings.push(("cluster-port".to_owned(), endpoint.cport.to_string()));
        }
        if node.never_fails_over {
            settings.push(("cluster-replica-no-failover".to_owned(), "yes".to_owned()));
        }
        let version =
            self.state.info(index).and_then(|info| info.version).filter(|it| *it != self.case.version);
        NodeOverride {
            name: node.name.clone(),
            address: Some(endpoint.ip),
            settings,
            version,
            nodes_conf: self.nodes_conf(index, version.unwrap_or(self.case.version)),
            down_for: (!self.case.runs(self.state, index)).then(|| node.silent_for.unwrap_or(DOWN_FOR)),
            ..NodeOverride::default()
        }
    }

    fn network_faults(&self) -> Vec<Entry> {
        let state = self.state;
        let target = |node: &usize| Target::Node(state.name(*node).to_owned());
        let mut groups = state.links.groups.clone();
        let mut cuts = state.links.broken.clone();
        let silent = state.select(|node| node.status == Status::Silent && self.case.silent_nodes_run);
        if is_only_a_link_in_doubt(state) {
            let viewers = state.select(|node| node.view.is_some() && !node.is_outside);
            cuts.extend(viewers.iter().flat_map(|viewer| silent.iter().map(|node| (*viewer, *node))));
        } else if !silent.is_empty() {
            groups.push(silent);
        }
        let mut entries = Vec::new();
        if groups.len() > 1 {
            let groups = groups.iter().map(|group| group.iter().map(target).collect()).collect();
            entries.push(entry(
                "partition-1".to_owned(),
                Span::ZERO,
                Action::Partition { groups, length: None },
            ));
        }
        for (from, to) in &cuts {
            let id = format!("{}-misses-{}", state.name(*from), state.name(*to));
            entries.push(entry(
                id,
                Span::ZERO,
                Action::Cut { from: target(from), to: target(to), length: None },
            ));
        }
        entries
    }

    fn restarts(&self) -> Vec<Entry> {
        let stuck = (0..self.state.nodes.len()).filter(|node| self.case.nodes[*node].is_stuck);
        let restart = |name: &str| {
            let who = Target::Node(name.to_owned());
            let start =
                Action::Restart { who: who.clone(), disk: DiskContents::Kept, address: Address::Same };
            [
                entry(format!("{name}-loses-its-link-history"), Span::ZERO, Action::Crash(who)),
                entry(format!("{name}-restarts"), Span::from_millis(1), start),
            ]
        };
        stuck.flat_map(|node| restart(self.state.name(node))).collect()
    }

    fn nodes_conf(&self, node: usize, version: Version) -> Vec<String> {
        let view = self.view_of(node);
        let mut lines: Vec<String> = view.nodes.iter().map(|line| self.line(line, &view, version)).collect();
        lines.push(format!(
            "vars currentEpoch {} lastVoteEpoch {}",
            view.current_epoch.0, view.last_vote_epoch.0
        ));
        lines
    }

    /// The view of a node: its own, or else that of a node that hears it, with the node itself as `myself`.
    fn view_of(&self, index: usize) -> RecordedView {
        let state = self.state;
        let node = &self.state.nodes[index];
        let mut view = state.view_of(index).cloned().unwrap_or_else(|| self.borrowed_view(node));
        // A replica cannot forget its master.
        let master = node.master.and_then(|id| state.index_of(id)).map(|master| &state.nodes[master]);
        if let Some(master) = master.filter(|master| view.node(master.id).is_none()) {
            view.nodes.push(self.own_line(master, NodeFlags::FAIL));
        }
        for line in view.nodes.iter_mut() {
            (line.migrating, line.importing) = (Vec::new(), Vec::new());
            if let Some(master) = master.filter(|it| it.id == line.id && !it.runs() && node.view.is_none()) {
                line.slots = master.slots.clone();
            }
            if line.id == node.id {
                self.mark_open_slots(index, line);
            }
        }
        view
    }

    fn borrowed_view(&self, node: &KnownNode) -> RecordedView {
        let hears_it = |view: &RecordedView| view.node(node.id).is_some_and(|line| view.hears(line));
        let views = self.state.member_views().map(|(_, view)| view);
        let witness =
            views.max_by_key(|view| (hears_it(view), view.me().is_some_and(|me| me.master.is_none())));
        let mut view = witness.cloned().unwrap_or_default();
        let is_beside_witness = hears_it(&view);
        view.nodes.retain(|line| line.id != node.id);
        for line in view.nodes.iter_mut() {
            line.flags.set(NodeFlags::MYSELF, false);
            line.slots = line.slots.without(&node.slots);
            // A node that the witness does not hear has not seen the same failures.
            if !is_beside_witness {
                line.flags.set(NodeFlags::PFAIL | NodeFlags::FAIL, false);
                line.ping_sent = 0;
            }
        }
        view.nodes.insert(0, self.own_line(node, NodeFlags::MYSELF));
        view.last_vote_epoch = Epoch::ZERO;
        view
    }

    fn own_line(&self, node: &KnownNode, flags: NodeFlags) -> SavedNode {
        let role = if node.is_replica { NodeFlags::SLAVE } else { NodeFlags::MASTER };
        let line = summary_line(node.id, &node.host, node.port, flags | role);
        SavedNode { master: node.master, config_epoch: node.epoch, slots: node.slots.clone(), ..line }
    }

    fn mark_open_slots(&self, node: usize, line: &mut SavedNode) {
        let state = self.state;
        let id = line.id;
        let own = state
            .open_slots
            .iter()
            .filter(|mark| mark.node == node)
            .map(|it| (it.is_source, it.slot, it.peer));
        let unseen = unseen_ends(state).into_iter().map(|index| state.open_slots[index]);
        let mirrored = unseen.filter(|mark| mark.peer == id && self.case.has_both_marks);
        for (is_source, slot, peer) in
            own.chain(mirrored.map(|it| (!it.is_source, it.slot, state.nodes[it.node].id)))
        {
            if is_source { &mut line.migrating } else { &mut line.importing }.push((slot, peer));
        }
    }

    /// The address of a line in the simulation: that of its node, of the node that listens there now, or of none.
    fn address(&self, line: &SavedNode, view: &RecordedView) -> String {
        let is_there = |node: &KnownNode| (&node.host, node.port) == (&line.ip, line.port);
        let subject = self.state.index_of(line.id).filter(|node| {
            let node = &self.state.nodes[*node];
            view.hears(line) || (is_there(node) && (node.status != Status::Replaced || !node.has_address()))
        });
        let occupant = || self.state.select(|node| node.runs() && is_there(node)).first().copied();
        match subject.or_else(occupant).map(|node| self.endpoints[node]) {
            _ if line.flags.any(NodeFlags::NOADDR) => ":0@0".to_owned(),
            Some(Endpoint { ip, port, cport }) => format!("{ip}:{port}@{cport}"),
            None => format!("{NOWHERE}:{}@{}", line.port, line.cport),
        }
    }

    fn line(&self, node: &SavedNode, view: &RecordedView, version: Version) -> String {
        let shard = match version.has(Change::ShardIds) {
            true => format!(",,shard-id={}", self.shard_id(node.id)),
            false => String::new(),
        };
        let master = node.master.map_or("-".to_owned(), |master| master.to_string());
        let link = if view.hears(node) { "connected" } else { "disconnected" };
        let address = self.address(node, view);
        let epoch = node.config_epoch.0;
        let times = format!("{} {}", node.ping_sent, node.pong_received);
        let mut line = format!("{} {address}{shard} {} {master} {times} {epoch} {link}", node.id, node.flags);
        for (first, last) in node.slots.runs() {
            let first = first.number();
            let last = last.number();
            line += &if first == last { format!(" {first}") } else { format!(" {first}-{last}") };
        }
        line.extend(node.migrating.iter().map(|(slot, to)| format!(" [{}->-{to}]", slot.number())));
        line.extend(node.importing.iter().map(|(slot, from)| format!(" [{}-<-{from}]", slot.number())));
        line
    }

    /// CLUSTER NODES does not show shard ids. A master shares one with its replicas (DV-1).
    fn shard_id(&self, id: NodeId) -> NodeId {
        self.state.index_of(id).and_then(|node| self.state.nodes[node].master).unwrap_or(id).derived()
    }
}

/// Whether the silent nodes, if they run, are missed only by the nodes that gave views: a majority that missed them
/// would have marked them FAIL.
pub(crate) fn is_only_a_link_in_doubt(state: &ClusterState) -> bool {
    let has_unheard_voter =
        state.masters().iter().any(|it| state.nodes[*it].runs() && state.nodes[*it].view.is_none());
    has_unheard_voter && state.votes() >= state.quorum()
}

pub(crate) fn entry(id: String, at: Span, action: Action) -> Entry {
    Entry::new(id, When::At(at), action).optional()
}
