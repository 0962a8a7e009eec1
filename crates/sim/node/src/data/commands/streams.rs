//! Commands on the entries of one stream. XADD is propagated with the generated ID, and an approximate trim as an exact
//! one (RP-3).

use rcsim_protocol::{Change, Command, Reply, Version};

use super::KeyContext;
use super::stream_deletions::parse_policy;
use super::stream_ids::{
    entry_reply, id_reply, invalid_id, parse_id, parse_id_argument, parse_range_end, parse_range_start,
};
use super::stream_producers::{Idempotency, default_producer_limits, find_repeated_entry};
use crate::data::keyspace::{Bytes, DeletePolicy, EntryId, KeyChange, StreamTrim, StreamValue, TrimTo};
use crate::data::limits::stream_limits;
use crate::text::arguments::{ReplyResult, required_integer, syntax_error, word, wrong_arity};

/// The ID argument of XADD.
#[derive(Clone, Copy)]
enum NewId {
    Any,
    /// `ms-*`: only the sequence number is generated.
    InMs(u64),
    Given(EntryId),
}

/// The options of XADD and XTRIM.
struct EditOptions<'a> {
    trim: Option<StreamTrim>,
    /// The index of the argument with the MAXLEN or MINID threshold.
    trim_index: usize,
    creates: bool,
    id: NewId,
    idempotency: Option<Idempotency<'a>>,
    /// The index of the first argument after the options, which in XADD is the ID.
    end: usize,
}

impl<'a> EditOptions<'a> {
    fn parse(command: &'a Command, adds: bool, version: Version) -> Result<EditOptions<'a>, Reply> {
        let mut options = EditOptions {
            trim: None,
            trim_index: 0,
            creates: true,
            id: NewId::Any,
            idempotency: None,
            end: command.len(),
        };
        let mut limit = None;
        let mut policy = None;
        let mut index = 2;
        while index < command.len() {
            let behind = command.len() - index - 1;
            let by_length = command.is(index, "maxlen");
            let by_id = command.is(index, "minid");
            if adds && word(command, index) == b"*" {
                options.end = index;
                break;
            } else if (by_length || by_id) && behind >= 1 {
                if options.trim.is_some() {
                    return Err(Reply::err(
                        "syntax error, MAXLEN and MINID options at the same time are not compatible",
                    ));
                }
                let is_rough = behind >= 2 && word(command, index + 1) == b"~";
                index += 1 + usize::from(is_rough || behind >= 2 && word(command, index + 1) == b"=");
                let to = if by_length {
                    let length = required_integer(command, index)?;
                    let length = usize::try_from(length);
                    TrimTo::Length(length.map_err(|_| Reply::err("The MAXLEN argument must be >= 0."))?)
                } else {
                    TrimTo::Id(parse_id_argument(command, index)?)
                };
                (options.trim, options.trim_index) =
                    (Some(StreamTrim { to, is_rough, most: 0, policy: DeletePolicy::default() }), index);
            } else if command.is(index, "limit") && behind >= 1 {
                index += 1;
                let most = usize::try_from(required_integer(command, index)?);
                limit = Some(most.map_err(|_| Reply::err("The LIMIT argument must be >= 0."))?);
            } else if adds && command.is(index, "nomkstream") {
                options.creates = false;
            } else if let Some(given) = parse_policy(command, index)
                && policy.is_none()
                && version.has(Change::StreamsHaveDeletePolicies)
            {
                policy = Some(given);
            } else if let Some(option) = Idempotency::parse(command, index)
                && adds
                && version.has(Change::StreamsHaveProducers)
            {
                if options.idempotency.replace(option).is_some() {
                    return Err(Reply::err("syntax error, IDMP/IDMPAUTO specified multiple times"));
                }
                index += option.count_arguments()?;
            } else if adds {
                (options.id, options.end) = (NewId::parse(word(command, index))?, index);
                break;
            } else {
                return Err(syntax_error());
            }
            index += 1;
        }
        options.trim = options.trim.map(|trim| StreamTrim { policy: policy.unwrap_or_default(), ..trim });
        options.apply_limit_option(limit, adds)
    }

    fn apply_limit_option(mut self, limit: Option<usize>, adds: bool) -> Result<EditOptions<'a>, Reply> {
        match &mut self.trim {
            None if limit.is_some_and(|limit| limit > 0) => {
                Err(Reply::err("syntax error, LIMIT cannot be used without specifying a trimming strategy"))
            }
            None if !adds => Err(Reply::err("syntax error, XTRIM must be called with a trimming strategy")),
            None => Ok(self),
            Some(trim) => {
                trim.most = limit.unwrap_or(0);
                Ok(self)
            }
        }
    }
}

impl NewId {
    fn parse(word: &[u8]) -> Result<NewId, Reply> {
        let id = match word.strip_suffix(b"-*") {
            Some(ms) if ms.contains(&b'-') => None,
            Some(ms) => parse_id(ms, 0).map(|id| NewId::InMs(id.ms)),
            None => parse_id(word, 0).map(NewId::Given),
        };
        id.ok_or_else(invalid_id)
    }

    /// Computes the new entry's ID; `None` if it would not be greater than the stream's last ID.
    fn resolve(self, last: EntryId, now_ms: i64) -> Option<EntryId> {
        let id = match self {
            NewId::Given(id) => id,
            NewId::InMs(ms) if ms == last.ms => EntryId { ms, seq: last.seq.checked_add(1)? },
            NewId::InMs(ms) => EntryId { ms, seq: 0 },
            NewId::Any if now_ms as u64 > last.ms => EntryId { ms: now_ms as u64, seq: 0 },
            NewId::Any => last.next()?,
        };
        (id > last).then_some(id)
    }
}

/// Sets how many entries a trim may remove: a replayed trim has no limit, and an approximate trim has a default
/// limit.
fn with_trim_limit(cx: &KeyContext<'_>, trim: StreamTrim, command: &Command) -> Result<StreamTrim, Reply> {
    const SMALLEST: usize = 10_000;
    const GREATEST: usize = 1_000_000;
    let says_limit = (2..command.len()).any(|index| command.is(index, "limit"));
    if cx.is_replayed() {
        return Ok(StreamTrim { most: 0, ..trim });
    }
    if trim.is_rough && !says_limit {
        let most = 100 * stream_limits(cx.settings).entries;
        return Ok(StreamTrim { most: if most == 0 { SMALLEST } else { most.min(GREATEST) }, ..trim });
    }
    if !trim.is_rough && says_limit && trim.most > 0 {
        return Err(Reply::err("syntax error, LIMIT cannot be used without the special ~ option"));
    }
    Ok(trim)
}

pub(crate) fn xadd(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let mut options = EditOptions::parse(command, true, cx.behaviour.version)?;
    if options.idempotency.is_some() && !matches!(options.id, NewId::Any) && !cx.is_replayed() {
        return Err(Reply::err("syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs"));
    }
    options.trim = options.trim.map(|trim| with_trim_limit(cx, trim, command)).transpose()?;
    let fields: Vec<Bytes> = command.words().skip(options.end + 1).map(Bytes::from).collect();
    if fields.is_empty() || fields.len() % 2 == 1 {
        return Err(wrong_arity("xadd"));
    }
    if matches!(options.id, NewId::Given(EntryId::MIN)) {
        return Err(Reply::err("The ID specified in XADD must be greater than 0-0"));
    }
    let key = word(command, 1);
    let limits = stream_limits(cx.settings);
    let known = cx.collection::<StreamValue>(key)?;
    if known.is_none() && !options.creates {
        return Ok(Reply::Null);
    }
    let last = known.map_or(EntryId::MIN, StreamValue::last_id);
    let idempotency = options.idempotency.map(|option| (option.producer, option.id_for(&fields)));
    let given = if let NewId::Given(id) = options.id { Some(id) } else { None };
    if let Some((producer, id)) = idempotency.as_ref()
        && known.is_some()
        && let Some(entry) = find_repeated_entry(cx, key, producer, id, given)
    {
        // The repetition is propagated as it was sent, so that replicas count it too.
        cx.add_dirty(1);
        return Ok(id_reply(entry));
    }
    if last == EntryId::MAX {
        return Err(Reply::err("The stream has exhausted the last possible ID, unable to add more items"));
    }
    let id = options.id.resolve(last, cx.clock.key_ms()).ok_or_else(|| {
        Reply::err("The ID specified in XADD is equal or smaller than the target stream top item")
    })?;
    let mut trimmed = 0;
    let producer_limits = default_producer_limits(cx);
    cx.edit(key, |stream: &mut StreamValue| {
        stream.append(id, fields, limits);
        stream.producers.initialize_limits(producer_limits);
        if let Some((producer, idempotency_id)) = &idempotency {
            stream.producers.remember(producer, idempotency_id, id);
        }
        trimmed = options.trim.map_or(0, |trim| stream.trim(trim));
        1
    });
    if trimmed > 0 {
        cx.keyspace.note(KeyChange::Trimmed, key);
    }
    propagate_xadd_or_xtrim(cx, command, &options, given.is_none().then_some(id));
    Ok(id_reply(id))
}

pub(crate) fn xtrim(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let options = EditOptions::parse(command, false, cx.behaviour.version)?;
    let trim = options.trim.map(|trim| with_trim_limit(cx, trim, command)).transpose()?;
    let key = word(command, 1);
    let (Some(_), Some(trim)) = (cx.collection::<StreamValue>(key)?, trim) else {
        return Ok(Reply::Integer(0));
    };
    let removed = cx.edit(key, |stream: &mut StreamValue| stream.trim(trim));
    if removed > 0 {
        propagate_xadd_or_xtrim(cx, command, &options, None);
    }
    Ok(Reply::Integer(removed as i64))
}

/// Propagates XADD or XTRIM with the generated ID, and with an approximate trim rewritten as an exact one.
fn propagate_xadd_or_xtrim(
    cx: &mut KeyContext<'_>,
    command: &Command,
    options: &EditOptions<'_>,
    id: Option<EntryId>,
) {
    let mut words: Vec<Vec<u8>> = command.words().map(<[u8]>::to_vec).collect();
    if let Some(id) = id {
        words[options.end] = id.to_string().into_bytes();
    }
    if let Some(trim) = options.trim.filter(|trim| trim.is_rough) {
        let stream = cx.keyspace.get(word(command, 1)).map(|entry| &entry.value);
        if let Some(stream) = stream.and_then(crate::data::keyspace::Collection::of) {
            let stream: &StreamValue = stream;
            words[options.trim_index - 1] = b"=".to_vec();
            words[options.trim_index] = match trim.to {
                TrimTo::Length(_) => stream.len().to_string(),
                // Redis takes the first ID that is still stored, even if its entry is deleted.
                TrimTo::Id(_) => stream.nodes().next().map_or(EntryId::MAX, |(id, _)| id).to_string(),
            }
            .into_bytes();
        }
    }
    cx.propagate_as(&words.iter().map(Vec::as_slice).collect::<Vec<_>>());
}

pub(crate) fn xlen(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let stream = cx.collection::<StreamValue>(word(command, 1))?;
    Ok(Reply::Integer(stream.map_or(0, |stream| stream.len() as i64)))
}

pub(crate) fn xdel(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    if cx.collection::<StreamValue>(key)?.is_none() {
        return Ok(Reply::Integer(0));
    }
    let ids =
        (2..command.len()).map(|index| parse_id_argument(command, index)).collect::<Result<Vec<_>, _>>()?;
    let deleted =
        cx.edit(key, |stream: &mut StreamValue| ids.iter().filter(|id| stream.delete(**id)).count());
    Ok(Reply::Integer(deleted as i64))
}

pub(crate) fn xrange(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    stream_range(cx, command, 2, 3, false)
}

pub(crate) fn xrevrange(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    stream_range(cx, command, 3, 2, true)
}

fn stream_range(
    cx: &mut KeyContext<'_>,
    command: &Command,
    first: usize,
    last: usize,
    is_reversed: bool,
) -> ReplyResult {
    let first = parse_range_start(word(command, first))?;
    let last = parse_range_end(word(command, last))?;
    let mut count = usize::MAX;
    for index in (4..command.len()).step_by(2) {
        if !command.is(index, "count") || index + 1 == command.len() {
            return Err(syntax_error());
        }
        count = usize::try_from(required_integer(command, index + 1)?).unwrap_or(0);
    }
    let Some(stream) = cx.collection::<StreamValue>(word(command, 1))? else {
        return Ok(Reply::Array(Vec::new()));
    };
    if count == 0 {
        return Ok(Reply::NullArray);
    }
    let entries = stream.range(first, last);
    Ok(Reply::Array(match is_reversed {
        true => entries.rev().take(count).map(entry_reply).collect(),
        false => entries.take(count).map(entry_reply).collect(),
    }))
}

/// `XSETID key id [ENTRIESADDED n MAXDELETEDID id]`
pub(crate) fn xsetid(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let id = parse_id_argument(command, 2)?;
    let mut added = None;
    let mut deleted = None;
    let mut index = 3;
    while index < command.len() {
        if command.is(index, "entriesadded") && index + 1 < command.len() {
            let number = u64::try_from(required_integer(command, index + 1)?);
            added = Some(number.map_err(|_| Reply::err("entries_added must be positive"))?);
        } else if command.is(index, "maxdeletedid") && index + 1 < command.len() {
            let greatest = parse_id_argument(command, index + 1)?;
            if id < greatest {
                let text = "The ID specified in XSETID is smaller than the provided max_deleted_entry_id";
                return Err(Reply::err(text));
            }
            deleted = Some(greatest);
        } else {
            return Err(syntax_error());
        }
        index += 2;
    }
    let key = word(command, 1);
    let checks_deleted = cx.behaviour.has(Change::XsetidChecksDeletedId);
    let stream = cx.collection::<StreamValue>(key)?.ok_or_else(|| Reply::err("no such key"))?;
    if checks_deleted && id < stream.max_deleted_id() {
        return Err(Reply::err("The ID specified in XSETID is smaller than current max_deleted_entry_id"));
    }
    let top = stream.range(EntryId::MIN, EntryId::MAX).next_back().map(|entry| entry.id);
    if top.is_some_and(|top| id < top) {
        return Err(Reply::err("The ID specified in XSETID is smaller than the target stream top item"));
    }
    if added.is_some_and(|added| added < stream.len() as u64) {
        let text = "The entries_added specified in XSETID is smaller than the target stream length";
        return Err(Reply::err(text));
    }
    cx.edit(key, |stream: &mut StreamValue| {
        stream.set_ids(id, added, deleted.filter(|id| *id != EntryId::MIN));
        1
    });
    Ok(Reply::ok())
}
