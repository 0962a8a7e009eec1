//! The faults of each disk, with their kinds and times.

use rcsim_observe::{DiskTrouble, Event, Place, Record, WorldView};

use super::time_limits::SECOND_NS;

/// A save waits for at most this many fsyncs: two of its own, and those of the save before it.
const FSYNCS_PER_SAVE: u64 = 4;

#[derive(Clone, Debug)]
pub(crate) struct DiskFault {
    pub(crate) start: Record,
    pub(crate) place: Place,
    pub(crate) trouble: DiskTrouble,
    /// `u64::MAX` while it lasts.
    pub(crate) until_ns: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct DiskFaults {
    faults: Vec<DiskFault>,
    /// The power losses that interrupted an fsync.
    pub(crate) interruptions: Vec<Record>,
}

impl DiskFaults {
    pub(crate) fn observe(&mut self, record: &Record, world: &dyn WorldView) {
        match (&record.event, record.place) {
            (Event::FaultStarted { .. } | Event::FaultEnded { .. } | Event::Healed, _) => {
                (0..world.place_count()).for_each(|place| self.read(Place(place), record, world));
            }
            (Event::PoweredOff, Some(place)) if world.fsync_was_interrupted(place) => {
                self.interruptions.push(record.clone());
            }
            _ => (),
        }
    }

    fn read(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        let mut new = world.disk_troubles(place);
        for fault in self.faults.iter_mut().filter(|it| it.place == place && it.until_ns == u64::MAX) {
            match new.iter().position(|trouble| *trouble == fault.trouble) {
                Some(index) => _ = new.remove(index),
                None => fault.until_ns = record.at_ns,
            }
        }
        let fault = |trouble| DiskFault { start: record.clone(), place, trouble, until_ns: u64::MAX };
        self.faults.extend(new.into_iter().map(fault));
    }

    /// The faults of one kind that a disk had at some time in a period.
    pub(crate) fn during(
        &self,
        place: Place,
        trouble: DiskTrouble,
        from_ns: u64,
        to_ns: u64,
    ) -> impl Iterator<Item = &DiskFault> {
        self.faults.iter().filter(move |it| {
            (it.place, it.trouble) == (place, trouble) && it.start.at_ns <= to_ns && from_ns <= it.until_ns
        })
    }

    /// By how much faults can have delayed a save that had `limit_ns` from `since_ns` on, and the last such fault.
    pub(crate) fn delay(&self, place: Place, since_ns: u64, limit_ns: u64) -> Option<(u64, &DiskFault)> {
        let mut free_ns = since_ns;
        let mut cause = None;
        for fault in self.faults.iter().filter(|it| it.place == place) {
            let (felt_ns, then_free_ns) = match fault.trouble {
                DiskTrouble::Slow(extra_ns) => {
                    let delay_ns = extra_ns.saturating_mul(FSYNCS_PER_SAVE);
                    (delay_ns, free_ns.saturating_add(delay_ns))
                }
                // A failed write is retried every second (AO-11).
                DiskTrouble::Blocked => (SECOND_NS, fault.until_ns.saturating_add(SECOND_NS).max(free_ns)),
                _ => continue,
            };
            if fault.start.at_ns <= free_ns.saturating_add(limit_ns)
                && since_ns <= fault.until_ns.saturating_add(felt_ns)
            {
                (free_ns, cause) = (then_free_ns, Some(fault));
            }
        }
        Some((free_ns - since_ns, cause?))
    }
}
