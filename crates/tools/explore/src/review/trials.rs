//! Runs situations with several seeds on all cores, and takes the figures of each run.

use std::cmp::Reverse;

use rcsim_observe::{Doubt, Summary, Verdict};
use rcsim_runner::{FinishedRun, Options, Servers, Strictness};
use rcsim_scenario::Scenario;

use super::situations::{Situation, SituationKind};
use crate::threads::{cores, for_each};

/// The gossip of a cluster costs the square of its size, so a larger one gets fewer runs.
const LARGEST_SMALL_CLUSTER: u32 = 30;

/// How a run came out, the best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// It has passed.
    Unharmed,
    /// It has passed only because its harm is accepted.
    Accepted,
    /// It has neither passed nor shown a harm.
    Undecided,
    /// It has a harm, or has missed a limit of the owner.
    Harmed,
}

/// What a run has cost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RiskFigures {
    /// Whether slots take no writes at the end.
    pub stays_down: bool,
    /// The lost keys of the data set.
    pub lost_keys: u64,
    /// The time in which some slot took no writes, in ns.
    pub down_ns: u64,
    /// The acknowledged writes that were lost.
    pub lost_writes: u64,
    /// The longest time in which requests of a client failed or hung, in ns.
    pub unserved_ns: u64,
    /// Whether that time had not ended when the clients stopped.
    pub keeps_failing: bool,
}

/// One run of a situation.
pub struct SituationRun {
    /// How it came out.
    pub standing: Standing,
    /// What it has cost.
    pub figures: RiskFigures,
    /// All else about it.
    pub run: Summary,
}

/// A situation with its runs, in the order of their seeds.
pub struct Risk {
    /// What was tried.
    pub situation: Situation,
    /// There is at least one.
    pub trials: Vec<SituationRun>,
}

impl Risk {
    /// The run with the gravest standing, and then with the highest cost.
    pub fn worst(&self) -> &SituationRun {
        &self.trials[self.worst_index()]
    }

    fn worst_index(&self) -> usize {
        let indexes = 0..self.trials.len();
        indexes
            .min_by_key(|index| Reverse((self.trials[*index].standing, self.trials[*index].figures)))
            .expect("a risk has runs")
    }

    /// The number of runs with a harm that is not accepted.
    pub fn harmed_runs(&self) -> usize {
        self.trials.iter().filter(|it| it.standing == Standing::Harmed).count()
    }
}

/// Whether the work may continue.
type GoOn<'a> = &'a (dyn Fn() -> bool + Sync);

/// Runs the situations of one review.
pub struct ReviewBench<'a> {
    first_seed: u64,
    pub(super) is_small: bool,
    go_on: GoOn<'a>,
    show_progress: &'a dyn Fn(String),
}

impl<'a> ReviewBench<'a> {
    /// A bench for this cluster and its variants.
    pub fn new(
        cluster: &Scenario,
        first_seed: u64,
        go_on: GoOn<'a>,
        show_progress: &'a dyn Fn(String),
    ) -> ReviewBench<'a> {
        // Another replica must not change the number of seeds, or a review of the advice would give other figures.
        ReviewBench {
            first_seed,
            is_small: 2 * u32::from(cluster.cluster.masters) <= LARGEST_SMALL_CLUSTER,
            go_on,
            show_progress,
        }
    }

    fn seeds(&self, kind: SituationKind) -> u64 {
        match (kind, self.is_small) {
            (SituationKind::Search, true) => 4,
            (_, true) => 3,
            (_, false) => 2,
        }
    }

    /// The risks, the gravest first; none after Ctrl-C.
    pub fn try_all(&self, what: &str, situations: Vec<Situation>) -> Vec<Risk> {
        let runs = situations.iter().flat_map(|it| {
            (0..self.seeds(it.kind)).map(|step| (&it.scenario, self.first_seed.wrapping_add(step)))
        });
        let Some(trials) = self.run_each(what, &Vec::from_iter(runs)) else { return Vec::new() };

        let mut trials = trials.into_iter();
        let risk = |situation: Situation| Risk {
            trials: trials.by_ref().take(self.seeds(situation.kind) as usize).collect(),
            situation,
        };
        let mut risks = Vec::from_iter(situations.into_iter().map(risk));
        risks.sort_by_key(|it| Reverse((it.situation.kind, it.worst().standing, it.worst().figures)));
        risks
    }

    /// Runs each scenario with its seed; `None` after Ctrl-C.
    pub(super) fn run_each(&self, what: &str, runs: &[(&Scenario, u64)]) -> Option<Vec<SituationRun>> {
        let ReviewBench { first_seed, go_on, .. } = *self;
        self.on_all_cores(what, runs, &|(scenario, seed)| trial(scenario, *seed, *seed == first_seed, go_on))
    }

    /// Adds to the worst run of each harmful situation how its harm came about.
    pub fn add_causes(&self, risks: &mut [Risk]) {
        let go_on = self.go_on;
        let mut harmed = Vec::from_iter(risks.iter_mut().filter(|it| it.harmed_runs() > 0));
        let causes = self.on_all_cores("causes", &harmed, &|risk| {
            let summary = &risk.worst().run;
            let run = FinishedRun {
                scenario: &risk.situation.scenario,
                options: &Options::seeded(summary.seed),
                servers: &Servers::default(),
                summary,
            };
            rcsim_explain::course_of_failure(run, go_on)
        });
        for (risk, causes) in harmed.iter_mut().zip(causes.unwrap_or_default()) {
            let index = risk.worst_index();
            risk.trials[index].run.impact.causes = causes;
        }
    }

    fn on_all_cores<T: Sync, R: Send>(
        &self,
        what: &str,
        items: &[T],
        work: &(dyn Fn(&T) -> R + Sync),
    ) -> Option<Vec<R>> {
        let go_on = self.go_on;
        let mut results = Vec::from_iter(items.iter().map(|_| None));
        let mut done = 0;
        let mut take = |index: usize, result| {
            results[index] = Some(result);
            done += 1;
            (self.show_progress)(format!("{what}: {done} of {} runs", items.len()));
        };
        for_each(cores(), items, go_on, &|item| Some(work(item)), &mut take, &mut || {});
        if go_on() { results.into_iter().collect() } else { None }
    }
}

/// As in a sweep, only the first seed is repeated with other values for what rcsim has assumed.
fn trial(scenario: &Scenario, seed: u64, tests_assumptions: bool, go_on: GoOn<'_>) -> SituationRun {
    let options = Options { operations: true, ..Options::seeded(seed) };
    let (mut run, _) =
        rcsim_runner::run_with_servers(scenario, &options, &Servers::default(), go_on, &mut ())
            .expect("the model always runs");
    let strictness = Strictness { skips_assumptions: !tests_assumptions, ..Strictness::default() };
    rcsim_runner::judge_on_model(&mut run, scenario, &Options::seeded(seed), strictness, go_on);

    let impact = &run.impact;
    let (unserved_ns, keeps_failing) = rcsim_runner::longest_trouble(scenario, &run);
    let figures = RiskFigures {
        stays_down: impact.is_still_without_writes(),
        lost_keys: impact.lost_data().keys,
        down_ns: impact.without_writes_ns().unwrap_or(0),
        lost_writes: run.losses.len() as u64,
        keeps_failing,
        unserved_ns,
    };
    run.operations = Vec::new();
    SituationRun { standing: standing(&run), figures, run }
}

fn standing(run: &Summary) -> Standing {
    let judgement = run.judgement();
    match run.verdict {
        Verdict::Passed if judgement.accepted.is_empty() => Standing::Unharmed,
        Verdict::Passed => Standing::Accepted,
        Verdict::Violated | Verdict::Liveness => Standing::Harmed,
        _ if judgement.doubts.iter().any(|it| matches!(it, Doubt::Harm(_))) => Standing::Harmed,
        _ => Standing::Undecided,
    }
}
