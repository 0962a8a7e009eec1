//! Each cause explains the vote, epoch or file that it reached, and no other.

use rcsim_protocol::Version;

use super::*;
use crate::testing::*;

const UNREADABLE: Event = Event::Exited { why: ExitCause::ConfigCorrupt };

/// The first master votes; `before_sending` comes between the grant and the packet.
fn vote(bench: &mut CheckBench, epoch: u64, before_sending: Event) {
    bench.advance(SECOND);
    let view = &mut bench.world.places[0].node;
    (view.current_epoch, view.last_vote_epoch) = (Epoch(9), Epoch(epoch));
    bench.turn(
        Some(Place(0)),
        vec![grant(3, 1, epoch), before_sending, Event::VoteSent { epoch: Epoch(epoch) }],
    );
}

fn come_back(bench: &mut CheckBench, end: Event, change: impl FnOnce(&mut FakeNode)) {
    bench.event(0, end);
    bench.advance(SECOND);
    change(&mut bench.world.places[0].node);
    bench.restart(0);
}

#[test]
fn lp_10_an_unsaved_vote_explains_only_its_own_loss() {
    for (is_synced, found, restart, second) in [
        (false, 6, &[Some("X-20")][..], Some("X-20")),
        (false, 5, &[None, Some("X-20")], Some("X-20")),
        (true, 6, &[None], None),
    ] {
        let mut bench = CheckBench::new(3, 1);
        vote(&mut bench, 6, SYNCED);
        vote(&mut bench, 7, Event::VoteUnsaved { epoch: Epoch(7) });
        assert_eq!(bench.known("S2"), [None, Some("X-20")]);
        is_synced.then(|| bench.event(0, SYNCED));
        come_back(&mut bench, Event::Crashed, |view| view.last_vote_epoch = Epoch(found));
        assert_eq!([bench.known("S5"), bench.known("S15")], [restart; 2]);
        vote(&mut bench, 7, SYNCED);
        vote(&mut bench, 7, SYNCED);
        assert_eq!((bench.known("S1")[0], bench.known("S1").pop()), (second, Some(None)));
    }
}

#[test]
fn lp_4_a_lie_explains_only_a_vote_whose_fsync_it_hit() {
    for (lasts, save, expected) in
        [(true, SYNCED, Some("X-27")), (false, SYNCED, None), (true, Event::StateOk, None)]
    {
        let mut bench = CheckBench::new(3, 1);
        bench.world.places[0].disk_troubles.push(DiskTrouble::Lies);
        bench.world_event(Event::FaultStarted { fault: 0 });
        bench.event(0, SYNCED);
        bench.world.places[0].disk_troubles.retain(|_| lasts);
        bench.world_event(Event::FaultEnded { fault: 1 });
        vote(&mut bench, 7, save);
        assert_eq!(bench.known("S2"), [expected]);
    }
}

#[test]
fn nc_9_a_power_loss_explains_only_a_vote_that_the_file_lacked() {
    for (version, lied_until_s, is_unsynced, found, expected) in [
        (Version::Redis70, 0, true, 6, Some("X-6")),
        (Version::Redis70, 0, true, 7, None),
        (Version::Redis70, 0, false, 6, None),
        (Version::Redis74, 0, true, 6, None),
        (Version::Redis74, 3, true, 6, Some("X-27")),
        (Version::Redis74, 1, true, 6, None),
    ] {
        let mut bench = CheckBench::of_version(3, 1, version);
        bench.advance(2 * SECOND);
        vote(&mut bench, 7, SYNCED);
        let host = &mut bench.world.places[0];
        (host.disk_lied_until_ns, host.config_unsynced) = (lied_until_s * SECOND, is_unsynced);
        come_back(&mut bench, Event::PoweredOff, |view| view.last_vote_epoch = Epoch(found));
        come_back(&mut bench, Event::Crashed, |_| ());
        let restart = Vec::from_iter((found < 7).then_some(expected));
        assert_eq!([bench.known("S5"), bench.known("S15")], [&restart[..]; 2]);
        vote(&mut bench, 7, SYNCED);
        assert_eq!(bench.known("S1"), [expected]);
        come_back(&mut bench, Event::Crashed, |view| view.last_vote_epoch = Epoch(1));
        assert_eq!(bench.known("S15").pop(), Some(None), "the tear explains no later start");
    }
}

#[test]
fn nc_7_a_power_loss_explains_an_unreadable_file_until_it_is_read_but_no_empty_one() {
    for (was_read, expected) in [(false, Some("NC-12")), (true, None)] {
        let mut bench = CheckBench::new(3, 1);
        bench.event(0, Event::PoweredOff);
        was_read.then(|| bench.restart(0));
        bench.advance(SECOND);
        bench.event(0, UNREADABLE);
        assert_eq!(bench.known("S15"), [expected]);
    }
    for (fresh, expected) in [(false, Some("X-6")), (true, None)] {
        let mut bench = CheckBench::new(3, 1);
        bench.event(0, Event::PoweredOff);
        bench.rename(0, 77);
        bench.event(0, Event::Started { node: node(77), fresh });
        assert_eq!(bench.known("S15"), [expected]);
    }
}

#[test]
fn nc_9_a_power_loss_explains_nothing_that_the_disk_has_kept() {
    let damages = CheckBench::TEARS.into_iter().filter(|it| it.0 != "X-38");
    for ((name, version), kept) in damages.flat_map(|it| [(it, 6), (it, 7)]) {
        let mut bench = CheckBench::of_version(3, 1, version);
        vote(&mut bench, 7, SYNCED);
        bench.world.places[0].durable_vote = Some(Epoch(kept));
        bench.tear(0, name);
        bench.event(0, UNREADABLE);
        assert_eq!(bench.known("S15"), [None], "the file can be parsed");
        bench.world.places[0].node.last_vote_epoch = Epoch(6);
        bench.restart(0);
        vote(&mut bench, 7, SYNCED);
        assert_eq!([bench.known("S5"), bench.known("S1")], [[(kept < 7).then_some(name)]; 2]);
    }
}

#[test]
fn nc_7_a_lie_explains_an_unreadable_or_empty_file_until_it_is_read() {
    for next in [UNREADABLE, Event::Started { node: node(77), fresh: true }] {
        for (was_read, expected) in [(false, Some("X-27")), (true, None)] {
            let mut bench = CheckBench::of_version(3, 1, Version::Redis74);
            bench.tear(0, "X-27");
            if was_read {
                bench.restart(0);
                bench.crash(0);
            }
            bench.advance(SECOND);
            (next != UNREADABLE).then(|| bench.rename(0, 77));
            bench.event(0, next.clone());
            assert_eq!(bench.known("S15"), [expected], "{next:?}");
        }
    }
}

#[test]
fn nc_4_a_tear_reaches_only_slots_that_are_in_no_state_since_the_fsync() {
    let slot = Slot::FIRST;
    for (is_synced, has_lost) in [(true, true), (false, false)] {
        let mut world = FakeWorld::new(3, 1);
        let mut facts = crate::facts::Facts::default();
        let events = [moved(0, 1, 9, false), Event::ConfigSaved { fsync: is_synced }, Event::PoweredOff];
        for event in events.into_iter().chain([Event::Started { node: node(2), fresh: false }]) {
            world.now_ns += SECOND;
            facts.observe(&Record { at_ns: world.now_ns, place: Some(Place(2)), event }, &world);
        }
        // The file gives the slot to its first owner.
        let scene = Scene { facts: &facts, world: &world, now_ns: world.now_ns, turn: Default::default() };
        assert_eq!(tears::misassigned(scene, Place(2), slot, node(0)).is_some(), has_lost);
        assert_eq!(tears::rolled_back(scene, Place(2), slot).is_some(), !has_lost);
        assert!(tears::misassigned(scene, Place(2), Slot::LAST, node(2)).is_none());
    }
}

#[test]
fn dv_83_an_unreadable_file_is_explained_if_valkey_saved_it_while_redis_8_ran() {
    let restart = |bench: &mut CheckBench, place: u32, version: Version| {
        bench.advance(SECOND);
        bench.world.places[place as usize].node.version = version;
        bench.restart(place);
    };
    for (own, others, expected) in [
        (Version::Valkey91, [Version::Redis8, Version::Redis8], Some("X-24")),
        (Version::Valkey91, [Version::Redis8, Version::Redis74], None),
        (Version::Redis74, [Version::Redis8, Version::Redis8], None),
    ] {
        let mut bench = CheckBench::of_version(3, 1, own);
        others.into_iter().for_each(|version| restart(&mut bench, 1, version));
        restart(&mut bench, 0, own);
        bench.event(0, SYNCED);
        bench.event(0, UNREADABLE);
        assert_eq!(bench.known("S15"), [expected], "{own} beside {others:?}");
    }
}

#[test]
fn ep_9_a_late_message_explains_only_a_lower_config_epoch_in_its_turn() {
    let follows = |master| role_seen(1, Some(master));
    let lowered = |cause| Event::ConfigEpochChanged { epoch: Epoch::ZERO, cause };
    for (version, is_binary, cause, expected) in [
        (Version::Redis8, false, follows(0), Some("EP-09")),
        (Version::Redis8, false, follows(2), None),
        (Version::Redis70, false, follows(0), None),
        (Version::Redis8, true, lowered(EpochCause::LateMessage), Some("EP-09")),
        (Version::Redis8, true, lowered(EpochCause::Update), None),
    ] {
        let mut bench = CheckBench::of_version(3, 0, version);
        bench.world.places[0].node.is_binary = is_binary;
        bench.event(0, follows(0));
        bench.advance(SECOND);
        bench.world.places[0].node.set_config_epoch(Epoch::ZERO);
        is_binary.then(|| bench.event(0, SYNCED));
        bench.turn(Some(Place(0)), vec![SYNCED, cause]);
        assert_eq!(bench.known("S5"), [expected]);
    }
}

#[test]
fn dv_123_a_written_election_explains_only_its_own_missing_fsync() {
    for (version, cause, is_written, expected) in [
        (Version::Valkey91, PromotionCause::Election, true, &[Some("X-38")][..]),
        (Version::Valkey91, PromotionCause::Election, false, &[None]),
        (Version::Valkey91, PromotionCause::Takeover, true, &[None]),
        (Version::Redis8, PromotionCause::Election, true, &[None]),
    ] {
        let mut bench = CheckBench::of_version(3, 1, version);
        bench.event(3, promoted(cause, 0, 9));
        is_written.then(|| bench.event(3, Event::ConfigSaved { fsync: false }));
        bench.advance(SECOND);
        bench.finish();
        assert_eq!(bench.known("S26"), expected);
    }
}

#[test]
fn x_58_explains_a_lost_identity_only_if_the_last_save_had_no_fsync_and_the_file_is_cut() {
    for (fsync, file, expected) in [
        (false, "", Some("X-58")),
        (false, "a\nvars currentEpoch 1 lastVote", Some("X-58")),
        (false, "a\nvars currentEpoch 1 lastVoteEpoch 0\n", None),
        (true, "", None),
    ] {
        for next in [UNREADABLE, Event::Started { node: node(77), fresh: true }] {
            let mut bench = CheckBench::of_version(3, 1, Version::Redis74);
            bench.event(0, Event::ConfigSaved { fsync });
            bench.world.places[0].nodes_conf = Some(file.to_owned());
            bench.event(0, Event::PoweredOff);
            bench.rename(0, 77);
            bench.event(0, next);
            assert_eq!(bench.known("S15"), [expected], "{fsync} {file}");
        }
    }
}

#[test]
fn x_58_explains_a_lost_vote_only_if_the_last_save_had_no_fsync_and_the_file_is_cut() {
    for (fsync, file, expected) in [
        (false, "a\n", Some("X-58")),
        (false, "a\nvars currentEpoch 9 lastVoteEpoch 6\n", None),
        (true, "a\n", None),
    ] {
        let mut bench = CheckBench::of_version(3, 1, Version::Redis74);
        vote(&mut bench, 7, SYNCED);
        bench.event(0, Event::ConfigSaved { fsync });
        bench.world.places[0].nodes_conf = Some(file.to_owned());
        come_back(&mut bench, Event::PoweredOff, |view| view.last_vote_epoch = Epoch(6));
        vote(&mut bench, 7, SYNCED);
        assert_eq!([bench.known("S5"), bench.known("S1")], [[expected]; 2], "{fsync} {file}");
        come_back(&mut bench, Event::Crashed, |view| view.last_vote_epoch = Epoch(1));
        assert_eq!(bench.known("S15").pop(), Some(None), "the cut explains no later start");
    }
}

#[test]
fn x_57_explains_a_failed_load_only_of_a_sound_file_with_two_shard_ids_in_one_shard() {
    let [master, replica, shard] = ["a", "b", "c"].map(|digit| digit.repeat(40));
    for (version, own_shard, rest, expected) in [
        (Version::Valkey81, &replica, "", Some("X-57")),
        (Version::Valkey81, &shard, "", None),
        (Version::Valkey81, &replica, "garbage\n", None),
        (Version::Valkey91, &replica, "", None),
    ] {
        let mut bench = CheckBench::of_version(3, 1, version);
        bench.event(0, SYNCED);
        bench.world.places[0].nodes_conf = Some(format!(
            "{replica} 10.0.0.2:6379@16379,,shard-id={own_shard} slave {master} 0 0 1 connected\n\
             {master} 10.0.0.1:6379@16379,,shard-id={shard} myself,master - 0 0 1 connected\n{rest}"
        ));
        bench.event(0, UNREADABLE);
        for signature in [
            "SIGSEGV in clusterLoadConfig",
            "SIGABRT in clusterLoadConfig",
            "SIGSEGV in clusterInit",
            "SIGABRT in clusterInit",
        ] {
            bench.world.places[0].crash_report = Some(CrashReport::new(signature));
            bench.event(0, Event::Exited { why: ExitCause::Signal });
        }
        assert_eq!(
            (bench.known("S15"), bench.known("S21")),
            (vec![expected], vec![expected, expected, None, None])
        );
    }
}
