//! The events of failure detection and of the cluster state.

use rcsim_observe::reason::{FailCleared, StateCause};
use rcsim_observe::{EventKind, NodeView};

use super::*;

/// B has sent a PING to A, and flags A as PFAIL after the node timeout.
fn suspecting() -> Bench {
    let mut bench = Bench::member(B);
    let ping = bench.message(B, 3, Body::Ping(Heartbeat::default()));
    bench.send(A, &ping).run();
    assert_eq!(bench.wait(TIMEOUT_MS).run(), []);
    assert_eq!(bench.wait(100).set(&["A master,fail? - 1 0-99"]).run(), [Event::Pfail { subject: A }]);
    bench
}

#[test]
fn a_new_connection_awaits_an_answer_although_a_child_keeps_the_old_one_open() {
    let mut bench = Bench::member(B);
    bench.output(Output::Connect(SocketId::Opened(99), bus_address(A))).run();
    let events = bench.wait(TIMEOUT_MS + 100).set(&["A master,fail? - 1 0-99"]).run();
    assert_eq!(events, [Event::Pfail { subject: A }]);
}

#[test]
fn a_pfail_is_seen_although_its_ping_never_left_a_full_link() {
    let mut bench = Bench::member(B);
    bench.output(Output::SendBufferFull(link(A))).run();
    bench.wait(TIMEOUT_MS - 200).output(Output::Close(link(A))).run();
    bench.wait(100).output(Output::Connect(SocketId::Opened(99), bus_address(A))).run();
    assert_eq!(bench.wait(200).set(&["A master,fail? - 1 0-99"]).run(), [Event::Pfail { subject: A }]);
}

#[test]
fn a_full_link_makes_a_fail_a_guess_only_for_its_silent_node_and_until_a_later_ping_is_answered() {
    let is_guess = |full: NodeIx, is_answered: bool, silence_ms: u64| {
        let mut bench = Bench::member(B);
        bench.output(Output::SendBufferFull(link(full))).run();
        if is_answered {
            let ping = bench.message(B, 3, Body::Ping(Heartbeat::default()));
            bench.wait(1).send(A, &ping).run();
        }
        bench.read_heartbeat(A, &[]).run();
        bench.wait(silence_ms).read_heartbeat(C, &[A]).set(&["A master,fail - 1 0-99"]);
        let events = bench.log("Marking node <A> as failing (quorum reached).").run();
        assert_eq!(kinds(&events), [EventKind::FailureReport, EventKind::Fail]);
        bench.server.has_guessed(EventKind::Fail)
    };
    assert!(is_guess(A, false, TIMEOUT_MS + 1));
    assert!(!is_guess(A, false, TIMEOUT_MS));
    assert!(!is_guess(A, true, TIMEOUT_MS + 1));
    assert!(!is_guess(D, false, TIMEOUT_MS + 1));
}

#[test]
fn a_fail_has_the_reports_that_were_read() {
    let mut bench = suspecting();
    bench.read_heartbeat(C, &[A]).log("Node <C> (x) reported node <A> (y) as not reachable.");
    bench.log("Marking node <A> (y) as failing (quorum reached).").log("Cluster state changed: fail");
    let expected = [
        Event::FailureReport { subject: A, reporter: C },
        Event::Fail { subject: A, reports: 1, own_vote: true, needed: 2 },
        Event::StateFail { cause: StateCause::SlotOwnerFailed(Slot::FIRST) },
    ];
    assert_eq!(bench.set(&["A master,fail - 1 0-99"]).run(), expected);
}

#[test]
fn expired_reports_and_those_of_replicas_are_not_counted() {
    let mut bench = Bench::member(B);
    bench.read_heartbeat(C, &[A]).run();
    bench.wait(2 * TIMEOUT_MS + 1).read_heartbeat(D, &[A]).set(&["A master,fail - 1 0-99"]);
    let fail = Event::Fail { subject: A, reports: 0, own_vote: true, needed: 1 };
    assert_eq!(bench.log("Marking node <A> as failing (quorum reached).").run(), [fail]);
}

#[test]
fn flags_change_without_log_lines_too() {
    let mut bench = suspecting();
    let fail = bench.message(C, 3, Body::Fail(A));
    let events = bench.read(C, &fail).set(&["A master,fail - 1 0-99"]).run();
    assert_eq!(events, [Event::FailReceived { subject: A, from: C }]);
    let events = bench.set(&[CLUSTER[0]]).read_heartbeat(A, &[]).run();
    assert_eq!(events, [Event::FailCleared { subject: A, why: FailCleared::NobodyServesItsSlots }]);
    assert_eq!(
        suspecting().set(&[CLUSTER[0]]).read_heartbeat(A, &[]).run(),
        [Event::PfailCleared { subject: A }]
    );
}

#[test]
fn a_pfail_that_no_table_showed_is_assumed_only_after_the_node_timeout() {
    // Whether PFAIL precedes the FAIL, and whether the FAIL is a guess.
    let fail_after = |silence_ms| {
        let mut bench = Bench::member(B);
        let ping = bench.message(B, 3, Body::Ping(Heartbeat::default()));
        bench.send(A, &ping).run();
        bench.wait(silence_ms).read_heartbeat(C, &[A]).set(&["A master,fail - 1 0-99"]);
        let events = bench.log("Marking node <A> as failing (quorum reached).").run();
        (events.contains(&Event::Pfail { subject: A }), bench.server.has_guessed(EventKind::Fail))
    };
    assert_eq!(fail_after(TIMEOUT_MS + 1), (true, false));
    assert_eq!(fail_after(TIMEOUT_MS), (false, true));
    assert_eq!(fail_after(TIMEOUT_MS / 2), (false, false));
}

#[test]
fn a_fail_of_a_node_that_was_never_heard_is_a_guess_after_the_node_timeout() {
    let mut bench = Bench::new(B);
    bench.set(&[]).log(&format!("Node configuration loaded, I'm {}", id(B))).run();
    bench.wait(TIMEOUT_MS + 1).set(&["A master,fail - 1 0-99"]);
    bench.log("Marking node <A> as failing (quorum reached).").run();
    assert!(bench.server.has_guessed(EventKind::Fail));
}

#[test]
fn a_fail_after_a_strangers_answer_is_a_mismatch_even_if_the_address_is_back() {
    for (version, expected) in
        [(Version::Valkey91, EventKind::IdMismatch), (Version::Redis70, EventKind::Fail)]
    {
        let mut bench = Bench::member_of_version(B, version);
        let pong = bench.heartbeat(F, &[]);
        assert_eq!(kinds(&bench.read(D, &pong).set(&["D slave,fail A 1"]).run()), [expected]);
    }
}
