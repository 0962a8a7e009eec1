//! `rcsim explain`: explains the worst thing that happened in a run, or a finding, lost writes or an event.

use rcsim_explain::{Explanation, ExplanationRequest, Inquiry, ObservedRun};
use rcsim_explore::coverage::Coverage;
use rcsim_explore::shrink::choose;
use rcsim_explore::{SeedResult, Signature};
use rcsim_observe::{Finding, Place, Record, Summary};
use rcsim_report::brief::{SCREEN_LINES, SCREEN_WIDTH};
use rcsim_report::human::joined;
use rcsim_report::secrets::{Secrets, mask_json};
use rcsim_report::verdict::doubts_in_words;
use rcsim_report::{Interest, advice, wrap};
use rcsim_runner::{FinishedRun, Keep, Options, RunInputs, SearchBudget, Strictness};
use rcsim_scenario::Scenario;

use crate::commands::advice as tried_advice;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{ExplainArguments, RunArguments, TableFormat};
use crate::input::{programs, servers};
use crate::interrupt;
use crate::output::progress::Spinner;
use crate::output::reproduction;
use crate::output::terminal::{Ansi, Terminal};

/// The event that is explained by default if nothing bad happened.
const DEFAULT_EVENT: &str = "promoted";

/// The lines for a note before the answer, and for an empty line and the command after it.
const LINES_AROUND: usize = 4;

fn run_options(arguments: &ExplainArguments, seed: u64) -> Options {
    Options {
        keep: Keep::All,
        known_weaknesses: arguments.known_weaknesses.into(),
        until_ns: arguments.until.map(|until| until.as_nanos()),
        workers: rcsim_explore::ALL_CORES,
        ..Options::seeded(seed)
    }
}

/// Runs the scenario and prints the explanation.
pub(crate) fn explain(arguments: &ExplainArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = programs::find_source(
        arguments.scenario.as_deref(),
        (&arguments.common, &arguments.servers, &arguments.program),
        terminal,
    )?;
    let (scenario, seed) = programs::scenario(&source, &arguments.common, &arguments.program, terminal)?;
    let (servers, scenario) = servers::with_plan(&arguments.servers, scenario, seed)?;
    let options = run_options(arguments, seed);
    let go_on = || !interrupt::was_pressed();
    let spinner = Spinner::new("simulating", terminal);
    let mut observed = interrupt::promptly(|go_on| ObservedRun::of(&scenario, &options, &servers, go_on))?;
    let inputs = RunInputs { scenario: &scenario, options: &options, servers: &servers };
    interrupt::promptly(|go_on| {
        rcsim_runner::judge(&mut observed.summary, inputs, Strictness::default(), go_on)
    })?;
    let inquiry = Inquiry {
        run: FinishedRun {
            scenario: &scenario,
            options: &options,
            servers: &servers,
            summary: &observed.summary,
        },
        states: &observed.states,
        budget: arguments.reruns.map_or(SearchBudget::THOROUGH, |runs| SearchBudget::of_runs(runs as u64)),
        go_on: &go_on,
    };
    // An explanation begins with a finding or a loss, and would not show why the run is inconclusive.
    if let Some(doubts) = doubts_in_words(&observed.summary) {
        spinner.note(&format!("the run is inconclusive: {}", Secrets::of(&observed.summary).masked(&doubts)));
    }
    spinner.update("searching for the cause".to_owned());
    let answer =
        interrupt::promptly(|go_on| go_on().then(|| answer(arguments, inquiry, &spinner))).transpose()?;
    let Some(answer) = answer.filter(|_| go_on()) else {
        drop(spinner);
        terminal.interrupted("the run was interrupted, so nothing can be explained");
        return Ok(Exit::Interrupted);
    };
    let run = &mut observed.summary.clone();
    if arguments.event.is_none() && arguments.reruns != Some(0) && terminal.level.is_some() {
        run.impact.causes = answer.harms().to_vec();
        spinner.update(tried_advice::PROGRESS.to_owned());
        interrupt::promptly(|go_on| {
            tried_advice::add(run, &source, &arguments.common, &options, &servers, go_on)
        });
    }
    drop(spinner);

    match arguments.format {
        TableFormat::Json => {
            let mut object = answer.to_json();
            object["advice"] = advice::json(run);
            object["verdict"] = run.verdict.name().into();
            mask_json(&mut object, &Secrets::of(run));
            terminal.exact(&format!("{object}\n"))?;
        }
        TableFormat::Human => {
            let text = Secrets::of(run).masked(&text(&answer, run, terminal));
            terminal.result(&format!("{text}{}\n", reproduction::of_run(&same_run(arguments), seed)))?;
        }
    }
    if !go_on() {
        terminal.interrupted("the explanation is complete, but the reruns for its advice are not");
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::Done)
}

/// The options with which `rcsim run` makes the run that was explained.
fn same_run(arguments: &ExplainArguments) -> RunArguments {
    RunArguments {
        scenario: arguments.scenario.clone(),
        program: arguments.program.clone(),
        common: arguments.common.clone(),
        until: arguments.until,
        servers: arguments.servers.clone(),
        known_weaknesses: arguments.known_weaknesses,
        ..RunArguments::default()
    }
}

/// The answer and the advice, each followed by an empty line. Without `-v` they leave room for the command on one screen.
fn text(answer: &Explanation<'_>, run: &Summary, terminal: &Terminal) -> String {
    let width = terminal.report_width();
    let paragraph =
        |lines: Vec<String>| if lines.is_empty() { String::new() } else { joined(vec![lines]) + "\n" };
    if terminal.level > Some(Interest::Story) {
        return answer.human_within(true, width, &Ansi)
            + "\n"
            + &paragraph(advice::section(run, width, &Ansi));
    }
    let advice = |width: usize| {
        let lines =
            advice::rows(run).into_iter().map(|row| format!("{}: {}", row.label, row.lines.join("; ")));
        paragraph(lines.flat_map(|line| wrap(&line, width, "  ")).collect())
    };
    let room = SCREEN_LINES.saturating_sub(advice(SCREEN_WIDTH).lines().count() + LINES_AROUND);
    answer.on_screen(room, width, &Ansi) + "\n" + &advice(width)
}

/// Explains what the options ask for; without any, the most serious finding, or else the worst harm.
fn answer<'a>(
    arguments: &ExplainArguments,
    inquiry: Inquiry<'a>,
    spinner: &Spinner<'_>,
) -> Result<Explanation<'a>, CommandError> {
    let FinishedRun { scenario, options, summary: run, .. } = inquiry.run;
    let explained = |request| Ok(Explanation::of(inquiry.recorded(), request));
    let place = arguments.node.as_deref().map(|name| place(name, run)).transpose()?;
    let until_ns = arguments.at.map_or(u64::MAX, |at| at.as_nanos());
    if let Some(name) = &arguments.event {
        return explained(ExplanationRequest::Event { name, place, until_ns });
    }
    if arguments.lost_writes {
        return Ok(inquiry.lost_writes());
    }
    if let Some(id) = &arguments.finding
        && let Some(finding) = finding(id, scenario, options, run)
    {
        return Ok(inquiry.finding(finding));
    }
    if arguments.finding.is_none()
        && let Some(finding) = rcsim_runner::main_finding(inquiry.run)
    {
        if let Some(shortfall) = &finding.facts.shortfall {
            spinner.note(&format!("{} ({})", Secrets::of(run).masked(&shortfall.clause()), finding.id));
        }
        return Ok(inquiry.main().expect("a finding has an explanation"));
    }
    let all: Vec<&str> = run.findings.iter().map(|finding| finding.id.as_str()).collect();
    match &arguments.finding {
        Some(id) if all.is_empty() => {
            Err(CommandError::Message(format!("the run has no finding {id}; it has no findings at all")))
        }
        Some(id) => {
            Err(CommandError::Message(format!("the run has no finding {id}; it has {}", all.join(", "))))
        }
        None => {
            let is_open_question = (place.is_none() && arguments.at.is_none()) || !run.losses.is_empty();
            if let Some(worst) = is_open_question.then(|| inquiry.main()).flatten() {
                return Ok(worst);
            }
            let is_meant =
                |record: &&Record| record.at_ns <= until_ns && (place.is_none() || record.place == place);
            let subject = match run.records.iter().filter(is_meant).any(|it| it.event.name() == DEFAULT_EVENT)
            {
                true => "its last promotion is explained",
                false => "the question is why there was no failover",
            };
            spinner.note(&format!(
                "the run has no findings and lost no writes, so {subject}; use --event to choose another event"
            ));
            explained(ExplanationRequest::Event { name: DEFAULT_EVENT, place, until_ns })
        }
    }
}

fn place(name: &str, run: &Summary) -> Result<Place, CommandError> {
    let places = &run.names.places;
    let found = places.iter().position(|place| place == name);
    let unknown =
        || CommandError::Message(format!("there is no node {name}; the nodes are {}", places.join(", ")));
    found.map(|index| Place(index as u32)).ok_or_else(unknown)
}

/// The first finding with the given id or signature.
fn finding<'a>(id: &str, scenario: &Scenario, options: &Options, run: &'a Summary) -> Option<&'a Finding> {
    let outcome = SeedResult::of(scenario, options, run, Coverage::default());
    let chosen = choose(&outcome, Some(id))?;
    run.findings.iter().find(|finding| Signature::of(run, finding) == chosen.signature)
}
