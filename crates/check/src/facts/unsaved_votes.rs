//! Tracks votes that were sent before nodes.conf was saved, and those that were lost because the voter then died
//! (LP-10, W-X-20).

// TRANSITION: the journal and `power_losses` replace this file.

use litemap::LiteMap;
use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::Epoch;

#[derive(Clone, Default)]
pub(crate) struct UnsavedVotes {
    /// For each voter, the epoch of a sent vote that is not in nodes.conf yet.
    unsaved: LiteMap<Place, Epoch>,
    /// For each voter, the epoch of a vote that was in no file when the process died.
    forgotten: LiteMap<Place, Epoch>,
}

impl UnsavedVotes {
    pub(super) fn observe(&mut self, place: Place, record: &Record) {
        match record.event {
            Event::VoteUnsaved { epoch } => _ = self.unsaved.insert(place, epoch),
            Event::ConfigSaved { fsync: true } => _ = self.unsaved.remove(&place),
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                if let Some(epoch) = self.unsaved.remove(&place) {
                    self.forgotten.insert(place, epoch);
                }
            }
            _ => (),
        }
    }

    /// Whether the vote being sent now is not saved.
    pub(crate) fn is_unsaved(&self, voter: Place, epoch: Epoch) -> bool {
        self.unsaved.get(&voter) == Some(&epoch)
    }

    /// Whether a voter died before it had saved its vote in this epoch.
    pub(crate) fn has_forgotten(&self, voter: Place, epoch: Epoch) -> bool {
        self.forgotten.get(&voter) == Some(&epoch)
    }

    /// The epoch of the vote that the voter's last process lost.
    pub(crate) fn forgotten_by(&self, voter: Place) -> Option<Epoch> {
        self.forgotten.get(&voter).copied()
    }
}
