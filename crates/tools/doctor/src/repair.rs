//! Tries each plan in every case, and orders the repairs that work by their worst loss.

use std::collections::BTreeSet;
use std::sync::Mutex;

use rcsim_protocol::{Gather, SharedSort};
use rcsim_scenario::Span;

use crate::case::{Case, cases};
use crate::cluster_state::{ClusterState, Status};
use crate::end_state::EndState;
use crate::hazards::hazards;
use crate::health::{Refusal, refusals};
use crate::keys::Sample;
use crate::loss::{Loss, Severity, losses};
use crate::plan::{Means, Strategy, plan};
use crate::step::Step;
use crate::trial::{RepairOutcome, RepairTrial};

/// Added to the time that the simulated cluster needs by itself.
const WAIT_MARGIN_S: u64 = 5;

/// Steps, with their worst result over all cases.
#[derive(Clone, Debug)]
pub(crate) struct Repair {
    pub(crate) steps: Vec<Step>,
    pub(crate) losses: Vec<Loss>,
    /// The losses that the simulation cannot show.
    pub(crate) hazards: Vec<String>,
    pub(crate) end: EndState,
    /// The most masters that are left without a replica in one case.
    pub(crate) most_without_replica: usize,
}

impl Repair {
    /// Whether it does nothing but wait.
    pub(crate) fn is_waiting(&self) -> bool {
        matches!(self.steps[..], [Step::Wait(_)])
    }

    fn severity(&self, state: &ClusterState) -> Option<Severity> {
        let of_hazards = (!self.hazards.is_empty()).then_some(Severity::Possible);
        self.losses.iter().map(|loss| loss.severity(state)).chain(of_hazards).max()
    }

    /// Whether it hands over slots whose owner is known not to be migrating them. Nobody may have meant them to move: a
    /// server also marks a slot as importing when it starts with keys of it.
    fn begins_a_migration(&self, state: &ClusterState) -> bool {
        self.steps.iter().any(|step| {
            let Step::Drain { source, slots, .. } = step else { return false };
            let is_sent = state.open_slots.iter().any(|mark| mark.is_source && slots.contains(mark.slot));
            !is_sent && state.nodes[*source].view.is_some()
        })
    }

    /// The nodes that must take writes for the keys to move, but refuse them now. A full node can still send keys.
    pub(crate) fn refusing_nodes(&self, state: &ClusterState) -> Vec<usize> {
        let refuses = |node: usize, receives: bool| {
            let reasons = state.info(node).map(refusals).unwrap_or_default();
            reasons.iter().any(|reason| receives || *reason != Refusal::Memory).then_some(node)
        };
        let of_step = |step: &Step| match step {
            Step::Drain { source: from, target: to, .. } | Step::Return { holder: from, owner: to, .. } => {
                [refuses(*from, false), refuses(*to, true)]
            }
            _ => [None, None],
        };
        Vec::from_iter(self.steps.iter().flat_map(of_step).flatten().gather::<BTreeSet<usize>>())
    }
}

/// The simulated cluster in all cases.
pub(crate) struct Bench<'a> {
    state: &'a ClusterState,
    samples: &'a [Sample],
    /// The moments at which the user may begin: after the cluster has settled, and also at once if it changes by itself.
    starts: Vec<(Case, Mutex<RepairTrial<'a>>)>,
    /// The result of doing nothing, in each case.
    pub(crate) untreated: Vec<(Case, RepairOutcome)>,
}

impl<'a> Bench<'a> {
    /// Starts all cases, each with a seed of its own, and watches them without intervention.
    pub(crate) fn new(state: &'a ClusterState, samples: &'a [Sample]) -> Bench<'a> {
        let seeded = Vec::from_iter(cases(state).into_iter().zip(1..));
        let watched = state.workers.map(seeded, &|| true, &|(case, seed), _| {
            let mut trial = RepairTrial::start(state, samples, case.clone(), seed);
            let at_once = trial.clone();
            let outcome = trial.wait();
            let moments = (!outcome.promotions.is_empty()).then_some(at_once).into_iter().chain([trial]);
            (Vec::from_iter(moments.map(|it| (case.clone(), Mutex::new(it)))), (case, outcome))
        });
        let (starts, untreated): (Vec<_>, _) = watched.into_iter().unzip();
        let starts = starts.into_iter().flatten().collect();
        Bench { state, samples, starts, untreated }
    }

    /// The repairs, the least destructive first. If none works in every case, those that serve more slots.
    pub(crate) fn repairs(&self) -> Vec<Repair> {
        let strategies = if self.state.is_isolated() { &Strategy::ALL[..1] } else { &Strategy::ALL[..] };
        let mut tried: Vec<Repair> = Vec::new();
        let mut repairs: Vec<Repair> = Vec::new();
        for strategy in strategies {
            let gentlest = self.gentlest(*strategy, &mut tried);
            let is_new = |repair: &Repair| !repairs.iter().any(|other| other.steps == repair.steps);
            repairs.extend(gentlest.filter(is_new).filter(|repair| !wipes_last_copy(repair)));
        }
        let unserved = self.untreated.iter().map(|(_, outcome)| outcome.end.unserved).max().unwrap_or(0);
        repairs.retain(|repair| repair.end.is_repaired() || repair.end.unserved < unserved);
        repairs.extend(self.failover_by_itself(&repairs));
        repairs.shared_sort_by_key(|repair| {
            (
                repair.end.unserved > 0,
                repair.severity(self.state),
                !repair.is_waiting(),
                !repair.end.is_repaired(),
                repair.losses.iter().filter(|loss| loss.keeps_the_older_copy(self.state)).count(),
                repair.refusing_nodes(self.state).len(),
                repair.begins_a_migration(self.state),
            )
        });
        repairs
    }

    /// Waiting as a repair of its own, if in every case a failover has all slots served again. The old master stays down.
    fn failover_by_itself(&self, others: &[Repair]) -> Option<Repair> {
        let saves_keys = |repair: &Repair| repair.steps.iter().any(|step| matches!(step, Step::Backup(_)));
        let recovers = self.untreated.iter().all(|(_, outcome)| outcome.end.unserved == 0);
        if !recovers || others.iter().any(|repair| repair.is_waiting() || saves_keys(repair)) {
            return None;
        }
        let wait = others
            .iter()
            .filter_map(|repair| repair.steps.first())
            .find(|step| matches!(step, Step::Wait(_)))?;
        Some(self.try_out(vec![wait.clone()]))
    }

    /// The plan of a strategy with the gentlest means that work, or else the one that serves most slots.
    fn gentlest(&self, strategy: Strategy, tried: &mut Vec<Repair>) -> Option<Repair> {
        let mut best: Option<Repair> = None;
        for means in Means::ALL {
            let steps = self.with_wait(plan(self.state, strategy, means));
            if steps.is_empty() {
                continue;
            }
            let known = tried.iter().find(|repair| repair.steps == steps).cloned();
            let repair = known.unwrap_or_else(|| self.try_out(steps));
            tried.push(repair.clone());
            if repair.end.is_repaired() {
                return Some(repair);
            }
            best = best.filter(|best| best.end.unserved <= repair.end.unserved).or(Some(repair));
        }
        best
    }

    /// Waiting comes first if a missing master may be replaced by itself, and is all if the cluster becomes whole.
    fn with_wait(&self, mut steps: Vec<Step>) -> Vec<Step> {
        let outcomes = || self.untreated.iter().map(|(_, outcome)| outcome);
        let wait =
            |span: Span| Step::Wait(Span::from_secs(span.as_millis().div_ceil(5_000) * 5 + WAIT_MARGIN_S));
        if steps.is_empty() {
            let times: Option<Vec<Span>> = outcomes().map(|outcome| outcome.settled_after).collect();
            return times.and_then(|times| times.into_iter().max()).map(wait).into_iter().collect();
        }
        let replaces_a_failed_master = |(node, _): &&(usize, Span)| {
            let master = self.state.nodes[*node].master.and_then(|id| self.state.index_of(id));
            master.is_some_and(|master| {
                !self.state.nodes[master].runs() && self.state.nodes[master].is_known_to_voters
            })
        };
        let promotions = outcomes().flat_map(|outcome| &outcome.promotions).filter(replaces_a_failed_master);
        steps.splice(0..0, promotions.map(|(_, after)| *after).max().map(wait));
        steps
    }

    fn try_out(&self, steps: Vec<Step>) -> Repair {
        let starts = self.starts.iter().map(|(case, start)| (case, start)).collect();
        let trials: Vec<(&Case, RepairOutcome)> =
            self.state.workers.map(starts, &|| true, &|(case, start), _| {
                // A run cannot be shared between threads, but its copy can be made by any of them.
                let trial = start.lock().expect("no trial has panicked").clone();
                (case, trial.repair(&steps))
            });
        // Whoever forgets a silent node is told to make sure that it is gone. Its keys count in either case.
        let is_silent = |node: &usize| self.state.nodes[*node].status == Status::Silent;
        let forgets =
            steps.iter().any(|step| matches!(step, Step::Forget(nodes) if nodes.iter().any(is_silent)));
        let ends =
            || trials.iter().filter(|(case, _)| !(forgets && case.silent_nodes_run)).map(|(_, it)| &it.end);
        let mut end = EndState::default();
        ends().for_each(|other| end.add(other));
        let most_without_replica = ends().map(|end| end.without_replica.len()).max().unwrap_or(0);
        Repair {
            losses: losses(self.samples, &trials),
            hazards: hazards(self.state, &steps),
            steps,
            end,
            most_without_replica,
        }
    }
}

/// Nobody should promote a replica that is known to be empty and then start the master that still has the keys.
fn wipes_last_copy(repair: &Repair) -> bool {
    let wipes = |node: &usize| repair.losses.iter().any(|loss| loss.certainly_wipes(*node));
    repair.steps.iter().any(|step| matches!(step, Step::Start(nodes) if nodes.iter().any(wipes)))
}
