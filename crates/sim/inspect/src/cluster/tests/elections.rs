//! The events of elections, votes and manual failovers.

use rcsim_observe::reason::{CannotFailover, ManualFailoverKind, PromotionCause, VoteDenied};

use super::*;

const PROMOTED: [&str; 2] = ["A master,fail - 1", "D master - 4 0-99"];

/// D has asked for votes in epoch 4, and has one from each of these nodes.
fn candidate(voters: &[NodeIx]) -> Bench {
    let mut bench = Bench::member(D);
    bench.set(&["A master,fail - 1 0-99"]).log("FAIL message received from <B> about <A>");
    bench.log("Start of election delayed for 600 milliseconds (rank #0, primary rank #1, offset 14).").run();
    assert_eq!(bench.wait(100).run(), [Event::CannotFailover { why: CannotFailover::WaitingDelay }]);
    bench.wait(500).log("Starting a failover election for epoch 4.").run();
    for &voter in voters {
        let vote = bench.message(voter, 4, Body::AuthAck);
        bench.read(voter, &vote);
    }
    bench
}

/// B has read D's request in epoch 4.
fn voter() -> Bench {
    let mut bench = Bench::member(B);
    let request = bench.message(D, 4, Body::AuthRequest);
    bench.read(D, &request);
    bench
}

#[test]
fn a_win_has_the_votes_that_were_read() {
    let mut bench = candidate(&[B, C]);
    bench
        .log("Failover election won: I'm the new primary.")
        .log("configEpoch set to 4 after successful failover");
    let events = bench.set(&PROMOTED).run();
    use EventKind::*;
    assert_eq!(
        kinds(&events),
        [VoteReceived, VoteReceived, ElectionWon, ConfigEpochChanged, SlotsMoved, Promoted]
    );
    assert_eq!(events[2], Event::ElectionWon { epoch: Epoch(4), votes: 2, needed: 2 });
    let cause = PromotionCause::Election;
    assert_eq!(events[5], Event::Promoted { cause, old_master: Some(A), epoch: Epoch(4), slots: 100 });
}

#[test]
fn a_silent_promotion_with_one_vote_shows_as_such_a_win() {
    let mut bench = candidate(&[B]);
    let events = bench.set(&PROMOTED).save("nodes.conf", 0, &[]);
    assert_eq!(events[1], Event::ElectionWon { epoch: Epoch(4), votes: 1, needed: 1 });
}

#[test]
fn ep_8_the_epoch_of_a_master_that_is_flagged_as_a_replica_is_on_the_line_of_its_replica() {
    let mut bench = Bench::member(D);
    // D and A follow each other. The server has stored epoch 7 for A and 2 for D, and prints each on the other's line.
    bench.set(&["A slave D 2 0-99", "D slave A 7"]).log("FAIL message received from <B> about <A>").run();
    let epoch = |node| bench.view().peer(node).expect("a known node").config_epoch;
    assert_eq!([epoch(A), epoch(D)], [Epoch(7), Epoch(2)]);
}

#[test]
fn replicate_ends_a_manual_failover_even_if_the_master_stays_mf_3() {
    let mut bench = Bench::member(D);
    bench.log("Manual failover user request accepted.").run();
    assert_eq!(
        bench.wait(1).command(&format!("CLUSTER REPLICATE {}", id(A))).run(),
        [Event::ManualFailoverEnded]
    );
}

#[test]
fn an_early_election_belongs_to_the_manual_failover_unless_the_master_has_failed_mf_9() {
    for (master, manual) in [("A master - 1 0-99", true), ("A master,fail - 1 0-99", false)] {
        let mut bench = Bench::member(D);
        bench.set(&[master]).log("Manual failover user request accepted.").run();
        let events = bench.wait(1).log("Starting a failover election for epoch 4.").run();
        assert!(events.contains(&Event::ElectionStarted { epoch: Epoch(4), manual }), "{events:?}");
    }
}

#[test]
fn a_takeover_is_no_election() {
    let mut bench = Bench::member(D);
    bench.log("Taking over the master (user request).").log("New configEpoch set to 4");
    let events = bench.set(&["A master - 1", PROMOTED[1]]).run();
    assert_eq!(events[0], Event::ManualFailoverRequested { kind: ManualFailoverKind::Takeover });
    assert_eq!(kinds(&events[1..3]), [EventKind::ConfigEpochChanged, EventKind::SlotsMoved]);
    assert!(matches!(
        events[3..],
        [Event::Promoted { cause: PromotionCause::Takeover, .. }, Event::ManualFailoverEnded]
    ));
}

#[test]
fn every_vote_on_the_bus_counts_even_without_a_log_line() {
    let mut bench = voter();
    let epoch = Epoch(4);
    let granted = Event::VoteGranted {
        candidate: D,
        master: A,
        epoch,
        forced: false,
        master_failed: false,
        answered: true,
    };
    assert_eq!(
        bench.log("Failover auth granted to <D> () for epoch 4").run(),
        std::slice::from_ref(&granted)
    );
    let vote = bench.message(B, 4, Body::AuthAck);
    assert_eq!(bench.send(D, &vote).run(), [Event::LinkUp { peer: D }, Event::VoteSent { epoch }]);
    assert_eq!(bench.send(D, &vote).run(), [granted, Event::VoteSent { epoch }]);
}

#[test]
fn a_logged_vote_counts_once_if_its_link_is_closed_in_the_same_run() {
    for is_sent in [true, false] {
        let mut bench = voter();
        let vote = bench.message(B, 4, Body::AuthAck);
        bench.log("Failover auth granted to <D> for epoch 4");
        if is_sent {
            bench.send(D, &vote);
        }
        let events = bench.output(Output::Close(link(D))).run();
        let answers = Vec::from_iter(events.iter().filter_map(|event| match event {
            Event::VoteGranted { answered, .. } => Some(*answered),
            _ => None,
        }));
        assert_eq!(answers, [is_sent]);
        assert!(!bench.is_blind_to(Observable::Event(EventKind::VoteDenied)));
    }
}

#[test]
fn a_vote_is_uncertain_if_a_later_packet_of_the_run_changes_a_role() {
    let is_guessed = |table: &[&str]| {
        let mut bench = Bench::member(B);
        let request = bench.message(D, 4, Body::AuthRequest);
        bench.read(D, &request).log("Failover auth granted to <D> for epoch 4");
        bench.read_heartbeat(D, &[]).set(table).run();
        bench.server.has_guessed(EventKind::VoteGranted)
    };
    assert_eq!([is_guessed(&[]), is_guessed(&PROMOTED)], [false, true]);
}

#[test]
fn a_vote_is_uncertain_if_an_earlier_packet_of_the_run_demotes_the_candidate() {
    let is_guessed = |has_heartbeat: bool| {
        let mut bench = Bench::member(B);
        bench.set(&["D master - 0"]).read_heartbeat(D, &[]).run();
        bench.wait(1).set(&["D slave A 1"]);
        if has_heartbeat {
            bench.read_heartbeat(D, &[]);
        }
        let request = bench.message(D, 4, Body::AuthRequest);
        bench.read(D, &request).log("Failover auth granted to <D> for epoch 4").run();
        bench.server.has_guessed(EventKind::VoteGranted)
    };
    assert_eq!([false, true].map(is_guessed), [false, true]);
}

#[test]
fn only_an_unsaved_vote_after_another_packet_is_the_known_exception_lp_10() {
    let is_excused = |saved_vote| {
        let mut bench = voter();
        bench.log("Failover auth granted to <D> for epoch 4").save("nodes.conf", saved_vote, &[]);
        let pong = bench.heartbeat(B, &[]);
        let vote = bench.message(B, 4, Body::AuthAck);
        bench.send(D, &pong).send(D, &vote).run().contains(&Event::VoteUnsaved { epoch: Epoch(4) })
    };
    assert_eq!([3, 4].map(is_excused), [true, false]);
}

#[test]
fn denials_have_the_logged_reason() {
    let request = Epoch(4);
    let slot = Slot::FIRST;
    for (text, why) in [
        (": reqEpoch (4) < curEpoch(5)", VoteDenied::OldEpoch { request, current: Epoch(5) }),
        (" (x): already voted for epoch 4", VoteDenied::AlreadyVoted { epoch: request }),
        (" (x) for epoch 4: its primary is up", VoteDenied::MasterUp),
        (" (x) for epoch 4: it is a primary node", VoteDenied::RequesterIsMaster),
        (" x: can't vote about this master before 70 milliseconds", VoteDenied::TooSoon { wait_ms: 70 }),
        (
            " (x): slot 0 epoch (6) > reqConfigEpoch (4)",
            VoteDenied::SlotEpoch { slot, owner: Epoch(6), request },
        ),
    ] {
        let events = voter().log(&format!("Failover auth denied to <D>{text}")).run();
        assert_eq!(events, [Event::VoteDenied { candidate: D, why }]);
    }
}

#[test]
fn a_promotion_that_blocks_halfway_is_reported_as_a_whole() {
    let mut bench = candidate(&[B, C]);
    bench.log("Failover election won: I'm the new master.").set(&["D master - 4"]);
    assert_eq!(bench.file(FileRequest::Unlink { path: "/data/temp-1.rdb".into() }, FileAnswer::Done), []);
    let events = bench.set(&PROMOTED).run();
    assert!(matches!(events.last(), Some(Event::Promoted { slots: 100, .. })), "{events:?}");
}
