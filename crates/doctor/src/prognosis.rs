//! What comes of a recorded state, in the simulation: which slots are served, by which node, and why no replica takes over.

use rcsim::Simulation;
use rcsim_observe::{Event, Place, Process, WorldView};
use rcsim_protocol::{SLOT_COUNT, SlotSet};
use rcsim_report::{Explanation, ExplanationRequest};
use rcsim_scenario::{Scenario, Span, State};

use crate::cluster_state::ClusterState;

/// Each future is tried with this seed, so that the same text gets the same answer.
const SEED: u64 = 1;
/// Time until the fault that keeps nodes apart has begun.
const START: Span = Span::from_millis(100);
/// How long a future is watched: enough for a failover with the default node timeout.
const WATCHED: Span = Span::from_secs(120);
/// The interval between checks of which node serves each slot.
const INTERVAL: Span = Span::from_millis(500);

/// The state of the cluster after some time.
#[derive(Clone, Debug)]
pub(crate) struct Prognosis {
    /// The slots that each master serves at the end; none is with two of them.
    servers: Vec<(Place, SlotSet)>,
    /// When all slots were served for good; `None` if they are not.
    pub(crate) recovered_after: Option<Span>,
    /// Whether all nodes agree at the end, and suspect none.
    pub(crate) is_in_agreement: bool,
    /// The nodes that became masters, and when.
    pub(crate) promotions: Vec<(Place, Span)>,
    /// Why replicas of dead masters have not taken over.
    pub(crate) refusals: Vec<String>,
}

impl Prognosis {
    /// Lets `treat` do something to the cluster, and watches what comes of it.
    pub(crate) fn of(
        scenario: &Scenario,
        state: &ClusterState,
        treat: impl FnOnce(&mut Simulation),
    ) -> Prognosis {
        let mut cluster = Simulation::from_scenario(scenario, SEED).reporting_panics(false);
        cluster.run_for(START);
        let treated_at = cluster.now();
        treat(&mut cluster);
        let (end, mut served_since) = (cluster.now().saturating_add(WATCHED), None);
        while cluster.now() < end {
            let all = served(&servers(&cluster.look())) == SLOT_COUNT;
            served_since = if all { served_since.or(Some(cluster.now())) } else { None };
            cluster.run_for(INTERVAL);
        }
        let since = |at_ns: u64| Span::from_nanos(at_ns) - treated_at;
        let promoted =
            cluster.records().iter().filter(|record| matches!(record.event, Event::Promoted { .. }));
        let promotions: Vec<(Place, Span)> =
            promoted.filter_map(|record| Some((record.place?, since(record.at_ns)))).collect();
        let refusals = refusals(&cluster, state, &promotions);
        Prognosis {
            servers: servers(&cluster.look()),
            recovered_after: served_since.map(|at| at - treated_at),
            is_in_agreement: cluster.holds(State::Converged).is_ok(),
            promotions,
            refusals,
        }
    }

    /// The number of slots that are served at the end.
    pub(crate) fn served(&self) -> u16 {
        served(&self.servers)
    }

    /// The slots whose new master never had their keys, because neither it nor its master had them before.
    pub(crate) fn without_their_keys(&self, state: &ClusterState) -> SlotSet {
        let mut lost = SlotSet::empty();
        for (place, served) in &self.servers {
            let server = &state.nodes[place.index()];
            let mut rest = served.clone();
            for owner in &state.nodes {
                let is_heir = owner.id == server.id || server.master == Some(owner.id);
                if owner.down_for.is_some() && !is_heir {
                    lost = lost.union(&rest.intersection(&owner.slots));
                }
                rest = rest.without(&owner.slots);
            }
        }
        lost
    }
}

/// The slots that each master serves: it runs, has them in its own view, and says that the cluster is up. If two masters
/// have a slot, the last one counts.
fn servers(world: &dyn WorldView) -> Vec<(Place, SlotSet)> {
    let (mut servers, mut taken) = (Vec::new(), SlotSet::empty());
    for place in (0..world.place_count()).rev().map(Place) {
        let runs = world.process(place) == Process::Running;
        let Some(node) = world.node(place).filter(|node| runs && node.state_ok()) else { continue };
        let Some(me) = node.peer(node.me()) else { continue };
        servers.push((place, me.slots.without(&taken)));
        taken = taken.union(&me.slots);
    }
    servers
}

fn served(servers: &[(Place, SlotSet)]) -> u16 {
    servers.iter().map(|(_, slots)| slots.len()).sum()
}

fn refusals(cluster: &Simulation, state: &ClusterState, promotions: &[(Place, Span)]) -> Vec<String> {
    let summary = cluster.summary();
    let mut refusals = Vec::new();
    for master in state.dead_masters() {
        let replicas = state.running_replicas(master.id);
        let place = |name: &str| cluster.place(name).ok();
        if replicas
            .iter()
            .any(|node| promotions.iter().any(|(promoted, _)| Some(*promoted) == place(&node.name)))
        {
            continue;
        }
        for replica in replicas {
            let question = ExplanationRequest::Event {
                name: "promoted",
                place: place(&replica.name),
                until_ns: u64::MAX,
            };
            let answer = Explanation::of(&summary, question);
            let why = answer.remarks().first().cloned().unwrap_or_default();
            let why = why.strip_prefix("decisive: ").unwrap_or(&why);
            refusals.push(format!("{} does not take over from {}: {why}", replica.name, master.name));
        }
    }
    refusals
}
