//! Tests the detectors of failure detection from both sides.

use crate::testing::*;

type History = fn(&mut CheckBench);

const PFAIL: Event = Event::Pfail { subject: NodeIx(0) };
const REPORT: Event = Event::FailureReport { subject: NodeIx(0), reporter: NodeIx(4) };

fn fail(reports: u32, needed: u32) -> Event {
    Event::Fail { subject: node(0), reports, own_vote: true, needed }
}

fn fault(bench: &mut CheckBench, meanwhile: impl FnOnce(&mut CheckBench)) {
    bench.world_event(Event::FaultStarted { fault: 1 });
    bench.advance(SECOND);
    meanwhile(bench);
    bench.advance(10 * SECOND);
    bench.world_event(Event::FaultEnded { fault: 1 });
}

#[test]
fn gs_12_a_copied_flag_counts_until_it_is_cleared() {
    for (is_cleared, expected) in [(false, Some("X-7")), (true, None)] {
        let mut bench = CheckBench::new(3, 0);
        bench.world.places[1].node.flag(node(0), NodeFlags::PFAIL);
        bench.event(1, Event::NodeAdded { node: node(0), how: Arrival::Gossip });
        bench.event(1, Event::PfailCleared { subject: node(if is_cleared { 0 } else { 2 }) });
        bench.event(1, Event::FailureReport { subject: node(0), reporter: node(2) });
        bench.event(1, fail(1, 2));
        assert_eq!(bench.known("S19"), [expected]);
    }
}

#[test]
fn fd_7_a_master_without_slots_makes_up_for_one_report() {
    for (version, masters, had_slots, expected) in [
        (Version::Redis8, 3, false, Some("FD-01")),
        (Version::Redis8, 4, false, None),
        (Version::Valkey91, 3, false, None),
        (Version::Valkey91, 3, true, Some("X-8")),
        (Version::Valkey81, 3, true, None),
    ] {
        let mut bench = CheckBench::of_version(masters, 2, version);
        bench.world.everywhere(|view| view.lead(node(4)));
        bench.turn(Some(Place(1)), vec![PFAIL, REPORT]);
        bench.advance(SECOND);
        bench.event(1, moved(if had_slots { 4 } else { 0 }, 2, 9, false));
        bench.event(1, fail(masters - 2, masters - 1));
        assert_eq!(bench.known("S19"), [expected], "{version}, {masters} masters, had slots: {had_slots}");
    }
}

#[test]
fn fd_4_the_report_of_a_demoted_master_counts_until_it_expires_by_the_own_clock() {
    for (is_before, age_s, by_ms, expected) in [
        (true, 10, 1, Some("X-8")),
        (true, 12, -1, None),
        (true, 12, -2000, Some("X-8")),
        (false, 1, 1, None),
    ] {
        let mut bench = CheckBench::new(3, 2);
        for event in if is_before { [REPORT, role_seen(4, Some(1))] } else { [role_seen(4, Some(1)), REPORT] }
        {
            bench.advance(MS);
            bench.event(1, event);
        }
        bench.event(1, Event::ClockJumped { by_ms });
        bench.advance(age_s * SECOND);
        bench.turn(Some(Place(1)), vec![PFAIL, fail(1, 2)]);
        assert_eq!(bench.known("S19"), [expected], "after {age_s} s and a jump of {by_ms} ms");
    }
}

#[test]
fn fd_9_the_size_of_the_start_lasts_two_seconds_of_the_own_clock() {
    for (age_s, by_ms, expected) in [(2, 1, Some("X-9")), (3, -1, None), (3, -1000, Some("X-9"))] {
        let mut bench = CheckBench::new(3, 0);
        bench.restart(1);
        bench.advance(MS);
        bench.event(1, Event::ClockJumped { by_ms });
        bench.advance(age_s * SECOND);
        bench.turn(Some(Place(1)), vec![PFAIL, fail(0, 1)]);
        assert_eq!(bench.known("S19"), [expected], "after {age_s} s and a jump of {by_ms} ms");
    }
}

#[test]
fn fd_9_a_new_owner_explains_one_missing_master_in_its_turn() {
    for (masters, after_ns, expected) in [(4, 0, Some("X-9")), (4, MS, None), (5, 0, None)] {
        let mut bench = CheckBench::new(masters, 0);
        bench.event(1, moved(3, 2, 9, true));
        bench.advance(after_ns);
        bench.turn(Some(Place(1)), vec![PFAIL, fail(1, 2)]);
        assert_eq!(bench.known("S19"), [expected], "{masters} masters");
    }
}

#[test]
fn fd_8_a_single_master_waits_for_a_report() {
    for (version, masters, expected) in
        [(Version::Redis70, 1, Some("FD-02")), (Version::Redis8, 1, None), (Version::Redis70, 2, None)]
    {
        let mut bench = CheckBench::of_version(masters, 1, version);
        bench.crash(masters);
        bench.world.everywhere(|view| view.flag(node(masters), NodeFlags::PFAIL));
        bench.event(0, Event::Pfail { subject: node(masters) });
        assert_eq!(bench.known_after(60 * SECOND, "L3"), vec![expected; masters as usize], "{version}");
    }
}

#[test]
fn dv_32_a_single_master_checks_no_quorum_in_the_first_two_seconds_after_its_start() {
    for (age_s, expected) in [(1, Some("FD-02")), (3, None)] {
        let mut bench = CheckBench::of_version(1, 1, Version::Redis8);
        bench.crash(1);
        bench.restart(0);
        bench.advance(age_s * SECOND);
        bench.world.everywhere(|view| view.flag(node(1), NodeFlags::PFAIL));
        bench.event(0, Event::Pfail { subject: node(1) });
        assert_eq!(bench.known_after(60 * SECOND, "L3"), [expected], "{age_s}");
    }
}

#[test]
fn fd_11_only_a_node_that_the_fail_message_missed_is_exempt() {
    for (peer, is_reopened, is_exempt) in [(3, false, true), (2, false, false), (3, true, false)] {
        let mut bench = CheckBench::new(3, 1);
        bench.crash(0);
        bench.world.views_of(|view, at| {
            view.flag(node(0), if at == 3 { NodeFlags::PFAIL } else { NodeFlags::FAIL })
        });
        fault(&mut bench, |bench| {
            bench.event(1, Event::LinkDown { peer: node(peer), why: LinkDown::Stale });
            bench.event(1, Event::LinkUp { peer: node(if is_reopened { peer } else { 0 }) });
            bench.advance(SECOND);
            bench.event(1, fail(1, 2));
        });
        bench.advance(60 * SECOND);
        assert_eq!((bench.exempted("L3").len(), bench.broken("L3")), if is_exempt { (1, 0) } else { (0, 1) });
    }
}

#[test]
fn fd_11_a_lost_fail_message_or_flag_exempts_only_its_receiver_until_the_next_message() {
    type Loss = fn(&mut CheckBench, u32);
    let losses: [Loss; 4] = [
        |bench, place| bench.restart(place),
        |bench, place| _ = bench.world.drops.insert((Place(1), Place(place)), bench.world.now_ns),
        |bench, place| bench.event(1, Event::LinkDown { peer: node(place), why: LinkDown::Broken }),
        |bench, place| {
            bench.event(place, Event::FailCleared { subject: node(0), why: FailCleared::ReplicaReachable })
        },
    ];
    for (index, loss) in losses.into_iter().enumerate() {
        for (place, is_repeated, expected) in [(3, false, (1, 0)), (2, false, (0, 1)), (3, true, (0, 1))] {
            let mut bench = CheckBench::new(3, 1);
            bench.crash(0);
            bench.world.views_of(|view, at| {
                view.flag(node(0), if at == 3 { NodeFlags::PFAIL } else { NodeFlags::FAIL })
            });
            fault(&mut bench, |bench| {
                bench.event(1, fail(1, 2));
                bench.advance(MS);
                loss(bench, place);
                bench.advance(SECOND);
                is_repeated.then(|| bench.event(2, fail(1, 2)));
            });
            bench.advance(60 * SECOND);
            assert_eq!((bench.exempted("L3").len(), bench.broken("L3")), expected, "case {index} at {place}");
        }
    }
}

/// The second node flags the first master FAIL, and sees the cluster as down.
fn down() -> CheckBench {
    let mut bench = CheckBench::new(3, 0);
    bench.world.places[1].node.flag(node(0), NodeFlags::FAIL);
    bench.world.places[1].node.state_ok = false;
    bench
}

#[test]
fn cr_6_a_ping_is_lost_only_by_an_event_on_its_own_link_after_it_was_sent() {
    let cases: [(History, _); 6] = [
        (|bench| _ = bench.world.drops.insert((Place(0), Place(1)), SECOND), Some("X-28")),
        (|bench| _ = bench.world.drops.insert((Place(0), Place(1)), 0), None),
        (|bench| _ = bench.world.drops.insert((Place(2), Place(1)), SECOND), None),
        (
            |bench| [Event::PoweredOff, Event::Resumed].into_iter().for_each(|it| bench.event(0, it)),
            Some("X-28"),
        ),
        (|bench| [Event::PoweredOff, Event::Resumed].into_iter().for_each(|it| bench.event(2, it)), None),
        (
            |bench| {
                bench.world.drops.insert((Place(0), Place(1)), SECOND);
                bench.advance(MS);
                bench.event(1, Event::LinkUp { peer: node(0) });
            },
            None,
        ),
    ];
    for (index, (meanwhile, expected)) in cases.into_iter().enumerate() {
        let mut bench = down();
        bench.world.places[1].node.ping_sent_ms = Some(500);
        fault(&mut bench, meanwhile);
        bench.advance(100 * SECOND);
        assert_eq!([bench.known("L5"), bench.known("L2")], [[expected]; 2], "case {index}");
    }
}

#[test]
fn cr_6_a_link_that_a_stall_has_kept_explains_until_tcp_has_sent_everything_again() {
    // The fault ends at 11 s, L5 is due at 27.6 s, and the last retransmission at 34 s.
    for (until_s, expected) in [(22, Some("X-28")), (24, None)] {
        let mut bench = down();
        bench.world.places[1].node.ping_sent_ms = Some(500);
        fault(&mut bench, |bench| bench.world.places[1].stalled_until_ns = SECOND);
        bench.advance(until_s * SECOND);
        bench.world.places[1].node.peer_mut(node(0)).flags = NodeFlags::MASTER;
        assert_eq!(bench.known_after(60 * SECOND, "L5"), [expected]);
    }
}

#[test]
fn hs_9_new_addresses_explain_only_a_node_without_contact() {
    for (moved, expected) in [(&[0, 1, 2][..], Some("HS-07")), (&[0], None)] {
        let mut bench = down();
        bench.world.moved.extend(moved.iter().map(|place| Place(*place)));
        moved.iter().for_each(|place| bench.restart(*place));
        assert_eq!(bench.known_after(100 * SECOND, "L2"), [expected]);
    }
}

#[test]
fn gs_9_gossip_puts_a_ping_off_for_one_round() {
    // The limit is 16.6 s, and a heartbeat round takes 6.6 s.
    for (cleared, until_s, exempt, broken) in [(0, 22, 1, 0), (0, 24, 0, 1), (1, 22, 0, 1)] {
        let mut bench = down();
        bench.event(2, Event::FailCleared { subject: node(cleared), why: FailCleared::ReplicaReachable });
        bench.advance(until_s * SECOND);
        bench.world.places[1].node.peer_mut(node(0)).flags = NodeFlags::MASTER;
        bench.advance(60 * SECOND);
        assert_eq!((bench.exempted("L5").len(), bench.broken("L5")), (exempt, broken), "{until_s} s");
    }
}

#[test]
fn a_run_that_ends_during_an_exemption_has_not_judged_its_invariant() {
    let mut bench = down();
    bench.event(2, Event::FailCleared { subject: node(0), why: FailCleared::ReplicaReachable });
    bench.advance(20 * SECOND);
    bench.finish();
    assert!(bench.checks.not_judged("", &bench.world).iter().any(|it| it.id == "L5"));
}
