//! A machine for tests, on which time jumps to the end of the next sleep.

mod jobs;
mod limits;
mod refusals;
mod scripts;

use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, poll_fn, ready};
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use crate::interpreter::locked;
use crate::{
    Call, DETACHED, Dialect, Ending, Folder, Interpreter, Machine, RunningCall, STAYS, Signal, Writer,
};

/// A script that still sleeps after this time fails its test.
const LONGEST_RUN_NS: u64 = 10_000_000_000_000;

#[derive(Default)]
struct State {
    calls: Vec<String>,
    now_ns: u64,
    timers: BTreeSet<u64>,
    servers: BTreeSet<u32>,
}

/// Its `redis-cli` fails twice before it prints PONG, and `redis-cli shutdown` ends all servers.
#[derive(Clone)]
struct Toy {
    state: Arc<Mutex<State>>,
    sh: Dialect,
    is_hurried: bool,
}

impl Machine for Toy {
    fn has(&self, program: &str) -> bool {
        ["redis-cli", "redis-server"].contains(&program)
    }

    fn run(&self, call: Call) -> RunningCall<'_> {
        let mut state = locked(&self.state);
        let typed = call.input.as_ref().map(|input| format!(" < {}", input.trim())).unwrap_or_default();
        let auth = call.environment.get("REDISCLI_AUTH").map(|it| format!("{it}@")).unwrap_or_default();
        state.calls.push(auth + &call.words.join(" ") + &typed);
        let has = |sought: &str| call.words.iter().any(|word| word == sought);
        let status = if has("redis-server") {
            state.servers.insert(call.process());
            call.write("/tmp/redis.pid", &format!("{}\n", call.process()));
            call.write_unknown("/tmp/redis.log");
            if has("--daemonize") { DETACHED } else { STAYS }
        } else if has("shutdown") {
            state.servers.clear();
            0
        } else if state.calls.len() < 3 {
            (call.err)("Could not connect\n");
            1
        } else {
            (call.out)("PONG\n");
            0
        };
        Box::pin(ready(status))
    }

    fn sleep(&self, span_ns: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        let mut state = locked(&self.state);
        let end_ns = state.now_ns + span_ns;
        if self.is_hurried {
            state.now_ns = end_ns;
        }
        state.timers.insert(end_ns);
        Box::pin(poll_fn(
            move |_| if locked(&self.state).now_ns >= end_ns { Poll::Ready(()) } else { Poll::Pending },
        ))
    }

    fn now_ms(&self) -> Pin<Box<dyn Future<Output = u64> + Send + '_>> {
        Box::pin(ready(locked(&self.state).now_ns / 1_000_000))
    }

    fn read(&self, path: &str) -> Option<String> {
        let files = BTreeMap::from([
            ("/nodes.txt", "redis-1 7001\nredis-2 7002\n"),
            ("/lib.sh", "hello() { echo \"hello $1\"; }\n"),
            ("/run.sh", "#!/bin/bash\necho $# {1..2}\n"),
        ]);
        files.get(path).map(ToString::to_string)
    }

    fn address(&self, name: &str) -> Option<IpAddr> {
        (name != "nobody").then(|| IpAddr::from([172, 18, 0, 2]))
    }

    fn beside(&self) -> Arc<dyn Machine> {
        Arc::new(self.clone())
    }

    fn sh(&self) -> Dialect {
        self.sh
    }

    fn lacks(&self, program: &str) -> bool {
        program == "curl"
    }

    fn folder(&self, path: &str) -> Folder {
        match path {
            "/" | "/data" | "/tmp" => Folder::Listed(Vec::new()),
            "/etc" => Folder::Unlisted,
            _ => Folder::Missing,
        }
    }

    fn signal(&self, process: u32, signal: Signal) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        let mut state = locked(&self.state);
        assert!(
            state.servers.remove(&process),
            "a signal for process {process}, which is not a running server"
        );
        state.calls.push(format!("{signal:?}"));
        Box::pin(ready(()))
    }

    fn is_running(&self, process: u32) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        Box::pin(ready(locked(&self.state).servers.contains(&process)))
    }
}

#[test]
fn run_prints_a_refusal_and_gives_status_2() {
    let toy = Toy { state: Arc::default(), sh: Dialect::Generic, is_hurried: false };
    let (writer, printed) = collector();
    let script = crate::parse("sort -R 2>/dev/null || true").expect("a script");
    let shell = Interpreter::new(Arc::new(toy), Arc::new(|_| ()), writer, false);
    let mut task: Pin<Box<dyn Future<Output = i32> + Send>> =
        Box::pin(async move { shell.run(&script).await });
    assert_eq!(task.as_mut().poll(&mut Context::from_waker(Waker::noop())), Poll::Ready(2));
    assert_eq!(*locked(&printed), "rcsim: the option -R of sort is not simulated\n");
}

fn collector() -> (Writer, Arc<Mutex<String>>) {
    let printed = Arc::new(Mutex::new(String::new()));
    let sink = Arc::clone(&printed);
    (Arc::new(move |text| locked(&sink).push_str(text)), printed)
}

struct ScriptRun {
    /// Standard output and standard error.
    printed: String,
    ending: Ending,
    /// The calls of programs, and the signals.
    calls: Vec<String>,
    now_ms: u64,
}

/// Runs a script in bash.
fn run(text: &str) -> ScriptRun {
    run_on(Dialect::Dash, true, false, text)
}

/// Runs a script in the `sh` of a machine.
fn run_in(sh: Dialect, text: &str) -> ScriptRun {
    run_on(sh, false, false, text)
}

fn run_on(sh: Dialect, is_bash: bool, is_hurried: bool, text: &str) -> ScriptRun {
    let toy = Toy { state: Arc::default(), sh, is_hurried };
    let (writer, printed) = collector();
    let mut shell = Interpreter::new(Arc::new(toy.clone()), Arc::clone(&writer), writer, is_bash);
    shell.set_arguments(vec!["one".to_owned(), "two".to_owned()]);
    let mut task: Pin<Box<dyn Future<Output = Ending> + Send>> =
        Box::pin(if is_hurried { shell.hurried() } else { shell }.execute(text));
    loop {
        let polled = task.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        let mut state = locked(&toy.state);
        if let Poll::Ready(ending) = polled {
            let printed = locked(&printed).clone();
            return ScriptRun {
                printed,
                ending,
                calls: state.calls.clone(),
                now_ms: state.now_ns / 1_000_000,
            };
        }
        let next = state.timers.pop_first().filter(|end_ns| !is_hurried && *end_ns < LONGEST_RUN_NS);
        state.now_ns = next.unwrap_or_else(|| panic!("{text}: the script waits for ever"));
    }
}
