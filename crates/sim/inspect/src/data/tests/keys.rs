//! Tests of snapshots, commands, migrations and evictions.

use rcsim_observe::reason::{MigrateStage, SlotMark, SlotMigrationFailure, SlotMigrationStage};
use rcsim_observe::{EventKind, Fact, StoredValue};
use rcsim_protocol::{Slot, key_slot};

use super::*;

impl FakeProcess {
    /// Sets or deletes a key, as a command does.
    fn write(&mut self, key: &'static str, value: Option<&'static str>) {
        _ = if let Some(value) = value { self.keys.insert(key, value) } else { self.keys.remove(key) };
        self.count("rdb_changes_since_last_save");
    }

    fn evict(&mut self, key: &'static str) {
        self.keys.remove(key);
        self.count("evicted_keys");
    }

    fn count(&mut self, field: &'static str) {
        self.info.entry(field).and_modify(|text| *text = (text.parse::<u64>().unwrap() + 1).to_string());
    }
}

fn master_with_keys(settings: &[(&str, &str)]) -> Bench {
    let mut bench = Bench::starting(settings);
    bench.process.keys.extend([("a", "1"), ("b", "2"), ("c", "3")]);
    bench.run(&[]);
    bench
}

#[test]
fn a_snapshot_is_taken_on_demand_and_kept_until_a_counter_changes() {
    let mut bench = master_with_keys(&[]);
    let read = |bench: &Bench| {
        (bench.data.stored_value(&bench.process, b"a"), bench.process.snapshots_taken.load(Ordering::Relaxed))
    };
    bench.execute(&["SET a 5"], |process| process.write("a", Some("5")), "+OK\r\n");
    assert_eq!(read(&bench), (Some(StoredValue::Text(b"5".into())), 1));
    bench.run(&[]);
    assert_eq!(read(&bench).1, 1);
    bench.run_with(|process| process.write("a", Some("6")), &[]);
    assert_eq!(read(&bench), (Some(StoredValue::Text(b"6".into())), 2));
}

#[test]
fn a_server_without_keys_is_asked_for_a_snapshot_only_if_it_has_functions() {
    for libraries in [0, 1] {
        let mut bench = Bench::master(&[]);
        bench.run_with(|process| _ = process.info.insert("number_of_libraries", libraries.to_string()), &[]);
        assert!(bench.data.state.keys(&bench.process).is_some());
        assert_eq!(bench.process.snapshots_taken.load(Ordering::Relaxed), libraries);
    }
}

#[test]
fn a_snapshot_is_not_kept_if_a_save_has_set_the_number_of_changes_back() {
    let mut bench = master_with_keys(&[]);
    for (value, is_saving) in [("5", "1"), ("6", "0")] {
        let step = |process: &mut FakeProcess| {
            process.write("a", Some(value));
            process.info.insert("rdb_changes_since_last_save", "1".to_owned());
            process.info.insert("rdb_bgsave_in_progress", is_saving.to_owned());
        };
        bench.run_with(step, &[]);
        assert_eq!(
            bench.data.stored_value(&bench.process, b"a"),
            Some(StoredValue::Text(value.as_bytes().into()))
        );
    }
}

#[test]
fn a_snapshot_is_not_kept_when_a_trim_hides_keys_that_still_count_dv_130() {
    let mut bench = master_with_keys(&[]);
    let has_key = |bench: &Bench| bench.data.stored_value(&bench.process, b"a").is_some();
    assert!(has_key(&bench));
    let empty = FakeProcess::default().rdb();
    bench.run_with(
        |process| process.snapshot = Some(empty),
        &[log("Active trim scheduled for slots: 0-16383")],
    );
    assert!(!has_key(&bench));
    bench.run_with(|process| process.snapshot = None, &[log("Cancelling all active trim jobs")]);
    assert!(has_key(&bench));
}

#[test]
fn the_data_have_no_digest_only_while_a_pause_defers_a_trim_dv_130() {
    let mut bench = master_with_keys(&[]);
    bench.set_info("repl_backlog_active", 1);
    for (line, is_paused, has_digest) in [
        ("Ready", true, true),
        ("Trim job is deferred", true, false),
        ("Background trim started", true, true),
        ("Trim job is deferred", true, false),
        ("Cancelling the pending trim", true, true),
        ("Trim job is deferred", true, false),
        ("Ready", false, true),
    ] {
        bench.run_with(|process| process.are_writes_paused = Some(is_paused), &[log(line)]);
        assert_eq!(bench.data.data(&bench.process).is_some(), has_digest, "{line}");
    }
}

#[test]
fn an_unreadable_snapshot_is_a_blind_spot_and_no_empty_data_set() {
    let mut bench = master_with_keys(&[]);
    bench.process.snapshot = Some(b"REDIS0099\x63\x01a".to_vec());
    bench.set_info("repl_backlog_active", 1);
    assert_eq!(bench.hidden(), []);
    assert!(!bench.data.can_read_keys(&bench.process));
    assert_eq!(bench.data.data(&bench.process), None);
    assert_eq!(bench.hidden(), [Observable::Fact(Fact::Keys), Observable::Fact(Fact::DataDigest)]);
}

#[test]
fn only_the_effective_writes_of_a_recorded_connection_are_events() {
    let mut bench = master_with_keys(&[]);
    assert_eq!(bench.execute(&["DEL c"], |process| process.write("c", None), ":1\r\n"), []);
    bench.data.record_writes_of(CLIENT);
    assert_eq!(bench.execute(&["SET a 1 NX"], |_| {}, "$-1\r\n"), []);
    assert_eq!(bench.execute(&["SET x 1"], |process| process.write("b", Some("9")), "-MOVED 1 n:1\r\n"), []);
    let transaction = ["MULTI", "GET a", "DEL a", "EXEC"];
    let events = bench.execute(
        &transaction,
        |it| it.write("a", None),
        "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$1\r\n1\r\n:1\r\n",
    );
    assert_eq!(events, [Event::KeysChanged { slot: Some(key_slot(b"a")), gone: 1, ends: false }]);
    let events = bench.execute(&["FLUSHALL"], |process| process.write("b", None), "+OK\r\n");
    assert_eq!(events, [Event::KeysChanged { slot: None, gone: 1, ends: false }]);
    assert_eq!(bench.hidden(), []);
    bench.execute(&["CLIENT REPLY OFF", "SET a 1"], |process| process.write("a", Some("1")), "");
    assert_eq!(bench.hidden(), [Observable::Event(EventKind::KeysChanged)]);
}

#[test]
fn changes_are_reported_while_their_replies_wait_for_the_disk() {
    let mut bench = master_with_keys(&[("maxmemory", "1000"), ("maxmemory-policy", "allkeys-lru")]);
    let slot = key_slot(b"a");
    let target = SocketId::Opened(1);
    bench.data.record_writes_of(CLIENT);
    bench.is_polling = false;
    let read = bench.receive(CLIENT, &resp(&["DEL a"]));
    let events = bench.run_with(|process| process.write("a", None), &[read]);
    assert_eq!(events, [Event::KeysChanged { slot: Some(slot), gone: 1, ends: false }]);
    assert_eq!(bench.run(&[send(CLIENT, ":1\r\n")]), []);
    let read = bench.receive(CLIENT, &resp(&["MIGRATE host 6379 a 0 100"]));
    bench.run(&[read, send(target, resp(&["RESTORE-ASKING a 0 x"]))]);
    let read = bench.receive(target, b"+OK\r\n");
    assert_eq!(bench.run(&[read]), [Event::KeysMigrated { slot, left: 1, stay: 0 }]);
    let events = bench.run_with(|process| process.evict("b"), &[]);
    assert_eq!(events.last(), Some(&Event::KeyEvicted { key: b"b"[..].into() }));
}

#[test]
fn config_set_counts_if_accepted_and_cluster_commands_count_when_read() {
    let mut bench = Bench::master(&[("rename-command", "CONFIG SECRET")]);
    let commands = ["SECRET SET hz 50 unknown-to-rcsim 1", "SECRET SET appendonly yes"];
    bench.execute(&commands, |_| {}, "+OK\r\n-ERR failed\r\n");
    assert_eq!((bench.settings.hz, bench.settings.appendonly), (50, false));
    let read = bench.receive(CLIENT, &resp(&["CLUSTER FAILOVER"]));
    bench.run(&[]);
    assert!(bench.commands.is_empty());
    bench.run(&[read]);
    assert_eq!(bench.commands, [[&b"CLUSTER"[..], b"FAILOVER"]]);
}

#[test]
fn a_migrate_that_times_out_has_moved_the_keys_that_the_target_accepted() {
    let mut bench = Bench::master(&[]);
    let target = SocketId::Opened(1);
    let read = bench.receive(CLIENT, &resp(&["MIGRATE host 6379  0 100 KEYS {a}1 {a}2 {a}3 {a}missing"]));
    let sent = ["SELECT 0", "RESTORE-ASKING {a}1 0 x", "RESTORE-ASKING {a}2 0 x", "RESTORE-ASKING {a}3 0 x"];
    bench.run(&[read, send(target, resp(&sent))]);
    let read = bench.receive(target, b"+OK\r\n+OK\r\n");
    let reply = send(CLIENT, "-IOERR error or timeout reading to target instance\r\n");
    let slot = key_slot(b"a");
    let failure = Event::MigrateFailed { slot, stage: MigrateStage::Read, timed_out: true, unsure: 2 };
    assert_eq!(
        bench.run(&[read, Output::Close(target), reply]),
        [Event::KeysMigrated { slot, left: 1, stay: 2 }, failure]
    );
    let events =
        bench.execute(&["RESTORE-ASKING a 0 x", "RESTORE-ASKING b 0 x"], |_| {}, "+OK\r\n-BUSYKEY\r\n");
    assert_eq!(events, [Event::KeyArrived { slot }]);
}

#[test]
fn keys_are_dropped_if_they_vanish_from_a_claimed_slot() {
    let mut bench = master_with_keys(&[]);
    let claimed = || Some([b"a", b"b"].into_iter().map(|key| key_slot(key)).collect());
    bench.claimed = claimed();
    assert_eq!(bench.run_with(|process| process.write("c", None), &[]), [], "the claim was stale");
    bench.claimed = claimed();
    assert_eq!(bench.run_with(|process| process.keys.clear(), &[]), [Event::KeysDropped { keys: 2 }]);
}

#[test]
fn evicted_keys_are_named_unless_they_cannot_be_told_from_others() {
    let mut bench = master_with_keys(&[("maxmemory", "1000"), ("maxmemory-policy", "allkeys-lru")]);
    let evicted = |key: &[u8]| Event::KeyEvicted { key: key.into() };
    bench.execute(&["SET d 4"], |process| process.write("d", Some("4")), "+OK\r\n");
    let replace_d = |process: &mut FakeProcess| {
        process.evict("d");
        process.write("c", None);
    };
    let events = bench.execute(&["DEL c"], replace_d, ":1\r\n");
    assert_eq!(events, [Event::MaxmemoryReached { limit: 1000, evicts: true }, evicted(b"d")]);
    let restart_a = |process: &mut FakeProcess| {
        process.evict("a");
        process.write("a", Some("1"));
    };
    assert_eq!(bench.execute(&["INCR a"], restart_a, ":1\r\n"), [evicted(b"a")]);
    assert_eq!(bench.hidden(), []);
    let lose_two = |process: &mut FakeProcess| {
        process.evict("a");
        process.write("b", None);
    };
    assert_eq!(bench.run_with(lose_two, &[]), []);
    assert_eq!(bench.hidden(), [Observable::Event(EventKind::KeyEvicted)]);
}

/// The events of slot migrations in log lines, each as its end of the migration and its stage or failure.
fn migrations(lines: &[String]) -> Vec<(SlotMark, Result<SlotMigrationStage, SlotMigrationFailure>)> {
    let mut expected = SlotSet::range(Slot::new(20).unwrap(), Slot::new(30).unwrap());
    expected.insert(Slot::LAST);
    let events = Bench::master(&[]).run(&lines.iter().map(|line| log(line)).collect::<Vec<_>>());
    let outline = |event| match event {
        Event::SlotMigration { mark, stage, slots, .. } if *slots == expected => (mark, Ok(stage)),
        Event::SlotMigrationFailed { mark, why, slots, .. } if *slots == expected => (mark, Err(why)),
        other => panic!("unexpected {other:?}"),
    };
    events.into_iter().map(outline).collect()
}

#[test]
fn atomic_slot_migrations_are_read_from_the_logs_of_both_families() {
    use SlotMigrationStage::{Granted, Started, Succeeded};
    let node = REPLICATION_ID;
    let slots = "20-30 16383-16383";
    let job =
        format!("Slot migration {{name: j, operation: export, target_node_id: {node}, slots: {slots}}}");
    let news = [
        "connection established.",
        "state transition: failover-paused -> failover-granted",
        "finished. State: failed, Message: Unpaused before migration completed",
    ];
    let expected = [Ok(Started), Ok(Granted), Err(SlotMigrationFailure::Unconfirmed)];
    assert_eq!(
        migrations(&news.map(|it| format!("{job} {it}"))),
        expected.map(|it| (SlotMark::Migrating, it))
    );
    let created = format!("created: src={node}, dest=me, slots={slots}");
    let news = [
        &created,
        "started",
        "failed: slots=x, err=Cancelled (state: x)",
        "failed for",
        "started",
        "completed",
    ];
    let expected = [Ok(Started), Err(SlotMigrationFailure::Cancelled), Ok(Started), Ok(Succeeded)];
    assert_eq!(
        migrations(&news.map(|it| format!("Import task t {it}"))),
        expected.map(|it| (SlotMark::Importing, it))
    );
}

#[test]
fn a_slot_migration_that_is_logged_in_unknown_words_is_a_blind_spot() {
    let mut bench = Bench::master(&[]);
    bench.execute(&["CLUSTER MIGRATION IMPORT 0 9"], |_| {}, "$1\r\nt\r\n");
    assert!(bench.hidden().contains(&Observable::Event(EventKind::SlotMigration)));
}

#[test]
fn a_pause_without_a_reply_is_reported_when_it_is_read() {
    for (lines, expected) in [
        (["CLIENT REPLY OFF", "CLIENT PAUSE 9000"], true),
        (["CLIENT REPLY OFF", "CLIENT UNPAUSE"], false),
        (["CLIENT REPLY ON", "CLIENT PAUSE 9000"], false),
    ] {
        let mut bench = Bench::master(&[]);
        let read = bench.receive(CLIENT, &resp(&lines));
        bench.call(|data, cx| {
            data.on_output(&read, cx);
            assert_eq!(
                cx.steps.iter().any(|it| matches!(it, Step::Reconfiguration(_))),
                expected,
                "{lines:?}"
            );
        });
    }
}
