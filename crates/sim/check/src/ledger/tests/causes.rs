//! Each allowed cause from both sides: with its evidence it is given, and in the same circumstances without it S10 fails.

use rcsim_protocol::Offset;

use super::*;

/// Runs a story that loses one write, first as Redis may and then with a bug, and checks the two causes.
#[track_caller]
fn both_sides(causes: [&str; 2], story: impl Fn(bool) -> LedgerBench) {
    for (is_bug, cause) in [false, true].into_iter().zip(causes) {
        let mut desk = story(is_bug);
        assert_eq!(desk.end(60 * SECOND), [(1, cause)]);
        let (findings, exempted) = desk.judge();
        let known_as: Vec<_> = findings.iter().map(|finding| finding.known_as).collect();
        assert_eq!((known_as, exempted), if is_bug { (vec![None], 0) } else { (vec![], 1) }, "{cause}");
    }
}

fn isolate(desk: &mut LedgerBench, at_ns: u64, place: u32) {
    desk.world.cut_off(place);
    desk.turn(at_ns, None, [Event::FaultStarted { fault: 0 }]);
}

/// A write at 2 s that the replica has received, if it is a bug that it lacks it.
fn written(mut desk: LedgerBench, is_received: bool) -> LedgerBench {
    desk.set(2 * SECOND, 1);
    if is_received {
        desk.replicate();
    }
    desk
}

#[test]
fn lw_1_a_successor_may_lack_only_what_it_had_not_received() {
    let cases = [
        ("replication-window", None, PromotionCause::Election),
        ("isolated-master", Some(0), PromotionCause::Election),
        ("stale-successor", Some(3), PromotionCause::Election),
        ("forced-failover", None, PromotionCause::Takeover),
    ];
    for (cause, isolated, how) in cases {
        both_sides([cause, "unknown"], |is_bug| {
            let mut desk = LedgerBench::new();
            isolated.into_iter().for_each(|place| isolate(&mut desk, SECOND, place));
            let mut desk = written(desk, is_bug);
            desk.promoted(8 * SECOND, how);
            desk
        });
    }
}

#[test]
fn lw_1_a_successor_is_stale_if_its_full_sync_ended_after_the_write() {
    both_sides(["stale-successor", "unknown"], |is_bug| {
        let mut desk = written(LedgerBench::new(), is_bug);
        desk.event(5 * SECOND, 3, full_sync(0, is_bug.into()));
        desk.promoted(8 * SECOND, PromotionCause::Election);
        desk
    });
}

#[test]
fn lw_1_wait_promises_the_write_only_if_it_has_counted_every_replica() {
    both_sides(["replication-window", "unknown"], |is_bug| {
        let mut desk = LedgerBench::new();
        desk.world.places[0].node.offset = Offset(5);
        let plain = operation((SECOND, SECOND), OperationKind::Set(1), OperationOutcome::Written);
        let answered_by = Some(Place(0));
        let replicas = Some(u32::from(is_bug));
        desk.answer(Operation { key: KEY.into(), answered_by, replicas, ..plain });
        desk.promoted(8 * SECOND, PromotionCause::Election);
        desk
    });
}

#[test]
fn lw_1_a_write_that_was_retried_on_a_successor_is_newer_than_its_promotion() {
    both_sides(["forced-failover", "manual-failover"], |is_bug| {
        let mut desk = LedgerBench::new();
        desk.promoted(2 * SECOND, PromotionCause::Election);
        desk.world.places[0].node.follow(node(0), node(3));
        let cause = ReconfigureCause::SlotsTaken;
        desk.event(3 * SECOND, 0, Event::Reconfigured { master: node(3), was_master: true, cause });
        desk.event(3 * SECOND, 3, Event::FullResync { offset: Offset(0) });
        desk.event(3 * SECOND, 0, full_sync(3, 0));
        desk.world.places[3].node.offset = Offset(1);
        let retried = operation((SECOND, 4 * SECOND), OperationKind::Set(1), OperationOutcome::Written);
        desk.answer(Operation { key: KEY.into(), answered_by: Some(Place(3)), ..retried });
        let kind = if is_bug { ManualFailoverKind::Default } else { ManualFailoverKind::Force };
        desk.failed_over(5 * SECOND, (0, 3), kind, 10);
        desk
    });
}

#[test]
fn only_the_replaced_master_has_last_words() {
    both_sides(["last-words", "unknown"], |is_bug| {
        let mut desk = LedgerBench::new();
        desk.promoted(SECOND, PromotionCause::Election);
        desk.set_at(2 * SECOND, if is_bug { 3 } else { 0 }, 1);
        desk
    });
}

#[test]
fn w_el_03_a_replica_from_another_shard_may_lack_the_write_until_it_has_synced() {
    both_sides(["foreign-successor", "unknown"], |is_bug| {
        let mut desk = written(LedgerBench::new(), true);
        desk.event(3 * SECOND, 3, repointed(0, ReconfigureCause::Migration));
        if is_bug {
            desk.event(4 * SECOND, 3, full_sync(0, 1));
        }
        desk.promoted(8 * SECOND, PromotionCause::Election);
        desk
    });
}

#[test]
fn mf_8_a_plain_failover_may_lose_only_what_came_after_the_master_gave_it_up() {
    both_sides(["replication-window", "manual-failover"], |is_bug| {
        let mut desk = LedgerBench::new();
        desk.event(SECOND, 3, Event::ManualFailoverRequested { kind: ManualFailoverKind::Default });
        desk.event(SECOND, u32::from(is_bug), Event::ManualFailoverTimedOut);
        let mut desk = written(desk, false);
        desk.promoted(3 * SECOND, PromotionCause::ManualFailover);
        desk
    });
}

#[test]
fn mf_2_a_request_can_meet_an_older_pause_for_the_configured_timeout() {
    both_sides(["replication-window", "manual-failover"], |is_bug| {
        let timeout_ms = if is_bug { 1000 } else { 9000 };
        let mut desk = LedgerBench::with(|it| it.settings.cluster_manual_failover_timeout = timeout_ms);
        desk.event(SECOND, 0, Event::ManualFailoverTimedOut);
        let mut desk = written(desk, false);
        desk.failed_over(8 * SECOND, (3, 0), ManualFailoverKind::Default, 9);
        desk
    });
}

#[test]
fn ep_3_an_epoch_from_later_in_the_turn_is_judged_by_its_own_cause() {
    both_sides(["epoch-without-consent", "unknown"], |is_bug| {
        let mut desk = LedgerBench::new();
        desk.promoted(SECOND, PromotionCause::Election);
        desk.set_at(2 * SECOND, 3, 1);
        desk.world.places[0].node.set_config_epoch(Epoch(10));
        let cause = if is_bug { EpochCause::Update } else { EpochCause::Bump };
        let gain = slots_moved(moved_slots([6000]), (1, 1), (0, 10), BindCause::Claim, false);
        desk.turn(4 * SECOND, Some(Place(0)), [gain, Event::ConfigEpochChanged { epoch: Epoch(10), cause }]);
        desk
    });
}

#[test]
fn mig_8_an_assignment_that_a_later_bump_makes_count_leaves_the_keys_behind() {
    both_sides(["migration", "unknown"], |is_bug| {
        let raise = |desk: &mut LedgerBench, at_ns, place: u32, epoch, cause| {
            desk.world.places[place as usize].node.set_config_epoch(epoch);
            desk.event(at_ns, place, Event::ConfigEpochChanged { epoch, cause });
        };
        let mut desk = written(LedgerBench::new(), false);
        desk.holds(0, "1");
        raise(&mut desk, 3 * SECOND, 0, Epoch(10), EpochCause::Bump);
        desk.assign(4 * SECOND, BindCause::Command);
        raise(
            &mut desk,
            5 * SECOND,
            1,
            Epoch(11),
            if is_bug { EpochCause::Update } else { EpochCause::Bump },
        );
        desk
    });
}

#[test]
fn mig_8_a_withdrawn_assignment_counts_at_a_later_epoch_only_if_it_still_stood_then() {
    both_sides(["migration", "unknown"], |is_bug| {
        let mut desk = LedgerBench::new();
        desk.assign(3 * SECOND, BindCause::Command);
        let bump = |desk: &mut LedgerBench, at_ns| {
            desk.world.places[1].node.set_config_epoch(Epoch(11));
            desk.event(at_ns, 1, Event::ConfigEpochChanged { epoch: Epoch(11), cause: EpochCause::Bump });
        };
        (!is_bug).then(|| bump(&mut desk, 4 * SECOND));
        desk.world.places[1].node.peer_mut(node(1)).slots.remove(Slot::FIRST);
        desk.event(5 * SECOND, 1, slots_moved(moved_slots([0]), (1, 0), (11, 1), BindCause::Command, false));
        is_bug.then(|| bump(&mut desk, 6 * SECOND));
        desk.set(6 * SECOND + 1, 1);
        desk.world.places[0].node.peer_mut(node(0)).slots.remove(Slot::FIRST);
        desk.event(7 * SECOND, 0, slots_moved(moved_slots([0]), (0, 1), (1, 11), BindCause::Claim, false));
        desk
    });
}

#[test]
fn ep_3_a_replaced_master_may_take_its_slots_back_only_by_an_unvoted_epoch() {
    both_sides(["epoch-without-consent", "unknown"], |is_bug| {
        let mut desk = LedgerBench::new();
        desk.promoted(SECOND, PromotionCause::Election);
        desk.set_at(2 * SECOND, 3, 1);
        desk.world.places[0].node.set_config_epoch(Epoch(10));
        let cause = if is_bug { EpochCause::Update } else { EpochCause::Bump };
        desk.event(4 * SECOND, 0, Event::ConfigEpochChanged { epoch: Epoch(10), cause });
        desk
    });
}

#[test]
fn ao_10_the_policy_explains_only_what_it_need_not_have_kept() {
    use AppendFsync::{Always, EverySec, No};
    // The policy, the end, and its time in s: once as allowed, once not.
    let cases = [
        [(EverySec, Event::PoweredOff, 3), (Always, Event::PoweredOff, 3)],
        [(EverySec, Event::PoweredOff, 4), (EverySec, Event::PoweredOff, 5)],
        [(No, Event::PoweredOff, 50), (No, Event::Crashed, 50)],
    ];
    for sides in cases {
        both_sides(["aof-policy", "unknown"], |is_bug| {
            let (policy, end, at_s) = sides[usize::from(is_bug)].clone();
            let mut desk = written(LedgerBench::logging(policy), false);
            desk.restart(at_s * SECOND, end);
            desk
        });
    }
}

#[test]
fn ao_6_a_pause_a_stall_or_a_jump_back_puts_the_fsync_off_by_its_own_length() {
    let holds: [fn(&mut LedgerBench, u64); 3] = [
        |desk, seconds| {
            desk.event(3 * SECOND, 0, Event::Paused);
            desk.event((3 + seconds) * SECOND, 0, Event::Resumed);
        },
        |desk, seconds| desk.world.places[0].stalled_until_ns = (2 + seconds) * SECOND,
        |desk, seconds| desk.event(3 * SECOND, 0, Event::ClockJumped { by_ms: -1000 * seconds as i64 }),
    ];
    for hold in holds {
        both_sides(["aof-policy", "unknown"], |is_bug| {
            let mut desk = written(LedgerBench::logging(AppendFsync::EverySec), false);
            hold(&mut desk, if is_bug { 5 } else { 6 });
            desk.restart(10 * SECOND, Event::PoweredOff);
            desk
        });
    }
}

#[test]
fn a_fault_of_the_disk_explains_only_the_writes_before_its_end() {
    both_sides(["aof-policy", "unknown"], |is_bug| {
        let mut desk = written(LedgerBench::logging(AppendFsync::Always), false);
        desk.world.places[0].disk_lied_until_ns = if is_bug { SECOND } else { 3 * SECOND };
        desk.restart(9 * SECOND, Event::PoweredOff);
        desk
    });
}

#[test]
fn rb_2_a_restart_may_lose_only_what_came_after_the_snapshot() {
    for (cause, keys) in [("old-snapshot", 3), ("empty-successor", 0)] {
        both_sides([cause, "unknown"], |is_bug| {
            let mut desk = written(LedgerBench::new(), false);
            desk.event(if is_bug { 9 * SECOND } else { 2 * SECOND }, 0, Event::RdbSaved { size: 9 });
            desk.restart(10 * SECOND, Event::Crashed);
            desk.event(11 * SECOND, 0, Event::DataLoaded { from: DataSource::Snapshot, keys, cut: 0 });
            desk
        });
    }
}

#[test]
fn rb_2_a_slow_snapshot_may_lack_only_what_came_after_its_fork() {
    both_sides(["old-snapshot", "unknown"], |is_bug| {
        let mut desk = written(LedgerBench::new(), false);
        desk.world.places[0].node.snapshot_began_ms = Some(if is_bug { 3000 } else { 1000 });
        desk.event(30 * SECOND, 0, Event::RdbSaved { size: 9 });
        desk.restart(31 * SECOND, Event::Crashed);
        desk.event(32 * SECOND, 0, Event::DataLoaded { from: DataSource::Snapshot, keys: 3, cut: 0 });
        desk
    });
}

#[test]
fn rb_2_only_a_clock_that_fell_behind_makes_a_snapshot_older() {
    both_sides(["old-snapshot", "unknown"], |is_bug| {
        let mut desk = written(LedgerBench::new(), false);
        desk.world.places[0].node.snapshot_began_ms = Some(0);
        desk.event(2 * SECOND, 0, Event::RdbSaved { size: 9 });
        desk.world.places[0].node.snapshot_began_ms = Some(3000);
        desk.world.places[0].clock_error_ns = if is_bug { 2_000_000_000 } else { -2_000_000_000 };
        desk.event(30 * SECOND, 0, Event::RdbSaved { size: 9 });
        desk.restart(31 * SECOND, Event::Crashed);
        desk.event(32 * SECOND, 0, Event::DataLoaded { from: DataSource::Snapshot, keys: 3, cut: 0 });
        desk
    });
}

/// The first master has saved its write with `rdb-del-sync-files` on, with or without a full sync before that.
fn saved_while_deleting(has_synced: bool, is_diskless: bool) -> LedgerBench {
    let deleting = LedgerBench::with(|node| {
        (node.settings.rdb_del_sync_files, node.settings.save) = (true, Vec::new());
        node.settings.repl_diskless_sync = is_diskless;
    });
    let mut desk = written(deleting, false);
    if has_synced {
        desk.event(8 * SECOND, 0, Event::FullResync { offset: Offset(0) });
    }
    desk.event(9 * SECOND, 0, Event::RdbSaved { size: 9 });
    desk
}

#[test]
fn cf_40_a_restart_may_lose_a_snapshot_only_if_it_was_saved_for_a_full_sync() {
    both_sides(["empty-successor", "unknown"], |is_bug| {
        let mut desk = saved_while_deleting(!is_bug, false);
        desk.restart(10 * SECOND, Event::Crashed);
        desk
    });
}

#[test]
fn cf_40_a_restart_may_lose_a_later_snapshot_only_if_it_came_before_the_deletion() {
    both_sides(["empty-successor", "unknown"], |is_bug| {
        let mut desk = saved_while_deleting(true, false);
        desk.world.places[0].node.has_saved_over_sync_file = !is_bug;
        desk.event(9 * SECOND + MS, 0, Event::RdbSaved { size: 9 });
        desk.restart(10 * SECOND, Event::Crashed);
        desk
    });
}

#[test]
fn cf_40_a_diskless_sync_deletes_no_snapshot() {
    both_sides(["empty-successor", "unknown"], |is_bug| {
        let mut desk = saved_while_deleting(true, is_bug);
        desk.restart(10 * SECOND, Event::Crashed);
        desk
    });
}

#[test]
fn cf_40_a_snapshot_that_was_loaded_must_have_its_writes() {
    both_sides(["empty-successor", "unknown"], |is_bug| {
        let mut desk = saved_while_deleting(true, false);
        desk.restart(10 * SECOND, Event::Crashed);
        if is_bug {
            desk.event(11 * SECOND, 0, Event::DataLoaded { from: DataSource::Snapshot, keys: 3, cut: 0 });
        }
        desk
    });
}

#[test]
fn cf_40_a_dead_owner_may_have_deleted_only_the_snapshot_of_a_full_sync() {
    both_sides(["no-copy-left", "unknown"], |is_bug| {
        let mut desk = saved_while_deleting(!is_bug, false);
        [3, 0].into_iter().for_each(|place| desk.event(10 * SECOND, place, Event::Crashed));
        desk
    });
}

#[test]
fn a_dead_owner_may_leave_no_copy_unless_its_disk_had_to_keep_one() {
    for (cause, is_refused) in [("no-copy-left", false), ("unreadable-snapshot", true)] {
        both_sides([cause, "unknown"], |is_bug| {
            let mut desk = written(LedgerBench::new(), false);
            if is_bug || is_refused {
                desk.event(9 * SECOND, 0, Event::RdbSaved { size: 9 });
            }
            [3, 0].into_iter().for_each(|place| desk.event(10 * SECOND, place, Event::Crashed));
            if is_refused && !is_bug {
                desk.turn(11 * SECOND, Some(Place(0)), [Event::Started { node: node(0), fresh: false }]);
                desk.event(11 * SECOND, 0, Event::DataDamaged { why: DamageCause::Snapshot });
                desk.event(11 * SECOND, 0, Event::Exited { why: ExitCause::DataCorrupt });
            }
            desk
        });
    }
}

#[test]
fn lw_8_a_full_sync_may_remove_the_write_only_if_the_master_may_lack_it() {
    both_sides(["full-resync", "unknown"], |is_bug| {
        let mut desk = written(LedgerBench::new(), true);
        if !is_bug {
            desk.world.places[0].node.release_slots();
            desk.restart(3 * SECOND, Event::Crashed);
        }
        desk.event(5 * SECOND, 0, Event::FullResync { offset: Offset(1) });
        desk.event(5 * SECOND, 3, full_sync(0, 1));
        desk.promoted(8 * SECOND, PromotionCause::Election);
        desk
    });
}

#[test]
fn a_command_explains_only_the_keys_that_it_has_changed() {
    both_sides(["deleted", "unknown"], |is_bug| {
        let mut desk = written(LedgerBench::new(), false);
        let at_ns = 3 * SECOND;
        let key = if is_bug { "{la2}other" } else { KEY };
        desk.ledger.announce_edit(&operator_write("del", key, None, at_ns));
        desk.event(at_ns, 0, Event::KeysChanged { slot: Some(Slot::FIRST), gone: 1, ends: false });
        desk
    });
    both_sides(["deleted", "unknown"], |is_bug| {
        let mut desk = written(LedgerBench::new(), false);
        desk.event(3 * SECOND, u32::from(is_bug), Event::KeysChanged { slot: None, gone: 1, ends: false });
        desk
    });
}

#[test]
fn a_move_explains_only_a_takeover_by_the_shard_that_the_slot_came_from() {
    both_sides(["migration", "unknown"], |is_bug| {
        let mut desk = LedgerBench::new();
        let taker = if is_bug { 2 } else { 0 };
        desk.assign(SECOND, BindCause::Command);
        desk.event(SECOND, 0, moved(0, 1, 9, false));
        desk.set_at(2 * SECOND, 1, 1);
        desk.claim_slot(taker, Epoch(10));
        desk.event(3 * SECOND, taker, moved(1, taker, 10, false));
        desk
    });
}

#[test]
fn a_late_write_is_counted_and_blames_no_fault() {
    let mut desk = LedgerBench::new();
    isolate(&mut desk, SECOND, 2);
    desk.acknowledge(SECOND, 0, OperationKind::Set(1), OperationOutcome::Unknown);
    desk.set(2 * SECOND, 2);
    desk.holds(0, "1");
    assert_eq!(desk.end(9 * SECOND), [(2, "late-write")]);
    assert_eq!(desk.judge(), (vec![], 1));
    desk.checks.judge_losses(&desk.ledger, &desk.world);
    assert!(!desk.checks.attributions()[0].has_cause);
}

#[test]
fn mg_5_an_assigned_slot_may_lack_only_the_keys_that_are_still_at_the_source() {
    both_sides(["migration", "clean-migration"], |is_bug| {
        let mut desk = written(LedgerBench::new(), false);
        desk.holds(0, "1");
        desk.open_import(3 * SECOND);
        desk.world.values.clear();
        // Neither another key that is left behind nor a fault explains this one.
        desk.world.places[0].node.keys.insert(Slot::FIRST, 1);
        desk.event(4 * SECOND, 1, Event::Resumed);
        if !is_bug {
            desk.holds(0, "1");
        }
        desk.assign(5 * SECOND, BindCause::Command);
        desk
    });
}

#[test]
fn mig_4_an_unfinished_migration_explains_only_the_keys_that_are_at_its_target() {
    for (cause, is_abandoned) in [("abandoned-move", true), ("migration", false)] {
        both_sides([cause, "unknown"], |is_bug| {
            let mut desk = LedgerBench::new();
            desk.open_import(SECOND);
            desk.set_at(2 * SECOND, 1, 1);
            if !is_bug {
                desk.holds(1, "1");
            }
            if is_abandoned {
                let mark = SlotMark::Importing;
                let cause = CloseCause::Stable;
                desk.event(
                    3 * SECOND,
                    1,
                    Event::SlotClosed { slot: Slot::FIRST, mark, other: node(0), cause },
                );
            }
            desk
        });
    }
}

#[test]
fn dv_59_an_atomic_migration_may_lose_only_what_its_source_took_after_giving_it_up() {
    both_sides(["unconfirmed-move", "clean-migration"], |is_bug| {
        let mut desk = LedgerBench::new();
        desk.import_whole(SECOND, SlotMigrationStage::Started);
        if is_bug {
            desk.set(2 * SECOND, 1);
        }
        let mark = SlotMark::Migrating;
        let slots = moved_slots([0]);
        let why = SlotMigrationFailure::Cancelled;
        let failure = Event::SlotMigrationFailed { mark, other: node(1), slots, count: 1, first: 0, why };
        desk.event(3 * SECOND, 0, failure);
        if !is_bug {
            desk.set(4 * SECOND, 1);
        }
        desk.assign(5 * SECOND, BindCause::Migration);
        desk
    });
}

/// The master has two replicas, of which one is promoted by force. WAIT has counted `replicas` for the last write.
fn forced_failover_after_wait(replicas: u32, before_reply: &dyn Fn(&mut LedgerBench)) -> &'static str {
    let mut desk = LedgerBench::new();
    desk.event(SECOND, 0, Event::FullResync { offset: Offset(0) });
    desk.event(SECOND, 4, Event::ReplicationUp { master: node(0), full: true, offset: Offset(0) });
    before_reply(&mut desk);
    desk.world.places[0].node.offset.0 += 1;
    let write = operation((2 * SECOND, 4 * SECOND), OperationKind::Set(1), OperationOutcome::Written);
    desk.answer(Operation {
        key: KEY.into(),
        answered_by: Some(Place(0)),
        replicas: Some(replicas),
        ..write
    });
    if desk.ledger.claims().owner_of(Slot::FIRST).is_some_and(|(owner, _)| owner == Place(0)) {
        desk.failed_over(5 * SECOND, (3, 0), ManualFailoverKind::Force, 9);
    }
    desk.end(9 * SECOND)[0].1
}

#[test]
fn wait_proves_that_a_replica_has_a_write_only_if_it_counts_the_former_replicas_too() {
    let promoted_at = |at_ns: u64| {
        move |desk: &mut LedgerBench| desk.failed_over(at_ns, (3, 0), ManualFailoverKind::Force, 9)
    };
    let other_restarts = |desk: &mut LedgerBench| {
        desk.event(3 * SECOND, 4, Event::Crashed);
        desk.event(3 * SECOND, 4, Event::Started { node: node(4), fresh: false });
    };
    let cases: [&dyn Fn(&mut LedgerBench); 3] = [&|_| (), &promoted_at(3 * SECOND), &other_restarts];
    for (index, before_reply) in cases.into_iter().enumerate() {
        assert_eq!(forced_failover_after_wait(1, before_reply), "forced-failover", "case {index}");
        assert_eq!(forced_failover_after_wait(2, before_reply), "unknown", "case {index}");
    }
    assert_eq!(forced_failover_after_wait(1, &promoted_at(SECOND)), "forced-failover");
}
