//! Each cause explains the writes that it reached, and no others.

use rcsim_protocol::settings::AppendFsync::{Always, EverySec, No};

use super::*;
use crate::testing::*;

fn set_troubles(bench: &mut CheckBench, second: u64, troubles: &[DiskTrouble]) {
    bench.at_second(second).world.places[0].disk_troubles = troubles.to_vec();
    bench.world_event(Event::FaultStarted { fault: 0 });
}

fn lose_slot(slot: Slot) -> Event {
    slots_moved(moved_slots([slot.number()]), (0, 1), (1, 9), BindCause::Claim, false)
}

fn edit(bench: &mut CheckBench, command: &'static str, key: &str, ttl_ms: Option<i64>) {
    bench.checks.announce_edit(&operator_write(command, key, ttl_ms, bench.world.now_ns));
    bench.event(
        0,
        Event::KeysChanged { slot: Some(key_slot(key.as_bytes())), gone: 0, ends: ttl_ms.is_some() },
    );
}

#[test]
fn a_command_explains_only_its_key_or_on_a_binary_its_slot() {
    for (key, is_binary, expected) in
        [("k", false, "key-changed"), ("{k}2", false, "?"), ("{k}2", true, "key-changed")]
    {
        let mut bench = CheckBench::logging(Always);
        is_binary.then(|| _ = bench.run_binary(0));
        bench.append([1]);
        edit(&mut bench, "del", key, None);
        bench.fails_with(Event::Crashed, "");
        assert_eq!(bench.outcome("S17"), expected, "{key}");
    }
}

#[test]
fn a_change_by_others_explains_only_earlier_writes_to_its_key_or_slot() {
    let changes: [fn(&str) -> Event; 4] = [
        |key| Event::KeysMigrated { slot: key_slot(key.as_bytes()), left: 1, stay: 0 },
        |key| Event::KeyArrived { slot: key_slot(key.as_bytes()) },
        |key| Event::KeyEvicted { key: key.as_bytes().into() },
        |key| lose_slot(key_slot(key.as_bytes())),
    ];
    for change in changes {
        for (key, later, expected) in
            [("k", None, "key-changed"), ("b", None, "?"), ("k", Some(3), "key-changed ?")]
        {
            let mut bench = CheckBench::logging(Always);
            bench.append([1]);
            bench.event(0, change(key));
            bench.append(later);
            bench.fails_with(Event::Crashed, "");
            assert_eq!(bench.outcome("S17"), expected, "{:?}", change(key));
        }
    }
}

#[test]
fn an_operators_ttl_explains_only_the_writes_that_its_end_has_deleted() {
    use OperationKind::{Increment, Set};
    for (key, ttl_ms, kind, expected) in [
        ("k", 5000, Increment, "operator-ttl"),
        ("k", 60_000, Increment, "?"),
        ("k", 1000, Increment, "?"),
        ("{k}2", 5000, Increment, "?"),
        ("k", 5000, Set(1), "?"),
    ] {
        let mut bench = CheckBench::logging(Always);
        edit(&mut bench, "expire", key, Some(ttl_ms));
        bench.at_second(3).answer(kind, OperationOutcome::Counted(1));
        bench.fails_with(Event::Crashed, "");
        assert_eq!(bench.outcome("S17"), expected);
    }
}

#[test]
fn a_disk_fault_explains_a_write_in_its_time_and_by_its_size() {
    use DiskTrouble::{Blocked, FsyncFails, Lies, Slow};
    // The missing write is that of second 4.
    for (policy, trouble, (from, to), end, expected) in [
        (EverySec, Blocked, (5, 9), Event::PoweredOff, "slow-disk"),
        (EverySec, Blocked, (5, 6), Event::PoweredOff, "?"),
        (EverySec, Blocked, (7, 9), Event::PoweredOff, "?"),
        (Always, Blocked, (3, 9), Event::PoweredOff, "?"),
        (EverySec, Slow(2000 * MS), (3, 9), Event::PoweredOff, "slow-disk"),
        (EverySec, Slow(MS), (3, 9), Event::PoweredOff, "?"),
        (EverySec, FsyncFails, (5, 6), Event::PoweredOff, "failed-fsync"),
        (EverySec, FsyncFails, (1, 2), Event::PoweredOff, "?"),
        (EverySec, FsyncFails, (5, 6), Event::Crashed, "?"),
        (Always, Lies, (3, 5), Event::PoweredOff, "lying-disk"),
        (Always, Lies, (1, 2), Event::PoweredOff, "?"),
        (Always, Lies, (5, 9), Event::PoweredOff, "?"),
        (Always, Lies, (3, 5), Event::Crashed, "?"),
    ] {
        let mut bench = CheckBench::logging(policy);
        for second in 1..10 {
            bench.append((second == 4).then_some(4));
            (second == from).then(|| set_troubles(&mut bench, second, &[trouble]));
            (second == to).then(|| set_troubles(&mut bench, second, &[]));
        }
        bench.fails_with(end, "");
        assert_eq!(bench.outcome("S17"), expected, "{policy:?} {trouble:?} {from}");
    }
}

#[test]
fn ao_6_a_clock_that_is_set_back_puts_the_next_fsync_off_by_as_much() {
    for (policy, by_ms, expected) in [(EverySec, -9000, "FD-07"), (EverySec, -1, "?"), (Always, -9000, "?")] {
        let mut bench = CheckBench::logging(policy);
        bench.append([4]);
        bench.event(0, Event::ClockJumped { by_ms });
        bench.fails_with(Event::PoweredOff, "");
        assert_eq!(bench.outcome("S17"), expected);
    }
}

#[test]
fn ao_15_an_earlier_cut_explains_only_what_this_load_has_cut() {
    for (first, second, value, expected) in
        [(5, 99, "", "AO-15"), (5, 60, "", "AO-15 ?"), (0, 99, "", "?"), (5, 99, "3 ", "?")]
    {
        let mut bench = CheckBench::logging(Always);
        bench.crash(0);
        bench.load("", first);
        bench.append([2, 3]);
        bench.crash(0);
        bench.load(value, second);
        assert_eq!(bench.outcome("S17"), expected, "{first} {second}");
    }
}

#[test]
fn ao_13_an_interrupted_fsync_explains_a_gap_but_no_overdue_write() {
    for (policy, is_syncing, expected) in [(No, true, "X-18"), (No, false, "?"), (EverySec, true, "X-18 ?")] {
        let mut bench = CheckBench::logging(policy);
        bench.append([1, 9]);
        bench.world.places[0].is_syncing = is_syncing;
        bench.event(0, Event::PoweredOff);
        bench.load("9 ", 0);
        assert_eq!(bench.outcome("S17"), expected);
    }
}

#[test]
fn ao_15_damage_needs_a_cause_since_the_last_load() {
    use DamageCause::{EndsEarly, EndsEarlyBeforeOthers, MissingFile};
    for (why, has_lied, has_loaded, expected) in [
        (EndsEarlyBeforeOthers, false, None, "X-18"),
        (EndsEarlyBeforeOthers, false, Some(0), "?"),
        (EndsEarlyBeforeOthers, false, Some(5), "AO-15"),
        (MissingFile, false, None, "?"),
        (MissingFile, true, None, "lying-disk"),
        (MissingFile, true, Some(5), "?"),
        (EndsEarly, false, None, ""),
    ] {
        let mut bench = CheckBench::logging(EverySec);
        has_lied.then(|| set_troubles(&mut bench, 1, &[DiskTrouble::Lies]));
        bench.at_second(2).event(0, Event::PoweredOff);
        has_loaded.inspect(|cut| bench.load("", *cut));
        bench.at_second(3).event(0, Event::DataDamaged { why });
        assert_eq!(bench.outcome("S17"), expected, "{why:?} {has_lied} {has_loaded:?}");
    }
}

#[test]
fn so_11_dropped_keys_explain_their_slot_until_the_second_rewrite() {
    for (key, rewrites, expected) in [(b"k", 1, "X-12"), (b"b", 1, "?"), (b"k", 2, "?")] {
        let mut bench = CheckBench::logging(Always);
        bench.turn(Some(Place(0)), vec![lose_slot(key_slot(key)), Event::KeysDropped { keys: 1 }]);
        (1..=rewrites).for_each(|second| bench.at_second(second).event(0, Event::AofRewritten { size: 1 }));
        bench.append([4]);
        bench.fails_with(Event::Crashed, "");
        assert_eq!(bench.outcome("S17"), expected);
    }
}

#[test]
fn dv_68_an_unreadable_snapshot_is_explained_only_if_a_later_version_may_have_written_it() {
    let old = Version::Redis70;
    let new = Version::Valkey81;
    for (is_log, cause) in [(true, "X-23"), (false, "newer-snapshot")] {
        // Each version in turn saves the file, but the last one fails to load it.
        for (versions, expected) in [(&[new, old][..], cause), (&[old, new], "?"), (&[new, old, old], "?")] {
            let mut bench = CheckBench::logging(EverySec);
            bench.world.places[0].node.settings.appendonly = is_log;
            for version in versions {
                bench.advance(MS);
                let saved =
                    if is_log { Event::AofRewritten { size: 1 } } else { Event::RdbSaved { size: 1 } };
                bench.event(0, saved);
                bench.crash(0);
                bench.advance(MS);
                bench.world.places[0].node.version = *version;
                bench.world.places[0].process = Process::Running;
                let started = Event::Started { node: node(0), fresh: false };
                bench.turn(Some(Place(0)), vec![started, Event::LoadingStarted { bytes: 1 }]);
                if !std::ptr::eq(version, &versions[versions.len() - 1]) {
                    bench.load("", 0);
                }
            }
            bench.event(0, Event::DataDamaged { why: DamageCause::Snapshot });
            assert_eq!(bench.outcome("S17"), expected, "{versions:?}");
        }
    }
}
