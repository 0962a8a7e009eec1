//! Changes that a master makes and does not pass on, or passes on in a form that its replicas refuse (S14, S28, S29).

use rcsim_observe::reason::{SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, Record};
use rcsim_protocol::{SlotSet, key_slot};

use super::divergence::find_cause;
use crate::weaknesses::detector::{Mark, Scene, Violation};

/// The target of an atomic migration does not propagate what it evicts for the imported keys. The model does.
pub(super) fn evicted_for_import(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    find_cause(violation, scene, &|record| {
        let Event::KeyEvicted { key } = &record.event else { return None };
        let is_meant = scene.world.node(record.place?)?.is_binary() && is_during_import(record, scene);
        is_meant.then(|| Mark::of(record).for_slot(key_slot(key)))
    })
}

/// A binary's events of one instant have no reliable order, so an import that ends at that instant still counts.
fn is_during_import(record: &Record, scene: Scene<'_>) -> bool {
    let mut earlier = record.place.into_iter().flat_map(|place| scene.records_until(place, record.at_ns));
    let is_running = earlier.find_map(|it| match it.event {
        Event::SlotMigration { mark: SlotMark::Importing, stage: SlotMigrationStage::Started, .. } => {
            Some(true)
        }
        Event::SlotMigration { mark: SlotMark::Importing, stage: SlotMigrationStage::Succeeded, .. }
        | Event::SlotMigrationFailed { mark: SlotMark::Importing, .. }
        | Event::Started { .. } => (it.at_ns < record.at_ns).then_some(false),
        _ => None,
    });
    is_running == Some(true)
}

/// A master rewrites only the last expiry option of MSETEX or HSETEX, and the result is a syntax error (DV-156).
pub(super) fn repeated_expiry(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let refusal = |record: &Record| {
        let Event::ReplicationError { master, slot, ref command, ref error } = record.event else {
            return None;
        };
        if !["msetex", "hsetex"].contains(&&**command) || !error.contains("syntax error") {
            return None;
        }
        let master = scene.world.place_of(master?)?;
        // The log of a binary does not name the key, so it may be any to which a command has given a TTL.
        let expiring = scene.records_until(master, record.at_ns).filter_map(|it| match it.event {
            Event::KeysChanged { slot, ends: true, .. } => slot,
            _ => None,
        });
        let slots = slot.map_or_else(|| expiring.collect(), |slot| SlotSet::range(slot, slot));
        Some(Mark::of(record).at_fault(master, record.at_ns).for_slots(slots))
    };
    violation.detail().and_then(refusal).or_else(|| find_cause(violation, scene, &refusal))
}

#[cfg(test)]
mod tests {
    use super::super::divergence::{differ, sync};
    use crate::testing::*;

    fn import(stage: SlotMigrationStage) -> Event {
        let slots = moved_slots([16_000]);
        Event::SlotMigration {
            mark: SlotMark::Importing,
            other: node(2),
            slots,
            count: 1,
            first: 16_000,
            stage,
        }
    }

    /// The first master evicts a key of slot 0 after these steps of an import.
    fn evicted(stages: &[SlotMigrationStage], is_binary: bool) -> CheckBench {
        let mut bench = CheckBench::of_version(3, 3, Version::Valkey91);
        bench.world.places[0].node.is_binary = is_binary;
        bench.restart(0);
        bench.advance(MS);
        stages.iter().for_each(|stage| bench.event(0, import(*stage)));
        bench.advance(MS);
        bench.event(0, Event::KeyEvicted { key: b"{k7259:0}:1"[..].into() });
        bench
    }

    #[test]
    fn w_x_79_explains_only_the_slot_of_a_key_that_a_binary_evicts_during_an_import_until_a_full_sync() {
        use SlotMigrationStage::{Started, Succeeded};
        let first = [Slot::FIRST];
        assert_eq!(differ(&mut evicted(&[Started], true), [0, 3], &first), [Some("X-79")]);
        assert_eq!(differ(&mut evicted(&[Started], true), [0, 3], &[Slot::LAST]), [None]);
        assert_eq!(differ(&mut evicted(&[Started], false), [0, 3], &first), [None]);
        assert_eq!(differ(&mut evicted(&[Started, Succeeded], true), [0, 3], &first), [None]);
        let mut bench = evicted(&[Started], true);
        sync(&mut bench, 3);
        assert_eq!(differ(&mut bench, [0, 3], &first), [None]);
    }

    #[test]
    fn w_x_82_explains_only_a_malformed_msetex_of_a_release_without_the_fix_and_its_slot() {
        for (version, command, slot, expected) in [
            (Version::Redis8, "msetex", Slot::FIRST, [Some("X-82"), Some("X-82")]),
            (Version::Redis8, "msetex", Slot::LAST, [Some("X-82"), None]),
            (Version::Redis8, "set", Slot::FIRST, [None, None]),
            (Version::Redis812, "msetex", Slot::FIRST, [None, None]),
        ] {
            let mut bench = CheckBench::of_version(3, 3, version);
            let error = "ERR syntax error".into();
            let master = Some(node(0));
            bench.event(
                3,
                Event::ReplicationError { master, command: command.into(), slot: Some(Slot::FIRST), error },
            );
            assert_eq!(
                [bench.known("S28"), differ(&mut bench, [0, 3], &[slot])].concat(),
                expected,
                "{command}"
            );
        }
    }
}
