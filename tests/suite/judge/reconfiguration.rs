//! The checkers follow CONFIG SET and CLIENT PAUSE from outside the timeline, as from a client of `serve`.

use rcsim::prelude::*;
use rcsim_observe::Summary;
use rcsim_protocol::Command;

use super::findings;

const SECOND: Span = Span::from_secs(1);

fn send(cluster: &mut Simulation, node: &str, line: &str) {
    let client = cluster.add_external_client("outside");
    let connection = cluster.open(client, node).unwrap();
    cluster.run_for(Span::from_millis(20));
    cluster.send(client, connection, Command::new(line.split(' ')));
    cluster.run_for(SECOND);
}

fn with_log(cluster: &str, policy: &str) -> Scenario {
    rcsim::parse(&format!(
        r#"{{ "name": "x", "clients": [{{ "name": "shop", "rate": "40/s" }}],
              "cluster": {{ {cluster} "settings": {{ "appendonly": "yes", "appendfsync": "{policy}" }} }} }}"#
    ))
    .unwrap()
}

fn assert_no_alarm_without_log(mut cluster: Simulation) {
    send(&mut cluster, "n1", "CONFIG SET appendonly no");
    cluster.run_for(Span::from_secs(2));
    send(&mut cluster, "n1", "SHUTDOWN NOSAVE NOW");
    cluster.restart("n1").unwrap();
    cluster.run_for(Span::from_secs(4));
    let run = cluster.summary();
    assert!(!run.losses.is_empty());
    assert!(run.findings.iter().all(|it| it.known_as.is_some()), "{:?}", findings(&run));
}

#[test]
fn a_log_that_was_switched_off_need_not_have_later_writes() {
    assert_no_alarm_without_log(Simulation::from_scenario(&with_log("", "always"), 1));
}

#[test]
#[ignore = "needs server binaries"]
fn a_log_that_was_switched_off_in_a_binary_need_not_have_later_writes() {
    for path in crate::binaries::binaries() {
        let servers = rcsim::binaries::Servers::all(&path).unwrap();
        assert_no_alarm_without_log(
            Simulation::from_scenario_with(&with_log("", "always"), 1, &servers).unwrap(),
        );
    }
}

#[test]
fn a_log_must_keep_the_promise_of_its_new_setting() {
    for (bug, is_found) in [("", false), (r#""without": ["always-is-synced"],"#, true)] {
        // A power loss may spare unsynced writes.
        let fails = |seed| {
            let mut cluster = Simulation::from_scenario(&with_log(bug, "no"), seed);
            send(&mut cluster, "n1", "CONFIG SET appendfsync always");
            cluster.power_off("n1").unwrap();
            cluster.restart("n1").unwrap();
            cluster.run_for(SECOND);
            findings(&cluster.summary()).contains(&"S17".to_owned())
        };
        assert_eq!((1..=4).any(fails), is_found);
    }
}

/// The manual failover from n1 to n4 gets no votes, and meanwhile a node gets a CLIENT PAUSE.
fn pause_during_failover(cluster: &str, node: &str) -> Summary {
    let text = format!(
        r#"{{ "name": "x", "cluster": {{ {cluster} }}, "timeline": [
            {{ "at": "0s", "network": {{ "between": ["n4", ["n2", "n3"]], "drop": "auth-req" }}, "for": "30s" }},
            {{ "at": "1s", "cli": "-h n4 CLUSTER FAILOVER" }}] }}"#
    );
    let mut cluster = Simulation::from_scenario(&rcsim::parse(&text).unwrap(), 1);
    cluster.run_for(Span::from_secs(2));
    send(&mut cluster, node, "CLIENT PAUSE 40000 WRITE");
    cluster.run_for(Span::from_secs(12));
    cluster.summary()
}

#[test]
fn a_client_pause_excuses_only_the_master_that_executes_it() {
    let run = pause_during_failover("", "n1");
    assert!(run.findings.is_empty() && run.judgement().why_unjudged("L7").is_some());
    assert_eq!(findings(&pause_during_failover(r#""without": ["pause-ends"]"#, "n2")), ["L7"]);
}
