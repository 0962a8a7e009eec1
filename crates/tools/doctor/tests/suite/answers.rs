//! One test for each kind of broken cluster.

use crate::tables::{WHOLE, answer, assert_says, beside_two_masters, id, table};

const FAILED_WITH_REPLICA: [&str; 2] = ["1 master,fail - 0-5460", "4 slave 1"];

/// The collected section of replica 4, whose master has been down for 600 s.
fn replica_section(keys: u32, link_down_s: i32) -> String {
    let rows = [&FAILED_WITH_REPLICA[..], &WHOLE[1..3]].concat();
    format!(
        "=== rcsim node 10.0.0.4:6379\n{}redis_version:7.0.15\nrole:slave\nmaster_link_status:down\n\
         master_link_down_since_seconds:{link_down_s}\n# Keyspace\ndb0:keys={keys},expires=0\n",
        table(4, 600, &rows)
    )
}

#[test]
#[ignore = "slow"]
fn a_master_without_an_address_is_replaced_by_its_replica_and_not_by_fix() {
    let text = answer(&beside_two_masters(60, &["1 master,noaddr - 0-5460", "4 slave 1"]));
    let steps = [
        "never marked FAIL",
        "repair 1: promote n4",
        "-h 10.0.0.4 -p 6379 INFO keyspace",
        "DANGER: if n4 is empty, all keys of slots 0-5460 are lost",
        "-h 10.0.0.4 -p 6379 CLUSTER FAILOVER FORCE",
        "CLUSTER FORGET",
    ];
    assert_says(&text, &steps, &["--cluster fix", "no key is lost", "TAKEOVER"]);
}

#[test]
#[ignore = "slow"]
fn an_overdue_takeover_is_not_promised_and_each_repair_names_the_copy_that_it_can_wipe() {
    let steps = [
        "no replica will take over from n1",
        "repair 1: bring back n1 (only if n1 has its data files)",
        "if n1 starts without its data, all keys of slots 0-5460 are lost: n4 deletes any copy",
        "repair 2: promote n4, bring back n1 (only if n4 has keys)",
        "INFO keyspace",
        "if n4 is empty, all keys of slots 0-5460 are lost: n1 deletes any copy that it has when started again",
        "FAILOVER FORCE",
    ];
    let text = answer(&beside_two_masters(60, &FAILED_WITH_REPLICA));
    assert_says(&text, &steps, &["TAKEOVER", "no key is lost", "takes over"]);
}

#[test]
#[ignore = "slow"]
fn a_takeover_that_may_still_come_is_waited_for_but_not_promised() {
    let text = answer(&beside_two_masters(17, &FAILED_WITH_REPLICA));
    assert_says(
        &text,
        &[
            "first wait",
            "n4 may take over from n1",
            "in the worst case the cluster is down",
            "1. Give the cluster time",
        ],
        &[],
    );
}

#[test]
#[ignore = "slow"]
fn collected_keys_decide_between_the_master_and_its_replica() {
    let full = answer(&replica_section(900, 600));
    assert_says(
        &full,
        &["its replica n4 has 900 keys", "repair 1: promote n4", "Cost: writes", "FORCE"],
        &["n4 is empty"],
    );
    let empty = answer(&replica_section(0, -1));
    let steps = [
        "its replica n4 is empty",
        "repair 1: bring back n1",
        "gone for good",
        "DANGER: all keys of slots 0-5460",
    ];
    assert_says(&empty, &steps, &["promote n4, bring back"]);
    let restarted = answer(&replica_section(900, -1));
    assert_says(
        &restarted,
        &["repair 1: bring back n1", "repair 2: promote n4", "many writes may be affected"],
        &[],
    );
}

#[test]
fn a_master_without_a_replica_is_given_up_only_with_its_loss_named() {
    let text = answer(&beside_two_masters(60, &["1 master,fail - 0-5460"]));
    let steps = [
        "repair 1: bring back n1",
        "(only if n1 is gone for good)",
        "DANGER: all keys of slots 0-5460 are lost",
        "FORGET",
    ];
    assert_says(&text, &steps, &["no key is lost"]);
}

#[test]
#[ignore = "slow"]
fn an_empty_master_may_have_been_the_replica_and_gets_the_slots() {
    let text = answer(&beside_two_masters(60, &["1 master,fail - 0-5460", "4 master -"]));
    let steps = [
        "repair 2",
        "-h 10.0.0.4 -p 6379 INFO keyspace",
        "if n4 is empty",
        "-h 10.0.0.4 -p 6379 CLUSTER ADDSLOTS $(seq 0 5460)",
    ];
    assert_says(&text, &steps, &[]);
}

#[test]
#[ignore = "slow"]
fn the_replica_of_a_forgotten_master_takes_over_and_fix_is_not_advised() {
    let text = answer(&beside_two_masters(60, &["4 slave -"]));
    assert_says(
        &text,
        &["CLUSTER FORGET while it had slots", "INFO keyspace", "FAILOVER TAKEOVER"],
        &["--cluster fix", "no key is lost"],
    );
}

#[test]
#[ignore = "slow"]
fn without_a_majority_replicas_are_promoted_first_and_by_takeover_only_until_there_is_one() {
    let rows =
        ["1 master,fail? - 0-5460", WHOLE[1], "3 master,fail? - 10923-16383", WHOLE[3], WHOLE[4], WHOLE[5]];
    let steps = [
        "no replica can be elected",
        "behind a partition: cannot tell",
        "repair 1: promote n4, promote n6, bring back",
        "n1 and n3 do not run)",
        "DANGER: if n1 and n3 are only cut off",
        "-h 10.0.0.4 -p 6379 CLUSTER FAILOVER TAKEOVER",
        "-h 10.0.0.6 -p 6379 CLUSTER FAILOVER FORCE",
        ": bring back n1 and n3",
        "Save the keys of n4 and n6 first",
    ];
    assert_says(&answer(&table(2, 600, &rows)), &steps, &["no key is lost"]);
}

#[test]
#[ignore = "slow"]
fn nothing_is_foretold_about_nodes_that_the_only_view_does_not_hear() {
    let rows = [
        "1 master,fail? - 0-5460",
        "2 master,fail? - 5461-10922",
        "3 master,fail? - 10923-16383",
        "4 slave 1",
    ];
    let steps =
        ["n4 reaches no other node", "cannot tell: nothing is known about n1, n2 and n3", "MEET NEW-IP"];
    assert_says(&answer(&table(4, 600, &rows)), &steps, &["TAKEOVER", "FORGET", "no key is lost"]);
}

#[test]
fn nodes_that_all_have_new_addresses_are_introduced_again() {
    let view = |me: u8| {
        let flag = |(row, number): (&&str, u8)| {
            if number == me { (*row).to_owned() } else { row.replace("master", "master,fail?") }
        };
        let rows: Vec<String> = WHOLE[..3].iter().zip(1..).map(flag).collect();
        table(me, 60, &rows.iter().map(String::as_str).collect::<Vec<_>>())
            .replace(&format!("10.0.0.{me}:"), &format!("10.0.9.{me}:"))
    };
    let steps = [
        "n1 is at 10.0.9.1:6379, but n2 and n3 look for it at 10.0.0.1:6379",
        "MYID",
        "CLUSTER MEET 10.0.9.2 6379",
        "no key is lost",
    ];
    assert_says(&answer(&[1, 2, 3].map(view).concat()), &steps, &["firewall"]);
}

#[test]
fn a_partition_costs_the_writes_of_the_master_that_was_replaced() {
    let cut_off = table(
        1,
        60,
        &[WHOLE[0], "2 master,fail? - 5461-10922", "3 master,fail? - 10923-16383", "4 slave,fail? 1"],
    );
    let rest = beside_two_masters(60, &["1 master,fail -", "4 master - 0-5460"]);
    let steps = [
        "cannot reach each other",
        "n1 and n2 both claim slots 0-5460",
        "restore the network",
        "that n1 had not sent to n2",
    ];
    assert_says(&answer(&(cut_off + &rest)), &steps, &["no key is lost"]);
}

#[test]
fn a_new_node_beside_its_old_id_is_one_cause_and_ends_as_a_replica() {
    let text = beside_two_masters(60, &["1 master,fail,noaddr -", "4 master - 0-5460"])
        + &table(7, 0, &["7 master -"]);
    let replicate = format!("-h 10.0.0.7 -p 6379 CLUSTER REPLICATE {}", id(4));
    let steps = [
        "probably n4, restarted without its nodes.conf",
        "FORGET",
        "MEET 10.0.0.7",
        &replicate,
        "the simulation lost no key",
    ];
    assert_says(&answer(&text), &steps, &["does not know", "disagree"]);
}

#[test]
fn a_lone_node_is_created_or_added_but_not_fixed() {
    assert_says(
        &answer(&table(7, 0, &["7 master -"])),
        &["--cluster create", "add-node", "Do not run `--cluster fix`"],
        &[],
    );
    let three = [7, 8, 9].map(|me| table(me, 0, &[&format!("{me} master -")])).concat();
    assert_says(
        &answer(&three),
        &["--cluster create 10.0.0.7:6379 10.0.0.8:6379 10.0.0.9:6379", "all slots are served"],
        &[],
    );
}

#[test]
fn a_replaced_master_is_started_or_forgotten_and_the_missing_replica_is_named() {
    let text = answer(&beside_two_masters(60, &["1 master,fail -", "4 master - 0-5460", WHOLE[4], WHOLE[5]]));
    let steps = [
        "n1 has no running replica",
        "repair 1: copy the files of n6, bring back n6",
        "2. DANGER: as a replica, n6",
        "forget n6 (only if n6 is gone for good)",
        "n1 has no replica",
    ];
    assert_says(&text, &steps, &["are lost"]);
}

#[test]
#[ignore = "slow"]
fn an_open_slot_is_closed_by_fix_only_after_its_source_is_empty_cl_23() {
    for mark in [format!("[6000->-{}]", id(1)), format!("[7-<-{}]", id(1))] {
        let text = answer(&table(2, 0, &[WHOLE[0], &format!("{} {mark}", WHOLE[1]), WHOLE[2]]));
        assert_says(
            &text,
            &[
                "is open",
                "CLUSTER SETSLOT",
                "MIGRATE",
                "COUNTKEYSINSLOT",
                "--cluster fix 10.0.0.2:6379",
                "the simulation lost no key, but the input does not show the maxmemory of",
            ],
            &["no key is lost", "reach each other"],
        );
    }
}

#[test]
fn slots_without_an_owner_are_assigned_only_after_a_look_for_their_keys() {
    let table = beside_two_masters(0, &["1 master - 0-5450 5460"]);
    let look = ["no node in this table owns slots 5451-5459", "outside their own slots", "DANGER"];
    let by_hand = "-h 10.0.0.1 -p 6379 CLUSTER ADDSLOTS $(seq 5451 5459)";
    for (info, repair) in [
        ("", by_hand),
        ("redis_version:8.8.0", by_hand),
        ("redis_version:7.0.15", "yes yes | redis-cli --cluster fix"),
    ] {
        assert_says(
            &answer(&format!("{table}{info}")),
            &[&look[..], &[repair]].concat(),
            &["no key is lost"],
        );
    }
}

#[test]
#[ignore = "slow"]
fn the_replica_of_a_master_that_gossip_brought_back_without_slots_keeps_its_keys() {
    let text = answer(&beside_two_masters(600, &["1 master,fail -", "4 slave 1"]));
    assert_says(
        &text,
        &["It probably owned slots 0-5460", "promote n4"],
        &["REPLICATE", "--cluster fix", "ADDSLOTS"],
    );
}

#[test]
fn a_healthy_cluster_is_healthy_in_every_form() {
    let check = |row: &&str| {
        let words: Vec<&str> = row.split(' ').collect();
        let number = words[0].parse().expect("a number");
        match words[2].parse() {
            Ok(master) => format!(
                "S: {} 10.0.0.{number}:6379\n slots: (0 slots) slave\n replicates {}\n",
                id(number),
                id(master)
            ),
            Err(_) => {
                format!("M: {} 10.0.0.{number}:6379\n slots:[{}] (5461 slots) master\n", id(number), words[3])
            }
        }
    };
    let shard = |(row, master): (&&str, u8)| {
        let node = |number: u8, role: &str| {
            format!("id\n{}\nport\n6379\nip\n10.0.0.{number}\nrole\n{role}\nhealth\nonline\n", id(number))
        };
        let bounds = row.rsplit(' ').next().expect("slots").replace('-', "\n");
        format!("slots\n{bounds}\nnodes\n{}{}", node(master, "master"), node(master + 3, "replica"))
    };
    for text in [
        table(1, 0, &WHOLE),
        table(5, 0, &WHOLE) + "vars currentEpoch 6 lastVoteEpoch 0\n",
        table(0, 0, &WHOLE),
        (1..=6).map(|me| table(me, 0, &WHOLE)).collect(),
        WHOLE.iter().map(check).collect::<String>() + "[OK] All 16384 slots covered.\n",
        WHOLE[..3].iter().zip(1..).map(shard).collect(),
    ] {
        assert_says(&answer(&text), &["6 nodes", "nothing is wrong"], &["warnings", "repair", "not used"]);
    }
}

#[test]
fn a_cluster_that_works_but_cannot_fail_over_gets_a_warning() {
    let warning = |rows: &[&str], expected: &str| {
        assert_says(&answer(&table(1, 0, rows)), &["nothing is wrong", expected], &[])
    };
    warning(&WHOLE[..5], "n3 has no running replica");
    warning(&[&WHOLE[..5], &["6 slave,nofailover 3"]].concat(), "n6 has cluster-replica-no-failover set");
    warning(&[WHOLE[0], "2 master - 5461-16383", WHOLE[3], WHOLE[4]], "with only 2 masters");
    let shared = table(1, 0, &WHOLE).replace("10.0.0.4:6379@16379", "10.0.0.1:6380@16380");
    assert_says(&answer(&shared), &["n1 and all its replicas are on one host"], &[]);
}

#[test]
fn a_table_with_missing_lines_gets_no_repair() {
    let text = answer(&beside_two_masters(0, &["4 slave 1"]));
    assert_says(
        &text,
        &["no prognosis and no repair"],
        &["no node owns", "nothing is wrong", "--cluster fix"],
    );
}

#[test]
fn a_table_that_breaks_off_in_a_line_gets_no_repair() {
    let text = answer(&format!("{}{} 10.0.0.1:6379@16379 maste", beside_two_masters(0, &[]), id(1)));
    assert_says(
        &text,
        &["line 3 of paste was not used", "no prognosis and no repair"],
        &["no node in this table", "--cluster fix"],
    );
}

#[test]
#[ignore = "slow"]
fn a_shard_that_is_down_as_a_whole_can_come_back_from_its_replica() {
    let text = answer(&beside_two_masters(600, &["1 master,fail - 0-5460", "4 slave,fail 1"]));
    assert_says(&text, &["(only if n4 has its data files)", "Start n4", "FAILOVER FORCE", "Start n1"], &[]);
    assert_says(
        &text,
        &["bring back n1 and n4", "1. Copy the data files of n4", "2. DANGER: as a replica, n4"],
        &[],
    );
}

#[test]
fn two_clusters_are_not_joined() {
    let text = table(1, 0, &WHOLE) + &table(7, 0, &["7 master - 0-16383", "8 slave 7"]);
    assert_says(&answer(&text), &["2 clusters", "6 nodes", "2 nodes"], &["repair"]);
}

#[test]
#[ignore = "slow"]
fn an_address_that_is_no_host_name_stays_out_of_commands() {
    let text = answer(&beside_two_masters(60, &FAILED_WITH_REPLICA).replace("10.0.0.4", "$(id)"));
    assert_says(&text, &["-h IP-OF-n4 -p 6379 CLUSTER FAILOVER FORCE"], &["-h $(id)"]);
}

#[test]
#[ignore = "slow"]
fn a_master_that_only_its_replica_names_may_be_forgotten_and_cluster_info_settles_it() {
    let table = table(4, 0, &[WHOLE[1], WHOLE[2], WHOLE[3]]);
    assert_says(
        &answer(&table),
        &["may be in a missing line", "or the master was forgotten", "no repair"],
        &["no fault"],
    );
    assert_says(
        &answer(&(table + "cluster_known_nodes:3\n")),
        &["CLUSTER FORGET while it had slots", "TAKEOVER"],
        &[],
    );
}

#[test]
fn a_check_without_its_beginning_names_no_uncovered_slots_but_its_open_ones() {
    let text = format!(
        "M: {} 10.0.0.1:6379\nslots:0-99 (100 slots) master\n[WARNING] The following slots are open: 500\n\
         [ERR] Not all 16384 slots are covered by nodes.\n",
        id(1)
    );
    assert_says(&answer(&text), &["found slots without an owner", "migration of slot 500"], &["100-16383"]);
}

#[test]
fn a_node_that_has_marked_all_others_as_failed_is_not_trusted_to_forget_them() {
    let rows = ["1 master,fail - 0-8191", "2 master,fail - 8192-16383", "3 master -"];
    assert_says(&answer(&table(3, 600, &rows)), &["n3 reaches no other node", "cannot tell"], &["FORGET"]);
}

#[test]
fn a_paste_that_breaks_off_proves_nothing_about_the_nodes_that_would_follow() {
    let in_an_id = table(1, 0, &WHOLE) + &table(2, 0, &WHOLE[..5]) + "06060606060606060606060";
    assert_says(&answer(&in_an_id), &["no prognosis and no repair"], &["does not know"]);
    let check = format!("S: {} 10.0.0.4:6379\n slots: (0 slots) slave\n replicates {}\n", id(4), id(1));
    assert_says(&answer(&check), &["that line is missing"], &["did not reach"]);
}

#[test]
fn a_link_that_is_just_being_opened_is_no_outage() {
    let text = table(1, 0, &WHOLE).replace(" connected 10923", " disconnected 10923");
    assert_says(&answer(&text), &["nothing is wrong"], &[]);
}

#[test]
fn a_single_table_with_unowned_slots_may_be_an_excerpt() {
    let two_lines = table(1, 0, &["1 master - 0-999", "4 slave 1"]);
    assert_says(
        &answer(&two_lines),
        &["may be in a missing line", "no repair"],
        &["only 1 master", "is down"],
    );
    assert_says(
        &answer(&(two_lines + "cluster_known_nodes:2\n")),
        &["ADDSLOTS"],
        &["missing line", "is missing"],
    );
    assert_says(
        &answer(&beside_two_masters(0, &[])),
        &["assumes that no line of the node table is missing"],
        &[],
    );
}

#[test]
fn a_master_that_is_back_but_still_marked_fail_is_waited_for_fd_14() {
    let text =
        table(1, 0, &WHOLE[..3]).replace("10.0.0.3:6379@16379 master", "10.0.0.3:6379@16379 master,fail");
    assert_says(
        &answer(&text),
        &["n3 is still marked FAIL, but answers again", "repair 1: wait"],
        &["DANGER"],
    );
}

#[test]
#[ignore = "slow"]
fn a_target_that_a_check_does_not_name_is_called_a_guess() {
    let check = |importing: &str| {
        format!(
            ">>> Performing Cluster Check\nM: {} 10.0.0.1:6379\nslots:[0-8191] (8192 slots) master\n\
             M: {} 10.0.0.2:6379\nslots:[8192-16383] (8192 slots) master\n[OK] All nodes agree about slots configuration.\n\
             [WARNING] Node 10.0.0.1:6379 has slots in migrating state 7.\n{importing}[OK] All 16384 slots covered.\n",
            id(1),
            id(2)
        )
    };
    assert_says(&answer(&check("")), &["The target n2 is a guess"], &["the number of keys"]);
    let importing = "[WARNING] Node 10.0.0.2:6379 has slots in importing state 7.\n";
    assert_says(&answer(&check(importing)), &["finish the migration"], &["a guess"]);
}

#[test]
fn a_long_host_name_and_flags_with_capitals_are_read() {
    let host = format!("{}.example.org", "shard-1.".repeat(6));
    let text = format!("{} {host}:6379@1122 myself,Master - 0 0 1 connected 0-16383\n", id(1));
    assert_says(&answer(&text), &[&format!("{host}:6379"), "master of 0-16383"], &[]);
}

#[test]
fn a_gap_in_one_table_takes_no_slot_from_a_master_without_a_table() {
    let view = |me: u8, slots: &str| {
        table(me, 0, &[&format!("1 master - {slots}"), "2 master - 5461-10922", "3 master - 10923-16383"])
    };
    for (whole, damaged) in [(2, 3), (3, 2)] {
        let text = format!("{}\n{}", view(whole, "0-5460"), view(damaged, "0-6 8-5460"));
        assert_says(&answer(&text), &["10.0.0.1:6379 master of 0-5460"], &[]);
    }
}

#[test]
fn two_masters_of_the_same_slots_are_not_counted_as_two_voters() {
    let one = table(1, 600, &["1 master - 0-16383", "2 slave,fail? 1"]);
    let other = table(2, 600, &["1 master,fail? -", "2 master - 0-16383"]);
    assert_says(&answer(&format!("{one}\n{other}")), &["both claim"], &["no replica can be elected"]);
}

#[test]
fn an_error_of_the_tool_beside_a_healthy_table_is_no_all_clear() {
    let healthy = beside_two_masters(0, &["1 master - 0-5460"]);
    for error in
        ["[ERR] Sorry, can't connect to node 10.0.0.9:7001", "Could not connect to Redis at 10.0.0.9:7001"]
    {
        assert_says(&answer(&format!("{error}\n{healthy}")), &["10.0.0.9:7001"], &["nothing is wrong"]);
    }
}

#[test]
fn thousands_of_open_slots_get_a_diagnosis_and_no_simulated_repair() {
    let source = "a".repeat(40);
    let target = "b".repeat(40);
    let marks: Vec<String> = (0..2_001).map(|slot| format!("[{slot}->-{target}]")).collect();
    let text = answer(&format!(
        "{source} 10.0.0.1:6379@16379 myself,master - 0 1700000000000 1 connected 0-16383 {}\n\
         {target} 10.0.0.2:6379@16379 master - 0 1700000000000 2 connected\n",
        marks.join(" ")
    ));
    assert_says(&text, &["what is wrong", "at most 200 nodes and 2000 open slots"], &["repair 1"]);
}

#[test]
#[ignore = "slow"]
fn a_stopped_replica_is_kept_from_the_stranger_at_its_masters_address_until_it_is_promoted() {
    let text = beside_two_masters(60, &["1 master,noaddr - 0-5460", "4 slave,fail 1"]);
    let steps = [
        "promote n4",
        "1. Block connections from n4 to the old address of n1",
        "2. Start n4",
        "ROLE",
        "4. Allow",
    ];
    assert_says(&answer(&text), &steps, &[]);
    let text = beside_two_masters(60, &["1 master,fail - 0-5460", "4 slave,fail 1"]);
    assert_says(&answer(&text), &["promote n4"], &["Block connections"]);
}

#[test]
fn fix_assigns_no_slots_unless_the_forgotten_master_is_back() {
    let rows = ["1 master - 0-5459", "2 master - 5461-10922", "3 master - 10923-16383"];
    let tables = [(1, &rows[..2]), (2, &rows[..2]), (3, &rows[..])].map(|(me, rows)| {
        format!("=== rcsim node 10.0.0.{me}:6379\n{}redis_version:7.0.15\n", table(me, 0, rows))
    });
    let steps =
        ["at least a minute old", "only if at least 16383 slots", "cluster_slots_assigned", "--cluster fix"];
    assert_says(&answer(&tables.concat()), &steps, &[]);
}

#[test]
fn fix_runs_only_if_the_unseen_masters_have_no_other_open_slots() {
    let own = format!("2 master - 5461-10922 [7-<-{}]", id(1));
    let text = table(2, 0, &["1 master - 0-5460", &own, "3 master - 10923-16383"]);
    let steps = ["only if no slot is open besides slot 7.", "--cluster check", "Close the open slots"];
    assert_says(&answer(&text), &steps, &[]);
}
