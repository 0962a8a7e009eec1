//! Runs one case on a fresh thread, and judges it.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use rcsim::Simulation;
use rcsim::prelude::{Event, State, Summary, Verdict};
use rcsim::strategies::Case;
use rcsim::types::ExitCause;

use crate::context::Context;
use crate::host::Host;
use crate::panics::PanicLog;
use crate::problem::{Cause, Problem};
use crate::watchdog::Watchdog;
use crate::{Result, Sim};

/// Unoptimised futures and deeply nested Lua tables need more than a thread's default.
const STACK_BYTES: usize = 16 << 20;

pub(crate) type Body<'a> = &'a mut (dyn FnMut(&mut Sim) -> Result + Send);

/// A case that has run.
pub(crate) struct Trial {
    pub(crate) case: Case,
    pub(crate) cluster: Simulation,
    /// The summary has only the case's own faults.
    pub(crate) result: Result<Summary, Problem>,
    /// The hosts that would start again after a crash.
    pub(crate) restartable: Vec<String>,
}

impl Trial {
    pub(crate) fn run(
        case: Case,
        cluster: Simulation,
        time_limit: Duration,
        panics: PanicLog,
        body: Body<'_>,
    ) -> Result<Trial> {
        let watchdog = Watchdog::default();
        let (running, end) = mpsc::channel();
        let mut restartable = Vec::new();
        #[cfg(feature = "tracing")]
        let subscriber = tracing::dispatcher::get_default(Clone::clone);
        let run = || {
            let _running = running;
            // Without one, the test's closure may still set a global subscriber.
            #[cfg(feature = "tracing")]
            let _subscriber = (!subscriber.is::<tracing::subscriber::NoSubscriber>())
                .then(|| tracing::dispatcher::set_default(&subscriber));
            #[cfg(feature = "seeded-entropy")]
            crate::entropy::seed_thread(case.seed);
            panics.watch_thread();
            Context::enter(cluster.reporting_panics(false), watchdog.clone(), |context| {
                let isolation = Arc::clone(&context.isolation);
                let mut sim = Sim::new(context, &case, time_limit, panics.clone());
                let summary = run_and_judge(&case, &mut sim, &panics, body)?;
                restartable
                    .extend(sim.hosts().iter().filter(|it| it.can_restart()).map(|it| it.name.clone()));
                drop(sim);
                // A destructor may have waited for a thread.
                isolation.check()?;
                panics.check("a destructor").map(|()| summary)
            })
        };
        let name = thread::current().name().unwrap_or("main").to_owned();
        let thread = thread::Builder::new().name(name).stack_size(STACK_BYTES);
        let joined = thread::scope(|scope| {
            thread.spawn_scoped(scope, run).inspect(|_| watchdog.watch_until(&end)).map(|it| it.join())
        })?;
        let (cluster, result) = joined.unwrap_or_else(|panic| resume_unwind(panic));
        Ok(Trial { case, cluster, result, restartable })
    }

    pub(crate) fn cause(&self) -> Option<&Cause> {
        self.result.as_ref().err().map(|problem| &problem.cause)
    }

    /// Whether the cluster is still down after the faults, which have damaged a node's files (W-NC-12).
    pub(crate) fn is_beyond_recovery(&self) -> bool {
        let is_damage = |event: &Event| {
            matches!(event, Event::Exited { why: ExitCause::ConfigCorrupt | ExitCause::DataCorrupt })
        };
        self.cluster.now() >= self.case.scenario.until
            && self.cluster.holds(State::SlotsCovered).is_err()
            && self.cluster.records().iter().any(|record| is_damage(&record.event))
    }

    pub(crate) fn repeats(&self, other: &Trial) -> bool {
        let course = |it: &Trial| (it.cluster.fingerprint(), it.cluster.now());
        self.cause() == other.cause() && course(self) == course(other)
    }
}

fn run_and_judge(case: &Case, sim: &mut Sim, panics: &PanicLog, body: Body<'_>) -> Result<Summary, Problem> {
    let own_entries = Vec::from_iter(sim.cluster().faults().into_iter().map(|fault| fault.id));
    let result = catch_unwind(AssertUnwindSafe(|| body(sim).and_then(|()| sim.run())));
    // All other failures may only show the absence of that server.
    #[cfg(feature = "binaries")]
    sim.cluster().check_servers().map_err(not_judged)?;
    sim.check()?;
    panics.check("the test")?;
    result
        .unwrap_or_else(|_| Err("it has panicked".into()))
        .map_err(|error| Problem::of_error("the test", &*error))?;
    check_hosts(case, sim.hosts())?;
    let mut summary = sim.cluster().summary();
    // What the test's code does to the cluster need not have an effect, such as starting a node that runs.
    if !matches!(summary.verdict, Verdict::Passed | Verdict::Vacuous) {
        return Err(Problem::new(Cause::Cluster, "the hosts passed, but the cluster itself did not"));
    }
    summary.faults.retain(|fault| own_entries.contains(&fault.id));
    Ok(summary)
}

fn check_hosts(case: &Case, hosts: &[Host]) -> Result<(), Problem> {
    if let Some(name) = case.scenario.hosts.iter().find(|name| hosts.iter().all(|host| host.name != **name)) {
        return Err(not_judged(format_args!(
            "the case names a host {name:?}, which the test does not start"
        )));
    }
    if hosts.iter().all(Host::is_background) {
        return Err(not_judged("no host had to end, so a hang would pass; start one with `Sim::host`"));
    }
    Ok(())
}

pub(crate) fn not_judged(why: impl std::fmt::Display) -> Problem {
    Problem::new(Cause::Usage, format_args!("not judged: {why}"))
}
