//! Tests of the detectors of known crashes: each explains its own crash, and no other in the same place.

use rcsim_observe::CrashReport;
use rcsim_observe::reason::PromotionCause;
use rcsim_protocol::{Series, Version};

use crate::testing::*;

const ENDLESS_LOOP: &str = "it computed without blocking";
const SHARD_SEARCH: &str = "clusterProcessPingExtensions clusterProcessPacket";

/// A cluster whose first node runs a release such as `Redis 8.0.2`.
fn server(release: &str) -> CheckBench {
    let (product, release) = release.split_once(' ').expect("two words");
    let series = Series::of_server(product, release);
    let mut bench = CheckBench::of_version(3, 0, series.version());
    bench.world.places[0].node.series = Some(series);
    bench.restart(0);
    bench
}

fn report(signature: &str, stack: &str) -> CrashReport {
    let mut report = CrashReport::new(signature);
    report.stack = stack.split(' ').map(str::to_owned).collect();
    report
}

/// The weakness that explains this crash of the first node.
fn crash(mut bench: CheckBench, report: CrashReport) -> Option<&'static str> {
    let why = if report.signature.starts_with("SIG") { ExitCause::Signal } else { ExitCause::Assertion };
    bench.world.places[0].crash_report = Some(report);
    bench.event(0, Event::Exited { why });
    let [known] = bench.known("S21")[..] else { panic!("one crash") };
    known
}

#[test]
fn a_known_assertion_explains_no_other_crash_and_none_in_another_version() {
    for (why, id) in [
        (ExitCause::DeletionWhilePaused, "X-29"),
        (ExitCause::WaitInTransaction, "X-30"),
        (ExitCause::ImportIntoUsedSlot, "X-31"),
        (ExitCause::ImportFailedWhilePaused, "X-35"),
    ] {
        let mut versions = Version::ALL.iter().map(|(version, ..)| *version);
        let affected = versions.find(|it| crate::bug(id).is_some_and(|bug| bug.is_in(*it))).expect(id);
        for (version, expected) in [(affected, Some(id)), (Version::Redis70, None)] {
            let mut bench = CheckBench::of_version(3, 0, version);
            bench.event(0, Event::Exited { why });
            bench.world.places[0].crash_report = Some(CrashReport::new("SIGSEGV in f"));
            bench.event(0, Event::Exited { why: ExitCause::Signal });
            assert_eq!(bench.known("S21"), [expected, None]);
        }
    }
}

#[test]
fn a_release_is_judged_by_its_own_changes_and_not_by_those_of_the_closest_version() {
    for (release, expected) in [("8.0.1", Some("X-29")), ("8.1.1", None)] {
        let mut bench = server(&format!("Valkey {release}"));
        bench.event(0, Event::Exited { why: ExitCause::DeletionWhilePaused });
        assert_eq!(bench.known("S21"), [expected]);
    }
}

#[test]
fn x_50_explains_no_crash_of_a_lookup_inside_a_command_or_in_a_fixed_release() {
    for (release, callers, expected) in [
        ("Valkey 8.1.1", "lookupKeyReadWithFlags getNodeByQuery processCommand", Some("X-50")),
        ("Valkey 8.1.1", "lookupKeyReadWithFlags getCommand call processCommand", None),
        ("Valkey 9.1.0", "lookupKeyReadWithFlags getNodeByQuery processCommand", None),
        ("Redis 8.0.2", "+0x17 processCommand", Some("X-50")),
        ("Redis 8.0.2", "+0x17 call processCommand", None),
        ("Redis 8.6.2", "+0x17 processCommand", None),
    ] {
        let report = report("SIGSEGV in lookupKey", &format!("lookupKey {callers}"));
        assert_eq!(crash(server(release), report), expected, "{release} {callers}");
    }
}

#[test]
fn x_53_x_56_x_59_and_x_62_explain_only_their_own_assertion_caller_and_release() {
    for (id, condition, caller, [affected, fixed]) in [
        (
            "X-53",
            "network_bytes_out >= (uint64_t)llabs(len)",
            "replicationFeedReplicas",
            ["Valkey 8.0.1", "Valkey 8.1.1"],
        ),
        ("X-56", "expireMeta.trash == 0", "hsetexCommand", ["Redis 8.6.2", "Redis 8.8.0"]),
        (
            "X-59",
            "== server.current_client->slot",
            "scanDatabaseForDeletedKeys",
            ["Valkey 9.1.0", "Redis 8.8.0"],
        ),
        ("X-62", "== server.current_client->slot", "keysCommand", ["Valkey 8.0.1", "Valkey 8.1.1"]),
    ] {
        let known = |release, condition, caller| {
            crash(server(release), report(&format!("assertion '{condition}'"), caller))
        };
        assert_eq!(known(affected, condition, caller), Some(id));
        let others =
            [known(fixed, condition, caller), known(affected, "a", caller), known(affected, condition, "f")];
        assert_eq!(others, [None; 3], "{id}");
    }
}

#[test]
fn x_69_explains_only_the_lookup_of_watched_keys_by_a_flush_in_a_transaction() {
    let slot = "assertion '(int)keyHashSlot(key, (int)sdslen(key)) == server.current_client->slot'";
    let whole = "getKeySlot dbFind touchAllWatchedKeysInDb signalFlushedDb flushdbCommand call execCommand";
    for (release, signature, stack, expected) in [
        ("Valkey 8.0.1", slot, whole, Some("X-69")),
        ("Valkey 9.0.3", slot, whole, Some("X-69")),
        ("Valkey 9.1.0", slot, "+0x17 touchAllWatchedKeysInDb call execCommand", Some("X-69")),
        ("Redis 8.8.0", slot, whole, None),
        ("Valkey 9.0.3", "assertion 'a'", whole, None),
        ("Valkey 9.0.3", slot, "dbFind touchAllWatchedKeysInDb flushdbCommand call processCommand", None),
        ("Valkey 9.0.3", slot, "dbFind signalFlushedDb flushdbCommand call execCommand", None),
    ] {
        assert_eq!(crash(server(release), report(signature, stack)), expected, "{release} {stack}");
    }
}

#[test]
fn x_53_is_recognised_with_and_without_optimisation_but_not_for_another_subtraction() {
    let subtraction = "+0x1 clusterSlotStatsDecrNetworkBytesOutForReplication";
    for (top, callers, expected) in [
        (subtraction, "replicationFeedReplicas +0x2 afterCommand", Some("X-53")),
        ("+0x1", "replicationFeedReplicas +0x2 afterCommand", Some("X-53")),
        (subtraction, "delCommand call", None),
        ("+0x1", "delCommand call", None),
    ] {
        let signature = "assertion 'network_bytes_out >= (uint64_t)llabs(len)'";
        let report = report(signature, &format!("{top} {callers}"));
        assert_eq!(crash(server("Valkey 8.0.1"), report), expected, "{top} {callers}");
    }
}

#[test]
fn x_54_explains_its_assertion_only_soon_after_the_same_process_has_served_a_full_sync() {
    for (has_served, restarts, wait_s, caller, expected) in [
        (true, false, 50, "readSyncBulkPayload", Some("X-54")),
        (false, false, 50, "readSyncBulkPayload", None),
        (true, true, 50, "readSyncBulkPayload", None),
        (true, false, 130, "readSyncBulkPayload", None),
        (true, false, 50, "replicationCron", None),
    ] {
        let mut bench = server("Valkey 8.1.1");
        has_served.then(|| bench.event(0, Event::FullResync { offset: Offset(1) }));
        restarts.then(|| bench.restart(0));
        bench.event(0, demoted(1));
        bench.advance(wait_s * SECOND);
        assert_eq!(crash(bench, report("assertion 'listLength(server.replicas) == 0'", caller)), expected);
    }
}

#[test]
fn x_54_explains_a_channel_of_the_warm_up_only_if_the_first_process_reports_it_soon() {
    for (is_reported, restarts, wait_s, expected) in [
        (true, false, 20, Some("X-54")),
        (false, false, 20, None),
        (true, true, 20, None),
        (true, false, 130, None),
    ] {
        let mut bench = CheckBench::of_version(3, 0, Version::Valkey81);
        restarts.then(|| bench.restart(0));
        bench.event(0, demoted(1));
        bench.advance(wait_s * SECOND);
        let mut report = report("assertion 'listLength(server.replicas) == 0'", "readSyncBulkPayload");
        report.lines.extend(is_reported.then(|| "replicas_waiting_psync:1".to_owned()));
        assert_eq!(crash(bench, report), expected, "{is_reported} {restarts} {wait_s}");
    }
}

#[test]
fn x_54_explains_a_caller_without_a_name_only_in_a_handler_and_with_a_reported_channel() {
    for (is_reported, stack, expected) in [
        (true, "freeReplicationBacklog +0x1 +0x2 +0x3 aeMain main", Some("X-54")),
        (false, "freeReplicationBacklog +0x1 +0x2 +0x3 aeMain main", None),
        (true, "freeReplicationBacklog replicationCron +0x1 aeMain main", None),
        (true, "freeReplicationBacklog +0x1 call +0x2 aeMain main", None),
        (true, "+0x1 +0x2 aeMain main", None),
    ] {
        let mut bench = server("Valkey 8.1.1");
        bench.event(0, Event::FullResync { offset: Offset(1) });
        bench.event(0, demoted(1));
        bench.advance(5 * SECOND);
        let mut report = report("assertion 'listLength(server.replicas) == 0'", stack);
        report.lines.extend(is_reported.then(|| "replicas_waiting_psync:1".to_owned()));
        assert_eq!(crash(bench, report), expected, "{is_reported} {stack}");
    }
}

#[test]
fn x_55_explains_a_signal_only_in_the_handler_that_has_just_aborted_a_dual_channel_sync() {
    for (is_logged, wait_ns, stack, expected) in [
        (true, 1, "+0x1 +0x2 aeMain", Some("X-55")),
        (false, 1, "+0x1 +0x2 aeMain", None),
        (true, SECOND, "+0x1 +0x2 aeMain", None),
        (true, 1, "+0x1 clusterCron aeMain", None),
    ] {
        let mut bench = server("Valkey 9.1.0");
        bench.event(0, Event::SyncAborted { why: ReplicationDown::Lost, received: 0 });
        bench.advance(wait_ns);
        let mut report = report("SIGSEGV in +0x1", stack);
        report.lines.extend(is_logged.then(|| "Main channel psync result -1".to_owned()));
        assert_eq!(crash(bench, report), expected, "{is_logged} {wait_ns} {stack}");
    }
}

#[test]
fn x_63_explains_a_hang_only_while_a_new_replica_leads_into_a_cycle() {
    // Node 0 follows node 1, and sees it take these masters in turn. Then node 2 starts as a replica of node 0.
    let known = |release: &str, masters: &[Option<u32>], wait_s: u64, why: ExitCause| {
        let mut bench = server(release);
        bench.event(0, demoted(1));
        for master in masters {
            bench.event(0, role_seen(1, *master));
        }
        bench.world.places[2].node.follow(node(2), node(0));
        bench.restart(2);
        bench.advance(wait_s * SECOND);
        bench.world.places[0].crash_report = Some(report(ENDLESS_LOOP, SHARD_SEARCH));
        bench.event(0, Event::Exited { why });
        bench.known("S21")
    };
    let release = "Valkey 8.0.1";
    let hang = ExitCause::Watchdog;
    assert_eq!(known(release, &[Some(0)], 1, hang), [Some("X-63")]);
    assert_eq!(known(release, &[], 1, hang), [None], "there is no cycle");
    assert_eq!(known(release, &[Some(0), None], 1, hang), [None], "the cycle has ended");
    assert_eq!(known(release, &[Some(2)], 1, hang), [None], "the replica is in the cycle");
    assert_eq!(known(release, &[Some(0)], 6, hang), [None], "the replica is not new");
    assert_eq!(known(release, &[Some(0)], 1, ExitCause::Signal), [None]);
    assert_eq!(known("Redis 7.0.15", &[Some(0)], 1, hang), [None]);
}

#[test]
fn x_63_explains_no_other_loop_and_no_hang_if_the_replica_is_cut_off_or_a_member_of_the_cycle_is_forgotten() {
    for (stack, is_cut_off, forgotten, expected) in [
        (SHARD_SEARCH, false, 50, Some("X-63")),
        ("updateShardId clusterProcessPacket", false, 50, Some("X-63")),
        ("clusterProcessGossipSection clusterProcessPacket", false, 50, None),
        ("clusterNodeGetPrimary clusterCron", false, 50, None),
        ("", false, 50, None),
        (SHARD_SEARCH, true, 50, None),
        (SHARD_SEARCH, false, 1, None),
    ] {
        let mut bench = server("Valkey 8.0.1");
        bench.event(0, demoted(1));
        bench.event(0, role_seen(1, Some(0)));
        bench.event(0, Event::NodeRemoved { node: node(forgotten), why: Departure::Forget });
        if is_cut_off {
            bench.world.cut_off(2);
        }
        bench.world.places[2].node.follow(node(2), node(0));
        bench.restart(2);
        bench.advance(SECOND);
        bench.world.places[0].crash_report = Some(report(ENDLESS_LOOP, stack));
        bench.event(0, Event::Exited { why: ExitCause::Watchdog });
        assert_eq!(bench.known("S21"), [expected], "{stack} {is_cut_off} {forgotten}");
    }
}

#[test]
fn x_64_explains_its_assertion_only_while_the_promoted_successor_is_listed_as_a_replica() {
    // Node 1 replaces node 0. Then these events happen, each at its place and a millisecond after the last.
    let known = |release: &str, condition: &str, events: &[(u32, Event)]| {
        let mut bench = server(release);
        bench.event(1, promoted(PromotionCause::Takeover, 0, 9));
        for (place, event) in events {
            bench.advance(SECOND / 1000);
            bench.event(*place, event.clone());
        }
        crash(bench, report(&format!("assertion '{condition}'"), "getNodeByQuery"))
    };
    let release = "Valkey 8.0.1";
    let cycle = "primary->replicaof == ((void *)0)";
    let follows = || (0, demoted(1));
    let old = || (0, role_seen(1, Some(0)));
    assert_eq!(known(release, cycle, &[follows(), old()]), Some("X-64"));
    assert_eq!(known("Valkey 8.1.1", cycle, &[follows(), old()]), None);
    assert_eq!(known(release, "a", &[follows(), old()]), None);
    for (events, why) in [
        (vec![follows()], "there is no cycle"),
        (vec![follows(), (0, role_seen(1, Some(2)))], "the successor has another master"),
        (vec![follows(), old(), (0, role_seen(1, None))], "the cycle has ended"),
        (vec![old(), follows()], "the node has followed its own replica"),
        (vec![follows(), (1, demoted(0)), old()], "the message is true"),
    ] {
        assert_eq!(known(release, cycle, &events), None, "{why}");
    }
}

#[test]
fn x_68_explains_only_the_lookup_of_a_shard_channel_in_a_transaction_or_a_busy_script() {
    let missing = "assertion 'de != NULL'";
    let own = "sunsubscribeCommand call execCommand";
    for (release, signature, top, callers, is_known) in [
        ("Redis 7.4.7", missing, "", own, true),
        ("Redis 8.6.2", missing, "", "freeClient clientCommand call execCommand", true),
        ("Valkey 8.0.1", "assertion 'a == server.current_client->slot'", "getKeySlot ", own, true),
        ("Valkey 8.1.1", "SIGSEGV in +0x1", "+0x1 dictDelete ", "clientKillCommand execCommand", true),
        ("Valkey 8.1.1", "SIGSEGV in decrRefCount", "decrRefCount ", own, false),
        ("Redis 7.4.7", missing, "", "freeClient +0x1 processEventsWhileBlocked scriptInterrupt", true),
        ("Redis 7.4.7", missing, "", "freeClient +0x1 processEventsWhileBlocked rdbLoad", false),
        ("Redis 7.4.7", missing, "", "freeClient +0x1 aeMain", false),
        ("Redis 7.4.7", missing, "", "resetCommand call processEventsWhileBlocked scriptInterrupt", false),
        ("Redis 7.4.7", "assertion 'a'", "", "freeClient scriptInterrupt", false),
        ("Redis 8.8.0", missing, "", own, false),
        ("Valkey 8.0.4", missing, "", own, true),
        ("Valkey 8.0.5", missing, "", own, false),
        ("Redis 7.4.7", "assertion 'a'", "", own, false),
        ("Redis 7.4.7", missing, "", "sunsubscribeCommand call processCommand", false),
        ("Redis 7.4.7", missing, "", "unsubscribeCommand call execCommand", false),
    ] {
        let stack = format!("{top}pubsubUnsubscribeChannel pubsubUnsubscribeAllChannelsInternal {callers}");
        let known = crash(server(release), report(signature, &stack));
        assert_eq!(known, is_known.then_some("X-68"), "{release} {signature} {stack}");
    }
}

#[test]
fn x_70_explains_only_a_crash_in_which_zrangestore_measures_its_source() {
    let whole = "zsetAllocSize kvobjAllocSize zrangeGenericCommand zrangestoreCommand call";
    for (release, stack, expected) in [
        ("Redis 8.6.2", whole, Some("X-70")),
        ("Redis 8.8.0", whole, Some("X-70")),
        ("Redis 8.0.2", whole, None),
        ("Redis 8.8.0", "+0x17 kvobjAllocSize zrangestoreCommand", Some("X-70")),
        ("Redis 8.8.0", "zsetAllocSize zrangeGenericCommand zrangestoreCommand", Some("X-70")),
        ("Redis 8.8.0", "zsetAllocSize kvobjAllocSize zrangeGenericCommand zrangeCommand", None),
        ("Redis 8.8.0", "kvobjAllocSize dbGenericDelete zrangeGenericCommand zrangestoreCommand", None),
        ("Redis 8.8.0", "zrangeGenericCommand zrangestoreCommand", None),
    ] {
        assert_eq!(crash(server(release), report("SIGSEGV", stack)), expected, "{release} {stack}");
    }
}

#[test]
fn x_52_explains_its_assertion_for_a_watched_key_and_not_for_the_key_of_a_command() {
    for (caller, expected) in [("isWatchedKeyExpired", Some("X-52")), ("getCommand", None)] {
        let mut bench = CheckBench::of_version(3, 0, Version::Valkey91);
        let mut report = CrashReport::new("assertion 'slot == server.current_client->slot' at db.c:254");
        report.stack = ["getKeySlot", "keyIsExpired", caller, "execCommand"].map(str::to_owned).into();
        bench.world.places[0].crash_report = Some(report);
        bench.event(0, Event::Exited { why: ExitCause::Assertion });
        assert_eq!(bench.known("S21"), [expected], "{caller}");
    }
}

#[test]
fn x_51_explains_its_panic_in_valkey_only_before_8_1() {
    for (release, expected) in [("Valkey 8.0.1", Some("X-51")), ("Valkey 8.1.1", None)] {
        let mut bench = server(release);
        bench.event(0, Event::ShutdownWaits);
        let report = report("panic 'Unknown btype in replyToBlockedClientTimedOut().'", "beforeSleep");
        assert_eq!(crash(bench, report), expected, "{release}");
    }
}

#[test]
fn x_51_explains_its_panic_only_while_a_shutdown_waits() {
    for (last, expected) in [(Event::ShutdownWaits, Some("X-51")), (Event::ShutdownCancelled, None)] {
        let mut bench = CheckBench::new(3, 0);
        bench.event(0, Event::ShutdownWaits);
        bench.event(0, last);
        let signature = "panic 'Unknown btype in replyToBlockedClientTimedOut().' at blocked.c:230";
        bench.world.places[0].crash_report = Some(CrashReport::new(signature));
        bench.event(0, Event::Exited { why: ExitCause::Assertion });
        assert_eq!(bench.known("S21"), [expected]);
    }
}

#[test]
fn x_71_explains_only_its_own_loop_while_the_old_master_follows_a_restarted_successor() {
    let known = |release: &str, stack: &str, events: &[(u32, Event)]| {
        let mut bench = server(release);
        for (place, event) in events {
            bench.advance(SECOND / 1000);
            bench.event(*place, event.clone());
        }
        bench.world.places[0].crash_report = Some(report(ENDLESS_LOOP, stack));
        bench.event(0, Event::Exited { why: ExitCause::Watchdog });
        bench.known("S21")
    };
    let starts = || (2, Event::Started { node: node(2), fresh: false });
    let wins = || (2, promoted(PromotionCause::Takeover, 1, 9));
    let follows = || (0, role_seen(1, Some(2)));
    let release = "Redis 7.4.7";
    let story = [starts(), wins(), follows()];
    assert_eq!(known(release, SHARD_SEARCH, &story), [Some("X-71")]);
    assert_eq!(known("Valkey 9.1.0", SHARD_SEARCH, &story), [None]);
    for stack in ["", "+0x1 clusterProcessPacket", &format!("clusterDelNode {SHARD_SEARCH}")] {
        assert_eq!(known(release, stack, &story), [None], "{stack}");
    }
    for (events, why) in [
        (vec![wins(), follows()], "the successor has always sent its shard ID"),
        (vec![wins(), starts(), follows()], "it has started as a master"),
        (vec![starts(), follows()], "there was no failover"),
        (vec![starts(), wins()], "the old master is still listed as one"),
        (vec![starts(), wins(), follows(), (0, role_seen(1, Some(0)))], "it has moved on"),
    ] {
        assert_eq!(known(release, SHARD_SEARCH, &events), [None], "{why}");
    }
}

#[test]
fn x_72_explains_its_assertion_only_with_swapdb_in_the_first_sync_with_a_new_master() {
    let empty = "hashtableSize(ht) == 0";
    let socket = "replicaLoadPrimaryRDBFromSocket";
    let events = [demoted(1), Event::ReplicationUp { master: node(1), full: true, offset: Offset(1) }];
    for (load, count, condition, caller, expected) in [
        (DisklessLoad::SwapDb, 1, empty, socket, Some("X-72")),
        (DisklessLoad::OnEmptyDb, 1, empty, socket, None),
        (DisklessLoad::SwapDb, 0, empty, socket, None),
        (DisklessLoad::SwapDb, 2, empty, socket, None),
        (DisklessLoad::SwapDb, 1, "a", socket, None),
        (DisklessLoad::SwapDb, 1, empty, "rdbLoad", None),
    ] {
        let mut bench = server("Valkey 9.0.3");
        bench.world.places[0].node.is_binary = true;
        bench.world.places[0].node.settings.repl_diskless_load = load;
        for event in &events[..count] {
            bench.event(0, event.clone());
        }
        let report =
            report(&format!("assertion '{condition}'"), &format!("clusterRDBLoadSlotImport {caller}"));
        assert_eq!(crash(bench, report), expected, "{load:?} {count} {condition} {caller}");
    }
}

#[test]
fn x_73_explains_only_a_loop_in_the_access_check_or_in_shards_while_the_successor_is_listed_as_a_replica() {
    let check = "clusterCanAccessKeysInSlot dbSize";
    for (release, stack, masters, expected) in [
        ("Redis 8.6.2", check, &[Some(0)][..], Some("X-73")),
        ("Redis 8.8.0", "clusterNodeGetMaster clusterCanAccessKeysInSlot", &[Some(0)], Some("X-73")),
        ("Redis 8.6.2", "addShardReplyForClusterShards", &[Some(0)], Some("X-73")),
        ("Redis 8.6.2", "addShardReplyForClusterShards", &[], None),
        ("Redis 8.6.2", "addNodeDetailsToShardReply addShardReplyForClusterShards", &[Some(0)], None),
        ("Redis 7.4.7", check, &[Some(0)], None),
        ("Redis 8.6.2", "kvstoreScan scanGenericCommand", &[Some(0)], None),
        ("Redis 8.6.2", "isSlotInTrimJob clusterCanAccessKeysInSlot", &[Some(0)], None),
        ("Redis 8.6.2", check, &[], None),
        ("Redis 8.6.2", check, &[Some(0), None], None),
    ] {
        let mut bench = server(release);
        bench.event(1, promoted(PromotionCause::Takeover, 0, 9));
        bench.event(0, demoted(1));
        for master in masters {
            bench.event(0, role_seen(1, *master));
        }
        bench.world.places[0].crash_report = Some(report(ENDLESS_LOOP, stack));
        bench.event(0, Event::Exited { why: ExitCause::Watchdog });
        assert_eq!(bench.known("S21"), [expected], "{release} {stack} {masters:?}");
    }
}
