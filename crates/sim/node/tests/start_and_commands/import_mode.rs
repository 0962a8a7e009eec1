//! Valkey's import mode (DV-131).

use rcsim_protocol::Version;

use super::data::master_as;
use super::recorded::assert_replies_stream_and_events;
use super::support::Bench;

#[test]
fn dv_131_replies_stream_and_events_are_those_of_the_servers() {
    for version in [Version::Valkey81, Version::Valkey90, Version::Valkey91] {
        assert_replies_stream_and_events(include_str!("../data/import-mode.txt"), version);
    }
}

#[test]
fn dv_131_only_the_import_source_has_the_flag_and_sees_expired_keys() {
    let mut node = Bench::formed_with(0, Version::Valkey90, |settings| {
        settings.set("import-mode", "yes").expect("a valid setting");
    });
    let source = node.connect(2);
    node.ask_as(source, "CLIENT IMPORT-SOURCE ON");
    node.ask_as(source, "SET bar a PXAT 1");
    assert_eq!(node.ask("GET bar").to_string(), "(nil)");
    assert_eq!(node.ask_as(source, "GET bar").to_string(), "a");
    assert!(node.ask("CLIENT INFO").to_string().contains(" flags=N "));
    node.ask_as(source, "RESET");
    assert!(node.ask_as(source, "CLIENT INFO").to_string().contains(" flags=I "));
}

#[test]
fn dv_131_eviction_resumes_when_import_mode_ends() {
    let mut node = master_as(Version::Valkey81);
    node.ask("SET k a");
    node.ask("CONFIG SET import-mode yes maxmemory 1 maxmemory-policy allkeys-lru");
    assert_eq!(node.ask("DBSIZE").to_string(), "1");
    node.ask("CONFIG SET import-mode no");
    assert_eq!(node.ask("DBSIZE").to_string(), "0");
}

#[test]
fn dv_131_an_expired_key_that_is_kept_is_no_source_of_a_union() {
    let mut node = master_as(Version::Valkey91);
    for command in ["CONFIG SET import-mode yes", "ZADD z 1 a", "PEXPIREAT z 1"] {
        node.ask(command);
    }
    assert_eq!(node.ask("ZUNIONSTORE {z}2 1 z").to_string(), "0");
}
