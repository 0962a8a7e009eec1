//! L9: masters that know each other get distinct config epochs.

use litemap::LiteMap;
use rcsim_observe::{EventKind, Fact, FindingKind, Observable, Place};
use rcsim_protocol::Epoch;

use crate::facts::Facts;
use crate::facts::group::{ClusterGroup, groups};
use crate::facts::own_role::is_master;
use crate::invariant::once::{Once, settling};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L9",
    name: "epochs become unique",
    kind: FindingKind::Liveness,
    sentence: "Running masters that know each other get distinct config epochs, within one heartbeat \
        round for each master that shares an epoch.",
    rules: &["EP-6", "EP-7"],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable)],
    events: &[],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "masters kept the same config epoch",
    evidence: Evidence::Last(&[&[
        EventKind::EpochCollision,
        EventKind::ConfigEpochChanged,
        EventKind::Promoted,
    ]]),
    section: "Agreement among the nodes",
    manual: MANUAL,
};

const MANUAL: &str = "\
Running masters that know each other have different `configEpoch` values within **one heartbeat round for each master
whose epoch collides with another**.";

#[derive(Clone, Default)]
pub(crate) struct DistinctEpochs {
    once: Once,
    /// How many masters shared an epoch at the last check, and the quiet period of that check. The time limit is H
    /// for each of them.
    colliding: Option<(u64, u64)>,
}

impl Invariant for DistinctEpochs {
    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        let start_ns = settling(facts);
        self.once.due_ns(facts, start_ns, facts.timing.heartbeats() * self.rounds(start_ns))
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let start_ns = settling(scene.facts);
        let shared: Vec<(Epoch, Vec<Place>)> = groups(scene).iter().flat_map(shared_epochs).collect();
        let colliding = shared.iter().map(|(_, places)| places.len() as u64).sum::<u64>();
        if colliding > self.rounds(start_ns) {
            self.colliding = Some((start_ns, colliding));
            return;
        }
        self.once.close(start_ns);
        for (epoch, places) in shared {
            let names: Vec<String> = places.iter().map(|place| scene.place_name(*place)).collect();
            let text = format!("{} still share configEpoch {epoch}.", names.join(", "));
            let case = "N still share configEpoch #.";
            findings.report(scene, Violation::new(&DESCRIPTION, places, text).in_case(case).in_epoch(epoch));
        }
    }

    fn holds_already(&mut self, scene: Scene<'_>) -> bool {
        groups(scene).iter().all(|group| shared_epochs(group).is_empty())
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        self.once.is_open(settling(facts))
    }
}

impl DistinctEpochs {
    fn rounds(&self, start_ns: u64) -> u64 {
        self.colliding.filter(|(judged_ns, _)| *judged_ns == start_ns).map_or(1, |(_, count)| count)
    }
}

/// Epochs that several masters of a group have.
fn shared_epochs(group: &ClusterGroup<'_>) -> Vec<(Epoch, Vec<Place>)> {
    let mut by_epoch: LiteMap<Epoch, Vec<Place>> = LiteMap::new();
    for (place, node) in group.members.iter().filter(|(_, node)| is_master(*node)) {
        by_epoch.entry(node.config_epoch()).or_default().push(*place);
    }
    by_epoch.into_iter().filter(|(_, places)| places.len() > 1).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn ep_6_distinct_epochs_are_fine() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(60 * SECOND);
        assert!(!bench.unjudged("L9"));
        assert_eq!(bench.broken("L9"), 0);
    }

    #[test]
    fn ep_6_a_collision_has_h_for_each_master_in_it() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[1].node.set_config_epoch(Epoch(1));
        assert_eq!(bench.broken_after(24 * SECOND, "L9"), 0);
        assert_eq!(bench.broken_after(2 * SECOND, "L9"), 1);
    }
}
