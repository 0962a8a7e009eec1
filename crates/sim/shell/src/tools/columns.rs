//! Programs that work on the fields and letters of lines: `cut`, `paste`, `sort` and `tr`.

use std::cmp::Ordering;
use std::ops::RangeInclusive;

use rcsim_protocol::SharedSort;

use super::lines::only_input;
use super::lines_of;
use crate::builtins::printing::{Escapes, unescape};
use crate::interpreter::{CommandOutcome, Interpreter};
use crate::machine::Dialect;
use crate::options::Options;
use crate::pattern::leading_class;

/// The items of a list such as `1,3-5`, or of keys, at most.
const MOST_ITEMS: usize = 100;

/// The ranges of a list such as `1,3-5,7-`.
fn ranges(list: &str) -> Option<Vec<RangeInclusive<usize>>> {
    let range = |item: &str| {
        let (first, last) = item.split_once('-').unwrap_or((item, item));
        let bound = |text: &str, open| if text.is_empty() { Some(open) } else { text.parse().ok() };
        Some(bound(first, 1)?..=bound(last, usize::MAX)?)
            .filter(|it| *it.start() > 0 && !it.is_empty() && first.len() + last.len() > 0)
    };
    list.split(',').map(range).collect::<Option<Vec<_>>>().filter(|ranges| ranges.len() <= MOST_ITEMS)
}

pub(crate) fn cut(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let lists: Vec<&str> = "fcb".chars().flat_map(|letter| options.values(letter)).collect();
    let separator = options.value('d').unwrap_or("\t");
    let is_usable = lists.len() == 1
        && separator.len() == 1
        && separator != "\n"
        && (options.has('f') || !options.has('d'));
    if !is_usable {
        return Err(options.refuse(shell));
    }
    let ranges = lists.first().and_then(|list| ranges(list)).ok_or_else(|| options.refuse(shell))?;
    let is_chosen = |index: usize| ranges.iter().any(|range| range.contains(&(index + 1)));
    let (texts, is_missing) = shell.inputs("cut", &options.operands)?;
    for line in texts.iter().flat_map(|text| lines_of(text)) {
        shell.meter().spend(line.len() * ranges.len())?;
        // The versions of BusyBox disagree about these lines.
        let lacks_field = || {
            line.contains(separator) && ranges.iter().any(|it| *it.start() > line.split(separator).count())
        };
        if shell.has_busybox()
            && (options.has('s') && line.is_empty() || options.has('f') && ranges.len() > 1 && lacks_field())
        {
            return Err(shell.refuse("cut of BusyBox for a line that lacks one of the fields"));
        }
        if !options.has('f') {
            let bytes: Vec<u8> =
                line.bytes().enumerate().filter(|(index, _)| is_chosen(*index)).map(|(_, it)| it).collect();
            shell.print_line(&String::from_utf8_lossy(&bytes))?;
        } else if line.contains(separator) {
            let fields: Vec<&str> = line
                .split(separator)
                .enumerate()
                .filter(|(index, _)| is_chosen(*index))
                .map(|(_, it)| it)
                .collect();
            shell.print_line(&fields.join(separator))?;
        } else if !options.has('s') {
            shell.print_line(line)?;
        }
    }
    Ok(i32::from(is_missing))
}

/// `paste -s`, which joins lines.
pub(crate) fn paste(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let separator = options.value('d').unwrap_or("\t");
    if !options.has('s') || separator.len() != 1 || separator == "\\" {
        return Err(options.refuse(shell));
    }
    let Some(text) = only_input(shell, options)? else { return Ok(1) };
    if !(text.is_empty() && shell.has_busybox()) {
        shell.print_line(&lines_of(&text).collect::<Vec<_>>().join(separator))?;
    }
    Ok(0)
}

/// A key of `sort`: its fields, and how they are compared.
struct SortKey {
    fields: RangeInclusive<usize>,
    is_numeric: bool,
    is_version: bool,
    is_reversed: bool,
    is_busybox: bool,
}

impl SortKey {
    fn parse(text: &str, options: &Options, is_busybox: bool) -> Option<SortKey> {
        let has_own = text.contains(['n', 'r', 'V']);
        let has = |letter| if has_own { text.contains(letter) } else { options.has(letter) };
        let mut bounds = text
            .splitn(2, ',')
            .map(|part| part.trim_end_matches(['n', 'r', 'V']).parse().ok().filter(|it| *it > 0));
        let fields = bounds.next()??..=bounds.next().unwrap_or(Some(usize::MAX))?;
        Some(SortKey {
            fields,
            is_numeric: has('n'),
            is_version: has('V'),
            is_reversed: has('r'),
            is_busybox,
        })
    }

    /// Without a separator, a field begins with the blanks before it.
    fn of<'l>(&self, line: &'l str, separator: Option<u8>) -> &'l str {
        let bytes = line.as_bytes();
        let is_blank = |at: usize| matches!(bytes[at], b' ' | b'\t');
        let ends_field = |at: &usize| {
            separator.map_or(*at > 0 && is_blank(*at) && !is_blank(at - 1), |it| bytes[*at] == it)
        };
        let end_of = |field: usize| (0..bytes.len()).filter(ends_field).nth(field - 1).unwrap_or(line.len());
        let start = match *self.fields.start() {
            1 => 0,
            field => line.len().min(end_of(field - 1) + usize::from(separator.is_some())),
        };
        &line[start..end_of(*self.fields.end()).max(start)]
    }

    fn compare(&self, left: &str, right: &str) -> Ordering {
        let order = match (self.is_numeric, self.is_version) {
            (true, _) => compare_numbers(left, right),
            (_, true) => version_parts(left, self.is_busybox).cmp(&version_parts(right, self.is_busybox)),
            _ => left.cmp(right),
        };
        if self.is_reversed { order.reverse() } else { order }
    }
}

/// The decimal number that a text begins with; it may be empty.
pub(super) fn leading_number(text: &str) -> &str {
    let text = text.trim_start();
    let digits_from = |start: usize| start + text[start..].bytes().take_while(u8::is_ascii_digit).count();
    let whole = digits_from(usize::from(text.starts_with('-')));
    &text[..if text[whole..].starts_with('.') { digits_from(whole + 1) } else { whole }]
}

/// Compares the numbers that two texts begin with, digit by digit.
fn compare_numbers(left: &str, right: &str) -> Ordering {
    let [(left_is_negative, left), (right_is_negative, right)] =
        [left, right].map(leading_number).map(|number| {
            let digits = number.trim_start_matches(['-', '0']);
            let (whole, part) = digits.split_once('.').unwrap_or((digits, ""));
            let size = (whole.len(), whole, part.trim_end_matches('0'));
            (number.starts_with('-') && size != (0, "", ""), size)
        });
    right_is_negative.cmp(&left_is_negative).then(if left_is_negative {
        right.cmp(&left)
    } else {
        left.cmp(&right)
    })
}

/// Alternating text and numbers, in their order. GNU sorts digits before letters, and letters before other signs.
fn version_parts(text: &str, is_busybox: bool) -> Vec<(Vec<(bool, u8)>, u128)> {
    let mut parts = Vec::new();
    let mut rest = text;
    while !rest.is_empty() {
        let (word, after) = rest.split_at(rest.find(|it: char| it.is_ascii_digit()).unwrap_or(rest.len()));
        let (digits, after) =
            after.split_at(after.find(|it: char| !it.is_ascii_digit()).unwrap_or(after.len()));
        let bytes = word.bytes().chain((is_busybox && !digits.is_empty()).then_some(b'0'));
        parts.push((
            bytes.map(|it| (!is_busybox && !it.is_ascii_alphabetic(), it)).collect(),
            digits.parse().unwrap_or(0),
        ));
        rest = after;
    }
    parts
}

pub(crate) fn sort(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let whole_line = (!options.has('k')).then_some("1");
    let keys: Option<Vec<SortKey>> = options
        .values('k')
        .chain(whole_line)
        .map(|text| SortKey::parse(text, options, shell.has_busybox()))
        .collect();
    let is_usable =
        |keys: &Vec<SortKey>| keys.len() <= MOST_ITEMS && options.value('t').is_none_or(|it| it.len() == 1);
    let keys = keys.filter(is_usable).ok_or_else(|| options.refuse(shell))?;
    let separator = options.value('t').map(|it| it.as_bytes()[0]);
    let (texts, is_missing) = shell.inputs("sort", &options.operands)?;
    if is_missing {
        return Ok(2);
    }
    shell.meter().spend(texts.iter().map(String::len).sum::<usize>().saturating_mul(8 * keys.len()))?;
    let keyed = |line| (keys.iter().map(|key| key.of(line, separator)).collect::<Vec<_>>(), line);
    let mut lines: Vec<(Vec<&str>, &str)> = texts.iter().flat_map(|text| lines_of(text)).map(keyed).collect();
    let by_keys = |left: &[&str], right: &[&str]| {
        let mut orders =
            keys.iter().zip(left).zip(right).map(|((key, left), right)| key.compare(left, right));
        orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
    };
    let is_stable = options.has('s') || options.has('u');
    let is_reversed = options.has('r');
    lines.shared_sort_by(|(left_keys, left), (right_keys, right)| {
        by_keys(left_keys, right_keys).then_with(|| match (is_stable, is_reversed) {
            (true, _) => Ordering::Equal,
            (_, true) => right.cmp(left),
            _ => left.cmp(right),
        })
    });
    if options.has('u') {
        lines.dedup_by(|(later, _), (earlier, _)| by_keys(later, earlier).is_eq());
    }
    lines.iter().try_for_each(|(_, line)| shell.print_line(line)).map(|()| 0)
}

/// The letters of a set of `tr`, such as `a-z\n[:digit:]`.
fn letters_of(set: &str) -> Option<Vec<char>> {
    if !set.is_ascii() || set.len() > 1_000 {
        return None;
    }
    let (set, _) = unescape(set, Escapes::Format, Dialect::Dash).ok()?;
    let set: Vec<char> = set.chars().collect();
    let mut letters = Vec::new();
    let mut at = 0;
    while at < set.len() {
        let (ranges, length) = match (leading_class(&set[at..]), &set[at..]) {
            (Some((ranges, length)), _) => (ranges.to_vec(), length),
            (_, ['[', ':' | '=', _, ..] | ['[', _, '*', ..]) => return None,
            (_, ['\\', next, ..]) if *next != '\\' => return None,
            (_, [first, '-', last, ..]) => (vec![(*first, *last)], (first <= last).then_some(3)?),
            _ => (vec![(set[at], set[at])], 1),
        };
        letters.extend(ranges.into_iter().flat_map(|(first, last)| first..=last));
        at += length;
    }
    Some(letters)
}

/// `tr`
pub(crate) fn translate(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let sets: Option<Vec<Vec<char>>> = options.operands.iter().map(|set| letters_of(set)).collect();
    let deletes = options.has('d');
    let squeezes = options.has('s');
    let is_inverted = options.has('c');
    let (from, to) = match sets.as_deref() {
        Some([from]) if deletes != squeezes => (from, None),
        Some([from, to]) if !to.is_empty() && (squeezes || !deletes) && (!is_inverted || to.len() == 1) => {
            (from, Some(to))
        }
        _ => return Err(options.refuse(shell)),
    };
    let text = shell.take_input();
    let mut result = String::new();
    shell.meter().spend(text.len().saturating_mul(1 + from.len() / 4))?;
    for letter in text.chars() {
        let place = from.iter().rposition(|it| *it == letter);
        let is_chosen = place.is_some() != is_inverted;
        let letter = match to {
            _ if is_chosen && deletes => continue,
            Some(to) if is_chosen => to[place.unwrap_or(0).min(to.len() - 1)],
            _ => letter,
        };
        if !(squeezes && result.ends_with(letter) && to.map_or(is_chosen, |to| to.contains(&letter))) {
            result.push(letter);
        }
    }
    shell.print(&result).map(|()| 0)
}
