//! Rollouts, zones, liveness probes, and `for` on faults that end a process.

use rcsim_observe::{Event, Summary, Verdict};
use rcsim_report::VerdictText;
use rcsim_runner::{Keep, Options};
use rcsim_scenario::{Scenario, Target};

use crate::committed::parse;

/// A scenario with a node timeout of one second; `cluster` and `rest` are further keys.
fn scenario(cluster: &str, rest: &str) -> Scenario {
    let text = format!(
        r#"{{ "name": "x", {rest}, "cluster": {{ {cluster} "settings": {{ "cluster-node-timeout": "1s" }} }} }}"#
    );
    let scenario = parse(&text, "x.json");
    assert_eq!(parse(&scenario.to_json(), "written.json"), scenario);
    scenario
}

fn run(cluster: &str, rest: &str) -> Summary {
    rcsim_runner::run(&scenario(cluster, rest), &Options { keep: Keep::All, ..Options::seeded(1) })
}

/// The nodes and the times in ms of the events with this name.
fn events(run: &Summary, name: &str) -> Vec<(String, u64)> {
    let found = run.records.iter().filter(|record| record.event.name() == name);
    found
        .map(|it| (it.place.map(|place| run.names.place(place)).unwrap_or_default(), it.at_ns / 1_000_000))
        .collect()
}

fn nodes(run: &Summary, name: &str) -> String {
    events(run, name).into_iter().map(|(node, _)| node).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_rollout_takes_the_nodes_in_its_order() {
    for (keys, order) in [
        (r#""rollout": "all""#, "n6 n5 n4 n3 n2 n1"),
        (r#""rollout": ["n2", "n6", "n1"], "order": "listed""#, "n2 n6 n1"),
        (r#""rollout": "zone:b", "order": "replicas-first""#, "n4 n2"),
    ] {
        let run =
            run(r#""zones": 3,"#, &format!(r#""timeline": [{{ "at": "1s", {keys}, "away": "100ms" }}]"#));
        assert_eq!((nodes(&run, "started").as_str(), run.verdict), (order, Verdict::Passed));
    }
}

#[test]
fn a_rollout_restarts_each_node_after_its_exit_and_waits_until_it_is_ready() {
    let timeline = r#""timeline": [
        { "at": "1s", "rollout": ["n4", "n5"], "order": "listed", "away": "2s", "ready": "synced", "min-ready": "3s" },
        { "when": { "since": ["end-of:rollout-1"] }, "crash": "n6" } ]"#;
    let run = run("", timeline);
    let [exited, started, synced] = ["exited", "started", "replication-up"].map(|name| events(&run, name));
    assert_eq!(started[0].1 - exited[0].1, 2020);
    assert!((3000..3300).contains(&(exited[1].1 - synced[0].1)), "{exited:?} {synced:?}");
    assert!((3000..3200).contains(&(events(&run, "crashed")[0].1 - synced[1].1)));
}

#[test]
fn a_node_that_never_becomes_ready_stalls_the_rollout_and_the_verdict_names_it() {
    let run = run("", r#""timeline": [{ "at": "1s", "rollout": "all", "disk": "empty" }], "until": "20s""#);
    assert_eq!((nodes(&run, "started").as_str(), run.verdict), ("n6", Verdict::Vacuous));
    let reason = VerdictText::of(&run).reason;
    assert!(reason.starts_with("rollout-1 did not finish, because it last restarted n6"), "{reason}");
}

#[test]
fn a_node_that_exits_after_its_restart_is_the_reason_why_the_rollout_stalls() {
    let timeline =
        r#""timeline": [{ "at": "1s", "rollout": "all", "version": "valkey-8.1" }], "until": "20s""#;
    let reason = VerdictText::of(&run(r#""version": "redis-7.4","#, timeline)).reason;
    assert!(reason.contains("n6 exited after its restart (a snapshot has the format of another"), "{reason}");
}

#[test]
#[ignore = "slow"]
fn every_operation_that_is_due_during_an_outage_counts_against_availability() {
    for concurrency in [1, 200] {
        // A shard is gone for half of the run, so the whole cluster is down.
        let rest = format!(
            r#""clients": [{{ "name": "app", "concurrency": {concurrency} }}], "until": "20s",
               "timeline": [{{ "at": "10s", "crash": ["n1", "n4"] }}], "expect": [{{ "availability": "60%" }}]"#
        );
        assert_eq!(run("", &rest).verdict, Verdict::Violated, "{concurrency}");
    }
}

#[test]
fn the_scripts_of_a_rollout_talk_to_their_node_and_are_killed_after_the_grace_period() {
    let timeline = r#""timeline": [{ "at": "1s", "rollout": ["n4"], "grace": "2s", "away": "1s",
        "settings": { "maxmemory": "7mb", "requirepass": "new" },
        "pre-stop": "echo \"$NODE's\" $(redis-cli role | head -n 1); sleep 100",
        "ready": { "sh": "redis-cli config get maxmemory | grep -q 7340032", "every": "1s" } }], "until": "10s""#;
    let run = run("", timeline);
    assert_eq!(run.programs[0].standard_output(), "n4's slave\n");
    assert!((3000..3200).contains(&events(&run, "exited")[0].1));
    assert_eq!(run.programs[1].ended.map(|end| end.status), Some(0));
}

#[test]
fn a_reused_address_leads_to_another_node() {
    let timeline = r#""timeline": [{ "at": "1s", "id": "before", "sh": "getent hosts n6" },
        { "at": "2s", "rollout": ["n6", "n5"], "address": "reused", "away": "1s" },
        { "at": "15s", "id": "after", "sh": "getent hosts n5" }], "until": "20s""#;
    let run = run("", timeline);
    let addresses: Vec<String> = run.programs.iter().map(|program| program.standard_output()).collect();
    assert_eq!(addresses[0].replace("n6", "n5"), addresses[1]);
}

#[test]
fn a_fault_with_for_restarts_the_nodes_that_it_hit_and_no_others() {
    for fault in ["crash", "stop", "power-off"] {
        let timeline = format!(
            r#""timeline": [{{ "at": "1s", "crash": "n6" }}, {{ "at": "2s", "{fault}": "master-of:0", "for": "8s" }}],
               "until": "15s""#
        );
        let run = run("", &timeline);
        assert_eq!(
            (nodes(&run, "promoted"), nodes(&run, "started")),
            ("n4".to_owned(), "n1".to_owned()),
            "{fault}"
        );
        assert!((10_020..10_200).contains(&events(&run, "started")[0].1), "{fault}");
    }
    let repeated =
        run("", r#""timeline": [{ "every": "5s", "times": 3, "crash": "one-of:replicas", "for": "1s" }]"#);
    assert_eq!(nodes(&repeated, "crashed"), nodes(&repeated, "started"));
}

#[test]
fn a_zone_is_at_risk_from_a_failover_until_the_roles_are_as_before() {
    let timeline = r#""timeline": [{ "at": "5s", "cli": "-h n4 cluster failover" }, { "at": "10s", "cli": "-h n1 cluster failover" }]"#;
    let run = run(r#""zones": 3,"#, timeline);
    let risk = Event::ZoneAtRisk { zone: "b".into(), masters: 2, all_masters: 3, whole_shard: None };
    assert!(run.records.iter().any(|record| record.event == risk));
    assert_eq!([events(&run, "zone-at-risk")[0].1, events(&run, "zone-risk-ended")[0].1], [5500, 10_500]);
    assert!(VerdictText::of(&run).concerns.is_empty());
}

#[test]
fn the_latency_between_zones_delays_a_failover_across_them() {
    let promoted_ms = |zones: &str| {
        let rest = r#""network": { "between-zones": "50ms" }, "timeline": [{ "at": "1s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } }], "until": "3s""#;
        events(&run(&format!(r#""zones": {zones},"#), rest), "promoted")[0].1 - 1000
    };
    assert!(promoted_ms("1") < 50 && promoted_ms("3") >= 200);
}

#[test]
fn a_nemesis_hits_whole_zones_or_only_the_nodes_that_it_names() {
    let victims = |keys: &str| {
        let scenario =
            scenario(r#""zones": 3,"#, &format!(r#""nemesis": {{ "faults": {{ "crash": 1 }}, {keys} }}"#));
        let plans = (1..10).map(|seed| rcsim_runner::plan(&scenario, seed));
        let targets = |plan: Scenario| {
            plan.timeline.iter().flat_map(|it| it.action.targets()).map(Target::to_string).collect::<Vec<_>>()
        };
        plans.flat_map(targets).collect::<std::collections::BTreeSet<_>>().into_iter().collect::<Vec<_>>()
    };
    assert_eq!(victims(r#""unit": "zone""#), ["n1,n6", "n2,n4", "n3,n5"]);
    assert_eq!(victims(r#""nodes": "zone:a""#), ["n1", "n6"]);
}

#[test]
fn a_liveness_probe_restarts_a_node_that_hangs_and_leaves_the_others_alone() {
    let probe = r#""liveness-probe": { "every": "2s", "failures": 2, "grace": "3s" },"#;
    let run = run(probe, r#""timeline": [{ "at": "5s", "pause": "n4" }], "until": "30s""#);
    assert_eq!((nodes(&run, "probe-failed").as_str(), nodes(&run, "started").as_str()), ("n4 n4", "n4"));
    assert_eq!(events(&run, "crashed")[0].1 - events(&run, "probe-failed")[1].1, 3000);
}

/// Three masters with these settings and a fast probe.
fn probed(settings: &str, check: &str, timeline: &str) -> Summary {
    let text = format!(
        r#"{{ "name": "x", "timeline": [{timeline}], "until": "8s", "cluster": {{ "replicas": 0,
        "settings": {{ "cluster-node-timeout": "1s", {settings} }},
        "liveness-probe": {{ "every": "1s", "check": "{check}" }} }} }}"#
    );
    rcsim_runner::run(&parse(&text, "x.json"), &Options { keep: Keep::All, ..Options::seeded(1) })
}

#[test]
fn a_liveness_probe_logs_in() {
    for settings in [
        r#""requirepass": "x""#,
        r#""requirepass": "x", "user": "default on >y ~* +@all""#,
        r#""user": "default off\nops on >y ~* +@all""#,
    ] {
        for check in ["ping", "cluster-ok"] {
            assert_eq!(nodes(&probed(settings, check, ""), "probe-failed"), "", "{settings}, {check}");
        }
    }
}

#[test]
fn a_reply_that_fails_the_probe_is_quoted_without_the_password() {
    let replies = |run: Summary| {
        let reply =
            |event: Event| if let Event::ProbeRejected { reply } = event { Some(reply) } else { None };
        run.records
            .iter()
            .filter_map(|it| reply(it.event.clone()))
            .map(|it| it.to_string())
            .collect::<Vec<_>>()
    };
    // The error for an unknown command repeats its arguments.
    let run = probed(r#""requirepass": "Marker", "rename-command": "auth login""#, "ping", "");
    assert_eq!(replies(run), ["NOAUTH Authentication required."; 3]);
    let run = probed(r#""requirepass": "Marker""#, "cluster-ok", r#"{ "at": "1s", "crash": "n1" }"#);
    assert_eq!(replies(run), ["cluster_state:fail"; 2]);
}

#[test]
fn a_server_without_usable_ports_does_not_start_bt_1() {
    for ports in [r#""port": 0"#, r#""port": 55536"#, r#""port": 7000, "cluster-port": 7000"#] {
        let rollout = format!(r#"{{ "at": "1s", "rollout": "all", "settings": {{ {ports} }} }}"#);
        let run = run("", &format!(r#""timeline": [{rollout}], "until": "20s""#));
        let exited = Event::Exited { why: rcsim_observe::reason::ExitCause::UnusablePort };
        assert_eq!(run.records.iter().filter(|it| it.event == exited).count(), 1, "{ports}");
        assert_eq!((nodes(&run, "started").as_str(), run.verdict), ("", Verdict::Vacuous), "{ports}");

        let text = format!(r#"{{ "name": "x", "cluster": {{ "settings": {{ {ports} }} }} }}"#);
        let (_, said) = rcsim_scenario::check(&text, "x.json", &rcsim_runner::vocabulary(), &[]);
        assert!(said.to_string().contains("exits at once"), "{ports}: {said}");
    }
    let ports = r#""settings": { "port": 60000, "cluster-port": 7000 }"#;
    let run =
        run("", &format!(r#""timeline": [{{ "at": "1s", "rollout": "n6", {ports} }}], "until": "20s""#));
    assert_eq!(nodes(&run, "started"), "n6");
}

#[test]
#[ignore = "slow"]
fn the_time_limits_of_liveness_begin_when_a_node_has_loaded_its_data() {
    // The load takes just over the node timeout, so the node is marked as failed shortly before it responds.
    let text = r#"{ "name": "x", "cluster": { "replicas": 0, "settings": { "appendonly": "yes" } },
        "process": { "load-per-key": "100ms" }, "clients": [{ "name": "app", "rate": "100/s", "reads": "0/1" }],
        "timeline": [{ "at": "6s", "crash": "n1", "for": "1s" }], "until": "80s" }"#;
    for seed in 1..=4 {
        let run = rcsim_runner::run(&parse(text, "x.json"), &Options::seeded(seed));
        assert_eq!(run.verdict, Verdict::Passed, "seed {seed}");
    }
}
