//! Scripts in the host network, for which `localhost` leads to the nodes that publish their ports.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use rcsim_scenario::{CliCall, code};

use super::Import;
use super::container::{Container, Project};

pub(super) const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// The port that a call connects to at `localhost`.
fn local_port(call: &CliCall) -> Option<u16> {
    let (host, port) = call.target();
    ["127.0.0.1", "localhost"].contains(&host.as_str()).then_some(port)
}

impl Project<'_> {
    /// The namespace and the port behind a port of `localhost`, if `from` is in the host network and Docker forwards it.
    pub(super) fn forwarded(&self, from: &Container<'_>, port: u16) -> Option<(usize, u16)> {
        let is_on_host = |namespace: usize| self.namespaces[namespace].is_host;
        if !is_on_host(from.namespace) {
            return None;
        }
        self.published(LOCALHOST, port).filter(|(namespace, _)| !is_on_host(*namespace))
    }

    /// The forwarded ports of `localhost` that scripts connect to, each with its namespace and port.
    pub(super) fn called_forwards(&self) -> BTreeMap<u16, (usize, u16)> {
        let mut forwards = BTreeMap::new();
        for container in &self.containers {
            let ports = container.calls().filter_map(local_port);
            forwards.extend(ports.filter_map(|port| Some((port, self.forwarded(container, port)?))));
        }
        forwards
    }

    /// Whether nodes that are named by these ports of `localhost` find each other there. They do only if they share a
    /// namespace and publish their own port numbers.
    pub(super) fn can_meet_at_localhost(&self, from: &Container<'_>, ports: &[u16]) -> bool {
        let target = |port: u16| self.forwarded(from, port).unwrap_or((from.namespace, port));
        ports.iter().all(|&port| target(port) == (target(ports[0]).0, port))
    }

    /// Refuses a forwarded port that another container uses for its own server: a scenario forwards a port for all hosts.
    pub(super) fn check_forwards(&self, import: &mut Import<'_>) {
        let forwards = self.called_forwards();
        for container in self.containers.iter().filter(|it| !self.namespaces[it.namespace].is_host) {
            let is_taken =
                |port: &u16| forwards.get(port).is_some_and(|to| *to != (container.namespace, *port));
            if let Some(port) = container.calls().filter_map(local_port).find(is_taken) {
                let message = format!(
                    "port {port} of localhost is one server for \"{}\" and another one in the host network, which is not simulated",
                    container.service.name
                );
                let help = "publish the node at another port";
                return import.refuse(code::NOT_SIMULATED, container.service.place, message, help);
            }
        }
    }
}
