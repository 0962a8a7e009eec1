//! Drills in which masters shut down or die, and come back in their old roles.

use rcsim_scenario::{Action, State};

use super::model::Model;
use super::steps::{
    REPLY_MS, SNAPSHOT_MS, demand, demand_late_error, demand_ok, demand_output, heal, save_keys, separate,
    wait_for_service, wait_until,
};
use crate::everything::actions::{contains, event, host, hosts, pause, restart, states, stop};
use crate::everything::script::Script;

/// A shard without keys is down until all others have flagged it. They stop serving only if they require full coverage.
pub(super) fn interrupt_shard(script: &mut Script<'_, '_>, model: &mut Model) {
    let shard = model.draw_other_shard(script, model.slots[0].shard);
    if model.slots[1].shard == shard {
        return;
    }
    let master = model.shards[shard].master.clone();
    let nodes = model.shards[shard].nodes();
    save_keys(script, &nodes);
    script.add(Action::Crash(hosts(&nodes)));
    wait_until(script, event("fail", None, Some(&master)));
    script.wait(300);
    let is_failed = format!("redis-cli -h {} CLUSTER NODES | grep -c 'master,fail '", model.owner(0));
    demand_output(script, &is_failed, "1");
    match script.setup.requires_full_coverage() {
        true => model.fail_to_write(script, "CLUSTERDOWN"),
        false => model.write(script),
    }
    // A replica that came first might replace its master.
    script.add(restart(host(&master)));
    wait_until(script, states(&[State::ClusterOk]));
    script.wait(2 * script.setup.timeout_ms + 2000 * script.setup.members());
    script.add(restart(hosts(&nodes)));
}

/// A master shuts down in an orderly way, and is back with all its data before it is replaced. It must wait for a
/// replica that lags (RB-7).
pub(super) fn shut_down_master(script: &mut Script<'_, '_>, model: &mut Model) {
    // Saving the snapshot takes up to half a second.
    if script.setup.timeout_ms < 2000 && script.setup.masters > 1 {
        return;
    }
    let master = model.owner(0).to_owned();
    let replica = model.busy_shard().draw_replica(script);
    let lagging = if replica.is_some() && script.dice.one_in(2) { replica } else { None };
    if let Some(replica) = &lagging {
        separate(script, &master, &[replica]);
        model.increment(script, 0);
    }
    script.add_for(stop(host(&master)), 10);
    if lagging.is_some() {
        script.wait(SNAPSHOT_MS);
        demand(script, &master, "INFO server", contains("shutdown_in_milliseconds:"));
        heal(script);
    }
    wait_until(script, event("started", Some(&master), None));
    script.mark();
    wait_for_service(script, &master);
}

/// An operator cancels a shutdown that waits for a replica. The master must take writes again (RB-7).
pub(super) fn cancel_shutdown(script: &mut Script<'_, '_>, model: &mut Model) {
    let Some(replica) = model.busy_shard().draw_replica(script) else { return };
    let master = model.owner(0).to_owned();
    script.add_for(pause(host(&replica)), 10 * REPLY_MS);
    model.increment(script, 0);
    demand_late_error(script, &master, "SHUTDOWN", "ERR Errors trying to SHUTDOWN");
    demand_ok(script, &master, "SHUTDOWN ABORT");
    model.write(script);
}
