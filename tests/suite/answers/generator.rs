//! Scenarios with the faults, settings and commands that stop, refuse, pause, evict or lose data.
//!
//! The client never retries, so each request shows the cluster at one moment. It appends unique elements to lists, so a
//! read shows exactly which writes are gone.

use rcsim_engine::{Stream, Streams};
use rcsim_protocol::key_slot;
use serde_json::{Value, json};

use super::application;

pub(super) const UNTIL_MS: u64 = 24_000;
pub(super) const KEYS: u64 = 18;
/// The ID of an entry that is made to fail.
pub(super) const MISTAKE: &str = "mistake";
/// The keys that a script writes before the first fault.
pub(super) const SCRIPT_KEYS: &str = "k1 k2 k3 k4 k5 k6 k7 k8";
/// The only key whose slot is ever moved. It begins on n1, and goes to n2.
pub(super) fn moved_key() -> String {
    (0..KEYS)
        .map(|number| format!("app:{number}"))
        .find(|key| key_slot(key.as_bytes()).number() <= 5460)
        .expect("n1 has a key")
}

pub(super) fn without_faults() -> Value {
    json!({
        "name": "closing lines",
        "cluster": { "settings": {
            "cluster-node-timeout": "2s", "save": "", "repl-diskless-sync-delay": 0, "enable-debug-command": "yes",
            "busy-reply-threshold": 1200,
        } },
        "clients": [{
            "name": "app", "workload": "lists", "keys": KEYS, "rate": "120/s", "concurrency": 500, "retries": 0, "timeout": "300ms",
        }],
        "until": millis(UNTIL_MS),
        "end": "until",
    })
}

pub(super) fn plan(seed: u64, is_model: bool) -> Value {
    let dice = &mut Streams::new(seed).stream("closing lines", &[]);
    let mut plan = without_faults();
    plan["seed"] = json!(seed);
    for (name, value) in [
        ("appendonly", "yes"),
        ("save", "3 1"),
        ("min-replicas-to-write", "1"),
        ("min-replicas-max-lag", "2"),
        ("cluster-require-full-coverage", "no"),
        ("cluster-allow-reads-when-down", "yes"),
        ("maxmemory-policy", pick(dice, &["allkeys-lru", "allkeys-random", "volatile-lru"])),
    ] {
        if dice.chance(1, 3) {
            plan["cluster"]["settings"][name] = json!(value);
        }
    }
    let version = pick(dice, &["redis-7.0", "redis-7.0", "redis-8", "valkey-8.1", "valkey-9.1"]);
    if is_model {
        plan["cluster"]["version"] = json!(version);
    }
    if dice.chance(1, 4) {
        plan["clients"][0]["near"] = json!("n1");
    }
    if dice.chance(1, 6) {
        plan["process"] = json!({ "load-per-key": "20ms" });
    }
    let mut timeline: Vec<Value> = (0..dice.between(1, 3)).flat_map(|_| episode(dice)).collect();
    if dice.chance(1, 6) {
        timeline.extend(half_moved_slot(dice));
    }
    if dice.chance(1, 8) {
        timeline.push(json!({ "id": MISTAKE, "at": "1s", "command": { "node": "n2", "argv": ["CLUSTER", "FAILOVER"] } }));
    }
    let dice = &mut Streams::new(seed).stream("closing lines: operations", &[]);
    if is_model {
        add_machines_and_data(&mut plan, dice);
        timeline.extend(other_writers(dice));
        timeline.extend(operation(&mut plan, dice));
        let has_application = timeline.iter().any(|entry| entry["id"] == application::HOST);
        timeline.extend(has_application.then(|| fault_at_request(dice)));
    }
    plan["timeline"] = json!(timeline);
    plan
}

/// Loads and full syncs take seconds, but no block is long enough for a request to time out.
fn add_machines_and_data(plan: &mut Value, dice: &mut Stream) {
    if dice.chance(1, 3) {
        // A bulk key stands for several keys only if there are more keys than slots, which makes a run slow.
        let keys = if dice.chance(1, 6) { 20_000 } else { 200 };
        plan["data"] = json!({
            "bytes": "20MB", "keys": keys, "snapshot": "10MB", "shards": [{ "master": "n2", "bytes": "30MB", "keys": keys, "snapshot": "12MB" }],
            "big-keys": [{ "slot": 3, "bytes": "2MB", "elements": 1_000 }],
            "rates": { "save": "400MB/s", "load": pick(dice, &["5MB/s", "200MB/s"]), "disk": "400MB/s", "migrate-per-key": "1us" },
        });
        if dice.chance(1, 2) {
            (plan["data"]["writes"], plan["data"]["shards"][0]["writes"]) =
                (json!("300kB/s"), json!("10kB/s"));
        }
        plan["process"] = json!({ "fork-per-gib": "100ms", "save-per-key": "0s" });
    }
    if dice.chance(1, 5) {
        plan["cluster"]["zones"] = json!(3);
        plan["network"] = json!({ "latency": "300us", "between-zones": "1ms", "bandwidth": "100MB/s" });
        plan["disk"] = json!({ "fsync": "2ms" });
    }
    if dice.chance(1, 10) {
        plan["cluster"]["liveness-probe"] = json!({ "check": "ping", "initial-delay": "5s", "every": "1s", "timeout": "1s", "failures": 3, "grace": "2s" });
    }
}

fn other_writers(dice: &mut Stream) -> impl Iterator<Item = Value> + use<> {
    let script = format!("for key in {SCRIPT_KEYS}; do redis-cli -c -h n1 SET $key 1; done");
    let script = dice.chance(1, 3).then(|| json!({ "at": "500ms", "sh": script, "as": "loader" }));
    let program =
        json!({ "id": application::HOST, "at": "1s", "exec": [application::PATH], "as": application::HOST });
    script.into_iter().chain(dice.chance(1, 5).then_some(program))
}

/// It comes early, while the cluster is whole.
fn fault_at_request(dice: &mut Stream) -> Value {
    let mut entry = match dice.below(6) {
        0 => json!({ "lose-reply": true }),
        1 => json!({ "reset-connection": true }),
        2 => json!({ "failover": "it", "mode": pick(dice, &["manual", "takeover"]) }),
        3 => json!({ "lag-replicas": "it", "by": "300ms", "for": "1s" }),
        _ => json!({ "lose-write": true, "for": "500ms" }),
    };
    entry["when"] = json!({ "command": "*", "nth": dice.between(1, 3) });
    entry["must-fire"] = json!(false);
    entry
}

/// Maintenance, or an accident of an operator.
fn operation(plan: &mut Value, dice: &mut Stream) -> Vec<Value> {
    let at_ms = dice.between(3_000, 9_000);
    let at = millis(at_ms);
    let later = millis(at_ms + dice.between(200, 4_000));
    let version = plan["cluster"]["version"].clone();
    let settings = json!({ "appendonly": pick(dice, &["yes", "no"]) });
    match dice.below(14) {
        0 | 1 => vec![json!({
            "at": at, "rollout": ["n1", "n4"], "order": pick(dice, &["ordinal", "listed", "failover-first"]),
            "grace": "2s", "away": pick(dice, &["300ms", "4s"]), "disk": pick(dice, &["kept", "kept", "empty"]),
            "ready": pick(dice, &["started", "cluster-ok", "synced"]), "min-ready": "100ms", "version": version, "settings": settings,
        })],
        2 | 3 => {
            plan["cluster"]["extra"] = json!(1);
            plan["cluster"]["settings"]["cluster-replica-validity-factor"] = json!(0);
            plan["cluster"]["settings"]["repl-diskless-sync-delay"] = json!(dice.below(4));
            vec![
                command(100, "e1", &["CLUSTER", "MEET", "ip-of:n1", "6379"]),
                command(at_ms, "e1", &["CLUSTER", "REPLICATE", "id-of:n1"]),
                json!({ "at": later, "crash": ["n1", "n4"], "for": "6s" }),
            ]
        }
        4 | 5 => vec![
            json!({ "at": "1s", "command": { "node": "n1", "argv": ["BGSAVE"] } }),
            json!({ "at": "2500ms", "backup": "n1" }),
            json!({ "at": at, "stop": "n1", "grace": "100ms" }),
            json!({ "at": later, "restart": "n1", "disk": pick(dice, &["kept", "empty", "backup"]), "version": version, "settings": settings }),
        ],
        6 => vec![command(at_ms, "n1", &["FLUSHALL"])],
        7 => vec![command(
            at_ms,
            "n2",
            &["CONFIG", "SET", "maxmemory", "25mb", "maxmemory-policy", "allkeys-lru"],
        )],
        8 => {
            let between = ["app", pick(dice, &["n1", "all"])];
            let firewall =
                json!({ "between": between, "refuse": true, "reset": true, "one-way": dice.chance(1, 2) });
            vec![json!({ "at": at, "network": firewall, "for": "3s" })]
        }
        9 => vec![
            json!({ "at": at, "clock": { "node": "n1", "jump": "+100ms", "drift": "200ppm" }, "for": "5s" }),
        ],
        10 => vec![
            command(at_ms, "n1", &["BGSAVE"]),
            json!({ "at": millis(at_ms + 5), "crash": "n1", "child": true }),
        ],
        _ => Vec::new(),
    }
}

/// A fault or a command, which usually has an end.
fn episode(dice: &mut Stream) -> Vec<Value> {
    let at_ms = dice.between(3_000, 12_000);
    let for_ms = dice.between(1_200, 6_000);
    let has_end = dice.chance(2, 3);
    let node = pick(dice, &["n1", "n1", "n1", "n2", "n3", "n4", "n5"]);
    let fault = |kind: &str, value: Value| {
        let mut entry = json!({ "at": millis(at_ms), kind: value });
        if has_end {
            entry["for"] = json!(millis(for_ms));
        }
        vec![entry]
    };
    let setting = |name: &str, value: &str| {
        let undo = has_end.then(|| command(at_ms + for_ms, node, &["CONFIG", "SET", name, "0"]));
        [command(at_ms, node, &["CONFIG", "SET", name, value])].into_iter().chain(undo).collect()
    };
    let pause_ms = if has_end { for_ms } else { UNTIL_MS }.to_string();
    match dice.below(15) {
        0 => fault("crash", json!(node)),
        1 => fault("crash", json!(["n1", pick(dice, &["n2", "n4"])])),
        2 => fault(pick(dice, &["power-off", "stop"]), json!(node)),
        3 => fault("pause", json!(node)),
        4 => fault("partition", json!([[node], ["*"]])),
        5 => fault("cut", json!({ "from": node, "to": pick(dice, &["app", "n6", "*"]) })),
        6 | 7 => fault("disk", json!({ "node": node, "full": true })),
        // The second limit is reached while the lists of the model grow.
        8 | 9 => setting("maxmemory", pick(dice, &["1", "1501500"])),
        10 => setting("min-replicas-to-write", "2"),
        11 => vec![command(
            at_ms,
            pick(dice, &[node, "masters"]),
            &["CLIENT", "PAUSE", &pause_ms, pick(dice, &["ALL", "WRITE"])],
        )],
        12 => vec![command(at_ms, node, &["DEBUG", "SLEEP", &(1 + for_ms / 1000).to_string()])],
        13 => vec![command(
            at_ms,
            node,
            &["EVAL", "local t = redis.call('TIME')[1] while redis.call('TIME')[1] - t < 3 do end", "0"],
        )],
        _ => vec![command(at_ms, "n4", &["CLUSTER", "FAILOVER", "TAKEOVER"][..2 + dice.below(2) as usize])],
    }
}

/// The first steps of a slot move, and a look at each node just before the end.
fn half_moved_slot(dice: &mut Stream) -> Vec<Value> {
    let key = moved_key();
    let slot = key_slot(key.as_bytes()).to_string();
    let mut entries = vec![
        command(2_000, "n2", &["CLUSTER", "SETSLOT", &slot, "IMPORTING", "id-of:n1"]),
        command(2_100, "n1", &["CLUSTER", "SETSLOT", &slot, "MIGRATING", "id-of:n2"]),
    ];
    entries.extend(
        dice.chance(1, 2).then(|| command(2_200, "n1", &["MIGRATE", "ip-of:n2", "6379", &key, "0", "500"])),
    );
    let look = |number| json!({ "at": millis(UNTIL_MS - 100), "cli": format!("-h n{number} CLUSTER NODES"), "as": format!("look{number}") });
    entries.into_iter().chain((1..=6).map(look)).collect()
}

fn command(at_ms: u64, node: &str, argv: &[&str]) -> Value {
    json!({ "at": millis(at_ms), "command": { "node": node, "argv": argv } })
}

fn millis(ms: u64) -> String {
    format!("{ms}ms")
}

fn pick<'a>(dice: &mut Stream, words: &[&'a str]) -> &'a str {
    dice.pick(words).expect("there is a choice")
}
