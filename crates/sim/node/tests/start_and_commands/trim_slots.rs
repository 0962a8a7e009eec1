//! TRIMSLOTS (DV-130). Each case was shown to Redis 8.6.2.

use rcsim_protocol::Version;

use super::data::master_as;
use super::files::{disk, settings};
use super::following::{self, from_master};
use super::recorded::assert_replies_stream_and_events;
use super::support::Bench;

/// Writes to the slots 5061 and 12182, and the deletion of the first.
const WRITES: [&str; 3] = ["SET bar 1", "SET foo 1", "TRIMSLOTS RANGES 1 5061 5061"];

#[test]
fn dv_130_replies_stream_and_events_are_those_of_the_server() {
    assert_replies_stream_and_events(include_str!("../data/trim-slots-8.6.2.txt"), Version::Redis8);
}

#[test]
fn dv_130_a_replica_trims_a_slot_that_its_master_still_seems_to_own() {
    let mut replica = Bench::formed_as(5, Version::Redis8);
    from_master(&mut replica, following::stream(&WRITES));
    assert_eq!(replica.ask("KEYS *").to_string(), "[foo]");
}

#[test]
fn dv_130_the_aof_is_replayed_with_its_trims() {
    let encode = |command: &str| {
        let words: Vec<String> =
            command.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
        format!("*{}\r\n{}", words.len(), words.concat())
    };
    let files = disk("file f seq 1 type i\n", &[("f", WRITES.map(encode).concat().into_bytes())]);
    let mut node = Bench::restart_as(Version::Redis8, settings(&[]), None, files).expect("a new node");
    node.finish_loading();
    assert_eq!(node.ask("KEYS *").to_string(), "[foo]");
}

#[test]
fn dv_130_a_trim_invalidates_cached_keys_and_aborts_their_watchers() {
    let mut node = master_as(Version::Redis8);
    let client = node.connect(2);
    node.ask("SET bar 1");
    for command in ["HELLO 3", "CLIENT TRACKING ON", "GET bar", "WATCH bar"] {
        node.ask_as(client, command);
    }
    node.ask("CLUSTER DELSLOTS 5061");
    node.ask(WRITES[2]);
    assert_eq!(node.replies_to(client)[0].to_string(), "[invalidate [bar]]");
    node.ask_as(client, "MULTI");
    assert_eq!(node.ask_as(client, "EXEC"), rcsim_protocol::Reply::NullArray);
}

#[test]
fn dv_130_a_slot_that_is_being_imported_counts_as_served() {
    let mut node = Bench::formed_as(0, Version::Redis8);
    let owner = super::support::IDS[2];
    assert_eq!(node.ask(&format!("CLUSTER SETSLOT 12182 IMPORTING {owner}")).to_string(), "OK");
    let reply = node.ask("TRIMSLOTS RANGES 1 12181 12183");
    assert_eq!(reply.to_string(), "-ERR the slot 12182 is served by this node");
}
