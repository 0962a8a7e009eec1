//! Tests of lost writes and their causes.

use rcsim_observe::reason::{
    BindCause, ManualFailoverKind, OpenCause, PromotionCause, ReconfigureCause, SlotMark,
};
use rcsim_observe::{Operation, OperationKind, OperationOutcome};
use rcsim_protocol::Epoch;

use super::*;
use crate::testing::{FakeWorld, SECOND, moved_slots, node, operation};

mod collections;
mod disturbed;
mod unserved;
mod weaknesses;

/// A key in slot 0, which belongs to the first master.
const KEY: &str = "{la2}a";

/// A ledger with a test world: three masters and three replicas; place 3 replicates place 0.
struct LedgerBench {
    ledger: WriteLedger,
    world: FakeWorld,
    operations: Vec<Operation>,
}

impl LedgerBench {
    fn new() -> LedgerBench {
        let world = FakeWorld::new(3, 3);
        let owner = owner(key_slot(KEY.as_bytes()), &Claims::default(), &Server::all(&world));
        assert_eq!(owner, Some(Place(0)), "{KEY} belongs to the first master");
        let mut ledger = WriteLedger::default();
        ledger.start(&world);
        LedgerBench { ledger, world, operations: Vec::new() }
    }

    fn acknowledge(&mut self, at_ns: u64, by: u32, kind: OperationKind, outcome: OperationOutcome) {
        let unanswered = outcome == OperationOutcome::Unknown;
        let plain = operation((at_ns, at_ns), kind, outcome);
        self.operations.push(Operation {
            key: KEY.into(),
            answered_by: Some(Place(by)),
            unanswered,
            ..plain
        });
    }

    fn set(&mut self, at_ns: u64, value: u64) {
        self.acknowledge(at_ns, 0, OperationKind::Set(value), OperationOutcome::Written);
    }

    fn event(&mut self, at_ns: u64, place: u32, event: Event) {
        self.world.now_ns = at_ns;
        let record = Record { at_ns, place: Some(Place(place)), event };
        self.ledger.observe(&record, &self.operations, &self.world);
    }

    fn promoted(&mut self, at_ns: u64, cause: PromotionCause) {
        self.world.take_over(3, 0, Epoch(9));
        self.event(at_ns, 3, Event::Promoted { cause, old_master: None, epoch: Epoch(9), slots: 1 });
    }

    /// The first of two nodes replaces the second by CLUSTER FAILOVER.
    fn failed_over(
        &mut self,
        at_ns: u64,
        (place, replaced): (u32, u32),
        kind: ManualFailoverKind,
        epoch: Epoch,
    ) {
        self.event(at_ns, place, Event::ManualFailoverRequested { kind });
        self.world.take_over(place, replaced, epoch);
        let (cause, old_master) = (PromotionCause::ManualFailover, Some(node(replaced)));
        self.event(at_ns, place, Event::Promoted { cause, old_master, epoch, slots: 1 });
    }

    fn holds(&mut self, place: u32, value: &str) {
        self.world.values.insert((Place(place), KEY.as_bytes().to_vec()), value.as_bytes().to_vec());
    }

    fn end(&mut self, at_ns: u64) -> Vec<(u64, &'static str)> {
        self.world.now_ns = at_ns;
        self.ledger.count(&self.operations, &self.world);
        self.ledger.losses().iter().map(|loss| (loss.value, loss.cause.word())).collect()
    }
}

#[test]
fn lw_1_what_had_not_reached_the_winner_is_lost_in_the_replication_window() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.set(2 * SECOND, 2);
    desk.holds(3, "1");
    desk.event(2 * SECOND + 1, 0, Event::Crashed);
    desk.promoted(8 * SECOND, PromotionCause::Election);
    assert_eq!(desk.end(9 * SECOND), [(2, "replication-window")]);
    assert_eq!(desk.ledger.losses()[0].remedies, ["WAIT", "min-replicas-to-write"]);
    assert!(desk.ledger.findings().is_empty());
}

#[test]
fn lw_2_what_an_isolated_master_acknowledged_is_lost_with_it() {
    let mut desk = LedgerBench::new();
    desk.world.cut_off(0);
    desk.world.now_ns = SECOND;
    let record = Record { at_ns: SECOND, place: None, event: Event::FaultStarted { fault: 0 } };
    desk.ledger.observe(&record, &[], &desk.world);
    desk.set(2 * SECOND, 1);
    desk.promoted(8 * SECOND, PromotionCause::Election);
    assert_eq!(desk.end(9 * SECOND), [(1, "isolated-master")]);
}

#[test]
fn ep_3_a_replaced_master_that_takes_its_slots_back_lacks_what_its_successor_acknowledged() {
    let end = |cause, epoch| {
        let mut desk = LedgerBench::new();
        desk.world.take_over(3, 0, Epoch(9));
        let (won, old_master) = (PromotionCause::Election, Some(node(0)));
        desk.event(2 * SECOND, 3, Event::Promoted { cause: won, old_master, epoch: Epoch(9), slots: 1 });
        desk.acknowledge(3 * SECOND, 3, OperationKind::Set(1), OperationOutcome::Written);
        desk.holds(3, "1");
        desk.world.take_over(0, 3, Epoch(10));
        desk.event(4 * SECOND, 0, Event::ConfigEpochChanged { epoch: Epoch(epoch), cause });
        desk.end(9 * SECOND)
    };
    assert_eq!(end(EpochCause::Bump, 10), [(1, "epoch-without-consent")]);
    assert_eq!(end(EpochCause::Update, 10), [(1, "unknown")], "nothing explains how it got its slots back");
    assert_eq!(
        end(EpochCause::Bump, 8),
        [(1, "unknown")],
        "the end of an older move does not beat its successor"
    );
}

#[test]
fn a_master_whose_successor_died_is_not_asked() {
    let mut desk = LedgerBench::new();
    desk.promoted(SECOND, PromotionCause::Election);
    desk.acknowledge(2 * SECOND, 3, OperationKind::Set(1), OperationOutcome::Written);
    desk.world.places[3].process = Process::Down;
    desk.event(3 * SECOND, 3, Event::Crashed);
    desk.event(
        4 * SECOND,
        1,
        Event::Reconfigured { master: node(4), was_master: true, cause: ReconfigureCause::SlotsTaken },
    );
    let stored = desk.world.stored.entry(Place(3)).or_default();
    stored.insert(KEY.as_bytes().to_vec(), b"1".to_vec());
    assert_eq!(desk.end(5 * SECOND), [], "it has it on its disk");
    desk.world.places[3].process = Process::Running;
    desk.event(6 * SECOND, 3, Event::Started { node: node(3), fresh: false });
    assert_eq!(desk.end(9 * SECOND), [(1, "empty-successor")]);
}

#[test]
fn ep_6_of_two_owners_with_one_epoch_none_is_asked_before_it_is_settled() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.holds(0, "1");
    // The replica wins without having the key. The old master takes the same epoch in its own view.
    desk.world.places[0].node.peers.get_mut(&node(0)).expect("itself").config_epoch = Epoch(9);
    desk.promoted(2 * SECOND, PromotionCause::Election);
    assert_eq!(desk.end(2 * SECOND), []);
    let (epoch, cause) = (Epoch(10), EpochCause::Collision);
    desk.world.places[3].node.peers.get_mut(&node(3)).expect("itself").config_epoch = epoch;
    desk.event(3 * SECOND, 3, Event::ConfigEpochChanged { epoch, cause });
    desk.holds(3, "2");
    assert_eq!(desk.end(4 * SECOND).len(), 1);
}

#[test]
fn what_a_command_deleted_is_not_missed() {
    for (slot, cause) in
        [(None, "deleted"), (Some(Slot::new(0).expect("a slot")), "deleted"), (Slot::new(1), "unknown")]
    {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        desk.event(2 * SECOND, 0, Event::KeysChanged { slot, gone: 1, ends: false });
        assert_eq!(desk.end(9 * SECOND), [(1, cause)]);
    }
}

#[test]
fn ev_2_an_evicted_key_is_no_lost_write_but_one_that_came_later_is() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.event(2 * SECOND, 0, Event::KeyEvicted { key: KEY.as_bytes().into() });
    assert_eq!(desk.end(3 * SECOND), []);
    desk.set(4 * SECOND, 2);
    assert_eq!(desk.end(9 * SECOND), [(2, "unknown")]);
}

#[test]
fn a_time_to_live_from_another_client_applies_to_later_elements_too() {
    for (ends, cause) in [(true, "deleted"), (false, "unknown")] {
        let mut desk = LedgerBench::new();
        desk.event(SECOND, 0, Event::KeysChanged { slot: Slot::new(0), gone: 0, ends });
        desk.acknowledge(2 * SECOND, 0, OperationKind::Increment, OperationOutcome::Counted(1));
        assert_eq!(desk.end(9 * SECOND), [(1, cause)]);
    }
}

#[test]
fn flushall_only_affects_own_and_importing_slots() {
    let flushed = |place: u32, imports: bool| {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        if imports {
            desk.world.places[place as usize].node.importing.insert(Slot::new(0).expect("a slot"), node(0));
        }
        desk.event(2 * SECOND, place, Event::KeysChanged { slot: None, gone: 1, ends: false });
        desk.end(9 * SECOND)
    };
    assert_eq!(flushed(1, false), [(1, "unknown")]);
    assert_eq!(flushed(1, true), [(1, "deleted")]);
}

#[test]
fn of_several_slots_that_were_given_away_each_explains_its_own_keys_only() {
    let slot = |number| Slot::new(number).expect("a slot");
    let (mut past, world) = (PlaceHistories::default(), FakeWorld::new(3, 0));
    let (from, to, cause) = (Some(node(0)), None, BindCause::Command);
    let (from_epoch, to_epoch) = (Epoch(1), Epoch::ZERO);
    let (slots, count, first, abandoned) = (moved_slots([3, 7]), 2, 3, false);
    let event = Event::SlotsMoved { from, to, slots, count, first, from_epoch, to_epoch, abandoned, cause };
    past.note(&Record { at_ns: SECOND, place: Some(Place(0)), event }, &world);
    let reassigned = [3, 5, 7].map(|number| past.was_reassigned(slot(number), SECOND));
    assert_eq!(reassigned, [true, false, true]);
}

#[test]
fn rb_6_an_older_snapshot_is_another_matter_than_none() {
    for (keys, cause) in [(3, "old-snapshot"), (0, "empty-successor")] {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        desk.event(2 * SECOND, 0, Event::Crashed);
        desk.event(3 * SECOND, 0, Event::Started { node: node(0), fresh: false });
        let from = rcsim_observe::reason::DataSource::Snapshot;
        desk.event(3 * SECOND, 0, Event::DataLoaded { from, keys, cut: 0 });
        assert_eq!(desk.end(9 * SECOND), [(1, cause)]);
    }
}

#[test]
fn the_old_master_may_still_acknowledge_after_the_promotion() {
    let mut desk = LedgerBench::new();
    desk.promoted(SECOND, PromotionCause::Election);
    desk.set(SECOND + 5, 1);
    assert_eq!(desk.end(9 * SECOND), [(1, "last-words")]);
}

#[test]
fn lw_4_a_forced_failover_does_not_wait_for_offsets() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.event(2 * SECOND, 3, Event::ManualFailoverRequested { kind: ManualFailoverKind::Force });
    desk.promoted(2 * SECOND, PromotionCause::ManualFailover);
    assert_eq!(desk.end(9 * SECOND), [(1, "forced-failover")]);
}

#[test]
fn s10b_a_default_manual_failover_must_not_lose_anything() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.event(2 * SECOND, 3, Event::ManualFailoverRequested { kind: ManualFailoverKind::Default });
    desk.promoted(2 * SECOND, PromotionCause::ManualFailover);
    assert_eq!(desk.end(9 * SECOND), [(1, "manual-failover")]);
    let [finding] = desk.ledger.findings().try_into().expect("one finding");
    assert!(finding.id == "S10" && finding.text.contains("S10b"), "{}", finding.text);
}

#[test]
fn mf_13_a_master_that_gave_the_failover_up_promises_no_more() {
    let asked = || Event::ManualFailoverRequested { kind: ManualFailoverKind::Default };
    let paused = Event::ManualFailoverPaused { replica: node(3) };
    let mut desk = LedgerBench::new();
    desk.event(SECOND, 3, asked());
    desk.event(SECOND, 0, paused.clone());
    desk.event(2 * SECOND, 0, Event::ManualFailoverTimedOut);
    desk.set(2 * SECOND + 1, 1);
    desk.promoted(2 * SECOND + 2, PromotionCause::ManualFailover);
    assert_eq!(desk.end(9 * SECOND), [(1, "replication-window")]);
    let mut desk = LedgerBench::new();
    desk.event(SECOND, 3, asked());
    desk.event(SECOND, 0, Event::ManualFailoverTimedOut);
    desk.event(2 * SECOND, 0, paused);
    desk.set(2 * SECOND + 1, 1);
    desk.promoted(2 * SECOND + 2, PromotionCause::ManualFailover);
    assert_eq!(desk.end(9 * SECOND), [(1, "manual-failover")], "another one, and its clients wait");
}

#[test]
fn s10a_a_loss_without_a_cause_is_a_finding_whatever_happened_elsewhere() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    assert_eq!(desk.end(9 * SECOND), [(1, "unknown")]);
    assert!(desk.ledger.findings()[0].text.contains("S10a"));
    let mut desk = LedgerBench::new();
    desk.event(SECOND, 2, Event::Crashed);
    desk.set(2 * SECOND, 1);
    assert_eq!(desk.end(9 * SECOND), [(1, "unknown")]);
    assert!(desk.ledger.findings()[0].text.contains("S10a"));
}

#[test]
fn a_write_that_was_given_up_may_arrive_late_and_cover_a_newer_one() {
    let end = |outcome: OperationOutcome| {
        let mut desk = LedgerBench::new();
        desk.acknowledge(SECOND, 0, OperationKind::Set(1), outcome);
        desk.set(2 * SECOND, 2);
        desk.holds(0, "1");
        let losses = desk.end(9 * SECOND);
        (losses, desk.ledger.findings().len())
    };
    assert_eq!(end(OperationOutcome::Unknown), (vec![(2, "late-write")], 0));
    assert_eq!(end(OperationOutcome::Written), (vec![(2, "unknown")], 1));
}

#[test]
fn ck_1_a_clock_that_was_ahead_may_have_ended_a_life_too_early() {
    let end = |ahead_ns: i64| {
        let mut desk = LedgerBench::new();
        desk.acknowledge(SECOND, 0, OperationKind::Increment, OperationOutcome::Counted(1));
        desk.acknowledge(SECOND, 0, OperationKind::Expire { for_ms: 5000 }, OperationOutcome::Written);
        desk.holds(0, "1");
        desk.world.places[0].clock_error_ns = ahead_ns;
        desk.event(2 * SECOND, 0, Event::ClockJumped { by_ms: ahead_ns / 1_000_000 });
        desk.world.places[0].clock_error_ns = 0;
        desk.event(3 * SECOND, 0, Event::ClockJumped { by_ms: -ahead_ns / 1_000_000 });
        desk.world.values.clear();
        desk.end(4 * SECOND)
    };
    assert_eq!(end(2 * SECOND as i64), [(1, "expired-early")]);
    assert_eq!(end(2 * SECOND as i64 - 1), [(1, "unknown")]);
}

#[test]
fn the_end_of_a_window_may_arrive_late_too() {
    let mut desk = LedgerBench::new();
    desk.acknowledge(SECOND, 0, OperationKind::Increment, OperationOutcome::Counted(1));
    desk.acknowledge(SECOND, 0, OperationKind::Expire { for_ms: 3000 }, OperationOutcome::Unknown);
    assert_eq!(desk.end(4 * SECOND), []);
}

#[test]
fn lw_1_a_replica_that_could_not_hear_its_master_is_a_stale_successor() {
    let mut desk = LedgerBench::new();
    let network = |desk: &mut LedgerBench, at_ns: u64, event: Event| {
        desk.world.now_ns = at_ns;
        desk.ledger.observe(&Record { at_ns, place: None, event }, &desk.operations, &desk.world);
    };
    desk.world.cut_off(3);
    network(&mut desk, SECOND, Event::FaultStarted { fault: 0 });
    desk.set(2 * SECOND, 1);
    desk.world.join(3);
    network(&mut desk, 3 * SECOND, Event::FaultEnded { fault: 0 });
    desk.set(4 * SECOND, 2);
    desk.set(6 * SECOND, 3);
    desk.event(7 * SECOND, 0, Event::Crashed);
    desk.promoted(8 * SECOND, PromotionCause::Election);
    // The first retransmission after the interruption comes at the latest after another period of the same length.
    let causes = [(1, "stale-successor"), (2, "stale-successor"), (3, "replication-window")];
    assert_eq!(desk.end(9 * SECOND), causes);
}

#[test]
fn a_process_that_starts_without_its_data_has_lost_it() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.event(2 * SECOND, 0, Event::Crashed);
    desk.event(3 * SECOND, 0, Event::Started { node: rcsim_protocol::NodeIx(0), fresh: false });
    assert_eq!(desk.end(9 * SECOND), [(1, "empty-successor")]);
}

#[test]
fn a_file_that_is_gone_with_its_disk_is_no_matter_of_its_policy() {
    let cause = |fresh| {
        let mut desk = LedgerBench::new();
        desk.world.places[0].node.settings.appendonly = true;
        desk.set(SECOND, 1);
        desk.event(2 * SECOND, 0, Event::Crashed);
        desk.event(3 * SECOND, 0, Event::Started { node: rcsim_protocol::NodeIx(0), fresh });
        desk.end(9 * SECOND)
    };
    assert_eq!(cause(false), [(1, "aof-policy")]);
    assert_eq!(cause(true), [(1, "empty-successor")]);
}

#[test]
fn lw_5_a_slot_that_was_given_away_explains_the_loss_of_its_own_keys_only() {
    let end = |first: u16| {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        desk.event(
            2 * SECOND,
            1,
            Event::SlotsMoved {
                from: Some(rcsim_protocol::NodeIx(0)),
                to: Some(rcsim_protocol::NodeIx(1)),
                slots: moved_slots([first]),
                count: 1,
                first,
                from_epoch: Epoch(1),
                to_epoch: Epoch(2),
                abandoned: false,
                cause: BindCause::Command,
            },
        );
        desk.end(9 * SECOND)
    };
    assert_eq!(end(0), [(1, "migration")]);
    assert_eq!(end(1), [(1, "unknown")]);
}

#[test]
fn w_el_03_a_replica_from_another_shard_may_win_without_the_data() {
    let win = |at_once: bool| {
        let mut desk = LedgerBench::new();
        desk.set(SECOND, 1);
        let (master, cause) = (rcsim_protocol::NodeIx(0), ReconfigureCause::Migration);
        desk.event(2 * SECOND, 3, Event::Reconfigured { master, was_master: false, cause });
        if !at_once {
            desk.event(
                3 * SECOND,
                3,
                Event::ReplicationUp { master, full: true, offset: rcsim_protocol::Offset(9) },
            );
        }
        desk.event(4 * SECOND, 0, Event::Crashed);
        desk.promoted(5 * SECOND, PromotionCause::Election);
        desk.end(9 * SECOND)
    };
    assert_eq!(win(true), [(1, "foreign-successor")]);
    assert_eq!(win(false), [(1, "replication-window")]);
}

#[test]
fn a_successor_that_had_it_and_starts_anew_has_lost_it_itself() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.event(2 * SECOND, 0, Event::Crashed);
    desk.holds(3, "1");
    desk.promoted(3 * SECOND, PromotionCause::Election);
    desk.world.values.clear();
    desk.event(4 * SECOND, 3, Event::Started { node: rcsim_protocol::NodeIx(3), fresh: false });
    assert_eq!(desk.end(9 * SECOND), [(1, "empty-successor")]);
}

#[test]
fn a_write_that_reappears_is_not_lost_and_newer_values_prove_nothing() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    assert_eq!(desk.end(2 * SECOND).len(), 1);
    desk.holds(0, "1");
    assert_eq!(desk.end(3 * SECOND), []);
    desk.holds(0, "0");
    assert_eq!(desk.end(4 * SECOND).len(), 1);
    desk.set(5 * SECOND, 2);
    desk.holds(0, "2");
    assert_eq!(desk.end(6 * SECOND), [(1, "unknown")]);
}

#[test]
fn a_session_that_is_over_is_not_lost() {
    let mut desk = LedgerBench::new();
    desk.acknowledge(SECOND, 0, OperationKind::SetFor { value: 1, for_ms: 3000 }, OperationOutcome::Written);
    assert_eq!(desk.end(4 * SECOND), []);
    let mut desk = LedgerBench::new();
    desk.acknowledge(SECOND, 0, OperationKind::SetFor { value: 1, for_ms: 3000 }, OperationOutcome::Written);
    assert_eq!(desk.end(4 * SECOND - 1).len(), 1);
}

#[test]
fn a_count_that_is_told_twice_was_forgotten_in_between() {
    let mut desk = LedgerBench::new();
    for (at, count) in [(1, 1), (2, 2), (3, 2), (4, 3)] {
        desk.acknowledge(at * SECOND, 0, OperationKind::Increment, OperationOutcome::Counted(count));
    }
    desk.holds(0, "3");
    assert_eq!(desk.end(9 * SECOND), [(2, "unknown")]);
}

#[test]
fn answers_that_overtake_each_other_are_no_loss() {
    let mut desk = LedgerBench::new();
    for (invoked, ended, count) in [(1, 5, 2), (1, 6, 1), (7, 8, 3)] {
        desk.acknowledge(ended * SECOND, 0, OperationKind::Increment, OperationOutcome::Counted(count));
        desk.operations.last_mut().expect("an operation").invoked_ns = invoked * SECOND;
    }
    desk.holds(0, "3");
    assert_eq!(desk.end(9 * SECOND), []);
}

#[test]
fn of_a_list_the_missing_elements_are_lost() {
    let mut desk = LedgerBench::new();
    for element in 7..10 {
        desk.acknowledge(element * SECOND, 0, OperationKind::Append(element), OperationOutcome::Counted(1));
    }
    desk.holds(0, "7 9");
    assert_eq!(desk.end(20 * SECOND), [(8, "unknown")]);
}

/// Migrates slot 0 from place 0 to place 1 like an operator. `strike` is an event in the middle.
fn move_slot(desk: &mut LedgerBench, at_ns: u64, strike: Option<(u32, Event)>) {
    let slot = Slot::new(0).expect("a slot");
    let (mark, cause) = (SlotMark::Importing, OpenCause::Command);
    desk.event(at_ns, 1, Event::SlotOpened { slot, mark, other: node(0), cause });
    if let Some((place, event)) = strike {
        desk.event(at_ns + 1, place, event);
    }
    desk.world.everywhere(|view| {
        view.owners[0] = Some(node(1));
        view.peers.get_mut(&node(0)).expect("the source").slots.remove(slot);
        view.peers.get_mut(&node(1)).expect("the target").slots.insert(slot);
        view.set_epoch(node(1), Epoch(9));
    });
    let given = Event::SlotsMoved {
        from: Some(node(0)),
        to: Some(node(1)),
        slots: moved_slots([0]),
        count: 1,
        first: 0,
        from_epoch: Epoch(1),
        to_epoch: Epoch(9),
        abandoned: false,
        cause: BindCause::Command,
    };
    desk.event(at_ns + 2, 1, given);
}

#[test]
fn s10c_a_move_that_nothing_disturbed_must_not_lose_anything() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    move_slot(&mut desk, 2 * SECOND, None);
    assert_eq!(desk.end(9 * SECOND), [(1, "clean-migration")]);
    let [finding] = desk.ledger.findings().try_into().expect("one finding");
    assert!(finding.id == "S10" && finding.text.contains("S10c"), "{}", finding.text);
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.holds(1, "1");
    move_slot(&mut desk, 2 * SECOND, None);
    assert_eq!(desk.end(9 * SECOND), [], "it came along");
}
