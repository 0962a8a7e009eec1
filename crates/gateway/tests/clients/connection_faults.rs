//! Connections that are reset, that carry replies in pieces, or that end during a reply or the handshake.

use std::collections::BTreeSet;
use std::io::{ErrorKind, Read};

use super::TestClient;
use super::stage::Stage;

/// The offsets at which reads have ended inside the reply to an ECHO.
fn cuts_of_echo(client: &mut TestClient) -> Vec<usize> {
    let expected = "$5\r\nä€\r\n".as_bytes();
    let mut bytes = Vec::new();
    let mut ends = Vec::new();
    client.send(&["ECHO ä€"]);
    while bytes.len() < expected.len() {
        let mut piece = [0; 64];
        let length = client.socket.read(&mut piece).expect("the reply comes");
        assert!(length > 0, "the connection is closed");
        bytes.extend_from_slice(&piece[..length]);
        ends.push(bytes.len());
    }
    assert_eq!(bytes, expected);
    ends.pop();
    ends
}

#[test]
fn a_killed_connection_ends_with_a_reset_only_on_request() {
    let stage = Stage::new();
    for (order, end) in
        [("kill-connections n1", Ok(0)), ("kill-connections n2 n1 rst", Err(ErrorKind::ConnectionReset))]
    {
        let mut n1 = stage.client("n1");
        assert_eq!(n1.ask("PING"), "PONG");
        stage.play(&[order]);
        assert_eq!(n1.socket.read(&mut [0]).map_err(|error| error.kind()), end);
    }
    assert!(stage.order("story").contains("kill-connections rst"));
    stage.assert_refused("kill-connections rst", "the node is missing");
    stage.assert_refused("kill-connections n1 fin", "<node> … [rst]");
}

#[test]
fn split_replies_are_cut_at_every_offset_until_heal() {
    let stage = Stage::new();
    let mut old = stage.client("n1");
    let slots = old.ask("CLUSTER SLOTS");
    stage.play(&["split-replies n1"]);
    // On a busy machine, one read may find several pieces.
    let mut cuts = BTreeSet::new();
    let is_cut_everywhere = (0..20_000).any(|_| {
        cuts.extend(cuts_of_echo(&mut old));
        cuts.len() == 10
    });
    assert!(is_cut_everywhere, "{cuts:?}");
    assert_eq!(old.ask("CLUSTER SLOTS"), slots);
    assert!(cuts_of_echo(&mut stage.client("n2")).is_empty());

    let large = "x".repeat(200_000);
    assert!(old.ask_all(&[&format!("ECHO {large}"), "PING"]) == [large.as_str(), "PONG"]);
    old.send(&["ECHO last", "RCSIM reboot n1"]);
    assert_eq!(old.read_reply().map(|it| it.to_string()).as_deref(), Some("last"));
    stage.play(&["advance 5s"]);
    let mut new = stage.client("n1");
    assert!((0..20_000).any(|_| !cuts_of_echo(&mut new).is_empty()), "it outlasts a restart");
    assert!(stage.order("story").contains("get the replies of n1 in pieces"));
    stage.play(&["heal"]);
    assert!(cuts_of_echo(&mut new).is_empty());
    stage.play(&["split-replies all", "reset"]);
    assert!(cuts_of_echo(&mut stage.client("n1")).is_empty());
    stage.assert_refused("split-replies", "usage: split-replies <node>");
}

#[test]
fn split_output_is_delivered_before_a_close() {
    let stage = Stage::new();
    stage.play(&["split-replies n1"]);
    let mut n1 = stage.client("n1");
    let kill_self = format!("CLIENT KILL ID {} SKIPME no", n1.ask("CLIENT ID"));
    assert_eq!(n1.ask_all(&["ECHO before", &kill_self]), ["before", "1"]);
    assert_eq!(n1.read_reply(), None);
}

#[test]
fn open_connections_break_in_the_middle_of_their_next_reply() {
    let stage = Stage::new();
    let mut hit = stage.client("n1");
    let mut spared = stage.client("n1");
    let mut half = String::new();
    assert_eq!([hit.ask("PING"), spared.ask("PING")], ["PONG"; 2]);
    stage.play(&["truncate-replies n1"]);
    hit.send(&["ECHO abcdefghi"]);
    hit.socket.read_to_string(&mut half).expect("an orderly close");
    assert_eq!(half, "$9\r\nabc");
    assert_eq!(stage.client("n1").ask("PING"), "PONG");
    stage.play(&["heal"]);
    assert_eq!(spared.ask("PING"), "PONG");
    stage.assert_sound();
}

#[test]
fn new_connections_are_dropped_after_their_commands() {
    let stage = Stage::new();
    let mut old = stage.client("n1");
    assert_eq!(old.ask("PING"), "PONG");
    stage.play(&["drop-connections n1 2"]);
    assert_eq!(stage.client("n1").ask_all(&["INCR b"; 4]), ["1", "2", "closed", "closed"]);
    let mut new = stage.client("n1");
    assert_eq!([(); 3].map(|()| new.ask("INCR b")), ["3", "4", "closed"]);
    assert_eq!(old.ask_all(&["GET b"; 3]), ["4"; 3]);

    stage.play(&["drop-connections masters 0", "reboot n1"]);
    assert_eq!(stage.client("n1").read_reply(), None);
    let activity = stage.activity("n1");
    assert_eq!((activity.connections, activity.open_connections, activity.commands["INCR"]), (4, 0, 6));
    assert!(stage.order("story").contains("will lose each new connection to n1 after 2 commands"));

    for end in [&["heal"][..], &[r#"{ "when": { "event": "paused" }, "heal": true }"#, "pause n5 for 1ms"]] {
        stage.play(&["drop-connections n1 1"]);
        let mut spared = stage.client("n1");
        assert_eq!(spared.ask("PING"), "PONG");
        stage.play(end);
        assert_eq!(spared.ask("PING"), "PONG", "{end:?}");
    }
    stage.play(&["drop-connections all 0", "reset"]);
    assert_eq!(stage.client("n1").ask("PING"), "PONG");
    stage.assert_refused("drop-connections n1", "the number of commands is missing");
    stage.assert_refused("drop-connections n1 -1", "is not a number of commands");
    stage.assert_refused("drop-connections 2", "the node is missing");
    stage.play(&["drop-connections n1 0", "heal"]);
    stage.assert_sound();
}

#[test]
fn each_heal_of_the_scenario_ends_the_faults_that_came_before_it() {
    let text = r#"{ "name": "x", "timeline": [{ "every": "3s", "heal": true }] }"#;
    let scenario = rcsim_scenario::parse(text, "x.json", &rcsim_runner::vocabulary());
    let stage = Stage::of(&scenario.unwrap_or_else(|it| panic!("{it}")));
    for end in ["advance 3s", "advance 3s", "reset", "advance 3s"] {
        stage.play(&["drop-connections n1 0", "pause n5 for 1ms"]);
        assert_eq!(stage.client("n1").read_reply(), None);
        stage.play(&[end]);
        assert_eq!(stage.client("n1").ask("PING"), "PONG", "{end}");
    }
}
