//! The end of a crossed plan: once the cluster is healthy again, it uses what the rounds may have damaged.
//!
//! Shards serve writes, scripts and WAIT, hand over by a manual failover and replace a dead master, and all nodes restart.
//! Only the first of these has an expectation. The invariants judge the rest, because they know when a failover is owed and what a
//! restart must keep. Each step waits for a healthy cluster, so none runs in one that has not recovered.

use rcsim_protocol::key_slot;
use rcsim_scenario::{Action, Aim, Entry, FaultTimes, MemberRole, Origin, State, Target};

use super::actions::{Interruption, event, host, restart, states, stop};
use super::script::Script;

const HEALTHY: [State; 5] =
    [State::Converged, State::ClusterOk, State::SlotsCovered, State::ReplicasAttached, State::EpochsDistinct];

/// The settings with which a healthy master may refuse a command, each with the errors that it may then return.
const RESTRICTIONS: [(&str, &[&str]); 5] = [
    ("min-replicas-to-write", &["NOREPLICAS"]),
    ("maxmemory", &["OOM"]),
    ("user", ACL_ERRORS),
    ("aclfile", ACL_ERRORS),
    ("rename-command", &["[Uu]nknown"]),
];
/// A script's error has no code of its own in all versions.
const ACL_ERRORS: &[&str] = &["NOAUTH", "NOPERM", "ACL", "can.t run"];

/// The most shards that a plan examines. Each seed has another busy shard, and so examines others.
const MOST_SHARDS: usize = 4;
/// `redis-cli --cluster reshard` takes the lowest slots of a master, and may leave them open.
const RESHARDED_SLOTS: u16 = 16;

const SLOWEST_BYTES_PER_MS: u64 = 15_000;

/// A key in a slot that no procedure has opened, and the target that selects the present owner of that slot.
pub(super) struct Probe {
    pub(super) key: String,
    pub(super) master: String,
}

pub(super) fn add(script: &mut Script<'_, '_>) {
    script.origin = Origin::Drill("examination".to_owned());
    let probes = probes(script);
    script.allow_for(resync_ms(script) + 3 * load_ms(script));
    serve(script, &probes);
    // The busy shard has had most of the trouble.
    let mut masters = vec![script.setup.busy.master()];
    if probes.len() > 1 && script.dice.one_in(3) {
        masters.push(script.dice.pick(&Vec::from_iter(probes[1..].iter().map(|it| it.master.clone()))));
    }
    // A failover can repair what a restart would show, and the other way round, so their order varies.
    let mut steps: [fn(&mut Script<'_, '_>, &[String]); 3] = [hand_over, replace_masters, restart_all];
    steps.rotate_left(script.dice.between(0, 2) as usize);
    for step in steps {
        step(script, &masters);
    }
    serve(script, &probes);
    script.origin = Origin::Nemesis;
}

/// The time in which a replica notices that its link is dead, and syncs again, in ms.
fn resync_ms(script: &Script<'_, '_>) -> u64 {
    let timeout_s = script.setup.setting("repl-timeout").and_then(|it| it.parse().ok()).unwrap_or(60_u64);
    timeout_s.min(3600) * 1000 + 20_000 + load_ms(script)
}

/// A generous time for saving, sending and loading the data of the largest shard, in ms.
fn load_ms(script: &Script<'_, '_>) -> u64 {
    let Some(data) = &script.scenario().data else { return 0 };
    let sizes = data.shards.iter().filter_map(|shard| shard.bytes).chain([data.bytes]);
    sizes.map(|size| size.0 / SLOWEST_BYTES_PER_MS).max().unwrap_or(0)
}

/// One probe for each of the first shards that has a slot to spare.
pub(super) fn probes(script: &Script<'_, '_>) -> Vec<Probe> {
    let setup = script.setup;
    let members = script.scenario().cluster.members();
    let probe = |shard: &Vec<String>| {
        let MemberRole::Master(ranges) = &members.iter().find(|it| it.name == shard[0])?.role else {
            return None;
        };
        let is_spare = |slot: u16| {
            let is_owned = ranges.iter().any(|it| (it.first + RESHARDED_SLOTS..=it.last).contains(&slot));
            is_owned && [0, 1].iter().all(|index| setup.busy.number(*index) != slot)
        };
        let mut keys = (0..10_000).map(|number| format!("examination:{number}"));
        let key = keys.find(|key| is_spare(key_slot(key.as_bytes()).number()))?;
        Some(Probe { master: format!("master-of:{}", key_slot(key.as_bytes())), key })
    };
    setup.shards.iter().take(MOST_SHARDS).filter_map(probe).collect()
}

/// Delays the next entry until the cluster is healthy. It can look healthy for a moment before the nodes have noticed a change, so the wait is repeated.
fn await_health(script: &mut Script<'_, '_>) {
    for (pause_ms, expected_ms) in [(300, 2 * script.setup.timeout_ms + 5000), (1000, 0)] {
        script.wait(pause_ms);
        script.mark();
        script.start_only_when(states(&HEALTHY), expected_ms);
    }
}

/// Asks all nodes, because roles and slots may have moved. A master may still pause writes after a migration or a failover.
fn serve(script: &mut Script<'_, '_>, probes: &[Probe]) {
    let keys = Vec::from_iter(probes.iter().map(|probe| probe.key.as_str()));
    // A replica may still take a dead link for a working one, or migrate to another master while WAIT waits.
    let wait_ms = resync_ms(script);
    let limit_s = wait_ms / 1000 + 30;
    // A manual failover from the rounds can still end in the middle of a probe, so a probe that fails is repeated once.
    // A node checks permissions before it redirects, so a read must show that an allowed error comes from the key's owner.
    let source = format!(
        "cli() {{ timeout {limit_s} redis-cli -h $node \"$@\" 2>&1; }}; allowed() {{ {}; }}; \
         replicas() {{ cli CLUSTER REPLICAS $(cli CLUSTER MYID) | grep -c 'slave.* connected'; }}; \
         owns() {{ ! cli EXISTS $key | grep -qE 'MOVED|CLUSTERDOWN'; }}; \
         probe() {{ fault=\"no node accepts a write to $key\"; for node in {}; do \
         reply=$(cli SET $key 1); allowed \"$reply\" && owns && fault=; test \"$reply\" = OK || continue; \
         reply=$(cli EVAL \"return redis.call('SET', KEYS[1], 2)\" 1 $key); fault=\"a script on $node returned $reply\"; \
         test \"$reply\" = OK || allowed \"$reply\" || return 1; \
         count=$(replicas); \
         acks=$(printf \"SET $key 3\\nWAIT $count {wait_ms}\\n\" | cli | grep . | tail -n 1); \
         fault=\"WAIT on $node returned $acks of $count replicas\"; \
         allowed \"$acks\" || test \"$acks\" -ge $count || test \"$acks\" -ge $(replicas); return; \
         done; test -z \"$fault\"; }}; \
         for key in {}; do probe || {{ sleep 2; probe; }} || {{ echo \"$fault\"; exit 1; }}; done",
        match allowed_errors(script).join("|").as_str() {
            "" => "false".to_owned(),
            errors => format!("echo \"$1\" | grep -qE '{errors}'"),
        },
        addresses(script),
        keys.join(" ")
    );
    await_health(script);
    let id = script.shell(&source);
    let last = script.timeline_length() - 1;
    if let Action::Script { exit, .. } = script.action_mut(last) {
        *exit = Some(0);
    }
    script.start_after_end_of(&id, 10_000 + 500 * script.setup.node_names().len() as u64);
}

/// One word of a shell for each node, with what follows `redis-cli -h`.
pub(super) fn addresses(script: &Script<'_, '_>) -> String {
    let address = |node: &String| format!("'{node} -p {}'", script.setup.port(node));
    Vec::from_iter(script.setup.node_names().iter().map(address)).join(" ")
}

/// The errors for which this plan gives a healthy master a reason, as regular expressions.
fn allowed_errors(script: &Script<'_, '_>) -> Vec<&'static str> {
    let setup = script.setup;
    let timeline = &script.scenario().timeline;
    let is_set = |name: &str| {
        let mut of_restarts = timeline.iter().flat_map(|entry| &entry.restart_change.settings);
        setup.is_given(name) || setup.setting(name).is_some() || of_restarts.any(|(other, _)| other == name)
    };
    let restrictions = RESTRICTIONS.iter().filter(|(name, _)| is_set(name));
    let mut errors = Vec::from_iter(restrictions.flat_map(|(_, errors)| *errors).copied());
    // After a failed save, a master may refuse writes for minutes. S39 judges whether it still has a reason.
    let may_fail_save =
        |entry: &Entry| matches!(entry.action, Action::Disk { .. }) || entry.aim == Some(Aim::Child);
    errors.extend(timeline.iter().any(may_fail_save).then_some("MISCONF"));
    errors
}

fn hand_over(script: &mut Script<'_, '_>, masters: &[String]) {
    if script.setup.members() == script.setup.masters {
        return;
    }
    for master in masters {
        await_health(script);
        script.command(&format!("one-of:replicas-of:{master}"), "CLUSTER FAILOVER");
        // A replica gives up after five seconds.
        script.start_when(event("promoted", None, None), 5500);
        script.mark();
    }
}

fn replace_masters(script: &mut Script<'_, '_>, masters: &[String]) {
    if script.setup.members() == script.setup.masters || script.scenario().cluster.masters < 3 {
        return;
    }
    let times = FaultTimes { timeout_ms: script.setup.timeout_ms };
    for master in masters {
        await_health(script);
        script.add(Action::Crash(host(master)));
        // That is long enough for L4 to miss the failover.
        let limit_ms = times.failover_ms() + times.retry_ms() + 2 * script.setup.heartbeat_round_ms();
        script.start_when(event("promoted", None, None), limit_ms);
        script.wait(100);
        script.add(restart(Target::All));
    }
}

fn restart_all(script: &mut Script<'_, '_>, _: &[String]) {
    let end = script.dice.pick::<Interruption>(&[stop, Action::Crash, Action::PowerOff]);
    await_health(script);
    // A host often loses its power right after its server has shut down, which must then have synced its files.
    if script.dice.one_in(3) {
        script.add(stop(Target::All));
        script.wait(1000);
        script.add_for(Action::PowerOff(Target::All), 20);
    } else {
        script.add_for(end(Target::All), 20);
    }
    script.start_when(event("started", None, None), 11_000);
    script.mark();
}
