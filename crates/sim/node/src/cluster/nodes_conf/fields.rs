//! Checks the `name=value` fields that follow a node's address in nodes.conf.
//!
//! Rules: DV-63, DV-83. Redis 7.0 accepts any fields, because it reads them as part of the hostname.

use std::net::Ipv4Addr;

use rcsim_protocol::nodes_conf::{CorruptConfig, Damage};
use rcsim_protocol::{Change, Version};

/// The characters that a value may not have. CONFIG SET does not check an availability zone for them (DV-83).
const RESERVED: [char; 22] = [
    '!', '#', '$', '%', '&', '(', ')', '*', '+', ';', '<', '=', '>', '?', '@', '[', ']', '^', '{', '|', '}',
    '~',
];

/// Checks that this version accepts all `name=value` fields in a nodes.conf.
///
/// # Errors
///
/// The first field that this version does not know, or whose value it refuses (DV-83).
pub(crate) fn check_fields(text: &[u8], version: Version) -> Result<(), CorruptConfig> {
    if !version.has(Change::ShardIds) {
        return Ok(());
    }
    for (line, number) in String::from_utf8_lossy(text).lines().zip(1..) {
        let address = line.split_whitespace().nth(1).unwrap_or_default();
        // The address and the host name come first.
        if let Some(field) = address.split(',').skip(2).find(|field| !is_accepted(field, version)) {
            return Err(CorruptConfig { line: Some(number), damage: Damage::Field(field.to_owned()) });
        }
    }
    Ok(())
}

fn is_accepted(field: &str, version: Version) -> bool {
    let has_client_addresses = version.has(Change::ClientsHaveAddress);
    match field.split_once('=') {
        Some(("shard-id" | "nodename" | "tcp-port" | "tls-port", _)) => true,
        Some(("client-ipv4", ip)) => has_client_addresses && ip.parse::<Ipv4Addr>().is_ok(),
        Some(("client-ipv6", _)) => has_client_addresses,
        Some(("client-tcp-port" | "client-tls-port", _)) => version.has(Change::ClientsHavePort),
        Some(("availability-zone", zone)) => {
            version.has(Change::ZonesAreGossiped) && !zone.contains(RESERVED)
        }
        Some(("replica-priority", _)) => version.has(Change::PrioritiesBreakTies),
        _ => false,
    }
}
