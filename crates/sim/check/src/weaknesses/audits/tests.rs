//! Each excuse beside other bugs in the same place. The masters are 0 to 2, and 3 is the replica of 0.

use rcsim_observe::Explanation;
use rcsim_observe::audit::AuditCheck::{self, *};
use rcsim_observe::audit::Flaw;

use crate::Dependence::{self, Cluster, Node, Shards};
use crate::testing::*;

/// The audit's restart begins after all events of the first second.
const RESTART_NS: u64 = SECOND;

fn explain(bench: &mut CheckBench, check: AuditCheck, place: u32) -> &'static str {
    let flaw = Flaw::new(check, vec![Place(place)], String::new());
    match bench.checks.explain_flaw(&flaw, Some(RESTART_NS), &bench.world) {
        Some(Explanation::Weakness(name) | Explanation::Exemption(name)) => name,
        _ => "?",
    }
}

fn assert_unexplained(bench: &mut CheckBench, flaws: &[(AuditCheck, u32)]) {
    for (check, place) in flaws {
        assert_eq!(explain(bench, *check, *place), "?", "{check:?} on {place}");
    }
}

fn demotion(of: u32, master: u32) -> Event {
    Event::RoleSeen { node: node(of), master: Some(node(master)), is_master: false, was_master: true }
}

/// 3 follows 0, which follows 1.
fn chain(version: Version) -> CheckBench {
    let mut bench = CheckBench::of_version(3, 3, version);
    bench.world.everywhere(|view| view.follow(node(0), node(1)));
    bench.event(3, demotion(0, 1));
    bench
}

#[test]
fn x_5_explains_only_the_epoch_and_one_shard_of_a_replica_of_a_replica() {
    let mut bench = chain(Version::Redis8);
    let differs = EpochsDiffer(Epoch(1));
    for (check, place) in [(differs, 3), (EpochChanged, 3), (SurplusShards(1), 2)] {
        assert_eq!(explain(&mut bench, check, place), "X-5");
    }
    assert_eq!(bench.known_after(0, "audit"), [Some("X-5"); 2]);
    assert_unexplained(
        &mut bench,
        &[(differs, 0), (SurplusShards(2), 2), (TablesDiffer, 3), (KeysDiffer, 3)],
    );
    bench.world.everywhere(|view| view.follow(node(3), node(1)));
    assert_unexplained(&mut bench, &[(differs, 3), (SurplusShards(1), 2)]);
    assert_unexplained(&mut chain(Version::Valkey81), &[(differs, 3)]);
    assert_unexplained(&mut chain(Version::Redis70), &[(SurplusShards(1), 2)]);
}

/// 3 becomes a master without slots in epoch 2, in the turn in which 0 begins to follow `named`.
fn empty_master(version: Version, named: u32) -> CheckBench {
    let mut bench = CheckBench::of_version(3, 3, version);
    bench.world.everywhere(|view| {
        let peer = view.peers.get_mut(&node(3)).expect("it is known");
        peer.flags.set(NodeFlags::SLAVE, false);
        peer.flags.set(NodeFlags::MASTER, true);
        (peer.master, peer.config_epoch) = (None, Epoch(2));
    });
    bench.turn(Some(Place(3)), vec![demotion(0, named), promoted(PromotionCause::Update, 0, 2)]);
    bench.advance(1);
    bench
}

#[test]
fn ep_09_explains_only_the_lowered_epoch_of_a_master_that_an_old_message_has_promoted() {
    let mut bench = empty_master(Version::Redis8, 3);
    let differs = EpochsDiffer(Epoch(2));
    assert_eq!([differs, EpochChanged].map(|check| explain(&mut bench, check, 3)), ["EP-09"; 2]);
    assert_unexplained(&mut bench, &[(EpochsDiffer(Epoch(1)), 3), (differs, 1), (TablesDiffer, 3)]);
    bench.promote(PromotionCause::Election, 3, 0, 2);
    for mut other in [bench, empty_master(Version::Redis8, 1), empty_master(Version::Valkey91, 3)] {
        assert_unexplained(&mut other, &[(differs, 3)]);
    }
}

#[test]
fn x_61_explains_only_the_role_that_the_first_restart_changes() {
    for (named, has_restarted, expected) in [(3, false, "X-61"), (3, true, "?"), (1, false, "?")] {
        let mut bench = empty_master(Version::Redis8, named);
        if has_restarted {
            bench.restart(3);
        }
        bench.advance(RESTART_NS);
        (0..6).for_each(|place| bench.restart(place));
        assert_eq!(explain(&mut bench, RoleChanged, 3), expected);
        assert_unexplained(
            &mut bench,
            &[(RoleChanged, 1), (KeysDiffer, 3), (FunctionsChanged, 3), (TableChanged, 3)],
        );
    }
}

#[test]
fn dv_15_explains_only_foreign_keys_and_only_after_a_start_of_a_release_that_deletes_them() {
    for (version, expected) in [(Version::Redis8, "foreign-keys-deleted"), (Version::Redis74, "?")] {
        let mut bench = CheckBench::of_version(3, 3, version);
        bench.restart(1);
        bench.advance(RESTART_NS);
        bench.restart(0);
        assert_eq!(explain(&mut bench, ForeignKeysLost, 0), expected);
        assert_unexplained(&mut bench, &[(ForeignKeysLost, 1), (KeysChanged, 0), (FunctionsChanged, 0)]);
    }
}

/// 0 crashes as in X-30, which only Valkey has.
fn crash(version: Version) -> CheckBench {
    let mut bench = CheckBench::of_version(3, 3, version);
    bench.advance(1);
    bench.world.places[0].process = Process::Down;
    bench.event(0, Event::Exited { why: ExitCause::WaitInTransaction });
    bench
}

#[test]
fn a_known_crash_explains_only_the_flaws_of_a_node_that_is_down() {
    let mut bench = crash(Version::Valkey91);
    assert_eq!([explain(&mut bench, NoTable, 0), explain(&mut bench, LinkDown, 3)], ["known-crash"; 2]);
    assert_unexplained(&mut bench, &[(NoTable, 1), (LinkDown, 4), (CommandFailed, 3)]);
    bench.restart(0);
    assert_unexplained(&mut bench, &[(NoTable, 0), (LinkDown, 3), (KeysDiffer, 0), (KeysChanged, 0)]);
    assert_unexplained(&mut crash(Version::Redis70), &[(NoTable, 0)]);
}

fn is_excused(bench: &mut CheckBench, dependence: Dependence) -> bool {
    bench.checks.explain_step(dependence, bench.world.now_ns, &bench.world).is_some()
}

#[test]
fn a_known_crash_explains_only_later_steps_that_depend_on_its_node() {
    let mut bench = crash(Version::Valkey91);
    let steps =
        [Node(Place(0)), Shards(vec![Place(3)]), Cluster, Node(Place(3)), Shards(vec![Place(1), Place(4)])];
    assert_eq!(steps.map(|step| is_excused(&mut bench, step)), [true, true, true, false, false]);
    assert_eq!(bench.checks.explain_step(Cluster, 0, &bench.world), None);
    assert_eq!(bench.checks.attributions().last().map(|it| (it.invariant, it.count)), Some(("drill", 3)));
    assert!(!is_excused(&mut crash(Version::Redis70), Cluster));
}

#[test]
fn a_known_crash_explains_no_step_once_its_node_is_back_in_its_role() {
    for is_replaced in [false, true] {
        let mut bench = crash(Version::Valkey91);
        if is_replaced {
            bench.promote(PromotionCause::Election, 3, 0, 9);
        }
        bench.restart(0);
        assert!(is_excused(&mut bench, Cluster));
        bench.advance(60 * SECOND);
        let steps = [Node(Place(0)), Cluster, Shards(vec![Place(0)])];
        assert_eq!(steps.map(|step| is_excused(&mut bench, step)), [false, false, is_replaced]);
        bench.promote(PromotionCause::Election, 0, 3, 10);
        assert!(!is_excused(&mut bench, Shards(vec![Place(0)])));
    }
}
