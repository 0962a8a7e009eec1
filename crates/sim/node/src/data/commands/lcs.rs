//! LCS: the longest common subsequence of two strings.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use crate::text::arguments::{ReplyResult, required_integer, syntax_error, word};

/// The largest product of the two string lengths that LCS accepts.
const MOST_PAIRS: usize = 256 << 20;

/// A run of bytes that both strings share: its offset in each string, and its length.
struct Match {
    first: usize,
    second: usize,
    len: usize,
}

/// `LCS key key [LEN] [IDX] [MINMATCHLEN n] [WITHMATCHLEN]`
pub(crate) fn lcs(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let text = |cx: &mut KeyContext<'_>, index| {
        let entry = cx.string_at(word(command, index));
        entry
            .map(Option::unwrap_or_default)
            .map_err(|_| Reply::err("The specified keys must contain string values"))
    };
    // Both keys are looked up before either is refused, so a missing key always counts as a miss.
    let one = text(cx, 1);
    let other = text(cx, 2);
    let one = one?;
    let other = other?;
    let mut tells_len = false;
    let mut tells_places = false;
    let mut least = 0;
    let mut with_len = false;
    let mut index = 3;
    while index < command.len() {
        match () {
            () if command.is(index, "len") => tells_len = true,
            () if command.is(index, "idx") => tells_places = true,
            () if command.is(index, "withmatchlen") => with_len = true,
            () if command.is(index, "minmatchlen") && index + 1 < command.len() => {
                index += 1;
                least = required_integer(command, index)?.max(0) as usize;
            }
            () => return Err(syntax_error()),
        }
        index += 1;
    }
    if tells_len && tells_places {
        return Err(Reply::err("If you want both the length and indexes, please just use IDX."));
    }
    if (one.len() + 1).saturating_mul(other.len() + 1) > MOST_PAIRS {
        return Err(Reply::err("Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len"));
    }
    let matches = find_matching_runs(&one, &other);
    let len: usize = matches.iter().map(|part| part.len).sum();
    if tells_len {
        return Ok(Reply::Integer(len as i64));
    }
    if !tells_places {
        let parts = matches.iter().rev().flat_map(|part| &one[part.first..part.first + part.len]);
        return Ok(Reply::Bulk(parts.copied().collect()));
    }
    let place = |first: usize, len: usize| {
        Reply::Array(vec![Reply::Integer(first as i64), Reply::Integer((first + len) as i64 - 1)])
    };
    let shown = matches.iter().filter(|part| part.len >= least).map(|part| {
        let mut told = vec![place(part.first, part.len), place(part.second, part.len)];
        told.extend(with_len.then_some(Reply::Integer(part.len as i64)));
        Reply::Array(told)
    });
    Ok(Reply::Map(vec![
        (Reply::bulk("matches"), Reply::Array(shown.collect())),
        (Reply::bulk("len"), Reply::Integer(len as i64)),
    ]))
}

/// The matching runs of the longest common subsequence, from last to first.
fn find_matching_runs(one: &[u8], other: &[u8]) -> Vec<Match> {
    let width = other.len() + 1;
    // The dynamic-programming table: the LCS length for each pair of prefixes.
    let mut longest = vec![0_u32; (one.len() + 1) * width];
    for (row, a) in one.iter().enumerate() {
        for (column, b) in other.iter().enumerate() {
            let at = (row + 1) * width + column + 1;
            longest[at] = match a == b {
                true => longest[at - width - 1] + 1,
                false => longest[at - width].max(longest[at - 1]),
            };
        }
    }
    let mut row = one.len();
    let mut column = other.len();
    let mut found = Vec::<Match>::new();
    while row > 0 && column > 0 {
        let at = row * width + column;
        if one[row - 1] == other[column - 1] {
            (row, column) = (row - 1, column - 1);
            match found.last_mut().filter(|part| part.first == row + 1 && part.second == column + 1) {
                Some(part) => (part.first, part.second, part.len) = (row, column, part.len + 1),
                None => found.push(Match { first: row, second: column, len: 1 }),
            }
        } else if longest[at - width] > longest[at - 1] {
            row -= 1;
        } else {
            column -= 1;
        }
    }
    found
}
