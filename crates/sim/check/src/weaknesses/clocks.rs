//! Timeouts run on the wall clock, so a jump of that clock moves them by its own size (CK-1).
//!
//! After a jump back, the times that a node has stored lie in its future, and their timeouts stand still until the clock
//! shows its highest reading again. A jump ahead ends that wait, or ends timeouts early. A clock that is ahead also
//! delays other nodes, which adopt its PONG times from gossip (GS-9). Drift needs no detector: time limits include it.

use rcsim_observe::{Event, EventKind, Place, Record};

use super::detector::{Detector, Mark, Scene, Violation, weakness};
use crate::facts::failure_flags::longest_relay_ns;
use crate::facts::past_events::jump_ns;
use crate::facts::time_limits::SECOND_NS;
use crate::liveness::detection::ExpectedFlag;

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "FD-07",
        &["S9", "S11", "S17", "S20", "L1", "L2", "L3", "L4", "L5", "L7", "L8", "L10", "L13", "L14"],
        "the clock of an involved node jumped while the time limit ran, or had not caught up with an earlier jump back, \
         and the limit was missed by no more than the time that this clock lost or gained",
        clock_jump,
    ),
    weakness(
        "FD-05",
        &["L3"],
        "the clock of a third node was ahead of the late node's, and the suspicion was late by no more than that",
        pong_from_the_future,
    ),
];

/// For how long from a time on the timeouts of a process stand still, because its clock was set back, in ns.
pub(super) fn lost_ns(scene: Scene<'_>, place: Place, since_ns: u64) -> u64 {
    lost_time(scene, place, since_ns).and_then(|mark| mark.size_ns).unwrap_or(0)
}

fn clock_jump(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let miss = violation.miss?;
    let has_run =
        |place: &&Place| scene.facts.silent.get(*place).is_none_or(|it| it.since_ns > miss.since_ns);
    let shift = if miss.is_late { lost_time } else { gained_time };
    let marks =
        violation.places.iter().filter(has_run).filter_map(|place| shift(scene, *place, miss.since_ns));
    marks.max_by_key(|mark| mark.size_ns)
}

/// The jumps back that hold up the timeouts of a process from a time on, with the time that they cost as the size.
pub(super) fn lost_time(scene: Scene<'_>, place: Place, since_ns: u64) -> Option<Mark> {
    let mut caught_up_ns = 0_u64;
    let mut counted_ns = since_ns;
    let mut lost_ns = 0_u64;
    let mut felt = Vec::new();
    for (record, by_ns) in jumps(scene, place, since_ns) {
        lost_ns += caught_up_ns.min(record.at_ns).saturating_sub(counted_ns);
        counted_ns = counted_ns.max(record.at_ns);
        // A slow clock takes longer to catch up.
        let slow_ns =
            i128::from(by_ns.min(0)) * i128::from(scene.facts.timing.second_ns) / i128::from(SECOND_NS);
        let back_ns = i64::try_from(-slow_ns).unwrap_or(i64::MAX) - by_ns.max(0);
        caught_up_ns = caught_up_ns.max(record.at_ns).saturating_add_signed(back_ns);
        felt.extend((by_ns < 0 && caught_up_ns > since_ns).then_some((record, by_ns)));
    }
    lost_ns = lost_ns.saturating_add(caught_up_ns.saturating_sub(counted_ns));
    let (cause, _) = felt.into_iter().min_by_key(|(_, by_ns)| *by_ns)?;
    if lost_ns == 0 {
        return None;
    }
    Some(Mark::of(cause).sized(lost_ns))
}

/// The greatest step ahead that any timeout since a time can have seen.
fn gained_time(scene: Scene<'_>, place: Place, since_ns: u64) -> Option<Mark> {
    let mut gained_ns = 0_u64;
    let marks =
        jumps(scene, place, since_ns).filter(|(it, _)| it.at_ns >= since_ns).filter_map(|(record, by_ns)| {
            gained_ns = gained_ns.saturating_add_signed(by_ns);
            (by_ns > 0).then(|| Mark::of(record).sized(gained_ns))
        });
    marks.max_by_key(|mark| mark.size_ns)
}

/// The jumps of a clock with their sizes in ns, oldest first. A process knows no times from before its start.
fn jumps(scene: Scene<'_>, place: Place, since_ns: u64) -> impl Iterator<Item = (&Record, i64)> {
    let is_start =
        |record: &Record| record.at_ns <= since_ns && matches!(record.event, Event::Started { .. });
    let records = scene.records(place).take_while(|record| !is_start(record));
    let jumps = records.map(|record| (record, jump_ns(record))).filter(|(_, by_ns)| *by_ns != 0);
    jumps.collect::<Vec<_>>().into_iter().rev()
}

fn pong_from_the_future(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let (&[place, dead], Some(ExpectedFlag::Suspicion)) = (violation.places.as_slice(), violation.detail())
    else {
        return None;
    };
    let since_ns = violation.miss?.since_ns;
    // A clock that was set back has left PONG times up to its highest reading.
    let lead_ns = |other: Place| {
        let ahead_ns = scene.local_ns(other).saturating_sub(scene.local_ns(place));
        lost_ns(scene, other, since_ns).saturating_add_signed(ahead_ns)
    };
    let others = scene.facts.places().filter(|other| ![place, dead].contains(other));
    let (lead_ns, ahead) = others.map(|other| (lead_ns(other), other)).max().filter(|it| it.0 > 0)?;
    // Clocks can differ from the start, without an event.
    let jump = |at: Place| scene.last_of(at, &[EventKind::ClockJumped]);
    let cause =
        jump(ahead).or_else(|| jump(place)).or_else(|| scene.silence_of(scene.facts.identity(dead)?))?;
    let size_ns = lead_ns.min(scene.facts.setups.clock_spread_ns()).min(longest_relay_ns(scene.facts.timing));
    Some(Mark::of(cause).touching(place).at_fault(place, scene.now_ns).sized(size_ns))
}

#[cfg(test)]
mod tests;
