//! Splits a history by key: the operations on each key as calls that can be put in order.
//!
//! Left out: refused operations, and reads without a reply. A write without a reply whose value was read took effect
//! before the end of that read at the latest. If the value of a register write was never read, the write is left out,
//! because any order is legal with or without it. List elements without a reply that no read returned are
//! interchangeable.

use std::collections::BTreeMap;
use std::sync::Arc;

use indexmap::IndexMap;
use rcsim_observe::{Object, Operation, OperationKind, OperationOutcome, Unchecked};
use rcsim_protocol::key_hash::KeyHash;

use super::object::{Act, ObjectCall};
use crate::change::Evictions;
use crate::change::parts;

/// Stands for all list elements that no read returned and no reply confirmed.
const UNSEEN: u64 = u64::MAX;

/// A key with all operations on it.
#[derive(Clone, Debug)]
pub(super) struct KeyHistory<'a> {
    pub(super) name: Arc<str>,
    pub(super) object: Object,
    /// In the order in which the operations ended; those without an end come last.
    pub(super) calls: Vec<ObjectCall>,
    /// The operation of each call.
    pub(super) sources: Vec<CallSource<'a>>,
}

/// The operation of a call. For an operation on several keys, the part that concerns this key.
#[derive(Clone, Copy, Debug)]
pub(super) struct CallSource<'a> {
    pub(super) operation: &'a Operation,
    kind: &'a OperationKind,
    outcome: &'a OperationOutcome,
}

/// All keys of a history, by name.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyHistories<'a> {
    pub(super) checked: Vec<KeyHistory<'a>>,
    pub(super) unchecked: Vec<(Arc<str>, Unchecked)>,
}

impl<'a> KeyHistories<'a> {
    /// The keys of completed operations and of those in progress at the end of the run.
    pub(super) fn of(
        ended: &'a [Operation],
        open: &'a [Operation],
        evictions: &Evictions,
    ) -> KeyHistories<'a> {
        let mut drafts: IndexMap<&'a Arc<str>, KeyDraft<'a>, KeyHash> = IndexMap::default();
        for operation in ended.iter().chain(open) {
            for (key, kind, outcome) in parts(operation) {
                drafts.entry(key).or_default().add(CallSource { operation, kind, outcome });
            }
        }
        drafts.sort_unstable_keys();
        let mut keys = KeyHistories::default();
        for (name, draft) in drafts {
            if evictions.contains_key(name.as_bytes()) {
                keys.unchecked.push((name.clone(), Unchecked::Evicted));
                continue;
            }
            match draft.key(name) {
                Ok(key) if key.calls.is_empty() => {}
                Ok(key) => keys.checked.push(key),
                Err(why) => keys.unchecked.push((name.clone(), why)),
            }
        }
        keys
    }
}

impl KeyHistory<'_> {
    /// The operation of a call, reduced to this key.
    pub(super) fn operation(&self, call: usize) -> Operation {
        let source = &self.sources[call];
        Operation {
            key: self.name.clone(),
            kind: source.kind.clone(),
            outcome: source.outcome.clone(),
            ..source.operation.clone()
        }
    }
}

/// A key while its operations are being collected.
#[derive(Default)]
struct KeyDraft<'a> {
    calls: Vec<ObjectCall>,
    sources: Vec<CallSource<'a>>,
    expires: bool,
    /// The key has another type than those of [`Object`].
    is_other: bool,
}

impl<'a> KeyDraft<'a> {
    fn add(&mut self, source: CallSource<'a>) {
        use OperationKind::{Append, Expire, Fill, Get, Increment, List, Lock, Set, SetField, SetFor};
        match source.kind {
            SetFor { .. } | Fill { .. } | Expire { .. } | SetField(_) | Lock { .. } => self.expires = true,
            Get | Set(_) | Increment | Append(_) | List => {}
            _ => self.is_other = true,
        }
        let Some(act) = act(source.kind, source.outcome) else { return };
        let told_ns = source.outcome.is_ok().then_some(source.operation.told_ns);
        self.calls.push(ObjectCall { invoked_ns: source.operation.invoked_ns, told_ns, act });
        self.sources.push(source);
    }

    fn key(self, name: &Arc<str>) -> Result<KeyHistory<'a>, Unchecked> {
        if self.expires {
            return Err(Unchecked::Expires);
        }
        if self.is_other {
            return Err(Unchecked::OtherType);
        }
        let object = object(&self.calls)?;
        let mut key = KeyHistory { name: name.clone(), object, calls: self.calls, sources: self.sources };
        if object != Object::Counter {
            let seen = first_seen(&key.calls);
            if is_written_by_others(&key.calls, &seen) {
                return Err(Unchecked::WrittenByOthers);
            }
            key.settle(&seen);
        }
        Ok(key)
    }
}

impl KeyHistory<'_> {
    /// Sets the latest possible time of effect for writes without a reply whose value was read.
    fn settle(&mut self, seen: &BTreeMap<u64, u64>) {
        let calls = std::mem::take(&mut self.calls).into_iter().zip(std::mem::take(&mut self.sources));
        for (mut call, source) in calls {
            if let Some(number) = call.act.written()
                && call.told_ns.is_none()
            {
                match (seen.get(&number), &mut call.act) {
                    (Some(told_ns), _) => call.told_ns = Some((*told_ns).max(call.invoked_ns)),
                    (None, Act::Append { element, .. }) => *element = UNSEEN,
                    (None, _) => continue,
                }
            }
            self.calls.push(call);
            self.sources.push(source);
        }
    }
}

/// The call of an operation; `None` if it had no effect and returned nothing.
fn act(kind: &OperationKind, outcome: &OperationOutcome) -> Option<Act> {
    let count = |count: i64| u64::try_from(count).unwrap_or(0);
    Some(match (kind, outcome) {
        (_, OperationOutcome::Failed(_)) => return None,
        (OperationKind::Get, OperationOutcome::Read(number)) => Act::Read(*number),
        (OperationKind::List, OperationOutcome::Listed(elements)) => Act::List(Arc::clone(elements)),
        (OperationKind::Set(number), _) => Act::Write(*number),
        (OperationKind::Increment, OperationOutcome::Counted(told)) => Act::Increment(Some(count(*told))),
        (OperationKind::Increment, _) => Act::Increment(None),
        (OperationKind::Append(element), OperationOutcome::Counted(told)) => {
            Act::Append { element: *element, length: Some(count(*told)) }
        }
        (OperationKind::Append(element), _) => Act::Append { element: *element, length: None },
        _ => return None,
    })
}

fn object(calls: &[ObjectCall]) -> Result<Object, Unchecked> {
    let has = |wanted: fn(&Act) -> bool| calls.iter().any(|call| wanted(&call.act));
    let is_list = has(|act| matches!(act, Act::Append { .. } | Act::List(_)));
    match (is_list, has(|act| matches!(act, Act::Increment(_)))) {
        (true, _) if has(|act| !matches!(act, Act::Append { .. } | Act::List(_))) => Err(Unchecked::Mixed),
        (true, _) => Ok(Object::List),
        (false, true) => Ok(Object::Counter),
        (false, false) => Ok(Object::Register),
    }
}

/// When each number was first read.
fn first_seen(calls: &[ObjectCall]) -> BTreeMap<u64, u64> {
    let mut seen: BTreeMap<u64, u64> = BTreeMap::new();
    let mut last: &[u64] = &[];
    let mut last_ns: u64 = 0;
    for call in calls.iter().filter(|call| call.act.is_read()) {
        let Some(told_ns) = call.told_ns else { continue };
        let numbers = call.act.seen();
        // A list mostly begins with all that the last read returned.
        let new = match numbers.strip_prefix(last) {
            Some(rest) if last_ns <= told_ns => rest,
            _ => numbers,
        };
        (last, last_ns) = (numbers, told_ns);
        for number in new {
            let first = seen.entry(*number).or_insert(told_ns);
            *first = told_ns.min(*first);
        }
    }
    seen
}

/// Whether a number was read that no call writes, or that two calls write.
fn is_written_by_others(calls: &[ObjectCall], seen: &BTreeMap<u64, u64>) -> bool {
    let mut writers: BTreeMap<u64, u32> = BTreeMap::new();
    for number in calls.iter().filter_map(|call| call.act.written()) {
        *writers.entry(number).or_default() += 1;
    }
    writers.values().any(|count| *count > 1) || seen.keys().any(|number| !writers.contains_key(number))
}
