//! Tests of users' own code inside the simulation, through the public API alone.

#![allow(unexpected_cfgs, reason = "users set `tokio_unstable`")]

mod clients;
#[path = "../../../../tests/compatibility/0.7/tokio/mod.rs"]
mod compatibility_0_7;
mod guide;
mod hosts;
mod isolation;
mod programs;
mod properties;
mod random_faults;
mod repetition;
mod search;

use std::process::Command;

use rcsim_tokio::prelude::*;

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// One case that lasts no longer than its hosts.
fn calm() -> Test {
    Test::from_scenario(
        rcsim::parse(r#"{ "name": "calm", "seed": 1, "until": "10ms" }"#).expect("it is valid"),
    )
}

fn quick_failovers() -> Test {
    Test::new(Simulation::builder().setting("cluster-node-timeout", "1s"))
}

#[track_caller]
fn assert_fails(result: rcsim_tokio::Result, parts: &[&str]) {
    let text = result.expect_err("the test must fail").to_string();
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?} are not all in:\n{text}");
}

/// A test plays the user's test in a process with this variable.
const ROLE: &str = "RCSIM_TEST_ROLE";

fn role() -> Option<String> {
    std::env::var(ROLE).ok()
}

/// Runs the calling test in another process. Returns whether it passed, and its output.
fn run_self(role: &str) -> (bool, String) {
    let mut command = Command::new(std::env::current_exe().expect("this is a test"));
    command.args(["--include-ignored", "--nocapture", "--exact"]).args(std::thread::current().name());
    run(&mut command, role)
}

/// The user's shell with a printed command.
fn pasted(line: &str) -> Command {
    let mut shell = Command::new(if cfg!(windows) { "pwsh" } else { "sh" });
    match cfg!(windows) {
        true => shell.args(["-NoProfile", "-Command", &format!("{line}; exit $LASTEXITCODE")]),
        false => shell.args(["-c", line]),
    };
    shell
}

fn run(command: &mut Command, role: &str) -> (bool, String) {
    let output = command.env(ROLE, role).output().expect("it starts");
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// Checks that the calling test fails in this role, and that its printed command fails with the same run.
fn failure_and_its_repetition(role: &str) -> String {
    let last = |text: &str, start: &str| match text.lines().rfind(|line| line.starts_with(start)) {
        Some(line) => line.to_owned(),
        None => panic!("no line starts with {start:?} in:\n{text}"),
    };
    let (passed, first) = run_self(role);
    assert!(!passed && !first.contains("rcsim run "), "{first}");
    let start = if cfg!(windows) { "try { $env:RCSIM_CASE=" } else { "RCSIM_CASE=" };
    let (passed, second) = run(&mut pasted(&last(&first, start)), role);
    assert!(!passed && !second.contains("was shrunk"), "{second}");
    assert_eq!(last(&first, "fingerprint "), last(&second, "fingerprint "));
    first
}
