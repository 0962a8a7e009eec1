//! The errors of `--server` that need no server binary.

use std::fs;

use crate::binary::{command, empty_folder, rcsim};

fn assert_refused(arguments: &[&str], expected: &str) {
    let ended = rcsim(arguments);
    assert_eq!((ended.code, ended.stdout.as_str()), (2, ""), "{arguments:?}: {}", ended.stderr);
    assert!(ended.stderr.contains(expected), "{arguments:?}: {}", ended.stderr);
}

#[test]
fn every_command_that_takes_a_binary_names_the_missing_one() {
    let missing = "there is no server no-such-server in PATH";
    for name in ["run", "explore", "shrink", "explain"] {
        assert_refused(&[name, "lessons/hello", "--server", "no-such-server"], missing);
    }
    assert_refused(&["cli", "lessons/hello", "--server", "n1=no-such-server", "--", "PING"], missing);
    assert_refused(&["compare", "lessons/hello", "--vary", "server=model,no-such-server"], missing);
    assert_refused(&["bugs", "--server", "no-such-server"], missing);
    assert_refused(&["bench", "--server", "no-such-server"], missing);
}

#[test]
fn a_wrong_value_gets_the_next_step() {
    let run = |value| ["run", "lessons/hello", "--server", value];
    assert_refused(&run("README.md"), "write ./README.md");
    assert_refused(&run("valkey-9.1"), "write --set cluster.version=valkey-9.1");
    assert_refused(&run("n1="), "allowed are PATH, NODE=PATH and VERSION=PATH");
    assert_refused(&run("./no/such server"), "./no/such server");
    assert_refused(&["run", "lessons/hello", "--logs", "logs"], "--server");
    assert_refused(&["run", "lessons/hello", "--debug-at", "1s"], "--server");
    assert_refused(&["explore", "--patch", "Cargo.toml"], "no --server has coverage counters");
}

#[test]
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"), target_env = "gnu"))]
fn a_low_limit_on_file_sizes_gets_the_next_step() {
    // Any program will do, because it is never started.
    let script = r#"ulimit -f 10000 && exec "$0" run lessons/hello --server /bin/sh"#;
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", script, env!("CARGO_BIN_EXE_rcsim")]).env("COLUMNS", "10000");
    let ended = shell.output().expect("the shell starts");
    assert_eq!(ended.status.code(), Some(2), "{ended:?}");
    assert!(String::from_utf8_lossy(&ended.stderr).contains("raise `ulimit -f` to at least "), "{ended:?}");
}

#[test]
fn commands_that_need_the_model_take_no_binary() {
    for name in ["ablate", "lab", "serve", "learn", "doctor"] {
        assert_refused(&[name, "--server", "redis-server"], "unexpected argument '--server'");
    }
    let exhaustive = ["explore", "lessons/hello", "--exhaustive", "--server", "redis-server"];
    assert_refused(&exhaustive, "--exhaustive cannot run server binaries");
}

#[test]
fn a_scenario_cannot_name_a_binary() {
    for path in ["server", "cluster.server", "cluster.version"] {
        assert_refused(&["run", "lessons/hello", "--set", &format!("{path}=./redis-server")], "error");
    }
}

#[test]
#[ignore = "slow"]
fn a_sweep_of_binaries_is_not_resumed_or_merged_with_the_model() {
    let folder = empty_folder("sweep-of-a-binary");
    let run = |arguments: &[&str]| -> crate::binary::CommandOutput {
        command(arguments).current_dir(&folder).output().expect("the command starts").into()
    };
    for (shard, out) in [("1/2", "binary"), ("2/2", "model")] {
        run(&["explore", "lessons/hello", "--seeds", "2", "--shard", shard, "--out", out]);
    }
    let path = folder.join("binary/sweep.json");
    let mut sweep: serde_json::Value =
        serde_json::from_slice(&fs::read(&path).expect("a file")).expect("JSON");
    sweep["binaries"] =
        serde_json::json!([{ "nodes": "n1", "product": "Valkey", "release": "9.1.0", "sha256": "ab" }]);
    fs::write(&path, sweep.to_string()).expect("a scratch file");

    let resumed = run(&["explore", "--resume", "binary"]);
    assert_eq!(resumed.code, 2);
    let expected = "made with Valkey 9.1.0 (sha256 ab) for n1, and this command has the model; give --server n1=PATH-OF-";
    assert!(resumed.stderr.contains(expected), "{}", resumed.stderr);
    let mixed = run(&["merge", "binary", "model", "--out", "mixed"]);
    assert!(
        mixed.code == 2 && mixed.stderr.contains("different servers cannot be merged"),
        "{}",
        mixed.stderr
    );
    let merged = run(&["merge", "binary", "--out", "whole"]);
    assert_eq!(merged.last_line(), "rcsim explore --resume whole --server n1=PATH-OF-Valkey-9.1.0");
}
