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

/// Counters in one slot of n1, under `appendfsync always`, with these entries in the timeline.
fn baskets(entries: &str) -> String {
    format!(
        r#"{{
            "name": "baskets",
            "cluster": {{ "replicas": 0, "settings": {{ "appendonly": "yes", "appendfsync": "always" }} }},
            "clients": [{{ "name": "c1", "prefix": "basket", "group": 20, "keys": 20, "workload": "counters",
                "rate": "100/s", "reads": "0/1" }}],
            "timeline": [{entries}],
            "until": "12s"
        }}"#
    )
}

fn command(at: &str, words: &str) -> String {
    let argv: Vec<&str> = words.split(' ').collect();
    format!(r#"{{ "at": "{at}", "command": {{ "node": "n1", "argv": {argv:?} }} }}"#)
}

#[test]
#[ignore = "slow"]
fn an_operator_may_remove_the_key_of_a_simulated_client() {
    for words in [
        "DEL KEY",
        "EXPIRE KEY 1",
        "GETEX KEY EX 1",
        "RENAME KEY KEY-old",
        "EVAL redis.call('del',KEYS[1]) 1 KEY",
    ] {
        let summary = run(&baskets(&command("3s", &words.replace(" KEY", " {basket:0}:3"))), &[]);
        assert_eq!(findings(&summary), [""; 0], "{words}");
        assert!(summary.losses.first().is_some_and(|loss| loss.cause == LossCause::Deleted), "{words}");
    }
}

#[test]
#[ignore = "slow"]
fn no_harmless_event_explains_a_loss_under_appendfsync_always_ao_10() {
    let off = r#"{ "at": "8s", "power-off": "n1", "for": "1s" }"#;
    for harmless in [
        r#"{ "at": "7900ms", "disk": { "node": "n1", "fsync": { "slow": "1ms" } }, "for": "200ms" }"#
            .to_owned(),
        command("1s", "SET {basket:0}:other 1 EX 86400"),
        command("7999ms", "SET {basket:0}:other 1"),
        format!(
            "{}, {}",
            command("1s", "CONFIG SET appendfsync everysec"),
            command("2s", "CONFIG SET appendfsync always")
        ),
    ] {
        let text = baskets(&format!("{harmless}, {off}"));
        assert_eq!(findings(&run(&text, &[])), [""; 0], "{harmless}");
        assert_eq!(findings(&run_without(&text, "always-is-synced")), ["S10", "S17"], "{harmless}");
    }
}

/// Runs four busy keys in a slot of n1 with these further scenario keys. Returns the causes of the losses with their
/// remedies.
fn causes(keys: &str) -> Vec<(&'static str, Vec<&'static str>)> {
    let client = r#"{ "name": "c1", "prefix": "basket", "group": 4, "keys": 4, "rate": "10/s", "reads": "0/1", "near": "n1" }"#;
    let summary = run(&format!(r#"{{ "name": "x", "clients": [{client}], {keys} }}"#), &[]);
    assert_eq!(findings(&summary), [""; 0], "{keys}");
    let mut causes: Vec<_> = summary.losses.into_iter().map(|it| (it.cause.word(), it.remedies)).collect();
    causes.dedup();
    causes
}

#[test]
fn a_slow_snapshot_is_as_old_as_its_fork_whatever_the_clock_does_rb_2() {
    for jump in ["", r#"{ "at": "4s", "clock": { "node": "n1", "jump": "-5s" } },"#] {
        let save = command("2s", "BGSAVE");
        let keys = format!(
            r#""cluster": {{ "replicas": 0 }}, "process": {{ "save-per-key": "3s" }}, "until": "18s",
            "timeline": [{save}, {jump} {{ "at": "16s", "crash": "n1", "for": "1s" }}]"#
        );
        assert_eq!(causes(&keys), [("old-snapshot", vec!["appendonly", "save"])]);
    }
}

#[test]
fn a_replica_that_has_not_taken_over_is_not_blamed() {
    let keys = r#""timeline": [{ "at": "1s", "crash": "n4", "for": "1s" }, { "at": "3s", "crash": "n1" }], "end": "until", "until": "4s""#;
    assert_eq!(causes(keys), [("no-copy-left", vec!["appendonly", "WAIT"])]);
}

#[test]
fn a_lone_master_with_an_emptied_disk_needs_neither_an_aof_nor_a_later_restart() {
    let keys = r#""cluster": { "replicas": 0 }, "end": "until", "until": "4s",
        "timeline": [{ "at": "1s", "crash": "n1" }, { "at": "2s", "restart": "n1", "disk": "empty" }]"#;
    assert_eq!(causes(keys), [("empty-successor", vec!["a replica on another host"])]);
}

#[test]
fn empty_nodes_are_no_majority_and_a_factor_of_0_cannot_be_lowered() {
    let keys = r#""cluster": { "extra": 3, "settings": { "cluster-node-timeout": "1s", "cluster-replica-validity-factor": "0" } },
        "timeline": [{ "at": "1s", "partition": [["n4", "e1", "e2", "e3"], ["*"]], "for": "2s" }, { "at": "2s", "power-off": "n1" }],
        "until": "8s""#;
    let remedies = vec!["a cluster-replica-validity-factor above 0", "WAIT", "min-replicas-to-write"];
    assert_eq!(causes(keys), [("stale-successor", remedies)]);
}
