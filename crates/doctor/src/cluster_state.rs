//! What all views say together: which nodes there are, which of them are down, and which links are broken.
//!
//! A node with a view of its own runs. Another node is down if every view marks it as PFAIL or FAIL. Nodes
//! that run and suspect each other do not reach each other.

use std::collections::BTreeMap;
use std::net::IpAddr;

use rcsim_node::nodes_conf::SavedNode;
use rcsim_protocol::{NodeFlags, NodeId, SlotSet};
use rcsim_scenario::Span;

use crate::view::{RecordedView, is_suspected};

/// How long a node has been down if the views do not say it.
const DOWN_FOR: Span = Span::from_secs(60);

/// One node, as all views together know it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownNode {
    /// Its name in scenarios and answers: `n1` has the first slots, and the replicas follow the masters.
    pub name: String,
    /// Its id.
    pub id: NodeId,
    /// Its IP; empty if no view has it.
    pub ip: String,
    /// Where it serves clients.
    pub port: u16,
    /// Its port of the cluster bus.
    pub cport: u16,
    /// Its master, if it is a replica.
    pub master: Option<NodeId>,
    /// Its slots.
    pub slots: SlotSet,
    /// The index of its own view.
    pub view: Option<usize>,
    /// How long it has been down; `None` if it runs.
    pub down_for: Option<Span>,
}

impl KnownNode {
    /// Where clients reach it.
    pub fn address(&self) -> String {
        if self.ip.is_empty() { format!("port {}", self.port) } else { format!("{}:{}", self.ip, self.port) }
    }
}

/// The state of a cluster, as its nodes say it.
#[derive(Clone, Debug)]
pub struct ClusterState {
    /// What the nodes said.
    pub views: Vec<RecordedView>,
    /// All nodes that still exist.
    pub nodes: Vec<KnownNode>,
    /// Old ids whose address another node has by now.
    pub replaced: Vec<SavedNode>,
    /// The running nodes, as indexes of `nodes`, in groups. Nodes reach each other only within a group.
    pub groups: Vec<Vec<usize>>,
}

impl ClusterState {
    /// Puts the views together.
    pub fn of(views: Vec<RecordedView>) -> ClusterState {
        let mut subjects: BTreeMap<NodeId, &SavedNode> = BTreeMap::new();
        for node in views.iter().flat_map(|view| &view.nodes) {
            // The node with the greater epoch was heard later.
            let known = subjects.entry(node.id).or_insert(node);
            if (node.config_epoch, known.ip.is_empty()) > (known.config_epoch, node.ip.is_empty()) {
                *known = node;
            }
        }
        // What a node says of itself counts more than what others say of it; but it may not know its address.
        for own in views.iter().filter_map(RecordedView::me) {
            subjects.insert(own.id, own);
        }
        let mut nodes: Vec<KnownNode> = subjects.values().map(|node| known(node, &views)).collect();
        let replaced = take_replaced(&mut nodes);
        let replaced = replaced.into_iter().map(|id| subjects[&id].clone()).collect();
        keep_last_slots(&mut nodes, &views);
        name(&mut nodes);
        let mut state = ClusterState { groups: groups(&nodes, &views), views, nodes, replaced };
        state.assume_the_rest_runs();
        state
    }

    /// The node with this id.
    pub fn node(&self, id: NodeId) -> Option<&KnownNode> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// The name of the node with this id, or the first letters of the id if there is no such node.
    pub fn name_of(&self, id: NodeId) -> String {
        self.node(id).map_or_else(|| format!("{} (gone)", id.short()), |node| node.name.clone())
    }

    /// The replicas of a node that run.
    pub fn running_replicas(&self, master: NodeId) -> Vec<&KnownNode> {
        let is_one = |node: &&KnownNode| node.master == Some(master) && node.down_for.is_none();
        self.nodes.iter().filter(is_one).collect()
    }

    /// The masters with slots that are down.
    pub fn dead_masters(&self) -> Vec<&KnownNode> {
        self.nodes.iter().filter(|node| !node.slots.is_empty() && node.down_for.is_some()).collect()
    }

    /// One node that has lost all others at once is cut off: that they all died at the same time is less likely.
    fn assume_the_rest_runs(&mut self) {
        let [view] = &self.views[..] else { return };
        let others = self.nodes.iter().filter(|node| node.view.is_none()).count();
        if view.me().is_none()
            || others < 2
            || self.nodes.iter().any(|node| node.view.is_none() && node.down_for.is_none())
        {
            return;
        }
        for node in self.nodes.iter_mut().filter(|node| node.view.is_none()) {
            node.down_for = None;
        }
        let (alone, rest): (Vec<usize>, Vec<usize>) =
            (0..self.nodes.len()).partition(|index| self.nodes[*index].view.is_some());
        self.groups = vec![rest, alone];
    }
}

fn known(node: &SavedNode, views: &[RecordedView]) -> KnownNode {
    let view = views.iter().position(|view| view.me().is_some_and(|me| me.id == node.id));
    let told =
        |view: &RecordedView| view.node(node.id).map(|node| node.ip.clone()).filter(|ip| !ip.is_empty());
    let is_loopback = |ip: &str| ip.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    let ip = match node.ip.as_str() {
        // A node learns its own address from the first MEET.
        "" => views.iter().find_map(told).unwrap_or_default(),
        ip if is_loopback(ip) => {
            views.iter().filter_map(told).find(|ip| !is_loopback(ip)).unwrap_or(ip.to_owned())
        }
        ip => ip.to_owned(),
    };
    KnownNode {
        name: String::new(),
        id: node.id,
        ip,
        port: node.port,
        cport: node.cport,
        master: node.master,
        slots: node.slots.clone(),
        view,
        down_for: if view.is_some() { None } else { down_for(node.id, views) },
    }
}

/// How long all views have missed a node; `None` if one of them hears it.
fn down_for(id: NodeId, views: &[RecordedView]) -> Option<Span> {
    let mut shortest = None;
    for view in views {
        let Some(node) = view.node(id) else { continue };
        let is_lost = is_suspected(node) || node.flags.any(NodeFlags::NOADDR);
        if !is_lost {
            return None;
        }
        let silent_ms = u64::try_from(view.written_ms() - node.pong_received).unwrap_or(0);
        let silent = match node.pong_received {
            0 => DOWN_FOR,
            _ => Span::from_millis(silent_ms).max(Span::from_secs(1)),
        };
        shortest = Some(shortest.map_or(silent, |shortest: Span| shortest.min(silent)));
    }
    // Whole seconds are enough, and read better.
    shortest.map(|span| Span::from_secs(span.as_millis().div_ceil(1_000)))
}

/// Removes dead nodes whose address a living one has: they were replaced, and only their old ids are left.
fn take_replaced(nodes: &mut Vec<KnownNode>) -> Vec<NodeId> {
    let lives_at = |node: &KnownNode| {
        nodes.iter().any(|other| {
            other.id != node.id
                && other.down_for.is_none()
                && !node.ip.is_empty()
                && (&other.ip, other.port) == (&node.ip, node.port)
        })
    };
    let is_gone = |node: &&KnownNode| node.down_for.is_some() && (node.port == 0 || lives_at(node));
    let gone: Vec<NodeId> = nodes.iter().filter(is_gone).map(|node| node.id).collect();
    nodes.retain(|node| !gone.contains(&node.id));
    gone
}

/// Masters by their first slots, then their replicas in the same order, then the rest.
fn name(nodes: &mut [KnownNode]) {
    let first = |node: &KnownNode| node.slots.iter().next().map(|slot| slot.number());
    let masters: BTreeMap<NodeId, u16> =
        nodes.iter().filter_map(|node| Some((node.id, first(node)?))).collect();
    nodes.sort_by_key(|node| {
        let slot = masters.get(&node.id).copied();
        let of_master = node.master.and_then(|master| masters.get(&master).copied());
        (slot.is_none(), slot, of_master.is_none(), of_master, node.id)
    });
    for (index, node) in nodes.iter_mut().enumerate() {
        node.name = format!("n{}", index + 1);
    }
}

/// The nodes that run, in groups of those that reach each other. A node without a view joins the first one that hears it.
fn groups(nodes: &[KnownNode], views: &[RecordedView]) -> Vec<Vec<usize>> {
    let suspects = |from: &KnownNode, to: &KnownNode| {
        from.view.and_then(|view| views[view].node(to.id)).is_some_and(is_suspected)
    };
    let running: Vec<usize> = (0..nodes.len()).filter(|index| nodes[*index].down_for.is_none()).collect();
    let mut groups: Vec<Vec<usize>> = Vec::new();
    let (with_view, without): (Vec<usize>, Vec<usize>) =
        running.into_iter().partition(|index| nodes[*index].view.is_some());
    for index in with_view.into_iter().chain(without) {
        let node = &nodes[index];
        let reaches = |other: &usize| {
            let other = &nodes[*other];
            (node.view.is_some() || other.view.is_some()) && !suspects(node, other) && !suspects(other, node)
        };
        match groups.iter_mut().find(|group| group.iter().any(reaches)) {
            Some(group) => group.push(index),
            None => groups.push(vec![index]),
        }
    }
    groups.iter_mut().for_each(|group| group.sort_unstable());
    groups
}

/// A master that is down still has the slots that some node knows as its own, if no other node has them.
fn keep_last_slots(nodes: &mut [KnownNode], views: &[RecordedView]) {
    let taken = nodes.iter().fold(SlotSet::empty(), |taken, node| taken.union(&node.slots));
    for node in nodes.iter_mut().filter(|node| node.down_for.is_some() && node.master.is_none()) {
        let known = views.iter().filter_map(|view| view.node(node.id));
        let free = known.flat_map(|known| known.slots.iter()).filter(|slot| !taken.contains(*slot));
        node.slots = node.slots.union(&free.collect());
    }
}
