//! Tracks the versions that ran at each place.

use rcsim_observe::{Place, WorldView};
use rcsim_protocol::Version;

/// The changes of version, oldest first: place, time in ns, and new version.
#[derive(Clone, Debug, Default)]
pub(crate) struct Servers(Vec<(Place, u64, Version)>);

impl Servers {
    /// Notes the process at a place, if there is one.
    pub(crate) fn note_start(&mut self, place: Place, world: &dyn WorldView) {
        let version = world.node(place).map(|node| node.version());
        if let Some(version) = version.filter(|_| version != self.version_at(place, u64::MAX)) {
            self.0.push((place, world.now_ns(), version));
        }
    }

    /// The version of the process that ran at a place at this time, or before it.
    pub(crate) fn version_at(&self, place: Place, at_ns: u64) -> Option<Version> {
        self.0.iter().rfind(|it| it.0 == place && it.1 <= at_ns).map(|it| it.2)
    }
}
