//! Tracks the releases that ran at each place.

use rcsim_observe::{NodeView, Place, WorldView};
use rcsim_protocol::{Series, Version};

/// The changes of release, oldest first: place, time in ns, and new series.
#[derive(Clone, Debug, Default)]
pub(crate) struct Servers(Vec<(Place, u64, Series)>);

impl Servers {
    /// Notes the process at a place, if there is one.
    pub(crate) fn note_start(&mut self, place: Place, world: &dyn WorldView) {
        let Some(series) = world.node(place).map(NodeView::series) else { return };
        if self.series_at(place, u64::MAX) != Some(series) {
            self.0.push((place, world.now_ns(), series));
        }
    }

    /// The release series of the process that ran at a place at this time, or before it.
    pub(crate) fn series_at(&self, place: Place, at_ns: u64) -> Option<Series> {
        self.0.iter().rfind(|it| it.0 == place && it.1 <= at_ns).map(|it| it.2)
    }

    /// The version of that process.
    pub(crate) fn version_at(&self, place: Place, at_ns: u64) -> Option<Version> {
        self.series_at(place, at_ns).map(Series::version)
    }
}
