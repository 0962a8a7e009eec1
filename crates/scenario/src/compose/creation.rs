//! The command that joins nodes to a cluster, for files that leave it to their user.

use super::container::{ContainerServer, Project};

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
    let mut calls = project.containers.iter().flat_map(|container| &container.rehearsal.calls);
    if calls.any(|call| call.forms_a_cluster()) {
        return None;
    }
    let first = project.nodes.first()?;
    let password = &first.configured.settings.requirepass;
    let auth =
        if password.is_empty() { String::new() } else { format!(" -a {}", shell_words::quote(password)) };
    let is_one_machine =
        project.nodes.iter().all(|node| project.namespace_of(node) == project.namespace_of(first));
    let addresses: Vec<String> =
        project.nodes.iter().map(|node| address(project, node, is_one_machine)).collect();
    let port = first.configured.settings.port;
    let cli =
        format!("{}-cli", project.containers[first.container].start.version.unwrap_or_default().server());
    let all_slots = format!("{cli}{auth} -p {port} CLUSTER ADDSLOTSRANGE 0 16383");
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
    let with_docker: Vec<String> =
        commands.iter().map(|command| format!("docker compose exec {service} {command}")).collect();
    Some(Creation { script: commands.join(" && sleep 2 && "), with_docker: with_docker.join(" && ") })
}

/// The address at which the others can meet a node.
fn address(project: &Project<'_>, node: &ContainerServer, is_one_machine: bool) -> String {
    let (settings, container) = (&node.configured.settings, &project.containers[node.container]);
    let announced_port =
        if settings.cluster_announce_port == 0 { settings.port } else { settings.cluster_announce_port };
    let announced = &settings.cluster_announce_ip;
    let namespace = &project.namespaces[container.namespace];
    if announced.parse::<std::net::IpAddr>().is_ok() {
        return format!("{announced}:{announced_port}");
    }
    match is_one_machine {
        true => format!("127.0.0.1:{}", settings.port),
        false if container.service.replicas > 1 => format!("{}:{}", namespace.address, settings.port),
        false => format!("{}:{}", container.service.name, settings.port),
    }
}
