//! Subprocesses, gaps, and a seed in other surroundings. The programs need `python3` and `cc`.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::binary::{bash, empty_folder, object};

/// Sends a request to n1 from bash.
const PING: &str = "exec 3<>/dev/tcp/n1/6379; echo PING >&3; read -r reply <&3";

/// A folder with `my.json`, and with `app`, which is compiled from C.
fn workplace(name: &str, timeline: &str, source: &str) -> PathBuf {
    let folder = empty_folder(name);
    fs::write(
        folder.join("my.json"),
        format!(r#"{{ "name": "x", "timeline": [{timeline}], "until": "2s" }}"#),
    )
    .unwrap();
    if !source.is_empty() {
        fs::write(folder.join("app.c"), source).unwrap();
        bash(&folder, "cc -w -pthread app.c -o app -lrt", 0);
    }
    folder
}

#[track_caller]
fn run_script(folder: &Path, script: &str, code: i32) -> Value {
    fs::write(folder.join("test.sh"), format!("#!/bin/bash\n{script}\n")).unwrap();
    object(&bash(folder, "rcsim run my.json --format json -- ./test.sh", code))
}

fn output(run: &Value) -> &str {
    run["programs"][0]["output"].as_str().unwrap()
}

#[test]
#[ignore = "slow"]
fn subprocesses_signals_and_timers_act_as_on_linux() {
    let folder =
        workplace("children-probe", "", include_str!("../../../../tests/data/kernel/subprocesses.c"));
    let run = object(&bash(&folder, "rcsim run my.json --format json -- ./app .", 0));
    assert!(!folder.join("output").exists());
    assert_eq!(run["applications"][0]["gaps"], json!([]));
    assert_eq!(output(&run), bash(&folder, "./app .", 0).stdout);
    assert!(output(&run).ends_with("end\n"));
}

#[test]
#[ignore = "slow"]
fn children_leave_nothing_behind_and_their_files_are_inputs() {
    let folder = workplace("children-promises", r#"{ "at": "100ms", "pause": "app", "for": "10ms" }"#, "");
    bash(&folder, "echo 1 > data; cp /bin/sleep .", 0);
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let script = "setsid ./sleep 99 & cat data; rm data; env -i LD_DEBUG=all LD_DEBUG_OUTPUT=log touch new 2>/dev/null; exec sleep 1";
    assert_eq!(output(&run_script(&folder, script, 0)), "1\n");
    assert_eq!(bash(&folder, "echo *", 0).stdout, "data my.json sleep test.sh\n");
    let runs_copy = |process: fs::DirEntry| {
        process.path().join("exe").read_link().is_ok_and(|it| it.starts_with(&folder))
    };
    assert!(!fs::read_dir("/proc").unwrap().flatten().any(runs_copy));
    let port = listener.local_addr().unwrap().port();
    bash(&folder, &format!("rcsim run -- env -i bash -c ': > /dev/tcp/127.0.0.1/{port}'"), 2);
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err());

    let sweep = "rcsim explore my.json --seeds 1 --resume-if-same --out stored -- ./test.sh";
    bash(&folder, &format!("{sweep}; {sweep}"), 0);
    for (change, cause) in [
        ("mkdir bin; cp /bin/cat bin; PATH=$PWD/bin:$PATH", "cat"),
        ("echo 2 > data", "the file data differs"),
        ("echo 1 > data; echo >> sleep", "the file sleep differs"),
    ] {
        let error = bash(&folder, &format!("{change}; {sweep}"), 2).stderr;
        assert!(error.contains("another program") && error.contains(cause), "{error}");
    }
}

#[test]
#[ignore = "slow"]
fn only_a_crashed_child_or_a_failed_client_gets_a_warning() {
    let folder = workplace("children-warnings", "", "int main(void) { __builtin_abort(); }");
    let warning =
        |script: &str| run_script(&folder, &format!("{script}; true"), 0)["warnings"][0]["text"].to_string();
    assert_eq!(
        warning("env test -e no; echo a | grep b; (exit 3); missing; yes | head -1; sh -c false"),
        "null"
    );
    assert!(warning("./app").contains("SIGABRT"));
    assert!(warning(&format!("({PING}; exit 7) & wait")).contains("exit status 7"));
}

#[test]
#[ignore = "slow"]
fn gaps_are_listed_and_a_failure_without_a_fault_is_then_an_error() {
    let source = "#include <errno.h>\n#include <sys/inotify.h>\n#include <sys/socket.h>
        int main(void) {
            setsockopt(socket(AF_INET, SOCK_STREAM, 0), SOL_SOCKET, SO_RCVLOWAT, &(int){ 9 }, 4);
            return inotify_init() < 0 ? errno : 0;
        }";
    let folder = workplace("children-gaps", "", source);
    bash(
        &folder,
        "echo 'void _start(void) {}' | cc -xc - -static -nostdlib -o fixed; cp app postgres; cp app dotnet",
        0,
    );
    let run = run_script(&folder, "./app; echo $?; ./app; ./fixed; ./postgres; ./dotnet; true", 0);
    assert!(output(&run).starts_with("38\n"));
    let gaps = run["applications"][0]["gaps"].as_array().unwrap();
    let expected =
        ["SO_RCVLOWAT had no effect", "inotify_init failed", "statically linked", "PostgreSQL", ".NET"];
    assert_eq!(gaps.len(), expected.len(), "{gaps:?}");
    gaps.iter()
        .zip(expected)
        .for_each(|(gap, text)| assert!(gap["text"].to_string().contains(text), "{gap}"));
    for command in ["run my.json", "explore my.json --seeds 2", "explore"] {
        let error = bash(&folder, &format!("rcsim {command} -- ./app"), 2).stderr;
        assert!(["inotify_init", "exited with 38", "--env"].iter().all(|it| error.contains(it)), "{error}");
    }
    let crash = r#"--set 'timeline=[{ "at": "1s", "crash": "n1" }]'"#;
    let failed =
        bash(&folder, &format!("rcsim run my.json {crash} -- bash -ec './app || sleep 2; {PING}'"), 1);
    assert!(failed.row("gaps").contains("had no effect"));
    let trace = bash(&folder, "RCSIM_TRACE_CALLS=app rcsim run my.json -- env ./app", 2).stderr;
    assert!(trace.contains(r#"execve("./app", "#) && trace.contains(") = ENOSYS"), "{trace}");
}

#[test]
fn a_command_that_compiles_gets_the_line_that_works() {
    let folder = workplace("children-compilers", "", "");
    for (command, ending) in [
        ("cargo test -p a", r#"/my.json","--"]' test -p a"#),
        ("go test ./...", "/my.json --' ./..."),
        ("mvn test", "/my.json -- mvn --offline test"),
    ] {
        let error = bash(&folder, &format!("rcsim run my.json -- {command}"), 2).stderr;
        assert!(error.trim_end().ends_with(ending), "{error}");
    }
}

#[test]
#[ignore = "slow"]
fn a_step_of_the_clock_moves_only_waits_for_a_time_of_day_and_stop_sends_sigterm() {
    let source = r#"#include <semaphore.h>
        #include <stdio.h>
        #include <sys/syscall.h>
        #include <sys/timerfd.h>
        #include <unistd.h>
        long ns(void) { struct timespec t; syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &t); return t.tv_sec * 1000000000 + t.tv_nsec; }
        int main(int count, char **words) {
            struct itimerspec timer = { 0 };
            sem_t never;
            long start = ns(), file = timerfd_create(CLOCK_REALTIME, 0), expirations;
            if (ns() == start) return 1;
            sem_init(&never, 0, 0), clock_gettime(CLOCK_REALTIME, &timer.it_value), timer.it_value.tv_sec += 5;
            if (*words[1] == 'a') sem_timedwait(&never, &timer.it_value);
            if (*words[1] == 'b') clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &timer.it_value, 0);
            if (*words[1] == 'c') timerfd_settime(file, TFD_TIMER_ABSTIME, &timer, 0), read(file, &expirations, 8);
            if (*words[1] == 'd') sleep(5);
            printf("%ld ", (ns() - start + 1000000) / 1000000000);
        }"#;
    for (jump, expected) in [("+3s", "2 2 2 5 stopped\n"), ("-2s", "5 7 7 7 stopped\n")] {
        let timeline = format!(
            r#"{{ "at": "1s", "clock": {{ "node": "app", "jump": "{jump}" }} }}, {{ "at": "8s", "stop": "app" }}"#
        );
        let folder = workplace("children-clock", &timeline, source);
        bash(&folder, r#"sed -i 's/"until": "2s"/"until": "9s"/' my.json"#, 0);
        let script =
            "trap 'echo stopped; exit 0' TERM; for it in a b c d; do ./app $it & done; sleep 99 & wait";
        assert_eq!(output(&run_script(&folder, script, 0)), expected);
    }
}

#[test]
#[ignore = "slow"]
fn a_seed_keeps_its_times_after_a_print_in_another_folder_and_without_compiled_modules() {
    let folder = workplace("children-repeat", "", "");
    let source = r#"import helper, socket, sys, time
link = socket.create_connection((b"n1", 6379))
for _ in range(200):
    if sys.argv[1:]: print("one more line")
    link.sendall(b"PING\r\n"); link.recv(9); time.sleep(0.001)
print(time.time_ns())"#;
    fs::write(folder.join("app.py"), source).unwrap();
    let prepare = r#"ln -s "$(python3 -c 'import sys; print(sys.executable)')" python; echo a=1 > helper.py
        mkdir -p in/another/folder; cp -P *.* python in/another/folder; ./python -m py_compile helper.py"#;
    bash(&folder, prepare, 0);
    let run = |before: &str, seed: u8, argument: &str| {
        let command = format!(
            "{before} rcsim run my.json --seed {seed} --format json -- ./python -S app.py {argument}"
        );
        object(&bash(&folder, &command, 0))
    };
    let runs = [run("", 1, ""), run("cd in/another/folder; HOME=/other", 1, "prints"), run("", 2, "")];
    let [first, elsewhere, other_seed] = runs.each_ref().map(|run| output(run).lines().last());
    assert!(first == elsewhere && first != other_seed, "{first:?} {elsewhere:?} {other_seed:?}");
    let installation = &runs[1]["applications"][0]["installation"];
    assert!(
        installation["home"] == "/other" && installation["executables"][0].to_string().contains("python")
    );
}
