//! Finds what nodes said in a text as people paste it.
//!
//! A line may have the prefix of a log or of a mail, may be broken by a terminal or an editor, and may stand between
//! prompts. Several nodes may follow one another. Only what has the form of a line of CLUSTER NODES counts.

use anstream::adapter::strip_str;
use rcsim_node::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, NodeFlags};
use thiserror::Error;

use crate::cluster_check;
use crate::view::RecordedView;

/// The words of a line before the slots.
const FIELDS: usize = 8;
/// The length of a node id.
const ID_LENGTH: usize = 40;
/// Terminals are at least this wide. Shorter lines were broken between words.
const LEAST_WIDTH: usize = 60;

/// Why a text says nothing of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum PasteError {
    /// No line has the form of CLUSTER NODES.
    #[error(
        "{found}; paste what `redis-cli -p 6379 CLUSTER NODES` prints, a nodes.conf, or the output of `redis-cli --cluster check`"
    )]
    NoNodes {
        /// What was found instead.
        found: String,
    },
    /// A line has the form, but an impossible value.
    #[error("line {line}: {why}")]
    Damaged {
        /// The number of the line, from 1.
        line: usize,
        /// What is wrong.
        why: String,
    },
}

/// What the nodes said, in the order of the text.
///
/// # Errors
/// [`PasteError`], if no node said anything, or if a line cannot be read.
pub fn views(text: &str) -> Result<Vec<RecordedView>, PasteError> {
    // A reply that redis-cli has quoted has its line ends as `\n`.
    let text = strip_str(text).to_string().replace("\\n", "\n").replace("\r\n", "\n").replace('\r', "\n");
    let mut views: Vec<RecordedView> = Vec::new();
    let mut is_closed = true;
    for (number, record) in records(&text) {
        let damaged = |why: String| PasteError::Damaged { line: number, why };
        match record {
            PastedLine::Epochs(current, last_vote) => {
                if let Some(view) = views.last_mut().filter(|_| !is_closed) {
                    (view.current_epoch, view.last_vote_epoch) = (current, last_vote);
                }
                is_closed = true;
            }
            PastedLine::Node(line) => {
                let node = SavedNode::parse(line.as_bytes()).map_err(|why| damaged(why.to_string()))?;
                let begins = is_closed || views.last().is_none_or(|view| is_of_another(view, &node));
                if begins {
                    views.push(RecordedView::default());
                }
                is_closed = false;
                views.last_mut().expect("one was just added").nodes.push(node);
            }
        }
    }
    if views.is_empty() {
        views = cluster_check::view(&text).into_iter().collect();
    }
    for view in &mut views {
        let greatest = view.nodes.iter().map(|node| node.config_epoch).max().unwrap_or_default();
        view.current_epoch = view.current_epoch.max(greatest);
        view.nodes.retain(|node| !node.flags.any(NodeFlags::HANDSHAKE));
    }
    match views.is_empty() {
        true => Err(PasteError::NoNodes { found: instead(&text) }),
        false => Ok(views),
    }
}

/// Whether a line belongs to the next node's output: each says `myself` once, and names each node once.
fn is_of_another(view: &RecordedView, node: &SavedNode) -> bool {
    view.node(node.id).is_some() || (node.flags.any(NodeFlags::MYSELF) && view.me().is_some())
}

enum PastedLine {
    /// A line about a node, whole and without anything around it.
    Node(String),
    /// `currentEpoch` and `lastVoteEpoch`.
    Epochs(Epoch, Epoch),
}

/// The lines about nodes with the numbers of their first lines in the text.
fn records(text: &str) -> Vec<(usize, PastedLine)> {
    let lines: Vec<&str> = text.lines().collect();
    let width = lines.iter().map(|line| line.chars().count()).max().unwrap_or(0);
    let mut records = Vec::new();
    let mut index = 0;
    while index < lines.len() {
        let number = index + 1;
        let line = lines[index];
        index += 1;
        if let Some(epochs) = epochs(line) {
            records.push((number, epochs));
            continue;
        }
        let Some(start) = start_of_node(line, lines.get(index).copied()) else { continue };
        let prefix = &line[..start];
        let mut record = line[start..].to_owned();
        let mut last = line;
        // What follows belongs to it until the next node, an empty line or another prefix.
        while let Some(next) = lines.get(index) {
            let rest = next.strip_prefix(prefix).unwrap_or(next);
            let is_new = start_of_node(next, lines.get(index + 1).copied()).is_some() || epochs_in(rest);
            let is_cut = last.chars().count() == width && width >= LEAST_WIDTH;
            if rest.trim().is_empty() || is_new || !(is_cut || continues(&record, rest)) {
                break;
            }
            // A terminal cuts words, an editor does not.
            record += if is_cut { "" } else { " " };
            record += if is_cut { rest } else { rest.trim_start() };
            last = next;
            index += 1;
        }
        records.extend(whole(&record).map(|line| (number, PastedLine::Node(line))));
    }
    records
}

/// Where a line about a node begins: at an id with an address behind it, which may stand on the next line.
fn start_of_node(line: &str, next: Option<&str>) -> Option<usize> {
    let is_id = |word: &str| word.len() == ID_LENGTH && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let mut position = 0;
    for word in line.split_inclusive(char::is_whitespace) {
        let bare = word.trim_end();
        let quotes = bare.len() - bare.trim_start_matches(['"', '\'', '`', '>', '|']).len();
        let id = &bare[quotes..];
        // `M:` and `S:` belong to the output of a cluster check.
        if is_id(id) && !line[..position].trim_end().ends_with([':']) {
            let behind = line[position + word.len()..].split_whitespace().next();
            let address = behind.or_else(|| next?.split_whitespace().next());
            return address.is_some_and(is_address).then_some(position + quotes);
        }
        position += word.len();
    }
    None
}

fn is_address(word: &str) -> bool {
    let address = word.split(',').next().unwrap_or(word);
    let ports = address.rsplit_once(':').map(|(_, ports)| ports.split('@').collect::<Vec<_>>());
    ports.is_some_and(|ports| ports.iter().all(|port| port.parse::<u16>().is_ok()))
}

/// Whether a line that was broken between words goes on here: with its missing fields, or with more slots.
fn continues(record: &str, rest: &str) -> bool {
    let words = record.split_whitespace().count();
    words < FIELDS || rest.split_whitespace().next().is_some_and(is_slots)
}

/// The record without what stands behind its last slot; `None` if it has too few fields.
fn whole(record: &str) -> Option<String> {
    let record = record.trim_end_matches(['"', '\'', '`']);
    let words: Vec<&str> = record.split_whitespace().collect();
    let slots = words.iter().skip(FIELDS).take_while(|word| is_slots(word)).count();
    (words.len() >= FIELDS).then(|| words[..FIELDS + slots].join(" "))
}

fn is_slots(word: &str) -> bool {
    let is_range = |word: &str| {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        [first, last].iter().all(|slot| !slot.is_empty() && slot.bytes().all(|byte| byte.is_ascii_digit()))
    };
    (word.starts_with('[') && word.ends_with(']')) || is_range(word)
}

fn epochs_in(line: &str) -> bool {
    line.contains("vars currentEpoch")
}

fn epochs(line: &str) -> Option<PastedLine> {
    let (_, pairs) = line.split_once("vars currentEpoch")?;
    let numbers: Vec<u64> = pairs.split_whitespace().filter_map(|word| word.parse().ok()).collect();
    let number = |index: usize| Epoch(numbers.get(index).copied().unwrap_or(0));
    Some(PastedLine::Epochs(number(0), number(1)))
}

/// What a text is that says nothing of nodes.
fn instead(text: &str) -> String {
    let has = |words: &str| text.contains(words);
    if text.trim().is_empty() {
        "the text is empty".to_owned()
    } else if has("cluster support disabled") {
        "this server is no member of a cluster: it runs without `cluster-enabled yes`".to_owned()
    } else if has("cluster_state:") {
        "this is CLUSTER INFO, which does not list the nodes of the cluster".to_owned()
    } else if has("NOAUTH") || has("NOPERM") {
        "the server has refused the command: log in first, with `redis-cli --user … --pass …`".to_owned()
    } else if has("onnection refused") {
        "redis-cli did not reach the server".to_owned()
    } else {
        "no line says anything of a node".to_owned()
    }
}

#[cfg(test)]
mod tests;
