//! Tests of partitions in which both sides serve (S9).

use super::*;
use crate::testing::*;

/// n1 is isolated; n4 took over its slots at `epoch`.
fn split(epoch: u64) -> CheckBench {
    let mut bench = CheckBench::new(3, 1);
    bench.world.cut_off(0);
    bench.world_event(Event::FaultStarted { fault: 0 });
    bench.advance(2 * SECOND);
    bench.promote(PromotionCause::Election, 3, 0, epoch);
    bench
}

#[test]
fn st_12_a_master_without_majority_stops_in_time() {
    let mut bench = split(9);
    bench.advance(5 * SECOND);
    bench.world.places[0].node.state_ok = false;
    bench.event(0, Event::StateFail { cause: StateCause::Minority { reachable: 1, needed: 2 } });
    assert_eq!(bench.broken_after(60 * SECOND, "S9"), 0);
}

#[test]
fn st_12_a_master_without_majority_that_goes_on_is_found_at_the_bound() {
    let mut bench = split(9);
    assert_eq!(bench.broken_after(5698 * MS, "S9"), 0);
    assert_eq!(bench.known_after(10 * MS, "S9"), [None]);
    assert_eq!(bench.broken_after(60 * SECOND, "S9"), 1);
}

#[test]
fn a_master_blocked_in_a_stalled_write_does_not_serve() {
    let mut bench = split(9);
    bench.world.places[0].stalled_until_ns = 30 * SECOND;
    assert_eq!(bench.broken_after(28 * SECOND + 7698 * MS, "S9"), 0);
    assert_eq!(bench.broken_after(10 * MS, "S9"), 1);
}

#[test]
fn fd_2_a_master_that_still_hears_the_others_has_contact() {
    for (deaf, found_at_the_bound) in [(true, 1), (false, 0)] {
        let mut bench = CheckBench::new(3, 1);
        bench.world.mute(0);
        if deaf {
            bench.world.cut_off(0);
        }
        bench.world_event(Event::FaultStarted { fault: 0 });
        bench.advance(4 * SECOND);
        bench.event(0, Event::LinkDown { peer: node(1), why: LinkDown::Broken });
        bench.promote(PromotionCause::Election, 3, 0, 9);
        assert_eq!(bench.broken_after(4 * SECOND, "S9"), found_at_the_bound);
        assert_eq!(bench.broken_after(4 * SECOND, "S9"), 1);
    }
}

#[test]
fn a_conflict_that_begins_too_late_is_found_at_once() {
    let mut bench = CheckBench::new(3, 1);
    bench.world.cut_off(0);
    bench.world_event(Event::FaultStarted { fault: 0 });
    bench.advance(20 * SECOND);
    bench.promote(PromotionCause::Election, 3, 0, 9);
    assert!(bench.checks.next_deadline_ns() > Some(20 * SECOND));
    assert_eq!(bench.broken_after(1, "S9"), 1);
}

#[test]
fn a_master_with_a_majority_of_its_own_has_one_round_to_hear_a_new_claim() {
    let mut bench = CheckBench::new(3, 1);
    bench.crash(2);
    // The successor dies before anyone hears of it.
    bench.promote(PromotionCause::Election, 3, 0, 9);
    bench.crash(3);
    bench.advance(20 * SECOND);
    bench.promote(PromotionCause::Takeover, 1, 0, 10);
    assert_eq!(bench.broken_after(8 * SECOND, "S9"), 0);
    bench.world.everywhere(|view| view.data_received_ms = Some(28_000));
    assert_eq!(bench.known_after(SECOND, "S9"), [None]);
}

#[test]
fn el_18_a_new_master_may_bring_the_majority_back() {
    for (with_successor, expected) in [(true, 0), (false, 1)] {
        let mut bench = CheckBench::new(3, 3);
        bench.event(1, Event::Paused);
        bench.event(2, Event::Paused);
        bench.advance(10 * SECOND);
        if with_successor {
            bench.promote(PromotionCause::Election, 5, 2, 8);
        }
        bench.promote(PromotionCause::Election, 3, 0, 9);
        assert_eq!(bench.broken_after(1, "S9"), expected);
    }
}

#[test]
fn a_master_that_hears_its_successor_stops_within_two_heartbeat_rounds() {
    let mut bench = CheckBench::new(3, 1);
    bench.promote(PromotionCause::Takeover, 3, 0, 9);
    assert_eq!(bench.broken_after(17 * SECOND, "S9"), 0);
    bench.world.everywhere(|view| view.data_received_ms = Some(17_000));
    assert_eq!(bench.known_after(SECOND, "S9"), [None]);
}

#[test]
fn ep_6_equal_epochs_are_settled_within_h() {
    let mut bench = split(1);
    assert_eq!(bench.broken_after(9 * SECOND, "S9"), 1);
}
