//! The faults of a disk, with counters for their effects.

use rcsim_engine::{Nanos, Span};

/// A fault of a disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskFault {
    /// No fsync completes during the fault.
    FsyncStall,
    /// An fsync returns an error (EIO).
    FsyncFail,
    /// An fsync reports success without doing anything, and the kernel writes nothing back.
    FsyncLie,
    /// No write and no change of names completes during the fault.
    WriteStall,
    /// The disk is full: no file can grow (ENOSPC).
    Full,
    /// Every fsync takes this much longer.
    Slow(Span),
}

/// The id of a fault. It remains valid after the end of the fault, to read its counter.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct DiskFaultId(pub u32);

#[derive(Clone, Debug)]
struct FaultEntry {
    fault: DiskFault,
    lasts: bool,
    ended: Nanos,
    bitten: u64,
}

/// All faults of a disk, including those that have ended.
#[derive(Clone, Debug, Default)]
pub(super) struct DiskFaults {
    entries: Vec<FaultEntry>,
}

impl DiskFaults {
    pub(super) fn start_fault(&mut self, fault: DiskFault) -> DiskFaultId {
        self.entries.push(FaultEntry { fault, lasts: true, ended: Nanos::ZERO, bitten: 0 });
        DiskFaultId(self.entries.len() as u32 - 1)
    }

    pub(super) fn lift(&mut self, now: Nanos, fault: DiskFaultId) {
        let entry = &mut self.entries[fault.0 as usize];
        entry.lasts = false;
        entry.ended = now;
    }

    /// The end of the last matching fault; `now` if one is still active.
    pub(super) fn last_until(&self, now: Nanos, wanted: impl Fn(&DiskFault) -> bool) -> Nanos {
        let ends = self.entries.iter().filter(|entry| wanted(&entry.fault));
        ends.map(|entry| if entry.lasts { now } else { entry.ended }).max().unwrap_or(Nanos::ZERO)
    }

    pub(super) fn effect(&self, fault: DiskFaultId) -> u64 {
        self.entries[fault.0 as usize].bitten
    }

    pub(super) fn active(&self) -> impl Iterator<Item = DiskFault> {
        self.entries.iter().filter(|entry| entry.lasts).map(|entry| entry.fault)
    }

    /// Whether a matching fault is active.
    pub(super) fn has(&self, wanted: impl Fn(&DiskFault) -> bool) -> bool {
        self.entries.iter().any(|entry| entry.lasts && wanted(&entry.fault))
    }

    /// Returns whether a matching fault is active, and counts that it has affected an operation.
    pub(super) fn affects(&mut self, wanted: impl Fn(&DiskFault) -> bool) -> bool {
        let mut any = false;
        for entry in self.entries.iter_mut().filter(|entry| entry.lasts && wanted(&entry.fault)) {
            entry.bitten += 1;
            any = true;
        }
        any
    }

    /// The additional duration of an operation; counts the effect of each fault.
    pub(super) fn slowness(&mut self) -> Span {
        let mut sum = Span::ZERO;
        for entry in self.entries.iter_mut().filter(|entry| entry.lasts) {
            if let DiskFault::Slow(extra) = entry.fault {
                entry.bitten += 1;
                sum += extra;
            }
        }
        sum
    }
}
