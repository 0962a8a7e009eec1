//! Merges the result files of several machines. The table is identical to that of a single machine.

use std::path::{Path, PathBuf};

use rcsim_runner::KnownWeaknesses;
use serde_json::{Value, json};

use super::results::{definition, read, read_program, version_of};
use super::{Compared, Comparison, ResultsError, ResultsFile, Variant};
use crate::binary_record::BinaryRecord;
use crate::limited::read_results;
use crate::program_record::ProgramRecord;
use crate::seeds::Seeds;
use crate::store::whole_lines;

/// Adds the runs of these files to the file `out`. The seeds of the comparison span all that any part planned or ran.
/// The parts may come from an earlier version of rcsim, but all from the same.
///
/// # Errors
/// A file cannot be read or written, belongs to another comparison, or contradicts another one.
///
/// # Panics
/// If `parts` is empty.
pub fn merge(parts: &[PathBuf], out: &Path) -> Result<(Comparison, Compared, ProgramRecord), ResultsError> {
    let mut whole = None;
    let mut runs = Compared::new();
    let mut program = ProgramRecord::default();
    let other_program =
        |path: &Path, change| ResultsError::OtherProgram { path: path.display().to_string(), change };
    for part in parts {
        let path = part.display().to_string();
        let text = read_results(part).map_err(|error| ResultsError::Io { path: path.clone(), error })?;
        let head: Value = serde_json::from_str(text.lines().next().unwrap_or_default()).unwrap_or_default();
        if head.get("comparison").is_some() && head.get("plan").is_none() {
            return Err(ResultsError::NoPlan { path });
        }
        let damaged = || ResultsError::Damaged { path: path.clone(), line: 1 };
        let planned = planned(&head).ok_or_else(damaged)?;
        let version = version_of(&text).ok_or_else(damaged)?;
        let (whole, version) = whole.get_or_insert_with(|| (planned.clone(), version));
        if whole.known_weaknesses != planned.known_weaknesses {
            return Err(ResultsError::Other { path, line: 1 });
        }
        let more = read(whole_lines(&text), &definition(whole, version), &path)?;
        let seeds = more.keys().map(|(_, seed)| *seed).chain([planned.seeds.first(), planned.seeds.last()]);
        whole.seeds = widened(whole.seeds, seeds).ok_or_else(damaged)?;
        program
            .join(read_program(whole_lines(&text), whole, &path)?)
            .map_err(|it| other_program(part, it))?;
        join(&mut runs, more, part)?;
    }
    let (whole, version) = whole.expect("at least one file is merged");
    let (mut file, present) = ResultsFile::open_for(&version, out, &whole)?;
    program.join(file.program().clone()).map_err(|it| other_program(out, it))?;
    join(&mut runs, present.clone(), out)?;
    let mut unwritten = Some(program.clone()).filter(|it| !it.is_empty());
    for (&(variant, seed), figures) in runs.iter().filter(|(run, _)| !present.contains_key(run)) {
        file.add_with(variant, seed, figures, unwritten.as_mut().map(std::mem::take))?;
    }
    Ok((whole, runs, program))
}

/// What the table needs besides scenarios and results, for the first line of a file.
pub(super) fn plan(comparison: &Comparison) -> Value {
    json!({
        "values": comparison.variants.iter().map(|variant| &variant.values).collect::<Vec<_>>(),
        "first_seed": comparison.seeds.first().to_string(),
        "seeds": comparison.seeds.count(),
        "known_weaknesses_count": comparison.known_weaknesses == KnownWeaknesses::Fail,
    })
}

/// The comparison that the first line of a file describes.
fn planned(head: &Value) -> Option<Comparison> {
    let plan = &head["plan"];
    let vocabulary = rcsim_runner::vocabulary();
    let variant = |(index, scenario): (usize, &Value)| {
        Some(Variant {
            values: serde_json::from_value(plan["values"][index].clone()).ok()?,
            scenario: rcsim_scenario::parse(&scenario.to_string(), "variant", &vocabulary).ok()?,
            binaries: BinaryRecord::list_from_json(&head["binaries"][index])?,
        })
    };
    let scenarios = head["variants"].as_array().filter(|all| !all.is_empty())?;
    Some(Comparison {
        variants: scenarios.iter().enumerate().map(variant).collect::<Option<_>>()?,
        seeds: Seeds::new(plan["first_seed"].as_str()?.parse().ok()?, plan["seeds"].as_u64()?).ok()?,
        until: head["until"].as_str().map(str::parse).transpose().ok()?,
        known_weaknesses: match plan["known_weaknesses_count"].as_bool()? {
            true => KnownWeaknesses::Fail,
            false => KnownWeaknesses::Allow,
        },
    })
}

fn widened(seeds: Seeds, more: impl Iterator<Item = u64>) -> Option<Seeds> {
    let (first, last) =
        more.fold((seeds.first(), seeds.last()), |(first, last), seed| (first.min(seed), last.max(seed)));
    Seeds::new(first, (last - first).checked_add(1)?).ok()
}

fn join(runs: &mut Compared, more: Compared, path: &Path) -> Result<(), ResultsError> {
    for (run, figures) in more {
        if runs.get(&run).is_some_and(|known| !known.agrees_with(&figures)) {
            return Err(ResultsError::Contradiction { path: path.display().to_string(), seed: run.1 });
        }
        runs.insert(run, figures);
    }
    Ok(())
}
