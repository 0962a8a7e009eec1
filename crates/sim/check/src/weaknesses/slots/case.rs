//! A dispute about a slot, with the questions that most detectors ask.

use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, EventKind, NodeView, Place, Record};
use rcsim_protocol::{Change, Epoch, NodeIx, Slot};

use crate::facts::claims::Claim;
use crate::facts::past_events::is_end;
use crate::facts::slot_history::{Dispute, Move, SlotHistory};
use crate::weaknesses::detector::{Mark, Scene, Violation};

/// Turns a function of a [`Case`] into that of a detector.
macro_rules! ask {
    ($find:path) => {
        |violation, scene| $find(&case::Case::of(violation, scene)?)
    };
}
pub(super) use ask;

pub(super) struct Case<'a> {
    pub(super) history: &'a SlotHistory,
    pub(super) slot: Slot,
    pub(super) scene: Scene<'a>,
    pub(super) sides: Vec<Side<'a>>,
    /// The claim with the highest epoch among the running nodes that the views know.
    pub(super) claimant: Option<&'a Claim>,
}

/// One of the views that disagree.
#[derive(Clone, Copy)]
pub(super) struct Side<'a> {
    pub(super) place: Place,
    pub(super) view: &'a dyn NodeView,
    pub(super) owner: Option<NodeIx>,
}

impl Side<'_> {
    pub(super) fn epoch_of(self, node: NodeIx) -> Option<Epoch> {
        self.view.peer(node).map(|seen| seen.config_epoch)
    }
}

impl<'a> Case<'a> {
    pub(super) fn of(violation: &'a Violation, scene: Scene<'a>) -> Option<Case<'a>> {
        let Dispute { history, views } = violation.detail()?;
        let slot = history.slot;
        let side = |place: &Place| {
            scene.world.node(*place).map(|view| Side { place: *place, view, owner: view.owner(slot) })
        };
        let mut case =
            Case { history, slot, scene, sides: views.iter().filter_map(side).collect(), claimant: None };
        let claims = scene.facts.claims.owning().map(|(_, claim)| claim);
        let live =
            claims.filter(|it| it.slots.contains(slot) && !case.is_gone(it.node) && case.is_member(it.node));
        case.claimant = live.max_by_key(|claim| claim.epoch);
        Some(case)
    }

    pub(super) fn mark(&self, cause: &Record) -> Mark {
        Mark::of(cause).for_slots(self.history.slots.clone())
    }

    /// The last move by which a node took the slot. What happened before it is over.
    pub(super) fn last_gain(&self) -> Option<&'a Move> {
        self.history.moves.iter().find(|it| self.is_gain(it))
    }

    /// Whether a member took the slot by this move. A command has no effect if the process dies before saving it.
    pub(super) fn is_gain(&self, moved: &Move) -> bool {
        let later = self.scene.records_since(moved.place, moved.at_ns).rev();
        let mut ends = later
            .map(|it| it.event.kind())
            .filter(|it| matches!(it, EventKind::ConfigSaved | EventKind::Crashed | EventKind::PoweredOff));
        moved.taker.is_some_and(|taker| self.is_member(taker))
            && (moved.cause != BindCause::Command
                || ends.next().is_none_or(|end| end == EventKind::ConfigSaved))
    }

    /// The moves that may have left the slot without a running owner, newest first: none if it has one.
    pub(super) fn since_last_gain(&self) -> impl Iterator<Item = &'a Move> + use<'a> {
        let since_ns =
            if self.claimant.is_some() { u64::MAX } else { self.last_gain().map_or(0, |it| it.at_ns) };
        self.history.moves.iter().take_while(move |it| it.at_ns >= since_ns)
    }

    /// Whether no running node claims the slot, and none has taken it after this time.
    pub(super) fn is_orphaned_since(&self, at_ns: u64) -> bool {
        self.claimant.is_none() && self.last_gain().is_none_or(|gain| gain.at_ns <= at_ns)
    }

    /// Whether a view names this node, which does not serve the slot, and no claim can correct that view.
    pub(super) fn is_stuck_on(&self, node: NodeIx) -> bool {
        let is_stuck =
            |side: &Side<'_>| self.claimant.is_none_or(|claim| side.epoch_of(node) >= Some(claim.epoch));
        !self.serves(node) && self.sides.iter().any(|side| side.owner == Some(node) && is_stuck(side))
    }

    /// Each view, with each other owner that another view names.
    pub(super) fn rivals(&self) -> impl Iterator<Item = (Side<'a>, NodeIx)> {
        self.sides.iter().flat_map(|side| {
            let named = self.sides.iter().filter_map(|other| other.owner);
            named.filter(|rival| Some(*rival) != side.owner).map(|rival| (*side, rival))
        })
    }

    pub(super) fn is_gone(&self, node: NodeIx) -> bool {
        self.scene.find_running(node).is_none()
    }

    /// Whether a node runs and claims the slot.
    pub(super) fn serves(&self, node: NodeIx) -> bool {
        self.scene.find_running(node).is_some_and(|(_, view)| view.owner(self.slot) == Some(node))
    }

    /// The records of a node's place, newest first.
    pub(super) fn records_of(&self, node: NodeIx) -> impl Iterator<Item = &'a Record> + use<'a> {
        let journal = &self.scene.facts.journal;
        self.scene.world.place_of(node).into_iter().flat_map(|place| journal.at(place))
    }

    /// The claims of a node that the views do not know are ignored.
    fn is_member(&self, node: NodeIx) -> bool {
        self.sides.is_empty() || self.sides.iter().any(|side| side.view.peer(node).is_some())
    }
}

/// Whether the server at a place shared SETSLOT with its shard at this time, as Valkey does (DV-23).
pub(super) fn shares_marks(place: Place, at_ns: u64, scene: Scene<'_>) -> bool {
    scene.had_change(place, at_ns, Change::SetslotReplicatesFirst)
}

/// Whether a replica had its replication link at this time. The replicas of a ready cluster begin with one.
pub(super) fn is_linked(replica: Place, at_ns: u64, scene: Scene<'_>) -> bool {
    let last = scene.records_until(replica, at_ns).find_map(|it| match it.event {
        Event::ReplicationUp { .. } => Some(true),
        Event::ReplicationDown { .. }
        | Event::Reconfigured { .. }
        | Event::Promoted { .. }
        | Event::Started { .. } => Some(false),
        _ => is_end(&it.event).then_some(false),
    });
    last.unwrap_or(true)
}
