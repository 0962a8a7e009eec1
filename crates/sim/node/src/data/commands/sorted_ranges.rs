//! Range commands on sorted sets: by rank, by score, or lexicographically.

use std::ops::Range;

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use super::lists::resolve_index_range;
use super::sorted_sets::score_reply;
use crate::data::keyspace::{Bytes, SortedSetValue};
use crate::data::limits::sorted_set_limits;
use crate::text::arguments::{ReplyResult, required_integer, syntax_error, word};
use crate::text::numbers::lenient_float;

/// The kind of range: by rank, BYSCORE or BYLEX.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Selection {
    Rank,
    Score,
    Lex,
}

/// The bounds of a range.
enum SelectedMembers<'a> {
    Ranks { first: i64, last: i64 },
    Scores { least: ScoreBound, greatest: ScoreBound },
    Bytes { least: LexBound<'a>, greatest: LexBound<'a> },
}

/// The minimum or maximum of a score range.
#[derive(Clone, Copy)]
struct ScoreBound {
    score: f64,
    /// Whether the bound is exclusive, written as `(score`.
    is_open: bool,
}

/// The minimum or maximum of a lexicographical range.
#[derive(Clone, Copy)]
enum LexBound<'a> {
    BeforeAll,
    BehindAll,
    Included(&'a [u8]),
    Excluded(&'a [u8]),
}

impl ScoreBound {
    fn parse(word: &[u8]) -> Result<ScoreBound, Reply> {
        let (is_open, digits) = match word.strip_prefix(b"(") {
            Some(digits) => (true, digits),
            None => (false, word),
        };
        // Redis parses up to the first NUL byte, and reads an empty string as 0.
        let digits = digits.split(|byte| *byte == 0).next().unwrap_or_default();
        let score = if digits.is_empty() { Some(0.0) } else { lenient_float(digits) };
        let score = score.ok_or_else(|| Reply::err("min or max is not a float"))?;
        Ok(ScoreBound { score, is_open })
    }
}

impl<'a> LexBound<'a> {
    fn parse(word: &'a [u8]) -> Result<LexBound<'a>, Reply> {
        match word {
            b"-" => Ok(LexBound::BeforeAll),
            b"+" => Ok(LexBound::BehindAll),
            [b'[', bytes @ ..] => Ok(LexBound::Included(bytes)),
            [b'(', bytes @ ..] => Ok(LexBound::Excluded(bytes)),
            _ => Err(Reply::err("min or max not valid string range item")),
        }
    }

    /// Whether a member sorts before the cut that this bound makes. `begins` is true for the minimum of a range, false
    /// for its maximum.
    fn is_after(self, member: &[u8], begins: bool) -> bool {
        match self {
            LexBound::BeforeAll => false,
            LexBound::BehindAll => true,
            LexBound::Included(bytes) => member < bytes || member == bytes && !begins,
            LexBound::Excluded(bytes) => member < bytes || member == bytes && begins,
        }
    }
}

impl<'a> SelectedMembers<'a> {
    fn parse(
        selection: Selection,
        command: &'a Command,
        least: usize,
        greatest: usize,
    ) -> Result<SelectedMembers<'a>, Reply> {
        let least_word = word(command, least);
        let greatest_word = word(command, greatest);
        Ok(match selection {
            Selection::Rank => SelectedMembers::Ranks {
                first: required_integer(command, least)?,
                last: required_integer(command, greatest)?,
            },
            Selection::Score => SelectedMembers::Scores {
                least: ScoreBound::parse(least_word)?,
                greatest: ScoreBound::parse(greatest_word)?,
            },
            Selection::Lex => SelectedMembers::Bytes {
                least: LexBound::parse(least_word)?,
                greatest: LexBound::parse(greatest_word)?,
            },
        })
    }

    /// The ranks of the selected members.
    fn ranks(&self, set: &SortedSetValue) -> Range<usize> {
        let (start, end) = match self {
            SelectedMembers::Ranks { first, last } => return resolve_index_range(*first, *last, set.len()),
            SelectedMembers::Scores { least, greatest } => (
                set.count_before(|score, _| score < least.score || least.is_open && score == least.score),
                set.count_before(|score, _| {
                    score < greatest.score || !greatest.is_open && score == greatest.score
                }),
            ),
            SelectedMembers::Bytes { least, greatest } => (
                set.count_before(|_, member| least.is_after(member, true)),
                set.count_before(|_, member| greatest.is_after(member, false)),
            ),
        };
        start..end.max(start)
    }
}

/// The parsed arguments of ZRANGE and related commands.
struct RangeQuery<'a> {
    members: SelectedMembers<'a>,
    is_reversed: bool,
    offset: i64,
    /// The count of LIMIT; negative means no limit.
    limit: i64,
    with_scores: bool,
}

impl<'a> RangeQuery<'a> {
    /// Parses the bounds at `index` and the options after them. A `selection` or `direction` that the command's name
    /// implies may not be given as an option.
    fn parse(
        command: &'a Command,
        index: usize,
        selection: Option<Selection>,
        direction: Option<bool>,
    ) -> Result<RangeQuery<'a>, Reply> {
        let mut by = selection;
        let mut is_reversed = direction;
        let mut offset = 0;
        let mut limit = -1;
        let mut with_scores = false;
        let mut at = index + 2;
        while at < command.len() {
            if index == 2 && command.is(at, "withscores") {
                with_scores = true;
            } else if command.is(at, "limit") && at + 2 < command.len() {
                (offset, limit) = (required_integer(command, at + 1)?, required_integer(command, at + 2)?);
                at += 2;
            } else if is_reversed.is_none() && command.is(at, "rev") {
                is_reversed = Some(true);
            } else if by.is_none() && command.is(at, "bylex") {
                by = Some(Selection::Lex);
            } else if by.is_none() && command.is(at, "byscore") {
                by = Some(Selection::Score);
            } else {
                return Err(syntax_error());
            }
            at += 1;
        }
        let by = by.unwrap_or(Selection::Rank);
        let is_reversed = is_reversed.unwrap_or(false);
        if limit != -1 && by == Selection::Rank {
            return Err(Reply::err(
                "syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
            ));
        }
        if with_scores && by == Selection::Lex {
            return Err(Reply::err("syntax error, WITHSCORES not supported in combination with BYLEX"));
        }
        let swapped = is_reversed && by != Selection::Rank;
        let (least, greatest) = if swapped { (index + 1, index) } else { (index, index + 1) };
        let members = SelectedMembers::parse(by, command, least, greatest)?;
        Ok(RangeQuery { members, is_reversed, offset, limit, with_scores })
    }

    /// The selected members with their scores, in reply order.
    fn run(&self, set: &SortedSetValue) -> Vec<(Bytes, f64)> {
        let mut ranks = self.members.ranks(set);
        if self.is_reversed && matches!(self.members, SelectedMembers::Ranks { .. }) {
            ranks = set.len() - ranks.end..set.len() - ranks.start;
        }
        // A negative offset skips all members.
        let offset = usize::try_from(self.offset).map_or(ranks.len(), |offset| offset.min(ranks.len()));
        let most = usize::try_from(self.limit).unwrap_or(usize::MAX).min(ranks.len() - offset);
        let ranks = if self.is_reversed {
            ranks.end - offset - most..ranks.end - offset
        } else {
            ranks.start + offset..ranks.start + offset + most
        };
        let mut members: Vec<(Bytes, f64)> =
            set.range(ranks).map(|(member, score)| (member.clone(), score)).collect();
        if self.is_reversed {
            members.reverse();
        }
        members
    }
}

pub(crate) fn zrange(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    range_reply(cx, command, None, None)
}

pub(crate) fn zrevrange(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    range_reply(cx, command, Some(Selection::Rank), Some(true))
}

pub(crate) fn zrangebyscore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    range_reply(cx, command, Some(Selection::Score), Some(false))
}

pub(crate) fn zrevrangebyscore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    range_reply(cx, command, Some(Selection::Score), Some(true))
}

pub(crate) fn zrangebylex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    range_reply(cx, command, Some(Selection::Lex), Some(false))
}

pub(crate) fn zrevrangebylex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    range_reply(cx, command, Some(Selection::Lex), Some(true))
}

fn range_reply(
    cx: &mut KeyContext<'_>,
    command: &Command,
    selection: Option<Selection>,
    direction: Option<bool>,
) -> ReplyResult {
    let query = RangeQuery::parse(command, 2, selection, direction)?;
    let set = cx.collection::<SortedSetValue>(word(command, 1))?;
    let members = set.map(|set| query.run(set)).unwrap_or_default().into_iter();
    Ok(match query.with_scores {
        true => cx.pairs(members.map(|(member, score)| (Reply::bulk(member), score_reply(cx, score)))),
        false => Reply::Array(members.map(|(member, _)| Reply::bulk(member)).collect()),
    })
}

pub(crate) fn zrangestore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let query = RangeQuery::parse(command, 3, None, None)?;
    cx.begin_reading_sources();
    let set = cx.collection::<SortedSetValue>(word(command, 2))?;
    let members = set.map(|set| query.run(set)).unwrap_or_default();
    let len = members.len();
    let limits = sorted_set_limits(cx.settings);
    let mut result = SortedSetValue::default();
    members.iter().for_each(|(member, score)| _ = result.set(member, *score, limits));
    cx.store_result(word(command, 1), result);
    Ok(Reply::Integer(len as i64))
}

pub(crate) fn zcount(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    count_range(cx, command, Selection::Score)
}

pub(crate) fn zlexcount(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    count_range(cx, command, Selection::Lex)
}

fn count_range(cx: &mut KeyContext<'_>, command: &Command, selection: Selection) -> ReplyResult {
    let members = SelectedMembers::parse(selection, command, 2, 3)?;
    let set = cx.collection::<SortedSetValue>(word(command, 1))?;
    Ok(Reply::Integer(set.map_or(0, |set| members.ranks(set).len() as i64)))
}

pub(crate) fn zremrangebyrank(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    remove_range(cx, command, Selection::Rank)
}

pub(crate) fn zremrangebyscore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    remove_range(cx, command, Selection::Score)
}

pub(crate) fn zremrangebylex(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    remove_range(cx, command, Selection::Lex)
}

fn remove_range(cx: &mut KeyContext<'_>, command: &Command, selection: Selection) -> ReplyResult {
    let members = SelectedMembers::parse(selection, command, 2, 3)?;
    let key = word(command, 1);
    let Some(set) = cx.collection::<SortedSetValue>(key)? else { return Ok(Reply::Integer(0)) };
    let removed: Vec<Bytes> = set.range(members.ranks(set)).map(|(member, _)| member.clone()).collect();
    cx.edit(key, |set: &mut SortedSetValue| {
        removed.iter().for_each(|member| _ = set.remove(member));
        removed.len()
    });
    Ok(Reply::Integer(removed.len() as i64))
}
