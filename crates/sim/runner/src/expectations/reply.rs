//! Compares replies with patterns.

use std::cmp::Reverse;

use rcsim_protocol::Reply;
use rcsim_scenario::ReplyPattern;

/// A wrong reply is quoted in full if it has at most this many lines.
const LINES_QUOTED: usize = 5;
/// The search for the closest lines compares pieces of this many bytes, and at most this many pieces.
const PIECE: usize = 3;
const MOST_PIECES: usize = 200;

/// Whether a reply matches the pattern.
pub(super) fn matches(pattern: &ReplyPattern, reply: &Reply) -> bool {
    let text = text_of(reply);
    match pattern {
        ReplyPattern::Error(start) => reply.is_error() && text.starts_with(start.as_str()),
        ReplyPattern::Equals(whole) => text == *whole,
        _ if reply.is_error() => false,
        ReplyPattern::StartsWith(start) => text.starts_with(start.as_str()),
        ReplyPattern::Contains(part) => text.contains(part.as_str()),
        ReplyPattern::Number { at_least, at_most } => {
            whole_numbers_around(&text).is_some_and(|(below, above)| {
                at_least.is_none_or(|least| below >= least) && at_most.is_none_or(|most| above <= most)
            })
        }
    }
}

/// Describes a reply that does not match. Of many lines, it quotes only those where the expected text should be.
pub(super) fn mismatch(pattern: &ReplyPattern, reply: &Reply) -> String {
    let text = text_of(reply);
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let excerpt = match pattern {
        _ if lines.len() <= LINES_QUOTED => None,
        ReplyPattern::Contains(part) => closest(&lines, part).map(|found| ("closest match", found)),
        ReplyPattern::Equals(start) | ReplyPattern::StartsWith(start) => {
            let mut pairs = lines.iter().zip(start.split_inclusive('\n').chain([""]));
            let first = pairs.position(|(line, expected)| *line != expected);
            first.map(|index| ("first difference", (index, lines[index].to_owned())))
        }
        ReplyPattern::Error(_) | ReplyPattern::Number { .. } => None,
    };
    match excerpt {
        Some((what, (index, quoted))) => {
            format!("replied {} lines; the {what} is at line {}: {quoted:?}", lines.len(), index + 1)
        }
        None => format!("replied {text:?}"),
    }
}

/// As many consecutive lines as `part` has, with the index of the first: those that contain most pieces of `part`.
/// `None` if no line has any.
fn closest(lines: &[&str], part: &str) -> Option<(usize, String)> {
    let shared = |text: &str| {
        let is_there = |piece: &&[u8]| text.as_bytes().windows(PIECE).any(|own| own == *piece);
        part.as_bytes().windows(PIECE).take(MOST_PIECES).filter(is_there).count()
    };
    let candidates = lines.windows(part.lines().count().max(1)).map(|lines| lines.concat());
    candidates.enumerate().min_by_key(|(_, text)| Reverse(shared(text))).filter(|(_, text)| shared(text) > 0)
}

/// The integers directly below and above the number in a text; both equal an integer number.
fn whole_numbers_around(text: &str) -> Option<(i64, i64)> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let number: i64 = whole.parse().ok()?;
    if fraction.is_empty() || !fraction.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    Some(match fraction.bytes().all(|digit| digit == b'0') {
        true => (number, number),
        false if whole.starts_with('-') => (number.saturating_sub(1), number),
        false => (number, number.saturating_add(1)),
    })
}

/// A reply as text: one line per list element, an error without its `-`.
pub(super) fn text_of(reply: &Reply) -> String {
    match reply {
        Reply::Error(text) => text.to_string(),
        Reply::Array(items) => items.iter().map(text_of).collect::<Vec<_>>().join("\n"),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_bounds_whether_they_come_as_integers_or_as_text() {
        let between = ReplyPattern::Number { at_least: Some(-1), at_most: Some(100) };
        let at_least = ReplyPattern::Number { at_least: Some(90), at_most: None };
        let text = |text: &str| Reply::bulk(text);
        assert!(matches(&between, &Reply::Integer(-1)) && matches(&between, &text("100")));
        assert!(!matches(&between, &Reply::Integer(-2)) && !matches(&between, &text("101")));
        assert!(matches(&at_least, &Reply::Integer(i64::MAX)) && !matches(&at_least, &text("89")));
        for other in [text(""), text("many"), text("95."), text("95\n96"), Reply::Error("95".into())] {
            assert!(!matches(&at_least, &other), "{other:?} is no number");
        }
    }

    #[test]
    fn a_number_that_is_not_whole_lies_between_two_that_are() {
        let matches = |text: &str, at_least, at_most| {
            matches(&ReplyPattern::Number { at_least, at_most }, &Reply::Double(text.to_owned().into()))
        };
        assert!(matches("89.5", Some(89), Some(90)) && matches("-0.5", Some(-1), Some(0)));
        assert!(!matches("89.5", Some(90), None) && !matches("89.5", None, Some(89)));
        assert!(!matches("-0.5", Some(0), None) && matches("7.00", Some(7), Some(7)));
    }

    #[test]
    fn of_a_long_reply_only_the_lines_near_the_expected_text_are_quoted() {
        let long = Reply::bulk("state:ok\r\nslots:9\r\nknown_nodez:4\r\nsize:3\r\nepoch:8\r\nmy_epoch:1\r\n");
        let contains = |part: &str, reply: &Reply| mismatch(&ReplyPattern::Contains(part.to_owned()), reply);
        assert_eq!(
            contains("known_nodes:4\r\nsize:3\r\n", &long),
            r#"replied 6 lines; the closest match is at line 3: "known_nodez:4\r\nsize:3\r\n""#
        );
        assert!(contains("my_epoch:2", &long).ends_with(r#"line 6: "my_epoch:1\r\n""#));
        assert!(contains("unlike", &long).starts_with(r#"replied "state:ok"#));
        assert_eq!(contains("size:4", &Reply::bulk("a\nsize:3")), r#"replied "a\nsize:3""#);
        assert_eq!(
            mismatch(&ReplyPattern::StartsWith("state:ok\r\nslots:8".to_owned()), &long),
            r#"replied 6 lines; the first difference is at line 2: "slots:9\r\n""#
        );
    }
}
