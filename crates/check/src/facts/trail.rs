//! Keeps recent records, to show what led to a finding.

use std::collections::VecDeque;

use litemap::LiteMap;
use rcsim_observe::{EventKind, Place, Record};
use rcsim_protocol::SharedSort;

/// Records kept per place.
const KEPT: usize = 12;
/// Maximum number of records for a finding.
const SHOWN: usize = 24;

/// The latest records of each place, and those without a place.
#[derive(Clone, Default)]
pub(crate) struct Trail {
    recent: LiteMap<Option<Place>, VecDeque<Record>>,
}

impl Trail {
    pub(crate) fn observe(&mut self, record: &Record) {
        if !tells_a_story(record.event.kind()) {
            return;
        }
        let recent = self.recent.entry(record.place).or_default();
        if recent.len() == KEPT {
            recent.pop_front();
        }
        recent.push_back(record.clone());
    }

    /// The latest records of these places and those without a place, oldest first.
    pub(crate) fn leading_to(&self, places: &[Place]) -> Vec<Record> {
        let concerned = places.iter().copied().map(Some).chain([None]);
        let mut records: Vec<Record> =
            concerned.filter_map(|place| self.recent.get(&place)).flatten().cloned().collect();
        records.shared_sort_by_key(|record| record.at_ns);
        records.split_off(records.len().saturating_sub(SHOWN))
    }
}

/// Whether an event helps to explain a finding. Routine traffic does not.
fn tells_a_story(kind: EventKind) -> bool {
    !matches!(
        kind,
        EventKind::PacketIgnored
            | EventKind::LinkUp
            | EventKind::LinkDown
            | EventKind::ConfigSaved
            | EventKind::FailQuorumMissing
            | EventKind::GossipBanned
            | EventKind::MigrationDeclined
            | EventKind::StreamMark
    )
}
