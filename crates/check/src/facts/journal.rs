//! Keeps the records of a run, in which detectors search for the cause of a violation.

use std::collections::VecDeque;

use rcsim_observe::{EventKind, Place, Record};

/// An older record is forgotten, and a violation that it caused stays unexplained.
const KEPT: usize = 200_000;
/// The most records that a finding shows, for each place and in all.
const SHOWN_PER_PLACE: usize = 12;
const SHOWN: usize = 24;

/// The records so far, oldest first.
#[derive(Clone, Default)]
pub(crate) struct Journal {
    records: VecDeque<Record>,
}

impl Journal {
    pub(crate) fn observe(&mut self, record: &Record) {
        if is_frequent(record.event.kind()) {
            return;
        }
        if self.records.len() == KEPT {
            self.records.pop_front();
        }
        self.records.push_back(record.clone());
    }

    /// The records from this time on, newest first.
    pub(crate) fn since(&self, since_ns: u64) -> impl DoubleEndedIterator<Item = &Record> {
        self.records.range(self.records.partition_point(|record| record.at_ns < since_ns)..).rev()
    }

    /// The records of a place, newest first.
    pub(crate) fn at(&self, place: Place) -> impl DoubleEndedIterator<Item = &Record> {
        self.since(0).filter(move |record| record.place == Some(place))
    }

    /// The last records up to a time, of these places and without a place, oldest first.
    pub(crate) fn leading_to(&self, places: &[Place], at_ns: u64) -> Vec<Record> {
        let mut shown: Vec<Record> = Vec::new();
        for record in self.since(0).filter(|it| it.at_ns <= at_ns && is_worth_showing(it.event.kind())) {
            if record.place.is_none_or(|place| places.contains(&place))
                && shown.iter().filter(|it| it.place == record.place).count() < SHOWN_PER_PLACE
            {
                shown.push(record.clone());
            }
            if shown.len() == SHOWN {
                break;
            }
        }
        shown.reverse();
        shown
    }
}

/// Events that a node may repeat with every packet or every cron.
fn is_frequent(kind: EventKind) -> bool {
    matches!(
        kind,
        EventKind::PacketIgnored
            | EventKind::FailQuorumMissing
            | EventKind::GossipBanned
            | EventKind::MigrationDeclined
            | EventKind::StreamMark
    )
}

fn is_worth_showing(kind: EventKind) -> bool {
    !matches!(kind, EventKind::LinkUp | EventKind::LinkDown | EventKind::ConfigSaved)
}
