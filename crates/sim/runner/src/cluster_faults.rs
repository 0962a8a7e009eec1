//! Tells which entries of the timeline disturb the cluster, and for how long after their end.

use rcsim_check::Checks;
use rcsim_observe::{Event, Record};
use rcsim_scenario::{Action, Argument, Entry, Target};

/// What a record means for the time limits of the invariants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It is the start or the end of an entry that does not disturb the cluster, such as the pause of a client.
    OutsideCluster,
    /// It ends a latency fault. The messages that were delayed still arrive until this time, in ns.
    LateMessages(u64),
    /// The checkers can tell it themselves.
    Plain,
}

/// The faults of a run.
#[derive(Clone, Default)]
pub(crate) struct ClusterFaults {
    /// For each fault, by the number that events give it: the longest delay of a message in ns, or `None` if the fault
    /// does not disturb the cluster.
    delays_ns: Vec<Option<u64>>,
    /// The number of timeline entries that were read. A steered run adds entries.
    entries: usize,
    /// When the last fault that disturbs the cluster ended, in ns.
    ended_ns: Option<u64>,
}

impl ClusterFaults {
    pub(crate) fn observe(&mut self, record: &Record, timeline: &[Entry]) -> Effect {
        match record.event {
            Event::FaultStarted { fault } if self.delay_ns(fault, timeline).is_none() => {
                Effect::OutsideCluster
            }
            Event::FaultEnded { fault } => {
                let Some(delay_ns) = self.delay_ns(fault, timeline) else { return Effect::OutsideCluster };
                self.ended_ns = Some(record.at_ns);
                match delay_ns {
                    0 => Effect::Plain,
                    _ => Effect::LateMessages(record.at_ns.saturating_add(delay_ns)),
                }
            }
            // The ends of all healed faults come first.
            Event::Healed if self.ended_ns != Some(record.at_ns) => Effect::OutsideCluster,
            _ => Effect::Plain,
        }
    }

    fn delay_ns(&mut self, fault: u32, timeline: &[Entry]) -> Option<u64> {
        let faults = timeline[self.entries..].iter().filter(|entry| entry.checks().is_none());
        self.delays_ns.extend(faults.map(|entry| disturbs(entry).then(|| longest_delay_ns(&entry.action))));
        self.entries = timeline.len();
        self.delays_ns[fault as usize]
    }
}

/// Whether an entry can disturb a node or the traffic between two nodes.
pub fn disturbs(entry: &Entry) -> bool {
    match &entry.action {
        Action::Session(session) => {
            !session.commands().flatten().all(|line| is_ordinary(&line.words().concat()))
        }
        // These hit only an application.
        Action::Exec { .. } | Action::LoseReply(_) | Action::ResetConnection(_) => false,
        Action::Crash(who)
        | Action::Restart { who, .. }
        | Action::Stop { who, .. }
        | Action::Slow { node: who, .. }
        | Action::Pause { who, .. }
        | Action::Resume(who) => may_be_node(who),
        Action::Partition { groups, .. } => {
            groups.iter().filter(|group| group.iter().any(may_be_node)).count() > 1
        }
        Action::Cut { from: one, to: other, .. }
        | Action::Network { between: (one, other), .. }
        | Action::Messages { between: (one, other), .. } => may_be_node(one) && may_be_node(other),
        Action::Clock { node, .. } if !may_be_node(node) => false,
        Action::Clock { jump: Some(jump), drift: None, .. } => jump.by.as_millis() > Checks::TINY_JUMP_MS,
        Action::Command { argv, .. } => !is_ordinary(argv),
        // The faults that `heal` ends have their own records.
        Action::Heal | Action::Backup(_) => false,
        _ => true,
    }
}

/// Whether a command only reads the state of a node, or uses keys as any client does.
fn is_ordinary(argv: &[Argument]) -> bool {
    let word = |index: usize| match argv.get(index) {
        Some(Argument::Text(given)) => given.as_bytes(),
        _ => &[],
    };
    !rcsim_world::is_administration(word(0), word(1))
}

fn may_be_node(target: &Target) -> bool {
    match target {
        Target::Client(_) | Target::Terminal(_) | Target::Sender => false,
        Target::List(targets) => targets.iter().any(may_be_node),
        _ => true,
    }
}

fn longest_delay_ns(action: &Action) -> u64 {
    match action {
        Action::Network { latency: Some(latency), .. } | Action::Messages { latency: Some(latency), .. } => {
            rcsim_world::longest_time_ns(latency)
        }
        Action::LagReplicas { by, .. } => by.as_nanos(),
        _ => 0,
    }
}
