//! The folder of `rcsim test --out`. The first line of its file says what is searched, and every other one is a run.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use rcsim_app_test::{InjectionResult, Outline, Results};
use rcsim_process_api::Launcher;
use rcsim_scenario::Scenario;
use serde_json::{Value, json};

use crate::appending;
use crate::earlier_results::name_for;
use crate::folder::{FAILURES, FolderError, io};
use crate::limited::read_results;
use crate::lock::Lock;
use crate::{BinaryRecord, EarlierResults, ProgramRecord, VERSION};

const FILE: &str = "test-runs.jsonl";

/// A folder that this process adds results to. Errors are messages for the user.
#[derive(Debug)]
pub struct SearchFolder {
    path: PathBuf,
    file: File,
    program: ProgramRecord,
    _lock: Lock,
}

/// The contents of a folder.
#[derive(Debug, Default)]
struct Stored {
    head: Value,
    results: Results,
    program: ProgramRecord,
    /// In bytes, without the half line that a killed process may have left.
    length: u64,
}

impl SearchFolder {
    /// The file with the results of a folder.
    pub fn file_in(folder: &Path) -> PathBuf {
        folder.join(FILE)
    }

    /// What decides the results. `repeat` is the command that repeats a saved scenario, whose file is `None`.
    pub fn head(
        scenario: &Scenario,
        binaries: &[BinaryRecord],
        outline: &Outline,
        repeat: &[Option<String>],
    ) -> Value {
        json!({
            "test": 1, "version": VERSION, "scenario": scenario.to_json(), "binaries": BinaryRecord::list_to_json(binaries),
            "outline": outline.to_json(), "repeat": repeat,
        })
    }

    /// Opens a folder, which may be new, and returns the results that it has.
    ///
    /// # Errors
    /// It is in use, belongs to another search or program, or cannot be written.
    pub fn open(
        folder: &Path,
        head: &Value,
        launcher: Option<&dyn Launcher>,
    ) -> Result<(SearchFolder, Results), String> {
        let path = Self::file_in(folder);
        let failed = |error| io("write", &path, &error).to_string();
        fs::create_dir_all(folder).map_err(failed)?;
        let lock = lock(folder)?;
        let mut file = appending::open(&path).map_err(failed)?;
        let mut stored = Stored::default();
        if file.metadata().map_err(failed)?.len() == 0 {
            file.write_all(format!("{head}\n").as_bytes()).map_err(failed)?;
        } else {
            stored = Stored::read(folder)?;
            launcher
                .map_or(Ok(()), |it| stored.program.check(it))
                .map_err(|change| other(folder, &change))?;
            stored.check_same(head, folder)?;
            appending::continue_at(&mut file, stored.length).map_err(failed)?;
        }
        Ok((SearchFolder { path, file, program: stored.program, _lock: lock }, stored.results))
    }

    /// Moves the results of another version to a sub-folder, which `merge` can read, so that this version can begin anew.
    ///
    /// # Errors
    /// The folder is in use, belongs to another command, or cannot be written.
    pub fn move_earlier_aside(folder: &Path, head: &Value) -> Result<Option<EarlierResults>, String> {
        let _lock = lock(folder)?;
        // A search that was killed before its first line has nothing to keep.
        if fs::metadata(Self::file_in(folder)).is_ok_and(|it| it.len() == 0) {
            return Ok(None);
        }
        let stored = Stored::read(folder)?;
        let Some(version) = stored.head["version"].as_str().filter(|it| *it != VERSION) else {
            return Ok(None);
        };
        if command_in(&stored.head) != command_in(head) {
            return Err(other(folder, &"the command differs"));
        }
        let path = folder.join(name_for(version));
        if Self::file_in(&path).exists() {
            return Err(format!(
                "{} has results already; move that folder away, and resume again",
                path.display()
            ));
        }
        fs::create_dir_all(&path).map_err(|error| io("make", &path, &error).to_string())?;
        // The file of results goes last: until then the folder belongs to the other version.
        for name in [FAILURES, FILE] {
            let from = folder.join(name);
            if from.exists() {
                fs::rename(&from, path.join(name)).map_err(|error| io("move", &from, &error).to_string())?;
            }
        }
        Ok(Some(EarlierResults { version: version.to_owned(), is_guided: false, path }))
    }

    /// Whether the folder has a search in which exactly this command has run, and each time to its end.
    pub fn has_whole_runs_of(folder: &Path, words: &[String]) -> bool {
        Stored::read(folder).is_ok_and(|stored| {
            command_in(&stored.head).into_iter().skip(1).eq(words)
                && Outline::from_json(&stored.head["outline"]).is_some_and(|it| !it.has_early_ends())
        })
    }

    /// Whether the folder has a search whose user has asked for `--whole-runs`.
    pub fn was_begun_with_whole_runs(folder: &Path) -> bool {
        Stored::read(folder).is_ok_and(|stored| {
            let words = stored.head["repeat"].as_array().into_iter().flatten();
            words.take_while(|it| *it != "--").any(|it| it == "--whole-runs")
        })
    }

    /// The program behind its results.
    pub fn program(&self) -> &ProgramRecord {
        &self.program
    }

    /// Adds a result, or replaces an earlier one.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn add(
        &mut self,
        index: usize,
        result: &InjectionResult,
        launcher: &dyn Launcher,
    ) -> Result<(), String> {
        let program = self.program.update(launcher);
        self.write(index, result, &program)
    }

    /// Adds the results of the parts to a folder. Returns the outline, all results, and the `repeat` of the head.
    ///
    /// # Errors
    /// The parts are not of one search and one program, or a file cannot be used.
    pub fn merge(parts: &[PathBuf], out: &Path) -> Result<(Outline, Results, Vec<Option<String>>), String> {
        let mut all = Stored::read(&parts[0])?;
        for part in parts[1..].iter().map(PathBuf::as_path).chain(Self::file_in(out).exists().then_some(out))
        {
            let more = Stored::read(part)?;
            more.check_same(&all.head, part)?;
            all.program.join(more.program).map_err(|change| other(part, &change))?;
            all.results.extend(more.results);
        }
        let (mut folder, known) = SearchFolder::open(out, &all.head, None)?;
        for (index, result) in all.results.iter().filter(|(index, _)| !known.contains_key(index)) {
            folder.write(*index, result, &std::mem::take(&mut all.program))?;
        }
        let repeat =
            all.head["repeat"].as_array().into_iter().flatten().map(|it| it.as_str().map(str::to_owned));
        Ok((Outline::from_json(&all.head["outline"]).expect("it was checked"), all.results, repeat.collect()))
    }

    fn write(
        &mut self,
        index: usize,
        result: &InjectionResult,
        program: &ProgramRecord,
    ) -> Result<(), String> {
        let line = json!({ "run": index, "result": result.to_json(), "program": program.to_json() });
        self.file
            .write_all(format!("{line}\n").as_bytes())
            .map_err(|error| io("write", &self.path, &error).to_string())
    }
}

impl Stored {
    fn read(folder: &Path) -> Result<Stored, String> {
        let path = SearchFolder::file_in(folder);
        let text = read_results(&path).map_err(|error| io("read", &path, &error).to_string())?;
        let text = text.rfind('\n').map_or("", |end| &text[..=end]);
        let damaged = |number: usize| {
            format!("{}, line {number}, is no result of rcsim test; choose another folder", path.display())
        };
        let mut lines = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap_or_default());
        let mut stored =
            Stored { head: lines.next().unwrap_or_default(), length: text.len() as u64, ..Stored::default() };
        let count = Outline::from_json(&stored.head["outline"]).ok_or_else(|| damaged(1))?.injection_count();
        for (line, number) in lines.zip(2..) {
            let index = line["run"].as_u64().filter(|index| *index < count as u64);
            let read = index
                .zip(InjectionResult::from_json(&line["result"]))
                .zip(ProgramRecord::from_json(&line["program"]));
            let ((index, result), program) = read.ok_or_else(|| damaged(number))?;
            stored.program.join(program).map_err(|change| other(folder, &change))?;
            stored.results.insert(index as usize, result);
        }
        Ok(stored)
    }

    fn check_same(&self, head: &Value, folder: &Path) -> Result<(), String> {
        let parts = [
            ("version", "the version of rcsim differs"),
            ("scenario", "the scenario, the seed or the command differs"),
            ("binaries", "the servers differ"),
            ("outline", "the program's requests differ"),
        ];
        if command_in(&self.head) != command_in(head) {
            return Err(other(folder, &"the command differs"));
        }
        parts
            .iter()
            .find(|(key, _)| self.head[key] != head[key])
            .map_or(Ok(()), |(_, why)| Err(other(folder, why)))
    }
}

fn lock(folder: &Path) -> Result<Lock, String> {
    Lock::take(folder).map_err(|error| match error {
        FolderError::Busy(_) => format!(
            "another rcsim process is working in {0}: wait until it ends, or stop it; then repeat this command with \
             --resume {0}",
            folder.display()
        ),
        _ => error.to_string(),
    })
}

/// The user's command. In real time it is not in the scenario.
fn command_in(head: &Value) -> Vec<&Value> {
    head["repeat"].as_array().into_iter().flatten().skip_while(|it| *it != "--").collect()
}

fn other(folder: &Path, why: &dyn std::fmt::Display) -> String {
    format!(
        "{} has the runs of another search: {why}; choose another folder, or remove this one",
        folder.display()
    )
}
