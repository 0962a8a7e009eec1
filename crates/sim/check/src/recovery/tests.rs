//! Tests of S17, and a bench that the tests of its detectors share.

use std::sync::Arc;

use rcsim_observe::{FieldWrite, OperationKind as Kind, OperationOutcome as Outcome};
use rcsim_protocol::settings::AppendFsync::{self, Always, EverySec, No};

use super::*;
use crate::testing::*;

/// The helpers act on the first master, and on the key `k`.
impl CheckBench {
    pub(crate) fn logging(policy: AppendFsync) -> CheckBench {
        let mut bench = CheckBench::new(3, 3);
        bench.world.everywhere(|node| (node.settings.appendonly, node.settings.appendfsync) = (true, policy));
        bench.restart(0);
        bench
    }

    pub(crate) fn at_second(&mut self, second: u64) -> &mut CheckBench {
        self.advance(second * SECOND - self.world.now_ns);
        self
    }

    pub(crate) fn answer(&mut self, kind: Kind, outcome: Outcome) {
        self.advance(2);
        let now_ns = self.world.now_ns;
        let unanswered = outcome == Outcome::Unknown;
        let plain = operation((now_ns - 1, now_ns), kind, outcome);
        let answered = Operation { answered_by: Some(Place(0)), unanswered, ..plain };
        self.checks.observe_operations(&[answered], &self.world);
    }

    /// Appends each number at that second.
    pub(crate) fn append(&mut self, seconds: impl IntoIterator<Item = u64>) {
        seconds.into_iter().for_each(|second| self.at_second(second).answer(Kind::Append(second), ONE));
    }

    /// Starts the node with a value in `k`: a list if it has a space.
    pub(crate) fn load(&mut self, value: &str, cut: u64) {
        self.advance(1);
        self.world.values.insert((Place(0), b"k".to_vec()), value.into());
        self.world.places[0].process = Process::Running;
        let is_log = self.world.places[0].node.settings.appendonly;
        let from = if is_log { DataSource::Log } else { DataSource::Snapshot };
        let started = Event::Started { node: node(0), fresh: false };
        self.turn(Some(Place(0)), vec![started, Event::DataLoaded { from, keys: 1, cut }]);
    }

    /// Ends the process at 10 s without an interrupted fsync, and returns whether S17 fails with this value.
    pub(crate) fn fails_with(&mut self, end: Event, value: &str) -> bool {
        self.world.places[0].is_syncing = false;
        self.at_second(10).event(0, end);
        self.load(value, 0);
        self.known("S17").contains(&None)
    }
}

const ONE: Outcome = Outcome::Counted(1);
const SHUTDOWN: Event = Event::Exited { why: ExitCause::Shutdown };

#[test]
fn ao_10_how_much_may_be_missing_depends_on_the_policy_and_the_death() {
    for (policy, end, value, fails) in [
        (Always, Event::PoweredOff, "1 7 9", false),
        (Always, Event::PoweredOff, "1 7", true),
        (EverySec, Event::PoweredOff, "1 7", false),
        (EverySec, Event::PoweredOff, "1 ", true),
        (EverySec, SHUTDOWN, "1 7", true),
        (No, Event::PoweredOff, "", false),
        (No, Event::PoweredOff, "1 9", true),
        (No, Event::Crashed, "1 7", true),
    ] {
        let mut bench = CheckBench::logging(policy);
        bench.append([1, 7, 9]);
        assert_eq!(bench.fails_with(end.clone(), value), fails, "{policy:?} {end:?} {value}");
    }
}

#[test]
fn ao_5_every_kind_of_write_must_be_there_unless_the_clients_undid_it() {
    let session = |for_ms| Kind::SetFor { value: 2, for_ms };
    let lock = Kind::Lock { token: 2, for_ms: 99_000 };
    let append = |value| (Kind::Append(value), ONE);
    let lost = Outcome::Unknown;
    for (writes, value, fails) in [
        (vec![(Kind::Set(2), ONE)], "1", true),
        (vec![(Kind::Set(2), ONE), (Kind::Set(1), lost.clone())], "1", false),
        (vec![(session(99_000), ONE)], "", true),
        (vec![(session(10), ONE)], "", false),
        (vec![(session(10), ONE)], "1", true),
        (vec![(Kind::Increment, ONE), (Kind::Expire { for_ms: 99_000 }, ONE)], "", true),
        (vec![(Kind::Increment, ONE), (Kind::Expire { for_ms: 10 }, ONE)], "", false),
        (vec![(lock.clone(), ONE)], "", true),
        (vec![(lock.clone(), ONE), (Kind::Unlock(2), lost.clone())], "", false),
        (vec![(lock, ONE), (Kind::Unlock(2), ONE)], "2", true),
        (vec![append(1), append(2), (Kind::Pop, Outcome::Read(Some(1)))], "2 ", false),
        (vec![append(1), append(2), (Kind::Pop, Outcome::Read(Some(1)))], "1 2", true),
        (vec![append(1), append(2), (Kind::Pop, lost.clone())], "2 ", false),
        (vec![append(1), append(2), (Kind::Pop, lost)], "1 ", true),
    ] {
        let mut bench = CheckBench::logging(Always);
        writes.iter().cloned().for_each(|(kind, outcome)| bench.answer(kind, outcome));
        assert_eq!(bench.fails_with(Event::Crashed, value), fails, "{writes:?} {value}");
    }
    for (field, fails) in [("a", false), ("b", true)] {
        let mut bench = CheckBench::logging(Always);
        bench.answer(
            Kind::SetField(Arc::new(FieldWrite { field: "a".into(), value: 1, for_ms: 99_000 })),
            ONE,
        );
        let hash = StoredValue::Hash(vec![(field.into(), "1".into())]);
        bench.world.collections.insert((Place(0), b"k".to_vec()), hash);
        assert_eq!(bench.fails_with(Event::Crashed, ""), fails);
    }
}

#[test]
fn ao_4_a_transaction_is_whole_even_without_a_reply() {
    for outcome in [Outcome::Parts(Arc::new([ONE, ONE])), Outcome::Unknown] {
        for (value, fails) in [("", false), ("1", true)] {
            let mut bench = CheckBench::logging(No);
            let parts = ["k", "other"].map(|key| Part { key: key.into(), kind: Kind::Set(1) });
            bench.answer(Kind::Transaction(Arc::new(parts)), outcome.clone());
            assert_eq!(bench.fails_with(Event::PoweredOff, value), fails);
        }
    }
}

#[test]
fn ao_6_a_paused_process_syncs_nothing() {
    for (resumed, fails) in [(9, false), (8, true)] {
        let mut bench = CheckBench::logging(EverySec);
        bench.append([4]);
        bench.at_second(5).event(0, Event::Paused);
        bench.at_second(resumed).event(0, Event::Resumed);
        assert_eq!(bench.fails_with(Event::PoweredOff, ""), fails);
    }
}

#[test]
fn ao_9_a_weaker_policy_frees_the_disk_only_of_later_writes() {
    for (value, fails) in [("1 ", false), ("", true)] {
        let mut bench = CheckBench::logging(Always);
        bench.append([1]);
        bench.at_second(2).world_event(Event::FaultStarted { fault: 0 });
        bench.world.places[0].node.settings.appendfsync = No;
        bench.append([3]);
        bench.world_event(Event::FaultEnded { fault: 0 });
        assert_eq!(bench.fails_with(Event::PoweredOff, value), fails);
    }
}

#[test]
fn ao_14_a_binary_that_switches_its_log_off_without_an_event_still_owes_the_earlier_writes() {
    for (is_switched_off, value, fails) in [(true, "1 ", false), (true, "", true), (false, "1 ", true)] {
        let mut bench = CheckBench::logging(Always);
        bench.world.places[0].node.is_binary = true;
        bench.append([1]);
        bench.at_second(2).world_event(Event::FaultStarted { fault: 0 });
        bench.world_event(Event::FaultEnded { fault: 0 });
        bench.world.places[0].node.settings.appendonly = !is_switched_off;
        bench.append([3]);
        bench.at_second(10).crash(0);
        bench.world.places[0].node.settings.appendonly = true;
        bench.load(value, 0);
        assert_eq!(bench.known("S17").contains(&None), fails, "{is_switched_off} {value}");
    }
}

#[test]
fn ao_14_nothing_is_promised_before_the_rewrite_after_a_full_sync_or_of_a_new_disk() {
    for (is_rewritten, emptied, fails) in [(false, 0, false), (true, 0, true), (true, 1, false)] {
        let mut bench = CheckBench::logging(Always);
        bench.event(0, full_sync(1, 1));
        bench.event(0, promoted(PromotionCause::Election, 1, 9));
        is_rewritten.then(|| bench.event(0, Event::AofRewritten { size: 1 }));
        bench.append([4]);
        bench.world.places[0].emptied = emptied;
        assert_eq!(bench.fails_with(Event::Crashed, ""), fails);
    }
}

#[test]
fn rb_2_a_snapshot_has_the_writes_from_before_its_start() {
    let saved = Event::RdbSaved { size: 1 };
    for (is_final, value, fails) in
        [(false, "1 ", false), (false, "", true), (true, "1 ", true), (true, "1 3", false)]
    {
        let mut bench = CheckBench::new(3, 3);
        bench.append([1]);
        bench.at_second(2).event(0, saved.clone());
        bench.append([3]);
        let events = [saved.clone()].into_iter().chain(is_final.then_some(SHUTDOWN));
        bench.at_second(4).turn(Some(Place(0)), events.collect());
        assert_eq!(bench.fails_with(Event::PoweredOff, value), fails, "{is_final} {value}");
    }
}

#[test]
fn cf_40_a_later_snapshot_may_be_deleted_only_in_place_of_the_file_of_a_full_sync() {
    for (has_synced, is_before_deletion, fails) in
        [(true, true, false), (true, false, true), (false, true, true)]
    {
        let mut bench = CheckBench::new(3, 3);
        let settings = &mut bench.world.places[0].node.settings;
        (settings.rdb_del_sync_files, settings.repl_diskless_sync) = (true, false);
        settings.save = Vec::new();
        bench.append([1]);
        if has_synced {
            bench.at_second(2).event(0, Event::FullResync { offset: rcsim_protocol::Offset(0) });
        }
        bench.at_second(3).event(0, Event::RdbSaved { size: 1 });
        bench.world.places[0].node.has_saved_over_sync_file = is_before_deletion;
        bench.at_second(5).event(0, Event::RdbSaved { size: 1 });
        bench.at_second(10).crash(0);
        bench.advance(1);
        bench.restart(0);
        assert_eq!(bench.known("S17").contains(&None), fails, "{has_synced} {is_before_deletion}");
    }
}

#[test]
fn cf_40_only_the_snapshot_of_a_full_sync_may_be_deleted() {
    // `sync_s` is the second of the full sync: before the last snapshot, or before the one before that.
    for (deletes, is_diskless, has_save_points, sync_s, is_loaded, fails) in [
        (true, false, false, 4, false, false),
        (false, false, false, 4, false, true),
        (true, true, false, 4, false, true),
        (true, false, true, 4, false, true),
        (true, false, false, 2, false, true),
        (true, false, false, 4, true, true),
    ] {
        let mut bench = CheckBench::new(3, 3);
        let settings = &mut bench.world.places[0].node.settings;
        settings.rdb_del_sync_files = deletes;
        settings.repl_diskless_sync = is_diskless;
        settings.save = if has_save_points { vec![(60, 1)] } else { Vec::new() };
        bench.append([1]);
        for second in [2, 4] {
            if second == sync_s {
                bench.at_second(second).event(0, Event::FullResync { offset: rcsim_protocol::Offset(0) });
            }
            bench.at_second(second + 1).event(0, Event::RdbSaved { size: 1 });
        }
        bench.at_second(10).crash(0);
        bench.advance(1);
        if is_loaded {
            bench.load("", 0);
        } else {
            bench.restart(0);
        }
        let is_broken = bench.known("S17").contains(&None);
        assert_eq!(is_broken, fails, "{deletes} {is_diskless} {has_save_points} {sync_s} {is_loaded}");
    }
}

#[test]
fn a_packed_write_must_be_loaded_too() {
    for (value, fails) in [("8192", false), ("8191", true)] {
        let mut bench = CheckBench::logging(Always);
        let set = |number: u64| Operation {
            answered_by: Some(Place(0)),
            ..operation((SECOND + number, SECOND + number), Kind::Set(number), Outcome::Written)
        };
        let mut log = OperationLog::from(&(1..=8192).map(set).collect::<Vec<_>>()[..]);
        bench.checks.observe_operations(log.unpacked(), &bench.world);
        log.pack();
        assert!(log.unpacked().is_empty());
        bench.checks.observe_packed_log(&log);
        assert_eq!(bench.fails_with(Event::PoweredOff, value), fails);
    }
}
