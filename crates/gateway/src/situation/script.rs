//! The means to write a situation: the nodes that play a part, and the orders that depend on them.

use rcsim::internal::Internals;
use rcsim_observe::summary::NodeSummary;
use rcsim_observe::{EventKind, NodeStatus, WorldView};
use rcsim_protocol::{Settings, Slot, SlotSet, key_slot};
use rcsim_scenario::{SlotRef, Target};
use serde_json::json;

use super::orders::{ALL_NODES, Orders, advance_ms, advance_s, change, entry, until, until_whole};
use super::{Service, Step, Symptom};
use crate::Gateway;
use crate::injected_replies::InjectedReply;
use crate::order::{Change, FailoverMode, Goal, Order};

/// The slots that a new shard gets, so that it stays a master when the key's slot moves on.
const SLOTS_OF_NEW_SHARD: u16 = 5;

/// The steps so far, and the cluster as it was before the first.
pub(super) struct Script {
    /// The master of the key, and the key's slot.
    pub(super) master: String,
    pub(super) slot: Slot,
    /// The key itself.
    pub(super) key: String,
    /// The master's address, as clients are told it.
    endpoint: String,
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
        let simulation = gateway.simulation();
        let slot = key_slot(key.as_bytes());
        let mut nodes = simulation.nodes();
        nodes.retain(|node| node.role.is_active());
        let master_of = |it: Slot| simulation.nodes_of(&Target::MasterOf(SlotRef::Slot(it.number()))).pop();
        let master = master_of(slot).ok_or(format!("no running master has slot {slot}"))?;
        for node in nodes.iter_mut().filter(|node| node.name != master) {
            if !node.slots.runs().iter().any(|(first, _)| master_of(*first).as_ref() == Some(&node.name)) {
                node.slots = SlotSet::empty();
            }
        }
        let world = simulation.look();
        let place = simulation.place(&master).map_err(|error| error.to_string())?;
        let endpoint = gateway.ports.announcement().endpoint(simulation.world().address_of(place).port());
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

    /// Adds a step. Its orders are printed, because users give them in any language.
    pub(super) fn step(&mut self, service: Service, says: String, orders: &[Orders]) -> &mut Script {
        let orders = orders.iter().flatten().map(Order::to_string).collect();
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

    /// The key's master with its replicas.
    pub(super) fn shard(&self) -> Vec<String> {
        [vec![self.master.clone()], self.replicas_of(&self.master)].concat()
    }

    /// The masters that have slots.
    pub(super) fn masters(&self) -> Vec<String> {
        self.names(&|node| node.role == NodeStatus::Master && !node.slots.is_empty())
    }

    /// All nodes, the replicas first.
    pub(super) fn all(&self) -> Vec<String> {
        [
            self.names(&|node| node.role == NodeStatus::Replica),
            self.names(&|node| node.role == NodeStatus::Master),
        ]
        .concat()
    }

    /// The largest master of another shard.
    pub(super) fn other_master(&self) -> Result<String, String> {
        let others =
            self.nodes.iter().filter(|node| node.role == NodeStatus::Master && node.name != self.master);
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

    // ---- orders ---------------------------------------------------------------------------------------------------

    /// Waits until a replica has replaced the key's master.
    pub(super) fn until_replaced(&self) -> Result<Orders, String> {
        self.replica()?;
        match self.masters().len() {
            3.. => Ok([until(Goal::Event(EventKind::Promoted.name())), advance_s(2)].concat()),
            _ => Err("an election needs a majority of at least three masters".to_owned()),
        }
    }

    /// Waits until all nodes have marked a dead one as failed.
    pub(super) fn until_failed(&self) -> Orders {
        self.node_timeouts(2)
    }

    /// A manual failover. A replica starts no election within four node timeouts of its last.
    pub(super) fn fail_over(&self, node: &str, mode: Option<FailoverMode>) -> Orders {
        let failover = change(Change::Failover { node: node.to_owned(), mode });
        [self.node_timeouts(4), failover, until_whole()].concat()
    }

    /// Gives the added shard a few slots of another.
    pub(super) fn fill_new_shard(&self) -> Result<Orders, String> {
        let from = self.other_master()?;
        let to = self.new_node.clone();
        Ok([change(Change::Reshard { from, to, slots: SLOTS_OF_NEW_SHARD }), advance_s(2)].concat())
    }

    /// Moves the key's slot, or the rest of it.
    pub(super) fn move_slot(&self, to: &str) -> Orders {
        self.move_slot_and(to, Vec::new())
    }

    /// The same, with a fault before gossip has spread the move.
    pub(super) fn move_slot_and(&self, to: &str, fault: Orders) -> Orders {
        let moved = change(Change::MoveSlot { slot: self.slot, to: to.to_owned(), half: false });
        [moved, fault, advance_s(1)].concat()
    }

    /// The redirect to the key's master.
    pub(super) fn moved_to_master(&self) -> InjectedReply {
        InjectedReply::error(&format!("MOVED {} {}", self.slot, self.endpoint))
    }

    /// Sends a command to these nodes.
    pub(super) fn command(&self, nodes: Vec<String>, argv: &[&str]) -> Orders {
        // A `command` entry would get NOAUTH, and the step would do nothing.
        if !self.settings.requirepass.is_empty() {
            return change(Change::Send { nodes, command: argv.iter().map(|it| (*it).to_owned()).collect() });
        }
        entry(json!({ "command": { "node": nodes, "argv": argv } }))
    }

    pub(super) fn configure(&self, node: &str, name: &str, value: &str) -> Orders {
        self.command(vec![node.to_owned()], &["CONFIG", "SET", name, value])
    }

    pub(super) fn require_coverage(&self, is_required: bool) -> Orders {
        self.configure(ALL_NODES, "cluster-require-full-coverage", if is_required { "yes" } else { "no" })
    }

    fn node_timeouts(&self, count: u64) -> Orders {
        advance_ms(
            self.settings.cluster_node_timeout.unsigned_abs().saturating_mul(count).saturating_add(1000),
        )
    }
}
