//! Finds reads that missed a write which had been acknowledged before they started.
//!
//! This is the known price of READONLY (RD-10): a replica returns the data that it has. Only the history of the
//! clients is used. Checked are registers, sessions and counters, whose numbers increase, and lists, whose elements
//! are appended once. A lost write does not make a read stale. A missing value may also have expired, or been
//! acknowledged before its key was evicted.
//!
//! Nearly every read returns the newest acknowledged number, and that can be seen when it ends. The ledger therefore notes
//! the slots of all other reads, and only the operations on those slots are unpacked and searched at the end.

use std::collections::BTreeSet;

use indexmap::IndexMap;
use rcsim_observe::{Loss, Operation, OperationKind, OperationOutcome};
use rcsim_protocol::key_hash::KeyHash;
use rcsim_protocol::{Gather, SharedSort, SlotSet};

use crate::change::Evictions;
use crate::operation_log::OperationLog;

/// A stale read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StaleRead {
    /// The index of the client.
    pub client: u32,
    /// How long before the start of the read the oldest missed write was acknowledged, in ns.
    pub behind_ns: u64,
    /// The index of the read among the operations.
    pub read: usize,
    /// The index of the oldest missed write among the operations.
    pub missed: usize,
}

/// The acknowledged writes of one key.
#[derive(Default)]
struct AcknowledgedWrites {
    /// Time, greatest number so far, and operation; time and number increase.
    numbers: Vec<(u64, u64, usize)>,
    /// Time, appended element, and operation, ordered by time.
    elements: Vec<(u64, u64, usize)>,
    may_expire: bool,
    /// When the key was evicted for the last time, in ns.
    evicted_ns: Option<u64>,
}

/// A read with a reply.
struct Read<'a> {
    operation: &'a Operation,
    index: usize,
    /// The index of the read's key in the table of keys.
    key: usize,
    saw: ReadResult<'a>,
}

enum ReadResult<'a> {
    Number(Option<u64>),
    Elements(&'a [u64]),
}

/// The stale reads among the operations on these slots, in their order. `losses` are the lost writes.
pub(crate) fn stale_reads(
    operations: &OperationLog,
    slots: &SlotSet,
    losses: &[Loss],
    evictions: &Evictions,
) -> Vec<StaleRead> {
    if slots.is_empty() {
        return Vec::new();
    }
    let lost: BTreeSet<(u64, &str)> = losses.iter().map(|loss| (loss.value, &*loss.key)).gather();
    let mut stale = Vec::new();
    operations.visit_groups(slots, &mut |group| {
        let in_log = |it: StaleRead| StaleRead {
            read: group.index_in_log(it.read),
            missed: group.index_in_log(it.missed),
            ..it
        };
        stale.extend(find_among(&group.operations, &lost, evictions).into_iter().map(in_log));
    });
    stale.shared_sort_by_key(|it| it.read);
    stale
}

/// Whether a read that has just ended needs a closer look. `newest` returns at least the greatest number that has been
/// acknowledged for its key so far.
pub(crate) fn may_be_stale(
    read: &Operation,
    kind: &OperationKind,
    outcome: &OperationOutcome,
    newest: impl FnOnce() -> u64,
) -> bool {
    match (kind, outcome) {
        // A write that ends later cannot have been acknowledged before the read began, unless the read took no time.
        (OperationKind::Get, OperationOutcome::Read(number)) => {
            number.unwrap_or(0) < newest() || read.invoked_ns >= read.ended_ns
        }
        (OperationKind::List, OperationOutcome::Listed(_)) => true,
        _ => false,
    }
}

/// The number that later reads of a register, a session or a counter must at least return after this write.
pub(crate) fn acknowledged_number(kind: &OperationKind, outcome: &OperationOutcome) -> Option<u64> {
    match (kind, outcome) {
        (
            OperationKind::Set(number) | OperationKind::SetFor { value: number, .. },
            OperationOutcome::Written,
        ) => Some(*number),
        (OperationKind::Increment, OperationOutcome::Counted(count)) => u64::try_from(*count).ok(),
        _ => None,
    }
}

fn find_among(
    operations: &[Operation],
    lost: &BTreeSet<(u64, &str)>,
    evictions: &Evictions,
) -> Vec<StaleRead> {
    let mut told: IndexMap<&str, AcknowledgedWrites, KeyHash> = IndexMap::default();
    let mut reads = Vec::new();
    for (index, operation) in operations.iter().enumerate() {
        operation.each_part(&mut |name, kind, outcome| {
            let entry = told.entry(&**name);
            let key = entry.index();
            let about = entry.or_insert_with(|| AcknowledgedWrites {
                evicted_ns: evictions.get(name.as_bytes()).copied(),
                ..AcknowledgedWrites::default()
            });
            let saw = match (kind, outcome) {
                (OperationKind::Get, OperationOutcome::Read(number)) => ReadResult::Number(*number),
                (OperationKind::List, OperationOutcome::Listed(elements)) => ReadResult::Elements(elements),
                _ => {
                    let is_lost = |number| lost.contains(&(number, &**name));
                    return about.note(operation.ended_ns, index, kind, outcome, is_lost);
                }
            };
            if may_be_stale(operation, kind, outcome, || about.newest()) {
                reads.push(Read { operation, index, key, saw });
            }
        });
    }
    reads.iter().filter_map(|read| told[read.key].missed_by(read)).collect()
}

impl AcknowledgedWrites {
    fn note(
        &mut self,
        at_ns: u64,
        index: usize,
        kind: &OperationKind,
        outcome: &OperationOutcome,
        is_lost: impl Fn(u64) -> bool,
    ) {
        self.may_expire |= matches!(kind, OperationKind::SetFor { .. } | OperationKind::Expire { .. });
        if self.evicted_ns.is_some_and(|evicted_ns| at_ns <= evicted_ns) {
            return;
        }
        if let (OperationKind::Append(element), OperationOutcome::Counted(_)) = (kind, outcome)
            && !is_lost(*element)
        {
            self.elements.push((at_ns, *element, index));
        }
        if let Some(number) = acknowledged_number(kind, outcome)
            && number > self.newest()
            && !is_lost(number)
        {
            self.numbers.push((at_ns, number, index));
        }
    }

    /// The greatest number so far; 0 if there is none.
    fn newest(&self) -> u64 {
        self.numbers.last().map_or(0, |(_, newest, _)| *newest)
    }

    fn missed_by(&self, read: &Read<'_>) -> Option<StaleRead> {
        let (told_ns, missed) = match read.saw {
            ReadResult::Number(None) if self.may_expire => return None,
            ReadResult::Number(number) => {
                let unseen = self.numbers.partition_point(|(_, newest, _)| *newest <= number.unwrap_or(0));
                self.numbers.get(unseen).map(|(told_ns, _, index)| (*told_ns, *index))?
            }
            ReadResult::Elements(_) if self.may_expire => return None,
            ReadResult::Elements(elements) => self.unseen(read.operation.invoked_ns, elements)?,
        };
        let behind_ns = read.operation.invoked_ns.checked_sub(told_ns)?;
        Some(StaleRead { client: read.operation.client, behind_ns, read: read.index, missed })
    }

    /// The oldest element that was acknowledged before a read and is missing in it.
    fn unseen(&self, before_ns: u64, elements: &[u64]) -> Option<(u64, usize)> {
        let old = self.elements.partition_point(|(told_ns, _, _)| *told_ns <= before_ns);
        if self.elements[..old].iter().map(|(_, element, _)| element).eq(elements.iter().take(old)) {
            return None;
        }
        let seen: BTreeSet<u64> = elements.iter().copied().collect();
        let unseen = self.elements[..old].iter().find(|(_, element, _)| !seen.contains(element));
        unseen.map(|(told_ns, _, index)| (*told_ns, *index))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rcsim_observe::LossCause;

    use super::*;
    use crate::WriteLedger;
    use crate::operation_log::all_slots;
    use crate::testing::*;

    fn set(times: (u64, u64), number: u64) -> Operation {
        operation(times, OperationKind::Set(number), OperationOutcome::Written)
    }

    fn get(times: (u64, u64), number: Option<u64>) -> Operation {
        operation(times, OperationKind::Get, OperationOutcome::Read(number))
    }

    /// As in a run, the ledger chooses the slots that are searched.
    fn behind(operations: &[Operation]) -> Vec<u64> {
        let world = CheckBench::new(3, 3).world;
        let mut ledger = WriteLedger::default();
        ledger.start(&world);
        ledger.take_in(operations, &world);
        ledger.stale_reads(&operations.into(), &[]).iter().map(|read| read.behind_ns).collect()
    }

    #[test]
    fn rd_10_a_read_is_stale_if_a_write_was_acknowledged_before_it_was_asked_for() {
        let writes = [set((0, 10), 1), set((20, 30), 2), set((40, 50), 3)];
        let read = |times, number| behind(&[&writes[..], &[get(times, number)]].concat());
        assert_eq!(read((60, 70), Some(3)), []);
        assert_eq!(read((60, 70), Some(1)), [30], "2 was acknowledged at 30, and it is behind since then");
        assert_eq!(read((60, 70), None), [50]);
        assert_eq!(read((45, 70), Some(2)), [], "3 was acknowledged while it was asked for");
        assert_eq!(read((60, 70), Some(4)), [], "a write that is not yet acknowledged may be seen");
    }

    #[test]
    fn a_read_that_takes_no_time_can_miss_a_write_that_is_logged_after_it() {
        assert_eq!(behind(&[get((10, 10), None), set((0, 10), 1)]), [0]);
    }

    #[test]
    fn reads_of_several_keys_are_looked_at_one_by_one() {
        let parts: Arc<[Part]> = Arc::new([
            Part { key: "k".into(), kind: OperationKind::Get },
            Part { key: "l".into(), kind: OperationKind::Get },
        ]);
        let outcomes =
            OperationOutcome::Parts(Arc::new([OperationOutcome::Read(None), OperationOutcome::Read(None)]));
        let read = operation((60, 70), OperationKind::Together(parts), outcomes);
        assert_eq!(behind(&[set((0, 10), 1), read]), [50]);
    }

    #[test]
    fn a_list_is_stale_if_it_lacks_what_was_appended_before() {
        let append = |times, element, length| {
            operation(times, OperationKind::Append(element), OperationOutcome::Counted(length))
        };
        let writes = [append((0, 10), 7, 1), append((20, 30), 8, 2)];
        let read = |times, elements: &[u64]| {
            let read = operation(times, OperationKind::List, OperationOutcome::Listed(elements.into()));
            behind(&[&writes[..], &[read]].concat())
        };
        assert_eq!(read((60, 70), &[7, 8]), []);
        assert_eq!(read((60, 70), &[7]), [30]);
        assert_eq!(read((60, 70), &[8]), [50], "the oldest one counts");
        assert_eq!(read((25, 70), &[7]), [], "it was appended while it was asked for");
    }

    #[test]
    fn what_is_lost_or_over_is_not_stale() {
        let operations = [set((0, 10), 1), get((60, 70), None)];
        let loss = Loss {
            client: 0,
            key: "k".into(),
            field: None,
            is_removal: false,
            command: "SET",
            value: 1,
            acknowledged_by: None,
            acknowledged_ns: 10,
            replicas: None,
            fsyncs: 0,
            owner: Place(0),
            noticed_ns: 50,
            cause: LossCause::ReplicationWindow,
            remedies: Vec::new(),
        };
        assert_eq!(stale_reads(&operations[..].into(), &all_slots(), &[], &Evictions::new()).len(), 1);
        assert_eq!(stale_reads(&operations[..].into(), &all_slots(), &[loss], &Evictions::new()), []);
        let session = OperationKind::SetFor { value: 1, for_ms: 1 };
        assert_eq!(
            behind(&[operation((0, 10), session, OperationOutcome::Written), get((60, 70), None)]),
            []
        );
    }

    #[test]
    fn what_was_acknowledged_before_a_key_was_evicted_is_no_missed_write() {
        let operations = [
            operation((0, 10), OperationKind::Set(5), OperationOutcome::Written),
            operation((30, 40), OperationKind::Get, OperationOutcome::Read(None)),
        ];
        let evicted_at = |at_ns| Evictions::from([(b"k"[..].into(), at_ns)]);
        assert_eq!(stale_reads(&operations[..].into(), &all_slots(), &[], &evicted_at(20)), []);
        assert_eq!(
            stale_reads(&operations[..].into(), &all_slots(), &[], &evicted_at(5)).len(),
            1,
            "it was written again"
        );
    }
}
