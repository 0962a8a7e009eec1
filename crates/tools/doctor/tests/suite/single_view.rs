//! Answers for one node's table, where the outcome of a repair depends on facts that it does not show.

use crate::health::collected;
use crate::tables::{WHOLE, answer, assert_says, id, table};

/// The answer for the table of node 1, which is migrating slot 7 to node 2. Node 5 has the slots of node 2 by now.
fn after_failover(target: &[&str]) -> String {
    let source = format!("{} [7->-{}]", WHOLE[0], id(2));
    answer(&table(1, 60, &[&[&source, "5 master - 5461-10922", WHOLE[2]], target].concat()))
}

fn imports(node: u8) -> String {
    format!("-h 10.0.0.{node} -p 6379 CLUSTER SETSLOT 7 IMPORTING")
}

#[test]
#[ignore = "slow"]
fn a_migration_goes_on_with_the_new_master_of_its_target() {
    let steps = [
        "repair 1: finish",
        &imports(5),
        "MIGRATE 10.0.0.5",
        "--cluster fix",
        "does not show where the keys are",
        "repair 2: undo",
    ];
    assert_says(&after_failover(&["2 slave 5"]), &steps, &["no key is lost", &imports(3)]);
}

#[test]
#[ignore = "slow"]
fn keys_are_fetched_from_every_master_that_may_have_replaced_a_failed_target() {
    let steps = [
        "repair 1: copy the files of n4, bring back n4, undo",
        &imports(5),
        &imports(3),
        &imports(2),
        "repair 2",
    ];
    assert_says(&after_failover(&["2 master,fail -"]), &steps, &["no key is lost", "--cluster fix"]);
}

#[test]
#[ignore = "slow"]
fn a_target_that_was_forgotten_may_have_taken_keys_with_it() {
    let steps = ["DANGER: the keys of slot 7 that have already moved", &imports(5), &imports(3)];
    assert_says(&after_failover(&[]), &steps, &["no key is lost", "--cluster fix"]);
}

#[test]
#[ignore = "slow"]
fn keys_are_fetched_from_every_master_if_a_check_names_no_target() {
    let master = |(number, slots)| {
        format!("M: {} 10.0.0.{number}:6379\nslots:[{slots}] (5461 slots) master\n", id(number))
    };
    let check = [(1, "0-5460"), (2, "5461-10922"), (3, "10923-16383")].map(master).concat()
        + "[WARNING] Node 10.0.0.1:6379 has slots in migrating state 7.\n[OK] All 16384 slots covered.\n";
    assert_says(
        &answer(&check),
        &["repair 1: undo", &imports(2), &imports(3)],
        &["no key is lost", "--cluster fix"],
    );
}

#[test]
#[ignore = "slow"]
fn a_replica_that_may_not_fail_over_is_promoted_first_and_saved_before_its_master_restarts() {
    let rows = ["1 master,fail - 0-5460", WHOLE[1], WHOLE[2], "4 slave,nofailover 1"];
    let steps = [
        "first repair 1: promote n4",
        "-h 10.0.0.4 -p 6379 INFO replication",
        ": bring back n1",
        "-h 10.0.0.4 -p 6379 SAVE",
        "CONFIG SET",
        "DANGER: writes to slots 0-5460 that n1 had not saved",
        "1. Start n1",
    ];
    assert_says(&answer(&table(2, 60, &rows)), &steps, &[]);
}

#[test]
fn most_shards_may_have_lost_their_data() {
    let with = |keys: u32| {
        let count = format!("db0:keys={keys},expires=0");
        collected(false, &[1, 2, 4, 5].map(|node| (node, count.as_str())))
    };
    assert_says(
        &with(98),
        &["lost? possibly: n1 has 98 keys", "possibly: n2 has 98 keys, about 902 fewer than n3"],
        &["no fault"],
    );
    assert_says(&with(400), &["no fault was found"], &["lost data"]);
}

#[test]
fn the_table_of_an_importer_does_not_show_who_has_replaced_the_source() {
    let importer = format!("{} [7-<-{}]", WHOLE[1], id(1));
    for source in ["1 master,fail - 7", "1 slave 4"] {
        let text = answer(&table(2, 60, &[source, &importer, WHOLE[2], "4 master - 0-6 8-5460"]));
        assert_says(&text, &["cannot tell", "imports slot 7", "output of all masters"], &["repair 1"]);
    }
}

#[test]
#[ignore = "slow"]
fn with_the_other_tables_the_importer_is_told_the_new_owner_before_keys_move() {
    let importer = format!("{} [7-<-{}]", WHOLE[1], id(1));
    let tables = table(2, 0, &["1 slave 4", &importer, WHOLE[2], "4 master - 0-6 8-5460"])
        + &table(4, 0, &["1 slave 4", WHOLE[1], WHOLE[2], "4 master - 0-5460"]);
    let told = format!("-h 10.0.0.2 -p 6379 CLUSTER SETSLOT 7 NODE {}", id(4));
    assert_says(&answer(&tables), &[&told, "MIGRATE", "repair 2"], &["DANGER"]);
}
