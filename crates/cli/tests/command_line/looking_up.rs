//! Tests of `check`, `plan`, `lookup`, `list`, `schema`, `bench`, `completions` and `man`.

use std::fs;

use crate::binary::{rcsim, rcsim_reading, run_text, scratch};

#[test]
fn the_committed_scenarios_are_well_formed() {
    let ended = rcsim(&["check", "scenarios"]);
    assert_eq!(ended.code, 0, "{}", ended.stdout);
    assert!(ended.stdout.lines().count() >= 21, "{}", ended.stdout);
    // The scenario of a bug may contain a cluster that causes warnings.
    let is_fine =
        |line: &str| line.starts_with("ok") || line.starts_with("warning") && line.contains("regressions/");
    assert!(ended.stdout.lines().all(is_fine), "{}", ended.stdout);
}

#[test]
fn check_tells_every_file_and_fails_if_one_is_wrong() {
    let folder = scratch("checked");
    fs::create_dir_all(&folder).expect("a scratch folder");
    fs::write(folder.join("right.json"), r#"{ "name": "right" }"#).expect("a file");
    fs::write(folder.join("wrong.json"), r#"{ "name": "wrong", "untill": "5s" }"#).expect("a file");
    let ended = rcsim(&["check", folder.to_str().expect("a plain path")]);
    assert_eq!(ended.code, 2);
    let states: Vec<&str> = ended.stdout.lines().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(states, ["ok", "error"]);
    assert!(ended.stderr.contains("until"), "{}", ended.stderr);
    let code = ended.stderr.split(['[', ']']).nth(1).expect("an error has a code");
    let explained = rcsim(&["lookup", code]);
    assert!(explained.code == 0 && explained.stdout.starts_with(code), "{}", explained.stdout);
}

#[test]
fn a_plan_is_a_scenario_without_chance_in_its_faults_and_runs_the_same() {
    let scenario = r#"{ "name": "chance", "cluster": { "settings": { "cluster-node-timeout": "1s" } },
        "nemesis": { "from": "2s", "to": "12s", "faults": { "crash": 1, "pause": 1 } }, "until": "20s" }"#;
    let plan = rcsim_reading(scenario, &["plan", "-", "--seed", "5"]);
    assert_eq!(plan.code, 0, "{}", plan.stderr);
    assert!(!plan.stdout.contains("\"nemesis\":") && plan.stdout.contains("\"timeline\""), "{}", plan.stdout);
    let json = ["--seed", "5", "--format", "json"];
    let fingerprint = |text: &str| -> serde_json::Value {
        let ended = run_text(text, &json);
        let value: serde_json::Value = serde_json::from_str(&ended.stdout).expect("one object");
        value["fingerprint"].clone()
    };
    assert_eq!(fingerprint(&plan.stdout), fingerprint(scenario));
}

#[test]
fn a_compose_file_becomes_a_scenario_and_runs_as_it_is() {
    let file = "scenarios/tutorial/docker-compose.yml";
    let imported = rcsim(&["import", "compose", file]);
    assert_eq!(imported.code, 0, "{}", imported.stderr);
    assert!(
        imported.stderr.contains("driver (line 104)"),
        "what is passed over is named: {}",
        imported.stderr
    );
    let out = scratch("imported.json");
    let written = rcsim(&["import", "compose", file, "-o", out.to_str().expect("a plain path"), "--quiet"]);
    assert_eq!((written.code, written.stderr.as_str()), (0, ""));
    let file_text = fs::read_to_string(&out).expect("it was written");
    assert_eq!(file_text, rcsim_scenario::checksum::with_checksum(&imported.stdout));
    let fingerprint = |scenario: &str| -> serde_json::Value {
        let ended = rcsim(&["run", scenario, "--format", "json", "--until", "5s"]);
        let value: serde_json::Value = serde_json::from_str(&ended.stdout).expect("one object");
        value["fingerprint"].clone()
    };
    assert_eq!(fingerprint(file), fingerprint(out.to_str().expect("a plain path")));
}

#[test]
#[ignore = "slow"]
fn a_file_of_valkey_fuzzer_becomes_a_scenario_and_runs_as_it_is() {
    let file = "tests/data/fuzzer/mixed.yaml";
    let imported = rcsim(&["import", "fuzzer", file]);
    assert!(imported.code == 0 && imported.stdout.starts_with("{\n"), "{}", imported.stderr);
    let out = scratch("fuzzer.json");
    let out = out.to_str().expect("a plain path");
    let written = rcsim(&["import", "fuzzer", file, "-o", out]);
    assert_eq!((written.code, written.stdout.as_str()), (0, ""), "{}", written.stderr);

    let fingerprint = |text: &str| -> serde_json::Value {
        let value: serde_json::Value = serde_json::from_str(text).expect("one object");
        value["fingerprint"].clone()
    };
    let json = ["--until", "8s", "--format", "json"];
    let run = |file: &str| rcsim(&[&["run", file], json.as_slice()].concat()).stdout;
    let text = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/data/fuzzer/mixed.yaml"));
    let piped = rcsim_reading(&text.expect("the file is there"), &[&["run", "-"], json.as_slice()].concat());
    let direct = fingerprint(&run(file));
    assert_eq!([fingerprint(&run(out)), fingerprint(&piped.stdout)], [direct.clone(), direct]);
    assert_eq!(rcsim(&["check", file]).code, 0);
}

#[test]
fn an_experiment_that_is_not_simulated_is_refused_at_its_place() {
    let text = "scenario_id: x\nexperiment: {id: valkey.aof-durability}\n";
    for command in [["run", "-"].as_slice(), &["explore", "-"], &["import", "fuzzer", "-"]] {
        let ended = rcsim_reading(text, command);
        assert_eq!((ended.code, ended.stdout.as_str()), (2, ""), "{command:?}");
        assert!(ended.stderr.contains("<stdin>:2:18"), "{}", ended.stderr);
        assert!(ended.stderr.contains("valkey.cluster-chaos"), "{}", ended.stderr);
    }
}

#[test]
fn a_compose_file_that_cannot_be_honoured_is_refused_at_its_place() {
    let folder = scratch("composed");
    fs::create_dir_all(&folder).expect("a scratch folder");
    let file = folder.join("docker-compose.yml");
    fs::write(&file, "services:\n  a:\n    image: redis:7.0\n    volumes_from: [b]\n").expect("a file");
    let ended = rcsim(&["run", file.to_str().expect("a plain path")]);
    assert_eq!(ended.code, 2);
    assert!(ended.stderr.contains("docker-compose.yml:4:5"), "{}", ended.stderr);
}

#[test]
fn a_compose_file_without_a_creator_ends_with_the_command_that_creates_its_cluster() {
    let folder = scratch("by-hand");
    fs::create_dir_all(&folder).expect("a scratch folder");
    let file = folder.join("docker-compose.yml");
    let node = "{image: 'redis:7.0', command: redis-server --cluster-enabled yes, profiles: [cluster]}";
    fs::write(&file, format!("services:\n  a: &n {node}\n  b: *n\n  c: *n\n")).expect("a file");
    let file = file.to_str().expect("a plain path");
    let ended = rcsim(&["run", file, "--profile", "cluster"]);
    let command = "docker compose exec a redis-cli --cluster create a:6379 b:6379 c:6379";
    assert!(ended.code == 5 && ended.stdout.contains(command), "{}", ended.stdout);
    let again = ended.stdout.lines().last().expect("the command for rcsim").trim();
    assert!(again.ends_with("--profile cluster --create"), "{again}");
    let ended = rcsim(&["run", file, "--profile", "cluster", "--create", "-v"]);
    assert!(ended.code == 0 && ended.stdout.contains("10923-16383"), "{}", ended.stdout);
}

#[test]
#[ignore = "slow"]
fn every_catalogue_lists_and_explains_its_entries() {
    for (catalogue, entry) in [
        ("scenarios", "lessons/hello"),
        ("events", "vote-denied"),
        ("faults", "partition"),
        ("faults", "rollout"),
        ("invariants", "S1"),
        ("settings", "cluster-node-timeout"),
    ] {
        let listed = rcsim(&["list", catalogue]);
        assert_eq!(listed.code, 0);
        assert!(
            listed.stdout.lines().any(|line| line.starts_with(&format!("{entry} "))),
            "{}",
            listed.stdout
        );
        let explained = rcsim(&["lookup", entry]);
        assert_eq!(explained.code, 0, "{}", explained.stderr);
        assert!(
            explained.stdout.starts_with(entry) && explained.stdout.lines().count() >= 2,
            "{}",
            explained.stdout
        );
    }
}

#[test]
fn the_schema_is_the_committed_one() {
    let committed = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios/scenario.schema.json");
    let committed = fs::read_to_string(committed).expect("the committed schema");
    assert_eq!(
        rcsim(&["schema"]).stdout,
        committed,
        "`rcsim schema > scenarios/scenario.schema.json` renews it"
    );
    let _: serde_json::Value = serde_json::from_str(&committed).expect("it is JSON");
}

#[test]
#[ignore = "slow"]
fn bench_with_clients_counts_their_operations() {
    let ended = rcsim(&["bench", "--clients", "2", "--seconds", "1"]);
    let lines: Vec<&str> = ended.stdout.lines().collect();
    assert!(ended.code == 0 && lines.len() == 2 && lines[0].contains("operations/s"), "{}", ended.stdout);
}

#[test]
fn bench_prints_a_line_per_size() {
    let ended = rcsim(&["bench", "--nodes", "6,12", "--seconds", "5"]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let sizes: Vec<&str> =
        ended.stdout.lines().skip(1).filter_map(|line| line.split_whitespace().next()).collect();
    assert_eq!(sizes, ["6", "12"]);
}

#[test]
#[ignore = "slow"]
fn every_fault_of_bench_changes_the_cluster() {
    let ended = rcsim(&["bench", "--nodes", "12", "--seconds", "12", "--faults"]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let has_saves: Vec<bool> = ended.stdout.lines().skip(1).map(|line| !line.ends_with(" 0")).collect();
    assert_eq!(has_saves, [false, true, true, true, true, true], "{}", ended.stdout);
}

#[test]
fn completions_and_manual_pages_are_made() {
    for shell in ["bash", "zsh", "fish"] {
        let ended = rcsim(&["completions", shell]);
        assert!(ended.code == 0 && ended.stdout.contains("rcsim"), "{shell}");
    }
    let page = rcsim(&["man"]);
    assert!(page.code == 0 && page.stdout.contains(".TH rcsim"), "{}", page.stdout);
    let folder = scratch("man");
    let ended = rcsim(&["man", "--out", folder.to_str().expect("a plain path")]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    assert!(fs::read_dir(&folder).expect("the folder was made").count() >= 8, "a page per command");
}

#[test]
fn lookup_prints_the_known_codes_and_fails_for_an_unknown_one() {
    let ended = rcsim(&["lookup", "(L4)", "RC207", "el-11,"]);
    assert!(ended.stdout.starts_with("L4: an invariant") && ended.stdout.contains("\nEL-11: a rule"));
    assert_eq!((ended.code, ended.stderr.trim()), (2, "error: unknown code \"RC207\"; did you mean RC0207?"));
    let kinds = rcsim(&["lookup"]);
    let rows = kinds.stdout.lines().filter_map(|line| line.strip_prefix("  ")?.split("  ").next());
    let examples: Vec<&str> = ["lookup"].into_iter().chain(rows.flat_map(|row| row.split(", "))).collect();
    assert!(examples.len() > 10 && rcsim(&examples).code == 0, "{examples:?}");
}

#[test]
fn help_begins_with_a_description_and_ends_with_the_exit_codes() {
    let purposes = ["\n  run ", "\n  explore ", "\n  explain ", "\n  shrink ", "\n  learn ", "\n  test "];
    let root =
        [&["rcsim simulates Redis Cluster and Valkey", "Usage:"][..], &purposes, &["Examples:"]].concat();
    let run = ["Run a scenario", "Examples:", "Usage:"];
    for (arguments, parts) in [(["--help"].as_slice(), root.as_slice()), (&["run", "--help"], &run)] {
        let ended = rcsim(arguments);
        assert_eq!(ended.code, 0);
        let parts = parts.iter().chain(&["Options:", "Exit codes: 0 passed"]);
        let positions: Vec<Option<usize>> = parts.map(|part| ended.stdout.find(part)).collect();
        assert!(positions[0] == Some(0) && positions.is_sorted(), "{}", ended.stdout);
    }
    assert!(rcsim(&["--version"]).stdout.starts_with("rcsim "));
}

#[test]
fn help_has_the_usual_options_first_and_the_others_under_headings() {
    let help = rcsim(&["explore", "-h"]).stdout;
    let parts = [
        "Options:",
        "  --seeds",
        "Scenario:",
        "  --set",
        "Output:",
        "Compose:",
        "Global:",
        "--color",
        "--help",
    ];
    let positions = parts.map(|part| help.find(part).expect(part));
    assert!(positions.is_sorted(), "{help}");
    assert!(!rcsim(&["learn", "--help"]).stdout.contains("--profile"));
}

#[test]
fn rules_are_listed_and_each_is_shown_in_full() {
    let all = rcsim(&["rules"]);
    assert_eq!(all.code, 0, "{}", all.stderr);
    assert!(all.stdout.contains("  one-vote-per-epoch "), "{}", all.stdout);
    let one = rcsim(&["rules", "one-vote-per-epoch"]);
    assert!(one.stdout.contains("EL-14") && one.stdout.contains("S1"), "{}", one.stdout);
    let json = rcsim(&["rules", "--format", "json"]);
    let list: serde_json::Value = serde_json::from_str(&json.stdout).expect("one list");
    assert!(list.as_array().is_some_and(|list| list.len() >= 60), "{}", json.stdout);
    let unknown = rcsim(&["rules", "one-vote-per-epohc"]);
    assert!(
        unknown.code == 2 && unknown.stderr.contains("did you mean \"one-vote-per-epoch\"?"),
        "{}",
        unknown.stderr
    );
}

#[test]
fn a_run_without_a_rule_says_so_and_names_the_command_that_repeats_it() {
    let run = |without: &[&str]| {
        let scenario = r#"{ "name": "x", "cluster": { "nodes": [{ "name": "n1", "without": ["data-age"] }] },
            "until": "1s" }"#;
        let words = [&["run", "-", "--seed", "5"], without].concat();
        rcsim_reading(scenario, &words)
    };
    let plain = run(&[]);
    assert!(plain.stdout.contains("data-age on n1"), "{}", plain.stdout);
    let ended = run(&["--without", "fail-ends,rank-delays", "--without", "data-age"]);
    let head = "fail-ends, rank-delays";
    let command = "--without fail-ends,rank-delays,data-age";
    assert!(ended.stdout.contains("data-age") && ended.stdout.contains(command), "{}", ended.stdout);
    assert!(
        ended.stdout.contains("rank-delays, data-age") || ended.stdout.contains(head),
        "{}",
        ended.stdout
    );
    let unknown = run(&["--without", "nothing"]);
    assert!(unknown.code == 2 && unknown.stderr.contains("there is no safeguard"), "{}", unknown.stderr);
}

#[test]
fn bugs_are_listed_told_and_printed_for_programs() {
    let all = rcsim(&["bugs"]);
    assert!(all.code == 0 && all.stdout.contains("regressions/EL-05-"), "{}", all.stdout);
    let one = rcsim(&["bugs", "w-el-05"]);
    assert!(
        one.code == 0
            && one.stdout.starts_with("W-EL-05: a known weakness")
            && one.stdout.contains("BUMPEPOCH"),
        "{}",
        one.stdout
    );
    let object = rcsim(&["bugs", "EL-05", "--format", "json"]);
    let object: serde_json::Value = serde_json::from_str(&object.stdout).expect("one object");
    assert_eq!((&object["id"], &object["in-7.0.15"]), (&"EL-05".into(), &"yes".into()));
    let array = rcsim(&["bugs", "--format", "json"]);
    let array: serde_json::Value = serde_json::from_str(&array.stdout).expect("one array");
    assert!(array.as_array().is_some_and(|bugs| bugs.len() > 80));
    let unknown = rcsim(&["bugs", "ZZ-99"]);
    assert_eq!(unknown.code, 2);
    assert!(unknown.stderr.contains("there is no bug ZZ-99"), "{}", unknown.stderr);
}

#[test]
fn logs_become_a_scenario_whose_run_is_shown_beside_them() {
    let out = scratch("night.json");
    let out = out.to_str().expect("a plain path");
    let logs: Vec<String> =
        (1..=6).map(|node| format!("crates/tools/logs/tests/data/crash/n{node}.log")).collect();
    let arguments: Vec<&str> =
        ["import", "logs", "-o", out].into_iter().chain(logs.iter().map(String::as_str)).collect();
    let imported = rcsim(&arguments);
    assert_eq!(imported.code, 0, "{}", imported.stderr);
    assert!(imported.stdout.contains("n1 crashed"), "{}", imported.stdout);
    let ran = rcsim(&["run", out]);
    assert!(ran.stdout.contains("log and simulation") && ran.stdout.contains("they agree"), "{}", ran.stdout);
    let object = rcsim(&["run", out, "--format", "json"]).stdout;
    assert!(object.contains(r#""event":"promoted""#), "{object}");
    let refused = rcsim(&["import", "logs", "README.md"]);
    assert!(refused.code == 2 && refused.stderr.contains("redis-server"), "{}", refused.stderr);
}
