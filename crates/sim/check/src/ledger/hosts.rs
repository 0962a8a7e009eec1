//! The state of each copy of the data: the replication stream that it belongs to, its link, and its disk.

use std::ops::{Index, IndexMut};
use std::sync::Arc;

use rcsim_observe::reason::{EpochCause, ManualFailoverKind, ReconfigureCause};
use rcsim_observe::{Event, Place, Process, Record, WorldView};
use rcsim_protocol::Offset;

use super::disk::Disk;
use super::places;
use crate::facts::claims::Claims;
use crate::facts::own_role::master_of;

/// A point in the replication stream that a master began at its start or promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Position {
    /// Stands for the replication ID.
    pub(super) stream: u32,
    pub(super) offset: Offset,
}

/// How a node follows its master. Times are in ns.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Link {
    /// The stream in which its offset counts, if that is certain.
    pub(super) stream: Option<u32>,
    /// When the node began that stream, or last connected to it.
    pub(super) up_ns: u64,
    /// When the link broke, if it has not come up since.
    pub(super) down_ns: Option<u64>,
    /// When the node first failed to parse the stream, if the link has not come up since.
    pub(super) garbled_ns: Option<u64>,
    /// When the node got a master with which it has not synced yet, and whether that one may be of another shard.
    pub(super) adopted: Option<(u64, bool)>,
    /// The node's last CLUSTER FAILOVER, with the time.
    pub(super) asked: Option<(ManualFailoverKind, u64)>,
}

/// One host. Times are in ns.
#[derive(Clone, Debug, Default)]
pub(super) struct Host {
    pub(super) link: Link,
    pub(super) disk: Disk,
    /// The stream that it last offered to a replica.
    offered: Option<u32>,
    /// The streams that it has left, each with the time.
    left: Vec<(u32, u64)>,
    /// The stream that it followed until its last promotion.
    promoted_from: Option<u32>,
    pub(super) paused_ns: u64,
    /// When the node's last process ended.
    pub(super) ended_ns: u64,
    pub(super) promoted_ns: Option<u64>,
    /// Whether the node chose its last master by replica migration.
    pub(super) has_migrated: bool,
    /// When a replica last took its place.
    pub(super) replaced_ns: Option<u64>,
    /// When the node dropped the pause of a manual failover, if it had one: at a timeout, a demotion or its end.
    pub(super) unpaused_ns: Vec<u64>,
    /// The event that gave it its config epoch, if that needed no vote (EP-3, EP-6).
    pub(super) unvoted_epoch: Option<Arc<Record>>,
    /// Periods without contact to the majority of the masters.
    cut_off: Periods,
    /// Periods in which it was stopped, or could not hear its master.
    out_of_touch: Periods,
}

/// Begins and ends, in ns. The last one may still be open.
type Periods = Vec<(u64, Option<u64>)>;

#[derive(Clone, Debug, Default)]
pub(super) struct Hosts {
    hosts: Vec<Host>,
    streams: u32,
}

impl Hosts {
    /// Reads the initial state, in which each master has a stream of its own.
    pub(super) fn of(world: &dyn WorldView) -> Hosts {
        let host = |place: Place| {
            let stream = world.node(place).and_then(|node| match master_of(node) {
                Some(master) if node.replication_up() => world.place_of(master).map(|it| it.0),
                Some(_) => None,
                None => Some(place.0),
            });
            let link = Link { stream, ..Link::default() };
            Host { link, disk: Disk::of(place, world), offered: stream, ..Host::default() }
        };
        Hosts { hosts: places(world).map(host).collect(), streams: world.place_count() }
    }

    /// Adds the host of a node that has not run yet.
    pub(super) fn add_empty(&mut self, place: Place, world: &dyn WorldView) {
        self.hosts.push(Host { disk: Disk::of(place, world), ..Host::default() });
    }

    /// The present position of a master.
    pub(super) fn position(&self, master: Place, world: &dyn WorldView) -> Option<Position> {
        let node = world.node(master).filter(|node| !node.is_loading() && master_of(*node).is_none())?;
        Some(Position { stream: self[master].link.stream?, offset: node.offset() })
    }

    /// How many replicas WAIT must count to prove that each has a write which was sent at `since_ns`.
    ///
    /// A replica that has left the stream since then may be among the counted ones, in place of another. A promoted one
    /// must be counted whenever it left, because its old master may continue to accept writes.
    pub(super) fn followers(&self, stream: u32, since_ns: u64) -> usize {
        let follows = |host: &&Host| {
            let mut left_since = host.left.iter().rev().take_while(|(_, at_ns)| *at_ns >= since_ns);
            host.link.stream == Some(stream)
                || host.promoted_from == Some(stream)
                || left_since.any(|(left, _)| *left == stream)
        };
        self.hosts.iter().filter(follows).count().saturating_sub(1)
    }

    pub(super) fn note(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        let stream_before = self[place].link.stream;
        let at_ns = record.at_ns;
        self[place].disk.read_settings(place, world);
        self[place].disk.note(place, record, world);
        match record.event {
            Event::Started { .. } => {
                self[place].disk = Disk::of(place, world);
                self.begin_stream(place, at_ns);
                self[place].link.down_ns = Some(0);
            }
            Event::Promoted { old_master, .. } => {
                self.begin_stream(place, at_ns);
                self[place].promoted_ns = Some(at_ns);
                self[place].promoted_from = stream_before;
                if let Some(replaced) = old_master.and_then(|node| world.place_of(node)) {
                    self[replaced].replaced_ns = Some(at_ns);
                }
            }
            Event::ReplicationUp { master, .. } => {
                let stream = world.place_of(master).and_then(|master| self[master].offered);
                self[place].link =
                    Link { stream, up_ns: at_ns, asked: self[place].link.asked, ..Link::default() };
            }
            _ => self[place].note(record),
        }
        if self[place].link.stream != stream_before {
            self[place].left.extend(stream_before.map(|stream| (stream, at_ns)));
        }
    }

    fn begin_stream(&mut self, place: Place, at_ns: u64) {
        self[place].link = Link { stream: Some(self.streams), up_ns: at_ns, ..Link::default() };
        self.streams += 1;
    }

    /// Reads what a timeline entry or a promotion may have changed: the settings, and who hears whom.
    pub(super) fn read_settings_and_contacts(&mut self, claims: &Claims, world: &dyn WorldView) {
        // Masters without slots, and replaced ones, are no part of the majority.
        let masters: Vec<Place> =
            claims.true_owners().into_iter().filter(|it| world.node(*it).is_some()).collect();
        let hear_each_other = |one, other| world.reaches(one, other) && world.reaches(other, one);
        let runs = |place: Place| world.process(place) == Process::Running;
        for place in places(world) {
            let is_reached = |it: &&Place| **it == place || (hear_each_other(place, **it) && runs(**it));
            let is_in_minority =
                masters.len() > 1 && 2 * masters.iter().filter(is_reached).count() <= masters.len();
            let master = world.node(place).and_then(master_of).and_then(|master| world.place_of(master));
            let is_out_of_touch = master.is_some_and(|it| !runs(place) || !hear_each_other(place, it));
            let host = &mut self[place];
            open_or_close(&mut host.cut_off, is_in_minority && world.node(place).is_some(), world.now_ns());
            open_or_close(&mut host.out_of_touch, is_out_of_touch, world.now_ns());
            host.disk.read_settings(place, world);
        }
    }
}

impl Host {
    fn note(&mut self, record: &Record) {
        let at_ns = record.at_ns;
        let link = &mut self.link;
        match record.event {
            Event::ReplicationError { ref command, ref error, .. }
                if command.is_empty() && is_protocol_error(error) =>
            {
                link.garbled_ns = link.garbled_ns.or(Some(at_ns));
            }
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                self.ended_ns = at_ns;
                self.unpaused_ns.push(at_ns);
            }
            Event::ManualFailoverTimedOut => self.unpaused_ns.push(at_ns),
            Event::Paused => self.paused_ns = at_ns,
            Event::ManualFailoverRequested { kind } => link.asked = Some((kind, at_ns)),
            Event::FullResync { .. } | Event::PartialResync { .. } => self.offered = link.stream,
            Event::ReplicationDown { .. } => _ = link.down_ns.get_or_insert(at_ns),
            // The replica may have flushed its data already.
            Event::SyncAborted { .. } => link.stream = None,
            Event::Reconfigured { was_master: true, .. } => {
                link.down_ns = Some(0);
                self.unpaused_ns.push(at_ns);
            }
            Event::Reconfigured { cause, .. } => {
                self.has_migrated = cause == ReconfigureCause::Migration;
                link.adopted = Some((at_ns, cause != ReconfigureCause::SlotsTaken));
                link.stream = if cause == ReconfigureCause::SlotsTaken { link.stream } else { None };
            }
            Event::ConfigEpochChanged { cause, .. } => {
                let is_unvoted =
                    matches!(cause, EpochCause::Bump | EpochCause::Collision | EpochCause::Command);
                self.unvoted_epoch = is_unvoted.then(|| Arc::new(record.clone()));
            }
            _ => {}
        }
    }

    /// Whether the node had no contact to the majority of the masters at this time.
    pub(super) fn was_cut_off(&self, at_ns: u64) -> bool {
        self.cut_off.iter().any(|(from, until)| *from <= at_ns && until.is_none_or(|until| at_ns < until))
    }

    /// Whether the node could not receive from its master at this time. After an interruption TCP continues with the next
    /// retransmission. The retransmission intervals double, so this takes at most as long as the interruption.
    pub(super) fn was_out_of_touch(&self, at_ns: u64) -> bool {
        let lasts = |from: u64, until: u64| at_ns < until + (until - from);
        self.out_of_touch
            .iter()
            .any(|(from, until)| *from <= at_ns && until.is_none_or(|it| lasts(*from, it)))
    }
}

impl Index<Place> for Hosts {
    type Output = Host;

    fn index(&self, place: Place) -> &Host {
        &self.hosts[place.index()]
    }
}

impl IndexMut<Place> for Hosts {
    fn index_mut(&mut self, place: Place) -> &mut Host {
        &mut self.hosts[place.index()]
    }
}

/// Whether a replica could not parse its stream. An unknown command has no name either, but the replica continues after
/// it (RP-34).
fn is_protocol_error(error: &str) -> bool {
    error == "invalid RESP" || error.starts_with("Protocol error")
}

/// Starts, continues or ends a period.
fn open_or_close(periods: &mut Periods, is_so: bool, at_ns: u64) {
    match periods.last_mut() {
        Some((_, until @ None)) if !is_so => *until = Some(at_ns),
        Some((_, None)) => {}
        _ if is_so => periods.push((at_ns, None)),
        _ => {}
    }
}
