//! `rcsim ablate --blind`: the processor time until a search notices each missing rule.

use std::sync::atomic::Ordering;
use std::time::Duration;

use rcsim_explore::Control;
use rcsim_explore::ablation::blind::{BlindResult, BlindSearch};
use rcsim_explore::ablation::proofs;
use rcsim_protocol::phrases::counted_with_commas;
use rcsim_protocol::{Rule, RuleSet, SharedSort};
use serde_json::json;

use super::{names, trial};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{AblateArguments, AblateFormat};
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;
use crate::{library, stopwatch};

const DEFAULT_BUDGET: Duration = Duration::from_secs(5);

/// Searches without each rule in turn, and prints a line for each and a summary.
pub(super) fn measure(
    arguments: &AblateArguments,
    control: &Control<'_>,
    terminal: &Terminal,
) -> Result<Exit, CommandError> {
    let scenario = trial(arguments.scenario.as_deref().unwrap_or(library::EVERYTHING), terminal)?.scenario;
    let budget = arguments.budget.map_or(DEFAULT_BUDGET, |budget| Duration::from_nanos(budget.as_nanos()));
    let search = BlindSearch {
        scenario: &scenario,
        first_seed: arguments.seed,
        budget,
        clock: stopwatch::thread_time,
    };
    let subjects: Vec<RuleSet> = match &arguments.rules[..] {
        [] => proofs::PROOFS.iter().map(|proof| proof.rules.iter().copied().collect()).collect(),
        rules => rules.iter().map(|rule| RuleSet::from_iter([*rule])).collect(),
    };
    let mut times = Vec::new();
    let mut printed = Ok(());
    let spinner = Spinner::new("searching", terminal);
    search.run_all(&subjects, control, &mut |result| {
        times.extend(result.found.is_some().then_some(result.time));
        if printed.is_ok() {
            printed = spinner.beside(|| print(&result, arguments.format, terminal));
        }
    });
    drop(spinner);
    printed?;
    if control.interrupted.load(Ordering::Relaxed) {
        terminal.interrupted("the searches above are complete, the others are missing");
        return Ok(Exit::Interrupted);
    }
    times.shared_sort();
    let median = times.get(times.len() / 2).map(|time| format!("; half of those within {time:.2?}"));
    terminal.note(&format!(
        "{} of {} searches found the missing safeguard within {budget:?} of processor time{}",
        times.len(),
        subjects.len(),
        median.unwrap_or_default()
    ));
    Ok(Exit::Done)
}

fn print(result: &BlindResult, format: AblateFormat, terminal: &Terminal) -> Result<(), CommandError> {
    let runs = result.runs;
    let seconds = result.time.as_secs_f64();
    let found = result.found.as_ref().map(|(seed, found)| (seed, &found.signature.id));
    let rules: Vec<&str> = result.rules.iter().map(Rule::name).collect();
    match format {
        AblateFormat::Json => {
            let (seed, finding) = found.unzip();
            let object =
                json!({ "rules": rules, "runs": runs, "seconds": seconds, "seed": seed, "finding": finding });
            terminal.exact(&format!("{object}\n"))
        }
        AblateFormat::Table => {
            let found = found.map_or("– | –".to_owned(), |(seed, id)| format!("{id} | {seed}"));
            terminal.result(&format!("| {} | {found} | {runs} | {seconds:.2} |\n", names(result.rules)))
        }
        AblateFormat::Human => {
            let text = match found {
                Some((seed, id)) => format!("found after {seconds:.2} s: seed {seed} violates {id}"),
                None => format!("not found in {}", counted_with_commas(runs, "run")),
            };
            terminal.result(&format!("{:32} {text}\n", rules.join(",")))
        }
    }
}
