//! The oracle for a report's closing lines: what the clients of generated scenarios have seen.
//!
//! The claims are read from the report's JSON and text, as a user gets them. Nothing here uses `Impact` or the ledger.
//!
//! | Module | Contents |
//! |---|---|
//! | `generator` | scenarios that crash, cut, refuse, pause and evict, under a dense client |
//! | `completeness` | the keys and actions that the generator leaves out, and why |
//! | `application` | a user's program beside that client |
//! | `history` | the requests of that client, and the list elements that it misses |
//! | `outages` | confirms the rows `down` and `no writes` |
//! | `totals` | confirms the other rows |
//! | `keys` | confirms lost and evicted keys with the nodes' own |
//! | `loss_causes` | confirms the facts that each cause of a loss asserts |
//! | `advice` | follows each repair in a longer scenario |
//! | `cases` | small scenarios whose closing lines are known |
//!
//! `RCSIM_ANSWERS=1..2000` selects other seeds for the two tests on generated scenarios.

mod advice;
mod application;
mod cases;
mod completeness;
mod generator;
mod history;
mod keys;
mod loss_causes;
mod outages;
mod totals;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;

use rcsim_observe::{Operation, Summary};
use rcsim_runner::{Keep, Options, Servers};
use rcsim_scenario::Scenario;
use serde_json::{Value, json};

/// A finished run, and what its report claims.
#[derive(Clone)]
struct Report {
    /// The scenario as its file has it.
    plan: Value,
    run: Summary,
    /// The object `answer` of the JSON report.
    answer: Value,
    /// `None` with server binaries.
    keys: Option<keys::KeyLists>,
}

impl Report {
    fn of(plan: Value, seed: u64, servers: &Servers) -> Report {
        let options = Options { keep: Keep::All, operations: true, ..Options::seeded(seed) };
        let scenario = parse(&plan);
        let is_model = servers.is_empty();
        let mut counter = keys::KeyLists::default();
        let servers = &if scenario.runs_programs() { application::servers() } else { servers.clone() };
        let ran = rcsim_runner::run_with_repairs(&scenario, &options, servers, &|| true, &mut counter);
        let (run, _) = ran.unwrap_or_else(|error| panic!("{error}\n{plan}"));
        let keys = is_model.then(|| {
            let mut lists = counter.for_repetition();
            let again = rcsim_runner::run_with_servers(&scenario, &options, servers, &|| true, &mut lists);
            assert_eq!(again.expect("it ran before").0.fingerprint, run.fingerprint);
            lists
        });
        Report { plan, keys, answer: rcsim_report::answer::to_json(&run), run }
    }

    /// The lines of a row; empty if the report lacks it.
    fn row(&self, label: &str) -> String {
        let rows = list(&self.answer["rows"]).iter().filter(|row| row["label"] == label);
        rows.flat_map(|row| list(&row["lines"])).map(text).collect::<Vec<_>>().join("\n")
    }

    fn confirm(&self, servers: &Servers) -> Result<(), String> {
        outages::check(self)?;
        totals::check(self)?;
        keys::check(self)?;
        loss_causes::check(&parse(&self.plan), &self.run)?;
        advice::check(self, servers)
    }
}

fn parse(plan: &Value) -> Scenario {
    let parsed = rcsim_scenario::parse(&plan.to_string(), "plan", &rcsim_runner::vocabulary());
    parsed.unwrap_or_else(|errors| panic!("{errors}"))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn ensure(holds: bool, complaint: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(complaint()) }
}

fn binary(path: &Path) -> Servers {
    Servers::default().on_all_nodes(rcsim_processes::open(path).expect("a server binary"))
}

/// Confirms the reports of these seeds, and returns how many of them made each kind of claim.
fn sweep(default: RangeInclusive<u64>, servers: &Servers) -> BTreeMap<String, u32> {
    let seeds = std::env::var("RCSIM_ANSWERS").map_or(default, |range| {
        let ends =
            range.split_once("..").and_then(|(first, last)| Some(first.parse().ok()?..=last.parse().ok()?));
        ends.expect("RCSIM_ANSWERS is a range of seeds, such as 1..2000")
    });
    let mut claims = BTreeMap::<String, u32>::new();
    let mut wrong = 0;
    for seed in seeds {
        let plan = generator::plan(seed, servers.is_empty());
        if !application::IS_SUPPORTED && parse(&plan).runs_programs() {
            continue;
        }
        let report = Report::of(plan, seed, servers);
        let rows = list(&report.answer["rows"]).iter().filter(|row| row["fine"] == false);
        let mut kinds: Vec<&str> =
            rows.map(|row| text(&row["label"])).chain(outages::causes(&report)).collect();
        kinds.extend(
            ["repairs", "open_slots", "failing_clients", "data_losses"]
                .into_iter()
                .filter(|key| !list(&report.answer[key]).is_empty()),
        );
        kinds.extend(
            report.run.losses.iter().any(|loss| loss.client > 0).then_some("lost by the application"),
        );
        kinds.sort_unstable();
        kinds.dedup();
        kinds.into_iter().for_each(|kind| *claims.entry(kind.to_owned()).or_default() += 1);
        if let Err(complaint) = report.confirm(servers) {
            let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("answers-{seed}.json"));
            std::fs::write(&file, report.plan.to_string()).expect("the folder is writable");
            println!("{}: {complaint}", file.display());
            wrong += 1;
        }
    }
    println!("runs with each claim: {claims:?}");
    assert_eq!(wrong, 0, "the clients contradict so many reports");
    claims
}

#[test]
#[ignore = "slow"]
fn clients_confirm_the_closing_lines() {
    let claims = sweep(1..=40, &Servers::default());
    for kind in [
        "client-pause",
        "no-replicas",
        "out-of-memory",
        "lost",
        "failed",
        "healed",
        "open_slots",
        "repairs",
        "data_losses",
    ] {
        assert!(claims.contains_key(kind), "no report had {kind}; use more seeds");
    }
}

#[test]
#[ignore = "slow"]
fn an_instant_takeover_excuses_its_failed_requests_but_no_later_outage() {
    if !application::IS_SUPPORTED {
        return;
    }
    let mut plan = generator::without_faults();
    plan["timeline"] = json!([
        { "at": "1s", "exec": [application::PATH], "as": application::HOST },
        { "when": { "command": "*", "nth": 2 }, "lose-write": true, "for": "500ms" },
        { "at": "2s", "crash": "masters", "for": "500ms" },
    ]);
    let mut report = Report::of(plan, 1, &Servers::default());
    let is_early_failure = |it: &Operation| !it.outcome.is_ok() && history::ms(it.ended_ns) < 1_500.0;
    assert!(report.run.operations.iter().any(is_early_failure));
    assert_eq!(outages::check(&report), Ok(()));

    report.answer["outages"] = json!([]);
    assert!(outages::check(&report).is_err_and(|complaint| complaint.starts_with("a request failed")));
}

#[test]
#[ignore = "needs server binaries"]
fn binary_closing_lines_are_confirmed_too() {
    crate::binaries::binaries().iter().for_each(|path| _ = sweep(1..=2, &binary(path)));
}

#[test]
#[ignore = "slow"]
fn a_falsified_report_is_rejected() {
    let mut plan = generator::without_faults();
    plan["timeline"] = json!([
        { "at": "2s", "command": { "node": "n3", "argv": ["CONFIG", "SET", "min-replicas-to-write", "2"] } },
        { "at": "5s", "command": { "node": "n3", "argv": ["CONFIG", "SET", "min-replicas-to-write", "0"] } },
        { "at": "12s", "crash": ["n1", "n2"] },
    ]);
    let servers = Servers::default();
    let report = Report::of(plan, 1, &servers);
    assert_eq!(report.confirm(&servers), Ok(()));
    for (pointer, lie) in [
        ("/write_outages/0/shards", json!([])),
        ("/write_outages/0/shards/0/cause", json!("out-of-memory")),
        ("/write_outages/0/shards/0/until_ms", json!(5_500)),
        ("/write_outages/0/shards/0/until_ms", json!(4_500)),
        ("/outages/0/shards/0/from_ms", json!(13_000)),
        ("/down_ms", json!(1_000)),
        ("/requests/served", json!(1)),
        ("/lost_writes", json!(1)),
        ("/lost_keys", json!(100)),
        ("/lost_bytes", json!(1)),
        ("/data_losses", json!([{ "keys": 1, "bytes": 0 }])),
        ("/evicted_keys", json!(1)),
        ("/open_slots", json!([1])),
        ("/failing_clients", json!([])),
        ("/repairs/1/lost_writes", json!(0)),
        ("/repairs/0/steps", json!([])),
    ] {
        let mut falsified = report.clone();
        *falsified.answer.pointer_mut(pointer).expect(pointer) = lie;
        assert!(falsified.confirm(&servers).is_err(), "{pointer}");
    }
}
