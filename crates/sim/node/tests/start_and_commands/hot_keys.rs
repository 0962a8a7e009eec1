//! HOTKEYS (DV-133). The expected numbers are those of Redis 8.6.2.

use rcsim_protocol::{Reply, Version};

use super::data::master_as;
use super::following::{self, from_master};
use super::recorded::assert_replies_stream_and_events;
use super::support::Bench;

fn field(node: &mut Bench, name: &str) -> String {
    let Reply::Array(reports) = node.ask("HOTKEYS GET") else { panic!("there is a session") };
    let Reply::Map(fields) = &reports[0] else { panic!("{} is no map", reports[0]) };
    fields.iter().find(|(key, _)| key.to_string() == name).expect("the field is shown").1.to_string()
}

#[test]
fn dv_133_replies_are_those_of_the_server() {
    assert_replies_stream_and_events(include_str!("../data/hot-keys-8.6.2.txt"), Version::Redis8);
}

#[test]
fn dv_133_tracking_stops_after_its_duration() {
    let mut node = master_as(Version::Redis8);
    assert!(!node.ask("INFO").to_string().contains("Hotkeys"));
    node.ask("HOTKEYS START METRICS 2 CPU NET DURATION 1");
    node.ask("GET a");
    assert_eq!(node.info("hotkeys-tracking-active"), "1");
    node.pass(1500);
    node.ask("GET b");
    let names = ["tracking-active", "collection-duration-ms", "by-net-bytes", "by-cpu-time-us"];
    assert_eq!(names.map(|name| field(&mut node, name)), ["0", "1000", "[a 25]", "[]"]);
}

#[test]
fn dv_133_a_sample_has_about_one_in_so_many_commands() {
    let mut node = master_as(Version::Redis8);
    node.ask("HOTKEYS START METRICS 1 NET SAMPLE 4 SLOTS 1 15495");
    (0..400).for_each(|_| _ = node.ask("GET a"));
    assert_eq!(field(&mut node, "net-bytes-all-commands-selected-slots"), "10000");
    let sampled: u64 = field(&mut node, "total-net-bytes").parse().expect("a number");
    assert!((1500..3500).contains(&sampled), "{sampled}");
}

#[test]
fn dv_133_a_command_that_blocks_is_not_counted() {
    let mut node = master_as(Version::Redis8);
    let waiter = node.connect(2);
    node.ask("HOTKEYS START METRICS 1 NET");
    node.try_ask_as(waiter, "BLPOP a 0");
    node.ask("LPUSH a 1");
    assert_eq!(field(&mut node, "by-net-bytes"), "[a 33]");
}

#[test]
fn dv_133_a_replica_counts_the_requests_of_its_master() {
    let mut replica = Bench::formed_as(5, Version::Redis8);
    replica.ask("HOTKEYS START METRICS 1 NET");
    from_master(&mut replica, following::stream(&["MULTI", "SET b 1", "SET b 2", "EXEC", "SET a 1"]));
    assert_eq!(field(&mut replica, "by-net-bytes"), "[b 28 a 27]");
}
