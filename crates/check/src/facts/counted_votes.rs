//! Tracks the votes that each candidate has counted for its election: the evidence for W-X-13.

use litemap::LiteMap;
use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::Epoch;

#[derive(Clone, Default)]
pub(crate) struct CountedVotes {
    /// For a candidate's place: the epochs of the votes that arrived since its election was scheduled.
    epochs: LiteMap<Place, Vec<Epoch>>,
}

impl CountedVotes {
    pub(super) fn observe(&mut self, place: Place, record: &Record) {
        match record.event {
            Event::ElectionScheduled { .. } => _ = self.epochs.remove(&place),
            Event::VoteReceived { epoch, .. } => self.epochs.entry(place).or_default().push(epoch),
            _ => (),
        }
    }

    /// The number of counted votes that were given in an election before the one in this epoch.
    pub(crate) fn late(&self, place: Place, epoch: Epoch) -> usize {
        self.epochs.get(&place).into_iter().flatten().filter(|given| **given < epoch).count()
    }
}
