//! Searches a grid of the allowed changes to each built-in exercise for a solution that contradicts its lesson.

use super::*;

/// The keys of an answer, and whether it does what the exercise teaches.
type Attempt = (Value, bool);

fn search(number: usize, attempts: Vec<Attempt>) {
    let (name, text) = BUILT_IN[number - 1];
    let exercise = answer::scenario(text).expect("it is valid");
    let grader = Grader::of(&exercise).expect("an exercise");
    let solves = |attempt: &&Value| {
        let mut file = (*attempt).clone();
        file["answer-to"] = name.into();
        let (scenario, _) = Answer::of_file(&file).and_then(|it| grader.apply(&it)).expect("it is allowed");
        grader.runs(&scenario, &|| true).all(|(_, goals)| goals.iter().all(|goal| goal.is_met))
    };
    let those = |is_taught: bool| attempts.iter().filter(move |it| it.1 == is_taught).map(|it| &it.0);
    assert_eq!(those(false).find(solves), None, "this solves {name}");
    assert!(those(true).any(|it| solves(&it)), "the grid has no solution of {name}");
}

fn product<A: Clone, B: Clone>(one: &[A], other: &[B]) -> Vec<(A, B)> {
    one.iter().flat_map(|a| other.iter().map(|b| (a.clone(), b.clone()))).collect()
}

fn pairs<T>(all: &[T]) -> impl Iterator<Item = (&T, &T)> {
    all.iter().enumerate().flat_map(|(index, one)| all[index + 1..].iter().map(move |other| (one, other)))
}

/// Drops or delays the first such message between a candidate and another node after the crash.
fn hit(kind: &str, candidate: &str, other: &str, latency: Option<&str>) -> Value {
    let between = if ["auth-req", "ping"].contains(&kind) { [candidate, other] } else { [other, candidate] };
    let mut fault = json!({ "between": between, "one-way": true, "count": 1, "skip": 0 });
    match latency {
        Some(latency) => (fault["messages"], fault["latency"]) = (kind.into(), latency.into()),
        None => fault["drop"] = kind.into(),
    }
    json!({ "at": "1s", "network": fault })
}

#[test]
#[ignore = "slow"]
fn the_timeout_must_outlast_the_pause() {
    let timeouts = [1, 10, 100, 10_000, 60_000].into_iter().chain((500..=4_000).step_by(250));
    let attempt =
        |ms: u32| (json!({ "settings": { "cluster-node-timeout": ms } }), (3_000..10_000).contains(&ms));
    search(1, timeouts.map(attempt).collect());
}

#[test]
#[ignore = "slow"]
fn only_a_plain_failover_before_the_kill_plans_a_shutdown() {
    let commands = product(&["n1", "n4", "n5"], &["", " FORCE", " TAKEOVER"]);
    let attempts =
        product(&[6_001, 5_001, 4_980, 2_000, 1], &commands).into_iter().map(|(ms, (node, mode))| {
            let action =
                json!({ "at": format!("{ms}ms"), "cli": format!("-h {node} CLUSTER FAILOVER{mode}") });
            (json!({ "actions": [action] }), ms < 5_000 && node == "n4" && mode.is_empty())
        });
    search(2, attempts.collect());
}

#[test]
#[ignore = "long"]
fn only_the_loss_of_two_voters_stops_the_failover() {
    let messages = product(&["auth-req", "auth-ack", "fail", "ping", "pong"], &["n2", "n3", "n4", "n7"]);
    let costs_vote = |(kind, node): &(&str, &str)| kind.starts_with("auth") && *node != "n7";
    let attempts = pairs(&messages).map(|(one, other)| {
        let actions = [one, other].map(|(kind, node)| hit(kind, "n6", node, None));
        (json!({ "actions": actions }), costs_vote(one) && costs_vote(other) && one.1 != other.1)
    });
    search(3, attempts.collect());
}

#[test]
#[ignore = "long"]
fn only_a_timeout_that_rides_out_the_partition_loses_few_writes() {
    let others = product(&[0, 1], &["yes", "no"]);
    let attempts =
        product(&[1, 2, 3, 4, 5, 8, 20, 60], &others).into_iter().map(|(seconds, (replicas, coverage))| {
            let settings = json!({
                "cluster-node-timeout": seconds * 1_000, "cluster-require-full-coverage": coverage,
                "min-replicas-to-write": replicas, "min-replicas-max-lag": 1,
            });
            (json!({ "settings": settings }), seconds == 8)
        });
    search(4, attempts.collect());
}

#[test]
#[ignore = "long"]
fn a_vote_splits_only_if_each_voter_misses_another_request() {
    let fates = product(&["auth-req", "auth-ack", "ping"], &[None, Some("1s")]);
    let messages = product(&fates, &product(&["n4", "n7"], &["n2", "n3"]));
    let attempts = pairs(&messages).map(|(one, other)| {
        let actions =
            [one, other].map(|((kind, latency), (candidate, voter))| hit(kind, candidate, voter, *latency));
        let are_requests = [one, other].iter().all(|((kind, _), _)| *kind == "auth-req");
        let [(candidate, voter), (rival, other_voter)] = [one.1, other.1];
        (json!({ "actions": actions }), are_requests && candidate != rival && voter != other_voter)
    });
    search(5, attempts.collect());
}

#[test]
#[ignore = "long"]
fn the_rumour_needs_another_master_that_cannot_reach_its_subject() {
    let nodes = ["n1", "n2", "n3", "n4", "n5", "n6"];
    let mut partitions = Vec::from_iter(nodes.map(|node| json!([[node], ["*"]])));
    partitions.extend(pairs(&nodes).flat_map(|(a, b)| [json!([[a], [b]]), json!([[a, b], ["*"]])]));
    let attempts = product(&partitions, &["2s", "3s", "10s"]).into_iter().map(|(sides, length)| {
        (
            json!({ "actions": [{ "at": "1s", "partition": sides, "for": length }] }),
            sides == json!([["n1"], ["n2"]]),
        )
    });
    search(6, attempts.collect());
}
