//! A list.
//!
//! Its digest is a polynomial hash over the elements, which can be updated in constant time at either end.

use std::collections::VecDeque;
use std::ops::Deref;

use rcsim_protocol::key_hash::BASE;
use rcsim_protocol::{Change, Version};

use super::Bytes;
use super::digest::{Totals, of_bytes};

/// An end of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// The head.
    Left,
    /// The tail.
    Right,
}

/// The elements of a list, from left to right.
#[derive(Clone, Debug, Default)]
pub struct ListValue {
    items: VecDeque<Bytes>,
    pub(super) totals: Totals,
}

/// The inverse of [`BASE`], the base of the polynomial: `BASE * INVERSE` is 1.
const INVERSE: u64 = inverse(BASE);

/// The multiplicative inverse of an odd number modulo 2^64. Each Newton step doubles the correct bits, starting with
/// three.
const fn inverse(odd: u64) -> u64 {
    let mut inverse = odd;
    let mut step = 0;
    while step < 5 {
        inverse = inverse.wrapping_mul(2u64.wrapping_sub(odd.wrapping_mul(inverse)));
        step += 1;
    }
    inverse
}

/// An element's contribution to the digest when it is at index `len`.
fn digest_at_index(len: usize, element: &[u8]) -> u64 {
    of_bytes(element).wrapping_mul(BASE.wrapping_pow(len as u32))
}

impl ListValue {
    /// Pushes an element at one end.
    pub fn push(&mut self, side: Side, element: Bytes) {
        let digest = &mut self.totals.digest;
        *digest = match side {
            Side::Left => of_bytes(&element).wrapping_add(BASE.wrapping_mul(*digest)),
            Side::Right => digest.wrapping_add(digest_at_index(self.items.len(), &element)),
        };
        self.totals.bytes += element.len() as u64;
        self.totals.parts += 1;
        match side {
            Side::Left => self.items.push_front(element),
            Side::Right => self.items.push_back(element),
        }
    }

    /// Pops an element from one end.
    pub fn pop(&mut self, side: Side) -> Option<Bytes> {
        let element = match side {
            Side::Left => self.items.pop_front(),
            Side::Right => self.items.pop_back(),
        }?;
        let digest = &mut self.totals.digest;
        *digest = match side {
            Side::Left => digest.wrapping_sub(of_bytes(&element)).wrapping_mul(INVERSE),
            Side::Right => digest.wrapping_sub(digest_at_index(self.items.len(), &element)),
        };
        self.totals.bytes -= element.len() as u64;
        self.totals.parts -= 1;
        Some(element)
    }

    /// Replaces the element at an index, which must exist.
    pub fn set(&mut self, index: usize, element: Bytes) {
        let totals =
            |it: &[u8]| Totals { digest: digest_at_index(index, it), bytes: it.len() as u64, parts: 1 };
        self.totals.add(totals(&element));
        self.totals.take(totals(&std::mem::replace(&mut self.items[index], element)));
    }

    /// Inserts an element. It costs the distance to the nearer end.
    pub fn insert(&mut self, index: usize, element: Bytes) {
        let after = self.len() - index;
        let (side, depth) = if index < after { (Side::Left, index) } else { (Side::Right, after) };
        self.edit_end(side, depth, |outer| outer.push(element));
    }

    /// Removes the first `most` occurrences of an element from one side, and returns their number.
    pub fn remove(&mut self, side: Side, element: &[u8], most: usize) -> usize {
        let index = |depth: usize| if side == Side::Left { depth - 1 } else { self.len() - depth };
        let depths = (1..=self.len()).filter(|depth| *self.items[index(*depth)] == *element);
        let (depth, count) = depths.take(most).zip(1..).last().unwrap_or((0, 0));
        self.edit_end(side, depth, |outer| outer.retain(|it| **it != *element));
        count
    }

    /// Edits the `depth` elements at one end, outermost first.
    fn edit_end(&mut self, side: Side, depth: usize, edit: impl FnOnce(&mut Vec<Bytes>)) {
        let mut outer = (0..depth).filter_map(|_| self.pop(side)).collect();
        edit(&mut outer);
        outer.into_iter().rev().for_each(|element| self.push(side, element));
    }
}

/// Read-only access to the elements.
impl Deref for ListValue {
    type Target = VecDeque<Bytes>;

    fn deref(&self) -> &VecDeque<Bytes> {
        &self.items
    }
}

impl FromIterator<Bytes> for ListValue {
    fn from_iter<I: IntoIterator<Item = Bytes>>(elements: I) -> ListValue {
        let mut list = ListValue::default();
        elements.into_iter().for_each(|element| list.push(Side::Right, element));
        list
    }
}

impl PartialEq for ListValue {
    fn eq(&self, other: &ListValue) -> bool {
        self.items == other.items
    }
}

impl Eq for ListValue {}

/// The size limits of one quicklist node (CF-42).
#[derive(Clone, Copy, Debug)]
pub struct ListLimits {
    entries: usize,
    bytes: usize,
}

impl ListLimits {
    /// Interprets `list-max-listpack-size`: a number of elements, or -1 to -5 for 4 to 64 KiB.
    pub fn new(setting: i32, version: Version) -> ListLimits {
        let is_known = setting >= -5 || version.has(Change::SetsArePacked);
        match setting {
            ..0 if is_known => {
                ListLimits { entries: usize::MAX, bytes: 2048 << setting.unsigned_abs().min(5) }
            }
            _ => ListLimits { entries: setting.max(1) as usize, bytes: 8192 },
        }
    }

    /// Whether a node may have this many elements and bytes.
    pub fn allow(self, entries: usize, bytes: usize) -> bool {
        entries <= self.entries && bytes <= self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edited_list_has_the_totals_of_one_that_was_pushed() {
        let list = |letters: &str| letters.as_bytes().chunks(1).map(Bytes::from).collect::<ListValue>();
        let mut edited = list("abacada");
        edited.insert(1, b"long"[..].into());
        edited.set(1, b"x"[..].into());
        edited.insert(7, b"y"[..].into());
        assert_eq!([edited.remove(Side::Right, b"a", 2), edited.remove(Side::Left, b"b", 9)], [2, 1]);
        assert_eq!((edited.totals, edited), (list("axacdy").totals, list("axacdy")));
    }
}
