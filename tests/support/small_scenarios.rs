//! Small random scenarios, of which some pass, some fail, and some are inconclusive.

use serde_json::{Value, json};

use crate::random::Random;

/// The scenario of a seed: one fault, with or without replicas, an AOF, an expectation and the size of the data.
pub(crate) fn small_scenario(seed: u64) -> Value {
    let mut dice = Random(seed);
    let mut pick = |choices: Value| {
        let choices = choices.as_array().expect("a list");
        choices[dice.index(choices.len())].clone()
    };
    let kind = pick(json!(["crash", "stop", "pause", "power-off"]));
    let mut fault = json!({ "at": "2s", "for": pick(json!(["500ms", "4s"])) });
    fault[kind.as_str().expect("a word")] = pick(json!(["n1", ["n1", "n2"]]));
    let mut scenario = json!({
        "name": "x",
        "cluster": {
            "replicas": pick(json!([0, 1])),
            "settings": { "cluster-node-timeout": "1s", "appendonly": pick(json!(["yes", "no"])) },
        },
        "clients": [{ "name": "app", "rate": "10/s" }],
        "timeline": [fault],
        "expect": pick(json!([[], [{ "longest-outage": "5s" }], [{ "lost-acknowledged-writes": 0 }]])),
        "until": "8s",
    });
    if pick(json!([true, false])) == true {
        scenario["data"] = json!("none");
    }
    scenario
}
