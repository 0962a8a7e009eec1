//! The order `announce-ipv6`: real clients see the nodes on 127.0.0.1 under its IPv4-mapped IPv6 address.
//!
//! The replies are rewritten on their way to the client, so the cluster needs no reset and may run server binaries.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::time::Duration;

use rcsim::Received;
use rcsim_protocol::{Command, Reply};
use rcsim_report::Symbol;

use crate::Gateway;
use crate::control::Started;

const PLAIN: &str = "127.0.0.1";
const MAPPED: &str = "::ffff:127.0.0.1";
const NODE_ID_LENGTH: usize = 40;
/// The subcommands of CLUSTER whose replies name nodes.
const TOPOLOGY_REQUESTS: [&str; 5] = ["SLOTS", "SHARDS", "NODES", "REPLICAS", "SLAVES"];
/// The kernel answers a connect on this machine at once, unless a firewall drops it.
const CONNECT_LIMIT: Duration = Duration::from_millis(200);

/// Rewrites the addresses in replies.
#[derive(Debug, Default)]
pub(crate) struct MappedAddresses {
    /// The unanswered requests for the topology, by simulated connection. Without one, a reply that looks like a
    /// topology is the client's own data. Replies are told by their shape, which also finds them in a transaction.
    requests: BTreeMap<u32, usize>,
}

impl Gateway {
    /// From now until `heal`, real clients are sent to the IPv4-mapped address.
    pub(crate) fn announce_ipv6(&mut self) -> Result<Started, String> {
        if self.ip() != Ipv4Addr::LOCALHOST || self.ports.are_mapped() {
            return Err(format!(
                "announce-ipv6 needs nodes that listen on {PLAIN} and announce it; leave out --bind and announce"
            ));
        }
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST.to_ipv6_mapped(), self.order_port()));
        TcpStream::connect_timeout(&address, CONNECT_LIMIT).map_err(|why| {
            format!("announce-ipv6 needs IPv6, but this machine cannot connect to {address}: {why}")
        })?;
        self.mapped_addresses.get_or_insert_default();
        self.tell(Symbol::Fault, format!("see the nodes at {MAPPED}"), "announce-ipv6");
        Ok(Started::default())
    }

    /// Ends `announce-ipv6`.
    pub(crate) fn announce_ipv4(&mut self) {
        if self.mapped_addresses.take().is_some() {
            self.tell(Symbol::Up, format!("see the nodes at {PLAIN} again"), "heal");
        }
    }
}

impl MappedAddresses {
    /// Looks at commands that are sent to a node.
    pub(crate) fn watch(&mut self, connection: u32, commands: &[Command]) {
        let asks = |it: &&Command| it.is(0, "CLUSTER") && TOPOLOGY_REQUESTS.iter().any(|name| it.is(1, name));
        *self.requests.entry(connection).or_default() += commands.iter().filter(asks).count();
    }

    pub(crate) fn forget_connection(&mut self, connection: u32) {
        self.requests.remove(&connection);
    }

    /// Rewrites a redirection or a topology.
    pub(crate) fn rewrite(&mut self, received: &mut Received) {
        let Received::Reply(connection, reply) = received else { return };
        if let Reply::Error(text) = reply {
            if text.starts_with("MOVED ") || text.starts_with("ASK ") {
                *text = map_endpoints(text).into();
            }
        } else if let Some(requests) = self.requests.get_mut(connection).filter(|it| **it > 0) {
            *requests -= usize::from(map_topology(reply));
        }
    }
}

/// Rewrites the descriptions of nodes in a reply; returns whether there were any.
fn map_topology(reply: &mut Reply) -> bool {
    let is_id = |it: &Reply| matches!(it, Reply::Bulk(bytes) if is_node_id(bytes));
    let is_node = match &*reply {
        Reply::Array(items) => match &items[..] {
            // CLUSTER SLOTS
            [_, Reply::Integer(_), id, ..] if is_id(id) => true,
            // CLUSTER SHARDS in RESP2
            [Reply::Bulk(key), id, ..] => key == b"id" && is_id(id),
            _ => false,
        },
        Reply::Map(pairs) => pairs.iter().any(|(key, id)| is_id(id) && *key == Reply::bulk("id")),
        _ => false,
    };
    if is_node {
        map_hosts(reply);
        return true;
    }
    match reply {
        Reply::Bulk(bytes) if is_node_list(bytes) => {
            *bytes = map_endpoints(&String::from_utf8_lossy(bytes)).into_bytes();
            true
        }
        Reply::Verbatim(text) if is_node_list(text.as_bytes()) => {
            *text = map_endpoints(text).into();
            true
        }
        _ => parts(reply).into_iter().map(map_topology).filter(|has_nodes| *has_nodes).count() > 0,
    }
}

fn map_hosts(reply: &mut Reply) {
    match reply {
        Reply::Bulk(bytes) if bytes == PLAIN.as_bytes() => *bytes = MAPPED.into(),
        _ => parts(reply).into_iter().for_each(map_hosts),
    }
}

/// Redis writes no brackets around an IPv6 address.
fn map_endpoints(text: &str) -> String {
    text.replace(&format!(" {PLAIN}:"), &format!(" {MAPPED}:"))
}

fn parts(reply: &mut Reply) -> Vec<&mut Reply> {
    match reply {
        Reply::Array(items) => items.iter_mut().collect(),
        Reply::Map(pairs) => pairs.iter_mut().map(|(_, value)| value).collect(),
        _ => Vec::new(),
    }
}

fn is_node_id(bytes: &[u8]) -> bool {
    bytes.len() == NODE_ID_LENGTH && bytes.iter().all(u8::is_ascii_hexdigit)
}

/// Whether a text begins like a line of CLUSTER NODES.
fn is_node_list(text: &[u8]) -> bool {
    text.get(NODE_ID_LENGTH) == Some(&b' ') && is_node_id(&text[..NODE_ID_LENGTH])
}
