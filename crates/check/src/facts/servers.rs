//! Tracks the versions that ran at each place.

use rcsim_observe::{Place, WorldView};
use rcsim_protocol::{Change, Version};

use crate::known; // TRANSITION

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

    /// Whether any process at a place ran a version without this change.
    pub(crate) fn ever_lacked(&self, place: Place, change: Change) -> bool {
        self.0.iter().any(|(at, _, version)| *at == place && !version.has(change))
    }

    // TRANSITION: the three methods below go.
    pub(crate) fn has(&self, place: Place, weakness: &str) -> bool {
        self.version_at(place, u64::MAX).is_some_and(|version| known::is_in(weakness, version))
    }

    pub(crate) fn ever_had(&self, place: Place, weakness: &str) -> bool {
        self.0.iter().any(|(at, _, version)| *at == place && known::is_in(weakness, *version))
    }

    pub(crate) fn may_explain(&self, weakness: &str) -> bool {
        self.0.iter().any(|(_, _, version)| known::is_in(weakness, *version))
    }
}
