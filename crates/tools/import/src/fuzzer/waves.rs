//! Waves of failovers and kills as a timeline.
//!
//! The operations of a wave begin together. An operation that follows another one waits for its end: a kill is over at once,
//! a failover when a new primary is there and the members of the shard are linked to it.

use rcsim_scenario::{Action, Argument, Count, Expectation, Span, Target};

use super::deployment::Deployment;
use super::plan::{Plan, Validation, linked, seen, since};

/// How long a failover usually takes.
const USUAL_FAILOVER: Span = Span::from_secs(3);
/// How long after a promotion the old primary knows of it.
const NOTICE: Span = Span::from_millis(500);
/// How long a process that got SIGTERM may take to end.
const GRACE: Span = Span::from_secs(10);

/// Operations that begin together, and what is checked after them.
pub(super) struct Wave {
    pub(super) operations: Vec<WaveOperation>,
    pub(super) validation: Validation,
}

/// An operation of a wave.
pub(super) struct WaveOperation {
    pub(super) kind: WaveOperationKind,
    /// Counted from the beginning of the wave, or from the end of the operation that it follows.
    pub(super) delay: Span,
    /// The operation that it follows, by its position in the wave; they never follow each other in a circle.
    pub(super) after: Option<usize>,
}

/// What an operation does.
pub(super) enum WaveOperationKind {
    /// CLUSTER FAILOVER on a replica of a shard.
    Failover { shard: usize, replica: Target, force: bool, timeout: Span },
    /// The end of a process.
    Kill { victim: Target, is_gentle: bool },
}

impl WaveOperationKind {
    const fn word(&self) -> &'static str {
        match self {
            WaveOperationKind::Failover { .. } => "failover",
            WaveOperationKind::Kill { .. } => "kill",
        }
    }
}

/// Adds the waves to a timeline, each with its validation.
pub(super) fn add(waves: &[Wave], deployment: &Deployment, plan: &mut Plan) {
    let is_kill = |operation: &WaveOperation| matches!(operation.kind, WaveOperationKind::Kill { .. });
    let has_kills = waves.iter().flat_map(|wave| &wave.operations).any(is_kill);
    for (index, wave) in waves.iter().enumerate() {
        let number = index + 1;
        let names = WaveNames { number, operations: &wave.operations };
        for (index, operation) in wave.operations.iter().enumerate() {
            let when = match operation.after {
                None => plan.next(operation.delay),
                Some(earlier) => names.behind(earlier, operation.delay, deployment),
            };
            add_operation(&names.of(index), when, &operation.kind, deployment, plan);
        }
        let ends = (0..wave.operations.len()).map(|index| names.end_of(index)).collect();
        let usual = (0..wave.operations.len()).map(|index| names.usual_end(index)).max();
        let timeouts = wave.operations.iter().map(|operation| match operation.kind {
            WaveOperationKind::Failover { timeout, .. } => timeout,
            WaveOperationKind::Kill { .. } => Span::ZERO,
        });
        plan.over(ends, usual.unwrap_or(Span::ZERO), timeouts.max().unwrap_or(Span::ZERO));
        // After kills there may be no replica left that could take over.
        let promoted = wave.operations.iter().filter_map(|operation| match operation.kind {
            WaveOperationKind::Failover { shard, .. } if !has_kills => Some(deployment.primary_of(shard)),
            _ => None,
        });
        let promoted = promoted.map(|node| Expectation::Event {
            name: "promoted".to_owned(),
            node: Some(node),
            count: Count::SOME,
        });
        plan.validate(&format!("wave-{number}-validation"), wave.validation, promoted.collect());
    }
}

fn add_operation(
    id: &str,
    when: rcsim_scenario::When,
    kind: &WaveOperationKind,
    deployment: &Deployment,
    plan: &mut Plan,
) {
    match kind {
        WaveOperationKind::Failover { shard, replica, force, timeout } => {
            plan.add(id, when, failover(replica.clone(), *force), true);
            let promoted = seen("promoted", deployment.primary_of(*shard), id, *timeout, NOTICE);
            plan.add(&format!("{id}-over"), promoted, Action::Check(Vec::new()), false);
        }
        WaveOperationKind::Kill { victim, is_gentle: false } => {
            plan.add(id, when, Action::Crash(victim.clone()), true);
        }
        WaveOperationKind::Kill { victim, is_gentle: true } => {
            plan.add(id, when, Action::Stop { who: victim.clone(), grace: GRACE }, true);
        }
    }
}

/// CLUSTER FAILOVER on these nodes.
pub(super) fn failover(node: Target, force: bool) -> Action {
    let words = ["CLUSTER", "FAILOVER"].into_iter().chain(force.then_some("FORCE"));
    Action::Command { node, argv: words.map(|word| Argument::Text(word.to_owned())).collect(), reply: None }
}

/// The ids of the entries of a wave.
struct WaveNames<'w> {
    number: usize,
    operations: &'w [WaveOperation],
}

impl WaveNames<'_> {
    fn of(&self, index: usize) -> String {
        format!("wave-{}-{}-{}", self.number, self.operations[index].kind.word(), index + 1)
    }

    /// The entry that acts when an operation is over.
    fn end_of(&self, index: usize) -> String {
        match self.operations[index].kind {
            WaveOperationKind::Failover { .. } => format!("{}-over", self.of(index)),
            WaveOperationKind::Kill { .. } => self.of(index),
        }
    }

    /// This long after the end of an operation.
    fn behind(&self, index: usize, delay: Span, deployment: &Deployment) -> rcsim_scenario::When {
        let end = [self.end_of(index)];
        match self.operations[index].kind {
            WaveOperationKind::Failover { shard, timeout, .. } => {
                linked(deployment.members_of(shard), &end, timeout, delay)
            }
            WaveOperationKind::Kill { .. } => since(&end, delay),
        }
    }

    /// When an operation usually ends, counted from the beginning of the wave.
    fn usual_end(&self, index: usize) -> Span {
        let WaveOperation { delay, after, .. } = &self.operations[index];
        let begin = after.map_or(Span::ZERO, |earlier| self.usual_end(earlier)).saturating_add(*delay);
        // A killed primary is replaced, too.
        begin.saturating_add(USUAL_FAILOVER)
    }
}
