//! The situations. `rcsim test-client --list` prints them.

mod addresses;
mod connections;
mod failovers;
mod outages;
mod slots;

use rcsim_scenario::ActionKind::{Crash, PowerOff};
use serde_json::json;

use super::Service::Seamless;
use super::script::Script;
use super::{Needs, Seeds, Situation, Symptom};
use crate::gateway::CLIENTS_NAME;
use crate::order::FailoverMode;
use crate::situation::orders::{advance_s, entry, heal, until_replicas_are_listed};

type Written = Result<(), String>;

#[rustfmt::skip]
pub(super) static ALL: &[Situation] = &[
    situation("healthy", "nothing happens", healthy),
    situation("idle", "the client is not used for a while, and then only for one slot", idle),

    situation("master-crashes", "a master is killed, is replaced, and returns as a replica", failovers::master_crashes),
    situation("master-stays-away", "a master is killed, is replaced, and is later forgotten", failovers::master_stays_away),
    situation("master-restarts", "a master is back before a replica takes over", failovers::master_restarts).brief(),
    situation("master-stalls", "a master answers late, but is not replaced", failovers::master_stalls).brief(),
    situation("master-hangs", "a master accepts connections but never answers, and is replaced", failovers::master_hangs),
    situation("master-switched-off", "a master closes its connections, answers no connect, and is replaced", failovers::master_switched_off),
    situation("master-cut-off", "nobody can reach a master, and it is replaced", failovers::master_cut_off),
    situation("master-isolated", "only the client can still reach a master, which is replaced", failovers::master_isolated),

    situation("manual-failover", "master and replica swap roles, three times", failovers::manual_failover),
    situation("forced-failover", "CLUSTER FAILOVER FORCE", |script| failovers::unplanned_failover(script, FailoverMode::Force)),
    situation("takeover", "CLUSTER FAILOVER TAKEOVER", |script| failovers::unplanned_failover(script, FailoverMode::Takeover)),

    situation("replica-crashes", "a replica is killed, and returns later", failovers::replica_crashes),
    situation("replica-hangs", "a replica accepts connections but never answers, just as a slot moves", failovers::replica_hangs),
    situation("replica-replaced", "a new replica replaces the old one, and then takes over", failovers::replica_replaced),
    situation("no-replicas", "the client starts in a cluster without replicas, and a slot moves", failovers::no_replicas)
        .before_client(),
    situation("two-replicas", "a shard has two replicas; one dies, and then the master", failovers::two_replicas)
        .before_client(),

    situation("slot-moves", "a slot moves to another shard and back, twelve times in all", slots::slot_moves),
    situation("slot-half-moved", "a slot stays half moved for a while", slots::slot_half_moved),
    situation("starts-half-moved", "the client starts while a slot is half moved", slots::slot_half_moved).before_client(),
    situation("slot-unassigned", "a slot has no owner for a while, and the others are served", slots::slot_unassigned),
    situation("shard-added", "a slot moves to a shard that the client has never seen, half and then whole", slots::shard_added),
    situation("shard-removed", "a shard gives up its slots, and is shut down", slots::shard_removed),
    situation("node-reset", "a former master leaves the cluster by CLUSTER RESET, but keeps running", slots::node_reset),

    situation("rollout", "the nodes restart in turn, each master after a failover", |script| addresses::rollout(script, false)),
    situation("rollout-moves-nodes", "a rollout gives each node a new address", |script| addresses::rollout(script, true))
        .with_seeds(Seeds::SeedPort),
    situation("new-address", "a master restarts at a new address", addresses::new_address),
    situation("address-reused", "another master takes over a master's old address", addresses::address_reused),
    situation("address-repointed", "an address leads to a new master, and the old one redirects to it", addresses::address_repointed)
        .needing(Needs::Writes),
    situation("all-addresses-change", "only the seed address stays valid", addresses::all_addresses_change)
        .with_seeds(Seeds::SeedPort),

    situation("seed-moves", "the node behind the seed address dies, and the address leads to another", addresses::seed_moves)
        .with_seeds(Seeds::SeedPort),
    situation("only-seed-dies", "the client's only startup node dies", failovers::master_crashes).with_seeds(Seeds::OneMaster),
    situation("replica-seed", "the client's only startup node is a replica", replica_seed)
        .with_seeds(Seeds::OneReplica).before_client(),
    situation("dead-seed", "the first startup node refuses connections", |script| addresses::lost_seed(script, Crash, Symptom::Usual))
        .before_client(),
    situation("silent-seed", "the first startup node does not answer", |script| addresses::lost_seed(script, PowerOff, Symptom::Silence))
        .before_client(),
    situation("empty-seed", "the first startup node has left the cluster, and has no slot map", slots::node_reset)
        .before_client().needing(Needs::Requests),
    situation("host-names", "the nodes announce host names and refuse CLIENT SETINFO", addresses::host_names).before_client(),
    situation("unknown-endpoint", "the nodes announce only ports", addresses::unknown_endpoint).before_client(),
    situation("ipv6", "the nodes announce IPv6 addresses", addresses::ipv6).before_client(),

    situation("total-outage", "all nodes are killed, and return", outages::total_outage),
    situation("long-outage", "all nodes are killed for a long time, and a master does not return with them", outages::long_outage),
    situation("silent-outage", "all nodes are killed, no connect is answered, and one shard returns last", outages::silent_outage),
    situation("starts-in-outage", "the client starts while all nodes are down, and then replicas turn it away", outages::starts_in_outage)
        .before_client().needing(Needs::Requests),
    situation("cluster-down", "a whole shard dies, and the others reply CLUSTERDOWN", outages::cluster_down),
    situation("pubsubshard-when-down", "cluster-down with cluster-allow-pubsubshard-when-down no", outages::pubsubshard_when_down)
        .needing(Needs::ShardChannels),
    situation("shard-lost", "a whole shard dies, and the others go on without full coverage", outages::shard_lost),
    situation("client-cut-off", "the client can reach no node for a while", outages::client_cut_off),
    situation("missed-changes", "a slot moves and a master is replaced while the client is disconnected", outages::missed_changes),
    situation("too-many-clients", "a master accepts connections, and closes them at once", connections::too_many_clients),
    situation("connections-killed", "all connections are closed, three times", |script| connections::closed(script, false)),
    situation("connections-reset", "all connections are reset, three times", |script| connections::closed(script, true)),
    situation("handshake-interrupted", "new connections are closed after up to three commands", connections::handshake_interrupted),
    situation("truncated-replies", "connections break in the middle of a reply, four times", connections::truncated_replies),
    situation("split-replies", "replies and messages arrive in pieces", connections::split_replies),

    situation("slow-master-crashes", "master-crashes on a slow network", |script| slow(script, failovers::master_crashes)),
    situation("slow-failover", "manual-failover on a slow network", |script| slow(script, failovers::manual_failover)),
    situation("slow-slot-moves", "a slot moves six times on a slow network, and one SSUBSCRIBE is sent back", |script| slow(script, slots::six_moves_with_detour)),
    situation("slow-half-moved", "slot-half-moved on a slow network", |script| slow(script, slots::slot_half_moved)),
    situation("slow-moves-disconnect", "four slot moves on a slow network; at each, one master closes its connections", |script| slow(script, slots::moves_with_disconnects)),

    situation("loading", "a shard replies LOADING a few times", connections::loading).needing(Needs::Requests),
    situation("try-again", "a shard replies TRYAGAIN a few times", connections::try_again).needing(Needs::Requests),
    situation("lost-reply", "a write is executed, but its connection closes before the reply", connections::lost_reply)
        .needing(Needs::Writes),
];

const fn situation(
    name: &'static str,
    description: &'static str,
    write: fn(&mut Script) -> Written,
) -> Situation {
    Situation {
        name,
        description,
        seeds: Seeds::Masters,
        starts_before_client: false,
        needs: Needs::Nothing,
        is_brief: false,
        write,
    }
}

impl Situation {
    const fn with_seeds(self, seeds: Seeds) -> Situation {
        Situation { seeds, ..self }
    }

    const fn before_client(self) -> Situation {
        Situation { starts_before_client: true, ..self }
    }

    const fn brief(self) -> Situation {
        Situation { is_brief: true, ..self }
    }

    const fn needing(self, needs: Needs) -> Situation {
        Situation { needs, ..self }
    }
}

fn healthy(script: &mut Script) -> Written {
    script.step(Seamless, "nothing happens".to_owned(), &[advance_s(1)]);
    Ok(())
}

fn idle(script: &mut Script) -> Written {
    let says = format!("traffic pauses and resumes only on slot {}", script.slot);
    script.step(Seamless, says, &[advance_s(1)]).with(Symptom::Idle);
    script.step(Seamless, "all slots are used again".to_owned(), &[advance_s(1)]);
    Ok(())
}

fn replica_seed(script: &mut Script) -> Written {
    let says = format!("{} is a replica of {}", script.replica()?, script.master);
    script.step(Seamless, says, &[until_replicas_are_listed()]);
    healthy(script)
}

/// With a round trip of 30 ms, requests overlap each other and the client's fetch of the map, as they do under load.
fn slow(script: &mut Script, write: fn(&mut Script) -> Written) -> Written {
    let order = json!({ "network": { "between": [CLIENTS_NAME, "all"], "latency": "15ms" } });
    script.step(Seamless, "the network becomes slow".to_owned(), &[entry(order)]);
    write(script)?;
    script.step(Seamless, "the network is fast again".to_owned(), &[heal()]);
    Ok(())
}
