//! An episode of *drills*: procedures and faults with a known outcome, one at a time in a healthy cluster.
//!
//! The invariants allow much, because they must hold under any mix of faults. A drill knows exactly what must come out,
//! so it notices a server that breaks no invariant and still does the wrong thing. A model follows the roles, the
//! owners of the busy slots and their keys. After each drill the cluster must settle, and then agree with the model.
//!
//! A drill uses only replies, events and states that rcsim can also observe on server binaries.
//!
//! | Module | Contents |
//! |---|---|
//! | [`model`], [`comparison`] | the expected cluster, and its comparison with the real one |
//! | [`steps`] | commands, waits and outages that many drills use |
//! | all others | the drills |

mod comparison;
mod detection;
mod failovers;
mod full_syncs;
mod manual_failovers;
mod membership;
mod mistakes;
mod model;
mod persistence;
mod replica_migration;
mod replication;
mod restarts;
mod slots;
mod steps;

use rcsim_scenario::{Distribution, Origin, ProcessSpec, Scenario, Span};

use super::dice::{Dice, ms};
use super::script::Script;
use model::Model;

/// A drill: its weight, the name that the IDs of its entries end with, and the function that adds these entries and
/// updates the model. The function adds nothing if the cluster lacks what the drill needs.
type Drill = (usize, (&'static str, fn(&mut Script<'_, '_>, &mut Model)));

/// Makes a list of drills from their weights and functions.
macro_rules! drills {
    ($($weight:literal $module:ident::$function:ident,)+) => {
        &[$(($weight, (stringify!($function), $module::$function)),)+]
    };
}

// Each list also has a few drills of other subjects, because a wrong state often shows only after a restart or a failover.

pub(super) const FAILOVER: &[Drill] = drills![
    8 failovers::lose_master,
    2 failovers::refuse_old_replica,
    1 failovers::lose_majority,
    2 failovers::lose_two_masters,
    1 failovers::lose_shard,
    2 manual_failovers::hand_over,
    2 manual_failovers::hand_over_to_lagging_replica,
    2 manual_failovers::hand_over_at_second_attempt,
    1 manual_failovers::take_over,
    2 failovers::cut_master_from_voters,
    1 replication::interrupt_replica,
    1 slots::move_slot,
    1 membership::change_master,
];

pub(super) const DETECTION: &[Drill] = drills![
    1 detection::pause_briefly,
    2 detection::cut_master_from_minority,
    2 detection::lose_reporter,
    3 detection::isolate_shard,
    3 restarts::interrupt_shard,
];

pub(super) const REPLICA_MIGRATION: &[Drill] = drills![
    4 replica_migration::orphan_master,
    1 membership::change_master,
    1 failovers::lose_master,
];

pub(super) const SLOT: &[Drill] = drills![
    8 slots::move_slot,
    2 slots::cancel_slot_move,
    4 slots::seize_slots,
    2 slots::claim_with_old_epoch,
    2 slots::reassign_empty_slot,
    4 slots::add_master,
    2 mistakes::make_mistakes,
    1 persistence::restart_master,
    1 manual_failovers::hand_over,
    1 failovers::lose_master,
];

pub(super) const MEMBERSHIP: &[Drill] = drills![
    5 membership::rejoin,
    3 membership::change_master,
    2 membership::reuse_address,
    2 membership::change_port,
    2 membership::move_cluster,
    1 membership::announce_hostname,
    1 membership::publish,
    2 slots::add_master,
    1 mistakes::make_mistakes,
    1 restarts::shut_down_master,
    1 replication::interrupt_replica,
    2 failovers::lose_master,
];

pub(super) const DATA: &[Drill] = drills![
    3 replication::interrupt_replica,
    2 replication::disconnect_replicas,
    2 full_syncs::resync_replicas,
    2 replication::resume_replication,
    2 full_syncs::interrupt_full_sync,
    2 full_syncs::sync_slowly,
    2 replication::wait_for_replica,
    1 replication::time_out_link,
    1 replication::require_good_replicas,
    1 replication::expire_key,
    1 replication::flush,
    3 persistence::restart_master,
    3 persistence::cut_power,
    2 persistence::interrupt_rewrite,
    2 persistence::fill_disk,
    2 persistence::switch_persistence_on,
    1 persistence::fail_fsync,
    1 restarts::shut_down_master,
    1 restarts::cancel_shutdown,
    2 manual_failovers::hand_over,
    2 manual_failovers::hand_over_to_lagging_replica,
    3 manual_failovers::take_over,
];

/// Settings whose usual values would make an outcome uncertain or a drill idle, and their values here.
const SETTINGS: &[(&str, &[&str])] = &[
    ("cluster-migration-barrier", &["9"]),
    ("cluster-port", &["0", "0", "7777"]),
    ("cluster-replica-validity-factor", &["10", "10", "0"]),
    ("min-replicas-to-write", &["0"]),
    ("repl-backlog-size", &["16384"]),
    ("repl-backlog-ttl", &["3600", "1"]),
    ("repl-diskless-load", &["disabled", "disabled", "swapdb"]),
    ("repl-diskless-sync", &["yes", "no"]),
    ("repl-timeout", &["60"]),
];

/// Adapts a drawn cluster to the drills.
pub(super) fn adapt(scenario: &mut Scenario, dice: &mut Dice<'_>) {
    for (name, values) in SETTINGS {
        let settings = &mut scenario.cluster.settings;
        let value = dice.pick(values).to_owned();
        match settings.iter_mut().find(|(other, _)| other == name) {
            Some(setting) => setting.1 = value,
            None => settings.push(((*name).to_owned(), value)),
        }
    }
    // No message overtakes its cause on another path, as in W-X-5.
    scenario.network.latency = Distribution::Uniform(Span::from_micros(400), Span::from_micros(700));
    // A snapshot lasts long enough for writes and further replicas to arrive meanwhile.
    scenario.process = ProcessSpec { save_per_key: ms(100), ..ProcessSpec::default() };
}

/// Adds a few of these drills.
pub(super) fn run(script: &mut Script<'_, '_>, drills: &[Drill]) {
    let mut model = Model::fill(script);
    let mut next = script.dice.pick_weighted(drills);
    for _ in 0..script.dice.between(2, 5) {
        let (name, drill) = next;
        // A repeated drill meets whatever its first run has left behind.
        if !script.dice.one_in(4) {
            next = script.dice.pick_weighted(drills);
        }
        script.origin = Origin::Drill(name.replace('_', "-"));
        if script.dice.one_in(2) {
            model.write_expiring_key(script);
        }
        let before = script.entry_count();
        drill(script, &mut model);
        if script.entry_count() > before {
            steps::settle(script);
            comparison::compare(script, &model);
            model.write(script);
        }
    }
    script.origin = Origin::Drill("compare-views".to_owned());
    comparison::compare_views(script, &model);
    script.origin = Origin::Nemesis;
    script.end_with_timeline();
}
