//! Nodes and shards that are added and removed, and slots that stay half moved.

use std::io::ErrorKind::ConnectionRefused;

use rcsim_scenario::ClientSpec;

use super::scenario;
use super::stage::{Stage, assert_connect};

#[test]
fn a_slot_stays_half_moved_until_the_move_is_finished() {
    let stage = Stage::new();
    let mut n1 = stage.client("n1");
    assert_eq!(n1.ask("MSET {b}1 x {b}2 x {b}3 x {b}4 x"), "OK");
    stage.play(&["move-slot 3300 n2 half"]);
    let counts = || ["n1", "n2"].map(|node| stage.client(node).ask("CLUSTER COUNTKEYSINSLOT 3300"));
    assert_eq!(counts(), ["2", "2"]);
    assert_eq!(n1.ask("GET {b}5"), format!("-ASK 3300 {}", stage.address("n2")));
    for order in ["move-slot 3300 n3", "move-slot 3300 n1", "remove-shard n2"] {
        stage.assert_refused(order, "is half moved to n2");
    }
    stage.play(&["move-slot 3300 n2"]);
    assert_eq!(counts(), ["0", "4"]);
    assert_eq!(n1.ask("GET {b}5"), format!("-MOVED 3300 {}", stage.address("n2")));
    stage.assert_sound();
}

#[test]
fn added_nodes_are_known_to_all_serve_slots_and_take_over() {
    let mut scenario = scenario();
    scenario
        .cluster
        .settings
        .extend(["requirepass", "masterauth"].map(|it| (it.to_owned(), "secret".to_owned())));
    let stage = Stage::of(&scenario);
    let ask = |node, line| stage.client(node).ask_all(&["AUTH secret", line]).remove(1);
    assert_eq!(ask("n1", "SET b 1"), "OK");
    assert_eq!(["add-shard", "add-node replica-of n2"].map(|order| stage.order(order)), ["e1", "e3"]);
    assert_eq!(stage.names(), "n1 n2 n3 n4 n5 n6 e1 e2 e3");
    let table = ask("n6", "CLUSTER NODES");
    assert_eq!((table.lines().count(), table.matches("slave").count()), (9, 5), "{table}");
    stage.play(&["move-slot 3300 e1", "advance 1s", "crash e1", "until promoted", "until slots-covered"]);
    assert_eq!(ask("e2", "GET b"), "1");
    stage.play(&["remove-node e1"]);
    stage.assert_sound();
}

#[test]
fn a_removed_node_is_forgotten_and_stays_away_until_a_reset() {
    let stage = Stage::new();
    let n4 = stage.address("n4");
    stage.assert_refused("remove-node n1", "is a master with slots");
    stage.play(&["remove-node n4"]);
    assert_connect(n4, Some(ConnectionRefused));
    stage.play(&["power-off n5", "remove-node n5", "reboot all"]);
    assert_eq!(stage.order("add-node"), "e1");
    assert_eq!((stage.names(), stage.activity("n4").connections), ("n1 n2 n3 n6 e1".to_owned(), 0));
    assert_eq!(stage.client("n2").ask("CLUSTER NODES").lines().count(), 5);
    stage.assert_refused("restart n4", "n4 has been removed");
    stage.play(&["rollout", "until end-of:rollout-1", "crash n6"]);
    assert_eq!(stage.order("remove-node e1"), "OK, but nodes that do not run have not forgotten it: n6");
    stage.play(&["reset"]);
    assert_eq!((stage.names(), stage.address("n4")), ("n1 n2 n3 n4 n5 n6".to_owned(), n4));
}

#[test]
fn a_removed_shard_leaves_its_slots_and_keys_to_the_others() {
    let stage = Stage::new();
    // Their slots are 3300 and 866.
    assert_eq!(stage.client("n1").ask_all(&["SET b 1", "SET {hello}x 2"]), ["OK", "OK"]);
    stage.play(&["remove-shard n4"]);
    assert_eq!(stage.names(), "n2 n3 n5 n6");
    assert_eq!([stage.client("n3").ask("GET b"), stage.client("n2").ask("GET {hello}x")], ["1", "2"]);
    let info = stage.client("n6").ask("CLUSTER INFO");
    assert!(info.contains("cluster_state:ok") && info.contains("cluster_known_nodes:4"), "{info}");
    stage.play(&["remove-shard n2"]);
    stage.assert_refused("remove-shard n3", "is the only running master");
    stage.assert_sound();
}

#[test]
fn a_scenario_with_clients_has_no_room_for_further_nodes() {
    let mut scenario = scenario();
    scenario.clients.push(ClientSpec::named("c1"));
    Stage::of(&scenario).assert_refused("add-node", "the scenario has clients or programs");
}
