//! The containers of a project, the servers in them, and what their scripts do.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use rcsim_protocol::SharedSort;
use rcsim_scenario::{CliCall, ServerCall, code, is_name};

use super::conf::{Configured, ServerStart, configure};
use super::file::File;
use super::health::Health;
use super::image::{self, ContainerStart, ImageKind};
use super::network::{self, Namespace};
use super::rehearsal::{Rehearsal, Stage, StageNetwork, StartedServer};
use super::service::Service;
use super::{Import, mounts, schedule, script, trial};

/// A container.
pub(super) struct Container<'f> {
    pub(super) service: &'f Service,
    pub(super) name: String,
    pub(super) start: ContainerStart,
    /// The index of its network namespace.
    pub(super) namespace: usize,
    network: StageNetwork,
    /// Its script as a terminal runs it.
    pub(super) script: Option<String>,
    pub(super) rehearsal: Rehearsal,
    pub(super) health: Health,
    pub(super) is_in_other_cluster: bool,
    /// The hosts and ports of the servers outside the chosen cluster that its script asks.
    pub(super) absent: BTreeSet<(String, u16)>,
}

/// A server in a container.
pub(super) struct ContainerServer {
    pub(super) name: String,
    pub(super) container: usize,
    pub(super) started: StartedServer,
    pub(super) configured: Configured,
}

/// What Docker would start, as far as it belongs to a cluster.
pub(super) struct Project<'f> {
    pub(super) file: &'f File,
    pub(super) containers: Vec<Container<'f>>,
    pub(super) namespaces: Vec<Namespace>,
    /// The nodes of the cluster.
    pub(super) nodes: Vec<ContainerServer>,
    /// Servers that are no nodes.
    pub(super) others: Vec<ContainerServer>,
    /// Whether the `others` are simulated too, as far as that is possible.
    pub(super) has_standalone_servers: bool,
}

/// Finds the servers and scripts of all services; `None` if there was an error, which has been reported.
pub(super) fn project<'f>(file: &'f File, import: &mut Import<'_>) -> Option<Project<'f>> {
    if import.diagnostics.has_errors() {
        return None;
    }
    let mut starts: Vec<(&Service, u32, ContainerStart)> = Vec::new();
    let waiting: Vec<&Service> = file.services.iter().filter(|it| !it.waits_for.is_empty()).collect();
    for service in &file.services {
        if let Some(start) = image::start(service, prepares_files(service, &waiting), import) {
            starts.extend((1..=service.replicas).map(|number| (service, number, start.clone())));
        }
        import.hold_errors(service);
    }
    // Servers get the first free addresses.
    starts.shared_sort_by_key(|(.., start)| start.servers.is_empty());
    let members: Vec<(&Service, u32)> =
        starts.iter().map(|(service, number, _)| (*service, *number)).collect();
    let (namespaces, indices) = network::namespaces(file, &members, import)?;
    if import.diagnostics.has_errors() {
        return None;
    }
    let hosts = Arc::new(host_names(file, &members, &namespaces, &indices));
    let replicated = members.iter().zip(&indices).filter(|((service, _), _)| service.replicas > 1);
    let lines: String = replicated
        .map(|((service, _), index)| format!("{} {} tasks.{1}\n", namespaces[*index].address, service.name))
        .collect();
    let mut names = BTreeSet::new();
    let mut containers = Vec::new();
    for ((service, number, start), &namespace) in starts.into_iter().zip(&indices) {
        let base =
            if service.replicas > 1 { format!("{}-{number}", service.name) } else { service.name.clone() };
        let is_private = start.servers.is_empty()
            && !namespaces[namespace].is_host
            && indices.iter().filter(|other| **other == namespace).count() == 1;
        let network =
            StageNetwork { own: Some(namespaces[namespace].address), hosts: Arc::clone(&hosts), is_private };
        let name = free_name(&base, &mut names);
        let rehearsal = Rehearsal::default();
        let health = Health::Assumed;
        containers.push(Container {
            service,
            name,
            start,
            namespace,
            network,
            script: None,
            rehearsal,
            health,
            is_in_other_cluster: false,
            absent: BTreeSet::new(),
        });
    }
    play_scripts(&mut containers, file, &lines, import);
    let mut project = Project {
        file,
        containers,
        namespaces,
        nodes: Vec::new(),
        others: Vec::new(),
        has_standalone_servers: import.has_standalone_servers,
    };
    project.configure(&mut names, import);
    project.switch_off_saving_to_memory(import);
    Some(project)
}

/// Whether a service may write files that another one needs: that one waits for it, and both have volumes.
fn prepares_files(service: &Service, waiting: &[&Service]) -> bool {
    let shares = |other: &Service| mounts::shares(&service.mounts, &other.mounts);
    let waits = |other: &Service| other.waits_for.iter().any(|(name, _)| *name == service.name);
    let is_server = |other: &Service| {
        other.image.as_ref().is_some_and(|(name, _)| image::kind(name).0 != ImageKind::Unknown)
    };
    service.command.is_some() | service.entrypoint.is_some()
        && waiting.iter().any(|other| waits(other) && is_server(other) && shares(other))
}

/// Goes through all scripts in the order of `depends_on`. A container finds the files that the services before it
/// have written to its volumes.
fn play_scripts(containers: &mut [Container<'_>], file: &File, host_lines: &str, import: &mut Import<'_>) {
    let depths = schedule::depths(file);
    let mut order: Vec<&mut Container<'_>> = containers.iter_mut().collect();
    order.shared_sort_by_key(|container| depths[&*container.service.name]);
    // Files, and folders without a text, by their paths in the volumes.
    let mut shared: Vec<(String, Option<String>)> = Vec::new();
    for container in order {
        let start = &mut container.start;
        if !container.service.waits_for.is_empty() {
            for (source, text) in shared.iter() {
                for path in mounts::paths_of(&start.mounts, source) {
                    let Some(text) = text else {
                        start.system.folders.insert(path);
                        continue;
                    };
                    start
                        .servers
                        .iter_mut()
                        .for_each(|server| _ = server.files.insert(path.clone(), text.clone()));
                    start.system.files.insert(path, text.clone());
                }
            }
        }
        trial::play(container, host_lines, import);
        import.hold_errors(container.service);
        let Container { rehearsal, start, .. } = container;
        if rehearsal.servers.is_empty() {
            let files = rehearsal.written.iter().map(|(path, text)| (path, Some(text.clone())));
            let made = files.chain(rehearsal.made_folders.iter().map(|path| (path, None)));
            shared.extend(
                made.filter_map(|(path, text)| Some((mounts::source_of(&start.mounts, path)?, text))),
            );
        }
        start.servers.extend(rehearsal.servers.iter().cloned());
        start.notice_compiled_server();
    }
}

/// The addresses behind all names that containers know.
fn host_names(
    file: &File,
    members: &[(&Service, u32)],
    namespaces: &[Namespace],
    indices: &[usize],
) -> BTreeMap<String, IpAddr> {
    let mut hosts = BTreeMap::new();
    let links = file.links();
    for ((service, number), index) in members.iter().zip(indices) {
        let linked = links.iter().filter(|(_, target)| *target == service.name).map(|(name, _)| name);
        let numbered = (service.replicas > 1).then(|| format!("{}-{number}", service.name));
        for name in
            service.aliases.iter().map(|(name, _)| name).chain([&service.name]).chain(linked).chain(&numbered)
        {
            hosts.entry(name.clone()).or_insert(namespaces[*index].address);
        }
    }
    hosts
}

/// A name that a scenario can have for this one, and that is free.
fn free_name(base: &str, taken: &mut BTreeSet<String>) -> String {
    let allowed = |letter: char| if letter.is_ascii_alphanumeric() || letter == '_' { letter } else { '-' };
    let plain: String = base.chars().map(allowed).collect();
    let plain = if is_name(&plain) { plain } else { format!("node-{plain}") };
    let numbered = (2..).map(|number| format!("{plain}-{number}"));
    let free = std::iter::once(plain.clone()).chain(numbered).find(|name| !taken.contains(name));
    let name = free.unwrap_or(plain);
    taken.insert(name.clone());
    name
}

impl Container<'_> {
    /// The surroundings of its script and of its health check.
    pub(super) fn stage(&self) -> Stage<'_> {
        let ContainerStart { system, mounts, folder, environment, .. } = &self.start;
        let own = environment
            .iter()
            .map(|(name, value)| (name.clone(), script::with_addresses(value, self.service)));
        let mut environment: Vec<(String, String)> = own.collect();
        if self.start.variable("HOSTNAME").is_none() {
            environment
                .push(("HOSTNAME".to_owned(), self.service.hostname.as_ref().unwrap_or(&self.name).clone()));
        }
        Stage { system, mounts, folder, environment, network: self.network.clone() }
    }

    /// The calls of redis-cli in its script and in its health check.
    pub(super) fn calls(&self) -> impl Iterator<Item = &CliCall> {
        let of_check = match &self.health {
            Health::Checked(_, rehearsal) => rehearsal.calls.as_slice(),
            _ => &[],
        };
        self.rehearsal.calls.iter().chain(of_check)
    }

    /// The text of its script and of the files that the script reads.
    pub(super) fn script_with_files(&self) -> String {
        let script = self.start.script.iter().map(|script| &*script.text);
        Vec::from_iter(script.chain(self.rehearsal.files.values().map(String::as_str))).join("\n")
    }

    /// Whether its redis-cli is older than 7.0. Bitnami's script resolves the names by itself.
    pub(super) fn has_old_tool(&self) -> bool {
        self.start.is_old
            && self.start.version.is_some()
            && (self.start.script.is_none() || !self.start.is_ready_made)
    }

    /// Whether its script writes files and has nothing else to do with the cluster.
    pub(super) fn only_prepares_files(&self) -> bool {
        let Rehearsal { calls, servers, written, made_folders, .. } = &self.rehearsal;
        let is_foreign = self.start.script.as_ref().is_some_and(|script| script.is_foreign);
        calls.is_empty()
            && servers.is_empty()
            && (is_foreign || !written.is_empty() || !made_folders.is_empty())
    }
}

impl Project<'_> {
    /// Reads the settings of all servers.
    fn configure(&mut self, names: &mut BTreeSet<String>, import: &mut Import<'_>) {
        for (index, container) in self.containers.iter().enumerate() {
            let count = container.start.servers.iter().filter(|server| !server.is_restart).count();
            for started in &container.start.servers {
                let Some(configured) = configure_server(self.file, container, started, import) else {
                    continue;
                };
                if started.is_restart {
                    let is_same = |node: &&mut ContainerServer| {
                        node.container == index && node.configured.settings.port == configured.settings.port
                    };
                    check_restart(
                        self.nodes.iter_mut().find(is_same),
                        started,
                        &configured,
                        container,
                        import,
                    );
                    continue;
                }
                let name = match count {
                    1 => container.name.clone(),
                    _ => free_name(&format!("{}-{}", container.name, configured.settings.port), names),
                };
                let is_node = configured.settings.cluster_enabled;
                let server = ContainerServer { name, container: index, started: started.clone(), configured };
                if is_node { self.nodes.push(server) } else { self.others.push(server) }
            }
            import.hold_errors(container.service);
        }
    }

    /// The namespace of a server.
    pub(super) fn namespace_of(&self, server: &ContainerServer) -> usize {
        self.containers[server.container].namespace
    }

    /// Whether a container runs nodes. The nodes are in the order of their containers.
    pub(super) fn has_nodes(&self, container: usize) -> bool {
        self.nodes.binary_search_by_key(&container, |node| node.container).is_ok()
    }
}

/// The settings of a server. One that is clearly no node is passed over if its settings are not simulated.
fn configure_server(
    file: &File,
    container: &Container<'_>,
    started: &StartedServer,
    import: &mut Import<'_>,
) -> Option<Configured> {
    let start = &container.start;
    let mut server = started.clone();
    for (path, text) in &start.system.files {
        server.files.entry(path.clone()).or_insert_with(|| text.clone());
    }
    let read = |path: &str| {
        server
            .files
            .get(path)
            .cloned()
            .or_else(|| start.system.read(&start.mounts, path, import.surroundings))
    };
    let is_beside = !ServerCall::read(server.argv.clone(), &server.folder, &read).may_be_node;
    import.hold_errors(container.service);
    container.service.name.clone_into(&mut import.presently);
    let awaited = |other: &&Service| container.service.waits_for.iter().any(|(name, _)| *name == other.name);
    let is_preparer =
        |other: &&Service| other.command.is_some() || other.entrypoint.is_some() || other.build.is_some();
    let awaits_unread =
        container.service.waits_for.iter().any(|(name, _)| import.unread_services.contains(name));
    let preparers = file.services.iter().take_while(|_| awaits_unread).filter(awaited).filter(is_preparer);
    let unread_mounts: Vec<_> = preparers
        .filter(|other| import.unread_services.contains(&other.name))
        .flat_map(|other| other.mounts.clone())
        .collect();
    let at = ServerStart {
        server: &server,
        place: container.service.argv_place,
        mounts: &start.mounts,
        is_alone: start.script.is_none(),
        shares_network: container.service.network_mode.is_some()
            || start.servers.len() > 1
            || !container.rehearsal.calls.is_empty(),
        is_old: start.is_old,
        image: &start.image,
        version: start.version,
        system: &start.system,
        has_entrypoint: start.is_unprivileged,
        unread_mounts: &unread_mounts,
    };
    let configured = configure(at, import);
    let errors = if is_beside { import.diagnostics.take_all() } else { Vec::new() };
    if let Some(first) = errors.first()
        && import.has_standalone_servers
    {
        import.note(format!("the server of {} is left out: {}", container.service.name, first.message));
        import.standalone_errors.extend(errors);
        return None;
    }
    if !errors.is_empty() {
        let what = format!(
            "the server of {}, which is no node and whose settings are not simulated",
            container.service.name
        );
        import.ignore(&what, container.service.place);
        return None;
    }
    Some(configured)
}

/// A node has one set of settings and one disk, so a script has to start it the same way again.
fn check_restart(
    before: Option<&mut ContainerServer>,
    started: &StartedServer,
    configured: &Configured,
    container: &Container<'_>,
    import: &mut Import<'_>,
) {
    let folder = rcsim_shell::absolute(&started.folder, &configured.settings.dir);
    let is_same = match before {
        Some(node) => {
            configured.settings.cluster_enabled
                && node.configured.pairs() == configured.pairs()
                && super::startup::data_folder(node) == folder
        }
        None => !configured.settings.cluster_enabled,
    };
    if !is_same {
        let message = format!(
            "this script starts the server at port {} again with other settings, which is not simulated",
            configured.settings.port
        );
        let help = "use the same settings for both starts";
        import.refuse(code::NOT_SIMULATED, container.service.argv_place, message, help);
    }
}
