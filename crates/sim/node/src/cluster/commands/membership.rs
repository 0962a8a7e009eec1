//! MEET, FORGET, REPLICATE, RESET: the members of the cluster and their roles.
//!
//! Rules: CM-18 … CM-22, HS-1, GS-14, RP-27, BS-6. REPLICATE crashes a replica that got slots through ADDSLOTS, because
//! the real server fails an assertion.

use std::net::IpAddr;

use rcsim_observe::Event;
use rcsim_observe::reason::{BindCause, CloseCause, Departure, EpochCause, PromotionCause, ReconfigureCause};
use rcsim_protocol::{Change, Command, Epoch, NodeAddress, NodeFlags, Reply, Slot};

use super::check_max_arguments;
use crate::cluster::{Cluster, ClusterHost, DataView};
use crate::context::{Clock, Context, IdPurpose};
use crate::text::arguments::{ReplyResult, argument_for_error, integer, subcommand_syntax_error};
use crate::text::wording::{WRONG_BASE_PORT, WRONG_BUS_PORT, Wording};

impl Cluster {
    /// CLUSTER MEET: starts a handshake with an address. The reply does not wait for the handshake (CM-18).
    pub(super) fn meet_command(&mut self, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
        check_max_arguments(command, 5)?;
        let port = self.parse_meet_port(command, 3, WRONG_BASE_PORT)?;
        let cport = match command.len() {
            5 => self.parse_meet_port(command, 4, WRONG_BUS_PORT)?,
            _ => port.wrapping_add(10000),
        };
        for (port, name) in [(port, "Port"), (cport, "Cluster bus port")] {
            if self.has(Change::PortsAreChecked) && !(1..=65535).contains(&port) {
                return Err(Reply::err(format_args!("{name} number is out of range")));
            }
        }
        let ip = std::str::from_utf8(command.word(2).unwrap_or_default()).ok();
        let ip: Option<IpAddr> = ip.and_then(|text| text.parse().ok());
        // Redis truncates both ports to 32 bits before it checks their range.
        let legal = |port: i64| u16::try_from(port as i32).ok().filter(|port| *port != 0);
        let (Some(ip), Some(port), Some(cport)) = (ip, legal(port), legal(cport)) else {
            let ip = argument_for_error(command, 2);
            let port = argument_for_error(command, 3);
            return Err(Reply::err(format_args!("Invalid node address specified: {ip}:{port}")));
        };
        if let Some(served) = cx.registry.served().filter(|served| !served.may_meet(ip)) {
            return Err(Reply::err(served.refusal(format_args!("CLUSTER MEET {ip}"))));
        }
        self.start_handshake(NodeAddress { ip: Some(ip.into()), port, cport, pport: 0 }, cx);
        Ok(Reply::ok())
    }

    /// Parses a port argument of MEET. The caller checks its range.
    fn parse_meet_port(&self, command: &Command, index: usize, refusal: Wording) -> Result<i64, Reply> {
        let wrong = || {
            let refusal = refusal.of(self.behaviour.version);
            Reply::err(format_args!("{refusal}: {}", argument_for_error(command, index)))
        };
        integer(command, index).ok_or_else(wrong)
    }

    /// CLUSTER FORGET: removes a node from my table, and bans it so that gossip does not add it again (CM-19, GS-14).
    pub(super) fn forget_command(&mut self, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
        let node = match self.require_node_argument(command, 2, cx) {
            // Forgetting an already forgotten node succeeds in later versions (DV-3).
            Err(_) if self.has(Change::ForgetSpreads) && self.is_forgotten(command, 2, cx.clock) => {
                return Ok(Reply::ok());
            }
            found => found?,
        };
        if node == self.me() {
            return Err(Reply::err("I tried hard but I can't forget myself..."));
        }
        if !self.am_master() && self.my_master() == Some(node) {
            return Err(Reply::err("Can't forget my master!"));
        }
        self.ban(cx.registry.id(node), cx.clock);
        self.delete_node(node, Departure::Forget, cx);
        self.defer_save_and_state_update();
        Ok(Reply::ok())
    }

    /// CLUSTER REPLICATE: makes this node a replica of the given master (CM-21).
    pub(super) fn replicate_command(
        &mut self,
        command: &Command,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        let master = self.require_node_argument(command, 2, cx)?;
        if master == self.me() {
            return Err(Reply::err("Can't replicate myself"));
        }
        if self.view.flags(master).any(NodeFlags::SLAVE) {
            return Err(Reply::err("I can only replicate a master, not a replica."));
        }
        if self.my_master() == Some(master) && self.has(Change::SameMasterIsKept) {
            return Ok(Reply::ok());
        }
        if self.am_master() && (self.slot_count(self.me()) > 0 || host.data().has_keys()) {
            return Err(Reply::err("To set a master the node must be empty and without assigned slots."));
        }
        self.become_replica_of(master, ReconfigureCause::Command, host, cx);
        self.defer_save_and_state_update();
        Ok(Reply::ok())
    }

    /// CLUSTER REPLICATE NO ONE: turns a replica into an empty master in a new shard. A master is not changed (DV-45).
    pub(super) fn replicate_no_one_command(
        &mut self,
        command: &Command,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        if command.len() != 4 || !command.is(2, "no") || !command.is(3, "one") {
            return Err(subcommand_syntax_error(command, "CLUSTER"));
        }
        if !self.am_master() {
            self.become_empty_master(PromotionCause::LeftMaster, host, cx);
            self.close_slots(|_| true, CloseCause::Reset, cx);
            self.reset_manual_failover(host, cx);
            self.reset_election_time();
            self.start_new_shard(cx);
            self.schedule_announcement();
            self.defer_save_and_state_update();
        }
        Ok(Reply::ok())
    }

    /// CLUSTER RESET: forgets all other nodes and slots. HARD also takes a new node ID and resets the epochs (CM-22).
    pub(super) fn reset_command(
        &mut self,
        command: &Command,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        check_max_arguments(command, 3)?;
        let hard = command.is(2, "hard");
        if command.len() == 3 && !hard && !command.is(2, "soft") {
            return Err(Reply::err("syntax error"));
        }
        if self.am_master() && host.data().has_keys() {
            let text = "CLUSTER RESET can't be called with master nodes containing keys";
            return Err(Reply::err(text));
        }
        let was_master = self.am_master();
        let keeps_shard = was_master && self.has(Change::ResetMasterKeepsShard);
        if !was_master {
            self.become_empty_master(PromotionCause::Reset, host, cx);
        }
        self.close_slots(|_| true, CloseCause::Reset, cx);
        self.reset_manual_failover(host, cx);
        let assigned: Vec<Slot> = Slot::all().filter(|slot| self.slots.owner(*slot).is_some()).collect();
        self.assign_slots(&assigned, None, BindCause::Command, cx);
        for node in self.view.others() {
            self.delete_node(node, Departure::Reset, cx);
        }
        if self.has(Change::ResetLiftsBans) {
            self.clear_bans();
        }
        if hard {
            self.reset_id_and_epochs(cx);
        }
        if hard || (self.has(Change::SoftResetLeavesShard) && !keeps_shard) {
            self.start_new_shard(cx);
        }
        self.deferred.save_durably();
        self.deferred.update_state = true;
        Ok(Reply::ok())
    }

    /// Turns this replica into an empty master. The deletion of the keys is not propagated (AO-19).
    fn become_empty_master(
        &mut self,
        cause: PromotionCause,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        let me = self.me();
        let old_master = self.my_master();
        self.set_node_as_master(me);
        host.stop_replication(self, cx);
        host.delete_all_keys(cx);
        let epoch = self.config_epoch();
        cx.emit(Event::Promoted { cause, old_master, epoch, slots: 0 });
    }

    /// Whether the argument at `index` is the ID of a forgotten node that is still banned (DV-3).
    fn is_forgotten(&mut self, command: &Command, index: usize, clock: Clock) -> bool {
        let id = command.word(index).and_then(|word| std::str::from_utf8(word).ok()?.parse().ok());
        id.is_some_and(|id| self.is_banned(id, clock))
    }

    fn reset_id_and_epochs(&mut self, cx: &mut Context<'_>) {
        self.current_epoch = Epoch::ZERO;
        self.last_vote_epoch = Epoch::ZERO;
        self.set_config_epoch(Epoch::ZERO, EpochCause::Reset, cx);
        let id = cx.chance.pick_id(IdPurpose::Myself);
        let node = cx.registry.node(id);
        self.shards.forget(self.me());
        self.links.rename(self.me(), node);
        self.view.rename(self.me(), node);
        cx.emit(Event::IdentityChanged { node });
    }
}
