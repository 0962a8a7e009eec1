//! The cluster cron: opens links, sends PINGs, sets PFAIL, and drives failover and replica migration.
//!
//! A failover begins here. A node that has not answered a PING for the node timeout gets the flag PFAIL in
//! `ping_or_mark_pfail`, and `gossip` then carries that suspicion to the others. As everywhere in this
//! folder, "I" is the node that runs the code. `self.has(Change::…)` asks whether its version has a later behaviour, and
//! `self.keeps(Rule::…)` is true unless the run has switched that safeguard off.
//!
//! Rules: CR-1 … CR-16. All time comparisons are strict, and half the node timeout is rounded down (CR-7). For speed,
//! the cron scans one byte per node (`view/pulses`) and reads the full record only of nodes that are due.

use rcsim_observe::Event;
use rcsim_observe::reason::{Departure, LinkDown};
use rcsim_protocol::{Change, NodeFlags, NodeIx, Rule};

use crate::cluster::{Cluster, ClusterHost, DataView};
use crate::context::Context;

/// The period of the cluster cron, in ms.
const PERIOD_MS: i64 = 100;
/// A random node is pinged in every tenth run of the cluster cron: once a second, unless `hz` is below 10 (CR-5, LP-8).
const PASSES_PER_RANDOM_PING: u64 = 10;
/// The number of nodes sampled for the random PING (CR-5).
const PING_CANDIDATES: u32 = 5;
/// Connection attempts to an unreachable node per node timeout, in versions that limit them (DV-52).
const DIALS_PER_TIMEOUT: i64 = 20;
/// The cron neither pings nor suspects a node with one of these flags.
const UNTOUCHED: NodeFlags = NodeFlags(NodeFlags::MYSELF.0 | NodeFlags::NOADDR.0 | NodeFlags::HANDSHAKE.0);
/// A node with one of these flags is already suspected, or has failed.
const SILENT: NodeFlags = NodeFlags(NodeFlags::PFAIL.0 | NodeFlags::FAIL.0);

impl Cluster {
    /// Runs the cluster cron once; it is due every 100 ms.
    #[inline(always)]
    pub(crate) fn cron(&mut self, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        self.cron_iteration += 1;
        self.maintain_links(host.data(), cx);
        let pings_any = self.cron_iteration.is_multiple_of(PASSES_PER_RANDOM_PING);
        if pings_any && !self.debug.skips_random_ping && self.keeps(Rule::RandomPing) {
            self.ping_random_node(host.data(), cx);
        }
        let newly_silent = self.ping_and_detect_timeouts(host.data(), cx);
        // A restarted replica knows its master only from nodes.conf, so its replication begins here (CR-8).
        if !host.data().is_replicating() && !self.am_master() {
            self.start_replication(host, cx);
        }
        if self.manual_failover.in_progress() {
            self.expire_manual_failover(host, cx);
        }
        host.tick_slot_migrations(pings_any, self, cx);
        if !self.am_master() {
            let orphans = self.count_orphans();
            if self.manual_failover.in_progress() {
                self.handle_manual_failover(host.data(), cx);
            }
            self.handle_replica_failover(host, cx);
            // Only a master with the most working replicas, and at least two, gives one away to an orphaned master.
            let richest = orphans.count > 0 && orphans.most >= 2 && orphans.mine == orphans.most;
            // The election above may just have promoted me.
            if richest && !self.am_master() && self.settings.cluster_allow_replica_migration {
                self.handle_replica_migration(orphans.most, host, cx);
            }
        }
        // A new PFAIL may put me in the minority, and a cluster that is down may recover by time alone (CR-11).
        if newly_silent || !self.state_ok {
            self.update_state(cx);
        }
    }

    /// Counts PFAIL nodes, removes timed-out handshakes, repeats MEETs, and opens missing links (CR-2 … CR-4, DV-9).
    fn maintain_links(&mut self, data: &impl DataView, cx: &mut Context<'_>) {
        self.pfail_count = 0;
        if self.settings.cluster_link_sendbuf_limit > 0 {
            self.drop_overfull_links(cx);
        }
        let unmet = if self.has(Change::MeetIsRepeated) {
            self.view.nodes_without_inbound_link()
        } else {
            Vec::new()
        };
        if (self.view.has_nodes_needing_cron() || !unmet.is_empty()) && !self.debug.skips_reconnection {
            self.connect_or_expire_nodes(&unmet, data, cx);
        }
    }

    /// Visits the nodes that lack a link, are in handshake or are suspected. `unmet` lists, in ascending order, those that
    /// have no link to me and may need another MEET.
    #[inline(never)]
    fn connect_or_expire_nodes(&mut self, unmet: &[NodeIx], data: &impl DataView, cx: &mut Context<'_>) {
        let mut attempts_left = self.connection_attempts_per_run();
        let mut nodes = self.view.nodes_needing_cron();
        // A healthy node without any link is in the list already.
        nodes.extend(unmet.iter().filter(|node| self.view.has_link(**node)));
        cx.chance.order_nodes(&mut nodes);
        self.view.prefetch_records(&nodes);
        for node in nodes {
            let flags = self.view.flags(node);
            if flags.any(NodeFlags::MYSELF | NodeFlags::NOADDR) {
                continue;
            }
            self.pfail_count += u32::from(flags.any(NodeFlags::PFAIL));
            let age = || cx.now_ms - self.view.peer(node).details().ctime;
            if flags.any(NodeFlags::HANDSHAKE)
                && age() > self.handshake_timeout()
                && self.keeps(Rule::HandshakesEnd)
            {
                self.delete_node(node, Departure::HandshakeTimeout, cx);
            } else if !self.view.has_link(node) {
                self.connect_to_node(node, &mut attempts_left, cx);
            } else if unmet.binary_search(&node).is_ok() {
                self.resend_meet_if_due(node, data, cx);
            }
        }
    }

    /// Returns how many connection attempts one cron run makes before it starts to skip recently dialled nodes. The number
    /// is 0 in a cluster with fewer nodes than the node timeout has fifths of a second (DV-52).
    fn connection_attempts_per_run(&self) -> i64 {
        let nodes_per_run = (i64::from(self.view.len()) * PERIOD_MS).checked_div(self.node_timeout() / 2);
        nodes_per_run.unwrap_or(0) * DIALS_PER_TIMEOUT / 2
    }

    /// Opens the outbound link to a node. Some versions limit the retry rate, unless the node has a link to me (DV-52).
    fn connect_to_node(&mut self, node: NodeIx, attempts_left: &mut i64, cx: &mut Context<'_>) {
        if self.has(Change::ReconnectsArePaced) {
            let is_recent = cx.now_ms - self.view.peer(node).details().dial_time
                < self.node_timeout() / DIALS_PER_TIMEOUT;
            // An attempt that goes beyond the limit ends the limit for this run, as in Valkey.
            if *attempts_left == 0 && is_recent && self.view.inbound_link(node).is_none() {
                return;
            }
            *attempts_left -= 1;
            self.view.peer_mut(node).details_mut().dial_time = cx.now_ms;
        }
        self.open_link(node, cx);
    }

    /// Closes links whose send buffer exceeds `cluster-link-sendbuf-limit` (LK-9).
    #[inline(never)]
    fn drop_overfull_links(&mut self, cx: &mut Context<'_>) {
        let limit = self.settings.cluster_link_sendbuf_limit;
        let over = self
            .links
            .iter()
            .filter(|(id, link)| link.node.is_some() && u64::from(self.links.unsent(*id)) > limit)
            .map(|(id, _)| id);
        for id in over.collect::<Vec<_>>() {
            self.counts.buffer_limit_exceeded += 1;
            self.free_link(id, LinkDown::SendBufferLimit, cx);
        }
    }

    /// Samples five random nodes, and pings the node with the oldest PONG (CR-5).
    #[inline(never)]
    fn ping_random_node(&mut self, data: &impl DataView, cx: &mut Context<'_>) {
        let mut oldest: Option<(i64, NodeIx)> = None;
        for _ in 0..PING_CANDIDATES {
            let node = cx.chance.pick_ping_candidate(&self.view);
            let flags = self.view.flags(node);
            if flags.any(NodeFlags::MYSELF | NodeFlags::HANDSHAKE) || !self.view.has_link(node) {
                continue;
            }
            let pong_received = self.view.pong_received(node);
            if self.view.peer(node).ping_sent() == 0 && oldest.is_none_or(|(pong, _)| pong_received < pong) {
                oldest = Some((pong_received, node));
            }
        }
        if let Some((_, node)) = oldest {
            self.send_ping(node, data, cx);
        }
    }

    /// Pings nodes whose last PONG is older than the ping interval (DV-26), and sets PFAIL on nodes that have been
    /// silent for the node timeout (CR-6). Returns whether a PFAIL was set.
    fn ping_and_detect_timeouts(&mut self, data: &impl DataView, cx: &mut Context<'_>) -> bool {
        let stale_before = cx.now_ms - self.settings.ping_interval();
        let has_due = self.view.may_have_due_nodes(stale_before) || self.manual_failover.replica.is_some();
        has_due && self.check_due_nodes(stale_before, data, cx)
    }

    /// Visits the nodes that may need a PING or a PFAIL, and returns whether a PFAIL was set.
    #[inline(never)]
    fn check_due_nodes(&mut self, stale_before: i64, data: &impl DataView, cx: &mut Context<'_>) -> bool {
        // The list is reused from run to run, so that the cron does not allocate.
        let mut nodes = std::mem::take(&mut cx.effects.drafts.due);
        self.view.find_due_nodes(stale_before, &mut nodes);
        // The replica of a manual failover is pinged in every run, however recent its last PONG is.
        if let Some(replica) = self.manual_failover.replica.filter(|replica| !nodes.contains(replica)) {
            nodes.push(replica);
        }
        if nodes.len() > 1 {
            cx.chance.order_nodes(&mut nodes);
        }
        // Prefetching only warms the processor's cache; it has no effect on the simulation.
        if nodes.len() > 2 {
            self.view.prefetch_records(&nodes);
            // A silent node gets no further PING, but the age of its link is read.
            let mut pings = nodes.len();
            for node in nodes.iter().filter(|node| self.view.flags(**node).any(SILENT)) {
                pings -= 1;
                self.view.outbound_link(*node).into_iter().for_each(|link| self.links.prefetch(link));
            }
            cx.effects.drafts.prefetch(pings);
        }
        let mut newly_silent = false;
        for node in nodes.drain(..) {
            if self.view.knows(node) && !self.view.flags(node).any(UNTOUCHED) {
                newly_silent |= self.ping_or_mark_pfail(node, data, cx);
            }
        }
        cx.effects.drafts.due = nodes;
        newly_silent
    }

    /// Pings a node if a PING is due, or sets PFAIL if its PING has timed out (CR-6). Returns whether it set PFAIL.
    fn ping_or_mark_pfail(&mut self, node: NodeIx, data: &impl DataView, cx: &mut Context<'_>) -> bool {
        self.close_link_if_stale(node, cx);
        // A dead node comes here in every run, with nothing left to do.
        let is_given_up = self.view.flags(node).any(SILENT) && self.view.peer(node).ping_sent() != 0;
        if is_given_up && self.manual_failover.replica != Some(node) {
            return false;
        }
        let now = cx.now_ms;
        let timeout = self.node_timeout();
        let peer = self.view.peer(node);
        let has_link = peer.link().is_some();
        let pending = peer.ping_sent() != 0;
        let quiet = now - self.view.pong_received(node) > self.settings.ping_interval();
        if has_link && !pending && quiet && self.keeps(Rule::QuietNodesArePinged) {
            self.send_ping(node, data, cx);
            return false;
        }
        // These PINGs tell the replica my replication offset, which it must reach before it takes over.
        let asked_for_my_place = self.am_master() && self.manual_failover.replica == Some(node);
        if has_link && asked_for_my_place && self.manual_failover.in_progress() {
            self.send_ping(node, data, cx);
            return false;
        }
        let peer = self.view.peer(node);
        // Any packet proves that the node is alive, so a PONG that waits behind other traffic causes no PFAIL (FD-2).
        let heard = if self.keeps(Rule::AllDataProvesLife) { peer.data_received } else { 0 };
        let silence = (now - peer.ping_sent()).min(now - heard);
        if !pending || silence <= timeout || self.view.flags(node).any(SILENT) {
            return false;
        }
        self.view.set_flags(node, NodeFlags::PFAIL, true);
        cx.emit(Event::Pfail { subject: node });
        self.check_fail_quorum_after_pfail(node, data, cx);
        true
    }

    /// Closes a link whose PING is unanswered for half the node timeout, in case only the connection is broken
    /// (CR-6.2). Other data from the node keeps the link, but in later versions only for one node timeout (DV-144).
    fn close_link_if_stale(&mut self, node: NodeIx, cx: &mut Context<'_>) {
        let now = cx.now_ms;
        let timeout = self.node_timeout();
        let peer = self.view.peer(node);
        let Some(link) = peer.link() else { return };
        let unanswered = peer.ping_sent() != 0 && now - peer.ping_sent() > timeout / 2;
        let silent = now - peer.data_received > timeout / 2;
        let is_overdue = self.has(Change::OverdueLinksAreRenewed) && now - peer.ping_sent() > timeout;
        let stale = unanswered && (silent || is_overdue) && self.keeps(Rule::SilentLinksAreRenewed);
        // The link must be older than the node timeout, or each new link to a dead node would be closed at once.
        if stale && self.links.get(link).is_some_and(|link| now - link.ctime > timeout) {
            self.free_link(link, LinkDown::Stale, cx);
        }
    }
}
