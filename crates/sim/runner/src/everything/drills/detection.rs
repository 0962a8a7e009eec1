//! Drills in which nodes suspect a master, but no replica may replace it.

use rcsim_scenario::{Action, State};

use super::model::{Model, counter};
use super::steps::{
    allow_failovers, configure, demand, demand_error, demand_of_all, heal, separate, settle, wait_until,
};
use crate::everything::actions::{
    LinkFault, contains, equals, event, group, host, hosts, is_in, partition, pause,
};
use crate::everything::script::Script;

/// A master is paused for less than the node timeout, and nobody may suspect it (CR-6.6).
pub(super) fn pause_briefly(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0);
    let length_ms = script.setup.timeout_ms.saturating_sub(100);
    script.add_for(pause(host(master)), length_ms + 1);
    script.wait(length_ms);
    let healthy = contains("cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\n");
    demand_of_all(script, &model.nodes_except(master), "CLUSTER INFO", healthy);
}

/// One other master, and perhaps all replicas, cannot reach a master. That is no majority (FD-6), whatever other
/// masters reported earlier.
pub(super) fn cut_master_from_minority(script: &mut Script<'_, '_>, model: &mut Model) {
    let master = model.owner(0).to_owned();
    let timeout_ms = script.setup.timeout_ms;
    for _ in 0..script.dice.between(1, 2) {
        // Earlier failure reports expire before this master is suspected.
        script.wait(timeout_ms + 1000);
        let other = &model.shards[model.draw_other_shard(script, model.slots[0].shard)].master;
        let replicas = if script.dice.one_in(2) { model.replicas() } else { Vec::new() };
        separate(script, &master, &[&replicas[..], std::slice::from_ref(other)].concat());
        let length_ms = 3 * timeout_ms + 2000;
        script.wait(length_ms);
        demand_of_all(script, &model.nodes(), "CLUSTER INFO", contains("cluster_slots_fail:0\r\n"));
        model.write(script);
        heal(script);
        // The replication links look healthy while TCP waits for its next retransmission.
        script.wait(length_ms + 2000);
        settle(script);
    }
}

/// One master reports a second master as PFAIL, and is then paused. Its report must expire in time (FD-4), and its replicas
/// must obey `cluster-replica-no-failover`.
pub(super) fn lose_reporter(script: &mut Script<'_, '_>, model: &mut Model) {
    let first = model.draw_shard(script);
    let [suspect, reporter, witness] =
        [0, 1, 2].map(|step| &*model.shards[(first + step) % script.setup.masters as usize].master);
    let count_reports = format!("CLUSTER COUNT-FAILURE-REPORTS id-of:{suspect}");
    let timeout_ms = script.setup.timeout_ms;
    script.wait(2 * timeout_ms);
    allow_failovers(script, &model.replicas(), false);
    separate(script, suspect, &[reporter]);
    wait_until(script, event("failure-report", Some(witness), Some(suspect)));
    demand(script, witness, &count_reports, equals("1"));
    script.add(pause(host(reporter)));
    script.wait(3 * timeout_ms / 2);
    demand(script, witness, &count_reports, equals("1"));
    script.wait(timeout_ms / 2 + 1100);
    demand(script, witness, &count_reports, equals("0"));
    script.wait(timeout_ms + 2000);
    heal(script);
    script.add(Action::Resume(host(reporter)));
    settle(script);
    allow_failovers(script, &model.replicas(), true);
}

/// A whole shard is cut off. Its master must stop serving (ST-5, RD-6), and its replicas must not take over.
pub(super) fn isolate_shard(script: &mut Script<'_, '_>, model: &mut Model) {
    let shard = model.busy_shard();
    let timeout_ms = script.setup.timeout_ms;
    let allows_reads = script.dice.one_in(2);
    configure(
        script,
        &shard.master,
        "cluster-allow-reads-when-down",
        if allows_reads { "yes" } else { "no" },
    );
    let others: Vec<String> =
        model.nodes().into_iter().filter(|node| !shard.nodes().contains(node)).collect();
    let is_refused = script.dice.one_in(2);
    // Earlier failure reports expire before the shard suspects anybody.
    script.wait(timeout_ms + 1000);
    script.add(match is_refused {
        true => LinkFault::reset_and_refuse().between_targets((hosts(&shard.nodes()), hosts(&others))),
        false => partition(group(&shard.nodes()), group(&others)),
    });
    // Some versions pause between their connection attempts (DV-52).
    script.wait(3 * timeout_ms / 2 + timeout_ms / 20 + 500);
    model.fail_to_write(script, "CLUSTERDOWN");
    match allows_reads {
        true => model.read(script, 0),
        false => demand_error(script, &shard.master, &format!("GET {}", counter(script, 0)), "CLUSTERDOWN"),
    }
    script.wait(timeout_ms + 2000);
    // A FAIL message that the partition has held up could start an election.
    allow_failovers(script, &shard.replicas, false);
    heal(script);
    if is_refused {
        // The links are back at once, so only the rejoin delay remains (ST-7).
        script.wait(timeout_ms.clamp(500, 5000) + timeout_ms / 10 + 500);
        model.read(script, 0);
        script.check(vec![is_in(State::ClusterOk, Some(&shard.master))]);
    }
    settle(script);
    allow_failovers(script, &shard.replicas, true);
}
