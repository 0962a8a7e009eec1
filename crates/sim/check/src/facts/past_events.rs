//! The questions about the past that checkers and detectors share. The answers come from the journal.

use rcsim_observe::reason::ReplicationDown;
use rcsim_observe::{Event, EventKind, Place, Record, WorldView};
use rcsim_protocol::settings::DisklessLoad;
use rcsim_protocol::{Change, NodeIx, Series, SlotSet, Version};

use crate::scene::Scene;

impl<'a> Scene<'a> {
    /// The records of a place, newest first.
    pub(crate) fn records(self, place: Place) -> impl DoubleEndedIterator<Item = &'a Record> {
        self.facts.journal.at(place)
    }

    /// The records of a place from a time on, newest first.
    pub(crate) fn records_since(
        self,
        place: Place,
        at_ns: u64,
    ) -> impl DoubleEndedIterator<Item = &'a Record> {
        self.facts.journal.since(at_ns).filter(move |record| record.place == Some(place))
    }

    /// The records of a place up to a time, newest first.
    pub(crate) fn records_until(self, place: Place, at_ns: u64) -> impl Iterator<Item = &'a Record> {
        self.records(place).filter(move |record| record.at_ns <= at_ns)
    }

    /// The newest record of a place whose event passes a test.
    pub(crate) fn newest(self, place: Place, is_it: impl Fn(&Event) -> bool) -> Option<&'a Record> {
        self.records(place).find(|record| is_it(&record.event))
    }

    /// The newest record of a place with one of these kinds of events.
    pub(crate) fn last_of(self, place: Place, kinds: &[EventKind]) -> Option<&'a Record> {
        self.newest(place, |event| kinds.contains(&event.kind()))
    }

    /// The version of the process that ran at a place at this time, or before it.
    pub(crate) fn version_at(self, place: Place, at_ns: u64) -> Option<Version> {
        self.facts.servers.version_at(place, at_ns)
    }

    /// The release series of that process.
    pub(crate) fn series_at(self, place: Place, at_ns: u64) -> Option<Series> {
        self.facts.servers.series_at(place, at_ns)
    }

    /// Whether that series is known, and had a change.
    pub(crate) fn had_change(self, place: Place, at_ns: u64, change: Change) -> bool {
        self.series_at(place, at_ns).is_some_and(|series| series.has(change))
    }

    /// The event since which a node does not answer: its process ended or was paused, or got another ID.
    pub(crate) fn silence_of(self, node: NodeIx) -> Option<&'a Record> {
        let home = self.world.place_of(node)?;
        if self.find_running(node).is_some() {
            return None;
        }
        let is_return = |event: &Event| match event {
            Event::Started { node: it, .. } | Event::IdentityChanged { node: it } => *it == node,
            Event::Resumed => self.facts.identity(home) == Some(node),
            _ => false,
        };
        self.records(home).take_while(|it| !is_return(&it.event)).filter(|it| is_silence(&it.event)).last()
    }

    /// The slots that a table has taken from some owners at one instant.
    pub(crate) fn slots_taken(
        self,
        place: Place,
        at_ns: u64,
        is_owner: impl Fn(Option<NodeIx>) -> bool,
    ) -> SlotSet {
        let moment = self.records_since(place, at_ns).filter(|it| it.at_ns == at_ns);
        moment.fold(SlotSet::empty(), |taken, it| match &it.event {
            Event::SlotsMoved { from, slots, .. } if is_owner(*from) => taken.union(slots),
            _ => taken,
        })
    }

    /// The start of the newest fault with a duration that was active at a time.
    pub(crate) fn fault_at(self, at_ns: u64) -> Option<&'a Record> {
        let journal = &self.facts.journal;
        journal.since(0).filter(|start| start.at_ns <= at_ns).find(|start| {
            let Event::FaultStarted { fault } = start.event else { return false };
            let is_its_end =
                |it: &&Record| it.event == Event::Healed || it.event == Event::FaultEnded { fault };
            journal.since(start.at_ns).rfind(is_its_end).is_some_and(|end| end.at_ns >= at_ns)
        })
    }
}

/// Whether a process has ended with this event.
pub(crate) fn is_end(event: &Event) -> bool {
    matches!(event, Event::Crashed | Event::PoweredOff | Event::Exited { .. })
}

/// Whether a node has stopped answering with this event.
pub(crate) fn is_silence(event: &Event) -> bool {
    is_end(event) || matches!(event, Event::Paused | Event::IdentityChanged { .. })
}

/// How far a record has set a clock forward, in ns; negative if back.
pub(crate) fn jump_ns(record: &Record) -> i64 {
    if let Event::ClockJumped { by_ms } = record.event { by_ms.saturating_mul(1_000_000) } else { 0 }
}

/// Whether this record ends a full sync for which the replica had already deleted its data (RP-21, DV-117).
pub(crate) fn has_flushed_data(record: &Record, world: &dyn WorldView) -> bool {
    let Event::SyncAborted { why, received: 1.. } = record.event else { return false };
    record.place.and_then(|place| world.node(place)).is_some_and(|node| {
        match (node.settings().repl_diskless_load, why) {
            (DisklessLoad::SwapDb, _) => false,
            (_, ReplicationDown::Unreadable) => !node.version().has(Change::UnreadableRdbKeepsData),
            (mode, _) => matches!(mode, DisklessLoad::FlushDb | DisklessLoad::FlushBeforeLoad),
        }
    })
}
