//! The end of transcript 14: what nodes answer while a master is down, after its replica took over, and after a RESET.
//!
//! The rest of that transcript asks single nodes, and is replayed by their own tests.

use rcsim::prelude::*;

use super::stage::{Stage, said};
use crate::recorded::{CastMember, words};
use crate::repository::read;

/// Where the transcript was taken.
const PARTIES: [CastMember; 6] = [
    (22170, "8107f33c67b4901c2c3dbde57ca1be79803ee4a8", "n1"),
    (22171, "e4415c4fc6d97146498b43eb8a7a00be9e94e18f", "n2"),
    (22172, "a42fe2dd1b1490f275e1343c50c5f27ce8883407", "n3"),
    (22173, "06c1dd3ced952fd247f3f7599bdcfefa39b421e1", "n5"),
    (22174, "d3a2a41addbf6aa3243ed7c8c3047345eecd3f5e", "n6"),
    (22175, "c2372e77f2c177ac5d732e8c55bdc4431b228761", "n4"),
];

#[test]
fn cm_a_failover_and_a_reset_are_answered_as_by_real_nodes() {
    let transcript = read("tests/data/golden/14_error_replies.txt");
    let (_, transcript) = transcript.split_once("## replica failover while").expect("the section is there");
    let mut stage = Stage::formed(&PARTIES, &[]);
    // This was said in an earlier section.
    said(&mut stage.cluster, "n1", "SET bar 1");
    stage.cluster.run_for(Span::from_secs(1));
    stage.cluster.crash("n1").expect("there is such a node");
    let mut lines = transcript.lines();
    let mut before = "replica";
    let mut compared = 0;
    while let Some(line) = lines.next() {
        let Some((who, command)) = line.strip_prefix('[').and_then(|line| line.split_once("]> ")) else {
            continue;
        };
        let expected = lines.next().expect("a reply");
        // The recording paused here until the other nodes knew of the change.
        let pause = match (before, who) {
            ("replica", "replica (promoted)") => 6,
            ("that node" | "node2", "node1") => 2,
            _ => 0,
        };
        stage.cluster.run_for(Span::from_secs(pause));
        before = who;
        let node = match who.split(" (").next() {
            Some("replica") => "n4",
            Some("replica of node2" | "that node") => "n6",
            Some("node1") => "n2",
            Some("node2") => "n3",
            _ => panic!("nobody plays {who}"),
        };
        let command = stage.translated(command);
        // READONLY belongs to a connection, and each command here has one of its own.
        let first = if command.starts_with("GET ") { "READONLY" } else { "PING" };
        let reply = on_one_connection(&mut stage, node, [first, &command]);
        let [ours, theirs] = [reply, unquoted(expected)].map(|text| comparable(&stage, &text));
        assert_eq!(ours, theirs, "{line}");
        compared += 1;
    }
    assert_eq!(compared, 19, "every line is accounted for");
}

/// Says two things, one after the other; the second reply, list items as lines.
fn on_one_connection(stage: &mut Stage, node: &'static str, commands: [&str; 2]) -> String {
    let commands = commands.map(words);
    let program = Program::new(move |shell| {
        let commands = commands.clone();
        Box::pin(async move {
            let mut connection = shell.connect(node, 6379).await.expect("it listens");
            let [first, second] = commands;
            connection.ask(first).await.expect("it answers");
            shell.print(&text_of(&connection.ask(second).await.expect("it answers")));
            0
        })
    });
    stage.cluster.run_program("a client", program, Span::from_secs(1)).shown()
}

fn text_of(reply: &Reply) -> String {
    match reply {
        Reply::Array(items) => items.iter().map(text_of).collect::<Vec<_>>().join("\n"),
        Reply::Integer(number) => number.to_string(),
        Reply::Error(text) => format!("-{text}"),
        other => other.to_string(),
    }
}

/// A reply as the transcript writes it, as text.
fn unquoted(reply: &str) -> String {
    let items = reply.trim_matches(['[', ']']).split(", ");
    let items = if reply.starts_with('[') { items.collect() } else { vec![reply] };
    let items = items.iter().map(|item| item.trim_matches('\'').replace("\\r\\n", "\n").replace("\\n", "\n"));
    items.collect::<Vec<_>>().join("\n")
}

/// What has to be equal. ROLE has an address in two parts.
fn comparable(stage: &Stage, text: &str) -> Vec<String> {
    let part = |line: &str| match line {
        "6379" | "22170" => "port".to_owned(),
        line if line == "127.0.0.1" || stage.cast.iter().any(|actor| actor.our_ip == line) => "ip".to_owned(),
        line => line.to_owned(),
    };
    stage.comparable(&text.lines().map(part).collect::<Vec<_>>().join("\n"))
}
