//! Whether the server of an image starts and can be used: its folders, its user, and what versions before 7.0 lack.

use std::net::IpAddr;

use litemap::LiteMap;
use rcsim_protocol::Change;
use rcsim_scenario::{CliCall, TextRange, code, host_and_port, is_local};
use rcsim_shell::{Folder, absolute};

use super::container::{Container, ContainerServer, Project};
use super::image::{self, ImageKind};
use super::service::Service;
use super::{Import, mounts, network, script};

/// Directives that Redis 7.0 brought and that have no older name.
const SINCE_7_0: [&str; 21] = [
    "aof-timestamp-enabled",
    "appenddirname",
    "bind-source-addr",
    "cluster-allow-pubsubshard-when-down",
    "cluster-announce-hostname",
    "cluster-announce-human-nodename",
    "cluster-link-sendbuf-limit",
    "cluster-port",
    "cluster-preferred-endpoint-type",
    "enable-debug-command",
    "enable-module-command",
    "enable-protected-configs",
    "latency-tracking",
    "latency-tracking-info-percentiles",
    "maxmemory-clients",
    "propagation-error-behavior",
    "repl-diskless-sync-max-replicas",
    "replica-ignore-disk-write-errors",
    "shutdown-on-sigint",
    "shutdown-on-sigterm",
    "shutdown-timeout",
];
/// Folders in which every user may write.
const WRITABLE: [&str; 6] = ["/tmp", "/var/tmp", "/dev", "/proc", "/run/valkey", "/var/run/valkey"];

/// The folder of a node's files in its container.
pub(super) fn data_folder(node: &ContainerServer) -> String {
    absolute(&node.started.folder, &node.configured.settings.dir)
}

/// The place at which a directive of a node is set.
fn place_of(node: &ContainerServer, directive: &str) -> Option<TextRange> {
    let nowhere = TextRange { source: usize::MAX, start: 0, end: 0 };
    Some(node.configured.place_of(directive, nowhere)).filter(|place| *place != nowhere)
}

fn refuse(place: TextRange, message: String, help: impl Into<String>, import: &mut Import<'_>) {
    import.refuse(code::NOT_COMPOSE, place, message, help);
}

/// An address of a node in a call of redis-cli.
#[derive(Clone)]
struct Contact<'f> {
    from: &'f Service,
    forms_a_cluster: bool,
    host: String,
    port: u16,
}

impl Project<'_> {
    /// Reports nodes that would not start, and calls that their redis-cli cannot make.
    pub(super) fn check_startup(&self, import: &mut Import<'_>) {
        let contacts = self.contacts();
        for (node, contacts) in self.nodes.iter().zip(&contacts) {
            self.check_folders(node, import);
            self.check_protected_mode(node, contacts, import);
            self.check_bind(node, contacts, import);

            self.check_old_server(node, import);
        }
        for container in self.containers.iter().filter(|container| container.has_old_tool()) {
            check_old_tool(container, import);
        }
        self.check_published_ports(import);
        self.containers.iter().for_each(|container| self.check_tls(container, import));
        for node in &self.nodes {
            check_end(&self.containers[node.container], import);
        }
    }

    /// For each node, the calls that name it.
    fn contacts(&self) -> Vec<Vec<Contact<'_>>> {
        let mut contacts = vec![Vec::new(); self.nodes.len()];
        for from in &self.containers {
            for call in from.calls() {
                let forms_a_cluster = call.forms_a_cluster();
                for (host, port) in call.addresses() {
                    if let Some(node) = self.node_at(from, &host, port) {
                        contacts[node].push(Contact { from: from.service, forms_a_cluster, host, port });
                    }
                }
            }
        }
        contacts
    }

    fn check_folders(&self, node: &ContainerServer, import: &mut Import<'_>) {
        let container = &self.containers[node.container];
        let start = &container.start;
        let settings = &node.configured.settings;
        let data = data_folder(node);
        let files = [("logfile", &settings.logfile), ("cluster-config-file", &settings.cluster_config_file)];
        let of_files = files.into_iter().filter(|(_, file)| !file.is_empty());
        let of_files = of_files.map(|(name, file)| (name, absolute(&absolute(&data, file), "..")));
        for (directive, folder) in std::iter::once(("dir", data.clone())).chain(of_files) {
            let place = node.configured.place_of(directive, container.service.argv_place);
            let is_made = folder == node.started.folder || node.started.folders.contains(&folder);
            if !is_made && start.system.folder(&start.mounts, &folder, import.surroundings) == Folder::Missing
            {
                let message = format!(
                    "\"{}\" exits at once: its container has no folder {folder} for \"{directive}\"",
                    node.name
                );
                return refuse(place, message, "make the folder first, mount it, or use /data", import);
            }
            if is_closed(container, &folder, import)
                && (directive != "dir" || !settings.cluster_config_file.starts_with('/'))
            {
                let message = format!(
                    "\"{}\" exits at once: its server does not run as root, and may not write to {folder} for \"{directive}\"",
                    node.name
                );
                return refuse(
                    place,
                    message,
                    "use /data, which the image gives to the server's user",
                    import,
                );
            }
        }
    }

    /// Only the official images turn the protected mode off by default.
    fn check_protected_mode(
        &self,
        node: &ContainerServer,
        contacts: &[Contact<'_>],
        import: &mut Import<'_>,
    ) {
        let container = &self.containers[node.container];
        let image = &container.start.system.name;
        let is_on_by_default = match image::kind(image).0 {
            ImageKind::Bitnami | ImageKind::BitnamiServer => true,
            ImageKind::RedisStack => !node.started.argv[0].ends_with("redis-stack-server"),
            // The server comes from a package. A build from source may have changed the default.
            ImageKind::Unknown => {
                container.start.version.is_none()
                    && ["alpine", "debian", "ubuntu"].contains(&image.split(':').next().unwrap_or_default())
            }
            _ => false,
        };
        let settings = &node.configured.settings;
        let is_on = if place_of(node, "protected-mode").is_some() {
            settings.protected_mode
        } else {
            is_on_by_default
        };
        let is_protected = is_on
            && settings.requirepass.is_empty()
            && !(container.start.is_old && place_of(node, "bind").is_some());
        if is_protected && contacts.iter().any(|it| it.forms_a_cluster && !is_local(&it.host)) {
            let message = format!(
                "\"{}\" is in protected mode without a password, and only accepts clients at 127.0.0.1",
                node.name
            );
            let place = node.configured.place_of("protected-mode", container.service.argv_place);
            refuse(place, message, "set protected-mode no, or a password", import);
        }
    }

    /// A server ends if it cannot listen at an address of `bind`, and is not reached at other addresses.
    fn check_bind(&self, node: &ContainerServer, contacts: &[Contact<'_>], import: &mut Import<'_>) {
        let Some(place) = place_of(node, "bind") else { return };
        let bind = &node.configured.settings.bind;
        let namespace = &self.namespaces[self.namespace_of(node)];
        let is_foreign = |word: &&str| {
            word.parse::<std::net::Ipv4Addr>().map(IpAddr::V4).is_ok_and(|ip| {
                !is_local(word)
                    && ip != namespace.address
                    && !namespace.others.contains(&ip)
                    && !network::is_in_networks(self.file, ip)
            })
        };
        if let Some(address) = bind.split_whitespace().find(is_foreign) {
            if namespace.is_host {
                let message = format!(
                    "this server only starts on a machine that has the address {address}, and rcsim does not know yours"
                );
                import.refuse(code::NOT_SIMULATED, place, message, "bind 0.0.0.0");
                return;
            }
            let message =
                format!("\"{}\" exits at once: its container does not have the address {address}", node.name);
            return refuse(place, message, "bind 0.0.0.0", import);
        }
        let words = || bind.split_whitespace().map(|word| word.trim_start_matches('-'));
        if words().any(|word| ["*", "0.0.0.0"].contains(&word)) {
            return;
        }
        let is_unheard = |it: &&Contact<'_>| !words().any(|word| is_local(word) == is_local(&it.host));
        if let Some(Contact { from, host, port, .. }) = contacts.iter().find(is_unheard) {
            let message = format!(
                "\"{}\" connects to {host}:{port}, where \"{}\" does not listen",
                from.name, node.name
            );
            refuse(place, message, "bind 0.0.0.0", import);
        }
    }

    /// A node has one port here, so either all connections have TLS, or none.
    fn check_tls(&self, container: &Container<'_>, import: &mut Import<'_>) {
        let start = &container.start;
        let place = container.service.argv_place;
        for call in container.calls() {
            let (host, port) = call.target();
            let has_tls = call.has_option(&["--tls"]);
            let node = self.node_at(container, &host, port).map(|node| &self.nodes[node]);
            // The TLS port of a node without a plain one has become its port.
            let is_tls_port = node.is_some_and(|it| {
                place_of(it, "tls-port").is_some()
                    && it.configured.settings.tls_port == 0
                    && place_of(it, "tls-cert-file").is_some()
            });
            let has_tls_bus = node
                .is_some_and(|it| it.configured.settings.get("tls-cluster").is_some_and(|it| it == "yes"));
            let mut files = call
                .words
                .windows(2)
                .filter(|pair| ["--cert", "--key", "--cacert"].contains(&pair[0].as_str()));
            let is_missing = |path: &str| {
                start
                    .system
                    .read(&start.mounts, &absolute(&start.folder, path), import.surroundings)
                    .is_none()
            };
            if let Some(pair) = files.find(|pair| has_tls && is_missing(&pair[1])) {
                return refuse(
                    place,
                    format!("redis-cli does not find its file {}", pair[1]),
                    "mount it",
                    import,
                );
            }
            if is_tls_port && !has_tls {
                return refuse(
                    place,
                    format!("{host}:{port} only accepts TLS, and redis-cli does not use it"),
                    "add --tls and the certificates",
                    import,
                );
            }
            if has_tls && !(is_tls_port && has_tls_bus) && import.diagnostics.says_nothing_at(place) {
                let message =
                    "redis-cli --tls is only simulated for nodes with port 0, tls-port and tls-cluster yes";
                import.error(code::NOT_SIMULATED, place, message);
            }
        }
    }

    /// Docker does not start a container whose port of the machine another one has.
    fn check_published_ports(&self, import: &mut Import<'_>) {
        let mut taken: LiteMap<u16, (&str, Option<IpAddr>)> = LiteMap::new();
        let has_nodes = |index: &usize| self.has_nodes(*index);
        for container in (0..self.containers.len()).filter(has_nodes).map(|index| &self.containers[index]) {
            let is_on_host = self.namespaces[container.namespace].is_host;
            let service = container.service;
            if let Some(port) = service
                .ports
                .first()
                .filter(|port| !is_on_host && service.replicas > 1 && !port.is_from_range)
            {
                let message = format!(
                    "only one container of \"{}\" starts: all of them publish port {}",
                    service.name, port.published
                );
                refuse(
                    service.place,
                    message,
                    "publish a range of ports, or only the container's port",
                    import,
                );
            }
            // Replicas may share a range of ports.
            if !is_on_host && container.service.replicas == 1 {
                for port in &container.service.ports {
                    let Some((other, address)) =
                        taken.insert(port.published, (&container.name, port.address))
                    else {
                        continue;
                    };
                    if other != container.name
                        && (address.is_none() || port.address.is_none() || address == port.address)
                    {
                        let message = format!(
                            "\"{}\" cannot start: \"{other}\" publishes port {} already",
                            container.name, port.published
                        );
                        refuse(
                            container.service.place,
                            message,
                            "give each service its own ports of the machine",
                            import,
                        );
                    }
                }
            }
        }
    }

    fn check_old_server(&self, node: &ContainerServer, import: &mut Import<'_>) {
        let start = &self.containers[node.container].start;
        if !start.is_old {
            return;
        }
        for directive in SINCE_7_0 {
            if let Some(place) = place_of(node, directive) {
                let message = format!(
                    "the server of {} does not start with \"{directive}\", which came with Redis 7",
                    start.image
                );
                refuse(place, message, "leave it out, or use an image of 7.0 or later", import);
            }
        }
        let note = format!(
            "{} is older than 7.0 and is simulated as 7.0.15. The real server lacks host names, CLUSTER SHARDS, CLUSTER \
             ADDSLOTSRANGE, functions and sharded Pub/Sub; it keeps one AOF file, syncs replicas through the disk, and does \
             not wait for them at shutdown",
            start.image
        );
        import.note(note);
        for container in &self.containers {
            let adds_range = |call: &&CliCall| call.has_word("addslotsrange");
            let mut asked =
                container.calls().filter(adds_range).flat_map(|call| self.nodes_of(container, call));
            if asked.any(|other| self.nodes[other].name == node.name) {
                let message = format!(
                    "the server of {} has no CLUSTER ADDSLOTSRANGE, which came with Redis 7",
                    start.system.name
                );
                refuse(container.service.argv_place, message, "use CLUSTER ADDSLOTS $(seq 0 16383)", import);
            }
        }
    }
}

/// A container ends with its script. The run shows an end that depends on the cluster's answers.
fn check_end(container: &Container<'_>, import: &mut Import<'_>) {
    let rehearsal = &container.rehearsal;
    let is_certain =
        rehearsal.has_running_servers && !rehearsal.has_guessed && !import.diagnostics.has_errors();
    let Some(status) = rehearsal.status() else { return };
    if !is_certain {
        return;
    }
    let error = if status != 0 { rehearsal.errors.lines().last() } else { None };
    let message = format!(
        "the script of \"{}\" ends with status {status}, and the container takes its servers with it",
        container.service.name
    );
    let help = match error {
        Some(line) => format!("the script printed last: {line}"),
        None => {
            "keep the container alive: end the script with tail -f /dev/null, or with wait after &".to_owned()
        }
    };
    refuse(container.service.argv_place, message, help, import);
}

/// Whether a folder belongs to root while the server does not. The entrypoint hands over the working directory only.
fn is_closed(container: &Container<'_>, folder: &str, import: &Import<'_>) -> bool {
    let start = &container.start;
    let is_in =
        |tree: &str| folder.strip_prefix(tree).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    // The owner of a mounted folder is not known; the entrypoint of Redis 8 repairs some owners.
    let is_known = container.service.build.is_none()
        && start.system.official.is_some()
        && !start.version.is_some_and(|version| version.has(Change::ModulesAreBundled))
        && mounts::file(&start.mounts, folder, import.surroundings).is_none()
        && (!mounts::covers(&start.mounts, folder) || mounts::kept(&start.mounts, folder).is_some())
        && container
            .service
            .waits_for
            .iter()
            .all(|(_, condition)| condition != "service_completed_successfully");
    is_known
        && start.is_unprivileged
        && !is_in(&start.folder)
        && !is_in("/data")
        && !WRITABLE.into_iter().any(is_in)
}

/// Before 7.0 redis-cli passes the first host to CLUSTER MEET as it was typed.
fn check_old_tool(container: &Container<'_>, import: &mut Import<'_>) {
    let image = &container.start.image;
    let place = container.service.argv_place;
    for call in container.calls() {
        let met = match call.managed() {
            Some(_) if image::is_before_redis_5(image) && !call.is_trib() => {
                let message = format!("the redis-cli of {image} has no --cluster, which came with Redis 5");
                return refuse(place, message, "use a later image for this service", import);
            }
            Some(("create", [first, ..]) | ("add-node", [_, first, ..])) => first,
            _ => continue,
        };
        // Without a host redis-cli fails earlier, when it connects.
        let host = script::machine_address(host_and_port(met).0);
        if !host.is_empty() && host.parse::<IpAddr>().is_err() {
            let tool = if call.is_trib() { "redis-trib.rb" } else { "redis-cli" };
            let message = format!(
                "the {tool} of {image} takes no host names: the nodes answer \"ERR Invalid node address specified: {met}\""
            );
            let place = import.diagnostics.place_in(place, met, 0..met.len());
            return refuse(
                place,
                message,
                "name IP addresses, or use an image of 7.0 or later for this service",
                import,
            );
        }
    }
}
