//! Tracks the votes that each candidate has counted for its election: the evidence for W-X-1 and W-X-13.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::Epoch;

#[derive(Clone, Default)]
pub(crate) struct CountedVotes {
    /// For a candidate's place: the epochs of the votes that arrived since its election was scheduled.
    epochs: LiteMap<Place, Vec<Epoch>>,
    /// Nodes that have got another master since they last asked for votes.
    switched: BTreeSet<Place>,
    /// The epoch that each node last won with votes which it had asked for under an earlier master.
    outdated_wins: LiteMap<Place, Epoch>,
}

impl CountedVotes {
    pub(super) fn observe(&mut self, place: Place, record: &Record) {
        match record.event {
            Event::ElectionScheduled { .. } => _ = self.epochs.remove(&place),
            Event::VoteReceived { epoch, .. } => self.epochs.entry(place).or_default().push(epoch),
            Event::ElectionStarted { .. } | Event::Started { .. } => _ = self.switched.remove(&place),
            Event::Reconfigured { .. } => _ = self.switched.insert(place),
            Event::ElectionWon { epoch, .. } if self.switched.contains(&place) => {
                self.outdated_wins.insert(place, epoch);
            }
            _ => (),
        }
    }

    /// Whether a node won this epoch with the votes of an election against an earlier master.
    pub(crate) fn is_outdated_win(&self, place: Place, epoch: Epoch) -> bool {
        self.outdated_wins.get(&place) == Some(&epoch)
    }

    /// Whether a node has ever won with the votes of an election against an earlier master.
    pub(crate) fn has_outdated_win(&self, place: Place) -> bool {
        self.outdated_wins.contains_key(&place)
    }

    /// The number of counted votes that were given in an election before the one in this epoch.
    pub(crate) fn late(&self, place: Place, epoch: Epoch) -> usize {
        self.epochs.get(&place).into_iter().flatten().filter(|given| **given < epoch).count()
    }
}
