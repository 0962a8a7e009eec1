//! Tests of `--trace` for Perfetto and Wireshark.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use etherparse::{SlicedPacket, TransportSlice};
use pcap_file::pcapng::{Block, PcapNgReader};
use prost::Message;
use rcsim_protocol::Registry;
use rcsim_protocol::bus::{MessageKind, codec};
use rcsim_trace::perfetto::schema::{Trace, TrackEvent};
use serde_json::Value;

use crate::binary::{CommandOutput, path, run_text, scratch};

/// A failover within a few seconds, with clients.
const CRASH: &str = r#"{
  "name": "a crash",
  "cluster": { "settings": { "cluster-node-timeout": "1s" } },
  "clients": [{ "name": "app", "rate": "20/s" }],
  "timeline": [{ "at": "2s", "crash": "n1" }],
  "until": "8s"
}"#;

/// Runs the scenario with a trace in each of these files.
fn traced(names: &[&str]) -> (CommandOutput, Vec<PathBuf>) {
    let files: Vec<PathBuf> = names.iter().map(|name| scratch(name)).collect();
    let traces = files.iter().flat_map(|file| ["--trace", path(file)]);
    let ended = run_text(CRASH, &["--format", "json"].into_iter().chain(traces).collect::<Vec<_>>());
    (ended, files)
}

#[test]
fn traces_of_all_formats_come_from_one_run_and_do_not_change_it() {
    let (ended, files) = traced(&["all.ndjson", "all.pftrace", "all.pcapng", "all.pcap"]);
    let fingerprint = |ended: &CommandOutput| -> Value {
        let summary: Value = serde_json::from_str(&ended.stdout).expect("an object");
        summary["fingerprint"].clone()
    };
    assert_eq!(fingerprint(&ended), fingerprint(&run_text(CRASH, &["--format", "json"])));
    let begins_with = |index: usize, bytes: &[u8]| {
        let written: Vec<u8> = fs::read(&files[index]).expect("the file is written");
        assert!(written.len() > 1_000 && written.starts_with(bytes), "{}", files[index].display());
    };
    begins_with(0, b"{\"at_ms\"");
    begins_with(1, &[0x0A]);
    begins_with(2, &[0x0A, 0x0D, 0x0D, 0x0A]);
    begins_with(3, &[0x4D, 0x3C, 0xB2, 0xA1]);
}

#[test]
fn a_capture_has_the_messages_of_the_bus_and_the_commands_of_clients_byte_for_byte() {
    let (_, files) = traced(&["bytes.pcapng"]);
    let mut reader = PcapNgReader::new(fs::File::open(&files[0]).expect("the capture")).expect("pcapng");
    let mut registry = Registry::new();
    let mut kinds = BTreeSet::new();
    let mut streams = BTreeMap::new();
    while let Some(block) = reader.next_block() {
        let (block, _) = block.expect("a block");
        let Block::EnhancedPacket(packet) = block else { continue };
        let sliced = SlicedPacket::from_ip(&packet.data).expect("an IP packet");
        let Some(TransportSlice::Tcp(tcp)) = sliced.transport else { panic!("it is no TCP") };
        let payload = tcp.payload();
        if payload.starts_with(b"RCmb") {
            let message = codec::decode(payload, &mut registry).expect("a whole message");
            kinds.insert(message.kind() as u8);
        } else if !payload.is_empty() {
            *streams.entry(tcp.destination_port()).or_insert(0) += 1;
        }
    }
    for kind in [MessageKind::Ping, MessageKind::Pong, MessageKind::AuthRequest, MessageKind::AuthAck] {
        assert!(kinds.contains(&(kind as u8)), "{} is missing", kind.name());
    }
    assert!(streams[&6379] > 100, "commands and replication: {streams:?}");
}

#[test]
fn a_perfetto_trace_shows_roles_events_with_reasons_messages_and_faults() {
    let (_, files) = traced(&["shown.pftrace"]);
    let trace = Trace::decode(&fs::read(&files[0]).expect("the trace")[..]).expect("the documented format");
    let tracks = trace.packet.iter().filter_map(|packet| packet.track_descriptor.as_ref());
    let tracks: BTreeSet<&str> = tracks.filter_map(|track| track.name.as_deref()).collect();
    for name in ["a crash, seed 1", "n1", "n6", "app", "events", "thinks of n1", "fsync", "crash-1"] {
        assert!(tracks.contains(name), "{name} is missing in {tracks:?}");
    }
    let events: Vec<&TrackEvent> =
        trace.packet.iter().filter_map(|packet| packet.track_event.as_ref()).collect();
    let named = |name: &str| -> &TrackEvent {
        let found = events.iter().find(|event| event.name.as_deref() == Some(name));
        found.unwrap_or_else(|| panic!("{name} is missing"))
    };
    for name in ["master", "down", "replica of n1", "PFAIL", "FAIL", "crash n1"] {
        named(name);
    }
    let promoted = &named("promoted").debug_annotations;
    assert!(promoted.iter().any(|about| about.name.as_deref() == Some("cause")), "{promoted:?}");
    let asked =
        events.iter().find(|event| event.name.as_deref().is_some_and(|name| name.starts_with("auth-req")));
    let arrow = asked.expect("votes are asked for").flow_ids[0];
    assert_eq!(events.iter().filter(|event| event.flow_ids.contains(&arrow)).count(), 2);
}

#[test]
fn a_name_that_speaks_of_a_tool_gets_a_note_and_json_lines() {
    let (ended, files) = traced(&["run.perfetto.json"]);
    assert_eq!(ended.code, 0);
    assert!(ended.stderr.contains("end its name in .pftrace"), "{}", ended.stderr);
    assert!(fs::read_to_string(&files[0]).is_ok_and(|text| text.starts_with('{')));
}

#[cfg(target_os = "linux")]
#[test]
fn a_capture_that_cannot_be_written_ends_the_run_with_an_error() {
    let file = scratch("full.pcapng");
    drop(fs::remove_file(&file));
    std::os::unix::fs::symlink("/dev/full", &file).expect("a link");
    let ended = crate::binary::rcsim(&["run", "lessons/hello", "--trace", path(&file)]);
    assert_eq!((ended.code, ended.stdout.as_str()), (2, ""));
    assert!(ended.stderr.contains("cannot write"), "{}", ended.stderr);
    assert!(ended.stderr.contains("No space left"), "{}", ended.stderr);
}
