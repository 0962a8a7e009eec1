//! ZINTER, ZUNION, ZDIFF and their STORE forms. Plain sets may be inputs too; their members have the score 1.

use rcsim_protocol::{Command, Reply, SharedSort};

use super::KeyContext;
use super::counted_keys::parse_limit;
use super::set_algebra::Combination;
use super::sorted_sets::score_reply;
use crate::data::keyspace::{Bytes, Collection, PackLimits, SetValue, SortedSetValue, Value};
use crate::data::limits::sorted_set_limits;
use crate::text::arguments::{ReplyResult, required_integer, syntax_error, word, wrong_type};
use crate::text::numbers::float;

/// Limits that keep an intermediate result packed at any size.
const ANY_SIZE: PackLimits = PackLimits { entries: usize::MAX, value: usize::MAX };

/// The AGGREGATE option: how the scores of a member in several sets are combined.
#[derive(Clone, Copy)]
enum Aggregate {
    Sum,
    Least,
    Greatest,
}

impl Aggregate {
    fn of(self, one: f64, other: f64) -> f64 {
        match self {
            Aggregate::Sum => nan_to_zero(one + other),
            Aggregate::Least => one.min(other),
            Aggregate::Greatest => one.max(other),
        }
    }
}

/// Maps NaN, such as the sum of both infinities, to 0.
fn nan_to_zero(score: f64) -> f64 {
    if score.is_nan() { 0.0 } else { score }
}

/// An input set with its weight.
#[derive(Clone, Copy)]
enum WeightedSet<'a> {
    Plain(&'a SetValue, f64),
    Sorted(&'a SortedSetValue, f64),
}

impl<'a> WeightedSet<'a> {
    fn len(self) -> usize {
        match self {
            WeightedSet::Plain(set, _) => set.len(),
            WeightedSet::Sorted(set, _) => set.len(),
        }
    }

    fn score(self, member: &[u8]) -> Option<f64> {
        match self {
            WeightedSet::Plain(set, weight) => set.contains(member).then_some(weight),
            WeightedSet::Sorted(set, weight) => set.score(member).map(|score| nan_to_zero(score * weight)),
        }
    }

    fn members(self) -> Box<dyn Iterator<Item = (Bytes, f64)> + 'a> {
        match self {
            WeightedSet::Plain(set, weight) => {
                Box::new(set.iter().map(move |member| (member.clone(), weight)))
            }
            WeightedSet::Sorted(set, weight) => {
                Box::new(set.iter().map(move |(member, score)| (member.clone(), nan_to_zero(score * weight))))
            }
        }
    }
}

/// The parsed arguments `numkeys key… [WEIGHTS w…] [AGGREGATE how] [WITHSCORES | LIMIT n]`.
struct CombinationQuery<'a> {
    keys: Vec<&'a [u8]>,
    weights: Vec<f64>,
    aggregate: Aggregate,
    with_scores: bool,
    most: usize,
}

impl<'a> CombinationQuery<'a> {
    /// Parses the arguments; `numkeys` is at `index`.
    fn parse(
        command: &'a Command,
        index: usize,
        how: Combination,
        counts: bool,
    ) -> Result<CombinationQuery<'a>, Reply> {
        let count = required_integer(command, index)?;
        if count < 1 {
            let name = String::from_utf8_lossy(command.name()).to_ascii_lowercase();
            return Err(Reply::err(format_args!("at least 1 input key is needed for '{name}' command")));
        }
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        if count > command.len() - index - 1 {
            return Err(syntax_error());
        }
        let keys = (index + 1..=index + count).map(|at| word(command, at)).collect();
        let mut query = CombinationQuery {
            keys,
            weights: vec![1.0; count],
            aggregate: Aggregate::Sum,
            with_scores: false,
            most: 0,
        };
        let mut at = index + 1 + count;
        let has_scores = how != Combination::Difference && !counts;
        while at < command.len() {
            let behind = command.len() - at - 1;
            if has_scores && command.is(at, "weights") && behind >= count {
                for (place, weight) in query.weights.iter_mut().enumerate() {
                    let read = float(word(command, at + 1 + place));
                    *weight = read.ok_or_else(|| Reply::err("weight value is not a float"))?;
                }
                at += count;
            } else if has_scores && command.is(at, "aggregate") && behind >= 1 {
                at += 1;
                query.aggregate = match () {
                    () if command.is(at, "sum") => Aggregate::Sum,
                    () if command.is(at, "min") => Aggregate::Least,
                    () if command.is(at, "max") => Aggregate::Greatest,
                    () => return Err(syntax_error()),
                };
            } else if index == 1 && !counts && command.is(at, "withscores") {
                query.with_scores = true;
            } else if counts && command.is(at, "limit") && behind >= 1 {
                at += 1;
                query.most = parse_limit(command, at)?;
            } else {
                return Err(syntax_error());
            }
            at += 1;
        }
        Ok(query)
    }
}

pub(crate) fn zinter(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    combined_scores_reply(cx, command, Combination::Intersection)
}

pub(crate) fn zunion(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    combined_scores_reply(cx, command, Combination::Union)
}

pub(crate) fn zdiff(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    combined_scores_reply(cx, command, Combination::Difference)
}

pub(crate) fn zinterstore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    store_combined_scores(cx, command, Combination::Intersection)
}

pub(crate) fn zunionstore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    store_combined_scores(cx, command, Combination::Union)
}

pub(crate) fn zdiffstore(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    store_combined_scores(cx, command, Combination::Difference)
}

fn combined_scores_reply(cx: &mut KeyContext<'_>, command: &Command, how: Combination) -> ReplyResult {
    let query = CombinationQuery::parse(command, 1, how, false)?;
    let result = combine_scores(cx, &query, how)?;
    let members = result.iter();
    Ok(match query.with_scores {
        true => cx.pairs(members.map(|(member, score)| (Reply::bulk(member), score_reply(cx, score)))),
        false => Reply::Array(members.map(|(member, _)| Reply::bulk(member)).collect()),
    })
}

fn store_combined_scores(cx: &mut KeyContext<'_>, command: &Command, how: Combination) -> ReplyResult {
    let query = CombinationQuery::parse(command, 2, how, false)?;
    cx.begin_reading_sources();
    let mut result = combine_scores(cx, &query, how)?;
    result.pack(sorted_set_limits(cx.settings));
    let len = result.len();
    cx.store_result(word(command, 1), result);
    Ok(Reply::Integer(len as i64))
}

pub(crate) fn zintercard(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let query = CombinationQuery::parse(command, 1, Combination::Intersection, true)?;
    let len = combine_scores(cx, &query, Combination::Intersection)?.len();
    Ok(Reply::Integer(len as i64))
}

fn combine_scores(
    cx: &mut KeyContext<'_>,
    query: &CombinationQuery<'_>,
    how: Combination,
) -> Result<SortedSetValue, Reply> {
    for key in &query.keys {
        let value = cx.look_up(key).map(|entry| &entry.value);
        if !matches!(value, None | Some(Value::Set(_) | Value::SortedSet(_))) {
            return Err(wrong_type());
        }
    }
    let source = |(key, weight): (&&[u8], &f64)| {
        // A replica, a paused master and a master in import mode keep an expired key after its lookup.
        let value = &cx.live_entry(key)?.value;
        let plain = SetValue::of(value).map(|set| WeightedSet::Plain(set, *weight));
        plain.or_else(|| Some(WeightedSet::Sorted(SortedSetValue::of(value)?, *weight)))
    };
    let sources: Vec<Option<WeightedSet<'_>>> = query.keys.iter().zip(&query.weights).map(source).collect();
    Ok(combine(&sources, how, query.aggregate, query.most))
}

/// An intersection ends at `most` members, unless that is 0.
fn combine(
    sources: &[Option<WeightedSet<'_>>],
    how: Combination,
    aggregate: Aggregate,
    most: usize,
) -> SortedSetValue {
    let mut result = SortedSetValue::default();
    if how == Combination::Difference {
        let (first, others) = sources.split_first().expect("there is at least one key");
        let is_elsewhere = |member: &[u8]| others.iter().flatten().any(|set| set.score(member).is_some());
        for (member, score) in first.iter().flat_map(|set| set.members()) {
            if !is_elsewhere(&member) {
                result.set(&member, score, ANY_SIZE);
            }
        }
        return result;
    }
    let is_complete = sources.iter().all(Option::is_some);
    let mut sources: Vec<WeightedSet<'_>> = sources.iter().flatten().copied().collect();
    // Floating-point sums depend on the order, so add the smallest set first, as Redis does.
    sources.shared_sort_by_key(|source| source.len());
    if how == Combination::Union {
        for (member, score) in sources.iter().flat_map(|set| set.members()) {
            let score = result.score(&member).map_or(score, |before| aggregate.of(before, score));
            result.set(&member, score, ANY_SIZE);
        }
    } else if let Some((smallest, others)) = sources.split_first()
        && is_complete
    {
        for (member, score) in smallest.members() {
            let join = |sum: f64, set: &WeightedSet<'_>| Some(aggregate.of(sum, set.score(&member)?));
            if let Some(score) = others.iter().try_fold(score, join) {
                result.set(&member, score, ANY_SIZE);
                if result.len() == most {
                    break;
                }
            }
        }
    }
    result
}
