//! Redirection: whether this node serves a key, and the MOVED, ASK, TRYAGAIN or CLUSTERDOWN if it does not.
//!
//! Rules: RD-2 … RD-16. Redirection is decided before most other checks of a command (RD-12). It uses no client
//! state but READONLY and ASKING.

use rcsim_protocol::settings::EndpointType;
use rcsim_protocol::{Change, NodeIx, Reply, Rule, Slot, key_slot};

use crate::cluster::Cluster;
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::keyspace::DatabaseId;
use crate::server::{LowerParts, Server};

/// The properties of a command and of its client that decide a redirection.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CommandTraits {
    /// The client has sent READONLY (CM-3).
    pub(crate) read_only: bool,
    /// The client has sent ASKING, or the command implies it, as RESTORE-ASKING does (RD-9, RD-14).
    pub(crate) asking: bool,
    /// The command is a write.
    pub(crate) writes_itself: bool,
    /// The command is a write, or EXEC of one.
    pub(crate) writes: bool,
    /// The command is MIGRATE (RD-7).
    pub(crate) is_migrate: bool,
    /// The keys are channels of sharded pub/sub (RD-4, RD-6, RD-10).
    pub(crate) is_shard_channel: bool,
    /// Whether it matters in an open slot that the keys exist; in some versions not while a command is queued (DV-113).
    pub(crate) needs_keys: bool,
    /// The command is MOVE, or COPY to another database; an open slot allows neither (DV-57).
    pub(crate) leaves_database: bool,
}

impl Server {
    /// Returns the MOVED, ASK, TRYAGAIN, CROSSSLOT or CLUSTERDOWN error for these keys; `None` if this node serves them
    /// (RD-2 … RD-12).
    pub(super) fn redirect_for_keys<'a>(
        &self,
        keys: impl Iterator<Item = (DatabaseId, &'a [u8])> + Clone,
        command: CommandTraits,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> Option<Reply> {
        if !self.settings.cluster_enabled {
            return None;
        }
        let (_, first) = keys.clone().next()?;
        let slot = key_slot(first);
        let owner = parts.cluster.owner_of(slot);
        let crosses = keys.clone().skip(1).any(|(_, key)| key_slot(key) != slot);
        if crosses
            && self.keeps(Rule::OneSlotPerCommand)
            && (owner.is_some() || self.has(Change::CrossSlotComesFirst))
        {
            return Some(Reply::error("CROSSSLOT Keys in request don't hash to the same slot"));
        }
        let Some(owner) = owner else {
            return Some(Reply::error("CLUSTERDOWN Hash slot not served"));
        };
        self.refuse_if_cluster_down(command, parts.cluster)
            .or_else(|| self.redirect_for_slot(keys, command, slot, owner, parts, cx))
    }

    /// Returns MOVED or CLUSTERDOWN for a blocked client if this node no longer serves its key (RD-18).
    pub(super) fn redirect_for_blocked_client(
        &self,
        key: &[u8],
        read_only: bool,
        cluster: &Cluster,
        cx: &Context<'_>,
    ) -> Option<Reply> {
        if !self.settings.cluster_enabled {
            return None;
        }
        if !cluster.is_up() && self.keeps(Rule::DownMeansDown) {
            return Some(Reply::error("CLUSTERDOWN The cluster is down"));
        }
        let slot = key_slot(key);
        let Some(owner) = cluster.owner_of(slot) else {
            return Some(Reply::error("CLUSTERDOWN Hash slot not served"));
        };
        let stays = owner == cluster.me()
            || cluster.importing().contains_key(&slot)
            || read_only && cluster.my_master() == Some(owner);
        (!stays).then(|| self.format_redirect("MOVED", slot, owner, cluster, cx))
    }

    /// Returns CLUSTERDOWN if this node sees the cluster as down and the settings do not allow the command then (RD-6).
    pub(super) fn refuse_if_cluster_down(&self, command: CommandTraits, cluster: &Cluster) -> Option<Reply> {
        let down = || Some(Reply::error("CLUSTERDOWN The cluster is down"));
        if cluster.is_up() || !self.settings.cluster_enabled || !self.keeps(Rule::DownMeansDown) {
            return None;
        }
        if command.is_shard_channel {
            return if self.settings.cluster_allow_pubsubshard_when_down { None } else { down() };
        }
        if !self.settings.cluster_allow_reads_when_down {
            return down();
        }
        let text = "CLUSTERDOWN The cluster is down and only accepts read commands";
        command.writes_itself.then(|| Reply::error(text))
    }

    /// Decides the redirection within one slot: for migrating and importing slots, READONLY on a replica, and MOVED
    /// (RD-8 … RD-11).
    fn redirect_for_slot<'a>(
        &self,
        keys: impl Iterator<Item = (DatabaseId, &'a [u8])> + Clone,
        command: CommandTraits,
        slot: Slot,
        owner: NodeIx,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> Option<Reply> {
        let data = &*parts.data;
        let cluster = parts.cluster;
        let mine = owner == cluster.me();
        let leaves = cluster.migrating().contains_key(&slot);
        let comes = cluster.importing().contains_key(&slot);
        if command.is_migrate && ((mine && leaves) || comes) {
            return None;
        }
        // A replica that knows of its master's slot migrations redirects as its master does (DV-23).
        let reads_for_master = command.read_only
            && self.has(Change::SetslotReplicatesFirst)
            && cluster.my_master() == Some(owner);
        if command.leaves_database
            && (leaves && (mine || reads_for_master) || comes && (cluster.am_master() || command.read_only))
        {
            return Some(try_again_error());
        }
        if let Some(target) = cluster.migrating().get(&slot)
            && (mine || reads_for_master)
        {
            let (there, missing) = self.count_present_keys(keys, command, data, cx.clock);
            return match (there, missing) {
                (_, 0) if reads_for_master && command.writes => {
                    Some(self.format_redirect("MOVED", slot, owner, cluster, cx))
                }
                (_, 0) => None,
                (0, _) if !self.keeps(Rule::MovedKeysAreAskedFor) => None,
                (1.., _) if self.keeps(Rule::AllKeysOrNone) => Some(try_again_error()),
                _ => Some(self.format_redirect("ASK", slot, *target, cluster, cx)),
            };
        }
        if comes && (command.asking || !self.keeps(Rule::AskingComesFirst)) {
            let several = keys.clone().zip(keys.clone().skip(1)).any(|((_, one), (_, next))| one != next);
            let missing = self.count_present_keys(keys, command, data, cx.clock).1;
            return (several && missing > 0 && self.keeps(Rule::AllKeysOrNone)).then(try_again_error);
        }
        let reads_here =
            (command.read_only || command.is_shard_channel) && !command.writes && !cluster.am_master();
        let anybody = cluster.am_master() && !self.keeps(Rule::OwnersServe);
        if mine || anybody || (reads_here && cluster.my_master() == Some(owner)) {
            return None;
        }
        Some(self.format_redirect("MOVED", slot, owner, cluster, cx))
    }

    /// Returns the numbers of present and of missing keys; shard channels count as neither (RD-4).
    fn count_present_keys<'a>(
        &self,
        keys: impl Iterator<Item = (DatabaseId, &'a [u8])>,
        command: CommandTraits,
        data: &Data,
        clock: Clock,
    ) -> (usize, usize) {
        if command.is_shard_channel || !command.needs_keys {
            return (0, 0);
        }
        keys.fold((0, 0), |(there, missing), (database, key)| {
            if data.is_live_key(database, key, clock) { (there + 1, missing) } else { (there, missing + 1) }
        })
    }

    /// Builds a MOVED or ASK error, such as `MOVED 3999 127.0.0.1:6381` (RD-16).
    fn format_redirect(
        &self,
        word: &str,
        slot: Slot,
        node: NodeIx,
        cluster: &Cluster,
        cx: &Context<'_>,
    ) -> Reply {
        let endpoint = match self.settings.cluster_preferred_endpoint_type {
            EndpointType::Ip => cluster.client_ip(node, cx.registry),
            EndpointType::Hostname => cluster.hostname_of(node).unwrap_or("?").to_owned(),
            EndpointType::UnknownEndpoint => String::new(),
        };
        Reply::error(format!("{word} {slot} {endpoint}:{}", cluster.client_port(node, cx.registry)))
    }
}

fn try_again_error() -> Reply {
    Reply::error("TRYAGAIN Multiple keys request during rehashing of slot")
}
