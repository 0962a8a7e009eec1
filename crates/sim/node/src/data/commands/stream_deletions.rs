//! XDELEX and XACKDEL: deleting entries, with a policy for the consumer groups that still refer to them.
//!
//! Both reply with one code for each ID, and are propagated as they were sent. Rules: DV-93.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::stream_ids::parse_id_argument;
use crate::data::keyspace::{DeletePolicy, EntryId, StreamValue};
use crate::text::arguments::{ReplyResult, integer, syntax_error, word};

/// The reply for one ID.
#[derive(Clone, Copy)]
enum DeletionReply {
    NotFound = -1,
    Deleted = 1,
    StillReferenced = 2,
}

/// The arguments `[KEEPREF | DELREF | ACKED] IDS count id…`, in any order.
struct DeleteArguments {
    policy: DeletePolicy,
    /// The indexes of the arguments with the IDs.
    ids: std::ops::Range<usize>,
}

/// Parses the argument at `index` as KEEPREF, DELREF or ACKED.
pub(super) fn parse_policy(command: &Command, index: usize) -> Option<DeletePolicy> {
    match () {
        () if command.is(index, "keepref") => Some(DeletePolicy::KeepReferences),
        () if command.is(index, "delref") => Some(DeletePolicy::DeleteReferences),
        () if command.is(index, "acked") => Some(DeletePolicy::OnlyAcknowledged),
        () => None,
    }
}

impl DeleteArguments {
    fn parse(command: &Command, mut index: usize) -> Result<DeleteArguments, Reply> {
        let mut policy = None;
        let mut ids = None;
        while index < command.len() {
            if command.is(index, "ids") && index + 1 < command.len() {
                let count = integer(command, index + 1).filter(|count| *count > 0);
                let count = count.ok_or_else(|| Reply::err("Number of IDs must be a positive integer"))?;
                let first = index + 2;
                if count > (command.len() - first) as i64 {
                    return Err(Reply::err("The `numids` parameter must match the number of arguments"));
                }
                index = first + count as usize;
                ids = Some(first..index);
            } else {
                if policy.is_some() {
                    return Err(syntax_error());
                }
                policy = Some(parse_policy(command, index).ok_or_else(syntax_error)?);
                index += 1;
            }
        }
        let ids = ids.ok_or_else(|| Reply::err("IDS option is required"))?;
        Ok(DeleteArguments { policy: policy.unwrap_or_default(), ids })
    }

    fn parse_ids(&self, command: &Command) -> Result<Vec<EntryId>, Reply> {
        self.ids.clone().map(|index| parse_id_argument(command, index)).collect()
    }

    /// The reply if the stream or the group does not exist; the IDs are not even parsed then.
    fn reply_none_found(&self) -> Reply {
        reply(vec![DeletionReply::NotFound; self.ids.len()])
    }
}

fn reply(outcomes: Vec<DeletionReply>) -> Reply {
    Reply::Array(outcomes.into_iter().map(|outcome| Reply::Integer(outcome as i64)).collect())
}

/// XDELEX. As in Redis, DELREF of entries that are already deleted drops their references without being propagated.
pub(crate) fn xdelex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let exists = cx.collection::<StreamValue>(key)?.is_some();
    let arguments = DeleteArguments::parse(command, 2)?;
    if !exists {
        return Ok(arguments.reply_none_found());
    }
    let outcomes = delete_entries(cx, key, arguments.parse_ids(command)?, |stream, id| match () {
        () if !stream.release_for_deletion(id, arguments.policy) => DeletionReply::StillReferenced,
        () if stream.delete(id) => DeletionReply::Deleted,
        () => DeletionReply::NotFound,
    });
    Ok(reply(outcomes))
}

/// XACKDEL. Only entries that are pending in the group are found; an entry that is already deleted counts as deleted.
pub(crate) fn xackdel(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let group = word(command, 2);
    cx.begin_reading_sources();
    let exists = cx.collection::<StreamValue>(key)?.and_then(|stream| stream.group(group)).is_some();
    let arguments = DeleteArguments::parse(command, 3)?;
    if !exists {
        return Ok(arguments.reply_none_found());
    }
    let outcomes = delete_entries(cx, key, arguments.parse_ids(command)?, |stream, id| match () {
        () if !stream.acknowledge(group, id) => DeletionReply::NotFound,
        () if !stream.release_for_deletion(id, arguments.policy) => DeletionReply::StillReferenced,
        () => {
            stream.delete(id);
            DeletionReply::Deleted
        }
    });
    cx.add_dirty(outcomes.iter().filter(|outcome| !matches!(outcome, DeletionReply::NotFound)).count());
    Ok(reply(outcomes))
}

/// Calls `delete` for each ID. Only the entries that leave the stream count as changes of the key.
fn delete_entries(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    ids: Vec<EntryId>,
    delete: impl Fn(&mut StreamValue, EntryId) -> DeletionReply,
) -> Vec<DeletionReply> {
    let mut outcomes = Vec::new();
    cx.edit(key, |stream: &mut StreamValue| {
        let before = stream.len();
        outcomes.extend(ids.into_iter().map(|id| delete(stream, id)));
        before - stream.len()
    });
    outcomes
}
