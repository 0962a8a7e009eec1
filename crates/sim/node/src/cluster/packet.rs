//! The fixed order in which a packet is processed.
//!
//! Rules: PK-1 … PK-27; the codec checks the bytes (PK-2 … PK-4, PK-6). The order of the steps matters: the PONG is
//! built before the packet's slot claims are applied (PK-10), and a vote request is judged after its header has raised
//! my epoch (PK-26).

use rcsim_observe::Event;
use rcsim_observe::reason::{BindCause, Ignored, LinkDown, PromotionCause, ReconfigureCause};
use rcsim_protocol::bus::{Body, Header, Heartbeat, Message};
use rcsim_protocol::{Change, Epoch, NodeFlags, NodeIx, Rule, Slot};

use super::gossip::SILENT;
use super::link::LinkId;
use super::view::Peer;
use crate::cluster::{Cluster, ClusterHost, DataView};
use crate::context::Context;

impl Cluster {
    /// Processes a packet that arrived on a link, through all steps.
    #[inline(never)]
    pub(crate) fn process_packet(
        &mut self,
        link: LinkId,
        message: &Message,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        if self.links.get(link).is_none() {
            return;
        }
        self.count_received(message);
        if self.debug.filter.drops(message.kind()) {
            self.emit_packet_ignored(message, Ignored::Filtered, cx);
            if self.debug.closes_link_on_drop {
                self.free_link(link, LinkDown::Killed, cx);
            }
            return;
        }
        if message.header.is_short {
            return self.process_short_message(link, message, host, cx);
        }
        let sender = self.resolve_sender(link, &message.header, cx);
        self.learn_link_capabilities(link, &message.header);
        if let Some(sender) = sender {
            self.view.peer_mut(sender).data_received = cx.now_ms;
            self.learn_capabilities(link, sender, &message.header);
            if !self.view.flags(sender).any(NodeFlags::HANDSHAKE) {
                self.learn_from_header(sender, &message.header, cx);
            }
        }
        match (&message.body, sender) {
            (Body::Ping(heartbeat) | Body::Pong(heartbeat) | Body::Meet(heartbeat), sender) => {
                self.process_heartbeat(link, sender, message, heartbeat, host, cx);
            }
            (_, None) => self.emit_packet_ignored(message, Ignored::UnknownSender, cx),
            (body, Some(sender)) => self.process_non_heartbeat(link, sender, message, body, host, cx),
        }
    }

    /// Processes a message with a short header, which names no sender. If the link has no known peer yet, it is closed
    /// (DV-25).
    fn process_short_message(
        &mut self,
        link: LinkId,
        message: &Message,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        let sender = self.links.get(link).and_then(|link| link.node);
        match sender.filter(|sender| !self.view.flags(*sender).any(NodeFlags::HANDSHAKE)) {
            Some(sender) => {
                self.view.peer_mut(sender).data_received = cx.now_ms;
                self.process_non_heartbeat(link, sender, message, &message.body, host, cx);
            }
            None => self.free_link(link, LinkDown::BadFraming, cx),
        }
    }

    /// Processes a known sender's FAIL, UPDATE, vote request, vote, refusal, MFSTART or pub/sub message (PK-19 … PK-25).
    fn process_non_heartbeat(
        &mut self,
        link: LinkId,
        sender: NodeIx,
        message: &Message,
        body: &Body,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        let ignored = match body {
            Body::Fail(subject) => self.process_fail_message(*subject, sender, cx),
            Body::AuthRequest => {
                self.process_vote_request(sender, &message.header, host.data(), cx);
                Ok(())
            }
            Body::AuthAck => self.count_vote(sender, &message.header, cx),
            Body::AuthNack(refusal) => {
                self.count_refusal(sender, *refusal);
                Ok(())
            }
            Body::MfStart => self.process_mfstart(sender, link, host, cx),
            Body::Update(update) => self.process_update(update, host, cx),
            Body::Publish(channel, message) => {
                host.publish(channel, message, self, cx);
                Ok(())
            }
            Body::PublishShard(channel, message) => {
                host.publish_in_shard(channel, message, self, cx);
                Ok(())
            }
            // The simulator has no modules, so module messages are dropped.
            Body::Module(..) => Ok(()),
            Body::Ping(_) | Body::Pong(_) | Body::Meet(_) => {
                unreachable!("heartbeats are processed elsewhere")
            }
        };
        if let Err(why) = ignored {
            self.emit_packet_ignored(message, why, cx);
        }
    }

    fn process_heartbeat(
        &mut self,
        link: LinkId,
        sender: Option<NodeIx>,
        message: &Message,
        heartbeat: &Heartbeat,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        let header = &message.header;
        let body = &message.body;
        let was_replica = sender.is_some_and(|sender| self.view.flags(sender).any(NodeFlags::SLAVE));
        if !matches!(body, Body::Pong(_)) {
            self.discover_own_ip(link, message, cx);
            if matches!(body, Body::Meet(_)) && sender.is_none() {
                let is_bound = self.links.get(link).is_some_and(|link| link.node.is_some());
                // In later versions a repeated MEET on the same link does not add a second handshake record (DV-9).
                if !is_bound || !self.has(Change::StrangerIsBound) {
                    self.process_meet_from_unknown_node(link, header, cx);
                }
                // If the MEET came on a link with a handshake record, that record counts as the sender of the gossip.
                let speaker = self.links.get(link).and_then(|link| link.node);
                let speaker = speaker.filter(|it| !self.is_mute_handshake(*it));
                self.process_gossip(speaker, &heartbeat.gossip, host.data(), cx);
            } else if let (Body::Meet(_), Some(sender)) = (body, sender) {
                self.process_meet_from_known_node(sender, cx);
            }
            self.send_pong(link, host.data(), cx);
        }
        if let Some(sender) = sender
            && self.has(Change::MeetIsRepeated)
        {
            self.view.set_flags(sender, NodeFlags::MEET, false);
        }
        let Some(outbound) = self.check_sender_id(link, header, host, cx) else { return };
        if let Some(sender) = sender {
            self.learn_no_failover(sender, header);
            let in_handshake = self.view.flags(sender).any(NodeFlags::HANDSHAKE);
            if matches!(body, Body::Ping(_)) && !in_handshake {
                self.update_address(sender, link, header, host, cx);
            }
        }
        if matches!(body, Body::Pong(_))
            && let Some(node) = outbound
        {
            self.process_pong(node, cx);
        }
        let Some(sender) = sender else { return };
        if !self.follow_role_of_sender(sender, header, host, cx) {
            return;
        }
        self.learn_slots(sender, header, was_replica, host, cx);
        self.resolve_epoch_collision(sender, header, cx);
        // Gossip and extensions are credited to the link's node, even if that is a handshake record for an already
        // known node (DV-9).
        let speaker = self.links.get(link).and_then(|link| link.node);
        let speaker = speaker.filter(|speaker| self.view.knows(*speaker)).unwrap_or(sender);
        let gossiper = if self.is_mute_handshake(speaker) { sender } else { speaker };
        self.process_gossip(Some(gossiper), &heartbeat.gossip, host.data(), cx);
        self.process_heartbeat_extensions(speaker, heartbeat, cx);
    }

    /// Whether a record is in handshake, in a version that credits no gossip to such a record (DV-149).
    fn is_mute_handshake(&self, node: NodeIx) -> bool {
        self.has(Change::HandshakesDoNotGossip) && self.view.flags(node).any(NodeFlags::HANDSHAKE)
    }

    /// Records the role that a heartbeat announces, and adapts my own replication if the sender has a new master. Returns
    /// false if the rest of the heartbeat must be ignored.
    fn follow_role_of_sender(
        &mut self,
        sender: NodeIx,
        header: &Header,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> bool {
        let was_master = self.am_master();
        let master_before = self.view.get(sender).and_then(|peer| peer.master);
        if !self.learn_role(sender, header, cx) {
            return false;
        }
        if !was_master {
            self.stop_replication_if_master(host, cx);
        }
        let master = self.view.get(sender).and_then(|peer| peer.master);
        if master != master_before
            && let Some(master) = master
        {
            if self.has(Change::SubReplicaMovesAtOnce)
                && let Some(grandmaster) = self.master_of_my_master()
            {
                self.become_replica_of(grandmaster, ReconfigureCause::SubReplica, host, cx);
                self.defer_durable_save_and_state_update();
            }
            self.learn_shard(sender, self.shards.of(master));
        }
        if self.has(Change::SubReplicaFollowsMaster)
            && let Some(grandmaster) = self.master_of_my_master().filter(|it| self.is_master(*it))
        {
            self.become_replica_of(grandmaster, ReconfigureCause::SubReplica, host, cx);
            self.defer_durable_save_and_state_update();
        }
        true
    }

    /// Checks that the sender on an outbound link is the node that I connected to (PK-11). Returns `Some(Some(node))`
    /// for an outbound link, `Some(None)` for an inbound link, and `None` if the link was closed.
    fn check_sender_id(
        &mut self,
        link: LinkId,
        header: &Header,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> Option<Option<NodeIx>> {
        let record = self.links.get(link)?;
        let Some(node) = record.node else { return Some(None) };
        if record.inbound {
            return Some(None);
        }
        if self.view.flags(node).any(NodeFlags::HANDSHAKE) {
            return self.complete_handshake(link, node, header, host, cx).map(Some);
        }
        if node != header.sender && self.keeps(Rule::IdsMustMatch) {
            self.forget_address_after_id_mismatch(node, header.sender, host.data(), cx);
            return None;
        }
        Some(Some(node))
    }

    pub(super) fn emit_packet_ignored(&mut self, message: &Message, why: Ignored, cx: &mut Context<'_>) {
        cx.emit(Event::PacketIgnored { kind: message.kind(), sender: message.header.sender, why });
    }

    /// Identifies a packet's sender: the link's node if its handshake is complete, otherwise the known node named in
    /// the header (PK-7, LK-6). After a MEET with my own address, that can be myself.
    fn resolve_sender(&mut self, link: LinkId, header: &Header, cx: &mut Context<'_>) -> Option<NodeIx> {
        let record = self.links.get(link)?;
        if let Some(node) = record.node
            && !self.view.flags(node).any(NodeFlags::HANDSHAKE)
        {
            return Some(node);
        }
        let unbound = record.node.is_none();
        let sender = Some(header.sender).filter(|sender| self.view.knows(*sender));
        if let Some(sender) = sender
            && unbound
        {
            self.assign_inbound_link(link, sender, cx);
        }
        sender
    }

    /// Updates my current epoch, and the sender's config epoch and offset, from a packet's header (PK-9).
    fn learn_from_header(&mut self, sender: NodeIx, header: &Header, cx: &mut Context<'_>) {
        if self.keeps(Rule::EpochIsLearned) {
            self.current_epoch = self.current_epoch.max(header.current_epoch);
        }
        if self.raises_config_epoch(self.view.peer(sender), header) {
            self.view.peer_mut(sender).config_epoch = header.config_epoch;
            self.deferred.save_durably();
            if self.candidacy.time != 0 && self.candidacy.sent && header.config_epoch >= self.candidacy.epoch
            {
                self.reset_election_time();
                self.deferred.handle_failover |= self.has(Change::StaleElectionsEnd);
            }
        }
        self.view.peer_mut(sender).repl_offset = header.offset;
        if header.paused && !self.am_master() && self.my_master() == Some(sender) {
            self.learn_paused_master_offset(header.offset, cx);
        }
    }

    /// Whether a header raises the config epoch in the record of its sender (PK-9).
    #[inline]
    pub(super) fn raises_config_epoch(&self, sender: &Peer, header: &Header) -> bool {
        header.config_epoch > sender.config_epoch
            && (header.master.is_none() || !self.has(Change::EpochsComeFromMasters))
            && (sender.config_epoch == Epoch::ZERO || self.keeps(Rule::ConfigEpochIsLearned))
    }

    /// Records a PONG on my outbound link, which may clear the node's PFAIL or FAIL flag (PK-13).
    #[inline]
    pub(super) fn process_pong(&mut self, node: NodeIx, cx: &mut Context<'_>) {
        self.view.record_pong(node, cx.now_ms);
        if self.view.flags(node).any(SILENT) {
            self.clear_failure_flag_after_pong(node, cx);
        }
    }

    #[cold]
    fn clear_failure_flag_after_pong(&mut self, node: NodeIx, cx: &mut Context<'_>) {
        if self.view.flags(node).any(NodeFlags::PFAIL) {
            self.view.set_flags(node, NodeFlags::PFAIL, false);
            self.deferred.save();
            self.deferred.update_state = true;
            cx.emit(Event::PfailCleared { subject: node });
        } else {
            self.clear_fail_if_needed(node, cx);
        }
    }

    /// Updates the sender's role and master from its header (PK-14). Returns false if the rest of the packet must be
    /// ignored, because it was sent before the sender's promotion (DV-8).
    fn learn_role(&mut self, sender: NodeIx, header: &Header, cx: &mut Context<'_>) -> bool {
        let was_master = self.is_master(sender);
        let Some(master) = header.master else {
            if !was_master {
                self.set_node_as_master(sender);
                self.deferred.save();
                self.deferred.update_state = true;
                cx.emit(Event::RoleSeen { node: sender, master: None, is_master: true, was_master });
            }
            return true;
        };
        if was_master {
            if self.has(Change::SuccessorIsKnown) && self.shards.are_in_same_shard(sender, master) {
                if !self.is_stale_role(sender, master, header.config_epoch) {
                    self.record_failover_to_successor(sender, master, header.config_epoch, cx);
                } else if self.has(Change::StaleRolesAreIgnored) {
                    return false;
                }
            } else if self.keeps(Rule::DemotedLoseSlots) {
                self.unassign_all(sender, BindCause::OwnerDemoted, cx);
            }
            self.view.set_flags(sender, NodeFlags::MASTER | NodeFlags::MIGRATE_TO, false);
            self.view.set_flags(sender, NodeFlags::SLAVE, true);
            self.deferred.save();
            self.deferred.fsync |= self.has(Change::DemotionIsSynced);
            self.deferred.update_state = true;
        } else if self.has(Change::RolelessBecomeReplicas) && !self.view.flags(sender).any(NodeFlags::SLAVE) {
            self.unassign_all(sender, BindCause::OwnerDemoted, cx);
            self.view.set_flags(sender, NodeFlags::MIGRATE_TO, false);
            self.view.set_flags(sender, NodeFlags::SLAVE, true);
            self.defer_save_and_state_update();
        }
        let recorded = self.view.peer(sender).master;
        if self.view.knows(master) && recorded != Some(master) && !self.refuses_cycle(sender, master) {
            if let Some(recorded) = recorded {
                self.detach_replica(sender, recorded);
            }
            self.attach_replica(sender, master);
            self.deferred.save();
            cx.emit(Event::RoleSeen { node: sender, master: Some(master), is_master: false, was_master });
        } else if was_master {
            cx.emit(Event::RoleSeen { node: sender, master: None, is_master: false, was_master });
        }
        true
    }

    /// Whether this version ignores the claim of `replica`, because `master` already replicates it, directly or not (DV-147).
    fn refuses_cycle(&self, replica: NodeIx, master: NodeIx) -> bool {
        let chain = std::iter::successors(Some(master), |node| self.view.peer(*node).master);
        self.has(Change::CyclesAreRefused) && chain.take(self.view.order().len()).any(|node| node == replica)
    }

    /// Whether a message in which a master calls itself a replica is stale, because I know a newer config epoch. The
    /// version decides whose epoch is compared (DV-8).
    fn is_stale_role(&self, sender: NodeIx, master: NodeIx, epoch: Epoch) -> bool {
        (self.has(Change::SenderEpochDatesRole) && self.view.displayed_config_epoch(sender) > epoch)
            || (self.has(Change::MasterEpochDatesRole) && self.view.displayed_config_epoch(master) > epoch)
    }

    /// Records a failover that I learn from the old master, which now replicates `successor` in the same shard (DV-8).
    /// Valkey does nothing if the successor is already known as a master.
    fn record_failover_to_successor(
        &mut self,
        old: NodeIx,
        successor: NodeIx,
        epoch: Epoch,
        cx: &mut Context<'_>,
    ) {
        if self.has(Change::SuccessorMustBeReplica) && !self.view.flags(successor).any(NodeFlags::SLAVE) {
            return;
        }
        if self.has(Change::SuccessorHasSlots) {
            let slots: Vec<Slot> = self.view.peer(old).slots.iter().collect();
            self.assign_slots(&slots, Some(successor), BindCause::OwnerDemoted, cx);
            self.point_open_slots_at_successor(old, successor, cx);
        }
        let was_replica = !self.is_master(successor);
        self.set_node_as_master(successor);
        self.view.peer_mut(successor).config_epoch = epoch;
        if successor == self.me() && was_replica {
            let slots = u32::from(self.slot_count(successor));
            cx.emit(Event::Promoted { cause: PromotionCause::Update, old_master: Some(old), epoch, slots });
        }
    }

    /// Copies the sender's NOFAILOVER flag from its header. Only some versions save the change (DV-72).
    fn learn_no_failover(&mut self, sender: NodeIx, header: &Header) {
        let stands_back = header.flags.any(NodeFlags::NOFAILOVER);
        if stands_back != self.view.flags(sender).any(NodeFlags::NOFAILOVER)
            && self.has(Change::NoFailoverIsSaved)
        {
            self.deferred.save();
        }
        self.view.set_flags(sender, NodeFlags::NOFAILOVER, stands_back);
    }

    /// Applies a heartbeat's gossip, hostname and extensions. A heartbeat without a hostname clears the stored one
    /// (PK-18).
    #[inline]
    pub(super) fn process_heartbeat_body(
        &mut self,
        sender: NodeIx,
        heartbeat: &Heartbeat,
        data: &impl DataView,
        cx: &mut Context<'_>,
    ) {
        self.process_gossip(Some(sender), &heartbeat.gossip, data, cx);
        self.process_heartbeat_extensions(sender, heartbeat, cx);
    }

    #[inline]
    fn process_heartbeat_extensions(&mut self, sender: NodeIx, heartbeat: &Heartbeat, cx: &mut Context<'_>) {
        if self.view.set_hostname(sender, &heartbeat.hostname) && self.has(Change::HostnamesAreSaved) {
            self.deferred.save();
        }
        if self.has(Change::ShardIds) {
            self.learn_extensions(sender, heartbeat, cx);
        }
    }
}
