//! The commands that are printed for stored results repeat their runs, whatever has become of the scenario's file.

use std::fs;
use std::path::{Path, PathBuf};

use crate::binary::{bash, empty_folder, object};

/// Every seed misses the expectation.
const FAILING: &str = r#"{
  "name": "failing",
  "cluster": { "replicas": 0, "settings": { "cluster-node-timeout": "1s" } },
  "nemesis": { "from": "100ms", "to": "2s", "faults": { "crash": 1, "pause": 1 }, "gap": ["200ms", "400ms"], "length": ["100ms", "300ms"] },
  "expect": [{ "never": "fault-started" }],
  "until": "3s"
}"#;
const EDIT: &str = r#"echo '{ "name": "failing", "until": "1s" }' > my.json"#;
const REPORTS: [&str; 2] = ["rcsim explore --resume found", "rm -rf whole; rcsim merge found --out whole"];

fn workplace(name: &str) -> PathBuf {
    let folder = empty_folder(name);
    fs::write(folder.join("my.json"), FAILING).expect("a scratch file");
    folder
}

/// Asserts that the command makes a run of the sweep in `found`.
#[track_caller]
fn assert_repeats(folder: &Path, command: &str) {
    let run = object(&bash(folder, &format!("{command} --format json"), 1));
    let results = fs::read_to_string(folder.join("found/results.jsonl")).expect("the sweep has results");
    assert!(results.contains(run["fingerprint"].as_str().expect("a fingerprint")), "{command}");
}

#[test]
fn the_command_names_the_stored_scenario_once_the_file_has_changed() {
    let folder = workplace("stored-edited");
    let options =
        "--seed 7 --seeds 1 --set hz=5 --without data-age --swarm --until 2500ms --known-weaknesses fail";
    let made = bash(&folder, &format!("rcsim explore my.json {options} --out found"), 1);
    assert!(made.last_line().starts_with("rcsim run my.json --set "), "{made:?}");
    for report in REPORTS {
        assert_eq!(bash(&folder, report, 1).last_line(), made.last_line());
    }
    for change in [EDIT, "echo '{' > my.json", "rm my.json", "mkfifo my.json"] {
        bash(&folder, change, 0);
        for report in REPORTS {
            let ended = bash(&folder, report, 1);
            assert!(!ended.stderr.contains("error"), "{ended:?}");
            assert!(ended.last_line().contains(" --known-weaknesses fail "), "{ended:?}");
            assert_repeats(&folder, ended.last_line());
        }
    }
}

#[test]
fn no_format_names_a_file_whose_redis_conf_has_changed() {
    let folder = workplace("stored-formats");
    let sweep = "rcsim explore my.json --set cluster.redis-conf=redis.conf --seeds 1 --out found";
    bash(&folder, &format!("echo 'hz 5' > redis.conf; {sweep}"), 1);
    bash(&folder, "echo 'hz 20' > redis.conf", 0);
    let merge = "rm -rf whole; rcsim merge found --out whole";
    for output in
        ["-v", "--format junit", "--html page.html -q || cat page.html", "-q || cat whole/summary.json"]
    {
        let text = bash(&folder, &format!("{merge} {output} || true"), 0).stdout;
        assert!(
            text.contains("rcsim run whole/scenario.json") && !text.contains("my.json"),
            "{output}: {text}"
        );
    }
}

#[test]
fn a_sweep_from_standard_input_is_repeated_from_its_folder() {
    let folder = workplace("stored-piped");
    bash(&folder, "rcsim explore - --seeds 1 --out found < my.json", 1);
    assert_repeats(&folder, bash(&folder, REPORTS[0], 1).last_line());
}

#[test]
fn the_same_sweep_from_another_file_is_repeated_from_that_file() {
    let folder = workplace("stored-same");
    bash(&folder, "cp my.json copy.json; rcsim explore my.json --seeds 1 --out found", 1);
    let again = format!("{EDIT}; rcsim explore copy.json --seeds 1 --out found --resume-if-same");
    assert_eq!(bash(&folder, &again, 1).last_line(), "rcsim run copy.json --seed 1");
}

#[test]
fn a_sweep_that_has_passed_is_repeated_as_a_whole() {
    let folder = workplace("stored-passed");
    let made = bash(&folder, "rcsim explore my.json --set 'expect=[]' --seeds 2 --out found", 0);
    let merged = bash(&folder, &format!("{EDIT}; {}", REPORTS[1]), 0);
    bash(
        &folder,
        &format!("{} --out again; cmp again/results.jsonl found/results.jsonl", merged.last_line()),
        0,
    );
    assert_ne!(merged.last_line(), made.last_line());
}

/// A comparison prints commands only for the file that it has just read.
#[test]
fn a_comparison_refuses_the_results_of_the_file_before_an_edit() {
    let folder = workplace("stored-compared");
    let compare = "rcsim compare my.json --vary hz=5,10 --seeds 1 --out runs";
    bash(&folder, compare, 0);
    assert!(bash(&folder, &format!("{EDIT}; {compare}"), 2).stderr.contains("another comparison"));
}
