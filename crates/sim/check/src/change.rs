//! What an acknowledged write changed in its key, and the numbers in a copy of a key, to look for the change.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::{CONSUMER_GROUP, Operation, OperationKind, OperationOutcome, StoredStream, StoredValue};

/// The keys that were evicted, with the time of the last eviction in ns.
pub type Evictions = BTreeMap<Arc<[u8]>, u64>;

/// How to look for a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ChangeKind {
    /// The value of a register or of a field: this number or a greater one.
    Number,
    /// The value of a counter or a score: this count or a greater one.
    Count,
    /// An element of a list, a set or a stream, or the token of a lock: it is there.
    Added,
    /// An element or a token that was removed: it is not there.
    Removed,
    /// An entry of a stream that the consumer group has processed: it is not delivered again.
    Processed,
}

impl ChangeKind {
    /// Whether something must not be there afterwards.
    pub(crate) const fn is_removal(self) -> bool {
        matches!(self, ChangeKind::Removed | ChangeKind::Processed)
    }
}

/// The way in which a workload writes its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeyUse {
    Register,
    Cache,
    Counter,
    List,
    Set,
    Hash,
    SortedSet,
    Stream,
    Lock,
}

/// The uses of one key. Clients with the same prefix and different workloads overwrite and expire each other's values,
/// so the writes to such a key prove nothing.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct KeyUses {
    first: Option<KeyUse>,
    is_mixed: bool,
}

impl KeyUses {
    /// Notes a command that was sent, with whatever outcome: a transaction can fail and still set a TTL.
    pub(crate) fn note(&mut self, kind: &OperationKind) {
        use OperationKind as Kind;
        let key_use = match kind {
            Kind::Set(_) | Kind::SetFor { .. } => KeyUse::Register,
            Kind::Fill { .. } => KeyUse::Cache,
            Kind::Increment | Kind::Expire { .. } => KeyUse::Counter,
            Kind::Append(_) | Kind::Pop => KeyUse::List,
            Kind::AddMember(_) | Kind::RemoveMember(_) => KeyUse::Set,
            Kind::SetField(_) => KeyUse::Hash,
            Kind::EnterMember(_) | Kind::IncrementScore(_) => KeyUse::SortedSet,
            Kind::AddEntry(_) | Kind::AcknowledgeEntry(_) => KeyUse::Stream,
            Kind::Lock { .. } | Kind::Unlock(_) => KeyUse::Lock,
            _ => return,
        };
        self.is_mixed |= *self.first.get_or_insert(key_use) != key_use;
    }

    /// Whether the key is a lock.
    pub(crate) fn is_lock(self) -> bool {
        self.first == Some(KeyUse::Lock)
    }

    /// Whether different workloads write the key.
    pub(crate) fn is_mixed(self) -> bool {
        self.is_mixed
    }
}

/// What an acknowledged write changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ValueChange {
    pub(crate) kind: ChangeKind,
    /// The field of a hash, or the member of a sorted set.
    pub(crate) field: Option<Arc<str>>,
    pub(crate) value: u64,
    /// How long the value lives, in ms, if not for ever.
    pub(crate) for_ms: Option<u64>,
}

impl ValueChange {
    /// What an operation changed; `None` if its reply says that it had no effect, and for values that cannot be lost.
    pub(crate) fn of(kind: &OperationKind, outcome: &OperationOutcome) -> Option<ValueChange> {
        use OperationOutcome::{Counted, Read};
        let change = |kind, value| Some(ValueChange { kind, field: None, value, for_ms: None });
        let count = |count: i64| u64::try_from(count).unwrap_or(0);
        match (kind, outcome) {
            (OperationKind::Set(value), _) => change(ChangeKind::Number, *value),
            (OperationKind::SetFor { value, for_ms }, _) => {
                Some(ValueChange { for_ms: Some(*for_ms), ..change(ChangeKind::Number, *value)? })
            }
            (OperationKind::SetField(write), _) => Some(ValueChange {
                kind: ChangeKind::Number,
                field: Some(Arc::clone(&write.field)),
                value: write.value,
                for_ms: Some(write.for_ms),
            }),
            (OperationKind::Increment, Counted(told)) => change(ChangeKind::Count, count(*told)),
            (OperationKind::IncrementScore(member), Counted(told)) => Some(ValueChange {
                field: Some(Arc::clone(member)),
                ..change(ChangeKind::Count, count(*told))?
            }),
            (OperationKind::EnterMember(member), Counted(1)) => {
                Some(ValueChange { field: Some(Arc::clone(member)), ..change(ChangeKind::Count, 0)? })
            }
            (OperationKind::Append(value) | OperationKind::AddEntry(value), _) => {
                change(ChangeKind::Added, *value)
            }
            (OperationKind::AddMember(value), Counted(1)) => change(ChangeKind::Added, *value),
            (OperationKind::Lock { token, for_ms }, Counted(1)) => {
                Some(ValueChange { for_ms: Some(*for_ms), ..change(ChangeKind::Added, *token)? })
            }
            (OperationKind::RemoveMember(value) | OperationKind::Unlock(value), Counted(1)) => {
                change(ChangeKind::Removed, *value)
            }
            (OperationKind::Pop, Read(Some(value))) => change(ChangeKind::Removed, *value),
            (OperationKind::AcknowledgeEntry(entry), Counted(1)) => {
                change(ChangeKind::Processed, entry.value)
            }
            _ => None,
        }
    }

    /// Whether a copy that has this change again, after it was missing, proves that it is back. The present value may be
    /// newer than the lost one, which proves nothing. `newest` is the greatest number when it was missing.
    pub(crate) fn is_same_as_before(&self, survivor: Option<u64>, newest: u64) -> bool {
        match self.kind {
            ChangeKind::Number => survivor <= Some(newest),
            ChangeKind::Count => false,
            ChangeKind::Added | ChangeKind::Removed | ChangeKind::Processed => true,
        }
    }
}

/// The keys of an operation, each with what it does and the outcome. Keys without an outcome of their own get the common one.
pub(crate) fn parts(
    operation: &Operation,
) -> impl Iterator<Item = (&Arc<str>, &OperationKind, &OperationOutcome)> {
    let parts: &[_] = match &operation.kind {
        OperationKind::Together(parts) | OperationKind::Transaction(parts) => parts,
        _ => &[],
    };
    let outcome = |index: usize| match &operation.outcome {
        OperationOutcome::Parts(outcomes) => outcomes.get(index).unwrap_or(&OperationOutcome::Unknown),
        outcome => outcome,
    };
    let single = parts.is_empty().then_some((&operation.key, &operation.kind, &operation.outcome));
    parts.iter().enumerate().map(move |(index, part)| (&part.key, &part.kind, outcome(index))).chain(single)
}

/// The numbers in a copy of a key.
#[derive(Clone, Debug, Default)]
pub(crate) struct Contents {
    /// The value of a register or a counter, or the token of a lock.
    pub(crate) number: Option<u64>,
    /// The values of the fields of a hash, or the scores of a sorted set; sorted.
    fields: Vec<(Vec<u8>, u64)>,
    /// The elements of a list, a set or a stream; sorted.
    elements: Vec<u64>,
    /// The entries of a stream that the consumer group has processed; sorted.
    processed: Vec<u64>,
}

/// How a copy differs from an earlier one in which no number was greater.
pub(crate) struct Growth {
    /// The new values of the key or its fields, and the entries that were processed since.
    pub(crate) raised: Vec<u64>,
    /// Elements.
    pub(crate) added: Vec<u64>,
    pub(crate) removed: Vec<u64>,
}

impl Contents {
    pub(crate) fn of(value: &StoredValue) -> Contents {
        let elements = |items: &[Vec<u8>]| {
            let elements = sorted(items.iter().filter_map(|bytes| number(bytes)));
            Contents { elements, ..Contents::default() }
        };
        match value {
            StoredValue::Text(text) => Contents { number: number(text), ..Contents::default() },
            StoredValue::List(items) | StoredValue::Set(items) => elements(items),
            StoredValue::Hash(fields) | StoredValue::SortedSet(fields) => {
                let field = |(field, value): &(Vec<u8>, Vec<u8>)| Some((field.clone(), number(value)?));
                Contents { fields: sorted(fields.iter().filter_map(field)), ..Contents::default() }
            }
            StoredValue::Stream(stream) => Contents::of_stream(stream),
        }
    }

    fn of_stream(stream: &StoredStream) -> Contents {
        let value = |fields: &[Vec<u8>]| number(fields.get(1)?);
        let entries = || stream.entries.iter().filter_map(|(id, fields)| Some((id, value(fields)?)));
        let group = stream.groups.get(CONSUMER_GROUP.as_bytes());
        let is_processed = |id| group.is_some_and(|group| group.has_processed(id));
        Contents {
            elements: sorted(entries().map(|(_, value)| value)),
            processed: sorted(entries().filter(|(id, _)| is_processed(**id)).map(|(_, value)| value)),
            ..Contents::default()
        }
    }

    /// `None` if a number has fallen or gone, or if an entry is no longer processed.
    pub(crate) fn growth_since(&self, earlier: &Contents) -> Option<Growth> {
        let has_fallen = |(field, value): &(Vec<u8>, u64)| self.field(field) < Some(*value);
        if self.number < earlier.number
            || earlier.fields.iter().any(has_fallen)
            || !only_in(&earlier.processed, &self.processed).is_empty()
        {
            return None;
        }
        let mut raised = only_in(&self.processed, &earlier.processed);
        raised.extend(self.number.filter(|number| Some(*number) != earlier.number));
        let new_fields = self.fields.iter().filter(|(field, value)| earlier.field(field) != Some(*value));
        raised.extend(new_fields.map(|(_, value)| *value));
        Some(Growth {
            raised,
            added: only_in(&self.elements, &earlier.elements),
            removed: only_in(&earlier.elements, &self.elements),
        })
    }

    /// The smallest of all its numbers.
    pub(crate) fn least(&self) -> Option<u64> {
        let fields = self.fields.iter().map(|(_, value)| *value);
        fields.chain(self.number).chain(self.elements.first().copied()).min()
    }

    /// The value of the key, or of a field.
    #[inline]
    pub(crate) fn number_of(&self, field: Option<&str>) -> Option<u64> {
        field.map_or(self.number, |field| self.field(field.as_bytes()))
    }

    fn field(&self, name: &[u8]) -> Option<u64> {
        let index = self.fields.binary_search_by(|(it, _)| it.as_slice().cmp(name)).ok()?;
        Some(self.fields[index].1)
    }

    /// Whether the copy has this change, or a later one that replaced it.
    #[inline]
    pub(crate) fn has(&self, change: &ValueChange) -> bool {
        let is_element = || self.elements.binary_search(&change.value).is_ok();
        match change.kind {
            ChangeKind::Number | ChangeKind::Count => {
                self.number_of(change.field.as_deref()).is_some_and(|survivor| survivor >= change.value)
            }
            ChangeKind::Added => self.number == Some(change.value) || is_element(),
            ChangeKind::Removed => self.number != Some(change.value) && !is_element(),
            // An entry that is gone is not delivered again.
            ChangeKind::Processed => !is_element() || self.processed.binary_search(&change.value).is_ok(),
        }
    }
}

/// The numbers of one sorted list that the other lacks.
fn only_in(one: &[u64], other: &[u64]) -> Vec<u64> {
    let common = one.iter().zip(other).take_while(|(mine, theirs)| mine == theirs).count();
    one[common..].iter().copied().filter(|it| other.binary_search(it).is_err()).collect()
}

fn sorted<T: Ord>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut items: Vec<T> = items.collect();
    items.sort_unstable();
    items
}

fn number(bytes: &[u8]) -> Option<u64> {
    std::str::from_utf8(bytes).ok()?.parse().ok()
}
