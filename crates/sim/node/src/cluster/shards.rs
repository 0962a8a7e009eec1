//! The shard ID of each node.
//!
//! Rules: DV-1, DV-77. Redis 7.0 has no shard IDs, so its maps stay empty. The members of a formed cluster share the
//! maps until one changes them.

use litemap::LiteMap;
use std::sync::Arc;

use rcsim_protocol::{Change, NodeFlags, NodeId, NodeIx, Registry};

use crate::cluster::Cluster;
use crate::context::{Context, IdPurpose};

/// The shard ids of the nodes in the table.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shards {
    /// The shard ID of each node, by node index.
    ids: Arc<Vec<Option<NodeId>>>,
    /// The nodes of each shard, in the order in which I learned of them.
    members: Arc<LiteMap<NodeId, Vec<NodeIx>>>,
}

impl Shards {
    /// The id of the shard of a node.
    #[inline]
    pub(crate) fn of(&self, node: NodeIx) -> Option<NodeId> {
        *self.ids.get(node.index())?
    }

    /// The nodes of a shard, in the order in which I learned of them.
    pub(crate) fn members(&self, shard: NodeId) -> &[NodeIx] {
        self.members.get(&shard).map_or(&[], Vec::as_slice)
    }

    /// Whether two nodes have the same known shard ID.
    pub(crate) fn are_in_same_shard(&self, one: NodeIx, other: NodeIx) -> bool {
        self.of(one).is_some_and(|shard| self.of(other) == Some(shard))
    }

    /// Sets a node's shard ID; returns whether it changed.
    pub(crate) fn set(&mut self, node: NodeIx, shard: NodeId) -> bool {
        self.of(node) != Some(shard) && {
            self.forget(node);
            let ids = Arc::make_mut(&mut self.ids);
            ids.resize(ids.len().max(node.index() + 1), None);
            ids[node.index()] = Some(shard);
            Arc::make_mut(&mut self.members).entry(shard).or_default().push(node);
            true
        }
    }

    /// Moves the shard ID from a handshake's temporary node ID to the real node ID (HS-6).
    pub(crate) fn rename(&mut self, from: NodeIx, to: NodeIx) {
        if let Some(shard) = self.of(from) {
            self.forget(from);
            self.set(to, shard);
        }
    }

    /// Removes a node from its shard.
    pub(crate) fn forget(&mut self, node: NodeIx) {
        let Some(shard) = self.of(node) else { return };
        Arc::make_mut(&mut self.ids)[node.index()] = None;
        let members = Arc::make_mut(&mut self.members);
        let left = members.get_mut(&shard).expect("it is in the list of its shard");
        left.retain(|member| *member != node);
        if left.is_empty() {
            members.remove(&shard);
        }
    }

    pub(super) fn assert_bookkeeping(&self) {
        let mut listed = 0;
        for (shard, members) in self.members.iter() {
            assert!(!members.is_empty(), "the empty shard {shard:?} is listed");
            listed += members.len();
        }
        assert_eq!(listed, self.ids.iter().flatten().count(), "the number of shard members");
        for (node, shard) in (0..).map(NodeIx).zip(self.ids.iter()) {
            assert!(
                shard.is_none_or(|it| self.members(it).contains(&node)),
                "{node:?} is missing from its shard"
            );
        }
    }
}

impl Cluster {
    /// Puts this node into a new shard with a random ID (DV-1).
    pub(crate) fn start_new_shard(&mut self, cx: &mut Context<'_>) {
        if self.has(Change::ShardIds) {
            self.shards.set(self.me(), cx.chance.pick_id(IdPurpose::Shard));
        }
    }

    /// Gives a new node a unique shard ID until it announces its real one (DV-1). A real server picks a random ID; here
    /// it is derived from the node ID.
    pub(super) fn assign_provisional_shard(&mut self, node: NodeIx, registry: &Registry) {
        if self.has(Change::ShardIds) {
            self.shards.set(node, registry.id(node).derived());
        }
    }

    /// Takes the shard ID of my new master (DV-1).
    pub(super) fn join_shard_of(&mut self, master: NodeIx) {
        self.learn_shard(self.me(), self.shards.of(master));
    }

    /// Records the shard ID that a node has announced; a replica's ID must match its master's (DV-1). If `told` is
    /// `None`, the shard ID of its topmost master is used.
    pub(super) fn learn_shard(&mut self, node: NodeIx, told: Option<NodeId>) {
        if !self.has(Change::ShardIds) {
            return;
        }
        let above = self.shards.of(self.view.root_master_of(node));
        let Some(shard) = told.or(above) else { return };
        let masters_decide = self.has(Change::ExtensionsAreAskedFor);
        // Redis compares with the direct master's shard ID, even if that master is a replica itself.
        let decisive = match self.view.peer(node).master {
            master if self.has(Change::ReplicasShareShardId) => {
                master.map_or(Some(shard), |master| self.shards.of(master))
            }
            _ if self.view.flags(node).any(NodeFlags::SLAVE) => above,
            _ => Some(shard),
        };
        if masters_decide && decisive != Some(shard) {
            return;
        }
        let is_new = self.shards.set(node, shard);
        if is_new {
            self.deferred.save();
        }
        if self.has(Change::ReplicasShareShardId) {
            if is_new && self.view.peer(node).master.is_none() {
                self.set_shard_of_replicas(node, shard);
            }
        } else if self.my_master() == Some(node) && self.shards.set(self.me(), shard) {
            self.deferred.save_durably();
        }
    }

    /// Gives a master's new shard ID to all its replicas.
    fn set_shard_of_replicas(&mut self, master: NodeIx, shard: NodeId) {
        for replica in self.view.peer(master).details().replicas.clone() {
            if self.shards.set(replica, shard) {
                self.deferred.save_durably();
            }
        }
    }
}
