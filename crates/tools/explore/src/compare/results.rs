//! Finished runs as JSON lines: the first one says what is compared, every other one is a run.
//!
//! The same command goes on where the file ends. Files of the same comparison, made on several machines, can be written
//! one behind the other: the result is the file of all their runs. Runs of two versions of rcsim never share a file.
//!
//! The run of a user's program has the key `program`, with the dependencies that no earlier line has.

use std::io;
use std::path::Path;
use std::sync::Arc;

use rcsim_process_api::Launcher;
use rcsim_report::secrets::outgoing;
use serde::Deserialize;
use serde_json::{Value, json};
use thiserror::Error;

use super::merge::plan;
use super::{Compared, Comparison, RunFigures};
use crate::binary_record::BinaryRecord;
use crate::program_record::{ProgramChange, ProgramRecord};
use crate::store::{EarlierResults, Layout, OtherVersion, Store, StoreError, whole_lines};
use crate::stored::{AsText, decode};

/// A file with results.
#[derive(Debug)]
pub struct ResultsFile {
    store: Store,
}

/// Why a file cannot be used.
#[derive(Debug, Error)]
pub enum ResultsError {
    /// It cannot be read or written.
    #[error("cannot use {path}: {error}")]
    Io {
        /// The file.
        path: String,
        /// What the system says.
        error: io::Error,
    },
    /// Another process writes into it.
    #[error("{path} is in use by another comparison: wait until it ends, or name another file")]
    Busy {
        /// The file.
        path: String,
    },
    /// It belongs to another comparison.
    #[error(
        "{path}, line {line}, belongs to another comparison or another version of rcsim: name a new file"
    )]
    Other {
        /// The file.
        path: String,
        /// The line, counted from 1.
        line: usize,
    },
    /// Its runs were made with other servers.
    #[error(
        "{path}, line {line}, was made with other servers: use the same binaries as before, or name a new file"
    )]
    OtherServers {
        /// The file.
        path: String,
        /// The line, counted from 1.
        line: usize,
    },
    /// The user's program is not the one that made its runs.
    #[error(
        "{path} has runs of another program: {change}; name a new file, or use the same files from the same working \
         directory"
    )]
    OtherProgram {
        /// The file.
        path: String,
        /// What differs.
        change: ProgramChange,
    },
    /// Two files have different results for one run.
    #[error("{path} has another result for seed {seed} than an earlier part: run this part again")]
    Contradiction {
        /// The later file.
        path: String,
        /// The seed.
        seed: u64,
    },
    /// It was written before files said what was varied.
    #[error(
        "{path} does not say what was varied: join the parts with cat, and give that file to rcsim compare --out"
    )]
    NoPlan {
        /// The file.
        path: String,
    },
    /// A line is no result.
    #[error("{path}, line {line}, is not a result of rcsim compare")]
    Damaged {
        /// The file.
        path: String,
        /// The line, counted from 1.
        line: usize,
    },
}

impl From<StoreError> for ResultsError {
    fn from(error: StoreError) -> ResultsError {
        let name = |path: &Path| path.display().to_string();
        match error {
            StoreError::Io { path, error, .. } => ResultsError::Io { path: name(&path), error },
            StoreError::Busy(path) => ResultsError::Busy { path: name(&path) },
            StoreError::OtherVersion(path) => ResultsError::Other { path: name(&path), line: 1 },
            StoreError::OtherProgram(path, change) => {
                ResultsError::OtherProgram { path: name(&path), change }
            }
        }
    }
}

/// What decides the results, apart from the seeds.
pub(super) fn definition(comparison: &Comparison, version: &str) -> Value {
    let scenario = |text: String| {
        serde_json::from_str::<Value>(&outgoing::definition(&text)).expect("a scenario is written as JSON")
    };
    let variants = comparison.variants.iter().map(|variant| scenario(variant.scenario.to_json()));
    let mut definition =
        json!({ "comparison": 1, "version": version, "variants": variants.collect::<Vec<_>>() });
    if comparison.has_binaries() {
        // Earlier releases refuse this number; they would add runs of the model to the file.
        definition["comparison"] = 2.into();
        let binaries =
            comparison.variants.iter().map(|variant| BinaryRecord::list_to_json(&variant.binaries));
        definition["binaries"] = binaries.collect();
    }
    if let Some(until) = comparison.until {
        definition["until"] = until.to_string().into();
    }
    definition
}

impl ResultsFile {
    /// Opens a file, which may not exist yet, and reads the runs in it. If another version of rcsim began the file,
    /// its runs are moved aside ([`ResultsFile::earlier`]), whatever they compared: that version may have read the same
    /// command with other defaults, or written its scenarios differently.
    ///
    /// # Errors
    /// It is of another comparison, or cannot be used.
    pub fn open(path: &Path, comparison: &Comparison) -> Result<(ResultsFile, Compared), ResultsError> {
        ResultsFile::open_for(crate::VERSION, OtherVersion::MoveAside, path, comparison)
    }

    /// Like [`ResultsFile::open`], for the runs of this version of rcsim.
    pub(super) fn open_for(
        version: &str,
        other_version: OtherVersion,
        path: &Path,
        comparison: &Comparison,
    ) -> Result<(ResultsFile, Compared), ResultsError> {
        let name = path.display().to_string();
        let mut store = Store::lock(path, Layout::File, other_version)?;
        let mut text = store.read_text()?;
        if let Some(other) = version_of(whole_lines(&text)).filter(|other| other != version) {
            store.require_version(&other, version)?;
            text.clear();
        }
        let definition = definition(comparison, version);
        let mut head = definition.clone();
        head["plan"] = outgoing::json_definition(plan(comparison));
        let first_line = head.to_string();
        let whole = whole_lines(&text);
        if whole.is_empty() && !first_line.starts_with(&text) {
            return Err(ResultsError::Damaged { path: name, line: 1 });
        }
        let mut done = read(whole, &definition, &name)?;
        done.retain(|(_, seed), _| comparison.seeds.contains(*seed));
        store.program = read_program(whole, comparison, &name)?;
        store.start_writing()?;
        if whole.is_empty() {
            store.append(&first_line)?;
        }
        Ok((ResultsFile { store }, done))
    }

    /// The runs of another version that were moved aside when the file was opened.
    pub fn earlier(&self) -> Option<&EarlierResults> {
        self.store.earlier()
    }

    /// The user's program behind the runs.
    pub fn program(&self) -> &ProgramRecord {
        &self.store.program
    }

    /// Records the launcher's program with all further runs.
    ///
    /// # Errors
    /// The runs so far are those of another program.
    pub fn follow_program(&mut self, launcher: Arc<dyn Launcher>) -> Result<(), ResultsError> {
        Ok(self.store.follow_program(launcher)?)
    }

    /// Adds a run.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn add(&mut self, run: (usize, u64), figures: &RunFigures) -> Result<(), ResultsError> {
        let (variant, seed) = run;
        let program = self.store.new_dependencies();
        self.add_with(variant, seed, figures, program)
    }

    pub(super) fn add_with(
        &mut self,
        variant: usize,
        seed: u64,
        figures: &RunFigures,
        program: Option<ProgramRecord>,
    ) -> Result<(), ResultsError> {
        let mut line = json!({ "variant": variant, "seed": seed.to_string(), "run": figures.to_json() });
        if let Some(program) = program {
            line["program"] = program.to_json();
        }
        Ok(self.store.append(&line.to_string())?)
    }
}

/// The version of rcsim that began a file.
pub(super) fn version_of(text: &str) -> Option<String> {
    let head: Value = serde_json::from_str(text.lines().next()?).ok()?;
    if !(head["comparison"].is_u64() && head["variants"].is_array()) {
        return None;
    }
    head["version"].as_str().map(str::to_owned)
}

/// Compares the scenarios by their meaning, because a merge writes those of an earlier release in today's form.
fn has_same_variants(stored: &Value, definition: &Value) -> bool {
    let vocabulary = rcsim_runner::vocabulary();
    let scenarios = |head: &Value| {
        let parse = |json: &Value| rcsim_scenario::parse_saved(&json.to_string(), "", &vocabulary).ok();
        head["variants"].as_array()?.iter().map(parse).collect::<Option<Vec<_>>>()
    };
    stored["variants"] == definition["variants"]
        || scenarios(stored).is_some_and(|it| Some(it) == scenarios(definition))
}

pub(super) fn read(text: &str, definition: &Value, path: &str) -> Result<Compared, ResultsError> {
    let mut done = Compared::new();
    for (index, line) in text.lines().enumerate() {
        let path = path.to_owned();
        let line_number = index + 1;
        // Earlier releases stored a program's passwords, which the definition has masked.
        let value: Value = serde_json::from_str(&outgoing::definition(line)).unwrap_or_default();
        if value.get("comparison").is_some() && value["binaries"] != definition["binaries"] {
            return Err(ResultsError::OtherServers { path, line: line_number });
        }
        if value.get("comparison").is_some()
            && (["comparison", "version", "until"].iter().any(|key| value[key] != definition[key])
                || !has_same_variants(&value, definition))
        {
            return Err(ResultsError::Other { path, line: line_number });
        }
        if value.get("comparison").is_some() {
            continue;
        }
        // rcsim 0.2 kept no clients at first: such a run is made again.
        if value["run"].is_object() && value["run"].get("clients").is_none() {
            continue;
        }
        match decode::<StoredRun>(&value) {
            // The first line must say what is compared.
            Some(stored) if index > 0 => done.insert((stored.variant, stored.seed.0), stored.run),
            _ => return Err(ResultsError::Damaged { path, line: line_number }),
        };
    }
    Ok(done)
}

/// The user's program behind the runs in a file; empty if the comparison has none.
pub(super) fn read_program(
    text: &str,
    comparison: &Comparison,
    path: &str,
) -> Result<ProgramRecord, ResultsError> {
    let mut program = ProgramRecord::default();
    if !comparison.variants.iter().any(|it| it.scenario.runs_programs()) {
        return Ok(program);
    }
    let lines = text.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    for line in lines.filter(|line| line.get("run").is_some()) {
        let more = decode(&line["program"]).unwrap_or_else(ProgramRecord::unknown);
        program.join(more).map_err(|change| ResultsError::OtherProgram { path: path.to_owned(), change })?;
    }
    Ok(program)
}

/// The line of one run.
#[derive(Deserialize)]
struct StoredRun {
    variant: usize,
    seed: AsText<u64>,
    run: RunFigures,
}
