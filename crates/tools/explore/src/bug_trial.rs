//! Finds out whether a server binary has a known bug, by running the bug's scenario with it.
//!
//! Only a run of the binary can give the answer "seen". Runs of the model calibrate the scenario: they show how many seeds
//! it needs, and whether it tells servers with the bug from those without. They can only turn an answer into "cannot tell".

use std::sync::atomic::{AtomicBool, Ordering};

use rcsim_observe::{Summary, Verdict};
use rcsim_protocol::phrases::counted_with_commas;
use rcsim_runner::{Bug, Keep, Observed, Options, Servers};
use rcsim_scenario::Scenario;

use crate::threads;

/// The number of seeds with which the model calibrates a scenario.
pub const MODEL_SEEDS: u64 = 8;
/// "Not seen" needs so many seeds that a bug which shows as often as in the model is missed in one of this many trials.
const TRIALS_PER_MISS: u128 = 100;

/// A bug, with its scenario in the forms that a trial needs.
#[derive(Clone, Debug)]
pub struct BugTrial {
    /// The bug.
    pub bug: &'static Bug,
    /// The scenario for the binary: with the version that is closest to it, and with all rules switched on.
    pub scenario: Scenario,
    /// The scenario in which the model has the bug.
    pub with_bug: Scenario,
    /// The minimum number of seeds before the answer is "not seen".
    pub least_seeds: u64,
}

/// The result of a trial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrialAnswer {
    /// The binary showed the bug.
    Seen {
        /// The first seed with which it did.
        seed: u64,
    },
    /// The binary did not show the bug, in runs that could have shown it.
    NotSeen {
        /// The number of these runs.
        seeds: u64,
        /// The number of the [`MODEL_SEEDS`] with which the model shows the bug.
        shown_by_model: u64,
    },
    /// The runs allow no conclusion, for this reason.
    CannotTell(String),
}

/// Runs the trials on `jobs` threads, and passes each answer to `take` with the index of its trial.
pub fn run_trials(
    trials: &[BugTrial],
    servers: &Servers,
    jobs: usize,
    interrupted: &AtomicBool,
    take: &mut dyn FnMut(usize, TrialAnswer),
) {
    let go_on = || !interrupted.load(Ordering::Relaxed);
    let work = |trial: &BugTrial| {
        let answer = threads::guarded(|| trial.answer(servers, &go_on));
        let panicked =
            |message| TrialAnswer::CannotTell(format!("rcsim panicked; please report this: {message}"));
        go_on().then(|| answer.unwrap_or_else(panicked))
    };
    threads::for_each(jobs, trials, &go_on, &work, take, &mut || {});
}

impl BugTrial {
    fn answer(&self, servers: &Servers, go_on: &dyn Fn() -> bool) -> TrialAnswer {
        let mut shown_by_model = None;
        let mut conclusive = 0;
        let mut first_doubt = None;
        for (tried, seed) in (1..).zip(self.seeds()).take_while(|_| go_on()) {
            match self.observe(&self.scenario, seed, servers, go_on) {
                Observed::Shown => return self.confirm(seed, go_on),
                Observed::NotShown => conclusive += 1,
                Observed::Unobservable(reason) => drop(first_doubt.get_or_insert(reason)),
            }
            let shown_by_model =
                *shown_by_model.get_or_insert_with(|| self.count_in_model(&self.with_bug, go_on));
            let needed = needed_seeds(shown_by_model).max(self.least_seeds);
            if shown_by_model == 0 && tried >= needed {
                let version = self.with_bug.cluster.version;
                return TrialAnswer::CannotTell(format!(
                    "not seen in {}, but the scenario does not trigger it in the model of {version} either",
                    counted_with_commas(tried, "seed")
                ));
            }
            if conclusive >= needed {
                return TrialAnswer::NotSeen { seeds: conclusive, shown_by_model };
            }
            if tried - conclusive >= needed {
                break;
            }
        }
        TrialAnswer::CannotTell(first_doubt.unwrap_or_default())
    }

    /// The scenario's own seed comes first, because it was chosen to show the bug.
    fn seeds(&self) -> impl Iterator<Item = u64> {
        let own = self.scenario.seed.unwrap_or(1);
        std::iter::once(own).chain((1..).filter(move |seed| *seed != own))
    }

    /// An outcome is no evidence if a model without the bug has it too.
    fn confirm(&self, seed: u64, go_on: &dyn Fn() -> bool) -> TrialAnswer {
        let version = self.scenario.cluster.version;
        match !self.bug.is_in(version) && self.count_in_model(&self.scenario, go_on) > 0 {
            true => TrialAnswer::CannotTell(format!(
                "seed {seed} shows the bug's symptom, but so does the model of {version}, which does not \
                 have the bug"
            )),
            false => TrialAnswer::Seen { seed },
        }
    }

    fn count_in_model(&self, scenario: &Scenario, go_on: &dyn Fn() -> bool) -> u64 {
        let is_shown =
            |seed: &u64| self.observe(scenario, *seed, &Servers::default(), go_on) == Observed::Shown;
        self.seeds().take(MODEL_SEEDS as usize).filter(is_shown).count() as u64
    }

    fn observe(
        &self,
        scenario: &Scenario,
        seed: u64,
        servers: &Servers,
        go_on: &dyn Fn() -> bool,
    ) -> Observed {
        let options = Options { keep: Keep::Nothing, history: true, ..Options::seeded(seed) };
        let reason = match rcsim_runner::run_with_servers(scenario, &options, servers, go_on, &mut ()) {
            Err(error) => Some(error.to_string().lines().next().unwrap_or_default().to_owned()),
            Ok((run, report)) => match self.bug.observed_in(&run, &report) {
                Observed::NotShown => match report.crashes.first() {
                    Some(crash) => Some(format!("a server crashed: {}", crash.report.signature)),
                    None => unfinished_part(&run),
                },
                observed => return observed,
            },
        };
        reason.map_or(Observed::NotShown, |reason| Observed::Unobservable(format!("seed {seed}: {reason}")))
    }
}

/// The reason why a run did not get as far as the bug; `None` if all of its scenario has happened.
fn unfinished_part(run: &Summary) -> Option<String> {
    match run.faults.iter().find(|fault| fault.must_fire && !fault.fired()) {
        Some(fault) => Some(format!("the scenario's entry {} had no effect", fault.id)),
        None => (run.verdict == Verdict::Unknown).then(|| "the run used up its budget".to_owned()),
    }
}

/// The number of seeds for a bug that the model shows with this many of its seeds. The chance that a seed misses the bug is
/// estimated by Laplace's rule of succession.
fn needed_seeds(shown_by_model: u64) -> u64 {
    let misses = u128::from(MODEL_SEEDS - shown_by_model.max(1) + 1);
    let all = u128::from(MODEL_SEEDS + 2);
    let is_enough = |seeds: &u32| misses.pow(*seeds) * TRIALS_PER_MISS <= all.pow(*seeds);
    // A scenario that never triggers in the model gets the fewest seeds: more would cost much, and prove nothing.
    if shown_by_model == 0 { 1 } else { (1..).find(is_enough).map_or(0, u64::from) }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// One master: its dead replica stays PFAIL in 7.0.
    const SCENARIO: &str = r#"{
      "name": "one master",
      "cluster": { "version": "redis-7.0", "masters": 1, "replicas": 1, "settings": { "cluster-node-timeout": "1s" } },
      "timeline": [{ "at": "2s", "crash": "n2" }], "until": "12s"
    }"#;

    /// [`SCENARIO`] with these keys replaced.
    pub(crate) fn one_master_with(set: &[(&str, &str)]) -> Scenario {
        rcsim_scenario::check(SCENARIO, "one", &rcsim_runner::vocabulary(), set).0.expect("it is valid")
    }

    /// The answer for a model that stands in for the binary.
    fn answer(bug: &str, tested: &[(&str, &str)], with_bug: &[(&str, &str)]) -> TrialAnswer {
        let bug = rcsim_runner::bug(bug).expect("a known bug");
        let scenario = one_master_with(tested);
        let with_bug = one_master_with(with_bug);
        let trial = BugTrial { bug, scenario, with_bug, least_seeds: 3 };
        trial.answer(&Servers::default(), &|| true)
    }

    #[test]
    fn not_seen_needs_runs_that_could_have_shown_the_bug() {
        let fixed = [("cluster.version", "redis-8")];
        assert_eq!(answer("FD-02", &[], &[]), TrialAnswer::Seen { seed: 1 });
        assert_eq!(answer("FD-02", &fixed, &[]), TrialAnswer::NotSeen { seeds: 3, shown_by_model: 8 });
        let reason = |answer| match answer {
            TrialAnswer::CannotTell(reason) => reason,
            other => panic!("{other:?}"),
        };
        assert!(reason(answer("FD-02", &fixed, &fixed)).contains("does not trigger it in the model"));
        let never = [("timeline.0", r#"{ "when": { "event": "promoted" }, "crash": "n2" }"#)];
        assert_eq!(
            reason(answer("FD-02", &never, &[])),
            "seed 1: the scenario's entry crash-1 had no effect"
        );
        // FD-04 was cured long ago, and has the same finding as FD-02.
        assert!(reason(answer("FD-04", &[], &[])).contains("which does not have the bug"));
    }

    #[test]
    fn a_rare_bug_needs_more_seeds() {
        assert_eq!([8, 4, 1].map(needed_seeds), [2, 7, 21]);
    }
}
