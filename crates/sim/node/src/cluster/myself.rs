//! Keeps my own record's address and flags in line with the settings.
//!
//! Rules: NC-14, CF-13, HS-10, FL-10, BS-6, DV-107, DV-138, DV-140.

use std::net::SocketAddr;

use rcsim_protocol::bus::AnnouncedNames;
use rcsim_protocol::settings::NoFailover;
use rcsim_protocol::{Change, NodeAddress, NodeFlags, NodeHost, NodeIx, Settings};

use crate::cluster::Cluster;
use crate::context::Context;

impl Cluster {
    /// Updates my own record after the settings have changed; `before` holds the old settings.
    pub(crate) fn apply_settings(&mut self, before: &Settings, cx: &mut Context<'_>) {
        self.announced = None;
        self.apply_configured_no_failover();
        let has_new_coverage =
            self.settings.cluster_require_full_coverage != before.cluster_require_full_coverage;
        self.deferred.update_state |= has_new_coverage && self.has(Change::SettingsActAtOnce);
        if self.settings.cluster_replica_priority != before.cluster_replica_priority {
            self.schedule_announcement();
        }
        let announced_ports = |it: &Settings| (it.cluster_announce_port, it.cluster_announce_bus_port);
        let follows_port = self.settings.port != before.port && self.has(Change::OwnPortFollowsConfig);
        if follows_port || announced_ports(&self.settings) != announced_ports(before) {
            self.apply_configured_ports(cx);
        }
        if self.settings.cluster_announce_ip != before.cluster_announce_ip {
            self.apply_configured_ip(cx);
        }
        let has_new_names = self.names != AnnouncedNames::from_settings(before, self.behaviour.version);
        let has_new_hostname = self.settings.cluster_announce_hostname != before.cluster_announce_hostname;
        if has_new_names || (has_new_hostname && self.has(Change::HostnamesAreSaved)) {
            self.deferred.save();
        }
    }

    /// A node's client address, if its IP is known and can be resolved.
    pub(crate) fn client_address(&self, node: NodeIx, cx: &Context<'_>) -> Option<SocketAddr> {
        let address = cx.registry.address_of(self.view.address(node));
        let ip = cx.registry.resolve(address.ip?)?;
        Some(SocketAddr::new(ip, address.port))
    }

    /// A node's announced hostname, if it has one. Works for myself too.
    pub(crate) fn hostname_of(&self, node: NodeIx) -> Option<&str> {
        let hostname = if node == self.me() {
            self.settings.cluster_announce_hostname.as_deref()
        } else {
            self.view.peer(node).details().hostname.as_deref()
        };
        hostname.filter(|name| !name.is_empty())
    }

    /// Copies the announced ports, or else the real ports, from the settings into my record (NC-14, CF-13).
    pub(crate) fn apply_configured_ports(&mut self, cx: &mut Context<'_>) {
        let (port, cport) = configured_ports(&self.settings);
        let mine = cx.registry.address_of(self.view.address(self.me()));
        let address = cx.registry.address(NodeAddress { port, cport, ..mine });
        self.view.set_address(self.me(), address);
    }

    /// Whether `cluster-announce-ip` is set (CF-13).
    pub(crate) fn announces_ip(&self) -> bool {
        !self.settings.cluster_announce_ip.is_empty()
    }

    /// Copies `cluster-announce-ip` into my record. If the setting is empty, my IP is unknown until a socket reveals it
    /// (HS-10).
    pub(crate) fn apply_configured_ip(&mut self, cx: &mut Context<'_>) {
        let ip = NodeHost::from_bytes(self.settings.cluster_announce_ip.as_bytes());
        let mine = cx.registry.address_of(self.view.address(self.me()));
        let address = cx.registry.address(NodeAddress { ip, ..mine });
        self.view.set_address(self.me(), address);
    }

    /// Sets my NOFAILOVER flag from `cluster-replica-no-failover` (FL-10, BS-6).
    pub(crate) fn apply_configured_no_failover(&mut self) {
        let me = self.me();
        let before = self.view.flags(self.me());
        let stands_back = self.settings.cluster_replica_no_failover == NoFailover::Yes;
        self.view.set_flags(me, NodeFlags::NOFAILOVER, stands_back);
        if self.view.flags(me) != before {
            self.deferred.save();
            self.deferred.update_state = true;
            self.deferred.handle_failover |= !stands_back && self.has(Change::SettingsActAtOnce);
        }
    }
}

/// The client port and the bus port: the announced ports if set, otherwise the real ports (CF-13).
pub(crate) fn configured_ports(settings: &Settings) -> (u16, u16) {
    let or = |announced: u16, real: u16| if announced == 0 { real } else { announced };
    let port = or(settings.cluster_announce_port, settings.port);
    (port, or(settings.cluster_announce_bus_port, settings.bus_port()))
}
