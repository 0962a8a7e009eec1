//! Whether nodes can be reached at the addresses that they announce, and that scripts name.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use rcsim_protocol::{Gather, SharedSort};
use rcsim_scenario::{CliCall, PublishedPort, code, host_and_port, is_local};

use super::container::{Container, ContainerServer, Project};
use super::host_network::LOCALHOST;
use super::{Import, network, script};

const USE_SERVICE_NAMES: &str = "name the services of the nodes, from a container in their network";

/// Where an address leads.
enum AddressTarget {
    /// To a node, perhaps through a port of the machine.
    Node { node: usize, by: Option<IpAddr> },
    /// Nowhere useful: why, and what to do.
    Nowhere { why: String, help: String },
}

fn nowhere(why: String, help: impl Into<String>) -> AddressTarget {
    AddressTarget::Nowhere { why, help: help.into() }
}

impl Project<'_> {
    /// The addresses of the machine that nodes announce and scripts name: those that are no container's.
    pub(super) fn machine_addresses(&self) -> BTreeSet<IpAddr> {
        let announced = self.nodes.iter().map(|node| node.configured.settings.cluster_announce_ip.clone());
        let calls = self.containers.iter().flat_map(Container::calls);
        let named = calls.flat_map(|call| call.words.iter().map(|word| host_and_port(word).0.to_owned()));
        let addresses =
            announced.chain(named).filter_map(|text| script::machine_address(&text).parse::<IpAddr>().ok());
        let is_machine = |address: &IpAddr| {
            let is_own =
                self.namespaces.iter().any(|it| it.address == *address || it.others.contains(address));
            !address.is_loopback()
                && !address.is_unspecified()
                && !is_own
                && !network::is_in_networks(self.file, *address)
        };
        addresses.filter(is_machine).gather()
    }

    /// The port of a namespace that a port of the machine leads to.
    pub(super) fn published(&self, address: IpAddr, port: u16) -> Option<(usize, u16)> {
        let host = self.namespaces.iter().position(|namespace| namespace.is_host);
        let own = |container: &Container<'_>| {
            let is_open = |it: &&super::ports::Port| {
                it.published == port && it.address.is_none_or(|only| only == address)
            };
            container.service.ports.iter().find(is_open).map(|it| (container.namespace, it.target))
        };
        let by_port = self.containers.iter().find_map(own).or_else(|| self.published_by_others(port));
        by_port.or_else(|| Some((host?, port)))
    }

    /// Ports of services that are no part of the cluster, but lend their network to nodes.
    fn published_by_others(&self, port: u16) -> Option<(usize, u16)> {
        let service =
            self.file.services.iter().find(|service| service.ports.iter().any(|it| it.published == port))?;
        let target = service.ports.iter().find(|it| it.published == port)?.target;
        let mode = format!("service:{}", service.name);
        let shares = |container: &&Container<'_>| {
            container.service.network_mode.as_ref().is_some_and(|(own, _)| *own == mode)
        };
        Some((self.containers.iter().find(shares)?.namespace, target))
    }

    /// The published ports that may lead to a node. A range can have 65,535 others, and following one means a search.
    pub(super) fn ports_towards_nodes(&self) -> Vec<u16> {
        let settings = self.simulated_servers().map(|node| &node.configured.settings);
        let of_nodes: BTreeSet<u16> = settings.flat_map(|it| [it.port, it.bus_port()]).gather();
        let listed = self.file.services.iter().flat_map(|service| &service.ports);
        let candidates =
            listed.filter(|it| of_nodes.contains(&it.target) || of_nodes.contains(&it.published));
        candidates.map(|it| it.published).collect()
    }

    /// Where these ports lead at each address of the machine: a namespace, and a port there.
    pub(super) fn published_at(
        &self,
        machines: &BTreeSet<IpAddr>,
        mut ports: Vec<u16>,
    ) -> Vec<(usize, PublishedPort)> {
        ports.shared_sort();
        ports.dedup();
        let mut all = Vec::new();
        for &address in machines {
            for &port in &ports {
                all.extend(
                    self.published(address, port)
                        .map(|(namespace, to)| (namespace, PublishedPort { address, port, to })),
                );
            }
        }
        all
    }

    /// The ports of the machine that lead to a node.
    pub(super) fn published_ports(
        &self,
        node: &ContainerServer,
        machines: &BTreeSet<IpAddr>,
        published: &[(usize, PublishedPort)],
        forwards: &BTreeMap<u16, (usize, u16)>,
    ) -> Vec<PublishedPort> {
        let namespace = self.namespace_of(node);
        let settings = &node.configured.settings;
        let own = [settings.port, settings.bus_port()];
        let on_host = self.namespaces[namespace].is_host.then(|| self.published_at(machines, own.into()));
        let is_own = |(to, port): &&(usize, PublishedPort)| *to == namespace && own.contains(&port.to);
        let mut ports: Vec<PublishedPort> =
            on_host.as_deref().unwrap_or(published).iter().filter(is_own).map(|(_, port)| *port).collect();
        for (&port, _) in forwards.iter().filter(|(_, to)| **to == (namespace, settings.port)) {
            ports.push(PublishedPort { address: LOCALHOST, port, to: settings.port });
        }
        for &address in &self.namespaces[namespace].others {
            ports.extend(own.map(|port| PublishedPort { address, port, to: port }));
        }
        ports
    }

    /// Where this address leads from a container.
    fn find(&self, from: &Container<'_>, host: &str, port: u16) -> AddressTarget {
        let host = script::machine_address(host);
        let namespaces: Vec<usize> = match host.parse::<IpAddr>() {
            _ if is_local(host) => return self.find_locally(from, host, port),
            _ if host.is_empty() => {
                return nowhere(
                    "this address has no host".to_owned(),
                    "put a name or an IP address before the colon",
                );
            }
            Ok(address) => {
                let is_own = |namespace: &network::Namespace| {
                    namespace.address == address || namespace.others.contains(&address)
                };
                match self.namespaces.iter().position(is_own) {
                    Some(index) => vec![index],
                    None if network::is_in_networks(self.file, address) => {
                        return nowhere(
                            format!("no container has the address {address}"),
                            "name the node instead",
                        );
                    }
                    None => return self.through_machine(address, port),
                }
            }
            Err(_) => {
                let has_name = |container: &&Container<'_>| {
                    let service = container.service;
                    let linked = from
                        .service
                        .links
                        .iter()
                        .any(|(name, target)| name == host && *target == service.name);
                    container.name == host
                        || container.has_generated_name(host)
                        || container.uses_network_of(host)
                        || service.name == host
                        || linked
                        || service.aliases.iter().any(|(alias, _)| alias == host)
                };
                self.containers.iter().filter(has_name).map(|container| container.namespace).collect()
            }
        };
        if namespaces.is_empty() {
            return match self.is_passed_over(host) {
                true => nowhere(
                    format!(
                        "the service \"{host}\" is ignored, because its image or command is not that of \
                         a known server"
                    ),
                    "if it is a node, give it the image redis or valkey/valkey and its settings",
                ),
                false => nowhere(format!("there is no service \"{host}\""), "name a service of this file"),
            };
        }
        let is_linked = from.service.links.iter().any(|(name, _)| name == host);
        let has_no_dns =
            from.service.network_mode.as_ref().is_some_and(|(mode, _)| mode == "bridge") && !is_linked;
        let is_on_host = self.namespaces[from.namespace].is_host || self.namespaces[namespaces[0]].is_host;
        let is_own = from.service.hostname.as_deref() == Some(host);
        if host.parse::<IpAddr>().is_err() && (has_no_dns || is_on_host) && !is_own {
            let mode = if is_on_host { "host" } else { "bridge" };
            return nowhere(
                format!("with network_mode {mode} the name \"{host}\" does not resolve"),
                "name an IP address",
            );
        }
        self.at_port(&namespaces, host, port)
    }

    /// The target of a port of `localhost`, as seen from a container.
    fn find_locally(&self, from: &Container<'_>, host: &str, port: u16) -> AddressTarget {
        if let Some((namespace, target)) = self.forwarded(from, port) {
            return self.at_port(&[namespace], host, target);
        }
        let mut servers = self.nodes.iter().chain(&self.others);
        if servers.any(|server| self.namespace_of(server) == from.namespace) {
            return self.at_port(&[from.namespace], host, port);
        }
        let why = format!("nothing listens at {host}:{port}, which is the container of redis-cli itself");
        nowhere(why, USE_SERVICE_NAMES)
    }

    /// The node at an address, as a container sees it.
    pub(super) fn node_at(&self, from: &Container<'_>, host: &str, port: u16) -> Option<usize> {
        match self.find(from, host, port) {
            AddressTarget::Node { node, .. } => Some(node),
            AddressTarget::Nowhere { .. } => None,
        }
    }

    /// The nodes that a call names.
    pub(super) fn nodes_of(&self, from: &Container<'_>, call: &CliCall) -> BTreeSet<usize> {
        call.addresses().iter().filter_map(|(host, port)| self.node_at(from, host, *port)).gather()
    }

    /// The server without a cluster that a call connects to.
    pub(super) fn other_server_of(&self, from: &Container<'_>, call: &CliCall) -> Option<&ContainerServer> {
        let (host, port) = call.target();
        self.others.iter().find(|server| {
            let container = &self.containers[server.container];
            let service = self.containers[server.container].service;
            let is_named = service.name == host
                || service.aliases.iter().any(|(alias, _)| *alias == host)
                || self.namespaces[container.namespace].address.to_string() == host;
            server.configured.settings.port == port
                && (is_named || (is_local(&host) && container.namespace == from.namespace))
        })
    }

    pub(super) fn lends_network(&self, service: &str) -> bool {
        self.containers.iter().any(|container| container.uses_network_of(service))
    }

    /// Whether this is the name of a service that has no container here.
    pub(super) fn is_passed_over(&self, host: &str) -> bool {
        let is_named = |service: &super::service::Service| {
            service.name == host || service.aliases.iter().any(|(alias, _)| alias == host)
        };
        self.file.services.iter().any(is_named)
            && !self.containers.iter().any(|container| is_named(container.service))
    }

    /// Servers without a cluster are not simulated, so a script would wait for them in vain.
    pub(super) fn check_other_servers(&self, import: &mut Import<'_>) {
        for container in &self.containers {
            let mut hosts = container.calls().map(|call| call.target().0);
            if let Some(host) = hosts.find(|host| self.is_passed_over(host) && !self.lends_network(host))
                && !import.diagnostics.has_errors()
            {
                let message = format!(
                    "the script of \"{}\" connects to the service {host}, which is not simulated",
                    container.service.name
                );
                import
                    .error(code::NOT_SIMULATED, container.service.argv_place, message)
                    .help("take that step out of the script");
            }
            if let Some(server) = container.calls().find_map(|call| self.other_server_of(container, call))
                && !import.diagnostics.has_errors()
                && let AddressTarget::Nowhere { why, help } = self.not_a_node(server)
            {
                let message = format!(
                    "the script of \"{}\" asks a server that is not simulated: {why}",
                    container.service.name
                );
                import
                    .error(code::NOT_SIMULATED, container.service.argv_place, message)
                    .help(format!("if it is meant as a node, {help}"));
            }
        }
    }

    /// The node of these namespaces that listens at a port.
    fn at_port(&self, namespaces: &[usize], host: &str, port: u16) -> AddressTarget {
        let here = |server: &ContainerServer| namespaces.contains(&self.namespace_of(server));
        let listens = |server: &&ContainerServer| here(server) && server.configured.settings.port == port;
        if let Some(node) = self.nodes.iter().position(|node| listens(&node)) {
            return AddressTarget::Node { node, by: None };
        }
        if let Some(other) = self.others.iter().find(listens) {
            return self.not_a_node(other);
        }
        let container = self.containers.iter().find(|container| namespaces.contains(&container.namespace));
        let publishes =
            container.is_some_and(|container| container.service.ports.iter().any(|it| it.published == port));
        let open: Vec<String> = self
            .nodes
            .iter()
            .chain(&self.others)
            .filter(|it| here(it))
            .map(|it| it.configured.settings.port.to_string())
            .collect();
        let why = match open.as_slice() {
            [] => format!("nothing listens at {host}:{port}"),
            _ => format!("nothing listens at {host}:{port}: the port there is {}", open.join(", ")),
        };
        let missing = self.others.iter().find(|it| here(it) && it.configured.missing.is_some());
        match missing {
            Some(other) => self.not_a_node(other),
            None if publishes => nowhere(
                why,
                format!("{port} is the port on your machine; between containers it is the other one"),
            ),
            None => nowhere(why, "name the port that is in its settings"),
        }
    }

    /// A server that is no node, with the reason.
    fn not_a_node(&self, server: &ContainerServer) -> AddressTarget {
        let why = format!("\"{}\" is a Redis without a cluster", server.name);
        match &server.configured.missing {
            Some(path) => nowhere(
                format!(
                    "{why}, on port {}: {path} does not exist, so Docker mounts an empty folder and Redis starts with its defaults",
                    server.configured.settings.port
                ),
                format!("write {path}"),
            ),
            None => nowhere(why, "set cluster-enabled yes"),
        }
    }

    fn through_machine(&self, address: IpAddr, port: u16) -> AddressTarget {
        let Some((namespace, target)) = self.published(address, port) else {
            return nowhere(
                format!(
                    "no service publishes port {port}, so {address}:{port} is on another machine, or closed"
                ),
                format!("publish it: ports: [\"{port}:{port}\"]"),
            );
        };
        match self.at_port(&[namespace], &address.to_string(), target) {
            AddressTarget::Node { node, .. } => AddressTarget::Node { node, by: Some(address) },
            other => other,
        }
    }

    /// Whether the bus of a node can be reached at this port of the machine.
    fn has_bus_at(&self, node: &ContainerServer, address: IpAddr, port: u16) -> bool {
        self.published(address, port) == Some((self.namespace_of(node), node.configured.settings.bus_port()))
    }

    /// Checks what nodes announce. Only peers need that address, so a node without peers is not refused for it.
    pub(super) fn check_announced(&self, import: &mut Import<'_>) {
        for node in &self.nodes {
            let container = &self.containers[node.container];
            let settings = &node.configured.settings;
            let or = |announced: u16, own: u16| if announced == 0 { own } else { announced };
            let port = or(settings.cluster_announce_port, settings.port);
            let bus = or(settings.cluster_announce_bus_port, settings.bus_port());
            let place = node.configured.place_of("cluster-announce-ip", container.service.argv_place);
            let own = self.namespaces[container.namespace].address.to_string();
            let host =
                if settings.cluster_announce_ip.is_empty() { &own } else { &settings.cluster_announce_ip };
            if self.nodes.len() == 1 {
                return self.note_announced(node, host, port, import);
            }
            let others_are_elsewhere =
                self.nodes.iter().any(|other| self.namespace_of(other) != container.namespace);
            let is_loopback =
                host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback()) || host == "localhost";
            let wrong = if is_loopback && others_are_elsewhere {
                Some((
                    format!("at {host} each container finds itself, not \"{}\"", node.name),
                    "announce the name of the service, or its address".to_owned(),
                ))
            } else {
                match self.find(container, host, port) {
                    AddressTarget::Nowhere { why, help } => Some((why, help)),
                    AddressTarget::Node { node: found, .. } if self.nodes[found].name != node.name => Some((
                        format!("{host}:{port} is \"{}\"", self.nodes[found].name),
                        "announce the own address of each node".to_owned(),
                    )),
                    AddressTarget::Node { by: Some(address), .. } if !self.has_bus_at(node, address, bus) => {
                        Some((
                            format!(
                                "its bus port {bus} is not published, so the other nodes cannot reach it"
                            ),
                            format!("publish it, too: ports: [\"{bus}:{}\"]", settings.bus_port()),
                        ))
                    }
                    AddressTarget::Node { by: None, .. } if bus != settings.bus_port() => Some((
                        format!("its bus listens at {}, not at {bus}", settings.bus_port()),
                        "leave cluster-announce-bus-port out".to_owned(),
                    )),
                    AddressTarget::Node { .. } => None,
                }
            };
            if let Some((why, help)) = wrong {
                let message = format!("\"{}\" cannot be reached where it announces itself: {why}", node.name);
                import.refuse(code::NOT_SIMULATED, place, message, help);
            }
        }
    }

    /// Notes an announced address at which containers do not find the only node. The node runs all the same.
    fn note_announced(&self, node: &ContainerServer, host: &str, port: u16, import: &mut Import<'_>) {
        let container = &self.containers[node.container];
        let AddressTarget::Nowhere { why, .. } = self.find(container, host, port) else { return };
        let own = (container.namespace, node.configured.settings.port);
        let name = &node.name;
        import.note(if is_local(host) && self.published(LOCALHOST, port) == Some(own) {
            format!("\"{name}\" announces {host}:{port}, which only clients on your machine can reach")
        } else {
            format!(
                "\"{name}\" runs without peers, but clients may not find it where it announces itself: {why}"
            )
        });
    }

    /// Checks what scripts create: that each address leads to a node, and that redis-cli gets what it asks for.
    pub(super) fn check_creation(&self, import: &mut Import<'_>) {
        for container in &self.containers {
            for call in container.calls() {
                if let Some(addresses) = call.created() {
                    self.check_call(container, call, addresses, import);
                }
            }
        }
    }

    /// The target of each address of `--cluster create`, for redis-cli and for the nodes that meet there.
    fn find_members<'a>(
        &self,
        from: &Container<'_>,
        addresses: &'a [String],
    ) -> Vec<(&'a String, AddressTarget)> {
        let with_ports = addresses.iter().filter_map(|address| {
            let (host, port) = host_and_port(address);
            Some((address, host, port?))
        });
        let ports: Vec<u16> = with_ports.clone().map(|(.., port)| port).collect();
        let can_meet = self.can_meet_at_localhost(from, &ports);
        let target = |host: &str, port: u16| {
            if can_meet || !is_local(host) || self.forwarded(from, port).is_none() {
                return self.find(from, host, port);
            }
            let why = format!(
                "the published port leads to the node, but the nodes cannot meet at {host}, where each container finds itself"
            );
            nowhere(why, USE_SERVICE_NAMES)
        };
        with_ports.map(|(address, host, port)| (address, target(host, port))).collect()
    }

    fn check_call(
        &self,
        container: &Container<'_>,
        call: &CliCall,
        addresses: &[String],
        import: &mut Import<'_>,
    ) {
        let whole = container.service.argv_place;
        let mut refuse = |sought: &str, message: String, help: String| {
            let place = import.diagnostics.place_in(whole, sought, 0..sought.len());
            import.refuse(code::NOT_SIMULATED, place, message, help);
        };
        let mut needs_password = false;
        let found = self.find_members(container, addresses);
        for (address, destination) in found {
            match destination {
                AddressTarget::Nowhere { why, help } => {
                    refuse(address, format!("redis-cli cannot create a cluster with {address}: {why}"), help);
                    return;
                }
                AddressTarget::Node { node, by } => {
                    let node = &self.nodes[node];
                    let settings = &node.configured.settings;
                    let has_own_default = settings.user.0.iter().any(|rule| rule.starts_with("default "));
                    needs_password |= !settings.requirepass.is_empty() && !has_own_default;
                    let port = host_and_port(address).1.unwrap_or(0);
                    let bus = if settings.cluster_announce_bus_port != 0 {
                        settings.cluster_announce_bus_port
                    } else {
                        port.wrapping_add(10_000)
                    };
                    if let Some(machine) = by.filter(|machine| !self.has_bus_at(node, *machine, bus)) {
                        let message = format!(
                            "the cluster never joins: nodes meet at {machine}:{port} and the bus port {bus} behind it, which \"{}\" does not publish",
                            node.name
                        );
                        let help = format!(
                            "publish \"{bus}:{}\", too, or create the cluster with the names of the services",
                            settings.bus_port()
                        );
                        refuse(address, message, help);
                        return;
                    }
                }
            }
        }
        let is_set = |name: &str| call.environment.get(name).is_some_and(|value| !value.is_empty());
        if needs_password
            && !call.has_option(&["-a", "--pass", "--askpass", "-u"])
            && !is_set("REDISCLI_AUTH")
            && !is_set("VALKEYCLI_AUTH")
        {
            if container.start.is_ready_made {
                let message =
                    "rcsim does not know whether this image gives the nodes' password to its redis-cli"
                        .to_owned();
                return refuse("--cluster create", message, "set REDISCLI_AUTH".to_owned());
            }
            let message = "the nodes have a password, and redis-cli gets none: they answer NOAUTH".to_owned();
            refuse("--cluster create", message, "add -a PASSWORD, or set REDISCLI_AUTH".to_owned());
        } else if !call.is_confirmed() {
            let message = "redis-cli asks for confirmation before it creates the cluster, and nobody answers"
                .to_owned();
            refuse("--cluster create", message, "add --cluster-yes".to_owned());
        }
    }
}

impl Container<'_> {
    fn uses_network_of(&self, service: &str) -> bool {
        self.service
            .network_mode
            .as_ref()
            .is_some_and(|(mode, _)| mode.strip_prefix("service:") == Some(service))
    }

    /// Whether this is the name that Docker makes of the project, the service and a number. The project is named after
    /// its folder, so any name passes for it.
    pub(super) fn has_generated_name(&self, host: &str) -> bool {
        let project = match self.service.replicas > 1 {
            true => host.strip_suffix(&self.name),
            false => host.strip_suffix("-1").and_then(|host| host.strip_suffix(&self.service.name)),
        };
        project.is_some_and(|project| project.ends_with('-'))
    }
}
