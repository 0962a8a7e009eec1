//! Tests of partitions in which both sides serve (S9).

use rcsim_observe::reason::PromotionCause;

use super::*;
use crate::testing::{CheckBench, MS, SECOND, node, promoted};

/// n1 is isolated; n4 took over its slots at `epoch`.
fn split(epoch: u64) -> CheckBench {
    let mut bench = CheckBench::new(3, 1);
    bench.world.cut_off(0);
    bench.world_event(Event::FaultStarted { fault: 0 });
    bench.advance(2 * SECOND);
    bench.world.take_over(3, 0, Epoch(epoch));
    bench.event(3, promoted(PromotionCause::Election, 0, epoch));
    bench
}

#[test]
fn st_12_a_master_without_majority_stops_in_time() {
    let mut bench = split(9);
    bench.advance(5 * SECOND);
    bench.world.places[0].node.state_ok = false;
    bench.event(
        0,
        Event::StateFail { cause: rcsim_observe::reason::StateCause::Minority { reachable: 1, needed: 2 } },
    );
    bench.advance(60 * SECOND);
    assert_eq!(bench.broken("S9"), 0);
}

#[test]
fn st_12_a_master_without_majority_that_goes_on_is_found_at_the_bound() {
    let mut bench = split(9);
    bench.advance(5698 * MS);
    assert_eq!(bench.broken("S9"), 0);
    bench.advance(10 * MS);
    assert_eq!(bench.known("S9"), [None]);
    bench.advance(60 * SECOND);
    assert_eq!(bench.broken("S9"), 1);
}

#[test]
fn a_master_blocked_in_a_stalled_write_does_not_serve() {
    let mut bench = split(9);
    bench.world.places[0].stalled_until_ns = 30 * SECOND;
    bench.advance(28 * SECOND + 7698 * MS);
    assert_eq!(bench.broken("S9"), 0);
    bench.advance(10 * MS);
    assert_eq!(bench.broken("S9"), 1);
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
        bench.world.take_over(3, 0, Epoch(9));
        bench.event(3, promoted(PromotionCause::Election, 0, 9));
        bench.advance(4 * SECOND);
        assert_eq!(bench.broken("S9"), found_at_the_bound);
        bench.advance(4 * SECOND);
        assert_eq!(bench.broken("S9"), 1);
    }
}

#[test]
fn a_conflict_that_begins_too_late_is_found_at_once() {
    let mut bench = CheckBench::new(3, 1);
    bench.world.cut_off(0);
    bench.world_event(Event::FaultStarted { fault: 0 });
    bench.advance(20 * SECOND);
    bench.world.take_over(3, 0, Epoch(9));
    bench.event(3, promoted(PromotionCause::Election, 0, 9));
    assert!(bench.checks.next_deadline_ns() > Some(20 * SECOND));
    bench.advance(1);
    assert_eq!(bench.broken("S9"), 1);
}

#[test]
fn el_18_a_new_master_may_bring_the_majority_back() {
    for (with_successor, expected) in [(true, 0), (false, 1)] {
        let mut bench = CheckBench::new(3, 3);
        bench.event(1, Event::Paused);
        bench.event(2, Event::Paused);
        bench.advance(10 * SECOND);
        if with_successor {
            bench.world.take_over(5, 2, Epoch(8));
            bench.event(5, promoted(PromotionCause::Election, 2, 8));
        }
        bench.world.take_over(3, 0, Epoch(9));
        bench.event(3, promoted(PromotionCause::Election, 0, 9));
        bench.advance(1);
        assert_eq!(bench.broken("S9"), expected);
    }
}

#[test]
fn a_master_that_hears_its_successor_stops_within_two_heartbeat_rounds() {
    let mut bench = CheckBench::new(3, 1);
    bench.world.take_over(3, 0, Epoch(9));
    bench.event(3, promoted(PromotionCause::Takeover, 0, 9));
    bench.advance(17 * SECOND);
    assert_eq!(bench.broken("S9"), 0);
    bench.world.everywhere(|view| view.data_received_ms = Some(17_000));
    bench.advance(SECOND);
    assert_eq!(bench.known("S9"), [None]);
}

#[test]
fn ep_6_equal_epochs_are_settled_within_h() {
    let mut bench = split(1);
    bench.advance(9 * SECOND);
    assert_eq!(bench.broken("S9"), 1);
}
