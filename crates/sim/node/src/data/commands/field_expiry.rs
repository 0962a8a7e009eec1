//! The deletion of expired hash fields. Rules: DV-82, RP-32.
//!
//! As with keys, only a master deletes them, and replayed commands see no field as expired. Redis and Valkey delete them
//! in the cron. Redis also deletes an expired field that a command touches; Valkey only hides it.

use rcsim_protocol::{Change, Command, SharedSort};

use super::KeyContext;
use crate::data::keyspace::{Bytes, KeyChange};

/// The given fields that have expired but are not deleted yet.
pub(super) fn filter_expired_fields<'a>(
    cx: &KeyContext<'_>,
    key: &[u8],
    fields: impl Iterator<Item = &'a [u8]>,
) -> Vec<Bytes> {
    let Some(hash) = cx.keyspace.hash(key) else { return Vec::new() };
    fields.filter(|field| hash.is_expired(field, cx.expiry_now_ms)).map(Bytes::from).collect()
}

/// A Redis master deletes these expired fields, and propagates that before the running command.
pub(super) fn drop_expired_fields(cx: &mut KeyContext<'_>, key: &[u8], fields: &[Bytes]) {
    if !fields.is_empty()
        && !cx.behaviour.has(Change::ExpiredFieldsAreHidden)
        && cx.may_delete_expired
        && !cx.is_replicating
    {
        for deletion in remove_fields(cx, key, fields, "hexpired") {
            cx.add_dirty(1);
            cx.queue_propagation(deletion);
        }
    }
}

/// Before Valkey overwrites fields: sends `hexpired` if some have expired, and returns these, because they count as
/// new. In import mode, Valkey does neither (DV-131).
pub(super) fn notify_overwritten_expired_fields<'a>(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    fields: impl Iterator<Item = &'a [u8]>,
) -> Vec<Bytes> {
    let mut expired = if cx.behaviour.has(Change::ExpiredFieldsAreHidden) && !cx.is_in_import_mode {
        filter_expired_fields(cx, key, fields)
    } else {
        Vec::new()
    };
    if !expired.is_empty() {
        expired.shared_sort();
        expired.dedup();
        cx.keyspace.note(KeyChange::Fields("hexpired"), key);
    }
    expired
}

/// Removes fields without adding to the dirty counter. Returns the HDEL commands to propagate.
pub(in crate::data) fn remove_fields(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    fields: &[Bytes],
    event: &'static str,
) -> Vec<Command> {
    let mut removed: Vec<&[u8]> = Vec::new();
    cx.keyspace.edit_fields(key, &[event], |hash| {
        removed.extend(fields.iter().map(|field| &**field).filter(|field| hash.remove(field)));
        removed.len()
    });
    hdel_commands(cx, key, &removed)
}

/// Redis propagates an HDEL for each field that expires, Valkey one for all.
pub(super) fn hdel_commands(cx: &KeyContext<'_>, key: &[u8], fields: &[&[u8]]) -> Vec<Command> {
    let at_once = if cx.behaviour.has(Change::OwnFieldTtlPropagation) { usize::MAX } else { 1 };
    fields.chunks(at_once).map(|fields| Command::new([&[b"HDEL", key], fields].concat())).collect()
}
