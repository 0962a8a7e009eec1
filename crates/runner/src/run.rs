//! Runs a scenario from its start to its end.
//!
//! The run ends at the scenario's `until`. If a fault is still active then, it is healed, and the run continues for
//! as long as the invariants need to judge the recovery.

use rcsim_observe::Observer;
use rcsim_observe::binaries::BinaryReport;
use rcsim_observe::summary::{Summary, Verdict};
use rcsim_scenario::Scenario;
use rcsim_world::{ServerError, Servers, World};

use crate::judged_run::JudgedRun;
use crate::options::Options;

/// Without a budget in the scenario, the run ends undecided after this many events.
const EVENT_BUDGET: u64 = 2_000_000_000;

/// No run goes on for longer than this after the end of its scenario.
const LONGEST_RECOVERY_NS: u64 = 3_600_000_000_000;

/// Number of events between two calls of `go_on`.
const ASK_EVERY: u64 = 4096;

/// Runs a scenario and judges it.
pub fn run(scenario: &Scenario, options: &Options) -> Summary {
    run_observed(scenario, options, &|| true, &mut ())
}

/// Runs a scenario and judges it, as long as `go_on` returns true. `observer` follows the run; `()` is no observer.
///
/// An aborted run is judged by its results so far, and its verdict is at least [`Verdict::Unknown`].
pub fn run_observed(
    scenario: &Scenario,
    options: &Options,
    go_on: &dyn Fn() -> bool,
    observer: &mut dyn Observer,
) -> Summary {
    with_model(|servers| run_with_servers(scenario, options, servers, go_on, observer)).0
}

/// Like [`run_observed`], but nodes run the binaries that `servers` selects.
///
/// # Errors
/// The scenario needs the model, or a binary cannot be simulated.
pub fn run_with_servers(
    scenario: &Scenario,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
    observer: &mut dyn Observer,
) -> Result<(Summary, BinaryReport), ServerError> {
    let run = JudgedRun::of_scenario(scenario, options, servers, observer)?;
    // TRANSITION: until a scenario can say so.
    let is_drawn =
        run.world().scenario().timeline.iter().any(|it| it.id.starts_with(crate::nemesis::ID_PREFIX));
    let goes_on = options.until_ns.is_none() && (is_drawn || scenario.until.as_millis() == 60_000);
    complete(run, goes_on, options, servers, go_on, observer)
}

/// Executes a run that has just started to its end, and judges it.
fn complete(
    mut run: JudgedRun,
    goes_on: bool,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
    observer: &mut dyn Observer,
) -> Result<(Summary, BinaryReport), ServerError> {
    let scenario = run.world().scenario();
    let until_ns = options.until_ns.unwrap_or(scenario.until.as_nanos());
    let budget = scenario.budget.map_or(EVENT_BUDGET, |budget| budget.events);
    let execute = |run: &mut JudgedRun, observer: &mut dyn Observer, until_ns: u64| {
        run.advance(until_ns, observer, &mut |run| {
            let handled = run.engine().handled();
            (handled >= budget
                || (handled.is_multiple_of(ASK_EVERY) && (!go_on() || run.world().binaries().has_failed())))
                && run.engine().next_at().is_some_and(|at| at.0 <= until_ns)
        })
    };
    let mut breakpoint = servers.breakpoint();
    let mut advance = |run: &mut JudgedRun, observer: &mut dyn Observer, until_ns: u64| {
        if let Some((at_ns, on_stop)) = breakpoint.take_if(|(at_ns, _)| *at_ns <= until_ns)
            && execute(run, observer, at_ns)
        {
            on_stop(&run.world().binaries().running());
        }
        let is_reached = execute(run, observer, until_ns);
        if is_reached {
            run.judge_now();
        }
        is_reached
    };
    let mut is_complete = advance(&mut run, observer, until_ns);
    if is_complete && run.heal_all_faults(observer) {
        let mut deadline_ns = Some(run.invariant_deadline_ns().unwrap_or(until_ns).max(until_ns));
        while let Some(due_ns) = deadline_ns.filter(|_| is_complete) {
            is_complete = advance(&mut run, observer, due_ns);
            deadline_ns = run.invariant_deadline_ns().filter(|next_ns| *next_ns > due_ns);
        }
    }
    if is_complete && goes_on && run.invariant_deadline_ns().is_some() {
        run.end_period(observer);
        let last_ns = run.now_ns().saturating_add(LONGEST_RECOVERY_NS);
        while let Some(due_ns) =
            run.invariant_deadline_ns().filter(|it| (run.now_ns() + 1..=last_ns).contains(it))
        {
            if !advance(&mut run, observer, due_ns) {
                is_complete = run.engine().handled() >= budget;
                break;
            }
        }
    }
    check_servers(run.world())?;
    run.abandon_commands(observer);
    let mut summary = run.finish();
    if !is_complete {
        summary.verdict = summary.verdict.max(Verdict::Unknown);
    }
    Ok((summary, run.binary_report()))
}

/// Calls a function that takes servers with the model on all nodes, which cannot fail.
pub(crate) fn with_model<T>(call: impl FnOnce(&Servers) -> Result<T, ServerError>) -> T {
    call(&Servers::default()).expect("only server binaries can fail")
}

/// Returns the error of the world's binaries, if there is one.
pub(crate) fn check_servers(world: &World) -> Result<(), ServerError> {
    world.binaries().error().map_or(Ok(()), Err)
}
