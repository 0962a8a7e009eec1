//! The `show` directive, which selects lines of a long output.

use std::collections::BTreeSet;
use std::ops::Range;

use regex_lite::Regex;

/// The width at which rcsim wraps a report in a pipe.
const REPORT_WIDTH: usize = 100;

/// Selects the lines that the parts name. A line `…` replaces each gap, unless the gap is blank.
pub(super) fn select(parts: &str, text: &str) -> Result<String, String> {
    if parts == "none" {
        return Ok(String::new());
    }
    let lines: Vec<&str> = text.lines().collect();
    let mut shown = BTreeSet::new();
    for part in parts.split(';').map(str::trim) {
        let selected = line_indices(part, &lines)?;
        if selected.is_empty() {
            return Err(format!("`{part}` selects no line of:\n{text}"));
        }
        shown.extend(selected);
    }
    let mut first = 0;
    for index in 1..lines.len() {
        if !is_continuation(lines[first], lines[index - 1], lines[index]) {
            first = index;
        } else if shown.contains(&(index - 1)) {
            shown.insert(index);
        }
    }
    let mut excerpt = String::new();
    let mut next = 0;
    for index in shown.into_iter().chain([lines.len()]) {
        match &lines[next..index] {
            [] => {}
            gap if gap.iter().all(|line| line.is_empty()) => excerpt += "\n",
            _ => excerpt += "…\n",
        }
        excerpt.extend(lines.get(index).map(|line| format!("{line}\n")));
        next = index + 1;
    }
    Ok(excerpt)
}

/// Whether `line` continues the wrapped text that begins with `first`: it is indented further, and its first word did not
/// fit into the previous line.
fn is_continuation(first: &str, previous: &str, line: &str) -> bool {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let is_too_long = |word: &str| previous.chars().count() + 1 + word.chars().count() > REPORT_WIDTH;
    indent(line) > indent(first) && line.split_whitespace().next().is_some_and(is_too_long)
}

/// Compiles `/regex/`.
pub(super) fn pattern(text: &str) -> Result<Regex, String> {
    let inner = text.strip_prefix('/').and_then(|rest| rest.strip_suffix('/'));
    Regex::new(inner.ok_or(format!("`{text}` is not between slashes"))?)
        .map_err(|error| format!("{text}: {error}"))
}

fn line_indices(part: &str, lines: &[&str]) -> Result<Vec<usize>, String> {
    let end = lines.len();
    let (keyword, argument) = part.split_once(' ').unwrap_or((part, ""));
    let count = || argument.parse::<usize>().map_err(|_| format!("`{part}` needs a number"));
    let matches = |text: &str| {
        pattern(text).map(|regex| (0..end).filter(|&index| regex.is_match(lines[index])).collect::<Vec<_>>())
    };
    let range = match (keyword, argument.find("/ to /"), argument.parse::<isize>()) {
        ("head", ..) => Some(0..count()?.min(end)),
        ("tail", ..) => Some(end.saturating_sub(count()?)..end),
        ("lines", ..) => return matches(argument),
        ("from", None, _) => matches(argument)?.first().map(|&first| first..end),
        ("from", Some(slash), _) => {
            let lasts = matches(&argument[slash + "/ to ".len()..])?;
            let firsts = matches(&argument[..=slash])?;
            firsts.first().and_then(|&first| Some(first..lasts.iter().find(|&&last| last > first)? + 1))
        }
        ("paragraph", _, Ok(number @ 1..)) => paragraphs(lines).into_iter().nth(number.unsigned_abs() - 1),
        ("paragraph", _, Ok(number @ ..=-1)) => {
            paragraphs(lines).into_iter().nth_back(number.unsigned_abs() - 1)
        }
        ("paragraph", ..) => matches(argument)?.first().map(|&first| paragraph_from(first, lines)),
        _ => return Err(format!("`{part}` is none of head, tail, lines, from and paragraph")),
    };
    Ok(range.unwrap_or_default().collect())
}

fn paragraphs(lines: &[&str]) -> Vec<Range<usize>> {
    let is_first = |&index: &usize| !lines[index].is_empty() && (index == 0 || lines[index - 1].is_empty());
    (0..lines.len()).filter(is_first).map(|first| paragraph_from(first, lines)).collect()
}

fn paragraph_from(first: usize, lines: &[&str]) -> Range<usize> {
    first..first + lines[first..].iter().take_while(|line| !line.is_empty()).count()
}

#[test]
fn an_excerpt_keeps_the_rest_of_a_wrapped_line() {
    let long = "a".repeat(REPORT_WIDTH - 2);
    assert_eq!(select("head 1", &format!("{long}\n  rest\n  b\n")), Ok(format!("{long}\n  rest\n…\n")));
    assert_eq!(select("head 1", "a\n  b\n").as_deref(), Ok("a\n…\n"));
}

#[test]
fn an_excerpt_marks_every_gap() {
    for (parts, expected) in [
        ("none", ""),
        ("tail 1; head 1", "a\n…\ne\n"),
        ("lines /[bd]/", "…\nb\n…\nd\n…\n"),
        ("from /b/ to /[a-c]/", "…\nb\n\nc\n…\n"),
        ("from /d/", "…\nd\n\ne\n"),
        ("paragraph 2; paragraph -1", "…\nc\nd\n\ne\n"),
        ("paragraph /a/", "a\nb\n…\n"),
    ] {
        assert_eq!(select(parts, "a\nb\n\nc\nd\n\ne\n").as_deref(), Ok(expected), "{parts}");
    }
}
