//! Finds the lines of CLUSTER NODES and nodes.conf.
//!
//! A line may have the prefix of a log or a mail, may be marked up, and may be broken by a terminal or an editor. Pieces
//! are joined only if the result has the form of a node's line.

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, NodeFlags};

use super::PasteError;
use super::text::{Line, id, slot_range};

/// The number of fields before the slots.
pub(super) const FIELDS: usize = 8;
/// These fields are spread over at most this many more lines.
const MOST_BREAKS: usize = 4;
/// Terminals are at least this wide. Shorter lines were broken between words.
const LEAST_WIDTH: usize = 60;
/// The longest name in DNS.
const LONGEST_HOST: usize = 255;
/// Quotes and markup that may enclose a line or a field.
const MARKUP: [char; 9] = ['"', '\'', '`', '*', '_', '|', '~', ',', ';'];

/// A line of a node table.
#[derive(Clone, Debug)]
pub(super) enum Record {
    /// A line about a node.
    Node(Box<NodeRecord>),
    /// `currentEpoch` and `lastVoteEpoch`, the last line of a nodes.conf.
    Epochs(Epoch, Epoch),
    /// Lines that are no part of a table.
    Gap,
}

/// A line about a node, with the fields that [`SavedNode`] does not keep.
#[derive(Clone, Debug)]
pub(super) struct NodeRecord {
    pub(super) node: SavedNode,
    pub(super) is_connected: bool,
    pub(super) is_tls_only: bool,
    /// The host name that the node announces; empty if it has none.
    pub(super) host_name: String,
    /// Something that may be slots follows, but cannot be read.
    pub(super) is_cut_short: bool,
}

/// The records in the order of the text. Marks their lines as used.
pub(super) fn records(lines: &mut [Line]) -> Result<Vec<Record>, PasteError> {
    let width = lines.iter().map(|line| line.width).max().unwrap_or(0);
    let mut records = Vec::new();
    let mut index = 0;
    while index < lines.len() {
        let Some((text, taken)) = joined(&lines[index..], width) else {
            let epochs = epochs(&lines[index].text);
            if epochs.is_some() || !matches!(records.last(), Some(Record::Gap)) {
                records.push(epochs.unwrap_or(Record::Gap));
            }
            index += 1;
            continue;
        };
        let words = fields(&text);
        // A paste that has lost its line ends has several nodes on one line.
        let starts: Vec<usize> = (0..words.len()).filter(|start| is_whole(&words[*start..])).collect();
        for (number, start) in starts.iter().enumerate() {
            let end = starts.get(number + 1).copied().unwrap_or(words.len());
            let record = node(&words[*start..end.max(start + FIELDS)]);
            let record = record.map_err(|why| PasteError::Damaged { line: lines[index].number, why })?;
            records.push(Record::Node(Box::new(record)));
        }
        records.extend(epochs(&text));
        lines[index..index + taken].iter_mut().for_each(|line| line.is_used = true);
        index += taken;
    }
    Ok(records)
}

/// The node's line that begins in the first of these lines, and the number of lines that it takes.
fn joined(lines: &[Line], width: usize) -> Option<(String, usize)> {
    let first = &lines[0].text;
    let start = start_of_id(first)?;
    let prefix = &first[..start];
    let without_prefix = |line: &Line| line.text.strip_prefix(prefix).unwrap_or(&line.text).to_owned();
    let following: Vec<String> = lines.iter().skip(1).take(MOST_BREAKS).map(without_prefix).collect();
    let (mut text, breaks) = completed(first[start..].to_owned(), &following)?;
    let mut taken = 1 + breaks;
    // The fields and the last word: the slots between them were checked, and may be thousands.
    let mut ends = text.clone();
    while let Some(next) = lines.get(taken) {
        let is_full = width >= LEAST_WIDTH && lines[taken - 1].width == width;
        let Some(longer) = with_more_slots(&ends, &without_prefix(next), is_full) else { break };
        text.push_str(&longer[ends.len()..]);
        let words = fields(&longer);
        let space = if longer.ends_with(char::is_whitespace) { " " } else { "" };
        ends = format!("{} {}{space}", words[..FIELDS].join(" "), words[words.len() - 1]);
        taken += 1;
    }
    Some((text, taken))
}

/// The position of the first node id that is followed by an address or by the end of the line.
fn start_of_id(line: &str) -> Option<usize> {
    let mut position = 0;
    for word in line.split_inclusive(|letter: char| !letter.is_ascii_alphanumeric()) {
        let bare = word.trim_end_matches(|letter: char| !letter.is_ascii_alphanumeric());
        let is_before_address = || {
            bare_words(&line[position + bare.len()..]).next().is_none_or(|next| !next.starts_with("master"))
        };
        if id(bare).is_some() && is_before_address() {
            return Some(position);
        }
        position += word.len();
    }
    None
}

/// Adds following lines until all fields are there: a terminal breaks inside words, an editor between them.
fn completed(text: String, following: &[String]) -> Option<(String, usize)> {
    if is_whole(&fields(&text)) {
        return Some((text, 0));
    }
    let (next, rest) = following.split_first()?;
    if fields(&text).len() > FIELDS {
        return None;
    }
    let mut joints = ["", " "].into_iter();
    joints
        .find_map(|joint| completed(format!("{text}{joint}{next}"), rest))
        .map(|(text, breaks)| (text, breaks + 1))
}

/// The line with the slots that continue on the next one. `is_full`: the line ends at the terminal's edge.
fn with_more_slots(text: &str, next: &str, is_full: bool) -> Option<String> {
    let is_slot_text = |letter: char| letter.is_ascii_hexdigit() || " -<>[]".contains(letter);
    // A number alone may be the reply to another command.
    let may_continue = is_full || next.contains('-') || next.trim().contains(' ');
    if next.trim().is_empty() || !next.chars().all(is_slot_text) || !may_continue {
        return None;
    }
    let has_only_slots = |longer: &String| {
        let words = fields(longer);
        let slots = &words[FIELDS.min(words.len())..];
        // The last word may be broken once more.
        let is_broken = |word: &&str| word.starts_with('[') || word.strip_suffix('-').is_some_and(is_slots);
        is_whole(&words)
            && slots.split_last().is_some_and(|(last, rest)| {
                rest.iter().all(|word| is_slots(word)) && (is_slots(last) || is_broken(last))
            })
    };
    let joints: &[&str] = if is_full { &["", " "] } else { &[" "] };
    joints.iter().map(|joint| format!("{text}{joint}{next}")).find(has_only_slots)
}

/// The words of a text without the markup around them.
fn fields(text: &str) -> Vec<&str> {
    bare_words(text).collect()
}

fn bare_words(text: &str) -> impl Iterator<Item = &str> {
    fn bare(word: &str) -> &str {
        let word = word.split_once("</").map_or(word, |(before, _)| before);
        // Asterisks at the start of an address may hide its IP.
        let is_masked = word.starts_with('*') && word.trim_start_matches('*').starts_with([':', '.']);
        if is_masked { word } else { word.trim_matches(MARKUP) }
    }
    text.split_whitespace().map(bare).filter(|word| !word.is_empty())
}

/// Whether the words begin with the fields of a node.
pub(super) fn is_whole(words: &[&str]) -> bool {
    let [own, address, flags, master, ping, pong, epoch, link, ..] = words else { return false };
    let is_number = |word: &&str| word.bytes().all(|byte| byte.is_ascii_digit());
    id(own).is_some()
        && is_address(address)
        && flags.split(',').all(|flag| NodeFlags::from_word(&flag.to_lowercase()).is_some())
        && (*master == "-" || id(master).is_some())
        && [ping, pong, epoch].into_iter().all(is_number)
        && matches!(*link, "connected" | "disconnected")
}

fn is_address(word: &str) -> bool {
    let address = word.split(',').next().unwrap_or(word);
    let ports = address.rsplit_once(':').map(|(_, ports)| ports);
    ports.is_some_and(|ports| ports.split('@').all(|port| port.parse::<u32>().is_ok()))
}

fn is_slots(word: &str) -> bool {
    let open = word.strip_prefix('[').and_then(|word| word.strip_suffix(']'));
    let ends = open.and_then(|open| open.split_once("->-").or(open.split_once("-<-")));
    match ends {
        Some((slot, peer)) => slot_range(slot).is_some() && id(peer).is_some(),
        None => slot_range(word).is_some(),
    }
}

fn node(words: &[&str]) -> Result<NodeRecord, String> {
    let slots = words.iter().skip(FIELDS).take_while(|word| is_slots(word)).count();
    let next = words.get(FIELDS + slots).copied().unwrap_or_default();
    if next.split('-').all(|number| number.parse::<u32>().is_ok()) {
        return Err(format!("there is no slot {next}: slots are 0 to 16383"));
    }
    // Hosted clusters show a host name in place of the IP, which may be longer than nodes.conf allows.
    let end = words[1].split(',').next().and_then(|address| address.rfind(':')).unwrap_or(0);
    let (host, ports) = words[1].split_at(end);
    if host.len() > LONGEST_HOST {
        return Err(format!("the host has more than {LONGEST_HOST} characters"));
    }
    let flags = words[2].to_lowercase();
    let rest = words[3..FIELDS + slots].join(" ");
    let line = format!("{} {ports} {flags} {rest}", words[0]);
    let mut node = SavedNode::parse(line.as_bytes()).map_err(|why| why.to_string())?;
    node.ip = host.to_owned();
    let extras = node.hostname.take().unwrap_or_default();
    let tls_port = extras.split(',').find_map(|field| field.strip_prefix("tls-port=")?.parse::<u16>().ok());
    let tls_port = tls_port.filter(|port| node.port == 0 && *port != 0);
    node.port = tls_port.unwrap_or(node.port);
    let is_prompt = next.contains(':');
    Ok(NodeRecord {
        node,
        is_connected: words[FIELDS - 1] == "connected",
        is_tls_only: tls_port.is_some(),
        host_name: extras.split(',').next().unwrap_or_default().to_owned(),
        is_cut_short: next.starts_with(|first: char| first.is_ascii_digit() || "[.…".contains(first))
            && !is_prompt,
    })
}

fn epochs(line: &str) -> Option<Record> {
    let (_, pairs) = line.split_once("vars currentEpoch")?;
    let numbers: Vec<u64> = fields(pairs).iter().filter_map(|word| word.parse().ok()).collect();
    let number = |index: usize| Epoch(numbers.get(index).copied().unwrap_or(0));
    Some(Record::Epochs(number(0), number(1)))
}
