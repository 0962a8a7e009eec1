//! `rcsim shrink`: shrinks a scenario that shows a finding; `rcsim pin`: saves one as a regression test.

use std::path::Path;
use std::sync::atomic::Ordering;

use rcsim_explore::pin::pinned;
use rcsim_explore::shrink::{choose, is_drawn_expectation, run_once};
use rcsim_explore::{ScenarioSize, SeedResult, Shrink, ShrinkStop, Shrunk};
use rcsim_observe::Verdict;
use rcsim_protocol::RuleSet;
use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_report::shell;
use rcsim_runner::KnownWeaknesses;
use rcsim_scenario::Scenario;

use crate::arguments::{PinArguments, ServerArguments, ShrinkArguments};
use crate::destination::Destination;
use crate::exit::{CommandError, Exit};
use crate::progress::Spinner;
use crate::terminal::Terminal;
use crate::{interrupt, servers, source};

/// Shrinks a scenario, and prints it or writes it to a file.
pub(crate) fn shrink(arguments: &ShrinkArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = source::find(Some(&arguments.scenario))?;
    let (scenario, seed) = source::for_many_seeds(&source, &arguments.common, terminal)?;
    let (servers, scenario) = servers::with_plan(&arguments.servers, scenario, seed)?;
    let scenario = Scenario { seed: Some(seed), ..scenario };
    let out = arguments.out.as_deref().map(Destination::open).transpose()?;
    let known_weaknesses = arguments.known_weaknesses.into();
    let interrupted = interrupt::flag();
    let go_on = || !interrupted.load(Ordering::Relaxed);
    let pulse = Spinner::new("shrinking", terminal);
    let too_soon = || {
        terminal.interrupted("shrinking had not begun, and nothing was written");
        Ok(Exit::Interrupted)
    };
    let Some(first) = run_once(&scenario, known_weaknesses, &servers, &go_on)? else {
        drop(pulse);
        return too_soon();
    };
    let signature = signature_of(&first, arguments.finding.as_deref())?;
    pulse.note(&format!("shrinking the scenario while keeping the finding {signature}"));
    let shrink = Shrink { signature, known_weaknesses, runs: arguments.runs, due_to: RuleSet::NONE, servers };
    let Some(shrunk) = shrink.run(&scenario, &go_on, &mut progress_notes(&pulse)) else {
        drop(pulse);
        return too_soon();
    };
    drop(pulse);
    tell(&shrunk, terminal);
    let text = shrunk.scenario.to_json();
    match out {
        None => terminal.exact(&format!("{}\n", text.trim_end()))?,
        Some(out) => {
            let path = out.path().to_owned();
            out.write(&text)?;
            terminal.result(&to_run(&path, &arguments.servers))?;
        }
    }
    if shrunk.stop == ShrinkStop::Interrupted {
        terminal.interrupted(&format!("after {} runs; this is the smallest scenario so far", shrunk.runs));
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::Done)
}

/// Shows each smaller scenario. Only one with fewer parts gets its own line, because most steps just change a time.
pub(crate) fn progress_notes(pulse: &Spinner<'_>) -> impl FnMut(ScenarioSize, u64) {
    let mut last_counts = None;
    move |size, runs| {
        let text = format!("after {}, the scenario has {}", counted(runs as usize, "run"), told(size));
        let counts = (size.entries, size.clients, size.nodes, size.settings);
        if last_counts.replace(counts) != Some(counts) {
            pulse.note(&text);
        }
        pulse.update(text);
    }
}

/// The command that runs a file.
fn to_run(path: &Path, servers: &ServerArguments) -> String {
    let words = ["rcsim", "run", &path.display().to_string()].map(str::to_owned);
    format!("{}\n", shell::command(&[words.to_vec(), servers.words()].concat()))
}

/// Writes a scenario that shows a finding to a folder of regression tests.
pub(crate) fn pin(arguments: &PinArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = source::find(Some(&arguments.scenario))?;
    let (scenario, seed) = source::for_many_seeds(&source, &arguments.common, terminal)?;
    let (servers, scenario) = servers::with_plan(&arguments.servers, scenario, seed)?;
    let scenario = rcsim_runner::plan(&Scenario { seed: Some(seed), ..scenario }, seed);
    // Never overwrite an existing regression test.
    let out = Destination::open_new(&arguments.folder.join(format!("{}.json", arguments.name)))?;
    let interrupted = interrupt::flag();
    let run = |scenario: &Scenario| {
        run_once(scenario, KnownWeaknesses::Allow, &servers, &|| !interrupted.load(Ordering::Relaxed))
    };
    let too_soon = || {
        terminal.interrupted("nothing was written");
        Ok(Exit::Interrupted)
    };
    let Some(outcome) = run(&scenario)? else { return too_soon() };
    let signature = signature_of(&outcome, arguments.finding.as_deref())?;
    let found = choose(&outcome, Some(&signature.to_string())).expect("it was chosen from these");
    let pinned = pinned(&scenario, &arguments.name, found);
    let Some(again) = run(&pinned)? else { return too_soon() };
    if again.ended.name() != Verdict::Passed.name() {
        if signature.id.starts_with("expect-") {
            return Err(CommandError::Message(format!(
                "{} is an unmet expectation of the scenario, and pin is for violated invariants; this scenario \
                 is already a test, so keep it as it is",
                signature.id
            )));
        }
        let others: Vec<String> = again.findings.iter().map(|found| found.signature.to_string()).collect();
        let (ended, others) = (again.ended.name(), others.join("; "));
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
    terminal.result(&to_run(&path, &arguments.servers))?;
    Ok(Exit::Done)
}

fn signature_of(outcome: &SeedResult, id: Option<&str>) -> Result<rcsim_explore::Signature, CommandError> {
    if let Some(found) = choose(outcome, id) {
        return Ok(found.signature.clone());
    }
    let shown: Vec<String> = outcome.findings.iter().map(|found| found.signature.to_string()).collect();
    Err(CommandError::Message(match (id, shown.is_empty()) {
        (_, true) => {
            format!("the run with seed {} has no finding; choose another seed with --seed", outcome.seed)
        }
        (Some(id), false) => format!("the run has no finding {id}; it has {}", shown.join("; ")),
        (None, false) => unreachable!("one of its findings would have been chosen"),
    }))
}

/// Prints how much was removed.
fn tell(shrunk: &Shrunk, terminal: &Terminal) {
    terminal.note(&format!("size before: {}", told(shrunk.before)));
    terminal.note(&format!("size after:  {}", told(shrunk.after)));
    terminal.note(&format!(
        "the small scenario still has the finding {}. Its text is now: {}",
        shrunk.found.signature.id, shrunk.found.example
    ));
    terminal.note(&match shrunk.stop {
        ShrinkStop::Minimal if is_drawn_expectation(&shrunk.found, &shrunk.scenario) => {
            "only later drills were removed, because the expected result depends on all other steps"
                .to_owned()
        }
        ShrinkStop::Minimal => {
            format!("after {} runs, nothing more can be removed from the scenario", shrunk.runs)
        }
        ShrinkStop::Budget => {
            format!("stopped at the limit of {} runs; raise --runs to shrink further", shrunk.runs)
        }
        ShrinkStop::Interrupted => {
            format!("stopped early; the scenario may shrink further ({} runs)", shrunk.runs)
        }
    });
}

/// Describes a size in words.
pub(crate) fn told(size: ScenarioSize) -> String {
    format!(
        "{} timeline {}, {}, {}, {}, {} of virtual time",
        size.entries,
        agreeing(size.entries, "entry", "entries"),
        counted(size.clients, "client"),
        counted(size.nodes, "node"),
        counted(size.settings, "setting"),
        size.until
    )
}
