//! Records facts that events do not contain and that explanations need: roles, settings, addresses, replication
//! offsets, the voters that a replica could reach, and who told whom.
//!
//! It follows a run as an observer. Without it an explanation leaves out the sentences that need these facts.

use std::net::IpAddr;
use std::ops::{Deref, Range};

use litemap::LiteMap;
use rcsim_observe::event::Topic;
use rcsim_observe::{
    DetailKinds, Details, Event, EventKind, Names, NodeView, Observable, Observer, Place, Process, Record,
    Summary, WorldView,
};
use rcsim_protocol::{Change, NodeFlags, NodeIx, Offset, Settings, Version};
use rcsim_report::Tellers;
use rcsim_report::roles::{History, RecordedRoles, Role};
use rcsim_report::time::{second_digits, stamp};

/// The interval at which all nodes are read, in ns, because a master's refusal to sync has no event.
const SAMPLE_NS: u64 = 1_000_000_000;

/// The states of all nodes during a run.
#[derive(Clone, Default)]
pub struct NodeStates {
    /// By place: each state with its start in ns. A node keeps its last state while its process is down.
    states: Vec<Vec<(u64, NodeState)>>,
    /// Each node's settings with their start in ns.
    settings: LiteMap<Place, Vec<(u64, Settings)>>,
    /// The present address of each host.
    addresses: Vec<IpAddr>,
    /// When nodes got another address, in ns.
    moves: Vec<(Place, u64)>,
    next_sample_ns: u64,
    electorates: Vec<Electorate>,
    promotions: Vec<PromotionOffsets>,
    /// The events that a server binary does not show, with the cause.
    hidden_events: LiteMap<(EventKind, Place), &'static str>,
    tellers: Tellers,
}

/// Leaves out the states, because they contain passwords.
impl std::fmt::Debug for NodeStates {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NodeStates").finish_non_exhaustive()
    }
}

/// The role and the settings of a node, in its own view.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct NodeState {
    pub(crate) is_master: bool,
    pub(crate) master: Option<NodeIx>,
    pub(crate) has_slots: bool,
    /// Whether it is receiving or loading its master's snapshot.
    pub(crate) is_in_full_sync: bool,
    /// Whether its own entry in its table has the present address of its host.
    pub(crate) knows_own_address: bool,
    pub(crate) node_timeout_ms: u64,
    /// Of replicas with equal offsets, the one with the smaller node id goes first (DV-16).
    pub(crate) ids_break_ties: bool,
    pub(crate) version: Version,
    /// The error with which its master refuses to sync.
    pub(crate) master_refusal: Option<String>,
    requirepass: String,
    masterauth: String,
    has_masteruser: bool,
}

/// A mismatch between the `masterauth` of a replica and the `requirepass` of its master.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PasswordMismatch {
    Missing,
    Wrong,
    Unwanted,
}

/// The masters with slots in the table of a replica, at a moment when it needed their majority.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Electorate {
    pub(crate) at_ns: u64,
    replica: Place,
    /// Each with the reason why the replica could not reach it.
    pub(crate) voters: Vec<(NodeIx, Option<Absence>)>,
}

/// Why a master cannot answer a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Absence {
    /// No process with its node id runs.
    Down,
    Paused,
    /// The network does not carry packets in both directions.
    CutOff,
    /// The replica has an outdated address of it.
    Moved,
}

/// The replication offsets at a promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PromotionOffsets {
    at_ns: u64,
    place: Place,
    pub(crate) own: Offset,
    /// Whether the new master is known to have had no key.
    pub(crate) is_empty: bool,
    /// The offset of the replaced master, if its process still ran.
    pub(crate) old_master: Option<Offset>,
}

impl NodeStates {
    /// No facts, for a run that was not observed.
    pub(crate) const fn none() -> &'static NodeStates {
        static NONE: NodeStates = NodeStates {
            states: Vec::new(),
            settings: LiteMap::new(),
            addresses: Vec::new(),
            moves: Vec::new(),
            next_sample_ns: 0,
            electorates: Vec::new(),
            promotions: Vec::new(),
            hidden_events: LiteMap::new(),
            tellers: Tellers::NONE,
        };
        &NONE
    }

    /// The node whose bus message brought the news in this record. Server binaries do not show it.
    pub fn teller(&self, record: &Record) -> Option<NodeIx> {
        self.tellers.of(record)
    }

    /// The state of a node after all events up to a time.
    pub(crate) fn at(&self, place: Place, at_ns: u64) -> Option<&NodeState> {
        let states = self.states.get(place.index())?;
        let count = states.partition_point(|(since_ns, _)| *since_ns <= at_ns);
        states[..count].last().map(|(_, state)| state)
    }

    /// The settings of a node at a time.
    pub(crate) fn settings(&self, place: Place, at_ns: u64) -> Option<&Settings> {
        self.settings
            .get(&place)?
            .iter()
            .rfind(|(since_ns, _)| *since_ns <= at_ns)
            .map(|(_, settings)| settings)
    }

    /// Whether a node got another address at this time.
    pub(crate) fn has_moved(&self, place: Place, at_ns: u64) -> bool {
        self.moves.contains(&(place, at_ns))
    }

    /// The electorates of a replica in a period, in order of time.
    pub(crate) fn electorates(&self, replica: Place, from_ns: u64, to_ns: u64) -> Vec<&Electorate> {
        let is_meant = |it: &&Electorate| it.replica == replica && (from_ns..=to_ns).contains(&it.at_ns);
        self.electorates.iter().filter(is_meant).collect()
    }

    /// The offsets at the promotion of a record.
    pub(crate) fn offsets(&self, promotion: &Record) -> Option<PromotionOffsets> {
        self.promotions
            .iter()
            .copied()
            .find(|it| it.at_ns == promotion.at_ns && Some(it.place) == promotion.place)
    }

    /// The reason why events of this kind may be missing at a place, or at any place.
    pub(crate) fn why_hidden(&self, kind: EventKind, place: Option<Place>) -> Option<&'static str> {
        let is_meant =
            |(hidden, at): &(EventKind, Place)| *hidden == kind && place.is_none_or(|place| place == *at);
        self.hidden_events.iter().find(|(key, _)| is_meant(key)).map(|(_, cause)| *cause)
    }

    fn read_all(&mut self, world: &dyn WorldView) {
        let addresses: Vec<IpAddr> = world.host_addresses().into_iter().map(|(address, _)| address).collect();
        for place in (0..world.place_count()).map(Place) {
            self.read(place, world);
            self.read_settings(place, world);
            if self.addresses.get(place.index()).is_some_and(|old| Some(old) != addresses.get(place.index()))
            {
                self.moves.push((place, world.now_ns()));
            }
        }
        self.addresses = addresses;
    }

    fn read_settings(&mut self, place: Place, world: &dyn WorldView) {
        let Some(settings) = world.last_settings(place) else { return };
        let known = self.settings.entry(place).or_default();
        if known.last().is_none_or(|(_, last)| last != settings) {
            known.push((world.now_ns(), settings.clone()));
        }
    }

    fn read(&mut self, place: Place, world: &dyn WorldView) {
        let Some(node) = world.node(place) else { return };
        for spot in node.blind_spots() {
            if let Observable::Event(kind) = spot.hidden {
                self.hidden_events.insert((kind, place), spot.cause);
            }
        }
        let Some(state) = NodeState::of(node, place, world) else { return };
        if self.states.len() <= place.index() {
            self.states.resize(place.index() + 1, Vec::new());
        }
        let states = &mut self.states[place.index()];
        if states.last().is_none_or(|(_, last)| *last != state) {
            states.push((world.now_ns(), state));
        }
    }

    fn note_promotion(&mut self, place: Place, old_master: NodeIx, world: &dyn WorldView) {
        let Some(node) = world.node(place) else { return };
        let old =
            world.place_of(old_master).and_then(|place| world.node(place)).filter(|it| it.me() == old_master);
        let at_ns = world.now_ns();
        let own = node.offset();
        let old_master = old.map(NodeView::offset);
        let is_empty = node.can_read_keys() && node.slots_with_keys().is_empty();
        self.promotions.push(PromotionOffsets { at_ns, place, own, is_empty, old_master });
    }
}

impl Observer for NodeStates {
    fn details(&self) -> DetailKinds {
        DetailKinds { messages: true, ..DetailKinds::default() }
    }

    fn observe_details(&mut self, details: &Details, _: &dyn WorldView) {
        self.tellers.note_messages(&details.messages);
    }

    fn sample_every_ns(&self) -> u64 {
        SAMPLE_NS
    }

    fn sample(&mut self, world: &dyn WorldView) {
        // The lab samples more often.
        if world.now_ns() >= self.next_sample_ns {
            self.next_sample_ns = world.now_ns() + SAMPLE_NS / 2;
            self.read_all(world);
        }
    }

    fn record(&mut self, record: &Record, world: &dyn WorldView) {
        let Some(place) = record.place else {
            // CONFIG SET has no event of its own.
            return self.read_all(world);
        };
        self.tellers.note_record(record);
        self.read(place, world);
        if matches!(record.event.kind().topic(), Topic::Memory | Topic::Persistence)
            || record.event.kind() == EventKind::Started
        {
            self.read_settings(place, world);
        }
        let needs_voters = match record.event {
            Event::ElectionStarted { .. } => true,
            Event::Pfail { .. } => world.node(place).is_some_and(suspects_its_master),
            Event::Promoted { old_master: Some(old), .. } => return self.note_promotion(place, old, world),
            _ => false,
        };
        if needs_voters {
            self.electorates.extend(Electorate::of(place, world));
        }
    }
}

fn suspects_its_master(node: &dyn NodeView) -> bool {
    let master = node.peer(node.me()).and_then(|me| node.peer(me.master?));
    master.is_some_and(|master| master.flags.any(NodeFlags::PFAIL) || master.flags.any(NodeFlags::FAIL))
}

impl NodeState {
    fn of(node: &dyn NodeView, place: Place, world: &dyn WorldView) -> Option<NodeState> {
        let me = node.peer(node.me())?;
        let settings = node.settings();
        Some(NodeState {
            is_master: me.flags.any(NodeFlags::MASTER),
            master: me.master,
            knows_own_address: world.has_address(place, me.address),
            is_in_full_sync: node.is_in_full_sync(),
            has_slots: !me.slots.is_empty(),
            node_timeout_ms: settings.cluster_node_timeout.max(0).unsigned_abs(),
            ids_break_ties: node.version().has(Change::SmallerIdBreaksTies)
                && node.settings().cluster_replica_priority == 0,
            version: node.version(),
            master_refusal: node.master_refusal().map(str::to_owned),
            requirepass: settings.requirepass.clone(),
            masterauth: settings.masterauth.clone(),
            has_masteruser: !settings.masteruser.is_empty(),
        })
    }

    /// Compares this replica's `masterauth` with its master's `requirepass`. The passwords of ACL users are not known here.
    pub(crate) fn password_mismatch(&self, master: &NodeState) -> Option<PasswordMismatch> {
        match (self.masterauth.as_str(), master.requirepass.as_str()) {
            (offered, wanted) if offered == wanted => None,
            ("", _) => Some(PasswordMismatch::Missing),
            _ if self.has_masteruser => None,
            (_, "") => Some(PasswordMismatch::Unwanted),
            _ => Some(PasswordMismatch::Wrong),
        }
    }
}

impl Electorate {
    fn of(replica: Place, world: &dyn WorldView) -> Option<Electorate> {
        let view = world.node(replica)?;
        let voter = |node: NodeIx| {
            let peer =
                view.peer(node).filter(|it| it.flags.any(NodeFlags::MASTER) && !it.slots.is_empty())?;
            let Some(place) = world.place_of(node) else {
                // For a master outside the simulation, only the replica's flags about it are known.
                let is_silent = peer.flags.any(NodeFlags::PFAIL) || peer.flags.any(NodeFlags::FAIL);
                return Some((node, is_silent.then_some(Absence::CutOff)));
            };
            let absence = if world.node(place).is_none_or(|it| it.me() != node) {
                Some(Absence::Down)
            } else if world.process(place) == Process::Paused {
                Some(Absence::Paused)
            } else if !world.reaches(replica, place) || !world.reaches(place, replica) {
                Some(Absence::CutOff)
            } else {
                (!world.has_address(place, peer.address)).then_some(Absence::Moved)
            };
            Some((node, absence))
        };
        let voters = view.table().into_iter().filter_map(voter).collect();
        Some(Electorate { at_ns: world.now_ns(), replica, voters })
    }

    /// The size of a majority (EL-11).
    pub(crate) fn needed(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    pub(crate) fn reachable(&self) -> usize {
        self.voters.iter().filter(|(_, absence)| absence.is_none()).count()
    }

    pub(crate) fn absent(&self) -> Vec<NodeIx> {
        self.voters.iter().filter(|(_, absence)| absence.is_some()).map(|(voter, _)| *voter).collect()
    }

    pub(crate) fn lacks_majority(&self) -> bool {
        self.reachable() < self.needed()
    }
}

/// A finished run with all its records, and the states of its nodes.
#[derive(Clone, Copy, Debug)]
pub struct RecordedRun<'a> {
    /// The run.
    pub summary: &'a Summary,
    /// The states that an observer of the same run recorded.
    pub states: &'a NodeStates,
}

impl<'a> From<&'a Summary> for RecordedRun<'a> {
    fn from(summary: &'a Summary) -> RecordedRun<'a> {
        RecordedRun { summary, states: NodeStates::none() }
    }
}

impl Deref for RecordedRun<'_> {
    type Target = Summary;

    fn deref(&self) -> &Summary {
        self.summary
    }
}

impl RecordedRoles for NodeStates {
    fn role_at(&self, place: Place, at_ns: u64) -> Option<Role> {
        let state = self.at(place, at_ns)?;
        Some(if state.is_master { Role::Master } else { Role::Replica(state.master) })
    }
}

impl<'a> RecordedRun<'a> {
    /// The place of a target that names one node.
    pub(crate) fn place_named(self, target: &rcsim_scenario::Target) -> Option<Place> {
        let rcsim_scenario::Target::Node(name) = target else { return None };
        self.summary.names.places.iter().position(|place| place == name).map(|index| Place(index as u32))
    }

    pub(crate) fn history(self) -> History<'a> {
        History { summary: self.summary, roles: Some(self.states) }
    }

    /// The place where a node runs or ran.
    pub(crate) fn place_of(self, node: NodeIx) -> Option<Place> {
        self.history().place_of(node)
    }

    /// The number of records up to a time.
    pub(crate) fn count_until(self, at_ns: u64) -> usize {
        self.records.partition_point(|record| record.at_ns <= at_ns)
    }

    /// The last record among these indexes with a matching event at a place.
    pub(crate) fn last_at(
        self,
        place: Place,
        indexes: Range<usize>,
        is_it: impl Fn(&Event) -> bool,
    ) -> Option<usize> {
        self.history().last_at(place, indexes, is_it)
    }

    /// The first record among these indexes with a matching event at a place.
    pub(crate) fn first_at(
        self,
        place: Place,
        mut indexes: Range<usize>,
        is_it: impl Fn(&Event) -> bool,
    ) -> Option<usize> {
        indexes.find(|index| self.records[*index].place == Some(place) && is_it(&self.records[*index].event))
    }

    /// The names as of a time: a node is not called `old` before its place has a new one.
    pub(crate) fn names_at(self, at_ns: u64) -> Names {
        Names { now_ns: Some(at_ns), ..self.names.clone() }
    }

    /// A time of the run, as reports print it.
    pub(crate) fn time(self, at_ns: u64) -> String {
        stamp(at_ns, second_digits(self.summary))
    }
}
