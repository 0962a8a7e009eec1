//! Generates the operations of a client.
//!
//! Each numbered key is written by one client only, with increasing numbers and one write at a time. So a read shows
//! which writes it saw, and the last acknowledged write of a key is known. Counters and lists may have several
//! writers. An operation may have a follow-up: the first hit in a window of a rate limiter sets its expiry, and a
//! value that is missing in the cache is loaded and stored.

mod collections;
mod queues;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_observe::{OperationKind, OperationOutcome, Part};
use rcsim_protocol::Command;

use crate::keys::{ClientKey, ClientKeys};
use crate::planned_operation::PlannedOperation;
use crate::setup::{WorkloadConfig, WorkloadKind};
use collections::KnownElements;
pub(crate) use queues::BLOCK_MS;

/// Elements are unique in the run: the client's number is stored above this bit.
const CLIENT_SHIFT: u32 = 40;

/// A list with this many elements is replaced by a new key.
const FULL_LIST: SizeLimit = SizeLimit { early: 256, late: 64 };

/// A read returns a whole list or set, so without a limit on their size a run's cost would grow with the square of its
/// length. A short run can afford more elements than a long one.
#[derive(Clone, Copy)]
struct SizeLimit {
    early: usize,
    late: usize,
}

impl SizeLimit {
    /// The lower limit applies from this time on, in ns.
    const LATE_FROM_NS: u64 = 300_000_000_000;

    const fn at(self, now_ns: u64) -> usize {
        if now_ns < SizeLimit::LATE_FROM_NS { self.early } else { self.late }
    }
}

/// The workload of one client.
#[derive(Clone, Debug)]
pub(crate) struct Workload {
    load: WorkloadConfig,
    keys: ClientKeys,
    wait: Option<Command>,
    /// The last number that was used as an element.
    element: u64,
    /// The elements of each key that the client knows.
    members: BTreeMap<u32, KnownElements>,
    /// The length of each list in the last reply, if that is long enough for the list to be replaced at some time.
    long_lists: BTreeMap<u32, usize>,
    /// The streams whose consumer group exists.
    groups: BTreeSet<u32>,
    /// The client's name in consumer groups.
    consumer: Arc<str>,
}

impl Workload {
    pub(crate) fn new(index: u32, load: &WorkloadConfig) -> Workload {
        let wait = |(replicas, ms): (u32, u64)| {
            let start: &[&str] = if load.is_wait_aof { &["WAITAOF", "1"] } else { &["WAIT"] };
            Command::new(start.iter().map(ToString::to_string).chain([replicas.to_string(), ms.to_string()]))
        };
        Workload {
            keys: ClientKeys::new(load),
            wait: load.wait.map(wait),
            load: load.clone(),
            element: u64::from(index) << CLIENT_SHIFT,
            members: BTreeMap::new(),
            long_lists: BTreeMap::new(),
            groups: BTreeSet::new(),
            consumer: format!("worker:{index}").into(),
        }
    }

    /// The next operation.
    pub(crate) fn next(&mut self, now_ns: u64, draw: &mut dyn FnMut(u32) -> u32) -> PlannedOperation {
        let (reads, of) = self.load.read_ratio;
        let is_read = of != 0 && draw(of) < reads;
        let number = self.keys.draw(draw);
        match self.load.work {
            WorkloadKind::Registers | WorkloadKind::Sessions => self.value(number, is_read),
            WorkloadKind::Counters if is_read => self.get(number),
            WorkloadKind::Counters => self.increment(number),
            WorkloadKind::Lists => {
                if self.long_lists.get(&number).is_some_and(|length| *length >= FULL_LIST.at(now_ns)) {
                    self.long_lists.remove(&number);
                    self.keys.replace(number);
                }
                self.list(number, is_read)
            }
            WorkloadKind::Together | WorkloadKind::Transactions => self.several(number, is_read),
            WorkloadKind::RateLimiter => self.hit(number, now_ns),
            WorkloadKind::CacheAside => self.get(number),
            WorkloadKind::Sets => self.set(number, is_read, now_ns, draw),
            WorkloadKind::Hashes => self.hash(number, is_read, draw),
            WorkloadKind::Leaderboards => self.leaderboard(number, is_read, draw),
            WorkloadKind::Streams => self.stream(number, is_read, draw),
            WorkloadKind::Queues => self.queue(number, is_read),
            WorkloadKind::Locks => self.lock(number),
        }
    }

    /// The follow-up to an operation with this outcome, and the pause before it in ns. Its keys are released.
    pub(crate) fn sequel(
        &mut self,
        plan: &PlannedOperation,
        outcome: &OperationOutcome,
    ) -> Option<(PlannedOperation, u64)> {
        if plan.taken_keys > 0 {
            self.keys.release(plan.number..plan.number + plan.taken_keys);
        }
        match (self.load.work, outcome) {
            (WorkloadKind::RateLimiter, OperationOutcome::Counted(1)) => Some((self.limit(plan), 0)),
            (WorkloadKind::CacheAside, OperationOutcome::Read(None)) => {
                Some((self.fill(plan.number)?, self.load.load_ns))
            }
            (WorkloadKind::Lists, _) => {
                self.note_length(plan, outcome);
                None
            }
            (WorkloadKind::Sets, _) => {
                self.note_member(plan, outcome);
                None
            }
            (WorkloadKind::Streams, _) => Some((self.consume(plan, outcome)?, 0)),
            (WorkloadKind::Locks, OperationOutcome::Counted(1)) => match plan.kind {
                OperationKind::Lock { token, .. } => Some((self.unlock(plan, token), self.load.load_ns)),
                _ => None,
            },
            _ => None,
        }
    }

    fn get(&mut self, number: u32) -> PlannedOperation {
        let key = self.keys.key(number);
        PlannedOperation::single(number, &key.name, key.slot, OperationKind::Get, key.get.clone())
    }

    /// One command on a numbered key: the words before the key, and those after it.
    fn single(
        &mut self,
        number: u32,
        kind: OperationKind,
        before: &[&str],
        after: &[&str],
    ) -> PlannedOperation {
        let key = self.keys.key(number);
        let words = before.iter().copied().chain([&*key.name]).chain(after.iter().copied());
        PlannedOperation::single(number, &key.name, key.slot, kind, Command::new(words))
    }

    /// A new element, unique in the run.
    fn next_element(&mut self) -> u64 {
        self.element += 1;
        self.element
    }

    /// An operation on a numbered key.
    fn value(&mut self, drawn: u32, is_read: bool) -> PlannedOperation {
        if is_read {
            return self.get(drawn);
        }
        let number = self.keys.writable(drawn..drawn + 1).start;
        let key = self.take(number);
        let name = Arc::clone(&key.name);
        let slot = key.slot;
        let value = key.last;
        let mut text = itoa::Buffer::new();
        let value_text = text.format(value).as_bytes();
        let for_ms = self.load.for_ms;
        let plan = match self.load.work {
            WorkloadKind::Sessions => {
                let (unit, life) = lifetime(for_ms);
                let words = [b"SET", name.as_bytes(), value_text, unit.as_bytes(), life.as_bytes()];
                PlannedOperation::single(
                    number,
                    &name,
                    slot,
                    OperationKind::SetFor { value, for_ms },
                    Command::new(words),
                )
            }
            _ => {
                let command = Command::from_slices(&[b"SET", name.as_bytes(), value_text]);
                PlannedOperation::single(number, &name, slot, OperationKind::Set(value), command)
            }
        };
        plan.taking_keys(1).followed_by(self.wait.as_ref())
    }

    /// Reserves the key with this number and increments its value. No other write may start meanwhile.
    fn take(&mut self, number: u32) -> &mut ClientKey {
        let key = self.keys.key(number);
        key.last += 1;
        key.is_written = true;
        key
    }

    fn increment(&mut self, number: u32) -> PlannedOperation {
        let key = self.keys.key(number);
        let command = Command::new(["INCR", &key.name]);
        PlannedOperation::single(number, &key.name, key.slot, OperationKind::Increment, command)
            .followed_by(self.wait.as_ref())
    }

    fn list(&mut self, number: u32, is_read: bool) -> PlannedOperation {
        if is_read {
            return self.single(number, OperationKind::List, &["LRANGE"], &["0", "-1"]);
        }
        let element = self.next_element();
        self.single(number, OperationKind::Append(element), &["RPUSH"], &[&element.to_string()])
            .followed_by(self.wait.as_ref())
    }

    /// Readers and writers both learn the length, so clients that share a list all follow to its successor.
    fn note_length(&mut self, plan: &PlannedOperation, outcome: &OperationOutcome) {
        let length = match outcome {
            OperationOutcome::Listed(elements) => elements.len(),
            OperationOutcome::Counted(length) => *length as usize,
            _ => return,
        };
        if plan.key == self.keys.key(plan.number).name {
            match length >= FULL_LIST.late {
                true => self.long_lists.insert(plan.number, length),
                false => self.long_lists.remove(&plan.number),
            };
        }
    }

    /// An operation on all keys with the same tag: a read, or a write with the same number for all.
    fn several(&mut self, drawn: u32, is_read: bool) -> PlannedOperation {
        let numbers = self.keys.group_of(drawn);
        let numbers = if is_read { numbers } else { self.keys.writable(numbers) };
        let value = numbers.clone().map(|number| self.keys.key(number).last).max().unwrap_or(0) + 1;
        let part = |number: u32| {
            let key = self.keys.key(number);
            if is_read {
                return Part { key: Arc::clone(&key.name), kind: OperationKind::Get };
            }
            (key.last, key.is_written) = (value, true);
            Part { key: Arc::clone(&key.name), kind: OperationKind::Set(value) }
        };
        let parts: Arc<[Part]> = numbers.clone().map(part).collect();
        let slot = self.keys.key(drawn).slot;
        let plan = match self.load.work {
            WorkloadKind::Together => PlannedOperation::together(numbers.start, slot, parts, value),
            _ => PlannedOperation::transaction(numbers.start, slot, parts, value),
        };
        if is_read { plan } else { plan.taking_keys(numbers.len() as u32).followed_by(self.wait.as_ref()) }
    }

    /// Counts a hit in the present window of a user.
    fn hit(&mut self, number: u32, now_ns: u64) -> PlannedOperation {
        let window = now_ns / (self.load.for_ms.max(1) * 1_000_000);
        let prefix = &self.load.prefix;
        let key = self.keys.key(number);
        if key.last != window + 1 {
            *key = ClientKey::named(format!("{prefix}:{number}:{window}").into());
            key.last = window + 1;
        }
        let command = Command::new(["INCR", &key.name]);
        PlannedOperation::single(number, &key.name, key.slot, OperationKind::Increment, command)
            .followed_by(self.wait.as_ref())
    }

    /// Sets the expiry of a window after its first hit.
    fn limit(&self, first: &PlannedOperation) -> PlannedOperation {
        let for_ms = self.load.for_ms;
        let (unit, life) = lifetime(for_ms);
        let command = Command::new([if unit == "EX" { "EXPIRE" } else { "PEXPIRE" }, &first.key, &life]);
        PlannedOperation::single(
            first.number,
            &first.key,
            first.slot,
            OperationKind::Expire { for_ms },
            command,
        )
    }

    /// Stores a loaded value; `None` if another operation of this client is writing it.
    fn fill(&mut self, number: u32) -> Option<PlannedOperation> {
        if self.keys.key(number).is_written {
            return None;
        }
        let for_ms = self.load.for_ms;
        let key = self.take(number);
        let kind = OperationKind::Fill { value: key.last, for_ms };
        let (unit, life) = lifetime(for_ms);
        let words = ["SET", &key.name, &key.last.to_string(), unit, &life];
        Some(PlannedOperation::single(number, &key.name, key.slot, kind, Command::new(words)).taking_keys(1))
    }

    /// The slot of a key, for tests.
    #[cfg(test)]
    pub(crate) fn slot(&mut self, number: u32) -> rcsim_protocol::Slot {
        self.keys.key(number).slot
    }
}

/// Formats a time to live as users do: in seconds if possible, otherwise in milliseconds.
fn lifetime(ms: u64) -> (&'static str, String) {
    if ms.is_multiple_of(1000) { ("EX", (ms / 1000).to_string()) } else { ("PX", ms.to_string()) }
}

#[cfg(test)]
mod tests;
