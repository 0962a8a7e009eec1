//! State that several checkers need. It is updated with each record before the checkers see it.

pub(crate) mod claims;
pub(crate) mod cluster_state;
pub(crate) mod counted_votes;
pub(crate) mod disk_faults;
pub(crate) mod disturbances;
pub(crate) mod edits;
pub(crate) mod failure_flags;
pub(crate) mod forgotten_trims;
pub(crate) mod group;
pub(crate) mod journal;
pub(crate) mod lossy_logs;
pub(crate) mod own_role;
pub(crate) mod past_events;
pub(crate) mod power_losses;
pub(crate) mod promises;
pub(crate) mod quorum;
pub(crate) mod servers;
pub(crate) mod setups;
pub(crate) mod slot_history;
pub(crate) mod slot_maps;
pub(crate) mod sync_file;
pub(crate) mod time_limits;

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::Departure;
use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::NodeIx;

use self::claims::Claims;
use self::counted_votes::CountedVotes;
use self::disk_faults::DiskFaults;
use self::disturbances::Disturbances;
use self::edits::Edits;
use self::forgotten_trims::ForgottenTrims;
use self::journal::Journal;
use self::lossy_logs::LossyLogs;
use self::power_losses::PowerLosses;
use self::promises::Promises;
use self::servers::Servers;
use self::setups::Setups;
use self::time_limits::TimeLimits;
use crate::blind_spots::BlindSpots;
use crate::turn::OwnState;

/// A process that does not respond: dead, without power, or stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SilentProcess {
    pub(crate) node: NodeIx,
    pub(crate) since_ns: u64,
}

/// Facts about the run so far.
#[derive(Clone, Default)]
pub(crate) struct Facts {
    pub(crate) timing: TimeLimits,
    pub(crate) blind_spots: BlindSpots,
    pub(crate) disturbances: Disturbances,
    pub(crate) claims: Claims,
    pub(crate) counted_votes: CountedVotes,
    pub(crate) power_losses: PowerLosses,
    pub(crate) disk_faults: DiskFaults,
    pub(crate) edits: Edits,
    pub(crate) forgotten_trims: ForgottenTrims,
    pub(crate) lossy_logs: LossyLogs,
    pub(crate) promises: Promises,
    pub(crate) servers: Servers,
    pub(crate) setups: Setups,
    pub(crate) journal: Journal,
    /// For each place, the state after the last turn with a record: during a turn, the state before it.
    pub(crate) before_turn: LiteMap<Place, OwnState>,
    /// For each place, the node whose process runs there or ran there last.
    identities: Vec<Option<NodeIx>>,
    /// For each place, when its process started or continued, in ns.
    awake_since: Vec<u64>,
    pub(crate) silent: LiteMap<Place, SilentProcess>,
    /// Node ids that no longer exist, because the next process on their host found no nodes.conf and created a new
    /// id.
    pub(crate) vanished: BTreeSet<NodeIx>,
    /// The nodes that each place was told to forget.
    forgotten: BTreeSet<(Place, NodeIx)>,
    /// When each process last finished loading its own files or a master's snapshot, in ns.
    pub(crate) loaded_ns: LiteMap<Place, u64>,
}

impl Facts {
    pub(crate) fn new(timing: TimeLimits) -> Facts {
        Facts { timing, ..Facts::default() }
    }

    /// Reads the initial state; only the first call has an effect.
    pub(crate) fn begin(&mut self, world: &dyn WorldView) {
        let count = world.place_count();
        if self.identities.len() == count as usize {
            return;
        }
        self.timing.nodes = u64::from(count);
        self.refresh(world);
        self.awake_since.resize(count as usize, world.now_ns());
        for place in (self.identities.len() as u32..count).map(Place) {
            let node = world.node(place);
            self.identities.push(node.map(|node| node.me()));
            self.blind_spots.read(place, world);
            self.servers.note_start(place, world);
            self.claims.look_at(place, world);
            self.end_turn(place, world);
            self.power_losses.note_founder(place, world);
            self.promises.begin(place, world);
        }
    }

    /// Reads the state of a node after the last record of its turn.
    pub(crate) fn end_turn(&mut self, place: Place, world: &dyn WorldView) {
        if let Some(node) = world.node(place) {
            self.before_turn.insert(place, OwnState::of(node));
        }
    }

    /// Reads the state that changes without events: settings, clocks, stalls, unfinished loads and blind spots.
    pub(crate) fn refresh(&mut self, world: &dyn WorldView) {
        self.blind_spots.read_all(world);
        self.read_setups(world);
        self.disturbances.note_unfinished_loads(world);
    }

    /// Updates the facts with a record. `world` is the state after it.
    pub(crate) fn observe(&mut self, record: &Record, world: &dyn WorldView) {
        self.begin(world);
        self.disturbances.observe(record);
        self.observe_setups(record, world);
        self.journal.observe(record);
        self.disk_faults.observe(record, world);
        self.edits.observe(record, world);
        self.blind_spots.observe(record, world);
        self.claims.look_at_strangers(world);
        let Some(place) = record.place.filter(|place| place.index() < self.identities.len()) else { return };
        self.note_process(place, record);
        PowerLosses::observe(self, place, record, world);
        self.promises.observe(place, record, world);
        self.forgotten_trims.observe(place, record, world.node(place));
        self.lossy_logs.observe(place, record, world.node(place));
        self.counted_votes.observe(place, record, &self.claims);
        // The process that created the new ID may have died before it was up.
        if let Event::Started { node, fresh } = record.event
            && (fresh || world.disk_emptied(place) > 0)
        {
            self.vanished.extend(self.identity(place).filter(|before| *before != node));
        }
        if let Event::Started { node, .. } | Event::IdentityChanged { node } = record.event {
            self.identities[place.index()] = Some(node);
            self.blind_spots.read(place, world);
            self.servers.note_start(place, world);
        }
        match record.event {
            Event::NodeRemoved { node, why: Departure::Forget } => _ = self.forgotten.insert((place, node)),
            Event::ReplicationUp { full: true, .. } if world.has_bulk() => {
                self.disturbances.note_disturbance(record.at_ns);
            }
            // The return of a forgotten node is a late effect of CLUSTER FORGET, so the time limits start again.
            Event::NodeAdded { node, .. } if self.forgotten.contains(&(place, node)) => {
                self.disturbances.note_disturbance(record.at_ns);
            }
            _ => (),
        }
        if Claims::may_change(&record.event, self.identity(place)) {
            self.claims.look_at(place, world);
        }
    }

    fn note_process(&mut self, place: Place, record: &Record) {
        match record.event {
            Event::Paused | Event::Crashed | Event::Exited { .. } | Event::PoweredOff => {
                let silent = self.identity(place).map(|node| SilentProcess { node, since_ns: record.at_ns });
                silent.into_iter().for_each(|silent| _ = self.silent.entry(place).or_insert(silent));
            }
            Event::Started { .. } | Event::Resumed => {
                self.silent.remove(&place);
                self.awake_since[place.index()] = record.at_ns;
            }
            Event::DataLoaded { .. } | Event::ReplicationUp { full: true, .. } => {
                self.loaded_ns.insert(place, record.at_ns);
            }
            _ => (),
        }
    }

    /// All places of the world.
    pub(crate) fn places(&self) -> impl Iterator<Item = Place> + use<> {
        (0..self.identities.len() as u32).map(Place)
    }

    /// The node whose process runs at a place, or ran there last.
    pub(crate) fn identity(&self, place: Place) -> Option<NodeIx> {
        self.identities.get(place.index()).copied().flatten()
    }

    /// Since when the process at a place has been running without a pause, in ns. Only meaningful while it runs.
    pub(crate) fn awake_since(&self, place: Place) -> u64 {
        self.awake_since.get(place.index()).copied().unwrap_or_default()
    }

    /// Whether no fault is active, and the last one ended long enough ago that all links are established again.
    pub(crate) fn is_calm(&self, at_ns: u64) -> bool {
        self.disturbances.is_quiet() && self.is_settled(self.disturbances.repaired_ns(), at_ns)
    }

    /// Whether a process had been running long enough at this time to have all its links.
    pub(crate) fn had_links(&self, place: Place, at_ns: u64) -> bool {
        self.is_settled(self.awake_since(place), at_ns)
    }

    fn is_settled(&self, since_ns: u64, at_ns: u64) -> bool {
        since_ns == 0 || since_ns + self.timing.suspicion() <= at_ns
    }
}
