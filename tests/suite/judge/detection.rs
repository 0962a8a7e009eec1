//! Failure detection, clocks, roles and membership.

use super::{findings, run, run_without};

/// A replica is paused until it is flagged FAIL, and its observer's clock steps afterwards.
const CLOCK_STEP: &str = r#"{
    "name": "a clock step after a pause",
    "cluster": { "settings": { "cluster-node-timeout": "2s" } },
    "timeline": [
        { "at": "2s", "pause": "n4", "for": "6s" },
        { "at": "9s", "clock": { "node": "all", "jump": "STEP" } }
    ],
    "until": "60s"
}"#;

/// A master leaves a minority at 8 s, and must wait 4 s.
const REJOIN: &str = r#"{
    "name": "noise at the end of a minority",
    "cluster": { "replicas": 0, "settings": { "cluster-node-timeout": "4s" } },
    "timeline": [{ "at": "1s", "partition": [["n1"], ["*"]], "for": "7s" }, NOISE],
    "until": "30s"
}"#;

#[test]
fn a_clock_step_does_not_explain_a_flag_that_stays() {
    for step in ["+1ms", "-1ms", "-5s"] {
        let scenario = CLOCK_STEP.replace("STEP", step);
        assert_eq!(findings(&run(&scenario, &[])), [""; 0], "{step}");
        assert!(findings(&run_without(&scenario, "fail-ends")).contains(&"L5".to_owned()), "{step}");
    }
}

#[test]
fn neither_a_clock_step_nor_a_pause_hides_a_missing_delay() {
    for noise in [
        r#"{ "at": "7900ms", "clock": { "node": "n1", "jump": "+1ms" } }"#,
        r#"{ "at": "7900ms", "pause": "n1", "for": "10ms" }"#,
    ] {
        let scenario = REJOIN.replace("NOISE", noise);
        assert_eq!(findings(&run(&scenario, &[])), [""; 0], "{noise}");
        assert_eq!(findings(&run_without(&scenario, "rejoin-delay")), ["S22"], "{noise}");
    }
}
