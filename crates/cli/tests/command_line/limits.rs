//! Endless and damaged inputs get a refusal, and users' text stays text.

use std::fs;
use std::os::unix::fs::symlink;

use crate::binary::{empty_folder, path, rcsim, rcsim_reading, run_text};

const QUIET: &str = r#"{ "name": "quiet", "until": "1s" }"#;

#[track_caller]
fn assert_refused(arguments: &[&str], reason: &str) {
    let ended = rcsim(arguments);
    assert!(ended.code == 2 && ended.stderr.contains(reason), "{arguments:?}: {ended:?}");
}

#[test]
#[ignore = "slow"]
fn an_endless_file_and_an_endless_time_are_refused() {
    assert_refused(&["run", "/dev/zero"], "more than 256 MiB");
    assert_refused(&["import", "logs", "/dev/zero"], "limit of 256 MiB");
    assert_refused(&["run", "--until", "5000000h"], "ten years");
}

#[test]
fn a_folder_with_links_to_itself_is_checked_once() {
    let folder = empty_folder("circle");
    fs::write(folder.join("quiet.json"), QUIET).expect("a scratch file");
    ["a", "b"].iter().for_each(|name| symlink(".", folder.join(name)).expect("a link"));
    let ended = rcsim(&["check", path(&folder)]);
    assert_eq!((ended.code, ended.stdout.lines().count()), (0, 1), "{ended:?}");
}

#[test]
#[ignore = "slow"]
fn a_sweep_with_endless_results_or_a_foreign_command_is_refused() {
    let folder = empty_folder("foreign-sweep");
    assert_eq!(rcsim_reading(QUIET, &["explore", "-", "--seeds", "1", "--out", path(&folder)]).code, 0);
    let resume = ["explore", "--resume", path(&folder)];
    fs::remove_file(folder.join("results.jsonl")).expect("the sweep has results");
    symlink("/dev/zero", folder.join("results.jsonl")).expect("a link");
    assert_refused(&resume, "limit of 256 MiB");
    let definition = fs::read_to_string(folder.join("sweep.json")).expect("the sweep has a definition");
    fs::write(folder.join("sweep.json"), definition.replace("\"run\"", "\"other\""))
        .expect("it can be changed");
    assert_refused(&resume, "sweep.json");
    fs::remove_dir_all(folder).expect("the link is removed");
}

#[test]
fn annotations_and_xml_have_no_raw_control_characters() {
    let checked = rcsim_reading(
        r#"{ "name": "x", "until": "\u001b[2J" }"#,
        &["check", "/dev/stdin", "--format", "github"],
    );
    assert!(checked.stdout.contains(r"\u001b[2J") && !checked.stdout.contains('\u{1b}'), "{checked:?}");
    let run = run_text(r#"{ "name": "a\uffff", "until": "1s" }"#, &["--format", "junit"]);
    assert!(run.stdout.contains(r"a\uffff") && !run.stdout.contains('\u{ffff}'), "{run:?}");
}

#[test]
fn a_file_name_in_a_printed_command_is_quoted() {
    let out = empty_folder("quoted").join("$(id) night.json");
    let ended = rcsim(&["import", "logs", "crates/tools/logs/tests/data/crash/n1.log", "-o", path(&out)]);
    assert!(ended.stderr.contains(&format!("`rcsim run '{}'`", path(&out))), "{ended:?}");
}

#[test]
fn orders_in_serve_get_free_ids_and_their_own_sentences() {
    let file = empty_folder("orders").join("x.json");
    let timeline = r#"[{ "at": "50s", "check": [{ "state": "slots-covered" }] }, { "at": "50s", "crash": "n1", "id": "crash-2" }]"#;
    fs::write(&file, format!(r#"{{ "name": "x", "timeline": {timeline} }}"#)).expect("a scratch file");
    let serve = ["serve", path(&file), "--port", "0", "--speed", "0", "--until-eof"];
    let orders = "crash n4\ncrash n5\n";
    let told = rcsim_reading(orders, &serve).stdout;
    assert!(told.contains("n4  is killed") && told.contains("n5  is killed"), "{told}");
    let json = rcsim_reading(orders, &[&serve[..], &["--format", "json"]].concat()).stdout;
    assert!(json.contains("\"crash-1\"") && json.contains("\"crash-3\""), "{json}");
}

#[test]
fn the_story_says_that_a_script_was_ended_at_a_limit() {
    let entry =
        r#"{ "at": "1s", "command": { "node": "n1", "argv": ["EVAL", "string.rep('', 2e9)", "0"] } }"#;
    let ended = run_text(&format!(r#"{{ "name": "x", "until": "5s", "timeline": [{entry}] }}"#), &[]);
    assert!(ended.stdout.contains("rcsim ended it at one of its limits"), "{ended:?}");
}
