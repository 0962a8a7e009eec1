//! A client that leaves is gone at once, whatever it waits for. Each result is that of real servers.

use std::io::{ErrorKind, Write};
use std::net::Shutdown;

use rcsim_protocol::Reply;

use super::stage::Stage;
use super::{TestClient, eventually, with_client};

#[test]
fn a_client_that_leaves_a_blocking_command_takes_no_job() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        n1.ask("XGROUP CREATE {b}stream group $ MKSTREAM");
        for wait in [
            "BLPOP {b}list 0",
            "BRPOPLPUSH {b}list {b}other 0",
            "BLMOVE {b}list {b}other LEFT LEFT 0",
            "BLMPOP 0 1 {b}list LEFT",
            "BZPOPMIN {b}set 0",
            "BZMPOP 0 1 {b}set MAX",
            "XREAD BLOCK 0 STREAMS {b}stream $",
            "XREADGROUP GROUP group worker BLOCK 0 STREAMS {b}stream >",
            "WAIT 2 0",
        ] {
            let mut worker = TestClient::connect(ports[0]).expect("n1 listens");
            worker.send(&[wait]);
            eventually(wait, || n1.has_info("blocked_clients:1"));
            drop(worker);
            eventually(wait, || n1.has_info("blocked_clients:0"));
        }
        for add in ["RPUSH {b}list job", "ZADD {b}set 0 job", "XADD {b}stream * job 1"] {
            n1.ask(add);
        }
        assert_eq!([n1.ask("LLEN {b}list"), n1.ask("ZCARD {b}set")], ["1", "1"]);
        assert!(n1.ask("XREADGROUP GROUP group other STREAMS {b}stream >").contains("job"));
    });
}

#[test]
fn the_input_behind_a_blocked_command_is_dropped_with_its_client() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        let increment = "INCR {b}count\r\n";
        // More than the 10,000 commands at which the gateway stops reading from a client that is not blocked.
        let many = increment.repeat(30_000);
        for behind in [increment, &many, "RCSIM TIME\r\n", "*x\r\n", "*2\r\n$3\r\nGE"] {
            let mut worker = TestClient::connect(ports[0]).expect("n1 listens");
            let input = format!("ECHO first\r\nBRPOP {{b}}list 0\r\n{behind}");
            worker.socket.write_all(input.as_bytes()).expect("the gateway reads");
            worker.socket.shutdown(Shutdown::Write).expect("it is open");
            assert_eq!([worker.read_reply(), worker.read_reply()], [Some(Reply::bulk("first")), None]);
            assert!(n1.has_info("blocked_clients:0"));
        }
        assert_eq!(n1.ask("EXISTS {b}count"), "0");
    });
}

#[test]
fn a_write_that_waits_for_the_end_of_a_pause_is_dropped_with_its_client() {
    with_client(|ports| {
        let [mut n1, mut writer] = [0; 2].map(|_| TestClient::connect(ports[0]).expect("n1 listens"));
        n1.ask("CLIENT PAUSE 1000000 WRITE");
        writer.send(&["SET {b}key 1"]);
        writer.socket.shutdown(Shutdown::Write).expect("it is open");
        assert_eq!(writer.read_reply(), None);
        assert_eq!([n1.ask("CLIENT UNPAUSE"), n1.ask("EXISTS {b}key")], ["OK", "0"]);
    });
}

/// An idle client of n1 that has closed its side after a fault.
fn half_closed_after(stage: &Stage, fault: &str) -> TestClient {
    let mut client = stage.client("n1");
    assert_eq!(client.ask("PING"), "PONG");
    stage.play(&[fault]);
    client.socket.shutdown(Shutdown::Write).expect("it is open");
    eventually(fault, || stage.activity("n1").open_connections == 0);
    client
}

#[test]
fn a_silent_node_closes_its_side_only_when_it_is_back() {
    let stage = Stage::new();
    for (fault, repair) in [
        ("pause n1", "resume n1"),
        ("partition n1", "heal"),
        ("power-off n1", "restart n1"),
        ("pause n1", "reset"),
    ] {
        let mut client = half_closed_after(&stage, fault);
        client.socket.set_nonblocking(true).expect("it is open");
        assert_eq!(
            client.socket.peek(&mut [0]).map_err(|it| it.kind()),
            Err(ErrorKind::WouldBlock),
            "{fault}"
        );
        client.socket.set_nonblocking(false).expect("it is open");
        stage.play(&[repair]);
        assert_eq!(client.read_reply(), None, "{repair}");
    }
}

#[test]
fn half_closed_sockets_do_not_pile_up_at_a_silent_node() {
    let stage = Stage::new();
    let mut oldest = half_closed_after(&stage, "pause n1");
    (0..64).for_each(|_| drop(stage.client("n1")));
    assert_eq!(oldest.read_reply(), None);
}
