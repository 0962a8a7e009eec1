//! The keys whose TTL has ended during a fault, and whether the application has missed them.
//!
//! A lock is a key like any other here: it sends the same requests as an idempotency key that a test cleans up.

use std::collections::BTreeMap;

use rcsim_node::may_change_keys;
use rcsim_protocol::key_slot;

use super::attempts::slot_of;
use super::facts::Evidence;
use super::losses::{Reach, has_reached_data, only_overwrites};
use super::record::Record;
use crate::fault::Fault;
use crate::kinds::Call;

/// A request that has come after the end of a TTL, once the replies about that key differ from those without faults.
pub(super) fn expired_key<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let expired = ended_ttls(record);
    let mut reach = Reach::new(record);
    expired.keys().for_each(|key| reach.add(key));
    let call = reach.first_witness(record, *expired.values().min()?)?;
    let has_ended =
        |key: &[u8]| expired.get(key).is_some_and(|ns| call.request.ended_ns.is_none_or(|it| it > *ns));
    if let Some(key) = call.keys().find(|key| has_ended(key)) {
        let sentence = format!("{} came after the TTL of {} had ended", record.name(call), record.key(key));
        return Some(Evidence::at(call, sentence));
    }
    // A listing or a script can miss a key without naming it.
    let (key, _) = expired.iter().min_by_key(|(key, ns)| (Some(key_slot(key)) != slot_of(call), **ns))?;
    let sentence =
        format!("{} may have missed {}, whose TTL ended during the run", record.name(call), record.key(key));
    Some(Evidence::at(call, sentence))
}

/// A write of a restarted program that has changed nothing, at a key whose TTL the killed process had set.
pub(super) fn lock_of_killed_process<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    if !record.has(Fault::Killed) {
        return None;
    }
    let killed_ns = record.hit()?.request.ended_ns?;
    let calls = &record.attempts.calls;
    let (first_life, second_life) =
        calls.split_at(calls.partition_point(|it| it.request.sent_ns < killed_ns));
    let running = running_ttls(first_life);
    second_life.iter().find_map(|call| {
        let key = held_key(call, &running)?;
        let sentence = format!(
            "{} changed nothing, while {} still had the TTL that the killed process had set",
            record.name(call),
            record.key(key)
        );
        Some(Evidence::at(call, sentence))
    })
}

/// The last request of a run, if it is a write that a key with a running TTL has kept from changing anything.
pub(super) fn wait_for_ttl<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let last = record.attempts.calls.iter().rfind(|call| call.request.received().is_some())?;
    let key = held_key(last, &running_ttls(&record.attempts.calls))?;
    let sentence = format!(
        "it keeps sending {}, and may go on when the TTL of {} ends",
        record.name(last),
        record.key(key)
    );
    Some(Evidence::at(last, sentence))
}

/// The key of a write that has changed nothing, if its TTL was still running. That is how a lock refuses a rival.
pub(super) fn held_key<'a>(call: &Call<'a>, running: &BTreeMap<&[u8], u64>) -> Option<&'a [u8]> {
    if call.is_write() || !has_reached_data(call) || !call.commands().any(may_change_keys) {
        return None;
    }
    call.keys().find(|key| running.get(key).is_some_and(|ns| *ns > call.request.sent_ns))
}

/// The time in ns at which each key expires after these calls.
pub(super) fn running_ttls<'a>(calls: &[Call<'a>]) -> BTreeMap<&'a [u8], u64> {
    let mut running = BTreeMap::new();
    calls.iter().for_each(|call| note_ttls(&mut running, call, 0));
    running
}

/// The keys that have lived to the end of a TTL between the fault and the last reply, each with the first such end in ns.
fn ended_ttls<'a>(record: &Record<'a>) -> BTreeMap<&'a [u8], u64> {
    let start_ns = record.attempts.start_ns;
    let mut running = BTreeMap::new();
    let mut ended = BTreeMap::new();
    let mut note_end = |key: &'a [u8], end_ns: u64, now_ns: u64| {
        if start_ns < end_ns && end_ns < now_ns {
            ended.entry(key).or_insert(end_ns);
        }
    };
    let mut last_ns = start_ns;
    for call in record.attempts.calls.iter().filter(|call| call.request.reply.is_some()) {
        let ran_by_ns = call.request.ended_ns.unwrap_or(call.request.sent_ns);
        last_ns = last_ns.max(ran_by_ns);
        for key in call.keys().chain(call.ttls_ms().into_keys()) {
            if let Some(end_ns) = running.get(key) {
                note_end(key, *end_ns, ran_by_ns);
            }
        }
        note_ttls(&mut running, call, start_ns);
    }
    for (key, end_ns) in running {
        note_end(key, end_ns, last_ns);
    }
    ended
}

/// Updates the time in ns at which each key expires. A TTL of unknown length may end as soon as the fault has begun.
fn note_ttls<'a>(running: &mut BTreeMap<&'a [u8], u64>, call: &Call<'a>, start_ns: u64) {
    let sent_ns = call.request.sent_ns;
    let unknown_ns = sent_ns.max(start_ns) + 1;
    if call.is_write()
        && (call.is_any(&["DEL", "UNLINK", "GETDEL", "PERSIST"]) || only_overwrites(call.command))
    {
        call.keys().for_each(|key| _ = running.remove(key));
    }
    running.extend(call.keys_with_expiry_time().map(|key| (key, unknown_ns)));
    for (key, ms) in call.ttls_ms() {
        let end_ns = sent_ns.saturating_add(ms.saturating_mul(1_000_000));
        // The record has only the first field that expires, and others may outlive it.
        let may_have_others = call.request.has_set_field_ttl && end_ns <= start_ns;
        running.insert(key, if may_have_others { unknown_ns } else { end_ns });
    }
}
