//! Collects the events and facts that the server binaries of a run do not show.
//!
//! A blind spot lasts for the rest of the run, even after its process has ended: the checkers have missed events.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::{BlindSpot, EventKind, Observable, Place, Record, WorldView};

/// The blind spots of all binaries so far.
#[derive(Clone, Debug, Default)]
pub struct BlindSpots {
    /// The places at which a binary has run.
    binaries: BTreeSet<Place>,
    spots: LiteMap<BlindSpot, BTreeSet<Place>>,
    /// The time and the kind of the latest record, if one of its fields is a guess.
    guessed: Option<(u64, EventKind)>,
}

impl BlindSpots {
    /// The reason why something that needs these events and facts cannot be judged; `None` if it can. Only the nodes
    /// `among` count; `None` stands for all nodes.
    pub fn obstacle(
        &self,
        needs: &[Observable],
        among: Option<&[Place]>,
        world: &dyn WorldView,
    ) -> Option<String> {
        needs.iter().find_map(|needed| {
            self.spots.iter().filter(|(spot, _)| spot.hides(*needed)).find_map(|(spot, places)| {
                let blind = places.iter().filter(|place| among.is_none_or(|among| among.contains(place)));
                let names: Vec<String> = blind.map(|place| world.place_name(*place)).collect();
                let nodes = match names.len() {
                    0 => return None,
                    count if count > 1 && count == world.place_count() as usize => {
                        "any server of this run".to_owned()
                    }
                    _ => names.join(", "),
                };
                Some(format!("{needed} cannot be observed on {nodes}: {}", spot.cause))
            })
        })
    }

    /// Whether a binary runs or has run at this place.
    pub(crate) fn has_run_binary(&self, place: Place) -> bool {
        self.binaries.contains(&place)
    }

    /// The kind of the record that is being checked at this time, if one of its fields is a guess.
    pub(crate) fn guessed_event(&self, now_ns: u64) -> Option<EventKind> {
        self.guessed.filter(|(at_ns, _)| *at_ns == now_ns).map(|(_, kind)| kind)
    }

    /// A copy that also has the blind spots which arose since each node's last event.
    pub(crate) fn refreshed(&self, world: &dyn WorldView) -> BlindSpots {
        let mut spots = self.clone();
        spots.read_all(world);
        spots
    }

    /// Reads the blind spots of the process at a place, and of those before it.
    pub(crate) fn read(&mut self, place: Place, world: &dyn WorldView) {
        for spot in world.final_blind_spots(place) {
            self.add(place, *spot);
        }
        let Some(node) = world.node(place).filter(|node| node.is_binary()) else { return };
        self.binaries.insert(place);
        for spot in node.blind_spots() {
            self.add(place, spot);
        }
    }

    /// Adds a blind spot, for example one of a place without a process.
    pub(crate) fn add(&mut self, place: Place, spot: BlindSpot) {
        self.spots.entry(spot).or_default().insert(place);
    }

    /// Reads the blind spots of all binaries, which can grow without an event.
    pub(crate) fn read_all(&mut self, world: &dyn WorldView) {
        self.guessed = None;
        for place in self.binaries.clone() {
            self.read(place, world);
        }
    }

    /// Notes whether a record is a guess.
    pub(crate) fn observe(&mut self, record: &Record, world: &dyn WorldView) {
        self.guessed = None;
        let Some(place) = record.place.filter(|place| self.has_run_binary(*place)) else { return };
        self.read(place, world);
        let kind = record.event.kind();
        if world.node(place).is_some_and(|node| node.has_guessed(kind)) {
            self.guessed = Some((record.at_ns, kind));
        }
    }
}
