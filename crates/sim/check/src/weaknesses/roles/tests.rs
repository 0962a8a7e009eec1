//! Tests the detectors of roles from both sides.

use super::*;
use crate::testing::*;

type History = fn(&mut CheckBench);

/// Makes a node follow another one, in its own view.
fn follow(bench: &mut CheckBench, place: u32, master: u32, cause: ReconfigureCause) {
    let view = &mut bench.world.places[place as usize].node;
    let was_master = master_of(view).is_none();
    view.follow(node(place), node(master));
    bench.advance(SECOND);
    bench.event(place, Event::Reconfigured { master: node(master), was_master, cause });
}

/// The distinct weaknesses and exemptions of an invariant, once the cluster has settled.
fn explanations(mut bench: CheckBench, id: &str) -> Vec<&'static str> {
    bench.advance(300 * SECOND);
    let mut names: Vec<_> = bench.known(id).into_iter().map(|it| it.unwrap_or("unexplained")).collect();
    names.dedup();
    names.into_iter().chain(bench.exempted(id)).collect()
}

/// The first master's slots go to a node, in the view of a place.
fn lose_slots(bench: &mut CheckBench, place: u32, heir: u32, cause: BindCause) {
    bench.world.places[place as usize].node.move_slots(0, heir, Epoch(9));
    bench.event(place, slots_moved(moved_slots(0..5462), (0, 1), (heir, 9), cause, false));
}

/// The first master is dead and replaced by node 3. Node 6 still follows it.
fn replaced(version: Version) -> CheckBench {
    let mut bench = CheckBench::of_version(3, 4, version);
    bench.crash(0);
    bench.promote(PromotionCause::Election, 3, 0, 9);
    bench
}

#[test]
fn cm_21_only_a_command_that_closes_a_cycle_explains_it() {
    use ReconfigureCause::{Command, SlotsTaken};
    for (first, second, expected) in [(SlotsTaken, Command, "RM-04"), (Command, SlotsTaken, "unexplained")] {
        for id in ["S18", "L6"] {
            let mut bench = CheckBench::new(3, 1);
            bench.world.places[0].node.follow(node(3), node(0));
            follow(&mut bench, 3, 0, first);
            follow(&mut bench, 0, 3, second);
            assert_eq!(explanations(bench, id), [expected], "{id}");
        }
    }
}

#[test]
fn a_lost_promotion_explains_only_the_replicas_of_that_node() {
    for (master, expected) in [(0, "X-6"), (4, "unexplained")] {
        let mut bench = CheckBench::new(3, 2);
        bench.event(0, Event::PoweredOff);
        bench.world.places[0].node.release_slots();
        bench.world.places[0].node.follow(node(0), node(1));
        bench.restart(0);
        bench.world.places[3].node.follow(node(3), node(master));
        assert_eq!(explanations(bench, "L6"), [expected]);
    }
}

#[test]
fn a_lost_promotion_explains_only_the_cycle_of_that_node() {
    for ((name, version), id) in CheckBench::TEARS.into_iter().flat_map(|it| [(it, "S18"), (it, "L6")]) {
        let mut bench = CheckBench::of_version(3, 3, version);
        bench.tear(0, name);
        bench.world.places[0].node.release_slots();
        bench.world.places[0].node.follow(node(0), node(3));
        bench.restart(0);
        bench.world.places[4].node.follow(node(5), node(4));
        follow(&mut bench, 5, 4, ReconfigureCause::SlotsTaken);
        follow(&mut bench, 4, 5, ReconfigureCause::SlotsTaken);
        assert_eq!(explanations(bench, id), [name, "unexplained"], "{id}");
    }
}

#[test]
fn so_10_a_replica_of_a_replica_stays_one_until_the_next_claim() {
    for (event, expected) in [(role_seen(5, Some(1)), "X-5"), (moved(1, 2, 9, false), "unexplained")] {
        let mut bench = CheckBench::new(3, 3);
        follow(&mut bench, 4, 3, ReconfigureCause::Command);
        bench.event(4, event);
        assert_eq!(explanations(bench, "L6"), [expected]);
    }
}

#[test]
fn a_replica_of_a_replaced_master_needs_a_reason_of_its_own() {
    fn forget(bench: &mut CheckBench, forgotten: u32) {
        bench.world.places[6].node.peers.remove(&node(forgotten));
        bench.event(6, Event::NodeRemoved { node: node(forgotten), why: Departure::Forget });
    }
    fn assign(bench: &mut CheckBench, to: u32) {
        let master = bench.world.places[6].node.peer_mut(node(0));
        master.slots = SlotSet::range(Slot::LAST, Slot::LAST);
        bench.event(6, slots_moved(moved_slots([16383]), (2, 1), (to, 1), BindCause::Command, false));
    }
    let cases: [(History, History, _); 5] = [
        (|it| forget(it, 3), |it| forget(it, 4), "HS-04"),
        (|it| assign(it, 0), |it| assign(it, 1), "SL-04"),
        (|it| it.crash(3), |it| it.crash(4), "silent-successor"),
        (
            |it| lose_slots(it, 6, 3, BindCause::OwnerDemoted),
            |it| lose_slots(it, 6, 3, BindCause::Claim),
            "RM-06",
        ),
        (
            |it| follow(it, 6, 0, ReconfigureCause::SubReplica),
            |it| follow(it, 6, 0, ReconfigureCause::SlotsTaken),
            "X-22",
        ),
    ];
    for (cause, other, expected) in cases {
        for (history, expected) in [(cause, expected), (other, "unexplained")] {
            let mut bench = replaced(Version::Valkey81);
            history(&mut bench);
            assert_eq!(explanations(bench, "L6"), [expected]);
        }
    }
}

#[test]
fn dv_20_a_replica_that_can_be_elected_gets_the_time_of_a_failover() {
    for (until_s, expected) in [(60, "election-without-slots"), (150, "unexplained")] {
        let mut bench = replaced(Version::Valkey91);
        lose_slots(&mut bench, 6, 3, BindCause::OwnerDemoted);
        bench.world.places[6].node.flag(node(0), NodeFlags::FAIL);
        bench.advance(until_s * SECOND);
        bench.world.places[6].node.lead(node(6));
        assert_eq!(explanations(bench, "L6"), [expected]);
    }
}

#[test]
fn dv_3_a_replica_is_stranded_while_most_voters_have_forgotten_its_master() {
    // The numbers of voters that got CLUSTER FORGET, and of those that lack the master now.
    for (told, lacking, expected) in
        [(2, 2, "RM-06"), (1, 1, "unexplained"), (0, 2, "unexplained"), (2, 0, "unexplained")]
    {
        let mut bench = replaced(Version::Valkey91);
        lose_slots(&mut bench, 6, 3, BindCause::OwnerDemoted);
        bench.world.places[6].node.flag(node(0), NodeFlags::FAIL);
        for voter in [1_usize, 2].into_iter().take(lacking) {
            let view = &mut bench.world.places[voter].node;
            view.move_slots(0, 3, Epoch(9));
            view.peers.remove(&node(0));
        }
        for voter in [1, 2].into_iter().take(told) {
            bench.event(voter, Event::NodeRemoved { node: node(0), why: Departure::Forget });
        }
        assert_eq!(explanations(bench, "L6"), [expected], "{told} {lacking}");
    }
}

#[test]
fn so_9_without_migration_a_master_still_follows_its_own_successor() {
    let joined: History = |bench| follow(bench, 3, 0, ReconfigureCause::Command);
    let seen: History = |bench| {
        follow(bench, 3, 0, ReconfigureCause::Command);
        bench.event(0, role_seen(3, Some(0)));
    };
    for (version, heir, history, expected) in [
        (Version::Redis70, 1, seen, "RM-07"),
        (Version::Redis70, 3, joined, "unexplained"),
        (Version::Valkey91, 3, joined, "RM-07"),
        (Version::Valkey91, 3, seen, "unexplained"),
    ] {
        let mut bench = CheckBench::of_version(3, 1, version);
        bench.world.places[0].node.settings.cluster_allow_replica_migration = false;
        history(&mut bench);
        bench.promote(PromotionCause::Election, heir, 0, 9);
        lose_slots(&mut bench, 0, heir, BindCause::Claim);
        assert_eq!(explanations(bench, "L6"), [expected], "{version}");
    }
}

#[test]
fn dv_8_an_old_message_explains_an_emptied_master_only_in_the_iteration_of_its_loss() {
    for (version, is_binary, named, gap_ns, expected) in [
        (Version::Redis8, true, 0, 0, "X-61"),
        (Version::Redis8, true, 0, MS, "unexplained"),
        (Version::Redis8, true, 2, 0, "unexplained"),
        (Version::Redis8, false, 0, 0, "unexplained"),
        (Version::Valkey91, true, 0, 0, "unexplained"),
    ] {
        let mut bench = CheckBench::of_version(3, 1, version);
        bench.world.places[0].node.is_binary = is_binary;
        bench.promote(PromotionCause::Election, 3, 0, 9);
        bench.event(0, role_seen(1, Some(named)));
        if gap_ns > 0 {
            bench.advance(gap_ns);
        }
        lose_slots(&mut bench, 0, 3, BindCause::Claim);
        assert_eq!(explanations(bench, "L6"), [expected], "{version} {is_binary} {named} {gap_ns}");
    }
}

#[test]
fn rm_5_a_dead_replica_explains_only_if_it_is_the_candidate_and_a_clock_only_its_jump() {
    for (rank, by_ms, expected) in [(0, -1, "X-17"), (1, -1, "unexplained"), (1, -3_600_000, "FD-07")] {
        let mut bench = CheckBench::new(3, 9);
        let mut spare = [4, 5, 7, 8, 10, 11];
        spare.sort_by_key(|replica| bench.world.id(node(*replica)));
        let other = *spare.iter().rfind(|it| *it % 3 != spare[rank] % 3).expect("two masters");
        bench.event(spare[0], Event::ClockJumped { by_ms });
        for replica in [3, 6, 9, spare[rank], other] {
            bench.crash(replica);
            bench.world.everywhere(|view| view.flag(node(replica), NodeFlags::FAIL));
        }
        bench.world.everywhere(|view| view.flag(node(0), NodeFlags::MIGRATE_TO));
        assert_eq!(explanations(bench, "L8"), [expected]);
    }
}

#[test]
fn rm_4_a_second_migration_needs_a_reason_at_one_of_its_masters() {
    fn clear(bench: &mut CheckBench, subject: u32) {
        bench.event(4, Event::FailCleared { subject: node(subject), why: FailCleared::ReplicaReachable });
    }
    fn fail_over(bench: &mut CheckBench, before_s: u64) {
        bench.event(5, promoted(PromotionCause::Election, 2, 9));
        follow(bench, 8, 5, ReconfigureCause::SlotsTaken);
        bench.advance(before_s * SECOND);
    }
    let cases: [(History, _); 5] = [
        (|it| clear(it, 3), "spare-again"),
        (|it| clear(it, 7), "unexplained"),
        (|it| it.crash(7), "unexplained"),
        (|it| fail_over(it, 5), "RM-02"),
        (|it| fail_over(it, 60), "unexplained"),
    ];
    for (between, expected) in cases {
        let mut bench = CheckBench::new(3, 6);
        follow(&mut bench, 4, 0, ReconfigureCause::Migration);
        between(&mut bench);
        follow(&mut bench, 4, 5, ReconfigureCause::Migration);
        assert_eq!(explanations(bench, "L8"), [expected]);
    }
}
