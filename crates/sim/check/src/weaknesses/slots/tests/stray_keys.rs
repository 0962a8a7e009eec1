//! Tests of the weaknesses that leave keys on a node without their slot.

use rcsim_protocol::Series;

use super::*;

#[test]
fn dv_60_the_keys_of_a_failed_import_stay_only_while_writes_are_paused() {
    let fails = |it: &mut Story, is_paused| {
        let slots = moved_slots([it.slot]);
        let first = it.slot;
        let why = SlotMigrationFailure::Cancelled;
        it.has_key(1).view(1).are_writes_paused = is_paused;
        it.at(1, Event::SlotMigrationFailed { mark: Importing, other: node(0), slots, count: 1, first, why });
    };
    explains_in(Version::Redis8, "paused-cleanup", &["S12"], &|it| fails(it, true));
    assert_eq!(tell(Version::Redis8, 0, "S12", &|it| fails(it, false)), "?");
}

#[test]
fn so_11_keys_stay_in_a_slot_that_an_operator_has_deleted() {
    let deletes = |it: &mut Story| _ = it.all_believe(1).moves(0, (0, 1), (NOBODY, 0), Command);
    explains("deleted-slot", &["S12"], &|it| deletes(it.has_key(0)));
    let gets_key_later = |it: &mut Story| {
        deletes(it);
        it.has_key(0);
    };
    assert_eq!(tell(Version::Redis70, 0, "S12", &gets_key_later), "?");
    let loses_it_again = |it: &mut Story| {
        deletes(it.has_key(0));
        it.moves(0, (NOBODY, 0), (0, 1), Command).moves(0, (0, 1), (1, 2), Claim);
    };
    assert_eq!(tell(Version::Redis70, 0, "S12", &loses_it_again), "?");
}

#[test]
fn dv_8_a_replica_that_an_old_message_has_promoted_keeps_the_keys_of_its_master() {
    // Node 1 loses the slot to node 0, and follows `master`. Then node 2 announces that it replicates `named`.
    fn promotes(it: &mut Story, master: u32, named: u32) -> &mut Story {
        let master = node(master);
        let cause = ReconfigureCause::SlotsTaken;
        it.moves(1, (1, 2), (0, 9), Claim).at(1, Event::Reconfigured { master, was_master: true, cause });
        let cause = PromotionCause::Update;
        let old_master = Some(node(2));
        let promotion = Event::Promoted { cause, old_master, epoch: Epoch(2), slots: 0 };
        it.bench.advance(MS);
        it.bench.turn(Some(Place(1)), vec![promotion, role_seen(2, Some(named))]);
        it.has_key(1)
    }
    explains_in(Version::Redis8, "X-61", &["S12"], &|it| _ = promotes(it, 0, 1));
    let told = |events: &dyn Fn(&mut Story)| tell(Version::Redis8, 0, "S12", events);
    assert_eq!(told(&|it| _ = promotes(it, 2, 1)), "?", "the slot is not its master's");
    assert_eq!(told(&|it| _ = promotes(it, 0, 0)), "?", "the message names another node");
    assert_eq!(told(&|it| _ = promotes(it, 0, 1).restarts(1)), "?");
    let changes_role = |it: &mut Story| {
        promotes(it, 0, 1).at(1, repointed(0, ReconfigureCause::SlotsTaken));
        it.at(1, promoted(PromotionCause::Election, 0, 10));
    };
    assert_eq!(told(&changes_role), "?");
    assert_eq!([0, 1].map(|slot| told(&|it| promotes(it, 0, 1).borrows(slot, 1, 0))), ["?", "X-61"]);
    assert_eq!(tell(Version::Valkey91, 0, "S12", &|it| _ = promotes(it, 0, 1)), "?");
}

#[test]
fn dv_8_a_binary_whose_demotion_was_undone_at_once_keeps_the_keys_of_the_new_owner() {
    // Node 1 loses all its slots to node 0. In the same turn, node 2 announces that it replicates `named`.
    fn loses(it: &mut Story, named: u32) -> &mut Story {
        it.view(1).is_binary = true;
        it.view(1).move_slots(1, 0, Epoch(9));
        let events = vec![role_seen(2, Some(named)), it.moved((1, 2), (0, 9), Claim)];
        it.bench.turn(Some(Place(1)), events);
        it.has_key(1)
    }
    explains_in(Version::Redis8, "X-61", &["S12"], &|it| _ = loses(it, 1));
    let told = |events: &dyn Fn(&mut Story)| tell(Version::Redis8, 0, "S12", events);
    assert_eq!(told(&|it| _ = loses(it, 0)), "?", "the message names another node");
    assert_eq!(told(&|it| _ = loses(it, 1).restarts(1)), "?");
}

#[test]
fn dv_22_an_emptied_master_of_valkey_8_0_keeps_only_the_keys_of_its_last_slots() {
    // Node 0 runs this release without replica migration, and loses all its slots to node 1.
    fn loses<'a>(it: &'a mut Story, release: &str, cause: BindCause) -> &'a mut Story {
        it.view(0).series = Some(Series::of_server("Valkey", release));
        it.view(0).settings.cluster_allow_replica_migration = false;
        it.restarts(0).view(0).move_slots(0, 1, Epoch(9));
        it.moves(0, (0, 1), (1, 9), cause).has_key(0)
    }
    for cause in [Claim, Update] {
        explains_in(Version::Valkey81, "X-65", &["S12"], &|it| _ = loses(it, "8.0.1", cause));
    }
    let told = |events: &dyn Fn(&mut Story)| tell(Version::Valkey81, 0, "S12", events);
    assert_eq!(told(&|it| _ = loses(it, "8.1.1", Claim)), "?");
    assert_eq!(told(&|it| _ = loses(it, "8.0.1", Command)), "?", "SETSLOT gives no slot with keys away");
    assert_eq!(told(&|it| _ = loses(it, "8.0.1", Claim).restarts(0)), "?", "a start deletes them (DV-15)");
    assert_eq!(told(&|it| _ = loses(it, "8.0.1", Claim).believes_of(7, 0, 0)), "?", "it has a slot left");
    let last = || slots_moved(moved_slots([7]), (0, 1), (1, 9), Claim, false);
    assert_eq!(told(&|it| _ = loses(it, "8.0.1", Claim).at(0, last())), "?", "another slot was its last");
    let migrates = |it: &mut Story| {
        loses(it, "8.0.1", Claim).view(0).settings.cluster_allow_replica_migration = true;
    };
    assert_eq!(told(&migrates), "?", "it had to become a replica");
}

#[test]
fn mig_4_keys_stay_at_the_target() {
    explains("MI-06", &["S12"], &|it| {
        _ = it.has_key(1).opens(1, Importing).closes(1, Importing, CloseCause::Stable)
    });
    explains("MI-01", &["S12"], &|it| _ = it.has_key(4).opens(1, Importing).fails_over(1));
}

#[test]
fn so_11_keys_stay_at_the_successor_of_their_former_owner() {
    let inherits = |it: &mut Story| _ = it.all_believe(1).has_key(3).fails_over(0);
    let migrates = |it: &mut Story, received| {
        (it.view(0).offset, it.view(3).offset) = (Offset(9), Offset(received));
        inherits(it.migrates());
    };
    explains("DW-01", &["S12"], &|it| migrates(it, 8));
    assert_eq!(tell(Version::Redis70, 0, "S12", &|it| migrates(it, 9)), "?", "the replica had all deletions");
    explains("SL-03", &["S12"], &|it| inherits(it.moves(3, (0, 1), (NOBODY, 0), OwnerDemoted)));
    explains("SL-01", &["S12"], &|it| inherits(it.moves(3, (0, 1), (1, 1), Claim)));
    explains("reassigned-slot", &["S12"], &|it| {
        inherits(it.moves(1, (0, 1), (1, 2), Command).moves(3, (0, 1), (1, 2), Claim))
    });
    let drops = |it: &mut Story| {
        it.bench.turn(Some(Place(0)), vec![it.moved((0, 1), (1, 2), Claim), Event::KeysDropped { keys: 1 }]);
        inherits(it);
    };
    explains("X-12", &["S12"], &drops);
    assert_eq!(
        tell(Version::Redis74, 0, "S12", &drops),
        "?",
        "later versions propagate the deletion (DV-14)"
    );
}

#[test]
fn dv_105_a_master_that_dies_of_a_deletion_leaves_the_keys_of_that_slot_to_its_replica() {
    // A command gives the slot to node 1. Node 3 has the whole stream of node 0, and replaces it.
    fn dies(it: &mut Story, why: ExitCause, later_loss: Option<u16>) {
        it.moves(1, (0, 1), (1, 2), Command).moves(3, (0, 1), (1, 2), Claim).moves(0, (0, 1), (1, 2), Claim);
        if let Some(slot) = later_loss {
            it.at(0, slots_moved(moved_slots([slot]), (0, 1), (1, 2), Claim, false));
        }
        it.at(0, Event::Exited { why }).all_believe(1).has_key(3).fails_over(0);
    }
    let paused = ExitCause::DeletionWhilePaused;
    explains_in(Version::Redis8, "reassigned-slot", &["S12"], &|it| dies(it, paused, None));
    let told = |events: &dyn Fn(&mut Story)| tell(Version::Redis8, 0, "S12", events);
    assert_eq!(told(&|it| dies(it, ExitCause::Assertion, None)), "?", "it died of something else");
    assert_eq!(told(&|it| dies(it, paused, Some(7))), "?", "it died of another slot's deletion");
}

#[test]
fn dv_105_a_source_that_dies_of_a_deletion_leaves_only_the_migrated_slot_to_its_replica() {
    // Node 0 hears the target's claim before its own SETSLOT. Node 3 has its whole stream, and replaces it.
    fn dies(it: &mut Story, why: ExitCause, later_loss: Option<u16>) {
        it.opens(1, Importing).opens(0, Migrating).closes(1, Importing, CloseCause::Given);
        it.moves(1, (0, 1), (1, 4), Command).moves(0, (0, 1), (1, 4), Claim);
        if let Some(slot) = later_loss {
            it.at(0, slots_moved(moved_slots([slot]), (0, 1), (1, 4), Claim, false));
        }
        it.at(0, Event::Exited { why }).all_believe(1).has_key(3).fails_over(0);
    }
    let paused = ExitCause::DeletionWhilePaused;
    explains_in(Version::Redis8, "DW-01", &["S12"], &|it| dies(it, paused, None));
    let told = |events: &dyn Fn(&mut Story)| tell(Version::Redis8, 0, "S12", events);
    assert_eq!(told(&|it| dies(it, ExitCause::Assertion, None)), "?", "it died of something else");
    assert_eq!(told(&|it| dies(it, paused, Some(7))), "?", "it died of another slot's deletion");
}

#[test]
fn so_14_a_replica_that_takes_over_the_rest_of_a_split_shard_keeps_all_keys() {
    // Node 1 replaces node 0 and deletes a slot. Node 3 has the stream up to `received`, and takes over slot 7.
    fn splits(it: &mut Story, deleted: u16, received: i64, exit: Option<ExitCause>) {
        (it.view(0).offset, it.view(3).offset) = (Offset(9), Offset(received));
        it.moves(1, (0, 1), (1, 2), Promotion);
        it.at(1, slots_moved(moved_slots([deleted]), (1, 2), (NOBODY, 0), Command, false));
        it.moves(3, (0, 1), (1, 2), Claim).moves(0, (0, 1), (1, 2), Claim);
        it.at(0, exit.map_or(Event::Crashed, |why| Event::Exited { why }));
        it.all_believe(1).has_key(3).bench.world.take_over(3, 0, Epoch(9));
        let rest = slots_moved(moved_slots([7]), (0, 1), (3, 9), Promotion, false);
        it.bench.advance(MS);
        it.bench.turn(Some(Place(3)), vec![rest, promoted(PromotionCause::Election, 0, 9)]);
    }
    explains_in(Version::Redis8, "split-shard", &["S12"], &|it| splits(it, 7, 8, None));
    let dies = |it: &mut Story| splits(it, 7, 9, Some(ExitCause::DeletionWhilePaused));
    explains_in(Version::Redis8, "split-shard", &["S12"], &dies);
    let told = |events: &dyn Fn(&mut Story)| tell(Version::Redis8, 0, "S12", events);
    assert_eq!(told(&|it| splits(it, 7, 9, None)), "?", "the replica had all deletions");
    assert_eq!(told(&|it| splits(it, 8, 8, None)), "?", "the replica took over another slot");
    let owns = |it: &mut Story, slot: u16| {
        splits(it, 7, 8, None);
        it.borrows(slot, 3, 1);
    };
    assert_eq!([0, 1].map(|slot| told(&|it| owns(it, slot))), ["?", "split-shard"]);
    let later = tell(Version::Valkey91, 0, "S12", &|it| splits(it, 7, 8, None));
    assert_eq!(later, "?", "a promotion deletes such keys (DV-15)");
}

#[test]
fn dv_10_a_replica_that_returns_to_its_replaced_master_is_elected_with_the_keys() {
    // Node 1 replaces node `replaced`, and claims the slot. After `event`, node 3 replaces node 0 without slots.
    fn elects(it: &mut Story, replaced: u32, event: Event) -> &mut Story {
        it.at(3, full_sync(0, 0));
        it.moves(1, (0, 1), (1, 2), Promotion).at(1, promoted(PromotionCause::Election, replaced, 2));
        it.moves(3, (0, 1), (1, 2), Claim).at(3, event).at(0, Event::Crashed);
        it.all_believe(1).has_key(3).bench.world.take_over(3, 0, Epoch(9));
        let cause = PromotionCause::Election;
        let old_master = Some(node(0));
        it.at(3, Event::Promoted { cause, old_master, epoch: Epoch(9), slots: 0 })
    }
    let returns = || repointed(0, ReconfigureCause::SubReplica);
    let told = |events: &dyn Fn(&mut Story)| tell(Version::Valkey81, 0, "S12", events);
    assert_eq!(told(&|it| _ = elects(it, 0, returns())), "X-22");
    assert_eq!(told(&|it| _ = elects(it, 0, Event::StateOk)), "?", "it never followed the successor");
    assert_eq!([0, 1].map(|slot| told(&|it| elects(it, 0, returns()).borrows(slot, 3, 1))), ["?", "X-22"]);
    assert_eq!(told(&|it| _ = elects(it, 2, returns())), "?", "the owner has replaced another master");
    for (version, slot) in [(Version::Valkey81, 1), (Version::Valkey90, 0), (Version::Redis8, 0)] {
        assert_eq!(tell(version, slot, "S12", &|it| _ = elects(it, 0, returns())), "?", "{version}");
    }
}

#[test]
fn so_10_a_replica_of_a_replica_takes_over_the_keys_without_their_slots() {
    // Node 3 sees that node 0 replicates `leader`, and that node 1 has the slot. After `event`, it gets TAKEOVER.
    fn takes_over(it: &mut Story, leader: u32, event: Event) -> &mut Story {
        it.at(3, role_seen(0, Some(leader))).moves(3, (0, 1), (1, 2), OwnerDemoted).at(3, event);
        it.at(0, Event::Crashed).all_believe(1).has_key(3).bench.world.take_over(3, 0, Epoch(9));
        let cause = PromotionCause::Takeover;
        let old_master = Some(node(0));
        it.at(3, Event::Promoted { cause, old_master, epoch: Epoch(9), slots: 0 })
    }
    explains_in(Version::Redis8, "X-5", &["S12"], &|it| _ = takes_over(it, 1, Event::StateOk));
    let told = |events: &dyn Fn(&mut Story)| tell(Version::Redis8, 0, "S12", events);
    assert_eq!(told(&|it| _ = takes_over(it, 2, Event::StateOk)), "?", "the slot is another shard's");
    assert_eq!(told(&|it| _ = takes_over(it, 1, role_seen(0, None))), "?", "its master is a master again");
    let claim = || slots_moved(moved_slots([7]), (0, 1), (2, 4), Claim, false);
    assert_eq!(told(&|it| _ = takes_over(it, 1, claim())), "?", "a claim had to move it up");
    let owns = |slot: u16| told(&|it| takes_over(it, 1, Event::StateOk).borrows(slot, 3, 1));
    assert_eq!([0, 1].map(owns), ["?", "X-5"]);
    let later = tell(Version::Valkey81, 0, "S12", &|it| _ = takes_over(it, 1, Event::StateOk));
    assert_eq!(later, "?", "Valkey moves up at once (DV-10)");
}

#[test]
fn rp_28_a_replica_brings_keys_from_another_shard_until_it_synchronises() {
    for (version, name) in [(Version::Redis70, "EL-03"), (Version::Valkey91, "X-25")] {
        for cause in [ReconfigureCause::Migration, ReconfigureCause::SubReplica] {
            explains_in(version, name, &["S12"], &|it| {
                it.has_key(4).at(4, repointed(1, cause));
                it.only_once(4, Event::StateOk, full_sync(1, 9)).fails_over(1);
            });
        }
    }
}
