//! The settings and commands that would have made a loss less likely.

use rcsim_observe::{Event, LossCause, Place, Process, WorldView};
use rcsim_protocol::Settings;
use rcsim_protocol::settings::AppendFsync;

use super::history::History;
use super::trail::{Fate, Trail};
use crate::facts::own_role::master_of;

/// The facts of a loss that decide whether a remedy could have worked.
#[derive(Clone, Copy, Default)]
pub(super) struct Circumstances {
    /// WAIT returned 0 for the write.
    is_unconfirmed: bool,
    /// All replicas had confirmed the write, or the successor's process ended after it.
    is_wait_useless: bool,
    is_disk_useless: bool,
    /// The node that lost the write has a running replica, or is one by now.
    has_replica: bool,
    /// The successor had come by replica migration.
    has_migrated: bool,
    /// The replaced master can answer its successor, as a plain CLUSTER FAILOVER requires (MF-2).
    is_master_reachable: bool,
}

impl Circumstances {
    pub(super) fn of(fate: &Fate, trail: Trail, history: &History, world: &dyn WorldView) -> Circumstances {
        let Some((event, place)) = fate.event.as_ref().and_then(|it| Some((&it.event, it.place?))) else {
            return Circumstances::default();
        };
        let master = |it: Place| world.place_of(master_of(world.node(it)?)?);
        let replaced = match *event {
            Event::Promoted { old_master: Some(node), .. } => world.place_of(node),
            _ => None,
        };
        Circumstances {
            is_unconfirmed: trail.is_unconfirmed,
            is_wait_useless: trail.is_on_all_replicas
                || (replaced.is_some() && history.hosts[place].ended_ns > trail.told_ns),
            is_disk_useless: fate.is_disk_useless,
            has_replica: master(place).is_some() || super::places(world).any(|it| master(it) == Some(place)),
            has_migrated: history.hosts[place].has_migrated,
            is_master_reachable: replaced.is_some_and(|it| {
                world.process(it) == Process::Running && world.reaches(it, place) && world.reaches(place, it)
            }),
        }
    }
}

/// Returns the remedies that fit this loss and are not in use yet.
pub(super) fn remedies(cause: LossCause, loss: Circumstances, settings: &Settings) -> Vec<&'static str> {
    let wait = if loss.is_unconfirmed {
        Some("a check of WAIT's reply")
    } else {
        (!loss.is_wait_useless).then_some("WAIT")
    };
    let min_replicas = match settings.min_replicas_max_lag {
        _ if settings.min_replicas_to_write == 0 => Some("min-replicas-to-write"),
        // A lag of 0 switches the protection off, so 1 is the lowest that helps (RP-23).
        0 => Some("a min-replicas-max-lag above 0"),
        1 => None,
        _ => Some("min-replicas-max-lag"),
    };
    // A factor of 0 switches its check off too, so 1 is the lowest that helps (EL-5).
    let validity = match settings.cluster_replica_validity_factor {
        0 => Some("a cluster-replica-validity-factor above 0"),
        1 => None,
        _ => Some("cluster-replica-validity-factor"),
    };
    let appendonly = (!settings.appendonly && !loss.is_disk_useless).then_some("appendonly");
    let remedies: &[Option<&str>] = match cause {
        // The replica was connected, so it counted for `min-replicas-to-write`.
        LossCause::ReplicationWindow => &[wait],
        LossCause::IsolatedMaster => &[min_replicas, Some("cluster-node-timeout"), wait],
        LossCause::LastWords => &[min_replicas, wait],
        LossCause::StaleSuccessor => &[validity, wait, min_replicas],
        LossCause::ForeignSuccessor => &[(loss.has_migrated && settings.cluster_allow_replica_migration)
            .then_some("cluster-allow-replica-migration")],
        LossCause::EmptySuccessor | LossCause::NoCopyLeft if !loss.has_replica => {
            &[appendonly, Some("a replica on another host")]
        }
        LossCause::EmptySuccessor | LossCause::FullResync => {
            &[appendonly, Some("no automatic restart before the failover")]
        }
        LossCause::NoCopyLeft => &[appendonly, wait],
        LossCause::OldSnapshot => &[appendonly, (!loss.is_disk_useless).then_some("save")],
        LossCause::ForcedFailover if loss.is_master_reachable => {
            &[Some("CLUSTER FAILOVER without FORCE or TAKEOVER")]
        }
        LossCause::ForcedFailover => &[wait],
        LossCause::UnreadableSnapshot => {
            &[Some("a restart with the version that wrote the snapshot"), Some("a backup")]
        }
        LossCause::AbandonedMove => &[Some("redis-cli --cluster fix instead of SETSLOT STABLE")],
        LossCause::AofPolicy if loss.is_disk_useless => &[],
        LossCause::AofPolicy | LossCause::UnkeptFsync => &[
            (settings.appendfsync != AppendFsync::Always).then_some("appendfsync"),
            settings.no_appendfsync_on_rewrite.then_some("no-appendfsync-on-rewrite"),
        ],
        LossCause::LateWrite => &[Some("WATCH")],
        LossCause::ExpiredEarly => &[Some("clocks that agree")],
        LossCause::ManualFailover
        | LossCause::Deleted
        | LossCause::Migration
        | LossCause::CleanMigration
        | LossCause::EpochWithoutConsent
        | LossCause::UnconfirmedMove
        | LossCause::Unknown => &[],
    };
    remedies.iter().flatten().copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_is_never_lowered_to_the_value_that_switches_it_off() {
        let first = |lag| {
            let mut settings = Settings::default();
            (settings.min_replicas_to_write, settings.min_replicas_max_lag) = (1, lag);
            remedies(LossCause::IsolatedMaster, Circumstances::default(), &settings)[0]
        };
        let expected = ["a min-replicas-max-lag above 0", "cluster-node-timeout", "min-replicas-max-lag"];
        assert_eq!([0, 1, 2].map(first), expected);
    }
}
