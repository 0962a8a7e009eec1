//! Invariants that were not judged: in every format, in sweeps, and with `--require-judged`.

use std::fs;

use serde_json::Value;

use crate::binary::{CommandOutput, free_path, rcsim, rcsim_reading, run_text};

/// Ends before the cluster has to recover from the pause.
const SHORT: &str = r#"{ "name": "short", "cluster": { "replicas": 0 },
    "timeline": [{ "at": "1s", "pause": "n1", "for": "1s" }], "until": "3s", "end": "until" }"#;
const CALM: &str = r#"{ "name": "calm", "cluster": { "settings": { "cluster-node-timeout": "1s" } } }"#;
const UNJUDGED: &str = " not judged, because the run ended ";

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn explore(scenario: &str, arguments: &[&str]) -> CommandOutput {
    rcsim_reading(scenario, &[&["explore", "-", "--seeds", "2"], arguments].concat())
}

#[test]
fn every_format_says_once_that_recovery_was_not_judged() {
    for (format, words) in [
        ("text", "\n  not judged  "),
        ("json", UNJUDGED),
        ("github", UNJUDGED),
        ("junit", "\n  not judged  "),
    ] {
        let ended = run_text(SHORT, &["--format", format]);
        assert_eq!((ended.code, ended.stdout.matches(words).count()), (0, 1), "{}", ended.stdout);
    }
    let report = run_text(SHORT, &["-q"]).stdout;
    assert!(run_text(SHORT, &["-v"]).stdout.contains("recovery (S12, L1"));
    assert!(report.contains("recovery, because") && report.contains("\nnext: to judge the rest"), "{report}");
    let junit = run_text(SHORT, &["--format", "junit"]).stdout;
    assert!(junit.contains("<skipped message=\"the run ended "), "{junit}");
    let object = json(&run_text(SHORT, &["--format", "json"]).stdout);
    let invariants = object["invariants"].as_array().expect("a list");
    let outcome = |id: &str| &invariants.iter().find(|it| it["id"] == id).expect("it is listed")["outcome"];
    assert_eq!([outcome("S1"), outcome("L1")], ["nothing-to-check", "not-judged"]);
    let all = rcsim_runner::invariants().iter().map(|it| it.id);
    let absent = Vec::from_iter(all.filter(|id| invariants.iter().all(|it| it["id"] != *id)));
    assert_eq!(absent, ["S30", "S31"], "the model's replies are not recorded");
}

#[test]
fn an_option_makes_such_a_run_inconclusive() {
    let ended = run_text(SHORT, &["-q", "--require-judged"]);
    assert_eq!(ended.code, 5);
    assert!(
        ended.stdout.contains("verdict: inconclusive ") && ended.stdout.contains(UNJUDGED),
        "{}",
        ended.stdout
    );
    assert!(ended.stdout.ends_with(" --require-judged\n"), "{}", ended.stdout);
    assert_eq!(run_text(CALM, &["-q", "--require-judged"]).code, 0);
}

#[test]
fn a_sweep_gives_the_share_of_its_judged_runs() {
    let report = explore(SHORT, &["-v"]).stdout;
    for wanted in ["all were judged in 0 of 2 runs, 0.0 %", ": not judged in 2 runs (first seed: 1), 100.0 %"]
    {
        assert!(report.contains(wanted), "{wanted} is not in {report}");
    }
    assert!(explore(SHORT, &["-q"]).stdout.contains("all 2 seeds passed, but not all was judged"));
    assert!(
        explore(SHORT, &["--format", "junit"]).stdout.contains("<skipped message=\"not judged in 2 runs")
    );
    assert_eq!(
        json(&explore(SHORT, &["--format", "json"]).stdout)["judgement"]["unjudged"]["L1"]["seeds"],
        2
    );
    assert!(explore(CALM, &["-v"]).stdout.contains("all were judged in 2 of 2 runs, 100.0 %"));
}

#[test]
fn a_comparison_and_an_exhaustive_search_name_what_was_not_judged() {
    let compared =
        rcsim_reading(SHORT, &["compare", "-", "--seeds", "1", "--vary", "cluster.masters=3,4"]).stdout;
    assert!(compared.contains("\nNot all was judged in some runs"), "{compared}");
    let search = [
        "explore",
        "library/two-candidates-three-voters",
        "--exhaustive",
        "--depth",
        "0",
        "--set",
        "end=until",
        "--require-judged",
    ];
    let searched = rcsim(&search);
    assert!(
        searched.code == 5 && searched.stdout.contains("; not judged in some or all runs: "),
        "{}",
        searched.stdout
    );
}

#[test]
fn a_resumed_or_merged_sweep_still_requires_judged_runs() {
    let root = free_path("require-judged");
    let [part, whole] = ["part", "whole"].map(|name| root.join(name).display().to_string());
    assert_eq!(explore(SHORT, &["--require-judged", "--shard", "1/2", "--out", &part]).code, 5);
    assert_eq!(rcsim(&["merge", &part, "--out", &whole]).code, 6);
    let resumed = rcsim(&["explore", "--resume", &whole]);
    assert!(resumed.stdout.contains("inconclusive (exit code 5): 2 of 2 seeds"), "{}", resumed.stdout);
    assert!(
        resumed.code == 5 && resumed.stdout.ends_with("--require-judged --seed 1\n"),
        "{}",
        resumed.stdout
    );
    let other = explore(SHORT, &["--out", &whole, "--resume-if-same"]);
    assert!(other.code == 2 && other.stderr.contains("in --require-judged"), "{}", other.stderr);
}

#[test]
fn stored_results_without_a_judgement_do_not_count_as_judged() {
    let folder = free_path("no-judgement");
    let path = folder.display().to_string();
    let results = folder.join("results.jsonl");
    assert_eq!(explore(CALM, &["--out", &path]).code, 0);
    let lines = fs::read_to_string(&results).expect("the results");
    fs::write(&results, lines.replacen("\"judgement\"", "\"other\"", 1)).expect("target/ can be written");
    let report = rcsim(&["explore", "-v", "--resume", &path]).stdout;
    for wanted in [
        "all were judged in 1 of 2 runs",
        "  not judged  there is no record of what was judged in 1 run (seed 1)",
    ] {
        assert!(report.contains(wanted), "{wanted} is not in {report}");
    }
}

#[test]
fn a_nemesis_without_a_fault_is_inconclusive() {
    let idle = r#"{ "name": "x", "cluster": { "zones": 2 }, "until": "20s",
        "nemesis": { "unit": "zone", "faults": { "power-off": 1 } } }"#;
    let run = run_text(idle, &["-q"]);
    assert!(
        run.code == 5 && run.stdout.contains("inconclusive (exit code 5): the nemesis drew no fault"),
        "{}",
        run.stdout
    );
    assert!(!run.stdout.contains("must-fire"), "{}", run.stdout);
    assert_eq!(explore(idle, &["-q"]).code, 5);
}

#[test]
fn the_judgement_is_no_event() {
    let records = run_text(SHORT, &["--format", "ndjson"]).stdout;
    assert!(!records.contains(r#""event":"judged""#));
    assert!(!run_text(SHORT, &["-vv"]).stdout.contains("the run ends"));
    assert_eq!(rcsim(&["list", "events", "judged"]).code, 2);
    assert_eq!(rcsim_reading(SHORT, &["explain", "-", "--event", "judged"]).code, 2);
    assert_eq!(run_text(r#"{ "name": "x", "expect": [{ "never": "judged" }] }"#, &[]).code, 2);
    assert!(!explore(SHORT, &["--format", "json"]).stdout.contains("\"judged\""));
}

#[test]
fn a_known_weakness_comes_with_the_event_that_caused_it() {
    let name = "regressions/FD-07-a-clock-jumps-back-in-a-failover";
    let report = rcsim(&["run", name, "-q"]).stdout;
    let cause = report.lines().find(|line| line.starts_with("    cause: at T+"));
    assert!(cause.is_some_and(|line| line.contains("clock")), "{report}");
    let object = json(&rcsim(&["run", name, "--format", "json"]).stdout);
    let attribution = &object["attributions"][0];
    let finding = &object["findings"][attribution["finding"].as_u64().expect("an index") as usize];
    assert_eq!([&attribution["weakness"], &finding["weakness"]], ["FD-07"; 2]);
    assert_eq!(attribution["cause"]["event"], "clock-jumped");
}
