//! The default reports fit one screen, and their verdicts say what happened before what was expected.

use serde_json::{Value, json};

use crate::binary::{self, CommandOutput, rcsim, rcsim_reading, run_text};

const SCREEN_LINES: usize = 40;
const SCREEN_WIDTH: usize = 100;

/// The README's example.
pub(crate) const RANDOM_FAULTS: &str = r#"{
  "name": "random faults",
  "cluster": { "version": "redis-7.0", "settings": { "cluster-node-timeout": "2s" } },
  "clients": [{ "name": "app", "rate": "20/s" }],
  "nemesis": { "from": "5s", "to": "40s", "length": ["500ms", "12s"], "faults": { "crash": 1, "pause": 1, "partition": 1 } },
  "expect": [{ "lost-acknowledged-writes": 0 }],
  "until": "50s"
}"#;

fn on_screen(arguments: &[&str]) -> CommandOutput {
    let mut command = binary::command(arguments);
    command.env("COLUMNS", SCREEN_WIDTH.to_string()).output().expect("rcsim starts").into()
}

/// The output of programs is not wrapped, so the terminal may need several lines for one.
fn fits(report: &str) -> bool {
    let rows = report.lines().map(|line| line.chars().count().div_ceil(SCREEN_WIDTH).max(1));
    rows.sum::<usize>() <= SCREEN_LINES
}

/// n1 is killed at 2 s, and n4 replaces it.
fn failover(expect: Value) -> Value {
    json!({
        "name": "x",
        "cluster": { "settings": { "cluster-node-timeout": "1s" } },
        "clients": [{ "name": "app", "rate": "20/s" }],
        "timeline": [{ "at": "2s", "crash": "n1" }],
        "expect": expect,
        "until": "8s",
    })
}

fn verdict(ended: &CommandOutput) -> &str {
    let line = ended.stdout.lines().find(|line| line.starts_with("verdict: "));
    line.unwrap_or_else(|| panic!("no verdict in\n{}{}", ended.stdout, ended.stderr))
}

#[track_caller]
fn assert_matches(text: &str, pattern: &str) {
    let regex = regex_lite::Regex::new(pattern).expect("a valid pattern");
    assert!(regex.is_match(text), "no {pattern:?} in\n{text}");
}

#[test]
#[ignore = "slow"]
fn the_report_of_every_built_in_scenario_fits() {
    let listed = rcsim(&["list", "scenarios"]).stdout;
    let names = Vec::from_iter(
        listed.lines().filter_map(|line| line.split(' ').next()).filter(|it| it.contains('/')),
    );
    assert!(names.len() > 200, "{listed}");
    let mut longer = Vec::new();
    for name in names {
        let report = on_screen(&["run", name]).stdout;
        assert!(report.contains("\nverdict: "), "{name}:\n{report}");
        if !fits(&report) {
            eprintln!("{report}");
            longer.push(name);
        }
    }
    assert!(longer.is_empty(), "{longer:?}");
}

#[test]
#[ignore = "slow"]
fn the_demo_a_sweep_and_an_explanation_fit() {
    let demo = on_screen(&[]).stdout;
    assert_matches(&demo, r"(?s)\(PFAIL\).*\(FAIL\).* vote for .* becomes master");
    let sweep = on_screen(&["explore", "--seeds", "100", "--known-weaknesses", "fail"]).stdout;
    assert!(sweep.contains("findings beside the one in the verdict"), "{sweep}");
    let explanation =
        on_screen(&["explain", "regressions/EL-05-a-replica-that-missed-the-last-epoch"]).stdout;
    for report in [demo, sweep, explanation] {
        assert!(fits(&report), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn a_failing_seed_has_its_cause_and_each_fact_once() {
    let ended = run_text(RANDOM_FAULTS, &["--seed", "7"]);
    let report = &ended.stdout;
    let line =
        "verdict: violated (exit code 1): 80 acknowledged writes were lost, but the scenario allows none";
    assert_eq!(verdict(&ended), line);
    assert_eq!(report.matches("80 acknowledged").count(), 1, "{report}");
    assert_matches(report, r"(?s)n3 +is killed.*suspects that n3.*n3 +is restarted.*n6 +replicates from n3");
    assert!(!report.contains("nemesis-1") && report.contains("4 other faults are not shown"), "{report}");
    assert_matches(&ended.row("cause"), r"^n3 is killed .*\[nemesis-5-crash\], and restarted \S+ later$");
    assert_matches(&ended.row("how"), "n3 came back empty.*its replica n6");
    assert!(ended.row("what helps").starts_with("--set appendonly=yes: this run then passes"), "{report}");
    let whole = run_text(RANDOM_FAULTS, &["--seed", "7", "-v"]).stdout;
    for section in ["findings", "expectations", "failovers", "clients", "lost writes", "cost of each fault"] {
        assert!(whole.contains(&format!("\n{section}\n")), "no {section} in\n{whole}");
    }
    assert!(!whole.contains("n3 n3"), "{whole}");
}

#[test]
#[ignore = "slow"]
fn every_kind_of_expectation_says_what_happened_first() {
    for (expectation, sentence) in [
        (
            json!({ "eventually": "slots-covered", "within": "1s", "of": "crash-1" }),
            r"it took 2\.\d\d?s after crash-1 until every slot was served, but the scenario allows 1s",
        ),
        (
            json!({ "eventually": "converged", "within": "2s", "of": "crash" }),
            r"even [\d.]+s after a crash, n2 has n1 flagged .*, but the scenario expects that all views agree.*",
        ),
        (json!({ "never": "promoted" }), "the event `promoted` happened once, but the scenario allows none"),
        (
            json!({ "event": "promoted", "node": "n5" }),
            "the event `promoted` at n5 never happened, but the scenario expects it",
        ),
        (
            json!({ "event": "vote-granted", "count": 1 }),
            "the event `vote-granted` happened twice, but the scenario expects 1",
        ),
        (
            json!({ "lost-acknowledged-writes": { "at-least": 2 } }),
            "no acknowledged write was lost, but the scenario expects at least 2",
        ),
        (
            json!({ "stale-reads": { "at-least": 1 } }),
            "0 reads were stale, but the scenario expects at least 1",
        ),
        (
            json!({ "answered": { "at-least": 1000 } }),
            r"\d+ operations were answered, but the scenario expects at least 1,000",
        ),
        (
            json!({ "availability": "99%" }),
            r"\d\d\.\d% of \d+ operations were answered, but the scenario expects at least 99%",
        ),
        (
            json!({ "linearizable": false }),
            r"all \d+ keys are linearizable, but the scenario expects that some key is not.*",
        ),
        (
            json!({ "role": { "node": "n4", "is": "replica" } }),
            "at the end, n4 is a master, but the scenario expects that n4 is a replica",
        ),
        (
            json!({ "owner": { "slots": "0", "is": "n1" } }),
            "at the end, n2 has n4 as owner of slot 0, but the scenario expects that n1 owns 0 in every view",
        ),
        (
            json!({ "finding": "S1" }),
            "S1 did not occur, but the scenario expects that the run violates invariant S1",
        ),
    ] {
        let ended = run_text(&failover(json!([expectation])).to_string(), &[]);
        assert_matches(verdict(&ended), &format!(r"\(exit code [135]\): {sentence}$"));
    }
}

#[test]
fn a_check_a_reply_and_a_program_say_what_happened_first() {
    for (entry, sentence) in [
        (
            json!({ "check": [{ "role": { "node": "n1", "is": "replica" } }] }),
            "at 100ms, n1 is a master, but",
        ),
        (
            json!({ "command": { "node": "n1", "argv": ["PING"] }, "reply": "OK" }),
            r#"command-1 on n1 replied "PONG", but the scenario expects "OK""#,
        ),
        (json!({ "cli": "-h n1 PING", "exit": 1 }), "cli-1 exited with 0, but it should exit with 1"),
        (
            json!({ "cli": "-h n1 PING", "prints": ["OK"] }),
            r#"cli-1 ended with "PONG", but it should print "OK""#,
        ),
    ] {
        let mut scenario = json!({ "name": "x", "timeline": [entry], "until": "200ms" });
        scenario["timeline"][0]["at"] = json!("100ms");
        let ended = run_text(&scenario.to_string(), &[]);
        assert!(verdict(&ended).contains(sentence), "{}", ended.stdout);
    }
}

#[test]
#[ignore = "slow"]
fn the_gravest_miss_comes_first_and_the_others_have_a_row() {
    let late = json!({ "eventually": "slots-covered", "within": "1s", "of": "crash" });
    let scenario = failover(json!([{ "event": "promoted", "node": "n5" }, late, { "never": "fail" }]));
    let ended = run_text(&scenario.to_string(), &[]);
    assert_matches(
        verdict(&ended),
        "violated .*: the event `fail` happened .*; 1 more expectation was not met; 1 more",
    );
    assert_matches(&ended.row("not met"), "^it took .*\nthe event `promoted`");
}

#[test]
#[ignore = "slow"]
fn a_cluster_that_has_not_noticed_its_outage_is_not_said_to_have_recovered() {
    let scenario =
        failover(json!([{ "eventually": "cluster-ok", "within": "500ms", "of": "crash" }])).to_string();
    let ended = run_text(&scenario, &["-q"]);
    assert_matches(
        verdict(&ended),
        r"it took 2\.\d+s after a crash until every node reported the cluster as up",
    );
    assert!(ended.stdout.contains("slots were still down at the deadline"), "{}", ended.stdout);
}

#[test]
#[ignore = "slow"]
fn a_run_that_leaves_a_dead_shard_says_so() {
    let mut scenario = failover(json!([]));
    scenario["cluster"]["masters"] = json!(1);
    let ended = run_text(&scenario.to_string(), &[]);
    assert_matches(verdict(&ended), "inconclusive .*: slots are still down at the end");
    assert!(ended.row("how").ends_with("only masters vote, and n1 was the only master"), "{}", ended.stdout);
    let sweep = rcsim_reading(&scenario.to_string(), &["explore", "-", "--seeds", "3"]);
    assert_matches(verdict(&sweep), "3 of 3 seeds were inconclusive");
}

#[test]
#[ignore = "slow"]
fn a_sweep_counts_its_seeds_and_repeats_the_worst_also_after_a_resume() {
    let scenario =
        failover(json!([{ "eventually": "slots-covered", "within": "2300ms", "of": "crash" }])).to_string();
    let folder = binary::free_path("counted-seeds");
    let sweep = rcsim_reading(&scenario, &["explore", "-", "--seeds", "12", "--out", binary::path(&folder)]);
    let pattern =
        r"liveness \(exit code 3\): \d of 12 seeds failed; the worst, seed (\d+): it took (\S+) after";
    let regex = regex_lite::Regex::new(pattern).expect("a valid pattern");
    let (_, [seed, took]) =
        regex.captures(verdict(&sweep)).unwrap_or_else(|| panic!("{}", sweep.stdout)).extract();
    assert!(sweep.row("down").ends_with(&format!("worst {took} (seed {seed})")), "{}", sweep.stdout);
    assert!(sweep.last_line().ends_with(&format!("--seed {seed}")), "{}", sweep.stdout);
    assert_eq!(verdict(&rcsim(&["explore", "--resume", binary::path(&folder)])), verdict(&sweep));
}

#[test]
#[ignore = "slow"]
fn a_lost_election_leaves_its_epoch_and_a_dead_node_has_none() {
    let mut scenario = failover(json!([]));
    let dead = run_text(&scenario.to_string(), &["-v"]).stdout;
    assert_matches(&dead, r"\n  n1 +down +– +– .*\n  n2 +master +2 +7 +ok");
    scenario["timeline"] = json!([
        { "at": "2s", "pause": "n1", "for": "3500ms" },
        { "when": { "event": "election-scheduled" }, "cut": { "from": "n4", "to": "n2" }, "for": "10s" },
    ]);
    scenario["until"] = json!("20s");
    assert_matches(&run_text(&scenario.to_string(), &[]).row("epoch"), "has risen to 7");
}

#[test]
fn the_traffic_on_the_bus_is_that_of_its_messages() {
    let scenario = r#"{ "name": "x", "cluster": { "version": "redis-7.0", "masters": 2, "replicas": 0 },
        "end": "until", "until": "20s" }"#;
    let messages =
        binary::object(&run_text(scenario, &["--format", "json"]))["messages"].as_u64().expect("a count");
    // Two nodes have no third one to gossip about, so each message is a bare header of 2,256 bytes.
    let tenths_of_kb = (messages * 2256 / 2 / 20 + 50) / 100;
    let rate = format!("each node sent {}.{}kB/s", tenths_of_kb / 10, tenths_of_kb % 10).replace(".0k", "k");
    let report = run_text(scenario, &[]).stdout;
    assert!(report.contains(&rate), "no {rate} in\n{report}");
}
