//! Intersection, union and difference of sets: SINTER, SUNION, SDIFF and their STORE forms.

use rcsim_protocol::{Command, Reply, SharedSort};

use super::KeyContext;
use super::counted_keys::{counted_keys, parse_limit};
use crate::data::keyspace::{Bytes, Collection, SetLimits, SetValue};
use crate::data::limits::set_limits;
use crate::text::arguments::{ReplyResult, syntax_error, word};

/// The set operation to compute.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Combination {
    Intersection,
    Union,
    Difference,
}

pub(crate) fn sinter(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    combination_reply(cx, command, Combination::Intersection)
}

pub(crate) fn sunion(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    combination_reply(cx, command, Combination::Union)
}

pub(crate) fn sdiff(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    combination_reply(cx, command, Combination::Difference)
}

pub(crate) fn sinterstore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    store_combined(cx, command, Combination::Intersection)
}

pub(crate) fn sunionstore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    store_combined(cx, command, Combination::Union)
}

pub(crate) fn sdiffstore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    store_combined(cx, command, Combination::Difference)
}

fn combination_reply(cx: &mut KeyContext<'_>, command: &Command, how: Combination) -> ReplyResult {
    let result = combine_keys(cx, command.words().skip(1), how, 0)?;
    Ok(Reply::Set(result.iter().map(Reply::bulk).collect()))
}

fn store_combined(cx: &mut KeyContext<'_>, command: &Command, how: Combination) -> ReplyResult {
    cx.begin_reading_sources();
    let result = combine_keys(cx, command.words().skip(2), how, 0)?;
    let len = result.len();
    cx.store_result(word(command, 1), result);
    Ok(Reply::Integer(len as i64))
}

/// `SINTERCARD numkeys key... [LIMIT n]`
pub(crate) fn sintercard(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let (keys, options) = counted_keys(command, 1)?;
    let mut most = 0;
    for index in (options..command.len()).step_by(2) {
        if !command.is(index, "limit") || index + 1 == command.len() {
            return Err(syntax_error());
        }
        most = parse_limit(command, index + 1)?;
    }
    let result = combine_keys(cx, keys.into_iter(), Combination::Intersection, most)?;
    let len = result.len();
    Ok(Reply::Integer(len as i64))
}

/// An intersection ends at `most` members, unless that is 0.
fn combine_keys<'a>(
    cx: &mut KeyContext<'_>,
    keys: impl Iterator<Item = &'a [u8]>,
    how: Combination,
    most: usize,
) -> Result<SetValue, Reply> {
    let mut sets = Vec::new();
    for key in keys {
        // Check the type of every key, and delete expired keys, before computing anything.
        sets.push(cx.collection::<SetValue>(key)?.is_some().then_some(key));
    }
    let limits = set_limits(cx.settings, cx.behaviour);
    let find = |key: &Option<&[u8]>| cx.keyspace.get((*key)?).map(|entry| &entry.value);
    let sets: Vec<Option<&SetValue>> = sets.iter().map(|key| find(key).and_then(Collection::of)).collect();
    Ok(combine(&sets, how, most, limits))
}

fn combine(sets: &[Option<&SetValue>], how: Combination, most: usize, limits: SetLimits) -> SetValue {
    let mut result = SetValue::default();
    let mut add = |member: &[u8]| {
        if result.is_empty() {
            result = SetValue::for_members(member, 1, limits);
        }
        result.add(member, limits);
    };
    match how {
        Combination::Union => sets.iter().flatten().flat_map(|set| set.iter()).for_each(|member| add(member)),
        Combination::Difference => {
            let (first, others) = sets.split_first().expect("there is at least one key");
            let is_elsewhere = |member: &[u8]| others.iter().flatten().any(|set| set.contains(member));
            let members = first.iter().flat_map(|set| set.iter());
            members.filter(|member| !is_elsewhere(member)).for_each(|member| add(member));
        }
        Combination::Intersection => {
            let sets: Option<Vec<&SetValue>> = sets.iter().copied().collect();
            let mut sets = sets.unwrap_or_default();
            sets.shared_sort_by_key(|set| set.len());
            let Some((smallest, others)) = sets.split_first() else { return result };
            let is_everywhere = |member: &&Bytes| others.iter().all(|set| set.contains(member));
            let most = if most == 0 { usize::MAX } else { most };
            smallest.iter().filter(is_everywhere).take(most).for_each(|member| add(member));
        }
    }
    result
}
