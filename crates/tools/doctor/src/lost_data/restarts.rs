//! Masters whose replicas had to copy them in full: the copy replaces whatever else these replicas had.
//!
//! A master that restarts before it is replaced serves what its files have. A replica that ran all the time continues
//! under the snapshot's replication ID if it is not ahead of the snapshot, and otherwise drops its data.

use rcsim_protocol::phrases::counted;
use rcsim_scenario::Span;

use super::history::{Origin, PING_BYTES, Statistics, branch_offset, former_id, origin, statistics};
use super::stopped_nodes::StoppedNodes;
use super::{Finding, Place, Verdict};
use crate::cluster_state::ClusterState;
use crate::input::ServerInfo;
use crate::words::about;

/// Uptimes are whole seconds, so a replica is older than its master only if it started this much earlier.
const OLDER_MS: i64 = 2_000;
/// A change takes at least this many bytes of the replication stream: one more argument of a command.
const CHANGE_BYTES: u64 = 6;

pub(super) fn findings(state: &ClusterState, stopped: &StoppedNodes<'_>) -> Vec<Finding> {
    let of_master = |master: usize| {
        let info = state.info(master)?;
        let finding = match origin(info) {
            Origin::Founder => Restart { state, master, info, is_proven: false }.beside_older_replica(),
            Origin::Promoted => after_promotion(state, master, info, stopped),
            Origin::Restarted => Restart { state, master, info, is_proven: true }.finding(),
            Origin::Unknown => Restart { state, master, info, is_proven: false }.finding(),
        };
        Some(Finding { master: Some(master), ..finding? })
    };
    state.masters().into_iter().filter_map(of_master).collect()
}

/// The old master's offset is gone once it has returned. If it was not ahead, it needed no full copy, unless it restarted.
/// The counters do not say which node synced, or when, and CLUSTER RESET also makes a master of a replica.
fn after_promotion(
    state: &ClusterState,
    master: usize,
    info: &ServerInfo,
    stopped: &StoppedNodes<'_>,
) -> Option<Finding> {
    let is_old_master_stopped = stopped.of_shard(master).iter().any(|node| !state.nodes[*node].is_replica);
    if is_old_master_stopped {
        return None;
    }
    let name = state.name(master);
    let evidence = if info.number("sync_full") > Some(0) {
        format!(
            "{name} was a replica, and a node has copied it in full. If that was its former master, any writes that only \
             that node had are gone"
        )
    } else if info.number("sync_partial_ok") == Some(0) {
        format!("{name} was a replica, and the input does not show how far its master had come")
    } else {
        return None;
    };
    Some(Finding::new(Verdict::CannotTell, evidence))
}

/// A master that has started from its files, or may have.
#[derive(Clone, Copy)]
struct Restart<'a> {
    state: &'a ClusterState,
    master: usize,
    info: &'a ServerInfo,
    /// Otherwise the master may also be a new node or a former replica.
    is_proven: bool,
}

impl<'a> Restart<'a> {
    fn finding(self) -> Option<Finding> {
        let found = self.foreign_snapshot().or_else(|| self.under_replicas())?;
        let mut copies = Vec::new();
        for (replica, info) in self.witnesses() {
            // Any other full sync overwrites the replica's dump.rdb.
            let keeps_file = info.setting("repl-diskless-load").is_some_and(|value| value != "disabled");
            if keeps_file && info.is_link_up == Some(true) && found.verdict >= Verdict::Possibly {
                copies.push((Place::OldFiles, replica));
            }
        }
        Some(Finding { copies, ..found })
    }

    /// A MEET is no proof that a node is new, because operators also send one after a restart.
    fn beside_older_replica(self) -> Option<Finding> {
        let &(replica, _) = self.witnesses().first()?;
        let evidence = format!(
            "{}, after its replica {}. The input does not show whether it is a new node, or has restarted",
            self.event(),
            self.state.name(replica)
        );
        Some(Finding::new(Verdict::CannotTell, evidence))
    }

    /// The beginning of a sentence about the start.
    fn event(self) -> String {
        let name = self.state.name(self.master);
        let started = if self.is_proven { "restarted as a master" } else { "started" };
        match self.info.number("uptime_in_seconds") {
            Some(seconds) => format!("{name} {started} {} ago", age(seconds)),
            None => format!("{name} has {started}"),
        }
    }

    fn loaded_keys(self) -> u64 {
        self.info.number("rdb_last_load_keys_loaded").unwrap_or(0)
    }

    /// The replicas that ran before the master started.
    fn witnesses(self) -> Vec<(usize, &'a ServerInfo)> {
        let is_older = |info: &&ServerInfo| {
            let starts = info.started_ms().zip(self.info.started_ms());
            starts.is_some_and(|(own, its)| own.saturating_add(OLDER_MS) < its)
        };
        let replicas = self.state.running_replicas(self.master).into_iter();
        replicas.filter_map(|replica| Some((replica, self.state.info(replica).filter(is_older)?))).collect()
    }

    /// The snapshot has the replication ID of another shard.
    fn foreign_snapshot(self) -> Option<Finding> {
        // A replica of that shard has its ID too, and keeps it through CLUSTER RESET.
        if !self.is_proven {
            return None;
        }
        let id = former_id(self.info)?;
        let has_written_it = |other: &usize| {
            let Some(info) = self.state.info(*other) else { return false };
            let has_id = info.field("master_replid") == Some(id)
                || (origin(info) == Origin::Promoted && former_id(info) == Some(id));
            has_id && self.state.nodes[*other].slots.is_disjoint(&self.state.nodes[self.master].slots)
        };
        let source = self.state.masters().into_iter().find(has_written_it)?;
        let has_own_keys = self.info.number("rcsim_filled_slots") > Some(0);
        let evidence = format!(
            "{} from a snapshot with {} that has the replication ID of {}. The keys of its own slots were not in that \
             shard's snapshot",
            self.event(),
            counted(self.loaded_keys() as usize, "key"),
            self.state.name(source),
        );
        Some(Finding {
            cause: Some(format!("{} has loaded the snapshot of another shard", self.state.name(self.master))),
            is_rollback: true,
            ..Finding::new(if has_own_keys { Verdict::Possibly } else { Verdict::Yes }, evidence)
        })
    }

    fn under_replicas(self) -> Option<Finding> {
        let mut linked = self.witnesses();
        linked.retain(|(_, info)| info.is_link_up == Some(true));
        let has_continued =
            |info: &ServerInfo| former_id(info).is_some() && former_id(info) == former_id(self.info);
        let Some(&(replica, info)) = linked.iter().find(|(_, info)| !has_continued(info)) else {
            // Nothing points to a loss then, and the unknown origin is reported as missing evidence.
            if !self.is_proven {
                return None;
            }
            let name = |replica: usize| self.state.name(replica);
            return Some(match linked.first() {
                Some((replica, _)) => Finding::new(
                    Verdict::NoSign,
                    format!(
                        "{}, and its replica {} was not ahead of its snapshot",
                        self.event(),
                        name(*replica)
                    ),
                ),
                None => Finding::new(
                    Verdict::CannotTell,
                    format!("{}, and no replica shows whether its files had all writes", self.event()),
                ),
            });
        };
        let (verdict, sign) = self.sign_of_more(info);
        let evidence = format!(
            "{}{}, and its replica {}, which has run for {}, dropped its data for a full copy. {sign}",
            self.event(),
            match self.loaded_keys() {
                keys if self.is_proven && branch_offset(self.info).is_some() =>
                    format!(" with {}", counted(keys as usize, "key")),
                _ => String::new(),
            },
            self.state.name(replica),
            age(info.number("uptime_in_seconds").unwrap_or(0)),
        );
        let has = if self.is_proven { "has" } else { "may have" };
        Some(Finding {
            cause: Some(format!(
                "{} {has} restarted, and its replica {has} copied its older data",
                self.state.name(self.master)
            )),
            is_rollback: true,
            ..Finding::new(verdict, evidence)
        })
    }

    /// Whether a replica that had to copy the master had more than the master's files.
    fn sign_of_more(self, replica: &ServerInfo) -> (Verdict, String) {
        let surplus = self.surplus_of_changes(replica);
        let is_from_snapshot =
            branch_offset(self.info).is_some() && self.info.number("aof_enabled") != Some(1);
        if let Some(changes) = surplus.filter(|changes| *changes > 0 && self.loaded_keys() == 0) {
            let changes = counted(changes as usize, "change");
            return (
                Verdict::Possibly,
                format!("It had received {changes} more than the master has made or loaded"),
            );
        }
        // If it has seen one change for each key of the snapshot, only PINGs are likely to have put it ahead.
        let is_accounted_for = surplus == Some(self.loaded_keys()) && !may_have_saved(replica);
        let is_refused =
            self.info.number("sync_partial_err") > Some(0) && self.info.number("sync_partial_ok") == Some(0);
        if is_from_snapshot && is_refused && !is_accounted_for {
            return (
                Verdict::Possibly,
                // The counters also include replicas that are new or come from another master.
                "It was probably ahead of the snapshot, which means later writes unless the shard was idle"
                    .to_owned(),
            );
        }
        (Verdict::CannotTell, "Nothing shows whether it had more".to_owned())
    }

    /// The number of changes that a replica has counted beyond its master's. Both count from their start or last save,
    /// and a master also counts the commands that it replays from an AOF, but not the keys that it expires or evicts.
    fn surplus_of_changes(self, replica: &ServerInfo) -> Option<u64> {
        if may_have_saved(self.info) {
            return None;
        }
        let offset = self.info.number("master_repl_offset")?;
        let later_bytes = replica.offset?.saturating_sub(offset);
        let counters = ["expired_keys", "expired_subkeys", "expired_fields", "evicted_keys"];
        let uncounted = match statistics(self.info) {
            // Without the counters, all that the master has sent may have been such deletions.
            Statistics::SinceReset => {
                offset.saturating_sub(branch_offset(self.info).unwrap_or(0)) / CHANGE_BYTES
            }
            Statistics::SinceStart | Statistics::Unknown => {
                counters.iter().filter_map(|name| self.info.number(name)).fold(0, u64::saturating_add)
            }
        };
        let own = self.info.number("rdb_changes_since_last_save")?.saturating_add(uncounted);
        // The replica may have been asked later than the master, and have received further writes or a PING.
        let later = later_bytes.saturating_sub(PING_BYTES) / CHANGE_BYTES;
        Some(replica.number("rdb_changes_since_last_save")?.saturating_sub(own.saturating_add(later)))
    }
}

/// CONFIG RESETSTAT clears `rdb_saves`, and the save of FLUSHALL is not among them. Until a node saves, the time of its
/// last save is that of its start.
fn may_have_saved(info: &ServerInfo) -> bool {
    let saved_ms =
        info.number("rdb_last_save_time").and_then(|it| i64::try_from(it).ok()?.checked_mul(1_000));
    let is_later = |(saved_ms, started_ms): (i64, i64)| saved_ms > started_ms.saturating_add(OLDER_MS);
    info.number("rdb_saves") != Some(0) || saved_ms.zip(info.started_ms()).is_some_and(is_later)
}

fn age(seconds: u64) -> String {
    /// Ten years; longer times come from edited numbers.
    const LONGEST_S: u64 = 10 * 365 * 86_400;
    about(Span::from_secs(seconds.min(LONGEST_S)))
}
