//! The steps of a repair. The same commands are printed for the user and run in the simulation.

use rcsim_protocol::SlotSet;
use rcsim_scenario::Span;

use crate::cluster_state::ClusterState;

/// Time for an election that was forced, and for its result to spread.
const ELECTION: Span = Span::from_secs(5);
/// Time for a handshake, or for a change of one node to reach the others.
const GOSSIP: Span = Span::from_secs(5);

/// Something that a person can do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The cluster gets time to repair itself.
    Wait(Span),
    /// These nodes get no more writes, and their keys are copied to files. The simulation needs no such step.
    Backup(Vec<usize>),
    /// The network lets the running nodes reach each other again.
    Reconnect,
    /// A replica is kept from syncing with the stranger at its master's old address. The simulation needs no such step,
    /// because it has no server at an address that the input does not show.
    BlockOldAddress { replica: usize, master: usize },
    /// The block of [`Step::BlockOldAddress`] ends.
    Unblock,
    /// These nodes are started with their files, or made reachable if they run.
    Start(Vec<usize>),
    /// The first node of each pair is told the address of the second.
    Meet(Vec<(usize, usize)>),
    /// The masters elect this replica.
    Force(usize),
    /// This replica takes its master's slots without an election.
    Takeover(usize),
    /// The first node of each pair becomes a replica of the second.
    Replicate(Vec<(usize, usize)>),
    /// All members remove these nodes from their tables.
    Forget(Vec<usize>),
    /// Each of these masters claims slots that have no owner in its table.
    AddSlots(Vec<(usize, SlotSet)>),
    /// One master is told the owner of some slots.
    Assign { told: usize, owner: usize, slots: SlotSet },
    /// The source of a migration sends the rest of its keys to the target.
    Drain { source: usize, target: usize, slots: SlotSet },
    /// A master sends its keys of slots that it does not own to their owner. That may undo a migration.
    Return { holder: usize, owner: usize, slots: SlotSet, undoes: bool },
    /// The sender of [`Step::Return`] removes its marks.
    Close { holder: usize, slots: SlotSet },
    /// The user continues only if at least this many slots have an owner.
    CountSlots(u16),
    /// The user continues only if no slot is open that the input does not show.
    ListOpenSlots,
    /// `redis-cli --cluster fix`, which closes open slots, and assigns slots without an owner if it may.
    Fix { assigns: bool },
    /// `redis-cli --cluster create` with all nodes.
    Create,
}

/// The host, client port and bus port by which commands name a node.
pub(crate) type Addresses<'a> = &'a dyn Fn(usize) -> (String, u16, u16);

/// One call of redis-cli.
#[derive(Clone, Debug)]
pub(crate) enum Call {
    /// A command for one node.
    Command(usize, Vec<String>),
    /// `CLUSTER ADDSLOTS` for one node.
    AddSlots(usize, SlotSet),
    /// `CLUSTER SETSLOT` with these further words for one node, once for each slot.
    SetSlots(usize, SlotSet, String),
    /// `MIGRATE` to a host and port for each key that a node has in the slots, in every database.
    Migrate(usize, SlotSet, String, u16),
    /// The arguments of `--cluster`, and whether its questions are answered with `yes`.
    Manager(Vec<String>, bool),
}

impl Step {
    /// The calls of redis-cli; none if the step is done by hand.
    pub(crate) fn calls(&self, state: &ClusterState, address: Addresses<'_>) -> Vec<Call> {
        let id = |node: usize| state.nodes[node].id.to_string();
        let words = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect::<Vec<String>>();
        let command =
            |node: usize, arguments: &[&str]| Call::Command(node, words(&[&["CLUSTER"], arguments].concat()));
        let host_and_port = |node: usize| {
            let (host, port, _) = address(node);
            format!("{host}:{port}")
        };
        let entry = host_and_port(state.entry_node().unwrap_or(0));
        match self {
            Step::Wait(_)
            | Step::Backup(_)
            | Step::Reconnect
            | Step::Start(_)
            | Step::BlockOldAddress { .. }
            | Step::Unblock
            | Step::CountSlots(_)
            | Step::ListOpenSlots => Vec::new(),
            Step::Meet(pairs) => {
                pairs.iter().map(|(node, other)| Call::Command(*node, meet(address, *other))).collect()
            }
            Step::Force(replica) => vec![command(*replica, &["FAILOVER", "FORCE"])],
            Step::Takeover(replica) => vec![command(*replica, &["FAILOVER", "TAKEOVER"])],
            Step::Replicate(pairs) => {
                pairs.iter().map(|(node, master)| command(*node, &["REPLICATE", &id(*master)])).collect()
            }
            Step::Forget(nodes) => {
                let forget = |node: &usize| {
                    Call::Manager(words(&["call", &entry, "CLUSTER", "FORGET", &id(*node)]), false)
                };
                nodes.iter().map(forget).collect()
            }
            Step::AddSlots(shares) => {
                shares.iter().map(|(node, slots)| Call::AddSlots(*node, slots.clone())).collect()
            }
            Step::Assign { told, owner, slots } => {
                vec![Call::SetSlots(*told, slots.clone(), format!("NODE {}", id(*owner)))]
            }
            Step::Drain { source, target, slots } => drain(state, *source, *target, slots, address),
            Step::Return { holder, owner, slots, .. } => {
                let (host, port, _) = address(*owner);
                // An owner that is migrating a slot redirects the keys that it lacks, and a node sends only keys of
                // slots that it owns or imports.
                vec![
                    Call::SetSlots(*holder, slots.clone(), format!("IMPORTING {}", id(*owner))),
                    Call::SetSlots(*owner, slots.clone(), "STABLE".to_owned()),
                    Call::Migrate(*holder, slots.clone(), host, port),
                ]
            }
            Step::Close { holder, slots } => {
                vec![Call::SetSlots(*holder, slots.clone(), "STABLE".to_owned())]
            }
            Step::Fix { assigns } => vec![Call::Manager(words(&["fix", &entry]), *assigns)],
            Step::Create => {
                let replicas = if state.nodes.len() >= 6 { "1" } else { "0" };
                let nodes = (0..state.nodes.len()).map(host_and_port);
                let options = words(&["--cluster-replicas", replicas, "--cluster-yes"]);
                vec![Call::Manager(
                    words(&["create"]).into_iter().chain(nodes).chain(options).collect(),
                    false,
                )]
            }
        }
    }

    /// The time that the cluster needs before the next step.
    pub(crate) fn pause(&self, state: &ClusterState) -> Span {
        // `--cluster` skips nodes with a FAIL flag, and a master keeps that flag for two node timeouts (FD-14).
        let until_unflagged = Span::from_secs(state.timeout().as_millis().div_ceil(500)) + GOSSIP;
        match self {
            Step::Wait(span) => *span,
            Step::Reconnect | Step::Start(_) => until_unflagged,
            Step::Meet(_) if !state.links.misaddressed.is_empty() => until_unflagged,
            Step::Force(_) | Step::Takeover(_) => ELECTION,
            Step::Meet(_)
            | Step::Replicate(_)
            | Step::AddSlots(..)
            | Step::Assign { .. }
            | Step::Fix { .. } => GOSSIP,
            Step::Forget(_)
            | Step::Backup(_)
            | Step::Drain { .. }
            | Step::Return { .. }
            | Step::Close { .. }
            | Step::Create
            | Step::BlockOldAddress { .. }
            | Step::Unblock
            | Step::CountSlots(_)
            | Step::ListOpenSlots => Span::ZERO,
        }
    }
}

/// The calls that mark the slots on both nodes, where the marks are missing, and then move their keys.
fn drain(
    state: &ClusterState,
    source: usize,
    target: usize,
    slots: &SlotSet,
    address: Addresses<'_>,
) -> Vec<Call> {
    let mut calls = Vec::new();
    for (node, mark, peer) in [(target, "IMPORTING", source), (source, "MIGRATING", target)] {
        let peer = state.nodes[peer].id;
        let marks = state.open_slots.iter().filter(|it| it.node == node && it.peer == peer);
        let unmarked = slots.without(&marks.map(|mark| mark.slot).collect());
        if !unmarked.is_empty() {
            calls.push(Call::SetSlots(node, unmarked, format!("{mark} {peer}")));
        }
    }
    let (host, port, _) = address(target);
    calls.push(Call::Migrate(source, slots.clone(), host, port));
    calls
}

fn meet(address: Addresses<'_>, node: usize) -> Vec<String> {
    let (host, port, cport) = address(node);
    let is_usual = port.checked_add(rcsim_protocol::settings::BUS_PORT_DISTANCE) == Some(cport);
    let bus_port = (!is_usual && cport != 0).then(|| cport.to_string());
    ["CLUSTER".to_owned(), "MEET".to_owned(), host, port.to_string()].into_iter().chain(bus_port).collect()
}
