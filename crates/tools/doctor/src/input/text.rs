//! Splits a pasted text into lines, and removes what terminals, JSON and Markdown have added.

use std::borrow::Cow;

use anstream::adapter::strip_str;
use rcsim_protocol::{NodeId, Slot, SlotSet};

/// The length of a node id.
pub(super) const ID_LENGTH: usize = 40;
/// Escapes of HTML and Markdown that appear in pasted node lines, with their plain forms.
const ESCAPES: [(&str, &str); 9] = [
    ("&gt;", ">"),
    ("&lt;", "<"),
    ("&nbsp;", " "),
    ("&#64;", "@"),
    ("\\[", "["),
    ("\\]", "]"),
    ("\\-", "-"),
    ("\u{2013}", "-"),
    ("\u{200b}", ""),
];

/// A line of the input.
#[derive(Clone, Debug)]
pub(super) struct Line {
    /// Its number in the file, from 1. A line with escaped line ends gives several lines with one number.
    pub(super) number: usize,
    pub(super) text: String,
    /// The number of its characters with its prefix, which shows whether it reached a terminal's edge.
    pub(super) width: usize,
    /// A reader has taken it.
    pub(super) is_used: bool,
}

impl Line {
    /// Whether it contains 40 hex digits that are not a known other kind of id.
    pub(super) fn has_id(&self) -> bool {
        let is_other_id =
            ["run_id:", "master_replid", "primary_replid"].iter().any(|it| self.text.contains(it));
        let mut words = self.text.split(|letter: char| !letter.is_ascii_hexdigit());
        !is_other_id && words.any(|word| word.len() == ID_LENGTH)
    }

    /// Whether it has a role flag, and an id or a link state, as lines of CLUSTER NODES do.
    pub(super) fn resembles_a_node(&self) -> bool {
        let words: Vec<&str> = self.text.split_whitespace().collect();
        let is_role = |word: &str| word.split(',').any(|flag| matches!(flag, "master" | "slave"));
        let has_role_after_address =
            words.windows(2).any(|pair| pair[0].contains([':', '@']) && is_role(pair[1]));
        let has_link = words.iter().any(|word| matches!(*word, "connected" | "disconnected"));
        let has_number = words.iter().any(|word| word.bytes().all(|byte| byte.is_ascii_digit()));
        let is_cut_off =
            matches!(words[..], [own, address, ..] if id(own).is_some() && address.contains([':', '.']));
        is_cut_off
            || (has_role_after_address && self.has_id())
            || (words.iter().any(|word| is_role(word)) && has_link && has_number)
    }

    /// Whether it is only the beginning of a node's line. A plain number may be the reply to another command.
    pub(super) fn is_start_of_an_id(&self) -> bool {
        let text = self.text.trim().trim_end_matches(['.', '…']);
        text.len() >= 3 && text.bytes().all(|byte| byte.is_ascii_hexdigit()) && text.parse::<u64>().is_err()
    }

    /// Whether it has a field of INFO after some other text, where no reader looks for one.
    pub(super) fn hides_a_field(&self) -> bool {
        let text = self.text.trim();
        let is_of_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
        let mut colons = text.match_indices(':').map(|(at, _)| (&text[..at], &text[at + 1..]));
        let first_field = colons.find_map(|(before, value)| {
            let name = before.rsplit(|letter| !is_of_name(letter)).next()?;
            let is_known = name.contains('_') || matches!(name, "role" | "db0");
            (is_known && value.starts_with(is_of_name)).then_some(before.len() - name.len())
        });
        // Some names have further marks, as in `cmdstat_cluster|failover`, and some values have colons.
        let begins_with_field = text.split_once(':').is_some_and(|(name, value)| {
            name.starts_with(|first: char| first.is_ascii_lowercase())
                && !name.contains(' ')
                && !value.starts_with(' ')
        });
        first_field.is_some_and(|start| start > 0) && !begins_with_field && !text.starts_with("user ")
    }

    /// Whether it is a command that shows only some lines of the node table.
    pub(super) fn filters_the_table(&self) -> bool {
        let text = self.text.to_ascii_lowercase();
        let filter = ["grep", "head", "tail"].iter().any(|program| text.contains(program));
        filter && (text.contains("cluster nodes") || text.contains("nodes.conf"))
    }
}

/// The lines of a text, without colours and escapes.
/// `None` if there are more than `most`.
pub(super) fn lines(text: &str, most: usize) -> Option<Vec<Line>> {
    if text.matches('\n').nth(most).is_some() {
        return None;
    }
    let text = strip_str(text).to_string().replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n");
    let mut lines = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let line = unescaped(line);
        let part = |text: &str| Line {
            number: index + 1,
            text: text.to_owned(),
            width: text.chars().count(),
            is_used: false,
        };
        lines.extend(line.split('\n').take(most + 1).map(part));
        if lines.len() > most {
            return None;
        }
    }
    Some(lines)
}

fn unescaped(line: &str) -> Cow<'_, str> {
    if line.is_ascii() && !['&', '\\', '<'].into_iter().any(|mark| line.contains(mark)) {
        return Cow::Borrowed(line);
    }
    let line = ESCAPES.iter().fold(line.to_owned(), |line, (escape, plain)| line.replace(escape, plain));
    // A reply that redis-cli or JSON has quoted has its line ends as `\n`.
    let ends = ["\\r\\n", "\\n", "<br>", "<br/>", "<br />"];
    Cow::Owned(ends.iter().fold(line, |line, end| line.replace(end, "\n")))
}

/// The node id that a word is.
pub(super) fn id(word: &str) -> Option<NodeId> {
    (word.len() == ID_LENGTH).then(|| word.parse().ok()).flatten()
}

/// The host and port of `host:port`.
pub(super) fn host_and_port(word: &str) -> Option<(String, u16)> {
    let (host, port) = word.rsplit_once(':')?;
    Some((host.to_owned(), port.parse().ok()?))
}

/// The slots of `5` or `0-5460`.
pub(super) fn slot_range(word: &str) -> Option<SlotSet> {
    let (first, last) = word.split_once('-').unwrap_or((word, word));
    let slot = |digits: &str| Slot::new(digits.parse().ok()?);
    let first = slot(first)?;
    let last = slot(last)?;
    (first <= last).then(|| SlotSet::range(first, last))
}
