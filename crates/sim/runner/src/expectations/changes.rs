//! Follows what the timeline does to the cluster: when its faults begin and end, and when it changes anything else.

use rcsim_observe::{Event, Place, Process, Record, WorldView};
use rcsim_scenario::{ActionKind, Edge, Entry, Target};
use rcsim_world::{EntryEdge, World};

use crate::cluster_faults::disturbs;

/// The timeline's changes so far. Times are in ns, and in order.
#[derive(Clone, Debug, Default)]
pub(super) struct Changes {
    /// When a fault began, or an entry or a program did something else than to read.
    pub(super) at_ns: Vec<u64>,
    /// When a fault ended.
    pub(super) fault_ends_ns: Vec<u64>,
    active_faults: u32,
    /// The `stop` entries whose nodes have not all exited, each with those that still run.
    stops: Vec<(u32, Vec<Place>)>,
    /// The `stop` entries that have ended with their nodes, and whose grace period is not over yet.
    ended_stops: Vec<u32>,
}

impl Changes {
    pub(super) fn has_active_fault(&self) -> bool {
        self.active_faults > 0
    }

    /// Handles a record. Returns the ends of the `stop` entries whose last process it ends.
    pub(super) fn observe(&mut self, record: &Record, world: &World) -> Vec<EntryEdge> {
        match record.event {
            Event::ProgramAsked { .. } if world.at(record.at_ns).is_administered() => {
                self.note_change(record.at_ns);
                Vec::new()
            }
            Event::Exited { .. } | Event::Crashed | Event::PoweredOff => {
                for (_, running) in &mut self.stops {
                    running.retain(|place| Some(*place) != record.place);
                }
                self.end_stops(record.at_ns)
            }
            _ => Vec::new(),
        }
    }

    /// Handles an edge of the world, and returns the edges that count. For the world a `stop` lasts as long as its grace
    /// period, but a deadline begins when the process has died.
    pub(super) fn note_edge(&mut self, edge: EntryEdge, world: &World) -> Vec<EntryEdge> {
        let entry = &world.plan()[edge.entry as usize];
        if edge.edge == Edge::End {
            if let Some(index) = self.ended_stops.iter().position(|it| *it == edge.entry) {
                self.ended_stops.remove(index);
                return Vec::new();
            }
            if let Some(index) = self.stops.iter().position(|(stop, _)| *stop == edge.entry) {
                self.stops.remove(index);
            }
            if entry.kind().is_fault() {
                self.note_fault_end(edge.at_ns);
            }
            return vec![edge];
        }
        self.active_faults += u32::from(entry.kind().is_fault());
        if is_change(entry) {
            self.note_change(edge.at_ns);
        }
        if entry.kind() == ActionKind::Stop {
            let mut places = world.nodes_of_target(&Target::TargetsOf(entry.id.clone()));
            // The stop of an application has no nodes, and keeps its grace period.
            if !places.is_empty() {
                let view = world.at(edge.at_ns);
                places.retain(|place| matches!(view.process(*place), Process::Running | Process::Paused));
                self.stops.push((edge.entry, places));
            }
        }
        [vec![edge], self.end_stops(edge.at_ns)].concat()
    }

    fn end_stops(&mut self, at_ns: u64) -> Vec<EntryEdge> {
        let ended = Vec::from_iter(self.stops.extract_if(.., |(_, running)| running.is_empty()));
        let mut edges = Vec::new();
        for (entry, _) in ended {
            self.ended_stops.push(entry);
            self.note_fault_end(at_ns);
            edges.push(EntryEdge { entry, edge: Edge::End, at_ns });
        }
        edges
    }

    fn note_fault_end(&mut self, at_ns: u64) {
        self.active_faults = self.active_faults.saturating_sub(1);
        self.fault_ends_ns.push(at_ns);
    }

    fn note_change(&mut self, at_ns: u64) {
        if self.at_ns.last() != Some(&at_ns) {
            self.at_ns.push(at_ns);
        }
    }
}

/// Whether an entry does more than read. For a program, that shows only in the commands that it sends.
fn is_change(entry: &Entry) -> bool {
    entry.kind().is_fault()
        || entry.kind() == ActionKind::Heal
        || (entry.checks().is_none() && entry.program().is_none() && disturbs(entry))
}
