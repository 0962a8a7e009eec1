//! S27: a promoted replica takes the config epoch that makes its claim win.
//!
//! The winner of an election takes the epoch in which it was elected. A later epoch may be that of another election
//! (EL-18). After a TAKEOVER the node must outrank the master that it replaces, or the others ignore its claim.

use litemap::LiteMap;
use rcsim_observe::reason::{EpochCause, PromotionCause};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::invariant::Invariant;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S27",
    name: "successor's epoch",
    kind: FindingKind::Safety,
    sentence: "The winner of an election takes the epoch of that election as its config epoch. After CLUSTER \
        FAILOVER TAKEOVER, the node's config epoch is not lower than that of its former master.",
    rules: &["EL-11", "EL-18"],
    weaknesses: &[],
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
};

/// The epoch of each process's last election.
#[derive(Clone, Default)]
pub(crate) struct SuccessorEpoch {
    elections: LiteMap<Place, Epoch>,
    /// When each node last took an epoch without an election, in ns.
    bumped_ns: LiteMap<Place, u64>,
}

impl Invariant for SuccessorEpoch {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::Started { .. } => _ = self.elections.remove(&place),
            Event::ElectionStarted { epoch, .. } => _ = self.elections.insert(place, epoch),
            Event::ConfigEpochChanged { cause: EpochCause::Bump, .. } => {
                _ = self.bumped_ns.insert(place, record.at_ns)
            }
            _ => (),
        }
        let problem = match record.event {
            Event::ConfigEpochChanged { epoch, cause: EpochCause::Election } => {
                let elected = self.elections.get(&place).filter(|elected| **elected != epoch);
                elected.map(|elected| {
                    format!("was elected in epoch {elected}, but took the config epoch {epoch}")
                })
            }
            // After a bump, a higher epoch of the former master is news from later in the same iteration.
            Event::Promoted {
                cause: PromotionCause::Takeover, old_master: Some(old_master), epoch, ..
            } if self.bumped_ns.get(&place) != Some(&record.at_ns) => {
                outranked(place, epoch, old_master, scene)
            }
            _ => None,
        };
        if let Some(problem) = problem {
            let text = format!("{} {problem}.", scene.place_name(place));
            findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text));
        }
    }
}

fn outranked(place: Place, epoch: Epoch, old_master: NodeIx, scene: Scene<'_>) -> Option<String> {
    let old_epoch = scene.world.node(place)?.peer(old_master)?.config_epoch;
    (epoch < old_epoch).then(|| {
        let name = scene.name(old_master);
        format!("took over with the config epoch {epoch}, although its master {name} had {old_epoch}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, promoted};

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
    fn a_takeover_outranks_the_former_master() {
        for (epoch, expected) in [(7, 0), (0, 1)] {
            let mut bench = CheckBench::new(3, 1);
            bench.event(3, promoted(PromotionCause::Takeover, 0, epoch));
            assert_eq!(bench.broken("S27"), expected, "{epoch}");
        }
    }
}
