//! Servers that a script asks and that are not simulated: nodes of another cluster, servers without a cluster, and
//! services that are passed over. They answer as healthy servers do in a rehearsal.

use std::collections::BTreeSet;

use rcsim_protocol::Gather;
use rcsim_scenario::{ABSENT_VARIABLE, CliCall};
use rcsim_shell::Ending;

use super::Import;
use super::container::{Container, Project};
use super::health::Health;
use super::script;

impl Project<'_> {
    /// Finds the servers outside the `chosen` nodes that a container asks, and removes these calls from its rehearsal.
    pub(super) fn mark_absent_servers(
        &mut self,
        index: usize,
        chosen: &BTreeSet<usize>,
        import: &mut Import<'_>,
    ) {
        let container = &self.containers[index];
        // The script may be waiting for an answer that a pretended server does not give.
        if container.rehearsal.ending == Some(Ending::Unfinished) && !container.rehearsal.forms_a_cluster() {
            return;
        }
        let is_absent = |call: &&CliCall| {
            let (host, port) = call.target();
            match self.node_at(container, &host, port) {
                Some(node) => !chosen.contains(&node),
                // Such a server was meant as a node, which is reported later.
                None if call.forms_a_cluster() => false,
                None => {
                    self.other_server_of(container, call).is_some()
                        || (self.is_passed_over(&host) && !self.lends_network(&host))
                }
            }
        };
        let mut absent: BTreeSet<(String, u16)> =
            container.calls().filter(is_absent).map(CliCall::target).gather();
        for call in container.calls().filter(|call| call.forms_a_cluster() && !is_absent(call)) {
            absent.remove(&call.target());
        }
        if absent.is_empty() {
            return;
        }
        let container = &mut self.containers[index];
        container.rehearsal.calls.retain(|call| !absent.contains(&call.target()));
        if let Health::Checked(_, rehearsal) = &mut container.health {
            rehearsal.calls.retain(|call| !absent.contains(&call.target()));
        }
        container.absent = absent;
        import.note(format!(
            "the script of {} also queries {}, outside this cluster; those calls are assumed to succeed",
            container.service.name,
            container.absent_addresses()
        ));
    }

    /// The lines before a script that tell its terminal about the absent servers and their addresses.
    pub(super) fn absent_lines(&self, container: &Container<'_>, text: &str) -> String {
        if container.absent.is_empty() {
            return String::new();
        }
        let is_absent =
            |other: &&Container<'_>| self.nodes.iter().all(|node| self.namespace_of(node) != other.namespace);
        let mut hosts = String::new();
        for other in self.containers.iter().filter(is_absent) {
            let names = other.service.aliases.iter().map(|(name, _)| name).chain([&other.service.name]);
            let names: Vec<&str> =
                names.map(String::as_str).filter(|name| rcsim_scenario::is_host_name(name)).collect();
            hosts += &format!("{} {}\n", self.namespaces[other.namespace].address, names.join(" "));
        }
        let addresses = container.absent_addresses();
        format!(
            "export {ABSENT_VARIABLE}={};\n{}",
            shell_words::quote(&addresses),
            script::hosts_file(text, &hosts)
        )
    }
}

impl Container<'_> {
    fn absent_addresses(&self) -> String {
        Vec::from_iter(self.absent.iter().map(|(host, port)| format!("{host}:{port}"))).join(" ")
    }
}
