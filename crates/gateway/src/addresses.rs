//! Refuses scenarios and orders by which a node would announce another machine to real clients.
//!
//! The nodes themselves refuse the commands that would do so, whoever sends them ([`Served`]).

use std::collections::BTreeMap;

use rcsim_protocol::served::Served;
use rcsim_scenario::{Action, Address, Entry, RestartChange, Scenario};

use crate::GatewayError;

/// Checks the nodes and the timeline of a scenario. The faults of a nemesis move no node.
pub(crate) fn check_scenario(scenario: &Scenario, served: &Served) -> Result<(), GatewayError> {
    let refuse = |node: String| Err(GatewayError::OwnAddress { node });
    let leads_outside = |(name, value): &(String, String)| served.leads_outside(name, value);
    if scenario.cluster.settings.iter().any(leads_outside) {
        return refuse("each node".to_owned());
    }
    for node in &scenario.cluster.nodes {
        let lists_outsider = node.nodes_conf.iter().any(|line| !is_on_machine(line, served));
        if lists_outsider || node.settings.iter().any(leads_outside) {
            return refuse(node.name.clone());
        }
    }
    match first_move(&scenario.timeline, &scenario.cluster.restart_changes, served) {
        Some((entry, key)) => refuse(format!("a node, by \"{key}\" in the entry {},", entry.id)),
        None => Ok(()),
    }
}

/// The first entry that restarts a node with the address of another machine, and the key that does it.
pub(crate) fn first_move<'a>(
    entries: &'a [Entry],
    changes: &'a BTreeMap<String, RestartChange>,
    served: &Served,
) -> Option<(&'a Entry, &'a str)> {
    entries.iter().find_map(|entry| {
        let change = changes.get(&entry.id);
        let mut settings = change.iter().flat_map(|change| &change.settings);
        let key = match entry.action {
            _ if change.is_some_and(|change| change.old_address_of.is_some()) => "old-address-of",
            Action::Restart { address: Address::New, .. } | Action::Upgrade { address: Address::New, .. } => {
                "address"
            }
            _ => settings.find(|(name, value)| served.leads_outside(name, value))?.0.as_str(),
        };
        Some((entry, key))
    })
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
