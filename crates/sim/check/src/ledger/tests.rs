//! Tests of lost writes and their causes.

use rcsim_observe::Finding;

use super::*;
use crate::testing::*;
use crate::{Checks, Setup};

mod causes;
mod collections;
mod compared;
mod disturbed;
mod unserved;

/// A key in slot 0, which belongs to the first master.
pub(crate) const KEY: &str = "{la2}a";

/// A ledger with a test world: three masters and three replicas; place 3 replicates place 0.
pub(crate) struct LedgerBench {
    ledger: WriteLedger,
    checks: Checks,
    pub(crate) world: FakeWorld,
}

impl LedgerBench {
    pub(crate) fn new() -> LedgerBench {
        LedgerBench::with(|_| ())
    }

    /// The same after a change to each node.
    pub(crate) fn with(change: impl FnMut(&mut FakeNode)) -> LedgerBench {
        let mut world = FakeWorld::new(3, 3);
        let mut ledger = WriteLedger::default();
        let mut checks = Checks::new(Setup::default());
        world.everywhere(change);
        ledger.start(&world);
        checks.tick(&world);
        LedgerBench { ledger, checks, world }
    }

    pub(crate) fn logging(policy: AppendFsync) -> LedgerBench {
        LedgerBench::with(|node| (node.settings.appendonly, node.settings.appendfsync) = (true, policy))
    }

    /// A write that the first master keeps.
    pub(crate) fn set_other_key(&mut self, at_ns: u64) {
        self.world.values.insert((Place(0), b"{la2}b".to_vec()), b"1".to_vec());
        let plain = operation((at_ns, at_ns), OperationKind::Set(1), OperationOutcome::Written);
        self.answer(Operation { key: "{la2}b".into(), answered_by: Some(Place(0)), ..plain });
    }

    /// A write, which advances the offset of its node by 1.
    fn acknowledge(&mut self, at_ns: u64, by: u32, kind: OperationKind, outcome: OperationOutcome) {
        let unanswered = outcome == OperationOutcome::Unknown;
        let answered_by = Some(Place(by));
        let plain = operation((at_ns, at_ns), kind, outcome);
        self.world.places[by as usize].node.offset.0 += 1;
        self.answer(Operation { key: KEY.into(), answered_by, unanswered, ..plain });
    }

    fn answer(&mut self, operation: Operation) {
        self.ledger.take_in(&[operation], &self.world);
    }

    pub(crate) fn set(&mut self, at_ns: u64, value: u64) {
        self.set_at(at_ns, 0, value);
    }

    /// A write whose WAITAOF has returned one node: the first master, or else its replica.
    pub(crate) fn set_fsynced(&mut self, at_ns: u64, value: u64, is_fsynced_by_master: bool) {
        let plain = operation((at_ns, at_ns), OperationKind::Set(value), OperationOutcome::Written);
        let answered_by = Some(Place(0));
        self.world.places[0].node.offset.0 += 1;
        self.answer(Operation { key: KEY.into(), answered_by, fsyncs: 1, is_fsynced_by_master, ..plain });
    }

    pub(crate) fn set_at(&mut self, at_ns: u64, by: u32, value: u64) {
        self.acknowledge(at_ns, by, OperationKind::Set(value), OperationOutcome::Written);
    }

    /// The first replica has received all writes of its master so far, whatever it has done with them.
    pub(crate) fn replicate(&mut self) {
        self.world.places[3].node.offset = self.world.places[0].node.offset;
    }

    pub(crate) fn event(&mut self, at_ns: u64, place: u32, event: Event) {
        let process = &mut self.world.places[place as usize].process;
        match event {
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => *process = Process::Down,
            Event::Started { .. } => *process = Process::Running,
            _ => {}
        }
        self.turn(at_ns, Some(Place(place)), [event]);
    }

    fn turn<const N: usize>(&mut self, at_ns: u64, place: Option<Place>, events: [Event; N]) {
        self.world.now_ns = at_ns;
        let step = events.map(|event| Record { at_ns, place, event });
        for index in 0..N {
            self.checks.observe(&step, index, &self.world);
            self.ledger.observe(&step, index, &self.world);
        }
    }

    /// The first replica replaces its master.
    pub(crate) fn promoted(&mut self, at_ns: u64, cause: PromotionCause) {
        self.world.take_over(3, 0, Epoch(9));
        self.event(at_ns, 3, promoted(cause, 0, 9));
    }

    /// The first of two nodes replaces the second by CLUSTER FAILOVER.
    fn failed_over(
        &mut self,
        at_ns: u64,
        (place, replaced): (u32, u32),
        kind: ManualFailoverKind,
        epoch: u64,
    ) {
        self.event(at_ns, place, Event::ManualFailoverRequested { kind });
        self.world.take_over(place, replaced, Epoch(epoch));
        self.event(at_ns, place, promoted(PromotionCause::ManualFailover, replaced, epoch));
    }

    /// The first master ends with this event, and starts again a second later.
    pub(crate) fn restart(&mut self, at_ns: u64, end: Event) {
        self.event(at_ns, 0, end);
        self.event(at_ns + SECOND, 0, Event::Started { node: node(0), fresh: false });
    }

    /// A node owns slot 0 at this epoch, in its own view.
    fn claim_slot(&mut self, place: u32, epoch: Epoch) {
        let view = &mut self.world.places[place as usize].node;
        view.owners[0] = Some(node(place));
        view.peer_mut(node(place)).slots.insert(Slot::FIRST);
        view.set_config_epoch(epoch);
    }

    /// Place 1 takes slot 0 from place 0.
    pub(crate) fn assign(&mut self, at_ns: u64, cause: BindCause) {
        self.claim_slot(1, Epoch(9));
        self.event(at_ns, 1, slots_moved(moved_slots([0]), (0, 1), (1, 9), cause, false));
    }

    /// Place 1 begins to import slot 0 from place 0.
    fn open_import(&mut self, at_ns: u64) {
        let mark = SlotMark::Importing;
        let cause = OpenCause::Command;
        self.event(at_ns, 1, Event::SlotOpened { slot: Slot::FIRST, mark, other: node(0), cause });
    }

    /// The same with the marks in both views.
    fn open_slot(&mut self, at_ns: u64) {
        self.world.places[0].node.migrating.insert(Slot::FIRST, node(1));
        self.world.places[1].node.importing.insert(Slot::FIRST, node(0));
        self.open_import(at_ns);
    }

    /// A stage of an atomic migration of slot 0 from place 0 to place 1, at its target.
    pub(crate) fn import_whole(&mut self, at_ns: u64, stage: SlotMigrationStage) {
        let mark = SlotMark::Importing;
        let other = node(0);
        let slots = moved_slots([0]);
        self.event(at_ns, 1, Event::SlotMigration { mark, other, slots, count: 1, first: 0, stage });
    }

    pub(crate) fn holds(&mut self, place: u32, value: &str) {
        self.world.values.insert((Place(place), KEY.as_bytes().to_vec()), value.as_bytes().to_vec());
    }

    pub(crate) fn end(&mut self, at_ns: u64) -> Vec<(u64, &'static str)> {
        self.world.now_ns = at_ns;
        self.ledger.count(&self.world);
        self.ledger.losses().iter().map(|loss| (loss.value, loss.cause.word())).collect()
    }

    /// The findings of S10 after the last count, and the number of exempted losses.
    pub(crate) fn judge(&self) -> (Vec<Finding>, u64) {
        let mut checks = self.checks.clone();
        checks.judge_losses(&self.ledger, &self.world);
        let is_exempt = |it: &&rcsim_observe::Attribution| {
            it.invariant == "S10" && matches!(it.explanation, rcsim_observe::Explanation::Exemption(_))
        };
        let exempted = checks.attributions().iter().filter(is_exempt).map(|it| it.count).sum();
        let findings = checks.take_findings().into_iter();
        (findings.filter(|it| it.id == "S10").collect(), exempted)
    }

    fn findings(&self) -> Vec<Finding> {
        self.judge().0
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
    assert_eq!(desk.ledger.losses()[0].remedies, ["WAIT"]);
    assert!(desk.findings().is_empty());
}

#[test]
fn a_master_whose_successor_died_is_not_asked() {
    let mut desk = LedgerBench::new();
    desk.promoted(SECOND, PromotionCause::Election);
    desk.acknowledge(2 * SECOND, 3, OperationKind::Set(1), OperationOutcome::Written);
    desk.event(3 * SECOND, 3, Event::Crashed);
    desk.event(4 * SECOND, 1, demoted(4));
    let stored = desk.world.stored.entry(Place(3)).or_default();
    stored.insert(KEY.as_bytes().to_vec(), b"1".to_vec());
    assert_eq!(desk.end(5 * SECOND), [], "it has it on its disk");
    desk.event(6 * SECOND, 3, Event::Started { node: node(3), fresh: false });
    assert_eq!(desk.end(9 * SECOND), [(1, "empty-successor")]);
}

#[test]
fn ep_6_of_two_owners_with_one_epoch_none_is_asked_before_it_is_settled() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.holds(0, "1");
    // The replica wins without having the key. The old master takes the same epoch in its own view.
    desk.world.places[0].node.peer_mut(node(0)).config_epoch = Epoch(9);
    desk.promoted(2 * SECOND, PromotionCause::Election);
    assert_eq!(desk.end(2 * SECOND), []);
    let epoch = Epoch(10);
    let cause = EpochCause::Collision;
    desk.world.places[3].node.peer_mut(node(3)).config_epoch = epoch;
    desk.event(3 * SECOND, 3, Event::ConfigEpochChanged { epoch, cause });
    desk.holds(3, "2");
    assert_eq!(desk.end(4 * SECOND).len(), 1);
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
fn s10a_a_loss_without_a_cause_is_a_finding_whatever_happened_elsewhere() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    assert_eq!(desk.end(9 * SECOND), [(1, "unknown")]);
    assert!(desk.findings()[0].text.contains("S10a"));
    let mut desk = LedgerBench::new();
    desk.event(SECOND, 2, Event::Crashed);
    desk.set(2 * SECOND, 1);
    assert_eq!(desk.end(9 * SECOND), [(1, "unknown")]);
    assert!(desk.findings()[0].text.contains("S10a"));
}

#[test]
fn a_write_that_was_given_up_may_arrive_late_and_cover_a_newer_one() {
    let end = |outcome: OperationOutcome| {
        let mut desk = LedgerBench::new();
        desk.acknowledge(SECOND, 0, OperationKind::Set(1), outcome);
        desk.set(2 * SECOND, 2);
        desk.holds(0, "1");
        let losses = desk.end(9 * SECOND);
        (losses, desk.findings().len())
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
fn a_ttl_that_is_still_in_flight_ends_the_key_but_excuses_no_earlier_loss() {
    let lost_at = |at_ns| {
        let mut desk = LedgerBench::new();
        desk.acknowledge(SECOND, 0, OperationKind::Increment, OperationOutcome::Counted(1));
        let expiry =
            operation((SECOND, SECOND), OperationKind::Expire { for_ms: 3000 }, OperationOutcome::Unknown);
        desk.world.under_way.push(Operation { key: KEY.into(), unanswered: true, ..expiry });
        desk.end(at_ns)
    };
    assert_eq!(lost_at(4 * SECOND), []);
    assert_eq!(lost_at(3 * SECOND), [(1, "unknown")]);
}

#[test]
fn lw_1_a_replica_that_could_not_hear_its_master_is_a_stale_successor() {
    let mut desk = LedgerBench::new();

    desk.world.cut_off(3);
    desk.turn(SECOND, None, [Event::FaultStarted { fault: 0 }]);
    desk.set(2 * SECOND, 1);
    desk.world.join(3);
    desk.turn(3 * SECOND, None, [Event::FaultEnded { fault: 0 }]);
    desk.set(4 * SECOND, 2);
    desk.set(6 * SECOND, 3);
    desk.event(7 * SECOND, 0, Event::Crashed);
    desk.promoted(8 * SECOND, PromotionCause::Election);
    // The first retransmission after the interruption comes at the latest after another period of the same length.
    let causes = [(1, "stale-successor"), (2, "stale-successor"), (3, "replication-window")];
    assert_eq!(desk.end(9 * SECOND), causes);
}

#[test]
fn a_successor_that_had_it_and_starts_anew_has_lost_it_itself() {
    let mut desk = LedgerBench::new();
    desk.set(SECOND, 1);
    desk.event(2 * SECOND, 0, Event::Crashed);
    desk.holds(3, "1");
    desk.promoted(3 * SECOND, PromotionCause::Election);
    desk.world.values.clear();
    desk.event(4 * SECOND, 3, Event::Started { node: NodeIx(3), fresh: false });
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
        let times = (invoked * SECOND, ended * SECOND);
        let plain = operation(times, OperationKind::Increment, OperationOutcome::Counted(count));
        desk.answer(Operation { key: KEY.into(), answered_by: Some(Place(0)), ..plain });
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
