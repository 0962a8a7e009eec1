//! Tests of `rcsim serve` with real connections.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use serde_json::Value;

use crate::binary::{command, rcsim};
use crate::patience::{PATIENCE, wait_for};

#[test]
fn a_node_answers_on_the_printed_port_until_the_process_is_ended() {
    let mut serving = command(&["serve", "--port", "0", "--speed", "0"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let mut lines = BufReader::new(serving.stdout.take().expect("a pipe")).lines();
    let line = lines.by_ref().map_while(Result::ok).find(|line| line.trim().starts_with("n1 "));
    let address =
        line.as_deref().and_then(|line| line.split(' ').next_back()).expect("n1 has a port").to_owned();
    let mut client = TcpStream::connect(address).expect("n1 listens");
    client.write_all(b"PING\r\n").expect("n1 reads");
    let mut reply = [0; 7];
    client.read_exact(&mut reply).expect("n1 answers");
    assert_eq!(&reply, b"+PONG\r\n");
    let typed = serving.stdin.as_mut().expect("a pipe");
    typed.write_all(b"crash n1\n").expect("it reads");
    let is_crash = |line: &String| line.contains("n1  is killed (kill -9)");
    let before: Vec<String> =
        lines.by_ref().map_while(Result::ok).take_while(|line| !is_crash(line)).collect();
    let legends = before.iter().filter(|line| line.starts_with("story (T+ virtual time, ! fault"));
    assert_eq!(legends.count(), 1, "{before:#?}");
    typed.write_all(b"q\n").expect("it reads");
    lines.for_each(drop);
    assert_eq!(serving.wait().expect("it ends").code(), Some(0));
}

#[test]
fn a_scenario_with_addresses_of_its_own_cannot_be_served() {
    let ended = rcsim(&["serve", "lessons/first-cluster", "--port", "0"]);
    assert_eq!((ended.code, ended.stderr.contains("its own address or port")), (2, true), "{}", ended.stderr);
}

/// A cluster that a test started, as a fixture does: with any free ports, and a file that tells them.
struct Fixture {
    serving: Child,
    nodes: Value,
}

impl Fixture {
    fn start(name: &str, arguments: &[&str]) -> Fixture {
        let file: PathBuf = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.json"));
        let earlier = r#"{ "nodes": [], "order_port": 1 }"#;
        fs::write(&file, earlier).expect("the folder can be written");
        let path = file.to_str().expect("a plain path");
        let common = ["serve", "--port", "0", "--speed", "0", "--ports-file", path];
        let mut command = command(&[&common, arguments].concat());
        let serving = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut serving = serving.expect("the binary starts");
        let nodes = wait_for(|| {
            serde_json::from_str(&fs::read_to_string(&file).ok().filter(|text| text != earlier)?).ok()
        });
        let Some(nodes) = nodes else {
            serving.kill().and_then(|()| serving.wait()).expect("it ends");
            panic!("{} was not written", file.display());
        };
        Fixture { serving, nodes }
    }

    /// Sends a line to the order port and returns the first line of the reply.
    fn order(&self, line: &str) -> String {
        let port = self.nodes["order_port"].as_u64().expect("a port");
        let mut client = TcpStream::connect(format!("127.0.0.1:{port}")).expect("the gateway listens");
        client.set_read_timeout(Some(PATIENCE)).expect("a time");
        client.write_all(format!("{line}\r\n").as_bytes()).expect("the gateway reads");
        let mut reply = String::new();
        BufReader::new(client).read_line(&mut reply).expect("the gateway answers");
        reply.trim_end().to_owned()
    }

    /// Ends it, and returns the exit code with what it has printed.
    fn end(mut self) -> (Option<i32>, String) {
        self.serving.stdin.take().expect("a pipe").write_all(b"q\n").expect("it reads");
        let mut text = String::new();
        self.serving.stdout.take().expect("a pipe").read_to_string(&mut text).expect("UTF-8");
        (self.serving.wait().expect("it ends").code(), text)
    }
}

#[test]
#[ignore = "slow"]
fn output_that_nobody_reads_does_not_stop_the_cluster() {
    let fixture = Fixture::start("unread", &["-vv"]);
    // All of them print 160 KB; a pipe holds 64.
    for order in ["crash n1", "ADVANCE 10s", "restart n1", "ADVANCE 10s"].repeat(30) {
        assert_eq!(fixture.order(&format!("RCSIM {order}")), "+OK", "{order}");
    }
    let (code, text) = fixture.end();
    assert_eq!(code, Some(0));
    assert!(text.len() > 80_000, "only {} bytes were printed", text.len());
}

#[test]
fn a_program_reads_nodes_events_and_verdicts_as_json() {
    let fixture = Fixture::start("json", &["--format", "json"]);
    let n4 = &fixture.nodes["nodes"][3];
    assert_eq!((&n4["name"], &n4["role"], &n4["master"]), (&"n4".into(), &"replica".into(), &"n1".into()));
    for (order, expected) in
        [("RCSIM crash n1", "+OK"), ("RCSIM until promoted", "+OK"), ("RCSIM reset", "+OK")]
    {
        assert_eq!(fixture.order(order), expected, "{order}");
    }
    let refusal = fixture.order("RCSIM until promoted within 1s");
    assert!(
        refusal.starts_with("-ERR promoted was not reached within 1s: it did not happen; no step"),
        "{refusal}"
    );
    let nodes = fixture.nodes.clone();
    let (code, text) = fixture.end();
    let lines: Vec<Value> =
        text.lines().map(|line| serde_json::from_str(line).unwrap_or_else(|_| panic!("{line}"))).collect();
    let at = |key: &str| lines.iter().position(|line| line.get(key).is_some());
    assert_eq!((code, &lines[0]), (Some(0), &nodes));
    let promoted = lines.iter().position(|line| line["event"] == "promoted").expect("an event");
    let verdict = at("verdict").expect("the first cluster is judged");
    assert!(promoted < verdict, "{text}");
    assert_eq!(lines[verdict + 1], nodes, "the cluster after the reset is as the one before");
    let verdict = lines.last().expect("a verdict");
    assert_eq!([&verdict["verdict"], &verdict["invariants"][0]["outcome"]], ["passed", "nothing-to-check"]);
}

#[test]
fn a_cluster_can_end_with_the_test_that_started_it() {
    let fixture = Fixture::start("eof", &["--until-eof", "--format", "json"]);
    assert_eq!(fixture.order("PING"), "+PONG");
    let Fixture { mut serving, .. } = fixture;
    drop(serving.stdin.take());
    let ended = wait_for(|| serving.try_wait().expect("it is a child"));
    let Some(ended) = ended else {
        serving.kill().and_then(|()| serving.wait()).expect("it ends");
        panic!("it did not end with its input");
    };
    assert_eq!(ended.code(), Some(0));
    let refused = rcsim(&["serve", "-", "--until-eof"]);
    assert_eq!((refused.code, refused.stderr.contains("name a file")), (2, true), "{}", refused.stderr);
}

#[test]
fn the_verdict_counts_the_writes_that_real_clients_have_lost() {
    let verdict_after = |name: &str, fault: &str| {
        let fixture = Fixture::start(name, &[]);
        assert_eq!(fixture.order(&format!("RCSIM {fault}")), "+OK");
        let port = fixture.nodes["nodes"][0]["port"].as_u64().expect("a port");
        let mut client = TcpStream::connect(format!("127.0.0.1:{port}")).expect("n1 listens");
        client.write_all(b"SET b 1\r\n").expect("n1 reads");
        let mut reply = [0; 5];
        client.read_exact(&mut reply).expect("n1 answers");
        assert_eq!(&reply, b"+OK\r\n");
        for order in ["advance 1s", "crash n1", "until promoted", "heal", "advance 60s"] {
            assert_eq!(fixture.order(&format!("RCSIM {order}")), "+OK", "{order}");
        }
        fixture.end().1
    };
    let lossy = verdict_after("lossy", "partition n1 guests");
    assert!(lossy.contains("of real clients, 1 acknowledged write was lost"), "{lossy}");
    assert!(!verdict_after("sound", "partition n5").contains("of real clients"));
}
