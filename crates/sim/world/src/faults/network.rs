//! Faults of the network: partitions, cuts and degraded links. Each function returns the steps that undo its fault.

use rcsim_devices::{Degradation, HostIx, RuleAim, RuleId};
use rcsim_observe::Direction;
use rcsim_protocol::bus::MessageKind;
use rcsim_scenario::{Action, Aim, Target, Traffic};

use super::Undo;
use crate::payload::message_class;
use crate::quantities::{duration_sampler, per_million};
use crate::timeline::ClusterContext;
use crate::view::EntryRun;

pub(super) fn start_partition(
    sides: &[Vec<Target>],
    run: EntryRun,
    cx: &mut ClusterContext<'_>,
) -> Vec<Undo> {
    let sides = resolve_and_record_sides(sides, Direction::Across, run, cx);
    let rule = cx.io.network.partition(&sides);
    track_network_rule(rule, run, cx)
}

/// Blocks all traffic in one direction.
pub(super) fn cut_one_way(
    from: &Target,
    to: &Target,
    run: EntryRun,
    cx: &mut ClusterContext<'_>,
) -> Vec<Undo> {
    let sides = resolve_and_record_sides(&[vec![from.clone()], vec![to.clone()]], Direction::OneWay, run, cx);
    let rule = cx.io.network.cut(&sides[0], &sides[1]);
    track_network_rule(rule, run, cx)
}

/// Delays or drops traffic between two sets of hosts: all of it, or selected kinds of messages.
pub(super) fn degrade_links(
    action: &Action,
    (one, other): &(Target, Target),
    is_one_way: bool,
    run: EntryRun,
    cx: &mut ClusterContext<'_>,
) -> Vec<Undo> {
    let direction = if is_one_way { Direction::OneWay } else { Direction::BothWays };
    let sides = resolve_and_record_sides(&[vec![one.clone()], vec![other.clone()]], direction, run, cx);
    let mut how = to_degradation(action);
    if let Some(Aim::Messages(aim)) = cx.io.plan[run.entry].aim {
        how.aim = Some(RuleAim { skip: aim.skip, skip_bytes: aim.skip_bytes, resets: aim.resets });
    }
    let one = &sides[0];
    let other = &sides[1];
    let network = &mut cx.io.network;
    let rule = match is_one_way {
        true => network.degrade_one_way(one, other, how),
        false => network.degrade(one, other, how),
    };
    if let Action::Network { reset: true, .. } = action {
        let connections = network.reset_between(one, other, cx.schedule);
        cx.ledger.count_effect(run.entry, "connections_reset", connections.into());
    }
    track_network_rule(rule, run, cx)
}

/// Resolves the sides of a network fault to hosts, and records them in the ledger.
pub(super) fn resolve_and_record_sides(
    sides: &[Vec<Target>],
    direction: Direction,
    run: EntryRun,
    cx: &mut ClusterContext<'_>,
) -> Vec<Vec<HostIx>> {
    let fixed = cx.triggers.replay().sides(run, cx.io);
    let sides = fixed.unwrap_or_else(|| cx.members().resolve_sides(sides, run));
    cx.ledger.record_sides(run.entry, &sides, direction, cx.io);
    sides
}

/// Credits the timeline entry with the effects of a network rule, and returns the step that lifts the rule.
pub(super) fn track_network_rule(rule: RuleId, run: EntryRun, cx: &mut ClusterContext<'_>) -> Vec<Undo> {
    cx.ledger.track_network_rule(run.entry, rule);
    vec![Undo::LiftNetworkRule(rule)]
}

/// Converts a `network` or `messages` action to the settings of the simulated network.
fn to_degradation(action: &Action) -> Degradation {
    let classes =
        |kinds: &[MessageKind]| kinds.iter().map(|kind| message_class(Traffic::Bus(*kind))).collect();
    match action {
        Action::Network { latency, loss, drop, refuse, reset, bandwidth, .. } => Degradation {
            latency: latency.as_ref().map(duration_sampler),
            loss_per_million: loss.map(per_million),
            bandwidth: bandwidth.map(|bandwidth| bandwidth.0),
            drop: classes(drop),
            refuse: *refuse,
            has_reset: *reset,
            ..Degradation::default()
        },
        Action::Messages { only, count, latency, loss, drop, .. } => Degradation {
            only: only.iter().map(|traffic| message_class(*traffic)).collect(),
            count: *count,
            latency: latency.as_ref().map(duration_sampler),
            loss_per_million: loss.map(per_million),
            drop: classes(drop),
            ..Degradation::default()
        },
        _ => Degradation::default(),
    }
}
