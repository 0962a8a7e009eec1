//! The events that can pass a write to another copy of the data, remove it from one, or change which copy counts.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use rcsim_observe::{Place, Record};
use rcsim_protocol::{Epoch, SharedSort, Slot, SlotSet};

use super::disk::Remains;
use super::hosts::{Link, Position};

/// One such event, with what was known at its time.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) record: Arc<Record>,
    /// The copy that it changes.
    pub(super) place: Place,
    pub(super) scope: Scope,
    pub(super) kind: StepKind,
}

/// The slots that a step concerns.
#[derive(Clone, Debug)]
pub(super) enum Scope {
    All,
    One(Slot),
    Some(SlotSet),
}

impl Scope {
    pub(super) fn of(slots: SlotSet) -> Scope {
        let only = if slots.len() == 1 { slots.iter().next() } else { None };
        only.map_or(Scope::Some(slots), Scope::One)
    }
}

#[derive(Clone, Debug)]
pub(super) enum StepKind {
    /// A new process has what its disk has kept.
    Restart { remains: Remains, loaded: Load, has_log: bool, is_wiped: bool },
    /// A full sync replaces the data by that of a master.
    FullSync { master: Option<Place> },
    /// A command deletes all keys.
    Flush,
    /// A replica becomes a master.
    Promotion(Promotion),
    /// The copy counts from now on, at this config epoch, instead of another.
    Handover { from: Place, epoch: Epoch, how: Handover },
    /// A master deletes the keys of slots because it hears of another one's claim (SO-11).
    Surrender { to: Option<Place>, epoch: Epoch },
    /// MIGRATE has deleted keys that the target had accepted, when the history had this many steps.
    Migrate { target: Place, accepted: usize },
    /// MIGRATE has written keys, perhaps over newer ones (LW-6).
    Restore,
    /// MIGRATE may have left keys on both nodes (MG-10).
    Duplicate,
}

/// What a new process has made of its files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Load {
    Nothing,
    Keys,
    /// The process exits, because it cannot load the snapshot.
    RefusedSnapshot,
    /// The process exits, because it cannot load the append-only file. S17 judges whether that is allowed.
    RefusedLog,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Promotion {
    pub(super) replaced: Option<Place>,
    pub(super) how: PromotionKind,
    /// The node's replication link before the promotion.
    pub(super) link: Link,
    /// The promoted node's own stream, which begins at the offset that it had received.
    pub(super) position: Option<Position>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PromotionKind {
    /// An election after the master failed.
    Election,
    /// A plain CLUSTER FAILOVER, with the time in ns from which on it can rest on a pause of the master. A master keeps its
    /// pause for `cluster-manual-failover-timeout`, so a replica can hear of one from before its request (MF-2).
    Manual(u64),
    /// FORCE, TAKEOVER or RESET.
    Forced,
}

/// Why another copy counts.
#[derive(Clone, Debug)]
pub(super) enum Handover {
    Promotion(Promotion),
    /// A command has assigned the slots. The former owner may still have keys in those of `left_behind`.
    Command {
        left_behind: SlotSet,
    },
    /// An atomic migration has ended (DV-58).
    Whole {
        source: Option<Place>,
        begun_ns: u64,
    },
    /// The new owner claims the slots at a greater config epoch, which this event gave it without a vote.
    UnvotedEpoch(Arc<Record>),
    /// The former owner has just claimed the slots, at a lower config epoch than this one won in an election.
    Outranked,
    /// The former owner has restarted with a nodes.conf that lacks the slots, or this one with a file that has them.
    Restart,
    /// Nothing of the above.
    Unexplained,
}

/// All steps in order. Resharding makes many that concern one slot each, so these are kept apart.
#[derive(Clone, Debug, Default)]
pub(super) struct Steps {
    steps: Vec<Step>,
    of_one_slot: BTreeMap<Slot, Vec<usize>>,
    others: Vec<usize>,
}

impl Steps {
    pub(super) fn len(&self) -> usize {
        self.steps.len()
    }

    pub(super) fn push(&mut self, step: Step) {
        match step.scope {
            Scope::One(slot) => self.of_one_slot.entry(slot).or_default().push(self.steps.len()),
            Scope::All | Scope::Some(_) => self.others.push(self.steps.len()),
        }
        self.steps.push(step);
    }

    /// The steps that concern a slot.
    pub(super) fn about(&self, slot: Slot) -> SlotSteps<'_> {
        let mut numbers = Cow::Borrowed(self.others.as_slice());
        if let Some(own) = self.of_one_slot.get(&slot) {
            numbers.to_mut().extend(own);
            numbers.to_mut().shared_sort();
        }
        SlotSteps { steps: &self.steps, numbers, slot }
    }

    /// The ranges of slots that the steps from this number on have handed over or taken keys from.
    pub(super) fn slots_since(&self, number: usize) -> Vec<(Slot, Slot)> {
        let mut slots = Vec::new();
        // The source's event follows after a whole batch of keys.
        for step in self.steps[number..].iter().filter(|step| !matches!(step.kind, StepKind::Restore)) {
            match &step.scope {
                Scope::All => {}
                Scope::One(slot) => slots.push((*slot, *slot)),
                Scope::Some(some) => slots.extend(some.runs()),
            }
        }
        slots
    }

    /// Completes the last restart of a place, when it has read its files, and returns it.
    pub(super) fn note_load(&mut self, place: Place, load: Load) -> Option<Step> {
        self.steps.iter_mut().rev().filter(|step| step.place == place).find_map(|step| {
            let StepKind::Restart { loaded, .. } = &mut step.kind else { return None };
            *loaded = load;
            Some(step.clone())
        })
    }
}

/// The steps that concern one slot. A long run has many, and the fate of a write mostly depends on the last few, so they
/// are selected only as they are read.
pub(super) struct SlotSteps<'a> {
    steps: &'a [Step],
    /// The numbers of the steps that may concern the slot, in ascending order.
    numbers: Cow<'a, [usize]>,
    slot: Slot,
}

impl<'a> SlotSteps<'a> {
    /// The steps with these numbers, each with its number.
    pub(super) fn among(
        &self,
        numbers: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = (usize, &'a Step)> + Clone {
        let count_before = |number: usize| self.numbers.partition_point(|it| *it < number);
        let end = count_before(numbers.end);
        let steps =
            self.numbers[count_before(numbers.start).min(end)..end].iter().map(|it| (*it, &self.steps[*it]));
        steps.filter(|(_, step)| !matches!(&step.scope, Scope::Some(slots) if !slots.contains(self.slot)))
    }

    /// The steps from this number on.
    pub(super) fn since(&self, number: usize) -> impl DoubleEndedIterator<Item = (usize, &'a Step)> + Clone {
        self.among(number..usize::MAX)
    }

    /// The number that divides the steps before a time from the others.
    pub(super) fn number_at(&self, at_ns: u64) -> usize {
        let earlier = self.numbers.partition_point(|it| self.steps[*it].record.at_ns < at_ns);
        self.numbers.get(earlier).copied().unwrap_or(usize::MAX)
    }
}
