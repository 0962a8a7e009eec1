//! The faults that are made for one request: those of its connection, its write, its slot and its shard.

use rcsim_devices::{Degradation, HostIx};
use rcsim_engine::DurationSampler;
use rcsim_observe::{Direction, Place};
use rcsim_protocol::{Command, Slot, key_slot};
use rcsim_scenario::{FailoverOption, RequestMoment, Span, Target, Traffic};

use super::Undo;
use super::network::track_network_rule;
use super::procedure::{Procedure, Step, migrate};
use crate::io::{Hit, host_of};
use crate::payload::message_class;
use crate::timeline::ClusterContext;
use crate::view::EntryRun;

pub(super) fn reset_connection(run: EntryRun, cx: &mut ClusterContext<'_>) {
    let Ok((hit, node)) = hit_of(run, cx) else { return };
    cx.ledger.record_sides(run.entry, &[vec![host_of(node)], vec![hit.host]], Direction::OneWay, cx.io);
    let was_open = cx.io.reset_connection(&hit, cx.schedule);
    cx.ledger.count_effect(run.entry, "connections_reset", was_open.into());
}

/// The write is on its way to the replicas when its reply leaves, so a cut at this moment keeps it from them.
pub(super) fn lose_write(
    away: Option<Span>,
    run: EntryRun,
    cx: &mut ClusterContext<'_>,
) -> Result<Procedure, String> {
    let (hit, master) = hit_of(run, cx)?;
    let (replica, slot) = successor(host_of(master), cx)?;
    cx.ledger.record_targets(run.entry, &[host_of(master)], cx.io);
    cx.io.last_targets.insert(cx.io.plan[run.entry].id.clone(), vec![host_of(master)]);
    let replicas = cx.members().replicas_of_host(host_of(master));
    let cut = cx.io.network.cut(&[host_of(master)], &replicas);
    cx.io.release_replies(hit.conn, cx.schedule);
    cx.io.requests.note_trouble(hit.host, cx.schedule.now().0);
    cx.host(master).crash();
    let mut steps = promotion(replica, slot, FailoverOption::Takeover).to_vec();
    steps.push(Step::Release("processes"));
    steps.extend(
        away.into_iter().flat_map(|away| [Step::Rest(Some(cx.schedule.now() + away)), Step::Restart(master)]),
    );
    Ok(Procedure::new(cx.ledger.latest_execution(run.entry), steps, Some(cut)))
}

pub(super) fn fail_over(
    who: &Target,
    option: FailoverOption,
    run: EntryRun,
    cx: &mut ClusterContext<'_>,
) -> Result<Procedure, String> {
    let mut steps = Vec::new();
    for node in cx.members().resolve_target(who, run) {
        let (replica, slot) = successor(node, cx)?;
        cx.ledger.record_targets(run.entry, &[host_of(replica)], cx.io);
        steps.extend(promotion(replica, slot, option));
    }
    if steps.is_empty() {
        return Err(format!("{who} is no node now"));
    }
    steps.push(Step::Release("failovers"));
    Ok(Procedure::new(cx.ledger.latest_execution(run.entry), steps, None))
}

pub(super) fn move_slot(
    is_half: bool,
    stop: Option<Span>,
    run: EntryRun,
    cx: &mut ClusterContext<'_>,
) -> Result<Procedure, String> {
    let key = hit_of(run, cx)?.0.key.unwrap_or_default();
    let slot = key_slot(&key);
    let members = cx.members();
    let with_id = |host| {
        let place = cx.io.directory.place_of(host)?;
        Some((place, cx.io.registry.id(cx.io.node_ids.latest_node_id_on(place)?).to_string()))
    };
    let (from, from_id) =
        members.master_of_slot(slot).and_then(with_id).ok_or(format!("slot {slot} has no master"))?;
    let others = members.live_masters().into_iter().filter_map(with_id).filter(|(other, _)| *other != from);
    let (to, to_id) = others.min_by_key(|(other, _)| *other < from).ok_or("there is no other master")?;
    let set_slot = |state, id: &str| Command::new(["CLUSTER", "SETSLOT", &slot.to_string(), state, id]);
    let mut steps = vec![
        Step::Send(to, set_slot("IMPORTING", &from_id)),
        Step::Send(from, set_slot("MIGRATING", &to_id)),
    ];
    if is_half {
        let end = stop.map(|stop| cx.schedule.now() + stop);
        steps.extend([Step::Send(from, migrate(&[key], to, cx)), Step::Release("slots"), Step::Rest(end)]);
    }
    steps.extend([
        Step::MoveKeys(slot, from, to),
        Step::Send(to, set_slot("NODE", &to_id)),
        // After its last slot the source may be a replica already.
        Step::Offer(from, set_slot("NODE", &to_id)),
        Step::AwaitNews(slot, to),
    ]);
    steps.extend((!is_half).then_some(Step::Release("slots")));
    cx.ledger.record_targets(run.entry, &[host_of(from), host_of(to)], cx.io);
    Ok(Procedure::new(cx.ledger.latest_execution(run.entry), steps, None))
}

pub(super) fn lag_replicas(who: &Target, by: Span, run: EntryRun, cx: &mut ClusterContext<'_>) -> Vec<Undo> {
    let members = cx.members();
    let masters =
        Vec::from_iter(members.resolve_target(who, run).into_iter().map(|it| members.master_of_host(it)));
    let replicas = Vec::from_iter(masters.iter().flat_map(|master| members.replicas_of_host(*master)));
    let only = [message_class(Traffic::Replication)].into_iter().collect();
    let latency = Some(DurationSampler::Constant(by));
    let rule = cx.io.network.degrade_one_way(
        &masters,
        &replicas,
        Degradation { only, latency, ..Degradation::default() },
    );
    let places = Vec::from_iter(replicas.iter().filter_map(|host| cx.io.directory.place_of(*host)));
    cx.io.requests.set_misleading(run.entry, &places);
    cx.ledger.record_sides(run.entry, &[masters, replicas], Direction::OneWay, cx.io);
    track_network_rule(rule, run, cx)
}

/// Whether a fault has paused the process that was about to send the request or its reply.
pub(super) fn pauses_its_request(entry: usize, undo: &[Undo], cx: &ClusterContext<'_>) -> bool {
    let holder = cx.io.requests.hit(entry).and_then(|hit| match hit.moment {
        RequestMoment::Before => Some(hit.host),
        RequestMoment::BeforeReply => hit.node.map(host_of),
        RequestMoment::After => None,
    });
    undo.iter().any(|step| matches!(step, Undo::Resume(host, _) if Some(*host) == holder))
}

fn hit_of(run: EntryRun, cx: &ClusterContext<'_>) -> Result<(Hit, Place), String> {
    let hit = cx.io.requests.hit(run.entry).and_then(|hit| Some((hit.clone(), hit.node?)));
    hit.ok_or_else(|| "it has no request".to_owned())
}

/// The node itself if it is a replica, or else its first replica; with a slot of their shard.
fn successor(node: HostIx, cx: &ClusterContext<'_>) -> Result<(Place, Slot), String> {
    let members = cx.members();
    let name = cx.io.directory.name(node);
    let replicas =
        if members.master_of_host(node) == node { members.replicas_of_host(node) } else { vec![node] };
    let replica = replicas.into_iter().find_map(|host| cx.io.directory.place_of(host));
    let replica = replica.ok_or(format!("{name} has no running replica"))?;
    let slot = cx.hosts[replica]
        .node()
        .and_then(|view| view.peer(view.peer(view.me())?.master?)?.slots.iter().next());
    Ok((replica, slot.ok_or(format!("the shard of {name} has no slots"))?))
}

fn promotion(replica: Place, slot: Slot, option: FailoverOption) -> [Step; 3] {
    [Step::Send(replica, option.command()), Step::AwaitOwner(slot, replica), Step::AwaitNews(slot, replica)]
}

/// Whether an entry has sent SIGTERM to a standalone server. That keeps serving until its next cron tick, so the
/// requests wait for the end of the entry, which comes with the end of the process.
pub(super) fn waits_for_shutdown(undo: &[Undo], cx: &ClusterContext<'_>) -> bool {
    undo.iter().any(|step| match step {
        Undo::KillIfRunning(place, _) => cx.io.directory.standalone_role(*place).is_some(),
        _ => false,
    })
}
