//! What checkers and detectors may look at.

use rcsim_observe::{NodeView, Place, Process, Record, WorldView};
use rcsim_protocol::NodeIx;

use crate::facts::Facts;
use crate::turn::Turn;

/// The input of a checker: the shared facts and the present state of the world.
#[derive(Clone, Copy)]
pub(crate) struct Scene<'a> {
    pub(crate) facts: &'a Facts,
    pub(crate) world: &'a dyn WorldView,
    pub(crate) now_ns: u64,
    pub(crate) turn: Turn<'a>,
}

impl<'a> Scene<'a> {
    /// The node at a place, if its process runs.
    pub(crate) fn running(self, place: Place) -> Option<&'a dyn NodeView> {
        if self.world.process(place) == Process::Running { self.world.node(place) } else { None }
    }

    /// The place of a record, with its node; `None` if the record has no place or there is no process.
    pub(crate) fn node_of(self, record: &Record) -> Option<(Place, &'a dyn NodeView)> {
        let place = record.place?;
        Some((place, self.world.node(place)?))
    }

    /// All places with a running process, with their nodes.
    pub(crate) fn all_running(self) -> impl Iterator<Item = (Place, &'a dyn NodeView)> {
        self.facts.places().filter_map(move |place| Some((place, self.running(place)?)))
    }

    /// The place where this node runs, with its view.
    pub(crate) fn find_running(self, node: NodeIx) -> Option<(Place, &'a dyn NodeView)> {
        let place = self.world.place_of(node)?;
        let found = self.running(place).filter(|found| found.me() == node)?;
        Some((place, found))
    }

    /// Whether packets pass between two places in both directions.
    pub(crate) fn connected(self, a: Place, b: Place) -> bool {
        a == b || (self.world.reaches(a, b) && self.world.reaches(b, a))
    }

    /// Whether the process at a place runs, and has had several iterations of its event loop since a time: it was not
    /// paused, stalled or held up by its disk, and is not loading data now.
    pub(crate) fn has_run_freely(self, place: Place, since_ns: u64) -> bool {
        self.has_had_iterations(place, since_ns.max(self.facts.awake_since(place)))
            && self.running(place).is_some_and(|node| !node.is_loading())
    }

    /// The last time at which a process ran no cron because it was stalled or loading its data (LP-9), in ns.
    pub(crate) fn without_cron_until_ns(self, place: Place) -> u64 {
        if self.world.node(place).is_some_and(NodeView::is_loading) {
            return self.now_ns;
        }
        self.world.stalled_until_ns(place).max(self.facts.loaded_ns.get(&place).copied().unwrap_or(0))
    }

    /// Whether neither a stall nor its disk has kept a process from several iterations since a time.
    pub(crate) fn has_had_iterations(self, place: Place, since_ns: u64) -> bool {
        let hindered_ns = self.world.stalled_until_ns(place).max(self.world.disk_troubled_until_ns(place));
        since_ns.max(hindered_ns) + 3 * self.facts.timing.cron_ns + self.facts.timing.round_trip_ns
            < self.now_ns
    }

    /// The clock of a place, in ns since the start of the run.
    pub(crate) fn local_ns(self, place: Place) -> i64 {
        self.now_ns.cast_signed().saturating_add(self.world.clock_error_ns(place))
    }

    /// The place's name in the scenario, for the texts of findings.
    pub(crate) fn place_name(self, place: Place) -> String {
        self.world.place_name(place)
    }

    /// The node's name for users: that of its place, or the first characters of its id if it has no place.
    pub(crate) fn name(self, node: NodeIx) -> String {
        match self.world.place_of(node) {
            Some(place) => self.place_name(place),
            None => self.world.id(node).short(),
        }
    }

    /// The places of these nodes, as far as they have any.
    pub(crate) fn places_of(self, nodes: impl IntoIterator<Item = NodeIx>) -> Vec<Place> {
        nodes.into_iter().filter_map(|node| self.world.place_of(node)).collect()
    }
}
