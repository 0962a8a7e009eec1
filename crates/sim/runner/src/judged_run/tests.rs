//! Tests of deadlines, and of the agreement between a scenario run and a steered run.

use rcsim_observe::Verdict;

use super::*;

fn scenario(keys: &str) -> Scenario {
    let text = format!(
        r#"{{ "name": "x", "cluster": {{ "settings": {{ "cluster-node-timeout": "1s" }} }}, "until": "20s", {keys} }}"#
    );
    rcsim_scenario::parse(&text, "x.json", &crate::vocabulary()).unwrap_or_else(|errors| panic!("{errors}"))
}

/// The verdict if n1 dies at 2 s, its slots must be served again within `limit`, and `entry` acts as well.
fn verdict_with(limit: &str, entry: &str) -> Verdict {
    let keys = format!(
        r#""timeline": [{{ "id": "first", "at": "2s", "crash": "n1" }}, {entry}],
           "expect": [{{ "eventually": "slots-covered", "within": "{limit}", "of": "first" }}]"#
    );
    crate::run(&scenario(&keys), &Options::seeded(1)).verdict
}

#[test]
fn an_event_at_the_end_of_a_time_limit_does_not_extend_the_limit() {
    let ping = r#"{ "at": "2500ms", "command": { "node": "n2", "argv": ["PING"] } }"#;
    assert_eq!(verdict_with("500ms", ping), Verdict::Liveness);
}

#[test]
fn a_fault_at_the_end_of_a_time_limit_does_not_count_against_the_limit() {
    assert_eq!(verdict_with("5s", r#"{ "at": "7s", "crash": "n2" }"#), Verdict::Passed);
}

#[test]
fn a_steered_run_has_the_summary_of_its_scenario_however_its_time_is_divided() {
    let scenario = scenario(
        r#""end": "until", "data": "none", "clients": [{ "name": "c1", "prefix": "basket", "group": 100000, "keys": 100000, "rate": "20/s", "reads": "0/1" }],
           "timeline": [{ "at": "2s", "partition": [["n1", "c1"], ["*"]], "for": "5s" }]"#,
    );
    let whole = crate::run(&scenario, &Options { keep: Keep::All, operations: true, ..Options::seeded(1) });
    assert!(!whole.losses.is_empty(), "n1 acknowledges writes while it is cut off");
    let mut steered = JudgedRun::steered(&scenario, 1, None);
    for until_ms in (250..=20_000).step_by(250) {
        steered.step(until_ms * 1_000_000);
        assert!(steered.advance(until_ms * 1_000_000, &mut (), &mut |_| false));
    }
    assert_eq!(format!("{:?}", steered.finish()), format!("{whole:?}"));
}
