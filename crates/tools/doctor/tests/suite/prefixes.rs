//! Output that a mail, a chat or a log has put something before.

use rcsim_doctor::{ClusterState, Input, report};

use crate::tables::{WHOLE, answer, assert_says, id, table};

const COLLECTED: &str = include_str!("../data/rolled-back-master.txt");

/// Each form makes a line of the input from a line's number and its text.
const FORMS: [fn(usize, &str) -> String; 10] = [
    |_, line| format!("> {line}"),
    |_, line| format!(">> > {line}").trim_end().to_owned(),
    |number, line| format!("2027-01-05T12:{:02}:{:02}.{number}Z {line}", number / 60, number % 60),
    |number, line| format!("Jan {:2} 12:00:00 host collect[{number}]: {line}", 9 + number / 100),
    |number, line| format!("[pod/redis-{}/redis] {line}", number / 30),
    |_, line| format!("redis-1  | {line}\r"),
    |number, line| format!("{number:6}\t{line}"),
    |number, line| format!("cluster.txt:{number}:{line}"),
    |_, line| format!("\"{line}\","),
    |number, line| format!("time={number} msg=\"{line}\" level=info"),
];

fn prefixed(text: &str, form: fn(usize, &str) -> String) -> String {
    text.lines().zip(1..).map(|(line, number)| form(number, line) + "\n").collect()
}

/// The report with its line ends, so that a difference is easy to find.
fn whole_report(texts: &[&str]) -> String {
    let mut input = Input::default();
    texts.iter().for_each(|text| input.add("paste", text).expect("it lists nodes"));
    report(&ClusterState::all_of(input))
}

#[test]
fn the_collected_output_gives_the_same_answer_with_any_prefix() {
    let clean = whole_report(&[COLLECTED]);
    assert!(clean.contains("lost?  yes") && !clean.contains("about the input"), "{clean}");
    for form in FORMS {
        assert_eq!(whole_report(&[&prefixed(COLLECTED, form)]), clean, "{}", form(1, "…"));
    }
}

#[test]
fn other_pastes_give_the_same_answer_with_any_prefix() {
    let with_info = table(1, 0, &WHOLE) + "role:master\nrdb_last_bgsave_status:err\n\nsave\n\n";
    let shortened = (1..=6).fold(table(1, 0, &WHOLE), |text, node| text.replace(&id(node), &id(node)[..8]));
    let node = format!("id\n{}\nport\n7000\nip\n10.0.0.1\nrole\nmaster\nhealth\nonline\n", id(1));
    let shards = format!("slots\n0\n16383\nnodes\n{node}");
    for text in [with_info, shortened, shards] {
        let clean = whole_report(&[&text]);
        for form in FORMS {
            assert_eq!(whole_report(&[&prefixed(&text, form)]), clean, "{}", form(1, "…"));
        }
    }
}

#[test]
fn each_node_may_have_a_prefix_of_its_own() {
    let sections = COLLECTED.split("=== ").skip(1).zip(FORMS);
    let text: String = sections.map(|(section, form)| prefixed(&format!("=== {section}"), form)).collect();
    assert_eq!(whole_report(&[&text]), whole_report(&[COLLECTED]));
}

#[test]
fn replies_that_were_not_used_are_mentioned() {
    let uneven = COLLECTED.replace("\nsync_full:", "\n[warn] sync_full:");
    assert_says(&answer(&uneven), &["about the input", "skipped 7 lines of paste"], &["[warn]"]);
    let doubled = COLLECTED.replacen("\nrole:", "\nrole:master\nrole:", 1);
    assert_says(&answer(&doubled), &["about the input", "the INFO after line 1 of paste was not used"], &[]);
}
