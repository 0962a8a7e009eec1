//! A shutdown defers the trim of migrated slots, so it is never propagated, but the last snapshot lacks their keys
//! (DV-130).

use rcsim_observe::reason::{ExitCause, SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, EventKind, Record};

use super::divergence::find_cause;
use crate::weaknesses::detector::{Mark, Scene, Violation};

pub(super) fn find(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let bounds_wait = |it: &&Record| {
        matches!(
            it.event.kind(),
            EventKind::ShutdownWaits | EventKind::ShutdownCancelled | EventKind::Exited | EventKind::Started
        )
    };
    find_cause(violation, scene, &|record| {
        let Event::SlotMigration {
            mark: SlotMark::Migrating,
            stage: SlotMigrationStage::Succeeded,
            slots,
            ..
        } = &record.event
        else {
            return None;
        };
        let place = record.place?;
        let before = scene.records_until(place, record.at_ns).find(bounds_wait)?;
        let after = scene.records_since(place, record.at_ns).rfind(bounds_wait)?;
        let is_it = before.event == Event::ShutdownWaits
            && after.event == Event::Exited { why: ExitCause::Shutdown }
            && scene.world.node(place)?.is_binary();
        is_it.then(|| Mark::of(record).for_slots(slots.0.clone()))
    })
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Series;

    use super::super::divergence::{differ, sync};
    use super::*;
    use crate::testing::*;

    #[test]
    fn x_74_explains_only_a_slot_that_left_during_a_shutdown_and_only_until_a_full_sync() {
        let (mark, stage) = (SlotMark::Migrating, SlotMigrationStage::Succeeded);
        let leaves = || Event::SlotMigration {
            mark,
            other: node(1),
            slots: moved_slots([0]),
            count: 1,
            first: 0,
            stage,
        };
        for (events, slot, syncs, expected) in [
            (vec![Event::ShutdownWaits, leaves()], Slot::FIRST, false, Some("X-74")),
            (vec![Event::ShutdownWaits, leaves()], Slot::LAST, false, None),
            (vec![Event::ShutdownWaits, leaves()], Slot::FIRST, true, None),
            (vec![leaves(), Event::ShutdownWaits], Slot::FIRST, false, None),
            (vec![Event::ShutdownWaits, leaves(), Event::ShutdownCancelled], Slot::FIRST, false, None),
        ] {
            let mut bench = CheckBench::of_version(3, 3, Version::Redis8);
            bench.world.places[0].node.series = Some(Series::of_server("Redis", "8.6.2"));
            bench.world.places[0].node.is_binary = true;
            bench.restart(0);
            for event in &events {
                bench.event(0, event.clone());
                bench.advance(MS);
            }
            bench.event(0, Event::Exited { why: ExitCause::Shutdown });
            bench.restart(0);
            bench.event(0, Event::DataLoaded { from: DataSource::Snapshot, keys: 1, cut: 0 });
            if syncs {
                sync(&mut bench, 3);
            }
            assert_eq!(differ(&mut bench, [0, 3], &[slot]), [expected], "{events:?} {slot} {syncs}");
        }
    }
}
