//! The acknowledged writes of one key.

mod compared;
mod packing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_observe::{Loss, Operation, OperationKind, OperationOutcome, Place, WorldView};
use rcsim_protocol::SharedSort;

use super::follow::Symptom;
use super::removals::Removals;
use super::trail::{Fate, Sighting, Trail};
use crate::change::{ChangeKind, Contents, KeyUses, ValueChange};
use compared::Compared;
use packing::WriteBlock;

#[derive(Clone, Debug)]
pub(super) struct AcknowledgedWrite {
    client: u32,
    command: &'static str,
    pub(super) change: ValueChange,
    pub(super) trail: Trail,
    replicas: Option<u32>,
    pub(super) fsyncs: u16,
    /// Where, when and why it was found missing.
    gone: Option<Box<LossRecord>>,
}

/// The first acknowledged write of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FirstWrite {
    /// The node that acknowledged it.
    pub(crate) by: Place,
    /// When the client sent it.
    pub(crate) invoked_ns: u64,
}

#[derive(Clone, Debug)]
struct LossRecord {
    owner: Place,
    at_ns: u64,
    /// The greatest number that was acknowledged by then.
    newest: u64,
    fate: Fate,
    remedies: Vec<&'static str>,
}

impl AcknowledgedWrite {
    /// Whether a BLPOP without a reply may have taken this element. Each can explain one missing element.
    fn was_popped(&self, unknown_pops: &mut u32) -> bool {
        let is_element = self.change.kind == ChangeKind::Added && *unknown_pops > 0;
        *unknown_pops -= u32::from(is_element);
        is_element
    }

    /// If it is lost: a copy with a number up to this one may have it again. A count never comes back.
    fn returns_up_to(&self) -> Option<u64> {
        let gone = self.gone.as_ref()?;
        (self.change.kind != ChangeKind::Count).then_some(gone.newest)
    }

    fn lost(&self, key: &Arc<str>, gone: &LossRecord) -> (Loss, Fate) {
        let loss = Loss {
            client: self.client,
            key: Arc::clone(key),
            field: self.change.field.clone(),
            command: self.command,
            value: self.change.value,
            is_removal: self.change.kind.is_removal(),
            acknowledged_by: self.trail.by,
            acknowledged_ns: self.trail.told_ns,
            replicas: self.replicas,
            fsyncs: self.fsyncs,
            owner: gone.owner,
            noticed_ns: gone.at_ns,
            cause: gone.fate.cause,
            remedies: gone.remedies.clone(),
        };
        (loss, gone.fate.clone())
    }
}

/// All acknowledged writes of one key, in the order of their acknowledgement.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyWrites {
    /// The writes that have not been packed into `blocks`.
    acks: Vec<AcknowledgedWrite>,
    blocks: Vec<WriteBlock>,
    /// [`KeyWrites::first_write`] and the greatest number as of the last packing, which drops writes.
    first_write: Option<FirstWrite>,
    greatest_old: u64,
    /// Writes that were found missing before the last packing, and that a comparison visits only if they may be back.
    old_losses: Vec<AcknowledgedWrite>,
    /// A copy whose numbers are all greater than this one has none of those again.
    greatest_old_loss: Option<u64>,
    /// The last comparison, if it spares the next one the writes that it has visited.
    compared: Option<Box<Compared>>,
    /// When the whole key expires, in ns, if it has a time to live.
    ends_ns: Option<u64>,
    /// When the whole key was last evicted, in ns.
    pub(super) evicted_ns: Option<u64>,
    /// Numbers that were sent without getting a reply, with their fields. They may be written at any time, even after
    /// greater ones.
    strays: BTreeSet<(Option<Arc<str>>, u64)>,
    /// Elements that were removed, or may have been.
    removals: Removals,
    pub(super) uses: KeyUses,
    /// Whether a write has ended that was not refused.
    pub(super) may_be_written: bool,
    /// The greatest number that a read can have missed, even if its write was lost later.
    pub(super) newest: u64,
}

/// A write that the owner of its slot does not have.
#[derive(Clone, Copy, Debug)]
pub(super) struct MissedWrite {
    pub(super) symptom: Symptom,
    /// When the key's time to live ends, in ns, if it has one.
    pub(super) ends_ns: Option<u64>,
}

/// The node that serves a key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Owner {
    pub(super) look: Sighting,
    /// Since when the owner has served the slot without a break.
    pub(super) since_ns: u64,
    /// Whether the owner got the slot by a promotion, and not by a migration.
    pub(super) is_by_promotion: bool,
}

/// The node that acknowledged a write, in ascending order of the certainty that the present owner has the write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    /// Another node acknowledged the write after the owner's promotion.
    ReplacedMaster,
    /// A node acknowledged the write while the owner could still inherit it.
    Predecessor,
    Owner,
}

impl Owner {
    /// Whether the owner acknowledged a write since it has served the slot. It may have served it before, with other data.
    fn acknowledged(self, ack: &AcknowledgedWrite) -> bool {
        ack.trail.by == Some(self.look.place) && ack.trail.told_ns >= self.since_ns
    }

    fn origin_of(self, ack: &AcknowledgedWrite) -> Origin {
        if self.acknowledged(ack) {
            Origin::Owner
        } else if self.is_by_promotion && ack.trail.told_ns >= self.since_ns {
            Origin::ReplacedMaster
        } else {
            Origin::Predecessor
        }
    }
}

/// Determines the cause of a lost write, and remedies.
pub(super) type Explain<'a> = &'a dyn Fn(&AcknowledgedWrite, MissedWrite) -> (Fate, Vec<&'static str>);

impl KeyWrites {
    pub(super) fn acknowledge(
        &mut self,
        operation: &Operation,
        kind: &OperationKind,
        outcome: &OperationOutcome,
        trail: Trail,
    ) {
        if let OperationKind::Expire { for_ms } = kind {
            // The key will expire; from then on its writes cannot be judged.
            return self.end_at(end_ns(operation.invoked_ns, *for_ms));
        }
        let Some(change) = ValueChange::of(kind, outcome) else { return };
        if matches!(change.kind, ChangeKind::Removed | ChangeKind::Processed) {
            self.removals.acknowledge(&change);
        }
        let is_second_removal = self.removals.acknowledged_twice().contains(&(change.kind, change.value));
        // Because of WAIT, operations may end in a different order than their replies arrived.
        let place = self
            .acks
            .iter()
            .rposition(|ack| ack.trail.told_ns <= operation.told_ns)
            .map_or(0, |last| last + 1);
        let ack = AcknowledgedWrite {
            client: operation.client,
            command: kind.name(),
            change,
            trail,
            replicas: operation.replicas,
            fsyncs: operation.fsyncs,
            gone: None,
        };
        if is_second_removal || self.compared.as_ref().is_some_and(|it| place < it.len) {
            self.forget_comparison();
        }
        // Of many keys, most get only one or two writes, and a vector would begin with room for four.
        if self.acks.len() < 2 {
            self.acks.reserve_exact(1);
        }
        self.acks.insert(place, ack);
    }

    /// Notes a write without a reply, which may still take effect.
    pub(super) fn expect_late(&mut self, invoked_ns: u64, kind: &OperationKind) {
        self.uses.note(kind);
        match kind {
            OperationKind::Set(value) | OperationKind::SetFor { value, .. } => {
                self.strays.insert((None, *value));
            }
            OperationKind::SetField(write) => {
                self.strays.insert((Some(Arc::clone(&write.field)), write.value));
            }
            OperationKind::Expire { for_ms } => self.end_at(end_ns(invoked_ns, *for_ms)),
            _ => self.removals.expect_late(kind),
        }
    }

    /// Notes a write that is in flight.
    pub(super) fn note_unfinished(&mut self, invoked_ns: u64, kind: &OperationKind) {
        self.uses.note(kind);
        if let OperationKind::Expire { for_ms } = kind {
            self.end_at(end_ns(invoked_ns, *for_ms));
        }
    }

    /// Replaces the removals that are in flight.
    pub(super) fn set_in_flight<'a>(&mut self, kinds: impl Iterator<Item = &'a OperationKind>) {
        self.forget_comparison();
        self.removals.set_in_flight(kinds);
    }

    /// Notes that the key may be gone from this time on.
    fn end_at(&mut self, at_ns: u64) {
        self.ends_ns = Some(self.ends_ns.map_or(at_ns, |known| known.min(at_ns)));
    }

    /// Compares the writes with the copy of the slot's owner. A write that reappears is no longer lost.
    pub(super) fn look(
        &mut self,
        key: &str,
        owner: Owner,
        now_ns: u64,
        world: &dyn WorldView,
        explain: Explain<'_>,
    ) {
        if self.ends_ns.is_some_and(|ends_ns| ends_ns <= now_ns) {
            return;
        }
        let copy = contents_at(owner.look.place, key, world);
        let has_key = copy.is_some();
        let contents = copy.unwrap_or_default();
        let first = self.unchanged_writes(&contents, owner, now_ns).unwrap_or_else(|| {
            self.forget_comparison();
            self.look_at_old_losses(&contents);
            self.look_at_blocks(&contents, owner.look, now_ns);
            0
        });
        // A later write without a reply counts as well, because it came after the missing one.
        let strays = self.strays.iter().map(|(_, value)| *value);
        let newest = strays.fold(self.greatest_number(), u64::max);
        let forgotten = self.find_repeated(first, owner);
        for index in first..self.acks.len() {
            let ack = &self.acks[index];
            if self.removals.may_explain(&ack.change) {
                continue;
            }
            // A loss that was noticed at the start of a process is explained again when its data is known, at the
            // same instant.
            let is_fresh = ack.gone.as_ref().is_some_and(|gone| gone.at_ns == now_ns);
            let is_repeated = forgotten.get(index - first).copied().unwrap_or(false);
            let there = contents.has(&ack.change) && !is_repeated;
            let survivor = contents.number_of(ack.change.field.as_deref());
            if there {
                self.acks[index].trail.see(owner.look);
            }
            let ack = &self.acks[index];
            match &ack.gone {
                gone if (gone.is_none() || is_fresh) && !there && !self.is_over(ack, now_ns) => {
                    let symptom = match () {
                        () if is_repeated => Symptom::Repeated,
                        () if self.is_late(ack, survivor) => Symptom::StrayValue,
                        () if has_key => Symptom::OtherValue,
                        () => Symptom::NoKey,
                    };
                    let (fate, remedies) = explain(ack, MissedWrite { symptom, ends_ns: self.end_of(ack) });
                    let gone = LossRecord { owner: owner.look.place, at_ns: now_ns, newest, fate, remedies };
                    self.acks[index].gone = Some(Box::new(gone));
                }
                Some(gone) if there && ack.change.is_same_as_before(survivor, gone.newest) => {
                    self.acks[index].gone = None;
                }
                _ => {}
            }
        }
        self.note_comparison(contents, owner);
    }

    pub(super) fn first_write(&self) -> Option<FirstWrite> {
        self.first_write.or_else(|| {
            let trail = self.acks.first()?.trail;
            Some(FirstWrite { by: trail.by?, invoked_ns: trail.invoked_ns })
        })
    }

    /// Whether the present value is an older one that was written late.
    fn is_late(&self, ack: &AcknowledgedWrite, survivor: Option<u64>) -> bool {
        let is_stray = |survivor| self.strays.contains(&(ack.change.field.clone(), survivor));
        survivor.is_some_and(|survivor| survivor < ack.change.value && is_stray(survivor))
    }

    /// Which writes were lost because they took effect again: counts that were returned twice, and elements that were
    /// removed twice. The result begins at the write with the index `first`, and is empty if there are none.
    fn find_repeated(&self, first: usize, owner: Owner) -> Vec<bool> {
        let acks = &self.acks[first..];
        let mut counts: LiteMap<Option<&str>, Vec<usize>> = LiteMap::new();
        for (index, ack) in acks.iter().enumerate().filter(|(_, ack)| ack.change.kind == ChangeKind::Count) {
            counts.entry(ack.change.field.as_deref()).or_default().push(index);
        }
        let twice = self.removals.acknowledged_twice();
        if counts.is_empty() && twice.is_empty() {
            return Vec::new();
        }
        let mut forgotten = vec![false; acks.len()];
        counts
            .values()
            .for_each(|counts| KeyWrites::find_repeated_counts(acks, counts, owner, &mut forgotten));
        let mut removals: BTreeMap<(ChangeKind, u64), Vec<usize>> = BTreeMap::new();
        for (index, ack) in acks.iter().enumerate() {
            let removal = (ack.change.kind, ack.change.value);
            if twice.contains(&removal) {
                removals.entry(removal).or_default().push(index);
            }
        }
        for same in removals.values() {
            // The one that counts is that of the present owner.
            let counts = same.iter().rfind(|index| owner.acknowledged(&acks[**index])).or(same.last());
            same.iter().filter(|index| Some(*index) != counts).for_each(|index| forgotten[*index] = true);
        }
        forgotten
    }

    /// Notes which counts of one counter were lost and counted again: the same count was returned twice, or a smaller one
    /// was returned to a client that started after this one was returned. Replies to different clients may overtake each
    /// other, which proves nothing. Nor does a replaced master that still counts prove anything about the counts that
    /// the present owner has returned or inherited.
    fn find_repeated_counts(
        acks: &[AcknowledgedWrite],
        counts: &[usize],
        owner: Owner,
        forgotten: &mut [bool],
    ) {
        // Counts that rise from reply to reply are the rule, and need no sorting.
        let is_rise = |pair: &[usize]| acks[pair[0]].change.value < acks[pair[1]].change.value;
        if counts.windows(2).all(is_rise) {
            return;
        }
        let mut by_invocation: Vec<&AcknowledgedWrite> = counts.iter().map(|index| &acks[*index]).collect();
        by_invocation.shared_sort_by_key(|ack| std::cmp::Reverse(ack.trail.invoked_ns));
        let mut later = by_invocation.into_iter().peekable();
        // For each origin, the smallest later count whose origin is at least as certain.
        let mut smallest_later = [u64::MAX; Origin::Owner as usize + 1];
        let mut told: BTreeMap<u64, usize> = BTreeMap::new();
        for index in counts.iter().copied().rev() {
            let ack = &acks[index];
            while let Some(next) = later.next_if(|next| next.trail.invoked_ns > ack.trail.told_ns) {
                for smallest in &mut smallest_later[..=owner.origin_of(next) as usize] {
                    *smallest = next.change.value.min(*smallest);
                }
            }
            let origin = owner.origin_of(ack);
            forgotten[index] |= smallest_later[origin as usize] <= ack.change.value;
            let same = told.get(&ack.change.value).copied();
            match same {
                Some(same) if owner.origin_of(&acks[same]) >= origin => forgotten[index] = true,
                _ => {
                    same.into_iter().for_each(|same| forgotten[same] = true);
                    told.insert(ack.change.value, index);
                }
            }
        }
    }

    pub(super) fn losses(&self, key: &Arc<str>) -> impl Iterator<Item = (Loss, Fate)> {
        let missing = self.old_losses.iter().chain(&self.acks).filter_map(|ack| {
            let gone = ack.gone.as_deref()?;
            if self.uses.is_mixed() {
                return None;
            }
            (!self.removals.may_explain(&ack.change)).then_some((ack, gone))
        });
        // A BLPOP without a reply accounts first for an element whose absence no fault explains.
        let mut other_pops = self.removals.unknown_pops();
        let unexplained = missing.clone().filter(|(_, gone)| gone.fate.is_violation());
        let mut first_pops = unexplained.filter(|(ack, _)| ack.was_popped(&mut other_pops)).count() as u32;
        missing.filter_map(move |(ack, gone)| {
            let pops = if gone.fate.is_violation() { &mut first_pops } else { &mut other_pops };
            (!ack.was_popped(pops)).then(|| ack.lost(key, gone))
        })
    }

    /// Whether a client may have overwritten or removed what the key held before.
    pub(super) fn may_have_changed(&self) -> bool {
        self.may_be_written || self.removals.unknown_pops() > 0
    }

    /// Whether the write that was acknowledged at `told_ns` is the latest, and would not have expired or been evicted.
    pub(super) fn would_exist_after(&self, told_ns: u64, now_ns: u64) -> bool {
        let last =
            self.old_losses.last().into_iter().chain(self.acks.last()).max_by_key(|ack| ack.trail.told_ns);
        self.evicted_ns < Some(told_ns)
            && last.is_none_or(|last| last.trail.told_ns <= told_ns && !self.is_over(last, now_ns))
    }

    /// When the time to live of a write, or of its key, ends.
    fn end_of(&self, ack: &AcknowledgedWrite) -> Option<u64> {
        let own_ns = ack.change.for_ms.map(|for_ms| end_ns(ack.trail.invoked_ns, for_ms));
        [own_ns, self.ends_ns].into_iter().flatten().min()
    }

    fn is_over(&self, ack: &AcknowledgedWrite, now_ns: u64) -> bool {
        self.uses.is_mixed() || self.end_of(ack).is_some_and(|ends_ns| ends_ns <= now_ns)
            // The reply may have arrived after the eviction.
            || self.evicted_ns.is_some_and(|evicted_ns| ack.trail.invoked_ns <= evicted_ns)
    }

    /// Classifies the writes to a key that the owner of its slot does not serve: those that no client can read, and
    /// those without any copy. `read` is what clients can still read; `copies` are those of the other nodes.
    pub(super) fn find_unserved(
        &self,
        read: &[Contents],
        copies: &[(Place, Contents)],
        now_ns: u64,
    ) -> UnservedWrites {
        let mut unread = UnservedWrites::default();
        let mut unknown_pops = self.removals.unknown_pops();
        let unpacked = self.acks.iter().filter(|ack| ack.gone.is_none()).cloned();
        let acks = self.blocks.iter().flat_map(WriteBlock::writes).chain(unpacked);
        for ack in acks.filter(|ack| !self.is_over(ack, now_ns)) {
            let is_open = ack.change.kind.is_removal() || self.removals.may_explain(&ack.change);
            if is_open || read.iter().any(|contents| contents.has(&ack.change)) {
                continue;
            }
            let keepers = copies.iter().filter(|(_, contents)| contents.has(&ack.change));
            let keepers: Vec<Place> = keepers.map(|(place, _)| *place).collect();
            let field = ack.change.field.as_deref();
            let newest_copy = || copies.iter().filter_map(|(_, contents)| contents.number_of(field)).max();
            if keepers.is_empty() {
                if ack.was_popped(&mut unknown_pops) {
                    continue;
                }
                let symptom = Symptom::NoCopy { has_stray_value: self.is_late(&ack, newest_copy()) };
                let ends_ns = self.end_of(&ack);
                unread.without_copy.push((ack, MissedWrite { symptom, ends_ns }));
            } else if ack.change.kind != ChangeKind::Number || newest_copy() == Some(ack.change.value) {
                unread.writes += 1;
                unread.keepers.extend(keepers);
            }
        }
        unread
    }

    /// Converts a write without any copy to a loss.
    pub(super) fn loss_of(
        ack: &AcknowledgedWrite,
        key: &Arc<str>,
        owner: Place,
        noticed_ns: u64,
        fate: Fate,
        remedies: Vec<&'static str>,
    ) -> (Loss, Fate) {
        ack.lost(key, &LossRecord { owner, at_ns: noticed_ns, newest: 0, fate, remedies })
    }
}

/// Writes to a key that the owner of its slot does not serve.
#[derive(Debug, Default)]
pub(super) struct UnservedWrites {
    /// The number of writes that exist and were not replaced.
    pub(super) writes: u64,
    /// The places that have them.
    pub(super) keepers: BTreeSet<Place>,
    /// Writes without a copy in memory or on a disk.
    pub(super) without_copy: Vec<(AcknowledgedWrite, MissedWrite)>,
}

/// The copy of a key at a node; `None` if it has none.
pub(super) fn contents_at(place: Place, key: &str, world: &dyn WorldView) -> Option<Contents> {
    world.stored_value(place, key.as_bytes()).map(|value| Contents::of(&value))
}

/// The end of a time to live of `for_ms` that starts at `from_ns`, in ns.
fn end_ns(from_ns: u64, for_ms: u64) -> u64 {
    from_ns + for_ms * 1_000_000
}
