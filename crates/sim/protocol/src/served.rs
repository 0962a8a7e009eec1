//! What the nodes of a cluster may not do once real clients use it: announce another machine, or exhaust this one's
//! memory.

use std::net::IpAddr;

/// The settings whose value a node passes on to clients as a host to connect to.
const HOST_SETTINGS: [&str; 6] = [
    "cluster-announce-ip",
    "cluster-announce-hostname",
    "cluster-announce-client-ipv4",
    "cluster-announce-client-ipv6",
    "replica-announce-ip",
    "slave-announce-ip",
];

/// The machine on which real clients reach the nodes.
#[derive(Clone, Copy, Debug)]
pub struct Served {
    /// The address of the nodes' real ports.
    pub ip: IpAddr,
    /// Whether real servers may join the cluster.
    pub has_bus: bool,
    /// `None` if the machine's memory is unknown.
    pub room: Option<Room>,
}

/// The memory that is left, in bytes. Negative after a command whose size could not be foreseen.
#[derive(Clone, Copy, Debug)]
pub struct Room {
    /// The room for more data in the masters.
    pub data: i64,
    /// The room for replies, until the gateway has sent them.
    pub replies: i64,
    /// The room for messages to subscribers and monitors.
    pub messages: i64,
    /// For the Lua values of one script; every node may run one.
    pub script: i64,
}

impl Served {
    /// A cluster at this address, without real servers.
    pub const fn at(ip: IpAddr) -> Served {
        Served { ip, has_bus: false, room: None }
    }

    /// Whether a host name or IP address is certain to be this machine. An empty one names no host.
    pub fn is_on_machine(&self, host: &str) -> bool {
        let is_own = |ip: IpAddr| ip == self.ip || ip.to_canonical().is_loopback() || ip.is_unspecified();
        host.is_empty() || host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(is_own)
    }

    /// Whether a setting would make a node announce another machine.
    pub fn leads_outside(&self, name: &str, value: &str) -> bool {
        HOST_SETTINGS.iter().any(|setting| setting.eq_ignore_ascii_case(name)) && !self.is_on_machine(value)
    }

    /// Whether CLUSTER MEET may name this address, which CLUSTER NODES then lists. A bus that the user has opened to the
    /// network is meant for servers on other machines.
    pub fn may_meet(&self, ip: IpAddr) -> bool {
        (self.has_bus && !self.ip.to_canonical().is_loopback()) || self.is_on_machine(&ip.to_string())
    }

    /// The reason for refusing something that names another machine.
    pub fn refusal(&self, what: impl std::fmt::Display) -> String {
        format!(
            "rcsim refuses {what}, because real clients would be sent to another machine; use {}",
            self.ip
        )
    }
}
