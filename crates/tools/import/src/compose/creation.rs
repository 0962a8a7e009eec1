//! The command that joins nodes to a cluster, for files that leave it to their user.

use super::container::{Container, ContainerServer, Project};

/// The fewest nodes of which redis-cli makes a cluster, and of which it makes one with replicas.
const FEWEST: usize = 3;
const WITH_REPLICAS: usize = 6;

/// How a cluster is created by hand.
pub(super) struct Creation {
    /// What is typed in the container of the first node.
    pub(super) script: String,
    /// What is typed on the machine that runs Docker.
    pub(super) with_docker: String,
}

/// The command for these nodes; `None` if scripts create the cluster.
pub(super) fn by_hand(project: &Project<'_>) -> Option<Creation> {
    // A rehearsal with guessed answers may have missed the step that creates the cluster.
    let creates = |container: &Container<'_>| {
        let may_create = container.script.as_deref().is_some_and(super::script::mentions_forming);
        container.calls().any(|call| call.forms_a_cluster())
            || (may_create
                && container.rehearsal.status().is_none_or(|_| container.rehearsal.has_guessed)
                && !container.rehearsal.calls.is_empty())
    };
    if project.containers.iter().any(creates) {
        return None;
    }
    let first = project.nodes.first()?;
    let password = &first.configured.settings.requirepass;
    let auth =
        if password.is_empty() { String::new() } else { format!(" -a {}", shell_words::quote(password)) };
    let is_one_machine = NodeCommands::of(project).is_one_machine;
    let addresses: Vec<String> = project
        .nodes
        .iter()
        .map(|node| shell_words::quote(&address(project, node, is_one_machine)).into_owned())
        .collect();
    let port = first.configured.settings.port;
    let cli =
        format!("{}-cli", project.containers[first.container].start.version.unwrap_or_default().server());
    let slots = if project.containers[first.container].start.is_old {
        "ADDSLOTS $(seq 0 16383)"
    } else {
        "ADDSLOTSRANGE 0 16383"
    };
    let all_slots = format!("{cli}{auth} -p {port} CLUSTER {slots}");
    let commands = match addresses.as_slice() {
        [_] => vec![all_slots],
        [one, others @ ..] if others.len() + 1 < FEWEST => {
            let joins = others
                .iter()
                .map(|other| format!("{cli}{auth} --cluster add-node {other} {one} --cluster-slave"));
            std::iter::once(all_slots).chain(joins).collect()
        }
        all => {
            let replicas = u32::from(all.len() >= WITH_REPLICAS);
            vec![format!(
                "{cli}{auth} --cluster create {} --cluster-replicas {replicas} --cluster-yes",
                all.join(" ")
            )]
        }
    };
    let service = &project.containers[first.container].service.name;
    let with_docker: Vec<String> = commands
        .iter()
        .map(|command| format!("docker compose exec {} {command}", shell_words::quote(service)))
        .collect();
    Some(Creation { script: commands.join(" && sleep 2 && "), with_docker: with_docker.join(" && ") })
}

/// Words for commands to single nodes, typed in the container of the first node.
pub(super) struct NodeCommands<'p> {
    project: &'p Project<'p>,
    is_one_machine: bool,
}

impl<'p> NodeCommands<'p> {
    pub(super) fn of(project: &'p Project<'p>) -> NodeCommands<'p> {
        let mut namespaces = project.nodes.iter().map(|node| project.namespace_of(node));
        let first = namespaces.next();
        NodeCommands { project, is_one_machine: namespaces.all(|other| Some(other) == first) }
    }

    /// The call of redis-cli for this node, without a command.
    pub(super) fn cli_for(&self, node: &ContainerServer) -> String {
        let password = &node.configured.settings.requirepass;
        let auth =
            if password.is_empty() { String::new() } else { format!(" -a {}", shell_words::quote(password)) };
        format!("redis-cli{auth} -h {}", self.ip_and_port(node).replace(' ', " -p "))
    }

    /// The arguments of CLUSTER MEET for this node.
    pub(super) fn ip_and_port(&self, node: &ContainerServer) -> String {
        let own = self.project.namespaces[self.project.namespace_of(node)].address;
        let ip = if self.is_one_machine { std::net::Ipv4Addr::LOCALHOST.into() } else { own };
        format!("{ip} {}", node.configured.settings.port)
    }
}

/// The address at which the others can meet a node.
fn address(project: &Project<'_>, node: &ContainerServer, is_one_machine: bool) -> String {
    let settings = &node.configured.settings;
    let container = &project.containers[node.container];
    let announced_port =
        if settings.cluster_announce_port == 0 { settings.port } else { settings.cluster_announce_port };
    let announced = &settings.cluster_announce_ip;
    let namespace = &project.namespaces[container.namespace];
    if announced.parse::<std::net::IpAddr>().is_ok() {
        return format!("{announced}:{announced_port}");
    }
    match is_one_machine {
        true => format!("127.0.0.1:{}", settings.port),
        // Before 7.0 redis-cli takes no host names.
        false if container.service.replicas > 1 || container.start.is_old => {
            format!("{}:{}", namespace.address, settings.port)
        }
        false => format!("{}:{}", container.service.name, settings.port),
    }
}
