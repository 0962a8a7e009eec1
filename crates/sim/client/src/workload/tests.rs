//! Tests of the generated operations.

use super::*;
use crate::setup::ClientSetup;

const SECOND: u64 = 1_000_000_000;

fn workload(work: WorkloadKind, change: impl FnOnce(&mut WorkloadConfig)) -> Workload {
    let mut load = ClientSetup::new(0, "c1", Vec::new()).load;
    (load.work, load.read_ratio) = (work, (0, 1));
    change(&mut load);
    Workload::new(1, &load)
}

fn words(plan: &PlannedOperation) -> Vec<String> {
    plan.commands().map(ToString::to_string).collect()
}

#[test]
fn numbers_grow_and_a_register_has_one_writer_at_a_time() {
    let mut work = workload(WorkloadKind::Registers, |load| load.keys = 2);
    let first = work.next(0, &mut |_| 0);
    assert_eq!(words(&first), ["SET c1:0 1"]);
    let second = work.next(0, &mut |_| 0);
    assert_eq!((words(&second), second.slot), (vec!["SET {c1:0}:spare:1 1".to_owned()], first.slot));
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["SET {c1:0}:spare:2 1"]);
    work.sequel(&second, &OperationOutcome::Written);
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["SET {c1:0}:spare:1 2"], "a spare is used again");
    assert!(work.sequel(&first, &OperationOutcome::Unknown).is_none());
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["SET c1:0 2"]);
}

#[test]
fn wait_follows_writes_only() {
    let mut work = workload(WorkloadKind::Registers, |load| (load.wait, load.keys) = (Some((1, 100)), 1));
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["SET c1:0 1", "WAIT 1 100"]);
    work.load.read_ratio = (1, 1);
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["GET c1:0"]);
}

#[test]
fn elements_of_lists_name_their_client() {
    let mut work = workload(WorkloadKind::Lists, |_| ());
    assert_eq!(work.next(0, &mut |_| 0).kind, OperationKind::Append((1 << CLIENT_SHIFT) + 1));
    assert_eq!(work.next(0, &mut |_| 0).kind, OperationKind::Append((1 << CLIENT_SHIFT) + 2));
}

#[test]
fn keys_of_a_tag_are_written_together_with_one_number() {
    let mut work = workload(WorkloadKind::Together, |load| (load.keys, load.group) = (4, 2));
    let write = work.next(0, &mut |_| 0);
    assert_eq!(words(&write), ["MSET {c1:0}:0 1 {c1:0}:1 1"]);
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["MSET {c1:0}:0:spare:1 1 {c1:0}:1:spare:1 1"]);
    work.sequel(&write, &OperationOutcome::Unknown);
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["MSET {c1:0}:0 2 {c1:0}:1 2"]);
}

#[test]
fn the_first_hit_in_a_window_sets_its_expiry() {
    let mut work = workload(WorkloadKind::RateLimiter, |load| load.for_ms = 1000);
    let hit = work.next(7 * SECOND, &mut |_| 0);
    assert_eq!(words(&hit), ["INCR c1:0:7"]);
    assert!(work.sequel(&hit, &OperationOutcome::Counted(2)).is_none());
    let (limit, pause_ns) = work.sequel(&hit, &OperationOutcome::Counted(1)).expect("a sequel");
    assert_eq!((words(&limit), pause_ns), (vec!["EXPIRE c1:0:7 1".to_owned()], 0));
    let later = work.next(8 * SECOND, &mut |_| 0);
    assert_eq!(words(&later), ["INCR c1:0:8"]);
    assert_eq!(later.slot, work.slot(0));
}

#[test]
fn what_a_cache_does_not_have_is_loaded_and_kept() {
    let mut work = workload(WorkloadKind::CacheAside, |load| (load.for_ms, load.load_ns) = (500, 9));
    let read = work.next(0, &mut |_| 0);
    assert!(work.sequel(&read, &OperationOutcome::Read(Some(1))).is_none());
    let (fill, pause_ns) = work.sequel(&read, &OperationOutcome::Read(None)).expect("a sequel");
    assert_eq!((words(&fill), pause_ns), (vec!["SET c1:0 1 PX 500".to_owned()], 9));
    assert!(work.sequel(&read, &OperationOutcome::Read(None)).is_none(), "it is being filled");
}

#[test]
fn sessions_have_a_time_to_live() {
    let mut work = workload(WorkloadKind::Sessions, |load| load.for_ms = 1500);
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["SET c1:0 1 PX 1500"]);
}

#[test]
fn members_that_are_known_to_be_there_are_removed_once() {
    let mut work = workload(WorkloadKind::Sets, |load| load.keys = 1);
    let added = work.next(0, &mut |_| 0);
    let member = (1 << CLIENT_SHIFT) + 1;
    assert_eq!(words(&added), [format!("SADD c1:0 {member}")]);
    assert_eq!(work.next(0, &mut |below| below - 1).kind, OperationKind::AddMember(member + 1));
    work.sequel(&added, &OperationOutcome::Counted(1));
    let removed = work.next(0, &mut |below| below - 1);
    assert_eq!(words(&removed), [format!("SREM c1:0 {member}")]);
    assert_eq!(work.next(0, &mut |below| below - 1).kind, OperationKind::AddMember(member + 2));
    work.sequel(&removed, &OperationOutcome::Failed("CLUSTERDOWN".into()));
    assert_eq!(work.next(0, &mut |below| below - 1).kind, OperationKind::RemoveMember(member));
}

#[test]
fn a_field_and_the_life_of_its_hash_are_set_together() {
    let mut work = workload(WorkloadKind::Hashes, |load| (load.keys, load.for_ms) = (1, 1500));
    let write = work.next(0, &mut |_| 0);
    assert_eq!(words(&write), ["MULTI", "HSET c1:0 field:0 1", "PEXPIRE c1:0 1500", "EXEC"]);
    assert_eq!(
        words(&work.next(0, &mut |_| 0))[1],
        "HSET {c1:0}:spare:1 field:0 1",
        "it has one writer at a time"
    );
    work.sequel(&write, &OperationOutcome::Written);
    assert_eq!(words(&work.next(0, &mut |_| 0))[1], "HSET c1:0 field:0 2");
}

#[test]
fn a_player_enters_a_leaderboard_before_the_first_point() {
    let mut work = workload(WorkloadKind::Leaderboards, |load| load.keys = 1);
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["ZADD c1:0 NX 0 player:0"]);
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["ZINCRBY c1:0 1 player:0"]);
    let mut reader = workload(WorkloadKind::Leaderboards, |load| load.read_ratio = (1, 1));
    assert_eq!(words(&reader.next(0, &mut |_| 0)), ["ZRANGE c1:0 0 -1 REV WITHSCORES"]);
}

#[test]
fn a_consumer_creates_its_group_and_acknowledges_what_it_read() {
    let mut work = workload(WorkloadKind::Streams, |load| load.read_ratio = (1, 1));
    let mut last = |below: u32| below - 1;
    let create = work.next(0, &mut |_| 0);
    assert_eq!(words(&create), ["XGROUP CREATE c1:0 workers 0 MKSTREAM"]);
    assert!(work.sequel(&create, &OperationOutcome::Counted(0)).is_none());
    assert_eq!(words(&work.next(0, &mut |_| 0)), ["XAUTOCLAIM c1:0 workers worker:1 30000 0-0 COUNT 1"]);
    let group = words(&work.next(0, &mut last));
    assert_eq!(group, ["XGROUP CREATE c1:99 workers 0 MKSTREAM"], "another key");
    let read = work.next(0, &mut |below| u32::from(below == 10));
    assert_eq!(words(&read), ["XREADGROUP GROUP workers worker:1 COUNT 1 BLOCK 1000 STREAMS c1:0 >"]);
    assert!(read.blocks);
    let entry = rcsim_observe::StreamEntry { id: "5-0".into(), value: 7 };
    let (ack, _) = work.sequel(&read, &OperationOutcome::Delivered(Some(entry.into()))).expect("a sequel");
    assert_eq!(words(&ack), ["XACK c1:0 workers 5-0"]);
    work.sequel(&read, &OperationOutcome::Failed("NOGROUP No such key".into()));
    assert_eq!(work.next(0, &mut |_| 0).kind, OperationKind::CreateGroup);
}

#[test]
fn a_lock_is_released_by_a_script_after_the_work() {
    let mut work = workload(WorkloadKind::Locks, |load| (load.for_ms, load.load_ns) = (2000, 9));
    let lock = work.next(0, &mut |_| 0);
    let token = (1 << CLIENT_SHIFT) + 1;
    assert_eq!(words(&lock), [format!("SET c1:0 {token} NX EX 2")]);
    assert!(work.sequel(&lock, &OperationOutcome::Counted(0)).is_none(), "somebody else has it");
    let (release, pause_ns) = work.sequel(&lock, &OperationOutcome::Counted(1)).expect("a sequel");
    assert_eq!((&release.kind, pause_ns), (&OperationKind::Unlock(token), 9));
    assert!(words(&release)[0].ends_with(&format!("1 c1:0 {token}")), "{release:?}");
}

#[test]
fn a_list_is_replaced_at_its_limit_from_the_start_of_a_run() {
    for (now_ns, limit) in [(0, 256), (300 * SECOND, 64)] {
        let mut work = workload(WorkloadKind::Lists, |load| load.keys = 1);
        for length in 1..=limit {
            let push = work.next(now_ns, &mut |_| 0);
            assert_eq!(&*push.key, "c1:0");
            work.sequel(&push, &OperationOutcome::Counted(length));
        }
        assert_eq!(&*work.next(now_ns, &mut |_| 0).key, "{c1:0}:1");
    }
}

#[test]
fn a_set_stops_growing_at_its_limit_from_the_start_of_a_run() {
    for (now_ns, limit) in [(0, 64), (300 * SECOND, 32)] {
        let mut work = workload(WorkloadKind::Sets, |load| load.keys = 1);
        for _ in 0..limit {
            let addition = work.next(now_ns, &mut |_| 0);
            assert!(matches!(addition.kind, OperationKind::AddMember(_)));
            work.sequel(&addition, &OperationOutcome::Counted(1));
        }
        assert!(matches!(work.next(now_ns, &mut |_| 0).kind, OperationKind::RemoveMember(_)));
    }
}
