//! Constructs a linearization of the calls of one key from their replies, without a search.
//!
//! The workloads make that possible: each write to a register has its own number, INCR and RPUSH return their position,
//! and a read names the write that it follows. So the calls fall into *versions*, each a write with the reads that saw it.
//! The versions of a counter or a list have only one possible order, and those of a register are sorted by time. The cost
//! does not depend on how many calls overlap.
//!
//! An order is returned only after it has been checked against the definition of linearizability. The converse, that
//! there is no order if none is returned, needs the conditions of [`is_exact`].

use std::collections::BTreeMap;

use rcsim_observe::Object;
use rcsim_protocol::{Gather, SharedSort};

use super::object::{Act, Moment, ObjectCall};
use super::replay;
use super::search::SearchFailure;

/// A linearization of all calls; `None` if there is none, or if none can be constructed.
pub(super) fn legal_order(object: Object, calls: &[ObjectCall]) -> Option<Vec<usize>> {
    Prefix { object, calls, replies: calls.iter().map(ObjectCall::reply).collect() }.legal_order()
}

/// The first reply that fits no order, found by bisection. `None` if there is none, or if only a search can tell.
pub(super) fn first_failure(object: Object, calls: &[ObjectCall]) -> Option<SearchFailure> {
    if !is_exact(object, calls) {
        return None;
    }
    // The reply of an update without a count only stands for the first read that saw it, and that read is among the calls.
    let has_own_reply =
        |call: &ObjectCall| object == Object::Register || call.act.is_read() || call.act.count().is_some();
    let answered = calls.iter().enumerate().filter(|(_, call)| has_own_reply(call));
    let mut answered = Vec::from_iter(answered.filter_map(|(index, call)| Some((call.reply()?, index))));
    answered.shared_sort();

    let order_of_first = |count: usize| {
        let mut replies = vec![None; calls.len()];
        answered[..count].iter().for_each(|(reply, call)| replies[*call] = Some(*reply));
        Prefix { object, calls, replies }.legal_order()
    };
    let mut order = Vec::new();
    let mut legal = 0;
    let mut illegal = answered.len() + 1;
    while legal + 1 < illegal {
        let middle = legal.midpoint(illegal);
        match order_of_first(middle) {
            Some(found) => (legal, order) = (middle, found),
            None => illegal = middle,
        }
    }
    let (_, call) = *answered.get(legal)?;
    let contents = replay(object, calls, &order).into_iter().collect();
    Some(SearchFailure { order, contents, call })
}

/// Whether the construction finds an order whenever there is one. A count is no position if SET has reset the counter, and
/// a read names no single write if two have written its number.
fn is_exact(object: Object, calls: &[ObjectCall]) -> bool {
    if object == Object::Counter {
        return calls.iter().all(|call| call.act.written().is_none());
    }
    let mut writes: BTreeMap<u64, usize> = BTreeMap::new();
    calls.iter().filter_map(|call| call.act.written()).for_each(|it| *writes.entry(it).or_default() += 1);
    calls.iter().flat_map(|call| call.act.seen()).all(|number| writes.get(number) <= Some(&1))
}

/// A history in which only some replies have arrived.
struct Prefix<'a> {
    object: Object,
    calls: &'a [ObjectCall],
    /// The reply of each call, if it has arrived. An update without one may take effect, and a read is left out.
    replies: Vec<Option<Moment>>,
}

/// One value of the key.
#[derive(Clone, Default)]
struct Version {
    /// The call that has produced the value. The initial value has none.
    write: Option<usize>,
    /// The calls that have returned the value.
    reads: Vec<usize>,
}

impl Version {
    fn calls(&self) -> impl Iterator<Item = usize> {
        self.write.into_iter().chain(self.reads.iter().copied())
    }
}

impl Prefix<'_> {
    fn legal_order(&self) -> Option<Vec<usize>> {
        let mut versions = match self.object {
            Object::Register => self.versions_of_register()?,
            Object::Counter | Object::List => self.versions_by_position()?,
        };
        for version in &mut versions {
            version.reads.shared_sort_by_key(|read| self.calls[*read].start());
        }
        let order: Vec<usize> = versions.iter().flat_map(Version::calls).collect();
        self.is_linearization(&order).then_some(order)
    }

    /// The definition: the order has each answered call once, keeps to real time, and explains all replies.
    fn is_linearization(&self, order: &[usize]) -> bool {
        let mut is_in_order = vec![false; self.calls.len()];
        let mut latest_start = None;
        for &call in order {
            let has_ended_before = self.replies[call].is_some_and(|reply| Some(reply) < latest_start);
            if has_ended_before || std::mem::replace(&mut is_in_order[call], true) {
                return false;
            }
            latest_start = latest_start.max(Some(self.calls[call].start()));
        }
        self.answered().all(|(call, _)| is_in_order[call]) && replay(self.object, self.calls, order).is_some()
    }

    fn answered(&self) -> impl Iterator<Item = (usize, &Act)> {
        let acts = self.calls.iter().map(|call| &call.act).enumerate();
        acts.filter(|(call, _)| self.replies[*call].is_some())
    }

    /// The call that writes or appends each number.
    fn writers(&self) -> BTreeMap<u64, usize> {
        self.calls.iter().enumerate().filter_map(|(index, call)| Some((call.act.written()?, index))).gather()
    }

    fn first_reply(&self, version: &Version) -> Moment {
        version.calls().filter_map(|call| self.replies[call]).min().unwrap_or(Moment::NEVER)
    }

    /// `None` if a read has returned a number that no call writes.
    fn versions_of_register(&self) -> Option<Vec<Version>> {
        let writers = self.writers();
        let mut reads_by_write: BTreeMap<Option<usize>, Vec<usize>> = BTreeMap::new();
        for (call, act) in self.answered() {
            match act {
                Act::Read(None) => reads_by_write.entry(None).or_default().push(call),
                Act::Read(Some(number)) => {
                    reads_by_write.entry(Some(*writers.get(number)?)).or_default().push(call)
                }
                _ => _ = reads_by_write.entry(Some(call)).or_default(),
            }
        }
        // A version must come before another if its first reply is before the other's last start. Unless two versions
        // demand that of each other, the earlier of these two moments sorts them correctly. The initial one has no key.
        let keyed = |(write, reads)| {
            let version = Version { write, reads };
            let starts = version.calls().map(|call| self.calls[call].start());
            (write.and(starts.max()).map(|last_start| last_start.min(self.first_reply(&version))), version)
        };
        let mut versions = Vec::from_iter(reads_by_write.into_iter().map(keyed));
        versions.shared_sort_by_key(|(key, _)| *key);
        Some(versions.into_iter().map(|(_, version)| version).collect())
    }

    /// The versions of a counter or a list, by count or length. `None` if a position has no update.
    fn versions_by_position(&self) -> Option<Vec<Version>> {
        let mut versions = vec![Version::default()];
        let mut longest_read: &[u64] = &[];
        for (call, act) in self.answered() {
            let position = match act {
                Act::Read(count) => count.unwrap_or(0),
                Act::List(elements) => elements.len() as u64,
                update => update.count().unwrap_or(0),
            };
            let position = usize::try_from(position).ok().filter(|it| *it <= self.calls.len())?;
            versions.resize(versions.len().max(position + 1), Version::default());
            if act.is_read() {
                versions[position].reads.push(call);
            } else if position > 0 {
                versions[position].write = Some(call);
            }
            if let Act::List(elements) = act
                && elements.len() > longest_read.len()
            {
                longest_read = elements;
            }
        }
        let writers = self.writers();
        for (version, element) in versions[1..].iter_mut().zip(longest_read) {
            version.write = Some(*writers.get(element)?);
        }
        self.fill_gaps(&mut versions)?;
        Some(versions)
    }

    /// Gives an update without a reply to each position that no reply accounts for. `None` if there are too few.
    fn fill_gaps(&self, versions: &mut [Version]) -> Option<()> {
        // An update must start before the first reply of its own version and of all later ones.
        let mut deadlines: Vec<Moment> = versions.iter().map(|version| self.first_reply(version)).collect();
        for position in (1..deadlines.len()).rev() {
            deadlines[position - 1] = deadlines[position - 1].min(deadlines[position]);
        }
        let mut is_placed = vec![false; self.calls.len()];
        versions.iter().filter_map(|version| version.write).for_each(|call| is_placed[call] = true);

        // An update whose reply is still to come fits only at its count. One that never gets a reply fits anywhere.
        let mut spares = Vec::new();
        for (index, call) in self.calls.iter().enumerate() {
            if is_placed[index] || call.act.is_read() {
                continue;
            }
            let Some(count) = call.act.count() else {
                spares.push(index);
                continue;
            };
            let position = usize::try_from(count).unwrap_or(usize::MAX);
            if position > 0 && deadlines.get(position).is_some_and(|deadline| call.start() < *deadline) {
                versions[position].write.get_or_insert(index);
            }
        }
        // The earliest gap has the earliest deadline, so it gets the spare that has started first.
        spares.shared_sort_by_key(|call| self.calls[*call].start());
        let mut spares = spares.into_iter();
        for version in versions[1..].iter_mut().filter(|version| version.write.is_none()) {
            version.write = Some(spares.next()?);
        }
        Some(())
    }
}
