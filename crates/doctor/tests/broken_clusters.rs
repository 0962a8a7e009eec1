//! The answers for clusters that are broken: the state in which each scenario of `scenarios/regressions` ends, as a person
//! would paste it.

use std::path::Path;

use rcsim::Simulation;
use rcsim_doctor::{ClusterState, report, views};

/// What all running nodes answer to CLUSTER NODES at the end of a scenario.
fn pasted(text: &str) -> String {
    let scenario = rcsim::parse(text).expect("the scenario is sound");
    let mut cluster = Simulation::from_scenario(&scenario, scenario.seed.unwrap_or(1));
    cluster.run_for(scenario.until);
    let names: Vec<String> = cluster.nodes().into_iter().map(|node| node.name).collect();
    let reply = |name: &String| cluster.command(name, ["CLUSTER", "NODES"]).expect("it is a node");
    names
        .iter()
        .filter_map({
            let mut reply = reply;
            move |name| reply(name)
        })
        .map(|reply| reply.to_string())
        .collect()
}

#[test]
fn the_state_after_each_regression_gets_an_answer() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/regressions");
    let mut files: Vec<_> =
        std::fs::read_dir(folder).expect("it is there").flatten().map(|it| it.path()).collect();
    files.sort();
    assert!(files.len() > 50);
    // Every sixteenth: together they take minutes.
    for file in files.iter().step_by(16) {
        let text = pasted(&std::fs::read_to_string(file).expect("it can be read"));
        let state = ClusterState::of(
            views(&text).unwrap_or_else(|error| panic!("{}: {error}\n{text}", file.display())),
        );
        let answer = report(&state);
        println!("#### {}\n{answer}", file.display());
        assert!(answer.contains("what happens without intervention"), "{}: {answer}", file.display());
        assert!(!answer.contains("nothing that was tried"), "{}: {answer}", file.display());
    }
}

/// Three masters, and a replica of the first, which has been down for the given time.
fn without_first_master(down_for_s: i64) -> String {
    let now = 1_700_000_000_000_i64;
    let id = |number: usize| number.to_string().repeat(40);
    let gone = now - down_for_s * 1_000;
    format!(
        "{} 10.0.0.1:6379@16379 master,fail - {gone} {gone} 1 disconnected 0-5460\n\
         {} 10.0.0.2:6379@16379 myself,master - 0 {now} 2 connected 5461-10922\n\
         {} 10.0.0.3:6379@16379 master - 0 {now} 3 connected 10923-16383\n\
         {} 10.0.0.4:6379@16379 slave {} 0 {now} 1 connected\n",
        id(1),
        id(2),
        id(3),
        id(4),
        id(1)
    )
}

fn answer(text: &str) -> String {
    report(&ClusterState::of(views(text).expect("it is CLUSTER NODES")))
}

#[test]
fn a_replica_whose_data_are_too_old_is_put_in_charge_by_hand() {
    let soon = answer(&without_first_master(10));
    assert!(soon.contains("n4 takes over after"), "{soon}");
    let late = answer(&without_first_master(36_000));
    for expected in [
        "n1 is down for about 10 hours, and no node serves its slots 0-5460; n4 could take over",
        "n4 does not take over from n1: ",
        "start n1 (10.0.0.1:6379) again",
        "redis-cli -h 10.0.0.4 -p 6379 CLUSTER FAILOVER TAKEOVER",
    ] {
        assert!(late.contains(expected), "{expected}\n{late}");
    }
}

#[test]
fn an_old_id_that_keeps_coming_back_is_forgotten_everywhere() {
    let old = "f".repeat(40);
    let text = without_first_master(10).replace("master,fail", "master").replace("disconnected", "connected");
    let answer = answer(&format!("{text}{old} 10.0.0.4:6379@16379 master,fail - 1 1 0 disconnected\n"));
    assert!(answer.contains(&format!("still know 10.0.0.4:6379 by its old id, {old}")), "{answer}");
    assert!(answer.contains(&format!("CLUSTER FORGET {old}\n      all slots are served")), "{answer}");
}

#[test]
fn the_state_can_be_kept_as_a_scenario() {
    let state = ClusterState::of(views(&without_first_master(10)).expect("it is CLUSTER NODES"));
    let scenario = state.to_scenario();
    let read = rcsim::parse(&scenario.to_json()).expect("it is sound");
    assert_eq!(read.cluster, scenario.cluster);
    let formed = scenario.to_json().replace("\"formed\": false", "\"formed\": true");
    let refused = rcsim::parse(&formed).expect_err("a formed cluster has its own files").to_string();
    assert!(refused.contains("say \"formed\": false"), "{refused}");
}

/// CLUSTER NODES of all nodes in the middle of a scenario of `scenarios/regressions`.
fn pasted_at(name: &str, seconds: u64) -> String {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/regressions").join(name);
    let text = std::fs::read_to_string(file).expect("it is there");
    pasted(&text.replace("\"until\": \"80s\"", &format!("\"until\": \"{seconds}s\"")))
}

#[test]
fn a_replica_with_slots_is_put_right_at_the_node_that_believes_it_sl_9() {
    let answer = answer(&pasted_at("SL-09-a-replica-with-slots.json", 24));
    assert!(answer.contains("which node owns the slots 0-5460? "), "{answer}");
    assert!(answer.contains("redis-cli -h 10.0.0.3 -p 6379 CLUSTER SETSLOT SLOT NODE "), "{answer}");
}

#[test]
fn a_replica_that_should_have_taken_over_long_ago_may_never_do_so_nc_4() {
    let text = pasted_at("NC-04-a-promotion-is-told-before-it-is-durable.json", 60);
    let all = answer(&text);
    assert!(all.contains("no node serves its slots 0-5460"), "{all}");
    assert!(all.contains("it never does, and this helps: redis-cli -h 10.0.0.4"), "{all}");
}

#[test]
fn slots_without_an_owner_are_given_away_by_fix_and_nothing_useless_is_proposed() {
    let text = without_first_master(40).replace(" 0-5460", "");
    let answer = answer(&text);
    assert!(
        answer.contains("--cluster fix 10.0.0.2:6379 --cluster-fix-with-unreachable-masters"),
        "{answer}"
    );
    assert!(!answer.contains("      0 of 16384 slots are served"), "{answer}");
}
