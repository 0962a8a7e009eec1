//! `--standalone`: a server without cluster mode, in place of the cluster or beside it.

use std::net::Ipv4Addr;

use rcsim_scenario::{NodeOverride, PublishedPort, Scenario};
use serde_json::{Value, json};

use crate::exit::CommandError;
use crate::input::arguments::TestArguments;

/// The port at which the server listens on its own host.
const OWN_PORT: u16 = 6379;

/// Whether the server takes the place of the cluster, because no other argument asks for one.
pub(super) fn is_alone(arguments: &TestArguments) -> bool {
    arguments.standalone.is_some() && arguments.scenario.is_none() && arguments.program.port.is_none()
}

/// The `cluster` of a scenario with the server alone.
pub(super) fn cluster_if_alone(arguments: &TestArguments) -> Option<Value> {
    let port = arguments.standalone?;
    if !is_alone(arguments) {
        return None;
    }
    // In real time, the gateway opens the port.
    let published = match arguments.real_time {
        true => json!([]),
        false => json!([{ "address": "0.0.0.0", "port": port, "to": OWN_PORT }]),
    };
    Some(json!({
        "masters": 1,
        "replicas": 0,
        "formed": false,
        "settings": { "cluster-enabled": "no" },
        "nodes": [{ "name": "n1", "published": published }],
    }))
}

/// Adds the server beside a scenario's cluster, as a further extra node.
pub(super) fn add_beside(scenario: &mut Scenario, port: u16) -> Result<(), CommandError> {
    if let Some(node) = scenario.cluster.nodes.iter().find(|node| has_local_port(node, port)) {
        return Err(CommandError::Message(format!(
            "--standalone cannot have the port {port} of localhost, because {} has it; choose another one with \
             --standalone=PORT",
            node.name
        )));
    }
    let settings = [("cluster-enabled", "no".to_owned()), ("port", OWN_PORT.to_string())];
    scenario.cluster.extra += 1;
    scenario.cluster.nodes.push(NodeOverride {
        name: format!("e{}", scenario.cluster.extra),
        settings: settings.into_iter().map(|(name, value)| (name.to_owned(), value)).collect(),
        published: vec![PublishedPort { address: Ipv4Addr::UNSPECIFIED.into(), port, to: OWN_PORT }],
        ..NodeOverride::default()
    });
    Ok(())
}

fn has_local_port(node: &NodeOverride, port: u16) -> bool {
    let own_port = ("port".to_owned(), port.to_string());
    let listens = node.address.is_some_and(|it| it.is_loopback()) && node.settings.contains(&own_port);
    listens || node.published.iter().any(|it| it.address.is_unspecified() && it.port == port)
}
