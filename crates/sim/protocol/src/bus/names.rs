//! The names and client addresses that a node announces in heartbeat extensions (rules DV-2, DV-109).

use std::sync::Arc;

use crate::settings::Settings;
use crate::version::{Change, Version};

/// The optional names of a node, besides its hostname. An empty text or the number 0 is not announced.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AnnouncedNames {
    /// `cluster-announce-human-nodename`.
    pub node_name: String,
    /// `cluster-announce-client-ipv4`.
    pub client_ipv4: String,
    /// `cluster-announce-client-ipv6`.
    pub client_ipv6: String,
    /// `cluster-announce-client-port`.
    pub client_port: u16,
    /// `cluster-announce-client-tls-port`.
    pub client_tls_port: u16,
    /// `availability-zone`.
    pub zone: String,
    /// `cluster-replica-priority`, which is announced and saved in the same way (DV-138).
    pub priority: u32,
}

/// The value of one extension.
pub(super) enum NameValue<'a> {
    Text(&'a str),
    Port(u16),
    Number(u32),
}

/// The extension types of the names. Redis 8 uses type 4 for its secret instead (DV-2).
pub(super) const NODE_NAME: u16 = 1;
pub(super) const CLIENT_IPV4: u16 = 4;
pub(super) const CLIENT_IPV6: u16 = 5;
pub(super) const CLIENT_PORT: u16 = 6;
pub(super) const CLIENT_TLS_PORT: u16 = 7;
pub(super) const ZONE: u16 = 8;
pub(super) const PRIORITY: u16 = 9;

impl AnnouncedNames {
    /// The names that a server of this version announces with these settings; `None` if there are none.
    pub fn from_settings(settings: &Settings, version: Version) -> Option<Arc<AnnouncedNames>> {
        let names = AnnouncedNames {
            node_name: settings.cluster_announce_human_nodename.clone(),
            client_ipv4: settings.cluster_announce_client_ipv4.clone(),
            client_ipv6: settings.cluster_announce_client_ipv6.clone(),
            client_port: settings.cluster_announce_client_port,
            client_tls_port: settings.cluster_announce_client_tls_port,
            zone: settings.availability_zone.clone(),
            priority: settings.cluster_replica_priority,
        };
        names.known_to(version).into_shared()
    }

    /// A copy without the names that this version neither sends nor reads.
    pub fn known_to(&self, version: Version) -> AnnouncedNames {
        let text = |change, text: &String| if version.has(change) { text.clone() } else { String::new() };
        let port = |port| if version.has(Change::ClientsHavePort) { port } else { 0 };
        AnnouncedNames {
            node_name: text(Change::ShardIds, &self.node_name),
            client_ipv4: text(Change::ClientsHaveAddress, &self.client_ipv4),
            client_ipv6: text(Change::ClientsHaveAddress, &self.client_ipv6),
            client_port: port(self.client_port),
            client_tls_port: port(self.client_tls_port),
            zone: text(Change::ZonesAreGossiped, &self.zone),
            priority: if version.has(Change::PrioritiesBreakTies) { self.priority } else { 0 },
        }
    }

    /// The names in the form that heartbeats and node tables share; `None` if there are none.
    pub fn into_shared(self) -> Option<Arc<AnnouncedNames>> {
        (self != AnnouncedNames::default()).then(|| Arc::new(self))
    }

    /// The extension type and the value of each announced name, in wire order.
    pub(super) fn extensions(&self) -> impl Iterator<Item = (u16, NameValue<'_>)> {
        let all = [
            (NODE_NAME, NameValue::Text(&self.node_name)),
            (CLIENT_IPV4, NameValue::Text(&self.client_ipv4)),
            (CLIENT_IPV6, NameValue::Text(&self.client_ipv6)),
            (CLIENT_PORT, NameValue::Port(self.client_port)),
            (CLIENT_TLS_PORT, NameValue::Port(self.client_tls_port)),
            (ZONE, NameValue::Text(&self.zone)),
            (PRIORITY, NameValue::Number(self.priority)),
        ];
        all.into_iter().filter(|(_, value)| {
            !matches!(value, NameValue::Text("") | NameValue::Port(0) | NameValue::Number(0))
        })
    }

    /// The length of all extensions on the wire, with their headers of 8 bytes.
    pub(super) fn wire_len(&self) -> u32 {
        self.extensions().map(|(_, value)| 8 + value.padded_len()).sum()
    }
}

impl NameValue<'_> {
    /// The length of the payload in bytes, padded to a multiple of 8. A text ends with a zero byte.
    pub(super) fn padded_len(&self) -> u32 {
        match self {
            NameValue::Text(text) => (text.len() as u32 + 1).next_multiple_of(8),
            NameValue::Port(_) | NameValue::Number(_) => 8,
        }
    }
}
