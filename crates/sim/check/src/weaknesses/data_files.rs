//! Why an append-only file or a snapshot lacks a write, or cannot be loaded (S17, S40).

use std::ops::RangeInclusive;

use rcsim_observe::reason::{DamageCause, PromotionCause};
use rcsim_observe::{DiskTrouble, Event, EventKind, Place, Record};
use rcsim_protocol::{Change, Slot, SlotSet};

use super::detector::{Detector, Mark, Scene, Violation, exemption, weakness};
use crate::facts::disk_faults::DiskFault;
use crate::facts::time_limits::WRITE_BACK_NS;
use crate::recovery::{Missing, Problem, Unloadable};

/// No write takes fewer bytes in an append-only file.
const SHORTEST_COMMAND: u64 = 20;
/// The bytes of a MULTI, and of the SELECT with which the next process begins.
const OPEN_TRANSACTION: u64 = 38;

pub(super) const DETECTORS: &[Detector] = &[
    exemption(
        "key-changed",
        &["S17"],
        "after the write, the node evicted its key or lost its slot, an operator changed its key, or MIGRATE moved a key of that slot",
        |violation, _| Some(Mark::of(violation.detail::<Missing>()?.changed_by.as_ref()?)),
    ),
    exemption(
        "slow-disk",
        &["S17"],
        "the disk was slow, stalled or full before the write was due there, by enough to delay it until the process ended",
        slow_disk,
    ),
    exemption(
        "lying-disk",
        &["S17"],
        "the disk lied about the fsync of this write or file, and lost power before the kernel wrote it back",
        lying_disk,
    ),
    weakness(
        "X-18",
        &["S17"],
        "a power loss interrupted an fsync or followed a failed one, and the next load found a gap or a torn file before \
         the last one; until the next rewrite",
        torn_behind,
    ),
    exemption(
        "failed-fsync",
        &["S17"],
        "an fsync failed before the write was due on the disk, and the host then lost power",
        failed_fsync,
    ),
    weakness(
        "AO-15",
        &["S17"],
        "the load before this one cut the file, and this one cut enough bytes to hold all writes since, or found a file \
         that ends early before the last one",
        swallowed,
    ),
    weakness(
        "X-12",
        &["S17"],
        "the process had deleted the keys of this slot without logging it; until the second rewrite after that",
        dropped_keys,
    ),
    weakness(
        "X-12",
        &["S40"],
        "the process has deleted the keys of this slot without logging it; until the second rewrite after that",
        |violation, scene| {
            let started_ns = last_ns(scene, violation.places[0], EventKind::Started);
            unlogged_deletion(violation, started_ns..=scene.now_ns, scene)
        },
    ),
    exemption(
        "interrupted-sync",
        &["S40"],
        "the replica has switched its AOF off for a full sync that failed (RP-21); until a sync succeeds, or the node is \
         promoted, restarts or rewrites its AOF",
        |violation, scene| {
            use EventKind::{AofRewritten, Promoted, ReplicationUp, Started, SyncAborted};
            let last = scene.last_of(
                violation.places[0],
                &[SyncAborted, ReplicationUp, Promoted, Started, AofRewritten],
            )?;
            (last.event.kind() == SyncAborted).then(|| Mark::of(last))
        },
    ),
    weakness(
        "AO-15",
        &["S40"],
        "the process has cut its append-only file when it loaded it; until the next rewrite",
        |violation, scene| {
            let place = violation.places[0];
            let last = scene.last_of(place, &[EventKind::DataLoaded, EventKind::AofRewritten])?;
            matches!(last.event, Event::DataLoaded { cut: 1.., .. }).then(|| Mark::of(last))
        },
    ),
    weakness(
        "X-23",
        &["S17"],
        "since the last rewrite, a version has run whose snapshots the present one cannot read",
        |violation, scene| foreign_file(violation, scene, true),
    ),
    exemption(
        "newer-snapshot",
        &["S17"],
        "the snapshot may come from a version whose format the present one cannot read",
        |violation, scene| foreign_file(violation, scene, false),
    ),
    exemption(
        "operator-ttl",
        &["S17"],
        "an operator gave its key a TTL that has ended since the write, and that the write did not replace",
        |violation, _| {
            Some(Mark::of(violation.detail::<Missing>()?.expired_by.as_ref()?).for_slot(violation.slot?))
        },
    ),
];

fn slow_disk(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let missing = violation.detail::<Missing>()?;
    let Problem::Overdue(deadline) = missing.problem else { return None };
    let limit_ns = deadline.due_ns.saturating_sub(missing.told_ns);
    let (delay_ns, fault) = scene.facts.disk_faults.delay(violation.places[0], missing.told_ns, limit_ns)?;
    (!deadline.is_awaited && deadline.by_ns <= delay_ns).then(|| mark_of(fault))
}

fn lying_disk(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let missing = violation.detail::<Missing>();
    let is_hit = |lie: &&DiskFault| {
        let Some(missing) = missing else { return true };
        let is_save = |it: &Record| matches!(it.event, Event::AofRewritten { .. } | Event::RdbSaved { .. });
        // A new base file has all earlier writes.
        covers(lie, missing, scene) || scene.records_since(place, lie.start.at_ns).any(is_save)
    };
    power_losses(scene, place, last_load(scene, place).map_or(0, |it| it.at_ns)).find_map(|off| {
        let from_ns = off.at_ns.saturating_sub(WRITE_BACK_NS);
        scene.facts.disk_faults.during(place, DiskTrouble::Lies, from_ns, off.at_ns).find(is_hit).map(mark_of)
    })
}

fn failed_fsync(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let missing = violation.detail::<Missing>()?;
    let off = power_losses(scene, place, missing.started_ns).next()?;
    let mut faults = scene.facts.disk_faults.during(place, DiskTrouble::FsyncFails, 0, off.at_ns);
    let is_unawaited = matches!(missing.problem, Problem::Overdue(deadline) if !deadline.is_awaited);
    faults.find(|fault| is_unawaited && covers(fault, missing, scene)).map(mark_of)
}

/// Whether the fsync for a write may have begun during a fault.
fn covers(fault: &DiskFault, missing: &Missing, scene: Scene<'_>) -> bool {
    let due_ns = match missing.problem {
        Problem::Overdue(deadline) => deadline.due_ns,
        Problem::Gap => u64::MAX,
        Problem::PartOfTransaction => return false,
    };
    let delay =
        scene.facts.disk_faults.delay(fault.place, missing.told_ns, due_ns.saturating_sub(missing.told_ns));
    missing.invoked_ns <= fault.until_ns
        && fault.start.at_ns <= due_ns.saturating_add(delay.map_or(0, |(delay_ns, _)| delay_ns))
}

/// The old incremental file gets its last fsync after the next one has begun, and the server ignores its failure.
fn torn_behind(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let faults = &scene.facts.disk_faults;
    let (since_ns, is_gap) = match violation.detail::<Missing>() {
        Some(Missing { problem: Problem::Gap, invoked_ns, .. }) => (*invoked_ns, true),
        _ if ends_early(violation) => (last_ns(scene, place, EventKind::AofRewritten), false),
        _ => return None,
    };
    // A failed start truncates the file without an fsync, so a later power loss can bring the torn end back.
    let was_found = |off: &Record| {
        let is_load = |it: &&Record| matches!(it.event, Event::DataLoaded { .. } | Event::DataDamaged { .. });
        let load = scene.records_since(place, off.at_ns).rfind(is_load);
        load.is_some_and(|it| it.event.kind() == EventKind::DataDamaged)
    };
    let has_failed =
        |off: &Record| faults.during(place, DiskTrouble::FsyncFails, since_ns, off.at_ns).count() > 0;
    power_losses(scene, place, since_ns)
        .find(|off| (faults.interruptions.contains(off) || has_failed(off)) && (is_gap || was_found(off)))
        .map(Mark::of)
}

/// A cut in the middle of a transaction leaves its MULTI in the file, so the next load takes all that follows for an
/// unfinished transaction.
fn swallowed(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let load = last_load(scene, place).filter(|it| matches!(it.event, Event::DataLoaded { cut: 1.., .. }))?;
    let is_swallowed = match violation.detail::<Missing>() {
        Some(missing) => {
            missing.is_all_gone && OPEN_TRANSACTION + missing.rank * SHORTEST_COMMAND <= missing.cut
        }
        None => ends_early(violation),
    };
    (is_swallowed && last_ns(scene, place, EventKind::AofRewritten) <= load.at_ns).then(|| Mark::of(load))
}

/// A load replays the later writes on top of the deleted keys.
fn dropped_keys(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let missing = violation.detail::<Missing>()?;
    unlogged_deletion(violation, missing.started_ns..=missing.told_ns, scene)
}

/// A deletion of the violation's slot in this period that is not in the AOF.
fn unlogged_deletion(
    violation: &Violation,
    period_ns: RangeInclusive<u64>,
    scene: Scene<'_>,
) -> Option<Mark> {
    let place = violation.places[0];
    let (from_ns, until_ns) = period_ns.into_inner();
    // The first rewrite that ends after the deletion may have begun before it.
    let mut rewrites =
        scene.records_since(place, from_ns).filter(|it| it.event.kind() == EventKind::AofRewritten);
    let since_ns = rewrites.nth(1).map_or(from_ns, |it| it.at_ns);
    scene.records_since(place, since_ns).filter(|it| it.at_ns <= until_ns).find_map(|record| {
        let slots = match record.event {
            Event::Promoted { cause: PromotionCause::Reset | PromotionCause::LeftMaster, .. } => {
                SlotSet::range(Slot::FIRST, Slot::LAST)
            }
            Event::KeysDropped { .. }
                if !scene.version_at(place, record.at_ns)?.has(Change::LostKeysArePropagated) =>
            {
                scene.slots_taken(place, record.at_ns, |from| from == scene.facts.identity(place))
            }
            _ => return None,
        };
        slots.contains(violation.slot?).then(|| Mark::of(record).for_slots(slots))
    })
}

fn foreign_file(violation: &Violation, scene: Scene<'_>, is_log: bool) -> Option<Mark> {
    let place = violation.places[0];
    let written_ns = violation.detail::<Unloadable>().filter(|it| it.is_log == is_log)?.foreign_ns?;
    let start = scene.records_since(place, written_ns).find(|it| it.event.kind() == EventKind::Started)?;
    Some(Mark::of(start).at_fault(place, written_ns))
}

fn ends_early(violation: &Violation) -> bool {
    violation.detail::<Unloadable>().is_some_and(|it| it.why == DamageCause::EndsEarlyBeforeOthers)
}

fn mark_of(fault: &DiskFault) -> Mark {
    Mark::of(&fault.start).touching(fault.place)
}

fn power_losses(scene: Scene<'_>, place: Place, since_ns: u64) -> impl Iterator<Item = &Record> {
    scene.records_since(place, since_ns).filter(|record| record.event == Event::PoweredOff)
}

/// The last successful load before the present one.
fn last_load(scene: Scene<'_>, place: Place) -> Option<&Record> {
    scene.records(place).find(|it| it.event.kind() == EventKind::DataLoaded && it.at_ns < scene.now_ns)
}

fn last_ns(scene: Scene<'_>, place: Place, kind: EventKind) -> u64 {
    scene.last_of(place, &[kind]).map_or(0, |it| it.at_ns)
}

#[cfg(test)]
mod tests;
