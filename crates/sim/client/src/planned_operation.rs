//! The commands of one operation, and how to interpret their replies.

use std::sync::Arc;

use rcsim_observe::{OperationKind, OperationOutcome, Part, StreamEntry};
use rcsim_protocol::{Command, Reply, Slot};

/// The error of XGROUP CREATE if the group is there.
pub(crate) const GROUP_EXISTS: &str = "BUSYGROUP";

/// An operation that has not started yet.
#[derive(Clone, Debug)]
pub(crate) struct PlannedOperation {
    /// The number of its (first) key.
    pub(crate) number: u32,
    /// The key of the operation, or the first if it has several.
    pub(crate) key: Arc<str>,
    /// The slot of all its keys.
    pub(crate) slot: Slot,
    /// The kind of operation.
    pub(crate) kind: OperationKind,
    /// How many keys, from `number` on, are reserved until it ends.
    pub(crate) taken_keys: u32,
    /// Whether the operation may wait for an element (BLPOP). It needs a connection of its own, and is not sent again.
    pub(crate) blocks: bool,
    /// The first command. Most operations have no other.
    first: Command,
    /// The other commands, which are pipelined with it.
    more: Vec<Command>,
    /// The index of the command whose reply decides the outcome.
    decisive: usize,
    /// Whether the last command is WAIT.
    waits: bool,
}

impl PlannedOperation {
    pub(crate) fn single(
        number: u32,
        key: &Arc<str>,
        slot: Slot,
        kind: OperationKind,
        command: Command,
    ) -> PlannedOperation {
        let key = Arc::clone(key);
        PlannedOperation {
            number,
            key,
            slot,
            kind,
            taken_keys: 0,
            blocks: false,
            first: command,
            more: Vec::new(),
            decisive: 0,
            waits: false,
        }
    }

    /// MSET or MGET of all parts.
    pub(crate) fn together(number: u32, slot: Slot, parts: Arc<[Part]>, value: u64) -> PlannedOperation {
        let is_write = parts.iter().any(|part| part.kind.is_write());
        let value = value.to_string();
        let words = parts.iter().flat_map(|part| {
            let value = is_write.then_some(value.as_bytes());
            std::iter::once(part.key.as_bytes()).chain(value)
        });
        let name: &[u8] = if is_write { b"MSET" } else { b"MGET" };
        let command = Command::new(std::iter::once(name).chain(words));
        PlannedOperation::single(
            number,
            &parts[0].key,
            slot,
            OperationKind::Together(Arc::clone(&parts)),
            command,
        )
    }

    /// MULTI, all parts, EXEC.
    pub(crate) fn transaction(number: u32, slot: Slot, parts: Arc<[Part]>, value: u64) -> PlannedOperation {
        let value = value.to_string();
        let command = |part: &Part| match part.kind {
            OperationKind::Get => Command::new(["GET", &part.key]),
            _ => Command::new(["SET", &part.key, &value]),
        };
        let kind = OperationKind::Transaction(Arc::clone(&parts));
        PlannedOperation::atomic(number, &parts[0].key, slot, kind, parts.iter().map(command))
    }

    /// Several commands between MULTI and EXEC.
    pub(crate) fn atomic(
        number: u32,
        key: &Arc<str>,
        slot: Slot,
        kind: OperationKind,
        commands: impl IntoIterator<Item = Command>,
    ) -> PlannedOperation {
        let more: Vec<Command> = commands.into_iter().chain([Command::new(["EXEC"])]).collect();
        PlannedOperation {
            decisive: more.len(),
            more,
            ..PlannedOperation::single(number, key, slot, kind, Command::new(["MULTI"]))
        }
    }

    /// Marks this many keys as reserved.
    pub(crate) fn taking_keys(mut self, count: u32) -> PlannedOperation {
        self.taken_keys = count;
        self
    }

    /// Marks it as one that may wait for an element.
    pub(crate) fn waiting_for_elements(mut self) -> PlannedOperation {
        self.blocks = true;
        self
    }

    /// Appends WAIT, if the client uses it.
    pub(crate) fn followed_by(mut self, wait: Option<&Command>) -> PlannedOperation {
        if let Some(wait) = wait {
            self.more.push(wait.clone());
            self.waits = true;
        }
        self
    }

    /// All commands, in order.
    pub(crate) fn commands(&self) -> impl Iterator<Item = &Command> {
        std::iter::once(&self.first).chain(&self.more)
    }

    /// The number of replies.
    pub(crate) fn reply_count(&self) -> usize {
        1 + self.more.len()
    }

    /// Whether the reply with this index is that of WAIT.
    pub(crate) fn is_wait(&self, reply: usize) -> bool {
        self.waits && reply == self.more.len()
    }

    /// Whether the reply with this index decides the outcome.
    pub(crate) fn is_decisive(&self, reply: usize) -> bool {
        reply == self.decisive
    }
}

/// The outcome according to a reply that is not an error.
pub(crate) fn outcome(kind: &OperationKind, reply: &Reply) -> OperationOutcome {
    read(kind, reply).unwrap_or_else(|| OperationOutcome::Failed(format!("unexpected reply {reply}").into()))
}

fn read(kind: &OperationKind, reply: &Reply) -> Option<OperationOutcome> {
    match (kind, reply) {
        (OperationKind::CreateGroup, Reply::Error(text)) if text.starts_with(GROUP_EXISTS) => {
            Some(OperationOutcome::Counted(0))
        }
        (_, Reply::Error(text)) => Some(OperationOutcome::Failed(text.as_ref().into())),
        (OperationKind::Get, Reply::Null) => Some(OperationOutcome::Read(None)),
        (OperationKind::Get, Reply::Bulk(bytes)) => Some(OperationOutcome::Read(Some(number(bytes)?))),
        (
            OperationKind::Set(_) | OperationKind::SetFor { .. } | OperationKind::Fill { .. },
            Reply::Simple(text),
        ) if text == "OK" => Some(OperationOutcome::Written),
        (OperationKind::Expire { .. }, Reply::Integer(_)) => Some(OperationOutcome::Written),
        (
            OperationKind::Increment
            | OperationKind::Append(_)
            | OperationKind::AddMember(_)
            | OperationKind::RemoveMember(_)
            | OperationKind::EnterMember(_)
            | OperationKind::AcknowledgeEntry(_)
            | OperationKind::Unlock(_),
            Reply::Integer(count),
        ) => Some(OperationOutcome::Counted(*count)),
        (OperationKind::IncrementScore(_), score) => {
            Some(OperationOutcome::Counted(i64::try_from(number_in(score)?).ok()?))
        }
        (OperationKind::List | OperationKind::Members, Reply::Array(elements) | Reply::Set(elements)) => {
            Some(OperationOutcome::Listed(elements.iter().map(number_in).collect::<Option<_>>()?))
        }
        // HSET and EXPIRE in a transaction.
        (OperationKind::SetField(_), Reply::Array(replies)) => match replies.as_slice() {
            [Reply::Integer(_), Reply::Integer(_)] => Some(OperationOutcome::Written),
            replies => {
                let refusal = replies.iter().find(|reply| reply.is_error())?;
                Some(OperationOutcome::Failed(refusal.to_string().trim_start_matches('-').into()))
            }
        },
        (OperationKind::Fields | OperationKind::Scores, reply) => {
            let field = |(field, value): (&Reply, &Reply)| Some((text(field)?.into(), number_in(value)?));
            Some(OperationOutcome::Fields(pairs(reply)?.into_iter().map(field).collect::<Option<_>>()?))
        }
        // The key, and the element.
        (OperationKind::Pop, Reply::Array(popped)) => {
            Some(OperationOutcome::Read(Some(number_in(popped.get(1)?)?)))
        }
        (OperationKind::Pop, Reply::Null | Reply::NullArray) => Some(OperationOutcome::Read(None)),
        (OperationKind::AddEntry(_), Reply::Bulk(_)) => Some(OperationOutcome::Written),
        (OperationKind::CreateGroup, Reply::Simple(_)) => Some(OperationOutcome::Counted(1)),
        (OperationKind::ReadGroup, Reply::Null | Reply::NullArray) => Some(OperationOutcome::Delivered(None)),
        (OperationKind::ReadGroup, streams) => {
            let (_, entries) = pairs(streams)?.into_iter().next()?;
            Some(OperationOutcome::Delivered(first_entry(entries)?))
        }
        // Where the next call goes on, and the entries.
        (OperationKind::ClaimEntry, Reply::Array(parts)) => {
            Some(OperationOutcome::Delivered(first_entry(parts.get(1)?)?))
        }
        (OperationKind::Lock { .. }, Reply::Simple(_)) => Some(OperationOutcome::Counted(1)),
        (OperationKind::Lock { .. }, Reply::Null) => Some(OperationOutcome::Counted(0)),
        // MSET has one reply for all parts, and cannot fail for a single one.
        (OperationKind::Together(parts), Reply::Simple(text)) if text == "OK" => {
            Some(OperationOutcome::Parts(parts.iter().map(|_| OperationOutcome::Written).collect()))
        }
        (OperationKind::Together(parts) | OperationKind::Transaction(parts), Reply::Array(replies))
            if parts.len() == replies.len() =>
        {
            let outcome = |(part, reply): (&Part, &Reply)| read(&part.kind, reply);
            Some(OperationOutcome::Parts(parts.iter().zip(replies).map(outcome).collect::<Option<_>>()?))
        }
        _ => None,
    }
}

fn number(bytes: &[u8]) -> Option<u64> {
    let digit =
        |number: u64, byte: &u8| number.checked_mul(10)?.checked_add(char::from(*byte).to_digit(10)?.into());
    if bytes.is_empty() { None } else { bytes.iter().try_fold(0, digit) }
}

fn number_in(reply: &Reply) -> Option<u64> {
    text(reply)?.parse().ok()
}

fn text(reply: &Reply) -> Option<&str> {
    match reply {
        Reply::Bulk(bytes) => std::str::from_utf8(bytes).ok(),
        Reply::Simple(text) | Reply::Double(text) => Some(text),
        _ => None,
    }
}

/// Names and values: a map, a list of pairs, or a flat list of both.
fn pairs(reply: &Reply) -> Option<Vec<(&Reply, &Reply)>> {
    match reply {
        Reply::Map(pairs) => Some(pairs.iter().map(|(name, value)| (name, value)).collect()),
        Reply::Array(items) if matches!(items.first(), Some(Reply::Array(_))) => {
            items.iter().map(pair).collect()
        }
        Reply::Array(items) if items.len().is_multiple_of(2) => {
            Some(items.as_chunks().0.iter().map(|[name, value]| (name, value)).collect())
        }
        _ => None,
    }
}

fn pair(item: &Reply) -> Option<(&Reply, &Reply)> {
    let Reply::Array(pair) = item else { return None };
    let [name, value] = pair.as_slice() else { return None };
    Some((name, value))
}

/// The first entry in a list of entries, each with its id and its fields.
fn first_entry(entries: &Reply) -> Option<Option<Arc<StreamEntry>>> {
    let Reply::Array(entries) = entries else { return None };
    let Some(entry) = entries.first() else { return Some(None) };
    let Reply::Array(parts) = entry else { return None };
    let [id, Reply::Array(fields)] = parts.as_slice() else { return None };
    Some(Some(Arc::new(StreamEntry { id: text(id)?.into(), value: number_in(fields.get(1)?)? })))
}

#[cfg(test)]
mod tests {
    use rcsim_observe::FieldWrite;

    use super::*;

    fn part(key: &str, kind: OperationKind) -> Part {
        Part { key: key.into(), kind }
    }

    fn words(plan: &PlannedOperation) -> Vec<String> {
        plan.commands().map(ToString::to_string).collect()
    }

    #[test]
    fn several_keys_go_in_one_command_or_in_one_transaction() {
        let slot = rcsim_protocol::key_slot(b"{t}a");
        let writes: Arc<[Part]> =
            Arc::new([part("{t}a", OperationKind::Set(7)), part("{t}b", OperationKind::Set(7))]);
        let together = PlannedOperation::together(0, slot, Arc::clone(&writes), 7);
        assert_eq!(words(&together), ["MSET {t}a 7 {t}b 7"]);
        let transaction =
            PlannedOperation::transaction(0, slot, writes, 7).followed_by(Some(&Command::new(["WAIT"])));
        assert_eq!(words(&transaction), ["MULTI", "SET {t}a 7", "SET {t}b 7", "EXEC", "WAIT"]);
        assert!(transaction.is_decisive(3) && transaction.is_wait(4) && !transaction.is_wait(3));
        let reads: Arc<[Part]> =
            Arc::new([part("{t}a", OperationKind::Get), part("{t}b", OperationKind::Get)]);
        assert_eq!(words(&PlannedOperation::together(0, slot, reads, 7)), ["MGET {t}a {t}b"]);
    }

    #[test]
    fn replies_of_the_wrong_shape_are_no_outcome() {
        let failed = |kind, reply: &Reply| matches!(outcome(&kind, reply), OperationOutcome::Failed(_));
        assert!(failed(OperationKind::Get, &Reply::bulk("seven")));
        assert!(failed(OperationKind::Increment, &Reply::ok()));
        assert!(failed(OperationKind::Set(1), &Reply::simple("QUEUED")));
        let parts: Arc<[Part]> = Arc::new([part("a", OperationKind::Get)]);
        assert!(failed(OperationKind::Together(parts), &Reply::Array(Vec::new())));
        let list = Reply::Array(vec![Reply::bulk("7"), Reply::bulk("8")]);
        assert_eq!(outcome(&OperationKind::List, &list), OperationOutcome::Listed(Arc::new([7, 8])));
    }

    #[test]
    fn collections_are_read_in_the_forms_of_both_protocols() {
        let bulk = Reply::bulk;
        let fields = OperationOutcome::Fields([(Arc::from("a"), 7)].into());
        let flat = Reply::Array(vec![bulk("a"), bulk("7")]);
        let pair = Reply::Array(vec![Reply::Array(vec![bulk("a"), Reply::Double("7".into())])]);
        let map = Reply::Map(vec![(bulk("a"), bulk("7"))]);
        assert_eq!(
            [&flat, &map].map(|reply| outcome(&OperationKind::Fields, reply)),
            [fields.clone(), fields.clone()]
        );
        assert_eq!(
            [&flat, &pair].map(|reply| outcome(&OperationKind::Scores, reply)),
            [fields.clone(), fields]
        );
        let members = OperationOutcome::Listed([7].into());
        assert_eq!(outcome(&OperationKind::Members, &Reply::Set(vec![bulk("7")])), members);

        let entry = || Reply::Array(vec![bulk("5-0"), Reply::Array(vec![bulk("n"), bulk("7")])]);
        let entries = || Reply::Array(vec![entry()]);
        let entry_7 = StreamEntry { id: "5-0".into(), value: 7 };
        let delivered = OperationOutcome::Delivered(Some(entry_7.into()));
        let old = Reply::Array(vec![Reply::Array(vec![bulk("k"), entries()])]);
        let new = Reply::Map(vec![(bulk("k"), entries())]);
        assert_eq!(
            [&old, &new].map(|reply| outcome(&OperationKind::ReadGroup, reply)),
            [delivered.clone(), delivered.clone()]
        );
        let claimed = Reply::Array(vec![bulk("0-0"), entries(), Reply::Array(Vec::new())]);
        assert_eq!(outcome(&OperationKind::ClaimEntry, &claimed), delivered);
        let none = Reply::Array(vec![bulk("0-0"), Reply::Array(Vec::new()), Reply::Array(Vec::new())]);
        assert_eq!(outcome(&OperationKind::ClaimEntry, &none), OperationOutcome::Delivered(None));
    }

    #[test]
    fn an_error_in_a_transaction_is_a_refusal() {
        let kind = OperationKind::SetField(FieldWrite { field: "a".into(), value: 1, for_ms: 1 }.into());
        let wrong = Reply::Array(vec![Reply::err("no hash"), Reply::Integer(1)]);
        assert_eq!(outcome(&kind, &wrong), OperationOutcome::Failed("ERR no hash".into()));
        let done = Reply::Array(vec![Reply::Integer(1), Reply::Integer(1)]);
        assert_eq!(outcome(&kind, &done), OperationOutcome::Written);
    }
}
