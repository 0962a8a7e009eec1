//! What happened to a slot in all views, read from the journal when a checker has found something wrong with it.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::reason::{BindCause, PromotionCause, SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, EventKind, NodeView, Place, Record};
use rcsim_protocol::{Change, Epoch, NodeIx, SharedSort, Slot, SlotSet};

use super::slot_maps::owners;
use crate::scene::Scene;

/// The records about some slots that have the same past and the same present owners, so that one stands for all.
pub(crate) struct SlotHistory {
    pub(crate) slots: SlotSet,
    /// The first of them.
    pub(crate) slot: Slot,
    /// The changes of their owner, newest first.
    pub(crate) moves: Vec<Move>,
    /// The records of their migrations, newest first.
    pub(crate) steps: Vec<Record>,
}

/// A change of the owner in one view. The fields are those of [`Event::SlotsMoved`].
pub(crate) struct Move {
    pub(crate) record: Record,
    pub(crate) place: Place,
    pub(crate) at_ns: u64,
    pub(crate) from: Option<NodeIx>,
    pub(crate) to: Option<NodeIx>,
    pub(crate) from_epoch: Epoch,
    pub(crate) to_epoch: Epoch,
    pub(crate) abandoned: bool,
    pub(crate) cause: BindCause,
    /// The view's own node, if it began to claim the slot.
    pub(crate) taker: Option<NodeIx>,
    /// The view's own node, if it stopped claiming the slot.
    pub(crate) loser: Option<NodeIx>,
}

/// The detail of a violation about the owner of a slot.
pub(crate) struct Dispute {
    pub(crate) history: Arc<SlotHistory>,
    /// The views that disagree; none if the violation is about the nodes' own claims.
    pub(crate) views: Vec<Place>,
}

impl Dispute {
    pub(crate) fn new(history: &Arc<SlotHistory>, views: impl Into<Vec<Place>>) -> Dispute {
        Dispute { history: Arc::clone(history), views: views.into() }
    }
}

/// Splits slots into classes with one history each.
pub(crate) fn histories(mut slots: SlotSet, scene: Scene<'_>) -> Vec<Arc<SlotHistory>> {
    let records = SlotRecords::about(&slots, scene);
    let mut histories = Vec::new();
    while let Some(slot) = { slots.iter().next() } {
        let history = records.history(slot, &slots, scene);
        slots = slots.without(&history.slots);
        histories.push(Arc::new(history));
    }
    histories
}

/// The records about some slots, numbered from the newest. Resharding makes many that concern one slot each, so these are
/// kept apart.
#[derive(Default)]
struct SlotRecords<'a> {
    of_one_slot: BTreeMap<Slot, Vec<(usize, &'a Record)>>,
    others: Vec<(usize, &'a Record, &'a SlotSet)>,
}

impl<'a> SlotRecords<'a> {
    fn about(wanted: &SlotSet, scene: Scene<'a>) -> SlotRecords<'a> {
        let mut records = SlotRecords::default();
        if wanted.is_empty() {
            return records;
        }
        for (number, record) in scene.facts.journal.since(0).enumerate() {
            let only = match &record.event {
                Event::SlotsMoved { slots, .. }
                | Event::SlotMigration { slots, .. }
                | Event::SlotMigrationFailed { slots, .. } => {
                    if slots.len() > 1 {
                        records.others.push((number, record, slots));
                        continue;
                    }
                    slots.iter().next()
                }
                Event::SlotOpened { slot, .. } | Event::SlotClosed { slot, .. } => Some(*slot),
                _ => None,
            };
            if let Some(slot) = only.filter(|slot| wanted.contains(*slot)) {
                records.of_one_slot.entry(slot).or_default().push((number, record));
            }
        }
        records
    }

    /// The history of `slot`, and of those among `candidates` that share it.
    fn history(&self, slot: Slot, candidates: &SlotSet, scene: Scene<'_>) -> SlotHistory {
        let (mut records, mut slots) = match self.of_one_slot.get(&slot) {
            Some(own) => (own.clone(), SlotSet::from(slot)),
            None => (Vec::new(), candidates.without(&self.of_one_slot.keys().copied().collect())),
        };
        let mut concerns = |these: &SlotSet| {
            let is_among = these.contains(slot);
            if slots.len() > 1 {
                slots = if is_among { slots.intersection(these) } else { slots.without(these) };
            }
            is_among
        };
        let shared = self.others.iter().filter(|(_, _, these)| concerns(these));
        records.extend(shared.map(|(number, record, _)| (*number, *record)));
        records.shared_sort_by_key(|(number, _)| *number);
        let mut moves = Vec::new();
        let mut steps = Vec::new();
        for (_, record) in records {
            match record.event {
                Event::SlotsMoved { .. } => moves.extend(Move::of(record, scene)),
                _ => steps.push(record.clone()),
            }
        }
        // The first owners have no records, and neither has the content of a damaged file.
        scene.facts.claims.owning().for_each(|(_, claim)| _ = concerns(&claim.slots));
        let losses = scene.facts.places().flat_map(|place| scene.facts.power_losses.at(place));
        for file in losses.filter_map(|loss| loss.read.as_ref()) {
            _ = [&file.damaged, &file.rolled_back].map(&mut concerns);
        }
        for (_, view) in scene.all_running() {
            let owner = view.owner(slot).and_then(|owner| view.peer(owner));
            concerns(&owner.map_or_else(|| assigned_slots(view), |owner| owner.slots));
        }
        SlotHistory { slots, slot, moves, steps }
    }
}

impl SlotHistory {
    /// The history of one slot.
    pub(crate) fn read(slot: Slot, scene: Scene<'_>) -> SlotHistory {
        let slots = SlotSet::from(slot);
        SlotRecords::about(&slots, scene).history(slot, &slots, scene)
    }

    /// The steps of migrations at a place, newest first.
    pub(crate) fn steps_at(&self, place: Place) -> impl Iterator<Item = &Record> {
        self.steps.iter().filter(move |step| step.place == Some(place))
    }

    /// The moves in the view of a place, newest first.
    pub(crate) fn moves_at(&self, place: Place) -> impl Iterator<Item = &Move> {
        self.moves.iter().filter(move |it| it.place == place)
    }

    /// The moves by which a node began or stopped claiming the slot, newest first.
    pub(crate) fn own_moves(&self, node: NodeIx) -> impl DoubleEndedIterator<Item = &Move> {
        self.moves.iter().filter(move |it| it.taker.or(it.loser) == Some(node))
    }

    /// Whether a node claimed the slot just before this time.
    pub(crate) fn was_claimed_by(&self, node: NodeIx, at_ns: u64, scene: Scene<'_>) -> bool {
        let next = self.own_moves(node).rfind(|it| it.at_ns >= at_ns).map(|it| it.loser.is_some());
        next.or_else(|| self.own_moves(node).next().map(|it| it.taker.is_some())).unwrap_or_else(|| {
            scene.facts.claims.of_node(node).is_some_and(|it| it.slots.contains(self.slot))
        })
    }

    /// The last step that the present process of a place has taken as this end of an atomic migration.
    pub(crate) fn atomic_step(&self, place: Place, end: SlotMark, scene: Scene<'_>) -> Option<&Record> {
        let step = self.steps_at(place).find(|step| {
            matches!(step.event, Event::SlotMigration { mark, .. } | Event::SlotMigrationFailed { mark, .. } if mark == end)
        })?;
        scene.records_since(place, step.at_ns).all(|it| it.event.kind() != EventKind::Started).then_some(step)
    }

    /// Whether a Valkey source has granted the slot to `target`, whose claim it then accepts at any epoch (DV-58).
    pub(crate) fn is_granted(&self, source: Place, target: NodeIx, scene: Scene<'_>) -> bool {
        scene.world.node(source).is_some_and(|node| node.version().has(Change::SlotsMoveWhole))
            && self.atomic_step(source, SlotMark::Migrating, scene).is_some_and(|step| match step.event {
                Event::SlotMigration { other, stage, .. } if other == target => {
                    // The claim that ends the migration may come later in the same turn.
                    stage == SlotMigrationStage::Granted
                        || stage == SlotMigrationStage::Succeeded && step.at_ns == scene.now_ns
                }
                _ => false,
            })
    }
}

impl Move {
    pub(crate) fn of(record: &Record, scene: Scene<'_>) -> Option<Move> {
        let Event::SlotsMoved { from, to, from_epoch, to_epoch, abandoned, cause, .. } = record.event else {
            return None;
        };
        let place = record.place?;
        let at_ns = record.at_ns;
        let own =
            |node: Option<NodeIx>| node.filter(|it| from != to && scene.world.place_of(*it) == Some(place));
        let record = record.clone();
        let taker = own(to);
        let loser = own(from);
        Some(Move { record, place, at_ns, from, to, from_epoch, to_epoch, abandoned, cause, taker, loser })
    }

    /// Whether a cluster bus message caused it.
    pub(crate) fn is_by_packet(&self) -> bool {
        is_claim(self.cause)
    }
}

/// Whether a cluster bus message has moved slots.
pub(crate) fn is_claim(cause: BindCause) -> bool {
    matches!(cause, BindCause::Claim | BindCause::Update)
}

/// The slots that have an owner in a view.
fn assigned_slots(view: &dyn NodeView) -> SlotSet {
    owners(view).iter().fold(SlotSet::empty(), |all, (_, slots)| all.union(slots))
}

/// The promotions by which replicas have replaced a master, newest first, unless it has been promoted itself since.
pub(crate) fn replacements<'a>(
    master: NodeIx,
    scene: Scene<'a>,
) -> impl Iterator<Item = (Place, &'a Record)> {
    let home = scene.world.place_of(master);
    let promotions = scene.facts.journal.promotions().filter_map(|record| match record.event {
        Event::Promoted { cause: PromotionCause::Reset | PromotionCause::LeftMaster, .. } => None,
        Event::Promoted { old_master, .. } => Some((record.place?, old_master, record)),
        _ => None,
    });
    promotions.take_while(move |(place, ..)| Some(*place) != home).filter_map(
        move |(place, old_master, record)| (old_master == Some(master)).then_some((place, record)),
    )
}
