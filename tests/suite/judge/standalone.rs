//! A run without a cluster is judged by fewer invariants, but a server that loses data is still found.

use rcsim::LossCause;
use rcsim::internal::{HostEvent, Internals};
use rcsim::prelude::*;

use super::findings;

/// One server without cluster mode.
const SCENARIO: &str = r#"{
    "name": "one server",
    "cluster": {
        "masters": 1,
        "replicas": 0,
        "formed": false,
        "settings": { "cluster-enabled": "no", "appendonly": "yes", "appendfsync": "FSYNC" },
        "without": [WITHOUT]
    },
    "hosts": ["app"]
}"#;

/// The server loses power twice while an application writes to it.
fn run(fsync: &str, without: &str) -> Summary {
    let text = SCENARIO.replace("FSYNC", fsync).replace("WITHOUT", without);
    let mut simulation = Simulation::from_scenario(&rcsim::parse(&text).unwrap(), 1);
    let host = simulation.add_host("app").unwrap();
    for round in 0..2 {
        simulation.run_for(Span::from_secs(1));
        let stream = simulation.with_hosts(|hosts| hosts.connect(host, "n1", 6379));
        simulation.run_for(Span::from_millis(10));
        for key in 0..500 {
            simulation.with_hosts(|hosts| {
                hosts.write(host, stream, format!("SET key:{round}:{key} some-value\r\n").as_bytes())
            });
            simulation.run_for(Span::from_millis(5));
        }
        let events = simulation.with_hosts(|hosts| hosts.take_events());
        assert!(events.iter().any(|(_, event)| matches!(event, HostEvent::Data(..))), "round {round}");
        simulation.power_off("n1").unwrap();
        simulation.restart("n1").unwrap();
    }
    simulation.run_for(Span::from_secs(1));
    simulation.summary()
}

#[test]
fn a_server_that_replies_before_its_fsync_loses_writes_without_an_allowed_cause() {
    let sound = run("always", "");
    assert_eq!(findings(&sound), [""; 0]);
    assert_eq!(sound.losses, []);
    let broken = run("always", r#""always-is-synced""#);
    assert_eq!(broken.losses.first().map(|loss| loss.cause), Some(LossCause::Unknown));
}

#[test]
fn a_server_that_cannot_load_its_own_aof_violates_s17() {
    assert_eq!(findings(&run("no", "")), [""; 0]);
    assert!(findings(&run("no", r#""torn-tail-is-cut""#)).contains(&"S17".to_owned()));
}
