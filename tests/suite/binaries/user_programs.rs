//! Small C programs as `exec` entries: their kernel, their disk, their host's faults, and what is refused.

mod branches;
mod files;
mod tcp;

use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::{env, fs};

use rcsim_engine::{Engine, Nanos};
use rcsim_observe::Place;
use rcsim_world::{Servers, World};

const PRELUDE: &str = r#"
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>
long ms(void) { struct timespec t; clock_gettime(CLOCK_MONOTONIC, &t); return t.tv_sec * 1000 + t.tv_nsec / 1000000; }
int dial(const char *host, const char *port, int kind) {
    struct addrinfo *to;
    int link = socket(AF_INET, kind, 0);
    if (getaddrinfo(host, port, 0, &to) || connect(link, to->ai_addr, to->ai_addrlen)) puts(strerror(errno)), exit(1);
    return link;
}
int ask(const char *host, const char *line) { int link = dial(host, "6379", SOCK_STREAM); dprintf(link, "%s\r\n", line); return link; }
void show(int link) { char text[99] = ""; int n = read(link, text, 98); puts(n < 0 ? strerror(errno) : n ? strtok(text, "\r") : "EOF"); }
"#;

/// A compiled program in a folder that is removed when this is dropped.
struct Program(PathBuf);

impl Program {
    fn compile(source: &str, flags: &[&str]) -> Program {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!("rcsim-program-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let folder = env::temp_dir().join(name);
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join("program.c"), source).unwrap();
        let arguments = ["program.c", "-w", "-pthread", "-o", "program"];
        assert!(
            Command::new("cc").args(arguments).args(flags).current_dir(&folder).status().unwrap().success()
        );
        Program(folder)
    }

    fn with_main(body: &str) -> Program {
        Program::compile(
            &format!("{PRELUDE}int main(int count, char **words) {{ setlinebuf(stdout); {body} }}"),
            &[],
        )
    }

    fn path(&self, name: &str) -> String {
        self.0.join(name).display().to_string()
    }

    /// A timeline entry, with further keys.
    fn entry(&self, argument: &str, keys: &str) -> String {
        format!(r#"{{ {keys} "at": "1s", "exec": {:?} }}"#, [&self.path("program"), argument])
    }

    fn script(&self, text: &str) -> String {
        fs::write(self.path("script"), text).unwrap();
        fs::set_permissions(self.path("script"), fs::Permissions::from_mode(0o755)).unwrap();
        self.path("script")
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn allowed() -> Servers {
    Servers::default().with_programs(rcsim_processes::launcher())
}

/// The world after 10 s.
fn run_with(servers: &Servers, seed: u64, entries: &[&str]) -> Engine<World> {
    let text =
        format!(r#"{{ "name": "x", "cluster": {{ "replicas": 0 }}, "timeline": [{}] }}"#, entries.join(", "));
    let scenario = rcsim_scenario::parse(&text, "x.json", &Default::default()).unwrap();
    let mut engine = rcsim_world::start_with_servers(&scenario, seed, None, servers).unwrap();
    engine.run_until(Nanos(10_000_000_000));
    engine
}

fn run(entries: &[&str]) -> Engine<World> {
    run_with(&allowed(), 1, entries)
}

/// The standard output and the exit status of each start.
fn results(engine: &Engine<World>) -> Vec<(String, Option<i32>)> {
    assert_eq!(engine.world().binaries().error(), None);
    engine
        .world()
        .programs()
        .iter()
        .map(|run| (run.standard_output(), run.ended.map(|end| end.status)))
        .collect()
}

#[test]
#[ignore = "slow"]
fn the_kernel_answers_a_program_as_linux_does_and_changes_no_real_file() {
    let probe = Program::compile(include_str!("../../data/kernel/user_program.c"), &["-ldl"]);
    fs::create_dir_all(probe.path("folder/inner")).unwrap();
    fs::write(probe.path("real"), "text").unwrap();
    symlink("folder/inner", probe.path("link")).unwrap();
    let (simulated, _) = results(&run(&[&probe.entry(&probe.path(""), "")])).remove(0);
    assert_eq!(fs::read_to_string(probe.path("real")).unwrap(), "text");
    // Any other change would show in the answers of Linux.
    let linux = String::from_utf8(Command::new(probe.path("program")).arg(&probe.0).output().unwrap().stdout)
        .unwrap();
    let differences: Vec<_> =
        linux.lines().zip(simulated.lines()).filter(|(one, other)| one != other).collect();
    assert!(differences.is_empty(), "Linux, then the simulation: {differences:#?}");
    assert!(linux.ends_with("end\n") && simulated.ends_with("end\n"), "{linux}\n{simulated}");
}

#[test]
fn a_program_reaches_the_nodes_and_gets_only_its_own_variables() {
    let program = Program::with_main(
        r#"int link = ask(words[1], "PING");
        shutdown(link, SHUT_WR), show(link), show(link);
        printf("%s %s %d %d\n", getenv("RCSIM_NODES"), getenv("MODE"), !getenv("CARGO_PKG_NAME"), !getenv("CARGO_MANIFEST_DIR"));
        fputs("an error", stderr), write(1, "\xc3", 1), sleep(1), write(1, "\xa9", 1);
        return 3;"#,
    );
    let entry = program.entry("{ip-of:n2}", r#""env": { "MODE": "test", "CARGO_MANIFEST_DIR": null },"#);
    assert_eq!(
        results(&run(&[&entry])),
        [("+PONG\nEOF\nn1:6379,n2:6379,n3:6379 test 1 0\né".to_owned(), Some(3))]
    );
    assert_eq!(results(&run_with(&Servers::default(), 1, &[&entry])), [(String::new(), Some(126))]);
}

#[test]
fn a_seed_and_a_fork_repeat_a_program() {
    let program =
        Program::with_main(r#"long bytes; getentropy(&bytes, 8); sleep(10); printf("%lx", bytes);"#);
    let start = |seed| run_with(&allowed().keeping_inputs(), seed, &[&program.entry("", "")]);
    let original = start(1);
    let [fork, first, again, other] = [original.clone(), original, start(1), start(2)].map(|mut engine| {
        engine.run_until(Nanos(12_000_000_000));
        results(&engine)
    });
    assert!(first == fork && first == again && first != other, "{first:?} {fork:?} {again:?} {other:?}");
}

#[test]
fn faults_pause_kill_and_restart_programs() {
    let program = Program::with_main(r#"long start = ms(); sleep(2); printf("%ld", (ms() - start) / 1000);"#);
    let engine = run(&[
        &program.entry("", r#""as": "a","#),
        &program.entry("", r#""as": "b","#),
        r#"{ "at": "2s", "pause": "a", "for": "4500ms" }, { "at": "2s", "crash": "b", "for": "1s" }"#,
    ]);
    assert_eq!(
        results(&engine),
        [("5", 0), ("", 137), ("2", 0)].map(|(text, status)| (text.to_owned(), Some(status)))
    );
    let was_killed = |index| engine.world().applications().program_facts(index).unwrap().was_killed;
    assert_eq!([0, 1, 2].map(was_killed), [false, true, false]);
}

#[test]
fn a_dead_node_refuses_closes_resets_or_times_out() {
    let program = Program::with_main(
        r#"int link = ask("n1", "BLPOP b 0"), on = atoi(words[1]), two = 2;
        setsockopt(link, SOL_SOCKET, SO_KEEPALIVE, &on, 4);
        for (int option = TCP_KEEPIDLE; option <= TCP_KEEPCNT; option++) setsockopt(link, IPPROTO_TCP, option, &two, 4);
        show(link);"#,
    );
    for (keeps_alive, fault, expected) in [
        ("0", r#"{ "at": "0s", "crash": "n1" }"#, "Connection refused\n"),
        ("0", r#"{ "at": "2s", "crash": "n1" }"#, "EOF\n"),
        ("1", r#"{ "at": "2s", "power-off": "n1", "for": "2s" }"#, "Connection reset by peer\n"),
        ("1", r#"{ "at": "2s", "power-off": "n1" }"#, "Connection timed out\n"),
        ("0", r#"{ "at": "2s", "power-off": "n1" }"#, ""),
        ("1", r#"{ "at": "2s", "pause": "n1", "for": "20s" }"#, ""),
    ] {
        let engine = run(&[&program.entry(keeps_alive, ""), fault]);
        assert_eq!(results(&engine)[0].0, expected, "{fault}");
        let awaited = engine.world().applications().program_facts(0).unwrap().awaited_nodes;
        assert_eq!(awaited, Vec::from_iter(expected.is_empty().then_some(Place(0))));
    }
}

#[test]
fn reading_the_clock_in_a_loop_takes_little_time() {
    let program = Program::with_main(
        "long start = ms(); for (int read = 0; read < 10000; read++) time(0); return ms() - start;",
    );
    assert_eq!(results(&run(&[&program.entry("", "")]))[0].1, Some(2));
}

#[test]
fn a_thread_that_polls_lets_the_others_run() {
    let source = "#include <pthread.h>\n#include <unistd.h>\nvolatile int is_done;
        void *work(void *unused) { getppid(); is_done = 1; return 0; }
        int main(void) { pthread_t it; pthread_create(&it, 0, work, 0);
            for (int round = 0; round < 1000 && !is_done; round++) getppid();
            return !is_done; }";
    assert_eq!(results(&run(&[&Program::compile(source, &[]).entry("", "")]))[0].1, Some(0));
}

#[test]
fn what_is_not_simulated_ends_the_run_with_its_cause() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let path = format!("/tmp/rcsim-{}-test.sock", std::process::id());
    let _service = std::os::unix::net::UnixListener::bind(&path).unwrap();
    let cases: [(&str, &str); _] = [
        (r#"dial("app", "5432", SOCK_STREAM)"#, "PostgreSQL"),
        (&format!(r#"dial("localhost", "{port}", SOCK_DGRAM)"#), "UDP"),
        (
            &format!(
                r#"connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&(struct sockaddr_un){{ AF_UNIX, {path:?} }}, 110)"#
            ),
            "test.sock",
        ),
    ];
    let branches = cases
        .iter()
        .enumerate()
        .map(|(index, (code, _))| format!("if (atoi(words[1]) == {index}) {{ {code}; }}"));
    let program = Program::with_main(&String::from_iter(branches));
    for (index, (_, cause)) in cases.iter().enumerate() {
        let error = run(&[&program.entry(&index.to_string(), "")])
            .world()
            .binaries()
            .error()
            .expect(cause)
            .to_string();
        assert!(
            error.starts_with("app at 1.000 s") && error.contains(cause) && error.contains("rcsim serve"),
            "{error}"
        );
    }
    std::fs::remove_file(path).unwrap();
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err());
}

#[test]
fn a_script_runs_with_its_interpreter_and_other_files_are_refused() {
    let program = Program::with_main(r#"printf("%s %s", words[1], words[3]);"#);
    let script = program.script(&format!("#!/usr/bin/env {} option\n", program.path("program")));
    let entry = format!(r#"{{ "at": "0s", "exec": [{script:?}, "argument"] }}"#);
    assert_eq!(results(&run(&[&entry]))[0].0, "option argument");

    let fixed = Program::compile("void _start(void) {}", &["-static", "-nostdlib"]);
    for (path, cause) in [
        (fixed.path("program"), "statically linked"),
        (program.path("program.c"), "name its interpreter"),
        (program.path("missing"), "no such file"),
    ] {
        let error = rcsim_processes::check_program(std::slice::from_ref(&path)).unwrap_err().to_string();
        assert!(error.contains(cause) && error.contains(&path), "{error}");
    }
}
