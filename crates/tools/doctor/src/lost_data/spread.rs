//! Masters and slots with too few keys. Keys spread evenly over the slots, unless hash tags gather them.

use rcsim_protocol::phrases::counted;
use rcsim_protocol::{SLOT_COUNT, SharedSort, Slot, SlotSet};

use super::stopped_nodes::StoppedNodes;
use super::{Finding, Place, Verdict};
use crate::cluster_state::ClusterState;
use crate::words::slots_text;

/// Masters of an uneven cluster are only compared if at least this many keys are expected.
const FEWEST_COMPARED: u64 = 200;
/// A run of empty slots is suspect if fewer than one in this many clusters have so long a run by chance.
const SUSPECT_ODDS: u64 = 10_000;
/// The unit of chances, which are whole numbers.
const CERTAIN: u64 = 1 << 32;
/// With this many keys for each slot, no slot is empty by chance.
const DENSE_KEYS: u64 = 30;
/// More empty slots than this in so dense a cluster are likely to come from hash tags.
const FEW_EMPTY: u64 = 16;

/// A master whose keys were counted.
#[derive(Clone, Copy)]
struct Share {
    master: usize,
    slots: u64,
    keys: u64,
    /// The number of its slots that have keys.
    filled: Option<u64>,
    /// The number that is compared: the keys, or the filled slots where hash tags gather many keys in few slots.
    amount: u64,
}

impl Share {
    /// The amount that this many slots would have at its density.
    fn expected_in(self, slots: u64) -> u64 {
        self.amount.saturating_mul(slots) / self.slots
    }
}

/// The sign that one master lacks keys.
struct Shortage {
    text: String,
    /// Chance and hash tags are unlikely causes.
    is_clear: bool,
    /// The slots that seem to have come without their keys, if they are only a part of the master's.
    slots: SlotSet,
}

/// Adds a finding for each master that lacks keys, or backs up the finding that already has the cause.
pub(super) fn add_findings(state: &ClusterState, stopped: &StoppedNodes<'_>, findings: &mut Vec<Finding>) {
    let Some(spread) = Spread::of(state) else { return };
    for share in &spread.shares {
        let Some(shortage) = spread.empty_slots(*share).or_else(|| spread.too_few(*share)) else { continue };
        let mut explaining =
            findings.iter_mut().filter(|it| it.master == Some(share.master) && it.verdict > Verdict::NoSign);
        if let Some(finding) = explaining.find(|it| it.verdict >= Verdict::Possibly || it.is_rollback) {
            let is_proven = finding.is_rollback && shortage.is_clear && finding.verdict >= Verdict::Possibly;
            finding.verdict = finding.verdict.max(if is_proven { Verdict::Yes } else { Verdict::Possibly });
            finding.evidence += &format!(". {}", shortage.text);
            continue;
        }
        let mut copies: Vec<(Place, usize)> = neighbours(state, &shortage.slots, share.master)
            .into_iter()
            .map(|it| (Place::OldFiles, it))
            .collect();
        copies.extend(stopped.without_heir().into_iter().map(|node| (Place::Files, node)));
        let name = state.name(share.master);
        let (cause, meaning) = if shortage.slots.is_empty() {
            (format!("{name} has too few keys"), "Unless hash tags explain that, it has lost some")
        } else {
            let slots = slots_text(&shortage.slots);
            (
                format!("{name} may have got {slots} without the keys"),
                "They may have changed owner without their keys",
            )
        };
        findings.push(Finding {
            cause: Some(cause),
            master: Some(share.master),
            copies,
            ..Finding::new(Verdict::Possibly, format!("{}. {meaning}", shortage.text))
        });
    }
}

/// The other running masters that own a slot beside these, and so are likely to have owned them.
fn neighbours(state: &ClusterState, slots: &SlotSet, owner: usize) -> Vec<usize> {
    let beside = |(first, last): (Slot, Slot)| [first.number().checked_sub(1), Some(last.number() + 1)];
    let edges: SlotSet = slots.runs().into_iter().flat_map(beside).flatten().filter_map(Slot::new).collect();
    let mut masters = state.select(|node| node.runs() && !node.slots.is_disjoint(&edges));
    masters.retain(|master| *master != owner);
    masters
}

/// The keys of all masters that were counted.
struct Spread<'a> {
    state: &'a ClusterState,
    shares: Vec<Share>,
    /// The master of median density, if at least one other agrees with it, and none has clearly more.
    typical: Option<Share>,
    /// The master with the most keys.
    fullest: Share,
    /// The sums over the masters whose filled slots were counted.
    total: Share,
    is_gathered: bool,
}

impl<'a> Spread<'a> {
    fn of(state: &'a ClusterState) -> Option<Spread<'a>> {
        let share = |master: usize| {
            let info = state.info(master).filter(|info| !info.is_migrating_atomically())?;
            let slots = u64::from(state.nodes[master].slots.len());
            let filled = info.number("rcsim_filled_slots").map(|filled| filled.min(slots));
            // Greater numbers come from an edited input, and would overflow.
            let keys = info.keys?.min(u32::MAX.into());
            Some(Share { master, slots, keys, filled, amount: keys })
        };
        let mut shares: Vec<Share> = state.masters().into_iter().filter_map(share).collect();
        let sum =
            |of: &dyn Fn(&Share) -> u64| shares.iter().filter(|it| it.filled.is_some()).map(of).sum::<u64>();
        let filled = sum(&|it| it.filled.unwrap_or(0));
        let total = Share {
            master: 0,
            slots: sum(&|it| it.slots),
            keys: sum(&|it| it.keys),
            filled: Some(filled),
            amount: filled,
        };
        // Keys without tags fill at least 63 % of as many slots as there are keys, or of all slots.
        let is_gathered = 2 * filled < total.keys.min(total.slots);
        if is_gathered {
            shares.retain(|share| share.filled.is_some());
            shares.iter_mut().for_each(|share| share.amount = share.filled.unwrap_or(0));
        }
        let fullest = *shares.iter().max_by_key(|share| share.amount)?;
        Some(Spread { state, typical: typical(&shares), shares, fullest, total, is_gathered })
    }

    /// A run of slots that is too long to be empty by chance.
    fn empty_slots(&self, share: Share) -> Option<Shortage> {
        let state = self.state;
        let open: SlotSet = state.open_slots.iter().map(|mark| mark.slot).collect();
        let owned = &state.nodes[share.master].slots;
        let mut slots = SlotSet::empty();
        for run in state.info(share.master)?.empty_runs() {
            let run = run.intersection(owned).without(&open);
            if !self.is_suspect(run.len()) {
                continue;
            }
            // A run leaps over the slots of other masters, and its few slots beyond such a leap are empty by chance.
            let pieces = run.runs().into_iter().map(|(first, last)| SlotSet::range(first, last));
            let long = pieces
                .filter(|it| self.is_suspect(it.len()))
                .fold(SlotSet::empty(), |all, it| all.union(&it));
            slots = slots.union(if 2 * long.len() > run.len() { &long } else { &run });
        }
        if slots.is_empty() {
            return None;
        }
        let other_slots = self.total.slots.saturating_sub(slots.len().into()).max(1);
        let expected = self.total.keys.saturating_mul(slots.len().into()) / other_slots;
        let text = format!(
            "{} has no key in {}, where the other slots suggest about {expected}",
            state.name(share.master),
            slots_text(&slots)
        );
        Some(Shortage { text, is_clear: true, slots: if slots == *owned { SlotSet::empty() } else { slots } })
    }

    fn is_suspect(&self, length: u16) -> bool {
        let total = self.total;
        let empty = total.slots - total.amount;
        if length > 0 && empty <= FEW_EMPTY && total.keys >= DENSE_KEYS * total.slots {
            return true;
        }
        let others = total.slots.saturating_sub(length.into());
        let empty_others = others.saturating_sub(total.amount);
        // A run may begin after each filled slot.
        let starts = total.amount.min(SLOT_COUNT.into()) + 1;
        let chance = (0..length)
            .fold(starts * CERTAIN, |chance, _| chance.saturating_mul(empty_others + 1) / (others + 1));
        chance < CERTAIN / SUSPECT_ODDS
    }

    /// Most shards may have lost their keys, so without a typical master the measure is the fullest.
    fn too_few(&self, share: Share) -> Option<Shortage> {
        let measure = self.typical.unwrap_or(self.fullest);
        let expected = measure.expected_in(share.slots);
        let missing = expected.saturating_sub(share.amount);
        let is_short = match self.typical {
            Some(_) => missing > expected / 10 && missing.saturating_mul(missing) > 36 * expected,
            None => expected >= FEWEST_COMPARED && share.amount < expected / 3,
        };
        if !is_short {
            return None;
        }
        let name = self.state.name(share.master);
        let has = if self.is_gathered {
            format!("keys in {}", counted(share.amount as usize, "slot"))
        } else {
            counted(share.amount as usize, "key")
        };
        let source = match self.typical {
            Some(_) => "the other masters suggest".to_owned(),
            None => format!("{} suggests", self.state.name(measure.master)),
        };
        let mut text = format!("{name} has {has}, about {missing} fewer than {source} for its slots");
        // Without the script's list of empty slots, only the size of a range can point to it.
        let ranges =
            self.state.nodes[share.master].slots.runs().into_iter().map(|it| SlotSet::range(it.0, it.1));
        let mut fitting = ranges.filter(|range| agrees(missing, measure.expected_in(range.len().into())));
        let slots = match (fitting.next(), fitting.next()) {
            (Some(range), None) if share.filled.is_none() && u64::from(range.len()) < share.slots => range,
            _ => SlotSet::empty(),
        };
        if !slots.is_empty() {
            text += &format!(", and that many belong in {}", slots_text(&slots));
        }
        Some(Shortage { text, is_clear: self.typical.is_some(), slots })
    }
}

/// Whether chance explains the difference, or it is small.
fn agrees(amount: u64, expected: u64) -> bool {
    let difference = amount.abs_diff(expected);
    difference <= expected / 20 || difference.saturating_mul(difference) <= 16 * expected
}

fn typical(shares: &[Share]) -> Option<Share> {
    let mut by_density = shares.to_vec();
    by_density.shared_sort_by_key(|share| share.expected_in(u16::MAX.into()));
    let upper_half = &by_density[by_density.len() / 2..];
    let median = *upper_half.first()?;
    let is_even = upper_half.iter().all(|share| agrees(share.amount, median.expected_in(share.slots)));
    (is_even && upper_half.len() >= 2 && median.amount > 0).then_some(median)
}
