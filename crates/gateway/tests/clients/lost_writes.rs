//! Tests for the lost writes of real clients.

use rcsim_gateway::{BackgroundGateway, Gateway, Pace};

use super::{TestClient, scenario};

/// A cluster with a client of n1, which has the slot of the tag `{b}`.
fn start() -> (BackgroundGateway, TestClient) {
    let gateway = Gateway::open(&scenario(), 7, 0, Pace::on_demand()).expect("free ports");
    let cluster = gateway.into_background().expect("sockets work");
    let n1 = connect(&cluster, 0);
    (cluster, n1)
}

fn connect(cluster: &BackgroundGateway, node: usize) -> TestClient {
    TestClient::connect(cluster.addresses()[node].port()).expect("the node listens")
}

fn run(client: &mut TestClient, lines: &[&str]) {
    for line in lines {
        let reply = client.ask(line);
        assert!(
            !reply.contains("ERR") && !reply.contains("MOVED") && !reply.contains("DOWN"),
            "{line}: {reply}"
        );
    }
}

fn lost(cluster: &BackgroundGateway) -> Vec<String> {
    let lost = cluster.lost_writes().expect("rcsim can tell");
    lost.iter().map(|write| format!("{} {}", write.command, String::from_utf8_lossy(&write.key))).collect()
}

const FAILOVER: [&str; 3] = ["RCSIM until promoted", "RCSIM heal", "RCSIM advance 10s"];

#[test]
fn lost_writes_of_every_type_are_listed_also_after_they_were_overwritten() {
    let (cluster, mut n1) = start();
    run(
        &mut n1,
        &[
            "INCR {b}n",
            "RPUSH {b}l a b",
            "SET {b}gone x",
            "XGROUP CREATE {b}x g $ MKSTREAM",
            "RCSIM advance 1s",
        ],
    );
    let writes = [
        "INCR {b}n",
        "LPOP {b}l",
        "DEL {b}gone",
        "SADD {b}s a",
        "HSET {b}h f v",
        "ZADD {b}z 1 a",
        "XADD {b}x * f v",
        "PFADD {b}p a",
        "EXPIRE {b}l 1000",
    ];
    run(&mut n1, &["RCSIM partition n1 guests"]);
    run(&mut n1, &writes);
    run(&mut n1, &["GET {b}n", "SADD {b}s a"]);
    run(&mut n1, &FAILOVER);
    run(&mut connect(&cluster, 3), &["INCR {b}n", "INCR {b}n", "DEL {b}gone"]);
    let expected = writes.map(|line| line.split(' ').take(2).collect::<Vec<_>>().join(" "));
    assert_eq!(lost(&cluster), expected);
}

#[test]
fn expired_evicted_flushed_and_deleted_keys_are_not_lost() {
    let (cluster, mut n1) = start();
    run(&mut n1, &["SET {b}flushed x", "MULTI", "FLUSHALL", "SET {b}flushed y", "EXEC", "SET {b}evicted x"]);
    run(&mut n1, &["CONFIG SET maxmemory-policy allkeys-lru maxmemory 1", "PING", "CONFIG SET maxmemory 0"]);
    run(
        &mut n1,
        &[
            "SET {b}expired x PX 100",
            "SET {b}again x PX 100",
            "SET {b}deleted x",
            "RCSIM advance 1s",
            "SET {b}again y",
        ],
    );
    run(&mut n1, &["RCSIM redis-cli -h n1 DEL {b}deleted", "RCSIM advance 1s"]);
    assert_eq!(n1.ask("KEYS *"), "[{b}again]");
    run(&mut n1, &["RCSIM partition n1"]);
    ["until promoted", "heal", "advance 10s"]
        .iter()
        .for_each(|order| _ = cluster.order(order).expect("it is done"));
    assert_eq!(lost(&cluster), [""; 0]);
}

#[test]
fn a_write_whose_reply_was_lost_is_not_an_acknowledged_one() {
    let (cluster, mut n1) = start();
    run(&mut n1, &["RCSIM partition n1 guests", "RCSIM lose-reply SET {b}2"]);
    n1.send(&["SET {b}1 x", "SET {b}2 x", "SET {b}3 x"]);
    assert_eq!([n1.read_reply().is_some(), n1.read_reply().is_some()], [true, false]);
    cluster.order("until promoted").expect("n4 takes over");
    assert_eq!(lost(&cluster), ["SET {b}1"]);
}

#[test]
fn a_job_that_a_blocked_worker_has_taken_is_not_lost() {
    let (cluster, mut n1) = start();
    let mut worker = connect(&cluster, 0);
    worker.send(&["BLPOP {b}jobs 0"]);
    super::eventually("the worker blocks", || n1.has_info("blocked_clients:1"));
    run(&mut n1, &["RPUSH {b}jobs one"]);
    assert!(worker.read_reply().is_some());
    assert_eq!(lost(&cluster), [""; 0]);
}

#[test]
fn a_command_triggers_a_fault_at_its_node_and_a_failed_wait_says_why() {
    let (cluster, mut n1) = start();
    cluster
        .order(r#"{ "when": { "command": "set", "nth": 2 }, "crash": ["it", "replica-of:it"] }"#)
        .expect("an order");
    assert!(n1.ask("SET a redirected").contains("MOVED"));
    assert_eq!([n1.ask("SET {b}1 x"), n1.ask("SET {b}2 x")], ["OK", "OK"]);
    let why = cluster.order("until promoted within 10s").expect_err("the shard is gone").to_string();
    assert!(why.contains("n1 is down and n4 is down, without a running replica"), "{why}");
    let story = cluster.order("story").expect("an order");
    assert!(story.contains("get the error MOVED from n1") && story.contains("n1 n4"), "{story}");
}

#[test]
fn a_write_is_not_acknowledged_to_a_client_that_has_timed_out() {
    for (gives_up, expected) in [(false, vec!["INCR {b}n"]), (true, vec![])] {
        let (cluster, mut n1) = start();
        let mut other = connect(&cluster, 1);
        run(&mut n1, &["PING"]);
        run(&mut other, &["RCSIM pause n1"]);
        n1.send(&["INCR {b}n"]);
        let waiting = (!gives_up).then_some(n1);
        run(&mut other, &["RCSIM advance 30s", "RCSIM resume n1", "RCSIM advance 10s"]);
        assert_eq!(lost(&cluster), expected);
        drop(waiting);
    }
}
