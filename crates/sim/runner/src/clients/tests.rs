//! Tests of clients with failed, overdue or slow operations, in complete runs.

use rcsim_observe::{ClientFailureKind, Summary};

use crate::{Options, run};

/// Runs three masters with a replica each, one client and these events.
fn run_with(client: &str, timeline: &str, rest: &str) -> Summary {
    let text = format!(
        r#"{{ "name": "clients", "cluster": {{ "masters": 3, "replicas": 1, "settings": {{ "cluster-node-timeout": "5s" }} }},
              "clients": [{{ "name": "app", {client} }}], "timeline": [{timeline}], {rest} }}"#
    );
    let scenario = rcsim_scenario::parse(&text, "clients", &crate::vocabulary())
        .unwrap_or_else(|errors| panic!("{}", errors.render(rcsim_scenario::Colour::Plain)));
    run(&scenario, &Options::seeded(1))
}

/// The failures of one kind: number and reason.
fn failures(run: &Summary, kind: ClientFailureKind) -> Vec<(u64, &str)> {
    let wanted = run.client_failures.iter().filter(|failure| failure.kind == kind);
    wanted.map(|failure| (failure.count, &*failure.why)).collect()
}

#[test]
fn a_client_that_stays_with_a_dead_master_misses_its_availability() {
    let run = run_with(
        r#""profile": "lettuce@6", "rate": "50/s""#,
        r#"{ "at": "20s", "crash": "n1" }"#,
        r#""until": "180s", "expect": [{ "availability": "99%", "client": "app" }, { "availability": "10%" }]"#,
    );
    let held: Vec<Option<bool>> = run.expectations.iter().map(|it| it.held()).collect();
    assert_eq!(held, [Some(false), Some(true)], "{:?}", run.expectations);
    // A third of the 8,000 requests since the crash are for n1. They time out after a minute.
    assert!((2_400..=2_900).contains(&(run.clients.failed + run.clients.unanswered)), "{:?}", run.clients);
    let [app] = run.availability.as_slice() else { panic!("{:?}", run.availability) };
    let clients = run.clients;
    let due = clients.ok + clients.failed + clients.unknown + clients.unanswered;
    assert_eq!((&*app.client, app.answered, app.operations), ("app", clients.ok, due));
    assert_eq!(failures(&run, ClientFailureKind::Hanging), [(clients.unanswered, "connection refused")]);
    let stuck = run.client_failures.iter().find(|failure| failure.kind == ClientFailureKind::Hanging);
    let node = stuck.and_then(|failure| failure.node).map(|node| run.names.place(node));
    assert_eq!(node.as_deref(), Some("n1"));
}

#[test]
fn a_client_that_is_slow_at_the_end_owes_nothing() {
    for pacing in ["paced", "open", "closed"] {
        let client = format!(r#""rate": "50/s", "pacing": "{pacing}""#);
        let run = run_with(&client, r#"{ "at": "19500ms", "pause": "n1" }"#, r#""until": "20s""#);
        assert_eq!(
            (run.clients.unanswered, run.client_failures.len()),
            (0, 0),
            "{pacing}: {:?}",
            run.clients
        );
    }
}

#[test]
fn operations_due_during_a_pause_are_unanswered() {
    let pause = r#"{ "at": "5s", "pause": "app", "for": "4s" }"#;
    let run = run_with(r#""rate": "100/s""#, pause, r#""until": "20s""#);
    let skipped = failures(&run, ClientFailureKind::NotSent);
    let [(count, "the client was paused")] = skipped.as_slice() else { panic!("{skipped:?}") };
    assert!((390..=400).contains(count), "{count}");
    assert_eq!(run.clients.unanswered, *count);
}

#[test]
fn the_reason_of_a_failure_is_the_error_of_the_node() {
    let run = run_with(
        r#""rate": "100/s", "retries": 0"#,
        r#"{ "at": "10s", "crash": "n1" }, { "at": "10s", "crash": "n4" }"#,
        r#""until": "30s""#,
    );
    let failed = failures(&run, ClientFailureKind::Failed);
    assert!(failed.iter().any(|(_, why)| *why == "CLUSTERDOWN The cluster is down"), "{failed:?}");
    assert!(failed.iter().any(|(_, why)| *why == "connection refused"), "{failed:?}");
    let told: u64 = failed.iter().map(|(count, _)| count).sum();
    assert_eq!(told, run.clients.failed, "every failure has its reason");
}
