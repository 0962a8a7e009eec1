//! Tests of scripts in the host network that call nodes at their published ports.

use super::compose_model::Folder;
use crate::compose::{ComposeProject, Imported};

/// The import of these services, and of a service in the host network with this script.
fn import(services: &str, script: &str) -> Result<Imported, String> {
    let main = format!(
        "services:\n{services}  init: {{image: 'redis:7', network_mode: host, command: [sh, -c, '{script}']}}"
    );
    Folder(&[("compose.yaml", &main)]).import(&ComposeProject::default())
}

/// A node that publishes its port 6379 as this port.
fn node(name: &str, published: u16, more: &str) -> String {
    format!(
        "  {name}: {{image: 'redis:7', command: 'redis-server --cluster-enabled yes', ports: ['{published}:6379']{more}}}\n"
    )
}

#[test]
fn localhost_leads_to_the_node_that_publishes_the_port() {
    let imported = import(&node("a", 7100, ""), "redis-cli -p 7100 cluster addslotsrange 0 16383");
    let cluster = imported.expect("it is imported").scenario.cluster;
    let published: Vec<_> =
        cluster.nodes[0].published.iter().map(|it| (it.address.to_string(), it.port, it.to)).collect();
    assert_eq!(published, [("127.0.0.1".to_owned(), 7100, 6379)]);
}

#[test]
fn a_port_of_localhost_with_two_meanings_is_refused() {
    let check = ", healthcheck: {test: 'redis-cli ping'}";
    let waiting = "  app: {image: x, depends_on: {b: {condition: service_healthy}}}\n";
    let services = node("a", 6379, "") + &node("b", 6380, check) + waiting;
    let said = import(&services, "redis-cli ping").map(|_| ()).expect_err("it is refused");
    assert!(said.contains("port 6379 of localhost"), "{said}");
}

#[test]
fn nodes_meet_at_localhost_only_within_one_container() {
    let creation = "redis-cli --cluster create 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003 --cluster-yes";
    let apart = node("a", 7001, "") + &node("b", 7002, "") + &node("c", 7003, "");
    let said = import(&apart, creation).map(|_| ()).expect_err("it is refused");
    assert!(said.contains("cannot meet at 127.0.0.1"), "{said}");
    let together = "  box: {image: 'redis:7', ports: ['7001-7003:7001-7003'], command: [sh, -c, 'for p in 7001 7002 7003; \
                    do redis-server --port $$p --cluster-enabled yes --cluster-config-file $$p.conf & done; wait']}\n";
    assert_eq!(import(together, creation).map(|imported| imported.creation), Ok(None));
}
