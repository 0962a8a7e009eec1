//! Runs one case on a fresh thread, and judges it.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::thread;
use std::time::Duration;

use rcsim::Simulation;
use rcsim::prelude::{Summary, Verdict};
use rcsim::strategies::Case;

use crate::context::Context;
use crate::host::Host;
use crate::panics::PanicLog;
use crate::problem::{Cause, Problem};
use crate::{Result, Sim};

/// Unoptimised futures and deeply nested Lua tables need more than a thread's default.
const STACK_BYTES: usize = 16 << 20;

pub(crate) type Body<'a> = &'a mut (dyn FnMut(&mut Sim) -> Result + Send);

/// A case that has run.
pub(crate) struct Trial {
    pub(crate) case: Case,
    pub(crate) cluster: Simulation,
    pub(crate) result: Result<Exposure, Problem>,
}

/// Whether the faults of a passed case have tested anything.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Exposure {
    NoFaults,
    /// No fault hit a host, or disturbed one of its requests.
    Missed,
    Met,
}

impl Trial {
    pub(crate) fn run(
        case: Case,
        cluster: Simulation,
        time_limit: Duration,
        panics: PanicLog,
        body: Body<'_>,
    ) -> Result<Trial> {
        let run = || {
            #[cfg(all(feature = "seeded-entropy", target_os = "linux"))]
            crate::entropy::seed_thread(case.seed);
            panics.watch_thread();
            Context::enter(cluster.reporting_panics(false), case.scenario.until.into(), |context| {
                let mut sim = Sim::new(context, &case, time_limit, panics.clone());
                let exposure = run_and_judge(&case, &mut sim, &panics, body)?;
                drop(sim);
                panics.check("a destructor").map(|()| exposure)
            })
        };
        let name = thread::current().name().unwrap_or("main").to_owned();
        let thread = thread::Builder::new().name(name).stack_size(STACK_BYTES);
        let joined = thread::scope(|scope| thread.spawn_scoped(scope, run).map(|it| it.join()))?;
        let (cluster, result) = joined.unwrap_or_else(|panic| resume_unwind(panic));
        Ok(Trial { case, cluster, result })
    }

    pub(crate) fn cause(&self) -> Option<&Cause> {
        self.result.as_ref().err().map(|problem| &problem.cause)
    }

    pub(crate) fn repeats(&self, other: &Trial) -> bool {
        let course = |it: &Trial| (it.cluster.fingerprint(), it.cluster.now());
        self.cause() == other.cause() && course(self) == course(other)
    }
}

fn run_and_judge(case: &Case, sim: &mut Sim, panics: &PanicLog, body: Body<'_>) -> Result<Exposure, Problem> {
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
    exposure(&summary)
}

fn check_hosts(case: &Case, hosts: &[Host]) -> Result<(), Problem> {
    if let Some(name) = case.scenario.hosts().iter().find(|name| hosts.iter().all(|host| host.name != **name))
    {
        return Err(not_judged(format_args!(
            "the case names a host {name:?}, which the test does not start"
        )));
    }
    if hosts.iter().all(Host::is_background) {
        return Err(not_judged("no host had to end, so a hang would pass; start one with `Sim::host`"));
    }
    Ok(())
}

fn exposure(summary: &Summary) -> Result<Exposure, Problem> {
    if let Some(fault) = summary.faults.iter().find(|fault| fault.must_fire && !fault.fired()) {
        return Err(not_judged(format_args!("the fault {} had no effect", fault.id)));
    }
    Ok(match summary.judgement().applications().iter().any(|host| host.has_met_fault) {
        true => Exposure::Met,
        false if summary.faults.is_empty() => Exposure::NoFaults,
        false => Exposure::Missed,
    })
}

pub(crate) fn not_judged(why: impl std::fmt::Display) -> Problem {
    Problem::new(Cause::Usage, format_args!("not judged: {why}"))
}
