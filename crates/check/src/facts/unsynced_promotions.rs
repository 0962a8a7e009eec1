//! Promotions that were saved in nodes.conf without an fsync: the evidence for W-X-38.

// TRANSITION: the journal and `power_losses` replace this file.

use litemap::LiteMap;
use rcsim_observe::reason::PromotionCause;
use rcsim_observe::{Event, Place};

use super::servers::Servers;
use crate::known;

/// For each place whose process has won an election and not synced nodes.conf since, whether it has written the file.
#[derive(Clone, Default)]
pub(crate) struct UnsyncedPromotions {
    is_written: LiteMap<Place, bool>,
}

impl UnsyncedPromotions {
    pub(crate) fn observe(&mut self, place: Place, event: &Event, servers: &Servers) {
        match event {
            Event::Promoted { cause: PromotionCause::Election | PromotionCause::ManualFailover, .. }
                if servers.has(place, known::UNSYNCED_PROMOTION) =>
            {
                self.is_written.insert(place, false);
            }
            Event::ConfigSaved { fsync: false } => {
                _ = self.is_written.entry(place).and_modify(|it| *it = true)
            }
            Event::ConfigSaved { fsync: true } | Event::Started { .. } => _ = self.is_written.remove(&place),
            _ => (),
        }
    }

    /// Whether the promotion of the node at this place is only in the page cache.
    pub(crate) fn contains(&self, place: Place) -> bool {
        self.is_written.get(&place) == Some(&true)
    }
}
