//! Tests of `rcsim learn`, as a page and interactively.

use std::fmt::Write;

use crate::binary::{command, rcsim, rcsim_reading};

/// The page with the course for readers without rcsim.
const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/catalogue/course.md");

const HEAD: &str = "\
# How Redis Cluster works

Each of these fifteen lessons is a simulated run that pauses at the important moments, to show what has happened and
what the nodes believe. In a terminal, `rcsim learn` also lets you answer questions, go back, ask why something
happened, and break the cluster yourself. The nodes behave like Redis 7.0.15, and
[later versions](../rules/20-later-versions.md) differ in details. Lesson 14 shows one of them, on Valkey 9.2.

The lessons are ordinary [scenarios](../../scenarios/course) with the key [`lesson`](scenario-reference.md#lesson-step).

<!-- Written by a test: RCSIM_BLESS=1 scripts/test.sh learning -->

";

fn lesson_names() -> Vec<String> {
    let contents = rcsim(&["learn"]).stdout;
    let numbered = contents.lines().filter_map(|line| {
        let (number, name) = line.trim().split_once("  ")?;
        number.parse::<u32>().ok().map(|_| name.to_owned())
    });
    numbered.collect()
}

#[test]
#[ignore = "slow"]
fn the_page_is_the_course() {
    let names = lesson_names();
    assert_eq!(names.len(), 15);
    let mut page = HEAD.to_owned();
    for (number, name) in (1..).zip(&names) {
        let anchor: String = name.to_lowercase().replace(' ', "-").replace(',', "");
        writeln!(page, "{number}. [{name}](#{anchor})").expect("text");
    }
    for number in 1..=names.len() {
        let lesson = rcsim(&["learn", &number.to_string(), "--format", "markdown"]);
        assert_eq!(lesson.code, 0, "{}", lesson.stderr);
        assert!(
            !lesson.stdout.contains("does not happen in the rest of this run"),
            "lesson {number} has a step that never comes"
        );
        write!(page, "\n{}", lesson.stdout).expect("text");
    }
    crate::golden_file::assert_golden(PAGE, &page);
}

#[test]
fn a_reader_answers_looks_around_and_goes_back() {
    let talk = rcsim_reading("\n2\n1\nslots\nb\nq\n", &["learn", "3", "--ask"]);
    assert_eq!(talk.code, 0, "{}", talk.stderr);
    let told = |text: &str| talk.stdout.matches(text).count();
    assert_eq!((told("1 of 5"), told("2 of 5"), told("3 of 5")), (2, 1, 0), "{}", talk.stdout);
    assert_eq!((told("✓ 2"), told("✗ 1"), told("5461-10922   n2")), (1, 1, 1), "{}", talk.stdout);
}

#[test]
fn a_reader_breaks_things_and_takes_them_back() {
    let typed = "kill n1\n\n\n\n\n\nslots\nkill n1\nrestart n1\nundo\nundo\nundo\ncrash nobody\nslots\n\nq\n";
    let talk = rcsim_reading(typed, &["learn", "3", "--ask"]);
    let told = |text: &str| talk.stdout.matches(text).count();
    let stops = [
        "marks n1 as failed",
        "asks for votes in epoch",
        "becomes master with config epoch",
        "Nothing changes: n1 is down already.",
    ];
    assert_eq!(stops.map(told), [1, 1, 1, 1], "{}", talk.stdout);
    assert_eq!(
        (told("Your last change is undone."), told("There is nothing to undo.")),
        (2, 1),
        "{}",
        talk.stdout
    );
    // After `undo` the slots are as before, and the texts of the lesson are shown again.
    let slots = (told("0-5460       n4"), told("0-5460       n1"));
    assert_eq!((slots, told("The process of n5 is paused.")), ((1, 2), 1), "{}", talk.stdout);
    assert!(talk.stdout.contains("There is no node or client \"nobody\""), "{}", talk.stdout);
}

#[test]
fn questions_and_mistakes_get_their_own_answer() {
    let typed =
        "\n\n\n\nwhy did n4 lose\nwhy is the sky blue\ndance\nrcsim learn 99\nkill\nwhat is a rank?\n";
    let talk = rcsim_reading(typed, &["learn", "5", "--ask"]);
    for answer in [
        "n4 did not win the election: n7 did.",
        "I do not understand this question. You can ask these:",
        "I do not understand \"dance\". This is what you can type:",
        "There is no lesson 99; the lessons are 1 to 15.",
        "Which node? For example: crash n1",
        "The rank of a replica is",
    ] {
        assert_eq!(talk.stdout.matches(answer).count(), 1, "{answer}: {}", talk.stdout);
    }
}

#[test]
fn without_a_reader_the_answers_are_printed() {
    let ended = rcsim_reading("", &["learn", "3"]);
    assert!(ended.stdout.contains("✓ 2  No node has waited"), "{}", ended.stdout);
    assert!(!ended.stdout.contains('✗'), "{}", ended.stdout);
}

#[test]
#[ignore = "slow"]
fn with_other_settings_a_lesson_says_nothing_that_belongs_to_the_original() {
    let slow = "cluster.settings.cluster-node-timeout=5s";
    let ended = rcsim_reading("", &["learn", "12", "--set", slow]);
    assert!(ended.stdout.contains("You have changed this lesson's scenario."), "{}", ended.stdout);
    assert!(ended.stdout.contains("waits for the event promoted at n4, and that does"), "{}", ended.stdout);
    assert!(ended.stdout.contains("3 of 5, T+24.000s"), "{}", ended.stdout);
    let original = ["The node timeout is one second here", "What will n1 find", "But n1 is alive", "✓"];
    assert!(original.iter().all(|text| !ended.stdout.contains(text)), "{}", ended.stdout);
    let same = rcsim_reading("", &["learn", "12", "--set", "cluster.settings.cluster-node-timeout=1s"]);
    assert!(same.stdout.contains("The node timeout is one second here"), "{}", same.stdout);
}

#[test]
#[ignore = "slow"]
fn with_every_seed_five_nodes_hear_of_the_new_one_from_a_node_that_knows_it() {
    let news =
        regex_lite::Regex::new(r"(\w+) +learns of (\w+) +through gossip, told by (\w+)").expect("valid");
    for seed in 1..=8 {
        let lesson = rcsim_reading("", &["learn", "2", "--seed", &seed.to_string()]).stdout;
        let mut informed = vec!["n1"];
        for (_, [node, subject, teller]) in news.captures_iter(&lesson).map(|line| line.extract()) {
            assert!(subject == "e1" && informed.contains(&teller) && !informed.contains(&node), "{lesson}");
            informed.push(node);
        }
        assert_eq!(informed.len(), 6, "{lesson}");
    }
}

#[test]
fn exercises_are_listed_and_lead_to_the_lab() {
    let command = "rcsim lab exercises/4-lose-fewer-writes";
    let ended = rcsim(&["learn", "exercises/4-lose-fewer-writes"]);
    assert_eq!((ended.code, ended.stderr.contains(command)), (2, true), "{}", ended.stderr);
    let contents = rcsim(&["learn"]).stdout;
    assert!(contents.contains(command), "{contents}");
    assert_eq!(contents.matches("rcsim lab exercises/").count(), 6, "{contents}");
}

#[test]
fn a_step_shows_only_the_events_that_it_discusses() {
    let piped = command(&["learn", "15"]).env_remove("COLUMNS").output().expect("the binary starts");
    let lesson = String::from_utf8_lossy(&piped.stdout);
    let events = lesson.lines().filter(|line| line.starts_with(" T+") && !line.contains(" $ "));
    assert!(events.count() <= 15, "{lesson}");
    assert!(lesson.lines().all(|line| line.chars().count() <= 100), "{lesson}");
    assert_eq!(lesson.matches("the reply of n1 to shop is lost").count(), 2, "{lesson}");
    assert_eq!(lesson.matches("becomes master").count(), 3, "{lesson}");
    for unwanted in ["PFAIL", "degraded", "fault ends", "earlier lines", "printf"] {
        assert!(!lesson.contains(unwanted), "{unwanted}: {lesson}");
    }
    let all = rcsim_reading("", &["learn", "15", "-v"]).stdout;
    assert!(all.contains("(PFAIL)"), "{all}");
}

#[test]
fn what_is_no_lesson_is_refused_with_what_is_one() {
    let ended = rcsim(&["learn", "99"]);
    assert_eq!((ended.code, ended.stderr.contains("the lessons are 1 to 15")), (2, true), "{}", ended.stderr);
    let ended = rcsim(&["learn", "lessons/hello"]);
    let hint = "is an example, and has no lesson steps; run it with `rcsim run lessons/hello`";
    assert_eq!((ended.code, ended.stderr.contains(hint)), (2, true), "{}", ended.stderr);
}

/// Asserts that a lesson prints these texts in this order, wherever its lines end.
fn assert_told_in_order(arguments: &[&str], texts: &[&str]) {
    let lesson = rcsim_reading("", arguments).stdout;
    let words = lesson.split_whitespace().collect::<Vec<_>>().join(" ");
    let places: Vec<Option<usize>> = texts.iter().map(|text| words.find(text)).collect();
    assert!(places[0].is_some() && places.is_sorted(), "{texts:?} are first at {places:?} of\n{lesson}");
}

#[test]
fn the_lesson_on_elections_shows_a_vote_that_survives_a_restart_and_a_refusal() {
    let texts = [
        "The mark ! stands for a fault",
        "! n1 is killed",
        "offset counts",
        "its replication offset is",
        "n2 10 2 10",
        "n2 is restarted",
        "n2 n3 refuse to vote for n4",
        "the voter has already voted in epoch 10",
    ];
    assert_told_in_order(&["learn", "5"], &texts);
}

#[test]
fn a_step_that_waits_for_gossip_opens_its_message() {
    assert_told_in_order(&["learn", "2"], &["4 of 5", "from n4 to n6: sender n4", "effect n6 learns of e1"]);
    let reports = ["running masters: n2, n3, n4 and n5", "n3 hears from n5", "n3 hears from n4"];
    assert_told_in_order(&["learn", "4", "--format", "markdown"], &reports);
}

#[test]
fn the_news_of_a_new_node_is_not_mixed_with_what_that_node_learns() {
    let lesson = rcsim(&["learn", "2", "--set", "cluster.masters=8", "--set", "cluster.replicas=0"]).stdout;
    assert!(lesson.contains("learns of e1") && !lesson.contains("now belong to"), "{lesson}");
}
