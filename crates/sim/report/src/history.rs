//! Reports the linearizability of the client histories, as text and as JSON.

use rcsim_observe::consistency::{Consistency, Content, Example, Measure, Witness};
use rcsim_observe::summary::Millis;
use rcsim_observe::{Names, Operation, OperationKind, OperationOutcome, StreamEntry};
use rcsim_protocol::phrases::counted_with_commas;
use serde_json::{Value, json};

use crate::time::{millis_json, stamp};

/// Number of elements that are shown of a long list, from its end.
const ELEMENTS_SHOWN: usize = 4;

/// The lines of the section, with `all` also the operations that show each anomaly. Empty if there were no operations.
pub(crate) fn lines(found: &Consistency, names: &Names, digits: usize, all: bool) -> Vec<String> {
    let keys = found.linearizable + found.broken.len() as u64 + found.undecided.len() as u64;
    if keys == 0 && found.unchecked.is_empty() {
        return Vec::new();
    }
    let mut lines = vec![overview(found, keys)];
    for (noun, meaning, measure) in measures(found) {
        let Some(first) = measure.first.as_ref() else { continue };
        if measure.count == 0 {
            continue;
        }
        let count = format!("{} ({meaning})", counted_with_commas(measure.count, noun));
        if all {
            lines.push(format!("{count}, for example on key {}:", first.shown_by.key));
            lines.extend(example(first, names, digits));
        } else {
            lines.push(count);
        }
    }
    if all {
        lines.extend(found.broken.iter().flat_map(|witness| witness_lines(witness, names, digits)));
    } else if lines.len() > 1 || !found.broken.is_empty() {
        lines[0].push_str(" (-v shows examples)");
    }
    lines
}

fn overview(found: &Consistency, keys: u64) -> String {
    let counts = [
        (found.linearizable, "linearizable"),
        (found.broken.len() as u64, "not linearizable"),
        (found.undecided.len() as u64, "too complex to decide"),
    ];
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let mut parts: Vec<String> =
        counts.map(|(count, what)| format!("{} {what}", counted_with_commas(count, "key"))).collect();
    if !found.unchecked.is_empty() {
        parts.push(format!("{} not checked", counted_with_commas(found.unchecked.len() as u64, "other key")));
    }
    format!(
        "{} on {}: {}",
        counted_with_commas(found.operations, "operation"),
        counted_with_commas(keys, "key"),
        parts.join(", ")
    )
}

/// Each kind of anomaly with its noun and its meaning.
fn measures(found: &Consistency) -> [(&'static str, &'static str, &Measure); 4] {
    [
        ("lost update", "two updates returned the same count", &found.lost_updates),
        ("stale read", "a read missed an acknowledged write", &found.stale_reads),
        ("backward read", "a client read an older value than before", &found.backward_reads),
        ("duplicated update", "an update took effect more than once", &found.duplicated_effects),
    ]
}

/// The operation that shows an anomaly, after the one that it contradicts.
fn example(example: &Example, names: &Names, digits: usize) -> Vec<String> {
    let against = example.against.iter().map(|it| format!("      {}", operation(it, names, digits)));
    against.chain([format!("    ✗ {}", operation(&example.shown_by, names, digits))]).collect()
}

fn witness_lines(witness: &Witness, names: &Names, digits: usize) -> Vec<String> {
    let Witness { key, legal, tail, contents, stuck, .. } = witness;
    let mut lines = vec![format!(
        "key {key} is not linearizable: a single server could have answered {legal} operations like this, but not the one marked ✗"
    )];
    lines.extend(tail.iter().map(|it| format!("      {}", operation(it, names, digits))));
    let contents: Vec<String> = contents.iter().map(content).collect();
    lines.push(format!(
        "    ✗ {}, but the key held {}",
        operation(stuck, names, digits),
        contents.join(" or ")
    ));
    lines
}

/// `c1: INCR returned 16 (T+41.101s to T+41.104s, on n4)`.
fn operation(it: &Operation, names: &Names, digits: usize) -> String {
    let from = stamp(it.invoked_ns, digits);
    let to = stamp(it.told_ns, digits);
    let by = it.answered_by.map(|place| format!(", on {}", names.place(place))).unwrap_or_default();
    format!("{}: {}{} ({from} to {to}{by})", names.client(it.client), asked(&it.kind), told(&it.outcome))
}

fn asked(kind: &OperationKind) -> String {
    match kind {
        OperationKind::Set(number) | OperationKind::Append(number) => format!("{} {number}", kind.name()),
        // The search judges no other types.
        _ => kind.name().to_owned(),
    }
}

fn told(outcome: &OperationOutcome) -> String {
    match outcome {
        OperationOutcome::Written => String::new(),
        OperationOutcome::Counted(count) => format!(" returned {count}"),
        OperationOutcome::Read(number) => {
            format!(" returned {}", number.map_or("nothing".to_owned(), |it| it.to_string()))
        }
        OperationOutcome::Listed(elements) => format!(" returned {}", list(elements)),
        OperationOutcome::Parts(_) | OperationOutcome::Fields(_) | OperationOutcome::Delivered(_) => {
            String::new()
        }
        OperationOutcome::Failed(why) => format!(" was refused: {why}"),
        OperationOutcome::Unknown => " got no reply".to_owned(),
    }
}

fn content(content: &Content) -> String {
    match content {
        Content::Number(None) => "nothing".to_owned(),
        Content::Number(Some(number)) => number.to_string(),
        Content::List(elements) => list(elements),
    }
}

fn list(elements: &[u64]) -> String {
    let from = elements.len().saturating_sub(ELEMENTS_SHOWN);
    let shown: Vec<String> = elements[from..].iter().map(u64::to_string).collect();
    match (elements.len(), from) {
        (0, _) => "an empty list".to_owned(),
        (_, 0) => format!("[{}]", shown.join(" ")),
        (count, _) => format!("{count} elements [… {}]", shown.join(" ")),
    }
}

/// The result as a JSON object.
pub(crate) fn json(found: &Consistency, names: &Names) -> Value {
    let measure = |measure: &Measure| {
        json!({
            "count": measure.count,
            "first": measure.first.as_ref().map(|first| json!({
                "shown_by": operation_json(&first.shown_by, names),
                "against": first.against.as_ref().map(|it| operation_json(it, names)),
            })),
        })
    };
    json!({
        "operations": found.operations,
        "steps": found.steps,
        "linearizable": found.linearizable,
        "not_linearizable": found.broken.iter().map(|it| witness_json(it, names)).collect::<Vec<_>>(),
        "undecided": found.undecided.iter().map(|key| &**key).collect::<Vec<_>>(),
        "unchecked": found.unchecked.iter().map(|(key, why)| {
            json!({ "key": &**key, "why": why.sentence() })
        }).collect::<Vec<_>>(),
        "lost_updates": measure(&found.lost_updates),
        "stale_reads": measure(&found.stale_reads),
        "backward_reads": measure(&found.backward_reads),
        "duplicated_effects": measure(&found.duplicated_effects),
    })
}

fn witness_json(witness: &Witness, names: &Names) -> Value {
    let content = |content: &Content| match content {
        Content::Number(number) => json!(number),
        Content::List(elements) => json!(elements),
    };
    json!({
        "key": &*witness.key,
        "object": witness.object.word(),
        "legal": witness.legal,
        "tail": witness.tail.iter().map(|it| operation_json(it, names)).collect::<Vec<_>>(),
        "contents": witness.contents.iter().map(content).collect::<Vec<_>>(),
        "stuck": operation_json(&witness.stuck, names),
    })
}

/// An operation as a JSON object, also used for exports.
pub(crate) fn operation_json(it: &Operation, names: &Names) -> Value {
    let is_ended = it.outcome.is_ok();
    json!({
        "client": names.client(it.client),
        "key": &*it.key,
        "command": it.kind.name(),
        "asked": asked_json(&it.kind),
        "told": told_json(&it.outcome),
        "outcome": outcome_word(&it.outcome),
        "invoked_ms": millis_json(Millis::from_ns(it.invoked_ns)),
        "told_ms": is_ended.then(|| millis_json(Millis::from_ns(it.told_ns))),
        "node": it.answered_by.map(|place| names.place(place)),
    })
}

/// `ok`, `failed` (no effect) or `unknown`.
pub(crate) const fn outcome_word(outcome: &OperationOutcome) -> &'static str {
    match outcome {
        OperationOutcome::Failed(_) => "failed",
        OperationOutcome::Unknown => "unknown",
        _ => "ok",
    }
}

fn asked_json(kind: &OperationKind) -> Value {
    match kind {
        OperationKind::Get
        | OperationKind::List
        | OperationKind::Increment
        | OperationKind::Pop
        | OperationKind::Members
        | OperationKind::Fields
        | OperationKind::Scores
        | OperationKind::CreateGroup
        | OperationKind::ReadGroup
        | OperationKind::ClaimEntry => Value::Null,
        OperationKind::Set(number)
        | OperationKind::Append(number)
        | OperationKind::AddMember(number)
        | OperationKind::RemoveMember(number)
        | OperationKind::AddEntry(number)
        | OperationKind::Unlock(number) => json!(number),
        OperationKind::EnterMember(member) | OperationKind::IncrementScore(member) => json!(&**member),
        OperationKind::SetField(write) => {
            json!({ "field": &*write.field, "value": write.value, "for_ms": write.for_ms })
        }
        OperationKind::Lock { token, for_ms } => json!({ "value": token, "for_ms": for_ms }),
        OperationKind::AcknowledgeEntry(entry) => entry_json(entry),
        OperationKind::SetFor { value, for_ms } | OperationKind::Fill { value, for_ms } => {
            json!({ "value": value, "for_ms": for_ms })
        }
        OperationKind::Expire { for_ms } => json!({ "for_ms": for_ms }),
        OperationKind::Together(parts) | OperationKind::Transaction(parts) => parts
            .iter()
            .map(|part| {
                json!({ "key": &*part.key, "command": part.kind.name(), "asked": asked_json(&part.kind) })
            })
            .collect(),
    }
}

fn entry_json(entry: &StreamEntry) -> Value {
    json!({ "id": &*entry.id, "value": entry.value })
}

fn told_json(outcome: &OperationOutcome) -> Value {
    match outcome {
        OperationOutcome::Written | OperationOutcome::Unknown => Value::Null,
        OperationOutcome::Counted(count) => json!(count),
        OperationOutcome::Read(number) => json!(number),
        OperationOutcome::Listed(elements) => json!(elements[..]),
        OperationOutcome::Fields(fields) => {
            fields.iter().map(|(field, value)| json!([&**field, value])).collect()
        }
        OperationOutcome::Delivered(entry) => entry.as_deref().map_or(Value::Null, entry_json),
        OperationOutcome::Parts(parts) => parts.iter().map(told_json).collect(),
        OperationOutcome::Failed(why) => json!(&**why),
    }
}
