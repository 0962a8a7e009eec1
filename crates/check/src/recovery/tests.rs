//! Tests of S17.

use std::sync::Arc;

use rcsim_observe::reason::PromotionCause;
use rcsim_observe::{OperationKind, OperationOutcome, Part, Process};
use rcsim_protocol::Version;

use super::*;
use crate::testing::{FakeWorld, SECOND, node, operation, promoted};

/// Three masters and three replicas with append-only files. The first master has acknowledged some writes.
struct RecoveryBench {
    recovery: Recovery,
    world: FakeWorld,
    operations: Vec<Operation>,
}

impl RecoveryBench {
    fn new(policy: AppendFsync) -> RecoveryBench {
        let mut world = FakeWorld::new(3, 3);
        world.everywhere(|node| {
            node.settings.appendonly = true;
            node.settings.appendfsync = policy;
        });
        let mut desk = RecoveryBench { recovery: Recovery::default(), world, operations: Vec::new() };
        desk.recovery.start(&desk.world);
        desk
    }

    fn event(&mut self, at_ns: u64, place: u32, event: Event) {
        self.world.now_ns = at_ns;
        let process = match event {
            Event::Crashed => Process::Down,
            Event::PoweredOff => Process::Off,
            _ => Process::Running,
        };
        self.world.places[place as usize].process = process;
        let record = Record { at_ns, place: Some(Place(place)), event };
        self.recovery.observe(&record, &self.operations, &self.world);
    }

    fn acknowledge(&mut self, at_ns: u64, kind: OperationKind, outcome: OperationOutcome) {
        let plain = operation((at_ns, at_ns + 1), kind, outcome);
        self.operations.push(Operation { key: "a".into(), answered_by: Some(Place(0)), ..plain });
    }

    fn append(&mut self, at_ns: u64, value: u64) {
        self.acknowledge(at_ns, OperationKind::Append(value), OperationOutcome::Counted(1));
    }

    fn holds(&mut self, key: &str, value: &str) {
        self.world.values.insert((Place(0), key.as_bytes().to_vec()), value.as_bytes().to_vec());
    }

    /// The first node dies and loads what it holds. Returns the texts of the findings.
    fn dies(&mut self, ended: Event) -> Vec<String> {
        self.event(10 * SECOND, 0, ended);
        self.event(11 * SECOND, 0, Event::DataLoaded { from: DataSource::Log, keys: 1, cut: 0 });
        self.recovery.findings().into_iter().map(|finding| finding.text).collect()
    }
}

#[test]
fn ao_10_how_much_may_be_missing_depends_on_the_policy_and_the_death() {
    for (policy, ended, missing_from_s, expected) in [
        (AppendFsync::Always, Event::PoweredOff, 11, 0),
        (AppendFsync::Always, Event::PoweredOff, 9, 1),
        (AppendFsync::Always, Event::Crashed, 9, 1),
        (AppendFsync::EverySec, Event::PoweredOff, 8, 0),
        (AppendFsync::EverySec, Event::PoweredOff, 7, 1),
        (AppendFsync::No, Event::PoweredOff, 1, 0),
        (AppendFsync::No, Event::Crashed, 9, 1),
    ] {
        let mut desk = RecoveryBench::new(policy);
        (1..10).for_each(|second| desk.append(second * SECOND, second));
        let there: Vec<String> = (1..missing_from_s).map(|value| value.to_string()).collect();
        desk.holds("a", &there.join(" "));
        let found = desk.dies(ended.clone());
        assert_eq!(found.len(), expected, "{policy:?} {ended:?} {missing_from_s}: {found:?}");
    }
}

#[test]
fn a_process_that_is_stopped_syncs_nothing() {
    for (resumed_s, expected) in [(None, 0), (Some(7), 0), (Some(6), 1)] {
        let mut desk = RecoveryBench::new(AppendFsync::EverySec);
        desk.append(4 * SECOND, 4);
        desk.event(5 * SECOND, 0, Event::Paused);
        if let Some(resumed_s) = resumed_s {
            desk.event(resumed_s * SECOND, 0, Event::Resumed);
        }
        desk.event(8 * SECOND, 0, Event::PoweredOff);
        desk.event(11 * SECOND, 0, Event::DataLoaded { from: DataSource::Log, keys: 1, cut: 0 });
        assert_eq!(desk.recovery.findings().len(), expected, "{resumed_s:?}");
    }
}

#[test]
fn ao_1_nothing_is_promised_of_a_disk_in_trouble_and_nothing_at_all_of_one_that_lied() {
    for (lied, values, expected) in [(false, "1", 0), (false, "1 9", 1), (true, "1 9", 0)] {
        let mut desk = RecoveryBench::new(AppendFsync::EverySec);
        desk.world.places[0].disk_troubled_until_ns = SECOND;
        desk.world.places[0].disk_lied_until_ns = u64::from(lied) * SECOND;
        (1..10).for_each(|second| desk.append(second * SECOND, second));
        desk.holds("a", values);
        assert_eq!(desk.dies(Event::PoweredOff).len(), expected);
    }
}

#[test]
fn ao_15_what_is_missing_comes_last_except_behind_a_log_that_was_torn() {
    for (cut, is_syncing, expected) in
        [(0, false, None), (5, false, Some(known::SWALLOWED_LOG)), (0, true, Some(known::TORN_BEHIND))]
    {
        let mut desk = RecoveryBench::new(AppendFsync::No);
        desk.world.places[0].is_syncing = is_syncing;
        desk.event(SECOND, 0, Event::PoweredOff);
        desk.event(2 * SECOND, 0, Event::DataLoaded { from: DataSource::Log, keys: 0, cut });
        (3..10).for_each(|second| desk.append(second * SECOND, second));
        desk.holds("a", "3 5 6");
        let found = desk.dies(Event::PoweredOff);
        assert!(
            found.len() == 1
                && found[0].contains("without RPUSH a = 4, but with the later write RPUSH a = 6"),
            "{found:?}"
        );
        assert_eq!(desk.recovery.findings()[0].known_as, expected);
    }
}

#[test]
fn ao_4_a_transaction_is_there_as_a_whole_or_not_at_all() {
    for (there, expected) in [("0", 0), ("1", 1)] {
        let mut desk = RecoveryBench::new(AppendFsync::No);
        let part = |key: &str| Part { key: key.into(), kind: OperationKind::Set(1) };
        let parts: Arc<[Part]> = Arc::new([part("a"), part("b")]);
        let outcomes =
            OperationOutcome::Parts(Arc::new([OperationOutcome::Written, OperationOutcome::Written]));
        desk.acknowledge(SECOND, OperationKind::Transaction(parts), outcomes);
        desk.holds("a", there);
        assert_eq!(desk.dies(Event::PoweredOff).len(), expected);
    }
}

#[test]
fn expired_keys_and_late_writes_prove_nothing() {
    let mut desk = RecoveryBench::new(AppendFsync::Always);
    desk.acknowledge(SECOND, OperationKind::Set(5), OperationOutcome::Written);
    desk.holds("a", "4");
    let mut late = desk.operations[0].clone();
    (late.kind, late.outcome, late.unanswered) = (OperationKind::Set(4), OperationOutcome::Unknown, true);
    desk.operations.push(late);
    assert_eq!(desk.dies(Event::Crashed), [""; 0]);
    let mut desk = RecoveryBench::new(AppendFsync::Always);
    desk.acknowledge(SECOND, OperationKind::Set(5), OperationOutcome::Written);
    desk.acknowledge(2 * SECOND, OperationKind::Expire { for_ms: 10 }, OperationOutcome::Written);
    assert_eq!(desk.dies(Event::Crashed), [""; 0]);
}

#[test]
fn ao_14_a_copied_data_set_is_in_the_log_when_it_was_rewritten() {
    for (rewritten, expected) in [(false, 0), (true, 1)] {
        let mut desk = RecoveryBench::new(AppendFsync::Always);
        let offset = rcsim_protocol::Offset(1);
        desk.event(SECOND, 0, Event::ReplicationUp { master: node(1), full: true, offset });
        desk.event(2 * SECOND, 0, promoted(PromotionCause::Election, 1, 9));
        if rewritten {
            desk.event(3 * SECOND, 0, Event::AofRewritten { size: 1 });
        }
        desk.append(4 * SECOND, 1);
        assert_eq!(desk.dies(Event::Crashed).len(), expected);
    }
}

#[test]
fn a_missing_log_is_reported_at_the_start_but_not_after_the_disk_was_emptied() {
    for (emptied, expected) in [(0, 1), (1, 0)] {
        let mut desk = RecoveryBench::new(AppendFsync::Always);
        desk.append(SECOND, 1);
        desk.event(10 * SECOND, 0, Event::Crashed);
        desk.world.places[0].emptied = emptied;
        desk.event(11 * SECOND, 0, Event::Started { node: node(0), fresh: false });
        assert_eq!(desk.recovery.findings().len(), expected);
    }
}

#[test]
fn ao_13_the_files_of_a_log_are_whole() {
    for (why, lied, expected) in [
        (DamageCause::MissingFile, 0, 1),
        (DamageCause::BadManifest, 0, 1),
        (DamageCause::MissingFile, 1, 0),
        (DamageCause::EndsEarly, 0, 0),
    ] {
        let mut desk = RecoveryBench::new(AppendFsync::EverySec);
        desk.world.places[0].disk_lied_until_ns = lied;
        desk.event(10 * SECOND, 0, Event::PoweredOff);
        desk.event(11 * SECOND, 0, Event::DataDamaged { why });
        assert_eq!(desk.recovery.findings().len(), expected, "{why:?}");
    }
}

#[test]
fn ao_6_a_clock_that_is_set_back_puts_the_next_fsync_off() {
    for (by_ms, expected) in [(-9_000, Some(known::CLOCK_JUMP)), (9_000, None)] {
        let mut desk = RecoveryBench::new(AppendFsync::EverySec);
        (1..10).for_each(|second| desk.append(second * SECOND, second));
        desk.event(SECOND, 0, Event::ClockJumped { by_ms });
        desk.holds("a", "1 2");
        assert_eq!(desk.dies(Event::PoweredOff).len(), 1);
        assert_eq!(desk.recovery.findings()[0].known_as, expected, "{by_ms}");
    }
}

#[test]
fn ao_15_a_file_that_is_torn_behind_the_next_one_is_a_weakness_only_if_power_was_lost_during_an_fsync() {
    for (ended, is_syncing, expected) in [
        (Event::PoweredOff, true, Some(known::TORN_BEHIND)),
        (Event::PoweredOff, false, None),
        (Event::Crashed, true, None),
    ] {
        let mut desk = RecoveryBench::new(AppendFsync::EverySec);
        desk.world.places[0].is_syncing = is_syncing;
        desk.event(10 * SECOND, 0, ended);
        desk.event(11 * SECOND, 0, Event::DataDamaged { why: DamageCause::EndsEarlyBeforeOthers });
        assert_eq!(desk.recovery.findings()[0].known_as, expected);
    }
}

#[test]
fn dv_68_an_unreadable_base_is_a_weakness_only_if_another_version_may_have_written_it() {
    let (old, new) = (Version::Redis70, Version::Valkey81);
    // Each version in turn rewrites the file, but the last one fails to load it.
    for (versions, expected) in
        [(&[new, old][..], Some(known::FOREIGN_BASE)), (&[old, new], None), (&[new, old, old], None)]
    {
        let mut desk = RecoveryBench::new(AppendFsync::EverySec);
        for version in versions {
            desk.event(SECOND, 0, Event::AofRewritten { size: 1 });
            desk.event(SECOND, 0, Event::Crashed);
            desk.world.places[0].node.version = *version;
            desk.event(SECOND, 0, Event::Started { node: node(0), fresh: false });
        }
        desk.event(SECOND, 0, Event::DataDamaged { why: DamageCause::Snapshot });
        assert_eq!(desk.recovery.findings()[0].known_as, expected, "{versions:?}");
    }
}

#[test]
fn ao_5_with_always_no_write_may_be_missing_even_if_the_disk_was_slow() {
    let mut desk = RecoveryBench::new(AppendFsync::Always);
    (1..4).for_each(|second| desk.append(second * SECOND, second));
    desk.world.places[0].disk_troubled_until_ns = 10 * SECOND;
    desk.holds("a", "1 2");
    assert_eq!(desk.dies(Event::PoweredOff).len(), 1);
}
