//! Episodes that fill a whole run with an operator's *shift*: many commands and small faults in quick succession, then
//! the repairs, and an audit of the result.
//!
//! A run spends seconds of virtual time on starting and on being judged, so a dense one gets more out of its seed.

use rcsim_scenario::{ConfigFile, Distribution, ProcessSpec, Scenario, Span};

use super::actions::{LinkFault, event};
use super::admin::{self, BALLAST_BYTES, Order, TIDY};
use super::audit::{self, Demand};
use super::dice::{Dice, ms};
use super::script::Script;
use super::setup::overwrite;
use super::{ambushes, faults, operations, slips, slot_moves};

/// The settings that every shift needs.
const SETTINGS: &[(&str, &str)] = &[
    // With these two, a restart of all nodes leads neither to a replica migration nor to a failover.
    ("cluster-migration-barrier", "9"),
    ("cluster-replica-validity-factor", "10"),
    ("enable-debug-command", "yes"),
    ("repl-backlog-size", "16384"),
    ("repl-ping-replica-period", "1"),
    ("repl-timeout", "5"),
    // Otherwise a killed child would stop the writes, and the syncs, until the next save (RB-3).
    ("stop-writes-on-bgsave-error", "no"),
];

/// Things that happen while a replica syncs.
const DURING_SYNC: &[(usize, Order)] = &[
    (6, admin::write_keys),
    (3, admin::disturb_connections),
    (3, admin::configure),
    (2, admin::switch_aof),
    (2, admin::write_files),
    (2, admin::kill_child),
    (2, admin::fail_over),
    (2, admin::query),
    (1, admin::replicate),
    (1, admin::crash),
    (1, admin::shut_down),
    (1, admin::refused_command),
];

/// Faults between the commands of a shift. All of them end.
const FAULTS: &[(usize, Order)] = &[
    (2, admin::crash),
    (1, faults::pause),
    (1, faults::isolation),
    (2, |script| {
        ambushes::await_procedure(
            script,
            &[
                "election-started",
                "vote-sent",
                "manual-failover-paused",
                "slots-moved",
                "full-resync",
                "pfail",
            ],
        )
    }),
];

/// Commands and procedures that change slot owners, epochs or members without the cluster's agreement.
const RECKLESS: &[(usize, Order)] = &[
    (3, admin::assign_slots),
    (1, admin::change_epoch),
    (3, admin::change_members),
    (2, |script| with_slip(script, slot_moves::by_hand)),
    (2, |script| with_slip(script, slot_moves::drain)),
    (1, |script| with_slip(script, slot_moves::reassign)),
    (1, |script| with_slip(script, operations::add_node)),
];

/// Adapts a drawn cluster to a shift. Its snapshots take long enough for things to happen meanwhile.
pub(super) fn adapt(scenario: &mut Scenario, dice: &mut Dice<'_>) {
    let settings = &mut scenario.cluster.settings;
    settings.retain(|(name, _)| name != "min-replicas-to-write");
    // Where a master can be replaced, it should at times die before its new replica has synced.
    let delays = if scenario.cluster.masters > 2 { ["0", "1", "3"] } else { ["0", "0", "1"] };
    for (name, value) in SETTINGS.iter().chain(&[("repl-diskless-sync-delay", dice.pick(&delays))]) {
        overwrite(settings, name, value);
    }
    let longest = Span::from_micros(dice.on_log_scale(400, 8000));
    scenario.network.latency = Distribution::Uniform(Span::from_micros(200), longest);
    scenario.process.save_per_key = ms(dice.on_log_scale(1, 12));
    scenario.process.load_per_key = ProcessSpec::default().load_per_key;
    // The audit sends CONFIG REWRITE.
    scenario.cluster.config_file = ConfigFile::Writable;
    scenario.expect.clear();
}

/// Replicas have to sync again and again, and each sync is disturbed.
pub(super) fn troubled_syncs(script: &mut Script<'_, '_>) {
    let keys = script.dice.between(20, 40);
    admin::write_ballast(script, keys);
    let swarm = swarm(script, DURING_SYNC, 6);
    // The servers' data are compared after each sync, so a huge key is too expensive for more than the last one.
    let has_huge_key = script.dice.one_in(10);
    for later_rounds in (0..script.dice.between(4, 9)).rev() {
        if has_huge_key && later_rounds == 0 {
            admin::inflate_snapshots(script);
        }
        let gap_ms = script.dice.on_log_scale(200, 2500);
        script.wait(gap_ms);
        if !script.dice.one_in(3) {
            ambushes::await_sync(script, keys * BALLAST_BYTES);
        }
        cause_sync(script, keys);
        if !script.dice.one_in(3) {
            let name = script.dice.pick(&["full-resync", "full-resync", "replication-up"]);
            script.start_when(event(name, None, None), 1500);
        }
        if script.dice.one_in(2) {
            let gap_ms = script.dice.on_log_scale(2, 100);
            let count = script.dice.between(1, keys);
            script.wait(gap_ms);
            admin::write_ballast(script, count);
        }
        for _ in 0..script.dice.between(1, 3) {
            let gap_ms = script.dice.on_log_scale(1, 400) - 1;
            script.wait(gap_ms);
            script.dice.pick(&swarm)(script);
        }
    }
    audit::run(script, if script.setup.masters == 1 { Demand::Health } else { Demand::Consistency });
}

/// Breaks replication links, mostly so that the backlog does not suffice, or changes roles.
pub(super) fn cause_sync(script: &mut Script<'_, '_>, keys: u64) {
    let master = script.setup.busy.master();
    match script.dice.between(0, 7) {
        0 => admin::fail_over(script),
        1 => admin::replicate(script),
        2 => script.command(&master, "CLIENT KILL TYPE replica"),
        3 => admin::crash(script),
        _ => {
            let replicas = format!("{}:{master}", script.dice.pick(&["replica-of", "replicas-of"]));
            script.add_for(LinkFault::reset_and_refuse().between(&master, &replicas), 30);
            script.wait(20);
            admin::write_ballast(script, keys);
            admin::write_ballast(script, keys);
        }
    }
}

/// Commands and faults after which the cluster must recover by itself.
pub(super) fn tidy(script: &mut Script<'_, '_>) {
    work(script, None);
    audit::run(script, Demand::Consistency);
}

/// The same, with a few commands of one kind that may leave the cluster broken. Only the invariants know what must hold
/// then. After many such commands they could no longer tell a bug from the operator's doing.
pub(super) fn reckless(script: &mut Script<'_, '_>) {
    let mistake = script.dice.pick_weighted(RECKLESS);
    work(script, Some(mistake));
    script.send_repairs();
}

fn work(script: &mut Script<'_, '_>, mistake: Option<Order>) {
    let keys = script.dice.between(1, 12);
    admin::write_ballast(script, keys);
    admit_empty_nodes(script);
    let swarm = swarm(script, &[TIDY, FAULTS].concat(), 9);
    let steps = script.dice.between(12, if mistake.is_some() { 20 } else { 40 });
    let mistaken_steps = [(); 3].map(|()| script.dice.between(0, steps - 1));
    for step in 0..steps {
        let gap_ms = if script.dice.one_in(4) {
            script.dice.between(0, 2 * script.setup.timeout_ms)
        } else {
            script.dice.on_log_scale(1, 500) - 1
        };
        script.wait(gap_ms);
        let first_entry = script.timeline_length();
        let order = match mistake {
            Some(mistake) if mistaken_steps.contains(&step) => mistake,
            _ => script.dice.pick(&swarm),
        };
        order(script);
        if script.dice.one_in(5) {
            slips::echo(script, first_entry);
        }
    }
}

/// The empty nodes join as masters without slots; the second may become a replica of the first.
fn admit_empty_nodes(script: &mut Script<'_, '_>) {
    for number in 1..=script.setup.extra {
        script.command("all", &format!("CLUSTER MEET ip-of:e{number} port-of:e{number}"));
        // Until it has heard from all, Valkey 8.1 may save shard IDs that it refuses at its next start.
        script.wait(2500);
    }
    if script.setup.extra > 1 && script.dice.one_in(2) {
        script.command("e2", "CLUSTER REPLICATE id-of:e1");
    }
}

/// Each shift uses only some of the orders, so that these meet often. All shifts have queries.
fn swarm(script: &mut Script<'_, '_>, orders: &[(usize, Order)], most: u64) -> Vec<Order> {
    let drawn = (0..script.dice.between(most / 2, most)).map(|_| script.dice.pick_weighted(orders));
    drawn.chain([admin::query as Order]).collect()
}

fn with_slip(script: &mut Script<'_, '_>, procedure: Order) {
    let first_entry = script.timeline_length();
    procedure(script);
    if script.dice.one_in(2) {
        slips::make_slip(script, first_entry);
    }
}
