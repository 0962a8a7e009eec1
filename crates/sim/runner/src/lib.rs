//! Executes and judges a single run: scenario, seed and options in, summary out. It prints nothing.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! | Module | Contents |
//! |---|---|
//! | [`JudgedRun`] | the loop that executes and judges a run, for the command, the lab, the library and the gateway |
//! | [`run()`] | drives that loop from the start of a scenario to its end |
//! | [`judge()`] | completes the verdict of a run by further runs, for every caller that shows it |
//! | `judge` | all invariant checkers, the lost writes and the recovery checker |
//! | `cluster_faults` | which faults disturb the cluster, and for how long after their end |
//! | `verdict` | which findings count, and when a run has not earned a pass |
//! | `assumptions` | repeats a passing run with other values for what its scenario does not give |
//! | [`options`] | the options of a run |
//! | [`nemesis`] | plans the random faults of a scenario |
//! | [`draw_everything`] | draws a whole scenario, for the nemesis `everything` and for property tests |
//! | [`FaultGenerator`] | generates one random fault, for the nemesis and for property tests |
//! | `expectations` | evaluates the expectations of the scenario |
//! | `clients` | the statistics of the clients |
//! | `impact` | time down and requests not served, in all and for each fault |
//! | `failovers` | the stages of each failover |
//! | `story` | selects the records that a story needs |
//! | `snapshots` | reproduces the state of a run at given moments |
//! | `lesson` | a run with stops at which the reader inspects the cluster |
//! | [`RunReplay`] | repeats a run to show its messages, or the state at some time |
//! | [`SteeredRun`] | a run that its caller controls step by step |
//! | `program` | runs an additional program in a scenario |
//! | `repair` | tries repairs on forks of a run that ends with a broken cluster |
//! | `causes` | finds the causes of a failure by experiment |
//! | `advice` | tries changes of a scenario that has failed, or lost writes or keys |
//! | `thinning` | lets the clients of experiments send fewer requests |
//! | [`Workers`] | lets the caller spread independent reruns over its cores |
//! | `bench` | clusters for benchmarks |

mod advice;
mod applications;
mod assumptions;
mod bench;
mod causes;
mod clients;
mod cluster_faults;
mod controller_faults;
mod everything;
mod expectations;
mod failovers;
mod gaps;
mod impact;
mod judge;
mod judged_run;
mod judging;
mod lesson;
pub mod nemesis;
pub mod options;
mod program;
mod random_fault;
mod repair;
mod replay;
mod run;
mod snapshots;
mod steered_run;
mod story;
mod thinning;
mod verdict;
mod workers;

pub use advice::{Candidate, ChangedScenario, candidates, try_advice};
pub use assumptions::{CASES_WITH_TESTED_ASSUMPTIONS, seeds_with_tested_assumptions};
pub use bench::faults::{BenchFault, bench_scenario};
pub use bench::{BenchCluster, BenchRun};
pub use causes::{
    FinishedRun, Harm, SearchBudget, aimed_by_role, harms_of_failure, harms_of_finding, harms_of_run_harm,
    main_finding, reduced_scenario,
};
pub use cluster_faults::disturbs;
pub use everything::{Steering, draw_everything};
pub use expectations::served_again::longest_trouble;
pub use expectations::{REPLY_ID, entry_of_check, expectation_of_finding};
pub use judged_run::JudgedRun;
pub use judging::{RunInputs, Strictness, judge, judge_on_model, run_and_judge};
pub use lesson::{Lesson, LessonStop, NoStop, at_terminal, lesson, lesson_observed};
pub use nemesis::{plan, plan_for};
pub use options::{Keep, KnownWeaknesses, Options};
pub use program::{call_program, call_program_with_servers};
pub use random_fault::{Choices, FaultGenerator, RandomFault};
pub use rcsim_check::{
    Bug, Demonstration, Detector, EXPECTED_RESULTS, InvariantInfo, Observed, Presence, bug, bugs, describe,
    detectors, invariants, is_unlocated,
};
pub use rcsim_world::{
    Act, Binary, Identity, RunningBinary, ServerError, ServerOutput, Servers, Transcript, closest_version,
    holds,
};
pub use replay::RunReplay;
pub use run::{
    run, run_observed, run_until_programs_pass, run_watched, run_with_repairs, run_with_servers,
    run_with_transcript,
};
pub use snapshots::{snapshot_at, snapshot_at_with_servers};
pub use steered_run::SteeredRun;
pub use verdict::{Excuse, excuse, mark_failed_assertion, require_judged, withdraw_verdict};
pub use workers::{Spread, Workers};

/// The names of events, findings and known weaknesses that a scenario may use.
pub fn vocabulary() -> rcsim_scenario::Vocabulary<'static> {
    static FINDINGS: std::sync::LazyLock<Vec<&'static str>> =
        std::sync::LazyLock::new(|| invariants().iter().map(|invariant| invariant.id).collect());
    rcsim_scenario::Vocabulary {
        events: rcsim_observe::event_names(),
        findings: &FINDINGS,
        weaknesses: rcsim_check::weakness_names,
        real_servers: false,
        has_binaries: false,
        has_hooks: false,
    }
}

// The tests of the public interface share the binary of the unit tests.
#[cfg(test)]
extern crate self as rcsim_runner;
#[cfg(test)]
#[path = "../tests"]
mod suite {
    mod containers;
}
