//! Crashes and hangs that real servers are known to have (S21). One that its crash report alone identifies needs no code
//! here: its record has the key `crash`.

use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, EventKind, Place, Record};
use rcsim_protocol::NodeIx;
use rcsim_protocol::settings::DisklessLoad;

use super::detector::{Detector, Mark, Scene, Violation, weakness};
use crate::facts::own_role::master_of;

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "X-29",
        &["S21"],
        "the master died while it deleted the keys of a lost slot, and its writes were paused",
        |violation, scene| exit(ExitCause::DeletionWhilePaused, violation, scene),
    ),
    weakness(
        "X-30",
        &["S21"],
        "the master died in EXEC, at a command that has to wait for replicas",
        |violation, scene| exit(ExitCause::WaitInTransaction, violation, scene),
    ),
    weakness(
        "X-31",
        &["S21"],
        "the target died at the start of an atomic slot migration, and had a key in one of the slots",
        |violation, scene| exit(ExitCause::ImportIntoUsedSlot, violation, scene),
    ),
    weakness(
        "X-35",
        &["S21"],
        "the target died while it told its replicas of a failed slot import, and its writes were paused",
        |violation, scene| exit(ExitCause::ImportFailedWhilePaused, violation, scene),
    ),
    weakness(
        "X-50",
        &["S21"],
        "the server died in a key lookup outside of a command, while it routed a command or woke a blocked client",
        lookup_outside_command,
    ),
    weakness(
        "X-51",
        &["S21"],
        "the master died at the timeout of a blocked client, while its shutdown waited for replicas",
        timeout_in_shutdown,
    ),
    weakness(
        "X-54",
        &["S21"],
        "the server still had a replica when it freed its backlog at the end of a full sync, and was demoted after it had \
         served one; for two minutes after that one began, or after time 0 if the server has run since the warm-up and \
         its crash report counts a kept snapshot channel",
        lingering_channel,
    ),
    weakness(
        "X-55",
        &["S21"],
        "the replica died of SIGSEGV in the handler of a connection, right after it logged that the PSYNC on the main \
         channel of a dual-channel sync had failed",
        reset_main_channel,
    ),
    weakness(
        "X-63",
        &["S21"],
        "the server hung in its search for a shard ID while its node table had a cycle of replicas, and another replica \
         whose masters lead into that cycle had just started and could reach it; for one node timeout after that start",
        restart_below_cycle,
    ),
    weakness(
        "X-64",
        &["S21"],
        "a demoted master failed the assertion against replication cycles after an old message had listed its promoted \
         successor as its replica; until either changes its role in that node's table",
        assertion_in_cycle,
    ),
    weakness(
        "X-68",
        &["S21"],
        "the server died at the lookup of a channel, while SUNSUBSCRIBE or CLIENT KILL in a transaction ended all of a \
         client's subscriptions, or while it closed a subscriber's connection during a busy script",
        channel_in_other_slot,
    ),
    weakness(
        "X-70",
        &["S21"],
        "the server died of a signal while ZRANGESTORE measured the memory of its source",
        freed_source,
    ),
    weakness(
        "X-71",
        &["S21"],
        "the server hung in its search for a shard ID after a restarted replica had replaced its master; for as long as \
         its node table lists that master as a replica of the promoted node",
        late_first_ping,
    ),
    weakness(
        "X-72",
        &["S21"],
        "a replica with repl-diskless-load swapdb failed the assertion on an empty slot while it read a slot import from \
         the snapshot of a new master; until it has synced with that master",
        import_into_old_keys,
    ),
    weakness(
        "X-73",
        &["S21"],
        "a demoted master hung in CLUSTER SHARDS or while it checked its access to a slot's keys, after an old message had \
         listed its promoted successor as its replica; until either changes its role in that node's table",
        command_in_cycle,
    ),
];

/// A master keeps the snapshot channel of a replica for 60 s after it has closed, and a sync may take as long again.
const LINGERING_NS: u64 = 120_000_000_000;

/// A binary shows no flag of a client, so the evidence is the place of the crash and its caller.
fn lookup_outside_command(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let report = scene.world.crash_report(violation.places[0])?;
    let is_outside = |pair: &[String]| match (pair[0].as_str(), pair[1].as_str()) {
        ("getNodeByQuery" | "handleClientsBlockedOnKeys", _) => true,
        // A build may lack the name of the function that wakes clients. A command would be below `call`.
        (caller, "processCommand") => is_unnamed(caller),
        _ => false,
    };
    let is_it = report.signature == "SIGSEGV in lookupKey" && report.stack.windows(2).take(4).any(is_outside);
    if is_it { exit(ExitCause::Signal, violation, scene) } else { None }
}

fn timeout_in_shutdown(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let report = scene.world.crash_report(place)?;
    let last = scene
        .last_of(place, &[EventKind::Started, EventKind::ShutdownWaits, EventKind::ShutdownCancelled])?;
    let is_it = report.signature.contains("Unknown btype in replyToBlockedClientTimedOut")
        && last.event == Event::ShutdownWaits;
    if is_it { exit(ExitCause::Assertion, violation, scene) } else { None }
}

/// A build may split off the body of `readSyncBulkPayload`, which then has no name. The other callers have one.
fn lingering_channel(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let report = scene.world.crash_report(place)?;
    // The crash report has this line only if the server still keeps a channel.
    let keeps_channel = report.lines.iter().any(|line| line.starts_with("replicas_waiting_psync:"));
    let names: Vec<&str> = report.stack.iter().map(String::as_str).filter(|name| !is_unnamed(name)).collect();
    let caller = match names[..] {
        ["freeReplicationBacklog", next, ..] if keeps_channel && next.starts_with("ae") => next,
        _ => "readSyncBulkPayload",
    };
    assertion("listLength(server.replicas) == 0", caller, violation, scene)?;
    let mut life = scene.records(place).take_while(|it| it.event.kind() != EventKind::Started);
    let demotion = life.find(|it| matches!(it.event, Event::Reconfigured { was_master: true, .. }))?;
    if let Some(sync) = life.find(|it| it.event.kind() == EventKind::FullResync) {
        return Some(Mark::of(sync).until(sync.at_ns + LINGERING_NS));
    }
    // A sync of the warm-up has no record.
    let is_it = keeps_channel && scene.last_of(place, &[EventKind::Started]).is_none();
    is_it.then(|| Mark::of(demotion).until(LINGERING_NS))
}

/// The functions of this crash have no exported names.
fn reset_main_channel(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let report = scene.world.crash_report(place)?;
    let abort = scene.last_of(place, &[EventKind::SyncAborted])?;
    let is_it = report.signature.starts_with("SIGSEGV")
        && report.lines.iter().any(|line| line.contains("Main channel psync result"))
        && report.stack.iter().find(|name| !is_unnamed(name)).is_some_and(|name| name.starts_with("ae"));
    let mark = Mark::of(abort).until(abort.at_ns + scene.facts.timing.cron_ns);
    exit(ExitCause::Signal, violation, scene).and(is_it.then_some(mark))
}

/// Valkey 8.1 does not notice that the lookup has failed, and deletes from an uninitialised pointer.
fn channel_in_other_slot(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let report = scene.world.crash_report(violation.places[0])?;
    let has = |function: &str| report.stack.iter().any(|name| name == function);
    let names: Vec<&str> = report.stack.iter().map(String::as_str).filter(|name| !is_unnamed(name)).collect();
    let (why, text) = match names[..] {
        ["pubsubUnsubscribeChannel", ..] => (ExitCause::Assertion, "'de != NULL'"),
        ["getKeySlot", "pubsubUnsubscribeChannel", ..] => (ExitCause::Assertion, "current_client->slot'"),
        ["dictDelete", "pubsubUnsubscribeChannel", ..] => (ExitCause::Signal, "SIGSEGV"),
        _ => return None,
    };
    let is_in_transaction = (has("sunsubscribeCommand") || has("clientCommand") || has("clientKillCommand"))
        && has("execCommand");
    let is_in_script =
        names.iter().skip_while(|name| **name != "freeClient").any(|name| *name == "scriptInterrupt");
    let is_it = report.signature.contains(text)
        && has("pubsubUnsubscribeAllChannelsInternal")
        && (is_in_transaction || is_in_script);
    if is_it { exit(why, violation, scene) } else { None }
}

/// The evidence is the place of the loop, and the state in which the first PING of a replica must hang the server.
fn restart_below_cycle(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    // Valkey also searches in `updateShardId`, which has no name in a stripped build.
    packet_loop(violation, scene)
        .filter(|name| follows_masters(name) || *name == "updateShardId" || is_unnamed(name))?;
    let place = violation.places[0];
    scene.all_running().filter(|(other, _)| *other != place).find_map(|(other, replica)| {
        let start = scene.last_of(other, &[EventKind::Started])?;
        if scene.now_ns > start.at_ns + scene.facts.timing.node_timeout_ns || !scene.connected(place, other) {
            return None;
        }
        let mut chain = vec![master_of(replica)?];
        loop {
            let (change, master) = seen_master(place, *chain.last()?, scene)?;
            if master == replica.me() {
                return None;
            }
            if chain.contains(&master) {
                return Some(Mark::of(change));
            }
            chain.push(master);
        }
    })
}

/// The late PING closes the cycle and hangs the server at once, so only the other half of the cycle has an event.
fn late_first_ping(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    packet_loop(violation, scene).filter(|name| follows_masters(name))?;
    let place = violation.places[0];
    scene.facts.places().filter(|other| *other != place).find_map(|other| {
        let promotion = scene.last_of(other, &[EventKind::Promoted])?;
        let Event::Promoted { old_master: Some(old_master), .. } = promotion.event else { return None };
        scene.records_until(other, promotion.at_ns).find(|it| it.event.kind() == EventKind::Started)?;
        let (change, master) = seen_master(place, old_master, scene)?;
        (scene.world.place_of(master) == Some(other) && change.at_ns >= promotion.at_ns)
            .then(|| Mark::of(change))
    })
}

/// The function in which the server has just hung, if it was handling a bus packet.
fn packet_loop<'a>(violation: &Violation, scene: Scene<'a>) -> Option<&'a str> {
    exit(ExitCause::Watchdog, violation, scene)?;
    let (function, callers) = scene.world.crash_report(violation.places[0])?.stack.split_first()?;
    callers.iter().any(|name| name == "clusterProcessPacket").then_some(function)
}

/// Whether a function walks along a chain of masters. Optimised builds have inlined the first two in the third.
fn follows_masters(function: &str) -> bool {
    matches!(function, "clusterNodeGetMaster" | "clusterNodeGetPrimary" | "clusterProcessPingExtensions")
}

/// With any other setting, the old keys are gone before the load, so the same assertion would be another bug.
fn import_into_old_keys(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let place = violation.places[0];
    let below = |caller: &str| assertion("hashtableSize(ht) == 0", caller, violation, scene);
    below("clusterRDBLoadSlotImport").and(below("replicaLoadPrimaryRDBFromSocket"))?;
    let change = scene.last_of(place, &[EventKind::Reconfigured, EventKind::ReplicationUp])?;
    let is_it = change.event.kind() == EventKind::Reconfigured
        && scene.world.last_settings(place)?.repl_diskless_load == DisklessLoad::SwapDb;
    is_it.then(|| Mark::of(change).at_fault(place, scene.now_ns))
}

fn assertion_in_cycle(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    exit(ExitCause::Assertion, violation, scene)?;
    let place = violation.places[0];
    scene.world.crash_report(place).filter(|it| it.signature.contains("'primary->replicaof == "))?;
    successor_listed_as_replica(place, scene)
}

/// An optimised build has inlined the walk along the chain of masters.
fn command_in_cycle(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    exit(ExitCause::Watchdog, violation, scene)?;
    let place = violation.places[0];
    let function =
        scene.world.crash_report(place)?.stack.iter().find(|name| *name != "clusterNodeGetMaster")?;
    let follows_chain =
        matches!(function.as_str(), "clusterCanAccessKeysInSlot" | "addShardReplyForClusterShards");
    if follows_chain { successor_listed_as_replica(place, scene) } else { None }
}

/// The message was old if the successor is still a master. The events of one iteration are in no reliable order.
fn successor_listed_as_replica(place: Place, scene: Scene<'_>) -> Option<Mark> {
    let demotion =
        scene.last_of(place, &[EventKind::Started, EventKind::Promoted, EventKind::Reconfigured])?;
    let Event::Reconfigured { master: successor, was_master: true, .. } = demotion.event else { return None };
    let (change, master) = seen_master(place, successor, scene)?;
    let role =
        scene.last_of(scene.world.place_of(successor)?, &[EventKind::Promoted, EventKind::Reconfigured])?;
    let is_it = scene.world.place_of(master) == Some(place)
        && change.at_ns >= demotion.at_ns
        && role.event.kind() == EventKind::Promoted;
    is_it.then(|| Mark::of(change))
}

/// The report has no arguments, so the evidence is the stack. The destination is measured further down, where it is set
/// or deleted. A build may have inlined `kvobjAllocSize` or `zrangeGenericCommand`.
fn freed_source(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let report = scene.world.crash_report(violation.places[0])?;
    let command = report.stack.iter().position(|name| name == "zrangestoreCommand")?;
    let callee = report.stack[..command].iter().rfind(|name| name.as_str() != "zrangeGenericCommand")?;
    let is_it = matches!(callee.as_str(), "kvobjAllocSize" | "zsetAllocSize");
    if is_it { exit(ExitCause::Signal, violation, scene) } else { None }
}

/// The master of a node in the table of the last process at a place, with the record of that change. The table ends with
/// its process, so a role that has not changed since the start is unknown. Removing either node ends the relation.
fn seen_master<'a>(place: Place, node: NodeIx, scene: Scene<'a>) -> Option<(&'a Record, NodeIx)> {
    let is_myself = scene.world.place_of(node) == Some(place);
    let mut life = scene.records(place).take_while(|it| it.event.kind() != EventKind::Started);
    let mut removed = Vec::new();
    let (change, master) = life.find_map(|record| match record.event {
        Event::NodeRemoved { node: subject, .. } => {
            removed.push(subject);
            None
        }
        Event::RoleSeen { node: subject, master, .. } if subject == node => Some((record, master)),
        Event::Reconfigured { master, .. } if is_myself => Some((record, Some(master))),
        Event::Promoted { .. } if is_myself => Some((record, None)),
        _ => None,
    })?;
    let master = master?;
    (!removed.contains(&node) && !removed.contains(&master)).then_some((change, master))
}

/// The present event, if the server has failed an assertion with this text below this function.
fn assertion(condition: &str, caller: &str, violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    exit_at(ExitCause::Assertion, condition, &[caller], violation, scene)
}

/// The present event, if it is an exit for this reason, whose report has this text and all these functions.
pub(super) fn exit_at(
    why: ExitCause,
    text: &str,
    frames: &[&str],
    violation: &Violation,
    scene: Scene<'_>,
) -> Option<Mark> {
    let report = scene.world.crash_report(violation.places[0])?;
    let has_frames = frames.iter().all(|frame| report.stack.iter().any(|name| name == frame));
    if has_frames && report.signature.contains(text) { exit(why, violation, scene) } else { None }
}

/// Whether a frame is only an offset in the binary.
fn is_unnamed(frame: &str) -> bool {
    frame.starts_with("+0x")
}

/// The present event, if it is an exit for this reason.
fn exit(why: ExitCause, violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let record = scene.records(violation.places[0]).next()?;
    (record.event == Event::Exited { why }).then(|| Mark::of(record))
}

#[cfg(test)]
mod tests;
