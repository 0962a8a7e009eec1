//! Pops from the first non-empty of several keys: LMPOP, ZMPOP, and the non-blocking part of BLPOP and its relatives.
//! Each pop is propagated as a non-blocking command (RP-3).

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::counted_keys::parse_numkeys;
use super::list_edits::{lmove, parse_left_or_right, rpoplpush};
use super::lists::pop_elements;
use super::sorted_sets::{ScoreEnd, pop_members};
use crate::command_table::DataHandler;
use crate::data::keyspace::{ListValue, Side, SortedSetValue};
use crate::text::arguments::{ReplyResult, integer, syntax_error, word};

/// Parses `numkeys key…` at `index`. Returns the keys and the index of the argument LEFT, RIGHT, MIN or MAX.
fn parse_pop_keys(command: &Command, index: usize) -> Result<(Vec<&[u8]>, usize), Reply> {
    let end = parse_numkeys(command, index)?.saturating_add(index + 1);
    if end >= command.len() {
        return Err(syntax_error());
    }
    Ok(((index + 1..end).map(|at| word(command, at)).collect(), end))
}

/// Parses the COUNT option after the argument at `index`; the default is 1.
fn parse_pop_count(command: &Command, index: usize) -> Result<usize, Reply> {
    let mut wanted = None;
    let mut at = index + 1;
    while at < command.len() {
        if wanted.is_some() || !command.is(at, "count") || at + 1 == command.len() {
            return Err(syntax_error());
        }
        let count = integer(command, at + 1).and_then(|count| usize::try_from(count).ok());
        let count = count.filter(|count| *count > 0);
        wanted = Some(count.ok_or_else(|| Reply::err("count should be greater than 0"))?);
        at += 2;
    }
    Ok(wanted.unwrap_or(1))
}

/// Parses MIN or MAX. Returns that end of the sorted set, and the command as which the pop is propagated.
fn parse_min_or_max(command: &Command, index: usize) -> Result<(ScoreEnd, &'static str), Reply> {
    match () {
        () if command.is(index, "min") => Ok((ScoreEnd::Least, "ZPOPMIN")),
        () if command.is(index, "max") => Ok((ScoreEnd::Greatest, "ZPOPMAX")),
        () => Err(syntax_error()),
    }
}

/// Validates the arguments of BLMPOP or BZMPOP, except for the timeout, which Redis checks last.
pub(crate) fn check_blocking_mpop_arguments(command: &Command) -> Result<(), Reply> {
    let (_, end) = parse_pop_keys(command, 2)?;
    if command.is(0, "blmpop") {
        parse_left_or_right(command, end).map(drop)
    } else {
        parse_min_or_max(command, end).map(drop)
    }?;
    parse_pop_count(command, end).map(drop)
}

pub(crate) fn lmpop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_first_list(cx, command, 1)
}

pub(crate) fn blmpop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_first_list(cx, command, 2)
}

/// Pops from the first non-empty list; `numkeys` is the argument at `index`.
fn pop_first_list(cx: &mut KeyContext<'_>, command: &Command, index: usize) -> ReplyResult {
    let (keys, end) = parse_pop_keys(command, index)?;
    let side = parse_left_or_right(command, end)?;
    let count = parse_pop_count(command, end)?;
    let name = if side == Side::Left { "LPOP" } else { "RPOP" };
    for key in keys {
        let Some(len) = cx.collection::<ListValue>(key)?.map(|list| list.len()) else { continue };
        let popped = pop_elements(cx, key, side, count);
        cx.propagate_as(&[name.as_bytes(), key, count.min(len).to_string().as_bytes()]);
        return Ok(Reply::Array(vec![Reply::bulk(key), Reply::Array(popped)]));
    }
    Ok(Reply::NullArray)
}

pub(crate) fn zmpop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_first_sorted_set(cx, command, 1)
}

pub(crate) fn bzmpop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_first_sorted_set(cx, command, 2)
}

fn pop_first_sorted_set(cx: &mut KeyContext<'_>, command: &Command, index: usize) -> ReplyResult {
    let (keys, end) = parse_pop_keys(command, index)?;
    let (from, name) = parse_min_or_max(command, end)?;
    let count = parse_pop_count(command, end)?;
    for key in keys {
        let Some(len) = cx.collection::<SortedSetValue>(key)?.map(SortedSetValue::len) else {
            continue;
        };
        let popped = pop_members(cx, key, from, count).into_iter();
        cx.propagate_as(&[name.as_bytes(), key, count.min(len).to_string().as_bytes()]);
        let popped = popped.map(|(member, score)| Reply::Array(vec![member, score]));
        return Ok(Reply::Array(vec![Reply::bulk(key), Reply::Array(popped.collect())]));
    }
    Ok(Reply::NullArray)
}

pub(crate) fn blpop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_one_element(cx, command, Side::Left, "LPOP")
}

pub(crate) fn brpop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_one_element(cx, command, Side::Right, "RPOP")
}

/// BLPOP and BRPOP without blocking; the arguments are `key… timeout`.
fn pop_one_element(cx: &mut KeyContext<'_>, command: &Command, side: Side, name: &str) -> ReplyResult {
    for key in command.words().take(command.len() - 1).skip(1) {
        if cx.collection::<ListValue>(key)?.is_none() {
            continue;
        }
        let mut popped = pop_elements(cx, key, side, 1);
        cx.propagate_as(&[name.as_bytes(), key]);
        popped.insert(0, Reply::bulk(key));
        return Ok(Reply::Array(popped));
    }
    Ok(Reply::NullArray)
}

pub(crate) fn bzpopmin(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_one_member(cx, command, ScoreEnd::Least, "ZPOPMIN")
}

pub(crate) fn bzpopmax(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_one_member(cx, command, ScoreEnd::Greatest, "ZPOPMAX")
}

fn pop_one_member(cx: &mut KeyContext<'_>, command: &Command, end: ScoreEnd, name: &str) -> ReplyResult {
    for key in command.words().take(command.len() - 1).skip(1) {
        if cx.collection::<SortedSetValue>(key)?.is_none() {
            continue;
        }
        let popped = pop_members(cx, key, end, 1).into_iter().flat_map(|(member, score)| [member, score]);
        cx.propagate_as(&[name.as_bytes(), key]);
        return Ok(Reply::Array([Reply::bulk(key)].into_iter().chain(popped).collect()));
    }
    Ok(Reply::NullArray)
}

pub(crate) fn blmove(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let moved = Command::new([&b"LMOVE"[..]].into_iter().chain(command.words().take(5).skip(1)));
    run_and_propagate_move(cx, &moved, lmove)
}

pub(crate) fn brpoplpush(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let moved = Command::new([&b"RPOPLPUSH"[..]].into_iter().chain(command.words().take(3).skip(1)));
    run_and_propagate_move(cx, &moved, rpoplpush)
}

fn run_and_propagate_move(cx: &mut KeyContext<'_>, command: &Command, run: DataHandler) -> ReplyResult {
    let reply = run(cx, command)?;
    if reply != Reply::Null {
        cx.propagate_as(&command.words().collect::<Vec<_>>());
    }
    Ok(reply)
}
