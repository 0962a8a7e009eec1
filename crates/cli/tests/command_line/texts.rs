//! Tests that text from users is escaped for terminals, web pages and shells, and unchanged for programs.

use std::fs;

use serde_json::{Value, json};

use crate::binary::{CommandOutput, command, empty_folder, rcsim, rcsim_reading, run_in, run_text, scratch};

/// Clears the screen, returns to the start of the line, starts a new line, changes the text direction, rings the
/// bell, and contains special characters of shells and browsers.
const HOSTILE: &str = "a\u{1b}[2Jb\rc\nd\u{202e}e\u{7}f'g\"$(touch h)<!-- <script>\u{9b}31m";
/// The same in escaped form.
const SHOWN: &str = "a\\u001b[2Jb\\rc\\nd\\u202ee\\u0007f'g\"$(touch h)<!-- <script>\\u009b31m";

/// A scenario with this text in a name, a description, an argument, a reply, an expectation and a script.
fn hostile_scenario() -> String {
    let scenario = json!({
        "name": HOSTILE,
        "description": HOSTILE,
        "cluster": { "settings": { "cluster-node-timeout": "1s" } },
        "timeline": [
            { "at": "1s", "command": { "node": "n1", "argv": ["ECHO", HOSTILE] }, "reply": HOSTILE },
            { "at": "2s", "cli": format!("-h n1 ECHO \"{}\"", HOSTILE.replace(['"', '$'], "")), "as": "op" },
            { "at": "3s", "crash": "n1" }
        ],
        "expect": [{ "event": "promoted" }],
        "until": "8s"
    });
    scenario.to_string()
}

/// Whether the output contains no control characters except colours and line ends.
fn is_harmless(text: &str) -> bool {
    let plain: String = text
        .split("\u{1b}[")
        .enumerate()
        .map(|(index, piece)| match (index, piece.split_once('m')) {
            (1.., Some((colour, rest)))
                if colour.bytes().all(|byte| byte.is_ascii_digit() || byte == b';') =>
            {
                rest
            }
            (0, _) => piece,
            _ => "\u{1b}",
        })
        .collect();
    !plain.contains(|letter: char| letter != '\n' && (letter.is_control() || letter == '\u{202e}'))
}

#[test]
#[ignore = "slow"]
fn control_characters_are_escaped_in_every_report() {
    let scenario = hostile_scenario();
    for arguments in [
        ["run", "-", "-vv"].as_slice(),
        &["run", "-", "-q"],
        &["explain", "-", "--event", "promoted"],
        &["explore", "-", "--seeds", "2"],
        &["diff", "-", "--other-seed", "2"],
        &["cli", "-", "--", "-h", "n1", "PING"],
    ] {
        let ended = rcsim_reading(&scenario, &[arguments, &["--color", "always"]].concat());
        assert!(ended.code != 2 && is_harmless(&ended.stderr), "{arguments:?}: {}", ended.stderr);
        assert!(is_harmless(&ended.stdout), "{arguments:?}: {:?}", ended.stdout);
    }
    let told = run_text(&scenario, &[]);
    let line = told.stdout.lines().find(|line| line.contains(", seed 1,"));
    assert!(line.is_some_and(|line| line.contains(SHOWN)), "a name is one line: {}", told.stdout);
}

#[test]
fn programs_get_the_text_as_it_is() {
    let ended = run_text(&hostile_scenario(), &["--format", "json"]);
    let value: Value = serde_json::from_str(&ended.stdout).expect("one object");
    assert_eq!(value["scenario"], HOSTILE);
    assert!(ended.stdout.contains("\u{202e}"), "byte for byte");
    let echo = ["cli", "lessons/hello", "--at", "1s", "--", "-h", "n1", "ECHO", HOSTILE];
    assert_eq!(rcsim(&echo).stdout, format!("{HOSTILE}\n"), "a pipe gets what redis-cli prints");
}

#[test]
#[ignore = "slow"]
fn errors_show_what_was_typed() {
    for arguments in [
        ["run", HOSTILE].as_slice(),
        &["run", "lessons/hello", "--set", HOSTILE],
        &["run", "lessons/hello", "--set", &format!("name.{HOSTILE}=1")],
        &["explain", "lessons/hello", "--finding", HOSTILE],
        &["list", "events", HOSTILE],
        &[HOSTILE],
    ] {
        let ended = rcsim(arguments);
        assert_eq!(ended.code, 2, "{arguments:?}");
        assert!(is_harmless(&ended.stderr) && !ended.stderr.is_empty(), "{arguments:?}: {:?}", ended.stderr);
    }
}

#[test]
fn a_page_is_whole_whatever_the_names_in_it() {
    let path = scratch("hostile.html");
    run_text(&hostile_scenario(), &["--html", path.to_str().expect("a plain path")]);
    let page = fs::read_to_string(&path).expect("the page is there");
    assert_eq!((page.matches("<script").count(), page.matches("<!--").count()), (3, 0));
    assert_eq!(run_in(&page)["name"], HOSTILE);
}

/// The last line must run this file in a shell, and nothing else.
#[cfg(unix)]
#[test]
fn the_command_that_repeats_a_run_survives_a_shell() {
    let folder = empty_folder("hostile names");
    let name = format!("{}.json", HOSTILE.replace('/', ""));
    fs::write(folder.join(&name), r#"{ "name": "x", "until": "1s" }"#).expect("a file with a strange name");
    let run = |shell: &str| -> CommandOutput {
        let mut bash = std::process::Command::new("bash");
        bash.args(["-c", shell]).current_dir(&folder).env("BINARY", env!("CARGO_BIN_EXE_rcsim"));
        bash.output().expect("bash starts").into()
    };
    let first: CommandOutput =
        command(&["run", &name]).current_dir(&folder).output().expect("the binary starts").into();
    assert_eq!(first.code, 0, "{}", first.stderr);
    let again = run(&format!("rcsim() {{ \"$BINARY\" \"$@\"; }}; {}", first.last_line()));
    assert_eq!((again.code, again.last_line()), (0, first.last_line()), "{}", again.stderr);
    assert_eq!(fs::read_dir(&folder).expect("the folder").count(), 1, "the shell ran nothing else");
}

#[test]
fn a_comparison_prints_a_warning_about_its_scenario_once() {
    let scenario = r#"{ "name": "x", "cluster": { "settings": { "tcp-keepalive": "60" } }, "until": "1s" }"#;
    let arguments = ["compare", "-", "--seeds", "1", "--vary", "cluster.masters=3,4,5"];
    let ended = rcsim_reading(scenario, &arguments);
    assert_eq!((ended.code, ended.stderr.matches("warning[").count()), (0, 1), "{}", ended.stderr);
}

#[test]
fn an_event_in_place_of_a_state_points_to_the_key_for_events() {
    let error = |word: &str| {
        let scenario =
            format!(r#"{{ "name": "x", "expect": [{{ "eventually": "{word}", "within": "5s" }}] }}"#);
        run_text(&scenario, &[]).stderr
    };
    assert!(error("promoted").contains(r#"write { "event": "promoted" }"#), "{}", error("promoted"));
    assert!(!error("healthy").contains("is an event"), "{}", error("healthy"));
}

#[test]
fn reports_hide_the_passwords_of_commands_and_programs() {
    let scenario = r#"{ "name": "x", "until": "2s", "timeline": [
        { "at": "1s", "command": { "node": "n1", "argv": ["ACL", "SETUSER", "bob", ">my hunter2"] } },
        { "at": "1s", "cli": "-h n1 -a hunter2 PING" }] }"#;
    for options in [&["-v"][..], &["--format", "json"], &["--format", "ndjson"]] {
        let report = crate::binary::run_text(scenario, options).stdout;
        assert!(report.contains("command-1") && !report.contains("hunter2"), "{report}");
    }
}
