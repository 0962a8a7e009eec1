//! The `name=value` fields behind the address in nodes.conf: which ones a version accepts.
//!
//! Rules: DV-63, DV-83. Never: refuses a file for 7.0, which takes all fields for the host name.

use std::net::Ipv4Addr;

use rcsim_protocol::{Change, Version};

use super::{CorruptConfig, Damage};

/// Checks the fields of all lines.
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
        Some(("client-ipv6" | "client-tcp-port" | "client-tls-port" | "availability-zone", _)) => {
            has_client_addresses
        }
        _ => false,
    }
}
