//! Jumps of a clock, and the second look at a state when its mark ends.

use super::*;
use crate::attribution::Attributor;
use crate::facts::Facts;
use crate::facts::time_limits::TimeLimits;
use crate::testing::*;
use crate::turn::Turn;
use crate::violation::Findings;

/// Whether FD-07 explains that the first node missed a limit, which began at 100 s, by this much. Each jump has its
/// second and its size in ms; the size 0 stands for a restart.
fn explains(jumps: &[(u64, i64)], place: u32, late_ms: i64) -> bool {
    let world = FakeWorld::new(3, 0);
    let mut facts = Facts::new(TimeLimits::new(0));
    for &(second, by_ms) in jumps {
        let event = if by_ms == 0 {
            Event::Started { node: node(place), fresh: false }
        } else {
            Event::ClockJumped { by_ms }
        };
        facts.observe(&Record { at_ns: second * SECOND, place: Some(Place(place)), event }, &world);
    }
    let violation = Violation::new(&crate::liveness::detection::DESCRIPTION, vec![Place(0)], String::new());
    let miss = if late_ms > 0 { Violation::late } else { Violation::early };
    let scene = Scene { facts: &facts, world: &world, now_ns: 200 * SECOND, turn: Turn::default() };
    let mut attributor = Attributor::default();
    attributor.report(scene, miss(violation, 100 * SECOND, late_ms.unsigned_abs() * MS));
    attributor.take_findings()[0].known_as == Some("FD-07")
}

#[test]
fn ck_1_a_jump_explains_exactly_the_time_that_the_clock_lost_or_gained() {
    let cases: [(&[(u64, i64)], i64); 9] = [
        (&[(100, -1)], 1),
        (&[(110, -4000), (111, -4000)], 8000),
        // What the clock had caught up before the limit began does not count.
        (&[(90, -30_000)], 20_000),
        // A jump ahead ends the wait, but does not give back its time.
        (&[(110, -60_000), (113, 60_000)], 3000),
        // The times that were stored while the clock was ahead stay in the future.
        (&[(80, 50_000), (90, -50_000)], 40_000),
        (&[(80, -90_000), (90, 0), (100, -2)], 2),
        (&[(110, 1)], -1),
        (&[(110, 3000), (111, -3000), (112, 2000)], -3000),
        (&[(90, 9000), (110, 500)], -500),
    ];
    for (jumps, late_ms) in cases {
        assert!(explains(jumps, 0, late_ms), "{jumps:?}");
        assert!(!explains(jumps, 0, late_ms + late_ms.signum()), "{jumps:?}, but larger");
        assert!(!explains(jumps, 1, late_ms), "{jumps:?} at another node");
    }
    assert!(!explains(&[(110, 9000)], 0, 1) && !explains(&[(110, -9000)], 0, -1), "the wrong direction");
}

#[test]
fn ck_1_a_slow_clock_needs_longer_to_catch_up() {
    let world = FakeWorld::new(3, 0);
    let mut facts = Facts::new(TimeLimits::new(0));
    let event = Event::ClockJumped { by_ms: -1000 };
    facts.observe(&Record { at_ns: 0, place: Some(Place(0)), event }, &world);
    facts.timing.second_ns = 1010 * MS;
    let scene = Scene { facts: &facts, world: &world, now_ns: 0, turn: Turn::default() };
    assert_eq!(lost_ns(scene, Place(0), 0), 1010 * MS);
}

/// The clock of a node jumps, another node dies, and the first one has not suspected it when that is due, at 7.8 s.
fn blind_after_jump(place: u32, by_ms: i64) -> CheckBench {
    let mut bench = CheckBench::new(2, 1);
    bench.jump(place, by_ms);
    bench.crash(2);
    bench.world.places[1].node.flag(node(2), NodeFlags::PFAIL);
    assert_eq!(bench.known_after(7800 * MS, "L3"), []);
    bench
}

#[test]
fn a_state_is_explained_only_if_it_has_ended_with_its_mark() {
    for (place, by_ms, id) in [(0, -3000, "FD-07"), (1, 3000, "FD-05")] {
        for (late_ms, expected) in [(2999, Some(id)), (3001, None)] {
            let mut bench = blind_after_jump(place, by_ms);
            bench.advance(late_ms * MS);
            bench.world.everywhere(|view| view.flag(node(2), NodeFlags::FAIL));
            assert_eq!(bench.known_after(60 * SECOND, "L3"), [expected], "{id} after {late_ms} ms");
        }
    }
}

#[test]
fn ck_1_a_jump_back_delays_the_settled_state_of_its_own_node_by_its_size() {
    type Flaw = fn(&mut FakeNode);
    let flaws: [(&str, Flaw); 5] = [
        ("L1", |view| view.move_slots(0, 1, Epoch(2))),
        ("L2", |view| view.state_ok = false),
        ("L5", |view| view.flag(node(1), NodeFlags::FAIL)),
        ("L10", |view| _ = view.peers.remove(&node(1))),
        ("L13", |view| view.replication_up = false),
    ];
    for (id, flaw) in flaws {
        let after_jump = |place, lasts_ns| {
            let mut bench = CheckBench::new(3, 3);
            bench.event(place, Event::ClockJumped { by_ms: -3000 });
            flaw(&mut bench.world.places[3].node);
            bench.advance(lasts_ns);
            bench.world.places[3] = FakeWorld::new(3, 3).places.swap_remove(3);
            bench.advance(200 * SECOND);
            bench
        };
        let elsewhere = after_jump(5, 200 * SECOND);
        let due_ns = elsewhere.findings.iter().find(|it| it.id == id).expect(id).at_ns;
        for (place, late_ms, expected) in [(3, 2999, Some("FD-07")), (3, 3001, None), (5, 1, None)] {
            assert_eq!(
                after_jump(place, due_ns + late_ms * MS).known(id),
                [expected],
                "{id} after {late_ms} ms"
            );
        }
    }
}

#[test]
fn a_new_fault_starts_the_limit_again_and_the_end_of_the_run_leaves_the_explanation() {
    let mut bench = blind_after_jump(0, -3000);
    bench.advance(SECOND);
    bench.restart(1);
    assert_eq!(bench.known_after(7 * SECOND, "L3"), [Some("FD-07")]);
    assert_eq!(bench.known_after(60 * SECOND, "L3"), [Some("FD-07"), None]);

    let mut bench = blind_after_jump(0, -3000);
    bench.finish();
    assert_eq!(bench.known("L3"), [Some("FD-07")]);
}

#[test]
fn a_state_whose_mark_outlasts_the_longest_wait_is_not_judged() {
    for (by_ms, is_judged) in [(-500_000, true), (-700_000, false)] {
        let mut bench = CheckBench::new(2, 1);
        bench.event(0, Event::ClockJumped { by_ms });
        bench.crash(2);
        bench.world.places[1].node.flag(node(2), NodeFlags::PFAIL);
        bench.advance(9 * SECOND);
        bench.world.everywhere(|view| view.flag(node(2), NodeFlags::FAIL));
        bench.advance(800 * SECOND);
        bench.finish();
        let is_listed = bench.checks.not_judged("", &bench.world).iter().any(|it| it.id == "L3");
        assert_eq!((bench.known("L3"), !is_listed), (vec![Some("FD-07")], is_judged));
    }
}

#[test]
fn the_clock_of_a_dead_node_explains_nothing() {
    let mut bench = CheckBench::new(2, 1);
    bench.event(2, Event::ClockJumped { by_ms: -86_400_000 });
    bench.crash(2);
    assert_eq!(bench.known_after(8 * SECOND, "L3"), [None, None]);
}
