//! Tests for operations without a reply, and for those that wait behind them.

use super::*;
use crate::exchange::Unanswered;

const SECOND: u64 = 1000 * MS;

/// For each group of unanswered operations: their number, whether they were sent, and since when they are due, in ms.
fn counts(unanswered: &[Unanswered]) -> Vec<(u64, bool, u64)> {
    unanswered.iter().map(|it| (it.count, it.is_sent, it.since_ns / MS)).collect()
}

fn skipped(effects: &[ClientEffect]) -> Vec<Unanswered> {
    let skip = |effect: &ClientEffect| match effect {
        ClientEffect::Skipped(skipped) => Some(skipped.clone()),
        _ => None,
    };
    effects.iter().filter_map(skip).collect()
}

/// A client with a reply timeout of one minute and an operation every 5 ms.
fn patient(setup: &mut ClientSetup) {
    setup.policy.timeout_ns = 60 * SECOND;
}

#[test]
fn an_operation_is_unanswered_after_a_second_without_a_reply() {
    let (driver, _) = ClientDriver::ready(patient, 1);
    assert_eq!(driver.client.unanswered(999 * MS), []);
    let unanswered = driver.client.unanswered(SECOND);
    assert_eq!(counts(&unanswered), [(1, true, 0)]);
    assert_eq!(&*unanswered[0].failure.why, "no answer");
    assert_eq!(unanswered[0].failure.asked, Some(address(1)));
}

#[test]
fn operations_that_are_due_behind_one_that_hangs_are_unanswered_too() {
    let (driver, _) = ClientDriver::ready(patient, 1);
    // The first was sent at 0; from 5 ms on one is due every 5 ms, and those of the last second may still come.
    let unanswered = driver.client.unanswered(11 * SECOND);
    assert_eq!(counts(&unanswered), [(1, true, 0), (2000, false, 5)]);
    assert_eq!(unanswered[1].failure, unanswered[0].failure);
    let (driver, _) =
        ClientDriver::ready(|setup| (setup.policy.timeout_ns, setup.pace.interval_ns) = (60 * SECOND, 0), 1);
    assert_eq!(
        counts(&driver.client.unanswered(11 * SECOND)),
        [(1, true, 0)],
        "in a closed loop none is due"
    );
}

#[test]
fn operations_skipped_during_a_hang_stay_unanswered() {
    let (mut driver, _) = ClientDriver::ready(patient, 1);
    driver.now_ns = 11 * SECOND;
    let effects = driver.input(ClientEvent::Reply(0, Reply::ok()));
    // The first overdue operation starts now; the others are skipped.
    assert_eq!(counts(&skipped(&effects)), [(2199, false, 5)]);
    assert_eq!(outcomes(&effects), [OperationOutcome::Written]);
    assert_eq!(driver.client.unanswered(driver.now_ns), []);

    let (mut driver, _) = ClientDriver::ready(patient, 1);
    driver.now_ns = 990 * MS;
    assert_eq!(skipped(&driver.input(ClientEvent::Reply(0, Reply::ok()))), [], "slow is not stuck");
}

#[test]
fn operations_skipped_behind_one_that_fails_are_unanswered_however_soon_it_fails() {
    let (mut driver, _) = ClientDriver::ready(patient, 1);
    driver.now_ns = 500 * MS;
    let effects = driver.input(ClientEvent::Reply(0, error("OOM too much")));
    assert_eq!(counts(&skipped(&effects)), [(99, false, 5)]);
}

#[test]
fn operations_that_an_open_loop_has_not_caught_up_on_are_unanswered() {
    let open = |setup: &mut ClientSetup| {
        patient(setup);
        setup.pace.open = true;
    };
    let (mut driver, _) = ClientDriver::ready(open, 1);
    assert_eq!(counts(&driver.client.unanswered(11 * SECOND)), [(1, true, 0), (2000, false, 5)]);
    driver.now_ns = 11 * SECOND;
    assert_eq!(skipped(&driver.input(ClientEvent::Reply(0, Reply::ok()))), []);
    assert_eq!(counts(&driver.client.unanswered(11 * SECOND)), [(1999, false, 10)]);
}

#[test]
fn a_client_without_a_slot_map_owes_everything_and_says_why() {
    let mut driver = ClientDriver::new(|_| ());
    driver.input(ClientEvent::Start);
    driver.input(ClientEvent::Connected(0));
    driver.input(ClientEvent::Reply(0, error("NOAUTH Authentication required.")));
    let unanswered = driver.client.unanswered(11 * SECOND);
    assert_eq!(counts(&unanswered), [(2001, false, 0)]);
    assert_eq!(&*unanswered[0].failure.why, "no slot map: NOAUTH Authentication required.");
}

#[test]
fn a_slot_map_with_host_names_is_told_from_an_empty_one() {
    let why = |ranges: Vec<Reply>| {
        let mut driver = ClientDriver::new(|_| ());
        driver.input(ClientEvent::Start);
        driver.input(ClientEvent::Connected(0));
        driver.input(ClientEvent::Reply(0, Reply::Array(ranges)));
        driver.client.unanswered(11 * SECOND)[0].failure.why.to_string()
    };
    for host in ["cache-0", "?"] {
        let master = Reply::Array(vec![Reply::bulk(host), Reply::Integer(6379)]);
        let range = Reply::Array(vec![Reply::Integer(0), Reply::Integer(16383), master]);
        assert_eq!(why(vec![range]), "no slot map: simulated clients cannot resolve host names");
    }
    assert_eq!(why(Vec::new()), "no slot map: no node serves a slot");
}

#[test]
fn a_client_whose_process_stood_still_says_so() {
    let (mut driver, _) = ClientDriver::ready(patient, 1);
    driver.now_ns = 11 * SECOND;
    driver.client.resumed(driver.now_ns);
    let skipped = skipped(&driver.input(ClientEvent::Reply(0, Reply::ok())));
    assert_eq!(&*skipped[0].failure.why, "the client was paused");
}

#[test]
fn a_failed_operation_has_a_reason_and_the_node_that_was_asked() {
    let failure = |effects: &[ClientEffect]| {
        effects.iter().find_map(|effect| match effect {
            ClientEffect::Done { failure, .. } => failure.clone(),
            _ => None,
        })
    };
    let (mut driver, _) = ClientDriver::ready(|_| (), 1);
    let lost =
        failure(&driver.input(ClientEvent::Closed(0, ConnectionEnd::Reset))).expect("an unknown outcome");
    assert_eq!((&*lost.why, lost.asked), ("connection reset", Some(address(1))));
    let (mut driver, _) = ClientDriver::ready(|_| (), 1);
    let full = failure(&driver.input(ClientEvent::Reply(0, error("OOM too much")))).expect("a refusal");
    assert_eq!((&*full.why, full.asked), ("OOM too much", Some(address(1))));
}
