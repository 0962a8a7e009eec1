//! The networks of a compose file, and the addresses that containers have there.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use rcsim_protocol::Gather;
use rcsim_scenario::{TextRange, TreeData, TreeNode, code};

use super::file::{File, judge};
use super::service::Service;
use super::{Import, plain, spec};

/// The network of services without a network.
const DEFAULT: &str = "default";
/// Docker's subnet for the first network without one.
const DEFAULT_SUBNET: Subnet = Subnet { first: Ipv4Addr::new(172, 18, 0, 0), bits: 16 };

/// The address of the machine in Docker's default bridge.
const DEFAULT_BRIDGE: Ipv4Addr = Ipv4Addr::new(172, 17, 0, 1);

/// One network.
pub(super) struct ComposeNetwork {
    name: String,
    /// The subnet of an external network may be unknown.
    subnet: Option<Subnet>,
    /// Whether the file gives the subnet.
    has_own_subnet: bool,
    /// Whether the file moves the gateway away from the first address.
    has_own_gateway: bool,
    /// The name of a network that Docker does not make for this file.
    external: Option<String>,
}

/// A service in a network.
pub(super) struct Use {
    network: String,
    place: TextRange,
    address: Option<(IpAddr, TextRange)>,
}

/// What containers share that have one network stack: usually a container has its own.
pub(super) struct Namespace {
    pub(super) address: IpAddr,
    /// Its addresses in other networks.
    pub(super) others: Vec<IpAddr>,
    /// Whether it is that of the machine.
    pub(super) is_host: bool,
    /// The names of its networks.
    pub(super) networks: BTreeSet<String>,
}

/// The networks of the file, including the default network.
pub(super) fn read(node: Option<&TreeNode>, import: &mut Import<'_>) -> Vec<ComposeNetwork> {
    let mut networks = Vec::new();
    for field in node.map(TreeNode::fields).unwrap_or_default() {
        judge(&field.value, &spec::NETWORK, import);
        let name = field
            .value
            .get("name")
            .and_then(plain)
            .filter(|name| !name.is_empty())
            .unwrap_or_else(|| field.key.clone());
        let external = match field.value.get("external") {
            Some(node) if node.flag() == Some(true) => Some(name),
            Some(node) => node.get("name").and_then(plain),
            None => None,
        };
        let own = subnet(&field.value, import);
        let pools = field
            .value
            .get("ipam")
            .and_then(|ipam| ipam.get("config"))
            .map(TreeNode::elements)
            .unwrap_or_default();
        let has_own_gateway =
            pools.iter().any(|pool| pool.get("gateway").is_some() || pool.get("ip_range").is_some());
        let subnet = own.or(external.is_none().then_some(DEFAULT_SUBNET));
        networks.push(ComposeNetwork {
            name: field.key.clone(),
            subnet,
            has_own_subnet: own.is_some(),
            has_own_gateway,
            external,
        });
    }
    if networks.iter().all(|network| network.name != DEFAULT) {
        let subnet = Some(DEFAULT_SUBNET);
        networks.push(ComposeNetwork {
            name: DEFAULT.to_owned(),
            subnet,
            has_own_subnet: false,
            has_own_gateway: false,
            external: None,
        });
    }
    networks
}

fn subnet(network: &TreeNode, import: &mut Import<'_>) -> Option<Subnet> {
    let config = network.get("ipam")?.get("config")?;
    let subnets = config.elements().iter().filter_map(|config| config.get("subnet"));
    // One of IPv6 may stand beside it.
    let node = subnets.clone().find(|node| !plain(node).unwrap_or_default().contains("::"))?;
    let text = plain(node).unwrap_or_default();
    let parsed = text.split_once('/').and_then(|(first, bits)| {
        let first: Ipv4Addr = first.parse().ok()?;
        let bits: u8 = bits.parse().ok()?;
        (8..=30).contains(&bits).then_some(Subnet { first, bits })
    });
    if let Some(Subnet { first, bits }) = parsed
        && u32::from(first) << bits != 0
    {
        let start = Ipv4Addr::from(u32::from(first) >> (32 - bits) << (32 - bits));
        import.assume(format!(
            "Docker 25 and later refuse the subnet {text}, and start nothing: write {start}/{bits}"
        ));
    } else if parsed.is_some_and(|subnet| subnet.holds(DEFAULT_BRIDGE)) {
        import.assume(format!("the subnet {text} overlaps Docker's default bridge; unless that has been moved, Docker starts nothing"));
    }
    if parsed.is_none() {
        let message = format!("cannot read \"{text}\" as a subnet");
        import.error(code::NOT_COMPOSE, node.place, message).help("it is one such as \"172.19.0.0/16\"");
    }
    parsed
}

/// A range of IPv4 addresses, such as 172.18.0.0/16.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Subnet {
    first: Ipv4Addr,
    /// The length of the prefix.
    bits: u8,
}

impl Subnet {
    fn holds(self, address: Ipv4Addr) -> bool {
        (u32::from(self.first) ^ u32::from(address)) >> (32 - self.bits) == 0
    }

    /// The address that Docker gives to the machine.
    fn gateway(self) -> Ipv4Addr {
        Ipv4Addr::from(u32::from(self.first).wrapping_add(1))
    }

    /// The available host addresses, without that of the gateway.
    fn addresses(self) -> impl Iterator<Item = IpAddr> {
        let host_bits = 32 - self.bits;
        let base = u32::from(self.first) >> host_bits << host_bits;
        (2..(1 << host_bits) - 1).map(move |host| IpAddr::V4(Ipv4Addr::from(base + host)))
    }
}

/// The networks of a service. Its names in them are added to `aliases`.
pub(super) fn uses(
    node: Option<&TreeNode>,
    aliases: &mut Vec<(String, TextRange)>,
    import: &mut Import<'_>,
) -> Vec<Use> {
    let Some(node) = node.filter(|node| !matches!(node.data, TreeData::Null)) else {
        return Vec::new();
    };
    let mut uses = Vec::new();
    for element in node.elements() {
        let network = plain(element).unwrap_or_default();
        uses.push(Use { network, place: element.place, address: None });
    }
    for field in node.fields() {
        judge(&field.value, &spec::NETWORK_USE, import);
        for alias in field.value.get("aliases").map(TreeNode::elements).unwrap_or_default() {
            aliases.extend(plain(alias).map(|name| (name, alias.place)));
        }
        let address = field.value.get("ipv4_address").and_then(|node| address(node, import));
        uses.push(Use { network: field.key.clone(), place: field.key_place, address });
    }
    uses
}

fn address(node: &TreeNode, import: &mut Import<'_>) -> Option<(IpAddr, TextRange)> {
    let text = plain(node).unwrap_or_default();
    let Ok(address) = text.parse::<Ipv4Addr>() else {
        import.error(code::NOT_COMPOSE, node.place, format!("cannot read \"{text}\" as an IPv4 address"));
        return None;
    };
    Some((IpAddr::V4(address), node.place))
}

/// The service whose network a service has; `None` for that of the machine.
fn owner<'f>(service: &'f Service, file: &'f File, import: &mut Import<'_>) -> Option<&'f Service> {
    let mut owner = service;
    // A service that shares its own network is not started by Docker, either.
    for _ in 0..file.services.len() {
        let Some((mode, place)) = &owner.network_mode else { return Some(owner) };
        let (kind, name) = mode.split_once(':').unwrap_or((mode, ""));
        let named = |other: &&Service| match kind {
            "service" => other.name == name,
            _ => other.name == name || other.aliases.iter().any(|(alias, _)| alias == name),
        };
        match kind {
            "host" => return None,
            "service" | "container" => match file.services.iter().find(named) {
                Some(next) => owner = next,
                None => {
                    let message = format!("there is no service \"{name}\" whose network it could share");
                    import.error(code::NOT_COMPOSE, *place, message);
                    return Some(service);
                }
            },
            _ => return Some(owner),
        }
    }
    Some(service)
}

/// The network namespaces of containers, each with its service and number, and the index of each container's.
pub(super) fn namespaces(
    file: &File,
    containers: &[(&Service, u32)],
    import: &mut Import<'_>,
) -> Option<(Vec<Namespace>, Vec<usize>)> {
    let mut owners: Vec<(&Service, u32)> = Vec::new();
    let mut indices = Vec::new();
    let mut host = false;
    for (service, number) in containers {
        indices.push(match owner(service, file, import) {
            None => {
                host = true;
                usize::MAX
            }
            Some(owner) => {
                let number = if std::ptr::eq(owner, *service) { *number } else { 1 };
                let known =
                    owners.iter().position(|(other, count)| std::ptr::eq(*other, owner) && *count == number);
                known.unwrap_or_else(|| {
                    owners.push((owner, number));
                    owners.len() - 1
                })
            }
        });
    }
    let mut namespaces = in_networks(file, &owners, import)?;
    if host {
        let count = namespaces.len();
        indices.iter_mut().filter(|index| **index == usize::MAX).for_each(|index| *index = count);
        namespaces.push(Namespace {
            address: Ipv4Addr::LOCALHOST.into(),
            others: Vec::new(),
            is_host: true,
            networks: BTreeSet::new(),
        });
    }
    Some((namespaces, indices))
}

/// The names of the networks that a service is in.
fn networks_of(service: &Service) -> BTreeSet<String> {
    match service.networks.is_empty() {
        true => std::iter::once(DEFAULT.to_owned()).gather(),
        false => service.networks.iter().map(|used| used.network.clone()).gather(),
    }
}

/// The addresses of containers: in the first network that all of them share, or else each in its first one.
fn in_networks(file: &File, owners: &[(&Service, u32)], import: &mut Import<'_>) -> Option<Vec<Namespace>> {
    for used in owners.iter().flat_map(|(service, _)| &service.networks) {
        if file.networks.iter().all(|network| network.name != used.network) {
            let message = format!("the network \"{}\" is not declared under \"networks\"", used.network);
            import.error(code::NOT_COMPOSE, used.place, message);
            return None;
        }
    }
    let memberships: Vec<BTreeSet<String>> = owners.iter().map(|(service, _)| networks_of(service)).collect();
    let is_shared = |network: &&ComposeNetwork| memberships.iter().all(|own| own.contains(&network.name));
    let shared = file.networks.iter().find(is_shared);
    let main = |own: &BTreeSet<String>| {
        shared.or_else(|| file.networks.iter().find(|network| own.contains(&network.name)))
    };
    let fixed = |service: &Service, network: &ComposeNetwork| {
        service.networks.iter().find(|used| used.network == network.name).and_then(|used| used.address)
    };
    // Services that are no part of the cluster keep their addresses, too.
    let all = file.services.iter().flat_map(|service| &service.networks).filter_map(|used| used.address);
    let reserved: BTreeSet<IpAddr> = all.map(|(address, _)| address).gather();
    let mut taken = BTreeSet::new();
    // The search in each subnet continues after the last address that it gave out.
    let mut unused = BTreeMap::new();
    let mut namespaces = Vec::new();
    for ((service, number), own) in owners.iter().zip(memberships.iter()) {
        let network = main(own)?;
        let given = if *number == 1 { fixed(service, network) } else { None };
        let address = match given {
            Some((address, place)) => {
                check(network, address, place, import);
                if taken.contains(&address) {
                    let message = format!("two services have the address {address}");
                    import.error(code::NOT_COMPOSE, place, message);
                }
                address
            }
            None => {
                let near = reserved.iter().find_map(|address| match address {
                    IpAddr::V4(address) => Some(Subnet { first: *address, bits: 24 }),
                    IpAddr::V6(_) => None,
                });
                let subnet = network.subnet.or(near).unwrap_or(DEFAULT_SUBNET);
                unused
                    .entry(subnet)
                    .or_insert_with(|| subnet.addresses())
                    .find(|address| !taken.contains(address) && !reserved.contains(address))?
            }
        };
        taken.insert(address);
        let elsewhere = service.networks.iter().filter(|used| used.network != network.name);
        namespaces.push(Namespace {
            address,
            others: elsewhere.filter_map(|used| used.address.map(|(address, _)| address)).collect(),
            is_host: false,
            networks: own.clone(),
        });
    }
    Some(namespaces)
}

fn check(network: &ComposeNetwork, address: IpAddr, place: TextRange, import: &mut Import<'_>) {
    if !network.has_own_subnet && network.external.is_none() {
        let message = format!(
            "Docker gives out a fixed address only in a network with a subnet, and \"{}\" has none",
            network.name
        );
        import.error(code::NOT_COMPOSE, place, message).help("add ipam.config with a subnet to the network");
    } else if network.has_own_subnet
        && !network.has_own_gateway
        && network.subnet.is_some_and(|subnet| address == subnet.gateway())
    {
        let message = format!(
            "Docker does not start this service: {address} is the gateway of \"{}\" (address already in use)",
            network.name
        );
        import.error(code::NOT_COMPOSE, place, message).help("take another address");
    } else if let (IpAddr::V4(address), Some(subnet)) = (address, network.subnet)
        && !subnet.holds(address)
    {
        let Subnet { first, bits } = subnet;
        let message = format!("{address} is not in the subnet {first}/{bits} of \"{}\"", network.name);
        import.error(code::NOT_COMPOSE, place, message);
    }
}

/// Whether Docker gives this address to the machine: in its default bridge, or in a subnet of the file.
pub(super) fn is_gateway(file: &File, address: IpAddr) -> bool {
    let subnets =
        file.networks.iter().filter(|it| it.has_own_subnet && !it.has_own_gateway).filter_map(|it| it.subnet);
    let mut gateways = subnets.map(Subnet::gateway);
    address == DEFAULT_BRIDGE || gateways.any(|gateway| address == gateway)
}

/// Whether the file gives this address to a service.
pub(super) fn is_fixed(file: &File, address: IpAddr) -> bool {
    let mut uses = file.services.iter().flat_map(|service| &service.networks);
    uses.any(|used| used.address.is_some_and(|(fixed, _)| fixed == address))
}

/// Whether an address belongs to a network of this file.
pub(super) fn is_in_networks(file: &File, address: IpAddr) -> bool {
    let IpAddr::V4(address) = address else { return false };
    let used = |network: &&ComposeNetwork| {
        network.name != DEFAULT || file.services.iter().any(|service| service.networks.is_empty())
    };
    file.networks
        .iter()
        .filter(used)
        .filter_map(|network| network.subnet)
        // The first address is the gateway, which is the machine.
        .any(|subnet| subnet.holds(address) && address != subnet.gateway())
}

/// Checks that containers have a network in common. Each has the place of its service.
pub(super) fn check_shared<'n>(
    members: impl Iterator<Item = (&'n Namespace, TextRange)>,
    import: &mut Import<'_>,
) {
    let mut common: Option<BTreeSet<String>> = None;
    for (namespace, place) in members.filter(|(namespace, _)| !namespace.is_host) {
        let own = &namespace.networks;
        let left: BTreeSet<String> = match &common {
            None => own.clone(),
            Some(common) => common.intersection(own).cloned().gather(),
        };
        if left.is_empty() {
            let message = "there is no network that all nodes and their scripts are in";
            let help = "services that cannot reach each other are cut off by the timeline, not by networks";
            import.error(code::NOT_SIMULATED, place, message).help(help);
            return;
        }
        common = Some(left);
    }
}

/// Tells which networks have to be there before Docker starts the services.
pub(super) fn note_external(file: &File, import: &mut Import<'_>) {
    let is_used = |network: &&ComposeNetwork| {
        file.services
            .iter()
            .any(|service| service.network_mode.is_none() && networks_of(service).contains(&network.name))
    };
    for network in file.networks.iter().filter(is_used) {
        if let Some(name) = &network.external {
            let has_addresses = file.services.iter().flat_map(|service| &service.networks);
            let fixed =
                has_addresses.filter(|used| used.network == network.name).find_map(|used| used.address);
            let subnet = fixed.and_then(|(address, _)| match address {
                IpAddr::V4(address) => Some(address.octets()),
                IpAddr::V6(_) => None,
            });
            let option = subnet.map_or(String::new(), |[a, b, ..]| format!("--subnet {a}.{b}.0.0/16 "));
            import.assume(format!(
                "Docker starts these services only if the external network \"{name}\" exists: docker network create {option}{}",
                shell_words::quote(name)
            ));
        }
    }
}
