//! Commands on lists.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use crate::data::keyspace::{ListValue, Side};
use crate::text::arguments::{ReplyResult, count, required_integer, word, wrong_arity};

pub(crate) fn lpush(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    push_all(cx, command, Side::Left, false)
}

pub(crate) fn rpush(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    push_all(cx, command, Side::Right, false)
}

pub(crate) fn lpushx(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    push_all(cx, command, Side::Left, true)
}

pub(crate) fn rpushx(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    push_all(cx, command, Side::Right, true)
}

/// Pushes the command's elements one by one. With `only_old` (LPUSHX, RPUSHX) the list must already exist.
fn push_all(cx: &mut KeyContext<'_>, command: &Command, side: Side, only_old: bool) -> ReplyResult {
    let key = word(command, 1);
    if cx.collection::<ListValue>(key)?.is_none() && only_old {
        return Ok(Reply::Integer(0));
    }
    let mut len = 0;
    cx.edit(key, |list: &mut ListValue| {
        command.words().skip(2).for_each(|element| list.push(side, element.into()));
        len = list.len();
        command.len() - 2
    });
    Ok(Reply::Integer(len as i64))
}

pub(crate) fn lpop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_with_count(cx, command, "lpop", Side::Left)
}

pub(crate) fn rpop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_with_count(cx, command, "rpop", Side::Right)
}

fn pop_with_count(cx: &mut KeyContext<'_>, command: &Command, name: &str, side: Side) -> ReplyResult {
    if command.len() > 3 {
        return Err(wrong_arity(name));
    }
    let key = word(command, 1);
    let wanted = count(command, 2)?;
    if cx.collection::<ListValue>(key)?.is_none() {
        return Ok(if wanted.is_some() { Reply::NullArray } else { Reply::Null });
    }
    let mut popped = pop_elements(cx, key, side, wanted.unwrap_or(1));
    Ok(if wanted.is_some() { Reply::Array(popped) } else { popped.pop().unwrap_or(Reply::Null) })
}

/// Pops up to `most` elements from an existing list.
pub(super) fn pop_elements(cx: &mut KeyContext<'_>, key: &[u8], side: Side, most: usize) -> Vec<Reply> {
    let mut popped = Vec::new();
    cx.edit(key, |list: &mut ListValue| {
        popped.extend(std::iter::from_fn(|| list.pop(side)).take(most).map(Reply::bulk));
        popped.len()
    });
    popped
}

pub(crate) fn llen(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let items = cx.collection::<ListValue>(word(command, 1))?;
    Ok(Reply::Integer(items.map_or(0, |items| items.len() as i64)))
}

pub(crate) fn lrange(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let start = required_integer(command, 2)?;
    let end = required_integer(command, 3)?;
    let Some(items) = cx.collection::<ListValue>(word(command, 1))? else {
        return Ok(Reply::Array(Vec::new()));
    };
    Ok(Reply::Array(items.range(resolve_index_range(start, end, items.len())).map(Reply::bulk).collect()))
}

pub(crate) fn lindex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let Some(items) = cx.collection::<ListValue>(word(command, 1))? else { return Ok(Reply::Null) };
    let index = required_integer(command, 2)?;
    let place = if index < 0 { index + items.len() as i64 } else { index };
    let item = usize::try_from(place).ok().and_then(|place| items.get(place));
    Ok(item.map_or(Reply::Null, Reply::bulk))
}

/// Converts inclusive indexes, negative ones counting from the end, to a range within `len` elements.
pub(crate) fn resolve_index_range(start: i64, end: i64, len: usize) -> std::ops::Range<usize> {
    let len = len as i64;
    let place = |index: i64| if index < 0 { len.saturating_add(index) } else { index };
    let start = place(start).max(0);
    let end = place(end).min(len - 1);
    if start > end { 0..0 } else { start as usize..end as usize + 1 }
}
