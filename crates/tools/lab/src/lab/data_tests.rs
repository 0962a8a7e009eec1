//! The answers about data: partitions, lag, lost writes, requests, keys, and pasted clusters.

use serde_json::{Value, json};

use super::tests::{ask, lab, state};

/// n1 and its client are cut off from 2 s to 6 s.
fn isolated() -> Value {
    json!({
        "name": "x", "until": "9s",
        "cluster": { "settings": { "cluster-node-timeout": "1s", "repl-diskless-sync-delay": "0" } },
        "clients": [{
            "name": "c1", "near": "n1", "prefix": "iso", "group": 100_000, "keys": 100_000, "reads": "0/1",
            "rate": "100/s", "concurrency": 8,
        }],
        "timeline": [{ "at": "2s", "partition": [["n1"], ["*"]], "for": "4s" }],
    })
}

/// One of the two keys of slot 2117 moves from n1 to n2, and is then read.
fn half_moved() -> Value {
    let lines = [
        "-h n1 MSET {order:2}:a 1 {order:2}:b 2",
        "-h n2 CLUSTER SETSLOT 2117 IMPORTING {id-of:n1}",
        "-h n1 CLUSTER SETSLOT 2117 MIGRATING {id-of:n2}",
        "-h n1 MIGRATE {ip-of:n2} 6379 {order:2}:a 0 5000",
        "-c -h n1 GET {order:2}:a",
    ];
    let timeline =
        lines.iter().zip(1..).map(|(line, second)| json!({ "at": format!("{second}s"), "cli": line }));
    json!({ "name": "x", "until": "7s", "timeline": timeline.collect::<Value>() })
}

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("{value} is no list"))
}

#[test]
fn lost_writes_pile_up_behind_a_partition_and_are_gone_at_the_resync() {
    let run = ask(&mut lab(), json!({ "ask": "run", "scenario": isolated() }));
    let sides = json!([["n1", "c1"], ["n2", "n3", "n4", "n5", "n6"]]);
    let healed = json!({ "t": 6000, "sides": [], "cuts": [] });
    assert_eq!(run["partitions"], json!([{ "t": 2000, "sides": sides, "cuts": [[0, 1], [1, 0]] }, healed]));
    let lag = |place, ms| state(&run, place, ms)["lag"].as_i64().expect("a number");
    assert_eq!((lag(3, 1_900.0), lag(4, 2_900.0), lag(0, 9_000.0)), (0, 0, 0));
    assert!(0 < lag(3, 2_400.0) && lag(3, 2_400.0) < lag(3, 2_900.0), "n4 falls behind");
    let [group] = list(&run["lossGroups"]) else { panic!("{}", run["lossGroups"]) };
    assert_eq!((&group["by"], &group["owner"], &group["count"]), (&json!(0), &json!(3), &run["lost"]));
    let resync =
        list(&run["lines"]).iter().rfind(|it| it["who"][0] == "n1" && it["what"] == "replicates from n4");
    assert_eq!(group["gone"], resync.expect("n1 follows n4")["t"]);
    let ok = list(&run["clients"][0]["ok"]).iter().take(20).filter_map(Value::as_u64).sum::<u64>();
    assert!((190..=200).contains(&ok), "{ok} successes in two seconds at 100/s");
}

#[test]
fn a_one_way_cut_has_one_direction() {
    let timeline = json!([{ "at": "1s", "cut": { "from": "n1", "to": "n2" } }]);
    let run = ask(
        &mut lab(),
        json!({ "ask": "run", "scenario": { "name": "x", "until": "2s", "timeline": timeline } }),
    );
    let sides = json!([["n1"], ["n2"], ["n3", "n4", "n5", "n6"]]);
    assert_eq!(run["partitions"], json!([{ "t": 1000, "sides": sides, "cuts": [[0, 1]] }]));
}

#[test]
fn the_requests_of_a_client_have_the_replies_of_their_moment() {
    let mut lab = lab();
    let mut replies = |from: u64| {
        let period = ask(
            &mut lab,
            json!({ "ask": "packets", "scenario": isolated(), "from": from, "to": from + 500 }),
        );
        let answered = list(&period["requests"]).iter().filter(|it| it["to"].is_number());
        answered.map(|it| (it["hops"][0]["node"].clone(), it["hops"][0]["reply"].clone())).collect::<Vec<_>>()
    };
    let early = replies(2_000);
    assert!(early.len() >= 9 && early.iter().all(|hop| *hop == (json!(0), json!("OK"))), "{early:?}");
    let late = replies(5_000);
    let is_down =
        |(_, reply): &(Value, Value)| reply.as_str().is_some_and(|it| it.starts_with("CLUSTERDOWN"));
    assert!(!late.is_empty() && late.iter().all(is_down), "{late:?}");
}

#[test]
fn a_moved_key_is_on_the_target_and_ask_leads_there() {
    let mut lab = lab();
    let period =
        ask(&mut lab, json!({ "ask": "packets", "scenario": half_moved(), "from": 6_000, "to": 7_000 }));
    let holders = json!([
        { "node": 0, "owns": true, "to": 1, "from": null, "count": 1, "keys": ["{order:2}:b = 2"] },
        { "node": 1, "owns": false, "to": null, "from": 0, "count": 1, "keys": ["{order:2}:a = 1"] },
    ]);
    assert_eq!(period["slots"], json!([[6000, { "open": [2117], "slot": 2117, "holders": holders }]]));
    let [moved, read] = list(&period["requests"]) else { panic!("{period}") };
    assert_eq!((&moved["who"], &moved["words"][1]), (&json!("n1"), &json!("{order:2}:a")));
    let ask_n2 = json!({ "node": 0, "reply": "ASK 2117 10.0.0.2:6379", "isError": true });
    let way = json!([ask_n2, { "node": 1, "reply": "1", "isError": false }]);
    assert_eq!(read["hops"], way);
    let search = json!({ "ask": "key", "scenario": half_moved(), "key": "{order:2}:a", "node": "n1", "port": 6379, "at": 4_500 });
    let found = ask(&mut lab, search);
    assert_eq!(
        (&found["slot"], &found["holders"], &found["request"]["hops"]),
        (&json!(2117), &holders, &way)
    );
}

#[test]
fn the_repair_of_a_pasted_cluster_is_a_scenario_that_ends_with_the_cluster_up() {
    let id = |number: u8| number.to_string().repeat(40);
    let text = format!(
        "{} 10.1.0.1:7000@17000 myself,master - 0 0 1 connected 0-5460\n\
         {} 10.1.0.2:7000@17000 master - 0 1700000000000 2 connected 5461-10922\n\
         {} 10.1.0.3:7000@17000 master - 0 1700000000000 3 connected 10923-16380\n",
        id(1),
        id(2),
        id(3)
    );
    let mut lab = lab();
    let answer = ask(&mut lab, json!({ "ask": "doctor", "text": text }));
    assert!(answer["report"].as_str().is_some_and(|it| it.contains("16381-16383")), "{answer}");
    let mut is_up_at_end = |plan: &Value| {
        let run = ask(&mut lab, json!({ "ask": "run", "scenario": plan["scenario"] }));
        (0..3).all(|place| state(&run, place, f64::MAX)["ok"] == true)
    };
    assert_eq!((is_up_at_end(&answer["cluster"]), is_up_at_end(&answer["repairs"][0])), (false, true));
    let refused = ask(&mut lab, json!({ "ask": "doctor", "text": "hello" }));
    assert!(refused["error"].as_str().is_some_and(|it| it.contains("CLUSTER NODES")), "{refused}");
}
