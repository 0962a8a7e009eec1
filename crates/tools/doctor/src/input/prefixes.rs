//! Removes what a mail, a chat or a log has put before each line, such as `> `, a time, or `[pod/redis-0/redis]`.
//!
//! Most lines of a reply do not show where they begin: the value of a setting may be any text. So the prefix is learned
//! from the few lines that do, and removed from the lines that follow. Its numbers may change from line to line.

use super::collected::HEADING;
use super::node_lines::{FIELDS, is_whole};
use super::text::{ID_LENGTH, Line};

/// Beginnings of lines in CLUSTER INFO, INFO, and the lists, maps and JSON of CLUSTER SHARDS.
const BEGINNINGS: [&str; 11] = [
    HEADING,
    "cluster_state:",
    "redis_version:",
    "# Server",
    "# Memory",
    "# Persistence",
    "# Replication",
    "# Keyspace",
    "1) 1) \"slots\"",
    "1) 1# \"slots\"",
    "\"slots\": [",
];
/// A node's line is looked for after at most this many words.
const MOST_WORDS: usize = 24;
/// A longer text is no prefix. Without this limit, comparing it with each line could take quadratic time.
const LONGEST_PREFIX: usize = 500;

pub(super) fn remove(lines: &mut [Line]) {
    let learned: Vec<Option<String>> = (0..lines.len()).map(|index| shared_prefix(lines, index)).collect();
    // The first replies may come before the first line that shows the prefix.
    let mut prefix = learned.iter().flatten().next().map_or("", String::as_str);
    for (line, own) in lines.iter_mut().zip(&learned) {
        prefix = own.as_deref().unwrap_or(prefix);
        // The script prints a node's replies at once, so a log may have a prefix only before their heading.
        let heading = || Some(&line.text[line.text.find(HEADING)?..]);
        let rest = after(prefix, &line.text).map(|rest| without_closing_mark(prefix, rest)).or_else(heading);
        if let Some(rest) = rest {
            line.text = rest.to_owned();
        }
    }
}

/// The prefix of this line, which may be empty, if the line shows it. Text that no neighbour has too is a prompt or a
/// part of a sentence.
fn shared_prefix(lines: &[Line], index: usize) -> Option<String> {
    let text = &lines[index].text;
    let prefix = &text[..start_of_reply(text).filter(|start| *start <= LONGEST_PREFIX)?];
    if prefix.trim().is_empty() {
        return Some(String::new());
    }
    let has_text = |line: &&Line| !line.text.trim().is_empty();
    let neighbours = [lines[..index].iter().rfind(has_text), lines[index + 1..].iter().find(has_text)];
    let is_shared = neighbours.into_iter().flatten().any(|line| after(prefix, &line.text).is_some());
    is_shared.then(|| prefix.to_owned())
}

/// The position at which the server's or the script's own text begins, if the line shows it.
fn start_of_reply(text: &str) -> Option<usize> {
    let known = BEGINNINGS.iter().find_map(|beginning| text.find(beginning));
    // This word is a whole line of a raw CLUSTER SHARDS. Before a colon it is a key of JSON instead.
    let of_shards = || text.trim_end().strip_suffix("slots").map(str::len);
    let in_quotes = || {
        let (before, rest) = text.split_once("\"slots\"")?;
        (!rest.trim_start().starts_with(':')).then_some(before.len() + 1)
    };
    let start = start_of_node_line(text).or(known).or_else(of_shards).or_else(in_quotes)?;
    let is_inside_word = text[..start].ends_with(|letter: char| letter.is_alphanumeric() || letter == '_');
    (!is_inside_word).then_some(start)
}

/// The position of the ID, whole or shortened, that the other fields of a node's line follow.
fn start_of_node_line(text: &str) -> Option<usize> {
    if !text.contains("connected") {
        return None;
    }
    let stand_in = "0".repeat(ID_LENGTH);
    let words: Vec<&str> = text.split_whitespace().take(MOST_WORDS + FIELDS).collect();
    let fields = words.windows(FIELDS).find(|fields| {
        is_whole(&[&stand_in, fields[1], fields[2], "-", fields[4], fields[5], fields[6], fields[7]])
    })?;
    let before_address = text[..text.find(fields[1])?].trim_end();
    let is_of_id = |letter: char| letter.is_ascii_hexdigit() || ".…".contains(letter);
    Some(before_address.trim_end_matches(is_of_id).len()).filter(|start| *start < before_address.len())
}

/// The rest of a text that begins like the prefix, apart from the numbers and the spaces that align them.
fn after<'a>(prefix: &str, text: &'a str) -> Option<&'a str> {
    let mut pattern = prefix.trim();
    if pattern.is_empty() {
        return None;
    }
    let is_digit = |letter: char| letter.is_ascii_digit();
    let mut rest = text.trim_start();
    while let Some(first) = pattern.chars().next() {
        let is_alike = |letter: char| {
            letter == first
                || (is_digit(first) && is_digit(letter))
                || (first.is_whitespace() && letter.is_whitespace())
        };
        rest = rest.strip_prefix(is_alike)?;
        pattern = &pattern[first.len_utf8()..];
        if is_digit(first) || first.is_whitespace() {
            rest = rest.trim_start_matches(is_alike);
            pattern = pattern.trim_start_matches(is_alike);
        }
    }
    // An empty line may have lost the last space. Further spaces are the line's own: it may have been broken there.
    if prefix.ends_with(char::is_whitespace) && !rest.is_empty() {
        return rest.strip_prefix(char::is_whitespace);
    }
    Some(rest)
}

/// A prefix that ends with a quotation mark or with markup has its counterpart after the line.
fn without_closing_mark<'a>(prefix: &str, text: &'a str) -> &'a str {
    match prefix.trim_end().chars().next_back() {
        Some(mark @ ('"' | '\'' | '`')) => text.rsplit_once(mark).map_or(text, |(inside, _)| inside),
        Some(mark @ ('*' | '|')) if text.trim_end().ends_with(mark) => text.trim_end().trim_end_matches(mark),
        _ => text,
    }
}
