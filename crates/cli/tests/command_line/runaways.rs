//! No request makes `rcsim serve` or `rcsim lab` abort, or keeps them from ending.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::patience::{PATIENCE, wait_for};

/// Ten thousand instructions of it, between which a script cannot be interrupted, compare 40 GB byte by byte. It
/// stays below the memory limit for scripts.
const ENDLESS: &str =
    "local text = string.char(0) for i = 1, 23 do text = text .. text end while text <= text do end";

/// A command with 2 GB of address space, which is killed at the end of its test.
struct Limited {
    child: Child,
    /// The first address that it has printed.
    address: String,
}

impl Limited {
    fn start(arguments: &[&str]) -> Limited {
        let mut command = Command::new("sh");
        command.args(["-c", r#"ulimit -v 2000000 && exec "$0" "$@" --port 0"#, env!("CARGO_BIN_EXE_rcsim")]);
        command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn().expect("the binary starts");
        let mut lines = BufReader::new(child.stdout.as_mut().expect("a pipe")).lines().map_while(Result::ok);
        let address =
            lines.find_map(|line| Some(line[line.find("127.0.0.1:")?..].trim_end_matches('/').to_owned()));
        Limited { child, address: address.expect("it listens") }
    }

    fn connect(&self) -> TcpStream {
        let socket = TcpStream::connect(&self.address).expect("it listens");
        socket.set_read_timeout(Some(PATIENCE)).expect("a time");
        socket
    }

    fn ask_lab(&self, request: &Value) -> Value {
        let mut socket = self.connect();
        let body = request.to_string();
        let mut response = String::new();
        let head = format!("POST /ask HTTP/1.1\r\nHost: {}\r\nContent-Length: {}", self.address, body.len());
        socket.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).expect("it reads");
        socket.read_to_string(&mut response).expect("it answers");
        serde_json::from_str(response.split_once("\r\n\r\n").expect("a response").1).expect("it is JSON")
    }

    fn exit_code(&mut self) -> Option<i32> {
        wait_for(|| self.child.try_wait().expect("it is a child")).expect("it ends").code()
    }
}

impl Drop for Limited {
    fn drop(&mut self) {
        _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

#[test]
#[ignore = "slow"]
fn a_busy_cluster_ends_at_ctrl_c_and_with_its_pipe() {
    let [mut interrupted, mut orphaned] = [0; 2].map(|_| {
        let mut serving = Limited::start(&["serve", "--speed", "0", "--until-eof"]);
        let order = json!({ "command": { "node": "n1", "argv": ["EVAL", ENDLESS, "0"] } });
        // The reader of the pipe waits at the lines after the order, and so does not see the end.
        let lines = format!("{order}\n{}", "story\n".repeat(100));
        serving.child.stdin.as_mut().expect("a pipe").write_all(lines.as_bytes()).expect("it reads");
        let mut socket = serving.connect();
        socket.set_read_timeout(Some(Duration::from_millis(200))).expect("a time");
        let is_silent =
            |_| socket.write_all(b"PING\r\n").and_then(|()| socket.read_exact(&mut [0; 7])).is_err();
        assert!((0..1_000_000).any(is_silent), "the script does not block the cluster");
        serving
    });
    kill_process(Pid::from_child(&interrupted.child), Signal::INT).expect("it is a child");
    drop(orphaned.child.stdin.take());
    assert_eq!((interrupted.exit_code(), orphaned.exit_code()), (Some(130), Some(6)));
}

#[test]
#[ignore = "slow"]
fn a_served_cluster_refuses_what_does_not_fit_into_the_machine() {
    let serving =
        Limited::start(&["serve", "--speed", "0", "--set", "enable-debug-command=yes", "--set", "save="]);
    let mut socket = BufReader::new(serving.connect());
    let mut ask = |line: &str| {
        socket.get_mut().write_all(format!("{line}\r\n").as_bytes()).expect("it reads");
        socket.by_ref().lines().next().expect("it answers").expect("a line")
    };
    assert_eq!(ask("SETRANGE {b}text 999999 x"), ":1000000");
    let long = "x".repeat(50_000);
    assert_eq!(
        [ask(&format!("SADD {{b}}set {long}")), ask(&format!("HSET {{b}}hash f {long}"))],
        [":1", ":1"]
    );
    assert_eq!(
        ask(&format!(r#"EVAL "return #redis.call('xadd', KEYS[1], 1, 'f', ARGV[1])" 1 {{b}} {long}"#)),
        ":3"
    );
    for line in [
        "SETRANGE b 500000000 x",
        "SETBIT b 4000000000 1",
        "BITFIELD b SET u8 #500000000 1",
        "DEBUG POPULATE 1000000000",
        "DEBUG POPULATE 1 key 100000000000",
        "SRANDMEMBER {b}set -1000000",
        "HRANDFIELD {b}hash -1000000 WITHVALUES",
        &format!("MGET{}", " {b}text".repeat(5_000)),
        &format!("XREAD STREAMS{}{}", " {b}".repeat(10_000), " 0".repeat(10_000)),
        &format!("HMGET {{b}}hash{}", " f".repeat(30_000)),
        r#"EVAL "return redis.call('setrange', KEYS[1], 500000000, 'x')" 1 b"#,
    ] {
        let reply = ask(line);
        assert!(reply.starts_with("-OOM rcsim has no memory"), "{}: {reply}", &line[..line.len().min(40)]);
    }
    let mut blocked = BufReader::new(serving.connect());
    let read = format!("XREAD BLOCK 0 STREAMS{}{}\r\n", " {b}".repeat(5_000), " 1".repeat(5_000));
    blocked.get_mut().write_all(read.as_bytes()).expect("it reads");
    ask(&format!(r#"EVAL "return #redis.call('xadd', KEYS[1], 2, 'f', ARGV[1])" 1 {{b}} {long}"#));
    assert!(blocked.lines().next().expect("it answers").expect("a line").starts_with("-OOM rcsim"));
    let hungry = ask(r#"EVAL "local text = 'a' for i = 1, 27 do text = text .. text end" 0"#);
    assert!(hungry.contains("not enough memory"), "{hungry}");
    let mut wordy = serving.connect();
    let mut refusal = String::new();
    wordy.write_all(format!("*1000000\r\n{}", "$1\r\nb\r\n".repeat(1_000_000)).as_bytes()).expect("it reads");
    wordy.read_to_string(&mut refusal).expect("it answers and closes");
    assert!(refusal.starts_with("-OOM rcsim has no memory for this request"), "{refusal}");
    let mut copy = |number: &u32| ask(&format!("COPY {{b}}text {{b}}{number}"));
    let refused = (0..2_000).find(|number| copy(number) != ":1").expect("the copies add up");
    assert!(refused > 40, "{refused}");
    assert_eq!(ask("WAIT 1 0"), ":1");
    assert_all_nodes_can_save(&serving);
    assert_eq!([ask("FLUSHALL"), ask("SET b 1")], ["+OK", "+OK"]);
}

fn assert_all_nodes_can_save(serving: &Limited) {
    let ask = |mut socket: &TcpStream, line: &str, count: usize| {
        socket.write_all(format!("{line}\r\n").as_bytes()).expect("it reads");
        Vec::from_iter(BufReader::new(socket).lines().take(count).map_while(Result::ok))
    };
    for node in &ask(&serving.connect(), "CLUSTER NODES", 7)[1..] {
        let address = node.split([' ', '@']).nth(1).expect("an address follows the ID");
        let socket = TcpStream::connect(address).expect("it listens");
        for line in ["CONFIG SET rdbcompression no", "SAVE", "CONFIG SET appendonly yes", "SAVE", "SAVE"] {
            assert_eq!(ask(&socket, line, 1), ["+OK"], "{line} on {node}");
        }
    }
}

#[test]
fn the_lab_refuses_a_run_that_needs_too_much_memory_and_goes_on() {
    let lab = Limited::start(&["lab"]);
    let run = |argv: &[&str]| {
        let timeline = json!([{ "at": "1s", "command": { "node": "n1", "argv": argv } }]);
        let cluster = json!({ "settings": { "enable-debug-command": "yes" } });
        let scenario = json!({ "name": "x", "cluster": cluster, "timeline": timeline, "until": "2s" });
        lab.ask_lab(&json!({ "ask": "run", "scenario": scenario }))
    };
    let refused = run(&["DEBUG", "POPULATE", "1", "key", "100000000000"]);
    assert!(refused["error"].as_str().is_some_and(|it| it.contains("needs more memory")), "{refused}");
    assert_eq!(run(&["PING"])["verdict"], "passed");
}
