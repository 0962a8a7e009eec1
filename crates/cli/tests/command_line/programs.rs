//! `-- PROGRAM`, `--allow-exec` and `--env`. The programs need `python3` and `cc`.

mod projects;

use std::path::PathBuf;

use crate::binary::{CommandOutput, bash, empty_folder, object};

const COUNTER: &str = "./python -S counter.py";

/// A folder with `counter.py`, and with `my.json`, which has this timeline.
fn workplace(name: &str, timeline: &str) -> PathBuf {
    let folder = empty_folder(name);
    let cluster = r#"{ "settings": { "cluster-node-timeout": "1s" } }"#;
    let scenario =
        format!(r#"{{ "name": "x", "cluster": {cluster}, "timeline": [{timeline}], "until": "5s" }}"#);
    std::fs::write(folder.join("my.json"), scenario).unwrap();
    std::fs::write(folder.join("counter.py"), include_str!("../../../../tests/data/counter.py")).unwrap();
    // `python3` may be the script of a version manager.
    bash(&folder, r#"ln -s "$(python3 -c 'import sys; print(sys.executable)')" python"#, 0);
    folder
}

#[track_caller]
fn assert_says(ended: &CommandOutput, parts: &[&str]) {
    let text = format!("{}{}", ended.stdout, ended.stderr);
    parts.iter().for_each(|part| assert!(text.contains(part), "no {part:?} in\n{text}"));
}

#[test]
#[ignore = "slow"]
fn a_file_runs_no_program_without_the_flag() {
    let folder = workplace("exec-refused", r#"{ "at": "0s", "exec": ["true"], "as": "other" }"#);
    for command in ["run", "explore", "shrink", "explain", "compare --vary until=1s,2s", "serve", "lab"] {
        assert_says(&bash(&folder, &format!("rcsim {command} my.json"), 2), &["--allow-exec"]);
    }
    assert_says(&bash(&folder, "rcsim run my.json -- true", 2), &["--allow-exec"]);
    bash(&folder, "rcsim check my.json; rcsim plan my.json; rcsim run my.json --allow-exec", 0);
    let folder = workplace("exec-variables", r#"{ "at": "0s", "exec": ["true"], "env": { "MODE": "x" } }"#);
    assert_says(&bash(&folder, "rcsim run my.json -- true", 2), &["--allow-exec"]);
}

#[test]
#[ignore = "slow"]
fn a_failure_is_repeated_explained_and_shrunk_and_a_retry_repairs_it() {
    let timeline = r#"{ "at": "500ms", "pause": "n5", "for": "100ms" }, { "at": "1s", "crash": "n1" }"#;
    let folder = workplace("exec-fails", timeline);
    let failed = bash(&folder, &format!("rcsim run my.json -- {COUNTER} gives-up --seed 9"), 1);
    assert_says(&failed, &["app failed at", "ConnectionRefusedError", "both runs have the fingerprint"]);
    assert_eq!(bash(&folder, failed.last_line(), 1).stderr, failed.stderr);
    let explained = bash(&folder, &format!("rcsim explain my.json -- {COUNTER} gives-up"), 0);
    assert_says(&explained, &["app got \"connection refused\" on n1", "killed"]);
    let shrunk = bash(&folder, &format!("rcsim shrink my.json -o small.json -- {COUNTER} gives-up"), 0);
    assert_says(&shrunk, &["size after:  2 timeline entries, 0 clients, 6 nodes"]);
    bash(&folder, shrunk.last_line(), 1);
    assert_says(&bash(&folder, &format!("rcsim run small.json -- {COUNTER} retries"), 0), &["counted 20\n"]);
    let compare =
        format!("rcsim compare my.json --seeds 1 --vary timeline.app.exec.3=gives-up,retries -- {COUNTER} x");
    assert_says(&bash(&folder, &compare, 0), &["gives-up misses \"app exits with 0\" in 1 of 1"]);
}

#[test]
#[ignore = "slow"]
fn a_program_that_never_ends_hangs_and_one_that_is_cut_short_is_not_judged() {
    let timeline = r#"{ "at": "900ms", "pause": "n1", "for": "2s" }, { "at": "2s", "power-off": "n1" }"#;
    let folder = workplace("exec-hangs", timeline);
    let run =
        |options: &str, code| bash(&folder, &format!("rcsim run my.json {options} -- {COUNTER} waits"), code);
    assert_says(&run("", 1), &["a program hangs", "it waits for the reply to INCR from n1"]);
    assert_says(&run("--until 4s", 6), &["while it waited for the reply to INCR"]);
    assert_says(&run("--set timeline.app.background=true", 0), &["app, for the reply to INCR from n1"]);
    bash(&folder, "rcsim run my.json --set 'timeline=[]' -- sleep 20", 0);
}

#[test]
#[ignore = "slow"]
fn a_program_that_meets_no_fault_or_stays_dead_has_not_passed() {
    let folder = workplace("exec-untested", r#"{ "at": "1s", "crash": "n5" }"#);
    let run = |options: &str, code| {
        bash(&folder, &format!("rcsim run my.json {options} -- {COUNTER} gives-up"), code)
    };
    assert_says(&run("", 5), &["inconclusive (exit code 5): app met no fault"]);
    assert_says(&run("--set timeline.0.crash=app", 5), &["a fault killed it, and no program ran to its end"]);
    run("--set timeline.0.crash=app --set timeline.0.for=1s", 0);
    let swept = bash(&folder, "rcsim explore --seeds 2 -- sleep 1", 5);
    assert_eq!(swept.row("untested"), "the application met no fault in 2 runs (first seed: 1)");
}

#[test]
#[ignore = "slow"]
fn expectations_count_the_lost_writes_of_a_program_but_not_its_reads() {
    let folder =
        workplace("exec-expects", r#"{ "at": "500ms", "partition": [["n1", "app"], ["*"]], "for": "3s" }"#);
    let expecting_no = |key: &str, code| {
        bash(
            &folder,
            &format!(r#"rcsim run my.json --set 'expect=[{{"{key}":0}}]' -- {COUNTER} retries"#),
            code,
        )
    };
    assert_says(&expecting_no("lost-acknowledged-writes", 1), &["the write of app to the key b (INCR)"]);
    assert_says(&expecting_no("stale-reads", 5), &["it needs a simulated client"]);
}

#[test]
#[ignore = "slow"]
fn a_sweep_needs_no_scenario_and_stores_no_value_of_a_variable() {
    let folder = workplace("exec-sweep", "");
    let run = |command: &str, code| bash(&folder, &format!("export TOKEN=hush-hush; {command}"), code);
    let swept = run(&format!("rcsim explore --seeds 4 --out found --env TOKEN -- {COUNTER} gives-up"), 1);
    assert_says(&run(swept.last_line(), 1), &["app failed at"]);
    assert_eq!(run("grep -rq TOKEN found; grep -rl hush-hush found || true", 0).stdout, "");
    assert_says(&run("rcsim explore --resume found", 2), &["--allow-exec"]);
    run("rcsim explore --resume found --allow-exec", 1);
    run(&format!("rcsim explore --seeds 4 -- {COUNTER} retries"), 0);
    assert_says(&run("rcsim explore -- printenv TOKEN", 1), &["fails even without faults", "all 1 done"]);
    run("rcsim run my.json --env TOKEN -- printenv TOKEN", 0);
}

#[test]
#[cfg(target_arch = "x86_64")]
#[ignore = "slow"]
fn a_failure_that_does_not_repeat_is_reported_as_such() {
    let folder = workplace("exec-differs", "");
    let source = r#"int main() { unsigned long n; asm volatile("rdrand %0" : "=r"(n)); __builtin_printf("%lu", n); return 1; }"#;
    bash(&folder, &format!("echo '{source}' | cc -x c -o dice -"), 0);
    assert_says(&bash(&folder, "rcsim run my.json -- ./dice", 4), &["RDRAND"]);
    assert_says(&bash(&folder, "rcsim shrink my.json -- ./dice", 2), &["cannot be shrunk"]);
    bash(&folder, "rcsim explore my.json --seeds 1 -- ./dice", 4);
}

#[test]
#[ignore = "needs server binaries"]
fn a_program_runs_on_server_binaries_where_its_losses_are_not_judged() {
    let folder = workplace("exec-binaries", r#"{ "at": "1s", "crash": "n1" }"#);
    let command =
        format!(r#"rcsim run my.json --format json --server "${{RCSIM_BINARIES%%:*}}" -- {COUNTER}"#);
    bash(&folder, &format!("{command} gives-up"), 1);
    let run = object(&bash(&folder, &format!("{command} retries"), 0));
    assert!(run["applications"][0]["met_fault"] == true && run["answer"]["lost_writes"].is_null(), "{run}");
}

/// A folder with `app.py`, which imports a compiled module and looks for a file.
fn project(name: &str) -> PathBuf {
    let folder = workplace(name, r#"{ "at": "100ms", "pause": "app", "for": "10ms" }"#);
    let script = r#"mkdir a; mv my.json python a; cd a; echo 'a = 1' > helper.py; ./python -m py_compile helper.py
        echo 'import helper, os, time; time.sleep(0.2); assert not os.path.exists("broken")' > app.py"#;
    bash(&folder, script, 0);
    folder.join("a")
}

const SWEEP: &str = "rcsim explore my.json --seeds 2 --resume-if-same";
const COMPARE: &str = "rcsim compare my.json --seeds 2 --vary hz=5,10";
const APP: &str = "-- ./python -S app.py";

#[test]
#[ignore = "slow"]
fn stored_results_are_not_resumed_with_a_changed_program() {
    for (name, command) in [("exec-resumes-sweep", SWEEP), ("exec-resumes-table", COMPARE)] {
        let folder = project(name);
        bash(&folder, &format!("{command} --out stored {APP}"), 0);
        let after = |change: &str, code| {
            let copy = "rm -rf ../b; cp -a . ../b; cd ../b";
            bash(&folder, &format!("{copy}; {change}; {command} --out stored {APP}"), code)
        };
        assert!(!after("touch app.py notes.txt; rm -r __pycache__", 0).stderr.contains("warning"));
        for (change, why) in [
            ("echo 1/0 >> app.py", "the file app.py differs"),
            ("echo 1/0 >> helper.py", "the file helper.py differs"),
            ("touch broken", "the file broken differs"),
            ("touch stat.py", "a source file was added to ./"),
            ("ln -sf /bin/false python", "python"),
            ("export PYTHONPATH=other", "the variable PYTHONPATH differs"),
        ] {
            assert_says(&after(change, 2), &["another program", why]);
        }
    }
}

#[test]
#[ignore = "slow"]
fn only_parts_of_one_program_are_merged_and_old_ones_get_a_warning() {
    for (name, command, forget) in [
        ("exec-merges-sweep", SWEEP, "rm one/program-files.json"),
        ("exec-merges-table", COMPARE, r#"sed -i 's/,"program":{"complete.*/}/' one"#),
    ] {
        let folder = project(name);
        let run = |script: &str, code| bash(&folder, script, code);
        run(&format!("cp -a . ../b; {command} --shard 1/2 --out one {APP}"), 0);
        let second = format!("cd ../b; rm -rf two; {command} --shard 2/2 --out two {APP}");
        run(&second, 0);
        assert!(!run("rcsim merge one ../b/two --out whole", 0).stderr.contains("warning"));
        run(&format!("echo b=2 | tee -a helper.py ../b/helper.py; {second}"), 0);
        assert_says(&run("rcsim merge one ../b/two --out mixed", 2), &["helper.py differs"]);
        assert_says(&run(&format!("{command} --out whole {APP}"), 2), &["helper.py differs"]);
        let unchecked = ["could not check whether the program has changed"];
        assert_says(&run(&format!("{forget}; rcsim merge one ../b/two --out mixed"), 0), &unchecked);
        assert_says(&run(&format!("{command} --out mixed {APP}"), 0), &unchecked);
    }
}

#[test]
#[ignore = "slow"]
fn no_trace_has_the_value_of_a_variable() {
    let script = r#"TOKEN=made-up-word rcsim run my.json --env TOKEN --trace=x.{pcap,pcapng,pftrace,ndjson} -- ./python -S -c '
import os, socket
s, token = socket.create_connection((b"n1", 6379)), os.environb[b"TOKEN"]
s.sendall(b"AUTH %s\r\nSET {b}%s 1\r\nNOTHING %s\r\n" % (token, token, token))
print(s.recv(999))' > report
        grep -l made-up-word x.* || grep -lF '{b}************' x.pcap*"#;
    assert_eq!(bash(&workplace("exec-secret", ""), script, 0).stdout, "x.pcap\nx.pcapng\n");
}

/// Runs a command that must pass, with Python code in which `ask` sends a request to a node.
fn passing(folder: &std::path::Path, command: &str, code: &str) -> CommandOutput {
    let head = r#"import os, socket, time, _thread
def ask(node, request):
    s = socket.create_connection((b"n%d" % node, 6379))
    s.sendall(request.encode() + b"\r\n"); s.recv(99)
    return s
ask(1, "PING"); time.sleep(0.5)"#;
    std::fs::write(folder.join("app.py"), format!("{head}\n{code}\n")).unwrap();
    let changes = r#"--set timeline.app.background=true --set 'accept=["lost-data"]'"#;
    bash(folder, &format!("rcsim {command} my.json {changes} {APP}"), 0)
}

const BRIEF_FAULTS: &str =
    r#"{ "at": "300ms", "pause": "app", "for": "1ms" }, { "at": "1s", "power-off": "n1", "for": "1s" }"#;

#[test]
#[ignore = "slow"]
fn a_pass_says_what_went_wrong_beside_it() {
    let folder = workplace("exec-warnings", BRIEF_FAULTS);
    for (code, kind, text) in [
        ("os.fork() or os.abort(); os.wait()", "child-failed", "exit status 134 (SIGABRT)"),
        ("os.fork() or 1 / 0; time.sleep(1)", "child-failed", "a child process of app failed"),
        ("ask(1, 'BLPOP b 0')", "stuck", "waiting for the reply to BLPOP from n1"),
        ("ask(1, 'SUBSCRIBE c').recv(9)", "stuck", "waiting for a Pub/Sub message from n1"),
        ("l = _thread.allocate_lock(); l.acquire(); l.acquire()", "stuck", "waiting for a lock"),
        ("for key in 'aab': ask(1, 'INCR ' + key)", "only-redirected", "2 requests of app got only"),
    ] {
        let run = object(&passing(&folder, "run --format json", code));
        assert_eq!(run["warnings"][0]["kind"], kind, "{code}");
        assert!(run["verdict_text"].to_string().contains(text), "{}", run["verdict_text"]);
    }
    let after = |command| passing(&folder, command, "ask(1, 'INCR a')");
    assert_says(&after("run -q"), &["warning:", "1 of 2 not served"]);
    assert_says(&after("run --format github"), &["::warning", "got only redirections"]);
    assert_says(&after("explore --seeds 2 --out found"), &["warning:"]);
    let stored = object(&bash(&folder, "rcsim merge found --out whole --format json", 0));
    assert_eq!(stored["warnings"]["only-redirected"]["seeds"], 2);
}

#[test]
#[ignore = "slow"]
fn a_healthy_program_gets_no_warning() {
    let folder = workplace("exec-no-warnings", BRIEF_FAULTS);
    for code in [
        "os.kill(os.fork() or time.sleep(9), 15); os.wait()",
        "os.fork() or os.execv('/bin/uname', ['uname']); os.wait()",
        "ask(1, 'INCR a'); ask(3, 'INCR a')",
        "ask(1, 'BLPOP a 0'); ask(3, 'BLPOP a 0')",
        "ask(2, 'SUBSCRIBE c').recv(9)",
    ] {
        let run = object(&passing(&folder, "run --format json", code));
        assert!(run["warnings"].is_null(), "{code}: {}", run["warnings"]);
    }
}
