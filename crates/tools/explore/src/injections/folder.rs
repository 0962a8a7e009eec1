//! The folder of `rcsim test --out`. The first line of its file says what is searched, and every other one is a run.

use std::fs;
use std::path::{Path, PathBuf};

use rcsim_app_test::{InjectionResult, Outline, Results};
use rcsim_process_api::Launcher;
use rcsim_report::secrets::outgoing;
use rcsim_scenario::Scenario;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::folder::{FAILURES, Folder, FolderError, io};
use crate::store::{Layout, OtherVersion, Store, StoreError, whole_lines};
use crate::stored::decode;
use crate::{BinaryRecord, EarlierResults, ProgramRecord, VERSION};

const FILE: &str = "test-runs.jsonl";
const LAYOUT: Layout = Layout::Folder { results: FILE, derived: &[FAILURES], shared: &[] };

/// A folder that this process adds results to. Errors are messages for the user.
#[derive(Debug)]
pub struct SearchFolder {
    store: Store,
}

/// The contents of a folder.
#[derive(Debug)]
struct Stored {
    head: Value,
    results: Results,
    store: Store,
}

/// The line of one run.
#[derive(Deserialize)]
struct StoredRun {
    /// The index of its injection.
    run: usize,
    result: Value,
    program: ProgramRecord,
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
        outgoing::json_definition(json!({
            "test": 1, "version": VERSION, "scenario": scenario.to_json(), "binaries": BinaryRecord::list_to_json(binaries),
            "outline": outline.to_json(), "repeat": repeat,
        }))
    }

    /// Checks that a search may use this folder, and changes nothing.
    ///
    /// # Errors
    /// It is a file, or has the results of a sweep. `merge` would read only one of two results in a folder.
    pub fn check_place(folder: &Path) -> Result<(), String> {
        let problem = if folder.exists() && !folder.is_dir() {
            "is a file, and is not overwritten"
        } else if Folder::has_sweep(folder) {
            "has a sweep of `rcsim explore`"
        } else {
            return Ok(());
        };
        Err(format!("{} {problem}; choose another folder", folder.display()))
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
        SearchFolder::check_place(folder)?;
        let path = Self::file_in(folder);
        fs::create_dir_all(folder).map_err(|error| io("write", &path, &error).to_string())?;
        let mut store = Store::lock(folder, LAYOUT, OtherVersion::Refuse).map_err(in_words)?;
        // Any other error must not pass for an empty file, because the results would then be overwritten.
        let is_new = match fs::metadata(&path) {
            Ok(file) => file.len() == 0,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => true,
            Err(error) => return Err(io("read", &path, &error).to_string()),
        };
        if is_new {
            store.append(&head.to_string()).map_err(in_words)?;
            return Ok((SearchFolder { store }, Results::default()));
        }
        let mut stored = Stored::of(store)?;
        if let Some(launcher) = launcher {
            stored.store.check_program(launcher).map_err(in_words)?;
        }
        stored.check_same(head)?;
        stored.store.start_writing().map_err(in_words)?;
        Ok((SearchFolder { store: stored.store }, stored.results))
    }

    /// Moves the results of another version to a sub-folder, which `merge` can read, so that this version can begin anew.
    ///
    /// # Errors
    /// The folder is in use, belongs to another command, or cannot be written.
    pub fn move_earlier_aside(folder: &Path, head: &Value) -> Result<Option<EarlierResults>, String> {
        let store = Store::lock(folder, LAYOUT, OtherVersion::MoveAside).map_err(in_words)?;
        // A search that was killed before its first line has nothing to keep.
        if fs::metadata(Self::file_in(folder)).is_ok_and(|it| it.len() == 0) {
            return Ok(None);
        }
        let mut stored = Stored::of(store)?;
        let Some(version) = stored.head["version"].as_str().filter(|it| *it != VERSION) else {
            return Ok(None);
        };
        if command_without_options(&stored.head) != command_without_options(head) {
            return Err(other(folder, &"the command differs"));
        }
        stored.store.require_version(version, VERSION).map_err(in_words)?;
        Ok(stored.store.earlier().cloned())
    }

    /// Whether the folder has a search in which exactly this command has run, and each time to its end.
    pub fn has_whole_runs_of(folder: &Path, words: &[String]) -> bool {
        Stored::read(folder).is_ok_and(|stored| {
            let words = outgoing::json_definition(json!(words));
            command_in(&stored.head).into_iter().skip(1).eq(words.as_array().into_iter().flatten())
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
        &self.store.program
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
        let program = self.store.program.update(launcher);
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
            let mut more = Stored::read(part)?;
            more.check_same(&all.head)?;
            all.store.program.join(more.store.program).map_err(|change| other(part, &change))?;
            all.results.extend(more.results);
        }
        let (mut folder, known) = SearchFolder::open(out, &all.head, None)?;
        for (index, result) in all.results.iter().filter(|(index, _)| !known.contains_key(index)) {
            folder.write(*index, result, &std::mem::take(&mut all.store.program))?;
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
        self.store.append(&line.to_string()).map_err(in_words)
    }
}

impl Stored {
    fn read(folder: &Path) -> Result<Stored, String> {
        Stored::of(Store::to_read(folder, LAYOUT))
    }

    fn of(mut store: Store) -> Result<Stored, String> {
        let path = store.results_path();
        let text = store.read_text().map_err(in_words)?;
        let damaged = |number: usize| {
            format!("{}, line {number}, is no result of rcsim test; choose another folder", path.display())
        };
        let mut lines =
            whole_lines(&text).lines().map(|line| serde_json::from_str::<Value>(line).unwrap_or_default());
        // Earlier releases stored the program's passwords, and their head must still equal that of the same command.
        let head = outgoing::json_definition(lines.next().unwrap_or_default());
        let mut stored = Stored { head, results: Results::default(), store };
        let count = Outline::from_json(&stored.head["outline"]).ok_or_else(|| damaged(1))?.injection_count();
        for (line, number) in lines.zip(2..) {
            let StoredRun { run: index, result, program } = match decode::<StoredRun>(&line) {
                Some(line) if line.run < count => line,
                _ => return Err(damaged(number)),
            };
            let result = InjectionResult::from_json(&result).ok_or_else(|| damaged(number))?;
            stored.store.program.join(program).map_err(|change| other(stored.store.path(), &change))?;
            stored.results.insert(index, result);
        }
        Ok(stored)
    }

    /// Checks that the results belong to the search with this head.
    fn check_same(&mut self, head: &Value) -> Result<(), String> {
        if command_in(&self.head) != command_in(head) {
            return Err(other(self.store.path(), &"the command differs"));
        }
        let [stored, wanted] = [&self.head, head].map(|it| it["version"].as_str().unwrap_or_default());
        self.store.require_version(stored, wanted).map_err(in_words)?;
        let parts = [
            ("scenario", "the scenario, the seed or the command differs"),
            ("binaries", "the servers differ"),
            ("outline", "the program's requests differ"),
        ];
        match parts.iter().find(|(key, _)| self.head[key] != head[key]) {
            Some((_, why)) => Err(other(self.store.path(), why)),
            None => Ok(()),
        }
    }
}

/// The message for the user of `rcsim test`.
fn in_words(error: StoreError) -> String {
    match error {
        StoreError::Io { .. } => FolderError::from(error).to_string(),
        StoreError::Busy(folder) => format!(
            "another rcsim process is working in {0}: wait until it ends, or stop it; then repeat this command with \
             --resume {0}",
            folder.display()
        ),
        StoreError::OtherVersion(folder) => other(&folder, &"the version of rcsim differs"),
        StoreError::OtherProgram(folder, change) => other(&folder, &change),
    }
}

/// The user's command. In real time it is not in the scenario.
fn command_in(head: &Value) -> Vec<&Value> {
    head["repeat"].as_array().into_iter().flatten().skip_while(|it| *it != "--").collect()
}

/// The words of the command that are the same in every release. Each release adds its own options to a test runner.
fn command_without_options(head: &Value) -> Vec<&str> {
    let words = command_in(head).into_iter().filter_map(Value::as_str);
    words.filter(|word| !word.starts_with('-')).collect()
}

fn other(folder: &Path, why: &dyn std::fmt::Display) -> String {
    format!(
        "{} has the runs of another search: {why}; choose another folder, or remove this one",
        folder.display()
    )
}
