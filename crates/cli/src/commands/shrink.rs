//! `rcsim shrink`: shrinks a scenario that shows a finding; `rcsim pin`: saves one as a regression test.

use std::sync::atomic::Ordering;

use rcsim_explore::gate::{Builds, Side, Unshrinkable};
use rcsim_explore::outcome::{GroupedFinding, RunConclusion};
use rcsim_explore::pin::pinned;
use rcsim_explore::shrink::{
    choose, is_drawn_expectation, judge_once, text_with_zones, with_harms_as_findings,
};
use rcsim_explore::{NeededFaults, ScenarioSize, SeedResult, Shrink, ShrinkStop, Shrunk};
use rcsim_observe::Verdict;
use rcsim_protocol::RuleSet;
use rcsim_protocol::phrases::counted;
use rcsim_report::applications::WHY_RUNS_DIFFER;
use rcsim_runner::{KnownWeaknesses, Servers};
use rcsim_scenario::Scenario;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{BuildArguments, PinArguments, ShrinkArguments};
use crate::input::servers::OpenBuilds;
use crate::input::{programs, servers, source};
use crate::interrupt;
use crate::output::destination::{Destination, OutputKind};
use crate::output::progress::Spinner;
use crate::output::reproduction;
use crate::output::terminal::Terminal;

/// Shrinks a scenario, and prints it or writes it to a file.
pub(crate) fn shrink(arguments: &ShrinkArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = programs::find_source(
        arguments.scenario.as_deref(),
        (&arguments.common, &arguments.servers, &arguments.program),
        terminal,
    )?;
    let (scenario, seed) = programs::scenario(&source, &arguments.common, &arguments.program, terminal)?;
    let names = BuildArguments { servers: arguments.servers.clone(), baseline: arguments.baseline.clone() };
    let binaries = OpenBuilds::open(&names)?;
    let (builds, scenario) = binaries.with_plan(scenario, seed)?;
    let scenario = Scenario { seed: Some(seed), ..scenario };
    let out = arguments.out.open()?;
    let interrupted = interrupt::flag();
    let go_on = || !interrupted.load(Ordering::Relaxed);
    let result = match names.baseline {
        None => keeping_finding(arguments, &scenario, builds.patched, &go_on, terminal)?,
        Some(_) => keeping_regression(arguments, &scenario, &builds, &go_on, terminal)?,
    };
    let Some((small, runs, stop)) = result else {
        terminal.interrupted("shrinking had not begun, and nothing was written");
        return Ok(Exit::Interrupted);
    };
    match out {
        None => terminal.scenario(&format!("{}\n", text_with_zones(&small).trim_end()))?,
        Some(out) => {
            let path = out.path().to_owned();
            out.write_scenario(&text_with_zones(&small))?;
            let run = reproduction::of_file(&path, &small, &scenario, &names.of(Side::Patched));
            terminal.result(&format!("{run}\n"))?;
        }
    }
    if stop == ShrinkStop::Interrupted {
        let runs = counted(runs as usize, "run");
        terminal.interrupted(&format!("after {runs}; this is the smallest scenario so far"));
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::Done)
}

/// The smallest scenario, the number of runs, and why shrinking ended; `None` if Ctrl-C came before it began.
type Smallest = Option<(Scenario, u64, ShrinkStop)>;

fn keeping_finding(
    arguments: &ShrinkArguments,
    scenario: &Scenario,
    mut servers: Servers,
    go_on: &dyn Fn() -> bool,
    terminal: &Terminal,
) -> Result<Smallest, CommandError> {
    let known_weaknesses = arguments.known_weaknesses.into();
    let pulse = Spinner::new("shrinking", terminal);
    let Some(first) = judge_once(scenario, known_weaknesses, &servers, go_on)? else { return Ok(None) };
    let first = with_harms_as_findings(first);
    let found = chosen(&first, arguments.finding.as_deref())?;
    if scenario.runs_programs() {
        if first.ended == RunConclusion::Judged(Verdict::Nondeterministic) {
            return Err(CommandError::Message(format!(
                "two runs with seed {} differ, so the scenario cannot be shrunk; {WHY_RUNS_DIFFER}",
                first.seed
            )));
        }
        servers = servers.with_programs(crate::input::program_inputs::launcher().with_branches());
    }
    pulse.note(&format!("shrinking the scenario while keeping the finding {}", found.title()));
    let shrink = Shrink {
        signature: found.signature.clone(),
        known_weaknesses,
        runs: arguments.runs,
        due_to: RuleSet::NONE,
        servers,
        keeps_mechanism: !arguments.any_mechanism,
    };
    let Some(shrunk) = shrink.run(scenario, go_on, &mut progress_notes(&pulse)) else { return Ok(None) };
    drop(pulse);
    tell(&shrunk, terminal);
    Ok(Some((shrunk.scenario, shrunk.runs, shrunk.stop)))
}

fn keeping_regression(
    arguments: &ShrinkArguments,
    scenario: &Scenario,
    builds: &Builds,
    go_on: &dyn Fn() -> bool,
    terminal: &Terminal,
) -> Result<Smallest, CommandError> {
    let pulse = Spinner::new("shrinking", terminal);
    let shrunk = match builds.shrink(
        scenario,
        arguments.finding.as_deref(),
        arguments.runs,
        go_on,
        &mut progress_notes(&pulse),
    ) {
        Err(Unshrinkable::Interrupted) => return Ok(None),
        shrunk => shrunk.map_err(|error| CommandError::from_lines(&error.to_string()))?,
    };
    drop(pulse);
    tell_sizes(shrunk.before, ScenarioSize::of(&shrunk.scenario), terminal);
    terminal.note(&format!("only the patched build shows this in the small scenario: {}", shrunk.mark));
    if shrunk.counts.pairs > 0 {
        terminal.note(&format!("with further seeds: {}", shrunk.counts));
    }
    terminal.note(&why_it_ended(shrunk.stop, shrunk.runs));
    Ok(Some((shrunk.scenario, shrunk.runs, shrunk.stop)))
}

/// Shows each smaller scenario. Only one with fewer parts gets its own line, because most steps just change a time.
pub(crate) fn progress_notes(pulse: &Spinner<'_>) -> impl FnMut(ScenarioSize, u64) {
    let mut last_counts = None;
    move |size, runs| {
        let text = format!("after {}, the scenario has {size}", counted(runs as usize, "run"));
        let counts = (size.entries, size.clients, size.nodes, size.settings);
        if last_counts.replace(counts) != Some(counts) {
            pulse.note(&text);
        }
        pulse.update(text);
    }
}

/// Writes a scenario that shows a finding to a folder of regression tests.
pub(crate) fn pin(arguments: &PinArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = source::find(Some(&arguments.scenario))?;
    let (scenario, seed) = source::for_many_seeds(&source, &arguments.common, terminal)?;
    let (servers, scenario) = servers::with_plan(&arguments.servers, scenario, seed)?;
    let scenario = rcsim_runner::plan(&Scenario { seed: Some(seed), ..scenario }, seed);
    // Never overwrite an existing regression test.
    let out = Destination::open(&arguments.folder.join(format!("{}.json", arguments.name)), OutputKind::New)?;
    let run = |scenario: &Scenario| {
        let _spinner = Spinner::new("simulating", terminal);
        interrupt::promptly(|go_on| judge_once(scenario, KnownWeaknesses::Allow, &servers, go_on))
    };
    let too_soon = || {
        terminal.interrupted("nothing was written");
        Ok(Exit::Interrupted)
    };
    let Some(outcome) = run(&scenario)? else { return too_soon() };
    let found = chosen(&outcome, arguments.finding.as_deref())?;
    let signature = &found.signature;
    let pinned = pinned(&scenario, &arguments.name, found);
    let Some(again) = run(&pinned)? else { return too_soon() };
    if again.ended.name() != Verdict::Passed.name() {
        if found.kind == rcsim_observe::FindingKind::Expectation {
            return Err(CommandError::Message(format!(
                "{} is an unmet expectation of the scenario, and pin is for violated invariants; this scenario \
                 is already a test, so keep it as it is",
                signature.id
            )));
        }
        let others =
            Vec::from_iter(again.findings.iter().map(GroupedFinding::title).chain(again.doubts.clone()));
        let ended = again.ended.word();
        let others = others.join("; ");
        return Err(CommandError::Message(format!(
            "even with {} expected, the run's verdict is {ended} ({others}); shrink the scenario first",
            signature.id
        )));
    }
    let path = out.path().to_owned();
    out.write(&pinned.to_json())?;
    terminal.note(&format!(
        "{} is written: it expects the finding {}, and fails if that finding disappears",
        path.display(),
        signature.id
    ));
    terminal.result(&format!("{}\n", reproduction::of_file(&path, &pinned, &pinned, &arguments.servers)))?;
    Ok(Exit::Done)
}

fn chosen<'a>(outcome: &'a SeedResult, id: Option<&str>) -> Result<&'a GroupedFinding, CommandError> {
    if let Some(found) = choose(outcome, id) {
        return Ok(found);
    }
    let shown: Vec<String> = outcome.findings.iter().map(GroupedFinding::title).collect();
    Err(CommandError::Message(match (id, shown.is_empty()) {
        (_, true) => match &outcome.doubts {
            Some(doubts) => format!(
                "the run with seed {} has no finding to keep, but is inconclusive: {doubts}; `rcsim run` prints the next step",
                outcome.seed
            ),
            None => {
                format!("the run with seed {} has no finding; choose another seed with --seed", outcome.seed)
            }
        },
        (Some(id), false) => format!("the run has no finding {id}; it has {}", shown.join("; ")),
        (None, false) => unreachable!("one of its findings would have been chosen"),
    }))
}

/// Prints how much was removed.
fn tell(shrunk: &Shrunk, terminal: &Terminal) {
    tell_sizes(shrunk.before, shrunk.after, terminal);
    terminal.note(&format!("the small scenario still has the finding {}", shrunk.found.title()));
    let has_faults = shrunk.scenario.timeline.iter().any(|entry| entry.kind().is_fault());
    match shrunk.needs {
        NeededFaults::Each => {
            terminal.note("it needs each of its faults: without any one of them, it does not fail")
        }
        NeededFaults::Some => terminal.note("it needs its faults: without them, it does not fail"),
        NeededFaults::None if has_faults => {
            terminal.note(
                "the original may fail without its faults too, so check that the cause is still the same",
            );
        }
        NeededFaults::None => {}
    }
    terminal.note(&match shrunk.stop {
        ShrinkStop::Minimal if is_drawn_expectation(&shrunk.found, &shrunk.scenario) => {
            "only later drills were removed, because the expected result depends on all other steps"
                .to_owned()
        }
        stop => why_it_ended(stop, shrunk.runs),
    });
}

fn tell_sizes(before: ScenarioSize, after: ScenarioSize, terminal: &Terminal) {
    terminal.note(&format!("size before: {before}"));
    terminal.note(&format!("size after:  {after}"));
}

fn why_it_ended(stop: ShrinkStop, runs: u64) -> String {
    let runs = counted(runs as usize, "run");
    match stop {
        ShrinkStop::Minimal => format!("after {runs}, nothing more can be removed from the scenario"),
        ShrinkStop::Budget => format!("stopped at the limit of {runs}; raise --runs to shrink further"),
        ShrinkStop::Interrupted => format!("stopped early; the scenario may shrink further ({runs})"),
    }
}
