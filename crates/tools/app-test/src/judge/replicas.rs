//! Replicas that were behind: they have answered a read with other data, or have not confirmed a write.

use std::collections::BTreeMap;

use rcsim_protocol::Reply;

use super::facts::Evidence;
use super::losses::is_cut_reply;
use super::record::Record;
use crate::fault::Fault;
use crate::kinds::Call;

/// A WAIT that has counted fewer replicas than any without faults.
pub(super) fn unconfirmed_write<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let fewest = record.calm().iter().filter_map(confirmations).min()?;
    record.attempts.recent().find_map(|call| {
        let count = confirmations(call).filter(|count| *count < fewest)?;
        let sentence =
            format!("{} returned {count}, and without faults at least {fewest}", record.name(call));
        Some(Evidence::at(call, sentence))
    })
}

/// A read from a replica whose reply is not the last one that it gets without faults.
pub(super) fn stale_read<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let mut reads = reads(record).peekable();
    reads.peek()?;
    let answered = record.calm().iter().filter(|call| call.is_answered());
    let usual = BTreeMap::from_iter(answered.map(|call| (call.words(), call.request.received())));
    let call = reads.find(|call| {
        let reply = call.request.received();
        record.has(Fault::ReplicaLags)
            || usual.get(&call.words()) != Some(&reply)
            || reply.is_some_and(is_cut_reply)
    })?;
    let sentence =
        format!("{} was answered by a replica, which need not have the latest writes", record.name(call));
    Some(Evidence::at(call, sentence))
}

/// The reads since the fault that a node has answered which is a replica at the end of the run.
pub(super) fn reads<'r, 'a>(record: &'r Record<'a>) -> impl Iterator<Item = &'r Call<'a>> {
    record.attempts.recent().filter(|call| {
        let node = call.request.node.and_then(|node| record.run.summary.nodes.get(node.index()));
        let is_read = call.keys().next().is_some() && !call.is_write() && !call.is_subscription();
        is_read && call.is_answered() && node.is_some_and(|node| node.master.is_some())
    })
}

fn confirmations(call: &Call<'_>) -> Option<i64> {
    match call.request.received()? {
        Reply::Integer(count) if call.is_any(&["WAIT"]) => Some(*count),
        Reply::Array(counts) if call.is_any(&["WAITAOF"]) => match counts.last()? {
            Reply::Integer(count) => Some(*count),
            _ => None,
        },
        _ => None,
    }
}
