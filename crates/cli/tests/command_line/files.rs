//! Tests of input and output files: pipes, new folders, and two processes in one sweep.

use std::fs;

use crate::binary::{CommandOutput, free_path, path, rcsim, rcsim_reading, scratch};

const QUIET: &str = r#"{ "name": "quiet", "until": "1s" }"#;

#[test]
fn the_folder_of_a_result_is_made() {
    let folder = free_path("results");
    let file = |name: &str| folder.join(format!("{name}/new/{name}"));
    let trace = file("trace.ndjson");
    let page = file("run.html");
    let history = file("history.edn");
    let options = ["--trace", path(&trace), "--html", path(&page), "--history", path(&history)];
    let ended = rcsim_reading(QUIET, &[&["run", "-"], options.as_slice()].concat());
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    assert!([trace, page, history].iter().all(|path| path.is_file()));
}

#[test]
fn what_cannot_be_written_is_told_before_the_work() {
    let file = scratch("no-folder");
    fs::write(&file, "a file").expect("a scratch file");
    let inside = file.join("x.json");
    let long = r#"{ "name": "long", "until": "100h" }"#;
    for arguments in [
        ["run", "-", "--trace", path(&inside)],
        ["run", "-", "--html", path(&inside)],
        ["shrink", "-", "--out", path(&inside)],
        ["explore", "-", "--out", path(&inside)],
        ["explore", "-", "--html", path(&inside)],
    ] {
        let ended = rcsim_reading(long, &arguments);
        assert_eq!((ended.code, ended.stdout.as_str()), (2, ""), "{arguments:?}");
        assert!(ended.stderr.contains(path(&file)), "{arguments:?}: {}", ended.stderr);
    }
    let pinned = rcsim_reading(long, &["pin", "-", "--name", "x", "--folder", path(&file)]);
    assert!(pinned.code == 2 && pinned.stderr.contains("cannot write"), "{}", pinned.stderr);
}

/// The pipe of `<(…)` can only be read once, and no longer exists after the command.
#[cfg(unix)]
#[test]
fn a_scenario_can_come_through_a_pipe() {
    let file = scratch("piped.json");
    fs::write(&file, QUIET).expect("a scratch file");
    let run = |line: &str| -> CommandOutput {
        let mut bash = std::process::Command::new("bash");
        bash.args(["-c", line]).env("BINARY", env!("CARGO_BIN_EXE_rcsim")).env("FILE", &file);
        bash.output().expect("bash starts").into()
    };
    let ended = run("\"$BINARY\" run -v <(cat \"$FILE\")");
    assert_eq!((ended.code, ended.last_line()), (0, "rcsim run - --seed 1"), "{}", ended.stderr);
    assert!(ended.stdout.contains("quiet (<pipe>)"), "{}", ended.stdout);
    let ended = run("\"$BINARY\" diff <(cat \"$FILE\") --other-seed 2");
    assert!(
        ended.code == 0 && ended.stdout.contains("B  rcsim run - --seed 2\n"),
        "{}{}",
        ended.stdout,
        ended.stderr
    );
    let wrong = run("\"$BINARY\" run <(echo '{ \"name\": 7 }')");
    assert!(wrong.code == 2 && wrong.stderr.contains("<pipe>:1:"), "{}", wrong.stderr);
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn only_one_process_works_on_a_sweep_and_a_killed_one_is_not_waited_for() {
    let out = free_path("locked");
    let mut first =
        crate::binary::command(&["explore", "lessons/hello", "--seeds", "1000000", "--out", path(&out)])
            .stdout(std::process::Stdio::null())
            .stderr(std::process::Stdio::null())
            .spawn()
            .expect("the binary starts");
    let results = || fs::read_to_string(out.join("results.jsonl")).unwrap_or_default();
    while results().lines().count() < 2 {
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    let refused = rcsim(&["explore", "--resume", path(&out)]);
    assert_eq!(refused.code, 2, "{}", refused.stdout);
    assert!(
        refused.stderr.contains(&format!("another rcsim process is working on the sweep in {}", path(&out)))
    );
    assert!(rcsim(&["explore", "lessons/hello", "--out", path(&out)]).stderr.contains("another rcsim"));
    first.kill().expect("it runs");
    first.wait().expect("it ends");
    let done = results().lines().count();
    let resumed = rcsim(&["explore", "--resume", path(&out), "--budget", "1ms"]);
    assert_eq!(resumed.code, 6, "{}", resumed.stderr);
    assert!(results().lines().count() >= done, "nothing is lost");
}
