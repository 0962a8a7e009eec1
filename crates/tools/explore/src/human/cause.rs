//! The cause of the failure that a sweep's verdict names. It is the one that `rcsim run` gives for that seed.

use rcsim_observe::Verdict;
use rcsim_report::answer::AnswerRow;
use rcsim_report::causes::harm_in_words;
use rcsim_report::secrets::Secrets;
use rcsim_runner::{FinishedRun, Keep, Options, Servers, Workers};

use super::verdict::Example;
use crate::outcome::RunConclusion;
use crate::signature::Signature;
use crate::sweep::{Method, Swept};
use crate::sweep_definition::SweepDefinition;
use crate::threads::{ALL_CORES, cores};

/// Searches for that cause by repeating the seed. Users' programs and server binaries are left to `rcsim explain`.
pub fn cause_rows(
    description: &SweepDefinition,
    swept: &Swept,
    has_details: bool,
    go_on: &dyn Fn() -> bool,
) -> Vec<AnswerRow> {
    let is_repeatable = description.binaries.is_empty()
        && !description.scenario.runs_programs()
        && description.method != Method::Guided;
    let examples = Example::all(&swept.tally);
    let failure = match swept.tally.gravest() {
        _ if !is_repeatable => None,
        Some(RunConclusion::Judged(Verdict::Liveness | Verdict::Violated)) => {
            examples.first().map(|it| (it.seed(), Some(it.signature)))
        }
        Some(RunConclusion::Judged(Verdict::Vacuous)) => match &swept.tally.doubts {
            Some((seed, _)) => Some((*seed, None)),
            None => examples.first().map(|it| (it.seed(), Some(it.signature))),
        },
        _ => None,
    };
    let workers = if swept.jobs >= cores() { ALL_CORES } else { Workers::CALLER };
    let rows = failure
        .and_then(|(seed, signature)| search(description, seed, signature, has_details, workers, go_on));
    rows.unwrap_or_default()
}

/// The rows for the first harm of the finding with this signature, or else of the whole run.
fn search(
    description: &SweepDefinition,
    seed: u64,
    signature: Option<&Signature>,
    has_details: bool,
    workers: Workers,
    go_on: &dyn Fn() -> bool,
) -> Option<Vec<AnswerRow>> {
    let servers = &Servers::default();
    let sweep = description.sweep().ok()?;
    let scenario = &sweep.resolved(seed, servers).ok()?;
    let options = &Options { keep: Keep::Story, workers, ..sweep.options(seed) };
    let summary = &rcsim_runner::run_observed(scenario, options, go_on, &mut ());
    let run = FinishedRun { scenario, options, servers, summary };

    let harms = match signature {
        Some(signature) => {
            let finding = summary.findings.iter().find(|it| Signature::of(summary, it) == *signature)?;
            rcsim_runner::harms_of_finding(run, finding)
        }
        None => rcsim_runner::harms_of_failure(run),
    };
    let tested = rcsim_explain::causes_of(run, harms.get(..1)?, go_on);
    let harm = tested.first().filter(|it| it.has_cause())?;

    let topic =
        if harms.len() > 1 { format!(", of {}", harm_in_words(summary, harm)) } else { String::new() };
    let mut rows = rcsim_report::causes::rows(summary, &tested, has_details);
    rows[0].lines[0].insert_str(0, &format!("in seed {seed}{topic}: "));
    rows.iter_mut().flat_map(|row| &mut row.lines).for_each(|line| *line = Secrets::of(summary).masked(line));
    Some(rows)
}
