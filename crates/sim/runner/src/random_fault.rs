//! The generator of random faults: a kind and candidate nodes in, an action with random parameters out.
//!
//! The nemesis calls it with a random stream, and the proptest strategies with numbers that shrink. The order of its
//! choices is part of every nemesis run: changing it changes fingerprints.

use rcsim_engine::Stream;
use rcsim_protocol::Version;
use rcsim_scenario::{
    Action, Address, DiskContents, Distribution, FsyncFault, NemesisFault, Ppm, Ratio, Shift, Span, Target,
};

/// A source of random choices.
pub trait Choices {
    /// An index below `count`, which is not 0.
    fn index(&mut self, count: usize) -> usize;

    /// A number from `low` to `high`, both included.
    fn amount(&mut self, low: u64, high: u64) -> u64;

    /// True once in `times`.
    fn one_in(&mut self, times: u32) -> bool;
}

impl Choices for Stream {
    fn index(&mut self, count: usize) -> usize {
        self.below(count as u32) as usize
    }

    fn amount(&mut self, low: u64, high: u64) -> u64 {
        self.between(low, high)
    }

    fn one_in(&mut self, times: u32) -> bool {
        self.chance(1, times)
    }
}

/// Generates faults for one cluster.
#[derive(Clone, Copy, Debug)]
pub struct FaultGenerator<'a> {
    /// The names of all nodes.
    pub nodes: &'a [String],
    /// The names of the clients that a partition may leave with its victims.
    pub clients: &'a [String],
    /// The versions that a restarted node may run; if empty, each node keeps its version.
    pub versions: &'a [Version],
    /// The longest extra time for one turn of a slow event loop, in ms.
    pub max_loop_delay_ms: u64,
    /// The highest packet loss of a link, in percent.
    pub max_loss_percent: u64,
}

/// A generated fault.
#[derive(Clone, Debug)]
pub struct RandomFault {
    /// The action that begins the fault.
    pub action: Action,
    /// The restart that ends the fault, if the fault may end the process.
    pub restart: Option<Action>,
    /// The number of candidates that the fault hits, counted from the first.
    pub victim_count: usize,
}

impl FaultGenerator<'_> {
    /// Generates a fault for the first of `candidates`, which are indexes of nodes; a partition may also cut off the
    /// next ones. Returns `None` if there is no candidate, or if a link is needed and the cluster has a single node.
    pub fn generate(
        &self,
        kind: NemesisFault,
        candidates: &[usize],
        length: Span,
        choices: &mut dyn Choices,
    ) -> Option<RandomFault> {
        let victim = *candidates.first()?;
        let count = self.nodes.len();
        let length = Some(length);
        let target = |index: usize| Target::Node(self.nodes[index].clone());
        let node = target(victim);
        let peer = (victim + 1 + choices.index((count - 1).max(1))) % count;
        let peer = (peer != victim).then(|| target(peer));
        let mut victim_count = 1;
        let action = match kind {
            NemesisFault::Crash | NemesisFault::Reschedule | NemesisFault::Replace => Action::Crash(node),
            NemesisFault::PowerOff => Action::PowerOff(node),
            NemesisFault::Stop => Action::Stop { who: node, grace: Span::from_secs(10) },
            NemesisFault::Pause => Action::Pause { who: node, length },
            NemesisFault::Partition => {
                victim_count += choices.index(candidates.len().min(count / 2).max(1));
                Action::Partition { groups: self.sides(&candidates[..victim_count], choices), length }
            }
            NemesisFault::Cut => {
                let (from, to) = if choices.one_in(2) { (node, peer?) } else { (peer?, node) };
                Action::Cut { from, to, length }
            }
            NemesisFault::Network => self.link_fault((node, peer?), length, choices),
            NemesisFault::Clock => clock_fault(node, length, choices),
            NemesisFault::Disk => disk_fault(node, length, choices),
            NemesisFault::Slow => {
                let each_loop = Span::from_millis(choices.amount(2, self.max_loop_delay_ms));
                Action::Slow { node, each_loop, length }
            }
        };
        let restart = kind.needs_restart().then(|| self.restart(kind, target(victim), choices));
        Some(RandomFault { action, restart, victim_count })
    }

    /// The two sides of a partition. In half of them a client still reaches the victims, because an isolated master loses
    /// writes only then. An only client reaches both sides, or nobody would use the rest of the cluster.
    fn sides(&self, victims: &[usize], choices: &mut dyn Choices) -> Vec<Vec<Target>> {
        let target = |index: usize| Target::Node(self.nodes[index].clone());
        let mut group = Vec::from_iter(victims.iter().copied().map(target));
        let others = Vec::from_iter((0..self.nodes.len()).filter(|node| !victims.contains(node)).map(target));
        if !self.clients.is_empty() && !others.is_empty() && choices.one_in(2) {
            if self.clients.len() == 1 {
                return vec![group, others];
            }
            group.push(Target::Client(self.clients[choices.index(self.clients.len())].clone()));
        }
        vec![group, vec![Target::Rest]]
    }

    /// Picks one of the versions; `None` if there are none.
    pub(crate) fn pick_version(&self, choices: &mut dyn Choices) -> Option<Version> {
        (!self.versions.is_empty()).then(|| self.versions[choices.index(self.versions.len())])
    }

    fn restart(&self, kind: NemesisFault, who: Target, choices: &mut dyn Choices) -> Action {
        let disk = if kind == NemesisFault::Replace { DiskContents::Empty } else { DiskContents::Kept };
        let address = if kind.moves_node() { Address::New } else { Address::Same };
        match self.pick_version(choices) {
            Some(version) => Action::Upgrade { who, disk, address, version },
            None => Action::Restart { who, disk, address },
        }
    }

    fn link_fault(
        &self,
        between: (Target, Target),
        length: Option<Span>,
        choices: &mut dyn Choices,
    ) -> Action {
        let latency = Distribution::Uniform(Span::from_millis(5), Span::from_millis(choices.amount(20, 400)));
        let loss = Ratio { numerator: choices.amount(1, self.max_loss_percent) as u32, denominator: 100 };
        let is_lossy = choices.one_in(2);
        Action::Network {
            between,
            latency: (!is_lossy).then_some(latency),
            loss: is_lossy.then_some(loss),
            drop: Vec::new(),
            refuse: false,
            reset: choices.one_in(4),
            bandwidth: None,
            one_way: false,
            length,
        }
    }
}

fn clock_fault(node: Target, length: Option<Span>, choices: &mut dyn Choices) -> Action {
    let jump = Shift { back: choices.one_in(2), by: Span::from_millis(choices.amount(100, 20_000)) };
    let drift = Ppm(choices.amount(0, 20_000) as i32 - 10_000);
    let jumps = choices.one_in(2);
    Action::Clock { node, jump: jumps.then_some(jump), drift: (!jumps).then_some(drift), length }
}

fn disk_fault(node: Target, length: Option<Span>, choices: &mut dyn Choices) -> Action {
    let slow = FsyncFault::Slow(Distribution::Constant(Span::from_millis(choices.amount(20, 2_000))));
    let faults = [Some(FsyncFault::Stall), Some(slow), Some(FsyncFault::Fail), None];
    let fsync = faults[choices.index(faults.len())].clone();
    Action::Disk { node, full: fsync.is_none(), writes_stall: false, fsync, length }
}
