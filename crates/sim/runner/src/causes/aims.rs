//! Aims the faults of a reduced scenario by role. With another replica or another timeout, another node wins the election, and a
//! fault that names the first winner would hit a mere replica. The scenario would then pass although nothing is fixed.

use rcsim_observe::{ActionKind, FaultExecution, FaultLedger, Place, Summary};
use rcsim_scenario::{Action, Entry, MemberRole, Scenario, SlotRef, StepKind, Target};

use super::roles::{Roles, victims};
use super::suspects::is_random;

/// The scenario with the targets that its faults had in this run. A node is named by its role if an earlier entry has hit its
/// shard, and the rest of the cluster in a partition includes nodes that a change may add.
pub fn aimed_by_role(plan: &Scenario, run: &Summary) -> Scenario {
    let aims = Aims { plan, run, roles: Roles::of(plan, run), slots: first_slots(plan) };
    let mut aimed = plan.clone();
    for entry in &mut aimed.timeline {
        let Some(execution) = aims.only_execution(entry) else { continue };
        match entry.kind() {
            ActionKind::Restart | ActionKind::Resume => aims.follow_fault(entry, execution),
            kind if kind.is_fault() => aims.aim_fault(&mut entry.action, execution),
            _ => {}
        }
    }
    aimed
}

struct Aims<'a> {
    plan: &'a Scenario,
    run: &'a Summary,
    roles: Roles,
    /// By place, the first slot of the shard in which the node begins.
    slots: Vec<Option<u16>>,
}

impl<'a> Aims<'a> {
    /// The steps of a rollout go through their nodes by name, whatever their roles.
    fn only_execution(&self, entry: &Entry) -> Option<&'a FaultExecution> {
        let is_step = entry.part_of.is_some() && entry.parent_for(StepKind::Restart).is_none();
        match self.run.faults.iter().find(|it| it.id == entry.id)?.executions.as_slice() {
            [only] if !is_step => Some(only),
            _ => None,
        }
    }

    fn aim_fault(&self, action: &mut Action, execution: &FaultExecution) {
        if let Action::Partition { groups, .. } = action {
            name_the_rest(groups, self.plan);
        }
        let is_single = action.targets().len() == 1;
        for target in action.targets_mut() {
            if let [name] = &*execution.targets
                && is_single
                && is_random(target)
            {
                *target = Target::Node(name.clone());
            }
            match target {
                Target::List(members) => members.iter_mut().for_each(|it| self.aim(it, execution)),
                single => self.aim(single, execution),
            }
        }
    }

    fn aim(&self, target: &mut Target, execution: &FaultExecution) {
        if let Target::Node(name) = target
            && let Some(role) = self.role_of(name, execution)
        {
            *target = role;
        }
    }

    /// `None` if the name is as good, because nothing can have changed the roles in that shard.
    fn role_of(&self, name: &str, execution: &FaultExecution) -> Option<Target> {
        let place = Place(self.run.names.places.iter().position(|it| it == name)? as u32);
        let slot = (*self.slots.get(place.index())?)?;
        let hits_shard = |it: &FaultExecution| {
            it.start_ns < execution.start_ns
                && victims(it, self.run).iter().any(|it| self.slots.get(it.index()) == Some(&Some(slot)))
        };
        let may_change_roles = |ledger: &&FaultLedger| {
            ledger.kind.is_some_and(|kind| kind.is_fault() || kind == ActionKind::Failover)
                && self.plan.entry(&ledger.id).is_some()
        };
        let is_disturbed =
            self.run.faults.iter().filter(may_change_roles).flat_map(|it| &it.executions).any(hits_shard);
        if !is_disturbed || self.is_of_zone(execution) {
            return None;
        }
        let master = Target::MasterOf(SlotRef::Slot(slot));
        Some(if self.roles.is_replica(place, execution.start_ns) {
            Target::ReplicaOf(Box::new(master))
        } else {
            master
        })
    }

    /// A fault of a zone hits its nodes whatever their roles.
    fn is_of_zone(&self, execution: &FaultExecution) -> bool {
        let sides = || execution.sides.iter().map(Vec::as_slice).chain([&*execution.targets]);
        let is_side = |zone: &Vec<String>| sides().any(|side| zone.iter().all(|node| side.contains(node)));
        let victims = victims(execution, self.run).len();
        self.plan
            .cluster
            .nodes_by_zone()
            .values()
            .any(|zone| victims > 1 && victims == zone.len() && is_side(zone))
    }

    /// A restart must find the node that its fault has hit.
    fn follow_fault(&self, entry: &mut Entry, execution: &FaultExecution) {
        let is_undone = |kind| match entry.kind() {
            ActionKind::Resume => kind == ActionKind::Pause,
            _ => matches!(kind, ActionKind::Crash | ActionKind::PowerOff | ActionKind::Stop),
        };
        let faults = self.plan.timeline.iter().filter(|it| is_undone(it.kind()));
        let own = faults
            .filter_map(|fault| Some((fault, self.only_execution(fault)?)))
            .filter(|(_, it)| it.start_ns <= execution.start_ns && it.targets == execution.targets)
            .max_by_key(|(_, it)| it.start_ns);
        let Some((fault, hit)) = own else { return };
        if hit.targets.iter().any(|name| self.role_of(name, hit).is_some()) {
            entry.action.targets_mut().into_iter().for_each(|it| *it = Target::TargetsOf(fault.id.clone()));
        }
    }
}

/// Replaces the larger of two sides by `*`, if together they have every node. That would include the clients which reach both
/// sides, so each side names those.
fn name_the_rest(groups: &mut [Vec<Target>], plan: &Scenario) {
    let count_nodes = |side: &[Target]| side.iter().filter(|it| matches!(it, Target::Node(_))).count();
    let [first, second] = groups else { return };
    if count_nodes(first) + count_nodes(second) != plan.node_names().len() {
        return;
    }
    let clients =
        plan.clients.iter().filter(|it| it.near.is_none()).map(|it| Target::Client(it.name.clone()));
    let on_both_sides = Vec::from_iter(clients.filter(|it| !first.contains(it) && !second.contains(it)));
    if count_nodes(first) > count_nodes(second) {
        std::mem::swap(first, second);
    }
    second.retain(|it| !matches!(it, Target::Node(_)));
    second.insert(0, Target::Rest);
    first.extend(on_both_sides.clone());
    second.extend(on_both_sides);
}

fn first_slots(plan: &Scenario) -> Vec<Option<u16>> {
    let members = plan.cluster.members();
    let slot_of = |role: &MemberRole| match role {
        MemberRole::Master(slots) => slots.first().map(|range| range.first),
        _ => None,
    };
    let of_member = |role: &MemberRole| match role {
        MemberRole::Replica(master) => slot_of(&members.iter().find(|it| it.name == *master)?.role),
        other => slot_of(other),
    };
    members.iter().map(|it| of_member(&it.role)).collect()
}
