//! Merges the result files of several machines. The table is identical to that of a single machine.

use std::path::{Path, PathBuf};

use rcsim_runner::KnownWeaknesses;
use serde::Deserialize;
use serde_json::{Value, json};

use super::results::{definition, read, read_program, version_of};
use super::{Compared, Comparison, ResultsError, ResultsFile, Variant};
use crate::binary_record::BinaryRecord;
use crate::limited::read_results;
use crate::program_record::ProgramRecord;
use crate::seeds::Seeds;
use crate::store::{OtherVersion, whole_lines};
use crate::stored::{AsText, OrDefault, decode};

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
    let (mut file, present) = ResultsFile::open_for(&version, OtherVersion::Refuse, out, &whole)?;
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
    let StoredHead { variants, binaries, until, plan } = decode(head)?;
    if variants.is_empty() {
        return None;
    }
    let vocabulary = rcsim_runner::vocabulary();
    let variant = |(index, scenario): (usize, &Value)| {
        Some(Variant {
            values: plan.values.get(index)?.clone(),
            scenario: rcsim_scenario::parse_saved(&scenario.to_string(), "variant", &vocabulary).ok()?,
            binaries: binaries.0.get(index).cloned().unwrap_or_default(),
        })
    };
    Some(Comparison {
        variants: variants.iter().enumerate().map(variant).collect::<Option<_>>()?,
        seeds: Seeds::new(plan.first_seed.0, plan.seeds).ok()?,
        until: until.map(|until| until.0),
        known_weaknesses: if plan.known_weaknesses_count {
            KnownWeaknesses::Fail
        } else {
            KnownWeaknesses::Allow
        },
    })
}

/// The first line of a file, as far as a merge needs it.
#[derive(Deserialize)]
struct StoredHead {
    /// The scenario of each variant.
    variants: Vec<Value>,
    binaries: OrDefault<Vec<Vec<BinaryRecord>>>,
    until: Option<AsText<rcsim_scenario::Span>>,
    plan: StoredPlan,
}

/// The object that [`plan`] writes.
#[derive(Deserialize)]
struct StoredPlan {
    values: Vec<Vec<(String, String)>>,
    first_seed: AsText<u64>,
    seeds: u64,
    known_weaknesses_count: bool,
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
