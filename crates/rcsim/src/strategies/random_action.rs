//! One action against a cluster, generated before the size of the cluster is known.

mod applications;
mod course;
mod elections;
mod procedures;
mod timing;

use proptest::prelude::*;
use proptest::sample::Index;
use rcsim_protocol::Version;
use rcsim_protocol::key_hash::mix;
use rcsim_runner::{Choices, FaultGenerator};
use rcsim_scenario::{Action, Argument, CommandLine, FaultTimes, NemesisFault, Scenario, Span, Target};

use super::fault_list::BEGIN_MS;
pub(super) use applications::adapt_to_applications;
use course::Course;
use elections::Step;
pub(super) use elections::{Scene, play_scenes};
pub use procedures::Handover;
pub(super) use procedures::Procedure;
pub(super) use timing::fit_to_cluster;

/// A kind of action: a fault that ends by itself, or an operation of an administrator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    /// `kill -9`, followed by a restart with the old disk.
    Crash,
    /// SIGSTOP, then SIGCONT.
    Pause,
    /// One node is cut off from all others. In half of the cases a client still reaches it.
    Isolate,
    /// Every turn of an event loop takes longer.
    Slow,
    /// A slow or lossy link between two nodes.
    Network,
    /// All packets from one node to another are dropped.
    Cut,
    /// A partition into two groups of any size. In half of them a client still reaches the smaller one.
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
    /// `kill -9`, followed by a restart with the old disk at a new address, as when a pod moves.
    Reschedule,
    /// `kill -9`, followed by a restart with an empty disk at a new address. Only a [controller](crate::Builder::controller) brings
    /// such a node back into the cluster.
    Replace,
}

impl Family {
    /// All kinds after which the nodes keep their addresses, the simplest first. Cases shrink towards the first kind in the list that they are drawn from.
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

/// A kind of fault that hits a host of the application, and ends by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum HostFault {
    /// `kill -9`, followed by a restart.
    Crash,
    /// SIGSTOP, then SIGCONT, as in a long garbage collection.
    Pause,
    /// All packets from and to the host are dropped.
    Isolate,
    /// The host handles its input and its timers late.
    Slow,
    /// A slow or lossy link between the host and a node.
    Network,
    /// All packets in one direction between the host and a node are dropped.
    Cut,
    /// The host and one node are cut off from all others, so that it may write to a master that is being replaced.
    Partition,
    /// The host's connections are reset, as by a proxy or a firewall.
    Reset,
}

impl HostFault {
    /// All kinds, the simplest first. A later release may add some.
    pub const ALL: &[HostFault] = &[
        HostFault::Crash,
        HostFault::Pause,
        HostFault::Isolate,
        HostFault::Slow,
        HostFault::Network,
        HostFault::Cut,
        HostFault::Partition,
        HostFault::Reset,
    ];

    pub(super) fn to_kind(self) -> Kind {
        Kind::Of(match self {
            HostFault::Crash => Family::Crash,
            HostFault::Pause => Family::Pause,
            HostFault::Isolate => Family::Isolate,
            HostFault::Slow => Family::Slow,
            HostFault::Network => Family::Network,
            HostFault::Cut => Family::Cut,
            HostFault::Partition => Family::Partition,
            HostFault::Reset => return Kind::Reset,
        })
    }
}

/// A [`Family`], or a fault that only some strategies have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Of(Family),
    Reset,
    Step(Step),
    Zone,
    Upgrade(Version, Handover),
    Reshard,
    /// A node is cut off from all others, but the clients reach both sides.
    IsolateWithClients,
}

/// The random numbers of one action. The kind decides which of them are used.
#[derive(Clone, Debug)]
pub(super) struct RandomAction {
    family: Index,
    /// Time since the previous action.
    pub(super) gap_ms: u64,
    length_ms: u64,
    node: Index,
    /// The nodes that a partition may cut off together with `node`, one bit each. For a host fault, it picks the host.
    companions: u64,
    /// Fractions of 65536.
    parameters: [u16; PARAMETERS],
}

/// The most choices that one action needs, after its kind and its node.
const PARAMETERS: usize = 5;

const SHORTEST_MS: u64 = FaultTimes::SHORTEST_MS;

/// An action with its time and its targets.
#[derive(Clone)]
pub(super) struct Fault {
    kind: Kind,
    simplest_kind: Kind,
    course: Course,
    at_ms: u64,
    length_ms: u64,
    host: Option<String>,
    /// The shard and the rank (0 for the master) of its node and the companions. Unlike names, they keep their meaning
    /// while the cluster shrinks.
    nodes: Vec<(usize, usize)>,
    parameters: [u16; PARAMETERS],
}

/// Any action.
pub(super) fn random_action() -> impl Strategy<Value = RandomAction> + Clone {
    let gap_ms = 0_u64..5_000;
    let length_ms = SHORTEST_MS..8_000;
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

/// Further random numbers of an action. Taking them from proptest would change the cases of all other timelines.
struct Dice(u64);

impl Dice {
    fn below(&mut self, count: u64) -> u64 {
        self.0 = mix(self.0);
        self.0 % count
    }

    /// A number from `low` to `high`, both included.
    fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high - low + 1)
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len() as u64) as usize]
    }
}

impl RandomAction {
    fn dice(&self) -> Dice {
        Dice(self.companions)
    }

    /// The fault in this cluster, of one of these kinds. If there are `hosts`, it hits one of them.
    pub(super) fn fault(&self, at_ms: u64, kinds: &[Kind], hosts: &[String], scenario: &Scenario) -> Fault {
        let kind = *self.family.get(kinds);
        let (shards, ranks) = shards_and_ranks(scenario);
        let first = self.node.index(if kind == Kind::Of(Family::Move) { shards } else { shards * ranks });
        let mut nodes = vec![first];
        if kind == Kind::Of(Family::Partition) && hosts.is_empty() {
            nodes.extend(
                (0..shards * ranks).filter(|node| *node != first && self.companions >> (node % 64) & 1 == 1),
            );
        }
        Fault {
            kind,
            simplest_kind: kinds[0],
            course: Course::Plain,
            at_ms,
            length_ms: self.length_ms,
            host: self.companions.checked_rem(hosts.len() as u64).map(|index| hosts[index as usize].clone()),
            nodes: nodes.into_iter().map(|node| (node % shards, node / shards)).collect(),
            parameters: self.parameters,
        }
    }
}

fn shards_and_ranks(scenario: &Scenario) -> (usize, usize) {
    (usize::from(scenario.cluster.masters), 1 + usize::from(scenario.cluster.replicas))
}

impl Fault {
    pub(super) fn start_ms(&self) -> u64 {
        self.at_ms
    }

    pub(super) fn end_ms(&self) -> u64 {
        self.at_ms + self.length_ms
    }

    /// The length of a death is only the time for its failover.
    pub(super) fn limit_length(&mut self, most_ms: u64) {
        if self.course != Course::ForGood {
            self.length_ms = self.length_ms.min(most_ms);
        }
    }

    pub(super) fn earlier_by(&self, span_ms: u64) -> Fault {
        Fault { at_ms: self.at_ms - span_ms, ..self.clone() }
    }

    /// Variants that are milder, earlier, shorter or rounder, or else equal.
    pub(super) fn simpler(&self) -> Vec<Fault> {
        let mut all = vec![
            Fault { kind: self.simplest_kind, nodes: self.nodes[..1].to_vec(), ..self.clone() },
            Fault { parameters: [0; PARAMETERS], ..self.clone() },
        ];
        if self.nodes.len() > 1 {
            for index in 0..self.nodes.len() {
                let nodes = [&self.nodes[..index], &self.nodes[index + 1..]].concat();
                all.push(Fault { nodes, ..self.clone() });
            }
        }
        let below = |ms: u64, least: u64| {
            [least, ms / 2_000 * 1_000, ms / 1_000 * 1_000, ms / 100 * 100].map(|it| it.max(least))
        };
        all.extend(below(self.at_ms, BEGIN_MS).map(|at_ms| Fault { at_ms, ..self.clone() }));
        all.extend(below(self.length_ms, SHORTEST_MS).map(|length_ms| Fault { length_ms, ..self.clone() }));
        self.with_simpler_courses(all)
    }

    /// The timeline actions in this cluster, with their times in ms. Empty if two nodes are needed and there is only one.
    pub(super) fn actions(&self, scenario: &Scenario) -> Vec<(u64, Action)> {
        let (shards, ranks) = shards_and_ranks(scenario);
        let nodes = scenario.node_names();
        let mut candidates = Vec::new();
        for node in self.nodes.iter().map(|(shard, rank)| shard % shards + shards * (ranks - 1).min(*rank)) {
            candidates.extend(Some(node).filter(|node| !candidates.contains(node)));
        }
        if self.kind == Kind::Zone {
            return vec![(self.at_ms, self.zone_loss(scenario))];
        }
        if let Some(action) = self.action_of_course(&nodes[candidates[0]]) {
            return vec![(self.at_ms, action)];
        }
        let node = &nodes[candidates[0]];
        let mut actions = match (self.kind, &self.host) {
            (Kind::Step(step), _) => {
                let master = &nodes[candidates[0] % shards];
                vec![step.action(node, master, Span::from_millis(self.length_ms))]
            }
            // See `add_rollout`.
            (Kind::Upgrade(..), _) => Vec::new(),
            (Kind::Reshard, _) => {
                let choices = &mut ShrinkingChoices(self.parameters.iter());
                Vec::from_iter(reshard(
                    &nodes[..shards],
                    candidates[0],
                    Some(procedures::RESHARD_SLOTS),
                    choices,
                ))
            }
            (Kind::IsolateWithClients, _) => {
                let others = nodes.iter().filter(|other| *other != node).cloned().map(Target::Node);
                let groups = vec![vec![Target::Node(node.clone())], others.collect()];
                vec![Action::Partition { groups, length: Some(Span::from_millis(self.length_ms)) }]
            }
            (_, Some(host)) => self.host_actions(host, node),
            (_, None) => self.node_actions(&nodes, &candidates, shards, &scenario.client_names()),
        };
        if self.waits_for_election() {
            replace_target(&mut actions, node, &Target::It);
        }
        [self.at_ms, self.end_ms()].into_iter().zip(actions).collect()
    }

    fn host_actions(&self, host: &str, node: &str) -> Vec<Action> {
        let terminal = Target::Terminal(host.to_owned());
        if self.kind == Kind::Of(Family::Partition) {
            let groups = vec![vec![terminal, Target::Node(node.to_owned())], vec![Target::Rest]];
            return vec![Action::Partition { groups, length: Some(Span::from_millis(self.length_ms)) }];
        }
        let mut actions = self.node_actions(&[host.to_owned(), node.to_owned()], &[0], 1, &[]);
        replace_target(&mut actions, host, &terminal);
        actions
    }

    /// The action, and the restart that ends it if it needs one.
    fn node_actions(
        &self,
        nodes: &[String],
        candidates: &[usize],
        shards: usize,
        clients: &[String],
    ) -> Vec<Action> {
        let mut choices = ShrinkingChoices(self.parameters.iter());
        let Kind::Of(family) = self.kind else { return vec![reset(&nodes[candidates[0]])] };
        let kind = match family {
            Family::Crash => NemesisFault::Crash,
            Family::Reschedule => NemesisFault::Reschedule,
            Family::Replace => NemesisFault::Replace,
            Family::PowerOff => NemesisFault::PowerOff,
            Family::Disk => NemesisFault::Disk,
            Family::Pause => NemesisFault::Pause,
            Family::Slow => NemesisFault::Slow,
            Family::Clock => NemesisFault::Clock,
            Family::Network => NemesisFault::Network,
            Family::Cut => NemesisFault::Cut,
            Family::Isolate | Family::Partition => NemesisFault::Partition,
            Family::Failover => return vec![failover(&nodes[candidates[0]], &mut choices)],
            Family::Move => {
                return Vec::from_iter(reshard(&nodes[..shards], candidates[0] % shards, None, &mut choices));
            }
        };
        let generator =
            FaultGenerator { nodes, clients, versions: &[], max_loop_delay_ms: 500, max_loss_percent: 50 };
        let fault = generator.generate(kind, candidates, Span::from_millis(self.length_ms), &mut choices);
        fault.into_iter().flat_map(|fault| std::iter::once(fault.action).chain(fault.restart)).collect()
    }
}

fn replace_target(actions: &mut [Action], node: &str, replacement: &Target) {
    for target in actions.iter_mut().flat_map(Action::targets_mut) {
        if matches!(target, Target::Node(name) if name == node) {
            target.clone_from(replacement);
        }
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

fn reset(host: &str) -> Action {
    Action::Network {
        between: (Target::Node(host.to_owned()), Target::All),
        latency: None,
        loss: None,
        drop: Vec::new(),
        refuse: false,
        reset: true,
        bandwidth: None,
        one_way: false,
        length: Some(Span::from_millis(1)),
    }
}

fn failover(node: &str, choices: &mut ShrinkingChoices<'_>) -> Action {
    let option = [None, Some("FORCE"), Some("TAKEOVER")][choices.index(3)];
    let words = ["CLUSTER", "FAILOVER"].into_iter().chain(option);
    let argv = words.map(|word| Argument::Text(word.to_owned())).collect();
    Action::Command { node: Target::Node(node.to_owned()), argv, reply: None }
}

/// Moves this number of slots, or a random one, from the master with the index `source` to another master; `None` if there is no other.
fn reshard(
    masters: &[String],
    source: usize,
    slots: Option<u64>,
    choices: &mut ShrinkingChoices<'_>,
) -> Option<Action> {
    let others = Some(masters.len() - 1).filter(|others| *others > 0)?;
    let from = &masters[source];
    let to = &masters[(source + 1 + choices.index(others)) % masters.len()];
    let slots = slots.unwrap_or_else(|| choices.amount(1, 100));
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
