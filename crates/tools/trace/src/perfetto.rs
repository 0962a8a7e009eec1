//! Traces for Perfetto (<https://ui.perfetto.dev>).
//!
//! The run is one group of tracks: faults, then every node with what it is, believes and does, then the clients. States are
//! slices, events are instants with their reasons, and messages are pairs of instants with an arrow.
//!
//! | Module | Contents |
//! |---|---|
//! | [`schema`] | the part of the format that is used |
//! | `tracks` | writes tracks and what is on them |
//! | `node` | the tracks of one node |
//! | `ending` | faults, programs, clients and findings |
//! | `annotations` | what a reader sees of a selected event |

mod annotations;
mod ending;
mod node;
pub mod schema;
mod tracks;

use std::collections::BTreeMap;
use std::io::{self, Write};

use rcsim_observe::summary::Names;
use rcsim_observe::{
    DetailKinds, Details, Event, Observer, Operation, Packet, Place, Record, Summary, WorldView,
};
use rcsim_protocol::bus::MessageKind;

use self::node::NodeTracks;
use self::tracks::{Track, TrackWriter};
use crate::Secrets;
use crate::TraceFile;
pub(crate) use tracks::is_own_file;

/// The interval of the counters.
const SAMPLE_NS: u64 = 100_000_000;
/// In larger clusters PING and PONG are left out: their number grows with the square of the nodes, and no browser could
/// open the trace.
const MAX_NODES_WITH_HEARTBEATS: usize = 100;

/// The order of the groups.
mod rank {
    pub(super) const FINDINGS: usize = 0;
    pub(super) const FAULTS: usize = 1;
    pub(super) const PROGRAMS: usize = 2;
    pub(super) const NODES: usize = 10;
    pub(super) const CLIENTS: usize = i32::MAX as usize;
}

/// A trace for Perfetto that is written while a run goes on.
pub struct PerfettoTrace<W: Write> {
    writer: TrackWriter<W>,
    /// The group of everything.
    run: Track,
    nodes: Vec<NodeTracks>,
    names: Names,
    /// When all network faults were ended, in ns.
    healed_ns: Vec<u64>,
    arrows: u64,
    /// By client: operations that had success, and others, in the present interval.
    operations: BTreeMap<u32, [i64; 2]>,
    clients: BTreeMap<u32, ClientTracks>,
}

#[derive(Clone, Copy, Debug)]
struct ClientTracks {
    own: Track,
    /// Operations with success, and others, in each interval.
    counts: [Track; 2],
    last: [i64; 2],
}

impl<W: Write> PerfettoTrace<W> {
    /// A trace of the run with this title and these clients.
    pub fn new(sink: W, title: &str, clients: Vec<String>, secrets: Secrets) -> PerfettoTrace<W> {
        let mut writer = TrackWriter::new(sink, secrets);
        let run = writer.track(None, 0, title);
        PerfettoTrace {
            writer,
            run,
            nodes: Vec::new(),
            names: Names { clients, ..Names::default() },
            healed_ns: Vec::new(),
            arrows: 0,
            operations: BTreeMap::new(),
            clients: BTreeMap::new(),
        }
    }

    /// Learns new node ids, and creates the tracks of all nodes when the world is seen for the first time.
    fn begin(&mut self, view: &dyn WorldView) {
        annotations::learn_nodes(&mut self.names, view);
        if !self.nodes.is_empty() {
            return;
        }
        self.names.places = annotations::places(view);
        for (place, name) in (0..).map(Place).zip(&self.names.places) {
            let rank = rank::NODES + place.index();
            self.nodes.push(NodeTracks::new(&mut self.writer, self.run, rank, place, name));
        }
        for node in &mut self.nodes {
            node.look(&mut self.writer, 0, &self.names, view, &Vec::new);
        }
    }

    /// A message: an instant at its sender, and one at its receiver if it arrives.
    fn message(&mut self, packet: &Packet) {
        let is_heartbeat = matches!(packet.kind, MessageKind::Ping | MessageKind::Pong);
        if is_heartbeat && self.nodes.len() > MAX_NODES_WITH_HEARTBEATS {
            return;
        }
        self.arrows += 1;
        let kind = packet.kind.name();
        let arrow = self.arrows;
        let lost = if packet.arrives_ns.is_none() { ", held up or lost" } else { "" };
        let name = format!("{kind} to {}{lost}", self.names.place(packet.to));
        let track = self.nodes[packet.from.index()].messages(&mut self.writer, is_heartbeat);
        self.writer.arrow_end(track, packet.sent_ns, &name, arrow);
        if let Some(at_ns) = packet.arrives_ns {
            let name = format!("{kind} from {}", self.names.place(packet.from));
            let track = self.nodes[packet.to.index()].messages(&mut self.writer, is_heartbeat);
            self.writer.arrow_end(track, at_ns, &name, arrow);
        }
    }

    /// The tracks of a client, created when it is first seen.
    fn client(&mut self, client: u32) -> &mut ClientTracks {
        let writer = &mut self.writer;
        let run = self.run;
        let names = &self.names;
        self.clients.entry(client).or_insert_with(|| {
            let own = writer.track(Some(run), rank::CLIENTS, &names.client(client));
            let counts = [(1, "answered"), (2, "failed")]
                .map(|(rank, name)| writer.counter(own, rank, name, "operations in 100 ms"));
            ClientTracks { own, counts, last: [0; 2] }
        })
    }

    /// Writes how many operations ended since the last call.
    fn count_operations(&mut self, now_ns: u64) {
        let ended = std::mem::take(&mut self.operations);
        let known: Vec<u32> = self.clients.keys().chain(ended.keys()).copied().collect();
        for client in known {
            let counts = ended.get(&client).copied().unwrap_or_default();
            let tracks = self.client(client);
            let own = tracks.counts;
            let last = std::mem::replace(&mut tracks.last, counts);
            for index in 0..2 {
                if counts[index] != last[index] {
                    self.writer.count(own[index], now_ns.saturating_sub(SAMPLE_NS), counts[index]);
                }
            }
        }
    }
}

impl<W: Write> Observer for PerfettoTrace<W> {
    fn details(&self) -> DetailKinds {
        DetailKinds { packets: true, fsyncs: true, ..DetailKinds::default() }
    }

    fn sample_every_ns(&self) -> u64 {
        SAMPLE_NS
    }

    fn sample(&mut self, view: &dyn WorldView) {
        self.begin(view);
        let at_ns = view.now_ns();
        for node in &mut self.nodes {
            node.look(&mut self.writer, at_ns, &self.names, view, &Vec::new);
        }
        self.count_operations(at_ns);
    }

    fn record(&mut self, record: &Record, view: &dyn WorldView) {
        self.begin(view);
        annotations::update_names(&mut self.names, record, view);
        // Faults and programs are written at the end, from the summary.
        if matches!(
            record.event,
            Event::FaultStarted { .. }
                | Event::FaultEnded { .. }
                | Event::ProgramAsked { .. }
                | Event::ProgramEnded { .. }
        ) {
            return;
        }
        let annotations = || annotations::of_event(record, &self.names);
        let Some(place) = record.place else {
            if record.event == Event::Healed {
                self.healed_ns.push(record.at_ns);
            }
            return;
        };
        let node = &mut self.nodes[place.index()];
        self.writer.instant(node.events, record.at_ns, record.event.name(), annotations());
        node.follow(&mut self.writer, record, &self.names, view, &annotations);
        node.look(&mut self.writer, record.at_ns, &self.names, view, &annotations);
    }

    fn operations(&mut self, operations: &[Operation]) {
        for operation in operations {
            self.operations.entry(operation.client).or_default()[usize::from(!operation.outcome.is_ok())] +=
                1;
        }
    }

    fn observe_details(&mut self, details: &Details, view: &dyn WorldView) {
        self.begin(view);
        details.packets.iter().for_each(|packet| self.message(packet));
        for fsync in &details.fsyncs {
            self.nodes[fsync.place.index()].fsync(&mut self.writer, fsync);
        }
    }
}

impl<W: Write> TraceFile for PerfettoTrace<W> {
    fn has_failed(&self) -> bool {
        self.writer.error.is_some()
    }

    fn finish(&mut self, summary: &Summary) -> io::Result<()> {
        self.names = summary.names.clone();
        self.count_operations(summary.sim_ns);
        self.end(summary);
        self.writer.flush();
        self.writer.error.take().map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests;
