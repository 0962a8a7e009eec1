//! The suspects of a run: what an experiment can leave out. They are taken from what the entries did in that run.

use std::collections::BTreeMap;

use rcsim_observe::impact::Executed;
use rcsim_observe::{ActionKind, FaultExecution, FaultLedger, Summary};
use rcsim_protocol::{Gather, Rule, SharedSort};
use rcsim_scenario::{
    Action, Address, Awaited, DiskContents, Edge, Entry, Predecessor, RestartChange, Scenario, Span,
    StepKind, Target, When,
};
use rcsim_world::FixedTargets;

/// Later than any run.
const NEVER: Span = Span::from_secs(1_000_000_000);

/// A fault with its restart, an action with its repetitions, or a safeguard that is switched off.
#[derive(Default)]
pub(super) struct Suspect {
    pub(super) safeguard: Option<Rule>,
    pub(super) executions: Vec<Executed>,
    /// The timeline index and the round of each execution, and of the marks of a rollout that wait for them.
    pub(super) steps: Vec<(usize, u32)>,
    pub(super) is_fault: bool,
    /// Whether rcsim has drawn it, so that no expectation of the user is about its result.
    pub(super) is_drawn: bool,
    /// When it began in the run, in ns.
    pub(super) start_ns: u64,
    /// With no seed does it begin before this time, in ns.
    pub(super) earliest_ns: u64,
}

/// The plan of a run, changed so that any of its suspects can be left out without moving the others.
pub(super) struct Lineup {
    pub(super) plan: Scenario,
    /// The safeguards, and then the entries in order of time.
    pub(super) suspects: Vec<Suspect>,
    /// The hosts that random targets selected in the run.
    pub(super) targets: FixedTargets,
}

impl Lineup {
    pub(super) fn of(mut plan: Scenario, run: &Summary) -> Lineup {
        // A nemesis that has drawn no fault stays in its plan, and might draw some for another seed.
        plan.nemesis = None;
        let indexes: BTreeMap<String, usize> = plan.timeline.iter().map(|it| it.id.clone()).zip(0..).gather();
        let mut suspects = Vec::new();
        let mut restarts = Vec::new();
        let mut targets = FixedTargets::new();

        for (fault, ledger) in run.faults.iter().enumerate() {
            let Some(&index) = indexes.get(&ledger.id) else { continue };
            if ledger.executions.is_empty() {
                plan.timeline[index].when = When::At(NEVER);
            }
            let entry = &plan.timeline[index];
            if entry.action.targets().into_iter().any(is_random) {
                targets.extend((0..).zip(&ledger.executions).map(|(round, it)| ((index, round), sides(it))));
            }
            let each = (0..ledger.executions.len()).map(|round| Suspect::of(index, fault, round, ledger));
            match entry.kind() {
                _ if is_given(entry, &plan, run) => {}
                ActionKind::Restart => restarts.extend(each),
                kind if kind.is_fault() || kind == ActionKind::Failover => suspects.extend(each),
                _ => suspects.extend(each.reduce(Suspect::joined)),
            }
        }
        suspects.shared_sort_by_key(|it| it.start_ns);
        restarts.shared_sort_by_key(|it| it.start_ns);
        restarts.into_iter().for_each(|restart| add_restart(&mut suspects, restart, &plan, run));
        suspects.shared_sort_by_key(|it| it.start_ns);

        add_marks(&mut suspects, &plan);
        hold_followers(&mut suspects, &mut plan, run);
        let cluster = &plan.cluster;
        let rules = cluster.nodes.iter().fold(cluster.without, |all, node| all.union(node.without));
        let safeguards =
            rules.iter().map(|it| Suspect { safeguard: Some(it), is_fault: true, ..Suspect::default() });
        suspects.splice(..0, safeguards);
        Lineup { plan, suspects, targets }
    }
}

impl Suspect {
    fn of(index: usize, fault: usize, round: usize, ledger: &FaultLedger) -> Suspect {
        Suspect {
            executions: vec![Executed { fault, round }],
            steps: vec![(index, round as u32)],
            is_fault: ledger.kind.is_some_and(ActionKind::is_fault),
            start_ns: ledger.executions[round].start_ns,
            is_drawn: ledger.is_drawn,
            ..Suspect::default()
        }
    }

    fn joined(mut self, later: Suspect) -> Suspect {
        self.executions.extend(later.executions);
        self.steps.extend(later.steps);
        self
    }

    fn targets<'a>(&self, run: &'a Summary) -> &'a [String] {
        let Executed { fault, round } = self.executions[0];
        &run.faults[fault].executions[round].targets
    }
}

/// Whether every experiment keeps this entry: it only ends faults, or the run is about nothing without it.
pub(super) fn is_given(entry: &Entry, plan: &Scenario, run: &Summary) -> bool {
    let creator = run.programs.iter().find(|it| it.is_creator());
    matches!(entry.kind(), ActionKind::Heal | ActionKind::Resume | ActionKind::Exec)
        || !plan.cluster.formed && creator.is_some_and(|it| it.id == entry.id)
}

/// Adds a restart to the fault that has ended its processes. One that follows several faults stays in every experiment,
/// because it leaves running nodes alone, unless it changes them.
fn add_restart(suspects: &mut Vec<Suspect>, restart: Suspect, plan: &Scenario, run: &Summary) {
    let entry = &plan.timeline[restart.steps[0].0];
    let nodes = restart.targets(run);
    let is_waiting = |it: &Suspect| {
        let kind = plan.timeline[it.steps[0].0].kind();
        matches!(kind, ActionKind::Crash | ActionKind::PowerOff | ActionKind::Stop)
            && it.executions.len() == 1
            && it.start_ns <= restart.start_ns
            && !nodes.is_empty()
            && nodes.iter().all(|node| it.targets(run).contains(node))
    };
    // Faults of one node can overlap, and the restart that `for` stands for belongs to its own.
    let is_own = |it: &Suspect| entry.parent_for(StepKind::Restart) == Some(&plan.timeline[it.steps[0].0].id);
    let own = suspects.iter().rposition(|it| is_own(it) && is_waiting(it));
    let is_plain = entry.restart_change == RestartChange::default()
        && matches!(entry.action, Action::Restart { disk: DiskContents::Kept, address: Address::Same, .. });

    match own.or_else(|| suspects.iter().rposition(is_waiting)) {
        Some(index) => suspects[index] = std::mem::take(&mut suspects[index]).joined(restart),
        None if is_plain => {}
        None => suspects.push(restart),
    }
}

/// Adds the checks that only wait for the effect of a step, as a rollout does for a restarted node. Without that step,
/// they might wait for ever.
fn add_marks(suspects: &mut [Suspect], plan: &Scenario) {
    let is_mark = |entry: &Entry| {
        entry.checks().is_some_and(<[_]>::is_empty)
            && !matches!(entry.when, When::Following { awaits: Awaited::Nothing, .. })
    };
    for (index, mark) in plan.timeline.iter().enumerate().filter(|(_, entry)| is_mark(entry)) {
        let is_followed =
            |it: &&mut Suspect| it.steps.iter().any(|(step, _)| mark.follows(&plan.timeline[*step].id));
        if let Some(suspect) = suspects.iter_mut().find(is_followed) {
            suspect.steps.push((index, 0));
        }
    }
}

/// An entry that is left out counts as done at once. So whatever follows it also waits for the time that it had in the run.
fn hold_followers(suspects: &mut [Suspect], plan: &mut Scenario, run: &Summary) {
    let first_execution = |id: &str| run.faults.iter().find(|it| it.id == id)?.executions.first();
    let edge_ns = |other: &Predecessor| {
        let execution = first_execution(&other.id)?;
        // For its followers a `stop` ends with its processes, which the ledger does not tell.
        let has_end = other.edge == Edge::End && plan.entry(&other.id)?.kind() != ActionKind::Stop;
        if has_end { execution.end_ns } else { Some(execution.start_ns) }
    };
    let later_steps = Vec::from_iter(suspects.iter().flat_map(|it| &it.steps[1..]).map(|(index, _)| *index));
    let mut holds = BTreeMap::new();
    for (index, entry) in plan.timeline.iter().enumerate() {
        if let When::Following { since, awaits, after, .. } = &entry.when
            && !later_steps.contains(&index)
        {
            let own = if *awaits == Awaited::Nothing { first_execution(&entry.id) } else { None };
            let own_ns = own.map(|it| it.start_ns.saturating_sub(after.as_nanos()));
            holds.extend(
                own_ns.or_else(|| since.iter().filter_map(edge_ns).max()).map(|at_ns| (index, at_ns)),
            );
        }
    }

    for suspect in suspects {
        let index = suspect.steps[0].0;
        suspect.earliest_ns = match plan.timeline[index].when {
            When::At(_) | When::Every { .. } => suspect.start_ns,
            _ => holds.get(&index).copied().unwrap_or(0),
        };
    }
    for (index, at_ns) in holds {
        // No scenario file can have this id.
        let id = format!("time of {}", plan.timeline[index].id);
        if let When::Following { since, .. } = &mut plan.timeline[index].when {
            since.push(Predecessor::start_of(&id));
        }
        plan.timeline
            .push(Entry::new(id, When::At(Span::from_nanos(at_ns)), Action::Check(Vec::new())).optional());
    }
}

fn sides(execution: &FaultExecution) -> Vec<Vec<String>> {
    if execution.sides.is_empty() { vec![execution.targets.to_vec()] } else { execution.sides.to_vec() }
}

pub(super) fn is_random(target: &Target) -> bool {
    match target {
        Target::One | Target::OneOf(_) | Target::Minority | Target::Majority => true,
        Target::List(members) => members.iter().any(is_random),
        Target::MasterOfNode(inner)
        | Target::ReplicaOf(inner)
        | Target::ReplicasOf(inner)
        | Target::Expendable(inner) => is_random(inner),
        _ => false,
    }
}
