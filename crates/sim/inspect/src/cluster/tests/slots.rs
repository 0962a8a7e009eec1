//! The events of slots that change their owner, and of role changes.

use rcsim_observe::reason::{BindCause, ReconfigureCause};

use super::*;

/// The owners, epochs, abandonment and cause of a move.
type MoveFields = (Option<NodeIx>, Option<NodeIx>, u64, u64, bool, BindCause);

fn moves(events: &[Event]) -> Vec<MoveFields> {
    let fields = events.iter().filter_map(|event| match *event {
        Event::SlotsMoved { from, to, from_epoch, to_epoch, abandoned, cause, .. } => {
            Some((from, to, from_epoch.0, to_epoch.0, abandoned, cause))
        }
        _ => None,
    });
    fields.collect()
}

#[test]
fn a_lower_own_epoch_is_traced_to_the_message_of_a_follower_ep_9() {
    let mut bench = Bench::member(B);
    let mut ping = bench.heartbeat(A, &[]);
    ping.header.master = Some(B);
    let events = bench.read(A, &ping).set(&["A slave B 1", "B master - 1 0-199"]).run();
    let cause = rcsim_observe::reason::EpochCause::LateMessage;
    assert!(events.contains(&Event::ConfigEpochChanged { epoch: Epoch(1), cause }), "{events:?}");
}

#[test]
fn a_higher_own_epoch_is_traced_to_the_message_of_a_follower_too_ep_9() {
    let mut bench = Bench::member(B);
    let mut ping = bench.heartbeat(A, &[]);
    (ping.header.master, ping.header.config_epoch) = (Some(B), Epoch(3));
    let events = bench.read(A, &ping).set(&["A slave B 3", "B master - 3 0-199"]).run();
    let cause = rcsim_observe::reason::EpochCause::LateMessage;
    assert!(events.contains(&Event::ConfigEpochChanged { epoch: Epoch(3), cause }), "{events:?}");
}

#[test]
fn a_replica_that_has_gained_slots_was_a_master_in_between_sl_10() {
    let mut bench = Bench::member(B);
    let mut claim = bench.heartbeat(D, &[]);
    claim.header.master = None;
    bench.read(D, &claim).read_heartbeat(D, &[]);
    let events = bench.set(&["A master - 1", "D slave A 4 0-99"]).run();
    let seen =
        |master, is_master: bool| Event::RoleSeen { node: D, master, is_master, was_master: !is_master };
    assert_eq!(events[..2], [seen(None, true), seen(Some(A), false)]);
}

#[test]
fn pk_7_a_master_sees_its_own_demotion_only_in_its_own_heartbeat() {
    for sender in [A, B] {
        let mut bench = Bench::member(A);
        let message = bench.set(&["A slave D 1 0-99"]).heartbeat(sender, &[]);
        let events = bench.read(B, &message).run();
        let seen = Event::RoleSeen { node: A, master: Some(D), is_master: false, was_master: true };
        assert_eq!(events.contains(&seen), sender == A);
    }
}

#[test]
fn a_master_that_loses_its_slots_follows_the_claimant() {
    let mut bench = Bench::member(A);
    let events = bench.set(&["A slave D 4", "D master - 4 0-99"]).read_heartbeat(D, &[]).run();
    assert_eq!(events[0], Event::RoleSeen { node: D, master: None, is_master: true, was_master: false });
    assert_eq!(moves(&events), [(Some(A), Some(D), 1, 4, false, BindCause::Claim)]);
    assert_eq!(
        events[2],
        Event::Reconfigured { master: D, was_master: true, cause: ReconfigureCause::SlotsTaken }
    );
}

#[test]
fn dv_10_a_replica_that_returns_to_its_master_within_one_run_is_reconfigured() {
    let follows = "Configuration change detected. Reconfiguring myself as a replica of node <B>";
    let moves_up = "I'm a sub-replica! Reconfiguring myself as a replica of <A> from <B>";
    let returned = Event::Reconfigured { master: A, was_master: false, cause: ReconfigureCause::SubReplica };
    for (lines, has_returned) in
        [(vec![follows, moves_up], true), (vec![follows], false), (vec![moves_up], false)]
    {
        let mut bench = Bench::member(D);
        for line in lines {
            bench.log(line);
        }
        let mut events = bench.set(&["A master - 1", "B master - 4 0-199"]).read_heartbeat(B, &[]).run();
        events.retain(|event| event.kind() == EventKind::Reconfigured);
        assert_eq!(events, Vec::from_iter(has_returned.then(|| returned.clone())));
    }
}

#[test]
fn a_move_to_an_older_claim_is_excused_only_if_the_owner_gave_up_the_slots_so_3() {
    for is_abandoned in [false, true] {
        let mut bench = Bench::member(C);
        let mut pong = bench.heartbeat(B, &[]);
        pong.header.slots = slot_range(100 + u16::from(is_abandoned), 199);
        bench.read(B, &pong).run();
        let events = bench.set(&["A master - 1 0-100", "B master - 2 101-199"]).read_heartbeat(A, &[]).run();
        assert_eq!(moves(&events), [(Some(B), Some(A), 2, 1, is_abandoned, BindCause::Claim)]);
    }
}

#[test]
fn a_demotion_and_a_claim_in_one_run_are_two_moves() {
    let mut bench = Bench::member(C);
    bench.set(&["A master - 1 0-199", "B slave A 1"]).read_heartbeat(B, &[]).read_heartbeat(A, &[]);
    let expected = [
        (Some(B), None, 2, 0, false, BindCause::OwnerDemoted),
        (None, Some(A), 0, 1, false, BindCause::Claim),
    ];
    assert_eq!(moves(&bench.run()), expected);
}

#[test]
fn a_claim_that_was_refused_before_a_demotion_moves_nothing() {
    let mut bench = Bench::member(C);
    bench.set(&["A master - 1 0-199", "B slave A 1"]).read_heartbeat(A, &[]);
    bench.read_heartbeat(B, &[]).read_heartbeat(A, &[]);
    let causes: Vec<_> = moves(&bench.run()).iter().map(|fields| fields.5).collect();
    assert_eq!(causes, [BindCause::OwnerDemoted, BindCause::Claim]);
}

#[test]
fn a_command_explains_only_its_own_slots() {
    let mut bench = Bench::member(C);
    bench.set(&["A master - 4 0-101", "B master - 2 102-199"]).command("CLUSTER SETSLOT 100 NODE a");
    let causes: Vec<_> = moves(&bench.read_heartbeat(A, &[]).run()).iter().map(|fields| fields.5).collect();
    assert_eq!(causes, [BindCause::Command, BindCause::Claim]);
}

#[test]
fn a_collision_that_is_logged_after_its_save_is_reported_once() {
    let mut bench = Bench::member(B);
    bench.set(&["C master - 2 200-16383"]).read_heartbeat(C, &[]).set(&["B master - 4 100-199"]);
    let mut events = bench.save("nodes.conf", 0, &[]);
    events.extend(bench.log("WARNING: configEpoch collision with node <C>. configEpoch set to 4").run());
    assert_eq!(events[0], Event::EpochCollision { other: C, epoch: Epoch(2) });
    assert_eq!(kinds(&events[1..]), [EventKind::ConfigEpochChanged, EventKind::ConfigSaved]);
}

#[test]
fn an_owner_keeps_its_epoch_when_its_line_shows_that_of_its_successor_dv_8() {
    // Redis takes the epoch in any packet of a node for that node's own, Valkey only that of a master (DV-7).
    for (version, expected) in [(Version::Valkey81, 1), (Version::Redis74, 4)] {
        let mut bench = Bench::member_of_version(B, version);
        bench.set(&["A slave D 4 0-99", "D master - 4"]).read_heartbeat(A, &[]).run();
        assert_eq!(bench.view().peer(A).map(|it| it.config_epoch), Some(Epoch(expected)));
        let events = bench.set(&["A slave D 4", "D master - 4 0-99"]).read_heartbeat(D, &[]).run();
        assert_eq!(moves(&events), [(Some(A), Some(D), expected, 4, false, BindCause::Claim)]);
        assert!(!bench.view().has_guessed(EventKind::SlotsMoved));
    }
}

#[test]
fn the_epoch_of_an_owner_that_was_a_replica_from_the_start_is_a_guess_ep_8() {
    let mut bench = Bench::of_version(B, Version::Valkey81);
    bench.set(&["A slave D 4 0-99", "D master - 4"]).run();
    bench.connect(D).set(&["A slave D 4", "D master - 4 0-99"]).read_heartbeat(D, &[]).run();
    assert!(bench.view().has_guessed(EventKind::SlotsMoved));
}

#[test]
fn a_move_that_only_a_replica_asked_for_is_not_taken_for_a_command_so_2() {
    for (is_commanded, cause) in [(false, BindCause::ReplicaClaim), (true, BindCause::Command)] {
        let mut bench = Bench::member_of_version(C, Version::Valkey81);
        if is_commanded {
            bench.command("CLUSTER SETSLOT 100 NODE a").run();
        }
        let mut ping = bench.heartbeat(D, &[]);
        ping.header.slots = slot_range(0, 100);
        let events =
            bench.read(D, &ping).set(&["A master - 1 0-100", "B master - 2 101-199"]).wait(5000).run();
        assert_eq!(moves(&events), [(Some(B), Some(A), 2, 1, false, cause)]);
    }
}

#[test]
fn a_delayed_setslot_has_moved_the_slot_only_if_it_ran_before_the_claim_was_read_dv_23() {
    const ASSIGNED: &str = "Assigning slot 99 to node <B> () in shard 1";
    for (is_first, cause) in [(true, BindCause::Command), (false, BindCause::Claim)] {
        let mut bench = Bench::member(A);
        bench.set(&["A master - 1 0-98", "B master - 2 99-199"]);
        match is_first {
            true => bench.log(ASSIGNED).read_heartbeat(B, &[]),
            false => bench.read_heartbeat(B, &[]).log(ASSIGNED),
        };
        assert_eq!(moves(&bench.run()), [(Some(A), Some(B), 1, 2, false, cause)]);
    }
}

#[test]
fn a_slot_is_given_up_by_an_older_claim_only_if_that_is_read_after_the_setslot_so_3() {
    const ASSIGNED: &str = "Assigning slot 99 to node <B> () in shard 1";
    for is_read_later in [false, true] {
        let mut bench = Bench::member(C);
        let older = bench.heartbeat(B, &[]);
        bench.set(&["A master - 1 0-98", "B master - 2 99-199"]);
        match is_read_later {
            true => bench.log(ASSIGNED).read(B, &older).run(),
            false => bench.read(B, &older).log(ASSIGNED).run(),
        };
        let events = bench.set(&["A master - 1 0-99", "B master - 2 100-199"]).read_heartbeat(A, &[]).run();
        assert_eq!(moves(&events), [(Some(B), Some(A), 2, 1, is_read_later, BindCause::Claim)]);
    }
}
