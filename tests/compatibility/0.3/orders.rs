//! The orders and situations of release 0.3.

use rcsim_gateway::{Gateway, OrderError, Pace, default_cluster};
use serde_json::Value;

fn gateway() -> Gateway {
    Gateway::open(&default_cluster(), 1, 0, Pace::on_demand()).expect("there are free ports")
}

/// `orders.txt` has orders in sequence, each with its reply; `…` stands for any rest.
#[test]
#[ignore = "slow"]
fn every_order_has_its_reply() {
    let mut gateway = gateway();
    for line in include_str!("orders.txt").lines() {
        let (order, expected) = line.split_once(" => ").expect("order => reply");
        let reply = match gateway.order(order) {
            Ok(reply) | Err(OrderError::Refused { why: reply, .. }) => reply,
            Err(error) => panic!("{order}: {error}"),
        };
        let matches = expected.strip_suffix('…').map_or(reply == expected, |start| reply.starts_with(start));
        assert!(matches, "RCSIM {order}: {reply}");
    }
}

#[test]
fn every_situation_has_steps_and_replies_keep_their_keys() {
    let mut gateway = gateway();
    let mut assert_keys = |order: &str, pointer: &str, keys: &str| {
        let reply: Value = serde_json::from_str(&gateway.order(order).expect(order)).expect(order);
        for key in keys.split(' ') {
            assert!(reply.pointer(&format!("{pointer}/{key}")).is_some(), "RCSIM {order} has lost {key}");
        }
    };
    assert_keys("NODES master-of:{b} n2", "/nodes/1", "name host port alive role master slots state");
    assert_keys(
        "ACTIVITY",
        "/0",
        "node connections open_connections commands errors topology_requests lost_replies",
    );
    assert_keys("SITUATIONS", "/0", "name description needs_seed_port");
    assert_keys("SITUATION healthy", "/steps/0", "says");
    let names = include_str!("names.txt").lines().find_map(|line| line.strip_prefix("test-client --list: "));
    for name in names.expect("the situations are listed").split(' ') {
        assert_keys(&format!("SITUATION {name} cart"), "/steps/0", "says orders/0 service");
    }
}
