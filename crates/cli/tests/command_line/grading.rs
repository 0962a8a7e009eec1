//! Tests of `rcsim grade` with what a class hands in.

use std::fs;
use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::write::DeflateEncoder;
use serde_json::{Value, json};

use crate::binary::{command, empty_folder, rcsim, rcsim_reading};

fn exercise(hint: &str, seeds: u32, timeout: &str) -> Value {
    json!({
        "name": "x", "cluster": { "settings": { "cluster-node-timeout": timeout } }, "until": "4s",
        "timeline": [{ "at": "100ms", "crash": "n1" }], "expect": [{ "event": "promoted" }],
        "exercise": { "settings": ["cluster-node-timeout"], "seeds": seeds, "hint": hint },
    })
}

fn link(timeout: u32) -> String {
    let link =
        json!({ "v": 1, "from": "", "scenario": exercise("old", 1, "9s"), "acts": [], "timeout": timeout });
    let mut packer = DeflateEncoder::new(Vec::new(), flate2::Compression::fast());
    packer.write_all(link.to_string().as_bytes()).expect("it is in memory");
    format!("http://127.0.0.1:7080/#{}", URL_SAFE_NO_PAD.encode(packer.finish().expect("it is in memory")))
}

#[test]
fn every_file_of_a_folder_gets_its_row_after_the_hint_and_the_seeds_have_changed() {
    let saved =
        json!({ "answer-to": exercise("old", 1, "9s"), "settings": { "cluster-node-timeout": "1s" } });
    let good = link(1_000);
    let solved = "solved on 2 seeds";
    let files = [
        ("a, é/answer.json", format!("\u{feff}{saved:#}").replace('\n', "\r\n"), solved),
        ("b/answer.json", exercise("old", 1, "8s").to_string(), "not solved on 2 of 2"),
        ("c.json", "{".to_owned(), "refused: it is not valid"),
        ("d.html", format!("<p>Task #1: <a href=\"{good}\">{good}</a>.</p>"), solved),
        ("e.txt", good[..good.len() - 20].to_owned(), "no complete link"),
        ("f.txt", format!("{good} {}", link(9_000)), "several different links"),
        ("g.json", r#"{ "answer-to": "exercises/1-choose-a-timeout" }"#.to_owned(), "another exercise"),
        ("h/.DS_Store", String::new(), "the folder has no answer"),
        ("i.json", exercise("old", 1, "1s").to_string(), solved),
    ];
    let folder = empty_folder("graded");
    fs::write(folder.join("task.json"), exercise("new", 2, "9s").to_string()).expect("a scratch file");
    for (name, text, _) in &files {
        let path = folder.join("=1+1").join(name);
        fs::create_dir_all(path.with_file_name(""))
            .and_then(|()| fs::write(path, text))
            .expect("a scratch file");
    }
    let graded = command(&["grade", "task.json", "=1+1", "--format=csv"])
        .current_dir(folder)
        .output()
        .expect("it runs");
    let rows =
        Vec::from_iter(csv::Reader::from_reader(&graded.stdout[..]).records().map(|row| row.expect("CSV")));
    assert_eq!((graded.status.code(), rows.len()), (Some(1), files.len()), "{graded:?}");
    for (row, (name, _, result)) in rows.iter().zip(files) {
        assert_eq!(row[0].replace('\\', "/"), format!("./=1+1/{}", name.trim_end_matches("/.DS_Store")));
        assert!(row[5].contains(result) && (&row[1] == "1") == (result == solved), "{row:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_printed_exercise_grades_like_the_built_in_one() {
    let printed = rcsim(&["plan", "exercises/3-stop-a-failover"]).stdout;
    let graded =
        rcsim_reading(&printed, &["grade", "-", "tests/compatibility/0.5/class/answers/actions.json"]);
    assert!(graded.stdout.ends_with(": solved on 5 seeds, with 2 actions\n"), "{}", graded.stderr);
}
