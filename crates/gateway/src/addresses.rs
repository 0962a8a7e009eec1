//! Gives the nodes of a scenario the addresses of the gateway, and refuses scenarios and orders by which a node would
//! announce any other to real clients.
//!
//! The nodes themselves refuse the commands that would announce another machine, whoever sends them ([`Served`]).

use rcsim_protocol::served::Served;
use rcsim_scenario::{Action, Address, Entry, NodeOverride, Scenario};

use crate::GatewayError;
use crate::announcement::bus_port;
use crate::ports::{DEFAULT_IP, Ports};

const ENDPOINT_TYPE: &str = "cluster-preferred-endpoint-type";

/// Checks the nodes and the timeline of a scenario.
pub(crate) fn check_scenario(scenario: &Scenario, served: &Served) -> Result<(), GatewayError> {
    let refuse = |node: String| Err(GatewayError::OwnAddress { node });
    let leads_astray = |(name, value): &(String, String)| {
        served.leads_outside(name, value) || sets_port(name) || sets_ip(name)
    };
    if scenario.cluster.settings.iter().any(leads_astray) {
        return refuse(scenario.node_names().swap_remove(0));
    }
    for node in &scenario.cluster.nodes {
        let lists_outsider = node.nodes_conf.iter().any(|line| !is_on_machine(line, served));
        if lists_outsider || node.address.is_some() || node.settings.iter().any(leads_astray) {
            return refuse(node.name.clone());
        }
    }
    match first_stray_setting(&scenario.timeline, served) {
        Some((id, key)) => refuse(format!("a node, by \"{key}\" in the entry {id},")),
        None => Ok(()),
    }
}

/// The first setting with which a restarted node would send clients past the gateway, after the id of its entry.
pub(crate) fn first_stray_setting<'a>(entries: &'a [Entry], served: &Served) -> Option<(&'a str, &'a str)> {
    entries.iter().find_map(|entry| {
        let mut settings = entry.restart_change.settings.iter();
        let (name, _) =
            settings.find(|(name, value)| served.leads_outside(name, value) || sets_port(name))?;
        Some((entry.id.as_str(), name.as_str()))
    })
}

/// Whether one of these entries restarts a node at another address.
pub(crate) fn moves_nodes(entries: &[Entry]) -> bool {
    let is_move = |entry: &Entry| {
        matches!(
            entry.action,
            Action::Restart { address: Address::New, .. } | Action::Upgrade { address: Address::New, .. }
        )
    };
    entries.iter().any(|entry| is_move(entry) || entry.restart_change.old_address_of.is_some())
}

/// The scenario with its nodes at their ports, so that redirections lead clients there.
pub(crate) fn with_addresses(scenario: &Scenario, ports: &Ports) -> Scenario {
    let mut served = scenario.clone();
    for (name, port) in scenario.node_names().into_iter().zip(ports.of_first_nodes()) {
        let nodes = &mut served.cluster.nodes;
        let own = nodes.iter().position(|node| node.name == name).unwrap_or_else(|| {
            nodes.push(NodeOverride { name, ..NodeOverride::default() });
            nodes.len() - 1
        });
        place_node(&mut nodes[own], port, scenario, ports);
    }
    served
}

/// Puts a node of `scenario` at an announced port.
pub(crate) fn place_node(node: &mut NodeOverride, port: u16, scenario: &Scenario, ports: &Ports) {
    let ip = ports.simulated_ip();
    node.address = Some(ip);
    let mut settings = vec![("port", port.to_string())];
    if bus_port(port) < port {
        settings.push(("cluster-port", bus_port(port).to_string()));
    }
    if ip != DEFAULT_IP {
        // Otherwise real servers take the source of a connection, which the system chooses, for the node's address.
        settings.push(("cluster-announce-ip", ip.to_string()));
    }
    if let Some(name) = ports.announcement().host_name() {
        node.settings.retain(|(name, _)| !name.eq_ignore_ascii_case("cluster-announce-hostname"));
        settings.push(("cluster-announce-hostname", name.to_owned()));
        let mut given = scenario.cluster.settings.iter().chain(&node.settings);
        if !given.any(|(name, _)| name.eq_ignore_ascii_case(ENDPOINT_TYPE)) {
            settings.push((ENDPOINT_TYPE, "hostname".to_owned()));
        }
    }
    node.settings.extend(settings.into_iter().map(|(name, value)| (name.to_owned(), value)));
}

fn sets_port(setting: &str) -> bool {
    let name = setting.to_ascii_lowercase();
    ["port", "cluster-port"].contains(&&*name)
        || (name.starts_with("cluster-announce-") && name.ends_with("-port"))
}

fn sets_ip(setting: &str) -> bool {
    let name = setting.to_ascii_lowercase();
    name.starts_with("cluster-announce-") && name.contains("-ip")
}

/// Whether all hosts in a line of nodes.conf are this machine. Its second word is `ip:port@bus,hostname,name=value,…`.
fn is_on_machine(line: &str, served: &Served) -> bool {
    line.lines().all(|line| {
        let mut parts = line.split_whitespace().nth(1).unwrap_or_default().split(',');
        let ip = parts.next().and_then(|address| address.rsplit_once(':')).map_or("", |(ip, _)| ip);
        let hostname = parts.next().unwrap_or_default();
        let mut client_ips =
            parts.filter_map(|field| field.split_once('=')).filter(|(name, _)| name.contains("-ip"));
        served.is_on_machine(ip)
            && served.is_on_machine(hostname)
            && client_ips.all(|(_, ip)| served.is_on_machine(ip))
    })
}
