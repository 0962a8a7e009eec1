//! What heartbeats of versions after 7.0 say besides gossip: the sender's shard, and forgotten nodes.
//!
//! Rules: DV-1 … DV-3. Only nodes that said that they understand it are told. Never: in 7.0.

use rcsim_observe::reason::Departure;
use rcsim_protocol::bus::{Extensions, Header, Heartbeat};
use rcsim_protocol::{Change, NodeFlags, NodeId, NodeIx, Registry, Version};

use super::link::LinkId;
use crate::cluster::Cluster;
use crate::context::Context;

impl Cluster {
    /// What a heartbeat tells a node that understands it.
    pub(super) fn extensions(&self) -> Option<Box<Extensions>> {
        if !self.has(Change::ShardIds) {
            return None;
        }
        let now = self.clock.cached_s();
        let banned = self.banned.iter().filter(|(_, until)| **until > now);
        let forgotten = banned.map(|(id, until)| (*id, (until - now) as u64)).collect();
        Some(Box::new(Extensions { shard: self.shards.of(self.me()), forgotten, secret: self.secret }))
    }

    /// Whether what comes on a link may have extensions: its node said so, or in some versions any sender on it.
    pub(super) fn are_extensions_known(&self, link: LinkId) -> bool {
        let Some(link) = self.links.get(link) else { return false };
        let of_node = link.node.is_some_and(|node| self.view.flags(node).any(NodeFlags::EXTENSIONS));
        of_node || (link.knows_extensions && self.has(Change::LinksKnowExtensions))
    }

    /// What a message says that its sender understands (DV-2, DV-25). In some versions any earlier message on the link
    /// counts, also one from before its node was known.
    #[inline]
    pub(super) fn learn_abilities(&mut self, link: LinkId, sender: NodeIx, header: &Header) {
        // The first of these changes: this is asked for every message.
        if self.has(Change::ShardIds) {
            self.set_abilities(link, sender, header);
        }
    }

    /// Notes on the link that a message on it said that extensions are understood (DV-2).
    #[inline]
    pub(super) fn learn_link_abilities(&mut self, link: LinkId, header: &Header) {
        if header.extensions
            && let Some(link) = self.links.get_mut(link)
        {
            link.knows_extensions = true;
        }
    }

    #[inline(never)]
    fn set_abilities(&mut self, link: LinkId, sender: NodeIx, header: &Header) {
        let says_link = self.links.get(link).is_some_and(|link| link.knows_extensions);
        if header.extensions || (says_link && self.has(Change::LinksKnowExtensions)) {
            self.view.set_flags(sender, NodeFlags::EXTENSIONS, true);
        }
        if self.has(Change::PublishIsShort) {
            for ability in [NodeFlags::LIGHT_PUBLISH, NodeFlags::LIGHT_MODULE] {
                self.view.set_flags(sender, ability, header.flags.any(ability));
            }
        }
        if self.has(Change::BestReplicaStandsNow) {
            let says_so = header.flags.any(NodeFlags::MASTER_FAILED);
            self.view.set_flags(sender, NodeFlags::MASTER_FAILED, says_so);
        }
    }

    /// What I know that a member of this version understands, after its first messages.
    pub(super) fn known_abilities(&self, version: Version) -> NodeFlags {
        let (mut flags, light) = (NodeFlags::NONE, NodeFlags::LIGHT_PUBLISH | NodeFlags::LIGHT_MODULE);
        flags.set(NodeFlags::EXTENSIONS, self.has(Change::ShardIds) && version.has(Change::ShardIds));
        if self.has(Change::PublishIsShort) {
            flags |= version.announced_flags() & light;
        }
        flags
    }

    /// Each process begins with a secret of its own; the smallest one becomes that of the cluster (DV-2).
    pub(crate) fn make_secret(&mut self, out: &mut Context<'_>) {
        if self.has(Change::ClustersShareSecret) {
            self.secret = Some(NodeId::from_random(out.chance.id_bits()));
        }
    }

    /// A secret arrived, or what a node of another family takes for it: there the extension with this number tells where
    /// clients reach the sender (DV-2). Without the extension they reach it where nodes do.
    pub(super) fn learn_secret(&mut self, sender: NodeIx, secret: Option<NodeId>) {
        if self.has(Change::ClustersShareSecret) {
            self.secret = self.secret.into_iter().chain(secret).min();
        } else if self.has(Change::ClientsHaveAddress) && self.view.peer(sender).details().client_ip != secret
        {
            self.view.peer_mut(sender).details_mut().client_ip = secret;
            self.deferred.save();
        }
    }

    /// The IP, or what a node takes for it, that clients are told for a node.
    pub(crate) fn client_ip(&self, node: NodeIx, registry: &Registry) -> String {
        match self.view.peer(node).details().client_ip {
            Some(told) => told.to_string(),
            None => registry.address_of(self.view.address(node)).ip_text(),
        }
    }

    /// Takes in what a heartbeat said besides gossip.
    #[inline(never)]
    pub(super) fn learn_extensions(&mut self, sender: NodeIx, heartbeat: &Heartbeat, out: &mut Context<'_>) {
        if !self.view.knows(sender) {
            return;
        }
        let extensions = heartbeat.extensions.as_deref();
        for (id, seconds) in extensions.iter().flat_map(|extensions| &extensions.forgotten) {
            let Some(node) = out.registry.find(id).filter(|node| self.view.knows(*node)) else { continue };
            if node != self.me() && self.my_master() != Some(node) && self.has(Change::ForgetSpreads) {
                self.ban_for(*id, *seconds as i64);
                self.delete_node(node, Departure::Forget, out);
                self.deferred.save();
                self.deferred.update_state = true;
            }
        }
        if self.view.knows(sender) {
            self.learn_secret(sender, extensions.and_then(|extensions| extensions.secret));
            self.learn_shard(sender, extensions.and_then(|extensions| extensions.shard));
        }
    }
}
