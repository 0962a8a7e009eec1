//! The cluster protocol of one node, without its keys, clients and replication.
//!
//! The caller supplies the few facts that the protocol reads from those parts, and calls each step of the event loop
//! itself. That is how the protocol is compared with a real server, turn by turn.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::bus::Body;
use rcsim_protocol::nodes_conf::CorruptConfig;
use rcsim_protocol::{Behaviour, Command, NodeIx, Offset, Registry, Reply, Settings, Slot};

use super::Cluster;
use super::bare_host::{Action, BareHost};
use super::link::LinkId;
use super::nodes_conf;
use crate::context::{Clock, Context};
use crate::data::keyspace::Bytes;
use crate::input::BusInput;
use crate::text::arguments::{ReplyResult, word};

/// The cluster protocol of one process. Unlike a [`Node`](crate::node::Node), it releases each message at once.
#[derive(Clone, Debug)]
pub struct Standalone {
    cluster: Cluster,
    host: BareHost,
    /// The address from which the protocol has last ordered replication.
    master: Option<SocketAddr>,
    exit: Option<ExitCause>,
    /// The cached time, in Unix ms (CK-2).
    cached_ms: i64,
}

/// A step of the event loop that concerns the cluster protocol.
#[derive(Clone, Debug)]
pub enum Step<'a> {
    /// An event on a bus link.
    Bus(LinkId, BusInput),
    /// The cluster cron, with the tick of the server cron that runs it.
    Cron,
    /// The end of an iteration of the event loop.
    BeforeSleep,
    /// The process has loaded its data at startup.
    Loaded,
    /// A CLUSTER command has come from my master.
    MasterCommand(&'a Command),
    /// The snapshot of my master lists these open slots, such as `7<SOURCE,12>TARGET,`.
    SnapshotSlots(&'a str),
    /// CONFIG SET has changed the settings.
    Settings(&'a Settings),
}

impl Standalone {
    /// Starts the protocol from the content of nodes.conf.
    ///
    /// # Errors
    /// nodes.conf is corrupt.
    pub fn boot(
        settings: Settings,
        behaviour: Behaviour,
        nodes_conf: Option<&[u8]>,
        cx: &mut Context<'_>,
    ) -> Result<Standalone, CorruptConfig> {
        let saved = nodes_conf::load(nodes_conf, behaviour)?;
        let (me, flags) = Cluster::find_or_pick_identity(saved.as_ref(), cx);
        let mut cluster = Cluster::new(Arc::new(settings), behaviour, cx.now_ms, me, flags);
        cluster.fill_table(saved.as_ref(), cx);
        cluster.start(saved.is_none(), cx);
        Ok(Standalone { cluster, host: BareHost::default(), master: None, exit: None, cached_ms: cx.now_ms })
    }

    /// See [`Node::accept_link`](crate::node::Node::accept_link).
    pub fn accept_link(&mut self, remote: IpAddr, local: IpAddr, now_ms: i64) -> LinkId {
        self.cluster.accept_link(remote, local, now_ms)
    }

    /// Runs a step, with its effects in `cx`.
    pub fn take(&mut self, step: Step<'_>, cx: &mut Context<'_>) {
        if matches!(step, Step::Cron) {
            self.cached_ms = cx.now_ms;
        }
        cx.clock = Clock { cached_ms: self.cached_ms, ..Clock::at(cx.now_ms) };
        let Standalone { cluster, host, .. } = self;
        match step {
            Step::Bus(link, BusInput::Connected { local }) => cluster.link_connected(link, local, host, cx),
            Step::Bus(link, BusInput::Closed) => cluster.link_lost(link, cx),
            Step::Bus(link, BusInput::Received(message)) => {
                if !cluster.try_fast_path(link, &message, host, cx) {
                    cluster.process_packet(link, &message, host, cx);
                }
            }
            Step::Cron => cluster.cron(host, cx),
            Step::BeforeSleep => cluster.run_deferred_before_sleep_work(host, cx),
            Step::Loaded => _ = cluster.verify_slots_with_keys(host, cx),
            Step::MasterCommand(command) => cluster.apply_master_command(command, host, cx),
            Step::SnapshotSlots(encoded) => cluster.restore_open_slots(encoded, cx),
            Step::Settings(settings) => {
                let before = Arc::clone(&cluster.settings);
                cluster.set_settings(&Arc::new(settings.clone()));
                cluster.apply_settings(&before, cx);
            }
        }
        self.finish_step(cx);
    }

    /// Runs the protocol's part of a command whose arity is right. Returns the reply if the protocol alone decides it.
    /// SETSLOT takes effect at once, without waiting for replicas.
    pub fn run_command(&mut self, command: &Command, cx: &mut Context<'_>) -> Option<Reply> {
        (self.cached_ms, cx.clock) = (cx.now_ms, Clock::at(cx.now_ms));
        let reply = if command.is(0, "cluster") {
            Some(self.run_cluster_command(command, cx).unwrap_or_else(|error| error))
        } else {
            self.run_other_command(command, cx);
            None
        };
        self.finish_step(cx);
        reply
    }

    /// Sets the time that the server has cached, in Unix ms. Any command does that (CK-2).
    pub fn set_cached_ms(&mut self, cached_ms: i64) {
        self.cached_ms = cached_ms;
    }

    /// Sets the replication offset, and the seconds since my master was last heard.
    pub fn set_replication(&mut self, offset: Offset, master_silence_s: i64) {
        (self.host.offset, self.host.master_silence_s) = (offset, master_silence_s);
    }

    /// Sets the number of keys in each slot that has any.
    pub fn set_key_counts(&mut self, key_counts: &BTreeMap<Slot, usize>) {
        self.host.key_counts.clone_from(key_counts);
    }

    /// Puts the node table into the order of [`Chance::order_nodes`](crate::context::Chance::order_nodes).
    pub fn reorder_table(&mut self, cx: &mut Context<'_>) {
        self.cluster.view.reorder(|nodes| cx.chance.order_nodes(nodes));
    }

    /// The node table in the format of nodes.conf, with the nodes in handshake.
    pub fn node_lines(&self, registry: &Registry) -> Vec<String> {
        self.cluster.nodes().iter().map(|node| self.cluster.nodes_conf_line(*node, registry)).collect()
    }

    /// Whether the table has this node.
    pub fn knows(&self, node: NodeIx) -> bool {
        self.cluster.knows(node)
    }

    /// The address from which this node is to replicate.
    pub fn master_address(&self) -> Option<SocketAddr> {
        self.master
    }

    /// The reason why the protocol has ended the process, if it has.
    pub fn exit_cause(&self) -> Option<ExitCause> {
        self.exit
    }

    fn run_cluster_command(&mut self, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
        let Standalone { cluster, host, .. } = self;
        if !command.is(1, "setslot") {
            return cluster.run_command(command, host, cx);
        }
        let checked = cluster.check_setslot(command, host, cx)?;
        cluster.apply_setslot(checked, host, cx);
        Ok(Reply::ok())
    }

    fn run_other_command(&mut self, command: &Command, cx: &mut Context<'_>) {
        let Standalone { cluster, host, .. } = self;
        let bytes = |index| Bytes::from(word(command, index));
        if command.is(0, "publish") {
            cluster.broadcast(Body::Publish(bytes(1), bytes(2)), false, host, cx);
        } else if command.is(0, "spublish") {
            cluster.broadcast_to_shard(Body::PublishShard(bytes(1), bytes(2)), host, cx);
        } else if command.is(0, "config") && command.is(1, "resetstat") {
            cluster.reset_statistics();
        } else if command.is(0, "debug") && command.is(1, "clusterlink") {
            _ = cluster.kill_links(command, cx);
        } else if command.is(0, "debug") && command.len() == 3 {
            _ = cluster.set_debug_switch(command);
        }
    }

    fn finish_step(&mut self, cx: &mut Context<'_>) {
        cx.effects.flush();
        self.cluster.take_lost_slots();
        for action in self.host.actions.drain(..) {
            match action {
                Action::StartReplication(master) => self.master = Some(master),
                Action::SwitchMaster(master, _) => self.master = master,
                Action::StopReplication => self.master = None,
                Action::Exit(why) => self.exit = Some(why),
                _ => {}
            }
        }
    }
}
