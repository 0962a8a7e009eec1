//! Lost writes (S10): a bug fails the run, although an allowed cause is close by.

use rcsim_observe::{Explanation, LossCause, Summary};

use super::{findings, run, run_without};

/// The target has no memory for the first MIGRATE, and accepts the second one.
const REFUSED_MIGRATE: &str = r#"{
  "name": "a refused MIGRATE",
  "cluster": { "replicas": 0 },
  "clients": [{ "name": "c1", "prefix": "cart", "group": 2, "keys": 2, "workload": "counters", "rate": "20/s" }],
  "timeline": [
    { "at": "3s", "pause": "c1" },
    { "at": "4s", "command": { "node": "n1", "argv": ["CLUSTER", "SETSLOT", "5549", "IMPORTING", "id-of:n2"] } },
    { "at": "5s", "command": { "node": "n2", "argv": ["CLUSTER", "SETSLOT", "5549", "MIGRATING", "id-of:n1"] } },
    { "at": "6s", "command": { "node": "n1", "argv": ["CONFIG", "SET", "maxmemory", "1"] } },
    { "at": "7s", "command": { "node": "n2", "argv": ["MIGRATE", "ip-of:n1", "port-of:n1", "{cart:0}:0", "0", "500"] } },
    { "at": "8s", "command": { "node": "n1", "argv": ["CONFIG", "SET", "maxmemory", "0"] } },
    { "at": "9s", "command": { "node": "n2", "argv": ["MIGRATE", "ip-of:n1", "port-of:n1", "{cart:0}:0", "0", "500"] } }
  ],
  "until": "10s"
}"#;

/// A master without replicas loses its power. An operator has just set a key that no client uses.
const POWER_LOSS: &str = r#"{
  "name": "a power loss",
  "cluster": { "replicas": 0, "settings": { "appendonly": "yes", "appendfsync": "always" } },
  "clients": [{ "name": "c1", "workload": "hashes", "rate": "100/s", "reads": "0/1", "life": "1h" }],
  "timeline": [
    { "at": "7s", "command": { "node": "n1", "argv": ["SET", "b", "1"] } },
    { "at": "8s", "power-off": "n1", "for": "1s" }
  ],
  "until": "12s"
}"#;

fn violates_s10(summary: &Summary) -> bool {
    findings(summary).contains(&"S10".to_owned())
}

#[test]
fn a_key_that_the_target_has_refused_must_stay_at_the_source_mg_5() {
    assert_eq!(run(REFUSED_MIGRATE, &[]).losses, []);
    assert!(violates_s10(&run_without(REFUSED_MIGRATE, "kept-until-accepted")));
}

#[test]
fn no_policy_explains_a_loss_under_appendfsync_always_ao_10() {
    assert_eq!(run(POWER_LOSS, &[]).losses, []);
    let summary = run_without(POWER_LOSS, "always-is-synced");
    assert!(violates_s10(&summary) && summary.losses.iter().all(|loss| loss.cause == LossCause::Unknown));
}

#[test]
fn an_allowed_loss_is_counted_and_names_its_event() {
    let summary = run(POWER_LOSS, &[("cluster.settings.appendfsync", "no")]);
    let attributions = &summary.judgement().attributions;
    let found = attributions.iter().find(|it| it.explanation == Explanation::Exemption("aof-policy"));
    assert_eq!(
        found.map(|it| (it.count, it.cause.event.name())),
        Some((summary.losses.len() as u64, "started"))
    );
    assert!(!violates_s10(&summary));
}
