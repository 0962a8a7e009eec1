//! Matches log messages against patterns such as `Marking node {} as failing`, and quotes parts of them.

use std::borrow::Cow;

/// The texts that stand for the `{}` of a pattern, in order.
pub type Captures<'a> = [&'a str; 3];

/// Matches the beginning of a text. A `{}` takes as little as it can; at the end of the pattern it takes the rest.
pub fn captures<'a>(pattern: &str, text: &'a str) -> Option<Captures<'a>> {
    // Most patterns are ruled out by their first letters.
    let mut pairs = pattern.bytes().zip(text.bytes());
    if pairs.find(|(wanted, found)| wanted != found).is_some_and(|(wanted, _)| wanted != b'{') {
        return None;
    }
    let mut literals = pattern.split("{}");
    let mut rest = text.strip_prefix(literals.next()?)?;
    let mut found = Captures::default();
    for (capture, literal) in found.iter_mut().zip(literals) {
        (*capture, rest) = if literal.is_empty() { (rest, "") } else { rest.split_once(literal)? };
    }
    Some(found)
}

/// A message in the words of Redis 5 and later: Valkey writes "primary" for master, old servers "slave" for replica.
pub fn in_common_words(text: &str) -> Cow<'_, str> {
    const WORDS: [(&str, &str); 6] = [
        ("primary", "master"),
        ("Primary", "Master"),
        ("PRIMARY", "MASTER"),
        ("slave", "replica"),
        ("Slave", "Replica"),
        ("SLAVE", "REPLICA"),
    ];
    if !["rimary", "RIMARY", "lave", "LAVE"].iter().any(|part| text.contains(part)) {
        return Cow::Borrowed(text);
    }
    let replaced = text.split(' ').map(|word| {
        let (bare, marks) = word.split_at(word.trim_end_matches([':', '.', ',']).len());
        let common = WORDS.iter().find(|(other, _)| *other == bare).map_or(bare, |(_, common)| common);
        format!("{common}{marks}")
    });
    Cow::Owned(replaced.collect::<Vec<_>>().join(" "))
}

/// The number at the beginning of a text.
pub fn number(text: &str) -> Option<i64> {
    let end = text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len());
    text[..end].parse().ok()
}

/// The first word, without a full stop at its end.
pub fn word(text: &str) -> String {
    quotable(text.split_whitespace().next().unwrap_or_default())
}

/// A part of a message that may be shown: short, printable, and without the arguments of a command, which may be a password.
pub fn quotable(text: &str) -> String {
    let text = text.split(", with args").next().unwrap_or(text);
    let text: String = text.chars().filter(|letter| !letter.is_control()).take(100).collect();
    text.trim_matches(['.', ' ', '\'', '"', '`', ',']).to_owned()
}
