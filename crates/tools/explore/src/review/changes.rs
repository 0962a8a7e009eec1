//! Picks the few changes that help most. Each is tried on the worst run of one risk, and is kept only if a whole review with
//! it and the earlier ones is better.

use rcsim_observe::impact::AdviceAim;
use rcsim_runner::{Candidate, ChangedScenario};
use rcsim_scenario::{Scenario, setting_value, whole_path};

use super::situations::{self, SituationKind};
use super::trials::{ReviewBench, Risk, SituationRun, Standing};

/// The most whole reviews of changed clusters, for a small and for a large one.
const MOST_REVIEWS: [usize; 2] = [5, 2];
/// A shorter outage is not worth the price of a change, in ns.
const NOTABLE_OUTAGE_NS: u64 = 12_000_000_000;

/// Paths and values for `--set`.
pub type Overrides = Vec<(String, String)>;

/// The changes, and the review of the cluster that has all of them.
pub struct ReviewAdvice {
    /// The most urgent first.
    pub changes: Vec<AdvisedChange>,
    /// The gravest first.
    pub risks: Vec<Risk>,
}

/// A change that has helped.
pub struct AdvisedChange {
    /// The options that make it.
    pub overrides: Overrides,
    /// The title of the situation that it was picked for.
    pub against: String,
    /// What it costs, as a clause.
    pub price: String,
}

/// The changes for a cluster whose risks are `before`; `None` if no change has helped.
pub fn find(with: ChangedScenario<'_>, before: &[Risk], bench: &ReviewBench<'_>) -> Option<ReviewAdvice> {
    let mut advice: Option<ReviewAdvice> = None;
    let mut given_up: Vec<String> = Vec::new();
    let mut tried: Vec<Overrides> = Vec::new();
    while tried.len() < MOST_REVIEWS[usize::from(!bench.is_small)] {
        let risks = advice.as_ref().map_or(before, |it| &it.risks);
        let Some(target) =
            risks.iter().find(|it| deserves_change(it) && !given_up.contains(&it.situation.name))
        else {
            break;
        };
        let chosen = Overrides::from_iter(
            advice.iter().flat_map(|it| &it.changes).flat_map(|it| it.overrides.clone()),
        );

        let Some((candidate, changed)) = best_candidate(with, &chosen, target, &tried, bench) else {
            given_up.push(target.situation.name.clone());
            continue;
        };
        tried.push(candidate.overrides.clone());
        let after = bench.try_all("trying a change", situations::all(&changed).unwrap_or_default());
        if is_better(&after, risks, target) {
            let change = AdvisedChange {
                overrides: candidate.overrides,
                against: target.situation.scenario.name.clone(),
                price: candidate.price,
            };
            let mut changes = advice.map(|it| it.changes).unwrap_or_default();
            changes.push(change);
            advice = Some(ReviewAdvice { changes, risks: after });
        }
    }
    advice
}

/// A combination is too rare to buy machines for, and what the owner has accepted needs no change.
fn deserves_change(risk: &Risk) -> bool {
    let worst = risk.worst();
    let is_long = worst.figures.down_ns >= NOTABLE_OUTAGE_NS && worst.run.failovers.len() == 1;
    risk.situation.kind == SituationKind::Everyday
        && (worst.standing >= Standing::Undecided || worst.standing == Standing::Unharmed && is_long)
}

/// The candidate that does most for the worst run of a risk, with the cluster that it gives.
fn best_candidate(
    with: ChangedScenario<'_>,
    chosen: &Overrides,
    risk: &Risk,
    tried: &[Overrides],
    bench: &ReviewBench<'_>,
) -> Option<(Candidate, Scenario)> {
    let worst = risk.worst();
    let mut open: Vec<(Candidate, Scenario, Scenario)> = Vec::new();
    for candidate in aims(worst)
        .into_iter()
        .flat_map(|aim| rcsim_runner::candidates(&worst.run, &risk.situation.scenario, aim))
    {
        let is_new = !tried.contains(&candidate.overrides)
            && open.iter().all(|it| it.0.overrides != candidate.overrides);
        // Changing a value a second time would only undo or exaggerate the first change.
        let is_free =
            |(path, _): &(String, String)| path == "nodes.+" || chosen.iter().all(|it| it.0 != *path);
        if is_new
            && is_owners_choice(&candidate)
            && candidate.overrides.iter().all(is_free)
            && let Some(changed) = with(&[&chosen[..], &candidate.overrides].concat())
            && let Some(same) = situations::all(&changed)
                .unwrap_or_default()
                .into_iter()
                .find(|it| it.name == risk.situation.name)
            && same.scenario != risk.situation.scenario
        {
            open.push((candidate, changed, same.scenario));
        }
    }

    let runs = Vec::from_iter(open.iter().map(|it| (&it.2, worst.run.seed)));
    let trials = bench.run_each("looking for a change", &runs)?;
    // Among the changes that remove a harm, the likeliest is first, and a few milliseconds must not beat it.
    let helpful = open.into_iter().zip(trials).filter(|(_, trial)| helps(trial, worst));
    helpful.min_by_key(|(_, trial)| trial.standing).map(|((candidate, changed, _), _)| (candidate, changed))
}

fn aims(trial: &SituationRun) -> Vec<AdviceAim> {
    let figures = trial.figures;
    let mut aims = Vec::new();
    if trial.standing > Standing::Accepted && figures.lost_keys + figures.lost_writes > 0 {
        aims.push(AdviceAim::Loss);
    }
    aims.push(if trial.standing > Standing::Accepted { AdviceAim::Requests } else { AdviceAim::Outage });
    aims
}

/// The faults and the limits belong to the review, and WAIT would need another application.
fn is_owners_choice(candidate: &Candidate) -> bool {
    let is_of_cluster = |(path, _): &(String, String)| {
        ["cluster.", "clients."].iter().any(|it| whole_path(path).starts_with(it))
    };
    candidate.awaited_replicas.is_none() && candidate.overrides.iter().all(is_of_cluster)
}

/// Whether a harm is gone, or a cost has at least halved.
fn helps(with: &SituationRun, without: &SituationRun) -> bool {
    let new = with.figures;
    let old = without.figures;
    let is_shorter = !new.stays_down && (old.stays_down || 2 * new.down_ns < old.down_ns);
    with.standing < without.standing
        || with.standing == without.standing
            && (is_shorter && new.lost_keys <= old.lost_keys
                || 2 * new.lost_keys < old.lost_keys && !new.stays_down)
}

/// Whether the target has improved, and no everyday situation has got a harm that it did not have.
fn is_better(after: &[Risk], before: &[Risk], target: &Risk) -> bool {
    let standing_before = |risk: &Risk| {
        before
            .iter()
            .find(|it| it.situation.name == risk.situation.name)
            .map_or(Standing::Unharmed, |it| it.worst().standing)
    };
    let mut everyday = after.iter().filter(|it| it.situation.kind == SituationKind::Everyday);
    after.iter().any(|it| it.situation.name == target.situation.name && helps(it.worst(), target.worst()))
        && everyday.all(|it| it.worst().standing <= standing_before(it).max(Standing::Accepted))
}

impl AdvisedChange {
    /// What to do: lines for the redis.conf, options of clients, or a change of the nodes, which its price spells out.
    pub fn steps(&self) -> Vec<String> {
        let step = |(path, value): &(String, String)| match Vec::from_iter(whole_path(path).split('.'))[..] {
            ["cluster", "settings", name] => {
                Some(format!("redis.conf: {name} {}", setting_value(name, value)))
            }
            ["cluster", "nodes", node, "settings", name] => {
                Some(format!("redis.conf of {node}: {name} {}", setting_value(name, value)))
            }
            ["clients", client, option] => Some(format!("client {client}: {option} {value}")),
            ["cluster", "masters"] => Some(format!("have {value} masters")),
            ["cluster", "replicas"] => Some(format!(
                "give each master {}",
                rcsim_protocol::phrases::counted(value.parse().ok()?, "replica")
            )),
            _ => None,
        };
        let steps = Vec::from_iter(self.overrides.iter().filter_map(step));
        if steps.is_empty() { vec!["move nodes between zones".to_owned()] } else { steps }
    }
}
