//! Errors of services that the chosen cluster does not need.
//!
//! The cluster is known only after all services are read. Until then the errors of each service are held back.

use std::collections::BTreeSet;

use rcsim_protocol::Gather;
use rcsim_scenario::code;

use super::container::Project;
use super::service::Service;
use super::{Import, creation, script};

/// Parts of a name that suggest a cluster, and parts that suggest a service that sets something up.
const CLUSTER_WORDS: [&str; 3] = ["redis", "valkey", "cluster"];
const SETUP_WORDS: [&str; 10] =
    ["creat", "init", "setup", "set-up", "boot", "config", "join", "trib", "build", "entry"];

impl Import<'_> {
    /// Holds back the errors that were reported since the last call, as errors of this service.
    pub(super) fn hold_errors(&mut self, service: &Service) {
        let errors = self.diagnostics.take_all();
        if !errors.is_empty() {
            self.held_errors.entry(service.name.clone()).or_default().extend(errors);
        }
    }

    /// Reports all errors that are held back.
    pub(super) fn release_errors(&mut self) {
        for error in std::mem::take(&mut self.held_errors).into_iter().flat_map(|(_, errors)| errors) {
            self.diagnostics.put_back(error);
        }
    }

    /// Records a service that is not simulated, if its name or its command suggests that it creates the cluster.
    pub(super) fn suspect_creator(&mut self, service: &Service, why: &str) {
        if looks_like_creator(service) {
            self.possible_creators.push((service.place, format!("{} {why}", service.name)));
        }
    }
}

fn looks_like_creator(service: &Service) -> bool {
    let command = service.entrypoint.iter().chain(&service.command).flatten();
    command.chain([&service.name]).map(|text| text.to_ascii_lowercase()).any(|text| {
        let has = |words: &[&str]| words.iter().any(|word| text.contains(word));
        has(&CLUSTER_WORDS) && has(&SETUP_WORDS)
    })
}

impl Project<'_> {
    /// Reports the held errors of the services that the chosen cluster needs, and turns the other errors into notes.
    pub(super) fn report_needed_errors(&self, import: &mut Import<'_>) {
        let is_created = creation::by_hand(self).is_none();
        let needed = self.needed_services();
        // The errors of the cluster itself are not to be buried under other errors.
        if import.held_errors.keys().any(|name| needed.contains(name.as_str())) {
            import.held_errors.retain(|name, _| needed.contains(name.as_str()));
        }
        for service in self.file.services.iter().filter(|service| !needed.contains(&*service.name)) {
            let Some(errors) = import.held_errors.get(&service.name) else { continue };
            let container = self.containers.iter().find(|it| it.service.name == service.name);
            let is_apart = match container {
                Some(container) if container.is_in_other_cluster => true,
                Some(container) => is_created && !script::mentions_topology(&container.script_with_files()),
                None => is_created,
            };
            if is_apart {
                let why = errors[0].message.clone();
                import.held_errors.remove(&service.name);
                import.note(format!(
                    "the service {} is left out, and this cluster does not need it: {why}",
                    service.name
                ));
            }
        }
        import.release_errors();
        self.check_unread_siblings(import);
        if !is_created
            && !import.creates
            && !import.diagnostics.has_errors()
            && let Some((place, why)) = import.possible_creators.first().cloned()
        {
            let message = format!("rcsim cannot tell whether a cluster is created: {why}");
            import.error(code::NOT_SIMULATED, place, message).help("add --create for a cluster of all nodes");
        }
    }

    /// Refuses nodes that wait to be joined if a service with the same name, apart from digits, is not simulated.
    fn check_unread_siblings(&self, import: &mut Import<'_>) {
        let stem = |name: &str| name.replace(|letter: char| letter.is_ascii_digit(), "");
        let stems: BTreeSet<String> =
            self.nodes.iter().map(|node| stem(&self.containers[node.container].service.name)).gather();
        let is_sibling = |service: &&Service| {
            import.unread_services.contains(&service.name) && stems.contains(&stem(&service.name))
        };
        if let Some(service) = self.file.services.iter().find(is_sibling)
            && creation::by_hand(self).is_some()
            && !import.diagnostics.has_errors()
        {
            let message = format!(
                "rcsim cannot tell whether \"{}\" is a node: its image or command is not simulated",
                service.name
            );
            import
                .error(code::NOT_SIMULATED, service.place, message)
                .help("if it is a node, give it the image and command of the others");
        }
    }

    /// The services with the nodes and creators of the cluster, and all services that they wait for.
    fn needed_services(&self) -> BTreeSet<&str> {
        let mut open: Vec<&Service> =
            self.nodes.iter().map(|node| self.containers[node.container].service).collect();
        for container in &self.containers {
            for call in container.calls().filter(|call| call.forms_a_cluster()) {
                // Any service with an error may be the one that should have a node at this address.
                if call.addresses().iter().any(|(host, port)| self.node_at(container, host, *port).is_none())
                {
                    return self.file.services.iter().map(|service| &*service.name).gather();
                }
                open.push(container.service);
            }
        }
        let mut needed = BTreeSet::new();
        while let Some(service) = open.pop() {
            if needed.insert(&*service.name) {
                let awaited = service
                    .waits_for
                    .iter()
                    .filter_map(|(name, _)| self.file.services.iter().find(|it| it.name == *name));
                open.extend(awaited);
            }
        }
        needed
    }
}
