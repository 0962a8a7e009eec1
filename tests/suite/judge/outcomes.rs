//! When a run ends, and what it says about the invariants that it did not judge.

use rcsim_observe::Summary;
use rcsim_observe::summary::Verdict;
use rcsim_runner::{JudgedRun, Keep, Options};
use rcsim_scenario::{Origin, RunEnd, Scenario};

use super::{findings, run};

const SECOND_NS: u64 = 1_000_000_000;

/// Without the safeguard `fail-ends`, the cluster stays down after the pause.
const STAYS_DOWN: &str = r#"{
    "name": "a master is paused",
    "cluster": { "replicas": 0, "without": ["fail-ends"] },
    "clients": [{ "name": "c1", "rate": "10/s" }],
    "timeline": [{ "at": "5s", "pause": "n1", "for": "25s" }]
}"#;

const HEALTHY: &str = r#"{ "name": "healthy", "cluster": { "settings": { "cluster-node-timeout": "2s" } } }"#;

/// n1 restarts, and needs ten hours to load its only key.
const SLOW_START: [(&str, &str); 4] = [
    ("cluster.settings.appendonly", "yes"),
    ("process.load-per-key", "10h"),
    ("timeline", r#"[{ "at": "1s", "command": { "node": "n1", "argv": ["SET", "b", "1"] } }]"#),
    ("timeline.+", r#"{ "at": "5s", "crash": "n1", "for": "1s" }"#),
];

fn parse(text: &str) -> Scenario {
    rcsim_scenario::parse(text, "test", &rcsim_runner::vocabulary())
        .unwrap_or_else(|errors| panic!("{errors}"))
}

fn why_unjudged<'a>(summary: &'a Summary, id: &str) -> Option<&'a str> {
    summary.judgement().unjudged.iter().find(|it| it.id == id).map(|it| it.reason.as_str())
}

#[test]
fn a_scenario_without_until_continues_until_its_recovery_is_judged() {
    let summary = run(STAYS_DOWN, &[]);
    assert_eq!(findings(&summary), ["L2", "L5"]);
    assert_eq!(summary.judgement().unjudged, []);
}

#[test]
fn a_run_that_its_author_ends_in_an_outage_is_inconclusive_and_says_what_it_did_not_judge() {
    let by_option = Options { until_ns: Some(60 * SECOND_NS), ..Options::seeded(1) };
    for summary in [
        run(STAYS_DOWN, &[("until", "60s"), ("end", "until")]),
        rcsim_runner::run(&parse(STAYS_DOWN), &by_option),
    ] {
        assert_eq!((summary.verdict, summary.sim_ns), (Verdict::Vacuous, 60 * SECOND_NS));
        assert_eq!(why_unjudged(&summary, "L2"), Some("the run ended 16.7 s too early"));
        assert_eq!(why_unjudged(&summary, "S1"), None);
    }
}

#[test]
fn clients_and_expectations_cover_the_wait() {
    let expect = ("expect", r#"[{ "availability": "1/10" }, { "event": "promoted" }]"#);
    let crash = ("timeline", r#"[{ "at": "59s", "crash": "n1" }]"#);
    let keys = [("clients", r#"[{ "name": "c1", "rate": "10/s" }]"#), expect, crash];
    let long = run(HEALTHY, &keys);
    let short = run(HEALTHY, &[&keys[..], &[("until", "60s"), ("end", "until")]].concat());
    assert_eq!((long.failovers.len(), long.ending.outages.len(), short.ending.outages.len()), (1, 0, 1));
    assert_eq!([&long, &short].map(|run| run.expectations[1].held() == Some(true)), [true, false]);
    let failed = |run: &Summary| run.availability[0].operations - run.availability[0].answered;
    assert!(long.clients.ok > short.clients.ok && failed(&long) > failed(&short));
    assert_eq!(long.faults, short.faults);
}

#[test]
fn no_timeline_entry_starts_after_the_period() {
    let timeline = r#"[
        { "at": "59s", "crash": "n1" },
        { "when": { "event": "promoted" }, "crash": "it", "must-fire": false }
    ]"#;
    let summary = run(HEALTHY, &[("timeline", timeline)]);
    assert_eq!((summary.faults[1].executions.len(), summary.ending.outages.len()), (0, 0));
}

#[test]
#[ignore = "slow"]
fn an_entry_that_does_not_disturb_the_cluster_restarts_no_time_limit() {
    for action in [
        r#""pause": "c1", "for": "29s""#,
        r#""pause": "c1""#,
        r#""partition": [["c1"], ["*"]], "for": "29s""#,
        r#""cut": { "from": "n1", "to": "c1" }, "for": "29s""#,
        r#""clock": { "node": "n2", "jump": "+1ms" }"#,
        r#""command": { "node": "n2", "argv": ["SET", "k", "v"] }"#,
        r#""command": { "node": "n2", "argv": ["cluster", "nodes"] }"#,
    ] {
        let entry = format!(r#"{{ "at": "70s", {action}, "must-fire": false }}"#);
        let summary = run(STAYS_DOWN, &[("timeline.+", &entry), ("until", "100s")]);
        assert_eq!(summary.verdict, Verdict::Liveness, "{action}");
        assert_eq!(summary.judgement().unjudged, [], "{action}");
    }
}

#[test]
fn the_reason_names_what_kept_an_invariant_from_being_judged() {
    for (action, reason) in [
        (r#""sh": "sleep 9999""#, "a fault or a program was still active at the end"),
        (
            r#""command": { "node": "n4", "argv": ["CONFIG", "SET", "cluster-announce-ip", "192.0.2.1"] }"#,
            "n4 announced an address that does not lead to it",
        ),
    ] {
        let summary = run(HEALTHY, &[("timeline", &format!(r#"[{{ "at": "59s", {action} }}]"#))]);
        assert_eq!(why_unjudged(&summary, "L1"), Some(reason));
    }
}

const NEW_PORT: &str =
    r#"{ "at": "2s", "command": { "node": "n2", "argv": ["CONFIG", "SET", "port", "7000"] } }"#;

/// Nobody can connect to n2 again, so a peer that suspects it never gets the PONG that would clear the flag.
#[test]
fn recovery_is_not_judged_while_a_new_client_port_hides_the_bus_dv_107() {
    let cut = r#"[{ "at": "1s", "cut": { "from": "n2", "to": "*" }, "for": "4s" }]"#;
    for version in ["redis-7.0", "redis-7.4"] {
        let changes = [
            ("cluster.version", version),
            ("cluster.replicas", "0"),
            ("timeline", cut),
            ("timeline.+", NEW_PORT),
        ];
        let summary = run(HEALTHY, &changes);
        assert_eq!(why_unjudged(&summary, "L2"), Some("n2 announced an address that does not lead to it"));
        assert_eq!(summary.verdict, Verdict::Vacuous, "the cluster is still down");
    }
}

#[test]
#[ignore = "slow"]
fn a_new_client_port_excuses_nothing_once_the_bus_can_be_reached_dv_107() {
    let old_port =
        r#"{ "at": "3s", "command": { "node": "n2", "argv": ["CONFIG", "SET", "port", "6379"] } }"#;
    let rewrite = r#"{ "at": "3s", "sh": "redis-cli -h n2 -p 7000 CONFIG REWRITE" }"#;
    let restart = r#"{ "at": "4s", "crash": "n2", "for": "100ms" }"#;
    for repair in [
        &[("cluster.settings.cluster-port", "16379")][..],
        &[("timeline.+", old_port)],
        &[("timeline.+", restart)],
        &[("timeline.+", rewrite), ("timeline.+", restart)],
    ] {
        let summary = run(STAYS_DOWN, &[&[("timeline.+", NEW_PORT)], repair].concat());
        assert_eq!(findings(&summary), ["L2", "L5"], "{repair:?}");
    }
}

#[test]
fn a_run_waits_for_a_program_that_soon_ends() {
    let summary = run(HEALTHY, &[("timeline", r#"[{ "at": "59s", "sh": "sleep 10" }]"#)]);
    assert_eq!(summary.judgement().unjudged, []);
}

#[test]
fn a_budget_that_covers_only_the_period_does_not_make_the_verdict_unknown() {
    // Clients would prolong the period until the outage ends.
    let idle = ("clients", "[]");
    let events = run(STAYS_DOWN, &[idle, ("until", "60s"), ("end", "until")]).events + 10;
    let summary = run(STAYS_DOWN, &[idle, ("budget.events", &events.to_string())]);
    assert_eq!(summary.verdict, Verdict::Vacuous, "the cluster is still down");
    assert!(why_unjudged(&summary, "L2").is_some_and(|why| why.starts_with("the event budget ran out")));
}

#[test]
fn a_run_that_its_budget_cuts_short_misses_only_what_more_time_could_not_undo() {
    let timeline = r#"[
        { "at": "1s", "crash": "n2", "for": "100ms" },
        { "at": "50s", "crash": "n1" },
        { "at": "55s", "sh": "echo done", "prints": ["done"] }
    ]"#;
    let events = (run(HEALTHY, &[("timeline", timeline)]).events / 3).to_string();
    let verdict = |expect| {
        run(HEALTHY, &[("timeline", timeline), ("budget.events", &events), ("expect", expect)]).verdict
    };
    assert_eq!(verdict(r#"[{ "owner": { "slots": "0-5460", "is": "n4" } }]"#), Verdict::Unknown);
    assert_eq!(verdict(r#"[{ "never": "crashed" }]"#), Verdict::Violated);
}

#[test]
fn a_cluster_whose_nodes_are_restarted_for_ever_is_judged_between_two_restarts() {
    let probe = ("cluster.liveness-probe", r#"{ "every": "1s", "check": "cluster-ok" }"#);
    let crash = ("timeline", r#"[{ "at": "5s", "crash": "n1" }]"#);
    assert_eq!(run(HEALTHY, &[("cluster.replicas", "0"), probe, crash]).judgement().unjudged, []);
}

#[test]
#[ignore = "slow"]
fn a_run_waits_an_hour_at_most() {
    let summary = run(HEALTHY, &[&SLOW_START[..], &[("cluster.replicas", "0")]].concat());
    assert!((3_600..=3_660).contains(&(summary.sim_ns / SECOND_NS)), "{}", summary.sim_ns);
    assert_eq!(why_unjudged(&summary, "L1"), Some("n1 was still loading its data at the end"));
}

#[test]
fn a_run_that_ends_with_a_blocked_node_names_it() {
    let sleep = r#"[{ "at": "1s", "command": { "node": "n4", "argv": ["DEBUG", "SLEEP", "100000"] } }]"#;
    let changes = [("cluster.settings.enable-debug-command", "yes"), ("timeline", sleep), ("until", "5s")];
    let summary = run(HEALTHY, &changes);
    assert_eq!(why_unjudged(&summary, "L1"), Some("n4 was still blocked at the end, and answered nothing"));
}

#[test]
fn a_steered_run_says_what_it_has_not_judged_yet() {
    let mut steered = JudgedRun::steered(&parse(STAYS_DOWN), 1, None);
    steered.advance(60 * SECOND_NS, &mut (), &mut |_| false);
    assert_eq!(why_unjudged(&steered.summary(), "L2"), Some("the run ended 16.7 s too early"));
    steered.advance(200 * SECOND_NS, &mut (), &mut |_| false);
    assert_eq!(steered.finish().judgement().unjudged, []);
}

#[test]
fn a_nemesis_that_draws_no_fault_is_inconclusive_and_so_is_its_plan() {
    // No zone may fail while more than half of two zones stay up.
    let text = r#"{
        "name": "two zones",
        "cluster": { "zones": 2 },
        "nemesis": { "unit": "zone", "faults": { "power-off": 1, "partition": 1 } }
    }"#;
    for text in [text, &rcsim_runner::plan(&parse(text), 1).to_json()] {
        let summary = run(text, &[]);
        assert_eq!(summary.verdict, Verdict::Vacuous);
        assert_eq!(summary.faults[0].id, rcsim_runner::nemesis::IDLE_ID);
    }
}

#[test]
#[ignore = "slow"]
fn generated_runs_are_judged_and_their_written_plans_replay_them() {
    let everything = parse(r#"{ "name": "x", "nemesis": { "faults": "everything" } }"#);
    let crashes = parse(r#"{ "name": "x", "nemesis": { "faults": { "crash": 1 } }, "until": "30s" }"#);
    let mut drills = 0;
    for (scenario, seed) in (1..=20).map(|seed| (&everything, seed)).chain([(&crashes, 1)]) {
        let options = Options { keep: Keep::Nothing, ..Options::seeded(seed) };
        let plan = parse(&rcsim_runner::plan(scenario, seed).to_json());
        let summary = rcsim_runner::run(scenario, &options);
        assert_eq!(rcsim_runner::run(&plan, &options).fingerprint, summary.fingerprint, "seed {seed}");
        let is_too_short = |it: &rcsim_observe::Unjudged| it.missing_ns.is_some();
        assert!(!summary.judgement().unjudged.iter().any(is_too_short), "seed {seed}");
        // A crossed plan also ends with its timeline, and may end in an outage.
        let is_examined = plan.timeline.iter().any(|it| it.origin == Origin::Drill("examination".to_owned()));
        if plan.end() == RunEnd::Timeline && !is_examined {
            drills += 1;
            assert!(summary.ending.outages.is_empty(), "the drills of seed {seed} leave a cluster to judge");
        }
    }
    assert!(drills > 0);
}

#[test]
fn a_small_cluster_is_judged_once_it_has_stayed_healthy_unless_a_probe_may_still_act() {
    let death = [("timeline", r#"[{ "at": "1s", "crash": "n1" }]"#), ("until", "8s"), ("end", "judged")];
    let early = run(HEALTHY, &death);
    assert!(early.judgement().unjudged.is_empty() && early.verdict == Verdict::Passed);
    assert!((12..=15).contains(&(early.sim_ns / SECOND_NS)), "{}", early.sim_ns);

    let probed = run(HEALTHY, &[&death[..], &[("cluster.liveness-probe", r#"{ "every": "5s" }"#)]].concat());
    assert!(probed.sim_ns > 20 * SECOND_NS, "{}", probed.sim_ns);
}

/// Its worst-case time limits last more than three minutes.
const FOUR_FAILOVERS: &str = r#"{
    "name": "four of eleven masters fail",
    "cluster": { "masters": 11, "settings": { "cluster-node-timeout": "5s" } },
    "timeline": [{ "at": "1s", "pause": ["n1", "n2", "n3", "n4"], "for": "35s" }]
}"#;

#[test]
#[ignore = "slow"]
fn a_large_cluster_is_judged_once_it_has_stayed_healthy_but_a_broken_one_at_its_time_limit() {
    let healthy = run(FOUR_FAILOVERS, &[]);
    assert!(healthy.judgement().unjudged.is_empty() && healthy.verdict == Verdict::Passed);
    assert!((66..120).contains(&(healthy.sim_ns / SECOND_NS)), "{}", healthy.sim_ns);

    let short = run(FOUR_FAILOVERS, &[("until", "55s"), ("end", "until")]);
    assert_eq!(
        why_unjudged(&short, "L2"),
        Some("the run ended before the cluster was seen healthy for 30 s")
    );

    let broken = super::run_without(FOUR_FAILOVERS, "fail-ends");
    assert!(findings(&broken).contains(&"L5".to_owned()), "{:?}", findings(&broken));
}
