//! What the lab answers to requests of the page.

use serde_json::{Value, json};

use super::*;

pub(super) fn lab() -> Lab {
    let embedded = vec![("course/1-x", "{ \"name\": \"x\", \"until\": \"2s\" }")];
    Lab::new(Library { start: ("x".to_owned(), "{ \"name\": \"x\" }".to_owned(), 7), embedded })
}

pub(super) fn ask(lab: &mut Lab, request: Value) -> Value {
    serde_json::from_str(&lab.answer(&request.to_string(), &|| true)).expect("an answer is JSON")
}

/// Three masters with two replicas each; n1 is killed after 2 s.
fn killed() -> Value {
    json!({
        "name": "x", "cluster": { "version": "redis-7.0", "replicas": 2, "settings": { "cluster-node-timeout": "1s" } },
        "timeline": [{ "at": "2s", "crash": "n1" }], "until": "8s",
    })
}

/// All that the frames say of a place at a time.
pub(super) fn state(run: &Value, place: u64, ms: f64) -> Value {
    let mut state = json!({});
    for frame in run["frames"].as_array().expect("frames") {
        if frame[0].as_f64() <= Some(ms) && frame[1] == place {
            let news = frame[2].as_object().expect("an object").clone();
            state.as_object_mut().expect("an object").extend(news);
        }
    }
    state
}

#[test]
fn a_run_has_beliefs_their_sources_and_why_the_winner_won() {
    let mut lab = lab();
    let run = ask(&mut lab, json!({ "ask": "run", "scenario": killed(), "seed": "1" }));
    let before = state(&run, 1, 1_900.0);
    assert_eq!((&before["thinks"], &before["told"]), (&json!("o.ooooooo"), &json!({})));
    assert_eq!(
        state(&run, 1, 2_900.0)["waits"].as_object().map(|waits| waits.len()),
        Some(1),
        "n1 is silent"
    );
    let end = state(&run, 1, 8_000.0);
    assert_eq!(end["thinks"], "F.ooooooo");
    assert_eq!(end["told"]["0"], json!([2]), "n3 told n2 that n1 does not answer");
    let loser = if run["elections"][0]["winner"] == 3 { 6 } else { 3 };
    assert_eq!(
        state(&run, loser, 8_000.0)["stands"],
        Value::Null,
        "the loser waits for no election any more"
    );
    let election = &run["elections"][0];
    assert_eq!(election["master"], "n1");
    let winner = &election["winner"];
    let candidates = election["candidates"].as_array().expect("candidates");
    assert_eq!(candidates.len(), 2, "{election}");
    assert!(
        candidates
            .iter()
            .any(|it| it["place"] == *winner && it["granted"].as_array().is_some_and(|it| it.len() == 2))
    );
    let why = election["why"].as_str().expect("a text");
    assert!(why.contains("the random delay decided") && why.contains("2 were needed"), "{why}");
}

#[test]
fn the_fingerprint_is_that_of_any_other_run() {
    let run = ask(&mut lab(), json!({ "ask": "run", "scenario": killed(), "seed": "3" }));
    let scenario = scenario(&killed().to_string()).expect("it is one");
    let other = rcsim_runner::run(&scenario, &rcsim_runner::Options::seeded(3));
    assert_eq!(run["fingerprint"], other.fingerprint);
}

#[test]
fn a_line_can_be_asked_why() {
    let mut lab = lab();
    let run = ask(&mut lab, json!({ "ask": "run", "scenario": killed(), "seed": "1" }));
    let lines = run["lines"].as_array().expect("lines");
    let promoted =
        lines.iter().find(|line| line["what"].as_str().is_some_and(|it| it.starts_with("becomes master")));
    let question = &promoted.expect("somebody is promoted")["ask"];
    assert_eq!(question["event"], "promoted");
    let mut request = question.clone();
    (request["ask"], request["scenario"], request["seed"]) = ("why".into(), killed(), "1".into());
    let why = ask(&mut lab, request);
    assert_eq!((&why["happened"], &why["steps"][0]["mark"]), (&json!(true), &json!("fault")));
    let not = json!({ "ask": "why", "event": "promoted", "node": "n2", "until": 8000, "scenario": killed(), "seed": "1" });
    assert_eq!(ask(&mut lab, not)["happened"], false);
}

#[test]
fn messages_are_given_for_the_time_that_is_shown_and_again_for_an_earlier_one() {
    let mut lab = lab();
    let request = |from: u32| json!({ "ask": "packets", "scenario": killed(), "seed": "1", "from": from, "to": from + 500 });
    let later = ask(&mut lab, request(3_000));
    let earlier = ask(&mut lab, request(1_000));
    let count = earlier["packets"].as_array().expect("packets").len();
    assert!(
        count > 10 && earlier["packets"][0][4].as_str().is_some_and(|kind| kind == "ping" || kind == "pong")
    );
    assert_eq!(ask(&mut lab, request(3_000)), later);
}

#[test]
fn what_cannot_be_answered_is_refused_with_a_reason() {
    let mut lab = lab();
    let too_large = json!({ "name": "x", "cluster": { "masters": 150, "replicas": 1 } });
    let requests = [
        (json!({ "ask": "dance" }), "no answer"),
        (json!({ "ask": "run" }), "needs a \"scenario\""),
        (json!({ "ask": "run", "scenario": { "name": "x", "until": "yesterday" } }), "yesterday"),
        (json!({ "ask": "run", "scenario": too_large }), "300 nodes"),
        (json!({ "ask": "run", "scenario": { "name": "x" }, "seed": "-1" }), "64 bits"),
        (json!({ "ask": "open", "name": "nothing" }), "no embedded scenario"),
        (json!({ "ask": "why", "scenario": { "name": "x" }, "event": "rain", "until": 1 }), "no event rain"),
    ];
    for (request, reason) in requests {
        let answer = ask(&mut lab, request);
        assert!(answer["error"].as_str().is_some_and(|error| error.contains(reason)), "{answer}");
    }
    assert!(lab.answer("{", &|| true).contains("not JSON"));
    let long = json!({ "ask": "run", "scenario": { "name": "x" } }).to_string();
    assert!(lab.answer(&long, &|| false).contains("too long"));
    let endless = json!({ "name": "x", "until": "80000h" });
    for request in [
        json!({ "ask": "packets", "scenario": endless, "from": 1e11, "to": 1e11 }),
        json!({ "ask": "table", "scenario": endless, "side": "beliefs", "at": 1e11 }),
    ] {
        assert!(lab.answer(&request.to_string(), &|| false).contains("too long"));
    }
}

#[test]
fn the_lab_begins_with_its_scenario_and_opens_others() {
    let mut lab = lab();
    let start = ask(&mut lab, json!({ "ask": "start" }));
    assert_eq!((&start["seed"], &start["scenario"]["name"]), (&json!("7"), &json!("x")));
    assert_eq!(start["lessons"], json!([{ "name": "course/1-x", "title": "x" }]));
    assert_eq!(ask(&mut lab, json!({ "ask": "open", "name": "course/1-x" }))["seed"], "1");
    assert_eq!(start["servers"][7], json!(["valkey-9.1", "Valkey 9.1.0"]));
    let words = start["glossary"].as_array().expect("a list").iter().map(|entry| &entry[0][0]);
    assert!(words.filter(|word| ["PFAIL", "epoch", "rank"].iter().any(|it| *word == it)).count() == 3);
}

#[test]
fn a_lesson_stops_the_run_and_says_why_if_it_cannot() {
    let lesson = r#"{ "name": "x", "until": "8s", "lesson": [
        { "at": "2s", "says": ["one", "two"], "shows": "slots", "question": { "asks": "Why?", "answers": [
            { "says": "a", "right": true, "reply": "yes" }, { "says": "b", "reply": "no" }] } },
        { "event": "promoted", "says": "never" }] }"#;
    let answer = ask(&mut lab(), json!({ "ask": "lesson", "scenario": lesson }));
    let [first, second] = answer["steps"].as_array().expect("steps").as_slice() else { panic!("{answer}") };
    assert_eq!((first["t"].as_f64(), &first["says"]), (Some(2000.0), &json!(["one", "two"])));
    assert_eq!(first["shows"]["side"], "slots");
    assert_eq!(first["question"]["answers"][0], json!({ "says": "a", "right": true, "reply": "yes" }));
    assert!(second["t"].is_null() && second["says"][0].as_str().is_some_and(|it| it.contains("promoted")));
}

/// The page shows this paragraph in large type.
#[test]
fn each_step_of_the_course_begins_with_one_or_two_sentences() {
    for lesson in crate::library::ALL.iter().filter(|it| lesson::number_of(it.name).is_some()) {
        for step in scenario(lesson.text).expect("it is sound").lesson {
            let point = step.says.lines().next().expect("a step has a text");
            assert!(point.split(". ").count() <= 2 && point.len() <= 160, "{}: {point}", lesson.name);
        }
    }
}

/// If it fails because runs have changed on purpose, another seed of `split-vote.json` shows it.
#[test]
fn the_split_vote_is_one() {
    let mut lab = lab();
    let opened = ask(&mut lab, json!({ "ask": "open", "name": "lab/split-vote" }));
    let run = ask(&mut lab, json!({ "ask": "run", "scenario": opened["scenario"], "seed": opened["seed"] }));
    let [first, second] = run["elections"].as_array().expect("elections").as_slice() else { panic!("{run}") };
    assert!(
        first["winner"].is_null() && first["why"].as_str().is_some_and(|why| why.contains("split")),
        "{first}"
    );
    let why = first["why"].as_str().expect("a text");
    assert!(
        why.contains("n3 refused n5: the voter recently voted") && !why.contains("already voted"),
        "{why}"
    );
    assert!(second["winner"].is_u64(), "{second}");
}

/// The title of an answer at a time in the run of [`killed`], with n6 killed 100 ms after n1, and all that it says.
fn answered(question: Value, until: u32) -> (String, String) {
    let mut scenario = killed();
    let also = json!({ "at": "2100ms", "crash": "n6" });
    scenario["timeline"].as_array_mut().expect("a list").push(also);
    let mut request = json!({ "ask": "why", "scenario": scenario, "seed": "1", "until": until });
    request.as_object_mut().expect("an object").extend(question.as_object().expect("an object").clone());
    let answer = ask(&mut lab(), request);
    (answer["title"].as_str().expect("a title").to_owned(), answer.to_string())
}

#[test]
fn a_belief_is_explained_by_what_this_node_learned_of_that_one() {
    let belief = |of: &str, until| answered(json!({ "node": "n2", "belief": of }), until);
    for (dead, other) in [("n1", "n6"), ("n6", "n1")] {
        let (title, answer) = belief(dead, 8_000);
        assert_eq!(title, format!("why n2 has marked {dead} as failed"));
        assert!(
            answer.contains(&format!("{dead} as failed")) || answer.contains(&format!("{dead} has failed"))
        );
        assert!(!answer.contains(&format!("{other} is killed")), "{answer}");
    }
    let (title, answer) = belief("n3", 8_000);
    assert_eq!(title, "why n2 does not think that n3 is down");
    assert!(answer.contains("to n3 has gone unanswered for the whole node timeout"), "{answer}");
    assert!(belief("n1", 2_500).1.contains("n1 has been silent for 0.5 s"));
}

#[test]
fn what_is_missing_can_be_asked_about() {
    let (title, answer) = answered(json!({ "successor": "n1" }), 2_500);
    assert_eq!(title, "why nobody has replaced n1");
    assert!(answer.contains("has not noticed yet that n1 is gone"), "{answer}");
    let (title, answer) = answered(json!({ "successor": "n1" }), 8_000);
    assert!(title.ends_with("replaced n1") && answer.contains("2 were needed"), "{title}: {answer}");
    let winner = title.split(' ').nth(1).expect("a name");
    let loser = if winner == "n4" { "n7" } else { "n4" };
    let (title, answer) = answered(json!({ "candidate": loser }), 8_000);
    assert_eq!(title, format!("why {loser} did not ask for votes"));
    assert!(answer.contains("the random delay decided"), "{answer}");
    let role = |node: &str| answered(json!({ "role": node }), 8_000);
    assert_eq!(role("n1").0, "why n1 is not running");
    assert!(role("n2").1.contains("from the beginning"));
    assert!(role("n5").1.contains("n5 replicates n2, and considers n2 healthy"));
    assert_eq!(role(winner).0, format!("why {winner} is a master"));
    assert_eq!(role(loser).0, format!("why {loser} is not a master"));
    let (title, answer) = answered(json!({ "service": "n1" }), 3_000);
    assert!(title == "why n1 did not serve" && answer.contains("is killed"), "{answer}");
}

#[test]
#[ignore = "slow"]
fn the_reason_for_a_winner_agrees_with_the_offsets_on_every_version_dv_16() {
    let mut ties = 0;
    for (_, version, _) in rcsim_protocol::Version::ALL {
        for seed in 1..=6 {
            let mut scenario = killed();
            scenario["cluster"]["version"] = (*version).into();
            scenario["clients"] = json!([{ "name": "c1", "rate": "50/s" }]);
            let run =
                ask(&mut lab(), json!({ "ask": "run", "scenario": scenario, "seed": seed.to_string() }));
            for election in run["elections"].as_array().expect("elections") {
                let candidates = election["candidates"].as_array().expect("candidates");
                let offset = |wins: bool| {
                    candidates
                        .iter()
                        .find(|it| (it["place"] == election["winner"]) == wins)
                        .map(|it| it["offset"].as_i64())
                };
                let why = election["why"].as_str().expect("a reason");
                assert!(
                    !why.contains("had more of") || offset(true) > offset(false),
                    "{version} {seed}: {why}"
                );
                assert!(
                    !why.contains("the same data") || offset(true) == offset(false),
                    "{version} {seed}: {why}"
                );
                assert!(!why.starts_with("No replica has asked"), "{version} {seed}: {why}");
                let is_tie = why.contains("the smaller node id goes first");
                assert!(!is_tie || version.starts_with("valkey"), "{version} {seed}: {why}");
                ties += usize::from(is_tie);
            }
        }
    }
    assert!(ties >= 3, "only {ties} ties");
}

#[test]
fn the_footer_names_lost_writes_and_why_explains_them() {
    let mut scenario = killed();
    scenario["clients"] = json!([{ "name": "app", "near": "n1", "concurrency": 100 }]);
    scenario["timeline"] = json!([{ "at": "1s", "partition": [["n1"], ["*"]], "for": "4s" }]);
    let mut lab = lab();
    let run = ask(&mut lab, json!({ "ask": "run", "scenario": scenario }));
    let lost = format!("{} acknowledged writes", run["lost"]);
    let row = &run["answer"]["rows"][2];
    assert!(row["fine"] == false && row["lines"][0].as_str().is_some_and(|it| it.contains(&lost)), "{row}");
    let answer = ask(&mut lab, json!({ "ask": "why", "scenario": scenario, "until": 0, "losses": true }));
    assert_eq!(answer["title"], format!("why {lost} were lost"));
    let cause = answer["remarks"][0].as_str().unwrap_or_default();
    assert!(cause.starts_with("cause: ") && cause.ends_with("[partition-1: for 4s]"), "{answer:#}");
}

#[test]
fn a_paste_with_thousands_of_nodes_is_refused_before_it_is_read() {
    let line = |number: u32| {
        format!("{number:040x} 10.0.0.1:{number}@{} master - 0 0 1 connected\n", number + 10_000)
    };
    let answer =
        ask(&mut lab(), json!({ "ask": "doctor", "text": (1..=3_000).map(line).collect::<String>() }));
    assert!(
        answer["error"].as_str().is_some_and(|it| it.starts_with("the text has 3000 different IDs")),
        "{answer}"
    );
}

#[test]
fn an_explanation_follows_gossip_from_teller_to_teller() {
    let scenario = crate::library::find("course/02-gossip-spreads-the-news").expect("it is built in").text;
    let question =
        json!({ "ask": "why", "scenario": scenario, "event": "node-added", "node": "n6", "until": 20_000 });
    let answer = ask(&mut lab(), question);
    let [.., first, second] = answer["steps"].as_array().expect("steps").as_slice() else {
        panic!("{answer}")
    };
    assert_eq!((&first["who"], &first["why"]), (&json!(["n4"]), &json!("through gossip, told by n1")));
    assert_eq!((&second["who"], &second["why"]), (&json!(["n6"]), &json!("through gossip, told by n4")));
}
