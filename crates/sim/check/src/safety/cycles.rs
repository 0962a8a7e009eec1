//! S18: no view contains a cycle of replicas that follow each other for longer than H.
//!
//! The time does not count while the members do not run or cannot reach the node with the view, because H is the time
//! in which all nodes exchange heartbeats. So an outdated view, which ends with the next packet of a member, is never
//! reported.

use litemap::LiteMap;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{NodeIx, SharedSort};

use crate::facts::Facts;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S18",
    name: "no lasting cycles",
    kind: FindingKind::Safety,
    sentence: "No node sees running, connected replicas replicate each other in a cycle for longer than \
        one heartbeat round.",
    rules: &["PK-14", "SO-10"],
    cost: Cost::PerEvent,
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Event(EventKind::RoleSeen)],
    events: &[EventKind::RoleSeen, EventKind::Reconfigured, EventKind::Promoted, EventKind::Started],
    examines: Examines::Replicas,
    scope: Scope::AllMembers,
    effect: "replicas replicated each other in a cycle",
    evidence: Evidence::Last(&[&[EventKind::RoleSeen, EventKind::Reconfigured, EventKind::Promoted]]),
    section: "Restarts and membership",
    manual: MANUAL,
};

const MANUAL: &str = "\
No node sees a replication cycle, such as two nodes that are replicas of each other, for longer than one heartbeat
round. A stale packet can create one for a moment ([PK-14](../rules/06-packets.md#PK-14)).";

/// The detail of a violation: a member of the cycle.
pub(crate) struct Replica(pub(crate) NodeIx);

/// A cycle in one view.
#[derive(Clone, Copy)]
struct Cycle {
    since_ns: u64,
    member: NodeIx,
    /// Since when the cycle cannot be judged because a member is unreachable, in ns. It waits for the next disturbance.
    parked_ns: Option<u64>,
}

/// Cycles that were seen and may still disappear.
#[derive(Clone, Default)]
pub(crate) struct Cycles {
    /// The cycle that each node's view shows, by the place of that node.
    seen: LiteMap<Place, Cycle>,
}

impl Invariant for Cycles {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        let changed = match record.event {
            Event::RoleSeen { node, .. } => node,
            _ => node.me(),
        };
        match (cycle_from(node, changed), self.seen.get(&place)) {
            (Some(_), None) => {
                self.seen.insert(place, Cycle { since_ns: record.at_ns, member: changed, parked_ns: None });
            }
            (None, Some(seen)) if cycle_from(node, seen.member).is_none() => {
                self.seen.remove(&place);
            }
            _ => (),
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        if !facts.disturbances.is_quiet() {
            return None;
        }
        self.seen.values().filter_map(|seen| seen.due_ns(facts)).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let over = |seen: &Cycle| seen.due_ns(scene.facts).is_some_and(|due| due <= scene.now_ns);
        for (place, seen) in self.seen.clone().into_iter().filter(|(_, seen)| over(seen)) {
            self.seen.remove(&place);
            let Some(cycle) = scene.running(place).and_then(|node| cycle_from(node, seen.member)) else {
                continue;
            };
            if cycle.iter().all(|node| heard(place, *node, scene)) {
                report(place, &cycle, scene, findings);
            } else {
                self.seen.insert(place, Cycle { parked_ns: Some(scene.now_ns), ..seen });
            }
        }
    }

    fn is_unjudged(&self, _: &Facts) -> bool {
        !self.seen.is_empty()
    }
}

impl Cycle {
    /// The deadline, in ns.
    fn due_ns(self, facts: &Facts) -> Option<u64> {
        let start_ns = facts.disturbances.disturbed_ns().max(self.since_ns);
        let waits = self.parked_ns.is_some_and(|parked| start_ns <= parked);
        (!waits).then(|| start_ns + facts.timing.heartbeats())
    }
}

fn report(place: Place, cycle: &[NodeIx], scene: Scene<'_>, findings: &mut dyn Findings) {
    let names: Vec<String> = cycle.iter().map(|node| scene.name(*node)).collect();
    let text = format!(
        "In the view of {place}, the replicas {} replicate each other in a cycle.",
        names.join(", "),
        place = scene.place_name(place)
    );
    let case = "In the view of N, the replicas N replicate each other in a cycle.";
    let places = scene.places_of(cycle.iter().copied()).into_iter().chain([place]).collect();
    findings.report(scene, Violation::new(&DESCRIPTION, places, text).in_case(case).with(Replica(cycle[0])));
}

fn heard(place: Place, node: NodeIx, scene: Scene<'_>) -> bool {
    scene.find_running(node).is_some_and(|(other, _)| scene.connected(place, other))
}

/// The cycle that is reached from `start` by going from replica to master, if there is one.
fn cycle_from(view: &dyn NodeView, start: NodeIx) -> Option<Vec<NodeIx>> {
    let mut chain = vec![start];
    loop {
        let master = view.peer(*chain.last()?)?.master?;
        if let Some(first) = chain.iter().position(|node| *node == master) {
            let mut cycle = chain.split_off(first);
            cycle.shared_sort();
            return Some(cycle);
        }
        chain.push(master);
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    fn circle() -> CheckBench {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(SECOND);
        bench.world.places[1].node.follow(node(0), node(3));
        bench.event(1, role_seen(0, Some(3)));
        bench
    }

    #[test]
    fn a_circle_that_lasts_is_found() {
        let mut bench = circle();
        assert_eq!(bench.broken_after(12 * SECOND, "S18"), 0);
        assert_eq!(bench.known_after(SECOND, "S18"), [None]);
    }

    #[test]
    fn pk_14_a_circle_for_a_moment_is_allowed() {
        let mut bench = circle();
        bench.advance(SECOND);
        bench.world.places[1].node.lead(node(3));
        bench.event(1, role_seen(3, None));
        assert_eq!(bench.broken_after(60 * SECOND, "S18"), 0);
    }

    #[test]
    fn a_circle_of_nodes_that_cannot_be_heard_waits() {
        let mut bench = circle();
        bench.crash(3);
        assert_eq!(bench.broken_after(600 * SECOND, "S18"), 0);
        bench.restart(3);
        assert_eq!(bench.broken_after(13 * SECOND, "S18"), 1);
    }

    #[test]
    fn a_chain_is_no_circle() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[1].node.follow(node(3), node(4));
        bench.event(1, role_seen(3, Some(4)));
        assert_eq!(bench.broken_after(60 * SECOND, "S18"), 0);
    }
}
