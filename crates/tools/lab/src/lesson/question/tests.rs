//! What is understood, and what is answered about a run.

use rcsim_report::Plain;

use super::*;
use crate::lesson::experiment::Position;

/// Three masters with two replicas each; n1 is killed after 5 s, and one of n4 and n7 takes over.
const KILLED: &str = r#"{ "name": "x", "cluster": { "version": "redis-7.0", "replicas": 2, "settings": { "cluster-node-timeout": "1s" } },
    "timeline": [{ "at": "5s", "crash": "n1" }], "until": "12s", "lesson": [{ "at": "4s", "says": "" }, { "at": "11s", "says": "" }] }"#;

fn names() -> Names {
    Names { places: (1..=9).map(|number| format!("n{number}")).collect(), ..Names::default() }
}

fn topic(line: &str) -> Option<QuestionTopic> {
    match ReaderQuestion::of(line, &names())? {
        ReaderQuestion::Why(topic) => Some(topic),
        other => panic!("{line} is {other:?}"),
    }
}

#[test]
fn questions_are_understood_by_their_words() {
    let n = |number: u32| Some(Place(number - 1));
    let event = |kinds, at, about| QuestionTopic::Event { kinds, at, about };
    for (line, expected) in [
        ("why", QuestionTopic::Last(None)),
        ("Why did that happen?", QuestionTopic::Last(None)),
        ("why n7", QuestionTopic::Last(n(7))),
        ("why not n7?", QuestionTopic::Election(n(7))),
        ("why did n7 lose", QuestionTopic::Election(n(7))),
        ("Why didn't N7 win the election?", QuestionTopic::Election(n(7))),
        ("why was n4 promoted and not n7", QuestionTopic::Election(n(4))),
        ("how come n4 is the new master", QuestionTopic::Election(n(4))),
        ("why is n1 down", event(PROCESS, n(1), None)),
        ("why is n1 PFAIL", event(PFAIL, None, n(1))),
        ("why does n2 think n1 is down", event(OPINION, n(2), n(1))),
        ("why is n1 marked as failed?", event(FAILED, None, n(1))),
        ("why did n2 vote for n4", event(VOTES, n(2), n(4))),
        ("why did n2 not vote for n7", event(NO_VOTES, n(2), n(7))),
        ("why is the cluster down", event(CLUSTER_DOWN, None, None)),
        ("why is n1 a replica", event(FOLLOWS, n(1), None)),
        ("why did the replica take over", QuestionTopic::Election(None)),
        ("why does n7 wait", event(WAITS, n(7), None)),
    ] {
        assert_eq!(topic(line), Some(expected), "{line}");
    }
}

#[test]
fn words_and_states_are_no_causes() {
    for (line, beginning) in [
        ("what is an epoch?", "The epoch is a counter"),
        ("What does PFAIL mean", "A node flags another node as PFAIL"),
        ("what's a config epoch", "The config epoch"),
    ] {
        let Some(ReaderQuestion::Word(text)) = ReaderQuestion::of(line, &names()) else { panic!("{line}") };
        assert!(text.starts_with(beginning), "{line}: {text}");
    }
    for (line, side) in [
        ("who is master", Aspect::Nodes),
        ("who has slot 5", Aspect::Slots),
        ("who thinks n1 is down", Aspect::Beliefs),
        ("who voted", Aspect::Epochs),
    ] {
        assert_eq!(ReaderQuestion::of(line, &names()), Some(ReaderQuestion::State(side)), "{line}");
    }
}

#[test]
fn what_is_not_understood_is_not_answered_with_something_else() {
    for line in [
        "why is the sky blue",
        "why did n1 lose the write",
        "how long was it down",
        "how many keys are there",
        "is the cluster up",
        "what is love",
        "who are you",
        "kill n1",
        "how long",
    ] {
        assert_eq!(ReaderQuestion::of(line, &names()), None, "{line}");
    }
}

/// For each lesson: words of the answer, and questions that its title suggests.
const TITLES: [(&str, &[&str]); 15] = [
    (
        "CRC16",
        &["where do keys live?", "why do keys live in slots", "which slot is a key in", "what is a slot"],
    ),
    ("each ping", &["how does gossip spread the news", "how does gossip work", "how does news spread"]),
    ("one node's opinion", &["why is PFAIL an opinion?", "is PFAIL only an opinion", "what is PFAIL"]),
    ("majority of the masters report", &["why is FAIL a vote", "who votes on FAIL", "is FAIL a vote?"]),
    (
        "asks the masters",
        &["how does a replica take over", "when does a replica take over", "which replica takes over"],
    ),
    (
        "two different values",
        &["why does a minority stop?", "when does the minority stop", "why did the minority stop"],
    ),
    (
        "replies OK before",
        &["why was the write lost", "where is my write", "how do I avoid lost writes", "can Redis lose data"],
    ),
    ("higher config epoch wins", &["how do epochs settle arguments", "what arguments do epochs settle"]),
    (
        "catches up",
        &[
            "what is a planned failover",
            "why does a planned failover lose no writes",
            "how do I do a manual failover",
        ],
    ),
    ("one by one", &["how does a slot move?", "why does a slot move key by key", "how do I migrate a slot"]),
    (
        "--cluster fix",
        &["what happens after a crash in the middle of a move", "what if a node dies during a migration"],
    ),
    ("rides out", &["how long to wait?", "how long should I wait", "which node timeout should I choose"]),
    ("TAKEOVER", &["why can nobody vote", "what happens when nobody can vote?", "what if no one can vote"]),
    ("neither a majority", &["what is a split vote", "how can votes be split"]),
    ("(lesson 15)", &["why was the sale counted twice?"]),
];

#[test]
fn the_course_says_why_only_masters_vote_and_what_gossip_costs() {
    for (question, answer) in [
        ("why do only masters vote?", "share a voter"),
        ("why don't replicas vote", "share a voter"),
        ("why is a vote saved before it is sent?", "vote for another replica"),
        ("how much bandwidth does gossip need?", "for each node and second"),
    ] {
        let understood = ReaderQuestion::of(question, &Names::default());
        assert!(
            matches!(understood, Some(ReaderQuestion::Word(text)) if text.contains(answer)),
            "{question}"
        );
    }
}

#[test]
fn each_lesson_understands_the_questions_that_its_title_suggests() {
    let course = crate::library::ALL.iter().filter(|it| crate::lesson::number_of(it.name).is_some());
    assert_eq!(course.clone().count(), TITLES.len(), "every lesson has its questions");
    for (lesson, (answer, questions)) in course.zip(TITLES) {
        let title = crate::request::scenario(lesson.text).expect("it is sound").name;
        let plain =
            [format!("why {title}?"), format!("what does \"{title}\" mean"), format!("explain {title}")];
        for line in plain.iter().map(String::as_str).chain(questions.iter().copied()) {
            let understood = ReaderQuestion::of(line, &names());
            let is_right = matches!(understood, Some(ReaderQuestion::Word(text)) if text.contains(answer));
            assert!(is_right, "{line}: {understood:?}");
        }
    }
}

/// The answer at a step of the run.
fn answered(line: &str, step: usize) -> String {
    let scenario = rcsim_scenario::parse(KILLED, "x.json", &rcsim_runner::vocabulary()).expect("it is sound");
    let position = Position::new(scenario, 1);
    let stop = position.lesson.stops[step].as_ref().expect("it is reached");
    let run = &position.lesson.run;
    let records = stop.since.end;
    let at_ns = stop.state.at_ns;
    let moment = QuestionContext { scenario: &position.scenario, seed: 1, run, records, at_ns };
    let Some(ReaderQuestion::Why(topic)) = ReaderQuestion::of(line, &run.names) else { panic!("{line}") };
    let paragraphs = answer(topic, moment, 70, &Plain);
    let lines = paragraphs.concat();
    assert!(lines.iter().all(|line| line.chars().count() <= 70), "{lines:#?}");
    let whole = |lines: &Vec<String>| lines.join(" ").split_whitespace().collect::<Vec<_>>().join(" ");
    paragraphs.iter().map(whole).collect::<Vec<_>>().join("\n")
}

#[test]
fn the_loser_and_the_winner_get_their_own_answer() {
    let both = [answered("why did n4 lose", 1), answered("why did n7 lose", 1)];
    let won = both.iter().position(|answer| answer.contains(" won the election.")).expect("one has won");
    let (winner, loser) = if won == 0 { ("n4", "n7") } else { ("n7", "n4") };
    assert!(both[won].starts_with(&format!("{winner} won the election.\n")), "{}", both[won]);
    let lost = &both[1 - won];
    assert!(lost.starts_with(&format!("{loser} did not win the election: {winner} did.\n")), "{lost}");
    assert!(lost.contains("had the same data") && lost.contains("n7 scheduled its election"), "{lost}");
    let other = answered("why did n2 lose", 1);
    assert!(other.contains("why n2 was not promoted") && other.contains("n2 is a master"), "{other}");
}

#[test]
fn the_future_is_not_told() {
    assert_eq!(answered("why did it win", 0), "No election is decided yet.");
    let answer = answered("why did n4 win", 0);
    assert!(answer.starts_with("No election is decided yet.\nwhy n4 was not promoted"), "{answer}");
    let answer = answered("why is n1 down", 0);
    assert!(answer.starts_with("That has not happened up to this moment"), "{answer}");
}

#[test]
fn an_event_is_explained_from_its_beginning() {
    let answer = answered("why is n1 failed", 1);
    assert!(answer.starts_with("why ") && answer.contains("marks n1 as failed"), "{answer}");
    assert!(answer.contains("is killed"), "{answer}");
}
