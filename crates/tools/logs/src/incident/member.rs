//! One node of the cluster, and questions about its own log.

use std::collections::BTreeSet;

use super::REACTION_MS;
use crate::clocks::LogClock;
use crate::identity::OwnIds;
use crate::reading::line::LoggedRole;
use crate::reading::log::{Log, TimedStatement};
use crate::reading::said::{IdOrigin, LogStatement};

/// A new node that is to be a replica gets its master within this time after it has joined the cluster.
const SETUP_MS: i64 = 60_000;

/// A node of the cluster.
#[derive(Clone, Debug, Default)]
pub struct IncidentMember {
    /// Its name in the answer and in the scenario.
    pub name: String,
    /// Its IDs.
    pub ids: OwnIds,
    /// Its log; `None` if only others speak of it.
    pub log: Option<Log>,
    /// How its clock compares with that of the others.
    pub clock: LogClock,
    /// Its port and what others call it.
    pub(super) addresses: BTreeSet<String>,
    /// Replication ids that it gave to its stream.
    pub(super) streams: BTreeSet<String>,
}

impl IncidentMember {
    /// Whether the logs tell where it listens. The default port alone does not, because most hosts use it.
    pub fn has_address(&self) -> bool {
        self.addresses.iter().any(|address| address.contains(':') && address != ":6379")
    }

    /// What it said, in order; nothing if it has no log.
    pub fn moments(&self) -> &[TimedStatement] {
        self.log.as_ref().map_or(&[], |log| &log.moments)
    }

    /// Whether it had heard nothing of its master for too long, just before a time.
    pub fn gave_up_at(&self, at_ms: i64) -> bool {
        self.between(at_ms - 100, at_ms).iter().any(|moment| moment.said == LogStatement::MasterSilent)
    }

    /// Whether its silence proves nothing: its log is missing or incomplete, or may be that of another node.
    pub fn is_poorly_known(&self) -> bool {
        self.ids.is_guessed || self.log.as_ref().is_none_or(Log::is_excerpt)
    }

    /// The moments within a time, both ends included.
    pub(crate) fn between(&self, from_ms: i64, to_ms: i64) -> &[TimedStatement] {
        let all = self.moments();
        let later = &all[all.partition_point(|moment| moment.at_ms < from_ms)..];
        &later[..later.partition_point(|moment| moment.at_ms <= to_ms)]
    }

    /// Whether it said such a thing within some ms before or after a time.
    pub(crate) fn said_near(
        &self,
        at_ms: i64,
        within_ms: i64,
        is_meant: impl Fn(&LogStatement) -> bool,
    ) -> bool {
        self.between(at_ms - within_ms, at_ms + within_ms).iter().any(|moment| is_meant(&moment.said))
    }

    /// Whether it had a new ID at a time, and had not yet seen a cluster that works.
    pub(crate) fn is_new_at(&self, at_ms: i64) -> bool {
        let last = self.between(i64::MIN, at_ms).iter().rev().find_map(|moment| match moment.said {
            LogStatement::Identity(_, origin) => Some(origin != IdOrigin::Loaded),
            // Valkey may log that the cluster is down in the same ms in which it is first up.
            LogStatement::StateOk if moment.at_ms < at_ms => Some(false),
            _ => None,
        });
        last == Some(true)
    }

    /// This time, or the later one at which the node was set up as a replica. Every new node is a master until then, which
    /// says nothing about its place in the cluster.
    pub(crate) fn once_set_up(&self, at_ms: i64) -> i64 {
        let roles = self.log.as_ref().map(|log| log.roles.as_slice());
        let Some(&[(_, LoggedRole::Master), (replica_ms, LoggedRole::Replica), ..]) = roles else {
            return at_ms;
        };
        let before = self.between(i64::MIN, replica_ms);
        let origin = before.iter().find_map(|moment| match moment.said {
            LogStatement::Identity(_, origin) => Some(origin),
            _ => None,
        });
        let was_real_master = before.iter().any(|moment| match moment.said {
            LogStatement::StateOk => replica_ms - moment.at_ms > SETUP_MS,
            LogStatement::Reconfigured(_) | LogStatement::VoteGranted(..) => true,
            _ => false,
        });
        if origin == Some(IdOrigin::New) && !was_real_master { at_ms.max(replica_ms) } else { at_ms }
    }

    /// The address of the master that it last connected to, or is about to retry.
    pub(crate) fn master_address(&self, at_ms: i64) -> Option<&str> {
        let before = self.between(i64::MIN, at_ms).iter().rev();
        let before =
            before.take_while(|moment| !moment.said.changes_role() && moment.said != LogStatement::Starting);
        let after =
            self.between(at_ms, at_ms + REACTION_MS).iter().take_while(|moment| !moment.said.changes_role());
        before.chain(after).find_map(|moment| match &moment.said {
            LogStatement::Connecting(address) => Some(address.as_str()),
            _ => None,
        })
    }

    /// If this statement is the loss of a replica that reconnects soon: the replica's address, and the time of its return.
    pub(crate) fn reconnection<'a>(&self, lost: &'a TimedStatement) -> Option<(&'a str, i64)> {
        let LogStatement::ReplicaLost(address) = &lost.said else { return None };
        let mut later = self.between(lost.at_ms, lost.at_ms + REACTION_MS).iter();
        let back = later
            .find(|later| matches!(&later.said, LogStatement::ReplicaAsks(other) if other == address))?;
        Some((address, back.at_ms))
    }

    /// When it last wrote anything, up to a time.
    pub fn last_line_before(&self, at_ms: i64) -> Option<i64> {
        let stretches = self.stretches_around(at_ms).iter();
        stretches.filter(|(first, _)| *first < at_ms).map(|(_, last)| (*last).min(at_ms)).max()
    }

    /// When it next wrote anything, from a time on.
    pub fn first_line_after(&self, at_ms: i64) -> Option<i64> {
        let stretches = self.stretches_around(at_ms).iter();
        stretches.filter(|(_, last)| *last >= at_ms).map(|(first, _)| (*first).max(at_ms)).min()
    }

    /// The first stretch of activity from a time on, and the last few before it: swapped lines make stretches overlap.
    fn stretches_around(&self, at_ms: i64) -> &[(i64, i64)] {
        let all = self.log.as_ref().map_or(&[][..], |log| log.activity.as_slice());
        let next = all.partition_point(|(first, _)| *first < at_ms);
        &all[next.saturating_sub(16)..all.len().min(next + 1)]
    }
}
