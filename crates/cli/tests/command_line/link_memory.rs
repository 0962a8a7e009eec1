//! Bus messages for a peer that does not read take memory, and count towards `maxmemory` (LK-9, DV-134).

use serde_json::{Value, json};

use crate::binary::{object, rcsim_reading, run_text};

/// n1 publishes 20 MB from 1 s to 2 s, with room for 12 MB. A SET at 2.5 s expects `reply`, and one at 5 s succeeds.
fn publishing(mut fault: Value, reply: Value) -> Value {
    let publish = ["EVAL", "return redis.call('publish', 'news', string.rep('x', 200000))", "0"];
    let set = json!({ "node": "n1", "argv": ["SET", "b", "1"] });
    fault["at"] = json!("500ms");
    fault["for"] = json!("2200ms");
    json!({
        "name": "x",
        "cluster": { "replicas": 0, "settings": { "maxmemory": "12mb" } },
        "timeline": [
            fault,
            { "every": "10ms", "from": "1s", "times": 100, "command": { "node": "n1", "argv": publish } },
            { "at": "2500ms", "command": set, "reply": reply },
            { "at": "5s", "command": set, "reply": "OK" },
        ],
        "until": "6s",
    })
}

fn answer(scenario: &Value, changes: &[&str]) -> Value {
    let mut options = vec!["-q", "--format", "json"];
    options.extend(changes.iter().flat_map(|change| ["--set", change]));
    let ended = run_text(&scenario.to_string(), &options);
    assert_eq!(ended.code, 0, "{}{}", ended.stdout, ended.stderr);
    object(&ended)["answer"].clone()
}

fn peak_megabytes(answer: &Value) -> u64 {
    answer["link_backlogs"][0]["peak_bytes"].as_u64().expect("a backlog") / 1_000_000
}

#[test]
#[ignore = "slow"]
fn messages_for_a_stuck_peer_cause_oom_until_it_reads_them_lk_9() {
    for (fault, megabytes) in [(json!({ "pause": "n2" }), 17), (json!({ "partition": [["n2"], ["*"]] }), 20)]
    {
        let answer = answer(&publishing(fault, json!({ "error": "OOM" })), &[]);
        assert_eq!(peak_megabytes(&answer), megabytes);
        assert_eq!(answer["link_backlogs"][0]["peer"], "n2");
        assert_eq!(answer["write_outages"].to_string().matches("out-of-memory").count(), 1, "{answer}");
    }
}

#[test]
#[ignore = "slow"]
fn the_limit_closes_the_link_before_the_memory_is_full_lk_9() {
    let scenario = publishing(json!({ "pause": "n2" }), json!("OK"));
    let answer = answer(&scenario, &["cluster-link-sendbuf-limit=4mb"]);
    assert!((4..=6).contains(&peak_megabytes(&answer)), "{}", answer["link_backlogs"]);
}

#[test]
#[ignore = "slow"]
fn later_versions_keep_one_copy_for_all_stuck_peers_dv_134() {
    let scenario = publishing(json!({ "pause": ["n2", "n3"] }), json!({ "error": "OOM" }));
    assert_eq!(peak_megabytes(&answer(&scenario, &["cluster.version=redis-7.0"])), 35);
    assert_eq!(peak_megabytes(&answer(&scenario, &["cluster.version=redis-7.4"])), 17);
}

#[test]
#[ignore = "slow"]
fn peers_that_read_cost_no_memory() {
    let harmless = json!({ "network": { "between": ["n1", "*"], "latency": "1ms" } });
    assert_eq!(answer(&publishing(harmless, json!("OK")), &[])["link_backlogs"], json!([]));
}

#[test]
#[ignore = "slow"]
fn info_the_report_and_the_explanation_show_the_queue() {
    let mut scenario = publishing(json!({ "pause": "n5" }), json!({ "error": "OOM" }));
    scenario["cluster"]["replicas"] = json!(1);
    let info = json!({ "node": "n1", "argv": ["INFO", "memory"] });
    let check = json!({ "at": "2400ms", "command": info, "reply": { "contains": "mem_cluster_links:17" } });
    scenario["timeline"].as_array_mut().expect("a timeline").push(check);
    let scenario = scenario.to_string();
    let ended = run_text(&scenario, &[]);
    assert_eq!(ended.code, 0, "{}", ended.stdout);
    assert!(
        ended.row("bus queue").contains("of n1's memory, with the longest queue for n5"),
        "{}",
        ended.stdout
    );
    let explained = rcsim_reading(&scenario, &["explain", "-", "--reruns", "0"]).stdout;
    assert!(explained.contains("with the longest queue for n5"), "{explained}");
}
