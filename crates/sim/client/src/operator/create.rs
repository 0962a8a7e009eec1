//! The subcommand `create`, which forms a cluster from empty nodes.
//!
//! Rules: CL-9 … CL-18.

use super::allocation::{ReplicaAssignment, interleaved, replicas_for, shares, slots_between};
use super::anti_affinity::{Placement, Sharing};
use super::listing::Endpoint;
use super::manager::{Manager, Reported, RequestError, field, text_of};
use super::tool::Words;

/// The minimum number of masters (CL-10).
const MIN_MASTERS: usize = 3;

impl Manager {
    /// `--cluster create`.
    pub(crate) async fn create(&mut self, words: &[String]) -> Result<(), Reported> {
        for word in words {
            self.add_empty(word).await?;
        }
        let replicas = usize::try_from(self.options.replicas).unwrap_or(0);
        let masters = self.nodes.len() / (replicas + 1);
        self.require_enough_masters(masters, replicas).await?;
        self.allocate(masters, replicas);
        self.spread_shards_over_hosts();
        self.show_nodes();
        let question = "Can I set the above configuration? (type 'yes' to accept): ";
        if !self.options.yes && !self.terminal.confirms(question).await {
            return Ok(());
        }
        self.form().await?;
        let Some(first) = self.nodes.first() else { return Ok(()) };
        let first = Endpoint { host: first.host.clone(), port: first.port, bus_port: first.bus_port };
        self.load(first).await?;
        // redis-cli ignores the result here (CL-18).
        let _ = self.check_cluster(true).await;
        Ok(())
    }

    /// Adds a node to the list, if it is empty (CL-9).
    async fn add_empty(&mut self, word: &str) -> Result<(), Reported> {
        let Some(endpoint) = Endpoint::read(word) else {
            self.terminal.print_error(&format!("Invalid address format: {word}"));
            return Err(Reported);
        };
        let place = self.add(Endpoint { bus_port: 0, ..endpoint });
        self.connect(place).await?;
        self.require_empty(place).await
    }

    /// Reads the state of a node and refuses it unless it is empty (CL-9).
    pub(crate) async fn require_empty(&mut self, place: usize) -> Result<(), Reported> {
        self.require_cluster_mode(place).await?;
        self.learn(place).await.map_err(|refusal| self.tell(place, &refusal))?;
        let why = match self.is_empty(place).await {
            Ok(true) => return Ok(()),
            Ok(false) | Err(RequestError::NoConnection) => {
                "is not empty. Either the node already knows other nodes (check with CLUSTER NODES) or contains some \
                 key in database 0."
                    .to_owned()
            }
            Err(RequestError::Error(text)) => text,
        };
        self.terminal.line(&format!("[ERR] Node {} {why}", self.address(place)));
        Err(Reported)
    }

    async fn is_empty(&mut self, place: usize) -> Result<bool, RequestError> {
        if text_of(&self.ask(place, "INFO").await?).contains("db0:") {
            return Ok(false);
        }
        let info = self.ask(place, "CLUSTER INFO").await?;
        Ok(field(&info, "cluster_known_nodes") == 1)
    }

    async fn require_enough_masters(&mut self, masters: usize, replicas: usize) -> Result<(), Reported> {
        if masters >= MIN_MASTERS {
            return Ok(());
        }
        if self.tool.creates_small_clusters {
            return self.confirm_few_masters(masters, replicas).await;
        }
        self.terminal.print(&format!(
            "*** ERROR: Invalid configuration for cluster creation.\n*** Redis Cluster requires at least 3 master nodes.\n\
             *** This is not possible with {} nodes and {replicas} replicas per node.\n*** At least {} nodes are \
             required.\n",
            self.nodes.len(),
            MIN_MASTERS.saturating_mul(replicas.saturating_add(1))
        ));
        Err(Reported)
    }

    /// Asks whether a cluster is wanted that cannot replace a master by itself (DV-66).
    async fn confirm_few_masters(&mut self, masters: usize, replicas: usize) -> Result<(), Reported> {
        self.terminal.line(&format!(
            "Requested to create a cluster with {masters} primaries and {replicas} replicas per primary."
        ));
        let question = "Valkey cluster requires at least 3 primary nodes for automatic failover. Are you sure? (type \
                        'yes' to accept): ";
        if self.options.yes || self.terminal.confirms(question).await { Ok(()) } else { Err(Reported) }
    }

    /// Assigns slots to masters and masters to replicas (CL-11 … CL-13).
    fn allocate(&mut self, masters: usize, replicas: usize) {
        let Words { nodes, numbered_master, .. } = self.tool.words;
        let count = self.nodes.len();
        self.terminal.line(&format!(">>> Performing hash slots allocation on {count} {nodes}..."));
        let order = interleaved(&self.nodes);
        let (chosen, rest) = order.split_at(masters);
        for (index, (place, (first, last))) in chosen.iter().zip(shares(masters)).enumerate() {
            self.terminal.line(&format!("{numbered_master}[{index}] -> Slots {first} - {last}"));
            let node = &mut self.nodes[*place];
            node.holdings.slots = slots_between(first, last);
            node.is_dirty = true;
        }
        for step in replicas_for(&self.nodes, chosen, rest, replicas) {
            match step {
                ReplicaAssignment::Extra => self.terminal.line("Adding extra replicas..."),
                ReplicaAssignment::Replica { replica, master } => {
                    let [to, added] = [master, replica].map(|place| self.address(place));
                    self.nodes[replica].replicates = Some(self.nodes[master].id.clone());
                    self.nodes[replica].is_dirty = true;
                    self.terminal.line(&format!("Adding replica {added} to {to}"));
                }
            }
        }
    }

    /// Gives replicas other masters if nodes of one shard share a host, and prints the outcome (CL-14).
    fn spread_shards_over_hosts(&mut self) {
        let mut placement = Placement::of(&self.nodes);
        if placement.worst_sharing().is_none() {
            return;
        }
        placement.spread();
        for replica in placement.replicas() {
            self.nodes[replica].replicates = Some(self.nodes[placement.master_of(replica)].id.clone());
        }
        let Words { master, replicas, .. } = self.tool.words;
        self.terminal.line(&format!(">>> Trying to optimize {replicas} allocation for anti-affinity"));
        self.terminal.line(&match placement.worst_sharing() {
            None => "[OK] Perfect anti-affinity obtained!".to_owned(),
            Some(Sharing::WithMaster) => {
                format!("[WARNING] Some {replicas} are in the same host as their {master}")
            }
            Some(Sharing::WithAnyMember) => {
                format!("[WARNING] Some {replicas} of the same {master} are in the same host")
            }
        });
    }

    /// Configures all nodes and joins them with CLUSTER MEET (CL-16 … CL-18).
    async fn form(&mut self) -> Result<(), Reported> {
        self.configure().await?;
        self.terminal.line(">>> Nodes configuration updated");
        self.terminal.line(">>> Assign a different config epoch to each node");
        for place in self.places() {
            // A node that already has an epoch refuses, which does no harm.
            let _ = self.ask(place, &format!("cluster set-config-epoch {}", place + 1)).await;
        }
        self.terminal.line(">>> Sending CLUSTER MEET messages to join the cluster");
        for place in self.places().skip(1) {
            let command = self.meeting_with_first("cluster meet");
            if let Err(refusal) = self.ask(place, &command).await {
                if refusal == RequestError::NoConnection {
                    self.terminal.print_error("Failed to send CLUSTER MEET command.");
                }
                return Err(self.tell(place, &refusal));
            }
        }
        self.wait_for_join().await;
        self.configure().await
    }

    /// CLUSTER MEET with the first node. The bus port is only included if it is unusual.
    pub(crate) fn meeting_with_first(&self, command: &str) -> String {
        let first = &self.nodes[0];
        if !self.tool.completes_meet {
            return format!("{command} {} {}", first.host, first.port);
        }
        let host = self.resolved(0);
        let port = first.port;
        let bus_port = first.bus_port;
        if bus_port == 0 || u32::from(bus_port) == u32::from(port) + 10_000 {
            format!("{command} {host} {port}")
        } else {
            format!("{command} {host} {port} {bus_port}")
        }
    }

    /// Assigns slots and masters on the nodes. At first the replicas do not know their masters yet and refuse, so
    /// they are configured again later.
    async fn configure(&mut self) -> Result<(), Reported> {
        for place in self.places() {
            let node = &self.nodes[place];
            if !node.is_dirty {
                continue;
            }
            let (command, is_replica) = match &node.replicates {
                Some(master) => (format!("CLUSTER REPLICATE {master}"), true),
                None if node.slots().is_empty() => continue,
                None => {
                    let slots: Vec<String> = node.slots().iter().map(|slot| slot.to_string()).collect();
                    (format!("CLUSTER ADDSLOTS {}", slots.join(" ")), false)
                }
            };
            match self.ask(place, &command).await {
                Ok(_) => self.nodes[place].is_dirty = false,
                Err(_) if is_replica => {}
                Err(refusal) => return Err(self.tell(place, &refusal)),
            }
        }
        Ok(())
    }
}
