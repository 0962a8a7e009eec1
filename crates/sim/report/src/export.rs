//! Exports histories for other tools: EDN as written by Jepsen, and JSON lines.
//!
//! In EDN an operation is two maps, its start and its end, in order of time. A register uses `:read` and `:write`, a
//! counter `:add` and `:read`, each with the pair of key and value that Jepsen uses for independent keys. Lists and
//! operations on several keys are transactions of micro-operations (`:append`, `:r`, `:w`, `:add`), as read by Elle.
//! Ends are `:ok`, `:fail` (no effect) and `:info` (unknown).
//!
//! A Jepsen process executes one operation at a time, and none after an `:info`. So a client of rcsim becomes as many
//! processes as it needs; `:client` contains its name.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use rcsim_observe::{Names, Operation, OperationKind, OperationOutcome, StreamEntry, Summary};
use rcsim_protocol::SharedSort;

use crate::history::operation_json;
use crate::requests::RunRequests;

/// Writes the kept operations as JSON lines: one object per operation, in the order of their ends. The requests of
/// applications follow.
pub fn write_history_lines(sink: &mut dyn Write, summary: &Summary) -> io::Result<()> {
    for operation in &summary.operations {
        writeln!(sink, "{}", operation_json(operation, &summary.names))?;
    }
    RunRequests::of(summary).all().into_iter().try_for_each(|it| writeln!(sink, "{}", it.to_json()))
}

/// Writes the kept operations as EDN: one map per line.
pub fn write_history_edn(sink: &mut dyn Write, summary: &Summary) -> io::Result<()> {
    let operations = &summary.operations;
    let mut processes = Processes::default();
    for (index, moment) in moments(operations).into_iter().enumerate() {
        let operation = &operations[moment.operation];
        let process = processes.of(moment, operation);
        let (kind, time) = match moment.is_end {
            true => (end_word(&operation.outcome), operation.told_ns),
            false => ("invoke", operation.invoked_ns),
        };
        let told = moment.is_end.then_some(&operation.outcome);
        writeln!(
            sink,
            "{{:index {index}, :time {time}, :type :{kind}, :process {process}, {}{}}}",
            function(operation, told),
            more(operation, told, &summary.names)
        )?;
    }
    Ok(())
}

/// The start or the end of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct OperationEdge {
    at_ns: u64,
    /// At the same instant, ends come before starts, except for an operation that starts and ends at that instant.
    rank: u8,
    operation: usize,
    is_end: bool,
}

fn moments(operations: &[Operation]) -> Vec<OperationEdge> {
    let mut moments = Vec::with_capacity(2 * operations.len());
    for (index, it) in operations.iter().enumerate() {
        let at_once = it.told_ns <= it.invoked_ns;
        moments.push(OperationEdge { at_ns: it.invoked_ns, rank: 1, operation: index, is_end: false });
        let rank = if at_once { 2 } else { 0 };
        let at_ns = it.told_ns.max(it.invoked_ns);
        moments.push(OperationEdge { at_ns, rank, operation: index, is_end: true });
    }
    moments.shared_sort();
    moments
}

/// Assigns operations to processes.
#[derive(Default)]
struct Processes {
    count: u32,
    /// For each client, the processes without an operation in progress.
    idle: BTreeMap<u32, BTreeSet<u32>>,
    busy: BTreeMap<usize, u32>,
}

impl Processes {
    fn of(&mut self, moment: OperationEdge, operation: &Operation) -> u32 {
        let idle = self.idle.entry(operation.client).or_default();
        if !moment.is_end {
            let process = idle.pop_first().unwrap_or_else(|| {
                self.count += 1;
                self.count - 1
            });
            self.busy.insert(moment.operation, process);
            return process;
        }
        let process = self.busy.remove(&moment.operation).expect("what ends has begun");
        if operation.outcome != OperationOutcome::Unknown {
            idle.insert(process);
        }
        process
    }
}

const fn end_word(outcome: &OperationOutcome) -> &'static str {
    match outcome {
        OperationOutcome::Failed(_) => "fail",
        OperationOutcome::Unknown => "info",
        _ => "ok",
    }
}

/// `:f :read, :value ["k" 7]`.
fn function(operation: &Operation, told: Option<&OperationOutcome>) -> String {
    let key = text(&operation.key);
    let pair = |function: &str, value: String| format!(":f :{function}, :value [{key} {value}]");
    match (&operation.kind, told) {
        (OperationKind::Get, Some(OperationOutcome::Read(Some(number)))) => pair("read", number.to_string()),
        (OperationKind::Get, _) => pair("read", "nil".to_owned()),
        (
            OperationKind::Set(value)
            | OperationKind::SetFor { value, .. }
            | OperationKind::Fill { value, .. },
            _,
        ) => pair("write", value.to_string()),
        (OperationKind::Increment, _) => pair("add", "1".to_owned()),
        (OperationKind::Expire { for_ms }, _) => pair("expire", for_ms.to_string()),
        (OperationKind::Append(_) | OperationKind::List, _) => {
            format!(":f :txn, :value [{}]", micro(&operation.key, &operation.kind, told))
        }
        (OperationKind::Together(parts) | OperationKind::Transaction(parts), _) => {
            let told = |index: usize| match told {
                Some(OperationOutcome::Parts(outcomes)) => outcomes.get(index),
                _ => None,
            };
            let parts = parts.iter().enumerate();
            let all: Vec<String> =
                parts.map(|(index, part)| micro(&part.key, &part.kind, told(index))).collect();
            format!(":f :txn, :value [{}]", all.join(" "))
        }
        (kind, told) => pair(&function_word(kind), value(kind, told)),
    }
}

/// The command in small letters, for types that Jepsen has no common form for.
fn function_word(kind: &OperationKind) -> String {
    match kind {
        OperationKind::Lock { .. } => "lock".to_owned(),
        OperationKind::Unlock(_) => "unlock".to_owned(),
        kind => kind.name().to_lowercase().replace(' ', "-"),
    }
}

/// What an operation sent, or what a read got.
fn value(kind: &OperationKind, told: Option<&OperationOutcome>) -> String {
    let entry = |entry: &StreamEntry| format!("[{} {}]", text(&entry.id), entry.value);
    match (kind, told) {
        (_, Some(OperationOutcome::Listed(elements))) => {
            let members: Vec<String> = elements.iter().map(u64::to_string).collect();
            format!("[{}]", members.join(" "))
        }
        (_, Some(OperationOutcome::Fields(fields))) => {
            let fields: Vec<String> =
                fields.iter().map(|(field, value)| format!("{} {value}", text(field))).collect();
            format!("{{{}}}", fields.join(" "))
        }
        (_, Some(OperationOutcome::Read(Some(element)))) => element.to_string(),
        (_, Some(OperationOutcome::Delivered(Some(delivered)))) => entry(delivered),
        (OperationKind::AcknowledgeEntry(acknowledged), _) => entry(acknowledged),
        (OperationKind::SetField(write), _) => format!("[{} {}]", text(&write.field), write.value),
        (OperationKind::EnterMember(member) | OperationKind::IncrementScore(member), _) => text(member),
        (
            OperationKind::AddMember(element)
            | OperationKind::RemoveMember(element)
            | OperationKind::AddEntry(element)
            | OperationKind::Lock { token: element, .. }
            | OperationKind::Unlock(element),
            _,
        ) => element.to_string(),
        _ => "nil".to_owned(),
    }
}

/// A micro-operation of a transaction: `[:r "k" 7]`.
fn micro(key: &str, kind: &OperationKind, told: Option<&OperationOutcome>) -> String {
    let key = text(key);
    match (kind, told) {
        (OperationKind::Get, Some(OperationOutcome::Read(Some(number)))) => format!("[:r {key} {number}]"),
        (OperationKind::List, Some(OperationOutcome::Listed(elements))) => {
            let elements: Vec<String> = elements.iter().map(u64::to_string).collect();
            format!("[:r {key} [{}]]", elements.join(" "))
        }
        (OperationKind::Append(element), _) => format!("[:append {key} {element}]"),
        (OperationKind::Increment, _) => format!("[:add {key} 1]"),
        (
            OperationKind::Set(value)
            | OperationKind::SetFor { value, .. }
            | OperationKind::Fill { value, .. },
            _,
        ) => format!("[:w {key} {value}]"),
        _ => format!("[:r {key} nil]"),
    }
}

/// Additional fields that Jepsen does not need.
fn more(operation: &Operation, told: Option<&OperationOutcome>, names: &Names) -> String {
    let mut more = format!(
        ", :client {}, :command {}",
        text(&names.client(operation.client)),
        text(operation.kind.name())
    );
    match told {
        Some(OperationOutcome::Counted(count)) => more.push_str(&format!(", :told {count}")),
        Some(OperationOutcome::Failed(why)) => more.push_str(&format!(", :error {}", text(why))),
        _ => {}
    }
    if let Some(place) = operation.answered_by
        && told.is_some()
    {
        more.push_str(&format!(", :node {}", text(&names.place(place))));
    }
    more
}

/// An EDN string.
fn text(text: &str) -> String {
    let mut quoted = String::from("\"");
    for c in text.chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            '\n' => quoted.push_str("\\n"),
            '\r' => quoted.push_str("\\r"),
            '\t' => quoted.push_str("\\t"),
            _ => quoted.push(c),
        }
    }
    quoted.push('"');
    quoted
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::example;

    fn operation(times: (u64, u64), kind: OperationKind, outcome: OperationOutcome) -> Operation {
        Operation {
            client: 0,
            key: "a \"key\"".into(),
            kind,
            invoked_ns: times.0,
            ended_ns: times.1,
            told_ns: times.1,
            outcome,
            answered_by: None,
            replicas: None,
            fsyncs: 0,
            is_fsynced_by_master: false,
            unanswered: false,
        }
    }

    fn edn(operations: Vec<Operation>) -> Vec<String> {
        let summary = Summary { operations, ..example::summary() };
        let mut bytes = Vec::new();
        write_history_edn(&mut bytes, &summary).expect("a vector takes everything");
        String::from_utf8(bytes).expect("EDN is text").lines().map(str::to_owned).collect()
    }

    #[test]
    fn an_operation_is_its_beginning_and_its_end() {
        let lines = edn(vec![
            operation((1, 5), OperationKind::Set(7), OperationOutcome::Written),
            operation((5, 9), OperationKind::Get, OperationOutcome::Read(Some(7))),
        ]);
        assert_eq!(
            lines,
            [
                r#"{:index 0, :time 1, :type :invoke, :process 0, :f :write, :value ["a \"key\"" 7], :client "c1", :command "SET"}"#,
                r#"{:index 1, :time 5, :type :ok, :process 0, :f :write, :value ["a \"key\"" 7], :client "c1", :command "SET"}"#,
                r#"{:index 2, :time 5, :type :invoke, :process 0, :f :read, :value ["a \"key\"" nil], :client "c1", :command "GET"}"#,
                r#"{:index 3, :time 9, :type :ok, :process 0, :f :read, :value ["a \"key\"" 7], :client "c1", :command "GET"}"#,
            ]
        );
    }

    #[test]
    fn other_types_are_told_by_their_commands() {
        let entry = Arc::new(StreamEntry { id: "5-0".into(), value: 7 });
        let field = |value| (Arc::from("field:1"), value);
        let told = [
            (OperationKind::AddMember(7), OperationOutcome::Counted(1), ":f :sadd, :value [\"k\" 7]"),
            (
                OperationKind::Members,
                OperationOutcome::Listed([7, 8].into()),
                ":f :smembers, :value [\"k\" [7 8]]",
            ),
            (
                OperationKind::Fields,
                OperationOutcome::Fields([field(7), field(8)].into()),
                ":f :hgetall, :value [\"k\" {\"field:1\" 7 \"field:1\" 8}]",
            ),
            (OperationKind::Pop, OperationOutcome::Read(Some(7)), ":f :blpop, :value [\"k\" 7]"),
            (OperationKind::Pop, OperationOutcome::Read(None), ":f :blpop, :value [\"k\" nil]"),
            (
                OperationKind::ReadGroup,
                OperationOutcome::Delivered(Some(entry.clone())),
                ":f :xreadgroup, :value [\"k\" [\"5-0\" 7]]",
            ),
            (
                OperationKind::AcknowledgeEntry(entry),
                OperationOutcome::Counted(1),
                ":f :xack, :value [\"k\" [\"5-0\" 7]]",
            ),
            (OperationKind::Unlock(7), OperationOutcome::Counted(1), ":f :unlock, :value [\"k\" 7]"),
        ];
        for (kind, outcome, expected) in told {
            let operation = Operation { key: "k".into(), ..operation((1, 2), kind, outcome) };
            assert_eq!(function(&operation, Some(&operation.outcome)), expected);
        }
    }

    #[test]
    fn a_process_does_one_thing_at_a_time_and_none_after_info() {
        let processes: Vec<String> = edn(vec![
            operation((1, 5), OperationKind::Increment, OperationOutcome::Unknown),
            operation((2, 6), OperationKind::Increment, OperationOutcome::Counted(2)),
            operation((7, 8), OperationKind::List, OperationOutcome::Listed(Arc::new([3, 4]))),
        ])
        .iter()
        .map(|line| line.split(", ").skip(2).take(2).collect::<Vec<_>>().join(" "))
        .collect();
        assert_eq!(
            processes,
            [
                ":type :invoke :process 0",
                ":type :invoke :process 1",
                ":type :info :process 0",
                ":type :ok :process 1",
                ":type :invoke :process 1",
                ":type :ok :process 1",
            ]
        );
    }
}
