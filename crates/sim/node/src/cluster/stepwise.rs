//! The cluster protocol of one node with a stopped clock, for a search through all states of an election.
//!
//! The clock always shows the same time. A timer runs out only when the caller says so: [`Stepwise::expire`] then moves
//! the stored time into the past. So a node has finitely many states, and [`Stepwise::key`] tells equal ones apart from
//! different ones. All links are established, and the cron sends no PINGs, because no PONG ever gets old.

mod key;

use std::net::IpAddr;
use std::sync::Arc;

use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, PeerView};
use rcsim_protocol::bus::Message;
use rcsim_protocol::nodes_conf::CorruptConfig;
use rcsim_protocol::{Behaviour, Change, Epoch, NodeFlags, NodeIx, Offset, Registry, Settings};

use super::Cluster;
use super::bare_host::{Action, BareHost};
use super::formed::{FORMED_FOR_MS, FormedTable};
use super::link::LinkId;
use super::nodes_conf;
use super::view::View;
use crate::context::{Chance, Context};
use crate::data::disk::DiskStep;
use crate::effect::{Effect, Effects};
pub use key::{KeyPart, StateKey};

/// The time on the stopped clock, in Unix ms.
const NOW_MS: i64 = 1_795_000_000_000;
/// The stored time of a timer that has run out, in Unix ms.
const LONG_AGO_MS: i64 = NOW_MS - FORMED_FOR_MS;
/// The start time of an election whose delay is still running, in Unix ms. No change of rank makes it due.
const LATER_MS: i64 = NOW_MS + FORMED_FOR_MS;
/// The replication offset of every replica and of every master with replicas.
const OFFSET: Offset = Offset(100);

/// The cluster protocol of one process, with a stopped clock.
#[derive(Clone, Debug)]
pub struct Stepwise {
    cluster: Cluster,
    host: BareHost,
}

/// The single input of one turn of the event loop.
#[derive(Clone, Copy, Debug)]
pub enum TurnInput<'a> {
    /// The cluster cron runs.
    Cron,
    /// The node flags this node as FAIL, as after a FAIL message.
    Fail(NodeIx),
    /// A message arrives on the link that its sender has opened.
    Message {
        /// The message.
        message: &'a Message,
        /// Whether output already waits on the node's links, so that its answers leave before nodes.conf is saved (LP-10).
        has_queued_output: bool,
    },
    /// The node sends a PONG to this node.
    Heartbeat(NodeIx),
}

/// An effect of a turn.
#[derive(Clone, Debug)]
pub enum TurnOutput {
    /// A message leaves for this node.
    Send(NodeIx, Arc<Message>),
    /// nodes.conf is written.
    Save {
        /// The content of the file.
        text: Vec<u8>,
        /// Whether the process waits for an fsync.
        is_synced: bool,
    },
    /// The node reports a decision.
    Event(Event),
    /// The process ends, where a real server would crash.
    Exit(ExitCause),
}

/// A period that the protocol measures with its clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// A candidate's delay before it asks for votes (EL-6).
    ElectionDelay,
    /// The time in which a candidate can win (EL-8).
    ElectionTimeout,
    /// The time until a candidate may schedule another election (EL-1).
    ElectionRetry,
    /// A voter's pause after a vote for a replica of this master (EL-14).
    VotePause(NodeIx),
    /// The delay after the start of a master (ST-2).
    BootDelay,
    /// The delay after a master was in a minority (ST-7).
    RejoinDelay,
}

impl Stepwise {
    /// A member of a cluster that has been running for a long time.
    pub fn formed(
        table: &FormedTable,
        me: NodeIx,
        current_epoch: Epoch,
        settings: Arc<Settings>,
        behaviour: Behaviour,
        registry: &mut Registry,
    ) -> Stepwise {
        let chance = &mut Fixed;
        let effects = &mut Effects::new();
        let cx = &mut Context::new(NOW_MS, registry, chance, effects);
        let mut cluster = Cluster::new(settings, behaviour, NOW_MS, me, NodeFlags::MYSELF);
        cluster.add_members_of_running_cluster(table, current_epoch, OFFSET, cx);
        cluster.mark_long_running(LONG_AGO_MS, 0, cx);
        let offset = if cluster.view.takes_part_in_replication(me) { OFFSET } else { Offset::ZERO };
        Stepwise::connected(cluster, offset, cx.registry)
    }

    /// The next process of this node, which starts from `nodes_conf`. It has its data, and its links are established.
    ///
    /// # Errors
    /// nodes.conf is corrupt.
    pub fn restarted(&self, nodes_conf: &[u8], registry: &mut Registry) -> Result<Stepwise, CorruptConfig> {
        let chance = &mut Fixed;
        let effects = &mut Effects::new();
        let cx = &mut Context::new(NOW_MS, registry, chance, effects);
        let settings = Arc::clone(&self.cluster.settings);
        let behaviour = self.cluster.behaviour;
        let saved = nodes_conf::load(Some(nodes_conf), behaviour)?;
        let (me, flags) = Cluster::find_or_pick_identity(saved.as_ref(), cx);
        let mut cluster = Cluster::new(settings, behaviour, NOW_MS, me, flags);
        cluster.fill_table(saved.as_ref(), cx);
        cluster.start(saved.is_none(), cx);
        cluster.secret = self.cluster.secret;
        for peer in cluster.view.others() {
            cluster.view.set_flags(peer, cluster.capability_flags_of(behaviour.version), true);
            cluster.view.peer_mut(peer).repl_offset = self.cluster.view.peer(peer).repl_offset;
        }
        Ok(Stepwise::connected(cluster, self.host.offset, cx.registry))
    }

    /// Runs one turn of the event loop, and the turns that its output causes at once (LP-3). Returns the effects in order.
    ///
    /// Panics if the node opens or closes a link, which it has no reason for while its clock stands still.
    pub fn run_turn(&mut self, input: TurnInput<'_>, registry: &mut Registry) -> Vec<TurnOutput> {
        let chance = &mut Fixed;
        let effects = &mut Effects::new();
        let cx = &mut Context::new(NOW_MS, registry, chance, effects);
        self.handle(input, cx);
        loop {
            self.cluster.run_deferred_before_sleep_work(&mut self.host, cx);
            if !(cx.effects.flush() && self.cluster.has_deferred()) {
                break;
            }
        }
        self.cluster.take_lost_slots();
        self.round_election_time();
        let mut outputs: Vec<TurnOutput> = cx.effects.drain().map(|effect| self.output_of(effect)).collect();
        outputs.extend(self.host.actions.drain(..).filter_map(|action| match action {
            Action::Exit(why) => Some(TurnOutput::Exit(why)),
            _ => None,
        }));
        outputs
    }

    /// The timers that can run out next.
    pub fn running_timers(&self) -> Vec<Timer> {
        let cluster = &self.cluster;
        let has_vote = |node: &&NodeIx| cluster.view.peer(**node).details().voted_time == NOW_MS;
        let pauses = cluster.nodes().iter().filter(has_vote).map(|master| Timer::VotePause(*master));
        let boot = (cluster.first_state_update == Some(NOW_MS)).then_some(Timer::BootDelay);
        let rejoin = (cluster.last_minority == NOW_MS).then_some(Timer::RejoinDelay);
        self.election_timer().into_iter().chain(pauses).chain(boot).chain(rejoin).collect()
    }

    /// Lets one of the [running timers](Stepwise::running_timers) run out. The node notices that in a later turn.
    pub fn expire(&mut self, timer: Timer) {
        let cluster = &mut self.cluster;
        match timer {
            Timer::ElectionDelay => cluster.candidacy.time = NOW_MS,
            Timer::ElectionTimeout => cluster.candidacy.time = NOW_MS - cluster.auth_timeout() - 1,
            Timer::ElectionRetry => cluster.candidacy.time = LONG_AGO_MS,
            Timer::VotePause(master) => cluster.view.peer_mut(master).details_mut().voted_time = LONG_AGO_MS,
            Timer::BootDelay => cluster.first_state_update = Some(LONG_AGO_MS),
            Timer::RejoinDelay => cluster.last_minority = 0,
        }
        self.round_election_time();
    }

    /// The content that nodes.conf would get now.
    pub fn nodes_conf(&self, registry: &Registry) -> Vec<u8> {
        self.cluster.nodes_conf(registry).into_bytes()
    }

    /// This node.
    pub fn me(&self) -> NodeIx {
        self.cluster.me()
    }

    /// `currentEpoch` (CS-1).
    pub fn current_epoch(&self) -> Epoch {
        self.cluster.current_epoch
    }

    /// `lastVoteEpoch` (CS-2).
    pub fn last_vote_epoch(&self) -> Epoch {
        self.cluster.last_vote_epoch
    }

    /// This node's record of every node, in the order of their indices.
    pub fn table(&self) -> Vec<PeerView> {
        self.cluster.nodes().iter().filter_map(|node| self.cluster.peer_view(*node)).collect()
    }

    /// Establishes both links with every node, as if they had just carried heartbeats.
    fn connected(mut cluster: Cluster, offset: Offset, registry: &Registry) -> Stepwise {
        let ip = |cluster: &Cluster, node| -> IpAddr {
            let host = registry.address_of(cluster.view.address(node)).ip;
            host.and_then(|host| registry.resolve(host)).expect("every member has an IP")
        };
        cluster.view.reorder(<[NodeIx]>::sort);
        for peer in cluster.view.others() {
            let remote = ip(&cluster, peer);
            let local = ip(&cluster, cluster.me());
            for inbound in [false, true] {
                let link = cluster.add_established_link(peer, remote, local, inbound, NOW_MS);
                let knows_extensions = cluster.has(Change::ShardIds);
                cluster.links.get_mut(link).expect("it was just added").knows_extensions = knows_extensions;
            }
            cluster.view.record_pong(peer, NOW_MS);
            cluster.view.peer_mut(peer).data_received = NOW_MS;
        }
        let host = BareHost { offset, is_replicating: !cluster.am_master(), ..BareHost::default() };
        Stepwise { cluster, host }
    }

    fn handle(&mut self, input: TurnInput<'_>, cx: &mut Context<'_>) {
        let Stepwise { cluster, host } = self;
        match input {
            TurnInput::Cron => {
                cluster.cron(host, cx);
                // The count never reaches the run with the random PING (CR-5).
                cluster.cron_iteration = 0;
            }
            TurnInput::Fail(subject) => {
                cluster.process_fail_message(subject, cluster.me(), cx).expect("the subject is a member");
            }
            TurnInput::Message { message, has_queued_output } => {
                let link =
                    cluster.view.inbound_link(message.header.sender).expect("all links are established");
                cluster.process_packet(link, message, host, cx);
                if has_queued_output {
                    cx.effects.flush();
                }
            }
            TurnInput::Heartbeat(to) => {
                cluster.send_pong(
                    cluster.view.outbound_link(to).expect("all links are established"),
                    host,
                    cx,
                );
            }
        }
    }

    fn output_of(&self, effect: Effect) -> TurnOutput {
        match effect {
            Effect::Send(link, message) => {
                let to = self.cluster.links.get(link).and_then(|link| link.node);
                TurnOutput::Send(to.expect("all links are established"), message)
            }
            Effect::Disk(request) => {
                let text = request.steps.iter().find_map(|step| match step {
                    DiskStep::WriteOver { content: text, .. } => Some(text),
                    _ => None,
                });
                let is_synced = request.steps.iter().any(|step| matches!(step, DiskStep::Fsync { .. }));
                TurnOutput::Save { text: text.expect("a save writes the file").to_vec(), is_synced }
            }
            Effect::Event(event) => TurnOutput::Event(event),
            other => panic!("a node with a stopped clock has no reason for {other:?}"),
        }
    }

    /// The timer of the election that runs out next; `None` if a new election may be scheduled.
    fn election_timer(&self) -> Option<Timer> {
        match NOW_MS - self.cluster.candidacy.time {
            age if age < 0 => Some(Timer::ElectionDelay),
            age if age <= self.cluster.auth_timeout() => Some(Timer::ElectionTimeout),
            age if age <= self.cluster.retry_time() => Some(Timer::ElectionRetry),
            _ => None,
        }
    }

    /// Replaces the start time of the election by one fixed time for each phase. 0 means "no election" and stays.
    fn round_election_time(&mut self) {
        self.cluster.candidacy.time = match self.election_timer() {
            Some(Timer::ElectionDelay) => LATER_MS,
            Some(Timer::ElectionTimeout) => NOW_MS,
            Some(_) => NOW_MS - self.cluster.auth_timeout() - 1,
            None => self.cluster.candidacy.time.min(LONG_AGO_MS),
        };
    }
}

/// Random choices that are always the same: the longest election delay, and heartbeats without gossip.
struct Fixed;

impl Chance for Fixed {
    fn below(&mut self, bound: u32) -> u32 {
        bound - 1
    }

    fn bits(&mut self) -> u64 {
        0
    }

    fn pick_gossip_candidates(&mut self, table: &View, _: LinkId, _: bool, nodes: &mut [u32]) {
        nodes.fill(table.me().0);
    }
}
