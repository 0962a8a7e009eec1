//! S27: a promoted replica takes the config epoch that makes its claim win.
//!
//! The winner of an election takes the epoch in which it was elected. A later epoch may be that of another election
//! (EL-18). After a TAKEOVER the node must outrank the master that it replaces, or the others ignore its claim.

use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use litemap::LiteMap;
use rcsim_observe::reason::{EpochCause, PromotionCause};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S27",
    name: "successor's epoch",
    kind: FindingKind::Safety,
    sentence: "The winner of an election takes the epoch of that election as its config epoch, unless it \
        already has a higher one. After CLUSTER FAILOVER TAKEOVER, the node's config epoch is not lower than \
        that of its former master.",
    rules: &["EL-11", "EL-18"],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Reason(EventKind::Promoted),
        Observable::Reason(EventKind::ConfigEpochChanged),
        Observable::Event(EventKind::ElectionStarted),
    ],
    events: &[
        EventKind::ElectionStarted,
        EventKind::ConfigEpochChanged,
        EventKind::Promoted,
        EventKind::Started,
    ],
    examines: Examines::Events(&[EventKind::Promoted]),
    scope: Scope::SingleNodes,
    effect: "a promoted replica took the wrong config epoch",
    evidence: Evidence::Last(&[&[EventKind::Promoted, EventKind::ConfigEpochChanged]]),
    section: "Saved changes and promotions",
    manual: MANUAL,
};

const MANUAL: &str = "\
The winner of an election takes that election's epoch as its config epoch, unless it already has a higher one
([EL-18](../rules/10-election.md#EL-18)). After CLUSTER FAILOVER TAKEOVER, the node's config epoch is not lower than its
former master's.";

/// The epoch of each process's last election.
#[derive(Clone, Default)]
pub(crate) struct SuccessorEpoch {
    elections: LiteMap<Place, Epoch>,
}

impl Invariant for SuccessorEpoch {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::Started { .. } => _ = self.elections.remove(&place),
            Event::ElectionStarted { epoch, .. } => _ = self.elections.insert(place, epoch),
            _ => (),
        }
        let elected = self.elections.get(&place).copied();
        let mismatch = |elected, epoch| {
            (
                format!("was elected in epoch {elected}, but took the config epoch {epoch}"),
                "N was elected in epoch #, but took the config epoch #.",
            )
        };
        let problem = match record.event {
            Event::ConfigEpochChanged { epoch, cause: EpochCause::Election } => {
                elected.filter(|elected| *elected != epoch).map(|elected| mismatch(elected, epoch))
            }
            Event::Promoted {
                cause: PromotionCause::Election | PromotionCause::ManualFailover,
                epoch,
                ..
            } => elected.filter(|elected| *elected > epoch).map(|elected| mismatch(elected, epoch)),
            Event::Promoted {
                cause: PromotionCause::Takeover, old_master: Some(old_master), epoch, ..
            } => outranked(place, epoch, old_master, scene),
            _ => None,
        };
        if let Some((problem, case)) = problem {
            let text = format!("{} {problem}.", scene.place_name(place));
            findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case(case));
        }
    }
}

fn outranked(place: Place, epoch: Epoch, old_master: NodeIx, scene: Scene<'_>) -> Option<Clause> {
    let node = scene.world.node(place)?;
    let old_epoch = node.peer(old_master)?.config_epoch;
    // A bump exceeds all known epochs, so a higher one is news from later in a binary's turn.
    let is_bump = |it: &Event| matches!(it, Event::ConfigEpochChanged { cause: EpochCause::Bump, .. });
    let is_news = node.is_binary() && scene.turn.earlier().any(is_bump);
    (epoch < old_epoch && !is_news).then(|| {
        let name = scene.name(old_master);
        (
            format!("took over with the config epoch {epoch}, although its master {name} had {old_epoch}"),
            "N took over with the config epoch #, although its master N had #.",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn el_18_the_winner_takes_the_epoch_of_its_election() {
        for (taken, expected) in [(7, 0), (8, 1)] {
            let mut bench = CheckBench::new(3, 1);
            bench.event(3, Event::ElectionStarted { epoch: Epoch(7), manual: false });
            bench.event(3, Event::ConfigEpochChanged { epoch: Epoch(taken), cause: EpochCause::Election });
            assert_eq!(bench.broken("S27"), expected, "{taken}");
        }
    }

    #[test]
    fn el_18_a_winner_keeps_only_a_higher_epoch() {
        for (kept, expected) in [(8, 0), (6, 1)] {
            let mut bench = CheckBench::new(3, 1);
            bench.event(3, Event::ElectionStarted { epoch: Epoch(7), manual: false });
            bench.event(3, promoted(PromotionCause::Election, 0, kept));
            assert_eq!(bench.broken("S27"), expected, "{kept}");
        }
    }

    #[test]
    fn a_takeover_outranks_the_former_master() {
        for (epoch, expected) in [(7, 0), (0, 1)] {
            let mut bench = CheckBench::new(3, 1);
            bench.event(3, promoted(PromotionCause::Takeover, 0, epoch));
            assert_eq!(bench.broken("S27"), expected, "{epoch}");
        }
    }
}
