//! The facts that all views give together: the nodes, which of them run, and which reach each other.
//!
//! Nodes are referred to by their index in [`ClusterState::nodes`], which is also their place in a simulation.

mod last_reports;
mod links;
mod members;
mod moved_keys;
mod rivals;
mod selection;
mod stray_keys;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use litemap::LiteMap;
use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{
    Change, Epoch, Gather, NodeFlags, NodeId, SLOT_COUNT, Settings, SharedSort, Slot, SlotSet, Version,
};
use rcsim_report::escape::in_line;
use rcsim_runner::Workers;
use rcsim_scenario::Span;

use crate::input::{Input, ServerInfo, Silence};
use crate::lost_data::LostData;
use crate::view::{RecordedView, Source};
use crate::words::listed;
use last_reports::LastReport;
pub(crate) use links::Links;
pub(crate) use rivals::Rivals;
pub(crate) use stray_keys::StrayKeys;

/// The evidence about a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    /// It gave a view, or a view hears it.
    Running,
    /// No view hears it, but none has marked it FAIL: it may be down, or only out of their reach.
    Silent,
    /// It is marked FAIL, or its port refuses connections.
    Down,
    /// A node with another id answers at its address.
    Replaced,
}

/// One node, as all views together know it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KnownNode {
    /// Its name in scenarios and answers: `n1` has the first slots, and the replicas follow the masters. See also
    /// [`ClusterState::named_by_id`].
    pub(crate) name: String,
    pub(crate) id: NodeId,
    /// Its IP or host name; empty if no view has it.
    pub(crate) host: String,
    /// The client port; 0 if no view has it.
    pub(crate) port: u16,
    /// The port of the cluster bus.
    pub(crate) cport: u16,
    pub(crate) is_replica: bool,
    pub(crate) master: Option<NodeId>,
    /// The slots that it claims, or that others still assign to it if it does not run.
    pub(crate) slots: SlotSet,
    pub(crate) epoch: Epoch,
    /// The index of its own view.
    pub(crate) view: Option<usize>,
    pub(crate) status: Status,
    /// The time since any view last heard it, if that shows.
    pub(crate) silent_for: Option<Span>,
    /// It has `cluster-replica-no-failover yes`.
    pub(crate) never_fails_over: bool,
    /// It knows no other node, and no other node knows it.
    pub(crate) is_outside: bool,
    /// Some view has a line about it. Otherwise it is only inferred from its replicas.
    pub(crate) is_listed: bool,
    /// Some view gives it slots.
    pub(crate) is_listed_as_owner: bool,
    /// The masters, which vote, all have it in their tables.
    pub(crate) is_known_to_voters: bool,
    /// Some view has it marked FAIL, but hears it (FD-14).
    pub(crate) is_back: bool,
    /// The running node that listens at its address now, or may do so because that address is lost.
    pub(crate) successor: Option<usize>,
    /// Why the collect script got no node table at its address.
    pub(crate) silence: Option<Silence>,
}

impl KnownNode {
    pub(crate) fn runs(&self) -> bool {
        self.status == Status::Running
    }

    /// Whether the collect script found no process at its address.
    pub(crate) fn is_refusing(&self) -> bool {
        self.silence == Some(Silence::Refused)
    }

    pub(crate) fn has_address(&self) -> bool {
        !self.host.is_empty() && self.port != 0
    }
}

/// One end of an unfinished slot migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OpenSlot {
    pub(crate) node: usize,
    pub(crate) slot: Slot,
    /// The mark is MIGRATING, not IMPORTING.
    pub(crate) is_source: bool,
    /// The other end.
    pub(crate) peer: NodeId,
}

/// The state of one cluster, as its nodes report it.
#[derive(Clone, Debug)]
pub struct ClusterState {
    pub(crate) views: Vec<RecordedView>,
    pub(crate) nodes: Vec<KnownNode>,
    pub(crate) links: Links,
    pub(crate) open_slots: Vec<OpenSlot>,
    /// The running masters that claim the same slots.
    pub(crate) rivals: Vec<Rivals>,
    /// The masters that have keys in slots which they neither own nor are being sent.
    pub(crate) stray_keys: Vec<StrayKeys>,
    /// The INFO replies that cannot be attributed to a node.
    pub(crate) loose_infos: Vec<ServerInfo>,
    /// `--cluster check` found that the nodes disagree about slots.
    pub(crate) reports_disagreement: bool,
    /// An error of redis-cli or a server in the input.
    pub(crate) tool_error: Option<String>,
    /// Sentences about the input itself.
    pub(crate) notes: Vec<String>,
    /// The IDs of which the input has only the first digits, with these digits.
    pub(crate) short_ids: BTreeMap<NodeId, String>,
    /// Who simulates its cases.
    pub workers: Workers,
    last_reports: BTreeMap<usize, LastReport>,
    /// Its sentences name nodes, so it is only worked out when they have their final names.
    lost_data: OnceLock<LostData>,
    /// The index of each node.
    indexes: BTreeMap<NodeId, usize>,
    /// The indexes of each master's running replicas.
    replicas: LiteMap<NodeId, Vec<usize>>,
}

impl ClusterState {
    /// The clusters of the input, the largest first. Views that have no node in common are of different clusters.
    pub fn all_of(input: Input) -> Vec<ClusterState> {
        let mut states: Vec<ClusterState> = selection::clusters(input.views)
            .into_iter()
            .map(|views| ClusterState::of(views, &input.silences))
            .collect();
        // That a dead node refuses connections is neither an error nor news.
        let dead = states.iter().flat_map(|state| &state.nodes).filter(|node| !node.runs());
        let dead: BTreeSet<String> = dead.map(|node| format!("{}:{}", node.host, node.port)).gather();
        let mut notes = Vec::new();
        for ((host, port), silence) in &input.silences {
            if *silence != Silence::Refused || !dead.contains(&format!("{host}:{port}")) {
                notes.push(format!("{}:{port} {}", in_line(host), silence.text()));
            }
        }
        notes.extend(input.notes);
        if !input.short_ids.is_empty() {
            notes.push(SHORT_IDS.to_owned());
        }
        let is_of_dead_node = |error: &String| {
            let address = error.strip_prefix("Could not connect to").and_then(|rest| rest.split_once(" at "));
            address
                .and_then(|(_, rest)| rest.split(": ").next())
                .is_some_and(|address| dead.contains(address))
        };
        states.iter_mut().for_each(|state| state.short_ids.clone_from(&input.short_ids));
        if let Some(first) = states.first_mut() {
            first.notes.splice(0..0, notes);
            first.tool_error = input.tool_errors.into_iter().find(|error| !is_of_dead_node(error));
            first.loose_infos = input.loose_infos;
        }
        states
    }

    fn of(all: Vec<RecordedView>, silences: &BTreeMap<(String, u16), Silence>) -> ClusterState {
        let (mut views, mut notes) = selection::current(&all);
        notes.extend(selection::doubt_completeness(&mut views));
        let nodes = members::known_nodes(&views, silences);
        let links = Links::between(&nodes, &views);
        let checks = all.iter().rfind(|view| view.source == Source::Check);
        let open_slots = open_slots(&nodes, views.iter().chain(checks));
        let reports_disagreement = checks.is_some_and(|check| check.reports_disagreement);
        let mut indexes = BTreeMap::new();
        let mut replicas = LiteMap::<NodeId, Vec<usize>>::new();
        for (index, node) in nodes.iter().enumerate() {
            indexes.entry(node.id).or_insert(index);
            if let Some(master) = node.master
                && node.runs()
            {
                replicas.entry(master).or_default().push(index);
            }
        }
        ClusterState {
            stray_keys: stray_keys::find(&nodes, &views, &open_slots),
            rivals: rivals::find(&nodes),
            loose_infos: Vec::new(),
            short_ids: BTreeMap::new(),
            last_reports: last_reports::find(&nodes, &all),
            lost_data: OnceLock::new(),
            workers: Workers::CALLER,
            views,
            nodes,
            links,
            open_slots,
            reports_disagreement,
            tool_error: None,
            notes,
            indexes,
            replicas,
        }
    }

    /// Names each node after its ID, as in `n-8ee0`. Unlike its number, this name survives a failover, a new address, and
    /// the coming and going of other nodes.
    pub fn named_by_id(mut self) -> ClusterState {
        members::name_by_id(&mut self.nodes, &self.views);
        self.lost_data.take();
        self
    }

    pub(crate) fn lost_data(&self) -> &LostData {
        self.lost_data.get_or_init(|| LostData::of(self))
    }

    /// The last news of a node that does not run.
    pub(crate) fn last_report(&self, node: usize) -> LastReport {
        self.last_reports.get(&node).copied().unwrap_or_default()
    }

    /// The first eight digits of a node's ID, or as many as the input has.
    pub(crate) fn id_start(&self, node: usize) -> String {
        let id = self.nodes[node].id;
        self.short_ids.get(&id).map_or_else(|| id.short(), |digits| digits.chars().take(8).collect())
    }

    /// Sentences about parts of the input that were not used, or that weaken the answer.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// The indexes of the nodes that pass a test.
    pub(crate) fn select(&self, test: impl Fn(&KnownNode) -> bool) -> Vec<usize> {
        (0..self.nodes.len()).filter(|index| test(&self.nodes[*index])).collect()
    }

    pub(crate) fn index_of(&self, id: NodeId) -> Option<usize> {
        self.indexes.get(&id).copied()
    }

    pub(crate) fn name(&self, node: usize) -> &str {
        &self.nodes[node].name
    }

    /// `n1, n2 and n3`.
    pub(crate) fn names(&self, nodes: &[usize]) -> String {
        listed(&nodes.iter().map(|node| self.name(*node).to_owned()).collect::<Vec<_>>())
    }

    /// The name of the node with this id, or the start of the id if no view lists it.
    pub(crate) fn name_of(&self, id: NodeId) -> String {
        self.index_of(id).map_or_else(|| format!("{}…", id.short()), |node| self.name(node).to_owned())
    }

    /// Whether any table has one of these flags for the node.
    pub(crate) fn is_flagged(&self, node: usize, flags: NodeFlags) -> bool {
        self.views.iter().filter_map(|view| view.node(self.nodes[node].id)).any(|line| line.flags.any(flags))
    }

    pub(crate) fn view_of(&self, node: usize) -> Option<&RecordedView> {
        self.nodes[node].view.map(|view| &self.views[view])
    }

    pub(crate) fn info(&self, node: usize) -> Option<&ServerInfo> {
        self.view_of(node).map(|view| &view.info)
    }

    /// The number of keys of a node, if the input has its INFO.
    pub(crate) fn keys(&self, node: usize) -> Option<u64> {
        self.info(node)?.keys
    }

    /// The server version of the first node whose INFO the input has.
    pub(crate) fn version(&self) -> Option<Version> {
        self.views.iter().find_map(|view| view.info.version)
    }

    /// The collected settings of a node, or else those of the first node that has some.
    pub(crate) fn settings(&self, node: usize) -> &[(String, String)] {
        let mut infos = self.info(node).into_iter().chain(self.views.iter().map(|view| &view.info));
        infos.find(|info| !info.settings.is_empty()).map_or(&[], |info| &info.settings)
    }

    /// The longest `cluster-node-timeout` of the input.
    pub(crate) fn known_timeout(&self) -> Option<Span> {
        let of = |view: &RecordedView| view.info.setting("cluster-node-timeout")?.parse().ok();
        self.views.iter().filter_map(of).max().map(Span::from_millis)
    }

    /// The node timeout, or its default.
    pub(crate) fn timeout(&self) -> Span {
        self.known_timeout()
            .unwrap_or(Span::from_millis(Settings::default().cluster_node_timeout.unsigned_abs()))
    }

    /// The members that own slots, running or not.
    pub(crate) fn masters(&self) -> Vec<usize> {
        self.select(|node| !node.slots.is_empty() && !node.is_outside)
    }

    /// The masters with slots that are not known to run.
    pub(crate) fn missing_masters(&self) -> Vec<usize> {
        self.select(|node| !node.slots.is_empty() && !node.runs())
    }

    pub(crate) fn running_replicas(&self, master: usize) -> Vec<usize> {
        self.replicas.get(&self.nodes[master].id).cloned().unwrap_or_default()
    }

    /// The running masters without slots, and the nodes outside the cluster.
    pub(crate) fn spares(&self) -> Vec<usize> {
        self.select(|node| node.runs() && !node.is_replica && (node.slots.is_empty() || node.is_outside))
    }

    /// A running member to which commands about the whole cluster go: a master that gave a view, if there is one.
    pub(crate) fn entry_node(&self) -> Option<usize> {
        let rank = |node: &&usize| {
            let known = &self.nodes[**node];
            let lines = self.view_of(**node).map(|view| view.nodes.len());
            (!known.has_address(), lines == Some(1), known.slots.is_empty(), lines.is_none())
        };
        self.links.groups.first()?.iter().min_by_key(rank).copied()
    }

    /// The votes that an election needs.
    pub(crate) fn quorum(&self) -> usize {
        self.masters().len() / 2 + 1
    }

    /// The number of masters in the largest group of nodes that reach each other.
    pub(crate) fn votes(&self) -> usize {
        let votes =
            |group: &Vec<usize>| group.iter().filter(|node| !self.nodes[**node].slots.is_empty()).count();
        self.links.groups.iter().map(votes).max().unwrap_or(0)
    }

    /// Whether a replica would have replaced this master by now if it could: elections follow FAIL within seconds.
    pub(crate) fn is_takeover_overdue(&self, master: usize) -> bool {
        let node = &self.nodes[master];
        let is_failed =
            |view: &RecordedView| view.node(node.id).is_some_and(|it| it.flags.any(NodeFlags::FAIL));
        let limit_ms = 2 * self.timeout().as_millis() + ELECTION_MS;
        self.views.iter().any(is_failed)
            && self.votes() >= self.quorum()
            && node.silent_for.is_some_and(|silent| silent.as_millis() > limit_ms)
    }

    /// The slots that no member's view gives an owner.
    pub(crate) fn unowned_slots(&self) -> SlotSet {
        let all = SlotSet::range(Slot::FIRST, Slot::LAST);
        let claimed =
            self.masters().into_iter().fold(all, |free, node| free.without(&self.nodes[node].slots));
        self.member_views().fold(claimed, |free, (_, view)| free.without(&view.assigned()))
    }

    /// The runs of consecutive slots without an owner.
    pub(crate) fn gaps(&self) -> Vec<SlotSet> {
        self.unowned_slots().runs().into_iter().map(|(first, last)| SlotSet::range(first, last)).collect()
    }

    /// The master that most likely holds the keys of slots without an owner: the one on which most were counted, a spare
    /// one, or the owner of the slot beside them.
    pub(crate) fn likely_holder(&self, slots: &SlotSet) -> Option<usize> {
        let counted = self.stray_keys.iter().map(|stray| (stray.keys_in(slots), stray.node));
        let hiding = self.stray_keys.iter().map(|stray| (stray.hidden, stray.node));
        let most = |(keys, _): &(u64, usize)| *keys > 0;
        if let Some((_, holder)) = counted.max().filter(most).or(hiding.max().filter(most)) {
            return Some(holder);
        }
        let (first, last) = *slots.runs().first()?;
        let beside =
            [first.number().checked_sub(1), Some(last.number() + 1)].map(|it| it.and_then(Slot::new));
        let owner =
            |slot: Slot| self.select(|node| node.runs() && node.slots.contains(slot)).first().copied();
        let neighbours = beside.map(|slot| slot.and_then(owner));
        let enclosing = if neighbours[0] == neighbours[1] { neighbours[0] } else { None };
        let spare = self.spares().into_iter().rev().max_by_key(|spare| self.keys(*spare));
        enclosing.or(spare).or(neighbours[0]).or(neighbours[1])
    }

    /// Whether `--cluster fix` may overlook keys, and give their slots to other masters: it counts only database 0, and
    /// some releases hide the keys of slots that they do not own (DV-120).
    pub(crate) fn may_hide_keys(&self) -> bool {
        let mut versions = self.views.iter().filter_map(|view| view.info.version);
        self.may_have_databases() || versions.any(|version| version.has(Change::ForeignSlotsLookEmpty))
    }

    /// Whether keys may be in other databases than 0, now or by the time of the repair (DV-57).
    pub(crate) fn may_have_databases(&self) -> bool {
        let allows_them = |info: &ServerInfo| {
            info.version.is_some_and(|version| version.has(Change::DatabasesAreCounted))
                && info.number("cluster-databases") != Some(1)
        };
        let mut infos = self.views.iter().map(|view| &view.info);
        self.version().is_none()
            || infos.any(|info| allows_them(info) || info.databases().any(|(number, _)| number > 0))
    }

    /// The views, without those of nodes outside the cluster; each with its node, if it has a `myself`.
    pub(crate) fn member_views(&self) -> impl Iterator<Item = (Option<usize>, &RecordedView)> {
        let with_node = |view| (RecordedView::me(view).and_then(|me| self.index_of(me.id)), view);
        self.views
            .iter()
            .map(with_node)
            .filter(|(node, _)| node.is_none_or(|node| !self.nodes[node].is_outside))
    }

    /// Whether no slot was ever assigned.
    pub(crate) fn is_uncreated(&self) -> bool {
        self.nodes.iter().all(|node| node.slots.is_empty()) && self.unowned_slots().len() == SLOT_COUNT
    }

    /// Whether the only nodes that gave views hear nobody, so that nothing is known about the others.
    pub(crate) fn is_isolated(&self) -> bool {
        !self.views.iter().any(RecordedView::hears_others)
            && self.select(|node| !node.runs() && !node.is_refusing()).len() >= 2
    }

    /// Whether the input leaves out nodes, so that neither a prognosis nor a repair can be trusted.
    pub(crate) fn is_partial(&self) -> bool {
        let is_partial = |view: &RecordedView| match view.source {
            Source::Check => {
                view.is_partial
                    || view.reports_disagreement
                    || view.assigned().len() < SLOT_COUNT
                    || !crate::view::names_only_listed_masters(&view.nodes)
            }
            _ => view.is_partial,
        };
        self.views.iter().any(is_partial)
    }
}

const SHORT_IDS: &str = "some node IDs are shortened. Where a command has ID-OF and a name, put the whole ID, which \
                         CLUSTER NODES shows";
/// An election, with its delay, takes less than this.
const ELECTION_MS: u64 = 5_000;

/// The marks of masters. Replicas of Valkey only mirror those of their masters (DV-12).
fn open_slots<'a>(nodes: &[KnownNode], views: impl Iterator<Item = &'a RecordedView>) -> Vec<OpenSlot> {
    let mut open: Vec<OpenSlot> = Vec::new();
    let masters = nodes.iter().enumerate().filter(|(_, node)| node.runs() && !node.is_replica);
    let masters: BTreeMap<NodeId, usize> = masters.map(|(index, node)| (node.id, index)).gather();
    let has_marks = |line: &&SavedNode| !line.migrating.is_empty() || !line.importing.is_empty();
    for line in views.flat_map(|view| &view.nodes).filter(has_marks) {
        let Some(&node) = masters.get(&line.id) else { continue };
        for (marks, is_source) in [(&line.migrating, true), (&line.importing, false)] {
            open.extend(marks.iter().map(|&(slot, peer)| OpenSlot { node, slot, is_source, peer }));
        }
    }
    open.shared_sort_by_key(|mark| (mark.slot, !mark.is_source, mark.node));
    open.dedup_by_key(|mark| (mark.slot, mark.is_source, mark.node));
    open
}
