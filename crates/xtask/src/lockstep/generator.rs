//! Generates scenarios: a cluster of a random shape under a nemesis, with an operator who sends random commands.

use rcsim_engine::{Stream, Streams};
use serde_json::{Value, json};

use crate::random::pick;

/// The commands of the operator, with the node that gets each. `<a>` and `<b>` are any nodes, so many commands are
/// refused. `<master>` owns `<slot>` at the start, and `<other>` is another master. A `;` separates commands that follow
/// each other.
const COMMANDS: &[&str] = &[
    "<a> CLUSTER FAILOVER",
    "<a> CLUSTER FAILOVER",
    "<a> CLUSTER FAILOVER FORCE",
    "<a> CLUSTER FAILOVER TAKEOVER",
    "<a> CLUSTER REPLICATE id-of:<b>",
    "<a> CLUSTER REPLICATE id-of:<master>",
    "<a> CLUSTER REPLICATE NO ONE",
    "<a> CLUSTER RESET SOFT",
    "<a> CLUSTER RESET HARD",
    "<a> CLUSTER MEET ip-of:<b> port-of:<b>",
    "<master> CLUSTER MEET ip-of:e1 port-of:e1",
    "e1 CLUSTER MEET ip-of:<a> port-of:<a>; e1 CLUSTER REPLICATE id-of:<master>",
    "<a> CLUSTER FORGET id-of:<b>",
    "<a> CLUSTER BUMPEPOCH",
    "<a> CLUSTER SET-CONFIG-EPOCH 20",
    "<a> CLUSTER ADDSLOTS <slot>",
    "<a> CLUSTER DELSLOTS <slot>",
    "<master> CLUSTER DELSLOTS <slot>; <other> CLUSTER DELSLOTS <slot>; <other> CLUSTER ADDSLOTS <slot>",
    "<a> CLUSTER FLUSHSLOTS",
    "<a> CLUSTER SETSLOT <slot> NODE id-of:<b>",
    "<a> CLUSTER SETSLOT <slot> STABLE",
    "<other> CLUSTER SETSLOT <slot> IMPORTING id-of:<master>; <master> CLUSTER SETSLOT <slot> MIGRATING id-of:<other>",
    "<other> CLUSTER SETSLOT <slot> IMPORTING id-of:<master>; <master> CLUSTER SETSLOT <slot> MIGRATING id-of:<other>; \
     <other> CLUSTER SETSLOT <slot> NODE id-of:<other>; <master> CLUSTER SETSLOT <slot> NODE id-of:<other>",
    "<a> CLUSTER SAVECONFIG",
    "<a> CLUSTER INFO; <a> CLUSTER NODES; <a> CLUSTER SLOTS",
    "<a> CLUSTER REPLICAS id-of:<master>; <a> CLUSTER COUNT-FAILURE-REPORTS id-of:<b>",
    "<a> CONFIG SET cluster-node-timeout 1500",
    "<a> CONFIG SET cluster-replica-no-failover yes",
    "<a> CONFIG SET cluster-announce-hostname host.example",
    "<a> PUBLISH news hello",
    "<a> SHUTDOWN NOSAVE",
];

/// The ways in which a node is restarted after a crash.
const RESTARTS: &[&[(&str, &str)]] =
    &[&[], &[("address", "new")], &[("disk", "empty")], &[("address", "new"), ("disk", "empty")]];

/// The scenario for a seed, as JSON.
pub(super) fn generate_scenario(seed: u64) -> Value {
    let random = &mut Streams::new(seed).stream("lockstep", &[]);
    let (masters, replicas) = pick(random, &[(3, 1), (3, 1), (3, 1), (3, 2), (1, 2), (2, 1), (4, 1), (3, 0)]);
    let node_timeout_ms: u64 = pick(random, &[500, 1000, 2000, 2000, 3000, 6000]);
    let faults_end_ms = 14_000 + 4 * node_timeout_ms;
    let mut nodes: Vec<String> = (1..=masters * (replicas + 1)).map(|number| format!("n{number}")).collect();
    nodes.push("e1".to_owned());
    let mut timeline = Vec::new();
    for _ in 0..pick(random, &[0, 4, 10, 20]) {
        let at_ms = random.between(500, faults_end_ms);
        match random.below(8) {
            0 => timeline.extend(generate_restart(&nodes, at_ms, random)),
            _ => timeline.extend(generate_commands(&nodes, masters, at_ms, random)),
        }
    }
    json!({
        "name": format!("generated for the comparison turn by turn, seed {seed}"),
        "cluster": {
            "masters": masters,
            "replicas": replicas,
            "extra": 1,
            "settings": {
                "cluster-node-timeout": format!("{node_timeout_ms}ms"),
                "appendonly": pick(random, &["no", "no", "yes"]),
                "repl-diskless-sync-delay": pick(random, &["0", "5"]),
                "cluster-require-full-coverage": pick(random, &["yes", "yes", "no"]),
                "cluster-allow-replica-migration": pick(random, &["yes", "yes", "no"]),
                "cluster-replica-validity-factor": pick(random, &["10", "10", "0", "1"]),
            },
        },
        "clients": [{ "name": "c1", "rate": "5/s" }],
        "timeline": timeline,
        "nemesis": {
            "from": "1s",
            "to": format!("{faults_end_ms}ms"),
            "faults": {
                "crash": 3, "power-off": 1, "pause": 2, "partition": 2, "cut": 2, "network": 1, "disk": 1, "slow": 1,
                "clock": 1,
            },
            "gap": ["200ms", "4s"],
            "length": ["300ms", format!("{}ms", 2_000 + 3 * node_timeout_ms)],
            "at-most-at-once": 3,
            "keep-majority": pick(random, &[true, false]),
        },
        "until": format!("{}ms", faults_end_ms + 5_000 + 2 * node_timeout_ms),
        "end": "until",
    })
}

fn generate_restart(nodes: &[String], at_ms: u64, random: &mut Stream) -> [Value; 2] {
    let node = pick(random, nodes);
    let mut restart = entry(at_ms + random.between(100, 5_000), "restart", json!(node));
    for (key, value) in pick(random, RESTARTS) {
        restart[key] = json!(value);
    }
    [entry(at_ms, "crash", json!(node)), restart]
}

fn generate_commands(nodes: &[String], masters: u32, mut at_ms: u64, random: &mut Stream) -> Vec<Value> {
    let master = random.below(masters);
    let line = pick(random, COMMANDS)
        .replace("<a>", &pick(random, nodes))
        .replace("<b>", &pick(random, nodes))
        .replace("<master>", &nodes[master as usize])
        .replace("<other>", &nodes[((master + 1) % masters) as usize])
        .replace("<slot>", &(master * 16_384 / masters + 2).to_string());
    let to_entry = |command: &str| {
        let words: Vec<&str> = command.split_whitespace().collect();
        at_ms += pick(random, &[1, 100, 1_500]);
        entry(at_ms, "command", json!({ "node": words[0], "argv": words[1..] }))
    };
    line.split(';').map(to_entry).collect()
}

fn entry(at_ms: u64, action: &str, value: Value) -> Value {
    json!({ "at": format!("{at_ms}ms"), action: value, "must-fire": false })
}
