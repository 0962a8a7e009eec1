//! Completes the verdict of a run. Every command, the lab, the library and properties call [`judge`] for a run whose verdict
//! they show, and none of them changes that verdict afterwards.
//! Only `explore --baseline` does without it, because it compares the findings of two builds.
//!
//! The run itself has decided whether it ran as written, ended healthy and lost too much. What is left needs further runs.

use rcsim_observe::{Summary, Verdict};
use rcsim_scenario::Scenario;
use rcsim_world::{ServerError, Servers};

use crate::assumptions::test_assumptions;
use crate::options::{Keep, Options};
use crate::run::{run, run_with_servers, with_model};
use crate::verdict::{mark_nondeterministic, mark_undecided, require_judged};

/// What a run was made from, so that it can be repeated.
#[derive(Clone, Copy)]
pub struct RunInputs<'a> {
    /// The scenario that was run.
    pub scenario: &'a Scenario,
    /// The options of the run.
    pub options: &'a Options,
    /// The servers of the run.
    pub servers: &'a Servers,
}

/// How a caller's judgement differs from the usual one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Strictness {
    /// Whether to check for any run that a second one has the same fingerprint.
    pub repeats: bool,
    /// Whether an invariant that was not judged makes the run inconclusive.
    pub requires_judged: bool,
    /// Whether to leave the assumptions untested, as for the later seeds of a sweep. The summary then says so.
    pub skips_assumptions: bool,
}

impl Strictness {
    /// Whether [`judge`] repeats this run. A user's program may not be deterministic, and then no command would repeat its
    /// failure.
    pub fn repeats(self, run: &Summary, scenario: &Scenario) -> bool {
        self.repeats || scenario.runs_programs() && run.verdict >= Verdict::Liveness
    }
}

/// Completes the verdict of a finished run. If `go_on` ends the reruns, the run has not passed.
///
/// # Errors
/// The servers could not repeat the run.
pub fn judge(
    run: &mut Summary,
    inputs: RunInputs<'_>,
    strictness: Strictness,
    go_on: &dyn Fn() -> bool,
) -> Result<(), ServerError> {
    let RunInputs { scenario, options, servers } = inputs;
    if strictness.requires_judged {
        require_judged(run);
    }

    if strictness.repeats(run, scenario) && go_on() {
        // The second run keeps other records, because that must make no difference.
        let keep = if options.keep == Keep::Story { Keep::All } else { Keep::Story };
        let (again, _) = run_with_servers(scenario, &Options { keep, ..*options }, servers, go_on, &mut ())?;
        if go_on() {
            if again.fingerprint != run.fingerprint {
                mark_nondeterministic(run);
            }
            run.judgement.second_fingerprint = Some(again.fingerprint);
        }
    }

    if !strictness.skips_assumptions {
        test_assumptions(run, inputs, go_on);
    }
    if !go_on() {
        mark_undecided(run);
    }
    Ok(())
}

/// Like [`judge`], for a run on the model that has no program of the user.
pub fn judge_on_model(
    run: &mut Summary,
    scenario: &Scenario,
    options: &Options,
    strictness: Strictness,
    go_on: &dyn Fn() -> bool,
) {
    with_model(|servers| judge(run, RunInputs { scenario, options, servers }, strictness, go_on));
}

/// Runs a scenario and judges it, like `rcsim run`. A run that passes is repeated if it may rest on an assumed value.
pub fn run_and_judge(scenario: &Scenario, options: &Options) -> Summary {
    let mut summary = run(scenario, options);
    judge_on_model(&mut summary, scenario, options, Strictness::default(), &|| true);
    summary
}
