//! The cluster of a trial, and what the suite itself writes to it.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use rcsim::internal::Internals;
use rcsim::types::NodeStatus;
use rcsim::{ExternalClient, Received};
use rcsim_gateway::{Gateway, NodeActivity, Pace, Seeds, Situation, Step};
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{Scenario, SlotRef, State, Target};
use serde_json::{Value, json};

use super::data::{PASSWORD, TAGS, UNUSUAL_ENTRIES, stored_keys, unusual_entry, value_of};
use crate::Workload;

/// The virtual time for a reply to the suite itself.
const REPLY_LIMIT_MS: u64 = 5_000;

/// Opens a cluster at free ports of this address, with the model or with server binaries.
pub type OpenCluster<'a> = &'a (dyn Fn(&Scenario, SocketAddr, Pace) -> Result<Gateway, String> + Sync);

/// Three shards that keep their data through a restart. The node timeout is longer than a trial keeps any fault, so a
/// failover happens only when a step waits for it.
pub fn default_cluster() -> Scenario {
    let mut scenario = rcsim_gateway::default_cluster();
    let settings =
        [("cluster-node-timeout", "10000"), ("appendonly", "yes"), ("repl-diskless-sync-delay", "0")];
    scenario.cluster.settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    scenario
}

/// The orders that let a replica swap roles with its master.
pub(super) fn promotion(replica: &str) -> [String; 3] {
    // Until the old master hears of the failover it is no replica, so all replicas count as attached.
    [format!("failover {replica}"), "until converged".to_owned(), "until replicas-attached".to_owned()]
}

/// A cluster with the stored keys. Errors are lines that say why the trial cannot go on.
pub(super) struct Cluster {
    gateway: Gateway,
    /// The suite's own host, from which it publishes and pushes. It is not counted as the client.
    host: ExternalClient,
    /// The host's connections to nodes, with the commands that wait until they are established.
    connections: BTreeMap<u32, (String, Option<Vec<Command>>)>,
    /// What each of them sends first.
    handshake: Vec<Command>,
}

impl Cluster {
    pub(super) fn open(
        scenario: &Scenario,
        open: OpenCluster<'_>,
        workload: Workload,
    ) -> Result<Cluster, String> {
        let mut scenario = scenario.clone();
        let mut handshake = Vec::new();
        if workload == Workload::Password {
            handshake.push(Command::new(["AUTH", PASSWORD]));
            let settings = ["requirepass", "masterauth"].map(|name| (name.to_owned(), PASSWORD.to_owned()));
            scenario.cluster.settings.retain(|(name, _)| settings.iter().all(|(it, _)| it != name));
            scenario.cluster.settings.extend(settings);
        }
        // By the machine's date, BLPOP does not time out when a step lets virtual time pass.
        let mut gateway =
            open(&scenario, (Ipv4Addr::LOCALHOST, 0).into(), Pace::times(1).with_machine_date())?;
        let host = gateway.simulation_mut().world_mut().add_external_client("suite", None);
        let mut cluster = Cluster { gateway, host, connections: BTreeMap::new(), handshake };
        cluster.order("until cluster-ok")?;
        cluster.order("until replicas-attached")?;
        for tag in TAGS {
            let pairs = stored_keys(tag).flat_map(|key| [key.clone(), value_of(&key)]);
            let unusual_count = if workload == Workload::Varied { UNUSUAL_ENTRIES } else { 0 };
            let unusual = (0..unusual_count).map(|it| unusual_entry(tag, it));
            let unusual = unusual.filter_map(|(key, value)| Some([key, value?])).flatten();
            let argv: Vec<String> = ["MSET".to_owned()].into_iter().chain(pairs).chain(unusual).collect();
            let node = cluster.master_of(tag).ok_or(format!("no master serves {tag}"))?;
            match cluster.ask(&node, Command::new(argv)) {
                Some(reply) if !reply.is_error() => {}
                Some(error) => return Err(format!("{node} does not store the suite's keys: {error}")),
                None => return Err(format!("{node} does not answer the suite")),
            }
        }
        cluster.order("advance 2s")?;
        Ok(cluster)
    }

    pub(super) fn order(&mut self, order: &str) -> Result<String, String> {
        self.gateway.order(order).map_err(|error| error.to_string())
    }

    pub(super) fn order_for_remark(&mut self, order: &str) -> Result<Option<String>, String> {
        self.gateway.order_for_remark(order).map_err(|error| error.to_string())
    }

    pub(super) fn steps(&self, situation: &Situation, tag: &str) -> Result<Vec<Step>, String> {
        self.gateway.steps(situation, tag)
    }

    /// The values of keys with one tag; empty where there is no such string.
    pub(super) fn values(&mut self, tag: &str, keys: Vec<String>) -> Vec<String> {
        let Some(master) = self.master_of(tag) else { return Vec::new() };
        let text = |value: &Reply| if let Reply::Bulk(_) = value { value.to_string() } else { String::new() };
        match self.ask(&master, Command::new(["MGET".to_owned()].into_iter().chain(keys))) {
            Some(Reply::Array(values)) => values.iter().map(text).collect(),
            _ => Vec::new(),
        }
    }

    /// Checks that each slot has a running master that serves it.
    pub(super) fn check_slots(&self) -> Result<(), String> {
        let served = self.gateway.simulation().holds(State::SlotsCovered);
        served.map_err(|why| format!("the cluster itself has not recovered: {why}"))
    }

    pub(super) fn activity(&self) -> Vec<NodeActivity> {
        self.gateway.activity()
    }

    /// The startup nodes, as the request `connect` has them. The first leads to the shard of `tag`.
    pub(super) fn seeds(&mut self, seeds: Seeds, tag: &str) -> Result<Value, String> {
        let mut masters = self.masters();
        let first = self.master_of(tag).ok_or(format!("no master serves {tag}"))?;
        masters.sort_by_key(|master| *master != first);
        let addresses = self.gateway.node_addresses();
        let address_of = |name: &String| addresses.iter().find(|(node, _)| node == name).map(|(_, it)| *it);
        let addresses: Vec<SocketAddr> = match seeds {
            Seeds::SeedPort => self.order(&format!("seed {first}"))?.parse().into_iter().collect(),
            Seeds::OneMaster => address_of(&first).into_iter().collect(),
            Seeds::OneReplica => {
                let is_replica = |node: &String| *node != first && self.shard_of(node) == first;
                let replica = addresses.iter().find(|(node, _)| is_replica(node));
                vec![replica.ok_or(format!("{first} has no replica"))?.1]
            }
            _ => masters.iter().filter_map(address_of).collect(),
        };
        Ok(addresses.iter().map(|it| json!({ "host": it.ip().to_string(), "port": it.port() })).collect())
    }

    /// The running master that has the slot of a tag: the one that `master-of:` selects in an order.
    pub(super) fn master_of(&self, tag: &str) -> Option<String> {
        self.gateway.simulation().nodes_of(&Target::MasterOf(SlotRef::Key(tag.to_owned()))).pop()
    }

    /// The master of a running node's shard.
    pub(super) fn shard_of(&self, name: &str) -> String {
        let node = self.gateway.simulation().nodes().into_iter().find(|node| node.name == name);
        node.and_then(|node| node.master).unwrap_or(name.to_owned())
    }

    /// The masters that run.
    pub(super) fn masters(&self) -> Vec<String> {
        let nodes = self.gateway.simulation().nodes().into_iter();
        nodes.filter(|node| node.role == NodeStatus::Master).map(|node| node.name).collect()
    }

    /// Sends commands on a key to all masters. Only the one that serves the key executes them, so no redirect needs following.
    pub(super) fn send_to_masters(&mut self, commands: &[Command]) {
        self.masters().iter().for_each(|master| self.send(master, commands));
    }

    /// Sends commands from the suite's own host, and ignores their replies.
    pub(super) fn send(&mut self, node: &str, commands: &[Command]) {
        let simulation = self.gateway.simulation_mut();
        match self.connections.iter_mut().find(|(_, (to, _))| to == node) {
            Some((_, (_, Some(waiting)))) => *waiting = commands.to_vec(),
            Some((connection, _)) => simulation.send_pipeline(self.host, *connection, commands.to_vec()),
            None => {
                let opened = simulation.open(self.host, node).into_iter();
                self.connections.extend(opened.map(|it| (it, (node.to_owned(), Some(commands.to_vec())))));
            }
        }
    }

    /// Sends a command from the suite's own host, and lets virtual time pass until its reply.
    fn ask(&mut self, node: &str, command: Command) -> Option<Reply> {
        // The events of other connections would get lost here.
        self.reconnect();
        let commands = [self.handshake.clone(), vec![command]].concat();
        let mut replies = Vec::new();
        let simulation = self.gateway.simulation_mut();
        let connection = simulation.open(self.host, node).ok()?;
        let end = simulation.now().as_millis() + REPLY_LIMIT_MS;
        while replies.len() < commands.len() && simulation.now().as_millis() < end && simulation.step() {
            for received in
                simulation.received(self.host).into_iter().filter(|it| it.connection() == connection)
            {
                match received {
                    Received::Opened(_) => simulation.send_pipeline(self.host, connection, commands.clone()),
                    Received::Reply(_, reply) => replies.push(reply),
                    Received::Refused(_) | Received::Closed(_) => return None,
                }
            }
        }
        simulation.close_connection(self.host, connection);
        replies.into_iter().nth(self.handshake.len())
    }

    /// Closes the host's connections, which a fault may have silenced.
    pub(super) fn reconnect(&mut self) {
        for connection in std::mem::take(&mut self.connections).into_keys() {
            self.gateway.simulation_mut().close_connection(self.host, connection);
        }
    }

    /// Serves the client for at most this long.
    pub(super) fn turn(&mut self, longest: Duration) -> Result<(), String> {
        self.gateway.turn_within(longest).map_err(|error| error.to_string())?;
        let simulation = self.gateway.simulation_mut();
        for received in simulation.received(self.host) {
            match received {
                Received::Opened(connection) => {
                    let waiting =
                        self.connections.get_mut(&connection).and_then(|(_, waiting)| waiting.take());
                    if let Some(commands) = waiting {
                        simulation.send_pipeline(
                            self.host,
                            connection,
                            [self.handshake.clone(), commands].concat(),
                        );
                    }
                }
                Received::Refused(connection) | Received::Closed(connection) => {
                    self.connections.remove(&connection);
                }
                Received::Reply(..) => {}
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_promoted_replica_has_a_replica_without_any_time_in_between() {
        // Whether the old master has heard of it at the moment of the promotion depends on the latencies.
        for seed in 1..=30 {
            let open: OpenCluster<'_> = &|scenario, address, pace| {
                Gateway::open_with(scenario, seed, rcsim_gateway::OpenOptions::at(address, pace))
                    .map_err(|it| it.to_string())
            };
            let mut cluster = Cluster::open(&default_cluster(), open, Workload::PubSub).expect("a cluster");
            for order in promotion("n4") {
                cluster.order(&order).expect("it is carried out");
            }
            assert_eq!(cluster.shard_of("n1"), "n4", "seed {seed}");
        }
    }
}
