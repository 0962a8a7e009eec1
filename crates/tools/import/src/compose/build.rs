//! Converts a project to a scenario: the servers become nodes that start alone, the scripts become programs.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use litemap::LiteMap;
use rcsim_protocol::Gather;
use rcsim_scenario::{
    Action, Cluster, ConfigFile, Entry, NodeOverride, PublishedPort, Scenario, Script, Span, When, code,
    is_host_name,
};

use super::container::{Container, ContainerServer, Project, project};
use super::creation::{self, Creation};
use super::file::File;
use super::schedule::Planned;
use super::service::Service;
use super::startup::data_folder;
use super::{Import, conf, image, mounts, network, script};

/// The time at which containers start their scripts, in seconds.
const SCRIPTS_BEGIN_S: u64 = 1;
/// How long a run goes on after the last pause of its scripts, in seconds.
const AFTER_SCRIPTS_S: u64 = 40;
/// The terminal of the command that creates the cluster.
const CREATOR: &str = "create";

/// Builds the scenario; `None` if there was an error, which has been reported.
pub(super) fn scenario(file: &File, name: &str, import: &mut Import<'_>) -> Option<Scenario> {
    let found = project(file, import);
    if let Some(project) = found.as_ref().filter(|project| project.has_only_standalone_servers(import)) {
        return Some(without_cluster(project, name, import));
    }
    let Some(mut project) = found.filter(|project| has_nodes(project, import)) else {
        import.release_errors();
        return None;
    };
    project.plan_health_checks(import);
    project.choose_cluster(import);
    project.report_needed_errors(import);
    if import.diagnostics.has_errors() {
        return None;
    }
    note_others(&project, import);
    project.check_startup(import);
    project.check_order(import);
    network::note_external(file, import);
    let nodes = project.nodes.iter().map(|node| &project.containers[node.container]);
    let creators =
        project.containers.iter().filter(|container| container.calls().any(|call| call.created().is_some()));
    let members = nodes.chain(creators).map(|it| (&project.namespaces[it.namespace], it.service.place));
    network::check_shared(members, import);
    project.note_assumptions(import);
    use_loopback(&mut project);
    check_ports(&project, import);
    project.check_announced(import);
    project.check_creation(import);
    project.check_other_servers(import);
    project.check_forwards(import);
    check_volumes(&project, import);
    let title = file.name.clone().unwrap_or_else(|| format!("the cluster of {}", base_name(name)));
    let mut scenario = Scenario::named(&title);
    let programs = project.programs(import);
    scenario.cluster = cluster(&project, &programs);
    import.local_ports = local_ports(&project);
    scenario.timeline = programs.into_iter().map(|program| entry(&program.id, program.script)).collect();
    if let Some(script) = project.earlier_cluster(import) {
        add_creator(&mut scenario, &script);
    } else if let Some(Creation { script, with_docker }) = creation::by_hand(&project) {
        note_unreached_creation(&project, import);
        note_old_tool(&project, &script, import);
        if import.creates {
            add_creator(&mut scenario, &script);
        }
        import.creation = Some(with_docker);
    }
    let wanted = Span::from_secs(
        (project.longest_start_ms() / 1_000 + SCRIPTS_BEGIN_S + AFTER_SCRIPTS_S).div_ceil(10) * 10,
    );
    scenario.until = scenario.until.max(wanted);
    Some(scenario)
}

/// The scenario of a file that has only standalone servers.
fn without_cluster(project: &Project<'_>, name: &str, import: &mut Import<'_>) -> Scenario {
    note_others(project, import);
    project.note_left_out_scripts(import);
    let title = project.file.name.clone().unwrap_or_else(|| format!("the server of {}", base_name(name)));
    import.local_ports = local_ports(project);
    Scenario { cluster: cluster(project, &[]), ..Scenario::named(&title) }
}

/// Adds a script of rcsim that creates the cluster, on a terminal of the first node.
fn add_creator(scenario: &mut Scenario, text: &str) {
    let script = Script::new(text).expect("the commands are a script");
    scenario.cluster.nodes[0].terminals.push(CREATOR.to_owned());
    scenario.timeline.push(entry(CREATOR, script));
}

/// Notes a script that has the command to create the cluster, and stays in a server before it gets there.
fn note_unreached_creation(project: &Project<'_>, import: &mut Import<'_>) {
    let is_held_up = |container: &&Container<'_>| {
        !container.rehearsal.servers.is_empty()
            && container.script.as_deref().is_some_and(script::mentions_forming)
    };
    if let Some(container) = project.containers.iter().find(is_held_up) {
        import.notes.push(format!(
            "the script of \"{}\" never gets to its command that creates the cluster: it takes another branch, or a server \
             without & or daemonize holds it up",
            container.service.name
        ));
    }
}

/// Notes that the image of the first node cannot run the suggested command.
fn note_old_tool(project: &Project<'_>, command: &str, import: &mut Import<'_>) {
    let name = &project.containers[project.nodes[0].container].start.image;
    if command.contains("--cluster") && image::is_before_redis_5(name) {
        import.note(format!(
            "the redis-cli of {name} has no --cluster: with Docker, create the cluster with the redis-cli of Redis 5 or \
             later, or with redis-trib.rb"
        ));
    }
}

fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Whether a service is a node. If none is, the reason is reported.
fn has_nodes(project: &Project<'_>, import: &mut Import<'_>) -> bool {
    if project.nodes.is_empty() && import.held_errors.is_empty() {
        let errors = std::mem::take(&mut import.standalone_errors);
        if errors.is_empty() {
            no_nodes(project, import);
        }
        errors.into_iter().for_each(|error| import.diagnostics.put_back(error));
    }
    !project.nodes.is_empty()
}

/// Says why no service is a node.
fn no_nodes(project: &Project<'_>, import: &mut Import<'_>) {
    let profiles = import.idle_profiles.clone();
    let Some(service) = project.file.services.first() else { return };
    let lacks_no_file = project.others.iter().all(|it| it.configured.missing.is_none());
    if lacks_no_file && let Some(possible) = import.possible_nodes.first().cloned() {
        return possible.report(import);
    }
    let Some(other) = project.others.first() else {
        let message = "no service of this file is a node of a cluster";
        let error = import.error(code::NOT_SIMULATED, service.place, message);
        if let Some(profile) = profiles.first() {
            error.help(format!("services with a profile are not started: try --profile {profile}"));
        }
        return;
    };
    for other in &project.others {
        let container = &project.containers[other.container];
        let place = container.service.argv_place;
        let Some(path) = &other.configured.missing else { continue };
        let message = format!(
            "\"{}\" is not a node: {path} does not exist, so Docker mounts an empty folder and Redis starts with its defaults",
            other.name
        );
        import.refuse(code::NOT_COMPOSE, place, message, format!("write {path}, with cluster-enabled yes"));
    }
    if !import.diagnostics.has_errors() {
        let container = &project.containers[other.container];
        let place = other.configured.place_of("cluster-enabled", container.service.argv_place);
        let message = format!(
            "no service that starts is a node of a cluster: \"{}\" is a Redis without one",
            other.name
        );
        let error = import.error(code::NOT_SIMULATED, place, message);
        match profiles.first() {
            Some(profile) => {
                error.help(format!("services with a profile are not started: try --profile {profile}"))
            }
            None if project.has_standalone_servers => error.help("set cluster-enabled yes"),
            None => error.help("set cluster-enabled yes, or test a program against it with `rcsim test`"),
        };
    }
}

/// Notes the servers beside the cluster that are not simulated.
fn note_others(project: &Project<'_>, import: &mut Import<'_>) {
    for other in project.others.iter().filter(|other| !project.is_simulated(other)) {
        let place = project.containers[other.container].service.place;
        if project.has_standalone_servers && other.configured.is_replica {
            import.note(format!(
                "the server {} is left out, because a standalone replica is not simulated",
                other.name
            ));
            continue;
        }
        let why = other.configured.missing.as_ref().map_or(String::new(), |path| {
            format!(
                ": {path} does not exist, so Docker mounts an empty folder and Redis starts with its defaults"
            )
        });
        import.ignore(&format!("the server {}, a Redis without a cluster{why}", other.name), place);
    }
}

/// Nodes that are joined at 127.0.0.1 know each other by this address.
fn use_loopback(project: &mut Project<'_>) {
    let is_loopback = |address: &String| {
        address.starts_with("127.") || address.starts_with("localhost:") || address.starts_with("0.0.0.0:")
    };
    let mut local = BTreeSet::new();
    for container in &project.containers {
        let is_local = |addresses: &[String]| !addresses.is_empty() && addresses.iter().all(is_loopback);
        for call in container.calls().filter(|call| call.created().is_some_and(is_local)) {
            let forwarded = project.forwarded(container, call.target().1);
            local.insert(forwarded.map_or(container.namespace, |(namespace, _)| namespace));
        }
    }
    for index in local {
        let namespace = &mut project.namespaces[index];
        if !namespace.is_host {
            let before = std::mem::replace(&mut namespace.address, Ipv4Addr::LOCALHOST.into());
            namespace.others.push(before);
        }
    }
}

/// Two servers of one network namespace cannot listen at the same port.
fn check_ports(project: &Project<'_>, import: &mut Import<'_>) {
    let mut taken: LiteMap<(IpAddr, u16), &str> = LiteMap::new();
    for server in &project.nodes {
        let container = &project.containers[server.container];
        let settings = &server.configured.settings;
        for port in [settings.port, settings.bus_port()] {
            let address = project.namespaces[container.namespace].address;
            if let Some(first) = taken.insert((address, port), &server.name) {
                let message = format!(
                    "\"{}\" exits at once: \"{first}\" has port {port} of the same network already",
                    server.name
                );
                let place = server.configured.place_of("port", container.service.argv_place);
                import.refuse(code::NOT_SIMULATED, place, message, "give each node its own port");
            }
        }
    }
}

/// Checks that no two nodes store their data in the same place.
fn check_volumes(project: &Project<'_>, import: &mut Import<'_>) {
    let mut taken = BTreeSet::new();
    for node in &project.nodes {
        let container = &project.containers[node.container];
        let folder = data_folder(node);
        let file = rcsim_shell::absolute(&folder, &node.configured.settings.cluster_config_file);
        let kept = mounts::kept(&container.start.mounts, &file);
        let (volume, place) = match kept {
            Some((volume, place)) => (volume.to_owned(), place),
            None => (format!("the container {}", container.name), container.service.argv_place),
        };
        if !taken.insert((volume.clone(), file)) && import.diagnostics.says_nothing_at(place) {
            let message = format!("two nodes would keep their data in \"{volume}\"");
            import
                .error(code::NOT_SIMULATED, place, message)
                .note("the second one ends: nodes.conf is locked");
        }
    }
}

/// The cluster: nodes with the names, addresses and settings of their services. Common settings are listed once.
fn cluster(project: &Project<'_>, programs: &[Planned]) -> Cluster {
    let nodes = Vec::from_iter(project.simulated_servers());
    let pairs: Vec<Vec<(String, String)>> = nodes.iter().map(|node| settings(node)).collect();
    let shared = shared_settings(&pairs, project.nodes.len());
    let machines = project.machine_addresses();
    let forwards = project.called_forwards();
    let published = project.published_at(&machines, project.ports_towards_nodes());
    let version =
        |node: &ContainerServer| project.containers[node.container].start.version.unwrap_or_default();
    let common = version(nodes[0]);
    let mut aliases = Aliases::new(project);
    let mut own = |node: &ContainerServer, pairs: &[(String, String)]| {
        let container = &project.containers[node.container];
        NodeOverride {
            name: node.name.clone(),
            settings: pairs.iter().filter(|pair| !shared.contains(pair)).cloned().collect(),
            version: Some(version(node)).filter(|version| *version != common),
            address: Some(project.namespaces[container.namespace].address),
            aliases: aliases.of(node),
            published: project.published_ports(node, &machines, &published, &forwards),
            ephemeral: mounts::kept(&container.start.mounts, &data_folder(node)).is_none(),
            repairs_addresses: container.start.repairs_addresses,
            ..project.with_restart_policy(node)
        }
    };
    let mut overrides: Vec<NodeOverride> =
        nodes.iter().zip(&pairs).map(|(node, pairs)| own(node, pairs)).collect();
    for program in programs {
        if let Some(node) = nodes.iter().position(|node| project.namespace_of(node) == program.namespace) {
            overrides[node].terminals.push(program.id.clone());
        }
    }
    Cluster {
        masters: nodes.len() as u16,
        replicas: 0,
        names: nodes.iter().map(|node| node.name.clone()).collect(),
        formed: false,
        // CONFIG REWRITE cannot replace a mounted file.
        config_file: match nodes.iter().all(|node| conf::names_a_file(&node.started.argv)) {
            true => ConfigFile::ReadOnly,
            false => ConfigFile::None,
        },
        version: common,
        assumed_version: project.containers[nodes[0].container].start.version.is_none().then_some(common),
        nodes: overrides,
        settings: shared,
        ..Cluster::default()
    }
}

/// The settings that all servers have. The first `node_count` servers are nodes, and only they count for a setting of
/// the cluster, so that `--set` can still change it for all.
fn shared_settings(pairs: &[Vec<(String, String)>], node_count: usize) -> Vec<(String, String)> {
    let is_shared = |pair: &&(String, String)| {
        let is_for_nodes = node_count > 0 && pair.0.starts_with("cluster-");
        let servers = if is_for_nodes { &pairs[..node_count] } else { pairs };
        servers.iter().all(|server| server.contains(pair))
    };
    pairs[0].iter().filter(is_shared).cloned().collect()
}

/// The ports of the machine's `localhost` that lead to the client port of a node.
fn local_ports(project: &Project<'_>) -> Vec<(String, PublishedPort)> {
    let port_of = |node: &ContainerServer| node.configured.settings.port;
    let listed = project.ports_towards_nodes().into_iter();
    // A node in the machine's network needs no `ports`.
    let ports = listed.chain(project.simulated_servers().map(port_of)).collect();
    let open = project.published_at(&BTreeSet::from([Ipv4Addr::LOCALHOST.into()]), ports);
    Vec::from_iter(open.into_iter().filter_map(|(namespace, port)| {
        let node = project
            .simulated_servers()
            .find(|it| (project.namespace_of(it), port_of(it)) == (namespace, port.to))?;
        Some((node.name.clone(), PublishedPort { address: Ipv4Addr::UNSPECIFIED.into(), ..port }))
    }))
}

/// The settings of a node. The machine that runs Docker has an address here instead of its name.
fn settings(node: &ContainerServer) -> Vec<(String, String)> {
    let mut pairs = node.configured.pairs();
    for (name, value) in &mut pairs {
        if name == "cluster-announce-ip" {
            script::machine_address(&value.clone()).clone_into(value);
        }
    }
    pairs
}

/// Gives out the host names of the nodes.
struct Aliases<'p> {
    project: &'p Project<'p>,
    /// The services in each namespace.
    services: Vec<Vec<&'p Service>>,
    links: Vec<&'p (String, String)>,
    /// The hosts that scripts name.
    called: Vec<String>,
    taken: BTreeSet<String>,
}

impl<'p> Aliases<'p> {
    fn new(project: &'p Project<'p>) -> Aliases<'p> {
        let mut services = vec![Vec::new(); project.namespaces.len()];
        project.containers.iter().for_each(|it| services[it.namespace].push(it.service));
        let called = project.containers.iter().flat_map(Container::calls).flat_map(|call| call.addresses());
        let called = called.map(|(host, _)| host).collect();
        let taken = project.simulated_servers().map(|node| node.name.clone()).gather();
        Aliases { project, services, links: project.file.links(), called, taken }
    }

    /// Names beside its own that lead to a node. The first node of a network namespace has those of all its containers.
    fn of(&mut self, node: &ContainerServer) -> Vec<String> {
        let container = &self.project.containers[node.container];
        let sharing = &self.services[container.namespace];
        let hosts = sharing.iter().filter_map(|it| it.network_mode.as_ref()?.0.strip_prefix("service:"));
        let hosts = hosts.filter_map(|host| self.project.file.services.iter().find(|it| it.name == host));
        let mut names: BTreeSet<&str> = BTreeSet::new();
        for service in sharing.iter().copied().chain(hosts) {
            names.insert(&service.name);
            names.extend(service.aliases.iter().map(|(name, _)| name.as_str()));
            let links = self.links.iter().filter(|(_, target)| *target == service.name);
            names.extend(links.map(|(name, _)| name.as_str()));
        }
        names
            .extend(self.called.iter().map(String::as_str).filter(|host| container.has_generated_name(host)));
        let names = names.into_iter().filter(|name| is_host_name(name)).map(str::to_owned);
        names.filter(|name| self.taken.insert(name.clone())).collect()
    }
}

/// A script on a terminal of the same name.
fn entry(id: &str, script: Script) -> Entry {
    Entry::new(
        id.to_owned(),
        When::At(Span::from_secs(SCRIPTS_BEGIN_S)),
        Action::Script { terminal: id.to_owned(), script, exit: None, prints: Vec::new() },
    )
}
