//! Nodes get other addresses, but announce no other machine unless the user says so. The clients here only read such
//! addresses in replies, and never connect to them.

use std::io::ErrorKind::ConnectionRefused;

use rcsim_gateway::{Gateway, GatewayError, OpenOptions, Pace};
use rcsim_scenario::{Action, Address, DiskContents, Span, Target};

use super::stage::{Stage, assert_connect};
use super::{TestClient, scenario, with_client};

/// Checks that a node names no host but 127.0.0.1.
#[track_caller]
fn assert_local(nodes: &str) {
    let mut addresses = nodes.lines().filter_map(|line| line.split(' ').nth(1));
    assert!(nodes.contains("myself") && addresses.all(|it| it.starts_with("127.0.0.1:")), "{nodes}");
    assert!(!nodes.contains("example"), "{nodes}");
}

#[test]
fn orders_that_lead_past_the_gateway_are_refused() {
    let mut gateway = Gateway::open(&scenario(), 7, 0, Pace::on_demand()).expect("ports are free");
    for (order, key) in [
        (r#"{ "restart": "n1", "settings": { "port": 6380 } }"#, "port"),
        (r#"{ "restart": "n1", "settings": { "cluster-announce-ip": "192.0.2.1" } }"#, "cluster-announce-ip"),
        (
            r#"{ "rollout": "all", "settings": { "cluster-announce-hostname": "a.example" } }"#,
            "cluster-announce-hostname",
        ),
        (r#"{ "when": { "command": "GET" }, "restart": "n1", "settings": { "port": 6380 } }"#, "port"),
    ] {
        let refusal = gateway.act(order).expect_err(order);
        assert!(refusal.ends_with(&format!("another machine; leave out \"{key}\"")), "{order}: {refusal}");
    }
    gateway.act("crash n1").expect("a plain order");
    let who = Target::Node("n1".to_owned());
    let simulation = gateway.simulation_mut();
    simulation.act(Action::Restart { who, disk: DiskContents::Kept, address: Address::New });
    simulation.run_for(Span::from_secs(3));
    let nodes = simulation.command("n2", ["CLUSTER", "NODES"]).expect("there is an n2").expect("it runs");
    assert_local(&nodes.to_string());
}

#[test]
fn scenarios_that_lead_past_the_gateway_are_refused() {
    let id = "a".repeat(40);
    let nodes_conf = |address: &str| {
        let line = format!("{id} {address} myself,master - 0 0 1 connected 0-16383");
        format!(
            r#""cluster": {{ "formed": false, "nodes": [{{ "name": "n1", "nodes-conf": ["{line}"] }}] }}"#
        )
    };
    for keys in [
        r#""cluster": { "settings": { "cluster-announce-hostname": "a.example" } }"#,
        r#""cluster": { "settings": { "cluster-announce-port": 7000 } }"#,
        r#""timeline": [{ "at": "1s", "restart": "n1", "settings": { "cluster-announce-ip": "192.0.2.1" } }]"#,
        r#""cluster": { "settings": { "replica-announce-ip": "192.0.2.1" } }"#,
        &nodes_conf("192.0.2.1:6379@16379"),
        &nodes_conf("127.0.0.1:6379@16379,a.example"),
    ] {
        let text = format!(r#"{{ "name": "x", {keys} }}"#);
        let scenario = rcsim_scenario::parse(&text, "x.json", &rcsim_runner::vocabulary());
        let opened = Gateway::open(&scenario.unwrap_or_else(|it| panic!("{it}")), 7, 0, Pace::times(1));
        assert!(matches!(opened, Err(GatewayError::OwnAddress { .. })), "{keys}");
    }
}

#[test]
fn commands_that_name_another_machine_are_refused_whoever_sends_them() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        for line in [
            "CONFIG SET cluster-announce-ip 192.0.2.1",
            "CONFIG SET timeout 5 CLUSTER-ANNOUNCE-HOSTNAME a.example",
            "CONFIG SET slave-announce-ip 192.0.2.1",
            "CLUSTER MEET 192.0.2.1 6379",
        ] {
            assert!(n1.ask(line).contains("would be sent to another machine; use 127.0.0.1"), "{line}");
            let words: Vec<&str> = line.split(' ').collect();
            let order = format!(r#"{{ "command": {{ "node": "n2", "argv": {words:?} }} }}"#);
            n1.ask_words(&["RCSIM", &order]);
            n1.ask_words(&["RCSIM", &format!("redis-cli -h n3 -p {} {line}", ports[2])]);
            assert_local(&n1.ask("CLUSTER NODES"));
        }
        n1.ask("RCSIM ADVANCE 2s");
        assert_local(&n1.ask("CLUSTER NODES"));
        assert_eq!(
            n1.ask("CONFIG SET cluster-announce-hostname localhost cluster-announce-ip 127.0.0.1"),
            "OK"
        );
        assert_eq!(n1.ask(&format!("CLUSTER MEET 127.0.0.1 {}", ports[1])), "OK");
    });
}

#[test]
fn a_cluster_that_the_nemesis_draws_is_refused_or_stays_on_this_machine() {
    let text = r#"{ "name": "x", "nemesis": { "faults": "everything" } }"#;
    let scenario = rcsim_scenario::parse(text, "x.json", &rcsim_runner::vocabulary()).expect("it is valid");
    let mut served = 0;
    for mut gateway in (1..=4).filter_map(|seed| Gateway::open(&scenario, seed, 0, Pace::times(1)).ok()) {
        let nodes = gateway.simulation_mut().command("n1", ["CLUSTER", "NODES"]).expect("there is an n1");
        assert_local(&nodes.expect("it runs").to_string());
        served += 1;
    }
    assert!(served > 0);
}

#[test]
fn a_new_address_is_a_new_port_and_the_old_one_refuses() {
    let stage = Stage::new();
    let [n1, n2] = ["n1", "n2"].map(|node| stage.address(node));
    stage.play(&["crash n1", r#"{ "restart": "n1", "address": "new" }"#, "advance 3s"]);
    let moved = stage.address("n1");
    assert!(moved != n1 && moved.ip() == n1.ip(), "{moved}");
    assert_connect(n1, Some(ConnectionRefused));
    assert_eq!(stage.client("n3").ask("GET b"), format!("-MOVED 3300 {moved}"));
    stage.play(&["crash n2", r#"{ "restart": "n2", "old-address-of": "n1" }"#, "advance 3s"]);
    assert_eq!(stage.address("n2"), n1);
    assert_connect(n2, Some(ConnectionRefused));
    for swapped in [[n1, moved], [moved, n1]] {
        let restart = |node, other| format!(r#"{{ "restart": "{node}", "old-address-of": "{other}" }}"#);
        stage.play(&["crash n1 n2", &restart("n1", "n2"), &restart("n2", "n1"), "advance 5s"]);
        assert_eq!(["n1", "n2"].map(|node| stage.address(node)), swapped);
        assert!(stage.client("n1").ask("CLUSTER NODES").contains(&format!(
            "{}@{} myself",
            swapped[0],
            swapped[0].port() + 10_000
        )));
    }
    stage.play(&["reset"]);
    assert_eq!(["n1", "n2"].map(|node| stage.address(node)), [n1, n2]);
}

#[test]
fn a_rollout_moves_every_node() {
    let stage = Stage::new();
    assert_eq!(stage.client("n1").ask("SET b 1"), "OK");
    for (address, kept) in [("new", 0), ("reused", 5)] {
        let before = stage.0.addresses();
        let rollout = format!(
            r#"{{ "rollout": "all", "order": "failover-first", "address": "{address}", "id": "{address}" }}"#
        );
        stage.play(&[&rollout, &format!("until end-of:{address} within 10min")]);
        let after = stage.0.addresses();
        assert!(before.iter().zip(&after).all(|(old, new)| old != new), "{before:?} {after:?}");
        assert_eq!(after.iter().filter(|it| before.contains(it)).count(), kept);
    }
    stage.assert_sound();
}

#[test]
fn a_scenario_may_announce_localhost_or_no_endpoint() {
    for (kind, host) in [("hostname", "localhost"), ("unknown-endpoint", "")] {
        let mut scenario = scenario();
        let settings =
            [("cluster-announce-hostname", "localhost"), ("cluster-preferred-endpoint-type", kind)];
        scenario.cluster.settings.extend(settings.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let stage = Stage::of(&scenario);
        assert_eq!(
            stage.client("n3").ask("GET b"),
            format!("-MOVED 3300 {host}:{}", stage.address("n1").port())
        );
    }
}

#[test]
fn clients_are_sent_to_announced_addresses_while_the_real_ports_stay() {
    let first = "127.0.0.1:0".parse().expect("an address");
    let announcement = "192.0.2.7:60000".parse().expect("it is valid");
    let options =
        OpenOptions { announcement: Some(announcement), ..OpenOptions::at(first, Pace::on_demand()) };
    let gateway = Gateway::open_with(&scenario(), 7, options);
    let stage = Stage(gateway.and_then(Gateway::into_background).expect("ports are free"));
    let real = stage.0.addresses();
    assert_eq!(stage.client("n1").ask("GET a"), "-MOVED 15495 192.0.2.7:60002");
    assert_eq!([stage.order("seed any"), stage.order("add-node")], ["192.0.2.7:60007", "e1"]);
    stage.assert_refused("announce cache.example:31,32,31", "the announced ports");
    stage.play(&["announce cache.example:31,21,11,41", "crash n3", "until promoted", "until cluster-ok"]);
    assert_eq!(
        (stage.client("n1").ask("GET a"), stage.0.addresses()),
        ("-MOVED 15495 cache.example:43".to_owned(), real)
    );
    assert!(stage.order("nodes n2").contains(r#""announced":"cache.example:21""#));
}
