//! Each detector explains its own case, and not what another bug would do after the same event.

use crate::testing::*;

type Story = fn(&mut CheckBench);

const SCHEDULED: Event = Event::ElectionScheduled { delay_ms: 500, rank: 0, offset: Offset(1) };
const FAULT: Event = Event::FaultStarted { fault: 0 };
const REQUESTED: Event = Event::ManualFailoverRequested { kind: ManualFailoverKind::Default };
const TOO_OLD: Event =
    Event::CannotFailover { why: CannotFailover::DataAge { age_ms: 1 << 40, limit_ms: 60_000 } };

fn asks(epoch: u64) -> Event {
    Event::ElectionStarted { epoch: Epoch(epoch), manual: false }
}

fn win(bench: &mut CheckBench, winner: u32, voters: &[u32]) {
    for voter in voters {
        bench.event(*voter, grant(winner, 0, 7));
        bench.event(winner, Event::VoteReceived { from: node(*voter), votes: 1, epoch: Epoch(7) });
    }
    bench.event(winner, Event::ElectionWon { epoch: Epoch(7), votes: 2, needed: 2 });
}

fn unassign(bench: &mut CheckBench, place: u32, master: u32) -> SlotSet {
    bench.world.places[place as usize].node.unassign(node(master))
}

fn release(bench: &mut CheckBench, place: u32, master: u32, cause: BindCause) {
    let slots = unassign(bench, place, master);
    bench.event(place, slots_moved(rcsim_observe::MovedSlots(slots), (master, 1), (NOBODY, 1), cause, false));
}

#[test]
fn an_uncounted_master_explains_one_master_less() {
    fn tear(bench: &mut CheckBench) {
        bench.event(4, Event::PoweredOff);
        unassign(bench, 4, 3);
        bench.restart(4);
    }
    let causes: [(&str, Story); 9] = [
        ("SL-03", |bench| release(bench, 4, 3, BindCause::OwnerDemoted)),
        ("EL-15", |bench| release(bench, 4, 3, BindCause::OwnerForgotten)),
        ("changed-electorate", |bench| release(bench, 4, 3, BindCause::Command)),
        ("changed-electorate", |bench| {
            unassign(bench, 4, 3);
            bench.event(4, Event::NodeAdded { node: node(3), how: Arrival::Gossip });
        }),
        ("?", |bench| {
            unassign(bench, 4, 3);
            bench.event(4, Event::NodeAdded { node: node(2), how: Arrival::Gossip });
        }),
        ("SL-10", |bench| {
            bench.world.places[4].node.follow(node(3), node(2));
            bench.event(4, role_seen(3, Some(2)));
        }),
        ("X-6", tear),
        ("X-27", |bench| {
            bench.advance(SECOND);
            bench.world.places[4].disk_lied_until_ns = SECOND;
            bench.event(4, SAVED);
            tear(bench);
        }),
        ("X-58", |bench| {
            bench.tear(4, "X-58");
            unassign(bench, 4, 3);
            bench.restart(4);
        }),
    ];
    for (name, cause) in causes {
        for (voters, expected) in [(&[1, 2][..], name), (&[1], "?")] {
            let version = if matches!(name, "SL-10" | "X-58") { Version::Valkey91 } else { Version::Redis70 };
            let mut bench = CheckBench::of_version(4, 1, version);
            cause(&mut bench);
            bench.event(4, SAVED);
            win(&mut bench, 4, voters);
            assert_eq!(bench.outcome("S4"), expected, "{name}");
        }
    }
}

#[test]
fn two_winners_need_a_flaw_for_each_vote_that_either_lacks() {
    type Flaw = fn(&mut CheckBench, u32);
    let flaws: [(&str, Flaw); 6] = [
        ("X-13", |bench, winner| {
            bench.event(winner, SCHEDULED);
            bench.event(winner, Event::VoteReceived { from: node(3), votes: 1, epoch: Epoch(6) });
        }),
        ("SL-03", |bench, winner| release(bench, winner, 3, BindCause::OwnerDemoted)),
        ("EL-15", |bench, winner| release(bench, winner, 3, BindCause::OwnerForgotten)),
        ("SL-10", |bench, winner| {
            bench.world.places[winner as usize].node.follow(node(3), node(2));
            bench.event(winner, role_seen(3, Some(2)));
        }),
        ("X-27", |bench, winner| {
            bench.tear(winner, "X-27");
            unassign(bench, winner, 3);
            bench.restart(winner);
        }),
        ("X-58", |bench, winner| {
            bench.tear(winner, "X-58");
            unassign(bench, winner, 3);
            bench.restart(winner);
        }),
    ];
    for (name, flaw) in flaws {
        for (flawed, voters, expected) in
            [(&[4, 5][..], &[2, 3][..], name), (&[4, 5], &[2], "?"), (&[4], &[2, 3], "?")]
        {
            let version = if matches!(name, "SL-10" | "X-58") { Version::Valkey91 } else { Version::Redis70 };
            let mut bench = CheckBench::of_version(4, 2, version);
            for winner in flawed {
                flaw(&mut bench, *winner);
                bench.event(*winner, SAVED);
            }
            win(&mut bench, 4, &[0, 1]);
            win(&mut bench, 5, voters);
            assert_eq!(bench.outcome("S3"), expected, "{name} at {flawed:?}");
        }
    }
}

#[test]
fn old_votes_explain_only_themselves() {
    let late = || Event::VoteReceived { from: node(1), votes: 1, epoch: Epoch(6) };
    for (events, voters, expected) in [
        ([SCHEDULED, late()], &[2][..], "X-13"),
        ([SCHEDULED, late()], &[], "?"),
        ([late(), SCHEDULED], &[2], "?"),
    ] {
        let mut bench = CheckBench::new(3, 1);
        events.into_iter().for_each(|event| bench.event(3, event));
        win(&mut bench, 3, voters);
        assert_eq!(bench.outcome("S4"), expected);
    }
    for (between, expected) in [(SAVED, "X-1"), (asks(7), "?")] {
        let mut bench = CheckBench::new(3, 1);
        win(&mut bench, 3, &[1, 2]);
        bench.event(3, between);
        win(&mut bench, 3, &[]);
        assert_eq!(bench.outcome("S4"), expected);
    }
}

#[test]
fn a_shard_that_votes_twice_explains_two_majorities() {
    for (cause, name) in [(PromotionCause::Election, "X-15"), (PromotionCause::Takeover, "DW-07")] {
        for (voters, expected) in [(&[2, 4][..], name), (&[4], "?"), (&[2, 1], "?")] {
            let mut bench = CheckBench::new(3, 3);
            win(&mut bench, 3, &[0, 1]);
            bench.promote(cause, 4, if voters.contains(&1) { 2 } else { 1 }, 3);
            win(&mut bench, 5, voters);
            assert_eq!(bench.outcome("S3"), expected, "{voters:?}");
        }
    }
    for (voted_again, expected) in [(1, "X-6"), (0, "?")] {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[1].node.last_vote_epoch = Epoch(7);
        win(&mut bench, 3, &[0, 1]);
        bench.event(1, Event::PoweredOff);
        bench.world.places[1].node.last_vote_epoch = Epoch::ZERO;
        bench.restart(1);
        win(&mut bench, 5, &[voted_again, 2]);
        assert_eq!(bench.outcome("S3"), expected);
    }
    for (last, expected) in [(Event::StateOk, "X-20"), (SAVED, "?")] {
        let mut bench = CheckBench::new(3, 3);
        win(&mut bench, 3, &[0, 1]);
        [Event::VoteUnsaved { epoch: Epoch(7) }, last, Event::Crashed]
            .into_iter()
            .for_each(|it| bench.event(1, it));
        bench.restart(1);
        win(&mut bench, 5, &[1, 2]);
        assert_eq!(bench.outcome("S3"), expected);
    }
}

#[test]
fn a_move_explains_a_vote_only_for_its_own_slots() {
    let all = || moved_slots(0..5462);
    let one = || moved_slots([0]);
    for (cause, slots, waited_s, expected) in [
        (BindCause::Update, all(), 0, "SL-01"),
        (BindCause::Update, one(), 0, "SL-01 ?"),
        (BindCause::Claim, all(), 0, "?"),
        (BindCause::Command, all(), 0, "unconfirmed-assignment"),
        (BindCause::Command, one(), 0, "unconfirmed-assignment ?"),
        (BindCause::Command, all(), 9, "?"),
    ] {
        let mut bench = CheckBench::new(3, 1);
        let voter = &mut bench.world.places[1].node;
        voter.flag(node(0), NodeFlags::FAIL);
        voter.set_epoch(node(0), Epoch(6));
        (voter.current_epoch, voter.data_received_ms) = (Epoch(7), Some(0));
        bench.event(1, slots_moved(slots, (2, 1), (0, 1), cause, false));
        bench.advance(waited_s * SECOND);
        bench.event(3, asks(7));
        bench.event(1, grant(3, 0, 7));
        assert_eq!(bench.outcome("S6"), expected, "{cause:?}");
    }
}

#[test]
fn dv_69_a_flag_outlives_a_command_only_before_the_fix() {
    for (version, expected) in [(Version::Redis70, "SL-01"), (Version::Redis74, "?")] {
        let mut bench = CheckBench::of_version(3, 1, version);
        let voter = &mut bench.world.places[1].node;
        voter.flag(node(0), NodeFlags::FAIL);
        voter.set_epoch(node(0), Epoch(6));
        (voter.current_epoch, voter.data_received_ms) = (Epoch(7), Some(0));
        bench.event(1, slots_moved(moved_slots(0..5462), (2, 1), (0, 1), BindCause::Command, true));
        bench.advance(9 * SECOND);
        bench.event(3, asks(7));
        bench.event(1, grant(3, 0, 7));
        assert_eq!(bench.outcome("S6"), expected);
    }
}

#[test]
fn a_split_is_explained_only_while_the_old_master_cannot_know() {
    use PromotionCause::{Election, Takeover};
    // The successor of node 0, the promotion of node 4, the epoch, and the nodes that are cut off.
    for (cause, second, epoch, cut, expected) in [
        (Takeover, None, 9, &[3][..], "epoch-without-vote"),
        (Takeover, None, 9, &[0], "?"),
        (Election, None, 9, &[3], "successor-out-of-reach"),
        (Election, None, 9, &[], "?"),
        (Takeover, None, 1, &[3], "EP-01"),
        (Takeover, None, 1, &[], "?"),
        (Election, None, 1, &[3], "?"),
        (Election, Some(Election), 9, &[3, 4], "X-32"),
        (Election, Some(Election), 9, &[0], "?"),
        (Election, Some(Takeover), 9, &[3, 4], "DW-07"),
        (Election, Some(Takeover), 9, &[0], "?"),
    ] {
        let mut bench = CheckBench::new(3, 3);
        bench.world.everywhere(|view| view.data_received_ms = Some(60_000));
        cut.iter().for_each(|place| bench.world.cut_off(*place));
        bench.world_event(FAULT);
        if let Some(second) = second {
            bench.world.places[4].node.state_ok = false;
            bench.promote(second, 4, 1, 8);
        }
        bench.promote(cause, 3, 0, epoch);
        bench.advance(60 * SECOND);
        assert_eq!(bench.outcome("S9"), expected, "{cause:?} {second:?} {epoch} {cut:?}");
    }
}

#[test]
fn clocks_explain_an_isolated_master_for_their_own_size() {
    for (place, by_ms, late_ms, expected) in [
        (1, 300, 200, "FD-05"),
        (1, 300, 400, "?"),
        (0, 300, 200, "?"),
        (0, -300, 200, "FD-07"),
        (0, -1, 200, "?"),
    ] {
        let mut bench = CheckBench::new(3, 1);
        bench.world.cut_off(0);
        bench.world_event(FAULT);
        bench.promote(PromotionCause::Election, 3, 0, 9);
        bench.jump(place, by_ms);
        bench.advance((7700 + late_ms) * MS);
        bench.crash(0);
        bench.advance(SECOND);
        assert_eq!(bench.outcome("S9"), expected, "{place} {by_ms} {late_ms}");
    }
}

#[test]
fn a_conflict_that_begins_after_the_limit_is_late_by_that_much() {
    for (by_ms, expected) in [(3000, "FD-05"), (300, "?")] {
        let mut bench = CheckBench::new(3, 1);
        bench.world.cut_off(0);
        bench.world_event(FAULT);
        bench.jump(1, by_ms);
        bench.advance(9 * SECOND);
        bench.promote(PromotionCause::Election, 3, 0, 9);
        bench.advance(MS);
        bench.crash(0);
        bench.advance(9 * SECOND);
        assert_eq!(bench.outcome("S9"), expected);
    }
}

#[test]
fn a_fallen_epoch_explains_a_collision_that_the_rival_cannot_see() {
    for (has_fallen, remembered, expected) in [(true, 9, "EP-09"), (true, 1, "?"), (false, 9, "?")] {
        let mut bench = CheckBench::of_version(3, 0, Version::Redis8);
        let epoch = Epoch(if has_fallen { 9 } else { 1 });
        bench.event(1, Event::ConfigEpochChanged { epoch, cause: EpochCause::Collision });
        bench.world.places[1].node.set_config_epoch(Epoch(1));
        bench.world.places[0].node.set_epoch(node(1), Epoch(remembered));
        bench.advance(60 * SECOND);
        assert_eq!(bench.outcome("L9"), expected);
    }
}

#[test]
fn ep_6_a_reset_replica_explains_a_collision_that_the_smaller_id_cannot_see() {
    use PromotionCause::{LeftMaster, Reset, Takeover};
    // Nodes 0 and 1 share an epoch, and node 0 has the smaller ID. One was promoted, and the other lists an epoch for it.
    for (version, has_restarted, shared, place, cause, epoch, listed, expected) in [
        (Version::Redis70, false, 1, 1, Reset, 1, 9, "X-66"),
        (Version::Redis70, false, 1, 1, Reset, 1, 1, "?"),
        (Version::Redis70, false, 1, 0, Reset, 1, 9, "?"),
        (Version::Redis70, false, 1, 1, Reset, 9, 9, "?"),
        (Version::Redis70, false, 1, 1, Takeover, 1, 9, "?"),
        (Version::Valkey91, false, 0, 1, Reset, 0, 9, "?"),
        (Version::Valkey91, true, 1, 1, Reset, 1, 9, "?"),
        (Version::Valkey91, true, 0, 1, Reset, 0, 9, "X-66"),
        (Version::Valkey91, true, 0, 1, LeftMaster, 0, 9, "X-66"),
    ] {
        let mut bench = CheckBench::of_version(3, 0, version);
        if has_restarted {
            bench.crash(place);
            bench.restart(place);
        }
        for sharer in &mut bench.world.places[..2] {
            sharer.node.set_config_epoch(Epoch(shared));
        }
        bench.world.places[1 - place as usize].node.set_epoch(node(place), Epoch(listed));
        bench.event(place, promoted(cause, 2, epoch));
        bench.advance(120 * SECOND);
        assert_eq!(bench.outcome("L9"), expected, "{version} {shared} {place} {cause:?} {epoch} {listed}");
    }
}

#[test]
fn a_master_beyond_its_announced_offset_needs_a_cause_in_that_pause() {
    let paused = || Event::ManualFailoverPaused { replica: node(3) };
    let gave_up = || Event::ManualFailoverTimedOut;
    let dropped = || Event::KeysDropped { keys: 1 };
    let took_over = || promoted(PromotionCause::Takeover, 4, 8);
    let jumped = |by_ms| Event::ClockJumped { by_ms };
    // The master's events with its offsets. It announces 50, and reaches 60.
    for (version, events, expected) in [
        (Version::Redis70, [(paused(), 50), (gave_up(), 50)], "X-14"),
        (Version::Redis70, [(gave_up(), 50), (paused(), 50)], "?"),
        (Version::Redis70, [(took_over(), 50), (paused(), 55)], "X-33"),
        (Version::Redis70, [(took_over(), 49), (paused(), 50)], "?"),
        (Version::Valkey91, [(took_over(), 50), (paused(), 55)], "?"),
        (Version::Valkey91, [(paused(), 50), (dropped(), 60)], "own-commands"),
        (Version::Valkey91, [(paused(), 50), (dropped(), 55)], "?"),
        (Version::Redis70, [(paused(), 50), (dropped(), 60)], "?"),
        (Version::Redis70, [(jumped(-20_000), 50), (paused(), 50)], "FD-07"),
        (Version::Redis70, [(jumped(-1), 50), (paused(), 50)], "?"),
        (Version::Redis70, [(paused(), 50), (jumped(10_000), 50)], "FD-07"),
        (Version::Redis70, [(paused(), 50), (jumped(9000), 50)], "?"),
    ] {
        let mut bench = CheckBench::of_version(3, 3, version);
        bench.event(3, REQUESTED);
        for (event, offset) in events.clone() {
            bench.advance(MS);
            bench.world.places[0].node.offset = Offset(offset);
            bench.event(0, event);
        }
        bench.event(3, Event::ManualFailoverOffset { offset: Offset(50) });
        bench.world.places[0].node.offset = Offset(60);
        bench.event(3, promoted(PromotionCause::ManualFailover, 0, 9));
        assert_eq!(bench.outcome("S20"), expected, "{events:?}");
    }
}

#[test]
fn a_running_import_explains_one_select_during_the_pause_and_no_write() {
    use SlotMigrationStage::{Started, Succeeded};
    for (stage, reached, expected) in
        [(Started, 73, "imported-select"), (Started, 100, "?"), (Succeeded, 73, "?")]
    {
        let mut bench = CheckBench::of_version(3, 3, Version::Valkey90);
        let mark = SlotMark::Importing;
        let slots = crate::testing::moved_slots([6000]);
        bench.world.places[0].node.offset = Offset(50);
        bench.event(0, Event::SlotMigration { mark, other: node(1), slots, count: 1, first: 6000, stage });
        bench.event(3, REQUESTED);
        bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
        bench.event(3, Event::ManualFailoverOffset { offset: Offset(50) });
        bench.world.places[0].node.offset = Offset(reached);
        bench.event(3, promoted(PromotionCause::ManualFailover, 0, 9));
        assert_eq!(bench.outcome("S20"), expected, "{stage:?} {reached}");
    }
}

#[test]
fn neither_offset_zero_nor_a_timeout_explains_a_replica_that_did_not_catch_up() {
    for (announced, expected) in [(Offset::ZERO, "X-26"), (Offset(50), "?")] {
        let mut bench = CheckBench::new(3, 3);
        let master = &mut bench.world.places[0].node;
        (master.offset, master.keys) = (announced, [(Slot::new(0).expect("a slot"), 1)].into());
        bench.world.places[3].node.replication_up = false;
        bench.event(3, REQUESTED);
        bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
        bench.event(3, Event::ManualFailoverOffset { offset: announced });
        bench.advance(MS);
        bench.event(0, Event::ManualFailoverTimedOut);
        bench.event(3, Event::ElectionStarted { epoch: Epoch(9), manual: true });
        assert_eq!(bench.outcome("S20"), expected);
    }
}

#[test]
fn a_second_request_explains_a_pause_until_its_own_timeout() {
    for (lasts_s, expected) in [(5, "MF-05"), (6, "?")] {
        let mut bench = CheckBench::new(3, 6);
        bench.world_event(FAULT);
        for (replica, seconds) in [(3, 3), (6, lasts_s)] {
            bench.event(0, Event::ManualFailoverPaused { replica: node(replica) });
            bench.advance(seconds * SECOND);
        }
        bench.event(0, Event::ManualFailoverTimedOut);
        bench.advance(SECOND);
        assert_eq!(bench.outcome("L7"), expected);
    }
}

#[test]
fn a_jump_back_prolongs_a_pause_by_its_own_size() {
    for (lasts_s, expected) in [(8, "FD-07"), (9, "?")] {
        let mut bench = CheckBench::new(3, 3);
        bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
        bench.jump(0, -3000);
        bench.advance(lasts_s * SECOND);
        bench.event(0, Event::ManualFailoverTimedOut);
        bench.advance(SECOND);
        assert_eq!(bench.outcome("L7"), expected);
    }
}

/// The outcome after node 0 has crashed.
fn vacancy(mut bench: CheckBench, story: impl Fn(&mut CheckBench)) -> String {
    bench.crash(0);
    story(&mut bench);
    bench.advance(900 * SECOND);
    bench.outcome("L4")
}

fn deny(bench: &mut CheckBench, candidate: u32, why: VoteDenied) {
    bench.event(2, Event::VoteDenied { candidate: node(candidate), why });
}

#[test]
fn an_obstacle_of_one_candidate_does_not_explain_its_sibling() {
    let obstacles: [(&str, Story); 4] = [
        ("EL-11", |bench| {
            bench.crash(3);
            bench.restart(3);
            bench.event(3, TOO_OLD);
        }),
        ("SL-03", |bench| release(bench, 3, 0, BindCause::OwnerDemoted)),
        ("EL-05", |bench| {
            bench
                .world
                .views_of(|view, place| view.set_epoch(node(0), Epoch(if place == 3 { 1 } else { 8 })));
            let slot = Slot::new(0).expect("a slot");
            deny(bench, 3, VoteDenied::SlotEpoch { slot, owner: Epoch(8), request: Epoch(1) });
        }),
        ("X-1", |bench| {
            bench.event(3, repointed(0, ReconfigureCause::SlotsTaken));
            win(bench, 3, &[]);
            bench.event(3, TOO_OLD);
        }),
    ];
    for (name, story) in obstacles {
        assert_eq!([3, 6].map(|replicas| vacancy(CheckBench::new(3, replicas), story)), [name, "?"]);
    }
}

#[test]
fn a_ban_explains_a_candidate_whose_data_grow_too_old_but_not_its_sibling() {
    let story = |bench: &mut CheckBench| {
        let why = rcsim_observe::reason::Departure::Forget;
        bench.event(2, Event::NodeRemoved { node: node(3), why });
        bench.event(3, TOO_OLD);
    };
    assert!(vacancy(CheckBench::new(3, 3), story).contains("HS-04"));
    assert!(!vacancy(CheckBench::new(3, 6), story).contains("HS-04"), "its sibling has no obstacle");
}

#[test]
fn a_late_replica_is_exempt_only_if_it_could_never_have_learned_the_slots() {
    fn join(bench: &mut CheckBench) {
        bench.event(3, Event::NodeAdded { node: node(0), how: Arrival::Gossip });
        bench.advance(MS);
    }
    let late: Story = |bench| {
        unassign(bench, 3, 0);
        join(bench);
    };
    let dropped_them: Story = |bench| {
        join(bench);
        release(bench, 3, 0, BindCause::Claim);
    };
    let stories = [late, join, dropped_them];
    assert_eq!(stories.map(|it| vacancy(CheckBench::new(3, 3), it)), ["late-replica", "?", "?"]);
    assert_eq!(vacancy(CheckBench::new(3, 6), late), "?", "its sibling knows the slots");
    let mut early = CheckBench::new(3, 3);
    late(&mut early);
    assert_eq!(vacancy(early, |_| ()), "?", "it knew its master before the failure");
}

#[test]
fn a_new_id_explains_only_a_master_that_is_not_flagged() {
    for (flag, expected) in [(NodeFlags::PFAIL, "NC-02"), (NodeFlags::FAIL, "?")] {
        let story = |bench: &mut CheckBench| {
            bench.rename(0, 20);
            bench.world.places[0].node.release_slots();
            bench.event(0, Event::Started { node: node(20), fresh: true });
            bench.world.everywhere(|view| view.flag(node(0), flag));
        };
        assert_eq!(vacancy(CheckBench::new(3, 3), story), expected);
    }
}

#[test]
fn dv_34_a_new_id_explains_nothing_once_nodes_with_the_fix_have_seen_it() {
    for (version, witnesses, expected) in
        [(Version::Redis70, 5, "NC-02"), (Version::Valkey91, 0, "NC-02"), (Version::Valkey91, 5, "?")]
    {
        let story = |bench: &mut CheckBench| {
            bench.rename(0, 20);
            bench.world.places[0].node.release_slots();
            bench.event(0, Event::Started { node: node(20), fresh: true });
            (1..=witnesses)
                .for_each(|it| bench.event(it, Event::IdMismatch { expected: node(0), got: node(20) }));
        };
        assert_eq!(vacancy(CheckBench::of_version(3, 3, version), story), expected);
    }
}

#[test]
fn a_rival_explains_only_the_elections_that_it_took_votes_from() {
    for (version, rivals_master, name) in
        [(Version::Redis70, 1, "EL-06"), (Version::Redis70, 0, "EL-07"), (Version::Valkey91, 0, "X-21")]
    {
        for (asks_again, expected) in [(false, name), (true, "?")] {
            let story = |bench: &mut CheckBench| {
                bench.event(3, asks(7));
                bench.event(2, grant(4, rivals_master, 7));
                deny(bench, 3, VoteDenied::AlreadyVoted { epoch: Epoch(7) });
                asks_again.then(|| bench.event(3, asks(8)));
            };
            assert_eq!(vacancy(CheckBench::of_version(3, 3, version), story), expected);
        }
    }
}

#[test]
fn old_data_does_not_explain_a_candidate_that_had_its_chance() {
    for noise_at_s in [50, 70] {
        let story = |bench: &mut CheckBench| {
            for second in 0..=70 {
                (second == noise_at_s).then(|| bench.jump(4, 1));
                (second == 64).then(|| bench.event(3, TOO_OLD));
                bench.advance(SECOND);
            }
        };
        assert_eq!(vacancy(CheckBench::new(3, 3), story), "?", "{noise_at_s}");
    }
}

#[test]
fn a_clock_jump_explains_a_missing_failover_for_its_own_size() {
    for (place, by_ms, is_too_old, expected) in
        [(3, 60_000, true, "FD-07"), (3, 1, true, "?"), (1, -3_600_000, false, "FD-07"), (1, -1, false, "?")]
    {
        let story = |bench: &mut CheckBench| {
            bench.jump(place, by_ms);
            is_too_old.then(|| bench.event(3, TOO_OLD));
        };
        assert_eq!(vacancy(CheckBench::new(3, 3), story).split(' ').next_back(), Some(expected), "{by_ms}");
    }
}

#[test]
fn a_jump_that_held_up_the_fail_explains_data_that_is_too_old_by_then() {
    for (refuses_after_s, expected) in [(Some(200), "FD-07"), (Some(240), "?"), (None, "?")] {
        let story = |bench: &mut CheckBench| {
            bench.jump(1, -200_000);
            if let Some(seconds) = refuses_after_s {
                bench.advance(seconds * SECOND);
                bench.event(3, TOO_OLD);
            }
        };
        assert_eq!(vacancy(CheckBench::new(3, 3), story), expected, "{refuses_after_s:?}");
    }
}
