//! Servers without cluster mode (CM-41), from `--standalone` and from Compose files. The programs need `python3`.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::binary::{bash, object};
use crate::testing::{assert_says, findings, workplace};

const PLAIN: &str = "./python -S plain.py";
const CLUSTER: &str = "cluster: { image: 'grokzen/redis-cluster:7.0.10', environment: { IP: 0.0.0.0 }, \
                       ports: ['7000-7005:7000-7005'] }";

fn workplace_with(name: &str, services: &[&str]) -> PathBuf {
    let folder = workplace(name);
    std::fs::write(folder.join("plain.py"), include_str!("../../../../tests/data/plain_client.py")).unwrap();
    std::fs::write(folder.join("compose.yml"), format!("services:\n  {}\n", services.join("\n  "))).unwrap();
    folder
}

fn search(folder: &Path, options: &str, application: &str, code: i32) -> Value {
    object(&bash(folder, &format!("rcsim test --format json {options} -- {PLAIN} {application}"), code))
}

/// The outcomes of the runs that have only this fault.
fn outcomes(report: &Value, fault: &str) -> Vec<String> {
    let has_fault = |run: &&Value| run["faults"][0]["fault"] == fault && run["faults"][1].is_null();
    let runs = report["runs"].as_array().unwrap().iter().filter(has_fault);
    runs.map(|run| run["outcome"].as_str().unwrap().to_owned()).collect()
}

#[test]
#[ignore = "slow"]
fn a_server_alone_gets_the_faults_of_one_server_and_its_finding_repeats() {
    let folder = workplace_with("standalone-alone", &[]);
    let report = search(&folder, "--standalone", "counts 6379", 1);
    assert!(findings(&report)[0].starts_with("reply-lost"), "{report}");
    assert_eq!(outcomes(&report, "memory-full"), ["gave-up"]);
    assert_eq!(outcomes(&report, "node-restarts"), ["passed"]);
    for of_cluster in ["write-lost", "planned-failover", "slot-moved", "node-gone"] {
        assert!(outcomes(&report, of_cluster).is_empty(), "{of_cluster}");
    }
    bash(&folder, report["findings"][0]["command"].as_str().unwrap(), 1);

    let run = bash(&folder, &format!("rcsim run -v rcsim-failures/reply-lost-* -- {PLAIN} counts 6379"), 1);
    assert_says(&run, &["cluster 1 standalone server", "started without cluster mode"]);
    assert!(!run.stdout.contains("nodes.conf"), "{run:?}");
}

#[test]
#[ignore = "slow"]
fn cm_41_the_settings_of_a_compose_file_decide_whether_a_restart_keeps_all_databases() {
    for (options, after_restart, after_crash) in [
        ("", "passed", "depends"),
        ("--appendonly yes", "passed", "passed"),
        ("--save \"\"", "depends", "depends"),
    ] {
        let service = format!(
            "cache: {{ image: 'redis:7.0', command: 'redis-server {options}', ports: ['6380:6379'] }}"
        );
        let folder = workplace_with("standalone-persistence", &[&service]);
        let report = search(&folder, "compose.yml --fail-on any", "stores 6380", 5);
        assert_eq!(outcomes(&report, "node-restarts"), ["passed", after_restart], "{options}");
        assert_eq!(outcomes(&report, "node-dies"), ["passed", after_crash], "{options}");
    }
}

#[test]
#[ignore = "slow"]
fn a_restarted_server_answers_again_after_a_second() {
    let folder = workplace_with("standalone-restart", &[]);
    let program = r#"
import socket, time
for attempt in range(4):
    try:
        with socket.create_connection(("127.0.0.1", 6379), timeout=0.5) as server:
            server.sendall(b"GET a\r\n")
            if server.recv(99):
                break
    except OSError:
        pass
    time.sleep(0.5)
else:
    assert False, "no answer"
"#;
    std::fs::write(folder.join("plain.py"), program).unwrap();
    let report = search(&folder, "--standalone", "", 5);
    assert_eq!(
        [outcomes(&report, "node-restarts"), outcomes(&report, "node-dies")],
        [["passed"], ["review"]]
    );
}

#[test]
#[ignore = "slow"]
fn a_script_may_miss_a_lost_key_of_any_slot() {
    let folder = workplace_with("standalone-script", &[]);
    let report = search(&folder, "--standalone=7777", "reads_by_script 7777", 5);
    assert_eq!(outcomes(&report, "node-dies"), ["passed", "depends"]);
}

#[test]
#[ignore = "slow"]
fn a_server_beside_a_cluster_serves_and_its_keys_are_not_taken_for_the_clusters() {
    let single = "single: { image: 'redis:7', ports: ['6379:6379'] }";
    let folder = workplace_with("standalone-beside", &[single, CLUSTER]);
    let run = bash(&folder, &format!("rcsim run compose.yml -- {PLAIN} uses_both 6379 7000"), 0);
    assert_says(&run, &["6 unjoined nodes, 1 standalone server", "lost no acknowledged write"]);
    assert_says(
        &bash(&folder, "rcsim run compose.yml", 0),
        &["the server single, a Redis without a cluster"],
    );

    let options = "--standalone --port 7000 --fail-on wrong --shard 1/99";
    let report = search(&folder, &format!("{options} --write-expected known.txt"), "uses_both 6379 7000", 5);
    assert_eq!(report["untested_servers"], json!(["e1"]));
    search(&folder, &format!("{options} --expect known.txt"), "uses_both 6379 7000", 0);
    assert_eq!(report["not_judged"][0], "what the program does on the standalone e1");
    assert!(
        report["not_tried"].as_array().unwrap().contains(&"faults of the standalone e1".into()),
        "{report}"
    );
}

#[test]
#[ignore = "slow"]
fn a_client_of_the_wrong_kind_is_told_its_options() {
    let folder = workplace_with("standalone-advice", &["cache: { image: 'redis:7', ports: ['6379:6379'] }"]);
    for (arguments, application, advice) in [
        ("test --port 6379", "counts 6380", "a server without cluster mode (--standalone"),
        ("test --standalone", "asks_for_slots 6379", "it seems to need a cluster"),
        ("test --standalone --port 7000", "counts 6379", "any requests to the standalone e1 do not count"),
        ("test --standalone --port 6377", "counts 6379", "because n3 has it"),
        ("test --standalone compose.yml", "counts 6379", "because cache has it"),
        ("test --standalone --port 7000 --real-time", "counts 6379", "but not both"),
        ("explore compose.yml", "counts 6379", "has only a standalone server"),
    ] {
        assert_says(&bash(&folder, &format!("rcsim {arguments} -- {PLAIN} {application}"), 2), &[advice]);
    }
}

#[test]
fn check_accepts_a_compose_file_with_only_a_standalone_server() {
    let folder = workplace_with("standalone-checked", &["cache: { image: 'redis:7', ports: ['6379:6379'] }"]);
    for name in ["compose.yml", "."] {
        assert_says(&bash(&folder, &format!("rm -f lost.json; rcsim check {name}"), 0), &["has no cluster"]);
    }
    let misspelt = "cache: { image: 'redis:7', command: 'redis-server --appendonli yes' }";
    bash(&workplace_with("standalone-misspelt", &[misspelt]), "rcsim check compose.yml", 2);
}

#[test]
fn a_scenario_cannot_ask_of_a_standalone_server_what_needs_a_cluster() {
    let folder = workplace_with("standalone-refusals", &[]);
    let alone = r#""cluster": { "masters": 1, "replicas": 0, "formed": false, "settings": { "cluster-enabled": "no" } }"#;
    let member = r#""cluster": { "nodes": [{ "name": "n2", "settings": { "cluster-enabled": "no" } }] }"#;
    let restart = r#""timeline": [{ "at": "1s", "restart": "n1", "settings": { "cluster-enabled": "no" } }]"#;
    for (keys, message) in [
        (format!(r#"{alone}, "clients": [{{ "name": "c1" }}]"#), r#""clients" needs a cluster"#),
        (format!(r#"{alone}, "nemesis": {{}}"#), r#""nemesis" needs a cluster"#),
        (restart.to_owned(), "during a run"),
        (member.to_owned(), "for n2, a member of the cluster"),
    ] {
        std::fs::write(folder.join("a.json"), format!(r#"{{ "name": "a", {keys} }}"#)).unwrap();
        assert_says(&bash(&folder, "rcsim check a.json", 2), &[message]);
    }
}

#[test]
fn random_faults_leave_out_a_server_beside_the_cluster() {
    let folder = workplace_with("standalone-nemesis", &[]);
    for (mode, is_hit) in [("yes", true), ("no", false)] {
        let scenario = json!({
            "name": "a",
            "cluster": { "extra": 1, "nodes": [{ "name": "e1", "settings": { "cluster-enabled": mode } }] },
            "nemesis": { "faults": { "crash": 1 } },
            "until": "1h",
        });
        std::fs::write(folder.join("a.json"), scenario.to_string()).unwrap();
        let plan = object(&bash(&folder, "rcsim plan a.json --seed 1", 0));
        assert_eq!(plan["timeline"].to_string().contains("\"e1\""), is_hit, "{plan}");
    }
}

#[test]
#[ignore = "slow"]
fn bitnamis_image_serves_alone_unless_it_is_a_replica() {
    let service = |name: &str, mode: &str| {
        let variables = format!("ALLOW_EMPTY_PASSWORD: 'yes', REDIS_REPLICATION_MODE: {mode}");
        format!("{name}: {{ image: 'bitnami/redis:7.4', environment: {{ {variables} }}")
    };
    let replica = service("copy", "slave") + " }";
    let master = service("main", "master") + ", ports: ['6380:6379'] }";
    let folder = workplace_with("standalone-bitnami", &[&replica, &master]);
    let run = bash(&folder, &format!("rcsim run compose.yml -- {PLAIN} stores 6380"), 0);
    assert_says(&run, &["1 standalone server", "the service copy, a server without a cluster"]);
}

#[test]
#[ignore = "slow"]
fn a_tmpfs_keeps_no_data_and_a_high_port_is_no_fault() {
    let service = "cache: { image: 'redis:7', command: redis-server --appendonly yes --port 63790, tmpfs: [/data], \
                   ports: ['6380:63790'] }";
    let folder = workplace_with("standalone-tmpfs", &[service]);
    let searched = bash(&folder, &format!("rcsim test --format json compose.yml -- {PLAIN} stores 6380"), 5);
    assert_eq!(outcomes(&object(&searched), "node-restarts"), ["passed", "depends"]);
    assert!(!searched.stderr.contains("warning"), "{searched:?}");
}

#[test]
#[ignore = "slow"]
fn a_server_that_cannot_be_simulated_or_was_meant_for_a_cluster_is_named_with_its_reason() {
    let plain = "plain: { image: 'redis:7', ports: ['6380:6379'] }";
    let mistyped = "odd: { image: 'redis:7', command: redis-server --maxmemroy 1mb }";
    let creator = "init: { image: 'redis:7', command: redis-cli --cluster create plain:6379 --cluster-yes }";
    for (services, code, message) in [
        (&[mistyped][..], 2, "maxmemroy"),
        (&[mistyped, plain], 0, "the server of odd is left out:"),
        (&[plain, creator], 2, "set cluster-enabled yes"),
    ] {
        let folder = workplace_with("standalone-left-out", services);
        assert_says(
            &bash(&folder, &format!("rcsim run compose.yml -- {PLAIN} stores 6380"), code),
            &[message],
        );
    }
}
