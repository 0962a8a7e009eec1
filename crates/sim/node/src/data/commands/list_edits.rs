//! List commands that search, edit or move elements: LPOS, LINSERT, LSET, LREM, LTRIM, LMOVE.

use std::collections::VecDeque;

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::lists::resolve_index_range;
use crate::data::keyspace::{Bytes, KeyChange, ListValue, Side};
use crate::text::arguments::{ReplyResult, integer, required_integer, syntax_error, word};

/// Parses the argument LEFT or RIGHT.
pub(super) fn parse_left_or_right(command: &Command, index: usize) -> Result<Side, Reply> {
    if command.is(index, "left") {
        return Ok(Side::Left);
    }
    if command.is(index, "right") { Ok(Side::Right) } else { Err(syntax_error()) }
}

/// The options of LPOS.
struct PositionSearch {
    /// RANK: the number of the first match to return, counted from 1.
    rank: i64,
    from_behind: bool,
    /// COUNT: the number of matches to return; 0 means all. Without COUNT the reply is one index, not an array.
    count: Option<usize>,
    /// MAXLEN: the maximum number of elements to compare; 0 means all.
    most: usize,
}

impl PositionSearch {
    fn parse(command: &Command) -> Result<PositionSearch, Reply> {
        let mut search = PositionSearch { rank: 1, from_behind: false, count: None, most: 0 };
        for index in (3..command.len()).step_by(2) {
            if index + 1 == command.len() {
                return Err(syntax_error());
            }
            let positive = |name: &str| {
                let number = integer(command, index + 1).and_then(|number| usize::try_from(number).ok());
                number.ok_or_else(|| Reply::err(format_args!("{name} can't be negative")))
            };
            if command.is(index, "rank") {
                let rank = required_integer(command, index + 1)?;
                // `i64::MIN` cannot be negated; Redis then returns the first match.
                (search.rank, search.from_behind) = (rank.checked_abs().unwrap_or(1), rank < 0);
                if rank == 0 {
                    return Err(Reply::err(
                        "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative \
                         to start from the end of the list",
                    ));
                }
            } else if command.is(index, "count") {
                search.count = Some(positive("COUNT")?);
            } else if command.is(index, "maxlen") {
                search.most = positive("MAXLEN")?;
            } else {
                return Err(syntax_error());
            }
        }
        Ok(search)
    }

    fn run(&self, items: &VecDeque<Bytes>, element: &[u8]) -> Vec<Reply> {
        let places: Box<dyn Iterator<Item = usize>> =
            if self.from_behind { Box::new((0..items.len()).rev()) } else { Box::new(0..items.len()) };
        let compared = places.take(if self.most == 0 { usize::MAX } else { self.most });
        let matching = compared.filter(|place| &*items[*place] == element);
        let wanted = match self.count {
            None => 1,
            Some(0) => usize::MAX,
            Some(count) => count,
        };
        let before = usize::try_from(self.rank - 1).unwrap_or(usize::MAX);
        matching.skip(before).take(wanted).map(|place| Reply::Integer(place as i64)).collect()
    }
}

pub(crate) fn lpos(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let search = PositionSearch::parse(command)?;
    let items = cx.collection::<ListValue>(word(command, 1))?;
    let mut found = items.map(|items| search.run(items, word(command, 2))).unwrap_or_default();
    let one = search.count.is_none();
    Ok(if one { found.pop().unwrap_or(Reply::Null) } else { Reply::Array(found) })
}

pub(crate) fn linsert(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let behind = match (command.is(2, "before"), command.is(2, "after")) {
        (true, _) => 0,
        (_, true) => 1,
        _ => return Err(syntax_error()),
    };
    let key = word(command, 1);
    let pivot = word(command, 3);
    let element = word(command, 4);
    let Some(items) = cx.collection::<ListValue>(key)? else {
        return Ok(Reply::Integer(0));
    };
    let Some(place) = items.iter().position(|item| &**item == pivot) else {
        return Ok(Reply::Integer(-1));
    };
    let len = items.len() + 1;
    cx.edit(key, |list: &mut ListValue| {
        list.insert(place + behind, element.into());
        1
    });
    Ok(Reply::Integer(len as i64))
}

pub(crate) fn lset(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let Some(items) = cx.collection::<ListValue>(key)? else {
        return Err(Reply::err("no such key"));
    };
    let index = required_integer(command, 2)?;
    let place = if index < 0 { index.saturating_add(items.len() as i64) } else { index };
    let place = usize::try_from(place).ok().filter(|place| *place < items.len());
    let place = place.ok_or_else(|| Reply::err("index out of range"))?;
    cx.edit(key, |list: &mut ListValue| {
        list.set(place, word(command, 3).into());
        1
    });
    Ok(Reply::ok())
}

/// LREM: removes `count` matching elements from the head, from the tail if `count` is negative, or all if it is 0.
pub(crate) fn lrem(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let count = required_integer(command, 2)?;
    let key = word(command, 1);
    let element = word(command, 3);
    if cx.collection::<ListValue>(key)?.is_none() {
        return Ok(Reply::Integer(0));
    }
    let most = usize::try_from(count.unsigned_abs()).ok().filter(|most| *most > 0).unwrap_or(usize::MAX);
    let side = if count < 0 { Side::Right } else { Side::Left };
    let removed = cx.edit(key, |list: &mut ListValue| list.remove(side, element, most));
    Ok(Reply::Integer(removed as i64))
}

/// LTRIM: keeps only the elements in the given range.
pub(crate) fn ltrim(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let start = required_integer(command, 2)?;
    let end = required_integer(command, 3)?;
    let key = word(command, 1);
    let Some(items) = cx.collection::<ListValue>(key)? else { return Ok(Reply::ok()) };
    let len = items.len();
    let kept = resolve_index_range(start, end, items.len());
    cx.edit(key, |list: &mut ListValue| {
        (kept.end..len).for_each(|_| _ = list.pop(Side::Right));
        (0..kept.start.min(kept.end)).for_each(|_| _ = list.pop(Side::Left));
        len - kept.len()
    });
    if len == kept.len() {
        cx.keyspace.note(KeyChange::Written, key);
    }
    Ok(Reply::ok())
}

pub(crate) fn rpoplpush(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    move_element(cx, command, Side::Right, Side::Left)
}

pub(crate) fn lmove(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let from = parse_left_or_right(command, 3)?;
    let to = parse_left_or_right(command, 4)?;
    move_element(cx, command, from, to)
}

/// Moves an element from the first list to the second, which may be the same.
fn move_element(cx: &mut KeyContext<'_>, command: &Command, from: Side, to: Side) -> ReplyResult {
    let source = word(command, 1);
    let destination = word(command, 2);
    let Some(items) = cx.collection::<ListValue>(source)? else { return Ok(Reply::Null) };
    let end = if from == Side::Left { items.front() } else { items.back() };
    let element = Bytes::clone(end.expect("no list is empty"));
    cx.collection::<ListValue>(destination)?;
    // Push before popping, so that a list that is both source and destination is never deleted in between.
    cx.edit(destination, |list: &mut ListValue| {
        list.push(to, element.clone());
        1
    });
    cx.keyspace.edit(source, |list: &mut ListValue| usize::from(list.pop(from).is_some()));
    Ok(Reply::bulk(element))
}
