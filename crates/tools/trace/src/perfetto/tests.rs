//! Small traces, read back and checked as the importer of Perfetto does it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use prost::Message;
use rcsim_observe::{ClientFailure, ClientFailureKind};

use super::schema::{EventType, Trace};
use super::tracks::{Lanes, StateTrack};
use super::*;

/// What Perfetto's importer demands of a trace: tracks are described, slices are nested and end, arrows have two ends.
fn check(bytes: &[u8]) -> Trace {
    let trace = Trace::decode(bytes).expect("a trace");
    let described: BTreeSet<u64> =
        trace.packet.iter().filter_map(|packet| packet.track_descriptor.as_ref()?.uuid).collect();
    let mut events: Vec<_> = trace.packet.iter().filter(|packet| packet.track_event.is_some()).collect();
    // Perfetto sorts by time, too, and keeps the order of the file for what is simultaneous.
    events.sort_by_key(|packet| packet.timestamp);
    let mut open = BTreeMap::<u64, u32>::new();
    let mut arrows = BTreeMap::<u64, u32>::new();
    for packet in events {
        assert!(packet.timestamp.is_some() && packet.trusted_packet_sequence_id.is_some());
        let event = packet.track_event.as_ref().expect("only events are here");
        let track = event.track_uuid.expect("a track");
        assert!(described.contains(&track), "track {track} is not described");
        let depth = open.entry(track).or_default();
        match event.r#type() {
            EventType::SliceBegin => *depth += 1,
            EventType::SliceEnd => *depth = depth.checked_sub(1).expect("no slice is open on the track"),
            _ => {}
        }
        event.flow_ids.iter().for_each(|arrow| *arrows.entry(*arrow).or_default() += 1);
    }
    assert!(open.values().all(|depth| *depth == 0), "a slice has no end");
    assert!(arrows.values().all(|ends| *ends <= 2));
    trace
}

fn written(write: impl FnOnce(&mut TrackWriter<&mut Vec<u8>>, Track)) -> Trace {
    let mut bytes = Vec::new();
    let mut writer = TrackWriter::new(&mut bytes, Secrets::default());
    let track = writer.track(None, 0, "run");
    write(&mut writer, track);
    drop(writer);
    check(&bytes)
}

fn names(trace: &Trace) -> Vec<(u64, String)> {
    let event = |packet: &schema::TracePacket| {
        Some((
            packet.timestamp?,
            packet.track_event.as_ref()?.name.clone().unwrap_or_else(|| "end".to_owned()),
        ))
    };
    trace.packet.iter().filter_map(event).collect()
}

#[test]
fn a_state_is_one_slice_however_often_it_is_shown() {
    let trace = written(|writer, track| {
        let mut state = StateTrack::new(track);
        for (at_ns, shown) in [(1, Some("ok")), (2, Some("ok")), (3, Some("fail")), (9, None)] {
            state.show(writer, at_ns, shown, &Vec::new);
        }
    });
    let expected = [(1, "ok"), (3, "end"), (3, "fail"), (9, "end")];
    assert_eq!(names(&trace), expected.map(|(at_ns, name)| (at_ns, name.to_owned())));
}

#[test]
fn slices_that_overlap_are_on_different_tracks_with_the_same_name() {
    let trace = written(|writer, track| {
        let mut lanes = Lanes::new(track, 0, "fsync");
        for (from_ns, to_ns) in [(0, 10), (5, 12), (10, 13)] {
            lanes.slice(writer, from_ns, to_ns, "file", Vec::new());
        }
    });
    let tracks = trace.packet.iter().filter_map(|packet| packet.track_descriptor.as_ref()?.name.as_deref());
    assert_eq!(tracks.collect::<Vec<_>>(), ["run", "fsync", "fsync"]);
}

#[test]
fn a_client_has_its_failures_by_reason() {
    let mut bytes = Vec::new();
    let mut trace = PerfettoTrace::new(&mut bytes, "x, seed 1", vec!["app".to_owned()], Secrets::default());
    let failure = ClientFailure {
        client: 0,
        node: Some(Place(0)),
        why: Arc::from("CLUSTERDOWN"),
        kind: ClientFailureKind::Failed,
        count: 7,
        first_ns: 5,
        last_ns: 8,
    };
    trace.names.places = vec!["n1".to_owned()];
    let summary = Summary { client_failures: vec![failure], names: trace.names.clone(), ..empty_summary() };
    trace.finish(&summary).expect("a vector");
    drop(trace);
    let trace = check(&bytes);
    assert_eq!(names(&trace), [(5, "CLUSTERDOWN".to_owned()), (8, "end".to_owned())]);
}

fn empty_summary() -> Summary {
    Summary {
        scenario: "x".to_owned(),
        seed: 1,
        verdict: rcsim_observe::Verdict::Passed,
        fingerprint: String::new(),
        sim_ns: 10,
        events: 0,
        messages: 0,
        findings: Vec::new(),
        faults: Vec::new(),
        coverage: BTreeMap::new(),
        programs: Vec::new(),
        clients: Default::default(),
        availability: Vec::new(),
        client_failures: Vec::new(),
        losses: Vec::new(),
        late_writes: Vec::new(),
        ending: Default::default(),
        consistency: None,
        failovers: Vec::new(),
        nodes: Vec::new(),
        expectations: Vec::new(),
        records: Vec::new(),
        operations: Vec::new(),
        names: Names::default(),
        judgement: Default::default(),
        impact: Default::default(),
        circumstances: Default::default(),
        applications: Vec::new(),
        unchecked: Vec::new(),
        is_aborted: false,
        best_confirmation: None,
        catalogue: Vec::new(),
    }
}
