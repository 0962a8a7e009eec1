//! Faults that no node table shows, and repairs that must take them into account.

use rcsim_doctor::COLLECT_SCRIPT;

use crate::tables::{WHOLE, answer, assert_says, id, table};

/// The replies of a node that is well, as the collect script gets them.
const WELL: &str = "cluster_state:ok\nredis_version:7.0.15\nuptime_in_seconds:9000\nconnected_clients:5\n\
    maxclients:10000\nused_memory:2000000\nmaxmemory:0\nmaxmemory_policy:noeviction\nrdb_last_bgsave_status:ok\n\
    aof_enabled:1\nnumber_of_functions:0\n# Keyspace\ndb0:keys=1000,expires=0\nuser default on nopass ~* &* +@all\n";
const MASTER: &str = "role:master\nrcsim_foreign_keys:0\nrcsim_foreign_slots:\nrcsim_write_test:accepted\n";
const REPLICA: &str = "role:slave\nmaster_link_status:up\n";
const UNTESTED: &str = "rcsim_write_test:\n";
const VALKEY: &str = "valkey_version:9.0.3\n";

/// The section of one node. A field of `changes` replaces the one of a node that is well; `!` and a text replace all.
pub(crate) fn section(me: u8, rows: &[&str], changes: &str) -> String {
    let heading = format!("=== rcsim node 10.0.0.{me}:6379\n");
    if let Some(error) = changes.strip_prefix('!') {
        return format!("{heading}{error}\n");
    }
    let is_replica = rows.iter().any(|row| row.starts_with(&format!("{me} slave")));
    let name = |line: &str| line.split([':', ' ']).next().map(str::to_owned);
    let usual = WELL.lines().chain(if is_replica { REPLICA } else { MASTER }.lines());
    let kept = usual.filter(|line| changes.lines().all(|change| name(change) != name(line)));
    format!("{heading}{}{}\n{changes}\n", table(me, 60, rows), kept.collect::<Vec<_>>().join("\n"))
}

/// The answer for six nodes. Nodes 1 and 2 may be in the middle of a migration of slot 7.
pub(crate) fn collected(is_migrating: bool, changes: &[(u8, &str)]) -> String {
    let of_node = |me: u8| {
        let mut rows = WHOLE.map(str::to_owned);
        match me {
            1 if is_migrating => rows[0] += &format!(" [7->-{}]", id(2)),
            2 if is_migrating => rows[1] += &format!(" [7-<-{}]", id(1)),
            _ => {}
        }
        let own = changes.iter().filter(|(node, _)| [0, me].contains(node)).map(|(_, change)| *change);
        section(me, &rows.each_ref().map(String::as_str), &own.collect::<String>())
    };
    answer(&(1..=6).map(of_node).collect::<String>())
}

#[test]
fn an_all_clear_names_what_was_checked_and_what_was_not() {
    let whole = [
        "nothing is wrong in what was checked * checked:",
        "would be accepted",
        "not checked: your clients'",
    ];
    assert_says(&collected(false, &[]), &whole, &["warnings", "may still fail", "not in the input"]);
    let one_untested = ["writes may still fail", "not checked: whether a write would be accepted (n2)"];
    assert_says(&collected(false, &[(2, "rcsim_write_test:NOPERM\n")]), &one_untested, &[]);
    let table_only = ["writes may still fail", "not checked: replication links; saves; memory", "--collect"];
    assert_says(&answer(&table(1, 0, &WHOLE)), &table_only, &[]);
}

#[test]
fn each_reason_to_refuse_writes_is_named_from_info_alone() {
    for (change, expected) in [
        (
            "rdb_last_bgsave_status:err",
            "the last save of n2 has failed, so it refuses writes (MISCONF), unless",
        ),
        ("aof_last_write_status:err", "n2 cannot write its append-only file, so it refuses writes"),
        (
            "maxmemory:1048576",
            "n2 uses 1.9 MB of its maxmemory of 1.0 MB and can evict no key, so it refuses",
        ),
        ("maxmemory:2010000", "it is about to refuse writes"),
        ("maxmemory:1048576\nmaxmemory_policy:volatile-lru", "so it refuses writes (OOM)"),
        ("min_slaves_good_slaves:0", "n2 has 0 replicas in sync, fewer than min-replicas-to-write"),
        ("min_slaves_good_slaves:1\nmin-replicas-to-write\n2", "n2 has 1 replica in sync"),
        ("paused_actions:write", "n2 holds back all writes"),
        ("number_of_functions:3", "FCALL fails"),
        ("loading:1", "n2 is loading its data"),
        ("connected_clients:9990\ncluster_connections:10", "n2 has reached its maxclients of 10000"),
        ("user default on nopass ~* &* +@all -@write", "no ACL user may write on n2"),
        ("user default on nopass ~app:* &* +@all", "the rules of the ACL user default differ"),
        ("!BUSY Redis is busy running a script.", "n2 is busy with a script"),
        ("!LOADING Redis is loading the dataset in memory", "n2 is still loading"),
        ("!ERR max number of clients reached", "it has reached maxclients"),
        ("!NOAUTH Authentication required.", "n2 refused the password"),
        ("!Warning: Using a password", "n2 answers on the cluster bus, but did not answer within 10 s"),
        (
            "!Could not connect: Connection refused",
            "n2 answers on the cluster bus, but refused the connection",
        ),
    ] {
        let text = collected(
            false,
            &[(2, &format!("{change}\n{}", if change.starts_with('!') { "" } else { UNTESTED }))],
        );
        assert_says(&text, &["what is wrong", expected, "what helps (not simulated)"], &["nothing is wrong"]);
    }
}

#[test]
fn the_write_test_shows_what_info_does_not() {
    assert_says(
        &collected(false, &[(3, "rcsim_write_test:exit 124\n")]),
        &["n3 holds back", "CLIENT UNPAUSE"],
        &[],
    );
    let too_few = "min_slaves_good_slaves:1\nrcsim_write_test:NOREPLICAS Not enough\n";
    assert_says(&collected(false, &[(3, too_few)]), &["(NOREPLICAS)"], &[]);
    let goes_on = collected(false, &[(1, "rdb_last_bgsave_status:err\n")]);
    assert_says(&goes_on, &["n1 has failed: its snapshot is out of date", "DANGER: a restart"], &["refuses"]);
}

#[test]
fn a_full_cache_and_a_full_replica_refuse_nothing() {
    let cache = "maxmemory:2000000\nmaxmemory_policy:allkeys-lru\nevicted_keys:7\n";
    let warnings =
        ["nothing is wrong", "on n1, over 90 %", "on n5, the data exceeds maxmemory", "evicted", "7 on n1"];
    assert_says(&collected(false, &[(1, cache), (5, "maxmemory:1000\n")]), &warnings, &["refuses"]);
}

#[test]
fn pasted_errors_and_info_of_unknown_nodes_are_no_all_clear() {
    let tables = table(1, 0, &WHOLE) + &table(2, 0, &WHOLE);
    let infos = format!("{WELL}{}", WELL.replace("status:ok", "status:err"));
    assert_says(
        &answer(&(tables.clone() + &infos)),
        &["a node whose INFO is in the input has failed"],
        &["nothing is"],
    );
    let error = "(error) OOM command not allowed when used memory > 'maxmemory'.\n";
    assert_says(&answer(&(tables + error)), &["do not explain this error: OOM"], &["nothing is"]);
}

#[test]
#[ignore = "slow"]
fn keys_move_and_are_counted_in_every_database_dv_57() {
    let steps = [
        "repair 1: finish the migration",
        "for db in $(redis-cli -h 10.0.0.1 -p 6379 INFO keyspace",
        "-n $db --no-raw",
        "\\1 $db 60000",
        "COUNTKEYSINSLOT %s\\n' 7 | redis-cli -h 10.0.0.1 -p 6379 -n $db; done",
        "no key",
    ];
    assert_says(&collected(true, &[(0, VALKEY), (1, "db3:keys=400,expires=0\n")]), &steps, &["DANGER"]);
    // A table does not show the version.
    assert_says(
        &answer(&table(1, 0, &[&format!("{} [7->-{}]", WHOLE[0], id(2)), WHOLE[1], WHOLE[2]])),
        &steps,
        &[],
    );
    assert_says(&collected(true, &[]), &["\\1 0 60000"], &["$db"]);
}

#[test]
fn slots_without_an_owner_are_not_left_to_fix_where_it_sees_only_one_database() {
    let rows = ["1 master - 0-5450", WHOLE[1], WHOLE[2]];
    let holder = "rcsim_foreign_keys:4\nrcsim_foreign_slots:5455=4\n";
    let text =
        [(1, ""), (2, ""), (3, holder)].map(|(me, it)| section(me, &rows, &format!("{VALKEY}{it}"))).concat();
    assert_says(
        &answer(&text),
        &["for db in", "-h 10.0.0.3 -p 6379 CLUSTER ADDSLOTS $(seq 5451 5460)"],
        &["--cluster fix"],
    );
}

#[test]
fn a_guard_says_how_to_go_on_or_back_and_a_full_target_makes_going_back_the_first_repair() {
    let guard = ["prints just 0", "repeat the step", "BUSYKEY", "To go back", "repair 2: undo the migration"];
    assert_says(&collected(true, &[]), &guard, &[]);
    let steps = [
        "(OOM)",
        "CONFIG SET maxmemory",
        "repair 1: undo the migration",
        "-h 10.0.0.1 -p 6379 CLUSTER SETSLOT 7 STABLE",
        "MIGRATE 10.0.0.1 6379",
        "no key is lost; n2 takes no writes",
        "repair 2: finish the migration (only if n2 takes writes again)",
    ];
    assert_says(&collected(true, &[(2, "maxmemory:1000\n")]), &steps, &[]);
}

#[test]
fn a_node_that_may_evict_keys_during_a_repair_is_a_danger() {
    let evicting = "maxmemory:1900000\nmaxmemory_policy:allkeys-lru\n";
    let steps =
        ["repair 1: undo", "no key is lost", "repair 2: finish", "DANGER: any keys on n2 may be lost"];
    assert_says(&collected(true, &[(2, evicting)]), &steps, &[]);
    let rows = ["1 master,fail - 0-5460", WHOLE[1], WHOLE[2], WHOLE[3]];
    let heir = format!("{evicting}master_link_status:down\nmaster_link_down_since_seconds:60\n");
    assert_says(
        &answer(&section(4, &rows, &heir)),
        &["promote n4", "evicts keys as soon as it is a master"],
        &[],
    );
}

#[test]
fn keys_outside_their_slots_are_moved_to_the_owner() {
    let stray = "rcsim_foreign_keys:300\nrcsim_foreign_slots:7=200,7=100\n";
    let steps = [
        "n2 has 300 keys in slot 7",
        "repair 1: move the keys",
        "7 IMPORTING",
        "MIGRATE 10.0.0.1",
        "no key is lost",
    ];
    assert_says(
        &collected(false, &[(0, VALKEY), (2, stray)]),
        &steps,
        &["nothing is wrong", "--cluster fix"],
    );
    let hidden = collected(false, &[(0, "redis_version:8.8.0\n"), (2, "rcsim_foreign_keys:300\n")]);
    assert_says(&hidden, &["n2 has 300 keys outside its own slots", "IMPORTING"], &["repair 1"]);
    let arriving =
        collected(false, &[(2, "rcsim_foreign_keys:300\ncluster_slot_migration_active_tasks:1\n")]);
    assert_says(
        &arriving,
        &["keys outside their slots (n2)", "atomic slot migration is running"],
        &["300 keys"],
    );
}

#[test]
#[ignore = "slow"]
fn two_masters_that_take_writes_are_a_danger_and_the_loser_is_saved_first() {
    let old = ["1 master - 0-16383", "2 slave,fail 1"];
    let new = ["1 master,fail? -", "2 master - 0-16383"];
    let steps = [
        "and both take writes",
        "DANGER: all writes to slots 0-16383 that n1 has taken",
        "1. Keep the network as it is, and stop all clients that write to n1",
        "-h 10.0.0.1 -p 6379 --rdb",
        "2. Let all nodes reach",
    ];
    for text in [section(1, &old, "") + &section(2, &new, ""), table(1, 60, &old) + &table(2, 60, &new)] {
        assert_says(&answer(&text), &steps, &["no key is lost", "Cost"]);
    }
}

#[test]
fn replaced_masters_that_would_be_a_majority_may_still_take_writes() {
    let rows = ["1 master,fail -", "2 master,fail -", WHOLE[2], "4 master - 0-5460", "5 master - 5461-10922"];
    let steps = ["bring back n4 and n5", "DANGER: if n4 and n5 still run behind a partition"];
    assert_says(&answer(&table(3, 60, &rows)), &steps, &[]);
}

#[test]
fn a_replica_without_a_link_is_a_fault_and_is_saved_if_its_master_has_lost_keys() {
    let unlinked = "master_link_status:down\nmaster_link_down_since_seconds:50\nrcsim_foreign_keys:0\n";
    assert_says(
        &collected(false, &[(4, unlinked)]),
        &["what is wrong", "link of n4 is down", "masterauth"],
        &["DANGER"],
    );
    for master in ["db0:keys=3,expires=0\n", "uptime_in_seconds:40\n"] {
        let steps = ["may have keys that its master lacks", "DANGER", "-h 10.0.0.4 -p 6379 SAVE"];
        let text = collected(false, &[(1, master), (4, unlinked)]);
        assert_says(&text, &steps, &["masterauth"]);
        assert_eq!(
            text.contains("FAILOVER FORCE"),
            master.starts_with("db0"),
            "only the fuller copy is promoted"
        );
    }
}

#[test]
fn a_frozen_master_is_not_to_be_restarted() {
    let rows = ["1 master,fail - 0-5460", WHOLE[1], WHOLE[2]];
    let text = answer(&(section(2, &rows, "") + &section(1, &rows, "!")));
    assert_says(
        &text,
        &[
            "n1 neither answers nor refuses",
            "DANGER: killing or restarting n1",
            "DANGER: a master that has been replaced",
            "repair 1",
        ],
        &[],
    );
}

/// The output of these commands and then the collect script, in a simulated cluster of three masters.
pub(crate) fn collect_after(commands: &str) -> String {
    let script = format!("{:?}", format!("{commands}\nset -- redis-cli -h n1\n{COLLECT_SCRIPT}"));
    let settings = r#"{"cluster-databases": "2", "enable-debug-command": "yes"}"#;
    let scenario = format!(
        r#"{{"name": "x", "cluster": {{"version": "valkey-9.1", "replicas": 0, "settings": {settings}}},
            "timeline": [{{"at": "1s", "sh": {script}}}], "until": "15s"}}"#
    );
    let run = rcsim::run(&rcsim::parse(&scenario).expect("it is valid"), &rcsim::Options::seeded(1));
    run.programs[0].output.iter().map(|said| format!("{}\n", said.text.trim_end())).collect()
}

#[test]
#[ignore = "slow"]
fn the_collect_script_finds_stray_keys_and_a_pause_and_prints_no_password() {
    let output = collect_after(
        "redis-cli -h n2 -n 1 DEBUG POPULATE 3 '{b}'; redis-cli -h n3 CLIENT PAUSE 99000 WRITE\n\
         for n in n1 n2 n3; do redis-cli -h $n ACL SETUSER app on '>hunter2'; done",
    );
    assert_says(&output, &["user app on"], &["hunter2", " #"]);
    assert_says(
        &answer(&output),
        &["n2 has 3 keys in slot 3300", "n3 holds back all writes", "move the keys"],
        &[],
    );
}

#[test]
fn the_collect_script_spares_a_node_that_would_evict_keys_for_its_tests() {
    let full = "redis-cli -h n2 CONFIG SET maxmemory 1000 maxmemory-policy allkeys-lru";
    assert_says(
        &answer(&collect_after(full)),
        &["would be accepted (n2)", "the tests of n2", "EVEN_IF_FULL"],
        &[],
    );
    assert_says(&collect_after(&format!("{full}; EVEN_IF_FULL=yes")), &[], &["rcsim_spared"]);
}

#[test]
fn a_node_that_returns_as_a_replica_has_its_files_copied_first() {
    let rows = [&WHOLE[..5], &["6 slave,fail 3"]].concat();
    let steps = [
        "repair 1: bring back n6",
        "Copy the data files of n6",
        "1. Start n6",
        "the simulation lost no key, but the input does not show the state of n2",
    ];
    assert_says(&answer(&table(1, 60, &rows)), &steps, &[]);
}

#[test]
fn a_master_with_far_fewer_keys_than_the_others_may_have_lost_them() {
    let few = "db0:keys=100,expires=0\n";
    assert_says(
        &collected(false, &[(3, few), (6, few)]),
        &["lost? possibly: n3 has 100 keys, about 899 fewer", "first copy every node's data files"],
        &[],
    );
}

#[test]
fn an_endless_script_is_left_by_a_failover_and_a_shutdown_can_be_cancelled() {
    let steps =
        ["SCRIPT KILL", "promote n5", "SHUTDOWN NOSAVE", "-h 10.0.0.5 -p 6379 CLUSTER FAILOVER FORCE"];
    assert_says(&collected(false, &[(2, "!BUSY Redis is busy")]), &steps, &[]);
    let waiting = "rcsim_write_test:exit 124\nshutdown_in_milliseconds:9000\n";
    assert_says(
        &collected(false, &[(2, waiting)]),
        &["n2 holds back", "shutting down", "SHUTDOWN ABORT"],
        &["UNPAUSE"],
    );
}

#[test]
#[ignore = "slow"]
fn the_server_at_a_lost_address_is_asked_before_its_slots_are_given_up() {
    let text = answer(&table(2, 60, &["1 master,noaddr - 0-5460", WHOLE[1], WHOLE[2]]));
    assert_says(&text, &["repair 1", "the old address of n1", "NODES=", "DANGER"], &[]);
}

#[test]
fn a_migration_goes_on_to_the_replica_that_has_replaced_its_target() {
    let rows = [WHOLE[0], "2 master,fail -", WHOLE[2], "5 master - 5461-10922"];
    let source = format!("{} [7->-{}]", WHOLE[0], id(2));
    let text = section(1, &[&source, rows[1], rows[2], rows[3]], "")
        + &section(5, &rows, "rcsim_foreign_keys:9\nrcsim_foreign_slots:7=9\n");
    assert_says(
        &answer(&text),
        &["finish the migration", "MIGRATE 10.0.0.5"],
        &["MIGRATE 10.0.0.2", "DANGER: the keys"],
    );
}

#[test]
fn a_replica_is_saved_while_its_master_loads_and_is_promoted_only_with_keys_of_its_shard() {
    let unlinked = |foreign: &str| format!("master_link_status:down\n{foreign}\n");
    let saving = ["DANGER: as soon as its link works", "-h 10.0.0.4 -p 6379 SAVE"];
    for loading in ["loading:1\n", "!LOADING Redis is loading"] {
        let text = collected(false, &[(1, loading), (4, &unlinked("rcsim_foreign_keys:0"))]);
        assert_says(&text, &[&saving[..], &["FAILOVER FORCE"]].concat(), &["Do not promote"]);
    }
    let text = collected(false, &[(4, &unlinked("rcsim_foreign_keys:1000"))]);
    assert_says(&text, &[&["another shard"], &saving[..]].concat(), &["FAILOVER"]);
    assert_says(&collected(false, &[(1, "db0:keys=3\n"), (4, &unlinked(""))]), &saving, &["FAILOVER"]);
}

#[test]
fn buffers_that_fill_the_memory_are_blamed_instead_of_the_data() {
    let text = collected(false, &[(2, "maxmemory:1048576\nmem_clients_normal:900000\n")]);
    assert_says(&text, &["(OOM)", "buffers of clients", "CLIENT LIST"], &["delete keys"]);
}

#[test]
fn an_open_slot_that_only_a_replica_has_is_a_fault_dv_12() {
    let view = |me: u8, mark: &str| {
        let mut rows = WHOLE.map(str::to_owned);
        rows[usize::from(me) - 1] += mark;
        table(me, 0, &rows.each_ref().map(String::as_str))
    };
    let mark = format!(" [7-<-{}]", id(1));
    let parts =
        ["why the replica n5 marks slot 7 as importing", "-h 10.0.0.2 -p 6379 CLUSTER SETSLOT 7 STABLE"];
    assert_says(&answer(&(view(5, &mark) + &view(2, ""))), &parts, &["nothing is wrong"]);
    assert_says(&answer(&(view(5, &mark) + &view(2, &mark))), &["slot 7 is open"], &["the replica n5"]);
}

#[test]
fn two_processes_with_one_id_are_a_fault() {
    let copy = section(1, &WHOLE, "run_id:b").replace("node 10.0.0.1:", "node 10.0.0.9:");
    let twins = ["two processes have the ID of n1, at 10.0.0.1:6379 and 10.0.0.9:6379", "DANGER"];
    assert_says(&answer(&(section(1, &WHOLE, "run_id:a") + &copy)), &twins, &[]);
    assert_says(&answer(&(section(1, &WHOLE, "run_id:b") + &copy)), &[], &["two processes"]);
}

#[test]
#[ignore = "slow"]
fn a_slot_goes_back_to_its_owner_if_it_has_two_targets_or_was_never_sent() {
    let with_marks = |marks: [String; 3]| {
        let of_node = |(me, mark): (u8, String)| {
            let mut rows = WHOLE.map(str::to_owned);
            rows[usize::from(me) - 1] += &mark;
            table(me, 0, &rows.each_ref().map(String::as_str)[..3])
        };
        answer(&(1..).zip(marks).map(of_node).collect::<String>())
    };
    let importing = || format!(" [7-<-{}]", id(1));
    let steps = [
        "repair 1: undo the migration",
        "from n2 to their owner n1",
        "from n3 to their owner n1",
        "the simulation lost no key",
    ];
    assert_says(
        &with_marks([format!(" [7->-{}]", id(3)), importing(), importing()]),
        &steps,
        &["--cluster fix"],
    );
    let steps = ["slot 7 is open on n2 only", "repair 1: undo", "repair 2: finish"];
    assert_says(&with_marks([String::new(), importing(), String::new()]), &steps, &[]);
}

#[test]
fn the_output_of_the_collect_script_of_release_0_2_is_read_whole() {
    let text = answer(include_str!("../../../../../tests/compatibility/0.2/collected.txt"));
    let facts = [
        "3 nodes, as seen by n1, n2 and n3",
        "100 keys",
        "n3 uses",
        "(OOM)",
        "whether a write would be accepted",
    ];
    assert_says(&text, &facts, &["not used", "node timeout"]);
}

#[test]
fn an_error_that_quotes_the_write_test_is_no_accepted_write() {
    let script = COLLECT_SCRIPT.split("write_test='").nth(1).and_then(|rest| rest.split('\'').next());
    let quoted = script.expect("the script has a write test").replace('\n', " ");
    let error =
        format!("rcsim_write_test:ERR unknown command 'EVAL', with args beginning with: '{quoted}'\n");
    let text = collected(false, &[(2, &error), (2, "min_slaves_good_slaves:0\n")]);
    assert_says(&text, &["(NOREPLICAS)", "would be accepted (n2)"], &["nothing is wrong"]);
}

#[test]
fn a_full_master_that_has_accepted_the_write_test_is_not_said_to_refuse_writes() {
    assert_says(&collected(false, &[(2, "maxmemory:1999999\n")]), &["about to refuse"], &["so it refuses"]);
}

#[test]
#[ignore = "slow"]
fn an_address_that_one_table_lacks_stops_no_other_slot_and_needs_a_second_opinion() {
    let rows = ["1 master,noaddr - 0-5460", WHOLE[1], WHOLE[2]];
    let parts = [
        "down? partly",
        "the other slots are served",
        "Ask a second node",
        "-h 10.0.0.3 -p 6379 CLUSTER NODES",
        "-h 10.0.0.2 -p 6379 CLUSTER MEET IP-OF-n1",
        "if n1 is down",
        "repair 1",
    ];
    assert_says(&answer(&table(2, 60, &rows)), &parts, &["all others"]);
    let both = table(2, 60, &rows) + &table(3, 60, &rows);
    assert_says(&answer(&both), &["down? partly: no master serves slots 0-5460"], &["second node"]);
    assert_says(&answer(&both.replace("noaddr", "fail,noaddr")), &["down? yes"], &[]);
}

#[test]
fn a_replica_that_dials_another_address_than_its_table_has_is_named_dv_13() {
    let dialing = |host: u8, port: u16, link: &str, more: &str| {
        let info =
            format!("master_host:10.0.0.{host}\nmaster_port:{port}\nmaster_link_status:{link}\n{more}");
        collected(false, &[(4, &info)])
    };
    let why = "why n4 dials 10.0.0.77:6379";
    let replicate = format!("-h 10.0.0.4 -p 6379 CLUSTER REPLICATE {}", id(1));
    assert_says(&dialing(77, 6379, "down", ""), &[why, "n1 at 10.0.0.1:6379", &replicate], &["masterauth"]);
    assert_says(&dialing(77, 6379, "down", VALKEY), &[why, "Restart n4"], &[&replicate]);
    assert_says(&dialing(77, 6379, "up", ""), &[why, "copies another server"], &[]);
    assert_says(&dialing(1, 7000, "down", ""), &["n4 dials 10.0.0.1:7000"], &[]);
    assert_says(&dialing(1, 7000, "up", ""), &["nothing is wrong"], &["dials"]);
    assert_says(&dialing(1, 6379, "down", ""), &["masterauth"], &["dials"]);
}
