//! Tests of the rules in which the libraries differ. Node 1 has the map, and node 2 owns all slots.

use super::*;

/// A client whose first write waits for its connection to node 2, which has the number 1.
fn dialling(profile: &str) -> ClientDriver {
    let mut driver = ClientDriver::new(|setup| {
        setup.policy = crate::profile(profile).expect("a profile").policy.clone();
        setup.pace.interval_ns = 3_600_000 * MS;
    });
    driver.input(ClientEvent::Start);
    driver.input(ClientEvent::Connected(0));
    let map = match driver.client.setup.policy.map {
        MapSource::Nodes => nodes("0-16383", ""),
        _ => all_slots(2),
    };
    assert_eq!(connects(&driver.input(ClientEvent::Reply(0, map))), [(1, 2)]);
    driver
}

/// A reply to CLUSTER NODES with the slots of node 2 and of node 1.
fn nodes(of_second: &str, of_first: &str) -> Reply {
    Reply::bulk(format!(
        "a 10.0.0.1:1@10001 master - 0 0 2 connected {of_first}\nb 10.0.0.1:2@10002 master - 0 0 1 connected {of_second}\n"
    ))
}

/// What happened while node 2 refused all connections, each with its time in ms.
#[derive(Debug, Default)]
struct Outage {
    dials: Vec<u64>,
    maps: Vec<u64>,
    ends: Vec<(u64, OperationOutcome)>,
}

/// Lets node 2 refuse every connection for this long. Node 1 answers each request for the map with `map`.
fn outage(driver: &mut ClientDriver, length_ms: u64, map: &Reply) -> Outage {
    let mut outage = Outage::default();
    let mut inputs = vec![ClientEvent::Closed(1, ConnectionEnd::Refused)];
    for ms in 0..length_ms {
        driver.now_ns = ms * MS;
        inputs.push(ClientEvent::Wake);
        while let Some(input) = inputs.pop() {
            for effect in driver.input(input) {
                match effect {
                    ClientEffect::Connect { conn, address } if address.port() == 2 => {
                        outage.dials.push(ms);
                        inputs.push(ClientEvent::Closed(conn, ConnectionEnd::Refused));
                    }
                    ClientEffect::Connect { conn, .. } => inputs.push(ClientEvent::Connected(conn)),
                    ClientEffect::Send { conn, command } if command.is(0, "cluster") => {
                        outage.maps.push(ms);
                        inputs.push(ClientEvent::Reply(conn, map.clone()));
                    }
                    ClientEffect::Send { conn, .. } => inputs.push(ClientEvent::Reply(conn, Reply::ok())),
                    ClientEffect::Done { operation, .. } => outage.ends.push((ms, operation.outcome)),
                    _ => {}
                }
            }
        }
    }
    outage
}

fn failed(why: &str) -> OperationOutcome {
    OperationOutcome::Failed(why.into())
}

/// Two seconds of an outage for go-redis, whose refresh asks node 1 first.
fn outage_of_go_redis(map: &Reply) -> Outage {
    let mut driver = dialling("go-redis");
    driver.client.refresh.avoid(address(2));
    outage(&mut driver, 2_000, map)
}

#[test]
fn go_redis_finds_the_new_master_after_its_fifth_dial() {
    let outage = outage_of_go_redis(&all_slots(1));
    assert_eq!(outage.dials, [100, 200, 300, 400], "after the first");
    assert_eq!(outage.maps, [400]);
    assert_eq!(outage.ends, [(410, OperationOutcome::Written)]);
}

#[test]
fn go_redis_spends_its_other_attempts_without_a_dial_if_the_new_map_names_the_same_node() {
    let outage = outage_of_go_redis(&all_slots(2));
    assert_eq!(outage.dials, [100, 200, 300, 400], "after the first");
    assert_eq!(outage.maps, [400]);
    assert_eq!(outage.ends, [(430, failed("connection refused"))]);
}

#[test]
fn go_redis_9_23_dials_five_times_for_each_of_four_attempts_and_keeps_its_map_for_a_minute() {
    let outage = outage(&mut dialling("go-redis@9.23"), 61_000, &all_slots(1));
    assert_eq!(outage.ends, [(1_630, failed("connection refused"))]);
    assert_eq!(outage.dials.iter().filter(|ms| **ms < 60_000).count(), 19, "after the first");
    assert!(matches!(outage.maps[..], [60_000..61_000]), "{outage:?}");
}

#[test]
fn lettuce_refreshes_at_its_reconnects_but_leaves_a_command_with_the_failed_master() {
    let outage = outage(&mut dialling("lettuce"), 61_000, &nodes("", "0-16383"));
    assert_eq!(outage.maps, [8_191, 16_383, 32_767]);
    assert_eq!(outage.ends, [(60_000, failed("no connection in time"))]);
}

#[test]
fn lettuce_moves_a_command_when_the_cluster_has_forgotten_its_node() {
    let alone = Reply::bulk("a 10.0.0.1:1@10001 master - 0 0 2 connected 0-16383\n");
    assert_eq!(outage(&mut dialling("lettuce"), 9_000, &alone).ends, [(8_191, OperationOutcome::Written)]);
}

#[test]
fn a_timeout_of_lettuce_keeps_the_connection_and_the_map_and_its_late_reply_counts_for_nothing() {
    let mut driver = dialling("lettuce");
    driver.input(ClientEvent::Connected(1));
    let effects = driver.wake_after(60_000 * MS);
    assert_eq!(outcomes(&effects), [OperationOutcome::Unknown]);
    assert!(!effects.contains(&ClientEffect::Close { conn: 1 }) && sent(&effects).is_empty(), "{effects:?}");
    assert_eq!(sent(&driver.wake_after(3_540_000 * MS)), [(1, "SET c1:0 2".to_owned())]);
    assert_eq!(outcomes(&driver.input(ClientEvent::Reply(1, Reply::ok()))), []);
    assert_eq!(outcomes(&driver.input(ClientEvent::Reply(1, Reply::ok()))), [OperationOutcome::Written]);
}

#[test]
fn node_redis_ends_a_queued_command_after_five_seconds_and_refreshes_only_then() {
    let outage = outage(&mut dialling("node-redis"), 20_000, &all_slots(1));
    assert_eq!(outage.ends, [(5_000, failed("no connection in time"))]);
    assert_eq!(outage.maps, [5_150], "the new map ends the reconnects");
}

#[test]
fn node_redis_gives_up_a_command_that_it_has_sent() {
    let mut driver = dialling("node-redis");
    driver.input(ClientEvent::Connected(1));
    assert_eq!(outcomes(&driver.wake_after(600_000 * MS)), [], "it has no timeout for a reply");
    assert_eq!(
        outcomes(&driver.input(ClientEvent::Closed(1, ConnectionEnd::Reset))),
        [OperationOutcome::Unknown]
    );
}

#[test]
fn ioredis_resends_the_commands_of_a_silent_node_two_seconds_after_it_has_left_the_map() {
    let mut driver = dialling("ioredis");
    driver.input(ClientEvent::Connected(1));
    driver.client.refresh.want(0);
    assert_eq!(connects(&driver.wake_after(MS)), [(2, 2)]);
    assert_eq!(sent(&driver.wake_after(1_000 * MS)), [(0, "CLUSTER SLOTS".to_owned())]);
    driver.input(ClientEvent::Reply(0, all_slots(1)));
    let closes = [1_999, 1].map(|ms| driver.wake_after(ms * MS).contains(&ClientEffect::Close { conn: 1 }));
    assert_eq!(closes, [false, true]);
    driver.wake_after(100 * MS);
    driver.input(ClientEvent::Reply(0, all_slots(1)));
    assert_eq!(sent(&driver.input(ClientEvent::Connected(3))), [(3, "SET c1:0 1".to_owned())]);
}
