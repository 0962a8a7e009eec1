//! Spares a comparison the writes that the last one has visited.
//!
//! Each promotion and each start compares all keys, so a long run would take time in proportion to its faults times its
//! writes. But most keys have only grown since the last comparison. Their older writes are then as present or as lost as
//! they were, and only the newer ones need a look. In any doubt, all writes are visited.

use super::{AcknowledgedWrite, KeyWrites, Origin, Owner};
use crate::change::{ChangeKind, Contents, ValueChange};

/// With fewer writes, a visit to all of them costs less than the memory for a comparison.
const FEWEST_WRITES: usize = 4;

/// The last comparison of a key.
#[derive(Clone, Debug)]
pub(super) struct Compared {
    /// It has visited all blocks, and so many of the unpacked writes.
    pub(super) len: usize,
    /// The trails of those writes learn of this look only when the comparison is forgotten.
    owner: Owner,
    contents: Contents,
    /// The greatest number among those writes.
    greatest: u64,
    /// A copy with a number up to this one may have a lost write again.
    greatest_lost: Option<u64>,
    /// When the last of their losses was noticed, in ns.
    lost_ns: Option<u64>,
}

impl KeyWrites {
    /// How many of the first writes need no look at this copy; `None` if all of them do, and the blocks too.
    pub(super) fn unchanged_writes(&self, contents: &Contents, owner: Owner, now_ns: u64) -> Option<usize> {
        let last = self.compared.as_deref()?;
        let is_same_owner = last.owner.look.is_same_copy(owner.look)
            && last.owner.since_ns == owner.since_ns
            && last.owner.is_by_promotion == owner.is_by_promotion;
        // A new count that does not continue the old ones shows that some of those were lost.
        let may_repeat = |ack: &AcknowledgedWrite| {
            ack.change.kind == ChangeKind::Count
                && (last.contents.has(&ack.change) || owner.origin_of(ack) != Origin::Owner)
        };
        let is_unchanged = is_same_owner
            // The cause of a loss may still change within the instant in which it was noticed.
            && last.lost_ns != Some(now_ns)
            && self.has_only_grown(last, contents)
            && !self.acks[last.len..].iter().any(may_repeat);
        is_unchanged.then_some(last.len)
    }

    /// Whether each difference between the two copies is the work of a newer write.
    fn has_only_grown(&self, last: &Compared, contents: &Contents) -> bool {
        let Some(growth) = contents.growth_since(&last.contents) else { return false };
        let is_not_lost = |value: &u64| Some(*value) > last.greatest_lost;
        let was_removed = |value: &u64| {
            let addition = ValueChange { kind: ChangeKind::Added, field: None, value: *value, for_ms: None };
            self.removals.may_explain(&addition)
        };
        // The number of a lock is a token, which replaces no earlier one.
        (growth.raised.is_empty() || !self.uses.is_lock())
            && growth.raised.iter().all(is_not_lost)
            && growth.added.iter().all(|value| *value > last.greatest && is_not_lost(value))
            && growth.removed.iter().all(|value| was_removed(value) && is_not_lost(value))
    }

    /// The greatest number among all writes.
    pub(super) fn greatest_number(&self) -> u64 {
        let (len, greatest) =
            self.compared.as_ref().map_or((0, self.greatest_old), |it| (it.len, it.greatest));
        self.acks[len..].iter().map(|ack| ack.change.value).fold(greatest, u64::max)
    }

    /// Notes that all writes have been compared with this copy.
    pub(super) fn note_comparison(&mut self, contents: Contents, owner: Owner) {
        if self.acks.len() < FEWEST_WRITES && self.blocks.is_empty() {
            return;
        }
        let greatest = self.greatest_number();
        let last = self.compared.take();
        let mut greatest_lost = last.as_ref().map_or(self.greatest_old_loss, |it| it.greatest_lost);
        let mut lost_ns = last.as_ref().and_then(|it| it.lost_ns);
        for ack in &self.acks[last.map_or(0, |it| it.len)..] {
            lost_ns = lost_ns.max(ack.gone.as_ref().map(|gone| gone.at_ns));
            greatest_lost = greatest_lost.max(ack.returns_up_to());
        }
        let len = self.acks.len();
        self.compared = Some(Box::new(Compared { len, owner, contents, greatest, greatest_lost, lost_ns }));
    }

    /// Brings all trails up to date, and makes the next comparison visit all writes.
    pub(in crate::ledger) fn forget_comparison(&mut self) {
        let Some(last) = self.compared.take() else { return };
        self.blocks.iter_mut().for_each(|block| block.see(last.owner.look));
        for ack in &mut self.acks[..last.len] {
            if ack.gone.is_none() && !self.removals.may_explain(&ack.change) {
                ack.trail.see(last.owner.look);
            }
        }
    }
}
