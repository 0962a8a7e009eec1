//! What a node has to find in its nodes.conf at the next start: what it has synced, and the votes that it has sent.
//!
//! A view may be ahead of the events, so an epoch counts as saved only if its event came before the save.

use litemap::LiteMap;
use rcsim_observe::{Event, NodeView, Place, Record, WorldView};
use rcsim_protocol::{Epoch, NodeIx};

use super::own_role::is_master;

/// The detail of a violation: what a starting node has not found in its nodes.conf.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Forgotten {
    /// The vote in the violation's epoch.
    Vote,
    OwnEpoch,
    /// `is_empty` if it found an empty file, or none.
    Identity {
        is_empty: bool,
    },
    /// The file cannot be read.
    Everything,
}

#[derive(Clone, Default)]
pub(crate) struct Promise {
    /// The ID that was last durable, and those that it took since.
    pub(crate) ids: Vec<NodeIx>,
    /// The last vote that was synced, and the last one that was sent.
    votes: [Epoch; 2],
    /// The node's config epoch at the last fsync, if it was a master.
    pub(crate) config_epoch: Option<Epoch>,
    /// The node's last vote and its config epoch up to the present event.
    pub(crate) last_vote: Epoch,
    last_config_epoch: Epoch,
    /// How often the node's disk had been emptied.
    emptied: u32,
}

impl Promise {
    fn of(node: &dyn NodeView, emptied: u32) -> Promise {
        let last_vote = node.last_vote_epoch();
        let last_config_epoch = node.config_epoch();
        Promise { ids: vec![node.me()], last_vote, last_config_epoch, emptied, ..Promise::default() }
    }

    /// The promised votes that a node lacks.
    pub(crate) fn lost_votes(&self, node: &dyn NodeView) -> impl Iterator<Item = Epoch> + use<> {
        let found = node.last_vote_epoch();
        self.votes.into_iter().filter(move |vote| found < *vote)
    }
}

#[derive(Clone, Default)]
pub(crate) struct Promises {
    present: LiteMap<Place, Promise>,
    /// The promise that was due at the last start of each place.
    due: LiteMap<Place, Promise>,
}

impl Promises {
    pub(super) fn begin(&mut self, place: Place, world: &dyn WorldView) {
        self.present.extend(world.node(place).map(|node| (place, Promise::of(node, 0))));
    }

    pub(crate) fn of(&self, place: Place) -> Option<&Promise> {
        self.present.get(&place)
    }

    /// At a start: what the node had to find. `None` for a new disk.
    pub(crate) fn due(&self, place: Place) -> Option<&Promise> {
        self.due.get(&place)
    }

    pub(super) fn observe(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        if let Event::Started { .. } = record.event {
            return self.note_start(place, world);
        }
        let Some(promise) = self.present.get_mut(&place) else { return };
        match record.event {
            Event::VoteGranted { epoch, .. } => promise.last_vote = epoch,
            Event::VoteSent { epoch } => promise.votes[1] = promise.votes[1].max(epoch),
            Event::ConfigEpochChanged { epoch, .. } | Event::Promoted { epoch, .. } => {
                promise.last_config_epoch = epoch;
            }
            Event::IdentityChanged { node } => {
                let ids = promise.ids.iter().copied().chain([node]).collect();
                *promise = Promise { ids, emptied: promise.emptied, ..Promise::default() };
            }
            // A new process may save before it reports its start.
            Event::ConfigSaved { fsync } if promise.emptied == world.disk_emptied(place) => {
                let Some(node) = world.node(place).filter(|node| promise.ids.contains(&node.me())) else {
                    return;
                };
                let config_epoch =
                    is_master(node).then(|| node.config_epoch().min(promise.last_config_epoch));
                promise.config_epoch =
                    if fsync { config_epoch } else { promise.config_epoch.min(config_epoch) };
                if fsync {
                    promise.ids = vec![node.me()];
                    promise.votes[0] = promise.votes[0].max(node.last_vote_epoch().min(promise.last_vote));
                }
            }
            _ => (),
        }
    }

    /// What the node lacks now is not asked for again.
    fn note_start(&mut self, place: Place, world: &dyn WorldView) {
        self.due.remove(&place);
        let Some(node) = world.node(place) else { return };
        let mut new = Promise::of(node, world.disk_emptied(place));
        if let Some(due) = self.present.remove(&place).filter(|due| due.emptied == new.emptied) {
            if due.ids.contains(&node.me()) {
                new.ids.clone_from(&due.ids);
                new.votes = due.votes.map(|vote| vote.min(new.last_vote));
                let found = is_master(node).then(|| node.config_epoch().min(node.current_epoch()));
                new.config_epoch = due.config_epoch.min(found);
            }
            self.due.insert(place, due);
        }
        self.present.insert(place, new);
    }
}
