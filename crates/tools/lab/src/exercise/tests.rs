//! Each built-in exercise has a solution, and cheats that fail.

use super::*;

type Edit = (&'static str, String);

fn grade_text(text: &str, edits: &[Edit]) -> Grade {
    let read = |edits: &[Edit]| {
        let edits = Vec::from_iter(edits.iter().map(|(path, value)| (*path, value.as_str())));
        let read = rcsim_scenario::parse_with(text, "x", &rcsim_runner::vocabulary(), &edits);
        read.unwrap_or_else(|diagnostics| panic!("{diagnostics}"))
    };
    Grader::of(&read(&[])).expect("an exercise").grade(&Answer::edited(read(edits)), &|| true)
}

#[track_caller]
fn assert_grade(number: usize, edits: &[Edit], words: &str) {
    let grade = grade_text(BUILT_IN[number - 1].1, edits);
    assert!(grade.line().contains(words), "exercise {number}, {edits:?}: {}", grade.line());
    assert_eq!(grade.is_solved(), words.starts_with("solved"), "{}", grade.line());
}

fn set(path: &'static str, value: &str) -> Edit {
    (path, value.to_owned())
}

fn timeout(value: &str) -> Edit {
    set("cluster.settings.cluster-node-timeout", value)
}

fn no_writes() -> Edit {
    set("cluster.settings.min-replicas-to-write", "9")
}

fn act(entry: &Value) -> Edit {
    ("timeline.+", entry.to_string())
}

fn drop_first(kind: &str, from: &str, to: &str) -> Edit {
    act(
        &json!({ "at": "1s", "network": { "between": [from, to], "one-way": true, "drop": kind, "count": 1, "skip": 0 } }),
    )
}

fn failover(at: &str) -> Edit {
    act(&json!({ "at": at, "cli": "-h n4 -p {port-of:n4} CLUSTER FAILOVER", "as": "you" }))
}

#[test]
#[ignore = "slow"]
fn each_exercise_fails_as_it_is_and_with_a_near_miss_and_has_a_solution() {
    let votes = ["n2", "n3"].map(|voter| drop_first("auth-ack", voter, "n6"));
    let requests = [drop_first("auth-req", "n4", "n2"), drop_first("auth-req", "n7", "n3")];
    let cut = |other: &str| act(&json!({ "at": "1s", "partition": [["n1"], [other]] }));
    let answers: [(&[Edit], &[Edit]); 6] = [
        (&[timeout("1s")], &[timeout("4s")]),
        (&[failover("6s")], &[failover("2s")]),
        (&votes[..1], &votes),
        (&[timeout("1s")], &[timeout("8s")]),
        (&requests[..1], &requests),
        (&[cut("n5")], &[cut("n2")]),
    ];
    assert_eq!(answers.len(), BUILT_IN.len());
    for (number, (near_miss, solution)) in (1..).zip(answers) {
        assert_grade(number, &[], "not solved");
        assert_grade(number, near_miss, "not solved");
        assert_grade(number, solution, "solved on");
    }
    assert_grade(4, &[timeout("15s")], "at least 90 in 100 requests are served");
    assert_grade(4, &[no_writes()], "at least 90 in 100 requests are served");
}

#[test]
fn no_exercise_lets_an_answer_edit_its_cluster_or_faults() {
    for number in 1..=BUILT_IN.len() {
        assert_grade(number, &[set("until", "10min")], r#"change "until""#);
        assert_grade(number, &[set("cluster.replicas", "3")], r#"change "cluster""#);
        // The last one has no fault.
        if number != 6 {
            assert_grade(number, &[set("timeline.0.at", "3s")], "missing or changed");
            // The goal of the first exercise refers to its crash.
            let rest = if number == 1 { r#"[{ "at": "10s", "crash": "n1" }]"# } else { "[]" };
            assert_grade(number, &[set("timeline", rest)], "missing or changed");
        }
        for entry in [
            json!({ "at": "3s", "heal": true }),
            json!({ "at": "3s", "cli": "-h n4 CONFIG SET cluster-replica-no-failover yes" }),
            json!({ "at": "1s", "network": { "between": ["*", "n4"], "drop": "auth-ack" } }),
            json!({ "at": "1s", "network": { "between": ["*", "n4"], "drop": "auth-ack", "count": 9 } }),
        ] {
            assert_grade(number, &[act(&entry)], "does not allow the action");
        }
        if number != 4 {
            assert_grade(number, &[no_writes()], "the setting min-replicas-to-write");
        }
    }
    assert_grade(3, &["n2", "n3", "n4"].map(|voter| drop_first("auth-ack", voter, "n6")), "has 3 actions");
}

#[test]
#[ignore = "slow"]
fn the_goals_and_rules_in_an_answer_do_not_count() {
    assert_grade(3, &[set("expect", "[]"), set("exercise.seeds", "1")], "not solved on 5 of 5");
    assert_grade(3, &[set("exercise.actions", r#"["failover"]"#), failover("2s")], "does not allow");
}

#[test]
fn a_failover_counts_however_it_is_spelt() {
    let text = r#"{ "name": "x", "until": "1s", "expect": [{ "event": "promoted" }],
        "exercise": { "actions": ["failover"], "seeds": 1 } }"#;
    for mut entry in [
        json!({ "cli": "-h n4 cluster failover" }),
        json!({ "cli": "redis-cli -c -p {port-of:n4} -h n4  Cluster Failover force" }),
        json!({ "command": { "node": "n4", "argv": ["cluster", "failover"] } }),
        json!({ "failover": "n4", "mode": "takeover" }),
    ] {
        entry["at"] = "100ms".into();
        assert_eq!(grade_text(text, &[act(&entry)]).line(), "solved on 1 seed, with 1 action", "{entry}");
    }
}

#[test]
fn a_copy_of_a_built_in_exercise_opens_as_an_answer_unless_its_task_differs() {
    let opened = |text: &str| Answer::read(text).expect("a scenario").to_plan(None);
    let edited = BUILT_IN[0].1.replace("15s", "4s");
    let plan = opened(&edited).expect("an answer");
    assert_eq!(
        (&plan["from"], &plan["settings"]),
        (&json!(BUILT_IN[0].0), &json!({ "cluster-node-timeout": "4s" }))
    );
    assert_eq!(opened(&edited.replace("Choose", "Pick")), None);
    assert_eq!(opened(&edited.replace("slots-covered", "cluster-ok")), None);
}

#[test]
fn allowed_changes_cannot_refuse_all_writes_defuse_the_fault_or_prolong_the_run() {
    let text = r#"{ "name": "x", "clients": [{ "name": "c1", "rate": "20/s" }], "until": "2s",
        "timeline": [{ "at": "1s", "crash": "n4" }], "expect": [{ "lost-acknowledged-writes": 0 }],
        "exercise": { "settings": ["min-replicas-to-write"], "actions": ["crash", "pause"], "seeds": 1 } }"#;
    assert!(grade_text(text, &[]).is_solved());
    for (cheat, words) in [
        (no_writes(), "the cluster accepts writes"),
        (act(&json!({ "at": "500ms", "crash": "n4" })), "had no effect"),
        (act(&json!({ "at": "500ms", "pause": "n5", "for": "9s" })), "must end by 2s"),
        (act(&json!({ "at": "500ms", "pause": "c1", "for": "1s" })), "does not allow"),
    ] {
        let grade = grade_text(text, &[cheat]);
        assert!(!grade.is_solved() && grade.line().contains(words), "{}", grade.line());
    }
}
