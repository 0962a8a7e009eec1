//! S15: a restarted node has the same id and remembers its votes and epochs.
//!
//! Each start is compared with the id that was last durable in nodes.conf, with all votes that were sent, and with
//! all epochs under which the node saved that it is a master. A file that is unreadable or lacks data is a known
//! weakness after a power loss with unsynced changes, because the file is overwritten in place (W-NC-12, W-X-6,
//! W-NC-02), and after Valkey has met Redis 8 (W-X-24). After an emptied disk or RESET HARD the comparison starts again.

mod saved_views;

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Change, Epoch, Gather, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::own_role::is_master;
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};
use saved_views::SavedViews;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S15",
    name: "restartability",
    kind: FindingKind::Safety,
    sentence: "After a crash at any moment, nodes.conf can be loaded, has the same node ID, and has \
        epochs at least as high as every vote that the node gave and every election that it won. \
        If only the process died, the node gets back the role, slot owners and open slots that it saved.",
    rules: &["NC-4", "NC-5", "NC-7", "NC-9", "LP-4"],
    weaknesses: &[
        known::UNREADABLE_FILE,
        known::EMPTY_FILE,
        known::TORN_FILE,
        known::UNSAVED_VOTE,
        known::SAVED_SECRET,
        known::LYING_DISK,
    ],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::Epochs),
        Observable::Event(EventKind::ConfigSaved),
        Observable::Event(EventKind::VoteSent),
        Observable::Event(EventKind::IdentityChanged),
    ],
    events: &[
        EventKind::ConfigSaved,
        EventKind::ConfigEpochChanged,
        EventKind::VoteSent,
        EventKind::IdentityChanged,
        EventKind::SlotsMoved,
        EventKind::SlotClosed,
        EventKind::RoleSeen,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::NodeRemoved,
        EventKind::Paused,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Started,
        EventKind::Exited,
    ],
};

/// What a restarted node has to remember.
#[derive(Clone, Debug, Default)]
struct Promise {
    /// The allowed ids: the one that was last durable, and those that it took since.
    ids: Vec<NodeIx>,
    vote: Epoch,
    /// Its greatest epoch as a master.
    own: Epoch,
    /// The same before the last save.
    own_before: Epoch,
    /// How often its disk had been emptied.
    emptied: u32,
}

/// What each place has to remember.
#[derive(Clone, Default)]
pub(crate) struct Restartability {
    promises: LiteMap<Place, Promise>,
    /// The ID of each node at the beginning. Its nodes.conf has it, although no save was seen.
    first_ids: LiteMap<Place, NodeIx>,
    /// Hosts that lost power with unsynced changes of nodes.conf since their process last started, with the weakness
    /// by which the file may be damaged.
    may_be_torn: LiteMap<Place, &'static str>,
    /// Whether a node has run that sends the secret of its cluster (DV-2).
    is_secret_sent: bool,
    /// Hosts whose nodes.conf may have that secret as an address (DV-83).
    may_have_secret: BTreeSet<Place>,
    saved_views: SavedViews,
}

impl Invariant for Restartability {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn begin(&mut self, scene: Scene<'_>) {
        scene.all_running().for_each(|(place, node)| _ = self.first_ids.insert(place, node.me()));
        // The members of a formed cluster have had their IDs on disk for long.
        let members = scene.all_running().filter(|(_, node)| node.table().len() > 1);
        let promise = |node: &dyn NodeView| Promise { ids: vec![node.me()], ..Promise::default() };
        members.for_each(|(place, node)| _ = self.promises.insert(place, promise(node)));
        self.is_secret_sent = scene.all_running().any(|(_, node)| sends_secret(node));
        // The members of a formed cluster have heard from each other, and saved that.
        let savers = scene.all_running().filter(|(_, node)| self.saves_secret(*node));
        self.may_have_secret = savers.map(|(place, _)| place).gather();
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        self.follow_secret(place, &record.event, scene);
        if let Some(what) = self.saved_views.observe(place, &record.event, scene) {
            let text = format!("{} restarted and has forgotten {what}.", scene.place_name(place));
            report(place, text, None, scene, findings);
        }
        match record.event {
            Event::VoteSent { epoch } => {
                let promise = self.promises.entry(place).or_default();
                promise.vote = promise.vote.max(epoch);
            }
            Event::ConfigSaved { fsync: true } => self.note_saved(place, scene),
            // A save reads the state after the whole turn, so the save before this event did not have the epoch yet.
            Event::ConfigEpochChanged { epoch, .. } => {
                if let Some(promise) = self.promises.get_mut(&place).filter(|promise| promise.own == epoch) {
                    promise.own = promise.own_before;
                }
            }
            Event::IdentityChanged { node } => {
                let emptied = scene.world.disk_emptied(place);
                // The new id has no votes and epochs yet.
                let ids = self.promises.remove(&place).map_or_else(Vec::new, |promise| promise.ids);
                let first = self.first_ids.remove(&place).filter(|_| ids.is_empty());
                let ids = ids.into_iter().chain(first).chain([node]).collect();
                self.promises.insert(place, Promise { ids, emptied, ..Promise::default() });
            }
            Event::PoweredOff => {
                // A power loss does not affect data that was synced and not overwritten since (NC-4).
                if let Some(weakness) = scene.facts.torn.get(&place) {
                    self.may_be_torn.insert(place, weakness);
                }
            }
            Event::Exited { why: ExitCause::ConfigCorrupt } => {
                let known_as = (self.may_have_secret.contains(&place).then_some(known::SAVED_SECRET))
                    .or(self.may_be_torn.get(&place).map(|why| name_tear(why, known::UNREADABLE_FILE)));
                let text = format!(
                    "{place} cannot read its nodes.conf and does not come up.",
                    place = scene.place_name(place)
                );
                report(place, text, known_as, scene, findings);
            }
            Event::Started { .. } => self.judge_start(place, scene, findings),
            _ => (),
        }
    }
}

impl Restartability {
    fn follow_secret(&mut self, place: Place, event: &Event, scene: Scene<'_>) {
        let Some(node) = scene.world.node(place) else { return };
        match event {
            Event::ConfigSaved { .. } if self.saves_secret(node) => {
                self.may_have_secret.insert(place);
            }
            // Redis 7.0 proves nothing by its start: it keeps the field as a part of the host name (DV-63).
            Event::Started { .. } if node.version().has(Change::ShardIds) => {
                self.is_secret_sent |= sends_secret(node);
                self.may_have_secret.remove(&place);
            }
            _ => (),
        }
    }

    fn saves_secret(&self, node: &dyn NodeView) -> bool {
        self.is_secret_sent && node.version().has(Change::ClientsHaveAddress)
    }

    fn note_saved(&mut self, place: Place, scene: Scene<'_>) {
        let Some(node) = scene.world.node(place) else { return };
        let emptied = scene.world.disk_emptied(place);
        let promise = self.promises.entry(place).or_default();
        if promise.emptied != emptied {
            // A node with an emptied disk has nothing to remember, even if it has not reported its start yet.
            *promise = Promise { emptied, ..Promise::default() };
        }
        promise.ids = vec![node.me()];
        promise.own_before = promise.own;
        if is_master(node) {
            promise.own = promise.own.max(node.config_epoch());
        }
    }

    fn judge_start(&mut self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        let torn = self.may_be_torn.remove(&place);
        let Some(node) = scene.world.node(place) else { return };
        let emptied = scene.world.disk_emptied(place);
        let promise = self.promises.remove(&place).filter(|promise| promise.emptied == emptied);
        let fresh = Promise { ids: vec![node.me()], emptied, ..Promise::default() };
        let Some(promise) = promise.filter(|promise| !promise.ids.is_empty()) else {
            self.promises.insert(place, fresh);
            return;
        };
        if !promise.ids.contains(&node.me()) {
            let text = format!(
                "{place} restarted with the node ID {}, but had {} before.",
                scene.world.id(node.me()).short(),
                scene.world.id(promise.ids[0]).short(),
                place = scene.place_name(place)
            );
            report(place, text, torn.map(|why| name_tear(why, known::EMPTY_FILE)), scene, findings);
            self.promises.insert(place, fresh);
            return;
        }
        if let Some(what) = promise.forgotten_by(node) {
            let text =
                format!("{place} restarted and has forgotten {what}.", place = scene.place_name(place));
            let unsaved = scene.facts.unsaved_votes.has_forgotten(place, promise.vote);
            let known_as = unsaved.then_some(known::UNSAVED_VOTE).or(torn);
            report(place, text, known_as, scene, findings);
            // Report a loss once: compare later starts with the present values.
            let (vote, own) = (node.last_vote_epoch(), node.current_epoch());
            self.promises.insert(place, Promise { vote, own: own.min(promise.own), ..promise });
        } else {
            self.promises.insert(place, promise);
        }
    }
}

impl Promise {
    fn forgotten_by(&self, node: &dyn NodeView) -> Option<String> {
        let (vote, current) = (node.last_vote_epoch(), node.current_epoch());
        if vote < self.vote {
            return Some(format!("its vote in epoch {}: lastVoteEpoch is {vote}", self.vote));
        }
        (current < self.own).then(|| format!("its own epoch {}: currentEpoch is {current}", self.own))
    }
}

/// A file that was torn while it was overwritten has a weakness for each `effect`; a disk that lies has one for all.
fn name_tear(cause: &'static str, effect: &'static str) -> &'static str {
    if cause == known::TORN_FILE { effect } else { cause }
}

fn sends_secret(node: &dyn NodeView) -> bool {
    node.version().has(Change::ClustersShareSecret)
}

fn report(
    place: Place,
    text: String,
    known_as: Option<&'static str>,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as));
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Version;

    use super::*;
    use crate::testing::CheckBench;

    const SAVED: Event = Event::ConfigSaved { fsync: true };

    /// The first node has saved that it is a master, and has voted in epoch 7.
    fn promised() -> CheckBench {
        let mut bench = CheckBench::new(3, 1);
        bench.world.places[0].node.last_vote_epoch = Epoch(7);
        bench.world.places[0].node.current_epoch = Epoch(7);
        bench.event(0, SAVED);
        bench.event(0, Event::VoteSent { epoch: Epoch(7) });
        bench
    }

    #[test]
    fn lp_4_what_was_promised_is_there_after_a_start() {
        let mut bench = promised();
        bench.crash(0);
        bench.restart(0);
        bench.event(0, Event::PoweredOff);
        bench.restart(0);
        assert_eq!(bench.broken("S15"), 0);
    }

    #[test]
    fn nc_9_a_vote_or_an_epoch_that_is_gone_is_told_once_and_known_behind_a_loss_of_power() {
        for (ended, expected) in [(Event::PoweredOff, Some(known::TORN_FILE)), (Event::Crashed, None)] {
            let forget = |change: fn(&mut crate::testing::FakeNode)| {
                let mut bench = promised();
                bench.event(0, ended.clone());
                change(&mut bench.world.places[0].node);
                bench.restart(0);
                bench.crash(0);
                bench.restart(0);
                bench.known("S15")
            };
            assert_eq!(forget(|node| node.last_vote_epoch = Epoch(6)), [expected]);
            assert_eq!(forget(|node| node.current_epoch = Epoch(0)), [expected]);
        }
    }

    #[test]
    fn nc_4_synced_data_survives_a_power_loss() {
        let mut bench = promised_and_synced();
        bench.event(0, Event::PoweredOff);
        bench.world.places[0].node.last_vote_epoch = Epoch(6);
        bench.restart(0);
        assert_eq!(bench.known("S15"), [None]);
        let mut bench = promised_and_synced();
        bench.event(0, Event::PoweredOff);
        bench.event(0, Event::Exited { why: ExitCause::ConfigCorrupt });
        assert_eq!(bench.known("S15"), [None]);
    }

    fn promised_and_synced() -> CheckBench {
        let mut bench = promised();
        bench.world.places[0].config_unsynced = false;
        bench
    }

    #[test]
    fn nc_7_a_file_that_cannot_be_read_is_known_behind_a_loss_of_power() {
        for (ended, expected) in [(Event::PoweredOff, Some(known::UNREADABLE_FILE)), (Event::Crashed, None)] {
            let mut bench = promised();
            bench.event(0, ended);
            bench.event(0, Event::Exited { why: ExitCause::ConfigCorrupt });
            assert_eq!(bench.known("S15"), [expected]);
        }
    }

    #[test]
    fn dv_83_an_unreadable_file_is_known_if_valkey_saved_it_beside_redis_8() {
        for (own, other, expected) in [
            (Version::Valkey91, Version::Redis8, Some(known::SAVED_SECRET)),
            (Version::Valkey91, Version::Redis74, None),
            (Version::Redis74, Version::Redis8, None),
        ] {
            let mut bench = CheckBench::of_version(3, 1, own);
            bench.crash(1);
            bench.world.places[1].node.version = other;
            bench.restart(1);
            bench.event(0, SAVED);
            bench.event(0, Event::Exited { why: ExitCause::ConfigCorrupt });
            assert_eq!(bench.known("S15"), [expected], "{own} beside {other}");
        }
    }

    #[test]
    fn nc_5_a_new_identity_needs_an_empty_disk_or_a_reset() {
        let come_back = |emptied, ended: Event| {
            let mut bench = promised();
            bench.event(0, ended);
            bench.world.places[0].emptied = emptied;
            bench.rename(0, 77);
            bench.restart(0);
            bench.known("S15")
        };
        assert_eq!(come_back(0, Event::Crashed), [None]);
        assert_eq!(come_back(0, Event::PoweredOff), [Some(known::EMPTY_FILE)]);
        assert_eq!(come_back(1, Event::Crashed), [None; 0]);
        let mut bench = promised();
        bench.event(0, Event::Exited { why: ExitCause::Shutdown });
        bench.world.places[0].emptied = 1;
        bench.rename(0, 77);
        bench.world.places[0].node.current_epoch = Epoch(0);
        bench.world.places[0].node.last_vote_epoch = Epoch(0);
        bench.event(0, SAVED);
        bench.restart(0);
        assert_eq!(bench.known("S15"), [None; 0], "a new node may save before it says that it is up");
        let mut bench = promised();
        bench.rename(0, 77);
        bench.event(0, Event::IdentityChanged { node: NodeIx(77) });
        bench.world.places[0].node.last_vote_epoch = Epoch::ZERO;
        bench.crash(0);
        bench.restart(0);
        assert_eq!(bench.broken("S15"), 0);
    }
}
