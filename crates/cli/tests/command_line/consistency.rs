//! The commands agree with each other: they share options and formats, and a mistake leads to the right command.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::binary::{bash, folder_with_scenario, object, rcsim, rcsim_reading};

/// The only master with the slots from 10923 on has failed, and has no replica.
const NODES: &str = "\
1111111111111111111111111111111111111111 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-5460
2222222222222222222222222222222222222222 10.0.0.2:6379@16379 master - 0 0 2 connected 5461-10922
3333333333333333333333333333333333333333 10.0.0.3:6379@16379 master,fail - 1 1 3 disconnected 10923-16383
";

/// A folder with `late.json`, whose expectation is missed at 3 s, and whose nemesis is still at work then.
fn folder_with_failure(name: &str) -> PathBuf {
    let folder = folder_with_scenario(name);
    let scenario = json!({
        "name": "late",
        "clients": [{ "name": "app", "rate": "5/s" }],
        "timeline": [{ "at": "2s", "crash": "n1" }],
        "nemesis": { "from": "1s", "to": "8s", "faults": { "pause": 1, "partition": 1 } },
        "expect": [{ "eventually": "slots-covered", "within": "1s", "of": "crash-1" }],
        "until": "10s",
    });
    fs::write(folder.join("late.json"), scenario.to_string()).expect("a scratch file");
    folder
}

fn items(list: &Value) -> &[Value] {
    list.as_array().unwrap_or_else(|| panic!("{list} is no list"))
}

#[test]
fn a_mistaken_option_leads_to_the_right_command() {
    for (line, hint) in [
        ("run my.json --seeds 5", "use `rcsim explore SCENARIO --seeds N`"),
        ("-q shrink my.json --until=5s", "use --set until=TIME"),
        ("run my.json -o x", "--html, --trace or --history"),
        ("import nodes x --format json", "always JSON"),
        ("--seed 3 run", "after the name of the command, `run`"),
        ("list --json", "use --format json"),
        ("run my.json --vary hz=5,10", "--vary is an option of these commands: compare\n"),
        ("run my.json python3 app.py", "after `--`"),
        ("run my.json --untl 5s", "a similar argument exists: '--until'"),
    ] {
        let ended = rcsim(&Vec::from_iter(line.split(' ')));
        assert_eq!(ended.code, 2, "{line}");
        assert!(
            ended.stderr.contains(hint) && ended.stderr.matches("tip:").count() == 1,
            "{line}: {ended:?}"
        );
    }
}

#[test]
fn a_file_of_redis_in_place_of_a_scenario_leads_to_its_use() {
    let folder = folder_with_scenario("other-files");
    fs::write(folder.join("redis.conf"), "# mine\nport 6379\ncluster-node-timeout 3000\nloadmodule x.so\n")
        .unwrap();
    fs::write(folder.join("nodes.txt"), NODES).unwrap();
    fs::write(folder.join("n1.log"), include_str!("../../../tools/logs/tests/data/crash/n1.log")).unwrap();
    for (line, hint) in [
        ("run redis.conf", r#""redis-conf": "redis.conf""#),
        ("check nodes.txt", "`rcsim doctor nodes.txt`"),
        ("explore n1.log", "`rcsim import logs n1.log"),
    ] {
        let ended = bash(&folder, &format!("rcsim {line}"), 2);
        assert!(ended.stderr.contains(hint), "{line}: {ended:?}");
    }
    assert!(!bash(&folder, "echo 'dear diary' | rcsim run -", 2).stderr.contains("help"));
    for question in ["failover", "rollout", "zone", "node-timeout", "upgrade", "buffers", "reshard"] {
        let script =
            format!(r#"rcsim new {question} - | sed 's,// "redis-conf","redis-conf",' | rcsim plan -"#);
        fs::write(folder.join("redis.conf"), "hz 17\n").unwrap();
        assert!(bash(&folder, &script, 0).stdout.contains("\"hz\""), "{question}");
    }
}

#[test]
fn a_number_names_an_exercise_unless_a_file_has_that_name() {
    let folder = folder_with_scenario("exercise-number");
    let by_name = bash(&folder, "rcsim grade exercises/4-lose-fewer-writes my.json", 1);
    assert_eq!(bash(&folder, "rcsim grade 4 my.json", 1).stdout, by_name.stdout);
    assert!(bash(&folder, "rcsim grade 40 my.json", 2).stderr.contains("there is no exercise 40"));
    assert!(bash(&folder, "cp my.json 4.json; rcsim grade 4 my.json", 2).stderr.contains("4.json"));
    let hint = "did you mean course/05-a-replica-takes-over or exercises/5-split-a-vote?";
    assert!(rcsim(&["run", "5"]).stderr.contains(hint));
    assert_eq!(rcsim(&["run", "replica"]).stderr.matches('/').count(), 3);
}

#[test]
#[ignore = "slow"]
fn until_ends_the_same_run_in_every_command() {
    let folder = folder_with_failure("shared-until");
    let run = object(&bash(&folder, "rcsim run late.json --until 4s --format json", 3));
    let sweep =
        object(&bash(&folder, "rcsim explore late.json --seeds 1 --until 4s -o part --format json", 3));
    let stored = fs::read_to_string(folder.join("part/results.jsonl")).expect("the sweep has results");
    assert!(stored.contains(run["fingerprint"].as_str().expect("a fingerprint")), "{stored}");
    assert_eq!(sweep["findings"][0]["command"], "rcsim run late.json --until 4s --seed 1");

    bash(&folder, ": > part/results.jsonl; rcsim explore --resume part", 3);
    let resumed = fs::read_to_string(folder.join("part/results.jsonl")).expect("the sweep has results");
    assert!(resumed.contains(run["fingerprint"].as_str().expect("a fingerprint")), "{resumed}");
    let other = bash(&folder, "rcsim explore late.json --seeds 1 -o part --resume-if-same", 2);
    assert!(other.stderr.contains("differs from this command in --until"), "{other:?}");

    let diff = bash(&folder, "rcsim diff late.json --other-seed 2 --until 4s", 0).stdout;
    assert!(diff.contains(run["fingerprint"].as_str().expect("a fingerprint")), "{diff}");
    let explain =
        |until| bash(&folder, &format!("rcsim explain late.json --until {until} --event crashed"), 0);
    assert!(explain("4s").last_line().ends_with("--until 4s") && explain("4s").stdout.contains("is killed"));
    assert!(!explain("500ms").stdout.contains("is killed"), "{:?}", explain("500ms"));
}

#[test]
fn a_plan_is_written_to_a_file_but_not_over_its_input() {
    let folder = folder_with_failure("plan-out");
    bash(
        &folder,
        "rcsim plan late.json -o plan.json; rcsim plan late.json | cmp - <(grep -v x-rcsim-checksum plan.json)",
        0,
    );
    bash(&folder, "rcsim plan late.json -o late.json", 2);
}

#[test]
fn check_has_each_message_with_its_place_as_json() {
    let folder = folder_with_scenario("check-json");
    fs::write(folder.join("bad.json"), "{ \"name\": \"x\",\n  \"untl\": \"5s\" }").unwrap();
    let result = object(&bash(&folder, "rcsim check bad.json my.json --format json", 2));
    assert_eq!(result["exit"], 2);
    assert_eq!(result["files"][1], json!({ "file": "my.json", "state": "ok", "messages": [] }));
    let message = &result["files"][0]["messages"][0];
    assert_eq!(json!([message["severity"], message["line"], message["column"]]), json!(["error", 2, 3]));
    assert!(message["help"].as_str().is_some_and(|help| help.contains("until")), "{message}");
}

#[test]
fn a_list_has_the_same_entries_as_text_and_as_json() {
    for list in items(&object(&rcsim(&["list", "--format", "json"]))) {
        let name = list["id"].as_str().expect("a name");
        let text = rcsim(&["list", name, "--format", "text"]).stdout;
        let ids = Vec::from_iter(text.lines().map(|line| line.split(' ').next()));
        let entries = object(&rcsim(&["list", name, "--format", "json"]));
        assert_eq!(Vec::from_iter(items(&entries).iter().map(|entry| entry["id"].as_str())), ids);
        assert!(ids.len() > 3, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn the_json_of_doctor_has_every_sentence_and_command_of_its_text() {
    let result = object(&rcsim_reading(NODES, &["doctor", "-", "--format", "json"]));
    let cluster = &result["clusters"][0];
    let failed = &cluster["nodes"][2];
    assert_eq!(json!([failed["status"], failed["slots"]]), json!(["failed", [[10923, 16383]]]));
    let mut parts = Vec::new();
    let mut marks = BTreeSet::new();
    for section in items(&cluster["sections"]) {
        parts.push(&section["title"]);
        for item in items(&section["items"]) {
            parts.push(&item["text"]);
            parts.extend(items(&item["commands"]));
            marks.extend(item["mark"].as_str());
        }
    }
    assert!(marks.contains("danger"), "{cluster}");
    let text = rcsim_reading(NODES, &["doctor", "-", "--all", "-v"]).stdout;
    let [summary, _nodes, sections] = Vec::from_iter(text.splitn(3, "\n\n"))[..] else { panic!("{text}") };
    let summary = Vec::from_iter(summary.split_whitespace()).join(" ");
    assert!(
        ["down", "why", "lost", "first"]
            .iter()
            .all(|key| summary.contains(cluster[key].as_str().expect(key)))
    );
    let words = parts.iter().flat_map(|part| part.as_str().expect("a text").split_whitespace());
    assert_eq!(
        Vec::from_iter(words),
        Vec::from_iter(sections.split_whitespace().filter(|word| *word != "*"))
    );
}

#[test]
#[ignore = "slow"]
fn measurements_and_remaining_bugs_are_json() {
    let row = object(&rcsim(&["bench", "--nodes", "6", "--seconds", "1", "--format", "json"]));
    assert_eq!(json!([row["table"], row["nodes"], row["virtual_s"]]), json!(["idle", 6, 1]));
    assert!(row["events_per_s"].as_f64() > Some(0.0), "{row}");
    let bugs = object(&rcsim(&["bugs", "--set", "version=valkey-9.1", "--format", "json"]));
    let remaining = items(&bugs["remaining"]);
    assert!(!remaining.is_empty() && remaining.iter().all(|bug| bug["id"] != "EL-05"), "{bugs}");
    assert!(bugs["tested"].as_u64() > Some(remaining.len() as u64));
}

#[test]
fn lookup_knows_the_ids_and_the_rows_of_a_report() {
    let run = object(&bash(&folder_with_failure("printed-ids"), "rcsim run late.json --format json", 3));
    let answer = &run["answer"];
    let mut printed = vec![&run["verdict"], &answer["outages"][0]["shards"][0]["cause"]];
    printed.extend(items(&run["findings"]).iter().chain(items(&answer["faults"])).map(|it| &it["id"]));
    printed.extend(items(&answer["rows"]).iter().map(|row| &row["label"]));
    let printed = Vec::from_iter(printed.iter().map(|it| it.as_str().expect("a text")));
    assert!(printed.contains(&"expect-1-late") && printed.iter().any(|it| it.starts_with("nemesis-")));
    let answers = object(&rcsim(&[&["lookup", "--format", "json"], &printed[..]].concat()));
    assert_eq!(items(&answers).len(), printed.len());
    for answer in items(&answers) {
        assert!(!items(&answer["meanings"]).is_empty(), "{answer}");
    }
    assert!(rcsim(&["lookup", "epoch"]).stdout.contains("rcsim learn 8"));
}

#[test]
#[ignore = "slow"]
fn lookup_searches_the_texts_for_a_message_of_a_server() {
    let line = "1:M 22 Dec 2026 03:12:07.001 # Failover auth denied to 3c3a0c74 (n4): it is late";
    for words in [&["Failover auth denied"][..], &["failover", "auth", "denied"], &[line]] {
        let answers = object(&rcsim(&[&["lookup", "--format", "json"], words].concat()));
        let ids = Vec::from_iter(items(&answers[0]["matches"]).iter().filter_map(|it| it["id"].as_str()));
        assert!(ids.contains(&"EL-14") && ids.contains(&"W-EL-05"), "{answers}");
    }
    assert_eq!(rcsim(&["lookup", "purple monkey dishwasher"]).code, 2);
}
