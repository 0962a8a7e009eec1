//! The commands with `--server`. These tests are ignored, because they need the binaries that `RCSIM_BINARIES` names.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use serde_json::Value;

use crate::binary::{CommandOutput, command, free_path};

const FAILOVER: &str = r#"{
  "name": "a failover",
  "cluster": { "settings": { "cluster-node-timeout": "1s" } },
  "timeline": [{ "at": "1s", "crash": "n1" }],
  "expect": [{ "event": "promoted", "node": "n4", "count": 1 }],
  "until": "6s", "end": "until"
}"#;

/// Only the last entry gets a wrong reply.
const WRONG_REPLY: &str = r#"{
  "name": "a wrong reply",
  "cluster": { "masters": 1, "replicas": 1 },
  "timeline": [
    { "at": "100ms", "pause": "n2", "for": "100ms" },
    { "at": "300ms", "command": { "node": "n1", "argv": ["PING"] } },
    { "at": "500ms", "command": { "node": "n1", "argv": ["ECHO", "no"] }, "reply": "yes" }
  ],
  "until": "1s", "end": "until"
}"#;

/// A folder with the two scenarios, and with the first binary under a name that needs quoting.
struct Workplace(PathBuf);

const SERVER: &str = "./a=b c/server";

impl Workplace {
    fn new(name: &str) -> Workplace {
        let folder = free_path(&format!("binary-{name}"));
        fs::create_dir_all(folder.join("a=b c")).expect("a scratch folder");
        let paths =
            std::env::var_os("RCSIM_BINARIES").expect("set RCSIM_BINARIES to the paths of server binaries");
        let binary = std::env::split_paths(&paths).next().expect("a path");
        std::os::unix::fs::symlink(binary, folder.join(SERVER)).expect("a link");
        fs::write(folder.join("failover.json"), FAILOVER).expect("a scratch file");
        fs::write(folder.join("reply.json"), WRONG_REPLY).expect("a scratch file");
        Workplace(folder)
    }

    /// Creates `./patched`, a copy of the binary in which a text is replaced.
    fn patch<const LENGTH: usize>(&self, old: &[u8; LENGTH], new: &[u8; LENGTH]) {
        let mut bytes = fs::read(self.0.join(SERVER)).expect("the binary is there");
        let places: Vec<usize> = (0..bytes.len()).filter(|at| bytes[*at..].starts_with(old)).collect();
        places.iter().for_each(|at| bytes[*at..][..LENGTH].copy_from_slice(new));
        // A child writes the executable: a file that this process has open would be inherited by other tests' children.
        fs::write(self.0.join("bytes"), bytes).expect("a scratch file");
        let install =
            std::process::Command::new("install").args(["bytes", "patched"]).current_dir(&self.0).status();
        assert!(install.expect("install runs").success());
    }

    /// Runs a command line as a shell would split it.
    fn run(&self, line: &str) -> CommandOutput {
        self.command(line).output().expect("the command starts").into()
    }

    fn command(&self, line: &str) -> std::process::Command {
        let words =
            shell_words::split(&line.replace("SERVER", &format!("'{SERVER}'"))).expect("a command line");
        let mut command = command(&words[1..].iter().map(String::as_str).collect::<Vec<_>>());
        command.current_dir(&self.0);
        command
    }

    fn json(&self, line: &str) -> Value {
        let ended = self.run(&format!("{line} --format json"));
        serde_json::from_str(&ended.stdout).unwrap_or_else(|_| panic!("{line}: {}", ended.stderr))
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    /// Starts a run in its own process group, and returns it with the IDs of its servers when it waits for a debugger.
    fn stopped_run(&self) -> (Child, Vec<u32>) {
        use std::os::unix::process::CommandExt;
        let mut command = self.command("rcsim run failover.json --server SERVER --debug-at 2s --format json");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0);
        let mut child = command.spawn().expect("the command starts");
        let lines = BufReader::new(child.stderr.as_mut().expect("a pipe")).lines().map_while(Result::ok);
        let process_id = |line: String| line.split_once(" gdb ")?.1.rsplit(' ').next()?.parse().ok();
        let servers: Vec<u32> =
            lines.take_while(|line| !line.contains("Enter")).filter_map(process_id).collect();
        assert_eq!(servers.len(), 5, "n1 has crashed");
        assert!(servers.iter().all(|id| is_alive(*id)));
        (child, servers)
    }
}

/// A process that has ended may remain as a zombie, if nothing collects the orphans of this machine.
fn is_alive(process_id: u32) -> bool {
    let status = fs::read_to_string(Path::new("/proc").join(process_id.to_string()).join("status"));
    status.is_ok_and(|status| !status.contains("State:\tZ"))
}

#[test]
#[ignore = "needs server binaries"]
fn binary_run_keeps_logs_that_the_importer_reads_and_prints_a_command_that_repeats_it() {
    let place = Workplace::new("run");
    let ended = place.run("rcsim run failover.json --server SERVER --twice --logs logs --html run.html");
    assert!(ended.code == 0 && ended.stderr.contains("both runs have the fingerprint"), "{ended:?}");
    assert_eq!(ended.last_line(), "rcsim run failover.json --seed 1 --server './a=b c/server' --twice");
    assert!(place.read("logs/n4/nodes.conf").contains("myself,master"));
    let night = place
        .run("rcsim import logs logs/n1.log logs/n2.log logs/n3.log logs/n4.log logs/n5.log logs/n6.log");
    assert!(
        night.code == 0
            && night.stdout.contains("n1 crashed")
            && night.stdout.matches("crashed").count() == 1
            && !night.stdout.contains("mentioned by other nodes"),
        "{night:?}"
    );
    let recorded = &crate::binary::data_in(&place.read("run.html"))["start"]["recorded"];
    assert!(recorded["live"].is_null() && recorded["again"] == ended.last_line(), "{recorded}");
    let again = place.run("rcsim run failover.json --server SERVER --logs logs");
    assert!(again.code == 2 && again.stderr.contains("is not empty"), "{again:?}");
}

#[test]
#[ignore = "needs server binaries"]
fn binary_on_one_node_answers_redis_cli_and_a_wrong_node_is_refused() {
    let place = Workplace::new("cli");
    let info = |node| {
        place.run(&format!("rcsim cli reply.json --server n1=SERVER --at 50ms -- -h {node} INFO server"))
    };
    assert!(info("n1").stdout.contains("gcc_version") && !info("n2").stdout.contains("gcc_version"));
    assert!(
        place
            .run("rcsim run reply.json -v --server n1=SERVER")
            .stdout
            .contains("; the model on 1 of 2 nodes\n")
    );
    for (options, expected) in [
        ("--server n9=SERVER", "n9 is neither a node of the scenario (n1, n2) nor a version"),
        ("--server SERVER --server SERVER", "two binaries for all nodes"),
        ("--server SERVER --without data-age", "only the model can do"),
    ] {
        let ended = place.run(&format!("rcsim run reply.json {options}"));
        assert!(ended.code == 2 && ended.stderr.contains(expected), "{ended:?}");
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_sweep_is_stored_without_a_path_and_its_finding_shrinks_to_one_entry() {
    let place = Workplace::new("sweep");
    let sweep = place.json("rcsim explore reply.json --server SERVER --seeds 2 --shard 1/2 --out part");
    let finding = &sweep["findings"][0];
    assert_eq!(finding["command"], "rcsim run reply.json --server './a=b c/server' --seed 1");
    assert!(!place.read("part/sweep.json").contains("a=b"));
    assert_eq!(place.run("rcsim merge part --out whole").code, 1);
    let whole = place.json("rcsim explore --resume whole --server SERVER --jobs 2");
    assert_eq!((&whole["done"], &whole["findings"][0]["seeds"]), (&2.into(), &2.into()));
    assert_eq!(place.run("rcsim explore --resume whole --server n1=SERVER").code, 2);

    let shrunk =
        place.run("rcsim shrink whole/failures/seed-2.json --server SERVER --runs 8 --out small.json");
    let small: Value = serde_json::from_str(&place.read("small.json")).expect("a scenario");
    assert_eq!(small["timeline"].as_array().map(Vec::len), Some(1), "{shrunk:?}");
    assert_eq!(place.run(shrunk.last_line()).code, 1);
    assert!(shrunk.last_line().ends_with("--server './a=b c/server'"), "{shrunk:?}");
}

#[test]
#[ignore = "needs server binaries"]
fn binary_that_cannot_start_ends_a_sweep_with_the_seed_and_leaves_its_log() {
    let place = Workplace::new("error");
    // The scenario renames a command that only the other family has.
    let is_valkey = place.run("rcsim run reply.json --server SERVER").stdout.contains("Valkey");
    let (version, name) = if is_valkey { ("redis-8", "xdelex") } else { ("valkey-9.1", "commandlog") };
    let broken = format!(
        "reply.json --server SERVER --set cluster.version={version} --set 'cluster.settings.rename-command={name} x'"
    );
    let ended = place.run(&format!("rcsim explore {broken} --seed 7"));
    assert!(ended.code == 2 && ended.stderr.contains("the run with seed 7 ended in an error"), "{ended:?}");
    let (_, again) = ended.stderr.split_once("to repeat it: ").expect("a command");
    assert_eq!(place.run(&format!("{} --logs logs", again.trim())).code, 2);
    assert!(place.read("logs/n1.log").contains("FATAL CONFIG FILE ERROR"));
}

#[test]
#[ignore = "needs server binaries"]
fn binary_is_compared_with_the_model_and_results_of_other_servers_are_refused() {
    let place = Workplace::new("compare");
    let compared = place.json("rcsim compare failover.json --vary server=model,SERVER --seeds 1 --out runs");
    let [model, binary] = [0, 1].map(|index| &compared["variants"][index]);
    assert!(model["binaries"].is_null() && binary["binaries"][0]["sha256"].is_string(), "{compared}");
    assert!(binary["promoted_ms"]["median"].is_number() && binary["promoted_ms"] != model["promoted_ms"]);
    assert_eq!(place.json("rcsim merge runs --out merged"), compared);
    let swapped = place.run("rcsim compare failover.json --vary server=SERVER,model --seeds 1 --out runs");
    assert!(swapped.code == 2 && swapped.stderr.contains("made with other servers"), "{swapped:?}");
    let difference = place.run("rcsim diff reply.json --other-server SERVER");
    assert!(difference.stdout.contains("--seed 1 --server './a=b c/server'"), "{difference:?}");
    let misnamed = place.run("rcsim compare failover.json --server SERVER --vary server.n1=model");
    assert!(misnamed.code == 2 && misnamed.stderr.contains("cannot override --server"), "{misnamed:?}");
}

#[test]
#[ignore = "needs server binaries"]
fn binary_shows_a_bug_that_no_release_has_fixed_and_not_one_that_all_have() {
    let place = Workplace::new("bugs");
    let answer = |id| place.json(&format!("rcsim bugs {id} --server SERVER --seeds 1"))["bugs"][0].clone();
    assert_eq!(answer("SL-08")["answer"], "seen");
    assert_eq!(answer("EL-01")["answer"], "not-seen");
}

#[test]
#[ignore = "needs server binaries"]
fn binary_run_that_waits_for_a_debugger_is_the_same_run() {
    let place = Workplace::new("debugger");
    let (mut child, _) = place.stopped_run();
    child.stdin.as_mut().expect("a pipe").write_all(b"\n").expect("the command waits");
    let stopped: Value =
        serde_json::from_slice(&child.wait_with_output().expect("it ends").stdout).expect("JSON");
    assert_eq!(stopped["fingerprint"], place.json("rcsim run failover.json --server SERVER")["fingerprint"]);
}

#[test]
#[ignore = "needs server binaries"]
fn binary_processes_end_with_the_command_after_ctrl_c_and_after_kill_9() {
    let place = Workplace::new("signals");
    for is_ctrl_c in [true, false] {
        let (mut child, servers) = place.stopped_run();
        let process = Pid::from_child(&child);
        let _open_input = child.stdin.take();
        let sent = if is_ctrl_c {
            kill_process_group(process, Signal::INT)
        } else {
            kill_process(process, Signal::KILL)
        };
        sent.expect("the command runs");
        assert_eq!(child.wait().expect("it ends").code(), is_ctrl_c.then_some(130));
        let are_gone = (0..6_000).any(|_| {
            std::thread::sleep(Duration::from_millis(10));
            !servers.iter().any(|id| is_alive(*id))
        });
        assert!(are_gone, "{servers:?}");
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_seed_has_random_commands_and_is_one_run_for_plan_run_and_explore() {
    let place = Workplace::new("commands");
    let plan =
        |seed: &u64| place.run(&format!("rcsim plan library/nemesis --seed {seed} --server SERVER")).stdout;
    let seed = (1..30)
        .find(|seed| plan(seed).contains("session:random-a"))
        .expect("many seeds have random commands");
    fs::write(place.0.join("plan.json"), plan(&seed)).expect("a scratch file");
    place.run(&format!("rcsim explore --seed {seed} --seeds 1 --server SERVER --out sweep"));
    for scenario in ["library/nemesis", "plan.json"] {
        let run = place.json(&format!("rcsim run {scenario} --seed {seed} --server SERVER"));
        let fingerprint = run["fingerprint"].as_str().expect("a text");
        assert!(place.read("sweep/results.jsonl").contains(fingerprint), "{scenario}");
    }
}

/// The "patch" is the binary with another word for an unknown command, which the scenario expects.
#[test]
#[ignore = "needs server binaries"]
fn binary_gate_passes_an_unchanged_build_and_confirms_and_shrinks_what_a_patch_adds() {
    let place = Workplace::new("gate");
    place.patch(b"unknown command '", b"unheard command '");
    let scenario = WRONG_REPLY
        .replace(r#"["ECHO", "no"] }, "reply": "yes""#, r#"["NO"] }, "reply": { "error": "ERR unknown" }"#);
    fs::write(place.0.join("word.json"), scenario).expect("a scratch file");

    let same = place.run("rcsim explore reply.json --server SERVER --baseline SERVER --seeds 1");
    assert!(same.code == 5 && same.stdout.contains("both builds did not pass 1 seed"), "{same:?}");
    let gate = "--server ./patched --baseline SERVER --shrink-runs 6";
    let ended = place.run(&format!("rcsim explore word.json {gate} --seeds 1 --out found"));
    assert!(
        ended.code == 1 && ended.stdout.contains("11 of 11 runs with the patch, 0 with the base"),
        "{ended:?}"
    );
    assert_eq!(ended.last_line(), "rcsim run found/changes/regression-1.json --server ./patched");
    assert!(!place.read("found/changes/regression-1.json").contains("PING"));
    assert_eq!(place.run("rcsim run found/changes/regression-1.json --server SERVER").code, 0);
    assert_eq!(place.run(&format!("rcsim explore --resume found {gate}")).stdout, ended.stdout);
    let without_base = place.run("rcsim explore --resume found --server ./patched");
    assert!(
        without_base.code == 2 && without_base.stderr.contains("--baseline PATH-OF-"),
        "{without_base:?}"
    );
    assert_eq!(place.json("rcsim merge found --out whole")["gate"]["regressions"][0]["kind"], "expectation");
}

/// The "patch" splits the reply to PING in two.
#[test]
#[ignore = "needs server binaries"]
fn binary_gate_fails_on_a_reply_without_a_command_but_not_on_published_messages() {
    let place = Workplace::new("surplus");
    place.patch(b"+PONG\r\n", b"+\r\n+A\r\n");
    let scenario = r#"{ "name": "x", "cluster": { "masters": 1, "replicas": 0 }, "until": "1s", "end": "until", "timeline": [
        { "at": "100ms", "command": { "node": "n1", "argv": ["session:a", "SUBSCRIBE c"] } },
        { "at": "500ms", "command": { "node": "n1", "argv": ["session:b", "PUBLISH c m", "PING"] } }] }"#;
    fs::write(place.0.join("ping.json"), scenario).expect("a scratch file");
    let ended =
        place.run("rcsim explore ping.json --server ./patched --baseline SERVER --seeds 1 --shrink-runs 0");
    let expected = "replies without a command: 1 with the patch, 0 with the base";
    let text = Vec::from_iter(ended.stdout.split_whitespace()).join(" ");
    assert!(ended.code == 1 && text.contains(expected), "{ended:?}");
}

#[test]
#[ignore = "needs server binaries"]
fn binary_gate_draws_no_setting_that_only_one_build_knows() {
    let place = Workplace::new("new-setting");
    place.patch(b"lazyfree-lazy-user-flush", b"lazyfree-lazy-user-blush");
    let has_it = |seed, builds| {
        let plan = place.run(&format!("rcsim plan library/nemesis --seed {seed} --server {builds}"));
        let plan: Value = serde_json::from_str(&plan.stdout).expect("a plan is JSON");
        plan["cluster"]["settings"].get("lazyfree-lazy-user-flush").is_some()
    };
    let seed = (1..50).find(|seed| has_it(*seed, "SERVER")).expect("some plan has the setting");
    assert!(!has_it(seed, "./patched --baseline SERVER") && !has_it(seed, "SERVER --baseline ./patched"));
    let ended = place.run(&format!(
        "rcsim explore --server SERVER --baseline ./patched --seed {seed} --seeds 1 --shrink-runs 0"
    ));
    // Both builds start, and there is no regression. Whether the new name changes the run depends on the binary.
    assert!(ended.code == 0 || ended.stdout.contains("verdict: not exercised"), "{ended:?}");
}

/// The "patch" rewords an error, which no event and no fingerprint shows.
#[test]
#[ignore = "needs server binaries"]
fn binary_gate_and_diff_show_a_changed_reply_which_fails_only_a_refactoring() {
    let place = Workplace::new("changed-reply");
    place.patch(b"unknown command '", b"unheard command '");
    let scenario = r#"{ "name": "x", "cluster": { "masters": 1, "replicas": 0 }, "until": "1s", "end": "until", "timeline": [
        { "at": "100ms", "command": { "node": "n1", "argv": ["PING"] } },
        { "at": "200ms", "command": { "node": "n1", "argv": ["NO"] }, "must-fire": false }] }"#;
    fs::write(place.0.join("no.json"), scenario).expect("a scratch file");
    let diff = place.json("rcsim diff no.json --server ./patched --other-server SERVER");
    assert!(diff["same"] == false && diff["differences"][0]["subject"] == "reply to NO", "{diff}");
    let gate = "rcsim explore no.json --server ./patched --baseline SERVER --seeds 1 --shrink-runs 4";
    assert_eq!(place.run(&format!("{gate} --require-same --out found")).code, 1);
    assert!(!place.read("found/changes/difference-1.json").contains("PING"));
    assert!(place.read("found/summary.md").contains("n1 replies to NO: -ERR unheard"));
    let merged = place.json("rcsim merge found --out whole");
    assert!(
        merged["exit"] == 1 && merged["gate"]["differences"][0]["kind"] == "changed reply to NO",
        "{merged}"
    );
    let ended = place.run(gate);
    assert!(ended.code == 0 && ended.stdout.starts_with("what this patch changes"), "{ended:?}");
    let junit = place.run(&format!("{gate} --format junit")).stdout;
    assert!(
        junit.contains(r#"name="changed reply: NO""#) && !junit.contains(r#"name="changed reply to"#),
        "{junit}"
    );
}
