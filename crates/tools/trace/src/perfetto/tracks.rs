//! Writes tracks and what is on them.

use std::io::{self, Write};

use prost::Message;

use super::schema::{
    CounterDescriptor, DebugAnnotation, EventType, TracePacket, TrackDescriptor, TrackEvent,
};
use crate::Secrets;

/// The number of the only sequence of packets.
const SEQUENCE: u32 = 1;
/// Children are ordered by their rank.
const BY_RANK: i32 = 3;
/// The tag of a packet in a trace: field 1, with a length.
const PACKET_TAG: u8 = 0x0A;

/// A track, by its number in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Track(u64);

/// What is known of an event besides its time and name.
pub(super) type Annotations = Vec<DebugAnnotation>;

/// The file. After an error nothing more is written.
pub(super) struct TrackWriter<W: Write> {
    sink: W,
    secrets: Secrets,
    buffer: Vec<u8>,
    tracks: u64,
    pub(super) error: Option<io::Error>,
}

impl<W: Write> TrackWriter<W> {
    pub(super) fn new(sink: W, secrets: Secrets) -> TrackWriter<W> {
        TrackWriter { sink, secrets, buffer: Vec::new(), tracks: 0, error: None }
    }

    /// A track, or a group of tracks, which are ordered by `rank`.
    pub(super) fn track(&mut self, parent: Option<Track>, rank: usize, name: &str) -> Track {
        self.describe(parent, rank, name, None)
    }

    /// A counter.
    pub(super) fn counter(&mut self, parent: Track, rank: usize, name: &str, unit: &str) -> Track {
        let unit_name = Some(unit.to_owned());
        self.describe(Some(parent), rank, name, Some(CounterDescriptor { unit_name }))
    }

    fn describe(
        &mut self,
        parent: Option<Track>,
        rank: usize,
        name: &str,
        counter: Option<CounterDescriptor>,
    ) -> Track {
        self.tracks += 1;
        self.write(&TracePacket {
            track_descriptor: Some(TrackDescriptor {
                uuid: Some(self.tracks),
                name: Some(self.secrets.masked(name)),
                parent_uuid: parent.map(|parent| parent.0),
                child_ordering: counter.is_none().then_some(BY_RANK),
                counter,
                sibling_order_rank: Some(rank as i32),
                description: None,
            }),
            ..TracePacket::default()
        });
        Track(self.tracks)
    }

    /// A slice begins.
    pub(super) fn begin(&mut self, track: Track, at_ns: u64, name: &str, annotations: Annotations) {
        let event = TrackEvent { debug_annotations: annotations, ..named(name) };
        self.event(track, at_ns, EventType::SliceBegin, event);
    }

    /// The last slice ends.
    pub(super) fn end(&mut self, track: Track, at_ns: u64) {
        self.event(track, at_ns, EventType::SliceEnd, TrackEvent::default());
    }

    /// A whole slice.
    pub(super) fn slice(
        &mut self,
        track: Track,
        from_ns: u64,
        to_ns: u64,
        name: &str,
        annotations: Annotations,
    ) {
        self.begin(track, from_ns, name, annotations);
        self.end(track, to_ns);
    }

    /// Something without a duration.
    pub(super) fn instant(&mut self, track: Track, at_ns: u64, name: &str, annotations: Annotations) {
        let event = TrackEvent { debug_annotations: annotations, ..named(name) };
        self.event(track, at_ns, EventType::Instant, event);
    }

    /// An end of an arrow. Both have the same number.
    pub(super) fn arrow_end(&mut self, track: Track, at_ns: u64, name: &str, arrow: u64) {
        self.event(track, at_ns, EventType::Instant, TrackEvent { flow_ids: vec![arrow], ..named(name) });
    }

    /// A new value of a counter.
    pub(super) fn count(&mut self, track: Track, at_ns: u64, value: i64) {
        let event = TrackEvent { counter_value: Some(value), ..TrackEvent::default() };
        self.event(track, at_ns, EventType::Counter, event);
    }

    /// Passes on what is in a buffer.
    pub(super) fn flush(&mut self) {
        if self.error.is_none() {
            self.error = self.sink.flush().err();
        }
    }

    fn event(&mut self, track: Track, at_ns: u64, kind: EventType, mut event: TrackEvent) {
        if !self.secrets.is_empty() {
            let values = event.debug_annotations.iter_mut().flat_map(|it| &mut it.string_value);
            for text in values.chain(&mut event.name) {
                *text = self.secrets.masked(text);
            }
        }
        self.write(&TracePacket {
            timestamp: Some(at_ns),
            trusted_packet_sequence_id: Some(SEQUENCE),
            track_event: Some(TrackEvent { r#type: Some(kind as i32), track_uuid: Some(track.0), ..event }),
            track_descriptor: None,
        });
    }

    fn write(&mut self, packet: &TracePacket) {
        if self.error.is_some() {
            return;
        }
        self.buffer.clear();
        self.buffer.push(PACKET_TAG);
        let encoded = packet.encode_length_delimited(&mut self.buffer);
        encoded.expect("a vector grows as needed");
        self.error = self.sink.write_all(&self.buffer).err();
    }
}

/// Whether a file begins as ours do: with nothing but the description of the run's track.
pub(crate) fn is_own_file(beginning: &[u8]) -> bool {
    let Some(packets) = beginning.strip_prefix(&[PACKET_TAG]) else { return false };
    let Ok(TracePacket { track_descriptor: Some(track), trusted_packet_sequence_id: None, .. }) =
        TracePacket::decode_length_delimited(packets)
    else {
        return false;
    };
    track.uuid == Some(1) && track.child_ordering == Some(BY_RANK) && track.sibling_order_rank == Some(0)
}

fn named(name: &str) -> TrackEvent {
    TrackEvent { name: Some(name.to_owned()), ..TrackEvent::default() }
}

pub(super) fn text(name: &str, text: impl Into<String>) -> DebugAnnotation {
    DebugAnnotation {
        name: Some(name.to_owned()),
        string_value: Some(text.into()),
        ..DebugAnnotation::default()
    }
}

pub(super) fn number(name: &str, number: u64) -> DebugAnnotation {
    DebugAnnotation {
        name: Some(name.to_owned()),
        int_value: Some(i64::try_from(number).unwrap_or(i64::MAX)),
        ..DebugAnnotation::default()
    }
}

/// A track that is always in one state, or in none.
#[derive(Clone, Debug)]
pub(super) struct StateTrack {
    track: Track,
    shown: Option<String>,
}

impl StateTrack {
    pub(super) fn new(track: Track) -> StateTrack {
        StateTrack { track, shown: None }
    }

    /// Shows the state from now on. The annotations say why it changed.
    pub(super) fn show<W: Write>(
        &mut self,
        writer: &mut TrackWriter<W>,
        at_ns: u64,
        state: Option<&str>,
        why: &dyn Fn() -> Annotations,
    ) {
        if self.shown.as_deref() == state {
            return;
        }
        if self.shown.take().is_some() {
            writer.end(self.track, at_ns);
        }
        if let Some(state) = state {
            writer.begin(self.track, at_ns, state, why());
            self.shown = Some(state.to_owned());
        }
    }
}

/// Tracks with the same name, which Perfetto shows as one: slices that overlap are on different ones.
#[derive(Clone, Debug)]
pub(super) struct Lanes {
    parent: Track,
    rank: usize,
    name: String,
    /// The tracks, with the end of the last slice on each.
    tracks: Vec<(Track, u64)>,
}

impl Lanes {
    pub(super) fn new(parent: Track, rank: usize, name: &str) -> Lanes {
        Lanes { parent, rank, name: name.to_owned(), tracks: Vec::new() }
    }

    /// Writes a slice. The slices must come in the order of their ends, or in that of their beginnings.
    pub(super) fn slice<W: Write>(
        &mut self,
        writer: &mut TrackWriter<W>,
        from_ns: u64,
        to_ns: u64,
        name: &str,
        annotations: Annotations,
    ) {
        let free = self.tracks.iter().position(|(_, end_ns)| *end_ns <= from_ns);
        let lane = free.unwrap_or_else(|| {
            self.tracks.push((writer.track(Some(self.parent), self.rank, &self.name), 0));
            self.tracks.len() - 1
        });
        self.tracks[lane].1 = to_ns;
        writer.slice(self.tracks[lane].0, from_ns, to_ns, name, annotations);
    }
}
