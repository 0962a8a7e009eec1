//! The commands and options that later versions add (DV-90 to DV-97).

use rcsim_node::DiskStep;
use rcsim_protocol::{Command, Reply, Version};

use super::data::master_as;
use super::expiring_fields::told;
use super::following::{self, from_master};
use super::recorded::assert_replies_stream_and_events;
use super::support::Bench;

/// An entry ID so far in the future that XADD with `*` only counts up its sequence number.
const FUTURE: &str = "4102444800000";

#[test]
fn dv_91_dv_92_dv_93_dv_94_dv_95_replies_stream_and_events_are_those_of_the_servers() {
    // The newest releases have some commands that their predecessors call unknown.
    for (version, ..) in Version::ALL.iter().filter(|it| super::recorded::recorded_name(it.0) == it.1) {
        assert_replies_stream_and_events(include_str!("../data/options-later.txt"), *version);
    }
}

#[test]
fn dv_90_a_replica_applies_the_later_commands_of_its_version() {
    let writes = ["SET bar a", "SET bar b IFEQ a", "XADD {bar}x 1 a 1", "XDELEX {bar}x IDS 1 1"];
    for (version, expected) in
        [(Version::Redis74, ["a", "1"]), (Version::Valkey81, ["b", "1"]), (Version::Redis8, ["b", "0"])]
    {
        let mut replica = Bench::formed_as(5, version);
        replica.ask("READONLY");
        from_master(&mut replica, following::stream(&writes));
        assert_eq!(["GET bar", "XLEN {bar}x"].map(|it| told(&mut replica, it)), expected, "{version}");
    }
}

#[test]
fn dv_91_valkey_deletes_a_key_that_is_set_with_a_past_expiry_time() {
    for (version, keys) in [(Version::Redis8, "1"), (Version::Valkey81, "0")] {
        let mut node = master_as(version);
        node.ask("SET k a");
        assert_eq!(["SET k b GET PXAT 1", "DBSIZE"].map(|it| told(&mut node, it)), ["a", keys], "{version}");
    }
}

#[test]
fn dv_93_a_blocked_reader_claims_an_entry_once_it_is_idle_long_enough() {
    let mut node = master_as(Version::Redis8);
    for command in ["XADD x 1 a 1", "XGROUP CREATE x g 0", "XREADGROUP GROUP g alice STREAMS x >"] {
        node.ask(command);
    }
    let bob = node.connect(2);
    assert_eq!(node.try_ask_as(bob, "XREADGROUP GROUP g bob BLOCK 0 CLAIM 500 STREAMS x >"), None);
    node.tick_after(400);
    assert_eq!(node.replies_to(bob), []);
    node.tick_after(100);
    assert_eq!(node.replies_to(bob)[0].to_string(), "[[x [[1-0 [a 1] 500 1]]]]");
    assert_eq!(told(&mut node, "XPENDING x g"), "[1 1-0 1-0 [[bob 1]]]");
}

#[test]
fn dv_93_an_idempotency_id_is_forgotten_after_its_duration_also_by_a_replica() {
    let mut node = master_as(Version::Redis8);
    node.ask("CONFIG SET stream-idmp-duration 2");
    let first = node.ask("XADD x IDMP p i * a 1");
    node.pass(1500);
    assert_eq!(node.ask("XADD x IDMP p i * a 1"), first);
    node.pass(600);
    assert_ne!(node.ask("XADD x IDMP p i * a 1"), first);

    let mut replica = Bench::formed_as(5, Version::Redis8);
    replica.ask("READONLY");
    let writes = ["XADD bar IDMP p i 5-0 a 1", "XADD bar IDMP p i * a 1", "XADD bar IDMP p i 100005-0 a 1"];
    from_master(&mut replica, following::stream(&writes));
    assert_eq!(told(&mut replica, "XRANGE bar - +"), "[[5-0 [a 1]] [100005-0 [a 1]]]");
}

#[test]
fn dv_93_idempotency_ids_survive_a_dump_and_an_aof_rewrite() {
    let mut node = master_as(Version::Redis8);
    for command in [&format!("XADD x {FUTURE} a 1"), "XCFGSET x IDMP-MAXSIZE 7", "XADD x IDMP p i * a 1"] {
        node.ask(command);
    }
    let Reply::Bulk(payload) = node.ask("DUMP x") else { panic!("the key exists") };
    node.ask_command(Command::new([&b"RESTORE"[..], b"x", b"0", &payload, b"REPLACE"]));
    assert_eq!(told(&mut node, "XADD x IDMP p i * a 2"), format!("{FUTURE}-1"));

    node.ask("CONFIG SET aof-use-rdb-preamble no");
    node.try_ask("BGREWRITEAOF");
    let appended = node.serve_disk(None).into_iter().filter_map(|step| match step {
        DiskStep::Append { bytes, .. } => Some(String::from_utf8_lossy(&bytes).into_owned()),
        _ => None,
    });
    let text: String = appended.collect();
    let words = text.lines().filter(|line| !line.starts_with(['*', '$'])).collect::<Vec<_>>().join(" ");
    let expected = format!("XCFGSET x IDMP-DURATION 100 IDMP-MAXSIZE 7 XIDMPRECORD x p i {FUTURE}-1");
    assert!(words.contains(&expected), "{words}");
}

#[test]
fn dv_95_client_filters_select_by_name_flags_and_age() {
    let mut node = master_as(Version::Valkey90);
    let [reader, idle] = [2, 3].map(|number| node.connect(number));
    node.ask_as(reader, "READONLY");
    node.ask_as(idle, "CLIENT SETNAME idle");
    node.pass(3000);
    node.ask_as(reader, "CLIENT SETNAME reader");
    let mut names = |filter: &str| {
        let lines = told(&mut node, &format!("CLIENT LIST SKIPME yes {filter}"));
        lines.split(' ').filter_map(|field| field.strip_prefix("name=")).collect::<Vec<_>>().join(" ")
    };
    let filters = ["FLAGS r", "NOT-FLAGS r", "IDLE 2", "MAXAGE 2", "MAXAGE 9", "NOT-NAME idle"];
    assert_eq!(filters.map(&mut names), ["reader", "idle", "idle", "reader idle", "", "reader"]);
    assert_eq!(told(&mut node, "CLIENT KILL NAME idle"), "1");
}

#[test]
fn dv_95_bgsave_cancel_ends_a_running_save() {
    let mut node = master_as(Version::Valkey81);
    node.ask("BGSAVE");
    assert_eq!(node.info("rdb_bgsave_in_progress"), "1");
    assert_eq!(told(&mut node, "BGSAVE CANCEL"), "Background saving cancelled");
    assert_eq!(node.info("rdb_bgsave_in_progress"), "0");
}

/// Scans from `cursor` until the node redirects or the scan ends. Returns the keys and the last reply.
fn scan_cluster(node: &mut Bench, mut cursor: String) -> (Vec<String>, String) {
    let mut keys = Vec::new();
    loop {
        match node.ask(&format!("CLUSTERSCAN {cursor} COUNT 2")) {
            Reply::Array(parts) => {
                let Reply::Array(found) = &parts[1] else { panic!("{} is no list of keys", parts[1]) };
                keys.extend(found.iter().map(Reply::to_string));
                cursor = parts[0].to_string();
            }
            error => return (keys, error.to_string()),
        }
        if cursor == "0" {
            return (keys, cursor);
        }
    }
}

#[test]
fn dv_96_a_cluster_scan_returns_the_keys_of_a_master_and_leads_to_the_next() {
    let mut node = Bench::formed_as(0, Version::Valkey91);
    node.ask("MSET {b}1 1 {b}2 2 {b}3 3");
    node.ask("SET bar 4");
    let (keys, end) = scan_cluster(&mut node, "0-{06S}-0".to_owned());
    assert_eq!(keys, ["{b}3", "{b}2", "{b}1", "bar"]);
    assert!(end.starts_with("-MOVED 5461 "), "{end}");

    let Reply::Array(first) = node.ask("CLUSTERSCAN 0-{b}-0 COUNT 2") else {
        panic!("the node owns the slot")
    };
    let foreign = format!("zzzzzz{}", &first[0].to_string()[6..]);
    assert_eq!(scan_cluster(&mut node, foreign).0.len(), 4, "another process starts the slot again");
}

#[test]
fn dv_97_a_publisher_gets_its_own_message_after_the_reply() {
    for (version, expected) in
        [(Version::Redis70, ["[message c m]", "1"]), (Version::Redis74, ["1", "[message c m]"])]
    {
        let mut node = master_as(version);
        let client = node.connect(2);
        node.ask_as(client, "HELLO 3");
        node.ask_as(client, "SUBSCRIBE c");
        node.try_ask_as(client, "PUBLISH c m");
        assert_eq!(node.replies_to(client).iter().map(Reply::to_string).collect::<Vec<_>>(), expected);
    }
}
