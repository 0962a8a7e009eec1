//! The verdict names damage that its exit code does not show, and `explain` gives the true reasons.

use crate::binary::{rcsim, rcsim_reading, run_text};

const ISOLATED: &str = r#"{ "name": "isolated", "cluster": { "settings": { "cluster-node-timeout": "2s" } },
    "clients": [{ "name": "app", "near": "n2", "concurrency": 500 }],
    "timeline": [{ "at": "2s", "partition": [["n2"], ["*"]], "for": "8s" }], "until": "20s", "end": "judged" }"#;

/// A cluster with a node timeout of 2 s, these further keys of `cluster`, and this timeline.
fn scenario(cluster: &str, timeline: &str) -> String {
    format!(
        r#"{{ "name": "x", "cluster": {{ {cluster} "settings": {{ "cluster-node-timeout": "2s" }} }},
              "timeline": [{timeline}], "until": "30s", "end": "judged" }}"#
    )
}

fn verdict(report: &str) -> &str {
    report
        .lines()
        .find(|line| line.starts_with("verdict: "))
        .unwrap_or_else(|| panic!("no verdict in\n{report}"))
}

fn explain(scenario: &str, arguments: &[&str]) -> String {
    rcsim_reading(scenario, &[&["explain", "-"], arguments].concat()).stdout
}

fn why_not_promoted(scenario: &str, node: &str) -> String {
    explain(scenario, &["--event", "promoted", "--node", node])
}

#[test]
#[ignore = "slow"]
fn every_format_names_the_lost_writes() {
    let json: serde_json::Value =
        serde_json::from_str(&run_text(ISOLATED, &["--format", "json"]).stdout).expect("JSON");
    let lost = json["clients"]["lost_acknowledged"].as_u64().expect("a count");
    let sentence = format!(
        "no invariant was violated; {lost} acknowledged writes were lost (Redis does not guarantee durability in this case)"
    );
    let line = format!("verdict: passed (exit code 0): {sentence}");
    assert_eq!(json["verdict_text"], sentence);
    let writes = format!("{lost} acknowledged writes");
    let but = format!("no invariant was violated, but {writes} were lost; the scenario has no expectations");
    for arguments in [&[][..], &["-q"]] {
        let ended = run_text(ISOLATED, arguments);
        assert_eq!(verdict(&ended.stdout), format!("verdict: passed (exit code 0): {but}"));
    }
    assert!(run_text(ISOLATED, &["-q"]).row("lost").starts_with(&writes));
    let junit = run_text(ISOLATED, &["--format", "junit"]).stdout;
    assert!(
        junit.contains("failures=\"0\"") && junit.contains(&format!("  lost        {writes}")),
        "{junit}"
    );
    let github = run_text(ISOLATED, &["--format", "github"]).stdout;
    assert!(github.starts_with("::warning ") && github.ends_with(&format!("::{line}\n")), "{github}");
    let sweep = rcsim_reading(ISOLATED, &["explore", "-", "--seeds", "1", "-q"]);
    assert_eq!(sweep.row("lost"), format!("{writes}, in 1 of 1 run\nper run: always {lost}"));
}

#[test]
fn a_run_without_damage_has_no_warning() {
    let calm = scenario("", "");
    assert_eq!(
        verdict(&run_text(&calm, &[]).stdout),
        "verdict: passed (exit code 0): no invariant was violated"
    );
    assert_eq!(run_text(&calm, &["--format", "github"]).stdout, "");
    let masters_only = run_text(&scenario(r#""replicas": 0,"#, ""), &["-q"]);
    assert_eq!(masters_only.row("at the end"), "all slots are served, and every node is up");
}

#[test]
fn the_verdict_names_a_known_weakness_and_its_effect() {
    let row =
        rcsim(&["run", "regressions/EL-05-a-replica-that-missed-the-last-epoch", "-q"]).row("weaknesses");
    assert!(row.contains("no replica took over in time (L4) because of the known weakness W-EL-05"), "{row}");
}

#[test]
#[ignore = "slow"]
fn the_verdict_names_nodes_outside_the_cluster_and_masters_without_replica() {
    let forget = |by: &str| {
        format!(
            r#"{{ "at": "2s", "command": {{ "node": "{by}", "argv": ["CLUSTER", "FORGET", "id-of:n6"] }} }}"#
        )
    };
    let cases = [
        (r#"{ "at": "2s", "stop": "n2" }, { "at": "9s", "restart": "n2", "disk": "empty", "address": "new" }"#.to_owned(), "; n2 is in no cluster; n5 has no replica"),
        (r#"{ "at": "2s", "crash": "n5" }"#.to_owned(), "served; n5 is down; n2 has no replica"),
        (["n1", "n2", "n3", "n4", "n5"].map(forget).join(", "), "; n6 runs, but the masters have forgotten it; n3 has no replica"),
        (
            r#"{ "at": "2s", "command": { "node": "n1", "argv": ["CONFIG", "SET", "requirepass", "x"] } },
               { "at": "3s", "crash": "n4" }, { "at": "4s", "restart": "n4" }"#.to_owned(),
            "; n4 has no replication link to its master",
        ),
    ];
    for (timeline, expected) in cases {
        let report = run_text(&scenario("", &timeline), &["-q"]);
        assert!(report.row("at the end").ends_with(expected), "{}", report.stdout);
    }
}

#[test]
fn a_fault_without_effect_gets_its_one_cause_and_remedy() {
    let crash = r#"{ "at": "1s", "crash": "n5" },"#;
    let cases = [
        ("", r#""restart": "n5""#, "n5 was running: add `stop` first"),
        (r#"{ "at": "1s", "pause": "n5" },"#, r#""restart": "n5""#, "n5 was paused, not down: use `resume`"),
        (r#"{ "at": "2s", "stop": "n5" },"#, r#""restart": "n5""#, "n5 was still shutting down"),
        (crash, r#""stop": "n5""#, "n5 was already down: add `restart` first"),
        (crash, r#""pause": "n5", "for": "1s""#, "n5 was down: add `restart` first"),
        (crash, r#""command": { "node": "n5", "argv": ["SAVE"] }"#, "n5 was down: add `restart` first"),
        ("", r#""resume": "n5""#, "n5 was not paused: add `pause` first"),
        ("", r#""heal": true"#, "no network fault was active"),
        ("", r#""backup": "n1""#, "n1 had no snapshot on disk: send `SAVE` first"),
        (
            "",
            r#""partition": [["n5"], ["*"]], "for": "1us""#,
            "no packet crossed it while it lasted: make it last longer",
        ),
        (
            "",
            r#""network": { "between": ["n1", "n2"], "loss": "1/1000000" }, "for": "3s""#,
            "it hit no packet while it lasted: make it longer or stronger",
        ),
        (
            "",
            r#""network": { "between": ["n1", "n2"], "messages": ["ping"], "loss": "1/1000000" }, "for": "3s""#,
            "it did not hit ping messages: make it longer or stronger",
        ),
    ];
    for (before, fault, expected) in cases {
        let ended =
            run_text(&scenario("", &format!(r#"{before} {{ "at": "2s", "id": "idle", {fault} }}"#)), &["-q"]);
        let start = format!("verdict: inconclusive (exit code 5): idle had no effect, because {expected}");
        assert!(
            ended.code == 5 && verdict(&ended.stdout).starts_with(&start),
            "{fault}\n{}{}",
            ended.stdout,
            ended.stderr
        );
    }
}

#[test]
#[ignore = "slow"]
fn an_error_stands_after_the_cluster_went_down() {
    let report = rcsim(&["run", "library/move-and-failover-of-the-target", "-v"]).stdout;
    let line = |text: &str| {
        report.lines().position(|line| line.contains(text)).unwrap_or_else(|| panic!("no {text}"))
    };
    assert!(line("the cluster as down") < line("CLUSTERDOWN"), "{report}");
}

#[test]
#[ignore = "slow"]
fn without_a_finding_explain_explains_the_lost_writes() {
    let answer = explain(ISOLATED, &[]);
    assert_eq!(answer, explain(ISOLATED, &["--lost-writes"]));
    let expected = [
        "acknowledged writes were lost\n  cause: the network is partitioned between [n2, app]",
        "n5 took over from n2",
        "n2 acknowledged",
        "n5 replaced n2 at",
        "n2 did not notice until",
        "without it, in none",
        "the network is partitioned",
        "full sync finished",
    ];
    expected.iter().for_each(|text| assert!(answer.contains(text), "no {text:?} in\n{answer}"));
    assert!(explain(&scenario("", ""), &["--lost-writes"]).starts_with("no acknowledged write was lost\n"));
}

#[test]
fn why_not_is_about_the_replicas_own_master_and_the_missing_majority() {
    let two = scenario("", r#"{ "at": "2s", "crash": "n2" }, { "at": "2s", "crash": "n3" }"#);
    for (replica, master, other) in [("n5", "n2", "n3"), ("n6", "n3", "n2")] {
        let answer = why_not_promoted(&two, replica);
        assert!(
            answer.contains(&format!("{replica} suspected its master {master} (PFAIL), but no node marked")),
            "{answer}"
        );
        assert!(
            answer.contains(
                "could reach 1 of the 3 masters with slots, and a failover needs 2; n2 and n3 were down"
            ),
            "{answer}"
        );
        assert!(!answer.contains(&format!("mark {other} as failed")), "{answer}");
    }
    assert!(why_not_promoted(&two, "n4").contains("cause: n4 replicates n1, and does not suspect it"));
    let all = why_not_promoted(&scenario("", r#"{ "at": "2s", "power-off": "masters" }"#), "n6");
    assert!(all.contains("could reach 0 of the 3 masters") && !all.contains("next: "), "{all}");
}

#[test]
fn why_not_goes_on_to_the_password_that_prevented_the_sync() {
    let cases = [
        ("n1", "requirepass", "n1 has a requirepass, and n4 has no masterauth"),
        ("n4", "masterauth", "n4 has a masterauth, and n1 has no requirepass"),
    ];
    for (node, setting, expected) in cases {
        let timeline = format!(
            r#"{{ "at": "1s", "command": {{ "node": "{node}", "argv": ["CONFIG", "SET", "{setting}", "made-up"] }} }},
               {{ "at": "2s", "command": {{ "node": "n4", "argv": ["CLIENT", "KILL", "TYPE", "master"] }} }},
               {{ "at": "3s", "command": {{ "node": "n4", "argv": ["CONFIG", "SET", "cluster-replica-validity-factor", "1"] }} }},
               {{ "at": "20s", "crash": "n1" }}"#
        );
        let answer = explain(&scenario("", &timeline), &["--event", "promoted"]);
        assert!(answer.contains(&format!("cause: n1 refuses to sync with n4: {expected}")), "{answer}");
    }
}

#[test]
fn why_not_says_that_the_replica_was_down_too_or_that_only_a_minority_noticed() {
    let both = r#"{ "at": "2s", "crash": "n2" }, { "at": "2s", "crash": "n5" }, { "at": "9s", "restart": "n2" }, { "at": "10s", "restart": "n5" }"#;
    let answer = why_not_promoted(&scenario("", both), "n5");
    assert!(answer.contains("n5 itself did not run from T+02.000s to T+10.020s"), "{answer}");
    let bridge = scenario("", r#"{ "at": "2s", "partition": [["n2"], ["n3"]], "for": "20s" }"#);
    let answer = why_not_promoted(&bridge, "n5");
    assert!(answer.contains("only n3 suspected n2 (PFAIL), and no majority"), "{answer}");
}

#[test]
fn an_earlier_promotion_does_not_hide_a_master_that_was_not_replaced() {
    let timeline =
        r#"{ "at": "2s", "crash": "n1" }, { "at": "12s", "crash": "n2" }, { "at": "12s", "crash": "n3" }"#;
    let answer = explain(&scenario("", timeline), &["--event", "promoted"]);
    assert!(
        answer.starts_with("why n4 becomes master") && answer.contains("n5 suspected its master n2"),
        "{answer}"
    );
}

#[test]
#[cfg(unix)]
fn a_pass_says_that_the_cluster_served_nothing() {
    let folder = crate::binary::empty_folder("served-nothing");
    let nameless = r#""cluster": { "settings": { "cluster-preferred-endpoint-type": "hostname" } }, "clients": [{ "name": "c", "rate": "10/s" }], "accept": ["failing-client"]"#;
    let unformed = r#""cluster": { "formed": false }, "expect": [{ "never": "promoted" }]"#;
    for (keys, warning) in
        [(nameless, "warning: no request was served"), (unformed, "warning: no slot was ever served")]
    {
        for command in ["run", "explore --seeds 1"] {
            let script = format!(r#"echo '{{ "name": "x", {keys}, "until": "3s" }}' | rcsim {command} -q -"#);
            let report = crate::binary::bash(&folder, &script, 0).stdout;
            assert!(report.contains(warning), "{report}");
        }
    }
}
