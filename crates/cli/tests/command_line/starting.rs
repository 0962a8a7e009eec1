//! Tests of `rcsim new`, and of names, paths and durations as people type them.

use std::fs;

use crate::binary::{CommandOutput, command, empty_folder, object, rcsim, rcsim_reading};

const QUESTIONS: [&str; 7] = ["failover", "rollout", "zone", "node-timeout", "upgrade", "buffers", "reshard"];

#[test]
fn a_new_scenario_is_valid_and_overwrites_nothing() {
    let folder = empty_folder("new-scenarios");
    let run = |words: &[&str]| -> CommandOutput {
        command(words).current_dir(&folder).output().expect("it starts").into()
    };
    for question in QUESTIONS {
        let written = run(&["new", question]);
        assert!(
            written.code == 0 && written.last_line().contains(&format!(" {question}.json")),
            "{written:?}"
        );
        let checked = run(&["check", question]);
        assert_eq!((checked.code, checked.stderr.as_str()), (0, ""));
    }
    fs::write(folder.join("mine.json"), "").expect("an empty file");
    let refused = run(&["new", "zone", "mine.json"]);
    assert!(refused.code == 2 && refused.stderr.contains("not overwritten"), "{refused:?}");
    assert_eq!(fs::read_to_string(folder.join("mine.json")).expect("it is there"), "");
}

#[test]
#[ignore = "slow"]
fn a_new_scenario_passes_and_the_commands_in_its_comments_run() {
    for question in QUESTIONS {
        let text = rcsim(&["new", question, "-"]).stdout;
        assert_eq!(rcsim_reading(&text, &["run", "-", "--require-judged"]).code, 0, "{question}");
        for line in text.lines().filter_map(|line| line.strip_prefix("//   rcsim compare FILE ")) {
            let mut words = vec!["compare", "-", "--seeds", "1"];
            words.extend(
                line.split("--vary ").skip(1).flat_map(|values| ["--vary", values.trim_matches([' ', '\''])]),
            );
            let compared = rcsim_reading(&text, &words);
            assert_eq!(compared.code, 0, "{line}: {}", compared.stderr);
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_new_scenario_fails_on_a_broken_cluster() {
    let no_failover = "cluster.settings.cluster-replica-no-failover=yes";
    let no_demotion = r#"cluster.without=["emptied-master-follows"]"#;
    for (question, damage, code) in [
        ("failover", no_failover, 3),
        ("rollout", no_demotion, 1),
        ("rollout", "timeline.rollout.order=ordinal", 1),
        ("zone", no_failover, 3),
        ("zone", r#"cluster.without=["fail-ends"]"#, 3),
        ("node-timeout", no_failover, 3),
        ("node-timeout", "cluster.settings.cluster-node-timeout=1s", 1),
        ("upgrade", no_demotion, 3),
        ("buffers", "repl-backlog-size=64mb", 1),
        ("buffers", "client-output-buffer-limit=replica 256mb 0 0", 1),
        ("reshard", "cluster-node-timeout=1s", 1),
    ] {
        let run = rcsim_reading(&rcsim(&["new", question, "-"]).stdout, &["run", "-", "-q", "--set", damage]);
        assert_eq!(run.code, code, "{question} with {damage}: {run:?}");
    }
}

#[test]
fn check_takes_what_run_takes() {
    let checked = rcsim_reading(
        r#"{ "name": "x", "until": "1.5 min" }"#,
        &["check", "-", "library/nemesis", "Zone-Loss"],
    );
    assert_eq!((checked.code, checked.stdout.matches("ok ").count()), (0, 3), "{}", checked.stderr);
}

#[test]
fn short_names_and_paths_give_the_same_run_as_whole_ones() {
    let fingerprint = |words: &[&str]| object(&rcsim(&[&["run"], words].concat()))["fingerprint"].clone();
    assert_eq!(
        fingerprint(&["hello", "--set", "cluster-node-timeout=1.5s", "--until", "2 sec", "--format", "JSON"]),
        fingerprint(&[
            "lessons/hello",
            "--set",
            "cluster.settings.cluster-node-timeout=1500",
            "--until",
            "2s",
            "--format",
            "json"
        ])
    );
}

#[test]
fn a_slip_gets_a_warning_and_what_rcsim_has_drawn_gets_none() {
    let warnings = |text: &str, more: &[&str]| rcsim_reading(text, &[&["plan", "-"], more].concat()).stderr;
    assert!(
        warnings(r#"{ "name": "x" }"#, &["--set", "cluster-node-timeout=5"])
            .contains("did you mean 5 seconds")
    );
    let drawn = r#"{ "name": "x", "cluster": { "masters": 1, "settings": { "rdbchecksum": "no" } },
        "timeline": [{ "at": "1s", "crash": "n1", "origin": "nemesis" }] }"#;
    assert_eq!(warnings(drawn, &[]).matches("warning[").count(), 0);
    assert_eq!(warnings(&drawn.replace("nemesis", "user"), &[]).matches("warning[").count(), 2);
    assert_eq!(warnings(drawn, &["--set", "tcp-keepalive=60"]).matches("warning[").count(), 1);
}
