//! Creates a process: by booting it from its disk, or as a member of a cluster that already exists at time 0.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_devices::{ConnId, Disk, End};
use rcsim_engine::{Nanos, Span};
use rcsim_node::{Boot, ConfigFileAccess, Context, LongRunning, Node, Standalone};
use rcsim_observe::{Event, Place};
use rcsim_protocol::{NodeId, NodeIx, Offset, ReplicationId, Version};
use rcsim_scenario::{ConfigFile, StandaloneRole};

use super::link_queues::LinkQueues;
use super::{EventLoop, Hold, ModelProcess, Sockets};
use crate::event::Wakeup;
use crate::host::HostContext;
use crate::host::machine::ProcessState;
use crate::io::{Io, SocketUse, host_of};

/// The replication offset of a cluster that already exists at time 0: twenty replication PINGs (RP-3).
pub(crate) const INITIAL_OFFSET: Offset = Offset(280);
/// serverCron first runs 1 ms after a process has booted.
const FIRST_CRON_DELAY: Span = Span::from_millis(1);

impl ModelProcess {
    /// Boots a node from the host's disk. Returns `None` if the process exits while booting.
    pub(in crate::host) fn boot(cx: &mut HostContext<'_>) -> Option<Box<ModelProcess>> {
        let standalone = standalone_identity(cx.place(), cx.io);
        if standalone.is_none() && cx.machine.settings.port_conflict().is_some() {
            cx.record(None, Event::Exited { why: rcsim_observe::reason::ExitCause::UnusablePort });
            return None;
        }
        let now = cx.now();
        let ports = cx.io.addresses.ports(cx.place());
        let machine = &mut *cx.machine;
        let boot = Boot {
            settings: machine.settings.clone(),
            port: ports.client,
            cport: ports.bus,
            config: machine.disk.read(&machine.settings.cluster_config_file).map(<[u8]>::to_vec),
            files: machine.read_all_files(),
            key_clock_ms: cx.io.key_clock_of_host(machine.clock.wall_ms(now), now),
            behaviour: machine.behaviour,
        };
        let mut effects = std::mem::take(&mut cx.io.effects);
        let now_ms = machine.clock.wall_ms(now);
        let registry = &mut cx.io.registry;
        let out = &mut Context::new(now_ms, registry, &mut machine.random, &mut effects);
        let booted = match standalone {
            Some(standalone) => Ok(Node::boot_standalone(boot, standalone, out)),
            None => Node::boot(boot, out),
        };
        let mut process = match booted {
            Ok(node) => ModelProcess::start(node, cx),
            Err(error) => {
                cx.record(None, Event::Exited { why: error.cause() });
                return None;
            }
        };
        Self::note_refusals(&mut process.node, cx.machine, now);
        cx.listen();
        let jitter = Span::from_micros(cx.machine.timer_jitter.below_u64(1_000));
        cx.wake_after(FIRST_CRON_DELAY + jitter, Wakeup::Cron);
        process.apply_effects(effects.drain(), cx);
        cx.io.effects = effects;
        cx.machine.has_process().then_some(process)
    }

    /// Creates a process that behaves as if it had been running long before time 0. `build` creates the node, and
    /// may put its nodes.conf on the disk.
    pub(in crate::host) fn start_long_running(
        replication_id: ReplicationId,
        build: impl FnOnce(LongRunning, &mut Disk, &mut Context<'_>) -> Node,
        cx: &mut HostContext<'_>,
    ) -> Option<Box<ModelProcess>> {
        let now = cx.now();
        let ports = cx.io.addresses.ports(cx.place());
        let machine = &mut *cx.machine;
        let state = LongRunning {
            settings: machine.settings.clone(),
            behaviour: machine.behaviour,
            port: ports.client,
            cport: ports.bus,
            offset: INITIAL_OFFSET,
            replication_id,
        };
        let mut effects = std::mem::take(&mut cx.io.effects);
        let now_ms = machine.clock.wall_ms(now);
        let registry = &mut cx.io.registry;
        let out = &mut Context::new(now_ms, registry, &mut machine.random, &mut effects);
        let node = build(state, &mut machine.disk, out);
        let mut process = ModelProcess::start(node, cx);
        for (name, content) in process.node.files_of_long_running_node() {
            cx.machine.disk.install(&name, content);
        }
        process.apply_effects(effects.drain(), cx);
        cx.io.effects = effects;
        cx.listen();
        // The timer of a long-running process is at a random point of its period.
        let period_us = 1_000_000 / u64::from(cx.machine.settings.hz.clamp(1, 500));
        let phase = Span::from_micros(cx.machine.timer_jitter.below_u64(period_us));
        cx.wake_after(phase, Wakeup::Cron);
        cx.machine.has_process().then_some(process)
    }

    /// Wraps a new node in a process, and marks the host as running.
    fn start(mut node: Node, cx: &mut HostContext<'_>) -> Box<ModelProcess> {
        node.started_from(match cx.io.scenario.cluster.config_file {
            ConfigFile::None => ConfigFileAccess::None,
            ConfigFile::Writable => ConfigFileAccess::Writable,
            ConfigFile::ReadOnly => ConfigFileAccess::ReadOnly,
        });
        cx.machine.state = ProcessState::Running;
        Self::await_bulk_writes(cx);
        Box::new(ModelProcess {
            inbox: VecDeque::new(),
            console_input: VecDeque::new(),
            sockets: Sockets::default(),
            event_loop: EventLoop::default(),
            hold: Hold::None,
            backlog: VecDeque::new(),
            node,
            bus_port: cx.machine.settings.bus_port(),
            sessions: Vec::new(),
            blocked_at: Nanos::ZERO,
            block_number: 0,
            is_cron_due: false,
            unblock_due_while_paused: false,
            disk_tasks: LiteMap::new(),
            last_disk_task: 0,
            unnoticed_work: Vec::new(),
            due_disk_tasks: Vec::new(),
            unsent_messages: BTreeMap::new(),
            link_queues: LinkQueues::default(),
        })
    }

    // ---- connections that already exist at time 0 -------------------------------------------------------------

    /// Adds an established cluster bus link to `peer`, and returns the purpose with which to label the connection.
    pub(crate) fn add_established_link(
        &mut self,
        conn: ConnId,
        end: End,
        peer: NodeIx,
        remote: IpAddr,
        local: IpAddr,
        now_ms: i64,
    ) -> SocketUse {
        let link = self.node.add_established_link_at_boot(peer, remote, local, end == End::Acceptor, now_ms);
        self.sockets.set_link(link, conn, end);
        SocketUse::Link(link)
    }

    /// Adds an established replication link to this replica's master.
    pub(crate) fn add_established_master(&mut self, conn: ConnId, master: SocketAddr) {
        self.sockets.master = Some(conn);
        self.node.boot_with_master_link_up(master);
    }

    /// Whether a replica with these settings can log in.
    pub(crate) fn admits_replica(&self, replica: &rcsim_protocol::Settings) -> bool {
        self.node.admits_replica(replica)
    }

    /// Adds an established replication link from a replica, and returns the purpose with which to label the connection.
    pub(crate) fn add_established_replica(
        &mut self,
        conn: ConnId,
        remote: SocketAddr,
        listening_port: u16,
        identity: Option<(NodeId, Version)>,
    ) -> SocketUse {
        let client = self.sockets.add_client(conn);
        self.node.boot_with_synced_replica(client, remote, listening_port);
        if let Some((id, version)) = identity {
            self.node.set_replica_identity_at_boot(client, id, version);
        }
        SocketUse::Client(client)
    }

    /// Tells the node the hostname that a member announces.
    pub(crate) fn add_known_hostname(&mut self, member: NodeIx, hostname: &Option<Arc<str>>) {
        self.node.set_hostname_at_boot(member, hostname);
    }

    /// Tells a replica that its replication link to `master` has been down for this many seconds.
    pub(crate) fn set_master_link_downtime(&mut self, master: SocketAddr, seconds: i64) {
        self.node.boot_with_master_link_down(master, seconds);
    }
}

/// How a server without cluster mode appears in the records; `None` for a node with it.
fn standalone_identity(place: Place, io: &Io) -> Option<Standalone> {
    let role = io.directory.standalone_role(place)?;
    let mut stream = io.streams.stream("standalone id", &[io.directory.name(host_of(place))]);
    let id = NodeId::from_random([stream.next_u64(), stream.next_u64(), stream.next_u64()]);
    Some(Standalone { id, has_all_slots: role == StandaloneRole::Alone })
}

#[cfg(test)]
impl ModelProcess {
    pub(crate) fn link_connections(&self) -> Vec<(ConnId, End)> {
        self.sockets.links().map(|(_, conn, end)| (conn, end)).collect()
    }

    pub(crate) fn render_nodes_conf(&self, registry: &rcsim_protocol::Registry) -> String {
        self.node.observed().nodes_conf(registry)
    }
}
