//! What clients saw, judged by what they were told: whole transactions, and nothing that was never written.

use std::collections::BTreeSet;

use rcsim_observe::{Operation, OperationKind, OperationOutcome};
use rcsim_runner::Options;

use crate::committed::SCENARIOS;

/// The history of a committed scenario.
fn history(name: &str) -> Vec<Operation> {
    let committed = SCENARIOS.iter().find(|committed| committed.name == name).expect("it is committed");
    rcsim_runner::run(&committed.scenario, &Options { operations: true, ..Options::seeded(committed.seed) })
        .operations
}

/// What was read of several keys at once: one set of numbers per read.
fn reads_of_several(history: &[Operation]) -> impl Iterator<Item = BTreeSet<Option<u64>>> {
    history.iter().filter(|operation| !operation.kind.is_write()).filter_map(|operation| {
        let OperationOutcome::Parts(outcomes) = &operation.outcome else { return None };
        let number = |outcome: &OperationOutcome| match outcome {
            OperationOutcome::Read(number) => Some(*number),
            _ => None,
        };
        outcomes.iter().map(number).collect()
    })
}

#[test]
#[ignore = "slow"]
fn rp_3_a_transaction_is_seen_whole_or_not_at_all_also_across_a_failover() {
    let history = history("library/transactions-across-a-failover");
    let seen: Vec<BTreeSet<Option<u64>>> = reads_of_several(&history).collect();
    assert!(seen.len() > 1_000, "only {} reads", seen.len());
    let torn = seen.iter().find(|numbers| numbers.len() != 1);
    assert_eq!(torn, None, "keys that are only written together never differ");
}

#[test]
#[ignore = "slow"]
fn what_is_read_was_written_by_a_client() {
    let history = history("library/transactions-across-a-failover");
    let mut written = BTreeSet::new();
    for operation in &history {
        if let OperationKind::Together(parts) | OperationKind::Transaction(parts) = &operation.kind {
            written.extend(parts.iter().filter_map(|part| match part.kind {
                OperationKind::Set(number) => Some((part.key.clone(), number)),
                _ => None,
            }));
        }
    }
    let mut read = 0;
    for operation in &history {
        operation.each_part(&mut |key, _, outcome| {
            if let OperationOutcome::Read(Some(number)) = outcome {
                read += 1;
                assert!(written.contains(&(key.clone(), *number)), "nobody wrote {key} = {number}");
            }
        });
    }
    assert!(read > 1_000, "only {read} reads");
}

/// A MIGRATE to a node that does not want the keys, by a node that deletes them all the same; the client, which was stopped,
/// writes all of them anew.
const TAKEN_AWAY: &str = r#"{
    "name": "a MIGRATE that deletes too early",
    "cluster": { "masters": 3, "replicas": 0, "without": ["kept-until-accepted"] },
    "clients": [{ "name": "c1", "prefix": "basket", "keys": 1, "rate": "10/s", "reads": "0/1" }],
    "timeline": [
        { "at": "4s", "pause": "c1", "for": "4s" },
        { "at": "6s", "command": { "node": "n1", "argv": ["MIGRATE", "ip-of:n2", "port-of:n2", "basket:0", "0", "500"] } }
    ],
    "until": "12s"
}"#;

#[test]
fn s10a_what_was_taken_away_is_lost_though_it_is_written_again() {
    let scenario = crate::committed::parse(TAKEN_AWAY, "taken away");
    let summary = rcsim_runner::run(&scenario, &Options::seeded(1));
    let found: Vec<&str> = summary.findings.iter().map(|finding| finding.id.as_str()).collect();
    assert_eq!(found, ["S10"], "{:#?}", summary.findings);
    assert!(summary.clients.lost_acknowledged > 30, "{:?}", summary.clients);
}

// ---- exports ----------------------------------------------------------------------------------------------------

/// Any run of lists, counters and registers, with its operations.
fn exported() -> rcsim_observe::Summary {
    let committed = SCENARIOS.iter().find(|it| it.name == "library/two-masters-count-at-once");
    let committed = committed.expect("it is committed");
    let options = Options { operations: true, ..Options::seeded(committed.seed) };
    rcsim_runner::run(&committed.scenario, &options)
}

/// The map of a line of EDN, by the names of its keywords.
fn edn_map(line: &str) -> std::collections::BTreeMap<String, edn_format::Value> {
    let edn_format::Value::Map(map) = edn_format::parse_str(line).expect("EDN") else {
        panic!("a map: {line}")
    };
    let name = |key| match key {
        edn_format::Value::Keyword(keyword) => keyword.name().to_owned(),
        other => panic!("a keyword: {other:?}"),
    };
    map.into_iter().map(|(key, value)| (name(key), value)).collect()
}

#[test]
#[ignore = "slow"]
fn a_history_in_edn_is_read_back_and_every_process_does_one_thing_at_a_time() {
    use edn_format::Value;
    let summary = exported();
    let mut bytes = Vec::new();
    rcsim_report::write_history_edn(&mut bytes, &summary).expect("a vector takes everything");
    let text = String::from_utf8(bytes).expect("EDN is text");
    let mut busy = std::collections::BTreeMap::new();
    let mut retired = BTreeSet::new();
    let mut ended = 0;
    let mut last_ns = 0;
    let mut lines = 0_i64;
    for line in text.lines() {
        let map = edn_map(line);
        assert_eq!(map["index"], Value::Integer(lines));
        lines += 1;
        let (Value::Integer(process), Value::Integer(at_ns)) = (&map["process"], &map["time"]) else {
            panic!("integers: {line}")
        };
        assert!(*at_ns >= last_ns, "in order of time: {line}");
        last_ns = *at_ns;
        let Value::Keyword(kind) = &map["type"] else { panic!("a keyword: {line}") };
        match kind.name() {
            "invoke" => {
                assert!(!retired.contains(process), "after :info: {line}");
                assert!(busy.insert(*process, map["f"].clone()).is_none(), "two things at once: {line}");
            }
            other => {
                assert_eq!(busy.remove(process).as_ref(), Some(&map["f"]), "{line}");
                ended += usize::from(other == "ok");
                if other == "info" {
                    retired.insert(*process);
                }
            }
        }
    }
    let ok = summary.operations.iter().filter(|operation| operation.outcome.is_ok()).count();
    assert_eq!((lines as usize, ended), (2 * summary.operations.len(), ok));
    assert!(!retired.is_empty() && ok > 5_000, "the partition leaves some without an answer: {ok} ok");
}

#[test]
#[ignore = "slow"]
fn a_history_in_json_lines_is_read_back() {
    let summary = exported();
    let mut bytes = Vec::new();
    rcsim_report::write_history_lines(&mut bytes, &summary).expect("a vector takes everything");
    let text = String::from_utf8(bytes).expect("JSON is text");
    let lines: Vec<serde_json::Value> =
        text.lines().map(|line| serde_json::from_str(line).expect("an object")).collect();
    assert_eq!(lines.len(), summary.operations.len());
    for (line, operation) in lines.iter().zip(&summary.operations) {
        assert_eq!(
            (line["key"].as_str(), line["command"].as_str()),
            (Some(&*operation.key), Some(operation.kind.name()))
        );
        match &operation.outcome {
            OperationOutcome::Counted(count) => assert_eq!(line["told"].as_i64(), Some(*count)),
            OperationOutcome::Read(number) => assert_eq!(line["told"].as_u64(), *number),
            OperationOutcome::Unknown => assert_eq!(line["outcome"], "unknown"),
            _ => {}
        }
    }
}
