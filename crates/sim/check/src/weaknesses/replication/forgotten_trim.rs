//! A write pause defers the trim after an atomic slot migration, but snapshots already lack its keys. A master that
//! restarts from one never propagates the trim (DV-130).

use super::divergence::find_cause;
use crate::weaknesses::detector::{Mark, Scene, Violation};

/// `find_cause` looks past a restart only if that has loaded a snapshot.
pub(super) fn find(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    find_cause(violation, scene, &|record| {
        Some(Mark::of(record).for_slots(scene.facts.forgotten_trims.slots_of(record)?.clone()))
    })
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::{SlotMark, SlotMigrationFailure, SlotMigrationStage};
    use rcsim_protocol::Series;

    use super::super::divergence::{differ, sync};
    use crate::testing::*;

    const SAVED: Event = Event::RdbSaved { size: 1 };

    fn leaves() -> Event {
        let mark = SlotMark::Migrating;
        let stage = SlotMigrationStage::Succeeded;
        Event::SlotMigration { mark, other: node(1), slots: moved_slots([0]), count: 1, first: 0, stage }
    }

    fn fails(mark: SlotMark) -> Event {
        let why = SlotMigrationFailure::Cancelled;
        Event::SlotMigrationFailed { mark, other: node(1), slots: moved_slots([0]), count: 1, first: 0, why }
    }

    /// A master that has restarted after these events, each with whether a trim is deferred.
    fn restarted(events: &[(Event, bool)], from: DataSource) -> CheckBench {
        let mut bench = CheckBench::of_version(3, 3, Version::Redis8);
        bench.world.places[0].node.series = Some(Series::of_server("Redis", "8.6.2"));
        bench.world.places[0].node.is_binary = true;
        bench.restart(0);
        for (event, is_deferred) in events {
            bench.advance(MS);
            bench.world.places[0].node.has_deferred_trim = *is_deferred;
            bench.event(0, event.clone());
        }
        bench.crash(0);
        bench.world.places[0].node.has_deferred_trim = false;
        bench.restart(0);
        bench.event(0, Event::DataLoaded { from, keys: 1, cut: 0 });
        bench
    }

    #[test]
    fn x_74_needs_a_save_while_the_trim_of_that_migration_is_deferred_until_the_end() {
        for (events, expected) in [
            (vec![(leaves(), true), (SAVED, true)], Some("X-74")),
            (vec![(leaves(), false), (SAVED, true)], Some("X-74")),
            (vec![(fails(SlotMark::Importing), true), (SAVED, true)], Some("X-74")),
            (vec![(fails(SlotMark::Migrating), true), (SAVED, true)], None),
            (vec![(leaves(), false), (SAVED, false)], None),
            (vec![(SAVED, false), (leaves(), true)], None),
            (vec![(leaves(), true), (SAVED, true), (Event::StateOk, false)], None),
        ] {
            let mut bench = restarted(&events, DataSource::Snapshot);
            assert_eq!(differ(&mut bench, [0, 3], &[Slot::FIRST]), [expected], "{events:?}");
        }
    }

    #[test]
    fn x_74_explains_no_other_slot_no_start_from_the_aof_and_nothing_after_a_full_sync() {
        let events = [(leaves(), true), (SAVED, true)];
        assert_eq!(differ(&mut restarted(&events, DataSource::Snapshot), [0, 3], &[Slot::LAST]), [None]);
        assert_eq!(differ(&mut restarted(&events, DataSource::Log), [0, 3], &[Slot::FIRST]), [None]);
        let mut bench = restarted(&events, DataSource::Snapshot);
        sync(&mut bench, 3);
        assert_eq!(differ(&mut bench, [0, 3], &[Slot::FIRST]), [None]);
    }
}
