//! The tracks of one node.

use std::collections::BTreeMap;
use std::io::Write;

use rcsim_observe::{Event, Fsync, FsyncCaller, Names, NodeView, Place, Process, Record, WorldView};
use rcsim_protocol::{NodeFlags, NodeIx};

use super::tracks::{Annotations, Lanes, StateTrack, Track, TrackWriter, number};

/// The least time that a candidate waits for votes, in ms (EL-1).
const MIN_ELECTION_MS: u64 = 2_000;

/// The tracks of a node, in the order in which they are shown.
#[derive(Debug)]
pub(super) struct NodeTracks {
    place: Place,
    /// The node itself: whether its process runs, and its role.
    own: Track,
    role: StateTrack,
    pub(super) events: Track,
    cluster: StateTrack,
    election: StateTrack,
    /// When its election is void if nothing else happens.
    election_ends_ns: Option<u64>,
    master_link: StateTrack,
    /// PFAIL and FAIL, by the node they are about.
    beliefs: BTreeMap<NodeIx, StateTrack>,
    fsyncs: [Lanes; 3],
    messages: Option<Track>,
    heartbeats: Option<Track>,
    epoch: (Track, Option<i64>),
    offset: (Track, Option<i64>),
}

/// The ranks of the tracks below a node.
mod rank {
    pub(super) const EVENTS: usize = 0;
    pub(super) const CLUSTER: usize = 1;
    pub(super) const BELIEF: usize = 2;
    pub(super) const ELECTION: usize = 3;
    pub(super) const MASTER_LINK: usize = 4;
    pub(super) const FSYNC: usize = 5;
    pub(super) const MESSAGES: usize = 6;
    pub(super) const HEARTBEATS: usize = 7;
    pub(super) const EPOCH: usize = 8;
    pub(super) const OFFSET: usize = 9;
}

impl NodeTracks {
    pub(super) fn new<W: Write>(
        writer: &mut TrackWriter<W>,
        parent: Track,
        rank: usize,
        place: Place,
        name: &str,
    ) -> NodeTracks {
        let own = writer.track(Some(parent), rank, name);
        let mut below = |rank: usize, name: &str| writer.track(Some(own), rank, name);
        let events = below(rank::EVENTS, "events");
        let cluster = StateTrack::new(below(rank::CLUSTER, "cluster state"));
        let election = StateTrack::new(below(rank::ELECTION, "election"));
        let master_link = StateTrack::new(below(rank::MASTER_LINK, "replication"));
        NodeTracks {
            place,
            own,
            role: StateTrack::new(own),
            events,
            cluster,
            election,
            election_ends_ns: None,
            master_link,
            beliefs: BTreeMap::new(),
            fsyncs: ["fsync", "fsync (thread)", "fsync (child)"]
                .map(|name| Lanes::new(own, rank::FSYNC, name)),
            messages: None,
            heartbeats: None,
            epoch: (writer.counter(own, rank::EPOCH, "current epoch", "epoch"), None),
            offset: (writer.counter(own, rank::OFFSET, "replication offset", "bytes"), None),
        }
    }

    /// Shows everything that can be read from the state of the node.
    pub(super) fn look<W: Write>(
        &mut self,
        writer: &mut TrackWriter<W>,
        at_ns: u64,
        names: &Names,
        view: &dyn WorldView,
        why: &dyn Fn() -> Annotations,
    ) {
        let process = view.process(self.place);
        let node = view.node(self.place);
        let role = role(process, node, names);
        self.role.show(writer, at_ns, Some(&role), why);
        let Some(node) = node else {
            let tracks = [&mut self.cluster, &mut self.election, &mut self.master_link];
            for track in tracks.into_iter().chain(self.beliefs.values_mut()) {
                track.show(writer, at_ns, None, why);
            }
            return;
        };
        if process != Process::Running {
            return;
        }
        self.cluster.show(writer, at_ns, Some(if node.state_ok() { "ok" } else { "fail" }), why);
        let is_replica = node.peer(node.me()).is_some_and(|me| me.master.is_some());
        let link = if node.replication_up() { "up" } else { "down" };
        self.master_link.show(writer, at_ns, is_replica.then_some(link), why);
        self.count(writer, at_ns, node);
        if let Some(end_ns) = self.election_ends_ns.filter(|end_ns| *end_ns <= at_ns) {
            self.election_ends_ns = None;
            self.election.show(writer, end_ns, None, why);
        }
    }

    fn count<W: Write>(&mut self, writer: &mut TrackWriter<W>, at_ns: u64, node: &dyn NodeView) {
        let epoch = i64::try_from(node.current_epoch().0).unwrap_or(i64::MAX);
        for ((track, last), value) in [(&mut self.epoch, epoch), (&mut self.offset, node.offset().0)] {
            if *last != Some(value) {
                *last = Some(value);
                writer.count(*track, at_ns, value);
            }
        }
    }

    /// Shows what only the event tells: beliefs, and the stages of an election.
    pub(super) fn follow<W: Write>(
        &mut self,
        writer: &mut TrackWriter<W>,
        record: &Record,
        names: &Names,
        view: &dyn WorldView,
        why: &dyn Fn() -> Annotations,
    ) {
        let at_ns = record.at_ns;
        match record.event {
            Event::Pfail { subject }
            | Event::PfailCleared { subject }
            | Event::Fail { subject, .. }
            | Event::FailReceived { subject, .. }
            | Event::FailCleared { subject, .. }
            | Event::NodeRemoved { node: subject, .. } => {
                self.believe(writer, at_ns, subject, names, view, why);
            }
            // What it believed before is in its nodes.conf.
            Event::Started { .. } => {
                let known = view.node(self.place).map(|node| node.table()).unwrap_or_default();
                for subject in known {
                    self.believe(writer, at_ns, subject, names, view, why);
                }
            }
            Event::ElectionScheduled { delay_ms, rank, .. } => {
                let delay_ms = u64::try_from(delay_ms).unwrap_or(0);
                let state = format!("waits {delay_ms} ms, rank {rank}");
                self.election.show(writer, at_ns, Some(&state), why);
                self.election_ends_ns = Some(at_ns + (delay_ms + self.election_ms(view)) * 1_000_000);
            }
            Event::ElectionStarted { epoch, .. } => {
                self.election.show(writer, at_ns, Some(&format!("asks for votes, epoch {}", epoch.0)), why);
                self.election_ends_ns = Some(at_ns + self.election_ms(view) * 1_000_000);
            }
            Event::Promoted { .. } | Event::Reconfigured { .. } => {
                self.election_ends_ns = None;
                self.election.show(writer, at_ns, None, why);
            }
            _ => {}
        }
    }

    /// How long an election lasts at most (EL-1).
    fn election_ms(&self, view: &dyn WorldView) -> u64 {
        let timeout = view.node(self.place).map_or(0, |node| node.settings().cluster_node_timeout);
        u64::try_from(timeout).unwrap_or(0).saturating_mul(2).max(MIN_ELECTION_MS)
    }

    fn believe<W: Write>(
        &mut self,
        writer: &mut TrackWriter<W>,
        at_ns: u64,
        subject: NodeIx,
        names: &Names,
        view: &dyn WorldView,
        why: &dyn Fn() -> Annotations,
    ) {
        let flags = view.node(self.place).and_then(|node| node.peer(subject)).map(|peer| peer.flags);
        let belief = flags.and_then(|flags| match () {
            () if flags.any(NodeFlags::FAIL) => Some("FAIL"),
            () if flags.any(NodeFlags::PFAIL) => Some("PFAIL"),
            () => None,
        });
        if belief.is_none() && !self.beliefs.contains_key(&subject) {
            return;
        }
        let own = self.own;
        let track = self.beliefs.entry(subject).or_insert_with(|| {
            let name = format!("thinks of {}", names.node(subject));
            StateTrack::new(writer.track(Some(own), rank::BELIEF, &name))
        });
        track.show(writer, at_ns, belief, why);
    }

    pub(super) fn fsync<W: Write>(&mut self, writer: &mut TrackWriter<W>, fsync: &Fsync) {
        let lanes = match fsync.caller {
            FsyncCaller::Process => &mut self.fsyncs[0],
            FsyncCaller::Thread => &mut self.fsyncs[1],
            FsyncCaller::Child => &mut self.fsyncs[2],
        };
        let name = fsync.file.as_deref().unwrap_or("directory");
        let annotations = vec![number("duration_us", (fsync.to_ns - fsync.from_ns) / 1000)];
        lanes.slice(writer, fsync.from_ns, fsync.to_ns, name, annotations);
    }

    /// Ends all states with the run.
    pub(super) fn end<W: Write>(&mut self, writer: &mut TrackWriter<W>, at_ns: u64) {
        let tracks = [&mut self.role, &mut self.cluster, &mut self.election, &mut self.master_link];
        for track in tracks.into_iter().chain(self.beliefs.values_mut()) {
            track.show(writer, at_ns, None, &Vec::new);
        }
    }

    /// The track for messages of this kind, created when it is first used.
    pub(super) fn messages<W: Write>(&mut self, writer: &mut TrackWriter<W>, is_heartbeat: bool) -> Track {
        let (track, rank, name) = match is_heartbeat {
            true => (&mut self.heartbeats, rank::HEARTBEATS, "heartbeats"),
            false => (&mut self.messages, rank::MESSAGES, "messages"),
        };
        *track.get_or_insert_with(|| writer.track(Some(self.own), rank, name))
    }
}

/// What the node is: `master`, `replica of n1`, or why it is neither.
fn role(process: Process, node: Option<&dyn NodeView>, names: &Names) -> String {
    let word = match process {
        Process::Running => None,
        Process::Paused => Some("paused"),
        Process::Down => Some("down"),
        Process::Off => Some("no power"),
    };
    let Some(node) = node else { return word.unwrap_or("starts").to_owned() };
    if word.is_some() {
        return word.unwrap_or("starts").to_owned();
    }
    if node.is_loading() {
        return "loads its data".to_owned();
    }
    match node.peer(node.me()) {
        Some(me) if me.flags.any(NodeFlags::MASTER) => "master".to_owned(),
        Some(me) => match me.master {
            Some(master) => format!("replica of {}", names.node(master)),
            None => "replica without a master".to_owned(),
        },
        None => "starts".to_owned(),
    }
}
