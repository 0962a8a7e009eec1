//! A set: members without order.
//!
//! A small set of integers is an intset, sorted by value. Since Redis 7.2 other small sets are listpacks, in insertion
//! order. A large set has hash-table order in Redis; here it has insertion order until a member is removed.

use indexmap::IndexSet;
use rcsim_protocol::key_hash::KeyHash;

use super::digest::Totals;
use super::{Bytes, PackLimits};
use crate::numbers::parse_canonical_integer;

/// The size limits for the compact encodings of a set.
#[derive(Clone, Copy, Debug)]
pub struct SetLimits {
    /// The maximum number of members of an intset.
    pub numbers: usize,
    /// The limits of a listpack set; `None` in Redis 7.0, which has no such encoding.
    pub others: Option<PackLimits>,
}

/// The encoding that Redis would use for a set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetForm {
    /// `intset`: sorted integers.
    Numbers,
    /// `listpack`: members in insertion order.
    Packed,
    /// `hashtable`.
    Table,
}

/// The number of bytes that an intset needs for this integer.
fn width(number: i64) -> usize {
    match number {
        -0x8000..=0x7fff => 2,
        -0x8000_0000..=0x7fff_ffff => 4,
        _ => 8,
    }
}

/// A set.
#[derive(Clone, Debug)]
pub struct SetValue {
    members: IndexSet<Bytes, KeyHash>,
    form: SetForm,
    /// The bytes per integer in the intset. It never shrinks, even if the widest integer is removed.
    width: usize,
    pub(super) totals: Totals,
}

impl SetValue {
    /// Creates an empty set with the encoding that suits this first member and the expected `count`.
    pub fn for_members(first: &[u8], count: usize, limits: SetLimits) -> SetValue {
        let form = if parse_canonical_integer(first).is_some() && count <= limits.numbers {
            SetForm::Numbers
        } else if limits.others.is_some_and(|others| count <= others.entries) {
            SetForm::Packed
        } else {
            SetForm::Table
        };
        SetValue { form, ..SetValue::default() }
    }

    /// Whether this is a member.
    pub fn contains(&self, member: &[u8]) -> bool {
        self.members.contains(member)
    }

    /// How many members there are.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Whether there is no member.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// All members.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Bytes> + Clone {
        self.members.iter()
    }

    /// The member at this index.
    pub fn nth(&self, place: usize) -> Option<&Bytes> {
        self.members.get_index(place)
    }

    /// The bytes per integer, if the set is an intset.
    pub fn width(&self) -> usize {
        self.width
    }

    /// The encoding that Redis would use for this set.
    pub fn form(&self) -> SetForm {
        self.form
    }

    /// Adds a member; returns whether it is new.
    pub fn add(&mut self, member: &[u8], limits: SetLimits) -> bool {
        if self.members.contains(member) {
            return false;
        }
        let number = parse_canonical_integer(member);
        let len = self.members.len();
        let fits = limits.others.is_some_and(|others| len < others.entries && member.len() <= others.value);
        self.form = match self.form {
            SetForm::Numbers if number.is_some() => SetForm::Numbers,
            SetForm::Numbers | SetForm::Packed if fits => SetForm::Packed,
            _ => SetForm::Table,
        };
        let number = if self.form == SetForm::Numbers { number } else { None };
        match number {
            Some(number) => {
                let is_less =
                    |other: &Bytes| parse_canonical_integer(other).is_some_and(|other| other < number);
                let place = self.members.partition_point(is_less);
                self.members.shift_insert(place, Bytes::from(member));
                self.width = self.width.max(width(number));
                if len >= limits.numbers {
                    self.form = SetForm::Table;
                }
            }
            None => _ = self.members.insert(Bytes::from(member)),
        }
        self.totals.add(Totals::of_parts([member]));
        true
    }

    /// Chooses the encoding anew from the current members, as after loading.
    pub fn pack(&mut self, limits: SetLimits) {
        let fits = |others: PackLimits| {
            self.members.len() <= others.entries && self.members.iter().all(|it| it.len() <= others.value)
        };
        let are_numbers = self.members.iter().all(|member| parse_canonical_integer(member).is_some());
        self.form = if are_numbers && self.members.len() <= limits.numbers {
            self.members.sort_unstable_by_key(|member| parse_canonical_integer(member));
            SetForm::Numbers
        } else if limits.others.is_some_and(fits) {
            SetForm::Packed
        } else {
            SetForm::Table
        };
    }

    /// Removes a member; returns whether it existed.
    pub fn remove(&mut self, member: &[u8]) -> bool {
        let removed = match self.form {
            SetForm::Table => self.members.swap_remove(member),
            SetForm::Numbers | SetForm::Packed => self.members.shift_remove(member),
        };
        if removed {
            self.totals.take(Totals::of_parts([member]));
        }
        removed
    }
}

impl Default for SetValue {
    fn default() -> SetValue {
        SetValue { members: IndexSet::default(), form: SetForm::Numbers, width: 2, totals: Totals::default() }
    }
}

impl PartialEq for SetValue {
    fn eq(&self, other: &SetValue) -> bool {
        self.members == other.members
    }
}

impl Eq for SetValue {}
