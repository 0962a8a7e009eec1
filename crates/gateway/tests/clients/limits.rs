//! The limits of a node for the buffers of real clients (CM-40).

use std::io::Write;

use rcsim_protocol::Reply;

use super::{TestClient, eventually, with_client};

/// A client of n1 that has set an output buffer limit.
fn with_limit(port: u16, limit: &str) -> TestClient {
    let mut n1 = TestClient::connect(port).expect("n1 listens");
    assert_eq!(n1.ask_words(&["CONFIG", "SET", "client-output-buffer-limit", limit]), "OK");
    n1
}

/// A client that sends a command and never reads again. CLIENT LIST shows it as `silent`.
fn silent(port: u16, command: &str) {
    let mut client = TestClient::connect(port).expect("n1 listens");
    client.ask("CLIENT SETNAME silent");
    client.ask(command);
    std::mem::forget(client);
}

fn has_silent_client(n1: &mut TestClient) -> bool {
    n1.ask("CLIENT LIST").contains("name=silent")
}

/// Publishes more than the sockets of this machine hold.
fn flood(n1: &mut TestClient) {
    let message = format!("PUBLISH news {}", "x".repeat(100_000));
    (0..150).for_each(|_| drop(n1.ask(&message)));
}

#[test]
fn cm_40_replies_above_the_hard_limit_close_a_client_at_once() {
    with_client(|ports| {
        let mut n1 = with_limit(ports[0], "normal 1mb 0 0");
        n1.ask("SETRANGE {b}large 2000000 x");
        n1.ask("SETRANGE {b}small 99999 x");
        assert!((0..30).all(|_| n1.ask("GET {b}small").len() == 100_000), "a client that reads stays");
        assert_eq!(TestClient::connect(ports[0]).expect("n1 listens").ask("GET {b}large"), "closed");
        let mut greedy = TestClient::connect(ports[0]).expect("n1 listens");
        greedy.send(&[&["GET {b}small"; 20][..], &["SET {b}after 1"]].concat());
        assert_eq!(greedy.read_reply(), None);
        assert_eq!(n1.ask("EXISTS {b}after"), "0");
    });
}

#[test]
fn cm_40_subscribers_have_the_limit_of_pubsub_and_monitors_that_of_normal_clients() {
    for (limit, command, stays) in [
        ("pubsub 1mb 0 0", "SUBSCRIBE news", false),
        ("normal 1mb 0 0", "SUBSCRIBE news", true),
        ("normal 1mb 0 0", "MONITOR", false),
        ("pubsub 1mb 0 0", "MONITOR", true),
    ] {
        with_client(move |ports| {
            let mut n1 = with_limit(ports[0], limit);
            silent(ports[0], command);
            flood(&mut n1);
            assert_eq!(has_silent_client(&mut n1), stays, "{command} with {limit}");
        });
    }
}

#[test]
fn cm_40_the_soft_limit_closes_a_client_after_its_seconds() {
    with_client(|ports| {
        let mut n1 = with_limit(ports[0], "pubsub 0 1mb 20");
        n1.ask_words(&["CONFIG", "SET", "client-output-buffer-limit", "normal 1gb 0 0"]);
        silent(ports[0], "SUBSCRIBE news");
        flood(&mut n1);
        n1.ask("RCSIM ADVANCE 15s");
        assert!(has_silent_client(&mut n1));
        n1.ask("RCSIM ADVANCE 7s");
        eventually("the subscriber is closed", || !has_silent_client(&mut n1));
    });
}

#[test]
fn cm_40_the_limits_for_commands_follow_the_settings() {
    with_client(|ports| {
        let [mut n1, mut long, mut blocked] =
            [0; 3].map(|_| TestClient::connect(ports[0]).expect("n1 listens"));
        n1.ask("CONFIG SET proto-max-bulk-len 1mb client-query-buffer-limit 1mb");
        long.socket.write_all(b"*2\r\n$4\r\nECHO\r\n$2000000\r\n").expect("the gateway reads");
        assert_eq!(long.read_reply(), Some(Reply::err("Protocol error: invalid bulk length")));
        blocked.send(&["BLPOP {b}list 0"]);
        eventually("it is blocked", || n1.has_info("blocked_clients:1"));
        // The write fails if the connection is closed before its end.
        let _ = blocked.socket.write_all(format!("ECHO {}\r\n", "x".repeat(100)).repeat(20_000).as_bytes());
        assert_eq!(blocked.read_reply(), None);
    });
}

#[test]
fn a_setting_without_effect_is_accepted_and_named() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        assert_eq!(n1.ask("CONFIG SET timeout 100 maxmemory-clients 1mb"), "OK");
        let story = n1.ask("RCSIM STORY");
        assert!(story.contains("CONFIG SET maxmemory-clients") && !story.contains("SET timeout"), "{story}");
    });
}
