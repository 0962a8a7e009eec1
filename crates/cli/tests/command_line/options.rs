//! An option works, or a warning says that it has no effect.

use crate::binary::{bash, folder_with_scenario, object, rcsim, rcsim_reading, run_text};

#[test]
fn an_option_without_effect_gets_one_warning() {
    let folder = folder_with_scenario("unused-options");
    for (line, option) in [
        ("explore my.json --seeds 1 --depth 2 --out part", "--depth"),
        ("explore --resume part --seed 7", "--seed"),
        ("run my.json --create", "--create"),
        ("compare my.json --seeds 1 --vary hz=5,10 --profile a", "--profile"),
        ("compare my.json --seeds 1 --vary seed=1,2", "--vary seed"),
        ("test-client --list --html page", "--html"),
        ("test-client --list --format junit", "--format"),
        ("bugs --jobs 2", "--jobs"),
    ] {
        let warnings = bash(&folder, &format!("rcsim {line} -q"), 0).stderr;
        assert!(warnings.contains(&format!("warning: {option} has no effect")), "{line}: {warnings}");
        assert_eq!(warnings.matches("warning").count(), 1, "{line}: {warnings}");
    }
    let fine = "RCSIM_SEED=7 rcsim explore --resume part -q; rcsim cli my.json -- -h n1 PING; rcsim learn -q";
    assert_eq!(bash(&folder, fine, 0).stderr, "");
}

#[test]
fn situations_are_listed_as_json() {
    let list = object(&rcsim(&["test-client", "--list", "--format", "json"]));
    assert!(list.as_array().expect("a list").iter().any(|it| it["name"] == "master-hangs"), "{list}");
}

#[test]
fn a_release_without_a_model_runs_under_the_name_of_its_stand_in() {
    let folder = folder_with_scenario("stand-in");
    for line in ["run my.json --set version=", "compare my.json --seeds 1 -q --format json --vary version="] {
        let ended = bash(&folder, &format!("rcsim {line}valkey-9.3"), 0);
        assert!(ended.stderr.contains("no model of valkey-9.3: simulated nodes behave like Valkey 9.2.2"));
        assert!(ended.stdout.contains("9.2"), "{}", ended.stdout);
    }
}

#[test]
fn typed_lines_may_refer_to_nodes() {
    let scenario = r#"{ "name": "typed", "until": "3s", "timeline": [
        { "at": "0s", "cli": "-h n1", "types": ["CLUSTER REPLICAS {id-of:n2}"], "prints": ["slave"] }] }"#;
    let ended = run_text(scenario, &[]);
    assert_eq!(ended.code, 0, "{ended:?}");
    assert_eq!(run_text(&scenario.replace(":n2", ":n9"), &[]).code, 2);
}

#[test]
fn a_comparison_ends_at_until_and_its_file_remembers_that() {
    let folder = folder_with_scenario("compare-until");
    let compare = "rcsim compare lessons/kill-a-master --seeds 1 --vary hz=5,10 --out part --format json";
    let short = object(&bash(&folder, &format!("{compare} --until 1s"), 0));
    assert_eq!(short["variants"][0]["faults"], serde_json::json!([]), "the crash comes later");
    assert_eq!(object(&bash(&folder, "rcsim merge part --out part --format json", 0)), short);
    assert!(bash(&folder, &format!("{compare} --until 2s"), 2).stderr.contains("another comparison"));
}

#[test]
fn variants_with_timelines_of_different_length_get_the_same_period() {
    let scenario = r#"{ "name": "x", "end": "timeline", "until": "5s", "clients": [{ "name": "c", "rate": "5/s" }],
        "timeline": [{ "at": "1s", "cli": "-h n1 PING" }], "cluster": { "settings": { "cluster-node-timeout": "1s" } } }"#;
    let words = ["compare", "-", "--seeds", "1", "--vary", "timeline.0.at=1s,3s", "--format", "json"];
    let variants = &object(&rcsim_reading(scenario, &words))["variants"];
    assert!(!variants[0]["operations"].is_null(), "{variants}");
    assert_eq!(variants[0]["operations"], variants[1]["operations"]);
}

#[test]
#[ignore = "needs server binaries"]
fn binary_of_a_version_runs_only_in_the_rows_of_that_version() {
    let folder = folder_with_scenario("compare-versions");
    let compare = r#"server=${RCSIM_BINARIES%%:*}; rcsim compare my.json --seeds 1 --server "redis-7.0=$server" \
        --server "redis-7.4=$server" --vary version=redis-7.0"#;
    bash(&folder, &format!("{compare},redis-7.4"), 0);
    assert!(bash(&folder, compare, 2).stderr.contains("no node of the scenario has that version"));
}

#[test]
fn one_task_of_a_slurm_array_can_be_repeated_alone() {
    let script = concat!(
        "task() { SLURM_ARRAY_TASK_ID=$1 SLURM_ARRAY_TASK_MIN=$2 SLURM_ARRAY_TASK_MAX=$3 SLURM_ARRAY_TASK_COUNT=$4 ",
        "RCSIM=rcsim bash '",
        env!("CARGO_MANIFEST_DIR"),
        "/../../scripts/slurm-array.sh' my.json 2 $5; }
        task 1 1 2 2 a; task 2 2 2 1 a; task 1 0 1 2 b; task 0 0 0 1 b; task 3 3 3 1 c
        for sweep in a b c; do rcsim merge $sweep/part-* --out $sweep/whole; done
        ! task 1 1 3 2 gaps"
    );
    bash(&folder_with_scenario("slurm"), script, 0);
}

#[test]
fn a_setting_that_only_a_later_release_can_know_needs_no_prefix() {
    let folder = folder_with_scenario("later-setting");
    let ended = bash(&folder, "rcsim run my.json -q --set version=valkey-9.3 --set cluster-new-knob=5", 0);
    assert!(ended.stderr.contains("rcsim does not know this \"cluster-new-knob\""), "{}", ended.stderr);
    bash(&folder, "rcsim run my.json -q --set version=valkey-9.2 --set cluster-new-knob=5", 2);
}
