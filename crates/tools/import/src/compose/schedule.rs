//! The scripts and health checks of the containers as programs of the timeline, in the order of `depends_on`.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::Gather;
use rcsim_scenario::{AWAIT_PROGRAM, ActionKind, BEFORE_7_0, Script, TOOL_VARIABLE, code};

use super::container::{Container, Project};
use super::file::File;
use super::health::Health;
use super::service::Service;
use super::{Import, script};

const HEALTHY: &str = "service_healthy";
const COMPLETED: &str = "service_completed_successfully";
/// The longest time that scripts and health checks add to a run, in ms.
const LONGEST_MS: u64 = 3_600_000;

/// A script with its own terminal.
pub(super) struct Planned {
    /// The id of its entry, and the name of its terminal.
    pub(super) id: String,
    /// The network namespace of its container.
    pub(super) namespace: usize,
    pub(super) script: Script,
}

/// For each service, the length of the longest chain of services that it waits for.
pub(super) fn depths(file: &File) -> BTreeMap<&str, usize> {
    let mut depths: BTreeMap<&str, usize> = file.services.iter().map(|service| (&*service.name, 0)).gather();
    for _ in 0..file.services.len() {
        let mut has_changed = false;
        for service in &file.services {
            let before = service.waits_for.iter().filter_map(|(name, _)| depths.get(name.as_str()));
            let depth = before.max().map_or(0, |depth| depth + 1);
            has_changed |= depths.insert(&service.name, depth) != Some(depth);
        }
        if !has_changed {
            break;
        }
    }
    depths
}

impl Container<'_> {
    /// Whether its script does more than start servers.
    fn has_entry(&self) -> bool {
        self.script.is_some() && (self.rehearsal.servers.is_empty() || !self.rehearsal.calls.is_empty())
    }

    fn health_id(&self) -> Option<String> {
        matches!(self.health, Health::Checked(..)).then(|| format!("{}-health", self.name))
    }
}

impl Project<'_> {
    /// The programs of the scenario.
    pub(super) fn programs(&self, import: &mut Import<'_>) -> Vec<Planned> {
        let mut programs = Vec::new();
        for container in self.containers.iter().filter(|it| it.has_entry() || it.health_id().is_some()) {
            let awaited = Vec::from_iter(self.awaited(container.service, false)).join(" ");
            let wait =
                if awaited.is_empty() { awaited } else { format!("{AWAIT_PROGRAM} {awaited} || exit;\n") };
            let prefix = wait + &self.tool_line(container);
            let check = match &container.health {
                Health::Checked(text, _) => container.health_id().zip(Some(text)),
                _ => None,
            };
            for (id, text) in
                self.script_id(container).zip(container.script.as_ref()).into_iter().chain(check)
            {
                let text = script::with_prefix(&(prefix.clone() + &self.absent_lines(container, text)), text);
                let script =
                    script::read(&script::with_late_lookup(&text), container.service.argv_place, import);
                programs.extend(script.map(|script| Planned { id, namespace: container.namespace, script }));
            }
        }
        programs
    }

    /// The time that scripts and health checks may take.
    pub(super) fn longest_start_ms(&self) -> u64 {
        let depths = depths(self.file);
        let mut checks = BTreeMap::new();
        for container in self.containers.iter().filter(|container| container.health_id().is_some()) {
            let longest = checks.entry(depths[&*container.service.name]).or_insert(0);
            *longest = container.service.health.as_ref().map_or(0, |check| check.longest_ms()).max(*longest);
        }
        let slept = self.containers.iter().map(|container| container.rehearsal.slept_ms);
        slept.chain(checks.into_values()).fold(0, u64::saturating_add).min(LONGEST_MS)
    }

    /// Reports waits that never end, and nodes whose late start would matter: all nodes run from time 0.
    pub(super) fn check_order(&self, import: &mut Import<'_>) {
        let members = self.containers.iter().enumerate();
        let members = members.filter(|(index, it)| it.script.is_some() || self.has_nodes(*index));
        for (_, container) in members {
            let service = container.service;
            let completed = service.waits_for.iter().filter(|(_, condition)| condition == COMPLETED);
            let stays = |other: &&Container<'_>| match &other.start.script {
                Some(_) => other.rehearsal.ending == Some(rcsim_shell::Ending::Stays),
                None => !other.start.servers.is_empty(),
            };
            if let Some(other) = completed.flat_map(|(name, _)| self.containers_of(name)).find(stays) {
                let message = format!(
                    "\"{}\" never starts: it waits for the end of \"{}\", which keeps running",
                    service.name, other.name
                );
                import
                    .error(code::NOT_COMPOSE, service.place, message)
                    .help("wait for service_started or service_healthy");
            }
            if let Some(late) = self.late_node(container) {
                let message = format!(
                    "\"{late}\" starts only after a health check, and \"{}\" does not wait for it: this race is not simulated",
                    service.name
                );
                import
                    .error(code::NOT_SIMULATED, service.place, message)
                    .help(format!("add {late} to its depends_on"));
            }
        }
    }

    /// A node that has not started when this container tries once to create the cluster.
    fn late_node(&self, creator: &Container<'_>) -> Option<&str> {
        let text = creator.script.as_ref()?;
        if !creator.rehearsal.forms_a_cluster() {
            return None;
        }
        if text.contains("until ") || text.contains("while ") {
            return None;
        }
        let own = self.awaited(creator.service, true);
        let is_late = |service: &&Service| {
            let missed: BTreeSet<String> = self.awaited(service, false).difference(&own).cloned().gather();
            let checked =
                self.containers.iter().filter(|it| it.health_id().is_some_and(|id| missed.contains(&id)));
            checked
                .filter_map(|it| it.service.health.as_ref())
                .any(|check| check.first_ms() >= creator.rehearsal.slept_ms)
        };
        self.nodes
            .iter()
            .map(|node| self.containers[node.container].service)
            .find(is_late)
            .map(|it| &*it.name)
    }

    fn containers_of<'p>(&'p self, service: &'p str) -> impl Iterator<Item = &'p Container<'p>> {
        self.containers.iter().filter(move |container| container.service.name == service)
    }

    fn script_id(&self, container: &Container<'_>) -> Option<String> {
        let name = container.has_entry().then(|| container.name.clone())?;
        let is_taken =
            ActionKind::from_word(&name).is_some() || self.nodes.iter().any(|node| node.name == name);
        Some(if is_taken { format!("{name}-script") } else { name })
    }

    /// The ids of the programs that end before a service starts. Without `is_complete`, those that the others
    /// wait for are left out.
    fn awaited(&self, service: &Service, is_complete: bool) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        let mut open = vec![service];
        let mut seen: BTreeSet<&String> = [&service.name].into_iter().gather();
        while let Some(service) = open.pop() {
            for (name, condition) in &service.waits_for {
                let id = |container: &Container<'_>| match (condition.as_str(), &container.health) {
                    (COMPLETED, _) | (HEALTHY, Health::AfterScript) => self.script_id(container),
                    (HEALTHY, _) => container.health_id(),
                    _ => None,
                };
                let own: Vec<String> = self.containers_of(name).filter_map(id).collect();
                if (own.is_empty() || is_complete) && seen.insert(name) {
                    open.extend(self.file.services.iter().find(|other| other.name == *name));
                }
                ids.extend(own);
            }
        }
        ids
    }

    /// The line that chooses the redis-cli of a container, if it is not that of the nodes.
    fn tool_line(&self, container: &Container<'_>) -> String {
        let differs = |version: &rcsim_protocol::Version| {
            self.nodes
                .iter()
                .any(|node| self.containers[node.container].start.version.unwrap_or_default() != *version)
        };
        let tool = match container.start.version.filter(differs) {
            _ if container.has_old_tool() => BEFORE_7_0,
            Some(version) => version.name(),
            None => return String::new(),
        };
        format!("export {TOOL_VARIABLE}={tool};\n")
    }
}
