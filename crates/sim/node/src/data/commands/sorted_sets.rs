//! Commands on the members of one sorted set.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::random_elements::choose;
use crate::data::keyspace::SortedSetValue;
use crate::data::limits::sorted_set_limits;
use crate::text::arguments::{ReplyResult, count, syntax_error, word, wrong_arity};
use crate::text::numbers::{float, float_text};

/// The options of ZADD.
#[derive(Clone, Copy, Default)]
struct AddOptions {
    only_new: bool,
    only_old: bool,
    greater: bool,
    less: bool,
    tells_changes: bool,
    increments: bool,
}

impl AddOptions {
    /// Parses the options of ZADD; also returns the index of the first score.
    fn parse(command: &Command, increments: bool) -> Result<(AddOptions, usize), Reply> {
        let mut read = AddOptions { increments, ..AddOptions::default() };
        let mut index = 2;
        while index < command.len() {
            let flags = [
                ("nx", &mut read.only_new),
                ("xx", &mut read.only_old),
                ("gt", &mut read.greater),
                ("lt", &mut read.less),
                ("ch", &mut read.tells_changes),
                ("incr", &mut read.increments),
            ];
            let Some((_, flag)) = flags.into_iter().find(|(name, _)| command.is(index, name)) else { break };
            *flag = true;
            index += 1;
        }
        let words = command.len() - index;
        if words == 0 || words % 2 == 1 {
            return Err(syntax_error());
        }
        if read.only_new && read.only_old {
            return Err(Reply::err("XX and NX options at the same time are not compatible"));
        }
        if read.greater && (read.only_new || read.less) || read.less && read.only_new {
            return Err(Reply::err("GT, LT, and/or NX options at the same time are not compatible"));
        }
        if read.increments && words > 2 {
            return Err(Reply::err("INCR option supports a single increment-element pair"));
        }
        Ok((read, index))
    }

    /// The member's score after ZADD; `None` if an option such as NX or GT prevents the update.
    fn new_score(self, old: Option<f64>, score: f64) -> Result<Option<f64>, Reply> {
        let Some(old) = old else { return Ok(if self.only_old { None } else { Some(score) }) };
        if self.only_new {
            return Ok(None);
        }
        let score = if self.increments { old + score } else { score };
        if score.is_nan() {
            return Err(Reply::err("resulting score is not a number (NaN)"));
        }
        let is_kept = self.greater && score <= old || self.less && score >= old;
        Ok((!is_kept).then_some(score))
    }
}

pub(in crate::data) fn score_reply(cx: &KeyContext<'_>, score: f64) -> Reply {
    Reply::Double(float_text(score, cx.behaviour.version).into())
}

pub(crate) fn zadd(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    add_scores(cx, command, false)
}

pub(crate) fn zincrby(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    add_scores(cx, command, true)
}

fn add_scores(cx: &mut KeyContext<'_>, command: &Command, increments: bool) -> ReplyResult {
    let (options, first) = AddOptions::parse(command, increments)?;
    let mut pairs = Vec::new();
    for index in (first..command.len()).step_by(2) {
        let score = float(word(command, index)).ok_or_else(|| Reply::err("value is not a valid float"))?;
        pairs.push((score, word(command, index + 1)));
    }
    let key = word(command, 1);
    let limits = sorted_set_limits(cx.settings);
    let exists = cx.collection::<SortedSetValue>(key)?.is_some();
    if !exists && options.only_old {
        return Ok(if options.increments { Reply::Null } else { Reply::Integer(0) });
    }
    let mut added = 0;
    let mut updated = 0;
    let mut last = Ok(None);
    cx.edit(key, |set: &mut SortedSetValue| {
        if !exists {
            *set = SortedSetValue::for_member(pairs[0].1, limits);
        }
        for (score, member) in pairs {
            let old = set.score(member);
            last = options.new_score(old, score);
            let Ok(Some(score)) = last else { continue };
            if old != Some(score) {
                set.set(member, score, limits);
                added += usize::from(old.is_none());
                updated += usize::from(old.is_some());
            }
        }
        added + updated
    });
    let last = last?;
    Ok(match options {
        AddOptions { increments: true, .. } => last.map_or(Reply::Null, |score| score_reply(cx, score)),
        AddOptions { tells_changes: true, .. } => Reply::Integer((added + updated) as i64),
        _ => Reply::Integer(added as i64),
    })
}

pub(crate) fn zrem(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let key = word(command, 1);
    if cx.collection::<SortedSetValue>(key)?.is_none() {
        return Ok(Reply::Integer(0));
    }
    let removed = cx.edit(key, |set: &mut SortedSetValue| {
        command.words().skip(2).filter(|member| set.remove(member).is_some()).count()
    });
    Ok(Reply::Integer(removed as i64))
}

pub(crate) fn zcard(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let set = cx.collection::<SortedSetValue>(word(command, 1))?;
    Ok(Reply::Integer(set.map_or(0, |set| set.len() as i64)))
}

pub(crate) fn zscore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let set = cx.collection::<SortedSetValue>(word(command, 1))?;
    let score = set.and_then(|set| set.score(word(command, 2)));
    Ok(score.map_or(Reply::Null, |score| score_reply(cx, score)))
}

pub(crate) fn zmscore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let set = cx.collection::<SortedSetValue>(word(command, 1))?;
    let scores: Vec<Option<f64>> =
        command.words().skip(2).map(|member| set.and_then(|set| set.score(member))).collect();
    let reply = |score: Option<f64>| score.map_or(Reply::Null, |score| score_reply(cx, score));
    Ok(Reply::Array(scores.into_iter().map(reply).collect()))
}

pub(crate) fn zrank(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    find_rank(cx, command, false)
}

pub(crate) fn zrevrank(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    find_rank(cx, command, true)
}

/// `ZRANK key member [WITHSCORE]`, or ZREVRANK. The arity of Redis 7.0 rules out the option (DV-92).
fn find_rank(cx: &mut KeyContext<'_>, command: &Command, is_reversed: bool) -> ReplyResult {
    let with_score = match command.len() {
        3 => false,
        4 if command.is(3, "withscore") => true,
        4 => return Err(syntax_error()),
        _ => return Err(wrong_arity(if is_reversed { "zrevrank" } else { "zrank" })),
    };
    let set = cx.collection::<SortedSetValue>(word(command, 1))?;
    let member = word(command, 2);
    let Some((len, rank, score)) =
        set.and_then(|set| Some((set.len(), set.rank(member)?, set.score(member)?)))
    else {
        return Ok(if with_score { Reply::NullArray } else { Reply::Null });
    };
    let rank = Reply::Integer(if is_reversed { len - 1 - rank } else { rank } as i64);
    Ok(if with_score { Reply::Array(vec![rank, score_reply(cx, score)]) } else { rank })
}

pub(crate) fn zrandmember(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let Some(choice) = choose::<SortedSetValue>(cx, command, "withscores", SortedSetValue::len)? else {
        return Ok(Reply::Null);
    };
    let set = cx.collection::<SortedSetValue>(word(command, 1))?;
    let members = set.into_iter().flat_map(|set| choice.places.iter().filter_map(|place| set.nth(*place)));
    let chosen: Vec<(Reply, f64)> = members.map(|(member, score)| (Reply::bulk(member), score)).collect();
    let chosen = chosen.into_iter().map(|(member, score)| (member, score_reply(cx, score))).collect();
    Ok(choice.reply(cx, chosen))
}

pub(crate) fn zpopmin(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_scores(cx, command, ScoreEnd::Least)
}

pub(crate) fn zpopmax(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    pop_scores(cx, command, ScoreEnd::Greatest)
}

fn pop_scores(cx: &mut KeyContext<'_>, command: &Command, end: ScoreEnd) -> ReplyResult {
    if command.len() > 3 {
        return Err(syntax_error());
    }
    let key = word(command, 1);
    let wanted = count(command, 2)?;
    let exists = cx.collection::<SortedSetValue>(key)?.is_some();
    let popped = if exists { pop_members(cx, key, end, wanted.unwrap_or(1)) } else { Vec::new() };
    let is_nested = wanted.is_some();
    Ok(match is_nested {
        true => cx.pairs(popped.into_iter()),
        false => Reply::Array(popped.into_iter().flat_map(|(member, score)| [member, score]).collect()),
    })
}

/// Pops up to `most` members from one end of an existing sorted set.
pub(super) fn pop_members(
    cx: &mut KeyContext<'_>,
    key: &[u8],
    end: ScoreEnd,
    most: usize,
) -> Vec<(Reply, Reply)> {
    let mut popped = Vec::new();
    cx.edit(key, |set: &mut SortedSetValue| {
        let most = most.min(set.len());
        let ranks = match end {
            ScoreEnd::Least => 0..most,
            ScoreEnd::Greatest => set.len() - most..set.len(),
        };
        popped.extend(set.range(ranks).map(|(member, score)| (member.clone(), score)));
        popped.iter().for_each(|(member, _)| _ = set.remove(member));
        popped.len()
    });
    if end == ScoreEnd::Greatest {
        popped.reverse();
    }
    popped.into_iter().map(|(member, score)| (Reply::bulk(member), score_reply(cx, score))).collect()
}

/// The end of a sorted set to pop from: lowest or highest score.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ScoreEnd {
    Least,
    Greatest,
}
