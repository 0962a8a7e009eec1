//! One action against a cluster, generated before the size of the cluster is known.

use proptest::prelude::*;
use proptest::sample::Index;
use rcsim_runner::{Choices, FaultGenerator};
use rcsim_scenario::{Action, Argument, CommandLine, NemesisFault, Span, Target};

use super::Topology;

/// A kind of action: a fault that ends by itself, or an operation of an administrator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    /// `kill -9`, followed by a restart with the old disk.
    Crash,
    /// SIGSTOP, then SIGCONT.
    Pause,
    /// All packets from and to one node are dropped.
    Isolate,
    /// Every turn of an event loop takes longer.
    Slow,
    /// A slow or lossy link between two nodes.
    Network,
    /// All packets from one node to another are dropped.
    Cut,
    /// A partition into two groups of any size.
    Partition,
    /// Power loss, followed by a restart with the data that was synced.
    PowerOff,
    /// A stalled, slow or failing fsync, or a full disk; followed by a restart if the process ended.
    Disk,
    /// A clock that jumps or runs at a wrong speed.
    Clock,
    /// CLUSTER FAILOVER, also with FORCE and TAKEOVER, sent to any node.
    Failover,
    /// `redis-cli --cluster reshard` of some slots between two of the initial masters.
    Move,
}

impl Family {
    /// All kinds, the simplest first. Cases shrink towards the first kind in the list that they are drawn from.
    pub const ALL: [Family; 12] = [
        Family::Crash,
        Family::Pause,
        Family::Isolate,
        Family::Slow,
        Family::Network,
        Family::Cut,
        Family::Partition,
        Family::PowerOff,
        Family::Disk,
        Family::Clock,
        Family::Failover,
        Family::Move,
    ];
}

/// The random numbers of one action. The kind decides which of them are used.
#[derive(Clone, Debug)]
pub(super) struct RandomAction {
    pub(super) family: Index,
    /// Time since the previous action.
    pub(super) gap_ms: u64,
    pub(super) length_ms: u64,
    node: Index,
    /// The nodes that a partition may cut off together with `node`, one bit each.
    companions: u64,
    /// Fractions of 65536. Shrinking runs the case once for each bit, so they are no wider.
    parameters: [u16; PARAMETERS],
}

/// The most choices that one action needs, after its kind and its node.
const PARAMETERS: usize = 5;

/// Actions, with their time in ms after the start of the first one.
pub(super) type TimedActions = Vec<(u64, Action)>;

/// Any action.
pub(super) fn random_action() -> impl Strategy<Value = RandomAction> + Clone {
    let (gap_ms, length_ms) = (0_u64..5_000, 100_u64..8_000);
    let index = any::<Index>;
    (index(), gap_ms, length_ms, index(), any::<u64>(), proptest::array::uniform(any::<u16>())).prop_map(
        |(family, gap_ms, length_ms, node, companions, parameters)| RandomAction {
            family,
            gap_ms,
            length_ms,
            node,
            companions,
            parameters,
        },
    )
}

impl RandomAction {
    /// The timeline actions in this cluster, of one of these kinds. Empty if two nodes are needed and there is only
    /// one.
    pub(super) fn acts(&self, families: &[Family], topology: Topology) -> TimedActions {
        let nodes: Vec<String> = (1..=topology.nodes()).map(|number| format!("n{number}")).collect();
        let mut choices = ShrinkingChoices(self.parameters.iter());
        let mut candidates = vec![self.node.index(nodes.len())];
        let kind = match families[self.family.index(families.len())] {
            Family::Crash => NemesisFault::Crash,
            Family::PowerOff => NemesisFault::PowerOff,
            Family::Disk => NemesisFault::Disk,
            Family::Pause => NemesisFault::Pause,
            Family::Slow => NemesisFault::Slow,
            Family::Clock => NemesisFault::Clock,
            Family::Network => NemesisFault::Network,
            Family::Cut => NemesisFault::Cut,
            Family::Isolate => NemesisFault::Partition,
            Family::Partition => {
                let first = candidates[0];
                let is_companion = |node: &usize| *node != first && self.companions >> (node % 64) & 1 == 1;
                candidates.extend((0..nodes.len()).filter(is_companion));
                NemesisFault::Partition
            }
            Family::Failover => return vec![(0, failover(&nodes[candidates[0]], &mut choices))],
            Family::Move => {
                let masters = &nodes[..usize::from(topology.masters)];
                let action = reshard(masters, self.node.index(masters.len()), &mut choices);
                return action.map_or_else(Vec::new, |action| vec![(0, action)]);
            }
        };
        let generator =
            FaultGenerator { nodes: &nodes, versions: &[], max_loop_delay_ms: 500, max_loss_percent: 50 };
        let length = Span::from_millis(self.length_ms);
        let Some(fault) = generator.generate(kind, &candidates, length, &mut choices) else {
            return Vec::new();
        };
        let restart = fault.restart.map(|restart| (self.length_ms, restart));
        std::iter::once((0, fault.action)).chain(restart).collect()
    }
}

/// Choices from numbers of proptest. They shrink to the first index, the lowest amount, and `false`.
pub(super) struct ShrinkingChoices<'a>(pub(super) std::slice::Iter<'a, u16>);

impl Choices for ShrinkingChoices<'_> {
    fn index(&mut self, count: usize) -> usize {
        let fraction = self.0.next().expect("the strategy draws enough numbers");
        ((u64::from(*fraction) * count as u64) >> u16::BITS) as usize
    }

    fn amount(&mut self, low: u64, high: u64) -> u64 {
        low + self.index((high - low + 1) as usize) as u64
    }

    fn one_in(&mut self, times: u32) -> bool {
        self.index(times as usize) + 1 == times as usize
    }
}

fn failover(node: &str, choices: &mut ShrinkingChoices<'_>) -> Action {
    let option = [None, Some("FORCE"), Some("TAKEOVER")][choices.index(3)];
    let words = ["CLUSTER", "FAILOVER"].into_iter().chain(option);
    let argv = words.map(|word| Argument::Text(word.to_owned())).collect();
    Action::Command { node: Target::Node(node.to_owned()), argv, reply: None }
}

/// Moves some slots from the master with the index `source` to another master; `None` if there is no other.
fn reshard(masters: &[String], source: usize, choices: &mut ShrinkingChoices<'_>) -> Option<Action> {
    let others = Some(masters.len() - 1).filter(|others| *others > 0)?;
    let (from, to) = (&masters[source], &masters[(source + 1 + choices.index(others)) % masters.len()]);
    let slots = choices.amount(1, 100);
    let line = format!(
        "--cluster reshard {to} --cluster-from {{id-of:{from}}} --cluster-to {{id-of:{to}}} \
         --cluster-slots {slots} --cluster-yes"
    );
    let line = CommandLine::new(&line).expect("it has no quotes");
    Some(Action::Cli {
        terminal: "operator".to_owned(),
        line,
        typed: Vec::new(),
        exit: None,
        prints: Vec::new(),
    })
}
