//! A node with a restart policy comes back by itself, unless it was ended on purpose.

use rcsim_observe::{Event, Summary};
use rcsim_runner::{Keep, Options};
use serde_json::{Value, json};

use crate::committed::parse;

fn run(mut node: Value, timeline: Value) -> Summary {
    node["name"] = "n1".into();
    let text = json!({
        "name": "x", "cluster": { "settings": { "cluster-node-timeout": "2s", "save": "" }, "nodes": [node] },
        "clients": [{ "name": "app", "rate": "20/s" }], "timeline": timeline, "end": "until", "until": "25s",
    });
    let scenario = parse(&text.to_string(), "x.json");
    assert_eq!(parse(&scenario.to_json(), "written.json"), scenario);
    rcsim_runner::run(&scenario, &Options { keep: Keep::All, ..Options::seeded(1) })
}

fn always() -> Value {
    json!({ "restart-policy": "always" })
}

fn restarts_ms(run: &Summary) -> Vec<u64> {
    let restarts = run.records.iter().filter(|it| matches!(it.event, Event::ContainerRestarted { .. }));
    restarts.map(|it| it.at_ns / 1_000_000).collect()
}

#[test]
fn a_master_that_is_restarted_at_once_comes_back_empty_and_wipes_its_replica() {
    let crash = || json!([{ "at": "10s", "crash": "n1" }]);
    let restarted = run(always(), crash());
    assert_eq!(restarts_ms(&restarted), [10_100]);
    assert!(restarted.losses.len() > 20 && !restarted.coverage.contains_key("promoted"));
    assert_eq!(run(json!({}), crash()).losses, []);
}

#[test]
fn a_node_that_was_ended_on_purpose_stays_down() {
    for entry in [
        json!({ "at": "1s", "crash": "n1", "container": true }),
        json!({ "at": "1s", "crash": "n1", "for": "10s" }),
        json!({ "at": "1s", "stop": "n1" }),
        json!({ "at": "1s", "power-off": "n1" }),
    ] {
        let run = run(always(), json!([entry]));
        assert!(restarts_ms(&run).is_empty() && run.coverage.contains_key("promoted"), "{entry}");
    }
}

#[test]
fn only_the_policy_always_undoes_a_normal_shutdown() {
    let restarts = |node| restarts_ms(&run(node, json!([{ "at": "1s", "cli": "-h n1 SHUTDOWN NOW" }]))).len();
    assert_eq!([restarts(always()), restarts(json!({ "restart-policy": "on-failure" }))], [1, 0]);
}

#[test]
fn the_delay_doubles_until_a_process_has_run_for_ten_seconds_and_the_restarts_can_be_limited() {
    let crashes = || Value::from_iter(["1s", "2s", "3s", "20s"].map(|at| json!({ "at": at, "crash": "n1" })));
    assert_eq!(restarts_ms(&run(always(), crashes())), [1_100, 2_200, 3_400, 20_100]);
    let limited = json!({ "restart-policy": "on-failure", "most-restarts": 2 });
    assert_eq!(restarts_ms(&run(limited, crashes())), [1_100, 2_200]);
}
