//! A drill in which a master loses all its replicas.

use rcsim_scenario::Action;

use super::model::{Model, Shard};
use super::steps::{allow_failovers, demand_info, demand_of_all};
use crate::everything::actions::{equals, host, hosts, pause, restart};
use crate::everything::script::Script;

/// Exactly one replica must migrate to the orphan, if the settings allow it, the orphan lives, and some master can spare
/// a replica (CR-10, RM-2 … RM-6). Then an operator restores the shards.
pub(super) fn orphan_master(script: &mut Script<'_, '_>, model: &mut Model) {
    let shard = model.draw_other_shard(script, model.slots[0].shard);
    let Shard { master, replicas } = model.shards[shard].clone();
    // A second orphan could get the spare replica.
    if model.shards.iter().any(|it| it.replicas.is_empty()) {
        return;
    }
    let others: Vec<String> = model.replicas().into_iter().filter(|it| !replicas.contains(it)).collect();
    let barrier = script.dice.pick(&[1, 1, 1, 2]);
    let is_allowed = !script.dice.one_in(4);
    let is_master_lost = model.slots[1].shard != shard && script.dice.one_in(4);
    configure_migration(script, &others, barrier, is_allowed, false);
    if is_master_lost {
        // The master must be flagged FAIL before its replicas are, or it is an orphan for a moment.
        allow_failovers(script, &replicas, false);
        script.add(pause(host(&master)));
        script.wait(2 * script.setup.timeout_ms + 2000);
    }
    script.add(Action::Crash(hosts(&replicas)));
    script.wait(2 * script.setup.timeout_ms + 5000 + script.setup.heartbeat_round_ms());
    let other_shards = model.shards.iter().filter(|it| it.master != master);
    let has_spare = other_shards.clone().any(|it| it.replicas.len() > barrier);
    if has_spare && is_allowed && !is_master_lost {
        demand_info(script, &master, "replication", "connected_slaves:1");
    } else {
        script.check(other_shards.clone().flat_map(Shard::roles).collect());
    }
    let setup = script.setup;
    configure_migration(script, &others, 9, setup.allows_replica_migration(), setup.requires_full_coverage());
    script.add(Action::Resume(host(&master)));
    for Shard { master, replicas } in other_shards {
        demand_of_all(script, replicas, &format!("CLUSTER REPLICATE id-of:{master}"), equals("OK"));
    }
    // A replica that came back now might replace a master that is still flagged FAIL.
    script.wait(2 * script.setup.timeout_ms + script.setup.heartbeat_round_ms());
    script.add(restart(hosts(&replicas)));
}

fn configure_migration(
    script: &mut Script<'_, '_>,
    nodes: &[String],
    barrier: usize,
    is_allowed: bool,
    needs_coverage: bool,
) {
    let [is_allowed, needs_coverage] =
        [is_allowed, needs_coverage].map(|is_on| if is_on { "yes" } else { "no" });
    let line = format!(
        "CONFIG SET cluster-migration-barrier {barrier} cluster-allow-replica-migration {is_allowed} \
         cluster-require-full-coverage {needs_coverage}"
    );
    demand_of_all(script, nodes, &line, equals("OK"));
}
