//! The result of checking the client history: which keys were linearizable, and which anomalies the others showed.
//!
//! Redis Cluster does not promise linearizability, so a run fails by it only if its scenario expects it.

use std::sync::Arc;

use crate::history::Operation;

/// The consistency of the client history of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Consistency {
    /// The number of linearizable keys.
    pub linearizable: u64,
    /// The keys that are not linearizable, by name.
    pub broken: Vec<Witness>,
    /// The keys for which the search reached its limit of steps without a result, by name.
    pub undecided: Vec<Arc<str>>,
    /// The keys that were not checked, with the reasons, by name.
    pub unchecked: Vec<(Arc<str>, Unchecked)>,
    /// The number of operations on the checked keys.
    pub operations: u64,
    /// Steps that the search took.
    pub steps: u64,
    /// Acknowledged updates that were lost: two of them returned the same count.
    pub lost_updates: Measure,
    /// Reads that did not see a write which had been acknowledged before and is not lost.
    pub stale_reads: Measure,
    /// Reads that saw less than an earlier read of the same client.
    pub backward_reads: Measure,
    /// Updates that took effect more than once; of counters a lower bound.
    pub duplicated_effects: Measure,
}

/// Why a key was not checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unchecked {
    /// It has a time to live, so missing values are no anomaly.
    Expires,
    /// It was evicted, so missing values are no anomaly.
    Evicted,
    /// Numbers were read that no client wrote, or that more than one operation wrote.
    WrittenByOthers,
    /// The key is used as a number and as a list.
    Mixed,
    /// It is a queue, a set, a sorted set or a stream: only registers, counters and lists are checked.
    OtherType,
}

impl Unchecked {
    /// The reason in words.
    pub const fn sentence(self) -> &'static str {
        match self {
            Unchecked::Expires => "it has a time to live",
            Unchecked::Evicted => "it was evicted",
            Unchecked::WrittenByOthers => "it holds what no client wrote, or two writes that look the same",
            Unchecked::Mixed => "it is used as a number and as a list",
            Unchecked::OtherType => "it is a queue, a set, a sorted set or a stream",
        }
    }
}

/// The type of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Object {
    /// It is written and read (SET, GET).
    Register,
    /// A counter (INCR, GET).
    Counter,
    /// A list (RPUSH, LRANGE).
    List,
}

impl Object {
    /// The word in reports.
    pub const fn word(self) -> &'static str {
        match self {
            Object::Register => "register",
            Object::Counter => "counter",
            Object::List => "list",
        }
    }
}

/// The value of a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Content {
    /// A number, or nothing.
    Number(Option<u64>),
    /// The elements of a list.
    List(Vec<u64>),
}

/// Why a key is not linearizable: the longest legal prefix of its history, and the operation that cannot follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Witness {
    /// The key.
    pub key: Arc<str>,
    /// The type of the key.
    pub object: Object,
    /// How many operations can be put in order: all that ended before the one that cannot follow, and such that were
    /// under way.
    pub legal: u64,
    /// The last ones of one such order.
    pub tail: Vec<Operation>,
    /// Possible values of the key after these operations; only a few, if there are many.
    pub contents: Vec<Content>,
    /// The operation that cannot follow in any order.
    pub stuck: Operation,
}

/// A number, and the first example.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Measure {
    /// How many.
    pub count: u64,
    /// The first one.
    pub first: Option<Example>,
}

/// An operation that shows it, and the one that it contradicts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Example {
    /// The operation that shows the anomaly; its key is the affected one.
    pub shown_by: Operation,
    /// The operation that it contradicts, if it is a single one.
    pub against: Option<Operation>,
}

impl Consistency {
    /// Whether all checked keys are linearizable; `None` if that is undecided, or if no key was checked.
    pub fn is_linearizable(&self) -> Option<bool> {
        match (self.broken.is_empty(), self.undecided.is_empty()) {
            (false, _) => Some(false),
            (true, false) => None,
            (true, true) => (self.linearizable > 0).then_some(true),
        }
    }
}

impl Measure {
    /// Increments the number, and stores the first example.
    pub fn note(&mut self, example: impl FnOnce() -> Example) {
        self.count += 1;
        if self.first.is_none() {
            self.first = Some(example());
        }
    }
}
