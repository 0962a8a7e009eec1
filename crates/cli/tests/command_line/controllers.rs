//! A program as the controller of a cluster, the script before each start, and the bound on a client's errors.

use serde_json::{Value, json};

use crate::binary::{bash, empty_folder, object, rcsim_reading, run_text};
use crate::causes::{with_timeline, words};

/// Polls all nodes, and restarts the dead. With `hasty`, it makes the masters forget a dead one instead.
const CONTROLLER: &str = r#"
import json, socket, sys, time

def ask(host, command):
    try:
        with socket.create_connection((host.encode(), 6379), 1) as connection:
            connection.sendall(command.encode() + b"\r\n")
            return connection.recv(9999).decode().split("\r\n")[-2]
    except (OSError, IndexError):
        return ""

ids = {}
while True:
    nodes = json.loads(ask("rcsim", "RCSIM nodes"))["nodes"]
    for node in nodes:
        ids[node["name"]] = ask(node["host"], "CLUSTER MYID") or ids.get(node["name"])
        if not node["alive"] and sys.argv[1] == "hasty":
            for master in ("n2", "n3"):
                ask(master, "CLUSTER FORGET " + ids[node["name"]])
        elif not node["alive"] and sys.argv[1] == "restarts":
            time.sleep(4)
            print(ask("rcsim", "RCSIM restart " + node["name"]), ask("rcsim", "RCSIM partition n2"), flush=True)
    time.sleep(0.3)
"#;

fn with_controller(mode: &str) -> Value {
    let mut scenario = with_timeline(json!([
        { "id": "operator", "at": "0s", "exec": ["./python", "-S", "controller.py", mode], "as": "operator", "background": true },
        { "id": "dies", "at": "2s", "crash": "n1" },
    ]));
    scenario["data"] = json!("none");
    scenario["until"] = json!("12s");
    scenario["expect"] = json!([{ "longest-outage": "6s" }]);
    scenario
}

/// The report of a run with that program, on lines of any length.
#[track_caller]
fn report(name: &str, scenario: &Value, options: &str, code: i32) -> String {
    let folder = empty_folder(name);
    std::fs::write(folder.join("my.json"), scenario.to_string()).unwrap();
    std::fs::write(folder.join("controller.py"), CONTROLLER).unwrap();
    // `python3` may be the script of a version manager.
    bash(&folder, r#"ln -s "$(python3 -c 'import sys; print(sys.executable)')" python"#, 0);
    words(&bash(&folder, &format!("rcsim run my.json --allow-exec {options}"), code).stdout)
}

#[test]
#[ignore = "slow"]
#[cfg(target_os = "linux")]
fn a_program_may_poll_a_dead_node_and_restart_it() {
    let polls = report("controller-polls", &with_controller("watches"), "", 0);
    assert!(polls.contains("n1 is down") && polls.contains(" of 240 not served"), "{polls}");

    let restarts = report("controller-restarts", &with_controller("restarts"), "-v", 0);
    assert!(restarts.contains("is restarted") && restarts.contains("every node is up"), "{restarts}");
    assert!(restarts.contains("+OK -ERR a controller cannot order \"partition n2\""), "{restarts}");
    assert!(!restarts.contains("MYID"), "{restarts}");
}

#[test]
#[ignore = "slow"]
#[cfg(target_os = "linux")]
fn the_cause_is_the_command_of_the_controller_and_no_weakness_of_the_server() {
    let text = report("controller-forgets", &with_controller("hasty"), "", 1);
    assert!(text.contains("operator sends CLUSTER FORGET <n1> to n2 and n3 at T+"), "{text}");
    assert!(text.contains("get the command CLUSTER FORGET <n1>"), "{text}");
    assert!(!text.contains("known weakness"), "{text}");
}

#[test]
fn a_nemesis_moves_and_replaces_nodes_and_hits_a_listed_program() {
    let mut scenario = with_controller("watches");
    scenario["until"] = json!("90s");
    scenario["nemesis"] = json!({ "faults": { "reschedule": 1, "replace": 1 }, "nodes": ["operator", "n2"] });
    let plan = |scenario: &Value| object(&rcsim_reading(&scenario.to_string(), &["plan", "-"]));
    let drawn = |plan: &Value| {
        plan["timeline"].as_array().unwrap()[2..].iter().map(Value::to_string).collect::<Vec<_>>()
    };

    let entries = drawn(&plan(&scenario));
    let has = |parts: &[&str]| entries.iter().any(|entry| parts.iter().all(|part| entry.contains(part)));
    assert!(
        has(&["\"restart\":\"n2\"", "\"address\":\"new\""]) && has(&["\"disk\":\"empty\""]),
        "{entries:#?}"
    );
    assert!(has(&["\"operator\""]) && !has(&["\"n3\""]), "{entries:#?}");

    scenario["nemesis"] = json!({ "faults": "everything" });
    scenario["timeline"].as_array_mut().unwrap().pop();
    scenario.as_object_mut().unwrap().remove("until");
    assert!(plan(&scenario)["timeline"].to_string().contains("nemesis-operator-1-"));
}

fn with_script(script: &str) -> Value {
    let mut scenario = with_timeline(json!([{ "at": "3s", "crash": "n1", "for": "100ms" }]));
    scenario["cluster"]["before-start"] = json!(script);
    scenario["data"] = json!("none");
    scenario
}

#[track_caller]
fn assert_run(scenario: &Value, code: i32, parts: &[&str]) {
    let ended = run_text(&scenario.to_string(), &["-v"]);
    let text = words(&format!("{}{}", ended.stdout, ended.stderr));
    assert_eq!(ended.code, code, "{text}");
    parts.iter().for_each(|part| assert!(text.contains(part), "no {part:?} in {text}"));
}

#[test]
#[ignore = "slow"]
fn a_script_that_waits_for_the_failover_saves_the_data_of_an_empty_master() {
    assert_run(&with_script("true"), 1, &["came back empty"]);
    assert_run(&with_script("grep -q myself,master nodes.conf && sleep 5; true"), 0, &[]);
    let asks = "until redis-cli -h n4 role | grep -q master; do sleep 0.5; done; echo $NODE starts; exec redis-server";
    assert_run(&with_script(asks), 0, &["n1 starts", "every node is up"]);
}

#[test]
#[ignore = "slow"]
fn a_script_can_empty_the_folder_of_its_node() {
    let mut scenario = with_script("sleep 5; ls; rm -rf /data/*");
    scenario["cluster"]["settings"]["appendonly"] = json!("yes");
    scenario["accept"] = json!(["lone-node"]);
    assert_run(&scenario, 0, &["nodes.conf", "started with a new node ID"]);
}

#[test]
#[ignore = "slow"]
fn a_node_whose_script_fails_or_never_ends_stays_down_and_the_run_does_not_pass() {
    assert_run(&with_script("exit 3"), 5, &["its script before-start has failed", "n1 is down"]);
    assert_run(&with_script("while true; do sleep 1; done"), 5, &["n1 is down"]);
}

#[test]
#[ignore = "slow"]
fn a_script_ends_with_its_node_and_runs_again_at_the_next_start() {
    let mut scenario = with_script("sleep 5; echo done");
    scenario["timeline"].as_array_mut().unwrap().push(json!({ "at": "5s", "crash": "n1", "for": "1s" }));
    assert_run(&scenario, 0, &["before-start-2", "every node is up"]);
    let report = object(&run_text(&scenario.to_string(), &["--format", "json"]));
    assert_eq!(report["programs"].to_string().matches("done\\n").count(), 1, "{}", report["programs"]);
}

#[test]
#[ignore = "slow"]
fn a_client_is_followed_until_its_errors_end_and_a_request_that_hangs_counts() {
    let run = |client: Value, options: &[&str]| {
        let mut scenario = with_timeline(json!([{ "at": "2s", "power-off": "n1" }]));
        (scenario["clients"], scenario["until"]) = (json!([client]), json!("6s"));
        scenario["expect"] = json!([{ "served-again": "15s" }]);
        run_text(&scenario.to_string(), &[&["-q"], options].concat())
    };
    let quick = json!({ "name": "app", "rate": "10/s", "timeout": "500ms" });

    assert_eq!(run(quick.clone(), &[]).code, 0);
    assert_ne!(run(quick, &["--set", "end=until"]).code, 0, "nobody has seen the errors end");
    let patient = run(json!({ "name": "app", "rate": "10/s", "timeout": "25s" }), &[]);
    assert!(patient.code == 1 && patient.stdout.contains("failed or hung for"), "{}", patient.stdout);
}
