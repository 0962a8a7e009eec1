//! S5: epochs do not go back.
//!
//! While a process runs, its three epochs are compared after each turn. After a restart, the votes that it sent and the
//! contents of the durable nodes.conf are the minimum. currentEpoch may decrease after a crash, because an epoch that
//! was learned from a message header does not cause a save (BS-7). A master may only take an epoch without a vote if it
//! has not voted in it, because another node may be elected in that epoch (EP-6).

use litemap::LiteMap;
use rcsim_observe::reason::EpochCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx};

use crate::facts::past_events::is_end;
use crate::facts::promises::Forgotten;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S5",
    name: "monotonic epochs",
    kind: FindingKind::Safety,
    sentence: "While a process runs, its currentEpoch, lastVoteEpoch and configEpoch never decrease, and \
        currentEpoch is never below its configEpoch. Across restarts, lastVoteEpoch and a master's \
        configEpoch do not decrease. A node that takes an epoch without an election has not voted in that \
        epoch. A restart does not raise a replica's configEpoch. CLUSTER RESET HARD starts afresh.",
    rules: &["EP-1", "EP-6", "IV-5", "BS-6"],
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
    examines: Examines::Nodes,
    scope: Scope::SingleNodes,
    effect: "a node's epoch went backwards or was inconsistent",
    evidence: Evidence::Moment(&[
        EventKind::ConfigEpochChanged,
        EventKind::EpochCollision,
        EventKind::VoteGranted,
        EventKind::ElectionStarted,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::SlotsMoved,
        EventKind::RoleSeen,
        EventKind::Started,
    ]),
    section: "Elections and epochs",
    manual: MANUAL,
};

const MANUAL: &str = "\
While a node runs, its epochs never decrease, except through CLUSTER RESET HARD, and its `configEpoch` is never greater
than its `currentEpoch`. After a crash, only `currentEpoch` and a replica's `configEpoch` may fall back
([BS-7](../rules/04-handshake-and-cron.md#BS-7)). A restart never raises a replica's `configEpoch`.

An epoch that a master takes by a bump or after a collision must be greater than the last one in which it voted, because
a candidate may have won that election.";

/// Like the names of the other epochs, it is part of cases, and must not change.
const CONFIG_EPOCH: &str = "its own configEpoch";

#[derive(Clone, Copy)]
struct OwnEpochs {
    node: NodeIx,
    current: Epoch,
    vote: Epoch,
    config: Epoch,
    is_master: bool,
    /// A server binary that is a replica shows its master's config epoch in place of its own.
    shows_own_config: bool,
}

/// The detail of a violation: the config epoch of a running process has fallen.
pub(crate) struct LoweredConfigEpoch;

#[derive(Clone, Default)]
pub(crate) struct Epochs {
    /// The epochs of each process after its last turn.
    last: LiteMap<Place, OwnEpochs>,
    /// The highest config epoch that each node has had.
    highest: LiteMap<NodeIx, Epoch>,
}

impl Invariant for Epochs {
    fn begin(&mut self, scene: Scene<'_>) {
        self.highest.extend(scene.all_running().map(|(_, node)| (node.me(), node.config_epoch())));
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        if is_end(&record.event) || record.event.kind() == EventKind::Started {
            self.last.remove(&place);
        }
        let Some((node, look)) = scene.world.node(place).and_then(|node| Some((node, OwnEpochs::at(node)?)))
        else {
            return;
        };
        let violation = |what: String, case: &str| {
            Violation::new(&DESCRIPTION, vec![place], format!("On {}, {what}.", scene.place_name(place)))
                .in_case(format!("On N, {case}."))
        };
        let mut found = Vec::new();
        match record.event {
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => return,
            Event::Started { .. } => found = self.judge_start(place, node, look, scene, &violation),
            Event::ConfigEpochChanged { epoch, cause: EpochCause::Bump | EpochCause::Collision } => {
                let vote = scene.facts.promises.of(place).map_or(look.vote, |it| it.last_vote.min(look.vote));
                let what = || {
                    format!("the new configEpoch {epoch} is not higher than its last vote, in epoch {vote}")
                };
                let case = "the new configEpoch # is not higher than its last vote, in epoch #";
                found.extend((epoch <= vote).then(|| violation(what(), case)));
            }
            _ => (),
        }
        // The view is that after the whole turn, so it is compared when all causes in that turn are known.
        if !scene.turn.later().any(|event| DESCRIPTION.events.contains(&event.kind())) {
            found.extend(self.judge_turn(place, node, look, record, scene, &violation));
        }
        found.into_iter().for_each(|violation| findings.report(scene, violation));
    }
}

impl Epochs {
    fn judge_start(
        &self,
        place: Place,
        node: &dyn NodeView,
        look: OwnEpochs,
        scene: Scene<'_>,
        violation: &dyn Fn(String, &str) -> Violation,
    ) -> Vec<Violation> {
        let changed = |name, was: Epoch, is: Epoch| {
            let (how, case) = if is < was { ("fell", "fell") } else { ("rose", "rose") };
            let case = format!("{name} {case} from # to # across a restart");
            violation(format!("{name} {how} from {was} to {is} across a restart"), &case)
        };
        let mut found = Vec::new();
        if let Some(promise) = scene.facts.promises.due(place).filter(|it| it.ids.last() == Some(&look.node))
        {
            let lost = |vote| changed("lastVoteEpoch", vote, look.vote).in_epoch(vote).with(Forgotten::Vote);
            found.extend(promise.lost_votes(node).map(lost));
            let saved = promise.config_epoch.filter(|saved| look.is_master && look.config < *saved);
            found.extend(saved.map(|was| changed(CONFIG_EPOCH, was, look.config).with(Forgotten::OwnEpoch)));
        }
        // A replica's line in nodes.conf has the epoch of its master, which it must not take for its own (EP-8).
        let highest =
            if !look.is_master && look.shows_own_config { self.highest.get(&look.node) } else { None };
        let highest = highest.filter(|highest| **highest < look.config);
        found.extend(highest.map(|was| changed(CONFIG_EPOCH, *was, look.config).with(Forgotten::OwnEpoch)));
        found
    }

    fn judge_turn(
        &mut self,
        place: Place,
        node: &dyn NodeView,
        mut look: OwnEpochs,
        record: &Record,
        scene: Scene<'_>,
        violation: &dyn Fn(String, &str) -> Violation,
    ) -> Vec<Violation> {
        let mut found = Vec::new();
        if look.shows_own_config && look.current < look.config {
            let what = format!("currentEpoch {} is below {CONFIG_EPOCH} {}", look.current, look.config);
            found.push(violation(what, "currentEpoch # is below its own configEpoch #"));
        }
        if let Some(before) = self.last.get(&place).filter(|before| before.node == look.node) {
            let fell = |name, was: Epoch, is: Epoch| {
                let case = || format!("{name} fell from # to #");
                (is < was).then(|| violation(format!("{name} fell from {was} to {is}"), &case()))
            };
            found.extend(fell("currentEpoch", before.current, look.current));
            found.extend(fell("lastVoteEpoch", before.vote, look.vote));
            if look.shows_own_config && before.shows_own_config {
                // A server binary may show the lower epoch some turns before its event.
                let mut turn = scene.turn.earlier().chain([&record.event]);
                if node.is_binary() && !turn.any(|event| event.kind() == EventKind::ConfigEpochChanged) {
                    look.config = look.config.max(before.config);
                }
                found.extend(
                    fell(CONFIG_EPOCH, before.config, look.config).map(|it| it.with(LoweredConfigEpoch)),
                );
            }
        }
        self.last.insert(place, look);
        let highest = self.highest.entry(look.node).or_insert(look.config);
        *highest = look.config.max(*highest);
        found
    }
}

impl OwnEpochs {
    fn at(node: &dyn NodeView) -> Option<OwnEpochs> {
        let is_master = node.peer(node.me())?.flags.any(NodeFlags::MASTER);
        Some(OwnEpochs {
            node: node.me(),
            current: node.current_epoch(),
            vote: node.last_vote_epoch(),
            config: node.config_epoch(),
            is_master,
            shows_own_config: is_master || !node.is_binary(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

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
    fn iv_5_current_epoch_may_fall_over_a_crash_and_the_vote_may_not() {
        let mut bench = CheckBench::new(3, 0);
        bench.world.places[0].node.current_epoch = Epoch(9);
        bench.world.places[0].node.last_vote_epoch = Epoch(5);
        bench.event(0, grant(1, 2, 5));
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
        for (sent, broken) in [(7, 0), (8, 1)] {
            let mut bench = CheckBench::new(3, 0);
            bench.world.places[0].node.current_epoch = Epoch(8);
            bench.world.places[0].node.last_vote_epoch = Epoch(8);
            // One turn: the vote of epoch 7 is saved and sent, and then that of epoch 8 is given.
            bench.event(0, SAVED);
            bench.event(0, Event::VoteSent { epoch: Epoch(sent) });
            bench.event(0, grant(1, 2, 8));
            bench.crash(0);
            bench.world.places[0].node.last_vote_epoch = Epoch(7);
            bench.restart(0);
            assert_eq!(bench.broken("S5"), broken, "the vote of epoch {sent} was sent");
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
