//! Repeats a run without some of its timeline entries, for the experiments of `rcsim explain`.

use rcsim_explain::explanation::{Reruns, Suspect};
use rcsim_observe::{ActionKind, Summary};
use rcsim_runner::{Options, ServerError, Servers};
use rcsim_scenario::{Action, Awaited, Budget, Scenario, Span, When};

/// By default all reruns together handle about this many events, within the limits below.
const EVENT_BUDGET: u64 = 20_000_000;
const FEWEST_RERUNS: u64 = 4;
const MOST_RERUNS: u64 = 200;
/// A rerun is given up after twice the events of the original, plus these.
const SPARE_EVENTS: u64 = 1_000_000;
/// Later than any run.
const NEVER: Span = Span::from_secs(1_000_000_000);
/// The entries that `for`, a nemesis or a rollout puts around `ID-restart`, the fault first.
const STEPS: [&str; 8] =
    ["", "-crash", "-power-off", "-stop", "-failover", "-pre-stop", "-restart", "-ready"];

/// A finished run, and all that is needed to repeat it.
pub struct Omissions<'a> {
    plan: Scenario,
    options: &'a Options,
    servers: &'a Servers,
    original: &'a Summary,
    budget: usize,
    go_on: &'a dyn Fn() -> bool,
}

impl<'a> Omissions<'a> {
    /// `original` is the run of `scenario`. `budget` is the most reruns; by default it depends on the run's events.
    ///
    /// # Errors
    /// The plan needs a binary that cannot be simulated.
    pub fn new(
        scenario: &Scenario,
        options: &'a Options,
        servers: &'a Servers,
        original: &'a Summary,
        budget: Option<usize>,
        go_on: &'a dyn Fn() -> bool,
    ) -> Result<Omissions<'a>, ServerError> {
        let plan = rcsim_runner::plan_for(scenario, options.seed, servers)?;
        // The events of a real process do not tell its cost.
        let most = if servers.is_empty() && !plan.runs_programs() { MOST_RERUNS } else { FEWEST_RERUNS };
        let budget =
            budget.unwrap_or((EVENT_BUDGET / original.events.max(1)).clamp(FEWEST_RERUNS, most) as usize);
        Ok(Omissions { plan, options, servers, original, budget, go_on })
    }

    fn start_of(&self, entry: &str) -> Option<Span> {
        Some(Span::from_nanos(self.original.faults.iter().find(|it| it.id == entry)?.first_start_ns()?))
    }

    /// The omitted entries stay in the timeline and never act, so that all references to them remain valid. An entry that
    /// waits for one of them acts at the time that it had in the original.
    fn plan_without(&self, omitted: &[&Suspect]) -> Scenario {
        let mut plan = self.plan.clone();
        let mut silent: Vec<String> = omitted.iter().flat_map(|it| it.entries.clone()).collect();
        for entry in plan.timeline.iter_mut().filter(|entry| silent.contains(&entry.id)) {
            entry.when = When::At(NEVER);
        }
        while let Some(id) = silent.pop() {
            for entry in plan.timeline.iter_mut().filter(|entry| entry.follows(&id)) {
                let start = self.start_of(&entry.id);
                silent.extend(start.is_none().then(|| entry.id.clone()));
                entry.when = When::At(start.unwrap_or(NEVER));
            }
        }
        // A rollout stops each node when the one before is ready, and a harm that has only moved must not seem to be gone.
        for entry in &mut plan.timeline {
            if matches!(
                (&entry.action, &entry.when),
                (Action::Stop { .. }, When::Following { awaits: Awaited::Nothing, .. })
            ) && let Some(start) = self.start_of(&entry.id)
            {
                entry.when = When::At(start);
            }
        }
        plan
    }
}

impl Reruns for Omissions<'_> {
    fn suspects(&self) -> Vec<Suspect> {
        let Summary { faults, programs, .. } = self.original;
        let mut all: Vec<Suspect> = Vec::new();
        let restarts = faults.iter().filter(|it| it.kind == Some(ActionKind::Restart));
        for stem in restarts.filter_map(|it| it.id.strip_suffix("-restart")) {
            let ids = STEPS.iter().map(|step| format!("{stem}{step}"));
            all.push(Suspect { entries: ids.filter(|id| faults.iter().any(|it| it.id == *id)).collect() });
        }
        for ledger in faults {
            // Without its cluster a run has no harm at all.
            let creates = !self.plan.cluster.formed
                && programs.iter().find(|it| it.is_creator()).is_some_and(|it| it.id == ledger.id);
            let repairs = matches!(ledger.kind, Some(ActionKind::Heal | ActionKind::Resume));
            if !creates && !repairs && !all.iter().any(|it| it.entries.contains(&ledger.id)) {
                all.push(Suspect { entries: vec![ledger.id.clone()] });
            }
        }
        all
    }

    fn budget(&self) -> usize {
        self.budget
    }

    fn without(&self, omitted: &[&Suspect], seed_offset: u64, until_ns: Option<u64>) -> Option<Summary> {
        let mut plan = self.plan_without(omitted);
        // A nemesis that has drawn no fault stays in its plan, and might draw some for another seed.
        plan.nemesis = None;
        let events = 2 * self.original.events + SPARE_EVENTS;
        plan.budget = Some(Budget { events });
        let until_ns = until_ns.filter(|until_ns| *until_ns < plan.until.as_nanos());
        let options =
            Options { seed: self.options.seed.wrapping_add(seed_offset), until_ns, ..self.options.clone() };
        let execute = |plan: &Scenario| {
            Some(rcsim_runner::run_with_servers(plan, &options, self.servers, self.go_on, &mut ()).ok()?.0)
        };
        let mut run = execute(&plan)?;
        // A fault that outlasts `until` prolongs the run, and a harm in that time is not therefore its doing.
        let is_prolonged = |run: &Summary| run.impact.healed_ns.is_some();
        if is_prolonged(self.original)
            && !is_prolonged(&run)
            && until_ns.is_none()
            && run.sim_ns < self.original.sim_ns
        {
            plan.until = Span::from_nanos(self.original.sim_ns);
            run = execute(&plan)?;
        }
        (run.events < events && (self.go_on)()).then_some(run)
    }
}
