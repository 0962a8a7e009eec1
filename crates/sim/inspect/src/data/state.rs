//! The state of a server's data between two runs: answers to queries, each asked at most once.

use std::sync::OnceLock;

use rcsim_observe::{BlindSpot, Fact};
use rcsim_process_api::{BinaryProcess, Query};
use rcsim_protocol::Slot;

use super::info::{ReplicationInfo, query_number};
use super::snapshots::{Keys, Snapshots};

#[derive(Clone, Debug, Default)]
pub(super) struct DataState {
    pub(super) snapshots: Snapshots,
    replication: OnceLock<Option<ReplicationInfo>>,
    is_loading: OnceLock<bool>,
    are_writes_paused: OnceLock<bool>,
    /// Set when a query for the replication state has failed.
    lacks_replication: OnceLock<()>,
    /// Set when a query for paused writes has failed.
    lacks_pauses: OnceLock<()>,
}

impl DataState {
    /// Forgets the answers, because the process runs again.
    #[inline]
    pub(super) fn expire(&mut self) {
        self.snapshots.expire();
        self.replication.take();
        self.is_loading.take();
        self.are_writes_paused.take();
    }

    pub(super) fn replication(&self, process: &dyn BinaryProcess) -> Option<&ReplicationInfo> {
        let info = self.replication.get_or_init(|| ReplicationInfo::query(process));
        or_note_gap(info.as_ref(), &self.lacks_replication)
    }

    pub(super) fn is_loading(&self, process: &dyn BinaryProcess) -> bool {
        let query = || or_note_gap(query_number(process, "persistence", "loading"), &self.lacks_replication);
        *self.is_loading.get_or_init(|| query() == Some(1))
    }

    pub(super) fn are_writes_paused(&self, process: &dyn BinaryProcess) -> bool {
        let query = || or_note_gap(process.query(Query::WritesPaused), &self.lacks_pauses);
        // Without an answer, the node must not count as a second master that accepts writes.
        *self.are_writes_paused.get_or_init(|| query().is_none_or(|answer| answer.starts_with(b"1")))
    }

    pub(super) fn keys(&self, process: &dyn BinaryProcess) -> Option<&Keys> {
        self.snapshots.keys(process)
    }

    /// The slots of a range that have keys, each with its number of keys.
    pub(super) fn key_counts(
        &self,
        process: &dyn BinaryProcess,
        first: Slot,
        last: Slot,
    ) -> Option<Vec<(Slot, usize)>> {
        let answer = process.query(Query::KeyCounts { first: first.number(), last: last.number() });
        answer.as_deref().and_then(parse_key_counts).or_else(|| {
            Some(
                self.keys(process)?.counts.range(first..=last).map(|(slot, count)| (*slot, *count)).collect(),
            )
        })
    }

    /// The facts for which a query has failed so far.
    pub(super) fn blind_spots(&self) -> impl Iterator<Item = BlindSpot> {
        let no_info = self.lacks_replication.get().map(|()| "rcsim cannot read INFO inside this server");
        let no_pauses =
            self.lacks_pauses.get().map(|()| "rcsim cannot see whether this server pauses writes");
        let no_keys = self.snapshots.obstacle();
        let causes = [
            (Fact::Replication, no_info),
            (Fact::WriteAcceptance, no_pauses),
            (Fact::Keys, no_keys),
            (Fact::DataDigest, no_keys.or(no_info)),
        ];
        causes.into_iter().filter_map(|(fact, cause)| Some(BlindSpot::fact(fact, cause?)))
    }
}

fn or_note_gap<T>(answer: Option<T>, gap: &OnceLock<()>) -> Option<T> {
    if answer.is_none() {
        gap.get_or_init(|| ());
    }
    answer
}

fn parse_key_counts(answer: &[u8]) -> Option<Vec<(Slot, usize)>> {
    let parse = |line: &str| {
        let (slot, count) = line.split_once(' ')?;
        Some((Slot::new(slot.parse().ok()?)?, count.parse().ok()?))
    };
    std::str::from_utf8(answer).ok()?.lines().map(parse).collect()
}
