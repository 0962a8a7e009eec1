//! The keys of a running atomic slot migration on its target (DV-58, DV-59), as the tests of Valkey 9.1 expect them.

use std::sync::Arc;

use rcsim_formats::rdb;
use rcsim_node::replication::StreamChunk;
use rcsim_node::{ClientInput, DiskStep, Input};
use rcsim_protocol::{Command, Reply, RespVersion, Version};

use super::following::{begin_transfer, bulk, from_master, loading, stream};
use super::support::{Bench, IDS};

const JOB: &str = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";

/// Starts the import of the slot of the key `c`, which member 1 owns.
fn establish() -> String {
    format!("CLUSTER SYNCSLOTS ESTABLISH SOURCE {} NAME {JOB} SLOTSRANGE 7365 7365", IDS[1])
}

/// A master that has received twenty keys of the slot.
fn target() -> Bench {
    let mut node = Bench::formed_as(0, Version::Valkey91);
    let source = node.connect(2);
    assert_eq!(node.ask_as(source, &establish()), Reply::ok());
    let commands: Vec<_> =
        (0..20).map(|number| Command::new(["SET", &format!("{{c}}{number}"), "v"])).collect();
    node.input(Input::Client(source, ClientInput::Stream(Arc::new(StreamChunk { commands, bytes: 1 }))));
    node
}

#[test]
fn dv_58_imported_keys_are_neither_scanned_nor_evicted() {
    let mut node = target();
    assert_eq!(node.ask("SCAN 0"), Reply::Array(vec![Reply::bulk("0"), Reply::Array(Vec::new())]));
    for policy in ["allkeys-random", "allkeys-lru"] {
        node.ask("CONFIG SET maxmemory 0");
        node.ask("SET bar v");
        node.ask(&format!("CONFIG SET maxmemory-policy {policy} maxmemory 1"));
        assert_eq!(node.ask("DBSIZE"), Reply::Integer(0));
        assert_eq!(node.ask("CLUSTER COUNTKEYSINSLOT 7365"), Reply::Integer(20), "{policy}");
    }
}

#[test]
fn dv_59_a_snapshot_lists_the_running_import() {
    let mut node = target();
    node.try_ask("SAVE");
    let file = node.serve_disk(None).into_iter().find_map(|step| match step {
        DiskStep::Append { bytes, .. } => Some(bytes),
        _ => None,
    });
    let loaded = rdb::load(&file.expect("a file is written"), None, Version::Valkey91).expect("it is valid");
    let names: Vec<_> = loaded.aux.imports.iter().map(|import| import.name.to_string()).collect();
    assert_eq!(names, [JOB]);
}

#[test]
fn dv_59_a_full_sync_ends_the_import_that_a_replica_has_tracked() {
    let mut replica = Bench::formed_as(3, Version::Redis8);
    let command = establish().replace("SOURCE", "TARGET");
    from_master(&mut replica, stream(&[&command.replace("7365", "5061")]));
    replica.ask("READONLY");
    begin_transfer(&mut replica);
    from_master(&mut replica, bulk(true, 1000, 1000));
    replica.serve_disk(None);
    let load = loading(&replica).expect("the snapshot is loaded");
    replica.input(Input::Loaded { load });
    assert_eq!(replica.ask("KEYS *"), Reply::Array(vec![Reply::bulk("bar")]));
}

#[test]
fn dv_118_info_names_the_reason_of_a_pause() {
    let mut node = Bench::formed_as(0, Version::Valkey91);
    node.ask("CLIENT PAUSE 5000 WRITE");
    let fields =
        ["paused_reason", "paused_actions", "paused_timeout_milliseconds"].map(|field| node.info(field));
    assert_eq!(fields, ["client_pause", "write", "5000"]);
}

/// As seen on Redis 8.6.2.
#[test]
fn dv_60_an_import_has_its_ranges_sorted_and_joined() {
    for (ranges, shown) in [
        ("0 10 11 20", " slots 0-20 source "),
        ("30 40 5 5 6 6 41 50 0 3", " slots 0-3 5-6 30-50 source "),
        ("8 20 0 10 5 6", "-ERR Slot 5 specified multiple times"),
        ("0 10 5 6 9 x", "-ERR Invalid or out of range slot"),
    ] {
        let mut node = Bench::formed_as(1, Version::Redis8);
        let mut reply = node.ask(&format!("CLUSTER MIGRATION IMPORT {ranges}"));
        if !reply.is_error() {
            reply = node.ask("CLUSTER MIGRATION STATUS ALL").as_received(RespVersion::Resp2);
        }
        assert!(reply.to_string().contains(shown), "{ranges}: {reply}");
    }
}
