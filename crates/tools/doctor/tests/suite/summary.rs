//! The first four lines, the layout for a screen, and the names of nodes.

use rcsim_doctor::{Layout, ShownRepairs, report_with};

use crate::health::{collected, section};
use crate::tables::{WHOLE, answer, assert_says, beside_two_masters, clusters, id, table};

fn on_a_screen(text: &str, repair: usize) -> String {
    let named: Vec<_> = clusters(text).into_iter().map(|cluster| cluster.named_by_id()).collect();
    report_with(&named, Layout { width: Some(60), repairs: ShownRepairs::Only(repair), is_short: false }).0
}

#[test]
fn the_answer_begins_with_whether_it_is_down_why_and_what_to_do() {
    let dead = answer(&beside_two_masters(60, &["1 master,fail - 0-5460"]));
    let parts = [
        "down? yes: slots 0-5460",
        "why master n1 does not answer",
        "first repair 1: bring back n1",
        "3 nodes",
    ];
    assert_says(&dead, &parts, &[]);
    assert!(collected(false, &[]).starts_with("down? no why no fault was found lost? cannot tell"));
    assert_says(&collected(false, &[]), &["first nothing 6 nodes"], &[]);
    assert!(answer(&table(1, 0, &WHOLE)).starts_with("down? not by the node tables"));
    assert!(answer(&beside_two_masters(0, &["4 slave 1"])).starts_with("down? cannot tell"));
    let full = collected(
        false,
        &[(2, "maxmemory:1048576\nrcsim_write_test:OOM\n"), (4, "aof_last_write_status:err\n")],
    );
    assert_says(&full, &["down? for writes", "on n2 why n2 uses", "(OOM) lost?", "6 nodes"], &[]);
}

#[test]
#[ignore = "slow"]
fn waiting_is_the_first_repair_if_a_failover_is_sure_to_come() {
    let rows = [&["1 master,fail - 0-5460"], &WHOLE[1..4]].concat();
    let replica = section(4, &rows, "master_link_status:down\nmaster_link_down_since_seconds:16\n");
    let text = answer(&replica.replace("1699999940000", "1699999984000"));
    assert_says(
        &text,
        &["first wait", "repair 1: wait Check", "all slots are served", "repair 2: wait, "],
        &[],
    );
}

#[test]
fn a_screen_gets_the_steps_of_one_repair_and_no_wider_line() {
    let input = beside_two_masters(60, &["1 master,fail - 0-5460"]);
    let first = on_a_screen(&input, 1);
    let second = on_a_screen(&input, 2);
    assert_says(&first, &["\nrepair 1: ", "Start n-0101", "--repair N", "\nrepair 2: "], &["CLUSTER FORGET"]);
    assert_says(&second, &["\nrepair 2: ", "FORGET", "--repair N", "\nrepair 1: "], &["Start n-0101"]);
    assert!(first.lines().chain(second.lines()).all(|line| line.chars().count() <= 60), "{first}{second}");
}

#[test]
fn the_short_answer_has_the_diagnosis_and_one_repair_and_names_the_rest() {
    let layout = Layout { width: Some(999), repairs: ShownRepairs::Only(1), is_short: true };
    let text = report_with(&clusters(&beside_two_masters(60, &["1 master,fail - 0-5460"])), layout).0;
    let parts = [
        "what is wrong",
        "\nrepair 1: ",
        "DANGER",
        "Start n1",
        "\nrepair 2: ",
        "`-v` also prints the 3 nodes, 1 warning",
    ];
    assert_says(&text, &parts, &["as seen by", "without intervention", "test keys", "--cluster check"]);
    let well = report_with(&clusters(&table(1, 0, &WHOLE[..5])), layout).0;
    assert_says(&well, &["read the warnings below", "n3 has no running replica"], &["password and TLS"]);
}

#[test]
fn advice_that_several_steps_or_nodes_need_is_printed_once() {
    let text = collected(false, &[(2, "rcsim_foreign_keys:2\nrcsim_foreign_slots:7=1,16000=1\n")]);
    assert_says(
        &text,
        &["owner n1", "BUSYKEY", "owner n3", "prints just 0. The advice in step 1 applies"],
        &[],
    );
    assert_eq!(text.matches("BUSYKEY").count(), 1, "{text}");
    let full = "maxmemory:1048576\nrcsim_write_test:OOM\n";
    let unlinked = "master_link_status:down\n";
    let text = collected(false, &[(1, full), (2, full), (3, full), (4, unlinked), (5, unlinked)]);
    assert_says(
        &text,
        &["each of n1, n2 and n3", "-h 10.0.0.3 -p 6379 CONFIG SET", "n4 or n5", "-h 10.0.0.5"],
        &[],
    );
    assert_eq!([text.matches("add a shard").count(), text.matches("masterauth").count()], [1, 1], "{text}");
}

#[test]
fn shortened_ids_are_read_and_no_command_has_a_made_up_one() {
    let whole = beside_two_masters(60, &["1 master,fail - 0-5460", "5 slave 2"]);
    for (digits, end) in [(8, ""), (6, "..."), (4, "…")] {
        let shorten = |text: String, node| text.replace(&id(node), &format!("{}{end}", &id(node)[..digits]));
        let text = answer(&[1, 2, 3, 5].into_iter().fold(whole.clone(), shorten));
        let parts = ["4 nodes", "replica of n2", "IDs are shortened", "CLUSTER FORGET ID-OF-n1"];
        assert_says(&text, &parts, &["not used", "0000"]);
    }
    let both = table(1, 0, &WHOLE) + &table(2, 0, &WHOLE).replace(&id(3), "0303…03");
    assert_says(&answer(&both), &["6 nodes", "nothing is wrong"], &["shortened", "not used"]);
    // This line has lost its beginning, so its digits are not the start of an ID.
    assert_says(&answer(&table(1, 0, &WHOLE)[3..]), &["line 1 of paste was not used"], &["shortened"]);
}

#[test]
fn only_a_dead_node_may_refuse_a_connection_without_an_error() {
    let table = table(1, 60, &[&WHOLE[..5], &["6 slave,fail 3"]].concat());
    let refused =
        |node: u8| format!("Could not connect to Redis at 10.0.0.{node}:6379: Connection refused\n{table}");
    assert_says(&answer(&refused(6)), &["down? not by the node tables"], &["has an error"]);
    assert_says(&answer(&refused(5)), &["down? cannot tell", "has an error"], &[]);
}

#[test]
fn a_node_keeps_its_name_after_a_failover_a_new_address_and_the_loss_of_another_node() {
    let after = beside_two_masters(0, &["4 master - 0-5460"]).replace("10.0.0.4", "10.0.7.7");
    assert_says(
        &on_a_screen(&table(2, 0, &WHOLE), 1),
        &["n-0404 04040404  10.0.0.4:6379  replica of n-0101"],
        &[],
    );
    assert_says(&on_a_screen(&after, 1), &["n-0404 04040404  10.0.7.7:6379  master of 0-5460"], &[]);
    let alike = table(2, 0, &WHOLE).replace(&"04".repeat(20), &format!("0101{}", "04".repeat(18)));
    assert_says(&on_a_screen(&alike, 1), &["n-0101-0101", "n-0101-0404"], &[]);
}

#[test]
fn the_first_line_claims_no_service_that_the_input_does_not_show() {
    assert_says(
        &collected(false, &[(2, "loading:1\n")]),
        &["down? for reads and writes: they fail on n2"],
        &[],
    );
    let alone = answer(&format!("{}cluster_state:fail\n", table(1, 0, &WHOLE)));
    assert_says(&alone, &["down? probably: n1 serves no requests, and nothing shows"], &[]);
}
