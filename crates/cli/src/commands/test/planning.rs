//! Runs the command without faults, and plans the search or says why there can be none.

use std::sync::atomic::Ordering;
use std::time::Duration;

use rcsim_app_test::{
    Budget, CommandKind, Ending, Extent, OTHER_SEEDS, Observed, SavedFinding, Search, SetupProblem,
    servers_beside, with_other_seeds,
};
use rcsim_observe::program_failure::without_colours;
use rcsim_report::secrets::Secrets;

use super::{GoOn, LAST_LINES, Session, ends_runs_early};
use crate::exit::CommandError;
use crate::interrupt;
use crate::output::progress::Spinner;
use crate::stopwatch::Stopwatch;

pub(super) const PROGRESS: &str = "running without faults";
const ONLY_NODES: &str = "only Redis runs inside the simulation, so for another service, even one of a Compose file, \
                          start that yourself and use --real-time";
/// A test runner alone starts in less time than this.
const SLOW_START_UP: Duration = Duration::from_secs(5);

pub(super) struct Planned {
    pub(super) search: Search,
    /// What the planning has left of it.
    pub(super) budget: Budget,
}

impl Planned {
    /// `None` if the budget has room for all runs that look for flaky tests.
    pub(super) fn note_on_flaky_tests(&self) -> Option<String> {
        let count = self.budget.other_seeds();
        (count < OTHER_SEEDS).then(|| {
            format!(
                "the --budget allows {count} of the {OTHER_SEEDS} runs that look for flaky tests, so a fault may be \
                 blamed for one"
            )
        })
    }
}

/// `None` unless the command spends much of a whole run before it connects.
pub(super) fn note_on_start_up(start_up: Option<Duration>, plain_run: Duration) -> Option<String> {
    let start_up = start_up?;
    (start_up >= SLOW_START_UP && start_up >= plain_run / 3).then(|| {
        format!(
            "{} of the {} s of a whole run pass before the command connects, and each confirmation spends them again; if \
             it lints or compiles first, do that beforehand, and give rcsim only the test runner",
            start_up.as_secs(),
            plain_run.as_secs()
        )
    })
}

pub(super) fn plan(
    session: &Session<'_>,
    saved: Option<SavedFinding>,
    kind: CommandKind,
    spinner: &Spinner<'_>,
) -> Result<Planned, CommandError> {
    let Session { arguments, venue, .. } = *session;
    let interrupted = interrupt::flag();
    let go_on = || {
        spinner.update_or_log(PROGRESS.to_owned());
        !interrupted.load(Ordering::Relaxed)
    };
    let without_faults = saved.as_ref().map_or(venue.base(), SavedFinding::without_faults);
    let run_calm = || {
        venue
            .run(without_faults, Extent::Needed(None), &go_on)
            .map_err(|error| CommandError::from_lines(&error))
    };
    let mut stopwatch = Stopwatch::start();
    let mut calm = run_calm()?;
    // The runs with faults are compared with one that starts as they do.
    if venue.keep_compiled_files() && calm.ending == Ending::Passed {
        stopwatch = Stopwatch::start();
        calm = run_calm()?;
    }
    let mut budget = Budget {
        length: Duration::from_nanos(arguments.budget.as_nanos()),
        plain_run: stopwatch.elapsed(),
        jobs: venue.jobs(),
    };
    if calm.ending != Ending::Passed {
        return Err(with_output(why_it_fails(session, &calm, &budget, &go_on), &calm));
    }
    let mut search = match saved {
        Some(saved) => saved.into_search(&calm.summary, venue.backend()),
        None => new_search(session, &calm, kind, &go_on)?,
    };
    budget.length = budget.length.saturating_sub(stopwatch.elapsed() - budget.plain_run);
    search.limit_other_seeds(budget.other_seeds());
    Ok(Planned { search, budget })
}

fn new_search(
    session: &Session<'_>,
    calm: &Observed,
    kind: CommandKind,
    go_on: GoOn<'_>,
) -> Result<Search, CommandError> {
    let abilities = session.venue.abilities(calm, go_on);
    let Some(mut search) = Search::plan(session.venue.base(), &calm.summary, &abilities) else {
        let message =
            format!("the command got no request served, so no fault was tried; {}", advice(session, calm));
        return Err(with_output(message, calm));
    };
    if ends_runs_early(session.arguments) {
        search.end_runs_early(&calm.summary, kind);
    }
    Ok(search)
}

fn why_it_fails(session: &Session<'_>, calm: &Observed, budget: &Budget, go_on: GoOn<'_>) -> String {
    let advice = advice(session, calm);
    if matches!(calm.ending, Ending::Hangs(_)) {
        let seconds = calm.summary.sim_ns / 1_000_000_000;
        return format!(
            "the command still runs after {seconds}s even without faults, so none was tried; if it needs longer, add \
             --set until={}s; {advice}",
            10 * seconds
        );
    }
    // A command that cannot reach its servers fails with every seed, and its user should hear so at once.
    let count = if SetupProblem::of(&calm.summary).is_some() { 0 } else { budget.other_seeds() };
    let passing = with_other_seeds(&calm.scenario, count).find(|scenario| {
        session.venue.run(scenario, Extent::Whole, go_on).is_ok_and(|run| run.ending == Ending::Passed)
    });
    match passing.and_then(|scenario| scenario.seed) {
        Some(seed) => format!(
            "the command is flaky: without faults it fails with seed {}, but passes with seed {seed}, so no fault was \
             tried; fix the test, or search with --seed {seed}",
            calm.summary.seed
        ),
        None => format!("the command fails even without faults, so none was tried; {advice}"),
    }
}

fn advice(session: &Session<'_>, calm: &Observed) -> String {
    let nodes = where_it_finds_servers(session);
    let beside = servers_beside(session.venue.base());
    match SetupProblem::of(&calm.summary) {
        Some(SetupProblem::NoClusterClient) => {
            "its client got MOVED and never asked for the slots, so it seems to be no cluster client; use one, test \
             against a server without cluster mode (--standalone, without --port or a file), or put all keys on the \
             first node with --set cluster.masters=1"
                .to_owned()
        }
        Some(SetupProblem::NoCluster) => {
            "it sent a CLUSTER command to a standalone server, so it seems to need a cluster; leave out --standalone \
             or add --port to it, or in a Compose file, set cluster-enabled yes or choose the cluster's --profile"
                .to_owned()
        }
        Some(SetupProblem::NothingServed) if calm.ending == Ending::Passed && !beside.is_empty() => format!(
            "any requests to the standalone {} do not count, and to try faults there you need --standalone without \
             --port or a file; {nodes}",
            beside.join(", ")
        ),
        _ if session.venue.lacks_services() => format!("{nodes}; {ONLY_NODES}"),
        _ => nodes.to_owned(),
    }
}

fn where_it_finds_servers(session: &Session<'_>) -> &'static str {
    let is_standalone = session.venue.base().cluster.is_absent();
    match (session.arguments.real_time, is_standalone) {
        (true, true) => "it finds the server in RCSIM_NODES, or at the port of --standalone",
        (true, false) => "it finds the nodes in RCSIM_NODES, or at the ports from --port on",
        (false, true) => {
            "it finds the server in RCSIM_NODES, or at its port on localhost, and gets a variable only with --env"
        }
        (false, false) => {
            "it finds the nodes as n1:6379, in RCSIM_NODES, or with --port on 127.0.0.1, gets a server without cluster \
             mode only with --standalone or from a Compose file, and a variable only with --env"
        }
    }
}

/// An error that ends with the last lines of the command's output.
fn with_output(message: String, calm: &Observed) -> CommandError {
    let output = calm.summary.programs.last().map(|run| run.shown()).unwrap_or_default();
    let output = Secrets::of(&calm.summary).masked(calm.ending.output().unwrap_or(&output));
    let mut lines = Vec::from_iter(without_colours(&output).lines().map(str::to_owned));
    CommandError::Detailed(message, lines.split_off(lines.len().saturating_sub(LAST_LINES)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_up_is_noted_if_it_is_long_and_much_of_the_run() {
        let note = |start_up, whole| {
            note_on_start_up(Some(Duration::from_secs(start_up)), Duration::from_secs(whole))
        };
        assert!(note(20, 45).unwrap().starts_with("20 of the 45 s"));
        assert_eq!([note(2, 3), note(10, 45)], [None, None]);
    }
}
