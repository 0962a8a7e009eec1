//! What users of release 0.3 wrote or stored, used with this build. The lists in this folder add to those in `../0.2`.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::binary::{CommandOutput, free_path, object, path, rcsim};

/// This folder, from where commands run.
const FOLDER: &str = "tests/compatibility/0.3";

/// Exit code, and the words after `rcsim`.
const COMMAND_LINES: &[(i32, &str)] = &[
    (0, "new"),
    (0, "new failover -"),
    (0, "new rollout -"),
    (0, "new zone -"),
    (0, "new node-timeout -"),
    (0, "new upgrade -"),
    (0, "lookup S10 el-11 X-5 RC0207 promoted crash cluster-node-timeout valkey-9.1 isolated-master 5"),
    (0, "list settings timeout --all"),
    (0, "test-client --print-adapter redis-py"),
    (0, "test-client --list --situation master-crashes+slot-moves"),
    (5, "run FOLDER/../0.2/scenario.json --until 3s --require-judged"),
    (2, "lookup no-such-code"),
    (2, "test-client --list --situation no-such-situation"),
];

#[test]
#[ignore = "slow"]
fn command_lines_end_with_the_same_exit_codes() {
    for (code, line) in COMMAND_LINES {
        run_line(line, *code);
    }
}

/// Arguments are parsed in order, so `--help` is only reached after a valid option, and nothing is run.
#[test]
#[ignore = "slow"]
fn every_command_still_accepts_its_options_and_their_values() {
    for (command, options) in word_lists(include_str!("options.txt")) {
        for option in options.chain([""]) {
            run_line(&format!("{command} {option} --help"), 0);
        }
    }
}

#[test]
#[ignore = "slow"]
fn lists_keep_their_names() {
    for (command, names) in word_lists(include_str!("names.txt")) {
        let list = run_line(command, 0).stdout;
        for name in names {
            assert!(
                list.lines().any(|line| line.split(' ').next() == Some(name)),
                "{command} has lost {name}"
            );
        }
    }
}

/// Each line of `scenario-keys.txt` is a path in a scenario, with the keys and the `=values` that are allowed there.
#[test]
fn the_scenario_format_still_has_its_keys_and_values() {
    let schema = object(&run_line("schema", 0));
    for (place, words) in word_lists(include_str!("scenario-keys.txt")) {
        let mut parts = Vec::new();
        add_alternatives(&schema, &schema, &mut parts);
        for key in place.split('/').filter(|key| !key.is_empty()) {
            for part in std::mem::take(&mut parts) {
                add_alternatives(&schema, &part["properties"][key], &mut parts);
            }
        }
        for word in words {
            let allows = |part: &&Value| match word.strip_prefix('=') {
                Some(value) => part["const"] == value || elements(&part["enum"]).contains(&json!(value)),
                None => part["properties"].get(word).is_some(),
            };
            assert!(parts.iter().any(allows), "{place} has lost {word}");
        }
    }
}

/// The stored output has only the first element of each array, empty values, and no counts by name.
#[test]
#[ignore = "slow"]
fn a_reader_of_any_json_output_finds_all_that_it_knows() {
    for old in include_str!("outputs.jsonl").lines().map(parse) {
        let command = old["command"].as_str().expect("a command line");
        assert_same_shape(&old["output"], &object(&run_line(command, 0)), command);
    }
}

/// `audit.json` has the audit as a shell script.
#[test]
#[ignore = "slow"]
fn saved_plans_still_pass() {
    for plan in ["audit", "commands", "drills", "mistakes", "nemesis", "races"] {
        let report = run_line(&format!("run FOLDER/plans/{plan}.json --quiet --format json"), 0);
        assert_eq!(parse(&report.stdout)["version"].as_str().and_then(|it| it.get(..9)), Some("redis-7.0"));
    }
}

#[test]
#[ignore = "slow"]
fn a_stored_sweep_keeps_its_findings_and_new_runs_join_their_groups() {
    let old = parse(include_str!("sweep/summary.json"));
    let groups = |summary: &Value| columns(&summary["findings"], &["signature", "id", "kind", "seeds"]);
    let merged = merge("sweep");
    assert_same_shape(&old, &merged, "merge");
    assert_eq!(groups(&merged), groups(&old));

    let folder = copy_of("sweep", "resumed-sweep-0.3");
    let first = include_str!("sweep/results.jsonl").split_inclusive('\n').next().expect("two results");
    fs::write(folder.join("results.jsonl"), first).expect("a scratch file");
    let resumed = object(&rcsim(&["explore", "--format=json", "--resume", path(&folder)]));
    // Every election shows S2 and S4, because their safeguards are off.
    assert_eq!(groups(&resumed)[..2], groups(&old)[..2]);
    run_line("run FOLDER/sweep/failures/seed-1.json --quiet", 1);
}

#[test]
fn a_stored_gate_keeps_its_regression_and_its_marks() {
    let (old, merged) = (parse(include_str!("gate/summary.json")), merge("gate"));
    assert_same_shape(&old, &merged, "merge");
    for (list, keys) in
        [("regressions", ["kind", "mark", "seed", "counts"]), ("marks", ["kind", "mark", "patched", "base"])]
    {
        assert_eq!(columns(&merged["gate"][list], &keys), columns(&old["gate"][list], &keys));
    }
    assert_eq!(merged["exit"], 1);
    // The model replies as the base does.
    run_line("run FOLDER/gate/changes/regression-1.json --quiet", 0);
}

#[test]
#[ignore = "slow"]
fn an_adapter_is_still_understood() {
    let report = object(&run_line(
        "test-client --situation healthy --jobs 4 --format json -- python3 FOLDER/adapter.py",
        0,
    ));
    assert!(elements(&report["tests"]).len() >= 18, "each workload has a test: {report}");
}

/// Beside the failure of this test, the file names every workload and every check.
#[test]
#[ignore = "slow"]
fn a_file_of_expected_failures_still_excuses_them() {
    let test =
        "test-client --situation master-stays-away --workload commands --recover-within 3s --format json";
    let ended =
        run_line(&format!("{test} --expect FOLDER/expected-failures.txt -- python3 FOLDER/adapter.py"), 0);
    let report = object(&ended);
    assert_eq!(report["tests"][0]["outcome"], "expected-failure");
    assert_same_shape(&parse(include_str!("test-client.json")), &report, test);
}

fn run_line(line: &str, code: i32) -> CommandOutput {
    let ended = rcsim(&line.replace("FOLDER", FOLDER).split_whitespace().collect::<Vec<_>>());
    assert_eq!(ended.code, code, "rcsim {line}\n{}{}", ended.stdout, ended.stderr);
    ended
}

/// The summary of a stored folder.
fn merge(name: &str) -> Value {
    let (part, whole) = (copy_of(name, &format!("{name}-0.3")), free_path(&format!("merged-{name}-0.3")));
    object(&rcsim(&["merge", "--format=json", path(&part), "--out", path(&whole)]))
}

fn copy_of(name: &str, copy: &str) -> PathBuf {
    let copy = free_path(copy);
    copy_folder(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(FOLDER).join(name), &copy);
    copy
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a scratch folder");
    for file in fs::read_dir(from).expect("it is committed").map(|it| it.expect("it can be read")) {
        match file.path().is_dir() {
            true => copy_folder(&file.path(), &to.join(file.file_name())),
            false => _ = fs::copy(file.path(), to.join(file.file_name())).expect("a scratch file"),
        }
    }
}

/// Splits each line of the form `heading: word word …`.
fn word_lists(text: &str) -> impl Iterator<Item = (&str, impl Iterator<Item = &str>)> {
    let lines = text.lines().map(|line| line.split_once(':').expect("heading: words"));
    lines.map(|(heading, words)| (heading, words.split_whitespace()))
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).expect("it is JSON")
}

fn elements(array: &Value) -> &[Value] {
    array.as_array().map_or(&[], Vec::as_slice)
}

/// The values of these keys in each element.
fn columns(array: &Value, keys: &[&str]) -> Vec<Value> {
    elements(array).iter().map(|row| keys.iter().map(|key| row[key].clone()).collect()).collect()
}

/// Adds the parts of a schema that describe one value: `part` itself, its alternatives, and its elements.
fn add_alternatives<'s>(schema: &'s Value, part: &'s Value, found: &mut Vec<&'s Value>) {
    if !part.is_object() || found.iter().any(|known| std::ptr::eq(*known, part)) {
        return;
    }
    found.push(part);
    let referenced = part["$ref"].as_str().and_then(|reference| schema.pointer(&reference[1..]));
    let listed = ["oneOf", "anyOf", "allOf"].iter().flat_map(|key| elements(&part[key]));
    for inner in referenced.into_iter().chain(listed).chain([&part["items"], &part["additionalProperties"]]) {
        add_alternatives(schema, inner, found);
    }
}

/// `new` must have all keys of `old`, with the same types. Null and empty arrays say nothing about a type.
fn assert_same_shape(old: &Value, new: &Value, place: &str) {
    match (old, new) {
        (Value::Null, _) | (_, Value::Null) => {}
        (Value::Object(old), Value::Object(new)) => {
            for (key, old) in old {
                let new = new.get(key).unwrap_or_else(|| panic!("{place} has lost {key}"));
                assert_same_shape(old, new, &format!("{place}.{key}"));
            }
        }
        (Value::Array(old), Value::Array(new)) => {
            old.iter().zip(new).take(1).for_each(|(old, new)| assert_same_shape(old, new, place));
        }
        _ => assert!(
            std::mem::discriminant(old) == std::mem::discriminant(new),
            "{place} is {new}, and was {old}"
        ),
    }
}
