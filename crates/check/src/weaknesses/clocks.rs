//! Timeouts run on the wall clock, so a jump of that clock moves them by its own size (CK-1).

use rcsim_observe::{Event, Record};

use super::detector::{Detector, Mark, weakness};
use crate::scene::Scene;
use crate::violation::Violation;

pub(super) const DETECTORS: &[Detector] = &[weakness(
    "FD-07",
    &["S9", "S11", "S17", "S19", "S20", "L1", "L2", "L3", "L4", "L5", "L7", "L8", "L10", "L13"],
    "the clock of an involved node jumped while the time limit ran, or had not caught up with an earlier jump back, and \
     the limit was missed by no more than the jumps",
    clock_jump,
)];

fn clock_jump(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let miss = violation.miss?;
    // A jump back makes a timeout late, and a jump ahead makes it early.
    let size_ns = |record: &Record| match record.event {
        Event::ClockJumped { by_ms } if (by_ms < 0) == miss.is_late => {
            by_ms.unsigned_abs().saturating_mul(1_000_000)
        }
        _ => 0,
    };
    let marks = violation.places.iter().filter_map(|place| {
        let (mut total_ns, mut cause) = (0_u64, None);
        for record in scene.facts.journal.at(*place).filter(|record| size_ns(record) > 0) {
            total_ns = total_ns.saturating_add(size_ns(record));
            // A time that the node stored before a jump back lies in its future until the clock has caught up.
            let felt_until_ns = record.at_ns.saturating_add(if miss.is_late { total_ns } else { 0 });
            if felt_until_ns >= miss.since_ns {
                cause = Some(Mark::of(record).sized(total_ns));
            }
        }
        cause
    });
    marks.max_by_key(|mark| mark.size_ns)
}
