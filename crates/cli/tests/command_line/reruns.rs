//! The reruns behind a verdict, its causes and its advice use all cores, and nothing in the answer depends on that.

use std::fs;

use crate::binary::{bash, empty_folder};

/// A master that is cut off with its busy client loses writes, and a restart makes the size of the data matter.
const SCENARIO: &str = r#"{
  "name": "cut off",
  "cluster": { "settings": { "cluster-node-timeout": "2s" } },
  "clients": [{ "name": "app" }],
  "timeline": [
    { "at": "1s", "crash": "n5", "for": "1s" },
    { "at": "10s", "partition": [["n1", "app"], ["*"]], "for": "8s" }
  ],
  "expect": [{ "lost-acknowledged-writes": 0 }],
  "until": "25s"
}"#;

#[test]
#[ignore = "slow"]
fn one_core_gives_the_same_answer_as_all() {
    let folder = empty_folder("reruns");
    fs::write(folder.join("cut.json"), SCENARIO).unwrap();
    let one_core = r#"taskset -c "$(taskset -cp $$ | sed 's/.*: //; s/[,-].*//')""#;
    for (command, code, answer) in [
        ("rcsim run cut.json --format json", 1, r#""further":{"#),
        ("rcsim run cut.json --format json --set 'expect=[]'", 0, "in each shard"),
        ("rcsim explain cut.json", 0, "other seeds"),
    ] {
        let output = |prefix: &str| {
            let text = bash(&folder, &format!("{prefix} {command}"), code).stdout;
            Vec::from_iter(text.split(',').filter(|part| !part.contains("wall_ms"))).join(",")
        };
        let on_all = output("");
        assert!(on_all.contains(answer), "{on_all}");
        assert_eq!(output(one_core), on_all, "{command}");
    }
}
