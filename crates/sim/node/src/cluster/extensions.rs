//! Heartbeat extensions of versions after Redis 7.0: the sender's shard ID and names, forgotten nodes, and the cluster
//! secret.
//!
//! Rules: DV-1 … DV-3, DV-109. Extensions are sent only to nodes that have announced support for them.

use std::sync::Arc;

use rcsim_observe::reason::Departure;
use rcsim_protocol::bus::{AnnouncedNames, Extensions, Header, Heartbeat};
use rcsim_protocol::{Change, NodeFlags, NodeId, NodeIx, Registry, Version};

use super::link::LinkId;
use crate::cluster::Cluster;
use crate::context::{Clock, Context, IdPurpose};

impl Cluster {
    /// Builds the extensions for an outgoing heartbeat; `None` in Redis 7.0.
    pub(super) fn build_extensions(&self, clock: Clock) -> Option<Box<Extensions>> {
        if !self.has(Change::ShardIds) {
            return None;
        }
        let now = self.cached_clock(clock).cached_s();
        let banned = self.banned.iter().filter(|(_, until)| **until >= now);
        let forgotten = banned.map(|(id, until)| (*id, (until - now) as u64)).collect();
        let shard = self.shards.of(self.me());
        let names = self.names.clone();
        Some(Box::new(Extensions { shard, forgotten, secret: self.secret, names }))
    }

    /// Whether extensions may be sent on a link: its node has announced support, or in some versions any message on the
    /// link has.
    pub(super) fn link_supports_extensions(&self, link: LinkId) -> bool {
        let Some(link) = self.links.get(link) else { return false };
        let of_node = link.node.is_some_and(|node| self.view.flags(node).any(NodeFlags::EXTENSIONS));
        of_node || (link.knows_extensions && self.has(Change::LinksKnowExtensions))
    }

    /// Records the capabilities that the sender announces in a header (DV-2, DV-25). In some versions an earlier
    /// message on the link counts too, even from before the handshake.
    #[inline]
    pub(super) fn learn_capabilities(&mut self, link: LinkId, sender: NodeIx, header: &Header) {
        // Every message passes here. A version without shard IDs has none of the capabilities, so one check is enough.
        if self.has(Change::ShardIds) {
            self.set_capability_flags(link, sender, header);
        }
    }

    /// Marks the link if the header announces support for extensions (DV-2).
    #[inline]
    pub(super) fn learn_link_capabilities(&mut self, link: LinkId, header: &Header) {
        if header.extensions
            && let Some(link) = self.links.get_mut(link)
        {
            link.knows_extensions = true;
        }
    }

    #[inline(never)]
    fn set_capability_flags(&mut self, link: LinkId, sender: NodeIx, header: &Header) {
        let says_link = self.links.get(link).is_some_and(|link| link.knows_extensions);
        if header.extensions || (says_link && self.has(Change::LinksKnowExtensions)) {
            self.view.set_flags(sender, NodeFlags::EXTENSIONS, true);
        }
        if self.has(Change::PublishIsShort) {
            for ability in [NodeFlags::LIGHT_PUBLISH, NodeFlags::LIGHT_MODULE] {
                self.view.set_flags(sender, ability, header.flags.any(ability));
            }
        }
        if self.has(Change::RefusalsAreSent) {
            self.view.set_flags(
                sender,
                NodeFlags::HEARS_REFUSALS,
                header.flags.any(NodeFlags::HEARS_REFUSALS),
            );
        }
        if self.has(Change::BestReplicaStandsNow) {
            let says_so = header.flags.any(NodeFlags::MASTER_FAILED);
            self.view.set_flags(sender, NodeFlags::MASTER_FAILED, says_so);
        }
    }

    /// The capability flags that I would have recorded for a peer of this version after its first messages.
    pub(super) fn capability_flags_of(&self, version: Version) -> NodeFlags {
        let mut flags = NodeFlags::NONE;
        let light = NodeFlags::LIGHT_PUBLISH | NodeFlags::LIGHT_MODULE;
        flags.set(NodeFlags::EXTENSIONS, self.has(Change::ShardIds) && version.has(Change::ShardIds));
        if self.has(Change::PublishIsShort) {
            flags |= version.announced_flags() & light;
        }
        if self.has(Change::RefusalsAreSent) {
            flags |= version.announced_flags() & NodeFlags::HEARS_REFUSALS;
        }
        flags
    }

    /// Generates this process's secret in versions that have one. The cluster later agrees on the smallest secret
    /// (DV-2).
    pub(crate) fn generate_secret(&mut self, cx: &mut Context<'_>) {
        if self.has(Change::ClustersShareSecret) {
            self.secret = Some(cx.chance.pick_id(IdPurpose::Secret));
        }
    }

    /// Handles the secret extension of a heartbeat. Redis keeps the smallest secret. Valkey uses the same extension
    /// number for the client IP, so it mistakes a Redis secret for the sender's address (DV-2).
    pub(super) fn learn_secret(&mut self, sender: NodeIx, secret: Option<NodeId>) {
        if self.has(Change::ClustersShareSecret) {
            self.secret = self.secret.into_iter().chain(secret).min();
        } else if self.has(Change::ClientsHaveAddress)
            && !self.has(Change::ClientAddressesAreChecked)
            && self.view.peer(sender).details().client_ip != secret
        {
            self.view.peer_mut(sender).details_mut().client_ip = secret;
            self.deferred.save();
        }
    }

    /// The IP that clients are given for a node. In a mixed cluster Valkey may return a Redis node's secret here.
    pub(crate) fn client_ip(&self, node: NodeIx, registry: &Registry) -> String {
        match (self.view.peer(node).details().client_ip, self.names_of(node).client_ipv4) {
            (Some(secret), _) => secret.to_string(),
            (None, announced) if !announced.is_empty() => announced,
            (None, _) => registry.address_of(self.view.address(node)).ip_text(),
        }
    }

    /// The port that clients are given for a node.
    pub(crate) fn client_port(&self, node: NodeIx, registry: &Registry) -> u16 {
        match self.names_of(node).client_port {
            0 => registry.address_of(self.view.address(node)).port,
            announced => announced,
        }
    }

    /// The announced names of a node, as far as my version knows them. Works for myself too.
    pub(crate) fn names_of(&self, node: NodeIx) -> AnnouncedNames {
        let names = if node == self.me() { &self.names } else { &self.view.peer(node).details().names };
        names.as_ref().map(|names| names.known_to(self.behaviour.version)).unwrap_or_default()
    }

    /// The `cluster-replica-priority` of a node; 0 in versions that have none (DV-138). Works for myself too.
    pub(super) fn replica_priority(&self, node: NodeIx) -> u32 {
        self.names_of(node).priority
    }

    /// Stores the names that a node announces; `None` clears them (DV-109).
    pub(super) fn learn_names(&mut self, node: NodeIx, names: Option<&Arc<AnnouncedNames>>) {
        if self.view.peer(node).details().names.as_ref() != names {
            self.view.peer_mut(node).details_mut().names = names.cloned();
            self.deferred.save();
        }
    }

    /// Applies a heartbeat's extensions: forgotten nodes, the secret, the names and the shard ID.
    #[inline(never)]
    pub(super) fn learn_extensions(&mut self, sender: NodeIx, heartbeat: &Heartbeat, cx: &mut Context<'_>) {
        if !self.view.knows(sender) {
            return;
        }
        let extensions = heartbeat.extensions.as_deref();
        for (id, seconds) in extensions.iter().flat_map(|extensions| &extensions.forgotten) {
            let Some(node) = cx.registry.find(id).filter(|node| self.view.knows(*node)) else { continue };
            if node != self.me() && self.my_master() != Some(node) && self.has(Change::ForgetSpreads) {
                self.ban_for(*id, *seconds as i64, cx.clock);
                self.delete_node(node, Departure::Forget, cx);
                self.deferred.save();
                self.deferred.update_state = true;
            }
        }
        if self.view.knows(sender) {
            self.learn_secret(sender, extensions.and_then(|extensions| extensions.secret));
            self.learn_names(sender, extensions.and_then(|extensions| extensions.names.as_ref()));
            self.learn_shard(sender, extensions.and_then(|extensions| extensions.shard));
        }
    }
}
