//! The row about the known differences from real servers that a run has touched.

use rcsim_observe::Summary;
use rcsim_observe::circumstances::KnownDifference;
use rcsim_protocol::phrases::counted_with_commas;
use serde_json::{Value, json};

use super::{AnswerRow, size_in_words};
use crate::paint::Style;
use crate::time::rounded;

pub(super) fn row(run: &Summary) -> Option<AnswerRow> {
    let lines = Vec::from_iter(run.circumstances.differences.iter().map(|it| in_words(run, it)));
    (!lines.is_empty()).then_some(AnswerRow { label: "simplified", lines, style: Style::Doubt })
}

/// The value of the key `known_differences`.
pub(super) fn json(run: &Summary) -> Value {
    let object = |it: &KnownDifference| json!({ "kind": word(it), "text": in_words(run, it) });
    run.circumstances.differences.iter().map(object).collect()
}

fn word(difference: &KnownDifference) -> &'static str {
    match difference {
        KnownDifference::InstantDeletion { .. } => "instant-deletion",
        KnownDifference::InstantFlush { .. } => "instant-flush",
        KnownDifference::FetchOverSlowLink { .. } => "fetch-over-slow-link",
        KnownDifference::TinyMaxmemory { .. } => "tiny-maxmemory",
        KnownDifference::ProcessorTime => "processor-time",
        KnownDifference::ExpectedReply { .. } => "expected-reply",
    }
}

fn in_words(run: &Summary, difference: &KnownDifference) -> String {
    match difference {
        KnownDifference::InstantDeletion { node, keys } => format!(
            "{} deleted {} of others' slots at once; that can block a real node",
            run.names.place(*node),
            counted_with_commas(*keys, "key")
        ),
        KnownDifference::InstantFlush { node, needs_ns } => format!(
            "{} finished a flush at once; a real server needs about {} before it replies",
            run.names.place(*node),
            rounded(*needs_ns)
        ),
        KnownDifference::FetchOverSlowLink { latency_ns } => {
            format!(
                "at a latency of {}, a real atomic slot migration can take twice as long",
                rounded(*latency_ns)
            )
        }
        KnownDifference::TinyMaxmemory { node, limit } => format!(
            "{} reached a maxmemory of {}; an empty real node already uses 2 to 3 MB",
            run.names.place(*node),
            size_in_words(*limit)
        ),
        KnownDifference::ProcessorTime => {
            "nodes compute in no time; so many suspected nodes can saturate a real one".to_owned()
        }
        KnownDifference::ExpectedReply { entry, command } => {
            format!("{entry} expects the exact reply of {command}, which can differ on a real server")
        }
    }
}
