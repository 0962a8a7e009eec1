//! What a new connection sees, what a test learns about its client, and the order between commands and orders.

use std::io::ErrorKind::ConnectionRefused;
use std::net::SocketAddr;

use rcsim_gateway::{Gateway, Pace};

use super::stage::{Stage, assert_connect};
use super::{TestClient, scenario};

#[test]
#[cfg(target_os = "linux")]
fn a_machine_that_is_off_or_cut_off_does_not_answer_and_a_dead_process_refuses() {
    use std::io::ErrorKind::TimedOut;
    let stage = Stage::new();
    let n1 = stage.address("n1");
    for (order, expected) in [
        (r#"{ "network": { "between": ["guests", "n1"], "refuse": true } }"#, Some(ConnectionRefused)),
        ("heal", None),
        ("cut from n1 to guests", Some(TimedOut)),
        ("heal", None),
        (r#"{ "network": { "between": ["guests", "n1"], "loss": "100%" } }"#, Some(TimedOut)),
        ("heal", None),
        ("pause n1", None),
        ("partition n1", Some(TimedOut)),
        ("crash n1", Some(TimedOut)),
        ("heal", Some(ConnectionRefused)),
        ("restart n1", None),
        ("power-off n1", Some(TimedOut)),
        ("restart n1", None),
    ] {
        stage.play(&[order]);
        assert_connect(n1, expected);
        assert!(std::net::TcpListener::bind(n1).is_err(), "after {order} another program gets the port");
    }
    assert_eq!(stage.client("n1").ask("PING"), "PONG");
    stage.assert_sound();
}

#[test]
fn the_seed_port_stays_and_its_node_changes() {
    let stage = Stage::new();
    let seed: SocketAddr = stage.order("seed n3").parse().expect("an address");
    let reached = || TestClient::connect(seed.port()).expect("it listens").ask("CLUSTER MYID");
    let id = |node| stage.client(node).ask("CLUSTER MYID");
    assert_eq!(reached(), id("n3"));
    stage.play(&["crash n3"]);
    assert_connect(seed, Some(ConnectionRefused));
    stage.play(&[r#"{ "restart": "n3", "address": "new" }"#]);
    assert_eq!(reached(), id("n3"));
    assert_eq!(stage.order("seed any"), seed.to_string());
    stage.play(&["crash n1", "pause n2", "cut from guests to n4"]);
    assert_eq!([(); 4].map(|()| reached()), ["n3", "n5", "n6", "n3"].map(id));
    stage.play(&["reset"]);
    assert_eq!(reached(), id("n1"));
}

#[test]
fn a_test_learns_what_its_client_did_and_kills_its_connections() {
    let stage = Stage::new();
    let [mut plain, mut subscriber, mut blocked, mut other] =
        ["n1", "n1", "n1", "n2"].map(|it| stage.client(it));
    plain.ask_all(&["get a", "GET b", "cluster slots", "CLUSTER SHARDS", "CLUSTER INFO", "RCSIM time"]);
    subscriber.ask("SSUBSCRIBE b");
    blocked.send(&["BLPOP b 0"]);
    drop(stage.client("n1"));
    let n1 = stage.activity("n1");
    assert_eq!((n1.connections, n1.open_connections, n1.topology_requests), (4, 3, 2));
    let counts = r#"{"BLPOP": 1, "CLUSTER INFO": 1, "CLUSTER SHARDS": 1, "CLUSTER SLOTS": 1, "GET": 2, "SSUBSCRIBE": 1}"#;
    assert_eq!(
        (format!("{:?}", n1.commands), format!("{:?}", n1.errors)),
        (counts.into(), r#"{"MOVED": 1}"#.into())
    );
    stage.play(&["kill-connections master-of:{b}"]);
    assert_eq!([&mut plain, &mut subscriber, &mut blocked].map(TestClient::read_reply), [None, None, None]);
    assert_eq!((stage.activity("n1").open_connections, other.ask("PING")), (0, "PONG".to_owned()));
    assert_eq!(stage.client("n1").ask_all(&["RPUSH b x", "LLEN b"]), ["1", "1"], "nobody waits for it");
    stage.play(&["reset"]);
    assert_eq!(stage.activity("n1").connections, 0);
}

#[test]
fn with_time_on_demand_an_order_does_not_overtake_what_was_sent() {
    // In one thread, so that the gateway has not even accepted the connections when it gets the order.
    let mut gateway = Gateway::open(&scenario(), 7, 0, Pace::on_demand()).expect("ports are free");
    let port = gateway.node_addresses()[0].1.port();
    for (lines, counter) in [(&["INCR b"][..], "1"), (&["CLIENT REPLY OFF", "INCR b"], "2")] {
        let mut client = TestClient::connect(port).expect("n1 listens");
        client.send(lines);
        gateway.order("pause n1").expect("it runs");
        let world = gateway.simulation().look();
        assert_eq!(
            rcsim_observe::WorldView::value(&world, rcsim_observe::Place(0), b"b"),
            Some(counter.into())
        );
        drop(world);
        gateway.order("resume n1").expect("it is paused");
    }
}

#[test]
fn the_master_of_a_key_is_the_one_that_a_fault_would_hit() {
    let stage = Stage::new();
    stage.play(&["partition n1", "until promoted"]);
    let nodes = stage.order("nodes master-of:{b}");
    assert!(nodes.starts_with(r#"{"nodes":[{"name":"n4""#) && !nodes.contains("n1"), "{nodes}");
}

#[test]
fn a_restarted_node_answers_loading_for_as_long_as_its_keys_take() {
    let mut scenario = scenario();
    let settings = [("key-load-delay", "10000"), ("loading-process-events-interval-bytes", "1024")];
    scenario.cluster.settings.extend(settings.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let stage = Stage::of(&scenario);
    let pairs: String = (0..400).map(|number| format!(" {{b}}{number} {}", "v".repeat(15))).collect();
    assert_eq!(stage.client("n1").ask_all(&[&format!("MSET{pairs}"), "SAVE"]), ["OK", "OK"]);
    stage.play(&["crash n1 n4", "restart n1"]);
    for _ in 0..2 {
        assert!(stage.client("n1").ask("DBSIZE").starts_with("-LOADING "));
        stage.play(&["advance 1s"]);
    }
    stage.play(&["advance 2s"]);
    assert_eq!(stage.client("n1").ask("DBSIZE"), "400");
}
