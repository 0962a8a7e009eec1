//! Keeps the records of a run, in which detectors search for the cause of a violation.
//!
//! Each kind of event has its own limit, so that the flood from a reshard or from evictions cannot displace a crash or a
//! promotion. The journal knows which kinds it has dropped records of.

use litemap::LiteMap;
use rcsim_observe::{EventKind, Place, Record};

/// With this many records of one kind, the older half of them is dropped.
const KEPT_PER_KIND: usize = 500_000;
/// The most records that a finding shows, for each place and in all.
const SHOWN_PER_PLACE: usize = 12;
const SHOWN: usize = 24;

/// The records so far, oldest first.
#[derive(Clone)]
pub(crate) struct Journal {
    records: Vec<Record>,
    /// A copy of the promotions among them, which each look at a dead master needs.
    promotions: Vec<Record>,
    kept_per_kind: usize,
    /// The number of records of each kind.
    counts: [usize; EventKind::COUNT],
    /// For a kind, the time of its newest dropped record, in ns.
    dropped_until_ns: LiteMap<EventKind, u64>,
}

impl Default for Journal {
    fn default() -> Journal {
        Journal::keeping(KEPT_PER_KIND)
    }
}

impl Journal {
    pub(crate) fn keeping(kept_per_kind: usize) -> Journal {
        Journal {
            records: Vec::new(),
            promotions: Vec::new(),
            kept_per_kind,
            counts: [0; EventKind::COUNT],
            dropped_until_ns: LiteMap::new(),
        }
    }

    pub(crate) fn observe(&mut self, record: &Record) {
        let kind = record.event.kind();
        if is_frequent(kind) {
            return;
        }
        let count = &mut self.counts[kind as usize];
        if *count == self.kept_per_kind {
            for old in self.records.extract_if(.., |it| it.event.kind() == kind).take(count.div_ceil(2)) {
                self.dropped_until_ns.insert(kind, old.at_ns);
            }
            *count /= 2;
        }
        *count += 1;
        self.records.push(record.clone());
        if kind == EventKind::Promoted {
            self.promotions.push(record.clone());
            self.promotions.drain(..self.promotions.len() - *count);
        }
    }

    /// The promotions, newest first.
    pub(crate) fn promotions(&self) -> impl Iterator<Item = &Record> {
        self.promotions.iter().rev()
    }

    /// The kinds of which records from this time on have been dropped.
    pub(crate) fn dropped_since(&self, since_ns: u64) -> impl Iterator<Item = EventKind> {
        self.dropped_until_ns
            .iter()
            .filter(move |(_, until_ns)| **until_ns >= since_ns)
            .map(|(kind, _)| *kind)
    }

    /// The records from this time on, newest first.
    pub(crate) fn since(&self, since_ns: u64) -> impl DoubleEndedIterator<Item = &Record> {
        self.records[self.records.partition_point(|record| record.at_ns < since_ns)..].iter().rev()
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
