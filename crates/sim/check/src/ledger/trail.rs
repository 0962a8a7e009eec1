//! What is known for certain about the whereabouts of one write.

use std::sync::Arc;

use rcsim_observe::{LossCause, Place, Record, WorldView};

use super::history::History;
use super::hosts::Position;

/// Where a write was executed, and where it was last seen.
#[derive(Clone, Copy, Debug)]
pub(super) struct Trail {
    pub(super) by: Option<Place>,
    /// It was executed between these two times, in ns. A reply can be much later than the write: the kernel of a dead
    /// process still sends it when a partition ends, and a paused client reads it when it continues.
    pub(super) invoked_ns: u64,
    pub(super) told_ns: u64,
    /// A replica that has reached this position has received the write.
    pub(super) position: Option<Position>,
    /// Whether WAIT has counted every replica that followed its master.
    pub(super) is_on_all_replicas: bool,
    /// Whether WAIT has returned 0.
    pub(super) is_unconfirmed: bool,
    pub(super) seen: Option<Sighting>,
}

/// A write in the copy that counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sighting {
    pub(super) place: Place,
    /// The position of that copy, and the time in ns, when it first had the write.
    pub(super) position: Option<Position>,
    pub(super) since_ns: u64,
    /// The number of steps, and the time in ns, when it last had it.
    pub(super) last: (usize, u64),
}

/// Why a write is lost.
#[derive(Clone, Debug)]
pub(crate) struct Fate {
    pub(crate) cause: LossCause,
    /// The event that removed the last copy that counted, or that should have kept it. A late write, an expiry and a
    /// write that simply vanished have none.
    pub(crate) event: Option<Arc<Record>>,
    /// When a process died that had not synced the write yet, in ns, if no later write has called for an fsync.
    pub(crate) left_unsynced_ns: Option<u64>,
    /// When the promoted replica had failed to parse its master's stream, in ns, if the write came after that.
    pub(crate) garbled_ns: Option<u64>,
    /// Whether no fsync would have saved the write: the disk was emptied or faulty, or its AOF could not be loaded.
    pub(crate) is_disk_useless: bool,
    /// Whether the process that executed the write has confirmed the fsync of that write or a later one, before it ended.
    pub(crate) is_fsync_confirmed: bool,
    /// Whether it has done that only while it had a child.
    pub(crate) is_confirmed_beside_child: bool,
}

impl Trail {
    /// The trail of a write that was just acknowledged. `replicas` is the reply to its WAIT.
    pub(super) fn new(
        by: Option<Place>,
        invoked_ns: u64,
        told_ns: u64,
        replicas: Option<u32>,
        history: &History,
        world: &dyn WorldView,
    ) -> Trail {
        let in_same_stream = by.filter(|by| history.hosts[*by].link.up_ns <= invoked_ns);
        let position = in_same_stream.and_then(|by| history.hosts.position(by, world));
        let is_on_all_replicas = replicas.zip(position).is_some_and(|(count, it)| {
            count > 0 && count as usize >= history.hosts.followers(it.stream, invoked_ns)
        });
        Trail {
            by,
            invoked_ns,
            told_ns,
            position,
            is_on_all_replicas,
            is_unconfirmed: replicas == Some(0),
            seen: None,
        }
    }

    /// Notes that the copy that counts has the write now.
    pub(super) fn see(&mut self, now: Sighting) {
        let at_origin =
            self.by.map(|place| Sighting { place, position: self.position, since_ns: self.told_ns, ..now });
        let first = self.seen.or(at_origin).filter(|first| first.is_same_copy(now)).unwrap_or(now);
        self.seen = Some(Sighting { last: now.last, ..first });
    }
}

impl Sighting {
    /// A look at a copy now.
    pub(super) fn of(place: Place, history: &History, world: &dyn WorldView) -> Sighting {
        let position = history.hosts.position(place, world);
        let now_ns = world.now_ns();
        Sighting { place, position, since_ns: now_ns, last: (history.steps.len(), now_ns) }
    }

    pub(super) fn is_same_copy(self, other: Sighting) -> bool {
        self.place == other.place && self.position.map(|it| it.stream) == other.position.map(|it| it.stream)
    }
}

impl Fate {
    pub(super) const UNKNOWN: Fate = Fate {
        cause: LossCause::Unknown,
        event: None,
        left_unsynced_ns: None,
        garbled_ns: None,
        is_disk_useless: false,
        is_fsync_confirmed: false,
        is_confirmed_beside_child: false,
    };

    pub(super) fn by(cause: LossCause, event: &Arc<Record>) -> Fate {
        Fate { cause, event: Some(Arc::clone(event)), ..Fate::UNKNOWN }
    }

    /// Whether the loss violates S10.
    pub(crate) fn is_violation(&self) -> bool {
        matches!(self.cause, LossCause::Unknown | LossCause::ManualFailover | LossCause::CleanMigration)
    }
}
