//! Prepares a shrunk scenario for changes of its cluster, so that it passes with a fix, and only for that reason.

use rcsim_runner::Options;
use rcsim_scenario::{Action, Scenario, Target};

use super::Shrink;
use super::shrink_state::ShrinkState;

impl Shrink {
    /// Aims the faults by role, and lets entries have no effect if they have none in the failing run.
    pub(super) fn prepare_for_changes(&self, bench: &mut ShrinkState<'_>, go_on: &dyn Fn() -> bool) {
        let seed = bench.scenario().seed.unwrap_or(1);
        let options = Options { known_weaknesses: self.known_weaknesses, ..Options::seeded(seed) };
        let scenario = bench.scenario().clone();
        let rerun = || rcsim_runner::run_with_servers(&scenario, &options, &self.servers, go_on, &mut ());
        // The finding may be a panic of rcsim itself.
        let Ok(Ok((run, _))) = crate::threads::guarded(rerun) else { return };

        bench.try_instead(rcsim_runner::aimed_by_role(&scenario, &run));
        bench.try_out(|scenario| {
            for entry in &mut scenario.timeline {
                entry.must_fire &= run.faults.iter().all(|it| it.id != entry.id || it.fired());
            }
        });
    }
}

/// The scenario as a file that names zones instead of their nodes, so that its faults follow a node into another zone.
pub fn text_with_zones(scenario: &Scenario) -> String {
    let zones = zone_targets(scenario);
    // Only the reader of a file knows such a name. It replaces the name by the nodes again.
    let name_of = |nodes: &Target| {
        zones
            .iter()
            .find(|(_, members)| members == nodes)
            .map(|(zone, _)| Target::Node(format!("zone:{zone}")))
    };
    let mut named = scenario.clone();
    for entry in &mut named.timeline {
        if let Action::Partition { groups, .. } = &mut entry.action {
            for group in groups {
                if let Some(zone) = name_of(&Target::List(group.clone())) {
                    *group = vec![zone];
                }
            }
        }
        for target in entry.action.targets_mut() {
            if let Some(zone) = name_of(target) {
                *target = zone;
            }
        }
    }
    named.to_json()
}

/// The name of each zone, and the list of its nodes.
pub(super) fn zone_targets(scenario: &Scenario) -> Vec<(String, Target)> {
    let list = |nodes: Vec<String>| Target::List(nodes.into_iter().map(Target::Node).collect());
    let zones = scenario.cluster.nodes_by_zone().into_iter().filter(|(_, nodes)| nodes.len() > 1);
    zones.map(|(zone, nodes)| (zone, list(nodes))).collect()
}
