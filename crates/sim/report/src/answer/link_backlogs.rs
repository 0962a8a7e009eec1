//! The row about bus messages that piled up in a node's memory.

use rcsim_observe::Summary;
use rcsim_observe::circumstances::LinkBacklog;
use serde_json::{Value, json};

use super::json::millis;
use super::{AnswerRow, size_in_words};
use crate::paint::Style;
use crate::time::{second_digits, stamp};

/// The largest backlog.
pub(super) fn row(run: &Summary) -> Option<AnswerRow> {
    let all = &run.circumstances.link_backlogs;
    let largest = all.iter().rev().max_by_key(|backlog| backlog.peak_bytes)?;
    let mut line = format!("{}, from {}", in_words(run, largest), stamp(largest.from_ns, second_digits(run)));
    if all.len() > 1 {
        line += &format!(" (the largest of {} backlogs)", all.len());
    }
    Some(AnswerRow::new("bus queue", Style::Down, line))
}

/// `unsent bus messages took up to 28 MB of n1's memory, with the longest queue for n2`.
pub fn in_words(run: &Summary, backlog: &LinkBacklog) -> String {
    let node = run.names.place(backlog.node);
    let peer = backlog
        .peer
        .map(|peer| format!(", with the longest queue for {}", run.names.place(peer)))
        .unwrap_or_default();
    format!("unsent bus messages took up to {} of {node}'s memory{peer}", size_in_words(backlog.peak_bytes))
}

/// The value of the key `link_backlogs`.
pub(super) fn json(run: &Summary) -> Value {
    let object = |backlog: &LinkBacklog| {
        json!({
            "node": run.names.place(backlog.node),
            "peer": backlog.peer.map(|peer| run.names.place(peer)),
            "peak_bytes": backlog.peak_bytes,
            "from_ms": millis(backlog.from_ns),
            "until_ms": millis(backlog.until_ns),
        })
    };
    run.circumstances.link_backlogs.iter().map(object).collect()
}
