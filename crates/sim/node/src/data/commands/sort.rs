//! SORT and SORT_RO on lists, sets and sorted sets.
//!
//! In cluster mode Redis 7.0 refuses GET, and BY accepts only a pattern without `*`, which means "do not sort". Later
//! versions accept patterns whose hash tag keeps all their keys in the slot of the sorted key (DV-92).

use std::cmp::Ordering;
use std::collections::BTreeSet;

use rcsim_protocol::{Change, Command, Reply, SharedSort, key_slot};

use super::KeyContext;
use super::scan::pattern_slot;
use crate::data::keyspace::{Bytes, ListValue, OVERHEAD, SortedSetValue, Value};
use crate::text::arguments::{ReplyResult, required_integer, syntax_error, word, wrong_type};
use crate::text::numbers::float;

/// The GET pattern that stands for the element itself.
const ELEMENT: &[u8] = b"#";

#[derive(Default)]
struct SortOptions<'a> {
    descends: bool,
    by_text: bool,
    /// BY has a pattern without `*`, so the elements are not sorted.
    keeps_order: bool,
    /// The BY pattern, which names the weight of each element.
    weights: Option<&'a [u8]>,
    /// The GET patterns, which name the values to return for each element.
    outputs: Vec<&'a [u8]>,
    offset: i64,
    count: i64,
    store: Option<&'a [u8]>,
}

/// The most bytes that the GET options fetch. They can repeat one value for every element.
const MOST_FETCHED: usize = 512 << 20;

/// Parses a weight like `strtod`: a NUL byte ends the number, leading blanks are skipped, and an empty string may be 0.
fn parse_weight(text: &[u8], accepts_empty: bool) -> Result<f64, Reply> {
    let digits = text.split(|byte| *byte == 0).next().unwrap_or_default().trim_ascii_start();
    let number = if digits.is_empty() { accepts_empty.then_some(0.0) } else { float(digits) };
    number.ok_or_else(|| Reply::err("One or more scores can't be converted into double"))
}

pub(crate) fn sort(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    sort_elements(cx, command, true)
}

pub(crate) fn sort_ro(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    sort_elements(cx, command, false)
}

fn sort_elements(cx: &mut KeyContext<'_>, command: &Command, may_store: bool) -> ReplyResult {
    let mut options = parse_sort_options(cx, command, may_store)?;
    let key = word(command, 1);
    cx.begin_reading_sources();
    let value = cx.look_up(key).map(|entry| &entry.value);
    let mut elements: Vec<Bytes> = match value {
        None => Vec::new(),
        Some(Value::List(list)) => list.iter().cloned().collect(),
        Some(Value::Set(set)) => set.iter().cloned().collect(),
        Some(Value::SortedSet(set)) => set.iter().map(|(member, _)| member.clone()).collect(),
        Some(_) => return Err(wrong_type()),
    };
    let is_set = matches!(value, Some(Value::Set(_)));
    if matches!(value, Some(Value::SortedSet(_))) {
        // Redis converts a sorted set to a skiplist before SORT; OBJECT ENCODING shows this.
        cx.keyspace.edit(key, |set: &mut SortedSetValue| {
            set.unpack();
            0
        });
    }
    if options.keeps_order && is_set && options.store.is_some() {
        // A set has no order that a replica would reproduce, so it is sorted after all.
        (options.keeps_order, options.by_text, options.weights) = (false, true, None);
    }
    if !options.keeps_order {
        elements = sort_by_weight(cx, elements, &options)?;
    } else if options.descends && !is_set {
        elements.reverse();
    }
    let offset = usize::try_from(options.offset).unwrap_or(0);
    let shown = elements.into_iter().skip(offset).take(usize::try_from(options.count).unwrap_or(usize::MAX));
    let patterns = if options.outputs.is_empty() { &[ELEMENT][..] } else { &options.outputs };
    let mut values = Vec::new();
    let mut bytes = 0;
    for element in shown {
        for pattern in patterns {
            let value = look_up_by_pattern(cx, pattern, &element);
            bytes += size_of::<Reply>() + value.as_ref().map_or(0, |value| value.len());
            if bytes > MOST_FETCHED && !options.outputs.is_empty() {
                return Err(Reply::err(
                    "rcsim does not build a result of SORT with GET of more than 512 MiB",
                ));
            }
            cx.take_reply_room(|| OVERHEAD + value.as_ref().map_or(0, |value| value.len() as u64))?;
            values.push(value);
        }
    }
    if let Some(key) = options.store {
        let stored = values.len();
        cx.store_result(key, values.into_iter().map(Option::unwrap_or_default).collect::<ListValue>());
        cx.add_dirty(stored.max(1) - 1);
        return Ok(Reply::Integer(stored as i64));
    }
    Ok(Reply::Array(values.into_iter().map(|value| value.map_or(Reply::Null, Reply::bulk)).collect()))
}

fn parse_sort_options<'a>(
    cx: &KeyContext<'_>,
    command: &'a Command,
    may_store: bool,
) -> Result<SortOptions<'a>, Reply> {
    let mut options = SortOptions { count: -1, ..SortOptions::default() };
    let mut index = 2;
    while index < command.len() {
        let behind = command.len() - index - 1;
        let argument = word(command, index + 1);
        match () {
            () if command.is(index, "asc") => options.descends = false,
            () if command.is(index, "desc") => options.descends = true,
            () if command.is(index, "alpha") => options.by_text = true,
            () if command.is(index, "limit") && behind >= 2 => {
                options.offset = required_integer(command, index + 1)?;
                options.count = required_integer(command, index + 2)?;
                index += 2;
            }
            () if may_store && command.is(index, "store") && behind >= 1 => {
                options.store = Some(argument);
                index += 1;
            }
            () if command.is(index, "by") && behind >= 1 => {
                match argument.contains(&b'*') {
                    true => check_pattern(cx, "BY", argument, word(command, 1))?,
                    false => options.keeps_order = true,
                }
                options.weights = Some(argument);
                index += 1;
            }
            () if command.is(index, "get") && behind >= 1 => {
                check_pattern(cx, "GET", argument, word(command, 1))?;
                options.outputs.push(argument);
                index += 1;
            }
            () => return Err(syntax_error()),
        }
        index += 1;
    }
    Ok(options)
}

/// Checks that the keys which a BY or GET pattern names are in the slot of `key`, and that the client may read them.
fn check_pattern(cx: &KeyContext<'_>, option: &str, pattern: &[u8], key: &[u8]) -> Result<(), Reply> {
    let is_clustered = cx.settings.cluster_enabled;
    let reason = match () {
        () if is_clustered && !cx.behaviour.has(Change::SortPatternsStayInSlot) => "in Cluster mode",
        () if is_clustered && pattern != ELEMENT && pattern_slot(pattern) != Some(key_slot(key)) => {
            "in Cluster mode when keys formed by the pattern may be in different slots"
        }
        () if !cx.may_read_all_keys() => "due to insufficient ACL permissions",
        () => return Ok(()),
    };
    Err(Reply::err(format_args!("{option} option of SORT denied {reason}.")))
}

/// Sorts elements by their weights. A missing weight is 0, or with ALPHA smaller than all strings.
fn sort_by_weight(
    cx: &mut KeyContext<'_>,
    elements: Vec<Bytes>,
    options: &SortOptions<'_>,
) -> Result<Vec<Bytes>, Reply> {
    let pattern = options.weights.unwrap_or(ELEMENT);
    // Equal elements share their weight, which may be a copy of a long string.
    let mut known = BTreeSet::<Bytes>::new();
    let weigh = |element: Bytes| {
        let weight = look_up_by_pattern(cx, pattern, &element);
        if options.weights.is_some() {
            known.extend(weight.clone());
        }
        (weight.map(|it| known.get(&it).cloned().unwrap_or(it)), element)
    };
    let mut weighed: Vec<(Option<Bytes>, Bytes)> = elements.into_iter().map(weigh).collect();
    let directed = |order: Ordering| if options.descends { order.reverse() } else { order };
    if options.by_text {
        weighed.shared_sort_by(|(one, _), (other, _)| directed(one.cmp(other)));
        return Ok(weighed.into_iter().map(|(_, element)| element).collect());
    }
    let accepts_empty = !cx.behaviour.has(Change::EmptyWeightsAreRefused);
    let parse = |(weight, element): (Option<Bytes>, Bytes)| {
        Ok((weight.map_or(Ok(0.0), |weight| parse_weight(&weight, accepts_empty))?, element))
    };
    let mut numbers = weighed.into_iter().map(parse).collect::<Result<Vec<(f64, Bytes)>, Reply>>()?;
    numbers.shared_sort_by(|one, other| directed(one.partial_cmp(other).unwrap_or(Ordering::Equal)));
    Ok(numbers.into_iter().map(|(_, element)| element).collect())
}

/// Reads the string that a pattern names for an element: the element replaces the first `*`, and a following
/// `->field` selects a field of a hash.
fn look_up_by_pattern(cx: &mut KeyContext<'_>, pattern: &[u8], element: &Bytes) -> Option<Bytes> {
    if pattern == ELEMENT {
        return Some(Bytes::clone(element));
    }
    let star = pattern.iter().position(|byte| *byte == b'*')?;
    let prefix = &pattern[..star];
    let rest = &pattern[star + 1..];
    let arrow = rest.windows(2).position(|pair| pair == b"->").filter(|arrow| arrow + 2 < rest.len());
    let key = [prefix, element, &rest[..arrow.unwrap_or(rest.len())]].concat();
    let now_ms = cx.expiry_now_ms;
    match (&cx.look_up(&key)?.value, arrow.map(|arrow| &rest[arrow + 2..])) {
        (Value::String(value), None) => Some(value[..].into()),
        (Value::Hash(hash), Some(field)) if !hash.is_expired(field, now_ms) => hash.get(field).cloned(),
        _ => None,
    }
}
