//! S5: epochs do not go back.
//!
//! While a process runs, its three epochs are compared at each event. After a restart, the vote that was sent and the
//! contents of the durable nodes.conf are the minimum. currentEpoch may decrease after a crash, because an epoch that
//! was learned from a message header does not cause a save (BS-7, W-X-3). A nodes.conf that was torn by a power loss
//! can lose the vote (W-X-6). A master may only take an epoch without a vote if it has not voted in it, because
//! another node may be elected in that epoch (EP-6).

use litemap::LiteMap;
use rcsim_observe::reason::EpochCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S5",
    name: "monotonic epochs",
    kind: FindingKind::Safety,
    sentence: "While a process runs, its currentEpoch, lastVoteEpoch and configEpoch never decrease, and \
        currentEpoch is never below its configEpoch. Across restarts, lastVoteEpoch and a master's \
        configEpoch do not decrease. A node that takes an epoch without an election has not voted in that \
        epoch. A restart does not raise a replica's configEpoch. CLUSTER RESET HARD starts afresh.",
    rules: &["EP-1", "EP-6", "IV-5", "BS-6"],
    weaknesses: &[known::LOWERED_EPOCH, known::TORN_FILE, known::UNSAVED_VOTE, known::LYING_DISK],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::Epochs),
        Observable::Event(EventKind::ConfigSaved),
        Observable::Event(EventKind::VoteSent),
        Observable::Event(EventKind::ConfigEpochChanged),
    ],
    events: &[
        EventKind::ConfigSaved,
        EventKind::VoteGranted,
        EventKind::VoteSent,
        EventKind::ElectionStarted,
        EventKind::ElectionWon,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::ConfigEpochChanged,
        EventKind::EpochCollision,
        EventKind::SlotsMoved,
        EventKind::RoleSeen,
        EventKind::StateOk,
        EventKind::StateFail,
        EventKind::Started,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::IdentityChanged,
    ],
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Look {
    node: NodeIx,
    current: Epoch,
    vote: Epoch,
    config: Epoch,
    is_master: bool,
    /// A server binary that is a replica shows its master's config epoch in place of its own.
    shows_own_config: bool,
}

/// The minimum epochs after a restart.
#[derive(Clone, Copy, Debug)]
struct Floor {
    node: NodeIx,
    /// The vote in the durable nodes.conf.
    saved: Epoch,
    /// The same before the last save.
    saved_before: Epoch,
    /// The last vote that was sent.
    sent: Epoch,
    /// The config epoch of a master; `None` for a replica.
    config: Option<Epoch>,
    /// The same before the last save.
    config_before: Option<Epoch>,
}

/// The epochs at the last event.
#[derive(Clone, Default)]
pub(crate) struct Epochs {
    last: LiteMap<Place, Look>,
    floors: LiteMap<Place, Floor>,
    /// When a config epoch was first seen lowered, in ns, while the event with its cause may still come (W-EP-09).
    lowered_ns: LiteMap<Place, u64>,
    /// The last vote of each process up to the present event. Its view may already show a later vote of the same turn.
    votes: LiteMap<Place, Epoch>,
    /// The highest config epoch that each node has had.
    highest: LiteMap<NodeIx, Epoch>,
}

impl Invariant for Epochs {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn begin(&mut self, scene: Scene<'_>) {
        for (place, node) in scene.all_running() {
            self.highest.insert(node.me(), node.config_epoch());
            self.votes.insert(place, node.last_vote_epoch());
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        if matches!(record.event, Event::Crashed | Event::PoweredOff | Event::Exited { .. }) {
            // The next event belongs to another process.
            self.last.remove(&place);
            return;
        }
        let Some(node) = scene.world.node(place) else { return };
        let Some(actual) = Look::at(node) else { return };
        let mut look = actual;
        // The view is that after the whole iteration, so a lower config epoch is judged at the event with its cause.
        if !matches!(record.event, Event::ConfigEpochChanged { .. })
            && let Some(before) =
                self.last.get(&place).filter(|it| it.node == look.node && it.shows_own_config)
            && look.config < before.config
            && (node.is_binary()
                || scene.facts.servers.has(place, known::LOWERED_EPOCH)
                    && !look.is_named_by(&record.event)
                    && *self.lowered_ns.entry(place).or_insert(record.at_ns) == record.at_ns)
        {
            look.config = before.config;
        } else {
            self.lowered_ns.remove(&place);
        }
        let before = self.last.insert(place, look).filter(|before| before.node == look.node);
        let complaint = match (&record.event, before) {
            (Event::Started { .. }, _) => self
                .floors
                .get(&place)
                .filter(|floor| floor.node == look.node)
                .and_then(|floor| floor.above(look))
                .or_else(|| self.raised_by_restart(look)),
            (_, Some(before)) => look.below(before),
            (_, None) => None,
        };
        match record.event {
            Event::VoteGranted { epoch, .. } => _ = self.votes.insert(place, epoch),
            Event::Started { .. } | Event::IdentityChanged { .. } => _ = self.votes.insert(place, look.vote),
            _ => (),
        }
        let vote = self.votes.get(&place).map_or(look.vote, |vote| look.vote.min(*vote));
        let complaint = complaint.or_else(|| look.incoherence()).or_else(|| taken(&record.event, vote));
        if let Some(what) = complaint {
            let text = format!("On {place}, {what}.", place = scene.place_name(place));
            let is_start = matches!(record.event, Event::Started { .. });
            // A torn file can lose the vote, or the last digits of its epoch.
            let torn = scene.facts.torn.get(&place).copied().filter(|_| is_start);
            let promised = self.floors.get(&place).map(Floor::vote);
            let unsaved =
                is_start && promised.is_some() && scene.facts.unsaved_votes.forgotten_by(place) == promised;
            let is_lowered = scene.facts.servers.has(place, known::LOWERED_EPOCH)
                && before.is_some_and(|before| look.config < before.config)
                && look.is_named_by(&record.event);
            let known_as = unsaved
                .then_some(known::UNSAVED_VOTE)
                .or(torn)
                .or(is_lowered.then_some(known::LOWERED_EPOCH));
            findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as));
            if is_start {
                // Report a loss once: compare later restarts with the present values.
                let config = look.is_master.then_some(look.config);
                self.floors.insert(place, Floor { saved: look.vote, config, ..Floor::empty(look.node) });
            }
        }
        self.raise_floor(place, record, actual);
        let highest = self.highest.entry(actual.node).or_insert(actual.config);
        *highest = actual.config.max(*highest);
    }
}

impl Epochs {
    /// A replica's line in nodes.conf has the epoch of its master, which the replica must not take for its own (EP-8).
    fn raised_by_restart(&self, look: Look) -> Option<String> {
        let highest = self.highest.get(&look.node).filter(|highest| **highest < look.config)?;
        (!look.is_master && look.shows_own_config)
            .then(|| format!("its own configEpoch rose from {highest} to {} across a restart", look.config))
    }

    /// Updates the minimum with what is durable or was announced to others.
    fn raise_floor(&mut self, place: Place, record: &Record, look: Look) {
        let floor = self.floors.entry(place).or_insert_with(|| Floor::empty(look.node));
        if floor.node != look.node {
            *floor = Floor::empty(look.node);
        }
        match record.event {
            Event::ConfigSaved { fsync: true } => {
                floor.saved_before = floor.saved;
                floor.saved = floor.saved.max(look.vote);
                floor.config_before = floor.config;
                floor.config = look.is_master.then_some(look.config);
            }
            // The state is that after the whole turn: the save before this event did not have this vote or epoch yet.
            Event::VoteGranted { epoch, .. } if epoch == floor.saved => floor.saved = floor.saved_before,
            Event::ConfigEpochChanged { epoch, .. } if Some(epoch) == floor.config => {
                floor.config = floor.config_before
            }
            Event::VoteSent { epoch } => floor.sent = floor.sent.max(epoch),
            _ => (),
        }
    }
}

impl Look {
    fn at(node: &dyn NodeView) -> Option<Look> {
        let is_master = node.peer(node.me())?.flags.any(NodeFlags::MASTER);
        Some(Look {
            node: node.me(),
            current: node.current_epoch(),
            vote: node.last_vote_epoch(),
            config: node.config_epoch(),
            is_master,
            shows_own_config: is_master || !node.is_binary(),
        })
    }

    fn below(self, before: Look) -> Option<String> {
        let pairs = [
            ("currentEpoch", before.current, self.current),
            ("lastVoteEpoch", before.vote, self.vote),
            ("its own configEpoch", before.config, self.config),
        ];
        let comparable = if self.shows_own_config && before.shows_own_config { 3 } else { 2 };
        let fallen = pairs.into_iter().take(comparable).find(|(_, was, is)| is < was);
        fallen.map(|(name, was, is)| format!("{name} fell from {was} to {is}"))
    }

    /// Whether the node hears a master say that it follows this very node now.
    fn is_named_by(self, event: &Event) -> bool {
        match *event {
            Event::RoleSeen { master, was_master, .. } => was_master && master == Some(self.node),
            Event::ConfigEpochChanged { cause, .. } => cause == EpochCause::LateMessage,
            _ => false,
        }
    }

    fn incoherence(self) -> Option<String> {
        let Look { current, config, .. } = self;
        (self.shows_own_config && current < config)
            .then(|| format!("currentEpoch {current} is below its own configEpoch {config}"))
    }
}

/// Reports an epoch that was taken without an election although the node has voted in it.
fn taken(event: &Event, vote: Epoch) -> Option<String> {
    let Event::ConfigEpochChanged { epoch, cause: EpochCause::Bump | EpochCause::Collision } = event else {
        return None;
    };
    (*epoch <= vote)
        .then(|| format!("the new configEpoch {epoch} is not higher than its last vote, in epoch {vote}"))
}

impl Floor {
    const fn empty(node: NodeIx) -> Floor {
        Floor {
            node,
            saved: Epoch::ZERO,
            saved_before: Epoch::ZERO,
            sent: Epoch::ZERO,
            config: None,
            config_before: None,
        }
    }

    fn vote(&self) -> Epoch {
        self.saved.max(self.sent)
    }

    fn above(self, look: Look) -> Option<String> {
        if look.vote < self.vote() {
            return Some(format!(
                "lastVoteEpoch fell from {} to {} across a restart",
                self.vote(),
                look.vote
            ));
        }
        let config = self.config.filter(|config| look.is_master && look.config < *config)?;
        Some(format!("its own configEpoch fell from {config} to {} across a restart", look.config))
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Version;

    use super::*;
    use crate::testing::{CheckBench, node};

    const SAVED: Event = Event::ConfigSaved { fsync: true };

    #[test]
    fn ep_1_epochs_grow_within_a_life() {
        let mut bench = CheckBench::new(3, 0);
        bench.event(0, SAVED);
        bench.world.places[0].node.current_epoch = Epoch(9);
        bench.event(0, SAVED);
        assert_eq!(bench.broken("S5"), 0);
        bench.world.places[0].node.current_epoch = Epoch(8);
        bench.event(0, SAVED);
        assert_eq!(bench.broken("S5"), 1);
    }

    #[test]
    fn ep_6_a_node_may_vote_in_the_epoch_that_it_took_earlier_in_the_turn() {
        let mut bench = CheckBench::new(3, 0);
        bench.event(0, SAVED);
        let view = &mut bench.world.places[0].node;
        (view.current_epoch, view.last_vote_epoch) = (Epoch(9), Epoch(9));
        view.set_config_epoch(Epoch(9));
        bench.event(0, Event::ConfigEpochChanged { epoch: Epoch(9), cause: EpochCause::Bump });
        assert_eq!(bench.broken("S5"), 0);
    }

    #[test]
    fn ep_9_an_epoch_may_fall_when_the_predecessor_names_its_successor() {
        for (version, successor, known_as) in [
            (Version::Redis74, 0, Some(known::LOWERED_EPOCH)),
            (Version::Redis8, 0, Some(known::LOWERED_EPOCH)),
            (Version::Redis8, 2, None),
            (Version::Redis70, 0, None),
            (Version::Valkey91, 0, None),
        ] {
            let mut bench = CheckBench::of_version(3, 0, version);
            bench.world.places[0].node.current_epoch = Epoch(9);
            bench.world.places[0].node.set_config_epoch(Epoch(9));
            bench.event(0, SAVED);
            bench.world.places[0].node.set_config_epoch(Epoch(7));
            let master = Some(node(successor));
            bench.event(0, Event::RoleSeen { node: node(1), master, is_master: false, was_master: true });
            bench.advance(1);
            bench.event(0, SAVED);
            assert_eq!(bench.known("S5"), [known_as]);
        }
    }

    #[test]
    fn ep_9_the_lower_epoch_of_a_binary_is_judged_by_its_cause() {
        for (cause, known_as) in
            [(EpochCause::LateMessage, Some(known::LOWERED_EPOCH)), (EpochCause::Update, None)]
        {
            let mut bench = CheckBench::of_version(3, 0, Version::Redis8);
            let binary = bench.run_binary(0);
            binary.current_epoch = Epoch(9);
            binary.set_config_epoch(Epoch(9));
            bench.event(0, SAVED);
            bench.world.places[0].node.set_config_epoch(Epoch(7));
            bench.event(0, SAVED);
            bench.event(0, Event::ConfigEpochChanged { epoch: Epoch(7), cause });
            assert_eq!(bench.known("S5"), [known_as]);
        }
    }

    #[test]
    fn iv_5_current_epoch_may_fall_over_a_crash_and_the_vote_may_not() {
        let mut bench = CheckBench::new(3, 0);
        bench.world.places[0].node.current_epoch = Epoch(9);
        bench.world.places[0].node.last_vote_epoch = Epoch(5);
        bench.event(0, SAVED);
        bench.crash(0);
        bench.world.places[0].node.current_epoch = Epoch(5);
        bench.event(0, Event::StateOk);
        bench.restart(0);
        assert_eq!(bench.broken("S5"), 0);
        bench.world.places[0].node.last_vote_epoch = Epoch(4);
        bench.restart(0);
        assert_eq!(bench.broken("S5"), 1);
    }

    #[test]
    fn bs_6_a_vote_that_is_given_after_the_save_may_be_forgotten() {
        let granted = |epoch| Event::VoteGranted {
            candidate: node(1),
            master: node(2),
            epoch: Epoch(epoch),
            forced: false,
            master_failed: true,
            answered: true,
        };
        for (sent, broken) in [(7, 0), (8, 1)] {
            let mut bench = CheckBench::new(3, 0);
            bench.world.places[0].node.current_epoch = Epoch(8);
            bench.world.places[0].node.last_vote_epoch = Epoch(8);
            // One turn: the vote of epoch 7 is saved and sent, and then that of epoch 8 is given.
            bench.event(0, SAVED);
            bench.event(0, Event::VoteSent { epoch: Epoch(sent) });
            bench.event(0, granted(8));
            bench.crash(0);
            bench.world.places[0].node.last_vote_epoch = Epoch(7);
            bench.restart(0);
            assert_eq!(bench.broken("S5"), broken, "the vote of epoch {sent} was sent");
        }
    }

    #[test]
    fn nc_9_a_torn_file_that_forgets_the_vote_is_known() {
        for (before, after) in [(2, 0), (13, 1)] {
            let mut bench = CheckBench::new(3, 0);
            bench.world.places[0].node.current_epoch = Epoch(before);
            bench.world.places[0].node.last_vote_epoch = Epoch(before);
            bench.event(0, SAVED);
            bench.event(0, Event::PoweredOff);
            bench.world.places[0].node.last_vote_epoch = Epoch(after);
            bench.restart(0);
            assert_eq!(bench.known("S5"), [Some(known::TORN_FILE)]);
            bench.crash(0);
            bench.restart(0);
            assert_eq!(bench.broken("S5"), 1, "it is told once");
        }
    }

    #[test]
    fn ep_6_a_node_takes_no_epoch_in_which_it_has_voted() {
        for (epoch, cause, broken) in [
            (7, EpochCause::Collision, 0),
            (6, EpochCause::Collision, 1),
            (6, EpochCause::Bump, 1),
            (6, EpochCause::Election, 0),
        ] {
            let mut bench = CheckBench::new(3, 0);
            bench.world.places[0].node.current_epoch = Epoch(7);
            bench.world.places[0].node.last_vote_epoch = Epoch(6);
            bench.event(0, Event::Started { node: node(0), fresh: false });
            bench.event(0, Event::ConfigEpochChanged { epoch: Epoch(epoch), cause });
            assert_eq!(bench.broken("S5"), broken, "{epoch} by {cause:?}");
        }
    }

    #[test]
    fn cm_22_a_new_identity_begins_anew() {
        let mut bench = CheckBench::new(3, 0);
        bench.event(0, SAVED);
        bench.rename(0, 77);
        bench.world.places[0].node.current_epoch = Epoch(0);
        bench.event(0, Event::IdentityChanged { node: NodeIx(77) });
        assert_eq!(bench.broken("S5"), 0);
    }

    #[test]
    fn the_own_config_epoch_is_not_beyond_the_current_one() {
        let mut bench = CheckBench::new(3, 0);
        bench.world.places[1].node.set_config_epoch(Epoch(50));
        bench.event(1, SAVED);
        assert_eq!(bench.broken("S5"), 1);
    }
}
