//! Commands on one set, and SMOVE. SPOP is propagated as SREM, or as DEL if it emptied the set (RP-3).

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::expiry::server_delete_command;
use super::random_elements::choose;
use crate::data::keyspace::{Bytes, SetValue, sample_distinct_indexes};
use crate::data::limits::set_limits;
use crate::text::arguments::{ReplyResult, count, syntax_error, word};

/// The maximum number of members per propagated SREM.
const REMOVED_AT_ONCE: usize = 1024;

pub(crate) fn sadd(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    let limits = set_limits(cx.settings, cx.behaviour);
    cx.collection::<SetValue>(key)?;
    let added = cx.edit(key, |set: &mut SetValue| {
        if set.is_empty() {
            *set = SetValue::for_members(word(command, 2), command.len() - 2, limits);
        }
        command.words().skip(2).filter(|member| set.add(member, limits)).count()
    });
    Ok(Reply::Integer(added as i64))
}

pub(crate) fn srem(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    if cx.collection::<SetValue>(key)?.is_none() {
        return Ok(Reply::Integer(0));
    }
    let removed = cx
        .edit(key, |set: &mut SetValue| command.words().skip(2).filter(|member| set.remove(member)).count());
    Ok(Reply::Integer(removed as i64))
}

/// Moves a member from the first set to the second, which may be the same.
pub(crate) fn smove(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let source = word(command, 1);
    let destination = word(command, 2);
    let member = word(command, 3);
    let limits = set_limits(cx.settings, cx.behaviour);
    let has_source = cx.look_up(source).is_some();
    cx.drop_if_expired(destination);
    if !has_source {
        return Ok(Reply::Integer(0));
    }
    let is_member = cx.collection::<SetValue>(source)?.is_some_and(|set| set.contains(member));
    cx.collection::<SetValue>(destination)?;
    if !is_member || source == destination {
        return Ok(Reply::Integer(is_member.into()));
    }
    cx.edit(source, |set: &mut SetValue| usize::from(set.remove(member)));
    cx.edit(destination, |set: &mut SetValue| {
        if set.is_empty() {
            *set = SetValue::for_members(member, 1, limits);
        }
        usize::from(set.add(member, limits))
    });
    Ok(Reply::Integer(1))
}

pub(crate) fn scard(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let set = cx.collection::<SetValue>(word(command, 1))?;
    Ok(Reply::Integer(set.map_or(0, |set| set.len() as i64)))
}

pub(crate) fn sismember(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let set = cx.collection::<SetValue>(word(command, 1))?;
    Ok(Reply::Integer(set.is_some_and(|set| set.contains(word(command, 2))).into()))
}

pub(crate) fn smismember(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let set = cx.collection::<SetValue>(word(command, 1))?;
    let is_member = |member| Reply::Integer(set.is_some_and(|set| set.contains(member)).into());
    Ok(Reply::Array(command.words().skip(2).map(is_member).collect()))
}

pub(crate) fn smembers(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let set = cx.collection::<SetValue>(word(command, 1))?;
    Ok(Reply::Set(set.into_iter().flat_map(SetValue::iter).map(Reply::bulk).collect()))
}

pub(crate) fn srandmember(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let Some(choice) = choose::<SetValue>(cx, command, "", SetValue::len)? else {
        return Ok(Reply::Null);
    };
    let set = cx.collection::<SetValue>(word(command, 1))?;
    let members = set.into_iter().flat_map(|set| choice.places.iter().filter_map(|place| set.nth(*place)));
    let chosen = members.map(|member| (Reply::bulk(member), Reply::Null)).collect();
    Ok(choice.reply(cx, chosen))
}

pub(crate) fn spop(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    if command.len() > 3 {
        return Err(syntax_error());
    }
    let wanted = count(command, 2)?;
    let len = cx.collection::<SetValue>(key)?.map_or(0, SetValue::len);
    let chooser = &mut cx.execution.chooser;
    let places = sample_distinct_indexes(len, wanted.unwrap_or(1).min(len), &mut |bound| {
        chooser.below(bound.into()) as u32
    });
    let set = cx.collection::<SetValue>(key)?;
    let nth = |place: usize| set.and_then(|set| set.nth(place)).cloned();
    let popped: Vec<Bytes> = places.into_iter().filter_map(nth).collect();
    if !popped.is_empty() {
        cx.edit(key, |set: &mut SetValue| popped.iter().filter(|member| set.remove(member)).count());
        propagate_pop(cx, key, &popped, wanted.is_some_and(|_| popped.len() == len));
    }
    let mut popped = popped.into_iter().map(Reply::bulk);
    Ok(match wanted {
        Some(_) => Reply::Set(popped.collect()),
        None => popped.next().unwrap_or(Reply::Null),
    })
}

fn propagate_pop(cx: &mut KeyContext<'_>, key: &[u8], popped: &[Bytes], is_all: bool) {
    if is_all {
        return cx.propagate_as(&[server_delete_command(cx.settings, cx.behaviour), key]);
    }
    let removal = |members: &[Bytes]| -> Command {
        let members = members.iter().map(AsRef::as_ref);
        Command::new([&b"SREM"[..], key].into_iter().chain(members))
    };
    cx.propagate_as_many(popped.chunks(REMOVED_AT_ONCE).map(removal).collect());
}
