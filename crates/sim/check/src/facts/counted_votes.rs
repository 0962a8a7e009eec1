//! Tracks the votes of each epoch, and compares the majority behind a winner with the true one (EL-11).

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::{Event, NodeView, Place, Record};
use rcsim_protocol::{Epoch, NodeIx, SharedSort, Slot, SlotSet};

use super::claims::{Claim, Claims};
use crate::scene::Scene;

/// A vote of a master with slots.
#[derive(Clone)]
pub(crate) struct Vote {
    pub(crate) voter: NodeIx,
    pub(crate) place: Place,
    /// The slots that the voter claimed.
    pub(crate) slots: SlotSet,
    pub(crate) candidate: NodeIx,
    pub(crate) at_ns: u64,
}

#[derive(Clone, Default)]
pub(crate) struct CountedVotes {
    given: LiteMap<Epoch, Vec<Vote>>,
}

impl CountedVotes {
    pub(super) fn observe(&mut self, place: Place, record: &Record, claims: &Claims) {
        if let Event::VoteGranted { candidate, epoch, .. } = record.event
            && let Some(claim) = claims.of(place).filter(|claim| claim.owns_slots())
        {
            let voter = claim.node;
            let slots = claim.slots.clone();
            let at_ns = record.at_ns;
            self.given.entry(epoch).or_default().push(Vote { voter, place, slots, candidate, at_ns });
        }
    }

    /// The votes of an epoch, oldest first.
    pub(crate) fn of(&self, epoch: Epoch) -> &[Vote] {
        self.given.get(&epoch).map_or(&[], Vec::as_slice)
    }
}

/// A won election.
#[derive(Clone)]
pub(crate) struct Win {
    pub(crate) node: NodeIx,
    pub(crate) place: Place,
    pub(crate) at_ns: u64,
    /// The masters whose votes for this epoch have reached the winner. A win uses them up.
    pub(crate) votes: u32,
    /// The votes for earlier epochs that arrived after this election was scheduled.
    pub(crate) late_votes: Vec<Record>,
    /// The number of masters with slots.
    pub(crate) masters: u32,
    /// The masters with slots that the winner's table lacks.
    pub(crate) uncounted: Vec<Uncounted>,
}

/// A master that is missing from a winner's cluster size.
#[derive(Clone)]
pub(crate) struct Uncounted {
    pub(crate) master: NodeIx,
    /// One of its slots, the owner of that slot in the winner's table, and the last change of that owner.
    pub(crate) slot: Slot,
    pub(crate) listed: Option<NodeIx>,
    pub(crate) last_move: Option<Record>,
}

impl Win {
    /// The win that the present `election-won` event reports. Only the true owners that pass `counts` are its electorate.
    pub(crate) fn of(record: &Record, scene: Scene<'_>, counts: &dyn Fn(&Claim) -> bool) -> Option<Win> {
        let (Event::ElectionWon { epoch, .. }, Some((place, view))) = (&record.event, scene.node_of(record))
        else {
            return None;
        };
        let is_start =
            |it: &&Record| matches!(it.event, Event::ElectionScheduled { .. } | Event::ElectionWon { .. });
        let mut voters = BTreeSet::new();
        let mut late_votes = Vec::new();
        for earlier in scene.records(place).skip(1).take_while(|it| !is_start(it)) {
            let Event::VoteReceived { from, epoch: counted_for, .. } = earlier.event else { continue };
            let mut given = scene.facts.counted_votes.of(*epoch).iter();
            if counted_for < *epoch {
                late_votes.push(earlier.clone());
            } else if given.any(|vote| (vote.voter, vote.candidate) == (from, view.me())) {
                voters.insert(from);
            }
        }
        Some(Win {
            node: view.me(),
            place,
            at_ns: record.at_ns,
            votes: voters.len() as u32,
            late_votes,
            masters: scene.facts.claims.count_owners(counts),
            uncounted: uncounted(place, view, scene, counts),
        })
    }

    pub(crate) fn has_majority(&self) -> bool {
        self.votes > self.masters / 2
    }
}

/// A node handles its election before it counts the masters again and saves its table (LP-2). So the moves since the last
/// save have not changed its cluster size yet.
fn uncounted(
    place: Place,
    view: &dyn NodeView,
    scene: Scene<'_>,
    counts: &dyn Fn(&Claim) -> bool,
) -> Vec<Uncounted> {
    let claims = &scene.facts.claims;
    let journal = &scene.facts.journal;
    let is_counted = |it: &Record| {
        matches!(it.event, Event::ConfigSaved { .. } | Event::ElectionStarted { .. } | Event::Started { .. })
    };
    let fresh: Vec<&Record> = journal.at(place).take_while(|it| !is_counted(it)).collect();
    let former_owner = |record: &Record, slot| match &record.event {
        Event::SlotsMoved { from, slots, .. } if slots.contains(slot) => Some(*from),
        _ => None,
    };
    let mut masters = Vec::new();
    for claim in claims.true_owners().into_iter().filter_map(|it| claims.of(it)).filter(|it| counts(it)) {
        let seen = scene.turn.slots(view, claim.node).intersection(&claim.slots);
        let Some(slot) = seen.iter().chain(claim.slots.iter()).next() else { continue };
        let undone = fresh.iter().rev().find_map(|it| former_owner(it, slot));
        masters.push((claim.node, slot, undone.unwrap_or_else(|| scene.turn.owner(view, slot))));
    }
    // A predecessor stands in for one master, unless it counts itself.
    masters.shared_sort_by_key(|(master, _, listed)| *listed != Some(*master));
    let mut used = BTreeSet::new();
    let is_new_role = |master| {
        let mut events = fresh.iter().map(|it| &it.event);
        events.any(|it| matches!(it, Event::RoleSeen { node, was_master: false, .. } if *node == master))
    };
    let was_counted = |master| scene.turn.is_master(view, master) && !is_new_role(master);
    masters.retain(|(.., listed)| !listed.is_some_and(|it| was_counted(it) && used.insert(it)));
    let describe = |(master, slot, listed)| {
        let last_move =
            journal.at(place).skip(fresh.len()).find(|it| former_owner(it, slot).is_some()).cloned();
        Uncounted { master, slot, listed, last_move }
    };
    masters.into_iter().map(describe).collect()
}
