//! State that several checkers need. It is updated with each record before the checkers see it.

pub(crate) mod aborted_syncs;
pub(crate) mod atomic_moves;
pub(crate) mod claims;
pub(crate) mod counted_votes;
pub(crate) mod disk_faults;
pub(crate) mod disturbances;
pub(crate) mod failure_flags;
pub(crate) mod false_updates;
pub(crate) mod group;
pub(crate) mod journal;
pub(crate) mod migration_history;
pub(crate) mod own_role;
pub(crate) mod power_losses;
pub(crate) mod promises;
pub(crate) mod quorum;
pub(crate) mod refused_keys;
pub(crate) mod servers;
pub(crate) mod setups;
pub(crate) mod slot_bitmap;
pub(crate) mod slot_history;
pub(crate) mod slot_maps;
pub(crate) mod slots;
pub(crate) mod tears;
pub(crate) mod time_limits;
pub(crate) mod unaccepted;
pub(crate) mod unowned;
pub(crate) mod unsaved_votes;
pub(crate) mod unsynced_promotions;

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::ReconfigureCause;
use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::NodeIx;

use self::atomic_moves::AtomicMoves;
use self::claims::Claims;
use self::counted_votes::CountedVotes;
use self::disk_faults::DiskFaults;
use self::disturbances::Disturbances;
use self::false_updates::FalseUpdates;
use self::journal::Journal;
use self::migration_history::{MigrationHistory, SilentDeletion};
use self::power_losses::PowerLosses;
use self::promises::Promises;
use self::servers::Servers;
use self::setups::Setups;
use self::slots::Slots;
use self::tears::Tears;
use self::time_limits::TimeLimits;
use self::unaccepted::Unaccepted;
use self::unowned::Unowned;
use self::unsaved_votes::UnsavedVotes;
use self::unsynced_promotions::UnsyncedPromotions;
use crate::blind_spots::BlindSpots;
use crate::known;
use crate::turn::OwnState;

/// A process that does not respond: dead, without power, or stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SilentProcess {
    pub(crate) node: NodeIx,
    pub(crate) since_ns: u64,
}

/// Facts about the run so far.
#[derive(Clone)]
pub(crate) struct Facts {
    pub(crate) timing: TimeLimits,
    pub(crate) blind_spots: BlindSpots,
    pub(crate) disturbances: Disturbances,
    pub(crate) claims: Claims,
    pub(crate) counted_votes: CountedVotes,
    pub(crate) false_updates: FalseUpdates,
    pub(crate) moves: MigrationHistory,
    pub(crate) atomic_moves: AtomicMoves,
    pub(crate) power_losses: PowerLosses,
    pub(crate) disk_faults: DiskFaults,
    pub(crate) promises: Promises,
    pub(crate) servers: Servers,
    pub(crate) setups: Setups,
    pub(crate) slots: Slots,
    pub(crate) tears: Tears,
    pub(crate) unaccepted: Unaccepted,
    pub(crate) unowned: Unowned,
    pub(crate) journal: Journal,
    pub(crate) unsaved_votes: UnsavedVotes,
    pub(crate) unsynced_promotions: UnsyncedPromotions,
    /// For each place, the state after the last turn with a record: during a turn, the state before it.
    pub(crate) before_turn: LiteMap<Place, OwnState>,
    /// For each place, the node whose process runs there or ran there last.
    identities: Vec<Option<NodeIx>>,
    /// For each place, when its process started or continued, in ns.
    awake_since: Vec<u64>,
    pub(crate) silent: LiteMap<Place, SilentProcess>,
    /// Places whose host lost power while nodes.conf had changes that were not synced, with the weakness by which the
    /// file that the next process read may be damaged.
    pub(crate) torn: LiteMap<Place, &'static str>,
    /// When each host last lost power, in ns.
    pub(crate) powered_off_ns: LiteMap<Place, u64>,
    /// Replicas that got their present master by a command (CM-21).
    pub(crate) commanded: BTreeSet<NodeIx>,
    /// Node ids that no longer exist, because the next process on their host found no nodes.conf and created a new
    /// id.
    pub(crate) vanished: BTreeSet<NodeIx>,
    /// When each process last finished loading its own files or a master's snapshot, in ns.
    pub(crate) loaded_ns: LiteMap<Place, u64>,
}

impl Facts {
    pub(crate) fn new(timing: TimeLimits) -> Facts {
        Facts {
            timing,
            blind_spots: BlindSpots::default(),
            disturbances: Disturbances::default(),
            claims: Claims::default(),
            counted_votes: CountedVotes::default(),
            false_updates: FalseUpdates::default(),
            moves: MigrationHistory::default(),
            atomic_moves: AtomicMoves::default(),
            power_losses: PowerLosses::default(),
            disk_faults: DiskFaults::default(),
            promises: Promises::default(),
            servers: Servers::default(),
            setups: Setups::default(),
            slots: Slots::default(),
            tears: Tears::default(),
            unaccepted: Unaccepted::default(),
            unowned: Unowned::default(),
            journal: Journal::default(),
            unsaved_votes: UnsavedVotes::default(),
            unsynced_promotions: UnsyncedPromotions::default(),
            before_turn: LiteMap::new(),
            identities: Vec::new(),
            awake_since: Vec::new(),
            silent: LiteMap::new(),
            torn: LiteMap::new(),
            powered_off_ns: LiteMap::new(),
            commanded: BTreeSet::new(),
            vanished: BTreeSet::new(),
            loaded_ns: LiteMap::new(),
        }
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
            self.update_claim(place, world);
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
        self.setups.read_all(&mut self.timing, &mut self.disturbances, world);
        self.disturbances.note_unfinished_loads(world);
    }

    /// Updates the facts with a record. `world` is the state after it.
    pub(crate) fn observe(&mut self, record: &Record, world: &dyn WorldView) {
        self.begin(world);
        self.disturbances.observe(record);
        self.setups.observe(record, &mut self.timing, &mut self.disturbances, world);
        self.journal.observe(record);
        self.disk_faults.observe(record, world);
        self.blind_spots.observe(record, world);
        let Some(place) = record.place.filter(|place| place.index() < self.identities.len()) else { return };
        self.note_process(place, record, world);
        PowerLosses::observe(self, place, record, world);
        self.promises.observe(place, record, world);
        self.counted_votes.observe(place, record, &self.claims);
        self.unsaved_votes.observe(place, record);
        self.unsynced_promotions.observe(place, &record.event, &self.servers);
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
        let me = self.identity(place);
        self.moves.observe(record, me, &self.claims);
        me.into_iter().for_each(|me| self.atomic_moves.observe(place, me, record, &self.servers));
        me.into_iter().for_each(|me| self.false_updates.observe(record, me, &self.claims, world));
        self.note_silent_deletion(place, record, world);
        // The return of a forgotten node is a late effect of CLUSTER FORGET, so the time limits start again.
        if matches!(record.event, Event::NodeAdded { node, .. } if self.unowned.has_forgotten(place, node)) {
            self.disturbances.note_disturbance(record.at_ns);
        }
        self.unowned.observe(record);
        self.slots.observe(record, me, &self.claims, world);
        self.unaccepted.observe(record, me, world);
        match record.event {
            Event::Started { .. } => {
                let before = self.claims.of(place).zip(self.torn.get(&place).copied());
                world
                    .node(place)
                    .into_iter()
                    .for_each(|node| self.tears.note_start(place, node, before, &self.claims));
            }
            Event::Reconfigured { cause: ReconfigureCause::Command, .. } => self.commanded.extend(me),
            Event::Reconfigured { .. } | Event::Promoted { .. } => {
                _ = me.map(|me| self.commanded.remove(&me))
            }
            _ => (),
        }
        if Claims::may_change(&record.event, me) {
            let before = match record.event {
                Event::SlotsMoved { from, .. } if from == me => {
                    self.claims.of(place).map(|claim| claim.bits.clone())
                }
                _ => None,
            };
            self.update_claim(place, world);
            if let (Some(me), Some(mut lost), Some(claim)) = (me, before, self.claims.of(place)) {
                lost.subtract(&claim.bits);
                self.moves.note_lost(me, record.at_ns, lost);
            }
        }
    }

    /// Notes keys that a node deleted without propagating it (W-X-12).
    fn note_silent_deletion(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        let (Some(me), Some(deletion)) = (self.identity(place), SilentDeletion::of(record, world)) else {
            return;
        };
        self.moves.note_dropped(me, record.at_ns, deletion);
    }

    /// Reads the slots that a node claims, and updates everything that depends on them.
    fn update_claim(&mut self, place: Place, world: &dyn WorldView) {
        self.claims.look_at(place, world);
        let Some(claim) = self.claims.of(place) else { return };
        self.slots.note_claim(claim);
        self.false_updates.note_claim(claim);
        self.tears.note_claim(place, claim);
        if claim.owns_slots() {
            self.moves.note_claim(&claim.added);
        }
    }

    fn note_process(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        match record.event {
            Event::Paused => self.note_silence(place, record.at_ns),
            Event::Crashed | Event::Exited { .. } => {
                self.torn.remove(&place);
                self.note_silence(place, record.at_ns);
            }
            Event::PoweredOff => {
                self.powered_off_ns.insert(place, record.at_ns);
                if world.config_was_unsynced(place) {
                    self.note_tear(place, world);
                    self.identity(place).into_iter().for_each(|node| self.moves.note_unsynced(node));
                }
                self.note_silence(place, record.at_ns);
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

    fn note_tear(&mut self, place: Place, world: &dyn WorldView) {
        self.tears
            .note_power_loss(place, self.disturbances.was_promoted_since(place, self.awake_since(place)));
        // Only 7.0 overwrites the file in place; later versions replace it as a whole (DV-4).
        if world.disk_lied_until_ns(place) > 0 {
            self.torn.insert(place, known::LYING_DISK);
        } else if self.servers.has(place, known::TORN_FILE) {
            self.torn.insert(place, known::TORN_FILE);
        } else if self.unsynced_promotions.contains(place) {
            self.torn.insert(place, known::UNSYNCED_PROMOTION);
        }
    }

    fn note_silence(&mut self, place: Place, at_ns: u64) {
        let Some(node) = self.identity(place) else { return };
        self.silent.entry(place).or_insert(SilentProcess { node, since_ns: at_ns });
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
        self.disturbances.is_quiet() && self.is_settled(self.disturbances.mended_ns(), at_ns)
    }

    /// Whether a process had been running long enough at this time to have all its links.
    pub(crate) fn had_links(&self, place: Place, at_ns: u64) -> bool {
        self.is_settled(self.awake_since(place), at_ns)
    }

    fn is_settled(&self, since_ns: u64, at_ns: u64) -> bool {
        since_ns == 0 || since_ns + self.timing.suspicion() <= at_ns
    }
}
