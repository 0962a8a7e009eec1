//! Which nodes were masters at a time. A fault of a replica must not turn into a fault of a master in an experiment.

use rcsim_observe::{Event, FaultExecution, Place, Summary};
use rcsim_scenario::{MemberRole, Scenario};

/// The changes of roles in one run.
pub(super) struct Roles {
    /// By place, whether the node begins as a replica.
    first_replicas: Vec<bool>,
    /// The time in ns, the node, and whether it is a replica from then on.
    changes: Vec<(u64, Place, bool)>,
}

impl Roles {
    pub(super) fn of(plan: &Scenario, run: &Summary) -> Roles {
        let mut changes = Vec::new();
        for record in &run.records {
            match (&record.event, record.place) {
                (Event::Promoted { old_master, .. }, Some(place)) => {
                    // The old master has lost its role, even if it does not know yet.
                    let old = old_master.and_then(|it| run.names.nodes.get(it.index())?.1);
                    changes.extend(old.map(|old| (record.at_ns, old, true)));
                    changes.push((record.at_ns, place, false));
                }
                (Event::Reconfigured { .. }, Some(place)) => changes.push((record.at_ns, place, true)),
                _ => {}
            }
        }
        let members = plan.cluster.members();
        let first_replicas = members.iter().map(|it| matches!(it.role, MemberRole::Replica(_))).collect();
        Roles { first_replicas, changes }
    }

    pub(super) fn is_replica(&self, place: Place, at_ns: u64) -> bool {
        let last = self.changes.iter().rfind(|(changed_ns, node, _)| *node == place && *changed_ns < at_ns);
        last.map_or(self.first_replicas.get(place.index()) == Some(&true), |(.., is_replica)| *is_replica)
    }

    /// The nodes that began as replicas, and are masters at this time.
    pub(super) fn new_masters(&self, at_ns: u64) -> Vec<Place> {
        let replicas = (0..).map(Place).zip(&self.first_replicas).filter(|(_, is_replica)| **is_replica);
        replicas.map(|(place, _)| place).filter(|place| !self.is_replica(*place, at_ns)).collect()
    }
}

/// The nodes at which an execution is aimed. The largest side of a partition is only the rest of the cluster.
pub(super) fn victims(execution: &FaultExecution, run: &Summary) -> Vec<Place> {
    let rest = execution.sides.iter().max_by_key(|side| side.len()).filter(|side| side.len() > 1);
    let names = execution.targets.iter().filter(|name| rest.is_none_or(|rest| !rest.contains(name)));
    names
        .filter_map(|name| run.names.places.iter().position(|it| it == name))
        .map(|it| Place(it as u32))
        .collect()
}
