//! The several databases of a Valkey 9 cluster (DV-57). The replies are those of Valkey 9.1.0.

use rcsim_protocol::{Reply, Settings, Version};

use super::following::{from_master, stream};
use super::support::{Bench, IDS};

/// A member of a formed cluster with four databases. The slots of the keys `b` and `bar` belong to member 0.
fn member(index: usize) -> Bench {
    Bench::formed_with(index, Version::Valkey91, |settings: &mut Settings| settings.cluster_databases = 4)
}

fn run(node: &mut Bench, commands: &[&str]) {
    for command in commands {
        let reply = node.ask(command);
        assert!(!reply.is_error(), "{command}: {reply}");
    }
}

fn keys_by_database(node: &mut Bench) -> Vec<String> {
    let text = node.ask("INFO keyspace").to_string();
    text.split("db").skip(1).filter_map(|line| Some(line.split_once(',')?.0.replace("keys=", ""))).collect()
}

#[test]
fn dv_57_each_client_has_its_own_database() {
    let mut node = member(0);
    let other = node.connect(2);
    run(&mut node, &["SELECT 3", "SET bar three"]);
    assert_eq!(node.ask_as(other, "GET bar"), Reply::Null);
    assert_eq!(node.ask_as(other, "CLUSTER COUNTKEYSINSLOT 5061"), Reply::Integer(0));
    assert_eq!(node.ask("CLUSTER COUNTKEYSINSLOT 5061"), Reply::Integer(1));
    assert_eq!(node.ask("SELECT 4"), Reply::err("DB index is out of range"));
    assert_eq!(node.ask("GET bar"), Reply::bulk("three"));
    run(&mut node, &["RESET"]);
    assert_eq!(node.ask("GET bar"), Reply::Null);
}

#[test]
fn dv_57_flushdb_empties_one_database_and_flushall_all() {
    let mut node = member(0);
    run(
        &mut node,
        &["SET bar 0", "COPY bar bar DB 1", "COPY bar {bar}2 DB 2", "MOVE bar 3", "SELECT 1", "FLUSHDB"],
    );
    assert_eq!(keys_by_database(&mut node), ["2:1", "3:1"]);
    assert!(node.ask("CLUSTER FLUSHSLOTS").is_error(), "other databases have keys");
    run(&mut node, &["FLUSHALL"]);
    assert!(keys_by_database(&mut node).is_empty());
}

#[test]
fn dv_57_keys_expire_and_are_evicted_in_a_database_that_nobody_has_selected() {
    let mut node = member(0);
    run(&mut node, &["SELECT 2", "SET bar v PX 50", "SET b v", "SELECT 0", "DBSIZE"]);
    node.tick_after(100);
    assert_eq!(keys_by_database(&mut node), ["2:1"]);
    run(&mut node, &["CONFIG SET maxmemory-policy allkeys-lru maxmemory 1"]);
    assert!(keys_by_database(&mut node).is_empty());
}

#[test]
fn dv_57_watch_and_blocking_commands_see_only_their_database() {
    let mut node = member(0);
    let waiter = node.connect(2);
    let writer = node.connect(3);
    node.ask_as(waiter, "SELECT 1");
    assert_eq!(node.try_ask_as(waiter, "BLPOP b 0"), None);
    run(&mut node, &["SELECT 2", "WATCH b", "SELECT 0"]);
    node.ask_as(writer, "RPUSH b job");
    assert!(node.replies_to(waiter).is_empty());
    node.ask_as(writer, "MOVE b 1");
    assert_eq!(node.replies_to(waiter), [Reply::Array(vec![Reply::bulk("b"), Reply::bulk("job")])]);
    run(&mut node, &["MULTI"]);
    assert_eq!(node.ask("EXEC"), Reply::Array(Vec::new()));
}

#[test]
fn dv_57_a_replica_writes_where_the_stream_has_selected_whatever_its_clients_select() {
    let mut replica = member(3);
    from_master(&mut replica, stream(&["SELECT 2", "SET bar two"]));
    run(&mut replica, &["READONLY", "SELECT 1", "DBSIZE"]);
    from_master(&mut replica, stream(&["SET b two"]));
    assert_eq!(keys_by_database(&mut replica), ["2:2"]);
}

#[test]
fn dv_57_no_key_changes_its_database_while_its_slot_is_open() {
    let mut node = member(0);
    run(&mut node, &["SELECT 1", "SET bar v", &format!("CLUSTER SETSLOT 5061 MIGRATING {}", IDS[1])]);
    for command in ["MOVE bar 2", "COPY bar bar DB 2"] {
        assert!(node.ask(command).to_string().contains("TRYAGAIN"), "{command}");
    }
    run(&mut node, &["GET bar", "SELECT 0"]);
    assert!(node.ask("GET bar").to_string().contains("ASK"));
    run(&mut node, &["MULTI", "SELECT 1", "GET bar"]);
    assert_eq!(node.ask("EXEC"), Reply::Array(vec![Reply::ok(), Reply::bulk("v")]));
}

#[test]
fn dv_94_a_user_may_use_only_its_databases() {
    let mut node = member(0);
    run(&mut node, &["ACL SETUSER u on nopass ~* +@all db=1,2", "AUTH u any"]);
    let is_denied = |node: &mut Bench, command| node.ask(command).to_string().contains("NOPERM");
    assert!(is_denied(&mut node, "GET bar") && is_denied(&mut node, "SELECT 3"));
    run(&mut node, &["SELECT 1", "SET bar v", "COPY bar bar DB 2", "FLUSHDB", "CLUSTER FLUSHSLOT 1"]);
    assert!(is_denied(&mut node, "MOVE bar 0") && is_denied(&mut node, "FLUSHALL"));
}
