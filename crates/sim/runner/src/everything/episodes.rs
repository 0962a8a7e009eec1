//! The table of all episodes, and their sequence in one scenario.

use super::commands::troubles;
use super::script::Script;
use super::themes::Sequence;
use super::{
    admin, ambushes, atomic_moves, crossed, drills, faults, operations, races, redirects, shifts, slips,
    slot_moves,
};

/// A kind of episode.
#[derive(Clone, Copy)]
pub(super) struct Episode {
    /// Adds its entries.
    pub(super) add: fn(&mut Script<'_, '_>),
    /// The events that it often causes, at which the next episode may start.
    pub(super) causes: &'static [&'static str],
}

// The events of each kind of change in the cluster.
const FAILOVER: &[&str] = &[
    "pfail",
    "fail",
    "election-scheduled",
    "election-started",
    "election-started",
    "vote-granted",
    "vote-sent",
    "promoted",
    "promoted",
    "config-saved",
    "reconfigured",
    "replication-up",
    "fail-cleared",
];
const RESTART: &[&str] = &["started", "state-ok", "full-resync", "replication-up", "config-saved"];
const HANDOVER: &[&str] = &[
    "manual-failover-paused",
    "manual-failover-offset",
    "election-started",
    "vote-granted",
    "promoted",
    "reconfigured",
];
pub(super) const ROLE_CHANGE: &[&str] =
    &["reconfigured", "config-saved", "role-seen", "full-resync", "replication-up"];
const EPOCH_CHANGE: &[&str] = &["config-epoch-changed", "epoch-collision", "config-saved"];
const MEMBERSHIP: &[&str] = &["node-added", "handshake-completed", "config-saved"];
const SLOT_MOVE: &[&str] =
    &["slot-opened", "keys-migrated", "slot-closed", "slots-moved", "config-epoch-changed"];
const ATOMIC_SLOT_MOVE: &[&str] = &["slot-migration", "slot-migration-failed", "slots-moved"];
pub(super) const FILES: &[&str] = &["aof-rewritten", "rdb-saved"];

/// The kinds of change with their weights in crossed plans.
pub(super) const CHANGES: &[(usize, &[&str])] = &[
    (4, SLOT_MOVE),
    (3, ATOMIC_SLOT_MOVE),
    (4, HANDOVER),
    (4, FAILOVER),
    (3, MEMBERSHIP),
    (3, RESTART),
    (3, FILES),
    (2, ROLE_CHANGE),
    (1, EPOCH_CHANGE),
];

pub(super) const CRASH: Episode = Episode { add: faults::crash, causes: FAILOVER };
pub(super) const POWER_OFF: Episode = Episode { add: faults::power_off, causes: FAILOVER };
pub(super) const QUICK_RESTART: Episode = Episode { add: faults::quick_restart, causes: RESTART };
pub(super) const DEATH: Episode = Episode { add: faults::death, causes: FAILOVER };
pub(super) const STOP: Episode = Episode { add: faults::stop, causes: FAILOVER };
pub(super) const REPLACEMENT: Episode = Episode { add: faults::replacement, causes: RESTART };
pub(super) const PAUSE: Episode = Episode { add: faults::pause, causes: FAILOVER };
pub(super) const ISOLATION: Episode = Episode { add: faults::isolation, causes: FAILOVER };
pub(super) const SPLIT: Episode = Episode { add: faults::split, causes: FAILOVER };
pub(super) const CUT: Episode = Episode { add: faults::cut, causes: FAILOVER };
pub(super) const LATE_MESSAGES: Episode = Episode { add: faults::late_messages, causes: FAILOVER };
pub(super) const BAD_LINK: Episode = Episode { add: faults::bad_link, causes: FAILOVER };
pub(super) const CLOCK: Episode = Episode { add: faults::clock, causes: FAILOVER };
pub(super) const DISK: Episode = Episode { add: faults::disk, causes: FILES };
pub(super) const SLOW_LOOP: Episode = Episode { add: faults::slow_loop, causes: FAILOVER };
pub(super) const POWER_CUT: Episode = Episode { add: faults::power_cut, causes: FILES };
pub(super) const MANUAL_FAILOVER: Episode = Episode { add: operations::manual_failover, causes: HANDOVER };
pub(super) const FORCED_FAILOVER: Episode = Episode { add: operations::forced_failover, causes: HANDOVER };
pub(super) const PLANNED_FAILOVER: Episode = Episode { add: operations::planned_failover, causes: HANDOVER };
pub(super) const EARLY_FAILOVER: Episode =
    Episode { add: operations::failover_after_restart, causes: HANDOVER };
pub(super) const BUMP_EPOCHS: Episode = Episode { add: operations::bump_epochs, causes: EPOCH_CHANGE };
pub(super) const CHANGE_MASTER: Episode = Episode { add: operations::change_master, causes: ROLE_CHANGE };
pub(super) const ADD_NODE: Episode = Episode { add: operations::add_node, causes: MEMBERSHIP };
pub(super) const FIRST_REPLICAS: Episode =
    Episode { add: operations::add_first_replicas, causes: ROLE_CHANGE };
pub(super) const REMOVE_NODE: Episode = Episode { add: operations::remove_node, causes: MEMBERSHIP };
pub(super) const WRITE_FILES: Episode = Episode { add: operations::write_files, causes: FILES };
pub(super) const DROP_CONNECTIONS: Episode =
    Episode { add: operations::drop_connections, causes: ROLE_CHANGE };
pub(super) const ROLLOUT: Episode = Episode { add: operations::rollout, causes: RESTART };
pub(super) const CARELESS_WRITE: Episode = Episode { add: operations::careless_write, causes: SLOT_MOVE };
pub(super) const MOVE_BY_HAND: Episode = Episode { add: slot_moves::by_hand, causes: SLOT_MOVE };
pub(super) const PLANNED_MOVE: Episode = Episode { add: slot_moves::planned, causes: SLOT_MOVE };
pub(super) const RESHARD: Episode = Episode { add: slot_moves::with_redis_cli, causes: SLOT_MOVE };
pub(super) const REASSIGN: Episode = Episode { add: slot_moves::reassign, causes: SLOT_MOVE };
pub(super) const DRAIN: Episode = Episode { add: slot_moves::drain, causes: SLOT_MOVE };
pub(super) const PROBED_MOVE: Episode = Episode { add: redirects::probed_move, causes: SLOT_MOVE };
pub(super) const FAILOVER_DRILLS: Episode =
    Episode { add: |script| drills::run(script, drills::FAILOVER), causes: &[] };
pub(super) const DETECTION_DRILLS: Episode =
    Episode { add: |script| drills::run(script, drills::DETECTION), causes: &[] };
pub(super) const REPLICA_DRILLS: Episode =
    Episode { add: |script| drills::run(script, drills::REPLICA_MIGRATION), causes: &[] };
pub(super) const SLOT_DRILLS: Episode =
    Episode { add: |script| drills::run(script, drills::SLOT), causes: &[] };
pub(super) const MEMBERSHIP_DRILLS: Episode =
    Episode { add: |script| drills::run(script, drills::MEMBERSHIP), causes: &[] };
pub(super) const DATA_DRILLS: Episode =
    Episode { add: |script| drills::run(script, drills::DATA), causes: &[] };
pub(super) const REWRITE: Episode =
    Episode { add: |script| script.command("n1", "BGREWRITEAOF"), causes: FILES };
pub(super) const MOVE_WITH_KEYS: Episode =
    Episode { add: super::commands::move_with_keys, causes: SLOT_MOVE };
pub(super) const LIMIT: Episode = Episode { add: troubles::limit, causes: &[] };
pub(super) const STALE_REPLICAS: Episode = Episode { add: troubles::stale_replicas, causes: &[] };
pub(super) const FAILING_DISK: Episode = Episode { add: troubles::failing_disk, causes: &[] };
pub(super) const BUSY_SCRIPT: Episode = Episode { add: troubles::busy_script, causes: &[] };
pub(super) const PAUSED_WRITES: Episode = Episode { add: troubles::paused_writes, causes: &[] };
pub(super) const LOADING_REPLICAS: Episode = Episode { add: troubles::loading_replicas, causes: &[] };
pub(super) const FULL_SYNC: Episode = Episode { add: troubles::full_sync, causes: &[] };
pub(super) const ATOMIC_MOVE: Episode = Episode { add: atomic_moves::planned, causes: ATOMIC_SLOT_MOVE };
pub(super) const DISTURBED_MOVE: Episode = Episode { add: atomic_moves::disturbed, causes: ATOMIC_SLOT_MOVE };
pub(super) const ORPHANING: Episode = Episode { add: faults::orphaning, causes: FAILOVER };
pub(super) const LAGGING_REPLICA: Episode = Episode { add: races::lagging_replica, causes: FAILOVER };
pub(super) const LATE_VOTES: Episode = Episode { add: races::late_votes, causes: HANDOVER };
pub(super) const FROZEN_VOTER: Episode = Episode { add: races::frozen_voter, causes: HANDOVER };
pub(super) const CONTESTED_EPOCH: Episode = Episode { add: races::contested_epoch, causes: EPOCH_CHANGE };
pub(super) const DOOMED_SUCCESSOR: Episode = Episode { add: races::doomed_successor, causes: RESTART };
pub(super) const UNHEARD_FAILOVER: Episode = Episode { add: races::unheard_failover, causes: HANDOVER };
pub(super) const SPLIT_BRAIN: Episode = Episode { add: races::split_brain, causes: ROLE_CHANGE };
pub(super) const UNHEARD_MOVE: Episode = Episode { add: races::unheard_slot_move, causes: SLOT_MOVE };
pub(super) const STALE_CANDIDATE: Episode = Episode { add: races::stale_candidate, causes: HANDOVER };
pub(super) const INTERRUPTED_SAVE: Episode = Episode { add: races::interrupted_save, causes: RESTART };
pub(super) const FULL_DISK: Episode = Episode { add: races::restart_after_full_disk, causes: FILES };
pub(super) const TROUBLED_SYNCS: Episode = Episode { add: shifts::troubled_syncs, causes: &[] };
pub(super) const TIDY_COMMANDS: Episode = Episode { add: shifts::tidy, causes: &[] };
pub(super) const RECKLESS_COMMANDS: Episode = Episode { add: shifts::reckless, causes: &[] };

/// Adds the episodes of one scenario.
pub(super) fn draw(script: &mut Script<'_, '_>) {
    let theme = script.setup.theme;
    if theme.sequence == Sequence::Crossed {
        return crossed::draw(script);
    }
    let swarm: Vec<Episode> =
        (0..script.dice.between(2, 5)).map(|_| script.dice.pick(theme.episodes)).collect();
    if !script.setup.is_formed {
        operations::create_cluster(script);
    }
    let calm_ms = script.dice.between(500, 3000);
    script.start_after(calm_ms);
    for _ in 0..script.dice.between(theme.most_episodes.min(2), theme.most_episodes) {
        let episode = script.dice.pick(&swarm);
        if theme.sequence != Sequence::Orderly && !theme.is_shift {
            add_varied(script, episode);
        } else {
            (episode.add)(script);
        }
        match theme.sequence {
            _ if theme.is_shift => (),
            Sequence::Overlapping | Sequence::Crossed => {
                choose_next_start(script, episode, 3 * script.setup.timeout_ms + 1000)
            }
            Sequence::Quick => choose_next_start(script, episode, 5000),
            Sequence::Orderly => script.start_after_all(1000),
        }
    }
}

/// Adds an episode, sometimes with a fault on one of its messages. Starting a binary costs so much that its run should try
/// more at once than the model's, so it may also get a slip, or a query in its wake.
fn add_varied(script: &mut Script<'_, '_>, episode: Episode) {
    if script.setup.members() > 1 && script.dice.one_in(4) {
        ambushes::await_procedure(script, episode.causes);
    }
    let first_entry = script.timeline_length();
    (episode.add)(script);
    if !script.setup.has_binaries() {
        return;
    }
    if script.dice.one_in(4) {
        slips::make_slip(script, first_entry);
    }
    if script.dice.one_in(2) {
        admin::query(script);
    }
}

/// The next episode starts after the end of all faults, during the last episode, at almost the same time, or at an
/// event.
fn choose_next_start(script: &mut Script<'_, '_>, last: Episode, longest_gap_ms: u64) {
    match script.dice.between(0, 7) {
        0 | 1 => {
            let gap_ms = script.dice.on_log_scale(200, longest_gap_ms);
            script.start_after_all(gap_ms);
        }
        2 | 3 => {
            let gap_ms = script.dice.between(0, longest_gap_ms);
            script.start_after(gap_ms);
        }
        4 | 5 => {
            let gap_ms = script.dice.on_log_scale(1, 500) - 1;
            script.start_after(gap_ms);
        }
        _ => {
            let event = script.dice.pick(last.causes);
            script.start_at_event(event);
        }
    }
}
