//! No node announces another machine. The clients here only read the addresses in replies, and never connect to them.

use rcsim_gateway::{Gateway, GatewayError, Pace};
use rcsim_scenario::{Action, Address, DiskContents, Span, Target};

use super::{TestClient, scenario, with_client};

/// Checks that a node names no host but 127.0.0.1.
#[track_caller]
fn assert_local(nodes: &str) {
    let mut addresses = nodes.lines().filter_map(|line| line.split(' ').nth(1));
    assert!(nodes.contains("myself") && addresses.all(|it| it.starts_with("127.0.0.1:")), "{nodes}");
    assert!(!nodes.contains("example"), "{nodes}");
}

#[test]
fn orders_that_move_a_node_are_refused() {
    let mut gateway = Gateway::open(&scenario(), 7, 0, Pace::on_demand()).expect("ports are free");
    for (order, key) in [
        (r#"{ "restart": "n1", "address": "new" }"#, "address"),
        (r#"{ "restart": "n1", "address": "new", "version": "valkey-9.0" }"#, "address"),
        (r#"{ "restart": "n1", "old-address-of": "n2" }"#, "old-address-of"),
        (r#"{ "restart": "n1", "settings": { "cluster-announce-ip": "192.0.2.1" } }"#, "cluster-announce-ip"),
        (r#"{ "rollout": "all", "address": "new" }"#, "address"),
        (
            r#"{ "rollout": "all", "settings": { "cluster-announce-hostname": "a.example" } }"#,
            "cluster-announce-hostname",
        ),
        (r#"{ "when": { "event": "promoted" }, "restart": "n1", "address": "new" }"#, "address"),
        (r#"{ "when": { "command": "GET" }, "restart": "n1", "address": "new" }"#, "address"),
    ] {
        let refusal = gateway.act(order).expect_err(order);
        assert!(refusal.ends_with(&format!("another machine; leave out \"{key}\"")), "{order}: {refusal}");
    }
    gateway.act("crash n1").expect("a plain order");
    let (who, simulation) = (Target::Node("n1".to_owned()), gateway.simulation_mut());
    simulation.act(Action::Restart { who, disk: DiskContents::Kept, address: Address::New });
    simulation.run_for(Span::from_secs(3));
    let nodes = simulation.command("n2", ["CLUSTER", "NODES"]).expect("there is an n2").expect("it runs");
    assert_local(&nodes.to_string());
}

#[test]
fn scenarios_that_move_a_node_are_refused() {
    let id = "a".repeat(40);
    let nodes_conf = |address: &str| {
        let line = format!("{id} {address} myself,master - 0 0 1 connected 0-16383");
        format!(
            r#""cluster": {{ "formed": false, "nodes": [{{ "name": "n1", "nodes-conf": ["{line}"] }}] }}"#
        )
    };
    for keys in [
        r#""timeline": [{ "at": "1s", "restart": "n1", "address": "new" }]"#,
        r#""timeline": [{ "at": "1s", "rollout": "all", "address": "new" }]"#,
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
