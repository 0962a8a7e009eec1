//! Actions, triggers and expectations, with the defaults that they have in a file.
//!
//! Episodes name hosts as a file does, because commands and scripts contain the same names.

use rcsim_protocol::bus::MessageKind;
use rcsim_scenario::{
    Action, Address, Argument, Awaited, CommandLine, DiskContents, Distribution, EventFilter, Expectation,
    FsyncFault, NodeRole, Ratio, ReplyPattern, SlotRange, Span, State, Target, Traffic,
};

use super::dice::ms;

/// A fault that ends or pauses processes.
pub(super) type Interruption = fn(Target) -> Action;

/// A node, or a selection such as `all` or `master-of:0`.
pub(super) fn host(name: &str) -> Target {
    rcsim_scenario::parse_target(name).expect("episodes name valid targets")
}

pub(super) fn hosts(names: &[String]) -> Target {
    list(group(names))
}

/// One side of a partition.
pub(super) fn group(names: &[String]) -> Vec<Target> {
    names.iter().map(|name| host(name)).collect()
}

/// A single member stands for itself.
pub(super) fn list(mut members: Vec<Target>) -> Target {
    if members.len() == 1 { members.remove(0) } else { Target::List(members) }
}

pub(super) fn stop(who: Target) -> Action {
    Action::Stop { who, grace: Span::from_secs(10) }
}

pub(super) fn pause(who: Target) -> Action {
    Action::Pause { who, length: None }
}

pub(super) fn restart(who: Target) -> Action {
    restart_at(who, Address::Same)
}

pub(super) fn restart_at(who: Target, address: Address) -> Action {
    Action::Restart { who, disk: DiskContents::Kept, address }
}

pub(super) fn restart_empty(who: Target) -> Action {
    Action::Restart { who, disk: DiskContents::Empty, address: Address::Same }
}

pub(super) fn partition(one: Vec<Target>, other: Vec<Target>) -> Action {
    Action::Partition { groups: vec![one, other], length: None }
}

/// A partition between one node and all other hosts.
pub(super) fn isolate(node: &str) -> Action {
    partition(vec![host(node)], vec![Target::Rest])
}

pub(super) fn cut(from: &str, to: &str) -> Action {
    Action::Cut { from: host(from), to: host(to), length: None }
}

pub(super) fn slow_loop(node: &str, each_loop_ms: u64) -> Action {
    Action::Slow { node: host(node), each_loop: ms(each_loop_ms), length: None }
}

pub(super) fn command(node: Target, words: &[&str]) -> Action {
    Action::Command { node, argv: words.iter().map(|word| Argument::from_text(word)).collect(), reply: None }
}

/// The recipients of a command that asks for a manual failover, such as CLUSTER FAILOVER or SHUTDOWN FAILOVER.
pub(super) fn failover_recipients(action: &Action) -> Option<&Target> {
    let Action::Command { node, argv, .. } = action else { return None };
    let is_failover = |word: &Argument| matches!(word, Argument::Text(text) if text == "FAILOVER");
    argv.iter().skip(1).any(is_failover).then_some(node)
}

/// A call of redis-cli, at which these lines are typed.
pub(super) fn cli(terminal: String, arguments: &str, typed: Vec<String>) -> Action {
    let line = CommandLine::new(arguments).expect("episodes close their quotes");
    Action::Cli { line, terminal, typed, exit: None, prints: Vec::new() }
}

/// A fault of a disk.
#[derive(Clone)]
pub(super) enum DiskFault {
    Fsync(FsyncFault),
    StalledWrites,
    Full,
}

impl DiskFault {
    pub(super) fn slow_fsync(length_ms: u64) -> DiskFault {
        DiskFault::Fsync(FsyncFault::Slow(Distribution::Constant(ms(length_ms))))
    }

    pub(super) fn at(self, node: &str) -> Action {
        let writes_stall = matches!(self, DiskFault::StalledWrites);
        let full = matches!(self, DiskFault::Full);
        let fsync = if let DiskFault::Fsync(fault) = self { Some(fault) } else { None };
        Action::Disk { node: host(node), fsync, writes_stall, full, length: None }
    }
}

/// A fault of a link, without its ends.
#[derive(Default)]
pub(super) struct LinkFault {
    latency: Option<Distribution>,
    loss: Option<Ratio>,
    drop: Vec<MessageKind>,
    refuse: bool,
    reset: bool,
    only: Vec<Traffic>,
    count: Option<u64>,
    one_way: bool,
}

impl LinkFault {
    pub(super) fn delay(latency_ms: u64) -> LinkFault {
        LinkFault { latency: Some(Distribution::Constant(ms(latency_ms))), ..LinkFault::default() }
    }

    pub(super) fn lose(percent: u32) -> LinkFault {
        LinkFault { loss: Some(Ratio { numerator: percent, denominator: 100 }), ..LinkFault::default() }
    }

    /// Drops this many messages of a kind, or all of them.
    pub(super) fn discard(kind: MessageKind, count: Option<u64>) -> LinkFault {
        LinkFault { drop: vec![kind], count, ..LinkFault::default() }
    }

    pub(super) fn reset() -> LinkFault {
        LinkFault { reset: true, ..LinkFault::default() }
    }

    pub(super) fn refuse() -> LinkFault {
        LinkFault { refuse: true, ..LinkFault::default() }
    }

    pub(super) fn reset_and_refuse() -> LinkFault {
        LinkFault { refuse: true, ..LinkFault::reset() }
    }

    /// Limits a delay to these messages.
    pub(super) fn only(self, traffic: &[Traffic]) -> LinkFault {
        LinkFault { only: traffic.to_vec(), ..self }
    }

    /// Limits the fault to this many messages.
    pub(super) fn first(self, count: u64) -> LinkFault {
        LinkFault { count: Some(count), ..self }
    }

    pub(super) fn one_way(self) -> LinkFault {
        LinkFault { one_way: true, ..self }
    }

    pub(super) fn between(self, one: &str, other: &str) -> Action {
        self.between_targets((host(one), host(other)))
    }

    pub(super) fn between_targets(self, between: (Target, Target)) -> Action {
        let LinkFault { latency, loss, drop, refuse, reset, only, count, one_way } = self;
        let bandwidth = None;
        let length = None;
        if only.is_empty() && count.is_none() {
            return Action::Network {
                between,
                latency,
                loss,
                drop,
                refuse,
                reset,
                bandwidth,
                one_way,
                length,
            };
        }
        Action::Messages { between, only, count, latency, loss, drop, one_way, length }
    }
}

/// The first event of this name, at any node or at the given one, and perhaps about another.
pub(super) fn event(name: &str, node: Option<&str>, about: Option<&str>) -> Awaited {
    let event =
        EventFilter { name: name.to_owned(), node: node.map(host), about: about.map(host), reason: None };
    Awaited::Event { event, nth: 1 }
}

/// States in the views of all nodes.
pub(super) fn states(states: &[State]) -> Awaited {
    Awaited::States { states: states.to_vec(), node: None }
}

/// A state in the views of all nodes, or of the given one.
pub(super) fn is_in(state: State, node: Option<&str>) -> Expectation {
    Expectation::Now { state, node: node.map(host) }
}

pub(super) fn is_master(node: &str) -> Expectation {
    Expectation::Role { node: host(node), is: NodeRole::Master, of: None }
}

pub(super) fn is_replica(node: &str, of: Option<&str>) -> Expectation {
    Expectation::Role { node: host(node), is: NodeRole::Replica, of: of.map(host) }
}

pub(super) fn owns(node: &str, slot: u16) -> Expectation {
    Expectation::Owner { slots: vec![SlotRange { first: slot, last: slot }], is: host(node) }
}

pub(super) fn equals(reply: impl ToString) -> ReplyPattern {
    ReplyPattern::Equals(reply.to_string())
}

/// A number within these bounds.
pub(super) fn within(at_least: u64, at_most: Option<u64>) -> ReplyPattern {
    ReplyPattern::Number { at_least: Some(at_least as i64), at_most: at_most.map(|most| most as i64) }
}

pub(super) fn contains(text: &str) -> ReplyPattern {
    ReplyPattern::Contains(text.to_owned())
}

/// An error that begins with this text.
pub(super) fn fails_with(text: &str) -> ReplyPattern {
    ReplyPattern::Error(text.to_owned())
}
