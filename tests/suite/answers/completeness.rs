//! Every key and action of the scenario format is drawn by the generator, or listed here with the reason why not.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{generator, list, text};

/// Reasons, each with paths. A path includes all below it. The keys that every entry has are `timeline.KEY`.
const NOT_DRAWN: &[(&str, &str)] = &[
    ("it changes nothing in a run", "$schema format description lesson log exercise wire timeline.origin cluster.releases cluster.assumed-version cluster.imported"),
    (
        "it decides the verdict, and no figure of the closing lines",
        "expect accept known-weaknesses generated timeline.check timeline.command.reply timeline.cli.exit timeline.cli.prints
         timeline.sh.exit timeline.sh.prints timeline.exec.exit timeline.exec.prints timeline.exec.background",
    ),
    (
        "it is another way to write entries or settings, and the oracle reads those and their times from the plan",
        "nemesis request-faults include-bugs cluster.redis-conf timeline.every timeline.from timeline.to timeline.times timeline.when.*
         timeline.after timeline.part-of timeline.heal timeline.resume timeline.session timeline.audit timeline.rollout.pre-stop
         timeline.rollout.ready.sh timeline.rollout.ready.every timeline.rollout.ready.timeout timeline.cli.types
         timeline.exec.env cluster.config-file",
    ),
    ("it sends the commands of the drawn half-moved slot and of the drawn reshard", "timeline.move-slot"),
    ("it changes only the files that a program finds", "timeline.exec.persistent"),
    ("the client must see the whole run", "budget cluster.formed"),
    ("only Rust code can drive such a host; it shares its ledger with `exec`", "hosts"),
    ("a cluster without a safeguard loses writes for no allowed cause", "cluster.without hooks-of-test"),
    ("it changes only which writes an expectation counts", "clients.wait-aof"),
    (
        "the oracle knows the nodes by their default names, slots and roles",
        "cluster.masters cluster.replicas cluster.names cluster.nodes",
    ),
    ("to a client it only delays a restart, or empties the disk, as the drawn restarts do", "cluster.before-start"),
    ("it matters only with a restart policy, which needs `cluster.nodes`", "timeline.crash.container"),
    (
        "the client is the instrument: each request must show one master at one moment, and each read all lost writes",
        "clients.profile clients.pacing clients.burst clients.prefix clients.spread clients.group clients.reads
         clients.reads-from clients.life clients.load clients.wait clients.password clients.redirects clients.think",
    ),
    (
        "requests then fail without an outage, as the report says, so a client cannot confirm the time down",
        "network.loss timeline.network.latency timeline.network.loss timeline.network.messages timeline.network.count
         timeline.network.skip timeline.network.skip-bytes timeline.network.drop timeline.network.bandwidth timeline.slow
         timeline.disk.fsync timeline.disk.write",
    ),
    (
        "requests then go to old addresses for a while, although the slots are served",
        "timeline.restart.address timeline.restart.old-address-of timeline.rollout.address",
    ),
    ("the drawn constant durations take the same path", "network.latency.* network.between-zones.* disk.fsync.*"),
];

/// Adds the paths below a part of the schema, and those of them that occur in `values`.
fn walk(schema: &Value, part: &Value, path: &str, values: &[&Value], paths: &mut BTreeSet<(String, bool)>) {
    if let Some(pointer) = part["$ref"].as_str() {
        // The settings are those of Redis, and a distribution contains itself.
        if !pointer.ends_with("/settings") && path.matches('.').count() < 5 {
            walk(schema, schema.pointer(&pointer[1..]).expect(pointer), path, values, paths);
        }
    } else if part["items"].is_object() {
        walk(schema, &part["items"], path, &Vec::from_iter(values.iter().flat_map(|it| list(it))), paths);
    }
    for choice in list(&part["oneOf"]).iter().chain(list(&part["anyOf"])) {
        walk(schema, choice, path, values, paths);
    }
    let action = text(&part["required"][0]);
    let entries = list(&schema["$defs"]["timeline-entry"]["oneOf"]);
    for (key, inner) in part["properties"].as_object().into_iter().flatten() {
        let is_of_action =
            path == "timeline" && !entries.iter().all(|it| it["properties"].get(key).is_some());
        let below = if is_of_action && key != action {
            format!("{path}.{action}.{key}")
        } else {
            format!("{path}.{key}")
        };
        // `disk` is an action, and also a key of two others.
        let is_meant = |it: &&&Value| {
            !is_of_action || it.get(action).is_some_and(|value| action != "disk" || value.is_object())
        };
        let values: Vec<&Value> = values.iter().filter(is_meant).filter_map(|it| it.get(key)).collect();
        let below = below.trim_start_matches('.');
        paths.insert((below.to_owned(), !values.is_empty()));
        if !values.is_empty() {
            walk(schema, inner, below, &values, paths);
        }
    }
}

/// The paths that are neither drawn nor listed, and the listed ones that are drawn or do not exist.
fn gaps(schema: &Value) -> Vec<String> {
    let plans: Vec<Value> = (1..=500).map(|seed| generator::plan(seed, true)).collect();
    let mut paths = BTreeSet::new();
    walk(schema, schema, "", &Vec::from_iter(&plans), &mut paths);
    let undrawn = || paths.iter().filter(|(_, is_drawn)| !is_drawn).map(|(path, _)| path.as_str());
    let listed = || NOT_DRAWN.iter().flat_map(|(_, paths)| paths.split_whitespace());
    let covers = |entry: &str, path: &str| {
        entry
            .strip_suffix('*')
            .map_or(format!("{path}.").starts_with(&format!("{entry}.")), |it| path.starts_with(it))
    };
    let unlisted = undrawn().filter(|path| !listed().any(|entry| covers(entry, path)));
    let stale = listed().filter(|entry| !undrawn().any(|path| covers(entry, path)));
    unlisted.map(str::to_owned).chain(stale.map(|entry| format!("{entry} needs no reason"))).collect()
}

#[test]
fn every_key_and_action_is_drawn_or_has_a_reason() {
    let gaps = gaps(&rcsim_scenario::schema());
    assert!(gaps.is_empty(), "draw these in generator.rs, or give the reason in NOT_DRAWN: {gaps:#?}");
}

#[test]
fn a_new_key_or_action_is_noticed() {
    let mut schema = rcsim_scenario::schema();
    schema["$defs"]["data"]["properties"]["ttl"] = json!({});
    let entries = schema["$defs"]["timeline-entry"]["oneOf"].as_array_mut().expect("the actions");
    let mut action = entries[0].clone();
    (action["required"], action["properties"]["flood"]) = (json!(["flood"]), json!({}));
    entries.push(action);
    let gaps = gaps(&schema);
    assert!(["data.ttl", "timeline.flood"].iter().all(|path| gaps.iter().any(|it| it == path)), "{gaps:?}");
}
