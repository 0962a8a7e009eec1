//! `rcsim explore --baseline`: runs the gate for a patch, and prints its results.

use std::time::Duration;

use rcsim_explore::gate::{Builds, Change, Gate, GateError, GateProgress, GateReport, Gated};
use rcsim_explore::{Control, Folder, SweepDefinition, SweepStop};
use rcsim_protocol::phrases::counted;
use rcsim_runner::Servers;

use crate::commands::explore::{SweepOutput, because};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{BuildArguments, ExploreArguments, ExploreFormat};
use crate::output::progress::ProgressDisplay;
use crate::output::terminal::{Ansi, Terminal};
use crate::output::{checks, reproduction};

/// Runs or resumes a gate.
pub(crate) fn run(
    arguments: &ExploreArguments,
    definition: &SweepDefinition,
    builds: &Builds,
    control: &Control<'_>,
    folder: Option<&mut Folder>,
    terminal: &Terminal,
) -> Result<Gated, CommandError> {
    let sweep = definition.sweep().map_err(because)?;
    let mut meter = ProgressDisplay::new(sweep.seeds.count(), terminal);
    let all = sweep.seeds.count();
    let gate = Gate { sweep, stops_at_first: arguments.fail_fast, shrink_runs: arguments.shrink_runs };
    let mut show = |progress: GateProgress<'_>, wall: Duration| match progress {
        GateProgress::Searching { pairs, trials } => {
            meter.show_text(pairs, all, wall, counted(trials, "trial"))
        }
        GateProgress::Confirmed(mark) => {
            meter.note(&format!(
                "confirmed a regression after {:.1} s: {}",
                wall.as_secs_f64(),
                mark.title()
            ));
        }
        GateProgress::Shrinking(count) => {
            meter.note(&format!("shrinking {}; --shrink-runs 0 skips this", counted(count, "scenario")));
        }
    };
    let gated = gate.run(builds, control, folder, &mut show).map_err(|error| match &error {
        GateError::CannotRun { seed, side, .. } => {
            let again = reproduction::of_plan(definition, &arguments.builds(), *side, *seed, *seed, None);
            CommandError::from_lines(&format!("{error}\nto repeat it: {again}"))
        }
        GateError::Folder(error) => because(error),
    })?;
    meter.finish(&gated.swept, control.jobs);
    Ok(gated)
}

/// Completes the folder, prints the results, and returns the verdict.
pub(crate) fn finish(
    definition: &SweepDefinition,
    gated: &Gated,
    builds: &BuildArguments,
    patched: Option<&Servers>,
    mut folder: Option<Folder>,
    output: &SweepOutput<'_>,
) -> Result<Exit, CommandError> {
    let SweepOutput { format, ref file, terminal } = *output;
    let sweep = definition.sweep().map_err(because)?;
    let path = folder.as_ref().map(|folder| folder.path().to_owned());
    let of_seed = |seed, side| reproduction::of_plan(definition, builds, side, seed, seed, None);
    let of_change = |change: &Change, side| {
        let is_shrunk = change.reproducer.as_ref().is_some_and(|it| it.runs > 0);
        let file = path.as_deref().map(|path| Folder::change_path(path, change));
        let file = file.or_else(|| is_shrunk.then(|| change.file_name().into()));
        // Only a gate can cut the plan again.
        if change.mark.needs_a_gate() || change.is_cut && file.is_none() {
            return reproduction::of_pair(
                definition,
                builds,
                change.seed,
                change.run_seed,
                change.scenario(),
                file.as_deref(),
            );
        }
        match file.zip(change.scenario()) {
            Some((file, scenario)) => {
                reproduction::of_file(&file, scenario, &sweep.scenario, &builds.of(side))
            }
            None => reproduction::of_plan(
                definition,
                builds,
                side,
                change.seed,
                change.run_seed,
                change.scenario(),
            ),
        }
    };
    let resume = path.as_deref().map(|path| reproduction::of_resuming(definition, path, &builds.words()));
    let is_finished = gated.swept.stop == SweepStop::Complete && gated.conclusion.is_settled;
    let again = if is_finished { None } else { resume.clone() };
    let again = again.unwrap_or_else(|| reproduction::of_sweep(definition, &builds.words()));
    let has_files = folder.is_some();
    let report = GateReport { definition, gated, of_change: &of_change, of_seed: &of_seed, has_files, again };
    if let Some(folder) = &mut folder {
        folder.keep_changes(&gated.conclusion, &report.markdown()).map_err(because)?;
        folder.finish(&sweep, patched, &report.to_json().to_string()).map_err(because)?;
        terminal.note(&format!("results and scenarios are in {}", folder.path().display()));
    }
    match format {
        ExploreFormat::Json => terminal.exact(&format!("{}\n", report.to_json()))?,
        ExploreFormat::Human => terminal.result(&report.human(terminal.level, &Ansi))?,
        ExploreFormat::Junit | ExploreFormat::Github => {
            let is_junit = format == ExploreFormat::Junit;
            let mut checks = report.checks(file.as_deref());
            checks.extend(checks::of_patch(&gated.swept));
            terminal.exact(&checks::written(is_junit, &definition.scenario.name, &checks))?;
        }
    }
    if gated.swept.stop == SweepStop::Interrupted {
        return Ok(crate::commands::explore::interrupted(resume, terminal));
    }
    Ok(Exit::of(gated.conclusion.ended))
}
