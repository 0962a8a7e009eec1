//! Prepares a cluster with binaries that is already running at time 0.
//!
//! The state of a binary cannot be built, so its cluster boots from nodes.conf files before time 0 and runs undisturbed
//! for a while. The files are those that a cluster of models would have. `world/start.rs` runs the warm-up, and then
//! moves the world back to time 0.

use rcsim_engine::{Nanos, Span};
use rcsim_observe::{NodeView, Place};
use rcsim_protocol::nodes_conf::{SavedConfig, parse};
use rcsim_protocol::{NodeFlags, NodeId, Registry, Settings};

use super::initial_replication_id;
use crate::host::{Hosts, INITIAL_OFFSET};
use crate::io::{Io, host_of};
use crate::timeline::ClusterContext;

/// A master reports `cluster_state:fail` for two seconds after its start; one more serverCron tick clears the state.
const WRITABLE_DELAY: Span = Span::from_millis(2_200);
/// Nodes boot at random times within this span, so that their timers of 100 ms and 1 s have random phases.
const MAX_BOOT_SPREAD: Span = Span::from_secs(1);
/// The longest random extension of the warm-up, which gives the heartbeats a random phase.
const MAX_EXTENSION: Span = Span::from_millis(7_500);
/// The warm-up waits at most this many seconds for a delayed synchronisation or a replication PING.
const MAX_REPLICATION_WAIT_S: u64 = 60;

/// The nodes that have a nodes.conf at time 0.
#[derive(Clone, Debug)]
pub(crate) struct WarmUp {
    members: Vec<Member>,
}

#[derive(Clone, Debug)]
struct Member {
    place: Place,
    nodes_conf: String,
    /// `None` if the file is corrupt.
    config: Option<SavedConfig>,
    is_down: bool,
}

/// The state of the cluster after a warm-up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Readiness {
    /// All links are up, all replicas are in sync, and each node has the cluster state that its table implies.
    Ready,
    /// All nodes have kept their tables, but something is missing; the text says what.
    Incomplete(String),
    /// A node has ended or has changed its table; the text says which. Time 0 must not come after such an event.
    Disturbed(String),
}

impl WarmUp {
    /// Takes the nodes.conf files from a copy of the cluster in which models have started. `None` if no node with such a
    /// file runs a binary.
    pub(crate) fn plan(models: &Hosts, io: &Io) -> Option<WarmUp> {
        let to_member = |place: Place| {
            let machine = models[place].machine();
            let file = machine.disk().read(&machine.settings().cluster_config_file)?;
            let spec = io.scenario.cluster.node(io.directory.name(host_of(place)));
            let text = String::from_utf8_lossy(file);
            Some(Member {
                place,
                nodes_conf: if io.scenario.cluster.formed {
                    remove_refused_fields(&text)
                } else {
                    text.into_owned()
                },
                config: parse(file).ok(),
                is_down: spec.is_some_and(|spec| spec.down_for.is_some()),
            })
        };
        let members: Vec<Member> = io.directory.places().filter_map(to_member).collect();
        let has_binary = members.iter().any(|member| io.binaries.binary_of(member.place).is_some());
        has_binary.then_some(WarmUp { members })
    }

    /// The durations to try, shortest first. Without an AOF, replicas continue from a snapshot and need no full
    /// synchronisation.
    pub(crate) fn durations(&self, hosts: &Hosts, io: &Io) -> Vec<Span> {
        let settings = || self.members.iter().map(|member| hosts[member.place].machine().settings());
        let longest = |span_of: fn(&Settings) -> Span| settings().map(span_of).max().unwrap_or(Span::ZERO);
        let ping_interval =
            longest(|it| Span::from_millis(it.ping_interval().max(1) as u64)).min(MAX_EXTENSION);
        let extension = Span(io.streams.stream("warm-up", &[]).below_u64(ping_interval.0));
        let short = longest(boot_spread) + WRITABLE_DELAY + extension;
        let long = short + longest(full_sync_duration);
        let has_replicas = self.members.iter().any(|member| member.master_id().is_some());
        if has_replicas && settings().any(|it| it.appendonly) {
            vec![long, long + long]
        } else {
            vec![short, long]
        }
    }

    /// Installs the files, sets the clocks back by `duration`, and schedules the boots.
    pub(crate) fn begin(&self, duration: Span, cx: &mut ClusterContext<'_>) {
        for place in cx.io.directory.places() {
            let machine = cx.hosts[place].machine_mut();
            let clock = machine.clock();
            machine
                .jump_clock(Nanos::ZERO, clock.wall_ns(Nanos::ZERO) - clock.wall_ns(Nanos::ZERO + duration));
        }
        for member in &self.members {
            let machine = cx.hosts[member.place].machine_mut();
            machine.install_nodes_conf(member.nodes_conf.clone());
            if let Some(id) = member.own_id() {
                cx.io.node_ids.assign_id_to_host(cx.io.registry.node(id), member.place);
                // A master that never had a replica has no backlog, and its offset stays 0.
                let master = member.master_id().unwrap_or(id);
                if self.members.iter().any(|other| other.master_id() == Some(master)) {
                    machine.install_snapshot(Some(empty_snapshot(master, cx.io)));
                }
            }
            if !member.is_down {
                let spread = boot_spread(machine.settings()).min(duration).0.max(1);
                let name = cx.io.directory.name(host_of(member.place));
                let delay = Span(cx.io.streams.stream("warm-up boot", &[name]).below_u64(spread));
                cx.host(member.place).start_process_after(delay);
            }
        }
    }

    /// Removes the snapshots that [`WarmUp::begin`] has installed; a model has none at time 0 either.
    pub(crate) fn remove_snapshots(&self, hosts: &mut Hosts) {
        for member in &self.members {
            hosts[member.place].machine_mut().install_snapshot(None);
        }
    }

    /// Makes each nodes.conf durable, as in a cluster that has run for long. The checkers see no save of the warm-up, so
    /// they could not explain what a power loss does to one without an fsync.
    pub(crate) fn write_back_nodes_confs(&self, hosts: &mut Hosts) {
        for member in &self.members {
            hosts[member.place].machine_mut().write_back_nodes_conf();
        }
    }

    pub(crate) fn check_readiness(&self, hosts: &Hosts, io: &Io) -> Readiness {
        let mut readiness = Readiness::Ready;
        for member in &self.members {
            let name = io.directory.name(host_of(member.place));
            let Some((node, config)) = hosts[member.place].node().zip(member.config.as_ref()) else {
                return Readiness::Disturbed(format!("{name} is not running"));
            };
            if !has_same_table(node, config, &io.registry) {
                return Readiness::Disturbed(format!(
                    "{name} does not keep the node table that it starts with"
                ));
            }
            if let Some(defect) = find_defect(node, member.master_id().is_some()) {
                readiness = Readiness::Incomplete(format!("{name} {defect}"));
            }
        }
        readiness
    }
}

impl Member {
    fn own_id(&self) -> Option<NodeId> {
        Some(self.config.as_ref()?.nodes.iter().find(|node| node.flags.any(NodeFlags::MYSELF))?.id)
    }

    fn master_id(&self) -> Option<NodeId> {
        self.config.as_ref()?.nodes.iter().find(|node| node.flags.any(NodeFlags::MYSELF))?.master
    }
}

/// Removes the fields of a nodes.conf with which some binary cannot start; nodes learn them again from heartbeats. For a
/// peer that runs Redis 8, Valkey writes a `client-ipv4` that it refuses. Builds between Redis 7.0 and 7.2 refuse
/// `tls-port`, and their version does not tell.
fn remove_refused_fields(nodes_conf: &str) -> String {
    let mut parts = nodes_conf.split(",client-ipv4=");
    let start = parts.next().unwrap_or_default();
    let rests = parts.map(|part| part.trim_start_matches(|letter| !matches!(letter, ',' | ' ')));
    std::iter::once(start).chain(rests).collect::<String>().replace(",tls-port=0", "")
}

/// A node that boots late must not be suspected by those that boot early.
fn boot_spread(settings: &Settings) -> Span {
    Span::from_millis(settings.cluster_node_timeout as u64 / 4).min(MAX_BOOT_SPREAD)
}

/// The time until a replica has finished a full synchronisation, and its first replication PING has given it an offset.
fn full_sync_duration(settings: &Settings) -> Span {
    let seconds =
        (settings.repl_diskless_sync_delay as u64 + 2).max(settings.repl_ping_replica_period as u64);
    Span::from_secs(seconds.min(MAX_REPLICATION_WAIT_S))
}

/// An RDB file without keys, at the replication ID and offset that a master and its replicas share.
fn empty_snapshot(master: NodeId, io: &Io) -> Vec<u8> {
    const AUX_FIELD: u8 = 0xfa;
    const END_OF_FILE: u8 = 0xff;
    // A checksum of 0 is not verified.
    const NO_CHECKSUM: [u8; 8] = [0; 8];
    let id = initial_replication_id(master, io).to_string();
    let offset = INITIAL_OFFSET.0.to_string();
    let mut file = b"REDIS0010".to_vec();
    for field in [["repl-stream-db", "0"], ["repl-id", &id], ["repl-offset", &offset]] {
        file.push(AUX_FIELD);
        for text in field {
            file.push(text.len() as u8);
            file.extend(text.as_bytes());
        }
    }
    file.push(END_OF_FILE);
    file.extend(NO_CHECKSUM);
    file
}

/// Whether a node still has the members, roles and slots of its nodes.conf, and suspects no member.
fn has_same_table(node: &dyn NodeView, config: &SavedConfig, registry: &Registry) -> bool {
    let table = node.table();
    table.len() == config.nodes.len()
        && table.into_iter().all(|entry| {
            let saved = config.nodes.iter().find(|saved| saved.id == registry.id(entry));
            node.peer(entry).zip(saved).is_some_and(|(peer, saved)| {
                let failure = NodeFlags::PFAIL | NodeFlags::FAIL;
                !peer.flags.any(failure)
                    && !saved.flags.any(failure)
                    && peer.master.map(|master| registry.id(master)) == saved.master
                    && peer.slots == saved.slots
            })
        })
}

/// The first difference between a node and a member of a stable cluster, as the predicate of a sentence.
fn find_defect(node: &dyn NodeView, is_replica: bool) -> Option<&'static str> {
    let is_unlinked = |entry| entry != node.me() && node.peer(entry).is_some_and(|peer| !peer.link);
    if node.table().into_iter().any(is_unlinked) {
        Some("has no cluster bus link to another node")
    } else if is_replica && !node.replication_up() {
        Some("is not in sync with its master")
    } else if !node.state_ok() && node.assigned_slots() == rcsim_protocol::SLOT_COUNT {
        Some("reports cluster_state:fail")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_formed_cluster_keeps_only_the_fields_that_every_build_reads() {
        let line = "a 10.0.0.1:6379@16379,host,client-ipv4=x,tls-port=0,shard-id=b master";
        assert_eq!(super::remove_refused_fields(line), "a 10.0.0.1:6379@16379,host,shard-id=b master");
    }
}
