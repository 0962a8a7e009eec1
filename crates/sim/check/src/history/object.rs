//! Sequential specifications of registers, counters and lists.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::Content;

/// An operation on one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectCall {
    /// When the call was invoked, in ns.
    pub invoked_ns: u64,
    /// The time of its reply, in ns. `None`: it may take effect at any time after its start, or never.
    pub told_ns: Option<u64>,
    /// The operation, with its reply.
    pub act: Act,
}

/// A start or a reply, in the order of real time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Moment {
    at_ns: u64,
    pub(super) kind: MomentKind,
}

/// The order of events at the same instant: replies come before starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MomentKind {
    Told,
    Begin,
    /// A call that starts and returns at the same instant.
    ToldAtOnce,
}

impl Moment {
    /// This moment comes after all starts.
    pub(super) const NEVER: Moment = Moment { at_ns: u64::MAX, kind: MomentKind::ToldAtOnce };
}

impl ObjectCall {
    pub(super) fn start(&self) -> Moment {
        Moment { at_ns: self.invoked_ns, kind: MomentKind::Begin }
    }

    pub(super) fn reply(&self) -> Option<Moment> {
        let at_ns = self.told_ns?.max(self.invoked_ns);
        let kind = if at_ns == self.invoked_ns { MomentKind::ToldAtOnce } else { MomentKind::Told };
        Some(Moment { at_ns, kind })
    }
}

/// An operation, with its reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// Sets the value to this number.
    Write(u64),
    /// Returned this number.
    Read(Option<u64>),
    /// Increments the value. The new value, if there was a reply.
    Increment(Option<u64>),
    /// Appends an element.
    Append {
        /// The element.
        element: u64,
        /// The new length, if there was a reply.
        length: Option<u64>,
    },
    /// Returned these elements.
    List(Arc<[u64]>),
}

/// The value of a key, in compact form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ObjectState {
    /// A number, or no value.
    Number(Option<u64>),
    /// An index into [`Lists`].
    List(u32),
}

/// All lists that occurred, each stored as a shorter list plus an element; 0 is the empty list.
#[derive(Clone, Debug, Default)]
pub(super) struct Lists {
    /// For each list from 1 on: the shorter list, the last element, and the length.
    lists: Vec<(u32, u64, u64)>,
    longer: BTreeMap<(u32, u64), u32>,
}

impl Lists {
    fn length(&self, list: u32) -> u64 {
        (list as usize).checked_sub(1).map_or(0, |index| self.lists[index].2)
    }

    fn append(&mut self, list: u32, element: u64) -> u32 {
        let length = self.length(list) + 1;
        let next = self.lists.len() as u32 + 1;
        let lists = &mut self.lists;
        *self.longer.entry((list, element)).or_insert_with(|| {
            lists.push((list, element, length));
            next
        })
    }

    fn holds(&self, mut list: u32, elements: &[u64]) -> bool {
        if self.length(list) != elements.len() as u64 {
            return false;
        }
        elements.iter().rev().all(|wanted| {
            let (shorter, element, _) = self.lists[list as usize - 1];
            list = shorter;
            element == *wanted
        })
    }

    /// Converts a state to a value.
    pub(super) fn content(&self, state: ObjectState) -> Content {
        match state {
            ObjectState::Number(number) => Content::Number(number),
            ObjectState::List(mut list) => {
                let mut elements = Vec::new();
                while list != 0 {
                    let (shorter, element, _) = self.lists[list as usize - 1];
                    elements.push(element);
                    list = shorter;
                }
                elements.reverse();
                Content::List(elements)
            }
        }
    }
}

impl Act {
    /// Whether the operation changes nothing.
    pub const fn is_read(&self) -> bool {
        matches!(self, Act::Read(_) | Act::List(_))
    }

    /// The number that the operation writes or appends.
    pub(super) const fn written(&self) -> Option<u64> {
        match self {
            Act::Write(number) => Some(*number),
            Act::Append { element, .. } => Some(*element),
            _ => None,
        }
    }

    /// The count or the length that an update returned.
    pub(super) const fn count(&self) -> Option<u64> {
        match self {
            Act::Increment(told) => *told,
            Act::Append { length, .. } => *length,
            _ => None,
        }
    }

    /// The numbers that a read returned.
    pub(super) fn seen(&self) -> &[u64] {
        match self {
            Act::Read(number) => number.as_slice(),
            Act::List(elements) => elements,
            _ => &[],
        }
    }

    /// The state after the operation; `None` if its reply is impossible in this state.
    pub(super) fn apply(&self, state: ObjectState, lists: &mut Lists) -> Option<ObjectState> {
        match (self, state) {
            (Act::Write(number), ObjectState::Number(_)) => Some(ObjectState::Number(Some(*number))),
            (Act::Read(number), ObjectState::Number(held)) => (*number == held).then_some(state),
            (Act::Increment(told), ObjectState::Number(held)) => {
                let count = held.unwrap_or(0) + 1;
                told.is_none_or(|told| told == count).then_some(ObjectState::Number(Some(count)))
            }
            (Act::Append { element, length }, ObjectState::List(list)) => {
                let fits = length.is_none_or(|length| length == lists.length(list) + 1);
                fits.then(|| ObjectState::List(lists.append(list, *element)))
            }
            (Act::List(elements), ObjectState::List(list)) => lists.holds(list, elements).then_some(state),
            _ => None,
        }
    }
}
