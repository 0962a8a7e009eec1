//! Runs a scenario from its start to its end.
//!
//! The scenario's *period* lasts at least until its `until`, and for as long as it takes to [run as written](period). If a
//! fault without an end is still active then, it is healed, and the period continues for as long as the invariants need to
//! judge the recovery, and while a user's program runs. Unless the scenario or the options end the run there, it continues
//! without clients and timeline until every invariant and every deadline has been judged.

mod period;

use rcsim_observe::binaries::BinaryReport;
use rcsim_observe::summary::Summary;
use rcsim_observe::{Observer, WorldView};
use rcsim_scenario::{RunEnd, Scenario};
use rcsim_world::{ServerError, Servers, Transcript, World};

use crate::judged_run::JudgedRun;
use crate::options::Options;
use crate::verdict::mark_undecided;
use crate::{applications, repair};

/// Without a budget in the scenario, the run ends undecided after this many events.
const EVENT_BUDGET: u64 = 2_000_000_000;

const SECOND_NS: u64 = 1_000_000_000;

/// No run waits longer than this for a recovery: a liveness probe may restart a node for ever.
const LONGEST_RECOVERY_NS: u64 = 3_600 * SECOND_NS;

/// How long a run waits after its period for a program to end, or for a node to correct its address.
const LONGEST_DISTURBANCE_NS: u64 = 60 * SECOND_NS;

/// Number of events between two calls of `go_on`. With much data or many nodes, an event can take milliseconds.
pub(crate) const ASK_EVERY: u64 = 32;

/// Looks at the world between two events, and returns whether the run may continue.
type Watch<'a> = &'a mut dyn FnMut(&dyn WorldView) -> bool;

/// Runs a scenario once. Its assumptions stay untested, so pass it to [`judge`](crate::judge()) before you show its verdict.
pub fn run(scenario: &Scenario, options: &Options) -> Summary {
    run_observed(scenario, options, &|| true, &mut ())
}

/// Like [`run`], as long as `go_on` returns true. `observer` follows the run; `()` is no observer.
///
/// An aborted run is judged by its results so far, and its verdict is at least [`Verdict::Unknown`].
pub fn run_observed(
    scenario: &Scenario,
    options: &Options,
    go_on: &dyn Fn() -> bool,
    observer: &mut dyn Observer,
) -> Summary {
    with_model(|servers| {
        let (mut run, is_complete) = execute(scenario, options, servers, go_on, observer)?;
        Ok(finish(&mut run, is_complete)?.0)
    })
}

/// Like [`run`], but `watch` sees the world at the start and after every event. If it returns `false`, the run ends there,
/// and is judged like an aborted one. `look` gets the summary and the final state.
pub fn run_watched(
    scenario: &Scenario,
    options: &Options,
    watch: Option<Watch<'_>>,
    look: &mut dyn FnMut(&Summary, &dyn WorldView),
) -> Summary {
    with_model(|servers| {
        let run = JudgedRun::of_scenario(scenario, options, servers, &mut ())?;
        let budget = scenario.budget.map_or(EVENT_BUDGET, |budget| budget.events);
        let mut observer = ();
        let mut driver = Driver::new(run, budget, servers, &|| true, &mut observer);
        if let Some(watch) = watch {
            driver.watch = Some(watch);
        }
        let is_complete = driver.complete(options.until_ns);
        driver.run.abandon_commands(&mut ());
        let (summary, _) = finish(&mut driver.run, is_complete)?;
        look(&summary, &driver.run.world().at(summary.sim_ns));
        Ok(summary)
    })
}

/// Like [`run_observed`], but nodes run the binaries that `servers` selects. If `go_on` stops the run, its summary
/// lacks the operations of the clients, and is only fit to be discarded.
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
    let (mut run, is_complete) = execute(scenario, options, servers, go_on, observer)?;
    shorten_final_checks(&mut run, is_complete, go_on);
    finish(&mut run, is_complete)
}

/// Like [`run_with_servers`], but ends once the programs have passed, without waiting for the cluster to recover.
///
/// # Errors
/// The scenario needs the model, or a binary cannot be simulated.
pub fn run_until_programs_pass(
    scenario: &Scenario,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) -> Result<(Summary, BinaryReport), ServerError> {
    if scenario.end() != RunEnd::Timeline || !scenario.expect.is_empty() || scenario.budget.is_some() {
        return run_with_servers(scenario, options, servers, go_on, &mut ());
    }
    let run = JudgedRun::of_scenario(scenario, options, servers, &mut ())?;
    let mut observer = ();
    let mut driver = Driver::new(run, EVENT_BUDGET, servers, go_on, &mut observer);
    let is_open = |run: &JudgedRun| !run.has_timeline_ended() && !applications::have_passed(run.world());
    let is_complete = driver.advance_while(scenario.until.as_nanos(), is_open).is_ok()
        && (applications::have_passed(driver.run.world()) || driver.complete(None));
    check_servers(driver.run.world())?;
    driver.run.abandon_commands(&mut ());
    finish(&mut driver.run, is_complete)
}

/// Like [`run_with_servers`], with the transcript of [`Servers::keeping_transcript`].
///
/// # Errors
/// The scenario needs the model, or a binary cannot be simulated.
pub fn run_with_transcript(
    scenario: &Scenario,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
    observer: &mut dyn Observer,
) -> Result<((Summary, BinaryReport), Transcript), ServerError> {
    let (mut run, is_complete) = execute(scenario, options, servers, go_on, observer)?;
    shorten_final_checks(&mut run, is_complete, go_on);
    Ok((finish(&mut run, is_complete)?, run.world().binaries().transcript().clone()))
}

/// Like [`run_observed`], with these servers. If the cluster is broken at the end, the summary also has the repairs that
/// worked on forks of the run. That can take several times as long, so it is not for sweeps.
///
/// # Errors
/// The scenario needs the model, or a binary cannot be simulated.
pub fn run_with_repairs(
    scenario: &Scenario,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
    observer: &mut dyn Observer,
) -> Result<(Summary, BinaryReport), ServerError> {
    let (mut run, is_complete) = execute(scenario, options, servers, go_on, observer)?;
    // A fork would run the user's programs again.
    let needs_repair = is_complete
        && !scenario.runs_programs()
        && servers.breakpoint().is_none()
        && repair::is_broken(&run)
        && repair::is_affordable(&run);
    let copy = (needs_repair && servers.is_empty()).then(|| run.clone());
    let (mut summary, binaries) = finish(&mut run, is_complete)?;
    if needs_repair && summary.impact.why_downtime_is_unknown.is_none() {
        // A binary is forked by running it again, which spares all other runs the memory for its inputs.
        let again = || {
            execute(scenario, options, servers, go_on, &mut ()).ok().filter(|(_, is_complete)| *is_complete)
        };
        let repairs = repair::find(&run, &summary, &|| copy.clone().or_else(|| Some(again()?.0)), go_on);
        // After an interruption, the repair that loses least may be missing.
        if go_on() {
            summary.impact.repairs = Some(repairs);
        }
    }
    Ok((summary, binaries))
}

/// Continues a run that has begun, to its end or to `until_ns`. `budget` is the greatest number of events since its start.
pub(crate) fn run_to_end(
    run: JudgedRun,
    until_ns: Option<u64>,
    budget: u64,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) -> Summary {
    let mut observer = ();
    let mut driver = Driver::new(run, budget, servers, go_on, &mut observer);
    let is_complete = driver.complete(until_ns);
    driver.run.abandon_commands(&mut ());
    shorten_final_checks(&mut driver.run, is_complete, go_on);
    driver.run.finish()
}

/// Returns the run at its end, and `false` if it is undecided.
fn execute(
    scenario: &Scenario,
    options: &Options,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
    observer: &mut dyn Observer,
) -> Result<(JudgedRun, bool), ServerError> {
    let run = JudgedRun::of_scenario(scenario, options, servers, observer)?;
    let budget = scenario.budget.map_or(EVENT_BUDGET, |budget| budget.events);
    let mut driver = Driver::new(run, budget, servers, go_on, observer);
    let is_complete = driver.complete(options.until_ns);
    let Driver { mut run, observer, .. } = driver;
    check_servers(run.world())?;
    run.abandon_commands(observer);
    Ok((run, is_complete))
}

/// The final checks of a long run spend seconds on its operations. After Ctrl-C, nobody should wait for a result that is
/// going to be discarded.
fn shorten_final_checks(run: &mut JudgedRun, is_complete: bool, go_on: &dyn Fn() -> bool) {
    if !is_complete && !go_on() {
        run.forget_operations();
    }
}

fn finish(run: &mut JudgedRun, is_complete: bool) -> Result<(Summary, BinaryReport), ServerError> {
    let mut summary = run.finish();
    if !is_complete {
        mark_undecided(&mut summary);
    }
    crate::gaps::check(&summary)?;
    Ok((summary, run.binary_report()))
}

/// Why a run stopped before its end.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Abort {
    Budget,
    Interrupt,
}

/// Decides how far a run goes.
struct Driver<'a> {
    run: JudgedRun,
    /// The greatest number of events.
    budget: u64,
    servers: &'a Servers,
    has_passed_breakpoint: bool,
    go_on: &'a dyn Fn() -> bool,
    observer: &'a mut dyn Observer,
    watch: Option<Watch<'a>>,
}

impl<'a> Driver<'a> {
    fn new(
        run: JudgedRun,
        budget: u64,
        servers: &'a Servers,
        go_on: &'a dyn Fn() -> bool,
        observer: &'a mut dyn Observer,
    ) -> Driver<'a> {
        Driver { run, budget, servers, has_passed_breakpoint: false, go_on, observer, watch: None }
    }

    /// Executes the run to its end, or to `until_ns`. Returns `false` if it is undecided.
    fn complete(&mut self, until_ns: Option<u64>) -> bool {
        let scenario = self.run.world().scenario();
        let (end, period_ns) = match until_ns {
            Some(until_ns) => (RunEnd::Until, until_ns),
            None => (scenario.end(), scenario.until.as_nanos()),
        };
        if self.run_period(period_ns, end).is_err() || until_ns.is_none() && self.await_programs().is_err() {
            return false;
        }
        let is_open = self.run.is_disturbed()
            || self.run.invariant_deadline_ns().or(self.run.expectation_deadline_ns()).is_some();
        if !is_open || end == RunEnd::Until {
            return true;
        }
        // The budget is for the scenario. If the rest of it is too small, the invariants are reported as not judged.
        self.run_after_period() != Err(Abort::Interrupt)
    }

    fn run_period(&mut self, until_ns: u64, end: RunEnd) -> Result<(), Abort> {
        let until_ns = match end {
            RunEnd::Until | RunEnd::Judged => until_ns,
            RunEnd::Timeline => {
                self.advance_while(until_ns, |run| !run.has_timeline_ended())?;
                // The last command needs time for its reply.
                until_ns.min(self.run.now_ns() + SECOND_NS)
            }
        };
        self.advance(until_ns)?;
        let is_unfinished =
            end == RunEnd::Judged || end == RunEnd::Timeline && !self.run.has_timeline_ended();
        // Nobody has written the end of a generated scenario.
        if is_unfinished && !self.run.world().scenario().is_generated() {
            self.extend_period()?;
        }
        if self.run.heal_all_faults(self.observer) {
            self.await_recovery()?;
        }
        if end == RunEnd::Until { Ok(()) } else { self.await_served_clients() }
    }

    fn await_programs(&mut self) -> Result<(), Abort> {
        // A kill ends the program's entry, so the timeline can end before `until` while the restarted program runs.
        let from_ns = self.run.now_ns().max(self.run.world().scenario().until.as_nanos());
        let limit_ns = from_ns.saturating_add(applications::PATIENCE.as_nanos());
        self.advance_while(limit_ns, |run| applications::is_unfinished(run.world()))
    }

    fn run_after_period(&mut self) -> Result<(), Abort> {
        self.run.end_period();
        // A fault may have started during the recovery from the others.
        self.run.heal_all_faults(self.observer);
        self.advance_while(self.run.now_ns() + LONGEST_DISTURBANCE_NS, JudgedRun::is_disturbed)?;
        while let Some(due_ns) = self.run.expectation_deadline_ns() {
            self.advance(due_ns.max(self.run.now_ns()))?;
        }
        self.await_recovery()
    }

    /// Advances from one deadline of the invariants to the next, until there is none.
    fn await_recovery(&mut self) -> Result<(), Abort> {
        let last_ns = self.run.now_ns().saturating_add(LONGEST_RECOVERY_NS);
        while let Some(due_ns) = self.run.invariant_deadline_ns() {
            // A checker that keeps a deadline after it was handled must not stop the time.
            let now_ns = self.run.now_ns();
            let due_ns = if due_ns > now_ns { due_ns } else { now_ns + SECOND_NS };
            // In a loop of full syncs, each fork and each load of bulk starts the time limits again.
            let is_endless = self.run.world().scenario().data.is_some()
                && self.run.findings().iter().any(|it| it.id == "L13" && it.known_as.is_none());
            if is_endless {
                self.run.give_up_recovery();
            }
            if due_ns > last_ns || is_endless {
                break;
            }
            self.advance(due_ns)?;
        }
        Ok(())
    }

    /// Advances by seconds while a condition holds, at most to `limit_ns`.
    fn advance_while(&mut self, limit_ns: u64, holds: impl Fn(&JudgedRun) -> bool) -> Result<(), Abort> {
        while self.run.now_ns() < limit_ns && holds(&self.run) {
            self.advance(limit_ns.min(self.run.now_ns() + SECOND_NS))?;
        }
        Ok(())
    }

    /// Advances to a time and lets the checkers look. Stops on the way at the breakpoint of the server binaries.
    fn advance(&mut self, until_ns: u64) -> Result<(), Abort> {
        let is_due = |(at_ns, _): &(u64, _)| *at_ns <= until_ns && !self.has_passed_breakpoint;
        if let Some((at_ns, on_stop)) = self.servers.breakpoint().filter(is_due) {
            self.has_passed_breakpoint = true;
            self.execute(at_ns)?;
            on_stop(&self.run.world().binaries().running());
        }
        self.execute(until_ns)?;
        self.run.judge_now();
        Ok(())
    }

    fn execute(&mut self, until_ns: u64) -> Result<(), Abort> {
        let budget = self.budget;
        let go_on = self.go_on;
        let watch = &mut self.watch;
        let is_reached = self.run.advance(until_ns, self.observer, &mut |run| {
            if let Some(watch) = watch
                && !watch(&run.world().at(run.now_ns()))
            {
                return true;
            }
            let handled = run.engine().handled();
            (handled >= budget
                || (handled.is_multiple_of(ASK_EVERY) && (!go_on() || run.world().binaries().has_failed())))
                && run.engine().next_at().is_some_and(|at| at.0 <= until_ns)
        });
        if is_reached {
            return Ok(());
        }
        let (abort, cause) = match self.run.engine().handled() >= budget {
            true => (Abort::Budget, "the event budget ran out"),
            false => (Abort::Interrupt, "the run was interrupted"),
        };
        self.run.note_abort(cause);
        Err(abort)
    }
}

/// Calls a function that takes servers with the model on all nodes, which cannot fail.
pub(crate) fn with_model<T>(call: impl FnOnce(&Servers) -> Result<T, ServerError>) -> T {
    call(&Servers::default()).expect("only server binaries can fail")
}

/// Returns the error of the world's binaries, if there is one.
pub(crate) fn check_servers(world: &World) -> Result<(), ServerError> {
    world.binaries().error().map_or(Ok(()), Err)
}
