//! A fault, a command or a clock step that does not concern a failover hides no bug in it.

use super::{findings, run, run_without};

const CANNOT_WIN: &str = include_str!("../../data/judge/failover-that-cannot-win.json");
const TAKEOVER: &str = include_str!("../../data/judge/takeover-from-an-isolated-master.json");
const LAGGING: &str = include_str!("../../data/judge/lagging-replica-and-a-fault-elsewhere.json");

#[test]
fn noise_hides_no_missing_safeguard() {
    for (scenario, rule, invariant) in [
        (CANNOT_WIN, "pause-ends", "L7"),
        (CANNOT_WIN, "manual-failover-ends", "L7"),
        (TAKEOVER, "minority-stops", "S9"),
        (LAGGING, "rank-delays", "S24"),
    ] {
        assert_eq!(findings(&run(scenario, &[])), [""; 0], "with {rule}");
        let found = findings(&run_without(scenario, rule));
        assert!(found.iter().any(|it| it == invariant), "without {rule}: {found:?}");
    }
}

#[test]
#[ignore = "slow"]
fn neither_a_fault_elsewhere_nor_one_clock_explains_a_missing_failover() {
    for noise in [
        r#""at": "39s", "partition": [["n9"], ["n10"]], "for": "40s""#,
        r#""every": "2s", "from": "39s", "command": { "node": "n8", "argv": ["CONFIG", "SET", "maxmemory-samples", "5"] }"#,
        r#""at": "45s", "clock": { "node": "n1", "jump": "-3600s" }"#,
        r#""at": "45s", "clock": { "node": "n3", "jump": "-3600s" }"#,
    ] {
        let scenario = format!(
            r#"{{ "name": "a second failover", "cluster": {{ "masters": 5, "settings": {{ "cluster-node-timeout": "2s" }} }},
            "until": "80s", "end": "judged",
            "timeline": [{{ "at": "10s", "crash": "n2", "for": "15s" }}, {{ "at": "40s", "crash": "n1" }}, {{ {noise} }}] }}"#
        );
        let found = findings(&run_without(&scenario, "election-takes-new-epoch"));
        assert!(found.iter().any(|it| it == "L4"), "{noise}: {found:?}");
    }
}

#[test]
fn only_a_replica_that_joins_after_the_failure_is_exempt_from_the_failover() {
    let with_failure_at = |time: &str| {
        format!(
            r#"{{ "name": "a new replica", "cluster": {{ "replicas": 0, "extra": 1, "settings": {{ "cluster-node-timeout": "2s" }} }},
            "until": "21s", "end": "judged", "timeline": [{{ "at": "{time}", "power-off": "n1" }},
            {{ "at": "1s", "command": {{ "node": "e1", "argv": ["CLUSTER", "MEET", "ip-of:n2", "port-of:n2"] }} }},
            {{ "at": "2500ms", "command": {{ "node": "e1", "argv": ["CLUSTER", "REPLICATE", "id-of:n1"] }} }}] }}"#
        )
    };
    let is_exempt = |summary: &rcsim_observe::Summary| {
        let exemption = rcsim_observe::Explanation::Exemption("late-replica");
        summary.judgement().attributions.iter().any(|it| it.explanation == exemption)
    };
    let late = run(&with_failure_at("1s"), &[]);
    assert!(is_exempt(&late) && findings(&late).is_empty(), "{:?}", findings(&late));
    let in_time = run_without(&with_failure_at("20s"), "winner-takes-elected-epoch");
    assert!(
        !is_exempt(&in_time) && findings(&in_time).contains(&"L1".to_owned()),
        "{:?}",
        findings(&in_time)
    );
}
