//! The means to write a situation: the nodes that play a part, and the orders that recur.

use rcsim_observe::WorldView;
use rcsim_observe::summary::NodeSummary;
use rcsim_protocol::{Settings, Slot, SlotSet, key_slot};
use rcsim_scenario::{SlotRef, Target};
use serde_json::json;

use super::{Service, Step, Symptom};
use crate::Gateway;
use crate::operations::EMPTY_WORD;

/// The slots that a new shard gets, so that it stays a master when the key's slot moves on.
const SLOTS_OF_NEW_SHARD: u16 = 5;
/// Waits for the cluster give up after this much virtual time, which is enough for node timeouts of minutes.
const PATIENCE: &str = "within 20min";

/// The steps so far, and the cluster as it was before the first.
pub(super) struct Script {
    /// The master of the key, and the key's slot.
    pub(super) master: String,
    pub(super) slot: Slot,
    /// The key itself.
    pub(super) key: String,
    /// The master's address, as clients are told it.
    pub(super) endpoint: String,
    /// The name that the next added node gets.
    pub(super) new_node: String,
    /// Those of the master.
    pub(super) settings: Settings,
    /// The nodes that run. A master that has been replaced has no slots here, even if it still claims them.
    nodes: Vec<NodeSummary>,
    steps: Vec<Step>,
}

impl Script {
    pub(super) fn new(gateway: &Gateway, key: &str) -> Result<Script, String> {
        let (simulation, slot) = (gateway.simulation(), key_slot(key.as_bytes()));
        let mut nodes = simulation.nodes();
        nodes.retain(|node| matches!(node.role, "master" | "replica"));
        let master_of = |it: Slot| simulation.nodes_of(&Target::MasterOf(SlotRef::Slot(it.number()))).pop();
        let master = master_of(slot).ok_or(format!("no running master has slot {slot}"))?;
        for node in nodes.iter_mut().filter(|node| node.name != master) {
            if !node.slots.runs().iter().any(|(first, _)| master_of(*first).as_ref() == Some(&node.name)) {
                node.slots = SlotSet::empty();
            }
        }
        let world = simulation.look();
        let place = simulation.place(&master).map_err(|error| error.to_string())?;
        let endpoint = gateway.ports.announcement().endpoint(simulation.address_of(place).port());
        let view = world.node(place);
        let settings = view.ok_or(format!("the settings of {master} are not known"))?.settings().clone();
        let new_node = gateway.next_node_names().next().expect("numbers do not run out");
        Ok(Script {
            master,
            slot,
            key: key.to_owned(),
            endpoint,
            new_node,
            settings,
            nodes,
            steps: Vec::new(),
        })
    }

    pub(super) fn into_steps(self) -> Vec<Step> {
        self.steps
    }

    /// Adds a step. `orders` has one order in each line.
    pub(super) fn step(&mut self, service: Service, says: String, orders: String) -> &mut Script {
        let orders = orders.lines().map(str::to_owned).collect();
        self.steps.push(Step { says, orders, service, symptom: Symptom::Usual });
        self
    }

    /// Sets the symptom of the last step.
    pub(super) fn with(&mut self, symptom: Symptom) {
        self.steps.last_mut().expect("a symptom follows its step").symptom = symptom;
    }

    // ---- nodes ----------------------------------------------------------------------------------------------------

    pub(super) fn replicas_of(&self, master: &str) -> Vec<String> {
        self.names(&|node| node.master.as_deref() == Some(master))
    }

    /// A replica of the key's master.
    pub(super) fn replica(&self) -> Result<String, String> {
        self.replicas_of(&self.master).into_iter().next().ok_or(format!("{} has no replica", self.master))
    }

    /// The key's master with its replicas, separated by blanks.
    pub(super) fn shard(&self) -> String {
        [vec![self.master.clone()], self.replicas_of(&self.master)].concat().join(" ")
    }

    /// The masters that have slots.
    pub(super) fn masters(&self) -> Vec<String> {
        self.names(&|node| node.role == "master" && !node.slots.is_empty())
    }

    /// All nodes, the replicas first.
    pub(super) fn all(&self) -> Vec<String> {
        [self.names(&|node| node.role == "replica"), self.names(&|node| node.role == "master")].concat()
    }

    /// The largest master of another shard.
    pub(super) fn other_master(&self) -> Result<String, String> {
        let others = self.nodes.iter().filter(|node| node.role == "master" && node.name != self.master);
        let largest =
            others.filter(|node| node.slots.len() > 2 * SLOTS_OF_NEW_SHARD).max_by_key(|it| it.slots.len());
        Ok(largest.ok_or("there is no second shard")?.name.clone())
    }

    /// A master to which the key's slot can move. A master that gives up its last slot would become a replica.
    pub(super) fn move_target(&self) -> Result<String, String> {
        match self.nodes.iter().any(|node| node.name == self.master && node.slots.len() > 1) {
            true => self.other_master(),
            false => Err(format!("slot {} is the only one of {}", self.slot, self.master)),
        }
    }

    fn names(&self, is_chosen: &dyn Fn(&NodeSummary) -> bool) -> Vec<String> {
        self.nodes.iter().filter(|node| is_chosen(node)).map(|node| node.name.clone()).collect()
    }

    // ---- orders, one in each line ---------------------------------------------------------------------------------

    /// Waits until a replica has replaced the key's master.
    pub(super) fn until_replaced(&self) -> Result<String, String> {
        self.replica()?;
        match self.masters().len() {
            3.. => Ok(format!("until promoted {PATIENCE}\nadvance 2s")),
            _ => Err("an election needs a majority of at least three masters".to_owned()),
        }
    }

    /// Waits until all nodes have marked a dead one as failed.
    pub(super) fn until_failed(&self) -> String {
        self.node_timeouts(2)
    }

    /// Waits until the cluster is whole, and recent writes are on the disks.
    pub(super) fn until_whole(&self) -> String {
        let states =
            ["converged", "replicas-attached", "cluster-ok"].map(|it| format!("until {it} {PATIENCE}"));
        format!("advance 3s\n{}\nadvance 2s", states.join("\n"))
    }

    /// A manual failover. A replica starts no election within four node timeouts of its last.
    pub(super) fn fail_over(&self, node_and_mode: &str) -> String {
        format!("{}\nfailover {node_and_mode}\n{}", self.node_timeouts(4), self.until_whole())
    }

    /// Kills a node, and starts it at a new address.
    pub(super) fn move_node(&self, node: &str) -> String {
        format!("crash {node}\n{}", self.start_elsewhere(node))
    }

    pub(super) fn start_elsewhere(&self, node: &str) -> String {
        format!("{}\n{}", json!({ "restart": node, "address": "new" }), self.until_whole())
    }

    /// Gives the added shard a few slots of another.
    pub(super) fn fill_new_shard(&self) -> Result<String, String> {
        Ok(format!("reshard {} {} {SLOTS_OF_NEW_SHARD}\nadvance 2s", self.other_master()?, self.new_node))
    }

    /// Moves the key's slot, or the rest of it.
    pub(super) fn move_slot(&self, to: &str) -> String {
        format!("move-slot {} {to}\nadvance 1s", self.slot)
    }

    /// Sends a command to these nodes, which are separated by blanks.
    pub(super) fn command(&self, nodes: &str, argv: &[&str]) -> String {
        let nodes: Vec<&str> = nodes.split(' ').collect();
        // A `command` entry would get NOAUTH, and the step would do nothing.
        if !self.settings.requirepass.is_empty() {
            let words: Vec<&str> =
                argv.iter().map(|it| if it.is_empty() { EMPTY_WORD } else { it }).collect();
            return format!("send {} {}", nodes.join(","), words.join(" "));
        }
        json!({ "command": { "node": nodes, "argv": argv } }).to_string()
    }

    pub(super) fn configure(&self, nodes: &str, name: &str, value: &str) -> String {
        self.command(nodes, &["CONFIG", "SET", name, value])
    }

    pub(super) fn require_coverage(&self, is_required: bool) -> String {
        self.configure("all", "cluster-require-full-coverage", if is_required { "yes" } else { "no" })
    }

    fn node_timeouts(&self, count: i64) -> String {
        format!("advance {}ms", self.settings.cluster_node_timeout.saturating_mul(count).saturating_add(1000))
    }
}
