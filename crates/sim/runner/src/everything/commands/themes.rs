//! The themes that exist only for random commands. Their runs are short, and mostly have no clients.

use rcsim_scenario::Scenario;

use super::keys::Key;
use crate::everything::atomic_moves;
use crate::everything::dice::{Dice, ms};
use crate::everything::episodes::*;
use crate::everything::script::Script;
use crate::everything::setup::overwrite;
use crate::everything::themes::{REPLICATION, Sequence, Theme};

/// How a scenario tests the effects of its commands, besides the invariants.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Oracle {
    /// From time to time, replicas are compared with their master.
    Replicas,
    /// The master also reloads its append-only file, and must have the same data afterwards.
    Reload,
    /// In the end the busy slots leave their master, which must release the clients that wait for them.
    Departure,
}

/// The themes with their weights.
pub(super) const THEMES: [(usize, (&Theme, Oracle)); 7] = [
    (3, (&ONE_SHARD, Oracle::Replicas)),
    (3, (&FILES, Oracle::Reload)),
    (2, (&FAILOVERS, Oracle::Replicas)),
    (4, (&MOVES, Oracle::Replicas)),
    (6, (&REFUSALS, Oracle::Replicas)),
    (3, (&SYNCS, Oracle::Replicas)),
    (1, (&DEPARTURE, Oracle::Departure)),
];

const ONE_SHARD: Theme = Theme {
    name: "random commands on one shard",
    shapes: &[(1, 1), (1, 2)],
    timeouts_ms: &[2000],
    clients: &[0],
    uneven_rarity: u32::MAX,
    aof_rarity: 2,
    episodes: &[
        MANUAL_FAILOVER,
        MANUAL_FAILOVER,
        QUICK_RESTART,
        STOP,
        DROP_CONNECTIONS,
        WRITE_FILES,
        PAUSE,
        LATE_MESSAGES,
    ],
    most_episodes: 6,
    sequence: Sequence::Quick,
    ..REPLICATION
};

/// Without faults and full syncs, the master's append-only file always has all its data.
const FILES: Theme = Theme {
    name: "random commands and the append-only file",
    shapes: &[(1, 1)],
    aof_rarity: 1,
    episodes: &[REWRITE],
    sequence: Sequence::Orderly,
    needs_standard_setup: true,
    adapt: prefer_commands,
    ..ONE_SHARD
};

const REFUSALS: Theme = Theme {
    name: "random commands on nodes that refuse them",
    episodes: &[LIMIT, LIMIT, STALE_REPLICAS, FAILING_DISK, BUSY_SCRIPT, PAUSED_WRITES, LOADING_REPLICAS],
    most_episodes: 6,
    sequence: Sequence::Orderly,
    // Its episodes set limits back to their defaults.
    needs_standard_setup: true,
    adapt: vary_syncs,
    ..ONE_SHARD
};

const SYNCS: Theme = Theme {
    name: "random commands and full syncs",
    episodes: &[FULL_SYNC, FULL_SYNC, FULL_SYNC, FULL_SYNC, MANUAL_FAILOVER],
    most_episodes: 8,
    ..REFUSALS
};

const FAILOVERS: Theme = Theme {
    name: "random commands and failovers",
    shapes: &[(3, 1)],
    extra: &[0, 0, 1],
    timeouts_ms: &[1000, 2000],
    clients: &[0, 0, 1],
    episodes: &[
        MANUAL_FAILOVER,
        FORCED_FAILOVER,
        CRASH,
        STOP,
        ISOLATION,
        CHANGE_MASTER,
        ADD_NODE,
        REMOVE_NODE,
    ],
    most_episodes: 4,
    ..ONE_SHARD
};

const MOVES: Theme = Theme {
    name: "random commands and slot moves",
    shapes: &[(2, 1), (2, 1), (3, 0), (3, 1)],
    extra: &[0],
    episodes: &[
        MOVE_WITH_KEYS,
        MOVE_WITH_KEYS,
        MOVE_WITH_KEYS,
        MOVE_WITH_KEYS,
        RESHARD,
        REASSIGN,
        MANUAL_FAILOVER,
    ],
    ..FAILOVERS
};

const DEPARTURE: Theme = Theme {
    name: "random commands on slots that leave",
    shapes: &[(2, 0), (2, 1)],
    aof_rarity: 4,
    most_episodes: 2,
    ..FILES
};

/// Chooses one of the ways to sync, which an orderly theme would leave alone, and makes the backlog small.
fn vary_syncs(scenario: &mut Scenario, dice: &mut Dice<'_>) {
    scenario.process.save_per_key = ms(dice.on_log_scale(16, 200));
    for (name, value) in [
        ("repl-backlog-size", "16384"),
        ("repl-diskless-load", dice.pick(&["swapdb", "on-empty-db", "disabled"])),
        ("repl-diskless-sync-delay", "0"),
    ] {
        overwrite(&mut scenario.cluster.settings, name, value);
    }
}

/// An append-only file of commands has code of its own for each type of key.
fn prefer_commands(scenario: &mut Scenario, dice: &mut Dice<'_>) {
    overwrite(&mut scenario.cluster.settings, "aof-use-rdb-preamble", dice.pick(&["no", "no", "yes"]));
}

/// A slow slot move that takes the keys of the pool and of the clients along, a few at a time.
pub(in crate::everything) fn move_with_keys(script: &mut Script<'_, '_>) {
    if script.setup.atomic_dialect.is_some() && script.dice.one_in(2) {
        return atomic_moves::disturbed(script);
    }
    let index = script.dice.pick(&[0, 0, 0, 1]);
    let busy = script.setup.busy;
    let slot = busy.number(index);
    let source_shard = script.roles.busy_shards[index];
    let target_shard = script.shard_other_than(source_shard);
    let source = script.master_of(source_shard);
    let target = script.master_of(target_shard);
    let of_clients = (0..script.setup.keys).map(|key| busy.key(index, key));
    let keys = Vec::from_iter(Key::all(index).map(|key| key.name(busy)).chain(of_clients));
    let every_other = Vec::from_iter(keys.iter().step_by(2).cloned());
    // The two spaces enclose the empty key name that KEYS requires.
    let migrate = |keys: &[String]| {
        format!("MIGRATE ip-of:{target} port-of:{target}  0 1000 REPLACE KEYS {}", keys.join(" "))
    };
    let assignment = format!("CLUSTER SETSLOT {slot} NODE id-of:{target}");
    for (node, line) in [
        (&target, format!("CLUSTER SETSLOT {slot} IMPORTING id-of:{source}")),
        (&source, format!("CLUSTER SETSLOT {slot} MIGRATING id-of:{target}")),
        (&source, migrate(&every_other)),
        (&source, migrate(&keys)),
        (&target, assignment.clone()),
        (&source, assignment),
    ] {
        let pause_ms = script.dice.on_log_scale(50, 1500);
        script.wait(pause_ms);
        script.command(node, &line);
    }
    script.roles.busy_shards[index] = target_shard;
}
