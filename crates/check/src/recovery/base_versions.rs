//! Which versions may have written the base of each append-only file (DV-68).

use litemap::LiteMap;
use rcsim_observe::{Place, WorldView};
use rcsim_protocol::Version;

/// For each host, the versions that ran there since the last complete rewrite, in order. Each of them counts as a writer:
/// a process can end between the change of its manifest and the event that reports the rewrite.
#[derive(Clone, Debug, Default)]
pub(super) struct BaseVersions(LiteMap<Place, Vec<Version>>);

impl BaseVersions {
    /// Notes the version in advance, because a process that fails to load its data is gone when that event arrives.
    pub(super) fn note_start(&mut self, place: Place, world: &dyn WorldView) {
        let Some(node) = world.node(place) else { return };
        let versions = self.0.entry(place).or_default();
        versions.retain(|version| *version != node.version());
        versions.push(node.version());
    }

    /// The running process has written a new base.
    pub(super) fn note_rewrite(&mut self, place: Place) {
        if let Some(versions) = self.0.get_mut(&place) {
            versions.drain(..versions.len() - 1);
        }
    }

    /// A possible writer whose snapshots the version that started last does not read, and that version.
    pub(super) fn foreign(&self, place: Place) -> Option<(Version, Version)> {
        let (reader, earlier) = self.0.get(&place)?.split_last()?;
        let writer = earlier.iter().find(|writer| !reader.reads_snapshots(writer.snapshots()))?;
        Some((*writer, *reader))
    }
}
