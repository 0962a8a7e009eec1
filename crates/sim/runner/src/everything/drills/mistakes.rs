//! A drill of commands that a node must refuse, because they would damage the cluster.

use super::model::Model;
use super::steps::demand_error;
use crate::everything::script::Script;

/// Sends a few such commands. The model does not change.
pub(super) fn make_mistakes(script: &mut Script<'_, '_>, model: &mut Model) {
    let shard = model.slots[0].shard;
    let owner = model.owner(0);
    let other = &*model.shards[model.draw_other_shard(script, shard)].master;
    let replica = model.draw_replica(script);
    let slot = script.setup.busy.number(0);
    let mut mistakes = vec![
        (owner, format!("REPLICATE id-of:{other}")),
        (owner, format!("FORGET id-of:{owner}")),
        (owner, "RESET HARD".to_owned()),
        (owner, "FAILOVER FORCE".to_owned()),
        (owner, "FLUSHSLOTS".to_owned()),
        (owner, "SET-CONFIG-EPOCH 99".to_owned()),
        (owner, format!("SETSLOT {slot} IMPORTING id-of:{other}")),
        (owner, format!("SETSLOT {slot} NODE id-of:{other}")),
        (other, format!("SETSLOT {slot} MIGRATING id-of:{owner}")),
        (other, format!("REPLICATE id-of:{owner}")),
        (other, format!("ADDSLOTS {slot}")),
        (other, format!("ADDSLOTSRANGE {slot} {slot}")),
    ];
    if let Some((shard, replica)) = &replica {
        let master = &model.shards[*shard].master;
        mistakes.extend([
            (&**replica, format!("FORGET id-of:{master}")),
            (replica, format!("REPLICATE id-of:{replica}")),
            (replica, format!("SETSLOT {slot} NODE id-of:{other}")),
            (owner, format!("SETSLOT {slot} MIGRATING id-of:{replica}")),
            (other, format!("SETSLOT {slot} NODE id-of:{replica}")),
        ]);
        let all_replicas = model.shards.iter().flat_map(|shard| &shard.replicas);
        let second = all_replicas.filter(|it| *it != replica).take(1);
        mistakes.extend(second.map(|second| (&**replica, format!("REPLICATE id-of:{second}"))));
    }
    for _ in 0..script.dice.between(4, 12) {
        let (node, arguments) = script.dice.pick(&mistakes);
        demand_error(script, node, &format!("CLUSTER {arguments}"), "ERR");
    }
}
