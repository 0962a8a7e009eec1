//! A sorted set: members with scores, ordered by score.

use std::ops::Range;

use indexmap::IndexMap;
use rcsim_protocol::key_hash::KeyHash;

use super::digest::Totals;
use super::ranked::{Ranked, Score};
use super::{Bytes, PackLimits};

/// Members in the order of their scores.
#[derive(Clone, Debug, Default)]
pub struct SortedSetValue {
    scores: IndexMap<Bytes, Score, KeyHash>,
    order: Ranked,
    /// Whether Redis would have converted it from a listpack to a skiplist.
    is_large: bool,
    pub(super) totals: Totals,
}

/// A member's contribution to the set's digest and size.
fn member_totals(member: &[u8], score: f64) -> Totals {
    Totals::of_parts([member, &score.to_bits().to_le_bytes()])
}

impl SortedSetValue {
    /// Creates an empty set, as a skiplist if its first member will not fit into a listpack.
    pub fn for_member(first: &[u8], limits: PackLimits) -> SortedSetValue {
        let is_large = limits.entries == 0 || first.len() > limits.value;
        SortedSetValue { is_large, ..SortedSetValue::default() }
    }

    /// The score of a member.
    pub fn score(&self, member: &[u8]) -> Option<f64> {
        self.scores.get(member).map(|score| score.0)
    }

    /// How many members there are.
    pub fn len(&self) -> usize {
        self.scores.len()
    }

    /// Whether there is no member.
    pub fn is_empty(&self) -> bool {
        self.scores.is_empty()
    }

    /// All members with their scores, lowest score first.
    pub fn iter(&self) -> impl Iterator<Item = (&Bytes, f64)> + Clone {
        self.order.from(0).map(|(score, member)| (member, score.0))
    }

    /// The members with these ranks, with their scores.
    pub fn range(&self, ranks: Range<usize>) -> impl Iterator<Item = (&Bytes, f64)> + Clone {
        let members = self.order.from(ranks.start).take(ranks.len());
        members.map(|(score, member)| (member, score.0))
    }

    /// The member at this index of the hash table, whose order is arbitrary.
    pub fn nth(&self, place: usize) -> Option<(&Bytes, f64)> {
        self.scores.get_index(place).map(|(member, score)| (member, score.0))
    }

    /// Counts the leading members for which `is_before` is true.
    pub fn count_before(&self, is_before: impl Fn(f64, &[u8]) -> bool) -> usize {
        self.order.count_before(|score, member| is_before(score.0, member))
    }

    /// The rank of a member: how many members sort before it.
    pub fn rank(&self, member: &[u8]) -> Option<usize> {
        let score = *self.scores.get(member)?;
        Some(self.order.count_before(|other, bytes| (other, bytes) < (score, member)))
    }

    /// Whether the encoding is `listpack`.
    pub fn is_packed(&self) -> bool {
        !self.is_large
    }

    /// Gives a member a score; returns the old one.
    pub fn set(&mut self, member: &[u8], score: f64, limits: PackLimits) -> Option<f64> {
        // Adding 0.0 turns -0.0 into 0.0.
        let score = score + 0.0;
        let old = match self.scores.get_mut(member) {
            Some(kept) => {
                let old = std::mem::replace(kept, Score(score));
                self.order.remove(old, member);
                self.totals.take(member_totals(member, old.0));
                Some(old.0)
            }
            None => {
                self.is_large |= self.scores.len() >= limits.entries || member.len() > limits.value;
                self.scores.insert(Bytes::from(member), Score(score));
                None
            }
        };
        let (member, _) = self.scores.get_key_value(member).expect("it was just set");
        self.totals.add(member_totals(member, score));
        self.order.insert(Score(score), Bytes::clone(member));
        old
    }

    /// Removes a member; returns its score.
    pub fn remove(&mut self, member: &[u8]) -> Option<f64> {
        let score = self.scores.swap_remove(member)?;
        self.order.remove(score, member);
        self.totals.take(member_totals(member, score.0));
        Some(score.0)
    }

    /// Converts the encoding to `skiplist`.
    pub fn unpack(&mut self) {
        self.is_large = true;
    }

    /// Chooses the encoding anew from the current size, as after loading.
    pub fn pack(&mut self, limits: PackLimits) {
        let fits = |member: &Bytes| member.len() <= limits.value;
        self.is_large = self.scores.len() > limits.entries || !self.scores.keys().all(fits);
    }
}

impl PartialEq for SortedSetValue {
    fn eq(&self, other: &SortedSetValue) -> bool {
        self.scores == other.scores
    }
}

impl Eq for SortedSetValue {}
